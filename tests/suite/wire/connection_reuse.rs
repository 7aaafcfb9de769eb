//! Repeated probes reuse connections but repeat every request. Tested in memory and over sockets.

use async_trait::async_trait;
use kraft_check::kafka;
use kraft_check::kafka::connection::Limits;
use kraft_check::kafka::stream::Stream;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use support::ports::async_listener;
use support::simulated::{cluster, endpoint, plan};

use bytes::BytesMut;
use kraft_check::kafka::protocol::RawRequest;
use kraft_check::probe::network::{HttpRequest, HttpResponse, Network, TcpNetwork};
use kraft_check::probe::pool::ConnectionPool;
use kraft_check::probe::security::ClientSecurity;
use kraft_check::probe::snapshot::{Endpoint, Error, ErrorKind, Node, NodeId, NodeKind, Probe};
use kraft_check::probe::{Plan, probe};
use kraft_check::simulator::{Cluster, Mode, SharedCluster, Version, answer, phases};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, duplex};
use tokio::task::AbortHandle;
use tokio::time::{Instant, sleep};

const PROBE_INTERVAL: Duration = Duration::from_secs(5);
const FETCH: i16 = 1;
const FETCH_SNAPSHOT: i16 = 59;
const API_VERSIONS: i16 = 18;
const METADATA: i16 = 3;
const DESCRIBE_CLUSTER: i16 = 60;

/// Number of requests by node and API key.
type RequestCounts = BTreeMap<(NodeId, i16), usize>;

/// A fault that occurs once, at the request with this API key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ConnectionFault {
    /// Closes the connection instead of responding.
    ClosesAt(i16),
    SilentAt(i16),
    /// Sends the response twice.
    RepeatsItself(i16),
}

#[derive(Clone)]
struct Nodes {
    cluster: SharedCluster,
    connected: Arc<Mutex<Vec<NodeId>>>,
    asked: Arc<Mutex<RequestCounts>>,
    slips: Arc<Mutex<BTreeMap<NodeId, ConnectionFault>>>,
    serving: Arc<Mutex<Vec<(NodeId, AbortHandle)>>>,
    open: Arc<AtomicUsize>,
}

impl Nodes {
    fn new(mut cluster: Cluster) -> Self {
        cluster.advance(5_000);
        Self {
            cluster: SharedCluster::new(cluster),
            connected: Arc::default(),
            asked: Arc::default(),
            slips: Arc::default(),
            serving: Arc::default(),
            open: Arc::default(),
        }
    }

    fn accept(&self, id: NodeId, stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static) {
        self.connected.lock().expect("the count").push(id);
        self.open.fetch_add(1, Ordering::Relaxed);
        let nodes = self.clone();
        let open = Arc::clone(&self.open);
        let task = tokio::spawn(async move {
            let _ = nodes.serve(id, stream).await;
            open.fetch_sub(1, Ordering::Relaxed);
        });
        self.serving
            .lock()
            .expect("the connections")
            .push((id, task.abort_handle()));
    }

    async fn serve(&self, id: NodeId, mut stream: impl AsyncRead + AsyncWrite + Unpin) -> io::Result<()> {
        loop {
            let length = stream.read_u32().await?;
            let mut frame = BytesMut::zeroed(length as usize);
            stream.read_exact(&mut frame).await?;
            let api = i16::from_be_bytes([frame[0], frame[1]]);
            *self.asked.lock().expect("the count").entry((id, api)).or_default() += 1;
            let slip = self.slip(id, api);
            if slip == Some(ConnectionFault::ClosesAt(api)) {
                return Ok(());
            }
            if slip == Some(ConnectionFault::SilentAt(api)) {
                std::future::pending::<()>().await;
            }
            let asked = RawRequest::read(frame.freeze()).expect("a valid request");
            let answer = self
                .cluster
                .with(|cluster| answer(cluster, id, &asked))
                .expect("a response");
            stream.write_all(&answer).await?;
            if slip.is_some() {
                stream.write_all(&answer).await?;
            }
        }
    }

    fn slip(&self, id: NodeId, api: i16) -> Option<ConnectionFault> {
        let mut slips = self.slips.lock().expect("the slips");
        let at = |slip: &ConnectionFault| match slip {
            ConnectionFault::ClosesAt(api) | ConnectionFault::SilentAt(api) | ConnectionFault::RepeatsItself(api) => {
                *api
            }
        };
        if slips.get(&id).is_some_and(|slip| at(slip) == api) {
            slips.remove(&id)
        } else {
            None
        }
    }

