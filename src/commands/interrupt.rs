//! Handles SIGHUP, SIGINT and SIGTERM during a probe, so that a last document can be written.
//! At other times they end the process. Signals that were ignored at startup, as with `nohup`, stay ignored.
//!
//! The event loop only sees a signal while the probe waits. If the probe computes or blocks for longer than `GRACE`, a
//! watchdog thread ends the process without that document. The same thread ends a read that outlasts `--timeout`.

use std::future::pending;
use std::io::Read;
use std::os::unix::net::UnixStream;
use std::process::Command;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, LazyLock};
use std::time::Duration;
use std::{fs, io, thread};

use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};
use signal_hook::{flag, low_level};
use tokio::signal::unix::{Signal, SignalKind, signal};

use crate::cli::config::CliError;
use crate::kafka::files;
use crate::report::exit::{self, Exit};

/// How long a probe may take to react to a signal.
const GRACE: Duration = Duration::from_secs(3);

/// How often the watchdog looks for a read that hangs.
const WATCH_INTERVAL: Duration = Duration::from_millis(250);

/// The number of the latest signal, or 0.
static RECEIVED: LazyLock<Arc<AtomicUsize>> = LazyLock::new(Arc::default);

/// The number of probes that handle signals. A command for several clusters has one for each.
static PROBES: AtomicUsize = AtomicUsize::new(0);

/// Signals that weren't ignored at startup.
static OURS: LazyLock<Vec<i32>> = LazyLock::new(|| {
    // One bit per signal, starting with signal 1 (proc(5)).
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    let mask = mask.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok());
    let is_ignored = |signal: i32| mask.map_or_else(|| shell_survives(signal), |mask| mask >> (signal - 1) & 1 == 1);
    [SIGHUP, SIGINT, SIGTERM]
        .into_iter()
        .filter(|signal| !is_ignored(*signal))
        .collect()
});

/// For a system without `/proc`, such as macOS. A child inherits the ignored signals, and `sigaction` needs unsafe code.
fn shell_survives(signal: i32) -> bool {
    let mut shell = Command::new("/bin/sh");
    shell.args(["-c", &format!("kill -{signal} $$")]);
    shell.output().is_ok_and(|output| output.status.success())
}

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

/// Makes a signal end the process at any later time, also as PID 1. `give_up` ends the process with an error.
pub fn install(give_up: fn(CliError) -> !) {
    LazyLock::force(&DEFAULT_ACTION);
    // Without the watchdog, a signal still takes effect when the probe next waits.
    let _ = start_watchdog(give_up);
}

fn start_watchdog(give_up: fn(CliError) -> !) -> io::Result<()> {
    let (mut receiver, sender) = UnixStream::pair()?;
    for signal in OURS.iter().copied() {
        flag::register_usize(signal, Arc::clone(&RECEIVED), signal.unsigned_abs() as usize)?;
        low_level::pipe::register(signal, sender.try_clone()?)?;
    }
    receiver.set_read_timeout(Some(WATCH_INTERVAL))?;
    thread::Builder::new().spawn(move || {
        // If all signals are ignored, no handler keeps the sender open, and every read would return at once.
        let _sender = sender;
        loop {
            if receiver.read_exact(&mut [0]).is_ok() {
                thread::sleep(GRACE);
                if let Some(exit) = received()
                    && PROBES.load(Ordering::SeqCst) > 0
                {
                    end_by_signal(exit);
                }
            } else if let Some(what) = files::overdue_access() {
                let message = format!("reading {what} didn't end within --timeout. Check its pipe, disk or mount");
                give_up(CliError::new(&exit::UNKNOWN, message));
            }
        }
    })?;
    Ok(())
}

/// The exit code of the latest signal.
fn received() -> Option<&'static Exit> {
    let number = i32::try_from(RECEIVED.load(Ordering::SeqCst)).ok()?;
    [&exit::HUNG_UP, &exit::INTERRUPTED, &exit::TERMINATED]
        .into_iter()
        .find(|exit| exit.signal() == Some(number))
}

/// Ends the process by the signal of this exit code, so that a shell also stops its script.
pub fn end_by_signal(exit: &Exit) -> ! {
    if let Some(signal) = exit.signal()
        && !is_pid_1()
    {
        // If this returns, the exit code below still reports the signal.
        let _ = low_level::emulate_default_handler(signal);
    }
    std::process::exit(exit.code.into())
}

/// Whether this process has PID 1, as in a container, where the kernel ignores the default action of signals.
/// Emulating that action would abort the process with another exit code, so PID 1 exits normally.
fn is_pid_1() -> bool {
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
    PROBES.fetch_add(1, Ordering::SeqCst);
    DEFAULT_ACTION.store(false, Ordering::SeqCst);
    let result = tokio::select! {
        output = work => Ok(output),
        () = next(&mut hang_up) => Err(&exit::HUNG_UP),
        () = next(&mut interrupt) => Err(&exit::INTERRUPTED),
        () = next(&mut terminate) => Err(&exit::TERMINATED),
    };
    DEFAULT_ACTION.store(true, Ordering::SeqCst);
    PROBES.fetch_sub(1, Ordering::SeqCst);
    // The event loop misses a signal that arrives after the work has waited for the last time.
    received().map_or(result, Err)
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
        Some(signal) => {
            signal.recv().await;
        }
        None => pending().await,
    }
}
