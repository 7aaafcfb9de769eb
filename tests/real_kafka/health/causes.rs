//! The answer names a cause that the usual advice would hide.

use std::fs;
use std::io::{BufRead as _, BufReader, Write as _};
use std::process::{Command, Stdio};

use serde_json::json;

use crate::KAFKA;
use crate::harness::ask::admin::{Owner, configure, reassign};
use crate::harness::distribution::Distribution;
use crate::harness::lab::{CLUSTER_ID, Lab, Quorum};
use crate::harness::polling::require;
use crate::harness::{ask, binary};

const TWIN: i32 = 11;

#[test]
#[ignore = "a further cluster, so only a slice runs it"]
fn second_process_with_the_id_of_a_broker_is_named() {
    let mut lab = Lab::on_kraft(&Distribution::fetch(KAFKA), &[1], &[3001], Quorum::Static);
    lab.create_topics(&[("orders".to_owned(), vec![vec![1]], None)]);
    let (own, other) = (lab.broker(1), lab.ports.take_local());
    let file = fs::read_to_string(lab.file(1)).expect("a file");
    lab.add_host(TWIN, None, None, &file);
    lab.append(
        TWIN,
        &format!("listeners=PLAINTEXT://{other}\nlog.dirs={}", lab.data(TWIN).display()),
    );
    lab.format(CLUSTER_ID, &[(TWIN, Vec::new())]);
    lab.stop(&[1]);
    lab.start(TWIN);
    lab.eventually(|| ask::metadata(other).map_err(|error| error.to_string()));
    for flag in [String::new(), format!(" --server-properties {}", lab.file(1).display())] {
        let answer = lab.ask(&format!("status -b 1@{own} -C {}{flag}", lab.controller(3001)));
        let [message, advice] =
            [&answer["problems"][0]["message"], &answer["next_actions"][0]["text"]].map(ToString::to_string);
        assert!(
            message.contains("is registered at another address") && message.contains(&other.to_string()),
            "{answer:#}"
        );
        assert!(advice.contains("stop it at once"), "{answer:#}");
    }
}

#[test]
#[ignore = "a further cluster, so only a slice runs it"]
fn mcp_names_the_rate_that_holds_a_reassignment_back() {
    let lab = Lab::on_zookeeper(&Distribution::fetch(KAFKA), 1, &[1, 2], "");
    lab.create_topics(&[("orders".to_owned(), vec![vec![1]], None)]);
    for _ in 0..20 {
        let produce = || ask::produce_value(lab.broker(1), "orders", 0, vec![0; 500_000].into());
        lab.eventually(|| require(produce().is_ok_and(|error| error == 0), String::new));
    }
    for (owner, name, value) in [
        (
            Owner::Topic("orders".to_owned()),
            "leader.replication.throttled.replicas",
            "*",
        ),
        (Owner::Broker(1), "leader.replication.throttled.rate", "1000"),
    ] {
        configure(lab.broker(1), &owner, name, Some(value)).expect("a throttle");
    }
    let controller = ask::metadata(lab.broker(1)).expect("metadata").controller_id.0;
    reassign(lab.broker(controller), "orders", &[2]).expect("a reassignment");
    lab.until("health", 1);

    let call = json!({"name": "kraft_check", "arguments": {"check": "health"}});
    let request = json!({"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": call});
    let mut server = Command::new(binary::path());
    server
        .arg("mcp")
        .env("KRAFT_CHECK_BOOTSTRAP_SERVER", lab.broker(1).to_string());
    let mut server = server
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .expect("a server");
    let mut input = server.stdin.take().expect("a pipe");
    writeln!(input, "{request}").expect("a request");
    let mut result = String::new();
    BufReader::new(server.stdout.take().expect("a pipe"))
        .read_line(&mut result)
        .expect("a result");
    drop(input);
    server.wait().expect("an end");
    assert!(result.contains("up to 1 kB/s"), "{result}");
}
