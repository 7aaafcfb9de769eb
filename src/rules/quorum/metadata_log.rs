//! The controllers have all metadata, and the brokers apply it.

use crate::facts::brokers;
use crate::facts::cluster::CLUSTER_MATCH;
use crate::facts::mode::{BROKER_MODE, reports_kraft};
use crate::facts::values::ClusterMatch;
use crate::facts::view::earlier;
use crate::facts::zookeeper::MIGRATION_ZNODE_LEFT;
use crate::rules::brokers::members::CHECK_BROKER;
use crate::rules::conditions::BROKER_ANSWERS;
use crate::rules::manual_steps::{REPLICATION, STATUS, TOPICS_LISTED};
use crate::rules::prelude::*;
use crate::rules::topics::reported::reported_topics;

/// How many records of the first probe a broker may still lack in the second, about a second later. Brokers are always
/// one or two records behind, and an idle quorum writes two records per second.
pub const APPLIED_LATE_MAX: u64 = 2;

pub(crate) const BROKER_APPLIES_METADATA: Check = check(Definition {
    id: "broker-applies-metadata",
    scope: ExpectedBrokers,
    span: Span::Always,
    assertion: METADATA_LAG.at_most(APPLIED_LATE_MAX),
    failure: Failure::Problem(Severity::Error),
    predicate: "have up-to-date metadata",
    passed: "{node} has up-to-date metadata",
    failed: "{node} is {value} metadata records behind the controllers",
    unknown: "can't tell whether {node} has up-to-date metadata",
    because: "A broker that no longer applies the metadata log sends clients to the wrong partition leaders.",
    source: "ApiVersions: FinalizedFeaturesEpoch of a KRaft broker is what it serves from, \
        KRaftMetadataCache.scala; DescribeQuorum: HighWatermark",
    manual_steps: &[REPLICATION],
    remedy: CHECK_BROKER,
})
.start_excuses(Excuse::Doubt)
.optional()
.when(&BROKER_ANSWERS)
.never("Don't restart another broker before this one has up-to-date metadata.");

/// Records committed in the first probe, at least a second ago, that the broker hasn't applied in the second.
/// The high watermark never decreases, even with a new leader. A broker that has applied at least as many between
/// the probes keeps up with a stream of changes.
pub const METADATA_LAG: Signal<u64> = signal(
    "number of metadata records not applied after a second",
    |view, subject| {
        let id = broker_id(subject)?;
        let applied = brokers::applied(view, id)?;
        let behind = brokers::behind(view.live_leader()?.quorum_info.high_watermark, applied.value);
        if view.earlier.is_none() && behind <= APPLIED_LATE_MAX + written_between(view, id)? {
            return measured(behind.min(APPLIED_LATE_MAX), applied.evidence);
        }
        let earlier = earlier(view)?;
        let late = brokers::behind(earlier.live_leader()?.quorum_info.high_watermark, applied.value);
        let advance = brokers::applied(earlier, id).map_or(0, |before| applied.value.saturating_sub(before.value));
        let keeps_up = u64::try_from(advance).is_ok_and(|advance| advance >= late);
        measured(
            if keeps_up { late.min(APPLIED_LATE_MAX) } else { late },
            applied.evidence,
        )
    },
);

/// How many records an idle quorum has written between the responses of this broker and of the leader. In a distant
/// cluster, they are several round trips apart.
fn written_between(view: &ClusterView<'_>, broker: NodeId) -> Known<u64> {
    /// The default of `metadata.max.idle.interval.ms`.
    const IDLE_INTERVAL_MS: u64 = 500;
    /// A longer gap has another cause than distance, so a second probe decides.
    const GAP_MAX_MS: u64 = 3_000;
    let gap = view
        .broker(broker)?
        .0
        .api_versions
        .at
        .0
        .abs_diff(view.live_leader()?.node.quorum.at.0);
    Ok((gap.min(GAP_MAX_MS) + IDLE_INTERVAL_MS * 4 / 5) / IDLE_INTERVAL_MS)
}

pub(crate) const CONTROLLERS_HAVE_METADATA: Check = check(Definition {
    id: "controllers-have-metadata",
    scope: Quorum,
    span: Span::Always,
    assertion: METADATA_EXISTS.is(true),
    failure: Failure::Problem(Severity::Critical),
    predicate: "has the metadata of the brokers",
    passed: "the controllers have the metadata of the brokers",
    failed: "the controllers have no metadata, because no broker has ever registered",
    unknown: "can't tell whether the controllers have metadata",
    because: "With formatted controllers, no topic exists any more. Brokers up to Kafka 3.6 delete \
        all their replicas, and later ones rename them to *-stray.",
    source: "KAFKA-14205; KAFKA-14616; observed on 3.9.1: all partitions end in -stray",
    manual_steps: &[REPLICATION],
    remedy: Remedy::new(
        "restore-or-begin",
        "If this cluster has data, don't start any broker. Restore the disk of a controller first \
         (kraft-check explain controllers).",
    )
    .when(When::ClusterHasData)
    .cautions(|_, _| {
        vec![Caution::repair("start-brokers", "If the cluster is new, start the brokers.").when(When::Otherwise)]
    }),
})
.optional()
.never("Don't start a broker with data before the controllers have their metadata again.");

