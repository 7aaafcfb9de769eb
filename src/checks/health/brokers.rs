//! The brokers run, and know each other.

use crate::checks::certificates::CERTIFICATES_VALID;
use crate::checks::epochs::{CONTROLLER_EPOCH_FITS, CONTROLLER_IS_OBEYED, LEADER_OBEYS};
use crate::checks::manual_steps::BROKERS;
use crate::checks::remedies::shared::{CHECK_BROKER, START_NODE};
use crate::checks::scope::Scope::ExpectedBrokers;
use crate::checks::shared::root_causes::{
    BROKER_ADDRESS_WORKS, BROKER_GETS_METADATA, BROKERS_NOT_COMMANDED, CLUSTER_HAS_CONTROLLER,
};
use crate::checks::shared::{BROKER_IN_EXPECTED_CLUSTER, BROKER_LISTS_OTHERS, BROKERS_KNOWN, NO_UNEXPECTED_BROKER};
use crate::checks::span::Span;
use crate::checks::stray_directories::STRAYS_RENAMED;
use crate::checks::{Check, Definition, Failure, Severity, check};
use crate::facts::brokers::{ANSWERS_AS_BROKER, LISTED_BY_ALL_BROKERS};

pub(crate) const BROKER_RESPONDS: Check = check(Definition {
    id: "broker-answers",
    scope: ExpectedBrokers,
    span: Span::Always,
    assertion: ANSWERS_AS_BROKER.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "respond",
    passed: "{node} responds",
    failed: "{node} doesn't respond",
    unknown: "can't connect to {node}",
    because: "A step of the migration that starts while a broker is down can be impossible to undo.",
    source: "ApiVersions",
    manual_steps: &[BROKERS],
    remedy: START_NODE,
});

pub(super) static CHECKS: &[Check] = &[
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

const BROKER_LISTED: Check = check(Definition {
    id: "broker-listed",
    scope: ExpectedBrokers,
    span: Span::Always,
    assertion: LISTED_BY_ALL_BROKERS.is(true),
    failure: Failure::Symptom(Severity::Error),
    predicate: "are listed by every broker",
    passed: "every broker lists {node}",
    failed: "{node} isn't listed by every broker",
    unknown: "can't tell whether every broker lists {node}",
    because: "A broker that is missing in a list is fenced or not registered, or the network is split.",
    source: "Metadata: Brokers; KRaftMetadataCache.scala lists brokers that are not fenced",
    manual_steps: &[BROKERS],
    remedy: CHECK_BROKER,
})
.symptom_of(BROKERS_NOT_COMMANDED);
