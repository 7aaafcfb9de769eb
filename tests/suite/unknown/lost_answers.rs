//! One lost or truncated response never completes a stage that isn't complete.
//! Each migration phase and several faults are probed once per response.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use kraft_check::probe::Plan;
use kraft_check::probe::pool::ConnectionPool;
use kraft_check::probe::snapshot::{Expected, NodeId, Probe, Snapshot};
use kraft_check::questions::migration::complete::evaluate;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::questions::second_probe::confirmation_delay;
use kraft_check::report::{Report, Verdict};
use kraft_check::simulator::{Fault, Mode, NodeFault, SharedCluster, Version, phases};
use support::random::{all_or_some, sample};
use support::simulated::{Fate, Simulated, cluster, plan, probe_at};

/// Time that a cluster needs to settle, in milliseconds.
const SETTLE_MS: u64 = 5_000;
/// Later responses on a connection don't matter.
const ANSWERS_MAX: usize = 5;
/// In bytes. The first value truncates the `ApiVersions` response, the second a later one.
const CUT_AFTER: [usize; 2] = [100, 600];

/// Applies `fate` to connection `number`. Returns the reports and the number of connections.
async fn probe(
    cluster: &SharedCluster,
    plan: &Plan,
    expected: &Expected,
    number: usize,
    fate: Fate,
) -> (Vec<Report>, usize) {
    let made = Arc::new(AtomicUsize::new(0));
    let counted = Arc::clone(&made);
    let weather = move || {
        if counted.fetch_add(1, Ordering::Relaxed) == number {
            fate
        } else {
            Fate::Calm
        }
    };
    let network = Arc::new(ConnectionPool::new(Simulated::new(cluster.clone(), Box::new(weather))));
    let snapshot = |probes: Vec<Probe>| Snapshot {
        depth: plan.depth,
        expected: expected.clone(),
        metric_names: Vec::new(),
        probes,
    };
    let mut seen = snapshot(vec![probe_at(&network, plan).await]);
    let connections = made.load(Ordering::Relaxed);
    if confirmation_delay(&seen).is_some() {
        seen.probes.push(probe_at(&network, plan).await);
    }
    (STAGES.iter().map(|stage| evaluate(stage, &seen)).collect(), connections)
}

/// Returns the stages that are complete only because a response was lost.
async fn stages_completed_by_a_lost_response(cluster: &SharedCluster, name: &str) -> Vec<String> {
    let brokers = [1, 2].into();
    let controllers = [3001, 3002, 3003].into();
    let declared = Expected {
        brokers: Some([1, 2].into()),
        ..Expected::default()
    };
    let mut wrong = Vec::new();
    for (with_pages, expected) in [(true, &declared), (false, &Expected::default())] {
        let plan = plan(&brokers, &controllers, with_pages);
        let (calm, connections) = probe(cluster, &plan, expected, usize::MAX, Fate::Calm).await;
        let cuts = CUT_AFTER.map(Fate::Broken);
        let fates = (0..ANSWERS_MAX).map(Fate::Lost).chain(cuts);
        let losses = (0..connections).flat_map(|number| fates.clone().map(move |fate| (number, fate)));
        for (number, fate) in all_or_some(losses) {
            let (reports, _) = probe(cluster, &plan, expected, number, fate).await;
            for (before, after) in calm.iter().zip(&reports) {
                if before.verdict != Verdict::Complete && after.verdict == Verdict::Complete {
                    wrong.push(format!(
                        "{name}, metrics {with_pages}: {} was {:?}, but is complete if connection \
                         {number} is {fate:?}: {}",
                        before.subject_id(),
                        before.verdict,
                        before.summary
                    ));
                }
            }
        }
    }
    wrong
}

/// The brokers' mode, the affected node, and the fault.
const ACCIDENTS: [(Mode, NodeId, Fault); 6] = [
    (Mode::Migration, 2, Fault::FlagOff),
    (Mode::Migration, 3002, Fault::FlagOff),
    (Mode::Kraft, 3002, Fault::OtherCluster),
    (Mode::Migration, 2, Fault::OtherCluster),
    (Mode::Kraft, 3003, Fault::Lagging),
    (Mode::Kraft, 3, Fault::Unexpected),
];

#[tokio::test(start_paused = true)]
async fn one_lost_response_never_completes_a_stage() {
    let mut wrong = Vec::new();
    for version in sample(&Version::ALL) {
        let walked = SharedCluster::new(cluster(*version, 2, 3, 1));
        let phases = phases(&[1, 2], &[3001, 3002, 3003]);
        let tried: Vec<&str> = sample(&phases).map(|phase| phase.id.as_str()).collect();
        for phase in &phases {
            walked.with(|cluster| phase.enter(cluster));
            if !tried.contains(&phase.id.as_str()) {
                continue;
            }
            wrong.extend(stages_completed_by_a_lost_response(&walked, &format!("Kafka {version}, {}", phase.id)).await);
        }
        for (mode, node, fault) in ACCIDENTS {
            let mut cluster = cluster(*version, 2, 3, 1);
            cluster.start_controllers();
            cluster.advance(SETTLE_MS);
            cluster.restart_brokers(Mode::Migration);
            cluster.advance(SETTLE_MS);
            cluster.restart_brokers(mode);
            cluster.advance(SETTLE_MS);
            cluster.faults.add(NodeFault { node, fault });
            cluster.advance(SETTLE_MS);
            let name = format!("Kafka {version}, {} of {node}, brokers {mode:?}", fault.name());
            wrong.extend(stages_completed_by_a_lost_response(&SharedCluster::new(cluster), &name).await);
        }
    }
    assert!(
        wrong.is_empty(),
        "{} stages completed by a lost response:\n{}",
        wrong.len(),
        wrong.join("\n")
    );
}
