//! Where the cluster is in the migration, what is wrong, and what comes next.
//!
//! Unlike the other questions, `status` must first find out what to check:
//!
//! 1. The phase and the positions of the stages give the `MigrationPlace`, and the place gives the current stage.
//! 2. The checks of the current stage and of all earlier ones are evaluated, with health and the lasting checks.
//! 3. The problems come from the first `ProblemSource` that has any: these results, the values that can't be read, or
//!    the checks that close the next gate.
//! 4. A slow stage and the file from `--server-properties` add their own problems.
//!
//! A cluster with a problem is never complete. A check that only closes the next gate never makes the cluster blocked.

use std::time::Duration;

use crate::engine::addendum::Addendum;
use crate::engine::advice::stage_order::{advise_in_order, provision_hint};
use crate::engine::check_result::{CheckResult, verdict, worst_first};
use crate::engine::conclusion::{Case, ColdStart, Inquiry, Judgement, conclude};
use crate::engine::coverage::Coverage;
use crate::engine::evaluator::Evaluator;
use crate::engine::summary::{count, first_clause, no_response, stage_clause, summarize_health};
use crate::facts::control::{all_running_without_flag, is_controlled_by};
use crate::facts::migration_state::MIGRATION_STATE;
use crate::facts::mode::{BROKER_MODE, all_in_mode};
use crate::facts::outages::{Outage, outages};
use crate::framework::question::QuestionKind;
use crate::probe::snapshot::Depth;
use crate::questions::cold_start;
use crate::questions::health::cluster::health_coverage;
use crate::questions::migration::clean_up::STOP_ZOOKEEPER;
use crate::questions::migration::direction::{forward_or_back, way_out};
use crate::questions::migration::next_step::{steps_towards, with_stages};
use crate::questions::migration::position::{last_started, stage_status, stage_status_from};
use crate::questions::migration::prerequisites::RELEASE_KEEPS_ALL;
use crate::questions::migration::slow_stage::slow_stage;
use crate::questions::migration::stages::finalized::FINALIZED;
use crate::questions::migration::stages::quorum_provisioned::QUORUM_PROVISIONED;
use crate::questions::migration::stages::{STAGES, next_stage};
use crate::questions::migration::starts::with_safe_starts;
use crate::questions::migration::status_file::FileDiagnosis;
use crate::report::action::Action;
use crate::report::summary::{Clause, Label, Summary};
use crate::report::{FindingStatus, Position, Problem, Reach, Report, StageStatus, Verdict};
use crate::rules::brokers::protocol::{keeps_old_protocol, release_to_replace};
use crate::rules::lasting::lasting_checks;
use crate::rules::migration::remedies::UPGRADE_BROKERS;
use crate::rules::migration::reversibility::CONTROLLER_KEEPS_FLAG;
use crate::rules::prelude::*;
use crate::rules::quorum::releases::RUNS_KAFKA_4;
use crate::rules::replicas::stray_records::STRAY_RECORDS;

pub(crate) const CONTINUE_FINALIZING: Remedy = Remedy::new(
    "continue-finalizing",
    "If you are finalizing the migration, continue with {question}.",
)
.refers_to(|_| Question::gate("finalized"))
.when(When::Finalizing);

const COMPLETE_UPGRADE: Remedy =
    UPGRADE_BROKERS.worded("Complete the upgrade: the brokers still use an old protocol ({question}).");

const ASK_PLAN: Remedy = UPGRADE_BROKERS
    .worded(
        "Upgrade the brokers to Kafka 3.9 first, unless {question} shows that this release can migrate your metadata.",
    )
    .refers_to(|_| Question::new(QuestionKind::Plan));

/// The report includes the health checks if the snapshot is deep enough.
pub fn status(snapshot: &Snapshot, slow_after: Option<Duration>) -> Report {
    status_with(snapshot, slow_after, Addendum::default())
}

pub fn status_with(snapshot: &Snapshot, slow_after: Option<Duration>, addendum: Addendum) -> Report {
    status_with_file(snapshot, None, slow_after, addendum)
}

