//! A ZooKeeper broker without the migration flag exits if `kafka-storage.sh` has formatted one of its log directories.
//!
//! Only the disk proves that, so the last step of a rollback always names the repair, unless the gate has read the
//! disk. The metadata log knows some of these brokers, but the controllers are gone by then. So the earlier steps warn
//! of them, and the last step takes them from the snapshot in `--since`.

use std::collections::BTreeSet;

use crate::rules::commands::log_directories;
use crate::rules::documentation;
use crate::rules::manual_steps::DIRECTORY_VERSION;
use crate::rules::prelude::*;

/// Part of every advice that formats the disk of a broker. `None` if the cluster can't roll back anyway.
pub(crate) fn effect_on_rollback(view: &ClusterView<'_>) -> Option<Caution> {
    let template = "After the format, a rollback needs an edit of meta.properties on this broker \
        (kraft-check explain rollback).";
    (!view.phase().is_without_zookeeper()).then(|| Caution::effect("format-affects-rollback", template))
}

/// A broker only reads these files at its start, and every mode accepts the result.
pub(crate) fn restore_old_format(directories: &[&str]) -> ToolCommand {
    ToolCommand::local(Tool::Sed)
        .args([
            "-i",
            "-e",
            "s/^version=1$/version=0/",
            "-e",
            "s/^node[.]id=/broker.id=/",
            "--",
        ])
        .args(directories.iter().map(|path| format!("{path}/meta.properties")))
}

/// The caution for a broker that starts without the migration flag.
pub(crate) fn unless_disk_was_read(view: &ClusterView<'_>, id: NodeId) -> Option<Caution> {
    let template = "First run {command} on the host of {nodes}, which only changes a disk that was formatted for KRaft. \
        Such a broker would exit.";
    let caution = Caution::requirement("restore-old-format", "disk-fits", template)
        .about(vec![Subject::Broker(id)])
        .command(restore_old_format(&log_directories(view, id)));
    starts_with_unread_disk(view).then_some(caution)
}

fn starts_with_unread_disk(view: &ClusterView<'_>) -> bool {
    let has_read_disk =
        view.proposal.file_of.is_some() && view.probe.trial.as_ref().is_some_and(|trial| trial.host.is_some());
    view.proposal.mode == Some(Mode::Zookeeper) && !has_read_disk
}

pub(crate) const FORMATTED_DIRECTORIES: Notice = Notice {
    id: "formatted-directories",
    bearing: Bearing::Background,
    find: |_, occasion| {
        let clause = "brokers whose log directories were formatted during the migration need a \
            manual change before the last restart (kraft-check explain rollback)";
        if occasion.nodes.is_empty() {
            warn(clause)
        } else {
            Vec::new()
        }
    },
    meaning: "A broker can't return to ZooKeeper if its log directories were formatted during the \
        migration. Only the disk shows this.",
    manual_steps: &[DIRECTORY_VERSION],
    advice: "Before the last restart of such a broker, change version=1 to version=0 and node.id \
        to broker.id in meta.properties (kraft-check explain rollback).",
    documentation: documentation::MIGRATION,
};

/// A loop logs the warnings, but not the advice.
pub(crate) const DISK_FORMAT_NOT_READ: Notice = Notice {
    id: "disk-format-not-read",
    bearing: Bearing::Requirement("disk-fits"),
    find: |view, _| {
        if !starts_with_unread_disk(view) {
            return Vec::new();
        }
        warn("a broker exits in this step if its disk was formatted for KRaft. Only --server-properties reads disks")
    },
    meaning: "The gate hasn't read the disk of the broker, so it can't tell whether kafka-storage.sh has formatted it.",
    advice: "Run the sed command of the answer before the restart, or pass --server-properties on the broker's host.",
    ..FORMATTED_DIRECTORIES
};

pub(crate) const BROKER_FORMATTED: Notice = Notice {
    id: "broker-formatted",
    bearing: Bearing::Effect,
    find: |view, _| {
        let formatted = view.known_brokers.iter().filter(|id| is_formatted(view, **id));
        let brokers: Vec<Subject> = formatted.copied().map(Subject::Broker).collect();
        if brokers.is_empty() {
            return Vec::new();
        }
        warn(format!(
            "a log directory of {} was formatted for KRaft, so pass --server-properties in the last step",
            list(&brokers)
        ))
    },
    meaning: "This broker has registered in KRaft mode with a new log directory. With that format, it would exit in the \
        last step of a rollback.",
    advice: "In the last step, run the gate with --server-properties on the host of this broker. It prints the repair.",
    ..FORMATTED_DIRECTORIES
};

fn is_formatted(view: &ClusterView<'_>, id: NodeId) -> bool {
    view.log_shows(|log| log.records.new_disks_in_kraft.contains(&id))
        .is_proven()
}

/// The brokers of a snapshot, except those whose disks it shows as formatted. `None` if it has no broker.
pub(crate) fn brokers_with_old_disks(snapshot: &Snapshot) -> Option<BTreeSet<NodeId>> {
    let view = ClusterView::latest(snapshot);
    let brokers = view.known_brokers.iter().copied();
    (!view.known_brokers.is_empty()).then(|| brokers.filter(|id| !is_formatted(&view, *id)).collect())
}

pub(crate) const NEW_DISK_CHECKED: Check = check(Definition {
    id: "new-disk-checked",
    scope: Scope::ExpectedBrokers,
    span: Span::Only(Moment::Start),
    assertion: HAS_NEW_DISK.is(false),
    failure: Failure::Blocker(Severity::Error),
    predicate: "aren't known to have a new disk",
    passed: "{node} isn't known to have a new disk",
    failed: "{node} has a new disk, and would exit if that disk still has the format for KRaft",
    unknown: "can't tell whether {node} has a new disk",
    because: "A ZooKeeper broker without the migration flag refuses a log directory that kafka-storage.sh has formatted.",
    source: "RegisterBrokerRecord: LogDirs; observed on 3.9.2: Found unexpected version in meta.properties",
    manual_steps: &[DIRECTORY_VERSION],
    remedy: Remedy::new("check-new-disk", "Run {question} on the host of {nodes}, which prints the repair.")
        .refers_to(|node| Question { needs_file: true, ..Question::gate("rollback").about_id(node) }),
})
.when(&applies("to the last restart of the broker in the question, without its disk", |view, node| {
    let stop = &view.proposal.stop;
    let is_named = !stop.is_in_turn() && stop.restarts(broker_id(node)?);
    measured(is_named && starts_with_unread_disk(view), None)
}))
.acceptable(Risk::of_failure(Loss::Data,
    "Make sure that each meta.properties of the broker has version=0 and broker.id.",
));

/// Whether the disk is formatted according to the metadata log or `--since`, or the broker is newer than that snapshot.
const HAS_NEW_DISK: Signal<bool> = signal("new disk", |view, node| {
    let id = broker_id(node)?;
    let is_new = view
        .declared
        .old_disks
        .as_ref()
        .is_some_and(|brokers| !brokers.contains(&id));
    measured(is_new || is_formatted(view, id), None)
});
