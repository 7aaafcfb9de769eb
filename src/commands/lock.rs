//! Takes the locks of `roll.sh`, because macOS has no `flock` program.
//!
//! The lock belongs to the open file on standard input. So it lasts until the shell and its children have closed that
//! file, and it excludes a loop that has called `flock`.

use std::io;
use std::process::ExitCode;

use rustix::fs::{FlockOperation, flock};
use rustix::io::Errno;

use crate::cli::streams;
use crate::report::exit;

/// The only argument of such a call. It isn't part of the command line for users.
pub const FLAG: &str = "--lock-stdin";

/// "Not yet" means that another process has the lock.
pub fn lock_stdin() -> ExitCode {
    let exit = match flock(io::stdin(), FlockOperation::NonBlockingLockExclusive) {
        Ok(()) => &exit::COMPLETE,
        Err(Errno::WOULDBLOCK) => &exit::NOT_YET,
        Err(error) => {
            streams::write_stderr(&format!("kraft-check: can't lock the file: {error}\n"));
            &exit::OUTPUT
        }
    };
    ExitCode::from(exit.code)
}
