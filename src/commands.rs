//! Runs each command, from parsed arguments to a result.

pub mod clients;
pub(crate) mod fleet;
pub mod goal;
pub mod hooks;
pub mod interrupt;
pub mod invoke;
pub mod mcp;
pub(crate) mod pause;
pub mod rehearse;
pub mod wait;
pub mod watch;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep_until};

use crate::cli::args::{GateArgs, ProbeArgs, StatusArgs};
use crate::cli::config::client::ConfigMessages;
use crate::cli::config::{self, CliError, Input, Live};
use crate::cli::{self, Command};
use crate::commands::interrupt::until_signal;
use crate::probe::network::{Network, TcpNetwork};
use crate::probe::pool::ConnectionPool;
use crate::probe::security::ClientSecurity;
use crate::probe::snapshot::{Depth, Expected, Snapshot, recording};
use crate::probe::{Plan, probe};
use crate::questions::doctor::examine;
use crate::questions::migration::status::status;
use crate::questions::rollback::gate;
use crate::questions::second_probe::{early_probe_delay, is_dual_write_settled, second_probe_delay};
use crate::questions::since::{compared, other_cluster};
use crate::questions::wait::event::Listener;
use crate::render::explain::output::{Stages, Topics};
use crate::render::{Document, Literal, SCHEMA, explain};
use crate::report::diagnosis::Diagnosis;
use crate::report::exit::{self, Exit};
use crate::report::settings::Settings;
use crate::report::{Report, Warning};

pub use crate::commands::goal::Goal;
pub use crate::commands::wait::Waiter;

/// Limits concurrent DNS lookups, which can take seconds each, and password hashing.
const BLOCKING_THREADS_MAX: usize = 64;

pub struct CommandOutput {
    pub document: Box<dyn Document>,
    /// Path and content for `--snapshot`, or for the outputs of single clusters.
    pub files: Vec<(PathBuf, String)>,
}

pub type RunResult = Result<CommandOutput, CliError>;

impl<D: Document + 'static> From<D> for CommandOutput {
    fn from(document: D) -> Self {
        Self { document: Box::new(document), files: Vec::new() }
    }
}

/// `listener` receives the events of `wait`.
pub fn run(command: &Command, settings: Settings, listener: &mut dyn Listener) -> RunResult {
    pause::refuse_elsewhere(&command.words(), &settings)?;
    match command {
        Command::Stage(args) => {
            let goal =
                Goal::stage(config::stage(&args.stage)?, args.health).only(args.only.as_slice())?.named(&settings);
            run_evaluation(&goal, &args.probe, &settings, listener)
        }
        Command::Gate(args) => run_gate(args, &settings, listener),
        Command::Health(args) => {
            let goal = Goal::healthy().only(args.only.as_slice())?.named(&settings);
            run_evaluation(&goal, &args.probe, &settings, listener)
        }
        Command::Clients(args) => clients::run(args, settings, listener),
        Command::Wait(args) => wait::run(args, &settings, listener),
        Command::Status(args) => run_status(args, &settings, listener),
        Command::Doctor(probe) => run_doctor(probe, settings, listener),
        Command::Config(args) => {
            remark(&config::validate(&args.probe, &settings)?, listener);
            Ok(settings.into())
        }
        Command::Explain { topic } => explain_topic(topic.as_deref()),
        Command::Rehearse(args) => rehearse::run(args),
        Command::Mcp => match mcp::serve(&settings) {
            Ok(()) => Ok(Literal(String::new()).into()),
            Err(error) => Err(CliError { exit: &exit::OUTPUT, message: format!("can't talk to the client: {error}") }),
        },
        Command::Schema => Ok(Literal(SCHEMA.to_owned()).into()),
        Command::Completions { shell } => Ok(Literal(cli::completions(*shell)).into()),
    }
}

fn run_status(args: &StatusArgs, settings: &Settings, listener: &mut dyn Listener) -> RunResult {
    // A recording without data for health checks still shows the stage.
    let depth = if args.probe.from.is_some() { Depth::Stage } else { Depth::Health };
    let since = recorded(args.since.as_deref())?;
    let observation = observe_or_load(&args.probe, depth, Some(args), None, settings, listener)?;
    let mut report = status(&observation.snapshot.without_ignored_topics(), args.slow_after);
    if let Some(pause) = pause::required(&args.probe, None, settings)? {
        report = pause.enforce(report)?;
    }
    report.begin_with(settings.label());
    Ok(finish(since_recording(report, since.as_ref(), &observation.snapshot)?, observation, settings))
}

