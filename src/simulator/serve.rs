//! Serves the simulated cluster over TCP and its metrics over HTTP, only on 127.0.0.1.
//! [`serve_connection`] accepts any stream, so tests can run it in memory.

use std::collections::BTreeMap;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::ops::Range;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use bytes::Bytes;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpSocket, TcpStream};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep};

use crate::kafka::protocol::{REQUEST_LIMIT, RawRequest};
use crate::kafka::stream::Stream;
use crate::probe::snapshot::{Endpoint, NodeId};
use crate::simulator::cluster::{Cluster, random_cluster_id};
use crate::simulator::fault::{Fault, NodeFault};
use crate::simulator::version::Version;
use crate::simulator::{metrics, node, zookeeper};

/// Id of the first controller. The second value applies if a broker already has the first one.
const FIRST_CONTROLLERS: [NodeId; 2] = [3001, 30_001];
/// The range of a rehearsal's first port, above the usual ports of Kafka. Even the largest cluster stays below the
/// ports of outgoing connections (32768 and up).
const FIRST_PORTS: Range<u16> = 10_000..17_000;
const BACKLOG: u32 = 1024;
/// A fixed seed makes all rehearsals identical.
const SEED: u64 = 866;

/// Broker ids start at 1. Controller ids start at 3001, or at 30001 if a broker already has the id 3001.
pub fn node_ids(brokers: u16, controllers: u16) -> (Vec<NodeId>, Vec<NodeId>) {
    let [preferred, fallback] = FIRST_CONTROLLERS;
    let first = if NodeId::from(brokers) < preferred {
        preferred
    } else {
        fallback
    };
    (
        (1..=NodeId::from(brokers)).collect(),
        (first..).take(usize::from(controllers)).collect(),
    )
}

/// A cluster whose clock follows real time.
#[derive(Debug, Clone)]
pub struct SharedCluster {
    cluster: Arc<Mutex<Cluster>>,
    /// The same moment on the local clock and on the cluster's clock.
    clock_origin: (Instant, u64),
}

impl SharedCluster {
    pub fn new(cluster: Cluster) -> Self {
        // `with` adds `skipped_ms` again.
        let clock_origin = (Instant::now(), cluster.now.saturating_sub(cluster.skipped_ms));
        Self {
            cluster: Arc::new(Mutex::new(cluster)),
            clock_origin,
        }
    }

    /// Advances the cluster to the current time, then calls `probe`.
    pub fn with<T>(&self, probe: impl FnOnce(&mut Cluster) -> T) -> T {
        // A panic ends only the connection where it happens, so a poisoned lock is fine.
        let mut cluster = self.cluster.lock().unwrap_or_else(PoisonError::into_inner);
        let (start, start_ms) = self.clock_origin;
        let elapsed = u64::try_from(start.elapsed().as_millis()).unwrap_or(u64::MAX);
        let skipped_ms = cluster.skipped_ms;
        cluster.advance_to(start_ms.saturating_add(elapsed).saturating_add(skipped_ms));
        cluster.live();
        probe(&mut cluster)
    }
}

/// Serves one connection until either side closes it or the node restarts.
pub async fn serve_connection<S: Stream>(mut stream: S, cluster: SharedCluster, id: NodeId) -> io::Result<()> {
    let restarts = cluster.with(|cluster| cluster.restarts(id));
    loop {
        let Ok(request) = RawRequest::read(zookeeper::receive(&mut stream).await?) else {
            return Ok(());
        };
        let (response, delay, faults) = cluster.with(|cluster| {
            let is_same_process = cluster.is_listening(id) && cluster.restarts(id) == restarts;
            let response = is_same_process.then(|| node::answer(cluster, id, &request)).flatten();
            (
                response,
                node::delay(cluster, id, &request),
                cluster.faults.of(id).to_vec(),
            )
        });
        let Some(mut response) = response else { return Ok(()) };
        match delay {
            Some(Duration::ZERO) => {}
            Some(time) => sleep(time).await,
            None => std::future::pending().await,
        }
        let is_last = faults.contains(&Fault::ClosesAfterFirst);
        for fault in faults {
            match fault {
                Fault::Silent => std::future::pending().await,
                Fault::Slow(time) => sleep(time).await,
                Fault::Huge => {
                    stream.write_all(&[0x7f, 0xff, 0xff, 0xff, 0, 0]).await?;
                    stream.flush().await?;
                    std::future::pending::<()>().await;
                }
                Fault::Cut => {
                    stream.write_all(&response.slice(..response.len() / 2)).await?;
                    return stream.flush().await;
                }
                Fault::Drip(pause) => {
                    for byte in std::mem::take(&mut response) {
                        stream.write_u8(byte).await?;
                        stream.flush().await?;
                        sleep(pause).await;
                    }
                }
                fault => response = corrupt(fault, response),
            }
        }
        stream.write_all(&response).await?;
        stream.flush().await?;
        if is_last {
            return Ok(());
        }
    }
}

