//! The output of `doctor`: the answer, the nodes and what to do, or a JSON document of kind `doctor`.

use serde::Serialize;

use crate::facts::subject::{Subject, list};
use crate::probe::snapshot::ErrorKind;
use crate::questions::doctor::{MEMBERSHIP, METRICS, PLANNED, ZOOKEEPER};
use crate::render::human::Text;
use crate::render::human::nodes::NODES_MAX;
use crate::render::json::{line, notes, object, times};
use crate::render::layout::lowercase_first;
use crate::render::markdown::Page;
use crate::render::{Document, Style, explain, sanitize};
use crate::report::diagnosis::{Diagnosis, Hop, HopStatus, NodeDiagnosis};
use crate::report::exit::{self, Exit};
use crate::report::text::sentence;
use crate::rules::zookeeper::identity::ZOOKEEPER_HAS_CLUSTER;

impl Document for Diagnosis {
    fn exit(&self) -> &'static Exit {
        exit::for_diagnosis(self)
    }

    fn human(&self, style: Style) -> String {
        let mut text = Text {
            text: String::new(),
            width: style.width,
        };
        let label = self.label.as_ref().map_or_else(String::new, |name| format!("{name}: "));
        text.line("", &format!("{label}{}", summary(self)));
        for node in &self.nodes {
            let name = name(node);
            if style.findings {
                text.line("  ", &name);
                hops(&mut text, node);
                continue;
            }
            let failed = node.hops.iter().filter(|hop| hop.outcome == HopStatus::Failed);
            let mut reasons: Vec<&String> = failed.map(|hop| &hop.words).collect();
            reasons.dedup();
            for reason in reasons {
                text.line("  ", &format!("{name}: {reason}"));
            }
            if !node.fails() && self.nodes.len() <= NODES_MAX {
                text.line(
                    "  ",
                    &format!("{name}: {}", planned(node).map_or("ok", |hop| &hop.words)),
                );
            }
        }
        for user in &self.users {
            text.line("", user);
        }
        next(&mut text, self);
        migration_grants(&mut text, self);
        for warning in &self.warnings {
            text.line("Warning: ", &warning.message);
        }
        text.text
    }

    fn markdown(&self, page: &mut Page) {
        page.code(&self.human(Style::default()));
        page.heading(2, "Checks");
        let hops = self
            .nodes
            .iter()
            .flat_map(|node| node.hops.iter().map(move |hop| (node, hop)));
        let rows = hops.map(|(node, hop)| [name(node), hop.name.clone(), outcome(hop), hop.words.clone()]);
        page.table(["node", "check", "result", "details"], rows);
    }

    fn json(&self, command: &[String], _: bool) -> String {
        let body = object! {
            summary: summary(self),
            cluster: object! { name: &self.cluster_name },
            nodes: self.nodes.iter().map(node).collect::<Vec<_>>(),
            users: self.users.iter().map(|it| sanitize(it)).collect::<Vec<_>>(),
            grants: self.grants().into_iter().map(sanitize).collect::<Vec<_>>(),
            migration_grants: self.migration_grants.iter().map(|it| sanitize(it)).collect::<Vec<_>>(),
            warnings: notes(&self.warnings),
            #[serde(flatten)]
            times: times(self.began, self.ended),
        };
        line(command, Some(self.exit()), "doctor", body)
    }
}

fn planned(node: &NodeDiagnosis) -> Option<&Hop> {
    node.hops.iter().find(|hop| hop.name == PLANNED)
}

fn name(node: &NodeDiagnosis) -> String {
    node.subject
        .map_or_else(|| node.place.clone(), |subject| format!("{subject} ({})", node.place))
}

fn outcome(hop: &Hop) -> String {
    if hop.outcome == HopStatus::Passed {
        "ok"
    } else {
        hop.outcome.word()
    }
    .replace('_', " ")
}

fn hops(text: &mut Text, node: &NodeDiagnosis) {
    for hop in &node.hops {
        let outcome = outcome(hop);
        let id = hop.id.map_or_else(String::new, |id| format!(" [{id}]"));
        text.line(
            &format!("    {outcome:<10} "),
            &format!("{}: {}{id}", hop.name, hop.words),
        );
    }
}

