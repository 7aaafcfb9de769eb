//! The scale on which every warning and every "Not checked" line declares the worst outcome of the step.
//!
//! A script only reads the exit code. So a text may stand next to an open gate if the harm can be undone, or if the step
//! doesn't cause it. Harm can't be undone if records are deleted or hidden, somebody gains access, or the rollback is
//! gone.

use crate::probe::snapshot::Waiver;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Harm {
    /// The step changes nothing about it: the design of the cluster, a preference, or an earlier event.
    Unrelated,
    /// A node doesn't start, or clients fail, until a person repairs that.
    Reversible,
    /// This step is harmless. The check with this id closes the gate of the step whose harm couldn't be undone.
    Checked(&'static str),
    /// A person has vouched for it with a flag, or has left it out of the question.
    Chosen,
    /// The harm couldn't be undone, but no node or file shows it, even in a cluster in which everything works. The
    /// manual lists it under "Limits".
    Invisible,
    /// The warning closes every gate that would otherwise be open.
    Irreversible(Veto),
}

/// How a warning closes a gate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Veto {
    pub waiver: Waiver,
    /// If kraft-check only couldn't rule out the harm, the answer is unknown. Otherwise, it is blocked.
    pub is_doubt: bool,
    /// What to do, and what the acceptance in `{ids}` puts at stake.
    pub advice: &'static str,
}
