//! The controllers run, and their quorum is stable.

use crate::checks::conditions::{CONFIGURATION_REPORTED, CONTROLLERS_DECLARED_IF_ANY, CONTROLLERS_EXPECTED};
use crate::checks::manual_steps::{CONTROLLER_CONFIGURATION, GAUGES, REPLICATION, STATUS};
use crate::checks::remedies::shared::CHECK_VOTER;
use crate::checks::remedies::{Pace, Remedy};
use crate::checks::scope::Scope::{Controllers, Quorum, Voters};
use crate::checks::shared::root_causes::LEADER_STAYS;
use crate::checks::shared::{
    CONTROLLER_ANSWERS, CONTROLLER_VOTES, CONTROLLERS_KNOWN, NO_UNEXPECTED_VOTER, ONE_VOTER_AT_A_TIME,
    QUORUM_HAS_LEADER, SAME_CLUSTER, VOTER_CAUGHT_UP, VOTER_HAS_DISK,
};
use crate::checks::span::Span;
use crate::checks::{Check, Definition, Failure, Severity, check};
use crate::signals::configuration::KNOWS_VOTERS;
use crate::signals::deltas::{LEADER_UNCHANGED, VOTER_FETCHES};
use crate::signals::topics::METADATA_ERRORS;

pub(super) static CONTROLLERS: &[Check] = &[
    CONTROLLER_ANSWERS.when(&CONTROLLERS_EXPECTED),
    QUORUM_HAS_LEADER.when(&CONTROLLERS_EXPECTED),
    CONTROLLER_VOTES.when(&CONTROLLERS_EXPECTED),
    VOTER_HAS_DISK.when(&CONTROLLERS_EXPECTED),
    CONTROLLERS_KNOWN,
    NO_UNEXPECTED_VOTER.when(&CONTROLLERS_DECLARED_IF_ANY),
    SAME_CLUSTER,
    CONTROLLER_KNOWS_VOTERS,
];

pub(super) static QUORUM: &[Check] = &[
    LEADER_STAYS,
    VOTER_CAUGHT_UP.when(&CONTROLLERS_EXPECTED),
    LEADER_IS_STABLE,
    VOTER_KEEPS_FETCHING,
    NO_METADATA_ERROR,
];

const CONTROLLER_KNOWS_VOTERS: Check = check(Definition {
    id: "controller-knows-voters",
    scope: Controllers,
    span: Span::Always,
    assertion: KNOWS_VOTERS.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "have controller.quorum.voters if the quorum is static",
    passed: "{node} knows the voters of the quorum",
    failed: "{node} has no controller.quorum.voters, but the quorum is static",
    unknown: "can't read controller.quorum.voters of {node}",
    because: "Such a controller can't take part in an election, so the quorum can stop at the next failure. \
        Until then, everything looks healthy.",
    source: "KIP-853; observed on 3.9.1 and 4.1.2 with controller.quorum.bootstrap.servers before \
        kraft.version 1",
    manual_steps: &[CONTROLLER_CONFIGURATION],
    remedy: Remedy::new(
        "restore-voters",
        "Set controller.quorum.voters on {nodes} as on the other controllers. Then {restart}.",
    )
    .stops(Pace::LeaderLast),
})
.when(&CONFIGURATION_REPORTED)
.never("Don't restart the other controllers before that.");

const LEADER_IS_STABLE: Check = check(Definition {
    id: "leader-unchanged",
    scope: Quorum,
    span: Span::Always,
    assertion: LEADER_UNCHANGED.is(true),
    failure: Failure::Symptom(Severity::Error),
    predicate: "has a stable leader",
    passed: "the controller quorum has a stable leader",
    failed: "the leader of the controller quorum has changed{examples}",
    unknown: "can't tell whether the leader of the controller quorum is stable",
    because: "An unexpected election means that a controller is failing or that the network is unstable.",
    source: "KIP-595: DescribeQuorum LeaderEpoch, twice, at least a second apart",
    manual_steps: &[STATUS],
    remedy: Remedy::new(
        "stabilize-quorum",
        "Wait half a minute. If the leader changes again, check the logs of the controllers, and the network \
         between them.",
    ),
})
.symptom_of(&[LEADER_STAYS])
.when(&CONTROLLERS_EXPECTED);

const VOTER_KEEPS_FETCHING: Check = check(Definition {
    id: "voter-fetches",
    scope: Voters,
    span: Span::Always,
    assertion: VOTER_FETCHES.is(true),
    failure: Failure::Symptom(Severity::Error),
    predicate: "fetch from the leader",
    passed: "{node} fetches from the leader",
    failed: "{node} no longer fetches from the leader",
    unknown: "can't tell whether {node} fetches from the leader",
    because: "This check finds a failed voter ten seconds earlier than voter-caught-up.",
    source: "KIP-836: LastFetchTimestamp, twice; RaftConfig.java: a fetch waits for half a second at most",
    manual_steps: &[REPLICATION],
    remedy: CHECK_VOTER,
})
.when(&CONTROLLERS_EXPECTED)
.never(ONE_VOTER_AT_A_TIME);

const NO_METADATA_ERROR: Check = check(Definition {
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
