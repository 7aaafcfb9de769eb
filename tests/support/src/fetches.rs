//! Builds responses to `Fetch` and `FetchSnapshot`.
//! The fuzzer in `tests/fuzz` also includes this file.

use bytes::Bytes;
use kafka_protocol::messages::fetch_response::{
    AbortedTransaction, EpochEndOffset, FetchableTopicResponse, LeaderIdAndEpoch, NodeEndpoint, PartitionData,
    SnapshotId as FetchedId,
};
use kafka_protocol::messages::fetch_snapshot_response::{
    LeaderIdAndEpoch as LeaderOfSnapshot, NodeEndpoint as PlaceOfLeader, PartitionSnapshot, SnapshotId as PartId,
    TopicSnapshot,
};
use kafka_protocol::messages::{
    BrokerId, FetchRequest, FetchResponse, FetchSnapshotRequest, FetchSnapshotResponse, TopicName,
};
use kafka_protocol::protocol::StrBytes;
use kraft_check::kafka::protocol::{METADATA_TOPIC, fetch_request};

use crate::apis::{frame, text};

pub fn make_fetch(n: &[u8], version: i16) -> Bytes {
    let own = fetch_request(0, 0, 0).topics.remove(0).topic_id;
    let number = |place: usize| i32::from(n.get(place).copied().unwrap_or_default());
    let partition = |index: &u8| {
        let data = PartitionData::default();
        let data = data
            .with_high_watermark(i64::from(*index) - 1)
            .with_log_start_offset(i64::from(number(1)));
        let data = data.with_records((!index.is_multiple_of(3)).then(|| Bytes::copy_from_slice(n)));
        let aborted = AbortedTransaction::default().with_first_offset(7);
        let data = data.with_aborted_transactions((index % 4 == 1).then(|| vec![aborted; usize::from(index % 8)]));
        let leader = LeaderIdAndEpoch::default()
            .with_leader_id(BrokerId(number(0) - 1))
            .with_leader_epoch(number(1));
        let data = if index.is_multiple_of(5) {
            data
        } else {
            data.with_current_leader(leader)
        };
        let id = FetchedId::default()
            .with_end_offset(i64::from(number(2)))
            .with_epoch(number(3));
        let data = if index % 7 == 1 {
            data.with_snapshot_id(id)
        } else {
            data
        };
        let diverging = EpochEndOffset::default()
            .with_epoch(number(3))
            .with_end_offset(i64::from(number(2)));
        if index % 7 == 2 {
            data.with_diverging_epoch(diverging)
        } else {
            data
        }
    };
    // Error responses have no partition.
    let topic = FetchableTopicResponse::default().with_topic_id(own);
    let topic = topic.with_partitions(n.iter().take(1).map(partition).collect());
    let response = FetchResponse::default().with_error_code(i16::from(n.is_empty()));
    let response = response.with_responses(n.iter().take(1).map(|_| topic.clone()).collect());
    let place = |id: &u8| {
        let place = NodeEndpoint::default()
            .with_node_id(BrokerId(i32::from(*id)))
            .with_host(text(n))
            .with_port(9093);
        place.with_rack(id.is_multiple_of(2).then(|| text(n)))
    };
    let places = if version >= 16 {
        n.iter().skip(1).take(2).map(place).collect()
    } else {
        Vec::new()
    };
    frame::<FetchRequest>(&response.with_node_endpoints(places), version)
}

pub fn make_fetch_snapshot(n: &[u8], version: i16) -> Bytes {
    let partition = |index: &u8| {
        let id = PartId::default().with_end_offset(i64::from(*index)).with_epoch(3);
        let part = PartitionSnapshot::default().with_snapshot_id(id);
        let part = part.with_size(i64::from(*index) * 2).with_position(i64::from(*index));
        let leader = LeaderOfSnapshot::default()
            .with_leader_id(BrokerId(3001))
            .with_leader_epoch(4);
        let part = if index.is_multiple_of(5) {
            part
        } else {
            part.with_current_leader(leader)
        };
        part.with_unaligned_records(Bytes::copy_from_slice(n))
    };
    let topic = TopicSnapshot::default().with_name(TopicName(StrBytes::from_static_str(METADATA_TOPIC)));
    let topic = topic.with_partitions(n.iter().take(1).map(partition).collect());
    let response = FetchSnapshotResponse::default().with_error_code(-i16::from(n.is_empty()));
    let response = response.with_topics(n.iter().take(1).map(|_| topic.clone()).collect());
    let place = |id: &u8| {
        PlaceOfLeader::default()
            .with_node_id(BrokerId(i32::from(*id)))
            .with_host(text(n))
    };
    let places = if version >= 1 {
        n.iter().take(2).map(place).collect()
    } else {
        Vec::new()
    };
    frame::<FetchSnapshotRequest>(&response.with_node_endpoints(places), version)
}
