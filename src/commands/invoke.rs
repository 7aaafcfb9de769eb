//! Runs a command line and returns its output.
//! Only events of `wait` are written immediately, so tests can run whole commands in process.

pub mod wait_reporter;

use std::ffi::OsString;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;

use clap::ColorChoice;

use crate::cli::config::file::ConfigCache;
use crate::cli::config::layers::{load, output_args_fallback};
use crate::cli::config::{self, CliError};
use crate::cli::output_flag::{Output, OutputArgs};
use crate::cli::streams::{LiveOutput, Terminal};
use crate::cli::usage::Usage;
use crate::cli::{Cli, Command, EarlyExit};
use crate::commands::invoke::wait_reporter::WaitReporter;
use crate::commands::{CommandOutput, RunResult, fleet};
use crate::questions::wait::event::Listener;
use crate::render::{Document, Format, NO_VERDICT, ONE_DOCUMENT, Style, render};
use crate::report::exit::{self, Exit};
use crate::report::settings::Settings;

#[derive(Debug)]
pub struct CommandResult {
    pub exit: &'static Exit,
    /// Format of standard output, which affects the exit code.
    pub format: Format,
    /// The text for standard output. It is empty with `--quiet`.
    pub stdout: String,
    /// An error in human format.
    pub stderr: String,
    pub files: Vec<(PathBuf, String)>,
    /// Whether this is a report of `--watch`, so that another one follows.
    pub repeats: bool,
    /// How the result was printed. `None` for the help.
    printing: Option<Printing>,
}

/// What decides how a result is printed.
#[derive(Debug)]
struct Printing {
    output: OutputArgs,
    /// The command without its flags.
    words: Vec<String>,
    flags: Vec<String>,
    /// They precede the document in jsonl files.
    events: String,
    terminal: Terminal,
}

impl Printing {
    /// For an error that occurs before the settings are known.
    fn from_command_line(args: &[OsString], terminal: Terminal) -> Self {
        Self {
            output: output_args_fallback(args),
            words: Vec::new(),
            flags: Vec::new(),
            events: String::new(),
            terminal,
        }
    }
}

impl CommandResult {
    fn help(exit: &'static Exit, stdout: String, stderr: String) -> Self {
        Self {
            exit,
            format: Format::Human,
            stdout,
            stderr,
            files: Vec::new(),
            repeats: false,
            printing: None,
        }
    }

    /// An error in the formats that the command line requests.
    pub fn error(error: CliError, args: &[OsString], terminal: Terminal) -> Self {
        outcome(Err(error), Printing::from_command_line(args, terminal), false)
    }

    /// The error in the same formats, so that no document has another exit code than the process. A person still gets
    /// the answer.
    #[must_use]
    pub fn replaced_by(self, error: CliError) -> Self {
        match self.printing {
            Some(printing) if self.format == Format::Human => Self {
                stdout: self.stdout,
                ..outcome(Err(error), printing, false)
            },
            Some(printing) => outcome(Err(error), printing, false),
            None => Self::help(error.exit, String::new(), error.human(Style::default())),
        }
    }

    /// The result without any output.
    pub(crate) fn silenced(self) -> Self {
        Self {
            format: self.format,
            ..Self::help(self.exit, String::new(), String::new())
        }
    }

    pub fn code(&self, exit: &Exit) -> u8 {
        self.format.exit_code(exit)
    }
}

/// The last argument receives the output of a running `wait`.
pub fn invoke(args: &[OsString], terminal: Terminal, live_output: &mut dyn LiveOutput) -> CommandResult {
    invoke_with(args, terminal, live_output, crate::commands::run)
}

