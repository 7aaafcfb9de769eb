//! Counts the round trips in a row, from the time that a command loses behind relays that delay the responses.

use std::fmt::Write as _;
use std::fs;
use std::time::Duration;

use support::distance::relay;

use crate::spent::{Spent, Summary, run};
use crate::{CONFIG, Places};

const ROUND_TRIP: Duration = Duration::from_millis(100);
const QUESTIONS: [&str; 4] = [
    "stage brokers-migrated",
    "health",
    "gate restart 2",
    "gate finalized --soak 0",
];

pub(crate) fn table(places: &Places, repetitions: usize) -> String {
    let _cluster = places.start_cluster(3, None);
    // In the first seconds of a cluster, `health` takes a second probe.
    run(places.command("wait health --stable-for 15s"));
    let config = fs::read_to_string(places.scratch.join(CONFIG)).expect("the config file");
    let flags = |to_kafka, to_zookeeper| {
        let [brokers, controllers] =
            ["bootstrap-server", "bootstrap-controller"].map(|key| relays(&config, key, to_kafka));
        format!(
            "-b {brokers} -C {controllers} --zookeeper {}",
            relays(&config, "# zookeeper", to_zookeeper)
        )
    };
    let networks = [
        flags(Duration::ZERO, Duration::ZERO),
        flags(ROUND_TRIP, Duration::ZERO),
        flags(ROUND_TRIP, ROUND_TRIP),
    ];
    let mut text = "| command | Kafka is far | ZooKeeper is far too |\n|---|---:|---:|\n".to_owned();
    for question in QUESTIONS {
        let [near, kafka, both] = networks.each_ref().map(|flags| {
            let runs: Vec<Spent> = (0..repetitions)
                .map(|_| run(places.command(&format!("{question} {flags}"))))
                .collect();
            Summary::of(&runs).wall_ms / 1e3 / ROUND_TRIP.as_secs_f64()
        });
        let _ = writeln!(text, "| `{question}` | {:.0} | {:.0} |", kafka - near, both - near);
    }
    text
}

/// Starts a relay for each address of this key, and returns their addresses with the same ids.
fn relays(config: &str, key: &str, delay: Duration) -> String {
    let line = config.lines().find(|line| line.starts_with(key)).expect("the key");
    let entries = line.split('"').skip(1).step_by(2).map(|entry| {
        let (id, address) = entry.split_at(entry.find('@').map_or(0, |at| at + 1));
        format!("{id}{}", relay(address.parse().expect("an address"), delay))
    });
    entries.collect::<Vec<_>>().join(",")
}
