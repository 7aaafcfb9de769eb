//! This user sees all topics. Kafka silently leaves out the others, together with their problems.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::facts::migration_state::migration_state;
use crate::facts::outages::lone_rejection_of_broker;
use crate::facts::view::earlier;
use crate::probe::snapshot::Gauge;
use crate::rules::manual_steps::{GAUGES, TOPICS_LISTED};
use crate::rules::prelude::*;
use crate::rules::topics::reported::{most_topics, reported_topics, topics_evidence};

const GRANT_DESCRIBE: &str = "Grant this user the permission Describe on all topics.";

pub(crate) const USER_SEES_TOPICS: Check = check(Definition {
    id: "topics-shown",
    scope: Cluster,
    span: Span::Always,
    assertion: TOPICS_SHOWN.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "shows topics to this user",
    passed: "this user sees the topics",
    failed: "this user doesn't see any topic",
    unknown: "can't check the topics",
    because: "Kafka silently leaves out topics that a user isn't allowed to describe, so problems stay hidden.",
    source: "KafkaApis.scala: handleTopicMetadataRequest filters by Describe",
    manual_steps: &[TOPICS_LISTED],
    remedy: Remedy::new("grant-describe", GRANT_DESCRIBE),
})
.start_excuses(Excuse::Doubt);

/// Whether this user sees at least one topic. It is also true if the cluster has no topics.
pub const TOPICS_SHOWN: Signal<bool> = signal("topic list", |view, _| {
    let (count, node) = most_topics(view)?;
    let evidence = topics_evidence(node);
    // The log directories list the topics that this user isn't allowed to see.
    let hides_nothing = node
        .topics
        .result
        .as_ref()
        .is_ok_and(|it| it.hidden.as_ref().is_some_and(Vec::is_empty));
    let has_no_replicas = || hides_nothing && all_log_dirs_read(view).is_ok();
    let has_no_topics = || topic_count(view).map_or_else(|_| has_no_replicas(), |total| total.value == 0);
    if count > 0 || has_no_topics() || node.has_no_authorizer() {
        return measured(true, evidence);
    }
    unknown(
        ErrorKind::NotShown,
        "the cluster has no topics, or this user lacks Describe on all topics",
        evidence,
    )
});

/// Every broker that responds has listed its topics. A broker that rejects every login needs its restart as much as one
/// that hangs, so it is left out of the question about that restart.
fn all_log_dirs_read(view: &ClusterView<'_>) -> SignalResult<bool> {
    let read = |node: &Node| {
        let (_, evidence) = read_response(node, &node.log_dirs, "DescribeLogDirs", "Topics")?;
        measured(true, evidence)
    };
    let stopping = view.proposal.stop.ids().into_iter();
    let rejecting = stopping.filter(|id| lone_rejection_of_broker(view, *id).is_some());
    let excused = rejecting
        .filter_map(|id| Some(&view.broker(id).ok()?.0.endpoint))
        .collect::<Vec<_>>();
    let counts = |node: &&Node| node.responds() && !excused.contains(&&node.endpoint);
    all(view.brokers().filter(counts).map(read))
}

fn topic_count(view: &ClusterView<'_>) -> SignalResult<u64> {
    let state = migration_state(view)?;
    if state.value < ZkMigrationState::Migration {
        let message = "controllers don't count topics before the metadata migration";
        return unknown(ErrorKind::NotLoaded, message, state.evidence);
    }
    view.leader_gauge(Gauge::GlobalTopicCount)
}

pub(crate) const USER_SEES_ALL_TOPICS: Check = check(Definition {
    id: "all-topics-shown",
    scope: Cluster,
    span: Span::Always,
    assertion: ALL_TOPICS_SHOWN.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "shows all topics to this user",
    passed: "this user sees all topics",
    failed: "this user doesn't see all topics",
    unknown: "can't check all topics",
    because: "Topics that this user isn't allowed to describe can have problems that stay hidden.",
    source: "KafkaApis.scala: handleTopicMetadataRequest; DescribeLogDirs lists every topic; \
        ControllerMetadataMetrics.java: GlobalTopicCount",
    manual_steps: &[TOPICS_LISTED, GAUGES],
    remedy: Remedy::new("grant-describe", GRANT_DESCRIBE),
})
.start_excuses(Excuse::Doubt)
.when(&TOPICS_COMPARED);

/// This signal is never false. If topics are missing, the result is unknown.
pub const ALL_TOPICS_SHOWN: Signal<bool> = signal("complete topic list", |view, _| {
    let (_, node) = most_topics(view)?;
    let evidence = topics_evidence(node);
    if let Some(message) = missing_topics(view) {
        // A topic that has just been deleted can still be in a log directory.
        earlier(view)?;
        return unknown(ErrorKind::Denied, message, evidence);
    }
    let is_complete = node.has_no_authorizer() || topic_count(view).is_ok();
    if is_complete {
        measured(true, evidence)
    } else {
        all_log_dirs_read(view)
    }
});

/// Describes the topics that this user isn't allowed to see. `None` if no hidden topic was found.
pub(crate) fn missing_topics(view: &ClusterView<'_>) -> Option<String> {
    if most_topics(view).ok()?.1.has_no_authorizer() {
        return None;
    }
    hidden_topics(view).or_else(|| {
        // A topic can be deleted between the metrics and the list, so the lower difference of both probes counts.
        let before = view.earlier.as_deref().and_then(uncounted_topics);
        let hidden = uncounted_topics(view)?.min(before.unwrap_or(u64::MAX));
        (hidden > 0).then(|| format!("this user lacks Describe on {hidden} topics"))
    })
}

fn uncounted_topics(view: &ClusterView<'_>) -> Option<u64> {
    let (listed, _) = most_topics(view).ok()?;
    Some(topic_count(view).ok()?.value.saturating_sub(listed.into()))
}

/// Topics that neither probe has shown, although a broker has replicas of them.
fn hidden_topics(view: &ClusterView<'_>) -> Option<String> {
    let hidden_in = |view: &ClusterView<'_>| -> Option<BTreeSet<Arc<str>>> {
        let topics = reported_topics(view).0.into_iter();
        let topics = topics.filter_map(|(_, topics)| Some(topics.hidden.as_ref()?.iter().cloned().collect()));
        topics.reduce(|one: BTreeSet<Arc<str>>, other| &one & &other)
    };
    let hidden = hidden_in(view)?;
    let before = view.earlier.as_ref().and_then(|earlier| hidden_in(earlier));
    let hidden = before.map_or_else(|| hidden.clone(), |before| &hidden & &before);
    let first = hidden.first()?;
    let others = if hidden.len() > 1 {
        format!(" and {} others", hidden.len() - 1)
    } else {
        String::new()
    };
    Some(format!("this user lacks Describe on topic {first}{others}"))
}

/// A recording can be older than the request for log directories. Then only `GlobalTopicCount` reveals hidden topics.
pub(crate) static TOPICS_COMPARED: Condition = applies(
    "if the brokers or controllers report how many topics exist",
    |view, subject| {
        let is_asked = view.brokers().any(|node| !node.log_dirs.was_skipped());
        measured(is_asked || TOPIC_COUNT.read(view, subject).is_ok(), None)
    },
);

/// The controllers only count topics after the metadata migration.
pub const TOPIC_COUNT: Signal<u64> = signal("GlobalTopicCount", |view, _| topic_count(view));
