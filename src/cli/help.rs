//! What the help says besides the flags, and which flags it shows for each command.

use std::fmt::Write as _;

use clap::{Arg, ArgAction, Command};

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
/// These flags open a gate on the word of a person, so an assistant only gets them with `mcp --allow-risks`.
pub(crate) const DECISIONS: &str = "Decisions of a person";
pub(crate) const ADVANCED: &str = "Advanced";

const GROUPS: [(&str, &[&str]); 3] = [
    ("Ask", &["plan", "status", "stage", "gate", "health", "wait"]),
    ("Investigate", &["explain", "doctor", "clients", "config"]),
    ("Other", &["rehearse", "mcp"]),
];

/// Flags that are rarely needed, or that resemble another flag. The help of `config` lists them all, because they are
/// keys of the config file.
const RARE: [&str; 5] = ["findings", "soak-proof", "samples", "blocked-samples", "probe-timeout"];

/// A gate has the most flags, so its long help leaves these to other commands, with all flags for metrics and hooks.
const RARE_FOR_GATE: [&str; 14] = [
    "all",
    "color",
    "concurrency",
    "expect-cluster-id",
    "from",
    "interval",
    "metric",
    "metrics-config",
    "no-progress",
    "page-timeout",
    "property",
    "request-timeout",
    "slow-after",
    "slow-repeat",
];
const MORE_FOR_GATE: &str =
    "\nA gate also takes the rare flags in kraft-check stage --help: metrics, hooks, timeouts and others.";

/// The flags that a command accepts, but that have no use there.
fn useless_flags(command: &str) -> &'static [&'static str] {
    match command {
        "status" => &["at-once"],
        "stage" => &["soak", "at-once", "restarted-since"],

        "health" => &["health", "soak", "at-once", "accept"],
        "wait" => &["all", "from", "wait"],
        "clients" => &[
            "soak",
            "at-once",
            "accept",
            "ignore-topic",
            "zookeeper",
            "metric",
            "color",
        ],
        "doctor" => &["soak", "at-once", "accept", "ignore-topic", "all", "from", "color"],
        "config" => &["accept", "ignore-topic", "all", "from", "snapshot", "color"],
        "explain" => &["cluster", "all", "config", "quiet", "color"],
        "rehearse" => &["cluster", "all", "config", "verbose", "color"],
        "mcp" => &["all", "output", "quiet", "verbose", "color"],
        "schema" | "completions" => &["cluster", "all", "config", "output", "quiet", "verbose", "color"],
        _ => &[],
    }
}

/// `None` for a command that takes all formats.
fn formats(command: &str) -> Option<&'static str> {
    match command {
        "gate" | "wait" => None,
        "stage" | "health" => Some("human, json, nagios, prometheus, markdown, lines or, with --wait, jsonl"),
        "explain" | "config" | "rehearse" => Some("human, json or markdown"),
        _ => Some("human, json, nagios, prometheus, markdown or lines"),
    }
}

/// Adds the help of the program itself.
pub(crate) fn for_program(program: Command) -> Command {
    let mut commands = String::new();
    for (heading, names) in GROUPS {
        // Writing to a string can't fail.
        let _ = writeln!(commands, " {heading}");
        for command in names.iter().filter_map(|name| program.find_subcommand(name)) {
            let _ = writeln!(
                commands,
                "  {:<9} {}",
                command.get_name(),
                command.get_about().cloned().unwrap_or_default()
            );
        }
    }
    // Replaces clap's flag, whose text mentions the other spelling.
    let flag = Arg::new("help")
        .short('h')
        .long("help")
        .global(true)
        .action(ArgAction::Help)
        .help("Print help");
    let usage = "Usage: kraft-check COMMAND -b HOST:PORT [OPTIONS]";
    program
        .disable_help_flag(true)
        .arg(flag)
        .help_template(format!(
            "{{about}}\n\n{usage}\n\nCommands:\n{commands}\nOptions:\n{{options}}{{after-help}}"
        ))
        .after_help(format!(
            "{}\n-b is the address of any broker. kraft-check COMMAND -h describes a command.\n\nExit codes\n{RULE}\n\
             kraft-check explain exit-codes lists all.\n",
            examples("")
        ))
}

