//! What a caution, a warning or a "Not checked" line means for the step of an open gate.

/// What a text means for the step. A script only reads the exit code, so no text can be a requirement on its own.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Bearing {
    /// Explains what the check with this id requires, in this step or in a later one. The text remains if the question
    /// lacks what the check needs, such as the file of the node, or if a person has accepted the check.
    Requirement(&'static str),
    /// A detected state, or what the step does in this state. The step succeeds anyway.
    Effect,
    /// Nothing shows that the text applies to this cluster. Only `-v` and JSON include it.
    Background,
    /// A part of the advice for a problem. An open gate never has it.
    Repair,
}
