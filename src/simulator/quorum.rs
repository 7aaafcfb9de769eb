//! The simulated controller quorum: elections, registrations, and the log position of each controller.
//! An isolated leader believes that it still leads until it learns about the new epoch.

use std::collections::{BTreeMap, BTreeSet};

use crate::kafka::protocol::{
    BrokerRegistrationChange, FETCH_MAX, Record, RegisterBroker, RegisterController, SnapshotId,
};
use crate::probe::snapshot::{Endpoint, NodeId};
use crate::simulator::fault::{Fault, Faults};
use crate::simulator::log::Log;
use crate::simulator::records;
use crate::simulator::topics::Topic;
use crate::simulator::types::{METADATA_VERSION, MigrationState, STEP_MS};

/// Time from the loss of the leader to the next election.
const ELECTION_MS: u64 = 1_500;
/// Time that a controller needs to load the log after a start.
const LOADING_MS: u64 = 1_000;
/// The leader drops an observer this long after its last fetch.
const OBSERVER_MS: u64 = 300_000;
/// Number of records between two snapshots. Real controllers take one every 20 MiB or every hour.
const SNAPSHOT_EVERY: i64 = 50;
/// `metadata.version` 3.7-IV0, which introduced controller registrations (KIP-919).
const WITH_CONTROLLERS: i16 = 15;

#[derive(Debug, Clone, Default)]
pub struct Controller {
    /// `zookeeper.metadata.migration.enable`.
    pub flag: bool,
    pub up: bool,
    /// Whether a network partition separates this controller from all other nodes.
    pub isolated: bool,
    pub endpoint: Endpoint,
    pub log_end: i64,
    /// Offset up to which the controller has applied the log. `None` while it loads the log.
    pub published: Option<i64>,
    /// Until this time, the controller fetches records but doesn't apply them.
    pub stale_until: u64,
    /// The epoch in which the controller leads or believes that it leads.
    pub leads: Option<i32>,
    /// Nodes that have fetched from this controller since its election.
    pub followers: BTreeMap<NodeId, Follower>,
    pub snapshot: Option<SnapshotId>,
    pub(crate) epoch: i32,
    pub(crate) restarts: u32,
    started: u64,
}

#[derive(Debug, Clone, Copy)]
pub struct Follower {
    /// The offset in the last fetch request.
    pub log_end: i64,
    pub fetched: u64,
    /// When the node last had the complete log.
    pub caught_up: u64,
}

#[derive(Debug, Clone, Default)]
pub struct Quorum {
    /// Every controller is a voter, unless a fault prevents it.
    pub controllers: BTreeMap<NodeId, Controller>,
    pub(crate) not_added: BTreeSet<NodeId>,
    /// These controllers don't vote, but their former directories still count for the majority.
    pub(crate) new_disks: BTreeSet<NodeId>,
    pub epoch: i32,
    /// Whether the log is left over from a migration that was rolled back.
    pub stale: bool,
    /// Whether `/controller` and `/migration` have been deleted since the controllers were stopped.
    pub znodes_deleted: bool,
    /// Number of records between two snapshots. Depending on its id, a controller waits for up to 75% more.
    pub snapshot_every: i64,
    /// Maximum number of bytes per fetch response. A larger first batch is still returned completely.
    pub fetch_max: usize,
    /// Controllers have deleted the records before this offset, and return their snapshot instead.
    pub log_start: i64,
    pub(crate) log: Log,
    /// The time of the current step, and the initial `metadata.version` of a new log.
    pub(crate) now: u64,
    pub(crate) level: i16,
    /// The highest `metadata.version` that the controllers support.
    pub(crate) supported_level: i16,
    leaderless_since: Option<u64>,
    /// Whether the brokers have discovered the current leader.
    leader_discovered: bool,
}

impl Controller {
    fn is_connected(&self) -> bool {
        self.up && !self.isolated
    }
}

impl Quorum {
    pub(crate) fn new(controllers: impl IntoIterator<Item = (NodeId, Endpoint)>) -> Self {
        let controllers = controllers
            .into_iter()
            .map(|(id, endpoint)| {
                (
                    id,
                    Controller {
                        endpoint,
                        ..Controller::default()
                    },
                )
            })
            .collect();
        Self {
            controllers,
            snapshot_every: SNAPSHOT_EVERY,
            fetch_max: FETCH_MAX,
            ..Self::default()
        }
    }

    /// The leader, if a majority of the controllers is connected.
    pub fn active(&self) -> Option<&Controller> {
        self.active_id().and_then(|id| self.controllers.get(&id))
    }

