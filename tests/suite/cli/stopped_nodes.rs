//! Every command calls a stopped node down, and finds a node through any broker.

use serde_json::{Value, json};
use support::ports::blocking_listener;

use crate::harness::binary::run;
use crate::simulator::rehearsed::HeldRehearsal;

/// Asks with the address of broker 1 alone, as a new user does.
fn ask(held: &HeldRehearsal, question: &str) -> Value {
    let address = held.ask("health 1")["nodes"][0]["endpoint"]
        .as_str()
        .expect("an address")
        .to_owned();
    run(&format!("{question} -b {address} --json")).json()
}

#[test]
fn plain_zookeeper_cluster_gets_an_answer_about_the_upgrade() {
    let held = HeldRehearsal::at("nothing-begun", "--brokers 3");
    for controllers in ["", "-C 3001@127.0.0.1:1"] {
        assert_eq!(
            ask(&held, &format!("gate upgrade 3.9 {controllers}"))["verdict"],
            "done",
            "{controllers}"
        );
    }
}

/// The cluster also drops a frozen broker, and starting that one does nothing.
#[test]
fn the_advice_for_an_unlisted_broker_covers_a_hang_unless_its_port_is_closed() {
    let held = HeldRehearsal::at("nothing-begun", "--brokers 3 --fault 3=down");
    let silent = blocking_listener();
    let frozen = format!("-b {} --request-timeout 1s", silent.local_addr().expect("an address"));
    for (flags, may_hang) in [("", true), (&frozen, true), ("-b 127.0.0.1:1", false)] {
        let status = ask(&held, &format!("status {flags}"));
        let advice = status["next_actions"][0]["text"].as_str().expect("a text");
        assert!(advice.starts_with("Start broker 3 "), "{advice}");
        assert_eq!(advice.contains("restart it if it hangs"), may_hang, "{flags}: {advice}");
    }
}

#[test]
fn broker_that_this_host_cannot_query_is_not_taken_for_stopped() {
    for (fault, actions) in [
        ("cut", &["stop-broker", "unregister-broker"][..]),
        ("down", &["unregister-broker"]),
    ] {
        let answer = run(&format!(
            "rehearse --hold finalized --brokers 20 --fault 20={fault} gate remove-broker 20 --json"
        ));
        let answer = answer.json();
        let ids: Vec<&Value> = answer["next_actions"]
            .as_array()
            .expect("a list")
            .iter()
            .map(|it| &it["id"])
            .collect();
        assert_eq!(ids, actions, "{fault}");
    }

    let held = HeldRehearsal::at("nothing-begun", "--brokers 3 --fault 3=cut");
    let plan = held.ask("plan").to_string();
    assert!(
        !plan.contains("restore-or-reassign") && !plan.contains("aren't running:"),
        "{plan}"
    );
    let rack = held.host.run(&[], "gate restart rack/east");
    assert!(
        rack.code == 3 && rack.stderr.contains("broker 3 can't be queried"),
        "{rack:?}"
    );
    held.host.run(&[], "status --snapshot start");
    let restarted = held
        .host
        .run(&[], "health 3 --wait --restarted-since start --timeout 2s");
    assert!(
        restarted.code == 64 && restarted.stderr.contains("the process of broker 3"),
        "{restarted:?}"
    );
}

#[test]
fn unexpected_broker_follows_the_phases_of_a_rehearsal() {
    let status = run("rehearse --hold finalized --brokers 3 --fault 4=unexpected status --json").json();
    assert_eq!(status["problems"][0]["id"], "no-unexpected-broker", "{status:#}");
}

#[test]
fn broker_that_left_zookeeper_is_down() {
    let held = HeldRehearsal::at("nothing-begun", "--brokers 3 --fault 3=down");
    let problem = &ask(&held, "status")["problems"][0];
    assert_eq!(problem["id"], "broker-answers");
    assert_eq!(problem["message"], "Broker 3 is down: not listed by any broker.");
    assert_eq!(problem["fix"], "Start broker 3 before you restart another node.");
    let doctor = ask(&held, "doctor");
    assert_eq!(
        (&doctor["summary"], &doctor["exit_code"]),
        (&"Broker 3 is down. All other nodes can be queried.".into(), &3.into())
    );
    let actions = &ask(&held, "gate restart 2")["next_actions"];
    assert_eq!(
        [&actions[0]["id"], &actions[1]["id"]],
        ["start-node", "wait-to-restart"]
    );
    assert_ne!(ask(&held, "gate upgrade 3.9")["verdict"], "done");
}

