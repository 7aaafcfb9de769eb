//! The migration state comes from the metadata log and from the controllers' gauges.
//! Tests which of them counts, and when a missing permission to read the log matters.

use std::sync::Arc;

use kraft_check::facts::brokers::BROKER_ON_ZOOKEEPER;
use kraft_check::facts::cluster::CLUSTER_MATCH;
use kraft_check::facts::evidence::Source;
use kraft_check::facts::migration_state::{
    ALL_BROKERS_KNOWN, MIGRATING_BROKERS, MIGRATION_STATE, POST_MIGRATION_OBSERVED, UNFINISHED_MIGRATION_OBSERVED,
};
use kraft_check::facts::subject::Subject;
use kraft_check::facts::values::{ClusterMatch, ZkMigrationState};
use kraft_check::facts::view::ClusterView;
use kraft_check::probe::snapshot::{
    ApiVersions, Configs, ControllerRegistration, Depth, Error, ErrorKind, Listener, MetadataLog, Node, NodeId, Probe,
    Response, Sample, Scrape,
};
use kraft_check::questions::health::cluster::health;
use kraft_check::questions::migration::complete::evaluate;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::report::{FindingStatus, Report, Verdict, exit};
use kraft_check::rules::brokers::members::FENCED_BROKERS;
use support::answers::{
    ON_KRAFT, ON_ZOOKEEPER, broker, broker_at, leader, leadership, lists, log, place, probe, probe_response,
    registered, scrape, silent, snapshot, standby,
};

const MIGRATED: usize = 2;
const FINALIZED: usize = 3;

/// A broker and the active controller with its log and its metrics.
fn probe_with(log: Response<Box<MetadataLog>>, scrapes: impl Into<Vec<Scrape>>, broker: Node) -> Probe {
    probe(
        [
            Node {
                log,
                ..leader(3001, &[])
            },
            broker,
        ],
        scrapes,
    )
}

fn denied() -> Response<Box<MetadataLog>> {
    let message = "this user lacks ClusterAction on the cluster";
    probe_response(Err(Error::new(ErrorKind::Denied, message)))
}

type Read = Result<(ZkMigrationState, ZkMigrationState), ErrorKind>;

fn read(probe: Probe) -> Read {
    let snapshot = snapshot(&[1], &[3001], [probe]);
    let view = ClusterView::new(&snapshot, &snapshot.probes[0]);
    let read = MIGRATION_STATE.read(&view, Subject::Quorum);
    read.map(|measurement| (measurement.value, measurement.upper_bound()))
        .map_err(|unavailable| unavailable.error.kind)
}

const fn exactly(state: ZkMigrationState) -> (ZkMigrationState, ZkMigrationState) {
    (state, state)
}

fn judge(stage: usize, probe: Probe) -> Report {
    evaluate(STAGES[stage], &snapshot(&[1], &[3001], [probe.clone(), probe]))
}

fn code(report: &Report) -> u8 {
    exit::for_report(report).code
}

fn finding_status(report: &Report, id: &str) -> FindingStatus {
    report
        .findings
        .iter()
        .find(|finding| finding.id == id)
        .expect("a finding")
        .status
}

fn message(report: &Report, id: &str) -> String {
    report
        .findings
        .iter()
        .find(|finding| finding.id == id)
        .expect("a finding")
        .message()
}

#[test]
fn the_last_record_of_the_log_is_the_state() {
    let zookeeper = || broker(1, ON_ZOOKEEPER, true);
    let states = [
        (&[2][..], ZkMigrationState::PreMigration),
        (&[2, 1], ZkMigrationState::Migration),
        (&[2, 1, 3], ZkMigrationState::PostMigration),
        (&[], ZkMigrationState::None),
        (&[0], ZkMigrationState::None),
    ];
    for (written, state) in states {
        assert_eq!(
            read(probe_with(log(written, []), [], zookeeper())),
            Ok(exactly(state)),
            "{written:?}"
        );
    }
    assert_eq!(
        read(probe_with(log(&[0], []), [], broker(1, ON_KRAFT, false))),
        Ok(exactly(ZkMigrationState::BornInKraft))
    );
    assert_eq!(
        read(probe_with(log(&[2, 7], []), [], zookeeper())),
        Ok(flagged()),
        "unknown state"
    );
    let mut begun = log(&[], []);
    begun.result.as_mut().expect("a log").features.clear();
    assert_eq!(
        read(probe_with(begun, [], zookeeper())),
        Ok(flagged()),
        "a new log isn't in NONE"
    );
}

