//! "Migrating from Zookeeper" in the README of the chart <https://github.com/bitnami/charts>, `bitnami/kafka`. Kubernetes
//! restarts the pod with the highest id first. In the last step, the controllers also become brokers. The listeners
//! here have no SASL.

use crate::procedures::replay::{Node, Procedure, Replay, Step, Tls};

const MAP: &str = "listener.security.protocol.map=CLIENT:PLAINTEXT,INTERNAL:PLAINTEXT";

fn broker_listeners(node: &Node<'_>) -> String {
    format!("CLIENT://{},INTERNAL://{}", node.ports.client, node.ports.internal)
}

fn quorum(node: &Node<'_>) -> String {
    format!(
        "{MAP},CONTROLLER:PLAINTEXT\ncontroller.listener.names=CONTROLLER\ncontroller.quorum.voters={}\n",
        node.voters()
    )
}

fn migration(node: &Node<'_>) -> String {
    format!(
        "zookeeper.metadata.migration.enable=true\ninter.broker.protocol.version=3.9\nzookeeper.connect={}\n",
        node.zookeeper()
    )
}

fn broker_file(node: &Node<'_>, step: Step) -> String {
    let id = node.id;
    let own = format!(
        "listeners={0}\nadvertised.listeners={0}\ninter.broker.listener.name=INTERNAL\n",
        broker_listeners(node)
    );
    match step {
        Step::Zookeeper => format!("{own}broker.id={id}\n{MAP}\nzookeeper.connect={}\n", node.zookeeper()),
        Step::BrokersInMigration => format!("{own}broker.id={id}\n{}{}", quorum(node), migration(node)),
        _ => format!("{own}process.roles=broker\nnode.id={id}\n{}", quorum(node)),
    }
}

fn controller_file(node: &Node<'_>, step: Step) -> String {
    let own = format!(
        "node.id={}\ninter.broker.listener.name=INTERNAL\n{}",
        node.id,
        quorum(node)
    );
    let listener = format!("CONTROLLER://{}", node.ports.controller);
    let dedicated = format!("{own}process.roles=controller\nlisteners={listener}\n");
    match step {
        Step::Combined => format!(
            "{own}process.roles=controller,broker\nlisteners={0},{listener}\nadvertised.listeners={0}\n",
            broker_listeners(node)
        ),
        Step::Finalized => dedicated,
        _ => dedicated + &migration(node),
    }
}

#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn pods_restart_in_reverse_and_controllers_end_as_brokers() {
    let mut replay = Replay::start(Procedure {
        brokers: &[110, 111, 112],
        controllers: &[0, 1, 2],
        tls: Tls::Nowhere,
        broker_file,
        controller_file,
    });
    replay.provision();
    replay.roll(Step::BrokersInMigration, &[112, 111, 110]);
    replay.roll(Step::BrokersMigrated, &[112, 111, 110]);
    replay.roll(Step::Finalized, &[2, 1, 0]);
    for id in [2, 1, 0] {
        replay.write(Step::Combined, id);
        replay.restart(Step::Combined, id);
    }
    replay.confirm(Step::Finalized);
    // The last restarts change the role and the listeners, which a plain restart reports.
    replay.finish(&["file-differs"]);
}
