//! Parses and validates all settings, and creates the plan for a probe.
//!
//! `layers` has already merged the flags, the environment and the config file into the arguments. This module turns
//! those arguments into what a command needs:
//!
//! - [`resolve`] returns the recording in `--from`, or else a [`Live`] cluster to probe.
//! - [`waiting`] returns a live cluster with the rules and hooks of a wait.
//! - [`validate`] only checks the settings, for the command `config`.
//!
//! For a live cluster, all three read the client properties, resolve the metrics endpoints, and check who could read
//! the credentials. Nothing here connects to the cluster, so contradictory settings are rejected before the first
//! connection. The plan has every optional read turned off, and each command turns on those that it needs.

pub mod client;
pub mod file;
mod keys;
pub mod layers;
pub mod metrics_endpoints;

use std::path::Path;
use std::time::Duration;

use crate::cli::WAIT_TIMEOUT;
use crate::cli::args::ProbeArgs;
use crate::cli::args::wait_flags::WaitingArgs;
use crate::cli::config::client::{Client, ConfigMessages, trust};
use crate::cli::usage::Usage;
use crate::cli::values::Argv;
use crate::framework::step::Stage;
use crate::kafka::client_properties::notes::PropertyWarning;
use crate::kafka::endpoint::is_local;
use crate::kafka::files;
use crate::probe::security::ClientSecurity;
use crate::probe::snapshot::{Depth, Expected, Snapshot, recording};
use crate::probe::{Address, ContentPlan, Plan};
use crate::questions::every_stage;
use crate::questions::wait::event::Trigger;
use crate::questions::wait::{INTERVAL, Rules};
use crate::render::{Document, Row, Style, json, nagios, sanitize};
use crate::report::exit::{self, Exit};
use crate::report::settings::{Origin, Settings};
use crate::report::text::sentence;
use crate::report::warning::SettingsWarning;
use crate::text::encoding;
use crate::text::time::exact_duration;

/// The maximum size of a recording, in bytes. Format 4 repeats the list of brokers for each broker, so two probes of
/// 1,000 brokers need half of it.
pub(crate) const RECORDING_LIMIT: u64 = 256 * 1024 * 1024;

#[derive(Debug)]
pub struct CliError {
    pub exit: &'static Exit,
    pub message: String,
    /// The usage error behind `message`, so that the MCP server can word it with parameters instead of flags.
    pub usage: Option<Usage>,
}

impl CliError {
    pub fn new(exit: &'static Exit, message: String) -> Self {
        Self {
            exit,
            message,
            usage: None,
        }
    }
}

impl From<Usage> for CliError {
    fn from(usage: Usage) -> Self {
        Self {
            exit: &exit::USAGE,
            message: usage.for_command_line(),
            usage: Some(usage),
        }
    }
}

impl Document for CliError {
    fn exit(&self) -> &'static Exit {
        self.exit
    }

    fn human(&self, _: Style) -> String {
        format!("kraft-check: {}\n", sanitize(&self.message))
    }

    fn json(&self, command: &[String], _: bool) -> String {
        json::line(
            command,
            Some(self.exit),
            "error",
            json::error(self.exit, &self.message, &self.usage),
        )
    }

    fn nagios(&self, _: bool) -> String {
        nagios::error(self.exit.name, &self.message)
    }

    fn row(&self) -> Row {
        Row {
            message: sanitize(&self.message),
            ..Row::default()
        }
    }
}

#[derive(Debug)]
#[expect(clippy::large_enum_variant, reason = "there is one of it in a process")]
pub enum Input {
    Live(Live),
    Recorded(Snapshot),
}

/// A cluster to probe.
#[derive(Debug)]
pub struct Live {
    pub plan: Plan,
    pub expected: Expected,
    /// The timeout of one probe.
    pub timeout: Duration,
    pub access: ClientSecurity,
    pub notices: ConfigMessages,
}

pub fn stage(name: &str) -> Result<&'static Stage, CliError> {
    let stage = every_stage().find(|stage| stage.id == name);
    stage.ok_or_else(|| usage_error(format!("unknown stage '{name}'")))
}

/// Returns `--at-once`, or `None` if nodes restart one at a time.
fn at_once(args: &ProbeArgs) -> Option<usize> {
    if args.at_once > 1 {
        Some(args.at_once.into())
    } else {
        None
    }
}

