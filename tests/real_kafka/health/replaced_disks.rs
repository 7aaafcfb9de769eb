//! A person gets from a failed disk to a healthy cluster with nothing but the answers on the host of the node.

use std::fs;
use std::path::Path;

use serde_json::Value;

use crate::KAFKA;
use crate::harness::answers::{ids, printed_acceptance};
use crate::harness::binary::format_command;
use crate::harness::distribution::Distribution;
use crate::harness::lab::{Lab, Quorum};
use crate::harness::operator::await_dual_write;
use crate::harness::polling::require;
use crate::harness::two_brokers::{BROKERS, CONTROLLER, TwoBrokers};

const TOPIC: &str = "parcels";

fn gate_on_host(lab: &Lab, id: i32) -> String {
    format!("gate restart {id} --server-properties {}", lab.file(id).display())
}

/// The gate may never be open meanwhile.
fn await_refusal(lab: &Lab, id: i32, is_ready: impl Fn(&Value) -> bool) -> Value {
    lab.eventually(|| {
        let answer = lab.ask(&gate_on_host(lab, id));
        assert_ne!(answer["exit_code"], 0, "{answer:#}");
        require(answer["exit_code"] == 2 && is_ready(&answer), || format!("{answer:#}")).map(|()| answer)
    })
}

fn start_through_gate(lab: &mut Lab, id: i32, flags: &str) {
    lab.until(format!("{} {flags}", gate_on_host(lab, id)).trim_end(), 0);
    lab.start(id);
}

fn write(lab: &Lab, records: usize, isr: &[i32]) {
    lab.await_isr(TOPIC, isr);
    for _ in 0..records {
        lab.eventually(|| require(lab.write(TOPIC), || "no acknowledgement".to_owned()));
    }
}

fn assert_whole(lab: &Lab, records: i64) {
    lab.until("health --expect-brokers 1,2", 0);
    lab.await_isr(TOPIC, &BROKERS);
    assert_eq!(lab.records(TOPIC), records);
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn half_copied_disk_of_the_last_replica_doesnt_start() {
    let mut lab = Lab::on_zookeeper(&Distribution::fetch(KAFKA), 1, &BROKERS, "");
    lab.create_topics(&[(TOPIC.to_owned(), vec![vec![2, 1]], None)]);
    write(&lab, 20, &BROKERS);
    lab.stop(&[1]);
    write(&lab, 20, &[2]);
    let records = lab.records(TOPIC);
    lab.stop(&[2]);
    let (partition, old_disk) = (lab.data(2).join("parcels-0"), lab.folder().join("old-disk"));
    fs::rename(&partition, &old_disk).expect("a directory");
    // No node runs, so only the disk itself shows what it lacks.
    let alone = lab.ask(&gate_on_host(&lab, 2));
    assert!(alone["problems"].to_string().contains("parcels-0"), "{alone:#}");

    lab.start(1);
    let blocked = await_refusal(&lab, 2, |answer| ids(&answer["next_actions"]).contains(&"save-copies"));
    assert_eq!(ids(&blocked["next_actions"]), ["correct-directories", "save-copies"]);
    let elsewhere = lab.ask("gate restart 2");
    assert!(printed_acceptance(&elsewhere).is_some_and(|it| it.starts_with("last-replica-on-disk:")));

    fs::rename(&old_disk, &partition).expect("a finished copy");
    start_through_gate(&mut lab, 2, "");
    assert_whole(&lab, records);
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn new_disks_and_lost_files_are_repaired_during_the_migration() {
    let mut cluster = TwoBrokers::on_zookeeper("replaced-disks");
    cluster.create_topic(TOPIC);
    write(&cluster.lab, 20, &BROKERS);
    let records = cluster.lab.records(TOPIC);

    cluster.lab.lose_disk(2);
    let closed = await_refusal(&cluster.lab, 2, |answer| printed_acceptance(answer).is_some());
    assert_eq!(format_command(&closed), None);
    let acceptance = printed_acceptance(&closed).expect("an acceptance");
    start_through_gate(&mut cluster.lab, 2, &format!("--accept {acceptance}"));
    assert_whole(&cluster.lab, records);

    cluster.provision(&[CONTROLLER], "");
    cluster.enter_migration_mode();
    await_dual_write(&mut cluster.lab, "");
    cluster.move_to_kraft(&BROKERS);
    let lab = &mut cluster.lab;
    lab.lose_disk(2);
    let closed = await_refusal(lab, 2, |answer| format_command(answer).is_some());
    lab.paste(2, &format_command(&closed).expect("a command"));
    start_through_gate(lab, 2, "");
    assert_whole(lab, records);

    for id in [1, CONTROLLER] {
        restore_meta_properties(lab, id);
        assert_whole(lab, records);
    }
    assert!(cluster.finish().is_empty());
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn voter_of_a_dynamic_quorum_gets_its_directory_id_back() {
    let mut lab = Lab::on_kraft(&Distribution::fetch(KAFKA), &[1], &[7, 8, 9], Quorum::Dynamic);
    lab.until("health", 0);
    let file = lab.data(8).join("meta.properties");
    let before = directory_id(&file);
    restore_meta_properties(&mut lab, 8);
    lab.until("health", 0);
    assert_eq!(directory_id(&file), before);
}

fn directory_id(file: &Path) -> String {
    let text = fs::read_to_string(file).expect("a file");
    let id = text.lines().find_map(|line| line.strip_prefix("directory.id="));
    id.expect("an id").to_owned()
}

/// A cleaner deletes the file while the node runs, which only shows at its next start.
fn restore_meta_properties(lab: &mut Lab, id: i32) {
    fs::remove_file(lab.data(id).join("meta.properties")).expect("a file");
    lab.stop(&[id]);
    let is_repair = |answer: &Value| ids(&answer["next_actions"]) == ["restore-meta-properties"];
    let closed = await_refusal(lab, id, is_repair);
    lab.run_commands(id, &closed["next_actions"][0]);
    let status = lab.ask(&format!("status --server-properties {}", lab.file(id).display()));
    assert!(!ids(&status["problems"]).contains(&"disk-fits"), "{status:#}");
    lab.start(id);
}
