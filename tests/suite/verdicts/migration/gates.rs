//! Each requirement of a gate: a change to a simulated cluster that is ready for the step closes the gate.

use std::collections::BTreeSet;

use kraft_check::facts::subject::Subject;
use kraft_check::kafka::ErrorKind;
use kraft_check::kafka::model::DEFAULT_CONFIG;
use kraft_check::kafka::model::topics::PartitionDirectory;
use kraft_check::kafka::server_properties::settings::STANDARD_AUTHORIZER;
use kraft_check::probe::snapshot::content::{Contents, Item, Items, ZookeeperContent};
use kraft_check::probe::snapshot::{
    ApiVersions, ControllerRegistration, Error, Expected, Gauge, MigrationZnode, MinIsr, Node, NodeId, NodeKind,
    Placement, Response, Snapshot, Topics, Waiver,
};
use kraft_check::questions::health::cluster::health;
use kraft_check::questions::migration::complete::evaluate;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::questions::migration::status::status;
use kraft_check::questions::second_probe::{confirmation_delay, early_probe_delay, is_dual_write_settled};
use kraft_check::render::{Format, Style, render};
use kraft_check::report::{FindingStatus, Report, Verdict};
use kraft_check::rules::quorum::releases::UpgradeLimit;
use kraft_check::simulator::{Cluster, SharedCluster, Version, phases};
use support::recordings::snapshots;
use support::simulated::{Fate, Simulated, cluster, gate_plan, two_probes};

use crate::harness::acceptance::{OF_RELEASES, accepting, assert_needs_acceptance, closing_checks};
use crate::harness::gates::{gate, restart};
use crate::harness::schema;

const BROKERS: [NodeId; 3] = [1, 2, 3];
const CONTROLLERS: [NodeId; 3] = [3001, 3002, 3003];

/// A snapshot of a simulated cluster in this phase.
pub(crate) async fn snapshot(phase: &str) -> Snapshot {
    snapshot_with(phase, false).await
}

async fn snapshot_with(phase: &str, has_metrics: bool) -> Snapshot {
    let mut cluster: Cluster = cluster(Version::V3_9, 3, 3, 1);
    for next in phases(&BROKERS, &CONTROLLERS) {
        next.enter(&mut cluster);
        if next.id == phase {
            break;
        }
    }
    let network = Simulated::new(SharedCluster::new(cluster), Box::new(|| Fate::Calm));
    let plan = gate_plan(&BROKERS.into(), &CONTROLLERS.into(), has_metrics);
    let expected = Expected {
        brokers: Some(BROKERS.into()),
        ..Expected::default()
    };
    two_probes(
        &std::sync::Arc::new(kraft_check::probe::pool::ConnectionPool::new(network)),
        &plan,
        &expected,
    )
    .await
}

fn set(node: &mut Node, name: &str, value: &str) {
    let configs = node.configs.result.as_mut().expect("a configuration");
    configs.properties.retain(|(known, _)| known != name);
    configs.properties.push((name.to_owned(), Some(value.to_owned())));
}

fn nodes(snapshot: &mut Snapshot, kind: NodeKind) -> impl Iterator<Item = &mut Node> {
    let nodes = snapshot.probes.iter_mut().flat_map(|probe| &mut probe.nodes);
    nodes.filter(move |node| node.node_kind == kind)
}

pub(crate) fn matches_schema(report: &Report, gate: &str) {
    let command = ["gate".to_owned(), gate.to_owned()];
    let text = render(report, Format::Json, Style::default(), &command);
    schema::holds(&serde_json::from_str(&text).expect("JSON"));
}

const FETCH: i16 = 1;
/// Highest versions in Kafka 2.8 of `Fetch`, `ListOffsets`, `Metadata`, `StopReplica`, `JoinGroup` and `CreateAcls`.
pub(crate) const OF_2_8: [(i16, i16); 6] = [(FETCH, 12), (2, 6), (3, 11), (5, 3), (11, 7), (30, 2)];

