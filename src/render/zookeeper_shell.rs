//! The input of the `zookeeper-shell.sh` command in the advice.

use std::fmt::Write as _;

use crate::framework::tool_command::Rewrite;
use crate::report::Report;

/// The shell keeps every line in its history, and has 256 MB. The next answer has the remaining lines.
const LINES_MAX: usize = 500_000;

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
        .take(LINES_MAX)
        .fold(String::new(), |mut text, (Rewrite { path, data, .. }, version)| {
            let _ = writeln!(text, "set -v {version} {path} {data}");
            text
        })
}
