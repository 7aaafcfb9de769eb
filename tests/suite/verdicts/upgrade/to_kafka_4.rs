//! The gates of an upgrade to Kafka 4: each reason against it closes a gate of a simulated cluster that is ready.

use std::sync::Arc;

use kraft_check::facts::subject::Subject;
use kraft_check::kafka::model::{DEFAULT_CONFIG, STATIC_BROKER_CONFIG};
use kraft_check::kafka::releases::{REFUSED, Refused};
use kraft_check::kafka::{Error, ErrorKind};
use kraft_check::probe::Plan;
use kraft_check::probe::pool::ConnectionPool;
use kraft_check::probe::snapshot::trial::{Host, NodeProcess};
use kraft_check::probe::snapshot::{
    ControllerRegistration, Depth, Expected, HighestTimestamp, Node, NodeId, NodeKind, Sample, Snapshot, Waiver,
};
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::questions::migration::status::status;
use kraft_check::render::advice::fix_text;
use kraft_check::report::{Report, Verdict};
use kraft_check::simulator::{Cluster, Fault, NodeFault, SharedCluster, Version, phases};
use support::simulated::{Fate, Simulated, cluster, gate_plan, two_probes};

use crate::harness::acceptance::{OF_RELEASES, assert_needs_acceptance};
use crate::harness::gates::{gate, upgrade};
use crate::harness::next_file::{trial, with_file};
use crate::harness::worded::Worded;
use crate::verdicts::migration::gates::matches_schema;

const BROKERS: [NodeId; 3] = [1, 2, 3];
const CONTROLLERS: [NodeId; 3] = [3001, 3002, 3003];

/// After this time, a controller that doesn't fetch counts as lost.
const LOST_MS: u64 = 15_000;

pub(crate) async fn snapshot(phase: &str, faults: &[(NodeId, Fault)]) -> Snapshot {
    let mut cluster: Cluster = cluster(Version::V3_9, 3, 3, 1);
    for next in phases(&BROKERS, &CONTROLLERS) {
        next.enter(&mut cluster);
        if next.id == phase {
            break;
        }
    }
    for (node, fault) in faults {
        if *fault == Fault::Down {
            cluster.stop(*node);
        } else {
            cluster.faults.add(NodeFault {
                node: *node,
                fault: *fault,
            });
        }
    }
    cluster.advance(LOST_MS);
    let network = Simulated::new(SharedCluster::new(cluster), Box::new(|| Fate::Calm));
    let plan = Plan {
        depth: Depth::Upgrade,
        ..gate_plan(&BROKERS.into(), &CONTROLLERS.into(), true)
    };
    two_probes(&Arc::new(ConnectionPool::new(network)), &plan, &Expected::default()).await
}

fn judge(to: &str, snapshot: &Snapshot) -> Report {
    let report = upgrade(Some(to.parse().expect("a release")), None, snapshot);
    matches_schema(&report, "upgrade");
    report
}

fn finalize(snapshot: &Snapshot) -> Report {
    let report = upgrade(None, None, snapshot);
    matches_schema(&report, "finalize-upgrade");
    report
}

fn mentions_old_clients(report: &Report) -> bool {
    report.warnings.iter().any(|warning| warning.id == "old-clients")
}

pub(crate) fn nodes(snapshot: &mut Snapshot, kind: NodeKind) -> impl Iterator<Item = &mut Node> {
    let nodes = snapshot.probes.iter_mut().flat_map(|probe| &mut probe.nodes);
    nodes.filter(move |node| node.node_kind == kind)
}

pub(crate) fn set(node: &mut Node, name: &str, value: &str, source: i8) {
    let configs = node.configs.result.as_mut().expect("a configuration");
    if let Some(index) = configs.properties.iter().position(|(known, _)| known == name) {
        configs.properties.remove(index);
        configs.sources.remove(index);
    }
    configs.properties.push((name.to_owned(), Some(value.to_owned())));
    configs.sources.push(source);
}

pub(crate) fn problems(report: &Report) -> Vec<&str> {
    report.problems.iter().map(|problem| problem.id).collect()
}

