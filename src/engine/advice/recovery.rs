//! The advice for nodes that are down.

use crate::engine::check_result::CheckResult;
use crate::engine::problems::add_new;
use crate::facts::change::Change;
use crate::facts::cluster::DECLARED;
use crate::facts::control::{has_broker_taken_over, is_controlled_by};
use crate::facts::course::Sign;
use crate::facts::life::lacks_witness;
use crate::facts::migration_state::MIGRATION_STATE;
use crate::facts::mode::any_in_mode;
use crate::facts::node::Life;
use crate::facts::outages::Outage;
use crate::facts::subject::{Subject, count_nodes};
use crate::facts::values::{BrokerMode, Control, Phase, ZkMigrationState};
use crate::facts::view::ClusterView;
use crate::facts::zookeeper::{ZOOKEEPER_REFUSES, znodes};
use crate::framework::caution::{Caution, When};
use crate::framework::remedy::{Pace, Remedy, RemedyKind};
use crate::probe::snapshot::{Endpoint, ErrorKind, NodeKind};
use crate::report::action::Action;
use crate::rules::migration::flag::REGISTERED_MIGRATION_FLAG;
use crate::rules::migration::remedies::{GIVE_UP_CONTROLLERS, set_up_instead};
use crate::rules::quorum::metadata_log::METADATA_EXISTS;
use crate::rules::replicas::lost_disk::{need_their_disks, without_controllers};
use crate::rules::replicas::outdated::{FORBID_UNCLEAN_ELECTIONS, first_to_start, outdated_brokers, start_later};
use crate::rules::replicas::placement::HAS_REPLICAS;
use crate::rules::restarts::outages::{
    CHECK_PROTOCOL_FIRST, CHECK_SILENT_ZOOKEEPER, CHOOSE_DIRECTION, DIRECTION_AFTER_ROLLBACK, DIRECTION_WITHOUT_ZNODES,
    FINISH_REMOVAL, RESTART_HANGING_NODE, RESTART_HANGING_NODES, START, START_ADDRESS, START_ADDRESSES,
    START_IN_MIGRATION_MODE, START_OR_REMOVE,
};
use crate::rules::restarts::permission::gate_restart;
use crate::rules::restarts::start_obstacles::{if_start_fails, obstacles};
use crate::rules::restarts::transition::{WAIT_FOR_PROCESS, end_process_first};
use crate::rules::zookeeper::availability::START_ZOOKEEPER;

pub(crate) fn start_nodes(outages: &[Outage], view: &ClusterView<'_>) -> Vec<Action> {
    let may_go_back = (view.direction().shows(Sign::ControllersGone) || has_broker_taken_over(view).is_proven())
        && view.phase() != Phase::OnZookeeper;
    let must_start = |outage: &&Outage| outage.life.may_have_failed() && may_start(outage, may_go_back, view);
    let (removed, needed): (Vec<_>, Vec<_>) = outages.iter().filter(must_start).partition(|it| is_removed(it, view));
    let (unnamed, named): (Vec<_>, Vec<_>) = needed.into_iter().partition(|it| it.is_unnamed_controller);
    let mut actions = Vec::new();
    // No broker starts without the controllers.
    actions.extend(start_addresses(&unnamed, view));
    actions.extend(start_by_id(&named, view));
    actions.extend(await_processes(&named, view));
    actions.extend(may_go_back.then(|| choose_direction(outages, view)));
    actions.extend(
        removed
            .into_iter()
            .map(|it| for_outages(Action::new(&FINISH_REMOVAL, it.node.as_slice(), view), &[it])),
    );
    actions
}

/// Starts the brokers that are down, with their current files. The action says nothing about the controllers.
pub(crate) fn start_brokers(outages: &[Outage], view: &ClusterView<'_>) -> Option<Action> {
    let must_start = |outage: &&Outage| outage.life.may_have_failed() && may_start(outage, true, view);
    let brokers: Vec<&Outage> = outages.iter().filter(must_start).collect();
    start_by_id(&brokers, view).or_else(|| await_processes(&brokers, view))
}

/// The start that a step prescribes, with the usual cautions.
pub(crate) fn start_as(remedy: &Remedy, node: Subject, view: &ClusterView<'_>) -> Action {
    let action = Action::new(remedy.for_cluster(view), &[node], view).with_cautions(end_process_first(node, view));
    let when = need_their_disks(&[node], view).then_some(When::DiskIntact);
    Action {
        when,
        ..action.with_cautions(obstacles(&[node], view.proposal.mode, view))
    }
}