/// `file_of` is the node whose properties file is in the snapshot (`--server-properties`).
pub fn status_with_file(
    snapshot: &Snapshot,
    file_of: Option<Subject>,
    slow_after: Option<Duration>,
    addendum: Addendum,
) -> Report {
    let mut evaluator = Evaluator::new(snapshot);
    evaluator.view.proposal.file_of = file_of;
    let evaluator = &evaluator;
    let view = &evaluator.view;
    let stages: Vec<StageStatus> = STAGES
        .iter()
        .filter_map(|stage| stage_status(stage, evaluator))
        .collect();
    let place = place(&stages, view);
    let current = current_stage(place, &stages);
    let besides = coverage_besides_stages(snapshot.depth, view);
    let coverage = with_stages(current, &besides);
    let results = evaluator.evaluate(coverage.checks.clone());
    let current_status = stage_status_from(current, &results, view);
    let stage = if current_status.is_some() && is_in_stage(place, view) {
        current_status
    } else {
        None
    };
    let mut case = Case {
        question: Question::status(),
        nodes: Vec::new(),
        coverage: Coverage {
            stage,
            stages: Some(stages),
            ..coverage
        },
        results,
        outages: outages(view),
        needs_running_nodes: false,
        evaluator,
    };
    let slow = slow_after.and_then(|slow_after| slow_stage(stage?, slow_after, view));
    let mut status = Status {
        evaluator,
        place,
        current,
        stage,
        besides,
        slow,
        source: ProblemSource::Results,
        file: FileDiagnosis::new(&case, snapshot),
    };
    status.source = status.problem_source(&case);
    if let ProblemSource::NextGate(blockers) = &status.source {
        case.results.splice(0..0, blockers.iter().cloned());
    }
    if file_of.is_some() {
        case.results.extend(status.file.results.iter().cloned());
        worst_first(&mut case.results);
    }
    conclude(case, &status, addendum)
}

/// What `status` evaluates in addition to the stages: health, the lasting checks, and the notice about stray records.
fn coverage_besides_stages(depth: Depth, view: &ClusterView<'_>) -> Coverage {
    let mut coverage = if depth >= Depth::Health {
        health_coverage()
    } else {
        Coverage::default()
    };
    // A lasting check also covers the time before its failure does damage, so it replaces the health check.
    let lasting: Vec<&Check> = lasting_checks().filter(|check| check.span.may_apply(view)).collect();
    coverage
        .checks
        .retain(|check| lasting.iter().all(|other| other.id != check.id));
    coverage.checks.extend(lasting);
    coverage.notices.push(&STRAY_RECORDS);
    coverage
}

/// Whether the report names a stage.
fn is_in_stage(place: MigrationPlace, view: &ClusterView<'_>) -> bool {
    if !view.any_response() {
        return false;
    }
    match place {
        MigrationPlace::In(_) => true,
        MigrationPlace::OnKraft => MIGRATION_STATE.read(view, Subject::Quorum).is_ok(),
        MigrationPlace::NotStarted | MigrationPlace::Unknown => false,
    }
}

struct Status<'a> {
    evaluator: &'a Evaluator<'a>,
    place: MigrationPlace,
    /// The stage whose checks were evaluated, together with those of the earlier stages.
    current: &'static Stage,
    /// The state of `current`. `None` if the cluster is in no stage, or if that is unknown.
    stage: Option<StageStatus>,
    /// What was evaluated in addition to the stages.
    besides: Coverage,
    /// Set if the stage takes longer than `--slow-after`.
    slow: Option<Problem>,
    source: ProblemSource,
    file: FileDiagnosis,
}

/// Where the problems of the report come from.
enum ProblemSource {
    /// The results of the evaluated checks. A cluster without any problem also has this source.
    Results,
    /// Nothing has failed, but values that health needs can't be read.
    HiddenValues(Vec<CheckResult>),
    /// The stage is complete, and these results close the next gate.
    NextGate(Vec<CheckResult>),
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

impl Status<'_> {
    fn is_place_unknown(&self) -> bool {
        matches!(self.place, MigrationPlace::Unknown) || !self.evaluator.view.any_response()
    }

    fn stage_is(&self, verdict: Verdict) -> bool {
        self.stage.is_some_and(|stage| stage.verdict == verdict)
    }

