//! The example `other/zookeeper-to-kraft-migration` of <https://github.com/vdesabou/kafka-docker-playground>. Its steps
//! only add or change variables, so the KRaft nodes keep an empty `zookeeper.connect` and a flag that is false.

use crate::procedures::replay::{Node, Procedure, Replay, Step, Tls};

const BROKER: i32 = 1;
const CONTROLLER: i32 = 3000;

const COMMON: &str = "inter.broker.listener.name=BROKER\noffsets.topic.replication.factor=1\n\
    confluent.license.topic.replication.factor=1\nconfluent.balancer.topic.replication.factor=1\n";

fn quorum(node: &Node<'_>, uses_zookeeper: bool) -> String {
    let zookeeper = if uses_zookeeper {
        node.zookeeper().to_string()
    } else {
        String::new()
    };
    format!(
        "controller.quorum.voters={}\ncontroller.listener.names=CONTROLLER\n\
         listener.security.protocol.map=BROKER:PLAINTEXT,HOST:PLAINTEXT,CONTROLLER:PLAINTEXT\n\
         zookeeper.metadata.migration.enable={uses_zookeeper}\nzookeeper.connect={zookeeper}\n",
        node.voters()
    )
}

fn broker_file(node: &Node<'_>, step: Step) -> String {
    let listeners = format!("BROKER://{},HOST://{}", node.ports.internal, node.ports.client);
    let own = format!("{COMMON}broker.id={BROKER}\nlisteners={listeners}\nadvertised.listeners={listeners}\n");
    let added = "inter.broker.protocol.version=3.9\nconfluent.cluster.link.metadata.topic.enable=true\n";
    match step {
        Step::Zookeeper => format!(
            "{own}listener.security.protocol.map=BROKER:PLAINTEXT,HOST:PLAINTEXT\nzookeeper.connect={}\n",
            node.zookeeper()
        ),
        Step::BrokersInMigration => format!("{own}{added}{}", quorum(node, true)),
        _ => format!(
            "{own}{added}{}process.roles=broker\nnode.id={BROKER}\n",
            quorum(node, false)
        ),
    }
}

fn controller_file(node: &Node<'_>, step: Step) -> String {
    format!(
        "{COMMON}process.roles=controller\nnode.id={CONTROLLER}\nlisteners=CONTROLLER://{}\n{}",
        node.ports.controller,
        quorum(node, step < Step::Finalized)
    )
}

#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn emptied_lines_count_as_removed() {
    let mut replay = Replay::start(Procedure {
        brokers: &[BROKER],
        controllers: &[CONTROLLER],
        tls: Tls::Nowhere,
        broker_file,
        controller_file,
    });
    replay.provision();
    replay.roll(Step::BrokersInMigration, &[BROKER]);
    replay.roll(Step::BrokersMigrated, &[BROKER]);
    replay.roll(Step::Finalized, &[CONTROLLER]);
    // Apache Kafka doesn't know the vendor's line of the first step, and one broker is too few for transactions.
    replay.finish(&["file-differs", "too-few-brokers", "topics-unavailable"]);
}
