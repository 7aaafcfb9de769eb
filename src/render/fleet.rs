//! The report of several clusters: one line for each, problems first.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use serde_json::value::RawValue;

use crate::facts::subject::join;
use crate::probe::snapshot::Timestamp;
use crate::render::human::{Text, in_colour};
use crate::render::json::{line, notes, object, times};
use crate::render::layout::{aligned, counted};
use crate::render::markdown::Page;
use crate::render::nagios::{plain, plugin_output};
use crate::render::prometheus::Metrics;
use crate::render::{Document, Row, Style, sanitize};
use crate::report::exit::{self, Exit};
use crate::report::warning::SettingsWarning;
use crate::report::{Verdict, Warning};
use crate::text::shell;

/// The exit codes of the clusters, worst first. Any other exit code counts as unknown.
const ORDER: [&Exit; 4] = [&exit::BLOCKED, &exit::NOT_YET, &exit::UNKNOWN, &exit::COMPLETE];

const HEADER: [&str; 5] = ["cluster", "answer", "Kafka", "stage", "warnings"];

/// The words that a command uses for its answers.
#[derive(Debug, Clone, Copy)]
pub struct Answers {
    pub yes: &'static str,
    pub no: &'static str,
    pub blocked: &'static str,
    pub is_for_monitoring: bool,
}

pub struct Member {
    /// The name of the cluster in the config file.
    pub name: String,
    pub document: Box<dyn Document>,
}

impl Member {
    fn exit(&self) -> &'static Exit {
        ordered(self.document.monitoring_exit())
    }

    /// The state for Nagios, which follows the impact on clients.
    fn state(&self) -> &'static Exit {
        ordered(self.document.plugin_exit())
    }

    fn is_fine(&self) -> bool {
        self.exit() == &exit::COMPLETE
    }

    fn verdict(&self) -> Verdict {
        match self.exit() {
            exit if exit == &exit::BLOCKED => Verdict::Blocked,
            exit if exit == &exit::NOT_YET => Verdict::NotYet,
            _ if self.document.exit() == &exit::DONE => Verdict::Done,
            exit if exit == &exit::COMPLETE => Verdict::Complete,
            _ => Verdict::Unknown,
        }
    }
}

