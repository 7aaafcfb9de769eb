//! Health of a simulated cluster, computed from its internal state. Tests compare the program's verdicts with it.

use kraft_check::probe::snapshot::NodeId;
use kraft_check::simulator::{Cluster, Fault, Mode, Partition, Version};

use crate::harness::truth::{keeps_up, leaders};

#[derive(Debug, Clone, Copy)]
pub(crate) struct Watched {
    /// True if the brokers are declared. Otherwise, the listening brokers are expected.
    pub(crate) declared: bool,
    pub(crate) quorum: bool,
    /// True if metrics are read and none are lost.
    pub(crate) scrapes: bool,
}

/// Maximum lag of the dual write in a healthy cluster, in records.
const BEHIND_MAX: i64 = 50;

/// Conditions of a healthy cluster by name, and whether each holds now.
pub(crate) fn healthy(cluster: &Cluster, watched: Watched) -> Vec<(String, bool)> {
    let mut all = Vec::new();
    let expected = cluster
        .brokers
        .keys()
        .filter(|id| watched.declared || cluster.is_listening(**id));
    let told = || {
        cluster
            .brokers
            .iter()
            .filter(|(id, _)| cluster.is_listening(**id))
            .filter_map(|(_, it)| it.metadata_cache.as_ref())
    };
    for &id in expected {
        all.push((
            format!("broker {id} runs and isn't fenced"),
            cluster.is_listening(id) && !is_fenced(cluster, id),
        ));
        all.push((
            format!("all brokers list broker {id}"),
            told().all(|known| known.brokers.contains(&id)),
        ));
    }
    if !has_no_topics(cluster) {
        add_partition_conditions(cluster, &mut all);
    }
    let somebody_shows = cluster
        .brokers
        .keys()
        .any(|id| !cluster.faults.has(*id, Fault::TopicsHidden));
    all.push((
        "a broker lists the topics".to_owned(),
        somebody_shows || has_no_topics(cluster),
    ));
    // A broker that hides the migration flag shows no sign of a migration.
    let has_begun = |id: NodeId, mode: Mode| match mode {
        Mode::Zookeeper => false,
        Mode::Migration => !cluster.faults.has(id, Fault::FlagOff),
        Mode::Kraft => true,
    };
    let has_begun = cluster
        .brokers
        .iter()
        .any(|(id, it)| cluster.is_listening(*id) && has_begun(*id, it.mode));
    if watched.quorum || has_begun {
        of_quorum(cluster, &mut all);
    }
    if watched.scrapes {
        add_metrics_conditions(cluster, watched, &mut all);
    }
    all
}

pub(crate) fn is_any_fenced(cluster: &Cluster) -> bool {
    cluster.quorum.registrations().values().any(|known| known.fenced)
}

/// True for a simulated cluster that was created in KRaft mode, without a metadata migration.
pub(crate) fn has_no_topics(cluster: &Cluster) -> bool {
    cluster
        .brokers
        .values()
        .filter_map(|broker| broker.metadata_cache.as_ref())
        .all(|known| known.topics.is_empty())
}

fn add_partition_conditions(cluster: &Cluster, all: &mut Vec<(String, bool)>) {
    // This fault hides the first topic, so its partitions can't be checked.
    let hidden = usize::from(cluster.faults.any(Fault::SomeTopicsHidden).is_some());
    let shown = || cluster.topics.iter().skip(hidden).flat_map(|topic| &topic.partitions);
    all.push((
        "every partition has a leader".to_owned(),
        shown().all(|it| it.leader.is_some()),
    ));
    all.push((
        "every replica is in sync".to_owned(),
        shown().all(|it| it.in_sync.len() == it.replicas.len()),
    ));
    let moved = cluster
        .topics
        .iter()
        .flat_map(|topic| &topic.partitions)
        .any(Partition::is_moving);
    all.push(("no partition is being reassigned".to_owned(), !moved));
}

fn of_quorum(cluster: &Cluster, all: &mut Vec<(String, bool)>) {
    all.push((
        "the quorum has a leader with a majority".to_owned(),
        leaders(cluster).next().is_some(),
    ));
    for id in cluster.quorum.controllers.keys() {
        all.push((format!("controller {id} runs"), cluster.is_listening(*id)));
        all.push((format!("controller {id} keeps up"), keeps_up(cluster, *id)));
    }
}

/// Conditions that only metrics endpoints report.
fn add_metrics_conditions(cluster: &Cluster, watched: Watched, all: &mut Vec<(String, bool)>) {
    let deletes = cluster.faults.any(Fault::TopicDeletion).is_some();
    let counts = cluster.zookeeper_controller.is_some_and(|id| cluster.is_listening(id));
    all.push(("no topic is being deleted".to_owned(), !(deletes && counts)));
    if watched.quorum {
        let without = |fault| leaders(cluster).any(|(id, _)| !cluster.faults.has(id, fault));
        // A broker that returned to ZooKeeper mode stays registered and fenced, because it sends no heartbeats.
        let has_left = |id: &NodeId| {
            cluster
                .brokers
                .get(id)
                .is_some_and(|broker| broker.mode == Mode::Zookeeper)
        };
        let registered = cluster.quorum.registrations();
        let is_any_fenced = registered.iter().any(|(id, known)| known.fenced && !has_left(id));
        all.push(("no registered broker is fenced".to_owned(), !is_any_fenced));
        all.push((
            "the leader has no metadata errors".to_owned(),
            without(Fault::MetadataErrors),
        ));
        let is_behind = |(id, leader): (NodeId, &kraft_check::simulator::Controller)| {
            let end = leader.published.unwrap_or(0);
            let writes = leader.flag && cluster.version >= Version::V3_6 && cluster.quorum.is_migrated_at(end);
            writes && cluster.faults.has(id, Fault::WriteBehind) && end - 1 > BEHIND_MAX
        };
        all.push((
            "writes to ZooKeeper keep up".to_owned(),
            leaders(cluster).any(|leader| !is_behind(leader)),
        ));
    }
}

fn is_fenced(cluster: &Cluster, id: NodeId) -> bool {
    let by_quorum = cluster.zookeeper_controller.is_none();
    by_quorum && cluster.faults.has(id, Fault::Fenced)
}

/// Returns leader, epoch, voter and the time of the voter's last fetch.
pub(crate) fn fetches(cluster: &Cluster) -> Vec<(NodeId, i32, NodeId, u64)> {
    let of_leader = |(leader, knows): (NodeId, &kraft_check::simulator::Controller)| {
        let epoch = knows.leads.unwrap_or_default();
        let voters = cluster.quorum.controllers.keys().filter(move |id| **id != leader);
        let fetched: Vec<_> = voters
            .map(|id| (leader, epoch, *id, knows.followers.get(id).map_or(0, |it| it.fetched)))
            .collect();
        fetched.into_iter().chain([(leader, epoch, leader, 0)])
    };
    leaders(cluster).flat_map(of_leader).collect()
}