#[test]
fn health_of_a_node_is_found_through_another_broker() {
    let held = HeldRehearsal::at("finalized", "--brokers 3 --fault 3=refuse");
    for (question, code) in [
        ("health 2", 0),
        ("health broker/2", 0),
        ("health 3002", 0),
        ("health 3", 1),
        ("health", 1),
    ] {
        let answer = ask(&held, question);
        assert_eq!(answer["exit_code"], code, "{question}: {answer:#}");
    }
    let address = held.ask("health 1")["nodes"][0]["endpoint"]
        .as_str()
        .expect("an address")
        .to_owned();
    for (question, code) in [
        ("health 2 --wait", 0),
        ("wait health 2", 0),
        ("gate finalized --wait", 4),
        ("wait gate finalized", 4),
    ] {
        assert_eq!(run(&format!("{question} -b {address}")).code, code, "{question}");
    }
    let silent = run("health 2 -b 127.0.0.1:1");
    assert!(
        silent.code == 3 && silent.stdout.starts_with("Can't reach any broker: 127.0.0.1:1"),
        "{silent:?}"
    );
}

#[test]
fn nodes_that_are_down_may_start() {
    // Without any broker, nothing shows which one has the last in-sync replicas.
    let with_whole_disk = "3 --accept last-replica-on-disk";
    for (phase, flags, nodes) in [
        ("broker-1-on-kraft", "--controllers 1 --fault 3001=down", "3001"),
        ("broker-1-on-kraft", "--controllers 1 --fault 3=down", "3,3001"),
        ("broker-1-on-kraft", "--fault 3001=down --fault 3002=down", "3001,3002"),
        ("broker-1-on-kraft", "--fault 2=down --fault 3=down", "2,3"),
        (
            "finalized",
            "--fault 1=down --fault 2=down --fault 3=down",
            with_whole_disk,
        ),
    ] {
        let held = HeldRehearsal::at(phase, &format!("--brokers 3 {flags}"));
        let ran = held
            .host
            .run(&[], &format!("gate restart {nodes} --wait --timeout 30s"));
        assert_eq!(ran.code, 0, "{phase} {flags}: {ran:?}");
    }
}

/// A firewall that rejects connections looks the same from this host.
#[test]
fn controllers_that_all_refuse_connections_need_a_start_and_no_restart() {
    let held = HeldRehearsal::at(
        "metadata-copied",
        "--fault 3001=refuse --fault 3002=refuse --fault 3003=refuse",
    );
    let answer = held.ask("gate restart 3001");
    assert_eq!(answer["verdict"], "unknown", "{}", answer["summary"]);
    let problem = answer["problems"][0]["message"].as_str().expect("a message");
    assert!(problem.starts_with("Controllers 3001, 3002 and 3003 "), "{problem}");
}

#[test]
fn rollback_names_the_broker_that_it_no_longer_waits_for() {
    let held = HeldRehearsal::at("controllers-removed", "--brokers 5 --fault 5=down");
    let answer = held.ask("gate rollback 1 --accept broker-answers,may-restart");
    assert_eq!(answer["exit_code"], 0, "{}", answer["summary"]);
    assert!(
        answer["warnings"]
            .to_string()
            .contains("Broker 5 doesn't respond (accepted)"),
        "{}",
        answer["warnings"]
    );
}

/// With the id, the gate for broker 2 would open while broker 1 restarts.
#[test]
fn rollback_stops_accepting_missing_brokers_once_all_respond() {
    let held = HeldRehearsal::at("controllers-removed", "--brokers 3");
    let restart = &held.ask("gate rollback --accept broker-answers,controllers-work")["next_actions"][0];
    assert_eq!(
        restart["only_if_question"]["accept"],
        serde_json::json!(["controllers-work"]),
        "{restart:#}"
    );
    assert_eq!(restart["cautions"][1]["id"], "await-restart");
}

#[test]
fn broker_that_waits_for_a_step_of_the_whole_cluster_is_referred_to_it() {
    let answer = HeldRehearsal::at("broker-3-back-in-migration-mode", "--brokers 3").ask("gate rollback 1");
    let advice = answer["next_actions"][0]["text"].as_str().expect("a text");
    assert!(advice.starts_with("Follow kraft-check gate rollback "), "{advice}");
}

#[test]
fn finished_rollback_has_the_file_for_a_broker_that_has_missed_it() {
    let held = HeldRehearsal::at("broker-3-back-on-zookeeper", "--brokers 3 --fault 3=down");
    let done = held.ask("gate rollback --accept broker-answers");
    assert_eq!(done["verdict"], "done", "{}", done["summary"]);
    let start = done["next_actions"]
        .as_array()
        .and_then(|actions| actions.last())
        .expect("an action");
    assert_eq!(
        (&start["id"], &start["config"]["set"]["broker.id"]),
        (&"start-node".into(), &"3".into())
    );
    assert_eq!(held.ask("gate rollback 3 --accept broker-answers")["exit_code"], 0);
}

