//! Commands for ZooKeeper, and the repair of what keeps the controllers from writing to it.

use std::collections::BTreeMap;

use serde_json::json;

use crate::checks::question::Question;
use crate::checks::remedies::caution::Caution;
use crate::checks::remedies::commands::{alter, is_cluster_id, kraft_bootstrap_server};
use crate::checks::remedies::tool_command::{Target, Tool, ToolCommand};
use crate::checks::remedies::{Alternative, Remedy, Targets};
use crate::facts::cluster::cluster_ids;
use crate::facts::control::can_refill_zookeeper;
use crate::facts::subject::{Subject, join};
use crate::facts::view::ClusterView;
use crate::facts::zookeeper::{given_address, znodes};
use crate::probe::snapshot::Configs;
use crate::probe::snapshot::content::{Acl, Item};
use crate::signals::content::{MissingZnodes, missing_znodes, unstorable};
use crate::signals::dual_write::is_in_large_change;
use crate::text::shell;

/// People and agents run this command, so it contains no other text from the cluster than an address.
pub(crate) fn zookeeper_shell(view: &ClusterView<'_>, words: &[&str]) -> ToolCommand {
    let address = configs(view).find_map(|configs| configs.value("zookeeper.connect")).or_else(|| given_address(view));
    let address = address.filter(|address| is_address(address)).map(ToOwned::to_owned);
    let uses_tls = is_enabled(view, "zookeeper.ssl.client.enable");
    let tls: &[&str] = if uses_tls { &["-zk-tls-config-file", "server.properties"] } else { &[] };
    ToolCommand::new(Tool::ZookeeperShell, Target::Zookeeper(address)).args(tls.iter().chain(words).copied())
}

/// For a warning, which has no commands of its own.
pub(crate) fn read_znode(view: &ClusterView<'_>, path: &str) -> String {
    let ToolCommand { tool, target, arguments, .. } = zookeeper_shell(view, &["get", path]);
    let address = if let Some(Target::Zookeeper(Some(address))) = target {
        shell::quote(&address)
    } else {
        "$ZOOKEEPER".to_owned()
    };
    format!("{} {address} {}", <&str>::from(tool), shell::command(&arguments))
}

fn is_address(text: &str) -> bool {
    text.bytes().all(|it| it.is_ascii_alphanumeric() || b".-_:,/[]".contains(&it))
}

/// Whether the znodes have ACLs, so that only a user with the login of the brokers can write to them.
pub(crate) fn requires_login(view: &ClusterView<'_>) -> bool {
    is_enabled(view, "zookeeper.set.acl")
}
pub(crate) fn zookeeper_login(view: &ClusterView<'_>) -> Option<Caution> {
    let template = "Use the login of a broker: export KAFKA_OPTS=-Djava.security.auth.login.config=FILE.";
    requires_login(view).then(|| Caution::effect("zookeeper-login", template))
}

/// More elections than there can be before a printed command runs.
pub(crate) const ELECTIONS_MAX: i32 = 20;

/// A new value of `/controller_epoch` that stays above this epoch.
pub(crate) fn epoch_above(epoch: i32) -> i32 {
    epoch.saturating_add(2 * ELECTIONS_MAX)
}

/// A new value of `/controller_epoch`, if ZooKeeper has lost the one that the brokers know.
pub(crate) fn epoch_above_any(view: &ClusterView<'_>) -> i32 {
    /// More elections than a cluster has in its life. The epoch has room for 20,000 such steps.
    const LOST_ELECTIONS_MAX: i32 = 100_000;
    let stored = znodes(view, "/controller_epoch").ok().and_then(|(znodes, _)| znodes.controller_epoch);
    let of_quorum = view.live_leader().map_or(0, |leader| leader.quorum_info.epoch);
    stored.unwrap_or(0).saturating_add(of_quorum).saturating_add(LOST_ELECTIONS_MAX)
}

fn is_enabled(view: &ClusterView<'_>, setting: &str) -> bool {
    configs(view).any(|configs| configs.value(setting) == Some("true"))
}

