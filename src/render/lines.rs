//! The answer for a shell script: each line has a key and a value.
//!
//! Every value is escaped, so text from a cluster can't begin a new line.

use std::collections::BTreeSet;

use crate::facts::subject::Subject;
use crate::framework::step::Progress;
use crate::kafka::server_properties::edit::Difference;
use crate::render::advice::Wording;
use crate::render::headline::headline;
use crate::render::human::shown_warnings;
use crate::render::{Style, escape, next};
use crate::report::{Report, TriedFile, Warning};
use crate::rules::migration::formatted_disks::DISK_FORMAT_NOT_READ;

/// Addresses and files differ between hosts, but the expected nodes don't.
const PORTABLE_FLAGS: [&str; 2] = ["expect-brokers", "expect-controllers"];

pub(super) fn line(key: &str, value: &str) -> String {
    format!("{key} {}\n", escape(value))
}

pub(super) fn report(report: &Report) -> String {
    let mut text = line("answer", &headline(report).text());
    if let Some(id) = report.cluster_id.as_deref().filter(|id| is_word(id)) {
        text += &line("cluster", id);
    }
    for problem in &report.problems {
        text += &line("problem", problem.id);
    }
    if let Some(action) = report.actions.first() {
        text += &line("advice", &Wording::of(report).text(action));
    }
    for warning in shown_warnings(report, Style::default()) {
        text += &line("warning", &warning.message);
        if is_settled_by_disk(warning) {
            text += &line("settled-on-host", &warning.message);
        }
    }
    for assumption in report.stated_assumptions(false) {
        text += &line("warning", &assumption.message);
    }
    for part in &report.reach.not_tried {
        text += &line("not-tried", part);
    }
    for part in &report.reach.background {
        text += &line("also-not-tried", part);
    }
    for node in responding_nodes(report) {
        text += &line("responds", &next::name(node));
    }
    for (node, progress) in &report.queue {
        let key = if *progress == Progress::Taken {
            "done"
        } else {
            "remaining"
        };
        text += &line(key, &next::with_host(*node, report));
    }
    for flag in flags_for_other_hosts(report) {
        text += &line("flag", &flag);
    }
    for name in flags_for_this_host(report) {
        text += &line("own-flag", name);
    }
    if let Some(start) = report.unattended_start {
        text += &line("start", start.into());
    }
    if let Some(file) = &report.reach.file {
        text += &tried_file(file);
    }
    text
}

/// Whether the warning only says that the gate hasn't read the disk of a node.
fn is_settled_by_disk(warning: &Warning) -> bool {
    warning.id == DISK_FORMAT_NOT_READ.id
}

fn responding_nodes(report: &Report) -> impl Iterator<Item = Subject> {
    report.nodes.iter().filter(|it| it.reachable).filter_map(|it| it.node)
}

fn tried_file(file: &TriedFile) -> String {
    let mut text = line("file", file.readiness.into());
    text += &line("checked", file.checked);
    if let Some(pid) = file.pid {
        text += &line("pid", &pid.to_string());
    }
    if let Some(service) = &file.service {
        text += &line("service", &service.name);
        if let Some(limit) = &service.stop_limit {
            text += &line("stop-limit", limit);
        }
        if service.stop_returns_early {
            text += &line("stop-first", &service.name);
        }
    }
    for change in file.changes.iter().flatten().flat_map(Difference::lines) {
        text += &line("change", &change);
    }
    text
}

/// The flags with which a gate on another host asks the same cluster, and knows the decisions of the operator.
fn flags_for_other_hosts(report: &Report) -> Vec<String> {
    let question = &report.question;
    let connection = &report.connection;
    let mut values: Vec<(&str, String)> = Vec::new();
    values.extend(report.cluster_name.clone().map(|name| ("cluster", name)));
    values.extend(report.cluster_id.clone().map(|id| ("expect-cluster-id", id)));
    for flag in connection.flags.iter().filter(|it| PORTABLE_FLAGS.contains(&it.key)) {
        values.push((flag.key, flag.value.replace(' ', "")));
    }
    for waiver in &question.accepted {
        values.push(("accept", waiver.to_string()));
    }
    for topic in &connection.ignored_topics {
        values.push(("ignore-topic", topic.clone()));
    }
    values.extend(report.soak_receipt.clone().map(|it| ("soak-receipt", it)));
    values.push(("at-once", question.at_once.unwrap_or(1).to_string()));
    values.retain(|(_, value)| is_word(value));

    let mut flags: Vec<String> = values.iter().map(|(key, value)| format!("--{key}={value}")).collect();
    if question.controllers_stopped {
        flags.push("--controllers-stopped".to_owned());
    }
    flags
}

/// The names of the flags that select or reach the cluster, and that [`flags_for_other_hosts`] doesn't have.
fn flags_for_this_host(report: &Report) -> BTreeSet<&'static str> {
    let passed_on = flags_for_other_hosts(report);
    let is_passed_on = |key: &str| passed_on.iter().any(|flag| flag.starts_with(&format!("--{key}=")));
    let own = report.connection.flags.iter().filter(|flag| !is_passed_on(flag.key));
    own.map(|flag| flag.name).collect()
}

/// Whether the text stays one word without quotes. ssh passes it through a second shell, and a loop uses the id of the
/// cluster in the name of a file.
fn is_word(text: &str) -> bool {
    !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || "._-,:".contains(c))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_from_a_cluster_is_never_a_second_line_or_word() {
        assert_eq!(line("warning", "a\nflag --accept=x").lines().count(), 1);
        assert!(
            ["MkU3OEVB-TcwNTJ_NDM2Qg", "1-3,7", "team.orders"]
                .into_iter()
                .all(is_word)
        );
        assert!(!["", "a b", "../etc", "a;b", "$(id)", "*"].into_iter().any(is_word));
    }
}
