//! The commands of `docs/loop.md`, as printed: a migration, a rollback, a second migration, the finalization and an
//! everyday restart. Only the soak period is shorter.

use std::time::Duration;

use support::programs::example;

use crate::harness::polling::{eventually, require};
use crate::harness::site::{BROKERS, CONTROLLERS, Layout, OPERATOR, Outcome, Site, USUAL};
use crate::loops::LEADER_LAST;
use crate::loops::monitor::{self, without_alarm};

const TWICE: [i32; 6] = [1, 2, 3, 1, 2, 3];

/// How a test runs a command of the manual.
type Runner = fn(&Site, &str) -> Outcome;

pub(super) fn of_manual(heading: &str) -> String {
    example("docs/loop.md", heading, "sh")
}

#[test]
#[ignore = "two further migrations, so only a slice runs it"]
fn commands_work_with_sasl_ssl_acls_and_an_ensemble() {
    let layout = Layout {
        zookeepers: 3,
        is_secured: true,
        ..USUAL
    };
    Site::with_producer(layout, |site| go_there_and_back_again(site, Site::run));
}

#[test]
#[ignore = "two further migrations, so only a slice runs it"]
fn commands_continue_after_a_kill() {
    Site::with_producer(USUAL, |site| go_there_and_back_again(site, run_with_kill));
}

/// Kills the script with all its commands while the second node restarts, and runs it again at once.
fn run_with_kill(site: &Site, script: &str) -> Outcome {
    let mut first = site.start(script);
    first.await_restarts(2);
    first.signal("KILL");
    let before = first.finish().restarts;
    let mut outcome = site.run(script);
    outcome.printed("Continuing the run");
    outcome.restarts.splice(0..0, before);
    outcome
}

fn go_there_and_back_again(site: &Site, run: Runner) {
    let paused = without_alarm(site, || {
        let migrated = site.run(&of_manual("## Migration"));
        migrated.ended(0, &TWICE).printed("broker/2 on b2, 2 of 3");
        migrated.printed("broker/1: + process.roles=broker");
        migrated.printed("broker/3: The changes are those of broker/1.");
        let (log, _status) = migrated
            .output
            .split_once("Done: brokers-migrated")
            .expect("the result");
        assert!(!log.contains("Next:") && !log.contains("Skip this step"));
        run(site, &of_manual("## Rollback"))
    });
    paused.ended(2, &BROKERS);
    remove_controllers(site, paused, &of_manual("## Rollback"), &BROKERS);
    without_alarm(site, || {
        let mut back = run(site, &of_manual("## Rollback"));
        back.restarts.sort_unstable();
        back.ended(0, &BROKERS).concluded("Done: ");
        let (log, _last_answer) = back.output.rsplit_once("Restarting Kafka").expect("a restart");
        assert!(!log.contains("Only --server-properties reads disks"));

        site.start_controllers();
        run(site, r#"roll.sh brokers-in-migration "$restart""#).ended(0, &BROKERS);
        site.run(&of_manual("## Migration")).ended(0, &BROKERS);
        finalize(site, run);

        site.put_leader_in_the_middle();
        let restarted = run(site, &of_manual("## Everyday restart"));
        restarted.ended(0, &[LEADER_LAST, BROKERS].concat()).concluded("Done: ");
    });
    site.until("gate upgrade 3.9", 4);
    site.until("gate upgrade 3.9.7 2", 2);
    lose_the_quorum(site);
}

/// Takes steps 2 and 3 of the rollback with the commands that the loop has printed. `brokers` keep running.
pub(super) fn remove_controllers(site: &Site, mut paused: Outcome, rollback: &str, brokers: &[i32]) {
    if paused.output.contains("--output=zookeeper-shell") {
        assert_eq!(site.is_zookeeper_behind(), Some(true), "the repair is needless");
        paste_commands(site, &paused);
        assert_eq!(site.is_zookeeper_behind(), Some(false));
        paused = site.run(rollback);
    }
    paused.printed("step 2 of 4").concluded("Paused: ");
    for id in CONTROLLERS {
        site.systemctl("stop", id);
    }
    site.expect_running(brokers);
    paste_commands(site, &paused);
}

fn paste_commands(site: &Site, outcome: &Outcome) {
    let commands = outcome.printed("zookeeper-shell.sh ").output.lines();
    for command in commands.filter(|line| line.contains("zookeeper-shell.sh ")) {
        site.hosts.as_root(OPERATOR, command);
    }
}

fn finalize(site: &Site, run: Runner) {
    // The hosts require a soak period, too, but don't have its proof.
    for name in ["c1", "c2", "c3"] {
        let settings = "soak = '5s'\nsoak-proof = '/var/lib/kraft-check/soak.json'";
        site.hosts
            .as_root(name, &format!("echo \"{settings}\" >>/etc/kraft-check/config.toml"));
    }
    site.put_leader_in_the_middle();
    let command = of_manual("### Finalizing");
    site.run(&command.replace("--since soak.json --soak 72h", ""))
        .ended(2, &[])
        .concluded("no soak period is set");
    site.run(&command.replace("72h", "72h --timeout 8s")).ended(124, &[]);
    run(site, &command.replace("72h", "5s")).ended(0, &LEADER_LAST);
    site.until("stage finalized --health", 0);
}

fn lose_the_quorum(site: &Site) {
    for id in [3001, 3002] {
        site.systemctl("stop", id);
    }
    eventually(Duration::from_mins(1), || {
        let (state, text) = monitor::check(site);
        require(state == monitor::CRITICAL, || text)
    });
    for id in [3001, 3002] {
        site.systemctl("start", id);
    }
}
