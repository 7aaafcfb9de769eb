//! Step 1 as in the lab of <https://github.com/data-tier/kafka-optimisation-toolkit>: the first controller starts alone,
//! and the others are added to its quorum. The first two start without a gate, each with a common mistake.

use std::fs;

use crate::harness::answers::ids;
use crate::harness::bench::{ACL_AUTHORIZER, STANDARD_AUTHORIZER};
use crate::harness::operator::Action;
use crate::harness::polling::require;
use crate::procedures::replay::{Node, Procedure, Replay, Step, Tls};

const BROKERS: [i32; 2] = [1, 2];
const CONTROLLERS: [i32; 3] = [3000, 3001, 3002];
const REPLICAS: &str = "default.replication.factor=2\n";

fn common_lines(node: &Node<'_>) -> String {
    format!(
        "zookeeper.connect={}\nsuper.users=User:ANONYMOUS\n\
         offsets.topic.replication.factor=2\ntransaction.state.log.replication.factor=2\n\
         listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT\n",
        node.zookeeper()
    )
}

fn lines_of_migration(node: &Node<'_>) -> String {
    let voters = node.voters();
    let addresses: Vec<&str> = voters.split(',').filter_map(|it| it.split('@').nth(1)).collect();
    format!(
        "controller.quorum.bootstrap.servers={}\ncontroller.listener.names=CONTROLLER\n\
         zookeeper.metadata.migration.enable=true\n",
        addresses.join(",")
    )
}

fn broker_file(node: &Node<'_>, step: Step) -> String {
    let own = format!(
        "{}broker.id={}\nlisteners=PLAINTEXT://{}\nauthorizer.class.name={ACL_AUTHORIZER}\n{REPLICAS}",
        common_lines(node),
        node.id,
        node.ports.client
    );
    match step {
        Step::Zookeeper => own,
        _ => own + &lines_of_migration(node),
    }
}

fn controller_file(node: &Node<'_>, _: Step) -> String {
    format!(
        "{}{}process.roles=controller\nnode.id={}\nlisteners=CONTROLLER://{}\ninter.broker.listener.name=PLAINTEXT\n\
         authorizer.class.name={STANDARD_AUTHORIZER}\n{REPLICAS}",
        common_lines(node),
        lines_of_migration(node),
        node.id,
        node.ports.controller
    )
}

#[test]
#[ignore = "a further cluster, so only a slice runs it"]
fn quorum_grows_without_a_warning() {
    let mut replay = Replay::start(Procedure {
        brokers: &BROKERS,
        controllers: &CONTROLLERS,
        tls: Tls::Nowhere,
        broker_file,
        controller_file,
    });
    let [first, second, third] = CONTROLLERS;
    start_without_settings_of_brokers(&mut replay, first);
    start_in_own_quorum(&mut replay, second);
    for id in [second, third] {
        replay.write(Step::QuorumProvisioned, id);
        replay.format(id, &["--no-initial-controllers"]);
        replay.start_controller(id);
        let open = replay
            .lab
            .until(&question(&replay, &format!("gate add-controller {id}")), 0);
        replay.lab.run_commands(id, &open["next_actions"][0]);
    }
    replay.confirm(Step::QuorumProvisioned);
    replay.justified_doubts = vec!["file-adds-no-access"];
    replay.roll(Step::BrokersInMigration, &BROKERS);
    replay.finish(&[]);
}

fn question(replay: &Replay, words: &str) -> String {
    format!("{words} -C {}", replay.voters(&CONTROLLERS))
}

/// The lines that one answer asks for are no surprise to the next one.
fn start_without_settings_of_brokers(replay: &mut Replay, id: i32) {
    replay.write(Step::QuorumProvisioned, id);
    let file = replay.lab.file(id);
    let whole = fs::read_to_string(&file).expect("a file");
    let authorizer = format!("authorizer.class.name={STANDARD_AUTHORIZER}\n");
    fs::write(&file, whole.replace(REPLICAS, "").replace(&authorizer, "")).expect("a written file");
    replay.format(id, &["--standalone"]);
    replay.lab.start(id);

    let alone = format!("-C {} --expect-controllers {id}", replay.voters(&[id]));
    let closed = replay.lab.until(&format!("gate brokers-in-migration {alone}"), 2);
    for config in Action::all(&closed).iter().filter_map(Action::config) {
        replay.lab.configure(id, config);
    }
    let gate = format!("gate restart {id} --server-properties {} {alone}", file.display());
    let open = replay.lab.until(&gate, 0);
    assert!(!ids(&open["warnings"]).contains(&"file-differs"), "{open:#}");
    replay.restart_without_gate(&[id]);
    replay.lab.until(&format!("gate brokers-in-migration {alone}"), 0);
}

/// No broker uses the controllers yet, so the producer continues during the repair.
fn start_in_own_quorum(replay: &mut Replay, id: i32) {
    replay.write(Step::QuorumProvisioned, id);
    replay.format(id, &["--standalone"]);
    replay.lab.start(id);
    let blocked = replay.lab.eventually(|| {
        let answer = replay.lab.ask(&question(replay, "status"));
        let is_found = answer["exit_code"] == 2 && ids(&answer["problems"]).contains(&"separate-quorums");
        require(is_found, || format!("{answer:#}")).map(|()| answer)
    });
    let advice = blocked["next_actions"][0]["text"].to_string();
    assert!(advice.contains("Stop all of these controllers but one"), "{advice}");
    replay.lab.stop(&[id]);
    replay.lab.lose_disk(id);
}
