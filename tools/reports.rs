//! Asks every question about every recording and every simulated situation. A refactoring must not change the output.
//!
//! `cargo run --release --example reports -- [PART OF A NAME] > before.txt`

use std::fmt::Write as _;
use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::num::NonZero;
use std::path::{Path, PathBuf};
use std::thread;
use std::time::Duration;

use kraft_check::engine::gate::{Arguments, Parameter};
use kraft_check::facts::subject::{Member, Subject};
use kraft_check::probe::snapshot::{Endpoint, NodeId, Snapshot, Timestamp, Waiver, recording};
use kraft_check::questions::health::cluster::health;
use kraft_check::questions::health::node::node_health;
use kraft_check::questions::migration::complete::{Options, evaluate, evaluate_with};
use kraft_check::questions::migration::status::status;
use kraft_check::questions::plan::{Times, plan};
use kraft_check::questions::{GATES, ask, every_stage};
use kraft_check::render::{Format, Style, render};
use kraft_check::report::{Report, exit};
use kraft_check::simulator::{Cluster, Fault, FaultTarget};
use strum::IntoEnumIterator;
use support::simulated::BEGIN_MS;
use support::simulated::limited::Hidden;
use support::simulated::situations::{Addresses, CONTROLLERS, clusters, happen, hidden_things, snapshot};

const NODES: [Subject; 4] = [
    Subject::Broker(1),
    Subject::Broker(2),
    Subject::Controller(3001),
    Subject::Controller(3003),
];

/// The faults that the rules for failed nodes must tell apart.
const OUTAGES: [Fault; 4] = [Fault::Down, Fault::Refuse, Fault::Silent, Fault::Cut];

/// How many situations a thread answers before their lines are printed.
const BATCH: usize = 32;

enum Situation {
    Recorded(String),
    Simulated(Box<Cluster>, Addresses, Option<Hidden>),
}

fn main() {
    let filter = std::env::args().nth(1).unwrap_or_default();
    let situations: Vec<_> = recorded()
        .into_iter()
        .chain(simulated())
        .filter(|it| it.0.contains(&filter))
        .collect();
    let threads = thread::available_parallelism().map_or(1, NonZero::get);
    for round in situations.chunks(BATCH * threads) {
        thread::scope(|scope| {
            let batches: Vec<_> = round.chunks(BATCH).map(|batch| scope.spawn(|| lines(batch))).collect();
            for batch in batches {
                print!("{}", batch.join().expect("answers without a panic"));
            }
        });
    }
}

fn recorded() -> Vec<(String, Situation)> {
    let root = support::project("protocol-fixtures");
    let mut all = Vec::new();
    for file in recordings(&root) {
        let name = file.strip_prefix(&root).expect("a file of the project").display();
        for (index, line) in fs::read_to_string(&file).expect("a text file").lines().enumerate() {
            all.push((format!("recorded {name} {index}"), Situation::Recorded(line.to_owned())));
        }
    }
    all
}

/// Each phase as it is, with each fault, and with each hidden thing.
fn simulated() -> Vec<(String, Situation)> {
    let mut all = Vec::new();
    for (phase, cluster) in clusters() {
        let mut add = |name: String, faults: &[(NodeId, Fault)], addresses, hidden| {
            let situation = Situation::Simulated(Box::new(happen(faults, &cluster)), addresses, hidden);
            all.push((format!("simulated {phase}, {name} ({addresses:?})"), situation));
        };
        for addresses in [Addresses::All, Addresses::Bootstrap] {
            add("healthy".to_owned(), &[], addresses, None);
        }
        for (fault, target, _) in Fault::ALL {
            for (ids, addresses) in victims(fault, target) {
                let faults: Vec<_> = ids.iter().map(|id| (*id, fault)).collect();
                add(format!("fault {} of {ids:?}", fault.name()), &faults, addresses, None);
            }
        }
        for hidden in hidden_things() {
            add(format!("without {hidden}"), &[], Addresses::All, Some(hidden));
        }
    }
    all
}

/// The sets of nodes that get this fault.
fn victims(fault: Fault, target: FaultTarget) -> Vec<(&'static [NodeId], Addresses)> {
    if OUTAGES.contains(&fault) {
        let sets: [&[NodeId]; 4] = [&[2], &[3001], &[3002, 3003], &CONTROLLERS];
        return sets
            .map(|ids| (ids, Addresses::All))
            .into_iter()
            .chain([(sets[0], Addresses::Bootstrap)])
            .collect();
    }
    let ids: &[&[NodeId]] = match target {
        FaultTarget::Any if !fault.is_protocol_test() => &[&[2], &[3001]],
        FaultTarget::Any | FaultTarget::Brokers | FaultTarget::Strangers => &[&[2]],
        FaultTarget::Controllers => &[&[3001]],
    };
    ids.iter().map(|ids| (*ids, Addresses::All)).collect()
}

impl Situation {
    /// `None` if no probe asks for what is hidden.
    fn snapshot(&self) -> Option<Snapshot> {
        let (cluster, addresses, hidden) = match self {
            Self::Recorded(line) => return Some(recording::read(line).expect("a recording")),
            Self::Simulated(cluster, addresses, hidden) => (cluster, *addresses, *hidden),
        };
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_time()
            .start_paused(true)
            .build();
        let mut snapshot = runtime
            .expect("a runtime")
            .block_on(snapshot(cluster, addresses, hidden))?;
        let first = snapshot.probes[0].began.0;
        for probe in &mut snapshot.probes {
            probe.began = Timestamp(BEGIN_MS + (probe.began.0 - first));
            probe.ended = probe.began;
        }
        Some(snapshot)
    }
}

