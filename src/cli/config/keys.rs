//! The flags that the config file and the environment treat specially.

pub(crate) const ADDRESS: &str = "bootstrap-server";
pub(crate) const CONTROLLER_ADDRESS: &str = "bootstrap-controller";
pub(crate) const LOGIN: &str = "command-config";
pub(crate) const OUTPUT: &str = "output";
pub(crate) const PROOF: &str = "soak-proof";
pub(crate) const NODE_IDS: [&str; 2] = ["expect-brokers", "expect-controllers"];

/// Only the command line sets these flags, because a leftover value would silently change later runs.
pub(crate) const FOR_ONE_RUN: [&str; 33] = [
    "restart",
    "skip",
    "leaders-back",
    "override",
    "server-properties",
    "former-properties",
    "server-log",
    "accept",
    "allow-risks",
    "color",
    "wait",
    "all",
    "watch",
    "from",
    "observed",
    "snapshot",
    "since",
    "controllers-stopped",
    "without-interruption",
    "restarted-since",
    "ignore-topic",
    "quiet",
    "no-hooks",
    "no-wait",
    "any-order",
    "strict",
    "installed-as",
    "restart-command",
    "alone-since",
    "own-restarts",
    "repeated-on-hosts",
    "outages-only",
    "soak-floor",
];

/// If several clusters are selected, only these top-level keys apply to their combined report.
pub(crate) const FOR_REPORTS: [&str; 2] = [OUTPUT, "findings"];

pub(crate) const FOR_REHEARSE: [&str; 7] = [
    "files",
    "hold",
    "kafka",
    "brokers",
    "controllers",
    "fault",
    "first-port",
];

/// Returns false for flags that the config file can't set.
pub(crate) fn is_key(flag: &str) -> bool {
    let for_environment = ["config", "cluster", "health", "verbose", "soak-receipt"];
    ![&FOR_ONE_RUN[..], &for_environment, &FOR_REHEARSE]
        .concat()
        .contains(&flag)
}
