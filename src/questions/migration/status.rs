//! Where the cluster is in the migration, what is wrong, and what comes next.

use std::time::Duration;

use crate::checks::health::HEALTH;
use crate::checks::step::Stage;
use crate::judge::actions::simple;
use crate::judge::answer::{ReportParts, report};
use crate::judge::check_result::CheckResult;
use crate::judge::evaluator::Evaluator;
use crate::judge::outages::{Outage, outages};
use crate::judge::summary::{count, first_clause, no_response, stage_clause, summarize};
use crate::judge::{problems, stage_order};
use crate::probe::snapshot::{Depth, Snapshot};
use crate::questions::migration::direction::forward_or_back;
use crate::questions::migration::next_step::{evaluate_stage, next_actions, tables};
use crate::questions::migration::position::{last_started, stage_status, status_of};
use crate::questions::migration::slow_stage::slow_stage;
use crate::questions::migration::stages::finalized::FINALIZED;
use crate::questions::migration::stages::quorum_provisioned::QUORUM_PROVISIONED;
use crate::questions::migration::stages::{self, STAGES};
use crate::questions::migration::status_checks::{CONTROLLER_KEEPS_FLAG, STATUS};
use crate::report::summary::{Clause, Label, Summary};
use crate::report::{
    Action, CONTINUE_FINALIZING, FindingStatus, Position, Problem, Report, ReportKind, STOP_ZOOKEEPER, StageStatus,
    Verdict,
};
use crate::signals::brokers::{BROKER_MODE, all_in_mode};
use crate::signals::inter_broker_protocol::release_to_replace;
use crate::signals::migration_state::MIGRATION_STATE;
use crate::signals::quorum::RUNS_KAFKA_4;
use crate::signals::subject::{Subject, list};
use crate::signals::values::{BrokerMode, Phase, ZkMigrationState};
use crate::signals::view::ClusterView;

