//! Whether a single node is healthy, from the responses of this node and its leader. For the health checks of
//! containers.

use crate::engine::addendum::Addendum;
use crate::engine::advice::plan::next_actions;
use crate::engine::check_result::evaluate_subject;
use crate::engine::conclusion::{Case, Inquiry, Judgement, conclude};
use crate::engine::coverage::Coverage;
use crate::engine::evaluator::Evaluator;
use crate::engine::summary::{first_clause, no_response, summarize_health};
use crate::facts::brokers::LISTED_BY_ALL_BROKERS;
use crate::facts::leadership::KNOWS_LEADER;
use crate::facts::outages::outages;
use crate::questions::health::clients::TOO_FEW_BROKERS;
use crate::report::action::Action;
use crate::report::summary::{Clause, Summary};
use crate::report::{FindingStatus, Report, Verdict};
use crate::rules::brokers::members::{BROKER_RESPONDS, CHECK_BROKER};
use crate::rules::cluster_id::CHECK_ADDRESSES;
use crate::rules::health::health_checks;
use crate::rules::manual_steps::{BROKERS, STATUS};
use crate::rules::prelude::*;
use crate::rules::quorum::leader::CHECK_QUORUM;
use crate::rules::quorum::voters::CONTROLLER_ANSWERS;
use crate::rules::settings::reported::configs;

pub(crate) static NODE_CHECKS: &[Check] = &[
    check(Definition {
        id: "node-has-id",
        scope: Scope::Nodes,
        span: Span::Only(Moment::Argument),
        assertion: HAS_ID.is(true),
        failure: Failure::Problem(Severity::Error),
        predicate: "have the expected id",
        passed: "{node} has this address",
        failed: "the address belongs to another node, not to {node}",
        unknown: "can't identify {node}",
        because: "Another node says nothing about this one.",
        source: "DescribeConfigs: a node rejects every other id",
        manual_steps: &[BROKERS],
        remedy: CHECK_ADDRESSES,
    }),
    check(Definition {
        id: "broker-not-fenced",
        scope: Scope::ExpectedBrokers,
        span: Span::Only(Moment::Argument),
        assertion: LISTED_BY_ALL_BROKERS.is(true),
        failure: Failure::Problem(Severity::Error),
        predicate: "aren't fenced",
        passed: "{node} isn't fenced",
        failed: "{node} is fenced or not registered",
        unknown: "can't tell whether {node} is fenced",
        because: "Clients don't get the address of a fenced broker.",
        source: "Metadata: Brokers; KRaftMetadataCache.scala lists brokers that are not fenced",
        manual_steps: &[BROKERS],
        remedy: CHECK_BROKER,
    }),
    check(Definition {
        id: "controller-knows-leader",
        scope: Scope::Controllers,
        span: Span::Only(Moment::Argument),
        assertion: KNOWS_LEADER.is(true),
        failure: Failure::Problem(Severity::Error),
        predicate: "know the leader",
        passed: "{node} knows the leader",
        failed: "{node} knows no leader",
        unknown: "can't tell whether {node} knows the leader",
        because: "A controller without a leader belongs to no majority, although its port is open.",
        source: "Fetch: CurrentLeader; DescribeQuorum; observed on 3.9.1 and 4.4.0",
        manual_steps: &[STATUS],
        remedy: CHECK_QUORUM,
    }),
];

/// Kafka before 3.7 doesn't report the configuration of a controller, so the address must be right.
const HAS_ID: Signal<bool> = signal("node id", |view, subject| {
    view.node(subject)?;
    match configs(view, subject) {
        Ok((_, evidence)) => measured(true, evidence),
        Err(failure) if failure.error.kind == ErrorKind::NotListed => measured(true, None),
        Err(failure) if failure.error.kind == ErrorKind::ErrorCode => unknown(
            ErrorKind::WrongTarget,
            "the address belongs to another node",
            failure.evidence,
        ),
        Err(failure) => Err(failure),
    }
});

/// Judges only `node`, even if the snapshot also has other nodes.
pub fn node_health(node: Subject, snapshot: &Snapshot) -> Report {
    let evaluator = &Evaluator::new(snapshot);
    let view = &evaluator.view;
    let responds = health_checks().filter(|check| [BROKER_RESPONDS.id, CONTROLLER_ANSWERS.id].contains(&check.id));
    let checks = responds.chain(NODE_CHECKS).filter(|check| check.scope.includes(node));
    let mut results: Vec<_> = checks.map(|check| evaluate_subject(check, view, node)).collect();
    // The address might belong to another node, whose results would say nothing about this one.
    if let Some(unidentified) = results
        .iter()
        .position(|it| it.finding.status == FindingStatus::Unknown)
    {
        results = vec![results.swap_remove(unidentified)];
    }
    let outages: Vec<_> = outages(view)
        .into_iter()
        .filter(|it| it.node.is_none_or(|other| other == node))
        .collect();
    let coverage = Coverage {
        notices: vec![&TOO_FEW_BROKERS],
        ..Coverage::default()
    };
    let case = Case {
        question: Question::health().about(&[node]),
        nodes: vec![node],
        coverage: coverage.after(NODE_CHECKS),
        results,
        outages,
        needs_running_nodes: true,
        evaluator,
    };
    conclude(case, &NodeHealth(node), Addendum::default())
}

struct NodeHealth(Subject);

impl Inquiry for NodeHealth {
    fn summarize(&self, case: &Case<'_>, Judgement { verdict, problems }: &Judgement) -> Summary {
        let clause = match verdict {
            Verdict::Complete => Clause::new(describe(self.0, case.view())),
            _ => first_clause(problems).unwrap_or_default(),
        };
        let is_unidentified = case.outages.iter().all(|outage| outage.node.is_none());
        if is_unidentified && let Some(silence) = no_response(case.view()) {
            return silence;
        }
        summarize_health(*verdict, clause)
    }

    fn advise(&self, case: &Case<'_>, _: &Judgement) -> Vec<Action> {
        next_actions(&case.results, &case.outages, case.view())
    }
}

/// Whether the only address that was probed might belong to another node than the one in the question.
pub(crate) fn is_other_node(report: &Report) -> bool {
    let kinds = [ErrorKind::Ambiguous, ErrorKind::WrongTarget];
    report
        .problems
        .iter()
        .any(|problem| problem.error.as_ref().is_some_and(|error| kinds.contains(&error.kind)))
}

fn describe(node: Subject, view: &ClusterView<'_>) -> String {
    match node {
        Subject::Controller(id) if view.live_leader().is_ok_and(|leader| leader.id() == id) => {
            format!("{node} is the active controller")
        }
        Subject::Controller(_) => format!("{node} knows the leader"),
        _ => format!("{node} responds, and lists itself as a live broker"),
    }
}
