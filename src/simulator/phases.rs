//! The phases of a rehearsal: a complete migration, then a rollback from the last point where that is possible.

use crate::probe::snapshot::NodeId;
use crate::simulator::cluster::Cluster;
use crate::simulator::fault::Fault;
use crate::simulator::types::Mode;

/// The time that the cluster needs to settle after a transition, unless a fault prevents it.
const SETTLE_MS: u64 = 5_000;

pub struct Phase {
    /// Value of `--hold`.
    pub id: String,
    pub title: String,
    /// The text that `--hold help` prints.
    pub description: &'static str,
    transition: Box<dyn Fn(&mut Cluster) + Send + Sync>,
}

impl Phase {
    fn new(title: &str, description: &'static str, transition: impl Fn(&mut Cluster) + Send + Sync + 'static) -> Self {
        let id = title.to_lowercase().replace(' ', "-");
        Self {
            id,
            title: title.to_owned(),
            description,
            transition: Box::new(transition),
        }
    }

    fn restart_broker(id: NodeId, mode: Mode, title: &str) -> Self {
        let description = match mode {
            Mode::Zookeeper => "restarted without the migration flag",
            Mode::Migration => "restarted with zookeeper.metadata.migration.enable=true",
            Mode::Kraft => "restarted with process.roles=broker",
        };
        Self::new(&format!("broker {id} {title}"), description, move |cluster| {
            cluster.restart_broker(id, mode);
            restart_unexpected_brokers(cluster, mode);
        })
    }

    /// Expects the cluster to be in the previous phase.
    pub fn enter(&self, cluster: &mut Cluster) {
        (self.transition)(cluster);
        cluster.advance(SETTLE_MS);
    }
}

/// An unexpected broker has no phases of its own, but Kafka wouldn't migrate without it.
fn restart_unexpected_brokers(cluster: &mut Cluster, mode: Mode) {
    let unexpected: Vec<NodeId> = cluster.faults.with(Fault::Unexpected).collect();
    for id in unexpected {
        if cluster.brokers.get(&id).is_some_and(|broker| broker.mode != mode) {
            cluster.restart_broker(id, mode);
        }
    }
}

pub fn phases(brokers: &[NodeId], controllers: &[NodeId]) -> Vec<Phase> {
    let mut phases = migration_phases(brokers, controllers);
    phases.extend(upgrade_phases());
    phases.extend(rollback_phases(brokers, controllers));
    phases
}

/// One phase for each broker.
fn restart_all(brokers: &[NodeId], mode: Mode, title: &str) -> impl Iterator<Item = Phase> {
    brokers.iter().map(move |id| Phase::restart_broker(*id, mode, title))
}

fn migration_phases(brokers: &[NodeId], controllers: &[NodeId]) -> Vec<Phase> {
    let mut phases = vec![
        Phase::new(
            "nothing begun",
            "all brokers use ZooKeeper, no KRaft controller is running",
            |cluster| {
                cluster.reset();
                // A later phase starts the metadata migration.
                cluster.migration_delayed = true;
            },
        ),
        Phase::new(
            "quorum up",
            "the KRaft controllers are running",
            Cluster::start_controllers,
        ),
    ];
    phases.extend(restart_all(brokers, Mode::Migration, "in migration mode"));
    phases.push(Phase::new(
        "metadata copied",
        "Kafka has migrated the metadata to the KRaft controllers",
        |cluster| {
            cluster.migration_delayed = false;
        },
    ));
    phases.extend(restart_all(brokers, Mode::Kraft, "on KRaft"));
    // The leader is unknown here. Restarting it triggers an election.
    for id in controllers.iter().copied() {
        let (title, description) = if controllers.last() == Some(&id) {
            ("finalized", "all controllers restarted without the migration flag")
        } else {
            (
                &*format!("controller {id} without the flag"),
                "restarted without the migration flag",
            )
        };
        phases.push(Phase::new(title, description, move |cluster| {
            cluster.restart_controller(id, false);
        }));
    }
    phases
}

fn upgrade_phases() -> [Phase; 2] {
    let installed = Phase::new(
        "Kafka 4 installed",
        "all nodes run Kafka 4.4, with the metadata.version of 3.9",
        |cluster| {
            cluster.kafka_4 = true;
            cluster.restart_brokers(Mode::Kraft);
            cluster.restart_controllers(false);
        },
    );
    let finalized = Phase::new(
        "upgrade finalized",
        "metadata.version is 4.4, which has also made the quorum dynamic",
        Cluster::finalize_upgrade,
    );
    [installed, finalized]
}

fn rollback_phases(brokers: &[NodeId], controllers: &[NodeId]) -> Vec<Phase> {
    let mut phases = vec![Phase::new(
        "again all on KRaft",
        "a new migration, with all brokers on KRaft, to rehearse the rollback",
        |cluster| {
            cluster.reset();
            cluster.start_controllers();
            cluster.advance(SETTLE_MS);
            cluster.restart_brokers(Mode::Migration);
            cluster.advance(SETTLE_MS);
            cluster.restart_brokers(Mode::Kraft);
        },
    )];
    phases.extend(restart_all(brokers, Mode::Migration, "back in migration mode"));
    let ids = controllers.to_vec();
    phases.push(Phase::new(
        "controllers stopped",
        "the cluster has no controller until two znodes are deleted",
        move |cluster| {
            for id in &ids {
                cluster.stop(*id);
            }
        },
    ));
    phases.push(Phase::new(
        "controllers removed",
        "a broker is the controller again",
        |cluster| {
            cluster.remove_controllers(false);
        },
    ));
    phases.extend(restart_all(brokers, Mode::Zookeeper, "back on ZooKeeper"));
    phases
}
