//! What an area of `questions/` defines to get a gate, and the arguments of a question to that gate.

use std::collections::BTreeSet;

use crate::engine::addendum::Addendum;
use crate::engine::changes::missing_content;
use crate::engine::check_result::{CheckResult, evaluate_subject};
use crate::engine::conclusion::ColdStart;
use crate::engine::evaluator::Evaluator;
use crate::facts::accepted::Accepted;
use crate::facts::change::Change;
use crate::facts::data::Data;
use crate::facts::outages::Outage;
use crate::facts::proposal::{Proposal, Stop};
use crate::facts::roles::roles;
use crate::facts::statements::to_pass_on;
use crate::facts::subject::{Member, Subject, dedup_nodes};
use crate::facts::values::BrokerMode;
use crate::facts::view::ClusterView;
use crate::framework::check::Check;
use crate::framework::config_change::ConfigChange;
use crate::framework::question::Question;
use crate::framework::scope::Scope;
use crate::framework::step::{Stage, Step};
use crate::kafka::TargetRelease;
use crate::kafka::server_properties::settings::Mode;
use crate::probe::ContentPlan;
use crate::probe::snapshot::{Depth, NodeId, Snapshot};
use crate::report::action::Action;
use crate::report::{UnattendedStart, Verdict};
use crate::rules::documentation;
use crate::rules::protective::protecting;
use crate::rules::restarts::turn::rounds::stopped_round;
use crate::rules::restarts::turn::{all_nodes, head};
use crate::text::template::{Details, fill};

/// Answers whether a step may be taken now. `engine/gate_answer.rs` does everything that the fields don't describe.
#[derive(Debug)]
pub struct Gate {
    /// The name for `explain` and MCP, such as `gate:restart`.
    pub id: &'static str,
    pub steps: Steps,
    /// What the operator must do. Only called if the gate is open.
    pub(crate) actions: fn(&GateQuery<'_>) -> Vec<Action>,
    /// What the operator must do if the gate is closed or done. Without it, the failed checks decide.
    pub(crate) other_actions: Option<fn(&GateQuery<'_>, Refusal<'_>) -> Vec<Action>>,
    pub parameter: Parameter,
    pub depth: Depth,
    /// The chapter of Kafka's documentation about the step.
    pub documentation: Option<&'static str>,
    /// What the answer shows, although no check reads it.
    pub shows: Option<Data>,
    /// The stage that the step leads to. Reports show how far it is.
    pub stage: Option<&'static Stage>,
    /// Returns what no check can express. The argument is the verdict of the checks.
    pub(crate) addendum: fn(&GateQuery<'_>, Verdict) -> Addendum,
    /// The notices of the step also matter while this check fails.
    pub(crate) warns_while: Option<&'static Check>,
    /// The gate that answers instead if the node is both broker and controller.
    pub(crate) for_combined_node: Option<&'static Self>,
    /// Whether the step is the first start of controllers.
    pub(crate) starts_controllers: bool,
    /// Set if the gate for the whole cluster also says how to start a cluster in which no node responds.
    pub(crate) cold_start: Option<ColdStart>,
    /// Whether a script may start the node, given the results of the checks.
    pub(crate) unattended_start: fn(&GateQuery<'_>, &[CheckResult]) -> Option<UnattendedStart>,
}

#[derive(Debug, Clone, Copy)]
pub enum Steps {
    One(&'static Step),
    /// `choose` returns the variant that fits the cluster and the node. `explain` describes the first one.
    Variants {
        all: &'static [&'static Step],
        choose: ChooseStep,
    },
    /// `choose` returns the step that is due. The gate is only done after the last one.
    Sequence {
        text: &'static str,
        all: &'static [&'static Step],
        choose: ChooseStep,
    },
}

type ChooseStep = fn(&ClusterView<'_>, Option<Subject>) -> &'static Step;

/// What a gate is about, besides the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Parameter {
    None,
    /// The whole cluster, or the turn of one of these nodes.
    Turn(Scope),
    /// Like `Turn` for all nodes, with the new release.
    Release,
    /// Nodes that stop together. Guards don't apply, because a restart can be their remedy.
    Nodes,
    /// A controller, which can be new or gone. Health checks are about the other nodes.
    Controller,
    /// Like `Controller`, for a broker.
    Broker,
}

#[derive(Debug, Clone, Default)]
pub struct Arguments {
    /// The nodes that restart.
    pub nodes: Vec<Subject>,
    /// For [`Parameter::Controller`] and [`Parameter::Broker`].
    pub member: Option<Member>,
    /// The target of an upgrade.
    pub to: Option<TargetRelease>,
}

/// A question to a gate about one snapshot.
pub struct GateQuery<'a> {
    pub(crate) gate: &'static Gate,
    pub(crate) step: &'static Step,
    /// The nodes in the question. Empty if it is about the whole cluster.
    pub(crate) nodes: Vec<Subject>,
    pub(crate) snapshot: &'a Snapshot,
    pub(crate) evaluator: Evaluator<'a>,
    arguments: Arguments,
}

/// Why a gate isn't open.
#[derive(Clone, Copy)]
pub(crate) struct Refusal<'a> {
    pub(crate) verdict: Verdict,
    pub(crate) results: &'a [CheckResult],
    pub(crate) outages: &'a [Outage],
    /// False while it is the turn of another node.
    pub(crate) is_next: bool,
}

