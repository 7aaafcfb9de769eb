//! Whose turn it is in a rolling restart: the first node that has not taken the step, or with `--at-once` several.
//!
//! All nodes read the same registrations, so they agree without a coordinator. That is the only purpose of the order,
//! apart from saving an election. With `--any-order`, the caller is the coordinator, and any remaining node may go next.

pub mod rounds;

use std::collections::BTreeSet;

use crate::facts::assertion::Assertion;
use crate::facts::leader::Leader;
use crate::facts::life::require_reached;
use crate::facts::mode::{BROKER_MODE, is_registered_in};
use crate::framework::step::{Progress, Queue};
use crate::rules::manual_steps::REPLICATION;
use crate::rules::prelude::*;
use crate::rules::quorum::lag::is_caught_up;
use crate::rules::restarts::turn::rounds::Line;
use crate::rules::topics::reported::assigned;
use crate::rules::topics::visibility::ALL_TOPICS_SHOWN;

const NOTHING_DUE: &str = "no restart is due";

/// This check is only evaluated for `-o next`, if no node is due. Exit code 4 would make a loop assume that the whole
/// rollback is done.
pub(crate) const STEP_RESTARTS: Check = check(Definition {
    id: "step-restarts-nodes",
    scope: Scope::Cluster,
    span: Span::Only(Moment::Progress),
    assertion: NODE_IS_DUE.is(true),
    failure: Failure::Blocker(Severity::Error),
    predicate: "has a node that a loop can restart",
    passed: "the next step is a rolling restart",
    failed: "the next step needs a person, so no node is next",
    unknown: "can't tell whether the next step is a rolling restart",
    because: "A loop only restarts nodes. It can't stop the controllers, delete znodes or end a soak period.",
    source: "the step of the gate",
    manual_steps: &[REPLICATION],
    remedy: Remedy::new(
        "take-step-by-hand",
        "Run this gate without -o next, and take the step that it prints. Then run roll.sh or your play again.",
    ),
});

const NODE_IS_DUE: Signal<bool> = signal("node that is due", |_, _| measured(false, None));

pub(crate) const fn turn_check(id: &'static str, scope: Scope, assertion: Assertion, failed: &'static str) -> Check {
    check(Definition {
        id,
        scope,
        span: Span::Only(Moment::Progress),
        assertion,
        failure: Failure::StepDue,
        predicate: "are next",
        passed: "it is the turn of {node}",
        failed,
        unknown: "can't tell whether it is the turn of {node}",
        because: "Two nodes that are down at the same time can make partitions or the quorum unavailable.",
        source: "registrations in the metadata log",
        manual_steps: &[REPLICATION],
        remedy: Remedy::new(
            "wait-for-turn",
            "Wait until it is the turn of this node, and ask again.",
        )
        .cautions(|view, _| if_node_stays_down(view).into_iter().chain(own_order(view)).collect()),
    })
}

/// A play with `serial: 1` would wait forever for a node that it restarts later.
pub(crate) fn own_order(view: &ClusterView<'_>) -> Option<Caution> {
    let template = "If your automation restarts one node at a time in its own order, add --any-order.";
    // In the last step of a rollback, the controllers are gone.
    let is_needed = |node: &Subject| matches!(node, Subject::Broker(_)) || view.proposal.mode != Some(Mode::Zookeeper);
    let mut needed = all_nodes(view).into_iter().filter(is_needed);
    let is_anybody_away = needed.any(|node| view.node(node).is_err());
    let helps = !view.declared.any_order && !view.declared.needs_next && !is_anybody_away;
    helps.then(|| Caution::repair("own-order", template))
}

/// A node that has failed looks like a node that is restarting, but waiting does not bring it back.
fn if_node_stays_down(view: &ClusterView<'_>) -> Option<Caution> {
    let caution = Caution::repair("node-stays-down", "If a node stays down, run {question}.");
    let has_failed = |node: Subject| view.life(node).seems_failed();
    all_nodes(view)
        .into_iter()
        .any(has_failed)
        .then(|| caution.refers_to(Question::status()))
}

/// All nodes in the order of their restarts: the controllers, and then the brokers. The leader is the last of the
/// controllers, so that there is a single election.
pub(crate) fn all_nodes(view: &ClusterView<'_>) -> Vec<Subject> {
    let leader = view.live_leader().ok().map(Leader::id);
    // Before the migration, the addresses in `-C` can belong to controllers that don't exist yet.
    let mut controllers: Vec<NodeId> = Vec::new();
    if view.phase() != Phase::OnZookeeper {
        controllers.extend(&view.known_controllers);
    }
    controllers.sort_by_key(|id| (Some(*id) == leader, *id));
    let brokers = view
        .known_brokers
        .iter()
        .copied()
        .filter(|id| !controllers.contains(id))
        .map(Subject::Broker);
    controllers
        .iter()
        .copied()
        .map(Subject::Controller)
        .chain(brokers)
        .collect()
}

/// No broker lists a ZooKeeper broker that is down, but its replicas show it. A stopped broker without replicas is
/// missed. No partition needs it, and Kafka doesn't wait for it either.
pub(crate) fn zookeeper_brokers(view: &ClusterView<'_>) -> Known<Vec<Subject>> {
    if let Some(declared) = &view.declared.brokers {
        return Ok(declared.iter().copied().map(Subject::Broker).collect());
    }
    ALL_TOPICS_SHOWN.read(view, Subject::Cluster)?;
    let Some(assigned) = assigned(view) else {
        return unknown(ErrorKind::NotAsked, "the replicas aren't in this snapshot", None);
    };
    let brokers: BTreeSet<NodeId> = assigned
        .keys()
        .copied()
        .chain(view.known_brokers.iter().copied())
        .collect();
    Ok(brokers.into_iter().map(Subject::Broker).collect())
}

