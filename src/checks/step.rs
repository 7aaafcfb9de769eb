//! What a stage requires, and what must be right before a step.

use crate::checks::health::{Health, health_checks_except};
use crate::checks::manual_steps::REPLICATION;
use crate::checks::notice::Notice;
use crate::checks::question::Question;
use crate::checks::remedies::Remedy;
use crate::checks::remedies::caution::Caution;
use crate::checks::scope::Scope;
use crate::checks::span::{Moment, Span};
use crate::checks::{Check, Definition, Failure, Severity, check, unique};
use crate::facts::assertion::Assertion;
use crate::facts::subject::Subject;
use crate::facts::values::{BrokerMode, ZkMigrationState};
use crate::facts::view::ClusterView;
use crate::facts::{Known, Signal, measured, signal};
use crate::kafka::server_properties::settings::Mode;
use crate::signals::turn::{Queue, all_nodes};

/// A state that the cluster can reach, such as a stage of the migration.
#[derive(Debug)]
pub struct Stage {
    /// Stable, because scripts use it.
    pub id: &'static str,
    pub title: &'static str,
    /// Informal summary of `checks`.
    pub complete_when: &'static str,
    /// The first check with several subjects determines the progress in reports.
    pub checks: &'static [Check],
    /// `None` if the stage isn't part of the migration.
    pub milestone: Option<Milestone>,
}

/// The place of a stage in the migration.
#[derive(Debug)]
pub struct Milestone {
    /// The step that leads to the stage.
    pub step: &'static Step,
    /// The mode of the brokers and the state of the controllers once the stage is complete.
    pub brokers: BrokerMode,
    pub state: ZkMigrationState,
}

impl Stage {
    pub(crate) fn previous(&self) -> Option<&'static Self> {
        self.milestone.as_ref()?.step.after
    }

    /// All stages that come before this one, the latest first.
    pub(crate) fn earlier(&self) -> impl Iterator<Item = &'static Self> + use<> {
        std::iter::successors(self.previous(), |stage| stage.previous())
    }
}

/// Something that an operator does to the cluster. [`Step::new`] has the safe value of each field.
#[derive(Debug)]
pub struct Step {
    /// Follows `you can`. Contains `{node}` or `{release}` if that is the gate's argument. The text in square
    /// brackets is left out if nodes restart in rounds.
    pub text: &'static str,
    /// The stage that must be complete first. While it isn't, the gate advises the steps towards it, in their order.
    pub after: Option<&'static Stage>,
    /// What must be right in addition to `after`, health and the guards.
    pub checks: &'static [Check],
    /// The step has been taken if there are such checks, and all pass. The first one counts the nodes.
    pub done: &'static [Check],
    /// What an open gate warns about.
    pub notices: &'static [Notice],
    pub omits: &'static [Omission],
    /// Set if the step is a rolling restart.
    pub turn: Option<Turn>,
    /// Set if the step leads out of a broken cluster.
    pub way_out: Option<WayOut>,
    /// How the step starts a node. `None` if the node keeps its mode.
    pub mode: fn(&ClusterView<'_>) -> Option<Mode>,
    /// How a stopped node starts during the step. `None` if the step doesn't change its file.
    pub start: Option<&'static Remedy>,
}

/// Only a harm of the step itself closes its gate. A node that is down only counts if a check needs it, and no
/// action repairs the rest of the cluster.
#[derive(Debug, Clone, Copy)]
pub struct WayOut {
    /// The guards whose danger the step ends.
    pub cures: &'static [Check],
}

/// Health checks that don't close the gate. `explain` prints them with the reason.
#[derive(Debug)]
pub struct Omission {
    pub groups: &'static [Health],
    /// A clause that follows `because`.
    pub because: &'static str,
}

/// For `--only`: one node after the other takes the step.
#[derive(Debug, Clone, Copy)]
pub struct Turn {
    /// Whether the node has taken the step.
    pub done: Signal<bool>,
    /// Whether it is the turn of the node. The first check that fails decides.
    pub next: &'static [Check],
    pub queue: fn(&ClusterView<'_>) -> Known<Queue>,
}

impl Step {
    pub const fn new(text: &'static str) -> Self {
        Self {
            text,
            after: None,
            checks: &[],
            done: &[],
            notices: &[],
            omits: &[],
            turn: None,
            way_out: None,
            mode: |_| None,
            start: None,
        }
    }
}

impl Step {
    /// The checks of the stage in `after`, those of the step, and all health checks that the step doesn't omit.
    pub fn requirements(&self) -> Vec<&'static Check> {
        let omitted: Vec<Health> = self.omits.iter().flat_map(|omission| omission.groups).copied().collect();
        let of_stage = self.after.into_iter().flat_map(|stage| stage.checks);
        unique(of_stage.chain(self.checks).chain(health_checks_except(&omitted)))
    }
}

pub(crate) const fn turn_check(id: &'static str, scope: Scope, assertion: Assertion, failed: &'static str) -> Check {
    check(Definition {
        id,
        scope,
        span: Span::Only(Moment::Progress),
        assertion,
        failure: Failure::StepDue,
        predicate: "are next",
        passed: "it is the turn of {node}",
        failed,
        unknown: "can't tell whether it is the turn of {node}",
        because: "Two nodes that are down at the same time can make partitions or the quorum unavailable.",
        source: "registrations in the metadata log",
        manual_steps: &[REPLICATION],
        remedy: Remedy::new("wait-for-turn", "Wait until it is the turn of this node, and ask again.")
            .cautions(|view, _| Vec::from_iter(if_node_stays_down(view))),
    })
}

/// A node that has failed looks like a node that is restarting, but waiting does not bring it back.
fn if_node_stays_down(view: &ClusterView<'_>) -> Option<Caution> {
    let caution = Caution::repair("node-stays-down", "If a node stays down, run {question}.");
    let has_failed = |node: Subject| view.life(node).seems_failed();
    all_nodes(view).into_iter().any(has_failed).then(|| caution.refers_to(Question::status()))
}

/// Only evaluated for `-o next`, if no node is due. Exit code 4 would tell a loop that the whole rollback is done.
pub(crate) const STEP_RESTARTS: Check = check(Definition {
    id: "step-restarts-nodes",
    scope: Scope::Cluster,
    span: Span::Only(Moment::Progress),
    assertion: NODE_IS_DUE.is(true),
    failure: Failure::Blocker(Severity::Error),
    predicate: "has a node that a loop can restart",
    passed: "the next step is a rolling restart",
    failed: "the next step needs a person, so no node is next",
    unknown: "can't tell whether the next step is a rolling restart",
    because: "A loop only restarts nodes. It can't stop the controllers, delete znodes or end a soak period.",
    source: "the step of the gate",
    manual_steps: &[REPLICATION],
    remedy: Remedy::new(
        "take-step-by-hand",
        "Run this gate without -o next, and take the step that it prints. Then run the loop again.",
    ),
});

const NODE_IS_DUE: Signal<bool> = signal("node that is due", |_, _| measured(false, None));
