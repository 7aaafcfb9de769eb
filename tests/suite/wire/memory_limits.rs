//! Runs the binary with 64 MB of data memory against the largest responses that each API allows.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::sync::Arc;

use bytes::BytesMut;
use kafka_protocol::messages::metadata_response::MetadataResponseBroker;
use kafka_protocol::messages::{
    ApiVersionsRequest, BrokerId, DescribeClusterRequest, DescribeConfigsRequest, DescribeQuorumRequest,
    ListPartitionReassignmentsRequest, MetadataRequest, MetadataResponse,
};
use kafka_protocol::protocol::{Encodable, Request, StrBytes};
use kraft_check::kafka::protocol::{ApiRequest, PARTITIONS_MAX, TOPICS_LIMIT};
use serde_json::Value;
use support::errors::errors;

use crate::harness::binary::run_within;
use crate::wire::hostile_peers::{framed, peer, request};

pub(crate) const KILOBYTES: u32 = 64 * 1024;

/// A response that consists of one long list. Short elements with an unknown tagged field take the most memory per
/// byte.
struct Heavy {
    key: i16,
    version: i16,
    before: &'static [u8],
    element: &'static [u8],
    behind: &'static [u8],
    limit: usize,
}

const HEAVY: [Heavy; 4] = [
    Heavy {
        key: MetadataRequest::KEY,
        version: 12,
        before: &[0; 5],
        element: &[0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 1, 99, 0], // a broker
        behind: &[0, 0, 0, 0, 0, 1, 0],
        limit: MetadataRequest::MAX_RESPONSE_BYTES,
    },
    Heavy {
        key: DescribeQuorumRequest::KEY,
        version: 2,
        before: &[0, 0, 0, 0, 1, 2, 0, 0, 0, 0],
        element: &[1, 1, 0, 0, 1, 99, 0], // a listener of a node
        behind: &[0, 0],
        limit: DescribeQuorumRequest::MAX_RESPONSE_BYTES,
    },
    Heavy {
        key: DescribeClusterRequest::KEY,
        version: 1,
        before: &[0, 0, 0, 0, 0, 0, 0, 0, 2, 1, 0, 0, 0, 0],
        element: &[0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 1, 99, 0], // a controller
        behind: &[0; 5],
        limit: DescribeClusterRequest::MAX_RESPONSE_BYTES,
    },
    Heavy {
        key: DescribeConfigsRequest::KEY,
        version: 4,
        before: &[0, 0, 0, 0, 0, 2, 0, 0, 0, 4, 2, b'1', 2, 1, 0, 0, 0, 0],
        element: &[1, 0, 0, 1, 99, 0], // a synonym of a property
        behind: &[0; 5],
        limit: DescribeConfigsRequest::MAX_RESPONSE_BYTES,
    },
];

impl Heavy {
    /// Everything after the correlation id.
    fn body(&self) -> Vec<u8> {
        list(self.before, self.element, self.behind, self.limit)
    }
}

fn list(before: &[u8], element: &[u8], behind: &[u8], limit: usize) -> Vec<u8> {
    // Reserve four bytes for the list length and four for the correlation id.
    let count = (limit - before.len() - behind.len() - 8) / element.len();
    [before, &compact(count), &element.repeat(count), behind].concat()
}

/// The length of a compact array: the count plus 1 as an unsigned varint.
fn compact(count: usize) -> Vec<u8> {
    let mut left = count + 1;
    let mut bytes = Vec::new();
    while left > 0x7f {
        bytes.push(u8::try_from(left & 0x7f | 0x80).expect("a byte"));
        left >>= 7;
    }
    bytes.push(u8::try_from(left).expect("a byte"));
    bytes
}

/// An `ApiVersions` response with each API from version 0 to the given one. The set of APIs distinguishes brokers from
/// controllers.
pub(crate) fn listed(apis: &[(i16, i16)]) -> Vec<u8> {
    let api = |(key, highest): &(i16, i16)| [&key.to_be_bytes()[..], &[0, 0], &highest.to_be_bytes(), &[0]].concat();
    let all: Vec<u8> = apis.iter().flat_map(api).collect();
    [&[0, 0][..], &compact(apis.len()), &all, &[0; 5]].concat()
}