/// The range of states that the active controller's migration flag allows.
fn flagged() -> (ZkMigrationState, ZkMigrationState) {
    (ZkMigrationState::PreMigration, ZkMigrationState::PostMigration)
}

#[test]
fn only_the_complete_log_of_the_live_leader_counts() {
    let of = |change: fn(&mut MetadataLog)| {
        let mut log = log(&[2, 1], []);
        change(log.result.as_mut().expect("a log"));
        read(probe_with(log, [], broker(1, ON_ZOOKEEPER, true)))
    };
    assert_eq!(of(|_| ()), Ok(exactly(ZkMigrationState::Migration)));
    assert_eq!(
        of(|log| log.high_watermark = 90),
        Ok(exactly(ZkMigrationState::Migration)),
        "the log has grown"
    );
    assert_eq!(of(|log| log.high_watermark = 8), Ok(flagged()), "incomplete log");
    assert_eq!(of(|log| log.epoch = 4), Ok(flagged()), "another epoch");
    assert_eq!(of(|log| log.leader = 3002), Ok(flagged()), "another leader");
    // The flag of a standby controller is ignored.
    let other = Node {
        log: log(&[2, 1, 3], []),
        ..standby(3002)
    };
    let nodes = [leader(3001, &[(3002, Some(400))]), other, broker(1, ON_ZOOKEEPER, true)];
    assert_eq!(read(probe(nodes, [])), Ok(flagged()));
}

#[test]
fn log_or_gauge_is_enough_and_a_gauge_is_never_ahead() {
    let kraft = || broker(1, ON_KRAFT, false);
    let both = |gauge: f64, written: &[i8]| read(probe_with(log(written, []), [scrape(3001, gauge)], kraft()));
    assert_eq!(both(1.0, &[2, 1]), Ok(exactly(ZkMigrationState::Migration)));
    for (gauge, written, state) in [
        (2.0, &[2, 1][..], ZkMigrationState::Migration),
        (2.0, &[2, 1, 3], ZkMigrationState::PostMigration),
        (1.0, &[2, 1, 3], ZkMigrationState::PostMigration),
        (-1.0, &[2, 1, 3], ZkMigrationState::PostMigration),
    ] {
        assert_eq!(both(gauge, written), Ok(exactly(state)), "{gauge} before {written:?}");
    }
    for (gauge, written) in [(1.0, &[2][..]), (3.0, &[2]), (3.0, &[2, 1]), (0.0, &[2, 1]), (1.0, &[])] {
        assert_eq!(
            both(gauge, written),
            Err(ErrorKind::Ambiguous),
            "{gauge} before {written:?}"
        );
    }
    let gauge_alone = probe_with(denied(), [scrape(3001, 3.0)], kraft());
    assert_eq!(read(gauge_alone), Ok(exactly(ZkMigrationState::PostMigration)));
}

