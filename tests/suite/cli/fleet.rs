//! One report for several clusters, and the pause that a team shares.

use std::collections::BTreeSet;
use std::fs;
use std::process::Command;

use kraft_check::simulator::Rehearsal;
use serde_json::Value;
use support::ports::async_listener;
use tokio::task::spawn_blocking;

use crate::harness::binary::run_command;
use crate::harness::host::Host;
use crate::harness::schema;
use crate::reviewed::transcripts::rehearse;
use crate::simulator::rehearsed::HeldRehearsal;

const PHASES: [&str; 5] = [
    "quorum-up",
    "broker-1-in-migration-mode",
    "metadata-copied",
    "broker-1-on-kraft",
    "finalized",
];
const HEALTHY: usize = 45;

/// The broken clusters and their exit codes, in the order of the report.
const BROKEN: [(&str, u8); 5] = [
    ("blocked", 2),
    ("settings-missing", 1),
    ("hanging", 3),
    ("unreachable", 3),
    ("wrong-file", 3),
];

async fn start(name: &str, phase: &str, faults: &str) -> (Rehearsal, String) {
    let rehearsal = rehearse(2, phase, faults, &format!("{name:-<22}")).await;
    let brokers = rehearsal.brokers();
    let controllers = rehearsal.controllers();
    // All of them share one thread, so they can be slow.
    let addresses = format!(
        "bootstrap-server = '{}'\nbootstrap-controller = '{}'\nrequest-timeout = '20s'\n",
        brokers[0].1, controllers[0].1
    );
    (rehearsal, addresses)
}

#[tokio::test]
async fn one_report_covers_50_clusters() {
    let mut running = Vec::new();
    let mut config = String::new();
    let mut add = |name: &str, settings: &str| config.extend(["[clusters.", name, "]\n", settings]);
    let healthy = (0..HEALTHY).map(|index| (format!("healthy-{index}"), PHASES[index % PHASES.len()], ""));
    let broken = [
        ("blocked".to_owned(), "broker-1-on-kraft", "2=flag-off"),
        (
            "settings-missing".to_owned(),
            "metadata-copied",
            "3001=settings-missing",
        ),
    ];
    for (name, phase, faults) in healthy.chain(broken) {
        let (rehearsal, addresses) = start(&name, phase, faults).await;
        running.push(rehearsal);
        add(&name, &addresses);
    }
    // The system accepts connections, but nobody answers.
    let hanging = async_listener();
    add(
        "hanging",
        &format!("bootstrap-server = '{}'\n", hanging.local_addr().expect("an address")),
    );
    add("unreachable", "bootstrap-server = '127.0.0.1:1'\n");
    add(
        "wrong-file",
        "bootstrap-server = '127.0.0.1:1'\ncommand-config = 'missing.properties'\n",
    );
    let host = Host::with(&config);
    spawn_blocking(move || check_formats(&host)).await.expect("no failure");
}

