//! What a command checks: a stage, a gate, the cluster's health, or a stage and health, for all nodes or for one.

mod arguments;
mod rolling;
mod unattended;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use crate::cli::args::{ProbeArgs, StepArgs};
use crate::cli::config::{self, CliError, usage_error};
use crate::cli::usage::Usage;
use crate::cli::values::Selector;
use crate::cli::waiting::WaitArgs;
use crate::commands::goal::rolling::RollingRestart;
use crate::commands::goal::unattended::Unattended;
use crate::commands::observe::recorded;
use crate::commands::server_file::ServerFile;
use crate::commands::soak::{self, RequiredSoak};
use crate::engine::addendum::Addendum;
use crate::engine::gate::{Arguments, Gate, Parameter};
use crate::facts::life::require_reached;
use crate::facts::subject::{Subject, list};
use crate::facts::view::ClusterView;
use crate::framework::step::Stage;
use crate::kafka::server_properties::ServerProperties;
use crate::probe::pool::ConnectionPool;
use crate::probe::snapshot::{Depth, Error, Expected, Incarnation, NodeId, NodeKind, Snapshot};
use crate::probe::zookeeper::ConnectString;
use crate::probe::{ContentPlan, Plan};
use crate::questions::health::cluster::{health, health_with};
use crate::questions::health::node::node_health;
use crate::questions::health::restarted::{RESTARTED_CHECKS, former_processes};
use crate::questions::migration::complete::{Options, can_precede_migration, evaluate_with};
use crate::questions::migration::gates::needs_health;
use crate::questions::migration::stages::STAGES;
use crate::questions::restart::restart_in_rounds;
use crate::questions::since::{changes, other_cluster};
use crate::questions::{GATES, ask_with, content_for_gate, rolling_restart};
use crate::report::settings::{Origin, Settings};
use crate::report::{Report, Verdict, exit};
use crate::rules::health::HEALTH;
use crate::rules::migration::formatted_disks::brokers_with_old_disks;
use crate::rules::restarts::process::brokers_in_rack;

#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "the flags are independent")]
pub struct Goal {
    question: Question,
    /// The nodes that the question is limited to. Only [`Parameter::Nodes`] allows several.
    only: Vec<Selector>,
    /// `--health` for a gate or a single node, whose own checks don't cover the whole cluster.
    with_health: bool,
    /// The required soak period. It only applies before the migration is finalized.
    soak: Option<RequiredSoak>,
    /// The snapshot in `--since`.
    since: Option<Arc<Snapshot>>,
    file: Option<ServerFile>,
    rolling: Option<RollingRestart>,
    unattended: Unattended,
    needs_next: bool,
    controllers_stopped: bool,
    without_interruption: bool,
    /// The name of the cluster, if the config file has several.
    cluster: Option<String>,
}

#[derive(Debug, Clone)]
enum Question {
    /// Whether the stage is complete.
    Stage {
        stage: &'static Stage,
        with_health: bool,
    },
    Health,
    /// Whether the cluster is healthy, and the nodes in `--restarted-since` run new processes.
    HealthAfterRestart,
    /// The plan of an everyday restart, with up to this many brokers in a round.
    Rounds(usize),
    /// Whether the next step may be taken. The nodes are added to the arguments once a snapshot has identified them.
    Gate(&'static Gate, Arguments),
}

impl Goal {
    fn about(question: Question) -> Self {
        Self {
            question,
            only: Vec::new(),
            with_health: false,
            soak: None,
            since: None,
            file: None,
            rolling: None,
            unattended: Unattended::default(),
            needs_next: false,
            controllers_stopped: false,
            without_interruption: false,
            cluster: None,
        }
    }

    pub fn stage(stage: &'static Stage, with_health: bool) -> Self {
        Self::about(Question::Stage { stage, with_health })
    }

