//! `plan` agrees with the gates, and no answer about the migration contradicts another.

use std::fs;

use kraft_check::engine::gate::Arguments;
use kraft_check::probe::snapshot::Depth;
use kraft_check::questions::migration::status::status;
use kraft_check::questions::plan::{Times, plan};
use kraft_check::questions::{GATES, ask};
use kraft_check::report::Verdict;
use serde_json::Value;
use support::recordings::snapshots;

use crate::harness::host::Host;
use crate::harness::schema;
use crate::simulator::rehearsed::HeldRehearsal;

fn ids(list: &Value) -> Vec<&str> {
    list.as_array()
        .expect("a list")
        .iter()
        .map(|it| it["id"].as_str().expect("an id"))
        .collect()
}

#[test]
fn each_gate_prints_the_changes_that_the_plan_had() {
    let plan = HeldRehearsal::at("nothing-begun", "--brokers 2").ask("plan");
    schema::holds(&plan);
    let steps = &plan["plan"]["steps"];
    assert_eq!(
        ids(steps),
        [
            "quorum-provisioned",
            "brokers-in-migration",
            "brokers-migrated",
            "finalized"
        ]
    );
    assert_eq!(
        (&plan["exit_code"], &plan["plan"]["restarts"]),
        (&0.into(), &7.into()),
        "{plan:#}"
    );

    for (index, phase) in ["nothing-begun", "quorum-up", "metadata-copied", "broker-2-on-kraft"]
        .into_iter()
        .enumerate()
    {
        let held = HeldRehearsal::at(phase, "--brokers 2");
        let step = &steps[index];
        let gate = held.ask(&format!("gate {} --soak 0", step["id"].as_str().expect("an id")));
        // Each rehearsal has other ports.
        let lines = |actions: &Value| {
            actions[0]["config"]
                .to_string()
                .replace(|c: char| c.is_ascii_digit(), "")
        };
        assert_eq!(lines(&gate["next_actions"]), lines(&step["actions"]), "{phase}");
        assert_eq!(ids(&held.ask("plan")["plan"]["steps"]), ids(steps)[index..], "{phase}");
    }
    let over = HeldRehearsal::at("finalized", "--brokers 2").ask("plan");
    assert!(
        over["exit_code"] == 0 && ids(&over["plan"]["steps"]).is_empty(),
        "{over:#}"
    );
}

#[test]
fn summary_fits_on_a_screen_and_has_a_time_only_on_request() {
    let held = HeldRehearsal::at("nothing-begun", "--brokers 50");
    let summary = held.host.run(&[], "plan").stdout;
    let wrapped: usize = summary.lines().map(|line| line.len().div_ceil(72).max(1)).sum();
    assert!(
        wrapped <= 40 && summary.contains("Total: 4 steps with 103 restarts in 103 rounds, and 1 soak period of 3d.\n"),
        "{summary}"
    );
    let timed = held.ask("plan --at-once 5 --restart-time 2m")["plan"].clone();
    let rounds = timed["rounds"].as_u64().expect("a number");
    assert!(rounds < 103 && timed["duration_seconds"] == rounds * 120, "{timed:#}");
    assert_eq!(held.host.run(&[], "plan -o nagios").code, 3);
}

#[test]
fn ticket_keeps_the_text_of_a_cluster_as_text() {
    let held = HeldRehearsal::at("nothing-begun", "--brokers 2");
    held.host.run(&[], "plan --snapshot plan.json");
    let id = held.ask("plan")["cluster"]["id"].as_str().expect("an id").to_owned();
    let file = held.host.path("work/plan.json");
    let hostile = fs::read_to_string(&file)
        .expect("a snapshot")
        .replace(&id, "a|b\\n# [c](http://d) <e> ```");
    fs::write(file, hostile).expect("a file");
    let ticket = held.host.run(&[], "plan --from plan.json -o markdown").stdout;
    assert!(
        ticket.contains(r"# Migration of a\|b\\u{a}\# \[c\](http\://d) \<e\> \`\`\` to KRaft"),
        "{ticket}"
    );
}

#[test]
fn ticket_has_the_outline_of_a_change_and_the_back_out_of_the_gate() {
    let ticket = HeldRehearsal::at("nothing-begun", "--brokers 2")
        .host
        .run(&[], "plan -o markdown")
        .stdout;
    let headings: Vec<&str> = ticket
        .lines()
        .filter_map(|line| line.strip_prefix("## "))
        .take(10)
        .collect();
    assert_eq!(
        headings,
        [
            "Impact",
            "Point of no return",
            "When to abort",
            "Back-out",
            "Expected alerts",
            "Preparation",
            "Steps",
            "Verification",
            "Steps of the back-out",
            "Follow-up"
        ]
    );
    assert!(
        ticket.starts_with("# Migration of") && !ticket.contains("| check |"),
        "{ticket}"
    );
    let (first_page, _) = ticket.split_once("## Expected alerts").expect("a second page");
    assert!(first_page.split_whitespace().count() < 450, "{first_page}");
    for part in [
        "3001 (planned)",
        "gate finalized --since soak.json --soak 72h`",
        "- [ ] Take a last backup",
        "gate finalized NODE --since soak.json --soak 72h --server-properties",
        "ClusterAction",
        "roll.sh brokers-migrated",
        "server.properties.before-",
    ] {
        assert!(ticket.contains(part), "{part}: {ticket}");
    }
    let (_, back_out) = ticket.split_once("### Back-out step 1").expect("a back-out");
    let gate = HeldRehearsal::at("broker-2-on-kraft", "--brokers 2").ask("gate rollback");
    for name in gate["next_actions"][0]["config"]["set"]
        .as_object()
        .expect("changes")
        .keys()
    {
        assert!(back_out.contains(&format!("\n+ {name}=")), "{name}: {back_out}");
    }
}

