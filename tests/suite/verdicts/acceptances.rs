//! A person follows every acceptance that a gate prints, in clusters with one and two faults.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use kraft_check::facts::subject::Subject;
use kraft_check::framework::question::{Operand, QuestionKind};
use kraft_check::kafka::model::STATIC_BROKER_CONFIG;
use kraft_check::probe::snapshot::{NodeId, NodeKind, Snapshot, Waiver};
use kraft_check::questions::every_waiver;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::report::{FindingStatus, Report, Verdict};
use kraft_check::simulator::{Cluster, Fault};
use support::answers::printed_acceptances;
use support::random::sample;
use support::simulated::situations::{Addresses, BROKERS, CONTROLLERS, clusters, happen, snapshot};

use crate::harness::gates::{gate, restart, rollback};
use crate::harness::truth::keeps_up;
use crate::unknown::hidden::{Question, every_fault, questions};
use crate::verdicts::upgrade::to_kafka_4::{nodes, set};

type Faults = Vec<(NodeId, Fault)>;

const PHASES: [&str; 7] = [
    "quorum-up",
    "broker-2-in-migration-mode",
    "metadata-copied",
    "finalized",
    "again-all-on-kraft",
    "broker-3-back-in-migration-mode",
    "controllers-removed",
];
/// With the last two faults, the simulated cluster keeps counting on the node, as Kafka does until its session ends.
const OUTAGES: [Fault; 3] = [Fault::Down, Fault::Refuse, Fault::Silent];

fn single_faults() -> Vec<Faults> {
    let silent = [3, 3001].into_iter().flat_map(|id| OUTAGES.map(|fault| (id, fault)));
    silent.chain(every_fault()).map(|fault| vec![fault]).collect()
}

fn pairs_of_faults() -> Vec<Faults> {
    let mut pairs = Vec::new();
    for (first, second) in [(3, 2), (3, 3001), (3001, 3003)] {
        for outage in OUTAGES {
            pairs.extend(OUTAGES.map(|other| vec![(first, outage), (second, other)]));
        }
    }
    for outage in OUTAGES {
        let others = [Fault::UnderReplicated, Fault::TopicIdLost, Fault::Reassigning];
        pairs.extend(others.map(|other| vec![(3, outage), (1, other)]));
    }
    pairs
}

/// The gates that stop nodes or take a step. Two of the controllers stand for all.
fn gates() -> Vec<Question> {
    let mut gates = questions();
    gates.retain(|it| it.command.starts_with("gate ") && !it.command.ends_with("/3002"));
    gates
}

fn in_phase(phase: &str) -> Cluster {
    clusters().into_iter().find(|(id, _)| id == phase).expect("a phase").1
}

async fn observe(cluster: &Cluster) -> Snapshot {
    snapshot(cluster, Addresses::All, None).await.expect("a snapshot")
}

fn nodes_of(report: &Report) -> Vec<NodeId> {
    let id = |operand: &Operand| match operand {
        Operand::Node(node) => node.id(),
        Operand::Member(member) => Some(member.id),
        Operand::Placeholder(_) => None,
    };
    report.question.nodes.iter().filter_map(id).collect()
}

/// What the stop of the node would harm, although the open answer doesn't name it.
fn unnamed_harm(open: &Report, stopping: NodeId, faults: &Faults, cluster: &Cluster) -> Option<String> {
    let has_outage = |id: NodeId| {
        faults
            .iter()
            .any(|(node, fault)| *node == id && OUTAGES.contains(fault))
    };
    if CONTROLLERS.contains(&stopping) {
        let working = CONTROLLERS.into_iter().filter(|id| keeps_up(cluster, *id));
        let loses_majority = working.count() == 2 && keeps_up(cluster, stopping);
        return loses_majority.then(|| "the quorum loses its majority".to_owned());
    }
    // The broker that stops might only be slow, unless the person has given it up.
    if open.question.accepted.contains(&Waiver::BrokerAnswers(Some(stopping))) {
        return None;
    }
    let named = open.interrupted.as_ref()?;
    let may_go_offline = open.question.accepted.contains(&Waiver::Id("restart-anyway")) && !nodes_of(open).is_empty();
    for topic in cluster.topics.iter() {
        let name = topic.name.to_owned();
        for partition in topic.partitions.iter().filter(|it| it.in_sync.contains(&stopping)) {
            let others = partition
                .in_sync
                .iter()
                .filter(|id| **id != stopping && !has_outage(**id));
            let is_named = match others.count() {
                0 => partition.leader.is_none() || may_go_offline && named.offline.contains(&name),
                count => count >= topic.min_in_sync || named.read_only.contains(&name) || named.offline.contains(&name),
            };
            if !is_named {
                return Some(format!("{name} is interrupted"));
            }
        }
    }
    None
}

