//! `plan` as a summary for the terminal. With `-v`, each step has its files and commands.

use crate::questions::migration::next_step::MOVE_ALERTS;
use crate::render::Style;
use crate::render::advice::Wording;
use crate::render::human::actions::{all_instructions, next};
use crate::render::human::{Text, describe};
use crate::render::roadmap::{
    changed_names, details, effort, interruptions, nodes, point_of_no_return, rollback, soak, total,
};
use crate::report::roadmap::Roadmap;
use crate::report::{Problem, Report};

/// The limit for the lines about repairs, because the steps need the rest of the screen.
const REPAIR_LINES_MAX: usize = 10;
const PROBLEMS_MAX: usize = 6;
const TOPICS_MAX: usize = 3;

/// `problems` are those that the first line doesn't name.
pub(super) fn obstacles(text: &mut Text, report: &Report, problems: Vec<&Problem>, style: Style) {
    let mut repairs = Text {
        text: String::new(),
        width: text.width,
    };
    next(&mut repairs, report, problems.clone(), style);
    if style.times || repairs.text.lines().count() <= REPAIR_LINES_MAX {
        text.text += &repairs.text;
        return;
    }
    text.list(
        "Problem: ",
        &problems.into_iter().map(describe).collect::<Vec<_>>(),
        PROBLEMS_MAX,
    );
    text.line("Next: ", "ask again with -v, which prints the repair of each problem.");
}

pub(super) fn steps(text: &mut Text, roadmap: &Roadmap, wording: Wording<'_>, style: Style) {
    if roadmap.steps.is_empty() {
        return clean_up(text, roadmap, "Clean up, unless you have done so:");
    }
    text.text.push('\n');
    for step in &roadmap.steps {
        let is_final = step.rollback_restarts.is_none();
        if is_final {
            text.line("   ", &soak(roadmap));
        }
        let effort = effort(step.restarts, step.rounds);
        text.line(
            &format!("{}. ", step.number),
            &format!("{}: {} ({effort}, gate {}).", step.title, nodes(&step.nodes), step.id),
        );
        if style.times {
            all_instructions(text, "   Do: ", &step.actions, wording);
        } else if let Some(names) = changed_names(step) {
            text.line("   ", &format!("The file {names}."));
        }
        if let Some(topics) = interruptions(step, TOPICS_MAX) {
            text.line("   ", &format!("Interrupted topics: {topics}."));
        }
        if is_final {
            text.line("   ", &point_of_no_return(step));
        } else if step.rollback_restarts != Some(0) {
            text.line("   ", &format!("A rollback then needs {}.", rollback(step)));
        }
    }
    text.line("", &total(roadmap));
    if !roadmap.connections.is_empty() {
        text.text += "\nNew connections:\n";
        for connection in &roadmap.connections {
            text.line(
                "  ",
                &format!("{} to {}: {}", connection.from, connection.to, details(connection)),
            );
        }
        text.line("", MOVE_ALERTS);
    }
    if style.times {
        clean_up(text, roadmap, "Clean up after the last step:");
    }
    text.line(
        "",
        "-o markdown prints a change ticket, with the back-out and the clean-up.",
    );
}

fn clean_up(text: &mut Text, roadmap: &Roadmap, heading: &str) {
    if !roadmap.clean_up.is_empty() {
        text.line("", heading);
    }
    for (number, task) in (1..).zip(roadmap.clean_up) {
        text.line(&format!("{number}. "), task);
    }
}
