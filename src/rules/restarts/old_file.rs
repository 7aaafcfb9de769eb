//! How a stopped broker starts without the change that its next file would make.

use crate::kafka::server_properties::settings::{BOOTSTRAP_SERVERS, CONTROLLER_LISTENERS, MIGRATION_FLAG, VOTERS};
use crate::rules::prelude::*;
use crate::rules::restarts::START_NODE;
use crate::rules::restarts::permission::ASK_AGAIN;
use crate::rules::settings::zookeeper_mode::start_in_migration_mode;

/// `None` unless the change is one of the broker's mode.
pub(crate) fn start_without(change: Change) -> Option<&'static Remedy> {
    match change {
        Change::BeginsMigration => Some(&START_WITHOUT_FLAG),
        Change::LeavesZookeeper => Some(&START_WITH_ZOOKEEPER),
        Change::ReturnsToZookeeper => Some(&START_IN_KRAFT),
        _ => None,
    }
}

pub(crate) const SHOW_OLD_FILE: Remedy = ASK_AGAIN.worded(
    "If {nodes} must restart before that, keep its old file, and ask on its host with --server-properties FILE. \
     In migration mode, its start would begin the metadata migration.",
);

const START_WITHOUT_FLAG: Remedy = START_NODE
    .worded(
        "Start {nodes} with its old file, or with {config}. In migration mode, it would begin the \
         metadata migration, which isn't safe while {check} fails. Then run {question}.",
    )
    .config(|_, _| ConfigChange {
        remove: vec![MIGRATION_FLAG, VOTERS, BOOTSTRAP_SERVERS, CONTROLLER_LISTENERS],
        ..ConfigChange::default()
    })
    .refers_to(|_| Question::status());

const START_WITH_ZOOKEEPER: Remedy = START_WITHOUT_FLAG
    .worded(
        "Start {nodes} with its old file, or with {config}. The new file would move it to KRaft, \
         which isn't safe while {check} fails. Then run {question}.",
    )
    .config(|view, broker| broker.id().map_or_default(|id| start_in_migration_mode(view, id)));

const START_IN_KRAFT: Remedy = START_NODE
    .worded(
        "Start {nodes} with its old file, in KRaft mode. The new file would return it to ZooKeeper, which isn't safe \
         while {check} fails. Then run {question}.",
    )
    .refers_to(|_| Question::gate("rollback"));
