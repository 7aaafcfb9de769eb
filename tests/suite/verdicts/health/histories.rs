//! Health of random simulated clusters with operator actions, faults, partition movements, and lost or late frames.
//! Health is complete only if every condition held at some moment of its two probes.
//! A healthy cluster must be complete on the second attempt at the latest.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use kraft_check::probe::Plan;
use kraft_check::probe::pool::ConnectionPool;
use kraft_check::probe::snapshot::{Depth, Expected, NodeId, Probe, Snapshot};
use kraft_check::questions::health::cluster::health;
use kraft_check::questions::second_probe::confirmation_delay;
use kraft_check::report::{FindingStatus, Report, Verdict};
use kraft_check::simulator::{Cluster, Fault, FaultTarget, Faults, NodeFault, STEP_MS, SharedCluster, Version};
use support::random::number;
use support::simulated::{Simulated, Storm, cluster, health_plan, probe_at};
use tokio::time::sleep;

use crate::harness::health_truth::{Watched, fetches, has_no_topics, healthy, is_any_fenced};
use crate::harness::truth::{is_in_danger, is_left_over};
use crate::verdicts::migration::histories::{SETTLE_MS, heal, perform, run_with_paused_clock, try_random};

/// Without the last one: here, a node that stops is a random act of its own.
const LASTING_FAULTS: usize = Fault::ALL.len() - 1;
/// Number of histories in a full run.
const HISTORIES: u32 = 2_000;
/// Histories that once failed, some because of a bug in the expected state.
const OLD_SEEDS: [u64; 9] = [
    0,
    1,
    508_601,
    1_882_441_513_959_433,
    1_882_441_652_372_744,
    1_882_442_595_048_503,
    1_882_442_864_544_267,
    1_883_133_279_470_120,
    1_883_133_590_897_044,
];

struct History {
    seed: u64,
    random: fastrand::Rng,
    cluster: SharedCluster,
    network: Arc<ConnectionPool>,
    storm: Arc<Mutex<Storm>>,
    changes: Arc<AtomicU32>,
    plan: Plan,
    expected: Expected,
    told: Vec<String>,
}

impl History {
    fn new(seed: u64) -> Self {
        let mut random = fastrand::Rng::with_seed(seed);
        let version = Version::ALL[random.usize(0..Version::ALL.len())];
        let brokers = random.i32(1..=4);
        let controllers = [1, 3, 3][random.usize(0..3)];
        let storm = Arc::new(Mutex::new(Storm {
            percent: 0,
            random: random.fork(),
        }));
        let weather = Arc::clone(&storm);
        let cluster = SharedCluster::new(cluster(version, brokers, controllers, random.u64(..)));
        let network = Simulated::new(
            cluster.clone(),
            Box::new(move || weather.lock().expect("no storm panics").fate()),
        );
        let changes = Arc::clone(&network.changes);
        let network = Arc::new(ConnectionPool::new(network));
        let with_quorum = random.u8(0..8) > 0;
        let brokers: BTreeSet<NodeId> = (1..=brokers).collect();
        let controllers: BTreeSet<NodeId> = (3001..=3000 + controllers).filter(|_| with_quorum).collect();
        let plan = health_plan(&brokers, &controllers, random.u8(0..5) > 0);
        let declared = random.u8(0..4) > 0;
        let expected = Expected {
            brokers: declared.then_some(brokers),
            controllers: with_quorum.then_some(controllers),
            ..Expected::default()
        };
        let scrapes = plan.broker_metrics_url.is_some();
        let told = vec![format!("seed {seed}: Kafka {version}, {expected:?}, pages {scrapes}")];
        Self {
            seed,
            random,
            cluster,
            network,
            storm,
            changes,
            plan,
            expected,
            told,
        }
    }

    async fn run(mut self) {
        for _ in 0..self.random.u8(4..14) {
            let told = self.cluster.with(|cluster| act(cluster, &mut self.random));
            self.told.push(told);
            if self.random.u8(0..4) == 0 {
                let percent = [0, 0, 0, 10, 40][self.random.usize(0..5)];
                self.change_weather(percent);
                self.watch().await;
            }
        }
        self.change_weather(0);
        self.told.push("all faults end and all nodes respond".to_owned());
        self.cluster.with(|cluster| {
            cluster.faults = Faults::default();
            heal(cluster);
            let topics = Arc::clone(&cluster.topics);
            // Reassignments can't finish until the cluster has a controller.
            cluster.advance(SETTLE_MS);
            for topic in topics.iter() {
                (0..topic.partitions.len()).for_each(|index| cluster.end_reassignment(topic.name, index));
            }
            cluster.advance(SETTLE_MS);
        });
        self.watch().await;
        let (report, held) = self.watch().await;
        self.assert_nothing_is_withheld(&report, &held);
    }

