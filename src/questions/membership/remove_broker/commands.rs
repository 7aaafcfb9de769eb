//! The commands that empty and unregister a broker. None of them needs the address of this broker.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use crate::checks::catching_up::{remove_throttle, zookeeper_option};
use crate::checks::commands::other_bootstrap_server;
use crate::kafka::releases::metadata_version::level;
use crate::kafka::shell;
use crate::probe::node::CORDONED_LOG_DIRS;
use crate::probe::snapshot::{NodeId, Role};
use crate::questions::membership::remove_broker::plan::{Move, Plan, cordon};
use crate::signals::disks::Size;
use crate::signals::releases::metadata_version;
use crate::signals::subject::{Subject, list};
use crate::signals::throttles::Throttles;
use crate::signals::view::ClusterView;

/// In bytes per second for each broker, as in the example of Kafka's documentation.
const THROTTLE: u64 = 50_000_000;
/// Linux limits the argument of `sh -c` to 128 KiB.
const PLAN_BYTES_MAX: usize = 60_000;

/// The commands, and sentences about them.
pub(super) fn move_replicas(view: &ClusterView<'_>, id: NodeId, plan: &Plan<'_>) -> (Vec<String>, Vec<String>) {
    let (server, is_running) = (other_bootstrap_server(view, id), view.broker(id).is_ok());
    let mut length = 0;
    let moves = plan.moves.iter().filter(|it| it.is_safe_now).take_while(|it| {
        length += entry(it, id).to_string().len();
        length <= PLAN_BYTES_MAX
    });
    let moves: Vec<&Move<'_>> = moves.collect();
    let entries: Vec<Value> = moves.iter().map(|it| entry(it, id)).collect();
    let notes = describe(plan, &moves, id, is_running);
    let file = shell::quote(&json!({"version": 1, "partitions": entries}).to_string());
    let cluster = zookeeper_option(view).unwrap_or_else(|| format!("--bootstrap-server {server}"));
    // The tool sends both settings to the broker itself, and fails if it is down (KAFKA-13392).
    let throttle = if is_running { format!(" --throttle {THROTTLE}") } else { String::new() };
    let needs_cordon = is_running && can_cordon(view) && cordon(view, id) != Some("*");
    let cordon = format!(
        "kafka-configs.sh --bootstrap-server {server} --alter --entity-type brokers --entity-name {id} --add-config \
         '{CORDONED_LOG_DIRS}=*'"
    );
    // One line, so that no output format can drop the plan and keep its execution.
    let execute = format!(
        "printf %s {file} >plan.json && kafka-reassign-partitions.sh {cluster} --execute --reassignment-json-file \
         plan.json{throttle}"
    );
    (needs_cordon.then_some(cordon).into_iter().chain([execute]).collect(), notes)
}

/// The new replica takes the position of the old one, so other brokers keep their preferred leaders.
fn entry(Move { partition, to, .. }: &Move<'_>, id: NodeId) -> Value {
    let replicas: Vec<NodeId> = partition.replicas.iter().map(|it| if *it == id { *to } else { *it }).collect();
    json!({"topic": &*partition.topic, "partition": partition.index, "replicas": replicas})
}

/// `moves` are those in the command.
fn describe(plan: &Plan<'_>, moves: &[&Move<'_>], id: NodeId, is_running: bool) -> Vec<String> {
    let brokers = |ids: &BTreeSet<NodeId>| list(&ids.iter().copied().map(Subject::Broker).collect::<Vec<_>>());
    let count = moves.len();
    let size = Size(moves.iter().fold(0, |sum, it| sum.saturating_add(it.bytes)));
    let targets: BTreeSet<NodeId> = moves.iter().map(|it| it.to).collect();
    let mut notes = vec![format!("The plan copies {size} to {}.", brokers(&targets))];
    if count < plan.moves.len() {
        notes.push(format!("It covers {count} of {} replicas, so ask again afterwards.", plan.moves.len()));
    }
    notes.push(if is_running {
        format!("Raise --throttle if producers write more than {}/s to a broker.", Size(THROTTLE))
    } else {
        format!("It has no throttle, because Kafka's tool can't set one while broker {id} is down.")
    });
    if !plan.is_space_checked {
        notes.push("First check the free disk space, which brokers only report from Kafka 3.3 on.".to_owned());
    }
    let (used, unused) = (&plan.empty_brokers & &targets, &plan.empty_brokers - &targets);
    if !used.is_empty() {
        let used = brokers(&used);
        notes.push(format!("It needs {used}, without replicas so far. Don't run it if you are also removing {used}."));
    }
    if !unused.is_empty() {
        notes.push(format!(
            "It leaves out {}, because a broker without replicas might be leaving too.",
            brokers(&unused)
        ));
    }
    notes
}

fn can_cordon(view: &ClusterView<'_>) -> bool {
    metadata_version(view) >= level("4.3")
}

/// Empty unless the move of this broker's replicas has left a throttle.
pub(super) fn remove_own_throttle(view: &ClusterView<'_>, id: NodeId) -> Vec<String> {
    let topics = Throttles::of(view).map(|throttles| throttles.topics_moved_from(id)).unwrap_or_default();
    if topics.is_empty() { Vec::new() } else { remove_throttle(view, &other_bootstrap_server(view, id), &topics) }
}

/// The cordon would outlive the broker, and apply to the next one with its id. It goes first, because the gate is done
/// without the registration. Only a controller deletes it while the broker is stopped (KAFKA-20441).
pub(super) fn unregister(view: &ClusterView<'_>, broker: Subject) -> Vec<String> {
    let Some(id) = broker.id() else { return Vec::new() };
    let may_be_cordoned = can_cordon(view) && (view.broker(id).is_err() || cordon(view, id).is_some());
    let mut others = view.voters.iter().filter(|other| **other != id).filter_map(|other| view.controller(*other).ok());
    let controller = others.next().map_or_else(|| "$CONTROLLER".to_owned(), |node| node.endpoint.quoted());
    let uncordon = format!(
        "kafka-configs.sh --bootstrap-controller {controller} --alter --entity-type brokers --entity-name {id} \
         --delete-config {CORDONED_LOG_DIRS}"
    );
    let in_kraft = other_brokers(view, id, Role::KraftBroker).find_map(|other| view.broker(other).ok());
    let server = in_kraft.map_or_else(|| other_bootstrap_server(view, id), |(node, _)| node.endpoint.quoted());
    let unregister = format!("kafka-cluster.sh unregister --bootstrap-server {server} --id {id}");
    may_be_cordoned.then_some(uncordon).into_iter().chain([unregister]).collect()
}

pub(super) fn other_brokers(view: &ClusterView<'_>, id: NodeId, role: Role) -> impl Iterator<Item = NodeId> {
    let has_role = move |other: &NodeId| *other != id && view.broker(*other).is_ok_and(|(_, own)| own == role);
    view.known_brokers.iter().copied().filter(has_role)
}
