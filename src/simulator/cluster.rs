//! The simulated cluster: its nodes, the actions of operators, and the state changes over time.
//! Time advances in steps of [`STEP_MS`].

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock};

use kafka_protocol::messages::metadata_response::MetadataResponseBroker;
use kafka_protocol::protocol::StrBytes;

use crate::kafka::model::SIMULATED_ID_PREFIX;
use crate::kafka::protocol;
use crate::probe::snapshot::{Endpoint, NodeId};
use crate::simulator::content::{self, Znodes};
use crate::simulator::fault::{Fault, Faults};
use crate::simulator::quorum::Quorum;
use crate::simulator::topics::{Life, Partition, Topic, initial_topics};
use crate::simulator::types::{MetadataSource, MigrationState, Mode, STEP_MS};
use crate::simulator::version::{KAFKA_4_LEVEL, Version};

/// Duration of the metadata migration once all brokers are ready.
const MIGRATION_MS: u64 = 1_000;
/// Time between two elections with [`Fault::EpochMoves`].
const EPOCH_MS: u64 = 1_000;
/// Time until the ZooKeeper session of a stopped broker expires.
const SESSION_MS: u64 = 3_000;
/// Time from a broker's first metadata update until its replicas are in sync.
const CATCH_UP_MS: u64 = 1_000;
/// How long the brokers have been running at the start of a simulation: 30 days.
const UPTIME_MS: u64 = 30 * 24 * 3_600_000;

/// The metadata cache of a broker.
#[derive(Debug)]
pub struct MetadataCache {
    pub source: MetadataSource,
    /// The live brokers.
    pub brokers: BTreeSet<NodeId>,
    pub topics: Arc<Vec<Topic>>,
    /// The broker list of the `Metadata` response. It is cached, because each of N brokers lists N brokers.
    pub(crate) listed: OnceLock<Vec<MetadataResponseBroker>>,
    /// The position of each topic, because a gate requests the settings of all of them.
    pub(crate) positions: OnceLock<BTreeMap<&'static str, usize>>,
}

#[derive(Debug, Clone)]
pub struct Broker {
    pub mode: Mode,
    pub up: bool,
    pub endpoint: Endpoint,
    pub rack: Option<String>,
    /// `None` until the first update after a start.
    pub metadata_cache: Option<Arc<MetadataCache>>,
    /// Until this time, a stopped broker still counts as alive.
    session_expiry: u64,
    /// When the replicas are in sync. `None` until the first metadata update.
    in_sync_from: Option<u64>,
    restarts: u32,
    /// When the process started.
    pub(crate) started: u64,
}

impl Broker {
    fn new(mode: Mode, endpoint: Endpoint, started: u64) -> Self {
        Self {
            mode,
            up: true,
            endpoint,
            rack: None,
            metadata_cache: None,
            session_expiry: 0,
            in_sync_from: None,
            restarts: 0,
            started,
        }
    }

    fn is_alive(&self, now: u64) -> bool {
        self.up || self.session_expiry > now
    }
}

#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "the conditions are independent")]
pub struct Cluster {
    /// Release of all nodes except those with [`Fault::OtherRelease`].
    pub version: Version,
    pub cluster_id: String,
    pub zookeeper_connect: String,
    /// Milliseconds since the Unix epoch, the same on every node.
    pub now: u64,
    /// All brokers, including stopped ones.
    pub brokers: BTreeMap<NodeId, Broker>,
    pub topics: Arc<Vec<Topic>>,
    /// The topics in ZooKeeper. Like those in the metadata log, they follow no election after the metadata migration.
    pub znodes: Arc<Znodes>,
    pub quorum: Quorum,
    /// `None` once the KRaft controllers have taken over.
    pub zookeeper_controller: Option<NodeId>,
    /// How often a broker has started with ZooKeeper.
    pub(crate) zookeeper_starts: usize,
    pub faults: Faults,
    pub life: Life,
    pub(crate) random: fastrand::Rng,
    /// Time skipped with [`Cluster::advance`], in addition to real time.
    pub(crate) skipped_ms: u64,
    /// Whether all nodes run Kafka 4.4.
    pub kafka_4: bool,
    /// Whether somebody has finalized the upgrade to Kafka 4.4, which also makes the quorum dynamic.
    pub(crate) is_dynamic: bool,
    /// Delays the metadata migration although all brokers are ready.
    pub migration_delayed: bool,
    /// Whether KRaft brokers keep the migration flag, as in some published procedures.
    pub kraft_keeps_flag: bool,
    /// When all brokers became ready for the metadata migration.
    ready_since: Option<u64>,
    /// The latest result of [`Cluster::settle_partitions`], and what it depends on.
    settled: Option<(Arc<Vec<Topic>>, ReplicaStates)>,
}