    pub fn active_id(&self) -> Option<NodeId> {
        let mut candidates = self.connected_voters();
        let (id, _) = candidates.find(|(_, controller)| controller.leads == Some(self.epoch))?;
        self.has_majority().then_some(id)
    }

    /// The migration state at the end of the log.
    pub fn state(&self) -> Option<MigrationState> {
        self.log.image.state
    }

    pub fn state_at(&self, end: i64) -> Option<MigrationState> {
        if end >= self.log.end() {
            self.state()
        } else {
            self.log.image_at(end).state
        }
    }

    /// Whether the metadata has been migrated at this offset.
    pub fn is_migrated_at(&self, end: i64) -> bool {
        matches!(
            self.state_at(end),
            Some(MigrationState::Migration | MigrationState::PostMigration)
        )
    }

    /// The registrations of all brokers, including stopped ones.
    pub fn registrations(&self) -> &BTreeMap<NodeId, RegisterBroker> {
        &self.log.image.brokers
    }

    /// The high watermark, based on what this leader knows about the voters. It is −1 if unknown.
    pub fn high_watermark(&self, leader: NodeId) -> i64 {
        let Some(controller) = self.controllers.get(&leader) else {
            return -1;
        };
        let follower = |id| controller.followers.get(id).filter(|_| !self.new_disks.contains(id));
        let follower_end = |id| follower(id).map_or(-1, |follower| follower.log_end);
        let ends = self.voters().map(|id| {
            if *id == leader {
                controller.log_end
            } else {
                follower_end(id)
            }
        });
        let mut ends: Vec<i64> = ends.collect();
        ends.sort_by(Ord::cmp);
        ends.get((ends.len() - 1) / 2).copied().unwrap_or(-1)
    }

    pub(crate) fn stop(&mut self, id: NodeId) {
        if let Some(controller) = self.controllers.get_mut(&id) {
            (controller.up, controller.leads) = (false, None);
        }
    }

    pub(crate) fn restart(&mut self, id: NodeId, flag: bool) {
        if let Some(controller) = self.controllers.get_mut(&id) {
            self.znodes_deleted = false;
            controller.up = true;
            controller.flag = flag;
            controller.published = None;
            controller.leads = None;
            controller.followers.clear();
            controller.started = self.now;
            controller.restarts += 1;
        }
    }

    pub(crate) fn remove(&mut self, keep_data: bool) {
        for controller in self.controllers.values_mut() {
            (controller.up, controller.leads) = (false, None);
            if !keep_data {
                (controller.log_end, controller.snapshot, controller.epoch) = (0, None, 0);
            }
        }
        self.znodes_deleted = true;
        self.stale = keep_data && self.state() == Some(MigrationState::Migration);
        if !keep_data {
            (self.log, self.log_start, self.epoch) = (Log::default(), 0, 0);
        }
    }

    fn connected(&self) -> impl Iterator<Item = (NodeId, &Controller)> {
        let connected = self
            .controllers
            .iter()
            .filter(|(_, controller)| controller.is_connected());
        connected.map(|(id, controller)| (*id, controller))
    }

    pub(crate) fn voters(&self) -> impl Iterator<Item = &NodeId> {
        self.controllers.keys().filter(|id| !self.not_added.contains(id))
    }

    fn connected_voters(&self) -> impl Iterator<Item = (NodeId, &Controller)> {
        self.connected()
            .filter(|(id, _)| !self.not_added.contains(id) && !self.new_disks.contains(id))
    }

    fn has_majority(&self) -> bool {
        self.connected_voters().count() * 2 > self.voters().count()
    }

    pub(crate) fn finalize(&mut self, level: i16) {
        self.append(vec![Record::FeatureLevel {
            name: METADATA_VERSION.to_owned(),
            level,
        }]);
    }

    /// Elects a random controller among those with the longest log.
    pub(crate) fn elect(&mut self, random: &mut fastrand::Rng) {
        if self.active_id().is_some() || !self.has_majority() {
            self.leaderless_since = None;
            return;
        }
        // The first election needs no delay, because there was no leader before.
        let since = *self
            .leaderless_since
            .get_or_insert(if self.epoch == 0 { 0 } else { self.now });
        if since + ELECTION_MS > self.now {
            return;
        }
        // Controllers that have just started are candidates only if there are no others.
        let rank = |controller: &Controller| (controller.started + ELECTION_MS <= since, controller.log_end);
        let highest = self.connected_voters().map(|(_, controller)| rank(controller)).max();
        let candidates = self
            .connected_voters()
            .filter(|(_, controller)| Some(rank(controller)) == highest);
        let candidates: Vec<NodeId> = candidates.map(|(id, _)| id).collect();
        if let Some(id) = random.choice(candidates) {
            self.leaderless_since = None;
            self.lead(id);
        }
    }

