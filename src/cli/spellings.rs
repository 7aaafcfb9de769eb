//! Translates the other ways to write a command line into the one that clap parses.

use std::ffi::OsString;

use clap::ArgAction;

use crate::cli::every_flag;
use crate::questions::{GATES, every_stage};

const WAIT: &str = "--wait";

/// A command line without such spellings stays the same.
pub(crate) fn normalize(args: &[OsString]) -> Vec<OsString> {
    let mut args = args.to_vec();
    for index in 1..end_of_flags(&args) {
        let has_choice = args.get(index + 1).is_some_and(|next| next == "auto" || next == "always" || next == "never");
        match args.get_mut(index) {
            Some(arg) if arg == "--json" => *arg = "--output=json".into(),
            Some(arg) if arg == "--color" && !has_choice => *arg = "--color=always".into(),
            _ => {}
        }
    }
    // Finding the words needs the flags of all commands, which takes time.
    if args.iter().any(|arg| [WAIT, "wait", "explain", "version"].iter().any(|word| arg == word)) {
        while let Some(next) = rewrite(&args) {
            args = next;
        }
    }
    args
}

/// `None` if no other spelling remains.
fn rewrite(args: &[OsString]) -> Option<Vec<OsString>> {
    let is_gate = |name: &str| GATES.iter().any(|gate| gate.name() == name);
    let is_stage = |name: &str| every_stage().any(|stage| stage.id == name);
    let wait = args.iter().take(end_of_flags(args)).position(|arg| arg == WAIT);
    let replace = |edits: &[(usize, &[&str])]| {
        let edited = args.iter().enumerate().flat_map(|(index, arg)| {
            let edit = edits.iter().find(|(at, _)| *at == index);
            edit.map_or_else(|| vec![arg.clone()], |(_, words)| words.iter().map(OsString::from).collect())
        });
        Some(edited.collect())
    };
    match *words(args).as_slice() {
        [(at, "version")] => replace(&[(at, &["--version"])]),
        [(at, "gate"), (_, name), ..] if is_gate(name) => replace(&[(at, &["wait", "gate"]), (wait?, &[])]),
        [(at, "stage"), (_, name), ..] if is_stage(name) => replace(&[(at, &["wait"]), (wait?, &[])]),
        [(at, "health"), ..] => replace(&[(at, &["wait", "health"]), (wait?, &[])]),
        [(_, "wait" | "explain"), (kind, "gate"), (at, name), ..] if is_gate(name) => {
            replace(&[(kind, &[]), (at, &[&format!("gate:{name}")])])
        }
        [(_, "wait" | "explain"), (kind, "stage"), (_, name), ..] if is_stage(name) => replace(&[(kind, &[])]),
        // These commands have the better message for a wrong name.
        [(at, "wait"), (_, "gate" | "stage"), ..] => replace(&[(at, &[])]),
        [(_, "wait"), (at, name), ..] if is_gate(name) && !is_stage(name) => {
            replace(&[(at, &[&format!("gate:{name}")])])
        }
        [(_, "wait"), ..] => replace(&[(wait?, &[])]),
        _ => None,
    }
}

fn end_of_flags(args: &[OsString]) -> usize {
    args.iter().position(|arg| arg == "--").unwrap_or(args.len())
}

/// The arguments that are neither flags nor their values, with their positions.
fn words(args: &[OsString]) -> Vec<(usize, &str)> {
    let (flags, end) = (every_flag(), end_of_flags(args));
    let takes_value = |flag: &str| match flag.strip_prefix("--") {
        Some(name) => flags.get(name).is_some_and(ArgAction::takes_values),
        None => ["b", "C", "X", "t", "o"].contains(&flag.trim_start_matches(['-', 'q', 'v'])),
    };
    let mut words = Vec::new();
    let mut rest = args.iter().map(|arg| arg.to_str().unwrap_or_default()).enumerate().skip(1);
    while let Some((index, arg)) = rest.next() {
        if index > end || !arg.starts_with('-') {
            words.push((index, arg));
        } else if takes_value(arg) {
            rest.next();
        }
    }
    words
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_spellings_become_the_one_of_the_parser() {
        for (typed, parsed) in [
            ("gate restart 2 --wait -b h:1", "wait gate:restart 2 -b h:1"),
            ("-o json gate --wait --cluster restart finalized", "-o json wait --cluster restart gate:finalized"),
            ("gate --wait -- restart 2", "wait -- gate:restart 2"),
            ("stage finalized --wait --json", "wait finalized --output=json"),
            ("health 2 --wait", "wait health 2"),
            ("wait gate finalized", "wait gate:finalized"),
            ("wait stage finalized --wait", "wait finalized"),
            ("wait restart 2", "wait gate:restart 2"),
            ("wait gate restrat", "gate restrat"),
            ("explain gate finalized", "explain gate:finalized"),
            ("--color status --color never", "--color=always status --color never"),
            ("version", "--version"),
        ] {
            assert_eq!(normalized(typed), parsed);
        }
        for unchanged in ["wait finalized", "status --cluster wait", "gate restrat --wait", "explain -- --json"] {
            assert_eq!(normalized(unchanged), unchanged);
        }
    }

    fn normalized(line: &str) -> String {
        let args: Vec<OsString> = ["kraft-check"].into_iter().chain(line.split(' ')).map(OsString::from).collect();
        normalize(&args)[1..].join(" ".as_ref()).into_string().expect("text")
    }
}
