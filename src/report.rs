//! The result of an evaluation: verdict, findings with their evidence, and next actions.
//!
//! Renderers read only this and add no judgement.

pub mod action;
pub mod comparison;
pub mod connection;
pub mod diagnosis;
pub mod exit;
pub mod metadata_state;
pub mod roadmap;
pub mod settings;
pub mod summary;
pub mod text;
pub mod wait;
pub mod warning;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use serde::Serialize;
use strum::IntoStaticStr;

use crate::facts::evidence::Evidence;
use crate::facts::node::{Life, Witness};
use crate::facts::subject::Subject;
use crate::facts::values::{BrokerMode, Phase};
use crate::framework::cause::{Cause, CauseStatus, DriverCondition};
use crate::framework::question::{Question, QuestionKind};
use crate::framework::severity::Severity;
use crate::framework::step::Queue;
use crate::kafka::model::SIMULATED_ID_PREFIX;
use crate::kafka::server_log::{LatestStart, Quote};
use crate::kafka::server_properties::edit::Difference;
use crate::kafka::server_properties::image::Image;
use crate::probe::snapshot::trial::Service;
use crate::probe::snapshot::{Endpoint, Error, ErrorKind, NodeId, Timestamp, Waiver};
use crate::report::action::Action;
use crate::report::connection::Connection;
use crate::report::roadmap::Roadmap;
use crate::report::summary::{Clause, Summary};
use crate::report::wait::WaitSummary;
use crate::rules::impact::Impact;
use crate::rules::migration::reversibility::Rollback;
use crate::rules::quorum::releases::UpgradeLimit;
use crate::rules::restarts::interruptions::Interruptions;
use crate::rules::server_file::delivery::Readiness;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Verdict {
    /// The steps have been taken. Only a gate has this verdict.
    Done,
    /// Every required check passed.
    Complete,
    /// No check failed, but a required value is unknown.
    Unknown,
    /// A check failed. Waiting or the next step of the migration can change that.
    NotYet,
    /// Waiting can't help, or continuing is unsafe.
    Blocked,
}

impl Verdict {
    /// The words are a stable API.
    pub fn word(self) -> &'static str {
        self.into()
    }

    pub fn is_yes(self) -> bool {
        matches!(self, Self::Complete | Self::Done)
    }
}

/// Ordered worst first, as findings are listed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum FindingStatus {
    /// A guard has triggered, or a check that blocks has failed.
    Blocked,
    NotYet,
    Unknown,
    /// Doesn't affect the verdict.
    Skipped,
    Pass,
}

impl FindingStatus {
    pub fn word(self) -> &'static str {
        self.into()
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize)]
#[serde(untagged)]
pub enum Value {
    Bool(bool),
    /// The finding's message names the unit.
    Number(u64),
    /// A duration. It differs in every probe, so a change isn't progress.
    Millis(u64),
    Name(&'static str),
}

/// The result of one check or guard for one subject.
#[derive(Debug, Clone)]
pub struct Finding {
    pub id: &'static str,
    pub status: FindingStatus,
    pub subject: Subject,
    /// `None` for guards.
    pub expected: Option<Value>,
    pub observed: Option<Value>,
    /// Boxed to save memory: large clusters have thousands of findings, mostly of guards without evidence.
    pub evidence: Option<Box<Evidence>>,
    /// The finding as a clause that can follow a colon. [`Finding::message`] is the sentence.
    pub text: String,
    /// Whether the text itself says that something is unknown.
    pub says_unknown: bool,
    /// Only the confirmed causes if there are any, otherwise every cause with its status.
    pub causes: Vec<FindingCause>,
    /// All affected topics, sorted. The text only has examples.
    pub topics: Box<[Arc<str>]>,
}

impl Finding {
    pub fn message(&self) -> String {
        text::sentence(self.text.as_str())
    }

