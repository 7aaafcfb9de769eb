//! Command-line arguments as clap types. The environment and the config file set the same values.

pub mod args;
pub mod check_kraft;
pub mod config;
pub mod errors;
pub mod flags;
mod gate_help;
pub mod help;
pub mod output_flag;
pub mod rehearse;
pub(crate) mod spellings;
pub mod streams;
pub mod usage;
pub mod values;
pub mod waiting;

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::iter::once;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::error::ErrorKind;
use clap::{Arg, ArgAction, Args, CommandFactory, FromArgMatches, Parser, Subcommand};
use clap_complete::Shell;
use strum::IntoStaticStr;

use crate::cli::args::wait_flags::flags_of_wait;
use crate::cli::args::{ClientsArgs, FileArgs, GateArgs, HealthArgs, PlanArgs, ProbeArgs, StageArgs, StatusArgs};
use crate::cli::config::{CliError, error_at, usage_error};
use crate::cli::errors::to_cli_error;
use crate::cli::flags::Flag;
use crate::cli::output_flag::OutputArgs;
use crate::cli::rehearse::RehearseArgs;
use crate::cli::usage::Usage;
use crate::cli::values::word_or_gate_argument;
use crate::cli::waiting::{ConfigArgs, WaitArgs, question_id};
use crate::kafka::files::is_same_file;
use crate::render::Format;
use crate::report::settings::Origin;

/// Default `--timeout` of `wait`, as text and as a value.
pub(crate) const WAIT_TIMEOUT: (&str, Duration) = ("15m", Duration::from_mins(15));

pub(crate) const NEEDS_RESTARTS: &str = "next needs a gate that restarts nodes, such as gate brokers-migrated";
pub(crate) const NEEDS_FILE: &str = "properties needs a gate with --server-properties";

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
    /// Show the whole migration to KRaft, and what is in its way
    Plan(Box<PlanArgs>),
    /// Show the current stage, what is wrong and what comes next
    Status(Box<StatusArgs>),
    /// Is this stage of the migration to KRaft done?
    Stage(Box<StageArgs>),
    /// May I start this step now: a restart, a migration step, an upgrade?
    Gate(Box<GateArgs>),
    /// Is the cluster or this node healthy?
    Health(Box<HealthArgs>),
    /// Find clients that stop working on Kafka 4
    Clients(Box<ClientsArgs>),
    /// The same as stage, gate or health with --wait
    Wait(Box<WaitArgs>),
    /// Explain an id in a report, and how to fix the problem
    Explain(ExplainArgs),
    /// Check connectivity and permissions of every node
    Doctor(Box<ProbeArgs>),
    /// Show the effective configuration and where each value comes from
    Config(Box<ConfigArgs>),
    /// Try everything on a simulated cluster
    Rehearse(Box<RehearseArgs>),
    /// Serve an AI assistant over MCP, on standard input and output
    Mcp(McpArgs),
    /// Print the JSON Schema of all documents
    Schema,
    /// Print the completions for a shell
    Completions(CompletionsArgs),
}

#[derive(Debug, Args)]
pub struct ExplainArgs {
    /// Id from a report, name of a stage or gate, or exit code. Without it, the main topics are listed
    #[arg(value_name = "ID")]
    pub topic: Option<String>,
    /// The second word, as in `gate restart` or `dual write`
    #[arg(value_name = "NAME", hide = true)]
    name: Option<String>,
}

#[derive(Debug, Args)]
pub struct McpArgs {
    /// Let the assistant take the decisions of a person, such as --accept or a soak period below 24h
    #[arg(long)]
    pub allow_risks: bool,
}

#[derive(Debug, Args)]
pub struct CompletionsArgs {
    #[arg(value_name = "SHELL")]
    pub shell: Shell,
}

impl Command {
    /// The subcommand and its positional arguments, which every document repeats.
    pub fn words(&self) -> Vec<String> {
        fn texts<'a, T: ToString + 'a>(values: impl IntoIterator<Item = &'a T>) -> Vec<String> {
            values.into_iter().map(ToString::to_string).collect()
        }
        let arguments = match self {
            Self::Stage(args) => [texts([&args.stage]), texts(&args.node.node)].concat(),
            Self::Gate(args) => [texts([&args.gate]), texts(&args.step.arguments)].concat(),
            Self::Wait(args) => [texts([&args.goal]), texts(&args.step.arguments)].concat(),
            Self::Health(args) => texts(&args.node.node),
            Self::Clients(args) => texts(&args.release),
            Self::Explain(args) => texts(&args.topic),
            Self::Completions(args) => texts([&args.shell]),
            _ => Vec::new(),
        };
        once(<&str>::from(self).to_owned()).chain(arguments).collect()
    }

