//! Every partition has a leader.

use crate::probe::snapshot::Partition;
use crate::rules::brokers::control::BROKERS_NOT_COMMANDED;
use crate::rules::manual_steps::TOPICS;
use crate::rules::prelude::*;
use crate::rules::replicas::rescue::{ELECT_ONLY_REPLICA, unelected};
use crate::rules::topics::reported::{holders, tally, worst_response};

pub(crate) const NO_OFFLINE_PARTITION: Check = check(Definition {
    id: "no-offline-partition",
    scope: Cluster,
    span: Span::Always,
    assertion: OFFLINE_PARTITIONS.at_most(0),
    failure: Failure::UnlessOutage(Severity::Critical),
    predicate: "has a leader for every partition",
    passed: "every partition has a leader",
    failed: "partitions without a leader[: {value}]{examples}",
    unknown: "can't tell whether every partition has a leader",
    because: "Clients can't read or write a partition without a leader.",
    source: "Metadata: LeaderId",
    manual_steps: &[TOPICS],
    remedy: Remedy::new(
        "bring-replicas-back",
        "Start the brokers that have the last in-sync replicas of these partitions. If they are \
         running, check their logs and disks.",
    )
    .unless(&[Alternative {
        only_where: |view| unelected(view).next().is_some(),
        remedy: ELECT_ONLY_REPLICA,
    }]),
})
.start_excuses(Excuse::Failure)
.symptom_of(BROKERS_NOT_COMMANDED)
.never(
    "Don't start such a broker with an empty disk, because the other brokers would delete their \
     copies (kraft-check explain lost-disk). While its disk is intact, don't elect an unclean \
     leader, because records that only this broker has would be lost.",
);

pub const OFFLINE_PARTITIONS: Signal<u64> = signal("number of partitions without a leader", |view, _| {
    count_partitions(view, |partition| partition.leader < 0)
});

fn count_partitions(view: &ClusterView<'_>, is_counted: fn(&Partition) -> bool) -> SignalResult<u64> {
    worst_response(view, |node, topics| {
        let partitions: Vec<&Partition> = topics
            .degraded
            .iter()
            .filter(|partition| is_counted(partition))
            .collect();
        let example = |partition: &&Partition| match holders(view, partition)
            .into_iter()
            .map(Subject::Broker)
            .collect::<Vec<_>>()
        {
            last if last.is_empty() => partition.to_string(),
            last => format!("{partition} on {}", list(&last)),
        };
        Ok(tally(node, &partitions).with_examples(partitions.iter().map(example)))
    })
}
