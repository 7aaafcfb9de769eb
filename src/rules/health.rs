//! Lists the health checks, which must pass before every step. They need a probe at health depth.
//!
//! Each check belongs to a group. A gate gets every group that it doesn't omit, so a new check protects all gates.

use crate::framework::check::unique;
use crate::rules::brokers::control::{BROKER_ADDRESS_WORKS, BROKER_GETS_METADATA, CLUSTER_HAS_CONTROLLER};
use crate::rules::brokers::coordinators::COORDINATORS_LOADED;
use crate::rules::brokers::epochs::{CONTROLLER_EPOCH_FITS, CONTROLLER_IS_OBEYED, LEADER_OBEYS};
use crate::rules::brokers::listing::{BROKER_LISTED, BROKER_LISTS_OTHERS, BROKER_LISTS_TOPICS};
use crate::rules::brokers::members::{BROKER_RESPONDS, BROKERS_KNOWN, NO_FENCED_BROKER, NO_UNEXPECTED_BROKER};
use crate::rules::brokers::registration::BROKER_REGISTERED;
use crate::rules::cluster_id::{BROKER_IN_EXPECTED_CLUSTER, SAME_CLUSTER};
use crate::rules::conditions::{CONTROLLERS_DECLARED, CONTROLLERS_EXPECTED};
use crate::rules::prelude::*;
use crate::rules::quorum::lag::{VOTER_CAUGHT_UP, VOTER_KEEPS_FETCHING};
use crate::rules::quorum::leader::{LEADER_IS_STABLE, LEADER_STAYS, NO_METADATA_ERROR, QUORUM_HAS_LEADER};
use crate::rules::quorum::metadata_log::{
    BROKER_APPLIES_METADATA, CONTROLLERS_HAVE_METADATA, NO_LOST_METADATA, NO_LOST_TOPICS,
};
use crate::rules::quorum::voters::{
    CONTROLLER_ANSWERS, CONTROLLER_KNOWS_VOTERS, CONTROLLER_VOTES, CONTROLLERS_KNOWN, NO_UNEXPECTED_VOTER,
    VOTER_HAS_DISK,
};
use crate::rules::replicas::disks::NO_FAILED_DISK;
use crate::rules::replicas::in_sync::{NO_UNDER_MIN_ISR, NO_UNDER_REPLICATED};
use crate::rules::replicas::leaders::NO_OFFLINE_PARTITION;
use crate::rules::replicas::placement::NO_REPLICA_ON_REMOVED_BROKER;
use crate::rules::replicas::reassignments::NO_REASSIGNMENT;
use crate::rules::replicas::stray_directories::STRAYS_RENAMED;
use crate::rules::replicas::stuck_leader::LEADER_ADDS_FOLLOWERS;
use crate::rules::replicas::throttles::NO_THROTTLED_REPLICA;
use crate::rules::security::authorizer::ACLS_ENFORCED;
use crate::rules::security::certificates::CERTIFICATES_VALID;
use crate::rules::security::mechanisms::CONTROLLER_HAS_MECHANISM;
use crate::rules::settings::dynamic::DYNAMIC_SETTINGS_APPLIED;
use crate::rules::topics::deletion::NO_TOPIC_DELETION;
use crate::rules::topics::min_isr::MIN_ISR_OF_FILES;
use crate::rules::topics::visibility::{USER_SEES_ALL_TOPICS, USER_SEES_TOPICS};
use crate::rules::zookeeper::availability::ZOOKEEPER_RUNS;
use crate::rules::zookeeper::dual_write::{
    COMPARISON_DONE, DUAL_WRITE_CHECKED, DUAL_WRITE_WORKS, ZOOKEEPER_KEEPS_UP, ZOOKEEPER_LAG_STEADY,
};
use crate::rules::zookeeper::identity::{BROKERS_DEPEND_ON_IT, ZOOKEEPER_HAS_CLUSTER};
use crate::rules::zookeeper::obstacles::ZOOKEEPER_NOT_RESTORED;
use crate::rules::zookeeper::sessions::BROKER_HAS_SESSION;

/// The name of all groups together, for `wait` and `explain`.
pub const HEALTH: &str = "health";

static BROKERS: &[Check] = &[
    BROKER_RESPONDS,
    CLUSTER_HAS_CONTROLLER,
    CONTROLLER_EPOCH_FITS,
    CONTROLLER_IS_OBEYED,
    BROKER_ADDRESS_WORKS,
    BROKER_LISTED,
    BROKER_GETS_METADATA,
    LEADER_OBEYS,
    STRAYS_RENAMED,
    NO_UNEXPECTED_BROKER,
    BROKER_LISTS_OTHERS,
    BROKERS_KNOWN,
    BROKER_IN_EXPECTED_CLUSTER,
    CERTIFICATES_VALID,
];

