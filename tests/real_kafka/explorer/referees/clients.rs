//! Producers with `acks=all`, and consumer groups that commit offsets.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::thread::scope;
use std::time::Duration;

use bytes::Bytes;

use crate::explorer::content::{Content, OFFSETS_TOPIC};
use crate::explorer::deployment::Deployment;
use crate::harness::ask::{self, groups};
use crate::harness::polling::within;

/// Their hash codes are 99, 97 and 98, so each partition of `__consumer_offsets` has one group.
const GROUPS: [&str; 3] = ["c", "a", "b"];

/// A topic and an index. A partition of `__consumer_offsets` stands for its consumer group.
pub(super) type Partition = (String, i32);
pub(super) type Records = BTreeMap<Partition, Vec<Bytes>>;

pub(super) struct Clients {
    partitions: BTreeSet<Partition>,
    consumed_topic: String,
    rounds: usize,
    pub(super) acknowledged: Records,
}

impl Clients {
    pub(super) fn new(content: &Content) -> Self {
        let topics = content
            .topics
            .iter()
            .map(|(name, partitions, _)| (name.as_str(), partitions.len()));
        let topics = topics.chain([(OFFSETS_TOPIC, GROUPS.len())]);
        let partitions = topics.flat_map(|(name, count)| (0..).take(count).map(move |index| (name.to_owned(), index)));
        let consumed_topic = content.topics[0].0.clone();
        Self {
            partitions: partitions.collect(),
            consumed_topic,
            rounds: 0,
            acknowledged: Records::new(),
        }
    }

    pub(super) fn all(&self) -> BTreeSet<Partition> {
        self.partitions.clone()
    }

    /// Retries until each partition has accepted a write.
    pub(super) fn await_writes(
        &mut self,
        deployment: &Deployment,
        mut pending: BTreeSet<Partition>,
        limit: Duration,
    ) -> Result<(), String> {
        within(limit, || {
            pending = &pending - &self.write(deployment, &pending);
            if pending.is_empty() {
                Ok(())
            } else {
                Err(format!("writes fail for {limit:?}: {pending:?}"))
            }
        })
    }

    /// Returns the partitions that have accepted the write.
    pub(super) fn write(&mut self, deployment: &Deployment, partitions: &BTreeSet<Partition>) -> BTreeSet<Partition> {
        self.rounds += 1;
        let record = Bytes::from(format!("<record {}>", self.rounds));
        let accepts = |(topic, index): &Partition, leader| {
            if topic == OFFSETS_TOPIC {
                let group = GROUPS[usize::try_from(*index).expect("an index")];
                return groups::commit(leader, group, &self.consumed_topic).is_ok();
            }
            ask::produce_value(leader, topic, *index, record.clone()).is_ok_and(|error| error == 0)
        };
        let leaders = leaders(deployment, partitions, self.rounds);
        let accepted: BTreeSet<Partition> = scope(|scope| {
            let writes = leaders
                .iter()
                .map(|(it, leader)| scope.spawn(|| accepts(it, *leader).then(|| it.clone())));
            writes
                .collect::<Vec<_>>()
                .into_iter()
                .filter_map(|write| write.join().expect("no panic"))
                .collect()
        });
        for partition in accepted.iter().filter(|(topic, _)| topic != OFFSETS_TOPIC) {
            self.acknowledged
                .entry(partition.clone())
                .or_default()
                .push(record.clone());
        }
        accepted
    }
}

/// Omits leaders that are down. Each round begins with another broker, because one can have stale metadata.
pub(super) fn leaders(
    deployment: &Deployment,
    partitions: &BTreeSet<Partition>,
    round: usize,
) -> BTreeMap<Partition, SocketAddr> {
    let brokers = deployment.live_brokers();
    let topics: BTreeSet<&str> = partitions.iter().map(|(topic, _)| topic.as_str()).collect();
    let mut entries = brokers.values().cycle().skip(round).take(brokers.len());
    let metadata = entries.find_map(|broker| ask::metadata_of(*broker, topics.iter().copied()).ok());
    let mut leaders = BTreeMap::new();
    for topic in metadata.map_or_default(|it| it.topics) {
        let name = topic.name.expect("a name").to_string();
        let led = topic
            .partitions
            .iter()
            .filter_map(|it| Some((it.partition_index, *brokers.get(&it.leader_id.0)?)));
        leaders.extend(led.map(|(index, leader)| ((name.clone(), index), leader)));
    }
    leaders.retain(|partition, _| partitions.contains(partition));
    leaders
}
