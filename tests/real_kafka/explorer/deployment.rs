//! The hosts of a cluster, and what their administrator knows about them without asking kraft-check.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::net::SocketAddr;
use std::time::Duration;
use std::{fs, io};

use super::layouts::{Layout, Origin};
use super::mistakes::WrongLine;
use crate::harness::lab::{Lab, ZOOKEEPER_IDS};
use crate::harness::polling::within;
use crate::harness::{ask, tally};

/// For what takes seconds on an idle machine. Only a fault uses it up.
pub(super) const PATIENCE: Duration = Duration::from_mins(2);
/// ZooKeeper refuses a broker until the session of its previous process has expired.
const STARTS_MAX: usize = 4;
/// With the default, a busy machine makes many answers unknown.
const REQUEST_TIMEOUT: &str = "--request-timeout=8s";
const MIGRATION_FLAG: &str = "zookeeper.metadata.migration.enable";

pub(super) struct Deployment {
    pub(super) lab: Lab,
    pub(super) layout: Layout,
    pub(super) secured_listeners: BTreeMap<i32, SocketAddr>,
    /// The flags that kraft-check needs for these listeners.
    pub(super) login: String,
    /// The controllers of a migration that has been decided on.
    pub(super) planned_controllers: BTreeMap<i32, SocketAddr>,
    pub(super) is_rolling_back: bool,
    /// Whether topics come and go during each question.
    pub(super) is_busy: bool,
    /// How many controllers were to get a new host.
    pub(super) new_addresses: i32,
    pub(super) frozen: BTreeSet<i32>,
    pub(super) lost_disks: BTreeSet<i32>,
    /// Brokers whose hosts were switched off and removed from every list.
    pub(super) vanished: BTreeSet<i32>,
    pub(super) wrong_line: Option<WrongLine>,
    /// Of the brokers, before the migration.
    pub(super) first_files: BTreeMap<i32, String>,
}

impl Deployment {
    pub(super) fn new(lab: Lab, layout: Layout) -> Self {
        Self {
            lab,
            layout,
            secured_listeners: BTreeMap::new(),
            login: String::new(),
            planned_controllers: BTreeMap::new(),
            is_rolling_back: false,
            is_busy: false,
            new_addresses: 0,
            frozen: BTreeSet::new(),
            lost_disks: BTreeSet::new(),
            vanished: BTreeSet::new(),
            wrong_line: None,
            first_files: BTreeMap::new(),
        }
    }

    /// Brokers and controllers.
    pub(super) fn nodes(&self) -> Vec<i32> {
        self.select(|id| !ZOOKEEPER_IDS.contains(&id))
    }

    pub(super) fn brokers(&self) -> Vec<i32> {
        self.select(|id| self.lab.listeners(id).0.is_some())
    }

    pub(super) fn controllers(&self) -> Vec<i32> {
        self.select(|id| self.lab.listeners(id).1.is_some())
    }

    pub(super) fn zookeeper_servers(&self) -> Vec<i32> {
        self.select(|id| ZOOKEEPER_IDS.contains(&id))
    }

    fn select(&self, is_wanted: impl Fn(i32) -> bool) -> Vec<i32> {
        self.lab.ids().into_iter().filter(|id| is_wanted(*id)).collect()
    }

    pub(super) fn is_up(&self, id: i32) -> bool {
        self.lab.is_running(id) && !self.frozen.contains(&id)
    }

    pub(super) fn live_brokers(&self) -> BTreeMap<i32, SocketAddr> {
        self.brokers()
            .into_iter()
            .filter(|id| self.is_up(*id))
            .map(|id| (id, self.lab.broker(id)))
            .collect()
    }

    /// Whether no broker responds. Without a quorum, a broker that has been started doesn't open its port.
    pub(super) fn is_deserted(&self) -> bool {
        self.live_brokers()
            .into_values()
            .all(|broker| ask::api_versions(broker).is_err())
    }

    pub(super) fn has_majority(&self, group: &[i32]) -> bool {
        2 * group.iter().filter(|id| self.is_up(**id)).count() > group.len()
    }

    /// Whether Kafka can notice that a broker has stopped or started. A broker does that until all have the migration
    /// flag.
    pub(super) fn has_controller(&self) -> bool {
        let needs_quorum =
            !self.has_left_controllers() && !self.brokers().iter().any(|id| self.is_before_migration(*id));
        (!needs_quorum || self.has_majority(&self.controllers())) && !self.lacks_zookeeper()
    }

    pub(super) fn lacks_zookeeper(&self) -> bool {
        self.brokers().into_iter().any(|id| self.is_on_zookeeper(id)) && !self.has_majority(&self.zookeeper_servers())
    }

