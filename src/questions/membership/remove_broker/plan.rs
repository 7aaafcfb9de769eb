//! Finds another broker for each replica of the broker that leaves. All other replicas stay where they are.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use crate::facts::standing::is_shutting_down;
use crate::probe::node::CORDONED_LOG_DIRS;
use crate::probe::snapshot::{Disk, LeavingBroker, Partition};
use crate::rules::prelude::*;
use crate::rules::replicas::disks::{Size, free_space, reserve};
use crate::rules::replicas::reassignments::ACTIVE_REASSIGNMENTS;
use crate::rules::restarts::process::rack;
use crate::rules::settings::reported::configs;
use crate::rules::topics::reported::assigned;

pub(super) enum Outcome<'a> {
    Fits(Plan<'a>),
    /// The replicas don't fit on the other brokers. The text gives the reason.
    TooLarge(String),
}

pub(super) struct Plan<'a> {
    pub(super) moves: Vec<Move<'a>>,
    /// The other brokers without replicas. They are new, or have been emptied to leave as well.
    pub(super) empty_brokers: BTreeSet<NodeId>,
    /// Whether the free space is known. Brokers report it from Kafka 3.3 on.
    pub(super) is_space_checked: bool,
}

pub(super) struct Move<'a> {
    pub(super) partition: &'a Partition,
    pub(super) bytes: u64,
    pub(super) to: NodeId,
    /// False if the replica only fits in case Kafka spreads the earlier ones over the directories of the broker.
    pub(super) is_safe_now: bool,
    /// The rack that gets a further replica, if the move leaves the partition in fewer racks.
    pub(super) shared_rack: Option<&'a str>,
}

/// A broker that can get replicas.
struct Target<'a> {
    rack: Option<&'a str>,
    is_empty: bool,
    /// The log directories that aren't cordoned. Empty if the broker doesn't report its directories.
    disks: Vec<&'a Disk>,
    /// The bytes that still fit into all directories together.
    room: u64,
    /// The bytes that still fit into the fullest directory. Kafka chooses the directory with the fewest partitions,
    /// even if it is full. A directory in the plan doesn't prevent that, because the tool sends it after the copying
    /// has begun.
    safe_room: u64,
    planned: usize,
}

impl<'a> Target<'a> {
    fn read(view: &ClusterView<'a>, id: NodeId, is_empty: bool) -> Known<Self> {
        let (node, _) = view.broker(id)?;
        let (log_dirs, _) = read_response(node, &node.log_dirs, "DescribeLogDirs", "UsableBytes")?;
        let disks: Vec<&Disk> = log_dirs
            .disks
            .iter()
            .filter(|it| !is_cordoned_directory(view, id, &it.path))
            .collect();
        let rooms = || disks.iter().copied().map(room);
        let (room, safe_room) = rooms()
            .reduce(u64::saturating_add)
            .zip(rooms().min())
            .unwrap_or((u64::MAX, u64::MAX));
        Ok(Self {
            rack: rack(view, id)?,
            is_empty,
            disks,
            room,
            safe_room,
            planned: 0,
        })
    }

    /// Returns whether the replica fits, whichever directory Kafka chooses.
    fn take(&mut self, bytes: u64) -> bool {
        let is_safe = self.safe_room > bytes;
        self.planned += 1;
        self.room -= bytes;
        self.safe_room -= if is_safe { bytes } else { 0 };
        is_safe
    }
}

fn room(disk: &Disk) -> u64 {
    disk.usable.saturating_sub(reserve(disk))
}

type Targets<'a> = BTreeMap<NodeId, Target<'a>>;