    fn will(&self, id: NodeId, slip: ConnectionFault) {
        self.slips.lock().expect("the slips").insert(id, slip);
    }

    fn close(&self, ids: impl Fn(NodeId) -> bool) {
        for (_, task) in self
            .serving
            .lock()
            .expect("the connections")
            .iter()
            .filter(|(id, _)| ids(*id))
        {
            task.abort();
        }
    }

    /// Runs a probe. Also returns the newly connected nodes and the number of requests.
    async fn probe(&self, network: &Arc<ConnectionPool>, plan: &Plan) -> (Probe, Vec<NodeId>, RequestCounts) {
        let probe = probe(network, plan, Instant::now() + Duration::from_secs(10)).await;
        sleep(PROBE_INTERVAL).await;
        let mut connected = std::mem::take(&mut *self.connected.lock().expect("the count"));
        connected.sort_unstable();
        (
            probe,
            connected,
            std::mem::take(&mut *self.asked.lock().expect("the count")),
        )
    }
}

#[async_trait]
impl Network for Nodes {
    async fn connect(&self, _: NodeKind, endpoint: &Endpoint, _: Limits) -> Result<Box<dyn Stream>, kafka::Error> {
        let (ours, theirs) = duplex(256 * 1024);
        self.accept(NodeId::from(endpoint.port), theirs);
        Ok(Box::new(ours))
    }

    async fn scrape(&self, _: &HttpRequest) -> Result<HttpResponse, Error> {
        Err(Error::new(ErrorKind::Refused, "connection refused"))
    }
}

fn on_kraft() -> Nodes {
    let mut cluster = cluster(Version::V3_9, 3, 3, 0);
    let phase = phases(&[], &[])
        .into_iter()
        .find(|phase| phase.id == "again-all-on-kraft")
        .expect("the phase");
    phase.enter(&mut cluster);
    Nodes::new(cluster)
}

const ALL: [NodeId; 6] = [1, 2, 3, 3001, 3002, 3003];

fn whole_plan() -> Plan {
    plan(&BTreeSet::from([1, 2, 3]), &BTreeSet::from([3001, 3002, 3003]), false)
}

/// Controllers without ids get more requests, in a second round.
fn plan_without_ids() -> Plan {
    let mut plan = whole_plan();
    for controller in &mut plan.controllers {
        controller.id = None;
    }
    plan
}

fn node(probe: &Probe, id: NodeId) -> &Node {
    probe
        .nodes
        .iter()
        .find(|node| node.endpoint == endpoint(id))
        .expect("the probe contains the node")
}

