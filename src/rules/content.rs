//! Compares the content of two sides: their topics, settings, ACLs, quotas and users.
//!
//! One side is the reference. Each item of the other side is missing, different, extra or equal. The comparisons are:
//!
//! - `with_zookeeper` compares ZooKeeper with KRaft, which is the reference. The active controller writes each change
//!   to ZooKeeper a moment later. So a difference only counts if both probes show it, and if no write is pending for
//!   it. Once the writes have stopped, pending items count too.
//! - `with_recording` compares a cluster with its earlier snapshot, which is the reference.
//! - `served_topics` compares only the names of the brokers' topics with ZooKeeper, and needs no metadata log.
//! - `missing_znodes` finds the partitions that KRaft has, but that have no znode.
//!
//! Items of a kind that ZooKeeper doesn't return without a login never count as differences.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use serde::Serialize;

use crate::facts::comparing::may_be_comparing;
use crate::facts::mode::uses_plain_zookeeper;
use crate::facts::view::earlier;
use crate::facts::zookeeper::{DUAL_WRITE_ACTIVE, znodes};
use crate::probe::snapshot::content::{Item, Items, Kind, KraftContent, Value, ZookeeperContent};
use crate::probe::zookeeper::as_zookeeper_error;
use crate::rules::prelude::*;
use crate::rules::quorum::elections::stable_log;
use crate::rules::topics::reported::reported_topics;

/// How an item differs from the reference, which is KRaft or the earlier snapshot.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum State {
    Missing,
    Different,
    /// The reference doesn't have the item.
    Extra,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Difference<'a> {
    pub(crate) item: &'a Item,
    pub(crate) state: State,
}

impl fmt::Display for Difference<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let change = if self.state == State::Different {
            "the last change of "
        } else {
            ""
        };
        write!(f, "{change}{}", self.item)
    }
}

pub(crate) struct Comparison<'a> {
    pub(crate) reference: &'a Items,
    pub(crate) other: &'a Items,
    /// The kinds that ZooKeeper didn't return without a login.
    pub(crate) denied: BTreeSet<Kind>,
    /// The confirmed differences, sorted.
    pub(crate) differences: Vec<Difference<'a>>,
    /// Differences that only the last probe shows.
    pub(crate) unconfirmed: Vec<Difference<'a>>,
}

/// The items of the reference that the other side doesn't have, or has with another value.
pub(crate) fn lacking<'a>(differences: &[Difference<'a>]) -> Vec<Difference<'a>> {
    differences
        .iter()
        .filter(|difference| difference.state != State::Extra)
        .copied()
        .collect()
}

/// The items that the reference doesn't have.
pub(crate) fn extra<'a>(differences: &[Difference<'a>]) -> Vec<Difference<'a>> {
    differences
        .iter()
        .filter(|difference| difference.state == State::Extra)
        .copied()
        .collect()
}

/// Whether the cluster has an item of one of these kinds, according to KRaft, or else to ZooKeeper.
pub(crate) fn has_items(view: &ClusterView<'_>, kinds: &[Kind]) -> Truth {
    let Some(content) = &view.probe.content else {
        return Truth::Unknown;
    };
    let has_any = |items: &Items| items.0.iter().any(|(item, _)| kinds.contains(&item.kind()));
    match (&content.kraft.result, &content.zookeeper.result) {
        (Ok(kraft), _) => has_any(&kraft.items).into(),
        (_, Ok(zookeeper)) if kinds.iter().all(|kind| !zookeeper.denied.contains(kind)) => {
            has_any(&zookeeper.items).into()
        }
        (_, Ok(zookeeper)) => Truth::proven_if(has_any(&zookeeper.items)),
        (Err(_), Err(_)) => Truth::Unknown,
    }
}

/// The count leaves out what ZooKeeper can't store, because `zookeeper-can-store` reports that.
pub const LACKING_IN_ZOOKEEPER: Signal<u64> = signal("number of items that ZooKeeper lacks", |view, _| {
    let Comparison {
        differences,
        unconfirmed,
        ..
    } = with_zookeeper(view)?;
    let evidence = Sides::of(view)?.evidence;
    let mut lacking_items = lacking(&differences);
    lacking_items.retain(|difference| difference.item.fits_in_zookeeper());
    if let Some(first) = lacking(&unconfirmed).first()
        && lacking_items.is_empty()
    {
        return unknown(
            ErrorKind::NotConfirmed,
            format!("only one probe shows that ZooKeeper lacks {first}"),
            evidence,
        );
    }
    let topics = lacking_items.iter().filter_map(|difference| difference.item.topic());
    Ok(Measurement::losses(&lacking_items, |it| it.item.key(), evidence).with_topics(topics))
});

