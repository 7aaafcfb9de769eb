//! The advice for nodes that are down.

use crate::checks::remedy::Remedy;
use crate::checks::shared::remedies::{START_NODE, START_ZOOKEEPER};
use crate::checks::start_obstacles::{obstacles, without_controllers};
use crate::judge::check_result::CheckResult;
use crate::judge::outages::Outage;
use crate::kafka::error::is_connection_error;
use crate::probe::snapshot::{ErrorKind, NodeKind};
use crate::report::action::Action;
use crate::signals::brokers::any_in_mode;
use crate::signals::deltas::METADATA_EXISTS;
use crate::signals::migration_state::MIGRATION_STATE;
use crate::signals::rollback_step::has_unused_migration_znode;
use crate::signals::subject::{Subject, dedup_nodes, join, list};
use crate::signals::topics::HAS_REPLICAS;
use crate::signals::values::{BrokerMode, Phase, ZkMigrationState};
use crate::signals::view::ClusterView;
use crate::signals::zookeeper::ZOOKEEPER_REFUSES;

pub(crate) fn start_nodes(outages: &[Outage], view: &ClusterView<'_>) -> Vec<Action> {
    let may_go_back = may_go_back(view) && view.phase() != Phase::OnZookeeper;
    let lacks_metadata = METADATA_EXISTS.read(view, Subject::Quorum).is_ok_and(|exists| !exists.value);
    let must_start = |outage: &&Outage| match outage.node {
        // In a rollback, a broker that is restarting is down too, and the controllers must stay stopped.
        Some(Subject::Controller(_)) => !may_go_back,
        None if outage.is_unnamed_controller => !may_go_back,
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
    let may_hang = down.iter().any(|outage| outage.may_hang);
    let if_running =
        if may_hang { " If the process is running, read its log, and restart it if it hangs." } else { "" };
    let text = if have_hung { text } else { text + if_running + &obstacles(&roles, view) };
    let explain = down.first().map_or(START_NODE.id, |outage| outage.id());
    let start = (!nodes.is_empty()).then(|| Action {
        one_at_a_time: nodes.len() == 1 || down.iter().any(|outage| outage.has_hung()),
        nodes,
        ..Action::new(START_NODE.id, explain, text)
    });
    let direction = may_go_back.then(|| choose_direction(view));
    start_unnamed_controllers(&down, view).into_iter().chain(start).chain(direction).collect()
}

/// Without ZooKeeper, a node that uses it can't start, and no replica gets in sync again. Its check can be unknown: silence
/// also results from wrong TLS settings, and a node that is down doesn't tell whether it needs ZooKeeper.
pub(crate) fn after_zookeeper(
    mut actions: Vec<Action>,
    results: &[CheckResult],
    view: &ClusterView<'_>,
) -> Vec<Action> {
    let Some(result) = results.iter().find(|it| it.check.remedy.id == START_ZOOKEEPER.id && it.closes_gate()) else {
        return actions;
    };
    let text = match ZOOKEEPER_REFUSES.read(view, Subject::Cluster) {
        Ok(refuses) if refuses.value => START_ZOOKEEPER.advice,
        Err(failure) if failure.error.kind == ErrorKind::ZookeeperFailed => SILENT_ZOOKEEPER,
        _ => return actions,
    };
    actions.retain(|action| action.id != START_ZOOKEEPER.id);
    actions.insert(0, Action::new(START_ZOOKEEPER.id, result.check.id, text));
    actions
}

const SILENT_ZOOKEEPER: &str =
    "Check ZooKeeper first. Start its servers that are down, and restart those that hang, until they have a majority.";

/// No broker starts without them.
fn start_unnamed_controllers(down: &[&Outage], view: &ClusterView<'_>) -> Option<Action> {
    let unnamed: Vec<&Outage> = down.iter().copied().filter(|outage| outage.is_unnamed_controller).collect();
    let addresses: Vec<String> = unnamed.iter().filter_map(|it| Some(it.endpoint.as_ref()?.to_string())).collect();
    let plural = if addresses.len() == 1 { "" } else { "s" };
    let (addresses, obstacles) = (join(&addresses), without_controllers(view));
    let text = format!("Start the controller{plural} at {addresses} before any other node. {obstacles}");
    Some(Action::new(START_NODE.id, unnamed.first()?.id(), text))
}

/// Names the mode while only migration mode is right, because a broker that starts in KRaft mode drops its replicas then.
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

/// Whether the controllers may have been stopped in the rollback: all are down, and no broker is known to
/// run KRaft.
fn may_go_back(view: &ClusterView<'_>) -> bool {
    let controllers: Vec<_> = view.probe.nodes_of(NodeKind::Controller).collect();
    !controllers.is_empty()
        && controllers
            .iter()
            .all(|node| node.api_versions.result.as_ref().is_err_and(|error| is_connection_error(error.kind)))
        && !any_in_mode(view, BrokerMode::Kraft)
}

fn choose_direction(view: &ClusterView<'_>) -> Action {
    let text = match view.phase() {
        Phase::GoingBack => DIRECTION_WITHOUT_MIGRATION_ZNODE,
        _ if has_unused_migration_znode(view) => DIRECTION_AFTER_ROLLBACK,
        _ => CHOOSE_DIRECTION.advice,
    };
    Action::new(CHOOSE_DIRECTION.id, CHOOSE_DIRECTION.id, text)
}

/// After `/controller` is deleted in a rollback, a KRaft controller must not start again.
pub(crate) const CHOOSE_DIRECTION: Remedy = Remedy::new(
    "choose-direction",
    "If you are rolling back to ZooKeeper, leave the controllers stopped (kraft-check gate rollback). Otherwise start the \
     controllers before you restart another node.",
);

/// Replaces the text of [`CHOOSE_DIRECTION`] if `/migration` doesn't exist, as after its deletion in a rollback.
const DIRECTION_WITHOUT_MIGRATION_ZNODE: &str = "Don't start the controllers if somebody is rolling back to ZooKeeper, \
     because the cluster would have two (kraft-check gate rollback). Otherwise start them before you restart another node. \
     ZooKeeper has no /migration, as in a rollback.";

/// Replaces the text of [`CHOOSE_DIRECTION`] if a rollback may have ended, and the controllers may have been removed.
const DIRECTION_AFTER_ROLLBACK: &str = "If you have rolled back to ZooKeeper, leave the controllers stopped, and delete \
     /migration with the command of kraft-check gate rollback. Otherwise start them before you restart another node.";