#[test]
fn a_contradiction_is_unknown_and_a_lag_is_a_warning() {
    let report = |gauge: f64, written: &[i8]| {
        judge(
            MIGRATED,
            probe_with(log(written, []), [scrape(3001, gauge)], broker(1, ON_KRAFT, false)),
        )
    };
    let contradicted = report(3.0, &[2, 1]);
    assert_eq!((contradicted.verdict, code(&contradicted)), (Verdict::Unknown, 3));
    let contradiction = message(&contradicted, "metadata-copied");
    let reason = "log reports MIGRATION, but a controller's metrics reported POST_MIGRATION";
    assert!(contradiction.contains(reason), "{contradiction}");
    let behind = report(1.0, &[2, 1, 3]);
    assert_eq!(behind.verdict, Verdict::Complete);
    let warned: Vec<(&str, &str)> = behind
        .warnings
        .iter()
        .map(|note| (note.id, note.message.as_str()))
        .collect();
    let lag = "Controller 3001's ZkMigrationState is MIGRATION, but POST_MIGRATION in the metadata log.";
    assert!(warned.contains(&("controller-state-differs", lag)), "{warned:?}");
    assert!(
        report(1.0, &[2, 1])
            .warnings
            .iter()
            .all(|note| note.id != "controller-state-differs")
    );
}

#[test]
fn evidence_of_the_migration_state_is_its_log_record() {
    let snapshot = snapshot(
        &[1],
        &[3001],
        [probe_with(log(&[2, 1], []), [], broker(1, ON_KRAFT, false))],
    );
    let view = ClusterView::new(&snapshot, &snapshot.probes[0]);
    let evidence = MIGRATION_STATE
        .read(&view, Subject::Quorum)
        .expect("the log")
        .evidence
        .expect("evidence");
    assert_eq!(
        evidence.source,
        Source::Api {
            api: "Fetch",
            version: 3,
            field: "ZkMigrationStateRecord"
        }
    );
    assert_eq!(evidence.endpoint, Some(place(3001)));
}

/// The supported versions of Fetch, which identify the generation.
fn fetches(versions: &mut ApiVersions, (lowest, highest): (i16, i16)) {
    *Arc::make_mut(&mut versions.apis)
        .iter_mut()
        .find(|api| api.0 == 1)
        .expect("Fetch") = (1, lowest, highest);
}

#[test]
fn a_record_of_3_4_only_proves_that_the_metadata_migration_started() {
    let on_3_4 = |mut probe: Probe| {
        for node in &mut probe.nodes {
            let versions = node.api_versions.result.as_mut().expect("a response");
            fetches(versions, (0, 13));
            versions.zk_migration_ready = Some(false);
        }
        probe
    };
    let begun = on_3_4(probe_with(log(&[1], []), [], broker(1, ON_KRAFT, false)));
    assert_eq!(read(begun.clone()), Ok(flagged()));
    let report = judge(MIGRATED, begun);
    assert_eq!(report.verdict, Verdict::Unknown);
    assert!(
        message(&report, "metadata-copied").contains("Kafka before 3.5"),
        "{}",
        message(&report, "metadata-copied")
    );
    let nothing = on_3_4(probe_with(log(&[], []), [], broker(1, ON_ZOOKEEPER, false)));
    assert_eq!(
        read(nothing),
        Err(ErrorKind::NoAddress),
        "a log without records isn't in NONE"
    );
}

#[test]
fn the_migration_state_of_kafka_4_is_ignored() {
    let on_4 = |written: &[i8], broker: Node| {
        let mut probe = probe_with(log(written, [registered(7, true)]), [], broker);
        let versions = probe.nodes[0].api_versions.result.as_mut().expect("a response");
        fetches(versions, (4, 17));
        versions.zk_migration_ready = Some(false);
        probe
    };
    for written in [&[2, 1][..], &[2, 1, 3], &[]] {
        assert_eq!(
            read(on_4(written, broker(1, ON_KRAFT, false))),
            Ok(exactly(ZkMigrationState::Kafka4)),
            "{written:?}"
        );
        let split = judge(MIGRATED, on_4(written, broker(1, ON_ZOOKEEPER, true)));
        assert_eq!(split.verdict, Verdict::Blocked, "{written:?}");
        assert_eq!(
            finding_status(&split, "finalized-over-zookeeper"),
            FindingStatus::Skipped,
            "{written:?}"
        );
    }
}

