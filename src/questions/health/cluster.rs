//! Whether the whole cluster is healthy.

use std::collections::BTreeSet;

use crate::checks::Check;
use crate::checks::controller_lists::CONTROLLER_LIST_OUTDATED;
use crate::checks::health::health_checks;
use crate::checks::notice::Notice;
use crate::checks::zookeeper::ZOOKEEPER_NOT_REACHED;
use crate::judge::answer::{Coverage, ReportParts, build_report};
use crate::judge::check_result::{CheckResult, verdict, worst_first};
use crate::judge::evaluator::Evaluator;
use crate::judge::outages::{Outage, outages};
use crate::judge::problems::find_problems;
use crate::judge::stage_order::advise_in_order;
use crate::judge::summary::{first_clause, no_response, summarize_health};
use crate::probe::snapshot::Snapshot;
use crate::questions::health::clients::{SAME_ADVERTISED_ADDRESS, TOO_FEW_BROKERS};
use crate::questions::health::quorum::{EVEN_VOTERS, QUORUM_STILL_STATIC, STATIC_LIST_LEFT};
use crate::questions::health::releases::{MIXED_VERSIONS, RELEASE_WITH_DEFECTS, UPGRADE_UNFINISHED, UPGRADES_LIMITED};
use crate::questions::health::settings::{MIN_ISR_DIFFERS, SETTINGS_DIFFER, TOPICS_WITH_ONE_REPLICA};
use crate::report::summary::Clause;
use crate::report::{FindingStatus, Report, ReportKind, Verdict};
use crate::signals::subject::Subject;
use crate::signals::values::Phase;
use crate::signals::view::ClusterView;

pub const TITLE: &str = "Cluster healthy";
/// Informal summary of the health checks.
pub const COMPLETE_WHEN: &str = "all expected nodes respond, all replicas are in sync, nothing is being reassigned or \
    deleted, and the quorum is stable";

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
    STATIC_LIST_LEFT,
    CONTROLLER_LIST_OUTDATED,
    EVEN_VOTERS,
    QUORUM_STILL_STATIC,
    ZOOKEEPER_NOT_REACHED,
];

/// What a report is about if it includes the health of the cluster.
pub(crate) fn health_coverage() -> Coverage {
    Coverage { stage: None, checks: health_checks().collect(), notices: NOTICES.iter().collect(), has_health: true }
}

pub fn health(snapshot: &Snapshot) -> Report {
    health_with(&[], snapshot)
}

/// The cluster must be healthy, and also pass these checks.
pub(crate) fn health_with(checks: &'static [Check], snapshot: &Snapshot) -> Report {
    let evaluator = &Evaluator::new(snapshot);
    let (view, mut coverage) = (&evaluator.view, health_coverage());
    coverage.checks.extend(checks);
    let (mut results, outages) = (evaluator.evaluate(coverage.checks.clone()), outages(view));
    if view.any_response() {
        fail_stopped_nodes(&mut results, &outages);
    }
    let verdict = verdict(&results);
    let problems = find_problems(verdict, &results, &outages, view);
    let clause = if verdict == Verdict::Complete { Some(Clause::new(describe(view))) } else { first_clause(&problems) };
    let summary = no_response(view).unwrap_or_else(|| summarize_health(verdict, clause.unwrap_or_default()));
    let actions = advise_in_order(None, true, &results, &outages, evaluator);
    let parts = ReportParts { kind: ReportKind::Health, verdict, summary, problems, actions };
    build_report(parts, coverage, &[], results, evaluator)
}

/// A node that has stopped leaves other questions open, but it decides the one about health.
pub(crate) fn fail_stopped_nodes(results: &mut [CheckResult], outages: &[Outage]) {
    for outage in outages.iter().filter(|outage| outage.has_stopped()) {
        let subject = outage.node.unwrap_or(Subject::Quorum);
        let is_about_it = |it: &&mut CheckResult| it.check.id == outage.check() && it.finding.subject == subject;
        for result in results.iter_mut().filter(is_about_it).filter(|it| it.finding.status == FindingStatus::Unknown) {
            result.set_status(FindingStatus::NotYet);
        }
    }
    worst_first(results);
}

fn describe(view: &ClusterView<'_>) -> String {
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