fn check_formats(host: &Host) {
    let ran = host.run(&[], "status --all");
    let lines: Vec<&str> = ran.stdout.lines().collect();
    assert_eq!(
        (ran.code, lines[0]),
        (2, "50 clusters: 1 critical, 1 not ok, 3 unknown, 45 ok.")
    );
    let names: Vec<&str> = lines[2..7]
        .iter()
        .filter_map(|line| line.split_whitespace().next())
        .collect();
    assert_eq!(names, BROKEN.map(|(name, _)| name));
    let rows = lines.iter().filter(|line| line.starts_with("  healthy-"));
    let stages: BTreeSet<&str> = rows.clone().filter_map(|row| row.split_whitespace().nth(3)).collect();
    assert!(
        rows.count() == HEALTHY && stages.contains("brokers-migrated") && stages.contains("finalized"),
        "{ran:?}"
    );
    let hanging = "no answer within 2 s. [timed-out] Retry with --cluster hanging --request-timeout 30s.";
    assert!(lines[4].ends_with(hanging), "{ran:?}");
    let explicit = host.run(&[], "status --cluster hang* --request-timeout 500ms").stdout;
    assert!(explicit.contains("no answer within 0.5 s."), "{explicit}");
    let table = host.run(&[], "plan --cluster healthy-1* -o markdown").stdout;
    assert!(
        table.contains("11 clusters: 11 ready.") && table.matches("\n| healthy-1").count() == 11,
        "{table}"
    );
    let gates = host.run(&[], "gate quorum-provisioned --cluster healthy-1*,blocked");
    assert!(
        gates.code == 2 && gates.stdout.starts_with("12 clusters: 1 blocked, "),
        "{gates:?}"
    );

    let report = host.run(&[], "status --all -o json").json();
    schema::holds(&report);
    let clusters = report["clusters"].as_array().expect("clusters");
    let codes: Vec<(&str, u64)> = clusters[..5]
        .iter()
        .map(|it| {
            (
                it["name"].as_str().expect("a name"),
                it["exit_code"].as_u64().expect("a code"),
            )
        })
        .collect();
    assert_eq!(codes, BROKEN.map(|(name, code)| (name, u64::from(code))));
    assert_eq!(clusters[5]["document"]["kind"], "report");

    let nagios = host.run(&[], "status --all -o nagios");
    assert_eq!(nagios.code, 2);
    assert!(
        nagios
            .stdout
            .starts_with("KRAFT CRITICAL - 50 clusters: 1 critical, 1 not ok, 3 unknown, 45 ok. blocked: ")
            && nagios.stdout.contains(" | clusters=50"),
        "{nagios:?}"
    );
    assert_eq!(nagios.stdout.lines().count(), 6);

    let metrics = host.run(&[], "status --all -o prometheus").stdout;
    let samples: Vec<&str> = metrics
        .lines()
        .filter(|line| line.starts_with("kraft_check_fleet_exit_code{"))
        .collect();
    assert_eq!(samples.len(), 50);
    assert!(
        samples.contains(&"kraft_check_fleet_exit_code{cluster=\"wrong-file\"} 3"),
        "{metrics}"
    );
    assert_eq!(metrics.matches("# TYPE kraft_check_stage gauge").count(), 1);

    let some = host.run(&[], "health --cluster healthy-1*");
    assert_eq!(
        (some.code, some.stdout.lines().next()),
        (0, Some("11 clusters: 11 healthy.")),
        "{some:?}"
    );
}

/// Threads and memory for all of them at once would exceed the limit.
#[test]
fn hundreds_of_clusters_are_checked_in_little_memory_from_a_file_that_is_read_once() {
    let table = |index| format!("[clusters.c{index}]\nbootstrap-server = '127.0.0.1:1'\nexpect-brokers = '1-3'\n");
    let host = Host::new();
    host.write("work/many.toml", (0..300).map(table).collect::<String>());
    let mut shell = Command::new("sh");
    let line = "ulimit -d 300000 && cat many.toml | \"$0\" status --all --config /dev/stdin";
    shell
        .current_dir(host.path("work"))
        .env_clear()
        .args(["-c", line, env!("CARGO_BIN_EXE_kraft-check")]);
    let ran = run_command(shell);
    let lines: Vec<&str> = ran.stdout.lines().collect();
    assert_eq!(
        (ran.code, lines.len(), lines[0]),
        (3, 302, "300 clusters: 300 unknown."),
        "{ran:?}"
    );
}

