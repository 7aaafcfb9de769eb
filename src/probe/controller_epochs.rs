//! Reads which controllers have written the states of the partitions, while a broker is the controller.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::probe::leader_epochs::{may_have_migrated, sample};
use crate::probe::pool::ProbeContext;
use crate::probe::snapshot::{ControllerEpochs, Response, Znodes};
use crate::probe::zookeeper::{self, Target};
use crate::probe::{Nodes, Stopwatch};

/// Each partition has its own znode, so reading all would take seconds. A restart of one broker changes many states.
const PARTITIONS_MAX: usize = 400;

/// The partitions that aren't in sync, and the first ones of other topics. An index that doesn't exist does no harm.
pub(super) fn partitions(nodes: &Nodes) -> BTreeSet<(Arc<str>, i32)> {
    let Some(topics) = nodes
        .values()
        .filter(|node| may_have_migrated(node))
        .find_map(|node| node.topics.result.as_ref().ok())
    else {
        return BTreeSet::new();
    };
    let degraded = topics
        .degraded
        .iter()
        .map(|it| (Arc::clone(&it.topic), it.index))
        .take(PARTITIONS_MAX / 4);
    let names = sample(nodes, PARTITIONS_MAX);
    let widest = topics.partitions.saturating_sub(topics.topics).cast_signed();
    let others = (0..=widest)
        .take(PARTITIONS_MAX)
        .flat_map(|index| names.iter().map(move |name| (Arc::clone(name), index)));
    degraded.chain(others).take(PARTITIONS_MAX).collect()
}

/// `znodes` were read earlier in this probe. Only the server that returned them is asked.
pub(super) async fn read(
    context: &ProbeContext,
    partitions: BTreeSet<(Arc<str>, i32)>,
    target: Option<&Target>,
    znodes: &Response<Znodes>,
) -> Response<ControllerEpochs> {
    let stopwatch = Stopwatch::start();
    match (target, &znodes.result) {
        (Some(target), Ok(znodes)) if znodes.controlling_broker().is_some() && !partitions.is_empty() => stopwatch
            .finish(
                0,
                zookeeper::controller_epochs(context, &znodes.server, target, partitions).await,
            ),
        _ => Response::default(),
    }
}
