//! Each broker lists the other brokers and all topics, because clients find the leaders through these lists.

use crate::facts::brokers::{BROKER_LIST_READ, LISTED_BY_ALL_BROKERS};
use crate::facts::mode::any_in_mode;
use crate::rules::brokers::control::{BROKERS_NOT_COMMANDED, needs_of_controllers};
use crate::rules::brokers::members::CHECK_BROKER;
use crate::rules::brokers::old_metadata::UNLISTED_TOPICS;
use crate::rules::conditions::BROKER_ANSWERS;
use crate::rules::manual_steps::{BROKERS, TO_BROKERS_LOG, TOPICS_LISTED};
use crate::rules::prelude::*;

pub(crate) const BROKER_LISTED: Check = check(Definition {
    id: "broker-listed",
    scope: ExpectedBrokers,
    span: Span::Always,
    assertion: LISTED_BY_ALL_BROKERS.is(true),
    failure: Failure::UnlessOutage(Severity::Error),
    predicate: "are listed by every broker",
    passed: "every broker lists {node}",
    failed: "{node} isn't listed by every broker",
    unknown: "can't tell whether every broker lists {node}",
    because: "A broker that is missing in a list is fenced or not registered, or the network is split.",
    source: "Metadata: Brokers; KRaftMetadataCache.scala lists brokers that are not fenced",
    manual_steps: &[BROKERS],
    remedy: CHECK_BROKER,
})
.start_excuses(Excuse::Failure)
.symptom_of(BROKERS_NOT_COMMANDED);

pub(crate) const BROKER_LISTS_OTHERS: Check = check(Definition {
    id: "broker-lists-others",
    scope: ExpectedBrokers,
    span: Span::Always,
    assertion: BROKER_LIST_READ.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "return the list of brokers",
    passed: "{node} returns the list of brokers",
    failed: "{node} doesn't return the list of brokers",
    unknown: "can't get the list of brokers from {node}",
    because: "An unexpected broker might only be in the list of a single broker, so every list is needed.",
    source: "Metadata: Brokers",
    manual_steps: &[BROKERS],
    remedy: CHECK_BROKER,
})
.start_excuses(Excuse::Doubt)
.symptom_of(BROKERS_NOT_COMMANDED)
.when(&BROKER_ANSWERS);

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
.start_excuses(Excuse::Doubt)
.optional()
.when(&BROKER_ANSWERS)
.symptom_of(BROKERS_NOT_COMMANDED)
.never("Don't create the topics again, and don't restart the broker in KRaft mode.");
