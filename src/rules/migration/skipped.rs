//! Brokers that were moved to KRaft controllers without a migration, and how they get their topics back.

use std::collections::BTreeSet;

use crate::facts::cluster::cluster_ids;
use crate::facts::evidence::Source;
use crate::facts::migration_state::MIGRATION_STATE;
use crate::facts::mode::{LAST_KNOWN_BROKER_MODE, moved_brokers};
use crate::kafka::server_properties::settings::{CONTROLLER_LISTENERS, MIGRATION_FLAG, PROTOCOL_VERSION, ZOOKEEPER};
use crate::probe::zookeeper::as_zookeeper_error;
use crate::rules::commands::log_directories;
use crate::rules::manual_steps::{STATE, STATE_RECORDS, TOPIC_ZNODES};
use crate::rules::migration::remedies::{FORMAT_CONTROLLERS, KEEP_CONTROLLER_DATA};
use crate::rules::prelude::*;
use crate::rules::settings::reported::{BOOTSTRAP_SERVERS, VOTERS};
use crate::rules::settings::zookeeper_mode::return_to_migration_mode;

/// A script that renames the `*-stray` directories back. It first moves the metadata log aside, and the directory of
/// any topic that was created again under KRaft. A second run changes nothing, because only Kafka's own names have an
/// id of 32 characters (`LocalLog.logStrayDirName`). The script also converts a `meta.properties` of KRaft to the older
/// format.
const RENAME: &str = r#"set -e; aside() { if [ -e "$1" ]; then mv -T "$1" "$1.kraft-stray"; fi; }; for dir; do if [ -d "$dir" ]; then aside "$dir/__cluster_metadata-0"; for old in "$dir"/*.????????????????????????????????-stray; do if [ -d "$old" ]; then aside "${old%.*}"; mv -T "$old" "${old%.*}"; fi; done; sed -i "s/^version=1/version=0/; s/^node.id=/broker.id=/" "$dir/meta.properties"; fi; done"#;

pub(crate) const MIGRATION_SKIPPED: Check = guard(Danger {
    id: "migration-skipped",
    scope: Cluster,
    conditions: &[UNMIGRATED_TOPICS.at_least(1)],
    message: "ZooKeeper has topics of this cluster that the controllers never got{examples}, \
        because brokers were moved to KRaft without a migration",
    because: "A KRaft broker renames the directories of all partitions that the controllers don't \
        know to *-stray. Only ZooKeeper still knows these topics.",
    source: "LogManager.scala: isStrayKraftReplica; observed on 3.9.2",
    manual_steps: &[TOPIC_ZNODES, STATE_RECORDS],
    remedy: RECOVER_STRAYS,
})
.start_excuses(Excuse::Doubt)
.never("Don't stop ZooKeeper, and don't delete directories that end in -stray.");

/// If ZooKeeper and the controllers share even one topic, there was a migration. Any other topic in ZooKeeper has been
/// deleted since, so the count is 0.
pub(crate) const UNMIGRATED_TOPICS: Signal<u64> =
    signal("number of topics that the controllers never got", |view, _| {
        let response = &view.probe.former_zookeeper;
        let source = Source::Api {
            api: "ZooKeeper",
            version: 0,
            field: "/brokers/topics",
        };
        let evidence = Evidence {
            source,
            endpoint: None,
            at: response.at,
            latency_us: response.latency_us,
        };
        let former = match &response.result {
            Ok(former) => former,
            Err(error) if view.declared.zookeeper && !response.was_skipped() => {
                return unavailable(as_zookeeper_error(error), evidence);
            }
            // A line that is left in the file of a broker doesn't promise that this ZooKeeper still exists.
            Err(_) => return measured(0, None),
        };
        let is_own = former
            .znodes
            .cluster_id
            .as_deref()
            .is_some_and(|id| cluster_ids(view).keys().eq([&id]));
        let is_skipped = is_own && former.shared_topics == 0 && !moved_brokers(view).is_empty();
        let evidence = Evidence {
            endpoint: Some(former.znodes.server.clone()),
            ..evidence
        };
        let topics = if is_skipped { &former.own_topics } else { &[][..] };
        Ok(Measurement::count(topics, evidence).with_topics(topics.iter().cloned()))
    });