/// Serves the znodes of the cluster, like one ZooKeeper server.
pub async fn serve_zookeeper<S: Stream>(stream: S, shared: SharedCluster) -> io::Result<()> {
    zookeeper::serve(stream, |operation, path| {
        shared.with(|cluster| zookeeper::reply(cluster, operation, path))
    })
    .await
}

/// Damages a response as the fault requires. Its first four bytes are the length, the next four the correlation id.
fn corrupt(fault: Fault, response: Bytes) -> Bytes {
    let mut corrupted = response.to_vec();
    match fault {
        Fault::Garbage => corrupted.iter_mut().skip(8).for_each(|byte| *byte = 0x55),
        Fault::OtherCorrelationId => corrupted.iter_mut().skip(7).take(1).for_each(|byte| *byte = !*byte),
        Fault::LyingCounts => {
            // No error, then a compact array length of 2^31 − 1.
            let body = [0, 0, 0x80, 0x80, 0x80, 0x80, 0x08];
            corrupted = [&[0, 0, 0, 11], response.get(4..8).unwrap_or_default(), &body].concat();
        }
        _ => return response,
    }
    corrupted.into()
}

#[derive(Debug)]
pub struct Rehearsal {
    shared: SharedCluster,
    nodes: BTreeMap<NodeId, Listening>,
    scrapes: BTreeMap<NodeId, Listening>,
    /// Serves the metrics of all brokers at one address. The path starts with the broker id.
    broker_metrics_url: Listening,
    zookeeper: Listening,
}

#[derive(Debug)]
struct Listening {
    address: SocketAddr,
    /// Bound but not listening, so that no other process gets the port. Without `task`, the port refuses connections.
    _reserved: TcpSocket,
    task: Option<JoinHandle<()>>,
}

impl Rehearsal {
    /// Starts the cluster in ZooKeeper mode, with stopped controllers and the ids of [`node_ids`].
    pub async fn start(
        version: Version,
        brokers: u16,
        controllers: u16,
        node_faults: &[NodeFault],
    ) -> io::Result<Self> {
        Self::start_at(None, version, brokers, controllers, node_faults).await
    }