    fn change_weather(&self, percent: u8) {
        self.storm.lock().expect("no storm panics").percent = percent;
        self.changes.fetch_add(1, Ordering::Relaxed);
    }

    fn watched(&self) -> Watched {
        Watched {
            declared: self.expected.brokers.is_some(),
            quorum: self.expected.controllers.is_some(),
            scrapes: self.plan.broker_metrics_url.is_some() && self.storm.lock().expect("no storm panics").percent == 0,
        }
    }

    /// Runs two probes as the program does, and compares health with the simulated state.
    async fn watch(&mut self) -> (Report, ObservedState) {
        let held = Arc::new(Mutex::new(ObservedState::new(&self.cluster, self.watched())));
        let task = {
            let held = Arc::clone(&held);
            let cluster = self.cluster.clone();
            let watched = self.watched();
            tokio::spawn(async move {
                loop {
                    sleep(Duration::from_millis(STEP_MS / 2)).await;
                    held.lock().expect("no sample panics").add(&cluster, watched);
                }
            })
        };
        let snapshot = |probes: Vec<Probe>, history: &Self| Snapshot {
            depth: Depth::Health,
            expected: history.expected.clone(),
            metric_names: Vec::new(),
            probes,
        };
        let mut seen = snapshot(vec![probe_at(&self.network, &self.plan).await], self);
        held.lock().expect("no sample panics").begin_second(&self.cluster);
        sleep(confirmation_delay(&seen).unwrap_or(Duration::from_secs(1))).await;
        seen.probes.push(probe_at(&self.network, &self.plan).await);
        task.abort();
        let mut held = held.lock().expect("no sample panics").clone();
        held.add(&self.cluster, self.watched());
        let report = health(&seen);
        if report.verdict == Verdict::Complete {
            assert!(
                held.denied.is_empty(),
                "health is complete, but these conditions never held: {:?}\n{}",
                held.denied,
                self.story()
            );
            let quorum = self.watched().quorum;
            assert!(
                !quorum || held.is_one_leader_fetched_from(),
                "health is complete, but not all voters kept fetching from one leader\n{}",
                self.story()
            );
        }
        self.told
            .push(format!("health is {}: {}", report.verdict.word(), report.summary));
        (report, held)
    }

    /// Health must be complete if the cluster is healthy and every node responds.
    fn assert_nothing_is_withheld(&self, report: &Report, held: &ObservedState) {
        let watched = self.watched();
        let excused = self.cluster.with(|cluster| {
            let all = cluster.brokers.keys().chain(cluster.quorum.controllers.keys());
            let is_silent = |id: &NodeId| !cluster.is_listening(*id);
            // The metadata log also shows fenced brokers, even without metrics endpoints.
            let is_fenced = is_any_fenced(cluster);
            is_in_danger(cluster)
                || is_left_over(cluster)
                || has_no_topics(cluster)
                || is_fenced
                || all.into_iter().any(is_silent)
        });
        let well = self
            .cluster
            .with(|cluster| healthy(cluster, watched).iter().all(|(_, is_so)| *is_so));
        if well && watched.quorum && held.denied.is_empty() && !excused {
            let fails = |finding_status| matches!(finding_status, FindingStatus::NotYet | FindingStatus::Unknown);
            let failing: Vec<String> = report
                .findings
                .iter()
                .filter(|it| fails(it.status))
                .map(kraft_check::report::Finding::message)
                .collect();
            assert_eq!(
                report.verdict,
                Verdict::Complete,
                "the cluster is healthy, but these checks fail: {failing:#?}\n{}",
                self.story()
            );
        }
    }

    fn story(&self) -> String {
        format!(
            "{}\nreproduce with KRAFT_CHECK_HEALTH_HISTORY={}",
            self.told.join("\n  "),
            self.seed
        )
    }
}

/// Times at which each voter fetched, by leader, epoch and voter.
type Fetched = BTreeMap<(NodeId, i32, NodeId), BTreeSet<u64>>;

#[derive(Clone)]
struct ObservedState {
    /// Conditions that held at no moment.
    denied: BTreeSet<String>,
    /// Fetches during the first probe, and after it.
    fetched: [Fetched; 2],
    /// Index of the current probe.
    probe: usize,
    voters: usize,
}

