//! Compares two sets of topics, settings, ACLs, quotas and users: ZooKeeper with KRaft, or a cluster with its snapshot.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use serde::Serialize;

use crate::facts::evidence::Evidence;
use crate::facts::mode::uses_plain_zookeeper;
use crate::facts::subject::Subject;
use crate::facts::truth::Truth;
use crate::facts::view::{ClusterView, earlier};
use crate::facts::zookeeper::{DUAL_WRITE_ACTIVE, znodes};
use crate::facts::{Known, Measurement, Signal, signal, unavailable, unknown};
use crate::probe::snapshot::content::{Item, Items, Kind, KraftContent, Value, ZookeeperContent};
use crate::probe::snapshot::{Error, ErrorKind, Node};
use crate::probe::zookeeper::as_zookeeper_error;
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
    /// The kinds that ZooKeeper didn't return without a login.
    pub(crate) denied: BTreeSet<Kind>,
    /// Sorted.
    pub(crate) differences: Vec<Difference<'a>>,
    /// Differences that only the last probe shows.
    pub(crate) unconfirmed: Vec<Difference<'a>>,
}

/// What ZooKeeper doesn't have, or has in an older version.
pub(crate) fn lacking<'a>(differences: &[Difference<'a>]) -> Vec<Difference<'a>> {
    differences
        .iter()
        .filter(|it| it.state != State::Extra)
        .copied()
        .collect()
}

pub(crate) fn extra<'a>(differences: &[Difference<'a>]) -> Vec<Difference<'a>> {
    differences
        .iter()
        .filter(|it| it.state == State::Extra)
        .copied()
        .collect()
}

/// Leaves out what ZooKeeper can't store, because [`UNSTORABLE`] counts that.
pub const LACKING_IN_ZOOKEEPER: Signal<u64> = signal("number of items that ZooKeeper lacks", |view, _| {
    let Comparison {
        differences,
        unconfirmed,
        ..
    } = with_zookeeper(view)?;
    let evidence = Sides::of(view)?.evidence;
    let mut lacking_items = lacking(&differences);
    lacking_items.retain(|it| it.item.fits_in_zookeeper());
    match lacking(&unconfirmed).first() {
        Some(first) if lacking_items.is_empty() => unknown(
            ErrorKind::NotConfirmed,
            format!("only one probe shows that ZooKeeper lacks {first}"),
            evidence,
        ),
        _ => Ok(Measurement::count(&lacking_items, evidence)
            .with_topics(lacking_items.iter().filter_map(|it| it.item.topic()))),
    }
});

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

/// A new active controller only updates the partitions of a topic that ZooKeeper knows, and never creates their znodes
/// (KAFKA-21142).
pub(crate) fn missing_znodes<'a>(view: &ClusterView<'a>) -> Vec<MissingZnodes<'a>> {
    /// More than Kafka allows, so that a damaged snapshot can't take all memory.
    const PARTITIONS_MAX: u32 = 1_000_000;
    let Ok(sides) = Sides::of(view) else { return Vec::new() };
    let (zookeeper, has_stopped) = (sides.zookeeper, have_writes_stopped(view).is_proven());
    let missing = |(item, value): &'a (Item, Value)| {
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
        let unusual = zookeeper.partition_znodes.get(topic);
        let has_znode = |index: &u32| unusual.map_or(index < assigned, |it| it.iter().any(|all| all.contains(index)));
        let partitions: Vec<u32> = (0..PARTITIONS_MAX.min(*partitions))
            .filter(|index| !has_znode(index))
            .collect();
        let is_missing = id == stored_id && !partitions.is_empty() && (has_stopped || !sides.is_pending(item));
        is_missing.then(|| MissingZnodes {
            topic,
            lacks_parent: matches!(unusual, Some(None)),
            partitions,
        })
    };
    sides.kraft.items.0.iter().filter_map(missing).collect()
}

pub(crate) fn have_writes_stopped(view: &ClusterView<'_>) -> Truth {
    !DUAL_WRITE_ACTIVE.truth(view, Subject::Quorum)
}

/// KRaft is the reference. A difference counts if both probes show it, and if no write to ZooKeeper is pending for it.
pub(crate) fn with_zookeeper<'a>(view: &ClusterView<'a>) -> Known<Comparison<'a>> {
    let (sides, has_stopped) = (Sides::of(view)?, have_writes_stopped(view).is_proven());
    let previous = earlier(view)
        .and_then(Sides::of)
        .map(|sides| sides.differences(has_stopped))
        .unwrap_or_default();
    let (differences, unconfirmed) = sides
        .differences(has_stopped)
        .into_iter()
        .partition(|it| previous.binary_search(it).is_ok());
    Ok(Comparison {
        reference: &sides.kraft.items,
        denied: sides.zookeeper.denied.clone(),
        differences,
        unconfirmed,
    })
}

/// The topics of the brokers, next to those in ZooKeeper.
pub(crate) struct ServedTopics<'a> {
    pub(crate) count: usize,
    /// Sorted. Both probes show that ZooKeeper lacks them.
    pub(crate) lacking: Vec<&'a Arc<str>>,
}

