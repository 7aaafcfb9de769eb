//! The nodes of a running probe, sorted by kind and address.

use std::collections::BTreeMap;

use crate::probe::snapshot::{Endpoint, Node, NodeKind};

pub(crate) type NodeKey = (NodeKind, Endpoint);

/// A node has 2 kB, and a map reserves room for twice its values. So it only holds pointers.
#[derive(Debug, Default)]
pub(crate) struct Nodes(BTreeMap<NodeKey, Box<Node>>);

impl Nodes {
    /// Replaces the node with the same kind and address.
    pub(crate) fn insert(&mut self, node: Node) {
        self.0.insert((node.node_kind, node.endpoint.clone()), Box::new(node));
    }

    pub(crate) fn len(&self) -> usize {
        self.0.len()
    }

    pub(crate) fn get(&self, key: &NodeKey) -> Option<&Node> {
        self.0.get(key).map(Box::as_ref)
    }

    pub(crate) fn get_mut(&mut self, key: &NodeKey) -> Option<&mut Node> {
        self.0.get_mut(key).map(Box::as_mut)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (&NodeKey, &Node)> {
        self.0.iter().map(|(key, node)| (key, node.as_ref()))
    }

    pub(crate) fn iter_mut(&mut self) -> impl Iterator<Item = (&NodeKey, &mut Node)> {
        self.0.iter_mut().map(|(key, node)| (key, node.as_mut()))
    }

    pub(crate) fn values(&self) -> impl DoubleEndedIterator<Item = &Node> + Clone {
        self.0.values().map(Box::as_ref)
    }

    pub(crate) fn values_mut(&mut self) -> impl Iterator<Item = &mut Node> {
        self.0.values_mut().map(Box::as_mut)
    }

    /// Leaves the brokers, which sort before them.
    pub(crate) fn take_controllers(&mut self) -> Self {
        Self(self.0.split_off(&(NodeKind::Controller, Endpoint::default())))
    }

    pub(crate) fn extend(&mut self, other: Self) {
        self.0.extend(other.0);
    }

    pub(crate) fn into_vec(self) -> Vec<Node> {
        self.0.into_values().map(|node| *node).collect()
    }
}
