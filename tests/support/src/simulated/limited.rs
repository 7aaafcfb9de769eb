//! A simulated cluster as seen by a login without all permissions, or from a host that can't reach every node.

use std::fmt;
use std::future::pending;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use kafka_protocol::messages::describe_configs_response::DescribeConfigsResult;
use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
use kafka_protocol::messages::{
    ApiKey, DescribeClusterRequest, DescribeClusterResponse, DescribeConfigsRequest, DescribeConfigsResponse,
    DescribeLogDirsRequest, DescribeLogDirsResponse, DescribeQuorumRequest, DescribeQuorumResponse, FetchRequest,
    FetchResponse, FetchSnapshotRequest, FetchSnapshotResponse, ListPartitionReassignmentsRequest,
    ListPartitionReassignmentsResponse, MetadataRequest, TopicName,
};
use kafka_protocol::protocol::{Request, StrBytes};
use kraft_check::kafka;
use kraft_check::kafka::connection::Limits;
use kraft_check::kafka::protocol;
use kraft_check::kafka::protocol::{CLIENT_ID, CLUSTER_AUTHORIZATION_FAILED, RawRequest, TOPIC_AUTHORIZATION_FAILED};
use kraft_check::kafka::stream::Stream;
use kraft_check::probe::network::{HttpRequest, HttpResponse, Network};
use kraft_check::probe::snapshot::{Endpoint, Error, NodeId, NodeKind};
use kraft_check::simulator::{Cluster, Fault, NodeFault};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, DuplexStream, duplex};
use tokio::time::timeout_at;

use crate::simulated::{Simulated, refused};

/// `TOPIC` of `org.apache.kafka.common.config.ConfigResource.Type`.
const TOPIC: i8 = 2;

/// Smaller ids belong to brokers.
const FIRST_CONTROLLER: NodeId = 3001;
/// Its `min.insync.replicas` is 1.
const VISIBLE_TOPIC: &str = "orders";

