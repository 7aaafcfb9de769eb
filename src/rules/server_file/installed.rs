//! A next file that is already installed. A crash then takes its step, whatever the gate says.

use crate::probe::snapshot::trial::Trait;
use crate::rules::manual_steps::NEW_CONFIGURATION;
use crate::rules::prelude::*;
use crate::rules::server_file::NextFile;

/// The engine only evaluates this check if the step would do harm that can't be undone.
pub(crate) static NOT_INSTALLED: Check = check(Definition {
    id: "file-not-installed",
    scope: Nodes,
    span: Span::Only(Moment::Start),
    assertion: IS_INSTALLED.is(false),
    failure: Failure::Blocker(Severity::Error),
    predicate: "still have their old file",
    passed: "{node} isn't known to have its next file installed",
    failed: "put the old file back, because a crash of {node} would take this step too early",
    unknown: "can't tell whether {node} has its next file installed",
    because: "A node reads its file at every start, also after a crash or a reboot. No gate can prevent that start.",
    source: "the command line of the process that holds the log directory",
    manual_steps: &[NEW_CONFIGURATION],
    remedy: Remedy::new(
        "restore-old-file",
        "Restore the old file now. Keep the next file under another name until the gate is open for it.",
    )
    .on(Targets::Nobody),
});

const IS_INSTALLED: Signal<bool> = signal("installed next file", |view, node| {
    let is_installed = |file: NextFile<'_, '_>| file.trial.traits.contains(&Trait::Installed);
    measured(NextFile::of(view, node).is_some_and(is_installed), None)
});

/// What the running node would change because of its next file.
pub(crate) fn changes_by_file(file: NextFile<'_, '_>) -> Vec<Change> {
    let is_file_of_step = file.view.proposal.mode.is_none_or(|mode| mode == file.settings.mode());
    let mut changes = Change::of_start(file.node, file.view);
    changes.retain(|it| is_file_of_step && ![Change::BeginsMigration, Change::RewritesZookeeper].contains(it));
    changes
}
