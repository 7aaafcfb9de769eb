//! `nodes BROKERS FILE [NAME=NUMBER]...`: simulates a cluster in the soak period. Writes a config file, then prints
//! `ready`. Each topic has ten partitions with a replica in each of three racks.
//!
//! - `topics`: so many topics, which only the brokers report
//! - `migrated`: so many topics, which are also in the metadata log and in ZooKeeper
//! - `like-real`: the content of the large real cluster with so many topics, before the first broker moves to KRaft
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

use kraft_check::kafka::protocol::Record;
use kraft_check::kafka::protocol::log_encoder::text;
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
    let phase = phases(&[], &[])
        .into_iter()
        .find(|phase| phase.id == "again-all-on-kraft");
    phase.expect("the phase").enter(cluster);
    for (name, count) in options {
        let topics = || Arc::new((0..*count).map(|number| topic(number, brokers)).collect());
        match *name {
            "topics" => cluster.topics = topics(),
            "migrated" => migrate_again(cluster, topics(), &[Mode::Migration, Mode::Kraft]),
            "like-real" => imitate_real_cluster(cluster, *count),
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
fn migrate_again(cluster: &mut Cluster, topics: Arc<Vec<Topic>>, modes: &[Mode]) {
    const SETTLE_MS: u64 = 5_000;
    cluster.reset();
    cluster.topics = topics;
    // The simulator would encode a snapshot again for each of its parts.
    cluster.quorum.snapshot_every = i32::MAX.into();
    cluster.start_controllers();
    for mode in modes.iter().copied() {
        cluster.advance(SETTLE_MS);
        cluster.restart_brokers(mode);
    }
    cluster.advance(SETTLE_MS);
}

/// See `tests/real_kafka/figures/large.rs`.
fn imitate_real_cluster(cluster: &mut Cluster, count: i32) {
    let single_replicas = |number| {
        let mut topic = topic(number, RACKS);
        topic.min_in_sync = 1;
        for partition in &mut topic.partitions {
            partition.replicas.truncate(1);
            partition.in_sync.truncate(1);
        }
        topic
    };
    migrate_again(
        cluster,
        Arc::new((0..count).map(single_replicas).collect()),
        &[Mode::Migration],
    );
    let znodes = Arc::make_mut(&mut cluster.znodes);
    let mut records = Vec::new();
    for topic in cluster.topics.iter() {
        let users = [0, 1, 2, 3].map(|number| format!("User:app-{number}"));
        let acl =
            |user| format!(r#"{{"principal":"{user}","permissionType":"Allow","operation":"Describe","host":"*"}}"#);
        let acls = users.each_ref().map(acl).join(",");
        znodes.insert(
            format!("/kafka-acl/Topic/{}", topic.name),
            format!(r#"{{"version":1,"acls":[{acls}]}}"#),
        );
        for user in users {
            records.push(acl_record(records.len(), topic.name, &user));
        }
    }
    for user in (0..count * 2 / 5).map(|number| format!("app-{number}")) {
        let (salt, key) = ("A".repeat(32), "A".repeat(44));
        let credential = format!("salt={salt},stored_key={key},server_key={key},iterations=4096");
        let data = format!(r#"{{"version":1,"config":{{"SCRAM-SHA-256":"{credential}"}}}}"#);
        znodes.insert(format!("/config/users/{user}"), data);
        records.push(scram_record(&user));
    }
    for batch in records.chunks(1_000) {
        cluster.quorum.commit(batch.to_vec());
    }
}

/// `AccessControlEntryRecord.json`: allows Describe on one topic.
fn acl_record(number: usize, topic: &str, user: &str) -> Record {
    let mut fields = (number as u128).to_be_bytes().to_vec();
    fields.push(2); // A topic
    text(&mut fields, topic);
    fields.push(3); // Literal
    text(&mut fields, user);
    text(&mut fields, "*");
    fields.extend([8, 3, 0]); // Describe, allow, and no tagged fields
    Record::Content(18, fields)
}

/// `UserScramCredentialRecord.json`, with zeros for the salt and the keys.
fn scram_record(user: &str) -> Record {
    let mut fields = Vec::new();
    text(&mut fields, user);
    fields.push(1); // SCRAM-SHA-256
    for length in [24, 32, 32] {
        text(&mut fields, &"\0".repeat(length));
    }
    fields.extend(4_096_i32.to_be_bytes());
    fields.push(0); // No tagged fields
    Record::Content(11, fields)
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
    let mut lines = String::new();
    let _ = writeln!(lines, "bootstrap-server = [{}]", quoted(servers));
    let _ = writeln!(lines, "bootstrap-controller = [{}]", quoted(voters));
    let _ = writeln!(lines, "metrics = [{}]", quoted(pages));
    let _ = writeln!(lines, "broker-metrics = \"{broker_metrics}\"");
    let _ = writeln!(lines, "expect-brokers = \"1-{brokers}\"");
    let _ = writeln!(
        lines,
        "# zookeeper = \"{}\"",
        rehearsal.with(|cluster| cluster.zookeeper_connect.clone())
    );
    // Long timeouts, so that a busy machine makes a run slow instead of ending the measurement.
    let _ = writeln!(
        lines,
        "timeout = \"30m\"\nrequest-timeout = \"5m\"\npage-timeout = \"5m\""
    );
    lines
}