/// One thing that kraft-check can't read, although it exists.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Hidden {
    /// The login lacks a permission.
    Permission(Permission),
    /// Responses to this API are lost, from one node or from all.
    Api(ApiKey, Option<NodeId>),
    /// This host can't reach one of the nodes, which the rest of the cluster can reach.
    Node(NodeId, Failure),
    Controllers(Failure),
    /// All metrics endpoints, which have an address.
    Metrics(Failure),
    /// The exporter has the rates of requests, which are 0 soon after the last one.
    RequestCounts,
    /// The exporter only has the requests of followers.
    RequestsOfClients,
    Zookeeper,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Permission {
    DescribeTopics,
    /// The login has permissions on a single topic.
    DescribeOtherTopics,
    DescribeConfigsOfTopics,
    DescribeCluster,
    DescribeConfigsOfCluster,
    AlterCluster,
    ClusterAction,
    /// The login has no permission at all.
    Any,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Failure {
    Refused,
    /// A firewall drops the packets.
    TimedOut,
    /// Something accepts the connection, but never responds.
    Silent,
}

impl Permission {
    pub const ALL: [Self; 8] = [
        Self::DescribeTopics,
        Self::DescribeOtherTopics,
        Self::DescribeConfigsOfTopics,
        Self::DescribeCluster,
        Self::DescribeConfigsOfCluster,
        Self::AlterCluster,
        Self::ClusterAction,
        Self::Any,
    ];

    fn is_needed_for(self, request: &RawRequest) -> bool {
        let needed = match request.key {
            DescribeQuorumRequest::KEY | ListPartitionReassignmentsRequest::KEY | DescribeLogDirsRequest::KEY => {
                Self::DescribeCluster
            }
            DescribeClusterRequest::KEY => Self::AlterCluster,
            FetchRequest::KEY | FetchSnapshotRequest::KEY => Self::ClusterAction,
            DescribeConfigsRequest::KEY if is_about_topics(request) => Self::DescribeConfigsOfTopics,
            DescribeConfigsRequest::KEY => Self::DescribeConfigsOfCluster,
            _ => return false,
        };
        self == needed || self == Self::Any
    }
}

fn is_about_topics(request: &RawRequest) -> bool {
    let body: DescribeConfigsRequest = request.decode_body().expect("a valid request");
    body.resources.iter().any(|resource| resource.resource_type == TOPIC)
}

/// A request for the topic that the login may describe, instead of one for all topics.
fn only_topic(request: &RawRequest) -> Option<Bytes> {
    let body: MetadataRequest = (request.key == MetadataRequest::KEY)
        .then(|| request.decode_body())?
        .ok()?;
    let topic = MetadataRequestTopic::default().with_name(Some(TopicName(StrBytes::from_static_str(VISIBLE_TOPIC))));
    let body = body
        .topics
        .is_none()
        .then(|| body.clone().with_topics(Some(vec![topic])))?;
    Some(protocol::encode(&body, request.version, request.correlation_id, CLIENT_ID).expect("a valid request"))
}

/// What Kafka responds without the permission.
fn denial(request: &RawRequest) -> Bytes {
    let code = CLUSTER_AUTHORIZATION_FAILED;
    let response = match request.key {
        DescribeQuorumRequest::KEY => {
            request.encode_response::<DescribeQuorumRequest>(&DescribeQuorumResponse::default().with_error_code(code))
        }
        ListPartitionReassignmentsRequest::KEY => request.encode_response::<ListPartitionReassignmentsRequest>(
            &ListPartitionReassignmentsResponse::default().with_error_code(code),
        ),
        DescribeLogDirsRequest::KEY => {
            request.encode_response::<DescribeLogDirsRequest>(&DescribeLogDirsResponse::default().with_error_code(code))
        }
        DescribeClusterRequest::KEY => {
            request.encode_response::<DescribeClusterRequest>(&DescribeClusterResponse::default().with_error_code(code))
        }
        FetchRequest::KEY => request.encode_response::<FetchRequest>(&FetchResponse::default().with_error_code(code)),
        FetchSnapshotRequest::KEY => {
            request.encode_response::<FetchSnapshotRequest>(&FetchSnapshotResponse::default().with_error_code(code))
        }
        DescribeConfigsRequest::KEY => {
            let body: DescribeConfigsRequest = request.decode_body().expect("a valid request");
            let results = body.resources.into_iter().map(|resource| {
                let code = if resource.resource_type == TOPIC {
                    TOPIC_AUTHORIZATION_FAILED
                } else {
                    code
                };
                DescribeConfigsResult::default()
                    .with_error_code(code)
                    .with_resource_type(resource.resource_type)
                    .with_resource_name(resource.resource_name)
            });
            let response = DescribeConfigsResponse::default().with_results(results.collect());
            request.encode_response::<DescribeConfigsRequest>(&response)
        }
        key => panic!("API {key} needs no permission"),
    };
    response.expect("a valid response")
}

/// What happens to a request, instead of its usual response.
enum Replacement {
    None,
    Request(Bytes),
    Response(Bytes),
    Silence,
}

impl Hidden {
    /// Topics are hidden by the nodes, because Kafka omits them without an error. Returns whether something is hidden.
    pub fn prepare(self, cluster: &mut Cluster) -> bool {
        let fault = match self {
            Self::Permission(Permission::DescribeTopics | Permission::Any) => Fault::TopicsHidden,
            // `only_topic` hides the others.
            Self::Permission(Permission::DescribeOtherTopics) => Fault::SomeTopicsHidden,
            _ => return false,
        };
        let nodes: Vec<NodeId> = cluster
            .brokers
            .keys()
            .chain(cluster.quorum.controllers.keys())
            .copied()
            .collect();
        for node in nodes {
            cluster.faults.add(NodeFault { node, fault });
        }
        true
    }

    fn replace(self, id: NodeId, request: &RawRequest) -> Replacement {
        match self {
            Self::Permission(permission) if permission.is_needed_for(request) => Replacement::Response(denial(request)),
            Self::Permission(Permission::DescribeOtherTopics) => {
                only_topic(request).map_or(Replacement::None, Replacement::Request)
            }
            Self::Api(key, only) if key as i16 == request.key && only.is_none_or(|only| only == id) => {
                Replacement::Silence
            }
            _ => Replacement::None,
        }
    }

    fn of_node(self, kind: NodeKind, id: NodeId) -> Option<Failure> {
        match self {
            Self::Node(hidden, failure) if hidden == id => Some(failure),
            Self::Controllers(failure) if kind == NodeKind::Controller => Some(failure),
            _ => None,
        }
    }
}

impl fmt::Display for Hidden {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let of = |id: &Option<NodeId>| id.map_or("every node".to_owned(), |id| format!("node {id}"));
        match self {
            Self::Permission(permission) => write!(f, "the permission {permission:?}"),
            Self::Api(key, id) => write!(f, "{key:?} of {}", of(id)),
            Self::Node(id, failure) => write!(f, "node {id} ({failure:?})"),
            Self::Controllers(failure) => write!(f, "all controllers ({failure:?})"),
            Self::Metrics(failure) => write!(f, "all metrics ({failure:?})"),
            Self::RequestCounts => f.write_str("the counts of requests"),
            Self::RequestsOfClients => f.write_str("the requests of clients"),
            Self::Zookeeper => f.write_str("ZooKeeper"),
        }
    }
}

pub struct Limited {
    pub cluster: Simulated,
    pub hidden: Option<Hidden>,
    /// Set as soon as something has been hidden.
    pub has_hidden: Arc<AtomicBool>,
}

impl Failure {
    async fn happen(self) -> Error {
        match self {
            Self::Refused => refused(),
            Self::TimedOut | Self::Silent => pending().await,
        }
    }