    pub(crate) fn gate(
        name: &str,
        step: &StepArgs,
        probe: &ProbeArgs,
        restarted_since: Option<&Path>,
        settings: &Settings,
    ) -> Result<Self, CliError> {
        let gate = GATES.iter().find(|gate| gate.name() == name);
        let gate = gate.ok_or_else(|| usage_error(format!("unknown gate '{name}'")))?;
        if step.unattended.any_order && probe.at_once > 1 && *settings.origin("at-once") == Origin::Flag {
            return Err(Usage::misplaced("any-order", "means one node at a time, so leave out --at-once").into());
        }
        let rolling = RollingRestart::read(gate, restarted_since, step, probe)?;
        let gate = if rolling.is_some() {
            &rolling_restart::GATE
        } else {
            gate
        };
        let (arguments, mut nodes) = arguments::of_gate(gate, step)?;
        let file = ServerFile::read(gate, step, arguments::only_id(&arguments, &nodes))?;
        if file.is_some() && probe.from.is_some() {
            return Err(Usage::invalid("from", "--server-properties needs a live cluster").into());
        }
        // The gate is about all controllers, so the node only says whose file it is.
        nodes.retain(|_| file.is_none() || !gate.starts_controllers);
        let goal = Self::of_gate(gate, arguments).only_or_rounds(&nodes, probe.at_once)?;
        if step.without_interruption && !goal.names_stop() && !step.needs_next {
            return Err(arguments::without_node());
        }
        let since = recorded(step.since.as_deref())?;
        let StepArgs {
            needs_next,
            controllers_stopped,
            without_interruption,
            ..
        } = *step;
        let soak = soak::required(probe, step.since.as_deref().zip(since.as_ref()), settings)?;
        let goal = goal.after(soak.unwrap_or_else(|| RequiredSoak::missing(settings)));
        Ok(Self {
            since: since.map(Arc::new),
            file,
            rolling,
            unattended: Unattended::read(&step.unattended)?,
            needs_next,
            controllers_stopped,
            without_interruption,
            ..goal
        })
    }

    pub fn of_gate(gate: &'static Gate, arguments: Arguments) -> Self {
        Self::about(Question::Gate(gate, arguments))
    }

    pub fn healthy() -> Self {
        Self::about(Question::Health)
    }

    /// The goal of `wait`, and the processes that must end according to `--restarted-since`.
    pub(crate) fn of_wait(
        args: &WaitArgs,
        settings: &Settings,
    ) -> Result<(Self, BTreeMap<NodeId, Incarnation>), CliError> {
        let WaitArgs {
            goal,
            step,
            probe,
            health: with_health,
            flags,
        } = args;
        let goal = match (goal.strip_prefix("gate:"), &flags.restarted_since) {
            (Some(name), start) => Self {
                with_health: *with_health,
                ..Self::gate(name, step, probe, start.as_deref(), settings)?
            },
            (None, None) => {
                let question = if goal == HEALTH {
                    Self {
                        with_health: *with_health,
                        ..Self::healthy()
                    }
                } else {
                    Self::stage(config::stage(goal)?, *with_health)
                };
                question.only(&arguments::without_gate(step)?)?
            }
            (None, Some(file)) => {
                let nodes = arguments::without_gate(step)?;
                if goal != HEALTH || nodes.is_empty() {
                    return Err(without_restart());
                }
                return Self::after_restart(nodes, &config::recording("--restarted-since", file, Depth::Stage)?);
            }
        };
        Ok((goal, BTreeMap::new()))
    }

    pub(super) fn has_file(&self) -> bool {
        self.file.is_some()
    }

    /// Such a gate is about the whole quorum, until a file limits it to one controller.
    pub(super) fn starts_controllers(&self) -> bool {
        matches!(self.question, Question::Gate(gate, _) if gate.starts_controllers)
    }