/// Returns the recording in `--from`, or else the cluster to probe.
///
/// An invalid value has exit code 64. Contradictory settings, an invalid config file and an invalid recording have 78.
pub fn resolve(args: &ProbeArgs, depth: Depth, settings: &Settings) -> Result<Input, CliError> {
    match &args.from {
        Some(file) => {
            let mut snapshot = recording("--from", file, depth)?;
            snapshot.expected.accepted = args.accept.iter().copied().collect();
            snapshot.expected.at_once = at_once(args);
            snapshot.expected.ignored_topics = args.ignore_topic.iter().cloned().collect();
            Ok(Input::Recorded(snapshot))
        }
        None => live(args, depth, ("timeout", args.timeout), settings)?
            .require_address()
            .map(Input::Live),
    }
}

/// Validates all settings for `config`, which doesn't need an address.
pub fn validate(args: &ProbeArgs, settings: &Settings) -> Result<ConfigMessages, CliError> {
    if args.from.is_some() {
        return Ok(ConfigMessages::default());
    }
    live(args, Depth::Health, ("timeout", args.timeout), settings).map(|live| live.notices)
}

/// `timeout` is the flag with the timeout of a probe, and its value.
fn live(args: &ProbeArgs, depth: Depth, timeout: (&str, Duration), settings: &Settings) -> Result<Live, CliError> {
    let Client {
        mut access,
        mut notices,
        brokers,
        controllers,
        request_timeout,
        first_response_timeout,
        probe_timeout,
        has_untrusted_hosts,
        has_metrics_truststore,
    } = client::read_all(args, timeout, settings)?;
    notices.warnings.extend_from_slice(&settings.warnings);
    let (metrics_urls, controller_metrics_url) =
        metrics_endpoints::scrapes(&args.metrics, &controllers, settings.origin("metrics"))?;
    let plan = Plan {
        scrapes: metrics_urls,
        controller_metrics_url,
        broker_metrics_url: args.broker_metrics.clone(),
        depth,
        metric_names: args.metric_names.clone(),
        prove_cluster_id: args.expect_cluster_id.is_some(),
        registration_time: false,
        interruptions: false,
        content: ContentPlan::Never,
        all_settings: false,
        topic_ids: false,
        ensemble: false,
        starts_controllers: false,
        expected_brokers: args.expect_brokers.clone(),
        leaving: None,
        alone: false,
        clients: false,
        zookeeper: args.zookeeper.clone(),
        brokers,
        controllers,
        request_timeout,
        page_timeout: args.page_timeout,
        first_response_timeout,
        concurrency: usize::from(args.concurrency),
        has_untrusted_hosts,
    };
    trust::refuse_readers_of_metrics(&plan, &access.scrapes, has_metrics_truststore, settings)?;
    access.scrapes.hosts.0.extend(metrics_endpoints::hosts(&plan));
    for message in unencrypted_credentials(&access, &plan) {
        notices.warn(
            SettingsWarning::Properties(PropertyWarning::CredentialsUnencrypted),
            sentence(message),
        );
    }
    Ok(Live {
        plan,
        expected: expected(args),
        timeout: probe_timeout,
        access,
        notices,
    })
}

/// Collects what the operator has declared about the cluster.
fn expected(args: &ProbeArgs) -> Expected {
    Expected {
        brokers: args.expect_brokers.clone(),
        controllers: args.expect_controllers.clone(),
        cluster_id: args.expect_cluster_id.clone(),
        zookeeper: args.zookeeper.is_some(),
        accepted: args.accept.iter().copied().collect(),
        at_once: at_once(args),
        ignored_topics: args.ignore_topic.iter().cloned().collect(),
        ..Expected::default()
    }
}

/// Returns a warning for each login that would be sent to a remote host without TLS.
fn unencrypted_credentials(access: &ClientSecurity, plan: &Plan) -> Vec<String> {
    let roles = [
        ("brokers", &access.brokers, &plan.brokers),
        ("controllers", &access.controllers, &plan.controllers),
    ];
    let mut warnings: Vec<String> = Vec::new();
    for (role, security, addresses) in roles {
        let Some(login) = &security.login else {
            continue;
        };
        let mechanism = login.mechanism();
        if security.tls.is_none() && sends_secret(mechanism) && addresses.iter().any(is_remote) {
            warnings.push(format!(
                "{mechanism} sends credentials to the {role} without encryption. Use SASL_SSL"
            ));
        }
    }
    if access.scrapes.authorization.is_some() && metrics_endpoints::are_unencrypted(plan) {
        warnings.push("credentials are sent to metrics endpoints without encryption. Use https://".to_owned());
    }
    warnings
}

/// Whether the SASL mechanism sends the password or token itself. SCRAM and Kerberos never do.
fn sends_secret(mechanism: &str) -> bool {
    ["PLAIN", "OAUTHBEARER"].contains(&mechanism)
}

