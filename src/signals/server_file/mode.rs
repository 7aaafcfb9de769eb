//! Whether the file starts this node, in the mode of the step.

use crate::facts::migration_state::is_migrated;
use crate::facts::mode::running_mode;
use crate::facts::subject::Subject;
use crate::facts::values::Phase;
use crate::kafka::server_properties::settings::{BROKER_ID, MIGRATION_FLAG, Mode, NODE_ID, ROLES};
use crate::signals::server_file::{Flaw, NextFile};

pub(crate) fn flaws(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let (mode, allowed) = (file.settings.mode(), allowed_modes(file));
    let mut flaws = Vec::from_iter(other_id(file));
    match allowed.first() {
        Some(needed) if !allowed.contains(&mode) => flaws.push(other_mode(file, *needed)),
        _ if file.view.proposal.mode == Some(Mode::KraftBroker) && file.settings.is_true(MIGRATION_FLAG) => {
            flaws.push(file.must_go(MIGRATION_FLAG, " from the file of a KRaft broker"));
        }
        _ => {}
    }
    flaws
}

fn other_id(file: NextFile<'_, '_>) -> Option<Flaw> {
    let other = file.settings.id().filter(|id| *id != file.id())?;
    let name = if file.settings.has(NODE_ID) { NODE_ID } else { BROKER_ID };
    Some(file.must_be(name, file.id(), &format!(" instead of {other}, unless this is the file of another node")))
}

fn other_mode(file: NextFile<'_, '_>, needed: Mode) -> Flaw {
    let mode = file.settings.mode();
    let reason = format!(" for {needed}, but the file starts {mode}");
    match needed.roles() {
        Some(roles) if mode.roles() != Some(roles) => file.must_be(ROLES, roles, &reason),
        None if mode.is_kraft() => file.must_go(ROLES, &reason),
        _ if needed.has_flag() => file.must_be(MIGRATION_FLAG, "true", &reason),
        _ => file.must_go(MIGRATION_FLAG, &reason),
    }
}

/// A restart keeps the mode, unless this mode doesn't work in the cluster. Empty if the mode is unknown.
fn allowed_modes(file: NextFile<'_, '_>) -> Vec<Mode> {
    if let Some(mode) = file.view.proposal.mode {
        return vec![mode];
    }
    let working = working_modes(file);
    match running_mode(file.view, file.node) {
        // After the finalization, the migration flag of a controller is only left over.
        Some(Mode::MigratingController) if working.contains(&Mode::Controller) => working,
        Some(mode) if working.is_empty() || working.contains(&mode) => vec![mode],
        running => working.into_iter().chain(running).collect(),
    }
}

fn working_modes(file: NextFile<'_, '_>) -> Vec<Mode> {
    let is_broker = matches!(file.node, Subject::Broker(_));
    match file.view.phase() {
        Phase::Unknown => Vec::new(),
        phase if phase.is_without_zookeeper() && is_broker => vec![Mode::KraftBroker, Mode::Combined],
        phase if phase.is_without_zookeeper() => vec![Mode::Controller, Mode::MigratingController, Mode::Combined],
        _ if !is_broker => vec![Mode::MigratingController],
        Phase::OnZookeeper => vec![Mode::Zookeeper],
        Phase::Migrating if is_migrated(file.view).is_proven() => vec![Mode::Migration, Mode::KraftBroker],
        _ => vec![Mode::Zookeeper, Mode::Migration],
    }
}
