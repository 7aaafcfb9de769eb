//! `-o next` and `roll.sh`, with a held simulation that restarts its nodes.

use std::fs;
use std::path::Path;
use std::process::Command;

use support::programs::example;

use crate::harness::binary::run;
use crate::simulator::rehearsed::HeldRehearsal;

const RESTART: &str = r#"kraft-check rehearse --restart "$NODE""#;

/// Returns the exit code, the nodes that the loop has named, and its errors.
pub(super) fn shell(held: &HeldRehearsal, script: &str) -> (Option<i32>, String, String) {
    let binaries = Path::new(env!("CARGO_BIN_EXE_kraft-check"))
        .parent()
        .expect("a folder")
        .display();
    let path = format!("{binaries}:{}/scripts:/usr/bin:/bin", env!("CARGO_MANIFEST_DIR"));
    let mut sh = Command::new("sh");
    let output = sh
        .args(["-c", script])
        .current_dir(held.host.path("work"))
        .env_clear()
        .env("PATH", path)
        .env("ROLL_WATCH", "0")
        .output()
        .expect("sh starts");
    let [stdout, stderr] = [output.stdout, output.stderr].map(|it| String::from_utf8(it).expect("text"));
    println!("{stdout}{stderr}");
    let ids = stdout
        .lines()
        .filter_map(|line| line.split_once(" on 127.0.0.1, ")?.0.rsplit('/').next());
    (output.status.code(), ids.collect::<Vec<_>>().join(" "), stderr)
}

#[test]
#[ignore = "needs the tools of Linux"]
fn loop_of_the_manual_migrates_the_simulation() {
    let held = HeldRehearsal::at("quorum-up", "--brokers 2 --files nodes");
    let (code, ids, _) = shell(&held, &example("docs/rehearsal.md", "## Rehearse your loop", "sh"));
    assert_eq!((code, ids.as_str()), (Some(0), "1 2 1 2 3001 3003 3002"));
    assert_eq!(held.ask("stage finalized --health")["verdict"], "complete");
    for phase in ["zookeeper", "brokers-in-migration", "brokers-migrated"] {
        let old = format!("check-file.sh {phase} 1 nodes/1.properties.before-brokers-in-migration-*");
        assert_eq!(shell(&held, &old).0, Some(2), "{phase}");
    }
    assert_eq!(
        shell(&held, "check-file.sh brokers-migrated 1 nodes/1.properties").0,
        Some(0)
    );
}

#[test]
#[ignore = "needs the tools of Linux"]
fn loop_stops_at_a_failure_and_resumes() {
    let held = HeldRehearsal::at("broker-3-on-kraft", "--brokers 3");
    for (script, named, reason) in [
        ("roll.sh finalized true".to_owned(), "", "no soak period is set"),
        (
            "roll.sh restart 'exit 75'".to_owned(),
            "3001",
            "failed: controller/3001",
        ),
        (
            "ROLL_RETRIES=1 roll.sh restart true".to_owned(),
            "3001",
            "had no effect: controller/3001",
        ),
        (
            format!("roll.sh restart '[ $NODE != broker/1 ] && {RESTART}'"),
            "3001 3003 3002 1",
            "failed: broker/1",
        ),
    ] {
        let (code, ids, errors) = shell(&held, &script);
        assert!(
            code == Some(2) && ids == named && errors.contains(reason),
            "{script}: {code:?} {ids}"
        );
    }
    let codes = [3001, 1, 2].map(|id| {
        held.host
            .run(&[], &format!("gate restart {id} --restarted-since .roll-restart/start"))
            .code
    });
    assert_eq!(codes, [4, 0, 1]);
    let (code, ids, _) = shell(&held, &format!("roll.sh restart '{RESTART}' --skip 2"));
    assert_eq!(
        (code, ids.as_str(), held.host.path("work/.roll-restart").exists()),
        (Some(0), "1 3", false)
    );
}

