//! The soak period before the migration is finalized. That of the config file is a floor for all users.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::cli::Command;
use crate::cli::args::ProbeArgs;
use crate::cli::config::{self, CliError, error_at, usage_error};
use crate::cli::usage::Usage;
use crate::engine::addendum::Addendum;
use crate::framework::tool_command::{Tool, ToolCommand};
use crate::probe::snapshot::{Depth, Snapshot};
use crate::questions::migration::soak::receipt::Receipt;
use crate::questions::migration::soak::{
    SoakPeriod, USUAL_PROOF, by_receipt, over, shortened, with_receipt, with_useless_proof, without_period,
    without_proof,
};
use crate::report::exit;
use crate::report::settings::{Origin, Settings};
use crate::text::time::exact_duration;

#[derive(Debug, Clone)]
pub(crate) enum RequiredSoak {
    Set {
        chosen: Duration,
        /// Set if it is longer than `chosen`.
        floor: Option<Duration>,
        /// `None` only if `chosen` is 0.
        proof: Option<Proof>,
    },
    /// No person has chosen a soak period. `save` starts one.
    Missing { save: ToolCommand },
}

/// What shows when the period began. `renewal` saves a new snapshot.
#[derive(Debug, Clone)]
pub(crate) enum Proof {
    Since {
        period: SoakPeriod,
        renewal: ToolCommand,
    },
    /// `soak-proof` names the file. Each answer reads it again, so that a wait notices a new proof.
    InFile {
        file: PathBuf,
        renewal: ToolCommand,
    },
    Receipt(Receipt),
}

/// `None` if no soak period is set. `since` is the recording in `--since`, which takes precedence.
pub(crate) fn required(
    args: &ProbeArgs,
    since: Option<(&Path, &Snapshot)>,
    settings: &Settings,
) -> Result<Option<RequiredSoak>, CliError> {
    let Some(chosen) = args.soak_receipt.map(|it| it.required).or(args.soak) else {
        return Ok(None);
    };
    let floor = settings
        .soak_in_file
        .or(args.soak_floor)
        .filter(|floor| *floor > chosen);
    let proof = match (args.soak_receipt, since, &args.soak_proof) {
        (Some(receipt), ..) => Some(Proof::Receipt(receipt)),
        _ if chosen.is_zero() && floor.is_none() => None,
        (_, Some((file, recorded)), _) => Some(Proof::Since {
            period: SoakPeriod::since(recorded, chosen).map_err(|reason| Usage::invalid("since", reason))?,
            renewal: save_command(file, settings),
        }),
        (.., Some(file)) => Some(Proof::InFile {
            file: file.clone(),
            renewal: save_command(file, settings),
        }),
        _ if chosen.is_zero() => None,
        _ => {
            let origin = settings.origin("soak");
            let name = origin.name("soak");
            let message = format!("{name} needs soak-proof, the snapshot that records when the soak period started");
            return Err(error_at(origin, message));
        }
    };
    Ok(Some(RequiredSoak::Set { chosen, floor, proof }))
}

fn save_command(file: &Path, settings: &Settings) -> ToolCommand {
    let command = ToolCommand::local(Tool::KraftCheck).args(["status", "--snapshot", &file.display().to_string()]);
    command.args(settings.connection_args())
}

fn read_proof(file: &Path, required: Duration) -> Result<SoakPeriod, String> {
    let recorded = config::recording("soak-proof", file, Depth::Stage).map_err(|error| error.message)?;
    SoakPeriod::since(&recorded, required)
}

impl RequiredSoak {
    pub(crate) fn missing(settings: &Settings) -> Self {
        Self::Missing {
            save: save_command(Path::new(USUAL_PROOF), settings),
        }
    }

