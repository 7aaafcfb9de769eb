//! What an answer can rely on without proof. `engine/assumptions.rs` states the premises that an answer uses.

use crate::framework::manual_step::ManualStep;
use crate::rules::manual_steps::{BROKERS, CONTROLLER_ZNODE, REPLICATION};

#[derive(Debug)]
pub struct Premise {
    /// Scripts use the id, so it never changes.
    pub id: &'static str,
    /// The first sentence of `explain`.
    pub meaning: &'static str,
    pub manual_steps: &'static [&'static ManualStep],
    pub advice: &'static str,
}

pub static PREMISES: [&Premise; 5] = [&STOPPED, &HANGING, &WORKING, &LOG_HARMLESS, &ZOOKEEPER_WORKING];

pub(crate) static STOPPED: Premise = Premise {
    id: "assumed-stopped",
    meaning: "The answer treats a node as stopped, but nothing proves the stop. A node behind a \
        firewall can look the same.",
    manual_steps: &[BROKERS, REPLICATION],
    advice: "Check on the node's host whether Kafka is running. If it is, open its port for this host, and ask again.",
};

pub(crate) static HANGING: Premise = Premise {
    id: "assumed-hanging",
    meaning: "The answer treats a node as hanging, because it accepts connections but doesn't \
        respond. A broken proxy looks the same.",
    manual_steps: &[BROKERS, REPLICATION],
    advice: "Read the log of the node. If the node works, repair the route from this host or raise --request-timeout.",
};

pub(crate) static WORKING: Premise = Premise {
    id: "assumed-working",
    meaning: "The answer is yes, although a node couldn't be queried completely. A fault that only \
        this node reports stays unnoticed.",
    manual_steps: &[BROKERS, REPLICATION],
    advice: "Run kraft-check doctor, which shows the missing connection or permission. Repair it, and ask again.",
};

pub(crate) static LOG_HARMLESS: Premise = Premise {
    id: "assumed-log-harmless",
    meaning: "The answer is yes, although the metadata log couldn't be read. Only that log shows \
        fenced brokers and the flags of stopped controllers.",
    manual_steps: &[REPLICATION],
    advice: "Open the ports of the controllers for this host, and grant ClusterAction on the cluster. Then ask again.",
};

pub(crate) static ZOOKEEPER_WORKING: Premise = Premise {
    id: "assumed-zookeeper-working",
    meaning: "A step of the rollback is open, although ZooKeeper couldn't be read. The brokers \
        need ZooKeeper afterward.",
    manual_steps: &[CONTROLLER_ZNODE],
    advice: "Check ZooKeeper by hand, or ask again with --zookeeper from a host that reaches it.",
};
