//! Tests for `rehearse`: all phases, `--hold`, and the report for every fault.

use std::collections::BTreeSet;
use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::path::PathBuf;
use std::process::{Child, ChildStderr, Command, Stdio};
use std::sync::Barrier;
use std::thread::{scope, sleep};
use std::time::{Duration, Instant};

use serde_json::Value;
use tokio::runtime::Builder;

use crate::cli::signals;
use crate::harness::binary::run;
use crate::harness::host::Host;
use kraft_check::questions::migration::complete::evaluate_stages;
use kraft_check::simulator::{Fault, Rehearsal, Version};
use support::recordings::snapshots;

/// A running `rehearse --hold` with a separate working directory.
pub(crate) struct HeldRehearsal {
    pub(crate) host: Host,
    process: Child,
    stderr: BufReader<ChildStderr>,
}

impl HeldRehearsal {
    /// Returns once the configuration file exists.
    pub(crate) fn at(phase: &str, flags: &str) -> Self {
        let host = Host::new();
        // With this umask, kraft-check could write a config file that it rejects.
        let mut process = Command::new("sh")
            .current_dir(host.path("work"))
            .env_clear()
            .env("TMPDIR", host.path("home"))
            .args([
                "-c",
                "umask 002 && exec \"$0\" \"$@\"",
                env!("CARGO_BIN_EXE_kraft-check"),
            ])
            .args(["rehearse", "--hold", phase])
            .args(flags.split_whitespace())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .expect("the binary starts");
        let stderr = BufReader::new(process.stderr.take().expect("standard error"));
        let mut held = Self { host, process, stderr };
        held.wait_for(phase);
        held
    }

    fn wait_for(&mut self, phase: &str) {
        let mut line = String::new();
        self.stderr.read_line(&mut line).expect("a line");
        assert!(line.starts_with(&format!("holding {phase}: ")), "{line}");
    }

    /// Advances to the next phase, which must be `phase`.
    pub(crate) fn go_on_to(&mut self, phase: &str) {
        self.process
            .stdin
            .as_mut()
            .expect("standard input")
            .write_all(b"\n")
            .expect("a line");
        self.wait_for(phase);
    }

    pub(crate) fn ask(&self, args: &str) -> Value {
        self.host.run(&[], &format!("{args} -o json --findings")).json()
    }

    fn config(&self) -> PathBuf {
        self.host.path("work/kraft-check.toml")
    }
}

