//! What clients lose right now, whatever the cause.
//!
//! The checks name causes, and a node that is down hides the checks that fail because of it. This fact doesn't depend
//! on which of them are reported. A loss is only claimed with one of these proofs:
//!
//! 1. The cluster reports it: a partition has no leader, or fewer in-sync replicas than `min.insync.replicas`.
//! 2. A leader refuses its own partition, because it has ignored the controller.
//! 3. An in-sync replica has failed, and no controller can remove it. The metadata then looks healthy, but every write
//!    with `acks=all` waits for that replica.
//!
//! While a controller works, it drops a failed broker within seconds. An in-sync replica that this host can't query is
//! then a [`Gap`] and no loss, because a firewall looks the same.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::facts::brokers::LISTED_BY_ALL_BROKERS;
use crate::facts::controller::has_controller;
use crate::facts::standing::unsettled_brokers;
use crate::facts::values::MinIsrs;
use crate::facts::zookeeper::ZOOKEEPER_REFUSES;
use crate::probe::contact::Contact;
use crate::probe::snapshot::{Partition, ReplicaSet, Topics};
use crate::rules::brokers::coordinators::is_any_loading;
use crate::rules::brokers::old_metadata::{has_old_metadata, ignored_partitions};
use crate::rules::prelude::*;
use crate::rules::topics::reported::{holders, reported_topics};
use crate::rules::topics::visibility::{ALL_TOPICS_SHOWN, TOPICS_COMPARED, TOPICS_SHOWN};

const OFFSETS_TOPIC: &str = "__consumer_offsets";

#[derive(Debug, Clone)]
pub struct Impact {
    /// Whether every address of a broker fails, so that no client can connect.
    pub are_all_brokers_down: bool,
    /// Whether a controller can elect partition leaders and change the in-sync replicas.
    pub has_controller: Truth,
    /// The partitions without a working leader.
    pub offline: Partitions,
    /// The other partitions that refuse writes with `acks=all`.
    pub read_only: Partitions,
    /// Why further partitions might fail. The counts are then lower bounds.
    pub gap: Option<Gap>,
    /// Whether a broker refuses groups or transactions while it loads them. That follows every restart, so it isn't
    /// an outage.
    pub is_loading: bool,
    /// The nodes whose absence causes the losses. It has `Subject::Cluster` if a loss has another cause.
    pub(crate) culprits: BTreeSet<Subject>,
}

#[derive(Debug, Clone, Default)]
pub struct Partitions {
    pub count: usize,
    pub topics: BTreeSet<Arc<str>>,
}

/// What kraft-check hasn't read. Ordered from the lightest to the heaviest. An impact keeps the heaviest one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Gap {
    /// Partitions lack one replica, as during every restart, and kraft-check deliberately reads no more about them.
    /// Only a topic that needs all its replicas refuses writes then.
    NeedsAllReplicas,
    /// `min.insync.replicas` of a partition that lacks replicas is unknown.
    MinIsr,
    /// Topics are hidden from this user, or no broker has returned them.
    Topics,
    /// The cluster counts on this broker, but it doesn't respond to this host, or has old metadata.
    Broker(NodeId),
}

impl Impact {
    pub(crate) fn of(view: &ClusterView<'_>) -> Self {
        let controller = has_controller(view);
        let losses = current_responses(view)
            .into_iter()
            .map(|topics| Self::in_response(topics, controller, view));
        let mut impact = losses
            .max_by_key(|impact| (impact.offline.count + impact.read_only.count, impact.gap))
            .unwrap_or_else(|| Self::without_losses(controller));
        impact.is_loading = is_any_loading(view);
        if !are_all_topics_read(view) {
            impact.add_gap(Gap::Topics);
        }
        for id in &view.known_brokers {
            impact.add_stale_broker(*id, view);
        }
        if controller.is_ruled_out() {
            impact.culprits.extend(missing_controllers(view));
        }
        if are_all_brokers_down(view) {
            impact.are_all_brokers_down = true;
            let brokers = view.known_brokers.iter().copied().map(Subject::Broker);
            impact.culprits.extend(brokers);
        }
        impact
    }

    pub fn affects_clients(&self) -> bool {
        self.are_all_brokers_down || self.has_controller.is_ruled_out() || self.offline.count + self.read_only.count > 0
    }

    /// Whether a gap could hide an outage that an ordinary restart doesn't cause.
    pub fn may_hide_outage(&self) -> bool {
        self.gap > Some(Gap::NeedsAllReplicas)
    }

