//! The next actions as text, with their configuration, commands and preconditions.

use std::slice;

use crate::facts::subject::list as list_nodes;
use crate::framework::config_change::{Assignments, ConfigChange};
use crate::framework::question::QuestionKind;
use crate::kafka::server_properties::edit::escaped_line;
use crate::questions::migration::stages::STAGES;
use crate::questions::restart;
use crate::render::Style;
use crate::render::advice::{Medium, Paragraph, Wording};
use crate::render::human::{LINES_MAX, Text, describe};
use crate::render::layout::lowercase_first;
use crate::report::action::Action;
use crate::report::{Problem, Report};
use crate::text::shell;

/// The settings of a new properties file.
type NewFile = Assignments;

/// Splits the text after each period that ends a sentence.
fn sentences(text: &str) -> impl Iterator<Item = &str> {
    let mut rest = text;
    std::iter::from_fn(move || {
        let is_end = |(index, _): &(usize, &str)| rest[index + 2..].starts_with(char::is_uppercase);
        let end = rest
            .match_indices(". ")
            .find(is_end)
            .map_or(rest.len(), |(index, _)| index + 1);
        let (sentence, next) = rest.split_at(end);
        rest = next.trim_start();
        (!sentence.is_empty()).then_some(sentence)
    })
}

/// Writes the paragraphs with one line for each sentence.
fn advice(text: &mut Text, label: &str, paragraphs: &[Paragraph]) {
    let mut label = Some(label);
    for paragraph in paragraphs {
        for sentence in sentences(&paragraph.text) {
            match label.take() {
                Some(label) => text.line(label, &lowercase_first(sentence)),
                None => text.line("      ", sentence),
            }
        }
        commands(text, &paragraph.commands);
    }
}

fn commands(text: &mut Text, lines: &[String]) {
    for line in lines {
        text.literal("        ", line);
    }
}

/// `problems` are those that the first line doesn't name. Each stands before the action that solves it.
pub(super) fn next(text: &mut Text, report: &Report, mut problems: Vec<&Problem>, style: Style) {
    let wording = Wording::of(report).with_background(style.times);
    match (report.actions.as_slice(), report.gate_with_steps()) {
        (_, Some(gate)) if !style.times => {
            text.literal(
                "Next: ask the gate for the steps: ",
                &shell::command(&wording.tools.ask(gate)),
            );
        }
        ([step], _) if !style.times && is_left_to_gate(step, report) => {
            let instruction = wording.for_medium(Medium::Status).instruction(step);
            advice(
                text,
                "Next: ",
                &[Paragraph {
                    text: instruction,
                    commands: Vec::new(),
                }],
            );
            precondition(text, step, report);
        }
        (actions @ [first, _, ..], _) if actions.iter().all(|it| new_file(it).is_some()) => {
            new_files(text, "Next: ", first, actions, wording);
        }
        (actions, _) => {
            for (index, action) in actions.iter().enumerate() {
                let solved = problems
                    .iter()
                    .position(|problem| index > 0 && action.solves.contains(&problem.id));
                if let Some(position) = solved {
                    text.line("Problem: ", &describe(problems.remove(position)));
                }
                instructions(
                    text,
                    if index == 0 || solved.is_some() {
                        "Next: "
                    } else {
                        "Then: "
                    },
                    action,
                    wording,
                );
                precondition(text, action, report);
            }
        }
    }
    text.list(
        "Problem: ",
        &problems.into_iter().map(describe).collect::<Vec<_>>(),
        LINES_MAX,
    );
}

/// The gate of a stage prints the configuration and the cautions of its step, so `status` doesn't repeat them.
fn is_left_to_gate(step: &Action, report: &Report) -> bool {
    let has_gate = step
        .only_if
        .as_ref()
        .is_some_and(|gate| STAGES.iter().any(|it| gate.kind == QuestionKind::Gate(it.id)));
    has_gate && report.is_status() && report.faults().next().is_none() && step.commands.is_empty()
}

/// Writes the instructions of all actions, without their preconditions.
pub(crate) fn all_instructions(text: &mut Text, label: &str, actions: &[Action], wording: Wording<'_>) {
    match actions {
        [first, _, ..] if actions.iter().all(|it| new_file(it).is_some()) => {
            new_files(text, label, first, actions, wording);
        }
        _ => actions
            .iter()
            .for_each(|action| instructions(text, label, action, wording)),
    }
}

fn new_file(action: &Action) -> Option<&NewFile> {
    action
        .config
        .as_ref()
        .filter(|config| config.is_new_file)
        .map(|config| &config.set)
}

/// Writes the lines that the files of all new nodes share, and then the lines of each node.
fn new_files(text: &mut Text, label: &str, first: &Action, actions: &[Action], wording: Wording<'_>) {
    advice(text, label, &wording.paragraphs(&first.for_nodes_of(actions)));
    let files = || actions.iter().filter_map(new_file);
    let lines = |text: &mut Text, file: &NewFile, shared: bool| {
        let is_shared = |line: &(&String, &Option<String>)| files().all(|file| file.get(line.0) == Some(line.1));
        for (key, value) in file.iter().filter(|line| is_shared(line) == shared) {
            text.literal("        ", &escaped_line(key, value.as_deref().unwrap_or_default()));
        }
    };
    if let Some(file) = files().next() {
        lines(text, file, true);
    }
    for (action, file) in actions.iter().zip(files()).filter(|_| actions.len() > 1) {
        text.line("      ", &format!("Add these lines on {}:", list_nodes(&action.nodes)));
        lines(text, file, false);
    }
    text.line("      ", "Run on each controller:");
    commands(text, &wording.tools.lines(&first.commands));
}

/// Writes the text, the changes to the properties file, and then the commands, which can depend on those changes.
pub(crate) fn instructions(text: &mut Text, label: &str, action: &Action, wording: Wording<'_>) {
    if new_file(action).is_some() {
        return new_files(text, label, action, slice::from_ref(action), wording);
    }
    advice(text, label, &wording.paragraphs(action));
    if let Some(
        change @ ConfigChange {
            set, rename, remove, ..
        },
    ) = action.config.as_ref().filter(|it| !it.is_empty())
    {
        // The text explains what to do about an unknown authorizer.
        for (key, value) in set
            .iter()
            .filter(|(key, value)| value.is_some() || **key != "authorizer.class.name")
        {
            let name = change.name_in_file(key);
            match (value, change.templates.get(key)) {
                (Some(value), _) => text.literal("        set     ", &change.line(key, value)),
                (None, Some(template)) => text.literal("        fill in ", &format!("{name}={template}")),
                (None, None) => text.literal(
                    "        set     ",
                    &format!("{name} (unknown value: see server.properties of another node)"),
                ),
            }
        }
        for (from, to) in rename {
            text.literal("        rename  ", &format!("{from} to {to}, and keep the value"));
        }
        for key in remove {
            text.literal("        remove  ", change.name_in_file(key));
        }
    }
    commands(text, &wording.tools.lines(&action.commands));
}

fn precondition(text: &mut Text, action: &Action, report: &Report) {
    let Some(question) = &action.only_if else { return };
    let label = if Wording::of(report).repeats_gate(action) {
        return;
    } else if !action.stops_nodes || action.nodes.len() < 2 {
        "Before that, this must return 0"
    } else if question.kind == QuestionKind::Gate(restart::GATE.name()) {
        "Before each restart, this must return 0 for that node"
    } else {
        "Before each restart, this must return 0"
    };
    text.literal(
        &format!("      {label}: "),
        &shell::command(&Wording::of(report).tools.ask(question)),
    );
}
