//! Whether automation may install a file that no person has looked at.
//!
//! A gate only warns of a change that isn't part of its step, and doesn't know where the file will be installed.
//! `--strict` and `--installed-as` add a check for each, and `--restart-command` adds its own. A template must also
//! deliver files while no restart is allowed, so [`Readiness`] separates a wrong file from one that only waits for
//! something else.

use strum::IntoStaticStr;

use crate::facts::statements::is_service_confirmed;
use crate::probe::snapshot::trial::RestartTarget;
use crate::rules::manual_steps::NEW_CONFIGURATION;
use crate::rules::prelude::*;
use crate::rules::server_file::checks::{DISK_FITS, PEERS_REACHED};
use crate::rules::server_file::differences::differences;
use crate::rules::server_file::disks::has_no_data;
use crate::rules::server_file::flaw::Flaw;
use crate::rules::server_file::restart_command::{self, REACHES_NODE, STOPS_ONE_NODE};
use crate::rules::server_file::{NextFile, codes, count_flaws};

pub(crate) static CHECKS: [&Check; 4] = [&FILE_IN_USE, &ONLY_CHANGES_OF_STEP, &REACHES_NODE, &STOPS_ONE_NODE];

/// The checks that the flags of the question add.
pub(crate) fn requested_checks(file: NextFile<'_, '_>) -> Vec<&'static Check> {
    let mut checks = Vec::new();
    if file.view.declared.installed_as.is_some() {
        checks.push(&FILE_IN_USE);
    }
    if file.view.declared.is_strict {
        checks.push(&ONLY_CHANGES_OF_STEP);
    }
    if let Some(effect) = restart_command::effect(file) {
        checks.push(&REACHES_NODE);
        // A wrong service holds another node, but needs no change. It counts once its name is accepted.
        let is_wrong = matches!(effect.target, RestartTarget::Other { .. });
        if !is_wrong || is_service_confirmed(file.view) {
            checks.push(&STOPS_ONE_NODE);
        }
    }
    checks
}

static FILE_IN_USE: Check = check(Definition {
    id: "file-in-use",
    scope: Nodes,
    span: Span::Only(Moment::Start),
    assertion: OTHER_FILES.at_most(0),
    failure: Failure::Blocker(Severity::Error),
    predicate: "use the file in --installed-as",
    passed: "{node} isn't known to use another file",
    failed: "{node} doesn't use this file{examples}",
    unknown: "can't tell which file {node} uses",
    because: "A restart has no effect if the node reads another file.",
    source: "the command line of the process that holds the log directory",
    manual_steps: &[COMMAND_LINE],
    remedy: Remedy::new(
        "name-file-in-use",
        "Correct the path of the properties file for the host of {nodes}, and ask again.",
    ),
})
.acceptable(Risk::of_both(Loss::Reversible, NO_EFFECT).or_flaws(
    |view, node, check| codes(view, node, check, |file| Vec::from_iter(other_file(file))),
    NO_EFFECT,
));

const NO_EFFECT: &str = "Unless the service uses this file at its next start, the restart has no effect.";

const COMMAND_LINE: &ManualStep = &ManualStep {
    command: "pgrep -af kafka.Kafka",
    shows: "On the host of the node, its properties file follows kafka.Kafka.",
};

const OTHER_FILES: Signal<u64> = signal("number of other files that the node uses", |view, node| {
    count_flaws(view, node, "file-in-use", |file| Vec::from_iter(other_file(file)))
});

/// A node that is down has no command line, and must still get its file.
fn other_file(file: NextFile<'_, '_>) -> Option<Flaw> {
    let installed = file.view.declared.installed_as.as_deref()?;
    match file.trial.process().and_then(|process| process.file.as_deref()) {
        Some(used) if used == installed => None,
        Some(used) => Some(Flaw::new(format!("it runs with {used}, not with {installed}"))),
        None if file.trial.is_running => Some(Flaw::new("this host doesn't show its process").doubt()),
        None => None,
    }
}

static ONLY_CHANGES_OF_STEP: Check = check(Definition {
    id: "only-changes-of-step",
    scope: Nodes,
    span: Span::Only(Moment::Start),
    assertion: OTHER_CHANGES.at_most(0),
    failure: Failure::Blocker(Severity::Error),
    predicate: "get only the changes of the step",
    passed: "the file of {node} isn't known to change more than this step needs",
    failed: "the file of {node} has a change that isn't part of this step{examples}",
    unknown: "can't compare the file with the settings of {node}",
    because: "A mistake in a template reaches every node, and no person reads the warning about it.",
    source: "DescribeConfigs: STATIC_BROKER_CONFIG",
    manual_steps: &[NEW_CONFIGURATION],
    remedy: Remedy::new(
        "undo-other-changes",
        "Undo the changes that you don't want in the file of {nodes}, or in its template.",
    ),
})
.acceptable(
    Risk::of_both(Loss::Reversible, TAKE_EFFECT)
        .or_flaws(|view, node, check| codes(view, node, check, other_changes), TAKE_EFFECT),
);

const TAKE_EFFECT: &str = "All changes in the file take effect at the next start of the node.";

const OTHER_CHANGES: Signal<u64> = signal("number of changes that aren't part of the step", |view, node| {
    if NextFile::of(view, node).is_some_and(|file| file.trial.is_running && file.running_settings().is_none()) {
        return unknown(ErrorKind::NotTried, "the node doesn't report its file", None);
    }
    count_flaws(view, node, "only-changes-of-step", other_changes)
});

fn other_changes(file: NextFile<'_, '_>) -> Vec<Flaw> {
    differences(file).into_iter().map(Flaw::new).collect()
}

/// What keeps a node from working with its file, whether or not it may restart. A later value is worse.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum Readiness {
    Fits,
    /// The host can't reach a node that the file names, as in an outage.
    NeedsPeers,
    /// The node doesn't run, and all its directories are empty.
    NeedsFormat,
    Flawed,
    Untried,
}

impl Readiness {
    /// What it means for the file that this check hasn't passed.
    pub(crate) fn without(check: &Check, file: NextFile<'_, '_>) -> Self {
        if check.id == PEERS_REACHED.id {
            Self::NeedsPeers
        } else if check.id == DISK_FITS.id && has_no_data(file) {
            Self::NeedsFormat
        } else {
            Self::Flawed
        }
    }
}
