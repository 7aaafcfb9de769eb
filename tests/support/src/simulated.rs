//! An in-memory network of simulated nodes. It works with Tokio's paused clock and can inject network faults.

pub mod hosts;
pub mod limited;
pub mod situations;

use async_trait::async_trait;
use kraft_check::kafka::connection::Limits;
use kraft_check::kafka::stream::Stream;
use kraft_check::kafka::{self, ErrorKind};
use kraft_check::probe::network::{HttpRequest, HttpResponse, Network};
use kraft_check::probe::pool::ConnectionPool;
use kraft_check::probe::snapshot::{
    Depth, Endpoint, Error, Expected, MetricsOwner, NodeId, NodeKind, Probe, Snapshot, Timestamp,
};
use kraft_check::probe::{Address, ContentPlan, Plan, UrlTemplate, probe};
use kraft_check::questions::second_probe::confirmation_delay;
use kraft_check::simulator::{Cluster, Fault, SharedCluster, Version, scrape, serve_connection, serve_zookeeper};
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex, split};
use tokio::time::{Instant, sleep};

/// The start time of every simulated cluster, in milliseconds since the epoch.
pub const BEGIN_MS: u64 = 1_700_000_000_000;

/// Upper bound for a valid response, in bytes.
const ANSWER_MAX: u32 = 1024 * 1024;

/// A host in `zookeeper.connect` that refuses connections.
pub const ZOOKEEPER_DOWN: &str = "down.example";

/// The port is the node id.
pub fn endpoint(id: NodeId) -> Endpoint {
    Endpoint {
        host: "simulated.example".to_owned(),
        port: u16::try_from(id).expect("a small id"),
    }
}

/// Brokers start at id 1, in ZooKeeper mode. Controllers start at id 3001 and aren't running yet.
pub fn cluster(version: Version, brokers: NodeId, controllers: NodeId, seed: u64) -> Cluster {
    let places = |ids: std::ops::RangeInclusive<NodeId>| ids.map(|id| (id, endpoint(id)));
    Cluster::new(
        version,
        places(1..=brokers),
        places(3001..=3000 + controllers),
        BEGIN_MS,
        seed,
    )
}

/// A network fault on one connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fate {
    Calm,
    Refused,
    /// Responses from this index on are lost.
    Lost(usize),
    /// Every response is delayed by this time.
    Late(Duration),
    /// The connection closes after this many bytes of responses.
    Broken(usize),
}

/// Chooses the fault for each new connection.
pub type Weather = Box<dyn FnMut() -> Fate + Send>;

/// Random faults on this percentage of connections.
pub struct Storm {
    pub percent: u8,
    pub random: fastrand::Rng,
}

impl Storm {
    pub fn fate(&mut self) -> Fate {
        if self.random.u8(0..100) >= self.percent {
            return Fate::Calm;
        }
        match self.random.u8(0..4) {
            0 => Fate::Refused,
            1 => Fate::Lost(self.random.usize(0..4)),
            2 => Fate::Late(Duration::from_millis(self.random.u64(1..1_500))),
            _ => Fate::Broken(self.random.usize(0..900)),
        }
    }
}

pub struct Simulated {
    cluster: SharedCluster,
    weather: Mutex<Weather>,
    /// Incremented when the weather changes. Older connections then continue without faults.
    pub changes: Arc<AtomicU32>,
}

impl Simulated {
    pub fn new(cluster: SharedCluster, weather: Weather) -> Self {
        Self {
            cluster,
            weather: Mutex::new(weather),
            changes: Arc::default(),
        }
    }

    fn fate(&self) -> Fate {
        (self.weather.lock().expect("the fault generator"))()
    }
}

#[async_trait]
impl Network for Simulated {
    async fn connect(&self, _: NodeKind, endpoint: &Endpoint, _: Limits) -> Result<Box<dyn Stream>, kafka::Error> {
        let id = NodeId::from(endpoint.port);
        let fate = self.fate();
        let listens = |cluster: &mut Cluster| cluster.is_listening(id) && !cluster.faults.has(id, Fault::Refuse);
        if fate == Fate::Refused || !self.cluster.with(listens) {
            return Err(refused());
        }
        let (ours, theirs) = duplex(64 * 1024);
        if fate == Fate::Calm {
            tokio::spawn(serve_connection(theirs, self.cluster.clone(), id));
        } else {
            let (far, node) = duplex(64 * 1024);
            tokio::spawn(serve_connection(node, self.cluster.clone(), id));
            tokio::spawn(relay(theirs, far, fate, Arc::clone(&self.changes)));
        }
        Ok(Box::new(ours))
    }

    async fn zookeeper(
        &self,
        endpoint: &Endpoint,
        _: bool,
        _: Limits,
        _: Duration,
    ) -> Result<Box<dyn Stream>, kafka::Error> {
        if endpoint.host == ZOOKEEPER_DOWN || self.cluster.with(|it| it.faults.any(Fault::ZookeeperDown).is_some()) {
            return Err(refused());
        }
        let (ours, theirs) = duplex(64 * 1024);
        tokio::spawn(serve_zookeeper(theirs, self.cluster.clone()));
        Ok(Box::new(ours))
    }

    async fn scrape(&self, request: &HttpRequest) -> Result<HttpResponse, Error> {
        let id: NodeId = request
            .url
            .rsplit('/')
            .next()
            .and_then(|id| id.parse().ok())
            .expect("a metrics URL that ends with a controller id");
        match self.fate() {
            Fate::Late(time) => sleep(time).await,
            Fate::Lost(_) => std::future::pending::<()>().await,
            Fate::Refused | Fate::Broken(_) => return Err(Error::new(ErrorKind::Refused, "connection refused")),
            Fate::Calm => {}
        }
        self.cluster.with(|cluster| {
            let listens = cluster.is_listening(id);
            listens
                .then(|| HttpResponse::ok(scrape(cluster, id)))
                .ok_or_else(|| Error::new(ErrorKind::Refused, "connection refused"))
        })
    }
}

