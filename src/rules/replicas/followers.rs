//! Whether a replica that is out of sync can catch up without a repair.

use crate::facts::brokers::REPORTED_CONTROLLER;
use crate::facts::control::is_controlled_by;
use crate::facts::mode::uses_plain_zookeeper;
use crate::facts::standing::is_fenced;
use crate::facts::values::ReportedController;
use crate::probe::snapshot::Partition;
use crate::rules::prelude::*;
use crate::rules::topics::reported::is_online;

/// If the KRaft controllers have never reached the leader, it changes no state through them, and waiting doesn't help.
pub(super) fn has_commanded_leader(view: &ClusterView<'_>, partition: &Partition) -> bool {
    let follows_quorum = REPORTED_CONTROLLER
        .is(ReportedController::AnyBroker)
        .truth(view, Subject::Broker(partition.leader));
    partition.leader >= 0 && follows_quorum.may_be()
}

/// A replica on a failed disk is offline, and never catches up. So is every replica of a broker that has just started,
/// until the controllers unfence that broker.
pub(super) fn is_catching_up(view: &ClusterView<'_>, partition: &Partition, broker: NodeId) -> bool {
    let is_starting = || view.broker(broker).is_ok() && is_fenced(view, broker).is_proven();
    !partition.isr.contains(&broker)
        && (is_online(view, partition, broker) || is_starting())
        && !is_left_out(view, broker)
}

/// The KRaft controllers never add a broker without the migration flag to the in-sync replicas.
fn is_left_out(view: &ClusterView<'_>, broker: NodeId) -> bool {
    uses_plain_zookeeper(view, broker)
        .and(|| is_controlled_by(view, Control::Controllers))
        .is_proven()
}
