//! Reads the SASL mechanisms that brokers and controllers enable for each other, while a broker uses ZooKeeper.

use std::sync::Arc;

use crate::kafka::server_properties::settings::{CONTROLLER_LISTENERS, MECHANISMS, items, of_listener};
use crate::probe::collector::store_updates;
use crate::probe::listeners::{inter_broker_listener, protocol};
use crate::probe::pool::ProbeContext;
use crate::probe::snapshot::{Configs, Error, ErrorKind, Mechanisms, Node, NodeId, Response, Role};
use crate::probe::{Nodes, Stopwatch};

/// Asks one broker and one controller, and only if the listener uses SASL.
pub(super) async fn read(context: &Arc<ProbeContext>, nodes: &mut Nodes) {
    let first = |role| {
        let mut of_role = nodes.values().filter(|node| node.role() == Some(role));
        of_role.find_map(|node| Some((node, node.configs.result.as_ref().ok()?)))
    };
    let Some(broker) = first(Role::ZookeeperBroker) else {
        return;
    };
    let tasks = [broker]
        .into_iter()
        .chain(first(Role::Controller))
        .filter_map(|(node, configs)| {
            let listener = sasl_listener(node, configs)?;
            Some(read_node(Arc::clone(context), node.clone(), configs.id, listener))
        });
    let tasks = tasks.collect();
    store_updates(context, nodes, tasks).await;
}

/// The listener to which the nodes of the other role connect. `None` without SASL.
fn sasl_listener(node: &Node, configs: &Configs) -> Option<String> {
    let listener = match node.role()? {
        Role::Controller => *items(configs.value(CONTROLLER_LISTENERS)?).first()?,
        Role::ZookeeperBroker | Role::KraftBroker => inter_broker_listener(configs),
    };
    protocol(configs, listener)
        .starts_with("SASL")
        .then(|| listener.to_ascii_uppercase())
}

async fn read_node(context: Arc<ProbeContext>, mut node: Node, id: NodeId, listener: String) -> Node {
    let stopwatch = Stopwatch::start();
    let response = context
        .with_connection(&node, async |connection| connection.configs([id], &[]).await)
        .await;
    let Response {
        at,
        latency_us,
        version,
        result,
    } = response.unwrap_or_else(|error| stopwatch.error(error));
    node.mechanisms = Response {
        at,
        latency_us,
        version,
        result: result.and_then(|it| mechanisms(&it, listener)),
    };
    node
}

fn mechanisms(configs: &Configs, listener: String) -> Result<Mechanisms, Error> {
    let value = configs
        .reported(&of_listener(&listener, MECHANISMS))
        .or_else(|| configs.reported(MECHANISMS));
    let enabled: Vec<String> = items(value.unwrap_or_default())
        .into_iter()
        .map(ToOwned::to_owned)
        .collect();
    if enabled.is_empty() {
        return Err(Error::new(
            ErrorKind::NotShown,
            "the node doesn't report sasl.enabled.mechanisms",
        ));
    }
    Ok(Mechanisms { listener, enabled })
}
