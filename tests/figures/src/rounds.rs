//! Measures the plan of `--at-once`: how many rounds it needs, and what it costs on top of `gate restart`.

use std::fmt::Write as _;
use std::process::Stdio;

use crate::spent::{Spent, ratio, run};
use crate::{Places, Topics};

const TOPICS_PER_BROKER: u32 = 10;

pub(crate) fn table(places: &Places, sizes: &[u16], repetitions: usize) -> String {
    let mut text = "| brokers | at once | rounds | CPU ratio |\n|---:|---:|---:|---:|\n".to_owned();
    for &brokers in sizes {
        let _cluster = places.start_cluster(brokers, Some(Topics::OnBrokers(u32::from(brokers) * TOPICS_PER_BROKER)));
        let at_once = (brokers / 10).max(2);
        let plan = || places.command(&format!("gate restart --at-once {at_once}"));
        run(places.command("wait health"));
        let printed = String::from_utf8(plan().stdout(Stdio::piped()).output().expect("a plan").stdout).expect("text");
        let rounds = printed
            .lines()
            .filter(|line| line.starts_with("Round ") && line.contains(": broker"))
            .count();
        let (plans, single): (Vec<Spent>, Vec<Spent>) = (0..repetitions)
            .map(|_| (run(plan()), run(places.command("gate restart 2"))))
            .unzip();
        let ratio = ratio(&plans, &single, |spent| spent.cpu_ms);
        let _ = writeln!(text, "| {brokers} | {at_once} | {rounds} | {ratio:.2} |");
    }
    text
}
