//! Counts the requests that wait for each other. The clock is paused, and only the delay of a response advances it, so
//! the counts are exact.

use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use kraft_check::cli::values::Selector;
use kraft_check::commands::Goal;
use kraft_check::engine::gate::Arguments;
use kraft_check::kafka::connection::Limits;
use kraft_check::kafka::stream::Stream;
use kraft_check::probe::network::{HttpRequest, HttpResponse, Network};
use kraft_check::probe::pool::ConnectionPool;
use kraft_check::probe::snapshot::{Depth, Endpoint, Error, Expected, NodeKind};
use kraft_check::probe::{Plan, probe};
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::questions::restart;
use kraft_check::questions::wait::Rules;
use kraft_check::report::Verdict;
use kraft_check::simulator::{SharedCluster, Version, phases};
use support::answers::RULES;
use support::simulated::situations::{BROKERS, CONTROLLERS};
use support::simulated::{Fate, Simulated, cluster, plan};
use tokio::io::{AsyncReadExt, AsyncWriteExt, duplex, split};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until};

use crate::harness::waits::{Deaf, waiter};

const SOAK: &str = "broker-3-on-kraft";
/// As in the measurement on real Kafka.
const ROUND_TRIP: Duration = Duration::from_millis(100);
const BUFFER_BYTES: usize = 64 * 1024;

/// A cluster whose nodes and ZooKeeper respond after a delay.
struct Distant {
    cluster: Simulated,
    delay: Duration,
}

impl Distant {
    /// Responses to requests that are sent together arrive together.
    fn relay(&self, node: Box<dyn Stream>) -> Box<dyn Stream> {
        let (ours, theirs) = duplex(BUFFER_BYTES);
        let (mut from_client, mut to_client) = split(theirs);
        let (mut from_node, mut to_node) = split(node);
        let (sender, mut in_flight) = mpsc::unbounded_channel();
        let delay = self.delay;
        tokio::spawn(async move { tokio::io::copy(&mut from_client, &mut to_node).await });
        tokio::spawn(async move {
            let mut buffer = vec![0; BUFFER_BYTES];
            while let Ok(length @ 1..) = from_node.read(&mut buffer).await {
                _ = sender.send((Instant::now() + delay, buffer[..length].to_vec()));
            }
        });
        tokio::spawn(async move {
            while let Some((arrival, bytes)) = in_flight.recv().await {
                sleep_until(arrival).await;
                to_client.write_all(&bytes).await?;
            }
            io::Result::Ok(())
        });
        Box::new(ours)
    }
}

#[async_trait]
impl Network for Distant {
    async fn connect(&self, kind: NodeKind, endpoint: &Endpoint, limits: Limits) -> Result<Box<dyn Stream>, Error> {
        Ok(self.relay(self.cluster.connect(kind, endpoint, limits).await?))
    }

    async fn zookeeper(
        &self,
        server: &Endpoint,
        uses_tls: bool,
        limits: Limits,
        timeout: Duration,
    ) -> Result<Box<dyn Stream>, Error> {
        Ok(self.relay(self.cluster.zookeeper(server, uses_tls, limits, timeout).await?))
    }

    async fn scrape(&self, request: &HttpRequest) -> Result<HttpResponse, Error> {
        self.cluster.scrape(request).await
    }
}

fn soaking_cluster(delay: Duration) -> Arc<ConnectionPool> {
    let mut soaking = cluster(Version::V3_9, 3, 3, 1);
    let phases = phases(&BROKERS, &CONTROLLERS);
    let last = phases.iter().position(|it| it.id == SOAK).expect("a phase");
    for phase in &phases[..=last] {
        phase.enter(&mut soaking);
    }
    let cluster = Simulated::new(SharedCluster::new(soaking), Box::new(|| Fate::Calm));
    Arc::new(ConnectionPool::new(Distant { cluster, delay }))
}

fn with_one_address(depth: Depth) -> Plan {
    Plan {
        depth,
        ..plan(&[1].into(), &BTreeSet::new(), false)
    }
}

async fn time_to_answer(goal: Goal, depth: Depth, delay: Duration) -> Duration {
    let rules = Rules { samples: 1, ..RULES };
    let mut waiter = waiter(goal, with_one_address(depth), Expected::default(), rules);

    let began = Instant::now();
    let end = waiter.run(&soaking_cluster(delay), &mut Deaf).await;
    let (report, _) = waiter.into_report(end.expect("a valid goal")).expect("a probe");
    assert_eq!(report.verdict, Verdict::Complete, "{}", report.summary);
    began.elapsed()
}

async fn round_trips(goal: impl Fn() -> Goal, depth: Depth) -> u128 {
    let near = time_to_answer(goal(), depth, Duration::ZERO).await;
    let far = time_to_answer(goal(), depth, ROUND_TRIP).await;
    far.saturating_sub(near).as_millis() / ROUND_TRIP.as_millis()
}

/// Lower a number after an improvement. A higher one needs a reason, because each is paid on every distant cluster.
#[tokio::test(start_paused = true)]
async fn common_questions_need_no_further_round_trip() {
    let restart = || {
        let goal = Goal::of_gate(&restart::GATE, Arguments::default());
        goal.only(&[Selector::Id(2)]).expect("a goal")
    };
    let counts = [
        (
            "stage",
            round_trips(|| Goal::stage(STAGES[2], false), Depth::Stage).await,
        ),
        ("health", round_trips(Goal::healthy, Depth::Health).await),
        ("gate restart", round_trips(restart, Depth::Health).await),
    ];
    assert_eq!(counts, [("stage", 8), ("health", 8), ("gate restart", 15)]);
}

/// The pause between the two probes of a gate would hide some of these.
#[tokio::test(start_paused = true)]
async fn the_first_probe_of_a_gate_needs_no_further_round_trip() {
    let plan = Plan {
        interruptions: true,
        all_settings: true,
        topic_ids: true,
        ..with_one_address(Depth::Health)
    };
    let began = Instant::now();
    probe(&soaking_cluster(ROUND_TRIP), &plan, began + Duration::from_secs(30)).await;
    assert_eq!(began.elapsed().as_millis() / ROUND_TRIP.as_millis(), 14);
}
