//! The order of the steps of a probe. Later steps depend on the responses of earlier ones.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::SetOnce;

use crate::probe::cluster_identity::BrokerProof;
use crate::probe::collector::{Collector, Target};
use crate::probe::metadata_log::Names;
use crate::probe::network::Network;
use crate::probe::pool::ProbeContext;
use crate::probe::snapshot::{
    Depth, DiscoveredVia, Endpoint, Error, Node, NodeKind, Probe, Response, Timestamp, Znodes,
};
use crate::probe::topic_configs::TopicConfigs;
use crate::probe::{
    Nodes, certificates, cluster_identity, content, controller_epochs, discovery, former_zookeeper, groups, has_leader,
    leader_epochs, leaderless, leaving, mechanisms, metadata_log, reassignments, topic_ids, topics, upgrade, zookeeper,
};

/// A silent node delays the rest of the probe. ZooKeeper then seems to have more records than the leader, because an idle
/// quorum writes two per second.
const LEADER_AGE_MAX: Duration = Duration::from_secs(1);
/// A discovered controller can report further controllers that the broker doesn't know.
const DISCOVERY_ROUNDS_MAX: usize = 3;

pub(super) async fn run<N: Network>(context: &Arc<ProbeContext<N>>) -> Probe {
    let plan = &context.plan;
    let began = Timestamp::now();
    let mut collector = Collector::new(context);
    for address in &plan.brokers {
        collector.add(Target::Node(NodeKind::Broker, address.clone(), None));
    }
    for address in &plan.controllers {
        collector.add(Target::Node(NodeKind::Controller, address.clone(), None));
    }
    for (owner, url) in &plan.scrapes {
        collector.add_scrape(owner.clone(), url.clone());
    }
    collector.collect().await;
    if plan.alone {
        metadata_log::check_controllers(context, &mut collector.nodes, None).await;
        cluster_identity::read_controller_configs(context, &mut collector.nodes).await;
        probe_named_leader(&mut collector).await;
        let (nodes, ended) = (collector.nodes.into_values().collect(), Timestamp::now());
        return Probe {
            began,
            ended,
            nodes,
            ..Probe::default()
        };
    }
    let proof = complete_quorum(&mut collector).await;
    let target = zookeeper::target(&collector.nodes, plan);
    let zookeeper = Box::pin(read_side_by_side(context, &mut collector.nodes, proof, target.as_ref())).await;
    probe_registered_brokers(&mut collector, &zookeeper).await;
    let Collector {
        mut nodes, mut scrapes, ..
    } = collector;
    mechanisms::read(context, &mut nodes).await;
    if plan.depth == Depth::Stage {
        topics::read_for_stage(context, &mut nodes).await;
    }
    let configs = TopicConfigs {
        context,
        zookeeper: target.iter().flatten().next(),
        znodes: &zookeeper,
    };
    let (mut epochs, mut ids) = Default::default();
    if plan.depth >= Depth::Health {
        let partitions = controller_epochs::partitions(&nodes);
        let of_zookeeper = Box::pin(controller_epochs::read(
            context,
            partitions,
            configs.zookeeper,
            &zookeeper,
        ));
        (epochs, ()) = tokio::join!(of_zookeeper, leader_epochs::read(context, &mut nodes));
        configs.read_min_isr(&mut nodes).await;
        configs.read_throttled_replicas(&mut nodes).await;
        leaderless::read(context, &mut nodes).await;
        ids = Box::pin(topic_ids::read(context, &nodes, target.as_ref(), &zookeeper)).await;
    }
    if let Some(id) = plan.leaving {
        leaving::read(context, &mut nodes, id).await;
    }
    if plan.depth == Depth::Upgrade {
        upgrade::read(context, &configs, &mut nodes).await;
    }
    if plan.clients {
        groups::read(context, &mut nodes).await;
    }
    let former_zookeeper = former_zookeeper::read(context, &nodes).await;
    let both_sides = content::read(context, &nodes, target.as_ref(), &zookeeper).await;
    if plan.depth >= Depth::Health {
        certificates::read(context, &mut nodes).await;
    }
    scrapes.sort_by(|a, b| a.owner.cmp(&b.owner));
    Probe {
        began,
        ended: Timestamp::now(),
        nodes: nodes.into_values().collect(),
        scrapes,
        zookeeper,
        former_zookeeper,
        controller_epochs: epochs,
        content: both_sides,
        topic_ids: ids,
        trial: None,
    }
}

/// Finds the remaining controllers and their present leader. Returns the requests that can wait.
async fn complete_quorum<N: Network>(collector: &mut Collector<'_, N>) -> Option<BrokerProof> {
    let context = collector.context;
    if is_quorum_old(collector) && !has_leader(&collector.nodes) {
        metadata_log::find_new_leader(context, &mut collector.nodes).await;
    }
    let proof = cluster_identity::read(context, &mut collector.nodes).await;
    cluster_identity::identify_aliases(context, &mut collector.nodes).await;
    discover_controllers(collector).await;
    cluster_identity::read_controller_configs(context, &mut collector.nodes).await;
    if is_quorum_old(collector) {
        metadata_log::refresh_leader(context, &mut collector.nodes).await;
    }
    proof
}

