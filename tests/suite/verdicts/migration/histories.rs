//! Random simulated clusters with restarts, elections, partitions, operator mistakes, and lost or late frames.
//! A stage is complete only if each condition held at some moment of the probe. Blocked requires real danger.
//! Once all conditions hold and every node responds, the stage is complete within two probes.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use kraft_check::probe::Plan;
use kraft_check::probe::pool::ConnectionPool;
use kraft_check::probe::snapshot::{Depth, Expected, NodeId, Probe, Snapshot};
use kraft_check::questions::migration::complete::evaluate_stages;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::questions::second_probe::confirmation_delay;
use kraft_check::report::{Report, Verdict};
use kraft_check::simulator::{Cluster, Mode, STEP_MS, SharedCluster, Version};
use support::random::{cases, number, seed};
use support::simulated::{Simulated, Storm, cluster, plan, probe_at};
use tokio::time::sleep;

use crate::harness::truth::{conditions, is_in_danger, is_left_over};

/// Number of histories in a full run.
const HISTORIES: u32 = 8_000;
/// Histories that once failed, or that cover an important case.
const OLD_SEEDS: [u64; 8] = [
    0,
    1,
    2,
    3,
    1_882_427_055_170_477,
    1_882_427_055_237_484,
    1_882_429_111_412_215,
    1_886_249_275_097_260,
];
/// Time that an undisturbed cluster needs to settle, in milliseconds.
pub(crate) const SETTLE_MS: u64 = 20_000;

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
        let fate = move || weather.lock().expect("no storm panics").fate();
        let network = Simulated::new(cluster.clone(), Box::new(fate));
        let changes = Arc::clone(&network.changes);
        let network = Arc::new(ConnectionPool::new(network));
        let brokers: BTreeSet<NodeId> = (1..=brokers).collect();
        let controllers: BTreeSet<NodeId> = (3001..=3000 + controllers).collect();
        let with_pages = random.u8(0..5) > 0;
        let declared = random.u8(0..4) > 0;
        let plan = plan(&brokers, &controllers, with_pages);
        let expected = Expected {
            brokers: declared.then_some(brokers),
            controllers: Some(controllers),
            ..Expected::default()
        };
        let told = vec![format!(
            "seed {seed}: Kafka {version}, {expected:?}, pages {with_pages}"
        )];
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
        for _ in 0..self.random.u8(6..24) {
            let act = self.random.u8(0..100);
            let told = self.cluster.with(|cluster| perform(act, cluster, &mut self.random));
            self.told.push(told);
            if self.random.bool() {
                let percent = [0, 0, 10, 40, 80][self.random.usize(0..5)];
                self.change_weather(percent);
                self.watch().await;
            }
        }
        self.change_weather(0);
        self.told.push("all nodes respond".to_owned());
        self.cluster.with(|cluster| {
            heal(cluster);
            cluster.advance(SETTLE_MS);
        });
        let first = self.watch().await;
        sleep(Duration::from_secs(5)).await;
        let second = self.watch().await;
        self.assert_nothing_is_withheld(&first, &second);
    }

    fn change_weather(&self, percent: u8) {
        self.storm.lock().expect("no storm panics").percent = percent;
        self.changes.fetch_add(1, Ordering::Relaxed);
    }

    /// Runs a second probe if a guard requires it, as the program does.
    /// Compares every verdict with the simulated state.
    async fn watch(&mut self) -> Vec<Report> {
        let (first, mut held) = self.probe().await;
        let snapshot = |probes: Vec<Probe>, history: &Self| Snapshot {
            depth: Depth::Stage,
            expected: history.expected.clone(),
            metric_names: Vec::new(),
            probes,
        };
        let mut seen = snapshot(vec![first], self);
        let mut danger = held.danger;
        if let Some(delay) = confirmation_delay(&seen) {
            sleep(delay).await;
            let (second, later) = self.probe().await;
            danger &= later.danger;
            seen.probes.push(second);
            held = later;
        }
        let reports = evaluate_stages(&seen);
        for (report, denied) in reports.iter().zip(&held.denied) {
            let verdict = report.verdict;
            if verdict == Verdict::Complete {
                assert!(
                    denied.is_empty(),
                    "{} is complete, but these conditions never held: {denied:?}\n{}",
                    report.subject_id(),
                    self.story()
                );
                let misled = held.left_over && report.subject_id() == "brokers-in-migration" && held.calm;
                assert!(
                    !misled,
                    "complete, although the quorum is left over from an earlier attempt\n{}",
                    self.story()
                );
            }
            if verdict == Verdict::Blocked {
                assert!(
                    danger,
                    "{} is blocked, but the cluster is not in danger: {}\n{}",
                    report.subject_id(),
                    report.summary,
                    self.story()
                );
            }
        }
        reports
    }

    async fn probe(&mut self) -> (Probe, ObservedState) {
        let declared = self.expected.brokers.is_some();
        let sampled = Arc::new(Mutex::new(ObservedState::new(&self.cluster, declared)));
        let task = {
            let sampled = Arc::clone(&sampled);
            let cluster = self.cluster.clone();
            tokio::spawn(async move {
                loop {
                    sleep(Duration::from_millis(STEP_MS / 2)).await;
                    sampled.lock().expect("no sample panics").add(&cluster, declared);
                }
            })
        };
        let probe = probe_at(&self.network, &self.plan).await;
        task.abort();
        let mut held = sampled.lock().expect("no sample panics").clone();
        held.add(&self.cluster, declared);
        held.calm = self.storm.lock().expect("no storm panics").percent == 0;
        (probe, held)
    }

    /// A stage must be complete in the second probe if its conditions hold and every node responds.
    fn assert_nothing_is_withheld(&self, first: &[Report], second: &[Report]) {
        let answers = self.cluster.with(|cluster| {
            let all = cluster.brokers.keys().chain(cluster.quorum.controllers.keys());
            all.copied().all(|id| cluster.is_listening(id))
        });
        if self.plan.scrapes.is_empty() || !answers {
            return;
        }
        let (danger, left_over) = self
            .cluster
            .with(|cluster| (is_in_danger(cluster), is_left_over(cluster)));
        let declared = self.expected.brokers.is_some();
        for (first, second) in first.iter().zip(second) {
            let holds = self.cluster.with(|cluster| {
                conditions(first.subject_id(), cluster, declared)
                    .iter()
                    .all(|(_, holds)| *holds)
            });
            // Before 3.6, no signal shows whether the list of discovered brokers is complete.
            let told = declared
                || self.cluster.with(|cluster| cluster.version >= Version::V3_6)
                || !["brokers-migrated", "finalized"].contains(&first.subject_id());
            let complete = [first, second].map(|report| report.verdict == Verdict::Complete);
            let excused = danger || left_over || !told;
            if holds && !excused {
                assert!(
                    complete[1],
                    "{} should be complete: {}\n{}",
                    first.subject_id(),
                    second.summary,
                    self.story()
                );
            }
        }
    }

    fn story(&self) -> String {
        format!(
            "{}\nreproduce with KRAFT_CHECK_HISTORY={}",
            self.told.join("\n  "),
            self.seed
        )
    }
}

