//! Compares the cluster with an earlier recording.

use std::collections::{BTreeMap, BTreeSet};

use crate::engine::addendum::{Addendum, Objection, Weight};
use crate::engine::check_result::evaluate_subject;
use crate::engine::coverage::find_warnings;
use crate::engine::failed_requests::cluster_id;
use crate::facts::Unavailable;
use crate::facts::mode::{any_in_mode, uses_plain_zookeeper};
use crate::facts::view::earlier;
use crate::report::FindingStatus;
use crate::report::comparison::{Comparison, Counterpart};
use crate::report::text::format_age;
use crate::rules::content::{with_recording, with_zookeeper};
use crate::rules::documentation;
use crate::rules::manual_steps::{REPLICATION, TOPICS_LISTED};
use crate::rules::migration::attempt::has_migrated_again;
use crate::rules::prelude::*;
use crate::rules::quorum::metadata_log::RESTORE_METADATA;
use crate::rules::replicas::disks::DISK_WAS_ALMOST_FULL;

pub(crate) static NOTICES: &[Notice] = &[METADATA_LOST, DISK_WAS_ALMOST_FULL, NODES_NOT_COMPARED, NODES_CHANGED];

/// What has changed since the recording. Lost topics outweigh every other answer.
pub fn changes(recorded: &Snapshot, current: &Snapshot) -> Addendum {
    let view = &ClusterView {
        earlier: Some(Box::new(ClusterView::latest(recorded))),
        ..ClusterView::latest(current)
    };
    let content = earlier(view).and_then(|recorded| with_recording(recorded, view));
    let mut addendum = Addendum::default();
    addendum
        .comparisons
        .push(Comparison::new(Counterpart::Snapshot, content));
    let kept = evaluate_subject(&RECORDED_TOPICS_KEPT, view, Subject::Quorum);
    if let Some(objection) = Objection::of_failure(&kept, Weight::Overriding, view) {
        addendum.objections.push(objection);
    } else {
        // Only the worst notice counts.
        addendum
            .warnings
            .extend(find_warnings(NOTICES, Occasion::default(), view).into_iter().next());
        let advice = "If you have restored the controllers from a backup on purpose, repeat this command with --accept \
            {ids}. A broker that starts deletes or hides the replicas that the controllers don't know.";
        let status = FindingStatus::Blocked;
        addendum.objections = Objection::of_notice(&METADATA_LOST, status, Loss::Data, advice, view);
    }
    addendum
}

/// What a rollback would lose now. Empty unless both ZooKeeper and the controllers have returned their content.
pub fn with_way_back(mut addendum: Addendum, current: &Snapshot) -> Addendum {
    let view = &ClusterView::latest(current);
    let is_dual_write = view.log_shows(|log| log.records.is_dual_write()).is_proven();
    let content = Some(with_zookeeper(view)).filter(|it| is_dual_write && it.is_ok());
    addendum
        .comparisons
        .extend(content.map(|it| Comparison::new(Counterpart::Zookeeper, it)));
    addendum
}

/// Topics that are missing while the metadata log continues have been deleted.
const TOPICS_LOST: Signal<u64> = signal("topics of the snapshot that are lost", |view, _| {
    let recorded = earlier(view)?;
    let missing = recorded.topics()?.1.topics.saturating_sub(view.topics()?.1.topics);
    measured(
        if has_lost_metadata(recorded, view) {
            missing.into()
        } else {
            0
        },
        None,
    )
});

pub(crate) static RECORDED_TOPICS_KEPT: Check = check(Definition {
    id: "recorded-topics-kept",
    scope: Scope::Quorum,
    span: Span::Only(Moment::Argument),
    assertion: TOPICS_LOST.at_most(0),
    failure: Failure::Blocker(Severity::Critical),
    predicate: "has the topics of the snapshot in --since",
    passed: "the controllers have the topics of the snapshot",
    failed: "the controllers have lost their metadata[. Topics of the snapshot that are missing: {value}]",
    unknown: "can't compare the topics with the snapshot",
    because: "The metadata log is shorter than in the snapshot, so the controllers have started \
        with empty or old disks.",
    source: "KAFKA-14205; observed on 3.9.2: all partitions end in -stray",
    manual_steps: &[REPLICATION, TOPICS_LISTED],
    remedy: RESTORE_METADATA,
})
.optional()
.never("Don't create the missing topics again, and don't delete any data.");

/// The recording, and its age.
fn recording<'v, 'a>(current: &'v ClusterView<'a>) -> Option<(&'v ClusterView<'a>, String)> {
    let recorded = current.earlier.as_deref()?;
    Some((recorded, format_age(current.probe.ended.since(recorded.probe.ended))))
}

const METADATA_LOST: Notice = Notice {
    id: "metadata-lost",
    bearing: Bearing::Effect,
    find: |view, _| match recording(view) {
        Some((recorded, age)) if has_lost_metadata(recorded, view) => warn(format!(
            "the controllers have lost metadata since the snapshot {age} ago, so topics can be \
             missing. Don't delete directories that end in -stray or -delete, and restore the \
             controllers (kraft-check explain controllers)"
        )),
        _ => Vec::new(),
    },
    meaning: "The metadata log of the controllers is shorter than in the snapshot in --since. The \
        controllers have started with empty or old disks.",
    manual_steps: &[REPLICATION],
    advice: "Stop all automation, and restore the controllers (kraft-check explain controllers).",
    documentation: documentation::KRAFT_TOOLS,
};