/// What the leaders and the in-sync replicas depend on, besides the topics.
#[derive(Debug, Clone, PartialEq, Eq)]
struct ReplicaStates {
    synced: BTreeSet<NodeId>,
    offline: BTreeSet<NodeId>,
    reassigning: Vec<NodeId>,
}

/// A cluster id with the length and the characters of a real one.
pub(crate) fn random_cluster_id(random: &mut fastrand::Rng) -> String {
    let id = protocol::uuid(random.u128(..).to_be_bytes());
    format!(
        "{SIMULATED_ID_PREFIX}{}",
        id.get(SIMULATED_ID_PREFIX.len()..).unwrap_or_default()
    )
}

impl Cluster {
    /// The cluster starts in ZooKeeper mode, with unformatted controllers.
    pub fn new(
        version: Version,
        brokers: impl IntoIterator<Item = (NodeId, Endpoint)>,
        controllers: impl IntoIterator<Item = (NodeId, Endpoint)>,
        now: u64,
        seed: u64,
    ) -> Self {
        let broker = |(id, endpoint)| {
            (
                id,
                Broker::new(Mode::Zookeeper, endpoint, now.saturating_sub(UPTIME_MS)),
            )
        };
        let brokers: BTreeMap<NodeId, Broker> = brokers.into_iter().map(broker).collect();
        let mut cluster = Self {
            version,
            cluster_id: random_cluster_id(&mut fastrand::Rng::with_seed(seed)),
            zookeeper_connect: "zookeeper.example:2181".to_owned(),
            now,
            topics: Arc::default(),
            znodes: Arc::default(),
            zookeeper_starts: brokers.len(),
            brokers,
            quorum: Quorum::new(controllers),
            zookeeper_controller: None,
            faults: Faults::default(),
            life: Life::default(),
            random: fastrand::Rng::with_seed(seed),
            skipped_ms: 0,
            kafka_4: false,
            is_dynamic: false,
            migration_delayed: false,
            kraft_keeps_flag: false,
            ready_since: None,
            settled: None,
        };
        cluster.heal_partitions();
        cluster.step();
        cluster
    }

    /// Advances the time, rounded down to whole steps of [`STEP_MS`].
    pub fn advance(&mut self, ms: u64) {
        self.skipped_ms += ms;
        self.advance_to(self.now.saturating_add(ms));
    }

    pub fn advance_to(&mut self, now: u64) {
        while self.now + STEP_MS <= now {
            self.now += STEP_MS;
            self.step();
        }
    }

    /// Restores the initial state: all brokers in ZooKeeper mode, all controllers unformatted.
    pub fn reset(&mut self) {
        (self.kafka_4, self.is_dynamic) = (false, false);
        self.remove_controllers(false);
        self.restart_brokers(Mode::Zookeeper);
        for broker in self.brokers.values_mut() {
            broker.started = self.now.saturating_sub(UPTIME_MS);
        }
        self.heal_partitions();
        self.step();
    }

    /// Resets all topics, with every replica in sync.
    fn heal_partitions(&mut self) {
        for broker in self.brokers.values_mut() {
            broker.in_sync_from = Some(self.now);
        }
        let ids: Vec<NodeId> = self.brokers.keys().copied().collect();
        self.set_topics(Arc::new(initial_topics(&ids)));
    }

    /// Replaces the topics. Call it only before the metadata migration.
    pub fn set_topics(&mut self, topics: Arc<Vec<Topic>>) {
        self.topics = topics;
        self.znodes = Arc::new(content::znodes(&self.topics));
    }

