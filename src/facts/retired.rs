//! Decides which brokers are retired: they have left the cluster for good, but a registration or an address remains.
//!
//! The registration of such a broker can only be removed through a KRaft broker, so it can outlast a whole step of the
//! migration. A broker is only retired if all of this is known:
//!
//! 1. `--expect-brokers` omits it. That is the operator's decision, and distinguishes it from a broker that is down.
//! 2. It shows no sign of life, neither to this host nor to the brokers, the controllers or ZooKeeper.
//! 3. It has no replicas, and this user sees all topics.

use std::collections::BTreeSet;

use crate::facts::leader::FETCH_MAX;
use crate::facts::subject::Subject;
use crate::facts::view::ClusterView;
use crate::facts::zookeeper::znodes;
use crate::probe::snapshot::{NodeId, Topics};

impl ClusterView<'_> {
    /// The view must still have these brokers among its known ones.
    pub(super) fn find_retired(&self) -> BTreeSet<NodeId> {
        let Some(expected) = &self.declared.brokers else {
            return BTreeSet::new();
        };
        // If its successor has taken its address, only the registration of a broker remains.
        let registered = self.log().into_iter().flat_map(|log| &log.records.brokers);
        registered
            .map(|registration| registration.id)
            .chain(self.known_brokers.iter().copied())
            .filter(|id| !expected.contains(id) && is_absent(self, *id) && has_no_replicas(self, *id))
            .collect()
    }
}

/// Whether the broker would be retired if `--expect-brokers` omitted it.
pub(crate) fn is_only_expected(view: &ClusterView<'_>, id: NodeId) -> bool {
    let is_expected = view
        .declared
        .brokers
        .as_ref()
        .is_some_and(|brokers| brokers.contains(&id));
    is_expected && is_absent(view, id) && has_no_replicas(view, id)
}

/// Whether only `--expect-brokers` knows this broker. An empty disk loses nothing, because it has no replicas.
pub(crate) fn is_new_broker(view: &ClusterView<'_>, id: NodeId) -> bool {
    let is_unregistered = match view.log() {
        Ok(log) => log.broker(id).is_none() && log.controller(id).is_none(),
        Err(_) => view.phase().is_without_controllers(),
    };
    is_unregistered && is_only_expected(view, id)
}

/// Whether the cluster is known to do without this broker, and nothing shows a process. Before the metadata migration,
/// the controllers fence no broker that has died, so its membership is that in ZooKeeper.
fn is_absent(view: &ClusterView<'_>, id: NodeId) -> bool {
    let broker = Subject::Broker(id);
    let fetches = view
        .live_leader()
        .is_ok_and(|leader| leader.observed_within(id, FETCH_MAX))
        || view.voters.contains(&id);
    let has_session = znodes(view, "/brokers/ids").is_ok_and(|(znodes, _)| znodes.other_brokers.contains_key(&id));
    view.life(broker).seems_stopped() && view.standing(broker).is_member.is_ruled_out() && !fetches && !has_session
}

/// False unless every broker that was asked confirms it.
fn has_no_replicas(view: &ClusterView<'_>, id: NodeId) -> bool {
    let mut asked = view.brokers().filter(|node| !node.topics.was_skipped()).peekable();
    asked.peek().is_some()
        && asked.all(|node| {
            let Ok(topics) = &node.topics.result else { return false };
            let is_unassigned = topics
                .assigned
                .as_ref()
                .is_some_and(|assigned| !assigned.contains_key(&id));
            is_unassigned && (node.has_no_authorizer() || hides_no_topic(view, topics))
        })
}

/// The log directories of the running brokers lack a topic whose only replica is on a broker that is down. The
/// controllers count that topic, too.
fn hides_no_topic(view: &ClusterView<'_>, topics: &Topics) -> bool {
    let counted = view.log().ok().and_then(|log| log.records.topics);
    topics.hidden.as_ref().is_some_and(Vec::is_empty) && counted.is_none_or(|count| count <= topics.topics)
}
