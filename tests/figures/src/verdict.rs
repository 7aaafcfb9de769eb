//! Measures commands over simulated nodes, from the start of kraft-check to the report, beside the last release.
//! The floor is a minimal client that sends the first two requests of a stage verdict to every broker.

use std::fmt::Write as _;
use std::path::Path;
use std::process::Command;
use std::thread;
use std::time::{Duration, Instant};

use crate::Places;
use crate::spent::{Server, Spent, Summary, program, ratio, run};

pub(crate) const STAGE: &str = "stage brokers-migrated";
/// They take longer, so they get fewer rounds.
const OTHERS: [&str; 2] = ["health", "clients --to 4.0 --observed 1s"];
const ROUNDS_OF_OTHERS: usize = 5;
/// In the first seconds of a cluster, `health` needs a second probe.
const SETTLED_AFTER: Duration = Duration::from_secs(10);

pub(crate) struct Verdict {
    pub(crate) nodes: u16,
    floor: Vec<Spent>,
    pub(crate) stage: Runs,
    others: [Runs; OTHERS.len()],
}

pub(crate) struct Runs {
    words: &'static str,
    released: Vec<Spent>,
    pub(crate) now: Vec<Spent>,
}

impl Verdict {
    /// CPU time of the stage verdict relative to the floor.
    pub(crate) fn beside_floor(&self) -> f64 {
        ratio(&self.stage.now, &self.floor, |spent| spent.cpu_ms)
    }
}

/// Returns the running cluster and the path of its config file.
pub(crate) fn cluster(places: &Places, brokers: u16) -> (Server, String) {
    cluster_with(places, brokers, None)
}

pub(crate) fn cluster_with(places: &Places, brokers: u16, topics: Option<u32>) -> (Server, String) {
    let config = places.scratch.join("kraft-check.toml").display().to_string();
    let mut nodes = program(&places.beside.join("nodes"), &places.scratch);
    nodes.arg(brokers.to_string()).arg(&config).arg(places.scratch.join(PORTS)).args(topics.map(|it| it.to_string()));
    (Server::start(nodes), config)
}

const PORTS: &str = "ports";

pub(crate) fn question(path: &Path, words: &str, places: &Places, config: &str) -> Command {
    let mut command = program(path, &places.scratch);
    command.args(words.split(' ')).args(["--config", config]);
    command
}

pub(crate) fn measure(places: &Places, nodes: u16, rounds: usize) -> Verdict {
    let (_server, config) = cluster(places, nodes);
    let began = Instant::now();
    let runs = |words| Runs { words, released: Vec::new(), now: Vec::new() };
    let run_both = |runs: &mut Runs| {
        runs.released.push(run(question(&places.released, runs.words, places, &config), 0));
        runs.now.push(run(question(&places.program, runs.words, places, &config), 0));
    };
    let (mut floor, mut stage, mut others) = (Vec::new(), runs(STAGE), OTHERS.map(runs));
    for _round in 0..rounds {
        let mut minimal = program(&places.beside.join("floor"), &places.scratch);
        minimal.arg("listed").arg(places.scratch.join(PORTS));
        floor.push(run(minimal, 0));
        run_both(&mut stage);
    }
    thread::sleep(SETTLED_AFTER.saturating_sub(began.elapsed()));
    for _round in 0..rounds.min(ROUNDS_OF_OTHERS) {
        others.iter_mut().for_each(run_both);
    }
    Verdict { nodes, floor, stage, others }
}

pub(crate) fn table(measured: &[Verdict]) -> String {
    let mut text = "| nodes | program | wall ms (quartiles) | CPU ms | CPU µs per node | peak MB | CPU ratio |\n\
                    |---:|---|---:|---:|---:|---:|---:|\n"
        .to_owned();
    for Verdict { nodes, floor, stage: Runs { released, now, .. }, .. } in measured {
        for (who, runs) in [("minimal client", floor), ("last release", released), ("kraft-check", now)] {
            let Summary { wall_ms, wall_quartiles: (low, high), cpu_ms, peak_mb } = Summary::of(runs);
            let (per_node, ratio) = (cpu_ms * 1e3 / f64::from(*nodes), ratio(runs, floor, |spent| spent.cpu_ms));
            let _ = writeln!(
                text,
                "| {nodes} | {who} | {wall_ms:.0} ({low:.0} to {high:.0}) | {cpu_ms:.1} | {per_node:.0} | {peak_mb:.1} | {ratio:.2} |"
            );
        }
    }
    text
}

pub(crate) fn commands(measured: &[Verdict]) -> String {
    let mut text =
        "| command | nodes | wall ms | CPU µs per node | peak MB | wall ratio | CPU ratio |\n|---|---:|---:|---:|---:|---:|---:|\n"
            .to_owned();
    for index in 0..OTHERS.len() {
        for Verdict { nodes, others, .. } in measured {
            let Runs { words, released, now } = &others[index];
            let Summary { wall_ms, cpu_ms, peak_mb, .. } = Summary::of(now);
            let per_node = cpu_ms * 1e3 / f64::from(*nodes);
            let (wall, cpu) = (ratio(now, released, |it| it.wall_ms), ratio(now, released, |it| it.cpu_ms));
            let _ = writeln!(
                text,
                "| `{words}` | {nodes} | {wall_ms:.0} | {per_node:.0} | {peak_mb:.1} | {wall:.2} | {cpu:.2} |"
            );
        }
    }
    text
}
