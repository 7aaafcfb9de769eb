//! No answer gets better because a node is silent, because a response is lost, or because an address has a wrong id.
//! Every fault of the simulator is tried in every phase.

use std::sync::Arc;

use kraft_check::kafka::ErrorKind;
use kraft_check::probe::Plan;
use kraft_check::probe::pool::ConnectionPool;
use kraft_check::probe::snapshot::{Error, Expected, Node, NodeId, Response, Snapshot};
use kraft_check::questions::migration::complete::evaluate;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::questions::migration::status::status;
use kraft_check::render::{Format, Style, render};
use kraft_check::report::{Report, Verdict};
use kraft_check::simulator::{Cluster, Fault, FaultTarget, NodeFault, SharedCluster, Version, phases};
use support::random::{all_or_some, sample};
use support::simulated::limited::{Failure, Hidden};
use support::simulated::{BEGIN_MS, Fate, Simulated, endpoint, health_plan, two_probes};

use crate::harness::gates::{gate, rollback};
use crate::unknown::hidden::{Question, questions};
use crate::unknown::permits::require_rule;

const BROKERS: [NodeId; 2] = [1, 2];
const CONTROLLERS: [NodeId; 3] = [3001, 3002, 3003];
/// Not in `--expect-brokers`.
const STRANGER: NodeId = 9;
/// Longer than the allowed lag of a voter.
const SETTLE_MS: u64 = 11_000;

/// A node that is silent. The other faults of this kind also end in a missing response.
const SILENT: [Fault; 3] = [Fault::Refuse, Fault::Silent, Fault::Cut];
pub(crate) const SIMILAR: [&str; 9] = [
    "down",
    "slow",
    "drip",
    "garbage",
    "other-correlation-id",
    "huge",
    "lying-counts",
    "error-35",
    "closes-after-first",
];

/// Removing a node that is down is the purpose of some gates, so these are only the questions about the whole cluster.
fn cluster_questions() -> Vec<Question> {
    questions()
        .into_iter()
        .filter(|question| !question.has_node())
        .collect()
}

/// Removes a response. Returns false if there is none.
type Loss = fn(&mut Node) -> bool;
const LOSSES: [(&str, Loss); 8] = [
    ("Metadata", |node| lose(&mut node.metadata)),
    ("DescribeQuorum", |node| lose(&mut node.quorum)),
    ("DescribeCluster", |node| lose(&mut node.cluster)),
    ("DescribeConfigs", |node| lose(&mut node.configs)),
    ("the cluster check", |node| lose(&mut node.cluster_check)),
    ("the metadata log", |node| lose(&mut node.log)),
    ("the topics", |node| lose(&mut node.topics)),
    ("ListPartitionReassignments", |node| lose(&mut node.reassignments)),
];

fn lose<T>(response: &mut Response<T>) -> bool {
    let error = Error::new(ErrorKind::TimedOut, "no response within 1 s");
    response.result.is_ok() && std::mem::replace(&mut response.result, Err(error)).is_ok()
}

#[derive(Debug, Clone, Copy)]
enum Silence {
    Of(NodeId, Fault),
    /// The index in [`LOSSES`].
    Lost(NodeId, usize),
    /// The address of the first node is configured with the id of the second.
    WrongId(NodeId, NodeId),
}

const fn of(node: NodeId, fault: Fault) -> NodeFault {
    NodeFault { node, fault }
}

/// Only responses show that nodes belong to different clusters or quorums. Without one of them, an answer can be yes,
/// under the rules of `permits.rs`.
fn obeys_rules(yes: &Report, fault: NodeFault, silence: Silence, cluster: &SharedCluster) -> bool {
    let (Silence::Of(node, _) | Silence::Lost(node, _)) = silence else {
        return false;
    };
    let hidden = Hidden::Node(node, Failure::Silent);
    matches!(fault.fault, Fault::OtherCluster | Fault::TwoLeaders)
        && cluster.with(|cluster| require_rule(yes, hidden, cluster)).is_ok()
}