    pub(crate) fn clause(&self) -> Clause {
        Clause {
            text: self.text.clone(),
            about: Some(self.id),
            says_unknown: self.says_unknown,
        }
    }
    /// The first condition of Kafka's migration driver that is known to be unmet, with the nodes that don't meet it.
    pub(crate) fn unmet_driver_condition(&self) -> Option<(&'static DriverCondition, &[Subject])> {
        self.causes.iter().find_map(|cause| match &cause.status {
            CauseStatus::Confirmed(_, nodes) => Some((cause.cause.driver_condition.as_ref()?, nodes.as_slice())),
            _ => None,
        })
    }
}

#[derive(Debug, Clone)]
pub struct FindingCause {
    pub cause: &'static Cause,
    pub status: CauseStatus,
}

/// Something that could not be checked, or that deserves attention. Its `harm` says whether it can close a gate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Warning {
    pub id: &'static str,
    /// `None` for an endpoint whose node id is unknown.
    pub subject: Option<Subject>,
    pub message: String,
}

/// What the answer relies on without proof.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Assumption {
    pub id: &'static str,
    /// Whether every cluster needs the assumption in this phase, as for controllers that are only planned.
    pub is_routine: bool,
    /// Empty if the assumption is about no node with a known id.
    pub nodes: Vec<Subject>,
    pub message: String,
}

/// Why the answer isn't yes. What follows from a node that is down isn't listed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Problem {
    /// The id of a check, a safety check or an error.
    pub id: &'static str,
    /// The check that has found the problem, if any.
    pub check: Option<&'static str>,
    /// What the message reports as the reason, so that no warning repeats it.
    pub error: Option<Error>,
    pub severity: Severity,
    pub nodes: Vec<Subject>,
    pub topics: BTreeSet<Arc<str>>,
    /// The message as a clause, for use in a summary.
    pub clause: Clause,
    pub message: String,
    pub fix: Fix,
    pub blame: Blame,
}

/// How much of what clients lose is due to a problem.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Blame {
    None,
    Part,
    /// The problem is about nodes that have failed, and their absence explains every loss.
    Whole,
}

impl Problem {
    pub(crate) fn new(finding: &Finding, severity: Severity, fix: Action) -> Self {
        Self {
            id: finding.id,
            check: None,
            error: None,
            severity,
            nodes: finding.subject.as_nodes(),
            topics: finding.topics.iter().cloned().collect(),
            clause: finding.clause(),
            message: finding.message(),
            fix: fix.into(),
            blame: Blame::None,
        }
    }

    /// Gives the problem the id of its cause, if the cause has a separate id.
    pub(crate) fn renamed(mut self, id: &'static str) -> Self {
        self.id = id;
        self.clause.about = Some(id);
        self
    }
    pub(crate) fn is_described_by(&self, clause: &Clause) -> bool {
        clause.about.is_some_and(|id| id == self.id || Some(id) == self.check)
    }

    /// The severity for monitoring, which follows the impact. The order of the problems and the exit codes only depend
    /// on `severity`.
    pub fn urgency(&self) -> Severity {
        if self.blame == Blame::None {
            self.severity
        } else {
            Severity::Critical
        }
    }

    /// Whether something is wrong. Otherwise, a step is due.
    pub fn is_fault(&self) -> bool {
        self.severity != Severity::Pending
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Fix {
    Advice(Box<Action>),
    /// The renderer has a text for each kind of error.
    Error(ErrorKind),
}

impl From<Action> for Fix {
    fn from(action: Action) -> Self {
        Self::Advice(Box::new(action))
    }
}

/// The name of every simulated cluster.
const SIMULATED_NAME: &str = "simulated";

/// The position of the cluster relative to a stage.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Position {
    Past,
    Current,
    Future,
}

#[derive(Debug, Clone)]
pub struct RehearsalReport {
    pub what: String,
    pub phases: Vec<PhaseReport>,
}

#[derive(Debug, Clone)]
pub struct PhaseReport {
    pub id: String,
    pub title: String,
    /// One report per stage, in the order of the migration.
    pub stages: Vec<Report>,
}

/// How many nodes pass the check that measures the progress of a stage.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Progress {
    /// The number of nodes that passed.
    pub passed: usize,
    /// The number of nodes, without skipped ones.
    pub of: usize,
}

