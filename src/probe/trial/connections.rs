//! Connects to the other nodes and to ZooKeeper with the logins of a node's file. It never registers or fetches as the
//! node.

use std::net::IpAddr;
use std::sync::Arc;

use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::timeout_at;

use crate::kafka::connection::{Connection, Limits};
use crate::kafka::error::HANDSHAKE;
use crate::kafka::model::controller;
use crate::kafka::security::{Login, Security};
use crate::kafka::server_properties::settings::{
    BROKER_MECHANISM, CLUSTER_ID, CONTROLLER_MECHANISM, Settings, ZOOKEEPER, ZOOKEEPER_ACLS, ZOOKEEPER_TLS,
};
use crate::kafka::server_properties::{Obstacle, ServerProperties};
use crate::kafka::stream::Stream;
use crate::kafka::tcp;
use crate::kafka::tcp::with_client_cert_hint;
use crate::probe::listeners::address;
use crate::probe::snapshot::trial::{Attempt, Outcome, Peer};
use crate::probe::snapshot::{Endpoint, Error, ErrorKind, NodeId, Role};
use crate::probe::trial::{Surroundings, require_static, zookeeper_login};
use crate::probe::zookeeper::cluster_id_in;
use crate::probe::zookeeper::session::Session;
use crate::probe::{ConnectString, Plan};

/// How the node connects to one kind of peer.
struct Client {
    /// The security settings without the login, so that a peer can still be asked for the mechanism.
    transport: Result<Security, Obstacle>,
    sasl: Option<Sasl>,
    cluster_id: Option<String>,
    /// The chroot is only used for ZooKeeper.
    chroot: String,
    at_zookeeper: Option<ZookeeperLogin>,
    limits: Limits,
}

struct ZookeeperLogin {
    login: Arc<Login>,
    /// With `zookeeper.set.acl`, a node without a login can't create a znode.
    is_required: bool,
}

struct Sasl {
    mechanism: String,
    login: Result<Arc<Login>, Obstacle>,
}

pub(super) fn controllers(settings: &Settings) -> Vec<(Option<NodeId>, Endpoint)> {
    settings
        .list(settings.quorum_name())
        .into_iter()
        .filter_map(controller)
        .collect()
}