/// Makes the brokers look like an older release.
fn limit_versions(snapshot: &mut Snapshot, highest: &[(i16, i16)]) {
    for node in nodes(snapshot, NodeKind::Broker) {
        limit_node(node, highest);
        let (release, _) = node.versions().and_then(ApiVersions::releases).expect("a release");
        let (major, minor) = release.minor();
        set(node, "inter.broker.protocol.version", &format!("{major}.{minor}"));
    }
}

pub(crate) fn limit_node(node: &mut Node, highest: &[(i16, i16)]) {
    if let Ok(api_versions) = &mut node.api_versions.result {
        let limit = |(key, lowest, version): &(i16, i16, i16)| {
            let limited = highest.iter().find(|(limited, _)| limited == key);
            (*key, *lowest, limited.map_or(*version, |(_, highest)| *highest))
        };
        api_versions.apis = api_versions.apis.iter().map(limit).collect();
    }
}

pub(crate) fn store_in_zookeeper(snapshot: &mut Snapshot, item: &Item, value: &str) {
    for probe in &mut snapshot.probes {
        let items = Items(vec![(item.clone(), item.setting_value(value))].into());
        let result = Ok(ZookeeperContent {
            items,
            ..ZookeeperContent::default()
        });
        probe.content = Some(Contents {
            zookeeper: Response {
                result,
                ..Response::default()
            },
            kraft: Response::default(),
            outdated_states: None,
        });
    }
}

fn add_stray_directory(snapshot: &mut Snapshot) {
    for node in nodes(snapshot, NodeKind::Broker).filter(|node| node.endpoint.port == 2) {
        let directory = PartitionDirectory {
            log_dir: "/data".into(),
            topic: "deleted".into(),
            index: 0,
        };
        node.log_dirs
            .result
            .as_mut()
            .expect("log directories")
            .strays
            .push(directory);
    }
}

#[tokio::test(start_paused = true)]
async fn stray_directory_only_fails_health_after_the_metadata_migration() {
    for (phase, expected) in [
        ("quorum-up", None),
        ("metadata-copied", Some("stray-directories-renamed")),
    ] {
        let mut snapshot = snapshot(phase).await;
        add_stray_directory(&mut snapshot);
        assert_eq!(health(&snapshot).problems.first().map(|problem| problem.id), expected);
        assert_eq!(restart(&[Subject::Broker(2)], &snapshot).verdict_word(), "open");
        snapshot.expected.accepted.insert(Waiver::Id("no-stray-directory"));
        assert!(gate(STAGES[1], None, &snapshot).verdict.is_yes(), "{phase}");
    }
}

#[tokio::test(start_paused = true)]
async fn no_directory_is_moved_on_a_broker_with_old_metadata() {
    let mut snapshot = snapshot("metadata-copied").await;
    add_stray_directory(&mut snapshot);
    let second = nodes(&mut snapshot, NodeKind::Broker).filter(|node| node.endpoint.port == 2);
    second
        .flat_map(|node| &mut node.leader_epochs.result)
        .for_each(|epochs| epochs.partitions -= 1);
    assert_eq!(
        health(&snapshot).problems.iter().map(|it| it.id).collect::<Vec<_>>(),
        ["broker-gets-metadata"]
    );
}

#[tokio::test(start_paused = true)]
async fn no_directory_is_moved_on_a_broker_that_has_just_got_its_partitions() {
    let earlier_states: [fn(&mut Node); 2] = [
        |node| node.log_dirs.result.as_mut().expect("log directories").strays.clear(),
        |node| node.leader_epochs.result.as_mut().expect("leader epochs").partitions = 0,
    ];
    for change in earlier_states {
        let mut snapshot = snapshot("metadata-copied").await;
        add_stray_directory(&mut snapshot);
        let earlier = snapshot.probes[0].nodes.iter_mut();
        earlier.filter(|node| node.endpoint.port == 2).for_each(change);
        assert_eq!(health(&snapshot).problems.first().map(|problem| problem.id), None);
    }
}

fn forget_topics(node: &mut Node) {
    if let Ok(topics) = &mut node.topics.result {
        *topics = Topics {
            assigned: Some([].into()),
            loads: Some([].into()),
            placement: Some([].into()),
            ..Topics::default()
        };
    }
}

