//! Reads the log directories of the brokers, which show failed disks and the topics that `Metadata` hides.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::probe::collector::store_updates;
use crate::probe::network::Network;
use crate::probe::pool::ProbeContext;
use crate::probe::snapshot::{Node, NodeKind};
use crate::probe::{Nodes, Stopwatch};

/// Returns the topics that exist. `None` if the brokers have no authorizer, because they hide nothing then.
pub(crate) async fn read<N: Network>(context: &Arc<ProbeContext<N>>, nodes: &mut Nodes) -> Option<BTreeSet<Arc<str>>> {
    let is_asked = |node: &&Node| node.node_kind == NodeKind::Broker && node.metadata.result.is_ok();
    let brokers = || nodes.values().filter(is_asked);
    let has_authorizer = !brokers().all(Node::has_no_authorizer);
    let tasks = brokers().cloned();
    let tasks = tasks.map(|node| read_node(Arc::clone(context), node, has_authorizer)).collect();
    store_updates(context, nodes, tasks).await;
    let log_dirs = nodes.values_mut().flat_map(|node| &mut node.log_dirs.result);
    let topics = log_dirs.flat_map(|log_dirs| std::mem::take(&mut log_dirs.topics)).collect();
    has_authorizer.then_some(topics)
}

async fn read_node<N: Network>(context: Arc<ProbeContext<N>>, mut node: Node, all_topics: bool) -> Node {
    let stopwatch = Stopwatch::start();
    let response = context.with_connection(&node, async |connection| connection.log_dirs(all_topics).await).await;
    node.log_dirs = response.unwrap_or_else(|error| stopwatch.error(error));
    node
}