/// The items in the metadata log that ZooKeeper can't store. `None` if unknown.
pub(crate) fn unstorable<'a>(view: &ClusterView<'a>) -> Option<&'a [Item]> {
    view.log().ok()?.records.unstorable.as_deref()
}

/// The partitions of a topic that have no znode.
pub(crate) struct MissingZnodes<'a> {
    pub(crate) topic: &'a str,
    /// Whether `/brokers/topics/TOPIC/partitions` is missing too.
    pub(crate) lacks_parent: bool,
    pub(crate) partitions: Vec<u32>,
}

/// The topics that ZooKeeper knows, but without a znode for each partition. A new active controller only updates the
/// partitions of such a topic, and never creates their znodes (KAFKA-21142).
pub(crate) fn missing_znodes<'a>(view: &ClusterView<'a>) -> Vec<MissingZnodes<'a>> {
    find_missing_znodes(view, have_writes_stopped(view).is_proven())
}

fn find_missing_znodes<'a>(view: &ClusterView<'a>, has_stopped: bool) -> Vec<MissingZnodes<'a>> {
    let Ok(sides) = Sides::of(view) else { return Vec::new() };
    let mut topics = Vec::new();
    for (item, value) in sides.kraft.items.0.iter() {
        let Some(missing) = missing_znodes_of_topic(sides.zookeeper, item, value) else {
            continue;
        };
        if has_stopped || !sides.is_pending(item) {
            topics.push(missing);
        }
    }
    topics
}

/// `None` unless this item of KRaft is a topic that ZooKeeper has with the same id, and a partition lacks its znode.
fn missing_znodes_of_topic<'a>(
    zookeeper: &ZookeeperContent,
    item: &'a Item,
    value: &Value,
) -> Option<MissingZnodes<'a>> {
    /// The limit is higher than Kafka allows. It keeps a damaged snapshot from taking all memory.
    const PARTITIONS_MAX: u32 = 1_000_000;
    let (Item::Topic(topic), Value::Topic { id, partitions, .. }) = (item, value) else {
        return None;
    };
    let Value::Topic {
        id: stored_id,
        partitions: assigned,
        ..
    } = zookeeper.items.get(item)?
    else {
        return None;
    };
    if id != stored_id {
        return None;
    }
    let indexes = 0..PARTITIONS_MAX.min(*partitions);
    let znodes = zookeeper.partition_znodes.get(topic);
    let missing: Vec<u32> = match znodes {
        // In the usual case, exactly the partitions that ZooKeeper has assigned have a znode.
        None => indexes.filter(|index| index >= assigned).collect(),
        Some(Some(existing)) => indexes.filter(|index| !existing.contains(index)).collect(),
        // The parent of the znodes is missing.
        Some(None) => indexes.collect(),
    };
    if missing.is_empty() {
        return None;
    }
    Some(MissingZnodes {
        topic,
        lacks_parent: matches!(znodes, Some(None)),
        partitions: missing,
    })
}

/// Like [`DUAL_WRITE_ACTIVE`], but unknown while the controller compares ZooKeeper.
pub(crate) const WRITES_GO_ON: Signal<bool> = signal("changes that reach ZooKeeper", |view, subject| {
    let is_active = DUAL_WRITE_ACTIVE.read(view, subject)?;
    if is_comparing(view) {
        return unknown(
            ErrorKind::NotConfirmed,
            "the active controller is comparing ZooKeeper with its metadata",
            is_active.evidence,
        );
    }
    Ok(is_active)
});

/// Whether the comparison explains why no change reaches ZooKeeper.
pub(crate) fn is_comparing(view: &ClusterView<'_>) -> bool {
    DUAL_WRITE_ACTIVE.truth(view, Subject::Quorum).is_ruled_out() && may_be_comparing(view) && !has_obstacle(view)
}

/// Whether a write to ZooKeeper can never succeed. The controller then repeats its writes up to the one that fails.
pub(crate) fn has_obstacle(view: &ClusterView<'_>) -> bool {
    unstorable(view).is_some_and(|items| !items.is_empty()) || !find_missing_znodes(view, true).is_empty()
}

pub(crate) fn have_writes_stopped(view: &ClusterView<'_>) -> Truth {
    !WRITES_GO_ON.truth(view, Subject::Quorum)
}

/// KRaft is the reference. A difference counts if both probes show it, and if no write to ZooKeeper is pending for it.
pub(crate) fn with_zookeeper<'a>(view: &ClusterView<'a>) -> Known<Comparison<'a>> {
    let sides = Sides::of(view)?;
    let has_stopped = have_writes_stopped(view).is_proven();
    let previous = earlier(view)
        .and_then(Sides::of)
        .map_or_default(|sides| sides.differences(has_stopped));
    let (differences, unconfirmed) = sides
        .differences(has_stopped)
        .into_iter()
        .partition(|difference| previous.binary_search(difference).is_ok());
    Ok(Comparison {
        reference: &sides.kraft.items,
        other: &sides.zookeeper.items,
        denied: sides.zookeeper.denied.clone(),
        differences,
        unconfirmed,
    })
}

