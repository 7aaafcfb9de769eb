//! The topics of a simulated cluster and their `min.insync.replicas`, as metadata records and as znodes.

use std::collections::BTreeMap;

use serde_json::json;

use crate::kafka::protocol::log_encoder::{list, text};
use crate::kafka::protocol::records::content::{CONFIG, PARTITION, REMOVE_TOPIC, TOPIC, TOPIC_RESOURCE};
use crate::kafka::protocol::{self, Record};
use crate::probe::snapshot::content::StateZnode;
use crate::probe::upgrade::MIN_ISR;
use crate::simulator::topics::Topic;

/// The data of each znode by its path. A parent needn't exist to have children.
pub type Znodes = BTreeMap<String, String>;

pub fn topic_id(name: &str) -> [u8; 16] {
    (u128::from(crc32c::crc32c(name.as_bytes())) << 32 | name.len() as u128).to_be_bytes()
}

/// The record that deletes a topic.
pub(crate) fn removal(topic: &Topic) -> Record {
    // The last byte is for the tagged fields.
    Record::Content(REMOVE_TOPIC, [&topic_id(topic.name)[..], &[0]].concat())
}

/// The records of a topic. Their fields are in the order of `TopicRecord.json`, `PartitionRecord.json` and
/// `ConfigRecord.json`, in version 0.
pub(crate) fn records(topic: &Topic) -> Vec<Record> {
    let mut records = vec![record(TOPIC, &|fields| {
        text(fields, topic.name);
        fields.extend(topic_id(topic.name));
    })];
    records.extend((0_i32..).zip(&topic.partitions).map(|(number, partition)| {
        record(PARTITION, &|fields| {
            fields.extend(number.to_be_bytes());
            fields.extend(topic_id(topic.name));
            for ids in [
                &partition.replicas,
                &partition.in_sync,
                &partition.removing,
                &partition.adding,
            ] {
                list(fields, ids, |fields, id| fields.extend(id.to_be_bytes()));
            }
            fields.extend(
                [partition.leader.unwrap_or(-1), partition.epoch, 0]
                    .map(i32::to_be_bytes)
                    .as_flattened(),
            );
        })
    }));
    records.extend(own_min_isr(topic).map(|value| setting(topic.name, MIN_ISR, &value)));
    records
}

pub(crate) fn setting(topic: &str, name: &str, value: &str) -> Record {
    record(CONFIG, &|fields| {
        fields.push(TOPIC_RESOURCE.cast_unsigned());
        for word in [topic, name, value] {
            text(fields, word);
        }
    })
}

fn record(key: u32, write: &dyn Fn(&mut Vec<u8>)) -> Record {
    let mut fields = Vec::new();
    write(&mut fields);
    fields.push(0); // Tagged fields
    Record::Content(key, fields)
}

pub(crate) fn znodes(topics: &[Topic]) -> Znodes {
    let mut znodes = Znodes::new();
    for topic in topics {
        let path = format!("/brokers/topics/{}", topic.name);
        let partitions: BTreeMap<usize, _> = topic.partitions.iter().map(|it| &it.replicas).enumerate().collect();
        znodes.extend(
            partitions
                .keys()
                .map(|number| (format!("{path}/partitions/{number}"), String::new())),
        );
        for (number, partition) in (0..).zip(&topic.partitions) {
            let leader = partition.leader.unwrap_or(-1);
            let isr = &partition.in_sync;
            let state = json!({ "controller_epoch": 1, "leader": leader, "leader_epoch": partition.epoch, "isr": isr });
            znodes.insert(StateZnode::path(topic.name, number), state.to_string());
        }
        let id = protocol::uuid(topic_id(topic.name));
        znodes.insert(
            path,
            json!({ "version": 3, "topic_id": id, "partitions": partitions }).to_string(),
        );
        let config: BTreeMap<_, _> = own_min_isr(topic).map(|value| (MIN_ISR, value)).into_iter().collect();
        znodes.insert(
            format!("/config/topics/{}", topic.name),
            json!({ "version": 1, "config": config }).to_string(),
        );
    }
    znodes
}

/// The topic's own `min.insync.replicas`. `None` if the topic has Kafka's default.
fn own_min_isr(topic: &Topic) -> Option<String> {
    (topic.min_in_sync > 1).then(|| topic.min_in_sync.to_string())
}
