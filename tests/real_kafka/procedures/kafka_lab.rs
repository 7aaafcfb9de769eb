//! The lab `kafka3.9.0` of <https://github.com/Saliha067/kafka-lab>. Three controllers start as a dynamic quorum, from
//! Kafka's sample file. The brokers have a misspelled line and one for log4j, and all get their file before the first
//! restart. Their compression is left out, because the consumer of the tests can't read lz4.

use crate::procedures::replay::{Node, Procedure, Replay, Step, Tls};

const BROKERS: [i32; 3] = [1, 2, 3];
const CONTROLLERS: [i32; 3] = [201, 202, 203];

const OF_BROKERS: &str = "Listeners=PLAINTEXT://localhost:9092\nmin.insync.replicas=2\ndefault.replication.factor=3\n\
    message.max.bytes=500000\nreplica.fetch.max.bytes=500000\nnum.partitions=10\n\
    group.initial.rebalance.delay.ms=30000\nlog.retention.hours=24\nauto.create.topics.enable=false\n\
    auto.leader.rebalance.enable=false\nunclean.leader.election.enable=false\n\
    log4j.logger.org.apache.kafka.metadata.migration=TRACE\n";

const SAMPLE: &str = "num.partitions=1\noffsets.topic.replication.factor=1\nlog.retention.hours=168\n\
    transaction.state.log.replication.factor=1\ntransaction.state.log.min.isr=1\n";

fn quorum(node: &Node<'_>) -> String {
    let voters = node.voters();
    let addresses: Vec<&str> = voters.split(',').filter_map(|it| it.split('@').nth(1)).collect();
    format!(
        "controller.quorum.bootstrap.servers={}\ncontroller.listener.names=CONTROLLER\n",
        addresses.join(", ")
    )
}

fn broker_file(node: &Node<'_>, step: Step) -> String {
    let own = format!("{OF_BROKERS}listeners=PLAINTEXT://{}\n", node.ports.client);
    let zookeeper = format!(
        "broker.id={}\nzookeeper.connect={}\nzookeeper.session.timeout.ms=30000\ninter.broker.protocol.version=3.9\n",
        node.id,
        node.zookeeper()
    );
    let quorum = quorum(node) + "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT\n";
    match step {
        Step::Zookeeper => format!("{own}{zookeeper}"),
        Step::BrokersInMigration => format!("{own}{zookeeper}{quorum}zookeeper.metadata.migration.enable=true\n"),
        _ => format!("{own}{quorum}node.id={}\nprocess.roles=broker\n", node.id),
    }
}

fn controller_file(node: &Node<'_>, step: Step) -> String {
    let own = format!(
        "{SAMPLE}process.roles=controller\nnode.id={}\nlisteners=CONTROLLER://{1}\n\
         advertised.listeners=CONTROLLER://{1}\ninter.broker.listener.name=PLAINTEXT\n{2}",
        node.id,
        node.ports.controller,
        quorum(node)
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
fn sample_file_of_the_controllers_lacks_the_settings_of_the_brokers() {
    let mut replay = Replay::start(Procedure {
        brokers: &BROKERS,
        controllers: &CONTROLLERS,
        tls: Tls::Nowhere,
        broker_file,
        controller_file,
    });
    let voters = replay.initial_controllers();
    let mut repair = serde_json::Value::Null;
    for id in CONTROLLERS {
        replay.write(Step::QuorumProvisioned, id);
        replay.format(id, &["--initial-controllers", &voters, "--feature", "kraft.version=1"]);
        repair = replay.refusal(Step::QuorumProvisioned, id)["next_actions"][0]["config"].take();
        assert_eq!(repair["set"]["default.replication.factor"], "3");
        replay.lab.configure(id, &repair);
        replay.start_controller(id);
    }
    replay.confirm(Step::QuorumProvisioned);
    for (step, nodes) in [
        (Step::BrokersInMigration, BROKERS),
        (Step::BrokersMigrated, BROKERS),
        (Step::Finalized, CONTROLLERS),
    ] {
        for id in nodes {
            replay.write(step, id);
            if step == Step::Finalized {
                replay.lab.configure(id, &repair);
            }
        }
        for id in nodes {
            replay.restart(step, id);
        }
        replay.confirm(step);
    }
    // The controllers have another num.partitions.
    replay.finish(&["controller-settings-differ", "file-differs"]);
}