pub(crate) const RECOVER_STRAYS: Remedy = Remedy::new(
    "recover-stray-directories",
    "To get these topics back, stop all brokers that run KRaft, and run {command} on the host of \
     each. It renames the *-stray directories back, and deletes nothing. Then start these brokers \
     with their former files, or with {config}. Ask {question} afterward.",
)
.on(Targets::Brokers(|view| moved_brokers(view).into_iter().collect()))
.pace(Pace::Together)
.when(When::TopicsNeeded)
.config(return_to_zookeeper)
.commands(|view, _| vec![rename_command(view)])
.refers_to(|_| Question::status())
.cautions(|view, _| {
    let later = "Clients lose access to what they have written since the move. It stays on the \
        disks, in directories that end in .kraft-stray or belong to new topics.";
    let deleted = "Up to Kafka 3.6, a broker deletes the directories after a minute. If they are \
        gone, restore the disks from a backup before you start a broker.";
    let may_delete = view
        .brokers()
        .filter_map(|node| node.versions()?.releases())
        .any(|(oldest, _)| oldest.minor() < (3, 7));
    let deleted = may_delete.then(|| Caution::repair("restore-disks", deleted));
    [Caution::repair("later-records-hidden", later)]
        .into_iter()
        .chain(deleted)
        .collect()
});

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

/// One command has the log directories of all moved brokers, because the script skips those that its host doesn't have.
fn rename_command(view: &ClusterView<'_>) -> ToolCommand {
    let directories: BTreeSet<&str> = moved_brokers(view)
        .into_iter()
        .flat_map(|id| log_directories(view, id))
        .collect();
    ToolCommand::local(Tool::Shell)
        .args(["-c", RENAME, "sh"])
        .args(directories)
}

/// The guard `migration-skipped` as a check, for gates that have no guards, or that would otherwise advise to stay on
/// KRaft.
pub(crate) const TOPICS_MIGRATED: Check = Check {
    id: "topics-migrated",
    span: Span::Only(Moment::Stop),
    assertion: UNMIGRATED_TOPICS.at_most(0),
    predicate: "has no topics that only ZooKeeper knows",
    passed: "no ZooKeeper is known to have topics that the controllers never got",
    failed: "the brokers were moved to KRaft without a migration, so only ZooKeeper has their topics{examples}",
    unknown: "can't tell whether ZooKeeper has topics that the controllers never got",
    ..MIGRATION_SKIPPED.optional()
};

pub(crate) const QUORUM_WITHOUT_MIGRATION: Check = guard(Danger {
    id: "quorum-without-migration",
    scope: KnownBrokers,
    conditions: &[
        LAST_KNOWN_BROKER_MODE.at_most(BrokerMode::Migration),
        MIGRATION_STATE.lower_bound_is(ZkMigrationState::None),
    ],
    message: "{node} uses ZooKeeper, but the controller quorum was first started without the migration flag",
    because: "These controllers reject ZooKeeper brokers, and can never migrate the metadata.",
    source: "ActivationRecordsGenerator.java; observed on 3.9.1: BROKER_ID_NOT_REGISTERED, then a fatal fault",
    manual_steps: &[STATE, STATE_RECORDS],
    remedy: FORMAT_CONTROLLERS,
})
.start_excuses(Excuse::Doubt)
.unless(|view| is_migration_skipped(view).is_proven(), RECOVER_STRAYS)
.never(KEEP_CONTROLLER_DATA);

pub(crate) fn is_migration_skipped(view: &ClusterView<'_>) -> Truth {
    UNMIGRATED_TOPICS.at_least(1).truth(view, Subject::Cluster)
}
