//! What a command checks: a stage, a gate, the cluster's health, or a stage and health, for all nodes or for one.

use std::collections::BTreeMap;

use crate::checks::health::HEALTH;
use crate::checks::step::Stage;
use crate::cli::config::{self, CliError, usage_error};
use crate::cli::values::Selector;
use crate::commands::pause::Pause;
use crate::kafka::TargetRelease;
use crate::probe::Plan;
use crate::probe::snapshot::{Depth, Incarnation, NodeId, NodeKind, Snapshot};
use crate::questions::health::node::health_of;
use crate::questions::health::restarted::{RESTARTED, former_processes};
use crate::questions::migration::complete::evaluate_tables;
use crate::questions::migration::gates::needs_health;
use crate::questions::migration::stages::STAGES;
use crate::questions::{Answer, GATES, Gate};
use crate::report::settings::Settings;
use crate::report::{Report, Verdict, exit};
use crate::signals::process::brokers_in_rack;
use crate::signals::subject::{Member, Subject};
use crate::signals::view::ClusterView;

#[derive(Debug, Clone)]
pub struct Goal {
    question: Question,
    /// Several nodes only for [`Answer::Nodes`].
    only: Vec<Selector>,
    /// `--health` for a gate or a single node, whose own checks don't cover the whole cluster.
    with_health: bool,
    /// Only before the migration is finalized.
    pause: Option<Pause>,
    /// The name of the cluster, if the config file has several.
    cluster: Option<String>,
}