    /// Whether clients lose nothing apart from what this impact lists.
    pub(crate) fn is_complete(&self) -> bool {
        self.gap.is_none() && !self.is_loading
    }

    /// Whether every consumer group can commit its offsets.
    pub fn can_groups_commit(&self) -> Truth {
        let is_lost = self.offline.topics.contains(OFFSETS_TOPIC) || self.read_only.topics.contains(OFFSETS_TOPIC);
        if is_lost || self.are_all_brokers_down {
            Truth::False
        } else {
            Truth::proven_if(self.is_complete())
        }
    }

    /// The counts for monitoring, with their names. With a gap, a count of zero is unknown and omitted.
    pub(crate) fn known_counts(&self) -> impl Iterator<Item = (&'static str, usize)> {
        let counts = [("offline", self.offline.count), ("read_only", self.read_only.count)];
        counts.into_iter().filter(|(_, count)| *count > 0 || self.gap.is_none())
    }

    fn without_losses(has_controller: Truth) -> Self {
        Self {
            are_all_brokers_down: false,
            has_controller,
            offline: Partitions::default(),
            read_only: Partitions::default(),
            gap: None,
            is_loading: false,
            culprits: BTreeSet::new(),
        }
    }

    fn in_response(topics: &Topics, has_controller: Truth, view: &ClusterView<'_>) -> Self {
        let mut impact = Self::without_losses(has_controller);
        let absent = AbsentBrokers::new(has_controller, view);
        for partition in topics.degraded.iter() {
            impact.add_partition(partition, &absent, view);
        }
        if topics.omission().is_some() {
            impact.add_gap(Gap::Topics);
        }
        if !absent.all.is_empty() {
            for set in topics.healthy_replica_sets() {
                impact.add_healthy_set(set, &absent);
            }
        }
        impact
    }

    fn add_partition(&mut self, partition: &Partition, absent: &AbsentBrokers, view: &ClusterView<'_>) {
        let topic = &partition.topic;
        if partition.leader < 0 {
            self.offline.add(topic);
            self.blame(holders(view, partition));
            return;
        }
        if absent.stuck.contains(&partition.leader) {
            self.offline.add(topic);
            self.blame([partition.leader]);
            return;
        }
        if let Some(id) = partition.isr.iter().find(|id| absent.stuck.contains(id)) {
            self.read_only.add(topic);
            self.blame([*id]);
            return;
        }
        if let Some(id) = partition.isr.iter().find(|id| absent.all.contains(id)) {
            self.add_gap(Gap::Broker(*id));
        }
        if partition.isr.len() >= partition.replicas.len() {
            return;
        }
        match MinIsrs::of(view).required(partition.replica_set(), [partition.leader].into_iter()) {
            Ok(required) if partition.isr.len() >= required => {}
            Ok(_) => {
                self.read_only.add(topic);
                let missing = partition.replicas.iter().filter(|id| !partition.isr.contains(id));
                self.blame(missing.copied());
            }
            Err(_) if is_setting_withheld(view) && is_like_restart(partition, view) => {
                self.add_gap(Gap::NeedsAllReplicas);
            }
            Err(_) => self.add_gap(Gap::MinIsr),
        }
    }

    /// A snapshot has neither the leaders nor the number of the healthy partitions with these replicas. So the set
    /// counts as one partition, and the gap makes the count a lower bound.
    fn add_healthy_set(&mut self, set: ReplicaSet<'_>, absent: &AbsentBrokers) {
        let Some(id) = set.in_sync.iter().find(|id| absent.all.contains(id)) else {
            return;
        };
        self.add_gap(Gap::Broker(*id));
        let stuck = || set.in_sync.iter().copied().filter(|id| absent.stuck.contains(id));
        match stuck().count() {
            0 => return,
            count if count == set.in_sync.len() => self.offline.add(set.topic),
            _ => self.read_only.add(set.topic),
        }
        self.blame(stuck());
    }

    /// A broker with old metadata doesn't learn that it leads a partition.
    fn add_stale_broker(&mut self, id: NodeId, view: &ClusterView<'_>) {
        if !matches!(has_old_metadata(view, id), Ok(true))
            || view.standing(Subject::Broker(id)).is_member.is_ruled_out()
        {
            return;
        }
        self.add_gap(Gap::Broker(id));
        for partition in ignored_partitions(view, id).unwrap_or_default() {
            if !view.declared.ignored_topics.contains(&*partition.topic) {
                self.offline.add(&partition.topic);
                self.blame([id]);
            }
        }
    }

