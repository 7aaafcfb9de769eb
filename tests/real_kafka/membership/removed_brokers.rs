//! Brokers are emptied and removed by the printed commands, with small disks, racks, throttles and cordons.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs, thread};

use bytes::Bytes;
use serde_json::Value;

use crate::KAFKA;
use crate::harness::advice::run_commands;
use crate::harness::answers::{ids, is_yes, until};
use crate::harness::binary::kraft_check;
use crate::harness::cluster::{Cluster, SMALLEST, Shape};
use crate::harness::distribution::Distribution;
use crate::harness::jvm::{launch, mortal};
use crate::harness::lab::new_folder;
use crate::harness::lab::{Lab, Quorum};
use crate::harness::node::BrokerMode;
use crate::harness::{ask, tools};

const MB: usize = 1_000_000;
/// Set for the test process that has its own mounts.
const DISKS: &str = "KRAFT_CHECK_TEST_DISKS";

/// Runs the current test again in a mount namespace, so that its disks need no root and can't outlive it.
fn with_own_mounts(test: fn(&Path)) {
    if let Some(folder) = env::var_os(DISKS) {
        return test(Path::new(&folder));
    }
    let folder = new_folder();
    let mut unshare = mortal("unshare");
    unshare
        .args(["--map-root-user", "--mount"])
        .arg(env::current_exe().expect("the test program"))
        .env(DISKS, &folder);
    unshare.args([
        "--exact",
        "--include-ignored",
        "--nocapture",
        thread::current().name().expect("the name of a test"),
    ]);
    let status = launch(unshare)
        .and_then(|mut child| child.wait())
        .expect("unshare starts");
    let has_mounted = fs::read_dir(&folder).expect("a folder").next().is_some();
    fs::remove_dir_all(folder).expect("the folder can be deleted");
    assert!(
        status.success() && has_mounted,
        "{status}: see the output above. The test needs unshare --map-root-user --mount"
    );
}

/// Returns a log directory on a new disk of 100 MB.
fn small_disk(folder: &Path, name: &str) -> PathBuf {
    let disk = folder.join(name);
    fs::create_dir(&disk).expect("a mount point");
    let mount = Command::new("mount")
        .args(["-t", "tmpfs", "-o", "size=100000000", "tmpfs"])
        .arg(&disk)
        .status();
    assert!(mount.expect("mount starts").success());
    disk.join("data")
}

fn occupy(directory: &Path, megabytes: usize) {
    fs::write(directory.with_file_name("other-data"), vec![1; megabytes * MB]).expect("a written file");
}

/// Returns whether the first partition has accepted everything.
fn produce(lab: &Lab, leader: i32, topic: &str, megabytes: usize) -> bool {
    let value = Bytes::from(vec![1; MB / 2]);
    (0..megabytes * 2)
        .all(|_| ask::produce_value(lab.broker(leader), topic, 0, value.clone()).is_ok_and(|code| code == 0))
}

fn create(lab: &Lab, topic: &str, partitions: &[&[i32]]) {
    lab.create_topics(&[(
        topic.to_owned(),
        partitions.iter().map(|it| it.to_vec()).collect(),
        None,
    )]);
    lab.eventually(|| {
        if lab.write(topic) {
            Ok(())
        } else {
            Err(format!("no record in {topic}"))
        }
    });
}

fn replicas(lab: &Lab, topic: &str) -> Vec<Vec<i32>> {
    let mut partitions = lab.partitions(topic);
    partitions.sort_by_key(|it| it.partition_index);
    partitions
        .iter()
        .map(|it| it.replica_nodes.iter().map(|id| id.0).collect())
        .collect()
}

/// Asks until the first action has this id, and returns the answer.
fn advised(lab: &Lab, question: &str, action: &str) -> Value {
    lab.eventually(|| {
        let answer = lab.ask(question);
        println!("{} {}", answer["next_actions"][0]["text"], answer["warnings"]);
        if answer["next_actions"][0]["id"] == action {
            Ok(answer)
        } else {
            Err(format!("{answer:#}"))
        }
    })
}

