//! `docs/public/kraft-migration.md` of <https://github.com/Netcracker/qubership-kafka>. A temporary controller does the
//! migration. The brokers then become controllers, through a longer list in `controller.quorum.voters`.

use crate::procedures::replay::{Node, Procedure, Replay, Step, Tls};

const BROKERS: [i32; 3] = [1, 2, 3];
const CONTROLLER: i32 = 3000;

const COMMON: &str = "inter.broker.listener.name=INTERNAL\ndefault.replication.factor=3\n\
    auto.create.topics.enable=false\nlistener.security.protocol.map=INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT\n";

fn quorum(node: &Node<'_>, step: Step) -> String {
    let voters = if step == Step::Combined {
        node.voters_with_brokers()
    } else {
        node.voters()
    };
    format!("controller.listener.names=CONTROLLER\ncontroller.quorum.voters={voters}\n")
}

fn migration(node: &Node<'_>) -> String {
    format!(
        "zookeeper.metadata.migration.enable=true\nzookeeper.connect={}\n",
        node.zookeeper()
    )
}

fn broker_file(node: &Node<'_>, step: Step) -> String {
    let listener = format!("INTERNAL://{}", node.ports.client);
    let own = format!("{COMMON}broker.id={}\nadvertised.listeners={listener}\n", node.id);
    let quorum = quorum(node, step);
    match step {
        Step::Zookeeper => format!("{own}listeners={listener}\nzookeeper.connect={}\n", node.zookeeper()),
        Step::BrokersInMigration => format!("{own}listeners={listener}\n{quorum}{}", migration(node)),
        Step::Combined => format!(
            "{own}listeners={listener},CONTROLLER://{}\n{quorum}process.roles=broker, controller\n",
            node.ports.controller
        ),
        _ => format!("{own}listeners={listener}\n{quorum}process.roles=broker\n"),
    }
}

fn controller_file(node: &Node<'_>, step: Step) -> String {
    let own = format!(
        "{COMMON}node.id={}\nprocess.roles=controller\nlisteners=CONTROLLER://{}\n{}",
        node.id,
        node.ports.controller,
        quorum(node, step)
    );
    if step >= Step::Finalized {
        own
    } else {
        own + &migration(node)
    }
}

#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn temporary_controller_migrates_but_cannot_hand_over_a_static_quorum() {
    let mut replay = Replay::start(Procedure {
        brokers: &BROKERS,
        controllers: &[CONTROLLER],
        tls: Tls::Nowhere,
        broker_file,
        controller_file,
    });
    replay.provision();
    replay.roll(Step::BrokersInMigration, &BROKERS);
    replay.roll(Step::BrokersMigrated, &BROKERS);
    replay.roll(Step::Finalized, &[CONTROLLER]);
    // Until its restart, the old controller commits alone, while the others could elect a second leader.
    for (id, reason) in [
        (1, "gate add-controller"),
        (CONTROLLER, "must list the same controllers"),
    ] {
        replay.write(Step::Combined, id);
        let refusal = replay.refusal(Step::Combined, id);
        assert!(refusal["summary"].to_string().contains(reason), "{refusal:#}");
    }
    replay.finish(&[]);
}
