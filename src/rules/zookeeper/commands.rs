//! Commands for `zookeeper-shell.sh` that several remedies print.

use crate::facts::zookeeper::{given_address, znodes};
use crate::framework::tool_command::Target;
use crate::rules::prelude::*;
use crate::text::shell;

/// People and agents run this command, so it contains no other text from the cluster than an address.
pub(crate) fn zookeeper_shell(view: &ClusterView<'_>, words: &[&str]) -> ToolCommand {
    let address = configs(view)
        .find_map(|configs| configs.value("zookeeper.connect"))
        .or_else(|| given_address(view));
    let address = address.filter(|address| is_address(address)).map(ToOwned::to_owned);
    let tls: &[&str] = if uses_tls(view) {
        &["-zk-tls-config-file", "server.properties"]
    } else {
        &[]
    };
    ToolCommand::new(Tool::ZookeeperShell, Target::Zookeeper(address)).args(tls.iter().chain(words).copied())
}

/// The command that reads this znode, as text for a warning, which has no commands of its own.
pub(crate) fn read_znode(view: &ClusterView<'_>, path: &str) -> String {
    let ToolCommand {
        tool,
        target,
        arguments,
        ..
    } = zookeeper_shell(view, &["get", path]);
    let address = if let Some(Target::Zookeeper(Some(address))) = target {
        shell::quote(&address)
    } else {
        "$ZOOKEEPER".to_owned()
    };
    format!("{} {address} {}", <&str>::from(tool), shell::command(&arguments))
}

fn is_address(text: &str) -> bool {
    text.bytes()
        .all(|it| it.is_ascii_alphanumeric() || b".-_:,/[]".contains(&it))
}

/// Whether the znodes have ACLs, so that only a user with the login of the brokers can write to them.
pub(crate) fn requires_login(view: &ClusterView<'_>) -> bool {
    is_enabled(view, "zookeeper.set.acl")
}

pub(crate) fn zookeeper_login(view: &ClusterView<'_>) -> Option<Caution> {
    let template = "Run zookeeper-shell.sh on the host of a broker, with the user and the JAAS file of that broker. For that, \
        put this before each command: sudo -u USER env KAFKA_OPTS=-Djava.security.auth.login.config=FILE.";
    requires_login(view).then(|| Caution::effect("zookeeper-login", template))
}

fn uses_tls(view: &ClusterView<'_>) -> bool {
    is_enabled(view, "zookeeper.ssl.client.enable")
}

/// With TLS, the commands name a file, and no node reports where that file is. The shell exits if it is missing. With
/// ACLs, only the login of the brokers may list the users.
pub(crate) fn try_shell_first(view: &ClusterView<'_>) -> Option<Caution> {
    let template = if uses_tls(view) {
        "Run the commands on the host of a broker, in the directory of its server.properties. Before the first change, try \
         that with {command}."
    } else {
        "Before you stop a controller or change anything, try that login with {command}."
    };
    let words = if requires_login(view) {
        ["ls", "/config/users"]
    } else {
        ["get", "/controller"]
    };
    (uses_tls(view) || requires_login(view))
        .then(|| Caution::effect("try-zookeeper-shell", template).command(zookeeper_shell(view, &words)))
}

/// An upper bound for the elections between the probe and the moment when someone runs a printed command.
pub(crate) const ELECTIONS_MAX: i32 = 20;

/// A new value of `/controller_epoch` that stays above this epoch.
pub(crate) fn epoch_above(epoch: i32) -> i32 {
    epoch.saturating_add(2 * ELECTIONS_MAX)
}

/// A new value of `/controller_epoch`, if ZooKeeper has lost the one that the brokers know.
pub(crate) fn epoch_above_any(view: &ClusterView<'_>) -> i32 {
    /// No cluster has this many elections in its life. The epoch has room for 20,000 such steps.
    const LOST_ELECTIONS_MAX: i32 = 100_000;
    let stored = znodes(view, "/controller_epoch")
        .ok()
        .and_then(|(znodes, _)| znodes.controller_epoch);
    let of_quorum = view.live_leader().map_or(0, |leader| leader.quorum_info.epoch);
    stored
        .unwrap_or(0)
        .saturating_add(of_quorum)
        .saturating_add(LOST_ELECTIONS_MAX)
}

fn is_enabled(view: &ClusterView<'_>, setting: &str) -> bool {
    configs(view).any(|configs| configs.value(setting) == Some("true"))
}

fn configs<'a>(view: &ClusterView<'a>) -> impl Iterator<Item = &'a Configs> {
    view.probe.nodes.iter().flat_map(|node| &node.configs.result)
}
