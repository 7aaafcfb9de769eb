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
use crate::harness::polling::require;
use crate::harness::two_brokers::{BROKERS, CONTROLLER, Site};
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
#[ignore = "needs a cluster, so only the release tier runs it"]
fn zookeeper_that_has_lost_the_cluster_is_restored_before_any_restart() {
    let mut site = Site::on_zookeeper("lost");
    let on_host = format!("--server-properties {}", site.lab.file(2).display());
    let given = format!("--zookeeper {}", site.zookeeper);
    site.on_stopped_zookeeper("mv data/version-2 backup");
    for question in ["status", "health", "gate restart 2"] {
        assert_restore_is_next(&site.until(question, "zookeeper-has-cluster"));
    }
    for question in [format!("gate restart 2 {on_host}"), format!("plan {given}")] {
        assert_restore_is_next(&site.lab.ask(&question));
    }
    assert_eq!(site.lab.ask("doctor")["exit_code"], 3);

    for id in BROKERS {
        site.lab.kill(id);
    }
    assert_address_is_wrong(&site.lab.ask(&format!("status {given}")), "has no /cluster/id");
    // This broker creates another id.
    site.lab.start(2);
    site.lab.await_exit(2);
    assert_address_is_wrong(&site.lab.ask(&format!("status {given}")), "has never had a controller");
    for question in [
        format!("status {on_host}"),
        format!("status {on_host} {given}"),
        format!("gate restart 2 {on_host}"),
    ] {
        assert_restore_is_next(&site.lab.ask(&question));
    }

    site.on_stopped_zookeeper("rm -r data/version-2; mv backup data/version-2");
    site.await_expired_sessions();
    assert_eq!(
        ids(&site.lab.ask(&format!("status {given}"))["next_actions"]),
        ["start-cluster"]
    );
    site.restart(&BROKERS);
    site.lab.until("status", 0);
    assert_eq!(Vec::from_iter(site.finish()), NOTHING);
}

