//! Finds out what a client without a login may do at the brokers.

use crate::kafka::security::user::Identity;
use crate::kafka::server_properties::settings::{AUTHORIZER, CLIENT_AUTH, LISTENERS, Listener, items, of_listener};
use crate::probe::Nodes;
use crate::probe::listeners::address;
use crate::probe::pool::ProbeContext;
use crate::probe::protocols::Protocol;
use crate::probe::snapshot::{Configs, Error, ErrorKind, Node, NodeKind, OpenListener, Role};

/// Asks only before the metadata migration, and only if a controller with an authorizer has admitted an anonymous user.
pub(super) async fn read(context: &ProbeContext, nodes: &Nodes) -> Option<OpenListener> {
    let admits_strangers = |node: &Node| {
        node.node_kind == NodeKind::Controller
            && authorizing(node).is_some()
            && context.security(node).identity() == Identity::Anonymous
    };
    let has_begun = nodes.values().any(|node| node.role() == Some(Role::KraftBroker));
    if !context.plan.all_settings || has_begun || !nodes.values().any(admits_strangers) {
        return None;
    }
    test(
        context,
        nodes
            .values()
            .find(|node| node.node_kind == NodeKind::Broker && authorizing(node).is_some())?,
    )
    .await
}

/// `None` unless the broker has an authorizer, and a listener without a login. A command only asks once, because the
/// broker logs each denial.
pub(super) async fn test(context: &ProbeContext, broker: &Node) -> Option<OpenListener> {
    let known = &context.pool.history.open_listener;
    if let Some(known) = known.get() {
        return Some(known.clone());
    }
    let configs = authorizing(broker)?;
    let listeners = items(configs.value(LISTENERS)?).into_iter().filter_map(Listener::parse);
    let open = listeners
        .filter(|it| !Protocol::of(configs, &it.name).has_login && !has_client_auth(configs, &it.name, "required"));
    let name = open.min_by_key(|it| Protocol::of(configs, &it.name).has_tls)?.name;
    let found = OpenListener {
        may_alter: Box::pin(may_alter(context, broker, configs, &name)).await,
        name,
    };
    if found.may_alter.is_ok() {
        known.get_or_init(|| found.clone());
    }
    Some(found)
}

fn authorizing(node: &Node) -> Option<&Configs> {
    node.configs
        .result
        .as_ref()
        .ok()
        .filter(|it| it.value(AUTHORIZER).is_some())
}

fn has_client_auth(configs: &Configs, listener: &str, value: &str) -> bool {
    let own = configs.value(&of_listener(listener, CLIENT_AUTH));
    let client_auth = own.or_else(|| configs.value(CLIENT_AUTH));
    Protocol::of(configs, listener).has_tls && client_auth.is_some_and(|it| it.eq_ignore_ascii_case(value))
}

async fn may_alter(context: &ProbeContext, broker: &Node, configs: &Configs, listener: &str) -> Result<bool, Error> {
    let not_tried = |reason| Error::new(ErrorKind::NotTried, reason);
    let mut node = broker.clone();
    // Behind a tunnel, the address of kraft-check is the only one that works.
    if context.security(broker).identity() != Identity::Anonymous {
        node.endpoint = address(broker, configs, listener).ok_or_else(|| not_tried("the listener has no address"))?;
        context
            .pool
            .history
            .protocols
            .note(&node.endpoint, Protocol::of(configs, listener));
    }
    if has_client_auth(configs, listener, "requested") && context.security(&node).identity() != Identity::Anonymous {
        return Err(not_tried("kraft-check would present its certificate there"));
    }
    let cluster_id = broker
        .metadata
        .result
        .as_ref()
        .ok()
        .and_then(|it| it.cluster_id.as_deref());
    let mut connection = context.connect(&node).await?.connection;
    Ok(connection.cluster_rights(cluster_id).await?.may_alter)
}
