//! Answers every gate: open, done, or closed with the reason.

pub mod evaluation;
mod next;
pub(crate) mod server_file;
mod summary;
pub(crate) mod way_out;

use crate::engine::addendum::Addendum;
use crate::engine::advice::acceptance::accept_risks;
use crate::engine::advice::gate::actions_while_closed;
use crate::engine::advice::rounds::{Rounds, restarting};
use crate::engine::check_result::evaluate_subject;
use crate::engine::conclusion::{Case, ColdStart, Inquiry, Judgement, Permit, conclude};
use crate::engine::coverage::Coverage;
use crate::engine::gate::{Arguments, GateQuery, Refusal};
use crate::engine::gate_answer::evaluation::GateEvaluation;
use crate::engine::gate_answer::server_file::{not_tried_without_file, reach_with_file, settle_doubts, tried_file};
use crate::engine::gate_answer::summary::{summarize_closed, summarize_done, summarize_open};
use crate::engine::nodes::nodes;
use crate::engine::summary::progress;
use crate::facts::subject::Subject;
use crate::framework::question::Question;
use crate::kafka::error::Error;
use crate::probe::snapshot::{Endpoint, Snapshot};
use crate::report::action::Action;
use crate::report::summary::Summary;
use crate::report::{InterruptedTopics, NodeStatus, Progress, Reach, Report, Verdict};
use crate::rules::restarts::interruptions::{Interruptions, STOP_NOTICES};
use crate::rules::restarts::permission::RESTART_IN_ROUNDS;
use crate::rules::server_file::NextFile;
use crate::rules::server_file::checks::NOTICES as FILE_NOTICES;

/// A gate whose checks have been evaluated.
struct GateInquiry<'a> {
    query: &'a GateQuery<'a>,
    /// Of the checks alone.
    verdict: Verdict,
    /// What the nodes have done, if the step has been taken.
    done: Option<String>,
    is_next: bool,
    /// Only if the gate is open, and stops a node.
    interruptions: Option<Interruptions<'a>>,
    schedule: Schedule,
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

/// `coverage` is what the report shows in addition to the gate, such as the stage that the step leads to.
pub(crate) fn answer<'a>(
    query: &'a GateQuery<'a>,
    arguments: &Arguments,
    coverage: Coverage,
    addendum: Addendum,
) -> Report {
    let evaluation = GateEvaluation::new(query);
    if let Some((restarting, rest)) = beside_restarts(query, &evaluation) {
        let of_rest = GateQuery::new(query.gate, arguments, &rest);
        let rest_evaluation = GateEvaluation::new(&of_rest);
        if rest_evaluation.verdict() == Verdict::Complete {
            let progress = progress(&coverage.checks, &evaluation.results);
            let whole = WholeCluster {
                restarting,
                nodes: nodes(query.view()),
                progress,
            };
            let inquiry = GateInquiry {
                whole: Some(whole),
                ..GateInquiry::new(&of_rest, &rest_evaluation)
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
/// gate. Returns them, and the snapshot without them. What blocks the gate for the whole cluster still blocks it.
fn beside_restarts(query: &GateQuery<'_>, evaluation: &GateEvaluation) -> Option<(Vec<Subject>, Snapshot)> {
    let view = query.view();
    let node = query
        .node()
        .filter(|_| matches!(evaluation.verdict(), Verdict::NotYet | Verdict::Unknown))?;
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

impl<'a> GateInquiry<'a> {
    fn new(query: &'a GateQuery<'a>, evaluation: &GateEvaluation) -> Self {
        let verdict = evaluation.verdict();
        let is_open = verdict == Verdict::Complete;
        let stopping = evaluation.stopping.filter(|_| is_open);
        let rounds = if is_open && query.nodes.is_empty() {
            Rounds::of_step(query)
        } else {
            Ok(None)
        };
        Self {
            query,
            verdict,
            done: evaluation.done.clone(),
            is_next: evaluation.is_next,
            interruptions: stopping.map(|node| Interruptions::of(query.view(), node)),
            schedule: match rounds {
                Ok(rounds) => rounds.map_or(Schedule::InTurn, Schedule::Step),
                Err(failure) => Schedule::Unplanned(failure.error),
            },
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
        coverage.has_soak_period = addendum.soak.is_some();
        coverage
            .notices
            .extend(STOP_NOTICES.into_iter().filter(|_| self.interruptions.is_some()));
        let is_preparing = query.gate.warns_while.is_some_and(|check| evaluation.has_failed(check));
        if self.verdict == Verdict::Complete || self.verdict == Verdict::NotYet && is_preparing {
            coverage.notices.extend(query.step.notices);
        }
        coverage
            .notices
            .extend(FILE_NOTICES.into_iter().filter(|_| !self.is_file_unneeded()));
        let case = Case {
            question,
            nodes: query.nodes.clone(),
            coverage,
            results: evaluation.results,
            outages: evaluation.outages,
            needs_running_nodes: false,
            evaluator: &query.evaluator,
        };
        let of_gate = (query.gate.addendum)(query, self.verdict);
        let accepted = Addendum {
            warnings: evaluation.accepted,
            ..Addendum::default()
        };
        conclude(case, &self, accepted.and(of_gate).and(addendum))
    }

    /// Whether the node has already taken the step.
    fn is_file_unneeded(&self) -> bool {
        self.done.is_some() && !self.query.gate.starts_controllers
    }

    fn steps(&self) -> Vec<Action> {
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
            return self.steps();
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
        if self.verdict == Verdict::Unknown {
            actions.extend(settle_doubts(case.view(), &case.results));
        }
        if self.verdict != Verdict::Done && case.view().any_response() {
            actions.extend(accept_risks(case.question.clone(), &case.results, case.view()));
        }
        actions
    }

    fn cold_start(&self) -> Option<ColdStart> {
        self.query.gate.cold_start.filter(|_| self.query.nodes.is_empty())
    }

    fn is_way_out(&self) -> bool {
        self.query.step.way_out.is_some()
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
            rounds: rounds.map(|it| it.nodes.clone()),
        }
    }

    fn reach(&self, case: &Case<'_>, verdict: Verdict) -> Reach {
        let file = tried_file(case.view(), &case.results, self.is_file_unneeded());
        let starts_node =
            self.interruptions.is_some() && self.query.gate.takes_file() || self.query.gate.starts_controllers;
        match file {
            Some(file) => reach_with_file(case.view(), file),
            None if verdict == Verdict::Complete && starts_node => Reach {
                not_tried: not_tried_without_file(case.view()),
                ..Reach::default()
            },
            None => Reach::default(),
        }
    }

    fn nodes(&self, case: &Case<'_>) -> Vec<NodeStatus> {
        self.whole
            .as_ref()
            .map_or_else(|| nodes(case.view()), |whole| whole.nodes.clone())
    }

    fn progress(&self, case: &Case<'_>) -> Option<Progress> {
        self.whole.as_ref().map_or_else(
            || progress(&case.coverage.checks, &case.results),
            |whole| whole.progress,
        )
    }
}
