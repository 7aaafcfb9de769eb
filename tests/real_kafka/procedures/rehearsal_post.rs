//! The Korean post `3.9.1 ZooKeeper 클러스터를 KRaft로 (1)` of 2026-06-13. Its listeners have no host, and only its brokers have
//! the settings for replication. It ends with the dual write, and the later files follow Kafka's guide.

use serde_json::json;

use crate::harness::network;
use crate::procedures::replay::{Node, Procedure, Replay, Step, Tls};

const BROKERS: [i32; 3] = [1, 2, 3];
const CONTROLLER: i32 = 3000;

const REPLICATION: &str = "default.replication.factor=3\nmin.insync.replicas=2\n";

fn quorum(node: &Node<'_>) -> String {
    format!(
        "controller.quorum.voters={}\ncontroller.listener.names=CONTROLLER\n\
         listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT\n",
        node.voters().replace("127.0.0.1", "localhost")
    )
}

fn broker_file(node: &Node<'_>, step: Step) -> String {
    let own = format!(
        "listeners=PLAINTEXT://:{0}\nadvertised.listeners=PLAINTEXT://localhost:{0}\n{REPLICATION}\
         offsets.topic.replication.factor=3\n",
        node.ports.client.port()
    );
    let zookeeper = format!(
        "broker.id={}\nzookeeper.connect={}\ninter.broker.protocol.version=3.9\n",
        node.id,
        node.zookeeper()
    );
    match step {
        Step::Zookeeper => format!("{own}{zookeeper}listener.security.protocol.map=PLAINTEXT:PLAINTEXT\n"),
        Step::BrokersInMigration => format!(
            "{own}{zookeeper}{}zookeeper.metadata.migration.enable=true\n",
            quorum(node)
        ),
        _ => format!("{own}{}process.roles=broker\nnode.id={}\n", quorum(node), node.id),
    }
}

fn controller_file(node: &Node<'_>, step: Step) -> String {
    let own = format!(
        "process.roles=controller\nnode.id={CONTROLLER}\nlisteners=CONTROLLER://:{}\n{}\
         inter.broker.listener.name=PLAINTEXT\n",
        node.ports.controller.port(),
        quorum(node)
    );
    match step {
        Step::Finalized => own + REPLICATION,
        _ => format!(
            "{own}zookeeper.metadata.migration.enable=true\nzookeeper.connect={}\n",
            node.zookeeper()
        ),
    }
}

#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn controller_would_give_new_topics_one_replica() {
    network::isolated_with_own_name(&[crate::KAFKA], || {
        let mut replay = Replay::start(Procedure {
            brokers: &BROKERS,
            controllers: &[CONTROLLER],
            tls: Tls::Nowhere,
            broker_file,
            controller_file,
        });
        replay.write(Step::QuorumProvisioned, CONTROLLER);
        replay.format(CONTROLLER, &[]);
        let refusal = replay.refusal(Step::QuorumProvisioned, CONTROLLER);
        let repair = &refusal["next_actions"][0]["config"];
        assert_eq!(repair["set"]["default.replication.factor"], json!("3"));
        replay.lab.configure(CONTROLLER, repair);
        replay.start_controller(CONTROLLER);
        replay.confirm(Step::QuorumProvisioned);
        replay.roll(Step::BrokersInMigration, &BROKERS);
        replay.roll(Step::BrokersMigrated, &BROKERS);
        replay.roll(Step::Finalized, &[CONTROLLER]);
        replay.finish(&[]);
    });
}
