//! What `roll.sh` does with each flag of `gate`.

use std::collections::BTreeSet;
use std::fs;

use kraft_check::cli::grammar;

use crate::cli::loops::shell;
use crate::simulator::rehearsed::HeldRehearsal;

/// Each flag with the word that the host must get.
const PASSED_ON: [(&str, &str); 14] = [
    ("--cluster simulated", "--cluster=simulated"),
    ("--expect-brokers 1-2", "--expect-brokers=1-2"),
    ("--expect-controllers 3001-3003", "--expect-controllers=3001-3003"),
    ("--expect-cluster-id $ID", "--expect-cluster-id=simulated-"),
    ("--accept file-in-use,old-clients", "--accept=file-in-use"),
    ("--ignore-topic audit", "--ignore-topic=audit"),
    ("--at-once 1", "--at-once=1"),
    ("--strict", "--strict"),
    ("--without-interruption", "--without-interruption"),
    ("--any-order", "--any-order"),
    ("--request-timeout '1m 5s'", "--request-timeout=1m5s"),
    ("--page-timeout=7s", "--page-timeout=7s"),
    ("--probe-timeout 40s", "--timeout=40s"),
    ("--concurrency 9", "--concurrency=9"),
];

/// The host gets this flag too, but only one gate takes it.
const OF_ROLLBACK: &str = "--controllers-stopped";

/// The gate of the loop refuses these, because it asks a live cluster about all nodes.
const REFUSED: [&str; 7] = [
    "--server-properties nodes/1.properties",
    "--former-properties nodes/1.properties",
    "--override a=b",
    "--installed-as nodes/1.properties",
    "--restart-command true",
    "--from start",
    "--all",
];

/// The host has its own addresses and logins, so the log names these flags as people type them.
const OF_THIS_HOST: [(&str, &str); 11] = [
    ("--bootstrap-server $BROKER", "-b"),
    ("--bootstrap-controller $CONTROLLER", "-C"),
    ("--config kraft-check.toml", "--config"),
    ("--command-config empty", "--command-config"),
    ("--controller-command-config empty", "--controller-command-config"),
    ("--property client.id=loop", "-X"),
    ("--zookeeper 127.0.0.1:1", "--zookeeper"),
    ("--metrics-config empty", "--metrics-config"),
    ("--metrics 3001=http://127.0.0.1:1/", "--metrics"),
    ("--broker-metrics http://127.0.0.1:1/{id}", "--broker-metrics"),
    ("--metric zk-migration-state=phase", "--metric"),
];

/// These flags are about the order, the waiting and the output, which only the loop has. The loop turns its soak
/// period into a receipt, and a host reads its disk instead of `--since`.
const OF_THE_LOOP: &str = "skip leaders-back restarted-since alone-since own-restarts repeated-on-hosts since soak soak-proof soak-receipt soak-floor \
    health wait no-wait timeout interval stable-for samples blocked-samples no-progress slow-after slow-repeat \
    no-hooks on-slow on-change on-blocked on-complete snapshot output findings quiet verbose color help";

fn name(flag: &str) -> &str {
    flag.trim_start_matches('-').split([' ', '=']).next().expect("a name")
}

#[test]
fn every_flag_of_the_gate_has_its_place() {
    let mut program = grammar();
    program.build();
    let gate = program.find_subcommand("gate").expect("a command");
    let flags: BTreeSet<&str> = gate.get_arguments().filter_map(clap::Arg::get_long).collect();
    let with_effect = PASSED_ON.into_iter().chain(OF_THIS_HOST).map(|(flag, _)| flag);
    let others = REFUSED.into_iter().chain(OF_THE_LOOP.split_whitespace());
    let listed = with_effect.chain([OF_ROLLBACK]).chain(others);
    assert_eq!(listed.map(name).collect::<BTreeSet<_>>(), flags);
}

