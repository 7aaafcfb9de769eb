//! Where the cluster is in the migration, what is wrong, and what comes next.

use std::time::Duration;

use crate::checks::Severity;
use crate::checks::config_changes::{format_command, new_controller};
use crate::checks::health::HEALTH;
use crate::checks::shared::BROKER_RUNS_KRAFT;
use crate::checks::step::Stage;
use crate::judge::evaluated::Evaluated;
use crate::judge::outages::{Outage, outages};
use crate::judge::plan::simple;
use crate::judge::results::{Results, evaluate_checks};
use crate::judge::sentences::{format_age, sentence};
use crate::judge::summary::{count, first_clause, labelled, nothing_reached, stage_clause};
use crate::judge::{problems, stage_order};
use crate::probe::snapshot::{Depth, Endpoint, NodeId, NodeKind, Snapshot};
use crate::questions::complete::{Answer, report, stage_status};
use crate::questions::migration::position::last_started;
use crate::questions::migration::stages::finalized::FINALIZED;
use crate::questions::migration::stages::quorum_provisioned::QUORUM_PROVISIONED;
use crate::questions::migration::stages::{self, STAGES, checks_of, earlier};
use crate::questions::migration::status_checks::{CONTROLLER_KEEPS_FLAG, STATUS};
use crate::report::summary::{Clause, Label, Summary};
use crate::report::{
    Action, CONTINUE_FINALIZING, EARLIER_STAGE_FIRST, FORWARD_OR_BACK, FindingStatus, Fix, PROVISION_CONTROLLERS,
    Position, Problem, Question, Report, SLOW_STAGE, STOP_ZOOKEEPER, StageStatus, Verdict,
};
use crate::signals::brokers::{BrokerMode, all_in_mode};
use crate::signals::inter_broker_protocol::release_to_replace;
use crate::signals::migration_state::ZkMigrationState;
use crate::signals::phase::Phase;
use crate::signals::rollback_step::{direction_is_hidden, may_have_begun};
use crate::signals::subject::{Subject, list};
use crate::signals::view::ClusterView;
use crate::signals::{BROKER_MODE, MIGRATION_STATE, RUNS_KAFKA_4};

pub(crate) const SLOW_STAGE_FIX: &str =
    "Take the next step that kraft-check status shows. If the pause is intended, increase --slow-after.";

