//! The output of `rehearse`: a table for people, or a JSON document of kind `rehearsal`.

use serde::Serialize;

use crate::migration::report::{PhaseReport, RehearsalReport, Report};
use crate::render::human::word;
use crate::render::json::{line, object};
use crate::render::{Document, Style};

/// The width of a verdict column, in characters.
const COLUMN: usize = 13;

impl Document for RehearsalReport {
    fn human(&self, _: Style) -> String {
        // One line per phase and one column per stage. The names of stages take two header lines.
        let width = self.phases.iter().map(|phase| phase.title.chars().count()).max().unwrap_or(0);
        let mut text = format!("{}\n\n", self.what);
        let mut add_line = |title: &str, cells: Vec<&str>| {
            let line = cells.iter().fold(format!("{title:<width$}"), |line, cell| format!("{line} {cell:<COLUMN$}"));
            text.extend([line.trim_end(), "\n"]);
        };
        let stages = self.phases.first().map_or(&[][..], |phase| &phase.stages);
        let names = stages.iter().map(|report| {
            let id = report.subject_id();
            id.split_at(id.find('-').map_or(id.len(), |hyphen| hyphen + 1))
        });
        let (first_line, second_line) = names.unzip();
        add_line("", first_line);
        add_line("", second_line);
        for PhaseReport { title, stages, .. } in &self.phases {
            add_line(title, stages.iter().map(|report| word(report.verdict)).collect());
        }
        text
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

fn stage(report: &Report) -> impl Serialize {
    object! {
        id: report.subject_id(),
        position: report.stage.and_then(|stage| stage.position),
        verdict: report.verdict.word(),
        summary: report.summary.to_string(),
    }
}
