//! Loads or takes the snapshot that a command judges, and times its second probe.
//!
//! [`snapshot_for`] decides how much to read. It tries the cheapest snapshot first, and stops as soon as one can
//! answer the question:
//!
//! 1. For the health of one node, it probes only that node.
//! 2. For a gate that first asks whose turn it is, it reads only the stage. A wait skips this while it is the node's
//!    turn, and so does the first probe with a file.
//! 3. Otherwise, it reads everything that the goal needs. What a start changes only shows in the first probe, which is
//!    repeated if the checks for that change need the content.
//!
//! [`take_snapshot`] decides when to probe. A snapshot has one probe or two, however many were sent:
//!
//! 1. The first probe is the whole snapshot if it needs no confirmation, or if the second one would be due only after
//!    the deadline. `questions/second_probe.rs` has the delays.
//! 2. If only the health of the nodes needs confirmation, the delay begins when their state was read. Reading settings
//!    and topic ids is then part of the delay. The content moves to the second probe instead of being read again.
//! 3. While only the dual write is unknown, early probes poll it. The first one that settles it becomes the
//!    second probe. The others are discarded, so an early probe never confirms that the writes have stopped.
//! 4. Otherwise, the second probe follows after the whole delay. If it shows repeated elections and has no content, a
//!    third probe reads the content, which can show their cause. Only that content is kept.
//! 5. If a leader seems to be stuck, a later probe replaces the second one.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep, sleep_until};

use crate::cli::args::ProbeArgs;
use crate::cli::config::client::ConfigMessages;
use crate::cli::config::{self, CliError, Input, Live, RECORDING_LIMIT};
use crate::commands::reading::with_progress;
use crate::commands::runtime::with_runtime;
use crate::commands::server_file::ServerFile;
use crate::commands::{Goal, soak, watch};
use crate::facts::subject::Subject;
use crate::kafka::server_properties::ServerProperties;
use crate::probe::network::TcpNetwork;
use crate::probe::pool::ConnectionPool;
use crate::probe::security::ClientSecurity;
use crate::probe::silences::Silences;
use crate::probe::snapshot::content::Contents;
use crate::probe::snapshot::{Depth, ErrorKind, Expected, Node, Probe, Snapshot, recording};
use crate::probe::{ContentPlan, Plan, probe};
use crate::questions::health::node::is_other_node;
use crate::questions::migration::prerequisites::RELEASE_KEEPS_ALL;
use crate::questions::second_probe::{
    confirmation_delay, early_probe_delay, is_dual_write_settled, lacks_cause_of_elections, later_probe_delay,
    second_probe_delay,
};
use crate::questions::wait::event::Listener;
use crate::report::settings::Settings;
use crate::report::{Finding, FindingStatus};
use crate::report::{Report, Verdict, Warning};
use crate::rules::purposes;

pub(super) struct Observation {
    pub(super) snapshot: Snapshot,
    /// The path in `--snapshot`, and the text to write there.
    pub(super) recording: Option<(PathBuf, String)>,
    pub(super) warnings: Vec<Warning>,
    /// The TLS settings and logins of the probes. `None` if the snapshot comes from a recording.
    pub(super) access: Option<ClientSecurity>,
    /// The file of `--server-properties` as the goal has tried it.
    pub(super) tried: Option<ServerProperties>,
}

/// What a command needs from its probes.
#[derive(Clone, Copy)]
#[expect(clippy::struct_excessive_bools, reason = "the needs are independent")]
pub(super) struct Needs<'a> {
    pub(super) depth: Depth,
    pub(super) content: ContentPlan,
    /// What a command without a goal must read in addition, given its first probe.
    pub(super) missing_content: &'a dyn Fn(&mut Snapshot) -> ContentPlan,
    /// Whether the command reads what the gates read before a restart.
    pub(super) plans_restarts: bool,
    pub(super) registration_time: bool,
    /// Whether a command without a goal reads the ids of the topics. With a goal, every gate reads them.
    pub(super) topic_ids: bool,
    /// Whether the command repeats with `--watch`.
    pub(super) watches: bool,
    /// The file that a command without a goal tries, and the node that the file belongs to.
    pub(super) file: Option<&'a (ServerFile, Subject)>,
}