fn assert_all_respond(probe: &Probe) {
    assert_eq!(probe.nodes.len(), 6);
    for node in &probe.nodes {
        let answered = node.metadata.result.is_ok() || node.quorum.result.is_ok();
        assert!(node.api_versions.result.is_ok() && answered, "{node:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn probes_repeat_their_requests_over_the_same_connections() {
    let nodes = on_kraft();
    let network = Arc::new(ConnectionPool::new(nodes.clone()));
    let plan = plan_without_ids();
    let (first, connected, questions) = nodes.probe(&network, &plan).await;
    assert_all_respond(&first);
    assert_eq!(connected, ALL);
    // The metadata log is the exception. Later probes continue at the last offset, without a snapshot.
    let log = |key: i16| [FETCH, FETCH_SNAPSHOT].contains(&key);
    assert!(
        questions.keys().any(|(_, key)| *key == FETCH_SNAPSHOT),
        "the first probe reads a snapshot: {questions:?}"
    );
    for _ in 0..3 {
        let (again, connected, asked) = nodes.probe(&network, &plan).await;
        assert_all_respond(&again);
        assert!(connected.is_empty(), "{connected:?}");
        let but_for_the_log = |all: &RequestCounts| {
            all.clone()
                .into_iter()
                .filter(|((_, key), _)| !log(*key))
                .collect::<RequestCounts>()
        };
        assert_eq!(but_for_the_log(&asked), but_for_the_log(&questions));
        let of_the_log: Vec<_> = asked
            .iter()
            .filter(|((_, key), _)| log(*key))
            .map(|((_, key), n)| (*key, *n))
            .collect();
        assert_eq!(
            of_the_log,
            [(FETCH, 1); 3],
            "each controller receives one Fetch request"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn restarted_node_is_reconnected_in_the_next_probe() {
    for closes_at_once in [true, false] {
        let nodes = Nodes::new(cluster(Version::V3_9, 3, 3, 0));
        nodes.cluster.with(Cluster::start_controllers);
        let network = Arc::new(ConnectionPool::new(nodes.clone()));
        let (before, ..) = nodes.probe(&network, &whole_plan()).await;
        assert_all_respond(&before);
        let ready = |probe: &Probe| {
            node(probe, 2)
                .api_versions
                .result
                .as_ref()
                .expect("it answers")
                .zk_migration_ready
        };
        assert_eq!(ready(&before), Some(false));
        nodes.cluster.with(|cluster| {
            cluster.restart_broker(2, Mode::Migration);
            cluster.advance(1_000);
        });
        if closes_at_once {
            nodes.close(|id| id == 2);
        } else {
            nodes.will(2, ConnectionFault::ClosesAt(API_VERSIONS));
        }
        let (after, connected, _) = nodes.probe(&network, &whole_plan()).await;
        assert_all_respond(&after);
        assert_eq!(ready(&after), Some(true));
        assert_eq!(connected, [2]);
        assert_eq!(nodes.probe(&network, &whole_plan()).await.1, [0; 0]);
    }
}

#[tokio::test(start_paused = true)]
async fn connections_closed_as_idle_are_reopened() {
    let nodes = on_kraft();
    let network = Arc::new(ConnectionPool::new(nodes.clone()));
    for _ in 0..3 {
        let (probe, connected, _) = nodes.probe(&network, &whole_plan()).await;
        assert_all_respond(&probe);
        assert_eq!(connected, ALL);
        nodes.close(|_| true);
    }
}

#[tokio::test(start_paused = true)]
async fn idle_connections_expire_before_firewalls_drop_them() {
    let nodes = on_kraft();
    let network = Arc::new(ConnectionPool::new(nodes.clone()));
    let _ = nodes.probe(&network, &whole_plan()).await;
    sleep(Duration::from_secs(50)).await;
    assert_eq!(nodes.probe(&network, &whole_plan()).await.1, [] as [i32; 0]);
    sleep(Duration::from_mins(1)).await;
    assert_eq!(nodes.probe(&network, &whole_plan()).await.1, ALL);
}

#[tokio::test(start_paused = true)]
async fn connection_with_an_unsolicited_response_is_not_reused() {
    for api in [API_VERSIONS, METADATA] {
        let nodes = on_kraft();
        let network = Arc::new(ConnectionPool::new(nodes.clone()));
        nodes.will(2, ConnectionFault::RepeatsItself(api));
        let _ = nodes.probe(&network, &whole_plan()).await;
        let (probe, connected, asked) = nodes.probe(&network, &whole_plan()).await;
        assert_all_respond(&probe);
        assert_eq!(
            (connected, asked[&(2, API_VERSIONS)]),
            (vec![2], 1),
            "the old connection receives no request"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn closed_and_silent_connections_are_not_reused() {
    let plan = plan_without_ids();
    for (id, slip) in [
        (2, ConnectionFault::ClosesAt(METADATA)),
        (2, ConnectionFault::SilentAt(METADATA)),
        (3001, ConnectionFault::ClosesAt(DESCRIBE_CLUSTER)),
        (3001, ConnectionFault::SilentAt(DESCRIBE_CLUSTER)),
    ] {
        let nodes = on_kraft();
        let network = Arc::new(ConnectionPool::new(nodes.clone()));
        let _ = nodes.probe(&network, &plan).await;
        nodes.will(id, slip);
        let began = Instant::now();
        let (probe, connected, _) = nodes.probe(&network, &plan).await;
        let unseen = if id == 2 {
            node(&probe, 2).metadata.result.is_err()
        } else {
            node(&probe, id).cluster.result.is_err()
        };
        // The same probe needs the controller again, for its metadata log.
        let (now, later) = if id == 2 {
            (vec![], vec![id])
        } else {
            (vec![id], vec![])
        };
        assert!(
            connected == now && unseen,
            "{slip:?}: {connected:?}, {:?}",
            node(&probe, id)
        );
        assert!(
            began.elapsed() <= plan.request_timeout + PROBE_INTERVAL,
            "the probe waits for only one request timeout"
        );
        let (probe, connected, _) = nodes.probe(&network, &plan).await;
        assert_all_respond(&probe);
        assert_eq!(connected, later, "{slip:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn connection_without_any_response_is_replaced_in_the_same_probe() {
    let nodes = on_kraft();
    let network = Arc::new(ConnectionPool::new(nodes.clone()));
    let _ = nodes.probe(&network, &whole_plan()).await;
    nodes.will(2, ConnectionFault::SilentAt(API_VERSIONS));
    let (probe, connected, _) = nodes.probe(&network, &whole_plan()).await;
    assert_all_respond(&probe);
    assert_eq!(connected, [2]);
}

#[tokio::test(start_paused = true)]
async fn closed_connection_is_retried_only_if_it_was_reused() {
    let nodes = on_kraft();
    let network = Arc::new(ConnectionPool::new(nodes.clone()));
    let _ = nodes.probe(&network, &whole_plan()).await;
    let asked = |asked: &RequestCounts| asked[&(2, API_VERSIONS)];
    nodes.will(2, ConnectionFault::ClosesAt(API_VERSIONS));
    let (probe, connected, questions) = nodes.probe(&network, &whole_plan()).await;
    assert_all_respond(&probe);
    assert_eq!((connected, asked(&questions)), (vec![2], 2));
    // If a new connection is closed, the probe doesn't retry.
    nodes.close(|id| id == 2);
    sleep(PROBE_INTERVAL).await;
    nodes.will(2, ConnectionFault::ClosesAt(API_VERSIONS));
    let (probe, connected, questions) = nodes.probe(&network, &whole_plan()).await;
    assert_eq!(
        node(&probe, 2).api_versions.result.as_ref().expect_err("closed").kind,
        ErrorKind::Closed
    );
    assert_eq!((connected, asked(&questions)), (vec![2], 1));
}

#[tokio::test(start_paused = true)]
async fn pool_keeps_at_most_128_connections() {
    const BROKERS: NodeId = 300;
    const MOST: usize = 128;
    let nodes = Nodes::new(cluster(Version::V3_9, BROKERS, 3, 0));
    let network = Arc::new(ConnectionPool::new(nodes.clone()));
    let plan = plan(&BTreeSet::from([1]), &BTreeSet::new(), false);
    let (probe, connected, _) = nodes.probe(&network, &plan).await;
    assert_eq!(
        (probe.nodes.len(), connected.len(), nodes.open.load(Ordering::Relaxed)),
        (300, 300, MOST)
    );
    for _ in 0..3 {
        let (probe, connected, questions) = nodes.probe(&network, &plan).await;
        assert!(probe.nodes.iter().all(|node| node.metadata.result.is_ok()));
        assert_eq!(
            (connected.len(), nodes.open.load(Ordering::Relaxed)),
            (300 - MOST, MOST)
        );
        assert!((1..=BROKERS).all(|id| questions[&(id, METADATA)] == 1));
    }
}

fn listen(nodes: &Nodes, id: NodeId) -> Endpoint {
    let listener = async_listener();
    let port = listener.local_addr().expect("an address").port();
    let nodes = nodes.clone();
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            nodes.accept(id, stream);
        }
    });
    Endpoint {
        host: "127.0.0.1".to_owned(),
        port,
    }
}

#[tokio::test]
async fn restarted_node_is_reconnected_over_tcp() {
    let nodes = Nodes::new(cluster(Version::V3_9, 1, 1, 0));
    let at = listen(&nodes, 1);
    let mut plan = plan(&BTreeSet::from([1]), &BTreeSet::new(), false);
    plan.brokers[0].endpoint = at.clone();
    // This clock is real, so it also counts the time that a busy machine needs.
    plan.request_timeout = Duration::from_secs(5);
    let network = Arc::new(ConnectionPool::new(TcpNetwork::new(ClientSecurity::default())));
    let ready = |probe: &Probe| {
        let own = probe.nodes.iter().find(|node| node.endpoint == at).expect("the node");
        own.api_versions.result.as_ref().expect("it answers").zk_migration_ready
    };
    let probe = || async { probe(&network, &plan, Instant::now() + Duration::from_secs(10)).await };
    let connected = || nodes.connected.lock().expect("the count").len();
    assert_eq!(
        (ready(&probe().await), ready(&probe().await), connected()),
        (Some(false), Some(false), 1)
    );
    // The old connection's end is detected before the next probe or during it.
    for (round, pause) in [Duration::from_millis(50), Duration::ZERO].into_iter().enumerate() {
        let mode = [Mode::Migration, Mode::Zookeeper][round];
        nodes.cluster.with(|cluster| {
            cluster.restart_broker(1, mode);
            cluster.advance(1_000);
        });
        nodes.close(|_| true);
        tokio::task::yield_now().await;
        sleep(pause).await;
        assert_eq!(
            (ready(&probe().await), connected()),
            (Some(mode == Mode::Migration), round + 2)
        );
    }
}