pub(super) async fn try_all(
    plan: &Plan,
    file: &ServerProperties,
    settings: &Settings,
    around: &Surroundings<'_>,
    id_on_disk: Option<&str>,
    limits: Limits,
) -> Vec<Attempt> {
    // The addresses of another cluster must not get the logins of this node. `disk-fits` reports the mistake.
    let own_id = id_on_disk.or(settings.value(CLUSTER_ID));
    if own_id.zip(around.cluster_id).is_some_and(|(own, asked)| own != asked) {
        return Vec::new();
    }
    // A node compares the ids of its peers with that on its disk, which is all there is if the cluster shows none.
    let cluster_id = around.cluster_id.or(id_on_disk).map(ToOwned::to_owned);
    let client = |listener: &str, mechanism: &str| {
        let protocol = settings.protocol(listener).unwrap_or_default();
        let mechanism = settings.mechanism(mechanism);
        let is_static = require_static(settings, listener, around);
        let tls = protocol
            .ends_with("SSL")
            .then(|| is_static.clone().and_then(|()| file.client_tls(listener)));
        let login = || is_static.and_then(|()| file.client_login(listener, mechanism));
        Client {
            transport: transport(tls),
            sasl: protocol.starts_with("SASL").then(|| Sasl {
                mechanism: mechanism.to_owned(),
                login: login(),
            }),
            cluster_id: cluster_id.clone(),
            chroot: String::new(),
            at_zookeeper: None,
            limits,
        }
    };
    let controller_listener = settings.controller_listeners().into_iter().next().unwrap_or_default();
    let to_controllers = client(&controller_listener, CONTROLLER_MECHANISM);
    let to_brokers = client(&settings.inter_broker_listener(), BROKER_MECHANISM);
    let (servers, chroot) = zookeeper(settings);
    let tls = settings.is_true(ZOOKEEPER_TLS).then(|| file.zookeeper_tls());
    let may_send = |login: &Arc<Login>| login.is_kerberos() || !plan.has_untrusted_hosts;
    let to_zookeeper = Client {
        transport: transport(tls),
        sasl: None,
        cluster_id: cluster_id.clone(),
        chroot,
        at_zookeeper: file.zookeeper_login().filter(may_send).map(|login| ZookeeperLogin {
            login,
            is_required: settings.is_true(ZOOKEEPER_ACLS),
        }),
        limits,
    };
    let to_nodes = async {
        tokio::join!(
            try_peers(to_controllers, other_controllers(settings, around.id), plan.concurrency),
            try_peers(to_brokers, other_brokers(settings, around, own_id), plan.concurrency),
        )
    };
    let to_servers = try_peers(to_zookeeper, servers, plan.concurrency);
    let ((of_controllers, of_brokers), of_zookeeper) = if own_id.is_some() {
        tokio::join!(to_nodes, to_servers)
    } else {
        // Without a formatted disk, only the ZooKeeper in the file shows the cluster of the node.
        let of_zookeeper = to_servers.await;
        if of_zookeeper.iter().any(has_other_cluster) {
            return of_zookeeper;
        }
        (to_nodes.await, of_zookeeper)
    };
    // After a rejected login, no further node gets it.
    let is_accepted = of_brokers.iter().any(|it| it.outcome == Outcome::Works);
    let itself = if around.leads_alone && is_accepted {
        own_address(settings, around)
    } else {
        None
    };
    let mut of_itself = Vec::new();
    if let Some(endpoint) = itself {
        let client = client(&settings.inter_broker_listener(), BROKER_MECHANISM);
        of_itself = try_peers(client, vec![(Peer::Broker(around.id), endpoint)], 1).await;
    }
    [of_controllers, of_brokers, of_zookeeper, of_itself].concat()
}

/// Connects with the login of the node. `None` if only Java can use that login.
pub(super) async fn log_in(
    file: &ServerProperties,
    settings: &Settings,
    peer: Peer,
    endpoint: &Endpoint,
    limits: Limits,
) -> Result<Option<Connection>, Error> {
    let listener = peer.listener(settings).unwrap_or_default();
    let tls = settings.uses_tls(&listener).then(|| file.client_tls(&listener));
    let login = settings
        .uses_sasl(&listener)
        .then(|| file.client_login(&listener, peer.mechanism(settings)));
    let (Ok(transport), Ok(login)) = (transport(tls), login.transpose()) else {
        return Ok(None);
    };
    let security = Security { login, ..transport };
    let tcp = tcp::connect_within(endpoint, limits, limits.request_timeout).await?;
    let stream = within(limits, HANDSHAKE, tcp::secure(Box::new(tcp), endpoint, &security)).await?;
    let mut connection = Connection::new(stream, None, limits);
    connection.api_versions().await.result?;
    connection.log_in(&endpoint.host, &security).await?;
    Ok(Some(connection))
}

fn has_other_cluster(attempt: &Attempt) -> bool {
    matches!(&attempt.outcome, Outcome::Failed(error) if error.kind == ErrorKind::WrongZookeeper)
}

/// Where followers connect to the running broker. The file is only used if the broker doesn't report its settings.
pub(super) fn own_address(settings: &Settings, around: &Surroundings<'_>) -> Option<Endpoint> {
    let listener = settings.inter_broker_listener();
    let reported = around
        .node
        .and_then(|node| address(node, node.configs.result.as_ref().ok()?, &listener));
    let mut in_file = settings.advertised_listeners().into_iter();
    reported.or_else(|| in_file.find(|it| it.name == listener)?.endpoint())
}

fn transport(tls: Option<Result<Arc<rustls::ClientConfig>, Obstacle>>) -> Result<Security, Obstacle> {
    Ok(Security {
        tls: tls.transpose()?,
        ..Security::default()
    })
}

