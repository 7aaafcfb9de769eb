//! Whether somebody else restarts nodes while a loop runs.
//!
//! A gate isn't a lock: two loops that wait for the same recovery find it open at the same moment. So a loop passes
//! the snapshot of its previous question, and the nodes that it has restarted since. Any other new process stops it.

use std::collections::BTreeSet;

use crate::engine::addendum::{Addendum, Objection, Weight};
use crate::engine::check_result::evaluate_subject;
use crate::engine::coverage::find_warnings;
use crate::facts::node_id;
use crate::facts::view::earlier;
use crate::rules::documentation;
use crate::rules::manual_steps::REPLICATION;
use crate::rules::prelude::*;
use crate::rules::restarts::process::{has_restarted, incarnation};
use crate::rules::restarts::turn::all_nodes;

/// Blocks a gate if a node that isn't in `--own-restarts` has started since the `previous` snapshot.
pub fn addendum(previous: &Snapshot, current: &Snapshot) -> Addendum {
    let view = &ClusterView {
        earlier: Some(Box::new(ClusterView::latest(previous))),
        ..ClusterView::latest(current)
    };
    let result = evaluate_subject(&NO_OTHER_RESTART, view, Subject::Cluster);
    Addendum {
        objections: Vec::from_iter(Objection::of_failure(&result, Weight::Equal, view)),
        warnings: find_warnings([&RESTARTS_NOT_WATCHED], Occasion::default(), view),
        ..Addendum::default()
    }
}

/// The running nodes that the loop hasn't restarted.
fn other_nodes(view: &ClusterView<'_>) -> Vec<Subject> {
    let own: &BTreeSet<NodeId> = &view.declared.own_restarts;
    let mut nodes = all_nodes(view);
    nodes.retain(|node| view.node(*node).is_ok() && node.id().is_some_and(|id| !own.contains(&id)));
    nodes
}

fn has_new_process(view: &ClusterView<'_>, node: Subject) -> Known<bool> {
    let id = node_id(node)?;
    has_restarted(view, id, &incarnation(earlier(view)?, id)?)
}

/// [`RESTARTS_NOT_WATCHED`] names the nodes whose process is unknown.
const OTHER_RESTARTS: Signal<u64> = signal("number of nodes that somebody else has started", |view, _| {
    let mut nodes = other_nodes(view);
    nodes.retain(|node| matches!(has_new_process(view, *node), Ok(true)));
    Ok(Measurement::count(&nodes, None))
});

pub(crate) static NO_OTHER_RESTART: Check = check(Definition {
    id: "no-other-restart",
    scope: Scope::Cluster,
    span: Span::Only(Moment::Argument),
    assertion: OTHER_RESTARTS.at_most(0),
    failure: Failure::Blocker(Severity::Error),
    predicate: "has no restarts but those of this loop",
    passed: "no other node is known to have restarted",
    failed: "a node has restarted, but not through this loop{examples}",
    unknown: "can't tell whether another node has restarted",
    because: "Two loops can find a gate open at the same moment, and stop two nodes together.",
    source: "RegisterBrokerRecord, RegisterControllerRecord: IncarnationId; /brokers/ids in ZooKeeper",
    manual_steps: &[REPLICATION],
    remedy: Remedy::new(
        "find-other-operator",
        "Find out who has restarted the node, or why it has crashed. Run roll.sh or your play again once no \
         other person or automation restarts nodes.",
    ),
});

pub(crate) const RESTARTS_NOT_WATCHED: Notice = Notice {
    id: "restarts-not-watched",
    bearing: Bearing::Effect,
    find: |view, _| {
        let mut nodes = all_nodes(view);
        nodes.retain(|node| node_id(*node).and_then(|id| incarnation(view, id)).is_err());
        if nodes.is_empty() {
            return Vec::new();
        }
        warn(format!("can't detect whether somebody else restarts {}", list(&nodes)))
    },
    meaning: "Only a registration in ZooKeeper or in the metadata log shows a restart. Either \
        kraft-check can't read it, or the node has none. Controllers only register from \
        metadata.version 3.7 on.",
    manual_steps: &[REPLICATION],
    advice: "Make sure yourself that no other person or automation restarts nodes.",
    documentation: documentation::RESTARTS,
};
