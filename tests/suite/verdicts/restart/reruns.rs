//! A playbook with the three lines of `docs/automation.md` breaks at some point, and then runs again unchanged.
//! `tests/real_kafka/loops/failed_starts.rs` does that on real hosts.

use std::collections::{BTreeMap, BTreeSet};

use kraft_check::engine::gate::Arguments;
use kraft_check::facts::subject::Subject;
use kraft_check::probe::snapshot::{Incarnation, NodeId, Snapshot, Waiver};
use kraft_check::questions::health::cluster::health;
use kraft_check::questions::health::node::node_health;
use kraft_check::questions::migration::complete::{Options, evaluate_with};
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::questions::{ask, rolling_restart};
use kraft_check::report::{Report, Verdict};
use kraft_check::simulator::{Cluster, Fault, Mode, NodeFault, Version};
use support::answers::printed_acceptances;
use support::random::sample;
use support::simulated::cluster;
use support::simulated::hosts::{has_process, on_host, subject};
use support::simulated::situations::{Addresses, BROKERS, CONTROLLERS, snapshot};

use crate::harness::gates::{gate, rollback, upgrade};
use crate::unknown::hidden::every_fault;
use crate::verdicts::restart::step_by_start::in_phase;

const PAUSE_MS: u64 = 10_000;
const QUESTIONS_MAX: usize = 12;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Step {
    /// The position in `STAGES`.
    Stage(usize),
    /// The mode to which the brokers return.
    Rollback(Mode),
    Upgrade,
    Restart,
}

/// Where the first run ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Break {
    BeforeStop,
    AfterStop,
    FailedStart,
    AfterStart,
    CrashAfterStep,
}

const BREAKS: [Break; 5] = [
    Break::BeforeStop,
    Break::AfterStop,
    Break::FailedStart,
    Break::AfterStart,
    Break::CrashAfterStep,
];

struct Play {
    step: Step,
    cluster: Cluster,
    /// What `--restarted-since` reads.
    former_processes: BTreeMap<NodeId, Incarnation>,
    /// The nodes whose running process the play has stopped.
    stopped: Vec<NodeId>,
    /// The values of `--accept` in all three lines.
    accepted: BTreeSet<Waiver>,
    log: Vec<String>,
}

impl Play {
    async fn new(step: Step, mut cluster: Cluster) -> Self {
        cluster.migration_delayed = false;
        if step == Step::Upgrade {
            cluster.kafka_4 = true;
            for node in BROKERS.into_iter().chain(CONTROLLERS) {
                let fault = Fault::OtherRelease;
                cluster.faults.add(NodeFault { node, fault });
            }
        }
        cluster.advance(PAUSE_MS);
        let mut play = Self {
            step,
            cluster,
            former_processes: BTreeMap::new(),
            stopped: Vec::new(),
            accepted: BTreeSet::new(),
            log: Vec::new(),
        };
        play.former_processes = rolling_restart::running_processes(&play.look().await);
        play
    }

    /// The play has no `--expect-brokers`.
    async fn look(&self) -> Snapshot {
        let snapshot = snapshot(&self.cluster, Addresses::All, None).await;
        let mut snapshot = snapshot.expect("a snapshot");
        snapshot.expected.brokers = None;
        snapshot.expected.any_order = true;
        snapshot.expected.accepted = self.accepted.clone();
        snapshot.expected.former_processes = self.former_processes.clone();
        snapshot
    }

    fn start(&self, cluster: &mut Cluster, id: NodeId) {
        cluster.faults.clear(id);
        match (self.step, cluster.brokers.get(&id).map(|broker| broker.mode)) {
            (Step::Stage(1), _) => cluster.restart_broker(id, Mode::Migration),
            (Step::Stage(2), _) => cluster.restart_broker(id, Mode::Kraft),
            (Step::Stage(_), _) => cluster.restart_controller(id, false),
            (Step::Rollback(mode), _) | (_, Some(mode)) => cluster.restart_broker(id, mode),
            (_, None) => cluster.restart_controller(id, cluster.quorum.controllers[&id].flag),
        }
    }

    fn with_started(&self, id: NodeId) -> Cluster {
        let mut cluster = self.cluster.clone();
        self.start(&mut cluster, id);
        cluster
    }

