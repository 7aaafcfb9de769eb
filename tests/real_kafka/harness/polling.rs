//! Repeats an attempt until it succeeds or the time is up.

use std::thread::sleep;
use std::time::{Duration, Instant};

const PAUSE: Duration = Duration::from_millis(300);

/// Panics with the last error after the limit.
#[track_caller]
pub(crate) fn eventually<T>(limit: Duration, attempt: impl FnMut() -> Result<T, String>) -> T {
    match within(limit, attempt) {
        Ok(result) => result,
        Err(reason) => panic!("timed out after {limit:?}: {reason}"),
    }
}

/// Returns the last error after the limit.
pub(crate) fn within<T, E>(limit: Duration, attempt: impl FnMut() -> Result<T, E>) -> Result<T, E> {
    poll(limit, PAUSE, attempt)
}

/// Like [`within`], for a caller that must notice the success sooner.
pub(crate) fn poll<T, E>(limit: Duration, pause: Duration, mut attempt: impl FnMut() -> Result<T, E>) -> Result<T, E> {
    let deadline = Instant::now() + limit;
    loop {
        let result = attempt();
        if result.is_ok() || Instant::now() > deadline {
            return result;
        }
        sleep(pause);
    }
}

/// The result of an attempt that only has a condition.
pub(crate) fn require(holds: bool, reason: impl FnOnce() -> String) -> Result<(), String> {
    if holds { Ok(()) } else { Err(reason()) }
}
