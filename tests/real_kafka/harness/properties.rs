//! The `server.properties` of every role in every step of a migration.
//! Additional settings keep a cluster small and fast.

use std::collections::BTreeMap;
use std::path::Path;

use serde_json::Value;

use crate::harness::node::{BrokerMode, ControllerMode, Neighbours, Node, Role};
use crate::harness::security::{properties as secured, zookeeper as secured_zookeeper};
use crate::harness::settings;

const FLAG: &str = "zookeeper.metadata.migration.enable=true\n";

const STANDARD_AUTHORIZER: &str = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";

const SMALL: &str = "\
num.network.threads=2
num.io.threads=2
log.cleaner.dedupe.buffer.size=2097152
";

pub(crate) fn properties(node: &Node, data: &Path, neighbours: &Neighbours) -> String {
    let data = data.display();
    match node.role {
        Role::ZooKeeper => {
            format!(
                "dataDir={data}\n\
             clientPortAddress={}\n\
             clientPort={}\n\
             tickTime=500\n\
             maxClientCnxns=0\n\
             admin.enableServer=false\n",
                node.address.ip(),
                node.address.port(),
            ) + &secured_zookeeper::server(node, neighbours)
        }
        Role::Broker(mode) => format!("log.dirs={data}\n{SMALL}") + &broker(node, mode, neighbours),
        Role::Controller(mode) => format!("log.dirs={data}\n{SMALL}") + &controller(node, mode, neighbours),
    }
}

fn broker(node: &Node, mode: BrokerMode, neighbours: &Neighbours) -> String {
    let common = format!(
        "auto.create.topics.enable=false\n\
         default.replication.factor={replicas}\n\
         offsets.topic.replication.factor={replicas}\n\
         offsets.topic.num.partitions=3\n\
         transaction.state.log.replication.factor={replicas}\n\
         transaction.state.log.min.isr=1\n\
         transaction.state.log.num.partitions=3\n\
         group.initial.rebalance.delay.ms=0\n\
         controlled.shutdown.retry.backoff.ms=500\n",
        replicas = neighbours.replication_factor,
    ) + &broker_listeners(node, mode, neighbours)
        + &rack(node, neighbours);
    let on_zookeeper = format!(
        "broker.id={}\ninter.broker.protocol.version={}\n",
        node.id, neighbours.protocol_version
    ) + &zookeeper(neighbours)
        + &authorizer(neighbours, "kafka.security.authorizer.AclAuthorizer");
    let on_kraft = format!("process.roles=broker\nnode.id={}\n", node.id);
    match mode {
        BrokerMode::KraftFlagged => common + &on_kraft + &quorum(neighbours) + &zookeeper(neighbours) + FLAG,
        BrokerMode::Zookeeper => common + &on_zookeeper,
        BrokerMode::Migration => common + &on_zookeeper + FLAG + &quorum(neighbours),
        BrokerMode::MigrationAstray => {
            let nowhere = "controller.quorum.voters=3001@127.0.0.1:1\ncontroller.listener.names=CONTROLLER\n";
            common + &on_zookeeper + FLAG + nowhere
        }
        BrokerMode::Kraft => common + &on_kraft + &quorum(neighbours) + &authorizer(neighbours, STANDARD_AUTHORIZER),
    }
}

fn rack(node: &Node, neighbours: &Neighbours) -> String {
    let index = usize::try_from(node.id - 1).expect("a positive id");
    neighbours
        .racks
        .iter()
        .cycle()
        .nth(index)
        .map_or_default(|rack| format!("broker.rack={rack}\n"))
}

fn broker_listeners(node: &Node, mode: BrokerMode, neighbours: &Neighbours) -> String {
    if let Some((doors, certificates)) = node.doors.zip(neighbours.certificates.as_ref()) {
        return secured::broker(node, doors, mode, certificates);
    }
    if neighbours.settings {
        return settings::of_broker(node);
    }
    let address = node.address;
    let outside = node.second_listener;
    // The advertised external address refuses connections. Each broker needs a different port.
    let nowhere = node.id;
    format!(
        "listeners=PLAINTEXT://{address},OUTSIDE://{outside}\n\
         advertised.listeners=PLAINTEXT://{address},OUTSIDE://127.0.0.1:{nowhere}\n\
         inter.broker.listener.name=PLAINTEXT\n"
    ) + &match mode {
        BrokerMode::Zookeeper => "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,OUTSIDE:PLAINTEXT\n".to_owned(),
        _ => protocols("PLAINTEXT"),
    }
}