    fn line_before(&self, id: NodeId, snapshot: Snapshot) -> Report {
        let snapshot = &on_host(snapshot, id, &self.with_started(id), &self.cluster);
        let node = Some(subject(id));
        match self.step {
            Step::Stage(position) => gate(STAGES[position], node, snapshot),
            Step::Rollback(_) => rollback(node, snapshot),
            Step::Upgrade => upgrade("4.4".parse().ok(), node, snapshot),
            Step::Restart => {
                let arguments = Arguments {
                    nodes: Vec::from_iter(node),
                    ..Arguments::default()
                };
                ask(&rolling_restart::GATE, &arguments, snapshot)
            }
        }
    }

    /// Without a node, this is the line between two steps.
    fn line_after(&self, only: Option<Subject>, snapshot: &Snapshot) -> Report {
        match (self.step, only) {
            (Step::Stage(position), _) => {
                let with_health = true;
                evaluate_with(STAGES[position], Options { only, with_health }, snapshot)
            }
            (Step::Rollback(_), Some(node)) => node_health(node, snapshot),
            _ => health(snapshot),
        }
    }

    /// Like `--wait`.
    async fn wait(&mut self, line: impl Fn(&Self, Snapshot) -> Report) -> Verdict {
        for _ in 0..QUESTIONS_MAX {
            let report = line(self, self.look().await);
            self.log.push(report.summary.to_string());
            if report.verdict.is_yes() {
                return report.verdict;
            }
            assert_ne!(report.verdict, Verdict::Blocked, "{:#?}", self.log);
            self.cluster.advance(PAUSE_MS);
        }
        panic!("the play hangs: {:#?}", self.log);
    }

    async fn run(&mut self, order: &[NodeId], end: Option<(NodeId, Break)>) {
        for id in order.iter().copied() {
            let ends = |point| end == Some((id, point));
            if self.wait(|play, snapshot| play.line_before(id, snapshot)).await == Verdict::Done {
                continue;
            }
            if ends(Break::BeforeStop) {
                return;
            }
            self.stop(id, order);
            if ends(Break::AfterStop) {
                return;
            }
            if ends(Break::FailedStart) {
                return self.cluster.advance(6 * PAUSE_MS);
            }
            self.cluster = self.with_started(id);
            if CONTROLLERS.contains(&id) {
                // The simulator only registers a controller when time passes.
                self.cluster.advance(PAUSE_MS);
            }
            if ends(Break::AfterStart) {
                return;
            }
            let node = Some(subject(id));
            self.wait(|play, snapshot| play.line_after(node, &snapshot)).await;
            if ends(Break::CrashAfterStep) {
                return self.cluster.stop(id);
            }
        }
        if !matches!(self.step, Step::Rollback(_)) {
            self.wait(|play, snapshot| play.line_after(None, &snapshot)).await;
        }
    }

    fn stop(&mut self, id: NodeId, nodes: &[NodeId]) {
        let mut others = nodes.iter().filter(|other| **other != id);
        assert!(others.all(|it| self.cluster.is_listening(*it)), "{:#?}", self.log);
        if has_process(&self.cluster, id) {
            self.stopped.push(id);
            self.cluster.stop(id);
        } else if self
            .with_started(id)
            .brokers
            .get(&id)
            .is_some_and(|it| it.mode != Mode::Kraft)
        {
            assert!(!self.cluster.has_session(id), "NodeExists: {:#?}", self.log);
        }
    }
}

/// Each order of three nodes. An upgrade and an everyday restart also mix brokers and controllers.
fn orders(step: Step) -> Vec<Vec<NodeId>> {
    let positions = [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]];
    let order = |[a, b, c]: [usize; 3]| match step {
        Step::Stage(3) => vec![CONTROLLERS[a], CONTROLLERS[b], CONTROLLERS[c]],
        Step::Stage(_) | Step::Rollback(_) => vec![BROKERS[a], BROKERS[b], BROKERS[c]],
        Step::Upgrade | Step::Restart => {
            let mut nodes = [a, b, c].map(|it| [CONTROLLERS[it], BROKERS[it]]).concat();
            nodes.rotate_left(a);
            nodes
        }
    };
    positions.map(order).into()
}

async fn break_and_repeat(step: Step, cluster: &Cluster) {
    let orders = orders(step);
    let mut cases = Vec::new();
    for point in BREAKS {
        for order in &orders {
            cases.extend(order.iter().map(|id| (order, (*id, point))));
        }
    }
    for (order, end) in sample(&cases) {
        run_twice(step, cluster, order, *end).await;
    }
}

