//! Decides whether the brokers have a controller that works: a broker with ZooKeeper, or the leader of the quorum.

use crate::facts::brokers::BROKER_ON_ZOOKEEPER;
use crate::facts::control::{all_running_without_flag, control};
use crate::facts::course::Leadership;
use crate::facts::mode::{any_in_mode, is_on_zookeeper};
use crate::facts::subject::Subject;
use crate::facts::truth::Truth;
use crate::facts::values::{BrokerMode, Control};
use crate::facts::view::ClusterView;
use crate::facts::zookeeper::ZOOKEEPER_REFUSES;

/// Whether a controller can elect partition leaders. An election takes a moment, so a probe that finds no controller
/// only counts if the probe before it found none either.
pub(crate) fn has_controller(view: &ClusterView<'_>) -> Truth {
    let had_controller = view.earlier.as_deref().map(in_probe);
    match in_probe(view) {
        Truth::False if had_controller == Some(Truth::True) => Truth::Unknown,
        truth => truth,
    }
}

fn in_probe(view: &ClusterView<'_>) -> Truth {
    let uses_zookeeper = |id: &_| is_on_zookeeper(view, *id).is_proven();
    if view.known_brokers.iter().any(uses_zookeeper) {
        // A KRaft controller writes each change to ZooKeeper before it commands a ZooKeeper broker.
        let has_zookeeper = !ZOOKEEPER_REFUSES.truth(view, Subject::Cluster);
        return has_zookeeper.and(|| with_zookeeper_brokers(view));
    }
    let runs_kraft = any_in_mode(view, BrokerMode::Kraft).is_proven();
    if runs_kraft || BROKER_ON_ZOOKEEPER.truth(view, Subject::Cluster).is_ruled_out() {
        has_active_controller(view)
    } else {
        Truth::Unknown
    }
}

fn with_zookeeper_brokers(view: &ClusterView<'_>) -> Truth {
    match control(view) {
        Ok(Control::Broker) => Truth::True,
        Ok(Control::Nobody) => Truth::False,
        // Brokers without the migration flag ignore the KRaft controllers.
        Ok(Control::Controllers) if all_running_without_flag(view).is_proven() => Truth::False,
        Ok(Control::Controllers) => has_active_controller(view),
        Err(_) => Truth::Unknown,
    }
}

/// Like every report, this assumes that a controller has failed if it refuses connections.
fn has_active_controller(view: &ClusterView<'_>) -> Truth {
    match view.leadership() {
        Leadership::Leader(..) => Truth::True,
        Leadership::Vacant(_) | Leadership::NoMajority(_) => Truth::False,
        Leadership::Unknown => Truth::Unknown,
    }
}
