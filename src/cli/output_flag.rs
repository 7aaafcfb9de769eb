//! Parses `-o FORMAT[=FILE]`, even if clap rejects the rest of the command line.

use clap::ArgAction;
use clap::Args;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::str::FromStr;

use clap::{ColorChoice, ValueEnum};

use crate::cli::help::OUTPUT;
use crate::cli::values::{InvalidValue, one_of};
use crate::render::{Format, Style};

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Output {
    pub format: Format,
    /// None means standard output.
    pub file: Option<PathBuf>,
}

impl FromStr for Output {
    type Err = InvalidValue;

    fn from_str(text: &str) -> Result<Self, InvalidValue> {
        let (format_name, file) = text
            .split_once('=')
            .map_or((text, None), |(format_name, file)| (format_name, Some(file)));
        let format = Format::from_str(format_name, false).map_err(|_| {
            let names = Format::value_variants().iter().filter_map(ValueEnum::to_possible_value);
            let names = names
                .map(|name| name.get_name().to_owned())
                .collect::<Vec<_>>()
                .join(", ");
            InvalidValue(format!("unknown format '{format_name}'. Use one of {names}"))
        })?;
        if file == Some("") {
            return Err(InvalidValue(format!("'{text}' has no file name")));
        }
        Ok(Self {
            format,
            file: file.map(PathBuf::from),
        })
    }
}

/// clap drops global flags before the subcommand if the same flag also follows it, so `args` is parsed again.
/// `snapshot` is the file of `--snapshot`.
pub(crate) fn output_args(args: &[OsString], snapshot: Option<&Path>) -> Result<Vec<Output>, String> {
    let mut outputs: Vec<Output> = Vec::new();
    for output in output_values(args).filter_map(|text| text.parse::<Output>().ok()) {
        let is_snapshot = snapshot.is_some() && output.file.as_deref() == snapshot;
        if is_snapshot || outputs.iter().any(|other| other.file == output.file) {
            return Err(match output.file {
                None => "standard output can have one format. Write others to files, as in -o json=FILE".to_owned(),
                Some(file) => format!("two outputs have the same file, {}", file.display()),
            });
        }
        outputs.push(output);
    }
    Ok(outputs)
}

/// Returns the output flags of a command line that clap rejects. The first format for each destination is used.
pub fn parse_output_args_leniently(args: &[OsString]) -> OutputArgs {
    let mut output: Vec<Output> = Vec::new();
    for parsed in output_values(args).filter_map(|text| text.parse::<Output>().ok()) {
        if output.iter().all(|other| other.file != parsed.file) {
            output.push(parsed);
        }
    }
    let quiet =
        words(args).any(|arg| arg == "--quiet" || switches(arg).is_some_and(|(before, _)| before.contains('q')));
    OutputArgs {
        output,
        findings: false,
        quiet,
        verbose: 0,
        color: ColorChoice::Auto,
    }
}

/// Finds the values of `-o` in all forms that clap accepts, such as `-o json`, `-ojson` and `-qvo=json`.
fn output_values(args: &[OsString]) -> impl Iterator<Item = &str> {
    let mut args = words(args).peekable();
    std::iter::from_fn(move || {
        loop {
            let arg = args.next()?;
            let joined = match (arg, arg.strip_prefix("--output="), switches(arg)) {
                ("--output", ..) => Some(""),
                (_, Some(value), _) => Some(value),
                (_, _, Some((_, rest))) => rest
                    .strip_prefix('o')
                    .map(|rest| rest.strip_prefix('=').unwrap_or(rest)),
                _ => None,
            };
            match joined {
                None => {}
                Some("") => {
                    if let Some(value) = args.next_if(|next| !next.starts_with('-')) {
                        return Some(value);
                    }
                }
                Some(value) => return Some(value),
            }
        }
    })
}

fn words(args: &[OsString]) -> impl Iterator<Item = &str> {
    args.iter()
        .skip(1)
        .map(|arg| arg.to_str().unwrap_or_default())
        .take_while(|arg| *arg != "--")
}

/// Splits combined short flags. For example, `-qvo=json` becomes `qv` and `o=json`.
fn switches(arg: &str) -> Option<(&str, &str)> {
    let letters = arg.strip_prefix('-').filter(|letters| !letters.starts_with('-'))?;
    let rest = letters.trim_start_matches(['q', 'v']);
    Some((letters.strip_suffix(rest).unwrap_or_default(), rest))
}

#[derive(Debug, Args)]
pub struct OutputArgs {
    #[arg(
        short, long, global = true, value_name = "FORMAT[=FILE]", help_heading = OUTPUT, value_parser = str::parse::<Output>,
        help = output_help(), long_help = output_help() + "\n\nA wait also supports jsonl, which prints each event when it \
        happens. FORMAT=FILE writes to a file. Can be repeated."
    )]
    pub output: Vec<Output>,
    /// List every check with its evidence
    #[arg(long, global = true, help_heading = OUTPUT, hide_short_help = true, hide = true)]
    pub findings: bool,
    /// Print only errors. The exit code is the result
    #[arg(short, long, global = true, help_heading = OUTPUT, hide_short_help = true, conflicts_with = "verbose")]
    pub quiet: bool,
    /// List the table of a stage, the checks and the response times. -vv adds each node, skipped checks and ignored client properties
    #[arg(short, long, global = true, help_heading = OUTPUT, hide_short_help = true, action = ArgAction::Count)]
    pub verbose: u8,
    /// When to use colors. With auto, only on a terminal, and not if `NO_COLOR` is set
    #[arg(long, global = true, value_name = "WHEN", help_heading = OUTPUT, hide_short_help = true, default_value = "auto")]
    pub color: ColorChoice,
}

impl OutputArgs {
    /// Returns the style for files and pipes, which has no colors and no wrapping.
    pub fn style(&self) -> Style {
        Style {
            findings: self.findings || self.verbose > 0,
            every_finding: self.findings || self.verbose > 1,
            times: self.verbose > 0,
            ..Style::default()
        }
    }
}

fn output_help() -> String {
    let formats = Format::value_variants().iter().filter(|format| !format.has_events());
    let names = formats
        .filter_map(ValueEnum::to_possible_value)
        .map(|name| name.get_name().to_owned());
    format!("Output format: {}", one_of(&names.collect::<Vec<_>>()))
}
