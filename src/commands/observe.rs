//! Loads or takes the snapshot that a command judges, and times its second probe.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use tokio::time::{Instant, sleep, sleep_until};

use crate::cli::args::ProbeArgs;
use crate::cli::config::client::ConfigMessages;
use crate::cli::config::{self, CliError, Input, Live};
use crate::commands::runtime::with_runtime;
use crate::commands::server_file::ServerFile;
use crate::commands::{Goal, soak, watch};
use crate::facts::subject::Subject;
use crate::kafka::server_properties::ServerProperties;
use crate::probe::network::{Network, TcpNetwork};
use crate::probe::pool::ConnectionPool;
use crate::probe::security::ClientSecurity;
use crate::probe::silences::Silences;
use crate::probe::snapshot::content::Contents;
use crate::probe::snapshot::{Depth, Expected, Probe, Snapshot, recording};
use crate::probe::{ContentPlan, Plan, probe};
use crate::questions::health::node::is_other_node;
use crate::questions::second_probe::{
    confirmation_delay, early_probe_delay, is_dual_write_settled, lacks_cause_of_elections, second_probe_delay,
};
use crate::questions::wait::event::Listener;
use crate::report::Warning;
use crate::report::settings::Settings;

pub(super) struct Observation {
    pub(super) snapshot: Snapshot,
    pub(super) recording: Option<(PathBuf, String)>,
    pub(super) warnings: Vec<Warning>,
    /// None for a recording.
    pub(super) access: Option<ClientSecurity>,
    pub(super) tried: Option<ServerProperties>,
}

/// What a command needs from its probes.
#[derive(Clone, Copy)]
pub(super) struct Needs<'a> {
    pub(super) depth: Depth,
    pub(super) content: ContentPlan,
    /// Whether it reads what the gates read before a restart.
    pub(super) plans_restarts: bool,
    pub(super) registration_time: bool,
    /// For a command without a goal. Every gate compares the ids of the topics.
    pub(super) topic_ids: bool,
    /// Whether the command repeats with `--watch`.
    pub(super) watches: bool,
    /// The file to try, for a command without a goal.
    pub(super) file: Option<&'a (ServerFile, Subject)>,
}

impl Needs<'_> {
    pub(super) fn of(depth: Depth) -> Self {
        Self {
            depth,
            content: ContentPlan::Never,
            registration_time: false,
            topic_ids: false,
            watches: false,
            plans_restarts: false,
            file: None,
        }
    }
}

pub(super) fn observe_or_load(
    args: &ProbeArgs,
    Needs {
        depth,
        content,
        registration_time,
        topic_ids,
        watches,
        plans_restarts,
        file,
    }: Needs<'_>,
    goal: Option<&Goal>,
    settings: &Settings,
    listener: &mut dyn Listener,
) -> Result<Observation, CliError> {
    let mut tried = None;
    let (mut snapshot, warnings, access) = match config::resolve(args, depth, settings)? {
        Input::Recorded(snapshot) => (snapshot, Vec::new(), None),
        Input::Live(Live {
            plan,
            expected,
            timeout,
            access,
            notices,
        }) => {
            remark(&notices, listener);
            let plan = Plan {
                registration_time,
                topic_ids,
                content,
                interruptions: plans_restarts,
                all_settings: plans_restarts || file.is_some(),
                ..plan
            };
            let history = if watches { watch::history() } else { Arc::default() };
            let pool = Arc::new(ConnectionPool::new(TcpNetwork::new(access.clone())).with_history(history));
            let deadline = Instant::now() + timeout;
            let snapshot = with_runtime(async {
                let mut snapshot = snapshot_for(goal, &pool, &plan, expected.clone(), deadline).await?;
                if watches && let Some(brokers) = watch::other_brokers(&plan.brokers, &snapshot) {
                    let plan = Plan {
                        brokers,
                        ..plan.clone()
                    };
                    snapshot = snapshot_for(goal, &pool, &plan, expected, Instant::now() + timeout).await?;
                }
                if let Some(goal) = goal {
                    tried = goal.try_file(&mut snapshot, &pool, &plan).await?;
                }
                if let Some((file, node)) = file {
                    Box::pin(file.add_to(&mut snapshot, Some(*node), None, &pool, &plan)).await?;
                }
                Ok::<_, CliError>(snapshot)
            })??;
            (snapshot, notices.all_warnings(), Some(access))
        }
    };
    soak::refuse_replacement(args, Some(&snapshot))?;
    goal.inspect(|goal| goal.declare(&mut snapshot.expected));
    let recording = args.snapshot.clone().map(|file| (file, recording::write(&snapshot)));
    Ok(Observation {
        snapshot,
        recording,
        warnings,
        access,
        tried,
    })
}