    fn add_gap(&mut self, gap: Gap) {
        self.gap = self.gap.max(Some(gap));
    }

    fn blame(&mut self, brokers: impl IntoIterator<Item = NodeId>) {
        self.culprits.extend(brokers.into_iter().map(Subject::Broker));
    }
}

impl Partitions {
    fn add(&mut self, topic: &Arc<str>) {
        self.count += 1;
        self.topics.insert(Arc::clone(topic));
    }
}

/// The brokers that this host can't query.
struct AbsentBrokers {
    all: BTreeSet<NodeId>,
    /// Those that have failed, and that no controller can remove from the in-sync replicas.
    stuck: BTreeSet<NodeId>,
}

impl AbsentBrokers {
    fn new(has_controller: Truth, view: &ClusterView<'_>) -> Self {
        let mut absent = Self {
            all: BTreeSet::new(),
            stuck: BTreeSet::new(),
        };
        for id in unsettled_brokers(view).iter().filter(|id| view.broker(**id).is_err()) {
            absent.all.insert(*id);
            let broker = Subject::Broker(*id);
            let is_unnoticed = LISTED_BY_ALL_BROKERS.truth(view, broker).is_proven();
            if has_controller.is_ruled_out() && view.life(broker).seems_failed() && is_unnoticed {
                absent.stuck.insert(*id);
            }
        }
        absent
    }
}

/// Omits the response of a broker with old metadata, unless there is no other one.
fn current_responses<'a>(view: &ClusterView<'a>) -> Vec<&'a Topics> {
    let is_stale = |node: &Node| {
        node.own_id()
            .is_some_and(|id| matches!(has_old_metadata(view, id), Ok(true)))
    };
    let (mut responses, _) = reported_topics(view);
    if !responses.iter().all(|(node, _)| is_stale(node)) {
        responses.retain(|(node, _)| !is_stale(node));
    }
    responses.dedup_by_key(|(_, topics)| *topics);
    responses.into_iter().map(|(_, topics)| topics).collect()
}

fn are_all_topics_read(view: &ClusterView<'_>) -> bool {
    let can_compare = (TOPICS_COMPARED.holds)(view, Subject::Cluster).map_or(true, |it| it.value);
    TOPICS_SHOWN.truth(view, Subject::Cluster).is_proven()
        && (!can_compare || ALL_TOPICS_SHOWN.truth(view, Subject::Cluster).is_proven())
}

/// Whether this host has no access to a ZooKeeper that seems to work. It then doesn't ask a ZooKeeper broker for the
/// settings of topics, because that request can block the broker.
fn is_setting_withheld(view: &ClusterView<'_>) -> bool {
    let is_denied = MinIsrs::of(view).failure().is_none_or(|it| it.kind.is_access_denied());
    view.probe.zookeeper.result.is_err() && ZOOKEEPER_REFUSES.truth(view, Subject::Cluster).is_ruled_out() && !is_denied
}

/// Whether the partition lacks only one replica, and has enough for the `min.insync.replicas` of its leader.
fn is_like_restart(partition: &Partition, view: &ClusterView<'_>) -> bool {
    let of_leader = MinIsrs::of(view).of_broker(partition.leader);
    let lacks_only_one = partition.isr.len() + 1 >= partition.replicas.len();
    lacks_only_one && of_leader.is_some_and(|required| partition.isr.len() >= required as usize)
}

/// The controllers that have cost the quorum its majority, or the cluster if the cause is another one.
fn missing_controllers(view: &ClusterView<'_>) -> Vec<Subject> {
    let controllers = view.known_controllers.iter().copied().map(Subject::Controller);
    let failed: Vec<Subject> = controllers.filter(|it| view.life(*it).may_have_failed()).collect();
    if view.leadership().seems_lost() && failed.len() * 2 >= view.known_controllers.len().max(1) {
        failed
    } else {
        vec![Subject::Cluster]
    }
}

/// Without the address of a broker, the controllers stand for the cluster.
fn are_all_brokers_down(view: &ClusterView<'_>) -> bool {
    let kind = if view.brokers().next().is_some() {
        NodeKind::Broker
    } else {
        NodeKind::Controller
    };
    let mut nodes = view.probe.nodes_of(kind).peekable();
    let has_witness = |id: &NodeId| matches!(view.life(Subject::Broker(*id)), Life::Runs(_) | Life::SeemsToRun);
    nodes.peek().is_some()
        && nodes.all(|node| Contact::of(node).is_connection_failure())
        && !view.known_brokers.iter().any(has_witness)
}
