//! Reads the topics, settings, ACLs, quotas and users of ZooKeeper and of KRaft.

use std::mem::take;
use std::sync::Arc;
use std::time::Duration;

use crate::probe::pool::ProbeContext;
use crate::probe::snapshot::content::{Contents, Item, KraftContent, OutdatedState, PartitionState, ZookeeperContent};
use crate::probe::snapshot::{ApiVersions, Depth, Error, MetadataLog, Node, NodeKind, Response, Znodes};
use crate::probe::zookeeper::Target;
use crate::probe::{ContentPlan, Nodes, Stopwatch, metadata_log, zookeeper};

/// `znodes` were read earlier in this probe. Only the server that returned them is asked.
pub(crate) async fn read(
    context: &ProbeContext,
    nodes: &Nodes,
    target: Option<&Result<Target, Error>>,
    znodes: &Response<Znodes>,
) -> Option<Contents> {
    let written = znodes.result.as_ref().ok().and_then(Znodes::written_offset);
    let log = nodes.values().find_map(|node| node.log.result.as_deref().ok());
    // A controller exits if it can't migrate a value.
    let may_have_aborted = || znodes.result.as_ref().is_ok_and(Znodes::is_migration_interrupted);
    let is_due =
        context.plan.depth >= Depth::Health && log.map_or_else(may_have_aborted, |log| is_migration_due(log, nodes));
    let needed = if is_due
        && matches!(
            context.plan.content,
            ContentPlan::Never | ContentPlan::WithoutAuthorizer
        ) {
        ContentPlan::BeforeMigration
    } else {
        context.plan.content
    };
    let lacks_authorizer = needed == ContentPlan::WithoutAuthorizer && nodes.values().any(is_broker_without_authorizer);
    if !needed.is_due(znodes, log) && !lacks_authorizer {
        return None;
    }
    // Without the metadata log, there is nothing to compare the states of the partitions with.
    let has_log_to_compare = log.is_some_and(MetadataLog::is_dual_write);
    let plan = if has_log_to_compare {
        needed
    } else {
        needed.min(ContentPlan::Always)
    };
    let stopwatch = Stopwatch::start();
    let mut zookeeper = match (target, &znodes.result) {
        (Some(Ok(target)), Ok(znodes)) => {
            stopwatch.finish(0, zookeeper::content(context, &znodes.server, target, plan).await)
        }
        (_, Err(error)) => stopwatch.error(error.clone()),
        (_, Ok(_)) => Response::default(),
    };
    let has_nothing_to_compare =
        needed == ContentPlan::BeforeMigration || needed == ContentPlan::DuringDualWrite && zookeeper.result.is_err();
    let mut kraft = if has_nothing_to_compare || log.is_some_and(MetadataLog::awaits_migration) {
        Response::default()
    } else {
        metadata_log::read_content(context, nodes, written.unwrap_or(i64::MAX)).await
    };
    let mut outdated_states = None;
    if let (Ok(zookeeper), Ok(kraft)) = (&mut zookeeper.result, &mut kraft.result) {
        outdated_states = (plan == ContentPlan::Rollback).then(|| take_outdated_states(zookeeper, kraft));
        // Both sides are usually equal, and can share their memory.
        if zookeeper.items == kraft.items {
            zookeeper.items = kraft.items.clone();
        }
    }
    Some(Contents {
        zookeeper,
        kraft,
        outdated_states,
    })
}

impl ContentPlan {
    /// Whether the cluster is in a phase in which this plan reads the content.
    pub(crate) fn is_due(self, znodes: &Response<Znodes>, log: Option<&MetadataLog>) -> bool {
        let is_written = znodes.result.as_ref().is_ok_and(|it| it.written_offset().is_some());
        // Controllers with new disks wait for a metadata migration that has already taken place.
        let was_migrated = is_written && log.is_none_or(MetadataLog::awaits_migration);
        let is_dual_write = was_migrated || log.is_some_and(MetadataLog::is_dual_write);
        match self {
            Self::Never | Self::Kept | Self::WithoutAuthorizer => false,
            Self::BeforeMigration => znodes.result.is_ok() && !is_dual_write && !is_written,
            Self::DuringDualWrite => is_dual_write,
            Self::Always | Self::Rollback => true,
        }
    }
}

fn is_broker_without_authorizer(node: &Node) -> bool {
    node.node_kind == NodeKind::Broker && node.has_no_authorizer()
}

/// Whether all running nodes wait for the metadata migration, and a value in ZooKeeper matters. It can be the reason why
/// they have waited longer than Kafka needs. Or a broker is missing, and its start would migrate that value.
fn is_migration_due(log: &MetadataLog, nodes: &Nodes) -> bool {
    let mut versions = nodes.values().filter_map(Node::versions);
    let mut topics = nodes.values().flat_map(|node| &node.topics.result);
    let is_overdue = log
        .newest_registration_age()
        .is_some_and(|age| age > Duration::from_mins(1));
    log.awaits_migration()
        && versions.all(ApiVersions::has_migration_flag)
        && (is_overdue || topics.any(|topics| !topics.degraded.is_empty()))
}

/// Compares only topics with the same id and replicas on both sides, because no other state would fit into ZooKeeper.
fn take_outdated_states(zookeeper: &mut ZookeeperContent, kraft: &mut KraftContent) -> Vec<OutdatedState> {
    let of_kraft = take(&mut kraft.states);
    let mut outdated = Vec::new();
    for znodes in take(&mut zookeeper.states).chunk_by(|(one, ..), (other, ..)| Arc::ptr_eq(one, other)) {
        let Some((topic, states)) = znodes.first().and_then(|(topic, ..)| of_kraft.get_key_value(topic)) else {
            continue;
        };
        for (_, index, znode) in znodes {
            let kraft = states.get(index).filter(|state| is_behind(&znode.state, state));
            outdated.extend(kraft.map(|kraft| OutdatedState {
                topic: Arc::clone(topic),
                index: *index,
                zookeeper: znode.clone(),
                kraft: kraft.clone(),
            }));
        }
    }
    outdated.retain(|state| {
        let item = Item::Topic(Arc::clone(&state.topic));
        zookeeper.items.get(&item) == kraft.items.get(&item)
    });
    outdated
}

/// A higher version is normal, because each new active controller writes the znodes again.
fn is_behind(stored: &PartitionState, current: &PartitionState) -> bool {
    let roles = |state: &PartitionState| {
        let mut isr = state.isr.clone();
        isr.sort_unstable();
        (state.leader, isr)
    };
    stored.leader_epoch < current.leader_epoch
        || stored.leader_epoch == current.leader_epoch
            && (stored.partition_epoch < current.partition_epoch || roles(stored) != roles(current))
}
