//! Merges settings in order of precedence: flag, environment, config file, default.
//! Values from the environment and the config file are parsed like flags.

use std::env;
use std::ffi::OsString;
use std::path::PathBuf;

use clap::ArgAction;

use crate::cli::args::FileArgs;
use crate::cli::config::file::selection::Selection;
use crate::cli::config::file::{self, ConfigCache, ConfigFile, Values};
use crate::cli::config::keys::{ADDRESS, CONTROLLER_ADDRESS, FOR_ONE_RUN, FOR_REHEARSE, LOGIN, PROOF, is_key};
use crate::cli::config::{CliError, config_error, error_at, usage_error};
use crate::cli::flags::{self, Flag};
use crate::cli::output_flag::{OutputArgs, parse_output_args_leniently};
use crate::cli::values::{duration, is_bare_number, pause_or_zero};
use crate::cli::{self, Cli, EarlyExit, help, spellings};
use crate::kafka::files;
use crate::report::Warning;
use crate::report::settings::{Origin, PROPERTY, Setting, Settings, Value};
use crate::report::text::sentence;
use crate::report::warning::SettingsWarning;
use crate::text::shell;

/// Flags that select a cluster of the config file. They aren't keys of that file.
const SELECTION: [&str; 2] = ["cluster", "config"];
pub(crate) const VARIABLE_PREFIX: &str = "KRAFT_CHECK_";
const FOR_ONE_CLUSTER: [&str; 9] = [
    ADDRESS,
    CONTROLLER_ADDRESS,
    "from",
    "snapshot",
    "since",
    "expect-brokers",
    "expect-controllers",
    "expect-cluster-id",
    "zookeeper",
];

/// Parses the command line, and then again together with the settings of the other sources.
/// `Cli` is returned even if a setting is invalid, because it contains the output format for the error.
/// `cluster` is one of several that the command line selects. They share the config file in `cache`.
pub fn load(
    args: &[OsString],
    cluster: Option<&str>,
    cache: &ConfigCache,
) -> Result<(Cli, Result<Settings, CliError>), EarlyExit> {
    let mut grammar = cli::grammar();
    let args = spellings::normalize(args);
    if args.len() <= 1 {
        return Err(EarlyExit::NoCommand(grammar.render_help().to_string()));
    }
    if args.get(1..).is_some_and(|words| words == ["gate"]) {
        let hint = "Ask one of them, such as: kraft-check gate restart 2 -b HOST:PORT";
        return Err(EarlyExit::NoCommand(format!("{}\n{hint}\n", help::gates())));
    }
    let has_command = args.iter().skip(1).any(|arg| grammar.find_subcommand(arg).is_some());
    let begins_with_flag = args.get(1).is_some_and(|arg| arg.as_encoded_bytes().starts_with(b"-"));
    let (mut cli, mut flags) = match cli::parse(&mut grammar, &args, &[]) {
        Err(EarlyExit::Error(_)) if begins_with_flag && !has_command => {
            let message = "the command is missing, such as status. kraft-check --help lists all commands";
            return Err(EarlyExit::Error(usage_error(message.to_owned())));
        }
        parsed => parsed?,
    };
    let settings = merge(&cli.file, cluster, cache, &mut flags).and_then(|settings| {
        let (merged, flags) = cli::parse(&mut grammar, &args, &flags)?;
        cli = merged;
        let typed = flags
            .iter()
            .map(|flag| &flag.setting)
            .filter(|setting| setting.origin == Origin::Flag);
        let typed = typed.cloned().collect();
        let (mut selection, all): (Vec<_>, Vec<_>) = flags
            .into_iter()
            .map(|flag| flag.setting)
            .filter(|setting| SELECTION.contains(&setting.key.as_str()) || is_key(&setting.key))
            .partition(|setting| SELECTION.contains(&setting.key.as_str()));
        if let Some(name) = cluster
            && let Some(setting) = selection.iter_mut().find(|setting| setting.key == "cluster")
        {
            setting.value = Some(Value::Text(name.to_owned()));
            setting.origin = Origin::Flag;
        }
        Ok(Settings {
            selection,
            all,
            typed,
            ..settings
        })
    });
    if settings.is_err() {
        cli.output.output = parse_output_args_leniently(&flags::with(&args, &flags)).output;
    }
    Ok((cli, settings))
}

/// Returns the output flags of a command line that clap rejects, or else of the environment.
pub fn output_args_fallback(args: &[OsString]) -> OutputArgs {
    let mut output_args = parse_output_args_leniently(&spellings::normalize(args));
    if output_args.output.is_empty() {
        let format = env::var(format!("{VARIABLE_PREFIX}OUTPUT")).unwrap_or_default();
        output_args.output.extend(format.parse());
    }
    output_args
}

