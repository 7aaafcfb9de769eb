//! Answers every gate: open, done, or closed with the reason.
//!
//! 1. `GateEvaluation` evaluates the checks of the step, which yields a verdict.
//! 2. With `--at-once`, the gate of a broker can be closed only because other brokers of its round are restarting. The
//!    gate is then evaluated again, for a snapshot without those brokers. The second evaluation only counts if it opens
//!    the gate, and it is never tried for a blocked gate.
//! 3. `GateInquiry` hands the results to `conclude`, and supplies the summary, the actions and the next nodes.
//!
//! An objection, such as the soak period, can still close a gate whose checks pass. `conclude` decides that.

pub mod evaluation;
mod next;
mod reliance;
pub(crate) mod server_file;
mod summary;
mod way_out;

use crate::engine::addendum::Addendum;
use crate::engine::advice::acceptance::accept_risks;
use crate::engine::advice::actions::merge_remedies;
use crate::engine::advice::gate::actions_while_closed;
use crate::engine::advice::last_resort::ASK_STATUS;
use crate::engine::advice::rounds::{Rounds, restarting};
use crate::engine::check_result::evaluate_subject;
use crate::engine::conclusion::{Case, ColdStart, Inquiry, Judgement, Permit, conclude};
use crate::engine::coverage::Coverage;
use crate::engine::gate::{Arguments, GateQuery, Refusal};
use crate::engine::gate_answer::evaluation::{GateEvaluation, may_be_done};
use crate::engine::gate_answer::server_file::{is_of_file, reach_with_file, reach_without_file, tried_file};
use crate::engine::gate_answer::summary::{summarize_closed, summarize_done, summarize_open};
use crate::engine::nodes::nodes;
use crate::engine::reliance::Reliance;
use crate::engine::summary::progress;
use crate::facts::subject::Subject;
use crate::framework::question::Question;
use crate::framework::remedy::RemedyKind;
use crate::framework::step::Queue;
use crate::kafka::error::Error;
use crate::probe::snapshot::{Endpoint, Snapshot};
use crate::report::action::Action;
use crate::report::summary::Summary;
use crate::report::{FindingStatus, InterruptedTopics, NodeStatus, Progress, Reach, Report, UnattendedStart, Verdict};
use crate::rules::restarts::interruptions::{Interruptions, STOP_NOTICES};
use crate::rules::restarts::permission::RESTART_IN_ROUNDS;
use crate::rules::server_file::NextFile;
use crate::rules::server_file::checks::NOTICES as FILE_NOTICES;

/// A gate whose checks have been evaluated.
struct GateInquiry<'a> {
    query: &'a GateQuery<'a>,
    /// The verdict of the checks, before any objection.
    verdict: Verdict,
    /// What the nodes have done, if the step has been taken.
    done: Option<String>,
    /// False while it is the turn of another node.
    is_next: bool,
    /// The topics that the step interrupts. `None` unless the gate is open and stops a node.
    interruptions: Option<Interruptions<'a>>,
    schedule: Schedule,
    reliance: Reliance,
    /// Set if the query leaves out brokers that are restarting.
    whole: Option<WholeCluster>,
}

/// How the nodes of an open gate follow each other.
enum Schedule {
    InTurn,
    /// The rounds of the gate's step.
    Step(Rounds),
    /// The rounds of an everyday restart. The query is about the first one.
    Restart(Rounds),
    /// Why `--at-once` has no plan. The nodes can still restart one at a time.
    Unplanned(Error),
}

/// What the report shows of the cluster with all its brokers.
struct WholeCluster {
    restarting: Vec<Subject>,
    nodes: Vec<NodeStatus>,
    progress: Option<Progress>,
}

/// Answers the gate. `coverage` is what the report also shows, such as the stage that the step leads to.
pub(crate) fn answer<'a>(
    query: &'a GateQuery<'a>,
    arguments: &Arguments,
    coverage: Coverage,
    addendum: Addendum,
) -> Report {
    let evaluation = GateEvaluation::new(query);
    if let Some((restarting, rest)) = without_restarting_brokers(query, &evaluation) {
        let rest_query = GateQuery::new(query.gate, arguments, &rest);
        let rest_evaluation = GateEvaluation::new(&rest_query);
        if rest_evaluation.verdict() == Verdict::Complete {
            let progress = progress(&coverage.checks, &evaluation.results);
            let whole = WholeCluster {
                restarting,
                nodes: nodes(query.view()),
                progress,
            };
            let inquiry = GateInquiry {
                whole: Some(whole),
                ..GateInquiry::new(&rest_query, &rest_evaluation)
            };
            return inquiry.conclude(query.question(), rest_evaluation, coverage, addendum);
        }
    }
    GateInquiry::new(query, &evaluation).conclude(query.question(), evaluation, coverage, addendum)
}

