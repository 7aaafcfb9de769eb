//! Runs the commands that judge a single snapshot: `plan`, `status`, `gate`, `stage`, `health` and `doctor`.

use crate::cli::args::{PlanArgs, ProbeArgs, StatusArgs};
use crate::cli::usage::Usage;
use crate::commands::connection::connection;
use crate::commands::goal::addendum;
use crate::commands::observe::{Needs, Observation, observe_or_load, recorded};
use crate::commands::server_file::ServerFile;
use crate::commands::server_log::LogRequest;
use crate::commands::{CommandOutput, Goal, RunResult, soak};
use crate::probe::ContentPlan;
use crate::probe::snapshot::{Depth, Expected, Snapshot};
use crate::questions::doctor::examine;
use crate::questions::migration::starts::content_for_start;
use crate::questions::migration::status::status_with_file;
use crate::questions::migration::status_file::add_log;
use crate::questions::plan::{Times, content_for_plan, plan};
use crate::questions::since::with_way_back;
use crate::questions::wait::event::Listener;
use crate::report::Report;
use crate::report::diagnosis::Diagnosis;
use crate::report::settings::Settings;

pub(super) fn run_plan(args: &PlanArgs, settings: &Settings, listener: &mut dyn Listener) -> RunResult {
    let needs = Needs {
        content: ContentPlan::BeforeMigration,
        missing_content: &|first| content_for_plan(first),
        plans_restarts: true,
        topic_ids: true,
        ..Needs::of(Depth::Health)
    };
    let observation = observe_or_load(&args.probe, needs, None, settings, listener)?;
    let times = Times {
        soak: args.probe.soak.filter(|soak| !soak.is_zero()),
        restart: args.restart_time,
    };
    let mut report = plan(&observation.snapshot.without_ignored_topics(), times);
    report.begin_with(settings.label());
    Ok(finish(report, observation, settings))
}

pub(super) fn run_status(args: &StatusArgs, settings: &Settings, listener: &mut dyn Listener) -> RunResult {
    // A recording without data for health checks still shows the stage.
    let depth = if args.probe.from.is_some() {
        Depth::Stage
    } else {
        Depth::Health
    };
    let since = recorded(args.since.as_deref())?;
    let is_compared = since.is_some() || args.probe.snapshot.is_some();
    let content = if is_compared {
        ContentPlan::Always
    } else {
        ContentPlan::Never
    };
    let file = args
        .server_properties
        .as_ref()
        .map(|path| ServerFile::with_node(path, &args.overrides))
        .transpose()?;
    let missing_content = |first: &mut Snapshot| match &file {
        Some((file, node)) => file.with_lines(first, |first| content_for_start(*node, first)),
        None => ContentPlan::Never,
    };
    let needs = Needs {
        depth,
        missing_content: &missing_content,
        file: file.as_ref(),
        content,
        registration_time: args.slow_after.is_some(),
        // A wrong id isn't an outage.
        topic_ids: !args.outages_only,
        watches: args.watch,
        plans_restarts: false,
    };
    let observation = observe_or_load(&args.probe, needs, None, settings, listener)?;
    let soak = soak::required(&args.probe, None, settings)?;
    let mut addendum = addendum(soak.as_ref(), since.as_ref(), &observation.snapshot)?;
    if since.is_some() {
        addendum = with_way_back(addendum, &observation.snapshot);
    }
    let mut report = status_with_file(
        &observation.snapshot.without_ignored_topics(),
        file.as_ref().map(|(_, node)| *node),
        args.slow_after,
        addendum,
    );
    report.alerts_only_outages = args.outages_only;
    // A line of `--watch` has no room for a quote.
    if !args.watch
        && let Some((file, node)) = file
    {
        let request = LogRequest {
            node,
            path: args.server_log.as_deref(),
            secrets: file.secrets(),
            timeout: args.probe.timeout,
        };
        let log = request.read(&report, &observation.snapshot);
        add_log(&mut report, log);
    }
    report.begin_with(settings.label());
    Ok(finish(report, observation, settings))
}

pub(super) fn run_evaluation(
    goal: &Goal,
    probe: &ProbeArgs,
    watches: bool,
    settings: &Settings,
    listener: &mut dyn Listener,
) -> RunResult {
    let needs = Needs {
        content: goal.content(),
        watches,
        ..Needs::of(goal.depth())
    };
    let observation = observe_or_load(probe, needs, Some(goal), settings, listener)?;
    let report = goal.judge(&observation.snapshot)?;
    goal.write_file(observation.tried.as_ref(), &report)?;
    Ok(finish(report, observation, settings))
}

/// Adds the connection flags, the warnings about settings and the file of `--snapshot` to the report.
fn finish(report: Report, observation: Observation, settings: &Settings) -> CommandOutput {
    let Observation {
        snapshot,
        recording,
        warnings,
        access,
        ..
    } = observation;
    let mut report = with_connection(report, &snapshot.expected, settings);
    report.recorded = access.is_none().then_some(report.ended);
    report.warnings.extend(warnings);
    CommandOutput {
        document: Box::new(report),
        files: recording.into_iter().collect(),
    }
}

/// The commands in the advice query the same cluster as this one, and ignore the same topics.
pub(crate) fn with_connection(report: Report, expected: &Expected, settings: &Settings) -> Report {
    Report {
        connection: connection(expected, settings),
        cluster_name: settings.cluster.clone(),
        ..report
    }
}

pub(super) fn run_doctor(probe: &ProbeArgs, settings: Settings, listener: &mut dyn Listener) -> RunResult {
    // These requests need the permissions of the gates.
    let needs = Needs {
        plans_restarts: true,
        topic_ids: true,
        ..Needs::of(Depth::Health)
    };
    let Observation {
        snapshot,
        recording,
        warnings,
        access,
        ..
    } = observe_or_load(probe, needs, None, &settings, listener)?;
    let Some(access) = access else {
        return Err(Usage::invalid("from", "doctor needs a live cluster").into());
    };
    let label = settings.label().map(ToOwned::to_owned);
    let mut diagnosis = Diagnosis {
        cluster_name: settings.cluster,
        label,
        ..examine(&snapshot, &access)
    };
    diagnosis.warnings.extend(warnings);
    Ok(CommandOutput {
        document: Box::new(diagnosis),
        files: recording.into_iter().collect(),
    })
}