    async fn connect(self, limits: Limits) -> Result<Box<dyn Stream>, Error> {
        if self != Self::Silent {
            return Err(timeout_at(limits.request_deadline(), self.happen())
                .await
                .unwrap_or(limits.no_connection()));
        }
        let (ours, theirs) = duplex(64 * 1024);
        tokio::spawn(async move {
            let _open = theirs;
            pending::<()>().await;
        });
        Ok(Box::new(ours))
    }
}

#[async_trait]
impl Network for Limited {
    async fn connect(
        &self,
        kind: NodeKind,
        endpoint: &Endpoint,
        limits: Limits,
    ) -> Result<Box<dyn Stream>, kafka::Error> {
        let Some(hidden) = self.hidden else {
            return self.cluster.connect(kind, endpoint, limits).await;
        };
        let id = NodeId::from(endpoint.port);
        if let Some(failure) = hidden.of_node(kind, id) {
            self.has_hidden.store(true, Ordering::Relaxed);
            return failure.connect(limits).await;
        }
        let node = self.cluster.connect(kind, endpoint, limits).await?;
        if !matches!(hidden, Hidden::Permission(_) | Hidden::Api(..)) {
            return Ok(node);
        }
        let (ours, client) = duplex(64 * 1024);
        tokio::spawn(relay(client, node, hidden, id, Arc::clone(&self.has_hidden)));
        Ok(Box::new(ours))
    }

    async fn zookeeper(
        &self,
        endpoint: &Endpoint,
        uses_tls: bool,
        limits: Limits,
        timeout: Duration,
    ) -> Result<Box<dyn Stream>, kafka::Error> {
        match self.hidden {
            Some(Hidden::Zookeeper) => {
                self.has_hidden.store(true, Ordering::Relaxed);
                Failure::TimedOut.connect(limits).await
            }
            _ => self.cluster.zookeeper(endpoint, uses_tls, limits, timeout).await,
        }
    }

    async fn scrape(&self, request: &HttpRequest) -> Result<HttpResponse, Error> {
        let id = request
            .url
            .rsplit('/')
            .next()
            .and_then(|id| id.parse().ok())
            .expect("a URL that ends with an id");
        let kind = if id < FIRST_CONTROLLER {
            NodeKind::Broker
        } else {
            NodeKind::Controller
        };
        let failure = match self.hidden {
            Some(Hidden::Metrics(failure)) => Some(failure),
            hidden => hidden.and_then(|hidden| hidden.of_node(kind, id)),
        };
        if let Some(failure) = failure {
            self.has_hidden.store(true, Ordering::Relaxed);
            return Err(failure.happen().await);
        }
        let scrape = self.cluster.scrape(request).await?;
        let change: fn(&str) -> Option<String> = match self.hidden {
            Some(Hidden::RequestCounts) => |line| Some(format!("{} 0.0", line.rsplit_once(' ')?.0)),
            Some(Hidden::RequestsOfClients) => |line| line.contains("FetchFollower").then(|| line.to_owned()),
            _ => return Ok(scrape),
        };
        self.has_hidden.store(true, Ordering::Relaxed);
        let is_changed = |line: &str| line.to_lowercase().contains("requestmetrics");
        let lines = scrape.text.lines().filter_map(|line| {
            if is_changed(line) {
                change(line)
            } else {
                Some(line.to_owned())
            }
        });
        Ok(HttpResponse::ok(lines.map(|line| line + "\n").collect::<String>()))
    }
}

/// Forwards all requests but the hidden ones, one at a time like Kafka.
async fn relay(
    mut client: DuplexStream,
    mut node: Box<dyn Stream>,
    hidden: Hidden,
    id: NodeId,
    has_hidden: Arc<AtomicBool>,
) -> io::Result<()> {
    loop {
        let frame = tokio::select! {
            frame = next_frame(&mut client) => frame?,
            _closed = node.read_u8() => return Ok(()),
        };
        let replacement = hidden.replace(id, &RawRequest::read(frame.slice(4..)).expect("a valid request"));
        has_hidden.fetch_or(!matches!(replacement, Replacement::None), Ordering::Relaxed);
        let response = match replacement {
            Replacement::None => exchange(&mut node, &frame).await?,
            Replacement::Request(frame) => exchange(&mut node, &frame).await?,
            Replacement::Response(frame) => frame,
            Replacement::Silence => return client.read_to_end(&mut Vec::new()).await.map(drop),
        };
        client.write_all(&response).await?;
    }
}

async fn exchange(node: &mut (impl AsyncRead + AsyncWrite + Unpin), request: &[u8]) -> io::Result<Bytes> {
    node.write_all(request).await?;
    next_frame(node).await
}

/// Includes the length prefix.
async fn next_frame(stream: &mut (impl AsyncRead + Unpin)) -> io::Result<Bytes> {
    let length = stream.read_u32().await?;
    let mut frame = length.to_be_bytes().to_vec();
    stream.take(length.into()).read_to_end(&mut frame).await?;
    Ok(frame.into())
}
