//! The settings that the running nodes report, for the comparison with a file.

use crate::kafka::server_properties::settings::{LISTENERS, PROTOCOL_MAP};
use crate::probe::listeners::entry;
use crate::probe::snapshot::{Configs, NodeKind};
use crate::rules::server_file::NextFile;

/// The configurations of all nodes of this kind. They include that of the file's own node, if it is running.
pub(crate) fn configurations<'a>(file: NextFile<'_, 'a>, kind: NodeKind) -> impl Iterator<Item = &'a Configs> {
    file.view.probe.nodes_of(kind).flat_map(|node| &node.configs.result)
}

pub(crate) fn of_controllers(file: NextFile<'_, '_>, name: &str) -> Option<String> {
    configurations(file, NodeKind::Controller)
        .find_map(|configs| configs.value(name))
        .map(ToOwned::to_owned)
}

pub(crate) fn of_other_nodes(file: NextFile<'_, '_>, name: &str) -> Option<String> {
    let of_brokers = configurations(file, NodeKind::Broker).find_map(|configs| configs.value(name));
    of_brokers.map(ToOwned::to_owned).or_else(|| of_controllers(file, name))
}

/// The protocol of a running node that has this listener.
pub(crate) fn protocol_elsewhere(file: NextFile<'_, '_>, listener: &str) -> Option<String> {
    let mut all = configurations(file, NodeKind::Controller).chain(configurations(file, NodeKind::Broker));
    let owner = all.find(|configs| entry(configs, LISTENERS, "://", listener).is_some())?;
    Some(
        entry(owner, PROTOCOL_MAP, ":", listener)
            .unwrap_or("PLAINTEXT")
            .to_ascii_uppercase(),
    )
}

/// The protocol map of the file with this entry.
pub(crate) fn map_with(file: NextFile<'_, '_>, listener: &str, protocol: &str) -> String {
    let is_other = |entry: &&str| !entry.to_ascii_uppercase().starts_with(&format!("{listener}:"));
    let others = file
        .settings
        .list(PROTOCOL_MAP)
        .into_iter()
        .filter(is_other)
        .map(ToOwned::to_owned);
    others
        .chain([format!("{listener}:{protocol}")])
        .collect::<Vec<_>>()
        .join(",")
}