/// Includes the health checks if the snapshot is deep enough.
#[must_use]
pub fn status(snapshot: &Snapshot, slow_after: Option<Duration>) -> Report {
    let view = &Results::of(snapshot);
    let stages: Vec<StageStatus> = STAGES.iter().filter_map(|stage| status_of(stage, view)).collect();
    let place = place(&stages, view);
    let current = current_stage(place, &stages);
    let besides: &[&'static Stage] = if snapshot.depth >= Depth::Health { &[&HEALTH, &STATUS] } else { &[&STATUS] };
    let evaluated = evaluate_stage(current, besides, view);
    let outages = outages(view);
    let is_known = !matches!(place, MigrationPlace::Unknown) && view.any_response();
    let has_stage = match place {
        MigrationPlace::NotStarted => false,
        MigrationPlace::OnKraft => MIGRATION_STATE.read(view, Subject::Quorum).is_ok(),
        MigrationPlace::In(_) | MigrationPlace::Unknown => is_known,
    };
    let stage = stage_status(current, &evaluated, view).filter(|_| has_stage && is_known);
    let is_unknown = !is_known || stage.is_some_and(|stage| stage.verdict == Verdict::Unknown);
    let mut problems = problems::problems(is_unknown, &evaluated, &outages, view);
    // What `health` needs and can't read isn't healthy. Hidden topics can hide partitions without a leader, for example.
    let hidden: Vec<Evaluated> = if problems.is_empty() {
        let results = besides.iter().flat_map(|table| table.checks).flat_map(|check| view.of_check(check));
        // Before the migration, there are no controllers.
        let is_relevant =
            |it: &Evaluated| !matches!(place, MigrationPlace::NotStarted) || !it.check.of.is_about_controllers();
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
    let is_blocked = evaluated.iter().any(|evaluated| evaluated.finding.status == FindingStatus::Blocked);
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
    let answer = Answer {
        question: Question::Status,
        verdict,
        summary: summary(place, stage, verdict, &evaluated, &problems, view),
        stages: stages.iter().map(|stage| (stage.id, stage.verdict)).collect(),
        stage,
        problems,
        actions: forward_or_back(next, view),
        notices: Vec::new(),
    };
    report(answer, &tables(current, besides), &[], evaluated, view)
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

/// Only a person knows the direction.
fn forward_or_back(actions: Vec<Action>, view: &ClusterView<'_>) -> Vec<Action> {
    if !actions.iter().any(is_towards_kraft) {
        return actions;
    }
    if may_have_begun(view) {
        let (id, text) = FORWARD_OR_BACK;
        return vec![simple(id, id, text.to_owned())];
    }
    if direction_is_hidden(view) { actions.into_iter().map(mention_way_back).collect() } else { actions }
}

fn is_towards_kraft(action: &Action) -> bool {
    action.id == BROKER_RUNS_KRAFT.reason.remedy.id
}

pub(crate) fn mention_way_back(action: Action) -> Action {
    if !is_towards_kraft(&action) {
        return action;
    }
    let warning = "If you are going back to ZooKeeper, run kraft-check gate rollback instead.";
    Action { text: format!("{warning} {}", action.text), ..action }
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

fn next_gate_blockers(stage: &Stage, view: &Results<'_>) -> Vec<Evaluated> {
    let next_step = stages::next(stage).and_then(|next| next.step.as_ref());
    let checks = next_step.map_or(&[][..], |step| step.gate.checks);
    let fails = |it: &Evaluated| matches!(it.finding.status, FindingStatus::Blocked | FindingStatus::NotYet);
    checks.iter().flat_map(|check| view.of_check(check)).filter(fails).collect()
}

pub(crate) fn status_of(stage: &'static Stage, view: &Results<'_>) -> Option<StageStatus> {
    stage_status(stage, &evaluate_checks(&checks_of([stage]), false, view, None), view)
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

/// Each restart registers a broker, so the newest registration shows when the stage last made progress.
fn slow_stage(stage: StageStatus, slow_after: Duration, view: &ClusterView<'_>) -> Option<Problem> {
    let uses_zookeeper = |id: &NodeId| {
        BROKER_MODE.read(view, Subject::Broker(*id)).is_ok_and(|mode| mode.upper_bound() < BrokerMode::Kraft)
    };
    // Once all brokers run KRaft, a pause of some days is intended.
    if stage.verdict != Verdict::NotYet || !view.known_brokers.iter().any(uses_zookeeper) {
        return None;
    }
    let log = view.log().ok()?.records;
    let age = u64::try_from(log.last_append.checked_sub(log.newest_registration_at()?)?).ok()?;
    let age = Duration::from_millis(age);
    let StageStatus { id, number, .. } = stage;
    let clause = format!("stage {number} of {}, {id}, has made no progress for {}", STAGES.len(), format_age(age));
    (age > slow_after).then(|| Problem {
        id: SLOW_STAGE,
        check: None,
        error: None,
        severity: Severity::Error,
        nodes: Vec::new(),
        message: sentence(&clause),
        clause,
        fix: Fix::Text(SLOW_STAGE_FIX.to_owned()),
    })
}

/// The stage, and the earlier ones, which must stay complete.
fn tables(stage: &'static Stage, besides: &[&'static Stage]) -> Vec<&'static Stage> {
    [stage].into_iter().chain(earlier(stage).iter().rev()).chain(besides.iter().copied()).collect()
}

fn evaluate_stage(stage: &'static Stage, besides: &[&'static Stage], view: &Results<'_>) -> Vec<Evaluated> {
    evaluate_checks(&checks_of(tables(stage, besides)), has_health(besides), view, None)
}

fn has_health(besides: &[&'static Stage]) -> bool {
    besides.iter().any(|table| table.id == HEALTH.id)
}

/// The actions for this stage, or for an earlier one that is incomplete again, such as after a node was replaced.
pub(crate) fn next_actions(
    stage: &'static Stage,
    besides: &[&'static Stage],
    outages: &[Outage],
    view: &Results<'_>,
) -> Vec<Action> {
    let evaluated = evaluate_stage(stage, besides, view);
    let actions = stage_order::actions(Some(stage), has_health(besides), &evaluated, outages, view);
    match (actions.as_slice(), earlier(stage).last()) {
        ([Action { id: EARLIER_STAGE_FIRST, .. }], Some(previous)) => {
            let earlier_actions = next_actions(previous, besides, outages, view);
            // Without an action, a required value is unknown, and this action says so.
            if earlier_actions.is_empty() { actions } else { earlier_actions }
        }
        _ => actions,
    }
}

fn summary(
    place: MigrationPlace,
    stage: Option<StageStatus>,
    verdict: Verdict,
    evaluated: &[Evaluated],
    problems: &[Problem],
    view: &ClusterView<'_>,
) -> Summary {
    if let Some(summary) = nothing_reached(view) {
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
        _ if verdict == Verdict::Blocked => labelled(true, verdict, first_problem),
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
        (MigrationPlace::OnKraft, _) => labelled(true, verdict, first_problem),
        (_, Some(stage)) if stage.verdict != Verdict::Unknown || has_known_broker(view) => {
            let table = STAGES.iter().find(|other| other.id == stage.id);
            let clause = stage_clause(table.map_or(&[], |it| it.checks), stage.verdict, evaluated).unwrap_or_default();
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
        _ if verdict == Verdict::NotYet => labelled(true, verdict, first_problem),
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

/// One action for each controller in `-C`, or one with placeholders.
pub(crate) fn provision(view: &ClusterView<'_>) -> Vec<Action> {
    let configured = view.probe.nodes_of(NodeKind::Controller);
    let mut controllers: Vec<(NodeId, &Endpoint)> =
        configured.filter_map(|node| Some((node.configured_id?, &node.endpoint))).collect();
    controllers.sort_by(Ord::cmp);
    let action = |own: Option<(NodeId, &Endpoint)>| {
        let controller = own.map_or_else(|| "each controller".to_owned(), |(id, _)| format!("controller {id}"));
        let config = new_controller(view, own, &controllers);
        let note = config.note.iter().fold(String::new(), |text, note| format!("{text} {note}"));
        let format = format_command(view);
        let text =
            format!("Create this properties file for {controller}.{note} Then run {format}, and start the controller.");
        let nodes = own.map(|(id, _)| Subject::Controller(id)).into_iter().collect();
        Action { nodes, config: Some(config), ..simple(PROVISION_CONTROLLERS.0, PROVISION_CONTROLLERS.0, text) }
    };
    if controllers.is_empty() {
        return vec![action(None)];
    }
    controllers.iter().map(|own| action(Some(*own))).collect()
}

fn stop_zookeeper() -> Action {
    let (id, text) = STOP_ZOOKEEPER;
    simple(id, id, text.to_owned())
}