impl Gate {
    /// A gate for the whole cluster.
    pub const fn new(id: &'static str, steps: Steps, actions: fn(&GateQuery<'_>) -> Vec<Action>) -> Self {
        Self {
            id,
            steps,
            actions,
            other_actions: None,
            parameter: Parameter::None,
            depth: Depth::Health,
            documentation: documentation::OPERATIONS,
            shows: None,
            stage: None,
            addendum: |_, _| Addendum::default(),
            warns_while: None,
            for_combined_node: None,
            starts_controllers: false,
            cold_start: None,
            unattended_start: |_, _| None,
        }
    }

    /// When the gate needs the topics, settings, ACLs and quotas for one of its steps.
    pub(crate) fn content(&self) -> ContentPlan {
        let checks = self.steps.all().iter().flat_map(|step| step.own_checks());
        let data = checks.filter_map(|check| check.reads).chain(self.shows);
        data.map(Data::plan).max().unwrap_or(ContentPlan::Never)
    }

    /// Whether the step starts a node, whose file `--server-properties` can name.
    pub(crate) fn takes_file(&self) -> bool {
        self.starts_controllers
            || matches!(
                self.parameter,
                Parameter::Turn(_) | Parameter::Release | Parameter::Nodes
            )
    }

    /// The node that a file with this id belongs to. `None` if the question isn't about that node.
    fn node_of_file(&self, nodes: &[Subject], id: NodeId) -> Option<Subject> {
        match nodes {
            [node] if self.takes_file() && node.id() == Some(id) => Some(*node),
            [] if self.starts_controllers => Some(Subject::Controller(id)),
            _ => None,
        }
    }

    /// Whether the nodes restart one after the other.
    pub(crate) fn is_rolling(&self) -> bool {
        self.steps.all().iter().any(|step| step.turn.is_some())
    }

    /// The name that follows `kraft-check gate` on the command line.
    pub fn name(&self) -> &'static str {
        self.id.trim_start_matches("gate:")
    }

    /// The name, and the placeholders of its arguments.
    pub fn usage(&self) -> String {
        let arguments = match self.parameter {
            Parameter::None => "",
            Parameter::Turn(_) => " [NODE]",
            Parameter::Release => " [RELEASE [NODE]]",
            Parameter::Nodes | Parameter::Controller | Parameter::Broker => " NODE",
        };
        [self.name(), arguments].concat()
    }

    /// What the gate allows, as it follows `you can`.
    pub fn purpose(&self) -> String {
        let text = match self.steps {
            Steps::Sequence { text, .. } => text,
            _ => self.steps.all().first().map_or("", |step| step.text),
        };
        let node = if self.parameter == Parameter::Broker {
            "a broker"
        } else {
            "a controller"
        };
        fill(text, Details::Omit, |name, text| {
            text.push_str(if name == "node" { node } else { "a newer release" });
        })
    }
}

impl Steps {
    pub fn all(&self) -> &[&'static Step] {
        match self {
            Self::One(step) => std::slice::from_ref(step),
            Self::Variants { all, .. } | Self::Sequence { all, .. } => all,
        }
    }
}