/// Takes the steps of an open gate, and returns their ids.
fn finish_removal(lab: &mut Lab, id: i32) -> Vec<String> {
    let question = format!("gate remove-broker {id}");
    let address = lab.broker(id).to_string();
    let open = lab.until(&question, 0);
    assert!(!open["next_actions"].to_string().contains(&address), "{open:#}");
    for action in open["next_actions"].as_array().expect("a list") {
        if action["id"] == "stop-broker" {
            lab.stop(&[id]);
            lab.await_brokers();
        }
        lab.run_commands(id, action);
    }
    lab.until(&question, 4);
    ids(&open["next_actions"]).into_iter().map(ToOwned::to_owned).collect()
}

fn mentions(value: &Value, text: &str) {
    assert!(value.to_string().contains(text), "no {text:?} in {value:#}");
}

fn assert_no_throttle(lab: &Lab, broker: i32) {
    let describe = format!(
        "kafka-configs.sh --bootstrap-server {} --describe --entity-type",
        lab.broker(broker)
    );
    let both = format!("{describe} topics >settings && {describe} brokers --entity-name {broker} >>settings");
    lab.paste(broker, &format!("{both} && ! grep throttled settings"));
}

#[test]
#[ignore = "needs small disks, so only a slice runs it"]
fn replicas_only_move_to_disks_with_room() {
    with_own_mounts(|folder| {
        let first = small_disk(folder, "first");
        let second = small_disk(folder, "second");
        let lines = |id| match id {
            2 => format!("broker.rack=a\nlog.dirs={},{}\n", first.display(), second.display()),
            3 => "broker.rack=a\n".to_owned(),
            _ => "broker.rack=b\ndefault.replication.factor=3\n".to_owned(),
        };
        let mut lab = Lab::with_lines(&Distribution::fetch("4.4.0"), &[1, 2, 3], &[3], Quorum::Static, lines);
        create(&lab, "orders", &[&[1, 3], &[3, 2]]);
        // `create` repeats its write until all partitions accept it, so it can leave several records.
        let records = lab.records("orders") + 60;
        assert!(produce(&lab, 1, "orders", 30));
        assert_eq!(ids(&lab.until("health", 0)["warnings"]), [""; 0]);

        occupy(&first, 96);
        occupy(&second, 70);
        for question in ["health", "gate restart 1"] {
            mentions(
                &lab.until(question, 0)["warnings"],
                "Broker 2 has only 3.9 MB of 100 MB free in ",
            );
        }
        let blocked = lab.until("gate remove-broker 1", 2);
        mentions(
            &blocked["summary"],
            "30 MB must move to broker 2, where 33 MB are free and 20 MB must stay free",
        );
        assert_eq!(ids(&blocked["next_actions"]), ["make-room"]);

        // Kafka would choose the directory with the fewest partitions.
        let has_replica = |directory: &&PathBuf| directory.join("orders-1").exists();
        let used = [&first, &second].into_iter().find(has_replica).expect("a replica");
        let full = if used == &first { &second } else { &first };
        occupy(used, 0);
        occupy(full, 96);
        mentions(
            &lab.until("gate remove-broker 1", 2)["summary"],
            "broker 2 might choose its fullest directory",
        );
        let alter = format!(
            "kafka-configs.sh --bootstrap-server {} --alter --entity-type brokers",
            lab.broker(2)
        );
        lab.paste(
            2,
            &format!(
                "{alter} --entity-name 2 --add-config cordoned.log.dirs={}",
                full.display()
            ),
        );
        let closed = advised(&lab, "gate remove-broker 1", "move-replicas");
        mentions(&closed["warnings"], "share a rack: orders in rack a");
        mentions(
            &closed["warnings"],
            "consumer groups (offsets.topic.replication.factor=3)",
        );
        assert!(
            !closed["next_actions"].to_string().contains(&lab.broker(1).to_string()),
            "{closed:#}"
        );
        lab.run_commands(1, &closed["next_actions"][0]);
        lab.until("gate remove-broker 1", 0);
        assert_eq!(replicas(&lab, "orders"), [[2, 3], [3, 2]]);
        assert!(used.join("orders-0").exists());
        assert_eq!(lab.records("orders"), records);

        mentions(
            &advised(&lab, "gate remove-broker 2", "add-broker")["summary"],
            "apart from the cordoned broker 1",
        );
        assert_eq!(
            finish_removal(&mut lab, 1),
            ["remove-throttle", "stop-broker", "unregister-broker"]
        );
        assert_no_throttle(&lab, 2);
        lab.start(1);
        lab.await_brokers();
        create(&lab, "without-cordon", &[&[1]]);
    });
}

