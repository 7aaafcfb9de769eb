//! The flags of a wait, which `stage`, `gate`, `health` and `wait` share.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;

use crate::cli::help::{HOOKS, TIMING};
use crate::cli::values::{Argv, duration, duration_or_zero, hook};

#[derive(Debug, Args)]
#[command(next_help_heading = None)]
pub struct WaitFlags {
    /// Ask again until the answer is yes, for up to 15m or --timeout
    #[arg(long)]
    pub wait: bool,
    /// File from --snapshot. gate restart then opens for one node after the other, until all have restarted since
    ///
    /// For health NODE --wait: wait until the node has restarted, and the cluster is healthy.
    #[arg(long, value_name = "FILE", hide_short_help = true)]
    pub restarted_since: Option<PathBuf>,
    /// Don't run the commands that --on-complete and similar settings specify
    #[arg(long, help_heading = HOOKS, hide_short_help = true)]
    pub no_hooks: bool,
    #[command(flatten)]
    pub waiting: WaitingArgs,
}

/// The flags that only have an effect on a wait, without `--`.
pub(crate) fn flags_of_wait() -> BTreeSet<String> {
    let command = WaitFlags::augment_args(clap::Command::new("wait"));
    let flags = command.get_arguments().filter_map(|arg| arg.get_long());
    flags.filter(|flag| *flag != "wait").map(ToOwned::to_owned).collect()
}

#[derive(Debug, Args)]
#[command(next_help_heading = TIMING)]
pub struct WaitingArgs {
    /// Timeout of each probe
    #[arg(long, value_name = "DURATION", hide_short_help = true, default_value = "30s", value_parser = duration)]
    pub probe_timeout: Duration,
    /// Pause between two probes. Default: 0.5s to 5s, depending on the cluster
    ///
    /// The pause varies randomly by up to 20%. While no node responds, it can grow to 5s.
    #[arg(long, value_name = "DURATION", hide_short_help = true, value_parser = duration)]
    pub interval: Option<Duration>,
    /// How long the answer must stay yes
    #[arg(long, value_name = "DURATION", hide_short_help = true, default_value = "0s", value_parser = duration_or_zero)]
    pub stable_for: Duration,
    /// Number of consecutive probes that must find the stage complete
    #[arg(
        long, value_name = "N", hide_short_help = true, default_value_t = 2,
        value_parser = clap::value_parser!(u16).range(1..)
    )]
    pub samples: u16,
    /// Number of consecutive probes that must find the stage blocked before the wait ends
    #[arg(
        long, value_name = "N", hide_short_help = true, default_value_t = 1,
        value_parser = clap::value_parser!(u16).range(1..)
    )]
    pub blocked_samples: u16,
    /// End the wait if nothing changes for this long
    #[arg(long, value_name = "DURATION", hide_short_help = true, value_parser = duration)]
    pub no_progress: Option<Duration>,
    /// Report the wait as slow after this time, but continue
    #[arg(long, value_name = "DURATION", hide_short_help = true, value_parser = duration)]
    pub slow_after: Option<Duration>,
    /// Repeat the slow report at this interval. Without this flag, it is reported once
    #[arg(long, value_name = "DURATION", hide_short_help = true, value_parser = duration)]
    pub slow_repeat: Option<Duration>,
    /// Command to run when the wait is slow
    ///
    /// The command receives the event as JSON on standard input. It runs without a shell and is killed after 10
    /// seconds. Its exit code doesn't affect the wait.
    #[arg(long, value_name = "COMMAND", help_heading = HOOKS, hide_short_help = true, value_parser = hook)]
    pub on_slow: Option<Argv>,
    /// Command to run when the verdict or a failing check changes
    #[arg(long, value_name = "COMMAND", help_heading = HOOKS, hide_short_help = true, value_parser = hook)]
    pub on_change: Option<Argv>,
    /// Command to run when the wait ends as blocked
    #[arg(long, value_name = "COMMAND", help_heading = HOOKS, hide_short_help = true, value_parser = hook)]
    pub on_blocked: Option<Argv>,
    /// Command to run when the wait ends as complete
    #[arg(long, value_name = "COMMAND", help_heading = HOOKS, hide_short_help = true, value_parser = hook)]
    pub on_complete: Option<Argv>,
}
