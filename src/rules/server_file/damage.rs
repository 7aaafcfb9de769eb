//! The files and directories on the disk of a node that Kafka wouldn't load, or would load without some records.
//!
//! What the damage of a replica means depends on whether the broker can copy that partition from another one.
//! `missing_records.rs` judges the records that only a stopped broker has.

use std::collections::{BTreeMap, BTreeSet};

use crate::facts::migration_state::is_migrated;
use crate::facts::mode::any_in_mode;
use crate::probe::snapshot::trial::{Damage, DamagedPath};
use crate::rules::documentation;
use crate::rules::manual_steps::TOPICS;
use crate::rules::prelude::*;
use crate::rules::server_file::NextFile;
use crate::rules::server_file::flaw::{Cure, Flaw};
use crate::rules::topics::ids::write_replica_id;
use crate::rules::topics::reported::degraded_partitions;

/// How many paths a message names.
const NAMES_MAX: usize = 3;

/// What a start does with a damaged path, and the repair. The names are keys of acceptances.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Outcome {
    HidesRecords,
    KeepsGap,
    LosesId,
    FailsWithCopy,
    FailsOnFile,
    FailsOnDuplicate,
    LosesMetadata,
    LosesOwnMetadata,
    Unknown,
}

impl Outcome {
    /// The text follows the paths.
    const fn text_and_cure(self) -> (&'static str, Cure) {
        match self {
            Self::HidesRecords => (
                "a segment is gone, and clients would lose its records at the restart",
                Cure::CopyRecordsFirst,
            ),
            Self::KeepsGap => (
                "a segment is missing or empty, so this replica would hide its records as the leader",
                Cure::CopyReplicaAgain,
            ),
            Self::LosesId => (
                "partition.metadata is missing or damaged, so Kafka wouldn't load the records",
                Cure::FindTopicId,
            ),
            Self::FailsWithCopy => (
                "partition.metadata is missing or damaged, so the broker wouldn't work",
                Cure::CopyReplicaAgain,
            ),
            Self::FailsOnFile => ("Kafka can't parse the content, so the node would exit", Cure::MoveFile),
            Self::FailsOnDuplicate => (
                "another log directory has the same partition, so the broker would exit",
                Cure::KeepOneCopy,
            ),
            Self::LosesMetadata => (
                "records are missing, and no other controller is known to have them",
                Cure::RestoreMetadataLog,
            ),
            Self::LosesOwnMetadata => (
                "a segment is missing or empty, so the node can't load the metadata",
                Cure::FetchMetadataAgain,
            ),
            Self::Unknown => ("this user can't read it", Cure::AskOnHost),
        }
    }
}

pub(super) fn flaws(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let mut groups: BTreeMap<Outcome, Vec<&DamagedPath>> = BTreeMap::new();
    for (found, outcome) in outcomes(file) {
        groups.entry(outcome).or_default().push(found);
    }
    let describe = |(outcome, found): (Outcome, Vec<&DamagedPath>)| {
        let paths: Vec<String> = found.iter().map(|it| it.path.clone()).collect();
        let (text, cure) = outcome.text_and_cure();
        let has_command = outcome == Outcome::LosesId && found.iter().all(|it| it.topic_id.is_some());
        Flaw {
            loss: Some(file.loss_on_disk(&format!("{outcome:?}"), &paths)),
            cure: (!has_command).then_some(cure),
            is_doubt: outcome == Outcome::Unknown,
            ..Flaw::new(format!("{}: {text}", join_first(&paths, NAMES_MAX)))
        }
    };
    groups.into_iter().map(describe).collect()
}

pub(super) fn has_flaws(file: NextFile<'_, '_>) -> bool {
    !outcomes(file).is_empty()
}

fn damaged<'v>(file: NextFile<'v, '_>) -> &'v [DamagedPath] {
    file.trial.host.as_ref().map_or(&[], |host| &host.damaged)
}

fn outcomes<'v>(file: NextFile<'v, '_>) -> Vec<(&'v DamagedPath, Outcome)> {
    if damaged(file).is_empty() {
        return Vec::new();
    }
    let sources = Sources::of(file);
    let judge = |found: &'v DamagedPath| Some((found, outcome(file, found, &sources)?));
    damaged(file).iter().filter_map(judge).collect()
}

fn outcome(file: NextFile<'_, '_>, found: &DamagedPath, sources: &Sources<'_>) -> Option<Outcome> {
    let mode = file.settings.mode();
    // The replicas of a running broker can have records that the others are still fetching.
    let is_replaceable = found.is_unassigned || !file.trial.is_running && sources.have(found);
    match found.damage {
        Damage::Malformed => Some(Outcome::FailsOnFile),
        Damage::Duplicate => Some(Outcome::FailsOnDuplicate),
        Damage::NotRead => (!file.trial.is_running).then_some(Outcome::Unknown),
        _ if found.is_metadata_log() => outcome_of_metadata(file, found.damage),
        Damage::Gap | Damage::Shortened if found.is_unassigned => None,
        Damage::Gap if sources.have(found) => Some(Outcome::KeepsGap),
        Damage::Gap | Damage::Shortened if file.trial.is_running && !sources.have(found) => Some(Outcome::HidesRecords),
        Damage::Gap | Damage::Shortened | Damage::UnflushedTail => None,
        Damage::MissingId if !mode.is_kraft() && gets_id_again(file.view, found) => None,
        Damage::MissingId if mode.is_kraft() && is_replaceable => None,
        Damage::MissingId | Damage::MalformedId if is_replaceable => Some(Outcome::FailsWithCopy),
        Damage::MissingId | Damage::MalformedId => Some(Outcome::LosesId),
    }
}

