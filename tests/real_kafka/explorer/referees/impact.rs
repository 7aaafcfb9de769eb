//! Compares what kraft-check says about the clients with what the producers and the consumer groups see.

use std::collections::BTreeSet;
use std::fmt;
use std::path::Path;
use std::time::Duration;

use super::clients::{Clients, Partition};
use crate::explorer::answers::Answer;
use crate::explorer::content::Content;
use crate::explorer::deployment::Deployment;
use crate::explorer::disturbances::Disturbance;
use crate::explorer::history::History;
use crate::harness::operator::strings;
use crate::harness::polling::poll;
use crate::harness::{ask, binary};

/// Each of them must show an outage.
const MONITORS: [&str; 3] = ["status", "health", "status --outages-only"];
const STATES: [&str; 4] = ["OK", "WARNING", "CRITICAL", "UNKNOWN"];

/// A ZooKeeper broker waits 30 seconds for a frozen controller, once with its heartbeat and once with a change of the
/// replicas in sync. In between, it is fenced and has stale metadata.
const SETTLING: Duration = Duration::from_secs(90);

pub(super) struct Comparison {
    /// The topics with a partition that has refused the write before and after the question.
    failing: BTreeSet<String>,
    /// The topics whose partitions have accepted both writes.
    working: BTreeSet<String>,
    /// Whether both writes had the same result for each partition.
    is_settled: bool,
    status: Answer,
    /// The state of each of the [`MONITORS`] for Nagios.
    states: [&'static str; 3],
}

/// Repeats the comparison while Kafka still changes which writes it accepts. Returns the last one.
pub(super) fn compare_when_settled(
    clients: &mut Clients,
    deployment: &Deployment,
    status: &[String],
    history: &History,
) -> Comparison {
    let attempt = || {
        let comparison = compare(clients, deployment, status, &history.next_snapshot());
        if comparison.is_settled {
            Ok(comparison)
        } else {
            Err(Box::new(comparison))
        }
    };
    poll(SETTLING, Duration::ZERO, attempt).unwrap_or_else(|last| *last)
}

/// Writes before and after the question, so that the answer is about a known state.
fn compare(clients: &mut Clients, deployment: &Deployment, status: &[String], snapshot: &Path) -> Comparison {
    let all = clients.all();
    let before = clients.write(deployment, &all);
    let status = Answer::to(status, Some(snapshot));
    let after = clients.write(deployment, &all);
    let failing = topics(&(&all - &(&before | &after)));
    Comparison {
        working: &topics(&all) - &topics(&(&all - &(&before & &after))),
        failing,
        is_settled: before == after,
        status,
        states: MONITORS.map(|words| state(words, snapshot)),
    }
}

/// A limit in the manual: no response mentions a topic that is hidden from the user and only on stopped brokers.
pub(super) fn unseen_topics(content: &Content, deployment: &Deployment, trouble: &[Disturbance]) -> BTreeSet<String> {
    let is_hidden = |topic: &str| {
        let hides = |it: &Disturbance| matches!(it, Disturbance::Denied { name, operation: ask::DESCRIBE, .. } if name == topic);
        trouble.iter().any(hides)
    };
    let mut topics = content.topics.clone();
    topics.retain(|(name, replicas, _)| is_hidden(name) && replicas.iter().flatten().all(|id| !deployment.is_up(*id)));
    topics.into_iter().map(|(name, ..)| name).collect()
}

fn topics(partitions: &BTreeSet<Partition>) -> BTreeSet<String> {
    partitions.iter().map(|(topic, _)| topic.clone()).collect()
}

fn state(words: &str, snapshot: &Path) -> &'static str {
    let mut command = binary::command();
    command
        .args(words.split(' '))
        .args(["-o", "nagios", "--from"])
        .arg(snapshot);
    let code = binary::output(&mut command).status.code().expect("an exit code");
    STATES[usize::try_from(code).expect("a state")]
}

impl Comparison {
    pub(super) fn verdict(&self, unseen: &BTreeSet<String>) -> Result<(), String> {
        let impact = self.status.impact();
        let claimed: BTreeSet<String> = ["offline", "read_only"]
            .into_iter()
            .flat_map(|kind| strings(&impact[kind]["topics"]))
            .collect();
        let failing = &(&self.failing - unseen);
        let summary = &self.status.summary;
        let is_exact = impact.is_object() && impact["unknown"].is_null();
        if !self.is_settled {
            Err(format!("the writes don't settle: {summary}"))
        } else if !failing.is_empty() && self.states.iter().any(|state| ["OK", "WARNING"].contains(state)) {
            Err(format!(
                "writes to {failing:?} fail, but the states are {:?}: {summary}",
                self.states
            ))
        } else if !claimed.is_disjoint(&self.working) {
            Err(format!("writes to {:?} work: {summary}", &claimed & &self.working))
        } else if is_exact && !failing.is_subset(&claimed) {
            Err(format!("the impact omits {:?}: {summary}", failing - &claimed))
        } else {
            Ok(())
        }
    }
}

/// The columns of `impacts.tsv`.
impl fmt::Display for Comparison {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let clients = if self.failing.is_empty() { "work" } else { "fail" };
        write!(f, "{clients}\t{}\t{}", self.states.join("\t"), self.status.summary)
    }
}
