//! Measures `plan` before the migration, when it reads all topics from the brokers and from ZooKeeper.

use std::fmt::Write as _;

use crate::spent::{Spent, Summary, ratio, run};
use crate::{Places, Topics};

const TOPICS_PER_BROKER: u32 = 20;

pub(crate) fn table(places: &Places, sizes: &[u16], repetitions: usize) -> String {
    let mut text = "| brokers | topics | CPU ms | peak MB | CPU ratio |\n|---:|---:|---:|---:|---:|\n".to_owned();
    for &brokers in sizes {
        let topics = u32::from(brokers) * TOPICS_PER_BROKER;
        let _cluster = places.start_cluster(brokers, Some(Topics::InZookeeper(topics)));
        run(places.command("wait health"));
        let plan = || run(places.command(&format!("plan --at-once {}", (brokers / 10).max(2))));
        let (plans, gates): (Vec<Spent>, Vec<Spent>) = (0..repetitions)
            .map(|_| (plan(), run(places.command("gate quorum-provisioned"))))
            .unzip();
        let Summary { cpu_ms, peak_mb, .. } = Summary::of(&plans);
        let ratio = ratio(&plans, &gates, |spent| spent.cpu_ms);
        let _ = writeln!(
            text,
            "| {brokers} | {topics} | {cpu_ms:.0} | {peak_mb:.0} | {ratio:.2} |"
        );
    }
    text
}