#[test]
fn several_clusters_are_refused_where_one_is_meant() {
    let addresses = ["bootstrap-server = '127.0.0.1:1'\n"; 2].join("[clusters.a]\n");
    let host = Host::with(&format!("{addresses}[clusters.b]\ntimeout = 1\n"));
    for (args, code, message) in [
        ("wait finalized --all", 64, "a wait is for one cluster"),
        (
            "doctor --all",
            64,
            "only plan, status, stage, gate, health and clients check several clusters",
        ),
        (
            "status --all -b 127.0.0.1:1",
            64,
            "--bootstrap-server describes one cluster",
        ),
        (
            "status --all --snapshot all.json",
            64,
            "--snapshot describes one cluster",
        ),
        (
            "status --cluster prod-*",
            78,
            "unknown cluster 'prod-*'. The file has a, b",
        ),
        ("status --cluster a,c", 78, "unknown cluster 'c'. The file has a, b"),
        (
            "status --cluster a,prod-*",
            78,
            "unknown cluster 'prod-*'. The file has a, b",
        ),
        (
            "gate finalized --all --soak 1h --soak-proof a.json",
            64,
            "--soak-proof describes one cluster",
        ),
        // Each cluster has the same error.
        ("gate restart --cluster a*", 64, "gate restart needs a node"),
    ] {
        let ran = host.run(&[], args);
        assert_eq!(ran.code, code, "{args}: {ran:?}");
        assert!(ran.error().contains(message), "{args}: {ran:?}");
    }
    let ran = host.run(&[], "status --all");
    assert!(ran.stdout.contains("[clusters.b] has no address"), "{ran:?}");
}

#[test]
fn a_copied_address_is_reported() {
    let held = HeldRehearsal::at("finalized", "--brokers 1 --controllers 1");
    let file = held.host.path("work/kraft-check.toml");
    let config = fs::read_to_string(file).expect("a config file");
    let host = Host::with(&format!("[clusters.staging]\n{config}[clusters.production]\n{config}"));
    for format in ["human", "nagios"] {
        let ran = host.run(&[], &format!("status --all -o {format}"));
        let warning = "\nWarning: production and staging are the same cluster (simulated-";
        assert!(ran.code == 0 && ran.stdout.contains(warning), "{ran:?}");
        let one = host.run(&[], &format!("status --cluster prod* -o {format}"));
        assert!(!one.stdout.contains("Warning"), "{one:?}");
    }
    let report = host.run(&[], "health --all -o json").json();
    assert_eq!(report["warnings"][0]["id"], "cluster-repeated");
    assert_eq!(host.run(&[], "explain cluster-repeated").code, 0);
}

#[test]
fn outputs_of_each_cluster_are_written() {
    let host = Host::new();
    let table =
        |name: &str, output: &str| format!("[clusters.{name}]\nbootstrap-server = '127.0.0.1:1'\noutput = {output}\n");
    let config = [
        table("a", "['json=a.json', 'nagios=a.txt']"),
        table("b", "'prometheus=both.prom'"),
        table("c", "'prometheus=both.prom'"),
        "[clusters.d]\nbootstrap-server = '127.0.0.1:1'\n".to_owned(),
    ];
    host.write("work/clusters.toml", config.concat());
    let read = |name: &str| fs::read_to_string(host.path(&format!("work/{name}"))).unwrap_or_default();
    let run = |args: &str| host.run(&[], &format!("health --all {args}"));
    assert_eq!(run("--config clusters.toml -o human").code, 3);
    assert_eq!(
        read("a.json") + &read("both.prom"),
        "",
        "as for one cluster, a flag replaces all outputs"
    );
    assert_eq!(run("--config clusters.toml").code, 3);
    let document: Value = serde_json::from_str(&read("a.json")).expect("a document");
    schema::holds(&document);
    assert_eq!(document["cluster"]["name"], "a");
    assert!(read("a.txt").starts_with("KRAFT CRITICAL - "), "{}", read("a.txt"));
    for cluster in ["b", "c"] {
        assert!(
            read("both.prom").contains(&format!("fleet_exit_code{{cluster=\"{cluster}\"}} 3")),
            "{}",
            read("both.prom")
        );
    }
    assert!(!read("both.prom").contains("cluster=\"d\""));
    // The file could be anyone's.
    host.write("work/kraft-check.toml", config.concat().replace("a.json", "other.json"));
    let warned = run("");
    assert!(
        warned
            .stdout
            .contains("Warning: kraft-check.toml: ignored output to a file. Set --config"),
        "{warned:?}"
    );
    assert_eq!(read("other.json"), "");
}

