//! The checks whose failure makes replicas fall behind, and brokers disappear from the lists of the others.

use crate::checks::conditions::{BROKER_ANSWERS, Condition, MIGRATED_AND_ON_ZOOKEEPER, applies};
use crate::checks::epochs::{CONTROLLER_IS_OBEYED, LEADER_OBEYS};
use crate::checks::lasting::protocols::PROTOCOL_ACCEPTED;
use crate::checks::lasting::stored_values::NO_PADDED_VALUE;
use crate::checks::manual_steps::{ADVERTISED, CONTROLLER_ZNODE, ManualStep, STATUS, TO_BROKERS_LOG, TOPICS_LISTED};
use crate::checks::question::Question;
use crate::checks::remedies::caution::{Caution, When};
use crate::checks::remedies::config_changes::{log_in_at_brokers, own_configs};
use crate::checks::remedies::shared::CHECK_BROKER;
use crate::checks::remedies::{Pace, Remedy, Targets};
use crate::checks::scope::Scope::{Cluster, Controllers, ExpectedBrokers, Quorum};
use crate::checks::shared::ZOOKEEPER_RUNS;
use crate::checks::shared::causes::BROKER_NOT_FOLLOWING;
use crate::checks::span::Span;
use crate::checks::stray_directories::STRAYS_RENAMED;
use crate::checks::{Check, Definition, Failure, Severity, check};
use crate::facts::brokers::{ADVERTISES_LOOPBACK, REPORTED_CONTROLLER, inner_address};
use crate::facts::control::{BROKER_IS_CONTROLLER, all_running_without_flag, any_broker_uses_quorum};
use crate::facts::measured;
use crate::facts::mode::any_in_mode;
use crate::facts::subject::{Subject, join};
use crate::facts::values::{BrokerMode, ReportedController};
use crate::facts::view::ClusterView;
use crate::probe::certificates::inter_broker_listener;
use crate::probe::snapshot::{Endpoint, NodeKind};
use crate::signals::elections::REPEATED_ELECTIONS;
use crate::signals::mechanisms::{Accepted, BROKERS_ENABLE_MECHANISM};
use crate::signals::old_metadata::{MISSES_UPDATES, UNLISTED_TOPICS};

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
    because: "The active controller connects to each ZooKeeper broker. A broker that it can't reach never learns that \
        it leads a partition, so this partition refuses writes.",
    source: "Metadata: LeaderEpoch; ControllerChannelManager.scala; observed on 3.9.2",
    manual_steps: &[CONTROLLER_ZNODE, ADVERTISED],
    remedy: Remedy::new(
        "reconnect-controller",
        "Restore the connection from the active controller to {nodes}. The log of that controller has the error.",
    )
    .cautions(|view, nodes| {
        let forget = "If the connection works, restart each broker that still lists a deleted topic, one at a time. \
            This happens after a rollback that has lost topics.";
        vec![reach_brokers(view, nodes), Caution::repair("forget-deleted-topics", forget).when(When::NoCauseFound)]
    }),
})
.optional()
.when(&BROKER_ANSWERS)
.symptom_of(&[LEADER_STAYS, CONTROLLER_HAS_MECHANISM, PROTOCOL_ACCEPTED, BROKER_FOLLOWS_QUORUM, ZOOKEEPER_RUNS])
.never("Don't restart another broker before this one has up-to-date metadata.");

pub(crate) const BROKER_LISTS_TOPICS: Check = check(Definition {
    id: "broker-lists-topics",
    scope: ExpectedBrokers,
    span: Span::Always,
    assertion: UNLISTED_TOPICS.at_most(0),
    failure: Failure::Problem(Severity::Critical),
    predicate: "list topics if the metadata log has some",
    passed: "{node} lists topics if the metadata log has some",
    failed: "{node} lists no topics, although the metadata log has some",
    unknown: "can't compare the topics of {node} with the metadata log",
    because: "A broker that gets no metadata from the active controller responds, but refuses all reads and writes.",
    source: "Metadata: Topics; TopicRecord of the metadata log; observed on 3.9.2",
    manual_steps: &[TOPICS_LISTED, TO_BROKERS_LOG],
    remedy: Remedy::new(
        "restore-metadata-updates",
        "Restore the connection between the active controller and {nodes}. The log of that controller has the error.",
    )
    .cautions(|view, nodes| {
        if any_in_mode(view, BrokerMode::Migration).is_proven() {
            needs_of_controllers(view, nodes)
        } else {
            Vec::new()
        }
    }),
})
.optional()
.when(&BROKER_ANSWERS)
.symptom_of(BROKERS_NOT_COMMANDED)
.never("Don't create the topics again, and don't restart the broker in KRaft mode.");

pub(crate) const CONTROLLER_HAS_MECHANISM: Check = check(Definition {
    id: "controller-has-mechanism",
    scope: Controllers,
    span: Span::Always,
    assertion: BROKERS_ENABLE_MECHANISM.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "have a SASL mechanism that the brokers enable",
    passed: "the brokers enable the SASL mechanism of {node}",
    failed: "{node} can't log in at the brokers with its sasl.mechanism.inter.broker.protocol{examples}",
    unknown: "can't compare the SASL mechanism of {node} with those of the brokers",
    because: "The controllers first log in at the brokers after the metadata migration. If that fails, the brokers get \
        no metadata.",
    source: "DescribeConfigs: sasl.enabled.mechanisms; ControllerChannelManager.scala; observed on 3.9.2",
    manual_steps: &[MECHANISM_LINES, TO_BROKERS_LOG],
    remedy: Remedy::new(
        "add-login-at-brokers",
        "Add {settings} to the properties file of {nodes}, with a login that the brokers accept. Then {restart}.",
    )
    .config(log_in_at_brokers)
    .stops(Pace::LeaderLast),
})
.optional();

