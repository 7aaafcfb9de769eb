//! Commands for Kafka's own tools that remedies of several subjects print.

use serde_json::{Value, json};

use crate::facts::cluster::required_cluster_id;
use crate::facts::mode::reports_kraft;
use crate::framework::tool_command::Target;
use crate::rules::prelude::*;
use crate::text::shell;

/// The first broker that responds, in the order of their ids.
pub(crate) fn bootstrap_server(view: &ClusterView<'_>) -> Target {
    first_responding(view.index.brokers.values().flatten().copied())
}

/// A KRaft broker, for a command about something that only KRaft has. Falls back to any broker that responds.
pub(crate) fn kraft_bootstrap_server(view: &ClusterView<'_>) -> Target {
    let brokers = view.index.brokers.values().flatten().copied();
    let on_kraft = brokers.clone().filter(|node| reports_kraft(node).is_proven());
    first_responding(on_kraft.chain(brokers))
}

/// A broker other than `leaving`, for a command that runs after that node has stopped.
pub(crate) fn other_bootstrap_server(view: &ClusterView<'_>, leaving: NodeId) -> Target {
    let others = view.index.brokers.iter().filter(|(id, _)| **id != leaving);
    first_responding(others.flat_map(|(_, nodes)| nodes).copied())
}

fn first_responding<'a>(mut brokers: impl Iterator<Item = &'a Node>) -> Target {
    let broker = brokers.find(|node| node.metadata.result.is_ok());
    Target::Broker(broker.map(|node| node.endpoint.clone()))
}

/// The start of a command that changes settings of this type of entity, such as `topics`.
pub(crate) fn alter(target: Target, entity_type: &'static str) -> ToolCommand {
    ToolCommand::new(Tool::Configs, target).args(["--alter", "--entity-type", entity_type])
}

/// A call of `kafka-reassign-partitions.sh` with a JSON file of these partitions. `mode` has options such as
/// `--execute`.
pub(crate) fn reassign(target: Target, mode: &[&'static str], file: &'static str, partitions: &[Value]) -> ToolCommand {
    let content = json!({ "version": 1, "partitions": partitions });
    let command = ToolCommand::new(Tool::ReassignPartitions, target).args(mode.iter().copied());
    command.json_file("--reassignment-json-file", file, &content)
}

/// A call of `kafka-storage.sh format`. `file` is the placeholder for the properties file of the node.
pub(crate) fn format_storage(view: &ClusterView<'_>, file: &str) -> ToolCommand {
    let id = required_cluster_id(view).filter(|id| is_cluster_id(id));
    let id = id.unwrap_or("<cluster id of the brokers>");
    let command = ToolCommand::local(Tool::Storage).subcommand("format");
    // One generated id in 64 starts with a dash, and would otherwise be taken for an option.
    let command = if id.starts_with('-') {
        command.arg(format!("--cluster-id={id}"))
    } else {
        command.args(["-t", id])
    };
    command.args(["-c", file])
}

/// The properties file that the question tries, or a placeholder.
pub(crate) fn file_of_question<'a>(view: &ClusterView<'a>) -> &'a str {
    match &view.probe.trial {
        Some(trial) if view.proposal.file_of.is_some() => &trial.path,
        _ => "FILE",
    }
}

/// The caution for every format command. After `sudo kafka-storage.sh format`, only root could start the node.
pub(crate) fn after_format(view: &ClusterView<'_>, nodes: &[Subject]) -> Vec<Caution> {
    let trial = view.probe.trial.as_deref();
    let trial = trial.filter(|trial| nodes.iter().all(|node| node.id() == Some(trial.id)));
    let host = trial.and_then(|trial| trial.host.as_ref());
    let user = host.and_then(|host| host.user.as_deref().or(host.likely_user.as_deref()));
    let mut words = vec!["chown", "-R", user.unwrap_or("KAFKA_USER")];
    words.extend(trial.map_or(vec!["LOG_DIRS"], |trial| trial.settings.directories()));
    let template = "If you format as root, run {chown} before the start, and let that user read the properties file.";
    vec![Caution::requirement("give-directory", "disk-fits", template).with("chown", shell::command(&words))]
}

/// The log directories of this broker, for a command on its host. Returns a placeholder if neither the broker nor its
/// file names them.
pub(crate) fn log_directories<'a>(view: &ClusterView<'a>, broker: NodeId) -> Vec<&'a str> {
    let reported = view
        .broker(broker)
        .ok()
        .and_then(|(node, _)| node.log_dirs.result.as_ref().ok());
    match (reported, view.probe.trial.as_deref()) {
        (Some(log_dirs), _) if !log_dirs.disks.is_empty() => log_dirs.disks.iter().map(|disk| &*disk.path).collect(),
        (_, Some(trial)) if trial.id == broker => trial.settings.log_directories(),
        _ => vec!["<each directory of log.dirs>"],
    }
}

/// Allows the characters of Kafka's `Topic.validate`. In a printed command, any other character could start a command
/// of its own, or lead to another directory.
pub(crate) fn is_topic_name(name: &str) -> bool {
    name.bytes()
        .all(|it| it.is_ascii_alphanumeric() || b"._-".contains(&it))
}

pub(crate) fn is_cluster_id(id: &str) -> bool {
    id.len() <= 64 && id.bytes().all(|it| it.is_ascii_alphanumeric() || b"-_".contains(&it))
}
