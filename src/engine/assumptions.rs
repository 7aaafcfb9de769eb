//! States what an answer relies on without proof. `engine/premises.rs` has the kinds of assumptions.
//!
//! Every answer states which nodes it assumes to be stopped, and which controllers it assumes not to run yet.
//!
//! Only a yes to a gate or a stage can rely on more, because `status` and `health` report what they can't read. Such a
//! yes states an assumption only where a rule has used it:
//!
//! - A node hangs: if the gate lets this very node stop.
//! - An unread node works, and an unread metadata log is harmless: if a check was skipped for lack of that response,
//!   or if the gate opens a step, because each step counts on the other nodes.
//! - An unread ZooKeeper works: in a way out.

use std::collections::BTreeSet;

use crate::engine::check_result::CheckResult;
use crate::engine::premises::{HANGING, LOG_HARMLESS, Premise, STOPPED, WORKING, ZOOKEEPER_WORKING};
use crate::facts::direction::needs_no_controllers;
use crate::facts::is_hidden;
use crate::facts::node::Life;
use crate::facts::outages::{Outage, outages};
use crate::facts::start::has_no_process;
use crate::facts::statements::are_silent_controllers_stopped;
use crate::facts::subject::{Subject, count_nodes, join, list};
use crate::facts::truth::Truth;
use crate::facts::values::Phase;
use crate::facts::view::ClusterView;
use crate::facts::zookeeper::{without_address, znodes};
use crate::framework::question::{Operand, Question, QuestionKind};
use crate::probe::snapshot::ErrorKind;
use crate::report::text::sentence;
use crate::report::{Assumption, FindingStatus, Verdict};

/// A yes only reports some of its `outages`. `is_reported` returns whether the answer reports the outage of a node.
pub(crate) fn assumptions(
    question: &Question,
    is_way_out: bool,
    verdict: Verdict,
    results: &[CheckResult],
    outages: &[Outage],
    is_reported: &dyn Fn(Subject) -> bool,
    view: &ClusterView<'_>,
) -> Vec<Assumption> {
    let allows_step = verdict.is_yes() && matches!(question.kind, QuestionKind::Gate(_) | QuestionKind::Stage(_));
    let (planned, nodes): (Vec<_>, Vec<_>) = relevant_nodes(question, verdict, view)
        .into_iter()
        .partition(|node| is_planned_controller(*node, view));
    let has_no_controllers = allows_step && (needs_no_controllers(view) || are_silent_controllers_stopped(view));
    let (stopped, others): (Vec<_>, Vec<_>) = nodes.into_iter().partition(|node| match view.life(*node) {
        Life::SeemsStopped => !has_no_process(view, *node),
        life if has_no_controllers && matches!(node, Subject::Controller(_)) && life.is_stopped() == Truth::Unknown => {
            true
        }
        _ => (!allows_step || is_reported(*node)) && is_host_silent(*node, outages),
    });

    let mut found = Vec::new();
    found.extend(about_nodes(&STOPPED, NOT_REACHED, stopped));
    found.extend(unnamed_controllers(view));
    found.extend(about_nodes(&STOPPED, NOT_SET_UP, planned).map(as_routine));
    // A warning already names these controllers.
    let replaced = view.replaced_controllers().map(|(id, ..)| Subject::Controller(id));
    found.extend(about_nodes(&STOPPED, NOT_REACHED, replaced.collect()).map(as_routine));
    if !allows_step {
        return found;
    }

    let opens_step = verdict == Verdict::Complete && matches!(question.kind, QuestionKind::Gate(_));
    let skipped = || results.iter().filter(|result| lacks_response(result));
    let stops = |node: &Subject| opens_step && node.id().is_some_and(|id| view.proposal.stop.includes(id));
    let (hanging, mut unread): (Vec<_>, Vec<_>) = others
        .into_iter()
        .partition(|node| stops(node) && view.life(*node) == Life::Hangs);
    found.extend(about_nodes(&HANGING, NOT_RESPONDING, hanging));
    unread.retain(|node| is_unread(*node, view) && (opens_step || skipped().any(|it| it.finding.subject == *node)));
    found.extend(about_nodes(&WORKING, NOT_READ, unread));
    if !has_no_controllers && (opens_step || skipped().next().is_some()) {
        found.extend(unread_log(view));
    }
    if is_way_out {
        found.extend(unread_zookeeper(view));
    }
    found
}

/// Whether the check might have failed with a response that is missing.
fn lacks_response(result: &CheckResult) -> bool {
    result.finding.status == FindingStatus::Skipped && (result.finding.says_unknown || result.check.is_guard())
}

fn as_routine(assumption: Assumption) -> Assumption {
    Assumption {
        is_routine: true,
        ..assumption
    }
}

/// While the cluster is on ZooKeeper, no controller is expected to run.
fn is_planned_controller(node: Subject, view: &ClusterView<'_>) -> bool {
    view.phase() == Phase::OnZookeeper && matches!(node, Subject::Controller(_))
}

