//! Whether a script may start a stopped node, although no person reads the answer of `gate restart`.
//!
//! After a power failure, no gate is open, because the nodes that it needs are silent. So the node may also start if
//! the start excuses every result that closes the gate. Three starts need more, because they can't be undone: one that takes a step of the
//! migration, that of a controller after a rollback, and that of a broker whose controllers have lost their metadata.

use crate::engine::absence::is_excusable;
use crate::engine::check_result::CheckResult;
use crate::engine::gate::GateQuery;
use crate::facts::change::Change;
use crate::facts::control::is_controlled_by;
use crate::facts::course::Sign;
use crate::facts::mode::{all_in_mode, any_in_mode};
use crate::facts::zookeeper::{ZOOKEEPER_REFUSES, znodes};
use crate::report::UnattendedStart;
use crate::rules::prelude::*;
use crate::rules::restarts::harms::metadata_is_lost;
use crate::rules::server_file::NextFile;

/// `None` unless the question has the file of its node.
pub(super) fn judge(query: &GateQuery<'_>, results: &[CheckResult]) -> Option<UnattendedStart> {
    let view = query.view();
    let file = NextFile::of_question(view)?;
    let mode = file.settings.mode();
    let mut reasons = results.iter().filter(|result| result.closes_gate());
    let needs_zookeeper = mode.has_flag() || !mode.is_kraft();
    let start = if needs_zookeeper && ZOOKEEPER_REFUSES.truth(view, Subject::Cluster).is_proven() {
        UnattendedStart::NeedsZookeeper
    } else if mode == Mode::MigratingController && might_undo_rollback(view) || drops_replicas(file, view) {
        UnattendedStart::NeedsPerson
    } else if reasons.all(|result| is_excused(result, file.node, view) && !takes_step(file.node, view)) {
        UnattendedStart::Allowed
    } else {
        UnattendedStart::Refused
    };
    Some(start)
}

/// While no node responds, a result doesn't name the node that it lacks. But a node that denies access isn't absent.
fn is_excused(reason: &CheckResult, node: Subject, view: &ClusterView<'_>) -> bool {
    !reason.error_kind().is_some_and(ErrorKind::is_access_denied) && is_excusable(reason, node, view)
}

/// A KRaft broker drops the replicas of all topics that the controllers have lost.
fn drops_replicas(file: NextFile<'_, '_>, view: &ClusterView<'_>) -> bool {
    file.settings.mode() == Mode::KraftBroker
        && metadata_is_lost(view, file.trial.id).is_ok_and(|is_lost| is_lost.value)
}

/// Kafka only migrates the metadata once all brokers run, so only the start of the last one begins that.
fn takes_step(node: Subject, view: &ClusterView<'_>) -> bool {
    let mut brokers = view.known_brokers.iter().copied().chain(view.brokers_with_replicas());
    // The gate already ignores what a quorum without a leader can't report.
    let Subject::Broker(id) = node else { return false };
    Change::of_start(node, view).into_iter().any(|change| match change {
        Change::BeginsMigration => brokers.all(|it| it == id || !view.life(Subject::Broker(it)).seems_stopped()),
        _ => true,
    })
}

/// Whether a person might have stopped the controllers for a rollback.
fn might_undo_rollback(view: &ClusterView<'_>) -> bool {
    if view.live_leader().is_ok() || any_in_mode(view, BrokerMode::Kraft).is_proven() {
        return false;
    }
    // After a power failure, the brokers have no metadata until a controller sends it.
    let have_left_brokers = view.direction().shows(Sign::ControllersGone) && view.has_broker_list();
    match znodes(view, "/controller") {
        // Controllers that have never migrated the metadata can undo nothing, but their start can begin that.
        Ok((znodes, _)) if znodes.migration.is_some() && znodes.written_offset().is_none() => {
            have_left_brokers && all_in_mode(view, BrokerMode::Migration).is_proven()
        }
        Ok(_) => have_left_brokers || !is_controlled_by(view, Control::Controllers).is_proven(),
        Err(_) => have_left_brokers || is_controlled_by(view, Control::Broker).is_proven(),
    }
}
