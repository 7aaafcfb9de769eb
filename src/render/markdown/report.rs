//! The completion table of a stage, the answer as text, and then the nodes and the checks as tables.

use crate::facts::subject::Subject;
use crate::render::human::{self, nodes};
use crate::render::markdown::{Page, ticket};
use crate::render::roadmap::nodes as name_nodes;
use crate::render::{Style, completion};
use crate::report::{Finding, FindingStatus, Report};

pub(crate) fn write(page: &mut Page, report: &Report) {
    let completion = completion::rows(report);
    if !completion.is_empty() {
        page.table(completion::HEADER, completion);
    }
    match &report.roadmap {
        Some(plan) => ticket::write(page, plan, report),
        None => page.code(&human::report(report, Style::default())),
    }
    if !report.warnings.is_empty() {
        page.heading(2, "Warnings");
        page.table(
            ["id", "warning"],
            report.warnings.iter().map(|it| [it.id.to_owned(), it.message.clone()]),
        );
    }
    if report.any_response {
        page.heading(2, "Nodes");
        let groups = nodes::groups(&report.nodes, nodes::DOWN).into_iter();
        page.table(["state", "nodes"], groups.map(|(state, members)| [state, members]));
    }
    // Without a response, the answer names the only cause. A ticket has the failed checks as obstacles.
    if report.any_response && report.roadmap.is_none() && !report.findings.is_empty() {
        page.heading(2, "Checks");
        page.table(["check", "result", "nodes", "details"], checks(&report.findings));
    }
}

/// One row for each check, with its worst result. Skipped checks come last.
fn checks(findings: &[Finding]) -> Vec<[String; 4]> {
    let rank = |finding: &Finding| (finding.status == FindingStatus::Skipped, finding.status);
    let mut ordered: Vec<&Finding> = findings.iter().collect();
    ordered.sort_by_key(|finding| rank(finding));
    let mut worst: Vec<(&Finding, Vec<Subject>)> = Vec::new();
    for finding in ordered {
        match worst.iter_mut().find(|(known, _)| known.id == finding.id) {
            Some((known, nodes)) if known.status == finding.status => nodes.extend(finding.subject.as_nodes()),
            Some(_) => {}
            None => worst.push((finding, finding.subject.as_nodes())),
        }
    }
    worst.into_iter().map(|(finding, nodes)| row(finding, &nodes)).collect()
}

fn row(finding: &Finding, nodes: &[Subject]) -> [String; 4] {
    let (brokers, controllers): (Vec<Subject>, Vec<Subject>) =
        nodes.iter().partition(|it| matches!(it, Subject::Broker(_)));
    let names: Vec<String> = [brokers, controllers]
        .iter()
        .filter(|it| !it.is_empty())
        .map(|it| name_nodes(it))
        .collect();
    let (result, details) = match finding.status {
        FindingStatus::Pass => ("ok", finding.message()),
        FindingStatus::Skipped => ("skipped", "Doesn't affect this answer.".to_owned()),
        status => (status.word(), finding.message()),
    };
    [
        finding.id.to_owned(),
        result.replace('_', " "),
        names.join(", "),
        details,
    ]
}
