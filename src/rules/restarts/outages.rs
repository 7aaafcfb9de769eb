//! The remedies for nodes that are down, or that this host can't query.

use crate::facts::retired::is_new_broker;
use crate::rules::prelude::*;
use crate::rules::restarts::START_NODE;
use crate::rules::restarts::permission::gate_restart;
use crate::rules::zookeeper::availability::START_ZOOKEEPER;
use crate::rules::zookeeper::commands::zookeeper_shell;

const ELECT_OTHERS_FIRST: &str =
    "If the disk is lost, first make other brokers the leaders (kraft-check explain lost-disk).";

pub(crate) const START: Remedy = START_NODE.worded("Start {nodes} before you restart another node.");

/// A broker that starts in KRaft mode before the metadata migration drops its replicas.
pub(crate) const START_IN_MIGRATION_MODE: Remedy = START_NODE.worded(
    "Start {nodes} in migration mode, not in KRaft mode, because Kafka has not migrated the \
     metadata. Don't delete directories that end in -stray or -delete. Wait until all replicas are \
     in sync before you restart another node.",
);

pub(crate) const START_OR_REMOVE: Remedy = START_NODE
    .worded("Start {nodes}, or finish its removal with {question}. It has no replicas.")
    .cautions(|view, nodes| {
        let is_new = nodes
            .iter()
            .filter_map(|node| node.id())
            .any(|id| is_new_broker(view, id));
        let first_start = Caution::repair("new-broker", "If it is a new broker, {question} says how to start it.");
        Vec::from_iter(is_new.then(|| first_start.refers_to(gate_restart(nodes))))
    })
    .refers_to(|node| Question::gate("remove-broker").about_id(node));

/// The remedy for a broker that is meant to be gone, because `--expect-brokers` omits it.
pub(crate) const FINISH_REMOVAL: Remedy = Remedy::new(
    "finish-removal",
    "Finish the removal of {nodes} with {question}. It has no replicas, and isn't in --expect-brokers.",
)
.refers_to(|node| Question::gate("remove-broker").about_id(node));

pub(crate) const RESTART_HANGING_NODES: Remedy = Remedy {
    advice: "Check {nodes}. If a restart is necessary, {restart}.",
    ..RESTART_HANGING_NODE
};

pub(crate) const RESTART_HANGING_NODE: Remedy = START_NODE
    .worded("Check or restart {nodes} before you restart another node.")
    .when(When::Hanging)
    .stops(Pace::InTurn);

/// Replaces the restart unless another node of the same kind has completed a handshake.
pub(crate) const CHECK_PROTOCOL_FIRST: Remedy = Remedy {
    advice: "Make sure that the listener of {nodes} uses TLS, because a plain one also ignores a handshake. Otherwise, \
        correct security.protocol, for controllers in --controller-command-config. Only restart a node that really hangs.",
    ..RESTART_HANGING_NODE
};

/// Names a controller by its address, because its id is unknown.
pub(crate) const START_ADDRESS: Remedy =
    START_NODE.worded("Start the controller at {addresses} before any other node.");

pub(crate) const START_ADDRESSES: Remedy =
    START_NODE.worded("Start the controllers at {addresses} before any other node.");

pub(crate) const CHECK_SILENT_ZOOKEEPER: Remedy = START_ZOOKEEPER.worded(
    "Check ZooKeeper first. Start its servers that are down, and restart those that hang, until they have a majority.",
)
.when(When::Hanging);

pub(crate) const REACH_CONTROLLER_PORT: Remedy = Remedy::fix(
    "Run kraft-check where the controller port can be reached, such as in a container of the same \
     network. Or publish this port, and add -C ID@HOST:PORT.",
);

/// A change of `--command-config` would lose the brokers, which respond.
pub(crate) const CONFIGURE_FOR_CONTROLLERS: Remedy = Remedy::fix(
    "Set security.protocol and the login of the controllers' listener in the file for \
     --controller-command-config, because the brokers use other settings.",
);

pub(crate) const CHECK_START_OR_FIREWALL: Remedy =
    Remedy::fix("Check whether the broker hangs in its start, or a firewall rejects the connections to it.");

