//! Whether the whole cluster is healthy.

use std::collections::BTreeSet;

use crate::engine::addendum::Addendum;
use crate::engine::advice::stage_order::advise_in_order;
use crate::engine::check_result::verdict;
use crate::engine::conclusion::{Case, ColdStart, Inquiry, Judgement, conclude};
use crate::engine::coverage::Coverage;
use crate::engine::evaluator::Evaluator;
use crate::engine::metadata_state::{failures_of_dual_write, metadata_state, with_state};
use crate::engine::summary::{first_clause, no_response, summarize_health};
use crate::facts::outages::outages;
use crate::questions::cold_start;
use crate::questions::health::clients::{SAME_ADVERTISED_ADDRESS, TOO_FEW_BROKERS};
use crate::questions::health::quorum::{EVEN_VOTERS, QUORUM_STILL_STATIC, STATIC_LIST_LEFT};
use crate::questions::health::releases::{
    FEATURES_BELOW_DEFAULT, MIXED_VERSIONS, RELEASE_WITH_DEFECTS, UPGRADE_UNFINISHED, UPGRADES_LIMITED,
};
use crate::questions::health::settings::{MIN_ISR_DIFFERS, SETTINGS_DIFFER, TOPICS_WITH_ONE_REPLICA};
use crate::report::action::Action;
use crate::report::metadata_state::MetadataState;
use crate::report::summary::{Clause, Summary};
use crate::report::{Report, Verdict};
use crate::rules::brokers::controller_lists::CONTROLLER_LIST_OUTDATED;
use crate::rules::health::health_checks;
use crate::rules::prelude::*;
use crate::rules::zookeeper::dual_write::{ZOOKEEPER_GETS_CHANGES, ZOOKEEPER_NOT_REACHED, is_in_large_change};

pub const TITLE: &str = "Cluster healthy";
/// Informal summary of the health checks.
pub const COMPLETE_WHEN: &str = "all expected nodes respond, all replicas are in sync, nothing is \
    being reassigned or deleted, and the quorum is stable";

static NOTICES: &[Notice] = &[
    TOO_FEW_BROKERS,
    SAME_ADVERTISED_ADDRESS,
    SETTINGS_DIFFER,
    MIN_ISR_DIFFERS,
    TOPICS_WITH_ONE_REPLICA,
    MIXED_VERSIONS,
    RELEASE_WITH_DEFECTS,
    UPGRADES_LIMITED,
    UPGRADE_UNFINISHED,
    FEATURES_BELOW_DEFAULT,
    STATIC_LIST_LEFT,
    CONTROLLER_LIST_OUTDATED,
    EVEN_VOTERS,
    QUORUM_STILL_STATIC,
    ZOOKEEPER_NOT_REACHED,
];

/// What a report is about if it includes the health of the cluster.
pub(crate) fn health_coverage() -> Coverage {
    Coverage {
        checks: health_checks().collect(),
        notices: NOTICES.iter().collect(),
        has_health: true,
        ..Coverage::default()
    }
}

pub fn health(snapshot: &Snapshot) -> Report {
    health_with(&[], Addendum::default(), snapshot)
}

/// The cluster must be healthy, and also pass these checks.
pub(crate) fn health_with(checks: &'static [Check], addendum: Addendum, snapshot: &Snapshot) -> Report {
    let evaluator = &Evaluator::new(snapshot);
    let mut coverage = health_coverage();
    coverage.checks.extend(checks);
    let mut results = evaluator.evaluate(coverage.checks.clone());
    // Once all brokers run KRaft, no step needs the dual write. But the answer must not call its failure healthy.
    let of_dual_write = checks_of_dual_write(&evaluator.view);
    if verdict(&results).is_yes() && !of_dual_write.is_empty() {
        coverage.checks.extend(of_dual_write);
        results = evaluator.evaluate(coverage.checks.clone());
    }
    let case = Case {
        question: Question::health(),
        nodes: Vec::new(),
        results,
        coverage,
        outages: outages(&evaluator.view),
        needs_running_nodes: evaluator.view.any_response(),
        evaluator,
    };
    conclude(case, &ClusterHealth, addendum)
}

/// The checks that fail, or that a large change keeps from showing a failure.
fn checks_of_dual_write(view: &ClusterView<'_>) -> Vec<&'static Check> {
    match metadata_state(view) {
        Some(MetadataState::DualWriteFails) => failures_of_dual_write(view),
        Some(MetadataState::DualWriteUnknown) if is_in_large_change(view) => vec![&ZOOKEEPER_GETS_CHANGES],
        _ => Vec::new(),
    }
}

struct ClusterHealth;

impl Inquiry for ClusterHealth {
    fn cold_start(&self) -> Option<ColdStart> {
        Some(cold_start::advise)
    }

    fn summarize(&self, case: &Case<'_>, Judgement { verdict, problems }: &Judgement) -> Summary {
        let clause = match verdict {
            Verdict::Complete => {
                // A cluster stays finalized for the rest of its life, so the summary doesn't mention that state.
                let state = metadata_state(case.view()).filter(|state| *state != MetadataState::Finalized);
                with_state(Clause::new(describe(case.view())), state)
            }
            _ => first_clause(problems).unwrap_or_default(),
        };
        no_response(case.view()).unwrap_or_else(|| summarize_health(*verdict, clause))
    }

    fn advise(&self, case: &Case<'_>, _: &Judgement) -> Vec<Action> {
        advise_in_order(None, true, &case.results, &case.outages, case.evaluator)
    }
}

fn describe(view: &ClusterView<'_>) -> String {
    let count = |ids: &BTreeSet<i32>, noun: &str| match ids.len() {
        0 => None,
        1 => Some(format!("1 {noun}")),
        count => Some(format!("{count} {noun}s")),
    };
    let brokers = count(&view.expected_brokers, "broker");
    // Before the migration, the addresses in -C can belong to controllers that don't exist yet.
    let controllers = if view.phase() == Phase::OnZookeeper {
        None
    } else {
        count(&view.expected_controllers, "controller")
    };
    let nodes = brokers.into_iter().chain(controllers).collect::<Vec<_>>().join(" and ");
    let responds = if nodes == "1 broker" { "responds" } else { "respond" };
    let has_topics = view.topics().is_ok_and(|(_, topics)| topics.topics > 0);
    let topics = if has_topics {
        "every partition is in sync"
    } else {
        "the cluster has no topics"
    };
    format!("{nodes} {responds}, and {topics}")
}
