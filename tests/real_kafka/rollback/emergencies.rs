//! From each broken state, a script that only reads the fields of `gate rollback` ends with a healthy ZooKeeper
//! cluster.

mod advice;

use std::fs;

use serde_json::Value;

use crate::harness::answers::ids;
use crate::harness::ask::content::{OF_SUBSCRIPTION, set};
use crate::harness::ask::{self, TOPIC};
use crate::harness::operator::await_dual_write;
use crate::harness::polling::require;
use crate::harness::ports::drop_connections;
use crate::harness::two_brokers::{CONTROLLER, CONTROLLERS, Site};

const NOTHING: [&str; 0] = [];

fn action<'a>(answer: &'a Value, id: &str) -> &'a Value {
    let mut actions = answer["next_actions"].as_array().expect("a list").iter();
    actions
        .find(|action| action["id"] == id)
        .unwrap_or_else(|| panic!("no action {id}: {answer:#}"))
}

fn with_resigning_controller(name: &'static str) -> (Site, Value) {
    let mut site = Site::on_zookeeper(name);
    // ZooKeeper brokers trim the value, but the controllers throw an exception when they unfence a broker.
    set(site.lab.broker(1), TOPIC, "orders", "min.insync.replicas", "1 ");
    site.lab.is_verbose = true;
    site.provision(&[CONTROLLER], "");
    site.enter_migration_mode();

    let status = site.until("status", "leader-stays");
    assert_eq!(ids(&status["problems"])[0], "no-padded-value", "{status:#}");
    assert!(
        !ids(&status["problems"]).contains(&"broker-answers"),
        "the brokers are running: {status:#}"
    );
    assert_eq!(ids(&status["next_actions"]), ["set-values-again", "roll-back"]);
    assert!(site.log(CONTROLLER).contains("Renouncing leadership"));
    (site, status)
}

#[test]
#[ignore = "each emergency needs a cluster, so only the release tier runs it"]
fn controllers_resign_again_and_again() {
    let outcome = with_resigning_controller("resigning").0.roll_back();
    assert!(outcome.accepted.contains("zookeeper-compared"), "{outcome:?}");
}

#[test]
#[ignore = "each emergency needs a cluster, so only the release tier runs it"]
fn controllers_stop_resigning_after_the_printed_repair() {
    let (site, status) = with_resigning_controller("padded");
    site.lab.run_commands(1, action(&status, "set-values-again"));
    site.lab.until("stage brokers-in-migration --health", 0);
}

#[test]
#[ignore = "each emergency needs a cluster, so only the release tier runs it"]
fn controllers_have_no_majority() {
    let mut site = Site::in_dual_write("no-majority", &CONTROLLERS);
    site.move_to_kraft(&[1]);
    site.lab.kill(3002);
    site.lab.kill(3003);
    // The leader needs some seconds to notice that it has lost its majority.
    site.lab.eventually(|| {
        let answer = site.until("status", "connection-refused");
        require(ids(&answer["next_actions"]).contains(&"roll-back"), || {
            format!("{answer:#}")
        })
    });

    let outcome = site.roll_back();
    assert_eq!(
        outcome.steps[..3],
        ["stop-controllers", "return-together", "delete-znodes"]
    );
    assert!(outcome.accepted.contains("controllers-work"), "{outcome:?}");
}

#[test]
#[ignore = "each emergency needs a cluster, so only the release tier runs it"]
fn controllers_are_lost_with_their_disks() {
    let mut site = Site::in_dual_write("lost", &[CONTROLLER]);
    site.move_to_kraft(&[1, 2]);
    site.lab.lose_disk(CONTROLLER);

    let outcome = site.roll_back();
    assert_eq!(
        outcome.steps[..3],
        ["name-zookeeper", "return-together", "delete-znodes"]
    );
    assert!(outcome.accepted.contains("zookeeper-compared"), "{outcome:?}");
}

#[test]
#[ignore = "each emergency needs a cluster, so only the release tier runs it"]
fn host_of_one_controller_drops_connections() {
    let mut site = Site::in_dual_write("dead-host", &CONTROLLERS);
    site.move_to_kraft(&[1]);
    site.lab.kill(3002);
    site.lab.until("gate rollback 1", 0);
    let _dropping = drop_connections(site.lab.controller(3002));

    let outcome = site.roll_back();
    assert_eq!(outcome.steps[..2], ["return-to-migration-mode", "stop-controllers"]);
    assert_eq!(Vec::from_iter(&outcome.accepted), NOTHING);
}