#[tokio::test(start_paused = true)]
async fn no_directory_is_moved_while_no_broker_lists_a_topic() {
    let mut snapshot = snapshot("metadata-copied").await;
    add_stray_directory(&mut snapshot);
    nodes(&mut snapshot, NodeKind::Broker).for_each(forget_topics);
    let problems: BTreeSet<_> = health(&snapshot).problems.iter().map(|it| it.id).collect();
    assert_eq!(problems, ["broker-lists-topics"].into());
}

#[tokio::test(start_paused = true)]
async fn topics_come_from_another_broker_if_the_first_one_lists_none() {
    let mut snapshot = snapshot("metadata-copied").await;
    let with_topics = health(&snapshot).summary;
    let last = snapshot.probes[1].nodes.iter_mut();
    last.filter(|node| node.endpoint.port == 1).for_each(forget_topics);
    assert_eq!(health(&snapshot).summary, with_topics);
}

#[tokio::test(start_paused = true)]
async fn gate_warns_about_a_broker_without_a_controlled_shutdown() {
    let mut snapshot = snapshot("finalized").await;
    let second = nodes(&mut snapshot, NodeKind::Broker).filter(|node| node.endpoint.port == 2);
    second.for_each(|node| set(node, "controlled.shutdown.enable", "false"));
    let warns = |id| {
        restart(&[Subject::Broker(id)], &snapshot)
            .warnings
            .iter()
            .any(|it| it.id == "no-controlled-shutdown")
    };
    assert_eq!(BROKERS.map(warns), [false, true, false]);
}

type Change = fn(&mut Snapshot);

/// The index of the gate, the check, and the change that makes it fail.
const CASES: [(usize, &str, Change); 20] = [
    (2, "authorizer-fits", |it| {
        nodes(it, NodeKind::Broker).for_each(|node| set(node, "authorizer.class.name", "example.SiteAuthorizer"));
        nodes(it, NodeKind::Controller).for_each(|node| set(node, "authorizer.class.name", STANDARD_AUTHORIZER));
    }),
    (1, "listener-names-fit", |it| {
        nodes(it, NodeKind::Controller).for_each(|node| set(node, "controller.listener.names", "PLAINTEXT"));
    }),
    (0, "release-can-migrate", |it| limit_versions(it, &OF_2_8)),
    (0, "release-keeps-metadata", |it| limit_versions(it, &[(FETCH, 13)])),
    (0, "protocol-allows-migration", |it| {
        nodes(it, NodeKind::Broker).for_each(|node| set(node, "inter.broker.protocol.version", "3.3"));
    }),
    (0, "log-dirs-allow-migration", |it| {
        nodes(it, NodeKind::Broker).for_each(|node| {
            set(node, "log.dirs", "/one,/other");
            set(node, "inter.broker.protocol.version", "3.6");
        });
    }),
    (0, "protocol-understood", |it| {
        nodes(it, NodeKind::Broker)
            .filter(|node| node.endpoint.port == 2)
            .for_each(|node| {
                limit_node(node, &[(FETCH, 16)]);
                set(node, "inter.broker.protocol.version", "3.7");
            });
    }),
    (0, "one-protocol-version", |it| {
        let second = nodes(it, NodeKind::Broker).filter(|node| node.endpoint.port == 2);
        second.for_each(|node| set(node, "inter.broker.protocol.version", "3.8"));
    }),
    (0, "no-padded-value", |it| {
        let item = Item::TopicSetting {
            topic: "orders".into(),
            name: "min.insync.replicas".into(),
        };
        store_in_zookeeper(it, &item, "2 ");
    }),
    (0, "znodes-can-migrate", |it| {
        store_in_zookeeper(
            it,
            &Item::BrokerSetting {
                broker: "one".into(),
                name: "num.io.threads".into(),
            },
            "8",
        );
    }),
    (0, "no-stray-directory", add_stray_directory),
    (0, "no-absent-broker-with-replicas", |it| {
        for topics in nodes(it, NodeKind::Broker).flat_map(|node| &mut node.topics.result) {
            topics.assigned.get_or_insert_default().insert(9, vec!["orders".into()]);
        }
    }),
    (0, "controller-id-free", |it| {
        let first = nodes(it, NodeKind::Controller).filter(|node| node.endpoint.port == 3001);
        first.for_each(|node| node.configured_id = Some(2));
    }),
    (0, "no-migration-znode", |it| {
        for znodes in it.probes.iter_mut().flat_map(|probe| &mut probe.zookeeper.result) {
            znodes.migration = Some(MigrationZnode {
                offset: Some(366),
                controller_epoch: None,
                record_epoch: None,
            });
        }
    }),
    (1, "controllers-use-zookeeper", |it| {
        for znodes in it.probes.iter_mut().flat_map(|probe| &mut probe.zookeeper.result) {
            znodes.migration = None;
        }
    }),
    (1, "protocol-matches-controllers", |it| {
        nodes(it, NodeKind::Broker).for_each(|node| set(node, "inter.broker.protocol.version", "3.8"));
    }),
    (1, "controller-knows-listener", |it| {
        nodes(it, NodeKind::Controller).for_each(|node| set(node, "inter.broker.listener.name", "INTERNAL"));
    }),
    (1, "controller-has-authorizer", |it| {
        nodes(it, NodeKind::Broker).for_each(|node| set(node, "authorizer.class.name", "AclAuthorizer"));
    }),
    (1, "controller-has-settings", |it| {
        for configs in nodes(it, NodeKind::Controller).flat_map(|node| &mut node.configs.result) {
            let name = configs
                .properties
                .iter()
                .position(|(name, _)| name == "default.replication.factor");
            let at = name.expect("a setting of the brokers");
            (configs.properties[at].1, configs.sources[at]) = (Some("1".to_owned()), DEFAULT_CONFIG);
        }
    }),
    (1, "no-replaced-controller", |it| {
        for log in nodes(it, NodeKind::Controller).flat_map(|node| &mut node.log.result) {
            let known: &ControllerRegistration = &log.controllers[0];
            log.controllers.push(ControllerRegistration {
                id: 3009,
                ..known.clone()
            });
        }
    }),
];

