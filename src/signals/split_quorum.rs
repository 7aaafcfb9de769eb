//! Controllers of one cluster that run, but don't form one quorum.

use std::collections::BTreeSet;

use crate::facts::cluster::{cluster_ids_differ, nodes_in_other_cluster};
use crate::facts::leader::former_addresses;
use crate::facts::subject::{Subject, list};
use crate::facts::view::ClusterView;
use crate::facts::{Measurement, Signal, measured, signal};
use crate::probe::snapshot::{Configs, Node, NodeKind};

/// Each is the only voter of its quorum, whatever the epochs are. One list must name them all, because a clone in `-C`
/// also has the same cluster id.
pub const STANDALONE_LEADERS: Signal<bool> = signal("controllers that each lead their own quorum", |view, _| {
    let is_alone = |node: &Node| node.quorum_info().is_some_and(|it| it.is_dynamic() && it.voters.len() == 1);
    let leaders = view.index.controllers.iter().filter(|(_, node)| node.quorum_info().is_some());
    let (ids, nodes): (Vec<Subject>, Vec<&Node>) = leaders.map(|(id, node)| (Subject::Controller(*id), *node)).unzip();
    if nodes.len() < 2 || !nodes.iter().any(|node| is_alone(node)) || share_a_voter(&nodes) {
        return measured(false, None);
    }
    let names_two = |configs: &Configs| {
        configs.controllers().filter(|(_, listed)| nodes.iter().any(|node| node.endpoint == *listed)).count() > 1
    };
    let are_meant_as_one = view.probe.nodes.iter().flat_map(|node| &node.configs.result).any(names_two);
    let is_one_cluster = !cluster_ids_differ(view) && nodes_in_other_cluster(view).next().is_none();
    Ok(Measurement::new(are_meant_as_one && is_one_cluster, None).with_examples([list(&ids)]))
});

/// A former leader can still claim to lead.
fn share_a_voter(leaders: &[&Node]) -> bool {
    let mut ids = BTreeSet::new();
    !leaders.iter().filter_map(|node| node.quorum_info()).flat_map(|it| &it.voters).all(|voter| ids.insert(voter.id))
}

/// Whether no controller is down, so that they only fail to reach each other.
pub(crate) fn all_controllers_respond(view: &ClusterView<'_>) -> bool {
    let controllers = || view.probe.nodes_of(NodeKind::Controller);
    let responding = controllers().filter(|node| node.quorum.result.is_ok()).count();
    let (total, former) = (controllers().count(), former_addresses(view.probe));
    responding > 1 && responding >= (total - former).max(former).max(view.known_controllers.len())
}
