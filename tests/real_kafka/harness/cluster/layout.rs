//! Plans the folders, ports, exporters and addresses of a cluster before any process starts.

use super::{Cluster, Shape, Voters};
use crate::harness::distribution::Distribution;
use crate::harness::exporter::Flavour;
use crate::harness::lab::Lab;
use crate::harness::node::{BrokerMode, ControllerMode, Neighbours, Node, Role, ZOOKEEPER};
use crate::harness::ports::Ports;
use crate::harness::security::ExtraListeners;
use crate::harness::security::certificates::Certificates;
use crate::harness::security::zookeeper::Access;
use crate::harness::settings;

impl Cluster {
    pub(super) fn laid_out(kafka: &Distribution, shape: Shape) -> Self {
        let mut lab = Lab::new(kafka);
        lab.is_verbose = true;
        let folder = lab.folder().to_owned();
        if shape.settings {
            settings::compile_policy(kafka, &folder);
        }
        let ports = &mut lab.ports;
        let mut node = |id: i32, role, flavour| Node {
            id,
            role,
            address: ports.take_local(),
            second_listener: ports.take_local(),
            exporter: ports.take_local(),
            doors: (shape.secured && role != Role::ZooKeeper).then(|| doors(role, ports)),
            flavour,
            jolokia: None,
            jmx: shape.jmx && matches!(role, Role::Controller(_)),
            folder: folder.join(id.to_string()),
            is_edited: false,
            knows_zookeeper_login: !matches!(role, Role::Controller(_)),
        };
        let zookeeper = node(ZOOKEEPER, Role::ZooKeeper, Flavour::Plain);
        let brokers = (1..=shape.brokers).map(|id| (id, Role::Broker(BrokerMode::Zookeeper)));
        let controllers = (shape.first_controller..).map(|id| (id, Role::Controller(ControllerMode::Flagged)));
        let mut nodes = vec![zookeeper];
        for ((id, role), flavour) in brokers.zip(Flavour::USUAL.iter().cycle()) {
            // The last broker exports every bean, as some exporters in production do.
            let flavour = if id == shape.brokers {
                Flavour::Ungated
            } else {
                *flavour
            };
            let index = usize::try_from(id - 1).expect("a positive id");
            let flavour = shape.broker_metrics_url.get(index).copied().unwrap_or(flavour);
            nodes.push(node(id, role, flavour));
        }
        let count = usize::try_from(shape.controllers).expect("a number of controllers");
        let mut agents = shape.jolokia.iter().cycle();
        for ((id, role), flavour) in controllers.zip(shape.scrapes.iter().cycle()).take(count) {
            let controller = node(id, role, *flavour);
            nodes.push(Node {
                jolokia: agents.next().copied(),
                ..controller
            });
        }
        for node in &nodes {
            let address = node.harness_address();
            lab.add_host(
                node.id,
                node.is_broker().then_some(address),
                node.is_controller().then_some(address),
                "",
            );
        }
        let controllers = nodes.iter().filter(|node| node.is_controller());
        let quorum = match shape.voters {
            Voters::Fixed => {
                let voters: Vec<_> = controllers
                    .map(|node| format!("{}@{}", node.id, node.address))
                    .collect();
                format!("controller.quorum.voters={}", voters.join(","))
            }
            Voters::Dynamic => {
                let servers: Vec<_> = controllers.map(|node| node.address.to_string()).collect();
                format!("controller.quorum.bootstrap.servers={}", servers.join(","))
            }
        };
        Self {
            shape,
            neighbours: Neighbours {
                zookeeper: if shape.zookeeper == Access::Certificate {
                    nodes[0].second_listener
                } else {
                    nodes[0].address
                },
                zookeeper_access: shape.zookeeper,
                quorum,
                racks: shape.racks,
                replication_factor: shape.brokers.min(3),
                protocol_version: kafka.minor().to_owned(),
                authorizer: shape.authorizer,
                settings: shape.settings,
                snapshot_bytes: shape.snapshot_bytes,
                certificates: (shape.secured || shape.zookeeper == Access::Certificate)
                    .then(|| Certificates::make(folder.join("certificates"))),
            },
            nodes: nodes.into_iter().map(|node| (node.id, node)).collect(),
            lab,
        }
    }
}

/// Additional listeners in a secured cluster. A controller has only `harness`.
fn doors(role: Role, ports: &mut Ports) -> ExtraListeners {
    let harness = ports.take_local();
    let mut of_broker = || {
        if matches!(role, Role::Broker(_)) {
            ports.take_local()
        } else {
            harness
        }
    };
    ExtraListeners {
        harness,
        login: of_broker(),
        expired: of_broker(),
        elsewhere: of_broker(),
    }
}
