//! Reads the topics, settings, ACLs, quotas and users of ZooKeeper and of KRaft.

use crate::probe::network::Network;
use crate::probe::pool::ProbeContext;
use crate::probe::snapshot::content::Contents;
use crate::probe::snapshot::{Error, Response, Znodes};
use crate::probe::zookeeper::Target;
use crate::probe::{ContentPlan, Nodes, Stopwatch, metadata_log, zookeeper};

/// `znodes` were read earlier in this probe. Only the server that returned them is asked.
pub(crate) async fn read<N: Network>(
    context: &ProbeContext<N>,
    nodes: &Nodes,
    target: Option<&Result<Target, Error>>,
    znodes: &Response<Znodes>,
) -> Option<Contents> {
    let written = znodes.result.as_ref().ok().and_then(|znodes| znodes.migration?.offset).filter(|offset| *offset >= 0);
    let log = nodes.values().find_map(|node| node.log.result.as_ref().ok());
    // Controllers with new disks wait for a metadata migration that has already taken place.
    let was_migrated = written.is_some() && log.is_none_or(|log| log.awaits_migration());
    let is_dual_write = was_migrated || log.is_some_and(|log| log.is_dual_write());
    match context.plan.content {
        ContentPlan::Always => {}
        ContentPlan::DuringDualWrite if is_dual_write => {}
        ContentPlan::BeforeMigration if znodes.result.is_ok() && !is_dual_write && written.is_none() => {}
        ContentPlan::BeforeMigration | ContentPlan::DuringDualWrite | ContentPlan::Kept | ContentPlan::Never => {
            return None;
        }
    }
    let stopwatch = Stopwatch::start();
    let mut zookeeper = match (target, &znodes.result) {
        (Some(Ok(target)), Ok(znodes)) => {
            stopwatch.finish(0, zookeeper::content(context, &znodes.server, target).await)
        }
        (_, Err(error)) => stopwatch.error(error.clone()),
        (_, Ok(_)) => Response::default(),
    };
    let has_nothing_to_compare = context.plan.content == ContentPlan::BeforeMigration
        || context.plan.content == ContentPlan::DuringDualWrite && zookeeper.result.is_err();
    let kraft = if has_nothing_to_compare || log.is_some_and(|log| log.awaits_migration()) {
        Response::default()
    } else {
        metadata_log::read_content(context, nodes, written.unwrap_or(i64::MAX)).await
    };
    // Both sides are usually equal, and can share their memory.
    if let (Ok(zookeeper), Ok(kraft)) = (&mut zookeeper.result, &kraft.result)
        && zookeeper.items == kraft.items
    {
        zookeeper.items = kraft.items.clone();
    }
    Some(Contents { zookeeper, kraft })
}