/// A missing permission needs no further explanation than the command that grants it.
fn next(text: &mut Text, diagnosis: &Diagnosis) {
    let mut fixes: Vec<&str> = Vec::new();
    for fix in diagnosis.failed().filter(|hop| hop.grant.is_none()).filter_map(fix) {
        if !fixes.contains(&fix) {
            fixes.push(fix);
        }
    }
    let grants = diagnosis.grants();
    if !grants.is_empty() {
        fixes.push("Grant the missing permissions:");
    }
    for (index, fix) in fixes.into_iter().enumerate() {
        if index == 0 {
            text.line("Next: ", &lowercase_first(fix));
        } else {
            text.line("      ", fix);
        }
    }
    for grant in grants {
        text.literal("        ", grant);
    }
}

fn migration_grants(text: &mut Text, diagnosis: &Diagnosis) {
    if diagnosis.migration_grants.is_empty() {
        return;
    }
    let label = if diagnosis.failed().next().is_some() {
        "Then: "
    } else {
        "Next: "
    };
    text.line(
        label,
        "for the migration, also grant these permissions, unless the user has them:",
    );
    for grant in &diagnosis.migration_grants {
        text.literal("        ", grant);
    }
}

fn fix(hop: &Hop) -> Option<&'static str> {
    let Some(kind) = hop.error_kind else {
        return (hop.name == ZOOKEEPER).then_some(ZOOKEEPER_HAS_CLUSTER.remedy.advice);
    };
    Some(match kind {
        ErrorKind::Refused if hop.name == METRICS => "Start the exporter, or correct the URL in --metrics.",
        ErrorKind::Denied if hop.name == METRICS => "Correct the credentials in the file for --metrics-config.",
        _ if hop.name == MEMBERSHIP => "Start the nodes that are down. kraft-check status prints what to consider.",
        kind => explain::fix(kind),
    })
}

fn summary(diagnosis: &Diagnosis) -> String {
    if diagnosis.failed().any(|hop| hop.name == ZOOKEEPER) {
        return "The ZooKeeper at this address doesn't have the cluster.".to_owned();
    }
    let failed = diagnosis.nodes.iter().filter(|node| node.fails()).count();
    let is_down = |node: &&NodeDiagnosis| node.hops.iter().any(|hop| hop.name == MEMBERSHIP);
    let down: Vec<Subject> = diagnosis
        .nodes
        .iter()
        .filter(is_down)
        .filter_map(|node| node.subject)
        .collect();
    match (
        failed,
        diagnosis.nodes.iter().filter(|node| planned(node).is_none()).count(),
    ) {
        (1.., _) if failed == down.len() => {
            let verb = if failed == 1 { "is" } else { "are" };
            sentence(format!("{} {verb} down. All other nodes can be queried", list(&down)))
        }
        (_, 0) => "No node was queried.".to_owned(),
        (0, 1) => "The node can be queried.".to_owned(),
        (_, 1)
            if diagnosis
                .failed()
                .all(|hop| hop.error_kind == Some(ErrorKind::NotShown)) =>
        {
            "The node can be queried, but it shows this user no topics.".to_owned()
        }
        (_, 1) => "The node can't be queried.".to_owned(),
        (0, total) => format!("All {total} nodes can be queried."),
        (_, total) if diagnosis.failed().all(|hop| hop.name == METRICS) => {
            format!("All {total} nodes can be queried, but not all metrics endpoints.")
        }
        (_, total)
            if diagnosis
                .failed()
                .all(|hop| hop.error_kind == Some(ErrorKind::NotShown)) =>
        {
            format!("All {total} nodes can be queried, but they show this user no topics.")
        }
        (failed, total) => format!("{failed} of {total} nodes can't be queried."),
    }
}

fn node(node: &NodeDiagnosis) -> impl Serialize {
    let hops = node.hops.iter().map(|hop| {
        object! {
            hop: &hop.name,
            outcome: hop.outcome.word(),
            message: sanitize(&hop.words),
            id: hop.id,
            fix: fix(hop),
            grant: hop.grant.as_deref().map(sanitize),
        }
    });
    object! { node: node.subject, endpoint: sanitize(&node.place), hops: hops.collect::<Vec<_>>() }
}