/// Whether the first round of an everyday restart may begin. The query is about the nodes of this round.
pub(crate) fn answer_in_rounds<'a>(query: &'a GateQuery<'a>, rounds: Option<Rounds>, addendum: Addendum) -> Report {
    let evaluation = GateEvaluation::new(query);
    let schedule = rounds.map_or(Schedule::InTurn, Schedule::Restart);
    let inquiry = GateInquiry {
        schedule,
        ..GateInquiry::new(query, &evaluation)
    };
    let question = Question {
        nodes: Vec::new(),
        ..query.question()
    };
    inquiry.conclude(question, evaluation, Coverage::default(), addendum)
}

/// A broker that has its turn shares no partition with those that are restarting, so their absence doesn't close its
/// gate. Returns these brokers, and the snapshot without them. A gate that is blocked with all brokers stays blocked.
fn without_restarting_brokers(query: &GateQuery<'_>, evaluation: &GateEvaluation) -> Option<(Vec<Subject>, Snapshot)> {
    let view = query.view();
    let node = query.node()?;
    if !matches!(evaluation.verdict(), Verdict::NotYet | Verdict::Unknown) {
        return None;
    }
    let ids = restarting(query);
    let order = query.step.turn?.order;
    if ids.is_empty() || !evaluate_subject(order, view, node).has_passed() {
        return None;
    }
    let addresses = ids.iter().filter_map(|id| view.index.brokers.get(id)).flatten();
    let endpoints: Vec<&Endpoint> = addresses.map(|node| &node.endpoint).collect();
    let rest = query.snapshot.without_brokers(&ids, &endpoints);
    Some((ids.into_iter().map(Subject::Broker).collect(), rest))
}

/// An unknown result has no action otherwise, but the remedies of a file and of a silent node also settle their doubts.
fn settle_doubts(case: &Case<'_>) -> Vec<Action> {
    let unknown = case
        .results
        .iter()
        .filter(|it| it.finding.status == FindingStatus::Unknown);
    let doubts = unknown.filter(|it| is_of_file(it) || it.check.advises_on_doubt);
    merge_remedies(doubts, case.view())
}

/// A step that has been taken needs no repair. So while that is possible, the advice ends before its first command.
fn hold_back_repairs(actions: &mut Vec<Action>, query: &GateQuery<'_>) {
    let is_repair = |action: &Action| action.kind != RemedyKind::Start && !action.commands.is_empty();
    if let Some(first) = actions.iter().position(is_repair)
        && may_be_done(query)
    {
        let solves = actions.drain(first..).flat_map(|action| action.solves).collect();
        actions.push(Action {
            solves,
            ..Action::plain(&ASK_STATUS)
        });
    }
}

impl Schedule {
    fn of_step(query: &GateQuery<'_>) -> Self {
        match Rounds::of_step(query) {
            Ok(Some(rounds)) => Self::Step(rounds),
            Ok(None) => Self::InTurn,
            Err(failure) => Self::Unplanned(failure.error),
        }
    }
}

impl<'a> GateInquiry<'a> {
    fn new(query: &'a GateQuery<'a>, evaluation: &GateEvaluation) -> Self {
        let verdict = evaluation.verdict();
        let is_open = verdict == Verdict::Complete;
        let stopping = if is_open { evaluation.stopping } else { None };
        let schedule = if is_open && query.nodes.is_empty() {
            Schedule::of_step(query)
        } else {
            Schedule::InTurn
        };
        Self {
            query,
            verdict,
            done: evaluation.done.clone(),
            is_next: evaluation.is_next,
            interruptions: stopping.map(|node| Interruptions::of(query.view(), node)),
            schedule,
            reliance: reliance::find(query, evaluation),
            whole: None,
        }
    }

    fn conclude(
        self,
        question: Question,
        evaluation: GateEvaluation,
        mut coverage: Coverage,
        addendum: Addendum,
    ) -> Report {
        let query = self.query;
        self.add_notices(&mut coverage, &evaluation);
        let case = Case {
            question,
            nodes: query.nodes.clone(),
            coverage,
            results: evaluation.results,
            outages: evaluation.outages,
            needs_running_nodes: false,
            evaluator: &query.evaluator,
        };
        let gate_addendum = (query.gate.addendum)(query, self.verdict);
        conclude(case, &self, gate_addendum.and(addendum))
    }

    fn add_notices(&self, coverage: &mut Coverage, evaluation: &GateEvaluation) {
        if self.interruptions.is_some() {
            coverage.notices.extend(STOP_NOTICES);
        }
        let warns_while = self.query.gate.warns_while;
        let is_preparing = warns_while.is_some_and(|check| evaluation.has_failed(check));
        if self.verdict == Verdict::Complete || (self.verdict == Verdict::NotYet && is_preparing) {
            coverage.notices.extend(self.query.step.notices);
        }
        if !self.is_file_unneeded() {
            coverage.notices.extend(FILE_NOTICES);
        }
    }

