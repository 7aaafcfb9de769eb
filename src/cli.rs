//! Command-line arguments as clap types. The environment and the config file set the same values.

pub mod args;
pub mod check_kraft;
pub mod config;
pub(crate) mod default_command;
pub mod earlier_names;
pub mod errors;
pub mod flags;
pub mod help;
pub mod output_flag;
pub mod rehearse;
pub mod streams;
pub mod values;
pub mod waiting;

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::iter::once;
use std::path::PathBuf;
use std::time::Duration;

use clap::error::ErrorKind;
use clap::{ArgAction, Args, CommandFactory, FromArgMatches, Parser, Subcommand};
use clap_complete::Shell;

use crate::cli::args::{ClientsArgs, FileArgs, GateArgs, ProbeArgs, StageArgs, StatusArgs};
use crate::cli::config::{CliError, error_at, usage_error};
use crate::cli::errors::to_cli_error;
use crate::cli::flags::Flag;
use crate::cli::output_flag::OutputArgs;
use crate::cli::rehearse::RehearseArgs;
use crate::cli::values::{Selector, node};
use crate::cli::waiting::{ConfigArgs, WaitArgs};
use strum::IntoStaticStr;

/// Default `--timeout` of `wait`, as text and as a value.
pub(crate) const WAIT_TIMEOUT: (&str, Duration) = ("15m", Duration::from_mins(15));

/// May I take the next step on this Kafka cluster?
#[derive(Debug, Parser)]
#[command(name = "kraft-check", version, max_term_width = 100)]
pub struct Cli {
    #[command(subcommand)]
    pub command: Command,
    #[command(flatten)]
    pub file: FileArgs,
    #[command(flatten)]
    pub output: OutputArgs,
}

#[derive(Debug, IntoStaticStr, Subcommand)]
#[command(defer = true)]
#[strum(serialize_all = "kebab-case")]
pub enum Command {
    /// Show the current stage, what is wrong and what comes next
    Status(Box<StatusArgs>),
    /// Check whether a stage is complete
    Stage(Box<StageArgs>),
    /// Check whether the next steps of the migration may be taken now
    Gate(Box<GateArgs>),
    /// Check whether the cluster is healthy
    Health(Box<HealthArgs>),
    /// Find clients that stop working on Kafka 4
    Clients(Box<ClientsArgs>),
    /// Wait until a stage is complete, a gate is open or the cluster is healthy
    Wait(Box<WaitArgs>),
    /// Explain a stage, a finding or an exit code, and how to fix it
    Explain {
        /// Id of a stage, a finding, an action, an error or a warning, or an exit code. Without an id, all topics are
        /// listed
        #[arg(value_name = "ID")]
        topic: Option<String>,
    },
    /// Check connectivity and permissions of every node
    Doctor(Box<ProbeArgs>),
    /// Show the effective configuration and where each value comes from
    Config(Box<ConfigArgs>),
    /// Try everything on a simulated cluster
    Rehearse(Box<RehearseArgs>),
    /// Serve an AI assistant over MCP, on standard input and output
    Mcp,
    /// Print the JSON Schema of all documents
    Schema,
    /// Print the completions for a shell
    Completions {
        #[arg(value_name = "SHELL")]
        shell: Shell,
    },
}

#[derive(Debug, Args)]
pub struct HealthArgs {
    /// Check only this node, such as broker/7, at its own address in -b or -C. For the health check of a container
    #[arg(long, value_name = "NODE", value_parser = node)]
    pub only: Option<Selector>,
    #[command(flatten)]
    pub probe: ProbeArgs,
}

impl Command {
    /// The subcommand and its positional arguments, which every document repeats.
    pub fn words(&self) -> Vec<String> {
        let member = match self {
            Self::Gate(args) => args.member.as_ref(),
            Self::Wait(args) => args.controller.as_ref(),
            _ => None,
        };
        let argument = match self {
            Self::Stage(args) => Some(args.stage.clone()),
            Self::Gate(args) => Some(args.gate.clone()),
            Self::Wait(args) => Some(args.goal.clone()),
            Self::Explain { topic } => topic.clone(),
            Self::Completions { shell } => Some(shell.to_string()),
            _ => None,
        };
        once(<&str>::from(self).to_owned()).chain(argument).chain(member.map(ToString::to_string)).collect()
    }
}

#[derive(Debug)]
pub enum EarlyExit {
    /// Text of `--help`, `--version`, or a list such as that of `--fault help`.
    Asked(String),
    /// The help for a call without arguments, which is a usage error.
    NoCommand(String),
    Error(CliError),
}

