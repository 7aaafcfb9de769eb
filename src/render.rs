//! Output formats. Renderers add no judgement: the verdict is the same in every format.

#![allow(non_camel_case_types, reason = "object! names type parameters like JSON keys")]

pub mod advice;
pub mod clients;
mod completion;
pub mod diagnosis;
pub mod explain;
mod findings;
pub mod fleet;
pub mod headline;
pub mod human;
mod impact;
pub mod json;
pub(crate) mod layout;
mod lines;
pub mod markdown;
pub mod nagios;
mod next;
pub mod prometheus;
pub mod rehearsal;
pub(crate) mod roadmap;
pub mod settings;
pub mod status_line;
mod zookeeper_shell;

use clap::ValueEnum;

use crate::report::exit::{self, Exit};
use crate::report::warning::SettingsWarning;
use crate::report::{Report, Warning};
use crate::text::shell::is_invisible;

pub use crate::render::status_line::status_line;

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Format {
    Human,
    Json,
    /// One JSON document per line: every event of a wait, then the report.
    Jsonl,
    /// The output of a monitoring plugin, with performance data.
    Nagios,
    /// Metrics for the textfile collector of `node_exporter`.
    Prometheus,
    /// For a change ticket.
    Markdown,
    /// The nodes that may restart now, one on each line with its host. Only for a gate.
    Next,
    /// One fact on each line, after a word that names it. For shell scripts.
    Lines,
    /// The file in --server-properties with the changes of the step. It is only written if the gate is open.
    Properties,
    /// The input for zookeeper-shell.sh, if gate rollback prints a command that needs it.
    ZookeeperShell,
}

impl Format {
    /// Whether the events of `wait` precede the document.
    pub fn has_events(self) -> bool {
        self == Self::Jsonl
    }

    /// A monitoring plugin reports the state of the worst problem.
    pub fn exit(self, document: &dyn Document) -> &'static Exit {
        if self == Self::Nagios {
            document.plugin_exit()
        } else {
            document.exit()
        }
    }

    /// Monitoring plugins only support exit codes from 0 to 3.
    pub fn exit_code(self, exit: &Exit) -> u8 {
        if self == Self::Nagios {
            exit.nagios_code()
        } else {
            exit.code
        }
    }
}

#[derive(Debug, Clone, Copy, Default)]
#[expect(clippy::struct_excessive_bools, reason = "the options are independent")]
pub struct Style {
    /// Whether to list every check with its evidence.
    pub findings: bool,
    /// Whether that list has a line for each node, and the checks that don't apply.
    pub every_finding: bool,
    /// Whether text output includes the table of nodes and the latency of each node.
    pub times: bool,
    pub coloured: bool,
    /// Whether a report is a single line of text, for the log of `--watch`.
    pub one_line: bool,
    /// Width of the terminal. `None` if the output is piped, which turns off wrapping and indentation.
    pub width: Option<usize>,
}

/// The line of one cluster in a report of several.
#[derive(Debug, Default)]
pub struct Row {
    pub version: String,
    /// Where the cluster is in the migration.
    pub stage: &'static str,
    pub message: String,
    /// The id of the first problem.
    pub problem: Option<&'static str>,
    /// The warnings about the cluster itself.
    pub notes: Vec<Warning>,
    /// Whether a longer timeout could change the answer.
    pub has_timed_out: bool,
    pub cluster_id: Option<String>,
    /// The warnings about settings. A person must see them, although the line has no room for warnings.
    pub warnings: Vec<Warning>,
}

/// The warnings about settings that have no effect.
pub(crate) fn about_settings(warnings: &[Warning]) -> Vec<Warning> {
    let ids = [
        SettingsWarning::KeyIgnored.id(),
        SettingsWarning::VariableIgnored.id(),
        SettingsWarning::PauseWithoutUnit.id(),
    ];
    warnings
        .iter()
        .filter(|warning| ids.contains(&warning.id))
        .cloned()
        .collect()
}