fn ordered(exit: &'static Exit) -> &'static Exit {
    if ORDER.contains(&exit) || exit.signal().is_some() {
        exit
    } else {
        &exit::UNKNOWN
    }
}

/// Returns the position in [`ORDER`]. It is `None` for a signal, which therefore sorts first.
fn rank(exit: &Exit) -> Option<usize> {
    ORDER.iter().position(|other| *other == exit)
}

pub struct Fleet {
    answers: Answers,
    members: Vec<Member>,
    began: Timestamp,
    ended: Timestamp,
}

impl Fleet {
    pub fn new(answers: Answers, mut members: Vec<Member>, (began, ended): (Timestamp, Timestamp)) -> Self {
        members.sort_by_key(|member| (rank(member.exit()), Reverse(member.verdict())));
        Self {
            answers,
            members,
            began,
            ended,
        }
    }

    fn count_fine(&self) -> usize {
        self.members.iter().filter(|member| member.is_fine()).count()
    }

    fn word(&self, verdict: Verdict) -> &'static str {
        match verdict {
            Verdict::Complete => self.answers.yes,
            Verdict::NotYet => self.answers.no,
            Verdict::Blocked => self.answers.blocked,
            Verdict::Done | Verdict::Unknown => verdict.word(),
        }
    }

    /// Counts the answers, as in `12 clusters: 2 blocked, 2 not yet, 4 open, 4 done.`
    fn summary(&self) -> String {
        let count = |verdict| {
            let count = self.members.iter().filter(|member| member.verdict() == verdict).count();
            (count > 0).then(|| format!("{count} {}", self.word(verdict)))
        };
        let verdicts = [
            Verdict::Blocked,
            Verdict::NotYet,
            Verdict::Unknown,
            Verdict::Complete,
            Verdict::Done,
        ];
        let counts: Vec<String> = verdicts.into_iter().filter_map(count).collect();
        format!("{}: {}.", counted(self.members.len(), "cluster"), counts.join(", "))
    }

    /// Returns the document of the only cluster, or `None` if there are several.
    pub fn only_document(&self) -> Option<&dyn Document> {
        match self.members.as_slice() {
            [member] => Some(&*member.document),
            _ => None,
        }
    }

    pub fn into_members(self) -> Vec<Member> {
        self.members
    }

    /// Returns the warnings about the config file, once for all clusters.
    fn warnings(&self) -> Vec<Warning> {
        let mut warnings: Vec<Warning> = Vec::new();
        let mut names: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for member in &self.members {
            let row = member.document.row();
            if let Some(id) = row.cluster_id {
                names.entry(id).or_default().push(sanitize(&member.name));
            }
            let is_new = |warning: &Warning| warnings.iter().all(|other| other.message != warning.message);
            let new: Vec<Warning> = row.warnings.into_iter().filter(is_new).collect();
            warnings.extend(new);
        }
        warnings.extend(
            names
                .into_iter()
                .filter(|(_, names)| names.len() > 1)
                .map(|(id, mut names)| {
                    names.sort_by(Ord::cmp);
                    let message = format!(
                        "{} are the same cluster ({id}). Correct the wrong address.",
                        join(&names)
                    );
                    SettingsWarning::ClusterRepeated.with(message)
                }),
        );
        warnings
    }

    fn cells(&self, member: &Member, row: &Row) -> [String; 5] {
        let warnings = if row.notes.is_empty() {
            String::new()
        } else {
            row.notes.len().to_string()
        };
        [
            sanitize(&member.name),
            self.word(member.verdict()).to_owned(),
            row.version.clone(),
            row.stage.to_owned(),
            warnings,
        ]
    }

    fn rows(&self) -> Vec<(&Member, Row)> {
        let row = |member: &Member| {
            let mut row = member.document.row();
            if row.has_timed_out {
                row.message.extend([
                    " Retry with --cluster ",
                    &shell::quote(&member.name),
                    " --request-timeout 30s.",
                ]);
            }
            row
        };
        self.members.iter().map(|member| (member, row(member))).collect()
    }
}

