//! The advice if no node responds, as after a power failure. ZooKeeper is the only witness then.

use crate::engine::advice::last_resort::solve;
use crate::engine::check_result::{CheckResult, evaluate_subject};
use crate::engine::problems::{finding_problem, unknown_problem};
use crate::engine::safe_remedy::fix;
use crate::facts::control::is_controlled_by;
use crate::facts::outages::Outage;
use crate::facts::subject::Subject;
use crate::facts::values::Control;
use crate::facts::view::ClusterView;
use crate::facts::zookeeper::znodes;
use crate::framework::caution::Caution;
use crate::framework::remedy::Remedy;
use crate::framework::severity::Severity;
use crate::probe::snapshot::{ErrorKind, Znodes};
use crate::report::action::Action;
use crate::report::{Fix, Problem};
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

/// For an answer about the whole cluster whose addresses lead to no node.
pub(crate) fn advise(
    problems: &mut Vec<Problem>,
    actions: &mut Vec<Action>,
    outages: &[Outage],
    view: &ClusterView<'_>,
) {
    if view.any_response() || outages.is_empty() || !outages.iter().all(|outage| outage.life.seems_stopped()) {
        return;
    }
    let start = |remedy| Action {
        solves: problems.iter().map(|problem| problem.id).collect(),
        ..Action::plain(remedy)
    };
    let zookeeper = evaluate_subject(&ZOOKEEPER_NEEDED, view, Subject::Cluster);
    if zookeeper.has_failed() {
        let first = Action::plain(&START_ZOOKEEPER).solving(ZOOKEEPER_NEEDED.id);
        *actions = vec![first.clone(), start(&START_AFTER_ZOOKEEPER)];
        problems.insert(0, finding_problem(&zookeeper, Severity::Critical, first));
    } else if let Some(problem) = without_cluster(&zookeeper, view) {
        *actions = vec![match &problem.fix {
            Fix::Advice(fix) => (**fix).clone().solving(problem.id),
            Fix::Error(_) => solve(&problem),
        }];
        problems.retain(|other| other.id != problem.id);
        problems.insert(0, problem);
    } else if let Ok((znodes, _)) = znodes(view, "/controller") {
        let are_needed = is_controlled_by(view, Control::Controllers).is_proven()
            || znodes.migration.is_some() && znodes.written_offset().is_none();
        *actions =
            vec![start(if are_needed { &START_CLUSTER } else { &START_BROKERS }).with_cautions(sessions(znodes))];
    } else if let Some(action) = actions.first_mut() {
        let order = "If the whole cluster is down, start ZooKeeper, the controllers and the \
            brokers, in this order. During a rollback, leave the controllers stopped.";
        action.cautions.push(Caution::repair("start-in-order", order));
    }
}

/// The problem if ZooKeeper responds, but doesn't have the cluster. No broker could start then.
fn without_cluster(runs: &CheckResult, view: &ClusterView<'_>) -> Option<Problem> {
    let has_cluster = evaluate_subject(&ZOOKEEPER_HAS_CLUSTER, view, Subject::Cluster);
    if has_cluster.closes_gate() {
        return Some(finding_problem(
            &has_cluster,
            Severity::Critical,
            fix(&has_cluster, view),
        ));
    }
    unknown_problem(runs, &[], view).filter(|_| runs.error_kind() == Some(ErrorKind::WrongZookeeper))
}

fn sessions(znodes: &Znodes) -> Option<Caution> {
    let brokers: Vec<Subject> = znodes.other_brokers.keys().copied().map(Subject::Broker).collect();
    let template =
        "ZooKeeper has a session of {nodes}. Such a broker is running, or has just stopped, so also check -b.";
    (!brokers.is_empty()).then(|| Caution::repair("brokers-have-sessions", template).about(brokers))
}
