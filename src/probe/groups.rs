//! Reads the members of consumer groups that might be old clients.

use std::sync::Arc;

use crate::kafka::connection::Connection;
use crate::probe::collector::store_updates;
use crate::probe::pool::ProbeContext;
use crate::probe::snapshot::{Error, GroupMember, Node, NodeKind};
use crate::probe::{Nodes, Stopwatch};

/// Keeps the response small: a group can have hundreds of members, each with a long assignment.
const GROUPS_PER_REQUEST: usize = 20;

/// Each broker describes the groups that it coordinates.
pub(crate) async fn read(context: &Arc<ProbeContext>, nodes: &mut Nodes) {
    let brokers = nodes
        .values()
        .filter(|node| node.node_kind == NodeKind::Broker && node.metadata.result.is_ok());
    let tasks = brokers
        .map(|broker| read_broker(Arc::clone(context), broker.clone()))
        .collect();
    store_updates(context, nodes, tasks).await;
}

async fn read_broker(context: Arc<ProbeContext>, mut node: Node) -> Node {
    let stopwatch = Stopwatch::start();
    let members = context
        .with_connection(&node, async |connection| old_members(connection).await)
        .await
        .flatten();
    node.old_members = stopwatch.finish(0, members);
    node
}

async fn old_members(connection: &mut Connection) -> Result<Vec<GroupMember>, Error> {
    let groups = connection.consumer_groups().await.result?;
    let mut members = Vec::new();
    for groups in groups.chunks(GROUPS_PER_REQUEST) {
        members.extend(connection.old_members(groups).await.result?);
    }
    Ok(members)
}