    pub fn stop(&mut self, id: NodeId) {
        if let Some(broker) = self.brokers.get_mut(&id) {
            broker.up = false;
            // A KRaft broker does a controlled shutdown. Otherwise the ZooKeeper session has to expire first.
            if broker.mode == Mode::Kraft {
                self.quorum.shut_down(id);
            } else {
                broker.session_expiry = self.now + SESSION_MS;
            }
        }
        self.quorum.stop(id);
    }

    pub fn restart_broker(&mut self, id: NodeId, mode: Mode) {
        if let Some(broker) = self.brokers.get_mut(&id) {
            let endpoint = broker.endpoint.clone();
            let rack = broker.rack.take();
            *broker = Broker {
                rack,
                restarts: broker.restarts + 1,
                ..Broker::new(mode, endpoint, self.now)
            };
            self.zookeeper_starts += usize::from(mode != Mode::Kraft);
        }
        self.zookeeper_controller.take_if(|controller| *controller == id);
    }

    pub fn restart_brokers(&mut self, mode: Mode) {
        let ids: Vec<NodeId> = self.brokers.keys().copied().collect();
        for id in ids {
            self.restart_broker(id, mode);
        }
    }

    pub fn start_controllers(&mut self) {
        self.restart_controllers(true);
    }

    pub fn restart_controllers(&mut self, flag: bool) {
        let ids: Vec<NodeId> = self.quorum.controllers.keys().copied().collect();
        for id in ids {
            self.restart_controller(id, flag);
        }
    }

    pub fn restart_controller(&mut self, id: NodeId, flag: bool) {
        self.quorum.restart(id, flag);
    }

    /// Stops the controllers and deletes the znodes `/controller` and `/migration`, so that a broker becomes the
    /// controller again.
    pub fn remove_controllers(&mut self, keep_data: bool) {
        self.quorum.remove(keep_data);
        self.ready_since = None;
    }

    /// The reassignment continues until [`Cluster::end_reassignment`].
    pub fn begin_reassignment(&mut self, topic: &str, index: usize, targets: &[NodeId]) {
        if let Some(partition) = self.partition(topic, index) {
            partition.begin_reassignment(targets);
        }
    }

    /// Completes the reassignment with all replicas in sync. Does nothing without an active controller.
    pub fn end_reassignment(&mut self, topic: &str, index: usize) {
        if self.active_controller().is_some()
            && let Some(partition) = self.partition(topic, index)
        {
            partition.end_reassignment();
            self.settle_partitions();
        }
    }

    fn partition(&mut self, topic: &str, index: usize) -> Option<&mut Partition> {
        let topics = Arc::make_mut(&mut self.topics);
        topics
            .iter_mut()
            .find(|candidate| candidate.name == topic)?
            .partitions
            .get_mut(index)
    }

    /// A KRaft broker opens its listener only after the quorum has accepted its registration.
    pub fn is_listening(&self, id: NodeId) -> bool {
        match self.brokers.get(&id) {
            Some(broker) => broker.up && (broker.mode != Mode::Kraft || broker.metadata_cache.is_some()),
            None => self.quorum.controllers.get(&id).is_some_and(|controller| controller.up),
        }
    }

    /// Whether ZooKeeper has a registration of this broker.
    pub fn has_session(&self, id: NodeId) -> bool {
        let is_registered = |broker: &Broker| broker.mode != Mode::Kraft && broker.is_alive(self.now);
        self.brokers.get(&id).is_some_and(is_registered)
    }

    /// A connection belongs to one process and ends when this number changes.
    pub(crate) fn restarts(&self, id: NodeId) -> u32 {
        let controller = self.quorum.controllers.get(&id).map(|controller| controller.restarts);
        self.brokers
            .get(&id)
            .map(|broker| broker.restarts)
            .or(controller)
            .unwrap_or_default()
    }

    pub(crate) fn reported_cluster_id(&self, id: NodeId) -> StrBytes {
        let is_other = self.faults.has(id, Fault::OtherCluster);
        if is_other {
            "another-cluster-by-fault".into()
        } else {
            self.cluster_id.clone().into()
        }
    }

    /// Value of `zookeeper.metadata.migration.enable`.
    pub(crate) fn migration_flag(&self, id: NodeId) -> bool {
        match self.brokers.get(&id) {
            Some(broker) => broker.mode == Mode::Migration || broker.mode == Mode::Kraft && self.kraft_keeps_flag,
            None => self
                .quorum
                .controllers
                .get(&id)
                .is_some_and(|controller| controller.flag),
        }
    }

