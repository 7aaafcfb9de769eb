//! A start fails for a reason that no gate can see. After the repair, the same command finishes the step.

use std::fs;

use serde_json::json;
use support::project;

use crate::harness::site::{BROKERS, CONTROLLERS, ONE_CONTROLLER, OPERATOR, Site, USUAL, file, host, name};
use crate::loops::role::{allow_every_command, of_playbook, set_up_ansible, set_up_role};
use crate::loops::serial::{WITH_ROLE, waive_soak_period, with_draft, write_template};
use crate::loops::templates::{other_lines, prepare_play};
use crate::loops::{LEADER_LAST, migrate};

const WRONG_OPTION: &str = "[Service]\nEnvironment=KAFKA_OPTS=-XX:+NoSuchOption\n";

/// Runs the command twice. The first run must end at the node in this position, whose start fails.
fn fail_and_repeat(site: &Site, command: &str, order: &[i32], position: usize) {
    let (begun, remaining) = order.split_at(position + 1);
    fail_and_repair(site, command, begun);
    // The start of a node that is down stops nothing, so it is missing here.
    site.run(command).ended(0, remaining);
}

/// The start of the last of these nodes fails.
fn fail_and_repair(site: &Site, command: &str, begun: &[i32]) {
    let node = *begun.last().expect("a node");
    site.hosts.amend_service(&host(node), "kafka", WRONG_OPTION);
    let mut first = site.start(command);
    first.await_restarts(begun.len());
    site.until_down(node);
    first.signal("INT");
    assert_eq!(first.finish().restarts, begun);
    site.hosts.amend_service(&host(node), "kafka", "");
}

fn set_up_plays(site: &Site) {
    set_up_ansible(
        site,
        &BROKERS,
        |id| json!({"ansible_pipelining": true, "node": name(id), "file": file(id)}),
    );
}

fn play(step: &str) -> String {
    format!("ANSIBLE_GATHERING=explicit ansible-playbook -i inventory.yml serial.yml -e step={step}")
}

/// The start of the last broker begins the metadata migration, and that of the first controller can finalize it.
#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn playbook_of_the_manual_continues_in_each_step() {
    Site::with_producer(USUAL, |site| {
        set_up_plays(site);
        site.hosts.write(OPERATOR, "/srv/sre/serial.yml", &with_draft());
        waive_soak_period(site);
        for (step, order, position) in [
            ("brokers-in-migration", BROKERS, 2),
            ("brokers-migrated", BROKERS, 1),
            ("finalized", CONTROLLERS, 0),
        ] {
            write_template(site, step, order);
            fail_and_repeat(site, &play(step), &order, position);
        }
    });
}

#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn loop_continues_in_each_step() {
    Site::with_producer(USUAL, |site| {
        let mut positions = [0, 2, 1].into_iter();
        migrate(site, |step, order| {
            let soak = if order == LEADER_LAST { "--soak 0" } else { "" };
            let roll = format!(r#"ROLL_WATCH=0 roll.sh {step} "$restart" {soak}"#);
            let position = positions.next().expect("three steps");
            fail_and_repeat(site, &format!("{roll} --dry-run && {roll}"), order, position);
        });
        let everyday =
            r#"ROLL_WATCH=0 roll.sh restart 'ssh "$HOST" sudo systemctl restart kafka' --skip 3001,3002,3003"#;
        allow_every_command(site);
        fail_and_repair(site, everyday, &[1, 2]);
        let without_word = site.run(&format!("{everyday} --timeout 5s"));
        without_word.ended(124, &[]).printed("--accept process-ended");
        site.run(&format!("{everyday} --accept process-ended")).ended(0, &[3]);

        // The loop hasn't stopped this broker.
        site.systemctl("stop", 2);
        let roll = r#"ROLL_WATCH=0 roll.sh restart "$restart" --timeout 15s"#;
        site.run(roll).ended(124, &[]);
        site.until_down(2);
        site.systemctl("start", 2);
    });
}

