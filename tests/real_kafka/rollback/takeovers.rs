//! ZooKeeper and the KRaft controllers each have metadata that the other side lacks. The advice keeps the current side.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::harness::answers::ids;
use crate::harness::operator::await_dual_write;
use crate::harness::polling::require;
use crate::harness::two_brokers::{BROKERS, CONTROLLER, Site};

const NOTHING: [&str; 0] = [];
const RECORDS: i64 = 5;
const BACK_UP: &str = "cp -r data backup";
/// Of [`Site::advance_zookeeper`]: far more transactions than the test needs otherwise.
const MANY_SESSIONS: usize = 1_500;

pub(crate) fn create_filled_topic(site: &mut Site, topic: &str) {
    site.create_topic(topic);
    fill(site, topic);
}

pub(crate) fn fill(site: &Site, topic: &str) {
    for _ in 0..RECORDS {
        site.lab
            .eventually(|| require(site.lab.write(topic), || format!("{topic} refuses records")));
    }
}

pub(crate) fn has_records(site: &Site, topic: &str) -> bool {
    site.lab.records(topic) >= RECORDS
}

fn assert_controllers_stay_stopped(answer: &Value) {
    assert_ne!(answer["exit_code"], 0, "{answer:#}");
    assert_eq!(ids(&answer["next_actions"]), ["give-up-controllers"], "{answer:#}");
    assert_eq!(ids(&answer["next_actions"][0]["cautions"]), NOTHING);
}

/// Steps 2 and 3 of the rollback by hand. A broker then becomes the controller, and creates a topic.
fn after_takeover(name: &'static str, deleted: &[&str]) -> Site {
    let mut site = Site::in_dual_write(name, &[CONTROLLER]);
    site.lab.stop(&[CONTROLLER]);
    for path in deleted {
        site.delete_znode(path);
    }
    site.lab.eventually(|| {
        let answer = site.lab.ask("gate restart 1");
        require(answer["exit_code"] == 0, || format!("{answer:#}"))
    });
    create_filled_topic(&mut site, "late");
    site
}

const FORWARD: [&str; 5] = [
    "status",
    "health",
    "gate brokers-migrated",
    "gate finalized",
    "gate restart controller/3001",
];

#[test]
#[ignore = "needs a cluster, so only the release tier runs it"]
fn half_done_rollback_ends_before_the_next_migration_begins() {
    let mut site = after_takeover("half-done", &["/controller"]);
    for question in FORWARD {
        assert_controllers_stay_stopped(&site.lab.ask(&format!("{question} {}", site.flags)));
    }
    site.until("status", "controllers-outdated");

    assert_eq!(Vec::from_iter(&site.roll_back().accepted), NOTHING);
    site.lab.lose_disk(CONTROLLER);
    site.controllers.clear();
    site.provision(&[CONTROLLER], "");
    site.enter_migration_mode();
    await_dual_write(&mut site.lab, " --expect-brokers 1,2");
    assert!(has_records(&site, "late"));
}

#[test]
#[ignore = "needs a cluster, so only the release tier runs it"]
fn controllers_that_start_after_step_3_are_given_up() {
    let mut site = after_takeover("started-again", &["/controller", "/migration"]);
    assert_controllers_stay_stopped(&site.lab.ask(&format!("status {}", site.flags)));
    site.lab.start(CONTROLLER);
    site.until("status", "controllers-outdated");
    for question in FORWARD {
        assert_controllers_stay_stopped(&site.lab.ask(&format!("{question} {}", site.flags)));
    }

    let outcome = site.roll_back();
    assert_eq!(
        (outcome.steps[0].as_str(), outcome.accepted),
        ("stop-controllers", BTreeSet::new())
    );
    assert!(has_records(&site, "late"));
}

/// In the dual write, with a backup of ZooKeeper from before the migration, and a topic that the backup lacks.
fn with_backup(name: &'static str, later_sessions: usize) -> Site {
    let mut site = Site::on_zookeeper(name);
    site.on_stopped_zookeeper(BACK_UP);
    site.advance_zookeeper(later_sessions);
    site.provision(&[CONTROLLER], "");
    site.enter_migration_mode();
    await_dual_write(&mut site.lab, "");
    create_filled_topic(&mut site, "late");
    site
}

