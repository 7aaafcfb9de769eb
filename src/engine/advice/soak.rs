//! What a required soak period changes in the advice to finalize the migration.

use crate::engine::addendum::SoakState;
use crate::framework::caution::Phrase;
use crate::framework::remedy::Remedy;
use crate::probe::snapshot::Timestamp;
use crate::report::action::{Action, Instruction};
use crate::report::text::minute;

pub(crate) const BEGIN_SOAK: Remedy = Remedy::new(
    "begin-pause",
    "Save a snapshot with {command}. The soak period starts then.",
);

pub(crate) const WAIT_FOR_SOAK: Remedy =
    Remedy::new("wait-for-soak-period", "Ask again after the soak period[, on {end}].");

impl SoakState {
    /// What opens a gate that only waits for the soak period.
    pub(crate) fn action(&self) -> Option<Action> {
        match self {
            Self::Unproved(command) => Some(Action {
                commands: vec![command.clone()],
                ..Action::plain(&BEGIN_SOAK)
            }),
            Self::Until(end) => Some(Action::plain(&WAIT_FOR_SOAK).with("end", minute(*end))),
            Self::Over => None,
        }
    }

    /// Only changes the actions if one of them comes after a soak period.
    pub(crate) fn apply(&self, actions: Vec<Action>) -> Vec<Action> {
        let is_next = actions.iter().any(|action| action.soak.is_some());
        match self {
            _ if !is_next => actions,
            Self::Unproved(_) => Vec::from_iter(self.action()),
            Self::Until(end) => actions.into_iter().map(|action| with_end(action, Some(*end))).collect(),
            Self::Over => actions.into_iter().map(|action| with_end(action, None)).collect(),
        }
    }
}

/// `end` is `None` if the period has ended.
fn with_end(action: Action, end: Option<Timestamp>) -> Action {
    let Some(soak) = action.soak else { return action };
    let instruction = |template| Instruction::Phrase(Phrase::new(template));
    match end {
        Some(end) => Action {
            instruction: instruction(soak.before_end),
            ..action
        }
        .with("end", minute(end)),
        None => Action {
            instruction: instruction(soak.after_end),
            when: None,
            ..action
        },
    }
}
