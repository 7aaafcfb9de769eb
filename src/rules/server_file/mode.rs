//! Whether the file starts this node, in the mode and with the changes of the step.

use crate::facts::migration_state::is_migrated;
use crate::facts::mode::running_mode;
use crate::facts::roles::roles;
use crate::facts::start::state_on_disk;
use crate::kafka::server_properties::edit::{Difference, Edit};
use crate::kafka::server_properties::settings::{
    BROKER_ID, DEFAULT_LISTENERS, LISTENERS, MIGRATION_FLAG, NODE_ID, ROLES,
};
use crate::probe::snapshot::log::POST_MIGRATION;
use crate::probe::snapshot::trial::Trait;
use crate::rules::prelude::*;
use crate::rules::server_file::flaw::{Cure, Flaw};
use crate::rules::server_file::{NextFile, variables};

/// A step is due because the running node lacks it, so that node rebuts nothing here.
pub(crate) fn flaws(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let mut flaws = Vec::from_iter(variables::image(file));
    flaws.extend(file.apply_to_file(&[
        (|file| Vec::from_iter(other_id(file)), &[]),
        (step, &[]),
        (hidden_overrides, &[]),
    ]));
    flaws
}

fn step(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let mode = file.settings.mode();
    let allowed = allowed_modes(file);
    match (allowed.first(), file.view.proposal.mode) {
        (Some(needed), None) if !allowed.iter().any(|it| it.roles() == mode.roles()) && has_run(file) => {
            let flaw = other_mode(file, *needed).without_way_past();
            vec![flaw.of_other_file(former_role(file))]
        }
        (Some(needed), _) if !allowed.contains(&mode) => vec![other_mode(file, *needed).without_way_past()],
        // The later checks know what a mode needs, and also accept other ways to write it.
        (_, Some(_)) => Vec::new(),
        (_, None) => file
            .view
            .proposal
            .edits
            .iter()
            .filter_map(|edit| due(file, edit))
            .collect(),
    }
}

/// Kafka starts a KRaft broker that keeps the migration flag.
pub(crate) fn kept_flag(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let is_kraft = file.view.proposal.mode == Some(Mode::KraftBroker) && file.settings.mode() == Mode::KraftBroker;
    let is_kept = is_kraft && file.settings.is_true(MIGRATION_FLAG);
    Vec::from_iter(is_kept.then(|| file.must_go(MIGRATION_FLAG, " from the file of a KRaft broker")))
}

/// Reports an edit of the step that the file lacks. Any new value counts as the edit, and a line that Kafka ignores can
/// stay.
fn due(file: NextFile<'_, '_>, edit: &Edit) -> Option<Flaw> {
    match edit {
        Edit::Set { name, value } => {
            let has_default = name == LISTENERS && !file.settings.has(name) && value == DEFAULT_LISTENERS;
            let is_old = |own: &str| own != value && !file.is_new(name).is_proven();
            let is_due = !file.settings.has(name) && !has_default || file.settings.value(name).is_some_and(is_old);
            is_due.then(|| file.must_be(name, value, " in this step"))
        }
        Edit::Rename { from, to } => {
            (!file.settings.has(to)).then(|| file.flaw(from, format!("must be renamed to {}", file.name_in_file(to))))
        }
        Edit::Copy { .. } | Edit::Remove(_) => None,
    }
}

/// Whether `-o properties` would repair the file.
pub(crate) fn lacks_edits(file: NextFile<'_, '_>) -> bool {
    let has_edits = !file.view.proposal.edits.is_empty() || file.is_provisioning();
    has_edits
        && variables::image(file).is_none()
        && file.trial.changes.is_none()
        && (other_id(file).is_none() || file.is_provisioning())
}

/// An override would replace the line that the step has added.
fn hidden_overrides(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let Some(running) = file.running_settings() else {
        return Vec::new();
    };
    if file.trial.traits.contains(&Trait::OverridesKnown) {
        return Vec::new();
    }
    let is_other = |it: &&Difference| {
        it.before.is_none() && running.has(&it.name) && running.value(&it.name) != it.after.as_deref()
    };
    let describe = |it: &Difference| Flaw::new(format!("the running node has {}, but its file doesn't", it.name));
    file.trial
        .changes
        .iter()
        .flatten()
        .filter(is_other)
        .map(|it| describe(it).doubt().cure(Cure::PassOverrides))
        .collect()
}