fn may_start(outage: &Outage, may_go_back: bool, view: &ClusterView<'_>) -> bool {
    if is_controller(outage) {
        // In a rollback, a broker that is restarting is down too, and the controllers must stay stopped.
        return !may_go_back;
    }
    if outage.registered_at.is_some() {
        return false;
    }
    // Brokers that register with formatted controllers drop their replicas.
    let lacks_metadata = METADATA_EXISTS.truth(view, Subject::Quorum).is_ruled_out();
    outage.kind != NodeKind::Broker || !lacks_metadata
}

fn is_removed(outage: &Outage, view: &ClusterView<'_>) -> bool {
    matches!(outage.node, Some(broker @ Subject::Broker(_)) if DECLARED.truth(view, broker).is_ruled_out() && is_empty(broker, view))
}

fn is_controller(outage: &Outage) -> bool {
    outage.is_unnamed_controller || matches!(outage.node, Some(Subject::Controller(_)))
}

fn await_processes(outages: &[&Outage], view: &ClusterView<'_>) -> Option<Action> {
    let mut busy = outages.to_vec();
    busy.retain(|outage| outage.life == Life::StartsOrStops);
    let nodes: Vec<Subject> = busy.iter().filter_map(|outage| outage.node).collect();
    (!nodes.is_empty()).then(|| for_outages(Action::new(&WAIT_FOR_PROCESS, &nodes, view), &busy))
}

fn start_by_id(outages: &[&Outage], view: &ClusterView<'_>) -> Option<Action> {
    let mut down = outages.to_vec();
    down.retain(|outage| outage.life != Life::StartsOrStops);
    // A node that hangs can still be needed, until those that are down are back.
    down.sort_by_key(|outage| outage.life == Life::Hangs);
    let outdated = outdated_brokers(view);
    let nodes = down.iter().filter_map(|outage| outage.node);
    let (later, roles): (Vec<_>, Vec<_>) =
        nodes.partition(|it| matches!(it, Subject::Broker(id) if outdated.contains(id)));
    if roles.is_empty() {
        let wait_for_each_other = !later.is_empty() && first_to_start(view).is_empty();
        return wait_for_each_other.then(|| for_outages(Action::new(&FORBID_UNCLEAN_ELECTIONS, &[], view), &down));
    }
    let have_hung = down.iter().all(|outage| outage.life == Life::Hangs);
    let remedy = if down.iter().all(|outage| may_lack_tls(outage, view)) {
        &CHECK_PROTOCOL_FIRST
    } else {
        start_remedy(&roles, have_hung, view)
    };
    let mut action = Action::new(remedy, &roles, view);
    if action.nodes.len() == 1 || down.iter().any(|outage| outage.life == Life::Hangs) {
        action.pace = Pace::InTurn;
        action.stops_nodes = true;
    }
    if !have_hung {
        action
            .cautions
            .extend(down.iter().any(|outage| outage.may_hang).then(restart_if_hanging));
        action.cautions.push(if_start_fails(&roles, view));
        action.cautions.extend(obstacles(&roles, None, view));
        action
            .cautions
            .extend(roles.iter().any(|node| lacks_witness(view, *node)).then(check_firewall));
    }
    action.cautions.extend((!later.is_empty()).then(|| start_later(later)));
    if !have_hung && need_their_disks(&action.nodes, view) {
        action.when = Some(When::DiskIntact);
    }
    let mut gated = action.nodes.clone();
    gated.retain(|node| matches!(node, Subject::Broker(_)) && !Change::of_start(*node, view).is_empty());
    action.only_if = (!gated.is_empty()).then(|| gate_restart(&gated));
    Some(for_outages(action, &down))
}

fn may_lack_tls(outage: &Outage, view: &ClusterView<'_>) -> bool {
    outage.error.is_silent_handshake() && view.probe.nodes_of(outage.kind).all(|node| node.certificate.is_none())
}

