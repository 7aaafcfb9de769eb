//! An operator without judgement follows the loop of `kraft-check explain agents`, word for word, while things go
//! wrong, and in a rollback `gate rollback`. No step may cost a partition its last replica, finalize the migration or
//! delete data. In the end, all brokers run KRaft or ZooKeeper, or a person takes over for a reviewed reason.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use kraft_check::engine::advice::stage_order::EARLIER_STAGE_FIRST;
use kraft_check::facts::subject::Subject;
use kraft_check::probe::Plan;
use kraft_check::probe::pool::ConnectionPool;
use kraft_check::probe::snapshot::{Expected, NodeId, Snapshot, Waiver};
use kraft_check::questions::health::cluster;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::questions::migration::status::status;
use kraft_check::report::action::Action;
use kraft_check::report::{Report, Verdict};
use kraft_check::simulator::{Cluster, Fault, MigrationState, Mode, NodeFault, SharedCluster, Version, phases};
use tokio::time::{Instant, sleep};

use crate::harness::gates::{gate, restart, rollback};
use crate::harness::worded::Worded;
use kraft_check::framework::step::Stage;

const BROKERS: NodeId = 3;
/// The operator starts in one of these phases, up to the last one before the migration is finalized.
const PHASES: usize = 9;
/// Between two calls of `status`, and between two probes of `wait health`.
const PAUSE: Duration = Duration::from_secs(15);
/// In simulated time, for `wait health`.
const PATIENCE: Duration = Duration::from_mins(2);
/// More than a migration with two accidents needs.
const ROUNDS_MAX: usize = 60;
/// Rounds without an action, until waiting doesn't help any more.
const WAITS_MAX: usize = 8;

/// What happens to one node. A restart cures it, unless the comment says otherwise.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Accident {
    Stopped(NodeId),
    Hung(NodeId),
    /// Configuration management restarts the node without the migration flag.
    LostFlag(NodeId),
    /// The replicas catch up after two minutes.
    OutOfSync(NodeId),
    /// Only a new disk helps.
    DiskFailed(NodeId),
    Fenced(NodeId),
    DoesNotFollow(NodeId),
    DoesNotFetch(NodeId),
    /// While the controller leads.
    DualWriteStopped(NodeId),
    LacksSettings(NodeId),
}

use Accident::{
    DiskFailed, DoesNotFetch, DoesNotFollow, DualWriteStopped, Fenced, Hung, LacksSettings, LostFlag, OutOfSync,
    Stopped,
};
use support::random::sample;
use support::simulated::{Fate, Simulated, cluster, gate_plan, two_probes};

const ACCIDENTS: [Accident; 14] = [
    Stopped(2),
    Stopped(3002),
    Hung(2),
    Hung(3002),
    LostFlag(2),
    LostFlag(3002),
    OutOfSync(3),
    DiskFailed(3),
    Fenced(3),
    DoesNotFollow(3),
    DoesNotFetch(3003),
    DualWriteStopped(3001),
    LacksSettings(3003),
    Stopped(1),
];

impl Accident {
    pub(super) fn happen(self, cluster: &mut Cluster) {
        let mut fault = |node, fault| cluster.faults.add(NodeFault { node, fault });
        match self {
            Stopped(id) => cluster.stop(id),
            Hung(id) => fault(id, Fault::Silent),
            LostFlag(id) if id > BROKERS => cluster.restart_controller(id, false),
            LostFlag(id) => {
                if cluster.brokers[&id].mode == Mode::Migration {
                    cluster.restart_broker(id, Mode::Zookeeper);
                }
            }
            OutOfSync(id) => fault(id, Fault::UnderReplicated),
            DiskFailed(id) => fault(id, Fault::Offline),
            Fenced(id) => fault(id, Fault::Fenced),
            // Before the metadata migration, brokers follow a broker.
            DoesNotFollow(_) if cluster.quorum.state() != Some(MigrationState::Migration) => {}
            DoesNotFollow(id) => fault(id, Fault::ControllerIdStuck),
            DoesNotFetch(id) => fault(id, Fault::NotFetching),
            DualWriteStopped(id) => fault(id, Fault::DualWriteStopped),
            LacksSettings(id) => fault(id, Fault::SettingsMissing),
        }
    }