    /// Adds the file in `--server-properties` to the snapshot, and returns the file that was tried.
    pub(super) async fn try_file(
        &self,
        snapshot: &mut Snapshot,
        pool: &Arc<ConnectionPool>,
        plan: &Plan,
    ) -> Result<Option<ServerProperties>, CliError> {
        let (Some(file), Question::Gate(gate, arguments)) = (&self.file, &self.question) else {
            return Ok(None);
        };
        let arguments = Arguments {
            nodes: self.nodes(snapshot)?,
            ..arguments.clone()
        };
        Box::pin(file.add_to(
            snapshot,
            arguments.nodes.first().copied(),
            Some((gate, &arguments)),
            pool,
            plan,
        ))
        .await
        .map(Some)
    }

    /// Writes the file of `-o properties`, if the gate is open.
    pub(super) fn write_file(&self, tried: Option<&ServerProperties>, report: &Report) -> Result<(), CliError> {
        self.file
            .as_ref()
            .zip(tried)
            .map_or(Ok(()), |(file, tried)| file.write_if_open(tried, report))
    }

    /// Adds the decisions of the operator, which no snapshot contains.
    pub(crate) fn declare(&self, expected: &mut Expected) {
        expected.controllers_stopped = self.controllers_stopped;
        expected.without_interruption = self.without_interruption;
        expected.needs_next = self.needs_next;
        expected.old_disks = self.since.as_deref().and_then(brokers_with_old_disks);
        self.unattended.declare(expected);
    }

    /// With `--at-once` and without a node, `gate restart` plans the restart of all nodes.
    fn only_or_rounds(self, only: &[Selector], at_once: u16) -> Result<Self, CliError> {
        if only.is_empty() && at_once > 1 && self.is_restart() {
            return Ok(Self {
                question: Question::Rounds(at_once.into()),
                ..self
            });
        }
        self.only(only)
    }

    fn is_restart(&self) -> bool {
        matches!(
            self.question,
            Question::Gate(
                Gate {
                    parameter: Parameter::Nodes,
                    ..
                },
                _
            )
        )
    }

    /// Limits the question to one node, or that of a restart to some.
    pub fn only(self, only: &[Selector]) -> Result<Self, CliError> {
        let is_restart = self.is_restart();
        match only {
            [] if is_restart => Err(Usage::NeedsNode {
                gate: "restart".to_owned(),
            }
            .into()),
            [_, _, ..] | [Selector::Rack(_)] if !is_restart => {
                Err(usage_error("name one node. Only gate restart takes several".to_owned()))
            }
            [Selector::Node(node)] => self.require_checks(*node).map(|()| Self {
                only: only.to_vec(),
                ..self
            }),
            _ => Ok(Self {
                only: only.to_vec(),
                ..self
            }),
        }
    }

    /// `--restarted-since`: the cluster must be healthy, and these nodes must run other processes than the returned
    /// ones.
    fn after_restart(
        only: Vec<Selector>,
        before: &Snapshot,
    ) -> Result<(Self, BTreeMap<NodeId, Incarnation>), CliError> {
        let nodes = Self {
            only,
            ..Self::healthy()
        }
        .nodes(before)?;
        let former = former_processes(&nodes, before).map_err(|reason| {
            CliError::from(Usage::invalid(
                "restarted-since",
                format!("this snapshot can't prove a restart, because {reason}"),
            ))
        })?;
        Ok((Self::about(Question::HealthAfterRestart), former))
    }

    /// For the health of one node, only this node is probed. `None` unless a single address can be its own.
    pub(crate) fn plan_of_node(&self, plan: &Plan) -> Option<Plan> {
        match self.only.as_slice() {
            _ if !self.is_health() || self.with_health => None,
            [Selector::Id(id)] => plan.of_node(None, *id),
            [Selector::Node(Subject::Broker(id))] => plan.of_node(Some(NodeKind::Broker), *id),
            [Selector::Node(Subject::Controller(id))] => plan.of_node(Some(NodeKind::Controller), *id),
            _ => None,
        }
    }

    fn is_health(&self) -> bool {
        matches!(self.question, Question::Health | Question::HealthAfterRestart)
    }