fn start_remedy(roles: &[Subject], have_hung: bool, view: &ClusterView<'_>) -> &'static Remedy {
    let is_single = count_nodes(roles) == 1;
    match roles.first() {
        Some(broker @ Subject::Broker(_)) if is_single && is_empty(*broker, view) => &START_OR_REMOVE,
        _ if have_hung && is_single => &RESTART_HANGING_NODE,
        _ if have_hung => &RESTART_HANGING_NODES,
        _ if awaits_their_registration(roles, view) => &START_IN_MIGRATION_MODE,
        _ => &START,
    }
}

fn is_empty(broker: Subject, view: &ClusterView<'_>) -> bool {
    HAS_REPLICAS.truth(view, broker).is_ruled_out()
}

/// Whether only migration mode is right for these nodes.
fn awaits_their_registration(nodes: &[Subject], view: &ClusterView<'_>) -> bool {
    let state = MIGRATION_STATE.read(view, Subject::Quorum);
    let is_waiting = state.is_ok_and(|state| state.value == ZkMigrationState::PreMigration && state.upper.is_none());
    let are_brokers = nodes.iter().all(|node| matches!(node, Subject::Broker(_)));
    is_waiting && are_brokers && any_in_mode(view, BrokerMode::Migration).is_proven()
}

fn check_firewall() -> Caution {
    Caution::repair(
        "check-connections",
        "If Kafka is already running there, check whether a firewall rejects this host.",
    )
}

fn restart_if_hanging() -> Caution {
    let template = "If the process is running, read its log, and restart it if it hangs.";
    Caution::repair("restart-if-hanging", template).when(When::Hanging)
}

fn start_addresses(unnamed: &[&Outage], view: &ClusterView<'_>) -> Option<Action> {
    let addresses: Vec<Endpoint> = unnamed.iter().filter_map(|outage| outage.endpoint.clone()).collect();
    let remedy = match addresses.len() {
        0 => return None,
        1 => &START_ADDRESS,
        _ => &START_ADDRESSES,
    };
    let action = Action {
        addresses,
        ..Action::plain(remedy)
    };
    Some(for_outages(action.with_cautions(without_controllers(view)), unnamed))
}

fn for_outages(mut action: Action, outages: &[&Outage]) -> Action {
    add_new(&mut action.solves, outages.iter().map(|outage| outage.id()));
    action.explain = action.solves.first().copied().unwrap_or(action.id);
    action
}

/// Puts the start of ZooKeeper first if it is down. Without ZooKeeper, a node that uses it can't start, and no replica
/// gets in sync again. The check of ZooKeeper can be unknown: wrong TLS settings also result in silence, and a node
/// that is down doesn't report whether it needs ZooKeeper.
pub(crate) fn after_zookeeper(
    mut actions: Vec<Action>,
    results: &[CheckResult],
    view: &ClusterView<'_>,
) -> Vec<Action> {
    let check = results
        .iter()
        .find(|it| it.check.remedy.kind == RemedyKind::StartZookeeper && it.closes_gate());
    let Some(problem) = check
        .map(|it| it.check.id)
        .or_else(|| outage_of_migrating_controller(&actions, view))
    else {
        return actions;
    };
    let start = match ZOOKEEPER_REFUSES.read(view, Subject::Cluster) {
        Ok(refuses) if refuses.value => Action::plain(&START_ZOOKEEPER),
        Err(failure) if failure.error.kind == ErrorKind::ZookeeperFailed => {
            Action::plain(&CHECK_SILENT_ZOOKEEPER).solving(failure.error.kind.id())
        }
        _ => return actions,
    };
    actions.retain(|action| action.kind != RemedyKind::StartZookeeper);
    actions.insert(0, start.solving(problem));
    actions
}

/// The problem that the start of a controller with the migration flag solves. Once all brokers run KRaft, only such a
/// controller needs ZooKeeper, and no health check requires it.
fn outage_of_migrating_controller(actions: &[Action], view: &ClusterView<'_>) -> Option<&'static str> {
    let has_flag = |node: &Subject| {
        matches!(node, Subject::Controller(_)) && REGISTERED_MIGRATION_FLAG.truth(view, *node).is_proven()
    };
    let start = actions
        .iter()
        .find(|action| action.kind == RemedyKind::Start && action.nodes.iter().any(has_flag))?;
    start.solves.first().copied()
}

/// The operator only has a choice if the controllers are still in charge, or have never migrated the metadata.
fn choose_direction(outages: &[Outage], view: &ClusterView<'_>) -> Action {
    let remedy = match znodes(view, "/migration").map(|(znodes, _)| znodes.migration.and_then(|znode| znode.offset)) {
        _ if is_controlled_by(view, Control::Controllers).is_proven() => &CHOOSE_DIRECTION,
        Err(_) => &DIRECTION_WITHOUT_ZNODES,
        Ok(Some(-1)) if view.direction().shows(Sign::ZnodeLeft) => &DIRECTION_AFTER_ROLLBACK,
        Ok(Some(-1)) if !has_broker_taken_over(view).is_proven() => &CHOOSE_DIRECTION,
        Ok(_) => &GIVE_UP_CONTROLLERS,
    };
    let controllers: Vec<&Outage> = outages.iter().filter(|outage| is_controller(outage)).collect();
    let mut action = Action::new(remedy, &[], view);
    action
        .cautions
        .extend(view.direction().shows(Sign::ZnodesDeleted).then(set_up_instead));
    let nodes: Vec<Subject> = controllers.iter().filter_map(|outage| outage.node).collect();
    if !nodes.is_empty()
        && action
            .cautions
            .iter()
            .any(|caution| caution.when == Some(When::Otherwise))
    {
        action.cautions.push(if_start_fails(&nodes, view).about(nodes));
    }
    for_outages(action, &controllers).explained_by(remedy.id)
}