fn configs<'a>(view: &ClusterView<'a>) -> impl Iterator<Item = &'a Configs> {
    view.probe.nodes.iter().flat_map(|node| &node.configs.result)
}

// These remedies replace the restart of the active controller.
pub(super) const WITH_UNSTORABLE: Alternative = Alternative {
    only_where: |view| unstorable(view).is_some_and(|items| !items.is_empty()),
    remedy: DELETE_UNSTORABLE,
};
pub(super) const WITH_MISSING_ZNODES: Alternative =
    Alternative { only_where: |view| !missing_znodes(view).is_empty(), remedy: CREATE_ZNODES };

pub(super) const WITH_RESTORED_ZOOKEEPER: Alternative =
    Alternative { only_where: can_refill_zookeeper, remedy: RESTORE_MIGRATION_ZNODES };

pub(crate) const RESTORE_MIGRATION_ZNODES: Remedy = Remedy::new(
    "restore-migration-znodes",
    "Give ZooKeeper back to the controllers with {commands}, in this order. Then follow {question} at once, so that \
     they overwrite the topics, settings and ACLs in ZooKeeper with the current ones. A restart alone doesn't help.",
)
.on(Targets::Nobody)
.commands(restore_commands)
.refers_to(|_| Question::status())
.cautions(|view, _| {
    [Caution::repair("stop-after-failure", CONTROLLER_CHANGES)].into_iter().chain(zookeeper_login(view)).collect()
});

/// The `/controller` of a backup belongs to an old session, and disappears when that expires (observed on 3.9.2).
const CONTROLLER_CHANGES: &str =
    "If the first command fails, /controller has just changed. Then skip the others, and ask again.";

/// `/controller` comes first, so that no broker is elected with the higher epoch. `/migration` comes last, because the
/// advice ends with it.
fn restore_commands(view: &ClusterView<'_>, _: Subject) -> Vec<ToolCommand> {
    let (Ok((znodes, _)), Ok(leader)) = (znodes(view, "/controller"), view.live_leader()) else { return Vec::new() };
    let write =
        |exists: bool, path, data: String| zookeeper_shell(view, &[if exists { "set" } else { "create" }, path, &data]);
    let epoch = leader.quorum_info.epoch;
    let controller = json!({ "version": 2, "brokerid": leader.id(), "timestamp": "0", "kraftControllerEpoch": epoch });
    // The first offset that counts as a finished metadata migration (`ZkMigrationLeadershipState.java`).
    let migration = json!({
        "version": 0, "kraft_metadata_offset": 1, "kraft_metadata_epoch": 1,
        "kraft_controller_id": leader.id(), "kraft_controller_epoch": epoch
    });
    let mut commands = vec![write(znodes.controller.is_some(), "/controller", controller.to_string())];
    // Otherwise, the next broker that starts makes up another id, and exits.
    if let Some(id) = cluster_ids(view).keys().find(|id| znodes.cluster_id.is_none() && is_cluster_id(id)) {
        commands.push(zookeeper_shell(view, &["create", "/cluster"]));
        commands.push(write(false, "/cluster/id", json!({ "version": "1", "id": id }).to_string()));
    }
    commands.push(write(znodes.controller_epoch.is_some(), "/controller_epoch", epoch_above_any(view).to_string()));
    commands.push(write(znodes.migration.is_some(), "/migration", migration.to_string()));
    commands
}

pub(crate) const DELETE_UNSTORABLE: Remedy = Remedy::new(
    "delete-unstorable",
    "Delete what ZooKeeper can't store, and add it again after you have finalized the migration. A restart doesn't help. \
     Deleting an ACL changes what its user may do, so ask the owner of the application first.",
)
.on(Targets::Nobody)
.commands(delete_commands)
.cautions(|view, _| Vec::from_iter(use_admin_api(view)));