#[tokio::test(start_paused = true)]
async fn each_failed_requirement_closes_its_gate() {
    let ready = [
        snapshot("nothing-begun").await,
        snapshot("quorum-up").await,
        snapshot("metadata-copied").await,
    ];
    for (index, snapshot) in ready.iter().enumerate() {
        assert_eq!(gate(STAGES[index], None, snapshot).verdict_word(), "open");
    }
    for (index, id, change) in CASES {
        let mut changed = ready[index].clone();
        change(&mut changed);
        let report = gate(STAGES[index], None, &changed);
        // A broker that is absent can come back, and controllers that have just started need a moment.
        let is_temporary = ["no-absent-broker-with-replicas", "controllers-use-zookeeper"].contains(&id);
        let expected = if is_temporary { "not_yet" } else { "blocked" };
        assert_eq!(report.verdict_word(), expected, "{id}: {}", report.summary);
        assert_eq!(
            report.problems.iter().map(|problem| problem.id).collect::<Vec<_>>(),
            [id]
        );
        matches_schema(&report, STAGES[index].id);
    }
    // `verdicts/broker_settings.rs` has the case of the third gate, `verdicts/evidence.rs` those of the topic ids,
    // `verdicts/harm/` those about harm that can't be undone, and `spans.rs` the others.
    let tried: BTreeSet<&str> = CASES
        .iter()
        .map(|(_, id, _)| *id)
        .chain([
            "dynamic-settings-kept",
            "controller-has-secret",
            "broker-has-voters",
            "broker-has-controller-protocol",
            "zookeeper-has-topic-ids",
            "replicas-have-topic-id",
            "replica-ids-visible",
            "zookeeper-was-read",
            "controller-is-as-strict",
            "controllers-compared",
            "controllers-refuse-strangers",
            "brokers-have-authorizer",
            "same-access",
            "same-retention",
            "access-compared",
            "retention-compared",
            "metadata-is-durable",
        ])
        .collect();
    assert_eq!(
        tried,
        STAGES
            .iter()
            .flat_map(|stage| &stage.milestone)
            .flat_map(|it| it.step.own_checks())
            .map(|check| check.id)
            .collect()
    );
}

