//! Guards against controllers that run, but don't form one quorum.

use std::collections::BTreeSet;

use crate::facts::cluster::{cluster_ids_differ, nodes_in_other_cluster};
use crate::facts::control::all_running_without_flag;
use crate::facts::leader::{former_addresses, newest_claims, quorum_evidence};
use crate::rules::cluster_id::CHECK_ADDRESSES;
use crate::rules::manual_steps::{CLUSTER_ID_OF_CONTROLLERS, STATUS};
use crate::rules::prelude::*;

pub(crate) const SEPARATE_QUORUMS: Check = guard(Danger {
    id: "separate-quorums",
    scope: Quorum,
    conditions: &[STANDALONE_LEADERS.is(true)],
    message: "several controllers lead their own quorum{examples}, because more than one was \
        formatted with --standalone",
    because: "Each of them has its own topics, although the cluster id is the same. They never merge.",
    source: "KIP-853; KAFKA-19489; observed on 4.4.0",
    manual_steps: &[STATUS],
    remedy: Remedy::new(
        "keep-one-quorum",
        "Stop the clients, and choose the controller whose topics you keep. Then set up the others \
         again, as kraft-check explain controllers describes. Topics that only they have are lost.",
    ),
})
.unless(|view| all_running_without_flag(view).is_proven(), FORMAT_ALL_BUT_ONE)
.never("Don't format more than the first controller with --standalone.");

const FORMAT_ALL_BUT_ONE: Remedy = Remedy::new(
    "keep-one-quorum",
    "Stop all of these controllers but one, and move their directories away. No broker uses them yet, so no data and \
     no client is affected. Then format each with --no-initial-controllers and start it, as {question} describes.",
)
.refers_to(|_| Question::gate("add-controller").about_any("ID"));

/// Whether several controllers lead without a common voter, and one of them is the only voter of its quorum. The epochs
/// don't matter. The list of some node must name two of these leaders, because a clone in `-C` also has the same
/// cluster id.
pub const STANDALONE_LEADERS: Signal<bool> = signal("controllers that each lead their own quorum", |view, _| {
    let is_alone = |node: &Node| {
        node.quorum_info()
            .is_some_and(|it| it.is_dynamic() && it.voters.len() == 1)
    };
    let leaders = view
        .index
        .controllers
        .iter()
        .filter(|(_, node)| node.quorum_info().is_some());
    let (ids, nodes): (Vec<Subject>, Vec<&Node>) = leaders.map(|(id, node)| (Subject::Controller(*id), *node)).unzip();
    if nodes.len() < 2 || !nodes.iter().any(|node| is_alone(node)) || share_a_voter(&nodes) {
        return measured(false, None);
    }
    let names_two = |configs: &Configs| {
        configs
            .controllers()
            .filter(|(_, listed)| nodes.iter().any(|node| node.endpoint == *listed))
            .count()
            > 1
    };
    let are_meant_as_one = view
        .probe
        .nodes
        .iter()
        .flat_map(|node| &node.configs.result)
        .any(names_two);
    let is_one_cluster = !cluster_ids_differ(view) && nodes_in_other_cluster(view).next().is_none();
    Ok(Measurement::new(are_meant_as_one && is_one_cluster, None).with_examples([list(&ids)]))
});

/// Leaders with a common voter belong to one quorum: a former leader can still claim to lead.
fn share_a_voter(leaders: &[&Node]) -> bool {
    let mut ids = BTreeSet::new();
    !leaders
        .iter()
        .filter_map(|node| node.quorum_info())
        .flat_map(|it| &it.voters)
        .all(|voter| ids.insert(voter.id))
}

pub(crate) const TWO_LEADERS_IN_EPOCH: Check = guard(Danger {
    id: "two-leaders",
    scope: Quorum,
    conditions: &[TWO_LEADERS.is(true)],
    message: "two controllers lead in the same epoch, so they belong to different quorums",
    because: "A quorum has only one leader in an epoch, because a majority elects it.",
    source: "KIP-595",
    manual_steps: &[STATUS, CLUSTER_ID_OF_CONTROLLERS],
    remedy: CHECK_ADDRESSES,
});

/// Raft allows only one leader per epoch, so two leaders belong to two quorums.
pub const TWO_LEADERS: Signal<bool> = signal("two leaders in one epoch", |view, _| two_leaders(view));

pub(crate) fn two_leaders(view: &ClusterView<'_>) -> SignalResult<bool> {
    match newest_claims(&view.index).as_slice() {
        [] => unknown(ErrorKind::NotApplicable, "no controller claims to be the leader", None),
        [(_, node, _), others @ ..] => measured(!others.is_empty(), quorum_evidence(node, "LeaderId")),
    }
}

/// Whether no controller is down, so that they only fail to reach each other.
pub(crate) fn all_controllers_respond(view: &ClusterView<'_>) -> bool {
    let controllers = || view.probe.nodes_of(NodeKind::Controller);
    let responding = controllers().filter(|node| node.quorum.result.is_ok()).count();
    let total = controllers().count();
    let former = former_addresses(view.probe);
    responding > 1 && responding >= (total - former).max(former).max(view.known_controllers.len())
}
