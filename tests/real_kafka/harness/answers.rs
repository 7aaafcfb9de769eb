//! Asks kraft-check about a [`Cluster`], and reads its answers.

use std::process::Output;
use std::time::Duration;

use serde_json::Value;

use crate::harness::binary::kraft_check;
use crate::harness::cluster::Cluster;
use crate::harness::polling::eventually;

const PATIENCE: Duration = Duration::from_mins(1);

pub(crate) fn ask(cluster: &Cluster, question: &[&str]) -> (i32, Value) {
    let output = asked(cluster, &[question, &["-o", "json"]].concat());
    let document: Value = serde_json::from_slice(&output.stdout).expect("one document");
    println!("{question:?}: {}", document["summary"]);
    (output.status.code().expect("an exit code"), document)
}

pub(crate) fn asked(cluster: &Cluster, words: &[&str]) -> Output {
    let words = words.iter().copied().map(ToOwned::to_owned);
    kraft_check(&words.chain(flags(cluster)).collect::<Vec<_>>())
}

pub(crate) fn with_flags(cluster: &Cluster, question: &str) -> String {
    format!("{question} {}", flags(cluster).join(" "))
}

fn flags(cluster: &Cluster) -> Vec<String> {
    let brokers = format!("1-{}", cluster.broker_ids().end());
    let addresses = [
        "--expect-brokers",
        &brokers,
        "-b",
        &cluster.bootstrap_servers(),
        "-C",
        &cluster.controllers(),
    ]
    .map(ToOwned::to_owned);
    addresses.into_iter().chain(cluster.client_flags()).collect()
}

/// Asks until the document fits.
pub(crate) fn until(cluster: &Cluster, question: &[&str], fits: impl Fn(&Value) -> bool) -> Value {
    eventually(PATIENCE, || {
        let (_, document) = ask(cluster, question);
        if fits(&document) {
            Ok(document)
        } else {
            Err(format!("{question:?}: {document:#}"))
        }
    })
}

pub(crate) fn is_yes(document: &Value) -> bool {
    document["exit_code"] == 0
}

pub(crate) fn ids(list: &Value) -> Vec<&str> {
    list.as_array()
        .expect("a list")
        .iter()
        .map(|entry| entry["id"].as_str().expect("an id"))
        .collect()
}

/// What follows `--accept` in the last action.
pub(crate) fn printed_acceptance(answer: &Value) -> Option<String> {
    let action = answer["next_actions"].as_array()?.last()?;
    let (_, ids) = action["text"].as_str()?.split_once("--accept")?;
    Some(
        ids.get(1..)?
            .split_whitespace()
            .next()?
            .trim_end_matches('.')
            .to_owned(),
    )
}
