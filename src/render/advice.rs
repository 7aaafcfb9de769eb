//! The only place where an action becomes text.

pub mod command_lines;

use crate::facts::subject::{Subject, join, list};
use crate::framework::bearing::Bearing;
use crate::framework::caution::{Caution, Phrase};
use crate::framework::question::Question;
use crate::framework::remedy::Pace;
use crate::render::advice::command_lines::{Tools, question_words};
use crate::render::explain::errors;
use crate::render::layout::lowercase_first;
use crate::report::action::{Action, Instruction};
use crate::report::connection::Connection;
use crate::report::text::sentence;
use crate::report::{Fix, Problem, Report};
use crate::text::shell;
use crate::text::template::{Details, fill};

/// Where the text appears. That decides where the reader finds the configuration and the commands.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Medium<'a> {
    /// In a report, the configuration and the commands follow the text.
    Report,
    /// In the output of a monitoring plugin, only the commands follow. This question prints the configuration.
    Plugin(&'a Question),
    /// In the output of `status`, the gate in the precondition prints the configuration.
    Status,
    /// The text is the fix of a problem. If the fix is due, an action has the configuration and the commands.
    Fix { is_due: bool },
    /// A page of `explain`, which fits every cluster. It has the words for the nodes, and the noun for one of them.
    Manual { nodes: &'a str, noun: &'a str },
}

/// Some sentences, and the commands that belong to them.
pub(crate) struct Paragraph {
    pub(crate) text: String,
    pub(crate) commands: Vec<String>,
}

/// Words the actions of one report.
#[derive(Debug, Clone, Copy)]
pub struct Wording<'a> {
    pub(crate) medium: Medium<'a>,
    pub tools: Tools<'a>,
    has_background: bool,
    is_open_gate: bool,
}

impl<'a> Wording<'a> {
    pub fn of(report: &'a Report) -> Self {
        let mut wording = Self::new(&report.connection, &report.kafka_versions);
        wording.tools.needs_administrator = report.needs_administrator;
        wording.is_open_gate = report.is_open_gate();
        wording
    }

    pub fn new(connection: &'a Connection, kafka_versions: &'a [String]) -> Self {
        Self {
            medium: Medium::Report,
            tools: Tools {
                connection,
                kafka_versions,
                needs_administrator: false,
            },
            has_background: true,
            is_open_gate: false,
        }
    }

    pub(crate) fn for_medium(self, medium: Medium<'a>) -> Self {
        Self { medium, ..self }
    }

    pub(crate) fn with_background(self, has_background: bool) -> Self {
        Self { has_background, ..self }
    }

    /// The instruction with its cautions.
    pub fn text(self, action: &Action) -> String {
        let paragraphs = self.paragraphs(action).into_iter();
        paragraphs.map(|paragraph| paragraph.text).collect::<Vec<_>>().join(" ")
    }

    /// The instruction, and then each caution. The commands of the action itself aren't included.
    pub(crate) fn paragraphs(self, action: &Action) -> Vec<Paragraph> {
        let mut paragraphs = vec![Paragraph {
            text: self.instruction(action),
            commands: Vec::new(),
        }];
        for caution in action
            .all_cautions()
            .filter(|it| self.has_background || it.bearing != Bearing::Background)
        {
            let commands = self.tools.lines(&caution.commands);
            paragraphs.push(Paragraph {
                text: self.caution(caution, action),
                commands,
            });
        }
        let login = self.tools.login_hint(action);
        paragraphs.extend(login.map(|text| Paragraph {
            text,
            commands: Vec::new(),
        }));
        paragraphs
    }

    pub(crate) fn instruction(self, action: &Action) -> String {
        let text = match &action.instruction {
            Instruction::Error(kind) => errors::of_error(*kind).fix.to_owned(),
            Instruction::Phrase(phrase) => {
                sentence(self.phrase(phrase, &own_nodes(action), action.refers_to.as_ref(), action))
            }
        };
        match action.step {
            Some((number, count)) => format!("Step {number} of {count}: {}", lowercase_first(&text)),
            None => text,
        }
    }

    pub(crate) fn caution(self, caution: &Caution, action: &Action) -> String {
        self.phrase(&caution.phrase, &caution.nodes, caution.refers_to.as_ref(), action)
    }

    /// The values of the phrase come first. These are the other placeholders:
    ///
    /// - `{nodes}`, `{addresses}`, `{controllers}`, `{leader}`, and `{them}` for the controllers
    /// - `{config}`, `{settings}`, `{command}` and `{commands}`, which also say where the reader finds them
    /// - `{question}`, to which the advice refers
    /// - those of [`pace`]
    fn phrase(self, phrase: &Phrase, nodes: &[Subject], question: Option<&Question>, action: &Action) -> String {
        let is_manual = matches!(self.medium, Medium::Manual { .. });
        let details = if is_manual { Details::Omit } else { Details::Keep };
        fill(phrase.template, details, |name, text| {
            let value = phrase.values.iter().find(|(placeholder, _)| *placeholder == name);
            let words = match (name, self.medium) {
                _ if let Some((_, value)) = value => value.clone(),
                ("nodes", Medium::Manual { nodes, .. }) => nodes.to_owned(),
                ("nodes", _) => list(nodes),
                ("addresses", _) => join(&action.addresses.iter().map(ToString::to_string).collect::<Vec<_>>()),
                ("controllers", Medium::Manual { .. }) => "all controllers".to_owned(),
                ("controllers", _) => list(controllers(action)),
                ("them", _) => if controllers(action).len() == 1 { "it" } else { "them" }.to_owned(),
                ("leader", _) => action
                    .names
                    .leader
                    .map_or_else(|| "the active controller".to_owned(), |it| it.to_string()),
                ("config", _) if let Some(file) = &action.file => format!("the file {file}"),
                ("config", _) => format!("the configuration {}", self.place_of_config()),
                ("settings", _) => format!("the settings {}", self.place_of_config()),
                ("command" | "commands", _) => format!("the {name} {}", self.place_of_commands()),
                ("question", _) => question.map_or_default(command_in_text),
                _ => pace(name, action, self.noun(action), self.repeats_gate(action)),
            };
            text.push_str(&words);
        })
    }

