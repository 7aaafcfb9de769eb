//! Measures the figures in `docs/performance.md`, and rewrites its tables. `run.sh` builds and starts this program.

mod brokers;
mod growth;
mod kafka;
mod large;
mod next_file;
mod round_trips;
mod rounds;
mod spent;
mod tables;

use std::env;
use std::path::{Path, PathBuf};
use std::process::Command;

use spent::{Server, program};

/// The config file of the simulated cluster, in the scratch directory.
const CONFIG: &str = "kraft-check.toml";
const FLEETS: [u16; 3] = [50, 200, 1_000];
const PARTITIONS: [u32; 2] = [100_000, 1_000_000];

/// The number of topics with ten partitions each.
#[derive(Clone, Copy)]
enum Topics {
    OnBrokers(u32),
    /// They are also in the metadata log and in ZooKeeper.
    Migrated(u32),
    /// With the ACLs and users of the large real cluster.
    LikeReal(u32),
}

/// A simulated cluster.
#[derive(Clone, Copy)]
struct Shape {
    brokers: u32,
    topics: Option<Topics>,
    /// Whether the brokers of one of the three racks are down.
    has_stopped_rack: bool,
    /// The lines about partitions on the metrics page of each broker.
    page_lines: u32,
}

impl Shape {
    fn of(brokers: u32, topics: impl Into<Option<Topics>>) -> Self {
        Self {
            brokers,
            topics: topics.into(),
            has_stopped_rack: false,
            page_lines: 0,
        }
    }
}

struct Places {
    /// The kraft-check binary that is measured.
    program: PathBuf,
    scratch: PathBuf,
}

impl Places {
    fn start_cluster(&self, brokers: u16, topics: Option<Topics>) -> Server {
        self.start(Shape::of(brokers.into(), topics))
    }

    /// Starts a simulated cluster, which runs until the result is dropped.
    fn start(&self, shape: Shape) -> Server {
        let own_path = env::current_exe().expect("this program's own path");
        let mut nodes = program(&own_path.with_file_name("nodes"), &self.scratch);
        nodes.arg(shape.brokers.to_string()).arg(self.scratch.join(CONFIG));
        nodes.args(shape.topics.map(|topics| match topics {
            Topics::OnBrokers(count) => format!("topics={count}"),
            Topics::Migrated(count) => format!("migrated={count}"),
            Topics::LikeReal(count) => format!("like-real={count}"),
        }));
        nodes.args(shape.has_stopped_rack.then_some("stopped-racks=1"));
        nodes.args((shape.page_lines > 0).then(|| format!("page-lines={}", shape.page_lines)));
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
            "kraft-check-figures PROGRAM SCRATCH smoke|real|growth|kcat|rounds|large|next-file|round-trips|BROKERS,BROKERS"
        )
    };
    let places = Places {
        program: absolute(program),
        scratch: absolute(scratch),
    };
    if sizes == "smoke" {
        println!("{}", brokers::table(&places, &[10], 1));
        println!("{}", rounds::table(&places, &[10], 1));
        println!("{}", next_file::table(&places, 10, 1));
        println!("{}", next_file::disk_table(&places, 10));
        println!("{}", round_trips::table(&places, 1));
        println!("{}", growth::table(&places, 30, 1));
        println!("{}", growth::ballast_table(&places, 30, 1));
        return;
    }
    if sizes == "growth" {
        return tables::write(&[("growth", growth::table(&places, 1, 3))]);
    }
    if sizes == "kcat" {
        return tables::write(&[
            ("kcat", growth::kcat_table(&places, &PARTITIONS, 3)),
            ("ballast", growth::ballast_table(&places, 1, 5)),
        ]);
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
    if sizes == "next-file" {
        return tables::write(&[
            ("next-file", next_file::table(&places, 50, 11)),
            ("large-disk", next_file::disk_table(&places, 5_000)),
        ]);
    }
    if sizes == "rounds" {
        return tables::write(&[("rounds", rounds::table(&places, &FLEETS, 5))]);
    }
    tables::write(&large::tables(&places));
    if sizes == "large" {
        return;
    }
    let sizes: Vec<u16> = sizes
        .split(',')
        .map(|size| size.parse().expect("a number of brokers"))
        .collect();
    tables::write(&[
        ("kafka", kafka::table(&places)),
        ("one-address", kafka::one_address_tables(&places)),
        ("loop", kafka::loop_table(&places)),
        ("rounds", rounds::table(&places, &FLEETS, 5)),
        ("next-file", next_file::table(&places, 50, 11)),
        ("large-disk", next_file::disk_table(&places, 5_000)),
        ("round-trips", round_trips::table(&places, 5)),
        ("growth", growth::table(&places, 1, 3)),
        ("kcat", growth::kcat_table(&places, &PARTITIONS, 3)),
        ("ballast", growth::ballast_table(&places, 1, 5)),
        ("users", brokers::table(&places, &sizes, 41)),
        ("machine", tables::machine()),
    ]);
}

fn absolute(path: &str) -> PathBuf {
    Path::new(path)
        .canonicalize()
        .unwrap_or_else(|error| panic!("{path}: {error}"))
}
