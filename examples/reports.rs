//! Answers every question about every recording, and writes all reports into one file. After a refactoring, the file must
//! be the same.
//!
//! `cargo run --example reports -- before.txt`

use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use kraft_check::judge::question::{Arguments, Parameter};
use kraft_check::probe::snapshot::{Endpoint, Snapshot, recording};
use kraft_check::questions::health::cluster::health;
use kraft_check::questions::migration::complete::{Options, evaluate, evaluate_with};
use kraft_check::questions::migration::status::status;
use kraft_check::questions::{GATES, ask, every_stage};
use kraft_check::render::{Format, Style, render};
use kraft_check::report::{Report, exit};
use kraft_check::signals::subject::{Member, Subject};

const NODES: [Subject; 4] =
    [Subject::Broker(1), Subject::Broker(2), Subject::Controller(3001), Subject::Controller(3003)];

fn main() {
    let output = std::env::args().nth(1).expect("the file to write");
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let mut text = String::new();
    for file in recordings(&root.join("protocol-fixtures")) {
        let name = file.strip_prefix(root).expect("a file of the project").display();
        for (index, line) in fs::read_to_string(&file).expect("a text file").lines().enumerate() {
            let snapshot = recording::read(line).expect("a recording");
            for (question, report) in reports(&snapshot) {
                let _ = write!(text, "\n### {name} {index}: {question}\n{}", printed(&report));
            }
        }
    }
    fs::write(output, text).expect("a writable file");
}

/// Each line of a `looks` file is a recording.
fn recordings(folder: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder).expect("a folder") {
        let path = entry.expect("an entry").path();
        if path.is_dir() {
            files.extend(recordings(&path));
        } else if path.extension().is_some_and(|extension| extension == "json" || extension == "looks") {
            files.push(path);
        }
    }
    files.sort();
    files
}

fn printed(report: &Report) -> String {
    let json = render(report, Format::Json, Style { findings: true, ..Style::default() }, &[]);
    let human = render(report, Format::Human, Style::default(), &[]);
    let nagios = render(report, Format::Nagios, Style::default(), &[]);
    format!("{json}{human}{nagios}exit code {}\n", exit::for_report(report).code)
}

fn reports(snapshot: &Snapshot) -> Vec<(String, Report)> {
    let mut reports = vec![("status".to_owned(), status(snapshot, Some(Duration::from_hours(1))))];
    let with_health = Options { only: None, with_health: true };
    let only = Options { only: Some(NODES[0]), with_health: false };
    for stage in every_stage() {
        reports.push((stage.id.to_owned(), evaluate(stage, snapshot)));
        reports.push((format!("{} --health", stage.id), evaluate_with(stage, with_health, snapshot)));
        reports.push((format!("{} --only", stage.id), evaluate_with(stage, only, snapshot)));
    }
    reports.push(("health".to_owned(), health(snapshot)));
    for gate in GATES {
        let ask = |(name, arguments)| (format!("{} {name}", gate.id), ask(gate, &arguments, snapshot));
        reports.extend(arguments(gate.parameter).into_iter().map(ask));
    }
    reports
}

/// Several arguments for a gate, each with its name.
fn arguments(parameter: Parameter) -> Vec<(String, Arguments)> {
    let to = (parameter == Parameter::Release).then(|| "4.4".parse().expect("a release"));
    let of_nodes = |nodes: &[Subject]| Arguments { nodes: nodes.to_vec(), member: None, to };
    let of_member = |id, endpoint| Arguments { member: Some(Member { id, endpoint }), ..Arguments::default() };
    let address = Endpoint { host: "c9".to_owned(), port: 9093 };
    match parameter {
        Parameter::Nodes => [&NODES[..]]
            .into_iter()
            .chain(NODES.chunks(1))
            .map(|nodes| (format!("{nodes:?}"), of_nodes(nodes)))
            .collect(),
        Parameter::Broker => [1, 4].map(|id| (id.to_string(), of_member(id, None))).into(),
        Parameter::Controller => [(3002, None), (3002, Some(address.clone())), (3004, Some(address))]
            .map(|(id, endpoint)| (format!("{:?}", Member { id, endpoint: endpoint.clone() }), of_member(id, endpoint)))
            .into(),
        Parameter::None | Parameter::Turn(_) | Parameter::Release => {
            let only = NODES.into_iter().filter(|node| parameter.accepts_only(*node)).map(Some);
            [None].into_iter().chain(only).map(|only| (format!("{only:?}"), of_nodes(only.as_slice()))).collect()
        }
    }
}