    /// Forces an election although there is a leader.
    pub fn force_election(&mut self, id: NodeId) {
        if self.active_id().is_some() && self.connected().any(|(other, _)| other == id) {
            self.lead(id);
        }
    }

    /// Starts a new epoch with this leader and writes its activation records.
    pub(crate) fn lead(&mut self, id: NodeId) {
        self.epoch += 1;
        self.leader_discovered = false;
        let epoch = self.epoch;
        let end = self.log.end();
        let state = self.state();
        let Some(flag) = self.controllers.get(&id).map(|controller| controller.flag) else {
            return;
        };
        // An isolated controller doesn't learn about the new epoch.
        for controller in self.controllers.values_mut().filter(|controller| !controller.isolated) {
            (controller.leads, controller.epoch) = (None, epoch);
        }
        for batch in records::activation(id, flag, state, self.level) {
            self.append(batch);
        }
        if flag && state == Some(MigrationState::None) {
            // The controller exits, because the log was created with the migration flag off.
            self.stop(id);
        } else if let Some(leader) = self.controllers.get_mut(&id) {
            (leader.leads, leader.log_end) = (Some(epoch), end);
            leader.followers.clear();
        }
    }

    /// Appends a no-op record and lets all connected nodes fetch the log.
    pub(crate) fn fetch(&mut self, observers: &[NodeId], faults: &Faults, random: &mut fastrand::Rng) {
        let Some(leader) = self.active_id() else { return };
        self.append(vec![Record::NoOp]);
        let now = self.now;
        let epoch = self.epoch;
        let end = self.log.end();
        let mut fetchers: Vec<NodeId> = self.connected().map(|(id, _)| id).filter(|id| *id != leader).collect();
        for (&id, controller) in self
            .controllers
            .iter_mut()
            .filter(|(_, controller)| controller.is_connected())
        {
            if id != leader && (faults.has(id, Fault::Lagging) || faults.has(id, Fault::NotFetching)) {
                continue;
            }
            (controller.log_end, controller.epoch) = (end, epoch);
            controller.leads = controller.leads.filter(|leads| *leads == epoch);
            // Controllers take their snapshots at different offsets.
            let last = controller.snapshot.map_or(0, |snapshot| snapshot.end_offset);
            let extra_records = self.snapshot_every / 4 * i64::from(id % 4);
            if end - last >= self.snapshot_every.saturating_add(extra_records) {
                controller.snapshot = Some(SnapshotId { end_offset: end, epoch });
            }
        }
        if std::mem::replace(&mut self.leader_discovered, true) {
            fetchers.extend(observers);
        }
        let voters: Vec<NodeId> = self.controllers.keys().copied().collect();
        let Some(leader) = self.controllers.get_mut(&leader) else {
            return;
        };
        for id in fetchers {
            let fetched = now.saturating_sub(random.u64(0..STEP_MS));
            let follower = Follower {
                log_end: end,
                fetched,
                caught_up: fetched,
            };
            match leader.followers.get_mut(&id) {
                // The node keeps fetching from the same offset and falls behind.
                Some(existing) if faults.has(id, Fault::Lagging) => existing.fetched = fetched,
                Some(_) if faults.has(id, Fault::NotFetching) => {}
                _ => {
                    leader.followers.insert(id, follower);
                }
            }
        }
        leader
            .followers
            .retain(|id, follower| voters.contains(id) || follower.fetched + OBSERVER_MS > now);
    }

    /// Controllers apply committed records once they have loaded the log and know a leader.
    pub(crate) fn publish(&mut self) {
        if self.active_id().is_none() {
            return;
        }
        for controller in self
            .controllers
            .values_mut()
            .filter(|controller| controller.is_connected())
        {
            let is_loaded = controller.started + LOADING_MS <= self.now && controller.stale_until <= self.now;
            if is_loaded || controller.leads == Some(self.epoch) {
                controller.published = Some(controller.log_end);
            }
        }
    }

