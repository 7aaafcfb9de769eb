//! Runs the asynchronous part of a command until it finishes or a signal arrives.

use crate::cli::config::CliError;
use crate::commands::internal;
use crate::commands::interrupt::until_signal;
use crate::probe::open_files;
use crate::report::exit::{self, Exit};

/// Limits concurrent DNS lookups, which can take seconds each, and password hashing.
const BLOCKING_THREADS_MAX: usize = 64;

pub(super) fn with_runtime<T>(work: impl Future<Output = T>) -> Result<T, CliError> {
    block_on(work)?.map_err(interrupted_error)
}

/// Like [`with_runtime`], but returns a signal as the inner error. `wait` still reports its last result then.
pub(super) fn block_on<T>(work: impl Future<Output = T>) -> Result<Result<T, &'static Exit>, CliError> {
    open_files::require_room().map_err(|_| {
        let message = "this process may open too few files. Raise the limit with ulimit -n, or LimitNOFILE in systemd";
        CliError::new(&exit::UNKNOWN, message.to_owned())
    })?;
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .max_blocking_threads(BLOCKING_THREADS_MAX)
        .build();
    let runtime = runtime.map_err(|error| internal(format!("can't start the event loop: {error}")))?;
    let result = runtime.block_on(until_signal(work));
    // A pending DNS lookup must not delay the result, because `--timeout` applies to the whole command.
    runtime.shutdown_background();
    Ok(result)
}

pub(super) fn interrupted_error(exit: &'static Exit) -> CliError {
    CliError::new(exit, format!("{} before the first result", exit.name))
}