#[test]
#[ignore = "needs the tools of Linux"]
fn loop_keeps_the_other_files_of_its_directory() {
    let held = HeldRehearsal::at("broker-3-on-kraft", "--brokers 3");
    let roll = "ROLL_STATE=prod roll.sh brokers-migrated true";
    fs::create_dir(held.host.path("work/prod")).expect("a directory");
    for name in ["soak.json", "start", "named"] {
        held.host.write(&format!("work/prod/{name}"), "mine");
    }
    let (code, _, errors) = shell(&held, roll);
    assert!(
        code == Some(64) && errors.contains("would overwrite prod/named"),
        "{code:?} {errors}"
    );

    let (code, ..) = shell(
        &held,
        &format!("mv prod/named prod/other && {roll} && cat prod/* >kept"),
    );
    assert_eq!(code, Some(0));
    assert_eq!(
        fs::read_to_string(held.host.path("work/kept")).expect("a file"),
        "mine".repeat(3)
    );
}

#[test]
#[ignore = "needs the tools of Linux"]
fn loop_continues_a_run_from_two_days_ago() {
    let held = HeldRehearsal::at("nothing-begun", "--brokers 2");
    let interrupted = "mkdir .roll-restart && kraft-check status -q --snapshot .roll-restart/start && \
        kraft-check rehearse --restart 2 && cd .roll-restart && touch next && \
        echo broker/2 127.0.0.1 >restarted && touch -d '50 hours ago' start";
    assert_eq!(shell(&held, interrupted).0, Some(0));
    let roll = format!("roll.sh restart '{RESTART}' --stable-for 1s --snapshot last >log");
    let checks = "grep -q 'is 50h 0m old' log && test -s last && test ! -e .roll-restart";
    let (code, ids, _) = shell(&held, &format!("{roll}; cat log; {checks}"));
    assert_eq!((code, ids.as_str()), (Some(0), "1"));
}

#[test]
#[ignore = "needs the tools of Linux"]
fn loop_refuses_an_everyday_restart_from_weeks_ago() {
    let held = HeldRehearsal::at("nothing-begun", "--brokers 2");
    let roll = format!("roll.sh restart '{RESTART}' --health");
    assert_eq!(shell(&held, "roll.sh restart false").0, Some(2));
    let (code, ids, errors) = shell(&held, &format!("touch -d '40 days ago' .roll-restart/*; {roll}"));
    assert_eq!((code, ids.as_str()), (Some(2), ""));

    let (_, repair) = errors.split_once("To continue: ").expect("a command");
    let (code, ids, _) = shell(&held, &format!("{repair}{roll}"));
    assert_eq!((code, ids.as_str()), (Some(0), "2 1"));
}