const MECHANISM_LINES: &ManualStep = &ManualStep {
    command: "grep -e sasl.mechanism -e sasl.enabled $PROPERTIES",
    shows: "Run this on the hosts of a controller and a broker. Without a line, the mechanism is GSSAPI.",
};

pub(crate) const LEADER_STAYS: Check = check(Definition {
    id: "leader-stays",
    scope: Quorum,
    span: Span::Always,
    assertion: REPEATED_ELECTIONS.is(false),
    failure: Failure::Problem(Severity::Critical),
    predicate: "keeps its leader",
    passed: "the controllers keep their leader",
    failed: "the controllers elect a new leader every few seconds{examples}",
    unknown: "can't tell whether the controllers keep their leader",
    because: "The active controller resigns after an unexpected exception. If the metadata causes it, so does every \
        successor, and no broker is unfenced.",
    source: "QuorumController.java: handleEventException; observed on 3.9.2 with a blank in min.insync.replicas",
    manual_steps: &[STATUS],
    remedy: Remedy::new(
        "read-controller-log",
        "Search the log of {controllers} for \"Renouncing leadership\", and read the exception after it. A restart of \
         a broker doesn't help.",
    )
    .on(Targets::Nobody),
})
.optional()
.symptom_of(&[NO_PADDED_VALUE.outside_gate()]);

/// After a rollback that has only restored the files of the brokers.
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
    because: "Brokers without the migration flag ignore the KRaft controllers, and can't elect one of themselves until \
        /controller is deleted. A broker that starts meanwhile knows no topic.",
    source: "KafkaController.scala; observed on 3.9.2",
    manual_steps: &[CONTROLLER_ZNODE],
    remedy: Remedy::new("finish-rollback", "Finish the rollback with {question}. A restart of a broker doesn't help.")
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
    because: "No metric reveals a broker that doesn't follow the KRaft controllers. Its recent topics are lost \
        when it moves to KRaft.",
    source: "MetadataCache.scala: getRandomAliveBrokerId; observed on 3.9.1 with controllers of an earlier \
        attempt",
    manual_steps: &[CONTROLLER_ZNODE, TO_BROKERS_LOG],
    remedy: CHECK_CONTROLLERS,
})
.optional()
.when(&MIGRATED_AND_ON_ZOOKEEPER)
.symptom_of(&[LEADER_STAYS, CONTROLLER_HAS_MECHANISM, PROTOCOL_ACCEPTED])
.causes(BROKER_NOT_FOLLOWING)
.or_cheaper(|view| any_broker_uses_quorum(view).is_proven(), CHECK_BROKER.cautions(needs_of_controllers))
.never(
    "Don't restart the broker in KRaft mode, because topics that the KRaft controllers don't know would be \
     lost.",
);

const CHECK_CONTROLLERS: Remedy =
    Remedy::new("check-controllers", "Check the log of the active controller for failed connections to {nodes}.")
        .cautions(|view, nodes| {
            let left_over =
                "If the controllers are left over from an earlier attempt, follow {question}, and begin again.";
            let left_over = Caution::repair("set-up-new-controllers", left_over)
                .when(When::ControllersLeftOver)
                .refers_to(Question::gate("rollback"));
            [needs_of_controllers(view, nodes), vec![left_over]].concat()
        });

/// The controllers connect to the brokers for the first time after the metadata migration.
fn needs_of_controllers(view: &ClusterView<'_>, brokers: &[Subject]) -> Vec<Caution> {
    let authorize = "If the log has CLUSTER_AUTHORIZATION_FAILED, add the user of the controllers to super.users of \
        the brokers.";
    let mut cautions = vec![reach_brokers(view, brokers), Caution::repair("authorize-controllers", authorize)];
    if Accepted::by(view, NodeKind::Broker).is_ok() {
        let template =
            "To find a missing login, run {question} with --server-properties on the host of each controller.";
        let question = Question::gate("quorum-provisioned").about_id(None);
        cautions.push(Caution::repair("try-controller-file", template).refers_to(question));
    }
    cautions
}

fn reach_brokers(view: &ClusterView<'_>, brokers: &[Subject]) -> Caution {
    let address = |broker: &Subject| registered_address(view, *broker).or_else(|| inner_address(view, broker.id()?));
    let addresses: Vec<String> = brokers.iter().filter_map(address).map(|address| address.to_string()).collect();
    let addresses = if addresses.is_empty() { "the listener between the brokers".to_owned() } else { join(&addresses) };
    let reach = "Every controller must reach {addresses}, with the TLS settings and the login of this listener.";
    Caution::repair("reach-brokers", reach).with("addresses", addresses)
}

/// The address that the controllers take from the registration of the broker.
fn registered_address(view: &ClusterView<'_>, broker: Subject) -> Option<Endpoint> {
    let name = inter_broker_listener(own_configs(view, broker)?);
    let registration = view.log().ok()?.broker(broker.id()?)?;
    let listener = registration.listeners.iter().find(|listener| listener.name.eq_ignore_ascii_case(name))?;
    Some(listener.endpoint.clone())
}
