//! Compares the rules for `--server-properties` with Kafka's parser, on random changes of working files.

use std::collections::BTreeMap;
use std::path::Path;

use fastrand::Rng;
use kraft_check::engine::gate::Arguments;
use kraft_check::facts::subject::Subject;
use kraft_check::kafka::server_properties::ServerProperties;
use kraft_check::probe::snapshot::trial::{SinceStart, Trial};
use kraft_check::probe::snapshot::{Depth, Expected, Probe, Snapshot};
use kraft_check::questions::{ask, restart};
use kraft_check::report::FindingStatus;
use support::mutations::{add_value, change, refusals};
use support::random::{cases, seed};

/// For each release. Only a slice tries more.
const FILES: u32 = 3_000;

const COMMON: &str = "log.dirs=/data/1,/data/2\nnum.io.threads=8\nlog.retention.hours=168\ncompression.type=producer\n\
    log.cleanup.policy=compact,delete\nreplica.fetch.wait.max.ms=9000\nmax.connections.per.ip.overrides=b2:100\n\
    listener.name.out.ssl.client.auth=required\nlistener.name.controller.ssl.client.auth=none\n\
    listener.name.in.num.network.threads=3\nlistener.name.in.plain.connections.max.reauth.ms=60000\n\
    listener.security.protocol.map=IN:PLAINTEXT,OUT:SSL,PLANE:PLAINTEXT,CONTROLLER:PLAINTEXT,SPARE:SSL\n";
const BROKER: &str = "listeners=IN://b1:9092,OUT://:9094,PLANE://b1:9095\ninter.broker.listener.name=IN\n\
    advertised.listeners=IN://b1:9092,OUT://b1.example:9094,PLANE://b1:9095\nearly.start.listeners=IN,PLANE\n";
const ZOOKEEPER: &str = "broker.id=1\nzookeeper.connect=zk1:2181,zk2:2181/kafka\ninter.broker.protocol.version=3.9\n\
    control.plane.listener.name=PLANE\n";
const STATIC: &str = "controller.listener.names=CONTROLLER,SPARE\ncontroller.quorum.voters=7@c1:9093,8@c2:9093\n";
const DYNAMIC: &str = "controller.listener.names=CONTROLLER\ncontroller.quorum.bootstrap.servers=c1:9093,c2:9093\n";

const WITH_ZOOKEEPER: [&[&str]; 2] = [
    &[BROKER, ZOOKEEPER],
    &[BROKER, ZOOKEEPER, STATIC, "zookeeper.metadata.migration.enable=true"],
];
const WITH_KRAFT: [&[&str]; 3] = [
    &[BROKER, DYNAMIC, "process.roles=broker\nnode.id=1"],
    &[
        STATIC,
        "process.roles=controller\nnode.id=7\nlisteners=CONTROLLER://:9093,SPARE://:9096",
    ],
    &[
        DYNAMIC,
        "process.roles=broker,controller\nnode.id=7\nlisteners=IN://c1:9092,CONTROLLER://c1:9093\n",
        "inter.broker.listener.name=IN",
    ],
];

#[test]
fn files_are_judged_as_by_kafka_3() {
    compare("3.9.2", &[&WITH_ZOOKEEPER[..], &WITH_KRAFT].concat());
}

#[test]
fn files_are_judged_as_by_kafka_4() {
    compare("4.4.0", &WITH_KRAFT);
}

#[test]
fn every_combination_of_ids_is_judged_as_by_kafka() {
    let choices: [(&str, &[&str]); 4] = [
        ("broker.id", &["-2", "-1", "1", "1001"]),
        ("node.id", &["-2", "-1", "1", "1001"]),
        ("broker.id.generation.enable", &["false"]),
        ("reserved.broker.max.id", &["2000"]),
    ];
    let mut files = Vec::from([WITH_ZOOKEEPER[0], WITH_ZOOKEEPER[1], WITH_KRAFT[0]].map(without_id));
    for (name, values) in choices {
        for file in files.clone() {
            files.extend(values.iter().map(|value| format!("{file}\n{name}={value}")));
        }
    }
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("files-with-ids");
    let by_kafka = refusals("3.9.2", &folder, files.iter().map(String::as_str));
    assert!(by_kafka.contains(&None), "Kafka accepts no file");
    for (file, refusal) in files.iter().zip(by_kafka) {
        let objection = objection(file, "3.9.2");
        assert_eq!(
            objection.is_some(),
            refusal.is_some(),
            "{file}\n{objection:?}\n{refusal:?}"
        );
    }
}

