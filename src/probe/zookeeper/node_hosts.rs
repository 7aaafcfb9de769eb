//! Whether kraft-check runs on the host of a node, from where ZooKeeper must be reachable.

use std::collections::BTreeSet;
use std::net::IpAddr;

use crate::kafka::endpoint::is_local;
use crate::probe::network::Network;
use crate::probe::snapshot::{Endpoint, Node};

pub(super) struct NodeHosts {
    /// The address that each connection has led to, and the host that the node advertises.
    hosts: BTreeSet<(IpAddr, String)>,
    /// Whether the name of one broker leads to another one. The names mean something else on this host then.
    pub(super) are_mixed_up: bool,
}

impl NodeHosts {
    pub(super) fn new<'a>(nodes: impl Iterator<Item = &'a Node> + Clone) -> Self {
        let are_mixed_up = nodes.clone().any(|node| node.misdirection().is_some());
        Self {
            hosts: nodes.filter_map(addresses).collect(),
            are_mixed_up,
        }
    }

    /// A tunnel also begins on this host, but the name that its node advertises belongs to another host. An advertised
    /// `localhost` proves nothing, unless ZooKeeper has such an address too.
    pub(super) async fn include_own(&self, network: &dyn Network, zookeeper: &Endpoint) -> bool {
        if self.are_mixed_up {
            return false;
        }
        for (peer, advertised) in &self.hosts {
            // The address comes first, because it needs no DNS.
            if (!is_local(advertised) || is_local(&zookeeper.host))
                && network.is_own_host(&peer.to_string()).await
                && network.is_own_host(advertised).await
            {
                return true;
            }
        }
        false
    }
}

fn addresses(node: &Node) -> Option<(IpAddr, String)> {
    let mut listed = node.metadata.result.iter().flat_map(|metadata| &*metadata.brokers);
    let own = node.configured_id.and_then(|own| listed.find(|(id, _)| *id == own));
    Some((
        node.peer_ip()?,
        own.map_or(&node.endpoint, |(_, endpoint)| endpoint).host.clone(),
    ))
}