fn counted(probe: Probe) -> (Option<u64>, Option<bool>) {
    let snapshot = snapshot(&[], &[3001], [probe]);
    let view = ClusterView::new(&snapshot, &snapshot.probes[0]);
    let count = MIGRATING_BROKERS
        .read(&view, Subject::Quorum)
        .ok()
        .map(|measurement| measurement.value);
    (
        count,
        ALL_BROKERS_KNOWN
            .read(&view, Subject::Quorum)
            .ok()
            .map(|measurement| measurement.value),
    )
}

fn with_count(id: NodeId, count: &str) -> Scrape {
    let mut scrape = scrape(id, 1.0);
    let samples = &mut scrape.metrics.result.as_mut().expect("a page").samples;
    for (gauge, value) in [("migratingzkbrokercount", count), ("fencedbrokercount", "0.0")] {
        let name = format!("kafka_controller_kafkacontroller_{gauge}");
        samples.push(Sample {
            name,
            labels: Vec::new(),
            value: value.to_owned(),
        });
    }
    scrape
}

#[test]
fn the_log_takes_precedence_over_the_gauge_for_registrations() {
    let kraft = || broker(1, ON_KRAFT, false);
    let one = || log(&[2, 1], [registered(1, false), registered(7, true)]);
    assert_eq!(counted(probe_with(one(), [], kraft())), (Some(1), Some(false)));
    assert_eq!(
        counted(probe_with(log(&[2, 1], [registered(1, false)]), [], kraft())),
        (Some(0), Some(true))
    );
    assert_eq!(
        counted(probe_with(one(), [with_count(3001, "0.0")], kraft())),
        (Some(1), Some(false)),
        "the log takes precedence"
    );
    assert_eq!(
        counted(probe_with(denied(), [with_count(3001, "0.0")], kraft())),
        (Some(0), Some(true))
    );
    assert_eq!(counted(probe_with(denied(), [], kraft())), (None, None));
    let report = judge(MIGRATED, probe_with(one(), [with_count(3001, "0.0")], kraft()));
    assert_eq!(report.verdict, Verdict::NotYet);
    assert!(
        message(&report, "no-registration-left").contains("broker 7"),
        "the finding names the broker"
    );
    let differs = "Controller 3001's MigratingZkBrokerCount is 0, but 1 in the metadata log.";
    assert!(
        report.warnings.iter().any(|note| note.message == differs),
        "{:?}",
        report.warnings
    );
}

/// Clusters of the same age can have the same offsets. Then only the host distinguishes them.
#[test]
fn metrics_of_another_cluster_complete_no_stage() {
    let judge = |url: &str| {
        let scrape = Scrape {
            url: url.to_owned(),
            ..with_count(3001, "0.0")
        };
        let probe = probe_with(denied(), [scrape], broker(1, ON_KRAFT, false));
        evaluate(STAGES[MIGRATED], &snapshot(&[], &[3001], [probe])).verdict
    };
    for own in [
        "http://node.example/3001",
        "https://node:7071/metrics",
        "http://localhost:7071/metrics",
    ] {
        assert_eq!(judge(own), Verdict::Complete, "{own}");
    }
    assert_eq!(judge("http://staging.example:7071/metrics"), Verdict::Unknown);
}

