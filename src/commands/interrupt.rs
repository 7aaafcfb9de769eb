//! Handles SIGHUP, SIGINT and SIGTERM during a probe, so that a last document can be written.
//! At other times they end the process. Signals that were ignored at startup, as with `nohup`, stay ignored.

use std::future::pending;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, LazyLock};
use std::{fs, io};

use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};
use signal_hook::flag;
use tokio::signal::unix::{Signal, SignalKind, signal};

use crate::report::exit::{self, Exit};

/// Signals that weren't ignored at startup.
static OURS: LazyLock<Vec<i32>> = LazyLock::new(|| {
    // One bit per signal, starting with signal 1 (proc(5)). Without this file, no signal counts as ignored.
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let ignored = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    let ignored = ignored
        .and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok())
        .unwrap_or_default();
    [SIGHUP, SIGINT, SIGTERM]
        .into_iter()
        .filter(|signal| ignored >> (signal - 1) & 1 == 0)
        .collect()
});

/// True while no probe handles signals. Signals must then end the process, even if it blocks on a slow reader.
/// tokio permanently replaces the default action of a signal, so the default action is emulated.
static DEFAULT_ACTION: LazyLock<Arc<AtomicBool>> = LazyLock::new(|| {
    let is_enabled = Arc::new(AtomicBool::new(true));
    for signal in OURS.iter().copied() {
        // If this fails, tokio can't register a handler either, and the default action remains.
        let _ = if is_pid_1() {
            flag::register_conditional_shutdown(signal, 128 + signal, Arc::clone(&is_enabled))
        } else {
            flag::register_conditional_default(signal, Arc::clone(&is_enabled))
        };
    }
    is_enabled
});

/// Whether this process has PID 1, as in a container, where the kernel ignores the default action of signals.
/// Emulating that action would abort the process with another exit code, so PID 1 exits normally.
pub fn is_pid_1() -> bool {
    std::process::id() == 1
}

/// The error is the exit code of the signal that arrived before `work` finished.
pub async fn until_signal<T>(work: impl Future<Output = T>) -> Result<T, &'static Exit> {
    let (Ok(mut hang_up), Ok(mut interrupt), Ok(mut terminate)) = (
        register_signal(SIGHUP),
        register_signal(SIGINT),
        register_signal(SIGTERM),
    ) else {
        return Ok(work.await);
    };
    DEFAULT_ACTION.store(false, Ordering::SeqCst);
    let result = tokio::select! {
        output = work => Ok(output),
        () = next(&mut hang_up) => Err(&exit::HUNG_UP),
        () = next(&mut interrupt) => Err(&exit::INTERRUPTED),
        () = next(&mut terminate) => Err(&exit::TERMINATED),
    };
    DEFAULT_ACTION.store(true, Ordering::SeqCst);
    result
}

/// Returns None if the signal is ignored.
fn register_signal(number: i32) -> io::Result<Option<Signal>> {
    OURS.contains(&number)
        .then(|| signal(SignalKind::from_raw(number)))
        .transpose()
}

/// Never returns if the signal is ignored.
async fn next(signal: &mut Option<Signal>) {
    match signal {
        Some(signal) => _ = signal.recv().await,
        None => pending().await,
    }
}