/// The requests to the brokers don't depend on those to the controllers and to ZooKeeper.
async fn read_side_by_side<N: Network>(
    context: &Arc<ProbeContext<N>>,
    nodes: &mut Nodes,
    proof: Option<BrokerProof>,
    target: Option<&Result<zookeeper::Target, Error>>,
) -> Response<Znodes> {
    let (names, controlling_broker) = (Names::of(nodes), reassignments::broker(nodes).cloned());
    let mut controllers = nodes.split_off(&(NodeKind::Controller, Endpoint::default()));
    let of_brokers = async {
        let lacks_proof = match proof {
            Some(proof) => !proof.read(context, nodes).await,
            None => false,
        };
        read_partitions(context, nodes, controlling_broker).await;
        lacks_proof
    };
    let (znodes, lacks_proof) = tokio::join!(read_controllers(context, &mut controllers, &names, target), of_brokers);
    nodes.extend(controllers);
    if lacks_proof {
        cluster_identity::read_from_controllers(context, nodes, |node| node.found.is_none()).await;
    }
    cluster_identity::read_controller_configs(context, nodes).await;
    znodes
}

async fn read_partitions<N: Network>(context: &Arc<ProbeContext<N>>, nodes: &mut Nodes, controller: Option<Node>) {
    if context.plan.depth >= Depth::Health {
        topics::read_for_health(context, nodes).await;
        reassignments::store(nodes, reassignments::read(context, Vec::from_iter(controller)).await);
    }
}

/// The znodes come after the log, because they must have what the log has. The session opens in parallel.
async fn read_controllers<N: Network>(
    context: &Arc<ProbeContext<N>>,
    controllers: &mut Nodes,
    names: &Names,
    target: Option<&Result<zookeeper::Target, Error>>,
) -> Response<Znodes> {
    let log_is_read = Arc::new(SetOnce::new());
    let of_controllers = async {
        let needs_checks = metadata_log::read(context, controllers, names).await;
        _ = log_is_read.set(());
        let leaders = reassignments::leaders(controllers)
            .filter(|_| context.plan.depth >= Depth::Health)
            .cloned()
            .collect();
        let checks = async {
            if needs_checks {
                metadata_log::check_controllers(context, controllers, names.cluster_id.as_ref()).await;
            }
        };
        let (running, ()) = tokio::join!(reassignments::read(context, leaders), checks);
        reassignments::store(controllers, running);
    };
    tokio::join!(zookeeper::read_after(&log_is_read, context, target), of_controllers).0
}

/// Only the log or ZooKeeper has the address of a broker that isn't listed. If it responds, it can know other topics.
async fn probe_registered_brokers<N: Network>(collector: &mut Collector<'_, N>, zookeeper: &Response<Znodes>) {
    let security = collector.context.pool.network.security(NodeKind::Broker);
    for (id, endpoint) in discovery::brokers(&collector.nodes, &collector.lists, security) {
        collector.add_broker(id, endpoint, DiscoveredVia::Log);
    }
    for (id, endpoint) in discovery::brokers_in_zookeeper(&collector.nodes, &collector.lists, zookeeper) {
        collector.add_broker(id, endpoint, DiscoveredVia::Zookeeper);
    }
    collector.collect().await;
    let nodes = &mut collector.nodes;
    if nodes
        .values()
        .any(|node| node.found == Some(DiscoveredVia::Log) && node.metadata.result.is_ok())
    {
        let was_asked = nodes
            .values()
            .any(|node| node.node_kind == NodeKind::Broker && !node.reassignments.was_skipped());
        let controller = reassignments::broker(nodes).filter(|_| !was_asked).cloned();
        read_partitions(collector.context, nodes, controller).await;
    }
}

/// A controller of Kafka 4 keeps naming its last leader until another one is elected (KIP-996).
async fn probe_named_leader<N: Network>(collector: &mut Collector<'_, N>) {
    let followers = collector.nodes.values().filter(|node| node.quorum_info().is_none());
    let Some(leader) = followers
        .flat_map(|node| &node.cluster_check.result)
        .find_map(|check| check.leader)
    else {
        return;
    };
    for (address, discovered_via) in discovery::controllers(&collector.nodes, &collector.context.plan) {
        if address.id.is_none_or(|id| id == leader) {
            collector.add_controller(address, discovered_via);
        }
    }
    collector.collect().await;
}

async fn discover_controllers<N: Network>(collector: &mut Collector<'_, N>) {
    cluster_identity::identify_discovered(collector.context, &mut collector.nodes).await;
    for _ in 0..DISCOVERY_ROUNDS_MAX {
        let before = collector.nodes.len();
        collector.add_reported_controllers();
        collector.collect().await;
        if collector.nodes.len() == before {
            return;
        }
        cluster_identity::identify_discovered(collector.context, &mut collector.nodes).await;
    }
}

fn is_quorum_old<N: Network>(collector: &Collector<'_, N>) -> bool {
    collector
        .first_controller
        .is_some_and(|responded| responded.elapsed() > LEADER_AGE_MAX)
}