fn held() -> HeldRehearsal {
    let held = HeldRehearsal::at("finalized", "--brokers 2 --files nodes");
    let config = fs::read_to_string(held.host.path("work/kraft-check.toml")).expect("a config file");
    let (heading, settings) = config.split_once('\n').expect("a comment");
    held.host.write(
        "work/kraft-check.toml",
        format!("{heading}\n[clusters.simulated]\n{settings}"),
    );
    held.host.write("work/empty", "");
    held.host.run(&[], "status --snapshot start");
    held
}

/// Runs a loop whose command only notes its flags. Returns the exit code, these flags and the log.
fn roll(held: &HeldRehearsal, mode: &str, flags: &str) -> (Option<i32>, String, String) {
    let status = held.ask("status");
    let address = |name: &str| {
        let mut nodes = status["nodes"].as_array().into_iter().flatten();
        nodes.find(|it| it["node"] == name).expect("a node")["endpoint"].clone()
    };
    let id = &status["cluster"]["id"];
    let variables = format!(
        "ID={id} BROKER={} CONTROLLER={}",
        address("broker/1"),
        address("controller/3001")
    );
    let roll = format!("roll.sh 'upgrade 4.1' ': restart-node.sh; echo $FLAGS >flags; false' {mode} {flags}");
    let (code, ..) = shell(held, &format!("{variables}; : >flags; {roll} >log 2>&1"));
    let read = |name| fs::read_to_string(held.host.path("work").join(name)).expect("a file");
    (code, read("flags"), read("log"))
}

#[test]
#[ignore = "needs the tools of Linux"]
fn flags_that_change_the_answer_reach_the_host() {
    let held = held();
    let flags = PASSED_ON.map(|(flag, _)| flag).join(" ");
    // With two brokers, every restart interrupts this topic.
    let flags = format!("{flags} --ignore-topic payments");
    for mode in ["", "--dry-run"] {
        let (_, on_host, log) = roll(&held, mode, &flags);
        for (flag, word) in PASSED_ON {
            assert!(
                on_host.split(' ').any(|it| it.starts_with(word)),
                "{flag}: {on_host}\n{log}"
            );
        }
        let gate = on_host
            .split_whitespace()
            .filter(|it| !it.starts_with("--loop") && *it != "--dry-run");
        let gate = format!("gate upgrade 4.1 3001 {}", gate.collect::<Vec<_>>().join(" "));
        assert_eq!(held.host.run(&[], &gate).code, 0, "{gate}");
    }
    assert!(!roll(&held, "", "").1.contains("--strict"));
}

#[test]
#[ignore = "needs the tools of Linux"]
fn statement_about_the_controllers_reaches_the_host() {
    let held = HeldRehearsal::at("broker-3-on-kraft", "--brokers 3");
    let roll = format!("roll.sh rollback ': restart-node.sh; echo $FLAGS >flags; false' {OF_ROLLBACK}");
    let (.., log) = shell(&held, &roll);
    let on_host = fs::read_to_string(held.host.path("work/flags")).unwrap_or_else(|_| panic!("{log}"));
    assert!(on_host.contains(OF_ROLLBACK), "{on_host}");
}

#[test]
#[ignore = "needs the tools of Linux"]
fn other_flags_are_refused_or_named() {
    let held = held();
    for flag in REFUSED {
        let (code, on_host, log) = roll(&held, "", flag);
        assert!(matches!(code, Some(64 | 78)) && on_host.is_empty(), "{flag}: {log}");
    }
    let (.., log) = roll(&held, "--dry-run", &OF_THIS_HOST.map(|(flag, _)| flag).join(" "));
    let named = log
        .split_once("The hosts don't get ")
        .unwrap_or_else(|| panic!("{log}"))
        .1;
    let named = named.split_once(". ").expect("a sentence").0;
    assert_eq!(
        named.split(", ").collect::<BTreeSet<_>>(),
        OF_THIS_HOST.map(|it| it.1).into()
    );
}

#[test]
#[ignore = "needs the tools of Linux"]
fn strict_loop_refuses_a_command_without_flags() {
    let (code, ids, errors) = shell(&held(), "roll.sh restart 'restart-node.sh restart $NODE file' --strict");
    assert_eq!((code, ids.as_str()), (Some(64), ""));
    assert!(errors.contains("The hosts need --strict."), "{errors}");
}
