//! The output of `rehearse`: a table for people, or a JSON document of kind `rehearsal`.

use serde::Serialize;

use crate::render::human::word;
use crate::render::json::{line, object};
use crate::render::{Document, Style};
use crate::report::{PhaseReport, RehearsalReport, Report};

const LEGEND: &str = "\
Each row is a phase of the migration to KRaft, or of a rollback to ZooKeeper.
Each column is the answer of kraft-check stage NAME in that phase.
A stage is unknown if a node doesn't answer, such as a stopped controller.
";
const NEXT_STEPS: &str = "\
To check a real cluster, pass the address of one broker:
  kraft-check status -b HOST:PORT
  kraft-check stage brokers-migrated -b HOST:PORT
";
/// The width of the longest verdict, `complete`.
const VERDICT_WIDTH: usize = 8;

impl Document for RehearsalReport {
    fn human(&self, _: Style) -> String {
        format!("{}\n\n{LEGEND}\n{}\n{NEXT_STEPS}", self.what, table(&self.phases))
    }

    fn json(&self, command: &[String], _: bool) -> String {
        let phases = self.phases.iter().map(|PhaseReport { id, title, stages }| {
            object! {
                id,
                title,
                stages: stages.iter().map(stage).collect::<Vec<_>>(),
            }
        });
        let body = object! { simulated: &self.what, phases: phases.collect::<Vec<_>>() };
        line(command, Some(self.exit()), "rehearsal", body)
    }
}

/// One line per phase and one column per stage. The names of stages take two lines, so that the table fits 80 columns.
fn table(phases: &[PhaseReport]) -> String {
    let stages = phases.first().map_or(&[][..], |phase| &phase.stages);
    let names = stages.iter().map(|report| {
        let id = report.subject_id();
        id.split_at(id.find('-').map_or(id.len(), |hyphen| hyphen + 1))
    });
    let widths: Vec<usize> = names
        .clone()
        .map(|(start, end)| start.len().max(end.len()).max(VERDICT_WIDTH))
        .collect();
    let title_width = phases
        .iter()
        .map(|phase| phase.title.chars().count())
        .max()
        .unwrap_or(0);
    let row = |title: &str, cells: Vec<&str>| {
        let cells: Vec<String> = cells
            .iter()
            .zip(&widths)
            .map(|(cell, width)| format!("{cell:<width$}"))
            .collect();
        format!("{title:<title_width$} {}\n", cells.join("  ").trim_end())
    };
    let (starts, ends) = names.unzip();
    let verdicts = |phase: &PhaseReport| phase.stages.iter().map(|report| word(report.verdict)).collect();
    let rows = phases.iter().map(|phase| row(&phase.title, verdicts(phase)));
    [row("", starts), row("", ends)].into_iter().chain(rows).collect()
}

fn stage(report: &Report) -> impl Serialize {
    object! {
        id: report.subject_id(),
        position: report.stage.and_then(|stage| stage.position),
        verdict: report.verdict.word(),
        summary: report.summary.to_string(),
    }
}