    /// Gives each question one form. The error is a message for the user.
    fn resolved(self) -> Result<Self, String> {
        Ok(match self {
            Self::Stage(args) if args.flags.wait => Self::Wait(Box::new((*args).into())),
            Self::Gate(args) if args.flags.wait => Self::Wait(Box::new((*args).into())),
            Self::Health(args) if args.flags.wait => Self::Wait(Box::new((*args).into())),
            Self::Wait(mut args) => {
                args.resolve_goal()?;
                Self::Wait(args)
            }
            Self::Explain(ExplainArgs {
                topic: Some(kind),
                name: Some(name),
            }) => {
                let id = question_id(&kind, Some(&name)).unwrap_or_else(|| Ok(format!("{kind} {name}")));
                Self::Explain(ExplainArgs {
                    topic: Some(id?),
                    name: None,
                })
            }
            command => command,
        })
    }

    /// The flags that this command knows, but that only count with `--wait`.
    fn idle_flags(&self) -> BTreeSet<String> {
        match self {
            Self::Stage(_) => flags_of_wait(),
            Self::Health(_) => flags_of_wait().into_iter().chain(["health".to_owned()]).collect(),
            Self::Gate(_) => flags_of_wait()
                .into_iter()
                .filter(|it| it != "restarted-since")
                .chain(["health".to_owned()])
                .collect(),
            _ => BTreeSet::new(),
        }
    }

    /// Whether the command repeats until a signal arrives.
    pub(crate) fn watches(&self) -> bool {
        matches!(self, Self::Status(args) if args.watch) || matches!(self, Self::Health(args) if args.watch)
    }
}

#[derive(Debug)]
pub enum EarlyExit {
    /// Text of `--help`, `--version`, or a list such as that of `--fault help`.
    Asked(String),
    /// The help for a call without arguments, or for `gate` alone, which is a usage error.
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
    let matches = grammar.try_get_matches_from_mut(&args).map_err(|error| {
        let of_gate = (error.kind() == ErrorKind::DisplayHelp).then(|| gate_help::of_named_gate(grammar, &args));
        of_gate.flatten().map_or_else(|| to_early_exit(error), EarlyExit::Asked)
    })?;
    let mut flags = flags::subcommand_flags(grammar, &matches, elsewhere);
    // Not every command has this flag.
    let snapshot = matches
        .subcommand()
        .and_then(|(_, matches)| matches.try_get_one::<PathBuf>("snapshot").ok()?.cloned());
    let mut cli = Cli::from_arg_matches(&matches).map_err(to_early_exit)?;
    cli.command = cli
        .command
        .resolved()
        .map_err(|message| EarlyExit::Error(usage_error(message)))?;
    remove_idle_flags(&mut flags, &cli.command).map_err(|usage| EarlyExit::Error(usage.into()))?;
    cli.output.output = output_flag::output_args(&args, snapshot.as_deref())
        .map_err(|message| EarlyExit::Error(error_at(errors::origin(elsewhere, "output"), message)))?;
    pass_on_outputs(&mut cli, snapshot.as_deref()).map_err(|usage| EarlyExit::Error(usage.into()))?;
    Ok((cli, flags))
}

