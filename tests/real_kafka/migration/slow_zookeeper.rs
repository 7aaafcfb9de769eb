//! A controller that compares a large or distant ZooKeeper isn't stuck.

use std::time::Duration;

use support::distance::relay;

use crate::harness::binary::kraft_check;
use crate::harness::polling::require;
use crate::harness::two_brokers::{BROKERS, CONTROLLER, TwoBrokers};

#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn wait_outlasts_the_comparison_after_the_migration_and_after_an_election() {
    let mut cluster = TwoBrokers::on_zookeeper("slow-zookeeper");
    let topics = (0..200).map(|number| (format!("topic-{number}"), vec![vec![1]], None));
    cluster.lab.create_topics(&Vec::from_iter(topics));
    let distant = relay(cluster.zookeeper, Duration::from_millis(100));
    let line = format!("zookeeper.connect={distant}");
    for id in BROKERS {
        cluster.lab.append(id, &line);
    }
    cluster.provision(&[CONTROLLER], &line);
    cluster.enter_migration_mode();
    cluster.await_migration();
    outlast_comparison(&cluster);
    cluster.restart(&[CONTROLLER]);
    outlast_comparison(&cluster);
}

fn outlast_comparison(cluster: &TwoBrokers) {
    let lab = &cluster.lab;
    lab.eventually(|| {
        let answer = lab.ask("stage brokers-in-migration");
        assert_ne!(answer["exit_code"], 2, "{answer:#}");
        require(answer["problems"][0]["id"] == "comparison-done", || {
            format!("{answer:#}")
        })
    });
    let pager = kraft_check(&[
        "status",
        "--outages-only",
        "-o",
        "nagios",
        "-b",
        &lab.broker(1).to_string(),
    ]);
    assert_eq!(pager.status.code(), Some(0), "{pager:?}");
    let answer = lab.ask("stage brokers-in-migration --wait --timeout 3m");
    assert_eq!(answer["exit_code"], 0, "{answer:#}");
}
