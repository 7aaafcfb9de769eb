//! What a stage requires, and what must be right before a step.

use strum::{Display, VariantArray};

use crate::facts::change::Change;
use crate::facts::subject::Subject;
use crate::facts::values::{BrokerMode, Phase, ZkMigrationState};
use crate::facts::view::ClusterView;
use crate::facts::{Known, Signal};
use crate::framework::check::Check;
use crate::framework::notice::Notice;
use crate::framework::remedy::Remedy;
use crate::framework::stop_check::StopCheck;
use crate::kafka::server_properties::settings::Mode;

impl Health {
    pub const ALL: &[Self] = Self::VARIANTS;
    /// The groups that a cluster without KRaft controllers can't pass.
    pub(crate) const OF_CONTROLLERS: &[Self] = &[
        Self::Metadata,
        Self::Controllers,
        Self::Quorum,
        Self::DualWrite,
        Self::Authorizer,
    ];
}

/// A group of health checks. Its text follows `doesn't check` in `explain`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Display, VariantArray)]
pub enum Health {
    #[strum(to_string = "the brokers")]
    Brokers,
    #[strum(to_string = "reassignments")]
    Reassignments,
    #[strum(to_string = "the partitions")]
    Partitions,
    #[strum(to_string = "the metadata of the brokers")]
    Metadata,
    #[strum(to_string = "the controllers")]
    Controllers,
    #[strum(to_string = "the stability of the quorum")]
    Quorum,
    #[strum(to_string = "ZooKeeper")]
    Zookeeper,
    #[strum(to_string = "the writes to ZooKeeper")]
    DualWrite,
    #[strum(to_string = "the authorizer of the controllers")]
    Authorizer,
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

/// A state that the cluster can reach, such as a stage of the migration.
#[derive(Debug)]
pub struct Stage {
    /// Scripts use the id, so it never changes.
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

/// Something that an operator does to the cluster. [`Step::new`] has the safe value of each field.
#[derive(Debug)]
pub struct Step {
    /// The words that follow `you can`. They contain `{node}` or `{release}` if that is the gate's argument. The text
    /// in square brackets is left out if nodes restart in rounds.
    pub text: &'static str,
    /// The stage that must be complete first. While it isn't, the gate advises the steps towards it, in their order.
    pub after: Option<&'static Stage>,
    /// What the step changes. It gets the checks that protect these changes.
    pub makes: &'static [Change],
    /// What must be right in addition to these, to `after`, health and the guards.
    pub checks: &'static [Check],
    /// What must also be right once a node is about to stop, in groups. Empty if the step stops no node.
    pub stop_checks: &'static [&'static [StopCheck]],
    /// The step has been taken if there are such checks, and all pass. The first one counts the nodes.
    pub done: &'static [Check],
    /// For a step without a turn: what the node in `--server-properties` has done, if it has taken its part.
    pub done_by_node: fn(&ClusterView<'_>, Subject) -> Option<String>,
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
    /// Another step that the start of this stopped node takes. The gate then requires its checks, too.
    pub takes: fn(&ClusterView<'_>, Subject) -> Option<&'static Self>,
}

impl Turn {
    pub(crate) fn checks(self) -> impl Iterator<Item = &'static Check> {
        self.requires.iter().chain([self.order])
    }
}

impl Step {
    pub const fn new(text: &'static str) -> Self {
        Self {
            text,
            after: None,
            makes: &[],
            checks: &[],
            stop_checks: &[],
            done: &[],
            done_by_node: |_, _| None,
            notices: &[],
            omits: &[],
            turn: None,
            way_out: None,
            mode: |_| None,
            start: None,
            takes: |_, _| None,
        }
    }

    /// Whether the step builds on controllers that don't exist yet.
    pub(crate) fn lacks_controllers(&self, view: &ClusterView<'_>) -> bool {
        self.after.is_some() && view.phase() == Phase::OnZookeeper
    }

    pub(crate) fn stop_checks(&self) -> impl Iterator<Item = &'static StopCheck> + use<> {
        self.stop_checks.iter().copied().flatten()
    }
}

/// Health checks that don't close the gate. `explain` prints them with the reason.
#[derive(Debug)]
pub struct Omission {
    pub groups: &'static [Health],
    /// A clause that follows `because`.
    pub because: &'static str,
}

/// The rules of a rolling restart, in which one node after the other takes the step.
#[derive(Debug, Clone, Copy)]
pub struct Turn {
    /// Whether the node has taken the step.
    pub done: Signal<bool>,
    /// The check whose sentence describes a node that has taken the step.
    pub outcome: &'static Check,
    /// What must hold for the node before its turn counts. The first check that doesn't pass decides.
    pub requires: &'static [Check],
    /// Whether it is the turn of the node.
    pub order: &'static Check,
    pub queue: fn(&ClusterView<'_>) -> Known<Queue>,
}

/// The nodes of a rolling restart, in the order in which they restart one at a time.
pub type Queue = Vec<(Subject, Progress)>;

/// How far a node is with a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Progress {
    NotTaken,
    /// Stopping, down or starting.
    Restarting,
    Taken,
}

/// Marks a step that leads out of a broken cluster. Only a harm of the step itself closes its gate. A node that is down
/// only counts if a check needs it, and no action repairs the rest of the cluster.
#[derive(Debug, Clone, Copy)]
pub struct WayOut {
    /// The guards whose danger the step ends.
    pub cures: &'static [Check],
}