#[derive(Clone)]
struct ObservedState {
    /// Conditions that held at no moment, by stage.
    denied: Vec<BTreeSet<String>>,
    /// True if the cluster was in danger at any moment.
    danger: bool,
    left_over: bool,
    /// True if no frame was lost or late.
    calm: bool,
}

impl ObservedState {
    fn new(cluster: &SharedCluster, declared: bool) -> Self {
        let all = |stage: &str| {
            let names = cluster.with(|cluster| conditions(stage, cluster, declared));
            names.into_iter().map(|(name, _)| name).collect()
        };
        let denied = STAGES.iter().map(|stage| all(stage.id)).collect();
        let mut held = Self {
            denied,
            danger: false,
            left_over: true,
            calm: false,
        };
        held.add(cluster, declared);
        held
    }

    fn add(&mut self, cluster: &SharedCluster, declared: bool) {
        cluster.with(|cluster| {
            for (stage, denied) in STAGES
                .iter()
                .zip(&mut self.denied)
                .filter(|(_, denied)| !denied.is_empty())
            {
                for (name, _) in conditions(stage.id, cluster, declared)
                    .iter()
                    .filter(|(_, holds)| *holds)
                {
                    denied.remove(name);
                }
            }
            self.danger |= is_in_danger(cluster);
            self.left_over &= is_left_over(cluster);
        });
    }
}

/// Changes the cluster, usually by the next step of the procedure, and returns a description.
pub(crate) fn perform(act: u8, cluster: &mut Cluster, random: &mut fastrand::Rng) -> String {
    let brokers: Vec<NodeId> = cluster.brokers.keys().copied().collect();
    let controllers: Vec<NodeId> = cluster.quorum.controllers.keys().copied().collect();
    let broker = brokers[random.usize(0..brokers.len())];
    let controller = controllers[random.usize(0..controllers.len())];
    let mode = [Mode::Zookeeper, Mode::Migration, Mode::Kraft][random.usize(0..3)];
    let flag = random.bool();
    match act {
        0..45 => next_step(cluster),
        45..50 => previous_step(cluster),
        50..58 => {
            cluster.restart_broker(broker, mode);
            format!("broker {broker} is restarted in {mode:?}")
        }
        58..64 => {
            cluster.restart_controller(controller, flag);
            format!("controller {controller} is restarted, flag {flag}")
        }
        64..68 => {
            let id = if flag { broker } else { controller };
            cluster.stop(id);
            format!("{id} is stopped")
        }
        68..72 => with_controller(
            cluster,
            controller,
            |it| it.isolated ^= true,
            "is isolated or reconnected",
        ),
        72..75 => {
            let until = cluster.now + random.u64(0..20_000);
            with_controller(cluster, controller, |it| it.stale_until = until, "returns stale data")
        }
        75 => {
            cluster.remove_controllers(true);
            "the controllers are stopped and keep their data".to_owned()
        }
        76 => {
            cluster.remove_controllers(false);
            // If the brokers kept running, only metrics would show that the new quorum doesn't know them.
            for id in brokers {
                if cluster.brokers[&id].mode == Mode::Kraft {
                    cluster.stop(id);
                }
            }
            "the controllers are removed, and the KRaft brokers stopped".to_owned()
        }
        77..80 => {
            heal(cluster);
            "all nodes are started and reconnected".to_owned()
        }
        _ => {
            let ms = random.u64(0..SETTLE_MS);
            cluster.advance(ms);
            format!("{ms} ms pass")
        }
    }
}

