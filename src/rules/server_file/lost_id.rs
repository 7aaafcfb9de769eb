//! Finds a ZooKeeper broker that has come back with another id, as after the loss of its `meta.properties`.
//!
//! The cluster then shows two symptoms: a broker is missing, and a new one has no replicas. The disk joins them.

use std::collections::BTreeSet;

use crate::kafka::server_properties::settings::BROKER_ID;
use crate::probe::snapshot::Partition;
use crate::rules::prelude::*;
use crate::rules::server_file::NextFile;
use crate::rules::server_file::flaw::Flaw;
use crate::rules::topics::reported::reported_topics;

#[derive(Clone, Copy)]
pub(super) struct LostId {
    former: NodeId,
    /// The id in `meta.properties`.
    present: NodeId,
}

/// The disk must have exactly the partitions of one missing broker, and its own id must have no replica.
pub(super) fn find(file: NextFile<'_, '_>) -> Option<LostId> {
    let view = file.view;
    let host = file.trial.host.as_ref().filter(|_| !file.settings.mode().is_kraft())?;
    let present = host.directories.iter().find_map(|it| it.meta()?.node_id)?;
    let (_, topics) = reported_topics(view).0.into_iter().next()?;
    let with_replicas: BTreeSet<NodeId> = view.brokers_with_replicas().collect();
    if host.degraded_partitions.is_empty() || with_replicas.contains(&present) {
        return None;
    }
    let has_disk = |id: &NodeId| {
        let own = topics.degraded.iter().filter(|it| it.replicas.contains(id));
        own.map(Partition::to_string).collect::<BTreeSet<_>>() == host.degraded_partitions
    };
    let mut owners = with_replicas
        .into_iter()
        .filter(|id| view.broker(*id).is_err())
        .filter(has_disk);
    match (owners.next(), owners.next()) {
        (Some(former), None) => Some(LostId { former, present }),
        _ => None,
    }
}

pub(super) fn flaws(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let describe = |LostId { former, present }| {
        Flaw::new(format!("broker {present} has the partitions of broker {former}")).without_way_past()
    };
    Vec::from_iter(find(file).map(describe))
}

pub(crate) const RESTORE_ID: Remedy = Remedy::new("restore-broker-id", "Give the broker on this host its former id.")
    .config(|view, _| restore_line(view).unwrap_or_default())
    .cautions(|view, _| Vec::from_iter(restore_meta(view)));

fn restore_line(view: &ClusterView<'_>) -> Option<ConfigChange> {
    let file = NextFile::of_question(view)?;
    let former = find(file)?.former;
    let mut change = ConfigChange::default();
    if file.settings.id()? != former {
        change.set.insert(BROKER_ID, Some(former.to_string()));
    }
    Some(change)
}

fn restore_meta(view: &ClusterView<'_>) -> Option<Caution> {
    let file = NextFile::of_question(view)?;
    let LostId { former, present } = find(file)?;
    let files = file.settings.log_directories().into_iter();
    let command = ToolCommand::local(Tool::Sed)
        .args(["-i", &format!("s/^broker[.]id={present}$/broker.id={former}/"), "--"])
        .args(files.map(|path| format!("{path}/meta.properties")));
    let template = "Stop broker {present}, which has no replicas. Run {command}, and start the broker. Don't do that \
        if this disk is only a copy of the disk of broker {former}, because a copy can lack records.";
    let caution = Caution::repair("restore-meta-properties", template).command(command);
    Some(
        caution
            .with("present", present.to_string())
            .with("former", former.to_string()),
    )
}