fn restore_with_sessions(site: &mut Site) {
    site.on_stopped_zookeeper("rm -r data; mv backup data");
    site.await_expired_sessions();
    site.advance_zookeeper(MANY_SESSIONS);
}

/// `further` are the steps that `status` needs after ZooKeeper has the metadata.
fn refill_and_roll_back(site: &mut Site, further: &[&str]) {
    for question in ["status", "gate rollback", "gate restart 1"] {
        let answer = site.until(question, "zookeeper-knows-migration");
        assert_eq!(
            (&answer["exit_code"], ids(&answer["next_actions"])),
            (&2.into(), vec!["restore-migration-znodes"])
        );
    }
    assert_eq!(
        site.follow_status(),
        [&["restore-migration-znodes", "restart-leader"], further].concat()
    );
    let outcome = site.roll_back();
    assert_eq!(Vec::from_iter(&outcome.accepted), NOTHING);
    assert!(has_records(site, "late"));
}

#[test]
#[ignore = "needs a cluster, so only the release tier runs it"]
fn restored_zookeeper_that_gives_sessions_gets_the_current_metadata() {
    let mut site = with_backup("restored", 0);
    restore_with_sessions(&mut site);
    refill_and_roll_back(&mut site, &[]);
}

#[test]
#[ignore = "needs a cluster, so only the release tier runs it"]
fn replaced_zookeeper_gives_no_sessions_until_the_brokers_restart() {
    let mut site = with_backup("replaced", MANY_SESSIONS);
    site.on_stopped_zookeeper("rm -r data/version-2");
    refill_and_roll_back(&mut site, &["renew-session"; 2]);
}

#[test]
#[ignore = "needs a cluster, so only the release tier runs it"]
fn loss_needs_acceptance_once_brokers_obey_the_restored_zookeeper() {
    let mut site = with_backup("obeyed", 0);
    restore_with_sessions(&mut site);
    site.restart(&BROKERS);
    assert_controllers_stay_stopped(&site.until("status", "controllers-outdated"));
    let blocked = site.until("gate rollback", "zookeeper-has-content");
    assert_eq!(ids(&blocked["next_actions"]), ["save-changes", "accept-risk"]);

    assert!(site.roll_back().accepted.contains("zookeeper-has-content"));
}

#[test]
#[ignore = "needs a cluster, so only the release tier runs it"]
fn skipped_migration_is_blocked_and_the_records_come_back() {
    let mut site = Site::on_zookeeper("skipped");
    create_filled_topic(&mut site, "audit");
    site.provision(&[CONTROLLER], "zookeeper.metadata.migration.enable=false");
    site.remove_lines(CONTROLLER, &["zookeeper.connect"]);
    site.restart(&[CONTROLLER]);
    site.lab.stop(&BROKERS);
    for id in BROKERS {
        site.edit_for_migration(id);
        site.edit_for_kraft(id);
        site.lab.start(id);
    }
    site.lab.await_brokers();
    // As an application would, which finds that its topic is gone.
    site.create_topic("audit");
    let on_host = site.lab.ask(&format!(
        "gate restart 1 --server-properties {}",
        site.lab.file(1).display()
    ));
    assert!(ids(&on_host["warnings"]).contains(&"stray-records"), "{on_host:#}");
    site.flags = format!("{} --zookeeper {}", site.flags, site.zookeeper);

    for question in ["status", "health", "stage finalized", "gate rollback", "gate restart 1"] {
        let answer = site.lab.until(&format!("{question} {}", site.flags), 2);
        assert_eq!(
            ids(&answer["next_actions"]),
            ["recover-stray-directories"],
            "{answer:#}"
        );
    }
    site.until("status", "migration-skipped");
    assert_eq!(site.follow_status(), ["recover-stray-directories"]);
    assert!(has_records(&site, "audit"));
    assert_eq!(Vec::from_iter(site.finish()), NOTHING);
}