    fn is_cured_by_restart(self) -> bool {
        !matches!(self, DiskFailed(_) | OutOfSync(_))
    }
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Outcome {
    /// Only the last, irreversible step is left, which needs a person.
    ReadyToFinalize,
    BackOnZookeeper,
    /// The id of the action that needs a person.
    Person(&'static str),
    /// No action, and waiting doesn't help. The summary of `status`.
    Stuck(String),
    /// A step that must never happen.
    Damage(String),
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::ReadyToFinalize => f.write_str("ready to finalize"),
            Self::BackOnZookeeper => f.write_str("back on ZooKeeper"),
            Self::Person(id) => write!(f, "person: {id}"),
            Self::Stuck(summary) => write!(f, "stuck: {summary}"),
            Self::Damage(damage) => write!(f, "damage: {damage}"),
        }
    }
}

pub(super) struct World {
    pub(super) cluster: SharedCluster,
    network: Arc<ConnectionPool>,
    plan: Plan,
    expected: Expected,
    accidents: Vec<Accident>,
    began: Instant,
    told: Vec<String>,
}

impl World {
    pub(super) fn new(phase: usize, accidents: &[Accident]) -> Self {
        let mut cluster = cluster(Version::V3_9, BROKERS, 3, 1);
        let brokers: BTreeSet<NodeId> = (1..=BROKERS).collect();
        let controllers: BTreeSet<NodeId> = (3001..=3003).collect();
        let ids = |ids: &BTreeSet<NodeId>| ids.iter().copied().collect::<Vec<_>>();
        for phase in phases(&ids(&brokers), &ids(&controllers)).iter().take(phase + 1) {
            phase.enter(&mut cluster);
        }
        cluster.migration_delayed = false;
        for accident in accidents {
            accident.happen(&mut cluster);
        }
        cluster.advance(20_000);
        let cluster = SharedCluster::new(cluster);
        let network = Arc::new(ConnectionPool::new(Simulated::new(
            cluster.clone(),
            Box::new(|| Fate::Calm),
        )));
        Self {
            cluster,
            network,
            plan: gate_plan(&brokers, &controllers, true),
            expected: Expected {
                brokers: Some(brokers),
                ..Expected::default()
            },
            accidents: accidents.to_vec(),
            began: Instant::now(),
            told: Vec::new(),
        }
    }

    pub(super) async fn look(&self) -> Snapshot {
        if self.began.elapsed() > PATIENCE {
            for id in self
                .accidents
                .iter()
                .filter_map(|it| if let OutOfSync(id) = it { Some(*id) } else { None })
            {
                self.cluster.with(|cluster| cluster.faults.clear(id));
            }
        }
        two_probes(&self.network, &self.plan, &self.expected).await
    }

    async fn run(&mut self, way: Way) -> Outcome {
        let mut waits = 0;
        let mut done: BTreeMap<(&str, Option<Subject>), u32> = BTreeMap::new();
        for _ in 0..ROUNDS_MAX {
            let snapshot = self.look().await;
            let report = match way {
                Way::Forward => status(&snapshot, None),
                Way::ByTurns => self
                    .answer_of_a_host(&snapshot)
                    .unwrap_or_else(|| status(&snapshot, None)),
                Way::Back => rollback(None, &snapshot),
            };
            if report.verdict == Verdict::Done {
                return Outcome::BackOnZookeeper;
            }
            let action = report.actions.first().cloned();
            self.told.push(format!(
                "{} | {}",
                report.summary,
                action.as_ref().map_or_default(Worded::text)
            ));
            let mode = |mode| {
                self.cluster
                    .with(|cluster| cluster.brokers.values().all(|broker| broker.up && broker.mode == mode))
            };
            let has_flags = self
                .cluster
                .with(|cluster| cluster.quorum.controllers.values().all(|it| it.flag));
            let is_migrated = mode(Mode::Kraft) && has_flags;
            let action = match action {
                Some(action) if action.loss.is_irreversible() && action.id == "finalize" && is_migrated => {
                    return Outcome::ReadyToFinalize;
                }
                // The operator went back on purpose, and stopped the controllers.
                Some(action) if action.id == "confirm-stop" && has_stopped(&done) => {
                    self.expected.controllers_stopped = true;
                    continue;
                }
                Some(action) if way == Way::Back && WAY_BACK.contains(&action.id) => action,
                Some(action) if action.loss.is_irreversible() => {
                    return Outcome::Person(action.id);
                }
                Some(action) if !is_pause(&action) && self.is_allowed(&action).await => action,
                Some(action) if is_migrated && report.verdict == Verdict::Complete && action.id == "finalize" => {
                    return Outcome::ReadyToFinalize;
                }
                _ if waits == WAITS_MAX => {
                    let health = cluster::health(&self.look().await);
                    return Outcome::Stuck(format!("{} {}", report.summary, health.summary));
                }
                _ => {
                    waits += 1;
                    sleep(PAUSE).await;
                    continue;
                }
            };
            waits = 0;
            let node = action.nodes.first().copied();
            let count = done.entry((action.id, node)).or_default();
            *count += 1;
            if *count > 2 {
                return Outcome::Person(action.id);
            }
            match self.apply(&action, node) {
                Ok(()) => {}
                Err(outcome) => return outcome,
            }
            self.wait_for_health().await;
            if let Some(damage) = self.damage() {
                return Outcome::Damage(damage);
            }
        }
        Outcome::Stuck("no end".to_owned())
    }

