//! A producer with `acks=all` and a consumer group, which keep trying during an emergency.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, JoinHandle, sleep};
use std::time::{Duration, Instant};

use bytes::Bytes;

use crate::harness::ask::{self, groups};
use crate::harness::lab::Lab;
use crate::harness::polling::require;

pub(super) const TOPIC: &str = "orders";
const GROUP: &str = "billing";
const PAUSE: Duration = Duration::from_millis(200);

pub(super) struct Clients {
    has_ended: Arc<AtomicBool>,
    thread: JoinHandle<Acknowledged>,
}

#[derive(Default)]
pub(super) struct Acknowledged {
    /// With the index of their partition.
    records: Vec<(i32, Bytes)>,
    /// When each of them was acknowledged.
    times: Vec<(i32, Instant)>,
    offset: i64,
}

impl Clients {
    /// Each broker gets every request, so that one which wrongly believes that it leads gets its chance.
    pub(super) fn start(brokers: Vec<SocketAddr>) -> Self {
        let has_ended = Arc::new(AtomicBool::new(false));
        let flag = Arc::clone(&has_ended);
        let thread = thread::spawn(move || {
            let mut acknowledged = Acknowledged::default();
            for (number, broker) in (1..)
                .zip(brokers.iter().cycle())
                .take_while(|_| !flag.load(Ordering::Relaxed))
            {
                acknowledged.send(*broker, number);
                sleep(PAUSE);
            }
            acknowledged
        });
        Self { has_ended, thread }
    }

    pub(super) fn stop(self) -> Acknowledged {
        self.has_ended.store(true, Ordering::Relaxed);
        self.thread.join().expect("no panic")
    }
}

impl Acknowledged {
    fn send(&mut self, broker: SocketAddr, number: i64) {
        let value = Bytes::from(number.to_string());
        for index in 0..2 {
            if ask::produce_value(broker, TOPIC, index, value.clone()).is_ok_and(|error| error == 0) {
                self.records.push((index, value.clone()));
                self.times.push((index, Instant::now()));
            }
        }
        if groups::commit_at(broker, GROUP, TOPIC, number).is_ok() {
            self.offset = number;
        }
    }

    /// The longest time since `start` in which a partition acknowledged no record.
    pub(super) fn longest_refusal(&self, start: Instant) -> Duration {
        let of_partition = |index| {
            let later = self
                .times
                .iter()
                .filter(|(of, time)| *of == index && *time > start)
                .map(|(_, time)| *time);
            let times: Vec<Instant> = [start].into_iter().chain(later).collect();
            times
                .windows(2)
                .map(|pair| pair[1] - pair[0])
                .max()
                .unwrap_or_else(|| start.elapsed())
        };
        of_partition(0).max(of_partition(1))
    }

    pub(super) fn assert_kept(&self, lab: &Lab) {
        assert!(
            !self.records.is_empty() && self.offset > 0,
            "the clients have never worked"
        );
        for partition in lab.partitions(TOPIC) {
            let index = partition.partition_index;
            let stored = ask::values(lab.broker(partition.leader_id.0), TOPIC, index).expect("the records");
            let stored = BTreeSet::from_iter(stored);
            let lost: Vec<_> = self
                .records
                .iter()
                .filter(|(of, value)| *of == index && !stored.contains(value))
                .collect();
            assert!(lost.is_empty(), "acknowledged, but lost: {lost:?}");
        }
        let committed =
            lab.eventually(|| groups::committed(coordinator(lab), GROUP, TOPIC).map_err(|it| it.to_string()));
        assert!(
            committed >= self.offset,
            "the group is at offset {committed}, but has committed {}",
            self.offset
        );
        lab.eventually(|| require(lab.write(TOPIC), || "the cluster refuses records".to_owned()));
        println!("kept: {} records, and offset {}", self.records.len(), self.offset);
    }
}

/// The first call creates `__consumer_offsets`.
pub(super) fn coordinator(lab: &Lab) -> SocketAddr {
    lab.broker(lab.eventually(|| groups::coordinator(lab.broker(1), GROUP).map_err(|error| error.to_string())))
}
