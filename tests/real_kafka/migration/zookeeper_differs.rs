//! Everyday changes that make ZooKeeper differ from KRaft. Each is named before it does harm, and the advice ends it.

use std::collections::BTreeSet;
use std::fs;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, sleep};
use std::time::Duration;

use serde_json::{Value, json};
use support::secrets;

use crate::harness::advice::run_commands;
use crate::harness::answers::with_flags;
use crate::harness::answers::{asked, ids};
use crate::harness::ask::content::{GROUP, OF_BROKER, OF_SUBSCRIPTION, add_partitions, deny_prefix, set, set_quota};
use crate::harness::ask::{self, DESCRIBE, TOPIC};
use crate::harness::binary::Snapshot;
use crate::harness::cluster::{Cluster, SMALLEST, Shape};
use crate::harness::distribution::Distribution;
use crate::harness::node::{BrokerMode, ControllerMode, ZOOKEEPER};
use crate::harness::operator;
use crate::harness::polling::eventually;
use crate::harness::record::Recordings;
use crate::harness::tools;
use crate::{KAFKA, MIGRATION};

const RECORDINGS: Recordings = Recordings {
    version: KAFKA,
    series: "content",
};
const CONTROLLER: i32 = 3001;
const RATE: &str = "producer_byte_rate";
const PATIENCE: Duration = Duration::from_mins(3);

struct Soak {
    kafka: Distribution,
    cluster: Cluster,
    /// A snapshot from before the migration.
    before: String,
}

impl Soak {
    /// Creates every kind of content on ZooKeeper, and returns with all brokers in migration mode.
    fn begin(brokers: i32) -> Self {
        let kafka = Distribution::fetch(KAFKA);
        let cluster = Cluster::start(
            &kafka,
            Shape {
                brokers,
                authorizer: true,
                ..SMALLEST
            },
        );
        let before = cluster.folder().join("before.json").display().to_string();
        let mut soak = Self { kafka, cluster, before };
        soak.create_content(i16::try_from(brokers).expect("a few brokers"));
        asked(&soak.cluster, &["status", "--snapshot", &soak.before]);
        secrets::search("the snapshot", &fs::read(&soak.before).expect("a snapshot"));
        soak.cluster.provision_controllers();
        soak.cluster.restart_brokers(BrokerMode::Migration);
        soak.cluster.await_state(MIGRATION);
        soak
    }

    fn create_content(&self, replicas: i16) {
        let broker = self.cluster.any_broker();
        let controller = self
            .cluster
            .endpoint(ask::metadata(broker).expect("metadata").controller_id.0);
        for topic in ["jobs", "sparse"] {
            ask::create_topic(controller, topic, 2, replicas).expect("a topic");
        }
        set(broker, TOPIC, "jobs", "retention.ms", "86400000");
        set(broker, OF_BROKER, "", "log.retention.ms", "604799999");
        set(broker, OF_BROKER, "", "plugin.pin", "hushhush");
        let etl = ("client-id", Some("etl"));
        let app = ("user", Some("CN=app 1,O=x+y"));
        for entity in [
            &[etl][..],
            &[("client-id", Some("batch"))],
            &[("user", None)],
            &[app],
            &[app, etl],
        ] {
            set_quota(broker, entity, RATE, Some(50_000_000.0));
        }
        set_quota(broker, &[app], "request_percentage", Some(12.5));
        set_quota(
            broker,
            &[("ip", Some("192.0.2.7"))],
            "connection_creation_rate",
            Some(100.0),
        );
        ask::allow(broker, "User:app", GROUP, "billing", DESCRIBE).expect("an ACL");
        deny_prefix(broker, "User:guest", "192.0.2.7", "team-");
        let user = "--entity-type users --entity-name app@corp --add-config SCRAM-SHA-512=[password=hushhush]";
        self.run(&format!("kafka-configs.sh --bootstrap-server {broker} --alter {user}"));
    }

    fn run(&self, line: &str) {
        tools::run(&self.kafka, &self.cluster, line);
    }

    /// Gives the id at the end of the question its code, if the answer prints one.
    fn with_code(&self, question: &str) -> String {
        let code = question.split_once("--accept ").and_then(|(_, id)| {
            let answer = self.ask_as_typed(question).to_string();
            let (_, rest) = answer.split_once(&format!("\"{id}:"))?;
            Some(format!(":{}", rest.split('"').next()?))
        });
        question.to_owned() + &code.unwrap_or_default()
    }

    fn ask(&self, question: &str) -> Value {
        self.ask_as_typed(&self.with_code(question))
    }

