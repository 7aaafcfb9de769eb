//! Finds what to do next, from the remedies of the failed rules.

use crate::checks::remedies::{KEEP_DISK, RESTART_WITH_FLAG};
use crate::checks::shared::ZOOKEEPER_RUNS;
use crate::checks::start_obstacles::obstacles;
use crate::checks::{CauseStatus, Remedy, Severity, Subjects, Targets, rescue};
use crate::judge::evaluated::Evaluated;
use crate::judge::outages::{Outage, explain, is_connection_error};
use crate::judge::problems::{add_new, dangers, nodes_of, safe_advice};
use crate::judge::sentences::advice;
use crate::probe::snapshot::{ErrorKind, NodeKind};
use crate::report::{Action, CHOOSE_DIRECTION, DIRECTION_WITHOUT_MIGRATION_ZNODE, FindingStatus, START_NODE};
use crate::signals::brokers::{BrokerMode, any_in_mode};
use crate::signals::deltas::METADATA_EXISTS;
use crate::signals::migration_state::ZkMigrationState;
use crate::signals::phase::Phase;
use crate::signals::stop::harms::{MAY_STOP, controllers_without_flag};
use crate::signals::subject::{Subject, dedup_nodes, list};
use crate::signals::topics::HAS_REPLICAS;
use crate::signals::view::ClusterView;
use crate::signals::{MIGRATION_STATE, ZK_MIGRATION_READY};

/// For a gate with no earlier stage.
pub(crate) fn next(evaluated: &[Evaluated], outages: &[Outage], view: &ClusterView<'_>) -> Vec<Action> {
    urgent(evaluated, outages, view).unwrap_or_else(|| due(evaluated, view))
}

/// What comes before any step: dangers, failed nodes and failed checks. `None` if there is nothing urgent.
///
/// Unknown findings yield no action, because the problems name what is missing.
pub(crate) fn urgent(evaluated: &[Evaluated], outages: &[Outage], view: &ClusterView<'_>) -> Option<Vec<Action>> {
    let mut actions = repairs(evaluated, outages, view)?;
    // While a danger has other remedies, the metadata that the brokers report might be wrong.
    if dangers(evaluated).all(|danger| danger.check.reason.remedy.id == KEEP_DISK.id) {
        actions.extend(rescue::steps(view).into_iter().map(|(broker, remedy)| action(remedy, LOST_DISK, broker, view)));
    }
    Some(actions)
}

/// The topic of `explain`.
const LOST_DISK: &str = "lost-disk";

fn repairs(evaluated: &[Evaluated], outages: &[Outage], view: &ClusterView<'_>) -> Option<Vec<Action>> {
    if dangers(evaluated).next().is_some() {
        return Some(avert_dangers(evaluated, outages, view));
    }
    if !view.any_response() {
        return Some(Vec::new());
    }
    let restored = restored_flags(view);
    // Every step requires a healthy cluster.
    if outages.is_empty() {
        let cures = restored.into_iter().chain(cure_failures(evaluated, view));
        return Some(cures.collect()).filter(|cures: &Vec<Action>| !cures.is_empty());
    }
    // What the failed nodes don't explain, and an election that can end the migration, don't wait for them.
    let is_urgent = |it: &&Evaluated| {
        let is_critical = it.check.severity == Some(Severity::Critical) && !explain(outages, it.check, view);
        is_critical || [RESTART_WITH_FLAG.id, ZOOKEEPER_RUNS.reason.remedy.id].contains(&it.check.reason.remedy.id)
    };
    let urgent = restarts_first(merged(failed(evaluated).filter(is_urgent), view), view);
    Some(restored.into_iter().chain(urgent).chain(recover_nodes(evaluated, outages, view)).collect())
}

/// Without a leader, the next election decides whether the migration ends.
fn restored_flags(view: &ClusterView<'_>) -> Vec<Action> {
    let controllers = if view.live_leader().is_err() { controllers_without_flag(view) } else { Vec::new() };
    let controllers: Vec<Subject> = controllers.into_iter().map(Subject::Controller).collect();
    if controllers.is_empty() {
        return Vec::new();
    }
    let action = unworded(&RESTART_WITH_FLAG, RESTART_WITH_FLAG.id, controllers, view);
    permitted(&[finished(action, &RESTART_WITH_FLAG, view)], view)
}