#[test]
fn largest_responses_fit_in_64_mb() {
    let bodies: Arc<Vec<(i16, Vec<u8>)>> = Arc::new(HEAVY.iter().map(|heavy| (heavy.key, heavy.body())).collect());
    for (flag, own) in [("-b", &[0, 4, 5, 6][..]), ("-C", &[52])] {
        let heavy = HEAVY.iter().map(|heavy| (heavy.key, heavy.version));
        let all: Vec<(i16, i16)> = own.iter().map(|key| (*key, 0)).chain(heavy).collect();
        let bodies = Arc::clone(&bodies);
        let listed = listed(&all);
        let port = peer(move |mut stream| {
            while let Some((key, correlation_id)) = request(&mut stream) {
                let heavy = bodies.iter().find(|(heavy, _)| *heavy == key).map(|(_, body)| body);
                assert!(
                    heavy.is_some() || key == ApiVersionsRequest::KEY,
                    "unexpected request for API {key}"
                );
                if stream
                    .write_all(&framed(correlation_id, heavy.unwrap_or(&listed)))
                    .is_err()
                {
                    return;
                }
            }
        });
        let ran = run_within(
            KILOBYTES,
            &[
                "stage",
                "brokers-migrated",
                flag,
                &format!("127.0.0.1:{port}"),
                "-ojson",
            ],
        );
        let document = ran.json();
        assert_eq!(document["verdict"], "unknown", "{document}");
        let errors = format!("{:?}", errors(&document));
        // These errors are only reported after a response has been decoded.
        let read = ["an invalid address of node 0", "more than 10000 brokers"];
        assert!(
            read.iter().any(|words| errors.contains(words)),
            "the responses were decoded: {errors}"
        );
    }
}

/// The `Metadata` version of most test cases.
const WITH_TOPICS: i16 = 12;

/// A broker with the given topics and reassignments. Its configuration response is as large as allowed.
fn broker_with(version: i16, topics: Vec<u8>, moved: Vec<u8>) -> u16 {
    let configs = HEAVY
        .iter()
        .find(|heavy| heavy.key == DescribeConfigsRequest::KEY)
        .map(Heavy::body);
    let configs = configs.expect("configurations");
    let listed = listed(&[(0, 0), (1, 0), (4, 0), (5, 0), (6, 0), (3, version), (32, 4), (46, 0)]);
    peer(move |mut stream| {
        let port = stream.local_addr().expect("an address").port();
        while let Some((key, correlation_id, body)) = question(&mut stream) {
            // A null array requests all topics. Before version 9, its length has four bytes.
            let asks_all = if version < 9 {
                body.starts_with(&[0xff; 4])
            } else {
                body.get(1) == Some(&0)
            };
            let answer = match key {
                ApiVersionsRequest::KEY => listed.clone(),
                MetadataRequest::KEY if asks_all => topics.clone(),
                MetadataRequest::KEY => metadata_without_topics(port, version),
                DescribeConfigsRequest::KEY => configs.clone(),
                ListPartitionReassignmentsRequest::KEY => moved.clone(),
                other => panic!("unexpected request for API {other}"),
            };
            if stream.write_all(&framed(correlation_id, &answer)).is_err() {
                return;
            }
        }
    })
}

/// Returns the API key, the correlation id and the bytes after the client id.
fn question(stream: &mut TcpStream) -> Option<(i16, i32, Vec<u8>)> {
    let mut length = [0; 4];
    stream.read_exact(&mut length).ok()?;
    let mut frame = vec![0; u32::from_be_bytes(length) as usize];
    stream.read_exact(&mut frame).ok()?;
    let body = frame.split_off(10 + "kraft-check".len());
    let correlation_id = i32::from_be_bytes(frame[4..8].try_into().expect("four bytes"));
    Some((i16::from_be_bytes([frame[0], frame[1]]), correlation_id, body))
}

