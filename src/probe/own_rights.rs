//! Whether the login of kraft-check may change the cluster, as the printed commands of Kafka's tools do.

use crate::kafka::security::user::Identity;
use crate::kafka::server_properties::settings::AUTHORIZER;
use crate::probe::Nodes;
use crate::probe::pool::ProbeContext;
use crate::probe::snapshot::{Node, NodeKind};

/// `None` without an authorizer or without a login, because there is no other login to choose then.
pub(super) fn broker_to_ask(context: &ProbeContext, nodes: &Nodes) -> Option<Node> {
    let has_authorizer = |node: &&Node| {
        node.configs
            .result
            .as_ref()
            .is_ok_and(|it| it.value(AUTHORIZER).is_some())
    };
    let mut brokers = nodes.values().filter(|node| node.node_kind == NodeKind::Broker);
    let broker = brokers.find(has_authorizer)?;
    (context.pool.network.security(NodeKind::Broker).identity() != Identity::Anonymous).then(|| broker.clone())
}

/// False unless the broker reports it.
pub(super) async fn lacks_alter(context: &ProbeContext, broker: Option<Node>) -> bool {
    let Some(broker) = broker else { return false };
    let response = context.with_connection(&broker, async |connection| connection.cluster_rights(None).await);
    response.await.flatten().is_ok_and(|rights| !rights.may_alter)
}