impl Needs<'_> {
    pub(super) fn of(depth: Depth) -> Self {
        Self {
            depth,
            content: ContentPlan::Never,
            missing_content: &|_| ContentPlan::Never,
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
        missing_content,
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
    let (snapshot, warnings, access) = match config::resolve(args, depth, settings)? {
        Input::Recorded(mut snapshot) => {
            if let Some(goal) = goal {
                goal.declare(&mut snapshot.expected);
            }
            (snapshot, Vec::new(), None)
        }
        Input::Live(Live {
            plan,
            mut expected,
            timeout,
            access,
            notices,
        }) => {
            remark(&notices, listener);
            if let Some(goal) = goal {
                goal.declare(&mut expected);
            }
            let plan = Plan {
                registration_time,
                topic_ids,
                ensemble: goal.is_none(),
                content,
                interruptions: plans_restarts,
                all_settings: plans_restarts || file.is_some(),
                ..plan
            };
            let history = if watches { watch::history() } else { Arc::default() };
            let network = TcpNetwork::new(access.clone());
            let pool = Arc::new(ConnectionPool::one_of(settings.clusters_at_once, network).with_history(history));
            let observe = async |plan: &Plan| {
                let (expected, deadline) = (expected.clone(), Instant::now() + timeout);
                match goal {
                    Some(goal) => snapshot_for(goal, &pool, plan, expected, deadline, Purpose::Answer, None).await,
                    None => Ok(snapshot_without_goal(&pool, plan.clone(), expected, deadline, missing_content).await),
                }
            };
            let work = async {
                let mut snapshot = observe(&plan).await?;
                if watches && let Some(brokers) = watch::other_brokers(&plan.brokers, &snapshot) {
                    snapshot = observe(&Plan {
                        brokers,
                        ..plan.clone()
                    })
                    .await?;
                }
                if let Some(goal) = goal {
                    tried = goal.try_file(&mut snapshot, &pool, &plan).await?;
                    if can_read_more_as_node(&pool, &snapshot) {
                        snapshot = observe(&plan).await?;
                        tried = goal.try_file(&mut snapshot, &pool, &plan).await?;
                    }
                }
                if let Some((file, node)) = file {
                    Box::pin(file.add_to(&mut snapshot, Some(*node), None, &pool, &plan)).await?;
                }
                Ok::<_, CliError>(snapshot)
            };
            let snapshot = with_runtime(with_progress(Box::pin(work), listener))??;
            (snapshot, notices.all_warnings(), Some(access))
        }
    };
    soak::refuse_replacement(args, Some(&snapshot))?;
    soak::create_directory_of_proof(args)?;
    let recording = args.snapshot.clone().map(|file| (file, recording::write(&snapshot)));
    if recording
        .as_ref()
        .is_some_and(|(_, text)| text.len() as u64 > RECORDING_LIMIT)
    {
        let limit = RECORDING_LIMIT >> 20;
        let message = format!("--snapshot: the file would have more than {limit} MiB, so kraft-check couldn't open it");
        return Err(config::config_error(message));
    }
    Ok(Observation {
        snapshot,
        recording,
        warnings,
        access,
        tried,
    })
}

/// Whether ZooKeeper has hidden a part of its content, and the trial of a file has since found the login for it.
pub(super) fn can_read_more_as_node(pool: &ConnectionPool, snapshot: &Snapshot) -> bool {
    let contents = snapshot.probes.iter().flat_map(|probe| &probe.content);
    let mut of_zookeeper = contents.flat_map(|content| &content.zookeeper.result);
    pool.history.zookeeper_login.get().is_some() && of_zookeeper.any(|content| !content.denied.is_empty())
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

/// What follows a snapshot.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    Answer,
    /// If the content is due, another snapshot gives the answer. Even a gate then probes a healthy cluster only once.
    Preview,
}

/// Takes a snapshot with only as much data as the goal needs. `previous` is from the last round of a wait.
pub(super) async fn snapshot_for(
    goal: &Goal,
    network: &Arc<ConnectionPool>,
    plan: &Plan,
    expected: Expected,
    deadline: Instant,
    purpose: Purpose,
    previous: Option<&Snapshot>,
) -> Result<Snapshot, CliError> {
    // Each round of a wait or a watch gives every node its whole timeout again.
    *network.history.silences() = Silences::default();
    if let Some(node_plan) = goal.plan_of_node(plan) {
        let probes = vec![probe(network, &node_plan, deadline).await];
        let is_identified = has_only_addresses_of(&node_plan, plan);
        let mut snapshot = Snapshot {
            depth: node_plan.depth,
            expected: expected.clone(),
            metric_names: node_plan.metric_names,
            probes,
        };
        if is_identified {
            return Ok(snapshot);
        }
        // The address came without an id, so only its response shows whose it is.
        let report = goal.judge(&snapshot)?;
        if !report.any_response {
            forget_configured_ids(&mut snapshot);
            return Ok(snapshot);
        }
        if !is_other_node(&report) {
            return Ok(snapshot);
        }
    }
    // The first answer reports every mistake in a file.
    let had_turn = || previous.map_or(Ok(goal.has_file()), |previous| goal.needs_health(previous));
    let only_waits = |report: Report| report.verdict == Verdict::NotYet && !is_node_away(&report);
    if goal.begins_with_turn() && !had_turn()? {
        let plan = Plan {
            depth: Depth::Stage,
            content: ContentPlan::Never,
            ..plan.clone()
        };
        let snapshot = take_snapshot(network, &plan, expected.clone(), deadline, false).await;
        if !goal.needs_health(&snapshot)? && (!goal.has_file() || only_waits(goal.judge(&snapshot)?)) {
            return Ok(snapshot);
        }
    }
    let mut plan = goal.plan(plan);
    let missing_content = |first: &mut Snapshot| match purpose {
        Purpose::Answer => goal.missing_content(first),
        Purpose::Preview => ContentPlan::Never,
    };
    let mut first = probe_first(network, &mut plan, expected, deadline, &missing_content).await;
    let lacks_address = plan.zookeeper.is_none() && first.probes.iter().all(lacks_zookeeper);
    if let Some(address) = goal.zookeeper_of_file().filter(|_| lacks_address) {
        plan.zookeeper = Some(address);
        first = probe_first(network, &mut plan, first.expected, deadline, &missing_content).await;
    }
    let is_answer = purpose == Purpose::Answer || !is_content_due(goal, &goal.judge(&first)?);
    // A gate always probes twice, because the operator acts on it, and the first probe can miss a very recent restart.
    let always_twice = goal.is_gate() && is_answer;
    Ok(confirm(first, network, &plan, deadline, always_twice).await)
}

/// Whether only a file can name ZooKeeper. Controllers before 3.7 don't report it, and it can still have the session of a
/// killed broker if no node responds.
fn lacks_zookeeper(probe: &Probe) -> bool {
    let is_unnamed = (probe.zookeeper.result.as_ref()).is_err_and(|error| error.kind == ErrorKind::NoAddress);
    is_unnamed || !probe.nodes.iter().any(Node::responds)
}

/// Whether the node in the question doesn't respond. Only its host then shows whether it may start.
pub(super) fn is_node_away(report: &Report) -> bool {
    let responds = |node| report.nodes.iter().any(|it| it.node == Some(node) && it.reachable);
    report.only.is_some_and(|node| !responds(node))
}

/// The health of the cluster decides whether a second probe is needed.
async fn snapshot_without_goal(
    network: &Arc<ConnectionPool>,
    mut plan: Plan,
    expected: Expected,
    deadline: Instant,
    missing_content: &dyn Fn(&mut Snapshot) -> ContentPlan,
) -> Snapshot {
    *network.history.silences() = Silences::default();
    let first = probe_first(network, &mut plan, expected, deadline, missing_content).await;
    confirm(first, network, &plan, deadline, false).await
}

/// Probes again if the answer needs more content than `plan` has, and then leaves that content in `plan`.
async fn probe_first(
    network: &Arc<ConnectionPool>,
    plan: &mut Plan,
    expected: Expected,
    deadline: Instant,
    missing_content: &dyn Fn(&mut Snapshot) -> ContentPlan,
) -> Snapshot {
    let mut first = probe_once(network, plan, expected, deadline).await;
    let content = missing_content(&mut first);
    if content <= plan.content {
        return first;
    }
    plan.content = content;
    probe_once(network, plan, first.expected, deadline).await
}

/// Whether only the topics, settings and ACLs can still change a report that was made without them.
pub(super) fn is_content_due(goal: &Goal, report: &Report) -> bool {
    let needs_content = !report.comparisons.is_empty()
        || matches!(
            goal.content(),
            ContentPlan::WithoutAuthorizer | ContentPlan::BeforeMigration | ContentPlan::Rollback
        );
    match report.verdict {
        Verdict::Complete => needs_content,
        // A doubt can end with the content. For example, an old release only blocks if the content has what it damages.
        Verdict::Unknown => {
            let ids = [purposes::of_missing_data().id, RELEASE_KEEPS_ALL.id];
            let is_doubt = |it: &Finding| ids.contains(&it.id) && it.status == FindingStatus::Unknown;
            goal.is_gate() && report.findings.iter().any(is_doubt)
        }
        _ => false,
    }
}

/// Whether the user configured every address of `node_plan` exactly like this, including its node id.
fn has_only_addresses_of(node_plan: &Plan, configured: &Plan) -> bool {
    let mut addresses = node_plan.brokers.iter().chain(&node_plan.controllers);
    addresses.all(|address| configured.brokers.contains(address) || configured.controllers.contains(address))
}

/// Removes the node ids that the plan has assumed for its addresses.
fn forget_configured_ids(snapshot: &mut Snapshot) {
    for node in snapshot.probes.iter_mut().flat_map(|probe| &mut probe.nodes) {
        node.configured_id = None;
    }
}

/// Probes the cluster, and probes it again if the first result needs confirmation and the deadline allows it.
pub(super) async fn take_snapshot(
    network: &Arc<ConnectionPool>,
    plan: &Plan,
    expected: Expected,
    deadline: Instant,
    always_twice: bool,
) -> Snapshot {
    let first = probe_once(network, plan, expected, deadline).await;
    confirm(first, network, plan, deadline, always_twice).await
}

async fn probe_once(network: &Arc<ConnectionPool>, plan: &Plan, expected: Expected, deadline: Instant) -> Snapshot {
    Snapshot {
        depth: plan.depth,
        expected,
        metric_names: plan.metric_names.clone(),
        probes: vec![probe(network, plan, deadline).await],
    }
}

/// Adds the second probe to a snapshot that needs one, and replaces it if it was too early.
async fn confirm(
    first: Snapshot,
    network: &Arc<ConnectionPool>,
    plan: &Plan,
    deadline: Instant,
    always_twice: bool,
) -> Snapshot {
    let mut snapshot = Box::pin(add_second_probe(first, network, plan, deadline, always_twice)).await;
    let Some(delay) = later_probe_delay(&snapshot) else {
        return snapshot;
    };
    if Instant::now() + delay + plan.request_timeout < deadline {
        sleep(delay).await;
        snapshot.probes.pop();
        snapshot.probes.push(Box::pin(probe(network, plan, deadline)).await);
    }
    snapshot
}

async fn add_second_probe(
    mut snapshot: Snapshot,
    network: &Arc<ConnectionPool>,
    plan: &Plan,
    deadline: Instant,
    always_twice: bool,
) -> Snapshot {
    let Some(delay) = second_probe_delay(&snapshot, always_twice) else {
        return snapshot;
    };
    if Instant::now() + delay >= deadline {
        return snapshot;
    }

    let is_calm = is_calm(&snapshot, plan);
    let due = if is_calm {
        network.history.state_read_at() + delay
    } else {
        Instant::now() + delay
    };
    if is_calm && let Some(content) = snapshot.probes.first_mut().and_then(|first| first.content.take()) {
        sleep_until(due).await;
        let second = probe(network, &with_content(plan, ContentPlan::Kept), deadline).await;
        snapshot.probes.push(Probe {
            content: Some(content),
            ..second
        });
        return snapshot;
    }

    let mut content = plan.content;
    if let Some(interval) = early_probe_delay(&snapshot) {
        let is_settled = poll_dual_write(&mut snapshot, network, plan, interval, due).await;
        if is_settled {
            return snapshot;
        }
        // The writes to ZooKeeper seem to have stopped, and its content can show why.
        if plan.depth >= Depth::Health {
            content = content.max(ContentPlan::DuringDualWrite);
        }
    }

    sleep_until(due).await;
    let second = probe(network, &with_content(plan, content), deadline).await;
    snapshot.probes.push(second);

    if lacks_cause_of_elections(&snapshot) {
        let third = probe(network, &with_content(plan, ContentPlan::DuringDualWrite), deadline).await;
        if let Some(second) = snapshot.probes.last_mut() {
            second.content = third.content.filter(|content| content.zookeeper.result.is_ok());
        }
    }
    snapshot
}

/// Probes after each `interval` until the dual write is settled, or the regular second probe is `due`.
///
/// Returns true if an early probe has settled it. That probe is then the second one of the snapshot. Otherwise, the
/// snapshot is unchanged.
async fn poll_dual_write(
    snapshot: &mut Snapshot,
    network: &Arc<ConnectionPool>,
    plan: &Plan,
    interval: Duration,
    due: Instant,
) -> bool {
    loop {
        let attempt = Instant::now() + interval;
        if attempt >= due {
            return false;
        }
        sleep_until(attempt).await;
        snapshot.probes.push(probe(network, plan, due).await);
        // `due` is the deadline of this probe, so a probe that lasts until then can be incomplete.
        let has_finished_in_time = Instant::now() < due;
        if has_finished_in_time && is_dual_write_settled(snapshot) {
            return true;
        }
        snapshot.probes.pop();
    }
}

fn with_content(plan: &Plan, content: ContentPlan) -> Plan {
    Plan {
        content,
        ..plan.clone()
    }
}

/// Whether the first probe shows no danger, and no difference between ZooKeeper and the metadata log.
fn is_calm(snapshot: &Snapshot, plan: &Plan) -> bool {
    let mut content = snapshot.probes.iter().flat_map(|probe| &probe.content);
    let has_no_difference = plan.content <= ContentPlan::BeforeMigration || content.all(Contents::are_equal);
    has_no_difference && confirmation_delay(snapshot).is_none()
}