    fn ask_as_typed(&self, question: &str) -> Value {
        let output = asked(
            &self.cluster,
            &question.split(' ').chain(["-o", "json"]).collect::<Vec<_>>(),
        );
        secrets::search(question, &output.stdout);
        let answer: Value = serde_json::from_slice(&output.stdout).expect("one document");
        println!(
            "{question}: {} {} {}",
            answer["exit_code"], answer["summary"], answer["comparisons"]
        );
        answer
    }

    fn until(&self, question: &str, is_right: impl Fn(&Value) -> bool) -> Value {
        eventually(PATIENCE, || {
            let answer = self.ask(question);
            if is_right(&answer) {
                Ok(answer)
            } else {
                operator::repair_epochs(self.cluster.lab(), &answer);
                Err(format!("{question}: {answer:#}"))
            }
        })
    }

    /// Waits until the answer has this exit code, and a problem or warning with this id that contains the text.
    fn expect(&self, question: &str, code: i32, id: &str, text: &str) -> Value {
        self.until(question, |answer| {
            let notes = ["problems", "warnings"]
                .into_iter()
                .flat_map(|key| answer[key].as_array().expect("a list"));
            let mut messages = notes
                .filter(|it| it["id"] == id)
                .map(|it| it["message"].as_str().expect("a text"));
            answer["exit_code"] == code && messages.any(|message| message.contains(text))
        })
    }

    /// Like `expect` for `gate rollback`, and records the situation.
    fn expect_recorded(&self, name: &str, code: i32, id: &str, text: &str) -> Value {
        let snapshot = Snapshot::new();
        let answer = self.expect(&format!("gate rollback {}", snapshot.flag()), code, id, text);
        RECORDINGS.keep(&snapshot, name);
        answer
    }

    fn await_equal(&self) -> Value {
        self.until("gate rollback", |answer| {
            answer["exit_code"] == 0 && differences(answer).is_empty()
        })
    }

    fn elect(&mut self) {
        self.cluster.restart_controller(CONTROLLER, ControllerMode::Flagged);
    }

    /// Takes the first action of the answer, which must be this one.
    fn follow(&mut self, answer: &Value, id: &str) {
        let action = &answer["next_actions"][0];
        assert_eq!(action["id"], id, "{answer:#}");
        if id == "restart-leader" {
            assert_eq!(action["nodes"], json!(["controller/3001"]));
            self.until("gate restart 3001", |answer| answer["exit_code"] == 0);
            self.elect();
        } else {
            run_commands(&self.kafka, &self.cluster, action);
        }
    }

    /// The active controller fails before ZooKeeper is back.
    fn without_zookeeper(&mut self, change: impl FnOnce(&Cluster)) {
        self.cluster.stop(ZOOKEEPER);
        change(&self.cluster);
        sleep(Duration::from_secs(2));
        self.cluster.kill(CONTROLLER);
        self.cluster.start_again(ZOOKEEPER);
        self.cluster.start_again(CONTROLLER);
    }

    /// What Kafka's own tools list, without leaders and in-sync replicas.
    fn listed(&self) -> BTreeSet<String> {
        let server = format!("--bootstrap-server {}", self.cluster.any_broker());
        let configs = format!("kafka-configs.sh {server} --describe --entity-type");
        let commands = [
            format!("kafka-topics.sh {server} --describe | sed -E 's/(Leader|Isr|Elr|LastKnownElr): [^\t]*//g'"),
            format!("kafka-acls.sh {server} --list"),
            format!("{configs} brokers --entity-default | grep -o '^  [^ ]*'"),
            format!("{configs} clients"),
            format!("{configs} users"),
            format!("{configs} users --entity-type clients"),
            format!("{configs} ips"),
        ];
        let file = self.cluster.folder().join("listed.txt");
        fs::write(&file, "").expect("an empty file");
        for command in commands {
            self.run(&format!("{command} >>{}", file.display()));
        }
        // The order of the values in a line isn't stable.
        let sorted = |line: &str| Vec::from_iter(line.split([' ', ',', '\t']).collect::<BTreeSet<_>>()).join(" ");
        fs::read_to_string(file)
            .expect("the output")
            .lines()
            .map(sorted)
            .collect()
    }
}

/// Of the last comparison.
fn differences(answer: &Value) -> Vec<String> {
    let comparison = &answer["comparisons"][0];
    assert!(
        answer["exit_code"] != 0 || comparison["compared"].is_object(),
        "{answer:#}"
    );
    let text = |it: &Value| format!("{} {}", it["state"], it["item"]).replace('"', "");
    comparison["differences"]
        .as_array()
        .into_iter()
        .flatten()
        .map(text)
        .collect()
}