    /// An unknown value is only a problem here if it hides the stage.
    fn problems_of_results(&self, case: &Case<'_>) -> Vec<Problem> {
        let is_unknown = self.is_place_unknown() || self.stage_is(Verdict::Unknown);
        let verdict = if is_unknown { Verdict::Unknown } else { Verdict::NotYet };
        case.judge(verdict, &case.results).problems
    }

    fn problem_source(&self, case: &Case<'_>) -> ProblemSource {
        if !self.problems_of_results(case).is_empty() {
            return ProblemSource::Results;
        }
        let hidden = self.hidden_values();
        if !hidden.is_empty() {
            return ProblemSource::HiddenValues(hidden);
        }
        // Report what closes the next gate, even if this stage is complete.
        let blockers = if self.stage_is(Verdict::Complete) {
            self.next_gate_blockers()
        } else {
            Vec::new()
        };
        if blockers.is_empty() {
            ProblemSource::Results
        } else {
            ProblemSource::NextGate(blockers)
        }
    }

    /// A cluster isn't healthy if a health check can't be read. Hidden topics can have partitions without a leader.
    fn hidden_values(&self) -> Vec<CheckResult> {
        let has_controllers = !matches!(self.place, MigrationPlace::NotStarted);
        let checks = self
            .besides
            .checks
            .iter()
            .filter(|check| has_controllers || !check.scope.is_about_controllers());
        let mut results = self.evaluator.results(checks.copied());
        results.retain(|result| result.finding.status == FindingStatus::Unknown);
        results
    }

    fn next_gate_blockers(&self) -> Vec<CheckResult> {
        let next = next_stage(self.current).and_then(|next| next.milestone.as_ref());
        let mut results = self
            .evaluator
            .results(next.into_iter().flat_map(|milestone| milestone.step.own_checks()));
        results.retain(|result| matches!(result.finding.status, FindingStatus::Blocked | FindingStatus::NotYet));
        results
    }

    /// A node that is down is a problem, not an open question, even if it leaves the stage unknown.
    fn verdict(&self, case: &Case<'_>, problems: &[Problem]) -> Verdict {
        let says_nothing = |it: &Outage| it.responds_as_broker() || it.error.kind == ErrorKind::HostExhausted;
        let is_undecided = match case.outages.as_slice() {
            [] => self.stage_is(Verdict::Unknown),
            outages => outages.iter().all(says_nothing),
        };
        // What only blocks the next gate doesn't block the cluster.
        let is_blocked = matches!(self.source, ProblemSource::Results) && verdict(&case.results) == Verdict::Blocked;
        if is_blocked {
            Verdict::Blocked
        } else if self.is_place_unknown() || is_undecided || matches!(self.source, ProblemSource::HiddenValues(_)) {
            Verdict::Unknown
        } else if problems.is_empty() {
            Verdict::Complete
        } else {
            Verdict::NotYet
        }
    }

    fn actions(&self, problems: &[Problem], outages: &[Outage]) -> Vec<Action> {
        let Self {
            evaluator,
            current,
            besides,
            source,
            ..
        } = self;
        if let [problem] = problems
            && problem.id == CONTROLLER_KEEPS_FLAG.id
        {
            return vec![finalize_or_return(problem)];
        }
        match source {
            // Each problem says how to make its value readable.
            ProblemSource::HiddenValues(_) => Vec::new(),
            ProblemSource::NextGate(blockers) => advise_in_order(Some(current), false, blockers, outages, evaluator),
            ProblemSource::Results if problems.is_empty() => self.next_steps(),
            ProblemSource::Results => steps_towards(current, besides, outages, evaluator),
        }
    }

    /// The advice for a cluster without problems: how to continue the migration.
    fn next_steps(&self) -> Vec<Action> {
        match self.place {
            MigrationPlace::NotStarted => vec![first_step(self.evaluator)],
            MigrationPlace::OnKraft => Vec::new(),
            MigrationPlace::In(_) | MigrationPlace::Unknown => match self.stage_to_reach() {
                Some(stage) => steps_towards(stage, &self.besides, &[], self.evaluator),
                None => vec![Action::plain(&STOP_ZOOKEEPER)],
            },
        }
    }