    /// Every broker asks the gate of the step that is due. Returns an answer that says what to do, or else one that only
    /// says to wait. `None` if an answer is neither open nor "not yet", or leaves the advice to another question.
    fn answer_of_a_host(&self, snapshot: &Snapshot) -> Option<Report> {
        let ask_all = |stage: &&Stage| -> Vec<Report> {
            let answers = (1..=BROKERS).map(|id| self.ask_on_host(stage, id, snapshot));
            answers.filter(|it| it.verdict != Verdict::Done).collect()
        };
        let mut answers = STAGES[1..3].iter().map(ask_all).find(|it| !it.is_empty())?;
        let is_direct = |it: &Report| {
            let is_referral = is_pause(&it.actions[0]) && it.actions[0].refers_to.is_some();
            matches!(it.verdict, Verdict::Complete | Verdict::NotYet) && !is_referral
        };
        answers.sort_by_key(|it| (it.verdict != Verdict::Complete, is_pause(&it.actions[0])));
        answers.iter().all(is_direct).then(|| answers.remove(0))
    }

    /// If the answer says so, the operator looks for the process.
    fn ask_on_host(&self, stage: &Stage, id: NodeId, snapshot: &Snapshot) -> Report {
        let answer = gate(stage, Some(Subject::Broker(id)), snapshot);
        let needs_host = answer.actions.iter().any(|action| action.id == "ask-on-host");
        if !needs_host || self.cluster.with(|cluster| cluster.brokers[&id].up) {
            return answer;
        }
        let mut snapshot = snapshot.clone();
        snapshot.expected.accepted.insert(Waiver::Id("process-ended"));
        gate(stage, Some(Subject::Broker(id)), &snapshot)
    }

    /// Runs the command in `only_if`.
    async fn is_allowed(&mut self, action: &Action) -> bool {
        let Some(words) = action.precondition() else {
            return true;
        };
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        let only = |node: &str| {
            let (kind, id) = node.split_once('/').expect("a node");
            let id = id.parse().expect("an id");
            if kind == "broker" {
                Subject::Broker(id)
            } else {
                Subject::Controller(id)
            }
        };
        let stage = |id: &str| STAGES.iter().find(|stage| stage.id == id).expect("a stage");
        let snapshot = self.look().await;
        let report: Report = match words[1..] {
            ["gate", "rollback", node, ..] if !node.starts_with('-') => rollback(Some(only(node)), &snapshot),
            ["gate", "rollback", ..] => rollback(None, &snapshot),
            ["gate", "restart", nodes] => {
                restart_with_a_person(&nodes.split(',').map(only).collect::<Vec<_>>(), snapshot)
            }
            ["gate", id] => gate(stage(id), None, &snapshot),
            ["gate", id, node] => gate(stage(id), Some(only(node)), &snapshot),
            _ => panic!("{words:?}"),
        };
        self.told.push(format!("  {}: {}", words.join(" "), report.summary));
        report.verdict == Verdict::Complete
    }