fn faulty_cluster(version: Version, faults: &[NodeFault]) -> SharedCluster {
    let stranger = faults.iter().map(|it| it.node).filter(|node| *node == STRANGER);
    let places = |ids: Vec<NodeId>| ids.into_iter().map(|id| (id, endpoint(id)));
    let brokers = places(BROKERS.into_iter().chain(stranger).collect());
    let mut cluster = Cluster::new(version, brokers, places(CONTROLLERS.into()), BEGIN_MS, 1);
    for fault in faults {
        cluster.faults.add(*fault);
    }
    SharedCluster::new(cluster)
}

fn plan(with_pages: bool) -> Plan {
    health_plan(&BROKERS.into(), &CONTROLLERS.into(), with_pages)
}

async fn observe(cluster: &SharedCluster, plan: &Plan) -> Snapshot {
    let network = Simulated::new(cluster.clone(), Box::new(|| Fate::Calm));
    let expected = Expected {
        brokers: Some(BROKERS.into()),
        ..Expected::default()
    };
    two_probes(&Arc::new(ConnectionPool::new(network)), plan, &expected).await
}

/// `None` if the node has no such response.
async fn observe_with(silence: Silence, cluster: &SharedCluster, plan: &Plan, before: &Snapshot) -> Option<Snapshot> {
    match silence {
        Silence::Of(node, fault) => {
            let faults = cluster.with(|cluster| cluster.faults.clone());
            cluster.with(|cluster| cluster.faults.add(NodeFault { node, fault }));
            let after = observe(cluster, plan).await;
            cluster.with(|cluster| cluster.faults = faults);
            Some(after)
        }
        Silence::Lost(id, index) => {
            let mut after = before.clone();
            let nodes = after.probes.iter_mut().flat_map(|probe| &mut probe.nodes);
            let losses = nodes.filter(|node| node.endpoint == endpoint(id)).map(LOSSES[index].1);
            losses.filter(|is_lost| *is_lost).count().gt(&0).then_some(after)
        }
        Silence::WrongId(id, other) => {
            let mut plan = plan.clone();
            let mut addresses = plan.brokers.iter_mut().chain(&mut plan.controllers);
            addresses.find(|address| address.endpoint == endpoint(id))?.id = Some(other);
            Some(observe(cluster, &plan).await)
        }
    }
}

fn verdicts(snapshot: &Snapshot) -> Vec<Verdict> {
    cluster_questions()
        .iter()
        .map(|question| (question.ask)(snapshot).verdict)
        .collect()
}

/// The questions whose answer is better than before, with that answer.
fn improved(before: &[Verdict], after: &Snapshot) -> Vec<(String, Report)> {
    let mut improved = Vec::new();
    for (question, before) in cluster_questions().into_iter().zip(before) {
        if *before == Verdict::Complete {
            continue;
        }
        let report = (question.ask)(after);
        if report.verdict.is_yes() && report.verdict != *before {
            improved.push((question.command, report));
        }
    }
    improved
}

/// Every fault that isn't a kind of silence, once for each type of node that can have it.
fn faults() -> Vec<NodeFault> {
    let is_silence = |fault: Fault| SILENT.contains(&fault) || SIMILAR.contains(&fault.name());
    let nodes = |target| match target {
        FaultTarget::Any => vec![2, 3003],
        FaultTarget::Brokers => vec![2],
        FaultTarget::Controllers => vec![3003],
        FaultTarget::Strangers => vec![STRANGER],
    };
    let faults = Fault::ALL.into_iter().filter(|(fault, ..)| !is_silence(*fault));
    faults
        .flat_map(|(fault, target, _)| nodes(target).into_iter().map(move |node| of(node, fault)))
        .collect()
}

