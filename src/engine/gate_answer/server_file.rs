//! What a gate does with `--server-properties`, and what it says about the parts that it didn't try.

use crate::engine::check_result::{CheckResult, evaluate_subject};
use crate::engine::gate::GateQuery;
use crate::facts::view::ClusterView;
use crate::kafka::server_properties::edit::Edit;
use crate::kafka::server_properties::settings::{LISTENERS, LOG_DIRS, Mode};
use crate::probe::listeners::{address, inter_broker_listener};
use crate::report::{FindingStatus, Reach, TriedFile};
use crate::rules::brokers::protocol::raises_protocol;
use crate::rules::server_file::checks::{GROUPS, groups, hides};
use crate::rules::server_file::comparison::without_former_values;
use crate::rules::server_file::delivery::{self, Readiness};
use crate::rules::server_file::differences::{not_compared, unreported_file};
use crate::rules::server_file::table::{Use, rules};
use crate::rules::server_file::{
    NextFile, access, disks, host, image_format, images, logins, restart_command, super_users,
};
use crate::rules::settings::dynamic::add_lines;
use crate::rules::settings::retention::add_retention;

/// Evaluates the checks of the file, group by group, until a failure hides the rest. Empty if the question has no file.
pub(crate) fn check_file(view: &ClusterView<'_>) -> Vec<CheckResult> {
    let Some(file) = NextFile::of_question(view) else {
        return Vec::new();
    };
    let mut results: Vec<CheckResult> = Vec::new();
    for group in groups(file) {
        let mut failures = results.iter().filter(|it| it.finding.status < FindingStatus::Unknown);
        if !failures.any(|failure| hides(failure.check, group, file)) {
            results.extend(group.iter().map(|check| evaluate_subject(check, view, file.node)));
        }
    }
    results.extend(
        delivery::requested_checks(file)
            .into_iter()
            .map(|check| evaluate_subject(check, view, file.node)),
    );
    results
}

/// Evaluates all groups, because a failure that isn't the fault of the file must not hide one that is.
fn readiness(file: NextFile<'_, '_>) -> Readiness {
    let checks = GROUPS.into_iter().flatten().chain(delivery::requested_checks(file));
    let results: Vec<CheckResult> = checks
        .map(|check| evaluate_subject(check, file.view, file.node))
        .collect();
    let obstacles = results.iter().filter(|result| result.closes_gate());
    let worst = obstacles.map(|result| Readiness::without(result.check, file)).max();
    worst.unwrap_or(Readiness::Fits)
}

/// What the report says about the file. `None` if the question has no file, or if the step is done.
pub(crate) fn tried_file(view: &ClusterView<'_>, results: &[CheckResult], is_done: bool) -> Option<TriedFile> {
    if is_done {
        return None;
    }
    let file = NextFile::of_question(view)?;
    let of_file: Vec<&CheckResult> = results.iter().filter(|it| is_of_file(it)).collect();
    let fits = (!of_file.is_empty()).then(|| of_file.iter().all(|result| !result.closes_gate()));
    Some(TriedFile {
        path: file.trial.path.clone(),
        image: file.container().map(|container| container.image),
        fits,
        readiness: match fits {
            Some(true) => Readiness::Fits,
            Some(false) => readiness(file),
            None => Readiness::Untried,
        },
        checked: if file.trial.host.is_some() {
            "its lines, and the directories, stores and connections that they name"
        } else {
            "only its lines"
        },
        pid: file.trial.process().and_then(|process| process.pid),
        service: restart_command::service_of_node(file).cloned(),
        changes: file.trial.changes.clone(),
    })
}

pub(super) fn is_of_file(result: &CheckResult) -> bool {
    GROUPS
        .iter()
        .copied()
        .flatten()
        .chain(delivery::CHECKS)
        .any(|check| check.id == result.check.id)
}

/// What `-o properties` changes in the file of the question.
pub(crate) fn edits_of_file(query: &GateQuery<'_>) -> Vec<Edit> {
    let Some(file) = NextFile::of_question(query.view()) else {
        return Vec::new();
    };
    let mut change = query.change_of(file.node);
    if file.settings.mode().is_kraft() && query.view().proposal.mode.is_none() {
        change.set.extend(add_lines(query.view(), file.node).set);
        change.set.extend(add_retention(query.view(), file.node).set);
    }
    change.set.extend(image_format::settings(file));
    if disks::relies_on_image(file) && !change.set.contains_key(LOG_DIRS) {
        change.set.insert(LOG_DIRS, disks::directories_for_image(file));
    }
    change.edits()
}