/// The word for the state of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Presence {
    Responds,
    /// A broker that responds, but may lead no partition.
    Fenced,
    /// The node accepts connections, but doesn't respond.
    Hangs,
    /// The node has a process, but no open port.
    StartingOrStopping,
    /// Its port refuses connections, or both this host and the cluster have lost it.
    Down,
    /// This host can't query it, and nothing shows that it has stopped.
    NotReached,
}

impl Presence {
    pub(crate) fn of(life: Life) -> Self {
        match life {
            Life::Runs(Witness::Response) => Self::Responds,
            Life::Hangs => Self::Hangs,
            Life::StartsOrStops => Self::StartingOrStopping,
            Life::Stopped(_) | Life::SeemsStopped => Self::Down,
            Life::Runs(_) | Life::SeemsToRun | Life::Unknown(_) => Self::NotReached,
        }
    }

    /// What monitoring counts as down.
    pub fn has_failed(self) -> bool {
        matches!(self, Self::Down | Self::Hangs | Self::StartingOrStopping)
    }
}

/// A node as one line of a table.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodeStatus {
    /// `None` if the id is unknown.
    pub node: Option<Subject>,
    /// `None` if the address is unknown.
    pub endpoint: Option<Endpoint>,
    pub reachable: bool,
    pub presence: Presence,
    /// A controller that the settings name before its first start.
    pub is_planned: bool,
    /// `None` for controllers, and if unknown.
    pub mode: Option<BrokerMode>,
    /// `None` for brokers without the controller role, and if unknown.
    pub role: Option<ControllerRole>,
    pub kafka_version: Option<String>,
    /// `None` without `broker.rack`, and if it wasn't read.
    pub rack: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum ControllerRole {
    Leader,
    Voter,
    Observer,
}

/// The total latency of all requests to one node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodeLatency {
    /// The node with its address, or the URL of a metrics endpoint.
    pub node: String,
    /// In microseconds.
    pub us: u64,
}

/// The stage that a report is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StageStatus {
    pub id: &'static str,
    /// The number of the stage, from 1 to 4.
    pub number: usize,
    pub verdict: Verdict,
    /// `None` if unknown.
    pub position: Option<Position>,
    pub next: Option<&'static str>,
}

/// Whether a script may start a stopped node without a person.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum UnattendedStart {
    /// The gate is open, or only closed because other nodes are silent.
    Allowed,
    /// The node would exit, because ZooKeeper refuses connections.
    NeedsZookeeper,
    /// The controllers might have outdated metadata after a rollback, or have lost their metadata.
    NeedsPerson,
    /// The answer has the reason.
    Refused,
}

