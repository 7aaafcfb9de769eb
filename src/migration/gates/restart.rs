//! Whether a node may restart now, whatever the restart is for. A danger that the restart cures doesn't matter.

use crate::migration::evaluate::gate::Judged;
use crate::migration::gates::{Answer, Question};
use crate::migration::judge::evaluated::{of_subject, unknown_node, worst_first};
use crate::migration::judge::plan::{failed, merged};
use crate::migration::judge::results::Results;
use crate::migration::report::Report;
use crate::migration::signals::{INTERRUPTED_TOPICS, measured};
use crate::migration::stages::Subjects;
use crate::migration::stages::check::Subjects::{Controllers, KnownBrokers, Voters};
use crate::migration::stages::check::{Assertion, Check, Remark, Severity, check, notice, remark};
use crate::migration::stages::conditions::applies;
use crate::migration::stages::documentation;
use crate::migration::stages::gates::Gate;
use crate::migration::stages::manual_steps::{REPLICATION, TOPIC_REPLICAS, TOPICS};
use crate::migration::stages::shared_checks::MAY_RESTART;
use crate::migration::stages::zookeeper::ZOOKEEPER_NOT_REACHED;
use crate::migration::subject::{Subject, list};
use crate::probe::snapshot::Snapshot;

pub static QUESTION: Question =
    Question { only: Some(Subjects::Nodes), ..Question::new(&RESTART, Answer::Nodes(restart)) };

static RESTART: Gate = Gate {
    id: "gate:restart",
    step: "restart a node",
    done: &[],
    checks: &[MAY_RESTART, NO_TOPIC_INTERRUPTED],
    notices: &[ONLY_METADATA_COPY, LEADERS_NOT_BACK, ZOOKEEPER_NOT_REACHED],
    health: &[],
    turn: None,
};

const NO_TOPIC_INTERRUPTED: Check =
    check("no-topic-interrupted", KnownBrokers, Assertion::Count(INTERRUPTED_TOPICS.at_most(0)))
        .when(applies("with --without-interruption", |view, _| measured(view.declared.without_interruption, None)))
        .severity(Severity::Error)
        .blocks()
        .predicate("have no topic that needs them")
        .texts(
            "every topic can be used without {node}",
            "topics that can't be used while {node} is down: {value}{examples}",
            "can't tell whether a topic needs {node}",
        )
        .because("Waiting doesn't help a topic that has a single replica, or as many as min.insync.replicas.")
        .source("Metadata: ReplicaNodes; min.insync.replicas")
        .manual_steps(&[TOPICS])
        .remedy("add-replicas", "Add a replica to these topics first (kafka-reassign-partitions.sh).");

/// Open if each of these nodes could stop now, while the others are running.
#[must_use]
pub fn restart(nodes: &[Subject], snapshot: &Snapshot) -> Report {
    let view = &Results::of(snapshot);
    let known = [KnownBrokers, Controllers].map(|subjects| subjects.resolve(view)).concat();
    let evaluate = |node: &Subject| {
        if known.contains(node) { of_subject(&MAY_RESTART, view, *node) } else { unknown_node(&MAY_RESTART, *node) }
    };
    let brokers = nodes.iter().filter(|node| matches!(node, Subject::Broker(_)));
    let interruptions = brokers.map(|broker| of_subject(&NO_TOPIC_INTERRUPTED, view, *broker));
    let mut evaluated: Vec<_> = nodes.iter().map(evaluate).chain(interruptions).collect();
    worst_first(&mut evaluated);
    let judged = Judged {
        gate: &RESTART,
        nodes: nodes.to_vec(),
        is_next: true,
        earlier: None,
        done: None,
        evaluated,
        outages: Vec::new(),
        view,
    };
    judged.report(&[], |_, judged| merged(failed(&judged.evaluated), view))
}

const ONLY_METADATA_COPY: Check =
    notice("only-metadata-copy", |view, occasion| match Voters.resolve(view).as_slice() {
        [voter] if occasion.nodes.contains(voter) => {
            vec![Remark::new(Some(*voter), format!("{voter} has the only copy of the metadata, so keep its disk"))]
        }
        _ => Vec::new(),
    })
    .because(
        "A single controller has the only copy of the metadata. Without its disk, the brokers delete all their \
         replicas, or rename them to *-stray from Kafka 3.7 on.",
    )
    .manual_steps(&[REPLICATION])
    .advice("Keep the disk of this controller. Add two controllers, so that one of them can fail.")
    .documentation(documentation::MIGRATION);

/// The last restart isn't quite over.
const LEADERS_NOT_BACK: Check = notice("leaders-not-back", |view, _| {
    let led_by_others = view.topics().into_iter().flat_map(|(_, topics)| &topics.led_by_others);
    let (brokers, counts): (Vec<Subject>, Vec<u32>) =
        led_by_others.map(|(id, count)| (Subject::Broker(*id), *count)).unzip();
    if brokers.is_empty() {
        return Vec::new();
    }
    let count: u32 = counts.iter().sum();
    remark(format!("other brokers still lead {count} partitions of {} since the last restart", list(&brokers)))
})
.because("After a restart, other brokers still lead the partitions of this broker, and have its load.")
.manual_steps(&[TOPIC_REPLICAS])
.advice(
    "Wait 5 minutes, after which Kafka moves the leaders back unless auto.leader.rebalance.enable is false. Or run \
     kafka-leader-election.sh --election-type preferred --all-topic-partitions.",
)
.documentation(documentation::MIGRATION);
