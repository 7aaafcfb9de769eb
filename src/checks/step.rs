//! What a stage and a gate consist of, and the groups of health checks that steps need.

use crate::checks::manual_steps::REPLICATION;
use crate::checks::notice::Notice;
use crate::checks::remedy::Remedy;
use crate::checks::scope::Scope;
use crate::checks::{Check, Definition, Failure, check};
use crate::signals::Signal;
use crate::signals::assertion::Assertion;
use crate::signals::values::{BrokerMode, ZkMigrationState};

/// A stage of the migration. Health uses the same type.
#[derive(Debug)]
pub struct Stage {
    /// Stable, because scripts use it.
    pub id: &'static str,
    pub title: &'static str,
    /// Informal summary of `checks`.
    pub complete_when: &'static str,
    /// The first check with several subjects determines the progress in reports.
    pub checks: &'static [Check],
    pub notices: &'static [Notice],
    /// `None` for tables that no migration passes, such as health.
    pub step: Option<Milestone>,
}

/// How a cluster gets to a stage.
#[derive(Debug)]
pub struct Milestone {
    pub gate: &'static Step,
    /// The mode of the brokers and the state of the controllers in this stage.
    pub brokers: BrokerMode,
    pub state: ZkMigrationState,
}

/// Decides whether the next steps may be taken.
#[derive(Debug)]
pub struct Step {
    /// The name for `wait`.
    pub id: &'static str,
    /// What an operator may do if the gate is open. Follows `you can`. Contains `{node}` if the gate is about one node.
    pub step: &'static str,
    /// The steps have been taken if all these checks pass. The first one counts the nodes.
    pub done: &'static [Check],
    /// In addition to the checks of the previous stage.
    pub checks: &'static [Check],
    /// What an open gate warns about.
    pub notices: &'static [Notice],
    /// Ids of the health checks that the steps need.
    pub health: &'static [&'static [&'static str]],
    /// `None` if no node is restarted.
    pub turn: Option<Turn>,
}

/// For `--only`: one node after the other takes the step.
#[derive(Debug)]
pub struct Turn {
    /// Whether the node has taken the step.
    pub done: Signal<bool>,
    /// Whether it is the turn of the node. The first check that fails decides.
    pub next: &'static [Check],
}

pub(crate) const BROKERS: &[&str] = &[
    "broker-answers",
    "broker-listed",
    "no-unexpected-broker",
    "broker-lists-others",
    "broker-addresses-known",
    "broker-of-cluster",
    "no-reassignment",
    "topics-shown",
    "all-topics-shown",
    "no-offline-partition",
    "no-replica-on-removed-broker",
    "no-under-replicated",
    "no-under-min-isr",
    "no-topic-deletion",
    "zookeeper-runs",
];
pub(crate) const CONTROLLERS: &[&str] = &[
    "no-fenced-broker",
    "broker-applies-metadata",
    "no-lost-topics",
    "no-lost-metadata",
    "controller-answers",
    "quorum-has-leader",
    "controller-votes",
    "voter-caught-up",
    "voter-has-disk",
    "controller-addresses-known",
    "no-unexpected-voter",
    "leader-unchanged",
    "voter-fetches",
    "controller-knows-voters",
    "no-metadata-error",
];
pub(crate) const ZOOKEEPER: &[&str] = &["dual-write-active", "zookeeper-keeps-up", "zookeeper-lag-steady"];

pub(crate) const fn turn(id: &'static str, scope: Scope, assertion: Assertion, failed: &'static str) -> Check {
    check(Definition {
        id,
        scope,
        assertion,
        failure: Failure::StepDue,
        predicate: "are next",
        passed: "it is the turn of {node}",
        failed,
        unknown: "can't tell whether it is the turn of {node}",
        because: "Two nodes that are down at the same time can make partitions or the quorum unavailable.",
        source: "registrations in the metadata log",
        manual_steps: &[REPLICATION],
        remedy: Remedy::new("wait-for-turn", "Wait until it is the turn of this node, and ask again."),
    })
}