#[test]
fn blocked_status_closes_every_forward_gate_and_the_plan() {
    let mut blocked = 0;
    for (name, snapshot) in snapshots()
        .iter()
        .filter(|(_, snapshot)| snapshot.depth >= Depth::Health)
    {
        let planned = plan(snapshot, Times::default());
        assert!(
            planned.verdict.is_yes() || !planned.problems.is_empty() && !planned.actions.is_empty(),
            "{name}"
        );
        if status(snapshot, None).verdict == Verdict::Blocked {
            blocked += 1;
            assert!(
                !planned.verdict.is_yes() || planned.roadmap.is_some_and(|it| it.steps.is_empty()),
                "{name}"
            );
            for gate in GATES
                .iter()
                .filter(|gate| gate.stage.is_some_and(|stage| stage.milestone.is_some()))
            {
                assert_ne!(
                    ask(gate, &Arguments::default(), snapshot).verdict,
                    Verdict::Complete,
                    "{name}: {}",
                    gate.id
                );
            }
        }
    }
    assert!(blocked > 5, "{blocked}");
}

#[test]
fn mixed_releases_block_the_first_two_gates_for_the_same_reason_as_status() {
    for (phase, gate) in [
        ("nothing-begun", "quorum-provisioned"),
        ("quorum-up", "brokers-in-migration"),
    ] {
        let held = HeldRehearsal::at(phase, "--brokers 3 --fault 2=other-release");
        for question in ["status", "plan", &format!("gate {gate}")] {
            let answer = held.ask(question);
            assert_eq!(
                ids(&answer["problems"])[0],
                "protocol-understood",
                "{question}: {answer:#}"
            );
            assert!(
                answer["exit_code"] == 2 && !ids(&answer["next_actions"]).contains(&"match-protocol-version"),
                "{answer:#}"
            );
        }
    }
}

#[test]
fn plan_without_permissions_names_them_and_stops() {
    let held = HeldRehearsal::at("nothing-begun", "--brokers 1 --fault 1=topics-hidden");
    for format in ["human", "markdown"] {
        let plan = held.host.run(&[], &format!("plan -o {format}"));
        assert!(plan.code == 77 && plan.stdout.contains("lacks Describe"), "{plan:?}");
        assert!(!plan.stdout.contains("restarts"), "{plan:?}");
    }
}

#[test]
fn planned_controllers_are_no_fault() {
    let held = HeldRehearsal::at("nothing-begun", "--brokers 2");
    let doctor = held.host.run(&[], "doctor");
    assert!(
        doctor.code == 0 && doctor.stdout.matches("): not started yet\n").count() == 3,
        "{doctor:?}"
    );
    for gate in ["brokers-in-migration", "brokers-migrated"] {
        let [whole, of_node] = ["", " 2"].map(|node| held.ask(&format!("gate {gate}{node}")));
        assert_eq!(ids(&of_node["next_actions"]), ["provision-controllers"], "{of_node:#}");
        assert_eq!(
            (&whole["exit_code"], &whole["problems"][0]["id"]),
            (&of_node["exit_code"], &of_node["problems"][0]["id"])
        );
    }
}

#[test]
fn upgrade_to_kafka_4_advises_only_the_migration_to_zookeeper_brokers() {
    let held = HeldRehearsal::at("nothing-begun", "--brokers 2 --fault 1=topics-hidden");
    let answer = held.ask("gate upgrade 4.4");
    assert_eq!(ids(&answer["next_actions"]), ["finish-migration"], "{answer:#}");
}

/// The snapshot imitates Confluent Server, which finalizes another feature.
#[test]
fn confluent_server_gets_a_warning_instead_of_an_endless_retry() {
    fn imitate(value: &mut Value) {
        match value {
            Value::String(name) if name == "metadata.version" => name.insert_str(0, "confluent."),
            Value::Array(items) => items.iter_mut().for_each(imitate),
            Value::Object(fields) => {
                fields.entry("finalized").and_modify(|level| *level = Value::Null);
                fields.values_mut().for_each(imitate);
            }
            _ => {}
        }
    }
    let held = HeldRehearsal::at("quorum-up", "--brokers 2");
    held.ask("gate brokers-in-migration --snapshot gate.json");
    let file = held.host.path("work/gate.json");
    let mut snapshot: Value = serde_json::from_slice(&fs::read(&file).expect("a snapshot")).expect("JSON");
    imitate(&mut snapshot);
    fs::write(file, snapshot.to_string()).expect("a file");
    let answer = held.ask("gate brokers-in-migration --from gate.json");
    assert!(
        answer["verdict"] == "open" && ids(&answer["warnings"]).contains(&"protocol-not-compared"),
        "{answer:#}"
    );
}

#[test]
fn simulated_lag_is_there_from_the_start() {
    let ran = Host::new().run(
        &[],
        "rehearse --hold quorum-up --fault 3001=lagging stage quorum-provisioned",
    );
    assert_eq!(ran.code, 1, "{ran:?}");
}
