//! The commands that give a partition a leader, after its last in-sync replica has lost its disk.

use serde_json::{Value, json};

use crate::probe::snapshot::Partition;
use crate::rules::commands::{bootstrap_server, reassign};
use crate::rules::prelude::*;
use crate::rules::replicas::last_copy::{LastCopy, Rescue, last_copies};
use crate::rules::topics::reported::is_online;

/// This limit keeps a command short enough to paste. The next answer has the next partitions.
const PARTITIONS_MAX: usize = 50;

pub(crate) const SAVE_COPIES: Remedy = Remedy::new(
    "save-copies",
    "Only if the disk of {nodes} is lost: elect the newest remaining copies with {commands}, \
     before you start the broker. Records that only this disk had are lost, and this can't be \
     undone. Then run {question} again.",
)
.when(When::DiskLost)
.commands(elect)
.refers_to(|_| Question::status())
.deletes_data();

pub(crate) const RESTORE_REPLICAS: Remedy = Remedy::new(
    "restore-replicas",
    "The commands of the previous action take replicas away from {nodes}. When the broker is \
     running again, add them back with {commands}.",
)
.when(When::DiskLost)
.commands(restore);

/// After a new disk, Kafka sometimes elects no leader for such a partition (observed on 3.9.2 and 4.4.0).
pub(crate) const ELECT_ONLY_REPLICA: Remedy = Remedy::new(
    "elect-only-replica",
    "The only replica of some of these partitions is on a running broker. If they have no leader a \
     minute after its start, elect it with {commands}. No other broker has a copy that could be \
     lost.",
)
.when(When::NoCauseFound)
.commands(|view, _| vec![unclean_election(view, unelected(view))]);

/// Partitions without a leader whose only replica is online.
pub(crate) fn unelected<'a>(view: &ClusterView<'a>) -> impl Iterator<Item = &'a Partition> {
    let degraded = view.topics().into_iter().flat_map(|(_, topics)| topics.degraded.iter());
    degraded
        .filter(|it| it.leader < 0 && matches!(*it.replicas, [id] if is_online(view, it, id)))
        .take(PARTITIONS_MAX)
}

/// A partition, and the broker with its newest copy.
struct Election<'a> {
    partition: &'a Partition,
    winner: NodeId,
    /// All replicas except for the lost one.
    others: Vec<NodeId>,
}

impl Election<'_> {
    /// An unclean election takes the first running replica, however old it is (`PartitionChangeBuilder.java`).
    fn needs_reassignment(&self) -> bool {
        self.others.first() != Some(&self.winner)
    }

    fn assignment(&self, replicas: &[NodeId]) -> Value {
        json!({ "topic": self.partition.topic, "partition": self.partition.index, "replicas": replicas })
    }
}

/// The brokers whose partitions can be rescued now, each with its steps.
pub(crate) fn steps(view: &ClusterView<'_>) -> Vec<(Subject, &'static Remedy)> {
    let copies = last_copies(view)
        .into_iter()
        .filter(|copy| matches!(copy.rescue, Rescue::Elect(_)));
    let mut brokers: Vec<Subject> = copies.flat_map(|copy| copy.holders).map(Subject::Broker).collect();
    brokers.sort();
    brokers.dedup();
    let mut steps = Vec::new();
    for broker in brokers {
        steps.push((broker, &SAVE_COPIES));
        if elections(view, broker).iter().any(Election::needs_reassignment) {
            steps.push((broker, &RESTORE_REPLICAS));
        }
    }
    steps
}

fn elections<'a>(view: &ClusterView<'a>, broker: Subject) -> Vec<Election<'a>> {
    let elections = last_copies(view).into_iter().filter_map(
        |LastCopy {
             partition,
             holders,
             rescue,
         }| {
            let Rescue::Elect(winner) = rescue else { return None };
            let others = partition
                .replicas
                .iter()
                .copied()
                .filter(|id| !holders.contains(id))
                .collect();
            holders
                .iter()
                .any(|id| Subject::Broker(*id) == broker)
                .then_some(Election {
                    partition,
                    winner,
                    others,
                })
        },
    );
    elections.take(PARTITIONS_MAX).collect()
}

/// Kafka's tool refuses an assignment with a broker that is down, so the new order omits the lost replica.
fn elect(view: &ClusterView<'_>, broker: Subject) -> Vec<ToolCommand> {
    let elections = elections(view, broker);
    let reordered = elections
        .iter()
        .filter(|election| election.needs_reassignment())
        .map(|election| {
            let mut replicas = election.others.clone();
            replicas.sort_by_key(|id| *id != election.winner);
            election.assignment(&replicas)
        });
    let mut commands = reassign_all(view, "newest.json", reordered);
    commands.push(unclean_election(view, elections.iter().map(|it| it.partition)));
    commands
}

fn unclean_election<'a>(view: &ClusterView<'_>, partitions: impl Iterator<Item = &'a Partition>) -> ToolCommand {
    let partitions: Vec<Value> = partitions
        .map(|it| json!({ "topic": it.topic, "partition": it.index }))
        .collect();
    let command = ToolCommand::new(Tool::LeaderElection, bootstrap_server(view)).args(["--election-type", "unclean"]);
    command.json_file(
        "--path-to-json-file",
        "elect.json",
        &json!({ "partitions": partitions }),
    )
}

fn restore(view: &ClusterView<'_>, broker: Subject) -> Vec<ToolCommand> {
    let reordered = elections(view, broker).into_iter().filter(Election::needs_reassignment);
    reassign_all(
        view,
        "restore.json",
        reordered.map(|it| it.assignment(&it.partition.replicas)),
    )
}

fn reassign_all(
    view: &ClusterView<'_>,
    file: &'static str,
    partitions: impl Iterator<Item = Value>,
) -> Vec<ToolCommand> {
    let partitions: Vec<Value> = partitions.collect();
    if partitions.is_empty() {
        return Vec::new();
    }
    vec![reassign(
        bootstrap_server(view),
        &["--execute", "--additional"],
        file,
        &partitions,
    )]
}
