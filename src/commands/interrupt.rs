//! Handles SIGHUP, SIGINT and SIGTERM during a probe, so that a last document can be written.
//! At other times they end the process. Signals that were ignored at startup, as with `nohup`, stay ignored.
//!
//! The event loop only sees a signal while the probe waits. If the probe computes or blocks for longer than `GRACE`, a
//! watchdog thread ends the process without that document. The same thread ends a read that outlasts `--timeout`.

use std::io::Read;
use std::os::unix::net::UnixStream;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, LazyLock};
use std::time::Duration;
use std::{fs, io, thread};

use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};
use signal_hook::{flag, low_level};
use tokio::sync::Notify;

use crate::cli::config::CliError;
use crate::kafka::files;
use crate::report::exit::{self, Exit};

/// How long a probe may take to react to a signal.
const GRACE: Duration = Duration::from_secs(3);

/// How often the watchdog looks for a read that hangs.
const WATCH_INTERVAL: Duration = Duration::from_millis(250);

/// The number of the latest signal, or 0.
static RECEIVED: LazyLock<Arc<AtomicUsize>> = LazyLock::new(Arc::default);

/// The watchdog passes a signal on to the probes.
static SIGNALED: Notify = Notify::const_new();

/// The number of probes that handle signals. A command for several clusters has one for each.
static PROBES: AtomicUsize = AtomicUsize::new(0);

/// While no probe runs, a signal ends the process at once, even if it blocks on a slow reader.
static IS_IDLE: LazyLock<Arc<AtomicBool>> = LazyLock::new(|| Arc::new(AtomicBool::new(true)));

/// Makes a signal end the process at any later time, also as PID 1. `give_up` ends the process with an error.
/// After an error, the other signals keep their default action.
pub fn install(give_up: fn(CliError) -> !) -> io::Result<()> {
    let (receiver, sender) = UnixStream::pair()?;
    receiver.set_read_timeout(Some(WATCH_INTERVAL))?;
    // If all signals are ignored, no handler keeps a sender open, and every read would return at once.
    let channel = (receiver, sender.try_clone()?);
    thread::Builder::new().spawn(move || {
        let (receiver, _sender) = channel;
        watch(receiver, give_up)
    })?;
    let ignored = ignored_signals();
    for signal in [SIGHUP, SIGINT, SIGTERM]
        .into_iter()
        .filter(|signal| ignored >> (signal - 1) & 1 == 0)
    {
        flag::register_usize(signal, Arc::clone(&RECEIVED), signal.unsigned_abs() as usize)?;
        low_level::pipe::register(signal, sender.try_clone()?)?;
        if is_pid_1() {
            flag::register_conditional_shutdown(signal, 128 + signal, Arc::clone(&IS_IDLE))?;
        } else {
            flag::register_conditional_default(signal, Arc::clone(&IS_IDLE))?;
        }
    }
    Ok(())
}

/// One bit per signal, starting with signal 1 (proc(5)).
fn ignored_signals() -> u64 {
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    mask.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok())
        .unwrap_or(0)
}

fn watch(mut signals: UnixStream, give_up: fn(CliError) -> !) -> ! {
    loop {
        if signals.read_exact(&mut [0]).is_ok() {
            SIGNALED.notify_waiters();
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
    let signaled = SIGNALED.notified();
    PROBES.fetch_add(1, Ordering::SeqCst);
    IS_IDLE.store(false, Ordering::SeqCst);
    let output = tokio::select! {
        output = work => Ok(output),
        () = signaled => Err(&exit::INTERRUPTED),
    };
    IS_IDLE.store(PROBES.fetch_sub(1, Ordering::SeqCst) == 1, Ordering::SeqCst);
    // This also finds a signal that arrives after the work has waited for the last time.
    received().map_or(output, Err)
}
