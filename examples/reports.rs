//! Answers every question about every recording, and writes all reports into one file. After a refactoring, the file must
//! be the same.
//!
//! `cargo run --example reports -- before.txt`

use std::fmt::{Debug, Write as _};
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use kraft_check::checks::health::HEALTH;
use kraft_check::probe::snapshot::{Endpoint, Snapshot, recording};
use kraft_check::questions::migration::complete::evaluate_tables;
use kraft_check::questions::migration::stages;
use kraft_check::questions::migration::status::status;
use kraft_check::questions::{Answer, GATES, Gate};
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
    for stage in stages::all() {
        reports.push((stage.id.to_owned(), evaluate_tables(&[stage], None, snapshot)));
        reports.push((format!("{} --health", stage.id), evaluate_tables(&[stage, &HEALTH], None, snapshot)));
        reports.push((format!("{} --only", stage.id), evaluate_tables(&[stage], Some(NODES[0]), snapshot)));
    }
    reports.extend(GATES.into_iter().flat_map(|question| of_gate(question, snapshot)));
    reports
}

fn of_gate(question: &Gate, snapshot: &Snapshot) -> Vec<(String, Report)> {
    let accepts = |node: &Subject| question.only.is_some_and(|nodes| nodes.includes(*node));
    let only = || [None].into_iter().chain(NODES.into_iter().filter(accepts).map(Some));
    let named = |about: &dyn Debug, report| (format!("{} {about:?}", question.id()), report);
    match question.answer {
        Answer::Cluster(answer) => only().map(|only| named(&only, answer(only, snapshot))).collect(),
        Answer::Release(answer) => {
            let to = "4.4".parse().expect("a release");
            only().map(|only| named(&only, answer(to, only, snapshot))).collect()
        }
        Answer::Nodes(answer) => {
            let all = [&NODES[..]].into_iter().chain(NODES.chunks(1));
            all.map(|nodes| named(&nodes, answer(nodes, snapshot))).collect()
        }
        Answer::Broker(answer) => [1, 4].map(|id| named(&id, answer(id, snapshot))).into(),
        Answer::Controller(answer) => {
            let endpoint = Endpoint { host: "c9".to_owned(), port: 9093 };
            let members = [(3002, None), (3002, Some(endpoint.clone())), (3004, Some(endpoint))];
            members.map(|(id, endpoint)| Member { id, endpoint }).map(|it| named(&it, answer(&it, snapshot))).into()
        }
    }
}
