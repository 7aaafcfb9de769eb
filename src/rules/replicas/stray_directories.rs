//! Directories of partitions that a ZooKeeper broker no longer has, such as those of a topic deleted while it was down.

use crate::facts::brokers::REPORTED_CONTROLLER;
use crate::facts::values::ReportedController;
use crate::facts::view::earlier;
use crate::rules::brokers::old_metadata::{UNLISTED_TOPICS, has_old_metadata, lacks_partitions};
use crate::rules::conditions::{BROKER_ANSWERS, MIGRATED_AND_ON_ZOOKEEPER};
use crate::rules::prelude::*;

pub(crate) const NO_STRAY_DIRECTORY: Check = check(Definition {
    id: "no-stray-directory",
    scope: ExpectedBrokers,
    span: Span::Only(Moment::Entry),
    assertion: STRAY_DIRECTORIES.at_most(0),
    failure: Failure::Blocker(Severity::Error),
    predicate: "have no directories of former partitions",
    passed: "{node} reports no directory of a former partition",
    failed: "{node} has directories of former partitions, which can stop its replication[: {value}]{examples}",
    unknown: "can't tell whether {node} has directories of former partitions",
    because: "If such a directory has no topic id, the broker rejects the list of its partitions \
        from the KRaft controllers. Its replicas then stay out of sync or offline.",
    source: "KAFKA-21022; LogManager.scala: findStrayReplicas; DescribeLogDirs: OffsetLag; observed on 3.9.2",
    manual_steps: &[TOPIC_ID],
    remedy: Remedy::new(
        "move-stray-directories",
        "Restart {nodes}{in_turn}. While a broker is stopped, move these directories out of its \
         log directory, and keep them.",
    )
    .stops(Pace::InTurn)
    .cautions(cautions),
})
.start_excuses(Excuse::Doubt)
.optional()
.when(&BROKER_ANSWERS)
.never("Don't move a directory while its broker is running.")
.acceptable(Risk::in_remedy(Loss::Data, Covers::Both))
.protects(&[Change::BeginsMigration]);

/// A broker that has accepted the list of its partitions has renamed all other directories.
pub(crate) const STRAYS_RENAMED: Check = Check {
    id: "stray-directories-renamed",
    span: Span::Always,
    assertion: LASTING_STRAYS.at_most(0),
    failed: "{node} still has directories of former partitions, so it probably rejects the \
        controllers' commands[: {value}]{examples}",
    ..NO_STRAY_DIRECTORY.when(&RENAMES_STRAYS)
};

static RENAMES_STRAYS: Condition = applies(
    "to brokers in migration mode that follow the KRaft controllers, from Kafka 3.7 on",
    |view, subject| {
        let releases = view.node(subject).ok().and_then(|node| node.versions()?.releases());
        let follows = REPORTED_CONTROLLER
            .is(ReportedController::AnyBroker)
            .holds(view, subject);
        let is_migrated = (MIGRATED_AND_ON_ZOOKEEPER.holds)(view, subject);
        let is_commanded = all([is_migrated, follows]).is_ok_and(|it| it.value);
        measured(
            is_commanded && releases.is_some_and(|(oldest, _)| oldest.minor() >= (3, 7)),
            None,
        )
    },
);

const TOPIC_ID: &ManualStep = &ManualStep {
    command: "cat $DATA/TOPIC-PARTITION/partition.metadata",
    shows: "A directory with this file is harmless. Kafka renames it to *-stray after the metadata migration.",
};

/// Counts every directory of a former partition, because no request shows whether a directory has a topic id.
const STRAY_DIRECTORIES: Signal<u64> = signal("number of directories of former partitions", |view, subject| {
    let node = view.node(subject)?;
    let (log_dirs, evidence) = read_response(node, &node.log_dirs, "DescribeLogDirs", "OffsetLag")?;
    // A broker that has missed a partition would take its own replica for a stray. `broker-gets-metadata` reports it.
    if !log_dirs.strays.is_empty() && has_old_metadata(view, broker_id(subject)?)? {
        return measured(0, evidence);
    }
    Ok(Measurement::count(&log_dirs.strays, evidence).with_topics(log_dirs.strays.iter().map(|it| it.topic.clone())))
});

/// The KRaft controllers can send a starting broker the list of brokers before the partitions. Its own replicas look
/// like strays in between, so the broker must already have known the partitions in the earlier probe.
const LASTING_STRAYS: Signal<u64> = signal("number of directories of former partitions", |view, subject| {
    let strays = STRAY_DIRECTORIES.read(view, subject)?;
    if strays.value == 0 {
        return Ok(strays);
    }
    let earlier = earlier(view)?;
    let before = earlier.node(subject)?;
    let (log_dirs, _) = read_response(before, &before.log_dirs, "DescribeLogDirs", "OffsetLag")?;
    let lists_no_topic = UNLISTED_TOPICS
        .satisfies(view, subject, |count| count.value > 0)
        .is_proven();
    let mut present = view.node(subject)?.log_dirs.result.iter().flat_map(|it| &it.strays);
    let is_lasting = present.any(|directory| log_dirs.strays.contains(directory));
    if !is_lasting || lacks_partitions(earlier, broker_id(subject)?) || lists_no_topic {
        let reason = "the broker may not have known its partitions yet";
        return unknown(ErrorKind::NotConfirmed, reason, strays.evidence);
    }
    Ok(strays)
});

fn cautions(view: &ClusterView<'_>, brokers: &[Subject]) -> Vec<Caution> {
    let list = |broker: &Subject| {
        let strays = &view.node(*broker).ok()?.log_dirs.result.as_ref().ok()?.strays;
        let paths: Vec<String> = strays.iter().map(ToString::to_string).collect();
        let caution = Caution::repair("stray-directories", "Move these on {broker}: {paths}.");
        Some(
            caution
                .with("broker", broker.to_string())
                .with("paths", paths.join(", ")),
        )
    };
    let harmless = "If each of them has the file partition.metadata, add --accept no-stray-directory instead.";
    let order = Caution::repair(
        "any-order",
        "If the gate of one broker is closed, begin with another broker.",
    );
    let order = (brokers.len() > 1).then_some(order);
    brokers
        .iter()
        .filter_map(list)
        .chain(order)
        .chain([Caution::repair("accept-stray-directories", harmless)])
        .collect()
}