    pub(crate) fn metadata_cache(&self, id: NodeId) -> Option<&Arc<MetadataCache>> {
        self.brokers.get(&id)?.metadata_cache.as_ref()
    }

    pub(crate) fn runs_kafka_4(&self, id: NodeId) -> bool {
        self.kafka_4 && !self.faults.has(id, Fault::OtherRelease)
    }

    /// The release of the node. A node with Kafka 4 counts as 3.9, whose requests it has in common.
    pub(crate) fn release(&self, id: NodeId) -> Version {
        if self.kafka_4 {
            return Version::V3_9;
        }
        if self.faults.has(id, Fault::OtherRelease) {
            self.version.neighbour()
        } else {
            self.version
        }
    }

    /// The highest `metadata.version` that the node supports.
    pub(crate) fn supported_level(&self, id: NodeId) -> i16 {
        if self.runs_kafka_4(id) {
            KAFKA_4_LEVEL
        } else {
            self.release(id).metadata_level()
        }
    }

    /// The lowest release, which determines the finalized `metadata.version`.
    pub(crate) fn lowest_release(&self) -> Version {
        self.faults
            .any(Fault::OtherRelease)
            .map_or(self.version, |id| self.version.min(self.release(id)))
    }

    /// Whether the KRaft controllers manage the ZooKeeper-based brokers. A quorum left over from an earlier attempt
    /// never does.
    pub(crate) fn is_kraft_controlled(&self) -> bool {
        self.quorum.state() == Some(MigrationState::Migration)
            && !self.quorum.stale
            && self.quorum.active().is_some_and(|leader| leader.flag)
    }

    /// The controller that elects partition leaders.
    pub(crate) fn active_controller(&self) -> Option<MetadataSource> {
        let quorum = self.quorum.active().map(|_| MetadataSource::Quorum);
        self.zookeeper_controller.map(MetadataSource::Broker).or(quorum)
    }

    /// The topics in the metadata log up to this offset. Empty before the metadata migration.
    pub(crate) fn topics_at(&self, end: i64) -> Arc<Vec<Topic>> {
        if self.quorum.is_migrated_at(end) {
            Arc::clone(&self.topics)
        } else {
            Arc::default()
        }
    }

    pub(crate) fn finalize_upgrade(&mut self) {
        self.is_dynamic = true;
        self.quorum.finalize(KAFKA_4_LEVEL);
    }

    /// The finalized `metadata.version`.
    /// Whether no higher `metadata.version` is supported by all nodes.
    pub fn has_highest_level(&self) -> bool {
        let mut nodes = self.brokers.keys().chain(self.quorum.controllers.keys());
        nodes.any(|id| self.supported_level(*id) <= self.finalized_level())
    }

    pub(crate) fn finalized_level(&self) -> i16 {
        if self.is_dynamic {
            KAFKA_4_LEVEL
        } else {
            // A node that returns with an older release doesn't lower the level in the log.
            self.lowest_release().metadata_level().max(self.quorum.log.image.level)
        }
    }

    fn step(&mut self) {
        let with = |fault| self.faults.with(fault).filter(|_| self.is_dynamic).collect();
        (self.quorum.not_added, self.quorum.new_disks) = (with(Fault::NotAdded), with(Fault::NewDisk));
        let level = self.lowest_release().metadata_level();
        (self.quorum.now, self.quorum.level) = (self.now, level);
        self.quorum.supported_level = if self.kafka_4 { KAFKA_4_LEVEL } else { level };
        if self.faults.any(Fault::NoLeader).is_some() {
            self.quorum
                .controllers
                .values_mut()
                .for_each(|controller| controller.leads = None);
        } else {
            self.quorum.elect(&mut self.random);
        }
        if let Some(id) = self.faults.any(Fault::EpochMoves)
            && self.now % EPOCH_MS < STEP_MS
        {
            self.quorum.force_election(id);
        }
        let observers = self
            .brokers
            .iter()
            .filter(|(_, broker)| broker.up && broker.mode != Mode::Zookeeper);
        let observers: Vec<NodeId> = observers.map(|(id, _)| *id).collect();
        self.quorum.fetch(&observers, &self.faults, &mut self.random);
        if self.quorum.active().is_some() {
            self.fence_brokers();
            self.register_brokers();
            self.quorum.register_controllers(&self.faults);
        }
        self.migrate_metadata();
        self.diverge();
        let has_quorum_metadata = |id| {
            self.metadata_cache(id)
                .is_some_and(|it| it.source == MetadataSource::Quorum)
        };
        if let Some(id) = self.faults.any(Fault::EarlyFinalization)
            && self.quorum.state() == Some(MigrationState::Migration)
            && self.brokers.keys().any(|id| has_quorum_metadata(*id))
        {
            self.quorum.restart(id, false);
            self.quorum.lead(id);
        }
        self.quorum.publish();
        self.elect_zookeeper_controller();
        self.settle_partitions();
        self.update_metadata_caches();
    }