fn other_controllers(settings: &Settings, id: NodeId) -> Vec<(Peer, Endpoint)> {
    if !settings.mode().uses_quorum() {
        return Vec::new();
    }
    let all = controllers(settings).into_iter();
    let others = all.filter(|(other, _)| !settings.mode().is_controller() || *other != Some(id));
    others.map(|(id, endpoint)| (Peer::Controller(id), endpoint)).collect()
}

/// A controller only connects to brokers that use ZooKeeper. The addresses can also lead to brokers of several clusters.
fn other_brokers(settings: &Settings, around: &Surroundings<'_>, own_id: Option<&str>) -> Vec<(Peer, Endpoint)> {
    let mode = settings.mode();
    let listener = settings.inter_broker_listener();
    let mut peers = Vec::new();
    for (id, node) in around.brokers.iter().filter(|(id, _)| *id != around.id) {
        let is_needed = mode.is_broker() || mode.has_flag() && node.role() == Some(Role::ZookeeperBroker);
        let reported_id = node
            .metadata
            .result
            .as_ref()
            .ok()
            .and_then(|it| it.cluster_id.as_deref());
        let is_foreign = own_id.zip(reported_id).is_some_and(|(own, other)| own != other);
        let configs = if is_needed && !is_foreign {
            node.configs.result.as_ref().ok()
        } else {
            None
        };
        let endpoint = configs.and_then(|configs| address(node, configs, &listener));
        peers.extend(endpoint.map(|endpoint| (Peer::Broker(*id), endpoint)));
    }
    peers
}

fn zookeeper(settings: &Settings) -> (Vec<(Peer, Endpoint)>, String) {
    if !settings.mode().uses_zookeeper() {
        return Default::default();
    }
    let address = settings.value(ZOOKEEPER).and_then(ConnectString::parse);
    let Some(ConnectString { servers, chroot }) = address else {
        return Default::default();
    };
    (
        servers.into_iter().map(|server| (Peer::Zookeeper, server)).collect(),
        chroot,
    )
}

/// Only one login is under way until a peer has accepted it. After a rejection, the others aren't tried.
async fn try_peers(client: Client, peers: Vec<(Peer, Endpoint)>, concurrency: usize) -> Vec<Attempt> {
    let client = Arc::new(client);
    let slots = Arc::new(Semaphore::new(concurrency));
    let logins = Arc::new(Semaphore::new(1));
    let mut tasks = JoinSet::new();
    for (index, (peer, endpoint)) in peers.into_iter().enumerate() {
        let client = Arc::clone(&client);
        let slots = Arc::clone(&slots);
        let logins = Arc::clone(&logins);
        tasks.spawn(async move {
            let _slot = slots.acquire().await;
            let mut subject = None;
            let outcome = client
                .attempt(peer, &endpoint, &logins, &mut subject)
                .await
                .unwrap_or_else(Outcome::Failed);
            (
                index,
                Attempt {
                    peer,
                    endpoint,
                    outcome,
                    user: None,
                    subject,
                },
            )
        });
    }
    let mut attempts = tasks.join_all().await;
    attempts.sort_by_key(|(index, _)| *index);
    attempts.into_iter().map(|(_, attempt)| attempt).collect()
}

impl Sasl {
    fn login_at(&self, endpoint: &Endpoint) -> Result<Arc<Login>, Obstacle> {
        let login = self.login.clone()?;
        if login.is_kerberos() && endpoint.host.parse::<IpAddr>().is_ok() {
            let reason = "only Java looks up the host name that Kerberos needs for an IP address";
            return Err(Obstacle::NotTried(reason.to_owned()));
        }
        Ok(login)
    }
}

