//! What must be right before a node gets Kafka 3.9, the release from which clusters migrate to KRaft.
//!
//! The changes to the files are printed, but don't close the gate, because a changed file can't be read before the node
//! loads it.

use crate::facts::start::settings_of_start;
use crate::framework::step::Queue;
use crate::kafka::releases::changed_settings::is_set;
use crate::kafka::server_properties::settings::PROTOCOL_VERSION;
use crate::kafka::server_properties::settings::Settings;
use crate::questions::health::releases::UPGRADES_LIMITED;
use crate::questions::upgrade::changes::correct_settings;
use crate::questions::upgrade::notices::{METRICS_LOST, OLD_ZOOKEEPER, PLUGINS};
use crate::questions::upgrade::signals::{RUNS_TARGET, queue_to_upgrade};
use crate::questions::upgrade::to_kafka_4::TURN;
use crate::rules::brokers::members::NO_BROKER_FORGOTTEN;
use crate::rules::brokers::protocol::{
    PROTOCOL_FITS, SPEAKS_3_9, all_run_3_9, common_protocol, protocol_in_use, set_protocol, uses_zookeeper,
};
use crate::rules::manual_steps::{BROKER_CONFIGURATION, KAFKA_VERSION};
use crate::rules::prelude::*;
use crate::rules::restarts::permission::MAY_RESTART;
use crate::rules::restarts::stop_checks::{CLUSTER_COPES, NODE_CAN_RESTART};
use crate::rules::restarts::turn::{all_nodes, node_progress, queue, turn, turn_check};
use crate::rules::settings::dynamic::{DYNAMIC_SETTINGS_KEPT, DYNAMIC_SETTINGS_UNCONFIRMED};
use crate::rules::settings::reported::configs;
use crate::rules::topics::ids::{REPLICAS_HAVE_TOPIC_ID, ZOOKEEPER_HAS_TOPIC_IDS};

pub static UPGRADE_TO_3_9: Step = Step {
    done: &[RUNS_3_9, PROTOCOL_RAISED.when(&ALL_UPGRADED), NO_BROKER_FORGOTTEN],
    checks: &[
        PROTOCOL_FITS,
        DYNAMIC_SETTINGS_KEPT,
        ZOOKEEPER_HAS_TOPIC_IDS,
        REPLICAS_HAVE_TOPIC_ID,
    ],
    notices: &[
        UPGRADES_LIMITED,
        METRICS_LOST,
        PLUGINS,
        OLD_ZOOKEEPER,
        DYNAMIC_SETTINGS_UNCONFIRMED,
    ],
    omits: &[Omission {
        groups: &[Health::DualWrite],
        because: "the newer release can be their repair",
    }],
    stop_checks: &[CLUSTER_COPES, NODE_CAN_RESTART],
    turn: Some(Turn {
        done: RUNS_TARGET,
        outcome: &RUNS_3_9,
        queue: queue_to_upgrade,
        requires: &[MAY_RESTART],
        order: &TURN,
    }),
    ..Step::new("start the nodes with {release}")
};

pub static RAISE_PROTOCOL: Step = Step {
    done: &[PROTOCOL_RAISED, NO_BROKER_FORGOTTEN],
    checks: UPGRADE_TO_3_9.checks,
    notices: &[DYNAMIC_SETTINGS_UNCONFIRMED],
    stop_checks: UPGRADE_TO_3_9.stop_checks,
    turn: Some(Turn {
        done: SPEAKS_3_9,
        outcome: &PROTOCOL_RAISED,
        queue: queue_to_raise,
        requires: &[MAY_RESTART],
        order: &TURN_TO_RAISE,
    }),
    ..Step::new("restart the brokers with the protocol of Kafka 3.9, which can't be undone")
};

fn queue_to_raise(view: &ClusterView<'_>) -> Known<Queue> {
    queue(view, all_nodes(view), |node| {
        Ok(node_progress(view, node, SPEAKS_3_9.read(view, node)?.value))
    })
}

