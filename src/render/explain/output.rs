//! The output of `explain`, as text in 80 columns and as JSON.

use std::fmt::Write as _;

use serde::Serialize;
use strum::IntoEnumIterator;

use crate::framework::config_change::ConfigChange;
use crate::questions::migration::stages::STAGES;
use crate::render::explain::sentences::cautions;
use crate::render::explain::{Article, Checklist, Kind, checklists, failure, requirement};
use crate::render::human::wrapped;
use crate::render::json::{line, object};
use crate::render::{Document, Style};
use crate::rules::guards::GUARDS;

/// The output of `explain stages`.
pub struct Stages;

impl Document for Stages {
    fn human(&self, _: Style) -> String {
        stages()
    }

    fn json(&self, command: &[String], _: bool) -> String {
        let safety_checks = GUARDS.iter().map(|guard| {
            let conditions: Vec<String> = guard.assertion.conditions().iter().map(ToString::to_string).collect();
            object! { id: guard.id, of: guard.scope.words(), brief: failure(guard), conditions, action: guard.remedy.id }
        });
        let body = object! {
            stages: STAGES.iter().map(|stage| stage_json(&Checklist::of_stage(stage))).collect::<Vec<_>>(),
            health: stage_json(&Checklist::of_health()),
            safety_checks: safety_checks.collect::<Vec<_>>(),
        };
        line(command, Some(self.exit()), "stages", body)
    }
}

/// The output of `explain` without a topic.
pub struct Topics(pub Vec<Article>);

impl Document for Topics {
    fn human(&self, style: Style) -> String {
        topics(&self.0, style.findings)
    }

    fn json(&self, command: &[String], _: bool) -> String {
        let listed = self
            .0
            .iter()
            .map(|topic| object! { id: topic.id, topic: topic.topic, brief: &topic.brief });
        let body = object! { topics: listed.collect::<Vec<_>>() };
        line(command, Some(self.exit()), "topics", body)
    }
}

impl Document for Article {
    fn human(&self, _: Style) -> String {
        topic(self)
    }

    fn json(&self, command: &[String], _: bool) -> String {
        line(
            command,
            Some(self.exit()),
            "explanation",
            Self {
                brief: headline(self),
                ..self.clone()
            },
        )
    }
}

fn stage_json(stage: &Checklist) -> impl Serialize + use<> {
    let checks = stage.checks.iter().map(|check| {
        object! {
            id: check.id,
            of: check.scope.words(),
            brief: requirement(check),
            condition: check.assertion.to_string(),
            required: !check.is_optional,
            when: check.when.map(|when| when.text),
            action: check.remedy.id,
        }
    });
    object! {
        id: stage.id,
        title: stage.title,
        complete_when: stage.complete_when,
        checks: checks.collect::<Vec<_>>(),
    }
}

/// The checks of every stage and of health, and the safety checks.
fn stages() -> String {
    let mut text = "The migration has four stages. Each is complete when all its checks pass.\n\
        health and quorum-dynamic follow, which aren't part of the migration.\n"
        .to_owned();
    for stage in checklists() {
        let number = STAGES
            .iter()
            .position(|other| other.id == stage.id)
            .map(|index| format!("{}. ", index + 1));
        let _ = writeln!(text, "\n{}{}: {}", number.unwrap_or_default(), stage.id, stage.title);
        let marker = |required| if required { ' ' } else { '*' };
        let checks = stage
            .checks
            .iter()
            .map(|check| (check.id, marker(!check.is_optional), requirement(check)));
        list(&mut text, checks);
    }
    text.push_str("\nSafety checks: dangerous situations that block every stage\n");
    list(&mut text, GUARDS.iter().map(|guard| (guard.id, ' ', failure(guard))));
    text.push_str("\n* optional: if the value is unknown, the check is skipped\n");
    text.push_str("kraft-check explain ID shows how to check and fix each of them.\n");
    text
}

