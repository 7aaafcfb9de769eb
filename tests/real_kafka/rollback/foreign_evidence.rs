//! A ZooKeeper, a soak proof or a log directory only counts if it belongs to this cluster, this attempt and this node.

use std::fs;
use std::path::Path;

use bytes::Bytes;
use serde_json::{Value, json};

use crate::KAFKA;
use crate::harness::answers::ids;
use crate::harness::ask::admin::{Owner, configure};
use crate::harness::distribution::Distribution;
use crate::harness::lab::Lab;
use crate::harness::operator::await_dual_write;
use crate::harness::polling::require;
use crate::harness::two_brokers::{BROKERS, CONTROLLER, TwoBrokers, await_problem};
use crate::harness::{ask, binary};
use crate::rollback::takeovers::{create_filled_topic, has_records};

const NOTHING: [&str; 0] = [];

fn assert_restore_is_next(answer: &Value) {
    let first = (
        &answer["exit_code"],
        ids(&answer["problems"])[0],
        ids(&answer["next_actions"]),
    );
    assert_eq!(
        first,
        (&2.into(), "zookeeper-has-cluster", vec!["restore-zookeeper"]),
        "{answer:#}"
    );
}

fn assert_address_is_wrong(answer: &Value, words: &str) {
    let first = (
        &answer["exit_code"],
        ids(&answer["problems"])[0],
        ids(&answer["next_actions"]),
    );
    assert_eq!(
        first,
        (&3.into(), "wrong-zookeeper", vec!["solve-problem"]),
        "{answer:#}"
    );
    assert!(
        answer["problems"][0]["message"]
            .as_str()
            .is_some_and(|it| it.contains(words)),
        "{answer:#}"
    );
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn zookeeper_that_has_lost_the_cluster_is_restored_before_any_restart() {
    let mut cluster = TwoBrokers::on_zookeeper("lost");
    let on_host = format!("--server-properties {}", cluster.lab.file(2).display());
    let given = format!("--zookeeper {}", cluster.zookeeper);
    cluster.on_stopped_zookeeper("mv data/version-2 backup");
    for question in ["status", "health", "gate restart 2"] {
        assert_restore_is_next(&cluster.until(question, "zookeeper-has-cluster"));
    }
    for question in [format!("gate restart 2 {on_host}"), format!("plan {given}")] {
        assert_restore_is_next(&cluster.lab.ask(&question));
    }
    assert_eq!(cluster.lab.ask("doctor")["exit_code"], 3);

    for id in BROKERS {
        cluster.lab.kill(id);
    }
    assert_address_is_wrong(&cluster.lab.ask(&format!("status {given}")), "has no /cluster/id");
    // This broker creates another id.
    cluster.lab.start(2);
    cluster.lab.await_exit(2);
    assert_address_is_wrong(
        &cluster.lab.ask(&format!("status {given}")),
        "has never had a controller",
    );
    for question in [
        format!("status {on_host}"),
        format!("status {on_host} {given}"),
        format!("gate restart 2 {on_host}"),
    ] {
        assert_restore_is_next(&cluster.lab.ask(&question));
    }

    cluster.on_stopped_zookeeper("rm -r data/version-2; mv backup data/version-2");
    cluster.await_expired_sessions();
    assert_eq!(
        ids(&cluster.lab.ask(&format!("status {given}"))["next_actions"]),
        ["start-cluster"]
    );
    cluster.restart(&BROKERS);
    cluster.lab.until("status", 0);
    assert_eq!(Vec::from_iter(cluster.finish()), NOTHING);
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn forgotten_chroot_is_named() {
    let mut lab = Lab::plan_zookeeper(&Distribution::fetch(KAFKA), 1, &[1], "");
    let file = fs::read_to_string(lab.file(1)).expect("a file");
    let server = file
        .lines()
        .find_map(|line| line.strip_prefix("zookeeper.connect="))
        .expect("an address");
    lab.append(
        1,
        &format!("zookeeper.connect={server}/kafka/prod\noffsets.topic.replication.factor=1"),
    );
    lab.boot();
    lab.until(&format!("status --zookeeper {server}/kafka/prod"), 0);

    let hint = format!("The nodes use {server}/kafka/prod");
    for question in ["status", "health", "plan", "gate restart 1"] {
        assert_address_is_wrong(&lab.ask(&format!("{question} --zookeeper {server}")), &hint);
    }
    let doctor = lab.ask(&format!("doctor --zookeeper {server}"));
    assert!(
        doctor["exit_code"] == 3 && doctor.to_string().contains(&hint),
        "{doctor:#}"
    );
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn wrong_address_leads_to_no_restart_and_no_acceptance_in_a_rollback() {
    let mut cluster = TwoBrokers::in_dual_write("wrong-path", &[CONTROLLER]);
    let wrong = format!("--zookeeper {}/other {}", cluster.zookeeper, cluster.flags);
    for question in ["status", "gate rollback", "gate restart 1", "gate brokers-migrated"] {
        assert_address_is_wrong(&cluster.lab.ask(&format!("{question} {wrong}")), "The nodes use");
    }
    cluster.move_to_kraft(&BROKERS);
    for question in ["status", "gate rollback"] {
        assert_address_is_wrong(&cluster.lab.ask(&format!("{question} {wrong}")), "The nodes use");
    }
    cluster.lab.stop(&[CONTROLLER]);
    let answer = cluster.lab.ask(&format!("gate rollback --controllers-stopped {wrong}"));
    assert!(ids(&answer["problems"]).contains(&"wrong-zookeeper"), "{answer:#}");
    assert!(!ids(&answer["next_actions"]).contains(&"accept-risk"), "{answer:#}");
    cluster.lab.start(CONTROLLER);
    cluster.follow_status();
    assert_eq!(Vec::from_iter(&cluster.roll_back().accepted), NOTHING);
}

/// Writes the proof as version 0.4.0 would have.
fn save_in_format_10(proof: &Path, copy: &Path) {
    let mut recording: Value = serde_json::from_slice(&fs::read(proof).expect("a proof")).expect("JSON");
    recording["format_version"] = 10.into();
    remove_fields(
        &mut recording,
        &[
            "broker_sessions",
            "migration_created",
            "last_migrating_registration",
            "topic_ids",
        ],
    );
    fs::write(copy, recording.to_string()).expect("a written file");
}

fn remove_fields(value: &mut Value, names: &[&str]) {
    match value {
        Value::Object(fields) => {
            fields.retain(|name, _| !names.contains(&name.as_str()));
            fields.values_mut().for_each(|field| remove_fields(field, names));
        }
        Value::Array(items) => items.iter_mut().for_each(|item| remove_fields(item, names)),
        _ => {}
    }
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn soak_proof_outlasts_a_snapshot_of_the_metadata_log() {
    let mut cluster = TwoBrokers::on_zookeeper("long-soak");
    cluster.provision(&[CONTROLLER], "metadata.log.max.snapshot.interval.ms=3000");
    cluster.enter_migration_mode();
    await_dual_write(&mut cluster.lab, "");
    cluster.move_to_kraft(&BROKERS);
    let [proof, old_proof] = ["soak.json", "old.json"].map(|name| cluster.lab.folder().join(name));
    let gate = |proof: &Path| format!("gate finalized --soak 1s --since {}", proof.display());
    cluster.lab.until(&format!("status --snapshot {}", proof.display()), 0);

    // Without the data of ZooKeeper, the doubt shows that the log no longer reaches back.
    save_in_format_10(&proof, &old_proof);
    await_problem(&cluster.lab, &gate(&old_proof), "soak-attempt-not-checked");
    cluster.lab.until(&gate(&proof), 0);
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn soak_proof_ends_when_a_broker_returns_to_zookeeper() {
    let mut cluster = TwoBrokers::in_dual_write("soak", &[CONTROLLER]);
    create_filled_topic(&mut cluster, "audit");
    let migration_mode = fs::read(cluster.lab.file(1)).expect("a file");
    cluster.take_step("brokers-migrated");
    let [config, proof, old_proof] =
        ["kraft-check.toml", "soak.json", "old.json"].map(|name| cluster.lab.folder().join(name));
    fs::write(&config, format!("soak-proof = \"{}\"\n", proof.display())).expect("a written file");
    let with_config = format!("gate finalized --soak 1s --config {}", config.display());
    let with_old_proof = format!("gate finalized --soak 1s --since {}", old_proof.display());
    let save_proof = |cluster: &TwoBrokers| {
        let closed = cluster.until(&with_config, "soak-period");
        assert_eq!(ids(&closed["next_actions"]), ["begin-pause"], "{closed:#}");
        cluster.lab.run_commands(1, &closed["next_actions"][0]);
        cluster.lab.until(&with_config, 0);
    };
    save_proof(&cluster);
    save_in_format_10(&proof, &old_proof);

    for id in [1, CONTROLLER] {
        cluster.restart(&[id]);
        cluster.lab.until(&with_config, 0);
    }
    cluster.lab.until(&with_old_proof, 0);
    let replace = format!(
        "status --soak 1s --config {} --snapshot {}",
        config.display(),
        proof.display()
    );
    assert_eq!(cluster.lab.ask(&replace)["exit_code"], 64);

    // Half of step 1 of a rollback.
    fs::write(cluster.lab.file(1), migration_mode).expect("a written file");
    cluster.restart(&[1]);
    cluster.take_step("brokers-migrated");
    cluster.lab.until("gate finalized", 0);
    assert_eq!(ids(&cluster.lab.ask(&with_old_proof)["problems"]), ["soak-period"]);
    save_proof(&cluster);
    save_in_format_10(&proof, &old_proof);

    cluster.roll_back();
    cluster.lab.lose_disk(CONTROLLER);
    cluster.controllers.clear();
    cluster.provision_for_gates();
    cluster.take_step("brokers-in-migration");
    cluster.take_step("brokers-migrated");
    cluster.lab.until("gate finalized", 0);
    let closed = cluster.lab.ask(&with_old_proof);
    assert_eq!(ids(&closed["problems"]), ["soak-period"]);
    assert!(!ids(&closed["warnings"]).contains(&"metadata-lost"), "{closed:#}");
    assert_eq!(cluster.lab.ask(&with_config)["exit_code"], 2);
    assert_eq!(cluster.lab.ask(&replace)["exit_code"], 0);
    cluster.take_step(with_config.trim_start_matches("gate "));
    assert!(has_records(&cluster, "audit"));
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn controllers_stop_only_after_the_running_brokers_have_caught_up() {
    const RATE: &str = "leader.replication.throttled.rate";
    let mut cluster = TwoBrokers::in_dual_write("catch-up", &[CONTROLLER]);
    cluster.create_topic("big");
    let broker = cluster.lab.broker(1);
    configure(
        broker,
        &Owner::Topic("big".to_owned()),
        "leader.replication.throttled.replicas",
        Some("*"),
    )
    .expect("a list");
    configure(broker, &Owner::Broker(1), RATE, Some("1000")).expect("a throttle");
    cluster.lab.stop(&[2]);
    for _ in 0..40 {
        let value = Bytes::from(vec![0; 500_000]);
        cluster.lab.eventually(|| {
            require(
                ask::produce_value(broker, "big", 0, value.clone()).is_ok_and(|it| it == 0),
                String::new,
            )
        });
    }
    // The replicas of a broker that is down don't close the step.
    let without_broker = cluster
        .lab
        .until(&format!("gate rollback --accept broker-answers {}", cluster.flags), 0);
    assert_eq!(ids(&without_broker["next_actions"]), ["stop-controllers"]);

    cluster.lab.start(2);
    cluster.lab.await_isr("orders", &BROKERS);
    let closed = cluster.until("gate rollback", "replicas-caught-up");
    assert_eq!(
        (&closed["exit_code"], ids(&closed["next_actions"])),
        (&1.into(), vec!["wait-for-replicas", "accept-risk"])
    );
    cluster.lab.until(
        &format!("gate rollback --accept replicas-caught-up {}", cluster.flags),
        0,
    );

    configure(broker, &Owner::Broker(1), RATE, None).expect("no throttle");
    assert_eq!(Vec::from_iter(&cluster.roll_back().accepted), NOTHING);
    assert_eq!(cluster.lab.records("big"), 40);
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn controllers_dont_wait_for_a_broker_without_the_migration_flag() {
    let mut cluster = TwoBrokers::in_dual_write("lost-flag", &[CONTROLLER]);
    create_filled_topic(&mut cluster, "audit");
    cluster.remove_lines(2, &["zookeeper.metadata.migration.enable", "controller.listener.names"]);
    cluster.restart(&[2]);
    cluster.await_port(2);
    cluster.lab.await_isr("audit", &[1]);

    assert_eq!(Vec::from_iter(&cluster.roll_back().accepted), NOTHING);
    cluster.lab.await_isr("audit", &BROKERS);
    assert!(has_records(&cluster, "audit"));
}

/// Asks where the directory of broker 1 doesn't exist, as on another host or outside a container.
fn ask_elsewhere(cluster: &TwoBrokers, question: &str) -> Value {
    let words = shlex::try_join(cluster.lab.command(question).iter().map(String::as_str)).expect("plain words");
    let script = format!(
        "mount -t tmpfs none 1 && {} {words} >answer.json",
        binary::path().display()
    );
    let quoted = shlex::try_quote(&script).expect("a plain script");
    cluster.lab.paste(
        1,
        &format!("unshare --map-root-user --mount sh -c {quoted} || test -s answer.json"),
    );
    serde_json::from_slice(&fs::read(cluster.lab.folder().join("answer.json")).expect("an answer")).expect("JSON")
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn other_log_directory_closes_the_gate_on_every_host() {
    let mut cluster = TwoBrokers::in_dual_write("other-directory", &[CONTROLLER]);
    let data = cluster.lab.data(1);
    let moved = cluster.lab.folder().join("1/moved");
    let next = cluster.lab.folder().join("next");
    let file = fs::read_to_string(cluster.lab.file(1)).expect("a file");
    let data_name = data.display().to_string();
    let moved_name = moved.display().to_string();
    let restart = format!("gate restart 1 --server-properties {}", next.display());
    fs::write(&next, file.replace(&data_name, &moved_name)).expect("a written file");
    for answer in [ask_elsewhere(&cluster, &restart), cluster.lab.ask(&restart)] {
        assert_eq!(
            (&answer["exit_code"], ids(&answer["problems"])),
            (&2.into(), vec!["disk-fits"]),
            "{answer:#}"
        );
        assert_eq!(
            answer["next_actions"][0]["config"]["set"],
            json!({ "log.dirs": data_name })
        );
    }

    // A container without the variable would get the default of its image.
    let settings = file
        .lines()
        .filter_map(|line| line.split_once('='))
        .filter(|(name, _)| *name != "log.dirs");
    let variables: Vec<String> = settings
        .map(|(name, value)| format!("KAFKA_{}={value}\n", name.to_uppercase().replace('.', "_")))
        .collect();
    let old = cluster.lab.folder().join("old.env");
    let new = cluster.lab.folder().join("new.env");
    fs::write(&old, variables.concat()).expect("a written file");
    assert_eq!(
        ask_elsewhere(
            &cluster,
            &format!("gate restart 1 --server-properties {}", old.display())
        )["exit_code"],
        2
    );
    let step = format!(
        "gate brokers-migrated 1 --server-properties {} -o properties={}",
        old.display(),
        new.display()
    );
    let answer = ask_elsewhere(&cluster, &step);
    assert_eq!(answer["exit_code"], 0, "{answer:#}");
    assert!(
        fs::read_to_string(new)
            .expect("a file")
            .contains(&format!("KAFKA_LOG_DIRS={data_name}\n"))
    );

    cluster.lab.until(&format!("{restart} --accept directories-moved"), 0);
    cluster.lab.stop(&[1]);
    fs::rename(data, moved).expect("a moved directory");
    fs::rename(next, cluster.lab.file(1)).expect("an installed file");
    cluster.lab.start(1);
    cluster.follow_status();
    assert_eq!(Vec::from_iter(cluster.finish()), NOTHING);
}
