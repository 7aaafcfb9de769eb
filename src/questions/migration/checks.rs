//! Checks that several stages of the migration share.

use crate::facts::migration_state::{ALL_BROKERS_KNOWN, MIGRATION_STATE};
use crate::facts::mode::{BROKER_MODE, ZK_MIGRATION_READY};
use crate::framework::check::LastKnown;
use crate::questions::migration::conditions::RUNS_KRAFT_AND_NOT_COMBINED;
use crate::questions::migration::driver::METADATA_MIGRATION_BLOCKERS;
use crate::rules::brokers::registration::NO_BROKER_ON_ZOOKEEPER;
use crate::rules::lasting::OBSTACLES;
use crate::rules::manual_steps::{
    BROKER_APIS, BROKER_FLAG, BROKERS, DRIVER_LOG, DYNAMIC_PASSWORDS, MIGRATION_ZNODE, NEW_CONFIGURATION, REPLICATION,
    STATE, ZOOKEEPER_BROKERS,
};
use crate::rules::migration::remedies::KEPT_FLAG;
use crate::rules::prelude::*;
use crate::rules::settings::kraft_mode::{leave_zookeeper, move_to_kraft};

pub(crate) const METADATA_MIGRATED: Check = check(Definition {
    id: "metadata-copied",
    scope: Quorum,
    span: Span::SinceStage,
    assertion: MIGRATION_STATE.at_least(ZkMigrationState::Migration),
    failure: Failure::StepDue,
    predicate: "has migrated the metadata",
    passed: "Kafka has migrated the metadata",
    failed: "Kafka has not migrated the metadata",
    unknown: "can't tell whether Kafka has migrated the metadata",
    because: "A broker that runs KRaft before the metadata has been migrated deletes all its \
        replicas, or renames them to *-stray from Kafka 3.7 on.",
    source: "KIP-866; QuorumController.java: ZkMigrationStateRecord of the metadata log; metric \
        kafka.controller:ZkMigrationState, Kafka 3.5 to 3.9",
    manual_steps: &[STATE, DRIVER_LOG, REPLICATION, MIGRATION_ZNODE],
    remedy: Remedy::new(
        "wait-for-copy",
        "Wait about a minute. If nothing changes, check the possible causes[ (kraft-check explain metadata-copied)].",
    ),
})
.causes(METADATA_MIGRATION_BLOCKERS)
.symptom_of(OBSTACLES)
.never(
    "Don't set process.roles on a broker yet, because topics with a single replica can lose their \
     data. Don't delete /migration in ZooKeeper unless an earlier attempt left it.",
);

pub(crate) const BROKER_RUNS_KRAFT: Check = check(Definition {
    id: "broker-runs-kraft",
    scope: ExpectedBrokers,
    span: Span::SinceStage,
    assertion: BROKER_MODE.at_least(BrokerMode::Kraft),
    failure: Failure::StepDue,
    predicate: "run KRaft",
    passed: "{node} runs KRaft",
    failed: "{node} still uses ZooKeeper",
    unknown: "can't tell whether {node} runs KRaft",
    because: "A broker that still uses ZooKeeper gets no more metadata after the migration has been finalized.",
    source: "listeners of LeaderAndIsrRequest.json, StopReplicaRequest.json, UpdateMetadataRequest.json, 2.8 to 3.9",
    manual_steps: &[BROKER_APIS, NEW_CONFIGURATION, DYNAMIC_PASSWORDS],
    remedy: Remedy::new(
        "restart-in-kraft-mode",
        "Restart {nodes} in KRaft mode with {config}. {pace_in_sync}.",
    )
    .kind(RemedyKind::RestartInKraft)
    .config(move_to_kraft)
    .stops(Pace::InTurn),
})
.start_excuses(Excuse::Doubt)
.remembers(LastKnown {
    has_passed: |view, id| view.mode(id).last().map(|mode| mode == BrokerMode::Kraft).into(),
    predicate: "have moved to KRaft",
})
.never(
    "Don't format or replace the broker's log directories, because rolling back to ZooKeeper then \
     needs a manual repair.",
);

pub(crate) const BROKER_FLAG_OFF: Check = check(Definition {
    id: "broker-flag-off",
    scope: ExpectedBrokers,
    span: Span::SinceStage,
    assertion: ZK_MIGRATION_READY.is(false),
    failure: Failure::StepDue,
    predicate: "run without the migration flag",
    passed: "{node} runs without the migration flag",
    failed: "{node} runs KRaft but still has the migration flag",
    unknown: "can't tell whether {node} still has the migration flag",
    because: "A KRaft broker doesn't need the migration flag. With it, the failure of a single disk stops the broker.",
    source: "ApiVersionsResponse tag 3 is the node's own configuration; ReplicaManager.scala, Kafka 3.5 to 3.9",
    manual_steps: &[BROKER_FLAG, NEW_CONFIGURATION],
    remedy: Remedy::new(
        "remove-flag",
        "Restart {nodes} without the migration flag, with {config}. {pace_in_sync}.",
    )
    .config(leave_zookeeper)
    .stops(Pace::InTurn),
})
.acceptable(KEPT_FLAG)
.start_excuses(Excuse::Doubt)
.when(&RUNS_KRAFT_AND_NOT_COMBINED);

pub(crate) const NO_BROKER_LEFT_OUT: Check = check(Definition {
    id: "broker-set-complete",
    scope: Quorum,
    span: Span::SinceStage,
    assertion: ALL_BROKERS_KNOWN.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "has no unknown ZooKeeper broker",
    passed: "every ZooKeeper broker is known",
    failed: "a ZooKeeper broker is registered, but no broker lists it",
    unknown: "can't tell whether every ZooKeeper broker is known",
    because: "No broker lists a broker that is down, so it can be left on ZooKeeper when you finalize.",
    source: "RegisterBrokerRecord of the metadata log: IsMigratingZkBroker; \
        ControllerMetadataMetrics.java: MigratingZkBrokerCount, Kafka 3.6 to 3.9; dead ones \
        included",
    manual_steps: &[BROKERS, ZOOKEEPER_BROKERS, STATE],
    remedy: Remedy::new(
        "declare-brokers",
        "List all brokers in --expect-brokers. Then start the missing broker, or unregister it if you have removed it.",
    ),
})
.start_excuses(Excuse::Doubt)
.when(&NO_BROKER_ON_ZOOKEEPER)
.never("Don't finalize the migration before you know which broker is missing.");
