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
use crate::harness::two_brokers::{CONTROLLER, CONTROLLERS, TwoBrokers};

const NOTHING: [&str; 0] = [];

fn action<'a>(answer: &'a Value, id: &str) -> &'a Value {
    let mut actions = answer["next_actions"].as_array().expect("a list").iter();
    actions
        .find(|action| action["id"] == id)
        .unwrap_or_else(|| panic!("no action {id}: {answer:#}"))
}

fn with_resigning_controller(name: &'static str) -> (TwoBrokers, Value) {
    let mut cluster = TwoBrokers::on_zookeeper(name);
    // ZooKeeper brokers trim the value, but the controllers throw an exception when they unfence a broker.
    set(cluster.lab.broker(1), TOPIC, "orders", "min.insync.replicas", "1 ");
    cluster.lab.is_verbose = true;
    cluster.provision(&[CONTROLLER], "");
    cluster.enter_migration_mode();

    let status = cluster.until("status", "leader-stays");
    assert_eq!(ids(&status["problems"])[0], "no-padded-value", "{status:#}");
    assert!(
        !ids(&status["problems"]).contains(&"broker-answers"),
        "the brokers are running: {status:#}"
    );
    assert_eq!(ids(&status["next_actions"]), ["set-values-again", "roll-back"]);
    assert!(cluster.log(CONTROLLER).contains("Renouncing leadership"));
    (cluster, status)
}

#[test]
#[ignore = "each emergency needs a cluster, so only a slice runs it"]
fn controllers_resign_again_and_again() {
    let outcome = with_resigning_controller("resigning").0.roll_back();
    assert!(outcome.accepted.contains("zookeeper-compared"), "{outcome:?}");
}

#[test]
#[ignore = "each emergency needs a cluster, so only a slice runs it"]
fn controllers_stop_resigning_after_the_printed_repair() {
    let (cluster, status) = with_resigning_controller("padded");
    cluster.lab.run_commands(1, action(&status, "set-values-again"));
    cluster.lab.until("stage brokers-in-migration --health", 0);
}

#[test]
#[ignore = "each emergency needs a cluster, so only a slice runs it"]
fn controllers_have_no_majority() {
    let mut cluster = TwoBrokers::in_dual_write("no-majority", &CONTROLLERS);
    cluster.move_to_kraft(&[1]);
    cluster.lab.kill(3002);
    cluster.lab.kill(3003);
    // The leader needs some seconds to notice that it has lost its majority.
    cluster.lab.eventually(|| {
        let answer = cluster.until("status", "connection-refused");
        require(ids(&answer["next_actions"]).contains(&"roll-back"), || {
            format!("{answer:#}")
        })
    });

    let outcome = cluster.roll_back();
    assert_eq!(
        outcome.steps[..3],
        ["stop-controllers", "return-together", "delete-znodes"]
    );
    assert!(outcome.accepted.contains("controllers-work"), "{outcome:?}");
}

#[test]
#[ignore = "each emergency needs a cluster, so only a slice runs it"]
fn controllers_are_lost_with_their_disks() {
    let mut cluster = TwoBrokers::in_dual_write("lost", &[CONTROLLER]);
    cluster.move_to_kraft(&[1, 2]);
    cluster.lab.lose_disk(CONTROLLER);

    let outcome = cluster.roll_back();
    assert_eq!(
        outcome.steps[..3],
        ["name-zookeeper", "return-together", "delete-znodes"]
    );
    assert!(outcome.accepted.contains("zookeeper-compared"), "{outcome:?}");
}

#[test]
#[ignore = "each emergency needs a cluster, so only a slice runs it"]
fn host_of_one_controller_drops_connections() {
    let mut cluster = TwoBrokers::in_dual_write("dead-host", &CONTROLLERS);
    cluster.move_to_kraft(&[1]);
    cluster.lab.kill(3002);
    cluster.lab.until("gate rollback 1", 0);
    let _dropping = drop_connections(cluster.lab.controller(3002));

    let outcome = cluster.roll_back();
    assert_eq!(outcome.steps[..2], ["return-to-migration-mode", "stop-controllers"]);
    assert_eq!(Vec::from_iter(&outcome.accepted), NOTHING);
}

#[test]
#[ignore = "each emergency needs a cluster, so only a slice runs it"]
fn kraft_broker_does_not_start() {
    let mut cluster = TwoBrokers::in_dual_write("no-start", &[CONTROLLER]);
    cluster.move_to_kraft(&[1]);
    cluster.lab.stop(&[2]);
    cluster.edit_for_kraft(2);
    cluster.lab.append(2, "zookeeper.metadata.migration.enable=true");
    cluster.lab.start(2);
    cluster.lab.await_exit(2);
    // A loop that restarts one broker after the other must not go on.
    cluster.lab.until("gate rollback --expect-brokers 1,2", 1);
    cluster.lab.until("gate rollback 1 --expect-brokers 1,2", 1);

    let outcome = cluster.roll_back();
    assert_eq!(
        outcome.steps[..3],
        ["start-node", "return-to-migration-mode", "stop-controllers"]
    );
    assert_eq!(Vec::from_iter(&outcome.accepted), NOTHING);
}

