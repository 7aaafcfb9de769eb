//! A play that sets up the controllers can run again, whichever of them have started.

use std::collections::BTreeSet;
use std::sync::Arc;

use kraft_check::kafka::server_properties::Meta;
use kraft_check::kafka::{Error, ErrorKind};
use kraft_check::probe::pool::ConnectionPool;
use kraft_check::probe::snapshot::trial::{Attempt, DirectoryContent, Outcome, Peer};
use kraft_check::probe::snapshot::{Expected, NodeId, Snapshot};
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::report::{Report, Verdict};
use kraft_check::simulator::{Cluster, Fault, SharedCluster, Version};
use support::simulated::situations::{BROKERS, happen};
use support::simulated::{Fate, Simulated, cluster, endpoint, health_plan, two_probes};

use crate::harness::acceptance::closing_checks;
use crate::harness::gates::gate;
use crate::harness::next_file::trial;
use support::simulated::hosts::on_host;

/// The other controllers have never started, so the metadata log doesn't know their release.
fn with_started(size: NodeId, started: &[NodeId]) -> Cluster {
    let mut cluster = cluster(Version::V3_9, 3, size, 1);
    for id in started {
        cluster.restart_controller(*id, true);
    }
    happen(&[], &cluster)
}

async fn observe(cluster: &Cluster) -> Snapshot {
    let controllers: BTreeSet<NodeId> = cluster.quorum.controllers.keys().copied().collect();
    let network = Simulated::new(SharedCluster::new(cluster.clone()), Box::new(|| Fate::Calm));
    let plan = health_plan(&BROKERS.into(), &controllers, false);
    two_probes(&Arc::new(ConnectionPool::new(network)), &plan, &Expected::default()).await
}

/// Adds the file and the formatted disk of this controller.
fn on_its_host(snapshot: &Snapshot, id: NodeId, cluster: &Cluster) -> Snapshot {
    let mut of_file = cluster.clone();
    of_file.start_controllers();
    let mut snapshot = on_host(snapshot.clone(), id, &of_file, cluster);
    let host = trial(&mut snapshot).host.as_mut().expect("a host");
    if let DirectoryContent::Meta(Meta { version, .. }) = &mut host.directories[0].content {
        *version = 1;
    }
    snapshot
}

fn ask(snapshot: &Snapshot) -> Report {
    gate(STAGES[0], None, snapshot)
}

#[tokio::test(start_paused = true)]
async fn step_is_done_for_each_controller_that_runs_and_open_for_the_others() {
    for size in [3, 5] {
        let all: Vec<NodeId> = (3001..3001 + size).collect();
        for count in 0..=all.len() {
            let started = &all[..count];
            let cluster = with_started(size, started);
            let snapshot = observe(&cluster).await;
            for id in all.iter().copied() {
                let answer = ask(&on_its_host(&snapshot, id, &cluster));
                let due = if started.contains(&id) {
                    Verdict::Done
                } else {
                    Verdict::Complete
                };
                assert_eq!(
                    answer.verdict, due,
                    "{id} with {started:?} of {size}: {}",
                    answer.summary
                );
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn step_is_also_done_after_other_controllers_have_exited() {
    for stopped in [&[(3002, Fault::Down)][..], &[(3002, Fault::Down), (3003, Fault::Down)]] {
        let cluster = happen(stopped, &with_started(3, &[3001, 3002, 3003]));
        let snapshot = observe(&cluster).await;
        let [running, exited] = [3001, 3002].map(|id| ask(&on_its_host(&snapshot, id, &cluster)));
        assert_eq!(running.verdict, Verdict::Done, "{}", running.summary);
        assert_eq!(exited.verdict, Verdict::Complete, "{}", exited.summary);
    }
}

#[tokio::test(start_paused = true)]
async fn controller_that_runs_with_a_fault_isnt_done() {
    for fault in [Fault::FlagOff, Fault::OtherCluster] {
        let cluster = happen(&[(3001, fault)], &with_started(3, &[3001, 3003]));
        let answer = ask(&on_its_host(&observe(&cluster).await, 3001, &cluster));
        assert!(!answer.verdict.is_yes(), "{fault:?}: {}", answer.summary);
    }
}

#[tokio::test(start_paused = true)]
async fn stopped_voter_needs_no_connection_to_itself() {
    let cluster = with_started(3, &[3001, 3003]);
    let snapshot = observe(&cluster).await;
    for (listed, closing) in [(3002, &[][..]), (3001, &["node-reaches-peers"])] {
        let mut snapshot = on_its_host(&snapshot, 3002, &cluster);
        trial(&mut snapshot).host.as_mut().expect("a host").attempts = vec![Attempt {
            user: None,
            subject: None,
            peer: Peer::Controller(None),
            endpoint: endpoint(listed),
            outcome: Outcome::Failed(Error::new(ErrorKind::Refused, "connection refused")),
        }];
        assert_eq!(closing_checks(&ask(&snapshot)), closing);
    }
}
