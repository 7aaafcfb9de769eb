//! Runs `rehearse`: a simulated migration that is probed over TCP like a real cluster.

mod restarts;

use std::ffi::OsString;
use std::fmt::Write as _;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use tokio::process::Command;
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};
use tokio::time::Instant;

use crate::cli;
use crate::cli::config::layers::{VARIABLE_PREFIX as PREFIX, variable};
use crate::cli::config::{self, CliError, Input, Live};
use crate::cli::rehearse::{FIRST, RehearseArgs};
use crate::cli::streams::{self, TemporaryFile};
use crate::cli::usage::Usage;
use crate::cli::values::did_you_mean;
use crate::commands::observe::take_snapshot;
use crate::commands::rehearse::restarts::Restarts;
use crate::commands::runtime::block_on;
use crate::commands::{RunResult, internal};
use crate::facts::leader::FETCH_MAX;
use crate::probe::Plan;
use crate::probe::network::TcpNetwork;
use crate::probe::pool::ConnectionPool;
use crate::probe::security::ClientSecurity;
use crate::probe::snapshot::{Depth, Expected, NodeId};
use crate::questions::migration::complete::evaluate_stages;
use crate::render::{Document, Style};
use crate::report::exit::{self, EXITS, Exit};
use crate::report::settings::Settings;
use crate::report::{PhaseReport, RehearsalReport};
use crate::simulator::topics::initial_topics;
use crate::simulator::{Cluster, Fault, FaultTarget, NodeFault, Phase, Rehearsal, node_ids, phases};

/// Lets kraft-check in other terminals connect to the simulated cluster.
const CONFIG_FILE: &str = "kraft-check.toml";
/// After this time, the replicas of a stopped broker are out of sync.
const SESSION_MS: u64 = 5_000;
/// Start of the config file. An existing file without it is never overwritten.
const HEADING: &str = "# Written by kraft-check rehearse";

pub(crate) fn run(args: &RehearseArgs) -> RunResult {
    if let Some(node) = &args.restart {
        return restarts::request(node, args.server_properties.as_deref()).map(|()| Answered(&exit::COMPLETE).into());
    }
    let (brokers, controllers) = node_ids(args.brokers, args.controllers);
    for fault in &args.faults {
        refuse_misplaced(*fault, &brokers, &controllers)?;
    }
    let phases = phases(&brokers, &controllers);
    let hold_from = args.hold.as_deref().map(|name| place(&phases, name)).transpose()?;
    if hold_from.is_none() && !args.command.is_empty() {
        return Err(config::usage_error(
            "a command needs a phase, such as: kraft-check rehearse --hold broker-1-on-kraft \
             status. --hold help lists all phases"
                .to_owned(),
        ));
    }
    if hold_from.is_none() && args.faults.iter().any(|it| it.fault == Fault::Down) {
        return Err(Usage::invalid("fault", "down requires --hold").into());
    }
    let interrupted = |exit: &'static Exit| CliError::new(exit, exit.name.to_owned());
    block_on(walk(args, &phases, hold_from))?.map_err(interrupted)?
}

fn place(phases: &[Phase], name: &str) -> Result<usize, CliError> {
    let index = phases
        .iter()
        .position(|phase| phase.id == name)
        .or((name == FIRST).then_some(0));
    index.ok_or_else(|| {
        let suggestion = did_you_mean(name, phases.iter().map(|phase| phase.id.as_str()));
        let hint = suggestion.unwrap_or_else(|| "--hold help lists all phases".to_owned());
        config::usage_error(format!("--hold: unknown phase '{name}'. {hint}"))
    })
}

fn refuse_misplaced(
    NodeFault { node, fault }: NodeFault,
    brokers: &[NodeId],
    controllers: &[NodeId],
) -> Result<(), CliError> {
    let is_broker = brokers.contains(&node);
    let is_controller = controllers.contains(&node);
    let (fits, expected) = match fault.target() {
        FaultTarget::Any => (is_broker || is_controller, "a node"),
        FaultTarget::Brokers => (is_broker, "a broker"),
        FaultTarget::Controllers => (is_controller, "a controller"),
        FaultTarget::Strangers => (!is_broker && !is_controller, "an unused id"),
    };
    if fits && matches!(fault, Fault::UnderReplicated | Fault::Offline) {
        let partitions = initial_topics(brokers).into_iter().flat_map(|topic| topic.partitions);
        let last = partitions
            .flat_map(|partition| partition.replicas)
            .max()
            .unwrap_or_default();
        if node > last {
            let message = format!(
                "--fault: {} requires a broker with replicas, which are brokers 1-{last}",
                fault.name()
            );
            return Err(config::usage_error(message));
        }
    }
    if fits {
        return Ok(());
    }
    let format_range = |ids: &[NodeId]| match (ids.first(), ids.last()) {
        (Some(first), Some(last)) => format!("{first}-{last}"),
        _ => String::new(),
    };
    let name = fault.name();
    let brokers = format_range(brokers);
    let controllers = format_range(controllers);
    Err(config::usage_error(format!(
        "--fault: {name} requires {expected}, not {node}. The brokers are {brokers}, the controllers {controllers}"
    )))
}

