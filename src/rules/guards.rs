//! Lists the guards: the states in which waiting doesn't help or continuing is unsafe, whatever the stage.

use crate::framework::check::Check;
use crate::rules::cluster_id::OTHER_CLUSTER;
use crate::rules::migration::flag::{BROKER_LOST_MIGRATION_FLAG, VOTER_WITHOUT_FLAG};
use crate::rules::migration::skipped::{MIGRATION_SKIPPED, QUORUM_WITHOUT_MIGRATION};
use crate::rules::migration::takeover::{CONTROLLER_HAS_BROKER_ID, CONTROLLERS_OUTDATED, FINALIZED_OVER_ZOOKEEPER};
use crate::rules::quorum::releases::{KAFKA_4_BEFORE_THE_END, ZOOKEEPER_BESIDE_KAFKA_4};
use crate::rules::quorum::split::{SEPARATE_QUORUMS, TWO_LEADERS_IN_EPOCH};

pub static GUARDS: &[Check] = &[
    FINALIZED_OVER_ZOOKEEPER,
    CONTROLLERS_OUTDATED,
    BROKER_LOST_MIGRATION_FLAG,
    VOTER_WITHOUT_FLAG,
    MIGRATION_SKIPPED,
    QUORUM_WITHOUT_MIGRATION,
    TWO_LEADERS_IN_EPOCH,
    OTHER_CLUSTER,
    SEPARATE_QUORUMS,
    ZOOKEEPER_BESIDE_KAFKA_4,
    KAFKA_4_BEFORE_THE_END,
    CONTROLLER_HAS_BROKER_ID,
];
