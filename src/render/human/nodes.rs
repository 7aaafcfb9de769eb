//! The nodes of a cluster: one line for each state, so that any cluster fits on a screen, or one for each node.

use std::collections::BTreeMap;

use crate::facts::subject::{Subject, ranges};
use crate::facts::values::BrokerMode;
use crate::kafka::NodeId;
use crate::render::layout::aligned;
use crate::render::sanitize;
use crate::report::{ControllerRole, NodeStatus, Presence};

pub(crate) const DOWN: &str = "down";

/// The nodes that share a line. The variants are in the order of the lines.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Group {
    Brokers(Rank, &'static str),
    /// Addresses whose node id is unknown.
    Unidentified,
    Controllers,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    Kraft,
    Migration,
    Zookeeper,
    Unknown,
    Down,
}

/// A state and the nodes in it, such as `down` and `brokers 7, 12`. `down` is the word for that state, which can
/// have a colour.
pub(crate) fn groups(nodes: &[NodeStatus], down: &str) -> Vec<(String, String)> {
    // If all nodes run the same version, the line about the cluster already names it.
    let versions: Vec<&String> = nodes.iter().filter_map(|node| node.kafka_version.as_ref()).collect();
    let has_several = versions.iter().any(|version| Some(version) != versions.first());
    let mut groups: BTreeMap<(Group, Option<&String>), Vec<&NodeStatus>> = BTreeMap::new();
    for node in nodes {
        let version = if has_several { node.kafka_version.as_ref() } else { None };
        groups.entry((group(node), version)).or_default().push(node);
    }
    let to_text = |((group, version), nodes): ((Group, Option<&String>), Vec<&NodeStatus>)| {
        let (state, members) = match group {
            Group::Brokers(Rank::Down, _) => (down, brokers(&nodes)),
            Group::Brokers(_, state) => (state, brokers(&nodes)),
            Group::Unidentified => (
                "unknown id",
                nodes.iter().map(|node| endpoint(node)).collect::<Vec<_>>().join(", "),
            ),
            Group::Controllers => (
                "controllers",
                nodes
                    .iter()
                    .map(|node| controller(node, down))
                    .collect::<Vec<_>>()
                    .join(", "),
            ),
        };
        let version = version.map_or_else(String::new, |version| format!(", {version}"));
        (format!("{state}{version}"), members)
    };
    groups.into_iter().map(to_text).collect()
}

fn group(node: &NodeStatus) -> Group {
    let rank = match (node.presence, node.mode) {
        (Presence::Down, _) => Rank::Down,
        (Presence::Fenced, _) | (_, None) => Rank::Unknown,
        (_, Some(BrokerMode::Kraft)) => Rank::Kraft,
        (_, Some(BrokerMode::Migration)) => Rank::Migration,
        (_, Some(BrokerMode::Zookeeper)) => Rank::Zookeeper,
    };
    match node.node {
        Some(Subject::Controller(_)) => Group::Controllers,
        Some(_) => Group::Brokers(rank, state(node)),
        None => Group::Unidentified,
    }
}

/// Lists brokers, as in `brokers 1-6, 8 (7)`. Only a list with a range needs the number.
fn brokers(nodes: &[&NodeStatus]) -> String {
    let ids: Vec<NodeId> = nodes.iter().filter_map(|node| id(node)).collect();
    let ranges = ranges(&ids);
    let noun = if ids.len() == 1 { "broker" } else { "brokers" };
    let count = if ranges.len() == 1 || ranges.len() == ids.len() {
        String::new()
    } else {
        format!(" ({})", ids.len())
    };
    format!("{noun} {}{count}", ranges.join(", "))
}

fn controller(node: &NodeStatus, down: &str) -> String {
    let id = id(node).map_or_else(String::new, |id| id.to_string());
    match state(node) {
        "voter" => id,
        DOWN => format!("{id} ({down})"),
        state => format!("{id} ({state})"),
    }
}

fn id(node: &NodeStatus) -> Option<NodeId> {
    match node.node {
        Some(Subject::Broker(id) | Subject::Controller(id)) => Some(id),
        _ => None,
    }
}

fn endpoint(node: &NodeStatus) -> String {
    node.endpoint
        .as_ref()
        .map_or_else(String::new, |endpoint| sanitize(&endpoint.to_string()))
}

/// Clusters with more nodes get no line for each of them.
pub(crate) const NODES_MAX: usize = 12;

/// One line for each node, with its version and address.
pub(crate) fn table(nodes: &[NodeStatus]) -> String {
    let cells = |node: &NodeStatus| {
        let name = node
            .node
            .map_or_else(|| "unknown node".to_owned(), |node| node.to_string());
        let version = node.kafka_version.clone().unwrap_or_default();
        [name, state(node).to_owned(), version, endpoint(node)]
    };
    let rows: Vec<[String; 4]> = nodes.iter().map(cells).collect();
    aligned(&rows)
        .iter()
        .map(|row| format!("  {}", row.join("   ")).trim_end().to_owned() + "\n")
        .collect()
}

fn state(node: &NodeStatus) -> &'static str {
    match (node.presence, node.mode, node.role) {
        _ if node.is_planned => "planned",
        (Presence::Down, ..) => DOWN,
        (Presence::Hangs, ..) => "hangs",
        (Presence::StartingOrStopping, ..) => "starting or stopping",
        (Presence::Fenced, Some(BrokerMode::Kraft), _) => "KRaft, fenced",
        (Presence::Fenced, ..) => "migration mode, fenced",
        (Presence::NotReached, _, Some(ControllerRole::Leader)) => "leader, not reached",
        (Presence::NotReached, ..) => "not reached",
        (_, Some(BrokerMode::Kraft), Some(ControllerRole::Leader)) => "KRaft, leader",
        (_, Some(BrokerMode::Kraft), Some(ControllerRole::Voter)) => "KRaft, voter",
        (_, Some(BrokerMode::Kraft), Some(ControllerRole::Observer)) => "KRaft, observer",
        (_, Some(BrokerMode::Kraft), None) => "KRaft",
        (_, Some(BrokerMode::Migration), _) => "migration mode",
        (_, Some(BrokerMode::Zookeeper), _) => "ZooKeeper",
        (_, None, Some(ControllerRole::Leader)) => "leader",
        (_, None, Some(ControllerRole::Voter)) => "voter",
        (_, None, Some(ControllerRole::Observer)) => "observer",
        (_, None, None) => "unknown",
    }
}
