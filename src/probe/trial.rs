//! Tries the next `server.properties` of a node on its host: the directories, the listeners and the connections.

mod connections;

use std::collections::BTreeSet;
use std::fs;
use std::io;
use std::path::Path;
use std::sync::Arc;

use tokio::time::{Instant, timeout_at};

use crate::kafka::connection::Limits;
use crate::kafka::model::{DYNAMIC_BROKER_CONFIG, DYNAMIC_DEFAULT_BROKER_CONFIG, ReportedSetting};
use crate::kafka::server_properties::logins::{Obstacle, is_in_jaas_file};
use crate::kafka::server_properties::settings::{
    LOG_DIR, LOG_DIRS, Listener, METADATA_DIR, PROTOCOL_VERSION, Settings, items, of_listener, without_listener,
};
use crate::kafka::server_properties::{Meta, ServerProperties};
use crate::kafka::tcp::is_own_host;
use crate::probe::network::Network;
use crate::probe::pool::{ConnectionPool, ProbeContext};
use crate::probe::snapshot::trial::{Directory, DirectoryContent, Host, OwnListener, Trial};
use crate::probe::snapshot::{Endpoint, Node, NodeId, Response};
use crate::probe::{Plan, Stopwatch};

/// What the probe has found out about the cluster.
pub struct Surroundings<'a> {
    pub id: NodeId,
    /// The node itself, if it responds.
    pub node: Option<&'a Node>,
    /// The brokers that respond.
    pub brokers: Vec<(NodeId, &'a Node)>,
    pub cluster_id: Option<&'a str>,
}

/// Reads the file alone, without the host.
pub async fn read<N: Network>(
    pool: &Arc<ConnectionPool<N>>,
    plan: &Plan,
    file: &ServerProperties,
    around: &Surroundings<'_>,
) -> Trial {
    let context = ProbeContext { pool: Arc::clone(pool), plan: plan.clone(), limits: limits(plan) };
    let source = around.node.map(|node| (around.id, node)).or_else(|| around.brokers.first().copied());
    let mut reported = Response::default();
    if let Some((id, node)) = source {
        let response = context.with_connection(node, async |connection| connection.reported_settings(id).await).await;
        reported = response.unwrap_or_else(|error| Stopwatch::start().error(error));
    }
    let is_running = around.node.is_some();
    let is_public = |name: &str| {
        let mut settings = reported.result.iter().flatten().filter(|setting| setting.is_public());
        settings.any(|setting| setting.name == name || Some(setting.name.as_str()) == without_listener(name))
    };
    let settings = file.settings(is_public);
    if let Ok(reported) = &mut reported.result {
        // The default of the protocol version counts if the file has none.
        reported.retain(|it| settings.has(&it.name) || is_running && it.is_in_file || it.name == PROTOCOL_VERSION);
        reported.iter_mut().for_each(ReportedSetting::hide_secret);
    }
    let listeners = settings.logins_without_line(settings.mode()).into_iter().map(|login| login.listener);
    let in_jaas_file = listeners.filter(|listener| is_in_jaas_file(listener)).collect();
    Trial { id: around.id, settings, reported, is_running, in_jaas_file, ..Trial::default() }
}

/// `None` on another host, whose disks, keys and firewall prove nothing.
pub async fn try_host(plan: &Plan, file: &ServerProperties, trial: &Trial, around: &Surroundings<'_>) -> Option<Host> {
    let settings = &trial.settings;
    if settings.unresolved().next().is_some() {
        return None;
    }
    let limits = limits(plan);
    let directories = read_directories(settings.directories());
    let former_directories = read_directories(former_directories(trial));
    let has_own_data = directories.iter().chain(&former_directories).any(|it| is_own(it, around));
    // A container can share the address of the node, but not its disks.
    let lacks_disks = !former_directories.is_empty()
        && former_directories.iter().all(|directory| directory.content == DirectoryContent::Missing);
    if !has_own_data && (lacks_disks || !has_own_address(settings, limits).await) {
        return None;
    }
    let mut listeners = Vec::new();
    for listener in settings.listeners() {
        listeners.push(open_listener(file, settings, &listener, around, limits).await);
    }
    let attempts = connections::try_all(plan, file, settings, around, limits).await;
    Some(Host { directories, former_directories, listeners, attempts })
}

/// The probe can have used up `--timeout`, and an attempt without time would look like a firewall.
fn limits(plan: &Plan) -> Limits {
    Limits { deadline: Instant::now() + plan.request_timeout * 3, request_timeout: plan.request_timeout }
}

