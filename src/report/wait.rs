//! How a wait ended.

use std::time::Duration;

use strum::IntoStaticStr;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct WaitSummary {
    pub ended_by: WaitEnd,
    pub probes: u64,
    pub elapsed: Duration,
    /// How long the stage had been complete.
    pub stable: Duration,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum WaitEnd {
    /// The verdict was complete for as long as `--stable-for` and `--samples` require.
    Complete,
    /// The steps of the gate have been taken.
    Done,
    /// The verdict was blocked in as many probes as `--blocked-samples` requires.
    Blocked,
    /// `--timeout` elapsed.
    Deadline,
    /// The gate is known to open after `--timeout`.
    #[strum(serialize = "deadline")]
    OpensLater,
    /// Nothing changed for `--no-progress`.
    NoProgress,
    /// Credentials were rejected, or a required permission is missing.
    Refused,
    /// Only another flag can decide the answer.
    FlagMissing,
    /// A response is above a size limit.
    TooLarge,
    /// SIGHUP.
    #[strum(serialize = "interrupted")]
    HungUp,
    /// SIGINT.
    Interrupted,
    /// SIGTERM.
    #[strum(serialize = "interrupted")]
    Terminated,
}

impl WaitEnd {
    /// Signals share one word. The exit code identifies the signal.
    pub fn word(self) -> &'static str {
        self.into()
    }
}