#[test]
fn lost_writes_and_unstorable_metadata_are_named_and_cured() {
    let mut soak = Soak::begin(1);
    let broker = soak.cluster.any_broker();
    soak.await_equal();
    assert!(
        soak.cluster
            .zookeeper()
            .delete("/kafka-acl/Group/billing")
            .expect("a response")
    );
    let acl = "ACL Allow User:app Describe on Group billing";
    soak.expect("gate brokers-migrated", 2, "same-access", acl);
    soak.expect(
        "gate brokers-migrated --accept same-access",
        0,
        "zookeeper-brokers-miss",
        acl,
    );
    ask::allow(broker, "User:app", GROUP, "team/app", DESCRIBE).expect("an ACL");
    soak.expect(
        "gate restart 3001 --accept same-access",
        1,
        "may-restart",
        "can't store ACL Allow User:app Describe on Group team/app",
    );
    let answer = soak.expect("status", 1, "zookeeper-can-store", "team/app");
    soak.follow(&answer, "delete-unstorable");
    // Nothing shows that the ACL was lost, and not revoked.
    soak.expect("gate restart 3001", 2, "same-access", acl);
    soak.until("gate restart 3001 --accept same-access", |answer| {
        answer["exit_code"] == 0
    });
    soak.cluster.restart_brokers(BrokerMode::Kraft);

    // The repair of the lost ACL needs an election, which would stop all writes now.
    ask::allow(broker, "User:app", GROUP, "team/app", DESCRIBE).expect("an ACL");
    set(broker, OF_SUBSCRIPTION, "all", "interval.ms", "60000");
    let answer = soak.expect(
        "status",
        1,
        "zookeeper-can-store",
        "team/app, client metrics subscription all",
    );
    soak.expect_recorded("01 unstorable", 2, "zookeeper-can-store", "team/app");
    soak.expect("gate finalized", 0, "unstorable-metadata", "team/app");
    soak.elect();
    let stopped = soak.expect("status", 1, "zookeeper-gets-changes", "no longer write");
    assert_eq!(ids(&stopped["next_actions"]), ["delete-unstorable"]);
    assert_eq!(
        stopped["next_actions"][0]["commands"],
        answer["next_actions"][0]["commands"]
    );
    soak.follow(&stopped, "delete-unstorable");
    let answer = soak.await_equal();
    let counts = json!({
        "topics": 2, "topic_settings": 1, "broker_settings": 2, "acls": 2, "client_quotas": 3, "user_quotas": 4,
        "scram_users": 1,
    });
    assert_eq!(answer["comparisons"][0]["compared"], counts);
    assert_eq!(
        differences(&soak.until(&format!("status --since {}", soak.before), |it| it["exit_code"] == 0)),
        [""; 0]
    );

    set_quota(broker, &[("client-id", Some("batch"))], RATE, None);
    let quota = "quota producer_byte_rate of client id batch";
    let entry =
        r#"{"version":1,"acls":[{"principal":"User:new","permissionType":"Allow","operation":"Read","host":"*"}]}"#;
    soak.run(&format!(
        "zookeeper-shell.sh {} create /kafka-acl/Group/old '{entry}'",
        soak.cluster.zookeeper().server
    ));
    soak.expect_recorded("02 only in ZooKeeper", 2, "same-access", "User:new");
    soak.expect("gate rollback --accept same-access", 0, "deleted-comes-back", quota);
    soak.expect(
        "gate finalized",
        0,
        "only-in-zookeeper",
        "ACL Allow User:new Read on Group old",
    );
    ask::allow(broker, "User:new", GROUP, "old", 3).expect("the ACL, through a broker");
    soak.elect();
    soak.await_equal();

    set(broker, TOPIC, "jobs", "retention.ms", "1");
    let since = soak.until(&format!("status --since {}", soak.before), |answer| {
        answer["exit_code"] == 0
    });
    assert_eq!(
        differences(&since),
        [
            "different setting retention.ms of topic jobs",
            "extra ACL Allow User:new Read on Group old",
            &format!("missing {quota}")
        ]
    );
    assert_eq!(since["comparisons"][1]["with"], "zookeeper");
}

