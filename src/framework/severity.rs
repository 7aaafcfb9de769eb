//! How urgent a problem is. The severity orders the problems of a report, and decides the state for Nagios.

use strum::IntoStaticStr;

/// How urgent a problem is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Severity {
    /// A step is due or must wait, without any fault.
    Pending,
    /// A node is down, or the cluster isn't healthy.
    Error,
    /// Clients or data are affected: offline partitions, a lost quorum, or a dangerous situation.
    Critical,
}
