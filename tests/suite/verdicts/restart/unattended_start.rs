//! What `sidecar.sh` may start. `tests/real_kafka/sidecars/stopped_nodes.rs` runs the script itself.

use kraft_check::probe::snapshot::NodeId;
use kraft_check::report::UnattendedStart::{self, Allowed, NeedsPerson, NeedsZookeeper, Refused};
use kraft_check::simulator::Fault::{self, Down, TopicIdLost, ZookeeperDown};
use kraft_check::simulator::{Cluster, Mode};
use support::simulated::situations::{BROKERS, CONTROLLERS, happen};

use crate::harness::gates::restart;
use crate::verdicts::restart::step_by_start::{in_phase, observe};
use support::simulated::hosts::{on_host, subject};

const ALL_CONTROLLERS: [(NodeId, Fault); 3] = [(3001, Down), (3002, Down), (3003, Down)];
const ALL_BROKERS: [(NodeId, Fault); 3] = [(1, Down), (2, Down), (3, Down)];

/// The node has the file with which it runs in `of_file`.
async fn judge(id: NodeId, of_file: &Cluster, now: &Cluster) -> UnattendedStart {
    let node = subject(id);
    let report = restart(&[node], &on_host(observe(now).await, id, of_file, now));
    println!("{node}: {}", report.summary);
    report.unattended_start.expect("a judgement")
}

async fn after(phase: &str, faults: &[(NodeId, Fault)], id: NodeId) -> UnattendedStart {
    let cluster = in_phase(phase);
    judge(id, &cluster, &happen(faults, &cluster)).await
}

const PHASES: [&str; 6] = [
    "quorum-up",
    "broker-1-in-migration-mode",
    "metadata-copied",
    "broker-1-on-kraft",
    "broker-3-on-kraft",
    "finalized",
];

#[tokio::test(start_paused = true)]
async fn crashed_node_starts_in_every_phase() {
    for phase in PHASES {
        for id in [1, 3, 3001] {
            assert_eq!(after(phase, &[(id, Down)], id).await, Allowed, "{phase}: {id}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn whole_cluster_comes_back_in_either_order() {
    for phase in PHASES {
        let healthy = in_phase(phase);
        for order in [[BROKERS, CONTROLLERS], [CONTROLLERS, BROKERS]] {
            let mut cluster = happen(&[ALL_BROKERS, ALL_CONTROLLERS].concat(), &healthy);
            let mut down = order.concat();
            // A node that is refused asks again a minute later.
            for id in order.concat().repeat(2) {
                if down.contains(&id) && judge(id, &healthy, &cluster).await == Allowed {
                    down.retain(|other| *other != id);
                    match healthy.brokers.get(&id) {
                        Some(broker) => cluster.restart_broker(id, broker.mode),
                        None => cluster.restart_controller(id, healthy.quorum.controllers[&id].flag),
                    }
                    cluster.advance(20_000);
                }
            }
            assert_eq!(down, [0; 0], "{phase}: {order:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn last_broker_only_begins_a_migration_whose_checks_pass() {
    let before = in_phase("broker-2-in-migration-mode");
    let mut with_flag = before.clone();
    with_flag.restart_broker(3, Mode::Migration);
    let unread = [(3, Down), (3001, Fault::Silent)];
    for (faults, start) in [
        (&[(3, Down)][..], Allowed),
        (&[(3, Down), (1, TopicIdLost)], Refused),
        (&unread, Refused),
    ] {
        assert_eq!(
            judge(3, &with_flag, &happen(faults, &before)).await,
            start,
            "{faults:?}"
        );
    }
    let with_old_file = after("broker-2-in-migration-mode", &[(3, Down), (1, TopicIdLost)], 3);
    assert_eq!(with_old_file.await, Allowed);
}

#[tokio::test(start_paused = true)]
async fn controller_stays_down_from_the_second_step_of_a_rollback_on() {
    let of_file = in_phase("again-all-on-kraft");
    for phase in [
        "controllers-stopped",
        "controllers-removed",
        "broker-3-back-on-zookeeper",
    ] {
        assert_eq!(judge(3001, &of_file, &in_phase(phase)).await, NeedsPerson, "{phase}");
    }
    assert_eq!(after("broker-3-on-kraft", &ALL_CONTROLLERS, 3001).await, Allowed);
}

#[tokio::test(start_paused = true)]
async fn node_that_needs_zookeeper_waits_for_it() {
    for id in [3, 3001] {
        let faults = [(id, Down), (1, ZookeeperDown)];
        assert_eq!(after("metadata-copied", &faults, id).await, NeedsZookeeper);
        assert_eq!(after("finalized", &faults, id).await, Allowed);
    }
}