/// Adds the examples of a subcommand, and hides the flags that don't apply.
pub(crate) fn for_command(command: Command) -> Command {
    let name = command.get_name().to_owned();
    let rare = if name == "config" { &[][..] } else { &RARE };
    let command = command.mut_args(|arg| match arg.get_long() {
        Some("samples" | "blocked-samples" | "probe-timeout") if name == "wait" => arg,
        Some(flag) if rare.contains(&flag) || useless_flags(&name).contains(&flag) => arg.hide(true),
        Some("findings") => arg.hide(false),
        Some("output") if let Some(formats) = formats(&name) => {
            let help = format!("Output format: {formats}");
            arg.long_help(format!("{help}\n\nFORMAT=FILE writes to a file. Can be repeated."))
                .help(help)
        }
        Some(_) if name == "gate" => for_gate(arg),
        _ => arg,
    });
    let gates = if name == "gate" {
        format!("{}\n", gates())
    } else {
        String::new()
    };
    let text = gates + examples(&name);
    let has_more = command
        .get_arguments()
        .any(|arg| arg.is_hide_short_help_set() && !arg.is_hide_set());
    let (extent, footer) = if name == "gate" {
        ("more", MORE_FOR_GATE)
    } else {
        ("all", "")
    };
    let more = if has_more {
        format!("\nkraft-check {name} --help lists {extent} flags.")
    } else {
        String::new()
    };
    command
        .after_help(format!("{text}{more}").trim_start().to_owned())
        .after_long_help(text + footer)
}

/// Shortens the help of `gate`: a flag that other commands also have gets only its first sentence.
fn for_gate(arg: Arg) -> Arg {
    let is_rare = arg.get_long().is_some_and(|flag| RARE_FOR_GATE.contains(&flag));
    match arg.get_help_heading() {
        Some(heading) if is_rare || [METRICS, HOOKS].contains(&heading) => arg.hide_long_help(true),
        Some(_) => arg.long_help(None),
        None => arg,
    }
}

/// Lists the gates, one on each line.
pub(crate) fn gates() -> String {
    GATES.iter().fold("Gates: may I ...\n".to_owned(), |text, gate| {
        format!("{text}  {:<28} {}\n", gate.usage(), gate.purpose())
    })
}

fn examples(command: &str) -> &'static str {
    match command {
        "" => {
            "\
Examples:
  kraft-check status -b b1:9092
  kraft-check gate restart 2 -b b1:9092
  kraft-check stage brokers-migrated --health --wait -b b1:9092
"
        }
        "plan" => {
            "\
Examples:
  kraft-check plan -b b1:9092
  kraft-check plan --at-once 5 --restart-time 4m -o markdown=ticket.md

Exit code 0 means that no check finds an obstacle.
"
        }
        "status" => {
            "\
Examples:
  kraft-check status -b b1:9092 --watch
  kraft-check status --cluster production -o nagios

Exit code 0 means no problem, even if the migration isn't finished.
"
        }
        "stage" => {
            "\
Examples:
  kraft-check stage brokers-migrated -b b1:9092
  kraft-check stage brokers-migrated 2 --health --wait -b b1:9092
"
        }
        "gate" => {
            "\
Examples:
  kraft-check gate restart 2 --wait -b b1:9092
  kraft-check gate brokers-migrated -b b1:9092
  kraft-check gate upgrade 4.4 -b b1:9092
  kraft-check gate rollback --help
"
        }
        "health" => {
            "\
Examples:
  kraft-check health --wait -b b1:9092
  kraft-check health broker/2 -b localhost:9092
"
        }
        "clients" => {
            "\
Examples:
  kraft-check clients 4.4 -b b1:9092 --broker-metrics 'http://{host}:7071/metrics'
  kraft-check clients 4.4 --since last-week.json --cluster production
"
        }
        "wait" => {
            "\
Examples:
  kraft-check wait brokers-migrated --health --timeout 2h -b b1:9092
  kraft-check wait health 2 --restarted-since before.json -b b1:9092
"
        }
        "explain" => "Examples:\n  kraft-check explain no-under-replicated\n  kraft-check explain gate restart\n",
        "rehearse" => "Examples:\n  kraft-check rehearse\n  kraft-check rehearse --hold finalized gate restart 2\n",
        _ => "",
    }
}
