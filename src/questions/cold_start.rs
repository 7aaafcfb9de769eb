//! The advice if no node responds and all nodes seem stopped, as after a power failure.
//!
//! ZooKeeper is then the only source for what to start. That matters because the KRaft controllers must stay stopped if
//! ZooKeeper has the current metadata, as in a rollback. The first case that applies decides:
//!
//! 1. ZooKeeper is needed and down: start it first, and then the cluster.
//! 2. ZooKeeper responds, but doesn't have the cluster: repair that, because no broker could start.
//! 3. The znodes can be read: they show whether to start the controllers, or only the brokers.
//! 4. The state of ZooKeeper is unknown: the usual advice stays, and gets a caution about the order.
//!
//! If the node on this host is already starting, the advice is to wait for it, unless ZooKeeper needs a repair.

use crate::engine::advice::last_resort::solve;
use crate::engine::check_result::{CheckResult, evaluate_subject};
use crate::engine::problems::{finding_problem, unknown_problem};
use crate::engine::safe_remedy::fix;
use crate::facts::control::is_controlled_by;
use crate::facts::outages::Outage;
use crate::facts::zookeeper::znodes;
use crate::probe::snapshot::Znodes;
use crate::report::action::Action;
use crate::report::{Fix, Problem};
use crate::rules::prelude::*;
use crate::rules::restarts::transition::{PROCESS_SETTLED, WAIT_FOR_PROCESS};
use crate::rules::zookeeper::availability::{START_ZOOKEEPER, ZOOKEEPER_NEEDED};
use crate::rules::zookeeper::identity::ZOOKEEPER_HAS_CLUSTER;

pub(crate) const START_CLUSTER: Remedy = Remedy::new(
    "start-cluster",
    "Start the controllers, and then the brokers. A broker opens its port only once the controllers have a leader.",
);
const START_BROKERS: Remedy = START_CLUSTER
    .worded("Start the brokers. Leave any KRaft controller stopped, because ZooKeeper has the current metadata.");
const START_AFTER_ZOOKEEPER: Remedy = START_CLUSTER
    .worded("Start the controllers, and then the brokers. During a rollback, leave the controllers stopped.");

/// Rewrites the problems and actions of an answer about the whole cluster. Does nothing unless all nodes seem stopped.
pub(crate) fn advise(
    problems: &mut Vec<Problem>,
    actions: &mut Vec<Action>,
    outages: &[Outage],
    view: &ClusterView<'_>,
) {
    if !seems_all_stopped(outages, view) {
        return;
    }
    let zookeeper_needed = evaluate_subject(&ZOOKEEPER_NEEDED, view, Subject::Cluster);
    if zookeeper_needed.has_failed() {
        let start_zookeeper = Action::plain(&START_ZOOKEEPER).solving(ZOOKEEPER_NEEDED.id);
        *actions = vec![start_zookeeper.clone(), solving_all(&START_AFTER_ZOOKEEPER, problems)];
        problems.insert(
            0,
            finding_problem(&zookeeper_needed, Severity::Critical, start_zookeeper),
        );
    } else if let Some(problem) = without_cluster(&zookeeper_needed, view) {
        *actions = vec![repair(&problem)];
        problems.retain(|other| other.id != problem.id);
        problems.insert(0, problem);
    } else if let Some(node) = view.proposal.file_of.filter(|it| view.life(*it) == Life::StartsOrStops) {
        let template = "If other nodes are down, start ZooKeeper, the controllers and the other \
            brokers, in this order. During a rollback, leave the controllers stopped.";
        let wait = Action::new(&WAIT_FOR_PROCESS, &[node], view).solving(PROCESS_SETTLED.id);
        *actions = vec![wait.with_cautions([Caution::repair("start-in-order", template)])];
    } else if let Ok((znodes, _)) = znodes(view, "/controller") {
        let remedy = if are_controllers_needed(znodes, view) {
            &START_CLUSTER
        } else {
            &START_BROKERS
        };
        *actions = vec![solving_all(remedy, problems).with_cautions(sessions(znodes))];
    } else if let Some(action) = actions.first_mut() {
        let order = "If the whole cluster is down, start ZooKeeper, the controllers and the \
            brokers, in this order. During a rollback, leave the controllers stopped.";
        action.cautions.push(Caution::repair("start-in-order", order));
    }
}

fn seems_all_stopped(outages: &[Outage], view: &ClusterView<'_>) -> bool {
    !view.any_response() && !outages.is_empty() && outages.iter().all(|outage| outage.life.seems_offline())
}

fn solving_all(remedy: &'static Remedy, problems: &[Problem]) -> Action {
    Action {
        solves: problems.iter().map(|problem| problem.id).collect(),
        ..Action::plain(remedy)
    }
}

fn repair(problem: &Problem) -> Action {
    match &problem.fix {
        Fix::Advice(fix) => (**fix).clone().solving(problem.id),
        Fix::Error(_) => solve(problem),
    }
}

/// Whether the KRaft controllers control the cluster, or have created `/migration` but written no offset to it yet.
fn are_controllers_needed(znodes: &Znodes, view: &ClusterView<'_>) -> bool {
    is_controlled_by(view, Control::Controllers).is_proven()
        || (znodes.migration.is_some() && znodes.written_offset().is_none())
}

/// The problem if ZooKeeper responds, but doesn't have the cluster. No broker could start then.
fn without_cluster(zookeeper_needed: &CheckResult, view: &ClusterView<'_>) -> Option<Problem> {
    let has_cluster = evaluate_subject(&ZOOKEEPER_HAS_CLUSTER, view, Subject::Cluster);
    if has_cluster.closes_gate() {
        return Some(finding_problem(
            &has_cluster,
            Severity::Critical,
            fix(&has_cluster, view),
        ));
    }
    if zookeeper_needed.has_wrong_flag() {
        unknown_problem(zookeeper_needed, &[], view)
    } else {
        None
    }
}

/// A caution about brokers that still have a session in ZooKeeper, although they seem stopped.
fn sessions(znodes: &Znodes) -> Option<Caution> {
    let brokers: Vec<Subject> = znodes.other_brokers.keys().copied().map(Subject::Broker).collect();
    let template =
        "ZooKeeper has a session of {nodes}. Such a broker is running, or has just stopped, so also check -b.";
    if brokers.is_empty() {
        return None;
    }
    Some(Caution::repair("brokers-have-sessions", template).about(brokers))
}
