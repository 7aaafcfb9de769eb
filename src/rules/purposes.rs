//! Chooses the checks that the engine needs for its algorithm, so that the engine names no check.
//!
//! Most checks only appear in the list of health, of a stage or of a step. The checks in this file also play a part in
//! the algorithm. For example, they stand for a node that is down.

use crate::facts::cluster::is_one_cluster;
use crate::rules::brokers::members::{BROKER_RESPONDS, BROKERS_KNOWN};
use crate::rules::cluster_id::{OTHER_CLUSTER, SAME_CLUSTER};
use crate::rules::prelude::*;
use crate::rules::protective::SNAPSHOT_HAS_DATA;
use crate::rules::quorum::leader::QUORUM_HAS_LEADER;
use crate::rules::quorum::split::SEPARATE_QUORUMS;
use crate::rules::quorum::voters::{CONTROLLER_ANSWERS, CONTROLLERS_KNOWN};
use crate::rules::replicas::leaders::NO_OFFLINE_PARTITION;
use crate::rules::restarts::permission::MAY_RESTART;
use crate::rules::restarts::transition::PROCESS_SETTLED;
use crate::rules::restarts::turn::STEP_RESTARTS;
use crate::rules::security::certificates::CERTIFICATES_VALID;
use crate::rules::security::rights::CONTROLLERS_ADMIT_USER;
use crate::rules::server_file::installed::NOT_INSTALLED;
use crate::rules::zookeeper::availability::ZOOKEEPER_RUNS;
use crate::rules::zookeeper::dual_write::ZOOKEEPER_GETS_CHANGES;
use crate::rules::zookeeper::obstacles::{ZOOKEEPER_CAN_STORE, ZOOKEEPER_HAS_PARTITIONS};

/// The check that a node fails by not responding.
pub(crate) fn of_silent_node(kind: NodeKind) -> &'static Check {
    if kind == NodeKind::Broker {
        &BROKER_RESPONDS
    } else {
        &CONTROLLER_ANSWERS
    }
}

/// The check that a node fails while it starts or stops.
pub(crate) fn of_transition() -> &'static Check {
    &PROCESS_SETTLED
}

/// The check that fails if a crash would take a step that does lasting harm.
pub(crate) fn of_installed_file() -> &'static Check {
    &NOT_INSTALLED
}

/// The check that is unknown if the snapshot lacks the data of a protective check.
pub(crate) fn of_missing_data() -> &'static Check {
    &SNAPSHOT_HAS_DATA
}

/// The check that becomes unknown if an address has the id of another node.
pub(crate) fn of_wrong_id(kind: NodeKind) -> &'static Check {
    if kind == NodeKind::Broker {
        &BROKERS_KNOWN
    } else {
        &CONTROLLERS_KNOWN
    }
}

/// Whether a failure of this check makes every controller that is down a part of the problem.
pub(crate) fn needs_quorum(check: &Check) -> bool {
    check.id == QUORUM_HAS_LEADER.id
}

/// Whether the check can only be made with the address of ZooKeeper, which is in the settings of the nodes.
pub(crate) fn needs_zookeeper_address(check: &Check) -> bool {
    check.id == ZOOKEEPER_RUNS.id
}

/// Whether the problem with this id already explains why TLS connections fail with an expired certificate.
pub(crate) fn explains_expired_certificate(problem: &str) -> bool {
    problem == CERTIFICATES_VALID.id
}

/// How certain a finding with this id makes it that the nodes belong to several clusters. Every other finding then
/// mixes the facts of these clusters.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum MixUp {
    None,
    OtherCluster,
    /// The controllers disagree among themselves, which is the more precise cause.
    SeparateQuorums,
}

impl MixUp {
    pub(crate) fn of(finding: &str) -> Self {
        if finding == SEPARATE_QUORUMS.id {
            Self::SeparateQuorums
        } else if finding == OTHER_CLUSTER.id {
            Self::OtherCluster
        } else {
            Self::None
        }
    }
}

/// The check whose remedy replaces one that deletes data. `None` if the deletion is safe.
///
/// A mistyped `-C` would delete the data of another cluster. And a KRaft broker loses its replicas with the data of the
/// controllers, also if that broker is down now.
pub(crate) fn against_deletion(view: &ClusterView<'_>) -> Option<&'static Check> {
    let has_kraft_broker = view
        .known_brokers
        .iter()
        .any(|id| view.mode(*id).last() == Some(BrokerMode::Kraft));
    let is_safe = !has_kraft_broker && is_one_cluster(view).is_proven();
    if is_safe { None } else { Some(&SAME_CLUSTER) }
}

/// The rescue of a partition whose last copy is lost solves these checks.
pub(crate) static SOLVED_BY_RESCUE: &[Check] = &[NO_OFFLINE_PARTITION];

/// If one of these checks fails, the dual write fails. With the first two, Kafka drops the changes that ZooKeeper refuses,
/// and `/migration` still advances.
pub(crate) static OF_DUAL_WRITE: &[Check] = &[ZOOKEEPER_CAN_STORE, ZOOKEEPER_HAS_PARTITIONS, ZOOKEEPER_GETS_CHANGES];

/// The remedies of these checks come before the start of a node.
pub(crate) static BEFORE_START: &[Check] = &[ZOOKEEPER_RUNS];

/// The check that fails if `-o next` asks for the next node, but the step needs a person.
pub(crate) fn of_step_without_restart() -> &'static Check {
    &STEP_RESTARTS
}

/// The check that becomes unknown if the question names a node that the cluster doesn't know.
pub(crate) fn of_unknown_node() -> &'static Check {
    &MAY_RESTART
}

/// Whether this problem says why a broker has refused a request that it forwards.
pub(crate) fn explains_forwarded_refusal(id: &str) -> bool {
    id == CONTROLLERS_ADMIT_USER.id
}