/// The topics that the brokers list, compared with those in ZooKeeper.
pub(crate) struct ServedTopics<'a> {
    pub(crate) count: usize,
    /// The topics that ZooKeeper lacks, sorted.
    pub(crate) lacking: Vec<&'a Arc<str>>,
}

/// Finds the topics that ZooKeeper lacks where the metadata log can't reveal them: it can't be read, or the brokers
/// have left the controllers. If both probes can be compared, a topic must be lacking in both.
pub(crate) fn served_topics<'a>(view: &ClusterView<'a>) -> Known<ServedTopics<'a>> {
    let has_log = stable_log(view).is_ok() && with_zookeeper(view).is_ok();
    let mut topics = served_topics_of_probe(view, has_log)?;
    // The first probe can have passed its content on to the second one. Then the second probe decides alone.
    if let Ok(before) = earlier(view).and_then(|earlier| served_topics_of_probe(earlier, has_log)) {
        topics.lacking.retain(|name| before.lacking.binary_search(name).is_ok());
    }
    Ok(topics)
}

/// With a usable metadata log, only the brokers that have left the controllers count, because the log covers the rest.
fn served_topics_of_probe<'a>(view: &ClusterView<'a>, has_log: bool) -> Known<ServedTopics<'a>> {
    let (responses, _) = reported_topics(view);
    let names: BTreeSet<&'a Arc<str>> = responses
        .into_iter()
        .filter(|(node, _)| !has_log || has_left_controllers(view, node))
        .flat_map(|(_, topics)| topics.replica_sets())
        .map(|set| set.topic)
        .collect();
    if names.is_empty() {
        return unknown(
            ErrorKind::NotApplicable,
            "no broker lists topics that could be compared",
            None,
        );
    }
    let (zookeeper, _) = zookeeper_content(view)?;
    if zookeeper.denied.contains(&Kind::Topics) {
        return unknown(
            ErrorKind::ZookeeperLogin,
            "ZooKeeper requires a login for the topics",
            None,
        );
    }
    let count = names.len();
    let lacking = names
        .into_iter()
        .filter(|name| zookeeper.items.get(&Item::Topic(Arc::clone(name))).is_none())
        .collect();
    Ok(ServedTopics { count, lacking })
}

fn has_left_controllers(view: &ClusterView<'_>, broker: &Node) -> bool {
    broker
        .own_id()
        .is_some_and(|id| uses_plain_zookeeper(view, id).is_proven())
}

pub const TOPICS_LACKING_IN_ZOOKEEPER: Signal<u64> =
    signal("number of topics that only the brokers have", |view, _| {
        let lacking = served_topics(view)?.lacking;
        Ok(
            Measurement::losses(&lacking, ToString::to_string, zookeeper_content(view)?.1)
                .with_topics(lacking.into_iter().cloned()),
        )
    });

/// The recorded cluster is the reference. What was added since then isn't a difference.
pub(crate) fn with_recording<'a>(recorded: &ClusterView<'a>, current: &ClusterView<'a>) -> Known<Comparison<'a>> {
    let in_snapshot = |error: &Error| Error::new(error.kind, format!("in the snapshot, {}", error.message));
    let (reference, mut denied) = served(recorded).or_else(|failure| unavailable(in_snapshot(&failure.error), None))?;
    let (items, denied_now) = served(current)?;
    denied.extend(denied_now);
    let mut differences = differences(reference, items);
    differences.retain(|difference| !denied.contains(&difference.item.kind()));
    Ok(Comparison {
        reference,
        other: items,
        denied,
        differences,
        unconfirmed: Vec::new(),
    })
}

/// The content that is in effect, and the kinds that couldn't be read. It comes from KRaft after the metadata
/// migration, and from ZooKeeper before it.
fn served<'a>(view: &ClusterView<'a>) -> Known<(&'a Items, BTreeSet<Kind>)> {
    match &view.probe.content {
        Some(content) if !content.kraft.was_skipped() => Ok((&kraft_content(view)?.items, BTreeSet::new())),
        Some(content) if content.zookeeper.was_skipped() => unknown(
            ErrorKind::NotLoaded,
            "no controller has returned the metadata log",
            None,
        ),
        _ => zookeeper_content(view).map(|(content, _)| (&content.items, content.denied.clone())),
    }
}

/// The content of KRaft and the content of ZooKeeper, from the same probe.
pub(crate) struct Sides<'a> {
    kraft: &'a KraftContent,
    zookeeper: &'a ZookeeperContent,
    pub(crate) evidence: Evidence,
}

