//! The one scale for how bad a step can be.

/// The worst outcome of an action, of an acceptance, or of a weaker setting.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Loss {
    /// At worst, a node doesn't start, or clients fail, until a person repairs that.
    Reversible,
    /// Somebody gains access, or the rollback is gone.
    Irreversible,
    /// Records or metadata are deleted.
    Data,
}

impl Loss {
    pub fn is_irreversible(self) -> bool {
        self >= Self::Irreversible
    }
}
