//! Possible causes of a finding, and how to distinguish them. Uses only signals that a probe at stage depth reads.
//!
//! Each cause was reproduced in a real migration with Kafka 3.9 (`tests/real_kafka`).

use crate::checks::cause::{Cause, CauseStatus, Proof};
use crate::checks::scope::Scope;
use crate::facts::brokers::REPORTED_CONTROLLER;
use crate::facts::control::any_broker_uses_quorum;
use crate::facts::mode::BROKER_MODE;
use crate::facts::subject::{Subject, list};
use crate::facts::values::{BrokerMode, QuorumRole, ReportedController};
use crate::facts::view::ClusterView;
use crate::signals::quorum::QUORUM_ROLE;

pub(crate) static BROKER_NOT_FOLLOWING: &[Cause] = &[
    Cause {
        text: "the controllers can't connect to the broker, can't log in, or aren't authorized",
        identified_by: "the broker reports no active controller, or the log of the active controller has failed \
            logins or CLUSTER_AUTHORIZATION_FAILED",
        assess: |view, subject| match controller_of(view, subject) {
            Some(ReportedController::Nobody) => confirmed(format!("no controller has sent metadata to {subject}")),
            _ => CauseStatus::Possible,
        },
        driver_condition: None,
    },
    Cause {
        text: "a ZooKeeper controller is still active, and the KRaft controllers are left over from an earlier \
            attempt",
        identified_by: "every broker reports the same controller each time",
        assess: |view, subject| match controller_of(view, subject) {
            Some(ReportedController::Nobody) => CauseStatus::RuledOut("the broker reports no active controller"),
            _ if any_broker_uses_quorum(view).is_proven() => CauseStatus::RuledOut(OTHERS_FOLLOW_QUORUM),
            _ => CauseStatus::Possible,
        },
        driver_condition: None,
    },
];

const OTHERS_FOLLOW_QUORUM: &str = "another broker follows the KRaft controllers";

/// Why a ZooKeeper broker has no migration flag although the metadata has been migrated.
pub(crate) static BROKER_LOST_FLAG: &[Cause] = &[
    Cause {
        text: "the broker was restarted without the migration flag",
        identified_by: "other ZooKeeper brokers report a random controller each time, because a KRaft controller is \
            active",
        assess: |view, subject| {
            if any_broker_uses_quorum(view).is_proven() {
                confirmed_for(subject, "was restarted without the migration flag")
            } else {
                CauseStatus::Possible
            }
        },
        driver_condition: None,
    },
    Cause {
        text: "the controllers are left over from an earlier attempt, and their metadata is outdated",
        identified_by: "no broker has the migration flag, and somebody has rolled an earlier migration back",
        assess: |view, _| {
            if any_broker_uses_quorum(view).is_proven() {
                CauseStatus::RuledOut(OTHERS_FOLLOW_QUORUM)
            } else {
                CauseStatus::Possible
            }
        },
        driver_condition: None,
    },
];

pub(crate) static REGISTRATION_REMAINS: &[Cause] = &[
    Cause {
        text: "an expected broker is down that used ZooKeeper before",
        identified_by: "an expected broker doesn't respond",
        assess: |view, _| {
            let unknown_brokers = brokers(view, |mode| mode.is_none());
            if unknown_brokers.is_empty() {
                CauseStatus::RuledOut("every expected broker runs KRaft")
            } else {
                confirmed(brokers_that(&unknown_brokers, "is not responding", "are not responding"))
            }
        },
        driver_condition: None,
    },
    Cause {
        text: "a broker that is no longer in the cluster was never moved to KRaft",
        identified_by: "every expected broker runs KRaft, but a ZooKeeper broker is still registered",
        assess: |view, _| {
            if all_modes_known(view) {
                confirmed("a former broker was never moved to KRaft")
            } else {
                CauseStatus::Possible
            }
        },
        driver_condition: None,
    },
];

pub(crate) static NO_VOTE: &[Cause] = &[
    Cause {
        text: "the controller was never added to the quorum",
        identified_by: "the leader lists the controller as an observer",
        assess: |view, subject| match quorum_role(view, subject) {
            Some(QuorumRole::Observer) => confirmed_for(subject, "was never added to the quorum"),
            Some(_) => CauseStatus::RuledOut("the controller isn't an observer"),
            None => CauseStatus::Possible,
        },
        driver_condition: None,
    },
    Cause {
        text: "the controller can't reach the leader, or isn't in controller.quorum.voters",
        identified_by: "the leader lists the controller neither as a voter nor as an observer",
        assess: |view, subject| match quorum_role(view, subject) {
            Some(QuorumRole::Absent) => confirmed_for(subject, "doesn't fetch the metadata log"),
            Some(_) => CauseStatus::RuledOut("the controller fetches the metadata log"),
            None => CauseStatus::Possible,
        },
        driver_condition: None,
    },
];

fn confirmed(proof: impl Into<String>) -> CauseStatus {
    CauseStatus::Confirmed(Proof::Clause(proof.into()), Vec::new())
}

pub(crate) fn confirmed_for(subject: Subject, predicate: &'static str) -> CauseStatus {
    CauseStatus::Confirmed(Proof::About(subject, predicate), Vec::new())
}

/// Whether the mode of every known broker is known.
pub(crate) fn all_modes_known(view: &ClusterView<'_>) -> bool {
    brokers(view, |mode| mode.is_none()).is_empty()
}

/// Includes undeclared brokers, because they also delay the metadata migration.
pub(crate) fn brokers(view: &ClusterView<'_>, is_match: impl Fn(Option<BrokerMode>) -> bool) -> Vec<i32> {
    let subjects = Scope::KnownBrokers.resolve(view).into_iter();
    let matching = subjects.filter(|subject| is_match(BROKER_MODE.read(view, *subject).ok().map(|mode| mode.value)));
    matching.filter_map(|subject| if let Subject::Broker(id) = subject { Some(id) } else { None }).collect()
}

fn controller_of(view: &ClusterView<'_>, subject: Subject) -> Option<ReportedController> {
    REPORTED_CONTROLLER.read(view, subject).ok().map(|controller| controller.value)
}

pub(crate) fn quorum_role(view: &ClusterView<'_>, subject: Subject) -> Option<QuorumRole> {
    QUORUM_ROLE.read(view, subject).ok().map(|role| role.value)
}

/// The brokers with the verb in the right number, such as `brokers 3 and 4 are down`.
pub(crate) fn brokers_that(ids: &[i32], singular: &str, plural: &str) -> String {
    let brokers: Vec<Subject> = ids.iter().copied().map(Subject::Broker).collect();
    format!("{} {}", list(&brokers), if ids.len() == 1 { singular } else { plural })
}
