//! Settings that a restart or an upgrade loses, and settings with which clients can't work.

use kraft_check::facts::subject::Member;
use kraft_check::facts::subject::Subject::Broker;
use kraft_check::kafka::dynamic_settings::DynamicSetting;
use kraft_check::kafka::model::STATIC_BROKER_CONFIG;
use kraft_check::kafka::{Error, ErrorKind};
use kraft_check::probe::snapshot::{Node, NodeKind, Snapshot, TopicSetting, Waiver};
use kraft_check::questions::health::cluster::health;
use kraft_check::questions::health::node::node_health;
use kraft_check::questions::membership::controllers::REPLACE;
use kraft_check::questions::migration::stages::brokers_migrated::BROKERS_MIGRATED;
use kraft_check::report::{Report, Verdict};

use crate::harness::gates::{gate, membership, restart, upgrade};
use crate::harness::worded::Worded;
use crate::verdicts::migration::gates::{OF_2_8, limit_node, matches_schema};
use crate::verdicts::upgrade::to_kafka_4::{nodes, problems, set, snapshot};

const FETCHERS: &str = "num.replica.fetchers";

fn broker(snapshot: &mut Snapshot, id: u16) -> impl Iterator<Item = &mut Node> {
    nodes(snapshot, NodeKind::Broker).filter(move |node| node.endpoint.port == id)
}

fn set_dynamic(snapshot: &mut Snapshot, id: u16, name: &str, [at_start, value, applied]: [&str; 3]) {
    let setting = DynamicSetting {
        name: name.to_owned(),
        value: value.to_owned(),
        applied: Some(applied.to_owned()),
        cluster_default: None,
        at_start: Some(at_start.to_owned()),
        in_file: Some(at_start.to_owned()),
    };
    for node in broker(snapshot, id) {
        node.configs
            .result
            .as_mut()
            .expect("a configuration")
            .dynamic
            .push(setting.clone());
    }
}

fn lines(report: &Report) -> Vec<String> {
    let config = report.actions[0].config.as_ref().expect("a configuration");
    config
        .set
        .iter()
        .map(|(name, value)| format!("{name}={}", value.as_deref().expect("a value")))
        .collect()
}

fn warnings<'a>(report: &'a Report, id: &str) -> Vec<&'a str> {
    report
        .warnings
        .iter()
        .filter(|it| it.id == id)
        .map(|it| it.message.as_str())
        .collect()
}

fn upgrade_to(to: &str, snapshot: &Snapshot) -> Report {
    let report = upgrade(to.parse().ok(), None, snapshot);
    matches_schema(&report, "upgrade");
    report
}

#[tokio::test(start_paused = true)]
async fn refused_thread_count_closes_the_gates_that_start_the_broker() {
    let mut snapshot = snapshot("finalized", &[]).await;
    set_dynamic(&mut snapshot, 1, FETCHERS, ["1", "2", "2"]);
    set_dynamic(&mut snapshot, 2, FETCHERS, ["1", "4", "4"]);
    assert_eq!(health(&snapshot).verdict, Verdict::Complete);
    assert_eq!(restart(&[Broker(1)], &snapshot).verdict, Verdict::Complete);
    for report in [restart(&[Broker(2)], &snapshot), upgrade_to("4.4", &snapshot)] {
        assert_eq!(
            (report.verdict, problems(&report)),
            (Verdict::Blocked, vec!["dynamic-settings-kept"])
        );
        assert_eq!(lines(&report), ["num.replica.fetchers=4"]);
    }
    // The replacement of a combined node starts its broker, too.
    let replacement = membership(&REPLACE, &Member { id: 2, endpoint: None }, &snapshot);
    assert!(
        problems(&replacement).contains(&"dynamic-settings-kept"),
        "{:?}",
        replacement.problems
    );
    snapshot.expected.accepted = [Waiver::Id("dynamic-settings-kept")].into();
    let report = restart(&[Broker(2)], &snapshot);
    assert_eq!(report.verdict, Verdict::Complete);
    let reminder = "Before a start in KRaft mode, server.properties of broker 2 must have num.replica.fetchers=4.";
    assert_eq!(warnings(&report, "dynamic-settings-unconfirmed"), [reminder]);
}

