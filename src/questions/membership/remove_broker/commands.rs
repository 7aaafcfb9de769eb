//! The commands that empty and unregister a broker. None of them needs the address of this broker.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use crate::facts::releases::metadata_version;
use crate::framework::tool_command::Target;
use crate::kafka::releases::metadata_version::level;
use crate::probe::node::CORDONED_LOG_DIRS;
use crate::questions::membership::remove_broker::plan::{Move, Plan, cordon};
use crate::rules::commands::{alter, other_bootstrap_server, reassign};
use crate::rules::prelude::*;
use crate::rules::replicas::disks::Size;
use crate::rules::replicas::throttles::{Throttles, remove_throttle, zookeeper_target};

/// The replication throttle, in bytes per second for each broker, as in the example of Kafka's documentation.
const THROTTLE: u64 = 50_000_000;
/// Linux limits the argument of `sh -c` to 128 KiB.
const PLAN_BYTES_MAX: usize = 60_000;

pub(super) fn move_replicas(view: &ClusterView<'_>, id: NodeId, plan: &Plan<'_>) -> (Vec<ToolCommand>, Vec<Caution>) {
    let server = other_bootstrap_server(view, id);
    let responds = view.broker(id).is_ok();
    let mut length = 0;
    let moves = plan.moves.iter().filter(|it| it.is_safe_now).take_while(|it| {
        length += entry(it, id).to_string().len();
        length <= PLAN_BYTES_MAX
    });
    let moves: Vec<&Move<'_>> = moves.collect();
    let entries: Vec<Value> = moves.iter().map(|it| entry(it, id)).collect();
    let mut commands = Vec::new();
    if responds && can_cordon(view) && cordon(view, id) != Some("*") {
        let command = alter_broker(server.clone(), id).arg("--add-config");
        commands.push(command.arg(format!("{CORDONED_LOG_DIRS}=*")));
    }
    let execute = reassign(
        zookeeper_target(view).unwrap_or(server),
        &["--execute"],
        "plan.json",
        &entries,
    );
    // The tool sends both settings to the broker itself, and fails if it is down (KAFKA-13392).
    commands.push(if responds {
        execute.args(["--throttle", &THROTTLE.to_string()])
    } else {
        execute
    });
    (commands, describe(plan, &moves, id, responds))
}

fn alter_broker(target: Target, id: NodeId) -> ToolCommand {
    alter(target, "brokers").args(["--entity-name", &id.to_string()])
}

/// The new replica takes the position of the old one, so other brokers keep their preferred leaders.
fn entry(Move { partition, to, .. }: &Move<'_>, id: NodeId) -> Value {
    let replicas: Vec<NodeId> = partition
        .replicas
        .iter()
        .map(|it| if *it == id { *to } else { *it })
        .collect();
    json!({"topic": &*partition.topic, "partition": partition.index, "replicas": replicas})
}

/// The cautions for a reassignment. `moves` are the moves that the command contains.
fn describe(plan: &Plan<'_>, moves: &[&Move<'_>], id: NodeId, responds: bool) -> Vec<Caution> {
    let size = Size(moves.iter().fold(0, |sum, it| sum.saturating_add(it.bytes)));
    let targets: BTreeSet<NodeId> = moves.iter().map(|it| it.to).collect();
    let copies = Caution::repair("copies-data", "The plan copies {size} to {nodes}.");
    let mut cautions = vec![copies.with("size", size.to_string()).about(brokers(&targets))];
    if moves.len() < plan.moves.len() {
        let partial = Caution::repair(
            "partial-plan",
            "It covers {count} of {total} replicas, so ask again afterwards.",
        );
        cautions.push(
            partial
                .with("count", moves.len().to_string())
                .with("total", plan.moves.len().to_string()),
        );
    }
    cautions.push(throttle(id, responds));
    if !plan.is_space_checked {
        let template = "First check the free disk space, which brokers only report from Kafka 3.3 on.";
        cautions.push(Caution::repair("check-free-space", template));
    }
    let used = &plan.empty_brokers & &targets;
    if !used.is_empty() {
        let template = "It needs {nodes}, without replicas so far. Don't run it if you are also removing {nodes}.";
        cautions.push(Caution::repair("uses-empty-brokers", template).about(brokers(&used)));
    }
    let unused = &plan.empty_brokers - &targets;
    if !unused.is_empty() {
        let template = "It leaves out {nodes}, because a broker without replicas might be leaving too.";
        cautions.push(Caution::repair("omits-empty-brokers", template).about(brokers(&unused)));
    }
    cautions
}

fn throttle(id: NodeId, responds: bool) -> Caution {
    if responds {
        let template = "Raise --throttle if producers write more than {rate}/s to a broker.";
        return Caution::repair("raise-throttle", template).with("rate", Size(THROTTLE).to_string());
    }
    let template = "It has no throttle, because Kafka's tool can't set one without a connection to {nodes}.";
    Caution::repair("no-throttle", template).about(vec![Subject::Broker(id)])
}

fn brokers(ids: &BTreeSet<NodeId>) -> Vec<Subject> {
    ids.iter().copied().map(Subject::Broker).collect()
}

fn can_cordon(view: &ClusterView<'_>) -> bool {
    metadata_version(view) >= level("4.3")
}

/// Empty unless the move of this broker's replicas has left a throttle.
pub(super) fn remove_own_throttle(view: &ClusterView<'_>, id: NodeId) -> Vec<ToolCommand> {
    let topics = Throttles::of(view).map_or_default(|throttles| throttles.topics_moved_from(id));
    if topics.is_empty() {
        Vec::new()
    } else {
        remove_throttle(view, other_bootstrap_server(view, id), &topics)
    }
}

/// The cordon would outlive the broker, and apply to the next one with its id. It goes first, because the gate is done
/// without the registration. Only a controller deletes it while the broker is stopped (KAFKA-20441).
pub(super) fn unregister(view: &ClusterView<'_>, broker: Subject) -> Vec<ToolCommand> {
    let Some(id) = broker.id() else { return Vec::new() };
    let may_be_cordoned = can_cordon(view) && (view.broker(id).is_err() || cordon(view, id).is_some());
    let mut others = view
        .voters
        .iter()
        .filter(|other| **other != id)
        .filter_map(|other| view.controller(*other).ok());
    let controller = Target::Controller(others.next().map(|node| node.endpoint.clone()));
    let uncordon = alter_broker(controller, id).args(["--delete-config", CORDONED_LOG_DIRS]);
    let server = match other_kraft_broker(view, id).and_then(|other| view.broker(other).ok()) {
        Some((node, _)) => Target::Broker(Some(node.endpoint.clone())),
        None => other_bootstrap_server(view, id),
    };
    let unregister = ToolCommand::new(Tool::Cluster, server)
        .subcommand("unregister")
        .args(["--id", &id.to_string()]);
    may_be_cordoned
        .then_some(uncordon)
        .into_iter()
        .chain([unregister])
        .collect()
}

pub(super) fn other_kraft_broker(view: &ClusterView<'_>, id: NodeId) -> Option<NodeId> {
    view.known_brokers
        .iter()
        .copied()
        .find(|other| *other != id && view.mode(*other).is(BrokerMode::Kraft).is_proven())
}
