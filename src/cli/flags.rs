//! Flags of a command, with their values and origins.
//! They are read from the clap command, so the environment and the config file support new flags automatically.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};

use clap::parser::ValueSource;
use clap::{Arg, ArgAction, ArgMatches, Command};

use crate::report::settings::{Origin, Setting, Value};

#[derive(Debug)]
pub struct Flag {
    /// The key is the long name without hyphens.
    pub setting: Setting,
    pub action: ArgAction,
    /// Whether this flag conflicts with a flag on the command line.
    pub is_excluded: bool,
}

/// Returns the names of all flags of the command and its subcommands.
pub(crate) fn every(command: &Command) -> BTreeMap<String, ArgAction> {
    let flags = settable_args(command).map(|(name, arg)| (name.to_owned(), arg.get_action().clone()));
    flags.chain(command.get_subcommands().flat_map(every)).collect()
}

/// Returns the flags of the subcommand. Settings in `elsewhere` keep their origin.
pub(crate) fn subcommand_flags(command: &Command, matches: &ArgMatches, elsewhere: &[Flag]) -> Vec<Flag> {
    if let Some((name, matches)) = matches.subcommand()
        && let Some(command) = command.find_subcommand(name)
    {
        return subcommand_flags(command, matches, elsewhere);
    }
    let is_set = |arg: &Arg| matches.value_source(arg.get_id().as_str()) == Some(ValueSource::CommandLine);
    let set_args = settable_args(command).map(|(_, arg)| arg).filter(|arg| is_set(arg));
    let excluded: Vec<&Arg> = set_args.flat_map(|arg| command.get_arg_conflicts_with(arg)).collect();
    let to_flag = |(key, arg): (&str, &Arg)| {
        let known = elsewhere
            .iter()
            .map(|flag| &flag.setting)
            .find(|setting| setting.key == key);
        let raw = matches.get_raw(arg.get_id().as_str());
        // A list of addresses can end with a comma.
        let texts = raw.map(|texts| texts.filter(|text| !text.is_empty()));
        let texts = texts.map(|texts| texts.map(|text| text.to_string_lossy().into_owned()));
        let value = match arg.get_action() {
            ArgAction::Append => texts.map(|texts| Value::List(texts.collect())),
            ArgAction::Set => texts.and_then(|mut texts| texts.next()).map(Value::Text),
            _ => Some(Value::Truth(is_set(arg))),
        };
        let origin = if is_set(arg) { Origin::Flag } else { Origin::Default };
        let setting = Setting {
            key: key.to_owned(),
            // An empty list adds no argument, so clap returns no value for it.
            value: value.or_else(|| known?.value.clone()),
            origin: known.map_or(origin, |setting| setting.origin.clone()),
        };
        Flag {
            setting,
            action: arg.get_action().clone(),
            is_excluded: excluded.contains(&arg),
        }
    };
    settable_args(command).map(to_flag).collect()
}

/// Adds the settings of the environment and the config file to the arguments.
pub(crate) fn with(args: &[OsString], flags: &[Flag]) -> Vec<OsString> {
    // Arguments after `--` aren't flags.
    let end = args
        .iter()
        .position(|arg| arg == OsStr::new("--"))
        .unwrap_or(args.len());
    let (before, after) = args.split_at(end);
    let external = flags
        .iter()
        .map(|flag| &flag.setting)
        .filter(|setting| !matches!(setting.origin, Origin::Flag | Origin::Default));
    let external = external.flat_map(|Setting { key, value, .. }| match value {
        Some(Value::Truth(true)) => vec![format!("--{key}")],
        Some(Value::Text(text)) => vec![format!("--{key}={text}")],
        Some(Value::List(texts)) => texts.iter().map(|text| format!("--{key}={text}")).collect(),
        Some(Value::Truth(false)) | None => Vec::new(),
    });
    before
        .iter()
        .cloned()
        .chain(external.map(OsString::from))
        .chain(after.iter().cloned())
        .collect()
}

/// Returns arguments with their long names. `--help` and `--version` can't be set elsewhere.
fn settable_args(command: &Command) -> impl Iterator<Item = (&str, &Arg)> {
    let flags = command.get_arguments().filter_map(|arg| Some((arg.get_long()?, arg)));
    flags.filter(|(name, _)| !["help", "version"].contains(name))
}
