//! Without a command, kraft-check shows the status.

use std::ffi::OsString;

use crate::cli::EarlyExit;
use crate::cli::config::file::find_config_file;

/// Adds the command to an invalid command line that begins with a flag. `None` if it has a command.
pub(crate) fn add(grammar: &clap::Command, args: &[OsString]) -> Result<Option<Vec<OsString>>, EarlyExit> {
    let Some((program, flags)) = args.split_first() else {
        return Ok(None);
    };
    // Without flags, only a config file can name a cluster.
    if flags.is_empty() && find_config_file().is_none() {
        return Err(EarlyExit::NoCommand(grammar.clone().render_help().to_string()));
    }
    let is_command = |arg: &OsString| arg.to_str().is_some_and(|arg| grammar.find_subcommand(arg).is_some());
    let begins_with_flag = flags
        .first()
        .is_none_or(|first| first.as_encoded_bytes().starts_with(b"-"));
    let lacks_command = begins_with_flag && !flags.iter().any(is_command);
    Ok(lacks_command.then(|| {
        [program.clone(), "status".into()]
            .into_iter()
            .chain(flags.iter().cloned())
            .collect()
    }))
}
