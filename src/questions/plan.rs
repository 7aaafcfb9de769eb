//! The obstacles to the remaining steps. The plan only evaluates the checks of their gates.

use std::time::Duration;

use crate::engine::addendum::Addendum;
use crate::engine::advice::acceptance::accept_risks;
use crate::engine::advice::actions::merge_remedies;
use crate::engine::advice::plan::urgent_actions;
use crate::engine::changes::{missing_content, require_data};
use crate::engine::check_result::{CheckResult, verdict, worst_first};
use crate::engine::conclusion::{Case, Inquiry, Judgement, conclude};
use crate::engine::coverage::Coverage;
use crate::engine::evaluator::Evaluator;
use crate::engine::summary::{first_clause, no_response, summarize};
use crate::facts::migration_state::is_migrated;
use crate::facts::mode::all_in_mode;
use crate::facts::outages::outages;
use crate::framework::check::unique;
use crate::framework::question::QuestionKind;
use crate::probe::ContentPlan;
use crate::questions::health::cluster::health_coverage;
use crate::questions::migration::clean_up::CLEAN_UP;
use crate::questions::migration::prerequisites::{
    LOG_DIRS_SUPPORTED, ONE_PROTOCOL, PROTOCOL_IS_NEW_ENOUGH, RELEASE_KEEPS_ALL, RELEASE_MIGRATES,
};
use crate::questions::migration::roadmap::Planner;
use crate::questions::migration::stages::STAGES;
use crate::questions::migration::stages::brokers_in_migration::ENTER_MIGRATION;
use crate::questions::migration::stages::quorum_provisioned::PROVISION_QUORUM;
use crate::questions::rollback::advice::OUTLINE;
use crate::report::action::Action;
use crate::report::roadmap::{PlannedStep, Roadmap};
use crate::report::summary::{Clause, Label, Summary};
use crate::report::{FindingStatus, Problem, Report, Verdict};
use crate::rules::lasting::lasting_checks;
use crate::rules::migration::reversibility::{Rollback, rollback};
use crate::rules::prelude::*;
use crate::rules::restarts::permission::gate_restart;

/// The durations of the soak period and of one restart, which only the operator knows.
#[derive(Debug, Clone, Copy, Default)]
pub struct Times {
    pub soak: Option<Duration>,
    pub restart: Option<Duration>,
}

pub fn plan(snapshot: &Snapshot, times: Times) -> Report {
    let evaluator = &Evaluator::new(snapshot);
    let view = &evaluator.view;
    let mut planner = Planner::new(snapshot);
    let steps = planner.steps();
    let is_over = steps.is_empty() && view.phase().is_without_zookeeper();
    let connections = if steps.is_empty() || is_migrated(view).is_proven() {
        Vec::new()
    } else {
        planner.connections()
    };
    let can_go_back = !steps.is_empty() && rollback(view) != Some(Rollback::Impossible);
    let back_out = if can_go_back {
        OUTLINE.iter().map(|remedy| planner.undo(remedy)).collect()
    } else {
        Vec::new()
    };
    let clean_up = if view.phase().is_after_migration() || !steps.is_empty() {
        CLEAN_UP
    } else {
        &[]
    };
    let roadmap = Roadmap {
        steps,
        connections,
        back_out,
        back_out_restarts: 2 * view.expected_brokers.len(),
        clean_up,
        soak: times.soak,
        restart_time: times.restart,
    };

    let stages = STAGES
        .iter()
        .filter(|stage| roadmap.steps.iter().any(|step| step.id == stage.id));
    let mut remaining: Vec<&'static Step> = stages
        .filter_map(|stage| Some(stage.milestone.as_ref()?.step))
        .collect();
    if remaining.is_empty() && !is_over {
        // The requirements of this step name what can't be read.
        remaining.push(if view.phase() == Phase::Unknown && view.has_controllers() {
            &ENTER_MIGRATION
        } else {
            &PROVISION_QUORUM
        });
    }
    let notices = remaining
        .first()
        .into_iter()
        .flat_map(|step| step.notices)
        .chain(health_coverage().notices);
    let mut results = obstacles(&remaining, evaluator);
    worst_first(&mut results);
    let case = Case {
        question: Question::new(QuestionKind::Plan),
        nodes: Vec::new(),
        coverage: Coverage {
            notices: notices.collect(),
            ..Coverage::default()
        },
        results,
        outages: if is_over { Vec::new() } else { outages(view) },
        needs_running_nodes: false,
        evaluator,
    };
    conclude(case, &PlanInquiry { roadmap, is_over }, Addendum::default())
}

