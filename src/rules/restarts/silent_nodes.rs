//! The silent nodes that a stop would rely on, although the cluster doesn't confirm their state.
//!
//! A node that doesn't respond to this host can hang, or be slow, or work behind a broken proxy. Its restart is only
//! known to take nothing away once the cluster has dropped it. Until then, a person must name each other silent node in
//! `--accept`. So two nodes that hang don't wait for each other forever, and a timeout never opens a gate.

use crate::facts::course::Leadership;
use crate::facts::standing::{is_fenced, is_useless, unsettled_brokers};
use crate::rules::brokers::members::BROKER_RESPONDS;
use crate::rules::prelude::*;
use crate::rules::quorum::voters::CONTROLLER_ANSWERS;
use crate::rules::replicas::placement::HAS_REPLICAS;
use crate::rules::restarts::do_both_hang;
use crate::rules::restarts::needed_replicas::{other_given_up_brokers, replicas_are_needed};
use crate::rules::restarts::permission::{ASK_AGAIN, MAY_RESTART};
use crate::rules::topics::ids::broker_on_this_host;

pub(super) static SUCCESSOR_RESPONDS: Check = Check {
    unknown: "can't tell whether {node} can take over",
    excuse: Excuse::Doubt,
    remedy: REACH_STAND_IN,
    ..BROKER_RESPONDS
}
.advises_on_doubt()
.acceptable(
    Risk::of_both(
        Loss::Data,
        "Make sure that each broker in --accept is stopped or hangs, and that the broker that you restart isn't only \
     slow. Otherwise, its partitions lose a replica that works.",
    )
    .under(Waiver::BrokerAnswers(None)),
);

pub(super) static LAST_REPLICA_RESPONDS: Check = Check {
    unknown: "can't tell whether {node} still serves its partitions",
    excuse: Excuse::Doubt,
    ..BROKER_RESPONDS
}
.acceptable(
    Risk::of_both(
        Loss::Data,
        "Make sure that the broker that you restart hangs, and isn't only slow. Otherwise, its restart takes \
     partitions offline.",
    )
    .under(Waiver::BrokerAnswers(None)),
);

pub(super) static OTHER_VOTER_RESPONDS: Check = Check {
    unknown: "can't tell whether {node} can take part in an election",
    excuse: Excuse::Doubt,
    remedy: REACH_STAND_IN,
    ..CONTROLLER_ANSWERS
}
.advises_on_doubt()
.acceptable(
    Risk::of_both(
        Loss::Irreversible,
        "Make sure that each controller in --accept runs, and has controller.quorum.voters. Otherwise the \
     quorum can stay without a leader.",
    )
    .under(Waiver::ControllerAnswers(None)),
);

pub(super) static LEADER_RESPONDS: Check = Check {
    unknown: "can't tell whether the other controllers keep up with {node}",
    excuse: Excuse::Doubt,
    remedy: ASK_AGAIN.worded("Wait a minute, and ask again. The other controllers replace {nodes} if it really hangs."),
    ..CONTROLLER_ANSWERS
}
.advises_on_doubt()
.acceptable(
    Risk::of_both(
        Loss::Irreversible,
        "The other controllers might still follow this one. If they lag behind, the quorum can stay without a \
     leader until it is back.",
    )
    .under(Waiver::ControllerAnswers(None)),
);

pub(super) static OWN_REPLICAS_SEEN: Check = Check {
    unknown: "can't check the topic ids of the replicas on {node}",
    excuse: Excuse::Doubt,
    remedy: REACH_STAND_IN,
    ..BROKER_RESPONDS
}
.advises_on_doubt()
.acceptable(
    Risk::of_both(
        Loss::Data,
        "If a replica of that broker has another id than its topic, it stays offline after the restart.",
    )
    .under(Waiver::Id("replicas-have-topic-id")),
);

const REACH_STAND_IN: Remedy = MAY_RESTART
    .remedy
    .worded("Wait with the restart until this host gets a response from {nodes}. {question} shows what is wrong.");

