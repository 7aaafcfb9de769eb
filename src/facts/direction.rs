//! Decides whether a rollback has begun.

use std::collections::BTreeMap;

use crate::facts::control::{is_controlled_by, sets_up_controller};
use crate::facts::course::{Direction, RollbackStep, Sign};
use crate::facts::log::LeaderLog;
use crate::facts::mode::{all_in_mode, all_without_flag, any_in_mode};
use crate::facts::node::KnownMode;
use crate::facts::rollback_step::rollback_step;
use crate::facts::truth::Truth;
use crate::facts::values::{BrokerMode, Control};
use crate::facts::view::ClusterView;
use crate::facts::zookeeper::znodes;
use crate::probe::contact::Contact;
use crate::probe::snapshot::log::MIGRATION;
use crate::probe::snapshot::{NodeId, NodeKind};

impl ClusterView<'_> {
    pub fn direction(&self) -> &Direction {
        self.once.direction.get_or_init(|| decide(self))
    }
}

fn decide(view: &ClusterView<'_>) -> Direction {
    let has_znode = Truth::of(znodes(view, "/migration"), |(znodes, _)| znodes.migration.is_some());
    let signs = [
        (Sign::HistoryHidden, is_history_hidden(view)),
        (Sign::BrokersReturned, have_brokers_returned(view)),
        (Sign::ControllersGone, are_controllers_gone(view)),
        (Sign::ZnodeLeft, has_znode.is_proven() && are_brokers_back(view)),
        (
            Sign::ZnodesDeleted,
            has_znode.is_ruled_out() && matches!(rollback_step(view), Ok(RollbackStep::LeaveMigration)),
        ),
    ];
    Direction {
        signs: signs
            .into_iter()
            .filter_map(|(sign, is_found)| is_found.then_some(sign))
            .collect(),
    }
}

fn is_history_hidden(view: &ClusterView<'_>) -> bool {
    let is_hidden = |log: LeaderLog<'_>| {
        log.records
            .states
            .last()
            .is_some_and(|it| it.state == MIGRATION && it.offset.is_none())
    };
    view.log_shows(is_hidden).is_proven() && all_in_mode(view, BrokerMode::Migration).is_proven()
}

/// Brokers move to KRaft in the order of their ids. So it is a sign if a broker entered migration mode after one with a
/// higher id had moved to KRaft, or if all brokers entered it after the metadata migration.
fn have_brokers_returned(view: &ClusterView<'_>) -> bool {
    let log = view.log().ok().map(|log| log.records);
    let registered: BTreeMap<NodeId, i64> = log
        .iter()
        .flat_map(|log| &log.brokers)
        .map(|it| (it.id, it.epoch))
        .collect();
    let mut first_on_kraft = None;
    for id in view.known_brokers.iter().rev() {
        let epoch = registered.get(id);
        match view.mode(*id) {
            KnownMode::Reported(BrokerMode::Kraft) => first_on_kraft = Some(first_on_kraft.unwrap_or(epoch).min(epoch)),
            KnownMode::Reported(BrokerMode::Migration) if first_on_kraft.is_some_and(|first| epoch >= first) => {
                return true;
            }
            _ => {}
        }
    }
    let record = log
        .and_then(|log| log.states.last())
        .filter(|record| record.state == MIGRATION);
    // The offset of a record in a snapshot is unknown, but lower than the end of the snapshot.
    let Some(migrated) = record.and_then(|record| record.offset.or(log?.snapshot_end)) else {
        return false;
    };
    first_on_kraft.is_none()
        && view.known_brokers.len() > 1
        && view.known_brokers.iter().all(|id| registered.get(id) > Some(&migrated))
}

/// Whether the controllers seem to have been stopped. Controllers that are in charge and all hang haven't been stopped.
fn are_controllers_gone(view: &ClusterView<'_>) -> bool {
    let contacts: Vec<Contact> = view.probe.nodes_of(NodeKind::Controller).map(Contact::of).collect();
    if contacts.is_empty() || !contacts.iter().all(|contact| contact.is_connection_failure()) {
        return false;
    }
    let are_frozen = contacts.iter().all(|contact| *contact == Contact::Silent)
        && is_controlled_by(view, Control::Controllers).is_proven();
    !are_frozen && !view.leadership().has_leader().is_proven() && !any_in_mode(view, BrokerMode::Kraft).is_proven()
}

fn are_brokers_back(view: &ClusterView<'_>) -> bool {
    all_without_flag(view).is_proven() && !is_controlled_by(view, Control::Controllers).is_proven()
}

/// Whether the controllers aren't set up yet, or have left in the rollback. Before a broker is the controller
/// again, only a person knows that they were stopped.
pub(crate) fn needs_no_controllers(view: &ClusterView<'_>) -> bool {
    let needs_none = |step| match step {
        RollbackStep::LeaveKraft | RollbackStep::StopControllers => false,
        RollbackStep::DeleteZnodes => view.declared.controllers_stopped,
        RollbackStep::LeaveMigration | RollbackStep::Done => true,
    };
    let is_incomplete = sets_up_controller(view) && is_controlled_by(view, Control::Broker).is_proven();
    is_incomplete || !view.any_responds(NodeKind::Controller) && rollback_step(view).is_ok_and(needs_none)
}
