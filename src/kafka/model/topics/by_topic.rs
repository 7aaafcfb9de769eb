//! How a snapshot stores degraded partitions. Without the names of the fields and with each topic named once, a
//! million of them take 35 MB.

use std::sync::Arc;

use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::kafka::NodeId;
use crate::kafka::model::topics::{Partition, Replicas};

/// The fields of a [`Partition`] after its topic, in their order.
type Row<R> = (i32, i16, NodeId, R, R, R);

#[derive(Serialize)]
struct OfTopic<'a> {
    topic: &'a str,
    rows: Vec<Row<&'a Replicas>>,
}

/// Up to format 13, an entry has the fields of a single partition instead of rows.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Entry {
    topic: Arc<str>,
    rows: Option<Vec<Row<Replicas>>>,
    index: Option<i32>,
    error_code: Option<i16>,
    leader: Option<NodeId>,
    replicas: Option<Replicas>,
    isr: Option<Replicas>,
    offline: Option<Replicas>,
}

impl Entry {
    fn into_rows(self) -> Option<Vec<Row<Replicas>>> {
        self.rows.or_else(|| {
            Some(vec![(
                self.index?,
                self.error_code?,
                self.leader?,
                self.replicas?,
                self.isr?,
                self.offline?,
            )])
        })
    }
}

pub(super) fn serialize<S: Serializer>(partitions: &[Partition], serializer: S) -> Result<S::Ok, S::Error> {
    let topics = partitions.chunk_by(Partition::has_topic_of);
    serializer.collect_seq(topics.filter_map(|partitions| {
        Some(OfTopic {
            topic: &partitions.first()?.topic,
            rows: partitions.iter().map(row).collect(),
        })
    }))
}

fn row(it: &Partition) -> Row<&Replicas> {
    (it.index, it.error_code, it.leader, &it.replicas, &it.isr, &it.offline)
}

pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Arc<Vec<Partition>>, D::Error> {
    let mut partitions = Vec::new();
    for entry in Vec::<Entry>::deserialize(deserializer)? {
        let topic = Arc::clone(&entry.topic);
        let rows = entry.into_rows().ok_or_else(|| D::Error::missing_field("rows"))?;
        for (index, error_code, leader, replicas, isr, offline) in rows {
            partitions.push(Partition {
                topic: Arc::clone(&topic),
                index,
                error_code,
                leader,
                replicas,
                isr,
                offline,
            });
        }
    }
    Ok(Arc::new(partitions))
}