const NODES_NOT_COMPARED: Notice = Notice {
    id: "nodes-not-compared",
    bearing: Bearing::Effect,
    find: |view, _| {
        let Some((recorded, age)) = recording(view) else {
            return Vec::new();
        };
        // Without controllers, there is no metadata log to miss.
        if [recorded, view].iter().any(|view| view.phase() == Phase::OnZookeeper) {
            return Vec::new();
        }
        let reason = match processes(view).map(|_| processes(recorded)) {
            Err(failure) => failure.error.message.into_owned(),
            Ok(Err(failure)) => format!("at that time, {}", failure.error.message),
            Ok(Ok(_)) => return Vec::new(),
        };
        warn(format!("can't compare the nodes with the snapshot {age} ago: {reason}"))
    },
    meaning: "kraft-check can't tell whether nodes were added, removed, replaced or restarted \
        since the snapshot in --since, because it needs the metadata log of both times.",
    manual_steps: &[REPLICATION],
    advice: "Make sure that a controller responds, and that the user of kraft-check may read the \
        metadata log (kraft-check doctor).",
    documentation: documentation::KRAFT_TOOLS,
};

pub(crate) const NODES_CHANGED: Notice = Notice {
    id: "nodes-changed",
    bearing: Bearing::Effect,
    find: |view, _| {
        let Some((recorded, age)) = recording(view) else {
            return Vec::new();
        };
        let (Ok(before), Ok(now)) = (processes(recorded), processes(view)) else {
            return Vec::new();
        };
        let mut groups: BTreeMap<&str, Vec<Subject>> = BTreeMap::new();
        for node in before.keys().chain(now.keys()).collect::<BTreeSet<_>>() {
            if let Some(change) = change(before.get(node), now.get(node)) {
                groups.entry(change).or_default().push(*node);
            }
        }
        let changes: Vec<String> = groups
            .iter()
            .map(|(change, nodes)| format!("{} {change}", list(nodes)))
            .collect();
        if changes.is_empty() {
            return Vec::new();
        }
        warn(format!("changes since the snapshot {age} ago: {}", changes.join(", ")))
    },
    meaning: "Nodes were added, removed, replaced or restarted since the snapshot in --since.",
    manual_steps: &[REPLICATION],
    advice: "Make sure that each change was intended. A replaced broker needs a manual change \
        before it can return to ZooKeeper (kraft-check explain rollback).",
    documentation: documentation::KRAFT_TOOLS,
};

/// The id of the recorded cluster if it differs from that of the current one. Unknown ids don't differ.
pub fn other_cluster(recorded: &Snapshot, current: &Snapshot) -> Option<String> {
    let id = |snapshot: &Snapshot| cluster_id(&ClusterView::latest(snapshot));
    id(recorded)
        .zip(id(current))
        .filter(|(recorded, current)| recorded != current)
        .map(|(recorded, _)| recorded)
}

/// The metadata log never becomes shorter, and the epoch never falls, unless the controllers start with empty disks.
/// After a rollback, they do, and ZooKeeper has the metadata until they migrate it again.
fn has_lost_metadata(recorded: &ClusterView<'_>, current: &ClusterView<'_>) -> bool {
    let quorum = |view: &ClusterView<'_>| {
        let leader = view.live_leader().ok()?;
        if !any_in_mode(view, BrokerMode::Kraft).is_proven() {
            return None;
        }
        Some((leader.quorum_info.epoch, leader.quorum_info.high_watermark))
    };
    if cluster_id(recorded) != cluster_id(current) {
        return false;
    }
    let quorums = quorum(recorded).zip(quorum(current));
    quorums.is_some_and(|(before, now)| now.0 < before.0 || now.1 < before.1)
        && !has_migrated_again(recorded, current).is_proven()
}

/// What identifies the process and the disks of a node.
#[derive(Default)]
struct Process<'a> {
    /// Each start has its own id. `None` if the node doesn't register.
    incarnation: Option<&'a str>,
    /// Each formatted directory has its own id. Empty if unknown.
    directories: Vec<&'a str>,
}

/// The process of each broker and of each voter.
fn processes<'a>(view: &ClusterView<'a>) -> Result<BTreeMap<Subject, Process<'a>>, Box<Unavailable>> {
    let log = view.log()?;
    let leader = view.live_leader()?;
    let brokers = log.records.brokers.iter().map(|broker| {
        let directories = broker.log_dirs.iter().map(String::as_str).collect();
        (
            Subject::Broker(broker.id),
            Process {
                incarnation: Some(&broker.incarnation),
                directories,
            },
        )
    });
    let controllers = view.voters.iter().map(|id| {
        let incarnation = log
            .controller(*id)
            .and_then(|controller| controller.incarnation.as_deref());
        let directories = leader
            .quorum_info
            .directories
            .get(id)
            .map(String::as_str)
            .into_iter()
            .collect();
        (
            Subject::Controller(*id),
            Process {
                incarnation,
                directories,
            },
        )
    });
    let unregistered = view
        .known_brokers
        .iter()
        .filter(|id| uses_plain_zookeeper(view, **id).is_proven());
    let unregistered = unregistered.map(|id| (Subject::Broker(*id), Process::default()));
    Ok(unregistered.chain(brokers).chain(controllers).collect())
}

fn change(before: Option<&Process<'_>>, now: Option<&Process<'_>>) -> Option<&'static str> {
    let (before, now) = match (before, now) {
        (Some(before), Some(now)) => (before, now),
        (None, _) => return Some("added"),
        (_, None) => return Some("removed"),
    };
    let has_directories = !before.directories.is_empty() && !now.directories.is_empty();
    if has_directories
        && !now
            .directories
            .iter()
            .any(|directory| before.directories.contains(directory))
    {
        return Some("replaced");
    }
    let has_restarted = before
        .incarnation
        .zip(now.incarnation)
        .is_some_and(|(before, now)| before != now);
    has_restarted.then_some("restarted")
}
