//! A controller commands every broker.
//!
//! If none does, replicas fall behind, and brokers disappear from the lists of the others. So these checks are the
//! causes of many other failures.

use crate::facts::brokers::{ADVERTISES_LOOPBACK, REPORTED_CONTROLLER, inner_address};
use crate::facts::control::{BROKER_IS_CONTROLLER, all_running_without_flag, any_broker_uses_quorum};
use crate::facts::values::ReportedController;
use crate::framework::cause::{Cause, CauseStatus, confirmed};
use crate::probe::listeners::inter_broker_listener;
use crate::rules::brokers::epochs::{CONTROLLER_IS_OBEYED, LEADER_OBEYS};
use crate::rules::brokers::members::CHECK_BROKER;
use crate::rules::brokers::old_metadata::MISSES_UPDATES;
use crate::rules::brokers::protocol::PROTOCOL_ACCEPTED;
use crate::rules::conditions::{BROKER_ANSWERS, MIGRATED_AND_ON_ZOOKEEPER};
use crate::rules::manual_steps::{ADVERTISED, CONTROLLER_ZNODE, TO_BROKERS_LOG};
use crate::rules::migration::flag::OTHERS_FOLLOW_QUORUM;
use crate::rules::prelude::*;
use crate::rules::quorum::leader::LEADER_STAYS;
use crate::rules::replicas::stray_directories::STRAYS_RENAMED;
use crate::rules::security::mechanisms::CONTROLLER_HAS_MECHANISM;
use crate::rules::security::sasl::Accepted;
use crate::rules::settings::changes::own_configs;
use crate::rules::topics::ids::REPLICAS_HAVE_TOPIC_ID;
use crate::rules::zookeeper::availability::ZOOKEEPER_RUNS;
use crate::rules::zookeeper::dual_write::COMPARISON_DONE;

/// Without a controller that commands them, the brokers learn nothing about each other or about new leaders.
pub(crate) static BROKERS_NOT_COMMANDED: &[Check] = &[
    LEADER_STAYS,
    CONTROLLER_HAS_MECHANISM,
    PROTOCOL_ACCEPTED,
    BROKER_ADDRESS_WORKS,
    BROKER_FOLLOWS_QUORUM,
    ZOOKEEPER_RUNS,
    BROKER_GETS_METADATA,
    STRAYS_RENAMED,
    // A broker refuses the commands for such a replica.
    REPLICAS_HAVE_TOPIC_ID.outside_gate(),
    CONTROLLER_IS_OBEYED,
    LEADER_OBEYS,
];

pub(crate) const BROKER_ADDRESS_WORKS: Check = check(Definition {
    id: "broker-address-works",
    scope: ExpectedBrokers,
    span: Span::Always,
    assertion: ADVERTISES_LOOPBACK.is(false),
    failure: Failure::Problem(Severity::Error),
    predicate: "aren't cut off by a loopback address",
    passed: "no loopback address cuts off {node}",
    failed: "{node} advertises an address that other hosts can't reach{examples}",
    unknown: "can't tell whether {node} advertises a loopback address",
    because: "The other brokers and the controller connect to their own host instead of this broker.",
    source: "DescribeConfigs: advertised.listeners, inter.broker.listener.name; observed on 3.9.2",
    manual_steps: &[ADVERTISED],
    remedy: Remedy::new(
        "correct-advertised-listener",
        "Put the host name of {nodes} into advertised.listeners, for the listener between the brokers. Then {restart}.",
    )
    .stops(Pace::InTurn),
})
.start_excuses(Excuse::Doubt)
.when(&BROKER_ANSWERS);

