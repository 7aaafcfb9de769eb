//! Whether a node may restart now, whatever the restart is for. A danger that the restart cures doesn't matter.

use crate::checks::documentation;
use crate::checks::manual_steps::{CONTROLLER_ZNODE, REPLICATION, TOPIC_REPLICAS};
use crate::checks::notice::{Notice, WarningText, warn};
use crate::checks::scope::Scope;
use crate::checks::scope::Scope::{Controllers, KnownBrokers, Voters};
use crate::checks::shared::MAY_RESTART;
use crate::checks::step::Step;
use crate::checks::stop::{MAJORITY_REMAINS, NO_SHARED_PARTITION, REPLICAS_CAN_RETURN};
use crate::checks::zookeeper::ZOOKEEPER_NOT_REACHED;
use crate::judge::actions::merge_remedies;
use crate::judge::check_result::{evaluate_subject, unknown_node, worst_first};
use crate::judge::evaluator::Evaluator;
use crate::judge::gate::Judged;
use crate::judge::plan::failures;
use crate::judge::problems::dangers;
use crate::probe::snapshot::Snapshot;
use crate::questions::{Answer, Gate};
use crate::report::{FindingStatus, Report, Verdict};
use crate::signals::brokers::REPORTED_CONTROLLER;
use crate::signals::process::has_both_roles;
use crate::signals::subject::{Subject, dedup_nodes, list};
use crate::signals::values::ReportedController;

pub static QUESTION: Gate = Gate { only: Some(Scope::Nodes), ..Gate::new(&RESTART, Answer::Nodes(restart)) };

static RESTART: Step = Step {
    id: "gate:restart",
    step: "restart a node",
    done: &[],
    checks: &[MAY_RESTART, REPLICAS_CAN_RETURN, NO_SHARED_PARTITION, MAJORITY_REMAINS],
    notices: &[ONLY_METADATA_COPY, LEADERS_NOT_BACK, ACTIVE_CONTROLLER, ZOOKEEPER_NOT_REACHED],
    health: &[],
    turn: None,
};

/// Open if these nodes may be down at the same time.
#[must_use]
pub fn restart(nodes: &[Subject], snapshot: &Snapshot) -> Report {
    let mut nodes = nodes.to_vec();
    dedup_nodes(&mut nodes);
    let view = &Evaluator::of(snapshot).for_stop_of(&nodes);
    let known = [KnownBrokers, Controllers].map(|subjects| subjects.resolve(view)).concat();
    let mut results = Vec::new();
    for node in nodes.iter().copied() {
        if known.contains(&node) || node.id().is_some_and(|id| has_both_roles(view, id)) {
            results.extend([&MAY_RESTART, &REPLICAS_CAN_RETURN].map(|check| evaluate_subject(check, view, node)));
        } else {
            results.push(unknown_node(&MAY_RESTART, node));
        }
    }
    if let Some(first) = nodes.first() {
        results.extend([&NO_SHARED_PARTITION, &MAJORITY_REMAINS].map(|check| evaluate_subject(check, view, *first)));
    }
    if results.iter().any(|it| it.finding.status == FindingStatus::Blocked) {
        // What waiting would cure has the same cause, or doesn't matter yet.
        results.retain(|it| it.finding.status != FindingStatus::NotYet);
    }
    worst_first(&mut results);
    let judged =
        Judged { gate: &RESTART, nodes, is_next: true, earlier: None, done: None, results, outages: Vec::new(), view };
    judged.report(&[], |verdict, judged| match verdict {
        Verdict::Blocked => merge_remedies(dangers(&judged.results), view),
        _ => merge_remedies(failures(&judged.results), view),
    })
}

const ONLY_METADATA_COPY: Notice = Notice {
    id: "only-metadata-copy",
    find: |view, occasion| match Voters.resolve(view).as_slice() {
        [voter] if occasion.nodes.iter().any(|node| node.id() == voter.id()) => {
            vec![WarningText::new(Some(*voter), format!("{voter} has the only copy of the metadata, so keep its disk"))]
        }
        _ => Vec::new(),
    },
    meaning: "A single controller has the only copy of the metadata. Without its disk, the brokers delete all their \
        replicas, or rename them to *-stray from Kafka 3.7 on.",
    manual_steps: &[REPLICATION],
    advice: "Keep the disk of this controller. Add two controllers, so that one of them can fail.",
    documentation: documentation::MIGRATION,
};

/// The last restart isn't quite over.
const LEADERS_NOT_BACK: Notice = Notice {
    id: "leaders-not-back",
    find: |view, _| {
        let led_by_others = view.topics().into_iter().flat_map(|(_, topics)| &topics.led_by_others);
        let (brokers, counts): (Vec<Subject>, Vec<u32>) =
            led_by_others.map(|(id, count)| (Subject::Broker(*id), *count)).unzip();
        if brokers.is_empty() {
            return Vec::new();
        }
        let count: u32 = counts.iter().sum();
        warn(format!("other brokers still lead {count} partitions of {} since the last restart", list(&brokers)))
    },
    meaning: "After a restart, other brokers still lead the partitions of this broker, and have its load.",
    manual_steps: &[TOPIC_REPLICAS],
    advice: "Wait 5 minutes, after which Kafka moves the leaders back unless auto.leader.rebalance.enable is false. Or \
        run kafka-leader-election.sh --election-type preferred --all-topic-partitions.",
    documentation: documentation::MIGRATION,
};

const ACTIVE_CONTROLLER: Notice = Notice {
    id: "active-controller",
    find: |view, occasion| {
        let is_active = |node: &&Subject| {
            let is_broker =
                REPORTED_CONTROLLER.read(view, **node).is_ok_and(|it| it.value == ReportedController::OneBroker);
            let metadata = view.node(**node).ok().and_then(|node| node.metadata.result.as_ref().ok());
            is_broker && metadata.is_some_and(|metadata| metadata.controller_ids.first().copied() == node.id())
        };
        let active = occasion.nodes.iter().filter(|_| view.known_brokers.len() > 1).filter(is_active);
        active
            .map(|node| WarningText::new(Some(*node), format!("{node} is the active controller, so restart it last")))
            .collect()
    },
    meaning: "With ZooKeeper, each restart of the active controller moves it to a broker that might restart next.",
    manual_steps: &[CONTROLLER_ZNODE],
    advice: "In a rolling restart, restart this broker last. Then the controller moves only once.",
    documentation: documentation::MIGRATION,
};