/// Otherwise, each of them would wait for the other. The leader must still report a majority without the one that stops.
#[test]
fn one_of_two_hanging_controllers_stops_once_a_person_names_the_other() {
    for gate in ["restart", "replace-controller"] {
        let ask_with = |faults: &str, flags: &str| {
            let cluster = "--hold broker-2-on-kraft --brokers 3 --fault 3001=silent";
            run(&format!("rehearse {cluster} {faults} gate {gate} 3003 {flags} --json")).json()
        };
        let both = "--fault 3003=silent";
        let closed = ask_with(both, "");
        assert_eq!(closed["exit_code"], 3, "{closed:#}");
        assert_eq!(offered_waivers(&closed), json!(["controller-answers:3001"]));
        assert_eq!(ask_with(both, "--accept controller-answers:3002")["exit_code"], 3);

        let accept = "--accept controller-answers:3001";
        let open = ask_with(both, accept);
        assert_eq!(open["exit_code"], 0, "{open:#}");
        assert_eq!(
            assumptions(&open),
            json!([
                ["assumed-hanging", ["controller/3003"]],
                ["assumed-working", ["controller/3001"]]
            ])
        );
        let without_majority = ask_with("--fault 3003=silent --fault 3001=lagging", accept);
        assert_eq!(without_majority["exit_code"], 1, "{without_majority:#}");
    }
}

fn offered_waivers(answer: &Value) -> Value {
    let mut actions = answer["next_actions"].as_array().into_iter().flatten();
    let accept = actions.find(|action| action["id"] == "accept-risk");
    accept.expect("an acceptance")["refers_to"]["accept"].clone()
}

fn assumptions(answer: &Value) -> Value {
    let all = answer["assumptions"].as_array().into_iter().flatten();
    all.map(|it| json!([it["id"], it["nodes"]])).collect()
}

#[test]
fn slow_broker_doesnt_stop_while_another_one_hangs() {
    let held = HeldRehearsal::at("finalized", "--brokers 3 --fault 3=silent --fault 2=slow");
    let closed = held.ask("gate restart 2");
    assert_eq!(closed["exit_code"], 3, "{closed:#}");
    assert_eq!(offered_waivers(&closed), json!(["broker-answers:3"]));
    for (waiver, code) in [("broker-answers:2", 3), ("broker-answers:3", 0), ("broker-answers", 0)] {
        let answer = held.ask(&format!("gate restart 2 --accept {waiver}"));
        assert_eq!(answer["exit_code"], code, "{waiver}: {answer:#}");
    }
}

#[test]
fn broker_that_is_given_up_is_no_replica() {
    for (faults, flags, code) in [
        ("--fault 3=silent", "--accept broker-answers:3", 1),
        ("--fault 1=refuse --fault 3=refuse", "--accept broker-answers", 1),
        (
            "--fault 3=refuse",
            "--accept broker-answers:3 --without-interruption",
            2,
        ),
        (
            "--fault 3=refuse",
            "--accept broker-answers:3 --ignore-topic payments",
            0,
        ),
    ] {
        let ran = run(&format!(
            "rehearse --hold finalized --brokers 3 {faults} gate restart 2 {flags} --json"
        ));
        let answer = ran.json();
        assert_eq!(answer["exit_code"], code, "{faults} {flags}: {answer:#}");
        assert_eq!(answer["accepted"][0], flags.split(' ').nth(1).expect("an id"));
    }
}

#[test]
fn finalized_cluster_without_a_leader_is_offered_no_rollback() {
    for faults in ["3001=no-leader", "3002=not-fetching --fault 3003=not-fetching"] {
        let ran = run(&format!(
            "rehearse --hold finalized --brokers 3 --fault {faults} status"
        ));
        assert!(ran.code != 0 && !ran.stdout.contains("roll back"), "{ran:?}");
    }
}

#[test]
fn acceptance_of_a_dead_broker_doesnt_cover_the_one_that_has_just_restarted() {
    let cluster = "--brokers 6 --fault 6=down";
    let held = HeldRehearsal::at("again-all-on-kraft", cluster);
    assert_eq!(offered_waivers(&held.ask("gate rollback")), json!(["broker-answers:6"]));
    let lines = held
        .host
        .run(&[], "gate rollback --accept broker-answers:6 -o lines")
        .stdout;
    let flags: Vec<&str> = lines.lines().filter_map(|line| line.strip_prefix("flag ")).collect();
    assert!(flags.contains(&"--accept=broker-answers:6"), "{lines}");
    assert!(flags.iter().any(|it| it.starts_with("--expect-cluster-id")), "{lines}");
    let of_node = held.ask(&format!("gate rollback 1 {}", flags.join(" ")));
    assert_eq!(of_node["exit_code"], 0, "{}", of_node["summary"]);

    let restarting = HeldRehearsal::at("again-all-on-kraft", &format!("{cluster} --fault 1=down"));
    let answer = restarting.ask("gate rollback --accept broker-answers:6");
    assert_eq!(answer["problems"][0]["nodes"], json!(["broker/1"]), "{answer:#}");
    assert_ne!(
        restarting.ask("gate rollback 2 --accept broker-answers:6")["exit_code"],
        0
    );
}

#[test]
fn waiver_with_a_wrong_node_is_refused() {
    for (waiver, message) in [
        ("controller-answers", "needs the id of one node"),
        ("broker-answers:x", "needs the id of one node"),
        ("may-restart:2", "isn't about a node"),
    ] {
        let refused = run(&format!("gate restart 1 -b 127.0.0.1:1 --accept {waiver}"));
        assert!(refused.code == 64 && refused.stderr.contains(message), "{refused:?}");
    }
}
