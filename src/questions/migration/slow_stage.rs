//! Detects a rolling restart that has stalled.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::facts::mode::BROKER_MODE;
use crate::questions::migration::stages::STAGES;
use crate::report::action::Action;
use crate::report::summary::Clause;
use crate::report::text::{format_age, sentence};
use crate::report::{Blame, Problem, StageStatus, Verdict};
use crate::rules::prelude::*;

pub(crate) const RESUME_STAGE: Remedy =
    Remedy::fix("Take the next step that kraft-check status shows. If the pause is intended, increase --slow-after.");

/// Each restart registers a broker, so the newest registration shows when the stage last made progress.
pub(crate) fn slow_stage(stage: StageStatus, slow_after: Duration, view: &ClusterView<'_>) -> Option<Problem> {
    let uses_zookeeper = |id: &NodeId| {
        BROKER_MODE
            .satisfies(view, Subject::Broker(*id), |mode| {
                mode.upper_bound() < BrokerMode::Kraft
            })
            .is_proven()
    };
    // Once all brokers run KRaft, a pause of some days is intended.
    if stage.verdict != Verdict::NotYet || !view.known_brokers.iter().any(uses_zookeeper) {
        return None;
    }
    let age = view.log().ok()?.records.newest_registration_age()?;
    let StageStatus { id, number, .. } = stage;
    let clause = format!(
        "stage {number} of {}, {id}, has made no progress for {}",
        STAGES.len(),
        format_age(age)
    );
    (age > slow_after).then(|| Problem {
        topics: BTreeSet::new(),
        id: SLOW_STAGE,
        check: None,
        error: None,
        severity: Severity::Error,
        nodes: Vec::new(),
        message: sentence(&clause),
        clause: Clause {
            about: Some(SLOW_STAGE),
            ..Clause::new(clause)
        },
        fix: Action::plain(&RESUME_STAGE).into(),
        blame: Blame::None,
    })
}

/// The id of the problem for a stage that takes longer than `--slow-after`.
pub const SLOW_STAGE: &str = "stage-slow";