impl Document for Fleet {
    fn exit(&self) -> &'static Exit {
        let are_done = self.members.iter().all(|member| member.document.exit() == &exit::DONE);
        if are_done { &exit::DONE } else { self.monitoring_exit() }
    }

    /// If a message doesn't fit into its line, only the id of the problem remains. `-v` prints it, and the warnings.
    fn human(&self, style: Style) -> String {
        let rows = self.rows();
        let cells = rows.iter().map(|(member, row)| self.cells(member, row));
        let cells: Vec<_> = [HEADER.map(ToOwned::to_owned)].into_iter().chain(cells).collect();
        let mut table = aligned(&cells).into_iter();
        let mut text = Text {
            text: self.summary() + "\n",
            width: style.width,
        };
        text.text.extend([
            "  ",
            table.next().map_or_default(|header| header.join("  ")).trim_end(),
            "\n",
        ]);
        let mut has_more = false;
        for (mut cells, (member, row)) in table.zip(&rows) {
            let length = 4 + cells.join("  ").chars().count() + row.message.chars().count();
            let fits = style.width.is_none_or(|width| length <= width);
            if style.coloured {
                cells[1] = in_colour(&cells[1], member.verdict());
            }
            let details = if fits {
                &row.message
            } else {
                row.problem.unwrap_or_default()
            };
            text.text
                .extend([format!("  {}  {details}", cells.join("  ")).trim_end(), "\n"]);
            has_more |= !row.notes.is_empty() || !fits && !member.is_fine();
            if style.times {
                let notes = row.notes.iter().map(|note| format!("Warning: {}", note.message));
                (!fits)
                    .then(|| row.message.clone())
                    .into_iter()
                    .chain(notes)
                    .for_each(|line| text.line("      ", &line));
            }
        }
        if has_more && !style.times {
            text.line("", "-v prints all messages and warnings.");
        }
        for warning in self.warnings() {
            text.line("Warning: ", &warning.message);
        }
        text.text
    }

    fn markdown(&self, page: &mut Page) {
        page.paragraph(&format!("Checked {}", self.summary()));
        let rows = self.rows().into_iter().map(|(member, row)| {
            let [name, answer, version, stage, _] = self.cells(member, &row);
            let notes: Vec<&str> = row.notes.iter().map(|note| note.message.as_str()).collect();
            [name, answer, version, stage, row.message.clone(), notes.join(" ")]
        });
        page.table(["cluster", "answer", "Kafka", "stage", "details", "warnings"], rows);
        for warning in self.warnings() {
            page.paragraph(&format!("Warning: {}", warning.message));
        }
    }

    /// Each cluster has the document that the command returns for it alone.
    fn json(&self, command: &[String], findings: bool) -> String {
        let documents: Vec<String> = self
            .members
            .iter()
            .map(|member| member.document.json(command, findings))
            .collect();
        let clusters = self.members.iter().zip(&documents).map(|(member, document)| {
            let document: Option<&RawValue> = serde_json::from_str(document).ok();
            object! { name: &member.name, exit_code: member.exit().code, document }
        });
        let warnings = self.warnings();
        let body = object! {
            summary: self.summary(),
            clusters: clusters.collect::<Vec<_>>(),
            warnings: notes(&warnings),
            #[serde(flatten)]
            times: times(self.began, self.ended),
        };
        line(command, Some(self.exit()), "fleet", body)
    }

    fn has_verdict(&self) -> bool {
        self.answers.is_for_monitoring
    }

    fn monitoring_exit(&self) -> &'static Exit {
        self.members.first().map_or(&exit::COMPLETE, Member::exit)
    }

    fn plugin_exit(&self) -> &'static Exit {
        let states = self.members.iter().map(Member::state);
        states.min_by_key(|state| rank(state)).unwrap_or(&exit::COMPLETE)
    }

    fn nagios(&self, is_verbose: bool) -> String {
        let total = self.members.len();
        let perfdata = format!("clusters={total};;;0 problems={};;;0", total - self.count_fine());
        let mut rows = self.rows();
        rows.retain(|(member, _)| is_verbose || !member.is_fine());
        rows.sort_by_key(|(member, _)| rank(member.state()));
        let rows: Vec<String> = rows
            .iter()
            .map(|(member, row)| format!("{}: {}", plain(&sanitize(&member.name)), plain(&row.message)))
            .collect();
        // A pager shows only the first line.
        let summary = match rows.first() {
            Some(worst) if self.plugin_exit() == &exit::BLOCKED => format!("{} {worst}", self.summary()),
            _ => self.summary(),
        };
        let rows = rows.into_iter().map(|row| row + "\n");
        let warnings = self
            .warnings()
            .into_iter()
            .map(|warning| format!("Warning: {}\n", plain(&warning.message)));
        plugin_output(self.plugin_exit(), &summary, &perfdata, rows.chain(warnings))
    }

    /// A metric must not occur twice, so the samples of all clusters are merged.
    fn prometheus(&self) -> String {
        let mut metrics: BTreeMap<String, String> = BTreeMap::new();
        for member in &self.members {
            let mut own = Metrics {
                text: member.document.prometheus(),
                cluster: &member.name,
            };
            let help = "Exit code for each of several clusters, also for one that could not be checked.";
            own.add("fleet_exit_code", help, [(vec![], member.exit().code.to_string())]);
            for metric in own.text.split("# HELP ").skip(1) {
                // The help and the type have a line each.
                let end = metric
                    .match_indices('\n')
                    .nth(1)
                    .map_or(metric.len(), |(end, _)| end + 1);
                let (head, samples) = metric.split_at(end);
                metrics.entry(head.to_owned()).or_default().push_str(samples);
            }
        }
        metrics
            .into_iter()
            .flat_map(|(head, samples)| ["# HELP ".to_owned(), head, samples])
            .collect()
    }
}