impl ObservedState {
    fn new(cluster: &SharedCluster, watched: Watched) -> Self {
        let denied = cluster
            .with(|cluster| healthy(cluster, watched))
            .into_iter()
            .map(|(name, _)| name)
            .collect();
        let voters = cluster.with(|cluster| cluster.quorum.controllers.len());
        let mut held = Self {
            denied,
            fetched: [Fetched::new(), Fetched::new()],
            probe: 0,
            voters,
        };
        held.add(cluster, watched);
        held
    }

    fn begin_second(&mut self, cluster: &SharedCluster) {
        // A leader elected at the end of the first probe counts for both probes.
        self.add_fetches(cluster);
        self.probe = 1;
        self.add_fetches(cluster);
    }

    fn add(&mut self, cluster: &SharedCluster, watched: Watched) {
        if !self.denied.is_empty() {
            for (name, _) in cluster
                .with(|cluster| healthy(cluster, watched))
                .into_iter()
                .filter(|(_, is_so)| *is_so)
            {
                self.denied.remove(&name);
            }
        }
        self.add_fetches(cluster);
    }

    fn add_fetches(&mut self, cluster: &SharedCluster) {
        for (leader, epoch, voter, at) in cluster.with(|cluster| fetches(cluster)) {
            self.fetched[self.probe]
                .entry((leader, epoch, voter))
                .or_default()
                .insert(at);
        }
    }

    /// True if one leader kept its epoch in both probes and every voter fetched from it in between.
    fn is_one_leader_fetched_from(&self) -> bool {
        let [first, second] = &self.fetched;
        let leaders: BTreeSet<(NodeId, i32)> = first.keys().map(|(leader, epoch, _)| (*leader, *epoch)).collect();
        let moved = |(leader, epoch, voter): &(NodeId, i32, NodeId), moments: &BTreeSet<u64>| {
            let before = first.get(&(*leader, *epoch, *voter)).and_then(BTreeSet::first);
            leader == voter || before.is_some_and(|before| moments.last() > Some(before))
        };
        leaders.into_iter().any(|(leader, epoch)| {
            let of_leader = second
                .iter()
                .filter(|((other, in_epoch, _), _)| (*other, *in_epoch) == (leader, epoch));
            of_leader.filter(|(key, moments)| moved(key, moments)).count() == self.voters
        })
    }
}

/// Applies a random change and returns its description.
fn act(cluster: &mut Cluster, random: &mut fastrand::Rng) -> String {
    let brokers: Vec<NodeId> = cluster.brokers.keys().copied().collect();
    let controllers: Vec<NodeId> = cluster.quorum.controllers.keys().copied().collect();
    let broker = brokers[random.usize(0..brokers.len())];
    let controller = controllers[random.usize(0..controllers.len())];
    let topic = ["audit", "orders", "payments"][random.usize(0..3)];
    match random.u8(0..10) {
        0..5 => {
            let act = random.u8(0..100);
            perform(act, cluster, random)
        }
        5..7 => {
            let (fault, target, _) = Fault::ALL[random.usize(0..LASTING_FAULTS)];
            let node = match target {
                FaultTarget::Brokers => broker,
                FaultTarget::Any => {
                    if random.bool() {
                        broker
                    } else {
                        controller
                    }
                }
                // A single controller always has a majority.
                FaultTarget::Controllers if fault == Fault::TwoLeaders && controllers.len() == 1 => {
                    return "no change: a single controller can't have two leaders".to_owned();
                }
                FaultTarget::Controllers => controller,
                FaultTarget::Strangers => return "no change: this test adds no brokers".to_owned(),
            };
            cluster.faults.add(NodeFault { node, fault });
            format!("{node} has {}", fault.name())
        }
        7 => {
            cluster.begin_reassignment(topic, random.usize(0..3), &[broker]);
            format!("a reassignment of {topic} to broker {broker} starts")
        }
        8 => {
            cluster.end_reassignment(topic, random.usize(0..3));
            format!("a reassignment of {topic} ends")
        }
        _ => {
            cluster.faults = Faults::default();
            cluster.advance(SETTLE_MS);
            "all faults end".to_owned()
        }
    }
}

fn run(seed: u64) {
    run_with_paused_clock(History::new(seed).run());
}

#[test]
fn health_is_correct_for_old_seeds() {
    OLD_SEEDS.into_iter().for_each(run);
}

#[test]
fn health_is_correct_in_random_histories() {
    if let Some(seed) = number("KRAFT_CHECK_HEALTH_HISTORY") {
        return run(seed);
    }
    try_random(HISTORIES, run);
}