    /// Whether the gate of this answer is also the one before each further node.
    pub(crate) fn repeats_gate(self, action: &Action) -> bool {
        let has_gate = action.only_if.as_ref().is_some_and(|gate| gate.nodes.is_empty());
        self.is_open_gate && action.stops_nodes && has_gate
    }

    fn place_of_config(self) -> String {
        match self.medium {
            Medium::Report | Medium::Manual { .. } => "below".to_owned(),
            Medium::Plugin(question) => format!("from {}", command_in_text(question)),
            Medium::Status => "that the gate prints".to_owned(),
            Medium::Fix { .. } => self.place_of_commands().to_owned(),
        }
    }

    fn place_of_commands(self) -> &'static str {
        match self.medium {
            Medium::Report | Medium::Plugin(_) | Medium::Status => "below",
            Medium::Manual { .. } => "in the report",
            Medium::Fix { is_due: true } => "in next_actions",
            Medium::Fix { is_due: false } => "that kraft-check prints once this step is due",
        }
    }

    /// Returns the noun for one of the nodes that restart.
    fn noun(self, action: &Action) -> &'a str {
        let is_controller = |node: &Subject| matches!(node, Subject::Controller(_));
        match (action.pace, self.medium) {
            (Pace::LeaderLast, _) => "controller",
            (Pace::ControllersFirst, _) => "node",
            (_, Medium::Manual { noun, .. }) => noun,
            _ if !action.names.roles.iter().any(is_controller) => "broker",
            _ if action.names.roles.iter().all(is_controller) => "controller",
            _ => "node",
        }
    }
}

/// How to fix the problem, for JSON.
pub fn fix_text(problem: &Problem, report: &Report) -> String {
    match &problem.fix {
        Fix::Error(kind) => errors::of_error(*kind).fix.to_owned(),
        Fix::Advice(fix) => {
            let is_due = report.actions.iter().any(|action| action.id == fix.id);
            Wording::of(report).for_medium(Medium::Fix { is_due }).text(fix)
        }
    }
}

/// Returns the command that asks this question, without the flags that connect to the cluster.
fn command_in_text(question: &Question) -> String {
    shell::command(&question_words(question))
}

/// A combined node keeps both names, so that the text calls it a node.
fn own_nodes(action: &Action) -> Vec<Subject> {
    let roles_of = |node: &Subject| {
        action
            .names
            .roles
            .iter()
            .filter(|role| role.id() == node.id())
            .copied()
            .collect::<Vec<_>>()
    };
    action.nodes.iter().flat_map(roles_of).collect()
}

/// The nodes of the action if they are controllers, or else all controllers.
fn controllers(action: &Action) -> &[Subject] {
    let are_controllers = action.nodes.iter().all(|node| matches!(node, Subject::Controller(_)));
    if are_controllers && !action.nodes.is_empty() {
        &action.nodes
    } else {
        &action.names.controllers
    }
}

/// How the nodes follow each other, for these placeholders:
///
/// - `{restart}` is a predicate.
/// - `{in_turn}` ends a clause that has said what to restart.
/// - `{pace}` follows a sentence that has said so. `{pace_in_sync}` also says to wait for the replicas.
fn pace(placeholder: &str, action: &Action, noun: &str, repeats_gate: bool) -> String {
    const IN_SYNC: &str = "wait until all replicas are in sync before the next";
    let count = if action.pace == Pace::LeaderLast {
        controllers(action).len()
    } else {
        action.nodes.len()
    };
    let order = match action.pace {
        Pace::LeaderLast => ", the active controller last",
        Pace::ControllersFirst if !are_all_controllers(action) => ", controllers first",
        Pace::ControllersFirst | Pace::Any | Pace::InTurn | Pace::Together => "",
    };
    let is_round = action.pace == Pace::Together;
    let is_single = count == 1 && !is_round;
    let (nodes, unit) = if is_round {
        ("all nodes of this round together".to_owned(), "round")
    } else {
        (format!("one {noun} at a time{order}"), "restart")
    };
    let nodes = if repeats_gate {
        format!("{nodes}, and run this gate again before each {unit}")
    } else {
        nodes
    };
    match placeholder {
        "restart" if is_single => format!("restart the {noun}"),
        "restart" => format!("restart {nodes}"),
        "in_turn" | "pace" if is_single => String::new(),
        "in_turn" => format!(", {nodes}"),
        "pace" => format!(" Restart {nodes}."),
        "pace_in_sync" if is_single => format!("Then {IN_SYNC} restart"),
        "pace_in_sync" if repeats_gate => format!("Restart {nodes}"),
        "pace_in_sync" => format!("Restart {nodes}, and {IN_SYNC} {unit}"),
        unknown => format!("{{{unknown}}}"),
    }
}

/// Whether all nodes of the action are controllers. A combined node counts as a controller.
fn are_all_controllers(action: &Action) -> bool {
    !action.nodes.is_empty()
        && action
            .nodes
            .iter()
            .all(|node| action.names.controllers.iter().any(|it| it.id() == node.id()))
}
