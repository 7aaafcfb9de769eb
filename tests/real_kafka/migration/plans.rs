//! The plan is saved first. Each gate then prints the changes that the plan had, and none is blocked.

use std::fs;

use serde_json::{Value, json};

use crate::KAFKA;
use crate::harness::answers::ids;
use crate::harness::ask::content::set;
use crate::harness::ask::{BROKER, TOPIC as OF_TOPIC};
use crate::harness::bench::{ACL_AUTHORIZER, Bench, CONTROLLER, Login, STANDARD_AUTHORIZER, TOPIC};
use crate::harness::distribution::Distribution;
use crate::harness::lab::Lab;
use crate::harness::operator::await_dual_write;
use crate::server_properties::filled_in;

const BROKERS: [i32; 2] = [1, 2];

#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn plain_cluster_follows_its_plan() {
    let mut bench = Bench::on_zookeeper(Login::None);
    let with_placeholders = bench.lab.until("plan", 0);
    assert_eq!(with_placeholders["plan"]["restarts"], 7, "{with_placeholders:#}");
    bench.add_controller(CONTROLLER);
    let plan = bench.until("plan", 0);
    follow(&mut bench, &plan);
}

#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn cluster_with_logins_acls_and_several_disks_follows_its_plan() {
    let lab = Lab::plan_zookeeper(&Distribution::fetch(KAFKA), 1, &BROKERS, "");
    for id in BROKERS {
        lab.append(id, &format!("log.dirs={0},{0}-more", lab.data(id).display()));
    }
    let bench = Bench::new(lab, Login::PlainOverTls, ACL_AUTHORIZER, "");
    // After an edit in place, the gate couldn't compare `super.users`.
    for id in BROKERS {
        bench.lab.append(id, &bench.login_lines("CONTROLLER"));
    }
    let mut bench = bench.boot();
    let acl = format!("--add --allow-principal User:etl --operation Read --topic {TOPIC}");
    bench.lab.paste(
        1,
        &format!("kafka-acls.sh --bootstrap-server {} {acl}", bench.lab.broker(1)),
    );
    bench.add_controller(CONTROLLER);
    let plan = bench.until("plan", 0);
    let to_brokers = &plan["plan"]["connections"][2];
    assert!(
        to_brokers["protocol"] == "SASL_SSL" && to_brokers["permission"].is_string(),
        "{plan:#}"
    );
    follow(&mut bench, &plan);
}

#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn old_cluster_is_repaired_and_follows_its_plan() {
    let mut bench = born_on_kafka_2();
    bench.add_controller(CONTROLLER);
    let first_day = bench.until("plan", 2);
    assert_eq!(ids(&first_day["plan"]["steps"])[0], "upgrade", "{first_day:#}");
    assert_eq!(ids(&first_day["problems"]), ["release-can-migrate"], "{first_day:#}");

    bench.lab.stop(&BROKERS);
    for id in BROKERS {
        bench.lab.install(id, &Distribution::fetch(KAFKA));
        bench.lab.start(id);
    }
    bench.lab.install(CONTROLLER, &Distribution::fetch(KAFKA));
    bench.until("health", 0);
    add_odd_values(&bench);
    repair(&bench);
    follow(&mut bench, &first_day);
    assert!(bench.lab.write(TOPIC));
}

/// Only a broker without an authorizer runs with such an ACL.
#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn acl_without_a_type_is_repaired_before_it_ends_the_controller() {
    const ZNODE: &str = "/kafka-acl/Topic/orders";
    let mut bench = Bench::on_zookeeper(Login::None);
    bench.lab.is_verbose = true;
    let shell = format!("zookeeper-shell.sh {}", bench.zookeeper());
    let set_principal = |bench: &Bench, principal: &str| {
        let acl = json!({"principal": principal, "permissionType": "Allow", "operation": "Read", "host": "*"});
        let data = json!({"version": 1, "acls": [acl]});
        bench.lab.paste(1, &format!("{shell} set {ZNODE} '{data}'"));
    };
    bench.lab.paste(
        1,
        &format!("printf 'create %s\\n' /kafka-acl /kafka-acl/Topic {ZNODE} | {shell}"),
    );
    set_principal(&bench, "billing");
    bench.add_controller(CONTROLLER);
    bench.format(CONTROLLER);
    bench.lab.start(CONTROLLER);
    for question in ["plan", "gate brokers-in-migration", "gate brokers-in-migration 1"] {
        let closed = bench.until_blocked_by(question, "znodes-can-migrate");
        assert!(closed["summary"].to_string().contains(ZNODE), "{closed:#}");
    }

    set_principal(&bench, "User:billing");
    let file = bench.next_file("brokers-in-migration", 1);
    bench.restart_with(1, &file);
    let last_file = bench.next_file("brokers-in-migration", 2);

    // Somebody who ignores the closed gate shows that the harm is real.
    set_principal(&bench, "billing");
    bench.until_blocked_by("gate brokers-in-migration 2", "znodes-can-migrate");
    bench.lab.stop(&[2]);
    fs::write(bench.lab.file(2), last_file).expect("a file");
    bench.lab.start(2);
    bench.lab.await_exit(CONTROLLER);
    assert!(bench.lab.log_text(CONTROLLER).contains("Aborting the ZK migration"));

    set_principal(&bench, "User:billing");
    bench.lab.start(CONTROLLER);
    await_dual_write(&mut bench.lab, &format!(" {}", bench.flags));
    assert!(bench.lab.write(TOPIC));
}

