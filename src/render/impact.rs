//! Words what clients lose, for the first line of a report.

use crate::facts::subject::join_first;
use crate::render::layout::counted;
use crate::report::text::sentence;
use crate::report::{Blame, Problem, Report, Verdict};
use crate::rules::brokers::control::CLUSTER_HAS_CONTROLLER;
use crate::rules::impact::{Gap, Impact, Partitions};
use crate::rules::quorum::leader::QUORUM_HAS_LEADER;
use crate::rules::replicas::leaders::NO_OFFLINE_PARTITION;

/// A pager shows few characters. The JSON report has all topics.
const TOPICS_MAX: usize = 2;

/// Splits the first line into the cause and the impact. The impact is empty if the cause already says everything.
pub(super) fn cause_and_impact(cause: &Problem, report: &Report) -> (String, String) {
    let Some(impact) = &report.impact else {
        return (cause.message.clone(), String::new());
    };
    let losses = join(&losses(impact, cause.check));
    if cause.blame == Blame::Whole {
        return (cause.clause.text.clone(), format!(", so {losses}."));
    }
    (cause.message.clone(), after_sentence(losses, impact, report))
}

/// The impact that follows a first line without a cause.
pub(super) fn without_cause(report: &Report) -> String {
    match &report.impact {
        Some(impact) if report.any_response => after_sentence(join(&losses(impact, None)), impact, report),
        _ => String::new(),
    }
}

fn after_sentence(losses: String, impact: &Impact, report: &Report) -> String {
    // Any other answer is unknown itself, or has read everything.
    let is_refusal = matches!(report.verdict, Verdict::NotYet | Verdict::Blocked);
    match impact.gap {
        _ if !losses.is_empty() => format!(" {}", sentence(losses)),
        Some(gap) if is_refusal && !impact.affects_clients() => format!(" {}", sentence(describe_gap(gap))),
        _ => String::new(),
    }
}

/// A clause for each loss, except the one that the failed check states.
fn losses(impact: &Impact, check: Option<&str>) -> Vec<String> {
    if impact.are_all_brokers_down {
        return vec!["clients can't connect".to_owned()];
    }
    let is_stated_by = |id: &str| check == Some(id);
    let mut losses = Vec::new();
    let is_stated = is_stated_by(QUORUM_HAS_LEADER.id) || is_stated_by(CLUSTER_HAS_CONTROLLER.id);
    if impact.has_controller.is_ruled_out() && !is_stated {
        losses.push("the cluster has no active controller".to_owned());
    }
    if !is_stated_by(NO_OFFLINE_PARTITION.id) {
        losses.extend(describe(&impact.offline, ["is offline", "are offline"], impact));
    }
    losses.extend(describe(&impact.read_only, ["refuses writes", "refuse writes"], impact));
    if impact.can_groups_commit().is_ruled_out() {
        losses.push("some consumer groups can't commit".to_owned());
    }
    losses
}

/// The names of topics have their own "and", so a comma comes before the last clause.
fn join(clauses: &[String]) -> String {
    match clauses {
        [first @ .., last] if !first.is_empty() => format!("{}, and {last}", first.join(", ")),
        _ => clauses.concat(),
    }
}

fn describe(partitions: &Partitions, [one, several]: [&str; 2], impact: &Impact) -> Option<String> {
    if partitions.count == 0 {
        return None;
    }
    let mut topics: Vec<String> = partitions.topics.iter().map(ToString::to_string).collect();
    topics.sort_by_key(|topic| topic.starts_with("__"));
    let names = if topics.len() > TOPICS_MAX {
        join_first(&topics, TOPICS_MAX)
    } else {
        topics.join(", ")
    };
    let at_least = if impact.gap.is_some() { "at least " } else { "" };
    let predicate = if partitions.count == 1 { one } else { several };
    let count = counted(partitions.count, "partition");
    Some(format!("{at_least}{count} {predicate} ({names})"))
}

pub(super) fn describe_gap(gap: Gap) -> String {
    match gap {
        Gap::NeedsAllReplicas => "can't tell whether a topic needs the missing replicas".to_owned(),
        Gap::MinIsr => "can't tell whether enough replicas remain for writes".to_owned(),
        Gap::Topics => "can't tell whether clients can use all topics".to_owned(),
        Gap::Broker(id) => {
            format!("can't tell whether clients are affected, because the cluster still counts on broker {id}")
        }
    }
}
