//! Lists the groups of checks that a step can have in `Step::stop_checks`.

use crate::framework::stop_check::{About, StopCheck};
use crate::rules::brokers::controller_lists::{
    KNOWS_OTHER_CONTROLLER, KNOWS_RUNNING_CONTROLLER, dependent_brokers, stops_controller,
};
use crate::rules::brokers::coordinators::{COORDINATORS_LOADED, awaited_by_stop};
use crate::rules::prelude::*;
use crate::rules::restarts::interruptions::{
    INTERRUPTIONS_CHECKED, NO_TOPIC_INTERRUPTED, NO_TOPIC_INTERRUPTED_IN_TURN,
};
use crate::rules::restarts::next_start::NAME_SURVIVES_RESTART;
use crate::rules::restarts::silent_nodes::{
    LAST_REPLICA_RESPONDS, LEADER_RESPONDS, OTHER_VOTER_RESPONDS, OWN_REPLICAS_SEEN, SUCCESSOR_RESPONDS,
    silent_last_replicas, silent_leader, silent_successors, silent_voters, unseen_brokers,
};
use crate::rules::restarts::stopping;
use crate::rules::restarts::transition::PROCESS_SETTLED;
use crate::rules::security::certificates::CERTIFICATES_VALID;

/// What the rest of the cluster needs while a node is down, and when that node connects again.
pub(crate) const CLUSTER_COPES: &[StopCheck] = &[
    about(&INTERRUPTIONS_CHECKED, if_broker_stops),
    about(&NO_TOPIC_INTERRUPTED, if_node_must_not_interrupt),
    about(&NO_TOPIC_INTERRUPTED_IN_TURN, if_no_restart_may_interrupt),
    about(&SUCCESSOR_RESPONDS, |view, _| silent_successors(view)),
    about(&LAST_REPLICA_RESPONDS, |view, _| silent_last_replicas(view)),
    about(&OTHER_VOTER_RESPONDS, |view, _| silent_voters(view)),
    about(&LEADER_RESPONDS, |view, _| Vec::from_iter(silent_leader(view))),
    about(&OWN_REPLICAS_SEEN, |view, _| unseen_brokers(view)),
    about(&KNOWS_RUNNING_CONTROLLER, |view, _| dependent_brokers(view)),
    about(&KNOWS_OTHER_CONTROLLER, |view, _| brokers_that_lose_controller(view)),
    StopCheck {
        check: &CERTIFICATES_VALID,
        about: About::Connections,
    },
];

/// What the node needs to start again unchanged. A way out doesn't wait for that, and neither does a node that leaves.
pub(crate) const NODE_CAN_RESTART: &[StopCheck] = &[
    StopCheck {
        check: &PROCESS_SETTLED,
        about: About::NamedNodes,
    },
    StopCheck {
        check: &NAME_SURVIVES_RESTART,
        about: About::NamedNodes,
    },
];

/// For a step that omits the health checks.
pub(crate) const CLIENTS_ARE_BACK: &[StopCheck] = &[about(&COORDINATORS_LOADED, awaited_by_stop)];

const fn about(check: &'static Check, choose: fn(&ClusterView<'_>, Subject) -> Vec<Subject>) -> StopCheck {
    StopCheck {
        check,
        about: About::Chosen(choose),
    }
}

fn if_broker_stops(view: &ClusterView<'_>, node: Subject) -> Vec<Subject> {
    let stops_broker = stopping(view, node).iter().any(|id| view.knows_broker(*id));
    Vec::from_iter(stops_broker.then_some(node))
}

fn if_node_must_not_interrupt(view: &ClusterView<'_>, node: Subject) -> Vec<Subject> {
    Vec::from_iter((view.declared.without_interruption && node != Subject::Cluster).then_some(node))
}

fn if_no_restart_may_interrupt(view: &ClusterView<'_>, node: Subject) -> Vec<Subject> {
    Vec::from_iter((view.declared.without_interruption && node == Subject::Cluster).then_some(node))
}

/// Each broker that depends on its list of controllers must still find a running one after the stop.
fn brokers_that_lose_controller(view: &ClusterView<'_>) -> Vec<Subject> {
    if stops_controller(view) {
        dependent_brokers(view)
    } else {
        Vec::new()
    }
}