fn with_controller(
    cluster: &mut Cluster,
    id: NodeId,
    change: impl FnOnce(&mut kraft_check::simulator::Controller),
    what: &str,
) -> String {
    change(cluster.quorum.controllers.get_mut(&id).expect("a controller"));
    format!("controller {id} {what}")
}

fn next_step(cluster: &mut Cluster) -> String {
    let down: Vec<NodeId> = cluster
        .quorum
        .controllers
        .iter()
        .filter(|(_, controller)| !controller.up)
        .map(|(id, _)| *id)
        .collect();
    if !down.is_empty() {
        for id in &down {
            cluster.restart_controller(*id, true);
        }
        return format!("controllers {down:?} are started with the flag");
    }
    let in_mode = |cluster: &Cluster, mode| {
        cluster
            .brokers
            .iter()
            .find(|(_, it)| it.mode == mode)
            .map(|(id, _)| *id)
    };
    if let Some(id) = in_mode(cluster, Mode::Zookeeper) {
        cluster.restart_broker(id, Mode::Migration);
        return format!("broker {id} is restarted with the flag");
    }
    if let Some(id) = in_mode(cluster, Mode::Migration) {
        cluster.advance(5_000);
        cluster.restart_broker(id, Mode::Kraft);
        return format!("broker {id} is restarted in KRaft mode");
    }
    let flagged = cluster
        .quorum
        .controllers
        .iter()
        .find(|(_, controller)| controller.flag)
        .map(|(id, _)| *id);
    if let Some(id) = flagged {
        cluster.restart_controller(id, false);
        return format!("controller {id} is restarted without the flag");
    }
    "there is nothing left to do".to_owned()
}

/// The next step of the rollback.
fn previous_step(cluster: &mut Cluster) -> String {
    let in_mode = |cluster: &Cluster, mode| {
        cluster
            .brokers
            .iter()
            .find(|(_, it)| it.mode == mode)
            .map(|(id, _)| *id)
    };
    if let Some(id) = in_mode(cluster, Mode::Kraft) {
        cluster.restart_broker(id, Mode::Migration);
        return format!("broker {id} is restarted back in migration mode");
    }
    cluster.remove_controllers(false);
    if let Some(id) = in_mode(cluster, Mode::Migration) {
        cluster.restart_broker(id, Mode::Zookeeper);
        return format!("the controllers are removed, and broker {id} is back on ZooKeeper");
    }
    "the controllers are removed".to_owned()
}

pub(crate) fn heal(cluster: &mut Cluster) {
    for controller in cluster.quorum.controllers.values_mut() {
        controller.isolated = false;
        controller.stale_until = 0;
    }
    let down: Vec<(NodeId, bool)> = cluster
        .quorum
        .controllers
        .iter()
        .filter(|(_, it)| !it.up)
        .map(|(id, it)| (*id, it.flag))
        .collect();
    for (id, flag) in down {
        cluster.restart_controller(id, flag);
    }
    let down: Vec<(NodeId, Mode)> = cluster
        .brokers
        .iter()
        .filter(|(_, it)| !it.up)
        .map(|(id, it)| (*id, it.mode))
        .collect();
    for (id, mode) in down {
        cluster.restart_broker(id, mode);
    }
}

fn run(seed: u64) {
    run_with_paused_clock(History::new(seed).run());
}

pub(crate) fn run_with_paused_clock(history: impl Future<Output = ()>) {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_time()
        .start_paused(true)
        .build();
    runtime.expect("an event loop").block_on(history);
}

/// Runs random histories on every core. `full` is their number in a full run.
pub(crate) fn try_random(full: u32, run: impl Fn(u64) + Sync) {
    let first = seed() << 20;
    let count = u64::from(cases(full));
    println!("{count} histories, starting with seed {first}");
    let threads = std::thread::available_parallelism().map_or(1, usize::from);
    std::thread::scope(|scope| {
        for thread in 0..threads {
            let run = &run;
            scope.spawn(move || (first..first + count).skip(thread).step_by(threads).for_each(run));
        }
    });
}

#[test]
fn verdicts_are_correct_for_old_seeds() {
    OLD_SEEDS.into_iter().for_each(run);
}

#[test]
fn verdicts_are_correct_in_random_histories() {
    if let Some(seed) = number("KRAFT_CHECK_HISTORY") {
        return run(seed);
    }
    try_random(HISTORIES, run);
}
