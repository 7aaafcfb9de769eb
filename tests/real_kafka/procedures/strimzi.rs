//! The files of the operator <https://github.com/strimzi/strimzi-kafka-operator>. Nodes use TLS with each other and with
//! ZooKeeper. The control plane of the brokers has the name of the controllers' listener. The controlling broker
//! restarts last.

use crate::harness::security::zookeeper;
use crate::procedures::replay::{Node, Ports, Procedure, Replay, Step, Tls, mutual_tls};

const BROKERS: [i32; 3] = [0, 1, 2];
const CONTROLLER: i32 = 3;

fn common(node: &Node<'_>) -> String {
    format!(
        "node.id={}\ninter.broker.listener.name=REPLICATION-9091\nsasl.enabled.mechanisms=\n\
         ssl.endpoint.identification.algorithm=HTTPS\ndefault.replication.factor=3\nmin.insync.replicas=2\n{}{}",
        node.id,
        mutual_tls("controlplane-9090", node.certificates()),
        mutual_tls("replication-9091", node.certificates())
    )
}

fn zookeeper(node: &Node<'_>) -> String {
    format!(
        "zookeeper.connect={}\nzookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty\n{}",
        node.zookeeper(),
        zookeeper::tls(node.certificates())
    )
}

fn quorum(node: &Node<'_>) -> String {
    format!(
        "controller.listener.names=CONTROLPLANE-9090\ncontroller.quorum.voters={}\n",
        node.voters()
    )
}

fn broker_file(node: &Node<'_>, step: Step) -> String {
    let Ports {
        client,
        internal,
        controller,
    } = node.ports;
    let own = common(node)
        + "listener.security.protocol.map=CONTROLPLANE-9090:SSL,REPLICATION-9091:SSL,PLAIN-9092:PLAINTEXT\n";
    let data_plane = format!("REPLICATION-9091://{internal},PLAIN-9092://{client}");
    if step >= Step::BrokersMigrated {
        return format!(
            "{own}process.roles=broker\nlisteners={data_plane}\nadvertised.listeners={data_plane}\n{}",
            quorum(node)
        );
    }
    let listeners = format!("CONTROLPLANE-9090://{controller},{data_plane}");
    let on_zookeeper = format!(
        "{own}broker.id={}\nlisteners={listeners}\nadvertised.listeners={listeners}\n\
         control.plane.listener.name=CONTROLPLANE-9090\n\
         inter.broker.protocol.version=3.9\nlog.message.format.version=3.9\n{}",
        node.id,
        zookeeper(node)
    );
    match step {
        Step::Zookeeper => on_zookeeper,
        _ => format!(
            "{on_zookeeper}zookeeper.metadata.migration.enable=true\n{}",
            quorum(node)
        ),
    }
}

fn controller_file(node: &Node<'_>, step: Step) -> String {
    let own = format!(
        "{}{}process.roles=controller\nlisteners=CONTROLPLANE-9090://{}\n\
         listener.security.protocol.map=CONTROLPLANE-9090:SSL,REPLICATION-9091:SSL\n",
        common(node),
        quorum(node),
        node.ports.controller
    );
    match step {
        Step::Finalized => own,
        _ => format!("{own}zookeeper.metadata.migration.enable=true\n{}", zookeeper(node)),
    }
}

#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn control_plane_keeps_its_name_until_the_broker_runs_kraft() {
    let mut replay = Replay::start(Procedure {
        brokers: &BROKERS,
        controllers: &[CONTROLLER],
        tls: Tls::AlsoAtZookeeper,
        broker_file,
        controller_file,
    });
    replay.provision();
    for question in ["kraft-check status", "kraft-check plan"] {
        assert_eq!(
            replay.ask(question, Step::QuorumProvisioned, CONTROLLER)["exit_code"],
            0
        );
    }
    let last = replay.controlling_broker();
    let mut order = BROKERS;
    order.sort_by_key(|id| *id == last);
    replay.roll(Step::BrokersInMigration, &order);

    // The file that kraft-check writes must also do without the control plane.
    let writing = r#"kraft-check gate "$step" "$node" --server-properties "$file" --any-order --wait \
        -o properties="$file.next" -o json"#;
    assert_eq!(replay.ask(writing, Step::BrokersMigrated, 1)["exit_code"], 0);
    let file = replay.lab.file(1);
    std::fs::rename(file.with_extension("properties.next"), file).expect("a written file");
    replay.restart(Step::BrokersMigrated, 1);

    replay.roll(Step::BrokersMigrated, &[0, 2]);
    replay.roll(Step::Finalized, &[CONTROLLER]);
    replay.finish(&[]);
}
