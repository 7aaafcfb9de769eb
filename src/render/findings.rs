//! Condenses the findings to one entry for each check, so that a list doesn't grow with the cluster.

use crate::facts::subject::Subject;
use crate::render::roadmap;
use crate::report::{Finding, FindingStatus};

/// The worst finding of each check, and all nodes with that status. Skipped checks come last.
pub(crate) fn worst_of_each_check(findings: &[Finding]) -> Vec<(&Finding, Vec<Subject>)> {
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
    worst
}

/// Names the nodes, as in `brokers 1-50, controllers 3001-3003`.
pub(crate) fn names(nodes: &[Subject]) -> String {
    let (brokers, controllers): (Vec<Subject>, Vec<Subject>) =
        nodes.iter().partition(|it| matches!(it, Subject::Broker(_)));
    let names: Vec<String> = [brokers, controllers]
        .iter()
        .filter(|it| !it.is_empty())
        .map(|it| roadmap::nodes(it))
        .collect();
    names.join(", ")
}
