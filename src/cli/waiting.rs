//! Arguments of `wait`. The other commands become this one with `--wait`.

use clap::Args;
use clap::builder::PossibleValuesParser;

use crate::cli::args::wait_flags::{WaitFlags, WaitingArgs};
use crate::cli::args::{GateArgs, HealthArgs, ProbeArgs, StageArgs, StepArgs, gate_names, stage_names};
use crate::cli::errors::{missing, unknown_value};
use crate::cli::values::{GateArgument, gate_argument};
use crate::rules::health::HEALTH;

const GATE: &str = "gate";
const STAGE: &str = "stage";

#[derive(Debug, Args)]
pub struct WaitArgs {
    /// Name of a stage, health, or gate and the name of a gate
    #[arg(id = "question", value_name = "QUESTION", value_parser = PossibleValuesParser::new(goals()), hide_possible_values = true)]
    pub goal: String,
    #[command(flatten)]
    pub step: StepArgs,
    /// Also wait until the cluster is healthy
    #[arg(long)]
    pub health: bool,
    #[command(flatten)]
    pub probe: ProbeArgs,
    #[command(flatten)]
    pub flags: WaitFlags,
}

fn goals() -> impl Iterator<Item = &'static str> {
    stage_names().chain([HEALTH, GATE])
}

/// The id of the gate or stage in two words such as `gate restart`. `None` if the first word names no such kind.
pub(crate) fn question_id(kind: &str, name: Option<&str>) -> Option<Result<String, String>> {
    let (placeholder, prefix, names): (_, _, Vec<String>) = match kind {
        GATE => ("GATE", "gate:", gate_names().map(ToOwned::to_owned).collect()),
        STAGE => ("STAGE", "", stage_names().map(ToOwned::to_owned).collect()),
        _ => return None,
    };
    Some(match name {
        None => Err(missing(placeholder)),
        Some(name) if names.iter().any(|known| known == name) => Ok(format!("{prefix}{name}")),
        Some(name) => Err(unknown_value(name, &names)),
    })
}

impl WaitArgs {
    /// Makes `goal` the id of a stage, of a gate or of health. The error is a message for the user.
    pub(crate) fn resolve_goal(&mut self) -> Result<(), String> {
        let arguments = &mut self.step.arguments;
        let name = arguments.first().map(ToString::to_string);
        if let Some(id) = question_id(&self.goal, name.as_deref()) {
            self.goal = id?;
            arguments.remove(0);
        }
        for argument in arguments.iter() {
            if let GateArgument::Word(word) = argument {
                gate_argument(word).map_err(|error| error.to_string())?;
            }
        }
        Ok(())
    }
}

impl From<GateArgs> for WaitArgs {
    fn from(
        GateArgs {
            gate,
            step,
            health,
            probe,
            flags,
            no_wait: _,
        }: GateArgs,
    ) -> Self {
        Self {
            goal: format!("gate:{gate}"),
            step,
            health,
            probe,
            flags,
        }
    }
}

impl From<StageArgs> for WaitArgs {
    fn from(
        StageArgs {
            stage,
            node,
            health,
            probe,
            flags,
        }: StageArgs,
    ) -> Self {
        Self {
            goal: stage,
            step: node.into(),
            health,
            probe,
            flags,
        }
    }
}

impl From<HealthArgs> for WaitArgs {
    fn from(
        HealthArgs {
            node,
            health,
            probe,
            flags,
            ..
        }: HealthArgs,
    ) -> Self {
        Self {
            goal: HEALTH.to_owned(),
            step: node.into(),
            health,
            probe,
            flags,
        }
    }
}

#[derive(Debug, Args)]
pub struct ConfigArgs {
    #[command(flatten)]
    pub probe: ProbeArgs,
    #[command(flatten)]
    pub waiting: WaitingArgs,
}