pub(crate) fn registered_brokers(view: &ClusterView<'_>) -> Known<Vec<Subject>> {
    let registered = view.log()?.records.brokers.iter().map(|broker| broker.id);
    let brokers: BTreeSet<NodeId> = match &view.declared.brokers {
        Some(declared) => declared.clone(),
        None => registered.chain(view.known_brokers.iter().copied()).collect(),
    };
    Ok(brokers.into_iter().map(Subject::Broker).collect())
}

/// Whether it is the turn of this node. If it isn't, the example of the result is the reason.
pub(crate) fn turn(view: &ClusterView<'_>, subject: Subject, queue: &Queue) -> SignalResult<bool> {
    if queue.iter().all(|(node, _)| *node != subject) {
        return unknown(
            ErrorKind::NoExpectation,
            format!("{subject} isn't one of the expected nodes"),
            None,
        );
    }
    queue.iter().try_for_each(|(node, _)| require_reached(view, *node))?;
    let obstacle = match view.declared.at_once {
        // All other nodes wait for one that is down, so its place in the order doesn't matter.
        _ if view.proposal.start_of.is_some() => other_restart(view, queue),
        Some(at_once) => Line::new(view, queue, at_once)?.obstacle(view, subject)?,
        None => obstacle_in_single_file(view, subject, queue),
    };
    Ok(Measurement::new(obstacle.is_none(), None).with_examples(obstacle))
}

/// Pairs each node with its progress. A node that doesn't respond counts as restarting, without a call of `progress`.
/// [`turn`] distinguishes such a node from one that only this host can't reach.
pub(crate) fn queue(
    view: &ClusterView<'_>,
    nodes: impl IntoIterator<Item = Subject>,
    progress: impl Fn(Subject) -> Known<Progress>,
) -> Known<Queue> {
    let of_node = |node| {
        if view.node(node).is_ok() {
            progress(node)
        } else {
            Ok(Progress::Restarting)
        }
    };
    nodes.into_iter().map(|node| Ok((node, of_node(node)?))).collect()
}

fn obstacle_in_single_file(view: &ClusterView<'_>, subject: Subject, queue: &Queue) -> Option<String> {
    other_restart(view, queue).or_else(
        || match queue.iter().find(|(_, progress)| *progress == Progress::NotTaken) {
            _ if view.declared.any_order && queue.contains(&(subject, Progress::NotTaken)) => None,
            Some((node, _)) => (*node != subject).then(|| format!("{node} comes first")),
            None => Some(NOTHING_DUE.to_owned()),
        },
    )
}

/// Describes the first node whose restart must end before another one begins.
fn other_restart(view: &ClusterView<'_>, queue: &Queue) -> Option<String> {
    let mut restarting = queue.iter().filter(|(_, progress)| *progress == Progress::Restarting);
    let (node, _) = restarting.find(|(node, _)| !view.proposal.starts(*node))?;
    Some(match view.life(*node) {
        Life::Hangs => format!("{node} isn't responding"),
        life if life.is_stopped().is_ruled_out() => format!("{node} is starting or stopping"),
        _ => format!("{node} is down or starting"),
    })
}

/// The first node that hasn't finished the step.
pub(crate) fn head(view: &ClusterView<'_>, queue: &Queue) -> Option<Subject> {
    let line = view
        .declared
        .at_once
        .and_then(|at_once| Line::new(view, queue, at_once).ok());
    let in_line = line.and_then(|line| line.places.into_iter().find(|place| !place.is_restarting));
    let first = |wanted| {
        queue
            .iter()
            .find(|(_, progress)| *progress == wanted)
            .map(|(node, _)| *node)
    };
    in_line
        .map(|place| place.node)
        .or_else(|| first(Progress::NotTaken))
        .or_else(|| first(Progress::Restarting))
}

/// A broker counts only with its current registration, because the controllers fence it until it has caught up.
pub(crate) fn broker_progress(view: &ClusterView<'_>, id: NodeId, has_taken: HasTaken) -> Known<Progress> {
    view.log()?;
    let mode = BROKER_MODE.read(view, Subject::Broker(id))?;
    if view.standing(Subject::Broker(id)).is_in_transit.may_be() {
        return Ok(Progress::Restarting);
    }
    if !has_taken(mode.value) {
        return Ok(Progress::NotTaken);
    }
    let is_current = is_registered_in(view, id, mode.value).is_proven();
    Ok(if is_current {
        Progress::Taken
    } else {
        Progress::Restarting
    })
}

pub(crate) type HasTaken = fn(BrokerMode) -> bool;

/// A node that responds after its restart must also have caught up.
pub(crate) fn node_progress(view: &ClusterView<'_>, node: Subject, has_taken: bool) -> Progress {
    if !has_taken {
        return Progress::NotTaken;
    }
    let is_ready = match node {
        Subject::Controller(id) if view.voters.contains(&id) => is_caught_up(view, id).is_proven(),
        // Without the metadata log, the lists of the brokers show whether it is fenced.
        Subject::Broker(_) => {
            let standing = view.standing(node);
            standing.is_in_transit.is_ruled_out()
                || !standing.is_in_transit.is_proven() && standing.is_listed.is_proven()
        }
        _ => true,
    };
    if is_ready {
        Progress::Taken
    } else {
        Progress::Restarting
    }
}