/// Adds the settings of the environment and the config file to `flags`.
fn merge(
    file_args: &FileArgs,
    cluster: Option<&str>,
    cache: &ConfigCache,
    flags: &mut [Flag],
) -> Result<Settings, CliError> {
    for flag in unset(flags) {
        read_variable(flag)?;
    }
    let text = |key: &str| match flags
        .iter()
        .find(|flag| flag.setting.key == key)?
        .setting
        .value
        .as_ref()?
    {
        Value::Text(text) => Some(text.clone()),
        _ => None,
    };
    let config = file_args.config.clone().or_else(|| text("config").map(PathBuf::from));
    let selection = match (cluster, text("cluster")) {
        (Some(name), _) => Selection::One(name.to_owned()),
        (None, _) if file_args.all => Selection::All,
        (None, Some(pattern)) => Selection::Pattern(pattern),
        (None, None) => Selection::Default,
    };
    // No cluster is needed with an address, with `--from`, or for commands that probe no cluster.
    let needs_cluster = unset(flags).any(|flag| flag.setting.key == ADDRESS);
    limit_reads(flags);
    let file = file::read(config.as_deref(), flags, cache)?;
    let (mut settings, mut values) = match (file, selection.text()) {
        (Some(file), _) => file.select(&selection, needs_cluster)?,
        (None, Some(name)) => {
            let flag = if matches!(selection, Selection::All) {
                "--all".to_owned()
            } else {
                format!("--cluster {name}")
            };
            return Err(config_error(format!(
                "{flag}: no config file found. Set one with --config FILE"
            )));
        }
        (None, None) => (Settings::default(), Values::new()),
    };
    if !settings.clusters.is_empty() {
        refuse_for_several(flags, settings.clusters.len())?;
    }
    if let Some(Value::Text(text)) = values.get("soak") {
        settings.soak_in_file = pause_or_zero(text).ok();
    }
    for Flag { setting, .. } in unset(flags) {
        if let (Some(value), Some(file)) = (values.remove(&setting.key), &settings.file) {
            setting.value = Some(value);
            setting.origin = Origin::File(file.clone());
        }
    }
    limit_reads(flags);
    let address = flags.iter().map(|flag| &flag.setting).find(|setting| {
        [ADDRESS, CONTROLLER_ADDRESS].contains(&setting.key.as_str()) && setting.origin != Origin::Default
    });
    let is_from_file = address.is_none_or(|setting| matches!(setting.origin, Origin::File(_)));
    if !needs_cluster || !is_from_file {
        settings.cluster = None;
    }
    settings.warnings = ignored_variables(flags)
        .chain(short_pauses(flags))
        .chain(file.and_then(|file| bypassed_login(file, flags)))
        .chain(settings.warnings)
        .collect();
    Ok(settings)
}

/// Applies the `--timeout` that is known so far to the files that are read from now on.
fn limit_reads(flags: &[Flag]) {
    let timeout = flags.iter().find(|flag| flag.setting.key == "timeout");
    if let Some(Value::Text(text)) = timeout.and_then(|flag| flag.setting.value.as_ref())
        && let Ok(timeout) = duration(text)
    {
        files::set_timeout(timeout);
    }
}

/// Rejects the flags that describe one cluster, because the command is about several.
fn refuse_for_several(flags: &[Flag], clusters: usize) -> Result<(), CliError> {
    let settings = flags.iter().map(|flag| &flag.setting);
    // Only the flag is rejected, because an environment variable can be set for other commands.
    let is_shared_proof = |setting: &Setting| setting.key == PROOF && setting.origin == Origin::Flag && clusters > 1;
    let mut set =
        settings.filter(|setting| FOR_ONE_CLUSTER.contains(&setting.key.as_str()) || is_shared_proof(setting));
    match set.find(|setting| setting.origin != Origin::Default) {
        Some(Setting { key, origin, .. }) => Err(error_at(
            origin,
            format!(
                "{} describes one cluster. Select it with --cluster NAME",
                origin.name(key)
            ),
        )),
        None => Ok(()),
    }
}

/// Returns the flags that the next weaker source can set.
/// Addresses also discard weaker settings that could describe another cluster.
fn unset(flags: &mut [Flag]) -> impl Iterator<Item = &mut Flag> {
    let has_address = is_set(flags, ADDRESS, "bootstrap.servers");
    let has_controller = is_set(flags, CONTROLLER_ADDRESS, "bootstrap.controllers");
    flags.iter_mut().filter(
        move |Flag {
                  setting, is_excluded, ..
              }| {
            let is_replaced = match setting.key.as_str() {
                CONTROLLER_ADDRESS | "metrics" | "expect-controllers" => has_address || has_controller,
                ADDRESS | "broker-metrics" | "expect-brokers" | "expect-cluster-id" | "zookeeper" | "cluster" => {
                    has_address
                }
                _ => false,
            };
            setting.origin == Origin::Default && !is_excluded && !is_replaced
        },
    )
}