impl Drop for HeldRehearsal {
    fn drop(&mut self) {
        // The process may have exited already.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

fn verdicts(cluster_status: &Value) -> Vec<&str> {
    let stages = cluster_status["stages"].as_array().expect("stages");
    stages
        .iter()
        .map(|stage| stage["verdict"].as_str().expect("a verdict"))
        .collect()
}

#[test]
fn rehearsal_covers_migration_and_rollback_on_every_release() {
    for version in Version::ALL {
        let document = run(&format!("rehearse --kafka {version} --brokers 2 -o json")).json();
        let phases = document["phases"].as_array().expect("phases");
        let of = |id: &str| {
            let phase = phases
                .iter()
                .find(|phase| phase["id"] == id)
                .unwrap_or_else(|| panic!("no phase {id}"));
            verdicts(phase)
        };
        assert_eq!(of("nothing-begun"), ["unknown", "not_yet", "not_yet", "not_yet"]);
        assert_eq!(of("metadata-copied"), ["complete", "complete", "not_yet", "not_yet"]);
        assert_eq!(of("broker-2-on-kraft"), ["complete", "complete", "complete", "not_yet"]);
        assert_eq!(of("finalized"), ["complete"; 4]);
        assert_eq!(
            of("broker-2-back-on-zookeeper"),
            ["unknown", "not_yet", "not_yet", "not_yet"]
        );
    }
}

#[test]
fn table_fits_80_columns_and_ends_with_a_command_for_a_real_cluster() {
    let ran = run("rehearse --brokers 3");
    assert_eq!(ran.code, 0, "{ran:?}");
    assert!(ran.stdout.lines().all(|line| line.len() < 80), "{}", ran.stdout);
    let row = |title: &str| {
        let cells = ran
            .stdout
            .lines()
            .find_map(|line| line.strip_prefix(title))
            .expect("a row");
        cells
            .split("  ")
            .map(str::trim)
            .filter(|cell| !cell.is_empty())
            .collect::<Vec<_>>()
    };
    assert_eq!(
        row("broker 3 on KRaft"),
        ["complete", "complete", "complete", "not yet"]
    );
    assert!(
        ran.stdout
            .ends_with("  kraft-check stage brokers-migrated -b HOST:PORT\n"),
        "{}",
        ran.stdout
    );
}

#[test]
fn free_ports_are_below_those_of_outgoing_connections() {
    let status = HeldRehearsal::at("finalized", "--brokers 3").ask("status");
    let nodes = status["nodes"].as_array().expect("nodes");
    let ports = nodes
        .iter()
        .filter_map(|node| node["endpoint"].as_str()?.strip_prefix("127.0.0.1:")?.parse().ok());
    assert_eq!(
        ports.filter(|port: &u16| (10_000..32_768).contains(port)).count(),
        6,
        "{status:#}"
    );
}

#[test]
fn rehearsals_that_start_at_the_same_time_share_no_port() {
    const THREADS: usize = 4;
    let barrier = Barrier::new(THREADS);
    for seed in 0..50 {
        let start = || {
            let runtime = Builder::new_current_thread().enable_all().build().expect("a runtime");
            // All threads try the same ports.
            fastrand::seed(seed);
            barrier.wait();
            runtime
                .block_on(Rehearsal::start(Version::V3_9, 30, 3, &[]))
                .expect("ports")
        };
        let rehearsals = scope(|scope| {
            [start; THREADS]
                .map(|it| scope.spawn(it))
                .map(|it| it.join().expect("a start"))
        });
        let addresses: BTreeSet<_> = rehearsals
            .iter()
            .flat_map(Rehearsal::brokers)
            .map(|(_, it)| it)
            .collect();
        assert_eq!(addresses.len(), THREADS * 30);
    }
}

#[test]
fn fixed_ports_belong_to_one_rehearsal_at_a_time() {
    // Above the ports of real clusters and below those of the system. The process id separates test runs on one
    // machine.
    let flags = format!("--brokers 2 --first-port {}", 32_000 + std::process::id() % 38 * 20);
    // No controller listens in this phase, but their ports are reserved.
    let held = HeldRehearsal::at("nothing-begun", &flags);
    let second = run(&format!("rehearse {flags}"));
    assert!(
        second.code == 70 && second.error().contains("Try another --first-port"),
        "{second:?}"
    );
    assert_eq!(held.ask("stage finalized")["verdict"], "not_yet");
    drop(held);
    let next = run(&format!("rehearse {flags}"));
    assert_eq!(next.code, 0, "closed connections don't block the ports: {next:?}");
}

#[test]
fn rehearsed_phases_have_the_verdicts_of_real_clusters() {
    const SAME: [(&str, &str); 12] = [
        ("nothing-begun", "3.8.1/forward/01-pure-zookeeper"),
        ("quorum-up", "3.8.1/forward/02-controllers-up"),
        ("broker-1-in-migration-mode", "3.8.1/forward/03-one-broker-flagged"),
        ("metadata-copied", "3.8.1/forward/04-all-in-migration-mode"),
        ("broker-1-on-kraft", "3.8.1/forward/05-one-broker-on-kraft"),
        ("broker-2-on-kraft", "3.8.1/forward/06-all-brokers-on-kraft"),
        (
            "controller-3001-without-the-flag",
            "3.8.1/forward/07-one-controller-without-the-flag",
        ),
        ("finalized", "3.8.1/forward/08-finalized"),
        ("broker-1-back-in-migration-mode", "3.9.2/back/02-one-broker-back"),
        ("broker-2-back-in-migration-mode", "3.9.2/back/03-all-brokers-back"),
        ("controllers-removed", "3.9.2/back/05-a-broker-is-the-controller"),
        ("broker-2-back-on-zookeeper", "3.9.2/back/07-back-on-zookeeper"),
    ];
    let document = run("rehearse --kafka 3.8 --brokers 2 -o json").json();
    for (id, recorded) in SAME {
        let phase = document["phases"]
            .as_array()
            .expect("phases")
            .iter()
            .find(|phase| phase["id"] == id);
        let (_, snapshot) = snapshots()
            .iter()
            .find(|(name, _)| name == recorded)
            .expect("a recorded phase");
        let real: Vec<&str> = evaluate_stages(snapshot)
            .iter()
            .map(|report| report.verdict.word())
            .collect();
        assert_eq!(verdicts(phase.expect("the phase")), real, "{id} as {recorded}");
    }
}

#[test]
fn held_rehearsal_advances_on_each_input_line() {
    let mut held = HeldRehearsal::at("broker-2-on-kraft", "--brokers 3");
    let first = held.ask("stage brokers-migrated");
    let findings = first["findings"].as_array().expect("findings");
    let not_yet = findings.iter().filter(|finding| finding["status"] == "not_yet").count();
    assert_eq!((&first["verdict"], not_yet), (&"not_yet".into(), 1), "{first}");
    held.go_on_to("broker-3-on-kraft");
    assert_eq!(held.ask("stage brokers-migrated")["verdict"], "complete");
    assert_eq!(held.ask("status")["stage"]["id"], "brokers-migrated");

    let text = fs::read_to_string(held.config()).expect("the settings");
    assert!(text.starts_with("# Written by kraft-check rehearse"), "{text}");
    signals::send("-TERM", held.process.id());
    held.process.wait().expect("it ends");
    assert!(!held.config().exists(), "the configuration file is deleted at the end");
}

#[test]
fn rehearsal_ends_with_a_report_after_the_last_phase() {
    let mut held = HeldRehearsal::at("broker-1-back-on-zookeeper", "--brokers 1 --controllers 1 -o json");
    drop(held.process.stdin.take().map(|mut stdin| stdin.write_all(b"\n")));
    let began = Instant::now();
    while held.process.try_wait().expect("a process").is_none() {
        assert!(
            began.elapsed() < Duration::from_secs(20),
            "the rehearsal doesn't end after its last phase"
        );
        sleep(Duration::from_millis(20));
    }
    let mut text = String::new();
    std::io::Read::read_to_string(held.process.stdout.as_mut().expect("its output"), &mut text).expect("text");
    let document: Value = serde_json::from_str(&text).expect("one document");
    crate::harness::schema::holds(&document);
    assert_eq!(
        document["phases"].as_array().expect("phases").len(),
        1,
        "only the held phase is reported"
    );
    assert!(!held.config().exists());
}

#[test]
fn rehearsal_does_not_overwrite_a_foreign_config_file() {
    let host = Host::with("timeout = \"10s\"\n");
    let ran = host.run(&[], "rehearse --hold first");
    assert_eq!(ran.code, 74);
    assert!(
        ran.error()
            .contains("kraft-check.toml exists and belongs to another program"),
        "{ran:?}"
    );
    assert_eq!(
        fs::read_to_string(host.path("work/kraft-check.toml")).expect("the file"),
        "timeout = \"10s\"\n"
    );
}

#[test]
fn invalid_rehearse_arguments_give_a_one_line_error() {
    for (args, words) in [
        (
            "--hold metadata-copy",
            "unknown phase 'metadata-copy'. Did you mean 'metadata-copied'",
        ),
        ("--hold xyz", "unknown phase 'xyz'. --hold help lists all phases"),
        ("--fault 2=silence", "unknown fault 'silence'. Did you mean 'silent'"),
        ("--fault 2=xyz", "unknown fault 'xyz'. --fault help lists the faults"),
        ("--fault 2", "'2' is invalid. Use NODE=FAULT"),
        (
            "--fault 7=silent",
            "silent requires a node, not 7. The brokers are 1-5, the controllers 3001-3003",
        ),
        ("--fault 3001=controller-id-stuck", "requires a broker"),
        ("--fault 1=page-html", "requires a controller"),
        ("--fault 1=unexpected", "requires an unused id"),
        ("--fault 1=cut:2s", "cut has no duration"),
        ("--fault 1=slow:soon", "'soon' is not a duration"),
        ("--kafka 3.4", "not one of 3.5, 3.6"),
        ("--kafka 4.4", "For Kafka 4, use --hold upgrade-finalized"),
        (
            "status",
            "command needs a phase, such as: kraft-check rehearse --hold broker-1-on-kraft status",
        ),
        ("--brokers 0", "0 is not in 1..=10000"),
    ] {
        let ran = run(&format!("rehearse {args}"));
        assert_eq!((ran.code, ran.stderr.lines().count()), (64, 1), "{args}: {ran:?}");
        assert!(ran.error().contains(words), "{args}: {}", ran.error());
    }
}

#[test]
fn help_lists_all_phases_and_faults() {
    let phases = run("rehearse --hold help");
    assert_eq!((phases.code, phases.stderr.as_str()), (0, ""));
    let ids: Vec<&str> = phases
        .stdout
        .lines()
        .filter_map(|line| line.split_once("  "))
        .map(|(id, _)| id)
        .collect();
    let document = run("rehearse -o json").json();
    let all = document["phases"].as_array().expect("phases");
    assert_eq!(
        ids,
        all.iter()
            .map(|phase| phase["id"].as_str().expect("an id"))
            .collect::<Vec<_>>()
    );
    let faults = run("rehearse --fault help");
    let is_listed = |name| faults.stdout.lines().any(|line| line.starts_with(name));
    assert_eq!(
        (faults.code, is_listed("zookeeper-down"), is_listed("lying-counts")),
        (0, true, false)
    );
    let without_replicas = run("rehearse --brokers 50 --fault 31=under-replicated");
    assert!(
        without_replicas.error().contains("requires a broker with replicas"),
        "{without_replicas:?}"
    );
}

/// Faults, stage, expected verdict, and text that the report must contain.
const FAULTS: [(&str, &str, &str, &str); 31] = [
    ("2=down", "brokers-in-migration", "unknown", "Broker 2 (127.0.0.1:"),
    ("2=refuse", "brokers-in-migration", "unknown", "Broker 2 (127.0.0.1:"),
    ("2=silent", "brokers-in-migration", "unknown", "no answer within "),
    ("2=slow", "brokers-in-migration", "unknown", "no answer within "),
    ("2=slow:20ms", "brokers-in-migration", "complete", "all 5 brokers"),
    (
        "2=cut",
        "brokers-in-migration",
        "unknown",
        "the connection was closed after",
    ),
    ("2=drip", "brokers-in-migration", "unknown", "no answer within "),
    (
        "2=garbage",
        "brokers-in-migration",
        "unknown",
        "ApiVersions failed with error 21845",
    ),
    (
        "2=other-correlation-id",
        "brokers-in-migration",
        "unknown",
        "the response has correlation id",
    ),
    (
        "2=huge",
        "brokers-in-migration",
        "unknown",
        "the response to ApiVersions is too long",
    ),
    (
        "2=lying-counts",
        "brokers-in-migration",
        "unknown",
        "2147483647 elements, but only",
    ),
    (
        "2=error-35",
        "brokers-in-migration",
        "unknown",
        "every version of ApiVersions (error 35)",
    ),
    (
        "2=closes-after-first",
        "brokers-in-migration",
        "unknown",
        "closed before the response was complete",
    ),
    (
        "2=other-cluster",
        "brokers-in-migration",
        "blocked",
        "another-cluster-by-fault (broker 2)",
    ),
    (
        "2=flag-off",
        "brokers-in-migration",
        "blocked",
        "although Kafka has migrated the metadata",
    ),
    (
        "3001=lagging 3002=lagging",
        "quorum-provisioned",
        "not_yet",
        " s behind the leader",
    ),
    (
        "3001=two-leaders 3002=two-leaders",
        "quorum-provisioned",
        "blocked",
        "Two controllers lead in the same epoch",
    ),
    (
        "3001=no-leader",
        "quorum-provisioned",
        "not_yet",
        "The controller quorum has no leader",
    ),
    (
        "3001=early-finalization",
        "brokers-migrated",
        "blocked",
        "but the migration is finalized",
    ),
    (
        "3001=not-fetching 3002=not-fetching",
        "quorum-provisioned",
        "not_yet",
        " s behind the leader",
    ),
    ("3001=epoch-moves", "brokers-in-migration", "complete", "all 5 brokers"),
    (
        "300*=dual-write-stopped",
        "brokers-in-migration",
        "blocked",
        "no longer write changes to ZooKeeper",
    ),
    (
        "9=unexpected",
        "brokers-in-migration",
        "not_yet",
        "Broker 9 is in the cluster but not in --expect-brokers",
    ),
    (
        "2=controller-id-stuck",
        "brokers-in-migration",
        "not_yet",
        "follow the KRaft controllers",
    ),
    (
        "3001=page-refused",
        "brokers-in-migration",
        "complete",
        "/metrics): connection refused",
    ),
    // Without these metrics, the migration state comes from the log, and no error is reported.
    (
        "300*=page-without-metric",
        "brokers-in-migration",
        "complete",
        "all 5 brokers",
    ),
    (
        "300*=page-not-loaded",
        "brokers-in-migration",
        "complete",
        "all 5 brokers",
    ),
    (
        "300*=page-two-values",
        "brokers-in-migration",
        "unknown",
        "the metrics endpoint has ZkMigrationState twice, as 1 and 2",
    ),
    (
        "300*=page-endless",
        "brokers-in-migration",
        "complete",
        "the response is larger than 32 MiB",
    ),
    (
        "300*=page-redirect",
        "brokers-in-migration",
        "complete",
        "redirects to another URL (HTTP 302)",
    ),
    (
        "300*=page-html",
        "brokers-in-migration",
        "complete",
        "line 1 isn't a sample",
    ),
];

/// Faults that no stage checks for.
const DEEPER: [&str; 27] = [
    "2=fenced",
    "4=reassigning",
    "4=under-replicated",
    "4=offline",
    "3=topics-hidden",
    "5=some-topics-hidden",
    "4=topic-deletion",
    "2=other-release",
    "3001=reassignments-silent",
    "3002=reassignments-denied",
    "3003=metadata-errors",
    "300*=write-behind",
    "3001=settings-missing",
    "3002=zookeeper-down",
    "1=small-segments",
    "2=future-records",
    "2=old-clients",
    "3003=other-address",
    "1=other-topic-id",
    "1=topic-id-lost",
    "1=long-retention-in-zookeeper",
    "1=short-retention-in-zookeeper",
    "1=short-retention-in-kraft",
    "1=acl-in-zookeeper",
    // These need a dynamic quorum.
    "3001=no-static-list",
    "3002=not-added",
    "3003=new-disk",
];

#[test]
fn faults_outside_stage_checks_do_not_affect_stages() {
    shows(&DEEPER.join(" "), "brokers-in-migration", "complete", "all 5 brokers");
}

#[test]
fn every_fault_is_explained_in_the_report() {
    for name in Fault::ALL.map(|(fault, ..)| fault.name()) {
        let name = format!("={name}");
        let given = FAULTS.iter().map(|(given, ..)| *given).chain(DEEPER);
        assert!(given.into_iter().any(|given| given.contains(&name)), "{name}");
    }
    // Run in parallel, because most of the time is spent waiting for timeouts.
    std::thread::scope(|scope| {
        for some in FAULTS.chunks(5) {
            scope.spawn(move || {
                for (faults, stage, verdict, words) in some {
                    shows(faults, stage, verdict, words);
                }
            });
        }
    });
}

fn shows(faults: &str, stage: &str, verdict: &str, words: &str) {
    let all = ["3001", "3002", "3003"].map(|id| faults.replace("300*", id)).join(" ");
    let each = if faults.contains('*') { all.as_str() } else { faults };
    let flags: Vec<String> = each
        .split_whitespace()
        .map(|fault| format!("--fault {fault}"))
        .collect();
    let held = HeldRehearsal::at("metadata-copied", &flags.join(" "));
    // An endless page is read up to its limit, which takes seconds on a busy machine.
    let document = held.ask(&format!("stage {stage} --page-timeout 60"));
    assert_eq!(document["verdict"], verdict, "{faults}: {document:#}");
    assert!(document.to_string().contains(words), "{faults}: {document:#}");
}