    /// The first broker listens on `port`, and everything else on the next ones. `None` takes free ports.
    pub async fn start_at(
        port: Option<u16>,
        version: Version,
        brokers: u16,
        controllers: u16,
        node_faults: &[NodeFault],
    ) -> io::Result<Self> {
        let reserve = if port.is_some() {
            Listening::reserve_fixed
        } else {
            Listening::reserve_free
        };
        let mut ports = (port.unwrap_or_else(|| fastrand::u16(FIRST_PORTS))..=u16::MAX).map(reserve);
        let is_skipped = |error: &io::Error| {
            port.is_none() && matches!(error.kind(), io::ErrorKind::AddrInUse | io::ErrorKind::PermissionDenied)
        };
        let mut next = || {
            let reserved = ports.find(|reserved| !reserved.as_ref().is_err_and(is_skipped));
            reserved.unwrap_or_else(|| Err(io::ErrorKind::AddrNotAvailable.into()))
        };
        let (mut brokers, controllers) = node_ids(brokers, controllers);
        brokers.extend(
            node_faults
                .iter()
                .filter(|it| it.fault == Fault::Unexpected)
                .map(|it| it.node),
        );
        let mut reserve = |id: &NodeId| Ok((*id, next()?));
        let nodes: BTreeMap<_, _> = brokers
            .iter()
            .chain(&controllers)
            .map(&mut reserve)
            .collect::<io::Result<_>>()?;
        let scrapes = controllers.iter().map(&mut reserve).collect::<io::Result<_>>()?;
        let with_endpoint = |id: NodeId| {
            let port = nodes.get(&id).map_or(0, |node| node.address.port());
            (
                id,
                Endpoint {
                    host: Ipv4Addr::LOCALHOST.to_string(),
                    port,
                },
            )
        };
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        let now = u64::try_from(now.as_millis()).unwrap_or(u64::MAX);
        let brokers = brokers.into_iter().map(with_endpoint);
        let controllers = controllers.into_iter().map(with_endpoint);
        let mut cluster = Cluster::new(version, brokers, controllers, now, SEED);
        // The seed is fixed, but each rehearsal is a different cluster.
        cluster.cluster_id = random_cluster_id(&mut fastrand::Rng::new());
        for node_fault in node_faults {
            cluster.faults.add(*node_fault);
        }
        let shared = SharedCluster::new(cluster);
        let mut broker_metrics_url = next()?;
        let cluster_handle = shared.clone();
        broker_metrics_url
            .set(true, move |stream| show_scrape(stream, cluster_handle.clone(), None))
            .await?;
        let zookeeper = next()?;
        shared.with(|cluster| cluster.zookeeper_connect = zookeeper.address.to_string());
        let mut rehearsal = Self {
            shared,
            nodes,
            scrapes,
            broker_metrics_url,
            zookeeper,
        };
        rehearsal.act(|_| ()).await?;
        Ok(rehearsal)
    }

    /// Changes the cluster, then opens and closes its listeners accordingly.
    pub async fn act(&mut self, act: impl FnOnce(&mut Cluster)) -> io::Result<()> {
        self.shared.with(act);
        let shared = self.shared.clone();
        let is_up = shared.with(|cluster| cluster.faults.any(Fault::ZookeeperDown).is_none());
        self.zookeeper
            .set(is_up, move |stream| serve_zookeeper(stream, shared.clone()))
            .await?;
        open_and_close(&mut self.nodes, &self.shared, Fault::Refuse, serve_connection).await?;
        let show_scrape = |stream, shared, id| show_scrape(stream, shared, Some(id));
        open_and_close(&mut self.scrapes, &self.shared, Fault::PageRefused, show_scrape).await
    }

    pub fn with<T>(&self, probe: impl FnOnce(&mut Cluster) -> T) -> T {
        self.shared.with(probe)
    }

    /// The id and address of each broker, except those that are missing from `--expect-brokers`.
    pub fn brokers(&self) -> Vec<(NodeId, SocketAddr)> {
        let unexpected: Vec<NodeId> = self.with(|cluster| cluster.faults.with(Fault::Unexpected).collect());
        let expected = self
            .nodes
            .iter()
            .filter(|(id, _)| !self.scrapes.contains_key(id) && !unexpected.contains(id));
        expected.map(|(id, node)| (*id, node.address)).collect()
    }

    /// URL template with `{id}` for the broker id. For a stopped broker, the connection closes without a response.
    pub fn broker_metrics_url(&self) -> String {
        format!("http://{}/{{id}}/metrics", self.broker_metrics_url.address)
    }

    /// The id, Kafka address and metrics address of each controller.
    pub fn controllers(&self) -> Vec<(NodeId, SocketAddr, SocketAddr)> {
        let addresses = |(id, scrape): (&NodeId, &Listening)| Some((*id, self.nodes.get(id)?.address, scrape.address));
        self.scrapes.iter().filter_map(addresses).collect()
    }
}

/// `refused` is the fault that keeps a port closed.
async fn open_and_close<F>(
    ports: &mut BTreeMap<NodeId, Listening>,
    shared: &SharedCluster,
    refused: Fault,
    serve: fn(TcpStream, SharedCluster, NodeId) -> F,
) -> io::Result<()>
where
    F: Future<Output = io::Result<()>> + Send + 'static,
{
    for (&id, port) in ports {
        let open = shared.with(|cluster| cluster.is_listening(id) && !cluster.faults.has(id, refused));
        let shared = shared.clone();
        port.set(open, move |stream| serve(stream, shared.clone(), id)).await?;
    }
    Ok(())
}

