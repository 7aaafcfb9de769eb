//! One controller in `-b` or `-C` is enough to discover the entire quorum.

use std::sync::Arc;

use kraft_check::probe::pool::ConnectionPool;
use kraft_check::probe::snapshot::{Expected, NodeId, Snapshot};
use kraft_check::questions::migration::complete::evaluate;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::report::{Report, Verdict};
use kraft_check::simulator::{Cluster, Mode, SharedCluster, Version};
use support::simulated::{Fate, Simulated, cluster, plan, probe_at};

fn running(version: Version, mode: Mode) -> Cluster {
    let mut cluster = cluster(version, 2, 3, 1);
    cluster.start_controllers();
    for mode in [Mode::Migration, mode] {
        cluster.advance(5_000);
        cluster.restart_brokers(mode);
    }
    cluster.advance(5_000);
    cluster
}

async fn provisioned(cluster: &SharedCluster, brokers: &[NodeId], controllers: &[NodeId]) -> Report {
    let network = Arc::new(ConnectionPool::new(Simulated::new(
        cluster.clone(),
        Box::new(|| Fate::Calm),
    )));
    let plan = plan(
        &brokers.iter().copied().collect(),
        &controllers.iter().copied().collect(),
        false,
    );
    let probes = vec![probe_at(&network, &plan).await];
    evaluate(
        STAGES[0],
        &Snapshot {
            depth: plan.depth,
            expected: Expected::default(),
            metric_names: Vec::new(),
            probes,
        },
    )
}

#[tokio::test(start_paused = true)]
async fn any_single_controller_is_enough_to_discover_the_quorum() {
    for version in Version::ALL {
        for mode in [Mode::Migration, Mode::Kraft] {
            let cluster = SharedCluster::new(running(version, mode));
            for id in [3001, 3002, 3003] {
                let report = provisioned(&cluster, &[1], &[id]).await;
                assert_eq!(
                    report.verdict,
                    Verdict::Complete,
                    "Kafka {version}, {mode:?}, {id}: {}",
                    report.summary
                );
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn report_asks_for_other_controllers_if_a_standby_lists_none() {
    // Controllers before 3.7 report neither their configuration nor each other.
    let cluster = SharedCluster::new(running(Version::V3_5, Mode::Migration));
    let leader = cluster.with(|cluster| cluster.quorum.active_id()).expect("a leader");
    for id in [3001, 3002, 3003] {
        let report = provisioned(&cluster, &[], &[id]).await;
        let asked = format!("controller {id} isn't the leader, so add the other controllers with -C");
        assert_eq!(
            report.summary.to_string().contains(&asked),
            id != leader,
            "{}",
            report.summary
        );
        assert_ne!(
            report.verdict,
            Verdict::NotYet,
            "the quorum has a leader: {}",
            report.summary
        );
    }
}

#[tokio::test(start_paused = true)]
async fn stage_is_not_yet_complete_while_a_voter_is_down() {
    let cluster = SharedCluster::new(running(Version::V3_9, Mode::Kraft));
    let standby = cluster.with(|cluster| {
        let leader = cluster.quorum.active_id();
        let standby = cluster
            .quorum
            .controllers
            .keys()
            .copied()
            .find(|id| Some(*id) != leader)
            .expect("a standby");
        cluster.stop(standby);
        cluster.advance(15_000);
        standby
    });
    let report = provisioned(&cluster, &[1], &[3001, 3002, 3003]).await;
    assert_eq!(report.verdict, Verdict::NotYet, "{}", report.summary);
    assert!(
        report.summary.to_string().contains(&standby.to_string()),
        "{}",
        report.summary
    );
}
