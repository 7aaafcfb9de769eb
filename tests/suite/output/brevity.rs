//! Everyday answers are short, and `explain` has the rest.

use crate::harness::binary::run;

#[test]
fn status_of_fifty_healthy_brokers_has_at_most_twelve_lines() {
    for phase in [
        "nothing-begun",
        "broker-23-in-migration-mode",
        "broker-23-on-kraft",
        "broker-50-on-kraft",
        "finalized",
    ] {
        let ran = run(&format!(
            "rehearse --brokers 50 --hold {phase} status --color always --request-timeout 20s"
        ));
        assert!(
            ran.code == 0 && ran.stdout.lines().count() <= 12 && ran.stdout.contains("kraft-check gate"),
            "{ran:?}"
        );
        assert_eq!(
            ran.stdout.contains("\u{1b}[32m"),
            !phase.contains("23"),
            "no unfinished stage is green: {ran:?}"
        );
    }
}

#[test]
fn open_gate_of_an_ordinary_migration_has_five_lines_and_no_warning() {
    for (phase, gate) in [
        ("nothing-begun", "quorum-provisioned"),
        ("quorum-up", "brokers-in-migration"),
        ("broker-1-in-migration-mode", "brokers-in-migration 2"),
        ("metadata-copied", "brokers-migrated"),
        ("broker-1-on-kraft", "brokers-migrated 2"),
        ("broker-3-on-kraft", "finalized --soak 0"),
    ] {
        let ran = run(&format!("rehearse --brokers 3 --hold {phase} gate {gate}"));
        let is_text = |line: &&str| !line.starts_with("        ") && !line.contains("Add these lines on");
        let lines = ran.stdout.lines().filter(is_text).count();
        assert!(
            ran.code == 0 && lines <= 5 && !ran.stdout.contains("Warning"),
            "{ran:?}"
        );
    }
}

#[test]
fn only_verbose_output_has_a_warning_that_needs_no_action() {
    let warns = |flag| {
        run(&format!("rehearse --hold broker-1-on-kraft gate restart 2 {flag}"))
            .stdout
            .contains("regained")
    };
    assert_eq!(["", "-v", "-o json"].map(warns), [false, true, true]);
}

#[test]
fn explain_finds_the_words_of_other_projects() {
    for word in [
        "dual write",
        "dual-write",
        "hybrid",
        "PRE_MIGRATION",
        "ZkMigrationState",
        "KIP-866",
        "PURE_DUAL_WRITE",
        "PreKRaft",
    ] {
        let ran = run(&format!("explain {word}"));
        assert!(
            ran.code == 0 && ran.stdout.contains("KRaftDualWriting"),
            "{word}: {ran:?}"
        );
    }
}
