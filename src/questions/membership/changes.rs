//! Commands and configuration changes for the controllers of a dynamic quorum.

use crate::facts::controller_id;
use crate::framework::tool_command::Target;
use crate::probe::node::ADVERTISED_LISTENERS;
use crate::probe::snapshot::Listener;
use crate::questions::membership::signals::listed_address;
use crate::rules::brokers::controller_lists::{Entry, complete_list, controller_list};
use crate::rules::commands::{bootstrap_server, file_of_question, format_storage, other_bootstrap_server};
use crate::rules::prelude::*;
use crate::rules::quorum::dynamic::{HAS_STATIC_LIST, is_dynamic};
use crate::rules::settings::changes::{CONTROLLER_LISTENER, controller_listener, quorum_member};
use crate::rules::settings::reported::{BOOTSTRAP_SERVERS, VOTERS, configs};

pub(crate) fn make_dynamic(view: &ClusterView<'_>, _: Subject) -> Vec<ToolCommand> {
    vec![ToolCommand::new(Tool::Features, bootstrap_server(view)).args(["upgrade", "--feature", "kraft.version=1"])]
}

/// Replaces `controller.quorum.voters` with `controller.quorum.bootstrap.servers`. The addresses stay the same.
pub(crate) fn replace_static_list(view: &ClusterView<'_>, node: Subject) -> ConfigChange {
    let own = configs(view, node).ok().and_then(|(configs, _)| configs.value(VOTERS));
    let without_id = |voter: &str| {
        voter
            .trim()
            .split_once('@')
            .map_or(voter, |(_, address)| address)
            .to_owned()
    };
    let addresses = own.map(|voters| voters.split(',').map(without_id).collect::<Vec<_>>().join(","));
    ConfigChange {
        set: Assignments::from_iter([(BOOTSTRAP_SERVERS, addresses)]),
        remove: vec![VOTERS],
        ..ConfigChange::default()
    }
}

/// The change keeps the other advertised listeners, because a combined node doesn't start without those of its broker.
pub(crate) fn advertise_listed_address(view: &ClusterView<'_>, controller: Subject) -> ConfigChange {
    let value = controller_id(controller).ok().and_then(|id| {
        let name = listener_name(view);
        let listed = listed_address(view, id)?;
        let own = configs(view, controller)
            .ok()
            .and_then(|(configs, _)| configs.value(ADVERTISED_LISTENERS));
        let mut entries = match own {
            Some(own) => own.split(',').map(|entry| entry.trim().to_owned()).collect(),
            None => broker_listeners(view, id, None)?,
        };
        entries.retain(|entry| {
            !entry
                .split_once("://")
                .is_some_and(|(other, _)| other.eq_ignore_ascii_case(name))
        });
        entries.push(format!("{name}://{listed}"));
        Some(entries.join(","))
    });
    ConfigChange {
        set: Assignments::from_iter([(ADVERTISED_LISTENERS, value)]),
        ..ConfigChange::default()
    }
}

fn listener_name<'a>(view: &ClusterView<'a>) -> &'a str {
    quorum_member(view)
        .and_then(controller_listener)
        .map_or(CONTROLLER_LISTENER, |(name, _)| name)
}

/// The listeners that a combined node has registered as a broker, optionally on another host. Empty for a node that is
/// only a controller, and `None` if they are unknown.
fn broker_listeners(view: &ClusterView<'_>, id: NodeId, host: Option<&str>) -> Option<Vec<String>> {
    if !view.knows_broker(id) {
        return Some(Vec::new());
    }
    let listeners = view
        .log()
        .ok()?
        .broker(id)?
        .listeners
        .iter()
        .map(|Listener { name, endpoint, .. }| {
            let host = host.unwrap_or(&endpoint.host).to_owned();
            format!(
                "{name}://{}",
                Endpoint {
                    host,
                    port: endpoint.port
                }
            )
        });
    Some(listeners.collect())
}

