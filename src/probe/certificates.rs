//! Reads the certificates that the nodes show each other. kraft-check often uses another listener than they do.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::kafka::endpoint::is_local;
use crate::kafka::security::expiry::WARNING_DAYS;
use crate::probe::collector::store_updates;
use crate::probe::contact::Contact;
use crate::probe::listeners::{address, inter_broker_listener, protocol};
use crate::probe::pool::ProbeContext;
use crate::probe::snapshot::{
    Configs, Endpoint, Error, ErrorKind, Expiry, InnerListener, Node, NodeId, NodeKind, Timestamp,
};
use crate::probe::{NodeKey, Nodes, Stopwatch};

const CONTROLLER_LISTENERS: &str = "controller.listener.names";

/// A handshake costs more CPU than all requests to a broker. So unless a node is about to stop, only the first and the
/// last broker get one. The others follow if one of these two certificates expires soon.
pub(super) async fn read(context: &Arc<ProbeContext>, nodes: &mut Nodes) {
    let mut sample = Vec::new();
    let mut others = Vec::new();
    let controller_listener = controller_listener(nodes);
    let configurations = nodes.values().flat_map(|node| &node.configs.result);
    let voters: BTreeMap<NodeId, Endpoint> = configurations.flat_map(Configs::voters).collect();
    for (key, node) in nodes.iter_mut() {
        let endpoint = match node.node_kind {
            NodeKind::Broker => of_broker(node),
            NodeKind::Controller => controller_listener
                .as_deref()
                .map(|name| of_controller(node, name, &voters)),
        };
        let Some(endpoint) = endpoint else { continue };
        match without_handshake(node, &endpoint) {
            Some(result) => {
                let expiry = Stopwatch::start().finish(0, result);
                node.inner_listener = Some(Box::new(InnerListener { endpoint, expiry }));
            }
            None if node.node_kind == NodeKind::Controller => sample.push((key.clone(), endpoint)),
            None => others.push((key.clone(), endpoint)),
        }
    }
    sample.extend(others.pop());
    others.reverse();
    sample.extend(others.pop());
    shake_hands(context, nodes, &sample).await;
    let brokers = sample.iter().filter(|((kind, _), _)| *kind == NodeKind::Broker);
    let mut results = brokers.filter_map(|(key, _)| Some(&nodes.get(key)?.inner_listener.as_ref()?.expiry.result));
    // Behind a firewall, each further broker would take a whole timeout.
    let is_worthwhile = results.any(|result| match result {
        Ok(expiry) => context.plan.interruptions || expiry.within(WARNING_DAYS, Timestamp::now()).is_some(),
        Err(error) => context.plan.interruptions && !error.kind.is_timeout(),
    });
    if is_worthwhile {
        shake_hands(context, nodes, &others).await;
    }
}

async fn shake_hands(context: &Arc<ProbeContext>, nodes: &mut Nodes, targets: &[(NodeKey, Endpoint)]) {
    let tasks = targets.iter().filter_map(|(key, endpoint)| {
        let context = Arc::clone(context);
        let mut node = nodes.get(key)?.clone();
        let endpoint = endpoint.clone();
        Some(async move {
            let stopwatch = Stopwatch::start();
            let result = context.pool.network.certificate(&endpoint, context.limits).await;
            node.inner_listener = Some(Box::new(InnerListener {
                endpoint,
                expiry: stopwatch.finish(0, result),
            }));
            node
        })
    });
    let tasks = tasks.collect();
    store_updates(context, nodes, tasks).await;
}

/// The result for the listener, if the connection of this probe already provides it without another handshake.
fn without_handshake(node: &Node, listener: &Endpoint) -> Option<Result<Expiry, Error>> {
    if !is_connected_to(node, listener) {
        let is_other_machine = is_local(&listener.host) && !is_local(&node.endpoint.host);
        return is_other_machine.then(|| Err(Error::new(ErrorKind::Unreachable, "only its own host can connect")));
    }
    match (&node.api_versions.result, node.certificate) {
        (Err(error), _) if Contact::after(error.kind).is_network_failure() => Some(Err(error.clone())),
        // A connection from an earlier probe can be older than a renewal.
        (_, Some(expiry)) if expiry.within(0, Timestamp::now()).is_none() => Some(Ok(expiry)),
        _ => None,
    }
}

/// A broker lists itself with the listener that received the request, also behind a tunnel.
fn is_connected_to(node: &Node, listener: &Endpoint) -> bool {
    let mut listed = node.metadata.result.iter().flat_map(|metadata| &*metadata.brokers);
    node.endpoint == *listener || node.configured_id.is_some() && listed.any(|(_, endpoint)| endpoint == listener)
}

/// The address of the broker's inter-broker listener. `None` unless the brokers use TLS between them.
fn of_broker(node: &Node) -> Option<Endpoint> {
    let configs = node.configs.result.as_ref().ok()?;
    let name = inter_broker_listener(configs);
    uses_tls(configs, name).then(|| address(node, configs, name))?
}

fn of_controller(node: &Node, listener: &str, voters: &BTreeMap<NodeId, Endpoint>) -> Endpoint {
    // Before Kafka 3.7, a controller doesn't report its listeners. If kraft-check needs no TLS, it uses another one.
    if node.configs.result.is_err()
        && node.responds()
        && node.certificate.is_none()
        && let Some(voter) = node.own_id().and_then(|id| voters.get(&id))
    {
        return voter.clone();
    }
    let has_several = |configs: &&Configs| {
        configs
            .value(CONTROLLER_LISTENERS)
            .is_some_and(|names| names.contains(','))
    };
    let configs = node.configs.result.as_ref().ok().filter(has_several);
    configs
        .and_then(|configs| address(node, configs, listener))
        .unwrap_or_else(|| node.endpoint.clone())
}

/// The name of the controller listener. Nodes connect to the first one in the list. `None` unless it uses TLS.
fn controller_listener(nodes: &Nodes) -> Option<String> {
    let mut configurations = nodes.values().flat_map(|node| &node.configs.result);
    let (configs, names) = configurations.find_map(|configs| Some((configs, configs.value(CONTROLLER_LISTENERS)?)))?;
    let name = names.split(',').next()?.trim();
    uses_tls(configs, name).then(|| name.to_owned())
}

fn uses_tls(configs: &Configs, listener: &str) -> bool {
    ["SSL", "SASL_SSL"].contains(&protocol(configs, listener).as_str())
}
