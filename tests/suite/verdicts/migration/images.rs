//! The variables of a container next to the settings of its running node: the image, keystores and logins.

use std::collections::BTreeMap;

use kraft_check::facts::subject::Subject::{self, Broker, Controller};
use kraft_check::kafka::model::ReportedSetting;
use kraft_check::kafka::server_properties::ServerProperties;
use kraft_check::kafka::server_properties::image::Image;
use kraft_check::kafka::server_properties::image_choice::Basis;
use kraft_check::probe::snapshot::trial::{Trait, Trial};
use kraft_check::probe::snapshot::{Snapshot, Waiver};
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::report::{Report, Verdict};
use support::answers::probe_response;

use super::gates::snapshot as in_phase;
use super::logins::with_sasl;
use crate::harness::gates::gate;

const BROKER: &str = "broker.id=1\nlisteners=PLAINTEXT://0.0.0.0:9092\nadvertised.listeners=PLAINTEXT://b1:9092\n\
    zookeeper.connect=zk:2181\nlog.dirs=/bitnami/kafka/data\n";
const CONTROLLER: &str = "process.roles=controller\nnode.id=3001\nlisteners=CONTROLLER://c1:9093\nlog.dirs=/data\n\
    zookeeper.connect=zk:2181\ndefault.replication.factor=3\nmin.insync.replicas=2\n";
const QUORUM: &str = "controller.listener.names=CONTROLLER\n\
    controller.quorum.voters=3001@c1:9093,3002@c2:9093,3003@c3:9093\n\
    listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT\n";
const FLAG: &str = "zookeeper.metadata.migration.enable=true\n";
const SASL: &str = "listener.security.protocol.map=PLAINTEXT:SASL_SSL,CONTROLLER:SASL_SSL\n\
    sasl.enabled.mechanisms=PLAIN\ninter.broker.listener.name=PLAINTEXT\nsasl.mechanism.inter.broker.protocol=PLAIN\n\
    sasl.mechanism.controller.protocol=PLAIN\n";
const ADDED_BY_BITNAMI: &str = "sasl.enabled.mechanisms=PLAIN\nlog.retention.check.interval.ms=300000\n\
    num.network.threads=3\nsocket.send.buffer.bytes=102400\nnum.partitions=1\n";

fn variables(prefix: &str, parts: &[&str]) -> String {
    let pairs = parts
        .iter()
        .flat_map(|it| it.lines())
        .filter_map(|line| line.split_once('='));
    let lines = pairs.map(|(name, value)| format!("{prefix}{}={value}\n", name.to_uppercase().replace('.', "_")));
    lines.collect::<Vec<_>>().concat()
}

fn reported(parts: &[&str]) -> Vec<ReportedSetting> {
    let properties = ServerProperties::parse(parts.concat().into())
        .expect("a file")
        .properties();
    properties
        .into_iter()
        .map(|(name, value)| ReportedSetting {
            name,
            is_in_file: true,
            in_file: Some(value),
            ..ReportedSetting::default()
        })
        .collect()
}

fn read(file: &str, running: &[&str], is_running: bool) -> ServerProperties {
    ServerProperties::parse(file.into())
        .and_then(|it| it.for_node(&reported(running), is_running))
        .expect("a file")
}

/// Asks the gate of a stage from another host. `running` has the properties with which the node has started.
fn ask(snapshot: &Snapshot, stage: usize, node: Subject, running: &[&str], file: &str) -> Report {
    let is_running = !running.is_empty();
    let file = read(file, running, is_running).started_with(&[], BTreeMap::new());
    let trial = Trial {
        id: node.id().expect("an id"),
        settings: file.settings(|_| false),
        container: file.container(),
        traits: file.container().map(|_| Trait::Container).into_iter().collect(),
        reported: probe_response(Ok(reported(running))),
        is_running,
        ..Trial::default()
    };
    let mut snapshot = snapshot.clone();
    snapshot.probes.last_mut().expect("a probe").trial = Some(Box::new(trial));
    gate(STAGES[stage], Some(node), &snapshot)
}

#[track_caller]
fn assert_open(report: &Report) {
    assert_eq!(report.verdict, Verdict::Complete, "{:#?}", report.problems);
}

#[track_caller]
fn assert_closed(report: &Report, verdict: Verdict, words: &str) {
    let problems = format!("{:?}", report.problems);
    assert!(
        report.verdict == verdict && problems.contains(words),
        "{:?}: {problems}",
        report.verdict
    );
}

fn cluster_id(snapshot: &Snapshot) -> String {
    gate(STAGES[0], None, snapshot).cluster_id.expect("an id")
}

