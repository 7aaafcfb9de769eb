//! No topic is waiting for its deletion.

use crate::facts::is_hidden;
use crate::probe::snapshot::Gauge;
use crate::rules::manual_steps::GAUGES;
use crate::rules::prelude::*;
use crate::rules::topics::reported::worse;

pub(crate) const NO_TOPIC_DELETION: Check = check(Definition {
    id: "no-topic-deletion",
    scope: Cluster,
    span: Span::Always,
    assertion: TOPICS_TO_DELETE.at_most(0),
    failure: Failure::UnlessOutage(Severity::Error),
    predicate: "has no topic that waits for deletion",
    passed: "no topic is waiting for deletion",
    failed: "topics waiting for deletion[: {value}]{examples}",
    unknown: "can't tell whether a topic is waiting for deletion",
    because: "Kafka doesn't migrate a topic whose deletion waits for a failed broker, and no longer lists it.",
    source: "KafkaController.scala: TopicsToDeleteCount of ZooKeeper's controller; KAFKA-15605",
    manual_steps: &[GAUGES],
    remedy: Remedy::new(
        "wait-for-deletion",
        "Start the brokers that have replicas of these topics, and wait until the deletion has finished.",
    ),
})
.optional();

/// An ordinary deletion counts for a moment, so both probes must show one, unless a broker is missing.
pub const TOPICS_TO_DELETE: Signal<u64> = signal("TopicsToDeleteCount", |view, _| {
    let count = in_probe(view)?;
    let before = view.earlier.as_deref().and_then(|earlier| in_probe(earlier).ok());
    let can_end_soon = view.known_brokers.iter().all(|id| view.broker(*id).is_ok());
    Ok(before.filter(|it| it.value == 0 && can_end_soon).unwrap_or(count))
});

/// Only the ZooKeeper controller counts deletions, so the highest value of all brokers is used.
fn in_probe(view: &ClusterView<'_>) -> SignalResult<u64> {
    let responds = |id: &NodeId| view.broker(*id).is_ok();
    let ids = view
        .known_brokers
        .iter()
        .filter(|id| view.gauges.has_scrape(**id) && responds(id));
    let counts = ids.map(|id| view.gauges.count(*id, Gauge::TopicsToDeleteCount));
    let worst = counts.reduce(|one, other| match (one, other) {
        (Ok(one), Ok(other)) => Ok(worse(one, other)),
        // Only one broker counts deletions, and its response might be the lost one.
        (Ok(count), Err(failure)) | (Err(failure), Ok(count)) if count.value == 0 && is_hidden(failure.error.kind) => {
            Err(failure)
        }
        (Ok(count), Err(_)) | (Err(_), Ok(count)) => Ok(count),
        (Err(one), Err(other)) => Err(if is_hidden(one.error.kind) { one } else { other }),
    });
    let no_scrape = || {
        Error::new(
            ErrorKind::NoAddress,
            "no metrics endpoint of a broker is known (--broker-metrics)",
        )
    };
    worst.unwrap_or_else(|| unavailable(no_scrape(), None))
}