#[tokio::test(start_paused = true)]
async fn zookeeper_broker_needs_the_lines_only_for_kraft_mode() {
    let mut snapshot = snapshot("metadata-copied", &[]).await;
    set_dynamic(&mut snapshot, 1, FETCHERS, ["1", "4", "4"]);
    set_dynamic(
        &mut snapshot,
        1,
        "listeners",
        ["A://:1", "A://:1,B://:2", "A://:1,B://:2"],
    );
    assert_eq!(restart(&[Broker(1)], &snapshot).verdict, Verdict::Complete);
    let report = gate(&BROKERS_MIGRATED, None, &snapshot);
    assert_eq!(report.verdict, Verdict::Blocked, "{}", report.summary);
    assert_eq!(lines(&report), ["listeners=A://:1,B://:2", "num.replica.fetchers=4"]);
    snapshot.expected.accepted = [Waiver::Id("dynamic-settings-kept")].into();
    let report = gate(&BROKERS_MIGRATED, None, &snapshot);
    let only_if = report.actions[0].precondition().expect("a precondition").join(" ");
    assert_eq!(
        only_if,
        "kraft-check gate brokers-migrated broker/1 --accept=dynamic-settings-kept"
    );
}

#[tokio::test(start_paused = true)]
async fn dropped_settings_are_unhealthy() {
    let mut snapshot = snapshot("broker-1-on-kraft", &[]).await;
    set_dynamic(
        &mut snapshot,
        1,
        "log.retention.ms",
        ["3600000", "2592000000", "3600000"],
    );
    let report = health(&snapshot);
    assert_eq!(
        (report.verdict, problems(&report)),
        (Verdict::NotYet, vec!["dynamic-settings-applied"])
    );
    assert_eq!(report.actions[0].id, "find-refused-setting");
    set_dynamic(&mut snapshot, 1, FETCHERS, ["1", "4", "1"]);
    let report = health(&snapshot);
    assert_eq!(lines(&report), ["num.replica.fetchers=4"]);
    let only_if = report.actions[0].precondition().expect("a precondition").join(" ");
    assert_eq!(
        only_if,
        "kraft-check gate restart broker/1 --accept=dynamic-settings-kept"
    );
}

#[tokio::test(start_paused = true)]
async fn cure_is_named_even_if_its_restart_would_do_harm() {
    let mut snapshot = snapshot("finalized", &[]).await;
    set_dynamic(&mut snapshot, 1, FETCHERS, ["1", "4", "1"]);
    for configs in broker(&mut snapshot, 1).flat_map(|node| &mut node.configs.result) {
        let voters = configs
            .properties
            .iter_mut()
            .find(|(name, _)| name == "controller.quorum.voters");
        voters.expect("a list of voters").1 = Some("3009@c9:9093".to_owned());
    }
    let cure = &health(&snapshot).actions[0];
    assert_eq!(
        (cure.id, cure.cautions[0].id),
        ("restore-dynamic-settings", "follow-gate-first")
    );
    assert!(cure.precondition().is_some());
    snapshot.expected.accepted = [Waiver::Id("dynamic-settings-kept")].into();
    assert_ne!(restart(&[Broker(1)], &snapshot).verdict, Verdict::Complete);
}

#[tokio::test(start_paused = true)]
async fn unread_settings_keep_the_restart_closed() {
    let mut snapshot = snapshot("finalized", &[]).await;
    broker(&mut snapshot, 2).for_each(|node| node.configs.result = Err(Error::new(ErrorKind::TimedOut, "no answer")));
    assert_eq!(restart(&[Broker(2)], &snapshot).verdict, Verdict::Unknown);
}

