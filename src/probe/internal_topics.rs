//! Topics that Kafka creates when a client first needs them, and only if it has enough brokers.

use std::sync::Arc;

use crate::kafka::connection::Connection;
use crate::probe::snapshot::{Configs, Node, Response};

#[derive(Debug)]
pub struct InternalTopic {
    pub name: &'static str,
    /// The setting of a broker with the number of replicas.
    pub factor: &'static str,
    /// The setting of a broker with `min.insync.replicas` of the topic.
    pub min_isr: Option<&'static str>,
    /// The clients or features that need the topic.
    pub users: &'static str,
}

/// The topic for share groups is left out, because few clusters use them.
pub static INTERNAL_TOPICS: [InternalTopic; 2] = [
    InternalTopic {
        name: "__consumer_offsets",
        factor: "offsets.topic.replication.factor",
        min_isr: None,
        users: "consumer groups",
    },
    InternalTopic {
        name: "__transaction_state",
        factor: "transaction.state.log.replication.factor",
        min_isr: Some("transaction.state.log.min.isr"),
        users: "transactions",
    },
];

pub fn replicas(configs: &Configs, setting: &str) -> Option<usize> {
    configs.value(setting)?.parse().ok()
}

/// Returns the topics that don't exist, among those that need more brokers than this broker lists. So most clusters get
/// no request.
pub(crate) async fn read_missing(connection: &mut Connection, node: &Node) -> Response<Vec<Arc<str>>> {
    let (Ok(metadata), Ok(configs)) = (&node.metadata.result, &node.configs.result) else {
        return Response::default();
    };
    let too_wide = INTERNAL_TOPICS
        .iter()
        .filter(|it| replicas(configs, it.factor) > Some(metadata.brokers.len()));
    let names: Vec<Arc<str>> = too_wide.map(|topic| topic.name.into()).collect();
    if names.is_empty() {
        Response::default()
    } else {
        connection.missing_topics(&names).await
    }
}