/// The second run must finish, and the two runs together must stop each node once.
async fn run_twice(step: Step, cluster: &Cluster, order: &[NodeId], end: (NodeId, Break)) {
    println!("{step:?}, {order:?}: {end:?}");
    let mut play = Play::new(step, cluster.clone()).await;
    play.run(order, Some(end)).await;
    play.run(order, None).await;
    assert_eq!(play.stopped, order, "{:#?}", play.log);
    assert!(order.iter().all(|id| play.cluster.is_listening(*id)));
}

fn created_in_kraft() -> Cluster {
    let mut cluster = cluster(Version::V3_9, 3, 3, 1);
    for id in CONTROLLERS {
        cluster.restart_controller(id, false);
    }
    for id in BROKERS {
        cluster.restart_broker(id, Mode::Kraft);
    }
    cluster.advance(6 * PAUSE_MS);
    cluster
}

#[tokio::test(start_paused = true)]
async fn migration_continues() {
    break_and_repeat(Step::Stage(1), &in_phase("quorum-up")).await;
    break_and_repeat(Step::Stage(2), &in_phase("metadata-copied")).await;
    break_and_repeat(Step::Stage(3), &in_phase("broker-3-on-kraft")).await;
}

/// Adds each acceptance that a gate prints to all three lines. Returns them, or `None` if a gate stays closed. A line
/// after an open gate must never hang.
async fn migrate_with_acceptances(cluster: Cluster) -> Option<BTreeSet<Waiver>> {
    let mut play = Play::new(Step::Stage(1), cluster).await;
    for (position, order) in [(1, BROKERS), (2, BROKERS), (3, CONTROLLERS)] {
        play.step = Step::Stage(position);
        for id in order {
            let mut report = play.line_before(id, play.look().await);
            for _ in 0..QUESTIONS_MAX {
                if !report.verdict.is_yes() {
                    play.accepted.extend(printed_acceptances(&report));
                    play.cluster.advance(PAUSE_MS);
                    report = play.line_before(id, play.look().await);
                }
            }
            if !report.verdict.is_yes() {
                return None;
            }
            play.stop(id, &order);
            play.cluster = play.with_started(id);
            play.cluster.advance(PAUSE_MS);
            play.wait(|play, snapshot| play.line_after(Some(subject(id)), &snapshot))
                .await;
        }
        play.wait(|play, snapshot| play.line_after(None, &snapshot)).await;
    }
    Some(play.accepted)
}

#[tokio::test(start_paused = true)]
async fn printed_acceptances_carry_to_the_end_of_the_migration() {
    let mut keeps_flag = in_phase("quorum-up");
    keeps_flag.kraft_keeps_flag = true;
    assert_eq!(
        migrate_with_acceptances(keeps_flag).await,
        Some([Waiver::Id("broker-flag-off")].into())
    );
    let mut faults = every_fault();
    // An early finalization only happens after the gate, so the line after the restart rightly ends the play.
    faults.retain(|(node, fault)| [1, 3001].contains(node) && *fault != Fault::EarlyFinalization);
    for (node, fault) in sample(&faults).copied() {
        let mut cluster = in_phase("quorum-up");
        cluster.faults.add(NodeFault { node, fault });
        println!("{node}={fault:?}");
        println!("{:?}", migrate_with_acceptances(cluster).await);
    }
}

#[tokio::test(start_paused = true)]
async fn rollback_continues() {
    break_and_repeat(Step::Rollback(Mode::Migration), &in_phase("again-all-on-kraft")).await;
    break_and_repeat(Step::Rollback(Mode::Zookeeper), &in_phase("controllers-removed")).await;
}

#[tokio::test(start_paused = true)]
async fn upgrade_continues() {
    break_and_repeat(Step::Upgrade, &in_phase("finalized")).await;
}

#[tokio::test(start_paused = true)]
async fn everyday_restart_continues() {
    break_and_repeat(Step::Restart, &in_phase("finalized")).await;
    break_and_repeat(Step::Restart, &in_phase("metadata-copied")).await;
}

/// While a broker is down, the state NONE doesn't prove that the cluster has never used ZooKeeper.
#[tokio::test(start_paused = true)]
async fn cluster_that_was_created_in_kraft_continues() {
    let order = [BROKERS, CONTROLLERS].concat();
    for step in [Step::Upgrade, Step::Restart] {
        run_twice(step, &created_in_kraft(), &order, (BROKERS[1], Break::FailedStart)).await;
    }
}