#[tokio::test(start_paused = true)]
async fn topics_that_need_more_brokers_are_warnings() {
    let mut snapshot = snapshot("finalized", &[]).await;
    for node in nodes(&mut snapshot, NodeKind::Broker) {
        set(node, "offsets.topic.replication.factor", "4", STATIC_BROKER_CONFIG);
        set(
            node,
            "transaction.state.log.replication.factor",
            "5",
            STATIC_BROKER_CONFIG,
        );
        set(node, "transaction.state.log.min.isr", "4", STATIC_BROKER_CONFIG);
    }
    assert_eq!(
        warnings(&health(&snapshot), "too-few-brokers"),
        [""; 0],
        "both topics exist"
    );
    for node in nodes(&mut snapshot, NodeKind::Broker) {
        node.missing_topics.result = Ok(vec!["__consumer_offsets".into(), "__transaction_state".into()]);
    }
    for node in nodes(&mut snapshot, NodeKind::Controller) {
        set(node, "default.replication.factor", "4", STATIC_BROKER_CONFIG);
    }
    let cures = [
        "set offsets.topic.replication.factor=3.",
        "set transaction.state.log.replication.factor=3 and transaction.state.log.min.isr=3.",
        "set default.replication.factor=3 on controllers 3001",
    ];
    for report in [health(&snapshot), node_health(Broker(1), &snapshot)] {
        assert_eq!(report.verdict, Verdict::Complete);
        let texts = warnings(&report, "too-few-brokers");
        assert!(
            texts.len() == 3 && texts.iter().zip(cures).all(|(text, cure)| text.contains(cure)),
            "{texts:?}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn one_address_of_two_brokers_is_a_warning() {
    let mut snapshot = snapshot("finalized", &[]).await;
    for (id, outside) in [(1, "a"), (2, "a"), (3, "c")] {
        let listeners = format!("IN://:9092,OUT://{outside}.example:9094");
        broker(&mut snapshot, id).for_each(|node| set(node, "advertised.listeners", &listeners, STATIC_BROKER_CONFIG));
    }
    let expected = "Brokers 1 and 2 advertise the same address, OUT://a.example:9094. Correct advertised.listeners.";
    assert_eq!(warnings(&health(&snapshot), "same-advertised-address"), [expected]);
}

#[tokio::test(start_paused = true)]
async fn removed_settings_of_topics_close_the_upgrade() {
    let mut snapshot = snapshot("finalized", &[]).await;
    let settings = [
        ("audit", "message.format.version", "3.0-IV1"),
        ("audit", "message.downconversion.enable", "true"),
        ("orders", "message.timestamp.difference.max.ms", "60000"),
        ("orders", "message.timestamp.before.max.ms", "5000"),
        ("$(reboot)", "message.format.version", "3.0-IV1"),
    ];
    let settings = settings.map(|(topic, name, value)| TopicSetting {
        topic: topic.into(),
        name: name.into(),
        value: value.into(),
    });
    for responses in nodes(&mut snapshot, NodeKind::Broker).flat_map(|node| &mut node.upgrade) {
        responses
            .topic_settings
            .result
            .iter_mut()
            .for_each(|known| known.extend(settings.clone()));
    }
    let report = upgrade_to("4.0", &snapshot);
    assert_eq!(
        (report.verdict, problems(&report)),
        (Verdict::Blocked, vec!["topic-settings-known"])
    );
    let lines = report.actions[0].command_lines();
    let commands = lines.iter().filter_map(|it| Some(it.split_once("--entity-name ")?.1));
    let expected = [
        "audit --delete-config message.format.version,message.downconversion.enable",
        "orders --add-config message.timestamp.after.max.ms=60000 --delete-config message.timestamp.difference.max.ms",
    ];
    assert_eq!(commands.collect::<Vec<_>>(), expected);
}

#[tokio::test(start_paused = true)]
async fn plugins_are_named_before_the_upgrade() {
    let mut snapshot = snapshot("finalized", &[]).await;
    assert_eq!(warnings(&upgrade_to("4.0", &snapshot), "third-party-plugins"), [""; 0]);
    for node in broker(&mut snapshot, 2) {
        let reporters = "example.OldReporter, org.apache.kafka.common.metrics.JmxReporter";
        set(node, "metric.reporters", reporters, STATIC_BROKER_CONFIG);
        set(
            node,
            "remote.log.storage.manager.class.path",
            "/opt/storage.jar",
            STATIC_BROKER_CONFIG,
        );
    }
    let expected = "The class example.OldReporter isn't part of Kafka. Install a version for Kafka 4.0 on broker 2.";
    assert_eq!(
        warnings(&upgrade_to("4.0", &snapshot), "third-party-plugins"),
        [expected]
    );
}

#[tokio::test(start_paused = true)]
async fn old_zookeeper_is_named_before_the_upgrade() {
    let mut snapshot = snapshot("nothing-begun", &[]).await;
    for node in nodes(&mut snapshot, NodeKind::Broker) {
        limit_node(node, &OF_2_8);
        set(node, "inter.broker.protocol.version", "2.8", STATIC_BROKER_CONFIG);
    }
    assert_eq!(warnings(&upgrade_to("3.9", &snapshot), "old-zookeeper"), [""; 0]);
    for responses in nodes(&mut snapshot, NodeKind::Broker).flat_map(|node| &mut node.upgrade) {
        responses
            .zookeeper_has_config
            .result
            .iter_mut()
            .for_each(|has_config| *has_config = false);
    }
    let report = upgrade_to("3.9", &snapshot);
    assert_eq!(
        (report.verdict, warnings(&report, "old-zookeeper").len()),
        (Verdict::Complete, 1)
    );
}
