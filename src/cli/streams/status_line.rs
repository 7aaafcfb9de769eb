//! A line at the bottom of the terminal that is redrawn in place.

use std::io::{self, IsTerminal};
use std::os::fd::AsFd;
use std::panic;
use std::sync::Once;

use terminal_size::terminal_size_of;

use crate::cli::streams::{is_dumb, write_stderr};

const RETURN: &str = "\r";
/// Erases from the cursor to the end of the line.
const ERASE: &str = "\u{1b}[K";
/// Used if the terminal doesn't report its size.
const COLUMNS: u16 = 80;

#[derive(Debug, Default)]
pub(crate) struct StatusLine {
    line: String,
}

impl StatusLine {
    /// Returns the text that redraws the line, or an empty string if the line is unchanged.
    pub(crate) fn update(&mut self, line: &str) -> String {
        if line == self.line {
            return String::new();
        }
        line.clone_into(&mut self.line);
        // Overwriting the line before erasing the rest avoids flicker.
        format!("{RETURN}{line}{ERASE}")
    }
}

/// Maximum length of the line, or None if standard error isn't a terminal that can erase text.
/// The last column stays free, because some terminals wrap the line when that column is written.
pub(crate) fn max_width() -> Option<usize> {
    if is_dumb() {
        return None;
    }
    width(&io::stderr()).map(|columns| columns.saturating_sub(1))
}

/// The number of columns, or None if the stream isn't a terminal.
pub(crate) fn width(stream: &(impl IsTerminal + AsFd)) -> Option<usize> {
    let columns = || terminal_size_of(stream).map_or(COLUMNS, |(width, _)| width.0);
    stream.is_terminal().then(|| columns().into())
}

/// Erases the status line before a panic message is printed.
pub(crate) fn install_panic_hook() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        let previous_hook = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            if max_width().is_some() {
                write_stderr(&format!("{RETURN}{ERASE}"));
            }
            previous_hook(info);
        }));
    });
}
