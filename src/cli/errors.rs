//! Converts clap's errors to one line: what is wrong, and the nearest valid value or the valid ones.

use std::error::Error;

use clap::error::{ContextKind, ContextValue, ErrorKind};

use crate::cli::args::wait_flags::flags_of_wait;
use crate::cli::config::{CliError, error_at};
use crate::cli::flags::Flag;
use crate::cli::usage::Usage;
use crate::cli::values::{InvalidValue, did_you_mean, one_of};
use crate::report::settings::Origin;

/// Converts the error, and names the setting as the user wrote it, for example as an environment variable.
pub(crate) fn to_cli_error(error: &clap::Error, elsewhere: &[Flag]) -> CliError {
    let arg = name(text(error, ContextKind::InvalidArg));
    let flag = arg.trim_start_matches("--");
    let origin = origin(elsewhere, flag);
    let name_at_origin = if arg.starts_with('-') {
        origin.name(flag)
    } else {
        noun(arg).to_owned()
    };
    let value = text(error, ContextKind::InvalidValue);
    let message = match error.kind() {
        ErrorKind::InvalidSubcommand => {
            let command = text(error, ContextKind::InvalidSubcommand);
            let hint = suggestion(error, ContextKind::SuggestedSubcommand);
            format!(
                "unknown command '{command}'. {}",
                hint.unwrap_or("kraft-check --help lists all commands".to_owned())
            )
        }
        ErrorKind::UnknownArgument if flags_of_wait().contains(flag) => {
            return Usage::NeedsWait { flag: flag.to_owned() }.into();
        }
        ErrorKind::UnknownArgument if arg.starts_with('-') => {
            let hint = suggestion(error, ContextKind::SuggestedArg).unwrap_or("--help lists all flags".to_owned());
            if arg != flag {
                return Usage::UnknownFlag {
                    flag: flag.to_owned(),
                    hint,
                }
                .into();
            }
            format!("unknown flag '{arg}'. {hint}")
        }
        ErrorKind::UnknownArgument => format!("unexpected argument '{}'", text(error, ContextKind::InvalidArg)),
        ErrorKind::InvalidValue if value.is_empty() => format!("{name_at_origin}: no value given"),
        ErrorKind::InvalidValue => unknown_value(value, texts(error, ContextKind::ValidValue)),
        ErrorKind::ValueValidation => match error.source() {
            // The reason quotes the invalid word, which helps more than the name of the positional argument.
            Some(reason) if !arg.starts_with('-') => reason.to_string(),
            Some(reason) if reason.is::<InvalidValue>() && *origin == Origin::Flag => {
                return Usage::invalid(flag, reason.to_string()).into();
            }
            Some(reason) if reason.is::<InvalidValue>() => format!("{name_at_origin}: {reason}"),
            Some(reason) => format!("{name_at_origin}: invalid value '{value}' ({reason})"),
            None => format!("{name_at_origin}: invalid value '{value}'"),
        },
        ErrorKind::MissingRequiredArgument => missing(
            texts(error, ContextKind::InvalidArg)
                .first()
                .map_or("", |arg| name(arg)),
        ),
        ErrorKind::ArgumentConflict => {
            let others: Vec<&str> = texts(error, ContextKind::PriorArg)
                .iter()
                .map(|other| noun(name(other)))
                .collect();
            if others.is_empty() || others == [arg] {
                format!("{name_at_origin} can't be repeated")
            } else {
                format!("{name_at_origin} can't be combined with {}", others.join(", "))
            }
        }
        _ => error
            .to_string()
            .lines()
            .next()
            .unwrap_or_default()
            .trim_start_matches("error: ")
            .to_owned(),
    };
    error_at(origin, message)
}

pub(crate) fn unknown_value(value: &str, valid: &[String]) -> String {
    let hint = did_you_mean(value, valid.iter().map(String::as_str));
    format!(
        "unknown value '{value}'. {}",
        hint.unwrap_or_else(|| format!("Use {}", one_of(valid)))
    )
}

/// Returns the message for a missing positional argument. `placeholder` is its name, such as `GATE`.
pub(crate) fn missing(placeholder: &str) -> String {
    let hint = match placeholder {
        "GATE" => "kraft-check gate lists all gates",
        "STAGE" => "kraft-check status names the current one, and --help lists all",
        "QUESTION" => "Name a stage, a gate or health",
        _ => "--help lists the valid values",
    };
    format!("{} is missing. {hint}", noun(placeholder))
}

pub(crate) fn origin<'a>(elsewhere: &'a [Flag], key: &str) -> &'a Origin {
    let flag = elsewhere.iter().find(|flag| flag.setting.key == key);
    flag.map_or(&Origin::Flag, |flag| &flag.setting.origin)
}

/// The name in an argument such as `--timeout <DURATION>`, `--verbose...` or `<STAGE>`.
fn name(arg: &str) -> &str {
    let name = arg.split([' ', '=']).next().unwrap_or_default();
    name.trim_end_matches("...").trim_matches(['<', '>', '[', ']'])
}

/// The words for the placeholder of a positional argument. A flag keeps its name.
fn noun(name: &str) -> &str {
    match name {
        "GATE" => "the name of the gate",
        "STAGE" => "the name of the stage",
        "QUESTION" => "what to wait for",
        "NODE" => "the node",
        "RELEASE" => "the release",
        "SHELL" => "the name of the shell",
        flag => flag,
    }
}

fn text(error: &clap::Error, kind: ContextKind) -> &str {
    match error.get(kind) {
        Some(ContextValue::String(text)) => text,
        _ => "",
    }
}

fn texts(error: &clap::Error, kind: ContextKind) -> &[String] {
    match error.get(kind) {
        Some(ContextValue::Strings(texts)) => texts,
        Some(ContextValue::String(text)) => std::slice::from_ref(text),
        _ => &[],
    }
}

fn suggestion(error: &clap::Error, kind: ContextKind) -> Option<String> {
    // clap sorts its suggestions by similarity, with the nearest one last.
    let nearest = texts(error, kind).last()?;
    Some(format!("Did you mean '{nearest}'?"))
}