static CONTROLLERS: &[Check] = &[
    CONTROLLER_ANSWERS.when(&CONTROLLERS_EXPECTED),
    QUORUM_HAS_LEADER.when(&CONTROLLERS_EXPECTED),
    CONTROLLER_VOTES.when(&CONTROLLERS_EXPECTED),
    VOTER_HAS_DISK.when(&CONTROLLERS_EXPECTED),
    CONTROLLERS_KNOWN,
    NO_UNEXPECTED_VOTER.when(&CONTROLLERS_DECLARED_IF_ANY),
    SAME_CLUSTER,
    CONTROLLER_KNOWS_VOTERS,
];

/// Like [`CONTROLLERS_DECLARED`], but also skips the check before a quorum exists, when there are no voters.
pub(crate) static CONTROLLERS_DECLARED_IF_ANY: Condition = Condition {
    allows_no_subjects: true,
    ..CONTROLLERS_DECLARED
};

static QUORUM: &[Check] = &[
    LEADER_STAYS,
    VOTER_CAUGHT_UP.when(&CONTROLLERS_EXPECTED),
    LEADER_IS_STABLE,
    VOTER_KEEPS_FETCHING,
    NO_METADATA_ERROR,
];

static METADATA: &[Check] = &[
    BROKER_REGISTERED,
    CONTROLLER_HAS_MECHANISM,
    BROKER_LISTS_TOPICS,
    NO_FENCED_BROKER,
    BROKER_APPLIES_METADATA,
    CONTROLLERS_HAVE_METADATA,
    NO_LOST_TOPICS,
    NO_LOST_METADATA,
    DYNAMIC_SETTINGS_APPLIED,
];

static PARTITIONS: &[Check] = &[
    USER_SEES_TOPICS,
    USER_SEES_ALL_TOPICS,
    NO_FAILED_DISK,
    MIN_ISR_OF_FILES,
    NO_OFFLINE_PARTITION,
    NO_REPLICA_ON_REMOVED_BROKER,
    NO_THROTTLED_REPLICA,
    LEADER_ADDS_FOLLOWERS,
    NO_UNDER_REPLICATED,
    NO_UNDER_MIN_ISR,
    NO_TOPIC_DELETION,
    COORDINATORS_LOADED,
];

static ZOOKEEPER: &[Check] = &[ZOOKEEPER_RUNS, ZOOKEEPER_HAS_CLUSTER.when(&BROKERS_DEPEND_ON_IT)];

static DUAL_WRITE: &[Check] = &[
    ZOOKEEPER_NOT_RESTORED.when(&DUAL_WRITE_CHECKED),
    DUAL_WRITE_WORKS,
    COMPARISON_DONE,
    BROKER_HAS_SESSION,
    ZOOKEEPER_KEEPS_UP,
    ZOOKEEPER_LAG_STEADY,
];

impl Health {
    pub(crate) fn checks(self) -> &'static [Check] {
        match self {
            Self::Brokers => BROKERS,
            Self::Reassignments => &[NO_REASSIGNMENT],
            Self::Partitions => PARTITIONS,
            Self::Metadata => METADATA,
            Self::Controllers => CONTROLLERS,
            Self::Quorum => QUORUM,
            Self::Zookeeper => ZOOKEEPER,
            Self::DualWrite => DUAL_WRITE,
            Self::Authorizer => ACLS_ENFORCED,
        }
    }
}

pub fn health_checks() -> impl Iterator<Item = &'static Check> {
    health_checks_except(&[])
}

pub(crate) fn health_checks_except(omitted: &[Health]) -> impl Iterator<Item = &'static Check> {
    Health::ALL
        .iter()
        .filter(|group| !omitted.contains(group))
        .flat_map(|group| group.checks())
}

impl Step {
    /// The checks of the stage in `after`, those of the step, and all health checks that the step doesn't omit.
    pub fn requirements(&self) -> Vec<&'static Check> {
        let omitted: Vec<Health> = self
            .omits
            .iter()
            .flat_map(|omission| omission.groups)
            .copied()
            .collect();
        let of_stage = self.after.into_iter().flat_map(|stage| stage.checks);
        unique(of_stage.chain(self.own_checks()).chain(health_checks_except(&omitted)))
    }
}