#[test]
#[ignore = "runs in the release tier, because the recordings cover it"]
fn topics_that_an_outage_loses_are_repaired_before_the_rollback() {
    let mut soak = Soak::begin(2);
    soak.cluster.restart_brokers(BrokerMode::Kraft);
    let broker = soak.cluster.any_broker();

    // The first topic blocks the controller's writes, so that the next controller must write the rest.
    soak.without_zookeeper(|_| {
        ask::create_topic(broker, "first", 1, 2).expect("a topic");
        sleep(Duration::from_secs(1));
        add_partitions(broker, "sparse", 4);
    });
    soak.expect_recorded(
        "03 partitions without znodes",
        2,
        "zookeeper-has-partitions",
        "topic sparse",
    );
    soak.until("gate finalized", |answer| answer["exit_code"] == 0);
    let answer = soak.expect("status", 1, "zookeeper-has-partitions", "topic sparse");
    soak.follow(&answer, "create-partition-znodes");
    soak.await_equal();

    soak.without_zookeeper(|_| {
        ask::create_topic(broker, "second", 1, 2).expect("a topic");
        sleep(Duration::from_secs(1));
        ask::delete_topic(broker, "jobs").expect("a deletion");
        sleep(Duration::from_secs(1));
        ask::create_topic(broker, "jobs", 2, 2).expect("a topic");
    });
    soak.until("status", |answer| answer["exit_code"] == 0);
    let answer = soak.expect_recorded("04 topic missing", 2, "zookeeper-has-content", "(topic jobs)");
    assert_eq!(soak.ask("wait gate rollback -t 1m")["exit_code"], 2);
    soak.follow(&answer, "restart-leader");
    // A controller that reads the log in one piece keeps the settings of the deleted topic, and writes them to
    // ZooKeeper. Then the next controller creates the topic, but fails on this znode, and needs another restart.
    let rollback = "gate rollback --accept same-retention";
    let answer = soak.until(rollback, |answer| answer["exit_code"] == 0 || answer["exit_code"] == 2);
    if answer["exit_code"] == 2 {
        soak.follow(&answer, "restart-leader");
        // Until then, the first write of the new controller would include the next change.
        soak.until(rollback, |answer| answer["exit_code"] == 0);
    }

    set_quota(broker, &[("client-id", Some("batch"))], RATE, None);
    let named = differences(&soak.expect(rollback, 0, "deleted-comes-back", "client id batch"));
    let has_old_setting = named.contains(&"extra setting retention.ms of topic jobs".to_owned());
    assert_eq!(named.len(), 1 + usize::from(has_old_setting), "{named:?}");
    let before = soak.listed();
    let rollback = &soak.with_code(rollback);
    while let Some(answer) = operator::await_open(soak.cluster.lab(), &with_flags(&soak.cluster, rollback)) {
        soak.cluster.perform(&answer["next_actions"][0]);
    }
    let after = soak.listed();
    let is_old_setting = |line: &&String| has_old_setting && line.contains("Configs:") && line.contains(" jobs");
    let changed: Vec<_> = before
        .symmetric_difference(&after)
        .filter(|line| !is_old_setting(line))
        .collect();
    assert!(
        before.len() > 20 && matches!(changed[..], [line] if line.contains("'batch'")),
        "{changed:#?}\n{before:#?}"
    );
}

#[test]
#[ignore = "runs in the release tier, because it takes minutes"]
fn busy_cluster_shows_no_difference() {
    let mut soak = Soak::begin(1);
    soak.cluster.restart_brokers(BrokerMode::Kraft);
    soak.await_equal();
    let broker = soak.cluster.any_broker();
    let is_over = AtomicBool::new(false);
    let (answers, rounds) = thread::scope(|scope| {
        let changes = scope.spawn(|| {
            let round = |number: &u32| {
                ask::create_topic_with(broker, "busy", 2, 1, Some(1)).expect("a topic");
                set(
                    broker,
                    TOPIC,
                    "jobs",
                    "retention.ms",
                    &(86_400_000 + number % 2).to_string(),
                );
                set_quota(
                    broker,
                    &[("user", Some("busy"))],
                    RATE,
                    number.is_multiple_of(2).then_some(1_000.0),
                );
                ask::delete_topic(broker, "busy").expect("a deletion");
            };
            (0..)
                .take_while(|_| !is_over.load(Ordering::Relaxed))
                .inspect(round)
                .count()
        });
        let answers: Vec<_> = (0..50)
            .map(|_| asked(&soak.cluster, &["gate", "rollback", "-o", "json"]))
            .collect();
        is_over.store(true, Ordering::Relaxed);
        (answers, changes.join().expect("the changes succeed"))
    });
    println!("{rounds} topics were created and deleted");
    assert!(rounds >= 50, "only {rounds} topics were created");
    for output in answers {
        let answer: Value = serde_json::from_slice(&output.stdout).expect("one document");
        let comparison = &answer["comparisons"][0];
        assert_eq!(comparison["differences"], json!([]), "{answer:#}");
        assert_eq!(
            comparison["not_compared"],
            json!(["the values of secrets"]),
            "{answer:#}"
        );
    }
}
