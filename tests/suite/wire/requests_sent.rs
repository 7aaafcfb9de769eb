//! Checks which requests each node receives. Nodes return recorded frames, or are simulated where topics are requested.

use async_trait::async_trait;
use kraft_check::kafka;
use kraft_check::kafka::connection::Limits;
use kraft_check::kafka::stream::Stream;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::BytesMut;
use kafka_protocol::messages::{DescribeConfigsRequest, MetadataRequest};
use kraft_check::cli::values::Selector;
use kraft_check::commands::Goal;
use kraft_check::engine::gate::Arguments;
use kraft_check::kafka::protocol::RawRequest as Request;
use kraft_check::probe::network::{HttpRequest, HttpResponse, Network};
use kraft_check::probe::pool::ConnectionPool;
use kraft_check::probe::snapshot::{Depth, Endpoint, Error, ErrorKind, Expected, NodeId, NodeKind, Probe};
use kraft_check::probe::{Address, Plan, probe};
use kraft_check::questions::migration::gates::FINALIZED;
use kraft_check::questions::wait::Rules;
use kraft_check::simulator::{Cluster, Fault, Mode, SharedCluster, answer};
use support::answers::RULES;
use support::recordings::{Frames, recorded_frames};
use support::simulated::{empty_plan, health_plan, plan, refused};
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};
use tokio::time::Instant;

use crate::harness::waits::{Deaf, waiter};
use crate::simulator::partitions::{SETTLE_MS, five, leader, migrated_metadata, on_kraft, restart};
use crate::verdicts::health::cluster::{FIVE, QUORUM, on_zookeeper};

const APIS: [(i16, &str); 8] = [
    (1, "Fetch"),
    (3, "Metadata"),
    (18, "ApiVersions"),
    (32, "DescribeConfigs"),
    (35, "DescribeLogDirs"),
    (55, "DescribeQuorum"),
    (59, "FetchSnapshot"),
    (60, "DescribeCluster"),
];
/// Offset of the error code in a `DescribeQuorum` response, after the correlation id and the header's tagged fields.
const QUORUM_ERROR: usize = 5;
const CLUSTER_AUTHORIZATION_FAILED: u8 = 31;

