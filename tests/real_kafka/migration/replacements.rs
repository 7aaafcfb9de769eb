//! Nodes are added, replaced and retired in the middle of a migration. The operator then finalizes it, or rolls back.

mod fleet;

use std::time::Instant;

use self::fleet::Fleet;
use crate::KAFKA;
use crate::harness::advice::replace_controller;
use crate::harness::answers::{ids, with_flags};
use crate::harness::client::Client;
use crate::harness::cluster::{Cluster, SMALLEST, Shape, Voters};
use crate::harness::distribution::Distribution;
use crate::harness::lab::{Lab, ZOOKEEPER_IDS};
use crate::harness::operator::{self, Action};
use crate::harness::polling::require;

const STEP_2: &str = "brokers-in-migration";
const STEP_3: &str = "brokers-migrated";
const STEP_4: &str = "finalized";

/// The lost broker has already registered with the controllers, and the one with the empty disk hasn't.
fn changed_in_step_2(protocol: &str) -> Fleet {
    let mut fleet = Fleet::provisioned(protocol);
    let restarted = fleet.restart_next(STEP_2);
    fleet.make_every_change(restarted, other_than(restarted));
    fleet
}

/// The lost broker is in migration mode, and the one with the empty disk runs KRaft.
fn changed_in_step_3() -> Fleet {
    let mut fleet = Fleet::provisioned("3.9");
    fleet.take_steps(&[STEP_2]);
    let restarted = fleet.restart_next(STEP_3);
    fleet.make_every_change(other_than(restarted), restarted);
    fleet
}

fn changed_in_soak_period() -> Fleet {
    let mut fleet = Fleet::provisioned("3.9");
    fleet.take_steps(&[STEP_2, STEP_3]);
    fleet.until("health", 0);
    fleet.until(&format!("stage {STEP_3} --snapshot {}", fleet.soak_proof()), 0);
    fleet.make_every_change(1, 2);
    fleet
}

fn other_than(broker: i32) -> i32 {
    if broker == 1 { 2 } else { 1 }
}

/// The registration of the retired broker stays until it matters: it only supports the metadata.version of 3.8.
#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn changes_in_step_2_lead_to_kraft() {
    let mut fleet = changed_in_step_2("3.8");
    fleet.take_steps(&[STEP_2, STEP_3, STEP_4]);
    fleet.assert_finalized();

    let upgrade = format!(
        "kafka-features.sh --bootstrap-server {} upgrade --metadata 3.9",
        fleet.lab.broker(3)
    );
    let refusal = fleet.lab.try_paste(3, &upgrade).expect_err("Kafka refuses the upgrade");
    assert!(refusal.contains("only supports versions"), "{refusal}");
    let closed = fleet.until("gate finalize-upgrade", 1);
    assert_eq!(ids(&closed["problems"]), ["no-retired-broker"]);
    let removal = Action::first(&closed).referral().expect("a gate");
    assert!(fleet.take_all(&removal).contains(&"unregister-broker".to_owned()));
    fleet.take_all("gate finalize-upgrade");
    fleet.until("gate finalize-upgrade", 4);
}

#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn changes_in_step_2_lead_back() {
    changed_in_step_2("3.9").roll_back();
}

#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn changes_in_steps_3_and_4_lead_to_kraft() {
    let mut fleet = changed_in_step_3();
    fleet.take_steps(&[STEP_3]);
    let restarted = fleet.restart_next(STEP_4);
    let waiting = Action::first(&fleet.until(&format!("gate {STEP_4}"), 0)).nodes()[0];
    assert_ne!(waiting, restarted);
    fleet.replace_controller(waiting);
    fleet.take_steps(&[STEP_4]);
    fleet.assert_finalized();
}

#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn changes_in_step_3_lead_back() {
    changed_in_step_3().roll_back();
}

#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn changes_in_the_soak_period_lead_to_kraft() {
    let mut fleet = changed_in_soak_period();
    fleet.take_steps(&[&format!("{STEP_4} --soak 1s --since {}", fleet.soak_proof())]);
    fleet.assert_finalized();
}

#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn changes_in_the_soak_period_lead_back() {
    let mut fleet = changed_in_soak_period();
    let warnings = fleet.until("gate rollback", 0)["warnings"].to_string();
    fleet.roll_back();
    assert!(
        warnings.contains("brokers 2, 3 and 4 was formatted for KRaft"),
        "{warnings}"
    );
}

#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn changes_in_the_last_step_of_a_rollback_lead_back() {
    let mut fleet = Fleet::provisioned("3.9");
    fleet.take_steps(&[STEP_2]);
    fleet.give_up_controllers();
    fleet.replace_broker_as_advised(1, 3);
    fleet.until("gate remove-broker 1", 4);
    fleet.roll_back();
}

#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn broker_is_replaced_during_the_finalization() {
    let mut fleet = Fleet::provisioned("3.9");
    fleet.take_steps(&[STEP_2, STEP_3]);
    fleet.restart_next(STEP_4);
    fleet.replace_broker_as_advised(1, 3);
    assert!(
        fleet
            .take_all("gate remove-broker 1")
            .contains(&"unregister-broker".to_owned())
    );
    fleet.take_steps(&[STEP_4]);
    fleet.assert_finalized();
}

#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn voter_of_a_dynamic_quorum_is_replaced_in_the_soak_period() {
    let shape = Shape {
        controllers: 3,
        topics: true,
        voters: Voters::Dynamic,
        ..SMALLEST
    };
    let mut cluster = Cluster::start(&Distribution::fetch(KAFKA), shape);
    let client = Client::start(&[cluster.endpoint(1)], &[("orders", 6)]);
    cluster.provision_controllers();
    cluster.add_voter(3002);
    cluster.add_voter(3003);
    let [second, third, last] = [STEP_2, STEP_3, STEP_4].map(|step| with_flags(&cluster, &format!("gate {step}")));
    operator::take_step(cluster.hand_over(), &second);
    operator::take_step(cluster.hand_over(), &third);
    let leader = cluster.leader();
    assert_eq!(
        replace_controller(&mut cluster, leader),
        ["stop-controller", "remove-voter", "format-again", "add-voter"]
    );
    operator::take_step(cluster.hand_over(), &last);
    cluster
        .lab()
        .until(&with_flags(&cluster, "stage finalized --health"), 0);
    client.assert_kept();
}

#[test]
#[ignore = "needs a cluster of its own, so only a slice runs it"]
fn zookeeper_server_that_hangs_or_is_down_is_named() {
    let mut lab = Lab::on_zookeeper(&Distribution::fetch(KAFKA), 3, &[1], "");
    let last = ZOOKEEPER_IDS[2];
    await_warning(&lab, last, false);
    lab.jvm(last).hold(true);
    await_warning(&lab, last, true);
    lab.kill(last);
    await_warning(&lab, last, true);
    lab.start(last);
    await_warning(&lab, last, false);
}

fn await_warning(lab: &Lab, server: i32, is_expected: bool) {
    let port = lab.ports_of(server).pop_first().expect("a port");
    let warning = format!("ZooKeeper server 127.0.0.1:{port} doesn't respond");
    for question in ["status", "plan", "doctor"] {
        lab.eventually(|| {
            let began = Instant::now();
            let answer = lab.ask(question);
            let warnings = answer["warnings"].to_string();
            println!("{:.2?} {warnings}", began.elapsed());
            require(
                answer["exit_code"] == 0 && warnings.contains(&warning) == is_expected,
                || format!("{answer:#}"),
            )
        });
    }
}
