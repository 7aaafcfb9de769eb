//! Measures the questions that read all topics: `gate restart`, `gate rollback`, which compares them with ZooKeeper,
//! and `status`, which compares their ids.

use std::fmt::Write as _;

use crate::spent::{Spent, Summary, ratio, run};
use crate::{Places, Topics};

const BROKERS: u16 = 12;

pub(crate) fn restart_table(places: &Places, counts: &[u32], rounds: usize) -> String {
    // Exit code 0 with this flag proves that every topic was checked.
    table(
        places,
        "gate restart 2 --without-interruption",
        Topics::OnBrokers,
        counts,
        rounds,
    )
}

pub(crate) fn content_table(places: &Places, counts: &[u32], rounds: usize) -> String {
    table(places, "gate rollback", Topics::Migrated, counts, rounds)
}

/// Before the migration, `status` reads what `health` reads, and also compares the ids.
pub(crate) fn ids_table(places: &Places, counts: &[u32], rounds: usize) -> String {
    let mut text = "| topics | partitions | CPU ms | peak MB | CPU ratio | memory ratio |\n".to_owned();
    text += "|---:|---:|---:|---:|---:|---:|\n";
    for count in counts {
        let _cluster = places.start_cluster(BROKERS, Some(Topics::InZookeeper(*count)));
        run(places.command("wait health"));
        let (with_ids, without): (Vec<Spent>, Vec<Spent>) = (0..rounds)
            .map(|_| (run(places.command("status")), run(places.command("health"))))
            .unzip();
        let Summary { cpu_ms, peak_mb, .. } = Summary::of(&with_ids);
        let memory = ratio(&with_ids, &without, |spent| spent.peak_mb);
        let cpu = ratio(&with_ids, &without, |spent| spent.cpu_ms);
        let partitions = count * 10;
        let _ = writeln!(
            text,
            "| {count} | {partitions} | {cpu_ms:.0} | {peak_mb:.0} | {cpu:.1} | {memory:.1} |"
        );
    }
    text
}

fn table(places: &Places, gate: &str, topics: fn(u32) -> Topics, counts: &[u32], rounds: usize) -> String {
    let measure = |count: &u32| -> Vec<Spent> {
        let _cluster = places.start_cluster(BROKERS, Some(topics(*count)));
        run(places.command("wait health"));
        (0..rounds).map(|_| run(places.command(gate))).collect()
    };
    let measured: Vec<Vec<Spent>> = counts.iter().map(measure).collect();
    let mut text = "| topics | partitions | wall ms | CPU ms | peak MB | CPU ratio |\n".to_owned();
    text += "|---:|---:|---:|---:|---:|---:|\n";
    for (count, runs) in counts.iter().zip(&measured) {
        let Summary {
            wall_ms,
            cpu_ms,
            peak_mb,
        } = Summary::of(runs);
        let partitions = count * 10;
        let ratio = ratio(runs, &measured[0], |spent| spent.cpu_ms);
        let _ = writeln!(
            text,
            "| {count} | {partitions} | {wall_ms:.0} | {cpu_ms:.0} | {peak_mb:.0} | {ratio:.1} |"
        );
    }
    text
}