/// The predicate of a sentence about one node, and about several.
type Predicates = [&'static str; 2];

const NOT_REACHED: Predicates = [
    "isn't reached, and is assumed to be stopped",
    "aren't reached, and are assumed to be stopped",
];
const NOT_SET_UP: Predicates = [
    "isn't reached, and is assumed not to run yet",
    "aren't reached, and are assumed not to run yet",
];
const NOT_RESPONDING: Predicates = [
    "doesn't respond, and is assumed to hang",
    "don't respond, and are assumed to hang",
];
const NOT_READ: Predicates = [
    "can't be fully queried, and is assumed to work",
    "can't be fully queried, and are assumed to work",
];

fn relevant_nodes(question: &Question, verdict: Verdict, view: &ClusterView<'_>) -> Vec<Subject> {
    let brokers = view.known_brokers.iter().copied().map(Subject::Broker);
    let controllers = view.known_controllers.iter().copied().map(Subject::Controller);
    let mut nodes: BTreeSet<Subject> = brokers.chain(controllers).collect();
    // A closed gate can wait for a broker that only its replicas show, or for the node whose start it judges.
    if matches!(question.kind, QuestionKind::Gate(_)) && !verdict.is_yes() {
        nodes.extend(view.brokers_with_replicas().map(Subject::Broker));
        nodes.extend(view.proposal.start_of);
    }
    // `health NODE` doesn't query the other nodes.
    let is_about_one = question.kind == QuestionKind::Health && !question.nodes.is_empty();
    nodes
        .into_iter()
        .filter(|node| !is_about_one || question.nodes.contains(&Operand::Node(*node)))
        .collect()
}

fn about_nodes(premise: &Premise, [one, several]: Predicates, nodes: Vec<Subject>) -> Option<Assumption> {
    let predicate = match count_nodes(&nodes) {
        0 => return None,
        1 => one,
        _ => several,
    };
    Some(Assumption {
        id: premise.id,
        is_routine: false,
        message: sentence(format!("{} {predicate}", list(&nodes))),
        nodes,
    })
}

fn about_cluster(premise: &Premise, clause: String) -> Assumption {
    Assumption {
        id: premise.id,
        is_routine: false,
        nodes: Vec::new(),
        message: sentence(clause),
    }
}

/// The brokers of a dynamic quorum only know the addresses of the controllers.
fn unnamed_controllers(view: &ClusterView<'_>) -> Option<Assumption> {
    if !view.known_controllers.is_empty() || !view.has_controllers() {
        return None;
    }
    let failed = outages(view)
        .into_iter()
        .filter(|outage| outage.is_unnamed_controller && outage.life.may_have_failed());
    let addresses: Vec<String> = failed.filter_map(|outage| Some(outage.endpoint?.to_string())).collect();
    if addresses.is_empty() {
        return None;
    }
    let clause = format!(
        "no controller is reached at {}, so all are assumed to be stopped",
        join(&addresses)
    );
    Some(about_cluster(&STOPPED, clause))
}

/// Whether the node may have failed, although its state is unknown. The advice is to start such a node, which assumes
/// that it has stopped.
fn is_host_silent(node: Subject, outages: &[Outage]) -> bool {
    outages.iter().any(|outage| {
        outage.node == Some(node) && matches!(outage.life, Life::Unknown(_)) && outage.life.may_have_failed()
    })
}

fn is_unread(subject: Subject, view: &ClusterView<'_>) -> bool {
    let Ok(node) = view.node(subject) else {
        let life = view.life(subject);
        return life.is_out_of_reach() || life == Life::Hangs && view.standing(subject).is_member.may_be();
    };
    let errors = [
        node.metadata.result.as_ref().err(),
        node.quorum.result.as_ref().err(),
        node.configs.result.as_ref().err(),
    ];
    errors.into_iter().flatten().any(|error| error.kind.is_lost())
}

/// Controllers without a leader have no log that could be hidden.
fn unread_log(view: &ClusterView<'_>) -> Option<Assumption> {
    let error = view.log().err()?.error;
    let error = if error.kind == ErrorKind::NoAddress {
        without_address(view, &error)
    } else {
        error
    };
    let exists = !view.phase().is_without_controllers() && !view.leadership().seems_lost();
    if !exists || !is_hidden(error.kind) {
        return None;
    }
    let clause = format!(
        "the metadata log can't be read ({}), and is assumed to show no danger",
        error.message
    );
    Some(about_cluster(&LOG_HARMLESS, clause))
}

fn unread_zookeeper(view: &ClusterView<'_>) -> Option<Assumption> {
    let error = znodes(view, "/controller").err()?.error;
    Some(about_cluster(
        &ZOOKEEPER_WORKING,
        format!("ZooKeeper can't be read ({}), and is assumed to work", error.message),
    ))
}