fn list(text: &mut String, entries: impl Iterator<Item = (&'static str, char, String)>) {
    for (id, marker, brief) in entries {
        wrapped(text, &format!("  {:<26}{marker} ", name(id)), &brief);
    }
}

fn topic(topic: &Article) -> String {
    if topic.id == "stages" {
        return stages();
    }
    // Guides are complete texts. `agents` can be appended to a file.
    if topic.topic == Kind::Guide && topic.see.is_empty() {
        return topic.meaning.clone().unwrap_or_default();
    }
    let mut text = String::new();
    wrapped(&mut text, "", &format!("{}: {}", name(topic.id), headline(topic)));
    section(&mut text, "Meaning", topic.meaning.as_slice());
    check(&mut text, topic);
    // The only advice of an action is its brief.
    if topic.fix != [topic.brief.as_str()] {
        section(&mut text, "Fix", &topic.fix);
    }
    configuration(&mut text, topic.config.as_ref());
    section(&mut text, "Don't", &topic.never);
    let causes = topic.causes.iter().map(|cause| {
        let id = cause.id.map_or_else(String::new, |id| format!(" [{id}]"));
        format!("{} Sign: {}{id}", cause.text, cause.identified_by)
    });
    section(&mut text, "Causes", &causes.collect::<Vec<_>>());
    more(&mut text, topic);
    text
}

/// The headline of a check begins with a condition, so that the page doesn't read like a diagnosis of the cluster.
fn headline(topic: &Article) -> String {
    let is_check = matches!(topic.topic, Kind::Check | Kind::SafetyCheck | Kind::Condition);
    format!("{}{}", if is_check { "If this check fails: " } else { "" }, topic.brief)
}

fn section(text: &mut String, heading: &str, entries: &[String]) {
    if !entries.is_empty() {
        let _ = writeln!(text, "\n{heading}");
    }
    let prefix = if entries.len() > 1 { "  - " } else { "  " };
    for entry in entries {
        wrapped(text, prefix, entry);
    }
}

fn check(text: &mut String, topic: &Article) {
    if !topic.manual_steps.is_empty() {
        text.push_str("\nCheck\n");
    }
    for step in &topic.manual_steps {
        // Commands aren't wrapped, so that they can be pasted.
        for (index, command) in step.command.lines().enumerate() {
            let _ = writeln!(text, "  {} {command}", if index == 0 { '$' } else { ' ' });
        }
        wrapped(text, "    ", step.shows);
    }
    for variable in &topic.variables {
        wrapped(text, &format!("  ${}: ", variable.id), &variable.brief);
    }
}

fn configuration(text: &mut String, config: Option<&ConfigChange>) {
    let Some(
        change @ ConfigChange {
            set, rename, remove, ..
        },
    ) = config
    else {
        return;
    };
    text.push_str("\nConfiguration\n");
    for (key, value) in set.iter() {
        let value = value.as_deref().unwrap_or("...");
        // In a properties file, a backslash continues the line.
        let separator = if key.len() + value.len() < 70 {
            ""
        } else {
            "\\\n            "
        };
        let _ = writeln!(text, "  set     {key}={separator}{value}");
    }
    for (from, to) in rename {
        let _ = writeln!(text, "  rename  {from} to {to}");
    }
    for key in remove {
        let _ = writeln!(text, "  remove  {key}");
    }
    if let Some(cautions) = cautions(change) {
        wrapped(text, "  ", &cautions);
    }
}

fn more(text: &mut String, topic: &Article) {
    let heading = match topic.topic {
        Kind::Stage | Kind::Health | Kind::Gate => "Checks",
        Kind::Action => "Recommended if",
        Kind::Guide => "Codes",
        _ => "",
    };
    if !heading.is_empty() && !topic.see.is_empty() {
        let _ = writeln!(text, "\n{heading}");
        list(
            text,
            topic
                .see
                .iter()
                .map(|see_also| (see_also.id, ' ', see_also.brief.clone())),
        );
    }
    let related: Vec<&str> = topic.see.iter().map(|see_also| see_also.id).collect();
    let related = (heading.is_empty() && !related.is_empty())
        .then(|| format!("See also: kraft-check explain {}", related.join(", ")));
    let source = topic.source.map(|source| format!("Source: {source}"));
    let entries = [topic.documentation.map(ToOwned::to_owned), source, related];
    if entries.iter().any(Option::is_some) {
        text.push_str("\nMore\n");
    }
    for entry in entries.iter().flatten() {
        wrapped(text, "  ", entry);
    }
}

fn topics(topics: &[Article], with_all: bool) -> String {
    let mut text = "kraft-check explain ID shows what an id means, and how to check and fix it.\n".to_owned();
    let is_main = |kind: Kind| {
        matches!(
            kind,
            Kind::Guide | Kind::Stage | Kind::Health | Kind::Gate | Kind::SafetyCheck
        )
    };
    // The guide `exit-codes` lists the exit codes.
    for kind in Kind::iter().filter(|kind| is_main(*kind) || with_all && *kind != Kind::ExitCode) {
        let of_kind = topics.iter().filter(|topic| topic.topic == kind);
        let _ = writeln!(text, "\n{}", kind.heading());
        if is_main(kind) {
            list(&mut text, of_kind.map(|topic| (topic.id, ' ', topic.brief.clone())));
        } else {
            wrapped(
                &mut text,
                "  ",
                &of_kind.map(|topic| topic.id).collect::<Vec<_>>().join(", "),
            );
        }
    }
    if !with_all {
        text.push_str("\nEvery other id in a report has a page, too. -v lists them.\n");
    }
    text
}

/// A gate is spelled as on the command line.
fn name(id: &str) -> String {
    id.replace(':', " ")
}
