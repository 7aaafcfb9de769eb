//! Nodes of a dynamic quorum that no longer find each other, and the advice that connects them again.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use serde_json::Value;

use crate::harness::answers::ids;
use crate::harness::binary::kraft_check;
use crate::harness::distribution::Distribution;
use crate::harness::lab::{Lab, Quorum};
use crate::harness::operator::{self, Action};

const RELEASE: &str = "4.4.0";
const CONTROLLERS: [i32; 3] = [7, 8, 9];
const BOOTSTRAP_SERVERS: &str = "controller.quorum.bootstrap.servers";

type Addresses = BTreeMap<i32, SocketAddr>;

#[test]
#[ignore = "restarts each node several times, so only a slice runs it"]
fn controllers_move_to_new_addresses() {
    let mut lab = Lab::on_kraft(&Distribution::fetch(RELEASE), &[1], &CONTROLLERS, Quorum::Dynamic);
    lab.create_topics(&[("orders".to_owned(), vec![vec![1]], None)]);
    let old: Addresses = CONTROLLERS.map(|id| (id, lab.controller(id))).into();
    let new: Addresses = CONTROLLERS.map(|id| (id, lab.ports.take_local())).into();

    restart_at(&mut lab, &CONTROLLERS, &new);
    let status = until_action(&lab, &format!("status -C {}", joined(&new)), "reconnect-controllers");
    assert_eq!(ids(&status["problems"])[0], "quorum-has-leader", "{status:#}");
    restart_at(&mut lab, &CONTROLLERS, &old);
    lab.until("health", 0);

    let mut now = old;
    for id in CONTROLLERS {
        let gate = format!("gate restart {id}");
        if id == 9 {
            // The broker knows only the former addresses of the others.
            until_action(&lab, &gate, "extend-controller-list");
        } else {
            lab.until(&format!("{gate} -C {}", joined(&now)), 0);
        }
        now.insert(id, new[&id]);
        restart_at(&mut lab, &[id], &now);
        lab.until(&format!("stage quorum-dynamic -C {}", joined(&now)), 0);
    }
    let blocked = until_action(
        &lab,
        &format!("gate restart 1 -C {}", now[&7]),
        "correct-controller-list",
    );
    assert_eq!(blocked["exit_code"], 2);
    restart_broker(&mut lab, &blocked["next_actions"][0]);
    lab.until("gate restart 9", 0);
    assert!(lab.write("orders"));
}

/// To move a single controller, an operator adds a second one, and removes the first.
#[test]
#[ignore = "a further quorum, so only a slice runs it"]
fn one_of_two_voters_leaves_after_the_broker_knows_the_other() {
    let mut lab = Lab::on_kraft(&Distribution::fetch(RELEASE), &[1], &[7, 8], Quorum::Dynamic);
    for id in [1, 8] {
        lab.stop(&[id]);
        lab.append(id, &format!("{BOOTSTRAP_SERVERS}={}", lab.controller(7)));
        lab.start(id);
        lab.until("health", 0);
    }
    let blocked = until_action(&lab, "gate remove-controller 7", "extend-controller-list");
    assert_eq!(blocked["exit_code"], 2);
    operator::await_precondition(&lab, &Action::from(&blocked["next_actions"][0]));
    restart_broker(&mut lab, &blocked["next_actions"][0]);

    let open = lab.until("gate remove-controller 7", 0);
    assert_eq!(ids(&open["next_actions"]), ["remove-voter", "stop-controller"]);
    lab.run_commands(7, &open["next_actions"][0]);
    lab.stop(&[7]);
    lab.until("gate remove-controller 7", 4);
    lab.until("health", 0);
    lab.create_topics(&[("orders".to_owned(), vec![vec![1]], None)]);
    assert!(lab.write("orders"));
}

/// The brokers of a dynamic quorum know the address of the controller, but not its id.
#[test]
fn only_controller_is_called_down_without_its_id() {
    let mut lab = Lab::on_kraft(&Distribution::fetch(RELEASE), &[1], &[7], Quorum::Dynamic);
    lab.until("health", 0);
    lab.stop(&[7]);
    let ask = |question: &str| {
        let words = format!("{question} -b {} -o json", lab.broker(1));
        let output = kraft_check(&words.split(' ').map(String::from).collect::<Vec<_>>());
        serde_json::from_slice::<Value>(&output.stdout).expect("a document")
    };
    let health = ask("health");
    assert_eq!(
        (&health["exit_code"], ids(&health["problems"])),
        (&1.into(), vec!["connection-refused"]),
        "{health:#}"
    );
    for answer in [health, ask("gate restart 1")] {
        assert_eq!(ids(&answer["next_actions"]), ["start-node"], "{answer:#}");
    }
}

#[test]
#[ignore = "a further quorum, so only a slice runs it"]
fn standalone_nodes_become_one_quorum() {
    let nodes = [1, 2, 3];
    let mut lab = Lab::on_kraft(&Distribution::fetch(RELEASE), &nodes, &nodes, Quorum::Dynamic);
    let cluster_id = lab.until("health", 0)["cluster"]["id"]
        .as_str()
        .expect("an id")
        .to_owned();
    let format_and_start = |lab: &mut Lab, ids: &[i32], option: &str| {
        for id in ids {
            lab.lose_disk(*id);
        }
        for id in ids {
            lab.paste(
                *id,
                &format!("kafka-storage.sh format -t {cluster_id} -c FILE {option}"),
            );
            lab.start(*id);
        }
    };
    format_and_start(&mut lab, &nodes, "--standalone");
    // A restart raises the epoch of one quorum.
    for restarting in [None, Some(2)] {
        if let Some(id) = restarting {
            lab.stop(&[id]);
            lab.start(id);
        }
        lab.eventually(|| {
            let status = lab.ask("status");
            let names_all = status["summary"]
                .to_string()
                .contains("own quorum (controllers 1, 2 and 3)");
            (names_all && ids(&status["problems"]) == ["separate-quorums"])
                .then_some(())
                .ok_or(format!("{status:#}"))
        });
        assert_eq!(ids(&lab.until("health", 2)["next_actions"]), ["keep-one-quorum"]);
    }

    // As in `explain controllers`.
    format_and_start(&mut lab, &[2, 3], "--no-initial-controllers");
    for id in [2, 3] {
        let open = lab.until(&format!("gate add-controller {id}"), 0);
        lab.run_commands(id, &open["next_actions"][0]);
    }
    lab.until("health --expect-controllers 1-3 --expect-brokers 1-3", 0);
}

fn joined(addresses: &Addresses) -> String {
    addresses
        .values()
        .map(ToString::to_string)
        .collect::<Vec<_>>()
        .join(",")
}

fn restart_at(lab: &mut Lab, ids: &[i32], addresses: &Addresses) {
    lab.stop(ids);
    for id in ids {
        lab.append(
            *id,
            &format!(
                "listeners=CONTROLLER://{}\n{BOOTSTRAP_SERVERS}={}",
                addresses[id],
                joined(addresses)
            ),
        );
        lab.start(*id);
    }
}

fn restart_broker(lab: &mut Lab, action: &Value) {
    assert_eq!(action["nodes"][0], "broker/1", "{action:#}");
    lab.stop(&[1]);
    lab.configure(1, &action["config"]);
    lab.start(1);
    lab.until("health", 0);
}

fn until_action(lab: &Lab, words: &str, action: &str) -> Value {
    lab.eventually(|| {
        let answer = lab.ask(words);
        if answer["next_actions"][0]["id"] == action {
            Ok(answer)
        } else {
            Err(format!("{answer:#}"))
        }
    })
}
