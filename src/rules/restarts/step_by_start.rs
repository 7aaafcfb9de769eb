//! Whether the start of a stopped node takes a step of the migration, although the gate of that step was never asked.
//!
//! The start of a controller never finalizes unnoticed: `server_file/mode.rs` refuses a file without the migration flag,
//! and `controller-keeps-flag` reports a controller that has registered without it.

use crate::facts::control::is_controlled_by;
use crate::facts::migration_state::is_migrated;
use crate::facts::mode::{all_in_mode, any_in_mode};
use crate::facts::retired::is_new_broker;
use crate::facts::start::awaits_only_stopped_brokers;
use crate::kafka::server_properties::settings::{BOOTSTRAP_SERVERS, CONTROLLER_LISTENERS, MIGRATION_FLAG, VOTERS};
use crate::rules::prelude::*;
use crate::rules::restarts::START_NODE;
use crate::rules::restarts::permission::ASK_AGAIN;
use crate::rules::server_file::NextFile;
use crate::rules::settings::zookeeper_mode::start_in_migration_mode;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum StepByStart {
    /// The node is the last one that the metadata migration waits for.
    BeginsMigration,
    MovesToKraft,
}

impl StepByStart {
    /// `None` if the node responds, or if its start takes no step.
    pub(crate) fn of(node: Subject, view: &ClusterView<'_>) -> Option<Self> {
        match node {
            _ if view.node(node).is_ok() => None,
            Subject::Broker(id) if view.knows_broker(id) && !is_new_broker(view, id) => Self::of_broker(id, view),
            Subject::Controller(_) if awaits_only_leader(view) => Some(Self::BeginsMigration),
            _ => None,
        }
    }

    /// Without its file, a broker that has failed is expected to start in migration mode if the others have, as `status`
    /// advises.
    fn of_broker(id: NodeId, view: &ClusterView<'_>) -> Option<Self> {
        let broker = Subject::Broker(id);
        let mode_in_file = NextFile::of(view, broker).map(|file| file.settings.mode());
        let has_flag = match mode_in_file {
            Some(mode) => mode == Mode::Migration,
            None => view.life(broker).may_have_failed() && any_in_mode(view, BrokerMode::Migration).is_proven(),
        };
        if has_flag && awaits_only_stopped_brokers(view) {
            return Some(Self::BeginsMigration);
        }
        let leaves_zookeeper = mode_in_file == Some(Mode::KraftBroker)
            && view.mode(id).last() == Some(BrokerMode::Migration)
            && view.phase() == Phase::Migrating
            && is_migrated(view).is_proven();
        leaves_zookeeper.then_some(Self::MovesToKraft)
    }

    /// Whether the advice is to start the node. A node that hangs or runs needs a restart, which has more checks.
    pub(crate) fn is_stopped(node: Subject, view: &ClusterView<'_>) -> bool {
        let life = view.life(node);
        life.may_have_failed() && !matches!(life, Life::Hangs | Life::StartsOrStops)
    }

    /// How a broker starts without taking the step.
    pub(crate) fn start_with_old_file(self) -> &'static Remedy {
        match self {
            Self::BeginsMigration => &START_WITHOUT_FLAG,
            Self::MovesToKraft => &START_WITH_ZOOKEEPER,
        }
    }
}

/// If no controller responds, a rollback can have stopped them, so no answer starts them unasked.
fn awaits_only_leader(view: &ClusterView<'_>) -> bool {
    view.leadership().seems_lost()
        && view.any_responds(NodeKind::Controller)
        && is_controlled_by(view, Control::Broker).is_proven()
        && all_in_mode(view, BrokerMode::Migration).is_proven()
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
