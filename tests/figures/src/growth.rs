//! Measures every command and MCP at a usual size and at ten times that size, and `health` next to `kcat -L`.

use std::fmt::Write as _;
use std::fs;
use std::path::Path;

use crate::spent::{Spent, Summary, program, ratio, run, run_with_request, run_with_verdict};
use crate::{CONFIG, Places, Shape, Topics};

pub(crate) const MCP: &str = "mcp";
const MCP_REQUEST: &str = r#"{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":"kraft_status"}}"#;
/// The snapshot is saved before it is read.
const COMMANDS: [&str; 16] = [
    "stage brokers-migrated",
    "health",
    "status",
    "status -o nagios --outages-only",
    "status -o markdown",
    "status --snapshot saved.json",
    "status --from saved.json",
    "plan",
    "doctor",
    "clients",
    "gate restart 2",
    "gate restart --at-once 10",
    "gate finalized --soak 0",
    "gate rollback",
    "gate remove-broker 2",
    MCP,
];

/// What grows, with the usual size and the cluster for a size.
struct Axis {
    name: &'static str,
    usual: u32,
    shape: fn(u32) -> Shape,
}

const AXES: [Axis; 3] = [
    Axis {
        name: "brokers",
        usual: 100,
        shape: |brokers| Shape::of(brokers, Topics::Migrated(100)),
    },
    Axis {
        name: "stopped brokers, a third of all",
        usual: 30,
        shape: |stopped| Shape {
            has_stopped_rack: true,
            ..Shape::of(3 * stopped, Topics::Migrated(10 * stopped))
        },
    },
    Axis {
        name: "lines on 30 metrics pages",
        usual: 2_500,
        shape: with_pages,
    },
];

fn with_pages(page_lines: u32) -> Shape {
    Shape {
        page_lines,
        ..Shape::of(30, Topics::Migrated(100))
    }
}

/// `divisor` shrinks all sizes, for a quick test of the measurement.
pub(crate) fn table(places: &Places, divisor: u32, rounds: usize) -> String {
    let mut rows = COMMANDS.map(|command| format!("| `{command}` |"));
    let mut text = "| command |".to_owned();
    for Axis { name, usual, shape } in AXES {
        let usual = usual / divisor;
        eprintln!("{name}");
        let _ = write!(text, " {usual} to {} {name} |", 10 * usual);
        let [small, large] = [usual, 10 * usual].map(|size| measure(places, shape(size), &COMMANDS, rounds));
        for (row, (small, large)) in rows.iter_mut().zip(small.iter().zip(&large)) {
            let _ = write!(row, " {} |", growth(small, large));
        }
    }
    format!("{text}\n|---|{}\n{}\n", "---:|".repeat(AXES.len()), rows.join("\n"))
}

/// The cost of input that decides nothing: the lines of other metrics, and brokers that don't exist.
pub(crate) fn ballast_table(places: &Places, divisor: u32, rounds: usize) -> String {
    let mut text = "| command | input | CPU ms (ratio) |\n|---|---|---:|\n".to_owned();
    let commands = ["status", "gate restart 2"];
    let [small, large] = [0, 25_000 / divisor].map(|lines| measure(places, with_pages(lines), &commands, rounds));
    for (command, (small, large)) in commands.iter().zip(small.iter().zip(&large)) {
        let input = "30 metrics pages grow from 1 KB to 2.6 MB";
        let _ = writeln!(text, "| `{command}` | {input} | {} |", growth(small, large));
    }
    let [few, many] = [300, 3_000].map(|count| format!("status --expect-brokers 1-{}", count / divisor));
    let runs = measure(places, Shape::of(3, Topics::Migrated(100)), &[&few, &many], rounds);
    let input = "300 to 3,000 expected brokers are missing";
    let _ = writeln!(text, "| `status` | {input} | {} |", growth(&runs[0], &runs[1]));
    text
}

fn measure(places: &Places, shape: Shape, commands: &[&str], rounds: usize) -> Vec<Vec<Spent>> {
    let _cluster = places.start(shape);
    let repeat = |command: &&str| (0..rounds).map(|_| once(places, command)).collect();
    commands.iter().map(repeat).collect()
}

pub(crate) fn once(places: &Places, command: &str) -> Spent {
    if command == MCP {
        run_with_request(places.command(MCP), MCP_REQUEST)
    } else {
        run_with_verdict(places.command(command))
    }
}

pub(crate) fn kcat(places: &Places) -> Spent {
    let mut command = program(Path::new("kcat"), &places.scratch);
    command.args(["-L", "-m", "300", "-b", &first_broker(places)]);
    run(command)
}

pub(crate) fn growth(small: &[Spent], large: &[Spent]) -> String {
    let [from, to] = [small, large].map(|runs| Summary::of(runs).cpu_ms);
    format!("{from:.0} to {to:.0} ({:.1})", ratio(large, small, |it| it.cpu_ms))
}

pub(crate) fn kcat_table(places: &Places, partitions: &[u32], rounds: usize) -> String {
    let mut text = "| partitions | brokers down | CPU ms | CPU ratio | peak MB | memory ratio |\n".to_owned();
    text += "|---:|---:|---:|---:|---:|---:|\n";
    for (count, down) in partitions.iter().flat_map(|count| [(count, 0), (count, 10)]) {
        let _cluster = places.start(Shape {
            has_stopped_rack: down > 0,
            ..Shape::of(30, Topics::OnBrokers(count / 10))
        });
        let (ours, theirs): (Vec<Spent>, Vec<Spent>) = (0..rounds)
            .map(|_| (run_with_verdict(places.command("health")), kcat(places)))
            .unzip();
        let Summary { cpu_ms, peak_mb, .. } = Summary::of(&ours);
        let cpu = ratio(&ours, &theirs, |it| it.cpu_ms);
        let memory = ratio(&ours, &theirs, |it| it.peak_mb);
        let _ = writeln!(
            text,
            "| {count} | {down} | {cpu_ms:.0} | {cpu:.2} | {peak_mb:.0} | {memory:.2} |"
        );
    }
    text
}

fn first_broker(places: &Places) -> String {
    let config = fs::read_to_string(places.scratch.join(CONFIG)).expect("the config file");
    config.split(['@', '"']).nth(2).expect("an address").to_owned()
}
