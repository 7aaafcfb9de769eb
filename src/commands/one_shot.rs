//! Runs the commands that judge a single snapshot: `status`, `gate`, `stage`, `health` and `doctor`.

use crate::cli::args::{GateArgs, ProbeArgs, StatusArgs};
use crate::cli::config::{self, CliError};
use crate::commands::kafka_login::add_login;
use crate::commands::observe::{Observation, observe_or_load, recorded};
use crate::commands::{CommandOutput, Goal, RunResult, pause};
use crate::probe::ContentPlan;
use crate::probe::snapshot::{Depth, Expected, Snapshot};
use crate::questions::doctor::examine;
use crate::questions::migration::status::status;
use crate::questions::rollback::gate;
use crate::questions::since::{compared, other_cluster};
use crate::questions::wait::event::Listener;
use crate::report::Report;
use crate::report::diagnosis::Diagnosis;
use crate::report::settings::Settings;

pub(super) fn run_status(args: &StatusArgs, settings: &Settings, listener: &mut dyn Listener) -> RunResult {
    // A recording without data for health checks still shows the stage.
    let depth = if args.probe.from.is_some() { Depth::Stage } else { Depth::Health };
    let since = recorded(args.since.as_deref())?;
    let is_compared = since.is_some() || args.probe.snapshot.is_some();
    let content = if is_compared { ContentPlan::Always } else { ContentPlan::Never };
    let observation = observe_or_load(&args.probe, (depth, content), Some(args), None, settings, listener)?;
    let mut report = status(&observation.snapshot.without_ignored_topics(), args.slow_after);
    if let Some(pause) = pause::required(&args.probe, None, settings)? {
        report = pause.enforce(report)?;
    }
    report.begin_with(settings.label());
    Ok(finish(since_recording(report, since.as_ref(), &observation.snapshot)?, observation, settings))
}

pub(super) fn run_gate(args: &GateArgs, settings: &Settings, listener: &mut dyn Listener) -> RunResult {
    let goal = Goal::gate(&args.gate, args.to, args.member.as_ref())?.only_or_rounds(&args.only, args.probe.at_once)?;
    let since = recorded(args.since.as_deref())?;
    let goal = goal.after(pause::required(&args.probe, since.as_ref(), settings)?).named(settings);
    if args.controllers_stopped && args.gate != gate::GATE.name() {
        return Err(config::usage_error("--controllers-stopped is only for gate rollback".to_owned()));
    }
    goal.allow_without_interruption(args.without_interruption)?;
    let content = if since.is_some() { ContentPlan::Always } else { goal.content() };
    let mut observation = observe_or_load(&args.probe, (goal.depth(), content), None, Some(&goal), settings, listener)?;
    observation.snapshot.expected.controllers_stopped = args.controllers_stopped;
    observation.snapshot.expected.without_interruption = args.without_interruption;
    let report = goal.judge(&observation.snapshot)?;
    Ok(finish(since_recording(report, since.as_ref(), &observation.snapshot)?, observation, settings))
}

fn since_recording(report: Report, since: Option<&Snapshot>, current: &Snapshot) -> Result<Report, CliError> {
    let Some(recorded) = since else { return Ok(report) };
    match other_cluster(recorded, current) {
        Some(id) => Err(config::usage_error(format!("--since: this is a recording of another cluster, {id}"))),
        None => Ok(compared(report, recorded, current)),
    }
}

pub(super) fn run_evaluation(
    goal: &Goal,
    probe: &ProbeArgs,
    settings: &Settings,
    listener: &mut dyn Listener,
) -> RunResult {
    let observation = observe_or_load(probe, (goal.depth(), goal.content()), None, Some(goal), settings, listener)?;
    let report = goal.judge(&observation.snapshot)?;
    Ok(finish(report, observation, settings))
}

/// Adds the connection flags, the warnings about settings and the file of `--snapshot` to the report.
fn finish(report: Report, observation: Observation, settings: &Settings) -> CommandOutput {
    let Observation { snapshot, recording, warnings, access } = observation;
    let mut report = with_connection(report, &snapshot.expected, settings);
    report.recorded = access.is_none().then_some(report.ended);
    report.warnings.extend(warnings);
    CommandOutput { document: Box::new(report), files: recording.into_iter().collect() }
}

/// The commands in the advice query the same cluster as this one, and ignore the same topics.
pub(crate) fn with_connection(mut report: Report, expected: &Expected, settings: &Settings) -> Report {
    for command in report.actions.iter_mut().filter_map(|action| action.only_if.as_mut()) {
        command.extend(expected.ignored_topics.iter().map(|topic| format!("--ignore-topic={topic}")));
        command.extend(settings.connection_args());
    }
    add_login(&mut report, settings);
    Report { cluster_name: settings.cluster.clone(), ..report }
}

pub(super) fn run_doctor(probe: &ProbeArgs, settings: Settings, listener: &mut dyn Listener) -> RunResult {
    let Observation { snapshot, recording, warnings, access } =
        observe_or_load(probe, (Depth::Health, ContentPlan::Never), None, None, &settings, listener)?;
    let Some(access) = access else {
        return Err(config::usage_error("--from: doctor needs a live cluster".to_owned()));
    };
    let label = settings.label().map(ToOwned::to_owned);
    let mut diagnosis = Diagnosis { cluster_name: settings.cluster, label, ..examine(&snapshot, &access) };
    diagnosis.warnings.extend(warnings);
    Ok(CommandOutput { document: Box::new(diagnosis), files: recording.into_iter().collect() })
}
