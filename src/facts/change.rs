//! What a start or a restart changes. That follows from the cluster, the node and its next file, whichever gate is asked.

use crate::facts::control::{follows_brokers, is_controlled_by};
use crate::facts::migration_state::MIGRATION_STATE;
use crate::facts::mode::{all_in_mode, any_in_mode, reports_kraft};
use crate::facts::releases::running;
use crate::facts::retired::is_new_broker;
use crate::facts::start::{awaits_only_stopped_brokers, state_on_disk};
use crate::facts::subject::Subject;
use crate::facts::truth::Truth;
use crate::facts::values::{BrokerMode, Control, ZkMigrationState};
use crate::facts::view::ClusterView;
use crate::facts::zookeeper::znodes;
use crate::kafka::releases::{Minor, minor};
use crate::kafka::server_properties::settings::{Mode, PROTOCOL_VERSION};
use crate::probe::snapshot::log::{MIGRATION, PRE_MIGRATION};
use crate::probe::snapshot::trial::Trial;
use crate::probe::snapshot::{NodeId, NodeKind};

/// A change whose harm can't be undone. `rules/protective.rs` lists the checks that protect each.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Change {
    BeginsMigration,
    /// A broker takes its users, ACLs and settings from KRaft from now on.
    LeavesZookeeper,
    /// A broker takes them from ZooKeeper again.
    ReturnsToZookeeper,
    /// The next active controller replaces the content of ZooKeeper, which a broker still uses.
    RewritesZookeeper,
    /// The controllers stop for good, and only what ZooKeeper has remains.
    BrokersTakeOver,
    /// A controller starts without the migration flag, and its election ends the migration.
    Finalizes,
    /// A ZooKeeper broker gets a higher `inter.broker.protocol.version` than any running broker, which ends the downgrade.
    RaisesProtocol,
}

impl Change {
    /// What the next start of this node changes.
    pub(crate) fn of_start(node: Subject, view: &ClusterView<'_>) -> Vec<Self> {
        let changes = match node {
            Subject::Broker(id) if view.knows_broker(id) && !is_new_broker(view, id) => vec![
                (Self::BeginsMigration, is_last_to_register(id, view)),
                (Self::LeavesZookeeper, leaves_zookeeper(id, view)),
                (Self::ReturnsToZookeeper, returns_to_zookeeper(id, view)),
                (Self::RaisesProtocol, protocol_rise(id, view).is_some()),
            ],
            Subject::Controller(id) => vec![
                (
                    Self::BeginsMigration,
                    completes_quorum(id, view)
                        || view.controller(id).is_err() && (next_leader_migrates_again(view) || comes_last(view)),
                ),
                (Self::RewritesZookeeper, rewrites_zookeeper(id, view)),
                (Self::Finalizes, finalizes(id, view)),
            ],
            _ => Vec::new(),
        };
        let occurring = changes.into_iter().filter(|(_, occurs)| *occurs);
        occurring.map(|(change, _)| change).collect()
    }

    /// Whether the node keeps its mode. Only a harm that was read forbids such a start, because an everyday restart needs
    /// no access to ZooKeeper, and a stopped controller has no other way to start.
    pub(crate) fn is_everyday(self, node: Subject) -> bool {
        match self {
            Self::BeginsMigration => matches!(node, Subject::Controller(_)),
            Self::RewritesZookeeper | Self::RaisesProtocol => true,
            Self::LeavesZookeeper | Self::ReturnsToZookeeper | Self::BrokersTakeOver | Self::Finalizes => false,
        }
    }
}

/// `None` unless the question has the file of this node.
fn trial<'a>(id: NodeId, view: &ClusterView<'a>) -> Option<&'a Trial> {
    let trial = view.probe.trial.as_deref();
    trial.filter(|trial| trial.id == id && view.proposal.file_of.is_some())
}

/// `None` if the node keeps its mode, as far as the question shows.
fn next_mode(id: NodeId, view: &ClusterView<'_>) -> Option<Mode> {
    view.proposal.mode.or_else(|| Some(trial(id, view)?.settings.mode()))
}

/// Without its file, a broker that has failed is expected to start in migration mode if the others have, as `status`
/// advises.
fn is_last_to_register(id: NodeId, view: &ClusterView<'_>) -> bool {
    let broker = Subject::Broker(id);
    let has_flag = || match next_mode(id, view) {
        Some(mode) => mode == Mode::Migration,
        None => view.life(broker).may_have_failed() && any_in_mode(view, BrokerMode::Migration).is_proven(),
    };
    view.node(broker).is_err() && has_flag() && awaits_only_stopped_brokers(view)
}

