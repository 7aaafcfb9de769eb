//! Measures the figures in `docs/performance.md`, and rewrites its tables. `run.sh` builds and starts this program.

mod brokers;
mod kafka;
mod next_file;
mod plan;
mod round_trips;
mod rounds;
mod spent;
mod tables;
mod topics;

use std::env;
use std::path::{Path, PathBuf};
use std::process::Command;

use spent::{Server, program};

/// The config file of the simulated cluster, in the scratch directory.
const CONFIG: &str = "kraft-check.toml";
const FLEETS: [u16; 3] = [50, 200, 1_000];
const TOPICS: [u32; 3] = [2_000, 10_000, 20_000];

/// The number of topics with ten partitions each.
#[derive(Clone, Copy)]
enum Topics {
    OnBrokers(u32),
    /// They are also in the metadata log and in ZooKeeper.
    Migrated(u32),
    /// The migration hasn't begun.
    InZookeeper(u32),
}

struct Places {
    /// The kraft-check binary that is measured.
    program: PathBuf,
    scratch: PathBuf,
}

impl Places {
    /// Starts a simulated cluster, which runs until the result is dropped.
    fn start_cluster(&self, brokers: u16, topics: Option<Topics>) -> Server {
        let own_path = env::current_exe().expect("this program's own path");
        let mut nodes = program(&own_path.with_file_name("nodes"), &self.scratch);
        nodes.arg(brokers.to_string()).arg(self.scratch.join(CONFIG));
        match topics {
            Some(Topics::OnBrokers(count)) => nodes.arg(count.to_string()),
            Some(Topics::Migrated(count)) => nodes.arg(count.to_string()).arg("migrated"),
            Some(Topics::InZookeeper(count)) => nodes.arg(count.to_string()).arg("unmigrated"),
            None => &mut nodes,
        };
        Server::start(nodes)
    }

    /// A kraft-check command for the simulated cluster.
    fn command(&self, words: &str) -> Command {
        let mut command = program(&self.program, &self.scratch);
        command
            .args(words.split(' '))
            .arg("--config")
            .arg(self.scratch.join(CONFIG));
        command
    }
}

fn main() {
    let words: Vec<String> = env::args().skip(1).collect();
    let [program, scratch, sizes] = words.as_slice() else {
        panic!(
            "kraft-check-figures PROGRAM SCRATCH smoke|real|rounds|topics|topic-ids|next-file|plan|round-trips|BROKERS,BROKERS"
        )
    };
    let places = Places {
        program: absolute(program),
        scratch: absolute(scratch),
    };
    if sizes == "smoke" {
        println!("{}", brokers::table(&places, &[10], 1));
        println!("{}", topics::restart_table(&places, &[100], 1));
        println!("{}", topics::content_table(&places, &[100], 1));
        println!("{}", topics::ids_table(&places, &[100], 1));
        println!("{}", rounds::table(&places, &[10], 1));
        println!("{}", plan::table(&places, &[10], 1));
        println!("{}", next_file::table(&places, 10, 1));
        println!("{}", round_trips::table(&places, 1));
        return;
    }
    if sizes == "round-trips" {
        return tables::write(&[("round-trips", round_trips::table(&places, 5))]);
    }
    if sizes == "real" {
        return tables::write(&[
            ("kafka", kafka::table(&places)),
            ("one-address", kafka::one_address_tables(&places)),
            ("loop", kafka::loop_table(&places)),
        ]);
    }
    if sizes == "plan" {
        return tables::write(&[("plan", plan::table(&places, &FLEETS, 3))]);
    }
    if sizes == "next-file" {
        return tables::write(&[("next-file", next_file::table(&places, 50, 11))]);
    }
    if sizes == "rounds" {
        return tables::write(&[("rounds", rounds::table(&places, &FLEETS, 5))]);
    }
    if sizes == "topics" {
        return tables::write(&[
            ("topics", topics::restart_table(&places, &TOPICS, 5)),
            ("content", topics::content_table(&places, &TOPICS, 5)),
        ]);
    }
    if sizes == "topic-ids" {
        return tables::write(&[("topic-ids", topics::ids_table(&places, &TOPICS, 3))]);
    }
    let sizes: Vec<u16> = sizes
        .split(',')
        .map(|size| size.parse().expect("a number of brokers"))
        .collect();
    tables::write(&[
        ("kafka", kafka::table(&places)),
        ("one-address", kafka::one_address_tables(&places)),
        ("loop", kafka::loop_table(&places)),
        ("topics", topics::restart_table(&places, &TOPICS, 5)),
        ("content", topics::content_table(&places, &TOPICS, 5)),
        ("topic-ids", topics::ids_table(&places, &TOPICS, 3)),
        ("rounds", rounds::table(&places, &FLEETS, 5)),
        ("next-file", next_file::table(&places, 50, 11)),
        ("plan", plan::table(&places, &FLEETS, 3)),
        ("round-trips", round_trips::table(&places, 5)),
        ("users", brokers::table(&places, &sizes, 41)),
        ("machine", tables::machine()),
    ]);
}

fn absolute(path: &str) -> PathBuf {
    Path::new(path)
        .canonicalize()
        .unwrap_or_else(|error| panic!("{path}: {error}"))
}
