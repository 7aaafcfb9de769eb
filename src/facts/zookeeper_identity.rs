//! Decides whether a ZooKeeper belongs to the cluster. Only then do its znodes say anything about the cluster.
//!
//! `/cluster/id` must be the id that the nodes report, or else the id on the disk of a stopped node. If it isn't, the
//! address decides what that means. At the address that the nodes use, ZooKeeper has lost the cluster. At any other
//! address, the operator has made a mistake, such as a missing chroot, and the cluster can be healthy.

use std::collections::BTreeSet;

use crate::facts::cluster::{cluster_ids, is_other_zookeeper};
use crate::facts::values::ZookeeperIdentity;
use crate::facts::view::ClusterView;
use crate::kafka::endpoint::is_local;
use crate::kafka::server_properties::settings::ZOOKEEPER;
use crate::probe::snapshot::Znodes;

impl ClusterView<'_> {
    pub(crate) fn zookeeper_identity(&self) -> &ZookeeperIdentity {
        self.once
            .zookeeper_identity
            .get_or_init(|| match &self.probe.zookeeper.result {
                Ok(znodes) => of_znodes(self, znodes),
                Err(_) => of_file(self),
            })
    }
}

fn of_znodes(view: &ClusterView<'_>, znodes: &Znodes) -> ZookeeperIdentity {
    let known = known_cluster_ids(view);
    let address = znodes
        .given_address
        .clone()
        .unwrap_or_else(|| znodes.server.to_string());
    let finding = match znodes.cluster_id.as_deref() {
        None => format!("{address} has no /cluster/id"),
        // A broker that finds an empty ZooKeeper creates an id, and exits before any election.
        Some(_) if known.is_empty() && !has_had_controller(znodes) => format!("{address} has never had a controller"),
        Some(id) if known.iter().all(|other| *other == id) => return ZookeeperIdentity::Own,
        Some(id) if known.contains(id) || leads_elsewhere(znodes) => {
            return ZookeeperIdentity::Unrelated(format!("{address} is the ZooKeeper of another cluster ({id})"));
        }
        Some(id) => format!("{address} has another cluster id, {id}"),
    };
    let Some(given) = &znodes.given_address else {
        return ZookeeperIdentity::Lost(finding);
    };
    let mut used = addresses_of_nodes(view).chain(address_in_file(view)).peekable();
    let example = used.peek().copied();
    // Only the controllers can have created `/migration` in an empty ZooKeeper.
    let is_used_by_controllers = znodes.cluster_id.is_none() && znodes.migration.is_some();
    if is_used_by_controllers || used.any(|address| !is_other_zookeeper(given, address)) {
        return ZookeeperIdentity::Lost(finding);
    }
    let of_nodes = example.map(|address| format!(". The nodes use {address}"));
    ZookeeperIdentity::WrongAddress(format!("{finding}{}", of_nodes.unwrap_or_default()))
}

/// The host of a node can reach ZooKeeper with the file of that node, also while no node runs. If running nodes use
/// another address, the mistake is in the file.
fn of_file(view: &ClusterView<'_>) -> ZookeeperIdentity {
    let refusal = view.probe.trial.as_ref().and_then(|trial| trial.wrong_zookeeper());
    let Some((refusal, address)) = refusal.zip(address_in_file(view)) else {
        return ZookeeperIdentity::Unread;
    };
    if addresses_of_nodes(view).any(|used| is_other_zookeeper(address, used)) {
        return ZookeeperIdentity::Unread;
    }
    ZookeeperIdentity::Lost(format!("{address} {}", refusal.message))
}

fn known_cluster_ids<'a>(view: &ClusterView<'a>) -> BTreeSet<&'a str> {
    let of_nodes: BTreeSet<&str> = cluster_ids(view).keys().copied().collect();
    if !of_nodes.is_empty() {
        return of_nodes;
    }
    let on_disk = view.probe.trial.as_ref().and_then(|trial| trial.cluster_id_on_disk());
    on_disk.or(view.declared.cluster_id.as_deref()).into_iter().collect()
}

fn has_had_controller(znodes: &Znodes) -> bool {
    znodes.controller_epoch.is_some() || znodes.controller.is_some() || znodes.migration.is_some()
}

/// Behind a tunnel, `localhost` in the settings of a node is this host, where another cluster can run.
fn leads_elsewhere(znodes: &Znodes) -> bool {
    znodes.given_address.is_none() && is_local(&znodes.server.host) && znodes.controller.is_some()
}

fn addresses_of_nodes<'a>(view: &ClusterView<'a>) -> impl Iterator<Item = &'a str> + use<'a> {
    let configs = view.probe.nodes.iter().flat_map(|node| &node.configs.result);
    configs.filter_map(|configs| configs.value(ZOOKEEPER))
}

fn address_in_file<'a>(view: &ClusterView<'a>) -> Option<&'a str> {
    view.probe.trial.as_ref()?.settings.value(ZOOKEEPER)
}
