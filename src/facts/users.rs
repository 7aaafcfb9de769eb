//! Who kraft-check is to the nodes.

use crate::facts::view::ClusterView;
use crate::kafka::security::user::{Identity, User};
use crate::probe::snapshot::{Node, NodeKind};

/// `None` for a snapshot before format 14.
pub(crate) fn own_user(view: &ClusterView<'_>, node: &Node) -> Option<User> {
    Some(node.user(view.probe.identities.get(&node.node_kind)?.clone()))
}

/// The nodes of one kind share their settings, so the first one that shows the name stands for all.
pub(crate) fn own_user_at(view: &ClusterView<'_>, kind: NodeKind) -> Option<User> {
    let users = view.responding(kind).filter_map(|node| own_user(view, node));
    let mut users = users.peekable();
    let first = users.peek().cloned();
    users.find(|user| user.principal().is_some()).or(first)
}

/// For example, `At the brokers, kraft-check is User:check.`
pub(crate) fn describe_own_user(view: &ClusterView<'_>, kind: NodeKind) -> Option<String> {
    let user = own_user_at(view, kind).filter(|user| user.identity != Identity::Hidden)?;
    Some(format!("At {}, kraft-check is {user}.", nodes_of(kind)))
}

pub(crate) const fn nodes_of(kind: NodeKind) -> &'static str {
    match kind {
        NodeKind::Broker => "the brokers",
        NodeKind::Controller => "the controllers",
    }
}