/// Passes the outputs on to the command, and makes sure that no output replaces the file in `--server-properties`.
fn pass_on_outputs(cli: &mut Cli, snapshot: Option<&Path>) -> Result<(), Usage> {
    if matches!(&cli.command, Command::Rehearse(args) if !args.command.is_empty()) {
        // The command on the simulated cluster writes these itself.
        cli.output
            .output
            .retain(|output| !matches!(output.format, Format::Next | Format::Properties));
    }
    let outputs = &cli.output.output;
    let next = outputs.iter().find(|output| output.format == Format::Properties);
    let step = match &mut cli.command {
        Command::Gate(args) => Some(&mut args.step),
        Command::Wait(args) => Some(&mut args.step),
        _ => None,
    };
    let needs_next = outputs.iter().any(|output| output.format == Format::Next);
    if needs_next && step.is_none() {
        return Err(Usage::invalid("output", NEEDS_RESTARTS));
    }
    let Some(step) = step else {
        return next.map_or(Ok(()), |_| Err(Usage::invalid("output", NEEDS_FILE)));
    };
    let mut files = outputs
        .iter()
        .filter_map(|output| output.file.as_deref())
        .chain(snapshot);
    if step
        .server_properties
        .as_ref()
        .is_some_and(|original| files.any(|file| is_same_file(file, original)))
    {
        return Err(Usage::invalid(
            "server-properties",
            "kraft-check never changes this file, so write to another one",
        ));
    }
    let needs_file = || {
        Usage::invalid(
            "output",
            "properties can contain secrets, so name a file: -o properties=NEW",
        )
    };
    step.needs_next = needs_next;
    step.next_file = next
        .map(|output| output.file.clone().ok_or_else(needs_file))
        .transpose()?;
    Ok(())
}

/// The environment and the config file have settings for waits, which other commands ignore.
fn remove_idle_flags(flags: &mut Vec<Flag>, command: &Command) -> Result<(), Usage> {
    let idle = command.idle_flags();
    let ignores_typed = matches!(command, Command::Gate(args) if args.no_wait);
    let mut removed = flags.extract_if(.., |flag| idle.contains(&flag.setting.key));
    match removed.find(|flag| flag.setting.origin == Origin::Flag && !ignores_typed) {
        Some(typed) => Err(Usage::NeedsWait {
            flag: typed.setting.key,
        }),
        None => Ok(()),
    }
}

pub fn every_flag() -> BTreeMap<String, ArgAction> {
    let mut command = grammar();
    command.build();
    flags::every(&command)
}

pub fn grammar() -> clap::Command {
    help::for_program(Cli::command()).mut_subcommands(|command| command.defer(with_args))
}

/// The completions that `kraft-check completions` prints and the packages contain.
pub fn completions(shell: Shell) -> String {
    let mut text = Vec::new();
    clap_complete::generate(
        shell,
        &mut grammar().disable_help_subcommand(true),
        "kraft-check",
        &mut text,
    );
    // clap_complete 4.6 takes the hyphen for a subcommand, so that bash completes no flags.
    String::from_utf8_lossy(&text).replace("kraft__subcmd__check", "kraft__check")
}

/// Adds the flags and the help of a subcommand only when it runs, because building all flags takes half of the startup
/// time. clap's own `defer` attribute would replace the description of the subcommand with that of its arguments.
fn with_args(command: clap::Command) -> clap::Command {
    let about = command.get_about().cloned().unwrap_or_default();
    let command = match command.get_name() {
        "plan" => PlanArgs::augment_args(command),
        "status" => StatusArgs::augment_args(command),
        "stage" => StageArgs::augment_args(command).mut_args(longer_with_wait),
        "gate" => GateArgs::augment_args(command).mut_args(longer_with_wait),
        "health" => HealthArgs::augment_args(command).mut_args(longer_with_wait),
        "clients" => ClientsArgs::augment_args(command),
        "wait" => WaitArgs::augment_args(command).mut_args(for_wait),
        "explain" => ExplainArgs::augment_args(command),
        "doctor" => ProbeArgs::augment_args(command),
        "config" => ConfigArgs::augment_args(command),
        "rehearse" => RehearseArgs::augment_args(command),
        "mcp" => McpArgs::augment_args(command),
        "completions" => CompletionsArgs::augment_args(command),
        _ => command,
    };
    help::for_command(command.about(about))
}

fn longer_with_wait(arg: Arg) -> Arg {
    if arg.get_id() == "timeout" {
        arg.default_value_if("wait", "true", WAIT_TIMEOUT.0)
    } else {
        arg
    }
}

fn for_wait(arg: Arg) -> Arg {
    match arg.get_id().as_str() {
        "timeout" => arg.default_value(WAIT_TIMEOUT.0),
        "node" => arg.value_parser(word_or_gate_argument),
        _ => arg,
    }
}
