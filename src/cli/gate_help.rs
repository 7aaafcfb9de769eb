//! The help of one gate: its steps, the few flags that it needs, and an example.

use std::ffi::OsString;

use clap::{Arg, Command};

use crate::engine::gate::{Gate, Parameter};
use crate::questions::GATES;

/// `None` unless the arguments name a gate.
pub(super) fn of_named_gate(grammar: &mut Command, args: &[OsString]) -> Option<String> {
    let mut words = args.iter().skip_while(|word| *word != "gate");
    let gate = words.find_map(|word| GATES.iter().find(|gate| word == gate.name()))?;
    let flags = flags(gate);
    let show = |arg: Arg| {
        let is_shown = arg.get_long().is_some_and(|flag| flags.contains(&flag));
        arg.hide(!is_shown)
            .hide_short_help(false)
            .help_heading(None)
            .next_line_help(false)
    };
    grammar.build();
    let command = grammar.find_subcommand("gate")?.clone().mut_args(show);
    let mut command = command
        .about(format!("May I {}?{}", gate.purpose(), steps(gate)))
        .override_usage(format!("kraft-check gate {} [OPTIONS]", gate.usage()))
        .help_template("{about}\n\n{usage-heading} {usage}\n\n{options}{after-help}")
        .after_help(format!(
            "Example: kraft-check gate {}{} -b b1:9092\n\
             kraft-check explain gate {0} lists the checks, and kraft-check gate --help all flags.",
            gate.name(),
            example(gate)
        ));
    Some(command.render_help().to_string())
}

fn steps(gate: &Gate) -> &'static str {
    if gate.name() != "rollback" {
        return "";
    }
    "
  1. Restart the KRaft brokers in migration mode.
  2. Stop all controllers.
  3. Delete /controller and /migration in ZooKeeper, which can't be undone.
  4. Restart the brokers without the migration flag."
}

fn flags(gate: &Gate) -> Vec<&'static str> {
    let own: &[&str] = match gate.name() {
        "quorum-provisioned" => &["bootstrap-controller"],
        "finalized" => &["since", "soak"],
        "rollback" => &["controllers-stopped", "zookeeper"],
        "restart" => &["restarted-since", "without-interruption"],
        _ => &[],
    };
    let mut flags = [own, &["bootstrap-server", "command-config", "wait", "output"]].concat();
    flags.extend(gate.takes_file().then_some("server-properties"));
    flags.extend(gate.is_rolling().then_some("any-order"));
    flags
}

fn example(gate: &Gate) -> &'static str {
    match gate.parameter {
        _ if gate.starts_controllers => " -C 3001@c1:9093",
        _ if gate.name() == "finalized" => " 3001 --since soak.json --soak 72h",
        Parameter::None => "",
        Parameter::Turn(_) | Parameter::Nodes => " 2 --wait",
        Parameter::Release => " 4.4 2 --wait",
        Parameter::Controller => " 3004",
        Parameter::Broker => " 4",
    }
}
