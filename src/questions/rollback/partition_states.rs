//! The epochs of the partitions in ZooKeeper, with which the next controller commands the brokers.

use serde_json::json;

use crate::facts::control::is_controlled_by;
use crate::facts::statements::to_pass_on;
use crate::framework::tool_command::{Input, Rewrite, WRITES_MAX};
use crate::probe::snapshot::content::{OutdatedState, PartitionState, StateZnode};
use crate::rules::commands::is_topic_name;
use crate::rules::content::{have_writes_stopped, with_zookeeper, zookeeper_content};
use crate::rules::manual_steps::{PARTITION_STATE, TOPICS};
use crate::rules::prelude::*;
use crate::rules::replicas::in_sync::{CATCHING_UP, WAIT_FOR_REPLICAS};
use crate::rules::zookeeper::commands::{zookeeper_login, zookeeper_shell};
use crate::rules::zookeeper::lag::MISSING_IN_ZOOKEEPER;

pub(super) const HAS_EPOCHS: Check = check(Definition {
    id: "zookeeper-has-epochs",
    scope: Quorum,
    span: Span::Only(Moment::Rollback),
    assertion: OUTDATED_STATES.at_most(0),
    failure: Failure::Blocker(Severity::Error),
    predicate: "has the epochs of all partitions in ZooKeeper",
    passed: "ZooKeeper has the epochs, the leader and the in-sync replicas of every partition",
    failed: "the brokers would ignore the next controller, because ZooKeeper has old epochs of \
        partitions[: {value}]{examples}",
    unknown: "can't compare the epochs of the partitions with ZooKeeper",
    because: "A broker ignores a command whose leader epoch or partition epoch is below its own. \
        In ZooKeeper, the partition epoch is the version of a znode. It falls behind if a KRaft \
        controller writes several changes at once.",
    source: "Partition.scala: makeLeader; ZkTopicMigrationClient.scala; observed on 3.9.2: all writes stop",
    manual_steps: &[PARTITION_STATE],
    remedy: Remedy::new(
        "rewrite-partition-states",
        "Write the current states of these partitions to ZooKeeper with {command}. Run it while \
         the controllers are still running. Clients don't notice it. Then ask again.",
    )
    .on(Targets::Nobody)
    .commands(|view, _| vec![rewrite_command(view)])
    .cautions(|view, _| what_to_expect(view).into_iter().chain(zookeeper_login(view)).collect()),
})
.when(&STATES_COMPARED)
.never("Don't stop the controllers before that, because these partitions would refuse writes.")
.acceptable(Risk::of_both(
    Loss::Data,
    "These partitions can refuse writes until all their brokers have restarted. An outdated \
     replica can become the leader, which loses records.",
))
.reads(Data::PartitionStates);

/// [`HAS_EPOCHS`] only describes one moment, so the states must not change between that moment and the stop.
pub(super) const REPLICAS_CAUGHT_UP: Check = check(Definition {
    id: "replicas-caught-up",
    scope: Quorum,
    span: Span::Only(Moment::Rollback),
    assertion: CATCHING_UP.at_most(0),
    failure: Failure::Problem(Severity::Error),
    predicate: "has no running broker that catches up",
    passed: "no running broker is catching up",
    failed: "partitions for which a running broker is still catching up[: {value}]{examples}",
    unknown: "can't tell whether a running broker is still catching up",
    because: "The controllers change the state of a partition when a replica has caught up. If \
        they stop before ZooKeeper has that change, the leader ignores the next controller.",
    source: "Partition.scala: makeLeader; observed on 3.9.2: 95 of 100 partitions refused writes",
    manual_steps: &[TOPICS],
    remedy: WAIT_FOR_REPLICAS,
})
.when(&STATES_CAN_CHANGE)
.never("Don't stop the controllers before that.")
.acceptable(Risk::of_both(
    Loss::Data,
    "A partition that catches up while the controllers stop can refuse writes until its leader has restarted.",
));

static STATES_CAN_CHANGE: Condition = applies(
    "while the KRaft controllers have a leader, and a broker responds",
    |view, _| {
        let are_in_charge = view.live_leader().is_ok() && !is_controlled_by(view, Control::Broker).is_proven();
        measured(are_in_charge && view.any_responds(NodeKind::Broker), None)
    },
);

