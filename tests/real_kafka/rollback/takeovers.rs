//! ZooKeeper and the KRaft controllers each have metadata that the other side lacks. The advice keeps the current side.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::harness::answers::ids;
use crate::harness::operator::await_dual_write;
use crate::harness::polling::require;
use crate::harness::two_brokers::{BROKERS, CONTROLLER, TwoBrokers};

const NOTHING: [&str; 0] = [];
const RECORDS: i64 = 5;
const BACK_UP: &str = "cp -r data backup";
/// Of [`TwoBrokers::advance_zookeeper`]: far more transactions than the test needs otherwise.
const MANY_SESSIONS: usize = 1_500;

pub(crate) fn create_filled_topic(cluster: &mut TwoBrokers, topic: &str) {
    cluster.create_topic(topic);
    fill(cluster, topic);
}

pub(crate) fn fill(cluster: &TwoBrokers, topic: &str) {
    for _ in 0..RECORDS {
        cluster
            .lab
            .eventually(|| require(cluster.lab.write(topic), || format!("{topic} refuses records")));
    }
}

pub(crate) fn has_records(cluster: &TwoBrokers, topic: &str) -> bool {
    cluster.lab.records(topic) >= RECORDS
}

fn assert_controllers_stay_stopped(answer: &Value) {
    assert_ne!(answer["exit_code"], 0, "{answer:#}");
    assert_eq!(ids(&answer["next_actions"]), ["give-up-controllers"], "{answer:#}");
    assert_eq!(ids(&answer["next_actions"][0]["cautions"]), NOTHING);
}

/// Steps 2 and 3 of the rollback by hand. A broker then becomes the controller, and creates a topic.
fn after_takeover(name: &'static str, deleted: &[&str]) -> TwoBrokers {
    let mut cluster = TwoBrokers::in_dual_write(name, &[CONTROLLER]);
    cluster.lab.stop(&[CONTROLLER]);
    for path in deleted {
        cluster.delete_znode(path);
    }
    cluster.lab.eventually(|| {
        let answer = cluster.lab.ask("gate restart 1");
        require(answer["exit_code"] == 0, || format!("{answer:#}"))
    });
    create_filled_topic(&mut cluster, "late");
    cluster
}