impl Parameter {
    /// Whether the gate can be about the restart of this kind of node.
    pub fn accepts_only(self, node: Subject) -> bool {
        match self {
            Self::Turn(scope) => scope.includes(node),
            Self::Release | Self::Nodes => Scope::Nodes.includes(node),
            Self::None | Self::Controller | Self::Broker => false,
        }
    }

    /// Whether the gate is about a node that joins or leaves.
    pub fn is_member(self) -> bool {
        matches!(self, Self::Controller | Self::Broker)
    }
}

impl<'a> GateQuery<'a> {
    pub(crate) fn new(gate: &'static Gate, arguments: &Arguments, snapshot: &'a Snapshot) -> Self {
        Self::with_acceptances(gate, arguments, snapshot, Accepted::of(&snapshot.expected))
    }

    /// The same question with other acceptances.
    pub(crate) fn accepting(&self, accepted: Accepted) -> Self {
        Self::with_acceptances(self.gate, &self.arguments, self.snapshot, accepted)
    }

    fn with_acceptances(
        gate: &'static Gate,
        arguments: &Arguments,
        snapshot: &'a Snapshot,
        accepted: Accepted,
    ) -> Self {
        let mut evaluator = Evaluator::accepting(snapshot, accepted);
        let view = &mut evaluator.view;
        let member = arguments.member.as_ref();
        let is_combined = member.is_some_and(|member| roles(view, member.id).is_combined());
        let gate = match gate.for_combined_node {
            Some(other) if is_combined => other,
            _ => gate,
        };
        let mut nodes = match member {
            Some(member) if gate.parameter == Parameter::Broker => vec![Subject::Broker(member.id)],
            Some(member) => vec![Subject::Controller(member.id)],
            None => arguments.nodes.clone(),
        };
        dedup_nodes(&mut nodes);
        for node in &arguments.nodes {
            if let Subject::Broker(id) = node {
                view.recognize(*id);
            }
        }
        let stopping = match member {
            Some(member) => Stop::Membership(member.clone()),
            None if nodes.is_empty() => Stop::Nobody,
            None => Stop::Together(nodes.iter().filter_map(|node| node.id()).collect()),
        };
        let file_of = view
            .probe
            .trial
            .as_ref()
            .and_then(|trial| gate.node_of_file(&nodes, trial.id));
        view.proposal = Proposal {
            stop: stopping,
            upgrade_to: arguments.to,
            file_of,
            ..Proposal::default()
        };
        let step = match gate.steps {
            Steps::One(step) => step,
            Steps::Variants { choose, .. } | Steps::Sequence { choose, .. } => choose(view, nodes.first().copied()),
        };
        view.proposal.mode = (step.mode)(view);
        view.proposal.start_of = nodes.first().copied().filter(|node| is_start(step, *node, view));
        if let Some(node) = view.proposal.start_of {
            view.proposal.round = stopped_round(view, node);
        }
        if nodes.is_empty() && step.turn.is_some() {
            let mut due = due_restarts(step, view);
            if view.declared.needs_next && step.way_out.is_some() && view.declared.at_once.is_none() {
                // In a broken cluster, a later broker can be needed until the first one is back.
                let first = step.turn.and_then(|turn| head(view, &(turn.queue)(view).ok()?)?.id());
                due.retain(|id| first.is_none_or(|first| first == *id));
            }
            view.proposal.stop = if due.is_empty() {
                Stop::Nobody
            } else {
                Stop::InTurn(due)
            };
        }
        let mut query = Self {
            gate,
            step,
            nodes,
            snapshot,
            evaluator,
            arguments: arguments.clone(),
        };
        if let Some(node) = file_of {
            // The changes leave out what the file already has, so they are determined without the file.
            query.evaluator.view.proposal.file_of = None;
            let edits = query.change_of(node).edits();
            let proposal = &mut query.evaluator.view.proposal;
            (proposal.file_of, proposal.edits) = (file_of, edits);
        }
        query
    }

    /// What the step changes in the file of this node, whether or not the gate is open.
    pub(crate) fn change_of(&self, node: Subject) -> ConfigChange {
        let actions = (self.gate.actions)(self).into_iter();
        let mut own = actions.filter(|action| action.nodes.iter().any(|other| other.id() == node.id()));
        own.find_map(|action| action.config).unwrap_or_default()
    }