/// Formatted controllers have an empty log. A broker that registers with them drops all its replicas.
pub const METADATA_EXISTS: Signal<bool> = signal("registered brokers", |view, _| {
    let log = view.log()?;
    let mut brokers = view.probe.nodes_of(NodeKind::Broker).peekable();
    let are_down = brokers.peek().is_some() && brokers.all(|node| !node.responds());
    // Before the first migration, ZooKeeper has the metadata.
    let is_in_zookeeper =
        || log.records.awaits_migration() && MIGRATION_ZNODE_LEFT.truth(view, Subject::Quorum).is_ruled_out();
    measured(
        !(log.is_new() && are_down) || is_in_zookeeper(),
        log.evidence("RegisterBrokerRecord"),
    )
});

pub(crate) const NO_LOST_TOPICS: Check = check(Definition {
    id: "no-lost-topics",
    scope: Quorum,
    span: Span::Always,
    assertion: TOPICS_ONLY_ON_BROKERS.at_most(0),
    failure: Failure::Blocker(Severity::Critical),
    predicate: "has the topics of the brokers",
    passed: "the controllers have the topics of the brokers",
    failed: "the controllers have lost all metadata[. Topics that only the running brokers still know: {value}]",
    unknown: "can't tell whether the controllers have the topics of the brokers",
    because: "The controllers have started with empty disks. A broker that restarts deletes all \
        its replicas, or renames them to *-stray from Kafka 3.7 on.",
    source: "KAFKA-14205; observed on 3.9.2: no broker is registered, but the brokers list topics",
    manual_steps: &[REPLICATION, TOPICS_LISTED],
    remedy: RESTORE_METADATA,
})
.optional()
.never("Don't create topics, and don't delete any data.");

/// A KRaft broker registers before it opens its port. It keeps its topics in memory, and ignores a leader with a lower
/// epoch.
pub const TOPICS_ONLY_ON_BROKERS: Signal<u64> = signal("topics that only the brokers have", |view, _| {
    let leader = view.live_leader()?;
    let is_detached =
        |node: &Node| reports_kraft(node).is_proven() && node.own_id().is_some_and(|id| !leader.is_followed_by(id));
    let detached = reported_topics(view)
        .0
        .into_iter()
        .filter(|(node, _)| is_detached(node));
    let Some(topics) = detached.map(|(_, topics)| topics.topics).max() else {
        return measured(0, leader.evidence("Observers"));
    };
    let log = view.log()?;
    measured(
        if log.is_new() { topics.into() } else { 0 },
        log.evidence("RegisterBrokerRecord"),
    )
});

pub(crate) const RESTORE_METADATA: Remedy = Remedy::new(
    "restore-metadata",
    "Stop all automation, and don't restart any broker. Restore the controllers from the most \
     recent metadata log (kraft-check explain controllers).",
)
.cautions(|_, _| {
    vec![Caution::effect(
        "keep-stray-directories",
        "Don't delete directories that end in -stray or -delete.",
    )]
});

pub(crate) const NO_LOST_METADATA: Check = check(Definition {
    id: "no-lost-metadata",
    scope: ExpectedBrokers,
    span: Span::Always,
    assertion: LOST_RECORDS.at_most(0),
    failure: Failure::Blocker(Severity::Critical),
    predicate: "have no metadata that the controllers have lost",
    passed: "the controllers have all metadata of {node}",
    failed: "the controllers have lost {value} metadata records that {node} has applied",
    unknown: "can't tell whether the controllers have all metadata of {node}",
    because: "A majority of the controllers started with empty or old data, and elected a leader. \
        Topics and configurations can be missing.",
    source: "observed on 3.9.1: brokers stop with The leader requested truncation below the \
        current high watermark",
    manual_steps: &[REPLICATION, STATUS],
    remedy: RESTORE_METADATA,
})
.start_excuses(Excuse::Doubt)
.optional()
.when(&USES_QUORUM)
.never("Don't format another controller, and don't delete any data.");

/// Records that a broker had applied in the first probe, but that the quorum doesn't have in the second. Committed
/// records are never lost, unless controllers lost their data.
pub const LOST_RECORDS: Signal<u64> = signal(
    "number of applied metadata records that the controllers have lost",
    |view, subject| {
        let id = broker_id(subject)?;
        let last_offset = view.live_leader()?.quorum_info.high_watermark.saturating_sub(1);
        let lost = |applied: i64| u64::try_from(applied.saturating_sub(last_offset)).unwrap_or(0);
        let applied = brokers::applied(view, id)?;
        // The quorum can write some records between the two responses.
        if view.earlier.is_none() && lost(applied.value) <= APPLIED_LATE_MAX + written_between(view, id)? {
            return measured(0, applied.evidence);
        }
        let applied = brokers::applied(earlier(view)?, id)?;
        measured(lost(applied.value), applied.evidence)
    },
);

/// The offset of a broker can only be compared with the quorum if both belong to the same metadata log.
pub(crate) static USES_QUORUM: Condition = Condition {
    // `broker-answers` and `same-cluster` report why the condition is unknown.
    is_reported_elsewhere: true,
    ..applies(
        "to KRaft brokers, if brokers and controllers belong to the same cluster",
        |view, subject| {
            all([
                BROKER_MODE.is(BrokerMode::Kraft).holds(view, subject),
                CLUSTER_MATCH.is(ClusterMatch::Same).holds(view, subject),
            ])
        },
    )
};