#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub struct Report {
    /// `None` unless a gate that stops nodes is open.
    pub interrupted: Option<InterruptedTopics>,
    /// The nodes that restart together. Only with `--at-once`, if the gate is open for the whole cluster.
    pub rounds: Option<Vec<Vec<Subject>>>,
    /// The nodes that may restart now. Empty unless a gate is open.
    pub next: Vec<Subject>,
    /// All nodes of a rolling restart, also if its gate is closed. Empty without `-o next`, or if the order is unknown.
    pub queue: Queue,
    pub comparisons: Vec<comparison::Comparison>,
    /// `None` unless the question is `plan`.
    pub roadmap: Option<Roadmap>,
    pub phase: Phase,
    pub question: Question,
    pub connection: Connection,
    /// `None` for health, and if the stage is unknown.
    pub stage: Option<StageStatus>,
    /// Whether the cluster can roll back to ZooKeeper. `None` if unknown, or before the migration.
    pub rollback: Option<Rollback>,
    /// `None` if unknown, and outside a migration.
    pub metadata_state: Option<metadata_state::MetadataState>,
    /// `None` if unknown.
    pub upgrade_limit: Option<UpgradeLimit>,
    /// The verdict of every stage that was evaluated.
    pub stages: Vec<(&'static str, Verdict)>,
    /// Set if only one node was evaluated.
    pub only: Option<Subject>,
    /// For `status`, complete means that there is no problem. For a gate, it means open.
    pub verdict: Verdict,
    pub reach: Reach,
    /// Set by `status` with `--server-properties`, after everything else has been decided.
    pub server_log: Option<ServerLog>,
    /// Whether the verdict is unknown because of missing permissions or rejected credentials.
    pub access_denied: bool,
    /// Whether the verdict stays unknown until the command gets another flag.
    pub lacks_flag: bool,
    /// Whether the verdict of a gate stays unknown, because only a person can rule out its doubts.
    pub needs_person: bool,
    /// How long the soak period keeps the gate closed at least.
    pub opens_in: Option<Duration>,
    /// The value of `--soak-receipt` for the gates on other hosts.
    pub soak_receipt: Option<String>,
    /// Whether the verdict stays unknown, because a response is above a size limit.
    pub is_too_large: bool,
    pub summary: Summary,
    /// The problems that block the next step come first, and then the others by severity.
    pub problems: Vec<Problem>,
    /// What clients lose. `None` unless the question includes the health of the cluster.
    pub impact: Option<Impact>,
    /// Set by `status --outages-only`.
    pub alerts_only_outages: bool,
    pub nodes: Vec<NodeStatus>,
    /// Worst first, then in the order of the checks.
    pub findings: Vec<Finding>,
    /// `None` if the nodes are unknown.
    pub progress: Option<Progress>,
    /// The highest lag of a voter in records, as reported by the live leader.
    pub voters_lag_max: Option<u64>,
    /// The end of the committed metadata log, as reported by the live leader.
    pub high_watermark: Option<i64>,
    /// Voters that don't keep up, with their lag in records.
    pub lagging: Vec<(NodeId, u64)>,
    /// Whether any node responded in the last probe.
    pub any_response: bool,
    /// Latencies in the last probe, slowest first.
    pub latencies: Vec<NodeLatency>,
    /// The number of metadata records that each KRaft broker has not applied yet.
    pub metadata_lag: Vec<(NodeId, u64)>,
    /// Only `gate restart` with the file of a node sets this.
    pub unattended_start: Option<UnattendedStart>,
    pub assumptions: Vec<Assumption>,
    /// The values of `--accept` without which the answer would be another.
    pub accepted: Vec<Waiver>,
    pub warnings: Vec<Warning>,
    pub actions: Vec<Action>,
    /// The name of the cluster in the config file.
    pub cluster_name: Option<String>,
    /// `None` if unknown or if brokers report different ids.
    pub cluster_id: Option<String>,
    /// The releases of the nodes, derived from the API versions that they support.
    pub kafka_versions: Vec<String>,
    /// Whether the login of kraft-check is known to be too weak for the commands in the advice.
    pub needs_administrator: bool,
    pub began: Timestamp,
    pub ended: Timestamp,
    /// When the snapshot was recorded. `None` for a live cluster.
    pub recorded: Option<Timestamp>,
    /// Set by `kraft-check wait`.
    pub wait: Option<WaitSummary>,
}

/// What the log of a node says about its latest start.
#[derive(Debug, Clone)]
pub struct ServerLog {
    /// `None` if no log was found, and `-` for standard input.
    pub path: Option<String>,
    /// Whether the node has no process, and kraft-check has chosen a file that an error of the JVM might not reach.
    pub may_lack_a_start: bool,
    pub start: Result<LatestStart, UnreadLog>,
}

#[derive(Debug, Clone)]
pub struct UnreadLog {
    /// A clause that says why the latest start is unknown.
    pub reason: String,
    /// The end of a log in an unknown layout.
    pub last_lines: Vec<Quote>,
}

impl From<String> for UnreadLog {
    fn from(reason: String) -> Self {
        Self {
            reason,
            last_lines: Vec::new(),
        }
    }
}

impl ServerLog {
    /// What a sentence calls the log with this path.
    pub(crate) fn name(path: &str) -> &str {
        if path == "-" { "standard input" } else { path }
    }

    pub(crate) fn has_error(&self) -> bool {
        self.start
            .as_ref()
            .is_ok_and(|it| it.error.is_some() || it.previous_error.is_some())
    }
}