    pub(super) fn phase(&self) -> &'static str {
        if self.brokers().into_iter().all(|id| self.is_before_migration(id)) {
            "ZooKeeper"
        } else if self.controllers().into_iter().any(|id| self.has_migration_flag(id)) {
            "migration"
        } else {
            "KRaft"
        }
    }

    /// From the first controller until the finalization.
    pub(super) fn can_roll_back(&self) -> bool {
        let controllers = self.controllers();
        !controllers.is_empty() && controllers.into_iter().all(|id| self.has_migration_flag(id))
    }

    pub(super) fn zookeeper_connect(&self) -> String {
        let mut lines = self.first_files.values().flat_map(|file| file.lines()).rev();
        lines
            .find_map(|line| line.strip_prefix("zookeeper.connect="))
            .expect("a ZooKeeper broker")
            .to_owned()
    }

    /// Whether a broker would have to hand over its partitions while the only controller stops.
    pub(super) fn stops_broker_with_only_voter(&self, nodes: &[i32]) -> bool {
        let [voter] = self.controllers()[..] else { return false };
        let is_in_charge =
            !self.has_left_controllers() && !self.brokers().iter().any(|id| self.is_before_migration(*id));
        is_in_charge && nodes.contains(&voter) && nodes.iter().any(|id| *id != voter && self.is_up(*id))
    }

    /// Whether one of these nodes is a controller that is down, as it would be during a rollback.
    pub(super) fn resembles_rollback(&self, nodes: &[i32]) -> bool {
        let controllers = self.controllers();
        nodes.iter().any(|id| controllers.contains(id) && !self.is_up(*id))
            && !self.has_majority(&controllers)
            && self.brokers().into_iter().all(|id| self.is_on_zookeeper(id))
    }

    /// Whether a rollback has stopped the controllers.
    pub(super) fn has_left_controllers(&self) -> bool {
        self.is_rolling_back && self.planned_controllers.is_empty()
    }

    /// While only some brokers are in migration mode, they forward changes to controllers that can't accept any.
    pub(super) fn accepts_changes(&self) -> bool {
        let are_before: Vec<bool> = self
            .brokers()
            .into_iter()
            .map(|id| self.is_before_migration(id))
            .collect();
        !are_before.contains(&false) || !are_before.contains(&true) && !self.has_left_controllers()
    }

    /// The last line counts, as in Java.
    pub(super) fn property(&self, id: i32, name: &str) -> Option<String> {
        let file = fs::read_to_string(self.lab.file(id)).ok()?;
        file.lines()
            .rev()
            .find_map(|line| Some(line.strip_prefix(name)?.strip_prefix('=')?.to_owned()))
    }

    pub(super) fn is_on_zookeeper(&self, id: i32) -> bool {
        self.property(id, "process.roles").is_none()
    }

    pub(super) fn is_before_migration(&self, broker: i32) -> bool {
        self.is_on_zookeeper(broker) && !self.has_migration_flag(broker)
    }

    pub(super) fn has_migration_flag(&self, id: i32) -> bool {
        self.property(id, MIGRATION_FLAG).is_some_and(|value| value == "true")
    }

    /// The address of a broker for kraft-check.
    fn client_address(&self, id: i32) -> SocketAddr {
        self.secured_listeners
            .get(&id)
            .copied()
            .unwrap_or_else(|| self.lab.broker(id))
    }

    /// For a question on the host of a broker, which knows no other node.
    pub(super) fn local_flags(&self, id: i32) -> String {
        format!("{REQUEST_TIMEOUT} -b {}{}", self.client_address(id), self.login)
    }

    /// What a config file of kraft-check would contain.
    pub(super) fn flags(&self) -> String {
        let brokers: Vec<i32> = self
            .brokers()
            .into_iter()
            .filter(|id| !self.vanished.contains(id))
            .collect();
        let addresses = join(brokers.iter().map(|id| self.client_address(*id)));
        let mut flags = format!("{REQUEST_TIMEOUT} -b {addresses}{}", self.login);
        let mut controllers = self.planned_controllers.clone();
        controllers.extend(self.controllers().into_iter().map(|id| (id, self.lab.controller(id))));
        let is_migrated = matches!(self.layout.origin, Origin::Zookeeper { .. });
        if !controllers.is_empty() && (is_migrated || self.layout.lists_controllers) {
            let _ = write!(
                flags,
                " -C {}",
                join(controllers.iter().map(|(id, address)| format!("{id}@{address}")))
            );
        }
        if !controllers.is_empty() && is_migrated {
            let _ = write!(flags, " --expect-brokers {}", join(brokers));
        }
        flags
    }

    /// Sends a change to the active controller, or to a broker that forwards it, until it succeeds.
    pub(super) fn administer<T>(&self, mut request: impl FnMut(SocketAddr) -> io::Result<T>) -> T {
        let brokers = self.live_brokers();
        let mut entries = brokers.values().cycle();
        let result = within(PATIENCE, || {
            let entry = *entries.next().expect("a running broker");
            let controller = ask::metadata_of(entry, [])?.controller_id.0;
            request(brokers.get(&controller).copied().unwrap_or(entry))
        });
        result.unwrap_or_else(|error| panic!("the cluster refuses a change: {error}"))
    }

    /// Like a service manager, which kills a process that ignores its signal.
    pub(super) fn stop(&mut self, ids: &[i32]) {
        for id in ids {
            if self.frozen.remove(id) {
                self.lab.kill(*id);
            }
        }
        self.lab.stop(ids);
    }

    pub(super) fn can_start(&self, id: i32) -> bool {
        let has_left = self.vanished.contains(&id) || self.has_left_controllers() && self.controllers().contains(&id);
        self.lab.ids().contains(&id) && !self.lab.is_running(id) && !has_left
    }

    pub(super) fn remove(&mut self, id: i32) {
        self.lab.forget(id);
        self.secured_listeners.remove(&id);
        for set in [&mut self.frozen, &mut self.lost_disks, &mut self.vanished] {
            set.remove(&id);
        }
    }

    /// The second step of a rollback.
    pub(super) fn leave_controllers(&mut self) {
        self.stop(&self.controllers());
        self.planned_controllers.clear();
    }

    /// The cluster can migrate again.
    pub(super) fn end_rollback(&mut self) {
        for id in &self.layout.controllers {
            fs::remove_dir_all(self.lab.data(*id)).expect("the data of a controller can be deleted");
        }
        self.planned_controllers.clear();
        (self.is_rolling_back, self.layout.rollback_steps) = (false, None);
    }

    /// Waits until the nodes serve requests. Like a service manager, it starts a node again that has exited.
    pub(super) fn await_ready(&mut self, ids: &[i32], limit: Duration) -> Result<(), String> {
        let mut starts: BTreeMap<i32, usize> = BTreeMap::new();
        within(limit, || {
            self.lab.reap();
            let Some(id) = ids.iter().copied().find(|id| !self.is_ready(*id)) else {
                return Ok(Ok(()));
            };
            if !self.lab.is_running(id) {
                let starts = starts.entry(id).or_insert(1);
                if *starts == STARTS_MAX {
                    return Ok(Err(format!(
                        "node {id} has exited {STARTS_MAX} times: {}",
                        self.last_error(id)
                    )));
                }
                tally::excuse("start of a node that has exited");
                *starts += 1;
                self.lab.start(id);
            }
            Err(format!(
                "node {id} isn't ready after {limit:?}: {}",
                self.last_error(id)
            ))
        })?
    }

    pub(super) fn is_ready(&self, id: i32) -> bool {
        let (broker, controller) = self.lab.listeners(id);
        let lists_itself = |broker| ask::metadata_of(broker, []).is_ok_and(|it| ask::broker_ids(&it).contains(&id));
        self.is_up(id) && controller.is_none_or(|it| ask::api_versions(it).is_ok()) && broker.is_none_or(lists_itself)
    }

    /// Returns when the other brokers have noticed that this broker is down. Without a controller, they never do.
    pub(super) fn await_absence(&self, id: i32) {
        if self.has_controller() {
            let omits = |broker| ask::metadata_of(broker, []).is_ok_and(|it| !ask::broker_ids(&it).contains(&id));
            // The step is valid without that, but tests less.
            _ = within(PATIENCE / 3, || {
                self.live_brokers().into_values().all(omits).then_some(()).ok_or(())
            });
        }
    }

    fn last_error(&self, id: i32) -> String {
        let log = String::from_utf8_lossy(&fs::read(self.lab.log(id)).unwrap_or_default()).into_owned();
        let is_cause = |line: &&str| !line.starts_with(['[', '\t']) && line.contains("Exception");
        log.lines()
            .rfind(is_cause)
            .unwrap_or("no exception in its log")
            .to_owned()
    }
}

pub(super) fn join(items: impl IntoIterator<Item = impl ToString>) -> String {
    items
        .into_iter()
        .map(|item| item.to_string())
        .collect::<Vec<_>>()
        .join(",")
}
