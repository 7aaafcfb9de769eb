//! No wait brings back the replicas of a broker that a person has given up, so only a decision continues the rollback.

use crate::facts::statements::is_restart_forced;
use crate::questions::rollback::advice::RESTART_ANYWAY;
use crate::questions::rollback::signals::{are_kraft_brokers_stuck, queue_to_go_back};
use crate::rules::manual_steps::TOPICS;
use crate::rules::migration::remedies::ACCEPT_RISK;
use crate::rules::prelude::*;
use crate::rules::restarts::needed_replicas::{NEEDED_INSTEAD_OF_DEAD, is_last_living_replica};
use crate::rules::restarts::turn::head;

pub(super) const REPLICAS_SUFFICE: Check = check(Definition {
    id: "replicas-suffice",
    scope: KnownBrokers,
    span: Span::Only(Moment::Rollback),
    assertion: NEEDED_INSTEAD_OF_DEAD.at_most(0),
    failure: Failure::Blocker(Severity::Error),
    predicate: "aren't needed in place of a dead broker",
    passed: "no topic needs {node} in place of a dead broker",
    failed: "topics that have too few replicas while {node} restarts, because another broker is dead[: {value}]{examples}",
    unknown: "can't tell whether a topic needs {node} in place of a dead broker",
    because: "The replicas of a broker in --accept broker-answers:ID don't return, so waiting doesn't help.",
    source: "Metadata: IsrNodes; min.insync.replicas",
    manual_steps: &[TOPICS],
    remedy: LET_WRITES_FAIL,
})
.when(&IS_NEXT)
.unless(takes_partitions_offline, GO_OFFLINE);

const LET_WRITES_FAIL: Remedy = ACCEPT_RISK
    .worded(
        "Decide whether writes with acks=all to these topics may fail during each restart. To continue, run \
         {question}. No partition goes offline.",
    )
    .refers_to(|_| Question {
        accepted: [Waiver::Id("may-restart")].into(),
        ..Question::gate("rollback")
    });

const GO_OFFLINE: Remedy = RESTART_ANYWAY.worded(
    "Decide whether the partitions without another replica may be offline while {nodes} restarts. To continue, run \
     {question}.",
);

static IS_NEXT: Condition = applies("to the running broker that restarts next", |view, node| {
    let is_next = next_broker(view) == Some(node) && view.node(node).is_ok();
    measured(
        is_next && !is_restart_forced(view) && !are_kraft_brokers_stuck(view),
        None,
    )
});

fn next_broker(view: &ClusterView<'_>) -> Option<Subject> {
    let stop = &view.proposal.stop;
    if stop.is_in_turn() {
        head(view, &queue_to_go_back(view).ok()?)
    } else {
        stop.ids().pop_first().map(Subject::Broker)
    }
}

fn takes_partitions_offline(view: &ClusterView<'_>) -> bool {
    next_broker(view)
        .and_then(Subject::id)
        .is_some_and(|id| is_last_living_replica(view, id))
}
