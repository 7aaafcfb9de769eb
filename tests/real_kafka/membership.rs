//! Replaces controllers by following the output literally.

use std::time::Duration;

use serde_json::Value;

use crate::by_actions::{asked, restart};
use crate::harness::binary::kraft_check;
use crate::harness::cluster::{Cluster, SMALLEST, Shape};
use crate::harness::distribution::Distribution;
use crate::harness::polling::eventually;
use crate::harness::tools;

const RECORDS: u32 = 20_000;
const A_SECOND: i32 = 200;
/// For a stopped controller to leave the quorum, and for a new one to fetch all metadata.
const PATIENCE: Duration = Duration::from_mins(1);

/// A static quorum becomes dynamic, and then each of its controllers gets a new disk, while a producer is running.
#[test]
#[ignore = "takes three minutes, so only the release tier runs it"]
fn advice_followed_literally_replaces_every_controller() {
    let kafka = Distribution::fetch("4.4.0");
    let mut cluster = Cluster::born_in_kraft(
        &kafka,
        Shape {
            brokers: 2,
            controllers: 3,
            topics: true,
            ..SMALLEST
        },
    );
    let producer = tools::load(&kafka, &cluster, "orders", RECORDS, A_SECOND);
    let (code, refused) = ask(&cluster, &["gate", "remove-controller", "3001"]);
    assert_eq!(code, 2, "{refused:#}");

    let mut restarts = Vec::new();
    while let (code @ 1.., document) = ask(&cluster, &["stage", "quorum-dynamic"]) {
        assert_eq!(code, 1, "{document:#}");
        let action = &document["next_actions"][0];
        match action["id"].as_str() {
            Some("make-dynamic") => run_commands(&kafka, &cluster, action, 3001),
            Some("replace-static-list") => {
                await_permission(action);
                restarts.push(restart(&mut cluster, action));
            }
            _ => panic!("{document:#}"),
        }
    }
    restarts.sort_unstable();
    assert_eq!(restarts, [1, 2, 3001, 3002, 3003]);

    for id in cluster.controller_ids() {
        let steps = replace(&kafka, &mut cluster, id);
        assert_eq!(steps, ["stop-controller", "remove-voter", "format-again", "add-voter"]);
    }
    let (code, document) = ask(&cluster, &["stage", "quorum-dynamic"]);
    assert_eq!(code, 0, "{document:#}");
    producer.finish(PATIENCE * 2).expect("no refused record");
    assert_eq!(tools::consume(&kafka, &cluster, "orders", RECORDS), RECORDS);
}

/// Returns the ids of the actions.
pub(crate) fn replace(kafka: &Distribution, cluster: &mut Cluster, id: i32) -> Vec<String> {
    let question = ["gate", "replace-controller", &id.to_string()];
    let document = eventually(PATIENCE, || match ask(cluster, &question) {
        (0, document) => Ok(document),
        (2, document) => panic!("{document:#}"),
        (_, document) => Err(format!("{document:#}")),
    });
    let actions = document["next_actions"].as_array().expect("a list");
    for action in actions {
        println!("{} {}", action["id"], action["commands"]);
        await_permission(action);
        match action["id"].as_str() {
            Some("stop-controller") => cluster.stop(id),
            Some("start-observer" | "format-again") => {
                cluster.replace_data(id);
                run_commands(kafka, cluster, action, id);
                cluster.start_again(id);
            }
            _ => run_commands(kafka, cluster, action, id),
        }
    }
    actions
        .iter()
        .map(|action| action["id"].as_str().expect("an id").to_owned())
        .collect()
}

pub(crate) fn ask(cluster: &Cluster, question: &[&str]) -> (i32, Value) {
    let output = asked(cluster, &[question, &["-o", "json"]].concat());
    let document: Value = serde_json::from_slice(&output.stdout).expect("one document");
    println!("{question:?}: {}", document["summary"]);
    (output.status.code().expect("an exit code"), document)
}

fn await_permission(action: &Value) {
    let Some(words) = action["only_if"].as_array() else {
        return;
    };
    let words: Vec<String> = words[1..]
        .iter()
        .map(|word| word.as_str().expect("a word").to_owned())
        .collect();
    eventually(PATIENCE, || {
        let output = kraft_check(&words);
        let reason = format!(
            "{words:?}: {}\n{}",
            output.status,
            String::from_utf8_lossy(&output.stdout)
        );
        match output.status.code() {
            Some(0) => Ok(()),
            Some(1 | 3) => Err(reason),
            _ => panic!("{reason}"),
        }
    });
}

fn run_commands(kafka: &Distribution, cluster: &Cluster, action: &Value, controller: i32) {
    let file = cluster
        .configuration(controller)
        .display()
        .to_string();
    for command in action["commands"].as_array().expect("a list") {
        let command = command.as_str().expect("a command");
        tools::run(kafka, cluster, &command.replace("FILE", &file));
    }
}