/// The findings that close the gate, and are about nodes that the question doesn't stop.
fn findings_about_others(report: &Report, acceptance: Waiver) -> BTreeMap<(&'static str, Subject), FindingStatus> {
    let named = match acceptance {
        Waiver::BrokerAnswers(id) | Waiver::ControllerAnswers(id) => id,
        _ => None,
    };
    let own = nodes_of(report);
    let is_other = |node: Subject| node.id().is_some_and(|id| Some(id) != named && !own.contains(&id));
    let findings = report
        .findings
        .iter()
        .filter(|it| is_other(it.subject) && !["may-restart", "replicas-suffice"].contains(&it.id));
    findings.map(|it| ((it.id, it.subject), it.status)).collect()
}

/// A finding that the second answer doesn't list belongs to another step.
fn changed_finding(before: &Report, after: &Report, acceptance: Waiver) -> Option<String> {
    let is_about_node = matches!(acceptance, Waiver::BrokerAnswers(_) | Waiver::ControllerAnswers(_));
    let now = findings_about_others(after, acceptance);
    let mut changed = findings_about_others(before, acceptance)
        .into_iter()
        .filter(|(key, status)| {
            let is_covered = !is_about_node && key.0 == acceptance.id();
            *status < FindingStatus::Skipped && !is_covered && now.get(key).is_some_and(|it| it != status)
        });
    changed.next().map(|(key, _)| format!("{acceptance} changes {key:?}"))
}

#[derive(Default)]
struct Outcome {
    opened: usize,
    wrong: Vec<String>,
}

impl Outcome {
    /// Adds one acceptance after the other, until the gate is open or prints no further one.
    fn follow(&mut self, gate: &Question, mut snapshot: Snapshot, faults: &Faults, cluster: &Cluster, name: &str) {
        let mut report = (gate.ask)(&snapshot);
        let mut complain = |accepted: &BTreeSet<Waiver>, fault: Option<String>| {
            let describe = |fault| format!("{name}: {} --accept {accepted:?}: {fault}", gate.command);
            self.wrong.extend(fault.map(describe));
        };
        while !report.verdict.is_yes() {
            let printed = printed_acceptances(&report);
            let Some(acceptance) = printed.difference(&snapshot.expected.accepted).next().copied() else {
                return;
            };
            snapshot.expected.accepted.insert(acceptance);
            let after = (gate.ask)(&snapshot);
            complain(
                &snapshot.expected.accepted,
                changed_finding(&report, &after, acceptance),
            );
            let is_repeated = after.warnings.iter().any(|it| it.id == "risk-accepted");
            if after.verdict.is_yes() && !(after.accepted.contains(&acceptance) && is_repeated) {
                complain(
                    &snapshot.expected.accepted,
                    Some(format!("{acceptance} isn't repeated")),
                );
            }
            report = after;
        }
        if report.verdict != Verdict::Complete || report.accepted.is_empty() {
            return;
        }
        self.opened += 1;
        let mut stopping = nodes_of(&report);
        if stopping.is_empty() && report.question.kind == QuestionKind::Gate("rollback") {
            stopping.extend(report.next.iter().filter_map(|node| node.id()));
        }
        for id in stopping {
            complain(&snapshot.expected.accepted, unnamed_harm(&report, id, faults, cluster));
        }
    }

    async fn try_situation(&mut self, phase: &str, healthy: &Cluster, faults: &Faults) {
        let cluster = happen(faults, healthy);
        let snapshot = observe(&cluster).await;
        let name = format!("{phase} with {faults:?}");
        // The flag stays in a command after the answer that has printed it.
        let mut with_old_flag = snapshot.clone();
        let silent = faults
            .iter()
            .filter(|(id, fault)| BROKERS.contains(id) && OUTAGES.contains(fault));
        let first = silent.map(|(id, _)| Waiver::BrokerAnswers(Some(*id))).next();
        with_old_flag.expected.accepted.extend(first);
        for gate in gates() {
            self.follow(&gate, snapshot.clone(), faults, &cluster, &name);
            if first.is_some() {
                self.follow(&gate, with_old_flag.clone(), faults, &cluster, &name);
            }
        }
    }

    fn assert_right(&self, opened_min: usize) {
        assert!(self.wrong.is_empty(), "{}", self.wrong.join("\n"));
        assert!(self.opened >= opened_min, "acceptances open only {} gates", self.opened);
    }
}

async fn try_sample(faults: &[Faults]) -> Outcome {
    let phases = PHASES.map(|phase| (phase, in_phase(phase)));
    let situations: Vec<_> = phases
        .iter()
        .flat_map(|phase| faults.iter().map(move |it| (phase, it)))
        .collect();
    let mut outcome = Outcome::default();
    for ((phase, cluster), faults) in sample(&situations) {
        outcome.try_situation(phase, cluster, faults).await;
    }
    outcome
}

