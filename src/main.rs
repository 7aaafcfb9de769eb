//! Runs the command line, writes its output, and exits with its exit code or signal.

#![deny(clippy::unwrap_used, clippy::expect_used, clippy::panic, clippy::indexing_slicing)]

use std::io;
use std::process::{self, ExitCode};

use kraft_check::cli::config::CliError;
use kraft_check::cli::{check_kraft, streams};
use kraft_check::commands::invoke::{CommandResult, invoke};
use kraft_check::commands::{interrupt, lock, watch};
use kraft_check::report::exit;

/// The allocator of musl returns memory to the kernel after each response, and asks for it again for the next one.
#[cfg(target_env = "musl")]
#[global_allocator]
static ALLOCATOR: dlmalloc::GlobalDlmalloc = dlmalloc::GlobalDlmalloc;

fn main() -> ExitCode {
    if std::env::args_os().skip(1).eq([lock::FLAG]) {
        return lock::lock_stdin();
    }
    // Without its handlers, a signal still ends the process.
    let _ = interrupt::install(give_up);
    let args = match check_kraft::translate(std::env::args_os().collect()) {
        Ok(args) => args,
        Err(text) => {
            // Monitoring must not take this for a result.
            let _ = streams::write(&text);
            return ExitCode::from(exit::UNKNOWN.code);
        }
    };
    let mut streams = streams::Streams::default();
    let outcome = watch::repeat(|| invoke(&args, streams::Terminal::of_stdout(), &mut streams));
    let written = streams.finish().and_then(|()| write(&outcome));
    let outcome = match written {
        Ok(()) => outcome,
        // A closed terminal sends SIGHUP, and then can't show the report.
        Err(_) if outcome.exit.signal().is_some() => outcome,
        Err(error) => report_failed_write(outcome, &error),
    };
    if outcome.exit.signal().is_some() {
        interrupt::end_by_signal(outcome.exit);
    }
    ExitCode::from(outcome.code(outcome.exit))
}

/// Standard output comes last, so that it only has the answer if all files have it.
fn write(outcome: &CommandResult) -> io::Result<()> {
    streams::write_stderr(&outcome.stderr);
    for (file, text) in &outcome.files {
        streams::write_file(file, text)?;
    }
    streams::write(&outcome.stdout)
}

/// Writes the error wherever that is possible.
fn report_failed_write(outcome: CommandResult, error: &io::Error) -> CommandResult {
    let error = CliError::new(&exit::OUTPUT, format!("can't write the output: {error}"));
    streams::write_stderr(&format!("kraft-check: {}\n", error.message));
    let failure = outcome.replaced_by(error);
    // A pipe or a device has either failed, or already has a document.
    for (file, text) in failure
        .files
        .iter()
        .filter(|(file, _)| file.is_file() || !file.exists())
    {
        let _ = streams::write_file(file, text);
    }
    let _ = streams::write(&failure.stdout);
    failure
}

/// Ends the process while another thread is blocked.
fn give_up(error: CliError) -> ! {
    let args = check_kraft::translate(std::env::args_os().collect()).unwrap_or_default();
    let outcome = CommandResult::error(error, &args, streams::Terminal::of_stdout());
    let _ = write(&outcome);
    process::exit(outcome.code(outcome.exit).into())
}
