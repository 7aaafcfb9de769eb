//! How often a migration under load needs a repair. `tests/run.sh` prints the sums.

use std::env;
use std::thread::sleep;
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::harness::client::Client;
use crate::harness::lab::Lab;
use crate::harness::operator::{self, PATIENCE};
use crate::harness::two_brokers::{CONTROLLER, TwoBrokers};

const BROKERS: [i32; 2] = [1, 2];
/// Each partition changes its in-sync replicas when the last broker comes back, which is when the controller takes over.
const PARTITIONS: usize = 50;

#[test]
#[ignore = "many migrations, so only a slice runs it"]
fn first_half_of_the_migrations() {
    migrate_repeatedly();
}

#[test]
#[ignore = "many migrations, so only a slice runs it"]
fn second_half_of_the_migrations() {
    migrate_repeatedly();
}

fn migrate_repeatedly() {
    let total: usize = env::var("KRAFT_CHECK_TEST_MIGRATIONS").map_or(20, |it| it.parse().expect("a number"));
    for _ in 0..total / 2 {
        migrate();
    }
}

fn migrate() {
    let mut cluster = TwoBrokers::on_zookeeper("repeated");
    cluster.lab.is_verbose = true;
    let replicas = [vec![1, 2], vec![2, 1]].into_iter().cycle().take(PARTITIONS);
    cluster
        .lab
        .create_topics(&[("load".to_owned(), replicas.collect(), None)]);
    let count = i32::try_from(PARTITIONS).expect("a small number");
    let client = Client::start(&BROKERS.map(|id| cluster.lab.broker(id)), &[("load", count)]);
    cluster.provision_for_gates();
    for step in ["brokers-in-migration", "brokers-migrated", "finalized"] {
        let gate = format!("gate {step} {}", cluster.flags);
        while let Some(id) = await_next(&mut cluster.lab, &gate) {
            operator::write_file(&cluster.lab, &gate, id);
            assert!(operator::restart(&mut cluster.lab, &[id]));
        }
        await_next(&mut cluster.lab, &format!("stage {step} --health {}", cluster.flags));
    }
    assert_no_quote(&cluster);
    client.assert_kept();
    assert!(cluster.finish().is_empty());
    println!("a migration is complete");
}

/// Takes the repairs that the answers name, until the answer is yes. Returns the node that is next.
fn await_next(lab: &mut Lab, question: &str) -> Option<i32> {
    let began = Instant::now();
    loop {
        let answer = lab.ask(question);
        if answer["exit_code"] == 0 || answer["exit_code"] == 4 {
            let node = answer["next"][0]["node"].as_str()?;
            return node.rsplit('/').next()?.parse().ok();
        }
        assert!(began.elapsed() < PATIENCE, "{answer:#}");
        if !operator::free_stuck_leader(lab, &answer, &[]) {
            sleep(Duration::from_millis(500));
        }
    }
}

/// Every node has just seen the restarts of the others.
fn assert_no_quote(cluster: &TwoBrokers) {
    for id in BROKERS.into_iter().chain([CONTROLLER]) {
        let status = format!("status --server-properties {}", cluster.lab.file(id).display());
        assert_eq!(cluster.lab.until(&status, 0)["server_log"], Value::Null);
    }
}
