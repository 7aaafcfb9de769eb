//! Counts the round trips in a row, from the time that a command loses behind relays that delay the responses.

use std::fmt::Write as _;
use std::fs;
use std::sync::Arc;
use std::time::Duration;

use support::distance::{Link, relay_over};

use crate::spent::{Spent, Summary, run};
use crate::{CONFIG, Places};

pub(crate) const ROUND_TRIP: Duration = Duration::from_millis(100);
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
    let flags = |to_kafka, to_zookeeper| through(&config, &delayed(to_kafka), &delayed(to_zookeeper));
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

pub(crate) fn delayed(delay: Duration) -> Arc<Link> {
    Arc::new(Link {
        delay,
        ..Link::default()
    })
}

/// The flags that reach each node of the config file through a relay.
pub(crate) fn through(config: &str, to_kafka: &Arc<Link>, to_zookeeper: &Arc<Link>) -> String {
    let flags = [
        ("bootstrap-server", to_kafka),
        ("bootstrap-controller", to_kafka),
        ("zookeeper", to_zookeeper),
    ];
    let flags = flags.map(|(key, link)| Some(format!("--{key}={}", relays(config, key, link)?)));
    Vec::from_iter(flags.into_iter().flatten()).join(" ")
}

/// Starts a relay for each address of this key, and returns their addresses with the same ids.
fn relays(config: &str, key: &str, link: &Arc<Link>) -> Option<String> {
    let entries = values(config, key)?.map(|entry| {
        let (id, address) = entry.split_at(entry.find('@').map_or(0, |at| at + 1));
        format!(
            "{id}{}",
            relay_over(address.parse().expect("an address"), Arc::clone(link))
        )
    });
    Some(entries.collect::<Vec<_>>().join(","))
}

/// The key can also be in a comment.
pub(crate) fn values<'a>(config: &'a str, key: &str) -> Option<impl Iterator<Item = &'a str> + use<'a>> {
    let line = config
        .lines()
        .find(|line| line.trim_start_matches("# ").starts_with(key))?;
    Some(line.split('"').skip(1).step_by(2))
}