pub(super) fn plan<'a>(view: &ClusterView<'a>, id: NodeId) -> Known<Outcome<'a>> {
    let leaving = leaving_broker(view, id)?;
    let mut targets = targets(view, id)?;
    let sizes: BTreeMap<(&str, i32), u64> = leaving
        .sizes
        .iter()
        .map(|it| ((&*it.topic, it.index), it.bytes))
        .collect();
    let listed = listed_brokers(view);
    let mut replicas = Vec::new();
    // The reassignment of a partition without a leader never ends.
    for partition in leaving.partitions.iter().filter(|partition| partition.leader >= 0) {
        if let Some(other) = partition
            .replicas
            .iter()
            .find(|other| **other != id && !listed.contains(other))
        {
            let reason = format!("{partition} also has a replica on broker {other}, which isn't running");
            return unknown(ErrorKind::NotShown, reason, None);
        }
        let Some(bytes) = sizes.get(&(&*partition.topic, partition.index)) else {
            return unknown(
                ErrorKind::NotShown,
                format!("no broker has reported the size of {partition}"),
                None,
            );
        };
        replicas.push((partition, *bytes, candidates(partition, id, &targets)));
    }
    if replicas.is_empty() {
        return unknown(ErrorKind::NotShown, "none of its partitions has a leader", None);
    }
    // Replicas with few choices and large ones come first, while there is still room for them.
    replicas.sort_by_key(|(_, bytes, candidates)| (candidates.len(), Reverse(*bytes)));
    let mut moves = Vec::new();
    for (partition, bytes, candidates) in &replicas {
        let with_room = targets
            .iter_mut()
            .filter(|(id, it)| candidates.contains(id) && it.room > *bytes);
        let Some((to, target)) =
            with_room.min_by_key(|(_, it)| (it.is_empty, it.safe_room <= *bytes, it.planned, Reverse(it.room)))
        else {
            if candidates.is_empty() {
                return unknown(
                    ErrorKind::NotShown,
                    format!("no other broker can take {partition}"),
                    None,
                );
            }
            let confined = replicas.iter().filter(|(.., others)| others.is_subset(candidates));
            let needed = confined.fold(0_u64, |sum, (_, bytes, _)| sum.saturating_add(*bytes));
            return Ok(Outcome::TooLarge(shortage(partition, needed, candidates, &targets)));
        };
        let shared_rack = newly_shared_rack(view, partition, id, target.rack);
        moves.push(Move {
            partition,
            bytes: *bytes,
            to: *to,
            is_safe_now: target.take(*bytes),
            shared_rack,
        });
    }
    if let Some(smallest) = moves.iter().min_by_key(|it| it.bytes)
        && moves.iter().all(|it| !it.is_safe_now)
    {
        return Ok(Outcome::TooLarge(full_directory(smallest, &targets)));
    }
    moves.sort_by_key(|it| (&it.partition.topic, it.partition.index));
    Ok(Outcome::Fits(Plan {
        moves,
        empty_brokers: targets
            .iter()
            .filter(|(_, it)| it.is_empty)
            .map(|(id, _)| *id)
            .collect(),
        is_space_checked: targets.values().all(|it| it.planned == 0 || !it.disks.is_empty()),
    }))
}

/// `new_rack` if it already has another replica of the partition, unless the leaving broker `id` shares its rack too.
fn newly_shared_rack<'a>(
    view: &ClusterView<'_>,
    partition: &Partition,
    id: NodeId,
    new_rack: Option<&'a str>,
) -> Option<&'a str> {
    let has_replica_in = |name: &str| others(partition, id).any(|other| rack_of(view, other) == Some(name));
    let was_shared = rack_of(view, id).is_some_and(has_replica_in);
    new_rack.filter(|name| !was_shared && has_replica_in(name))
}

/// While a reassignment ends, a broker can still list both the old and the new replicas. So both probes count.
pub(super) fn is_reassigning(view: &ClusterView<'_>) -> Truth {
    let views = [view].into_iter().chain(view.earlier.as_deref());
    Truth::any(views.map(|view| ACTIVE_REASSIGNMENTS.at_least(1).truth(view, Subject::Cluster)))
}

fn leaving_broker<'a>(view: &ClusterView<'a>, id: NodeId) -> Known<&'a LeavingBroker> {
    // Kafka's tool sends the same request first.
    ACTIVE_REASSIGNMENTS.read(view, Subject::Cluster)?;
    if is_reassigning(view).is_proven() {
        return unknown(ErrorKind::NotApplicable, "partitions are being reassigned", None);
    }
    let node = view.brokers().find(|node| !node.leaving.was_skipped());
    let response = node
        .map(|node| read_response(node, &node.leaving, "Metadata", "ReplicaNodes"))
        .transpose()?;
    match response {
        Some((leaving, _)) if leaving.id == id => Ok(leaving),
        _ => unknown(
            ErrorKind::NotAsked,
            "only a snapshot of this gate has the partitions of the broker",
            None,
        ),
    }
}

fn targets<'a>(view: &ClusterView<'a>, id: NodeId) -> Known<Targets<'a>> {
    let assigned = assigned(view).cloned().unwrap_or_default();
    let staying = remaining_brokers(view, id)
        .into_iter()
        .filter(|other| !is_shutting_down(view, *other).is_proven());
    staying
        .map(|other| Ok((other, Target::read(view, other, !assigned.contains_key(&other))?)))
        .collect()
}