#[test]
#[ignore = "each emergency needs a cluster, so only a slice runs it"]
fn all_brokers_are_fenced() {
    let mut cluster = TwoBrokers::on_zookeeper("fenced");
    cluster.provision(&[CONTROLLER], "");
    let relay = cluster.relay_controller();
    cluster.enter_migration_mode();
    cluster.await_migration();
    cluster.move_to_kraft(&[1, 2]);
    drop(relay);
    cluster.until("status", "no-fenced-broker");

    let outcome = cluster.roll_back();
    assert_eq!(
        outcome.steps[..4],
        ["stop-controllers", "name-zookeeper", "return-together", "delete-znodes"]
    );
}

#[test]
#[ignore = "each emergency needs a cluster, so only a slice runs it"]
fn controllers_cannot_command_the_brokers() {
    let mut cluster = TwoBrokers::on_zookeeper("no-commands");
    cluster.provision(
        &[CONTROLLER],
        "listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:SSL",
    );
    cluster.enter_migration_mode();
    action(&cluster.until("status", "broker-follows-quorum"), "roll-back");

    let outcome = cluster.roll_back();
    assert_eq!(outcome.steps[0], "stop-controllers");
    assert_eq!(Vec::from_iter(&outcome.accepted), NOTHING);
}

#[test]
#[ignore = "each emergency needs a cluster, so only a slice runs it"]
fn writes_to_zookeeper_have_stopped() {
    let mut cluster = TwoBrokers::in_dual_write("no-writes", &[CONTROLLER]);
    cluster.move_to_kraft(&[1, 2]);
    // The next active controller fails on this subscription again and again.
    set(
        cluster.lab.broker(1),
        OF_SUBSCRIPTION,
        "metrics",
        "interval.ms",
        "60000",
    );
    cluster.restart(&[CONTROLLER]);
    cluster.until("status", "zookeeper-gets-changes");
    cluster.create_topic("late");

    let outcome = cluster.roll_back();
    assert!(outcome.accepted.contains("zookeeper-gets-changes"), "{outcome:?}");
}

#[test]
#[ignore = "each emergency needs a cluster, so only a slice runs it"]
fn controller_has_the_id_of_a_broker() {
    let mut cluster = TwoBrokers::on_zookeeper("same-id");
    cluster.provision_as(1);
    for question in ["status", "stage quorum-provisioned", "gate brokers-in-migration 1"] {
        let controller = cluster.lab.controller(CONTROLLER);
        let answer = cluster
            .lab
            .until(&format!("{question} -C 1@{controller} --expect-brokers 1,2"), 2);
        assert_eq!(ids(&answer["problems"])[0], "controller-has-broker-id", "{answer:#}");
    }
    cluster.enter_migration_mode();
    cluster.await_migration();
    assert_eq!(
        ids(&cluster.until("status", "controller-has-broker-id")["next_actions"]),
        ["roll-back"]
    );

    let outcome = cluster.roll_back();
    assert_eq!(Vec::from_iter(&outcome.accepted), NOTHING);
}

#[test]
#[ignore = "each emergency needs a cluster, so only a slice runs it"]
fn reverted_files_leave_the_cluster_without_a_controller() {
    let mut cluster = TwoBrokers::in_dual_write("reverted", &[CONTROLLER]);
    cluster.revert_files();
    cluster.lab.stop(&[CONTROLLER]);
    let status = cluster.until("status", "cluster-has-controller");
    assert_eq!(status["exit_code"], 2);
    assert_eq!(ids(&status["next_actions"]), ["finish-rollback"]);
    assert_ne!(cluster.lab.ask("gate rollback 1 --expect-brokers 1,2")["exit_code"], 4);

    assert_eq!(cluster.roll_back().steps, ["delete-znodes"]);
}

#[test]
#[ignore = "each emergency needs a cluster, so only a slice runs it"]
fn old_controllers_come_back() {
    let mut cluster = TwoBrokers::in_dual_write("come-back", &[CONTROLLER]);
    cluster.revert_files();
    cluster.lab.stop(&[CONTROLLER]);
    cluster.delete_znode("/controller");
    cluster.lab.await_brokers();
    let done = cluster.lab.until("gate rollback --expect-brokers 1,2", 4);
    assert!(
        action(&done, "remove-controllers")["commands"]
            .to_string()
            .contains("delete /migration"),
        "{done:#}"
    );
    cluster.create_topic("late");
    cluster.lab.start(CONTROLLER);
    cluster.await_deletion_in_zookeeper("late");
    action(&cluster.until("status", "cluster-has-controller"), "finish-rollback");

    let outcome = cluster.roll_back();
    assert_eq!(outcome.steps[..2], ["find-controller", "stop-controllers"]);
    assert!(outcome.accepted.contains("zookeeper-has-topics"), "{outcome:?}");
}

