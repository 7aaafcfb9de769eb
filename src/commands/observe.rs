//! Loads or takes the snapshot that a command judges, and times its second probe.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use tokio::time::{Instant, sleep_until};

use crate::cli::args::{ProbeArgs, StatusArgs};
use crate::cli::config::client::ConfigMessages;
use crate::cli::config::{self, CliError, Input, Live};
use crate::commands::runtime::with_runtime;
use crate::commands::{Goal, pause, watch};
use crate::probe::network::{Network, TcpNetwork};
use crate::probe::pool::ConnectionPool;
use crate::probe::security::ClientSecurity;
use crate::probe::snapshot::{Depth, Expected, Snapshot, recording};
use crate::probe::{ContentPlan, Plan, probe};
use crate::questions::second_probe::{early_probe_delay, is_dual_write_settled, second_probe_delay};
use crate::questions::wait::event::Listener;
use crate::report::Warning;
use crate::report::settings::Settings;

pub(super) struct Observation {
    pub(super) snapshot: Snapshot,
    pub(super) recording: Option<(PathBuf, String)>,
    pub(super) warnings: Vec<Warning>,
    /// None for a recording.
    pub(super) access: Option<ClientSecurity>,
}

pub(super) fn observe_or_load(
    args: &ProbeArgs,
    (depth, content): (Depth, ContentPlan),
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
            let registration_time = status.is_some_and(|status| status.slow_after.is_some());
            let plan = Plan { registration_time, content, ..plan };
            let history = if status.is_some_and(|status| status.watch) { watch::history() } else { Arc::default() };
            let pool = Arc::new(ConnectionPool::new(TcpNetwork::new(access.clone())).with_history(history));
            let snapshot = with_runtime(snapshot_for(goal, &pool, &plan, expected, Instant::now() + timeout))??;
            (snapshot, notices.all_warnings(), Some(access))
        }
    };
    let recording = args.snapshot.clone().map(|file| (file, recording::write(&snapshot)));
    Ok(Observation { snapshot, recording, warnings, access })
}

pub(super) fn recorded(since: Option<&Path>) -> Result<Option<Snapshot>, CliError> {
    since.map(|file| config::recording("--since", file, Depth::Stage)).transpose()
}

pub(super) fn remark(notices: &ConfigMessages, listener: &mut dyn Listener) {
    for (level, line) in &notices.remarks {
        listener.note(*level, line);
    }
}

/// Takes a snapshot with only as much data as the goal needs.
pub(super) async fn snapshot_for<N: Network>(
    goal: Option<&Goal>,
    network: &Arc<ConnectionPool<N>>,
    plan: &Plan,
    expected: Expected,
    deadline: Instant,
) -> Result<Snapshot, CliError> {
    // Without a goal, the health of the cluster decides whether a second probe is needed.
    let Some(goal) = goal else { return Ok(take_snapshot(network, plan, expected, deadline, false).await) };
    if let Some(plan) = goal.plan_of_node(plan)? {
        let probes = vec![probe(network, &plan, deadline).await];
        return Ok(Snapshot { depth: plan.depth, expected, metric_names: plan.metric_names, probes });
    }
    if goal.begins_with_turn() {
        let plan = Plan { depth: Depth::Stage, content: ContentPlan::Never, ..plan.clone() };
        let snapshot = take_snapshot(network, &plan, expected.clone(), deadline, false).await;
        if !goal.needs_health(&snapshot)? {
            return Ok(snapshot);
        }
    }
    let interruptions = goal.is_about_stop();
    let plan = Plan {
        interruptions,
        all_settings: interruptions || goal.is_gate(),
        leaving: goal.leaving_broker(),
        ..plan.clone()
    };
    // A gate always probes twice, because the operator acts on it, and the first probe can miss a very recent restart.
    Ok(take_snapshot(network, &plan, expected, deadline, goal.is_gate()).await)
}

/// Takes a second probe if the first one leaves the cluster's health open, and the deadline allows it.
pub(super) async fn take_snapshot<N: Network>(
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
    // The writes to ZooKeeper seem to have stopped, and its content can show why.
    let needs_cause = early.is_some() && plan.depth >= Depth::Health;
    let content = if needs_cause { plan.content.max(ContentPlan::DuringDualWrite) } else { plan.content };
    snapshot.probes.push(probe(network, &Plan { content, ..plan.clone() }, deadline).await);
    snapshot
}
