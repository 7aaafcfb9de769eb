//! The log directories of the brokers work, and have free space. Brokers report that space from Kafka 3.3 on (KIP-827).

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use crate::probe::snapshot::Disk;
use crate::rules::documentation;
use crate::rules::manual_steps::LOG_DIRS;
use crate::rules::prelude::*;
use crate::rules::topics::reported::no_broker_queried;

/// The free space that a disk should keep: a few segments of Kafka's default size.
const RESERVE_BYTES: u64 = 5_000_000_000;

pub(crate) const DISK_ALMOST_FULL: Notice = Notice {
    id: "disk-almost-full",
    bearing: Bearing::Effect,
    find: |view, _| {
        let disks: BTreeMap<_, _> = almost_full(view)
            .map(|(id, disk)| ((disk.usable, id, &disk.path), disk))
            .collect();
        let brokers: BTreeSet<Subject> = disks.keys().map(|(_, id, _)| Subject::Broker(*id)).collect();
        let Some(((_, id, _), fullest)) = disks.first_key_value() else {
            return Vec::new();
        };
        let others: Vec<Subject> = brokers
            .into_iter()
            .filter(|other| *other != Subject::Broker(*id))
            .collect();
        let others = if others.is_empty() {
            String::new()
        } else {
            format!(". Also almost full: {}", list(&others))
        };
        let clause = format!(
            "broker {id} has only {}. Free some space, because a full disk stops it{others}",
            free_space(fullest)
        );
        vec![WarningText::new(Some(Subject::Broker(*id)), clause)]
    },
    meaning: "A log directory has less than 2% of its disk free, or less than both 10% and 5 GB. \
        If the disk fills up, Kafka stops using the directory. Without another directory, the \
        broker exits, also after its next start.",
    manual_steps: &[FREE_SPACE],
    advice: "Enlarge the disk, lower the retention of large topics, or move replicas to other \
        brokers. Don't delete Kafka's files by hand.",
    documentation: documentation::MONITORING,
};

pub(crate) fn almost_full<'a>(view: &ClusterView<'a>) -> impl Iterator<Item = (NodeId, &'a Disk)> {
    let brokers = view
        .index
        .brokers
        .iter()
        .flat_map(|(id, nodes)| nodes.iter().map(|node| (*id, *node)));
    let disks = brokers.flat_map(|(id, node)| {
        node.log_dirs
            .result
            .iter()
            .flat_map(|it| &it.disks)
            .map(move |it| (id, it))
    });
    disks.filter(|(_, disk)| disk.usable < reserve(disk))
}

/// With less free space, a disk is almost full: 5 GB, but at least 2% and at most 10% of the disk. A fixed 10% would
/// be reached on many laptops and CI machines, whose disks Kafka shares with other data.
pub(crate) fn reserve(disk: &Disk) -> u64 {
    RESERVE_BYTES.clamp(disk.total / 50, disk.total / 10)
}

/// Describes the free space, for example as `1.8 MB of 40 MB free in /data`.
pub(crate) fn free_space(Disk { path, total, usable }: &Disk) -> String {
    format!("{} of {} free in {path}", Size(*usable), Size(*total))
}

/// A number of bytes, printed with a decimal unit.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Size(pub(crate) u64);

impl fmt::Display for Size {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let units = [
            (1_000_000_000_000, "TB"),
            (1_000_000_000, "GB"),
            (1_000_000, "MB"),
            (1_000, "kB"),
        ];
        let (factor, unit) = units
            .into_iter()
            .find(|(factor, _)| self.0 >= *factor)
            .unwrap_or((1, "bytes"));
        match (self.0 / factor, self.0 % factor * 10 / factor) {
            (whole @ ..10, tenths @ 1..) => write!(f, "{whole}.{tenths} {unit}"),
            (whole, _) => write!(f, "{whole} {unit}"),
        }
    }
}

pub(crate) const FREE_SPACE: &ManualStep = &ManualStep {
    command: "df -h $DATA",
    shows: "Shows the free space of a log directory, on the host of the broker.",
};

/// This notice reads the snapshot of `--since`, because neither a broker that is down nor a failed directory reports
/// its free space.
pub(crate) const DISK_WAS_ALMOST_FULL: Notice = Notice {
    id: "disk-was-almost-full",
    bearing: Bearing::Effect,
    find: |view, _| {
        let has_failed = |(id, disk): &(NodeId, &Disk)| match view.broker(*id) {
            Ok((node, _)) => node
                .log_dirs
                .result
                .as_ref()
                .is_ok_and(|it| it.failed.contains(&disk.path)),
            Err(_) => view.knows_broker(*id),
        };
        let describe = |(id, disk): (NodeId, &Disk)| {
            let free = free_space(disk);
            let clause = format!("the disk of broker {id} is probably full, because the snapshot shows only {free}");
            WarningText::new(
                Some(Subject::Broker(id)),
                clause + ". Enlarge the disk before you start the broker",
            )
        };
        view.earlier
            .iter()
            .flat_map(|earlier| almost_full(earlier))
            .filter(has_failed)
            .map(describe)
            .collect()
    },
    meaning: "A broker is down, or has lost a log directory. The disk was almost full in the snapshot of --since.",
    manual_steps: &[FREE_SPACE],
    advice: "Enlarge the disk, or remove files that aren't Kafka's, and then start the broker. Don't format the disk.",
    documentation: documentation::MONITORING,
};

pub(crate) const NO_FAILED_DISK: Check = check(Definition {
    id: "no-failed-disk",
    scope: Cluster,
    span: Span::Always,
    assertion: FAILED_LOG_DIRS.at_most(0),
    failure: Failure::Problem(Severity::Error),
    predicate: "can use every log directory",
    passed: "the brokers can use their log directories",
    failed: "failed log directories[: {value}]{examples}",
    unknown: "can't tell whether a log directory has failed",
    because: "The broker keeps running without the replicas in this directory.",
    source: "DescribeLogDirs: KAFKA_STORAGE_ERROR",
    manual_steps: &[LOG_DIRS],
    remedy: Remedy::new(
        "replace-disk",
        "Check whether the disk is full or broken, and the owner of the directory. If the \
         directory works again, restart the broker. Otherwise stop the broker, replace the disk, and \
         run {question} on its host before the start. With an empty disk, the start can make other \
         brokers delete their copies.",
    )
    .refers_to(|_| Question::status_of_file()),
})
.start_excuses(Excuse::Doubt)
.optional();

/// Kafka stops using a log directory after an error of its disk.
pub const FAILED_LOG_DIRS: Signal<u64> = signal("failed log directories", |view, _| {
    let mut failed = Vec::new();
    let mut evidence = None;
    let mut failure = None;
    for (id, node) in view
        .known_brokers
        .iter()
        .filter_map(|id| Some((id, view.broker(*id).ok()?.0)))
    {
        match read_response(node, &node.log_dirs, "DescribeLogDirs", "ErrorCode") {
            Ok((log_dirs, of_broker)) => {
                if !log_dirs.failed.is_empty() || evidence.is_none() {
                    evidence = Some(of_broker);
                }
                failed.extend(
                    log_dirs
                        .failed
                        .iter()
                        .map(|directory| format!("{directory} on broker {id}")),
                );
            }
            Err(error) => failure = Some(error),
        }
    }
    match (evidence, failure) {
        (Some(evidence), failure) if failure.is_none() || !failed.is_empty() => {
            Ok(Measurement::count(&failed, evidence))
        }
        (_, failure) => Err(failure.unwrap_or_else(no_broker_queried)),
    }
});
