//! The settings of a simulated node.

use crate::kafka::server_properties::settings::{ACL_AUTHORIZER, STANDARD_AUTHORIZER};
use crate::probe::snapshot::{NodeId, Role};
use crate::simulator::cluster::Cluster;
use crate::simulator::fault::Fault;
use crate::simulator::types::Mode;
use crate::simulator::version::Version;

/// The properties that a node returns if the request names none.
pub(super) const PROPERTIES: [&str; 16] = [
    "node.id",
    "listeners",
    "broker.rack",
    "controller.quorum.voters",
    "authorizer.class.name",
    "controller.listener.names",
    "listener.security.protocol.map",
    "control.plane.listener.name",
    "zookeeper.connect",
    "zookeeper.metadata.migration.enable",
    "inter.broker.protocol.version",
    "log.dirs",
    "default.replication.factor",
    "min.insync.replicas",
    "process.roles",
    "controller.quorum.bootstrap.servers",
];

pub(super) fn role(cluster: &Cluster, id: NodeId) -> Option<Role> {
    match cluster.brokers.get(&id).map(|broker| broker.mode) {
        Some(Mode::Zookeeper | Mode::Migration) => Some(Role::ZookeeperBroker),
        Some(Mode::Kraft) => Some(Role::KraftBroker),
        None => cluster.quorum.controllers.get(&id).map(|_| Role::Controller),
    }
}

/// A known property without a value is null. Unknown properties are omitted.
pub(super) fn settings(cluster: &Cluster, id: NodeId, role: Role) -> impl Fn(&str) -> Option<Option<String>> {
    let controllers = || cluster.quorum.controllers.iter();
    let voters = controllers().map(|(id, controller)| format!("{id}@{}", controller.endpoint));
    let voters = voters.collect::<Vec<_>>().join(",");
    let servers = move || {
        controllers()
            .map(|(_, controller)| controller.endpoint.to_string())
            .collect::<Vec<_>>()
            .join(",")
    };
    let has_list = !cluster.faults.has(id, Fault::NoStaticList);
    let knows_quorum = cluster
        .brokers
        .get(&id)
        .is_none_or(|broker| broker.mode != Mode::Zookeeper);
    let flag = cluster.migration_flag(id);
    let process_roles = match role {
        Role::Controller => "controller",
        Role::KraftBroker => "broker",
        Role::ZookeeperBroker => "",
    };
    let authorizer = authorizer(cluster, role);
    move |name: &str| match name {
        "node.id" => Some(Some(id.to_string())),
        "controller.quorum.voters" if knows_quorum && has_list => Some(Some(voters.clone())),
        "authorizer.class.name" => Some(Some(authorizer.to_owned())),
        "controller.quorum.voters" => Some(Some(String::new())),
        "controller.listener.names" => Some(knows_quorum.then(|| "CONTROLLER".to_owned())),
        "listener.security.protocol.map" if knows_quorum => {
            Some(Some("PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT".to_owned()))
        }
        "listener.security.protocol.map" => Some(Some("PLAINTEXT:PLAINTEXT".to_owned())),
        "control.plane.listener.name" => Some(None),
        "zookeeper.connect" => Some((flag || role == Role::ZookeeperBroker).then(|| cluster.zookeeper_connect.clone())),
        "zookeeper.metadata.migration.enable" => Some(Some(flag.to_string())),
        "inter.broker.protocol.version" => Some(Some(cluster.release(id).to_string())),
        "broker.rack" => cluster
            .brokers
            .get(&id)
            .and_then(|broker| broker.rack.clone())
            .map(Some),
        "listeners" => cluster
            .brokers
            .get(&id)
            .map(|broker| Some(format!("PLAINTEXT://{}", broker.endpoint))),
        "log.dirs" => Some(Some("/var/lib/kafka".to_owned())),
        "default.replication.factor" => {
            let replicas = if cluster.faults.has(id, Fault::SettingsMissing) {
                1
            } else {
                cluster.brokers.len().min(3)
            };
            Some(Some(replicas.to_string()))
        }
        "min.insync.replicas" => Some(Some(
            if cluster.faults.has(id, Fault::SettingsMissing) {
                "1"
            } else {
                "2"
            }
            .to_owned(),
        )),
        "process.roles" => Some(Some(process_roles.to_owned())),
        // Added in 3.9 (KIP-853).
        "controller.quorum.bootstrap.servers" if cluster.release(id) >= Version::V3_9 => {
            Some(Some(if has_list { String::new() } else { servers() }))
        }
        _ => None,
    }
}

/// The nodes have an authorizer only if a fault hides topics on a broker.
fn authorizer(cluster: &Cluster, role: Role) -> &'static str {
    match role {
        _ if !cluster.brokers.keys().any(|id| hides_topics(cluster, *id)) => "",
        Role::ZookeeperBroker => ACL_AUTHORIZER,
        Role::KraftBroker | Role::Controller => STANDARD_AUTHORIZER,
    }
}

fn hides_topics(cluster: &Cluster, id: NodeId) -> bool {
    cluster.faults.has(id, Fault::TopicsHidden) || cluster.faults.has(id, Fault::SomeTopicsHidden)
}

/// The `server.properties` with which the node would have these settings.
pub fn file(cluster: &Cluster, id: NodeId) -> Option<String> {
    let role = role(cluster, id)?;
    let value = settings(cluster, id, role);
    let line = |name: &&str| {
        let value = value(name)?.filter(|value| !value.is_empty())?;
        let name = if *name == "node.id" && role == Role::ZookeeperBroker {
            "broker.id"
        } else {
            name
        };
        Some(format!("{name}={value}\n"))
    };
    let listener = cluster
        .quorum
        .controllers
        .get(&id)
        .map(|it| format!("listeners=CONTROLLER://{}\n", it.endpoint));
    Some(PROPERTIES.iter().filter_map(line).chain(listener).collect())
}
