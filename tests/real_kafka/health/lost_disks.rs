//! The last in-sync replica loses its disk. The printed steps must keep every record that another disk still has.

use serde_json::Value;

use crate::KAFKA;
use crate::harness::answers::ids;
use crate::harness::ask;
use crate::harness::binary::format_command;
use crate::harness::distribution::Distribution;
use crate::harness::lab::{Lab, Quorum};
use crate::harness::polling::require;

const BROKERS: [i32; 3] = [1, 2, 3];
/// With their replicas. Broker 1 comes first in `trio`, but has the shorter copy.
const TOPICS: [(&str, &[i32]); 2] = [("pair", &[3, 2]), ("trio", &[3, 1, 2])];

#[test]
#[ignore = "a fixed seed of the explorer covers two replicas, so only a slice runs it"]
fn lost_disk_on_zookeeper_keeps_the_other_copies() {
    let mut lab = Lab::on_zookeeper(&Distribution::fetch(KAFKA), 1, &BROKERS, "");
    let kept = lose_last_replica(&mut lab);
    let restore = save_copies(&lab, &rescue(&lab));
    lab.start(3);
    assert_all_copies_kept(&lab, &restore, kept);
}

#[test]
fn lost_disk_on_kafka_3_keeps_the_other_copies() {
    let mut lab = Lab::on_kraft(&Distribution::fetch(KAFKA), &BROKERS, &[9], Quorum::Static);
    let kept = lose_last_replica(&mut lab);
    let restore = save_copies(&lab, &rescue(&lab));
    let format = lab.eventually(|| {
        let answer = lab.ask("status");
        format_command(&answer).ok_or_else(|| format!("{answer:#}"))
    });
    lab.paste(3, &format);
    lab.start(3);
    assert_all_copies_kept(&lab, &restore, kept);
}

/// Broker 1 has the longest copy, but most of it is a tail that no other broker got while it led.
#[test]
#[ignore = "the suite covers the choice, so only a slice runs it"]
fn newest_copy_wins_over_the_longest() {
    let mut lab = Lab::on_kraft(&Distribution::fetch(KAFKA), &BROKERS, &[9], Quorum::Static);
    lab.create_topics(&[("trio".to_owned(), vec![vec![1, 3, 2]], None)]);
    let write = |lab: &Lab, isr: &[i32]| {
        lab.await_isr("trio", isr);
        for _ in 0..5 {
            lab.eventually(|| require(lab.write("trio"), || "trio refuses a record".to_owned()));
        }
    };
    write(&lab, &[1, 2, 3]);
    for id in [2, 3] {
        lab.jvm(id).hold(true);
    }
    for _ in 0..50 {
        assert_eq!(
            ask::produce_with_acks(lab.broker(1), "trio", 0, "tail".into(), 1).expect("a response"),
            0
        );
    }
    lab.kill(1);
    for id in [2, 3] {
        lab.jvm(id).hold(false);
    }
    write(&lab, &[2, 3]);
    let leader = lab.broker(lab.partitions("trio")[0].leader_id.0);
    let acknowledged = ask::values(leader, "trio", 0).expect("the records");
    lab.stop(&[2]);
    lab.await_isr("trio", &[3]);
    lab.lose_disk(3);
    lab.start(1);
    lab.start(2);

    let answer = lab.eventually(|| {
        let answer = lab.ask("status");
        if ids(&answer["next_actions"]).contains(&"save-copies") {
            Ok(answer)
        } else {
            Err(format!("{answer:#}"))
        }
    });
    lab.run_commands(3, &answer["next_actions"][1]);
    lab.await_isr("trio", &[1, 2]);
    let leader = lab.broker(lab.partitions("trio")[0].leader_id.0);
    assert_eq!(ask::values(leader, "trio", 0).expect("the records"), acknowledged);
}

/// Kafka 4.4 has eligible leader replicas, so the ISR of these partitions is empty.
#[test]
#[ignore = "a further release, so only a slice runs it"]
fn lost_disk_of_a_combined_node_on_kafka_4_keeps_the_other_copies() {
    let mut lab = Lab::on_kraft(&Distribution::fetch("4.4.0"), &BROKERS, &[3, 8, 9], Quorum::Static);
    let kept = lose_last_replica(&mut lab);
    let status = rescue(&lab);
    assert_eq!(
        lab.partitions("pair")[0].isr_nodes,
        [] as [kafka_protocol::messages::BrokerId; 0]
    );
    assert!(
        status["problems"][0]["message"]
            .to_string()
            .contains("pair-0 on broker 3"),
        "{status:#}"
    );
    let blocked = lab.until("gate replace-controller 3", 2);
    assert_eq!(
        ids(&blocked["next_actions"]),
        ["keep-disk", "save-copies", "restore-replicas"]
    );
    let restore = save_copies(&lab, &blocked);
    let open = lab.until("gate replace-controller 3", 0);
    assert_eq!(ids(&open["next_actions"]), ["format-again"]);
    lab.run_commands(3, &open["next_actions"][0]);
    lab.start(3);
    assert_all_copies_kept(&lab, &restore, kept);
}

/// Broker 1 gets 10 records, and broker 2 gets 20. Only broker 3 gets all 25, and then loses its disk.
///
/// Returns the number of records that broker 2 has of each topic. A write that timed out can have added one.
fn lose_last_replica(lab: &mut Lab) -> [i64; 2] {
    lab.create_topics(&TOPICS.map(|(name, replicas)| (name.to_owned(), vec![replicas.to_vec()], None)));
    write(lab, 10, &[1, 2, 3]);
    lab.stop(&[1]);
    write(lab, 10, &[2, 3]);
    let kept = TOPICS.map(|(topic, _)| lab.records(topic));
    assert!(kept.iter().all(|records| *records >= 20), "{kept:?}");
    lab.stop(&[2]);
    write(lab, 5, &[3]);
    lab.lose_disk(3);
    lab.start(1);
    lab.start(2);
    kept
}

/// Writes to each topic, as soon as `trio` has these in-sync replicas.
fn write(lab: &Lab, records: usize, isr: &[i32]) {
    lab.await_isr("trio", isr);
    for (topic, _) in TOPICS.repeat(records) {
        lab.eventually(|| {
            if lab.write(topic) {
                Ok(())
            } else {
                Err(format!("{topic} refuses a record"))
            }
        });
    }
}

/// Asks until `status` has the commands. No answer on the way may advise formatting.
fn rescue(lab: &Lab) -> Value {
    lab.eventually(|| {
        let answer = lab.ask("status");
        assert!(
            !answer["next_actions"].to_string().contains("kafka-storage.sh"),
            "{answer:#}"
        );
        let is_ready = ids(&answer["next_actions"]) == ["start-node", "save-copies", "restore-replicas"];
        if is_ready {
            Ok(answer)
        } else {
            Err(format!("{answer:#}"))
        }
    })
}

/// Returns the action for afterwards.
fn save_copies(lab: &Lab, answer: &Value) -> Value {
    println!("{:#}", answer["next_actions"]);
    let save = &answer["next_actions"][1];
    assert!(save["deletes_data"] == true && save["irreversible"] == true, "{save:#}");
    lab.run_commands(3, save);
    answer["next_actions"][2].clone()
}

fn assert_all_copies_kept(lab: &Lab, restore: &Value, kept: [i64; 2]) {
    lab.await_brokers();
    lab.run_commands(3, restore);
    for ((topic, replicas), records) in TOPICS.into_iter().zip(kept) {
        lab.await_isr(topic, replicas);
        assert_eq!(lab.records(topic), records, "{topic}");
    }
    lab.until("health", 0);
}