/// The output of a command. Texts end in a line feed.
pub trait Document: Send {
    fn exit(&self) -> &'static Exit {
        &exit::COMPLETE
    }

    fn human(&self, style: Style) -> String;

    /// Returns one line. `command` holds the command without flags, such as `["stage", "finalized"]`.
    fn json(&self, command: &[String], findings: bool) -> String;

    /// Writes the part of the Markdown page that follows the command, the time and the exit code.
    fn markdown(&self, page: &mut markdown::Page) {
        page.code(&self.human(Style {
            findings: true,
            times: true,
            ..Style::default()
        }));
    }

    /// Whether this is the result of a check of the cluster, which monitoring needs.
    fn has_verdict(&self) -> bool {
        false
    }

    /// What this cluster contributes to the exit code for several clusters.
    fn monitoring_exit(&self) -> &'static Exit {
        self.exit()
    }

    /// The state of a monitoring plugin.
    fn plugin_exit(&self) -> &'static Exit {
        self.monitoring_exit()
    }

    /// The output of a monitoring plugin.
    fn nagios(&self, _is_verbose: bool) -> String {
        nagios::error(exit::USAGE.name, NO_VERDICT)
    }

    /// Returns the metrics. They are empty without a verdict, so that the previous ones become stale.
    fn prometheus(&self) -> String {
        String::new()
    }

    /// Returns the input for `zookeeper-shell.sh`. It is empty unless the advice has a command that reads it.
    fn zookeeper_shell(&self) -> String {
        String::new()
    }

    /// Lists the nodes that may restart now. The list is empty unless a gate is open.
    fn next(&self) -> String {
        String::new()
    }

    /// The facts for a shell script. Every document has at least its answer.
    fn lines(&self) -> String {
        let text = self.human(Style::default());
        lines::line("answer", text.lines().next().unwrap_or_default())
    }

    /// The line in a report of several clusters.
    fn row(&self) -> Row {
        Row::default()
    }
}

impl Document for Report {
    fn exit(&self) -> &'static Exit {
        exit::for_report(self)
    }

    fn human(&self, style: Style) -> String {
        human::report(self, style)
    }

    fn json(&self, command: &[String], findings: bool) -> String {
        json::line(
            command,
            Some(self.exit()),
            "report",
            json::report(self, self.exit(), findings),
        )
    }

    fn markdown(&self, page: &mut markdown::Page) {
        markdown::report::write(page, self);
    }

    /// The metrics of a plan would look like those of `health`.
    fn has_verdict(&self) -> bool {
        self.roadmap.is_none()
    }

    fn monitoring_exit(&self) -> &'static Exit {
        exit::for_monitoring(self)
    }

    fn plugin_exit(&self) -> &'static Exit {
        exit::for_plugin(self)
    }

    fn nagios(&self, is_verbose: bool) -> String {
        nagios::report(self, self.plugin_exit(), is_verbose)
    }

    fn prometheus(&self) -> String {
        prometheus::report(self, self.exit())
    }

    fn zookeeper_shell(&self) -> String {
        zookeeper_shell::input(self)
    }

    fn next(&self) -> String {
        next::lines(self)
    }

    fn lines(&self) -> String {
        lines::report(self)
    }

    fn row(&self) -> Row {
        human::row(self)
    }
}

/// Text that is the same in every format. Empty if a command has written everything itself.
pub struct Literal(pub String);

impl Document for Literal {
    fn human(&self, _: Style) -> String {
        self.0.clone()
    }

    fn json(&self, _: &[String], _: bool) -> String {
        self.0.clone()
    }
}

pub const NO_VERDICT: &str =
    "-o nagios and -o prometheus need a command that checks the cluster: status, stage, gate, health, clients or wait";

pub const ONE_DOCUMENT: &str = "-o jsonl needs --wait. Use -o json";

pub const SCHEMA: &str = include_str!("../docs/schema.json");

/// `command` contains the flags only for Markdown.
pub fn render(document: &dyn Document, format: Format, style: Style, command: &[String]) -> String {
    match format {
        Format::Human => document.human(style),
        Format::Json if style.width.is_some() => indented(&document.json(command, style.findings)),
        Format::Json | Format::Jsonl => document.json(command, style.findings),
        Format::Nagios => document.nagios(style.times),
        Format::Prometheus => document.prometheus(),
        Format::Markdown => markdown::document(document, command),
        Format::ZookeeperShell => document.zookeeper_shell(),
        Format::Next => document.next(),
        Format::Lines => document.lines(),
        // The command writes this file itself, because the file isn't text and has secrets.
        Format::Properties => String::new(),
    }
}

/// Indents a line of JSON for people who read it on a terminal.
fn indented(line: &str) -> String {
    let value: Option<serde_json::Value> = serde_json::from_str(line).ok();
    value
        .and_then(|value| serde_json::to_string_pretty(&value).ok())
        .map_or_else(|| line.to_owned(), |text| json::visible(text) + "\n")
}

/// The limit for text that can come from a peer, in characters. Advice is shorter, also with the names of its nodes.
const TEXT_MAX: usize = 512;

/// Escapes control characters and invisible characters, and truncates the text.
pub(crate) fn sanitize(text: &str) -> String {
    match text.char_indices().nth(TEXT_MAX) {
        Some((end, _)) => escape(text.get(..end).unwrap_or_default()) + "…",
        None => escape(text),
    }
}

/// A line for standard error. It isn't truncated, because it comes from the operator's files.
pub fn remark(line: &str) -> String {
    format!("kraft-check: {}\n", escape(line))
}

/// Escapes like [`sanitize`], but never truncates the text.
fn escape(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for c in text.chars() {
        if c.is_control() || is_invisible(c) {
            escaped.extend(c.escape_unicode());
        } else {
            escaped.push(c);
        }
    }
    escaped
}