/// Includes the health checks if the snapshot is deep enough.
#[must_use]
pub fn status(snapshot: &Snapshot, slow_after: Option<Duration>) -> Report {
    let view = &Evaluator::of(snapshot);
    let stages: Vec<StageStatus> = STAGES.iter().filter_map(|stage| status_of(stage, view)).collect();
    let place = place(&stages, view);
    let current = current_stage(place, &stages);
    let besides: &[&'static Stage] = if snapshot.depth >= Depth::Health { &[&HEALTH, &STATUS] } else { &[&STATUS] };
    let results = evaluate_stage(current, besides, view);
    let outages = outages(view);
    let is_known = !matches!(place, MigrationPlace::Unknown) && view.any_response();
    let has_stage = match place {
        MigrationPlace::NotStarted => false,
        MigrationPlace::OnKraft => MIGRATION_STATE.read(view, Subject::Quorum).is_ok(),
        MigrationPlace::In(_) | MigrationPlace::Unknown => is_known,
    };
    let stage = stage_status(current, &results, view).filter(|_| has_stage && is_known);
    let is_unknown = !is_known || stage.is_some_and(|stage| stage.verdict == Verdict::Unknown);
    let mut problems = problems::problems(is_unknown, &results, &outages, view);
    // What `health` needs and can't read isn't healthy. Hidden topics can hide partitions without a leader, for example.
    let hidden: Vec<CheckResult> = if problems.is_empty() {
        let results = besides.iter().flat_map(|table| table.checks).flat_map(|check| view.of_check(check));
        // Before the migration, there are no controllers.
        let is_relevant =
            |it: &CheckResult| !matches!(place, MigrationPlace::NotStarted) || !it.check.scope.is_about_controllers();
        results.filter(|it| it.finding.status == FindingStatus::Unknown && is_relevant(it)).collect()
    } else {
        Vec::new()
    };
    let has_hidden_values = !hidden.is_empty();
    if has_hidden_values {
        problems = problems::problems(true, &hidden, &outages, view);
    }
    problems.extend(slow_after.and_then(|slow_after| slow_stage(stage?, slow_after, view)));
    // A gate that somebody must open first is a problem today.
    let blockers = match stage {
        Some(stage) if stage.verdict == Verdict::Complete && problems.is_empty() => next_gate_blockers(current, view),
        _ => Vec::new(),
    };
    problems.extend(problems::problems(false, &blockers, &[], view));
    let is_blocked = results.iter().any(|it| it.finding.status == FindingStatus::Blocked);
    let is_undecided = has_hidden_values
        || !outages.is_empty() && outages.iter().all(Outage::responds_as_broker)
        || stage.is_some_and(|stage| stage.verdict == Verdict::Unknown) && outages.is_empty();
    let verdict = match (is_blocked, is_known && !is_undecided, problems.is_empty()) {
        (true, ..) => Verdict::Blocked,
        (_, false, _) => Verdict::Unknown,
        (_, _, false) => Verdict::NotYet,
        _ => Verdict::Complete,
    };
    let next = match (place, stage, problems.as_slice()) {
        (.., [problem]) if problem.id == CONTROLLER_KEEPS_FLAG.id => vec![finalize_or_return(problem)],
        // The problem says what to do.
        _ if has_hidden_values => Vec::new(),
        _ if !blockers.is_empty() => stage_order::actions(Some(current), false, &blockers, &outages, view),
        (MigrationPlace::NotStarted, _, []) => vec![stage_order::provision_hint(view)],
        (MigrationPlace::OnKraft, _, []) => Vec::new(),
        (_, Some(stage), []) if stage.verdict == Verdict::Complete => match stages::next(current) {
            Some(next) => next_actions(next, besides, &outages, view),
            None => vec![stop_zookeeper()],
        },
        _ => next_actions(current, besides, &outages, view),
    };
    let answer = ReportParts {
        question: ReportKind::Status,
        verdict,
        summary: summary(place, stage, verdict, &results, &problems, view),
        stages: stages.iter().map(|stage| (stage.id, stage.verdict)).collect(),
        stage,
        problems,
        actions: forward_or_back(next, view),
        notices: Vec::new(),
    };
    report(answer, &tables(current, besides), &[], results, view)
}

fn current_stage(place: MigrationPlace, stages: &[StageStatus]) -> &'static Stage {
    let is_incomplete = |stage: &&Stage| stages.iter().any(|it| it.id == stage.id && it.verdict != Verdict::Complete);
    match place {
        MigrationPlace::In(stage) => stage,
        MigrationPlace::NotStarted => &QUORUM_PROVISIONED,
        MigrationPlace::OnKraft => &FINALIZED,
        MigrationPlace::Unknown => STAGES.iter().find(is_incomplete).unwrap_or(&QUORUM_PROVISIONED),
    }
}

/// A controller without the migration flag is a mistake, or the first step to finalize the migration. Only a person knows.
fn finalize_or_return(problem: &Problem) -> Action {
    let (id, text) = CONTINUE_FINALIZING;
    let text = format!(
        "{text} Otherwise, restart {} with the former properties file, which has the migration flag (kraft-check explain {}).",
        list(&problem.nodes),
        problem.id
    );
    simple(id, id, text)
}

fn next_gate_blockers(stage: &Stage, view: &Evaluator<'_>) -> Vec<CheckResult> {
    let next_step = stages::next(stage).and_then(|next| next.step.as_ref());
    let checks = next_step.map_or(&[][..], |step| step.gate.checks);
    let fails = |it: &CheckResult| matches!(it.finding.status, FindingStatus::Blocked | FindingStatus::NotYet);
    checks.iter().flat_map(|check| view.of_check(check)).filter(fails).collect()
}