fn other_id(file: NextFile<'_, '_>) -> Option<Flaw> {
    let other = file.settings.id().filter(|id| *id != file.id())?;
    let name = if file.settings.has(NODE_ID) { NODE_ID } else { BROKER_ID };
    let flaw = file
        .must_be(
            name,
            file.id(),
            &format!(" instead of {other}, unless this is the file of another node"),
        )
        .without_way_past();
    let may_be_overridden = !file.trial.traits.contains(&Trait::OverridesKnown) && !file.is_new_controller();
    let flaw = if may_be_overridden {
        flaw.cure(Cure::PassOverrides)
    } else {
        flaw
    };
    let is_new = file.is_new_controller() || file.is_new_broker();
    Some(if is_new { flaw } else { flaw.of_other_file(file.node) })
}

fn has_run(file: NextFile<'_, '_>) -> bool {
    let known = roles(file.view, file.id());
    known.is_broker || known.is_controller
}

/// `status` takes the role from the file, but the cluster can remember a stopped node in the other role.
fn former_role(file: NextFile<'_, '_>) -> Subject {
    let known = roles(file.view, file.id());
    let former = match (known.is_broker, known.is_controller) {
        (true, false) => Subject::Broker(file.id()),
        (false, true) => Subject::Controller(file.id()),
        _ => return file.node,
    };
    if file.view.node(former).is_err() {
        former
    } else {
        file.node
    }
}

fn other_mode(file: NextFile<'_, '_>, needed: Mode) -> Flaw {
    let mode = file.settings.mode();
    let reason = if mode == Mode::Combined && needed == Mode::KraftBroker {
        ", because a broker only becomes a controller through kraft-check gate add-controller".to_owned()
    } else if needed == Mode::MigratingController && file.view.proposal.mode.is_none() && finalizes(file) {
        ", or this start finalizes the migration, which only kraft-check gate finalized allows".to_owned()
    } else {
        format!(" for {needed}, but the file starts {mode}")
    };
    match needed.roles() {
        Some(roles) if mode.roles() != Some(roles) => file.must_be(ROLES, roles, &reason),
        None if mode.is_kraft() => file.must_go(ROLES, &reason),
        _ if needed.has_flag() => file.must_be(MIGRATION_FLAG, "true", &reason),
        _ => file.must_go(MIGRATION_FLAG, &reason),
    }
}

/// A restart keeps the mode, unless this mode doesn't work in the cluster. A controller can also become a broker, which
/// only needs a registration. Empty if the mode is unknown.
fn allowed_modes(file: NextFile<'_, '_>) -> Vec<Mode> {
    if let Some(mode) = file.view.proposal.mode {
        return vec![mode];
    }
    let working = working_modes(file);
    match running_mode(file.view, file.node) {
        // After the finalization, the migration flag of a controller is only left over.
        Some(Mode::MigratingController) if working.contains(&Mode::Controller) => working,
        Some(Mode::Controller) if working.contains(&Mode::Combined) => vec![Mode::Controller, Mode::Combined],
        Some(mode) if working.is_empty() || working.contains(&mode) => vec![mode],
        running => working.into_iter().chain(running).collect(),
    }
}

fn working_modes(file: NextFile<'_, '_>) -> Vec<Mode> {
    let is_broker = matches!(former_role(file), Subject::Broker(_));
    let is_only_broker = file.view.live_leader().is_ok() && has_run(file) && !roles(file.view, file.id()).is_controller;
    match file.view.phase() {
        _ if finalizes(file) => vec![Mode::MigratingController],
        Phase::Unknown if is_broker && state_on_disk(file.view, file.node) == Some(POST_MIGRATION) => {
            vec![Mode::KraftBroker]
        }
        Phase::Unknown => Vec::new(),
        phase if phase.is_without_zookeeper() && is_broker && is_only_broker => vec![Mode::KraftBroker],
        phase if phase.is_without_zookeeper() && is_broker => vec![Mode::KraftBroker, Mode::Combined],
        phase if phase.is_without_zookeeper() => vec![Mode::Controller, Mode::MigratingController, Mode::Combined],
        _ if !is_broker => vec![Mode::MigratingController],
        Phase::OnZookeeper => vec![Mode::Zookeeper],
        Phase::Migrating if is_migrated(file.view).is_proven() => vec![Mode::Migration, Mode::KraftBroker],
        _ => vec![Mode::Zookeeper, Mode::Migration],
    }
}

fn finalizes(file: NextFile<'_, '_>) -> bool {
    Change::of_start(file.node, file.view).contains(&Change::Finalizes)
}
