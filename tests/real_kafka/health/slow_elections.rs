//! Controllers that are far from each other, so that a probe can fall into each moment of an election.

use std::collections::BTreeSet;
use std::thread;
use std::time::Duration;

use serde_json::Value;
use support::distance::relay;

use crate::KAFKA;
use crate::harness::binary::kraft_check;
use crate::harness::cluster::{Cluster, SMALLEST, Shape};
use crate::harness::distribution::Distribution;
use crate::harness::network::{ASKER, Filter, cut, isolated, redirect};

const ROUND_TRIP: Duration = Duration::from_millis(250);
const ELECTIONS: usize = 6;
/// The questions overlap. In a loop, they would all wait for the new leader, and then be in step.
const PAUSE: Duration = Duration::from_millis(150);

#[test]
#[ignore = "needs root, so only a slice runs it"]
fn an_election_never_blocks_health() {
    isolated(&[KAFKA], || {
        let mut cluster = with_distant_controllers();
        let with_controllers = answers_during_elections(&mut cluster);

        // Only the broker reports the leader from now on.
        let ports = cluster.controller_ids().map(|id| cluster.endpoint(id).port());
        cut(ASKER, ports, Filter::Refuse);
        let without_controllers = answers_during_elections(&mut cluster);

        for answers in [with_controllers, without_controllers] {
            let has = |code| answers.iter().any(|(other, _)| *other == code);
            assert!(has(1), "no question has noticed a stopped controller: {answers:#?}");
            assert!(!has(2), "an election has blocked health: {answers:#?}");
        }
    });
}

fn with_distant_controllers() -> Cluster {
    let shape = Shape {
        controllers: 3,
        ..SMALLEST
    };
    let mut cluster = Cluster::born_in_kraft(&Distribution::fetch(KAFKA), shape);
    cluster.stop_controllers();
    for to in cluster.controller_ids() {
        let address = cluster.endpoint(to);
        let distant = relay(address, ROUND_TRIP);
        for from in cluster.controller_ids() {
            redirect(from, address.port(), distant.port());
        }
    }
    cluster.start_controllers();
    cluster
}

/// The exit codes and the summaries of `health`.
fn answers_during_elections(cluster: &mut Cluster) -> BTreeSet<(i64, String)> {
    let broker = cluster.any_broker().to_string();
    let ask = || {
        let output = kraft_check(&["health", "-b", &broker, "-o", "json"]);
        let answer: Value = serde_json::from_slice(&output.stdout).expect("a document");
        let code = answer["exit_code"].as_i64().expect("an exit code");
        (code, answer["summary"].to_string())
    };
    thread::scope(|scope| {
        let elections = scope.spawn(|| (0..ELECTIONS).for_each(|_| cluster.replace_leader()));
        let mut questions = Vec::new();
        while !elections.is_finished() {
            questions.push(scope.spawn(ask));
            thread::sleep(PAUSE);
        }
        questions.into_iter().map(|it| it.join().expect("an answer")).collect()
    })
}