fn controller(node: &Node, mode: ControllerMode, neighbours: &Neighbours) -> String {
    if let Some((doors, certificates)) = node.doors.zip(neighbours.certificates.as_ref()) {
        let finalized = format!(
            "process.roles=controller\nnode.id={}\n{}\ncontroller.listener.names={}\n",
            node.id,
            neighbours.quorum,
            secured::CONTROLLER_LISTENERS
        ) + &secured::controller(node, doors, mode, certificates);
        return match mode {
            ControllerMode::Finalized => finalized,
            ControllerMode::Flagged => finalized + &zookeeper(neighbours) + FLAG,
            ControllerMode::Combined | ControllerMode::Unheard => {
                panic!("this mode is not supported in a secured cluster")
            }
        };
    }
    let alone = format!("process.roles=controller\nlisteners=CONTROLLER://{}\n", node.address);
    let combined = format!(
        "process.roles=broker,controller\n\
         listeners=CONTROLLER://{},PLAINTEXT://{broker}\n\
         advertised.listeners=PLAINTEXT://{broker}\n",
        node.address,
        broker = node.second_listener,
    );
    let common = format!(
        "node.id={}\ninter.broker.listener.name=PLAINTEXT\ndefault.replication.factor={}\n",
        node.id, neighbours.replication_factor
    )
        + &quorum(neighbours)
        + &snapshots(neighbours)
        + &authorizer(neighbours, STANDARD_AUTHORIZER)
        // Controllers can't elect a leader before they have read the ACLs, except as superusers.
        + if neighbours.authorizer { "super.users=User:ANONYMOUS\n" } else { "" };
    let flagged = common.clone() + &zookeeper(neighbours) + FLAG;
    match mode {
        ControllerMode::Flagged => flagged + &alone + &protocols("PLAINTEXT"),
        ControllerMode::Finalized => common + &alone + &protocols("PLAINTEXT"),
        ControllerMode::Combined => flagged + &combined + &protocols("PLAINTEXT"),
        ControllerMode::Unheard => flagged + &alone + &protocols("SSL"),
    }
}

/// `with_brokers` is the security protocol of the PLAINTEXT listener.
fn protocols(with_brokers: &str) -> String {
    format!("listener.security.protocol.map=PLAINTEXT:{with_brokers},CONTROLLER:PLAINTEXT,OUTSIDE:PLAINTEXT\n")
}

fn quorum(neighbours: &Neighbours) -> String {
    format!("{}\ncontroller.listener.names=CONTROLLER\n", neighbours.quorum)
}

/// Allows access to resources without an ACL.
fn authorizer(neighbours: &Neighbours, class: &str) -> String {
    if neighbours.authorizer {
        format!("authorizer.class.name={class}\nallow.everyone.if.no.acl.found=true\n")
    } else {
        String::new()
    }
}

fn snapshots(neighbours: &Neighbours) -> String {
    let line = |bytes| format!("metadata.log.max.record.bytes.between.snapshots={bytes}\n");
    neighbours.snapshot_bytes.map_or_default(line)
}

fn zookeeper(neighbours: &Neighbours) -> String {
    format!(
        "zookeeper.connect={}\n\
         zookeeper.session.timeout.ms=6000\n\
         zookeeper.connection.timeout.ms=18000\n",
        neighbours.zookeeper
    ) + &secured_zookeeper::client(neighbours)
}

/// Applies a configuration change to the text of a properties file.
pub(crate) fn edited(properties: &str, config: &Value) -> String {
    let text = |value: &Value| {
        value
            .as_str()
            .unwrap_or_else(|| panic!("no text: {config:#}"))
            .to_owned()
    };
    let mut lines: BTreeMap<String, String> = properties
        .lines()
        .filter_map(|line| line.split_once('='))
        .map(|(key, value)| (key.to_owned(), value.to_owned()))
        .collect();
    for (old, new) in config["rename"].as_object().expect("an object") {
        let value = lines.remove(old).unwrap_or_else(|| panic!("no {old} in\n{properties}"));
        lines.insert(text(new), value);
    }
    for key in config["remove"].as_array().expect("a list") {
        lines.remove(&text(key));
    }
    for (key, value) in config["set"].as_object().expect("an object") {
        lines.insert(key.clone(), text(value));
    }
    lines
        .iter()
        .map(|(key, value)| format!("{key}={value}"))
        .collect::<Vec<_>>()
        .join("\n")
}
