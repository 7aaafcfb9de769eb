//! The soak period of the config file, and its way from a loop to the hosts.

use std::fs;

use serde_json::{Value, json};

use crate::simulator::rehearsed::HeldRehearsal;

/// All brokers run KRaft, and `soak.json` proves that. The directory also has the config file `floor.toml`.
fn soaking(settings: &str) -> HeldRehearsal {
    let held = HeldRehearsal::at("broker-2-on-kraft", "--brokers 2 --controllers 1");
    held.host
        .run(&[], "stage brokers-migrated --health --wait --snapshot soak.json");
    let config = fs::read_to_string(held.host.path("work/kraft-check.toml")).expect("a config file");
    held.host.write("work/floor.toml", format!("{settings}\n{config}"));
    held
}

fn with_floor(held: &HeldRehearsal, flags: &str) -> Value {
    held.ask(&format!("gate finalized --config floor.toml {flags}"))
}

#[test]
fn only_an_acceptance_shortens_the_configured_period() {
    let held = soaking("soak = '72h'");
    for (flags, code) in [
        ("--soak 0", 2),
        ("--soak 0 --since soak.json", 1),
        ("--soak 1ms --since soak.json", 1),
    ] {
        let closed = with_floor(&held, flags);
        assert_eq!(closed["exit_code"], code, "{closed:#}");
        assert!(closed["next_actions"].to_string().contains("--accept soak-shortened"));
        let open = with_floor(&held, &format!("{flags} --accept soak-shortened"));
        assert_eq!(
            (&open["exit_code"], &open["accepted"]),
            (&json!(0), &json!(["soak-shortened"]))
        );
    }
    let unfinished = with_floor(&held, "--soak 1h --since soak.json --accept soak-shortened");
    assert_eq!(unfinished["exit_code"], 1, "{unfinished:#}");
    let by_variable = held
        .host
        .run(&[("KRAFT_CHECK_SOAK", "0")], "gate finalized --config floor.toml");
    assert_eq!(by_variable.code, 2, "{by_variable:?}");
}

#[test]
fn flag_lengthens_the_period_and_needs_no_acceptance_after_its_end() {
    let held = soaking("soak = '1ms'\nsoak-proof = 'soak.json'");
    assert_eq!(with_floor(&held, "--soak 1h")["exit_code"], 1);
    let open = with_floor(&held, "--soak 0");
    assert_eq!((&open["exit_code"], &open["accepted"]), (&json!(0), &json!([])));
}

#[test]
fn receipt_stands_for_the_period_and_its_proof_on_another_host() {
    let held = soaking("soak = '1ms'\nsoak-proof = 'missing.json'");
    let receipt = |flags: &str| {
        let answer = held.ask(&format!("gate finalized {flags}"));
        answer["soak_receipt"].as_str().expect("a receipt").to_owned()
    };
    let code = |config: &str, receipt: &str| {
        let gate = format!("gate finalized {config} --soak-receipt {receipt}");
        held.host.run(&[], &gate).code
    };
    for (flags, codes) in [
        ("--soak 1ms --since soak.json", [0, 0]),
        ("--soak 1h --since soak.json", [1, 1]),
        ("--soak 0", [0, 1]),
    ] {
        let receipt = receipt(flags);
        assert_eq!(
            ["", "--config floor.toml"].map(|config| code(config, &receipt)),
            codes,
            "{flags}"
        );
    }
    let edited = receipt("--soak 1h --since soak.json").replacen("3600000", "1", 1);
    assert_eq!(code("", &edited), 64);
}