/// The steps that the failed checks stand for.
pub(crate) fn due(evaluated: &[Evaluated], view: &ClusterView<'_>) -> Vec<Action> {
    let has_condition = |it: &&Evaluated| it.finding.causes.iter().any(|cause| cause.cause.clause.is_some());
    let mut steps = merged(failed(evaluated).filter(|it| !has_condition(it)), view);
    if steps.is_empty() {
        steps = failed(evaluated).filter(has_condition).map(|it| of_conditions(it, view)).collect();
    }
    match steps.iter().position(|action| action.irreversible) {
        // The restarts that finalize the migration also remove the migration flags.
        Some(last) => vec![steps.swap_remove(last)],
        None => steps,
    }
}

pub(crate) fn failed(evaluated: &[Evaluated]) -> impl Iterator<Item = &Evaluated> {
    evaluated.iter().filter(|evaluated| evaluated.finding.status == FindingStatus::NotYet)
}

fn avert_dangers(evaluated: &[Evaluated], outages: &[Outage], view: &ClusterView<'_>) -> Vec<Action> {
    let (restarts, others): (Vec<_>, Vec<_>) =
        merged(dangers(evaluated), view).into_iter().partition(|action| action.one_at_a_time);
    let permitted = permitted(&restarts, view);
    if restarts.is_empty() || !permitted.is_empty() {
        return permitted.into_iter().chain(others).collect();
    }
    let mut needed = needed_for_restart(evaluated, outages, view);
    if let Some(last) = needed.last_mut()
        && dangers(evaluated).any(|danger| danger.check.is_guard())
    {
        // The danger stays until then, and its repair depends on the situation.
        last.text += " Then run kraft-check status again without delay.";
    }
    needed.into_iter().chain(others).collect()
}

/// The restarts that do no harm now, each limited to the nodes that may stop. The other gates are closed while the node
/// has a problem.
fn permitted(restarts: &[Action], view: &ClusterView<'_>) -> Vec<Action> {
    let may_stop = |node: &Subject| match MAY_STOP.read(view, *node) {
        Ok(may_stop) => may_stop.value,
        // A probe for a stage doesn't read topics.
        Err(unavailable) => unavailable.error.kind == ErrorKind::NotAsked,
    };
    let limited = restarts.iter().map(|action| {
        let nodes: Vec<Subject> = action.nodes.iter().copied().filter(may_stop).collect();
        Action { only_if: Some(gate_restart(&nodes)), nodes, ..action.clone() }
    });
    limited.filter(|action| !action.nodes.is_empty()).collect()
}

/// What must be right before a node may stop.
fn needed_for_restart(evaluated: &[Evaluated], outages: &[Outage], view: &ClusterView<'_>) -> Vec<Action> {
    let start = start_nodes(outages, view);
    if start.is_empty() { cure_failures(evaluated, view) } else { start }
}

/// Restarts that do no harm come first, because the other failures can be their consequences.
fn cure_failures(evaluated: &[Evaluated], view: &ClusterView<'_>) -> Vec<Action> {
    let is_failure = |it: &&Evaluated| it.finding.status == FindingStatus::NotYet && it.check.severity.is_some();
    restarts_first(merged(evaluated.iter().filter(is_failure), view), view)
}

fn restarts_first(actions: Vec<Action>, view: &ClusterView<'_>) -> Vec<Action> {
    let (restarts, others): (Vec<_>, Vec<_>) = actions.into_iter().partition(|action| action.one_at_a_time);
    permitted(&restarts, view).into_iter().chain(others).collect()
}

/// Starts the nodes that are down. A node that is running but doesn't respond may still have the last replicas.
fn recover_nodes(evaluated: &[Evaluated], outages: &[Outage], view: &ClusterView<'_>) -> Vec<Action> {
    let start = start_nodes(outages, view);
    let has_hung = !outages.is_empty() && outages.iter().filter(|outage| outage.is_down()).all(Outage::has_hung);
    let (restarts, others): (Vec<_>, Vec<_>) = start.into_iter().partition(|action| has_hung && action.one_at_a_time);
    let permitted = permitted(&restarts, view);
    let needed = if restarts.is_empty() || !permitted.is_empty() { permitted } else { cure_failures(evaluated, view) };
    if needed.is_empty() && !restarts.is_empty() { restarts } else { needed.into_iter().chain(others).collect() }
}

/// An action without a restart.
pub(crate) fn simple(id: &'static str, explain: &'static str, text: String) -> Action {
    Action {
        id,
        nodes: Vec::new(),
        text,
        after_pause: None,
        explain,
        one_at_a_time: false,
        irreversible: false,
        deletes_data: false,
        config: None,
        commands: Vec::new(),
        only_if: None,
    }
}

