//! The printed commands for Kafka's own tools run as pasted if the listener requires a login.

use std::fs;

use serde_json::Value;

use crate::KAFKA;
use crate::harness::binary::kraft_check;
use crate::harness::distribution::Distribution;
use crate::harness::lab::{Lab, Quorum};
use crate::harness::operator::{self, Action};
use crate::harness::security::clients::Client;
use crate::harness::security::password;

const BROKERS: [i32; 2] = [1, 2];

#[test]
#[ignore = "starts many of Kafka's tools, so only a slice runs it"]
fn commands_run_with_a_login_on_kafka_3() {
    let (mut lab, login) = with_login(KAFKA);
    lab.create_topics(&[("small".to_owned(), vec![vec![1]], None)]);
    let small = "--alter --entity-type topics --entity-name small --add-config segment.bytes=1000000";
    lab.paste(
        1,
        &format!("kafka-configs.sh --bootstrap-server {} {small}", lab.broker(1)),
    );
    lab.run_commands(1, &action(&lab, "gate upgrade 4.4", &login, "enlarge-segments"));
    action(&lab, "gate upgrade 4.4", &login, "upgrade-node");
    lose_broker(&mut lab, &login);
}

#[test]
#[ignore = "starts many of Kafka's tools, so only a slice runs it"]
fn commands_run_with_a_login_on_kafka_4() {
    let (mut lab, login) = with_login("4.4.0");
    lab.run_commands(1, &action(&lab, "stage quorum-dynamic", &login, "make-dynamic"));
    action(&lab, "stage quorum-dynamic", &login, "replace-static-list");
    lose_broker(&mut lab, &login);
}

#[test]
#[ignore = "starts many of Kafka's tools, so only a slice runs it"]
fn controller_is_replaced_with_a_login() {
    let secret = password("admin");
    let lines = |_| {
        format!(
            "listener.security.protocol.map=CONTROLLER:SASL_PLAINTEXT,PLAINTEXT:PLAINTEXT\n\
             sasl.enabled.mechanisms=PLAIN\nsasl.mechanism.controller.protocol=PLAIN\n\
             listener.name.controller.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule \
             required username=\"admin\" password=\"{secret}\" user_admin=\"{secret}\";\n"
        )
    };
    let mut lab = Lab::with_lines(&Distribution::fetch("4.4.0"), &[1], &[7, 8, 9], Quorum::Dynamic, lines);
    let client = Client::of("SASL_PLAINTEXT")
        .by_password("PLAIN", "admin")
        .write_file(lab.folder(), "controllers");
    let login = [
        format!("--bootstrap-server={}", lab.broker(1)),
        format!("--controller-command-config={}", client.display()),
    ];
    let [stop, remove, format, add] = ["stop-controller", "remove-voter", "format-again", "add-voter"]
        .map(|step| action(&lab, "gate replace-controller 9", &login, step));
    operator::await_precondition(&lab, &Action::from(&stop));
    lab.lose_disk(9);
    operator::await_precondition(&lab, &Action::from(&remove));
    lab.run_commands(9, &remove);
    lab.run_commands(9, &format);
    lab.start(9);
    operator::await_precondition(&lab, &Action::from(&add));
    let copy = lab.folder().join("copy.properties");
    fs::write(
        &copy,
        [lab.file(9), client]
            .map(|file| fs::read_to_string(file).expect("a file"))
            .join("\n"),
    )
    .expect("a copy");
    let command = add["commands"][0]
        .as_str()
        .expect("a command")
        .replace("FILE", &copy.display().to_string());
    lab.eventually(|| lab.try_paste(9, &command));
    lab.until(&format!("gate add-controller 9 {}", login[1]), 4);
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
    lab.eventually(|| {
        lab.write("pair")
            .then_some(())
            .ok_or("pair refuses a record".to_owned())
    });
    let records = lab.records("pair");
    lab.stop(&[1]);
    lab.await_isr("pair", &[2]);
    lab.lose_disk(2);
    lab.start(1);
    lab.run_commands(1, &action(lab, "status", login, "save-copies"));
    lab.await_isr("pair", &[1]);
    assert_eq!(lab.records("pair"), records);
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
    let brokers = Client::of("SASL_PLAINTEXT")
        .by_password("PLAIN", "admin")
        .write_file(&folder, "brokers");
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
    let words: Vec<String> = format!("{question} -o json")
        .split(' ')
        .map(ToOwned::to_owned)
        .collect();
    lab.eventually(|| {
        let answer: Value = serde_json::from_slice(&kraft_check(&[&words, login].concat()).stdout).expect("a document");
        let actions = answer["next_actions"].as_array().into_iter().flatten();
        actions
            .into_iter()
            .find(|action| action["id"] == id)
            .cloned()
            .ok_or(format!("{answer:#}"))
    })
}