fn run_gate(args: &GateArgs, settings: &Settings, listener: &mut dyn Listener) -> RunResult {
    let goal = Goal::gate(&args.stage, args.to, args.controller.as_ref())?.only(&args.only)?;
    let since = recorded(args.since.as_deref())?;
    let goal = goal.after(pause::required(&args.probe, since.as_ref(), settings)?).named(settings);
    if args.controllers_stopped && args.stage != gate::GATE.name() {
        return Err(config::usage_error("--controllers-stopped is only for gate rollback".to_owned()));
    }
    goal.allow_without_interruption(args.without_interruption)?;
    let mut observation = observe_or_load(&args.probe, goal.depth(), None, Some(&goal), settings, listener)?;
    observation.snapshot.expected.controllers_stopped = args.controllers_stopped;
    observation.snapshot.expected.without_interruption = args.without_interruption;
    let report = goal.judge(&observation.snapshot)?;
    Ok(finish(since_recording(report, since.as_ref(), &observation.snapshot)?, observation, settings))
}

fn recorded(since: Option<&Path>) -> Result<Option<Snapshot>, CliError> {
    since.map(|file| config::recording("--since", file, Depth::Stage)).transpose()
}

fn since_recording(report: Report, since: Option<&Snapshot>, current: &Snapshot) -> Result<Report, CliError> {
    let Some(recorded) = since else { return Ok(report) };
    match other_cluster(recorded, current) {
        Some(id) => Err(config::usage_error(format!("--since: this is a recording of another cluster, {id}"))),
        None => Ok(compared(report, recorded, current)),
    }
}

fn run_evaluation(goal: &Goal, probe: &ProbeArgs, settings: &Settings, listener: &mut dyn Listener) -> RunResult {
    let observation = observe_or_load(probe, goal.depth(), None, Some(goal), settings, listener)?;
    let report = goal.judge(&observation.snapshot)?;
    Ok(finish(report, observation, settings))
}

/// Adds what only the command line knows.
fn finish(report: Report, observation: Observation, settings: &Settings) -> CommandOutput {
    let Observation { snapshot, recording, warnings, access } = observation;
    let mut report = with_connection(report, &snapshot.expected, settings);
    report.recorded = access.is_none().then_some(report.ended);
    report.warnings.extend(warnings);
    CommandOutput { document: Box::new(report), files: recording.into_iter().collect() }
}

/// The commands in the advice query the same cluster as this one, and ignore the same topics.
pub(crate) fn with_connection(mut report: Report, expected: &Expected, settings: &Settings) -> Report {
    for command in report.actions.iter_mut().filter_map(|action| action.only_if.as_mut()) {
        command.extend(expected.ignored_topics.iter().map(|topic| format!("--ignore-topic={topic}")));
        command.extend(settings.connection_args());
    }
    Report { cluster_name: settings.cluster.clone(), ..report }
}

fn run_doctor(probe: &ProbeArgs, settings: Settings, listener: &mut dyn Listener) -> RunResult {
    let Observation { snapshot, recording, warnings, access } =
        observe_or_load(probe, Depth::Health, None, None, &settings, listener)?;
    let Some(access) = access else {
        let message = "--from: doctor needs a live cluster";
        return Err(config::usage_error(message.to_owned()));
    };
    let label = settings.label().map(ToOwned::to_owned);
    let diagnosis = Diagnosis { cluster_name: settings.cluster, label, warnings, ..examine(&snapshot, &access) };
    Ok(CommandOutput { document: Box::new(diagnosis), files: recording.into_iter().collect() })
}

fn explain_topic(name: Option<&str>) -> RunResult {
    match name {
        None => Ok(Topics(explain::topics()).into()),
        Some("stages") => Ok(Stages.into()),
        Some(name) => match explain::find(name) {
            Ok(topic) => Ok(topic.into()),
            Err(nearest) => {
                // No word is similar to an unknown exit code.
                let nearest = nearest.first().filter(|_| name.parse::<u32>().is_err());
                let nearest = nearest.map_or_else(String::new, |nearest| format!("Did you mean '{nearest}'? "));
                let message = format!("unknown topic '{name}'. {nearest}kraft-check explain lists all topics");
                Err(config::usage_error(message))
            }
        },
    }
}

struct Observation {
    snapshot: Snapshot,
    recording: Option<(PathBuf, String)>,
    warnings: Vec<Warning>,
    /// None for a recording.
    access: Option<ClientSecurity>,
}

