//! CMAK and old tools write znodes in their own forms. No migration through open gates loses a record because of that.

use std::fs;

use serde_json::{Value, json};

use crate::KAFKA;
use crate::harness::answers::ids;
use crate::harness::ask;
use crate::harness::operator::await_dual_write;
use crate::harness::operator::{self, Action};
use crate::harness::polling::require;
use crate::harness::two_brokers::{BROKERS, CONTROLLER, TwoBrokers};
use crate::rollback::takeovers::{create_filled_topic, fill, has_records};

const NOTHING: [&str; 0] = [];
const PARCELS: &str = "parcels";

pub(crate) fn write_znode(cluster: &TwoBrokers, verb: &str, path: &str, data: &Value) {
    cluster.lab.paste(
        1,
        &format!("zookeeper-shell.sh {} {verb} {path} '{data}'", cluster.zookeeper),
    );
}

pub(crate) fn read_znode(cluster: &TwoBrokers, path: &str) -> Option<Value> {
    cluster
        .read_znode(path)
        .map(|data| serde_json::from_str(&data).expect("JSON"))
}

/// As CMAK does it. Returns the id that the znode had.
fn add_partition(cluster: &TwoBrokers, topic: &str) -> Value {
    let path = format!("/brokers/topics/{topic}");
    let mut former = read_znode(cluster, &path).expect("a topic");
    let count = former["partitions"].as_object().expect("partitions").len();
    former["partitions"][count.to_string()] = former["partitions"]["0"].clone();
    write_znode(
        cluster,
        "set",
        &path,
        &json!({ "version": 1, "partitions": former["partitions"] }),
    );
    cluster.lab.eventually(|| {
        require(cluster.lab.partitions(topic).len() > count, || {
            "no new partition".to_owned()
        })
    });
    former["topic_id"].take()
}

pub(crate) fn drop_id(cluster: &TwoBrokers, topic: &str) {
    let path = format!("/brokers/topics/{topic}");
    let partitions = read_znode(cluster, &path).expect("a topic")["partitions"].take();
    write_znode(
        cluster,
        "set",
        &path,
        &json!({ "version": 1, "partitions": partitions }),
    );
}

fn id_in_zookeeper(cluster: &TwoBrokers, topic: &str) -> Value {
    read_znode(cluster, &format!("/brokers/topics/{topic}")).expect("a topic")["topic_id"].take()
}

/// The new controller invents an id for the topic.
fn elect_controller(cluster: &TwoBrokers, topic: &str) {
    cluster.delete_znode("/controller");
    cluster
        .lab
        .eventually(|| require(!id_in_zookeeper(cluster, topic).is_null(), || "no new id".to_owned()));
}

/// Reads `partition.metadata` without kraft-check.
fn assert_one_id(cluster: &TwoBrokers, topic: &str) {
    let id = id_in_zookeeper(cluster, topic);
    for partition in cluster.lab.partitions(topic) {
        for broker in ask::ids(&partition.replica_nodes) {
            let file = cluster
                .lab
                .data(broker)
                .join(format!("{topic}-{}/partition.metadata", partition.partition_index));
            let text = fs::read_to_string(&file).expect("a file");
            assert!(
                text.ends_with(id.as_str().expect("an id")),
                "{}: {text}, but ZooKeeper has {id}",
                file.display()
            );
        }
    }
}

fn active_controller(cluster: &TwoBrokers) -> i32 {
    let id = read_znode(cluster, "/controller").expect("a controller")["brokerid"].take();
    serde_json::from_value(id).expect("an id")
}

fn on_host(cluster: &TwoBrokers, broker: i32) -> String {
    format!("--server-properties {}", cluster.lab.file(broker).display())
}

fn migrate_brokers(cluster: &mut TwoBrokers) {
    cluster.provision_for_gates();
    cluster.take_step("brokers-in-migration");
    cluster.take_step("brokers-migrated");
}