#[tokio::test(start_paused = true)]
async fn silence_never_improves_an_answer() {
    let nodes = || BROKERS.into_iter().chain(CONTROLLERS);
    let losses = nodes().flat_map(|node| (0..LOSSES.len()).map(move |index| Silence::Lost(node, index)));
    let wrong_ids =
        [(1, 2), (2, 1), (3001, 3003), (3003, 3001), (3002, 7), (1, 7)].map(|(id, other)| Silence::WrongId(id, other));
    let silences: Vec<Silence> = losses
        .chain(wrong_ids)
        .chain(nodes().map(|node| Silence::Of(node, Fault::Refuse)))
        .collect();
    let mut number = 0;
    let mut wrong = Vec::new();
    for fault in all_or_some(sample(&faults())) {
        let cluster = faulty_cluster(Version::V3_9, &[*fault]);
        for phase in phases(&BROKERS, &CONTROLLERS) {
            cluster.with(|cluster| {
                phase.enter(cluster);
                cluster.advance(SETTLE_MS);
            });
            let plan = plan(number % 5 == 0);
            let before = observe(&cluster, &plan).await;
            let verdicts = verdicts(&before);
            let own = Silence::Of(fault.node, SILENT[number % SILENT.len()]);
            for silence in [own, silences[number % silences.len()]] {
                let Some(after) = observe_with(silence, &cluster, &plan, &before).await else {
                    continue;
                };
                for (question, yes) in improved(&verdicts, &after) {
                    if !obeys_rules(&yes, *fault, silence, &cluster) {
                        wrong.push(format!(
                            "{question}: {fault:?}, {}, {silence:?}: {}",
                            phase.id, yes.summary
                        ));
                    }
                }
            }
            number += 1;
        }
    }
    assert!(
        wrong.is_empty(),
        "{} answers improved:\n{}",
        wrong.len(),
        wrong.join("\n")
    );
}

fn in_phase(id: &str, version: Version, faults: &[NodeFault]) -> SharedCluster {
    let cluster = faulty_cluster(version, faults);
    for phase in phases(&BROKERS, &CONTROLLERS) {
        cluster.with(|cluster| phase.enter(cluster));
        if phase.id == id {
            return cluster;
        }
    }
    panic!("no phase {id}");
}

/// The election of this controller would finalize the migration while brokers use ZooKeeper.
#[tokio::test(start_paused = true)]
async fn controller_without_flag_is_never_overlooked() {
    // Controllers register their migration flag from 3.7 on.
    for (version, verdict) in [(Version::V3_6, Verdict::Unknown), (Version::V3_9, Verdict::Blocked)] {
        let cluster = in_phase("metadata-copied", version, &[of(3003, Fault::FlagOff)]);
        let verdicts = |snapshot: &Snapshot| {
            [
                evaluate(STAGES[1], snapshot),
                gate(STAGES[1], None, snapshot),
                rollback(None, snapshot),
            ]
            .map(|it| it.verdict)
        };
        let before = observe(&cluster, &plan(true)).await;
        assert_eq!(verdicts(&before), [Verdict::Blocked; 3]);
        for fault in [Fault::Refuse, Fault::Silent] {
            let after = observe_with(Silence::Of(3003, fault), &cluster, &plan(true), &before)
                .await
                .expect("a snapshot");
            assert_eq!(verdicts(&after), [verdict; 3], "Kafka {version}, {fault:?}");
        }
        let mut plan = plan(true);
        plan.controllers.truncate(1);
        plan.controllers[0].id = Some(3003);
        let verdicts = verdicts(&observe(&cluster, &plan).await);
        assert!(
            verdicts
                .iter()
                .all(|it| [Verdict::Blocked, Verdict::Unknown].contains(it)),
            "{verdicts:?}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn stopped_controllers_are_not_set_up_again() {
    for (phase, verdict) in [("nothing-begun", Verdict::Complete), ("quorum-up", Verdict::Unknown)] {
        let faults = CONTROLLERS.map(|node| of(node, Fault::Refuse));
        let cluster = in_phase(phase, Version::V3_9, &faults);
        let report = gate(STAGES[0], None, &observe(&cluster, &plan(true)).await);
        assert_eq!(report.verdict, verdict, "{phase}: {}", report.summary);
    }
}

#[tokio::test(start_paused = true)]
async fn broker_without_a_known_address_is_not_down() {
    let cluster = in_phase("quorum-up", Version::V3_9, &[of(1, Fault::Refuse)]);
    let mut plan = plan(true);
    plan.brokers.truncate(1);
    let report = status(&observe(&cluster, &plan).await, None);
    let text = render(&report, Format::Human, Style::default(), &[]);
    assert!(text.contains("\n  not reached   brokers 1, 2\n"), "{text}");
}