impl<'a> Sides<'a> {
    pub(crate) fn of(view: &ClusterView<'a>) -> Known<Self> {
        let (zookeeper, evidence) = zookeeper_content(view)?;
        Ok(Self {
            kraft: kraft_content(view)?,
            zookeeper,
            evidence,
        })
    }

    /// The items of ZooKeeper, and those of KRaft.
    pub(crate) fn items(&self) -> (&'a Items, &'a Items) {
        (&self.zookeeper.items, &self.kraft.items)
    }

    fn differences(&self, with_pending: bool) -> Vec<Difference<'a>> {
        let mut differences = differences(&self.kraft.items, &self.zookeeper.items);
        differences.retain(|difference| !self.zookeeper.denied.contains(&difference.item.kind()));
        differences.retain(|difference| with_pending || !self.is_pending(difference.item));
        differences
    }

    /// Whether the controller has yet to write this item to ZooKeeper. A setting is also pending if its topic is,
    /// because the deletion of a topic deletes its settings.
    pub(crate) fn is_pending(&self, item: &Item) -> bool {
        let pending = &self.kraft.pending;
        pending.contains(item) || topic_of_setting(item).is_some_and(|topic| pending.contains(&topic))
    }
}

const NOT_READ: &str = "topics, settings, ACLs and quotas weren't read (kraft-check status --snapshot saves them)";

pub(crate) fn zookeeper_content<'a>(view: &ClusterView<'a>) -> Known<(&'a ZookeeperContent, Evidence)> {
    let Some(content) = &view.probe.content else {
        return unknown(ErrorKind::NotAsked, NOT_READ, None);
    };
    let (_, evidence) = znodes(view, "/brokers/topics")?;
    let evidence = Evidence {
        at: content.zookeeper.at,
        latency_us: content.zookeeper.latency_us,
        ..evidence
    };
    match &content.zookeeper.result {
        Ok(content) => Ok((content, evidence)),
        Err(error)
            if matches!(
                error.kind,
                ErrorKind::Malformed | ErrorKind::TooLarge | ErrorKind::ErrorCode
            ) =>
        {
            unavailable(error.clone(), evidence)
        }
        Err(error) => unavailable(as_zookeeper_error(error), evidence),
    }
}

/// The content only counts if it comes from the log of the live leader.
fn kraft_content<'a>(view: &ClusterView<'a>) -> Known<&'a KraftContent> {
    let Some(content) = &view.probe.content else {
        return unknown(ErrorKind::NotAsked, NOT_READ, None);
    };
    view.log()?;
    content
        .kraft
        .result
        .as_ref()
        .or_else(|error| unavailable(error.clone(), None))
}

/// All differences, sorted. If only one side has a topic, the settings of that topic aren't listed separately.
fn differences<'a>(reference: &'a Items, other: &'a Items) -> Vec<Difference<'a>> {
    if Arc::ptr_eq(&reference.0, &other.0) {
        return Vec::new();
    }
    let mut differences = Vec::new();
    for (item, value) in reference.0.iter() {
        let state = match other.get(item) {
            None => State::Missing,
            Some(other_value) if is_same(value, other_value) => continue,
            Some(_) => State::Different,
        };
        differences.push(Difference { item, state });
    }
    for (item, _) in other.0.iter() {
        if reference.get(item).is_none() {
            let state = State::Extra;
            differences.push(Difference { item, state });
        }
    }
    differences.retain(|difference| !is_setting_of_unshared_topic(difference.item, reference, other));
    differences.sort();
    differences
}

/// Whether the item is a setting of a topic that at least one side lacks.
fn is_setting_of_unshared_topic(item: &Item, reference: &Items, other: &Items) -> bool {
    topic_of_setting(item).is_some_and(|topic| reference.get(&topic).is_none() || other.get(&topic).is_none())
}

/// A topic gets its id when the cluster is upgraded to Kafka 2.8. So the id is ignored if the reference has none.
fn is_same(reference: &Value, other: &Value) -> bool {
    if let Value::Topic { id: None, .. } = reference
        && let Value::Topic {
            partitions, replicas, ..
        } = other
    {
        let other_without_id = Value::Topic {
            id: None,
            partitions: *partitions,
            replicas: *replicas,
        };
        return *reference == other_without_id;
    }
    // A snapshot before format 14 has no salts.
    reference == other || matches!((reference, other), (Value::Present, Value::Salt(_)))
}

fn topic_of_setting(item: &Item) -> Option<Item> {
    if let Item::TopicSetting { topic, .. } = item {
        Some(Item::Topic(Arc::clone(topic)))
    } else {
        None
    }
}