fn metadata_without_topics(port: u16, version: i16) -> Vec<u8> {
    let own = MetadataResponseBroker::default()
        .with_node_id(BrokerId(1))
        .with_port(i32::from(port));
    let own = own.with_host(StrBytes::from_static_str("127.0.0.1"));
    let said = MetadataResponse::default()
        .with_controller_id(BrokerId(1))
        .with_brokers(vec![own]);
    let mut body = BytesMut::new();
    said.encode(&mut body, version).expect("an answer");
    // Flexible versions have tagged fields in the response header.
    [if version < 9 { &[][..] } else { &[0] }, &body].concat()
}

/// Runs `health` with 64 MB of data memory and checks that every response was decoded.
fn health_of(version: i16, topics: Vec<u8>, moved: Vec<u8>) -> Value {
    let port = broker_with(version, topics, moved);
    let address = format!("1@127.0.0.1:{port}");
    let args = ["health", "-b", &address, "--expect-brokers=1", "--findings", "-ojson"];
    let document = run_within(
        KILOBYTES,
        &[&args[..], &["--request-timeout=1m", "--timeout=3m"]].concat(),
    )
    .json();
    let errors = format!("{:?}", errors(&document));
    assert!(
        !["too-large", "malformed", "closed", "timed-out"]
            .iter()
            .any(|word| errors.contains(word)),
        "{errors}"
    );
    document
}

/// The observed number and the status of a finding.
fn observed_and_status(document: &Value, id: &str) -> (u64, String) {
    let findings = document["findings"].as_array().expect("findings");
    let finding = findings.iter().find(|finding| finding["id"] == id).expect("the row");
    let status = finding["status"].as_str().expect("a word").to_owned();
    (finding["observed"].as_u64().unwrap_or(0), status)
}

const NOTHING_MOVED: [u8; 10] = [0, 0, 0, 0, 0, 0, 0, 0, 1, 0];

/// Every degraded partition is kept, so memory grows with the response. It takes at most 20 times its size.
const TOPICS_BYTES: usize = 2 * 1024 * 1024;

/// Topics with an error and without a name. Version 4 needs the fewest bytes for each.
fn nameless_topics(count: usize) -> Vec<u8> {
    let before = [0; 4 + 4 + 2 + 4];
    let count_bytes = u32::try_from(count).expect("few").to_be_bytes();
    [&before[..], &count_bytes, &[0, 3, 0, 0, 0, 0, 0, 0, 0].repeat(count)].concat()
}

#[test]
fn densest_topic_lists_fit_in_64_mb() {
    let not_yet = |number: usize| (number as u64, "not_yet".to_owned());
    let count = TOPICS_BYTES / 9;
    let document = health_of(4, nameless_topics(count), NOTHING_MOVED.into());
    assert_eq!(observed_and_status(&document, "no-offline-partition"), not_yet(count));
    // Partitions without a leader or replicas, in a topic whose long name isn't UTF-8.
    let name = [&compact(1_000_000)[..], &vec![0xff; 1_000_000]].concat();
    let topic = [&[0; 5], &[1, 0, 0, 0, 0, 0, 2][..], &[0, 0][..], &name, &[0; 17]].concat();
    let partition = [&[0, 5][..], &[0; 4], &[0xff; 8], &[1, 1, 1]].concat();
    for tags in [&[0][..], &[1, 99, 0]] {
        let partition = [&partition[..], tags].concat();
        let count = TOPICS_BYTES / partition.len();
        let topics = [&topic[..], &compact(count), &partition.repeat(count), &[0; 6]].concat();
        let document = health_of(WITH_TOPICS, topics, NOTHING_MOVED.into());
        assert_eq!(observed_and_status(&document, "no-offline-partition"), not_yet(count));
    }
    // Topics with long names that aren't UTF-8, each with an out-of-sync replica.
    let name = [&compact(249)[..], &[0xff; 249]].concat();
    let partition = [&[0; 10][..], &[0; 4], &[2, 0, 0, 0, 0, 1, 1, 0]].concat();
    let topic = [&[0, 0][..], &name, &[0; 17], &[2], &partition, &[0; 5]].concat();
    let count = TOPICS_BYTES / topic.len();
    let before = [0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0];
    let topics = [&before[..], &compact(count), &topic.repeat(count), &[0]].concat();
    let document = health_of(WITH_TOPICS, topics, NOTHING_MOVED.into());
    assert_eq!(observed_and_status(&document, "no-under-replicated"), not_yet(count));
}

