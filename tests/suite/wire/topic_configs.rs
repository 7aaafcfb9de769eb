//! A ZooKeeper broker blocks a request thread for the settings of a topic until ZooKeeper responds.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU16, AtomicUsize, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use bytes::BytesMut;
use kafka_protocol::messages::DescribeConfigsRequest;
use kraft_check::facts::subject::Subject;
use kraft_check::kafka::connection::Limits;
use kraft_check::kafka::protocol::RawRequest;
use kraft_check::kafka::stream::Stream;
use kraft_check::probe::Plan;
use kraft_check::probe::network::{HttpRequest, HttpResponse, Network};
use kraft_check::probe::pool::ConnectionPool;
use kraft_check::probe::snapshot::{Depth, Endpoint, Error, ErrorKind, Expected, NodeId, NodeKind, Snapshot};
use kraft_check::questions::health::cluster::health;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::questions::migration::status::status;
use kraft_check::report::{Report, Verdict};
use kraft_check::simulator::{Cluster, Mode, SharedCluster, Version, answer, phases, serve_zookeeper};
use support::simulated::{cluster, health_plan, two_probes};
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};

use crate::harness::gates::{gate, restart};
use crate::verdicts::networks::kill;

const BROKERS: [NodeId; 3] = [1, 2, 3];
const BROKER_HOST: [u8; 4] = [127, 0, 0, 1];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Zookeeper {
    Running,
    Refuses,
    Firewalled,
    /// Drops connections, even from the host of the brokers.
    Overflowed,
    Frozen,
    /// A server without a majority.
    Closes,
    /// Responds to this host, but the sessions of the brokers have expired.
    WithoutBrokers,
    /// Responds to this host, and the brokers have just lost their connection.
    LostByBrokers,
}

struct Outage {
    cluster: SharedCluster,
    zookeeper: Zookeeper,
    /// Request threads of ZooKeeper brokers that wait for ZooKeeper.
    blocked: Arc<AtomicUsize>,
}

#[async_trait]
impl Network for Outage {
    async fn connect(&self, _: NodeKind, endpoint: &Endpoint, _: Limits) -> Result<Box<dyn Stream>, Error> {
        let (ours, theirs) = duplex(64 * 1024);
        let blocked = (self.zookeeper != Zookeeper::Running).then(|| Arc::clone(&self.blocked));
        tokio::spawn(serve(
            theirs,
            self.cluster.clone(),
            NodeId::from(endpoint.port),
            blocked,
        ));
        Ok(Box::new(ours))
    }

    /// Each node needs its own port.
    fn peer(&self, _: &dyn Stream) -> Option<SocketAddr> {
        static PORT: AtomicU16 = AtomicU16::new(1);
        Some((BROKER_HOST, PORT.fetch_add(1, Ordering::Relaxed)).into())
    }

    async fn is_own_host(&self, _: &str) -> bool {
        self.zookeeper == Zookeeper::Overflowed
    }

    async fn zookeeper(&self, _: &Endpoint, _: bool, _: Limits, _: Duration) -> Result<Box<dyn Stream>, Error> {
        let (ours, mut theirs) = duplex(64 * 1024);
        match self.zookeeper {
            Zookeeper::Refuses => return Err(Error::new(ErrorKind::Refused, "connection refused")),
            Zookeeper::Firewalled | Zookeeper::Overflowed => {
                return Err(Error::new(ErrorKind::ConnectTimedOut, "no connection within 1 s"));
            }
            Zookeeper::Frozen => {
                tokio::spawn(async move { theirs.read_to_end(&mut Vec::new()).await });
            }
            Zookeeper::Closes => {
                tokio::spawn(async move { theirs.read_u32().await });
            }
            Zookeeper::WithoutBrokers => {
                let mut empty = self.cluster.with(|cluster| cluster.clone());
                empty.brokers.clear();
                tokio::spawn(serve_zookeeper(theirs, SharedCluster::new(empty)));
            }
            Zookeeper::Running | Zookeeper::LostByBrokers => {
                tokio::spawn(serve_zookeeper(theirs, self.cluster.clone()));
            }
        }
        Ok(Box::new(ours))
    }

    async fn scrape(&self, _: &HttpRequest) -> Result<HttpResponse, Error> {
        Err(Error::new(ErrorKind::Refused, "connection refused"))
    }
}

async fn serve(
    mut stream: DuplexStream,
    cluster: SharedCluster,
    id: NodeId,
    blocked: Option<Arc<AtomicUsize>>,
) -> io::Result<()> {
    loop {
        let mut frame = BytesMut::zeroed(stream.read_u32().await? as usize);
        stream.read_exact(&mut frame).await?;
        let request = RawRequest::read(frame.freeze()).expect("a request");
        let is_about_topics = request.key == 32
            && request
                .decode_body::<DescribeConfigsRequest>()
                .is_ok_and(|it| it.resources[0].resource_type == 2);
        let uses_zookeeper = cluster.with(|cluster| cluster.brokers.get(&id).is_some_and(|it| it.mode != Mode::Kraft));
        if let Some(blocked) = blocked.as_ref()
            && is_about_topics
            && uses_zookeeper
        {
            blocked.fetch_add(1, Ordering::Relaxed);
            return std::future::pending().await;
        }
        stream
            .write_all(
                &cluster
                    .with(|cluster| answer(cluster, id, &request))
                    .expect("a response"),
            )
            .await?;
    }
}