/// Like [`invoke`], but tests can replace the implementation of the commands.
pub fn invoke_with(
    args: &[OsString],
    terminal: Terminal,
    live_output: &mut dyn LiveOutput,
    run: impl FnOnce(&Command, Settings, &mut dyn Listener) -> RunResult,
) -> CommandResult {
    let error_outcome = |error| CommandResult::error(error, args, terminal);
    let file = ConfigCache::new();
    let attempt = || match load(args, None, &file) {
        Ok((Cli { command, output, .. }, settings)) => {
            let mut reporter = WaitReporter::new(live_output, &output, command.words());
            let settings = settings.and_then(|settings| refuse_formats(&command, &output).map(|()| settings));
            let flags = settings.as_ref().map_or_else(|_| Vec::new(), Settings::typed_args);
            let result = settings.and_then(|settings| match settings.clusters.as_slice() {
                [] => run(&command, settings, &mut reporter),
                _ if output.output.iter().any(|it| it.format == Format::Next) => {
                    Err(Usage::invalid("output", "next needs a single cluster").into())
                }
                _ => fleet::check(args, &command, &settings, &file),
            });
            let result = result.and_then(|command_output| refuse_without_verdict(command_output, &output));
            let repeats = result.is_ok() && command.watches();
            let events = reporter.buffer.take().unwrap_or_default();
            drop(reporter);
            let printing = Printing {
                events,
                output,
                words: command.words(),
                flags,
                terminal,
            };
            outcome(result, printing, repeats)
        }
        Err(EarlyExit::Asked(stdout)) => CommandResult::help(&exit::COMPLETE, stdout, String::new()),
        Err(EarlyExit::NoCommand(stderr)) => CommandResult::help(&exit::USAGE, String::new(), stderr),
        Err(EarlyExit::Error(error)) => error_outcome(error),
    };
    catch_unwind(AssertUnwindSafe(attempt)).unwrap_or_else(|_| {
        let message = "a bug in kraft-check. Please report it";
        error_outcome(CliError::new(&exit::INTERNAL, message.to_owned()))
    })
}

/// Rejects output formats that don't fit the command. Only `wait` has events, and only Nagios has a state.
fn refuse_formats(command: &Command, output: &OutputArgs) -> Result<(), CliError> {
    let formats = || output.output.iter().map(|output| output.format);
    if formats().any(Format::has_events) && !matches!(command, Command::Wait(_)) {
        return Err(config::usage_error(ONE_DOCUMENT.to_owned()));
    }
    let needs_state = matches!(command, Command::Status(args) if args.outages_only);
    if needs_state && !formats().any(|format| format == Format::Nagios) {
        return Err(config::usage_error("--outages-only needs -o nagios".to_owned()));
    }
    Ok(())
}

/// Monitoring needs a verdict, which not every command has.
fn refuse_without_verdict(command_output: CommandOutput, output: &OutputArgs) -> RunResult {
    let needs_verdict = |output: &Output| matches!(output.format, Format::Nagios | Format::Prometheus);
    if command_output.document.has_verdict() || !output.output.iter().any(needs_verdict) {
        return Ok(command_output);
    }
    Err(config::usage_error(NO_VERDICT.to_owned()))
}

/// Renders the result in every requested format.
fn outcome(result: RunResult, printing: Printing, repeats: bool) -> CommandResult {
    let Printing {
        output,
        words,
        flags,
        events,
        terminal,
    } = &printing;
    let is_error = result.is_err();
    let CommandOutput { document, mut files } = result.unwrap_or_else(CommandOutput::from);
    let document = &*document;
    let with_flags = [words.as_slice(), flags].concat();
    let command = |format| {
        if format == Format::Markdown {
            &with_flags[..]
        } else {
            words
        }
    };
    let plain = output.style();
    let mut format = Format::Human;
    for Output {
        format: requested,
        file,
    } in &output.output
    {
        let Some(file) = file else {
            format = *requested;
            continue;
        };
        let events = if requested.has_events() { events } else { "" };
        let text = format!("{events}{}", render(document, *requested, plain, command(*requested)));
        // Metrics aren't replaced after an error. The alert for stale metrics reports it.
        if !text.is_empty() || *requested == Format::Next {
            files.push((file.clone(), text));
        }
    }
    // Errors in other formats are written to standard error as text.
    let has_errors = matches!(format, Format::Json | Format::Jsonl | Format::Nagios | Format::Lines);
    let (stdout, stderr) = if is_error && (output.quiet || !has_errors) {
        (String::new(), document.human(plain))
    } else if output.quiet {
        (String::new(), String::new())
    } else {
        let coloured = output.color == ColorChoice::Always || output.color == ColorChoice::Auto && terminal.coloured;
        let is_human = format == Format::Human;
        let one_line = repeats && is_human && !plain.findings;
        let style = Style {
            coloured: coloured && is_human,
            one_line,
            width: terminal.width,
            ..plain
        };
        let text = render(document, format, style, command(format));
        // A program reads these lines, and a person reads why there are none.
        let reason = if matches!(format, Format::Next | Format::ZookeeperShell) && text.is_empty() {
            document.human(plain)
        } else {
            String::new()
        };
        (text, reason)
    };
    CommandResult {
        exit: format.exit(document),
        format,
        stdout,
        stderr,
        files,
        repeats,
        printing: Some(printing),
    }
}