#[test]
#[ignore = "each emergency needs a cluster, so only the release tier runs it"]
fn kraft_broker_does_not_start() {
    let mut site = Site::in_dual_write("no-start", &[CONTROLLER]);
    site.move_to_kraft(&[1]);
    site.lab.stop(&[2]);
    site.edit_for_kraft(2);
    site.lab.append(2, "zookeeper.metadata.migration.enable=true");
    site.lab.start(2);
    site.lab.await_exit(2);
    // A loop that restarts one broker after the other must not go on.
    site.lab.until("gate rollback --expect-brokers 1,2", 1);
    site.lab.until("gate rollback 1 --expect-brokers 1,2", 1);

    let outcome = site.roll_back();
    assert_eq!(
        outcome.steps[..3],
        ["start-node", "return-to-migration-mode", "stop-controllers"]
    );
    assert_eq!(Vec::from_iter(&outcome.accepted), NOTHING);
}

#[test]
#[ignore = "each emergency needs a cluster, so only the release tier runs it"]
fn all_brokers_are_fenced() {
    let mut site = Site::on_zookeeper("fenced");
    site.provision(&[CONTROLLER], "");
    let relay = site.relay_controller();
    site.enter_migration_mode();
    site.await_migration();
    site.move_to_kraft(&[1, 2]);
    drop(relay);
    site.until("status", "no-fenced-broker");

    let outcome = site.roll_back();
    assert_eq!(
        outcome.steps[..4],
        ["stop-controllers", "name-zookeeper", "return-together", "delete-znodes"]
    );
}

#[test]
#[ignore = "each emergency needs a cluster, so only the release tier runs it"]
fn controllers_cannot_command_the_brokers() {
    let mut site = Site::on_zookeeper("no-commands");
    site.provision(
        &[CONTROLLER],
        "listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:SSL",
    );
    site.enter_migration_mode();
    action(&site.until("status", "broker-follows-quorum"), "roll-back");

    let outcome = site.roll_back();
    assert_eq!(outcome.steps[0], "stop-controllers");
    assert_eq!(Vec::from_iter(&outcome.accepted), NOTHING);
}

#[test]
#[ignore = "each emergency needs a cluster, so only the release tier runs it"]
fn writes_to_zookeeper_have_stopped() {
    let mut site = Site::in_dual_write("no-writes", &[CONTROLLER]);
    site.move_to_kraft(&[1, 2]);
    // The next active controller fails on this subscription again and again.
    set(site.lab.broker(1), OF_SUBSCRIPTION, "metrics", "interval.ms", "60000");
    site.restart(&[CONTROLLER]);
    site.until("status", "zookeeper-gets-changes");
    site.create_topic("late");

    let outcome = site.roll_back();
    assert!(outcome.accepted.contains("zookeeper-gets-changes"), "{outcome:?}");
}

#[test]
#[ignore = "each emergency needs a cluster, so only the release tier runs it"]
fn controller_has_the_id_of_a_broker() {
    let mut site = Site::on_zookeeper("same-id");
    site.provision_as(1);
    for question in ["status", "stage quorum-provisioned", "gate brokers-in-migration 1"] {
        let controller = site.lab.controller(CONTROLLER);
        let answer = site
            .lab
            .until(&format!("{question} -C 1@{controller} --expect-brokers 1,2"), 2);
        assert_eq!(ids(&answer["problems"])[0], "controller-has-broker-id", "{answer:#}");
    }
    site.enter_migration_mode();
    site.await_migration();
    assert_eq!(
        ids(&site.until("status", "controller-has-broker-id")["next_actions"]),
        ["roll-back"]
    );

    let outcome = site.roll_back();
    assert_eq!(Vec::from_iter(&outcome.accepted), NOTHING);
}

#[test]
#[ignore = "each emergency needs a cluster, so only the release tier runs it"]
fn reverted_files_leave_the_cluster_without_a_controller() {
    let mut site = Site::in_dual_write("reverted", &[CONTROLLER]);
    site.revert_files();
    site.lab.stop(&[CONTROLLER]);
    let status = site.until("status", "cluster-has-controller");
    assert_eq!(status["exit_code"], 2);
    assert_eq!(ids(&status["next_actions"]), ["finish-rollback"]);
    assert_ne!(site.lab.ask("gate rollback 1 --expect-brokers 1,2")["exit_code"], 4);

    assert_eq!(site.roll_back().steps, ["delete-znodes"]);
}

#[test]
#[ignore = "each emergency needs a cluster, so only the release tier runs it"]
fn old_controllers_come_back() {
    let mut site = Site::in_dual_write("come-back", &[CONTROLLER]);
    site.revert_files();
    site.lab.stop(&[CONTROLLER]);
    site.delete_znode("/controller");
    site.lab.await_brokers();
    let done = site.lab.until("gate rollback --expect-brokers 1,2", 4);
    assert!(
        action(&done, "remove-controllers")["commands"]
            .to_string()
            .contains("delete /migration"),
        "{done:#}"
    );
    site.create_topic("late");
    site.lab.start(CONTROLLER);
    site.await_deletion_in_zookeeper("late");
    action(&site.until("status", "cluster-has-controller"), "finish-rollback");

    let outcome = site.roll_back();
    assert_eq!(outcome.steps[..2], ["find-controller", "stop-controllers"]);
    assert!(outcome.accepted.contains("zookeeper-has-topics"), "{outcome:?}");
}