pub(crate) const BROKER_GETS_METADATA: Check = check(Definition {
    id: "broker-gets-metadata",
    scope: ExpectedBrokers,
    span: Span::Always,
    assertion: MISSES_UPDATES.is(false),
    failure: Failure::Problem(Severity::Error),
    predicate: "get the metadata from the active controller",
    passed: "{node} knows the current partition leaders",
    failed: "{node} has old metadata{examples}",
    unknown: "can't tell whether {node} knows the current partition leaders",
    because: "The active controller connects to each ZooKeeper broker. A broker that it can't \
        reach never learns that it leads a partition, so this partition refuses writes.",
    source: "Metadata: LeaderEpoch; ControllerChannelManager.scala; observed on 3.9.2",
    manual_steps: &[CONTROLLER_ZNODE, ADVERTISED],
    remedy: Remedy::new(
        "reconnect-controller",
        "Restore the connection from the active controller to {nodes}. The log of that controller has the error.",
    )
    .cautions(|view, nodes| {
        let forget = "If the connection works, restart each broker that still lists a deleted \
            topic, one at a time. This happens after a rollback that has lost topics.";
        vec![
            reach_brokers(view, nodes),
            Caution::repair("forget-deleted-topics", forget).when(When::NoCauseFound),
        ]
    }),
})
.start_excuses(Excuse::Doubt)
.optional()
.when(&BROKER_ANSWERS)
.symptom_of(&[
    COMPARISON_DONE,
    LEADER_STAYS,
    CONTROLLER_HAS_MECHANISM,
    PROTOCOL_ACCEPTED,
    BROKER_FOLLOWS_QUORUM,
    ZOOKEEPER_RUNS,
])
.never("Don't restart another broker before this one has up-to-date metadata.");

fn reach_brokers(view: &ClusterView<'_>, brokers: &[Subject]) -> Caution {
    let address = |broker: &Subject| registered_address(view, *broker).or_else(|| inner_address(view, broker.id()?));
    let addresses: Vec<String> = brokers
        .iter()
        .filter_map(address)
        .map(|address| address.to_string())
        .collect();
    let addresses = if addresses.is_empty() {
        "the listener between the brokers".to_owned()
    } else {
        join(&addresses)
    };
    let reach = "Every controller must reach {addresses}, with the TLS settings and the login of this listener.";
    Caution::repair("reach-brokers", reach).with("addresses", addresses)
}

/// The address that the controllers take from the registration of the broker.
fn registered_address(view: &ClusterView<'_>, broker: Subject) -> Option<Endpoint> {
    let name = inter_broker_listener(own_configs(view, broker)?);
    let registration = view.log().ok()?.broker(broker.id()?)?;
    let listener = registration
        .listeners
        .iter()
        .find(|listener| listener.name.eq_ignore_ascii_case(name))?;
    Some(listener.endpoint.clone())
}

/// This check fails after a rollback that has only restored the files of the brokers, and has left `/controller`.
pub(crate) const CLUSTER_HAS_CONTROLLER: Check = check(Definition {
    id: "cluster-has-controller",
    scope: Cluster,
    span: Span::Always,
    assertion: BROKER_IS_CONTROLLER.is(true),
    failure: Failure::Blocker(Severity::Critical),
    predicate: "has a broker as its controller",
    passed: "a broker is the active controller",
    failed: "the cluster has no controller, because /controller in ZooKeeper still belongs to the KRaft controllers",
    unknown: "can't find the active controller",
    because: "Brokers without the migration flag ignore the KRaft controllers, and can't elect one \
        of themselves until /controller is deleted. A broker that starts meanwhile knows no topic.",
    source: "KafkaController.scala; observed on 3.9.2",
    manual_steps: &[CONTROLLER_ZNODE],
    remedy: Remedy::new(
        "finish-rollback",
        "Finish the rollback with {question}. A restart of a broker doesn't help.",
    )
    .refers_to(|_| Question::gate("rollback")),
})
.when(&WITHOUT_FLAG);

static WITHOUT_FLAG: Condition = applies("if no running broker has the migration flag", |view, _| {
    measured(all_running_without_flag(view).is_proven(), None)
});

