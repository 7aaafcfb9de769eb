//! Whether the whole cluster is healthy.

use std::collections::BTreeSet;

use crate::signals::values::Phase;
use crate::signals::view::ClusterView;

pub(crate) fn healthy(view: &ClusterView<'_>) -> String {
    let count = |ids: &BTreeSet<i32>, noun: &str| match ids.len() {
        0 => None,
        1 => Some(format!("1 {noun}")),
        count => Some(format!("{count} {noun}s")),
    };
    let brokers = count(&view.expected_brokers, "broker");
    // Before the migration, the addresses in -C can belong to controllers that don't exist yet.
    let controllers = count(&view.expected_controllers, "controller").filter(|_| view.phase() != Phase::OnZookeeper);
    let nodes = brokers.into_iter().chain(controllers).collect::<Vec<_>>().join(" and ");
    let responds = if nodes == "1 broker" { "responds" } else { "respond" };
    let has_topics = view.topics().is_ok_and(|(_, topics)| topics.topics > 0);
    let topics = if has_topics { "every partition is in sync" } else { "the cluster has no topics" };
    format!("{nodes} {responds}, and {topics}")
}
