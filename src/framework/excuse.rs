//! A stopped node fails many checks just because it is absent. Each check declares whether a start must wait for it.

/// Which results of a check the start of a stopped node excuses. A blocker is never excused.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Excuse {
    /// Every result counts, as for a running node.
    Nothing,
    /// The value is unknown while a node is down, and a start can't do the harm that the check is about.
    Doubt,
    /// The check also fails while a node is down, and the start is what repairs it.
    Failure,
    /// Like `Failure` for the start of a broker, and like `Doubt` for that of a controller.
    FailureForBroker,
}
