//! A start gets the checks of what it changes, whichever gate is asked. Each test does what the gate says, and then a
//! consumer must get all records.

use std::thread::sleep;
use std::time::Duration;

use serde_json::{Value, json};

use crate::KAFKA;
use crate::harness::answers::{ids, printed_acceptance};
use crate::harness::ask::admin::{Owner, configure};
use crate::harness::bench::{Bench, CONTROLLER, FLAG, Login, TOPIC};
use crate::harness::distribution::Distribution;
use crate::harness::lab::Lab;
use crate::harness::polling::require;
use crate::harness::properties::edited;
use crate::migration::harm::{BROKERS, RECORDS, TO_KRAFT, consumed, fill, take_step};

const RETENTION: &str = "retention.ms";
const FOREVER: Option<&str> = Some("-1");
/// Ten times the interval in which the brokers apply a retention.
const TIME_TO_DELETE: Duration = Duration::from_secs(5);

fn set_through_broker(bench: &Bench, retention: Option<&str>) {
    let topic = Owner::Topic(TOPIC.to_owned());
    configure(bench.lab.broker(2), &topic, RETENTION, retention).expect("a changed topic");
}

/// The brokers are in migration mode, and keep their records because a tool has written `retention` to ZooKeeper. KRaft
/// still has a retention of one second.
fn with_old_retention_in_kraft(retention: Option<&str>) -> Bench {
    let timers = "log.retention.check.interval.ms=500\nlog.initial.task.delay.ms=0\n";
    let lab = Lab::plan_zookeeper(&Distribution::fetch(KAFKA), 1, &BROKERS, timers);
    let mut bench = Bench::new(lab, Login::None, "", "").boot();
    set_through_broker(&bench, Some("1000"));
    bench.migrate_metadata();
    let config = retention.map_or_else(|| json!({}), |value| json!({ RETENTION: value }));
    let config = json!({ "version": 1, "config": config });
    let notice = json!({ "version": 2, "entity_path": format!("topics/{TOPIC}") });
    for command in [
        format!("set /config/topics/{TOPIC} '{config}'"),
        format!("create -s /config/changes/config_change_ '{notice}'"),
    ] {
        let shell = format!("zookeeper-shell.sh {}", bench.zookeeper());
        bench.lab.paste(1, &format!("{shell} {command} >/dev/null"));
    }
    fill(&bench);
    assert_records_stay(&bench);
    bench
}

#[track_caller]
fn assert_records_stay(bench: &Bench) {
    sleep(TIME_TO_DELETE);
    assert_eq!(consumed(bench, ""), RECORDS);
}

/// Waits until the gate is open, or closed for good.
fn decision(bench: &Bench, gate: &str, id: i32, file: &str) -> Value {
    bench.lab.eventually(|| {
        let answer = bench.ask_with(gate, id, file);
        let is_decided = answer["exit_code"] == 0 || answer["exit_code"] == 2;
        require(is_decided, || format!("{answer:#}")).map(|()| answer)
    })
}

/// Follows the advice until the gate is open. Returns whether that took a repair.
fn obey(bench: &Bench, gate: &str, id: i32, file: &str, retention: Option<&str>) -> bool {
    let answer = decision(bench, gate, id, file);
    if answer["exit_code"] == 0 {
        return false;
    }
    assert_eq!(ids(&answer["problems"])[0], "same-retention", "{answer:#}");
    assert_eq!(ids(&answer["next_actions"])[0], "repeat-changes", "{answer:#}");
    // `ask_with` has saved the file.
    let saved = bench.lab.folder().join("tried.properties");
    let waited = bench.ask(&format!(
        "gate {gate} {id} --server-properties {} --wait",
        saved.display()
    ));
    assert_eq!(waited["exit_code"], 2, "{waited:#}");
    set_through_broker(bench, retention);
    bench.lab.eventually(|| bench.require_open(gate, id, file));
    true
}

