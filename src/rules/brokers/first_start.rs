//! How a new broker starts: with a copy of the file of a running broker, and so in the mode of that broker.
//!
//! While any broker is in migration mode, that mode is right. It works before and after the metadata migration, and
//! needs no format, which would hinder a rollback. Once all brokers run KRaft, it would end the soak period. In the last
//! step of a rollback, it would wait for controllers that never come back.

use crate::facts::generation;
use crate::facts::migration_state::is_migrated;
use crate::facts::mode::running_mode;
use crate::kafka::server_properties::settings::{BROKER_ID, NODE_ID};
use crate::probe::snapshot::Generation;
use crate::rules::commands::{after_format, file_of_question, format_storage};
use crate::rules::migration::formatted_disks::effect_on_rollback;
use crate::rules::prelude::*;
use crate::rules::settings::zookeeper_mode::return_to_zookeeper;

/// The running broker whose file a new broker copies, and its mode. `None` if no broker runs in a suitable mode.
fn model_broker(view: &ClusterView<'_>) -> Option<(Subject, Mode)> {
    let modes: &[Mode] = match view.phase() {
        // Kafka 4 reports no migration state, but has no other mode.
        Phase::Unknown
            if view
                .brokers()
                .all(|node| generation(node) == Some(Generation::KraftOnly)) =>
        {
            &[Mode::KraftBroker]
        }
        Phase::Unknown => &[],
        Phase::OnZookeeper => &[Mode::Zookeeper],
        Phase::GoingBack => &[Mode::Zookeeper, Mode::Migration],
        Phase::Migrating if is_migrated(view).is_proven() => &[Mode::Migration, Mode::KraftBroker],
        Phase::Migrating => &[Mode::Migration, Mode::Zookeeper],
        Phase::Finalized | Phase::OnKraft | Phase::Upgrading { .. } => &[Mode::KraftBroker],
    };
    let brokers = Scope::KnownBrokers.resolve(view);
    modes.iter().find_map(|mode| {
        let broker = brokers
            .iter()
            .find(|broker| running_mode(view, **broker) == Some(*mode))?;
        Some((*broker, *mode))
    })
}

/// The mode in which a new broker starts. `None` if it has no model.
pub(crate) fn first_mode(view: &ClusterView<'_>) -> Option<Mode> {
    let (_, of_model) = model_broker(view)?;
    Some(if view.phase().is_without_controllers() {
        Mode::Zookeeper
    } else {
        of_model
    })
}

pub(crate) const START_NEW_BROKER: Remedy = Remedy::new("start-new-broker", "Start {nodes} with {config}.")
    .config(with_own_id)
    .commands(|view, _| {
        Vec::from_iter(
            needs_format(view).then(|| format_storage(view, file_of_question(view)).arg("--ignore-formatted")),
        )
    })
    .cautions(about_disk)
    .does(Operation::Start);

fn needs_format(view: &ClusterView<'_>) -> bool {
    first_mode(view).is_some_and(Mode::is_kraft)
}

fn with_own_id(view: &ClusterView<'_>, broker: Subject) -> ConfigChange {
    let Some(((model, of_model), mode)) = model_broker(view).zip(first_mode(view)) else {
        return ConfigChange::default();
    };
    let (own, other) = if mode.is_kraft() {
        (NODE_ID, BROKER_ID)
    } else {
        (BROKER_ID, NODE_ID)
    };
    let template = "It must start as {mode}, so copy the properties file of {nodes}. In the copy, also change \
        broker.rack and the addresses of the listeners.";
    let copy = Caution::requirement("copy-file", "file-fits-step", template)
        .with("mode", mode.to_string())
        .about(vec![model]);
    let mut change = if mode == of_model {
        ConfigChange::default()
    } else {
        return_to_zookeeper(view, model)
    };
    change.set.insert(own, broker.id().map(|id| id.to_string()));
    change.remove.push(other);
    change.cautions.extend(view.proposal.file_of.is_none().then_some(copy));
    change
}

fn about_disk(view: &ClusterView<'_>, brokers: &[Subject]) -> Vec<Caution> {
    if !needs_format(view) {
        let template = "Don't format its log directories, because a broker that uses ZooKeeper starts with empty ones.";
        return vec![Caution::requirement("leave-unformatted", "disk-fits", template)];
    }
    let mut cautions = vec![Caution::requirement(
        "format-first",
        "disk-fits",
        "Before the start, format its log directories with {command}.",
    )];
    cautions.extend(after_format(view, brokers));
    cautions.extend(effect_on_rollback(view));
    cautions
}
