//! Concludes every report: from the results of the checks to the verdict, the problems and the next steps.

use std::rc::Rc;

use crate::engine::addendum::{Addendum, Objection, Weight};
use crate::engine::advice::actions::{add_wait, pass_on_waivers};
use crate::engine::advice::last_resort::{await_step, solve};
use crate::engine::advice::missing_flag::add_flag;
use crate::engine::assumptions::assumptions;
use crate::engine::check_result::{CheckResult, verdict, worst_first};
use crate::engine::coverage::Coverage;
use crate::engine::evaluator::Evaluator;
use crate::engine::failed_requests::{cluster_id, latencies};
use crate::engine::impact::blame;
use crate::engine::lasting;
use crate::engine::lasting_doubts::needs_person;
use crate::engine::metadata_state::metadata_state;
use crate::engine::nodes::nodes;
use crate::engine::problems::{add_new, find_problems, finding_problem};
use crate::engine::reliance::Reliance;
use crate::engine::summary::{progress, summarize};
use crate::engine::symptoms::add_causes;
use crate::facts::brokers::metadata_lags;
use crate::facts::cluster::kafka_versions;
use crate::facts::leader::Leader;
use crate::facts::outages::{Outage, outages};
use crate::facts::subject::Subject;
use crate::facts::view::ClusterView;
use crate::framework::question::{Question, QuestionKind};
use crate::framework::remedy::RemedyKind;
use crate::framework::severity::Severity;
use crate::framework::step::Queue;
use crate::probe::snapshot::ErrorKind;
use crate::report::action::Action;
use crate::report::connection::Connection;
use crate::report::roadmap::Roadmap;
use crate::report::summary::Summary;
use crate::report::{
    Finding, FindingStatus, InterruptedTopics, NodeStatus, Problem, Progress, Reach, Report, UnattendedStart, Verdict,
    Warning,
};
use crate::rules::brokers::other_listeners::unchecked_listeners;
use crate::rules::impact::Impact;
use crate::rules::migration::reversibility::rollback;
use crate::rules::quorum::releases::upgrade_limit;

/// A question, and the results of its checks.
pub(crate) struct Case<'a> {
    pub(crate) question: Question,
    /// The nodes in the question. Empty if it is about the whole cluster.
    pub(crate) nodes: Vec<Subject>,
    pub(crate) coverage: Coverage,
    /// The results of the checks, worst first.
    pub(crate) results: Vec<CheckResult>,
    pub(crate) outages: Vec<Outage>,
    /// Whether a node that has stopped decides the answer, instead of leaving it unknown.
    pub(crate) needs_running_nodes: bool,
    pub(crate) evaluator: &'a Evaluator<'a>,
}

pub(crate) struct Judgement {
    pub(crate) verdict: Verdict,
    /// What is wrong. A step that is merely due isn't listed.
    pub(crate) problems: Vec<Problem>,
}

/// What differs between `status`, a stage, a gate, and the health of the cluster or of a node.
pub(crate) trait Inquiry {
    fn judge(&self, case: &Case<'_>) -> Judgement {
        case.judge(verdict(&case.results), &case.results)
    }