    /// Keeps the gate of the last stage closed until the soak period has ended.
    fn after(self, soak: RequiredSoak) -> Self {
        let is_last = self.is_gate()
            && self
                .heading()
                .zip(STAGES.last())
                .is_some_and(|(it, last)| it.id == last.id);
        Self {
            soak: is_last.then_some(soak),
            ..self
        }
    }

    /// Every answer begins with the name of the cluster, if the config file has several.
    pub(crate) fn named(self, settings: &Settings) -> Self {
        Self {
            cluster: settings.label().map(ToOwned::to_owned),
            ..self
        }
    }

    /// The stage that the question is about. It is `None` for health, and for gates that lead to no stage.
    fn heading(&self) -> Option<&'static Stage> {
        match &self.question {
            Question::Stage { stage, .. } => Some(stage),
            Question::Health | Question::HealthAfterRestart | Question::Rounds(_) => None,
            Question::Gate(gate, _) => gate.stage,
        }
    }

    pub(crate) fn is_gate(&self) -> bool {
        matches!(self.question, Question::Gate(..) | Question::Rounds(_))
    }

    /// Whether somebody stops a node if the answer is yes, or has just done so.
    pub(crate) fn is_about_stop(&self) -> bool {
        self.names_stop() || matches!(self.question, Question::Gate(gate, _) if gate.is_rolling())
    }

    /// Whether the question says which nodes stop, or have just stopped.
    fn names_stop(&self) -> bool {
        match &self.question {
            Question::Gate(_, arguments) => arguments.member.is_some() || !self.only.is_empty(),
            Question::HealthAfterRestart | Question::Rounds(_) => true,
            Question::Stage { .. } | Question::Health => false,
        }
    }

    /// Adds what this question reads of the nodes to `plan`.
    pub fn plan(&self, plan: &Plan) -> Plan {
        let interruptions = self.is_about_stop();
        Plan {
            interruptions,
            all_settings: interruptions || self.is_gate(),
            topic_ids: self.is_gate(),
            leaving: self.leaving_broker(),
            starts_controllers: self.starts_controllers(),
            ..plan.clone()
        }
    }

    pub fn content(&self) -> ContentPlan {
        let of_since = if self.since.is_some() {
            ContentPlan::Always
        } else {
            ContentPlan::Never
        };
        match &self.question {
            Question::Gate(gate, _) => {
                let of_file = self.file.as_ref().map_or(ContentPlan::Never, ServerFile::content_plan);
                gate.content().max(of_since).max(of_file)
            }
            Question::Stage {
                stage,
                with_health: true,
            } if can_precede_migration(stage) => ContentPlan::BeforeMigration,
            _ => of_since,
        }
    }

    /// What a gate must read beyond this snapshot, because of what the starts in the question change.
    pub(super) fn missing_content(&self, snapshot: &mut Snapshot) -> ContentPlan {
        let (Question::Gate(gate, arguments), Ok(nodes)) = (&self.question, self.nodes(snapshot)) else {
            return ContentPlan::Never;
        };
        let arguments = Arguments {
            nodes,
            ..arguments.clone()
        };
        let find = |snapshot: &Snapshot| {
            let with_start = self.rolling.as_ref().and_then(|rolling| rolling.apply(snapshot).ok());
            content_for_gate(gate, &arguments, with_start.as_ref().unwrap_or(snapshot))
        };
        match &self.file {
            Some(file) => file.with_lines(snapshot, find),
            None => find(snapshot),
        }
    }

    pub(super) fn zookeeper_of_file(&self) -> Option<ConnectString> {
        self.file.as_ref()?.zookeeper()
    }

    /// Returns the broker that the step removes. A controller that leaves can also be a broker.
    pub(crate) fn leaving_broker(&self) -> Option<NodeId> {
        let Question::Gate(gate, arguments) = &self.question else {
            return None;
        };
        let removes_broker = gate.for_combined_node.unwrap_or(gate).parameter == Parameter::Broker;
        let member = arguments.member.as_ref()?;
        removes_broker.then_some(member.id)
    }