/// For topics that the metadata log can't reveal: it can't be read, or the brokers have left the controllers.
pub(crate) fn served_topics<'a>(view: &ClusterView<'a>) -> Known<ServedTopics<'a>> {
    let has_log = stable_log(view).is_ok() && with_zookeeper(view).is_ok();
    let unknown_to_zookeeper = |view: &ClusterView<'a>| -> Known<(usize, BTreeSet<&'a Arc<str>>)> {
        let is_asked = |node: &Node| {
            !has_log
                || node
                    .own_id()
                    .is_some_and(|id| uses_plain_zookeeper(view, id).is_proven())
        };
        let responses = reported_topics(view).0.into_iter().filter(|(node, _)| is_asked(node));
        let mut names: BTreeSet<_> = responses
            .flat_map(|(_, topics)| topics.replica_sets())
            .map(|it| it.topic)
            .collect();
        if names.is_empty() {
            return unknown(
                ErrorKind::NotAsked,
                "no broker lists topics that could be compared",
                None,
            );
        }
        let (count, (zookeeper, _)) = (names.len(), zookeeper_content(view)?);
        if zookeeper.denied.contains(&Kind::Topics) {
            return unknown(
                ErrorKind::ZookeeperLogin,
                "ZooKeeper requires a login for the topics",
                None,
            );
        }
        names.retain(|name| zookeeper.items.get(&Item::Topic(Arc::clone(name))).is_none());
        Ok((count, names))
    };
    let (count, names) = unknown_to_zookeeper(view)?;
    // The first probe can have passed its content on to the second one.
    let before = earlier(view).and_then(unknown_to_zookeeper).ok();
    let lacking = names
        .into_iter()
        .filter(|name| before.as_ref().is_none_or(|(_, before)| before.contains(name)));
    Ok(ServedTopics {
        count,
        lacking: lacking.collect(),
    })
}

pub const TOPICS_LACKING_IN_ZOOKEEPER: Signal<u64> =
    signal("number of topics that only the brokers have", |view, _| {
        let lacking = served_topics(view)?.lacking;
        Ok(Measurement::count(&lacking, zookeeper_content(view)?.1).with_topics(lacking.into_iter().cloned()))
    });

/// The recorded cluster is the reference. What was added since then isn't a difference.
pub(crate) fn with_recording<'a>(recorded: &ClusterView<'a>, current: &ClusterView<'a>) -> Known<Comparison<'a>> {
    let in_snapshot = |error: &Error| Error::new(error.kind, format!("in the snapshot, {}", error.message));
    let (reference, mut denied) = served(recorded).or_else(|failure| unavailable(in_snapshot(&failure.error), None))?;
    let (items, denied_now) = served(current)?;
    denied.extend(denied_now);
    let mut differences = lacking(&differences(reference, items));
    differences.retain(|it| !denied.contains(&it.item.kind()));
    Ok(Comparison {
        reference,
        denied,
        differences,
        unconfirmed: Vec::new(),
    })
}

/// The content of KRaft from the metadata migration on, and otherwise that of ZooKeeper.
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

/// Both contents of one probe.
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

    fn differences(&self, with_pending: bool) -> Vec<Difference<'a>> {
        let mut differences = differences(&self.kraft.items, &self.zookeeper.items);
        differences.retain(|it| !self.zookeeper.denied.contains(&it.item.kind()));
        differences.retain(|it| with_pending || !self.is_pending(it.item));
        differences
    }

    /// The deletion of a topic also deletes its settings.
    fn is_pending(&self, item: &Item) -> bool {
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

/// Sorted. A topic that only one side has stands for its settings.
fn differences<'a>(reference: &'a Items, other: &'a Items) -> Vec<Difference<'a>> {
    if Arc::ptr_eq(&reference.0, &other.0) {
        return Vec::new();
    }
    let of_reference = reference.0.iter().filter_map(|(item, value)| match other.get(item) {
        None => Some(Difference {
            item,
            state: State::Missing,
        }),
        Some(other) => (!is_same(value, other)).then_some(Difference {
            item,
            state: State::Different,
        }),
    });
    let extra = other.0.iter().filter(|(item, _)| reference.get(item).is_none());
    let extra = extra.map(|(item, _)| Difference {
        item,
        state: State::Extra,
    });
    let is_on_both_sides = |topic: Item| reference.get(&topic).is_some() && other.get(&topic).is_some();
    let mut differences: Vec<_> = of_reference
        .chain(extra)
        .filter(|it| topic_of_setting(it.item).is_none_or(is_on_both_sides))
        .collect();
    differences.sort();
    differences
}

/// A topic gets its id when the cluster is upgraded to Kafka 2.8.
fn is_same(reference: &Value, other: &Value) -> bool {
    match (reference, other) {
        (
            Value::Topic { id: None, .. },
            Value::Topic {
                partitions, replicas, ..
            },
        ) => {
            *reference
                == Value::Topic {
                    id: None,
                    partitions: *partitions,
                    replicas: *replicas,
                }
        }
        _ => reference == other,
    }
}

fn topic_of_setting(item: &Item) -> Option<Item> {
    if let Item::TopicSetting { topic, .. } = item {
        Some(Item::Topic(Arc::clone(topic)))
    } else {
        None
    }
}
