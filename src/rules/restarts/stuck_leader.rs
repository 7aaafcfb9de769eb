//! The restart of a stuck leader. Its followers never come back while it runs, so a person decides about the partitions
//! that it can't hand over.

use crate::facts::statements::may_stuck_leader_interrupt;
use crate::probe::snapshot::Partition;
use crate::rules::manual_steps::TOPICS;
use crate::rules::prelude::*;
use crate::rules::replicas::stuck_leader::stuck_leaders;
use crate::rules::restarts::interruptions::{Interruptions, name_interruptions};

pub(crate) const STUCK_LEADER_HANDS_OVER: Check = check(Definition {
    id: "stuck-leader-hands-over",
    scope: Scope::Nodes,
    span: Span::Only(Moment::Stop),
    assertion: INTERRUPTS.is(false),
    failure: Failure::Blocker(Severity::Error),
    predicate: "can restart without an interruption, although they are stuck",
    passed: "{node} is a stuck leader, and its restart interrupts no topic",
    failed: "{node} is a stuck leader, and the restart that frees it interrupts clients",
    unknown: "can't tell whether the restart of {node} interrupts clients",
    because: "A stuck leader adds no follower to the in-sync replicas, so waiting doesn't make its restart harmless.",
    source: "ListOffsets of the follower and the leader; observed on 3.9.2",
    manual_steps: &[TOPICS],
    remedy: Remedy::new(
        "choose-time",
        "Choose a time for the restart of {nodes}, which a person must accept.",
    )
    .cautions(name_interruptions),
})
.start_excuses(Excuse::Doubt)
.when(&IS_STUCK)
.acceptable(Risk::of_failure(
    Loss::Data,
    "These topics are offline or refuse writes until each stuck leader has restarted, so pass this acceptance \
     for each of them. With unclean.leader.election.enable, a partition without another in-sync replica can lose \
     records.",
));

static IS_STUCK: Condition = applies("to a stuck leader", |view, node| measured(is_stuck(view, node), None));

const INTERRUPTS: Signal<bool> = signal("interruption by the restart", |view, node| {
    measured(!Interruptions::of(view, node).topics().is_empty(), None)
});

fn is_stuck(view: &ClusterView<'_>, node: Subject) -> bool {
    node.id().is_some_and(|id| stuck_leaders(view).contains(&id))
}

/// Whether a person has accepted that this partition is interrupted while the broker restarts. That includes the
/// partitions of another stuck leader, because each of the two would otherwise wait for the other.
pub(super) fn is_excused(view: &ClusterView<'_>, partition: &Partition, id: NodeId) -> bool {
    let is_stuck = |id| is_stuck(view, Subject::Broker(id));
    may_stuck_leader_interrupt(view) && is_stuck(id) && is_stuck(partition.leader)
}
