//! An outage stays visible among more than 10,000 partitions that only lack a replica.

use std::time::Duration;

use crate::KAFKA;
use crate::harness::ask::create_placed_topics;
use crate::harness::binary;
use crate::harness::cluster::{Cluster, SMALLEST, Shape};
use crate::harness::distribution::Distribution;
use crate::harness::phases::{run, whole};
use crate::harness::polling::{eventually, require};

const PATIENCE: Duration = Duration::from_mins(5);
/// Kafka lists topics in the order of their hashes. With so many, some come after the first 10,000 partitions.
const LOST_TOPICS: usize = 40;
const LARGE_TOPICS: usize = 12;
const PARTITIONS: usize = 1_000;

#[test]
#[ignore = "a broker with 12,000 partitions, so only a slice runs it"]
fn pager_counts_every_offline_partition() {
    let kafka = Distribution::fetch(KAFKA);
    let mut cluster = Cluster::born_in_kraft(&kafka, Shape { brokers: 2, ..SMALLEST });
    cluster.stop(1);
    cluster.hand_over().set_jvm_options(1, vec!["-Xmx2g".to_owned()]);
    cluster.start_again(1);
    let flags = whole(&cluster);
    let lost = (0..LOST_TOPICS).map(|number| (format!("lost-{number}"), vec![vec![2]], None));
    create_placed_topics(cluster.endpoint(1), &Vec::from_iter(lost)).expect("new topics");
    cluster.stop(2);
    for number in 0..LARGE_TOPICS {
        let topic = (format!("large-{number}"), vec![vec![1, 2]; PARTITIONS], None);
        create_placed_topics(cluster.endpoint(1), &[topic]).expect("a new topic");
        // The broker creates a directory for each partition, and must keep answering.
        eventually(PATIENCE, || {
            let newest = cluster.lab().data(1).join(format!("large-{number}-{}", PARTITIONS - 1));
            require(newest.exists(), || format!("{} is missing", newest.display()))
        });
    }
    eventually(PATIENCE, || {
        let status = run(&["status"], &flags);
        let findings = status["findings"].as_array().expect("findings");
        let degraded = findings.iter().find(|it| it["id"] == "no-under-replicated");
        let is_created = degraded.is_some_and(|it| it["observed"].as_u64() >= Some(10_000));
        require(is_created, || status["summary"].to_string())
    });

    let mut pager = binary::command();
    let page = binary::output(pager.args(["status", "-o", "nagios", "--outages-only"]).args(&flags));
    let line = String::from_utf8_lossy(&page.stdout);
    assert_eq!(page.status.code(), Some(2), "{line}");
    assert!(
        line.contains(&format!("{LOST_TOPICS} partitions are offline")),
        "{line}"
    );
}
