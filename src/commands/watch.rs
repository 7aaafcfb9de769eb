//! Runs `--watch`: repeats the command, and prints its report whenever it changes.

use std::sync::{Arc, LazyLock};
use std::thread::sleep;
use std::time::Duration;

use crate::cli::streams;
use crate::commands::invoke::CommandResult;
use crate::probe::history::History;
use crate::probe::snapshot::Timestamp;
use crate::render::Format;
use crate::report::text::time;

/// As long as that of `wait` in a large cluster, because each report reads all topics.
const PAUSE: Duration = Duration::from_secs(5);

/// Each round reads the settings again and opens new connections, but must not repeat what did harm in an earlier one.
pub(crate) fn history() -> Arc<History> {
    static HISTORY: LazyLock<Arc<History>> = LazyLock::new(Arc::default);
    Arc::clone(&HISTORY)
}

/// Returns the first result that isn't a report of `--watch`, or that can't be written.
pub fn repeat(mut invoke: impl FnMut() -> CommandResult) -> CommandResult {
    let mut last: Option<String> = None;
    loop {
        let result = invoke();
        if last.is_some() && result.exit.signal().is_some() {
            // The usual end needs no message, and the files keep the last report.
            return CommandResult { stdout: String::new(), stderr: String::new(), files: Vec::new(), ..result };
        }
        if !result.repeats || result.files.iter().any(|(file, text)| streams::write_file(file, text).is_err()) {
            return result;
        }
        if last.as_ref() != Some(&result.stdout) && streams::write_to_reader(&entry(&result, last.is_none())).is_err() {
            return result;
        }
        last = Some(result.stdout);
        sleep(PAUSE);
    }
}

/// Other formats contain their time.
fn entry(CommandResult { stdout, format, .. }: &CommandResult, is_first: bool) -> String {
    if *format != Format::Human || stdout.is_empty() {
        return stdout.clone();
    }
    let time = time(Timestamp::now()).replace('T', " ");
    format!("{}{} UTC\n{stdout}", if is_first { "" } else { "\n" }, time.split('.').next().unwrap_or_default())
}
