//! The records of the prepared cluster, and a consumer that looks for each of them.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use bytes::Bytes;

use crate::harness::ask::{self, admin, groups};
use crate::harness::lab::Lab;
use crate::harness::polling::require;

pub(super) const SHARED: &str = "shared";
const COMPACTED: &str = "compacted";
const OFFSETS: &str = "__consumer_offsets";
const TOPICS: [(&str, &[i32]); 4] = [
    (SHARED, &[1, 2]),
    ("followed", &[2, 1]),
    (COMPACTED, &[1, 2]),
    ("single", &[1]),
];
const GROUP: &str = "readers";
const COMMITTED: i64 = 7;
/// The ages of the records in days. A segment spans a week, so each age begins another one.
const AGES: [i64; 4] = [40, 30, 20, 0];
/// With [`VALUE_BYTES`], each segment has some entries in its index.
const PER_AGE: usize = 12;
const VALUE_BYTES: usize = 1_000;

/// The values that each topic must have.
#[derive(Clone, Default)]
pub(super) struct Records(Vec<(&'static str, Bytes)>);

impl Records {
    pub(super) fn create(lab: &Lab) -> Self {
        lab.create_topics(&TOPICS.map(|(name, replicas)| (name.to_owned(), vec![replicas.to_vec()], None)));
        let topic = admin::Owner::Topic(COMPACTED.to_owned());
        admin::configure(lab.broker(1), &topic, "cleanup.policy", Some("compact")).expect("a changed topic");
        let mut records = Self::default();
        for days in AGES {
            records.write(lab, days);
        }
        lab.eventually(|| {
            let id = groups::coordinator(lab.broker(1), GROUP).map_err(|error| error.to_string())?;
            groups::commit_at(lab.broker(id), GROUP, SHARED, COMMITTED).map_err(|error| error.to_string())
        });
        records
    }

    /// Every second record has the same key, so that compaction removes it.
    pub(super) fn write(&mut self, lab: &Lab, days: i64) {
        for (topic, _) in TOPICS {
            for number in 0..PER_AGE {
                let value = Bytes::from(format!("{:VALUE_BYTES$}", self.0.len() * 2 + number % 2));
                let is_replaced = topic == COMPACTED && number % 2 == 1;
                let key = if is_replaced {
                    Bytes::from("same")
                } else {
                    value.clone()
                };
                lab.eventually(|| {
                    let result = ask::produce_old(leader(lab, topic)?, topic, key.clone(), value.clone(), days);
                    require(matches!(result, Ok(0)), || format!("{topic}: {result:?}"))
                });
                self.0.extend((!is_replaced).then_some((topic, value)));
            }
        }
    }

    /// Describes what a consumer doesn't get.
    pub(super) fn missing(&self, lab: &Lab) -> Vec<String> {
        let of_topic = |(topic, _): (&str, _)| {
            let values = leader(lab, topic).and_then(|it| ask::values(it, topic, 0).map_err(|error| error.to_string()));
            let values: BTreeSet<Bytes> = match values {
                Ok(values) => values.into_iter().collect(),
                Err(reason) => return Some(format!("{topic}: {reason}")),
            };
            let lost = self
                .0
                .iter()
                .filter(|(own, value)| *own == topic && !values.contains(value));
            let count = lost.count();
            (count > 0).then(|| format!("{topic}: {count} records"))
        };
        let committed = leader(lab, OFFSETS).map(|it| groups::committed(it, GROUP, SHARED));
        let of_group = (!matches!(committed, Ok(Ok(COMMITTED)))).then(|| format!("{GROUP}: {committed:?}"));
        TOPICS.into_iter().filter_map(of_topic).chain(of_group).collect()
    }
}

/// Whether every partition has a leader, and exactly its replicas on these brokers in sync.
pub(super) fn are_in_sync(lab: &Lab, brokers: &[i32]) -> bool {
    let names = TOPICS.into_iter().map(|(name, _)| name).chain([OFFSETS]);
    let mut partitions = names.map(|name| lab.partitions(name));
    partitions.all(|partitions| {
        partitions.first().is_some_and(|it| {
            let mut expected = ask::ids(&it.replica_nodes);
            expected.retain(|id| brokers.contains(id));
            expected.is_empty() || it.leader_id.0 >= 0 && ask::ids(&it.isr_nodes) == expected
        })
    })
}

fn leader(lab: &Lab, topic: &str) -> Result<SocketAddr, String> {
    let id = lab.partitions(topic).first().map(|it| it.leader_id.0);
    let id = id.filter(|id| *id >= 0).ok_or("no leader")?;
    Ok(lab.broker(id))
}
