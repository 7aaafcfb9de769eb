//! What to do next. An action is a value: only `render/` turns it into sentences.

use crate::facts::subject::{Subject, count_nodes, dedup_nodes};
use crate::facts::view::ClusterView;
use crate::framework::caution::{Caution, Phrase, When};
use crate::framework::config_change::ConfigChange;
use crate::framework::loss::Loss;
use crate::framework::question::Question;
use crate::framework::remedy::{Operation, Pace, Remedy, RemedyKind, Soak};
use crate::framework::scope::Scope;
use crate::framework::tool_command::ToolCommand;
use crate::probe::snapshot::trial::Trial;
use crate::probe::snapshot::{Endpoint, ErrorKind, Waiver};

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Action {
    pub id: &'static str,
    pub kind: RemedyKind,
    /// The nodes, in the order in which they must restart. A combined node occurs once.
    pub nodes: Vec<Subject>,
    /// The addresses of nodes whose ids are unknown.
    pub addresses: Vec<Endpoint>,
    /// The topic for `kraft-check explain`.
    pub explain: &'static str,
    /// The ids of the problems and failed checks that the action solves.
    pub solves: Vec<&'static str>,
    /// `None` if the action applies now.
    pub when: Option<When>,
    pub operation: Operation,
    pub pace: Pace,
    pub stops_nodes: bool,
    pub loss: Loss,
    pub config: Option<ConfigChange>,
    /// The path of the file that has been tried, and has the changes of the action.
    pub file: Option<String>,
    /// The commands, in the order in which they must run.
    pub commands: Vec<ToolCommand>,
    /// The cautions of the action itself. [`Action::all_cautions`] adds those of `config`.
    pub cautions: Vec<Caution>,
    /// The question whose answer must be yes before each node.
    pub only_if: Option<Question>,
    /// What `only_if` accepts, because the action cures it.
    pub cures: Option<Waiver>,
    /// The question whose answer continues the advice.
    pub refers_to: Option<Question>,
    /// The question whose yes shows that the operation has taken effect.
    pub wait_for: Option<Question>,
    /// The number of this step and of all steps, if the actions are one procedure.
    pub step: Option<(usize, usize)>,
    pub soak: Option<Soak>,
    pub instruction: Instruction,
    pub names: Names,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Instruction {
    Phrase(Phrase),
    /// The renderer has a text for each kind of error.
    Error(ErrorKind),
}

/// The nodes that an instruction can name, besides those of its action.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Names {
    /// The nodes of the action. A combined node can occur in both roles.
    pub roles: Vec<Subject>,
    pub controllers: Vec<Subject>,
    pub leader: Option<Subject>,
}

impl Action {
    /// This action with the nodes of all `actions`, so that several similar actions can be worded as one.
    pub(crate) fn for_nodes_of(&self, actions: &[Self]) -> Self {
        let nodes: Vec<Subject> = actions.iter().flat_map(|action| action.nodes.clone()).collect();
        Self {
            names: Names {
                roles: nodes.clone(),
                ..self.names.clone()
            },
            nodes,
            ..self.clone()
        }
    }

    /// The action for a remedy that needs nothing from the cluster.
    pub(crate) fn plain(remedy: &Remedy) -> Self {
        Self {
            id: remedy.id,
            kind: remedy.kind,
            nodes: Vec::new(),
            addresses: Vec::new(),
            explain: remedy.id,
            solves: Vec::new(),
            when: remedy.when,
            operation: remedy.operation,
            pace: remedy.pace,
            stops_nodes: remedy.stops_nodes,
            loss: remedy.loss,
            config: None,
            file: None,
            commands: Vec::new(),
            cautions: Vec::new(),
            only_if: None,
            cures: remedy.cures,
            refers_to: remedy.refers_to.map(|question| question(None)),
            wait_for: None,
            step: None,
            soak: remedy.soak,
            instruction: Instruction::Phrase(Phrase::new(remedy.advice)),
            names: Names::default(),
        }
    }

    /// Applies the remedy to these nodes. The first one determines the configuration and the commands.
    pub(crate) fn new(remedy: &Remedy, roles: &[Subject], view: &ClusterView<'_>) -> Self {
        let first = roles.first().copied();
        let only = if count_nodes(roles) == 1 { first } else { None };
        let subject = first.unwrap_or(Subject::Cluster);
        let mut nodes = roles.to_vec();
        dedup_nodes(&mut nodes);
        let (mut commands, mut cautions) = remedy.procedure.map_or_default(|find| find(view, subject));
        commands.extend(remedy.commands.into_iter().flat_map(|find| find(view, subject)));
        cautions.extend(remedy.cautions.into_iter().flat_map(|find| find(view, roles)));
        Self {
            nodes,
            config: remedy.config.zip(first).map(|(config, node)| config(view, node)),
            commands,
            cautions,
            refers_to: remedy.refers_to.map(|question| question(only)),
            names: Names {
                roles: roles.to_vec(),
                controllers: Scope::Controllers.resolve(view),
                leader: view.live_leader().ok().map(|leader| Subject::Controller(leader.id())),
            },
            ..Self::plain(remedy)
        }
    }

    /// Adds a problem or check that the action solves. It also becomes the topic for `explain`.
    pub(crate) fn solving(mut self, id: &'static str) -> Self {
        self.explain = id;
        self.solves.push(id);
        self
    }

    /// Marks the action as one that accepts a risk, so that no program takes it without a person.
    pub(crate) fn accept(&mut self, loss: Loss) {
        self.when.get_or_insert(When::Approved);
        self.loss = self.loss.max(loss);
    }

    pub(crate) fn explained_by(self, explain: &'static str) -> Self {
        Self { explain, ..self }
    }

    /// Adds the value for a placeholder of the instruction.
    pub(crate) fn with(mut self, placeholder: &'static str, value: impl Into<String>) -> Self {
        if let Instruction::Phrase(phrase) = &mut self.instruction {
            phrase.values.push((placeholder, value.into()));
        }
        self
    }

    pub(crate) fn with_cautions(mut self, cautions: impl IntoIterator<Item = Caution>) -> Self {
        self.cautions.extend(cautions);
        self
    }

    /// Replaces the configuration change with the tried file, which has passed its checks and needs no further change.
    pub(crate) fn use_file(&mut self, trial: &Trial) {
        let is_own = self.nodes.iter().any(|node| node.id() == Some(trial.id));
        let Some(config) = self.config.take_if(|_| is_own) else {
            return;
        };
        self.cautions.splice(
            0..0,
            config
                .cautions
                .into_iter()
                .filter(|caution| !caution.is_checked_with_file()),
        );
        self.file = Some(trial.path.clone());
    }

    /// The cautions of the configuration change, and then those of the action.
    pub fn all_cautions(&self) -> impl Iterator<Item = &Caution> {
        self.config
            .iter()
            .flat_map(|config| &config.cautions)
            .chain(&self.cautions)
    }
}
