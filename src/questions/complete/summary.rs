//! The answer in one sentence, for a stage and for the cluster's health.

use std::collections::BTreeSet;

use crate::checks::health::HEALTH;
use crate::checks::step::Stage;
use crate::judge::evaluated::Evaluated;
use crate::judge::summary::{failing_clause, first_clause, labelled, nothing_reached, stage_clause};
use crate::report::summary::{Clause, Summary};
use crate::report::{Problem, Verdict};
use crate::signals::MIGRATION_STATE;
use crate::signals::migration_state::ZkMigrationState;
use crate::signals::phase::Phase;
use crate::signals::subject::Subject;
use crate::signals::view::ClusterView;

pub(crate) fn summary(
    stage: &Stage,
    verdict: Verdict,
    evaluated: &[Evaluated],
    problems: &[Problem],
    view: &ClusterView<'_>,
) -> Summary {
    if let Some(summary) = nothing_reached(view) {
        return summary;
    }
    let is_health = stage.id == HEALTH.id;
    let first_problem = || first_clause(problems);
    let clause = match verdict {
        Verdict::Complete if is_health => Some(Clause::new(healthy(view))),
        // Its brokers can belong to another cluster than the one that is being migrated.
        Verdict::Complete if never_used_zookeeper(view) => Some(Clause::new("this cluster has never used ZooKeeper")),
        Verdict::Complete | Verdict::Done => stage_clause(stage.checks, verdict, evaluated),
        Verdict::NotYet if !is_health => failing_clause(stage.checks, evaluated).or_else(first_problem),
        Verdict::NotYet | Verdict::Blocked | Verdict::Unknown => first_problem(),
    };
    labelled(is_health, verdict, clause.unwrap_or_default())
}

fn never_used_zookeeper(view: &ClusterView<'_>) -> bool {
    let state = MIGRATION_STATE.read(view, Subject::Quorum);
    state.is_ok_and(|state| state.upper.is_none() && state.value == ZkMigrationState::BornInKraft)
}

fn healthy(view: &ClusterView<'_>) -> String {
    let count = |ids: &BTreeSet<i32>, noun: &str| match ids.len() {
        0 => None,
        1 => Some(format!("1 {noun}")),
        count => Some(format!("{count} {noun}s")),
    };
    let brokers = count(&view.expected_brokers, "broker");
    // Before the migration, the addresses in -C can belong to controllers that don't exist yet.
    let controllers = count(&view.expected_controllers, "controller").filter(|_| view.phase() != Phase::OnZookeeper);
    let nodes = brokers.into_iter().chain(controllers).collect::<Vec<_>>().join(" and ");
    let responds = if nodes == "1 broker" { "responds" } else { "respond" };
    let has_topics = view.topics().is_ok_and(|(_, topics)| topics.topics > 0);
    let topics = if has_topics { "every partition is in sync" } else { "the cluster has no topics" };
    format!("{nodes} {responds}, and {topics}")
}
