//! Runs `docs/recipes/ansible.yml` with real Ansible and checks when the task after the gate runs.
//! `unsafe.yml` is a counterexample: it runs the task as soon as the retries are used up.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::{Value, json};
use support::programs::{ansible, example, on_path, python};
use support::project;

use crate::recorded::{NO_RESPONSE, Ran, Recorded};

// The examples have `--health`, so these recordings have the data for it.
const COMPLETE: &str = "3.9.2/health/all-brokers-on-kraft";
const NOT_YET: &str = "3.9.2/health/one-broker-on-kraft";
const UNKNOWN: &str = NO_RESPONSE;
const BLOCKED: &str = "3.9.2/emergencies/half-done-status";

const SAFE: &str = "docs/recipes/ansible.yml";
const UNSAFE: &str = "tests/consumers/unsafe.yml";

/// Two retries without a delay.
fn play(playbook: &str, recorded: &Recorded, more: &[&str]) -> Ran {
    let mut command = Command::new(ansible("ansible-playbook"));
    command
        .arg(project(playbook))
        .args(["-e", r#"{"kraft_args": [], "kraft_retries": 2, "kraft_delay": 0}"#]);
    let collections = recorded.file("ansible_collections/kraft_check");
    fs::create_dir_all(&collections).expect("a folder");
    std::os::unix::fs::symlink(project("packaging/ansible"), collections.join("migration")).expect("a link");
    command.args(more).env_clear().env("HOME", recorded.file("home"));
    command.env("ANSIBLE_COLLECTIONS_PATH", recorded.file(""));
    command
        .env("ANSIBLE_LOCALHOST_WARNING", "false")
        .env("LC_ALL", "C.UTF-8")
        .env("ANSIBLE_NOCOLOR", "true");
    recorded.run(command)
}

/// Whether the task after the gate ran. The exit code of the play must agree.
fn opened(ran: &Ran) -> bool {
    let opened = ran.stdout.contains("TASK [Next step]");
    assert!(
        ran.stdout.contains("TASK [Gate]") && ran.stdout.contains("changed=0"),
        "{ran:?}"
    );
    assert_eq!(opened, ran.code == 0, "{ran:?}");
    opened
}

fn gate(probes: &[&str], more: &[&str]) -> (bool, usize) {
    let ran = play(SAFE, &Recorded::probes(probes), more);
    (opened(&ran), ran.probes)
}

#[test]
fn ansible_gate_opens_if_the_stage_is_complete() {
    assert_eq!(gate(&[COMPLETE], &[]), (true, 1));
    assert_eq!(gate(&[NOT_YET, UNKNOWN, COMPLETE], &[]), (true, 3));
}

#[test]
fn ansible_gate_stays_closed_after_the_last_retry() {
    // Two retries make three probes.
    assert_eq!(gate(&[NOT_YET], &[]), (false, 3));
    assert_eq!(gate(&[NOT_YET, NOT_YET, UNKNOWN], &[]), (false, 3));
}

#[test]
fn blocked_migration_fails_the_ansible_gate_immediately() {
    assert_eq!(gate(&[BLOCKED], &[]), (false, 1));
    assert_eq!(gate(&[UNKNOWN, BLOCKED, COMPLETE], &[]), (false, 2));
}

#[test]
fn configuration_errors_fail_the_ansible_gate_immediately() {
    assert_eq!(gate(&[COMPLETE], &["-e", "kraft_stage=brokers-migratd"]), (false, 1));
    let ran = play(SAFE, &Recorded::absent(), &[]);
    assert_eq!((opened(&ran), ran.probes), (false, 0));
    assert!(ran.stdout.contains("Failed to find required executable"), "{ran:?}");
}

#[test]
fn ansible_check_mode_also_probes_the_cluster() {
    assert_eq!(gate(&[COMPLETE], &["--check"]), (true, 1));
    assert_eq!(gate(&[UNKNOWN, BLOCKED], &["--check"]), (false, 2));
}

#[test]
fn unsafe_playbook_continues_after_the_last_retry() {
    let ran = play(UNSAFE, &Recorded::probes(&[NOT_YET]), &[]);
    assert_eq!((ran.code, ran.probes), (0, 3), "{ran:?}");
    assert!(ran.stdout.contains("TASK [Next step]"), "{ran:?}");
}

/// Runs the task of a README with two retries, followed by another task.
fn play_example(document: &str, recorded: &Recorded) -> Ran {
    let task = example(document, "Ansible", "yaml")
        .replace("retries: 60", "retries: 2")
        .replace("delay: 15", "delay: 0");
    // A recording replaces the address.
    let task = task.replace(r#"[-b, "b1:9092"]"#, "[]");
    let tasks = format!("{task}- name: Next step\n  ansible.builtin.debug:\n").replace('\n', "\n  ");
    let playbook = recorded.file("example.yml");
    fs::write(
        &playbook,
        format!("- hosts: localhost\n  gather_facts: false\n  tasks:\n  {tasks}"),
    )
    .expect("a file");
    play(playbook.to_str().expect("a plain path"), recorded, &[])
}

#[test]
fn collection_example_continues_only_after_the_stage() {
    for (recordings, continues) in [([NOT_YET, UNKNOWN, COMPLETE], true), ([NOT_YET; 3], false)] {
        let ran = play_example("packaging/ansible/README.md", &Recorded::probes(&recordings));
        let result = (ran.code == 0, ran.stdout.contains("TASK [Next step]"), ran.probes);
        assert_eq!(result, (continues, continues, 3), "{ran:?}");
    }
}

#[test]
fn collection_example_reports_that_kraft_check_is_missing() {
    let ran = play_example("packaging/ansible/README.md", &Recorded::absent());
    assert!(
        ran.code != 0 && ran.stdout.contains("Failed to find required executable"),
        "{ran:?}"
    );
    assert!(
        ran.stdout.contains(r#""retryable": false"#),
        "the module always returns it: {ran:?}"
    );
}

/// Runs `roll.yml` on five hosts with `rounds.py`. Returns whether it succeeded, and the events of each round.
fn roll(stage: &str, args: &[&str]) -> (bool, Vec<String>) {
    let folder = Recorded::absent();
    let script = project("tests/consumers/rounds.py");
    let host = |id: i32| {
        let file = folder.file(&format!("{id}.properties"));
        fs::write(&file, format!("broker.id={id}\n")).expect("a file");
        let restart = format!("{} restart broker/{id}", script.display());
        let variables =
            json!({ "kraft_node": format!("broker/{id}"), "kraft_properties": file, "kraft_restart": restart });
        (format!("b{id}"), variables)
    };
    let hosts: serde_json::Map<_, _> = (1..=5).map(host).collect();
    let inventory = folder.file("inventory.json");
    fs::write(&inventory, json!({ "kafka_brokers": { "hosts": hosts } }).to_string()).expect("a file");
    let variables = json!({
        "kraft_stage": stage,
        "kraft_at_once": "2",
        "kraft_args": args,
        "kraft_check_executable": script,
        "ansible_become": false,
        "ansible_connection": "local",
        "ansible_python_interpreter": ansible("python"),
    });
    let more = [
        "-i",
        inventory.to_str().expect("a plain path"),
        "-e",
        &variables.to_string(),
    ];
    let ran = play("docs/recipes/roll.yml", &folder, &more);
    println!("{}{}", ran.stdout, ran.stderr);
    let events = fs::read_to_string(folder.file("events"))
        .unwrap_or_default()
        .replace("broker/", "");
    let rounds = events
        .split("plan\n")
        .skip(1)
        .map(|round| round.lines().collect::<BTreeSet<_>>());
    (
        ran.code == 0,
        rounds.map(|events| Vec::from_iter(events).join(", ")).collect(),
    )
}

#[test]
#[ignore = "takes a minute, so only a slice runs it"]
fn role_follows_a_changed_plan_and_stops_at_the_first_failure() {
    let (succeeded, rounds) = roll("brokers-migrated", &[]);
    assert_eq!(rounds, ["restart 1", "restart 3", "restart 2", "restart 4, restart 5"]);
    assert!(succeeded);
    let (succeeded, rounds) = roll("restart", &["--dead=broker/3"]);
    assert_eq!(rounds, ["restart 1, together 1", "restart 2, restart 3, together 2,3"]);
    assert!(!succeeded);
}

#[test]
fn play_without_a_node_fails() {
    for limit in [&[][..], &["-i", "c1,", "-l", "c1"]] {
        let ran = play(
            "docs/recipes/roll.yml",
            &Recorded::absent(),
            &[limit, &["-e", "kraft_stage=finalized"]].concat(),
        );
        assert!(
            ran.code != 0 && ran.stdout.contains("kafka_controllers, but no host matches"),
            "{ran:?}"
        );
    }
}

/// `ansible-test` downloads pip for these tests. The first one is the most important, so it runs without
/// `ansible-test`.
const WITH_DOWNLOADS: [&str; 7] = [
    "validate-modules",
    "ansible-doc",
    "import",
    "pep8",
    "pylint",
    "runtime-metadata",
    "yamllint",
];
const VALIDATE_MODULES: &str = "ansible_test/_util/controller/sanity/validate-modules/validate.py";
const MODULE: &str = "plugins/modules/kraft_check.py";

#[test]
fn ansible_collection_passes_the_sanity_tests() {
    let folder = Recorded::absent();
    // `ansible-test` only accepts a collection in such a path.
    let collection = folder.file("ansible_collections/kraft_check/migration");
    fs::create_dir_all(collection.parent().expect("a folder")).expect("a folder");
    let mut copy = Command::new(on_path("cp"));
    assert!(
        copy.arg("-r")
            .arg(project("packaging/ansible"))
            .arg(&collection)
            .status()
            .expect("cp starts")
            .success()
    );

    let programs = python("sanity", "requirements-sanity.txt");
    let command = |program: &str| {
        let mut command = Command::new(programs.join(program));
        command
            .current_dir(&collection)
            .env_clear()
            .env("HOME", folder.file("home"))
            .env("LC_ALL", "C.UTF-8");
        command.env("PATH", format!("{}:/usr/bin:/bin", programs.display()));
        command.env("ANSIBLE_COLLECTIONS_PATH", folder.file(""));
        command
    };
    let skipped = WITH_DOWNLOADS.iter().flat_map(|test| ["--skip-test", test]);
    let tested = command("ansible-test")
        .args(["sanity", "--local"])
        .args(skipped)
        .output()
        .expect("it starts");
    assert!(tested.status.success(), "{tested:?}");

    let find = "import ansible_test, os; print(os.path.dirname(os.path.dirname(ansible_test.__file__)))";
    let packages = command("python").args(["-c", find]).output().expect("it starts").stdout;
    let script = Path::new(String::from_utf8(packages).expect("a path").trim()).join(VALIDATE_MODULES);
    let mut validate = command("python");
    validate.arg(script).args([
        "--format",
        "json",
        "--arg-spec",
        "--collection",
        "ansible_collections/kraft_check/migration",
    ]);
    let validated = validate.arg(MODULE).output().expect("it starts");
    let result: Value = serde_json::from_slice(&validated.stdout).unwrap_or_else(|_| panic!("{validated:?}"));
    let ignored = fs::read_to_string(collection.join("tests/sanity/ignore-2.22.txt")).expect("a file");
    let errors = result[MODULE]["errors"]
        .as_array()
        .unwrap_or_else(|| panic!("{result}"));
    let is_ignored =
        |error: &&Value| ignored.contains(&format!("validate-modules:{} ", error["code"].as_str().expect("text")));
    assert_eq!(
        errors.iter().filter(|error| !is_ignored(error)).collect::<Vec<_>>(),
        Vec::<&Value>::new()
    );
}