    /// The current stage until it is complete, and then the next one. `None` once the last stage is complete.
    fn stage_to_reach(&self) -> Option<&'static Stage> {
        if self.stage_is(Verdict::Complete) {
            next_stage(self.current)
        } else {
            Some(self.current)
        }
    }

    fn summarize_stage(&self, stage: StageStatus, results: &[CheckResult]) -> Summary {
        let view = &self.evaluator.view;
        let clause = stage_clause(self.current.checks, stage.verdict, results).unwrap_or_default();
        let leader = view.live_leader().map(|leader| Subject::Controller(leader.id()));
        let position = format!("Stage {} of {}, {}", stage.number, STAGES.len(), stage.id);
        if leader.is_ok_and(|leader| RUNS_KAFKA_4.truth(view, leader).is_proven()) {
            at_position("This cluster runs Kafka 4", clause)
        } else if stage.verdict == Verdict::Complete {
            at_position(position + ", is complete", clause)
        } else if may_be_finalized(view) {
            let text = format!("{}. Can't tell whether the migration is finalized", clause.text);
            Summary::new(None, Clause::new(text))
        } else {
            at_position(position, clause)
        }
    }
}

impl Inquiry for Status<'_> {
    fn cold_start(&self) -> Option<ColdStart> {
        Some(cold_start::advise)
    }

    fn judge(&self, case: &Case<'_>) -> Judgement {
        let mut problems = match &self.source {
            ProblemSource::Results => self.problems_of_results(case),
            ProblemSource::HiddenValues(hidden) => case.judge(Verdict::Unknown, hidden).problems,
            ProblemSource::NextGate(blockers) => case.judge(Verdict::NotYet, blockers).problems,
        };
        problems.extend(self.slow.clone());
        let verdict = self.verdict(case, &problems);
        self.file.add_problems(Judgement { verdict, problems }, case.view())
    }

    fn summarize(&self, case: &Case<'_>, judgement: &Judgement) -> Summary {
        let view = &self.evaluator.view;
        if let Some(silence) = no_response(view) {
            return silence;
        }
        let verdict = judgement.verdict;
        let first_problem = first_clause(&judgement.problems).unwrap_or_default();
        let known_stage = self
            .stage
            .filter(|stage| stage.verdict != Verdict::Unknown || has_known_broker(view));
        if verdict == Verdict::Blocked {
            return summarize_health(verdict, first_problem);
        }
        match self.place {
            MigrationPlace::NotStarted if can_report_not_started(view) => {
                at_position("Migration not started", Clause::new(describe_before_start(view)))
            }
            MigrationPlace::OnKraft if verdict == Verdict::Complete => {
                let label = self.besides.has_health.then_some(Label::Verdict("Healthy"));
                Summary::new(label, Clause::new(describe_after_end(view)))
            }
            MigrationPlace::OnKraft => summarize_health(verdict, first_problem),
            _ => match known_stage {
                Some(stage) => self.summarize_stage(stage, &case.results),
                None if verdict == Verdict::NotYet => summarize_health(verdict, first_problem),
                None => at_position("Can't determine the stage", first_problem),
            },
        }
    }

    fn reach(&self, case: &Case<'_>, _: Verdict) -> Reach {
        self.file.reach(case.view())
    }

    fn advise(&self, case: &Case<'_>, judgement: &Judgement) -> Vec<Action> {
        if let Some(repairs) = self.file.repairs(case) {
            return repairs;
        }
        let actions = with_safe_starts(self.actions(&judgement.problems, &case.outages), self.evaluator);
        let mut actions = forward_or_back(actions, case.view());
        actions.extend(way_out(&actions, &judgement.problems, case.view()));
        actions
    }
}

/// The same step with which `plan` begins. Whether an old release can migrate depends on content that only `plan` reads.
fn first_step(evaluator: &Evaluator<'_>) -> Action {
    let view = &evaluator.view;
    match evaluator.verdict([&RELEASE_KEEPS_ALL]) {
        _ if keeps_old_protocol(view) => Action::plain(&COMPLETE_UPGRADE),
        Verdict::Blocked => Action::plain(&UPGRADE_BROKERS),
        Verdict::Unknown if view.any_response() && release_to_replace(view).is_none() => Action::plain(&ASK_PLAN),
        _ => provision_hint(view),
    }
}