fn use_admin_api(view: &ClusterView<'_>) -> Option<Caution> {
    let has_no_type = |item: &&Item| matches!(item, Item::Acl(acl) if !acl.has_principal_type());
    let acls: Vec<String> = unstorable(view)?.iter().filter(has_no_type).map(ToString::to_string).collect();
    let template = "Delete {acls} with deleteAcls of the admin API, because kafka-acls.sh refuses a principal without \
        a type.";
    (!acls.is_empty()).then(|| Caution::repair("use-admin-api", template).with("acls", join(&acls)))
}

pub(crate) const CREATE_ZNODES: Remedy = Remedy::new(
    "create-partition-znodes",
    "Create the missing znodes, which the controllers then correct. A restart doesn't help (KAFKA-21142). With \
     zookeeper.set.acl=true, these commands need the login of a broker.",
)
.on(Targets::Nobody)
.commands(create_commands);

fn delete_commands(view: &ClusterView<'_>, _: Subject) -> Vec<ToolCommand> {
    let server = kraft_bootstrap_server(view);
    let mut commands = Vec::new();
    let mut subscriptions: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for item in unstorable(view).unwrap_or_default() {
        match item {
            Item::Acl(acl) if acl.has_principal_type() => {
                let remove = ToolCommand::new(Tool::Acls, server.clone()).args(["--remove", "--force"]);
                commands.push(remove.args(acl_options(acl)));
            }
            Item::Subscription { subscription, name } => subscriptions.entry(subscription).or_default().push(name),
            _ => {}
        }
    }
    for (subscription, names) in subscriptions {
        let command = alter(server.clone(), "client-metrics").arg(format!("--entity-name={subscription}"));
        commands.push(command.arg(format!("--delete-config={}", names.join(","))));
    }
    commands
}

/// With an equals sign, a value can't be taken for an option.
fn acl_options(
    Acl { resource_type, resource, is_prefix, principal, host, operation, permission }: &Acl,
) -> [String; 5] {
    let resource_option = match resource_type.as_str() {
        "Group" => "group",
        "TransactionalId" => "transactional-id",
        "DelegationToken" => "delegation-token",
        "User" => "user-principal",
        // The cluster has a fixed name, which ZooKeeper can store.
        _ => "topic",
    };
    let permission = permission.to_lowercase();
    [
        format!("--{permission}-principal={principal}"),
        format!("--{permission}-host={host}"),
        format!("--operation={operation}"),
        format!("--{resource_option}={resource}"),
        format!("--resource-pattern-type={}", if *is_prefix { "prefixed" } else { "literal" }),
    ]
}

fn create_commands(view: &ClusterView<'_>, _: Subject) -> Vec<ToolCommand> {
    /// It differs from every real state, so the controller replaces it.
    const NO_LEADER: &str = r#"{"controller_epoch":1,"leader":-1,"version":1,"leader_epoch":0,"isr":[]}"#;
    let mut commands = Vec::new();
    for MissingZnodes { topic, lacks_parent, partitions } in missing_znodes(view) {
        let parent = format!("/brokers/topics/{topic}/partitions");
        commands.extend(lacks_parent.then(|| zookeeper_shell(view, &["create", &parent])));
        for index in partitions {
            commands.push(zookeeper_shell(view, &["create", &format!("{parent}/{index}")]));
            commands.push(zookeeper_shell(view, &["create", &format!("{parent}/{index}/state"), NO_LEADER]));
        }
    }
    commands
}

pub(crate) const WAIT_FOR_ZOOKEEPER: Remedy = Remedy::new(
    "wait-for-zookeeper",
    "Wait until ZooKeeper has all changes. If the number grows, check ZooKeeper, and then restart {leader} without \
     changing its configuration.",
)
.on(Targets::Nobody);

pub(super) const WITH_LARGE_CHANGE: Alternative = Alternative {
    only_where: is_in_large_change,
    remedy: WAIT_FOR_ZOOKEEPER.worded(
        "Wait, because {leader} is still writing one change, and a restart would begin again. If that takes many \
         minutes, read its log.",
    ),
};