type RequestCounts = BTreeMap<(NodeId, &'static str), usize>;

/// Nodes that return the recorded frames of one phase.
struct Recorded {
    nodes: BTreeMap<Endpoint, (NodeId, Frames)>,
    denies: Option<NodeId>,
    asked: Arc<Mutex<RequestCounts>>,
}

#[async_trait]
impl Network for Recorded {
    async fn connect(&self, _: NodeKind, endpoint: &Endpoint, _: Limits) -> Result<Box<dyn Stream>, kafka::Error> {
        let (id, frames) = self.nodes.get(endpoint).cloned().ok_or_else(refused)?;
        let (ours, theirs) = duplex(64 * 1024);
        tokio::spawn(serve(
            theirs,
            id,
            frames,
            self.denies == Some(id),
            Arc::clone(&self.asked),
        ));
        Ok(Box::new(ours))
    }

    async fn scrape(&self, _: &HttpRequest) -> Result<HttpResponse, Error> {
        Err(Error::new(ErrorKind::Refused, "connection refused"))
    }
}

async fn serve(
    mut stream: DuplexStream,
    id: NodeId,
    frames: Frames,
    denies: bool,
    asked: Arc<Mutex<RequestCounts>>,
) -> io::Result<()> {
    loop {
        let length = stream.read_u32().await?;
        let mut request = vec![0; length as usize];
        stream.read_exact(&mut request).await?;
        let number = |at: usize| i16::from_be_bytes([request[at], request[at + 1]]);
        let api = APIS
            .iter()
            .find(|(key, _)| *key == number(0))
            .expect("an API that is asked")
            .1;
        *asked.lock().expect("the count").entry((id, api)).or_default() += 1;
        let frame = frames.get(&(api.to_owned(), number(2)));
        if frame.is_none() && api == "Fetch" {
            // Only recorded for the leader.
            return Ok(());
        }
        let mut frame = frame
            .unwrap_or_else(|| panic!("{api} v{} of {id} was not recorded", number(2)))
            .to_vec();
        frame[..4].copy_from_slice(&request[4..8]);
        if denies && api == "DescribeQuorum" {
            frame[QUORUM_ERROR..QUORUM_ERROR + 2].copy_from_slice(&[0, CLUSTER_AUTHORIZATION_FAILED]);
        }
        stream
            .write_u32(u32::try_from(frame.len()).expect("a small frame"))
            .await?;
        stream.write_all(&frame).await?;
    }
}

struct Case {
    phase: &'static str,
    with_ids: bool,
    prove_cluster_id: bool,
    denies: Option<NodeId>,
}

fn case(phase: &'static str) -> Case {
    Case {
        phase,
        with_ids: true,
        prove_cluster_id: false,
        denies: None,
    }
}

fn probe_phase(case: &Case) -> (Probe, RequestCounts) {
    let nodes = recorded_frames(case.phase);
    let place = |id: NodeId| {
        nodes
            .iter()
            .find(|node| node.1.0 == id)
            .expect("a recorded node")
            .0
            .clone()
    };
    let address = |id: NodeId, with_id: bool| Address {
        id: with_id.then_some(id),
        endpoint: place(id),
    };
    let ids = |range: std::ops::RangeInclusive<NodeId>| {
        nodes.values().map(|node| node.0).filter(move |id| range.contains(id))
    };
    let plan = Plan {
        brokers: ids(1..=1).map(|id| address(id, false)).collect(),
        controllers: ids(3001..=3003).map(|id| address(id, case.with_ids)).collect(),
        prove_cluster_id: case.prove_cluster_id,
        ..empty_plan(Duration::from_secs(5), 8)
    };
    let count = Arc::new(Mutex::new(RequestCounts::new()));
    let network = Recorded {
        nodes: nodes.clone(),
        denies: case.denies,
        asked: Arc::clone(&count),
    };
    let network = Arc::new(ConnectionPool::new(network));
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .expect("a runtime");
    let probe = runtime.block_on(async { probe(&network, &plan, Instant::now() + plan.page_timeout).await });
    let asked = count.lock().expect("the count").clone();
    (probe, asked)
}

fn of(asked: &RequestCounts, api: &str) -> Vec<NodeId> {
    asked
        .iter()
        .filter(|((_, name), _)| *name == api)
        .map(|((id, _), _)| *id)
        .collect()
}

#[test]
fn only_one_kraft_broker_gets_a_describe_quorum_request() {
    let (probe, asked) = probe_phase(&case("3.9.2/forward/10-all-brokers-on-kraft"));
    assert_eq!(probe.nodes.len(), 6);
    assert_eq!(of(&asked, "ApiVersions"), [1, 2, 3, 3001, 3002, 3003]);
    assert_eq!(of(&asked, "Metadata"), [1, 2, 3]);
    let quorum = of(&asked, "DescribeQuorum");
    assert_eq!(
        (quorum.len(), &quorum[1..]),
        (4, &[3001, 3002, 3003][..]),
        "expected all controllers and one broker: {quorum:?}"
    );
    assert!(of(&asked, "DescribeCluster").is_empty(), "{asked:?}");
    assert!(asked.values().all(|count| *count == 1), "each once: {asked:?}");
}

#[test]
fn nodes_with_migration_flag_get_describe_configs_requests() {
    let asked = |phase| of(&probe_phase(&case(phase)).1, "DescribeConfigs");
    assert_eq!(
        asked("3.9.2/forward/10-all-brokers-on-kraft"),
        [3001, 3002, 3003],
        "every controller, because each has its own authorizer"
    );
    assert_eq!(asked("3.9.2/forward/12-one-controller-without-the-flag"), [3002, 3003]);
    assert_eq!(asked("3.9.2/forward/13-finalized"), Vec::<NodeId>::new());
}

#[test]
fn broker_in_migration_mode_gets_repeated_metadata_requests() {
    // These frames always name the same controller, as on a cluster with a ZooKeeper controller.
    let (probe, asked) = probe_phase(&case("3.9.2/forward/05-all-in-migration-mode"));
    for id in [1, 2, 3] {
        assert_eq!(asked[&(id, "Metadata")], 24);
    }
    let ids = probe
        .nodes
        .iter()
        .flat_map(|node| &node.metadata.result)
        .map(|metadata| metadata.controller_ids.len());
    assert_eq!(ids.collect::<Vec<_>>(), [24; 3]);
    assert_eq!(
        of(&asked, "DescribeConfigs"),
        [1, 2, 3, 3001, 3002, 3003],
        "every node, for its own configuration"
    );
    assert!(
        of(&asked, "DescribeCluster").is_empty(),
        "the configurations already prove the cluster"
    );
}

#[test]
fn describe_cluster_is_sent_only_without_other_cluster_proof() {
    let controllers = [3001, 3002, 3003];
    assert_eq!(
        of(
            &probe_phase(&case("3.9.2/forward/02-controllers-up")).1,
            "DescribeCluster"
        ),
        controllers
    );
    let declared = Case {
        prove_cluster_id: true,
        ..case("3.9.2/forward/10-all-brokers-on-kraft")
    };
    assert_eq!(of(&probe_phase(&declared).1, "DescribeCluster"), controllers);
    let plain = Case {
        with_ids: false,
        ..case("3.9.2/forward/10-all-brokers-on-kraft")
    };
    let (probe, asked) = probe_phase(&plain);
    assert_eq!(of(&asked, "DescribeCluster"), controllers);
    assert!(asked.values().all(|count| *count == 1), "each once: {asked:?}");
    assert_eq!(
        of(&asked, "Fetch"),
        controllers,
        "the leader for its log, the others as proof of the cluster"
    );
    assert!(
        probe
            .nodes
            .iter()
            .filter_map(|node| node.cluster.result.as_ref().ok())
            .all(|cluster| cluster.controllers.len() == 3)
    );
}

#[test]
fn denying_controller_gets_no_further_requests() {
    let denying = Case {
        denies: Some(3002),
        ..case("3.9.2/forward/02-controllers-up")
    };
    let (probe, asked) = probe_phase(&denying);
    assert_eq!(of(&asked, "DescribeCluster"), [3001, 3003]);
    let denied = probe
        .nodes
        .iter()
        .find(|node| node.configured_id == Some(3002))
        .expect("the denying controller");
    assert_eq!(
        denied.quorum.result.as_ref().expect_err("denied").kind,
        ErrorKind::Denied
    );
    assert_eq!(
        denied.cluster.result.as_ref().expect_err("not asked").kind,
        ErrorKind::NotAsked
    );
}

#[test]
fn unsupported_apis_are_not_requested() {
    let plain = Case {
        with_ids: false,
        ..case("3.5.2/forward/02-controllers-up")
    };
    let (probe, asked) = probe_phase(&plain);
    assert!(of(&asked, "DescribeCluster").is_empty(), "{asked:?}");
    assert_eq!(
        of(&asked, "DescribeConfigs"),
        [1, 2],
        "only brokers, for their own configuration"
    );
    let clusters = probe
        .nodes
        .iter()
        .filter(|node| node.quorum.result.is_ok())
        .map(|node| &node.cluster.result);
    assert!(
        clusters
            .into_iter()
            .all(|said| said.as_ref().is_err_and(|error| error.kind == ErrorKind::NotListed))
    );
}

/// Simulated nodes that count requests, including those to metrics endpoints.
struct Counting {
    cluster: SharedCluster,
    asked: Arc<Mutex<RequestCounts>>,
}

#[async_trait]
impl Network for Counting {
    async fn connect(&self, _: NodeKind, endpoint: &Endpoint, _: Limits) -> Result<Box<dyn Stream>, kafka::Error> {
        let id = NodeId::from(endpoint.port);
        if !self.cluster.with(|cluster| cluster.is_listening(id)) {
            return Err(refused());
        }
        let (ours, theirs) = duplex(64 * 1024);
        tokio::spawn(count(theirs, id, self.cluster.clone(), Arc::clone(&self.asked)));
        Ok(Box::new(ours))
    }

    async fn zookeeper(&self, _: &Endpoint, _: bool, _: Limits, _: Duration) -> Result<Box<dyn Stream>, kafka::Error> {
        let (ours, theirs) = duplex(64 * 1024);
        tokio::spawn(kraft_check::simulator::serve_zookeeper(theirs, self.cluster.clone()));
        Ok(Box::new(ours))
    }

    async fn scrape(&self, request: &HttpRequest) -> Result<HttpResponse, Error> {
        let id = request
            .url
            .rsplit('/')
            .next()
            .and_then(|id| id.parse().ok())
            .expect("a metrics URL that ends with a node id");
        *self.asked.lock().expect("the count").entry((id, "page")).or_default() += 1;
        Err(Error::new(ErrorKind::Refused, "connection refused"))
    }
}

async fn count(
    mut stream: DuplexStream,
    id: NodeId,
    cluster: SharedCluster,
    asked: Arc<Mutex<RequestCounts>>,
) -> io::Result<()> {
    loop {
        let length = stream.read_u32().await?;
        let mut frame = BytesMut::zeroed(length as usize);
        stream.read_exact(&mut frame).await?;
        let request = Request::read(frame.freeze()).expect("a question");
        let api = match request.key {
            3 if request
                .decode_body::<MetadataRequest>()
                .is_ok_and(|it| it.topics.is_none()) =>
            {
                "topics"
            }
            32 if request
                .decode_body::<DescribeConfigsRequest>()
                .is_ok_and(|it| it.resources[0].resource_type == 2) =>
            {
                "min.insync.replicas"
            }
            46 => "reassignments",
            2 => "log ends",
            key => {
                APIS.iter()
                    .find(|(known, _)| *known == key)
                    .expect("an API that is asked")
                    .1
            }
        };
        *asked.lock().expect("the count").entry((id, api)).or_default() += 1;
        let answer = cluster
            .with(|cluster| answer(cluster, id, &request))
            .expect("an answer");
        stream.write_all(&answer).await?;
    }
}

async fn count_requests(plan: &Plan, cluster: Cluster) -> RequestCounts {
    let count = Arc::new(Mutex::new(RequestCounts::new()));
    let network = Counting {
        cluster: SharedCluster::new(cluster),
        asked: Arc::clone(&count),
    };
    probe(
        &Arc::new(ConnectionPool::new(network)),
        plan,
        Instant::now() + Duration::from_secs(10),
    )
    .await;
    count.lock().expect("the count").clone()
}

/// Only the first round needs a third probe, which finds out whose turn it is.
#[tokio::test(start_paused = true)]
async fn a_wait_for_a_closed_gate_probes_twice_in_each_round() {
    let mut cluster = on_kraft(&[]);
    let next = QUORUM.into_iter().find(|id| *id != leader(&cluster));
    cluster.stop(5);
    cluster.advance(SETTLE_MS);
    let asked = Arc::new(Mutex::new(RequestCounts::new()));
    let network = Arc::new(ConnectionPool::new(Counting {
        cluster: SharedCluster::new(cluster),
        asked: Arc::clone(&asked),
    }));
    let goal = Goal::of_gate(&FINALIZED, Arguments::default());
    let goal = goal.only(&[Selector::Id(next.expect("a follower"))]).expect("a goal");
    let (brokers, controllers) = all();
    let mut waiter = waiter(
        goal,
        health_plan(&brokers, &controllers, false),
        Expected::default(),
        Rules {
            timeout: Duration::from_mins(1),
            ..RULES
        },
    );

    let end = waiter.run(&network, &mut Deaf).await.expect("a valid goal");

    let (report, snapshot) = waiter.into_report(end).expect("a probe");
    assert_eq!(snapshot.depth, Depth::Health, "{}", report.summary);
    let rounds = usize::try_from(report.wait.expect("a wait").probes).expect("a small number");
    let probes = asked.lock().expect("the count")[&(1, "ApiVersions")];
    assert!(
        rounds > 5 && probes <= 2 * rounds + 1,
        "{probes} probes in {rounds} rounds"
    );
}

fn all() -> (BTreeSet<NodeId>, BTreeSet<NodeId>) {
    (FIVE.into(), QUORUM.into())
}

/// The nodes that receive the additional requests for `health`.
async fn nodes_asked_for_health(cluster: Cluster) -> [Vec<NodeId>; 3] {
    let (brokers, controllers) = all();
    let asked = count_requests(&health_plan(&brokers, &controllers, true), cluster).await;
    let content = ["topics", "reassignments", "min.insync.replicas"];
    assert!(
        asked
            .iter()
            .all(|((_, api), count)| !content.contains(api) || *count == 1),
        "each once: {asked:?}"
    );
    content.map(|api| of(&asked, api))
}

#[tokio::test(start_paused = true)]
async fn health_requests_topics_and_reassignments_from_few_nodes() {
    let nobody = || Vec::<NodeId>::new();
    let cluster = on_zookeeper();
    let by = leader(&cluster);
    // Before the metadata migration, either controller may be in charge. The KRaft leader and the ZooKeeper controller
    // both receive the request.
    assert_eq!(
        nodes_asked_for_health(cluster).await,
        [vec![1, 2], vec![1, by], nobody()]
    );
    let mut taken_over = on_zookeeper();
    taken_over.stop(1);
    taken_over.advance(SETTLE_MS);
    assert_eq!(
        nodes_asked_for_health(taken_over).await,
        [vec![2, 3], vec![2, by], vec![2]],
        "partitions of broker 1 are out of sync"
    );
    let after = migrated_metadata(&[]);
    let by = leader(&after);
    let [topics, moved, configs] = nodes_asked_for_health(after).await;
    assert_eq!(
        (topics, moved.len(), moved.last(), configs),
        (vec![1, 2], 2, Some(&by), nobody())
    );
    // With brokers in both modes, one of each receives the request for topics.
    for (on_kraft, asked) in [(2..5, [1, 2]), (1..5, [1, 5])] {
        let mut mixed = migrated_metadata(&[]);
        for id in on_kraft {
            restart(&mut mixed, id, Mode::Kraft);
        }
        assert_eq!(nodes_asked_for_health(mixed).await[0], asked);
    }
    let kraft = on_kraft(&[]);
    let by = leader(&kraft);
    assert_eq!(nodes_asked_for_health(kraft).await, [vec![1, 2], vec![by], nobody()]);
    let mut leaderless = on_kraft(&[]);
    for id in QUORUM {
        leaderless.stop(id);
    }
    let [topics, moved, _] = nodes_asked_for_health(leaderless).await;
    assert_eq!(
        (topics, moved),
        (vec![1, 2], nobody()),
        "a broker would forward the request, and never respond"
    );
}

#[tokio::test(start_paused = true)]
async fn topic_configs_are_requested_only_if_replicas_are_out_of_sync() {
    for cluster in [
        five(&[(4, Fault::UnderReplicated)]),
        on_kraft(&[(4, Fault::UnderReplicated)]),
    ] {
        assert_eq!(nodes_asked_for_health(cluster).await[2], [1], "one broker is enough");
    }
}

#[tokio::test(start_paused = true)]
async fn broker_metrics_are_requested_only_by_health_if_configured() {
    let (brokers, controllers) = all();
    let given = count_requests(&health_plan(&brokers, &controllers, true), on_kraft(&[])).await;
    assert_eq!(of(&given, "page"), FIVE.into_iter().chain(QUORUM).collect::<Vec<_>>());
    let not_given = Plan {
        broker_metrics_url: None,
        ..health_plan(&brokers, &controllers, true)
    };
    assert_eq!(of(&count_requests(&not_given, on_kraft(&[])).await, "page"), QUORUM);
    for cluster in [
        on_zookeeper(),
        migrated_metadata(&[]),
        on_kraft(&[(4, Fault::UnderReplicated)]),
    ] {
        let asked = count_requests(&plan(&brokers, &controllers, true), cluster).await;
        for api in ["topics", "reassignments", "min.insync.replicas"] {
            assert_eq!(of(&asked, api), Vec::<NodeId>::new(), "{api}");
        }
        assert_eq!(of(&asked, "page"), QUORUM);
    }
}
