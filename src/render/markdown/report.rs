//! The completion table of a stage, the answer as text, and then the nodes and the checks as tables.

use crate::facts::subject::Subject;
use crate::render::findings::{names, worst_of_each_check};
use crate::render::human::{self, nodes};
use crate::render::markdown::{Page, ticket};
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
        let checks = worst_of_each_check(&report.findings).into_iter();
        page.table(
            ["check", "result", "nodes", "details"],
            checks.map(|(finding, nodes)| row(finding, &nodes)),
        );
    }
}

fn row(finding: &Finding, nodes: &[Subject]) -> [String; 4] {
    let (result, details) = match finding.status {
        FindingStatus::Pass => ("ok", finding.message()),
        FindingStatus::Skipped => ("skipped", "Doesn't affect this answer.".to_owned()),
        status => (status.word(), finding.message()),
    };
    [finding.id.to_owned(), result.replace('_', " "), names(nodes), details]
}