    /// The controllers that have the whole log get the records at once.
    pub fn commit(&mut self, records: Vec<Record>) {
        let end = self.log.end();
        self.append(records);
        for controller in self
            .controllers
            .values_mut()
            .filter(|it| it.is_connected() && it.log_end == end)
        {
            controller.log_end = self.log.end();
            for follower in controller.followers.values_mut().filter(|it| it.log_end == end) {
                follower.log_end = controller.log_end;
            }
        }
        self.publish();
    }

    pub(crate) fn migrate_metadata(&mut self, topics: &[Topic]) {
        for batch in records::migration(topics, self.log.image.level) {
            self.append(batch);
        }
    }

    /// `level` is the highest `metadata.version` that the broker supports.
    pub(crate) fn register(&mut self, id: NodeId, restarts: u32, on_zookeeper: bool, endpoint: &Endpoint, level: i16) {
        // ZooKeeper-based brokers support only the version in inter.broker.protocol.version.
        let lowest = if on_zookeeper { level } else { 1 };
        let registration = RegisterBroker {
            id,
            epoch: self.log.end(),
            incarnation: records::uuid(id, restarts),
            is_migrating_zk_broker: on_zookeeper,
            endpoints: vec![records::listener("PLAINTEXT", endpoint)],
            features: vec![(METADATA_VERSION.to_owned(), lowest, level)],
            // A broker is fenced until its first heartbeat.
            fenced: true,
            in_controlled_shutdown: false,
            log_dirs: vec![records::uuid(id, u32::MAX)],
        };
        self.append(vec![Record::RegisterBroker(registration)]);
    }

    pub(crate) fn is_registered(&self, id: NodeId, on_zookeeper: bool) -> bool {
        self.registrations()
            .get(&id)
            .is_some_and(|broker| broker.is_migrating_zk_broker == on_zookeeper)
    }

    /// Whether the registration belongs to this process of the broker.
    pub(crate) fn is_current_process(&self, id: NodeId, restarts: u32) -> bool {
        self.registrations()
            .get(&id)
            .is_some_and(|broker| broker.incarnation == records::uuid(id, restarts))
    }

    pub(crate) fn fence(&mut self, id: NodeId, fenced: bool) {
        if self
            .registrations()
            .get(&id)
            .is_some_and(|broker| broker.fenced != fenced)
        {
            self.change_registration(BrokerRegistrationChange {
                id,
                fenced: Some(fenced),
                ..Default::default()
            });
        }
    }

    pub(crate) fn shut_down(&mut self, id: NodeId) {
        if self.active_id().is_some() {
            let in_controlled_shutdown = Some(true);
            self.change_registration(BrokerRegistrationChange {
                id,
                in_controlled_shutdown,
                ..Default::default()
            });
        }
    }

    fn change_registration(&mut self, change: BrokerRegistrationChange) {
        if let Some(epoch) = self.registrations().get(&change.id).map(|broker| broker.epoch) {
            self.append(vec![Record::BrokerRegistrationChange(BrokerRegistrationChange {
                epoch,
                ..change
            })]);
        }
    }

    /// Each process registers once, after it has loaded the log. A fault can change its address later.
    pub(crate) fn register_controllers(&mut self, faults: &Faults) {
        if self.log.image.level < WITH_CONTROLLERS {
            return;
        }
        let advertised = |id, controller: &Controller| {
            let own_name = || Endpoint {
                host: format!("host-{id}"),
                ..controller.endpoint.clone()
            };
            if faults.has(id, Fault::OtherAddress) {
                own_name()
            } else {
                controller.endpoint.clone()
            }
        };
        let registration = |(id, controller): (NodeId, &Controller)| RegisterController {
            id,
            incarnation: records::uuid(id, controller.restarts),
            zk_migration_ready: controller.flag && !faults.has(id, Fault::FlagOff),
            endpoints: vec![records::listener("CONTROLLER", &advertised(id, controller))],
            features: vec![(METADATA_VERSION.to_owned(), 1, self.supported_level)],
        };
        let loaded = self
            .connected()
            .filter(|(_, controller)| controller.started + LOADING_MS <= self.now);
        let mut registrations: Vec<RegisterController> = loaded.map(registration).collect();
        let known = &self.log.image.controllers;
        let is_known = |new: &RegisterController, old: &RegisterController| {
            old.incarnation == new.incarnation && old.endpoints == new.endpoints
        };
        registrations.retain(|new| !known.get(&new.id).is_some_and(|old| is_known(new, old)));
        for registration in registrations {
            self.append(vec![Record::RegisterController(registration)]);
        }
    }

    fn append(&mut self, records: Vec<Record>) {
        self.log.append(self.epoch, self.now, records);
    }
}
