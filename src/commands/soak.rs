//! The soak period before the migration is finalized. Usually, the config file requires it, so that it applies to all
//! users.

use std::path::Path;

use crate::cli::args::ProbeArgs;
use crate::cli::config::{self, CliError, error_at, usage_error};
use crate::cli::usage::Usage;
use crate::engine::addendum::{Addendum, SoakState};
use crate::framework::tool_command::{Tool, ToolCommand};
use crate::probe::snapshot::{Depth, Snapshot};
use crate::questions::migration::soak::{SoakPeriod, without_proof};
use crate::report::settings::{Origin, Settings};

#[derive(Debug, Clone)]
pub(crate) enum RequiredSoak {
    Proved {
        period: SoakPeriod,
        /// The flag or key that names the recording.
        name: &'static str,
        /// The command that replaces the recording if it turns out to be stale.
        renewal: ToolCommand,
    },
    /// The reason, and the command that creates the proof.
    Unproved(String, ToolCommand),
    /// The operator has waived the soak period with `--soak 0`.
    Waived,
}

/// `None` if no soak period is required. `since` is the recording in `--since`, which takes precedence.
pub(crate) fn required(
    args: &ProbeArgs,
    since: Option<(&Path, &Snapshot)>,
    settings: &Settings,
) -> Result<Option<RequiredSoak>, CliError> {
    let Some(required) = args.soak else { return Ok(None) };
    if required.is_zero() {
        return Ok(Some(RequiredSoak::Waived));
    }
    if let Some((file, recorded)) = since {
        let period = SoakPeriod::since(recorded, required).map_err(|reason| Usage::invalid("since", reason))?;
        return Ok(Some(RequiredSoak::Proved {
            period,
            name: "--since",
            renewal: save_command(file, settings),
        }));
    }
    let origin = settings.origin("soak");
    let Some(file) = &args.soak_proof else {
        let message = format!(
            "{} needs soak-proof, the snapshot that records when the soak period started",
            origin.name("soak")
        );
        return Err(error_at(origin, message));
    };
    let proof = read(file).and_then(|recorded| SoakPeriod::since(&recorded, required));
    Ok(Some(match proof {
        Ok(period) => RequiredSoak::Proved {
            period,
            name: "soak-proof",
            renewal: save_command(file, settings),
        },
        Err(reason) => RequiredSoak::Unproved(reason, save_command(file, settings)),
    }))
}

fn save_command(file: &Path, settings: &Settings) -> ToolCommand {
    let command = ToolCommand::local(Tool::KraftCheck).args(["status", "--snapshot", &file.display().to_string()]);
    command.args(settings.connection_args())
}

fn read(file: &Path) -> Result<Snapshot, String> {
    config::recording("soak-proof", file, Depth::Stage).map_err(|error| error.message)
}

impl RequiredSoak {
    pub(crate) fn addendum(&self, snapshot: &Snapshot) -> Result<Addendum, CliError> {
        match self {
            Self::Proved { period, name, renewal } => {
                let error = |reason| usage_error(format!("{name}: {reason}. Each cluster needs its own snapshot"));
                period.addendum(snapshot, renewal).map_err(error)
            }
            Self::Waived => Ok(Addendum {
                soak: Some(SoakState::Over),
                ..Addendum::default()
            }),
            Self::Unproved(reason, command) => Ok(without_proof(reason, command.clone())),
        }
    }
}

/// Rejects a `--snapshot` that would replace the proof, because the soak period would begin again. The proof may only
/// be replaced if `current` shows that it is stale.
pub(crate) fn refuse_replacement(args: &ProbeArgs, current: Option<&Snapshot>) -> Result<(), CliError> {
    let (Some(file), Some(required)) = (&args.snapshot, args.soak) else {
        return Ok(());
    };
    let is_proof = args.soak_proof.as_ref() == Some(file);
    let period = || {
        read(file)
            .and_then(|recorded| SoakPeriod::since(&recorded, required))
            .ok()
    };
    let Some(period) = is_proof.then(period).flatten() else {
        return Ok(());
    };
    if current.is_some_and(|current| period.is_stale(current)) {
        return Ok(());
    }
    let (file, id) = (file.display(), period.cluster_id);
    let message = "To restart its soak period, delete this file first. For another cluster, set another soak-proof";
    Err(CliError::from(Usage::invalid(
        "snapshot",
        format!("{file} proves how long cluster {id} has run KRaft. {message}"),
    )))
}

/// On the command line, the soak period belongs to the question whether the migration can be finalized.
pub(crate) fn refuse_elsewhere(command: &[String], settings: &Settings) -> Result<(), CliError> {
    let allowed = ["plan", "status", "gate finalized", "wait gate:finalized", "config"];
    let question = command.get(..2).unwrap_or(command).join(" ");
    if !allowed.contains(&question.as_str()) && *settings.origin("soak") == Origin::Flag {
        return Err(Usage::misplaced("soak", "is only for gate finalized").into());
    }
    Ok(())
}
