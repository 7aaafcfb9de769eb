//! The SASL mechanisms that a listener accepts, and the settings with which a node chooses its own.

use crate::kafka::server_properties::settings::{
    BROKER_MECHANISM, CONTROLLER_MECHANISM, DEFAULT_MECHANISM, ListenerLogin,
};
use crate::probe::snapshot::Mechanisms;
use crate::rules::prelude::*;

/// What the nodes of one kind accept from other nodes.
pub(crate) struct Accepted<'a> {
    mechanisms: &'a Mechanisms,
    /// The login with the mechanism that these nodes use between them.
    pub(crate) preferred: ListenerLogin,
}

impl<'a> Accepted<'a> {
    pub(crate) fn by(view: &ClusterView<'a>, kind: NodeKind) -> Known<Self> {
        let Some(node) = view.probe.nodes_of(kind).find(|node| !node.mechanisms.was_skipped()) else {
            return unknown(
                ErrorKind::NotApplicable,
                "no ZooKeeper broker requires SASL from other nodes",
                None,
            );
        };
        let (mechanisms, _) = read_response(node, &node.mechanisms, "DescribeConfigs", "sasl.enabled.mechanisms")?;
        let own = node
            .configs
            .result
            .as_ref()
            .ok()
            .and_then(|configs| configs.value(property(kind)));
        let mut enabled = mechanisms.enabled.iter().map(String::as_str);
        let mechanism = enabled.clone().find(|it| Some(*it) == own).or_else(|| enabled.next());
        let preferred = ListenerLogin::new(&mechanisms.listener, mechanism.unwrap_or(DEFAULT_MECHANISM));
        Ok(Self { mechanisms, preferred })
    }

    /// Whether the nodes are known to refuse this login. False for another listener, whose mechanisms are unknown.
    pub(crate) fn excludes(&self, login: &ListenerLogin) -> bool {
        login.listener == self.mechanisms.listener && !self.mechanisms.enabled.contains(&login.mechanism)
    }
}

/// The setting with the mechanism for a login at this kind of node.
pub(crate) fn property(kind: NodeKind) -> &'static str {
    match kind {
        NodeKind::Broker => BROKER_MECHANISM,
        NodeKind::Controller => CONTROLLER_MECHANISM,
    }
}

/// The mechanism of the controllers, if the brokers use this one between them. The controllers only get the SCRAM users
/// with the metadata, and must log in to each other before that.
pub(crate) fn mechanism_for_controllers(of_brokers: &str) -> &str {
    if of_brokers.starts_with("SCRAM-") {
        "PLAIN"
    } else {
        of_brokers
    }
}