/// How much of a restart a gate has tried.
#[derive(Debug, Clone, Default)]
pub struct Reach {
    /// `None` without `--server-properties`.
    pub file: Option<TriedFile>,
    /// The requirements that only the file on the host of the node can show. Each text follows `Not checked:`.
    pub not_tried: Vec<String>,
    /// What wasn't tried either, but needs no proof, because it isn't new in the step.
    pub background: Vec<String>,
}

#[derive(Debug, Clone, Serialize)]
pub struct TriedFile {
    pub path: String,
    /// Whether no flaw was found. `None` if the file couldn't be tried.
    pub fits: Option<bool>,
    /// The image for which the variables were read. `None` for a properties file.
    pub image: Option<Image>,
    /// What kraft-check has changed in the file. `None` without `-o properties`.
    pub changes: Option<Vec<Difference>>,
    #[serde(skip)]
    pub readiness: Readiness,
    /// The parts that the checks have covered.
    #[serde(skip)]
    pub checked: &'static str,
    /// The process of the node. `None` unless this host shows it.
    pub pid: Option<u32>,
    /// The service in systemd that has this process. `None` unless `--restart-command` stops it.
    pub service: Option<Service>,
}

/// The topics that clients can't use while the nodes of an open gate are down.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize)]
pub struct InterruptedTopics {
    pub offline: Vec<String>,
    /// The topics for which writes with `acks=all` fail.
    pub read_only: Vec<String>,
    /// False if a warning names something that wasn't read.
    #[serde(rename = "complete")]
    pub is_complete: bool,
}

impl InterruptedTopics {
    pub(crate) fn of(interruptions: &Interruptions<'_>) -> Self {
        Self {
            offline: interruptions.offline.iter().map(ToString::to_string).collect(),
            read_only: interruptions.read_only.iter().map(ToString::to_string).collect(),
            is_complete: interruptions.unread.is_none(),
        }
    }
}

impl Report {
    /// Names the cluster in the first line, also in events and for hooks.
    pub fn begin_with(&mut self, cluster: Option<&str>) {
        let is_simulated = self
            .cluster_id
            .as_ref()
            .is_some_and(|id| id.starts_with(SIMULATED_ID_PREFIX));
        self.summary.cluster = cluster
            .or(is_simulated.then_some(SIMULATED_NAME))
            .map(ToOwned::to_owned);
    }

    /// The words are a stable API.
    pub fn verdict_word(&self) -> &'static str {
        match (self.question.kind, self.verdict) {
            (QuestionKind::Gate(_), Verdict::Complete) => "open",
            (QuestionKind::Status | QuestionKind::Plan, Verdict::Complete) => "ok",
            (QuestionKind::Status | QuestionKind::Plan, Verdict::NotYet) => "problem",
            (_, verdict) => verdict.word(),
        }
    }

    pub fn is_status(&self) -> bool {
        self.question.kind == QuestionKind::Status
    }

    pub fn is_open_gate(&self) -> bool {
        matches!(self.question.kind, QuestionKind::Gate(_)) && self.verdict == Verdict::Complete
    }

    /// The assumptions that a text states. A routine assumption only explains the table of nodes, so it needs that
    /// table.
    pub(crate) fn stated_assumptions(&self, has_table: bool) -> impl Iterator<Item = &Assumption> {
        self.assumptions
            .iter()
            .filter(move |it| self.any_response && (has_table || !it.is_routine))
    }

    /// The problems that a person must fix.
    pub fn faults(&self) -> impl Iterator<Item = &Problem> {
        self.problems.iter().filter(|problem| problem.is_fault())
    }

    /// The gate that prints the steps, if this only answers whether a stage is complete.
    pub(crate) fn gate_with_steps(&self) -> Option<&Question> {
        let QuestionKind::Stage(stage) = self.question.kind else {
            return None;
        };
        let gate = self.actions.first()?.only_if.as_ref()?;
        (gate.kind == QuestionKind::Gate(stage) && self.faults().next().is_none()).then_some(gate)
    }

    /// The stage's id, or `health`.
    pub fn subject_id(&self) -> &'static str {
        match self.question.kind {
            QuestionKind::Stage(id) => id,
            _ => self.stage.map_or("health", |stage| stage.id),
        }
    }
}
