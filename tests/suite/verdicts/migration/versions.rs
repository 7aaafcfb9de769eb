//! Kafka 3.4 and Kafka 4 report neither the migration flag nor the migration state. Recordings cover real clusters of
//! both releases.

use std::collections::BTreeSet;
use std::sync::Arc;

use kraft_check::facts::migration_state::MIGRATION_STATE;
use kraft_check::facts::mode::BROKER_MODE;
use kraft_check::facts::subject::Subject;
use kraft_check::facts::values::{BrokerMode, ZkMigrationState};
use kraft_check::facts::view::ClusterView;
use kraft_check::probe::snapshot::{Generation, Node, Probe};
use kraft_check::questions::migration::complete::evaluate;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::report::{Finding, FindingStatus, Report, Verdict};
use support::answers::{ON_KRAFT, ON_ZOOKEEPER, broker, leader, probe, scrape, snapshot, standby};
use support::recordings::{accidents, snapshots};

/// The releases that a list of APIs can distinguish, in order.
const RELEASES: [&str; 12] = [
    "3.4",
    "3.5",
    "3.6",
    "3.7",
    "3.8",
    "3.9",
    "4.0",
    "4.1",
    "4.2",
    "4.3",
    "4.4",
    "4.1 or newer",
];
/// Series with nodes of both 3.9 and Kafka 4.
const MIXED: [&str; 3] = ["finalized-to-4", "4-over-zookeeper", "4-before-the-end"];

/// Sets the listed versions of `Fetch`. In releases without the migration flag, the flag is off.
fn fetch(mut node: Node, lowest: i16, highest: i16) -> Node {
    let said = node.api_versions.result.as_mut().expect("it answers");
    *Arc::make_mut(&mut said.apis)
        .iter_mut()
        .find(|api| api.0 == 1)
        .expect("Fetch") = (1, lowest, highest);
    said.zk_migration_ready = Some(said.zk_migration_ready == Some(true) && lowest == 0 && highest > 13);
    node
}

fn on_3_4(node: Node) -> Node {
    fetch(node, 0, 13)
}

fn on_4(node: Node) -> Node {
    fetch(node, 4, 17)
}

#[test]
fn fetch_versions_identify_the_kafka_generation() {
    let generation = |lowest, highest| {
        let node = fetch(standby(3001), lowest, highest);
        node.api_versions.result.expect("it answers").generation()
    };
    assert_eq!(generation(0, 13), Generation::BeforeMigrationFlag);
    for highest in [15, 16, 17] {
        assert_eq!(generation(0, highest), Generation::Migrating);
    }
    for highest in [17, 18, 19] {
        assert_eq!(generation(4, highest), Generation::KraftOnly);
    }
    let mut silent = standby(3001).api_versions.result.expect("it answers");
    silent.apis = silent.apis.iter().copied().filter(|api| api.0 != 1).collect();
    assert_eq!(
        silent.generation(),
        Generation::BeforeMigrationFlag,
        "without Fetch, the oldest generation is assumed"
    );
}

fn judge(probe: Probe, stage: usize) -> Report {
    evaluate(STAGES[stage], &snapshot(&[1, 2], &[3001, 3002], [probe.clone(), probe]))
}

fn finding<'a>(report: &'a Report, id: &str) -> &'a Finding {
    report
        .findings
        .iter()
        .find(|finding| finding.id == id)
        .expect("a finding")
}

#[test]
fn zookeeper_broker_on_3_4_may_be_in_migration_mode() {
    let all = [
        leader(3001, &[(3002, Some(400))]),
        standby(3002),
        broker(1, ON_ZOOKEEPER, false),
        broker(2, ON_KRAFT, false),
    ];
    let probe = probe(all.map(on_3_4), []);
    let snapshot = snapshot(&[1, 2], &[3001, 3002], [probe.clone()]);
    let view = ClusterView::new(&snapshot, &snapshot.probes[0]);
    let mode = BROKER_MODE
        .read(&view, Subject::Broker(1))
        .expect("a mode derived from the API versions");
    assert_eq!(
        (mode.value, mode.upper_bound()),
        (BrokerMode::Zookeeper, BrokerMode::Migration)
    );
    let report = judge(probe.clone(), 1);
    assert_eq!(report.verdict, Verdict::Unknown);
    let words = &finding(&report, "broker-in-migration").message();
    assert!(
        words.contains("Kafka before 3.5") && words.contains("server.properties"),
        "{words}"
    );
    // The broker certainly doesn't run KRaft.
    assert_eq!(
        finding(&judge(probe, 2), "broker-runs-kraft").status,
        FindingStatus::NotYet
    );
}

/// The verdicts of all stages for a Kafka 4 quorum with these brokers.
fn verdicts(brokers: impl IntoIterator<Item = Node>) -> [Verdict; 4] {
    let mut nodes = vec![on_4(leader(3001, &[(3002, Some(400))])), on_4(standby(3002))];
    nodes.extend(brokers);
    [0, 1, 2, 3].map(|stage| judge(probe(nodes.clone(), []), stage).verdict)
}