/// Forwards requests, and applies the fault to responses until the weather changes.
async fn relay(client: DuplexStream, node: DuplexStream, fate: Fate, changes: Arc<AtomicU32>) -> io::Result<()> {
    let made_in = changes.load(Ordering::Relaxed);
    let (mut from_client, mut to_client) = split(client);
    let (mut from_node, mut to_node) = split(node);
    tokio::spawn(async move { tokio::io::copy(&mut from_client, &mut to_node).await });
    let mut left = match fate {
        Fate::Broken(bytes) => bytes,
        _ => usize::MAX,
    };
    for number in 0.. {
        let length = from_node.read_u32().await?;
        if length > ANSWER_MAX {
            // An injected fault announces a wrong length, and no data follows.
            to_client.write_u32(length).await?;
            std::future::pending::<()>().await;
        }
        let mut frame = length.to_be_bytes().to_vec();
        frame.resize(4 + length as usize, 0);
        from_node.read_exact(&mut frame[4..]).await?;
        if changes.load(Ordering::Relaxed) != made_in {
            to_client.write_all(&frame).await?;
            continue;
        }
        match fate {
            Fate::Lost(from) if number >= from => std::future::pending::<()>().await,
            Fate::Late(time) => sleep(time).await,
            _ => {}
        }
        let passed = frame.len().min(left);
        to_client.write_all(&frame[..passed]).await?;
        left -= passed;
        if left == 0 {
            break;
        }
    }
    Ok(())
}

/// A plan that covers all given nodes. `with_pages` adds the controllers' metrics endpoints.
pub fn plan(brokers: &BTreeSet<NodeId>, controllers: &BTreeSet<NodeId>, with_pages: bool) -> Plan {
    let address = |id: Option<NodeId>, at: NodeId| Address {
        id,
        endpoint: endpoint(at),
    };
    let scrape = |id: &NodeId| (MetricsOwner::Id(*id), format!("http://simulated.example/{id}"));
    Plan {
        brokers: brokers.iter().map(|id| address(None, *id)).collect(),
        controllers: controllers.iter().map(|id| address(Some(*id), *id)).collect(),
        scrapes: controllers
            .iter()
            .filter(|_| with_pages)
            .map(scrape)
            .collect::<BTreeMap<_, _>>(),
        ..empty_plan(Duration::from_secs(1), 64)
    }
}

/// The plan for `health`, which includes the brokers' metrics endpoints.
pub fn health_plan(brokers: &BTreeSet<NodeId>, controllers: &BTreeSet<NodeId>, with_pages: bool) -> Plan {
    let broker_metrics_url = with_pages.then(|| UrlTemplate("http://simulated.example/{id}".to_owned()));
    Plan {
        depth: Depth::Health,
        broker_metrics_url,
        ..plan(brokers, controllers, with_pages)
    }
}

/// Also reads what the checks about lasting harm need, so that one snapshot serves every gate.
pub fn gate_plan(brokers: &BTreeSet<NodeId>, controllers: &BTreeSet<NodeId>, with_pages: bool) -> Plan {
    Plan {
        content: ContentPlan::Rollback,
        topic_ids: true,
        ..health_plan(brokers, controllers, with_pages)
    }
}

/// Two probes, 1 s apart, or longer to confirm a danger.
pub async fn two_probes(network: &Arc<ConnectionPool>, plan: &Plan, expected: &Expected) -> Snapshot {
    let depth = plan.depth;
    let expected = expected.clone();
    let began = Instant::now();
    let mut seen = Snapshot {
        depth,
        expected,
        metric_names: Vec::new(),
        probes: vec![probe_at(network, plan).await],
    };
    // The system's clock doesn't stop with Tokio's, so the times of the probes would depend on the load.
    let origin = seen.probes[0].began.0;
    let now = || Timestamp(origin + u64::try_from(began.elapsed().as_millis()).expect("a short time"));
    seen.probes[0].ended = now();
    sleep(confirmation_delay(&seen).unwrap_or(Duration::from_secs(1))).await;
    seen.probes.push(Probe {
        began: now(),
        ..probe_at(network, plan).await
    });
    seen
}

pub async fn probe_at(network: &Arc<ConnectionPool>, plan: &Plan) -> Probe {
    probe(network, plan, Instant::now() + Duration::from_secs(10)).await
}

pub fn refused() -> kafka::Error {
    kafka::Error::new(ErrorKind::Refused, "connection refused")
}

/// Asks nobody, at the depth of a stage.
pub fn empty_plan(timeout: Duration, concurrency: usize) -> Plan {
    Plan {
        depth: Depth::Stage,
        brokers: Vec::new(),
        controllers: Vec::new(),
        expected_brokers: None,
        scrapes: BTreeMap::new(),
        broker_metrics_url: None,
        controller_metrics_url: None,
        metric_names: Vec::new(),
        prove_cluster_id: false,
        registration_time: false,
        interruptions: false,
        content: ContentPlan::Never,
        topic_ids: false,
        ensemble: false,
        all_settings: false,
        leaving: None,
        starts_controllers: false,
        clients: false,
        alone: false,
        zookeeper: None,
        request_timeout: timeout,
        page_timeout: timeout,
        first_response_timeout: None,
        concurrency,
        has_untrusted_hosts: false,
    }
}