#[test]
fn fenced_registrations_matter_for_zookeeper_brokers_and_health() {
    let dead = |migrating| kraft_check::probe::snapshot::Registration {
        fenced: true,
        ..registered(7, migrating)
    };
    let probe_at = |dead| {
        probe_with(
            log(&[2, 1], [registered(1, false), dead]),
            [],
            broker(1, ON_KRAFT, false),
        )
    };
    let stage = |migrating| evaluate(STAGES[MIGRATED], &snapshot(&[], &[3001], [probe_at(dead(migrating))]));
    let is_left = |migrating| finding_status(&stage(migrating), "no-registration-left");
    assert_eq!(is_left(true), FindingStatus::NotYet, "the broker was last on ZooKeeper");
    assert_eq!(is_left(false), FindingStatus::Pass, "the broker left ZooKeeper");
    assert_eq!(
        finding_status(&stage(false), "every-broker-found"),
        FindingStatus::NotYet
    );
    let probes = [probe_at(dead(false)), probe_at(dead(false))];
    let health = health(&kraft_check::probe::snapshot::Snapshot {
        depth: Depth::Health,
        ..snapshot(&[], &[3001], probes)
    });
    assert_eq!(finding_status(&health, "no-fenced-broker"), FindingStatus::NotYet);
    let view_of = snapshot(&[], &[3001], [probe_at(dead(false))]);
    let fenced = FENCED_BROKERS
        .read(&ClusterView::new(&view_of, &view_of.probes[0]), Subject::Cluster)
        .expect("the log");
    assert_eq!((fenced.value, fenced.examples), (1, vec!["broker 7".to_owned()]));
}

#[test]
fn guards_use_the_log() {
    let post = judge(
        MIGRATED,
        probe_with(log(&[2, 1, 3], []), [], broker(1, ON_ZOOKEEPER, true)),
    );
    assert_eq!(post.verdict, Verdict::Blocked);
    assert_eq!(
        finding_status(&post, "finalized-over-zookeeper"),
        FindingStatus::Blocked
    );
    let observed = |written: &[i8]| {
        let snapshot = snapshot(
            &[1],
            &[3001],
            [probe_with(log(written, []), [], broker(1, ON_KRAFT, false))],
        );
        let view = ClusterView::new(&snapshot, &snapshot.probes[0]);
        [POST_MIGRATION_OBSERVED, UNFINISHED_MIGRATION_OBSERVED]
            .map(|signal| signal.read(&view, Subject::Quorum).expect("the log").value)
    };
    assert_eq!(
        [observed(&[2]), observed(&[2, 1]), observed(&[2, 1, 3])],
        [[false, true], [false, true], [true, false]]
    );
    // A controller on Kafka 4, while the active controller runs 3.x and has not finalized.
    let mut four = standby(3002);
    fetches(four.api_versions.result.as_mut().expect("a response"), (4, 17));
    let nodes = [
        Node {
            log: log(&[2, 1], []),
            ..leader(3001, &[(3002, Some(400))])
        },
        four,
        broker(1, ON_KRAFT, false),
    ];
    assert_eq!(
        finding_status(&judge(MIGRATED, probe(nodes, [])), "kafka-4-before-the-end"),
        FindingStatus::Blocked
    );
}

/// The ids of all problems and warnings.
fn reported_ids(report: &Report) -> Vec<&'static str> {
    report
        .problems
        .iter()
        .map(|problem| problem.id)
        .chain(report.warnings.iter().map(|warning| warning.id))
        .collect()
}

/// A controller that was restarted without the migration flag, as before finalizing.
fn without_flag(mut probe: Probe) -> Probe {
    probe.nodes[0]
        .api_versions
        .result
        .as_mut()
        .expect("a response")
        .zk_migration_ready = Some(false);
    probe
}

#[test]
fn a_missing_permission_matters_only_without_another_source() {
    let evaluated =
        |scrapes: Vec<Scrape>, broker: Node| judge(FINALIZED, without_flag(probe_with(denied(), scrapes, broker)));
    let kraft = || broker(1, ON_KRAFT, false);
    // Without metrics, the permission matters once the metadata has been migrated.
    let report = evaluated(Vec::new(), kraft());
    assert_eq!((report.verdict, code(&report)), (Verdict::Unknown, 77));
    let reason = message(&report, "migration-finalized");
    assert!(
        reason.contains("ClusterAction") && reason.contains("--metrics"),
        "{reason}"
    );
    assert!(
        reported_ids(&report).contains(&"not-authorized"),
        "{:?}",
        reported_ids(&report)
    );
    // The user may describe the quorum, so the controllers have ACLs.
    let before = judge(1, probe_with(denied(), [], broker(1, ON_ZOOKEEPER, true)));
    assert_eq!((before.verdict, code(&before)), (Verdict::Unknown, 77));
    // With metrics, the permission is not needed. Failed metrics are reported instead.
    let with_metrics = judge(MIGRATED, probe_with(denied(), [scrape(3001, 1.0)], kraft()));
    let ids = reported_ids(&with_metrics);
    assert!(
        with_metrics.verdict == Verdict::Complete && !ids.contains(&"not-authorized"),
        "{ids:?}"
    );
    let mut silent = scrape(3001, 1.0);
    silent.metrics = support::answers::silent();
    let silent = evaluated(vec![silent], kraft());
    assert_eq!(code(&silent), 3, "the metrics endpoint might respond to the next probe");
    assert!(message(&silent, "migration-finalized").contains("ClusterAction"));
}

