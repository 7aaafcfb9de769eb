//! The printed commands for Kafka's own tools run as pasted if the listener requires a login.

use std::fs;

use serde_json::Value;

use crate::KAFKA;
use crate::by_actions::kraft_check;
use crate::harness::distribution::Distribution;
use crate::harness::lab::{Lab, Quorum};
use crate::harness::security::clients::Client;
use crate::harness::security::password;

const BROKERS: [i32; 2] = [1, 2];

#[test]
#[ignore = "starts many of Kafka's tools, so only the release tier runs it"]
fn commands_run_with_a_login_on_kafka_3() {
    let (mut lab, login) = with_login(KAFKA);
    lose_broker(&mut lab, &login);
}

#[test]
#[ignore = "starts many of Kafka's tools, so only the release tier runs it"]
fn commands_run_with_a_login_on_kafka_4() {
    let (mut lab, login) = with_login("4.4.0");
    lab.run_commands(1, &action(&lab, "stage quorum-dynamic", &login, "make-dynamic"));
    action(&lab, "stage quorum-dynamic", &login, "replace-static-list");
    lose_broker(&mut lab, &login);
}

/// `kafka-cluster.sh` and `kafka-leader-election.sh` had another option for the login before Kafka 4.2.
fn lose_broker(lab: &mut Lab, login: &[String]) {
    lab.create_topics(&[("alone".to_owned(), vec![vec![2]], None)]);
    for step in ["move-replicas", "remove-throttle"] {
        lab.run_commands(1, &action(lab, "gate remove-broker 2", login, step));
    }
    let unregister = action(lab, "gate remove-broker 2", login, "unregister-broker");
    lab.stop(&[2]);
    lab.run_commands(1, &unregister);
    lab.until("gate remove-broker 2", 4);

    lab.start(2);
    lab.await_brokers();
    lab.create_topics(&[("pair".to_owned(), vec![vec![2, 1]], None)]);
    lab.eventually(|| lab.write("pair").then_some(()).ok_or("pair refuses a record".to_owned()));
    lab.stop(&[1]);
    lab.await_isr("pair", &[2]);
    lab.lose_disk(2);
    lab.start(1);
    lab.run_commands(1, &action(lab, "status", login, "save-copies"));
    lab.await_isr("pair", &[1]);
    assert_eq!(lab.records("pair"), 1);
}

/// Also returns the flags for the listener with the login.
fn with_login(release: &str) -> (Lab, Vec<String>) {
    let mut lab = Lab::on_kraft(&Distribution::fetch(release), &BROKERS, &[9], Quorum::Static);
    lab.stop(&BROKERS);
    let addresses = BROKERS.map(|id| {
        let address = lab.ports.take_local();
        let lines = format!(
            "listeners=PLAINTEXT://{},LOGIN://{address}\nsasl.enabled.mechanisms=PLAIN\n\
             listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,LOGIN:SASL_PLAINTEXT\n\
             listener.name.login.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule \
             required user_admin=\"{}\";",
            lab.broker(id),
            password("admin")
        );
        lab.append(id, &lines);
        lab.start(id);
        format!("{id}@{address}")
    });
    let folder = lab.file(1).with_file_name("my logins");
    fs::create_dir(&folder).expect("a folder");
    let brokers = Client::of("SASL_PLAINTEXT").by_password("PLAIN", "admin").write_file(&folder, "brokers");
    let controllers = Client::of("PLAINTEXT").write_file(&folder, "controllers");
    let flags = vec![
        format!("--bootstrap-server={}", addresses.join(",")),
        format!("--command-config={}", brokers.display()),
        format!("--controller-command-config={}", controllers.display()),
    ];
    lab.until("health", 0);
    (lab, flags)
}

/// Asks until the answer has this action.
fn action(lab: &Lab, question: &str, login: &[String], id: &str) -> Value {
    let words: Vec<String> = format!("{question} -o json").split(' ').map(ToOwned::to_owned).collect();
    lab.eventually(|| {
        let answer: Value = serde_json::from_slice(&kraft_check(&[&words, login].concat()).stdout).expect("a document");
        let actions = answer["next_actions"].as_array().into_iter().flatten();
        actions.into_iter().find(|action| action["id"] == id).cloned().ok_or(format!("{answer:#}"))
    })
}
