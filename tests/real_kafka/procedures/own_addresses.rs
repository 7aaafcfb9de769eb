//! Step 1 as in the lab `Kafka-zookeeper-to-Kraft` of <https://github.com/mordp1/espetinhodekafka>. The controllers are
//! formatted as one quorum, and the file of each lists only its own address. One of them fails to start.

use crate::harness::ask;
use crate::harness::polling::require;
use crate::procedures::replay::{Node, Procedure, Replay, Step, Tls};

const CONTROLLERS: [i32; 3] = [11, 12, 13];
const FAILING: i32 = 12;

fn broker_file(node: &Node<'_>, _: Step) -> String {
    format!(
        "broker.id={}\nlisteners=PLAINTEXT://{}\nzookeeper.connect={}\n\
         offsets.topic.replication.factor=1\ntransaction.state.log.replication.factor=1\n\
         transaction.state.log.min.isr=1\n",
        node.id,
        node.ports.client,
        node.zookeeper()
    )
}

fn controller_file(node: &Node<'_>, _: Step) -> String {
    format!(
        "process.roles=controller\nnode.id={}\ncontroller.quorum.bootstrap.servers={1}\nlisteners=CONTROLLER://{1}\n\
         controller.listener.names=CONTROLLER\nzookeeper.metadata.migration.enable=true\nzookeeper.connect={2}\n",
        node.id,
        node.ports.controller,
        node.zookeeper()
    )
}

#[test]
#[ignore = "a further cluster, so only a slice runs it"]
fn second_run_reaches_the_controller_that_has_failed_to_start() {
    let mut replay = Replay::start(Procedure {
        brokers: &[1],
        controllers: &CONTROLLERS,
        tls: Tls::Nowhere,
        broker_file,
        controller_file,
    });
    let voters = replay.initial_controllers();
    replay
        .lab
        .set_jvm_options(FAILING, vec!["-XX:+NoSuchOption".to_owned()]);
    for id in CONTROLLERS {
        replay.write(Step::QuorumProvisioned, id);
        replay.format(id, &["--initial-controllers", &voters]);
        replay.require_open(Step::QuorumProvisioned, id);
        replay.lab.start(id);
    }
    replay.lab.await_exit(FAILING);
    replay.lab.eventually(|| {
        let mut addresses = CONTROLLERS.map(|id| replay.lab.controller(id)).into_iter();
        require(addresses.any(|it| ask::quorum(it).is_ok()), || "no leader".to_owned())
    });

    replay.lab.set_jvm_options(FAILING, Vec::new());
    for id in CONTROLLERS {
        if id == FAILING {
            replay.start_controller(id);
        } else {
            replay.require_done(Step::QuorumProvisioned, id);
        }
    }
    replay.confirm(Step::QuorumProvisioned);
    replay.finish(&[]);
}