fn finalize(cluster: &mut TwoBrokers, topics: &[&str]) {
    cluster.take_step("finalized");
    cluster
        .lab
        .until(&format!("stage finalized --health {}", cluster.flags), 0);
    for topic in topics {
        assert!(has_records(cluster, topic), "{topic}");
    }
    assert_eq!(Vec::from_iter(cluster.finish()), NOTHING);
}

#[test]
fn topic_without_id_in_zookeeper_is_repaired_before_the_migration() {
    let mut cluster = TwoBrokers::on_zookeeper("id-dropped");
    create_filled_topic(&mut cluster, PARCELS);
    cluster.lab.until("plan", 0);
    let id = add_partition(&cluster, PARCELS);

    let controller = active_controller(&cluster);
    for (question, code) in [("plan", 2), ("status", 1), (&format!("gate restart {controller}"), 2)] {
        let answer = cluster.until(question, "zookeeper-has-topic-ids");
        assert_eq!(
            (&answer["exit_code"], ids(&answer["next_actions"])[0]),
            (&code.into(), "restore-topic-ids")
        );
    }
    let harmless = cluster.lab.until(&format!("gate restart {}", 3 - controller), 0);
    assert!(
        ids(&harmless["warnings"]).contains(&"zookeeper-has-topic-ids"),
        "{harmless:#}"
    );
    assert_eq!(cluster.follow("plan"), ["restore-topic-ids"]);
    assert_eq!(id_in_zookeeper(&cluster, PARCELS), id);
    migrate_brokers(&mut cluster);

    // In the soak period, only a rollback needs the id.
    drop_id(&cluster, PARCELS);
    assert_eq!(cluster.follow("gate rollback"), ["restore-topic-ids"]);
    assert_one_id(&cluster, PARCELS);
    finalize(&mut cluster, &[PARCELS]);
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn id_that_changed_long_ago_is_found_from_any_host() {
    let mut cluster = TwoBrokers::on_zookeeper("id-changed");
    // With one replica, nothing falls out of sync.
    cluster.lab.create_topics(&[(PARCELS.to_owned(), vec![vec![1]], None)]);
    fill(&cluster, PARCELS);
    let id = add_partition(&cluster, PARCELS);
    elect_controller(&cluster, PARCELS);
    cluster.lab.until("health", 0);
    for question in ["plan", "gate restart 1", "gate quorum-provisioned"] {
        let answer = cluster.until(question, "replicas-have-topic-id");
        assert_eq!(
            (&answer["exit_code"], ids(&answer["next_actions"])[0]),
            (&2.into(), "find-topic-id")
        );
    }
    cluster.until(&format!("status {}", on_host(&cluster, 1)), "replicas-have-topic-id");
    cluster.lab.until("gate restart 2", 0);
    // A restart doesn't change the id on the disk.
    cluster.restart(&[1]);
    cluster.lab.await_brokers();
    cluster.until("plan", "replicas-have-topic-id");
    assert_eq!(cluster.follow_status(), ["find-topic-id", "restore-topic-ids"]);
    assert_eq!(id_in_zookeeper(&cluster, PARCELS), id);

    // Partitions that are added after the election have the new id, so the former id would break them.
    create_filled_topic(&mut cluster, "mixed");
    add_partition(&cluster, "mixed");
    elect_controller(&cluster, "mixed");
    cluster.lab.paste(
        1,
        &format!(
            "kafka-topics.sh --bootstrap-server {} --alter --topic mixed --partitions 3",
            cluster.lab.broker(1)
        ),
    );
    cluster.lab.eventually(|| {
        require(cluster.lab.partitions("mixed").len() == 3, || {
            "no new partition".to_owned()
        })
    });
    assert_eq!(cluster.follow_status(), ["correct-topic-ids"; 2]);
    assert_one_id(&cluster, "mixed");

    // The next KRaft controller fails on such a znode, so its restart alone would repair nothing.
    migrate_brokers(&mut cluster);
    drop_id(&cluster, "mixed");
    cluster.restart(&[CONTROLLER]);
    cluster.until("status", "zookeeper-gets-changes");
    assert_eq!(cluster.follow_status()[0], "restore-topic-ids");
    finalize(&mut cluster, &[PARCELS, "mixed"]);
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn records_that_the_migration_has_put_aside_come_back() {
    let mut cluster = TwoBrokers::on_zookeeper("id-strays");
    create_filled_topic(&mut cluster, PARCELS);
    add_partition(&cluster, PARCELS);
    elect_controller(&cluster, PARCELS);
    cluster.provision(&[CONTROLLER], "");
    cluster.enter_migration_mode();
    cluster.await_migration();
    await_dual_write(&mut cluster.lab, "");
    assert_eq!(cluster.lab.records(PARCELS), 0);

    let question = format!("status {}", on_host(&cluster, 1));
    let answer = cluster.until(&question, "no-replaced-partition");
    assert!(
        answer["problems"][0]["message"]
            .as_str()
            .is_some_and(|it| it.contains("/parcels-0.")),
        "{answer:#}"
    );
    assert_eq!(cluster.follow(&question), ["restore-stray-records"]);
    cluster.lab.until(&format!("status {}", on_host(&cluster, 2)), 0);
    assert_one_id(&cluster, PARCELS);
    cluster.take_step("brokers-migrated");
    finalize(&mut cluster, &[PARCELS]);
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn start_of_a_crashed_broker_doesnt_begin_the_migration_over_a_lost_id() {
    let mut cluster = TwoBrokers::on_zookeeper("id-and-crash");
    create_filled_topic(&mut cluster, PARCELS);
    cluster.provision_for_gates();
    let migrating = operator::restart_next(
        &mut cluster.lab,
        &format!("gate brokers-in-migration {}", cluster.flags),
    );
    let last = 3 - migrating.expect("a restart");
    cluster.lab.until(&format!("health {}", cluster.flags), 0);
    assert_eq!(active_controller(&cluster), last);
    add_partition(&cluster, PARCELS);
    cluster.edit_for_migration(last);
    cluster.lab.kill(last);

    let status = cluster.until("status", "replicas-have-topic-id");
    for flags in [
        cluster.flags.clone(),
        format!("{} {}", cluster.flags, on_host(&cluster, last)),
    ] {
        let gate = cluster.lab.ask(&format!("gate restart {last} {flags}"));
        assert_eq!(gate["exit_code"], 2, "{gate:#}");
        assert_eq!(gate["next_actions"][0]["config"], status["next_actions"][0]["config"]);
    }
    cluster.lab.await_end_of_session(last);
    operator::take(&mut cluster.lab, &Action::first(&status));
    cluster.follow_status();
    cluster.take_step("brokers-in-migration");
    cluster.take_step("brokers-migrated");
    finalize(&mut cluster, &[PARCELS]);
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn one_stale_replica_never_gives_its_id_to_the_topic() {
    let mut cluster = TwoBrokers::on_zookeeper("id-stale");
    create_filled_topic(&mut cluster, PARCELS);
    let id = id_in_zookeeper(&cluster, PARCELS);
    // As a topic leaves it that was created again while the broker was down.
    cluster.lab.stop(&[1]);
    let replica = cluster.lab.data(1).join(format!("{PARCELS}-0"));
    let stale = "version: 0\ntopic_id: c3RhbGUtdG9waWMtaWQhIQ";
    fs::write(replica.join("partition.metadata"), stale).expect("a written file");
    cluster.lab.start(1);
    cluster.until("status", "replicas-have-topic-id");

    // Now the stale replica is the only one that responds.
    cluster.lab.stop(&[2]);
    let answer = cluster
        .lab
        .until(&format!("gate restart 1 {} {}", on_host(&cluster, 1), cluster.flags), 2);
    for command in Action::all(&answer).iter().flat_map(Action::commands) {
        cluster.lab.paste(1, &command);
    }
    assert_eq!(id_in_zookeeper(&cluster, PARCELS), id, "{answer:#}");

    cluster.lab.start(2);
    cluster.lab.await_brokers();
    let repair = Action::first(&cluster.until("status", "replicas-have-topic-id"));
    assert!(repair.caution("move-outdated-replicas").is_some(), "{repair:?}");
    cluster.lab.stop(&repair.nodes());
    fs::rename(replica, cluster.lab.folder().join("stale-replica")).expect("a moved directory");
    cluster.lab.start(1);
    cluster.follow_status();
    migrate_brokers(&mut cluster);
    finalize(&mut cluster, &[PARCELS]);
}

/// The forms are from `AdminUtils.scala` and `ZkUtils.scala` of CMAK, and from `ZkData.scala` of Kafka 2.7.
#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn other_znodes_of_old_tools_migrate_without_an_alarm() {
    let mut cluster = TwoBrokers::on_zookeeper("old-forms");
    let settings = json!({ "version": 1, "config": { "retention.ms": "86400000" } });
    let replicas = json!({ "0": [1, 2] });
    let partitions = json!([{ "topic": "of-cmak", "partition": 0, "replicas": [2, 1] }]);
    let acl = json!({ "principal": "User:ops", "host": "*", "operation": "Read", "permissionType": "Allow" });
    create_filled_topic(&mut cluster, "deleted");
    for (path, data) in [
        ("/config/topics/of-cmak", settings.clone()),
        (
            "/brokers/topics/of-cmak",
            json!({ "version": 1, "partitions": replicas }),
        ),
        (
            "/brokers/topics/without-settings",
            json!({ "version": 1, "partitions": replicas }),
        ),
        (
            "/brokers/topics/of-2.7",
            json!({ "version": 2, "partitions": replicas, "adding_replicas": {}, "removing_replicas": {} }),
        ),
        // CMAK writes the settings first, so they remain if it fails to create the topic.
        ("/config/topics/never-created", settings),
        (
            "/config/brokers/1",
            json!({ "version": 1, "config": { "log.cleaner.threads": "2" } }),
        ),
        (
            "-s /config/changes/config_change_",
            json!({ "version": 1, "entity_type": "topics", "entity_name": "of-cmak" }),
        ),
        ("-s /config/changes/config_change_", json!("of-cmak")),
        (
            "/admin/reassign_partitions",
            json!({ "version": 1, "partitions": partitions }),
        ),
        (
            "/admin/preferred_replica_election",
            json!({ "version": 1, "partitions": partitions }),
        ),
        ("/admin/schedule_leader_election", json!({ "timeIntervalMinutes": 60 })),
        ("/admin/delete_topics/deleted", json!("")),
        ("/kafka-manager", json!({})),
        ("/kafka-acl", json!("")),
        ("/kafka-acl/Topic", json!("")),
        ("/kafka-acl/Topic/of-cmak", json!({ "version": 1, "acls": [acl] })),
    ] {
        write_znode(&cluster, "create", path, &data);
    }
    cluster.await_deletion_in_zookeeper("deleted");
    let topics = ["of-cmak", "without-settings", "of-2.7"];
    for topic in topics {
        fill(&cluster, topic);
        assert_one_id(&cluster, topic);
    }
    for broker in BROKERS {
        cluster.lab.until(&format!("status {}", on_host(&cluster, broker)), 0);
    }
    migrate_brokers(&mut cluster);
    cluster.take_step("finalized");
    assert!(topics.iter().all(|topic| has_records(&cluster, topic)));
    assert_eq!(Vec::from_iter(cluster.finish()), ["deleted"]);
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn topics_of_a_protocol_before_2_8_need_no_id() {
    let mut cluster = TwoBrokers::of_release("no-ids", KAFKA, "inter.broker.protocol.version=2.7");
    create_filled_topic(&mut cluster, PARCELS);
    assert_eq!(add_partition(&cluster, PARCELS), Value::Null);
    for question in [
        "status".to_owned(),
        format!("status {}", on_host(&cluster, 1)),
        "gate restart 1".to_owned(),
    ] {
        let answer = cluster.lab.until(&question, 0);
        assert!(!answer["warnings"].to_string().contains("topic-id"), "{answer:#}");
    }
}
