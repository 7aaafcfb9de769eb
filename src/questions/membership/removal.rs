//! What is shared by the gates that take a node out of the cluster.

use crate::questions::membership::changes::remove_voter;
use crate::questions::membership::signals::{ONLY_REPLICAS, OTHER_VOTERS, VOTES};
use crate::rules::manual_steps::{STATUS, TOPICS};
use crate::rules::prelude::*;
use crate::rules::quorum::dynamic::QUORUM_IS_DYNAMIC;

/// One of two voters must leave the quorum while it runs, because the other one alone isn't a majority.
pub(crate) fn is_one_of_two_voters(view: &ClusterView<'_>, node: Subject) -> bool {
    view.voters.len() == 2 && node.id().is_some_and(|id| view.voters.contains(&id))
}

pub(crate) static STOPS_FIRST: Condition = applies("unless the node is one of two voters", |view, node| {
    measured(!is_one_of_two_voters(view, node), None)
});

pub(crate) const REMOVE_VOTER: Remedy = Remedy::new(
    "remove-voter",
    "Remove {nodes} from the quorum with {command}. Until another controller has been added, the \
     quorum tolerates fewer failures.",
)
.commands(remove_voter);

pub(crate) const LEFT_QUORUM: Check = check(Definition {
    id: "controller-removed",
    scope: Controllers,
    span: Span::Only(Moment::Progress),
    assertion: VOTES.is(false),
    failure: Failure::StepDue,
    predicate: "have left the quorum",
    passed: "{node} isn't a voter",
    failed: "{node} is a voter",
    unknown: "can't tell whether {node} is a voter",
    because: "A removed controller no longer counts for the majority.",
    source: "KIP-853: CurrentVoters in DescribeQuorum",
    manual_steps: &[STATUS],
    remedy: REMOVE_VOTER,
});

pub(crate) const NO_ONLY_REPLICA: Check = check(Definition {
    id: "no-only-replica",
    scope: Controllers,
    span: Span::Only(Moment::Membership),
    assertion: ONLY_REPLICAS.at_most(0),
    failure: Failure::Blocker(Severity::Critical),
    predicate: "have no topic's only replica",
    passed: "no topic has its only replica on {node}",
    failed: "topics whose only replica is on {node}[: {value}]{examples}",
    unknown: "can't tell whether a topic has its only replica on {node}",
    because: "A node that is also a broker loses its replicas with its disk.",
    source: "Metadata: ReplicaNodes",
    manual_steps: &[TOPICS],
    remedy: Remedy::new(
        "move-only-replicas",
        "First move these replicas to other brokers with kafka-reassign-partitions.sh.",
    ),
})
.unless(has_stopped_broker, GIVE_UP_TOPICS);

/// Replicas can't be moved away from a broker that is down.
const CONFIRM_LOSS: &str = "If the disk is lost, so are their records. Then delete these topics, \
    or confirm the loss with --ignore-topic NAME.";

const GIVE_UP_TOPICS: Remedy = Remedy::new(
    "give-up-topics",
    "Start {nodes} with its disk, and move these replicas to other brokers.",
)
.when(When::DiskIntact)
.cautions(|_, _| vec![Caution::repair("confirm-loss", CONFIRM_LOSS).when(When::DiskLost)])
.does(Operation::Start);

fn has_stopped_broker(view: &ClusterView<'_>) -> bool {
    let mut degraded = view.topics().into_iter().flat_map(|(_, topics)| topics.degraded.iter());
    degraded.any(|it| it.leader < 0 && matches!(*it.replicas, [id] if view.proposal.stop.includes(id)))
}

pub(crate) const CAN_CHANGE: Check = check(Definition {
    id: "quorum-can-change",
    scope: Quorum,
    span: Span::Only(Moment::Membership),
    assertion: QUORUM_IS_DYNAMIC.is(true),
    failure: Failure::Blocker(Severity::Error),
    predicate: "can change",
    passed: "commands can change the quorum",
    failed: "no command can change the quorum, because it is static",
    unknown: "can't tell whether the quorum is dynamic",
    because: "In a static quorum, every node lists the voters in controller.quorum.voters.",
    source: "KIP-853; observed on 3.9.1: Cluster doesn't support adding voter because the kraft.version feature is 0",
    manual_steps: &[STATUS],
    remedy: Remedy::new(
        "change-static-quorum",
        "Make the quorum dynamic first, which needs Kafka 4.1 ({question}). For older releases, \
         see kraft-check explain controllers. To replace a controller by one with the same id and \
         address, run kraft-check gate replace-controller.",
    )
    .refers_to(|_| Question::stage("quorum-dynamic")),
});

pub(crate) const NOT_THE_ONLY_VOTER: Check = check(Definition {
    id: "has-other-voters",
    scope: Controllers,
    span: Span::Only(Moment::Membership),
    assertion: OTHER_VOTERS.at_least(1),
    failure: Failure::Blocker(Severity::Critical),
    predicate: "aren't the only voter",
    passed: "other controllers have the metadata, too",
    failed: "{node} is the only voter",
    unknown: "can't tell how many controllers vote",
    because: "The only voter has the only copy of the metadata, which the cluster can't do without.",
    source: "KIP-595",
    manual_steps: &[STATUS],
    remedy: Remedy::new("add-another-first", "Add another controller first ({question}).")
        .refers_to(|_| Question::gate("add-controller").about_any("ID@HOST:PORT")),
})
.never("Don't delete the data of this controller.");

/// `may-restart` still protects the partitions and the quorum if the node is running.
pub(crate) const DEAD_NODES_MAY_LEAVE: Omission = Omission {
    groups: Health::ALL,
    because: "a dead node keeps the cluster unhealthy until it has been removed",
};