#[tokio::test(start_paused = true)]
async fn old_releases_close_the_first_gate_until_a_person_accepts_their_defects() {
    let mut ready = snapshot("nothing-begun").await;
    // The content of ZooKeeper would show that the defects have nothing to damage.
    ready.probes.iter_mut().for_each(|probe| probe.content = None);
    let judge = |change: &dyn Fn(&mut Snapshot)| {
        let mut changed = ready.clone();
        change(&mut changed);
        let report = gate(STAGES[0], None, &changed);
        (
            report.verdict_word(),
            render(&report, Format::Human, Style::default(), &[]),
        )
    };
    let (verdict, text) = judge(&|it| limit_versions(it, &OF_2_8));
    assert!(
        verdict == "blocked" && text.contains("Kafka 2.8") && text.contains("to Kafka 3.9 first"),
        "{text}"
    );
    let (verdict, text) = judge(&|it| limit_versions(it, &[(FETCH, 15)]));
    assert!(
        verdict == "unknown" && text.contains("--accept release-keeps-metadata"),
        "{text}"
    );
    let (verdict, text) = judge(&|it| {
        limit_versions(it, &[(FETCH, 15)]);
        it.expected.accepted = OF_RELEASES.into();
    });
    assert!(
        verdict == "open"
            && text
                .lines()
                .nth(1)
                .expect("a warning")
                .starts_with("Warning: Kafka 3.6: "),
        "{text}"
    );
    let (verdict, text) = judge(&|it| limit_versions(it, &[(FETCH, 16), (0, 10)]));
    assert!(
        verdict == "open"
            && text
                .lines()
                .nth(1)
                .expect("a warning")
                .starts_with("Warning: Kafka 3.7: "),
        "{text}"
    );
    // Controllers of Kafka 3.8.1 and 3.9 exit with this version.
    let (verdict, _) = judge(&|it| {
        nodes(it, NodeKind::Broker).for_each(|node| set(node, "inter.broker.protocol.version", "3.5"));
    });
    assert_eq!(verdict, "blocked");
}

#[tokio::test(start_paused = true)]
async fn health_warns_if_an_exporter_drops_the_metrics_of_the_controllers() {
    let mut snapshot = snapshot_with("metadata-copied", true).await;
    let is_warned = |snapshot: &Snapshot| {
        let report = health(snapshot);
        assert_eq!(report.verdict_word(), "complete", "{}", report.summary);
        report.warnings.iter().any(|note| note.id == "page-without-metric")
    };
    assert!(!is_warned(&snapshot));
    for scrape in snapshot
        .probes
        .iter_mut()
        .flat_map(|probe| &mut probe.scrapes)
        .flat_map(|scrape| &mut scrape.metrics.result)
    {
        scrape
            .samples
            .retain(|sample| Gauge::of(sample) != Some(Gauge::MetadataErrorCount));
    }
    assert!(is_warned(&snapshot));
}

#[tokio::test(start_paused = true)]
async fn no_topics_are_an_answer_without_an_authorizer() {
    let mut snapshot = snapshot("nothing-begun").await;
    for node in nodes(&mut snapshot, NodeKind::Broker) {
        if let Ok(topics) = &mut node.topics.result {
            *topics = Topics::default();
        }
    }
    let status = |snapshot: &Snapshot| {
        let findings = health(snapshot).findings;
        findings
            .into_iter()
            .find(|finding| finding.id == "topics-shown")
            .map(|finding| finding.status)
    };
    assert_eq!(status(&snapshot), Some(FindingStatus::Pass));
    nodes(&mut snapshot, NodeKind::Broker).for_each(|node| set(node, "authorizer.class.name", "AclAuthorizer"));
    assert_eq!(status(&snapshot), Some(FindingStatus::Unknown));
    // The log directories have no topic either.
    for topics in nodes(&mut snapshot, NodeKind::Broker).flat_map(|node| &mut node.topics.result) {
        topics.hidden = Some(Vec::new());
    }
    assert_eq!(status(&snapshot), Some(FindingStatus::Pass));
}