#[test]
fn an_unreadable_log_is_reported_together_with_missing_metrics() {
    let large = probe_response(Err(Error::new(
        ErrorKind::TooLarge,
        "the metadata log is larger than 256 MiB",
    )));
    let report = judge(
        FINALIZED,
        without_flag(probe_with(large, [], broker(1, ON_KRAFT, false))),
    );
    assert_eq!(code(&report), 78);
    let reason = message(&report, "migration-finalized");
    assert!(
        reason.contains("larger than 256 MiB") && reason.contains("--metrics"),
        "{reason}"
    );
    assert!(
        reported_ids(&report).contains(&"answer-too-large"),
        "{:?}",
        reported_ids(&report)
    );
}

#[test]
fn a_broker_registered_at_its_own_address_belongs_to_the_quorum() {
    let kin = |log: Response<Box<MetadataLog>>| {
        let mut probe = probe_with(log, [], broker(1, ON_ZOOKEEPER, true));
        probe.nodes[0].cluster_check = Response::default();
        let snapshot = snapshot(&[1], &[3001], [probe]);
        let read = CLUSTER_MATCH.read(&ClusterView::new(&snapshot, &snapshot.probes[0]), Subject::Quorum);
        read.map(|measurement| measurement.value)
            .map_err(|unavailable| unavailable.error.kind)
    };
    assert_eq!(kin(log(&[2], [registered(1, true)])), Ok(ClusterMatch::Same));
    assert_eq!(kin(log(&[2], [])), Err(ErrorKind::NotAsked));
    let fenced = kraft_check::probe::snapshot::Registration {
        fenced: true,
        ..registered(1, true)
    };
    assert_eq!(
        kin(log(&[2], [fenced])),
        Err(ErrorKind::NotAsked),
        "a fenced registration can be stale"
    );
    let elsewhere = kraft_check::probe::snapshot::Registration {
        id: 1,
        ..registered(9, true)
    };
    assert_eq!(
        kin(log(&[2], [elsewhere])),
        Err(ErrorKind::NotAsked),
        "another broker with this id"
    );
}

