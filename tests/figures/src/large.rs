//! Measures the commands on real Kafka with 50,000 partitions and at a tenth of that size, and compares their traffic
//! with the simulator's. `tests/real_kafka/figures/large.rs` starts the cluster. All timeouts are the defaults.

use std::fmt::Write as _;
use std::fs;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use support::distance::Link;

use crate::growth::{MCP, growth, kcat, once};
use crate::kafka::RealCluster;
use crate::round_trips::{ROUND_TRIP, delayed, through, values};
use crate::spent::{Spent, Summary, printed, ratio, run};
use crate::{CONFIG, Places, Topics};

const TOPICS: u32 = 5_000;
const ROUNDS: usize = 5;
const PAGER: &str = "status -o nagios --outages-only";
/// The snapshot is saved before it is read.
const COMMANDS: [&str; 13] = [
    "stage brokers-in-migration",
    "health",
    PAGER,
    "status",
    MCP,
    "doctor",
    "plan",
    "gate restart 2",
    "gate brokers-migrated",
    "gate rollback",
    "status --snapshot saved.json",
    "status --since saved.json",
    "status --from saved.json",
];
const WITH_TRAFFIC: [&str; 5] = ["health", PAGER, "status", "gate brokers-migrated", "gate rollback"];
/// 8 Mbit/s.
const NARROW: u32 = 1_000_000;

/// The runs of one command, and those of `kcat -L` in between.
struct Runs {
    own: Vec<Spent>,
    of_kcat: Vec<Spent>,
}

/// What only the large cluster measures.
#[derive(Default)]
struct Network {
    traffic: Vec<String>,
    rows: String,
}

pub(crate) fn tables(places: &Places) -> [(&'static str, String); 3] {
    let mut network = Network::default();
    let small = measure(places, TOPICS / 10, None);
    let large = measure(places, TOPICS, Some(&mut network));
    let mut times = "| command | CPU ms, from a tenth (ratio) | next to `kcat -L` | wall s | peak MB |\n\
        |---|---:|---:|---:|---:|\n"
        .to_owned();
    for (command, (small, large)) in COMMANDS.iter().zip(small.iter().zip(&large)) {
        let Summary { wall_ms, peak_mb, .. } = Summary::of(&large.own);
        let (growth, seconds) = (growth(&small.own, &large.own), wall_ms / 1e3);
        let ratio = ratio(&large.own, &large.of_kcat, |it| it.cpu_ms);
        let _ = writeln!(
            times,
            "| `{command}` | {growth} | {ratio:.2} | {seconds:.1} | {peak_mb:.0} |"
        );
    }
    [
        ("large", times),
        (
            "large-network",
            format!("| work | result |\n|---|---|\n{}", network.rows),
        ),
        ("large-traffic", traffic_table(places, &network.traffic)),
    ]
}

fn measure(places: &Places, topics: u32, network: Option<&mut Network>) -> Vec<Runs> {
    eprintln!("a real cluster with {topics} topics");
    let size = [("KRAFT_CHECK_FIGURES_TOPICS", topics.to_string())];
    let mut cluster = RealCluster::start("figures::large::a_cluster_to_be_measured", places, &size);
    let runs = cluster.in_next_phase(|config| {
        let runs = time_each(places, config);
        if let Some(network) = network {
            network.traffic = traffic(places, config);
            network.rows += &from_afar(places, config, "plan");
            network.rows += &from_afar(places, config, "gate brokers-migrated");
            network.rows += &from_afar(places, config, "gate rollback");
            network.rows += &over_narrow_link(places, config);
            network.rows += &waiting_for_turn(places, config);
        }
        runs
    });
    cluster.finish();
    runs
}

fn time_each(places: &Places, config: &str) -> Vec<Runs> {
    fs::write(places.scratch.join(CONFIG), config).expect("a config file");
    let time = |command: &&str| {
        let (own, of_kcat) = (0..ROUNDS).map(|_| (once(places, command), kcat(places))).unzip();
        Runs { own, of_kcat }
    };
    COMMANDS.iter().map(time).collect()
}

/// The answer must be yes. The round trips follow from the time that a distant ZooKeeper adds.
fn from_afar(places: &Places, config: &str, command: &str) -> String {
    let [near, far] = [Duration::ZERO, ROUND_TRIP].map(|delay| {
        let flags = through(config, &delayed(ROUND_TRIP), &delayed(delay));
        run(places.command(&format!("{command} {flags}"))).wall_ms / 1e3
    });
    let round_trips = (far - near) / ROUND_TRIP.as_secs_f64();
    format!("| `{command}` with 100 ms to every node | {far:.0} s, with {round_trips:.0} round trips to ZooKeeper |\n")
}

fn over_narrow_link(places: &Places, config: &str) -> String {
    let link = Arc::new(Link {
        bytes_per_second: Some(NARROW),
        ..Link::default()
    });
    let command = format!("stage brokers-in-migration {}", through(config, &link, &link));
    let seconds = run(places.command(&command)).wall_ms / 1e3;
    format!("| `stage brokers-in-migration` with 8 Mbit/s | {seconds:.0} s |\n")
}

/// Broker 3 isn't next. Two waits of different length cancel the cost of the first probe.
fn waiting_for_turn(places: &Places, config: &str) -> String {
    let file = values(config, "file").and_then(|mut it| it.next()).expect("a file");
    let [(few, first), (many, all)] = [15, 30].map(|seconds| {
        let link = delayed(Duration::ZERO);
        let flags = format!(
            "--server-properties {file} -o properties=next.properties --wait --timeout {seconds}s {}",
            through(config, &link, &link)
        );
        let answer = printed(places.command(&format!("gate brokers-migrated 3 -o json {flags}")));
        let count = answer
            .split_once("\"probes\":")
            .and_then(|(_, rest)| rest.split(',').next());
        let probes: u64 = count.and_then(|it| it.parse().ok()).expect("a wait");
        (probes, link.response_bytes.load(Relaxed))
    });
    let kilobytes = all.saturating_sub(first) / (many - few) / 1_000;
    format!("| a host that waits for its turn with its file | {kilobytes} KB for each later probe |\n")
}

/// Three cells for each command.
fn traffic(places: &Places, config: &str) -> Vec<String> {
    let count = |command| {
        let [kafka, zookeeper] = [(); 2].map(|()| delayed(Duration::ZERO));
        run(places.command(&format!("{command} {}", through(config, &kafka, &zookeeper))));
        let [of_kafka, of_zookeeper] = [&kafka, &zookeeper].map(|link| link.response_bytes.load(Relaxed) / 1_000);
        format!("{of_kafka} | {of_zookeeper} | {}", zookeeper.requests.load(Relaxed))
    };
    WITH_TRAFFIC.map(count).into()
}

fn traffic_table(places: &Places, of_real: &[String]) -> String {
    let _cluster = places.start_cluster(3, Some(Topics::LikeReal(TOPICS)));
    let config = fs::read_to_string(places.scratch.join(CONFIG)).expect("the config file");
    let mut text =
        "| command | KB from Kafka | KB from ZooKeeper | requests to ZooKeeper | the same, simulated | | |\n\
        |---|---:|---:|---:|---:|---:|---:|\n"
            .to_owned();
    for (command, (real, simulated)) in WITH_TRAFFIC.iter().zip(of_real.iter().zip(traffic(places, &config))) {
        let _ = writeln!(text, "| `{command}` | {real} | {simulated} |");
    }
    text
}