#[test]
#[ignore = "each emergency needs a cluster, so only a slice runs it"]
fn znodes_were_deleted_before_the_brokers_left_kraft() {
    let mut cluster = TwoBrokers::in_dual_write("znodes-first", &[CONTROLLER]);
    cluster.move_to_kraft(&[1]);
    cluster.lab.stop(&[CONTROLLER]);
    cluster.delete_znode("/controller");
    cluster.delete_znode("/migration");

    assert_eq!(cluster.roll_back().steps[0], "return-together");
}

#[test]
#[ignore = "each emergency needs a cluster, so only a slice runs it"]
fn brokers_join_controllers_that_were_finalized_too_early() {
    let mut cluster = TwoBrokers::in_dual_write("early", &[CONTROLLER]);
    cluster.lab.stop(&[CONTROLLER]);
    cluster.remove_lines(
        CONTROLLER,
        &["zookeeper.metadata.migration.enable", "zookeeper.connect"],
    );
    cluster.lab.start(CONTROLLER);
    let status = cluster.until("status", "finalized-over-zookeeper");
    assert_eq!(cluster.lab.ask("gate rollback")["exit_code"], 2);

    let join = action(&status, "join-finalized-controllers");
    assert_eq!(join["pace"], "together");
    cluster.lab.stop(&[1, 2]);
    for id in [1, 2] {
        cluster.lab.configure(id, &join["config"]);
        cluster.lab.start(id);
    }
    cluster.lab.until("stage finalized --health", 0);
    assert_eq!(Vec::from_iter(cluster.finish()), NOTHING);
}

/// Kafka 3.9 refuses such an ACL.
#[test]
#[ignore = "each emergency needs a cluster, so only a slice runs it"]
fn principal_without_a_type_stops_the_writes_to_zookeeper() {
    const READ: i8 = 3;
    let authorizer = |class: &str| format!("authorizer.class.name={class}\nsuper.users=User:ANONYMOUS");
    let mut cluster = TwoBrokers::of_release(
        "no-type",
        "3.7.2",
        &authorizer("kafka.security.authorizer.AclAuthorizer"),
    );
    cluster.provision(
        &[CONTROLLER],
        &authorizer("org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
    );
    cluster.enter_migration_mode();
    await_dual_write(&mut cluster.lab, "");
    ask::allow(cluster.lab.controller(CONTROLLER), "alice", TOPIC, "orders", READ).expect("an ACL");

    let answer = cluster.until("gate rollback", "zookeeper-can-store");
    let delete = &answer["next_actions"][0];
    assert_eq!(ids(&delete["cautions"]), ["use-admin-api"], "{delete:#}");
    let remove = "--remove --force --allow-principal alice --operation Read --topic orders";
    let refusal = cluster.lab.try_paste(
        1,
        &format!("kafka-acls.sh --bootstrap-server {} {remove}", cluster.lab.broker(1)),
    );
    assert!(refusal.is_err(), "kafka-acls.sh can delete the ACL");
    cluster.restart(&[CONTROLLER]);
    cluster.until("status", "zookeeper-can-store");

    assert!(cluster.roll_back().accepted.contains("zookeeper-can-store"));
}

#[test]
#[ignore = "each emergency needs a cluster, so only a slice runs it"]
fn directory_without_a_topic_id_is_named_and_moved() {
    let mut cluster = TwoBrokers::on_zookeeper("stray-directory");
    let directories = [1, 2].map(|id| (id, cluster.lab.data(id).join("deleted-0")));
    for (_, directory) in &directories {
        fs::create_dir(directory).expect("a directory");
    }
    cluster.provision(&[CONTROLLER], "");
    cluster.enter_migration_mode();
    cluster.await_migration();
    for (id, directory) in directories.iter().rev() {
        // The directory of a broker that has just started only counts in a later answer.
        let status = cluster.lab.eventually(|| {
            let status = cluster.until("status", "stray-directories-renamed");
            let has_advice = ids(&status["next_actions"]).contains(&"move-stray-directories");
            require(has_advice, || format!("{status:#}")).map(|()| status)
        });
        let advice = action(&status, "move-stray-directories")["text"]
            .as_str()
            .expect("text");
        assert!(advice.contains(&directory.display().to_string()), "{status:#}");
        cluster.lab.until(&format!("gate restart {id}"), 0);
        cluster.lab.stop(&[*id]);
        fs::remove_dir_all(directory).expect("a removed directory");
        cluster.lab.start(*id);
        cluster.await_port(*id);
    }
    cluster.lab.until("health", 0);
    assert!(cluster.finish().is_empty());
}
