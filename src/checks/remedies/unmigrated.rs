//! Gets back the topics of brokers that were moved to KRaft without a migration.

use std::collections::BTreeSet;

use crate::checks::question::Question;
use crate::checks::remedies::caution::{Caution, When};
use crate::checks::remedies::commands::log_directories;
use crate::checks::remedies::tool_command::{Tool, ToolCommand};
use crate::checks::remedies::zookeeper_mode::return_to_migration_mode;
use crate::checks::remedies::{ConfigChange, Pace, Remedy, Targets};
use crate::facts::mode::moved_brokers;
use crate::facts::subject::Subject;
use crate::facts::view::ClusterView;
use crate::kafka::server_properties::settings::{CONTROLLER_LISTENERS, MIGRATION_FLAG, PROTOCOL_VERSION, ZOOKEEPER};
use crate::signals::quorum::{BOOTSTRAP_SERVERS, VOTERS};

pub(crate) const RECOVER_STRAYS: Remedy = Remedy::new(
    "recover-stray-directories",
    "To get these topics back, stop all brokers that run KRaft, and run {command} on the host of each. It renames the \
     *-stray directories back, and deletes nothing. Then start these brokers with their former files, or with {config}. \
     Ask {question} afterward.",
)
.on(Targets::Brokers(|view| moved_brokers(view).into_iter().collect()))
.pace(Pace::Together)
.when(When::TopicsNeeded)
.config(return_to_zookeeper)
.commands(|view, _| vec![rename_command(view)])
.refers_to(|_| Question::status())
.cautions(|view, _| {
    let later = "Clients lose access to what they have written since the move. It stays on the disks, in directories \
        that end in .kraft-stray or belong to new topics.";
    let deleted = "Up to Kafka 3.6, a broker deletes the directories after a minute. If they are gone, restore the disks \
        from a backup before you start a broker.";
    let may_delete = view.brokers().filter_map(|node| node.versions()?.releases()).any(|(oldest, _)| oldest.minor() < (3, 7));
    let deleted = may_delete.then(|| Caution::repair("restore-disks", deleted));
    [Caution::repair("later-records-hidden", later)].into_iter().chain(deleted).collect()
});

/// The directory of a topic that was created again under KRaft makes room, and so does the metadata log. A second run
/// changes nothing, because only Kafka's own names have an id of 32 characters (`LocalLog.logStrayDirName`). A directory
/// that was formatted for KRaft needs the older `meta.properties`.
const RENAME: &str = r#"set -e; aside() { if [ -e "$1" ]; then mv -T "$1" "$1.kraft-stray"; fi; }; for dir; do if [ -d "$dir" ]; then aside "$dir/__cluster_metadata-0"; for old in "$dir"/*.????????????????????????????????-stray; do if [ -d "$old" ]; then aside "${old%.*}"; mv -T "$old" "${old%.*}"; fi; done; sed -i "s/^version=1/version=0/; s/^node.id=/broker.id=/" "$dir/meta.properties"; fi; done"#;

/// With the log directories of all these brokers, because the script skips those that its host doesn't have.
fn rename_command(view: &ClusterView<'_>) -> ToolCommand {
    let directories: BTreeSet<&str> =
        moved_brokers(view).into_iter().flat_map(|id| log_directories(view, id)).collect();
    ToolCommand::local(Tool::Shell).args(["-c", RENAME, "sh"]).args(directories)
}

/// The `metadata.version` of these controllers says nothing about the former protocol version.
fn return_to_zookeeper(view: &ClusterView<'_>, broker: Subject) -> ConfigChange {
    let mut change = return_to_migration_mode(view, broker);
    change.set.remove(MIGRATION_FLAG);
    change.set.remove(PROTOCOL_VERSION);
    if let Ok(former) = &view.probe.former_zookeeper.result {
        change.set.insert(ZOOKEEPER, Some(former.address.clone()));
    }
    change.remove.extend([VOTERS, BOOTSTRAP_SERVERS, CONTROLLER_LISTENERS]);
    change
}