fn at(phase: &str) -> Cluster {
    let mut cluster = cluster(Version::V3_9, 3, 3, 1);
    let phases = phases(&BROKERS, &[3001, 3002, 3003]);
    let last = phases.iter().position(|it| it.id == phase).expect("a phase");
    phases.iter().take(last + 1).for_each(|phase| phase.enter(&mut cluster));
    cluster
}

/// Probes ten times with every request. Returns the last snapshot, and the number of blocked threads.
async fn probe_in_a_loop(cluster: Cluster, zookeeper: Zookeeper) -> (Snapshot, usize) {
    let blocked = Arc::new(AtomicUsize::new(0));
    let network = Outage {
        cluster: SharedCluster::new(cluster),
        zookeeper,
        blocked: Arc::clone(&blocked),
    };
    let pool = Arc::new(ConnectionPool::new(network));
    let plan = Plan {
        depth: Depth::Upgrade,
        interruptions: true,
        ..health_plan(&BROKERS.into(), &[].into(), false)
    };
    for _ in 0..4 {
        two_probes(&pool, &plan, &Expected::default()).await;
    }
    (
        two_probes(&pool, &plan, &Expected::default()).await,
        blocked.load(Ordering::Relaxed),
    )
}

fn warnings(report: &Report) -> Vec<&str> {
    report.warnings.iter().map(|warning| warning.id).collect()
}

#[tokio::test(start_paused = true)]
async fn no_thread_waits_for_a_zookeeper_that_is_away() {
    for (zookeeper, verdict) in [
        (Zookeeper::Running, Verdict::Complete),
        (Zookeeper::Refuses, Verdict::NotYet),
        (Zookeeper::Frozen, Verdict::Unknown),
        (Zookeeper::Overflowed, Verdict::Unknown),
        (Zookeeper::Closes, Verdict::Unknown),
        (Zookeeper::WithoutBrokers, Verdict::Unknown),
    ] {
        let (snapshot, blocked) = probe_in_a_loop(at("nothing-begun"), zookeeper).await;
        assert_eq!(
            (blocked, restart(&[Subject::Broker(2)], &snapshot).verdict),
            (0, verdict),
            "{zookeeper:?}"
        );
        if zookeeper != Zookeeper::WithoutBrokers {
            assert_eq!(health(&snapshot).verdict, verdict, "{zookeeper:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn zookeeper_comes_before_a_broker_that_is_down() {
    for (phase, zookeeper, problem) in [
        ("nothing-begun", Zookeeper::Refuses, "zookeeper-runs"),
        ("nothing-begun", Zookeeper::Frozen, "zookeeper-failed"),
        // Only the broker that is down uses ZooKeeper.
        ("broker-2-on-kraft", Zookeeper::Refuses, "zookeeper-runs"),
    ] {
        let (mut snapshot, _) = probe_in_a_loop(at(phase), zookeeper).await;
        kill(&mut snapshot, 3);
        for report in [
            health(&snapshot),
            status(&snapshot, None),
            restart(&[Subject::Broker(1)], &snapshot),
        ] {
            let actions: Vec<&str> = report.actions.iter().map(|action| action.id).take(2).collect();
            assert_eq!(
                actions,
                ["start-zookeeper", "start-node"],
                "{zookeeper:?}: {}",
                report.summary
            );
        }
        assert!(
            health(&snapshot).problems.iter().any(|it| it.id == problem),
            "{zookeeper:?}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn behind_a_firewall_the_answer_says_what_wasnt_checked() {
    let (mut snapshot, blocked) = probe_in_a_loop(at("nothing-begun"), Zookeeper::Firewalled).await;
    let report = restart(&[Subject::Broker(2)], &snapshot);
    assert_eq!((blocked, report.verdict), (0, Verdict::Complete));
    assert!(
        report
            .summary
            .to_string()
            .ends_with("can't tell which topics will be interrupted."),
        "{}",
        report.summary
    );
    assert_eq!(warnings(&report), ["zookeeper-unreachable", "zookeeper-not-reached"]);
    assert!(warnings(&health(&snapshot)).contains(&"zookeeper-not-reached"));
    snapshot.expected.without_interruption = true;
    assert_eq!(restart(&[Subject::Broker(2)], &snapshot).verdict, Verdict::Unknown);
}

#[tokio::test(start_paused = true)]
async fn request_that_timed_out_isnt_repeated_and_closes_every_gate() {
    let (snapshot, blocked) = probe_in_a_loop(at("metadata-copied"), Zookeeper::LostByBrokers).await;
    assert_eq!(
        blocked, 2,
        "one thread on each of the two brokers that return their topics"
    );
    for report in [
        restart(&[Subject::Broker(1)], &snapshot),
        gate(STAGES[2], Some(Subject::Broker(1)), &snapshot),
    ] {
        assert_eq!(report.verdict, Verdict::Unknown, "{}", report.summary);
    }
}

#[tokio::test(start_paused = true)]
async fn kraft_broker_answers_in_place_of_zookeeper_brokers() {
    let (snapshot, blocked) = probe_in_a_loop(at("broker-2-on-kraft"), Zookeeper::Firewalled).await;
    let report = restart(&[Subject::Broker(3)], &snapshot);
    assert_eq!(
        (blocked, &*report.summary.to_string()),
        (0, "Open: you can restart broker 3 now.")
    );
}
