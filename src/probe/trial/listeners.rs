//! Opens what each listener needs: its address, its port, its stores and its login.

use std::io::ErrorKind;
use std::net::{Ipv4Addr, SocketAddr};

use tokio::net::TcpSocket;
use tokio::time::timeout_at;

use super::{Surroundings, connections, is_here, require_static};
use crate::kafka::connection::Limits;
use crate::kafka::dns::resolve;
use crate::kafka::server_properties::settings::{
    ADVERTISED_LISTENERS, BROKER_MECHANISM, CONTROLLER_MECHANISM, LISTENERS, Listener, Settings, items,
};
use crate::kafka::server_properties::{Obstacle, ServerProperties};
use crate::probe::snapshot::trial::OwnListener;
use crate::probe::snapshot::{Endpoint, Error};

/// `is_stopped` is false if a process of the node might hold its ports.
pub(super) async fn open(
    file: &ServerProperties,
    settings: &Settings,
    around: &Surroundings<'_>,
    is_stopped: bool,
    limits: Limits,
) -> Vec<OwnListener> {
    let running: Vec<Listener> = items(around.value(LISTENERS).unwrap_or_default())
        .into_iter()
        .filter_map(Listener::parse)
        .collect();
    let mut listeners = Vec::new();
    for listener in settings.listeners() {
        let needs_port = is_stopped || !running.is_empty() && running.iter().all(|it| it.port != listener.port);
        let result = match listener.endpoint() {
            Some(endpoint) if is_here(&endpoint, limits).await == Some(false) => {
                Err(foreign_address(&endpoint, &running))
            }
            _ if needs_port && let Some(obstacle) = bind(&listener, limits).await => Err(obstacle),
            _ => require_static(settings, &listener.name, around)
                .and_then(|()| file.open_listener(settings, &listener.name)),
        };
        let is_verified = require_static(settings, &listener.name, around).is_ok()
            && settings.uses_tls(&listener.name)
            && settings.is_between_nodes(&listener.name);
        let verify = || file.certificate_error(&listener.name, name_for_peers(&listener, settings, around).as_deref());
        listeners.push(OwnListener {
            principal_error: principal_error(file, &listener, settings, around, limits).await,
            certificate_error: is_verified.then(verify).flatten(),
            name: listener.name,
            expiry: result.clone().ok().flatten(),
            obstacle: result.err(),
        });
    }
    listeners
}

/// Other faults of the login show when the node connects to its peers.
async fn principal_error(
    file: &ServerProperties,
    listener: &Listener,
    settings: &Settings,
    around: &Surroundings<'_>,
    limits: Limits,
) -> Option<Error> {
    let name = &listener.name;
    let is_of_controllers = settings.controller_listeners().contains(name);
    let mechanism = settings.mechanism(if is_of_controllers {
        CONTROLLER_MECHANISM
    } else {
        BROKER_MECHANISM
    });
    if !settings.uses_sasl(name) || !settings.is_between_nodes(name) {
        return None;
    }
    require_static(settings, name, around).ok()?;
    let login = file.client_login(name, mechanism).ok()?;
    let host = name_for_peers(listener, settings, around)?;
    let deadline = limits.request_deadline();
    let result = timeout_at(deadline, Box::pin(login.as_kerberos()?.require_key_of(&host, deadline))).await;
    result.ok()?.err()
}

/// The host name or address under which the other nodes connect to this listener.
fn name_for_peers(listener: &Listener, settings: &Settings, around: &Surroundings<'_>) -> Option<String> {
    let is_of_quorum = settings.mode().is_controller() && settings.controller_listeners().contains(&listener.name);
    let mut voters = connections::controllers(settings).into_iter();
    if is_of_quorum && let Some((_, own)) = voters.find(|(id, _)| *id == Some(around.id)) {
        return Some(own.host);
    }
    let mut advertised = settings
        .list(ADVERTISED_LISTENERS)
        .into_iter()
        .filter_map(Listener::parse);
    let advertised = advertised.find(|it| it.name == listener.name);
    let endpoint = advertised.as_ref().unwrap_or(listener).endpoint();
    endpoint.map(|it| it.host).or_else(|| canonical_name(settings, around))
}

/// For a listener without a host, the JVM advertises the canonical name of its host. The list of brokers shows that name
/// if kraft-check uses such a listener, too.
fn canonical_name(settings: &Settings, around: &Surroundings<'_>) -> Option<String> {
    let metadata = around.node?.metadata.result.as_ref().ok()?;
    let (_, listed) = metadata.brokers.iter().find(|(id, _)| *id == around.id)?;
    let mut advertised = settings.advertised_listeners().into_iter();
    advertised
        .any(|it| it.host.is_empty() && it.port == listed.port)
        .then(|| listed.host.clone())
}

/// The node can have another network than kraft-check, which only shares its disks.
fn foreign_address(endpoint: &Endpoint, running: &[Listener]) -> Obstacle {
    let reason = format!("{} isn't an address of this host", endpoint.host);
    let is_in_use = running.iter().any(|listener| listener.host == endpoint.host);
    if is_in_use {
        Obstacle::NotTried(reason)
    } else {
        Obstacle::Fault(reason)
    }
}

/// The socket never listens. So it accepts no connection, and doesn't keep a node from starting at the same moment.
async fn bind(listener: &Listener, limits: Limits) -> Option<Obstacle> {
    let port = listener.port;
    let address = match listener.endpoint() {
        Some(own) => *timeout_at(limits.request_deadline(), resolve(&own.host, port))
            .await
            .ok()?
            .ok()?
            .first()?,
        None => SocketAddr::from((Ipv4Addr::UNSPECIFIED, port)),
    };
    let socket = if address.is_ipv4() {
        TcpSocket::new_v4()
    } else {
        TcpSocket::new_v6()
    };
    let error = socket
        .and_then(|socket| socket.set_reuseaddr(true).and_then(|()| socket.bind(address)))
        .err()?;
    Some(match error.kind() {
        ErrorKind::AddrInUse => Obstacle::Fault(format!("another process uses port {port}")),
        _ => Obstacle::NotTried(format!("this user can't open port {port} ({error})")),
    })
}
