//! What a finding is about.

use std::collections::BTreeSet;
use std::fmt;

use serde::{Serialize, Serializer};

use crate::kafka::NodeId;
use crate::probe::snapshot::Endpoint;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Subject {
    Broker(NodeId),
    Controller(NodeId),
    /// The controller quorum, and the migration that it drives.
    Quorum,
    Cluster,
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Broker(id) => write!(f, "broker {id}"),
            Self::Controller(id) => write!(f, "controller {id}"),
            Self::Quorum => write!(f, "the controller quorum"),
            Self::Cluster => write!(f, "the cluster"),
        }
    }
}

/// A list names at most this many items, and only counts the rest.
const NAMES_MAX: usize = 8;

/// Lists nodes for use in a sentence, such as `broker 3` or `controllers 3001, 3002 and 3003`. If the list has both
/// roles of a combined node, all are called nodes.
pub fn list(subjects: &[Subject]) -> String {
    let roles: BTreeSet<&Subject> = subjects.iter().filter(|subject| subject.id().is_some()).collect();
    if count_nodes(subjects) < roles.len() {
        return list_processes(subjects);
    }
    let of_kind = |noun: &str, is_kind: fn(&Subject) -> Option<NodeId>| {
        let ids: Vec<String> = subjects.iter().filter_map(is_kind).map(|id| id.to_string()).collect();
        match ids.as_slice() {
            [] => None,
            [id] => Some(format!("{noun} {id}")),
            ids => Some(format!("{noun}s {}", join(ids))),
        }
    };
    let brokers = of_kind("broker", |subject| {
        if let Subject::Broker(id) = subject {
            Some(*id)
        } else {
            None
        }
    });
    let controllers = of_kind("controller", |subject| {
        if let Subject::Controller(id) = subject {
            Some(*id)
        } else {
            None
        }
    });
    let mut kinds = [brokers, controllers];
    if matches!(subjects.first(), Some(Subject::Controller(_))) {
        kinds.reverse();
    }
    let nodes = kinds.into_iter().flatten().collect::<Vec<_>>().join(" and ");
    match subjects.first() {
        Some(subject) if nodes.is_empty() => subject.to_string(),
        _ => nodes,
    }
}

/// Lists nodes without their roles, such as `nodes 1 and 2`.
pub(crate) fn list_processes(subjects: &[Subject]) -> String {
    let mut nodes = subjects.to_vec();
    dedup_nodes(&mut nodes);
    let ids: Vec<String> = nodes.iter().filter_map(|node| Some(node.id()?.to_string())).collect();
    format!("{} {}", if ids.len() == 1 { "node" } else { "nodes" }, join(&ids))
}

/// Sorts the ids and merges them into ranges, such as `1-3` and `7`. Two consecutive ids stay separate.
pub fn ranges<'a>(ids: impl IntoIterator<Item = &'a NodeId>) -> Vec<String> {
    let mut ids: Vec<NodeId> = ids.into_iter().copied().collect();
    ids.sort_unstable();
    let is_next = |a: &NodeId, b: &NodeId| a.checked_add(1) == Some(*b);
    let runs = ids.chunk_by(is_next).flat_map(|run| match run {
        [first, _, .., last] => vec![format!("{first}-{last}")],
        run => run.iter().map(ToString::to_string).collect(),
    });
    runs.collect()
}

/// Joins items with commas and `and`.
pub fn join(items: &[String]) -> String {
    join_first(items, NAMES_MAX)
}

/// Joins the first `limit` items, and only counts the rest.
pub(crate) fn join_first(items: &[String], limit: usize) -> String {
    match items {
        [] => String::new(),
        [item] => item.clone(),
        [first @ .., last] if items.len() <= limit => format!("{} and {last}", first.join(", ")),
        _ => {
            let first = items
                .iter()
                .take(limit)
                .map(String::as_str)
                .collect::<Vec<_>>()
                .join(", ");
            format!("{first} and {} more", items.len() - limit)
        }
    }
}

/// The number of processes. A combined node counts once.
pub fn count_nodes(subjects: &[Subject]) -> usize {
    subjects
        .iter()
        .filter_map(|subject| subject.id())
        .collect::<BTreeSet<_>>()
        .len()
}

/// Keeps the first name of each combined node, so that it is restarted once.
pub fn dedup_nodes(subjects: &mut Vec<Subject>) {
    let mut ids = BTreeSet::new();
    subjects.retain(|subject| subject.id().is_none_or(|id| ids.insert(id)));
}

impl Subject {
    /// `None` for the quorum and the cluster.
    pub fn id(self) -> Option<NodeId> {
        match self {
            Self::Broker(id) | Self::Controller(id) => Some(id),
            Self::Quorum | Self::Cluster => None,
        }
    }

    /// The node as a list of one. The list is empty for the quorum and the cluster.
    pub(crate) fn as_nodes(self) -> Vec<Self> {
        Vec::from_iter(self.id().map(|_| self))
    }

    /// The name in JSON and on the command line, such as `broker/1` or `quorum`.
    pub fn path(self) -> String {
        match self {
            Self::Broker(id) => format!("broker/{id}"),
            Self::Controller(id) => format!("controller/{id}"),
            Self::Quorum => "quorum".to_owned(),
            Self::Cluster => "cluster".to_owned(),
        }
    }
}

impl Serialize for Subject {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.path())
    }
}

/// The controller that joins, leaves or is replaced.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Member {
    pub id: NodeId,
    /// `None` if the controller keeps its address, or leaves.
    pub endpoint: Option<Endpoint>,
}

impl fmt::Display for Member {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.endpoint {
            Some(endpoint) => write!(f, "{}@{endpoint}", self.id),
            None => write!(f, "{}", self.id),
        }
    }
}