    pub(crate) fn is_membership(&self) -> bool {
        matches!(self.question, Question::Gate(_, Arguments { member: Some(_), .. }))
    }

    pub(crate) fn depth(&self) -> Depth {
        match &self.question {
            Question::Stage {
                stage,
                with_health: false,
            } if stage.milestone.is_some() => Depth::Stage,
            Question::Stage { .. } | Question::Health | Question::HealthAfterRestart | Question::Rounds(_) => {
                Depth::Health
            }
            Question::Gate(gate, _) => gate.depth,
        }
    }

    /// Whether a cheaper probe can decide: while another node has its turn, health doesn't matter. Otherwise, each node
    /// of a rolling restart would read all topics again and again.
    pub(crate) fn begins_with_turn(&self) -> bool {
        self.is_gate() && self.heading().is_some() && !self.only.is_empty() && !self.with_health
    }

    /// Whether the answer of [`Goal::judge`] also depends on the cluster's health.
    pub(crate) fn needs_health(&self, snapshot: &Snapshot) -> Result<bool, CliError> {
        let nodes = self.nodes(snapshot)?;
        Ok(self
            .heading()
            .zip(nodes.first())
            .is_none_or(|(stage, node)| needs_health(stage, *node, snapshot)))
    }

    /// Answers the question for a snapshot. Fails with exit code 64 if the question doesn't apply to the named node.
    pub(crate) fn judge(&self, whole: &Snapshot) -> Result<Report, CliError> {
        let with_start = self.rolling.as_ref().map(|rolling| rolling.apply(whole)).transpose()?;
        let whole = with_start.as_ref().unwrap_or(whole);
        let snapshot = &*whole.without_ignored_topics();
        let nodes = self.nodes(snapshot)?;
        let only = nodes.first().copied();
        let addendum = addendum(self.soak.as_ref(), self.since.as_deref(), whole)?;
        let addendum = self.unattended.add_to(addendum, whole)?;
        let report = match &self.question {
            &Question::Stage { stage, with_health } => evaluate_with(stage, Options { only, with_health }, snapshot),
            Question::Health => only.map_or_else(|| health(snapshot), |node| node_health(node, snapshot)),
            Question::HealthAfterRestart => health_with(RESTARTED_CHECKS, Addendum::default(), snapshot),
            Question::Rounds(at_once) => restart_in_rounds(*at_once, addendum.clone(), snapshot)
                .map_err(|failure| unreadable("--at-once: can't plan the rounds", &failure.error))?,
            Question::Gate(gate, arguments) => ask_with(
                gate,
                &Arguments {
                    nodes,
                    ..arguments.clone()
                },
                addendum.clone(),
                snapshot,
            ),
        };
        let health = (self.with_health && report.verdict.is_yes()).then(|| health_with(&[], addendum, snapshot));
        let mut report = health
            .filter(|health| health.verdict != Verdict::Complete)
            .unwrap_or(report);
        report.begin_with(self.cluster.as_deref());
        Ok(report)
    }

    fn nodes(&self, snapshot: &Snapshot) -> Result<Vec<Subject>, CliError> {
        let mut nodes = Vec::new();
        for selector in &self.only {
            match selector {
                Selector::Node(node) => nodes.push(*node),
                Selector::Id(id) => nodes.push(self.find(*id, snapshot)?),
                Selector::Rack(rack) => nodes.extend(rack_members(rack, snapshot)?),
            }
        }
        Ok(nodes)
    }

