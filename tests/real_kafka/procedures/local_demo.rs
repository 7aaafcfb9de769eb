//! The demo <https://github.com/1123/kraft-migration-test>. All files derive from Kafka's sample for ZooKeeper, so the
//! controllers have a `broker.id`. It ends with the first step of the brokers, and the later files follow its style.

use crate::harness::network;
use crate::procedures::replay::{Node, Procedure, Replay, Step, Tls};

const BROKERS: [i32; 3] = [0, 1, 2];
const CONTROLLERS: [i32; 3] = [10, 11, 12];

const SAMPLE: &str = "num.network.threads=3\nsocket.send.buffer.bytes=102400\nnum.partitions=1\n\
    offsets.topic.replication.factor=3\ntransaction.state.log.replication.factor=3\ntransaction.state.log.min.isr=2\n\
    log.retention.hours=168\nzookeeper.connection.timeout.ms=18000\ngroup.initial.rebalance.delay.ms=0\n";

fn file(node: &Node<'_>, step: Step) -> String {
    let mut lines = vec![format!("{SAMPLE}broker.id={}", node.id)];
    if node.is_broker() {
        lines.push(format!("listeners=PLAINTEXT://:{}", node.ports.client.port()));
        lines.extend((step == Step::BrokersMigrated).then(|| "process.roles=broker".to_owned()));
    } else {
        let port = node.ports.controller.port();
        lines.push(format!("process.roles=controller\nlisteners=CONTROLLER://:{port}"));
    }
    if step < Step::BrokersMigrated {
        lines.push(format!("zookeeper.connect={}", node.zookeeper()));
    }
    if step > Step::Zookeeper {
        lines.push(format!(
            "inter.broker.protocol.version=3.9\ncontroller.listener.names=CONTROLLER\ncontroller.quorum.voters={}\n\
             listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_SSL:SASL_SSL",
            node.voters().replace("127.0.0.1", "localhost")
        ));
        lines.extend((step < Step::BrokersMigrated).then(|| "zookeeper.metadata.migration.enable=true".to_owned()));
    }
    lines.join("\n") + "\n"
}

#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn controllers_work_with_a_broker_id_but_brokers_not_with_an_early_role() {
    network::isolated_with_own_name(&[crate::KAFKA], || {
        let mut replay = Replay::start(Procedure {
            brokers: &BROKERS,
            controllers: &CONTROLLERS,
            tls: Tls::Nowhere,
            broker_file: file,
            controller_file: file,
        });
        replay.provision();
        replay.write(Step::BrokersInMigration, BROKERS[0]);
        replay.lab.append(BROKERS[0], "process.roles=broker");
        assert_eq!(replay.refusal(Step::BrokersInMigration, BROKERS[0])["exit_code"], 2);
        replay.roll(Step::BrokersInMigration, &BROKERS);
        replay.roll(Step::BrokersMigrated, &BROKERS);
        replay.roll(Step::Finalized, &CONTROLLERS);
        replay.finish(&[]);
    });
}