fn lines(situations: &[(String, Situation)]) -> String {
    let mut text = String::new();
    for (name, situation) in situations {
        for (question, report) in situation.snapshot().map_or_default(reports) {
            let _ = writeln!(text, "{name}\t{question}\t{}", printed(report));
        }
    }
    text
}

/// The exit code, a hash of the formats for programs, and the text for people.
fn printed(mut report: Report) -> String {
    let mut hash = DefaultHasher::new();
    // The times of simulated responses differ in each run.
    report.ended = report.began;
    for finding in &mut report.findings {
        let source = finding
            .evidence
            .take()
            .map(|it| format!("{:?} {:?}", it.source, it.endpoint));
        (
            finding.id,
            finding.status,
            finding.subject,
            finding.observed,
            finding.message(),
            source,
        )
            .hash(&mut hash);
    }
    let [json, nagios, human] =
        [Format::Json, Format::Nagios, Format::Human].map(|format| render(&report, format, Style::default(), &[]));
    (json, nagios).hash(&mut hash);
    format!(
        "{}\t{:016x}\t{}",
        exit::for_report(&report).code,
        hash.finish(),
        human.replace('\n', "\\n")
    )
}

fn reports(mut snapshot: Snapshot) -> Vec<(String, Report)> {
    let mut reports = about_state(&snapshot);
    reports.extend(about_gates(&snapshot, "", |_| true));
    snapshot.expected.controllers_stopped = true;
    reports.extend(about_gates(&snapshot, " --controllers-stopped", |name| {
        name == "rollback"
    }));
    snapshot.expected.controllers_stopped = false;
    snapshot.expected.accepted = Waiver::iter().collect();
    reports.extend(about_gates(&snapshot, " --accept", |name| {
        !name.ends_with("-controller")
    }));
    reports
}

fn about_state(snapshot: &Snapshot) -> Vec<(String, Report)> {
    let mut reports = vec![
        ("status".to_owned(), status(snapshot, Some(Duration::from_hours(1)))),
        ("plan".to_owned(), plan(snapshot, Times::default())),
        ("health".to_owned(), health(snapshot)),
    ];
    reports.extend(NODES.map(|node| (format!("health {node}"), node_health(node, snapshot))));
    let with_health = Options {
        only: None,
        with_health: true,
    };
    let only = Options {
        only: Some(NODES[0]),
        with_health: false,
    };
    for stage in every_stage() {
        reports.push((stage.id.to_owned(), evaluate(stage, snapshot)));
        reports.push((
            format!("{} --health", stage.id),
            evaluate_with(stage, with_health, snapshot),
        ));
        reports.push((format!("{} NODE", stage.id), evaluate_with(stage, only, snapshot)));
    }
    reports
}

fn about_gates(snapshot: &Snapshot, flag: &str, is_asked: fn(&str) -> bool) -> Vec<(String, Report)> {
    let mut reports = Vec::new();
    for gate in GATES.iter().filter(|gate| is_asked(gate.name())) {
        let ask = |(name, arguments)| (format!("{} {name}{flag}", gate.id), ask(gate, &arguments, snapshot));
        reports.extend(arguments(gate.parameter).into_iter().map(ask));
    }
    reports
}

/// Each line of a `looks` file is a recording.
fn recordings(folder: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder).expect("a folder") {
        let path = entry.expect("an entry").path();
        if path.is_dir() {
            files.extend(recordings(&path));
        } else if path
            .extension()
            .is_some_and(|extension| extension == "json" || extension == "looks")
        {
            files.push(path);
        }
    }
    files.sort();
    files
}

/// Several arguments for a gate, each with its name.
fn arguments(parameter: Parameter) -> Vec<(String, Arguments)> {
    let to = (parameter == Parameter::Release).then(|| "4.4".parse().expect("a release"));
    let of_nodes = |nodes: &[Subject]| Arguments {
        nodes: nodes.to_vec(),
        member: None,
        to,
    };
    let of_member = |id, endpoint| Arguments {
        member: Some(Member { id, endpoint }),
        ..Arguments::default()
    };
    let address = Endpoint {
        host: "c9".to_owned(),
        port: 9093,
    };
    match parameter {
        Parameter::Nodes => [&NODES[..]]
            .into_iter()
            .chain(NODES.chunks(1))
            .map(|nodes| (format!("{nodes:?}"), of_nodes(nodes)))
            .collect(),
        Parameter::Broker => [1, 4].map(|id| (id.to_string(), of_member(id, None))).into(),
        Parameter::Controller => [(3002, None), (3002, Some(address.clone())), (3004, Some(address))]
            .map(|(id, endpoint)| {
                (
                    format!(
                        "{:?}",
                        Member {
                            id,
                            endpoint: endpoint.clone()
                        }
                    ),
                    of_member(id, endpoint),
                )
            })
            .into(),
        Parameter::None | Parameter::Turn(_) | Parameter::Release => {
            let only = NODES.into_iter().filter(|node| parameter.accepts_only(*node)).map(Some);
            [None]
                .into_iter()
                .chain(only)
                .map(|only| (format!("{only:?}"), of_nodes(only.as_slice())))
                .collect()
        }
    }
}