    /// Whether the question is about a stopped broker that has already taken the step. Its start doesn't take it again.
    fn repeats_step(&self) -> bool {
        let proposal = &self.view().proposal;
        let last = proposal
            .start_of
            .and_then(Subject::id)
            .and_then(|id| self.view().mode(id).last());
        matches!(
            (last, proposal.mode),
            (Some(BrokerMode::Migration), Some(Mode::Migration)) | (Some(BrokerMode::Kraft), Some(Mode::KraftBroker))
        )
    }

    /// What the step requires in this question.
    pub(crate) fn requirements(&self) -> Vec<&'static Check> {
        let mut checks = self.step.requirements();
        if self.repeats_step() {
            checks.retain(|check| !self.step.is_protected_by(check));
        }
        checks
    }

    /// The checks whose data the step needs in this question.
    pub(crate) fn needing_data(&self) -> Vec<&'static Check> {
        if self.repeats_step() {
            Vec::new()
        } else {
            self.step.needing_data()
        }
    }

    /// What the starts in the question change, besides what the step itself makes.
    pub(crate) fn further_changes(&self) -> Vec<(Change, Subject)> {
        let view = self.view();
        let mut nodes = self.nodes.clone();
        if nodes.is_empty() {
            let is_due = |node: &Subject| node.id().is_some_and(|id| view.proposal.stop.includes(id));
            nodes.extend(all_nodes(view).into_iter().filter(is_due).chain(view.proposal.file_of));
        }
        let of_node = |node| {
            Change::of_start(node, view)
                .into_iter()
                .map(move |change| (change, node))
        };
        let changes = nodes.into_iter().flat_map(of_node);
        changes
            .filter(|(change, _)| self.repeats_step() || !self.step.makes.contains(change))
            .collect()
    }

    /// What a probe must read for this question, beyond the last one.
    pub(crate) fn missing_content(&self) -> ContentPlan {
        let further = self
            .further_changes()
            .into_iter()
            .flat_map(|(change, _)| protecting(change));
        missing_content(further.chain(self.needing_data()), self.view())
    }

    pub(crate) fn view(&self) -> &ClusterView<'a> {
        &self.evaluator.view
    }

    /// `None` if the question is about the whole cluster. Of several nodes, the first one stands for all.
    pub(crate) fn node(&self) -> Option<Subject> {
        self.nodes.first().copied()
    }

    pub(crate) fn question(&self) -> Question {
        let view = self.view();
        let gate = Question {
            release: view.proposal.upgrade_to,
            controllers_stopped: view.declared.controllers_stopped,
            any_order: view.declared.any_order,
            at_once: view.declared.at_once,
            accepted: to_pass_on(view),
            ..Question::gate(self.gate.name())
        };
        match &view.proposal.stop {
            Stop::Membership(member) => gate.about_member(member.clone()),
            _ => gate.about(&self.nodes),
        }
    }
}

/// Whether the node would take a rolling step by its start. A way out has its own step for that.
fn is_start(step: &'static Step, node: Subject, view: &ClusterView<'_>) -> bool {
    let is_rolling = step.turn.is_some() && step.way_out.is_none() && !step.lacks_controllers(view);
    is_rolling && view.observed_life(node).seems_offline() && !is_out_of_step(node, view)
}

/// Whether the broker is already past the step, or was left behind by the finalization.
fn is_out_of_step(node: Subject, view: &ClusterView<'_>) -> bool {
    match node.id().and_then(|id| view.mode(id).last()) {
        Some(BrokerMode::Kraft) => view.proposal.mode == Some(Mode::Migration),
        _ => view.proposal.mode.is_some_and(Mode::is_broker) && view.phase().is_without_zookeeper(),
    }
}

/// The nodes that must still restart, because nothing proves that they have taken the step.
fn due_restarts(step: &'static Step, view: &ClusterView<'_>) -> BTreeSet<NodeId> {
    let restarts = step.done.iter().filter(|check| check.remedy.stops_nodes);
    let nodes = restarts.flat_map(|check| check.scope.resolve(view).into_iter().map(move |node| (check, node)));
    nodes
        .filter(|(check, node)| !evaluate_subject(check, view, *node).has_passed())
        .filter_map(|it| it.1.id())
        .collect()
}
