//! Brokers ignore a controller whose counters are below their own. No rollback through open gates ends like that.

use std::fs;
use std::time::Duration;

use crate::harness::answers::ids;
use crate::harness::lab::ZOOKEEPER_IDS;
use crate::harness::two_brokers::{BROKERS, CONTROLLER, TwoBrokers};

const NOTHING: [&str; 0] = [];

fn in_soak_period(name: &'static str) -> TwoBrokers {
    let mut cluster = TwoBrokers::in_dual_write(name, &[CONTROLLER]);
    cluster.move_to_kraft(&BROKERS);
    cluster
}

/// The next active controller writes all these changes of a partition at once. Afterward, nothing seems wrong.
fn restart_brokers_without_zookeeper(cluster: &mut TwoBrokers) {
    cluster.lab.stop(&ZOOKEEPER_IDS[..1]);
    for id in [BROKERS, BROKERS].concat() {
        cluster.restart(&[id]);
        cluster.await_port(id);
        cluster.lab.await_brokers();
        cluster.await_replicas();
    }
    cluster.lab.kill(CONTROLLER);
    cluster.lab.start(ZOOKEEPER_IDS[0]);
    cluster.lab.start(CONTROLLER);
    cluster.follow_status();
}

#[test]
#[ignore = "needs two clusters, so only a slice runs it"]
fn rollback_after_a_stall_interrupts_writes_no_longer_than_any_other() {
    /// For the pauses of a busy machine. With old epochs, the script itself waits 50 s before it restarts a broker.
    const MARGIN: Duration = Duration::from_secs(10);
    let mut stalled = in_soak_period("stall");
    restart_brokers_without_zookeeper(&mut stalled);
    let outcome = stalled.roll_back();
    let refusal = stalled.longest_refusal;
    drop(stalled);
    assert!(outcome.has_repaired_epochs, "{outcome:?}");
    let stop = outcome
        .steps
        .iter()
        .position(|step| step == "stop-controllers")
        .expect("the controllers have stopped");
    assert_eq!(outcome.steps[stop + 1..], ["leave-migration-mode"; 2]);
    assert_eq!(Vec::from_iter(&outcome.accepted), NOTHING);

    let mut control = in_soak_period("no-stall");
    control.roll_back();
    println!(
        "longest refusal: {refusal:.1?} after the stall, {:.1?} without",
        control.longest_refusal
    );
    assert!(refusal <= control.longest_refusal + MARGIN);
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn leader_that_ignores_the_controller_is_named_and_restarted() {
    let mut cluster = in_soak_period("ignored");
    restart_brokers_without_zookeeper(&mut cluster);
    cluster.flags += " --accept=zookeeper-has-epochs";

    let outcome = cluster.roll_back();
    assert!(
        outcome.steps.iter().any(|step| step == "restart-ignoring-leader"),
        "{outcome:?}"
    );
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn low_controller_epoch_blocks_every_answer_until_a_new_election() {
    let mut cluster = TwoBrokers::in_dual_write("low-epoch", &[CONTROLLER]);
    cluster.lab.stop(&[CONTROLLER]);
    // This stands for 400 elections.
    let file = cluster.lab.data(CONTROLLER).join("__cluster_metadata-0/quorum-state");
    let mut state: serde_json::Value = serde_json::from_slice(&fs::read(&file).expect("a file")).expect("JSON");
    state["leaderEpoch"] = 400.into();
    fs::write(&file, state.to_string()).expect("a written file");
    cluster.lab.start(CONTROLLER);
    cluster.follow_status();
    // The controller now writes the state of every partition.
    cluster.restart(&[1]);
    cluster.follow_status();
    cluster.lab.stop(&[CONTROLLER]);
    cluster.delete_znode("/controller");
    cluster.delete_znode("/migration");

    let blocked = cluster.until("gate rollback 1", "controller-epoch-fits");
    // The controller that is running doesn't read the new epoch.
    cluster.lab.paste(
        1,
        blocked["next_actions"][0]["commands"][0].as_str().expect("a command"),
    );
    for question in ["gate rollback", "gate restart 1", "health", "status"] {
        let answer = cluster.until(question, "controller-epoch-fits");
        assert_eq!(
            (&answer["exit_code"], ids(&answer["next_actions"])[0]),
            (&2.into(), "raise-controller-epoch")
        );
    }
    assert_eq!(
        cluster.roll_back().steps,
        ["raise-controller-epoch", "leave-migration-mode", "leave-migration-mode"]
    );
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn controller_with_a_lower_epoch_than_the_brokers_know_is_replaced() {
    let mut cluster = TwoBrokers::in_dual_write("stale", &[CONTROLLER]);
    cluster.lab.stop(&[CONTROLLER]);
    let known: i32 = cluster
        .read_znode("/controller_epoch")
        .and_then(|epoch| epoch.parse().ok())
        .expect("an epoch");
    // The election adds 1.
    cluster.lab.paste(
        1,
        &format!(
            "zookeeper-shell.sh {} set /controller_epoch {}",
            cluster.zookeeper,
            known - 2
        ),
    );
    cluster.delete_znode("/controller");
    cluster.delete_znode("/migration");

    for question in ["gate restart 1", "health", "status", "gate rollback"] {
        assert_ne!(cluster.until(question, "controller-is-obeyed")["exit_code"], 0);
    }
    assert_eq!(
        cluster.roll_back().steps,
        [
            "replace-ignored-controller",
            "leave-migration-mode",
            "leave-migration-mode"
        ]
    );
}