/// The first `LeaderAndIsr` gives a replica of a ZooKeeper broker its id. Only the full one of a new KRaft leader fails
/// instead (`LogManager.findStrayReplicas`).
fn gets_id_again(view: &ClusterView<'_>, found: &DamagedPath) -> bool {
    !is_migrated(view).is_proven() || view.live_leader().is_ok() && !found.is_unassigned
}

/// A node fetches the end of the metadata log from the active controller, but never fills a gap.
fn outcome_of_metadata(file: NextFile<'_, '_>, damage: Damage) -> Option<Outcome> {
    let view = file.view;
    let has_other_copy = view.live_leader().is_ok() && view.voters.iter().any(|id| *id != file.id());
    if has_other_copy || !file.settings.mode().is_controller() {
        return (damage == Damage::Gap).then_some(Outcome::LosesOwnMetadata);
    }
    let had_metadata = is_migrated(view).is_proven() || any_in_mode(view, BrokerMode::Kraft).is_proven();
    let has_run = damage == Damage::Gap || had_metadata && !file.is_new_controller();
    has_run.then_some(Outcome::LosesMetadata)
}

/// The partitions that another running broker has in sync.
struct Sources<'a> {
    topics: BTreeSet<&'a str>,
    /// Each name has the form `TOPIC-INDEX`. It decides before `topics`.
    degraded: BTreeMap<String, bool>,
}

impl<'a> Sources<'a> {
    fn of(file: NextFile<'_, 'a>) -> Self {
        let view = file.view;
        let sets = view.topics().into_iter().flat_map(|(_, it)| it.healthy_replica_sets());
        let has_other = |ids: &[NodeId]| ids.iter().any(|id| *id != file.id() && view.broker(*id).is_ok());
        let own = sets.filter(|set| set.replicas.contains(&file.id()));
        let (shared, alone): (Vec<_>, Vec<_>) = own.partition(|set| has_other(set.in_sync));
        let mut topics: BTreeSet<&str> = shared.iter().map(|set| &**set.topic).collect();
        for set in alone {
            topics.remove(&**set.topic);
        }
        let degraded = degraded_partitions(view).map(|it| (it.to_string(), has_other(it.replica_set().in_sync)));
        Self {
            topics,
            degraded: degraded.collect(),
        }
    }

    fn have(&self, found: &DamagedPath) -> bool {
        let of_topic = || {
            found
                .name()
                .rsplit_once('-')
                .is_some_and(|(topic, _)| self.topics.contains(topic))
        };
        self.degraded.get(found.name()).copied().unwrap_or_else(of_topic)
    }
}

/// The repair of `disk-fits` for replicas that only lack the id of their topic.
pub(crate) const WRITE_TOPIC_IDS: Remedy = Remedy::new(
    "write-topic-ids",
    "Write the topic ids again with {commands} on the host of {nodes}, which keeps the records. Then ask again.",
)
.commands(|view, _| NextFile::of_question(view).map_or_default(write_topic_ids));

pub(super) fn write_topic_ids(file: NextFile<'_, '_>) -> Vec<ToolCommand> {
    let mut paths: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for (found, outcome) in outcomes(file) {
        if let (Outcome::LosesId, Some(id)) = (outcome, &found.topic_id) {
            paths.entry(id).or_default().push(found.path.clone());
        }
    }
    paths.into_iter().map(write_replica_id).collect()
}

pub(super) const REPLICA_INCOMPLETE: Notice = Notice {
    id: "replica-incomplete",
    bearing: Bearing::Effect,
    find: |view, _| NextFile::of_question(view).map_or_default(unavoidable_losses),
    meaning: "A power failure takes the records that a broker hasn't flushed. If no other in-sync replica runs, the \
        partition continues without them. A KRaft broker also sets a replica without partition.metadata aside, and \
        copies it again from its leader.",
    manual_steps: &[TOPICS],
    advice: "If no power failure explains the missing records, check whether the disk was copied completely. If \
        another replica was in sync and has kept its power, start that broker first.",
    documentation: documentation::RESTARTS,
};

fn unavoidable_losses(file: NextFile<'_, '_>) -> Vec<WarningText> {
    if damaged(file).is_empty() {
        return Vec::new();
    }
    let sources = Sources::of(file);
    let is_stopped_kraft = file.settings.mode().is_kraft() && !file.trial.is_running;
    let warning = |damage, has_source: bool, text: &str| {
        let assigned = damaged(file).iter().filter(|it| !it.is_unassigned);
        let found = assigned.filter(|it| it.damage == damage && sources.have(it) == has_source);
        let names: Vec<String> = found.map(|it| it.name().to_owned()).collect();
        let clause = format!("{text}: {}", join_first(&names, NAMES_MAX));
        (!names.is_empty()).then(|| WarningText::new(Some(file.node), clause))
    };
    let of_tails = "the last records of these partitions are lost, as after a power failure";
    let of_ids = "these replicas lack partition.metadata, so the broker sets them aside, and copies them again";
    let without_id = warning(Damage::MissingId, true, of_ids).filter(|_| is_stopped_kraft);
    warning(Damage::UnflushedTail, false, of_tails)
        .into_iter()
        .chain(without_id)
        .collect()
}