/// The brokers that hang, and would take over from a stopping broker that the cluster still counts on.
pub(super) fn silent_successors(view: &ClusterView<'_>) -> Vec<Subject> {
    let mut in_service = view.proposal.stop.ids();
    in_service.retain(|id| !is_useless(view, *id).is_proven() && !is_fenced(view, *id).is_proven());
    let takes_over = |other: &NodeId| {
        let has_predecessor = in_service
            .iter()
            .any(|id| id != other && do_both_hang(view, *id, *other));
        has_predecessor && HAS_REPLICAS.truth(view, Subject::Broker(*other)).may_be()
    };
    let successors = unsettled_brokers(view).iter().copied().filter(takes_over);
    successors.map(Subject::Broker).collect()
}

/// The stopping brokers that hang, and whose replicas are needed next to a broker that a person has given up. Waiting
/// doesn't help unless the cluster drops one of them.
pub(super) fn silent_last_replicas(view: &ClusterView<'_>) -> Vec<Subject> {
    let is_last = |id: &NodeId| {
        view.life(Subject::Broker(*id)) == Life::Hangs
            && !other_given_up_brokers(view, *id).is_empty()
            && replicas_are_needed(view, *id).is_ok_and(|is_needed| is_needed.value)
    };
    let stopping = view.proposal.stop.ids().into_iter();
    stopping.filter(is_last).map(Subject::Broker).collect()
}

/// The stopping brokers that work with ZooKeeper, although this host can't reach them. Only their own response, or their
/// disk, shows the topic ids of their replicas.
pub(super) fn unseen_brokers(view: &ClusterView<'_>) -> Vec<Subject> {
    let is_unseen = |id: &NodeId| {
        let broker = Subject::Broker(*id);
        let works = matches!(view.life(broker), Life::Runs(_) | Life::SeemsToRun);
        let runs_kraft = view.phase().is_without_zookeeper() || view.mode(*id).last() == Some(BrokerMode::Kraft);
        works && !runs_kraft && view.node(broker).is_err() && broker_on_this_host(view) != Some(*id)
    };
    let stopping = view
        .known_brokers
        .iter()
        .copied()
        .filter(|id| view.proposal.stop.includes(*id));
    stopping.filter(is_unseen).map(Subject::Broker).collect()
}

/// The voters that this host can't query, and that must stand in for a stopping voter. A controller of a static quorum
/// can fetch the log without its list of voters, but then can't vote. Only its own response shows that list.
pub(super) fn silent_voters(view: &ClusterView<'_>) -> Vec<Subject> {
    if !view.live_leader().is_ok_and(|leader| !leader.quorum_info.is_dynamic()) {
        return Vec::new();
    }
    let mut in_service: Vec<NodeId> = view.voters.iter().copied().collect();
    in_service.retain(|id| {
        let voter = Subject::Controller(*id);
        view.standing(voter).is_member.may_be() && !view.life(voter).seems_offline()
    });
    let stands_in = |other: &NodeId| {
        let mut stopping = in_service.iter().filter(|id| view.proposal.stop.includes(**id));
        view.controller(*other).is_err() && stopping.any(|id| id != other)
    };
    let voters = in_service.iter().copied().filter(stands_in);
    voters.map(Subject::Controller).collect()
}

/// The stopping controller that doesn't respond, and that the others might still follow. They replace a leader that
/// really hangs within seconds, or report that they have no leader.
pub(super) fn silent_leader(view: &ClusterView<'_>) -> Option<Subject> {
    let may_lead = |id: &NodeId| match view.leadership() {
        Leadership::Leader(leader, _) => leader == *id && view.live_leader().is_err(),
        Leadership::Vacant(witness) => witness.is_none(),
        Leadership::NoMajority(_) | Leadership::Unknown => false,
    };
    let has_others = view.known_controllers.len() > 1;
    let controllers = view.known_controllers.iter().copied();
    let mut candidates = controllers.filter(|id| has_others && view.proposal.stop.includes(*id) && may_lead(id));
    let silent = candidates.find(|id| view.life(Subject::Controller(*id)) == Life::Hangs);
    silent.map(Subject::Controller)
}
