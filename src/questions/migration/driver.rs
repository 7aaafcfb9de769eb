//! Possible reasons why Kafka's migration driver doesn't migrate the metadata. The first unmet condition is the cause.
//!
//! From `KRaftMigrationDriver.java` and `QuorumFeatures.java`, Kafka 3.4 to 3.9.

pub mod assessment;
pub mod signals;

use crate::facts::brokers::BROKER_ON_ZOOKEEPER;
use crate::facts::migration_state::MIGRATION_STATE;
use crate::framework::cause::{Cause, CauseStatus, DriverCondition, confirmed_for};
use crate::questions::migration::driver::assessment::{
    a_broker_registered, assigned_registered, brokers_fetch, brokers_flagged, brokers_registered, confirmed,
    controllers_ready, copy_ends, driver_polls, driver_stalled, metadata_version, protocol_versions, zookeeper_login,
};
use crate::rules::migration::connections::CONNECT_TO_ZOOKEEPER;
use crate::rules::prelude::*;

/// Id of the condition that known Kafka defects explain.
pub const DRIVER_STALLED: &str = "driver-stalled";
pub(crate) const ZOOKEEPER_LOGIN: &str = "controllers-log-in-to-zookeeper";

const fn clause(id: &'static str, advice: &'static str) -> DriverCondition {
    DriverCondition {
        remedy: Remedy::new(id, advice),
        severity: Some(Severity::Error),
    }
}

/// The gate is closed while the condition isn't met, so the restart has no precondition.
const fn paced(pace: Pace, condition: DriverCondition) -> DriverCondition {
    DriverCondition {
        remedy: condition.remedy.pace(pace),
        ..condition
    }
}

const fn expected_clause(id: &'static str, advice: &'static str) -> DriverCondition {
    DriverCondition {
        remedy: Remedy::new(id, advice),
        severity: None,
    }
}

