//! Names that programs written for release 0.1.0 use. Help and documentation don't mention them.

use std::borrow::Cow;
use std::ffi::OsString;

use crate::cli::flags::Flag;
use crate::cli::{self, Cli, EarlyExit};

/// Words of a command line, and the words that replace them.
const WORDS: [(&[&str], &[&str]); 8] = [
    (&["stages"], &["explain", "stages"]),
    (&["config", "show"], &["config"]),
    (&["--origin"], &[]),
    (&["healthy"], &["health"]),
    (&["--findings", "all"], &["--findings"]),
    (&["--findings", "failing"], &[]),
    (&["--findings=all"], &["--findings"]),
    (&["--findings=failing"], &[]),
];

/// The only renamed flag that is also a key of the config file, and its current name.
pub(crate) const KEY: (&str, &str) = ("look-timeout", "probe-timeout");

type Parsed = Result<(Cli, Vec<Flag>), EarlyExit>;

/// Replaces earlier names if the command line is invalid with them and valid without them.
/// The meaning of all other lines stays the same, and so do their errors.
pub(crate) fn parse<'a>(grammar: &mut clap::Command, args: &'a [OsString]) -> (Cow<'a, [OsString]>, Parsed) {
    let parsed = cli::parse(grammar, args, &[]);
    if !matches!(parsed, Err(EarlyExit::Error(_))) {
        return (args.into(), parsed);
    }
    let current = replace(args);
    match cli::parse(grammar, &current, &[]) {
        Err(EarlyExit::Error(_)) => (args.into(), parsed),
        reparsed => (current.into(), reparsed),
    }
}

fn replace(args: &[OsString]) -> Vec<OsString> {
    let mut current = Vec::new();
    let mut rest = args;
    while let [first, others @ ..] = rest {
        let is_next =
            |words: &[&str]| rest.len() >= words.len() && rest.iter().zip(words).all(|(arg, word)| arg == word);
        if let Some((earlier, words)) = WORDS.iter().find(|(earlier, _)| is_next(earlier)) {
            current.extend(words.iter().map(OsString::from));
            rest = rest.get(earlier.len()..).unwrap_or_default();
        } else {
            current.push(current_flag(first).unwrap_or_else(|| first.clone()));
            rest = others;
        }
    }
    current
}

/// Translates a renamed flag, both as `--look-timeout 5s` and as `--look-timeout=5s`.
fn current_flag(arg: &OsString) -> Option<OsString> {
    let (earlier, current) = KEY;
    let value = arg.to_str()?.strip_prefix("--")?.strip_prefix(earlier)?;
    (value.is_empty() || value.starts_with('=')).then(|| format!("--{current}{value}").into())
}

/// Translates the words that `findings` used to take in the config file and the environment into a boolean.
pub(crate) fn truth(key: &str, text: &str) -> Option<bool> {
    match (key, text) {
        ("findings", "all") => Some(true),
        ("findings", "failing") => Some(false),
        _ => None,
    }
}
