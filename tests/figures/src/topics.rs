//! Measures `gate restart` with many topics, which it reads all: their replicas, and `min.insync.replicas`.

use std::fmt::Write as _;

use crate::Places;
use crate::spent::{Spent, Summary, ratio, run};

const BROKERS: u16 = 12;

pub(crate) struct Restarts {
    topics: u32,
    runs: Vec<Spent>,
}

pub(crate) fn measure(places: &Places, topics: u32, rounds: usize) -> Restarts {
    let _cluster = places.start_cluster(BROKERS, Some(topics));
    // Exit code 0 with this flag proves that every topic was checked.
    let gate = || places.command("gate restart --only 2 --without-interruption");
    run(places.command("wait health"));
    Restarts { topics, runs: (0..rounds).map(|_| run(gate())).collect() }
}

pub(crate) fn table(measured: &[Restarts]) -> String {
    let mut text = "| topics | partitions | CPU ms | peak MB | CPU ratio |\n|---:|---:|---:|---:|---:|\n".to_owned();
    for Restarts { topics, runs } in measured {
        let Summary { cpu_ms, peak_mb, .. } = Summary::of(runs);
        let ratio = ratio(runs, &measured[0].runs, |spent| spent.cpu_ms);
        let _ = writeln!(text, "| {topics} | {} | {cpu_ms:.0} | {peak_mb:.0} | {ratio:.1} |", topics * 10);
    }
    text
}