pub(super) fn recorded(since: Option<&Path>) -> Result<Option<Snapshot>, CliError> {
    since
        .map(|file| config::recording("--since", file, Depth::Stage))
        .transpose()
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
    // Each round of a wait or a watch gives every node its whole timeout again.
    *network.history.silences() = Silences::default();
    // Without a goal, the health of the cluster decides whether a second probe is needed.
    let Some(goal) = goal else {
        return Ok(take_snapshot(network, plan, expected, deadline, false).await);
    };
    if let Some(own) = goal.plan_of_node(plan) {
        let probes = vec![probe(network, &own, deadline).await];
        let mut snapshot = Snapshot {
            depth: own.depth,
            expected: expected.clone(),
            metric_names: own.metric_names,
            probes,
        };
        let mut addresses = own.brokers.iter().chain(&own.controllers);
        if addresses.all(|address| plan.brokers.contains(address) || plan.controllers.contains(address)) {
            return Ok(snapshot);
        }
        // The address came without an id, so only its response shows whose it is.
        let report = goal.judge(&snapshot)?;
        if !report.any_response {
            snapshot
                .probes
                .iter_mut()
                .flat_map(|probe| &mut probe.nodes)
                .for_each(|node| node.configured_id = None);
            return Ok(snapshot);
        }
        if !is_other_node(&report) {
            return Ok(snapshot);
        }
    }
    if goal.begins_with_turn() {
        let plan = Plan {
            depth: Depth::Stage,
            content: ContentPlan::Never,
            ..plan.clone()
        };
        let snapshot = take_snapshot(network, &plan, expected.clone(), deadline, false).await;
        if !goal.needs_health(&snapshot)? {
            return Ok(snapshot);
        }
    }
    let interruptions = goal.is_about_stop();
    let plan = Plan {
        interruptions,
        all_settings: interruptions || goal.is_gate(),
        topic_ids: goal.is_gate(),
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
    let mut snapshot = Snapshot {
        depth: plan.depth,
        expected,
        metric_names: plan.metric_names.clone(),
        probes: vec![first],
    };
    let delay = second_probe_delay(&snapshot, always_twice);
    let Some(delay) = delay.filter(|delay| Instant::now() + *delay < deadline) else {
        return snapshot;
    };
    if let Some(content) = take_equal_content(&mut snapshot, plan) {
        // The content was read after the nodes, so that time already separates the probes.
        sleep(delay.saturating_sub(content.latency())).await;
        let second = probe(
            network,
            &Plan {
                content: ContentPlan::Kept,
                ..plan.clone()
            },
            deadline,
        )
        .await;
        snapshot.probes.push(Probe {
            content: Some(content),
            ..second
        });
        return snapshot;
    }
    let due = Instant::now() + delay;
    let early = early_probe_delay(&snapshot);
    while let Some(attempt) = early
        .map(|delay| Instant::now() + delay)
        .filter(|attempt| *attempt < due)
    {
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
    let content = if needs_cause {
        plan.content.max(ContentPlan::DuringDualWrite)
    } else {
        plan.content
    };
    snapshot.probes.push(
        probe(
            network,
            &Plan {
                content,
                ..plan.clone()
            },
            deadline,
        )
        .await,
    );
    if lacks_cause_of_elections(&snapshot) {
        let third = probe(
            network,
            &Plan {
                content: ContentPlan::DuringDualWrite,
                ..plan.clone()
            },
            deadline,
        )
        .await;
        if let Some(second) = snapshot.probes.last_mut() {
            second.content = third.content.filter(|content| content.zookeeper.result.is_ok());
        }
    }
    snapshot
}

/// Only a difference or a danger needs the content twice. Otherwise, the second probe gets that of the first one.
fn take_equal_content(snapshot: &mut Snapshot, plan: &Plan) -> Option<Contents> {
    let is_equal =
        snapshot.probes.first()?.content.as_ref()?.are_equal() || plan.content == ContentPlan::BeforeMigration;
    let is_enough = is_equal && confirmation_delay(snapshot).is_none();
    snapshot.probes.first_mut()?.content.take_if(|_| is_enough)
}