/// The brokers without a replica of the partition, in the racks that have the fewest of its other replicas.
fn candidates(partition: &Partition, id: NodeId, targets: &Targets<'_>) -> BTreeSet<NodeId> {
    let racks: Vec<&str> = others(partition, id)
        .filter_map(|other| targets.get(&other)?.rack)
        .collect();
    let neighbors = |target: &Target<'_>| racks.iter().filter(|name| Some(**name) == target.rack).count();
    let free = || targets.iter().filter(|(other, _)| !partition.replicas.contains(other));
    let fewest = free().map(|(_, target)| neighbors(target)).min();
    free()
        .filter(|(_, target)| Some(neighbors(target)) == fewest)
        .map(|(other, _)| *other)
        .collect()
}

fn others(partition: &Partition, id: NodeId) -> impl Iterator<Item = NodeId> {
    partition.replicas.iter().copied().filter(move |other| *other != id)
}

/// A broker that is down doesn't report its rack.
fn rack_of<'a>(view: &ClusterView<'a>, id: NodeId) -> Option<&'a str> {
    rack(view, id).ok().flatten()
}

/// `needed` are the bytes that only these brokers can take, including the partition for which no room was left.
fn shortage(partition: &Partition, needed: u64, candidates: &BTreeSet<NodeId>, targets: &Targets<'_>) -> String {
    let disks = || {
        candidates
            .iter()
            .filter_map(|other| targets.get(other))
            .flat_map(|target| &target.disks)
    };
    let free = disks().fold(0_u64, |sum, disk| sum.saturating_add(disk.usable));
    let reserved = disks().fold(0_u64, |sum, disk| sum.saturating_add(reserve(disk)));
    let brokers = list(&candidates.iter().copied().map(Subject::Broker).collect::<Vec<_>>());
    if needed < free.saturating_sub(reserved) {
        return format!("{partition} must move to {brokers}, but is too large for the rest of each broker's disks");
    }
    let needed = Size(needed);
    let free = Size(free);
    let reserved = Size(reserved);
    format!("{needed} must move to {brokers}, where {free} are free and {reserved} must stay free")
}

fn full_directory(
    Move {
        partition, bytes, to, ..
    }: &Move<'_>,
    targets: &Targets<'_>,
) -> String {
    let fullest = targets
        .get(to)
        .and_then(|target| target.disks.iter().min_by_key(|disk| room(disk)));
    let size = Size(*bytes);
    let free = fullest.map_or_default(|disk| free_space(disk));
    format!("{partition} has {size}, and broker {to} might choose its fullest directory, with {free}")
}

fn listed_brokers(view: &ClusterView<'_>) -> BTreeSet<NodeId> {
    view.broker_lists
        .iter()
        .flat_map(|list| list.iter())
        .map(|(id, _)| *id)
        .filter(|id| !view.retired_brokers.contains(id))
        .collect()
}

/// The running brokers that can get new replicas.
pub(super) fn remaining_brokers(view: &ClusterView<'_>, id: NodeId) -> Vec<NodeId> {
    listed_brokers(view)
        .into_iter()
        .filter(|other| *other != id && !is_cordoned(view, *other))
        .collect()
}

pub(super) fn cordoned_brokers(view: &ClusterView<'_>) -> impl Iterator<Item = NodeId> {
    view.known_brokers.iter().copied().filter(|id| is_cordoned(view, *id))
}

/// Whether Kafka refuses new replicas in all directories of the broker (KIP-1066).
fn is_cordoned(view: &ClusterView<'_>, id: NodeId) -> bool {
    let disks = view
        .broker(id)
        .ok()
        .and_then(|(node, _)| node.log_dirs.result.as_ref().ok())
        .map(|it| &it.disks);
    cordon(view, id) == Some("*")
        || disks.is_some_and(|it| !it.is_empty() && it.iter().all(|disk| is_cordoned_directory(view, id, &disk.path)))
}

fn is_cordoned_directory(view: &ClusterView<'_>, id: NodeId, path: &str) -> bool {
    cordon(view, id).is_some_and(|paths| paths.split(',').any(|other| other.trim().trim_end_matches('/') == path))
}

pub(super) fn cordon<'a>(view: &ClusterView<'a>, id: NodeId) -> Option<&'a str> {
    configs(view, Subject::Broker(id)).ok()?.0.value(CORDONED_LOG_DIRS)
}