/// If no controller responds, a rollback can have stopped them, so no answer starts them unasked.
fn completes_quorum(id: NodeId, view: &ClusterView<'_>) -> bool {
    view.controller(id).is_err()
        && view.leadership().seems_lost()
        && view.any_responds(NodeKind::Controller)
        && is_controlled_by(view, Control::Broker).is_proven()
        && all_in_mode(view, BrokerMode::Migration).is_proven()
}

/// The first gate starts a new controller, and all brokers are waiting for it.
fn comes_last(view: &ClusterView<'_>) -> bool {
    view.proposal.is_provisioning() && follows_brokers(view) && all_in_mode(view, BrokerMode::Migration).is_proven()
}

/// Whether a metadata migration was interrupted, and no controller leads.
pub(crate) fn next_leader_migrates_again(view: &ClusterView<'_>) -> bool {
    let is_interrupted = znodes(view, "/migration").is_ok_and(|(znodes, _)| znodes.is_migration_interrupted());
    is_interrupted && view.live_leader().is_err()
}

fn leaves_zookeeper(id: NodeId, view: &ClusterView<'_>) -> bool {
    let may_use_zookeeper =
        || may_have_run(id, BrokerMode::Migration, view) || view.mode(id).last() == Some(BrokerMode::Zookeeper);
    next_mode(id, view) == Some(Mode::KraftBroker) && may_use_zookeeper() && may_have_two_sides(view)
}

fn returns_to_zookeeper(id: NodeId, view: &ClusterView<'_>) -> bool {
    next_mode(id, view).is_some_and(|mode| !mode.is_kraft())
        && may_have_run(id, BrokerMode::Kraft, view)
        && may_have_two_sides(view)
}

/// Only the stop of the leader causes an election.
fn rewrites_zookeeper(id: NodeId, view: &ClusterView<'_>) -> bool {
    let uses_zookeeper = |broker: &NodeId| view.mode(*broker).last().is_some_and(|mode| mode != BrokerMode::Kraft);
    view.live_leader().is_ok_and(|leader| leader.id() == id)
        && view.known_brokers.iter().any(uses_zookeeper)
        && may_have_two_sides(view)
}

/// Without a leader, the log on the disk of the controller shows the state. Silence proves nothing, because every
/// finalized cluster must be able to start after an outage.
fn finalizes(id: NodeId, view: &ClusterView<'_>) -> bool {
    if !next_mode(id, view).is_some_and(|mode| mode.is_controller() && !mode.has_flag()) {
        return false;
    }
    let is_unfinished = MIGRATION_STATE
        .at_most(ZkMigrationState::Migration)
        .truth(view, Subject::Quorum);
    match (is_unfinished, state_on_disk(view, Subject::Controller(id))) {
        (Truth::Unknown, Some(state)) => [PRE_MIGRATION, MIGRATION].contains(&state),
        (Truth::Unknown, None) => any_in_mode(view, BrokerMode::Migration).is_proven(),
        (known, _) => known.is_proven(),
    }
}

/// The highest protocol in use, and the higher one in the next file of this broker. Without the line, a broker has the
/// protocol of its release, and a stopped one can have the release of any other.
pub(crate) fn protocol_rise(id: NodeId, view: &ClusterView<'_>) -> Option<(Minor, Minor)> {
    let file = &trial(id, view)
        .filter(|trial| !trial.settings.mode().is_kraft())?
        .settings;
    let on_zookeeper = view.brokers().filter(|node| reports_kraft(node).is_ruled_out());
    let reported = on_zookeeper.filter_map(|node| node.configs.result.as_ref().ok()?.value(PROTOCOL_VERSION));
    let in_use = reported.filter_map(minor).max()?;
    let release = |id: &NodeId| running(view, Subject::Broker(*id));
    let next = match view.proposal.upgrade_to {
        _ if file.has(PROTOCOL_VERSION) => minor(file.value(PROTOCOL_VERSION)?)?,
        Some(target) => target.minor(),
        None if view.broker(id).is_ok() => release(&id),
        None => view.known_brokers.iter().map(release).max()?,
    };
    (next > in_use).then_some((in_use, next))
}

/// Without the metadata log, the last mode of a stopped broker is unknown. It can then be that of any running broker.
fn may_have_run(id: NodeId, mode: BrokerMode, view: &ClusterView<'_>) -> bool {
    let last = view.mode(id).last();
    last.map_or_else(|| any_in_mode(view, mode).is_proven(), |last| last == mode)
}

/// Whether the controllers can be in charge, and still write to ZooKeeper.
fn may_have_two_sides(view: &ClusterView<'_>) -> bool {
    let is_dual_write = MIGRATION_STATE.is(ZkMigrationState::Migration);
    is_dual_write.truth(view, Subject::Quorum).may_be() && !is_controlled_by(view, Control::Broker).is_proven()
}