impl Listening {
    /// One bind both checks and takes the port, so rehearsals that start at the same time can't share it.
    fn reserve_free(port: u16) -> io::Result<Self> {
        let address = (Ipv4Addr::LOCALHOST, port).into();
        let reserved = TcpSocket::new_v4()?;
        reserved.bind(address)?;
        reserved.set_reuseport(true)?;
        Ok(Self {
            address,
            _reserved: reserved,
            task: None,
        })
    }

    /// Reserves this port, even if connections of an earlier rehearsal are still closing there.
    fn reserve_fixed(port: u16) -> io::Result<Self> {
        let address = (Ipv4Addr::LOCALHOST, port).into();
        // SO_REUSEPORT would share the port with another rehearsal. Without it, the bind fails if the port is taken.
        let exclusive = TcpSocket::new_v4()?;
        exclusive.set_reuseaddr(true)?;
        exclusive.bind(address)?;
        drop(exclusive);
        let reserved = shared_socket()?;
        reserved.bind(address)?;
        Ok(Self {
            address,
            _reserved: reserved,
            task: None,
        })
    }

    async fn set<F>(&mut self, open: bool, serve: impl Fn(TcpStream) -> F + Send + 'static) -> io::Result<()>
    where
        F: Future<Output = io::Result<()>> + Send + 'static,
    {
        if open && self.task.is_none() {
            let socket = shared_socket()?;
            // Connections that are still closing must not keep the next rehearsal from using the port.
            socket.set_reuseaddr(true)?;
            socket.bind(self.address)?;
            let listener = socket.listen(BACKLOG)?;
            self.task = Some(tokio::spawn(async move {
                while let Ok((stream, _)) = listener.accept().await {
                    let _ = stream.set_nodelay(true);
                    tokio::spawn(serve(stream));
                }
            }));
        } else if !open && let Some(task) = self.task.take() {
            task.abort();
            // The port is closed only after the task has ended.
            let _ = task.await;
        }
        Ok(())
    }
}

/// The reservation of a port and its listener share the port.
fn shared_socket() -> io::Result<TcpSocket> {
    let socket = TcpSocket::new_v4()?;
    socket.set_reuseport(true)?;
    Ok(socket)
}

/// Responds to an HTTP request for metrics. Without `id`, the path starts with the id of a broker.
async fn show_scrape(mut stream: TcpStream, shared: SharedCluster, id: Option<NodeId>) -> io::Result<()> {
    let mut request = Vec::new();
    while !request.ends_with(b"\r\n\r\n") && request.len() < REQUEST_LIMIT {
        request.push(stream.read_u8().await?);
    }
    let id_in_path = || String::from_utf8_lossy(&request).split('/').nth(1)?.parse().ok();
    let scrape = shared.with(|cluster| {
        let is_up = |id: &NodeId| cluster.brokers.get(id).is_some_and(|broker| broker.up);
        let id = id.or_else(|| id_in_path().filter(is_up))?;
        Some((metrics::text(cluster, id), cluster.faults.of(id).to_vec()))
    });
    let Some((text, faults)) = scrape else { return Ok(()) };
    if faults.contains(&Fault::PageEndless) {
        stream
            .write_all(b"HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nConnection: close\r\n\r\n")
            .await?;
        let lines = format!("# {}\n", "x".repeat(1_000)).repeat(50);
        loop {
            stream.write_all(lines.as_bytes()).await?;
        }
    }
    let (head, body) = if faults.contains(&Fault::PageRedirect) {
        ("302 Found\r\nLocation: /login\r\nContent-Type: text/html", "")
    } else if faults.contains(&Fault::PageHtml) {
        (
            "200 OK\r\nContent-Type: text/html",
            "<html><body>Welcome</body></html>\n",
        )
    } else {
        (
            "200 OK\r\nContent-Type: text/plain; version=0.0.4; charset=utf-8",
            text.as_str(),
        )
    };
    let length = body.len();
    let response = format!("HTTP/1.1 {head}\r\nContent-Length: {length}\r\nConnection: close\r\n\r\n{body}");
    stream.write_all(response.as_bytes()).await?;
    stream.shutdown().await
}