/// Expects an answer that names the limit, and that no script retries.
fn assert_refused(kilobytes: u32, command: &[&str], port: u16, limit: &str) {
    let address = format!("1@127.0.0.1:{port}");
    let flags = ["-b", &address, "-ojson", "--request-timeout=1m", "--timeout=3m"];
    let mut ran = run_within(kilobytes, &[command, &flags].concat());
    // A wait prints its progress.
    ran.stderr = ran.stderr.replace("[0:00]  waiting for up to 3m\n", "");
    let document = ran.json();
    assert_eq!((ran.code, &document["retryable"]), (78, &false.into()), "{document}");
    let summary = document["summary"].as_str().expect("a summary");
    assert!(summary.contains(limit) && !summary.contains("listener"), "{document}");
}

#[test]
fn list_of_partitions_above_its_size_is_refused_without_reading_it() {
    let port = broker_with(WITH_TOPICS, vec![0; TOPICS_LIMIT], NOTHING_MOVED.into());
    for command in [&["health"][..], &["status"], &["health", "--wait"]] {
        assert_refused(KILOBYTES, command, port, "more than 128 MiB");
    }
}

#[test]
fn too_many_partitions_are_refused() {
    let port = broker_with(4, nameless_topics(PARTITIONS_MAX + 1), NOTHING_MOVED.into());
    assert_refused(5 * KILOBYTES, &["health"], port, "more than 2000000 partitions");
}

#[test]
fn partition_with_a_million_replicas_is_refused_within_64_mb() {
    let ids: Vec<u8> = (0..1_500_000_u32).flat_map(u32::to_be_bytes).collect();
    let nodes = [compact(1_500_000), ids].concat();
    let partition = [&[0; 14][..], &nodes, &nodes, &[1, 0]].concat();
    let topic = [
        &[0; 5],
        &[1, 0, 0, 0, 0, 0, 2][..],
        &[0, 0, 2, b'x'],
        &[0; 17],
        &[2],
        &partition,
        &[0; 6],
    ]
    .concat();
    let port = broker_with(WITH_TOPICS, topic, NOTHING_MOVED.into());
    assert_refused(KILOBYTES, &["health"], port, "more than 1000 replicas");
}

#[test]
fn largest_reassignment_lists_fit_in_64_mb() {
    let no_topics = vec![0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 1, 0];
    let limit = ListPartitionReassignmentsRequest::MAX_RESPONSE_BYTES;
    // Topics without partitions, each with an unknown tagged field.
    let before = [0; 8];
    let tagged = list(&before, &[1, 1, 1, 99, 0], &[0], limit);
    assert_eq!(
        observed_and_status(&health_of(WITH_TOPICS, no_topics.clone(), tagged), "no-reassignment"),
        (0, "pass".to_owned())
    );
    // The topic name takes half of the response, and its partitions take the rest.
    let name = vec![b'x'; limit / 2];
    let topic = [&before[..], &[2], &compact(name.len()), &name].concat();
    let long = list(&topic, &[0, 0, 0, 0, 1, 1, 1, 0], &[0, 0], limit);
    let (count, status) = observed_and_status(&health_of(WITH_TOPICS, no_topics, long), "no-reassignment");
    assert!(count > 1_000 && status == "not_yet", "{count} {status}");
}
