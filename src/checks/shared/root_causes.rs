//! The checks whose failure makes replicas fall behind, and brokers disappear from the lists of the others.

use crate::checks::conditions::MIGRATED_AND_ON_ZOOKEEPER;
use crate::checks::manual_steps::{CONTROLLER_ZNODE, TO_BROKERS_LOG};
use crate::checks::scope::Scope::ExpectedBrokers;
use crate::checks::shared::ZOOKEEPER_RUNS;
use crate::checks::shared::causes::{BROKER_NOT_FOLLOWING, any_broker_uses_quorum};
use crate::checks::{Check, Definition, Failure, Severity, check};
use crate::probe::certificates::inter_broker_listener;
use crate::remedies::Remedy;
use crate::remedies::caution::{Caution, When};
use crate::remedies::config_changes::own_configs;
use crate::remedies::shared::CHECK_BROKER;
use crate::signals::brokers::REPORTED_CONTROLLER;
use crate::signals::subject::{Subject, join};
use crate::signals::values::ReportedController;
use crate::signals::view::ClusterView;

/// Without a controller that commands them, the brokers learn nothing about each other or about new leaders.
pub(crate) static BROKERS_NOT_COMMANDED: &[Check] = &[BROKER_FOLLOWS_QUORUM, ZOOKEEPER_RUNS];

pub(crate) const BROKER_FOLLOWS_QUORUM: Check = check(Definition {
    id: "broker-follows-quorum",
    scope: ExpectedBrokers,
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
.causes(BROKER_NOT_FOLLOWING)
.or_cheaper(any_broker_uses_quorum, CHECK_BROKER.cautions(needs_of_controllers))
.never(
    "Don't restart the broker in KRaft mode, because topics that the KRaft controllers don't know would be \
     lost.",
);

const CHECK_CONTROLLERS: Remedy =
    Remedy::new("check-controllers", "Check the log of the active controller for failed connections to {nodes}.")
        .cautions(|view, nodes| {
            let left_over = "If the controllers are left over from an earlier attempt, set up new ones.";
            let left_over = Caution::new("set-up-new-controllers", left_over).when(When::ControllersLeftOver);
            [needs_of_controllers(view, nodes), vec![left_over]].concat()
        });

/// The controllers connect to the brokers for the first time after the metadata migration.
fn needs_of_controllers(view: &ClusterView<'_>, brokers: &[Subject]) -> Vec<Caution> {
    let addresses: Vec<String> = brokers.iter().filter_map(|broker| inter_broker_address(view, *broker)).collect();
    let addresses = if addresses.is_empty() { "the listener between the brokers".to_owned() } else { join(&addresses) };
    let reach = "Every controller must reach {addresses}, with the TLS settings and the login of this listener.";
    let authorize = "If the log has CLUSTER_AUTHORIZATION_FAILED, add the user of the controllers to super.users of \
        the brokers.";
    vec![
        Caution::new("reach-brokers", reach).with("addresses", addresses),
        Caution::new("authorize-controllers", authorize),
    ]
}

/// The address that the controllers take from the registration of the broker.
fn inter_broker_address(view: &ClusterView<'_>, broker: Subject) -> Option<String> {
    let name = inter_broker_listener(own_configs(view, broker)?);
    let registration = view.log().ok()?.broker(broker.id()?)?;
    let listener = registration.listeners.iter().find(|listener| listener.name.eq_ignore_ascii_case(name))?;
    Some(listener.endpoint.to_string())
}