fn former_directories(trial: &Trial) -> Vec<&str> {
    let value = |name| trial.reported(name).filter(|_| trial.is_running)?.in_file.as_deref();
    let of_logs = items(value(LOG_DIRS).or_else(|| value(LOG_DIR)).unwrap_or_default());
    Vec::from_iter(of_logs.into_iter().chain(value(METADATA_DIR)).collect::<BTreeSet<_>>())
}

fn read_directories(paths: Vec<&str>) -> Vec<Directory> {
    paths.into_iter().map(|path| Directory { path: path.to_owned(), content: content(Path::new(path)) }).collect()
}

fn content(directory: &Path) -> DirectoryContent {
    let file = directory.join("meta.properties");
    let not_tried = |reason: &str| DirectoryContent::Obstacle(Obstacle::NotTried(reason.to_owned()));
    match fs::File::open(&file).map_err(|error| error.kind()) {
        Ok(_) => Meta::read(&file).map_or_else(damaged, DirectoryContent::Meta),
        Err(io::ErrorKind::PermissionDenied) => not_tried("this user can't read it"),
        Err(_) if directory.is_relative() => not_tried("the path is relative"),
        Err(_) if directory.is_dir() => DirectoryContent::WithoutMeta,
        Err(_) => DirectoryContent::Missing,
    }
}

fn damaged(reason: String) -> DirectoryContent {
    DirectoryContent::Obstacle(Obstacle::Fault(reason))
}

fn is_own(directory: &Directory, around: &Surroundings<'_>) -> bool {
    let DirectoryContent::Meta(meta) = &directory.content else { return false };
    meta.node_id == Some(around.id) && meta.cluster_id.as_deref() == around.cluster_id
}

async fn has_own_address(settings: &Settings, limits: Limits) -> bool {
    let listeners = [settings.listeners(), settings.advertised_listeners()].concat();
    let as_voter =
        connections::controllers(settings).into_iter().filter(|(id, _)| id.is_some() && *id == settings.id());
    let endpoints = listeners.iter().filter_map(Listener::endpoint).chain(as_voter.map(|(_, endpoint)| endpoint));
    for endpoint in endpoints {
        if is_here(&endpoint, limits).await == Some(true) {
            return true;
        }
    }
    false
}

/// `None` if the resolver doesn't respond.
async fn is_here(endpoint: &Endpoint, limits: Limits) -> Option<bool> {
    timeout_at(limits.request_deadline(), is_own_host(&endpoint.host)).await.ok()?
}

async fn open_listener(
    file: &ServerProperties,
    settings: &Settings,
    listener: &Listener,
    around: &Surroundings<'_>,
    limits: Limits,
) -> OwnListener {
    let result = match listener.endpoint() {
        Some(endpoint) if is_here(&endpoint, limits).await == Some(false) => Err(foreign_address(&endpoint, around)),
        _ => {
            require_static(settings, &listener.name, around).and_then(|()| file.open_listener(settings, &listener.name))
        }
    };
    OwnListener { name: listener.name.clone(), expiry: result.clone().ok().flatten(), obstacle: result.err() }
}

/// The node can have another network than kraft-check, which only shares its disks.
fn foreign_address(endpoint: &Endpoint, around: &Surroundings<'_>) -> Obstacle {
    let reason = format!("{} isn't an address of this host", endpoint.host);
    let configs = around.node.and_then(|node| node.configs.result.as_ref().ok());
    let running = items(configs.and_then(|configs| configs.value("listeners")).unwrap_or_default());
    let is_in_use = running.into_iter().filter_map(Listener::parse).any(|listener| listener.host == endpoint.host);
    if is_in_use { Obstacle::NotTried(reason) } else { Obstacle::Fault(reason) }
}

/// A ZooKeeper broker loads its dynamic settings before it opens a listener, and Kafka hides their passwords.
fn require_static(settings: &Settings, listener: &str, around: &Surroundings<'_>) -> Result<(), Obstacle> {
    let Some(configs) = around.node.and_then(|node| node.configs.result.as_ref().ok()) else { return Ok(()) };
    let prefix = of_listener(listener, "");
    let is_about_login =
        |name: &str| name.strip_prefix(&prefix).is_some_and(|it| it.contains("ssl.") || it.contains("sasl."));
    let is_dynamic =
        |name: &str| matches!(configs.source(name), Some(DYNAMIC_BROKER_CONFIG | DYNAMIC_DEFAULT_BROKER_CONFIG));
    match configs.properties.iter().find(|(name, _)| is_about_login(name) && is_dynamic(name)) {
        Some((name, _)) if !settings.mode().is_kraft() => {
            Err(Obstacle::NotTried(format!("{name} is a dynamic setting")))
        }
        _ => Ok(()),
    }
}
