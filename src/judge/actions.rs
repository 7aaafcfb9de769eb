//! Turns remedies into actions, with their nodes, texts and preconditions.

use crate::checks::remedy::{Remedy, Targets};
use crate::checks::scope::Scope;
use crate::judge::check_result::CheckResult;
use crate::judge::placeholders::fill_advice;
use crate::judge::problems::{add_new, nodes_of, safe_advice};
use crate::report::action::Action;
use crate::signals::brokers::ZK_MIGRATION_READY;
use crate::signals::subject::{Subject, dedup_nodes};
use crate::signals::view::ClusterView;

/// The command that must return 0 before an action.
pub(crate) fn gate_command<'a>(arguments: impl IntoIterator<Item = &'a str>) -> Vec<String> {
    ["kraft-check", "gate"].into_iter().chain(arguments).map(ToOwned::to_owned).collect()
}

/// For the first node only, because a list would ask whether they may be down together.
pub(crate) fn gate_restart(nodes: &[Subject]) -> Vec<String> {
    gate_command(["restart", &nodes.first().map(|node| node.path()).unwrap_or_default()])
}

/// Names the node if there is a single one, and if all nodes that must come first are known.
pub(crate) fn gate_for(id: &str, nodes: &[Subject], are_others_known: bool) -> Vec<String> {
    match nodes {
        [node] if are_others_known => gate_command([id, &node.path()]),
        _ => gate_command([id]),
    }
}

/// Groups findings that need the same action with the same configuration.
pub(crate) fn merge_remedies<'a>(
    results: impl Iterator<Item = &'a CheckResult>,
    view: &ClusterView<'_>,
) -> Vec<Action> {
    let mut actions: Vec<(Action, &Remedy)> = Vec::new();
    for result in results {
        let (remedy, explain, subject) = safe_advice(result, view);
        let action = prepare(remedy, explain, targets(subject, remedy, view), view);
        match actions.iter_mut().find(|(other, _)| other.id == action.id && other.config == action.config) {
            Some((same, _)) => add_new(&mut same.nodes, action.nodes),
            None => actions.push((action, remedy)),
        }
    }
    actions.into_iter().map(|(action, remedy)| order_and_describe(action, remedy, view)).collect()
}

/// Leaves the text empty, because it names all nodes, and more can still be added.
pub(crate) fn prepare(remedy: &Remedy, explain: &'static str, nodes: Vec<Subject>, view: &ClusterView<'_>) -> Action {
    let first = nodes.first().copied();
    Action {
        one_at_a_time: remedy.one_at_a_time,
        irreversible: remedy.irreversible,
        deletes_data: remedy.deletes_data,
        config: remedy.config.zip(first).map(|(config, node)| config(view, node)),
        commands: remedy.commands.map(|commands| commands(view, first.unwrap_or(Subject::Cluster))).unwrap_or_default(),
        nodes,
        ..Action::new(remedy.id, explain, String::new())
    }
}

/// Applies the remedy to one node.
pub(crate) fn apply_remedy(remedy: &Remedy, explain: &'static str, node: Subject, view: &ClusterView<'_>) -> Action {
    with_text(prepare(remedy, explain, vec![node], view), remedy.advice, view)
}

fn targets(subject: Subject, remedy: &Remedy, view: &ClusterView<'_>) -> Vec<Subject> {
    let has_flag = |node: &Subject| ZK_MIGRATION_READY.read(view, *node).is_ok_and(|flag| flag.value);
    match remedy.on {
        Targets::Failing => nodes_of(subject),
        Targets::Leader => view.live_leader().map(|leader| Subject::Controller(leader.id())).into_iter().collect(),
        Targets::Controllers => {
            let controllers = Scope::Controllers.resolve(view).into_iter();
            controllers.filter(|node| remedy.config.is_none() || has_flag(node)).collect()
        }
        Targets::Nobody => Vec::new(),
    }
}

/// Orders the nodes, and writes the text.
pub(crate) fn order_and_describe(mut action: Action, remedy: &Remedy, view: &ClusterView<'_>) -> Action {
    // Restarting the active controller last needs one election instead of several.
    let leader = view.live_leader().ok().map(|leader| Subject::Controller(leader.id()));
    action.nodes.sort_by_key(|node| (matches!(node, Subject::Broker(_)), Some(*node) == leader, *node));
    let after_pause = remedy.soak.map(|soak| with_text(action.clone(), soak.afterwards, view).text);
    let mut action = Action { after_pause, ..with_text(action, remedy.advice, view) };
    dedup_nodes(&mut action.nodes);
    action
}

pub(crate) fn with_text(action: Action, text: &str, view: &ClusterView<'_>) -> Action {
    let note = action.config.as_ref().and_then(|config| config.note.clone());
    let text = fill_advice(text, &action.nodes, view);
    Action { text: [Some(text), note].into_iter().flatten().collect::<Vec<_>>().join(" "), after_pause: None, ..action }
}