#[test]
#[ignore = "needs a cluster, so only the release tier runs it"]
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
#[ignore = "needs a cluster, so only the release tier runs it"]
fn wrong_address_leads_to_no_restart_and_no_acceptance_in_a_rollback() {
    let mut site = Site::in_dual_write("wrong-path", &[CONTROLLER]);
    let wrong = format!("--zookeeper {}/other {}", site.zookeeper, site.flags);
    for question in ["status", "gate rollback", "gate restart 1", "gate brokers-migrated"] {
        assert_address_is_wrong(&site.lab.ask(&format!("{question} {wrong}")), "The nodes use");
    }
    site.move_to_kraft(&BROKERS);
    for question in ["status", "gate rollback"] {
        assert_address_is_wrong(&site.lab.ask(&format!("{question} {wrong}")), "The nodes use");
    }
    site.lab.stop(&[CONTROLLER]);
    let answer = site.lab.ask(&format!("gate rollback --controllers-stopped {wrong}"));
    assert!(ids(&answer["problems"]).contains(&"wrong-zookeeper"), "{answer:#}");
    assert!(!ids(&answer["next_actions"]).contains(&"accept-risk"), "{answer:#}");
    site.lab.start(CONTROLLER);
    site.follow_status();
    assert_eq!(Vec::from_iter(&site.roll_back().accepted), NOTHING);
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
#[ignore = "needs a cluster, so only the release tier runs it"]
fn soak_proof_ends_when_a_broker_returns_to_zookeeper() {
    let mut site = Site::in_dual_write("soak", &[CONTROLLER]);
    create_filled_topic(&mut site, "audit");
    let migration_mode = fs::read(site.lab.file(1)).expect("a file");
    site.take_step("brokers-migrated");
    let [config, proof, old_proof] =
        ["kraft-check.toml", "soak.json", "old.json"].map(|name| site.lab.folder().join(name));
    fs::write(
        &config,
        format!("soak = \"1s\"\nsoak-proof = \"{}\"\n", proof.display()),
    )
    .expect("a written file");
    let with_config = format!("gate finalized --config {}", config.display());
    let with_old_proof = format!("gate finalized --soak 1s --since {}", old_proof.display());
    let save_proof = |site: &Site| {
        let closed = site.until(&with_config, "soak-period");
        assert_eq!(ids(&closed["next_actions"]), ["begin-pause"], "{closed:#}");
        site.lab.run_commands(1, &closed["next_actions"][0]);
        site.lab.until(&with_config, 0);
    };
    save_proof(&site);
    save_in_format_10(&proof, &old_proof);

    for id in [1, CONTROLLER] {
        site.restart(&[id]);
        site.lab.until(&with_config, 0);
    }
    site.lab.until(&with_old_proof, 0);
    let replace = format!("status --config {} --snapshot {}", config.display(), proof.display());
    assert_eq!(site.lab.ask(&replace)["exit_code"], 64);

    // Half of step 1 of a rollback.
    fs::write(site.lab.file(1), migration_mode).expect("a written file");
    site.restart(&[1]);
    site.take_step("brokers-migrated");
    site.lab.until("gate finalized", 0);
    assert_eq!(ids(&site.lab.ask(&with_old_proof)["problems"]), ["soak-period"]);
    save_proof(&site);
    save_in_format_10(&proof, &old_proof);

    site.roll_back();
    site.lab.lose_disk(CONTROLLER);
    site.controllers.clear();
    site.provision_for_gates();
    site.take_step("brokers-in-migration");
    site.take_step("brokers-migrated");
    site.lab.until("gate finalized", 0);
    let closed = site.lab.ask(&with_old_proof);
    assert_eq!(ids(&closed["problems"]), ["soak-period"]);
    assert!(!ids(&closed["warnings"]).contains(&"metadata-lost"), "{closed:#}");
    assert_eq!(site.lab.ask(&with_config)["exit_code"], 2);
    assert_eq!(site.lab.ask(&replace)["exit_code"], 0);
    site.take_step(with_config.trim_start_matches("gate "));
    assert!(has_records(&site, "audit"));
}

#[test]
#[ignore = "needs a cluster, so only the release tier runs it"]
fn controllers_stop_only_after_the_running_brokers_have_caught_up() {
    const RATE: &str = "leader.replication.throttled.rate";
    let mut site = Site::in_dual_write("catch-up", &[CONTROLLER]);
    site.create_topic("big");
    let broker = site.lab.broker(1);
    configure(
        broker,
        &Owner::Topic("big".to_owned()),
        "leader.replication.throttled.replicas",
        Some("*"),
    )
    .expect("a list");
    configure(broker, &Owner::Broker(1), RATE, Some("1000")).expect("a throttle");
    site.lab.stop(&[2]);
    for _ in 0..40 {
        let value = Bytes::from(vec![0; 500_000]);
        site.lab.eventually(|| {
            require(
                ask::produce_value(broker, "big", 0, value.clone()).is_ok_and(|it| it == 0),
                String::new,
            )
        });
    }
    // The replicas of a broker that is down don't close the step.
    let without_broker = site
        .lab
        .until(&format!("gate rollback --accept broker-answers {}", site.flags), 0);
    assert_eq!(ids(&without_broker["next_actions"]), ["stop-controllers"]);

    site.lab.start(2);
    site.lab.await_isr("orders", &BROKERS);
    let closed = site.until("gate rollback", "replicas-caught-up");
    assert_eq!(
        (&closed["exit_code"], ids(&closed["next_actions"])),
        (&1.into(), vec!["wait-for-replicas", "accept-risk"])
    );
    site.lab
        .until(&format!("gate rollback --accept replicas-caught-up {}", site.flags), 0);

    configure(broker, &Owner::Broker(1), RATE, None).expect("no throttle");
    assert_eq!(Vec::from_iter(&site.roll_back().accepted), NOTHING);
    assert_eq!(site.lab.records("big"), 40);
}

/// Asks where the directory of broker 1 doesn't exist, as on another host or outside a container.
fn ask_elsewhere(site: &Site, question: &str) -> Value {
    let words = shlex::try_join(site.lab.command(question).iter().map(String::as_str)).expect("plain words");
    let script = format!(
        "mount -t tmpfs none 1 && {} {words} >answer.json",
        binary::path().display()
    );
    let quoted = shlex::try_quote(&script).expect("a plain script");
    site.lab.paste(
        1,
        &format!("unshare --map-root-user --mount sh -c {quoted} || test -s answer.json"),
    );
    serde_json::from_slice(&fs::read(site.lab.folder().join("answer.json")).expect("an answer")).expect("JSON")
}

#[test]
#[ignore = "needs a cluster, so only the release tier runs it"]
fn other_log_directory_closes_the_gate_on_every_host() {
    let mut site = Site::in_dual_write("other-directory", &[CONTROLLER]);
    let data = site.lab.data(1);
    let moved = site.lab.folder().join("1/moved");
    let next = site.lab.folder().join("next");
    let file = fs::read_to_string(site.lab.file(1)).expect("a file");
    let data_name = data.display().to_string();
    let moved_name = moved.display().to_string();
    let restart = format!("gate restart 1 --server-properties {}", next.display());
    fs::write(&next, file.replace(&data_name, &moved_name)).expect("a written file");
    for answer in [ask_elsewhere(&site, &restart), site.lab.ask(&restart)] {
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
    let old = site.lab.folder().join("old.env");
    let new = site.lab.folder().join("new.env");
    fs::write(&old, variables.concat()).expect("a written file");
    assert_eq!(
        ask_elsewhere(&site, &format!("gate restart 1 --server-properties {}", old.display()))["exit_code"],
        2
    );
    let step = format!(
        "gate brokers-migrated 1 --server-properties {} -o properties={}",
        old.display(),
        new.display()
    );
    let answer = ask_elsewhere(&site, &step);
    assert_eq!(answer["exit_code"], 0, "{answer:#}");
    assert!(
        fs::read_to_string(new)
            .expect("a file")
            .contains(&format!("KAFKA_LOG_DIRS={data_name}\n"))
    );

    site.lab.until(&format!("{restart} --accept directories-moved"), 0);
    site.lab.stop(&[1]);
    fs::rename(data, moved).expect("a moved directory");
    fs::rename(next, site.lab.file(1)).expect("an installed file");
    site.lab.start(1);
    site.follow_status();
    assert_eq!(Vec::from_iter(site.finish()), NOTHING);
}
