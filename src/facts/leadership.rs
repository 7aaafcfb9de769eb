//! Decides whether the KRaft controllers have a leader, also if this host can't query that leader.

use crate::facts::control::is_controlled_by;
use crate::facts::course::Leadership;
use crate::facts::leader::FETCH_MAX;
use crate::facts::node::{Life, Witness};
use crate::facts::subject::Subject;
use crate::facts::truth::Truth;
use crate::facts::values::Control;
use crate::facts::view::ClusterView;
use crate::facts::zookeeper::{hidden_writer, znodes};
use crate::facts::{Signal, controller_id, generation, measured, signal, unknown};
use crate::probe::snapshot::{ClusterCheck, ErrorKind, Generation, Node, NodeId, NodeKind};

impl ClusterView<'_> {
    pub fn leadership(&self) -> Leadership {
        *self.once.leadership.get_or_init(|| decide(self))
    }
}

fn decide(view: &ClusterView<'_>) -> Leadership {
    if let Some(id) = hidden_writer(view) {
        return Leadership::Leader(id, Witness::Zookeeper);
    }
    let controllers = || view.known_controllers.iter().copied();
    let witness = controllers()
        .any(|id| knows_no_leader(view, id).is_proven())
        .then_some(Witness::Controllers);
    match &view.leader {
        Ok(Some(leader)) if view.is_leader_hidden() => Leadership::Leader(leader.id(), Witness::Brokers),
        Ok(Some(leader)) => Leadership::Leader(leader.id(), Witness::Response),
        Ok(None) => Leadership::Vacant(witness),
        // The search reports this error if no majority has responded.
        Err(error) if error.kind == ErrorKind::Unreachable && witness.is_some() => Leadership::NoMajority(witness),
        Err(_) => {
            let has_failed = if is_quorum_missed(view) {
                Life::may_have_failed
            } else {
                Life::seems_failed
            };
            let failed = controllers()
                .filter(|id| has_failed(view.life(Subject::Controller(*id))))
                .count();
            if failed * 2 >= controllers().count().max(1) {
                Leadership::NoMajority(witness)
            } else {
                Leadership::Unknown
            }
        }
    }
}

/// Whether the rest of the cluster gets nothing from the controllers either: a broker can't forward a request to them,
/// or they own `/controller` and write nothing. That distinguishes hosts that are off from a firewall.
fn is_quorum_missed(view: &ClusterView<'_>) -> bool {
    let waits = |node: &Node| node.quorum.result.as_ref().is_err_and(|error| error.kind.is_lost());
    let owns_zookeeper =
        znodes(view, "/controller").is_ok() && is_controlled_by(view, Control::Controllers).is_proven();
    view.responding(NodeKind::Broker).any(waits) || owns_zookeeper && view.earlier.is_some()
}

/// Whether the controller names no leader in its response to `Fetch`.
pub(crate) fn knows_no_leader(view: &ClusterView<'_>, id: NodeId) -> Truth {
    let check = view
        .controller(id)
        .ok()
        .and_then(|node| node.cluster_check.result.as_ref().ok());
    check.map(|check| check.leader.is_none()).into()
}

/// The controllers whose response to `DescribeQuorum` is missing, although nothing shows that they have stopped.
pub(crate) fn possible_leaders(view: &ClusterView<'_>) -> impl Iterator<Item = NodeId> {
    let is_unread = |id: &NodeId| {
        view.index
            .controllers
            .get(id)
            .is_some_and(|node| node.quorum.result.is_err())
    };
    view.known_controllers
        .iter()
        .copied()
        .filter(is_unread)
        .filter(|id| !view.life(Subject::Controller(*id)).seems_offline())
}

/// The live leader has the highest epoch and knows its high watermark. A majority of voters fetched from it within
/// `FETCH_MAX`. False only if a majority of the controllers responds and none of them leads.
pub const LIVE_LEADER: Signal<bool> = signal("live leader", |view, _| match view.leadership() {
    Leadership::Vacant(_) => measured(false, None),
    // What the leader knows decides whether a stage is complete.
    Leadership::Leader(_, Witness::Brokers) => unknown(
        ErrorKind::Unreachable,
        "this host can't reach the active controller",
        None,
    ),
    _ => measured(true, view.live_leader()?.evidence("LeaderId")),
});

/// Whether the controller follows a leader. This works with a probe of only that controller and its leader.
pub(crate) const KNOWS_LEADER: Signal<bool> = signal("leader that the controller knows", |view, subject| {
    let id = controller_id(subject)?;
    let node = view.controller(id)?;
    if let Ok(leader) = view.live_leader() {
        return measured(
            leader.fetched_within(id, FETCH_MAX) || leader.is_live_observer(id),
            None,
        );
    }
    let names_leader = |check: &ClusterCheck| check.leader.is_some_and(|leader| leader != id);
    match &node.cluster_check.result {
        _ if node.quorum_info().is_some() => return measured(false, None),
        Ok(check) if !names_leader(check) => return measured(false, None),
        Ok(_) => {}
        Err(error) => return unknown(error.kind, error.message.clone(), None),
    }
    let others: Vec<&Node> = view
        .probe
        .nodes_of(NodeKind::Controller)
        .filter(|it| it.found.is_some())
        .collect();
    if others.is_empty() {
        // Kafka 3 forgets a leader that doesn't respond.
        let is_outdated = generation(node) == Some(Generation::KraftOnly);
        return if is_outdated {
            unknown(ErrorKind::NoAddress, "the leader's address is unknown", None)
        } else {
            measured(true, None)
        };
    }
    let mut errors = others.iter().filter_map(|it| {
        Some((
            &it.endpoint,
            it.api_versions
                .result
                .as_ref()
                .err()
                .or(it.quorum.result.as_ref().err())?,
        ))
    });
    match errors.find(|(_, error)| error.kind != ErrorKind::Refused) {
        Some((address, error)) => unknown(error.kind, format!("{address}: {}", error.message), None),
        None => measured(false, None),
    }
});