#[test]
#[ignore = "each emergency needs a cluster, so only the release tier runs it"]
fn znodes_were_deleted_before_the_brokers_left_kraft() {
    let mut site = Site::in_dual_write("znodes-first", &[CONTROLLER]);
    site.move_to_kraft(&[1]);
    site.lab.stop(&[CONTROLLER]);
    site.delete_znode("/controller");
    site.delete_znode("/migration");

    assert_eq!(site.roll_back().steps[0], "return-together");
}

#[test]
#[ignore = "each emergency needs a cluster, so only the release tier runs it"]
fn brokers_join_controllers_that_were_finalized_too_early() {
    let mut site = Site::in_dual_write("early", &[CONTROLLER]);
    site.lab.stop(&[CONTROLLER]);
    site.remove_lines(
        CONTROLLER,
        &["zookeeper.metadata.migration.enable", "zookeeper.connect"],
    );
    site.lab.start(CONTROLLER);
    let status = site.until("status", "finalized-over-zookeeper");
    assert_eq!(site.lab.ask("gate rollback")["exit_code"], 2);

    let join = action(&status, "join-finalized-controllers");
    assert_eq!(join["pace"], "together");
    site.lab.stop(&[1, 2]);
    for id in [1, 2] {
        site.lab.configure(id, &join["config"]);
        site.lab.start(id);
    }
    site.lab.until("stage finalized --health", 0);
    assert_eq!(Vec::from_iter(site.finish()), NOTHING);
}

/// Kafka 3.9 refuses such an ACL.
#[test]
#[ignore = "each emergency needs a cluster, so only the release tier runs it"]
fn principal_without_a_type_stops_the_writes_to_zookeeper() {
    const READ: i8 = 3;
    let authorizer = |class: &str| format!("authorizer.class.name={class}\nsuper.users=User:ANONYMOUS");
    let mut site = Site::of_release(
        "no-type",
        "3.7.2",
        &authorizer("kafka.security.authorizer.AclAuthorizer"),
    );
    site.provision(
        &[CONTROLLER],
        &authorizer("org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
    );
    site.enter_migration_mode();
    await_dual_write(&mut site.lab, "");
    ask::allow(site.lab.controller(CONTROLLER), "alice", TOPIC, "orders", READ).expect("an ACL");

    let answer = site.until("gate rollback", "zookeeper-can-store");
    let delete = &answer["next_actions"][0];
    assert_eq!(ids(&delete["cautions"]), ["use-admin-api"], "{delete:#}");
    let remove = "--remove --force --allow-principal alice --operation Read --topic orders";
    let refusal = site.lab.try_paste(
        1,
        &format!("kafka-acls.sh --bootstrap-server {} {remove}", site.lab.broker(1)),
    );
    assert!(refusal.is_err(), "kafka-acls.sh can delete the ACL");
    site.restart(&[CONTROLLER]);
    site.until("status", "zookeeper-can-store");

    assert!(site.roll_back().accepted.contains("zookeeper-can-store"));
}

#[test]
#[ignore = "each emergency needs a cluster, so only the release tier runs it"]
fn directory_without_a_topic_id_is_named_and_moved() {
    let mut site = Site::on_zookeeper("stray-directory");
    let directories = [1, 2].map(|id| (id, site.lab.data(id).join("deleted-0")));
    for (_, directory) in &directories {
        fs::create_dir(directory).expect("a directory");
    }
    site.provision(&[CONTROLLER], "");
    site.enter_migration_mode();
    site.await_migration();
    for (id, directory) in directories.iter().rev() {
        // The directory of a broker that has just started only counts in a later answer.
        let status = site.lab.eventually(|| {
            let status = site.until("status", "stray-directories-renamed");
            let has_advice = ids(&status["next_actions"]).contains(&"move-stray-directories");
            require(has_advice, || format!("{status:#}")).map(|()| status)
        });
        let advice = action(&status, "move-stray-directories")["text"]
            .as_str()
            .expect("text");
        assert!(advice.contains(&directory.display().to_string()), "{status:#}");
        site.lab.until(&format!("gate restart {id}"), 0);
        site.lab.stop(&[*id]);
        fs::remove_dir_all(directory).expect("a removed directory");
        site.lab.start(*id);
        site.await_port(*id);
    }
    site.lab.until("health", 0);
    assert!(site.finish().is_empty());
}