#[test]
fn advice_names_the_line_with_the_wrong_id() {
    for (lines, advice) in [
        ("broker.id=-2", "broker.id must be 1"),
        ("node.id=-2", "node.id must be 1"),
        ("broker.id=1\nnode.id=-1", "node.id must be 1, like broker.id"),
        ("broker.id=-1\nnode.id=1", "broker.id must be 1, like node.id"),
    ] {
        let objection = objection(&(without_id(WITH_ZOOKEEPER[0]) + lines), "3.9.2").expect(lines);
        assert!(objection.contains(advice), "{lines}: {objection}");
    }
}

fn without_id(parts: &[&str]) -> String {
    COMMON.to_owned() + &parts.concat().replace("broker.id=1", "").replace("node.id=1", "")
}

fn compare(version: &str, kinds: &[&[&str]]) {
    let mut chance = Rng::with_seed(seed());
    let mut files = BTreeMap::new();
    for good in kinds
        .iter()
        .cycle()
        .take(cases(FILES * 5).max(FILES) as usize)
        .map(|parts| COMMON.to_owned() + &parts.concat())
    {
        let (name, file) = if chance.u8(..3) == 0 {
            add_value(&good, &mut chance)
        } else {
            change(&good, &mut chance)
        };
        files.insert(file, name);
    }
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("files-{version}"));
    let by_kafka = refusals(version, &folder, files.keys().map(String::as_str));
    let mut missed = Vec::new();
    let mut stricter = Vec::new();
    for ((file, name), refusal) in files.iter().zip(&by_kafka) {
        match (objection(file, version), refusal) {
            (None, Some(error)) => missed.push(format!("{name}: {error}")),
            (Some(flaw), None) => stricter.push(format!("{name}: {flaw}")),
            _ => {}
        }
    }
    let accepted = by_kafka.iter().filter(|refusal| refusal.is_none()).count();
    assert!(
        (files.len() / 4..files.len() * 3 / 4).contains(&accepted),
        "Kafka accepts {accepted} of {}",
        files.len()
    );
    println!(
        "{version}: {} files, {accepted} accepted by Kafka, of which we refuse {stricter:#?}",
        files.len()
    );
    assert!(
        missed.is_empty(),
        "KRAFT_CHECK_TEST_SEED={}: only Kafka refuses {missed:#?}",
        seed()
    );
    // The parser also accepts some files with which the node exits later.
    assert!(
        stricter.len() * 50 <= accepted,
        "KRAFT_CHECK_TEST_SEED={}: {} are refused",
        seed(),
        stricter.len()
    );
}

/// No node responds, so only the lines decide.
fn objection(file: &str, version: &str) -> Option<String> {
    let settings = ServerProperties::parse(file.into()).expect("a file").settings(|_| true);
    let id = settings.id().unwrap_or(1);
    let since_start = Some(SinceStart {
        changed: settings.lines.iter().map(|line| line.name.clone()).collect(),
        ..SinceStart::default()
    });
    let trial = Some(Box::new(Trial {
        id,
        settings,
        since_start,
        ..Trial::default()
    }));
    let snapshot = Snapshot {
        probes: vec![Probe {
            trial,
            ..Probe::default()
        }],
        depth: Depth::Health,
        expected: Expected::default(),
        metric_names: Vec::new(),
    };
    let arguments = Arguments {
        nodes: vec![Subject::Broker(id)],
        to: version.parse().ok(),
        member: None,
    };
    let report = ask(&restart::GATE, &arguments, &snapshot);
    let finding = report
        .findings
        .into_iter()
        .find(|it| it.id == "file-is-valid")
        .expect("the check of the lines");
    (finding.status != FindingStatus::Pass).then_some(finding.text)
}
