//! The checks and remedies about whether a node may stop now. `harms.rs` finds the reasons against a stop.

use crate::rules::brokers::control::{BROKER_FOLLOWS_QUORUM, BROKER_GETS_METADATA};
use crate::rules::brokers::epochs::LEADER_OBEYS;
use crate::rules::manual_steps::{REPLICATION, TOPICS};
use crate::rules::prelude::*;
use crate::rules::replicas::placement::REPLACE_REMOVED_REPLICA;
use crate::rules::restarts::cut_off_leader::ask_on_host;
use crate::rules::restarts::harms::MAY_STOP;
use crate::rules::restarts::needed_replicas::NEEDED_FOR_GOOD;

/// Although its scope is the brokers, this check also applies to a controller that stops.
pub(crate) const MAY_RESTART: Check = check(Definition {
    id: "may-restart",
    scope: KnownBrokers,
    span: Span::Only(Moment::Stop),
    assertion: MAY_STOP.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "can stop without harm",
    passed: "{node} can stop without harm",
    failed: "{node} must not stop yet{examples}",
    unknown: "can't tell whether {node} can stop",
    because: "While a node is down, no partition may have too few in-sync replicas, the \
        controllers need a majority, and no election may finalize the migration.",
    source: "Metadata: IsrNodes; min.insync.replicas; DescribeQuorum",
    manual_steps: &[TOPICS, REPLICATION],
    remedy: Remedy::new(
        "wait-to-restart",
        "Don't restart {nodes} yet. {question} shows what must be done first.",
    )
    .kind(RemedyKind::Wait)
    .cautions(ask_on_host)
    .refers_to(|_| Question::status()),
})
.start_excuses(Excuse::FailureForBroker)
.symptom_of(&[BROKER_FOLLOWS_QUORUM, BROKER_GETS_METADATA, LEADER_OBEYS]);

/// Replaces the referral to `status` once the earlier actions name the reason.
pub(crate) const ASK_AGAIN: Remedy = Remedy {
    refers_to: None,
    ..MAY_RESTART.remedy.worded("Ask again before you restart {nodes}.")
};

/// The question to ask before a restart. It names only the first node, because a list would ask whether all these nodes
/// may be down together.
pub(crate) fn gate_restart(nodes: &[Subject]) -> Question {
    Question::gate("restart").about(nodes.get(..1).unwrap_or_default())
}

pub(crate) const REPLICAS_CAN_RETURN: Check = check(Definition {
    id: "replicas-can-return",
    scope: Nodes,
    span: Span::Only(Moment::Stop),
    assertion: NEEDED_FOR_GOOD.at_most(0),
    failure: Failure::Blocker(Severity::Error),
    predicate: "aren't needed in place of a removed broker",
    passed: "no topic needs {node} in place of a removed broker",
    failed: "topics that need {node}, because another replica is on a broker that no longer \
        exists[: {value}]{examples}",
    unknown: "can't tell whether a topic needs {node} in place of a removed broker",
    because: "A replica on an unregistered broker never returns, so waiting doesn't help.",
    source: "Metadata: ReplicaNodes; UnregisterBrokerRecord",
    manual_steps: &[TOPICS, REPLICATION],
    remedy: REPLACE_REMOVED_REPLICA,
})
.start_excuses(Excuse::Doubt);

pub(crate) const RESTART_IN_ROUNDS: Remedy = Remedy::new(
    "restart-in-rounds",
    "Before each round, ask for its nodes: {question}. After it, wait until the cluster is healthy.",
)
.refers_to(|_| Question::gate("restart").about_any("ID,ID"));