#[test]
fn running_node_shows_the_image() {
    let plain = variables("KAFKA_", &[BROKER]);
    let prefixed = variables("KAFKA_CFG_", &[BROKER]);
    let stray = format!("{plain}KAFKA_CFG_NUM_PARTITIONS=1");
    let tuned = variables("KAFKA_", &[BROKER, ADDED_BY_BITNAMI]);
    for (file, added, is_running, expected) in [
        (&plain, ADDED_BY_BITNAMI, true, (Image::Bitnami, Basis::RunningNode)),
        (&plain, ADDED_BY_BITNAMI, false, (Image::Bitnami, Basis::OtherBroker)),
        (&stray, ADDED_BY_BITNAMI, true, (Image::Bitnami, Basis::RunningNode)),
        (
            &stray,
            "cfg.num.partitions=1",
            true,
            (Image::Confluent, Basis::RunningNode),
        ),
        (&tuned, ADDED_BY_BITNAMI, true, (Image::Confluent, Basis::RunningNode)),
        (&prefixed, "", false, (Image::Bitnami, Basis::Names)),
    ] {
        let container = read(file, &[BROKER, added], is_running).container().expect("variables");
        assert_eq!((container.image, container.basis), expected, "{file}");
    }
}

#[tokio::test(start_paused = true)]
async fn variables_of_another_image_close_the_gate() {
    let mut snapshot = in_phase("quorum-up").await;
    let [plain, prefixed] = ["KAFKA_", "KAFKA_CFG_"].map(|prefix| variables(prefix, &[BROKER, QUORUM, FLAG]));
    let ignored = ask(&snapshot, 1, Broker(1), &[BROKER, ADDED_BY_BITNAMI], &plain);
    assert_closed(
        &ignored,
        Verdict::Blocked,
        "KAFKA_CFG_ZOOKEEPER_METADATA_MIGRATION_ENABLE must be true",
    );
    assert_closed(
        &ask(&snapshot, 1, Broker(1), &[BROKER], &prefixed),
        Verdict::Blocked,
        "the running node lacks",
    );
    let moved = prefixed + "# kraft-check image: bitnami";
    assert_closed(
        &ask(&snapshot, 1, Broker(1), &[BROKER], &moved),
        Verdict::Unknown,
        "has another image",
    );
    snapshot.expected.accepted.extend([Waiver::Id("file-fits-step")]);
    assert_open(&ask(&snapshot, 1, Broker(1), &[BROKER], &moved));
}

#[tokio::test(start_paused = true)]
async fn options_of_the_jvm_arent_reported_as_gone() {
    let file = variables("KAFKA_", &[BROKER, QUORUM, FLAG, "heap.opts=-Xmx1g"]);
    let running = [BROKER, "heap.opts=-Xmx1g\nbroker.rack=a"];
    let warnings = format!(
        "{:?}",
        ask(&in_phase("quorum-up").await, 1, Broker(1), &running, &file).warnings
    );
    assert!(
        warnings.contains("KAFKA_BROKER_RACK is gone") && !warnings.contains("heap"),
        "{warnings}"
    );
}

#[tokio::test(start_paused = true)]
async fn controller_with_tls_needs_stores_that_reach_kafka() {
    const KEYSTORE: &str = "ssl.keystore.location=/k\nssl.keystore.password=p\n";
    const OF_BROKER: &str = "ssl.keystore.filename=k\nssl.keystore.credentials=p\nssl.truststore.filename=t\n";
    let snapshot = in_phase("nothing-begun").await;
    let properties = [CONTROLLER, QUORUM, FLAG]
        .concat()
        .replace("CONTROLLER:PLAINTEXT", "CONTROLLER:SSL");
    let provision = |file: &str| ask(&snapshot, 0, Controller(3001), &[], file);
    let with = |lines: &str| {
        format!(
            "{}CLUSTER_ID={}",
            variables("KAFKA_", &[&properties, lines]),
            cluster_id(&snapshot)
        )
    };
    for (file, name) in [
        (properties.clone(), "ssl.keystore.location"),
        (with(""), "KAFKA_SSL_KEYSTORE_LOCATION"),
        (with(OF_BROKER), "KAFKA_SSL_KEYSTORE_LOCATION"),
        (with("ssl.keystore.location=/k"), "KAFKA_SSL_KEYSTORE_PASSWORD"),
        (with(&[OF_BROKER, KEYSTORE].concat()), "KAFKA_SSL_TRUSTSTORE_LOCATION"),
    ] {
        assert_closed(&provision(&file), Verdict::Blocked, &format!("{name} is missing"));
    }
    assert_open(&provision(&with(KEYSTORE)));
    assert_open(&provision(&format!("{properties}{KEYSTORE}")));
}

#[tokio::test(start_paused = true)]
async fn zookeeper_broker_needs_a_keystore_unless_it_runs_with_a_dynamic_one() {
    const TLS: &str = "listeners=PLAINTEXT://0.0.0.0:9092,SSL://:9094\nlog.dirs=/var/lib/kafka\n\
        listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL\n";
    let snapshot = in_phase("quorum-up").await;
    let file = [BROKER, QUORUM, FLAG, TLS].concat();
    let after = |running| ask(&snapshot, 1, Broker(1), running, &file);
    assert_closed(
        &after(&[BROKER, "log.dirs=/var/lib/kafka"]),
        Verdict::Blocked,
        "ssl.keystore.location is missing",
    );
    assert_closed(&after(&[]), Verdict::Unknown, "ssl.keystore.location is missing");
    assert_open(&after(&[BROKER, TLS]));
}

