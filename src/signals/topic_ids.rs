//! The topics whose id has changed, or will change at the next election.
//!
//! CMAK and Kafka's tools before 2.8 write the znode of a topic without its id. This has two stages:
//!
//! 1. The active controller still knows the id, so only ZooKeeper differs from the brokers. Everything works.
//! 2. The next controller has invented an id. ZooKeeper and the brokers agree again, but the replicas keep the former id.
//!    A broker drops such a replica at its next start, and the migration renames it to `*-stray`.

use std::collections::BTreeMap;

use crate::facts::control::is_controlled_by;
use crate::facts::evidence::{Evidence, Source};
use crate::facts::subject::Subject;
use crate::facts::values::Control;
use crate::facts::view::ClusterView;
use crate::facts::{Known, Measurement, Signal, signal, unavailable, unknown};
use crate::kafka::model::topics::AssignedReplica;
use crate::probe::snapshot::topic_ids::{SuspectTopic, TopicIds, TopicZnode};
use crate::probe::snapshot::trial::ForeignReplica;
use crate::probe::snapshot::{Error, ErrorKind, Response};
use crate::probe::zookeeper::as_zookeeper_error;

pub(crate) const IDS_MISSING_IN_ZOOKEEPER: Signal<u64> =
    signal("number of topics without their id in ZooKeeper", |view, _| {
        let (ids, evidence) = comparison(view, "ZooKeeper", "/brokers/topics")?;
        if let Some(error) = &ids.zookeeper_error {
            return unread(&as_zookeeper_error(error), evidence);
        }
        let topics: Vec<&str> = wrong_znodes(view).map(|(topic, _)| &*topic.name).collect();
        Ok(Measurement::count(&topics, evidence).with_topics(topics))
    });

/// For the replicas of one broker, or for all if the subject is the cluster.
pub(crate) const REPLICAS_WITH_OTHER_ID: Signal<u64> =
    signal("number of replicas with another topic id", |view, subject| {
        let (ids, evidence) = comparison(view, "Fetch", "ErrorCode")?;
        let is_included = |broker| subject.id().is_none_or(|id| id == broker);
        let mut replicas = mismatches(view);
        replicas.retain(|it| is_included(it.replica.broker));
        if replicas.is_empty() {
            let results = ids.brokers.iter().filter(|(broker, _)| is_included(**broker));
            let errors = results.filter_map(|(_, result)| result.as_ref().err());
            if let Some(error) = errors.max_by_key(|error| error.kind.is_lost()) {
                return unread(error, evidence);
            }
        }
        Ok(Measurement::count(&replicas, evidence).with_topics(replicas.iter().map(|it| it.topic)))
    });

/// A replica whose directory has another id than its topic.
pub(crate) struct Mismatch<'a> {
    pub(crate) topic: &'a str,
    pub(crate) id_of_topic: &'a str,
    pub(crate) replica: AssignedReplica,
}

impl std::fmt::Display for Mismatch<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}-{} on {}", self.topic, self.replica.index, Subject::Broker(self.replica.broker))
    }
}

/// What the brokers have reported, and what the disks of this host show.
pub(crate) fn mismatches<'a>(view: &ClusterView<'a>) -> Vec<Mismatch<'a>> {
    let mut all = BTreeMap::new();
    for topic in suspects(view) {
        for replica in &topic.refusing {
            all.insert((&*topic.name, *replica), &*topic.id);
        }
    }
    for found in on_disk(view) {
        all.insert((&*found.topic, found.replica), &*found.id_of_topic);
    }
    all.into_iter().map(|((topic, replica), id_of_topic)| Mismatch { topic, id_of_topic, replica }).collect()
}

/// The topics whose znode must get the id that the brokers know. While the KRaft controllers are in charge, another id only
/// means that they haven't written a new topic yet.
pub(crate) fn wrong_znodes<'a>(view: &ClusterView<'a>) -> impl Iterator<Item = (&'a SuspectTopic, &'a TopicZnode)> {
    let is_broker_in_charge = is_controlled_by(view, Control::Broker).is_proven();
    let stored = suspects(view).iter().filter_map(|topic| Some((topic, topic.znode.as_ref()?)));
    stored.filter(move |(topic, znode)| match &znode.data.topic_id {
        // The id of the brokers is wrong as well.
        _ if is_broker_in_charge && do_all_refuse(topic) => false,
        Some(id) => is_broker_in_charge && *id != topic.id,
        None => true,
    })
}

/// The topics that can get their former id back. That breaks no replica, because none has the present id. Only a broker as
/// the controller reads the id from ZooKeeper again.
pub(crate) fn renumbered_topics<'a>(
    view: &ClusterView<'a>,
) -> impl Iterator<Item = (&'a SuspectTopic, &'a TopicZnode)> {
    let is_broker_in_charge = is_controlled_by(view, Control::Broker).is_proven();
    let topics = suspects(view).iter().filter(move |topic| is_broker_in_charge && do_all_refuse(topic));
    topics.filter_map(|topic| Some((topic, topic.znode.as_ref()?)))
}

/// The id in the first directory of this topic on this host.
pub(crate) fn former_id<'a>(view: &ClusterView<'a>, topic: &str) -> Option<&'a str> {
    on_disk(view).find(|found| *found.topic == *topic).map(|found| &*found.id_on_disk)
}

fn do_all_refuse(topic: &SuspectTopic) -> bool {
    topic.asked > 0 && topic.refusing.len() == topic.asked
}

fn suspects<'a>(view: &ClusterView<'a>) -> &'a [SuspectTopic] {
    view.probe.topic_ids.result.as_ref().map_or(&[], |ids| &ids.suspects)
}

fn on_disk<'a>(view: &ClusterView<'a>) -> impl Iterator<Item = &'a ForeignReplica> + use<'a> {
    view.probe.trial.iter().flat_map(|trial| &trial.host).flat_map(|host| &host.foreign_replicas)
}

fn comparison<'a>(view: &ClusterView<'a>, api: &'static str, field: &'static str) -> Known<(&'a TopicIds, Evidence)> {
    let Response { at, latency_us, result, .. } = &view.probe.topic_ids;
    let source = Source::Api { api, version: 0, field };
    let evidence = Evidence { source, endpoint: None, at: *at, latency_us: *latency_us };
    match result {
        Ok(ids) => Ok((ids, evidence)),
        Err(error) => unread(error, evidence),
    }
}

/// Only a lost response closes a gate. Many users lack the permission, or can't reach ZooKeeper, and get a warning.
fn unread<T>(error: &Error, evidence: Evidence) -> Known<T> {
    if error.kind.is_lost() {
        unavailable(error.clone(), evidence)
    } else {
        unknown(ErrorKind::NotAsked, error.message.clone(), None)
    }
}