    pub(crate) fn addendum(&self, snapshot: &Snapshot) -> Result<Addendum, CliError> {
        let (chosen, floor, proof) = match self {
            Self::Set { chosen, floor, proof } => (*chosen, *floor, proof.as_ref()),
            Self::Missing { save } => return Ok(without_period(snapshot, save.clone())),
        };
        let of_chosen = match proof.filter(|_| !chosen.is_zero()) {
            Some(proof) => proof.addendum(chosen, snapshot)?,
            None => with_receipt(over(), chosen, None, snapshot),
        };
        let Some(floor) = floor else { return Ok(of_chosen) };
        let of_floor = proof.map(|proof| proof.addendum(floor, snapshot)).transpose()?;
        let [chosen, floor] = [chosen, floor].map(exact_duration);
        let clause = format!("the soak period of {chosen} is shorter than the required {floor}");
        Ok(shortened(clause, of_chosen, of_floor, snapshot))
    }
}

impl Proof {
    fn addendum(&self, required: Duration, snapshot: &Snapshot) -> Result<Addendum, CliError> {
        match self {
            Self::Since { period, renewal } => (period.lasting(required).addendum(snapshot, renewal))
                .map_err(|reason| of_other_cluster("--since", &reason)),
            Self::InFile { file, renewal } => match read_proof(file, required) {
                Ok(period) => period
                    .addendum(snapshot, renewal)
                    .map_err(|reason| of_other_cluster("soak-proof", &reason)),
                Err(reason) if file.exists() => Ok(with_useless_proof(&reason, renewal.clone())),
                Err(reason) => Ok(with_receipt(
                    without_proof(&reason, renewal.clone()),
                    required,
                    None,
                    snapshot,
                )),
            },
            Self::Receipt(receipt) => {
                by_receipt(*receipt, required, snapshot).map_err(|reason| Usage::invalid("soak-receipt", reason).into())
            }
        }
    }
}

fn of_other_cluster(name: &str, reason: &str) -> CliError {
    usage_error(format!("{name}: {reason}. Each cluster needs its own snapshot"))
}

/// No package creates the directory of the proof, and the printed command must work on a new host.
pub(crate) fn create_directory_of_proof(args: &ProbeArgs) -> Result<(), CliError> {
    if args.snapshot != args.soak_proof {
        return Ok(());
    }
    let Some(directory) = args.soak_proof.as_deref().and_then(Path::parent) else {
        return Ok(());
    };
    fs::create_dir_all(directory).map_err(|error| {
        let message = format!(
            "can't create {} for soak-proof ({error}). Run this command with sudo, or set another path",
            directory.display()
        );
        CliError::new(&exit::OUTPUT, message)
    })
}

/// Rejects a `--snapshot` that would replace the proof, because the soak period would begin again. The proof may only
/// be replaced if `current` shows that it is stale.
pub(crate) fn refuse_replacement(args: &ProbeArgs, current: Option<&Snapshot>) -> Result<(), CliError> {
    let (Some(file), Some(required)) = (&args.snapshot, args.soak) else {
        return Ok(());
    };
    let is_proof = args.soak_proof.as_ref() == Some(file);
    let Some(Ok(period)) = is_proof.then(|| read_proof(file, required)) else {
        return Ok(());
    };
    if current.is_some_and(|current| period.is_stale(current)) {
        return Ok(());
    }
    let file = file.display();
    let id = period.cluster_id;
    let message = "To restart its soak period, delete this file first. For another cluster, set another soak-proof";
    Err(CliError::from(Usage::invalid(
        "snapshot",
        format!("{file} proves how long cluster {id} has run KRaft. {message}"),
    )))
}

/// On the command line, the soak period belongs to the question whether the migration can be finalized. `--soak 0`
/// promises no protection, so a script can pass it to the gate and the wait of every step.
pub(crate) fn refuse_elsewhere(command: &Command, settings: &Settings) -> Result<(), CliError> {
    let soak = match command {
        Command::Gate(args) => args.probe.soak,
        Command::Stage(args) => args.probe.soak,
        Command::Health(args) => args.probe.soak,
        Command::Wait(args) => args.probe.soak,
        _ => None,
    };
    if soak == Some(Duration::ZERO) {
        return Ok(());
    }
    let command = command.words();
    let allowed = ["plan", "status", "gate finalized", "wait gate:finalized", "config"];
    let question = command.get(..2).unwrap_or(&command).join(" ");
    if !allowed.contains(&question.as_str()) && *settings.origin("soak") == Origin::Flag {
        return Err(Usage::misplaced("soak", "is only for gate finalized").into());
    }
    Ok(())
}
