//! Dispatches parsed arguments to the command that they name.

pub mod clients;
mod connection;
pub(crate) mod fleet;
pub mod goal;
pub mod hooks;
pub mod interrupt;
pub mod invoke;
pub mod lock;
pub mod mcp;
mod observe;
mod one_shot;

mod reading;
pub mod rehearse;
mod runtime;
mod server_file;
mod server_log;
mod soak;
pub mod wait;
pub mod watch;

use std::path::PathBuf;

use crate::cli::config::{self, CliError};
use crate::cli::{self, Command};
use crate::commands::observe::remark;
use crate::commands::one_shot::{run_doctor, run_evaluation, run_plan, run_status};
use crate::questions::wait::event::Listener;
use crate::render::explain::output::{Stages, Topics};
use crate::render::{Document, Literal, SCHEMA, explain};
use crate::report::exit;
use crate::report::settings::Settings;

pub use crate::commands::goal::Goal;
pub use crate::commands::wait::Waiter;

pub struct CommandOutput {
    pub document: Box<dyn Document>,
    /// Path and content for `--snapshot`, or for the outputs of single clusters.
    pub files: Vec<(PathBuf, String)>,
}

pub type RunResult = Result<CommandOutput, CliError>;

impl<D: Document + 'static> From<D> for CommandOutput {
    fn from(document: D) -> Self {
        Self {
            document: Box::new(document),
            files: Vec::new(),
        }
    }
}

/// `listener` receives the events of `wait`.
pub fn run(command: &Command, settings: Settings, listener: &mut dyn Listener) -> RunResult {
    soak::refuse_elsewhere(command, &settings)?;
    match command {
        Command::Stage(args) => {
            let goal = Goal::stage(config::stage(&args.stage)?, args.health).only(args.node.node.as_slice())?;
            run_evaluation(&goal.named(&settings), &args.probe, false, &settings, listener)
        }
        Command::Gate(args) => {
            let goal = Goal::gate(
                &args.gate,
                &args.step,
                &args.probe,
                args.flags.restarted_since.as_deref(),
                &settings,
            )?;
            run_evaluation(&goal.named(&settings), &args.probe, false, &settings, listener)
        }
        Command::Health(args) => {
            let goal = Goal::healthy().only(args.node.node.as_slice())?;
            run_evaluation(&goal.named(&settings), &args.probe, args.watch, &settings, listener)
        }
        Command::Clients(args) => clients::run(args, settings, listener),
        Command::Wait(args) => wait::run(args, &settings, listener),
        Command::Plan(args) => run_plan(args, &settings, listener),
        Command::Status(args) => run_status(args, &settings, listener),
        Command::Doctor(probe) => run_doctor(probe, settings, listener),
        Command::Config(args) => {
            remark(&config::validate(&args.probe, &settings)?, listener);
            Ok(settings.into())
        }
        Command::Explain(args) => explain_topic(args.topic.as_deref()),
        Command::Rehearse(args) => rehearse::run(args),
        Command::Mcp(args) => match mcp::serve(&settings, args.allow_risks) {
            Ok(()) => Ok(Literal(String::new()).into()),
            Err(error) => Err(CliError::new(
                &exit::OUTPUT,
                format!("can't talk to the client: {error}"),
            )),
        },
        Command::Schema => Ok(Literal(SCHEMA.to_owned()).into()),
        Command::Completions(args) => Ok(Literal(cli::completions(args.shell)).into()),
    }
}

fn explain_topic(name: Option<&str>) -> RunResult {
    match name {
        None => Ok(Topics(explain::topics()).into()),
        Some("stages") => Ok(Stages.into()),
        Some(name) => match explain::find(name) {
            Ok(topic) => Ok(topic.into()),
            Err(nearest) => {
                // No word is similar to an unknown exit code.
                let nearest = match nearest.first() {
                    Some(nearest) if name.parse::<u32>().is_err() => format!("Did you mean '{nearest}'? "),
                    _ => String::new(),
                };
                let message = format!("unknown topic '{name}'. {nearest}kraft-check explain -v lists all topics");
                Err(config::usage_error(message))
            }
        },
    }
}

fn internal(message: String) -> CliError {
    CliError::new(&exit::INTERNAL, message)
}