/// The command that must return 0 before an action.
pub(crate) fn gate_command<'a>(arguments: impl IntoIterator<Item = &'a str>) -> Vec<String> {
    ["kraft-check", "gate"].into_iter().chain(arguments).map(ToOwned::to_owned).collect()
}

/// For the first node only, because a list would ask whether they may be down together.
pub(crate) fn gate_restart(nodes: &[Subject]) -> Vec<String> {
    gate_command(["restart", "--only", &nodes.first().map(|node| node.path()).unwrap_or_default()])
}

/// With `--only` if there is a single node, and if all nodes that must come first are known.
pub(crate) fn gate_for(id: &str, nodes: &[Subject], are_others_known: bool) -> Vec<String> {
    match nodes {
        [node] if are_others_known => gate_command([id, "--only", &node.path()]),
        _ => gate_command([id]),
    }
}

fn start_nodes(outages: &[Outage], view: &ClusterView<'_>) -> Vec<Action> {
    let may_go_back = may_go_back(view) && view.phase() != Phase::OnZookeeper;
    let lacks_metadata = METADATA_EXISTS.read(view, Subject::Quorum).is_ok_and(|exists| !exists.value);
    let must_start = |outage: &&Outage| match outage.node {
        // On the way back, a broker that is restarting is down too, and the controllers must stay stopped.
        Some(Subject::Controller(_)) => !may_go_back,
        // Brokers that register with formatted controllers drop their replicas.
        _ => outage.kind != NodeKind::Broker || !lacks_metadata,
    };
    let down: Vec<&Outage> = outages.iter().filter(|outage| outage.is_down()).filter(must_start).collect();
    let roles: Vec<Subject> = down.iter().filter_map(|outage| outage.node).collect();
    let (names, mut nodes) = (list(&roles), roles.clone());
    dedup_nodes(&mut nodes);
    let have_hung = down.iter().all(|outage| outage.has_hung());
    let is_empty = |node: &Subject| HAS_REPLICAS.read(view, *node).is_ok_and(|has_replicas| !has_replicas.value);
    let text = match (have_hung, nodes.as_slice()) {
        (_, [node @ Subject::Broker(id)]) if is_empty(node) => {
            format!(
                "Start {names}, or finish its removal with kraft-check gate remove-broker {id}. It has no replicas."
            )
        }
        (false, _) => format!("Start {}{} before you restart another node.", names, start_mode(&nodes, view)),
        (true, [_]) => format!("Check or restart {names} before you restart another node."),
        (true, _) => format!("Check {names}. If a restart is necessary, restart one node at a time."),
    };
    // The queue of a frozen process fills up, and then its port looks like that of a dead host.
    let may_hang = down.iter().any(|outage| outage.error.kind == ErrorKind::ConnectTimedOut);
    let if_running = if may_hang { " If the process is still running, it hangs, so restart it." } else { "" };
    let text = if have_hung { text } else { text + if_running + &obstacles(&roles, view) };
    let explain = down.first().map_or(START_NODE, |outage| outage.error.kind.id());
    let start = (!nodes.is_empty()).then(|| Action {
        one_at_a_time: nodes.len() == 1 || down.iter().any(|outage| outage.has_hung()),
        nodes,
        ..simple(START_NODE, explain, text)
    });
    let choose_direction = || {
        let (id, text) = CHOOSE_DIRECTION;
        let text = if view.phase() == Phase::GoingBack { DIRECTION_WITHOUT_MIGRATION_ZNODE } else { text };
        simple(id, id, text.to_owned())
    };
    start.into_iter().chain(may_go_back.then(choose_direction)).collect()
}