/// The position of the cluster in the migration.
#[derive(Debug, Clone, Copy)]
enum MigrationPlace {
    NotStarted,
    In(&'static Stage),
    /// The cluster runs KRaft, and nothing reports a migration.
    OnKraft,
    Unknown,
}

fn place(stages: &[StageStatus], view: &ClusterView<'_>) -> MigrationPlace {
    let all_at = |expected| stages.iter().all(|stage| stage.position == Some(expected));
    match view.phase() {
        Phase::OnZookeeper => MigrationPlace::NotStarted,
        Phase::OnKraft | Phase::Upgrading { has_migrated: false } => MigrationPlace::OnKraft,
        _ if all_at(Position::Future) => MigrationPlace::NotStarted,
        // A node that is down can hide that the cluster has moved on.
        _ => last_started(view).map_or(MigrationPlace::Unknown, MigrationPlace::In),
    }
}

fn summary(
    place: MigrationPlace,
    stage: Option<StageStatus>,
    verdict: Verdict,
    results: &[CheckResult],
    problems: &[Problem],
    view: &ClusterView<'_>,
) -> Summary {
    if let Some(summary) = no_response(view) {
        return summary;
    }
    let first_problem = first_clause(problems).unwrap_or_default();
    let at = |label: String, clause| Summary::new(Some(Label::Position(label)), clause);
    let brokers = || {
        let on_zookeeper = view.known_brokers.iter().filter(|id| view.broker(**id).is_ok()).count();
        match view.known_brokers.iter().collect::<Vec<_>>().as_slice() {
            [id] => format!("broker {id} uses ZooKeeper"),
            ids => format!("{} brokers use ZooKeeper", count(on_zookeeper, ids.len())),
        }
    };
    match (place, stage) {
        _ if verdict == Verdict::Blocked => summarize(true, verdict, first_problem),
        (MigrationPlace::NotStarted, _) => {
            let text = match release_to_replace(view) {
                Some(release) => format!("Kafka {release} can't migrate to KRaft, so upgrade to 3.9 first"),
                None => brokers(),
            };
            at("Not started".to_owned(), Clause::new(text))
        }
        (MigrationPlace::OnKraft, _) if verdict == Verdict::Complete => {
            Summary::new(None, Clause::new(finished_summary(view)))
        }
        (MigrationPlace::OnKraft, _) => summarize(true, verdict, first_problem),
        (_, Some(stage)) if stage.verdict != Verdict::Unknown || has_known_broker(view) => {
            let table = STAGES.iter().find(|other| other.id == stage.id);
            let clause = stage_clause(table.map_or(&[], |it| it.checks), stage.verdict, results).unwrap_or_default();
            let complete = if stage.verdict == Verdict::Complete { ", is complete" } else { "" };
            let leader = view.live_leader().map(|leader| Subject::Controller(leader.id()));
            if leader.is_ok_and(|leader| RUNS_KAFKA_4.read(view, leader).is_ok_and(|it| it.value)) {
                at("This cluster runs Kafka 4".to_owned(), clause)
            } else if stage.verdict != Verdict::Complete && may_be_finalized(view) {
                let text = format!("{}. Can't tell whether the migration is finalized", clause.text);
                Summary::new(None, Clause::new(text))
            } else {
                at(format!("Stage {} of {}, {}{complete}", stage.number, STAGES.len(), stage.id), clause)
            }
        }
        _ if verdict == Verdict::NotYet => summarize(true, verdict, first_problem),
        _ => at("Can't determine the stage".to_owned(), first_problem),
    }
}

/// Usually, only the leading controller reports the end of the migration.
fn may_be_finalized(view: &ClusterView<'_>) -> bool {
    let is_unknown = MIGRATION_STATE.read(view, Subject::Quorum).map_or(true, |state| {
        state.value < ZkMigrationState::PostMigration && state.upper_bound() >= ZkMigrationState::PostMigration
    });
    is_unknown && all_in_mode(view, BrokerMode::Kraft)
}

fn has_known_broker(view: &ClusterView<'_>) -> bool {
    view.known_brokers.iter().any(|id| BROKER_MODE.read(view, Subject::Broker(*id)).is_ok())
}

fn finished_summary(view: &ClusterView<'_>) -> &'static str {
    if matches!(view.phase(), Phase::Finalized | Phase::Upgrading { has_migrated: true }) {
        "The migration is complete"
    } else {
        "This cluster runs KRaft and doesn't use ZooKeeper"
    }
}

fn stop_zookeeper() -> Action {
    let (id, text) = STOP_ZOOKEEPER;
    simple(id, id, text.to_owned())
}