/// The possible causes, in the order in which the driver checks its conditions.
pub(crate) static METADATA_MIGRATION_BLOCKERS: &[Cause] = &[
    Cause {
        text: "the controller quorum was first started without the migration flag",
        identified_by: "ZkMigrationState is NONE",
        assess: |view, _| match MIGRATION_STATE.read(view, Subject::Quorum) {
            Ok(state) if state.upper_bound() == ZkMigrationState::None => confirmed_for(
                Subject::Quorum,
                "was first started without the migration flag (state NONE)",
            ),
            Ok(state) if state.value >= ZkMigrationState::PreMigration => {
                CauseStatus::RuledOut("ZkMigrationState isn't NONE")
            }
            _ => CauseStatus::Possible,
        },
        driver_condition: Some(clause(
            "quorum-began-with-flag",
            "Set up the controllers again, with the migration flag (kraft-check explain quorum-can-migrate).",
        )),
    },
    Cause {
        text: "a controller isn't ready for the migration",
        identified_by: "a controller has no migration flag or isn't registered, or doesn't fetch (before Kafka 3.7)",
        assess: controllers_ready,
        driver_condition: Some(clause(
            "controllers-ready",
            "Restart {nodes} with zookeeper.metadata.migration.enable=true and zookeeper.connect. \
             If both are set already, check the connection to the other controllers, and then restart: \
             Kafka doesn't repeat a registration that has timed out.",
        )),
    },
    Cause {
        text: "the metadata.version of the controllers is too low",
        identified_by: "metadata.version is below 3.4-IV0 (8)",
        assess: metadata_version,
        driver_condition: Some(clause(
            "metadata-version-high-enough",
            "Set up the controllers again, with the metadata.version of the brokers' release (the \
             option --release-version of kafka-storage.sh).",
        )),
    },
    Cause {
        text: "no broker is registered with the controllers",
        identified_by: "no broker is in migration mode",
        assess: a_broker_registered,
        driver_condition: Some(paced(
            Pace::InTurn,
            expected_clause(
                "a-broker-registered",
                "Restart the brokers in migration mode, one at a time (kraft-check explain broker-in-migration).",
            ),
        )),
    },
    Cause {
        text: "no broker uses ZooKeeper",
        identified_by: "no known broker lists LeaderAndIsr, and /brokers/ids in ZooKeeper is empty",
        assess: |view, _| match BROKER_ON_ZOOKEEPER.read(view, Subject::Quorum) {
            Ok(on_zookeeper) if on_zookeeper.value => CauseStatus::RuledOut("a broker uses ZooKeeper"),
            Ok(_) => confirmed("no known broker uses ZooKeeper", Vec::new()),
            Err(_) => CauseStatus::Possible,
        },
        driver_condition: Some(clause(
            "a-broker-on-zookeeper",
            "Make sure that -b and -C belong to the same cluster. Without a ZooKeeper broker, \
             there is no metadata to migrate.",
        )),
    },
    Cause {
        text: "a broker isn't in migration mode yet",
        identified_by: "a broker lists LeaderAndIsr and has no migration flag",
        assess: brokers_flagged,
        driver_condition: Some(paced(
            Pace::InTurn,
            expected_clause(
                "brokers-flagged",
                "Restart {nodes} in migration mode{in_turn} (kraft-check explain broker-in-migration).",
            ),
        )),
    },
    Cause {
        text: "a broker in migration mode can't reach the controllers, or can't log in",
        identified_by: "the active controller doesn't list the broker as an observer",
        assess: brokers_fetch,
        driver_condition: Some(clause(
            "brokers-reach-controllers",
            "Check the log of {nodes} for failed requests to the controllers. Check the \
             controllers' addresses and the login. Before the metadata migration, the brokers' \
             user must be in super.users of the controllers. Restart the broker after a \
             correction.",
        )),
    },
    Cause {
        text: "inter.broker.protocol.version of a broker differs from metadata.version of the controllers",
        identified_by: "the configuration of a broker, or a broker that fetches the metadata log but isn't registered",
        assess: protocol_versions,
        driver_condition: Some(paced(
            Pace::InTurn,
            clause(
                "brokers-protocol-version",
                "Set inter.broker.protocol.version of the brokers to the release of \
                 metadata.version, and restart one broker at a time. Or set up the controllers \
                 again, with the release of the brokers.",
            ),
        )),
    },
    Cause {
        text: "the controllers don't register a broker that is in migration mode",
        identified_by: "the broker is an observer, but isn't registered as a ZooKeeper broker in the metadata log",
        assess: brokers_registered,
        driver_condition: Some(clause(
            "brokers-registered",
            "Search the log of the active controller for registerBroker, to find out why it rejects {nodes}.",
        )),
    },
    Cause {
        text: "a broker that has replicas is down",
        identified_by: "a broker with replicas isn't registered, or an expected broker doesn't respond",
        assess: assigned_registered,
        driver_condition: Some(clause(
            "assigned-brokers-registered",
            "Check or restart {nodes}. If you have removed a broker, move its replicas to the other brokers.",
        )),
    },
    Cause {
        text: "the metadata migration is still running",
        identified_by: "a transaction is open in the metadata log",
        assess: copy_ends,
        driver_condition: Some(expected_clause(
            "copy-ends",
            "Wait. Kafka migrates 20,000 partitions in about ten seconds.",
        )),
    },
    Cause {
        text: "the controllers can't write to ZooKeeper, because they have no login",
        identified_by: "the brokers have zookeeper.set.acl=true, and the log of the active controller contains NoAuth",
        assess: zookeeper_login,
        driver_condition: Some(paced(Pace::LeaderLast, clause(ZOOKEEPER_LOGIN, CONNECT_TO_ZOOKEEPER))),
    },
    Cause {
        text: "all conditions are met, and Kafka checks them again within a minute",
        identified_by: "a broker has registered or a controller was elected less than a minute ago",
        assess: driver_polls,
        driver_condition: Some(expected_clause("driver-polls", "Wait about a minute.")),
    },
    Cause {
        text: "all conditions are met, but Kafka's migration driver is stuck",
        identified_by: "every broker is registered, and the metadata log has not changed for a minute",
        assess: driver_stalled,
        driver_condition: Some(clause(
            DRIVER_STALLED,
            "Read the log of the active controller. If it shows no cause, such as a wrong login, check whether /migration \
             in ZooKeeper is from an earlier attempt. If not, restart that controller. Before Kafka 3.7.1, stop all \
             controllers and start them together.",
        )),
    },
];
