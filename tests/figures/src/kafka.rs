//! Measures kraft-check, kcat and Kafka's own tools on one real cluster of 3.9.2.
//! `tests/real_kafka/figures.rs` starts the cluster.

use std::collections::HashMap;
use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use crate::Places;
use crate::spent::{Spent, Summary, program, ratio, run};

const ROUNDS: usize = 7;
/// The row that the ratios compare with.
const KCAT: usize = 2;

/// Defaults of `kafka-run-class.sh`.
const JVM: [&str; 6] = [
    "-Xmx256M",
    "-server",
    "-XX:+UseG1GC",
    "-XX:MaxGCPauseMillis=20",
    "-XX:InitiatingHeapOccupancyPercent=35",
    "-Djava.awt.headless=true",
];

fn real_test(name: &str, file: &Path) -> Command {
    let mut cargo = Command::new("cargo");
    cargo
        .args([
            "test",
            "--locked",
            "--test",
            "real_kafka",
            "--",
            "--ignored",
            "--exact",
            name,
        ])
        .env("KRAFT_CHECK_FIGURES", file);
    cargo
}

/// The round trips, and the times while a node hangs.
pub(crate) fn one_address_tables(places: &Places) -> String {
    measured_by("figures::one_address_from_afar_and_with_a_hanging_node", places)
}

pub(crate) fn loop_table(places: &Places) -> String {
    measured_by("figures::loops::time_to_the_next_restart", places)
}

/// These tests need root, for their network namespaces.
fn measured_by(test: &str, places: &Places) -> String {
    let file = places.scratch.join("tables");
    let mut cargo = real_test(test, &file);
    let status = cargo
        .env("KRAFT_CHECK_TEST_BINARY", &places.program)
        .status()
        .expect("cargo starts");
    assert!(status.success(), "{cargo:?}");
    fs::read_to_string(file).expect("the tables")
}

/// A test that runs a real cluster, and describes it in a file. The cluster continues when that file is deleted.
pub(crate) struct RealCluster {
    test: Child,
    file: PathBuf,
}

impl RealCluster {
    pub(crate) fn start(test: &str, places: &Places, variables: &[(&str, String)]) -> Self {
        let file = places.scratch.join("real-kafka");
        let mut cargo = real_test(test, &file);
        cargo
            .envs(variables.iter().cloned())
            .env("KRAFT_CHECK_TEST_BINARY", &places.program);
        let test = cargo.stdout(Stdio::null()).stdin(Stdio::null()).spawn();
        Self {
            test: test.expect("cargo starts"),
            file,
        }
    }

    /// Waits for the next phase, whose description `measure` gets.
    pub(crate) fn in_next_phase<T>(&mut self, measure: impl FnOnce(&str) -> T) -> T {
        while !self.file.exists() {
            assert!(
                self.test.try_wait().expect("the test").is_none(),
                "the cluster has failed"
            );
            std::thread::sleep(Duration::from_millis(100));
        }
        let result = measure(&fs::read_to_string(&self.file).expect("the description"));
        fs::remove_file(&self.file).expect("the file can be deleted");
        result
    }

    pub(crate) fn finish(mut self) {
        assert!(
            self.test.wait().expect("the test").success(),
            "the cluster stops without errors"
        );
    }
}

pub(crate) fn table(places: &Places) -> String {
    eprintln!("a real cluster");
    let mut cluster = RealCluster::start("figures::a_cluster_to_be_measured", places, &[]);
    let table =
        cluster.in_next_phase(|lines| ask(places, &lines.lines().filter_map(|line| line.split_once('=')).collect()));
    cluster.finish();
    table
}

/// The command, what it reports, and how to start it.
type Tool<'a> = (&'a str, &'a str, Box<dyn Fn() -> Command + 'a>);

fn ask(places: &Places, cluster: &HashMap<&str, &str>) -> String {
    let result = |key: &str| cluster.get(key).copied().unwrap_or_else(|| panic!("no {key}"));
    let ours = |words: &[&str]| {
        let mut command = program(&places.program, &places.scratch);
        command.args(words).args(["-b", result("broker")]);
        command
    };
    let theirs = |words: &[&str]| {
        let mut command = program(&support::programs::java_17("java"), &places.scratch);
        command.args(JVM).args(["-cp", result("classes")]).args(words);
        command
    };
    let broker = result("broker");
    let controller = result("controller");
    let status = [
        "org.apache.kafka.tools.MetadataQuorumCommand",
        "--bootstrap-controller",
        controller,
        "describe",
        "--status",
    ];
    let replication = [
        "org.apache.kafka.tools.MetadataQuorumCommand",
        "--bootstrap-controller",
        controller,
        "describe",
        "--replication",
    ];
    let versions = ["kafka.admin.BrokerApiVersionsCommand", "--bootstrap-server", broker];
    let kcat = || {
        let mut command = program(Path::new("kcat"), &places.scratch);
        command.args(["-L", "-b", broker]);
        command
    };
    let asked: [Tool; 6] = [
        (
            "`kraft-check stage brokers-migrated`",
            "the verdict",
            Box::new(|| ours(&["stage", "brokers-migrated"])),
        ),
        ("`kraft-check health`", "the verdict", Box::new(|| ours(&["health"]))),
        ("`kcat -L`", "metadata of one broker", Box::new(kcat)),
        (
            "`kafka-metadata-quorum describe --status`",
            "leader and voters",
            Box::new(|| theirs(&status)),
        ),
        (
            "`kafka-metadata-quorum describe --replication`",
            "replication lag",
            Box::new(|| theirs(&replication)),
        ),
        (
            "`kafka-broker-api-versions`",
            "API versions of each broker",
            Box::new(|| theirs(&versions)),
        ),
    ];
    let mut runs: [Vec<Spent>; 6] = Default::default();
    for round in 0..=ROUNDS {
        for ((_, _, command), runs) in asked.iter().zip(&mut runs) {
            let spent = run(command());
            // The first run warms the page cache.
            if round > 0 {
                runs.push(spent);
            }
        }
    }
    let mut text =
        "| tool | result | wall ms | CPU ms | CPU ratio | peak MB |\n|---|---|---:|---:|---:|---:|\n".to_owned();
    for ((what, part, _), own) in asked.iter().zip(&runs) {
        let Summary {
            wall_ms,
            cpu_ms,
            peak_mb,
            ..
        } = Summary::of(own);
        let ratio = ratio(own, &runs[KCAT], |spent| spent.cpu_ms);
        let _ = writeln!(
            text,
            "| {what} | {part} | {wall_ms:.0} | {cpu_ms:.0} | {ratio:.2} | {peak_mb:.0} |"
        );
    }
    text
}