    /// Applies the action to one node. Returns why a person must decide.
    fn apply(&mut self, action: &Action, node: Option<Subject>) -> Result<(), Outcome> {
        match action.id {
            "provision-controllers" => {
                self.cluster.with(Cluster::start_controllers);
                return Ok(());
            }
            "stop-controllers" => {
                self.cluster
                    .with(|cluster| (3001..=3003).for_each(|id| cluster.stop(id)));
                return Ok(());
            }
            "delete-znodes" => {
                self.cluster.with(|cluster| cluster.remove_controllers(false));
                return Ok(());
            }
            _ => {}
        }
        if action.id == "start-node" && !action.stops_nodes {
            // All of them start together.
            let one = Action {
                stops_nodes: true,
                ..action.clone()
            };
            return action.nodes.iter().try_for_each(|node| self.apply(&one, Some(*node)));
        }
        let (Some(node), true) = (node, action.stops_nodes) else {
            return Err(Outcome::Person(action.id));
        };
        let config = action.config.clone().unwrap_or_default();
        let flag = "zookeeper.metadata.migration.enable";
        let sets_flag = config.set.contains_key(flag);
        let removes_flag = config.remove.contains(&flag);
        let accidents = self.accidents.clone();
        self.cluster.with(|cluster| {
            let (Subject::Broker(id) | Subject::Controller(id)) = node else {
                panic!("{node} can't restart")
            };
            if action.id != "start-node" || cluster.is_listening(id) {
                if let Some(damage) = damage_of_stop(cluster, id) {
                    return Err(Outcome::Damage(format!("{} of {node} {damage}", action.id)));
                }
                cluster.stop(id);
            }
            let stays = |accident: &&Accident| !accident.is_cured_by_restart();
            cluster.faults.clear(id);
            accidents
                .iter()
                .filter(stays)
                .filter(|it| matches!(it, DiskFailed(own) | OutOfSync(own) if *own == id))
                .for_each(|it| it.happen(cluster));
            if let Some(mode) = cluster.brokers.get(&id).map(|broker| broker.mode) {
                let new = match () {
                    () if config.set.contains_key("process.roles") => Mode::Kraft,
                    () if sets_flag => Mode::Migration,
                    () if removes_flag && mode == Mode::Migration => Mode::Zookeeper,
                    () => mode,
                };
                cluster.restart_broker(id, new);
            } else {
                let has_flag = cluster.quorum.controllers[&id].flag;
                cluster.restart_controller(id, sets_flag || has_flag && !removes_flag);
            }
            Ok(())
        })
    }

    async fn wait_for_health(&self) {
        let began = Instant::now();
        while began.elapsed() < PATIENCE {
            sleep(PAUSE).await;
            if cluster::health(&self.look().await).verdict == Verdict::Complete {
                return;
            }
        }
    }

    fn damage(&self) -> Option<String> {
        self.cluster.with(|cluster| {
            let is_finalized = cluster.quorum.state() == Some(MigrationState::PostMigration);
            is_finalized.then(|| "the migration is finalized".to_owned())
        })
    }
}

/// Irreversible actions that the operator takes in a rollback.
const WAY_BACK: [&str; 2] = ["stop-controllers", "delete-znodes"];

fn has_stopped(done: &BTreeMap<(&str, Option<Subject>), u32>) -> bool {
    done.keys().any(|(id, _)| *id == "stop-controllers")
}

/// Actions that ask for patience, not for a command.
fn is_pause(action: &Action) -> bool {
    action.id.starts_with("wait-") || action.id == "ask-on-host" || action.id == EARLIER_STAGE_FIRST
}