#[test]
#[ignore = "needs the tools of Linux"]
fn loop_rolls_back_beside_a_dead_broker() {
    let held = HeldRehearsal::at("again-all-on-kraft", "--brokers 3 --fault 3=down --files nodes");
    let restart = r#"restart-node.sh "$STEP" "$NODE" "nodes/${NODE#*/}.properties" $FLAGS"#;
    let with_file = format!(r#"KAFKA_RESTART='{RESTART} --server-properties "nodes/${{NODE#*/}}.properties"'"#);
    let roll = format!("{with_file} roll.sh rollback '{restart}' --accept broker-answers:3");
    let (code, ids, _) = shell(&held, &roll);
    assert_eq!((code, ids.as_str()), (Some(2), ""), "writes would fail");
    let (code, ids, errors) = shell(&held, &format!("{roll},may-restart"));
    assert_eq!((code, ids.as_str()), (Some(2), "1 2"));
    assert!(errors.contains("Paused: "), "{errors}");
}

#[test]
fn interruptions_of_a_rolling_step_name_no_node() {
    let gate = "gate rollback --accept broker-answers:3,may-restart --without-interruption -o next";
    let ran = run(&format!(
        "rehearse --hold again-all-on-kraft --brokers 3 --fault 3=down {gate}"
    ));
    assert!(
        ran.code == 2 && ran.stderr.contains("used during some of the restarts: 1"),
        "{ran:?}"
    );
}

#[test]
fn acceptance_of_failing_writes_never_stops_the_last_broker() {
    let held = HeldRehearsal::at("again-all-on-kraft", "--brokers 3 --fault 2=down --fault 3=down");
    let codes = ["may-restart", "restart-anyway"].map(|id| {
        let gate = format!("gate rollback broker/1 --accept broker-answers:3,{id}");
        held.host.run(&[], &gate).code
    });
    assert_eq!(codes, [1, 0]);
}

#[test]
fn last_timeout_counts() {
    let ran = run("rehearse --hold metadata-copied gate finalized --wait --timeout 1h --timeout 2s");
    assert_eq!(ran.code, 124, "{ran:?}");
}

#[test]
fn acceptance_without_an_id_never_covers_an_own_restart() {
    let held = HeldRehearsal::at("again-all-on-kraft", "--brokers 6 --fault 1=down");
    let gate = "gate rollback --accept broker-answers,may-restart";
    let codes = ["", "--own-restarts 1"].map(|flag| held.host.run(&[], &format!("{gate} {flag}")).code);
    assert_eq!(codes, [0, 1]);
}

#[test]
fn gate_needs_a_soak_period_until_the_finalization_has_begun() {
    for (phase, flags, code) in [
        ("again-all-on-kraft", "", 2),
        ("again-all-on-kraft", "--soak 0", 0),
        ("controller-3001-without-the-flag", "", 0),
        ("finalized", "", 4),
    ] {
        let ran = run(&format!("rehearse --hold {phase} gate finalized {flags}"));
        assert_eq!(ran.code, code, "{phase} {flags}: {ran:?}");
    }
}

/// A simulated node doesn't report its file. `tests/real_kafka/loops` has the changes of real files.
#[test]
fn strict_gate_needs_consent_if_it_cannot_compare_the_file() {
    let held = HeldRehearsal::at("metadata-copied", "--brokers 2 --files nodes");
    for (flags, code, readiness) in [
        ("", 0, "fits"),
        ("--strict", 2, "flawed"),
        ("--strict --accept only-changes-of-step", 0, "fits"),
    ] {
        let gate = format!(
            "gate brokers-migrated 1 -o lines -o properties=new --server-properties nodes/1.properties {flags}"
        );
        let ran = held.host.run(&[], &gate);
        assert!(
            ran.code == code && ran.stdout.contains(&format!("\nfile {readiness}\n")),
            "{flags}: {ran:?}"
        );
    }
}

#[test]
fn lines_have_the_flags_for_another_host() {
    let flags = "--accept=broker-answers --ignore-topic=audit --at-once=2";
    let ran = run(&format!(
        "rehearse --hold metadata-copied gate brokers-migrated -o lines {flags}"
    ));
    let passed_on: Vec<&str> = ran
        .stdout
        .lines()
        .filter_map(|line| line.strip_prefix("flag "))
        .collect();
    assert!(passed_on.join(" ").ends_with(flags), "{ran:?}");
}

#[test]
fn wait_notices_a_proof_that_is_saved_later() {
    let held = HeldRehearsal::at("broker-2-on-kraft", "--brokers 2");
    let script = "export KRAFT_CHECK_SOAK=1s KRAFT_CHECK_SOAK_PROOF=new/soak.json
        kraft-check gate finalized --wait --timeout 1m 2>progress &
        until grep -qs 'nothing proves' progress; do kill -0 $! || exit; sleep 0.1; done
        kraft-check status --snapshot new/soak.json && wait $!";
    assert_eq!(shell(&held, script).0, Some(0));
}

#[test]
fn repair_without_input_says_why() {
    let ran = run("gate rollback -b 127.0.0.1:1 -o zookeeper-shell");
    assert!(
        ran.stdout.is_empty() && ran.stderr.starts_with("Can't reach any broker"),
        "{ran:?}"
    );
}

#[test]
fn only_an_open_gate_names_nodes() {
    let held = HeldRehearsal::at("metadata-copied", "--brokers 2");
    let asked_once = held.host.run(&[], "rehearse --hold finalized gate upgrade 4.4 -o next");
    assert!(
        asked_once.code == 0 && asked_once.stdout.starts_with("controller/"),
        "{asked_once:?}"
    );
    for (question, code, lines) in [
        ("gate brokers-migrated", 0, "broker/1 127.0.0.1\n"),
        ("gate brokers-migrated 2", 1, ""),
        (
            "gate brokers-migrated --wait --samples 4 --interval 100ms --timeout 3s",
            124,
            "",
        ),
        ("gate brokers-in-migration", 4, ""),
        ("gate rollback", 2, ""),
        ("gate upgrade 3.9", 4, ""),
        ("gate upgrade 3.9.7", 2, ""),
        ("gate upgrade 3.9.7 2", 2, ""),
        ("gate restart", 64, ""),
        ("gate restart 1 --skip 2", 64, ""),
        ("gate finalize-upgrade", 64, ""),
        ("health --wait", 64, ""),
        ("status", 64, ""),
    ] {
        let ran = held.host.run(&[], &format!("{question} -o next -o next=file"));
        assert_eq!(
            (ran.code, ran.stdout.as_str(), ran.stderr.is_empty()),
            (code, lines, code == 0),
            "{question}"
        );
        assert_eq!(
            fs::read_to_string(held.host.path("work/file")).expect("a file"),
            lines,
            "{question}"
        );
    }
}

#[test]
fn snapshot_without_the_processes_proves_no_restart() {
    let held = HeldRehearsal::at("nothing-begun", "");
    let other = HeldRehearsal::at("nothing-begun", "");
    held.host.run(&[], "stage finalized --snapshot shallow");
    assert_eq!(
        held.ask("gate restart --restarted-since shallow")["problems"][0]["id"],
        "start-recorded"
    );
    held.host.run(&[], "status --snapshot start");
    assert_eq!(
        held.ask("gate restart --restarted-since start")["next"][0]["node"],
        "broker/2",
        "1 is the controller"
    );
    let foreign = format!(
        "gate restart --restarted-since {}",
        held.host.path("work/start").display()
    );
    assert_eq!(other.host.run(&[], &foreign).code, 64);
}

#[test]
fn new_controller_in_a_container_gets_the_id_of_the_cluster() {
    let held = HeldRehearsal::at("nothing-begun", "");
    let answer = held.ask("gate quorum-provisioned 3001 -o properties=c1.env");
    assert_eq!(
        (&answer["verdict"], answer["next_actions"][0]["commands"].get(0)),
        (&"open".into(), None),
        "{answer:#}"
    );
    let file = fs::read_to_string(held.host.path("work/c1.env")).expect("a file");
    let id = format!("CLUSTER_ID={}\n", answer["cluster"]["id"].as_str().expect("an id"));
    assert!(
        file.contains(&id) && file.contains("KAFKA_LOG_DIRS=/var/lib/kafka/data\n"),
        "{file}"
    );
    held.host.write("work/c1.env", file.replace(&id, ""));
    assert_eq!(
        held.ask("gate quorum-provisioned 3001 --server-properties c1.env")["verdict"],
        "blocked"
    );
}

/// The simulation installs a release on all nodes at once, so the state of the run is written by hand.
#[test]
#[ignore = "needs the tools of Linux"]
fn upgrade_to_a_patch_release_succeeds_if_the_loop_has_moved_every_node() {
    let held = HeldRehearsal::at("kafka-4-installed", "--brokers 2 --controllers 1");
    for (release, named, code) in [
        ("4.4.1", "controller/3001 broker/1", 2),
        ("4.4", "controller/3001 broker/1 broker/2", 2),
        ("4.4.1", "controller/3001 broker/1 broker/2", 0),
    ] {
        let state = format!(
            "mkdir -p .roll-upgrade; touch .roll-upgrade/restarted; \
             printf 'upgrade {release}: %s\\n' {named} >.roll-upgrade/named"
        );
        let (ended, ..) = shell(&held, &format!("{state}; roll.sh 'upgrade 4.4.1' false"));
        assert_eq!(ended, Some(code), "{release}: {named}");
    }
}

#[test]
#[ignore = "needs the tools of Linux"]
fn loop_ends_at_once_if_the_soak_period_outlasts_its_timeout() {
    let held = HeldRehearsal::at("broker-2-on-kraft", "--brokers 2");
    held.host
        .run(&[], "stage brokers-migrated --health --wait --snapshot soak.json");
    let flags = "--since soak.json --soak 72h";
    let ran = held.host.run(&[], &format!("gate finalized --wait {flags} -o json"));
    let wait = &serde_json::from_str::<serde_json::Value>(&ran.stdout).expect("a document")["wait"];
    assert!(wait["ended_by"] == "deadline" && wait["probes"] == 1, "{wait}");
    assert_eq!(shell(&held, &format!("roll.sh finalized false {flags}")).0, Some(124));
}