pub(crate) const BROKER_FOLLOWS_QUORUM: Check = check(Definition {
    id: "broker-follows-quorum",
    scope: ExpectedBrokers,
    span: Span::SinceStage,
    assertion: REPORTED_CONTROLLER.is(ReportedController::AnyBroker),
    failure: Failure::Problem(Severity::Error),
    predicate: "follow the KRaft controllers",
    passed: "{node} follows the KRaft controllers",
    failed: "{node} doesn't follow the KRaft controllers",
    unknown: "can't tell whether {node} follows the KRaft controllers",
    because: "No metric reveals a broker that doesn't follow the KRaft controllers. Its recent \
        topics are lost when it moves to KRaft.",
    source: "MetadataCache.scala: getRandomAliveBrokerId; observed on 3.9.1 with controllers of an \
        earlier attempt",
    manual_steps: &[CONTROLLER_ZNODE, TO_BROKERS_LOG],
    remedy: CHECK_CONTROLLERS,
})
.start_excuses(Excuse::Doubt)
.optional()
.when(&MIGRATED_AND_ON_ZOOKEEPER)
.symptom_of(&[
    LEADER_STAYS,
    CONTROLLER_HAS_MECHANISM,
    PROTOCOL_ACCEPTED,
    COMPARISON_DONE,
])
.causes(BROKER_NOT_FOLLOWING)
.unless(
    |view| any_broker_uses_quorum(view).is_proven(),
    CHECK_BROKER.cautions(needs_of_controllers),
)
.never(
    "Don't restart the broker in KRaft mode, because topics that the KRaft controllers don't know \
     would be lost.",
);

const CHECK_CONTROLLERS: Remedy = Remedy::new(
    "check-controllers",
    "Check the log of the active controller for failed connections to {nodes}.",
)
.cautions(|view, nodes| {
    let left_over = "If the controllers are left over from an earlier attempt, follow {question}, and begin again.";
    let left_over = Caution::repair("set-up-new-controllers", left_over)
        .when(When::ControllersLeftOver)
        .refers_to(Question::gate("rollback"));
    [needs_of_controllers(view, nodes), vec![left_over]].concat()
});

/// The controllers connect to the brokers for the first time after the metadata migration.
pub(crate) fn needs_of_controllers(view: &ClusterView<'_>, brokers: &[Subject]) -> Vec<Caution> {
    let authorize = "If the log has CLUSTER_AUTHORIZATION_FAILED, add the user of the controllers \
        to super.users of the brokers.";
    let mut cautions = vec![
        reach_brokers(view, brokers),
        Caution::repair("authorize-controllers", authorize),
    ];
    if Accepted::by(view, NodeKind::Broker).is_ok() {
        let template =
            "To find a missing login, run {question} with --server-properties on the host of each controller.";
        let question = Question::gate("quorum-provisioned").about_id(None);
        cautions.push(Caution::repair("try-controller-file", template).refers_to(question));
    }
    cautions
}

pub(crate) static BROKER_NOT_FOLLOWING: &[Cause] = &[
    Cause {
        text: "the controllers can't connect to the broker, can't log in, or aren't authorized",
        identified_by: "the broker reports no active controller, or the log of the active \
            controller has failed logins or CLUSTER_AUTHORIZATION_FAILED",
        assess: |view, subject| match controller_of(view, subject) {
            Some(ReportedController::Nobody) => confirmed(format!("no controller has sent metadata to {subject}")),
            _ => CauseStatus::Possible,
        },
        driver_condition: None,
    },
    Cause {
        text: "a ZooKeeper controller is still active, and the KRaft controllers are left over \
            from an earlier attempt",
        identified_by: "every broker reports the same controller each time",
        assess: |view, subject| match controller_of(view, subject) {
            Some(ReportedController::Nobody) => CauseStatus::RuledOut("the broker reports no active controller"),
            _ if any_broker_uses_quorum(view).is_proven() => CauseStatus::RuledOut(OTHERS_FOLLOW_QUORUM),
            _ => CauseStatus::Possible,
        },
        driver_condition: None,
    },
];

fn controller_of(view: &ClusterView<'_>, subject: Subject) -> Option<ReportedController> {
    REPORTED_CONTROLLER
        .read(view, subject)
        .ok()
        .map(|controller| controller.value)
}
