//! The checks that the arguments of a command add to its question.

use crate::harness::binary::run;
use crate::simulator::rehearsed::HeldRehearsal;

#[test]
fn restart_by_somebody_else_blocks_the_gate() {
    let held = HeldRehearsal::at("metadata-copied", "--brokers 2");
    held.host.run(&[], "status --snapshot before");
    held.host.run(&[], "rehearse --restart 2");
    let gate = "gate brokers-migrated --wait --alone-since before -o lines";
    let own = held.host.run(&[], &format!("{gate} --own-restarts 2"));
    let foreign = held.host.run(&[], gate);
    assert_eq!((own.code, foreign.code), (0, 2), "{own:?} {foreign:?}");
    assert!(foreign.stdout.contains("\nproblem no-other-restart\n"), "{foreign:?}");
}

#[test]
fn release_that_is_too_old_to_answer_ends_the_wait() {
    let ran = run("rehearse --hold finalized --brokers 3 --kafka 3.6 gate upgrade 4.4 --wait");
    assert!(ran.code == 2 && ran.stdout.contains("Kafka 3.9 first"), "{ran:?}");
}

#[test]
fn healthy_node_isnt_back_before_it_has_restarted() {
    let held = HeldRehearsal::at("metadata-copied", "--brokers 2");
    held.host.run(&[], "status --snapshot before");
    let question = "health 2 --restarted-since before --wait";
    let before = held.host.run(&[], &format!("{question} --timeout 5s"));
    assert!(
        before.code == 124 && before.stdout.contains("nodes-restarted"),
        "{before:?}"
    );
    held.host.run(&[], "rehearse --restart 2");
    assert_eq!(held.host.run(&[], question).code, 0);
}

#[test]
fn finalization_needs_a_soak_period_and_its_advice_works_as_printed() {
    let held = HeldRehearsal::at("broker-2-on-kraft", "--brokers 2");
    let answer = held.ask("gate finalized");
    assert_eq!(answer["problems"][0]["id"], "soak-period-set", "{answer:#}");
    assert_eq!(answer["exit_code"], 2);
    assert_eq!(held.ask("plan")["exit_code"], 0);

    let action = &answer["next_actions"][0];
    let save = action["commands"][0].as_str().expect("a command");
    assert_eq!(held.host.run(&[], save.trim_start_matches("kraft-check ")).code, 0);
    for (flags, code) in [("--since soak.json --soak 72h", 1), ("--soak 0", 0)] {
        assert!(action["text"].as_str().expect("a text").contains(flags), "{action:#}");
        assert_eq!(held.host.run(&[], &format!("gate finalized {flags}")).code, code);
    }
}

#[test]
fn upgrade_to_a_patch_release_is_never_proven() {
    let held = HeldRehearsal::at("kafka-4-installed", "--brokers 2");
    assert_eq!(held.ask("gate upgrade 4.4")["exit_code"], 4);
    let answer = held.ask("gate upgrade 4.4.1");
    assert_eq!(answer["problems"][0]["id"], "patch-release-known", "{answer:#}");
}