#[tokio::test(start_paused = true)]
async fn bitnami_derives_the_logins_of_the_next_step() {
    let running = [
        BROKER,
        SASL,
        ADDED_BY_BITNAMI,
        "listener.name.plaintext.plain.sasl.jaas.config=login",
    ];
    for (phase, stage, node, own, running, password) in [
        (
            "nothing-begun",
            0,
            Controller(3001),
            CONTROLLER,
            &[][..],
            "KAFKA_INTER_BROKER_PASSWORD",
        ),
        ("quorum-up", 1, Broker(1), BROKER, &running, "KAFKA_CONTROLLER_PASSWORD"),
    ] {
        let mut snapshot = with_sasl(phase).await;
        let file = variables("KAFKA_CFG_", &[own, QUORUM, FLAG, SASL]);
        let file = format!("{file}KAFKA_KRAFT_CLUSTER_ID={}\n", cluster_id(&snapshot));
        assert_open(&ask(
            &snapshot,
            stage,
            node,
            running,
            &format!("{file}{password}=secret"),
        ));
        assert_closed(&ask(&snapshot, stage, node, running, &file), Verdict::Unknown, password);
        snapshot.expected.accepted.extend([Waiver::Id("node-has-logins")]);
        assert_open(&ask(&snapshot, stage, node, running, &file));
    }
}

#[tokio::test(start_paused = true)]
async fn bitnami_reads_the_cluster_id_from_the_disk_and_refuses_a_leftover_zookeeper() {
    for (phase, stage, node, own, added) in [
        (
            "metadata-copied",
            2,
            Broker(1),
            BROKER,
            "process.roles=broker\nnode.id=1",
        ),
        ("broker-3-on-kraft", 3, Controller(3001), CONTROLLER, ""),
    ] {
        let snapshot = in_phase(phase).await;
        let own = own.replace("=/data", "=/bitnami/kafka/data");
        let running = [&own, QUORUM, FLAG, ADDED_BY_BITNAMI];
        let file = variables("KAFKA_CFG_", &[&own, QUORUM, added]);
        let refused = ask(&snapshot, stage, node, &running, &file);
        assert_closed(
            &refused,
            Verdict::Blocked,
            "KAFKA_CFG_ZOOKEEPER_CONNECT must be removed",
        );
        let corrected = ask(&snapshot, stage, node, &running, &file.replace("zk:2181", ""));
        assert_eq!(
            corrected.reach.file.and_then(|it| it.fits),
            Some(true),
            "{:#?}",
            corrected.problems
        );
    }
}

#[tokio::test(start_paused = true)]
async fn default_scram_user_of_a_bitnami_controller_is_a_warning() {
    let snapshot = with_sasl("nothing-begun").await;
    let with_plain = variables("KAFKA_CFG_", &[CONTROLLER, QUORUM, FLAG, SASL]);
    let with_defaults = with_plain.replace("KAFKA_CFG_SASL_ENABLED_MECHANISMS=PLAIN\n", "");
    let with_password = format!("{with_defaults}KAFKA_CLIENT_PASSWORDS_FILE=/secret");
    for (file, warns) in [(with_defaults, true), (with_plain, false), (with_password, false)] {
        let warnings = format!("{:?}", ask(&snapshot, 0, Controller(3001), &[], &file).warnings);
        assert_eq!(warnings.contains("creates a SCRAM user"), warns, "{warnings}");
    }
}

/// Apache's image keeps the data in `/tmp`, and takes the same variables as Confluent's.
#[tokio::test(start_paused = true)]
async fn node_with_data_must_name_its_volume_unless_its_image_has_a_lasting_one() {
    let cluster = in_phase("metadata-copied").await;
    let on_kraft = "node.id=1\nprocess.roles=broker\nlisteners=PLAINTEXT://0.0.0.0:9092\n\
        advertised.listeners=PLAINTEXT://b1:9092\n";
    let running = BROKER.replace("/bitnami/kafka/data", "/var/lib/kafka/data");
    let cluster_id = gate(STAGES[2], None, &cluster).cluster_id;
    let cluster_id = format!("CLUSTER_ID={}\n", cluster_id.expect("an id"));
    for (comment, volume, is_safe) in [
        ("", "", false),
        ("# kraft-check image: apache\n", "", false),
        ("# kraft-check image: confluent\n", "", true),
        ("", "log.dirs=/var/lib/kafka/data", true),
    ] {
        let file = [comment, &cluster_id, &variables("KAFKA_", &[on_kraft, QUORUM, volume])].concat();
        let answer = ask(&cluster, 2, Broker(1), &[&running, QUORUM, FLAG], &file);
        let summary = answer.summary.to_string();
        assert_eq!(answer.verdict.is_yes(), is_safe, "{comment}: {summary}");
        assert!(is_safe || summary.contains("KAFKA_LOG_DIRS"), "{summary}");
    }
}
