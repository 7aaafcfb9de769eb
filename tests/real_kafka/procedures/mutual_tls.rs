//! The French report "Industrialisation d'une Migration Kafka ZooKeeper vers KRaft HA (3-3-3)" of November 2026. The nodes
//! require certificates, and have their stores both for all listeners and for each. It finalizes the controllers while
//! the brokers still use ZooKeeper.

use crate::harness::network;
use crate::procedures::replay::{Node, Procedure, Replay, Step, Tls, mutual_tls};

const BROKERS: [i32; 3] = [1, 2, 3];
const CONTROLLERS: [i32; 3] = [201, 202, 203];

fn common(node: &Node<'_>, step: Step) -> String {
    let stores = |listener| mutual_tls(listener, node.certificates());
    let mut text = format!(
        "default.replication.factor=3\nmin.insync.replicas=2\noffsets.topic.replication.factor=3\n\
         inter.broker.listener.name=SSL_INTERNAL\n{}{}",
        stores("ssl_internal"),
        stores("all").replace("listener.name.all.", "")
    );
    if step > Step::Zookeeper {
        let quorum = format!(
            "controller.listener.names=CONTROLLER\ncontroller.quorum.voters={}\n",
            node.voters()
        );
        text = text + &quorum + &stores("controller");
    }
    if step < Step::BrokersMigrated {
        let flag = step > Step::Zookeeper;
        let address = node.zookeeper();
        text = format!("{text}zookeeper.connect={address}\nzookeeper.metadata.migration.enable={flag}\n");
    }
    text
}

/// The listener for clients has no TLS here, because the producer of the tests has none.
fn broker_file(node: &Node<'_>, step: Step) -> String {
    let identity = match step {
        Step::Zookeeper => "broker.id",
        Step::BrokersInMigration => "inter.broker.protocol.version=3.9\nbroker.id",
        _ => "process.roles=broker\nnode.id",
    };
    format!(
        "{identity}={}\nlisteners=CLIENT://:{1},SSL_INTERNAL://:{2}\n\
         advertised.listeners=CLIENT://localhost:{1},SSL_INTERNAL://127.0.0.1:{2}\n\
         listener.security.protocol.map=CLIENT:PLAINTEXT,SSL_INTERNAL:SSL,CONTROLLER:SSL\n{3}",
        node.id,
        node.ports.client.port(),
        node.ports.internal.port(),
        common(node, step)
    )
}

fn controller_file(node: &Node<'_>, step: Step) -> String {
    format!(
        "process.roles=controller\nnode.id={}\nlisteners=CONTROLLER://:{}\n\
         listener.security.protocol.map=CONTROLLER:SSL,SSL_INTERNAL:SSL\n{}",
        node.id,
        node.ports.controller.port(),
        common(node, step)
    )
}

#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn controllers_are_not_finalized_before_the_brokers_have_moved() {
    network::isolated_with_own_name(&[crate::KAFKA], || {
        let mut replay = Replay::start(Procedure {
            brokers: &BROKERS,
            controllers: &CONTROLLERS,
            tls: Tls::BetweenNodes,
            broker_file,
            controller_file,
        });
        replay.provision();
        replay.roll(Step::BrokersInMigration, &BROKERS);
        replay.write(Step::Finalized, CONTROLLERS[0]);
        replay.refusal(Step::Finalized, CONTROLLERS[0]);
        replay.write(Step::QuorumProvisioned, CONTROLLERS[0]);
        replay.roll(Step::BrokersMigrated, &BROKERS);
        replay.roll(Step::Finalized, &CONTROLLERS);
        replay.finish(&[]);
    });
}