/// The obstacles are all that the next gate requires, and what is known to fail in the later gates. A step that is due
/// isn't an obstacle.
fn obstacles(remaining: &[&'static Step], evaluator: &Evaluator<'_>) -> Vec<CheckResult> {
    let Some((next, later)) = remaining.split_first() else {
        return Vec::new();
    };
    let required = unique(
        next.requirements()
            .into_iter()
            .filter(|check| check.failure != Failure::StepDue),
    );
    let mut results = evaluator.evaluate(required.clone());
    let lasting = lasting_checks().filter(|check| check.span.may_apply(&evaluator.view));
    let others = later.iter().flat_map(|step| step.own_checks()).chain(lasting);
    let others = unique(others.filter(|check| required.iter().all(|known| known.id != check.id)));
    results.extend(evaluator.results(others).into_iter().filter(is_obstacle));
    if verdict(&results) == Verdict::Complete {
        results.extend(require_data(next.needing_data(), &evaluator.view));
    }
    results
}

/// What a probe must read for the remaining steps, beyond the last one.
pub(crate) fn content_for_plan(snapshot: &Snapshot) -> ContentPlan {
    let view = &ClusterView::latest(snapshot);
    let has_step = |stage: &&&Stage| {
        stage
            .milestone
            .as_ref()
            .is_some_and(|it| !all_in_mode(view, it.brokers).is_proven())
    };
    let steps = STAGES
        .iter()
        .filter(has_step)
        .filter_map(|stage| Some(stage.milestone.as_ref()?.step));
    missing_content(steps.flat_map(Step::needing_data), view)
}

/// A doubt only counts if it has a remedy. The others end by themselves, such as those about controllers that don't run yet.
fn is_obstacle(result: &CheckResult) -> bool {
    result.finding.status <= FindingStatus::NotYet || result.closes_gate() && result.check.advises_on_doubt
}

struct PlanInquiry {
    roadmap: Roadmap,
    is_over: bool,
}

impl PlanInquiry {
    fn upgrades(&self) -> bool {
        self.roadmap.steps.iter().any(PlannedStep::is_upgrade)
    }
}

fn is_repaired_by_upgrade(problem: &Problem) -> bool {
    let checks = [
        RELEASE_MIGRATES,
        RELEASE_KEEPS_ALL,
        PROTOCOL_IS_NEW_ENOUGH,
        LOG_DIRS_SUPPORTED,
        ONE_PROTOCOL,
    ];
    checks.iter().any(|check| problem.check == Some(check.id))
}

impl Inquiry for PlanInquiry {
    fn judge(&self, case: &Case<'_>) -> Judgement {
        let verdict = match verdict(&case.results) {
            _ if self.is_over => Verdict::Complete,
            Verdict::Complete if self.roadmap.steps.is_empty() => Verdict::Unknown,
            verdict => verdict,
        };
        let mut judgement = case.judge(verdict, &case.results);
        judgement
            .problems
            .sort_by_key(|it| self.upgrades() && is_repaired_by_upgrade(it));
        judgement
    }

    fn summarize(&self, case: &Case<'_>, judgement: &Judgement) -> Summary {
        let ready = |text| Summary::new(Some(Label::Verdict("Ready")), Clause::new(text));
        match judgement.verdict {
            _ if self.is_over && !self.roadmap.clean_up.is_empty() => {
                Summary::new(None, Clause::new("the migration is finalized"))
            }
            _ if self.is_over => Summary::new(
                None,
                Clause::new("nothing remains, because this cluster runs KRaft without ZooKeeper"),
            ),
            Verdict::Complete if self.upgrades() => {
                ready("no check finds an obstacle, but the upgrade to 3.9 isn't complete")
            }
            Verdict::Complete => ready("no check finds an obstacle to the migration"),
            _ if self.upgrades() && judgement.problems.iter().all(is_repaired_by_upgrade) => Summary::new(
                Some(Label::Position("Upgrade first".to_owned())),
                Clause::new("the migration needs Kafka 3.9, and no check finds another obstacle"),
            ),
            verdict => {
                let clause = first_clause(&judgement.problems)
                    .unwrap_or_else(|| Clause::new("the stage of the migration is unknown"));
                no_response(case.view()).unwrap_or_else(|| summarize(verdict, clause))
            }
        }
    }

    /// A gate only advises what is most urgent. The plan adds the other repairs, unless a danger or an outage comes
    /// first.
    fn advise(&self, case: &Case<'_>, _: &Judgement) -> Vec<Action> {
        let mut actions = urgent_actions(&case.results, &case.outages, case.view()).unwrap_or_default();
        let has_danger = case
            .results
            .iter()
            .any(|it| it.check.is_guard() && it.finding.status == FindingStatus::Blocked);
        if has_danger || !case.outages.is_empty() {
            return actions;
        }
        let is_unsolved = |it: &&CheckResult| actions.iter().all(|action| !action.solves.contains(&it.finding.id));
        let unsolved = case.results.iter().filter(|it| is_obstacle(it)).filter(is_unsolved);
        let mut repairs = merge_remedies(unsolved, case.view());
        for restart in repairs.iter_mut().filter(|action| action.stops_nodes) {
            restart.only_if = Some(gate_restart(&restart.nodes));
        }
        actions.extend(repairs);
        actions.extend(accept_risks(case.question.clone(), &case.results, false, case.view()));
        actions
    }

    fn roadmap(&self) -> Option<Roadmap> {
        Some(self.roadmap.clone())
    }
}
