//! `clients` on simulated clusters, in every output format.

use crate::harness::binary::run;
use crate::simulator::rehearsed::HeldRehearsal;

#[test]
fn old_clients_are_found_in_every_format() {
    let held = HeldRehearsal::at(
        "nothing-begun",
        "--brokers 3 --fault 2=old-clients --fault 3=old-clients",
    );
    let document = held.ask("clients 4.4");
    assert_eq!(
        (&document["verdict"], &document["exit_code"]),
        (&"not_yet".into(), &1.into())
    );
    // Brokers 2 and 3 have exporters with different rules.
    assert_eq!(
        document["requests"][0]["brokers"],
        serde_json::json!(["broker/2", "broker/3"]),
        "{document:#}"
    );
    assert_eq!(document["possible_senders"][0]["client_id"], "invoicing");
    let summary = document["summary"].as_str().expect("a summary");
    let ran = |args: &str| held.host.run(&[], &format!("clients 4.4 {args}"));
    assert!(ran("").stdout.starts_with(summary));
    let nagios = ran("-o nagios");
    assert_eq!(nagios.code, 1);
    assert!(
        nagios
            .stdout
            .starts_with(&format!("KRAFT WARNING - {summary} | old_requests=240;0;;0 ")),
        "{nagios:?}"
    );
    let metric =
        "kraft_check_clients_old_requests{cluster=\"\",target=\"4.4\",request=\"OffsetCommit\",version=\"1\"} 80\n";
    assert!(ran("-o prometheus").stdout.contains(metric));
}

#[test]
fn a_restart_makes_the_observation_too_short() {
    let mut held = HeldRehearsal::at("quorum-up", "--brokers 2");
    let complete = held.ask("clients 4.4 --observed 30d");
    assert_eq!(
        complete["summary"],
        "Kafka 4.4 supports all client requests of the last 30 days."
    );
    held.go_on_to("broker-1-in-migration-mode");
    let short = held.ask("clients 4.4");
    assert_eq!(
        (&short["verdict"], &short["exit_code"]),
        (&"unknown".into(), &3.into()),
        "{short:#}"
    );
    assert_eq!(held.ask("clients 4.4 --observed 1s")["verdict"], "complete");
}

#[test]
fn recordings_keep_the_request_metrics() {
    let held = HeldRehearsal::at("metadata-copied", "--brokers 2 --fault 1=old-clients");
    let live = held.ask("clients 4.4 --snapshot clients.json");
    let recorded = held.ask("clients 4.4 --from clients.json");
    assert_eq!(
        (&live["requests"], &live["brokers"]),
        (&recorded["requests"], &recorded["brokers"])
    );
    assert!(held.ask("clients 4.4 --since clients.json")["requests"][0]["none_since"].is_string());
    held.ask("status --snapshot status.json");
    let without = held.host.run(&[], "clients 4.4 --from status.json");
    assert_eq!(without.code, 78, "{without:?}");
}

#[test]
fn old_clients_close_the_gate_of_the_upgrade() {
    let held = HeldRehearsal::at("finalized", "--brokers 2 --fault 1=old-clients");
    let live = held.ask("gate upgrade 4.4 --snapshot upgrade.json");
    assert_eq!(
        (&live["problems"][0]["id"], &live["exit_code"]),
        (&"old-clients".into(), &2.into()),
        "{live:#}"
    );
    let recorded = held.ask("gate upgrade 4.4 --from upgrade.json");
    assert_eq!(
        (&live["verdict"], &live["problems"]),
        (&recorded["verdict"], &recorded["problems"])
    );
    let wait = |flag| {
        held.host
            .run(&[], &format!("wait gate upgrade 4.4 --timeout 5s {flag}"))
    };
    let summary = live["summary"].as_str().expect("a summary");
    assert!(wait("").stdout.starts_with(summary));
    let codes = ["--accept old-clients", "--accept release-sound"].map(|flag| wait(flag).code);
    assert_eq!(codes, [0, 2]);
}

#[test]
fn metrics_endpoints_are_required() {
    let ran = run("clients 4.4 -b 127.0.0.1:1");
    assert_eq!(ran.code, 64);
    assert!(ran.error().contains("--broker-metrics"), "{ran:?}");
}
