//! `--slow-after` on simulated clusters whose metadata log starts with a snapshot.

use std::sync::Arc;
use std::time::Duration;

use kraft_check::probe::Plan;
use kraft_check::probe::pool::ConnectionPool;
use kraft_check::probe::snapshot::{Expected, MetadataLog, Snapshot};
use kraft_check::questions::migration::slow_stage::SLOW_STAGE;
use kraft_check::questions::migration::status::status;
use kraft_check::simulator::{Cluster, Mode, SharedCluster};
use support::simulated::{Fate, Simulated, health_plan, two_probes};

use crate::simulator::partitions::restart;
use crate::verdicts::health::cluster::{FIVE, QUORUM, on_zookeeper};

/// One of five brokers is in migration mode, and registered ten minutes ago.
fn paused() -> Cluster {
    let mut cluster = on_zookeeper();
    restart(&mut cluster, 1, Mode::Migration);
    cluster.advance(600_000);
    cluster
}

async fn probe_twice(cluster: Cluster, registration_time: bool) -> Snapshot {
    let plan = Plan {
        registration_time,
        ..health_plan(&FIVE.into(), &QUORUM.into(), false)
    };
    let network = Simulated::new(SharedCluster::new(cluster), Box::new(|| Fate::Calm));
    two_probes(&Arc::new(ConnectionPool::new(network)), &plan, &Expected::default()).await
}

fn slow_stage(snapshot: &Snapshot) -> Option<String> {
    let report = status(snapshot, Some(Duration::from_mins(2)));
    report
        .problems
        .into_iter()
        .find(|problem| problem.id == SLOW_STAGE)
        .map(|problem| problem.message)
}

/// From both probes.
fn logs(snapshot: &Snapshot) -> Vec<&MetadataLog> {
    let nodes = snapshot.probes.iter().flat_map(|probe| &probe.nodes);
    nodes.filter_map(|node| node.log.result.as_deref().ok()).collect()
}

#[tokio::test(start_paused = true)]
async fn registration_time_is_read_from_before_the_snapshot() {
    let snapshot = probe_twice(paused(), true).await;
    let [first, second] = logs(&snapshot)[..] else {
        panic!("two logs")
    };
    assert!(
        first.snapshot_end.is_some_and(|end| first.brokers[0].epoch < end),
        "{first:?}"
    );
    assert!(
        first.bytes > 50_000 && second.bytes < 1_000,
        "only the first probe reads the old log: {first:?}, {second:?}"
    );
    let message = "Stage 2 of 4, brokers-in-migration, has made no progress for 10 minutes.";
    assert_eq!(slow_stage(&snapshot).as_deref(), Some(message));
    let without = probe_twice(paused(), false).await;
    assert_eq!(
        (slow_stage(&without), logs(&without)[0].newest_registration),
        (None, None)
    );
}

#[tokio::test(start_paused = true)]
async fn slow_stage_time_is_limited_by_the_log_start() {
    let mut cluster = paused();
    // An idle quorum writes two records per second.
    cluster.quorum.log_start = cluster.quorum.active().expect("a leader").log_end - 2 * 330;
    let message = "Stage 2 of 4, brokers-in-migration, has made no progress for 5 minutes.";
    assert_eq!(slow_stage(&probe_twice(cluster, true).await).as_deref(), Some(message));
}
