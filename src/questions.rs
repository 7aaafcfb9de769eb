//! Whether a next step may be taken now. The command line, `wait`, MCP and `explain` read [`GATES`].

pub mod doctor;
pub mod health;
pub mod membership;
pub mod migration;
pub mod restart;
pub mod rollback;
pub mod second_probe;
pub mod since;
#[cfg(test)]
mod tests;
pub mod upgrade;
pub mod wait;

use crate::checks::notice::{self, Notice};
use crate::checks::scope::Scope;
use crate::checks::shared::notices::NOTICES;
use crate::checks::step::{Stage, Step};
use crate::checks::stop::{self, TOPICS_UNAVAILABLE};
use crate::checks::{Check, unique};
use crate::kafka::TargetRelease;
use crate::probe::snapshot::{Depth, NodeId, Snapshot};
use crate::questions::health::node::NODE;
use crate::questions::health::restarted::RESTARTED;
use crate::questions::membership::remove_broker;
use crate::questions::migration::stages::{self, STAGES, checks_of_gate, earlier};
use crate::questions::migration::status_checks::STATUS;
use crate::questions::upgrade::to_kafka_3_9::UPGRADE_TO_3_9;
use crate::report::Report;
use crate::signals::subject::{Member, Subject};

#[derive(Debug)]
pub struct Gate {
    /// One after the other. Most gates have a single step.
    pub steps: &'static [Step],
    /// Follows `you can` if there are several steps.
    pub summary: Option<&'static str>,
    /// The nodes that `--only` accepts.
    pub only: Option<Scope>,
    pub depth: Depth,
    pub answer: Answer,
}

/// What the question is about, besides the cluster.
#[derive(Debug, Clone, Copy)]
pub enum Answer {
    /// About the cluster, or about the node in `--only`.
    Cluster(fn(Option<Subject>, &Snapshot) -> Report),
    Nodes(fn(&[Subject], &Snapshot) -> Report),
    Release(fn(TargetRelease, Option<Subject>, &Snapshot) -> Report),
    Controller(fn(&Member, &Snapshot) -> Report),
    Broker(fn(NodeId, &Snapshot) -> Report),
}

/// A line for each question.
pub static GATES: [&Gate; 12] = [
    &migration::gates::QUORUM_PROVISIONED,
    &migration::gates::BROKERS_IN_MIGRATION,
    &migration::gates::BROKERS_MIGRATED,
    &migration::gates::FINALIZED,
    &rollback::gate::QUESTION,
    &restart::QUESTION,
    &upgrade::gates::UPGRADE,
    &upgrade::gates::FINALIZE_UPGRADE,
    &membership::controllers::ADD,
    &membership::controllers::REMOVE,
    &membership::controllers::REPLACE,
    &remove_broker::QUESTION,
];

impl Gate {
    /// For a question about the whole cluster.
    const fn new(gate: &'static Step, answer: Answer) -> Self {
        Self { steps: std::slice::from_ref(gate), summary: None, only: None, depth: Depth::Health, answer }
    }

    /// The name for `wait`.
    #[must_use]
    pub fn id(&self) -> &'static str {
        self.steps.first().map_or("", |gate| gate.id)
    }

    /// The name for `gate`.
    #[must_use]
    pub fn name(&self) -> &'static str {
        self.id().trim_start_matches("gate:")
    }

    /// The stage that the steps lead to.
    #[must_use]
    pub fn stage(&self) -> Option<&'static Stage> {
        STAGES.iter().find(|stage| stage.id == self.name())
    }

    /// What must be right before the steps.
    #[must_use]
    pub fn checks(&self) -> Vec<&'static Check> {
        let previous = self.stage().and_then(|stage| earlier(stage).last());
        unique(self.steps.iter().flat_map(|gate| checks_of_gate(previous, gate)))
    }
}

/// Every check of a stage, of health and of a gate, once.
#[must_use]
pub fn every_check() -> Vec<&'static Check> {
    let of_gate =
        |gate: &'static Step| gate.done.iter().chain(gate.checks).chain(gate.turn.iter().flat_map(|turn| turn.next));
    unique(
        stages::all()
            .chain([&NODE, &RESTARTED])
            .flat_map(|stage| stage.checks)
            .chain(every_gate().flat_map(of_gate))
            .chain([&rollback::gate::STEP_KNOWN, &since::RECORDED_TOPICS_KEPT])
            .chain(&stop::CHECKS)
            .chain(STATUS.checks),
    )
}

/// Every check whose failure is a warning, once.
#[must_use]
pub fn every_notice() -> Vec<&'static Notice> {
    let of_tables = stages::all().flat_map(|stage| stage.notices).chain(every_gate().flat_map(|gate| gate.notices));
    notice::unique(NOTICES.iter().chain(of_tables).chain([&TOPICS_UNAVAILABLE]).chain(since::NOTICES))
}

fn every_gate() -> impl Iterator<Item = &'static Step> {
    GATES.iter().flat_map(|question| question.steps).chain([&UPGRADE_TO_3_9])
}
