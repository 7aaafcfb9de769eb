//! `nodes BROKERS FILE [NAME=NUMBER]...`: simulates a cluster in the soak period. Writes a config file, then prints
//! `ready`. Each topic has ten partitions with a replica in each of three racks.
//!
//! - `topics`: so many topics, which only the brokers report
//! - `migrated`: so many topics, which are also in the metadata log and in ZooKeeper
//! - `unmigrated`: so many topics in a cluster before its migration
//! - `stopped-racks`: the brokers of so many racks are down
//! - `page-lines`: so many further lines on the metrics page of each broker

use std::collections::BTreeMap;
use std::env;
use std::fmt::Write as _;
use std::fs;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::io::{self, BufRead, BufReader, Read, Write as _};
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use kraft_check::simulator::{Cluster, Mode, Partition, Rehearsal, Topic, Version, metrics, phases};

const CONTROLLERS: u16 = 3;
const RACKS: i32 = 3;

type Options<'a> = BTreeMap<&'a str, i32>;

fn main() -> io::Result<()> {
    let words: Vec<String> = env::args().skip(1).collect();
    let [brokers, file, options @ ..] = words.as_slice() else {
        panic!("nodes BROKERS FILE [NAME=NUMBER]...")
    };
    let brokers: u16 = brokers.parse().expect("a number of brokers");
    let options = options
        .iter()
        .map(|option| option.split_once('=').expect("NAME=NUMBER"));
    let options: Options<'_> = options
        .map(|(name, number)| (name, number.parse().expect("a number")))
        .collect();
    end_with_standard_input();
    tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?
        .block_on(async {
            let mut rehearsal = Rehearsal::start(Version::V3_9, brokers, CONTROLLERS, &[]).await?;
            rehearsal
                .act(|cluster| prepare(cluster, brokers.into(), &options))
                .await?;
            let metrics = match options.get("page-lines") {
                Some(lines) => serve_long_pages(&rehearsal, *lines)?,
                None => rehearsal.broker_metrics_url(),
            };
            fs::write(file, config(&rehearsal, brokers, &metrics))?;
            println!("ready");
            loop {
                // The simulation only advances on access. Without this loop the first response would have to catch up.
                rehearsal.with(|_| ());
                tokio::time::sleep(Duration::from_millis(500)).await;
            }
        })
}

fn prepare(cluster: &mut Cluster, brokers: i32, options: &Options<'_>) {
    // Reachable from any phase in a few steps, however many brokers there are.
    let id = if options.contains_key("unmigrated") {
        "nothing-begun"
    } else {
        "again-all-on-kraft"
    };
    let phase = phases(&[], &[]).into_iter().find(|phase| phase.id == id);
    phase.expect("the phase").enter(cluster);
    for (name, count) in options {
        let topics = || Arc::new((0..*count).map(|number| topic(number, brokers)).collect());
        match *name {
            "topics" => cluster.topics = topics(),
            "migrated" => migrate_again(cluster, topics()),
            "unmigrated" => cluster.set_topics(topics()),
            _ => {}
        }
    }
    let rack = |id: i32| (id - 1) % RACKS;
    for (id, broker) in &mut cluster.brokers {
        broker.rack = Some(format!("rack-{}", rack(*id)));
    }
    if let Some(stopped) = options.get("stopped-racks") {
        for id in (1..=brokers).filter(|id| rack(*id) >= RACKS - stopped) {
            cluster.stop(id);
        }
    }
    // In the first seconds after a change, `health` takes a second probe.
    cluster.advance(30_000);
}

/// Serves the metrics of the brokers with further lines, as an exporter has for each partition. Returns the URL.
fn serve_long_pages(rehearsal: &Rehearsal, lines: i32) -> io::Result<String> {
    let line = |number: i32| {
        let (name, topic, index) = (number / 500, number % 500 / 10, number % 10);
        format!(
            "kafka_cluster_partition_gauge{name}{{topic=\"team.service.events-of-some-kind-{topic}\",partition=\"{index}\",}} 1234567.0\n"
        )
    };
    let further: String = (0..lines).map(line).collect();
    let ids = rehearsal.brokers().into_iter().map(|(id, _)| id);
    let pages: BTreeMap<String, String> = ids
        .map(|id| (id.to_string(), rehearsal.with(|cluster| metrics::text(cluster, id))))
        .collect();
    let ports: Vec<SocketAddr> = (20_000..21_000)
        .map(|port| (Ipv4Addr::LOCALHOST, port).into())
        .collect();
    let listener = TcpListener::bind(ports.as_slice())?;
    let url = format!("http://{}/{{id}}/metrics", listener.local_addr()?);
    thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let lines = BufReader::new(&stream).lines().map_while(Result::ok);
            let request: String = lines.take_while(|line| !line.is_empty()).collect();
            let Some(page) = request.split('/').nth(1).and_then(|id| pages.get(id)) else {
                continue;
            };
            let length = page.len() + further.len();
            let head = format!("HTTP/1.1 200 OK\r\nContent-Length: {length}\r\nConnection: close\r\n\r\n");
            // kraft-check reports a page that breaks off.
            let _ = write!(stream, "{head}{further}{page}");
        }
    });
    Ok(url)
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
fn config(rehearsal: &Rehearsal, brokers: u16, broker_metrics: &str) -> String {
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
    let _ = writeln!(text, "broker-metrics = \"{broker_metrics}\"");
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
