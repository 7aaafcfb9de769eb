//! Why a KRaft node that is down might not start. Only the node's own log shows the reason.

use std::collections::BTreeSet;

use crate::checks::config_changes::cluster_id_option;
use crate::kafka::releases::metadata_version::{level_name, release};
use crate::probe::snapshot::{Generation, NodeId};
use crate::signals::generation;
use crate::signals::releases::{NEWEST_LEVEL_FINALIZED, metadata_version};
use crate::signals::stop::last_copy::{LastCopy, Rescue, held_by, last_copies, rule_out_unseen_copies};
use crate::signals::subject::{Subject, join, list};
use crate::signals::values::Phase;
use crate::signals::view::ClusterView;

/// Sentences that follow the advice to start these nodes, each after a space.
pub(crate) fn obstacles(nodes: &[Subject], view: &ClusterView<'_>) -> String {
    // Several nodes at once have another cause, such as a power failure.
    let single = match nodes {
        [Subject::Broker(id) | Subject::Controller(id)] => Some(*id),
        [Subject::Broker(id), Subject::Controller(same)] if id == same => Some(*id),
        _ => None,
    };
    let controllers = &view.known_controllers;
    let has_no_controller =
        !controllers.is_empty() && controllers.iter().all(|id| nodes.contains(&Subject::Controller(*id)));
    let mut disk: Vec<String> = has_no_controller.then(|| without_controllers(view)).into_iter().collect();
    let copies = last_copies(view);
    let last_replicas = last_replicas(nodes, &copies);
    match single.filter(|_| last_replicas.is_none()).and_then(|id| new_disk(id, view)) {
        Some(steps) => disk.push(steps),
        None => disk.extend(last_replicas.into_iter().chain(unknown_replicas(nodes, &copies, view))),
    }
    let release = single.and_then(|_| older_release(view));
    let space = single.filter(|id| !disk.is_empty() && view.has_broker_role(*id)).map(|_| FULL_DISK.to_owned());
    disk.into_iter().chain(release).chain(space).fold(String::new(), |text, sentence| text + " " + &sentence)
}

/// Follows the advice for a new disk, because a broker that is down doesn't report its free space.
const FULL_DISK: &str = "If it exits again, check whether its disk is full.";

/// For the start of all controllers. Only they know the address of ZooKeeper once every broker runs KRaft.
pub(crate) fn without_controllers(view: &ClusterView<'_>) -> String {
    let may_migrate = view.brokers().any(|node| generation(node).is_some_and(|it| it != Generation::KraftOnly));
    let is_unread = may_migrate && view.probe.zookeeper.result.is_err();
    let zookeeper =
        if is_unread { " A controller with the migration flag exits unless ZooKeeper responds." } else { "" };
    // With formatted controllers, the brokers drop all their replicas.
    format!(
        "If the disks of all controllers are lost, read kraft-check explain controllers before you format one.{zookeeper}"
    )
}

/// Also for a broker that uses ZooKeeper, which starts with an empty disk without any command.
fn last_replicas(nodes: &[Subject], copies: &[LastCopy<'_>]) -> Option<String> {
    let is_starting = |id: &NodeId| nodes.contains(&Subject::Broker(*id)) || nodes.contains(&Subject::Controller(*id));
    let copies: Vec<_> = copies.iter().filter(|copy| copy.holders.iter().any(is_starting)).collect();
    let holders: BTreeSet<NodeId> = copies.iter().flat_map(|copy| &copy.holders).copied().filter(is_starting).collect();
    let holders: Vec<Subject> = holders.into_iter().map(Subject::Broker).collect();
    let partitions: Vec<String> = copies.iter().map(|copy| copy.partition.to_string()).collect();
    let if_lost = if copies.iter().any(|copy| matches!(copy.rescue, Rescue::Elect(_))) {
        ""
    } else if copies.iter().any(|copy| copy.rescue == Rescue::Later) {
        " If a disk is lost, start the other brokers, wait a minute, and run kraft-check status again."
    } else {
        " If the disk is lost, follow kraft-check explain lost-disk."
    };
    let (holders, partitions) = (list(&holders), join(&partitions));
    (!copies.is_empty()).then(|| {
        format!(
            "Don't start {holders} with an empty disk, because the other brokers would delete their copies of \
             {partitions}.{if_lost}"
        )
    })
}

/// While the partitions aren't known, any broker can have the last in-sync replica of one.
fn unknown_replicas(nodes: &[Subject], copies: &[LastCopy<'_>], view: &ClusterView<'_>) -> Option<String> {
    let holders: BTreeSet<&NodeId> = copies.iter().flat_map(|copy| &copy.holders).collect();
    let brokers = nodes.iter().filter(|node| matches!(node, Subject::Broker(_))).filter_map(|node| node.id());
    let others: Vec<NodeId> = brokers.filter(|id| !holders.contains(id)).collect();
    let is_unknown = !others.is_empty() && rule_out_unseen_copies(view, &others).is_err();
    is_unknown.then(|| "If a disk was replaced, first read kraft-check explain lost-disk.".to_owned())
}

/// A broker that uses ZooKeeper needs no formatted disk.
fn new_disk(id: NodeId, view: &ClusterView<'_>) -> Option<String> {
    if view.known_controllers.contains(&id) {
        let follow = format!("If its disk was replaced, follow kraft-check gate replace-controller {id}.");
        return view.live_leader().is_ok().then_some(follow);
    }
    let is_registered = view.log().is_ok_and(|log| log.broker(id).is_some_and(|broker| !broker.migrating));
    if !is_registered && !view.phase().is_without_zookeeper() {
        return None;
    }
    let is_only_broker = view.log().is_ok() && view.known_brokers.iter().all(|other| *other == id);
    let format = format!("kafka-storage.sh format {} -c FILE --ignore-formatted", cluster_id_option(view));
    (is_only_broker || held_by(view, id).is_ok()).then(|| format!("If a disk was replaced, first run {format}."))
}

/// During an upgrade, the former release still works.
fn older_release(view: &ClusterView<'_>) -> Option<String> {
    let may_have_upgraded = matches!(view.phase(), Phase::Finalized | Phase::OnKraft | Phase::Unknown)
        && NEWEST_LEVEL_FINALIZED.read(view, Subject::Quorum).is_ok_and(|is_finalized| is_finalized.value);
    let level = metadata_version(view).filter(|_| may_have_upgraded)?;
    let release = release(level)?;
    Some(format!(
        "If it was installed again, it needs Kafka {release} or later for metadata.version {}.",
        level_name(level)
    ))
}
