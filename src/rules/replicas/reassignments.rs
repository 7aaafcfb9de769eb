//! No partition is being reassigned.

use crate::facts::brokers::any_on_zookeeper;
use crate::facts::control::sets_up_controller;
use crate::facts::migration_state::migration_state;
use crate::facts::mode::all_without_flag;
use crate::facts::zookeeper::znodes;
use crate::probe::snapshot::Reassignment;
use crate::rules::manual_steps::REASSIGNMENTS_LISTED;
use crate::rules::prelude::*;
use crate::rules::replicas::throttles::name_lowest_rate;
use crate::rules::topics::reported::worse;

pub(crate) const NO_REASSIGNMENT: Check = check(Definition {
    id: "no-reassignment",
    scope: Cluster,
    span: Span::Always,
    assertion: REASSIGNMENTS.at_most(0),
    failure: Failure::Problem(Severity::Error),
    predicate: "has no partition reassignment",
    passed: "no partition is being reassigned",
    failed: "partitions being reassigned[: {value}]{examples}",
    unknown: "can't tell whether a partition is being reassigned",
    because: "A reassignment during a step of the migration can leave stray replicas, and restarts delay it.",
    source: "KIP-455: ListPartitionReassignments; KAFKA-16120",
    manual_steps: &[REASSIGNMENTS_LISTED],
    remedy: WAIT_FOR_REASSIGNMENT,
})
.never("Don't restart a broker that takes part in a reassignment.");

pub const REASSIGNMENTS: Signal<u64> = signal("number of partitions being reassigned", |view, _| reassignments(view));

/// The reassignments that a further one must wait for. In the last step of a rollback, those of the stopped controllers
/// don't count.
pub(crate) const ACTIVE_REASSIGNMENTS: Signal<u64> = signal(REASSIGNMENTS.label, |view, _| {
    if view.phase().is_without_controllers() {
        read_brokers(view)
    } else {
        reassignments(view)
    }
});

/// Before the metadata migration, only the ZooKeeper controller knows the reassignments. Afterwards the KRaft
/// controllers know them, and brokers forward the request. If the state is unknown, both must respond.
fn reassignments(view: &ClusterView<'_>) -> SignalResult<u64> {
    match migration_state(view) {
        Ok(state) if state.value >= ZkMigrationState::Migration => read_either(view),
        Ok(state) if state.upper_bound() < ZkMigrationState::Migration => read_brokers(view),
        Err(_) if !view.has_controllers() || all_without_flag(view).is_proven() => read_brokers(view),
        Err(_) if view.proposal.is_provisioning() && sets_up_controller(view) => read_brokers(view),
        _ if has_no_zookeeper_broker(view) => read_either(view),
        _ => Ok(worse(read_leader(view)?, read_brokers(view)?)),
    }
}

fn has_no_zookeeper_broker(view: &ClusterView<'_>) -> bool {
    any_on_zookeeper(view).is_ok_and(|observed| !observed.value)
}

fn read_leader(view: &ClusterView<'_>) -> SignalResult<u64> {
    count_reassignments(view.live_leader()?.node)
}

/// The count of the first broker that returns its reassignments, or else the count in ZooKeeper.
fn read_brokers(view: &ClusterView<'_>) -> SignalResult<u64> {
    let mut result = unknown(
        ErrorKind::NotAsked,
        "no responding broker is the active controller",
        None,
    );
    for node in view.brokers().filter(|node| !node.reassignments.was_skipped()) {
        result = count_reassignments(node);
        if result.is_ok() {
            return result;
        }
    }
    read_zookeeper(view).map_or(result, Ok)
}

fn read_zookeeper(view: &ClusterView<'_>) -> Option<Measurement<u64>> {
    let (znodes, evidence) = znodes(view, "/admin/reassign_partitions").ok()?;
    Some(tally_reassignments(znodes.reassignments.as_ref()?, evidence))
}

/// One response is enough. If there are two, the worse one counts, because a quorum left over from an earlier attempt
/// reports no reassignments.
fn read_either(view: &ClusterView<'_>) -> SignalResult<u64> {
    match (read_leader(view), read_brokers(view)) {
        (Ok(leader), Ok(broker)) => Ok(worse(leader, broker)),
        (Ok(measurement), Err(_)) | (Err(_), Ok(measurement)) => Ok(measurement),
        (Err(leader), Err(broker)) if broker.error.kind == ErrorKind::NotAsked => Err(leader),
        (Err(_), Err(broker)) => Err(broker),
    }
}

fn count_reassignments(node: &Node) -> SignalResult<u64> {
    let (reassignments, evidence) = read_response(node, &node.reassignments, "ListPartitionReassignments", "Topics")?;
    Ok(tally_reassignments(reassignments, evidence))
}

fn tally_reassignments(reassignments: &[Reassignment], evidence: Evidence) -> Measurement<u64> {
    Measurement::count(reassignments, evidence).with_topics(reassignments.iter().map(|it| it.topic.clone()))
}

pub(crate) const WAIT_FOR_REASSIGNMENT: Remedy = Remedy::new(
    "wait-for-reassignment",
    "Wait until the reassignment has finished. To speed it up, raise its throttle. To stop it, use \
     the option --cancel of kafka-reassign-partitions.sh.",
)
.cautions(|view, _| Vec::from_iter(name_lowest_rate(view)));