/// Set while only one mode is right: a broker that starts in KRaft mode too early drops its replicas.
fn start_mode(nodes: &[Subject], view: &ClusterView<'_>) -> &'static str {
    let is_waiting = MIGRATION_STATE
        .read(view, Subject::Quorum)
        .is_ok_and(|state| state.value == ZkMigrationState::PreMigration && state.upper.is_none());
    let is_underway = any_in_mode(view, BrokerMode::Migration);
    let are_brokers = nodes.iter().all(|node| matches!(node, Subject::Broker(_)));
    if is_waiting && is_underway && are_brokers {
        " in migration mode, not in KRaft mode, because Kafka has not migrated the metadata. Don't delete directories \
         that end in -stray or -delete. Wait until all replicas are in sync"
    } else {
        ""
    }
}

/// Whether the controllers may have been stopped on the way back to ZooKeeper: all are down, and no broker is known to
/// run KRaft.
fn may_go_back(view: &ClusterView<'_>) -> bool {
    let controllers: Vec<_> = view.probe.nodes_of(NodeKind::Controller).collect();
    !controllers.is_empty()
        && controllers
            .iter()
            .all(|node| node.api_versions.result.as_ref().is_err_and(|error| is_connection_error(error.kind)))
        && !any_in_mode(view, BrokerMode::Kraft)
}

/// For the first unmet condition of Kafka's metadata migration.
fn of_conditions(evaluated: &Evaluated, view: &ClusterView<'_>) -> Action {
    let confirmed = evaluated.finding.causes.iter().filter_map(|cause| match &cause.status {
        CauseStatus::Confirmed(_, nodes) => Some((cause.cause.clause?, nodes)),
        _ => None,
    });
    let mut actions = confirmed.map(|(condition, nodes)| {
        let text = advice(condition.advice, nodes, view);
        Action { nodes: nodes.clone(), ..simple(condition.id, condition.id, text) }
    });
    let reason = &evaluated.check.reason;
    actions
        .next()
        .unwrap_or_else(|| simple(reason.remedy.id, evaluated.finding.id, advice(reason.remedy.advice, &[], view)))
}

/// Groups findings that need the same action with the same configuration.
pub(crate) fn merged<'a>(evaluated: impl Iterator<Item = &'a Evaluated>, view: &ClusterView<'_>) -> Vec<Action> {
    let mut actions: Vec<(Action, &Remedy)> = Vec::new();
    for evaluated in evaluated {
        let (remedy, explain, subject) = safe_advice(evaluated, view);
        let action = unworded(remedy, explain, targets(subject, remedy, view), view);
        match actions.iter_mut().find(|(other, _)| other.id == action.id && other.config == action.config) {
            Some((same, _)) => add_new(&mut same.nodes, action.nodes),
            None => actions.push((action, remedy)),
        }
    }
    actions.into_iter().map(|(action, remedy)| finished(action, remedy, view)).collect()
}

/// Without its text, which names all nodes.
fn unworded(remedy: &Remedy, explain: &'static str, nodes: Vec<Subject>, view: &ClusterView<'_>) -> Action {
    let first = nodes.first().copied();
    Action {
        one_at_a_time: remedy.one_at_a_time,
        irreversible: remedy.irreversible,
        deletes_data: remedy.deletes_data,
        config: remedy.config.zip(first).map(|(config, node)| config(view, node)),
        commands: remedy.commands.map(|commands| commands(view, first.unwrap_or(Subject::Cluster))).unwrap_or_default(),
        nodes,
        ..simple(remedy.id, explain, String::new())
    }
}

/// Applies the remedy to one node.
pub(crate) fn action(remedy: &Remedy, explain: &'static str, node: Subject, view: &ClusterView<'_>) -> Action {
    reworded(unworded(remedy, explain, vec![node], view), remedy.advice, view)
}

fn targets(subject: Subject, remedy: &Remedy, view: &ClusterView<'_>) -> Vec<Subject> {
    let has_flag = |node: &Subject| ZK_MIGRATION_READY.read(view, *node).is_ok_and(|flag| flag.value);
    match remedy.on {
        Targets::Failing => nodes_of(subject),
        Targets::Leader => view.live_leader().map(|leader| Subject::Controller(leader.id())).into_iter().collect(),
        Targets::Controllers => {
            let controllers = Subjects::Controllers.resolve(view).into_iter();
            controllers.filter(|node| remedy.config.is_none() || has_flag(node)).collect()
        }
        Targets::Nobody => Vec::new(),
    }
}

/// Orders the nodes, and writes the text.
fn finished(mut action: Action, remedy: &Remedy, view: &ClusterView<'_>) -> Action {
    // Restarting the leader last needs one election instead of several.
    let leader = view.live_leader().ok().map(|leader| Subject::Controller(leader.id()));
    action.nodes.sort_by_key(|node| (matches!(node, Subject::Broker(_)), Some(*node) == leader, *node));
    let after_pause = remedy.after_pause.map(|text| reworded(action.clone(), text, view).text);
    let mut action = Action { after_pause, ..reworded(action, remedy.advice, view) };
    dedup_nodes(&mut action.nodes);
    action
}

pub(crate) fn reworded(action: Action, text: &str, view: &ClusterView<'_>) -> Action {
    let note = action.config.as_ref().and_then(|config| config.note.clone());
    let text = advice(text, &action.nodes, view);
    Action { text: [Some(text), note].into_iter().flatten().collect::<Vec<_>>().join(" "), after_pause: None, ..action }
}
