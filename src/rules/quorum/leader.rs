//! The controller quorum has a leader that stays and works.

use crate::facts::leadership::LIVE_LEADER;
use crate::probe::snapshot::Gauge;
use crate::rules::conditions::CONTROLLERS_EXPECTED;
use crate::rules::manual_steps::{GAUGES, REPLICATION, STATUS};
use crate::rules::migration::stored_values::NO_PADDED_VALUE;
use crate::rules::prelude::*;
use crate::rules::quorum::elections::{LEADER_UNCHANGED, REPEATED_ELECTIONS};
use crate::rules::quorum::split::all_controllers_respond;
use crate::rules::security::rights::admit_each_other;

pub(crate) const LEADER_IS_STABLE: Check = check(Definition {
    id: "leader-unchanged",
    scope: Quorum,
    span: Span::Always,
    assertion: LEADER_UNCHANGED.is(true),
    failure: Failure::UnlessOutage(Severity::Error),
    predicate: "has a stable leader",
    passed: "the controller quorum has a stable leader",
    failed: "the leader of the controller quorum has changed{examples}",
    unknown: "can't tell whether the leader of the controller quorum is stable",
    because: "An unexpected election means that a controller is failing or that the network is unstable.",
    source: "KIP-595: DescribeQuorum LeaderEpoch, twice, at least a second apart",
    manual_steps: &[STATUS],
    remedy: Remedy::new(
        "stabilize-quorum",
        "Wait half a minute. If the leader changes again, check the logs of the controllers, and \
         the network between them.",
    ),
})
.start_excuses(Excuse::Doubt)
.symptom_of(&[LEADER_STAYS])
.when(&CONTROLLERS_EXPECTED);

pub(crate) const NO_METADATA_ERROR: Check = check(Definition {
    id: "no-metadata-error",
    scope: Quorum,
    span: Span::Always,
    assertion: METADATA_ERRORS.at_most(0),
    failure: Failure::Problem(Severity::Error),
    predicate: "has no metadata errors",
    passed: "the active controller has no metadata errors",
    failed: "metadata errors on the active controller[: {value}]",
    unknown: "can't tell whether the active controller has metadata errors",
    because: "The active controller could not apply a metadata record, so its metadata can be wrong.",
    source: "ControllerMetadataMetrics.java: MetadataErrorCount, Kafka 3.3 and newer",
    manual_steps: &[GAUGES],
    remedy: Remedy::new(
        "check-leader",
        "Find the error in the log of the active controller before you change anything in the cluster.",
    ),
})
.optional();

/// Controllers have this gauge from Kafka 3.3 on.
pub const METADATA_ERRORS: Signal<u64> = signal("MetadataErrorCount", |view, _| {
    view.leader_gauge(Gauge::MetadataErrorCount)
});

pub(crate) const QUORUM_HAS_LEADER: Check = check(Definition {
    id: "quorum-has-leader",
    scope: Quorum,
    span: Span::Always,
    assertion: LIVE_LEADER.is(true),
    failure: Failure::UnlessOutage(Severity::Critical),
    predicate: "has a leader",
    passed: "the controller quorum has a leader",
    failed: "the controller quorum has no leader",
    unknown: "can't tell whether the controller quorum has a leader",
    because: "Without a leader, Kafka can't change any metadata: no new topics, and no new partition leaders.",
    source: "KIP-595; KIP-836; KafkaRaftClient.java: a standby answers error 6 and zeros",
    manual_steps: &[STATUS, REPLICATION],
    remedy: CHECK_QUORUM,
})
.start_excuses(Excuse::Doubt)
.symptom_of(&[LEADER_STAYS])
.unless(all_controllers_respond, CONNECT_CONTROLLERS)
.never("Don't format a controller to repair the quorum, because the metadata can be lost.");

pub(crate) const CHECK_QUORUM: Remedy = Remedy::new(
    "check-quorum",
    "Start the controllers that are down, and make sure that all controllers can reach each other.",
);

pub(crate) const CONNECT_CONTROLLERS: Remedy = Remedy::new(
    "reconnect-controllers",
    "Make sure that the controllers can reach each other, because all of them are running. If \
     their addresses have changed, make the former ones work again, and then move one controller \
     at a time. A dynamic quorum keeps the addresses in its log, whatever the files say.",
)
.cautions(admit_each_other);

pub(crate) const LEADER_STAYS: Check = check(Definition {
    id: "leader-stays",
    scope: Quorum,
    span: Span::Always,
    assertion: REPEATED_ELECTIONS.is(false),
    failure: Failure::Problem(Severity::Critical),
    predicate: "keeps its leader",
    passed: "the controllers keep their leader",
    failed: "the controllers elect a new leader every few seconds{examples}",
    unknown: "can't tell whether the controllers keep their leader",
    because: "The active controller resigns after an unexpected exception. If the metadata causes \
        it, so does every successor, and no broker is unfenced.",
    source: "QuorumController.java: handleEventException; observed on 3.9.2 with a blank in min.insync.replicas",
    manual_steps: &[STATUS],
    remedy: Remedy::new(
        "read-controller-log",
        "Search the log of {controllers} for \"Renouncing leadership\", and read the exception \
         after it. A restart of a broker doesn't help.",
    )
    .on(Targets::Nobody),
})
.optional()
.symptom_of(&[NO_PADDED_VALUE.outside_gate()]);