const HAS_TURN: Signal<bool> = signal("turn to raise the protocol", |view, node| {
    turn(view, node, &queue_to_raise(view)?)
});

const TURN_TO_RAISE: Check = turn_check(
    "turn-to-raise",
    Nodes,
    HAS_TURN.is(true),
    "{node} doesn't get the new protocol next{examples}",
);

/// Before the migration, the addresses in `-C` can belong to controllers that don't exist yet.
static EXISTS: Condition = applies("to nodes that exist already", |view, node| {
    measured(
        matches!(node, Subject::Broker(_)) || view.phase() != Phase::OnZookeeper,
        None,
    )
});

const RUNS_3_9: Check = check(Definition {
    id: "node-runs-3-9",
    scope: Nodes,
    span: Span::Only(Moment::Progress),
    assertion: RUNS_TARGET.is(true),
    failure: Failure::StepDue,
    predicate: "run Kafka 3.9",
    passed: "{node} runs Kafka 3.9",
    failed: "{node} runs a release before 3.9",
    unknown: "can't tell whether {node} runs Kafka 3.9",
    because: "The upgrade replaces one node after the other.",
    source: "ApiVersions",
    manual_steps: &[KAFKA_VERSION],
    remedy: Remedy::new(
        "install-3-9",
        "Stop {nodes}, apply the changes to the properties file that are printed here, if any, and \
         start Kafka 3.9. {pace_in_sync}.",
    )
    .kind(RemedyKind::Install)
    .config(prepare)
    .stops(Pace::InTurn)
    .does(Operation::Install),
})
.start_excuses(Excuse::Doubt)
.when(&EXISTS);

pub(crate) const PROTOCOL_RAISED: Check = check(Definition {
    id: "protocol-raised",
    scope: KnownBrokers,
    span: Span::Only(Moment::Progress),
    assertion: SPEAKS_3_9.is(true),
    failure: Failure::StepDue,
    predicate: "use the protocol of Kafka 3.9",
    passed: "{node} uses the protocol of Kafka 3.9",
    failed: "{node} still uses the protocol of the old release",
    unknown: "can't read inter.broker.protocol.version of {node}",
    because: "The controllers begin with the protocol of the brokers, and an old one lacks features of KRaft. Until \
        you raise it, you can roll back to the old release.",
    source: "KafkaConfig.scala",
    manual_steps: &[BROKER_CONFIGURATION],
    remedy: Remedy::new(
        "raise-protocol",
        "When all brokers have run Kafka 3.9 for a few days, set inter.broker.protocol.version as \
         in {config}, and {restart}. After this, you can't roll back to the old release.",
    )
    .config(|_, _| set_protocol("3.9".to_owned()))
    .stops(Pace::InTurn)
    .irreversible()
    .when(When::Soaked),
})
.start_excuses(Excuse::Doubt);

static ALL_UPGRADED: Condition = applies("once all brokers run Kafka 3.9", |view, _| all_run_3_9(view));

/// What the new release needs in the file of a node. A broker must keep the protocol of the old release.
fn prepare(view: &ClusterView<'_>, node: Subject) -> ConfigChange {
    let mut change = correct_settings(view, node);
    let has_protocol = configs(view, node).is_ok_and(|(configs, _)| is_set(configs, PROTOCOL_VERSION));
    let lacks_protocol = |file: &Settings| !file.mode().is_kraft() && !file.has(PROTOCOL_VERSION);
    if uses_zookeeper(view, node).is_proven() && !has_protocol {
        change.set.insert(PROTOCOL_VERSION, common_protocol(view));
    } else if settings_of_start(view, node).is_some_and(lacks_protocol) {
        // Nothing shows the old release of a broker that is down.
        change.set.insert(PROTOCOL_VERSION, protocol_in_use(view));
    }
    change
}
