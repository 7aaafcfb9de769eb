//! Measures a stage check of simulated clusters of several sizes, from the start of kraft-check to the report.

use std::fmt::Write as _;
use std::path::Path;

use crate::Places;
use crate::spent::{Spent, Summary, run};

/// Large clusters get at most this many rounds, because each check takes long.
const ROUNDS_OF_LARGE: usize = 11;

/// `rounds` is odd, so that the median is one of the runs.
pub(crate) fn table(places: &Places, sizes: &[u16], rounds: usize) -> String {
    let mut text = "| brokers | time | peak memory |\n|---:|---:|---:|\n".to_owned();
    for &brokers in sizes {
        eprintln!("{brokers} brokers");
        let _cluster = places.start_cluster(brokers, None);
        let rounds = if brokers > 100 {
            rounds.min(ROUNDS_OF_LARGE)
        } else {
            rounds
        };
        let runs: Vec<Spent> = (0..rounds)
            .map(|_| run(places.command("stage brokers-migrated")))
            .collect();
        let Summary { wall_ms, peak_mb, .. } = Summary::of(&runs);
        let _ = writeln!(text, "| {brokers} | {wall_ms:.0} ms | {peak_mb:.0} MB |");
    }
    let _ = writeln!(text, "\nThe binary is {:.1} MB.", megabytes(&places.program));
    text
}

#[expect(clippy::cast_precision_loss, reason = "the program is far below 2^52 bytes")]
fn megabytes(path: &Path) -> f64 {
    path.metadata().expect("the program").len() as f64 / 1e6
}
