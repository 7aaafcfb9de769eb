//! Measures the figures in `docs/performance.md` and `tests/figures/README.md`, and rewrites their tables. `run.sh` builds
//! and starts this program.

#![forbid(unsafe_code)]

mod exchange;
mod instructions;
mod kafka;
mod log;
mod probes;
mod secured;
mod several;
mod spent;
mod startup;
mod tables;
mod topics;
mod verdict;

use std::env;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use spent::Summary;
use tables::Tables;

const RECORDING: &str = "protocol-fixtures/3.9.2/forward/10-all-brokers-on-kraft/1.frames";

const LOOKED_AT: [u16; 3] = [10, 100, 1_000];

const SECURED_AT: [u16; 2] = [100, 1_000];

const TOPICS: [u32; 3] = [2_000, 10_000, 20_000];

struct Places {
    program: PathBuf,
    /// Like `program`, with symbols.
    named: PathBuf,
    /// The program of the last release.
    released: PathBuf,
    beside: PathBuf,
    scratch: PathBuf,
}

fn main() {
    let words: Vec<String> = env::args().skip(1).collect();
    let [program, named, released, scratch, sizes] = words.as_slice() else {
        panic!(
            "kraft-check-figures PROGRAM PROGRAM-WITH-NAMES LAST-RELEASE SCRATCH smoke|log|clusters|topics|NODES,NODES"
        )
    };
    let own = env::current_exe().expect("this program's own path");
    let places = Places {
        program: absolute(program),
        named: absolute(named),
        released: absolute(released),
        beside: own.parent().expect("its folder").to_owned(),
        scratch: absolute(scratch),
    };
    if sizes == "smoke" {
        let exchange = exchange::measure(&places, 10, 1);
        let verdict = verdict::measure(&places, 10, 1);
        let probes = probes::measure(&places, 10, 1);
        println!("{} {} {}", exchange::table(&[exchange]), verdict::table(&[verdict]), probes::table(&[probes]));
        println!("{}", secured::table(&[secured::measure(&places, 10, 1)]));
        println!("{}", log::table(&log::smoke(&places)));
        println!("{}", several::table(&several::measure(&places, 1)));
        println!("{}", topics::table(&[topics::measure(&places, 100, 1)]));
        return;
    }
    if sizes == "topics" {
        println!("{}", topics::table(&TOPICS.map(|count| topics::measure(&places, count, 5))));
        return;
    }
    if sizes == "clusters" {
        println!("{}", several::table(&several::measure(&places, 11)));
        return;
    }
    if sizes == "log" {
        println!("{}", log::table(&log::measure(&places, 11)));
        return;
    }
    let sizes: Vec<u16> = sizes.split(',').map(|size| size.parse().expect("a number of nodes")).collect();
    let mut tables = Tables::default();
    let startup = startup::measure(&places);
    tables.add("start", startup::table(&startup));
    tables.add("instructions", instructions::tables(&places));
    tables.add("kafka", kafka::table(&places));
    let probes = LOOKED_AT.map(|nodes| probes::measure(&places, nodes, if nodes > 100 { 5 } else { 21 }));
    tables.add("looks", probes::table(&probes));
    let secured = SECURED_AT.map(|nodes| secured::measure(&places, nodes, if nodes > 100 { 11 } else { 21 }));
    tables.add("secured", secured::table(&secured));
    tables.add("clusters", several::table(&several::measure(&places, 11)));
    tables.add("topics", topics::table(&TOPICS.map(|count| topics::measure(&places, count, 5))));
    tables.add("log", log::table(&log::measure(&places, 11)));
    let (mut exchanges, mut verdicts) = (Vec::new(), Vec::new());
    for nodes in sizes {
        eprintln!("{nodes} nodes");
        if LOOKED_AT.contains(&nodes) {
            exchanges.push(exchange::measure(&places, nodes, 41));
        }
        verdicts.push(verdict::measure(&places, nodes, rounds(nodes)));
    }
    tables.add("exchange", exchange::table(&exchanges));
    tables.add("verdict", verdict::table(&verdicts));
    tables.add("commands", verdict::commands(&verdicts));
    tables.add("goals", goals(&places, &exchanges, &verdicts, &startup));
    tables.add("users", users(&places, &verdicts));
    tables.write(["docs/performance.md", "tests/figures/README.md"]);
}

/// Odd, for the median. Checking 1,000 nodes takes long.
fn rounds(nodes: u16) -> usize {
    if nodes > 100 { 11 } else { 41 }
}

fn absolute(path: &str) -> PathBuf {
    Path::new(path).canonicalize().unwrap_or_else(|error| panic!("{path}: {error}"))
}

fn users(places: &Places, verdicts: &[verdict::Verdict]) -> String {
    let mut lines = "| brokers | time | peak memory |\n|---:|---:|---:|\n".to_owned();
    for verdict in verdicts {
        let summary = Summary::of(&verdict.stage.now);
        let _ = writeln!(lines, "| {} | {:.0} ms | {:.0} MB |", verdict.nodes, summary.wall_ms, summary.peak_mb);
    }
    let _ = writeln!(lines, "\nThe binary is {:.1} MB.", megabytes(&places.program));
    lines
}

fn goals(
    places: &Places,
    exchanges: &[exchange::Exchange],
    verdicts: &[verdict::Verdict],
    startup: &startup::Startup,
) -> String {
    let of_exchange = |nodes| exchanges.iter().find(|it| it.nodes == nodes);
    let of_verdict = |nodes| verdicts.iter().find(|it| it.nodes == nodes);
    let mut lines = "| target | at most | measured | reached |\n|---|---:|---:|---|\n".to_owned();
    let mut goal = |what: &str, most: f64, measured: Option<f64>, unit: &str| {
        let Some(measured) = measured else { return };
        let reached = if measured <= most { "yes" } else { "**no**" };
        let _ = writeln!(lines, "| {what} | {most}{unit} | {measured:.2}{unit} | {reached} |");
    };
    goal("binary size", 10.0, Some(megabytes(&places.program)), " MB");
    goal("checking a stage, 100 nodes: CPU ratio", 3.0, of_verdict(100).map(verdict::Verdict::beside_floor), " x");
    let stage = |nodes| of_verdict(nodes).map(|it| Summary::of(&it.stage.now));
    let growth = stage(2_000).zip(stage(200)).map(|(many, few)| many.cpu_ms / few.cpu_ms);
    goal("checking a stage: CPU time, 2,000 nodes / 200 nodes", 12.0, growth, " x");
    goal("checking a stage, 1,000 nodes: peak memory", 12.0, stage(1_000).map(|it| it.peak_mb), " MB");
    let thousand = of_exchange(1_000);
    goal("one request per node, 1,000 nodes: wall ratio", 1.15, thousand.map(|it| it.wall_ratio), " x");
    goal("one request per node, 1,000 nodes: CPU ratio", 1.15, thousand.map(|it| it.cpu_ratio), " x");
    let per_node = |it: &exchange::Exchange| it.probe.cpu_ms / f64::from(it.nodes);
    let flat = thousand.zip(of_exchange(100)).map(|(many, few)| per_node(many) / per_node(few));
    goal("one request per node: CPU time per node, 1,000 nodes / 100 nodes", 1.25, flat, " x");
    goal("startup: wall ratio", 2.0, Some(startup.ratio_of_version()), " x");
    lines
}

#[expect(clippy::cast_precision_loss, reason = "the program is far below 2^52 bytes")]
fn megabytes(path: &Path) -> f64 {
    path.metadata().expect("the program").len() as f64 / 1e6
}