fn observe_or_load(
    args: &ProbeArgs,
    depth: Depth,
    status: Option<&StatusArgs>,
    goal: Option<&Goal>,
    settings: &Settings,
    listener: &mut dyn Listener,
) -> Result<Observation, CliError> {
    pause::refuse_replacement(args)?;
    let (snapshot, warnings, access) = match config::resolve(args, depth, settings)? {
        Input::Recorded(snapshot) => (snapshot, Vec::new(), None),
        Input::Live(Live { plan, expected, timeout, access, notices }) => {
            remark(&notices, listener);
            let plan = Plan { registration_time: status.is_some_and(|status| status.slow_after.is_some()), ..plan };
            let history = if status.is_some_and(|status| status.watch) { watch::history() } else { Arc::default() };
            let pool = ConnectionPool::new(TcpNetwork::new(access.clone())).with_history(history);
            let snapshot = observe(goal, &plan, expected, timeout, &Arc::new(pool))?;
            (snapshot, notices.all_warnings(), Some(access))
        }
    };
    let recording = args.snapshot.clone().map(|file| (file, recording::write(&snapshot)));
    Ok(Observation { snapshot, recording, warnings, access })
}

fn remark(notices: &ConfigMessages, listener: &mut dyn Listener) {
    for (level, line) in &notices.remarks {
        listener.note(*level, line);
    }
}

fn observe(
    goal: Option<&Goal>,
    plan: &Plan,
    expected: Expected,
    timeout: Duration,
    network: &Arc<ConnectionPool<TcpNetwork>>,
) -> Result<Snapshot, CliError> {
    let deadline = Instant::now() + timeout;
    with_runtime(async {
        match goal {
            Some(goal) => snapshot_for(goal, network, plan, expected, deadline).await,
            // Health decides whether `status` needs a second probe.
            None => Ok(take_snapshot(network, plan, expected, deadline, false).await),
        }
    })?
}

/// Reads only as much as the goal needs.
async fn snapshot_for<N: Network>(
    goal: &Goal,
    network: &Arc<ConnectionPool<N>>,
    plan: &Plan,
    expected: Expected,
    deadline: Instant,
) -> Result<Snapshot, CliError> {
    if let Some(plan) = goal.plan_of_node(plan)? {
        let probes = vec![probe(network, &plan, deadline).await];
        return Ok(Snapshot { depth: plan.depth, expected, metric_names: plan.metric_names, probes });
    }
    if goal.begins_with_turn() {
        let plan = Plan { depth: Depth::Stage, ..plan.clone() };
        let snapshot = take_snapshot(network, &plan, expected.clone(), deadline, false).await;
        if !goal.needs_health(&snapshot)? {
            return Ok(snapshot);
        }
    }
    let plan = Plan { interruptions: goal.is_about_stop(), ..plan.clone() };
    // Somebody acts on the answer of a gate, and nodes notice a restart of the last second only in the second probe.
    Ok(take_snapshot(network, &plan, expected, deadline, goal.is_gate()).await)
}

fn with_runtime<T>(work: impl Future<Output = T>) -> Result<T, CliError> {
    block_on(work)?.map_err(interrupted_error)
}

/// Like [`with_runtime`], but returns a signal as the inner error. `wait` still reports its last result then.
fn block_on<T>(work: impl Future<Output = T>) -> Result<Result<T, &'static Exit>, CliError> {
    let runtime =
        tokio::runtime::Builder::new_current_thread().enable_all().max_blocking_threads(BLOCKING_THREADS_MAX).build();
    let runtime = runtime.map_err(|error| internal(format!("can't start the event loop: {error}")))?;
    let result = runtime.block_on(until_signal(work));
    // A pending DNS lookup must not delay the result, because `--timeout` applies to the whole command.
    runtime.shutdown_background();
    Ok(result)
}

fn interrupted_error(exit: &'static Exit) -> CliError {
    CliError { exit, message: format!("{} before the first result", exit.name) }
}

/// Takes a second probe if the first one leaves the cluster's health open, and the deadline allows it.
async fn take_snapshot<N: Network>(
    network: &Arc<ConnectionPool<N>>,
    plan: &Plan,
    expected: Expected,
    deadline: Instant,
    always_twice: bool,
) -> Snapshot {
    let first = probe(network, plan, deadline).await;
    let mut snapshot =
        Snapshot { depth: plan.depth, expected, metric_names: plan.metric_names.clone(), probes: vec![first] };
    let due = second_probe_delay(&snapshot, always_twice).map(|delay| Instant::now() + delay);
    let Some(due) = due.filter(|due| *due < deadline) else { return snapshot };
    let early = early_probe_delay(&snapshot);
    while let Some(attempt) = early.map(|delay| Instant::now() + delay).filter(|attempt| *attempt < due) {
        sleep_until(attempt).await;
        snapshot.probes.push(probe(network, plan, due).await);
        if Instant::now() < due && is_dual_write_settled(&snapshot) {
            return snapshot;
        }
        snapshot.probes.pop();
    }
    sleep_until(due).await;
    snapshot.probes.push(probe(network, plan, deadline).await);
    snapshot
}

fn internal(message: String) -> CliError {
    CliError { exit: &exit::INTERNAL, message }
}