impl Client {
    /// `subject` gets that of the peer's certificate, also if a later step fails.
    async fn attempt(
        &self,
        peer: Peer,
        endpoint: &Endpoint,
        logins: &Semaphore,
        subject: &mut Option<String>,
    ) -> Result<Outcome, Error> {
        let tcp = tcp::connect_within(endpoint, self.limits, self.limits.request_timeout).await?;
        let security = match &self.transport {
            Ok(security) => security,
            Err(obstacle) => return Ok(Outcome::Obstacle(obstacle.clone())),
        };
        let stream = within(self.limits, HANDSHAKE, tcp::secure(Box::new(tcp), endpoint, security)).await?;
        if peer == Peer::Zookeeper {
            return within(self.limits, "answer", self.try_zookeeper(stream, endpoint, security)).await;
        }
        *subject = stream.subject();
        let mut connection = Connection::new(stream, None, self.limits);
        let versions = connection
            .api_versions()
            .await
            .result
            .map_err(|error| with_client_cert_hint(error, security))?;
        let is_controller = matches!(peer, Peer::Controller(_));
        if is_controller != (versions.role() == Some(Role::Controller)) {
            return Err(Error::new(
                ErrorKind::WrongTarget,
                "another kind of node has this address",
            ));
        }
        let mut security = security.clone();
        if let Some(sasl) = &self.sasl {
            match sasl.login_at(endpoint) {
                Ok(login) => security.login = Some(login),
                Err(obstacle) => {
                    // The handshake needs no password.
                    connection.choose_mechanism(&sasl.mechanism).await?;
                    return Ok(Outcome::Obstacle(obstacle));
                }
            }
        }
        let Ok(turn) = logins.acquire().await else {
            return Ok(Outcome::Obstacle(Obstacle::NotTried(
                "another node has rejected the login".to_owned(),
            )));
        };
        match connection.log_in(&endpoint.host, &security).await {
            Ok(()) => logins.add_permits(1),
            Err(error) => {
                // A rejected ticket locks no account, and the other peers show whose fault it is.
                if error.kind.is_access_denied() && error.kind != ErrorKind::TicketRejected {
                    logins.close();
                }
                return Err(error);
            }
        }
        drop(turn);
        let cluster_id = self.cluster_id.as_deref();
        let permission = if is_controller {
            connection.require_action_at_controller(cluster_id).await
        } else {
            connection.require_action_at_broker(cluster_id).await
        };
        permission.map(|()| Outcome::Works)
    }

    async fn try_zookeeper(
        &self,
        stream: Box<dyn Stream>,
        server: &Endpoint,
        security: &Security,
    ) -> Result<Outcome, Error> {
        let mut session = Session::open(stream).await?;
        let mut outcome = Outcome::Works;
        if let Some(ZookeeperLogin { login, is_required }) = &self.at_zookeeper {
            let deadline = self.limits.request_deadline();
            match zookeeper_login::log_in(&mut session, login, &server.host, deadline).await {
                Ok(()) => {
                    zookeeper_login::require_access(&mut session, &self.chroot, login).await?;
                    outcome = Outcome::LoggedIn;
                }
                Err(error) if error.kind == ErrorKind::ZookeeperLogin => return Err(error),
                Err(error) => {
                    // ZooKeeper closes the connection after a failed login.
                    let tcp = tcp::connect_within(server, self.limits, self.limits.request_timeout).await?;
                    session = Session::open(tcp::secure(Box::new(tcp), server, security).await?).await?;
                    let is_certain = error.kind == ErrorKind::NoTicket;
                    if is_certain
                        && (*is_required
                            || zookeeper_login::require_access(&mut session, &self.chroot, login)
                                .await
                                .is_err())
                    {
                        return Err(Error::new(ErrorKind::ZookeeperLogin, error.message));
                    }
                }
            }
        }
        match cluster_id_in(session, &self.chroot).await? {
            None => Err(Error::new(ErrorKind::WrongZookeeper, "has no /cluster/id")),
            Some(id) if self.cluster_id.as_ref().is_some_and(|own| *own != id) => Err(Error::new(
                ErrorKind::WrongZookeeper,
                format!("has another cluster id, {id}"),
            )),
            Some(_) => Ok(outcome),
        }
    }
}

async fn within<T>(limits: Limits, awaited: &str, work: impl Future<Output = Result<T, Error>>) -> Result<T, Error> {
    let timed_out = |_| Error::new(ErrorKind::TimedOut, limits.timeout_reason(awaited));
    timeout_at(limits.request_deadline(), Box::pin(work))
        .await
        .map_err(timed_out)?
}