fn place(stages: &[StageStatus], view: &ClusterView<'_>) -> MigrationPlace {
    match view.phase() {
        Phase::OnZookeeper => MigrationPlace::NotStarted,
        Phase::OnKraft | Phase::Upgrading { has_migrated: false } => MigrationPlace::OnKraft,
        _ if are_all_in_future(stages) => MigrationPlace::NotStarted,
        // A node that is down can hide that the cluster has moved on.
        _ => last_started(view).map_or(MigrationPlace::Unknown, MigrationPlace::In),
    }
}

fn are_all_in_future(stages: &[StageStatus]) -> bool {
    stages.iter().all(|stage| stage.position == Some(Position::Future))
}

/// The stage whose checks `status` evaluates.
fn current_stage(place: MigrationPlace, stages: &[StageStatus]) -> &'static Stage {
    match place {
        MigrationPlace::In(stage) => stage,
        MigrationPlace::NotStarted => &QUORUM_PROVISIONED,
        MigrationPlace::OnKraft => &FINALIZED,
        MigrationPlace::Unknown => first_incomplete(stages).unwrap_or(&QUORUM_PROVISIONED),
    }
}

fn first_incomplete(statuses: &[StageStatus]) -> Option<&'static Stage> {
    STAGES.iter().copied().find(|stage| {
        statuses
            .iter()
            .any(|status| status.id == stage.id && status.verdict != Verdict::Complete)
    })
}

/// A controller without the migration flag is a mistake, or the first step to finalize the migration. Only a person
/// knows which, so the action covers both.
fn finalize_or_return(problem: &Problem) -> Action {
    let template = "Otherwise, restart {nodes} with the former properties file, which has the \
        migration flag (kraft-check explain controller-keeps-flag).";
    let restore = Caution::repair("restore-flag", template)
        .when(When::Otherwise)
        .about(problem.nodes.clone());
    Action {
        solves: vec![problem.id],
        ..Action::plain(&CONTINUE_FINALIZING).with_cautions([restore])
    }
}

fn at_position(position: impl Into<String>, clause: Clause) -> Summary {
    Summary::new(Some(Label::Position(position.into())), clause)
}

fn can_report_not_started(view: &ClusterView<'_>) -> bool {
    is_controlled_by(view, Control::Broker).is_proven() || !all_running_without_flag(view).is_proven()
}

fn describe_before_start(view: &ClusterView<'_>) -> String {
    if let Some(release) = release_to_replace(view) {
        return format!("Kafka {release} can't migrate to KRaft, so upgrade to 3.9 first");
    }
    let responding = view.known_brokers.iter().filter(|id| view.broker(**id).is_ok()).count();
    match Vec::from_iter(&view.known_brokers).as_slice() {
        [id] => format!("broker {id} uses ZooKeeper"),
        ids if responding == ids.len() => format!("{} brokers use ZooKeeper", count(responding, responding)),
        _ if responding == 1 => "the only responding broker uses ZooKeeper".to_owned(),
        _ => format!("{} responding brokers use ZooKeeper", count(responding, responding)),
    }
}

fn describe_after_end(view: &ClusterView<'_>) -> &'static str {
    if view.phase().is_after_migration() {
        "the migration is complete"
    } else {
        "this cluster runs KRaft and doesn't use ZooKeeper"
    }
}

/// Whether all brokers run KRaft, and it is unknown if the migration has ended. Usually, only the active controller
/// reports the end.
fn may_be_finalized(view: &ClusterView<'_>) -> bool {
    let is_unknown = MIGRATION_STATE.read(view, Subject::Quorum).map_or(true, |state| {
        state.value < ZkMigrationState::PostMigration && state.upper_bound() >= ZkMigrationState::PostMigration
    });
    is_unknown && all_in_mode(view, BrokerMode::Kraft).is_proven()
}

fn has_known_broker(view: &ClusterView<'_>) -> bool {
    view.known_brokers
        .iter()
        .any(|id| BROKER_MODE.read(view, Subject::Broker(*id)).is_ok())
}