#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn rollback_continues_and_outdates_the_soak_snapshot() {
    Site::with_producer(ONE_CONTROLLER, |site| {
        let roll = |step: &str| format!(r#"ROLL_WATCH=0 roll.sh {step} "$restart""#);
        for step in ["brokers-in-migration", "brokers-migrated"] {
            site.run(&roll(step)).ended(0, &BROKERS);
        }
        site.run("kraft-check status --snapshot soak.json").ended(0, &[]);
        fail_and_repair(site, &roll("rollback"), &[1, 2]);
        let with_file = format!("gate rollback 1 --any-order --server-properties {}", file(1));
        assert_eq!(site.ask_on("b1", &with_file)["exit_code"], 4);
        site.run(&roll("rollback")).ended(2, &[3]).concluded("Paused: ");

        site.run(&roll("brokers-migrated")).ended(0, &BROKERS);
        let finalize = site.run(&format!("{} --since soak.json --soak 1s", roll("finalized")));
        finalize
            .ended(2, &[])
            .printed("kraft-check status --snapshot soak.json");
    });
}

#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn role_continues_with_and_without_serial() {
    Site::with_producer(USUAL, |site| {
        set_up_plays(site);
        site.hosts.write(OPERATOR, "/srv/sre/serial.yml", WITH_ROLE);
        fail_and_repeat(site, &play("brokers-in-migration"), &BROKERS, 1);
        set_up_role(site);
        fail_and_repeat(site, &of_playbook("brokers-migrated"), &BROKERS, 1);

        set_up_plays(site);
        let restart = format!(
            "{} -e kraft_resume_file=/srv/sre/start.json -e kraft_stable_for=1s",
            play("restart")
        );
        fail_and_repeat(site, &restart, &BROKERS, 1);
    });
}

#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn template_and_sidecar_continue() {
    Site::with_producer(USUAL, |site| {
        let lines = other_lines(site);
        for step in ["brokers-in-migration", "brokers-migrated"] {
            fail_and_repeat(site, &prepare_play(site, step, &lines), &BROKERS, 1);
            site.until(&format!("stage {step} --health"), 0);
        }

        site.put_leader_in_the_middle();
        let prepare = r#"printf 'systemctl "$1" kafka' >/tmp/service; touch /etc/kafka/FINALIZE"#;
        site.hosts.as_root("c1", prepare);
        let source = fs::read_to_string(project("scripts/sidecar.sh")).expect("the script");
        site.hosts.write("c1", "/tmp/sidecar.sh", &source);
        let script = format!(
            "sh /tmp/sidecar.sh controller/3001 {} 'sh /tmp/service' --soak 0",
            file(3001)
        );
        let sidecar = || site.start_as("root", "c1", &script).finish();
        site.hosts.amend_service("c1", "kafka", WRONG_OPTION);
        sidecar().ended(124, &[3001]);
        site.hosts.amend_service("c1", "kafka", "");
        let refusal = sidecar();
        let (_, command) = refusal.ended(1, &[]).output.split_once("run: ").expect("a command");
        site.hosts.as_root("c1", command);
        sidecar().printed("Starting Kafka");
        site.until("gate finalized 3001", 4);
        sidecar().ended(0, &[]).concluded("Done.");
    });
}

/// The procedure stops the broker before it changes the file, and a crash leaves its session in ZooKeeper.
#[test]
#[ignore = "a further cluster, so only a slice runs it"]
fn killed_broker_takes_its_step_after_the_end_of_its_session() {
    Site::with_client(USUAL, |site, _| {
        site.until("gate brokers-in-migration", 0);
        site.systemctl("kill --signal=KILL", 2);
        let early = site.ask_on("b2", &format!("gate restart 2 --server-properties {}", file(2)));
        assert_eq!(early["problems"][0]["id"], "former-session-ended", "{early:#}");
        let script = format!("restart-node.sh brokers-in-migration 2 {}", file(2));
        site.start_as("root", "b2", &script).finish().ended(0, &[]);
        site.until("stage brokers-in-migration 2 --health", 0);
    });
}
