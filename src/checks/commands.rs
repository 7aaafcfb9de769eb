//! Parts of the commands for Kafka's own tools that several remedies print.

use crate::probe::snapshot::{Node, NodeId, Role};
use crate::probe::upgrade::MIN_ISR;
use crate::signals::configuration::{min_isr_change, replaced_min_isr};
use crate::signals::subject::Subject;
use crate::signals::view::ClusterView;

/// The address of the first broker that responds, in the order of their ids. Quoted for a shell.
pub(crate) fn bootstrap_server(view: &ClusterView<'_>) -> String {
    first_address(view.index.brokers.values().flatten().copied())
}

/// For a command about what only KRaft has. Any broker, if none runs KRaft.
pub(crate) fn kraft_bootstrap_server(view: &ClusterView<'_>) -> String {
    let brokers = || view.index.brokers.values().flatten().copied();
    first_address(brokers().filter(|node| node.role() == Some(Role::KraftBroker)).chain(brokers()))
}

/// For a command that runs after this node has stopped.
pub(crate) fn other_bootstrap_server(view: &ClusterView<'_>, leaving: NodeId) -> String {
    first_address(view.index.brokers.iter().filter(|(id, _)| **id != leaving).flat_map(|(_, nodes)| nodes).copied())
}

fn first_address<'a>(mut brokers: impl Iterator<Item = &'a Node>) -> String {
    let broker = brokers.find(|node| node.metadata.result.is_ok());
    broker.map_or_else(|| "$BROKER".to_owned(), |node| node.endpoint.quoted())
}

pub(crate) fn configure(view: &ClusterView<'_>, entity: &str, setting: &str, value: i64) -> String {
    let server = bootstrap_server(view);
    format!("kafka-configs.sh --bootstrap-server {server} --alter {entity} --add-config {setting}={value}")
}

pub(crate) fn keep_min_isr(view: &ClusterView<'_>, _: Subject) -> Vec<String> {
    let replaced = replaced_min_isr(view).map(|(in_file, ..)| in_file);
    let value = replaced.or_else(|| min_isr_change(view).ok().map(|(now, _)| now));
    value
        .map(|value| configure(view, "--entity-type brokers --entity-default", MIN_ISR, i64::from(value)))
        .into_iter()
        .collect()
}