#[test]
fn kafka_4_completes_every_stage_if_a_broker_confirms_it() {
    let kraft = |id| on_4(broker(id, ON_KRAFT, false));
    assert_eq!(verdicts([kraft(1), kraft(2)]), [Verdict::Complete; 4]);
    assert_eq!(
        verdicts([kraft(1), broker(2, ON_KRAFT, false)]),
        [Verdict::Complete; 4],
        "one broker still runs 3.9"
    );
    assert_eq!(verdicts([]), [Verdict::Unknown; 4], "no broker responds");
    assert_eq!(
        verdicts([kraft(1), broker(2, ON_ZOOKEEPER, true)]),
        [Verdict::Blocked; 4],
        "a split cluster"
    );
    assert_eq!(
        verdicts([kraft(1), broker(2, ON_KRAFT, true)])[2..],
        [Verdict::NotYet; 2],
        "a broker has a leftover migration flag"
    );
}

#[test]
fn follower_on_3_9_counts_even_under_a_kafka_4_leader() {
    let report = |state: f64| {
        let nodes = [
            on_4(leader(3001, &[(3002, Some(400))])),
            standby(3002),
            broker(1, ON_KRAFT, false),
            broker(2, ON_KRAFT, false),
        ];
        judge(probe(nodes, [scrape(3002, state)]), 2)
    };
    assert_eq!(report(3.0).verdict, Verdict::Complete);
    for unfinished in [1.0, 2.0] {
        let report = report(unfinished);
        assert_eq!(report.verdict, Verdict::Blocked);
        let early = finding(&report, "kafka-4-before-the-end");
        assert_eq!(
            (early.status, early.subject),
            (FindingStatus::Blocked, Subject::Controller(3001))
        );
    }
}

#[test]
fn without_metrics_the_leaders_flag_gives_a_state_range() {
    let state = |brokers: &[Node]| {
        let mut nodes = vec![leader(3001, &[])];
        nodes.extend_from_slice(brokers);
        let snapshot = snapshot(&[1], &[3001], [probe(nodes, [])]);
        let view = ClusterView::new(&snapshot, &snapshot.probes[0]);
        MIGRATION_STATE
            .read(&view, Subject::Quorum)
            .map(|seen| (seen.value, seen.upper_bound()))
            .map_err(|unseen| unseen.error.kind)
    };
    let flagged = broker(1, ON_ZOOKEEPER, true);
    assert_eq!(
        state(&[flagged]),
        Ok((ZkMigrationState::PreMigration, ZkMigrationState::PostMigration))
    );
    // A KRaft broker only proves the metadata migration if it is registered with this leader.
    let stranger = broker(1, ON_KRAFT, false);
    assert_eq!(
        state(&[stranger]),
        Ok((ZkMigrationState::PreMigration, ZkMigrationState::PostMigration))
    );
    let registered = Node {
        quorum: leader(3001, &[]).quorum,
        ..broker(1, ON_KRAFT, false)
    };
    assert_eq!(
        state(&[registered]),
        Ok((ZkMigrationState::Migration, ZkMigrationState::PostMigration))
    );
    let combined = Node {
        quorum: leader(3001, &[]).quorum,
        ..broker(3001, ON_KRAFT, true)
    };
    assert_eq!(
        state(&[combined]),
        Ok((ZkMigrationState::PreMigration, ZkMigrationState::PostMigration))
    );
    let mut of_another = Node {
        quorum: leader(3001, &[]).quorum,
        ..broker(1, ON_KRAFT, false)
    };
    support::answers::leadership(&mut of_another).high_watermark = 1_000_000;
    assert_eq!(
        state(&[of_another]),
        Ok((ZkMigrationState::PreMigration, ZkMigrationState::PostMigration)),
        "the broker's high watermark belongs to another log"
    );
}

fn release_of(folder: &str) -> usize {
    let (major, minor) = folder.split_once('.').expect("a version");
    match (major, minor.split('.').next().expect("a minor version")) {
        ("3", "4") => 0,
        ("3", minor) => minor.parse::<usize>().expect("a number") - 4,
        ("4", minor) => minor.parse::<usize>().expect("a number") + 6,
        other => panic!("{other:?}"),
    }
}

#[test]
fn api_versions_identify_the_recorded_kafka_release() {
    let mut met = BTreeSet::new();
    let accidents = accidents()
        .iter()
        .flat_map(|(name, probes)| probes.iter().map(move |snapshot| (name, snapshot)));
    for (name, snapshot) in snapshots()
        .iter()
        .map(|(name, snapshot)| (name, snapshot))
        .chain(accidents)
    {
        let mut parts = name.split('/');
        let folder = parts.next().expect("a version");
        let series = parts.next().expect("a series");
        let recorded = release_of(folder);
        for node in snapshot.probes.iter().flat_map(|probe| &probe.nodes) {
            let Ok(said) = &node.api_versions.result else { continue };
            let (oldest, newest) = said.releases().expect("every node lists Fetch");
            let place = |release: String| {
                RELEASES
                    .iter()
                    .position(|known| *known == release)
                    .expect("a known release")
            };
            let told = place(oldest.to_string())..=place(newest.to_string());
            let is_of_kafka_4 = MIXED.contains(&series) && *told.start() > 5;
            assert!(
                is_of_kafka_4 || told.contains(&recorded),
                "{name}: {} is told {told:?}",
                node.endpoint
            );
            // Only controllers of 3.7 and 3.8 list the same APIs.
            assert!(
                told.start() == told.end() || told == (3..=4),
                "{name}: {} is told {told:?}",
                node.endpoint
            );
            met.extend(told);
        }
    }
    // There are no recordings of 4.1 to 4.3.
    assert_eq!(met.into_iter().collect::<Vec<_>>(), [0, 1, 2, 3, 4, 5, 6, 10, 11]);
}
