//! Combined nodes and dead nodes join, are replaced and leave, by the printed steps alone.

use crate::KAFKA;
use crate::harness::answers::ids;
use crate::harness::distribution::Distribution;
use crate::harness::lab::{Lab, Quorum};
use crate::harness::operator::{self, Action};

const COMBINED: [i32; 3] = [1, 2, 3];

#[test]
#[ignore = "takes minutes and isn't about the migration, so only a slice runs it"]
fn combined_nodes_of_kafka_4_follow_the_printed_steps() {
    let mut lab = Lab::on_kraft(&Distribution::fetch("4.4.0"), &COMBINED, &COMBINED, Quorum::Static);
    make_dynamic(&mut lab);
    add_replace_and_remove(&mut lab);
}

#[test]
#[ignore = "a further release, so only a slice runs it"]
fn combined_nodes_of_kafka_3_follow_the_printed_steps() {
    add_replace_and_remove(&mut Lab::on_kraft(
        &Distribution::fetch(KAFKA),
        &COMBINED,
        &COMBINED,
        Quorum::Dynamic,
    ));
}

/// Node 3 advertises another name for its controller than the others know.
fn make_dynamic(lab: &mut Lab) {
    let broker = lab.broker(3);
    let port = lab.controller(3).port();
    lab.stop(&[3]);
    lab.append(
        3,
        &format!("advertised.listeners=PLAINTEXT://{broker},CONTROLLER://localhost:{port}"),
    );
    lab.start(3);
    lab.until("health", 0);
    let advertise = &lab.until("stage quorum-dynamic", 2)["next_actions"][0];
    assert_eq!(advertise["id"], "advertise-address");
    lab.stop(&[3]);
    lab.configure(3, &advertise["config"]);
    lab.start(3);
    lab.until("health", 0);
    lab.run_commands(1, &lab.until("stage quorum-dynamic", 1)["next_actions"][0]);
    let restart = lab.eventually(|| {
        let action = lab.ask("stage quorum-dynamic")["next_actions"][0].clone();
        if action["id"] == "replace-static-list" {
            Ok(action)
        } else {
            Err(action.to_string())
        }
    });
    assert_eq!(
        restart["nodes"].as_array().map(Vec::len),
        Some(3),
        "each node restarts once: {restart:#}"
    );
}

fn add_replace_and_remove(lab: &mut Lab) {
    lab.create_topics(&[("kept".to_owned(), vec![vec![3, 2]], None)]);
    lab.eventually(|| {
        if lab.write("kept") {
            Ok(())
        } else {
            Err("no record".to_owned())
        }
    });
    let records = lab.records("kept");

    let address = lab.ports.take_local();
    let question = format!("gate add-controller 4@{address}");
    lab.copy_host(1, 4, address);
    for code in [1, 0] {
        let answer = lab.until(&question, code);
        operator::take_all(lab, &answer);
    }
    lab.until(&question, 4);

    let address = lab.ports.take_local();
    let open = lab.until(&format!("gate replace-controller 3@{address}"), 0);
    assert_eq!(
        ids(&open["next_actions"]),
        ["stop-controller", "remove-voter", "start-observer", "add-voter"]
    );
    for action in open["next_actions"].as_array().expect("a list") {
        operator::await_precondition(lab, &Action::from(action));
        if action["id"] == "start-observer" {
            lab.copy_host(1, 3, address);
        }
        operator::perform(lab, &action.into());
    }
    lab.until("health", 0);

    let closed = lab.until("gate remove-controller 2", 1);
    assert_eq!(ids(&closed["next_actions"]), ["move-replicas"]);
    operator::take_all(lab, &closed);
    let open = lab.until("gate remove-broker controller/2", 0);
    assert_eq!(
        ids(&open["next_actions"]),
        ["remove-throttle", "stop-broker", "remove-voter", "unregister-broker"]
    );
    operator::take_all(lab, &open);
    for question in ["gate remove-broker 2", "gate remove-controller 2"] {
        lab.until(question, 4);
    }
    lab.forget(2);
    lab.until("health", 0);
    lab.until("gate restart 1", 0);
    assert_eq!(lab.records("kept"), records);
}

#[test]
#[ignore = "takes minutes and isn't about the migration, so only a slice runs it"]
fn dead_nodes_leave_without_waiting_for_each_other() {
    let mut lab = Lab::on_kraft(
        &Distribution::fetch("4.4.0"),
        &[1, 2],
        &[5, 6, 7, 8, 9],
        Quorum::Dynamic,
    );
    lab.create_topics(&[("junk".to_owned(), vec![vec![1, 2]], None)]);
    lab.until("health", 0);
    lab.kill(8);
    lab.kill(9);
    for id in [8, 9] {
        let open = lab.until(&format!("gate remove-controller {id}"), 0);
        operator::take_all(&mut lab, &open);
    }
    lab.stop(&[7]);
    let open = lab.until("gate remove-controller 7", 0);
    operator::take_all(&mut lab, &open);

    assert_eq!(ids(&lab.until("gate restart 6", 2)["problems"]), ["majority-remains"]);
    let open = lab.until("gate remove-controller 6", 0);
    assert_eq!(ids(&open["next_actions"]), ["remove-voter", "stop-controller"]);
    operator::take_all(&mut lab, &open);
    lab.until("gate remove-controller 6", 4);

    lab.stop(&[2]);
    lab.paste(
        1,
        &format!(
            "kafka-cluster.sh unregister --bootstrap-server {} --id 2",
            lab.broker(1)
        ),
    );
    lab.forget(2);
    for question in ["health", "gate restart 1"] {
        let blocked = lab.until(question, 2);
        assert_eq!(ids(&blocked["next_actions"]), ["replace-removed-replica"]);
        assert!(
            blocked["summary"].to_string().contains("junk on broker 2"),
            "{blocked:#}"
        );
        assert!(ids(&lab.until(&format!("{question} --ignore-topic junk"), 0)["warnings"]).contains(&"topics-ignored"));
    }
}
