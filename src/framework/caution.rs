//! The conditions of an action, and what to beware of.

use serde::Serialize;

use crate::facts::subject::Subject;
use crate::framework::bearing::Bearing;
use crate::framework::question::Question;
use crate::framework::tool_command::ToolCommand;

/// A fact that kraft-check can't read, so the operator must check it. The names are a stable API. `explain` prints the
/// comments.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, strum::EnumIter, strum::EnumMessage, strum::IntoStaticStr)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case", prefix = "when:")]
pub enum When {
    /// The disk of the node still has its data.
    DiskIntact,
    /// The data of the node is gone for good.
    DiskLost,
    /// The process exists, but doesn't respond. A start does nothing then, so the node needs a restart.
    Hanging,
    /// The node exits after its start.
    StartFails,
    /// Kafka was installed again on the host.
    Reinstalled,
    /// The node was removed for good.
    Removed,
    /// The node hasn't been replaced yet.
    NotReplacedYet,
    /// The logs show no cause, and waiting hasn't helped.
    NoCauseFound,
    /// The cluster has run in its present state for some days.
    Soaked,
    /// A person has decided to finalize the migration.
    Finalizing,
    /// A person has decided to roll back to ZooKeeper.
    RollingBack,
    /// The cluster was rolled back to ZooKeeper.
    RolledBack,
    /// Nobody has stopped the controllers on purpose.
    ControllersFailed,
    /// The controllers are no longer needed.
    ControllersUnneeded,
    /// The controllers still have the data of an earlier migration.
    ControllersLeftOver,
    /// No broker has been the controller since the metadata migration.
    ControllersCurrent,
    /// The cluster has data that must be kept.
    ClusterHasData,
    /// The topics are still needed.
    TopicsNeeded,
    /// What the problem describes is wanted.
    Intended,
    /// What the problem describes isn't wanted.
    Unintended,
    /// A person has read what is at stake, and has agreed.
    Approved,
    /// The condition of the action is false. This caution then replaces the action.
    Otherwise,
}

/// A template, with the values for the placeholders that only this template has.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Phrase {
    pub template: &'static str,
    pub values: Vec<(&'static str, String)>,
}

impl Phrase {
    pub(crate) fn new(template: &'static str) -> Self {
        Self {
            template,
            values: Vec::new(),
        }
    }
}

/// A risk, an exception or a further condition of an action.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Caution {
    /// Scripts use the id, so it never changes.
    pub id: &'static str,
    pub phrase: Phrase,
    /// `None` if the caution always applies.
    pub when: Option<When>,
    /// Empty if the caution is about the whole action.
    pub nodes: Vec<Subject>,
    /// The commands to run before the action.
    pub commands: Vec<ToolCommand>,
    pub refers_to: Option<Question>,
    pub bearing: Bearing,
}

impl Caution {
    pub(crate) fn requirement(id: &'static str, check: &'static str, template: &'static str) -> Self {
        Self::new(id, Bearing::Requirement(check), template)
    }

    pub(crate) fn effect(id: &'static str, template: &'static str) -> Self {
        Self::new(id, Bearing::Effect, template)
    }

    pub(crate) fn background(id: &'static str, template: &'static str) -> Self {
        Self::new(id, Bearing::Background, template)
    }

    pub(crate) fn repair(id: &'static str, template: &'static str) -> Self {
        Self::new(id, Bearing::Repair, template)
    }

    fn new(id: &'static str, bearing: Bearing, template: &'static str) -> Self {
        let phrase = Phrase::new(template);
        Self {
            id,
            phrase,
            when: None,
            nodes: Vec::new(),
            commands: Vec::new(),
            refers_to: None,
            bearing,
        }
    }

    pub(crate) fn with(mut self, placeholder: &'static str, value: impl Into<String>) -> Self {
        self.phrase.values.push((placeholder, value.into()));
        self
    }

    pub(crate) fn when(self, when: When) -> Self {
        Self {
            when: Some(when),
            ..self
        }
    }

    pub(crate) fn about(self, nodes: Vec<Subject>) -> Self {
        Self { nodes, ..self }
    }

    /// Whether the checks of the next file replace this caution of a configuration change.
    pub(crate) fn is_checked_with_file(&self) -> bool {
        self.bearing != Bearing::Effect && self.nodes.is_empty()
    }

    pub(crate) fn command(mut self, command: ToolCommand) -> Self {
        self.commands.push(command);
        self
    }

    pub(crate) fn refers_to(self, question: Question) -> Self {
        Self {
            refers_to: Some(question),
            ..self
        }
    }
}
