//! The steps that remain of a migration, as `plan` shows them.

use std::time::Duration;

use serde::Serialize;

use crate::facts::subject::Subject;
use crate::framework::question::Question;
use crate::report::InterruptedTopics;
use crate::report::action::Action;

#[derive(Debug, Clone, Default)]
pub struct Roadmap {
    /// Empty if the migration is finalized, or if the cluster can't be read.
    pub steps: Vec<PlannedStep>,
    pub connections: Vec<NeededConnection>,
    /// The actions for each step of the rollback from the soak period. Empty if no step remains, or if it is too late.
    pub back_out: Vec<Vec<Action>>,
    /// In that rollback, each broker restarts twice.
    pub back_out_restarts: usize,
    /// What to clean up after the migration. Empty if no migration remains, and none is known to have happened.
    pub clean_up: &'static [&'static str],
    /// Set if the settings require a soak period.
    pub soak: Option<Duration>,
    /// How long one round of restarts takes, from `--restart-time`.
    pub restart_time: Option<Duration>,
}

#[derive(Debug, Clone)]
pub struct PlannedStep {
    /// The name of its gate.
    pub id: &'static str,
    /// As in the guide, whichever steps remain. The upgrade has letters.
    pub number: &'static str,
    /// The title begins with a verb.
    pub title: &'static str,
    /// Empty for controllers that aren't configured yet.
    pub nodes: Vec<Subject>,
    /// One action for each group of nodes with the same changes.
    pub actions: Vec<Action>,
    /// The answer to `before` must be yes before each node, and the answer to `after` must be yes after it.
    pub before: Question,
    pub after: Question,
    pub restarts: usize,
    pub rounds: usize,
    /// The nodes of each round. Empty if the nodes restart one at a time.
    pub schedule: Vec<Vec<Subject>>,
    /// `None` unless brokers restart.
    pub interrupted: Option<InterruptedTopics>,
    /// The restarts of brokers that a rollback needs after this step. `None` if the step can't be undone.
    pub rollback_restarts: Option<usize>,
}

/// A connection that the migration needs for the first time.
#[derive(Debug, Clone, Serialize)]
pub struct NeededConnection {
    pub from: &'static str,
    pub to: &'static str,
    /// `None` if no node reports it.
    pub address: Option<String>,
    /// The security protocol, such as `SASL_SSL`. `None` if no node reports it.
    pub protocol: Option<String>,
    /// What the user of the connection must be allowed to do.
    pub permission: Option<&'static str>,
}

impl PlannedStep {
    pub fn is_upgrade(&self) -> bool {
        self.before.release.is_some()
    }
}

impl Roadmap {
    pub fn restarts(&self) -> usize {
        self.steps.iter().map(|step| step.restarts).sum()
    }

    pub fn rounds(&self) -> usize {
        self.steps.iter().map(|step| step.rounds).sum()
    }

    /// The steps that can't be undone, and follow a soak period.
    pub fn points_of_no_return(&self) -> impl Iterator<Item = &PlannedStep> {
        let is_too_late = self.back_out.is_empty();
        self.steps
            .iter()
            .filter(move |step| step.rollback_restarts.is_none() && !is_too_late)
    }

    /// How long all rounds take, without the soak periods.
    pub fn duration(&self) -> Option<Duration> {
        self.restart_time?.checked_mul(self.rounds().try_into().ok()?)
    }
}
