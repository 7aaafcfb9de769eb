//! `plan` as a change ticket.

use crate::checks::question::Question;
use crate::questions::migration::next_step::MOVE_ALERTS;
use crate::render::advice::Wording;
use crate::render::human::{Text, all_instructions};
use crate::render::markdown::Page;
use crate::render::roadmap::{POINT_OF_NO_RETURN, interruptions, nodes, rollback, soak, total};
use crate::report::Report;
use crate::report::action::Action;
use crate::report::roadmap::{PlannedStep, Roadmap};
use crate::text::shell;

pub(super) fn write(page: &mut Page, roadmap: &Roadmap, report: &Report) {
    let wording = Wording::of(report);
    let name = report.cluster_name.as_ref().or(report.cluster_id.as_ref());
    page.heading(
        1,
        &name.map_or_else(|| "Migration to KRaft".to_owned(), |name| format!("Migration of {name} to KRaft")),
    );
    page.paragraph(&report.summary.answer());
    if report.faults().next().is_some() {
        page.heading(2, "Obstacles");
        page.tasks(
            report.faults().map(|problem| (format!("Repair: {}", problem.message), Some(problem.id.to_owned()))),
        );
        instructions(page, &report.actions, wording);
    }
    if roadmap.steps.is_empty() {
        return;
    }
    overview(page, roadmap);
    preparation(page, roadmap, wording);
    for (number, step) in (1..).zip(&roadmap.steps) {
        if step.rollback_restarts.is_none() {
            page.heading(2, "Soak period");
            page.tasks([(soak(roadmap), None)]);
        }
        page.heading(2, &format!("Step {number}: {}", step.title));
        write_step(page, step, wording);
    }
}

fn overview(page: &mut Page, roadmap: &Roadmap) {
    page.heading(2, "Overview");
    let row = |(number, step): (usize, &PlannedStep)| {
        [
            format!("{number}. {}", step.title),
            nodes(&step.nodes),
            step.restarts.to_string(),
            step.rounds.to_string(),
            rollback(step),
        ]
    };
    page.table(["step", "nodes", "restarts", "rounds", "rollback after this step"], (1..).zip(&roadmap.steps).map(row));
    page.paragraph(&total(roadmap));
}

fn preparation(page: &mut Page, roadmap: &Roadmap, wording: Wording<'_>) {
    if roadmap.connections.is_empty() {
        return;
    }
    page.heading(2, "Preparation");
    let snapshot = command(&Question::status(), &["--snapshot", "before.json"], wording);
    page.tasks([
        ("Save the topics, settings, ACLs and quotas for a later comparison:".to_owned(), Some(snapshot)),
        (MOVE_ALERTS.to_owned(), None),
        ("Allow these connections and logins:".to_owned(), None),
    ]);
    let or_unknown = |value: &Option<String>| value.clone().unwrap_or_else(|| "unknown".to_owned());
    let rows = roadmap.connections.iter().map(|it| {
        [
            it.from.to_owned(),
            it.to.to_owned(),
            or_unknown(&it.address),
            or_unknown(&it.protocol),
            it.permission.unwrap_or_default().to_owned(),
        ]
    });
    page.table(["from", "to", "address", "protocol", "permission"], rows);
}

fn write_step(page: &mut Page, step: &PlannedStep, wording: Wording<'_>) {
    if step.rollback_restarts.is_none() {
        page.paragraph(POINT_OF_NO_RETURN);
    }
    if let Some(topics) = interruptions(step, usize::MAX) {
        page.paragraph(&format!("Interrupted topics: {topics}."));
    }
    instructions(page, &step.actions, wording);
    let before = command(&step.before, &["--server-properties", "FILE"], wording);
    let after = command(&step.after, &["--wait"], wording);
    page.tasks([
        ("Before each node, this must return 0 on its host:".to_owned(), Some(before)),
        ("Afterward, this must return 0:".to_owned(), Some(after)),
    ]);
    if !step.schedule.is_empty() {
        let rounds = (1..).zip(&step.schedule);
        page.tasks(rounds.map(|(number, round): (usize, _)| (format!("Round {number}: {}", nodes(round)), None)));
    }
}

fn instructions(page: &mut Page, actions: &[Action], wording: Wording<'_>) {
    let mut text = Text { text: String::new(), width: None };
    all_instructions(&mut text, "Do: ", actions, wording);
    page.code(&text.text);
}

fn command(question: &Question, flags: &[&str], wording: Wording<'_>) -> String {
    let mut words = wording.tools.ask(question);
    words.extend(flags.iter().map(ToString::to_string));
    shell::command(&words)
}