/// The files of the step to KRaft, from before the sides differed.
fn kraft_files(bench: &mut Bench) -> [String; 2] {
    let flags = bench.flags.clone();
    let closed = bench.until_blocked_by("gate brokers-migrated 1 --any-order", "same-retention");
    let acceptance = printed_acceptance(&closed).expect("an acceptance");
    bench.flags = format!("{flags} --any-order --accept {acceptance}");
    let files = BROKERS.map(|id| bench.next_file(TO_KRAFT, id));
    bench.flags = flags;
    files
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn stopped_broker_keeps_its_records_when_it_leaves_zookeeper() {
    let mut bench = with_old_retention_in_kraft(FOREVER);
    let mut repairs = Vec::new();
    for (id, file) in BROKERS.into_iter().zip(kraft_files(&mut bench)) {
        bench.lab.stop(&[id]);
        let answer = decision(&bench, "restart", id, &file);
        repairs.push(answer["exit_code"] != 0);
        if answer["exit_code"] != 0 {
            assert_eq!(ids(&answer["problems"]), ["same-retention"], "{answer:#}");
            let old_file = edited(&file, &answer["next_actions"][0]["config"]) + "\n";
            bench.lab.eventually(|| bench.require_open("restart", id, &old_file));
            bench.restart_with(id, &old_file);
            assert!(obey(&bench, TO_KRAFT, id, &file, FOREVER));
        }
        bench.restart_with(id, &file);
    }
    assert_records_stay(&bench);
    assert_eq!(repairs, [true, false]);
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn retention_that_zookeeper_has_lost_does_not_come_back() {
    let mut bench = with_old_retention_in_kraft(None);
    let mut repairs = Vec::new();
    for (id, file) in BROKERS.into_iter().zip(kraft_files(&mut bench)) {
        repairs.push(obey(&bench, TO_KRAFT, id, &file, None));
        bench.restart_with(id, &file);
    }
    assert_records_stay(&bench);
    assert_eq!(repairs, [true, false]);
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn restart_of_the_active_controller_keeps_the_records() {
    let mut bench = with_old_retention_in_kraft(FOREVER);
    let file = bench.file(CONTROLLER);
    let was_repaired = obey(&bench, "restart", CONTROLLER, &file, FOREVER);
    bench.restart_with(CONTROLLER, &file);
    bench.until("stage brokers-in-migration --health", 0);
    assert_records_stay(&bench);
    assert!(was_repaired);
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn only_gate_finalized_starts_a_controller_that_would_finalize() {
    let mut bench = Bench::on_zookeeper(Login::None);
    fill(&bench);
    bench.migrate_metadata();
    take_step(&mut bench, TO_KRAFT, &BROKERS, "");
    let with_flag = bench.file(CONTROLLER);
    let without_flag = bench.next_file("finalized", CONTROLLER);

    bench.lab.stop(&[CONTROLLER]);
    let closed = decision(&bench, "restart", CONTROLLER, &without_flag);
    assert_eq!(closed["exit_code"], 2, "{closed:#}");
    assert_eq!(closed["next_actions"][0]["config"]["set"][FLAG], "true", "{closed:#}");
    bench
        .lab
        .eventually(|| bench.require_open("restart", CONTROLLER, &with_flag));
    bench.restart_with(CONTROLLER, &with_flag);
    bench.until("gate rollback", 0);

    bench.lab.stop(&[CONTROLLER]);
    bench
        .lab
        .eventually(|| bench.require_open("finalized", CONTROLLER, &without_flag));
    bench.restart_with(CONTROLLER, &without_flag);
    bench.until("stage finalized --health", 0);

    // The same file starts after an outage of the finalized cluster.
    bench.lab.kill(CONTROLLER);
    assert_eq!(decision(&bench, "restart", CONTROLLER, &without_flag)["exit_code"], 0);
    bench.restart_with(CONTROLLER, &without_flag);
    bench.until("health", 0);
    assert_eq!(consumed(&bench, ""), RECORDS);
}

fn come_back_after_power_cut(mut bench: Bench) {
    fill(&bench);
    for id in BROKERS {
        bench.lab.kill(id);
    }
    for id in BROKERS {
        bench
            .lab
            .eventually(|| bench.require_open("restart", id, &bench.file(id)));
        bench.lab.start(id);
    }
    bench.until("health", 0);
    assert_eq!(consumed(&bench, ""), RECORDS);
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn brokers_that_began_with_kraft_start_after_a_power_cut() {
    come_back_after_power_cut(Bench::on_kraft(KAFKA, Login::None));
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn brokers_on_zookeeper_start_after_a_power_cut() {
    come_back_after_power_cut(Bench::on_zookeeper(Login::None));
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn rollback_keeps_topics_from_being_deleted() {
    const FORBIDDEN: &str = "delete.topic.enable=false";
    let lab = Lab::plan_zookeeper(&Distribution::fetch(KAFKA), 1, &BROKERS, FORBIDDEN);
    let mut bench = Bench::new(lab, Login::None, "", "").boot();
    bench.add_controller(CONTROLLER);
    bench.lab.append(CONTROLLER, FORBIDDEN);
    bench.format(CONTROLLER);
    bench.lab.start(CONTROLLER);
    take_step(&mut bench, "brokers-in-migration", &BROKERS, "");
    let in_migration_mode = bench.file(1);
    let without_line = bench.next_file(TO_KRAFT, 1).replace(FORBIDDEN, "");
    bench.lab.eventually(|| bench.require_open(TO_KRAFT, 1, &without_line));
    bench.restart_with(1, &without_line);

    let edited_back = in_migration_mode.replace(FORBIDDEN, "");
    let closed = decision(&bench, "rollback", 1, &edited_back);
    assert_eq!(closed["exit_code"], 2, "{closed:#}");
    bench.lab.stop(&[1]);
    assert_eq!(decision(&bench, "restart", 1, &edited_back)["exit_code"], 2);
    let repaired = edited(&edited_back, &closed["next_actions"][0]["config"]);
    assert!(repaired.contains(FORBIDDEN), "{closed:#}");
    bench.lab.eventually(|| bench.require_open("rollback", 1, &repaired));
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn protocol_doesnt_rise_because_its_line_is_gone() {
    const PROTOCOL: &str = "inter.broker.protocol.version=3.6";
    let lab = Lab::plan_zookeeper(&Distribution::fetch(KAFKA), 1, &BROKERS, PROTOCOL);
    let mut bench = Bench::new(lab, Login::None, "", "").boot();
    let file = bench.file(1);
    for is_stopped in [false, true] {
        if is_stopped {
            bench.lab.stop(&[1]);
        }
        let closed = decision(&bench, "restart", 1, &file.replace(PROTOCOL, ""));
        assert_eq!(ids(&closed["problems"]), ["protocol-kept"], "{closed:#}");
        for next in [
            file.clone(),
            file.replace(PROTOCOL, "inter.broker.protocol.version=3.9"),
        ] {
            bench.lab.eventually(|| bench.require_open("restart", 1, &next));
        }
    }
}