    /// The leader fences registered brokers that no longer send heartbeats.
    fn fence_brokers(&mut self) {
        for (id, broker) in &self.brokers {
            let is_alive =
                (broker.up && self.quorum.is_current_process(*id, broker.restarts)) || broker.session_expiry > self.now;
            self.quorum.fence(*id, !is_alive || self.faults.has(*id, Fault::Fenced));
        }
    }

    /// The quorum rejects KRaft brokers until the metadata has been migrated.
    fn register_brokers(&mut self) {
        for (id, broker) in &self.brokers {
            let on_zookeeper = broker.mode == Mode::Migration;
            let is_accepted = match self.quorum.state() {
                Some(MigrationState::PreMigration) => on_zookeeper,
                Some(MigrationState::Migration) => true,
                Some(MigrationState::None | MigrationState::PostMigration) => !on_zookeeper,
                None => false,
            };
            let is_running = broker.up && broker.mode != Mode::Zookeeper;
            if is_running && is_accepted && !self.quorum.is_current_process(*id, broker.restarts) {
                let level = self.supported_level(*id);
                self.quorum
                    .register(*id, broker.restarts, on_zookeeper, &broker.endpoint, level);
            }
        }
    }

    /// Waits until every broker is running and registered. Stopped brokers count, because they own replicas.
    fn migrate_metadata(&mut self) {
        let is_ready = |(id, broker): (&NodeId, &Broker)| {
            broker.up && broker.mode == Mode::Migration && self.quorum.is_registered(*id, true)
        };
        let all_ready = self.quorum.state() == Some(MigrationState::PreMigration)
            && self.quorum.active().is_some_and(|leader| leader.flag)
            && self.brokers.iter().all(is_ready);
        self.ready_since = all_ready.then_some(self.ready_since.unwrap_or(self.now));
        if self.ready_since.is_some_and(|since| since + MIGRATION_MS <= self.now) && !self.migration_delayed {
            self.quorum.migrate_metadata(&self.topics);
            self.znodes = Arc::new(content::znodes(&self.topics));
        }
    }

    fn elect_zookeeper_controller(&mut self) {
        if self.quorum.is_migrated_at(i64::MAX) && !self.quorum.stale && !self.quorum.znodes_deleted {
            self.zookeeper_controller = None;
            return;
        }
        let is_eligible = |id: &NodeId| self.brokers.get(id).is_some_and(|it| it.up && it.mode != Mode::Kraft);
        let controller = self.zookeeper_controller.filter(is_eligible);
        self.zookeeper_controller = controller.or_else(|| self.brokers.keys().copied().find(is_eligible));
    }

    /// Updates leaders and in-sync replicas. Does nothing without an active controller.
    fn settle_partitions(&mut self) {
        if self.active_controller().is_none() {
            return;
        }
        let states = self.replica_states();
        // With 200,000 partitions, this function takes longer than a step, so the clock would never catch up.
        if let Some((topics, earlier)) = &self.settled
            && Arc::ptr_eq(topics, &self.topics)
            && *earlier == states
        {
            return;
        }
        let mut topics = (*self.topics).clone();
        for id in &states.reassigning {
            self.begin_endless_reassignment(*id, &mut topics);
        }
        for partition in topics.iter_mut().flat_map(|topic| &mut topic.partitions) {
            // The preferred leader lost its disk, and no other replica had all the data.
            let is_lost = partition
                .replicas
                .first()
                .is_some_and(|first| states.offline.contains(first));
            let synced = partition
                .replicas
                .iter()
                .copied()
                .filter(|id| !is_lost && states.synced.contains(id));
            partition.settle(&synced.collect::<Vec<_>>());
        }
        self.topics = Arc::new(topics);
        self.settled = Some((Arc::clone(&self.topics), states));
    }