pub(crate) fn reach_with_file(view: &ClusterView<'_>, tried: TriedFile) -> Reach {
    let mut reach = Reach::default();
    match NextFile::of_question(view).zip(tried.fits) {
        None => {
            let text = "the whole file, because an earlier stage isn't complete".to_owned();
            reach.not_tried.push(text);
        }
        // The next answer can already be about a controller that runs.
        Some((file, false)) => reach.not_tried.extend(access::unknown_super_users(file)),
        Some((file, true)) => {
            reach.not_tried = new_parts_not_tried(file);
            reach.background = other_parts_not_tried(file);
        }
    }
    Reach {
        file: Some(tried),
        ..reach
    }
}

fn new_parts_not_tried(file: NextFile<'_, '_>) -> Vec<String> {
    let of_start = (logins::other_jaas_file(file).into_iter())
        .chain(super_users::unknown_user(file))
        .chain(images::not_tried(file))
        .chain(host::unreadable_draft(file))
        .chain(host::untried_zookeeper_login(file));
    only_on_host(file)
        .into_iter()
        .chain(unreported_file(file))
        .chain(without_former_values(file))
        .chain(access::not_compared(file))
        .chain(of_start)
        .collect()
}

/// What the host of the node could settle. Empty on that host.
fn only_on_host(file: NextFile<'_, '_>) -> Vec<String> {
    if !file.is_elsewhere() {
        return Vec::new();
    }
    let host = format!(
        "the disks, keystores and connections of {}, because this isn't its host",
        file.node
    );
    let doubts = rules(Use::AnyHost)
        .flat_map(|rule| rule(file))
        .filter(|flaw| flaw.is_doubt && !flaw.is_for_any_host);
    [host]
        .into_iter()
        .chain(doubts.map(|doubt| doubt.to_string()))
        .collect()
}

fn other_parts_not_tried(file: NextFile<'_, '_>) -> Vec<String> {
    let of_host = host::not_tried(file)
        .into_iter()
        .chain(rules(Use::Control).flat_map(|rule| file.rebutted(rule)))
        .chain(logins::not_tried(file));
    let incoming = "whether the other nodes can connect to this one".to_owned();
    let of_restart = [restart_command::not_tried(file), Some(incoming), new_release(file.view)];
    of_host
        .chain(not_compared(file))
        .chain(of_restart.into_iter().flatten())
        .collect()
}

/// What an open gate that starts a node couldn't try, because the question has no file.
pub(super) fn reach_without_file(view: &ClusterView<'_>) -> Reach {
    let file = "the node's next file. To check it too, add --server-properties FILE on that host".to_owned();
    Reach {
        not_tried: [file].into_iter().chain(new_release(view)).collect(),
        background: Vec::from_iter(new_connections(view)),
        ..Reach::default()
    }
}

/// Each release has its own rules for a file, so the installed one can accept what the next one refuses.
fn new_release(view: &ClusterView<'_>) -> Option<String> {
    let release = view
        .proposal
        .upgrade_to
        .filter(|to| to.minor() >= (4, 0) || !raises_protocol(view))?;
    Some(format!(
        "whether Kafka {release} accepts the file (kafka-storage.sh info -c FILE of that release)"
    ))
}

/// The connections that no node has used so far.
fn new_connections(view: &ClusterView<'_>) -> Option<String> {
    if view.phase().is_without_zookeeper()
        || !matches!(view.proposal.mode, Some(Mode::MigratingController | Mode::Migration))
    {
        return None;
    }
    let example = view.brokers().find_map(|node| {
        let configs = node
            .configs
            .result
            .as_ref()
            .ok()
            .filter(|configs| configs.value(LISTENERS).is_some())?;
        Some(format!(
            " (such as {})",
            address(node, configs, inter_broker_listener(configs))?
        ))
    });
    Some(format!(
        "the connections from each controller to ZooKeeper and to all brokers{}, and from each \
         broker to all controllers",
        example.unwrap_or_default()
    ))
}