#[test]
fn registrations_identify_otherwise_unknown_nodes() {
    let listener = |port| Listener {
        name: "X".to_owned(),
        endpoint: place(port),
        security_protocol: 0,
    };
    let controller = |id, port| ControllerRegistration {
        id,
        incarnation: None,
        zk_migration_ready: true,
        at: 0,
        metadata_version: None,
        listeners: vec![listener(port)],
    };
    let subjects = |controllers: Vec<ControllerRegistration>, node: Node| {
        let mut log = log(&[2], [registered(4, true)]);
        log.result.as_mut().expect("a log").controllers = controllers;
        let snapshot = snapshot(
            &[],
            &[],
            [probe(
                [
                    Node {
                        log,
                        ..leader(3001, &[])
                    },
                    node,
                ],
                [],
            )],
        );
        let view = ClusterView::new(&snapshot, &snapshot.probes[0]);
        view.nodes()
            .filter_map(|(subject, _)| subject)
            .filter(|it| *it != Subject::Controller(3001))
            .collect::<Vec<_>>()
    };
    let plain = |node: Node| Node {
        configured_id: None,
        ..node
    };
    assert_eq!(
        subjects(vec![controller(3002, 3002)], plain(standby(3002))),
        [Subject::Controller(3002)]
    );
    assert_eq!(
        subjects(vec![controller(3009, 3002)], standby(3002)),
        [Subject::Controller(3002)],
        "the configured id takes precedence"
    );
    let two = vec![controller(3002, 3002), controller(3009, 3002)];
    assert_eq!(
        subjects(two, plain(standby(3002))),
        [],
        "two registrations with one address"
    );
    let unlisted = |listed: &[(NodeId, u16)]| Node {
        metadata: lists(listed),
        ..plain(broker(4, ON_KRAFT, false))
    };
    assert_eq!(subjects(Vec::new(), unlisted(&[])), [Subject::Broker(4)]);
    assert_eq!(
        subjects(Vec::new(), unlisted(&[(5, 4)])),
        [Subject::Broker(5)],
        "Metadata takes precedence"
    );
}

#[test]
fn the_configuration_of_a_controller_identifies_others_but_proves_no_cluster() {
    let voters = Some("3001@node.example:3001,3002@node.example:3002".to_owned());
    let properties = vec![("controller.quorum.voters".to_owned(), voters)];
    let mut leading = leader(3001, &[(3002, Some(400))]);
    leading.configs = probe_response(Ok(Configs {
        id: 3001,
        properties,
        ..Configs::default()
    }));
    leadership(&mut leading).nodes.clear();
    leading.cluster_check = Response::default();
    let nodes = [
        leading,
        Node {
            configured_id: None,
            ..standby(3002)
        },
        broker(1, ON_ZOOKEEPER, true),
    ];
    let snapshot = snapshot(&[1], &[], [probe(nodes, [])]);
    let view = ClusterView::new(&snapshot, &snapshot.probes[0]);
    assert!(view.known_controllers.contains(&3002) && view.nodes().all(|(subject, _)| subject.is_some()));
    assert!(CLUSTER_MATCH.read(&view, Subject::Quorum).is_err());
}

#[test]
fn gauges_of_another_controller_dont_count() {
    let with_offset = |offset: &str| {
        let mut scrape = scrape(3001, 1.0);
        scrape.metrics.result.as_mut().expect("metrics").samples[1].value = offset.to_owned();
        read(probe_with(denied(), [scrape], broker(1, ON_KRAFT, false)))
    };
    let migration = Ok(exactly(ZkMigrationState::Migration));
    assert_eq!(with_offset("8"), migration);
    assert_ne!(with_offset("5000"), migration);
}

#[test]
fn broker_without_a_known_id_counts_with_its_mode() {
    for (keys, uses_zookeeper) in [(ON_ZOOKEEPER, true), (ON_KRAFT, false)] {
        let unidentified = Node {
            api_versions: broker(9, keys, false).api_versions,
            ..broker_at(9, &[(1, 1)])
        };
        let snapshot = snapshot(&[1], &[], [probe([broker(1, ON_KRAFT, false), unidentified], [])]);
        let read = BROKER_ON_ZOOKEEPER.read(&ClusterView::latest(&snapshot), Subject::Quorum);
        assert_eq!(read.is_ok_and(|it| it.value), uses_zookeeper);
    }
}

#[test]
fn gauge_of_one_controller_counts_while_the_endpoint_of_another_fails() {
    let failed = Scrape {
        metrics: silent(),
        ..scrape(3002, 1.0)
    };
    let nodes = [leader(3001, &[(3002, Some(400))]), standby(3002)];
    let snapshot = snapshot(&[], &[3001, 3002], [probe(nodes, [scrape(3001, 1.0), failed])]);
    let read = POST_MIGRATION_OBSERVED.read(&ClusterView::latest(&snapshot), Subject::Quorum);
    assert!(read.is_ok_and(|it| !it.value));
}
