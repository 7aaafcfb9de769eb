//! Whether a single node is healthy, from the responses of this node alone. For the health checks of containers.

use crate::migration::evaluate::{Answer, report};
use crate::migration::judge::clauses::{first_clause, labelled};
use crate::migration::judge::evaluated::{of_subject, verdict};
use crate::migration::judge::outages::outages;
use crate::migration::judge::plan;
use crate::migration::judge::problems::problems;
use crate::migration::judge::results::Results;
use crate::migration::report::{Clause, FindingStatus, Question, Report, Verdict};
use crate::migration::signals::configuration::configs;
use crate::migration::signals::{ClusterView, LISTED_BY_ALL_BROKERS, Signal, controller_id, measured, signal, unknown};
use crate::migration::stages::check::{Assertion, Severity, Subjects, check};
use crate::migration::stages::manual_steps::{BROKERS, STATUS};
use crate::migration::stages::remedies::{CHECK_ADDRESSES, CHECK_BROKER, CHECK_QUORUM};
use crate::migration::stages::{HEALTH, Stage};
use crate::migration::subject::Subject;
use crate::probe::snapshot::{ErrorKind, Snapshot};

pub(crate) static NODE: Stage = Stage {
    id: "node",
    title: "Node healthy",
    complete_when: "the node responds, a broker isn't fenced, and a controller knows the leader",
    notices: &[],
    step: None,
    checks: &[
        check("node-has-id", Subjects::Nodes, Assertion::Truth(HAS_ID.is(true)))
            .severity(Severity::Error)
            .predicate("have the expected id")
            .texts(
                "{node} has this address",
                "the address belongs to another node, not to {node}",
                "can't identify {node}",
            )
            .because("Another node says nothing about this one.")
            .source("DescribeConfigs: a node rejects every other id")
            .manual_steps(&[BROKERS])
            .cured_by(CHECK_ADDRESSES),
        check("broker-not-fenced", Subjects::ExpectedBrokers, Assertion::Truth(LISTED_BY_ALL_BROKERS.is(true)))
            .severity(Severity::Error)
            .predicate("aren't fenced")
            .texts("{node} isn't fenced", "{node} is fenced or not registered", "can't tell whether {node} is fenced")
            .because("Clients don't get the address of a fenced broker.")
            .source("Metadata: Brokers; KRaftMetadataCache.scala lists brokers that are not fenced")
            .manual_steps(&[BROKERS])
            .cured_by(CHECK_BROKER),
        check("controller-knows-leader", Subjects::Controllers, Assertion::Truth(KNOWS_LEADER.is(true)))
            .severity(Severity::Error)
            .predicate("know the leader")
            .texts("{node} knows the leader", "{node} knows no leader", "can't tell whether {node} knows the leader")
            .because("A controller without a leader belongs to no majority, although its port is open.")
            .source("Fetch: CurrentLeader; observed on 3.9.1")
            .manual_steps(&[STATUS])
            .cured_by(CHECK_QUORUM),
    ],
};

/// Kafka before 3.7 doesn't report the configuration of a controller, so the address must be right.
const HAS_ID: Signal<bool> = signal("node id", |view, subject| {
    view.node(subject)?;
    match configs(view, subject) {
        Ok((_, evidence)) => measured(true, evidence),
        Err(failure) if failure.error.kind == ErrorKind::NotListed => measured(true, None),
        Err(failure) if failure.error.kind == ErrorKind::ErrorCode => {
            unknown(ErrorKind::WrongTarget, "the address belongs to another node", failure.evidence)
        }
        Err(failure) => Err(failure),
    }
});

const KNOWS_LEADER: Signal<bool> = signal("leader that the controller knows", |view, subject| {
    let node = view.controller(controller_id(subject)?)?;
    if node.quorum_info().is_some() {
        return measured(view.live_leader().is_ok(), None);
    }
    match &node.cluster_check.result {
        Ok(check) => measured(check.leader.is_some(), None),
        Err(error) => unknown(error.kind, error.message.clone(), None),
    }
});

/// The snapshot can have other nodes.
pub(crate) fn health_of(node: Subject, snapshot: &Snapshot) -> Report {
    let view = &Results::of(snapshot);
    let checks = HEALTH.checks.iter().filter(|check| ["broker-answers", "controller-answers"].contains(&check.id));
    let checks = checks.chain(NODE.checks).filter(|check| check.of.includes(node));
    let mut evaluated: Vec<_> = checks.map(|check| of_subject(check, view, node)).collect();
    // Another node says nothing about this one.
    if let Some(unidentified) = evaluated.iter().position(|it| it.finding.status == FindingStatus::Unknown) {
        evaluated = vec![evaluated.swap_remove(unidentified)];
    }
    evaluated.sort_by_key(|it| it.finding.status);
    let verdict = verdict(evaluated.iter().map(|it| it.finding.status));
    let outages: Vec<_> = outages(view).into_iter().filter(|it| it.node.is_none_or(|other| other == node)).collect();
    let problems = problems(verdict == Verdict::Unknown, &evaluated, &outages, view);
    let clause =
        if verdict == Verdict::Complete { Some(Clause::new(healthy(node, view))) } else { first_clause(&problems) };
    let answer = Answer {
        question: Question::Health,
        verdict,
        summary: labelled(true, verdict, clause.unwrap_or_default()),
        stage: None,
        stages: Vec::new(),
        problems,
        actions: plan::next(&evaluated, &outages, view),
        notices: Vec::new(),
    };
    report(answer, &[&NODE], &[node], evaluated, view)
}

fn healthy(node: Subject, view: &ClusterView<'_>) -> String {
    match node {
        Subject::Controller(id) if view.live_leader().is_ok_and(|leader| leader.id() == id) => format!("{node} leads"),
        Subject::Controller(_) => format!("{node} knows the leader"),
        _ => format!("{node} responds, and clients can use it"),
    }
}
