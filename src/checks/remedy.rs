//! What to do about a failed check.

use serde::Serialize;
use std::collections::BTreeMap;

use crate::signals::subject::Subject;
use crate::signals::view::ClusterView;

/// What to do about a failed check or a danger. One id has one meaning, whatever needs the remedy.
#[derive(Debug, Clone, Copy)]
pub struct Remedy {
    pub id: &'static str,
    /// `{nodes}` is replaced by the affected nodes, `{leader}` by the active controller, and `{controllers}` by all
    /// controllers, in the order of a restart.
    pub advice: &'static str,
    pub soak: Option<Soak>,
    pub on: Targets,
    /// Such a remedy is only advised if brokers and controllers are proved to be one cluster.
    pub deletes_data: bool,
    /// Whether the action stops the nodes, so that they must follow each other.
    pub one_at_a_time: bool,
    pub irreversible: bool,
    /// What the action changes in the properties file of this node.
    pub config: Option<fn(&ClusterView<'_>, Subject) -> ConfigChange>,
    /// Commands for Kafka's own tools, in the order in which they must run.
    pub commands: Option<fn(&ClusterView<'_>, Subject) -> Vec<String>>,
    /// The first of these that applies replaces this remedy, which wouldn't help before.
    pub unless: &'static [Alternative],
}

impl Remedy {
    pub(crate) const fn new(id: &'static str, advice: &'static str) -> Self {
        Self {
            id,
            advice,
            soak: None,
            on: Targets::Failing,
            deletes_data: false,
            one_at_a_time: false,
            irreversible: false,
            config: None,
            commands: None,
            unless: &[],
        }
    }

    pub(crate) const fn on(self, on: Targets) -> Self {
        Self { on, ..self }
    }

    pub(crate) const fn after_soak(self, soak: Soak) -> Self {
        Self { soak: Some(soak), ..self }
    }

    pub(crate) const fn unless(self, unless: &'static [Alternative]) -> Self {
        Self { unless, ..self }
    }

    pub(crate) const fn one_at_a_time(self) -> Self {
        Self { one_at_a_time: true, ..self }
    }

    pub(crate) const fn irreversible(self) -> Self {
        Self { irreversible: true, ..self }
    }

    pub(crate) const fn deletes_data(self) -> Self {
        Self { deletes_data: true, ..self.irreversible() }
    }

    pub(crate) const fn config(self, config: fn(&ClusterView<'_>, Subject) -> ConfigChange) -> Self {
        Self { config: Some(config), ..self }
    }

    pub(crate) const fn commands(self, commands: fn(&ClusterView<'_>, Subject) -> Vec<String>) -> Self {
        Self { commands: Some(commands), ..self }
    }
}

/// The other texts of a remedy whose advice begins with a soak period.
#[derive(Debug, Clone, Copy)]
pub struct Soak {
    /// The advice once the period is over.
    pub afterwards: &'static str,
    /// Whether a node has already taken the step. Then it is too late to wait.
    pub has_begun: fn(&ClusterView<'_>) -> bool,
    pub once_begun: &'static str,
}

/// A remedy that is right only in some clusters. kraft-check never advises a change just to make it apply.
#[derive(Debug, Clone, Copy)]
pub struct Alternative {
    pub only_where: fn(&ClusterView<'_>) -> bool,
    pub remedy: Remedy,
}

/// The nodes that a remedy touches.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Targets {
    /// The node of the finding. None if the finding is about the quorum or the cluster.
    Failing,
    Leader,
    /// With a new configuration, only the controllers that still have the migration flag.
    Controllers,
    /// The advice names nodes, but doesn't touch them yet.
    Nobody,
}

/// Changes to the properties file of a node.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct ConfigChange {
    /// `None` if the value can't be read from a node.
    pub set: BTreeMap<&'static str, Option<String>>,
    /// From the old name to the new name. The value stays.
    pub rename: BTreeMap<&'static str, &'static str>,
    pub remove: Vec<&'static str>,
    /// Whether `set` is a complete new file instead of changes to an existing one.
    #[serde(skip)]
    pub is_new_file: bool,
    /// A sentence about what no value can express, such as a third-party authorizer.
    #[serde(skip)]
    pub note: Option<String>,
}