#[test]
#[ignore = "needs a small disk, so only a slice runs it"]
fn full_disk_is_named_before_and_after_the_broker_exits() {
    with_own_mounts(|folder| {
        let disk = small_disk(folder, "disk");
        let lines = |id| {
            if id == 2 {
                format!("log.dirs={}\n", disk.display())
            } else {
                String::new()
            }
        };
        let mut lab = Lab::with_lines(&Distribution::fetch(KAFKA), &[1, 2], &[1], Quorum::Static, lines);
        create(&lab, "orders", &[&[2, 1]]);
        occupy(&disk, 96);
        let before = folder.join("before.json").display().to_string();
        assert!(ids(&lab.until(&format!("health --snapshot {before}"), 0)["warnings"]).contains(&"disk-almost-full"));
        assert!(!produce(&lab, 2, "orders", 8));
        let down = advised(&lab, &format!("status --since {before}"), "start-node");
        mentions(&down["warnings"], "The disk of broker 2 is probably full");
        mentions(&down["next_actions"], "check whether its disk is full");
        lab.kill(2);
        let gate = format!("gate restart 2 --server-properties {}", lab.file(2).display());
        mentions(&lab.until(&gate, 2)["problems"], "whose disk is full");
        occupy(&disk, 0);
        lab.until(&gate, 0);
        lab.start(2);
        assert!(!ids(&lab.until("health", 0)["warnings"]).contains(&"disk-almost-full"));
    });
}

#[test]
#[ignore = "a further release, so only a slice runs it"]
fn two_brokers_leave_although_one_is_dead() {
    let mut lab = Lab::on_kraft(&Distribution::fetch("4.3.1"), &[1, 2, 3, 4], &[1], Quorum::Static);
    create(&lab, "orders", &[&[4, 3], &[1, 2]]);
    let records = lab.records("orders");
    // Broker 3 begins to leave first, and keeps its replica while that of broker 4 moves.
    let closed = advised(&lab, "gate remove-broker 3", "move-replicas");
    lab.paste(
        3,
        closed["next_actions"][0]["commands"][0].as_str().expect("the cordon"),
    );
    lab.kill(4);
    lab.await_brokers();
    lab.run_commands(
        4,
        &advised(&lab, "gate remove-broker 4", "move-replicas")["next_actions"][0],
    );
    assert_eq!(finish_removal(&mut lab, 4), ["unregister-broker"]);
    lab.forget(4);
    lab.run_commands(
        3,
        &advised(&lab, "gate remove-broker 3", "move-replicas")["next_actions"][0],
    );
    finish_removal(&mut lab, 3);
    assert_eq!(lab.records("orders"), records);
}

#[test]
#[ignore = "waits for a throttled replica, so only a slice runs it"]
fn leftover_throttle_is_named_before_and_after_a_restart() {
    let rack = |id| format!("broker.rack={}\n", id % 2);
    let mut lab = Lab::with_lines(&Distribution::fetch(KAFKA), &[1, 2, 3, 4], &[1], Quorum::Static, rack);
    create(&lab, "orders", &[&[1, 4], &[2, 3]]);
    let closed = advised(&lab, "gate remove-broker 4", "move-replicas");
    let command = closed["next_actions"][0]["commands"][0].as_str().expect("a command");
    lab.paste(4, &command.replace("--throttle 50000000", "--throttle 100000"));
    lab.until("gate remove-broker 4", 0);
    assert_eq!(replicas(&lab, "orders"), [[1, 2], [2, 3]]);
    mentions(
        &advised(&lab, "gate remove-broker 3", "move-replicas")["next_actions"],
        "It leaves out broker 4",
    );

    let warning = "broker 2 would copy orders at up to 100 kB/s after a restart";
    mentions(&lab.until("gate restart 2", 0)["warnings"], warning);
    assert!(!ids(&lab.until("gate restart 3", 0)["warnings"]).contains(&"throttle-left"));
    lab.stop(&[2]);
    assert!(produce(&lab, 1, "orders", 60));
    lab.start(2);
    let slow = advised(&lab, "health", "remove-throttle");
    mentions(&slow["summary"], "broker 2 copies orders-0 at up to 100 kB/s");
    lab.run_commands(1, &slow["next_actions"][0]);
    lab.until("health", 0);
    assert_no_throttle(&lab, 2);
    assert_eq!(finish_removal(&mut lab, 4), ["stop-broker", "unregister-broker"]);
}

