//! What a person has stated with `--accept`. No rule reads that flag.
//!
//! Most acceptances are only about the finding with their id, which the engine then skips. Those in this file also
//! state something about the cluster, or about the step. Every rule reasons from that like from any other fact.

use std::collections::BTreeSet;

use crate::facts::proposal::Stop;
use crate::facts::view::ClusterView;
use crate::probe::snapshot::{NodeId, ShortCode, Waiver};

fn states(view: &ClusterView<'_>, waiver: Waiver) -> bool {
    view.accepted.covering(waiver).is_some()
}

/// Whether this broker counts as stopped, because a person says so. Its replicas are then out of sync, even while the
/// controller still lists them. The statement ends as soon as the broker responds.
pub(crate) fn is_given_up(view: &ClusterView<'_>, broker: NodeId) -> bool {
    states(view, Waiver::BrokerAnswers(Some(broker))) && view.broker(broker).is_err()
}

/// Whether a broker is given up as soon as it doesn't respond, even one that is only restarting.
pub(crate) fn is_any_silent_broker_given_up(view: &ClusterView<'_>) -> bool {
    states(view, Waiver::BrokerAnswers(None))
}

/// Whether the controllers that don't respond are stopped.
pub(crate) fn are_silent_controllers_stopped(view: &ClusterView<'_>) -> bool {
    states(view, Waiver::Id("controllers-stopped"))
}

/// Whether the KRaft brokers may restart at the same time, if the controllers can't take them back one at a time.
pub(crate) fn are_controllers_given_up(view: &ClusterView<'_>) -> bool {
    states(view, Waiver::Id("controllers-work"))
}

/// Whether the node in the question has no process, although kraft-check doesn't run on its host.
pub(crate) fn has_process_ended(view: &ClusterView<'_>) -> bool {
    states(view, Waiver::Id("process-ended"))
}

/// Whether a person has read the znodes of the KRaft controllers, and found them unchanged.
pub(crate) fn are_znodes_read_by_hand(view: &ClusterView<'_>) -> bool {
    states(view, Waiver::Id("zookeeper-is-quiet"))
}

/// Whether a person vouches for the znodes of the topics, whatever they contain.
pub(crate) fn are_znodes_of_topics_checked(view: &ClusterView<'_>) -> bool {
    states(view, Waiver::Id("zookeeper-has-topic-ids"))
}

/// Whether the brokers without a session can reach ZooKeeper, so that their restart gives them one.
pub(crate) fn can_sessions_be_renewed(view: &ClusterView<'_>) -> bool {
    states(view, Waiver::Id("broker-has-session"))
}

/// Whether the restart of the one broker that the question names may take partitions offline.
pub(crate) fn is_restart_forced(view: &ClusterView<'_>) -> bool {
    states(view, Waiver::Id("restart-anyway")) && matches!(view.proposal.stop, Stop::Together(_))
}

/// Whether writes may fail during each restart of a rolling step, for lack of a broker that has been given up.
pub(crate) fn may_each_restart_stop_writes(view: &ClusterView<'_>) -> bool {
    let is_single_restart = view.proposal.mode.is_none() && matches!(view.proposal.stop, Stop::Together(_));
    states(view, Waiver::Id("may-restart")) && !is_single_restart
}

/// Whether a leader that refuses its followers may restart, although that takes its partitions offline.
pub(crate) fn may_cut_off_leader_interrupt(view: &ClusterView<'_>) -> bool {
    states(view, Waiver::Id("followers-connect"))
}

/// Whether a stuck leader may restart, although that interrupts its partitions.
pub(crate) fn may_stuck_leader_interrupt(view: &ClusterView<'_>) -> bool {
    states(view, Waiver::Id("stuck-leader-hands-over"))
}

/// Whether a person moves the data of the node to the directories in its next file.
pub(crate) fn is_data_moved(view: &ClusterView<'_>) -> bool {
    states(view, Waiver::Id("directories-moved"))
}

/// Whether `--restart-command` restarts the node, although its process is outside that service.
pub(crate) fn is_service_confirmed(view: &ClusterView<'_>) -> bool {
    states(view, Waiver::Id("restart-reaches-node"))
}

/// Whether a person knows that no client needs a request that Kafka 4 refuses.
pub(crate) fn are_clients_checked(view: &ClusterView<'_>) -> bool {
    states(view, Waiver::Id("old-clients"))
}

/// Whether the soak period of the question counts, although the config file has a longer one.
pub(crate) fn may_shorten_soak(view: &ClusterView<'_>) -> bool {
    states(view, Waiver::Id("soak-shortened"))
}

/// Whether a person has accepted this flaw of the next file under the id of this check, or of any check if it is `None`.
pub(crate) fn is_flaw_accepted(view: &ClusterView<'_>, of_check: Option<&str>, flaw: ShortCode) -> bool {
    view.accepted.waivers().any(|waiver| match waiver {
        Waiver::Coded { check, code } => code == flaw && of_check.is_none_or(|id| id == check),
        _ => false,
    })
}

/// The values of `--accept`, for a printed command that asks the same gate again.
pub(crate) fn to_pass_on(view: &ClusterView<'_>) -> BTreeSet<Waiver> {
    view.declared.accepted.clone()
}