/// A record of a later release must not make a finished cluster unknown.
#[test]
fn unreadable_log_of_kafka_4_does_not_matter_for_the_migration() {
    let recording = snapshots()
        .iter()
        .find(|(name, _)| name == "4.4.0/born-in-kraft/01-born-in-kraft");
    let mut snapshot = recording.expect("a recording").1.clone();
    for node in nodes(&mut snapshot, NodeKind::Controller) {
        node.log.result = Err(Error::new(
            ErrorKind::Malformed,
            "RegisterBrokerRecord has the unknown version 5",
        ));
    }
    let report = evaluate(STAGES[3], &snapshot);
    assert_eq!(report.verdict_word(), "complete", "{}", report.summary);
    assert_ne!(status(&snapshot, None).verdict_word(), "unknown");
}

/// Most clusters don't let other hosts connect to ZooKeeper.
#[tokio::test(start_paused = true)]
async fn unreachable_zookeeper_is_only_a_warning_unless_required() {
    let mut snapshot = accepting(snapshot("metadata-copied").await, [Waiver::Id("retention-compared")]);
    let judge = |snapshot: &Snapshot| gate(STAGES[2], None, snapshot);
    assert_eq!(
        (
            judge(&snapshot).verdict_word(),
            warns_about_zookeeper(&judge(&snapshot))
        ),
        ("open", false)
    );
    fail_zookeeper(&mut snapshot, ErrorKind::ConnectTimedOut);
    assert_eq!(
        (
            judge(&snapshot).verdict_word(),
            warns_about_zookeeper(&judge(&snapshot))
        ),
        ("open", true)
    );
    snapshot.expected.zookeeper = true;
    assert_eq!(judge(&snapshot).verdict_word(), "unknown");
    // Nobody can give kraft-check a login.
    fail_zookeeper(&mut snapshot, ErrorKind::Denied);
    assert_eq!(
        (
            judge(&snapshot).verdict_word(),
            warns_about_zookeeper(&judge(&snapshot))
        ),
        ("open", true)
    );
}

#[tokio::test(start_paused = true)]
async fn an_early_second_probe_counts_only_if_changes_reach_zookeeper() {
    let mut both = snapshot("metadata-copied").await;
    let set_offset = |snapshot: &mut Snapshot, probe: usize, offset| {
        let znodes = snapshot.probes[probe]
            .zookeeper
            .result
            .as_mut()
            .expect("ZooKeeper responds");
        znodes.migration.as_mut().expect("/migration").offset = Some(offset);
    };
    let first = |both: &Snapshot| Snapshot {
        probes: both.probes[..1].to_vec(),
        ..both.clone()
    };
    assert_eq!(early_probe_delay(&first(&both)), None);
    set_offset(&mut both, 0, -1);
    assert!(early_probe_delay(&first(&both)).is_some_and(|early| Some(early) < confirmation_delay(&first(&both))));
    assert!(is_dual_write_settled(&both));
    set_offset(&mut both, 1, -1);
    assert!(!is_dual_write_settled(&both));

    // Kafka stops writing to ZooKeeper when it finalizes the migration.
    let mut finalized = first(&snapshot("finalized").await);
    finalized.probes[0].zookeeper = both.probes[0].zookeeper.clone();
    assert_eq!(confirmation_delay(&finalized), None);
}

fn fail_zookeeper(snapshot: &mut Snapshot, kind: ErrorKind) {
    for probe in &mut snapshot.probes {
        probe.zookeeper.result = Err(Error::new(kind, "zk:2181: the reason"));
    }
}

#[tokio::test(start_paused = true)]
async fn brokers_are_restarted_only_while_zookeeper_is_running() {
    for (index, phase) in ["nothing-begun", "quorum-up", "metadata-copied"]
        .into_iter()
        .enumerate()
    {
        let mut snapshot = snapshot(phase).await;
        for kind in [ErrorKind::Denied, ErrorKind::ConnectTimedOut] {
            fail_zookeeper(&mut snapshot, kind);
            let report = gate(STAGES[index], None, &snapshot);
            if phase == "quorum-up" {
                assert_eq!(closing_checks(&report), ["zookeeper-was-read"], "{kind:?}");
            } else if phase == "metadata-copied" {
                assert_eq!(closing_checks(&report), ["retention-compared"], "{kind:?}");
            } else {
                assert_eq!(report.verdict_word(), "open", "{phase}: {kind:?}");
                assert!(warns_about_zookeeper(&report), "{phase}: {kind:?}");
            }
        }
        fail_zookeeper(&mut snapshot, ErrorKind::Refused);
        for report in [gate(STAGES[index], None, &snapshot), status(&snapshot, None)] {
            let problems: Vec<_> = report
                .problems
                .iter()
                .map(|problem| (problem.id, &*problem.message))
                .collect();
            assert_eq!(
                problems,
                [("zookeeper-runs", "ZooKeeper is down (zk:2181: the reason).")],
                "{phase}"
            );
        }
    }
}