/// With a chroot, and without `broker.id` in the files.
fn born_on_kafka_2() -> Bench {
    let lab = Lab::plan_zookeeper(&Distribution::fetch("2.8.2"), 1, &BROKERS, "");
    let bench = Bench::new(lab, Login::None, "", "");
    let connect = format!("zookeeper.connect={}", bench.zookeeper());
    for id in BROKERS {
        let file = bench
            .file(id)
            .replace(&format!("broker.id={id}\n"), "")
            .replace(&connect, &format!("{connect}/kafka/prod"));
        fs::write(bench.lab.file(id), file).expect("a file");
        fs::write(
            bench.lab.data(id).join("meta.properties"),
            format!("version=0\nbroker.id={id}\n"),
        )
        .expect("a file");
    }
    bench.boot()
}

/// Kafka accepts all these spellings. The controllers misread only the first three.
fn add_odd_values(bench: &Bench) {
    for (kind, entity, name, value) in [
        (OF_TOPIC, TOPIC, "min.insync.replicas", "1 "),
        (OF_TOPIC, TOPIC, "unclean.leader.election.enable", " TRUE"),
        (BROKER, "", "min.insync.replicas", "+1\t"),
        (OF_TOPIC, TOPIC, "retention.ms", " 086400000 "),
        (OF_TOPIC, TOPIC, "cleanup.policy", " delete , delete"),
        (OF_TOPIC, TOPIC, "preallocate", "False "),
        (OF_TOPIC, TOPIC, "min.cleanable.dirty.ratio", ".50d"),
        (OF_TOPIC, TOPIC, "compression.type", "producer "),
        (BROKER, "", "log.retention.ms", "+86400000 "),
    ] {
        set(bench.lab.broker(1), kind, entity, name, value);
    }
    let shell = format!("zookeeper-shell.sh {}", bench.zookeeper());
    let quota = r#"{"version":1,"config":{"owner":"etl"}}"#;
    bench
        .lab
        .paste(1, &format!("{shell} create /config/clients/etl '{quota}'"));
    bench.lab.paste(
        1,
        &format!(r#"{shell} create /brokers/topics/ghost '{{"version":1,"partitions":{{"0":[1,9]}}}}'"#),
    );
}

fn repair(bench: &Bench) {
    let expected = ["no-padded-value", "no-replica-on-removed-broker", "znodes-can-migrate"];
    for question in ["plan", "gate quorum-provisioned"] {
        bench.lab.eventually(|| {
            let answer = bench.until(question, 2);
            if expected.iter().all(|id| ids(&answer["problems"]).contains(id)) {
                Ok(())
            } else {
                Err(format!("{answer:#}"))
            }
        });
    }
    assert_eq!(
        ids(&bench.until("health", 2)["next_actions"]),
        ["replace-removed-replica"]
    );
    let plan = bench.until("plan", 2);
    let mut actions = plan["next_actions"].as_array().expect("a list").iter();
    let set_again = actions
        .find(|action| action["id"] == "set-values-again")
        .expect("a repair");
    assert_eq!(set_again["commands"].as_array().map(Vec::len), Some(3), "{plan:#}");
    bench.lab.run_commands(1, set_again);
    let shell = format!("zookeeper-shell.sh {}", bench.zookeeper());
    bench.lab.paste(1, &format!("{shell} delete /config/clients/etl"));
    let removal = bench.until("gate remove-broker 9", 1);
    bench.lab.run_commands(1, &removal["next_actions"][0]);
    bench.until("plan", 0);
}

fn follow(bench: &mut Bench, plan: &Value) {
    let steps = plan["plan"]["steps"].as_array().expect("a list");
    let [.., provision, enter_migration, run_kraft, finalize] = steps.as_slice() else {
        panic!("{plan:#}")
    };
    let action = require_planned(bench, provision, CONTROLLER, "gate quorum-provisioned");
    assert_eq!(action["commands"], provision["actions"][0]["commands"]);
    let logins = ["CONTROLLER", "INTERNAL"]
        .map(|listener| bench.login_lines(listener))
        .concat();
    let file =
        filled_in(&action["config"]["set"], bench, CONTROLLER) + &logins + &bench.authorizer(STANDARD_AUTHORIZER);
    fs::write(bench.lab.file(CONTROLLER), &file).expect("a file");
    bench.format(CONTROLLER);
    bench
        .require_open("quorum-provisioned", CONTROLLER, &file)
        .expect("an open gate");
    bench.lab.start(CONTROLLER);

    for (step, nodes) in [
        (enter_migration, &BROKERS[..]),
        (run_kraft, &BROKERS),
        (finalize, &[CONTROLLER]),
    ] {
        let gate = step["id"].as_str().expect("an id");
        for id in nodes.iter().copied() {
            require_planned(bench, step, id, &format!("gate {gate} {id}"));
            let file = bench.next_file(gate, id);
            bench.restart_with(id, &file);
        }
    }
    bench.until("stage finalized --health", 0);
    assert_eq!(ids(&bench.until("plan", 0)["plan"]["steps"]), [] as [&str; 0]);
}

/// Returns the action of the open gate.
fn require_planned(bench: &Bench, step: &Value, id: i32, question: &str) -> Value {
    let answer = bench.lab.eventually(|| {
        let answer = bench.ask(question);
        assert_ne!(answer["verdict"], "blocked", "{answer:#}");
        if answer["verdict"] == "open" {
            Ok(answer)
        } else {
            Err(format!("{answer:#}"))
        }
    });
    let is_own = |action: &&Value| action["nodes"].to_string().contains(&format!("/{id}\""));
    let planned = step["actions"]
        .as_array()
        .expect("a list")
        .iter()
        .find(is_own)
        .expect("an action for the node");
    assert_eq!(answer["next_actions"][0]["config"], planned["config"], "{question}");
    answer["next_actions"][0].clone()
}