#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn broker_leaves_once_the_others_run_kraft() {
    let kafka = Distribution::fetch(KAFKA);
    let mut cluster = Cluster::migrating(&kafka, Shape { brokers: 3, ..SMALLEST });
    let first = ["gate", "remove-broker", "1"];
    let is_closed = |it: &Value| it["exit_code"] == 1 && ids(&it["next_actions"]) == ["migrate-brokers-first"];
    until(&cluster, &first, is_closed);
    cluster.restart_broker(3, BrokerMode::Kraft);
    until(&cluster, &first, is_closed);

    // A broker that has died can't wait for broker 2.
    cluster.kill(1);
    let open = until(&cluster, &first, is_yes);
    mentions(&open["next_actions"][0]["text"], "Repeat the command until it succeeds");
    let command = open["next_actions"][0]["commands"][0].as_str().expect("a command");
    let has_succeeded = (0..20).any(|_| {
        tools::run(&kafka, &cluster, &format!("{command} || true"));
        tools::log(&cluster).contains("Broker 1 is no longer registered")
    });
    println!("{}", tools::log(&cluster));
    assert!(has_succeeded);
    until(&cluster, &first, |it| it["exit_code"] == 4);
    // Until its session in ZooKeeper ends, broker 1 might still run.
    cluster.await_deregistration(1);

    let question = [
        "gate",
        "remove-broker",
        "2",
        "-o",
        "json",
        "-b",
        &cluster.endpoint(3).to_string(),
    ]
    .map(String::from);
    let open: Value = serde_json::from_slice(&kraft_check(&question).stdout).expect("one document");
    assert_eq!(
        ids(&open["next_actions"]),
        ["stop-broker", "unregister-broker"],
        "{open:#}"
    );
    cluster.stop(2);
    cluster.await_fenced(2);
    run_commands(&kafka, &cluster, &open["next_actions"][1]);
    assert_eq!(kraft_check(&question).status.code(), Some(4));
}

#[test]
#[ignore = "a further release, so only a slice runs it"]
fn kafka_2_moves_replicas_with_its_own_tools() {
    move_replicas_on_kafka_2("2.8.2");
}

#[test]
#[ignore = "a further release, so only a slice runs it"]
fn tools_before_kafka_2_6_get_the_address_of_zookeeper() {
    move_replicas_on_kafka_2("2.5.1");
}

fn move_replicas_on_kafka_2(release: &str) {
    let kafka = Distribution::fetch(release);
    let lab = Lab::on_zookeeper(&kafka, 1, &[1, 2], "");
    create(&lab, "orders", &[&[1], &[2]]);
    let paste = |action: &Value| {
        let java = format!(
            "'{}' -cp '{}' kafka.admin.ReassignPartitionsCommand",
            support::programs::java_17("java").display(),
            kafka.class_path().display()
        );
        for command in action["commands"]
            .as_array()
            .expect("a list")
            .iter()
            .filter_map(Value::as_str)
        {
            lab.paste(1, &command.replace("kafka-reassign-partitions.sh", &java));
        }
    };
    let closed = advised(&lab, "gate remove-broker 1", "move-replicas");
    mentions(&closed["next_actions"], "First check the free disk space");
    paste(&closed["next_actions"][0]);
    paste(&advised(&lab, "gate remove-broker 1", "remove-throttle")["next_actions"][0]);
    assert_eq!(
        ids(&advised(&lab, "gate remove-broker 1", "stop-broker")["next_actions"]),
        ["stop-broker"]
    );
    assert_eq!(replicas(&lab, "orders"), [[2], [2]]);
}
