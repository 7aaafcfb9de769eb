//! The guide of Apache Kafka 3.9, <https://kafka.apache.org/39/documentation.html#kraft_zk_migration>: one broker, and
//! one controller in a dynamic quorum.

use serde_json::json;

use crate::harness::answers::ids;
use crate::procedures::replay::{Node, Procedure, Replay, Step, TOPIC, Tls, line};

const BROKER: i32 = 0;
const CONTROLLER: i32 = 3000;

const PROCEDURE: Procedure = Procedure {
    brokers: &[BROKER],
    controllers: &[CONTROLLER],
    tls: Tls::Nowhere,
    broker_file,
    controller_file,
};

fn broker_file(node: &Node<'_>, step: Step) -> String {
    let listeners = format!(
        "listeners=PLAINTEXT://{0}\nadvertised.listeners=PLAINTEXT://{0}\n\
         offsets.topic.replication.factor=1\ntransaction.state.log.replication.factor=1\n\
         transaction.state.log.min.isr=1\n",
        node.ports.client
    );
    let zookeeper = format!("broker.id={}\nzookeeper.connect={}\n", node.id, node.zookeeper());
    let quorum = format!(
        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT\n\
         controller.quorum.bootstrap.servers={}\ncontroller.listener.names=CONTROLLER\n",
        node.first_controller()
    );
    let flag = "inter.broker.protocol.version=3.9\nzookeeper.metadata.migration.enable=true\n";
    match step {
        Step::Zookeeper => format!("{listeners}{zookeeper}"),
        Step::BrokersInMigration => format!("{listeners}{zookeeper}{quorum}{flag}"),
        _ => format!("{listeners}{quorum}process.roles=broker\nnode.id={}\n", node.id),
    }
}

fn controller_file(node: &Node<'_>, step: Step) -> String {
    let own = format!(
        "process.roles=controller\nnode.id={}\ncontroller.quorum.bootstrap.servers={1}\n\
         controller.listener.names=CONTROLLER\nlisteners=CONTROLLER://{1}\ninter.broker.listener.name=PLAINTEXT\n",
        node.id, node.ports.controller
    );
    match step {
        Step::Finalized => own,
        _ => format!(
            "{own}zookeeper.metadata.migration.enable=true\nzookeeper.connect={}\n",
            node.zookeeper()
        ),
    }
}

fn with_controller() -> Replay {
    let mut replay = Replay::start(PROCEDURE);
    replay.write(Step::QuorumProvisioned, CONTROLLER);
    replay.format(CONTROLLER, &["--standalone"]);
    replay.start_controller(CONTROLLER);
    replay.confirm(Step::QuorumProvisioned);
    replay
}

#[test]
fn guide_needs_no_further_flag() {
    let mut replay = with_controller();
    require_address_of_controller(&replay);
    replay.write(Step::BrokersInMigration, BROKER);
    let strict = format!("{} --strict", line("before each restart"));
    assert_eq!(replay.ask(&strict, Step::BrokersInMigration, BROKER)["exit_code"], 0);
    // Kafka reports 168 as the default of this setting, but means hours.
    replay.lab.append(BROKER, "log.retention.ms=168");
    assert_eq!(replay.ask(&strict, Step::BrokersInMigration, BROKER)["exit_code"], 2);
    replay.roll(Step::BrokersInMigration, &[BROKER]);
    replay.roll(Step::BrokersMigrated, &[BROKER]);
    replay.roll(Step::Finalized, &[CONTROLLER]);
    // The only broker can't restart unnoticed.
    replay.finish(&["topics-unavailable"]);
}

/// Without the config file, nothing names the controller, so waiting can't help.
fn require_address_of_controller(replay: &Replay) {
    let answer = replay.lab.ask("stage quorum-provisioned --wait");
    assert_eq!(
        json!([answer["exit_code"], answer["retryable"], answer["wait"]["probes"]]),
        json!([64, false, 1])
    );
    let action = answer["next_actions"].as_array().and_then(|it| it.last());
    let command = action.expect("an action")["refers_to"]["command"].as_array();
    let words: Vec<&str> = command.into_iter().flatten().filter_map(|it| it.as_str()).collect();
    let address = format!("{CONTROLLER}@{}", replay.lab.controller(CONTROLLER));
    let repeated = words[1..].join(" ").replace("ID@HOST:PORT", &address);
    assert_eq!(replay.lab.ask(&repeated)["exit_code"], 0);
}

#[test]
#[ignore = "a further cluster, so only a slice runs it"]
fn script_without_a_gate_is_warned_before_the_metadata_migration() {
    let replay = with_controller();
    let shell = format!("zookeeper-shell.sh {}", replay.lab.zookeeper().server);
    let without_id = json!({ "version": 1, "partitions": { "0": [BROKER] } });
    let with_blank = json!({ "version": 1, "config": { "min.insync.replicas": "1 " } });
    for (path, data) in [("/brokers/topics", without_id), ("/config/topics", with_blank)] {
        replay
            .lab
            .paste(BROKER, &format!("{shell} set {path}/{TOPIC} '{data}'"));
    }
    let waiting = line("between two steps");
    for command in [waiting.replace(" --wait", ""), waiting] {
        let answer = replay.ask(&command, Step::QuorumProvisioned, BROKER);
        assert_eq!(answer["exit_code"], 0);
        assert_eq!(ids(&answer["warnings"]), ["no-padded-value", "zookeeper-has-topic-ids"]);
    }
}
