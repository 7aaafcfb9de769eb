//! The report of several clusters: one line for each, problems first.

use std::collections::BTreeMap;

use serde_json::value::RawValue;

use crate::probe::snapshot::Timestamp;
use crate::render::human::Text;
use crate::render::json::{line, notes, object, times};
use crate::render::nagios::{plain, plugin_output};
use crate::render::prometheus::Metrics;
use crate::render::{Document, Row, Style, sanitize};
use crate::report::Warning;
use crate::report::exit::{self, Exit};
use crate::report::warning::SettingsWarning;
use crate::signals::subject::join;
use crate::text::shell;

/// Worst first. Any other exit code counts as unknown.
const ORDER: [&Exit; 4] = [&exit::BLOCKED, &exit::NOT_YET, &exit::UNKNOWN, &exit::COMPLETE];

/// Among more clusters, those without a problem are only counted.
const ROWS_MAX: usize = 10;

pub struct Member {
    /// In the config file.
    pub name: String,
    pub document: Box<dyn Document>,
}

impl Member {
    fn exit(&self) -> &'static Exit {
        let exit = self.document.monitoring_exit();
        if ORDER.contains(&exit) || exit.signal().is_some() { exit } else { &exit::UNKNOWN }
    }

    fn is_fine(&self) -> bool {
        self.exit() == &exit::COMPLETE
    }

    /// Signals come first.
    fn rank(&self) -> Option<usize> {
        ORDER.iter().position(|exit| *exit == self.exit())
    }
}

pub struct Fleet {
    /// What is true of a cluster without a problem. `None` for `status`.
    answer: Option<&'static str>,
    members: Vec<Member>,
    began: Timestamp,
    ended: Timestamp,
}

impl Fleet {
    pub fn new(answer: Option<&'static str>, mut members: Vec<Member>, (began, ended): (Timestamp, Timestamp)) -> Self {
        members.sort_by_key(Member::rank);
        Self { answer, members, began, ended }
    }

    fn count_fine(&self) -> usize {
        self.members.iter().filter(|member| member.is_fine()).count()
    }

    fn summary(&self) -> String {
        let (total, fine) = (self.members.len(), self.count_fine());
        let plural = if total == 1 { "" } else { "s" };
        match self.answer {
            Some(answer) => format!("{answer}: {fine} of {total} cluster{plural}."),
            None if fine == total => format!("No problem in {total} cluster{plural}."),
            None => format!("Action needed in {} of {total} cluster{plural}.", total - fine),
        }
    }

    /// `None` for several clusters.
    pub fn only_document(&self) -> Option<&dyn Document> {
        match self.members.as_slice() {
            [member] => Some(&*member.document),
            _ => None,
        }
    }

    pub fn into_members(self) -> Vec<Member> {
        self.members
    }

    /// What concerns the config file, once for all clusters.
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
        warnings.extend(names.into_iter().filter(|(_, names)| names.len() > 1).map(|(id, mut names)| {
            names.sort_by(Ord::cmp);
            let message = format!("{} are the same cluster ({id}). Correct the wrong address.", join(&names));
            Warning { id: SettingsWarning::ClusterRepeated.id(), subject: None, message }
        }));
        warnings
    }

    fn rows(&self, with_all: bool) -> Vec<(String, Row)> {
        let shown = self.members.iter().filter(|member| with_all || !member.is_fine());
        let row = |member: &Member| {
            let (name, mut row) = (sanitize(&member.name), member.document.row());
            if row.has_timed_out {
                row.message.extend([" Retry with --cluster ", &shell::quote(&member.name), " --request-timeout 30s."]);
            }
            (name, row)
        };
        shown.map(row).collect()
    }
}

impl Document for Fleet {
    fn exit(&self) -> &'static Exit {
        let are_done = self.members.iter().all(|member| member.document.exit() == &exit::DONE);
        if are_done { &exit::DONE } else { self.monitoring_exit() }
    }

    fn human(&self, style: Style) -> String {
        let rows = self.rows(style.times || self.members.len() <= ROWS_MAX);
        let width =
            |cell: fn(&(String, Row)) -> &String| rows.iter().map(|row| cell(row).chars().count()).max().unwrap_or(0);
        let (names, versions) = (width(|(name, _)| name), width(|(_, row)| &row.version));
        let states = width(|(_, row)| &row.state);
        let mut text = Text { text: self.summary() + "\n", width: style.width };
        for (name, Row { version, state, message, .. }) in &rows {
            let columns = format!("  {name:names$}   {version:versions$}   {state:states$}");
            let length = columns.chars().count() + 3 + message.chars().count();
            if style.width.is_none_or(|width| length <= width) {
                text.text.extend([format!("{columns}   {message}").trim_end(), "\n"]);
            } else {
                text.text.extend([columns.trim_end(), "\n"]);
                text.line("      ", message);
            }
        }
        if rows.len() < self.members.len() {
            text.line("  ", &format!("… {} without a problem: -v", self.members.len() - rows.len()));
        }
        for warning in self.warnings() {
            text.line("Warning: ", &warning.message);
        }
        text.text
    }

    /// Each cluster has the document that the command returns for it alone.
    fn json(&self, command: &[String], findings: bool) -> String {
        let documents: Vec<String> =
            self.members.iter().map(|member| member.document.json(command, findings)).collect();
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
        true
    }

    fn monitoring_exit(&self) -> &'static Exit {
        self.members.first().map_or(&exit::COMPLETE, Member::exit)
    }

    fn nagios(&self, is_verbose: bool) -> String {
        let total = self.members.len();
        let perfdata = format!("clusters={total};;;0 problems={};;;0", total - self.count_fine());
        let rows = self.rows(is_verbose).into_iter();
        let rows = rows.map(|(name, row)| format!("{}: {}\n", plain(&name), plain(&row.message)));
        let warnings = self.warnings().into_iter().map(|warning| format!("Warning: {}\n", plain(&warning.message)));
        plugin_output(self.monitoring_exit(), &self.summary(), &perfdata, rows.chain(warnings))
    }

    /// A metric must not occur twice, so the samples of all clusters are merged.
    fn prometheus(&self) -> String {
        let mut metrics: BTreeMap<String, String> = BTreeMap::new();
        for member in &self.members {
            let mut own = Metrics { text: member.document.prometheus(), cluster: &member.name };
            let help = "Exit code for each of several clusters, also for one that could not be checked.";
            own.add("fleet_exit_code", help, [(vec![], member.exit().code.to_string())]);
            for metric in own.text.split("# HELP ").skip(1) {
                // The help and the type have a line each.
                let end = metric.match_indices('\n').nth(1).map_or(metric.len(), |(end, _)| end + 1);
                let (head, samples) = metric.split_at(end);
                metrics.entry(head.to_owned()).or_default().push_str(samples);
            }
        }
        metrics.into_iter().flat_map(|(head, samples)| ["# HELP ".to_owned(), head, samples]).collect()
    }
}