/// The directory id protects a controller that has joined again in the meantime.
pub(crate) fn remove_voter(view: &ClusterView<'_>, controller: Subject) -> Vec<ToolCommand> {
    let Some(id) = controller.id() else { return Vec::new() };
    let directory = view
        .live_leader()
        .ok()
        .and_then(|leader| leader.quorum_info.directories.get(&id));
    let directory = directory.map_or("DIRECTORY_ID", String::as_str);
    let command = ToolCommand::new(Tool::MetadataQuorum, quorum_target(view, id));
    let command = command.args(["remove-controller", "--controller-id", &id.to_string()]);
    // One id in 64 starts with a dash, and would otherwise be taken for an option.
    vec![command.arg(format!("--controller-directory-id={directory}"))]
}

/// The tool reads the id, the directory and the addresses of the controller from its properties file.
pub(crate) fn add_voter(view: &ClusterView<'_>, controller: Subject) -> Vec<ToolCommand> {
    let Some(id) = controller.id() else { return Vec::new() };
    let command = ToolCommand::new(Tool::MetadataQuorum, quorum_target(view, id)).arg("add-controller");
    vec![ToolCommand {
        client_properties: Some("FILE"),
        ..command
    }]
}

/// The address for a command that adds or removes this voter. It is that of another voter if one responds, because a
/// broker forwards the request to the last leader that it knew, and then fails with `NOT_LEADER_OR_FOLLOWER`
/// (`RequestChannel.scala`: `shouldReturnNotController`).
fn quorum_target(view: &ClusterView<'_>, changing: NodeId) -> Target {
    let voters = view
        .live_leader()
        .into_iter()
        .flat_map(|leader| &leader.quorum_info.voters);
    let mut others = voters
        .filter(|voter| voter.id != changing)
        .filter_map(|voter| view.index.controllers.get(&voter.id));
    match others.find(|node| node.responds()) {
        Some(node) => Target::Controller(Some(node.endpoint.clone())),
        None => other_bootstrap_server(view, changing),
    }
}

/// What distinguishes a new controller from the others, whose files can still have the static list.
pub(crate) fn new_member(view: &ClusterView<'_>, controller: Subject) -> ConfigChange {
    let has_static_list = |node: &Subject| HAS_STATIC_LIST.truth(view, *node).is_proven();
    let template = Scope::Controllers.resolve(view).into_iter().find(has_static_list);
    let mut change = template.map_or_default(|template| replace_static_list(view, template));
    if Scope::Controllers
        .resolve(view)
        .into_iter()
        .any(|template| lacks_other_controller(view, template))
    {
        change.set.extend([complete_list(view)]);
    }
    let Ok(id) = controller_id(controller) else {
        return change;
    };
    let listeners = view.proposal.stop.new_address().and_then(|endpoint| {
        let mut listeners = broker_listeners(view, id, Some(&endpoint.host))?;
        listeners.push(format!("{}://{endpoint}", listener_name(view)));
        Some(listeners.join(","))
    });
    change.set.extend([
        ("node.id", Some(id.to_string())),
        ("listeners", listeners.clone()),
        (ADVERTISED_LISTENERS, listeners),
    ]);
    // The copied file can have other roles than this node.
    if view.known_controllers.iter().any(|other| view.knows_broker(*other)) {
        let process_roles = if view.knows_broker(id) {
            "broker,controller"
        } else {
            "controller"
        };
        change.set.insert("process.roles", Some(process_roles.to_owned()));
    }
    if view.knows_broker(id) {
        let note = "The node is also a broker, so copy the file of a combined node. If clients use \
            other addresses than those of the new host, correct advertised.listeners.";
        change.cautions.push(Caution::effect("copy-combined-file", note));
    }
    change
}

/// With an empty directory, a controller finds the quorum only through the list in its file.
pub(crate) fn lacks_other_controller(view: &ClusterView<'_>, controller: Subject) -> bool {
    is_dynamic(view).is_proven()
        && controller_list(view, controller).is_ok_and(|list| list.is_some_and(|it| it.best <= Entry::Stopping))
}

pub(crate) fn format_observer(view: &ClusterView<'_>, _: Subject) -> Vec<ToolCommand> {
    vec![format_storage(view, file_of_question(view)).arg("--no-initial-controllers")]
}

/// Only a dynamic quorum gets the command for an observer, because a static quorum has no observers among its
/// controllers.
pub(crate) fn format_again(view: &ClusterView<'_>, controller: Subject) -> Vec<ToolCommand> {
    if is_dynamic(view).is_proven() {
        return format_observer(view, controller);
    }
    vec![format_storage(view, file_of_question(view))]
}