/// The command contains nothing from the cluster that a shell could interpret.
#[tokio::test(start_paused = true)]
async fn a_zookeeper_with_a_login_can_be_checked_by_hand() {
    let mut snapshot = snapshot("nothing-begun").await;
    fail_zookeeper(&mut snapshot, ErrorKind::Denied);
    for (address, command) in [
        (
            "zk1:2181,zk2:2181/kafka",
            "zookeeper-shell.sh zk1:2181,zk2:2181/kafka get /migration",
        ),
        ("zk1:2181;reboot", "zookeeper-shell.sh $ZOOKEEPER get /migration"),
    ] {
        nodes(&mut snapshot, NodeKind::Broker).for_each(|node| set(node, "zookeeper.connect", address));
        let report = gate(STAGES[0], None, &snapshot);
        assert!(
            report.warnings.iter().any(|note| note.message.contains(command)),
            "{:?}",
            report.warnings
        );
    }
}

#[tokio::test(start_paused = true)]
async fn settings_that_a_later_step_needs_are_warnings() {
    let mut generated = snapshot("nothing-begun").await;
    nodes(&mut generated, NodeKind::Broker).for_each(|node| set(node, "node.id", "-1"));
    let report = gate(STAGES[0], None, &generated);
    assert_eq!(report.verdict_word(), "open");
    assert!(
        report.warnings.iter().any(|note| note.id == "broker-id-generated"),
        "{:?}",
        report.warnings
    );

    let mut unreported = snapshot("quorum-up").await;
    nodes(&mut unreported, NodeKind::Controller).for_each(|node| node.configs = Response::default());
    let report = gate(STAGES[1], None, &unreported);
    assert_eq!(report.verdict_word(), "open");
    assert!(
        report.warnings.iter().any(|note| note.id == "controllers-not-checked"),
        "{:?}",
        report.warnings
    );
}

/// Monitoring plugins have no exit code for completed steps.
#[tokio::test(start_paused = true)]
async fn steps_that_are_done_are_ok_for_monitoring() {
    let report = gate(STAGES[3], None, &snapshot("finalized").await);
    assert_eq!(
        (Format::Human.exit(&report).code, Format::Nagios.exit(&report).code),
        (4, 0)
    );
    let text = render(&report, Format::Nagios, Style::default(), &[]);
    assert!(text.starts_with("KRAFT OK - Done: all 3 controllers"), "{text}");
}

fn warns_about_zookeeper(report: &Report) -> bool {
    report.warnings.iter().any(|note| note.id == "zookeeper-not-checked")
}

