//! The scripts of <https://github.com/JANGSEOKHAN/kafka-kraft-migration>. One script starts the controller of a host and
//! restarts its broker, host by host. They go on to Kafka 4 without finalizing.

use crate::harness::answers::ids;
use crate::procedures::replay::{Node, Procedure, Replay, Step, Tls};

const BROKERS: [i32; 3] = [1, 2, 3];
const CONTROLLERS: [i32; 3] = [111, 112, 113];

const MAP: &str = "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT\n";

fn quorum(node: &Node<'_>) -> String {
    format!(
        "{MAP}controller.quorum.voters={}\ncontroller.listener.names=CONTROLLER\n",
        node.voters()
    )
}

fn broker_file(node: &Node<'_>, step: Step) -> String {
    let own = format!(
        "broker.id={}\nlisteners=PLAINTEXT://{1}\nadvertised.listeners=PLAINTEXT://{1}\nnum.partitions=1\n\
         offsets.topic.replication.factor=3\ngroup.initial.rebalance.delay.ms=0\nlog.retention.hours=168\n",
        node.id, node.ports.client
    );
    let zookeeper = format!(
        "zookeeper.connect={}\nzookeeper.connection.timeout.ms=18000\n",
        node.zookeeper()
    );
    let flag = "inter.broker.protocol.version=3.9\nzookeeper.metadata.migration.enable=true\n";
    match step {
        Step::Zookeeper => format!("{own}{zookeeper}"),
        Step::BrokersInMigration => format!("{own}{zookeeper}{flag}{}", quorum(node)),
        _ => format!(
            "{own}process.roles=broker\nnode.id={}\ninter.broker.listener.name=PLAINTEXT\n{}",
            node.id,
            quorum(node)
        ),
    }
}

fn controller_file(node: &Node<'_>, _: Step) -> String {
    format!(
        "process.roles=controller\nnode.id={}\nlisteners=CONTROLLER://{}\ninter.broker.listener.name=PLAINTEXT\n\
         zookeeper.metadata.migration.enable=true\nzookeeper.connect={}\n{}",
        node.id,
        node.ports.controller,
        node.zookeeper(),
        quorum(node)
    )
}

fn set_up_controller(replay: &mut Replay, id: i32) {
    replay.write(Step::QuorumProvisioned, id);
    replay.format(id, &[]);
    replay.start_controller(id);
}

#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn scripts_go_host_by_host_and_must_finalize_before_kafka_4() {
    let mut replay = Replay::start(Procedure {
        brokers: &BROKERS,
        controllers: &CONTROLLERS,
        tls: Tls::Nowhere,
        broker_file,
        controller_file,
    });
    // The broker wouldn't start without a quorum, and then it would depend on one that can't lose a controller.
    replay.write(Step::BrokersInMigration, 1);
    for id in [111, 112] {
        set_up_controller(&mut replay, id);
        replay.refusal(Step::BrokersInMigration, 1);
    }
    replay.restart_without_gate(&[1]);
    replay.lab.await_brokers();
    set_up_controller(&mut replay, 113);
    replay.confirm(Step::QuorumProvisioned);
    replay.roll(Step::BrokersInMigration, &[2, 3]);
    replay.roll(Step::BrokersMigrated, &BROKERS);

    let upgrade = replay.ask("kraft-check gate upgrade 4.2", Step::BrokersMigrated, 1);
    assert_eq!(upgrade["exit_code"], 2);
    assert_eq!(ids(&upgrade["problems"]), ["migration-over"]);
    replay.finish(&[]);
}