#[tokio::test(start_paused = true)]
async fn printed_acceptances_harm_nothing_unnamed_with_one_fault() {
    try_sample(&single_faults()).await.assert_right(5);
}

#[tokio::test(start_paused = true)]
async fn printed_acceptances_harm_nothing_unnamed_with_two_faults() {
    try_sample(&pairs_of_faults()).await.assert_right(5);
}

#[tokio::test(start_paused = true)]
async fn broker_that_the_cluster_still_lists_is_no_replica_once_it_is_given_up() {
    let mut outcome = Outcome::default();
    for phase in ["finalized", "again-all-on-kraft"] {
        for faults in [
            vec![(3, Fault::Silent)],
            vec![(3, Fault::Refuse), (1, Fault::Refuse)],
            vec![(3, Fault::Silent), (2, Fault::Silent)],
        ] {
            outcome.try_situation(phase, &in_phase(phase), &faults).await;
        }
    }
    outcome.assert_right(2);
}

#[tokio::test(start_paused = true)]
async fn acceptance_that_changes_nothing_adds_no_noise() {
    for phase in ["quorum-up", "broker-1-on-kraft", "finalized"] {
        let plain = observe(&in_phase(phase)).await;
        let mut accepting = plain.clone();
        // In a rollback, this one changes the order even of a healthy cluster.
        accepting.expected.accepted = every_waiver()
            .filter(|it| *it != Waiver::Id("restart-anyway"))
            .collect();
        for question in questions()
            .iter()
            .filter(|it| !it.has_node() || it.command.ends_with("/2"))
        {
            let [before, after] = [&plain, &accepting].map(|snapshot| (question.ask)(snapshot));
            let warnings = |report: &Report| report.warnings.iter().map(|it| it.message.clone()).collect::<Vec<_>>();
            assert_eq!(
                (after.verdict, warnings(&after), after.accepted),
                (before.verdict, warnings(&before), Vec::new()),
                "{phase}: {}",
                question.command
            );
        }
    }
}

/// The cluster has dropped the dead broker, which a controller doesn't need anyway.
#[tokio::test(start_paused = true)]
async fn only_the_needed_acceptances_are_repeated() {
    let mut snapshot = observe(&happen(&[(3, Fault::Down)], &in_phase("again-all-on-kraft"))).await;
    let dead = Waiver::BrokerAnswers(Some(3));
    snapshot.expected.accepted = [
        dead,
        Waiver::BrokerAnswers(None),
        Waiver::Id("may-restart"),
        Waiver::Id("old-clients"),
    ]
    .into();
    assert_eq!(rollback(None, &snapshot).accepted, [dead, Waiver::Id("may-restart")]);
    assert_eq!(restart(&[Subject::Controller(3001)], &snapshot).accepted, []);
}

/// Each of the two hanging brokers could have the last working replica of this topic.
#[tokio::test(start_paused = true)]
async fn hanging_broker_with_the_last_replica_needs_its_own_acceptance() {
    let mut cluster = in_phase("finalized");
    let pair = &mut Arc::make_mut(&mut cluster.topics)[0].partitions[0];
    (pair.replicas, pair.in_sync, pair.leader) = (vec![2, 3], vec![2, 3], Some(2));
    let mut snapshot = observe(&happen(&[(2, Fault::Silent), (3, Fault::Silent)], &cluster)).await;
    for (other, verdict) in [(3, Verdict::Unknown), (2, Verdict::NotYet)] {
        let closed = restart(&[Subject::Broker(2)], &snapshot);
        let acceptance = Waiver::BrokerAnswers(Some(other));
        assert_eq!(closed.verdict, verdict, "{}", closed.summary);
        assert!(printed_acceptances(&closed).contains(&acceptance), "{}", closed.summary);
        snapshot.expected.accepted.insert(acceptance);
    }
    assert_eq!(restart(&[Subject::Broker(2)], &snapshot).verdict, Verdict::Complete);
}

#[tokio::test(start_paused = true)]
async fn gate_offers_no_acceptance_while_an_earlier_step_is_due() {
    for (phase, is_offered) in [("broker-2-in-migration-mode", false), ("again-all-on-kraft", true)] {
        let mut snapshot = observe(&in_phase(phase)).await;
        for node in nodes(&mut snapshot, NodeKind::Controller) {
            set(node, "log.dirs", "/tmp/metadata", STATIC_BROKER_CONFIG);
        }
        let offers = printed_acceptances(&gate(STAGES[3], None, &snapshot));
        assert_eq!(
            offers.contains(&Waiver::Id("metadata-is-durable")),
            is_offered,
            "{phase}"
        );
    }
}
