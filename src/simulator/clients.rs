//! The clients of a simulated broker: its request metrics and consumer groups.

use std::fmt::Write as _;

use bytes::Bytes;
use kafka_protocol::messages::describe_groups_response::{DescribedGroup, DescribedGroupMember};
use kafka_protocol::messages::list_groups_response::ListedGroup;
use kafka_protocol::messages::{
    DescribeGroupsRequest, DescribeGroupsResponse, GroupId, ListGroupsRequest, ListGroupsResponse,
};

use crate::kafka::protocol::COORDINATOR_LOAD_IN_PROGRESS;
use crate::probe::snapshot::NodeId;
use crate::simulator::cluster::Cluster;
use crate::simulator::fault::Fault;
use crate::simulator::version::Version;

/// Requests of current clients and of followers, with their version.
const USUAL: [(&str, u8); 6] = [
    ("ApiVersions", 3),
    ("Metadata", 12),
    ("Produce", 9),
    ("Fetch", 15),
    ("FetchConsumer", 15),
    ("FetchFollower", 15),
];
/// Requests of Java 0.10.2 and Sarama 1.38. `Fetch` is the sum of consumers and followers.
const OLD: [(&str, u8); 4] = [("Produce", 2), ("Fetch", 3), ("FetchConsumer", 3), ("OffsetCommit", 1)];
const REQUESTS: u8 = 40;

const GROUP: &str = "invoices";

/// The request metrics of a broker. `format` selects one of the three exporter formats in `metrics.rs`.
pub(crate) fn metrics(cluster: &Cluster, id: NodeId, format: usize) -> String {
    let Some(broker) = cluster.brokers.get(&id) else {
        return String::new();
    };
    // The simulated clock is ahead of the local one.
    let started = broker.started.saturating_sub(cluster.skipped_ms);
    let mut text = format!("process_start_time_seconds {}.{:03}\n", started / 1000, started % 1000);
    // Kafka 4 refuses old requests without counting them.
    let has_old = cluster.faults.has(id, Fault::OldClients) && !cluster.runs_kafka_4(id);
    for (request, version) in USUAL.iter().chain(OLD.iter().filter(|_| has_old)) {
        let labels = format!("request=\"{request}\",version=\"{version}\"");
        // Writing to a string can't fail.
        let _ = match format {
            0 => writeln!(
                text,
                "kafka_network_RequestMetrics_Count{{name=\"RequestsPerSec\",{labels},}} {REQUESTS}.0"
            ),
            1 => writeln!(
                text,
                "kafka_network_requestmetrics_count{{name=\"RequestsPerSec\",{labels}}} {REQUESTS}.0"
            ),
            _ => writeln!(
                text,
                "kafka_network_requestmetrics_requests_total{{{labels},}} {REQUESTS}.0"
            ),
        };
    }
    for (request, version) in OLD.iter().filter(|_| has_old && cluster.release(id) >= Version::V3_7) {
        let software = "clientSoftwareName=\"unknown\",clientSoftwareVersion=\"unknown\"";
        let _ = match format {
            0 | 1 => writeln!(
                text,
                "kafka_network_RequestMetrics_Count{{name=\"DeprecatedRequestsPerSec\",request=\"{request}\",\
                 version=\"{version}\",{software}}} {REQUESTS}.0"
            ),
            _ => writeln!(
                text,
                "kafka_network_requestmetrics_deprecatedrequests_total{{request_{request}_version_{version}_{software}}} \
                 {REQUESTS}.0"
            ),
        };
    }
    text
}

pub(crate) fn list_groups(cluster: &Cluster, id: NodeId, request: &ListGroupsRequest) -> ListGroupsResponse {
    if cluster.life.loading.contains(&id) {
        return ListGroupsResponse::default().with_error_code(COORDINATOR_LOAD_IN_PROGRESS);
    }
    let group = ListedGroup::default()
        .with_group_id(GroupId(GROUP.into()))
        .with_protocol_type("consumer".into());
    let has_group = cluster.faults.has(id, Fault::OldClients) && request.states_filter.is_empty();
    ListGroupsResponse::default().with_groups(has_group.then_some(group).into_iter().collect())
}

pub(crate) fn describe_groups(request: &DescribeGroupsRequest) -> DescribeGroupsResponse {
    // Version 0 of the subscription, one topic, no data of the assignor.
    let metadata = [&[0, 0, 0, 0, 0, 1, 0, 6][..], b"orders", &[0; 4]].concat();
    let member = DescribedGroupMember::default()
        .with_client_id("invoicing".into())
        .with_client_host("/192.0.2.7".into())
        .with_member_metadata(Bytes::from(metadata));
    let group = |id: &GroupId| {
        let group = DescribedGroup::default()
            .with_group_id(id.clone())
            .with_protocol_type("consumer".into());
        group.with_members(vec![member.clone()])
    };
    DescribeGroupsResponse::default().with_groups(request.groups.iter().map(group).collect())
}
