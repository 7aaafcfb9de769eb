//! The demo <https://github.com/mmuehlbeyer/kafka-zk-to-kraft>. Docker Compose restarts all brokers, or all controllers,
//! at the same time. Only the brokers have `num.partitions`.

use serde_json::json;

use crate::procedures::replay::{Node, Procedure, Replay, Step, Tls};

const BROKERS: [i32; 3] = [10, 11, 12];
const CONTROLLERS: [i32; 3] = [100, 200, 300];

/// After a restart of all brokers, a partition can lack a leader until the next election, by default for 5 minutes.
const EARLY_ELECTIONS: &str = "leader.imbalance.check.interval.seconds=15\n";

fn quorum(node: &Node<'_>) -> String {
    format!(
        "controller.quorum.voters={}\ncontroller.listener.names=CONTROLLER\n",
        node.voters()
    )
}

fn broker_file(node: &Node<'_>, step: Step) -> String {
    let own = format!(
        "node.id={}\nlisteners=PLAINTEXT://{2},PLAINTEXT_HOST://{1}\n\
         advertised.listeners=PLAINTEXT_HOST://{1}, PLAINTEXT://{2}\n\
         listener.security.protocol.map=PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT,CONTROLLER:PLAINTEXT\n\
         num.partitions=3\n{EARLY_ELECTIONS}",
        node.id, node.ports.client, node.ports.internal
    );
    let zookeeper = format!("zookeeper.connect={}\n", node.zookeeper());
    let flag = "inter.broker.protocol.version=3.9\nzookeeper.metadata.migration.enable=true\n";
    match step {
        Step::Zookeeper => format!("{own}{zookeeper}"),
        Step::BrokersInMigration => format!("{own}{zookeeper}{flag}{}", quorum(node)),
        _ => format!("{own}process.roles=broker\n{}", quorum(node)),
    }
}

fn controller_file(node: &Node<'_>, step: Step) -> String {
    let own = format!(
        "node.id={}\nprocess.roles=controller\nlisteners=CONTROLLER://{}\n\
         listener.security.protocol.map=CONTROLLER:PLAINTEXT\n{EARLY_ELECTIONS}{}",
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

const REPAIR: &str = "num.partitions=3";

#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn demo_loses_a_setting_and_stops_all_nodes_at_once() {
    let mut replay = Replay::start(Procedure {
        brokers: &BROKERS,
        controllers: &CONTROLLERS,
        tls: Tls::Nowhere,
        broker_file,
        controller_file,
    });
    for id in CONTROLLERS {
        replay.write(Step::QuorumProvisioned, id);
        replay.format(id, &[]);
        let refusal = replay.refusal(Step::QuorumProvisioned, id);
        assert_eq!(
            refusal["next_actions"][0]["config"]["set"],
            json!({ "num.partitions": "3" })
        );
        replay.lab.append(id, REPAIR);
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
                replay.lab.append(id, REPAIR);
            }
            replay.require_open(step, id);
        }
        let list = nodes.map(|id| id.to_string()).join(",");
        let together = replay.ask(&format!("kraft-check gate restart {list}"), step, nodes[0]);
        assert_eq!(together["exit_code"], 2, "{together:#}");
        replay.restart_without_gate(&nodes);
        replay.confirm(step);
    }
    replay.finish(&[]);
}
