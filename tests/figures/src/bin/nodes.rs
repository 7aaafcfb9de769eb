//! `nodes BROKERS FILE [TOPICS [migrated|unmigrated]]`: simulates a cluster in the soak period, or one before its
//! migration. Writes a config file, then prints `ready`. Each topic has ten partitions with a replica in each of three
//! racks.

use std::env;
use std::fmt::Write as _;
use std::fs;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::io::{self, Read};
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use kraft_check::simulator::{Cluster, Mode, Partition, Rehearsal, Topic, Version, phases};

const CONTROLLERS: u16 = 3;
const RACKS: i32 = 3;

fn main() -> io::Result<()> {
    let words: Vec<String> = env::args().skip(1).collect();
    let [brokers, file, topics @ ..] = words.as_slice() else {
        panic!("nodes BROKERS FILE [TOPICS [migrated|unmigrated]]")
    };
    let brokers: u16 = brokers.parse().expect("a number of brokers");
    end_with_standard_input();
    tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?
        .block_on(async {
            let mut rehearsal = Rehearsal::start(Version::V3_9, brokers, CONTROLLERS, &[]).await?;
            // Reachable from any phase in a few steps, however many brokers there are.
            let is_unmigrated = topics.last().is_some_and(|word| word == "unmigrated");
            let id = if is_unmigrated {
                "nothing-begun"
            } else {
                "again-all-on-kraft"
            };
            let phase = phases(&[], &[])
                .into_iter()
                .find(|phase| phase.id == id)
                .expect("the phase");
            rehearsal.act(|cluster| phase.enter(cluster)).await?;
            if let [count, migrated @ ..] = topics {
                let topics =
                    (0..count.parse().expect("a number of topics")).map(|number| topic(number, brokers.into()));
                let topics = Arc::new(topics.collect());
                if is_unmigrated {
                    rehearsal.with(|cluster| cluster.set_topics(topics));
                } else if migrated.is_empty() {
                    rehearsal.with(|cluster| cluster.topics = topics);
                } else {
                    rehearsal.act(|cluster| migrate_again(cluster, topics)).await?;
                }
            }
            rehearsal.with(|cluster| {
                for (id, broker) in &mut cluster.brokers {
                    broker.rack = Some(format!("rack-{}", (id - 1) % RACKS));
                }
            });
            fs::write(file, config(&rehearsal, brokers))?;
            println!("ready");
            loop {
                // The simulation only advances on access. Without this loop the first response would have to catch up.
                rehearsal.with(|_| ());
                tokio::time::sleep(Duration::from_millis(500)).await;
            }
        })
}

/// Only the metadata migration writes topics to the simulated log.
fn migrate_again(cluster: &mut Cluster, topics: Arc<Vec<Topic>>) {
    const SETTLE_MS: u64 = 5_000;
    cluster.reset();
    cluster.topics = topics;
    // The simulator would encode a snapshot again for each of its parts.
    cluster.quorum.snapshot_every = i32::MAX.into();
    cluster.start_controllers();
    for mode in [Mode::Migration, Mode::Kraft] {
        cluster.advance(SETTLE_MS);
        cluster.restart_brokers(mode);
    }
    cluster.advance(SETTLE_MS);
}

/// Exits when standard input closes, which happens when the parent process ends.
fn end_with_standard_input() {
    thread::spawn(|| {
        // A read error also means that the parent has ended.
        let _ = io::stdin().read_to_end(&mut Vec::new());
        std::process::exit(0);
    });
}

/// As KRaft places replicas: it starts at a random broker of each rack, and takes the next one for each partition.
fn topic(number: i32, brokers: i32) -> Topic {
    let in_rack = |rack: i32, index: i32| {
        let size = (brokers - rack + RACKS - 1) / RACKS;
        let start = BuildHasherDefault::<DefaultHasher>::default().hash_one((number, rack)) % 1_000_000;
        (i32::try_from(start).expect("a small number") + index) % size * RACKS + rack + 1
    };
    let partition = |index: i32| {
        let replicas: Vec<i32> = (0..RACKS)
            .map(|replica| in_rack((number + index + replica) % RACKS, index))
            .collect();
        Partition {
            leader: Some(replicas[0]),
            in_sync: replicas.clone(),
            replicas,
            ..Partition::default()
        }
    };
    Topic {
        name: format!("team.service.events-{number}").leak(),
        min_in_sync: 2,
        partitions: (0..10).map(partition).collect(),
    }
}

/// Lists every broker, because kraft-check probes at most 5,000 discovered ones.
fn config(rehearsal: &Rehearsal, brokers: u16) -> String {
    let quoted = |places: Vec<String>| {
        places
            .iter()
            .map(|place| format!("\"{place}\""))
            .collect::<Vec<_>>()
            .join(", ")
    };
    let servers = rehearsal
        .brokers()
        .iter()
        .map(|(id, address)| format!("{id}@{address}"))
        .collect();
    let controllers = rehearsal.controllers();
    let voters = controllers
        .iter()
        .map(|(id, address, _)| format!("{id}@{address}"))
        .collect();
    let pages = controllers
        .iter()
        .map(|(id, _, page)| format!("{id}=http://{page}/metrics"))
        .collect();
    let mut text = String::new();
    let _ = writeln!(text, "bootstrap-server = [{}]", quoted(servers));
    let _ = writeln!(text, "bootstrap-controller = [{}]", quoted(voters));
    let _ = writeln!(text, "metrics = [{}]", quoted(pages));
    let _ = writeln!(text, "broker-metrics = \"{}\"", rehearsal.broker_metrics_url());
    let _ = writeln!(text, "expect-brokers = \"1-{brokers}\"");
    let _ = writeln!(
        text,
        "# zookeeper = \"{}\"",
        rehearsal.with(|cluster| cluster.zookeeper_connect.clone())
    );
    // Long timeouts, so that a busy machine makes a run slow instead of ending the measurement.
    let _ = writeln!(
        text,
        "timeout = \"30m\"\nrequest-timeout = \"5m\"\npage-timeout = \"5m\""
    );
    text
}