/// Whether the flag is set, also as a client property of `-X`.
fn is_set(flags: &[Flag], key: &str, property: &str) -> bool {
    let settings = flags
        .iter()
        .map(|flag| &flag.setting)
        .filter(|setting| setting.origin != Origin::Default);
    let is_property = |text: &String| text.split_once('=').is_some_and(|(key, _)| key.trim() == property);
    settings.into_iter().any(|setting| match &setting.value {
        Some(Value::List(texts)) if setting.key == PROPERTY => texts.iter().any(is_property),
        _ => setting.key == key,
    })
}

/// Ignores empty variables.
fn read_variable(Flag { setting, action, .. }: &mut Flag) -> Result<(), CliError> {
    let read = |name: String| Some((env::var_os(&name).filter(|text| !text.is_empty())?, name));
    let Some((text, name)) = variable(&setting.key).and_then(read) else {
        return Ok(());
    };
    let text = text
        .into_string()
        .map_err(|_| usage_error(format!("{name}: the value is not valid UTF-8")))?;
    setting.value = Some(match (action, text.as_str()) {
        (ArgAction::Append, _) => Value::List(vec![text]),
        (ArgAction::Set, _) => Value::Text(text),
        (_, "true" | "1") => Value::Truth(true),
        (_, "false" | "0") => Value::Truth(false),
        (_, other) => return Err(usage_error(format!("{name}: '{other}' must be true or false"))),
    });
    setting.origin = Origin::Environment(name);
    Ok(())
}

/// An address selects no cluster, so the connection would fail without a hint at the config file.
fn bypassed_login(file: &ConfigFile, flags: &[Flag]) -> Option<Warning> {
    let value = |key: &str| {
        let mut settings = flags.iter().map(|flag| &flag.setting);
        settings
            .find(|it| it.key == key && it.origin != Origin::Default)?
            .value
            .as_ref()
    };
    if value(LOGIN).is_some() || value(PROPERTY).is_some() || value("cluster").is_some() {
        return None;
    }
    let mut settings = flags.iter().map(|flag| &flag.setting);
    let address = settings.find(|it| it.key == ADDRESS && !matches!(it.origin, Origin::Default | Origin::File(_)))?;
    let cluster = shell::quote(file.secured_cluster_with(address.value.as_ref()?)?);
    Some(SettingsWarning::LoginBypassed.with(format!(
        "With -b, the login of cluster {cluster} in the config file doesn't apply. Omit -b, or add --cluster {cluster}."
    )))
}

/// Warns of `--observed 7`, which is unlikely to mean seconds.
fn short_pauses(flags: &[Flag]) -> impl Iterator<Item = Warning> {
    flags
        .iter()
        .filter(|flag| flag.setting.key == "observed")
        .filter_map(|flag| {
            let Setting {
                key,
                value: Some(Value::Text(text)),
                origin,
            } = &flag.setting
            else {
                return None;
            };
            let message = format!(
                "{}: {text} means {text} seconds. Add a unit, such as {text}h",
                origin.name(key)
            );
            is_bare_number(text).then(|| SettingsWarning::PauseWithoutUnit.with(sentence(message)))
        })
}

/// Warns of variables with our prefix that match no flag, or only one of `rehearse`.
/// Kubernetes creates some from the name of a Service.
fn ignored_variables(flags: &[Flag]) -> impl Iterator<Item = Warning> {
    let variables = env::vars_os()
        .filter(|(_, value)| !value.is_empty())
        .filter_map(|(name, _)| name.into_string().ok());
    let mut names: Vec<String> = variables.filter(|name| name.starts_with(VARIABLE_PREFIX)).collect();
    names.sort();
    let is_other = |flag: &&str| flags.iter().all(|known| known.setting.key != **flag);
    let of_rehearse: Vec<String> = FOR_REHEARSE.into_iter().filter(is_other).filter_map(variable).collect();
    let (of_rehearse, mut unknown): (Vec<_>, Vec<_>) = names.into_iter().partition(|name| of_rehearse.contains(name));
    if !unknown.is_empty() {
        let flags = cli::every_flag().into_keys();
        let known: Vec<String> = flags.filter_map(|flag| variable(&flag)).collect();
        unknown.retain(|name| !known.contains(name));
    }
    let messages = [
        (!unknown.is_empty()).then(|| format!("ignored unknown environment variables: {}", unknown.join(", "))),
        (!of_rehearse.is_empty())
            .then(|| format!("ignored variables of kraft-check rehearse: {}", of_rehearse.join(", "))),
    ];
    messages
        .into_iter()
        .flatten()
        .map(move |message| SettingsWarning::VariableIgnored.with(sentence(message)))
}

/// Returns `None` for flags that only the command line sets.
pub(crate) fn variable(flag: &str) -> Option<String> {
    (!FOR_ONE_RUN.contains(&flag)).then(|| format!("{VARIABLE_PREFIX}{}", flag.to_uppercase().replace('-', "_")))
}