impl From<EarlyExit> for CliError {
    fn from(exit: EarlyExit) -> Self {
        match exit {
            EarlyExit::Asked(message) | EarlyExit::NoCommand(message) => usage_error(message),
            EarlyExit::Error(error) => error,
        }
    }
}

/// Parses the command line as if it also contained the settings in `elsewhere`.
/// The returned flags are those of the subcommand.
pub fn parse(
    grammar: &mut clap::Command,
    args: &[OsString],
    elsewhere: &[Flag],
) -> Result<(Cli, Vec<Flag>), EarlyExit> {
    let to_early_exit = |error: clap::Error| match error.kind() {
        ErrorKind::DisplayHelp | ErrorKind::DisplayVersion => EarlyExit::Asked(error.to_string()),
        _ => match rehearse::requested_list(&error) {
            Some(list) => EarlyExit::Asked(list),
            None => EarlyExit::Error(to_cli_error(&error, elsewhere)),
        },
    };
    let args = flags::with(args, elsewhere);
    let matches = grammar.try_get_matches_from_mut(&args).map_err(to_early_exit)?;
    let flags = flags::subcommand_flags(grammar, &matches, elsewhere);
    // Not every command has this flag.
    let snapshot =
        matches.subcommand().and_then(|(_, matches)| matches.try_get_one::<PathBuf>("snapshot").ok()?.cloned());
    let mut cli = Cli::from_arg_matches(&matches).map_err(to_early_exit)?;
    cli.output.output = output_flag::output_args(&args, snapshot.as_deref())
        .map_err(|message| EarlyExit::Error(error_at(errors::origin(elsewhere, "output"), message)))?;
    Ok((cli, flags))
}

pub fn every_flag() -> BTreeMap<String, ArgAction> {
    let mut command = grammar();
    command.build();
    flags::every(&command)
}

pub fn grammar() -> clap::Command {
    let command = Cli::command().after_help(help::exit_codes()).disable_help_flag(true).arg(help::flag());
    // These commands probe no cluster.
    let cluster = command.get_arguments().find(|arg| arg.get_id() == "cluster").cloned();
    let command = ["explain", "rehearse", "schema", "completions"].into_iter().fold(command, |command, name| {
        let cluster = cluster.clone().map(|cluster| cluster.hide_short_help(true));
        command.mut_subcommand(name, |subcommand| subcommand.args(cluster))
    });
    let command = command.mut_subcommand("status", |status| status.defer(with_args::<StatusArgs>));
    let command = command.mut_subcommand("stage", |stage| stage.defer(with_args::<StageArgs>));
    let command = command.mut_subcommand("gate", |gate| gate.defer(with_args::<GateArgs>));
    let command = command.mut_subcommand("clients", |clients| clients.defer(with_args::<ClientsArgs>));
    let command = command.mut_subcommand("config", |config| config.defer(with_args::<ConfigArgs>));
    let command = command.mut_subcommand("rehearse", |rehearse| rehearse.defer(with_args::<RehearseArgs>));
    let command = command.mut_subcommand("health", |health| health.defer(with_args::<HealthArgs>));
    let command = command.mut_subcommand("doctor", |doctor| doctor.defer(with_args::<ProbeArgs>));
    command.mut_subcommand("wait", |wait| {
        wait.defer(|wait| {
            // `--from` must parse here, because `wait` rejects it later with a specific message.
            let wait = with_args::<WaitArgs>(wait).mut_arg("from", |from| from.hide(true));
            wait.mut_arg("timeout", |timeout| timeout.default_value(WAIT_TIMEOUT.0))
        })
    })
}

/// The completions that `kraft-check completions` prints and the packages contain.
pub fn completions(shell: Shell) -> String {
    let mut text = Vec::new();
    clap_complete::generate(shell, &mut grammar().disable_help_subcommand(true), "kraft-check", &mut text);
    // clap_complete 4.6 takes the hyphen for a subcommand, so that bash completes no flags.
    String::from_utf8_lossy(&text).replace("kraft__subcmd__check", "kraft__check")
}

/// Adds the flags and the help of a subcommand only when it runs, because building all flags takes half of the startup
/// time. clap's own `defer` attribute would replace the description of the subcommand with that of `A`.
fn with_args<A: Args>(command: clap::Command) -> clap::Command {
    let about = command.get_about().cloned().unwrap_or_default();
    let (name, examples) = (command.get_name().to_owned(), help::examples(command.get_name()));
    let command = A::augment_args(command).about(about);
    let command =
        command.after_help(format!("{examples}\nkraft-check help {name} lists all flags.").trim_start().to_owned());
    command.after_long_help(format!("{examples}\n{}", help::exit_codes()).trim_start().to_owned())
}
