//! Probes during restarts, elections and exporter starts.
//! No probe may report a stage as blocked, or as complete by mistake.

use std::collections::BTreeSet;
use std::thread::sleep;
use std::time::Duration;

use crate::harness::cluster::{Cluster, SMALLEST, Shape};
use crate::harness::distribution::Distribution;
use crate::harness::node::{BrokerMode, ControllerMode};
use crate::harness::phases::{STAGES, whole};
use crate::harness::record::{Recordings, fingerprint};
use crate::harness::sampling::probe_while;
use crate::harness::verdict::Verdict;
use crate::{KAFKA, MIGRATION};

const RECORDINGS: Recordings = Recordings {
    version: KAFKA,
    series: "transients",
};

/// Two or three probes, which each wait five seconds for the suspended node.
const A_FEW_LOOKS: Duration = Duration::from_secs(8);

#[test]
fn restarts_and_elections_never_block_a_stage() {
    let kafka = Distribution::fetch(KAFKA);
    let mut cluster = Cluster::start(
        &kafka,
        Shape {
            brokers: 2,
            controllers: 3,
            topics: true,
            ..SMALLEST
        },
    );
    cluster.provision_controllers();
    cluster.restart_broker(1, BrokerMode::Migration);

    // The last broker starts the metadata migration. The state is briefly PRE_MIGRATION, then MIGRATION.
    let seen = verdicts_while(&mut cluster, "last broker into migration mode", |cluster| {
        cluster.restart_broker(2, BrokerMode::Migration);
        cluster.await_state(MIGRATION);
    });
    assert_eq!(
        (&seen[0], &seen[1]),
        (
            &[Verdict::Complete].into(),
            &[Verdict::Complete, Verdict::NotYet].into()
        )
    );
    assert_eq!(
        (&seen[2], &seen[3]),
        (&[Verdict::NotYet].into(), &[Verdict::NotYet].into())
    );

    // A restarting broker is unreachable, then responds before it knows the controllers. Until then, it may have lost
    // its migration flag, which affects every stage.
    let seen = verdicts_while(&mut cluster, "broker restarts in migration mode", |cluster| {
        cluster.restart_broker(2, BrokerMode::Migration);
    });
    assert_eq!(seen[0], [Verdict::Complete, Verdict::Unknown].into());
    assert!(
        seen[1].contains(&Verdict::Complete)
            && seen[1].contains(&Verdict::Unknown)
            && !seen[1].contains(&Verdict::Blocked),
        "{:?}",
        seen[1]
    );
    assert_eq!(
        (&seen[2], &seen[3]),
        (&[Verdict::NotYet].into(), &[Verdict::NotYet].into())
    );

    // A suspended broker is as unknown as a stopped one. It may have lost its migration flag, which affects every
    // stage.
    cluster.hold(2, true);
    let seen = verdicts_while(&mut cluster, "broker listens and does not answer", |_| {
        sleep(A_FEW_LOOKS);
    });
    cluster.hold(2, false);
    assert_eq!(
        seen,
        [
            [Verdict::Unknown].into(),
            [Verdict::Unknown].into(),
            [Verdict::NotYet].into(),
            [Verdict::NotYet].into()
        ]
    );

    // During the restart into KRaft, the broker is unreachable or at least in migration mode.
    let seen = verdicts_while(&mut cluster, "broker restarts into KRaft", |cluster| {
        cluster.restart_broker(2, BrokerMode::Kraft);
    });
    assert_eq!(seen[1], [Verdict::Complete, Verdict::Unknown].into());
    assert_eq!(
        (&seen[2], &seen[3]),
        (&[Verdict::NotYet].into(), &[Verdict::NotYet].into())
    );
    cluster.restart_broker(1, BrokerMode::Kraft);

    // Killing the leader causes an election, and one controller and its exporter are down for a while.
    let seen = verdicts_while(&mut cluster, "leader killed and started again", Cluster::replace_leader);
    assert!(
        seen[0].contains(&Verdict::NotYet) || seen[0].contains(&Verdict::Unknown),
        "quorum-provisioned: {:?}",
        seen[0]
    );
    for (stage, seen) in [(STAGES[1], &seen[1]), (STAGES[2], &seen[2])] {
        assert!(
            seen.contains(&Verdict::Complete) && !seen.contains(&Verdict::Blocked),
            "{stage}: {seen:?}"
        );
    }
    assert!(
        !seen[3].contains(&Verdict::Complete) && !seen[3].contains(&Verdict::Blocked),
        "finalized: {:?}",
        seen[3]
    );
}

#[test]
fn starting_exporter_never_blocks_a_stage() {
    let kafka = Distribution::fetch(KAFKA);
    let mut cluster = Cluster::start(&kafka, SMALLEST);
    cluster.provision_controllers();
    cluster.restart_broker(1, BrokerMode::Migration);
    cluster.await_state(MIGRATION);
    // The metrics endpoint refuses connections, then lacks the metric, then reports −1, then the state.
    let seen = verdicts_while(&mut cluster, "only controller restarts", |cluster| {
        cluster.restart_controller(3001, ControllerMode::Flagged);
        cluster.await_state(MIGRATION);
    });
    for (stage, seen) in [(STAGES[0], &seen[0]), (STAGES[1], &seen[1])] {
        assert!(
            seen.contains(&Verdict::Unknown) && !seen.contains(&Verdict::Blocked),
            "{stage}: {seen:?}"
        );
    }
    assert!(
        !seen[2].contains(&Verdict::Complete) && !seen[3].contains(&Verdict::Complete),
        "{seen:?}"
    );
}

/// Returns the verdicts of each stage while `happen` runs.
fn verdicts_while(cluster: &mut Cluster, what: &str, happen: impl FnOnce(&mut Cluster)) -> [BTreeSet<Verdict>; 4] {
    let probes = probe_while(&whole(cluster), 0, || happen(cluster));
    let mut situations = BTreeSet::new();
    for probe in &probes {
        if situations.insert(fingerprint(&probe.documents)) {
            RECORDINGS.keep(&probe.snapshot, &format!("{what} {:02}", situations.len()));
        }
    }
    let seen = [0, 1, 2, 3].map(|stage| {
        probes
            .iter()
            .map(|probe| Verdict::of(&probe.documents[stage]))
            .collect()
    });
    println!("{what}: {} looks, {seen:?}", probes.len());
    let told = |document: &serde_json::Value| format!("{}: {}", document["stage"]["id"], document["summary"]);
    let told: BTreeSet<String> = probes
        .iter()
        .flat_map(|probe| &probe.documents[..2])
        .map(told)
        .collect();
    println!("  {}", told.into_iter().collect::<Vec<_>>().join("\n  "));
    seen
}
