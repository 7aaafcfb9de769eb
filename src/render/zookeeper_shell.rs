//! The input of the `zookeeper-shell.sh` command in the advice.

use std::fmt::Write as _;

use crate::framework::tool_command::{Rewrite, WRITES_MAX};
use crate::report::Report;

/// Each line names the version that it replaces, so the same input changes nothing a second time.
pub(super) fn input(report: &Report) -> String {
    let inputs = report
        .actions
        .iter()
        .flat_map(|action| &action.commands)
        .flat_map(|command| &command.input);
    let rewrites = inputs.flat_map(|input| input.rewrites.iter());
    let writes = rewrites.flat_map(|rewrite| rewrite.versions.clone().map(move |version| (rewrite, version)));
    writes
        .take(WRITES_MAX)
        .fold(String::new(), |mut text, (Rewrite { path, data, .. }, version)| {
            let _ = writeln!(text, "set -v {version} {path} {data}");
            text
        })
}