async fn walk(args: &RehearseArgs, phases: &[Phase], hold_from: Option<usize>) -> RunResult {
    let (down, faults): (Vec<NodeFault>, Vec<NodeFault>) = args.faults.iter().partition(|it| it.fault == Fault::Down);
    let mut rehearsal = Rehearsal::start_at(args.first_port, args.kafka, args.brokers, args.controllers, &faults)
        .await
        .map_err(|error| port_error(&error))?;
    let settings = settings(&rehearsal, &faults);
    let (plan, expected, timeout) = plan(&settings)?;
    let write_error = |error: std::io::Error| CliError::new(&exit::OUTPUT, format!("{error}. Try another directory"));
    let mut hold = match hold_from {
        Some(_) if args.command.is_empty() => Some((
            TemporaryFile::claim(Path::new(CONFIG_FILE), HEADING).map_err(write_error)?,
            lines(),
            Restarts::open().ok(),
        )),
        _ => None,
    };
    let what = format!(
        "Kafka {}, {} brokers, {} controllers, simulated",
        args.kafka, args.brokers, args.controllers
    );
    let network = Arc::new(ConnectionPool::new(TcpNetwork::new(ClientSecurity::default())));
    let mut reports = Vec::new();
    for (index, phase) in phases.iter().enumerate() {
        rehearsal
            .act(|cluster| phase.enter(cluster))
            .await
            .map_err(|error| port_error(&error))?;
        if hold_from.is_some_and(|from| index < from) {
            continue;
        }
        if hold_from == Some(index) {
            let stop = |cluster: &mut Cluster| apply_faults(cluster, &down, &faults);
            rehearsal.act(stop).await.map_err(|error| port_error(&error))?;
            if let Some(folder) = &args.files {
                rehearsal
                    .with(|cluster| restarts::write_files(folder, cluster))
                    .map_err(write_error)?;
            }
            if !args.command.is_empty() {
                return ask(&args.command, &settings).await;
            }
        }
        let snapshot = take_snapshot(&network, &plan, expected.clone(), Instant::now() + timeout, false).await;
        let id = phase.id.clone();
        let title = phase.title.clone();
        let stages = evaluate_stages(&snapshot);
        reports.push(PhaseReport { id, title, stages });
        if let Some((file, input_lines, restarts)) = &mut hold {
            let socket = restarts.as_ref().map_or_default(Restarts::config_line);
            file.write(&(config_file(&settings, &what) + &socket))
                .map_err(write_error)?;
            streams::write_stderr(&format!(
                "holding {}: run kraft-check in this directory. Press Enter for the next phase\n",
                phase.id
            ));
            hold_phase(&mut rehearsal, input_lines, restarts.as_ref()).await;
        }
    }
    Ok(RehearsalReport { what, phases: reports }.into())
}

fn port_error(error: &std::io::Error) -> CliError {
    let hint = if error.kind() == std::io::ErrorKind::AddrInUse {
        "another --first-port"
    } else {
        "a higher ulimit -n"
    };
    internal(format!(
        "can't open a port for every simulated node: {error}. Try {hint}"
    ))
}

/// Stops the nodes in `down`, and advances the simulated time until their absence and the other faults take effect.
fn apply_faults(cluster: &mut Cluster, down: &[NodeFault], faults: &[NodeFault]) {
    for fault in down {
        cluster.stop(fault.node);
    }
    cluster.advance(SESSION_MS);
    if faults
        .iter()
        .any(|it| matches!(it.fault, Fault::Lagging | Fault::NotFetching))
    {
        cluster.advance(FETCH_MAX.0);
    }
}

/// If standard input is closed, the phase is held until a signal arrives. Restarts need a temporary directory.
async fn hold_phase(rehearsal: &mut Rehearsal, input_lines: &mut UnboundedReceiver<()>, restarts: Option<&Restarts>) {
    loop {
        tokio::select! {
            Some(()) = input_lines.recv() => return,
            // A client that has gone needs no response.
            Some(stream) = async { restarts?.accept().await.ok() } => drop(restarts::serve(stream, rehearsal).await),
            else => std::future::pending().await,
        }
    }
}

