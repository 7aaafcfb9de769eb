//! The ACLs and the passwords of the cluster survive the migration.

use crate::checks::conditions::CONFIGURATION_REPORTED;
use crate::checks::manual_steps::CONTROLLER_CONFIGURATION;
use crate::checks::remedies::{Pace, Remedy};
use crate::checks::scope::Scope::Controllers;
use crate::checks::{Check, Definition, Failure, Severity, check};
use crate::signals::configuration::HAS_AUTHORIZER_OF_BROKERS;

pub(crate) const CONTROLLER_HAS_AUTHORIZER: Check = check(Definition {
    id: "controller-has-authorizer",
    scope: Controllers,
    assertion: HAS_AUTHORIZER_OF_BROKERS.is(true),
    failure: Failure::Blocker(Severity::Error),
    predicate: "have an authorizer if the brokers have one",
    passed: "{node} has an authorizer if the brokers have one",
    failed: "{node} has no authorizer, but the brokers have one",
    unknown: "can't read authorizer.class.name of {node}",
    because: "After the migration, the controllers manage the ACLs.",
    source: "AclControlManager.java; KafkaConfig.scala",
    manual_steps: &[CONTROLLER_CONFIGURATION],
    remedy: Remedy::new(
        "add-authorizer",
        "Set authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer and super.users on \
         {nodes}. Then {restart}. Otherwise, every change of an ACL fails \
         after the migration: Security features are disabled.",
    )
    .stops(Pace::LeaderLast),
})
.when(&CONFIGURATION_REPORTED);