    /// Whether the step starts a node whose file `--server-properties` can name.
    fn starts_node(&self) -> bool {
        let gate = self.query.gate;
        let restarts_node = self.interruptions.is_some() && gate.takes_file();
        restarts_node || gate.starts_controllers
    }

    /// A node that has taken the step needs no next file. Running controllers need theirs again for the next step.
    fn is_file_unneeded(&self) -> bool {
        self.done.is_some() && !self.query.gate.starts_controllers
    }

    fn actions_while_open(&self) -> Vec<Action> {
        let mut actions = (self.query.gate.actions)(self.query);
        if let Some(file) = NextFile::of_question(self.query.view()) {
            for action in &mut actions {
                action.use_file(file.trial);
            }
        }
        match &self.schedule {
            Schedule::Step(rounds) => rounds.limit(actions, self.query.view()),
            Schedule::Restart(_) => vec![Action::plain(&RESTART_IN_ROUNDS).explained_by(self.query.gate.id)],
            Schedule::InTurn | Schedule::Unplanned(_) => actions,
        }
    }
}

impl Inquiry for GateInquiry<'_> {
    fn judge(&self, case: &Case<'_>) -> Judgement {
        if self.verdict.is_yes() {
            // Faults that the gate doesn't check don't affect its step.
            return Judgement {
                verdict: self.verdict,
                problems: Vec::new(),
            };
        }
        case.judge(self.verdict, &case.results)
    }

    fn summarize(&self, case: &Case<'_>, judgement: &Judgement) -> Summary {
        match &self.done {
            Some(done) => summarize_done(done, self.query, case.coverage.stage),
            None if self.verdict == Verdict::Complete => summarize_open(self),
            None => summarize_closed(self.query, case, judgement),
        }
    }

    fn advise(&self, case: &Case<'_>, _: &Judgement) -> Vec<Action> {
        if self.verdict == Verdict::Complete {
            return self.actions_while_open();
        }
        let refusal = Refusal {
            verdict: self.verdict,
            results: &case.results,
            outages: &case.outages,
            is_next: self.is_next,
        };
        let mut actions = match self.query.gate.other_actions {
            Some(plan) => plan(self.query, refusal),
            None => actions_while_closed(self.query, refusal, |_| true),
        };
        if self.query.step.way_out.is_none() {
            hold_back_repairs(&mut actions, self.query);
        }
        if self.verdict == Verdict::Unknown {
            actions.extend(settle_doubts(case));
        }
        if self.verdict != Verdict::Done && case.view().any_response() {
            actions.extend(accept_risks(
                case.question.clone(),
                &case.results,
                self.is_way_out(),
                case.view(),
            ));
        }
        actions
    }

    fn reliance(&self, _: &Case<'_>) -> Reliance {
        self.reliance.clone()
    }

    fn cold_start(&self) -> Option<ColdStart> {
        if self.query.nodes.is_empty() {
            self.query.gate.cold_start
        } else {
            None
        }
    }

    fn is_way_out(&self) -> bool {
        self.query.step.way_out.is_some()
    }

    fn unattended_start(&self, case: &Case<'_>) -> Option<UnattendedStart> {
        (self.query.gate.unattended_start)(self.query, &case.results)
    }

    fn queue(&self) -> Queue {
        next::queue(self.query)
    }

    fn permit(&self) -> Permit {
        let interrupted = self.interruptions.as_ref().map(InterruptedTopics::of);
        let rounds = match &self.schedule {
            Schedule::Step(rounds) | Schedule::Restart(rounds) => Some(rounds),
            Schedule::InTurn | Schedule::Unplanned(_) => None,
        };
        Permit {
            interrupted,
            next: next::next_nodes(self.query, rounds),
            rounds: rounds.map(|rounds| rounds.nodes.clone()),
        }
    }

    fn reach(&self, case: &Case<'_>, verdict: Verdict) -> Reach {
        let file = tried_file(case.view(), &case.results, self.is_file_unneeded());
        let mut reach = match file {
            Some(file) => reach_with_file(case.view(), file),
            None if verdict == Verdict::Complete && self.starts_node() => reach_without_file(case.view()),
            None => Reach::default(),
        };
        let stopped = case.view().proposal.start_of.filter(|_| verdict == Verdict::Complete);
        let unreported =
            stopped.map(|node| format!("the release and the dynamic settings of {node}, because it is down"));
        reach.not_tried.extend(unreported);
        reach
    }

    fn nodes(&self, case: &Case<'_>) -> Vec<NodeStatus> {
        match &self.whole {
            Some(whole) => whole.nodes.clone(),
            None => nodes(case.view()),
        }
    }

    fn progress(&self, case: &Case<'_>) -> Option<Progress> {
        match &self.whole {
            Some(whole) => whole.progress,
            None => progress(&case.coverage.checks, &case.results),
        }
    }
}