    fn summarize(&self, case: &Case<'_>, judgement: &Judgement) -> Summary;

    fn advise(&self, case: &Case<'_>, judgement: &Judgement) -> Vec<Action>;

    /// The acceptances that the results rest on.
    fn reliance(&self, case: &Case<'_>) -> Reliance {
        Reliance::of_results(case.results.iter().chain(&case.evaluator.accepted_results()))
    }

    /// Set if the question also says how to start a cluster in which no node responds.
    fn cold_start(&self) -> Option<ColdStart> {
        None
    }

    /// Whether the question is about a step that leads out of a broken cluster.
    fn is_way_out(&self) -> bool {
        false
    }

    /// What the answer allows. This is only called if the verdict is complete.
    fn permit(&self) -> Permit {
        Permit::default()
    }

    fn reach(&self, _: &Case<'_>, _: Verdict) -> Reach {
        Reach::default()
    }

    fn unattended_start(&self, _: &Case<'_>) -> Option<UnattendedStart> {
        None
    }

    /// The nodes of a rolling restart, for a loop.
    fn queue(&self) -> Queue {
        Queue::new()
    }

    fn roadmap(&self) -> Option<Roadmap> {
        None
    }

    /// The nodes that the report lists.
    fn nodes(&self, case: &Case<'_>) -> Vec<NodeStatus> {
        nodes(case.view())
    }

    fn progress(&self, case: &Case<'_>) -> Option<Progress> {
        progress(&case.coverage.checks, &case.results)
    }
}

/// Replaces the problems and the actions if no node responds. No check can find the cause then, so ZooKeeper must show
/// it.
pub(crate) type ColdStart = fn(&mut Vec<Problem>, &mut Vec<Action>, &[Outage], &ClusterView<'_>);

/// What an open gate says about its step.
#[derive(Default)]
pub(crate) struct Permit {
    pub(crate) interrupted: Option<InterruptedTopics>,
    pub(crate) rounds: Option<Vec<Vec<Subject>>>,
    pub(crate) next: Vec<Subject>,
}

impl<'a> Case<'a> {
    pub(crate) fn view(&self) -> &ClusterView<'a> {
        &self.evaluator.view
    }

    /// Finds the problems in these results.
    pub(crate) fn judge(&self, verdict: Verdict, results: &[CheckResult]) -> Judgement {
        Judgement {
            verdict,
            problems: find_problems(verdict, results, &self.outages, self.view()),
        }
    }
}

struct Conclusion {
    verdict: Verdict,
    summary: Summary,
    problems: Vec<Problem>,
    actions: Vec<Action>,
    lacks_flag: bool,
    reliance: Reliance,
}

/// Creates every report. Unless the answer is yes, it has a failing finding, a problem and a next step.
pub(crate) fn conclude(mut case: Case<'_>, inquiry: &impl Inquiry, mut addendum: Addendum) -> Report {
    if case.needs_running_nodes {
        fail_stopped_nodes(&mut case.results, &case.outages);
    }
    add_causes(&mut case.results, case.evaluator);
    let judgement = inquiry.judge(&case);
    if matches!(case.question.kind, QuestionKind::Gate(_)) {
        addendum.object_to_installed_file(&case.results, case.view());
    }
    addendum
        .objections
        .retain(|objection| objection.counts(case.question.kind, judgement.verdict));
    let mut reliance = inquiry.reliance(&case);
    addendum.waive_accepted(&mut reliance, case.view());
    let mut conclusion = weigh(&case, inquiry, judgement, &addendum, reliance);
    if conclusion.verdict == Verdict::Unknown
        && let Some(action) = add_flag(&case.question, &case.results, case.view())
    {
        conclusion.actions.push(action);
        conclusion.lacks_flag = true;
    }
    fill_gaps(&mut conclusion, &case);
    if let Some(advise) = inquiry.cold_start() {
        advise(
            &mut conclusion.problems,
            &mut conclusion.actions,
            &case.outages,
            case.view(),
        );
    }
    let is_on_way_out = inquiry.is_way_out() && conclusion.verdict != Verdict::Done;
    for action in &mut conclusion.actions {
        add_wait(action, is_on_way_out.then_some(&case.question));
        pass_on_waivers(action, &case.question, case.view());
    }
    report(case, inquiry, conclusion, addendum)
}

/// Combines the judgement of the checks with the objections.
fn weigh(
    case: &Case<'_>,
    inquiry: &impl Inquiry,
    judgement: Judgement,
    addendum: &Addendum,
    reliance: Reliance,
) -> Conclusion {
    let objections = &addendum.objections;
    let overriding = objections
        .iter()
        .find(|objection| objection.weight == Weight::Overriding);
    let first = objections.iter().find(|objection| objection.weight == Weight::First);
    let leading = overriding
        .or(first)
        .or_else(|| objections.iter().find(|objection| objection.leads(judgement.verdict)));
    let summary = match leading {
        Some(objection) => summarize(objection.verdict(), objection.problem.clause.clone()),
        None => inquiry.summarize(case, &judgement),
    };
    let actions = match overriding {
        Some(objection) => vec![objection.action.clone()],
        None => plan(case, inquiry, &judgement, addendum),
    };
    let Judgement { verdict, mut problems } = judgement;
    for objection in objections {
        let position = if objection.leads(verdict) { 0 } else { problems.len() };
        problems.insert(position, objection.problem.clone());
    }
    Conclusion {
        verdict: leading.map_or(verdict, Objection::verdict),
        summary,
        problems,
        actions,
        lacks_flag: false,
        reliance,
    }
}

/// The actions for the checks come first, such as the start of a node that is down.
fn plan(case: &Case<'_>, inquiry: &impl Inquiry, judgement: &Judgement, addendum: &Addendum) -> Vec<Action> {
    let is_step_forbidden = judgement.verdict.is_yes() && !addendum.objections.is_empty();
    let mut actions = if is_step_forbidden {
        Vec::new()
    } else {
        inquiry.advise(case, judgement)
    };
    if let Some(soak) = &addendum.soak {
        actions = soak.apply(actions);
    }
    for objection in &addendum.objections {
        let position = if objection.weight == Weight::First {
            0
        } else {
            actions.len()
        };
        actions.insert(position, objection.action.clone());
    }
    actions
}

/// A refusal needs a problem, and a problem needs a next step.
fn fill_gaps(conclusion: &mut Conclusion, case: &Case<'_>) {
    let Conclusion {
        verdict,
        problems,
        actions,
        ..
    } = conclusion;
    if problems.is_empty() && !verdict.is_yes() {
        problems.extend(pending_problem(actions, case));
    }
    if actions.is_empty() {
        actions.extend(problems.first().map(solve));
    }
}

/// The problem of a cluster without faults, in which a step is due. The first action becomes its fix.
fn pending_problem(actions: &mut Vec<Action>, case: &Case<'_>) -> Option<Problem> {
    let mut failing = case.results.iter().filter(|it| it.closes_gate());
    let is_solved = |it: &&CheckResult| {
        actions
            .first()
            .is_some_and(|action| action.solves.contains(&it.finding.id))
    };
    let pending = failing.clone().find(is_solved).or_else(|| failing.next())?;
    if actions.is_empty() {
        actions.push(await_step(pending, case.view()));
    }
    let action = actions.first_mut()?;
    add_new(&mut action.solves, [pending.finding.id]);
    let alike = case
        .results
        .iter()
        .filter(|it| it.closes_gate() && it.finding.id == pending.finding.id);
    let nodes = alike.flat_map(|it| it.finding.subject.as_nodes()).collect();
    Some(Problem {
        nodes,
        ..finding_problem(pending, Severity::Pending, action.clone())
    })
}

/// Turns the unknown result of a stopped node into a failure. Such a node leaves other questions unknown, but it proves
/// that the cluster isn't healthy.
fn fail_stopped_nodes(results: &mut [CheckResult], outages: &[Outage]) {
    for outage in outages.iter().filter(|outage| outage.is_stopped_node()) {
        let subject = outage.node.unwrap_or(Subject::Quorum);
        let is_about_it = |it: &&mut CheckResult| it.check.id == outage.check() && it.finding.subject == subject;
        for result in results
            .iter_mut()
            .filter(is_about_it)
            .filter(|it| it.finding.status == FindingStatus::Unknown)
        {
            result.set_status(FindingStatus::NotYet);
        }
    }
    worst_first(results);
}

fn report(case: Case<'_>, inquiry: &impl Inquiry, conclusion: Conclusion, addendum: Addendum) -> Report {
    let Conclusion {
        verdict,
        summary,
        mut problems,
        actions,
        lacks_flag,
        reliance,
    } = conclusion;
    let view = &case.evaluator.view;
    let is_gate = matches!(case.question.kind, QuestionKind::Gate(_));
    let is_about_health = case.coverage.has_health && !is_gate;
    let impact = is_about_health.then(|| Impact::of(view));
    if let Some(impact) = &impact {
        blame(&mut problems, impact, &case.outages);
    }
    let leader = view.live_leader().ok();
    let permit = if verdict == Verdict::Complete {
        inquiry.permit()
    } else {
        Permit::default()
    };
    let mut errors = case.results.iter().filter_map(CheckResult::error_kind);
    let is_denied = errors.any(ErrorKind::is_access_denied);
    let mut deciding = case.results.iter().filter(|it| it.closes_gate());
    let is_too_large = deciding.any(|it| it.error_kind() == Some(ErrorKind::TooLarge));
    let faults: Vec<Problem> = problems.iter().filter(|problem| problem.is_fault()).cloned().collect();
    let opens_in = addendum.opens_in(view.probe.ended);
    let accepted = reliance.acceptances();
    let warnings = [
        lasting_warnings(&case, verdict),
        case.coverage.warnings(&case.nodes, &faults, &accepted, view),
        reliance.warnings(view),
        addendum.warnings,
    ];
    let needs_person = is_gate && verdict == Verdict::Unknown && needs_person(&case.results, view);
    Report {
        stage: case.coverage.stage,
        stages: case.coverage.stage_verdicts(),
        rollback: rollback(view),
        metadata_state: metadata_state(view),
        upgrade_limit: upgrade_limit(view),
        only: if case.question.nodes.len() == 1 {
            case.nodes.first().copied()
        } else {
            None
        },
        interrupted: permit.interrupted,
        rounds: permit.rounds,
        next: permit.next,
        queue: inquiry.queue(),
        unattended_start: inquiry.unattended_start(&case),
        reach: with_other_listeners(inquiry.reach(&case, verdict), &case),
        server_log: None,
        comparisons: addendum.comparisons,
        roadmap: inquiry.roadmap(),
        phase: view.phase(),
        verdict,
        access_denied: verdict == Verdict::Unknown && is_denied && addendum.objections.is_empty(),
        lacks_flag,
        needs_person,
        opens_in,
        soak_receipt: addendum.soak_receipt.filter(|_| is_gate),
        is_too_large,
        summary,
        nodes: inquiry.nodes(&case),
        progress: inquiry.progress(&case),
        voters_lag_max: leader.and_then(|leader| leader.record_lags().map(|(_, lag)| lag).max()),
        high_watermark: leader.map(|leader| leader.quorum_info.high_watermark),
        lagging: leader.map_or_default(Leader::lagging),
        any_response: view.any_response(),
        latencies: latencies(view),
        metadata_lag: metadata_lags(view),
        assumptions: assumptions(
            &case.question,
            inquiry.is_way_out(),
            verdict,
            &case.results,
            &with_started_nodes(&case.outages, &actions, view),
            &|node| reports_outage(node, &problems, &actions),
            view,
        ),
        accepted,
        warnings: warnings.concat(),
        problems,
        impact,
        alerts_only_outages: false,
        actions,
        findings: findings(case.results, addendum.objections),
        question: case.question,
        connection: Connection::default(),
        cluster_name: None,
        cluster_id: cluster_id(view),
        needs_administrator: view.probe.lacks_alter,
        kafka_versions: kafka_versions(view).into_keys().collect(),
        began: case.evaluator.began,
        ended: view.probe.ended,
        recorded: None,
        wait: None,
    }
}

/// Only an open gate, and any other question that includes health, warn about the lasting checks.
fn lasting_warnings(case: &Case<'_>, verdict: Verdict) -> Vec<Warning> {
    let covers_cluster = match case.question.kind {
        QuestionKind::Gate(_) => verdict == Verdict::Complete,
        _ => case.coverage.has_health,
    };
    if covers_cluster {
        lasting::warnings(&case.results, &case.coverage, case.view())
    } else {
        Vec::new()
    }
}

/// Merges the findings of the checks and of the objections, worst first. An overriding objection comes before all.
fn findings(results: Vec<CheckResult>, objections: Vec<Objection>) -> Vec<Finding> {
    let mut findings: Vec<Finding> = results.into_iter().map(|it| Rc::unwrap_or_clone(it.finding)).collect();
    for Objection { finding, weight, .. } in objections {
        let after_worse = findings.partition_point(|other| other.status <= finding.status);
        findings.insert(if weight == Weight::Overriding { 0 } else { after_worse }, finding);
    }
    findings
}

fn reports_outage(node: Subject, problems: &[Problem], actions: &[Action]) -> bool {
    problems.iter().any(|it| it.nodes.contains(&node)) || is_started(node, actions)
}

fn is_started(node: Subject, actions: &[Action]) -> bool {
    actions
        .iter()
        .any(|it| it.kind == RemedyKind::Start && it.nodes.contains(&node))
}

/// Adds the outages of the nodes that the advice starts, because a gate only reports those that close it.
fn with_started_nodes(reported: &[Outage], actions: &[Action], view: &ClusterView<'_>) -> Vec<Outage> {
    let mut all = reported.to_vec();
    if actions.iter().any(|action| action.kind == RemedyKind::Start) {
        let is_advised = |outage: &Outage| outage.node.is_some_and(|node| is_started(node, actions));
        all.extend(outages(view).into_iter().filter(is_advised));
    }
    all
}

/// A gate doesn't claim that clients can connect, so only a report on health names their listeners.
fn with_other_listeners(mut reach: Reach, case: &Case<'_>) -> Reach {
    if case.coverage.has_health && !matches!(case.question.kind, QuestionKind::Gate(_)) {
        reach.background.extend(unchecked_listeners(case.view()));
    }
    reach
}