pub(crate) const FIND_OTHER_PROCESS: Remedy = Remedy::fix(
    "Find out which process runs there. If it is a second one with the id of {nodes}, stop it at once, because it \
     serves the partitions without their records. Otherwise, correct -b or its tunnel.",
);

pub(crate) const CORRECT_ID_OF_ADDRESS: Remedy = Remedy::fix("Correct the id before the @ of this address.");

pub(crate) const SEPARATE_ADDRESSES: Remedy = Remedy::fix(
    "Give each broker its own tunnel or port, and pass each with the right id: -b ID@HOST:PORT. A \
     load balancer has no id.",
);

/// The remedy for a broker behind a tunnel, or behind the port mapping of a container.
pub(crate) const NAME_BROKER_ADDRESSES: Remedy = Remedy::fix(
    "Pass each broker with its id and an address that works here, such as -b {example}. That \
     broker is running, but advertises another address. If clients connect from here, correct \
     advertised.listeners.",
);

pub(crate) const CHECK_METRICS_ENDPOINT: Remedy =
    Remedy::fix("Make sure that {url} returns metrics within --page-timeout.");

/// Replaces [`CHOOSE_DIRECTION`] if kraft-check can't read ZooKeeper, and no broker is known to follow the KRaft
/// controllers.
pub(crate) const DIRECTION_WITHOUT_ZNODES: Remedy = Remedy {
    advice: "Leave the controllers stopped if you are rolling back to ZooKeeper ({question}).",
    ..CHOOSE_DIRECTION.cautions(|view, _| {
        let template = "Otherwise read both znodes with {commands}. Start the controllers only if \
            /controller names one of them, or if /migration has the offset -1. In any other case, \
            finish the rollback.";
        let read = |path| zookeeper_shell(view, &["get", path]);
        let start = Caution::repair("start-controllers", template).when(When::ControllersCurrent);
        vec![start.command(read("/controller")).command(read("/migration"))]
    })
};

/// After `/controller` is deleted in a rollback, a KRaft controller must not start again.
pub(crate) const CHOOSE_DIRECTION: Remedy = Remedy::new(
    "choose-direction",
    "If you are rolling back to ZooKeeper, leave the controllers stopped ({question}).",
)
.when(When::RollingBack)
.refers_to(|_| Question::gate("rollback"))
.cautions(|_, _| {
    vec![start_controllers(
        "Otherwise start the controllers before you restart another node.",
    )]
});

fn start_controllers(template: &'static str) -> Caution {
    Caution::repair("start-controllers", template).when(When::Otherwise)
}

/// Replaces [`CHOOSE_DIRECTION`] if a rollback might have ended, and the controllers might have been removed.
pub(crate) const DIRECTION_AFTER_ROLLBACK: Remedy = Remedy {
    advice: "If you have rolled back to ZooKeeper, leave the controllers stopped, and delete \
        /migration with the command of {question}.",
    ..CHOOSE_DIRECTION.when(When::RolledBack).cautions(|_, _| {
        vec![start_controllers(
            "Otherwise start them before you restart another node.",
        )]
    })
};

pub(crate) const KEEP_DISK: Remedy = Remedy::new(
    "keep-disk",
    "Start {nodes} with its disk, and wait until the other replicas are in sync.",
)
.kind(RemedyKind::StartWithDisk)
.when(When::DiskIntact)
.cautions(|_, _| vec![Caution::repair("read-lost-disk", ELECT_OTHERS_FIRST).when(When::DiskLost)])
.does(Operation::Start);

pub(crate) const CHECK_SLOW_NODE: Remedy = Remedy::fix(
    "Ask again, with --wait or a higher --request-timeout. If that doesn't help, check the CPU, disk and garbage \
     collection of {nodes}, and ZooKeeper if it is in use.",
);

pub(crate) const CORRECT_LISTENER: Remedy = Remedy::fix(
    "Correct the listener of {nodes}, because the other controllers accept this login. On its host, kraft-check status \
     --server-properties FILE tries its principal, keytab and stores.",
);
