//! Finds and follows the next action on a [`Cluster`].

use std::time::Duration;

use serde_json::Value;

use crate::harness::answers::{asked, with_flags};
use crate::harness::binary::kraft_check;
use crate::harness::cluster::Cluster;
use crate::harness::distribution::Distribution;
use crate::harness::polling::eventually;
use crate::harness::{operator, tools};

/// For the cluster to become healthy after a restart, and for Kafka to migrate the metadata.
const PATIENCE: Duration = Duration::from_mins(2);

/// What `gate quorum-provisioned` prints for controllers that don't exist yet.
pub(crate) fn provisioning(cluster: &Cluster) -> Value {
    let output = asked(cluster, &["gate", "quorum-provisioned", "-o", "json"]);
    let document: Value = serde_json::from_slice(&output.stdout).expect("one document");
    assert_eq!(output.status.code(), Some(0), "{document:#}");
    document["next_actions"].clone()
}

/// Waits until the cluster is healthy and the next restart is allowed. None if the migration is finalized.
pub(crate) fn next_restart(cluster: &Cluster) -> Option<Value> {
    let json = |question: &[&str]| -> Value {
        let output = asked(cluster, &[question, &["-o", "json"]].concat());
        serde_json::from_slice(&output.stdout).expect("one document")
    };
    eventually(PATIENCE, || {
        let document = json(&["status"]);
        let problems = document["problems"].as_array().expect("a list");
        // The first restart without the migration flag could be a mistake. Only this gate plans the next one.
        if problems.iter().any(|problem| problem["id"] == "controller-keeps-flag") {
            let document = json(&["gate", "finalized"]);
            if document["verdict"] == "open" {
                return Ok(Some(document["next_actions"][0].clone()));
            }
        } else if document["verdict"] == "ok" {
            let stage = &document["stage"];
            if stage["id"] == "finalized" && stage["verdict"] == "complete" {
                return Ok(None);
            }
            let action = &document["next_actions"][0];
            if !action["config"].is_null() && is_allowed(action) {
                return Ok(Some(action.clone()));
            }
        }
        Err(format!("no restart is advised: {document:#}"))
    })
}

/// Runs the command that must succeed before the action.
fn is_allowed(action: &Value) -> bool {
    let words = action["only_if"]
        .as_array()
        .unwrap_or_else(|| panic!("no command: {action:#}"));
    let words: Vec<String> = words
        .iter()
        .map(|word| word.as_str().expect("a word").to_owned())
        .collect();
    assert_eq!(words[0], "kraft-check", "{action:#}");
    let output = kraft_check(&words[1..]);
    match output.status.code() {
        Some(0) => true,
        // Not yet, or unknown: both can change without a restart.
        Some(1 | 3) => false,
        code => panic!("{words:?}: {code:?}\n{}", String::from_utf8_lossy(&output.stdout)),
    }
}

/// Waits until the gate is open. None if every broker uses ZooKeeper again.
pub(crate) fn next_step_back(cluster: &Cluster) -> Option<Value> {
    let answer = operator::await_open(cluster.lab(), &with_flags(cluster, "gate rollback"))?;
    Some(answer["next_actions"][0].clone())
}

pub(crate) fn run_commands(kafka: &Distribution, cluster: &Cluster, action: &Value) {
    let commands = action["commands"].as_array().expect("a list");
    assert!(!commands.is_empty(), "{action:#}");
    for command in commands {
        println!("{command}");
        tools::run(kafka, cluster, command.as_str().expect("a command"));
    }
}

/// Returns the ids of the actions.
pub(crate) fn replace_controller(cluster: &mut Cluster, id: i32) -> Vec<String> {
    let gate = with_flags(cluster, &format!("gate replace-controller {id}"));
    let open = operator::await_open(cluster.lab(), &gate).expect("a step");
    let steps = operator::take_all(cluster.hand_over(), &open);
    cluster.await_quorum();
    steps
}