/// What the cluster loses while this node is down.
pub(super) fn damage_of_stop(cluster: &Cluster, id: NodeId) -> Option<String> {
    let partitions = cluster
        .topics
        .iter()
        .flat_map(|topic| topic.partitions.iter().map(move |it| (topic, it)));
    let mut lost = partitions.filter(|(topic, partition)| {
        let before = partition.in_sync.len();
        let min = topic.min_in_sync;
        partition.leader.is_some() && partition.in_sync.contains(&id) && before >= min && before - 1 < min
    });
    if let Some((topic, _)) = lost.next() {
        return Some(format!("leaves {} too few in-sync replicas", topic.name));
    }
    let controllers = &cluster.quorum.controllers;
    let running = controllers
        .iter()
        .filter(|(other, controller)| **other != id && controller.up)
        .count();
    let has_quorum = cluster.quorum.active().is_some();
    (controllers.contains_key(&id) && has_quorum && running * 2 <= controllers.len())
        .then(|| "takes the quorum its majority".to_owned())
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Way {
    Forward,
    /// Forward, by the answers that each broker gets from its own gate.
    ByTurns,
    Back,
}

fn follow(phase: usize, way: Way, accidents: &[Accident]) -> (Outcome, Vec<String>) {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .start_paused(true)
        .build();
    runtime.expect("a runtime").block_on(async {
        let mut world = World::new(phase, accidents);
        (world.run(way).await, world.told)
    })
}

/// The id of an action that needs a person, and the accidents that cause it.
type HandOver = (&'static str, fn(&Accident) -> bool);

const PERSONS: [HandOver; 5] = [
    // Only a person can replace a disk, or decide to give up the data on it.
    ("replace-disk", |accident| matches!(accident, DiskFailed(_))),
    ("bring-replicas-back", |accident| matches!(accident, DiskFailed(_))),
    // The operator can be about to finalize the migration.
    ("continue-finalizing", |accident| matches!(accident, LostFlag(3002))),
    // The quorum was first started by a controller without the migration flag, and must be formatted again.
    ("format-controllers", |accident| matches!(accident, LostFlag(3002))),
    // Nothing shows why a broker doesn't follow the controllers that others follow, and a restart didn't help.
    ("check-broker", |accident| matches!(accident, DoesNotFollow(_))),
];

#[test]
fn an_operator_without_judgement_finishes_after_every_single_accident() {
    let cases = (0..PHASES).flat_map(|phase| ACCIDENTS.map(|accident| (phase, vec![accident])));
    review(Way::Forward, &cases.collect::<Vec<_>>());
}

#[test]
fn every_not_yet_ends_by_time_or_by_its_action() {
    let cases = (1..PHASES).flat_map(|phase| ACCIDENTS.map(|accident| (phase, vec![accident])));
    review(Way::ByTurns, &cases.collect::<Vec<_>>());
}

#[test]
fn an_operator_without_judgement_does_no_harm_after_two_accidents() {
    let pairs = ACCIDENTS
        .iter()
        .enumerate()
        .flat_map(|(at, one)| ACCIDENTS[at + 1..].iter().map(|other| vec![*one, *other]));
    let pairs: Vec<Vec<Accident>> = pairs.collect();
    let cases: Vec<_> = (0..PHASES)
        .flat_map(|phase| pairs.iter().map(move |pair| (phase, pair.clone())))
        .collect();
    // Each takes a third of a second. The step has no common factor with the number of accidents.
    review(Way::Forward, &cases.into_iter().step_by(5).collect::<Vec<_>>());
}

/// The phase of the rehearsal in which all brokers run KRaft, again after a first migration.
const BACK_FROM: usize = 2 + 3 + 1 + 3 + 3 + 2;

#[test]
fn an_operator_without_judgement_gets_back_to_zookeeper() {
    let accidents = ACCIDENTS.into_iter().map(|accident| vec![accident]).chain([Vec::new()]);
    review(
        Way::Back,
        &accidents.map(|accidents| (BACK_FROM, accidents)).collect::<Vec<_>>(),
    );
}

/// The sample of a short run would miss this case.
#[test]
fn the_way_back_begins_with_a_broker_that_hangs() {
    review(Way::Back, &[(BACK_FROM, vec![Hung(2)])]);
}

fn review(way: Way, cases: &[(usize, Vec<Accident>)]) {
    let mut failures = Vec::new();
    for (phase, accidents) in sample(cases) {
        let (outcome, told) = follow(*phase, way, accidents);
        let is_expected = match &outcome {
            Outcome::ReadyToFinalize => way != Way::Back,
            Outcome::BackOnZookeeper => way == Way::Back,
            Outcome::Person(id) => PERSONS
                .iter()
                .any(|(known, causes)| known == id && accidents.iter().any(causes)),
            Outcome::Stuck(_) | Outcome::Damage(_) => false,
        };
        if !is_expected {
            failures.push(format!(
                "phase {phase}, {accidents:?}: {outcome}\n    {}",
                told.join("\n    ")
            ));
        }
    }
    assert!(
        failures.is_empty(),
        "{} of {}:\n{}",
        failures.len(),
        cases.len(),
        failures.join("\n")
    );
}

/// A silent controller of the simulator keeps leading, so only a person can give it up. That person follows the printed
/// `--accept`, if it only names the node that restarts.
fn restart_with_a_person(nodes: &[Subject], mut snapshot: Snapshot) -> Report {
    let report = restart(nodes, &snapshot);
    let own = Waiver::ControllerAnswers(nodes[0].id());
    let mut referrals = report.actions.iter().filter_map(|action| action.refers_to.as_ref());
    if !referrals.any(|question| question.accepted == [own].into()) {
        return report;
    }
    snapshot.expected.accepted.insert(own);
    restart(nodes, &snapshot)
}
