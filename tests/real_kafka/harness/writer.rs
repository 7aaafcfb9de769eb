//! Writes numbered records with `acks=all` to every partition of a cluster, and reads them back.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::sleep;
use std::time::{Duration, Instant};

use bytes::Bytes;

use crate::harness::ask;

/// `NOT_ENOUGH_REPLICAS` and `NOT_ENOUGH_REPLICAS_AFTER_APPEND`. A producer would retry, which hides a short outage.
const TOO_FEW_REPLICAS: [i16; 2] = [19, 20];
/// How long a write is retried after other errors, such as a new leader.
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(30);
const PAUSE: Duration = Duration::from_millis(50);

/// A topic and the index of a partition.
type Partition = (String, i32);

pub(crate) struct Writer {
    brokers: BTreeMap<i32, SocketAddr>,
    failures: Mutex<Vec<String>>,
}

#[derive(Default)]
pub(crate) struct Written {
    pub(crate) acknowledged: BTreeMap<Partition, Vec<Bytes>>,
    pub(crate) slowest: Duration,
}

impl Writer {
    pub(crate) fn new(brokers: BTreeMap<i32, SocketAddr>) -> Self {
        Self {
            brokers,
            failures: Mutex::default(),
        }
    }

    /// Also writes to topics that are created later.
    pub(crate) fn write_until(&self, has_ended: &AtomicBool) -> Written {
        let mut written = Written::default();
        let mut number = 0_u64;
        while !has_ended.load(Ordering::Relaxed) {
            for (partition, leader) in self.leaders(0) {
                number += 1;
                let (value, began) = (Bytes::from(number.to_string()), Instant::now());
                match self.write(&partition, leader, &value) {
                    Ok(()) => written.acknowledged.entry(partition).or_default().push(value),
                    Err(error) => self
                        .failures
                        .lock()
                        .expect("no panic")
                        .push(format!("{partition:?}: {error}")),
                }
                written.slowest = written.slowest.max(began.elapsed());
                sleep(PAUSE);
                if has_ended.load(Ordering::Relaxed) {
                    break;
                }
            }
        }
        written
    }

    /// The writes that have failed since the last call.
    pub(crate) fn take_failures(&self) -> Vec<String> {
        std::mem::take(&mut self.failures.lock().expect("no panic"))
    }

    /// The number of acknowledged records that the leaders don't have.
    pub(crate) fn count_lost(&self, written: &Written) -> usize {
        let leaders = self.leaders(0);
        let lost = written.acknowledged.iter().map(|(partition, values)| {
            let stored = ask::values(self.brokers[&leaders[partition]], &partition.0, partition.1);
            let stored: BTreeSet<Bytes> = stored.expect("the records").into_iter().collect();
            values.iter().filter(|value| !stored.contains(*value)).count()
        });
        lost.sum()
    }

    fn write(&self, partition: &Partition, mut leader: i32, value: &Bytes) -> Result<(), String> {
        let deadline = Instant::now() + DELIVERY_TIMEOUT;
        let mut attempts = 0;
        loop {
            let address = self.brokers.get(&leader);
            match address.map(|address| ask::produce_value(*address, &partition.0, partition.1, value.clone())) {
                Some(Ok(0)) => return Ok(()),
                Some(Ok(error)) if TOO_FEW_REPLICAS.contains(&error) => return Err(format!("error {error}")),
                result if Instant::now() > deadline => return Err(format!("leader {leader}: {result:?}")),
                _ => sleep(PAUSE),
            }
            attempts += 1;
            leader = self.leaders(attempts).get(partition).copied().unwrap_or(leader);
        }
    }

    /// Each attempt starts with another broker, because a broker that is stopping has stale metadata.
    fn leaders(&self, attempt: usize) -> BTreeMap<Partition, i32> {
        let brokers = self.brokers.values().cycle().skip(attempt).take(self.brokers.len());
        let metadata = brokers
            .filter_map(|broker| ask::metadata(*broker).ok())
            .find(|it| !it.topics.is_empty());
        let mut leaders = BTreeMap::new();
        for topic in metadata.map(|it| it.topics).unwrap_or_default() {
            let name = topic.name.expect("a name").to_string();
            leaders.extend(
                topic
                    .partitions
                    .iter()
                    .map(|it| ((name.clone(), it.partition_index), it.leader_id.0)),
            );
        }
        leaders
    }
}