    fn find(&self, id: NodeId, snapshot: &Snapshot) -> Result<Subject, CliError> {
        let broker = Subject::Broker(id);
        let controller = Subject::Controller(id);
        let (is_broker, is_controller) = snapshot.probes.last().map_or((false, false), |probe| {
            let view = ClusterView::new(snapshot, probe);
            (view.known_brokers.contains(&id), view.known_controllers.contains(&id))
        });
        let node = match (is_broker, is_controller) {
            // A combined node has the same answer in both roles, but a stage can be about only one of them.
            (true, true) if !self.has_checks(broker) => controller,
            (true, _) => broker,
            // The node might not have started yet.
            (false, false) if self.has_checks(broker) => broker,
            (false, _) => controller,
        };
        self.require_checks(node).map(|()| node)
    }

    fn has_checks(&self, node: Subject) -> bool {
        match &self.question {
            Question::Stage { stage, .. } => stage.checks.iter().any(|check| check.scope.includes(node)),
            Question::Health | Question::HealthAfterRestart | Question::Rounds(_) => node.id().is_some(),
            Question::Gate(gate, _) => gate.parameter.accepts_only(node),
        }
    }

    fn require_checks(&self, node: Subject) -> Result<(), CliError> {
        if self.has_checks(node) {
            return Ok(());
        }
        let nodes = if matches!(node, Subject::Broker(_)) {
            "brokers"
        } else {
            "controllers"
        };
        Err(usage_error(match self.question {
            Question::Gate(gate, _) if gate.parameter == Parameter::None => {
                format!("gate {} is about the whole cluster, so leave out the node", gate.name())
            }
            Question::Gate(gate, _) => format!("gate {} restarts no {nodes}, such as {node}", gate.name()),
            _ => {
                format!(
                    "{} has no checks for {nodes}, such as {node}",
                    self.heading().map_or(HEALTH, |stage| stage.id)
                )
            }
        }))
    }
}

/// What the soak period and the snapshot in `--since` add to an answer.
pub(super) fn addendum(
    soak: Option<&RequiredSoak>,
    since: Option<&Snapshot>,
    current: &Snapshot,
) -> Result<Addendum, CliError> {
    let of_soak = soak.map(|soak| soak.addendum(current)).transpose()?.unwrap_or_default();
    let Some(recorded) = since else { return Ok(of_soak) };
    match other_cluster(recorded, current) {
        Some(id) => Err(CliError::from(Usage::invalid(
            "since",
            format!("this is a snapshot of another cluster, {id}"),
        ))),
        None => Ok(of_soak.and(changes(recorded, current))),
    }
}

/// Returns the brokers of the rack. The list is empty if no broker responds, so that the answer can name that cause.
fn rack_members(rack: &str, snapshot: &Snapshot) -> Result<Vec<Subject>, CliError> {
    let Some(view) = snapshot.probes.last().map(|probe| ClusterView::new(snapshot, probe)) else {
        return Ok(Vec::new());
    };
    let cause = format!("rack/{rack}: can't read broker.rack");
    let brokers = brokers_in_rack(&view, rack).map_err(|failure| unreadable(&cause, &failure.error))?;
    if !brokers.is_empty() || !view.any_response() {
        return Ok(brokers);
    }
    let message = format!("no running broker has broker.rack={rack}");
    let brokers = view.known_brokers.iter().copied().map(Subject::Broker);
    let silent: Vec<Subject> = brokers.filter(|broker| view.node(*broker).is_err()).collect();
    for broker in &silent {
        require_reached(&view, *broker).map_err(|failure| unreadable(&cause, &failure.error))?;
    }
    match silent.as_slice() {
        [] => Err(usage_error(message)),
        down => Err(CliError::new(
            &exit::UNKNOWN,
            format!("{message}. Start {} first", list(down)),
        )),
    }
}

fn unreadable(what: &str, error: &Error) -> CliError {
    let exit = if error.kind.is_access_denied() {
        &exit::DENIED
    } else {
        &exit::UNKNOWN
    };
    CliError::new(exit, format!("{what}: {}", error.message))
}

fn without_restart() -> CliError {
    Usage::misplaced(
        "restarted-since",
        "needs health with a node, such as health 2, or gate restart",
    )
    .into()
}