const FORWARD: [&str; 5] = [
    "status",
    "health",
    "gate brokers-migrated",
    "gate finalized",
    "gate restart controller/3001",
];

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn half_done_rollback_ends_before_the_next_migration_begins() {
    let mut cluster = after_takeover("half-done", &["/controller"]);
    for question in FORWARD {
        assert_controllers_stay_stopped(&cluster.lab.ask(&format!("{question} {}", cluster.flags)));
    }
    cluster.until("status", "controllers-outdated");

    assert_eq!(Vec::from_iter(&cluster.roll_back().accepted), NOTHING);
    cluster.lab.lose_disk(CONTROLLER);
    cluster.controllers.clear();
    cluster.provision(&[CONTROLLER], "");
    cluster.enter_migration_mode();
    await_dual_write(&mut cluster.lab, " --expect-brokers 1,2");
    assert!(has_records(&cluster, "late"));
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn controllers_that_start_after_step_3_are_given_up() {
    let mut cluster = after_takeover("started-again", &["/controller", "/migration"]);
    assert_controllers_stay_stopped(&cluster.lab.ask(&format!("status {}", cluster.flags)));
    cluster.lab.start(CONTROLLER);
    cluster.until("status", "controllers-outdated");
    for question in FORWARD {
        assert_controllers_stay_stopped(&cluster.lab.ask(&format!("{question} {}", cluster.flags)));
    }

    let outcome = cluster.roll_back();
    assert_eq!(
        (outcome.steps[0].as_str(), outcome.accepted),
        ("stop-controllers", BTreeSet::new())
    );
    assert!(has_records(&cluster, "late"));
}

/// In the dual write, with a backup of ZooKeeper from before the migration, and a topic that the backup lacks.
fn with_backup(name: &'static str, later_sessions: usize) -> TwoBrokers {
    let mut cluster = TwoBrokers::on_zookeeper(name);
    cluster.on_stopped_zookeeper(BACK_UP);
    cluster.advance_zookeeper(later_sessions);
    cluster.provision(&[CONTROLLER], "");
    cluster.enter_migration_mode();
    await_dual_write(&mut cluster.lab, "");
    create_filled_topic(&mut cluster, "late");
    cluster
}

fn restore_with_sessions(cluster: &mut TwoBrokers) {
    cluster.on_stopped_zookeeper("rm -r data; mv backup data");
    cluster.await_expired_sessions();
    cluster.advance_zookeeper(MANY_SESSIONS);
}

/// `further` are the steps that `status` needs after ZooKeeper has the metadata.
fn refill_and_roll_back(cluster: &mut TwoBrokers, further: &[&str]) {
    for question in ["status", "gate rollback", "gate restart 1"] {
        let answer = cluster.until(question, "zookeeper-knows-migration");
        assert_eq!(
            (&answer["exit_code"], ids(&answer["next_actions"])),
            (&2.into(), vec!["restore-migration-znodes"])
        );
    }
    assert_eq!(
        cluster.follow_status(),
        [&["restore-migration-znodes", "restart-leader"], further].concat()
    );
    let outcome = cluster.roll_back();
    assert_eq!(Vec::from_iter(&outcome.accepted), NOTHING);
    assert!(has_records(cluster, "late"));
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn restored_zookeeper_that_gives_sessions_gets_the_current_metadata() {
    let mut cluster = with_backup("restored", 0);
    restore_with_sessions(&mut cluster);
    refill_and_roll_back(&mut cluster, &[]);
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn replaced_zookeeper_gives_no_sessions_until_the_brokers_restart() {
    let mut cluster = with_backup("replaced", MANY_SESSIONS);
    cluster.on_stopped_zookeeper("rm -r data/version-2");
    refill_and_roll_back(&mut cluster, &["renew-session"; 2]);
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn loss_needs_acceptance_once_brokers_obey_the_restored_zookeeper() {
    let mut cluster = with_backup("obeyed", 0);
    restore_with_sessions(&mut cluster);
    cluster.restart(&BROKERS);
    assert_controllers_stay_stopped(&cluster.until("status", "controllers-outdated"));
    let blocked = cluster.until("gate rollback", "zookeeper-has-content");
    assert_eq!(ids(&blocked["next_actions"]), ["save-changes", "accept-risk"]);

    assert!(cluster.roll_back().accepted.contains("zookeeper-has-content"));
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn skipped_migration_is_blocked_and_the_records_come_back() {
    let mut cluster = TwoBrokers::on_zookeeper("skipped");
    create_filled_topic(&mut cluster, "audit");
    cluster.provision(&[CONTROLLER], "zookeeper.metadata.migration.enable=false");
    cluster.remove_lines(CONTROLLER, &["zookeeper.connect"]);
    cluster.restart(&[CONTROLLER]);
    cluster.lab.stop(&BROKERS);
    for id in BROKERS {
        cluster.edit_for_migration(id);
        cluster.edit_for_kraft(id);
        cluster.lab.start(id);
    }
    cluster.lab.await_brokers();
    // As an application would, which finds that its topic is gone.
    cluster.create_topic("audit");
    let on_host = cluster.lab.ask(&format!(
        "gate restart 1 --server-properties {}",
        cluster.lab.file(1).display()
    ));
    assert!(ids(&on_host["warnings"]).contains(&"stray-records"), "{on_host:#}");
    cluster.flags = format!("{} --zookeeper {}", cluster.flags, cluster.zookeeper);

    for question in ["status", "health", "stage finalized", "gate rollback", "gate restart 1"] {
        let answer = cluster.lab.until(&format!("{question} {}", cluster.flags), 2);
        assert_eq!(
            ids(&answer["next_actions"]),
            ["recover-stray-directories"],
            "{answer:#}"
        );
    }
    cluster.until("status", "migration-skipped");
    assert_eq!(cluster.follow_status(), ["recover-stray-directories"]);
    assert!(has_records(&cluster, "audit"));
    assert_eq!(Vec::from_iter(cluster.finish()), NOTHING);
}
