//! The third stage: the brokers run KRaft.

use crate::questions::migration::checks::{BROKER_FLAG_OFF, BROKER_RUNS_KRAFT, METADATA_MIGRATED, NO_BROKER_LEFT_OUT};
use crate::questions::migration::signals::{IN_KRAFT_MODE, TURN_TO_RUN_KRAFT, queue_to_run_kraft};
use crate::questions::migration::stages::brokers_in_migration::BROKERS_IN_MIGRATION;
use crate::rules::brokers::listing::BROKER_LISTS_OTHERS;
use crate::rules::brokers::members::{BROKERS_KNOWN, NO_BROKER_FORGOTTEN, NO_UNEXPECTED_BROKER};
use crate::rules::brokers::registration::NO_REGISTRATION_LEFT;
use crate::rules::cluster_id::{BROKER_IN_EXPECTED_CLUSTER, SAME_CLUSTER};
use crate::rules::migration::joining::{BROKER_HAS_CONTROLLER_PROTOCOL, BROKER_HAS_VOTERS};
use crate::rules::prelude::*;
use crate::rules::quorum::leader::QUORUM_HAS_LEADER;
use crate::rules::quorum::temporary::TEMPORARY_METADATA;
use crate::rules::restarts::next_start::{AUTHORIZER_FITS, LISTENER_NAMES_FIT};
use crate::rules::restarts::stop_checks::{CLUSTER_COPES, NODE_CAN_RESTART};
use crate::rules::restarts::turn::turn_check;
use crate::rules::settings::dynamic::{DYNAMIC_SETTINGS_KEPT_IN_KRAFT, DYNAMIC_SETTINGS_UNCONFIRMED};
use crate::rules::zookeeper::differences::{ONLY_IN_ZOOKEEPER, ZOOKEEPER_BROKERS_MISS};
use crate::rules::zookeeper::dual_write::MIGRATION_ZNODE_NOT_CHECKED;

pub static BROKERS_MIGRATED: Stage = Stage {
    id: "brokers-migrated",
    title: "Brokers migrated to KRaft",
    complete_when: "every expected broker runs KRaft without the migration flag, Kafka has \
        migrated the metadata, and no ZooKeeper broker is registered",
    checks: &[
        BROKER_RUNS_KRAFT,
        NO_UNEXPECTED_BROKER,
        BROKER_LISTS_OTHERS,
        BROKERS_KNOWN,
        NO_BROKER_FORGOTTEN.optional(),
        NO_BROKER_LEFT_OUT,
        BROKER_IN_EXPECTED_CLUSTER,
        QUORUM_HAS_LEADER,
        SAME_CLUSTER,
        BROKER_FLAG_OFF,
        // The checks above also pass if the cluster never used ZooKeeper or the metadata was never migrated.
        METADATA_MIGRATED,
        NO_REGISTRATION_LEFT,
    ],
    milestone: Some(Milestone {
        step: &RUN_KRAFT,
        brokers: BrokerMode::Kraft,
        state: ZkMigrationState::Migration,
    }),
};

pub static RUN_KRAFT: Step = Step {
    after: Some(&BROKERS_IN_MIGRATION),
    done: &[
        BROKER_RUNS_KRAFT,
        NO_UNEXPECTED_BROKER,
        BROKER_LISTS_OTHERS,
        BROKERS_KNOWN,
        NO_BROKER_FORGOTTEN,
    ],
    makes: &[Change::LeavesZookeeper],
    checks: &[
        DYNAMIC_SETTINGS_KEPT_IN_KRAFT,
        BROKER_HAS_VOTERS,
        BROKER_HAS_CONTROLLER_PROTOCOL,
        LISTENER_NAMES_FIT,
        AUTHORIZER_FITS,
    ],
    notices: &[
        TEMPORARY_METADATA,
        MIGRATION_ZNODE_NOT_CHECKED,
        ONLY_IN_ZOOKEEPER,
        ZOOKEEPER_BROKERS_MISS,
        DYNAMIC_SETTINGS_UNCONFIRMED,
    ],
    stop_checks: &[CLUSTER_COPES, NODE_CAN_RESTART],
    turn: Some(Turn {
        done: IN_KRAFT_MODE,
        outcome: &BROKER_RUNS_KRAFT,
        queue: queue_to_run_kraft,
        requires: &[],
        order: &turn_check(
            "turn-to-run-kraft",
            ExpectedBrokers,
            TURN_TO_RUN_KRAFT.is(true),
            "{node} must not move to KRaft yet{examples}",
        ),
    }),
    mode: |_| Some(Mode::KraftBroker),
    ..Step::new("restart the brokers in KRaft mode[, one at a time]")
};
