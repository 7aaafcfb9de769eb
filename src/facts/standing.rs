//! Decides what the other nodes report about a node.

use std::collections::BTreeSet;

use crate::facts::control::is_controlled_by;
use crate::facts::migration_state::is_migrated;
use crate::facts::mode::uses_plain_zookeeper;
use crate::facts::node::Standing;
use crate::facts::subject::Subject;
use crate::facts::truth::Truth;
use crate::facts::values::Control;
use crate::facts::view::ClusterView;
use crate::probe::snapshot::{NodeId, Registration};

impl ClusterView<'_> {
    pub fn standing(&self, node: Subject) -> Standing {
        self.once.standings.get_or_init(node, || match node {
            Subject::Broker(id) => of_broker(self, id),
            _ => Standing {
                is_member: votes_actively(self, node).into(),
                is_listed: Truth::False,
                is_fenced: Truth::False,
                is_shutting_down: Truth::False,
                is_in_transit: Truth::False,
            },
        })
    }
}

fn votes_actively(view: &ClusterView<'_>, node: Subject) -> Option<bool> {
    let id = node.id().filter(|id| view.voters.contains(id))?;
    let leader = view.live_leader().ok()?;
    Some(!leader.has_lost(id) || leader.has_new_disk(id))
}

fn of_broker(view: &ClusterView<'_>, id: NodeId) -> Standing {
    // Without the migration flag, a broker doesn't use the registration that it may still have.
    let registration = if uses_plain_zookeeper(view, id).is_proven() {
        Some(None)
    } else {
        view.log().ok().map(|log| log.broker(id))
    };
    let shows = |test: &dyn Fn(&Registration) -> bool| Truth::from(registration.map(|it| it.is_some_and(test)));
    let is_fenced = shows(&|it| it.fenced).and(|| is_migrated(view));
    let is_listed = Truth::from(view.has_broker_list().then(|| listed_by_any(view).contains(&id)));
    // The mark of a shutdown stays in the registration of a stopped broker.
    let has_responded = [view]
        .into_iter()
        .chain(view.earlier.as_deref())
        .any(|view| view.broker(id).is_ok());
    Standing {
        is_member: if is_fenced.is_proven() { Truth::False } else { is_listed },
        is_listed,
        is_fenced,
        is_shutting_down: shows(&|it| it.in_controlled_shutdown && (!it.fenced || has_responded)),
        is_in_transit: shows(&|it| it.fenced || it.in_controlled_shutdown),
    }
}

fn listed_by_any<'v>(view: &'v ClusterView<'_>) -> &'v BTreeSet<NodeId> {
    let ids = view.broker_lists.iter().flat_map(|list| list.iter()).map(|(id, _)| *id);
    view.once.listed_by_any.get_or_init(|| ids.collect())
}

pub(crate) fn is_fenced(view: &ClusterView<'_>, broker: NodeId) -> Truth {
    view.standing(Subject::Broker(broker)).is_fenced
}

pub(crate) fn is_shutting_down(view: &ClusterView<'_>, broker: NodeId) -> Truth {
    view.standing(Subject::Broker(broker)).is_shutting_down
}

/// No client can use a broker that neither responds nor is listed. If no broker has a list, the controllers decide.
pub(crate) fn is_useless(view: &ClusterView<'_>, id: NodeId) -> Truth {
    let standing = view.standing(Subject::Broker(id));
    let is_unlisted = if view.has_broker_list() {
        !standing.is_listed
    } else {
        !standing.is_member
    };
    is_unlisted.and(|| view.broker(id).is_err().into())
}

/// Whether an active controller updates the broker lists. Otherwise, the brokers keep listing a broker that has
/// stopped.
pub(crate) fn are_lists_kept(view: &ClusterView<'_>) -> Truth {
    Truth::proven_if(view.live_leader().is_ok() || is_controlled_by(view, Control::Broker).is_proven())
}

/// The brokers that don't respond or are shutting down. A rolling gate needs them for each broker.
pub(crate) fn unsettled_brokers<'v>(view: &'v ClusterView<'_>) -> &'v [NodeId] {
    let is_unsettled = |id: &NodeId| view.broker(*id).is_err() || is_shutting_down(view, *id).is_proven();
    view.once
        .unsettled_brokers
        .get_or_init(|| view.known_brokers.iter().copied().filter(is_unsettled).collect())
}
