//! `playbooks/ZKtoKraftMigration.yml` of <https://github.com/confluentinc/cp-ansible>, 7.9. It edits the files of all
//! hosts first, and then restarts them in the order of the inventory. A KRaft broker keeps `broker.id`.

use crate::procedures::replay::{Node, Procedure, Replay, Step, Tls};

const BROKERS: [i32; 3] = [1, 2, 3];
const CONTROLLERS: [i32; 3] = [9991, 9992, 9993];

const COMMON: &str = "num.partitions=1\nlog.retention.hours=168\noffsets.topic.replication.factor=3\n\
    inter.broker.listener.name=BROKER\n";

fn broker_file(node: &Node<'_>, step: Step) -> String {
    let own = format!(
        "{COMMON}broker.id={}\nlisteners=INTERNAL://{1},BROKER://{2}\nadvertised.listeners=INTERNAL://{1},BROKER://{2}\n",
        node.id, node.ports.client, node.ports.internal
    );
    let map = "listener.security.protocol.map=INTERNAL:PLAINTEXT,BROKER:PLAINTEXT";
    let zookeeper = format!(
        "zookeeper.connect={}\nzookeeper.connection.timeout.ms=18000\n",
        node.zookeeper()
    );
    let quorum = format!(
        "{map},CONTROLLER:PLAINTEXT\ncontroller.listener.names=CONTROLLER\ncontroller.quorum.voters={}\n",
        node.voters()
    );
    let flag = "inter.broker.protocol.version=3.9\nzookeeper.metadata.migration.enable=true\n";
    match step {
        Step::Zookeeper => format!("{own}{map}\n{zookeeper}"),
        Step::BrokersInMigration => format!("{own}{quorum}{zookeeper}{flag}"),
        _ => format!("{own}{quorum}process.roles=broker\n"),
    }
}

fn controller_file(node: &Node<'_>, step: Step) -> String {
    let own = format!(
        "{COMMON}process.roles=controller\nnode.id={}\ncontroller.quorum.voters={}\n\
         controller.listener.names=CONTROLLER\nlisteners=CONTROLLER://{}\n\
         listener.security.protocol.map=CONTROLLER:PLAINTEXT,BROKER:PLAINTEXT\n",
        node.id,
        node.voters(),
        node.ports.controller
    );
    match step {
        Step::Finalized => own,
        _ => format!(
            "{own}zookeeper.metadata.migration.enable=true\nzookeeper.connect={}\n",
            node.zookeeper()
        ),
    }
}

#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn playbook_keeps_the_order_of_its_inventory() {
    let mut replay = Replay::start(Procedure {
        brokers: &BROKERS,
        controllers: &CONTROLLERS,
        tls: Tls::Nowhere,
        broker_file,
        controller_file,
    });
    replay.provision();
    replay.roll(Step::BrokersInMigration, &BROKERS);
    for (step, inventory) in [(Step::BrokersMigrated, BROKERS), (Step::Finalized, CONTROLLERS)] {
        for id in inventory {
            replay.write(step, id);
        }
        for id in inventory {
            replay.restart(step, id);
        }
        replay.confirm(step);
    }
    replay.finish(&[]);
}