#[test]
fn clusters_are_selected_by_a_list_of_names_and_patterns() {
    let names = ["prod-1", "prod-2", "test-1", "test-2", "a,b"];
    let table = |name: &&str| format!("[clusters.'{name}']\nbootstrap-server = '127.0.0.1:1'\n");
    let host = Host::with(&names.iter().map(table).collect::<String>());
    for (selection, expected) in [
        ("prod-1,test-1", &["prod-1", "test-1"][..]),
        ("test-1,prod-1,test-1,", &["prod-1", "test-1"]),
        ("test-*,prod-2", &["prod-2", "test-1", "test-2"]),
        ("prod-1,", &["prod-1"]),
    ] {
        let report = host.run(&[("KRAFT_CHECK_CLUSTER", selection)], "health -o json").json();
        let clusters = report["clusters"].as_array().expect("clusters");
        assert_eq!(
            clusters
                .iter()
                .map(|it| it["name"].as_str().expect("a name"))
                .collect::<Vec<_>>(),
            expected
        );
    }
    assert_eq!(
        host.run(&[], "health --cluster a,b -o json").json()["cluster"]["name"],
        "a,b"
    );
}

/// Moves the clock by changing when the recording was made.
fn record_earlier(host: &Host, hours: u64) {
    let file = host.path("work/proof.json");
    let mut recording: Value = serde_json::from_slice(&fs::read(&file).expect("a recording")).expect("JSON");
    for probe in recording["snapshot"]["looks"].as_array_mut().expect("probes") {
        for key in ["began", "ended"] {
            probe[key] = (probe[key].as_u64().expect("a time") - hours * 3_600_000).into();
        }
    }
    fs::write(file, recording.to_string()).expect("a written file");
}

#[test]
fn a_team_keeps_the_pause_of_its_cluster() {
    let held = HeldRehearsal::at("broker-3-on-kraft", "--brokers 3");
    // As in the config file that everybody uses.
    let shared = [("KRAFT_CHECK_SOAK", "72h"), ("KRAFT_CHECK_SOAK_PROOF", "proof.json")];
    let run = |args: &str| held.host.run(&shared, args);

    let unproved = run("gate finalized");
    assert_eq!(unproved.code, 1, "{unproved:?}");
    assert!(
        unproved.stdout.contains("kraft-check status --snapshot proof.json\n"),
        "{unproved:?}"
    );
    assert_eq!(run("status --snapshot proof.json").code, 0);

    record_earlier(&held.host, 20);
    let closed = run("gate finalized");
    assert_eq!(closed.code, 1, "{closed:?}");
    assert!(closed.stdout.contains("Opens on 20"), "{closed:?}");
    let status = run("status");
    assert!(status.stdout.contains("Next: wait until 20"), "{status:?}");
    let refused = run("status --snapshot proof.json");
    assert!(
        refused.code == 64 && refused.error().contains("delete this file first"),
        "{refused:?}"
    );

    record_earlier(&held.host, 53);
    let open = run("gate finalized");
    assert!(open.code == 0 && open.stdout.starts_with("simulated: Open"), "{open:?}");
}

#[test]
fn markdown_contains_the_time_and_the_command() {
    let ran = Host::new().run(&[], "status -b 127.0.0.1:1 -o markdown -t 2s");
    assert_eq!(ran.code, 3, "{ran:?}");
    let command =
        "- Command: `kraft-check status --output markdown --bootstrap-server 127.0.0.1:1 --timeout 2s`\n- Time: 20";
    assert!(
        ran.stdout.starts_with(command) && ran.stdout.ends_with("```\n"),
        "{ran:?}"
    );
}
