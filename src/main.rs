//! Runs the command line, writes its output, and exits with its exit code or signal.

#![deny(clippy::unwrap_used, clippy::expect_used, clippy::panic, clippy::indexing_slicing)]

use std::process::ExitCode;

use kraft_check::cli::{check_kraft, streams};
use kraft_check::commands::invoke::invoke;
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
    interrupt::install();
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
    streams::write_stderr(&outcome.stderr);
    let written_files = outcome
        .files
        .iter()
        .map(|(file, text)| streams::write_file(file, text))
        .fold(Ok(()), Result::and);
    let exit = match streams.finish().and(streams::write(&outcome.stdout)).and(written_files) {
        Ok(()) => outcome.exit,
        Err(error) => {
            streams::write_stderr(&format!("kraft-check: can't write the output: {error}\n"));
            // A closed terminal sends SIGHUP, and then can't show the report.
            if outcome.exit.signal().is_some() {
                outcome.exit
            } else {
                &exit::OUTPUT
            }
        }
    };
    if exit.signal().is_some() {
        interrupt::end_by_signal(exit);
    }
    ExitCode::from(outcome.code(exit))
}
