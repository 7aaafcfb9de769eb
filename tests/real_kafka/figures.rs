//! A real cluster for the measurements in `tests/figures`.

mod large;
mod loops;

use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::process::Output;
use std::time::{Duration, Instant};
use std::{env, fs, thread};

use support::distance::relay;

use crate::KAFKA;
use crate::harness::binary::kraft_check;
use crate::harness::cluster::{Cluster, SMALLEST, Shape};
use crate::harness::distribution::Distribution;
use crate::harness::network;
use crate::harness::node::{BrokerMode, ZOOKEEPER};

const ROUND_TRIP: Duration = Duration::from_millis(200);
const QUESTIONS: [&str; 3] = ["stage brokers-migrated", "health", "gate restart 2"];

fn in_soak_period(kafka: &Distribution) -> Cluster {
    let mut cluster = Cluster::migrating(
        kafka,
        Shape {
            brokers: 3,
            controllers: 3,
            topics: true,
            ..SMALLEST
        },
    );
    cluster.restart_brokers(BrokerMode::Kraft);
    cluster
}

/// Writes the addresses into the file named by `KRAFT_CHECK_FIGURES`, and stops when that file is deleted.
#[test]
#[ignore = "not a test: used by sh tests/figures/run.sh"]
fn a_cluster_to_be_measured() {
    let file = PathBuf::from(env::var_os("KRAFT_CHECK_FIGURES").expect("sh tests/figures/run.sh sets the variable"));
    let kafka = Distribution::fetch(KAFKA);
    let classes = kafka.class_path().display().to_string();
    let cluster = in_soak_period(&kafka);

    let controller = cluster.endpoint(*cluster.controller_ids().start());
    let told = format!(
        "classes={classes}\nbroker={}\ncontroller={controller}\n",
        cluster.endpoint(1)
    );
    publish(&file, &told);
}

/// Returns once the reader has deleted the file.
fn publish(file: &Path, text: &str) {
    // Rename the complete file, because it is read as soon as it exists.
    let partial = file.with_extension("partial");
    fs::write(&partial, text)
        .and_then(|()| fs::rename(&partial, file))
        .expect("the file can be written");
    while file.exists() {
        thread::sleep(Duration::from_millis(100));
    }
}

/// Writes two tables into the file named by `KRAFT_CHECK_FIGURES`. Only the connections of kraft-check get the delay.
#[test]
#[ignore = "not a test: used by sh tests/figures/run.sh"]
fn one_address_from_afar_and_with_a_hanging_node() {
    network::isolated(&[KAFKA], || {
        let file = env::var_os("KRAFT_CHECK_FIGURES").expect("sh tests/figures/run.sh sets the variable");
        let mut cluster = in_soak_period(&Distribution::fetch(KAFKA));
        let tables = [round_trips(&cluster), hanging_nodes(&mut cluster)];
        fs::write(file, tables.join("\n")).expect("the file can be written");
    });
}

fn round_trips(cluster: &Cluster) -> String {
    let median = |question| {
        let runs = [(); 5].map(|()| ask(cluster, question));
        assert!(runs.iter().all(|(_, code)| *code == Some(0)), "{question}: {runs:?}");
        let mut times = runs.map(|(time, _)| time);
        times.sort();
        times[2]
    };
    await_calm(cluster);
    let near = QUESTIONS.map(median);
    for id in cluster.broker_ids().chain(cluster.controller_ids()).chain([ZOOKEEPER]) {
        let address = cluster.endpoint(id);
        network::redirect(network::ASKER, address.port(), relay(address, ROUND_TRIP).port());
    }
    let mut table = "| command | round trips in a row |\n|---|---:|\n".to_owned();
    for (question, near) in QUESTIONS.into_iter().zip(near) {
        let _ = writeln!(
            table,
            "| `{question}` | {:.0} |",
            median(question).saturating_sub(near).div_duration_f64(ROUND_TRIP)
        );
    }
    network::heal();
    table
}

fn hanging_nodes(cluster: &mut Cluster) -> String {
    let leader = cluster.leader();
    let follower = cluster
        .controller_ids()
        .find(|id| *id != leader)
        .expect("three controllers");
    let mut table = "| what hangs | `status` | `gate rollback` |\n|---|---:|---:|\n".to_owned();
    for (name, id) in [
        ("a broker", Some(3)),
        ("a standby controller", Some(follower)),
        ("the active controller", None),
        ("ZooKeeper", Some(ZOOKEEPER)),
    ] {
        await_calm(cluster);
        let id = id.unwrap_or_else(|| cluster.leader());
        cluster.hold(id, true);
        let [status, rollback] = ["status", "gate rollback"].map(|question| ask(cluster, question).0.as_secs_f64());
        cluster.hold(id, false);
        let _ = writeln!(table, "| {name} | {status:.1} s | {rollback:.1} s |");
    }
    table
}

/// In the first seconds after an election, `health` takes a second probe.
fn await_calm(cluster: &Cluster) {
    let output = answer(cluster, "health --wait --stable-for 10s --timeout 2m");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stdout));
}

/// The time and the exit code.
fn ask(cluster: &Cluster, question: &str) -> (Duration, Option<i32>) {
    let began = Instant::now();
    let output = answer(cluster, question);
    (began.elapsed(), output.status.code())
}

fn answer(cluster: &Cluster, question: &str) -> Output {
    let words = format!("{question} -b {}", cluster.endpoint(1));
    kraft_check(&words.split(' ').collect::<Vec<_>>())
}