#[tokio::test(start_paused = true)]
async fn finalized_cluster_can_be_upgraded() {
    let snapshot = snapshot("finalized", &[]).await;
    for to in ["4.0", "4.4", "4.4.0"] {
        let report = judge(to, &snapshot);
        assert_eq!(
            (report.verdict, problems(&report)),
            (Verdict::Complete, vec![]),
            "{}",
            report.summary
        );
        let actions: Vec<_> = report
            .actions
            .iter()
            .map(|action| (action.id, action.nodes.len()))
            .collect();
        assert_eq!(actions, [("upgrade-node", 6)]);
        assert!(
            report.actions[0].nodes.ends_with(&BROKERS.map(Subject::Broker)),
            "the controllers come first"
        );
        let only_if = report.actions[0].precondition().expect("a precondition");
        assert_eq!(only_if.join(" "), format!("kraft-check gate upgrade {to}"));
    }
    let report = finalize(&snapshot);
    assert_eq!(report.verdict, Verdict::Done, "{}", report.summary);
    // An agent that follows `status` must never begin an upgrade.
    assert!(
        status(&snapshot, None)
            .actions
            .iter()
            .all(|action| !action.id.starts_with("upgrade"))
    );
}

#[tokio::test(start_paused = true)]
async fn unfinished_migration_comes_first() {
    for phase in [
        "nothing-begun",
        "quorum-up",
        "metadata-copied",
        "broker-1-on-kraft",
        "broker-3-on-kraft",
    ] {
        let report = judge("4.4", &snapshot(phase, &[]).await);
        assert!(
            matches!(report.verdict, Verdict::Blocked | Verdict::Unknown),
            "{phase}: {}",
            report.summary
        );
        assert!(
            report.actions.iter().all(|action| !action.loss.is_irreversible()),
            "{phase}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn small_segments_stop_brokers_from_4_1_on() {
    let snapshot = snapshot("finalized", &[(1, Fault::SmallSegments)]).await;
    assert_eq!(judge("4.0", &snapshot).verdict, Verdict::Complete);
    let report = judge("4.1", &snapshot);
    assert_eq!(
        (report.verdict, problems(&report)),
        (Verdict::Blocked, vec!["segments-large-enough"])
    );
    let command = "--alter --entity-type topics --entity-name audit --add-config segment.bytes=1048576";
    assert!(
        report.actions[0].command_lines()[0].ends_with(command),
        "{:?}",
        report.actions
    );
}

#[tokio::test(start_paused = true)]
async fn records_from_the_future_are_refused_by_kafka_4() {
    let mut snapshot = snapshot("finalized", &[]).await;
    let mut set_ahead = |hours: u64| {
        for responses in nodes(&mut snapshot, NodeKind::Broker).flat_map(|node| &mut node.upgrade) {
            let response = &mut responses.future_timestamps;
            let timestamp = i64::try_from(response.at.0 + hours * 3_600_000 - 1_000).expect("a time");
            response.result = Ok(vec![HighestTimestamp {
                topic: "audit".into(),
                index: 0,
                timestamp,
            }]);
        }
        judge("4.0", &snapshot)
    };
    assert_eq!(set_ahead(1).verdict, Verdict::Complete);
    let report = set_ahead(2);
    assert_eq!(
        (report.verdict, problems(&report)),
        (Verdict::Blocked, vec!["timestamps-accepted"])
    );
    assert_eq!(report.actions[0].commands.len(), 1, "one command for each topic");
    let mut ignoring = snapshot.clone();
    ignoring.expected.ignored_topics.insert("audit".to_owned());
    assert_eq!(problems(&judge("4.0", &ignoring.without_ignored_topics())), [""; 0]);
    // The configuration of the broker allows them.
    nodes(&mut snapshot, NodeKind::Broker).for_each(|node| {
        set(
            node,
            "log.message.timestamp.after.max.ms",
            "9223372036854775807",
            STATIC_BROKER_CONFIG,
        );
    });
    assert_eq!(judge("4.0", &snapshot).verdict, Verdict::Complete);
}

#[tokio::test(start_paused = true)]
async fn each_refused_value_closes_the_gate() {
    let ready = snapshot("finalized", &[]).await;
    for ((major, minor), name, refused) in REFUSED.iter().filter(|(since, ..)| *since >= (4, 0)) {
        let value = match refused.first().expect("a reason") {
            Refused::Outside(intervals) => (intervals[0].0 - 1.0).to_string(),
            Refused::Empty => String::new(),
            Refused::EmptyEntry => "a,".to_owned(),
            Refused::Repeated => "a,a".to_owned(),
            Refused::Words(words) => words[0].to_owned(),
            Refused::OtherThan(_) | Refused::OtherThanAnyCase(_) => "another".to_owned(),
        };
        let mut snapshot = ready.clone();
        nodes(&mut snapshot, NodeKind::Broker).for_each(|node| set(node, name, &value, STATIC_BROKER_CONFIG));
        let report = judge(&format!("{major}.{minor}"), &snapshot);
        assert_eq!(
            (report.verdict, problems(&report)),
            (Verdict::Blocked, vec!["settings-accepted"]),
            "{name}"
        );
        let config = report.actions[0].config.clone().expect("a correction");
        assert!(
            config.set.contains_key(*name) || config.remove.contains(name),
            "{config:?}"
        );
        if let Some(earlier) = minor.checked_sub(1) {
            assert_eq!(
                judge(&format!("4.{earlier}"), &snapshot).verdict,
                Verdict::Complete,
                "{name}"
            );
        }
        // Kafka's default is always valid.
        nodes(&mut snapshot, NodeKind::Broker).for_each(|node| set(node, name, &value, DEFAULT_CONFIG));
        assert_eq!(judge("4.4", &snapshot).verdict, Verdict::Complete, "{name}");
    }
}

#[tokio::test(start_paused = true)]
async fn settings_without_an_effect_close_the_gate() {
    let ready = snapshot("finalized", &[]).await;
    for (name, value, new) in [
        ("delegation.token.master.key", "", "delegation.token.secret.key"),
        (
            "log.message.timestamp.difference.max.ms",
            "5",
            "log.message.timestamp.after.max.ms",
        ),
    ] {
        let mut snapshot = ready.clone();
        nodes(&mut snapshot, NodeKind::Broker).for_each(|node| set(node, name, value, STATIC_BROKER_CONFIG));
        let report = judge("4.0", &snapshot);
        assert_eq!(
            (report.verdict, problems(&report)),
            (Verdict::Blocked, vec!["settings-effective"]),
            "{name}"
        );
        let config = report.actions[0].config.clone().expect("a correction");
        assert!(
            config.rename.get(name) == Some(&new) || config.set.contains_key(new),
            "{config:?}"
        );
    }
}

/// No request returns Java properties.
#[tokio::test(start_paused = true)]
async fn a_person_confirms_what_no_node_reports() {
    let mut snapshot = snapshot("finalized", &[]).await;
    let name = "sasl.oauthbearer.jwks.endpoint.url";
    nodes(&mut snapshot, NodeKind::Broker).for_each(|node| set(node, name, "https://idp", STATIC_BROKER_CONFIG));
    let report = judge("4.0", &snapshot);
    assert_eq!(
        (report.verdict, problems(&report)),
        (Verdict::Blocked, vec!["settings-confirmed"])
    );
    let property = "-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=https://idp";
    assert!(report.summary.to_string().contains(property), "{}", report.summary);
    snapshot.expected.accepted = OF_RELEASES.into();
    assert_eq!(judge("4.0", &snapshot).verdict, Verdict::Complete);
}

#[tokio::test(start_paused = true)]
async fn defective_and_unknown_releases_are_named() {
    let snapshot = snapshot("finalized", &[]).await;
    let report = judge("4.2.0", &snapshot);
    assert_eq!(
        (report.verdict, problems(&report)),
        (Verdict::Blocked, vec!["release-sound"])
    );
    assert_needs_acceptance(
        |it| judge("4.2.0", it),
        &snapshot,
        Verdict::Blocked,
        Waiver::Id("release-sound"),
    );
    let report = judge("4.2", &snapshot);
    assert_eq!(report.verdict, Verdict::Complete, "{}", report.summary);
    assert!(
        report.actions[0].text().contains("Install 4.2.1 or later"),
        "{}",
        report.actions[0].text()
    );
    let report = judge("4.99", &snapshot);
    assert_eq!(report.verdict, Verdict::Complete, "{}", report.summary);
    assert!(
        report.warnings.iter().any(|warning| warning.id == "release-unknown"),
        "{:?}",
        report.warnings
    );
}

#[tokio::test(start_paused = true)]
async fn metrics_that_disappear_are_a_warning() {
    let mut snapshot = snapshot("finalized", &[]).await;
    nodes(&mut snapshot, NodeKind::Broker).for_each(|node| set(node, "metric.reporters", "a.B", STATIC_BROKER_CONFIG));
    let report = judge("4.0", &snapshot);
    assert_eq!(report.verdict, Verdict::Complete, "{}", report.summary);
    let line = "metric.reporters=a.B,org.apache.kafka.common.metrics.JmxReporter";
    assert!(
        report.warnings.iter().any(|warning| warning.message.contains(line)),
        "{:?}",
        report.warnings
    );
}

/// Recordings of earlier versions have only some settings.
#[tokio::test(start_paused = true)]
async fn settings_that_were_not_recorded_keep_the_gate_closed() {
    let mut snapshot = snapshot("finalized", &[]).await;
    for configs in nodes(&mut snapshot, NodeKind::Broker).flat_map(|node| &mut node.configs.result) {
        configs.is_whole = false;
    }
    let report = judge("4.4", &snapshot);
    assert_eq!(report.verdict, Verdict::Unknown, "{}", report.summary);
}

/// Many people begin with the new image.
#[tokio::test(start_paused = true)]
async fn zookeeper_brokers_without_controllers_must_migrate_first() {
    let mut snapshot = snapshot("nothing-begun", &[]).await;
    snapshot
        .probes
        .iter_mut()
        .for_each(|probe| probe.nodes.retain(|node| node.node_kind == NodeKind::Broker));
    let report = judge("4.4", &snapshot);
    assert_eq!(
        (report.verdict, problems(&report)[0]),
        (Verdict::Blocked, "migration-over"),
        "{}",
        report.summary
    );
}

#[tokio::test(start_paused = true)]
async fn min_insync_replicas_must_not_fall() {
    let faults = CONTROLLERS.map(|id| (id, Fault::SettingsMissing));
    let mut snapshot = snapshot("finalized", &faults).await;
    assert_eq!(judge("4.0", &snapshot).verdict, Verdict::Complete);
    let report = judge("4.1", &snapshot);
    assert_eq!(
        (report.verdict, problems(&report)),
        (Verdict::Blocked, vec!["min-isr-kept"])
    );
    assert!(report.summary.to_string().contains("from 2 to 1"), "{}", report.summary);
    let command = "--alter --entity-type brokers --entity-default --add-config min.insync.replicas=2";
    assert!(
        report.actions[0].command_lines()[0].ends_with(command),
        "{:?}",
        report.actions
    );
    // What the command sets.
    for responses in nodes(&mut snapshot, NodeKind::Broker).flat_map(|node| &mut node.upgrade) {
        let defaults = vec![("min.insync.replicas".to_owned(), "2".to_owned())];
        responses.cluster_defaults.result = responses
            .cluster_defaults
            .result
            .as_ref()
            .map(|_| defaults)
            .map_err(Clone::clone);
    }
    assert_eq!(judge("4.1", &snapshot).verdict, Verdict::Complete);
}

/// By the time of the last command, every controller can lead.
#[tokio::test(start_paused = true)]
async fn one_controller_can_lower_min_insync_replicas() {
    for id in CONTROLLERS {
        let snapshot = snapshot("finalized", &[(id, Fault::SettingsMissing)]).await;
        assert_eq!(problems(&judge("4.1", &snapshot)), ["min-isr-kept"], "{id}");
    }
}

#[tokio::test(start_paused = true)]
async fn old_clients_close_the_gate() {
    let mut snapshot = snapshot("finalized", &[(2, Fault::OldClients)]).await;
    let report = judge("4.4", &snapshot);
    assert_eq!(
        (report.verdict, problems(&report)),
        (Verdict::Blocked, vec!["old-clients"]),
        "{}",
        report.summary
    );
    assert_eq!((report.findings[0].id, report.actions.len()), ("old-clients", 1));
    let is_warned = |report: &Report| {
        assert_eq!(report.verdict, Verdict::Complete, "{}", report.summary);
        report
            .warnings
            .iter()
            .any(|warning| warning.message.contains("will stop working on Kafka 4.4"))
    };
    let of_controllers = CONTROLLERS.map(|id| upgrade("4.4".parse().ok(), Some(Subject::Controller(id)), &snapshot));
    assert!(is_warned(
        of_controllers
            .iter()
            .find(|report| report.verdict == Verdict::Complete)
            .expect("a turn")
    ));
    snapshot.expected.accepted = OF_RELEASES.into();
    let report = judge("4.4", &snapshot);
    assert!(is_warned(&report));
    let only_if = report.actions[0].precondition().expect("a precondition");
    assert!(
        only_if
            .iter()
            .any(|word| word.starts_with("--accept=") && word.contains("release-sound")),
        "{only_if:?}"
    );
}

#[tokio::test(start_paused = true)]
async fn a_node_waits_for_one_that_is_down() {
    let snapshot = snapshot("finalized", &[(3, Fault::Down)]).await;
    let report = upgrade("4.4".parse().ok(), Some(Subject::Broker(2)), &snapshot);
    let actions: Vec<_> = report.actions.iter().map(|action| action.id).collect();
    assert_eq!(
        (report.verdict, actions),
        (Verdict::NotYet, vec!["start-node"]),
        "{}",
        report.summary
    );
}

#[tokio::test(start_paused = true)]
async fn old_clients_hide_no_other_reason() {
    let ready = snapshot("finalized", &[(1, Fault::SmallSegments), (2, Fault::OldClients)]).await;
    let report = judge("4.4", &ready);
    let expected = vec!["segments-large-enough", "old-clients"];
    assert_eq!(
        (report.verdict, problems(&report)),
        (Verdict::Blocked, expected),
        "{}",
        report.summary
    );
    let mut denied = ready;
    for responses in nodes(&mut denied, NodeKind::Broker).flat_map(|node| &mut node.upgrade) {
        responses.topic_settings.result = Err(Error::new(ErrorKind::Denied, "this user lacks DescribeConfigs"));
    }
    let report = judge("4.4", &denied);
    assert_eq!(
        (report.verdict, problems(&report)),
        (Verdict::Blocked, vec!["old-clients", "not-authorized"])
    );
}

#[tokio::test(start_paused = true)]
async fn a_missing_check_for_old_clients_only_warns() {
    let ready = snapshot("finalized", &[]).await;
    let warnings = |snapshot: &Snapshot| {
        let report = judge("4.4", snapshot);
        assert_eq!(report.verdict, Verdict::Complete, "{}", report.summary);
        let own = report
            .warnings
            .into_iter()
            .filter(|warning| warning.id == "old-clients");
        own.map(|warning| warning.message).collect::<Vec<_>>()
    };
    assert_eq!(warnings(&ready), Vec::<String>::new());
    let mut restarted = ready.clone();
    for scrape in restarted.probes.iter_mut().flat_map(|probe| &mut probe.scrapes) {
        for metrics in scrape
            .metrics
            .result
            .iter_mut()
            .filter_map(|scrape| scrape.requests.as_mut())
        {
            metrics.started = Some(scrape.metrics.at);
        }
    }
    let short = warnings(&restarted);
    assert!(
        short.len() == 1 && short[0].contains("Run kraft-check clients 4.4 when all"),
        "{short:?}"
    );
    let mut without = ready;
    without.probes.iter_mut().for_each(|probe| probe.scrapes.clear());
    let unknown = warnings(&without);
    assert!(
        unknown.len() == 1 && unknown[0].contains("no metrics endpoint is known"),
        "{unknown:?}"
    );
}

#[tokio::test(start_paused = true)]
async fn old_java_can_not_run_kafka_4() {
    let mut snapshot = snapshot("finalized", &[]).await;
    for (version, expected) in [
        ("11.0.26+4", Verdict::Blocked),
        ("1.8.0_442", Verdict::Blocked),
        ("17.0.15+6", Verdict::Complete),
    ] {
        for scrape in snapshot.probes.iter_mut().flat_map(|probe| &mut probe.scrapes) {
            let labels = vec![("version".to_owned(), version.to_owned())];
            let sample = Sample {
                name: "jvm_info".to_owned(),
                labels,
                value: "1.0".to_owned(),
            };
            scrape.metrics.result.as_mut().expect("metrics").samples = vec![sample];
        }
        assert_eq!(judge("4.4", &snapshot).verdict, expected, "{version}");
    }
}

#[tokio::test(start_paused = true)]
async fn hidden_values_keep_the_gate_closed() {
    let ready = snapshot("finalized", &[]).await;
    let denied = || Error::new(ErrorKind::Denied, "this user lacks DescribeConfigs on the topic");
    let hide: [fn(&mut Node, Error); 4] = [
        |node, error| {
            node.upgrade
                .iter_mut()
                .for_each(|it| it.topic_settings.result = Err(error.clone()));
        },
        |node, error| {
            node.upgrade
                .iter_mut()
                .for_each(|it| it.cluster_defaults.result = Err(error.clone()));
        },
        |node, error| {
            node.upgrade
                .iter_mut()
                .for_each(|it| it.future_timestamps.result = Err(error.clone()));
        },
        |node, error| node.configs.result = Err(error),
    ];
    for (index, hide) in hide.into_iter().enumerate() {
        let mut snapshot = ready.clone();
        nodes(&mut snapshot, NodeKind::Broker).for_each(|node| hide(node, denied()));
        assert_eq!(judge("4.4", &snapshot).verdict, Verdict::Unknown, "case {index}");
    }
}

#[tokio::test(start_paused = true)]
async fn upgrade_is_finalized_once_all_nodes_run_the_new_release() {
    let mut snapshot = snapshot("kafka-4-installed", &[]).await;
    assert_eq!(judge("4.4", &snapshot).verdict, Verdict::Done);
    let only = upgrade("4.4".parse().ok(), Some(Subject::Broker(2)), &snapshot);
    assert_eq!(only.verdict, Verdict::Done, "{}", only.summary);
    let report = finalize(&snapshot);
    assert_eq!(
        (report.verdict, problems(&report)),
        (Verdict::Complete, vec![]),
        "{}",
        report.summary
    );
    assert!(report.actions[0].loss.is_irreversible());
    assert!(mentions_old_clients(&report));
    snapshot.expected.accepted.insert(Waiver::Id("old-clients"));
    assert!(!mentions_old_clients(&finalize(&snapshot)));
    assert!(
        report.actions[0].command_lines()[0].ends_with("upgrade --release-version 4.4"),
        "{:?}",
        report.actions
    );
    let status = status(&snapshot, None);
    assert!(
        status.warnings.iter().any(|warning| warning.id == "upgrade-unfinished"),
        "{:?}",
        status.warnings
    );
    assert!(status.actions.is_empty(), "{:?}", status.actions);

    // A controller that is gone, but still registered.
    for log in nodes(&mut snapshot, NodeKind::Controller).flat_map(|node| &mut node.log.result) {
        let gone = ControllerRegistration {
            id: 3009,
            metadata_version: Some((1, 21)),
            ..log.controllers[0].clone()
        };
        log.controllers.push(gone);
    }
    let report = finalize(&snapshot);
    assert_eq!(
        (report.verdict, problems(&report)),
        (Verdict::Blocked, vec!["no-limiting-controller"])
    );
    assert_eq!(report.actions[0].id, "register-again");

    // The next release is installed, and metadata.version 4.4 can remove controllers.
    for kind in [NodeKind::Broker, NodeKind::Controller] {
        for node in nodes(&mut snapshot, kind) {
            let features = &mut node
                .api_versions
                .result
                .as_mut()
                .expect("a node that responds")
                .features;
            features.supported = Some((7, 34));
            let logs = node.log.result.iter_mut();
            logs.flat_map(|log| &mut log.features)
                .for_each(|(_, level)| *level = 33);
        }
    }
    let report = finalize(&snapshot);
    assert_eq!(
        (report.verdict, problems(&report)),
        (Verdict::Blocked, vec!["no-limiting-controller"])
    );
    assert!(
        report.actions[0].command_lines()[0].ends_with(" --id 3009"),
        "{:?}",
        report.actions
    );
}

/// `--release-version` exists from Kafka 4.0 on.
#[tokio::test(start_paused = true)]
async fn kafka_3_raises_metadata_version_with_its_own_option() {
    let mut snapshot = snapshot("finalized", &[]).await;
    for log in nodes(&mut snapshot, NodeKind::Controller).flat_map(|node| &mut node.log.result) {
        log.features.iter_mut().for_each(|(_, level)| *level = 11);
    }
    let report = finalize(&snapshot);
    assert_eq!(
        (report.verdict, problems(&report)),
        (Verdict::Complete, vec![]),
        "{}",
        report.summary
    );
    let command = &report.actions[0].command_lines()[0];
    assert!(
        command.starts_with("kafka-features.sh --bootstrap-server "),
        "{command}"
    );
    assert!(command.ends_with(" upgrade --metadata 3.9"), "{command}");
    assert!(!mentions_old_clients(&report));
}

#[tokio::test(start_paused = true)]
async fn one_old_node_delays_the_end_of_the_upgrade() {
    let snapshot = snapshot("kafka-4-installed", &[(3, Fault::OtherRelease)]).await;
    let report = finalize(&snapshot);
    assert_eq!(
        (report.verdict, problems(&report)),
        (Verdict::NotYet, vec!["newest-release-everywhere"])
    );
    let report = judge("4.4", &snapshot);
    assert_eq!(report.verdict, Verdict::Complete, "the last broker can follow");
    assert!(
        report.warnings.iter().all(|warning| warning.id != "old-clients"),
        "too late: {:?}",
        report.warnings
    );
}

/// The last step of the upgrade makes the quorum dynamic, and the next restart separates the controllers.
#[tokio::test(start_paused = true)]
async fn controllers_advertise_the_address_that_the_others_know() {
    let mut snapshot = snapshot("kafka-4-installed", &[(3002, Fault::OtherAddress)]).await;
    let report = finalize(&snapshot);
    assert_eq!(
        (report.verdict, problems(&report)),
        (Verdict::Blocked, vec!["address-advertised"])
    );
    let action = &report.actions[0];
    assert_eq!(
        (&*action.nodes, action.loss.is_irreversible()),
        (&[Subject::Controller(3002)][..], false)
    );
    let address = action
        .config
        .as_ref()
        .and_then(|config| config.set["advertised.listeners"].as_deref());
    assert!(
        address.is_some_and(|address| address.starts_with("CONTROLLER://")),
        "{address:?}"
    );
    snapshot.expected.accepted = OF_RELEASES.into();
    assert_eq!(finalize(&snapshot).verdict, Verdict::Complete);
}

/// Hosts that ask at the same time must not restart together.
#[tokio::test(start_paused = true)]
async fn one_node_after_the_other_gets_the_new_release() {
    let nodes = CONTROLLERS
        .map(Subject::Controller)
        .into_iter()
        .chain(BROKERS.map(Subject::Broker));
    let nodes: Vec<Subject> = nodes.collect();
    for with_old_release in [
        &[3001, 3002, 3003, 1, 2, 3][..],
        &[3002, 1, 2, 3],
        &[1, 2, 3],
        &[2, 3],
        &[3],
    ] {
        let faults: Vec<_> = with_old_release.iter().map(|id| (*id, Fault::OtherRelease)).collect();
        let snapshot = snapshot("kafka-4-installed", &faults).await;
        let verdict = |node: &Subject| upgrade("4.4".parse().ok(), Some(*node), &snapshot).verdict;
        let open: Vec<Subject> = nodes
            .iter()
            .copied()
            .filter(|node| verdict(node) == Verdict::Complete)
            .collect();
        assert_eq!(open.len(), 1, "{with_old_release:?}: {open:?}");
        let is_controller = matches!(open[0], Subject::Controller(_));
        assert_eq!(is_controller, with_old_release[0] > 3000, "{open:?}");
        let done = nodes.iter().filter(|node| verdict(node) == Verdict::Done).count();
        assert_eq!(done, nodes.len() - with_old_release.len(), "{with_old_release:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn advice_names_the_metrics_endpoint_that_does_not_respond() {
    let mut snapshot = snapshot("finalized", &[]).await;
    for scrape in snapshot.probes.iter_mut().flat_map(|probe| &mut probe.scrapes) {
        scrape.metrics.result = Err(Error::new(ErrorKind::TimedOut, "no answer within 10 s"));
    }
    let report = judge("4.4", &snapshot);
    assert_eq!(report.verdict, Verdict::Unknown, "{}", report.summary);
    assert!(
        fix_text(&report.problems[0], &report).contains("http://simulated.example/1"),
        "{:?}",
        report.problems
    );
}

async fn with_two_voters(phase: &str) -> Snapshot {
    let mut cluster = cluster(Version::V3_9, 3, 2, 1);
    let voters = [3001, 3002];
    let phases = phases(&BROKERS, &voters);
    let last = phases.iter().position(|it| it.id == phase).expect("a phase");
    phases.iter().take(last + 1).for_each(|phase| phase.enter(&mut cluster));
    cluster.advance(LOST_MS);
    let network = Simulated::new(SharedCluster::new(cluster), Box::new(|| Fate::Calm));
    let plan = Plan {
        depth: Depth::Upgrade,
        ..gate_plan(&BROKERS.into(), &voters.into(), true)
    };
    two_probes(&Arc::new(ConnectionPool::new(network)), &plan, &Expected::default()).await
}

#[tokio::test(start_paused = true)]
async fn two_voters_block_the_upgrade_but_only_warn_before_finalizing() {
    let snapshot = with_two_voters("finalized").await;
    for only in [None, Some(Subject::Controller(3002))] {
        let report = upgrade(Some("4.4".parse().expect("a release")), only, &snapshot);
        assert_eq!(
            (report.verdict, problems(&report)),
            (Verdict::Blocked, vec!["majority-remains"]),
            "{only:?}"
        );
    }
    let report = gate(STAGES[3], None, &with_two_voters("broker-3-on-kraft").await);
    assert_eq!(report.verdict, Verdict::Complete, "{}", report.summary);
    assert!(
        report.warnings.iter().any(|warning| warning.id == "two-voters"),
        "{:?}",
        report.warnings
    );
}

#[tokio::test(start_paused = true)]
async fn java_of_the_process_closes_the_gate_until_it_is_accepted() {
    let cluster = snapshot("finalized", &[]).await;
    let is_refused = |java: &str, accepted: Option<Waiver>| {
        let mut snapshot = with_file(&cluster, 3001, Some(""), "");
        let process = NodeProcess {
            java: Some(java.to_owned()),
            ..NodeProcess::default()
        };
        trial(&mut snapshot).host = Some(Host {
            process: Some(process),
            ..Host::default()
        });
        snapshot.expected.accepted.extend(accepted);
        problems(&judge("4.0", &snapshot)).contains(&"java-supported")
    };
    assert!(is_refused("11.0.22", None) && is_refused("1.8.0_402", None));
    assert!(!is_refused("17.0.15", None) && !is_refused("11.0.22", Some(Waiver::Id("java-supported"))));
}

#[tokio::test(start_paused = true)]
async fn features_below_the_default_are_named_after_the_upgrade() {
    let mut snapshot = snapshot("upgrade-finalized", &[]).await;
    let warning = |report: Report| {
        assert!(report.verdict.is_yes(), "{}", report.summary);
        let mut warnings = report.warnings.into_iter();
        warnings
            .find(|it| it.id == "features-below-default")
            .map(|it| it.message)
    };
    assert_eq!(warning(finalize(&snapshot)), None);
    for versions in nodes(&mut snapshot, NodeKind::Broker).flat_map(|node| &mut node.api_versions.result) {
        versions.finalized_features.retain(|(name, _)| name != "group.version");
    }
    for report in [finalize(&snapshot), status(&snapshot, None)] {
        let message = warning(report).expect("a warning");
        assert!(message.ends_with("upgrade --feature group.version=1."), "{message}");
    }
}

#[tokio::test(start_paused = true)]
async fn metadata_version_before_3_3_blocks_kafka_4() {
    let ready = snapshot("finalized", &[]).await;
    let is_refused = |level: i16| {
        let mut snapshot = ready.clone();
        for node in snapshot.probes.iter_mut().flat_map(|probe| &mut probe.nodes) {
            if let Ok(versions) = &mut node.api_versions.result {
                versions.features.finalized = Some(level);
            }
            for (_, finalized) in node.log.result.iter_mut().flat_map(|log| &mut log.features) {
                *finalized = level;
            }
        }
        problems(&judge("4.0", &snapshot)).contains(&"metadata-version-supported")
    };
    assert!(is_refused(6) && !is_refused(7));
}
