//! Asks every question about every recording and every simulated situation. A refactoring must not change the output.
//!
//! `cargo run --release --example reports -- [PART OF A NAME [N]] > before.txt` takes every Nth situation.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::num::NonZero;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;
use std::thread;
use std::time::Duration;

use kraft_check::engine::addendum::Addendum;
use kraft_check::engine::gate::{Arguments, Parameter};
use kraft_check::facts::subject::{Member, Subject};
use kraft_check::framework::tool_command::{Tool, ToolCommand};
use kraft_check::probe::snapshot::{Endpoint, NodeId, Snapshot, Timestamp, Waiver, recording};
use kraft_check::questions::health::cluster::health;
use kraft_check::questions::health::node::node_health;
use kraft_check::questions::migration::complete::{Options, evaluate, evaluate_with};
use kraft_check::questions::migration::gates::FINALIZED;
use kraft_check::questions::migration::soak::{SoakPeriod, without_period};
use kraft_check::questions::migration::status::{status, status_with_file};
use kraft_check::questions::plan::{Times, plan};
use kraft_check::questions::since::changes;
use kraft_check::questions::{GATES, ask, ask_with, every_stage};
use kraft_check::render::{Format, Style, render};
use kraft_check::report::{Report, exit};
use kraft_check::simulator::{Cluster, Fault, FaultTarget};
use support::answers::printed_acceptances;
use support::simulated::BEGIN_MS;
use support::simulated::hosts::{Start, on_host_with, subject};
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
const BATCH: usize = 8;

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
        .step_by(
            std::env::args()
                .nth(2)
                .map_or(1, |step| step.parse().expect("a number")),
        )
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
    fn reports(&self) -> Option<Vec<(String, Report)>> {
        Some(match self {
            Self::Recorded(line) => {
                let snapshot = recording::read(line).expect("a recording");
                [about_cluster(&snapshot), with_earlier(&snapshot, &snapshot)].concat()
            }
            Self::Simulated(cluster, addresses, hidden) => {
                let snapshot = observe(cluster, *addresses, *hidden)?;
                let (of_cluster, of_files) = (about_cluster(&snapshot), with_files(&snapshot, cluster));
                [of_cluster, with_earlier(&SOAK_BEGINS, &snapshot), of_files].concat()
            }
        })
    }
}

/// The earlier snapshot for the simulated situations.
static SOAK_BEGINS: LazyLock<Snapshot> = LazyLock::new(|| {
    let (_, cluster) = clusters()
        .into_iter()
        .find(|(id, _)| id == "broker-3-on-kraft")
        .expect("a phase");
    observe(&cluster, Addresses::All, None).expect("a snapshot")
});

fn observe(cluster: &Cluster, addresses: Addresses, hidden: Option<Hidden>) -> Option<Snapshot> {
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

fn lines(situations: &[(String, Situation)]) -> String {
    let mut text = String::new();
    for (name, situation) in situations {
        for (question, report) in situation.reports().unwrap_or_default() {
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

fn about_cluster(snapshot: &Snapshot) -> Vec<(String, Report)> {
    let (mut stopped, mut at_once) = (snapshot.clone(), snapshot.clone());
    stopped.expected.controllers_stopped = true;
    at_once.expected.at_once = Some(2);
    let mut reports = about_state(snapshot);
    for gate in GATES {
        for (name, arguments) in arguments(gate.parameter) {
            let name = format!("{} {name}", gate.id);
            let answer = |snapshot: &Snapshot| ask(gate, &arguments, snapshot);
            reports.extend(with_acceptances(&name, snapshot, answer));
            if gate.name() == "rollback" {
                reports.push((format!("{name} --controllers-stopped"), answer(&stopped)));
            }
            if matches!(gate.parameter, Parameter::Turn(_) | Parameter::Release) {
                reports.push((format!("{name} --at-once"), answer(&at_once)));
            }
        }
    }
    reports
}

/// The answer without any acceptance, with each one that it prints, and with all of them.
fn with_acceptances(name: &str, snapshot: &Snapshot, answer: impl Fn(&Snapshot) -> Report) -> Vec<(String, Report)> {
    let plain = answer(snapshot);
    let printed = printed_acceptances(&plain);
    let mut sets: BTreeSet<BTreeSet<Waiver>> = printed.iter().map(|it| [*it].into()).collect();
    sets.extend((printed.len() > 1).then_some(printed));
    let mut reports = vec![(name.to_owned(), plain)];
    for accepted in sets {
        let ids: BTreeSet<String> = accepted.iter().map(ToString::to_string).collect();
        let mut accepting = snapshot.clone();
        accepting.expected.accepted = accepted;
        reports.push((format!("{name} --accept {ids:?}"), answer(&accepting)));
    }
    reports
}

/// `--since`, and each state of the soak period.
fn with_earlier(earlier: &Snapshot, snapshot: &Snapshot) -> Vec<(String, Report)> {
    let save = ToolCommand::local(Tool::KraftCheck);
    let soak = |required| {
        SoakPeriod::since(earlier, required)
            .ok()?
            .addendum(snapshot, &save)
            .ok()
    };
    let addenda = [
        ("--since", Some(changes(earlier, snapshot))),
        ("without --soak", Some(without_period(snapshot, save.clone()))),
        ("after the soak period", soak(Duration::ZERO)),
        ("in the soak period", soak(Duration::from_hours(72))),
    ];
    let mut reports = Vec::new();
    for (flag, addendum) in addenda {
        let Some(addendum) = addendum else { continue };
        let finalize = |snapshot: &Snapshot| ask_with(&FINALIZED, &Arguments::default(), addendum.clone(), snapshot);
        reports.extend(with_acceptances(
            &format!("{} {flag}", FINALIZED.id),
            snapshot,
            finalize,
        ));
        reports.push((
            format!("status {flag}"),
            status_with_file(snapshot, None, None, addendum),
        ));
    }
    reports
}

/// Every question that takes a file, with the file of each mode.
fn with_files(snapshot: &Snapshot, cluster: &Cluster) -> Vec<(String, Report)> {
    let mut reports = Vec::new();
    for id in [2, 3001] {
        let node = subject(id);
        for start in Start::all(id) {
            let snapshot = &on_host_with(snapshot.clone(), id, &start.file(cluster, id), cluster);
            let status = status_with_file(snapshot, Some(node), None, Addendum::default());
            reports.push((format!("status {node} {start:?}"), status));
            for gate in GATES.iter().filter(|gate| gate.parameter.accepts_only(node)) {
                let arguments = of_nodes(gate.parameter, &[node]);
                let name = format!("{} {node} {start:?}", gate.id);
                reports.extend(with_acceptances(&name, snapshot, |it| ask(gate, &arguments, it)));
            }
        }
    }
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

fn of_nodes(parameter: Parameter, nodes: &[Subject]) -> Arguments {
    Arguments {
        nodes: nodes.to_vec(),
        member: None,
        to: (parameter == Parameter::Release).then(|| "4.4".parse().expect("a release")),
    }
}

/// Several arguments for a gate, each with its name.
fn arguments(parameter: Parameter) -> Vec<(String, Arguments)> {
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
            .map(|nodes| (format!("{nodes:?}"), of_nodes(parameter, nodes)))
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
                .map(|only| (format!("{only:?}"), of_nodes(parameter, only.as_slice())))
                .collect()
        }
    }
}
