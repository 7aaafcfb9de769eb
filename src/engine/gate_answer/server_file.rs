//! What a gate does with `--server-properties`, and what it says about the parts that it didn't try.

use crate::checks::remedies::ConfigChange;
use crate::checks::remedies::kraft_mode::add_lines;
use crate::checks::server_file::{GROUPS, HAS_LOGINS};
use crate::engine::advice::actions::merge_remedies;
use crate::engine::check_result::{CheckResult, evaluate_subject};
use crate::engine::gate::GateQuery;
use crate::facts::view::ClusterView;
use crate::kafka::server_properties::settings::{LISTENERS, Mode};
use crate::probe::certificates::{address, inter_broker_listener};
use crate::report::action::Action;
use crate::report::{FindingStatus, TriedFile};
use crate::signals::server_file::differences::not_compared;
use crate::signals::server_file::{NextFile, host, logins};

/// Empty without a file.
pub(super) fn check_file(view: &ClusterView<'_>) -> Vec<CheckResult> {
    let Some(file) = NextFile::of_question(view).filter(|file| file.is_readable()) else { return Vec::new() };
    let mut results: Vec<CheckResult> = Vec::new();
    for group in GROUPS {
        if results.iter().all(CheckResult::has_passed) {
            results.extend(group.iter().map(|check| evaluate_subject(check, view, file.node)));
        }
    }
    results
}

/// `None` unless these results include those of a file.
pub(super) fn tried_file(view: &ClusterView<'_>, results: &[CheckResult], is_done: bool) -> Option<TriedFile> {
    let file = NextFile::of_question(view).filter(|_| !is_done)?;
    let is_of_file = |it: &&CheckResult| GROUPS.iter().copied().flatten().any(|check| check.id == it.check.id);
    let of_file: Vec<&CheckResult> = results.iter().filter(is_of_file).collect();
    Some(TriedFile {
        path: file.trial.path.clone(),
        fits: (!of_file.is_empty()).then(|| of_file.iter().all(|result| result.has_passed())),
        changes: file.trial.changes.clone(),
    })
}

/// An unknown result has no action otherwise, but the missing line also settles this doubt.
pub(super) fn add_unknown_logins(view: &ClusterView<'_>, results: &[CheckResult]) -> Vec<Action> {
    let is_unknown = |it: &&CheckResult| it.check.id == HAS_LOGINS.id && it.finding.status == FindingStatus::Unknown;
    merge_remedies(results.iter().filter(is_unknown), view)
}

/// What the step changes in the file of its node, whether or not the gate is open.
pub(crate) fn change_of_step(query: &GateQuery<'_>) -> ConfigChange {
    let Some(file) = NextFile::of_question(query.view()) else { return ConfigChange::default() };
    let actions = (query.gate.actions)(query).into_iter();
    let mut own = actions.filter(|action| action.nodes.iter().any(|node| node.id() == file.node.id()));
    let mut change = own.find_map(|action| action.config).unwrap_or_default();
    if file.settings.mode().is_kraft() && query.view().proposal.mode.is_none() {
        change.set.extend(add_lines(query.view(), file.node).set);
    }
    change
}

/// Each text follows `Not tried:`.
pub(super) fn not_tried_with_file(view: &ClusterView<'_>, tried: &TriedFile) -> Vec<String> {
    let Some(file) = NextFile::of_question(view) else { return Vec::new() };
    if let Some(line) = file.settings.unresolved().next() {
        return vec![format!("the whole file, because only the node can read {} in line {}", line.name, line.number)];
    }
    match tried.fits {
        None => return vec!["the whole file, because an earlier stage isn't complete".to_owned()],
        Some(false) => return Vec::new(),
        Some(true) => {}
    }
    let incoming = format!("connections of other nodes to {}", file.node);
    let parts = [host::not_tried(file), logins::not_tried(file)].concat();
    parts.into_iter().chain(not_compared(file)).chain([incoming]).chain(new_release(view)).collect()
}

/// For an open gate that starts a node.
pub(super) fn not_tried_without_file(view: &ClusterView<'_>) -> Vec<String> {
    let file = "the next file, disk and logins of the node (--server-properties FILE on its host)".to_owned();
    [file].into_iter().chain(new_connections(view)).chain(new_release(view)).collect()
}

/// Each release has its own rules for a file, so the installed one can accept what the next one refuses.
fn new_release(view: &ClusterView<'_>) -> Option<String> {
    let release = view.proposal.upgrade_to?;
    Some(format!("whether Kafka {release} accepts the file (kafka-storage.sh info -c FILE of that release)"))
}

/// The connections that no node has used so far.
fn new_connections(view: &ClusterView<'_>) -> Option<String> {
    if view.phase().is_without_zookeeper()
        || !matches!(view.proposal.mode, Some(Mode::MigratingController | Mode::Migration))
    {
        return None;
    }
    let example = view.brokers().find_map(|node| {
        let configs = node.configs.result.as_ref().ok().filter(|configs| configs.value(LISTENERS).is_some())?;
        Some(format!(" (such as {})", address(node, configs, inter_broker_listener(configs))?))
    });
    Some(format!(
        "the connections from each controller to ZooKeeper and to all brokers{}, and from each broker to all controllers",
        example.unwrap_or_default()
    ))
}
