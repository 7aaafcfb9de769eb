//! Runs `--watch`: repeats the command, and prints a line whenever its report changes.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock, Mutex, PoisonError};
use std::thread::sleep;
use std::time::Duration;

use crate::cli::streams;
use crate::commands::invoke::CommandResult;
use crate::probe::Address;
use crate::probe::history::History;
use crate::probe::snapshot::{Endpoint, Snapshot, Timestamp};
use crate::questions::wait::former_brokers::{FormerBrokers, is_cut_off};
use crate::render::Format;
use crate::report::text::time;

/// The pause between two reports. It is as long as that of `wait` in a large cluster, because each report reads all
/// topics.
const PAUSE: Duration = Duration::from_secs(5);

/// Each round reads the settings again and opens new connections, but must not repeat what did harm in an earlier one.
pub(crate) fn history() -> Arc<History> {
    static HISTORY: LazyLock<Arc<History>> = LazyLock::new(Arc::default);
    Arc::clone(&HISTORY)
}

/// Remembers the brokers that respond. Returns their addresses for another probe if none in `-b` responds now.
pub(crate) fn other_brokers(configured: &[Address], snapshot: &Snapshot) -> Option<Vec<Address>> {
    // One command can watch several clusters.
    static BROKERS: Mutex<BTreeMap<Vec<Endpoint>, FormerBrokers>> = Mutex::new(BTreeMap::new());
    let mut clusters = BROKERS.lock().unwrap_or_else(PoisonError::into_inner);
    let brokers = clusters
        .entry(configured.iter().map(|address| address.endpoint.clone()).collect())
        .or_default();
    if is_cut_off(snapshot) {
        return brokers.add_missing(configured, snapshot);
    }
    // A watch can outlast the removal of a broker.
    *brokers = FormerBrokers::default();
    brokers.remember(snapshot);
    None
}

/// Returns the first result that isn't a report of `--watch`, or that can't be written.
pub fn repeat(mut invoke: impl FnMut() -> CommandResult) -> CommandResult {
    let mut last: Option<String> = None;
    loop {
        let result = invoke();
        if last.is_some() && result.exit.signal().is_some() {
            // The usual end needs no message, and the files keep the last report.
            return result.silenced();
        }
        if !result.repeats
            || result
                .files
                .iter()
                .any(|(file, text)| streams::write_file(file, text).is_err())
        {
            return result;
        }
        if last.as_ref() != Some(&result.stdout) && streams::write_to_reader(&entry(&result)).is_err() {
            return result;
        }
        last = Some(result.stdout);
        sleep(PAUSE);
    }
}

/// Puts the time before a report in human format. Other formats already contain their time.
fn entry(CommandResult { stdout, format, .. }: &CommandResult) -> String {
    if *format != Format::Human || stdout.is_empty() {
        return stdout.clone();
    }
    let time = time(Timestamp::now()).replace('T', " ");
    format!("{} UTC  {stdout}", time.split('.').next().unwrap_or_default())
}
