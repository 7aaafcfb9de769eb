//! Whether a stopped broker has the records on its disk that no running broker can give it back.
//!
//! Kafka creates a missing partition directory without a word. If that replica is the last one in sync, it becomes the
//! leader, and the other brokers delete their copies to match it.

use std::collections::BTreeSet;
use std::slice;

use crate::facts::statements::is_given_up;
use crate::facts::subject::{Subject, join_first};
use crate::probe::snapshot::Partition;
use crate::probe::snapshot::trial::{Damage, Directory, DirectoryContent, Host};
use crate::rules::replicas::last_copy::{LastCopy, are_copies_known, last_copies};
use crate::rules::server_file::NextFile;
use crate::rules::server_file::flaw::{Cure, Flaw};
use crate::rules::topics::reported::{is_online, reported_topics};

/// How many partitions a message names.
const NAMES_MAX: usize = 3;

pub(super) fn flaws(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let Some(host) = disk_of_stopped_broker(file) else {
        return Vec::new();
    };
    let flaws = [
        last_replicas(file, host),
        only_replicas(file, host),
        unseen_replicas(file, host),
    ];
    flaws.into_iter().flatten().collect()
}

/// `None` unless kraft-check has read all log directories of a broker that has no process.
pub(crate) fn disk_of_stopped_broker<'v>(file: NextFile<'v, '_>) -> Option<&'v Host> {
    let host = file.trial.host.as_ref()?;
    let mut contents = host.directories.iter().map(|directory| &directory.content);
    let is_read = !contents.any(|it| matches!(it, DirectoryContent::Obstacle(_)));
    let is_stopped = !file.trial.is_running && host.process.is_none();
    (is_read && is_stopped && file.settings.mode().is_broker()).then_some(host)
}

/// The partitions whose last in-sync replica should be on this disk, but isn't.
pub(crate) fn missing_last_copies<'a>(file: NextFile<'_, 'a>) -> Vec<LastCopy<'a>> {
    let Some(host) = disk_of_stopped_broker(file) else {
        return Vec::new();
    };
    let incomplete = incomplete_partitions(file, host);
    let mut copies = last_copies(file.view);
    copies.retain(|copy| copy.holders.contains(&file.id()) && is_missing(copy.partition, host, &incomplete));
    copies
}

/// The partitions that Kafka would load without records that this broker had. A KRaft broker sets a directory with
/// another topic id aside. While ZooKeeper is in use, `replicas-have-topic-id` reports that.
fn incomplete_partitions(file: NextFile<'_, '_>, host: &Host) -> BTreeSet<String> {
    let mut names = host.lost_partitions.clone();
    let damaged = host
        .damaged
        .iter()
        .filter(|it| !it.is_unassigned && !it.is_metadata_log());
    let partial = damaged.filter(|it| matches!(it.damage, Damage::Shortened | Damage::Gap));
    names.extend(partial.map(|it| it.name().to_owned()));
    if file.view.probe.topic_ids.was_skipped() {
        let foreign = host.foreign_replicas.iter();
        names.extend(foreign.map(|it| format!("{}-{}", it.topic, it.replica.index)));
    }
    names
}

/// The assignment decides what must be on the disk, because a directory that the file drops takes its checkpoints along.
fn is_missing(partition: &Partition, host: &Host, incomplete: &BTreeSet<String>) -> bool {
    let name = partition.to_string();
    !host.degraded_partitions.contains(&name) || incomplete.contains(&name)
}

/// If the other disks are lost too, one broker must start first. So the flaw is only final while another broker with a
/// copy is running, and can be elected. The rest of a damaged log can have records that this copy lacks, so a person may
/// prefer it.
fn last_replicas(file: NextFile<'_, '_>, host: &Host) -> Option<Flaw> {
    let view = file.view;
    let mut copies = missing_last_copies(file);
    let has_other_copy = |it: &Partition| it.replicas.iter().any(|id| *id != file.id() && !is_given_up(view, *id));
    copies.retain(|copy| has_other_copy(copy.partition));
    let names: Vec<String> = copies.iter().map(|copy| copy.partition.to_string()).collect();
    let flaw = lacks(
        file,
        "last",
        &names,
        "whose last in-sync replica was here, so other brokers would delete their copies",
    )?;
    let has_running_copy = |it: &Partition| it.replicas.iter().any(|id| is_online(view, it, *id));
    let is_gone = |it: &Partition| is_missing(it, host, &host.lost_partitions);
    let is_final = copies
        .iter()
        .any(|it| is_gone(it.partition) && has_running_copy(it.partition));
    Some(if is_final { flaw.without_way_past() } else { flaw })
}

/// The records can still be on the disk that this one was copied from.
fn only_replicas(file: NextFile<'_, '_>, host: &Host) -> Option<Flaw> {
    let (_, topics) = reported_topics(file.view).0.into_iter().next()?;
    let incomplete = incomplete_partitions(file, host);
    let own = topics
        .degraded
        .iter()
        .filter(|it| it.replicas.as_slice() == [file.id()]);
    let missing = own.filter(|it| is_missing(it, host, &incomplete));
    let names: Vec<String> = missing.map(Partition::to_string).collect();
    lacks(file, "only", &names, "of which no other broker has a copy")
}

/// While the cluster doesn't show which replicas are the last ones, only a whole disk may start.
fn unseen_replicas(file: NextFile<'_, '_>, host: &Host) -> Option<Flaw> {
    if file.is_new_broker() || are_copies_known(file.view, file.id()) {
        return None;
    }
    let reason = format!(
        "and nothing shows whether {} has the last in-sync replica",
        Subject::Broker(file.id())
    );
    let names = Vec::from_iter(incomplete_partitions(file, host));
    let log_dirs = file.settings.log_directories();
    let mut directories = host.directories.iter();
    let unused = directories.find(|it| it.usage.lacks_checkpoint && log_dirs.contains(&it.path.as_str()));
    let is_incomplete = |path| format!("names {path}, which is new or incomplete, {reason} of a partition");
    let of_directory = |it: &Directory| {
        let flaw = file.flaw(file.settings.directories_name(), is_incomplete(it.path.clone()));
        flaw.losing(file.loss_on_disk("unused", slice::from_ref(&it.path)))
    };
    let flaw = lacks(file, "unseen", &names, &reason).or_else(|| unused.map(of_directory))?;
    Some(flaw.doubt().cure(Cure::StartOthersFirst))
}

fn lacks(file: NextFile<'_, '_>, kind: &str, partitions: &[String], reason: &str) -> Option<Flaw> {
    let clause = format!("lacks records of {}, {reason}", join_first(partitions, NAMES_MAX));
    let flaw = file.flaw(file.settings.directories_name(), clause);
    (!partitions.is_empty()).then(|| flaw.losing(file.loss_on_disk(kind, partitions)))
}
