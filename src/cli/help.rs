//! Text below the flags in `-h` and `--help`.

use std::ffi::OsString;

use clap::{Arg, ArgAction};

use crate::questions::GATES;
use crate::report::exit::RULE;

/// Headings of flags in `--help`. `-h` shows only flags without `hide_short_help`.
pub(crate) const CLUSTER: &str = "Cluster";
pub(crate) const SECURITY: &str = "Security";
pub(crate) const METRICS: &str = "Metrics";
pub(crate) const TIMING: &str = "Timing";
pub(crate) const HOOKS: &str = "Hooks";
pub(crate) const OUTPUT: &str = "Output";
/// Few clusters need these flags, so they come last.
pub(crate) const ADVANCED: &str = "Advanced";

pub(crate) fn exit_codes() -> String {
    format!("Exit codes\n{RULE}\nkraft-check explain exit-codes lists all.\n")
}

/// Replaces clap's flag, whose text in `-h` mentions `--help`.
pub(crate) fn flag() -> Arg {
    Arg::new("help").short('h').long("help").global(true).action(ArgAction::Help).help("Print help")
}

/// On a terminal, `--help` is as short as `-h`. Scripts and pagers get the flags of all headings.
pub fn shorten(args: &[OsString]) -> Vec<OsString> {
    let end = args.iter().position(|arg| arg == "--").unwrap_or(args.len());
    let shorten =
        |(index, arg): (usize, &OsString)| if index < end && arg == "--help" { "-h".into() } else { arg.clone() };
    args.iter().enumerate().map(shorten).collect()
}

const GATES_PER_LINE: usize = 4;

/// Two examples for each command that judges a cluster. Those of `gate` are followed by the names of all gates.
pub(crate) fn examples(command: &str) -> String {
    let examples = match command {
        "status" => {
            "\
Examples:
  kraft-check status -b b1:9092 --watch
  kraft-check status --cluster production -o nagios

For status, 0 means that there is no problem, even if the migration isn't finished. 1 means that there is a problem.
"
        }
        "stage" => {
            "\
Examples:
  kraft-check stage brokers-migrated -b b1:9092
  kraft-check stage brokers-migrated --only broker/7 --health --cluster production
"
        }
        "gate" => {
            "\
Examples:
  kraft-check gate brokers-migrated --cluster production
  kraft-check gate brokers-migrated --only broker/7 --cluster production
  kraft-check gate rollback --cluster production
"
        }
        "health" => {
            "\
Examples:
  kraft-check health -b b1:9092 -C c1:9093
  kraft-check health --cluster production --expect-brokers 1-50
"
        }
        "clients" => {
            "\
Examples:
  kraft-check clients --to 4.4 -b b1:9092 --broker-metrics 'http://{host}:7071/metrics'
  kraft-check clients --to 4.4 --since last-week.json --cluster production
"
        }
        "wait" => {
            "\
Examples:
  kraft-check wait brokers-migrated --cluster production --timeout 2h
  kraft-check wait gate:finalized --cluster production
"
        }
        _ => "",
    };
    if command != "gate" {
        return examples.to_owned();
    }
    let names: Vec<&str> = GATES.iter().map(|gate| gate.name()).collect();
    let lines: Vec<String> = names.chunks(GATES_PER_LINE).map(|names| names.join(", ")).collect();
    format!("{examples}\nSteps:\n  {}\n", lines.join(",\n  "))
}