/// While the KRaft controllers hold `/controller`, no node reads the states, so it is safe to write them.
static STATES_COMPARED: Condition = applies(
    "while the KRaft controllers are in charge, and no write to ZooKeeper is pending",
    |view, subject| {
        let is_read = with_zookeeper(view).is_ok() && outdated(view).is_some();
        // `zookeeper-has-changes` closes the gate meanwhile.
        let is_pending = !have_writes_stopped(view).is_proven()
            && MISSING_IN_ZOOKEEPER
                .satisfies(view, subject, |it| it.value > 0)
                .is_proven();
        measured(
            is_read && !is_pending && is_controlled_by(view, Control::Controllers).is_proven(),
            None,
        )
    },
);

const OUTDATED_STATES: Signal<u64> = signal("number of partitions with old epochs in ZooKeeper", |view, _| {
    let confirmed = confirmed(view);
    let (_, evidence) = zookeeper_content(view)?;
    match outdated(view) {
        Some([first, ..]) if confirmed.is_empty() => unknown(
            ErrorKind::NotConfirmed,
            format!("{first} has changed between the two probes"),
            evidence,
        ),
        _ => Ok(Measurement::count(&confirmed, evidence).with_topics(confirmed.iter().map(|it| it.topic.clone()))),
    }
});

fn outdated<'a>(view: &ClusterView<'a>) -> Option<&'a [OutdatedState]> {
    view.probe.content.as_ref()?.outdated_states.as_deref()
}

/// ZooKeeper is read before the metadata log, so a partition that has just changed only seems to be behind.
fn confirmed<'a>(view: &ClusterView<'a>) -> Vec<&'a OutdatedState> {
    let earlier = view.earlier.as_deref().and_then(outdated).unwrap_or_default();
    let current = outdated(view).unwrap_or_default();
    current.iter().filter(|state| was_the_same(state, earlier)).collect()
}

/// Whether the earlier probe found this partition outdated too, with the same state in KRaft.
fn was_the_same(now: &OutdatedState, earlier: &[OutdatedState]) -> bool {
    let position = earlier.binary_search_by_key(&(&now.topic, now.index), |state| (&state.topic, state.index));
    position.is_ok_and(|position| earlier.get(position).is_some_and(|before| before.kraft == now.kraft))
}

/// The command asks the gate for its input, so that it writes nothing stale, and nothing once the controllers have
/// stopped.
fn rewrite_command(view: &ClusterView<'_>) -> ToolCommand {
    let question = Question {
        accepted: to_pass_on(view),
        ..Question::gate("rollback")
    };
    let rewrites = rewrites(view).collect();
    ToolCommand {
        input: Some(Box::new(Input { question, rewrites })),
        ..zookeeper_shell(view, &[])
    }
}

fn what_to_expect(view: &ClusterView<'_>) -> [Caution; 2] {
    let count = match rewrites(view).map(|rewrite| rewrite.versions.len()).sum() {
        0 => "one write for each missing epoch".to_owned(),
        1 => "1 write".to_owned(),
        writes @ ..=WRITES_MAX => format!("{writes} writes"),
        writes => format!("the first {WRITES_MAX} of {writes} writes"),
    };
    [
        Caution::repair("number-of-writes", "The command makes {count}, and shows no progress.").with("count", count),
        Caution::repair(
            "harmless-errors",
            "The error \"version No is not valid\" is harmless: that partition has just changed, and the next answer \
                has it again.",
        ),
    ]
}

fn rewrites(view: &ClusterView<'_>) -> impl Iterator<Item = Rewrite> {
    confirmed(view)
        .into_iter()
        .filter(|it| is_topic_name(&it.topic))
        .map(rewrite)
}

/// Only a write raises the version of a znode, and only by one.
fn rewrite(
    OutdatedState {
        topic,
        index,
        zookeeper,
        kraft,
    }: &OutdatedState,
) -> Rewrite {
    let PartitionState {
        leader,
        isr,
        leader_epoch,
        partition_epoch,
    } = kraft;
    let data = json!({
        "version": 1, "controller_epoch": zookeeper.controller_epoch, "leader": leader, "leader_epoch": leader_epoch, "isr": isr
    });
    let first = zookeeper.state.partition_epoch;
    let versions = first..first.saturating_add(1).max(*partition_epoch);
    Rewrite {
        path: StateZnode::path(topic, *index),
        data: data.to_string(),
        versions,
    }
}
