//! The pause before the migration is finalized. Usually, the config file requires it, so that it applies to all users.

use std::path::Path;

use crate::cli::args::ProbeArgs;
use crate::cli::config::{self, CliError, error_at, usage_error};
use crate::kafka::shell;
use crate::probe::snapshot::{Depth, Snapshot};
use crate::questions::migration::soak::{SoakPeriod, without_proof};
use crate::report::Report;
use crate::report::settings::{Origin, Settings};

#[derive(Debug, Clone)]
pub(crate) enum Pause {
    /// With the name of the flag or key that names the recording.
    Proved(SoakPeriod, &'static str),
    /// The reason, and the command that creates the proof.
    Unproved(String, String),
}

/// `None` if no pause is required. `since` is the recording in `--since`, which takes precedence.
pub(crate) fn required(
    args: &ProbeArgs,
    since: Option<&Snapshot>,
    settings: &Settings,
) -> Result<Option<Pause>, CliError> {
    let Some(required) = args.soak else { return Ok(None) };
    if let Some(recorded) = since {
        let pause = SoakPeriod::since(recorded, required).map_err(|reason| usage_error(format!("--since: {reason}")));
        return pause.map(|pause| Some(Pause::Proved(pause, "--since")));
    }
    let origin = settings.origin("soak");
    let Some(file) = &args.soak_proof else {
        let message =
            format!("{} needs soak-proof, the snapshot that records when the soak period started", origin.name("soak"));
        return Err(error_at(origin, message));
    };
    let proof = read(file).and_then(|recorded| SoakPeriod::since(&recorded, required));
    Ok(Some(match proof {
        Ok(pause) => Pause::Proved(pause, "soak-proof"),
        Err(reason) => {
            let mut words = ["kraft-check", "status", "--snapshot"].map(ToOwned::to_owned).to_vec();
            words.push(file.display().to_string());
            words.extend(settings.connection_args());
            Pause::Unproved(reason, shell::command(&words))
        }
    }))
}

fn read(file: &Path) -> Result<Snapshot, String> {
    config::recording("soak-proof", file, Depth::Stage).map_err(|error| error.message)
}

impl Pause {
    pub(crate) fn enforce(&self, report: Report) -> Result<Report, CliError> {
        match self {
            Self::Proved(pause, name) => {
                let error = |reason| usage_error(format!("{name}: {reason}. Each cluster needs its own snapshot"));
                pause.enforce(report).map_err(error)
            }
            Self::Unproved(reason, command) => Ok(without_proof(report, reason, command.clone())),
        }
    }
}

/// The proof would be lost, and the pause would begin again.
pub(crate) fn refuse_replacement(args: &ProbeArgs) -> Result<(), CliError> {
    let (Some(file), Some(required)) = (&args.snapshot, args.soak) else { return Ok(()) };
    let is_proof = args.soak_proof.as_ref() == Some(file);
    let pause = || read(file).and_then(|recorded| SoakPeriod::since(&recorded, required)).ok();
    let Some(SoakPeriod { proof: (_, id), .. }) = is_proof.then(pause).flatten() else { return Ok(()) };
    let file = file.display();
    let message = "To restart its soak period, delete this file first. For another cluster, set another soak-proof";
    Err(usage_error(format!("--snapshot: {file} proves how long cluster {id} has run KRaft. {message}")))
}

/// On the command line, the pause belongs to the question whether the migration can be finalized.
pub(crate) fn refuse_elsewhere(command: &[String], settings: &Settings) -> Result<(), CliError> {
    let allowed = ["status", "gate finalized", "wait gate:finalized", "config"];
    let question = command.get(..2).unwrap_or(command).join(" ");
    if !allowed.contains(&question.as_str()) && *settings.origin("soak") == Origin::Flag {
        return Err(usage_error("--soak is only for gate finalized".to_owned()));
    }
    Ok(())
}