    fn replica_states(&self) -> ReplicaStates {
        let brokers = self.brokers.keys().copied();
        ReplicaStates {
            synced: brokers.filter(|id| self.has_synced_replicas(*id)).collect(),
            offline: self.faults.with(Fault::Offline).collect(),
            reassigning: self.faults.with(Fault::Reassigning).collect(),
        }
    }

    /// Moves one partition off this broker, to a spare broker if there is one. The move never completes.
    fn begin_endless_reassignment(&self, id: NodeId, topics: &mut [Topic]) {
        if topics
            .iter()
            .flat_map(|topic| &topic.partitions)
            .any(|partition| partition.removing.contains(&id))
        {
            return;
        }
        let mut partitions = topics.iter_mut().flat_map(|topic| &mut topic.partitions);
        let movable = partitions.find(|partition| partition.replicas.contains(&id) && !partition.is_moving());
        let Some(partition) = movable else { return };
        let spare = self.brokers.keys().find(|other| !partition.replicas.contains(other));
        let targets = partition.replicas.iter().filter(|other| **other != id).chain(spare);
        let targets: Vec<NodeId> = targets.copied().collect();
        // There is no other broker to move the partition to.
        if !targets.is_empty() {
            partition.begin_reassignment(&targets);
        }
    }

    pub(crate) fn has_synced_replicas(&self, id: NodeId) -> bool {
        let is_synced =
            |broker: &Broker| broker.is_alive(self.now) && broker.in_sync_from.is_some_and(|from| from <= self.now);
        let is_fenced = self.zookeeper_controller.is_none() && self.faults.has(id, Fault::Fenced);
        self.brokers.get(&id).is_some_and(is_synced) && !is_fenced && !self.faults.has(id, Fault::UnderReplicated)
    }

    pub(crate) fn update_metadata_caches(&mut self) {
        let is_kraft_controlled = self.is_kraft_controlled();
        let has_leader = self.quorum.active().is_some();
        let quorum_cache = self.new_metadata_cache(MetadataSource::Quorum);
        let zookeeper_cache = self
            .zookeeper_controller
            .map(|id| self.new_metadata_cache(MetadataSource::Broker(id)));
        for (id, broker) in self.brokers.iter_mut().filter(|(_, broker)| broker.up) {
            let cache = match broker.mode {
                Mode::Kraft => (has_leader && self.quorum.is_registered(*id, false)).then_some(&quorum_cache),
                Mode::Migration if is_kraft_controlled => Some(&quorum_cache),
                Mode::Zookeeper | Mode::Migration => zookeeper_cache.as_ref(),
            };
            if let Some(cache) = cache {
                broker.metadata_cache = Some(Arc::clone(cache));
                broker.in_sync_from.get_or_insert(self.now + CATCH_UP_MS);
            }
        }
    }

    fn new_metadata_cache(&self, source: MetadataSource) -> Arc<MetadataCache> {
        let is_listed = |id: &NodeId, broker: &Broker| match source {
            MetadataSource::Quorum => {
                self.quorum.registrations().contains_key(id) && !self.faults.has(*id, Fault::Fenced)
            }
            MetadataSource::Broker(_) => broker.mode != Mode::Kraft,
        };
        let alive = self.brokers.iter().filter(|(_, broker)| broker.is_alive(self.now));
        let brokers = alive
            .filter(|(id, broker)| is_listed(id, broker))
            .map(|(id, _)| *id)
            .collect();
        let topics = match source {
            MetadataSource::Quorum => self.topics_at(i64::MAX),
            MetadataSource::Broker(_) => Arc::clone(&self.topics),
        };
        Arc::new(MetadataCache {
            source,
            brokers,
            topics,
            listed: OnceLock::new(),
            positions: OnceLock::new(),
        })
    }
}