fn is_remote(address: &Address) -> bool {
    !is_local(&address.endpoint.host)
}

impl Live {
    fn require_address(self) -> Result<Self, CliError> {
        let has_no_address = self.plan.brokers.is_empty() && self.plan.controllers.is_empty();
        if has_no_address {
            Err(Usage::NoAddress.into())
        } else {
            Ok(self)
        }
    }
}

/// Reads a recording, and rejects it if it has less data than `depth` requires. Errors begin with `flag`.
pub(crate) fn recording(flag: &str, file: &Path, depth: Depth) -> Result<Snapshot, CliError> {
    let cli_error = |reason: &str| config_error(format!("{flag} {}: {reason}", file.display()));
    let bytes = files::read_up_to(file, RECORDING_LIMIT).map_err(|reason| cli_error(&reason))?;
    let snapshot = encoding::decode(&bytes)
        .and_then(recording::read)
        .map_err(|reason| cli_error(&reason))?;
    if snapshot.depth < depth {
        return Err(cli_error(match depth {
            Depth::Upgrade => {
                "this snapshot has no data about an upgrade. Save one with kraft-check gate upgrade --snapshot FILE"
            }
            _ => "this snapshot has no data for health checks. Save one with kraft-check health --snapshot FILE",
        }));
    }
    Ok(snapshot)
}

pub fn usage_error(message: String) -> CliError {
    CliError::new(&exit::USAGE, message)
}

pub(crate) fn config_error(message: String) -> CliError {
    CliError::new(&exit::CONFIG, message)
}

/// Errors in the config file exit with 78 instead of 64.
pub(crate) fn error_at(origin: &Origin, message: String) -> CliError {
    if matches!(origin, Origin::File(_)) {
        config_error(message)
    } else {
        usage_error(message)
    }
}

#[derive(Debug)]
pub struct Waiting {
    pub live: Live,
    pub rules: Rules,
    pub hooks: Vec<(Trigger, Argv)>,
}

/// Returns the settings of a wait. Rejects recordings, and a timeout that is too short for `--stable-for` and
/// `--samples`.
pub fn waiting(probe: &ProbeArgs, depth: Depth, args: &WaitingArgs, settings: &Settings) -> Result<Waiting, CliError> {
    if probe.from.is_some() {
        return Err(Usage::invalid("from", "a snapshot never changes, so there is nothing to wait for").into());
    }
    let mut timeout = probe.timeout;
    let mut probe_timeout = ("probe-timeout", args.probe_timeout);
    // A `timeout` for all commands would end a wait too early, so it only applies to each probe.
    if matches!(settings.origin("timeout"), Origin::Environment(_) | Origin::File(_)) {
        timeout = WAIT_TIMEOUT.1;
        if *settings.origin("probe-timeout") == Origin::Default {
            probe_timeout = ("timeout", probe.timeout);
        }
    }
    let live = live(probe, depth, probe_timeout, settings)?.require_address()?;
    let rules = Rules {
        timeout,
        interval: args.interval.unwrap_or(INTERVAL),
        is_interval_fixed: args.interval.is_some(),
        stable_for: args.stable_for,
        samples: args.samples,
        blocked_samples: args.blocked_samples,
        no_progress: args.no_progress,
        slow_after: args.slow_after,
        slow_repeat: args.slow_repeat,
    };
    refuse_short_timeout(&rules)?;
    Ok(Waiting {
        live,
        rules,
        hooks: hooks(args),
    })
}

/// Rejects a wait that would time out even if its first probe already had the right answer.
fn refuse_short_timeout(rules: &Rules) -> Result<(), CliError> {
    let time_for_samples = rules.interval * u32::from(rules.samples.saturating_sub(1));
    let minimum = rules.stable_for.max(time_for_samples);
    if minimum < rules.timeout {
        return Ok(());
    }
    let timeout = exact_duration(rules.timeout);
    let minimum = exact_duration(minimum);
    Err(config_error(format!(
        "--timeout: {timeout} is too short. --stable-for, --samples and --interval require more than {minimum}"
    )))
}

/// Returns the hooks that have a command.
fn hooks(args: &WaitingArgs) -> Vec<(Trigger, Argv)> {
    let hooks = [
        (Trigger::Slow, &args.on_slow),
        (Trigger::Change, &args.on_change),
        (Trigger::Blocked, &args.on_blocked),
        (Trigger::Complete, &args.on_complete),
    ];
    hooks
        .into_iter()
        .filter_map(|(trigger, argv)| Some((trigger, argv.clone()?)))
        .collect()
}
