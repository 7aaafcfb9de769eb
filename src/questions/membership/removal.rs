//! What the gates share that take a node out of the cluster.

use crate::checks::conditions::{AppliesWhen, applies};
use crate::checks::manual_steps::{STATUS, TOPICS};
use crate::checks::remedy::Remedy;
use crate::checks::scope::Subjects::{Controllers, Quorum};
use crate::checks::{Check, Severity, check};
use crate::questions::membership::changes::remove_voter;
use crate::questions::membership::signals::{ONLY_REPLICAS, OTHER_VOTERS, VOTES};
use crate::signals::assertion::Assertion;
use crate::signals::measured;
use crate::signals::quorum::QUORUM_IS_DYNAMIC;
use crate::signals::subject::Subject;
use crate::signals::view::ClusterView;

/// One of two voters must leave the quorum while it runs, because the other one alone isn't a majority.
pub(crate) fn is_one_of_two_voters(view: &ClusterView<'_>, node: Subject) -> bool {
    view.voters.len() == 2 && node.id().is_some_and(|id| view.voters.contains(&id))
}

pub(crate) const STOPS_FIRST: AppliesWhen =
    applies("unless the node is one of two voters", |view, node| measured(!is_one_of_two_voters(view, node), None));

pub(crate) const REMOVE_VOTER: Remedy = Remedy::new(
    "remove-voter",
    "Remove {nodes} from the quorum with the command below. Until another controller has been added, the quorum \
     tolerates fewer failures.",
)
.commands(remove_voter);

pub(crate) const LEFT_QUORUM: Check = check("controller-removed", Controllers, Assertion::Truth(VOTES.is(false)))
    .predicate("have left the quorum")
    .texts("{node} isn't a voter", "{node} is a voter", "can't tell whether {node} is a voter")
    .because("A removed controller no longer counts for the majority.")
    .source("KIP-853: CurrentVoters in DescribeQuorum")
    .manual_steps(&[STATUS])
    .cured_by(REMOVE_VOTER);

pub(crate) const NO_ONLY_REPLICA: Check =
    check("no-only-replica", Controllers, Assertion::Count(ONLY_REPLICAS.at_most(0)))
        .severity(Severity::Critical)
        .blocks()
        .predicate("have no topic's only replica")
        .texts(
            "no topic has its only replica on {node}",
            "topics whose only replica is on {node}: {value}{examples}",
            "can't tell whether a topic has its only replica on {node}",
        )
        .because("A node that is also a broker loses its replicas with its disk.")
        .source("Metadata: ReplicaNodes")
        .manual_steps(&[TOPICS])
        .remedy("move-only-replicas", "First move these replicas to other brokers with kafka-reassign-partitions.sh.")
        .or_cheaper(has_stopped_broker, GIVE_UP_TOPICS);

/// Replicas can't be moved away from a broker that is down.
const GIVE_UP_TOPICS: Remedy = Remedy::new(
    "give-up-topics",
    "Start {nodes} with its disk, and move these replicas to other brokers. If the disk is lost, so are their records. \
     Then delete these topics, or confirm the loss with --ignore-topic NAME.",
);

fn has_stopped_broker(view: &ClusterView<'_>) -> bool {
    let mut degraded = view.topics().into_iter().flat_map(|(_, topics)| &topics.degraded);
    degraded.any(|partition| partition.replicas.len() == 1 && partition.leader < 0)
}

pub(crate) const CAN_CHANGE: Check = check("quorum-can-change", Quorum, Assertion::Truth(QUORUM_IS_DYNAMIC.is(true)))
    .severity(Severity::Error)
    .blocks()
    .predicate("can change")
    .texts(
        "commands can change the quorum",
        "no command can change the quorum, because it is static",
        "can't tell whether the quorum is dynamic",
    )
    .because("In a static quorum, every node lists the voters in controller.quorum.voters.")
    .source("KIP-853; observed on 3.9.1: Cluster doesn't support adding voter because the kraft.version feature is 0")
    .manual_steps(&[STATUS])
    .remedy(
        "change-static-quorum",
        "Make the quorum dynamic first, which needs Kafka 4.1 (kraft-check stage quorum-dynamic). For older releases, \
         see kraft-check explain controllers. To replace a controller by one with the same id and address, run \
         kraft-check gate replace-controller.",
    );

pub(crate) const NOT_THE_ONLY_VOTER: Check =
    check("has-other-voters", Controllers, Assertion::Count(OTHER_VOTERS.at_least(1)))
        .severity(Severity::Critical)
        .blocks()
        .predicate("aren't the only voter")
        .texts(
            "other controllers have the metadata, too",
            "{node} is the only voter",
            "can't tell how many controllers vote",
        )
        .because("The only voter has the only copy of the metadata, which the cluster can't do without.")
        .source("KIP-595")
        .manual_steps(&[STATUS])
        .remedy("add-another-first", "Add another controller first (kraft-check gate add-controller ID@HOST:PORT).")
        .never("Don't delete the data of this controller.");