/// Runs kraft-check with the settings of the simulated cluster, and without those of this host.
async fn ask(args: &[OsString], settings: &[(&'static str, Vec<String>)]) -> RunResult {
    let start_error = |error: std::io::Error| internal(format!("can't start the command: {error}"));
    let mut command = Command::new(std::env::current_exe().map_err(start_error)?);
    command.args(args).kill_on_drop(true);
    for (name, _) in std::env::vars_os().filter(|(name, _)| name.as_encoded_bytes().starts_with(PREFIX.as_bytes())) {
        command.env_remove(name);
    }
    let config = ("config", vec!["/dev/null".to_owned()]);
    for (key, values) in settings.iter().chain([&config]) {
        command.envs(variable(key).map(|name| (name, values.join(","))));
    }
    let status = command.status().await.map_err(start_error)?;
    let exit = EXITS
        .into_iter()
        .find(|exit| status.code() == Some(i32::from(exit.code)));
    Ok(Answered(exit.unwrap_or(&exit::INTERNAL)).into())
}

/// The result of a command that has written its own output.
struct Answered(&'static Exit);

impl Document for Answered {
    fn exit(&self) -> &'static Exit {
        self.0
    }

    fn human(&self, _: Style) -> String {
        String::new()
    }

    fn json(&self, _: &[String], _: bool) -> String {
        String::new()
    }

    fn has_verdict(&self) -> bool {
        true
    }

    fn nagios(&self, _: bool) -> String {
        String::new()
    }
}

/// Settings for connecting to the simulated cluster. Each key is a long flag and a key of the config file.
fn settings(rehearsal: &Rehearsal, faults: &[NodeFault]) -> Vec<(&'static str, Vec<String>)> {
    let brokers = rehearsal.brokers();
    let controllers = rehearsal.controllers();
    let ids = match (brokers.first(), brokers.last()) {
        (Some((first, _)), Some((last, _))) => format!("{first}-{last}"),
        _ => String::new(),
    };
    let metrics_url = |(id, _, address): &(NodeId, SocketAddr, SocketAddr)| format!("{id}=http://{address}/metrics");
    let mut settings = vec![
        // The second broker is needed if the first one has a fault.
        (
            "bootstrap-server",
            brokers.iter().take(2).map(|(_, address)| address.to_string()).collect(),
        ),
        (
            "bootstrap-controller",
            controllers
                .iter()
                .map(|(id, address, _)| format!("{id}@{address}"))
                .collect(),
        ),
        ("metrics", controllers.iter().map(metrics_url).collect()),
        ("broker-metrics", vec![rehearsal.broker_metrics_url()]),
        ("expect-brokers", vec![ids]),
    ];
    // Short timeouts save time if a node hangs. Otherwise, they would only make answers unknown on a busy machine.
    if faults.iter().any(|it| it.fault.delays_responses()) {
        settings.push(("request-timeout", vec!["1s".to_owned()]));
        settings.push(("page-timeout", vec!["2s".to_owned()]));
    }
    settings
}

fn plan(settings: &[(&'static str, Vec<String>)]) -> Result<(Plan, Expected, Duration), CliError> {
    let flags = settings
        .iter()
        .flat_map(|(key, values)| values.iter().map(move |value| format!("--{key}={value}")));
    let args: Vec<OsString> = ["kraft-check", "status"]
        .map(OsString::from)
        .into_iter()
        .chain(flags.map(Into::into))
        .collect();
    let defect = || internal("invalid settings for the simulated cluster".to_owned());
    let (cli, _) = cli::parse(&mut cli::grammar(), &args, &[]).map_err(|_| defect())?;
    let cli::Command::Status(args) = cli.command else {
        return Err(defect());
    };
    match config::resolve(&args.probe, Depth::Stage, &Settings::default())? {
        Input::Live(Live {
            plan,
            expected,
            timeout,
            ..
        }) => Ok((plan, expected, timeout)),
        Input::Recorded(_) => Err(defect()),
    }
}

/// Returns the config file without [`HEADING`], whose line it continues.
fn config_file(settings: &[(&'static str, Vec<String>)], what: &str) -> String {
    let mut text = format!(" for {what}. Removed when the command ends.\n");
    for (key, values) in settings {
        let quoted = values.iter().map(|value| format!("\"{value}\"")).collect::<Vec<_>>();
        // Writing to a string can't fail.
        let _ = match quoted.as_slice() {
            [one] => writeln!(text, "{key} = {one}"),
            several => writeln!(text, "{key} = [{}]", several.join(", ")),
        };
    }
    text
}

/// Reads standard input in a separate thread, because a blocking read can't be cancelled.
fn lines() -> UnboundedReceiver<()> {
    let (sender, receiver) = unbounded_channel();
    std::thread::spawn(move || {
        for line in std::io::stdin().lines() {
            if line.is_err() || sender.send(()).is_err() {
                return;
            }
        }
    });
    receiver
}