#[tokio::test(start_paused = true)]
async fn topics_that_a_restart_makes_unavailable_are_warnings() {
    let mut snapshot = snapshot("metadata-copied").await;
    for node in nodes(&mut snapshot, NodeKind::Broker).filter(|node| node.topics.result.is_ok()) {
        let placed = |topic: &str, on: &[NodeId]| Placement {
            topic: topic.into(),
            width: on.len(),
            brokers: on.into(),
        };
        let placement = [
            placed("logs", &[1]),
            placed("orders", &[1, 2]),
            placed("other", &[2]),
            placed("other", &[2, 3]),
        ];
        node.topics.result.as_mut().expect("topics").placement = Some(placement.into());
        let min_isr = |topic: &str, value| MinIsr {
            topic: topic.into(),
            min_isr: Some(value),
            is_inherited: false,
        };
        node.min_isr.result = Ok(vec![min_isr("orders", 2), min_isr("other", 1)]);
    }
    let report = gate(STAGES[2], Some(Subject::Broker(1)), &snapshot);
    assert_eq!(
        report.summary.to_string(),
        "Open: you can restart broker 1 now, but 2 topics will be interrupted."
    );
    let any_restart = restart(&[Subject::Broker(1)], &snapshot);
    let (last, others) = any_restart.warnings.split_last().expect("warnings");
    assert_eq!(others, report.warnings);
    assert_eq!(last.message, "Broker 3 hasn't regained the lead of 4 partitions.");
    let strict = |only| {
        let mut snapshot = snapshot.clone();
        snapshot.expected.without_interruption = true;
        restart(&[Subject::Broker(only)], &snapshot).verdict
    };
    assert_eq!([1, 3].map(strict), [Verdict::Blocked, Verdict::Complete]);
    let warnings: Vec<&str> = report.warnings.iter().map(|note| note.message.as_str()).collect();
    let expected = [
        "While broker 1 is down, clients can't read or write logs, because it has an only replica.",
        "While broker 1 is down, clients can't write to orders with acks=all, because \
         min.insync.replicas requires all replicas.",
    ];
    assert_eq!(warnings, expected);
    // Without a node, each broker counts alone. So a topic on two brokers isn't offline.
    let in_turn = gate(STAGES[2], None, &snapshot);
    assert!(
        in_turn
            .summary
            .to_string()
            .ends_with("but 3 topics will be interrupted."),
        "{}",
        in_turn.summary
    );
    let topics = in_turn.interrupted.expect("topics");
    assert_eq!(
        (topics.offline.join(" "), topics.read_only.join(" ")),
        ("logs other".into(), "orders".into())
    );
}

/// Even a controller that was replaced long ago can prevent an upgrade.
#[tokio::test(start_paused = true)]
async fn the_node_that_limits_upgrades_is_named() {
    let mut snapshot = snapshot("broker-3-on-kraft").await;
    let open = gate(STAGES[3], None, &snapshot);
    assert_eq!(
        open.upgrade_limit,
        Some(UpgradeLimit {
            current: 21,
            highest: 21,
            limited_by: Vec::new()
        })
    );
    for log in nodes(&mut snapshot, NodeKind::Controller).flat_map(|node| &mut node.log.result) {
        let known: &ControllerRegistration = &log.controllers[0];
        log.controllers.push(ControllerRegistration {
            id: 3009,
            metadata_version: Some((1, 14)),
            ..known.clone()
        });
    }
    let open = gate(STAGES[3], None, &snapshot);
    assert_eq!(
        open.upgrade_limit,
        Some(UpgradeLimit {
            current: 21,
            highest: 14,
            limited_by: vec![Subject::Controller(3009)]
        })
    );
    let text = render(&open, Format::Human, Style::default(), &[]);
    assert!(text.contains("Controller 3009 supports up to 3.6-IV2 (14)."), "{text}");
}

#[tokio::test(start_paused = true)]
async fn custom_authorizer_leaves_zookeeper_once_a_person_accepts_it() {
    let mut snapshot = snapshot("metadata-copied").await;
    nodes(&mut snapshot, NodeKind::Broker).for_each(|node| set(node, "authorizer.class.name", "example.Authorizer"));
    nodes(&mut snapshot, NodeKind::Controller).for_each(|node| set(node, "authorizer.class.name", STANDARD_AUTHORIZER));
    let ask = |snapshot: &Snapshot| gate(STAGES[2], None, snapshot);
    assert_needs_acceptance(ask, &snapshot, Verdict::Blocked, Waiver::Id("authorizer-fits"));
}

#[tokio::test(start_paused = true)]
async fn listener_with_the_name_of_the_controllers_needs_an_acceptance() {
    let mut snapshot = snapshot("quorum-up").await;
    nodes(&mut snapshot, NodeKind::Controller).for_each(|node| set(node, "controller.listener.names", "PLAINTEXT"));
    let ask = |snapshot: &Snapshot| gate(STAGES[1], None, snapshot);
    assert_needs_acceptance(ask, &snapshot, Verdict::Blocked, Waiver::Id("listener-names-fit"));
}
