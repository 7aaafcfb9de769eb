//! What `--server-properties` finds on the host of a simulated node.

use kraft_check::facts::subject::Subject;
use kraft_check::kafka::server_properties::{Meta, ServerProperties};
use kraft_check::probe::snapshot::trial::{Directory, DirectoryContent, DiskUsage, Host, NodeProcess, Trial};
use kraft_check::probe::snapshot::{NodeId, Snapshot};
use kraft_check::simulator::topics::{Partition, Topic};
use kraft_check::simulator::{Cluster, Mode, settings};

use crate::simulated::situations::BROKERS;

/// How a node can start.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Start {
    Broker(Mode),
    Controller { has_flag: bool },
}

impl Start {
    pub fn all(id: NodeId) -> Vec<Self> {
        if BROKERS.contains(&id) {
            [Mode::Zookeeper, Mode::Migration, Mode::Kraft].map(Self::Broker).into()
        } else {
            [true, false].map(|has_flag| Self::Controller { has_flag }).into()
        }
    }

    pub fn apply(self, cluster: &mut Cluster, id: NodeId) {
        match self {
            Self::Broker(mode) => cluster.restart_broker(id, mode),
            Self::Controller { has_flag } => cluster.restart_controller(id, has_flag),
        }
    }

    /// The next file of the node.
    pub fn file(self, cluster: &Cluster, id: NodeId) -> String {
        let mut started = cluster.clone();
        self.apply(&mut started, id);
        file_in(&started, id)
    }
}

fn file_in(cluster: &Cluster, id: NodeId) -> String {
    settings::file(cluster, id).expect("a node")
}

pub fn subject(id: NodeId) -> Subject {
    if BROKERS.contains(&id) {
        Subject::Broker(id)
    } else {
        Subject::Controller(id)
    }
}

pub fn has_process(cluster: &Cluster, id: NodeId) -> bool {
    match cluster.brokers.get(&id) {
        Some(broker) => broker.up,
        None => cluster.quorum.controllers[&id].up,
    }
}

pub fn partitions(cluster: &Cluster) -> Vec<(String, Partition)> {
    let of_topic = |topic: &Topic| {
        let named = topic.partitions.iter().enumerate();
        named
            .map(|(index, it)| (format!("{}-{index}", topic.name), it.clone()))
            .collect::<Vec<_>>()
    };
    cluster.topics.iter().flat_map(of_topic).collect()
}

pub fn meta_properties(id: NodeId, cluster_id: &str) -> DirectoryContent {
    DirectoryContent::Meta(Meta {
        version: 0,
        cluster_id: Some(cluster_id.to_owned()),
        node_id: Some(id),
        directory_id: None,
    })
}

/// Adds what the host of the node shows, with a whole disk. `of_file` is a cluster in which the node runs with its next file.
pub fn on_host(snapshot: Snapshot, id: NodeId, of_file: &Cluster, now: &Cluster) -> Snapshot {
    on_host_with(snapshot, id, &file_in(of_file, id), now)
}

pub fn on_host_with(mut snapshot: Snapshot, id: NodeId, file: &str, now: &Cluster) -> Snapshot {
    let parse = |file: &str| ServerProperties::parse(file.into()).expect("a file").settings(|_| true);
    let process = has_process(now, id).then(|| NodeProcess {
        listens: Some(now.is_listening(id)),
        ..NodeProcess::default()
    });
    let trial = Trial {
        id,
        settings: parse(file),
        former: Some(parse(&file_in(now, id))),
        is_running: now.is_listening(id),
        host: Some(Host {
            process,
            directories: vec![Directory {
                path: "/var/lib/kafka".to_owned(),
                content: meta_properties(id, &now.cluster_id),
                usage: DiskUsage::default(),
            }],
            migration_state: now
                .quorum
                .state()
                .map(|state| state as i8)
                .filter(|_| !BROKERS.contains(&id)),
            degraded_partitions: partitions(now).into_iter().map(|(name, _)| name).collect(),
            ..Host::default()
        }),
        ..Trial::default()
    };
    snapshot.probes.last_mut().expect("a probe").trial = Some(trial.into());
    snapshot
}
