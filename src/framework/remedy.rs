//! What to do about a failed check, as data. `engine/advice` turns a remedy into an action.

use serde::Serialize;

use crate::facts::subject::Subject;
use crate::facts::view::ClusterView;
use crate::framework::caution::{Caution, When};
use crate::framework::config_change::ConfigChange;
use crate::framework::loss::Loss;
use crate::framework::question::Question;
use crate::framework::tool_command::ToolCommand;
use crate::probe::snapshot::{NodeId, Waiver};

/// What to do about a failed check or a danger. Scripts read the id, and the planner reads the kind.
#[derive(Debug, Clone, Copy)]
pub struct Remedy {
    pub id: &'static str,
    pub kind: RemedyKind,
    /// A template. `render/advice.rs` lists the placeholders.
    pub advice: &'static str,
    pub soak: Option<Soak>,
    pub on: Targets,
    pub when: Option<When>,
    pub operation: Operation,
    pub pace: Pace,
    /// Whether the action stops the nodes, so that a gate must allow it.
    pub stops_nodes: bool,
    /// What would close the gate before the restart, although the restart cures it.
    pub cures: Option<Waiver>,
    pub loss: Loss,
    /// What the action changes in the properties file of this node.
    pub config: Option<fn(&ClusterView<'_>, Subject) -> ConfigChange>,
    /// Returns the commands in the order in which they must run.
    pub commands: Option<fn(&ClusterView<'_>, Subject) -> Vec<ToolCommand>>,
    pub cautions: Option<FindCautions>,
    /// Returns both commands and cautions, if they result from one costly calculation.
    pub procedure: Option<FindProcedure>,
    /// The question whose answer continues the advice. It gets the node if there is exactly one.
    pub refers_to: Option<fn(Option<Subject>) -> Question>,
    /// The first alternative that applies replaces this remedy, which wouldn't help yet in such a cluster.
    pub unless: &'static [Alternative],
}

type FindCautions = fn(&ClusterView<'_>, &[Subject]) -> Vec<Caution>;

type FindProcedure = fn(&ClusterView<'_>, Subject) -> (Vec<ToolCommand>, Vec<Caution>);

/// What a remedy does, as far as its place in the advice depends on it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RemedyKind {
    /// Makes all other repairs premature.
    Exclusive,
    /// Comes before every repair that needs ZooKeeper.
    StartZookeeper,
    /// A restart that doesn't wait for nodes that are down.
    UrgentRestart,
    /// Brings back a node that has failed.
    Start,
    /// Like `Start`, for the last copy of a partition. If its disk is lost, a rescue replaces the start.
    StartWithDisk,
    /// The first start of a controller, which isn't ready before a majority runs.
    StartQuorum,
    /// A restart that a rollback would have to undo.
    RestartInKraft,
    /// A restart with another release.
    Install,
    /// Puts off a restart until other repairs have made it harmless.
    Wait,
    /// Only points to the question that comes first.
    Referral,
    Other,
}

impl Remedy {
    pub(crate) const fn new(id: &'static str, advice: &'static str) -> Self {
        Self {
            id,
            kind: RemedyKind::Other,
            advice,
            soak: None,
            on: Targets::Failing,
            when: None,
            operation: Operation::None,
            pace: Pace::Any,
            stops_nodes: false,
            cures: None,
            loss: Loss::Reversible,
            config: None,
            commands: None,
            cautions: None,
            procedure: None,
            refers_to: None,
            unless: &[],
        }
    }

    /// A remedy that is only the fix of a problem, and needs no separate action.
    pub(crate) const fn fix(advice: &'static str) -> Self {
        Self::new("solve-problem", advice)
    }

    pub(crate) const fn kind(self, kind: RemedyKind) -> Self {
        Self { kind, ..self }
    }

    /// The same remedy with the text for another situation.
    pub(crate) const fn worded(self, advice: &'static str) -> Self {
        Self { advice, ..self }
    }

    /// This remedy, or the first alternative that applies.
    pub(crate) fn for_cluster(&self, view: &ClusterView<'_>) -> &Self {
        self.unless
            .iter()
            .find(|it| (it.only_where)(view))
            .map_or(self, |it| &it.remedy)
    }

    pub(crate) const fn on(self, on: Targets) -> Self {
        Self { on, ..self }
    }

    pub(crate) const fn when(self, when: When) -> Self {
        Self {
            when: Some(when),
            ..self
        }
    }

    pub(crate) const fn after_soak(self, soak: Soak) -> Self {
        Self {
            soak: Some(soak),
            ..self.when(When::Soaked)
        }
    }

    pub(crate) const fn unless(self, unless: &'static [Alternative]) -> Self {
        Self { unless, ..self }
    }

    /// Sets the pace without requiring a gate. This is for a restart that no gate can allow, because it cures what
    /// closes the gate.
    pub(crate) const fn pace(self, pace: Pace) -> Self {
        Self {
            pace,
            ..self.does(Operation::Restart)
        }
    }

    /// Must follow [`Self::pace`] and [`Self::stops`], which stand for a restart.
    pub(crate) const fn does(self, operation: Operation) -> Self {
        Self { operation, ..self }
    }

    pub(crate) const fn stops(self, pace: Pace) -> Self {
        Self {
            stops_nodes: true,
            ..self.pace(pace)
        }
    }

    pub(crate) const fn cures(self, waiver: Waiver) -> Self {
        Self {
            cures: Some(waiver),
            ..self
        }
    }

    pub(crate) const fn irreversible(self) -> Self {
        Self {
            loss: Loss::Irreversible,
            ..self
        }
    }

    pub(crate) const fn deletes_data(self) -> Self {
        Self {
            loss: Loss::Data,
            ..self
        }
    }

    pub(crate) const fn config(self, config: fn(&ClusterView<'_>, Subject) -> ConfigChange) -> Self {
        Self {
            config: Some(config),
            ..self
        }
    }

    pub(crate) const fn commands(self, commands: fn(&ClusterView<'_>, Subject) -> Vec<ToolCommand>) -> Self {
        Self {
            commands: Some(commands),
            ..self
        }
    }

    pub(crate) const fn cautions(self, cautions: FindCautions) -> Self {
        Self {
            cautions: Some(cautions),
            ..self
        }
    }

    pub(crate) const fn refers_to(self, question: fn(Option<Subject>) -> Question) -> Self {
        Self {
            refers_to: Some(question),
            ..self
        }
    }
}

/// What an action does to the process of each node. Its configuration and its commands come after the stop, and before
/// the start.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Operation {
    None,
    Start,
    Stop,
    /// Stops the process if it exists, and starts it.
    Restart,
    /// A restart with the new release.
    Install,
    /// Stops the process, and deletes its data.
    Erase,
}

/// How the nodes of an action follow each other.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Pace {
    /// The order doesn't matter.
    Any,
    InTurn,
    /// The controllers restart in turn. The active one comes last, which needs one election instead of several.
    LeaderLast,
    /// All nodes restart in turn, beginning with the controllers.
    ControllersFirst,
    /// The nodes belong to one round of `--at-once`.
    Together,
}

impl Pace {
    pub fn is_one_at_a_time(self) -> bool {
        !matches!(self, Self::Any | Self::Together)
    }
}

/// The templates that replace the advice if the end of a soak period is known.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Soak {
    /// `{end}` is the end of the period.
    pub before_end: &'static str,
    pub after_end: &'static str,
}

/// A remedy that is right only in some clusters. kraft-check never advises a change just to make it apply.
#[derive(Debug, Clone, Copy)]
pub struct Alternative {
    pub only_where: fn(&ClusterView<'_>) -> bool,
    pub remedy: Remedy,
}

/// The nodes that a remedy touches.
#[derive(Debug, Clone, Copy)]
pub enum Targets {
    /// The node of the finding. None if the finding is about the quorum or the cluster.
    Failing,
    Leader,
    /// The known controllers. If the remedy changes the configuration, only those that still have the migration flag.
    Controllers,
    /// The brokers that this function finds.
    Brokers(fn(&ClusterView<'_>) -> Vec<NodeId>),
    /// The advice names nodes, but doesn't touch them yet.
    Nobody,
}