#[derive(Debug, Clone)]
enum Question {
    /// Whether these stages are complete. The first one determines the heading of the report.
    Complete(Vec<&'static Stage>),
    /// Whether the next step may be taken, with the release or the controller that it is about.
    Gate(&'static Gate, Option<TargetRelease>, Option<Member>),
}

impl Goal {
    fn about(question: Question) -> Self {
        Self { question, only: Vec::new(), with_health: false, pause: None, cluster: None }
    }

    /// With `health`, the cluster must also be healthy.
    pub fn stage(stage: &'static Stage, health: bool) -> Self {
        let stages = [stage].into_iter().chain(health.then_some(&HEALTH)).collect();
        Self::about(Question::Complete(stages))
    }

    /// The name of a stage, or of another gate. `to` belongs to `upgrade`, and `member` to the gates for controllers.
    pub(crate) fn gate(name: &str, to: Option<TargetRelease>, member: Option<&Member>) -> Result<Self, CliError> {
        let question = GATES.into_iter().find(|question| question.name() == name);
        let question = question.ok_or_else(|| usage_error(format!("unknown stage '{name}'")))?;
        let problem = match (question.answer, to, member) {
            (Answer::Controller(_), _, None) => format!("gate {name} needs the controller, such as 3004@HOST:PORT"),
            (Answer::Broker(_), _, None) => format!("gate {name} needs the id of the broker, such as 4"),
            (Answer::Release(_), None, None) => format!("gate {name} needs the new release, such as --to 4.4"),
            (Answer::Controller(_) | Answer::Broker(_), None, Some(_))
            | (Answer::Release(_), Some(_), None)
            | (_, None, None) => {
                return Ok(Self::about(Question::Gate(question, to, member.cloned())));
            }
            (Answer::Controller(_) | Answer::Broker(_), Some(_), _) | (_, Some(_), None) => {
                "--to is only for gate upgrade".to_owned()
            }
            (_, _, Some(member)) if question.only.is_some() => format!("gate {name} needs --only {}", member.id),
            (_, _, Some(member)) => format!("{}: gate {name} isn't about one node", member.id),
        };
        Err(usage_error(problem))
    }

    pub fn healthy() -> Self {
        Self::about(Question::Complete(vec![&HEALTH]))
    }

    /// The goal of `wait`: a stage, `health`, or `gate:` with the name of a gate.
    pub(crate) fn parse(
        goal: &str,
        to: Option<TargetRelease>,
        member: Option<&Member>,
        health: bool,
    ) -> Result<Self, CliError> {
        match goal.strip_prefix("gate:") {
            Some(name) => Ok(Self { with_health: health, ..Self::gate(name, to, member)? }),
            None if member.is_some() => Err(usage_error(format!("{goal} isn't about one controller"))),
            None if to.is_some() => Err(usage_error("--to is only for gate:upgrade".to_owned())),
            None if goal == HEALTH.id => Ok(Self { with_health: health, ..Self::healthy() }),
            None => Ok(Self::stage(config::stage(goal)?, health)),
        }
    }

    /// Limits the question to one node, or that of a restart to some.
    pub(crate) fn only(self, only: &[Selector]) -> Result<Self, CliError> {
        let is_restart = matches!(self.question, Question::Gate(Gate { answer: Answer::Nodes(_), .. }, ..));
        match only {
            [] if is_restart => Err(usage_error(
                "gate restart needs the node, such as --only broker/7 or --only controller/3001".to_owned(),
            )),
            [_, _, ..] | [Selector::Rack(_)] if !is_restart => Err(usage_error("--only: name one node".to_owned())),
            [Selector::Node(node)] => self.require_checks(*node).map(|()| Self { only: only.to_vec(), ..self }),
            _ => Ok(Self { only: only.to_vec(), ..self }),
        }
    }

    /// `--restarted-since`: the cluster must be healthy, and these nodes must run other processes than the returned ones.
    pub(crate) fn after_restart(
        self,
        only: &[Selector],
        before: &Snapshot,
    ) -> Result<(Self, BTreeMap<NodeId, Incarnation>), CliError> {
        if !self.is_health() || only.is_empty() {
            return Err(usage_error("--restarted-since needs wait health with --only NODE".to_owned()));
        }
        let nodes = Self { only: only.to_vec(), ..self }.nodes(before)?;
        let former = former_processes(&nodes, before).map_err(|reason| {
            usage_error(format!("--restarted-since: this snapshot can't prove a restart, because {reason}"))
        })?;
        Ok((Self::about(Question::Complete(vec![&HEALTH, &RESTARTED])), former))
    }

    pub(crate) fn allow_without_interruption(&self, is_given: bool) -> Result<(), CliError> {
        if is_given && !(self.is_gate() && self.is_about_stop()) {
            return Err(usage_error(
                "--without-interruption needs a gate for a node, such as gate restart --only 2".to_owned(),
            ));
        }
        Ok(())
    }

    /// For the health of one node, only this node is probed.
    pub(crate) fn plan_of_node(&self, plan: &Plan) -> Result<Option<Plan>, CliError> {
        let (kind, id) = match self.only.as_slice() {
            _ if !self.is_health() || self.with_health => return Ok(None),
            [Selector::Id(id)] => (None, *id),
            [Selector::Node(Subject::Broker(id))] => (Some(NodeKind::Broker), *id),
            [Selector::Node(Subject::Controller(id))] => (Some(NodeKind::Controller), *id),
            _ => return Ok(None),
        };
        let plan = plan.of_node(kind, id).ok_or_else(|| {
            let flag = if kind == Some(NodeKind::Controller) { "-C localhost:9093" } else { "-b localhost:9092" };
            usage_error(format!("--only: health needs the address of this node alone, such as {flag}"))
        })?;
        Ok(Some(plan))
    }

    fn is_health(&self) -> bool {
        self.heading().is_some_and(|stage| stage.id == HEALTH.id)
    }

    /// Keeps the gate of the last stage closed until the pause is over.
    pub(crate) fn after(self, pause: Option<Pause>) -> Self {
        let is_last = self.is_gate() && self.heading().zip(STAGES.last()).is_some_and(|(it, last)| it.id == last.id);
        Self { pause: pause.filter(|_| is_last), ..self }
    }

    /// Every answer begins with the name of the cluster, if the config file has several.
    pub(crate) fn named(self, settings: &Settings) -> Self {
        Self { cluster: settings.label().map(ToOwned::to_owned), ..self }
    }

    /// `None` for gates that lead to no stage.
    fn heading(&self) -> Option<&'static Stage> {
        match &self.question {
            Question::Complete(stages) => stages.first().copied(),
            Question::Gate(question, ..) => question.stage(),
        }
    }

    pub(crate) fn is_gate(&self) -> bool {
        !matches!(self.question, Question::Complete(_))
    }

    /// Whether somebody stops a node if the answer is yes, or has just done so.
    pub(crate) fn is_about_stop(&self) -> bool {
        match &self.question {
            Question::Gate(_, _, member) => member.is_some() || !self.only.is_empty(),
            Question::Complete(stages) => stages.iter().any(|stage| stage.id == RESTARTED.id),
        }
    }

    pub(crate) fn is_membership(&self) -> bool {
        matches!(self.question, Question::Gate(.., Some(_)))
    }

    pub(crate) fn depth(&self) -> Depth {
        match &self.question {
            Question::Complete(stages) if stages.iter().all(|stage| stage.step.is_some()) => Depth::Stage,
            Question::Complete(_) => Depth::Health,
            Question::Gate(question, ..) => question.depth,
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
        Ok(self.heading().zip(nodes.first()).is_none_or(|(stage, node)| needs_health(stage, *node, snapshot)))
    }

    /// Exit code 64 if `--only` doesn't select one node.
    pub(crate) fn judge(&self, snapshot: &Snapshot) -> Result<Report, CliError> {
        let snapshot = &*snapshot.without_ignored_topics();
        let nodes = self.nodes(snapshot)?;
        let only = nodes.first().copied();
        let report = match &self.question {
            Question::Complete(stages) => match only {
                Some(node) if self.is_health() => health_of(node, snapshot),
                _ => evaluate_tables(stages, only, snapshot),
            },
            Question::Gate(question, to, member) => match (question.answer, to, member) {
                (Answer::Cluster(answer), ..) => answer(only, snapshot),
                (Answer::Nodes(answer), ..) => answer(&nodes, snapshot),
                (Answer::Release(answer), Some(to), _) => answer(*to, only, snapshot),
                (Answer::Controller(answer), _, Some(member)) => answer(member, snapshot),
                (Answer::Broker(answer), _, Some(member)) => answer(member.id, snapshot),
                // `Goal::gate` refuses them.
                (Answer::Release(_), None, _) | (Answer::Controller(_) | Answer::Broker(_), _, None) => {
                    return Err(usage_error(format!("gate {} needs more arguments", question.name())));
                }
            },
        };
        let is_yes = matches!(report.verdict, Verdict::Complete | Verdict::Done);
        let health = (self.with_health && is_yes).then(|| evaluate_tables(&[&HEALTH], None, snapshot));
        let report = health.filter(|health| health.verdict != Verdict::Complete).unwrap_or(report);
        let mut report = if let Some(pause) = &self.pause { pause.enforce(report)? } else { report };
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
        let (broker, controller) = (Subject::Broker(id), Subject::Controller(id));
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
            Question::Complete(stages) => {
                stages.first().is_some_and(|stage| stage.checks.iter().any(|check| check.scope.includes(node)))
            }
            Question::Gate(question, ..) => question.only.is_some_and(|nodes| nodes.includes(node)),
        }
    }

    fn require_checks(&self, node: Subject) -> Result<(), CliError> {
        if self.has_checks(node) {
            return Ok(());
        }
        if let Question::Gate(question, ..) = self.question
            && question.stage().is_none()
            && question.only.is_none()
        {
            return Err(usage_error("--only: this gate isn't about the restart of single nodes".to_owned()));
        }
        let nodes = if matches!(node, Subject::Broker(_)) { "brokers" } else { "controllers" };
        let stage = self.heading().map_or("ZooKeeper", |stage| stage.id);
        Err(usage_error(if self.is_gate() {
            format!("--only: no {nodes} are restarted one by one on the way to {stage}, such as {node}")
        } else {
            format!("--only: {stage} has no checks for {nodes}, such as {node}")
        }))
    }
}

/// Empty if no broker responds, so that the answer can name that cause.
fn rack_members(rack: &str, snapshot: &Snapshot) -> Result<Vec<Subject>, CliError> {
    let Some(view) = snapshot.probes.last().map(|probe| ClusterView::new(snapshot, probe)) else {
        return Ok(Vec::new());
    };
    let brokers = brokers_in_rack(&view, rack).map_err(|failure| CliError {
        exit: if failure.error.kind.is_access_denied() { &exit::DENIED } else { &exit::UNKNOWN },
        message: format!("--only rack/{rack}: can't read broker.rack: {}", failure.error.message),
    })?;
    if brokers.is_empty() && view.any_response() {
        return Err(usage_error(format!("--only: no running broker has broker.rack={rack}")));
    }
    Ok(brokers)
}
