//! The order of the steps of a probe. Later steps depend on the responses of earlier ones.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use crate::probe::collector::{Collector, Target};
use crate::probe::network::Network;
use crate::probe::pool::ProbeContext;
use crate::probe::snapshot::{Depth, DiscoveredVia, NodeKind, Probe, Timestamp};
use crate::probe::topic_configs::TopicConfigs;
use crate::probe::{
    certificates, cluster_identity, content, discovery, groups, leaderless, leaving, metadata_log, topics, upgrade,
    zookeeper,
};

/// A silent node delays the rest of the probe. ZooKeeper then seems to have more records than the leader, because an idle
/// quorum writes two per second.
const LEADER_AGE_MAX: Duration = Duration::from_secs(1);
/// A discovered controller can report further controllers that the broker doesn't know.
const DISCOVERY_ROUNDS_MAX: usize = 3;

pub(super) async fn run<N: Network>(context: &Arc<ProbeContext<N>>) -> Probe {
    let ProbeContext { pool, plan, .. } = &**context;
    let (began, first_request) = (Timestamp::now(), Instant::now());
    let mut collector = Collector::new(context);
    for address in &plan.brokers {
        collector.add(Target::Node(NodeKind::Broker, address.clone(), None));
    }
    for address in &plan.controllers {
        collector.add(Target::Node(NodeKind::Controller, address.clone(), None));
    }
    for (owner, url) in &plan.pages {
        collector.add_page(owner.clone(), url.clone());
    }
    collector.collect().await;
    if plan.alone {
        metadata_log::check_controllers(context, &mut collector.nodes, None).await;
        cluster_identity::read_controller_configs(context, &mut collector.nodes).await;
        probe_named_leader(&mut collector).await;
        let (nodes, ended) = (collector.nodes.into_values().collect(), Timestamp::now());
        return Probe { began, ended, nodes, ..Probe::default() };
    }
    cluster_identity::read(context, &mut collector.nodes).await;
    discover_controllers(&mut collector).await;
    if first_request.elapsed() > LEADER_AGE_MAX {
        metadata_log::refresh_leader(context, &mut collector.nodes).await;
    }
    metadata_log::read(context, &mut collector.nodes).await;
    cluster_identity::read_controller_configs(context, &mut collector.nodes).await;
    let security = pool.network.security(NodeKind::Broker);
    for (id, endpoint) in discovery::brokers(&collector.nodes, &collector.lists, security) {
        collector.add_broker(id, endpoint, DiscoveredVia::Log);
    }
    let target = zookeeper::target(&collector.nodes, plan);
    let brokers = async {
        collector.collect().await;
        topics::read(context, &mut collector.nodes).await;
    };
    // ZooKeeper is compared with the leader, so it doesn't wait for a silent broker.
    let ((), zookeeper) = tokio::join!(brokers, zookeeper::read(context, target.as_ref()));
    let Collector { mut nodes, mut pages, .. } = collector;
    let configs = TopicConfigs { context, zookeeper: target.iter().flatten().next(), znodes: &zookeeper };
    if plan.depth >= Depth::Health {
        configs.read_min_isr(&mut nodes).await;
        configs.read_throttled_replicas(&mut nodes).await;
        leaderless::read(context, &mut nodes).await;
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
    let both_sides = content::read(context, &nodes, target.as_ref(), &zookeeper).await;
    if plan.depth >= Depth::Health {
        certificates::read(context, &mut nodes).await;
    }
    pages.sort_by(|a, b| a.owner.cmp(&b.owner));
    Probe {
        began,
        ended: Timestamp::now(),
        nodes: nodes.into_values().collect(),
        pages,
        zookeeper,
        content: both_sides,
        trial: None,
    }
}

/// A controller of Kafka 4 keeps naming its last leader until another one is elected (KIP-996).
async fn probe_named_leader<N: Network>(collector: &mut Collector<'_, N>) {
    let followers = collector.nodes.values().filter(|node| node.quorum_info().is_none());
    let Some(leader) = followers.flat_map(|node| &node.cluster_check.result).find_map(|check| check.leader) else {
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
    for _ in 0..DISCOVERY_ROUNDS_MAX {
        let before = collector.nodes.len();
        for (address, discovered_via) in discovery::controllers(&collector.nodes, &collector.context.plan) {
            collector.add_controller(address, discovered_via);
        }
        collector.collect().await;
        if collector.nodes.len() == before {
            return;
        }
        cluster_identity::identify_discovered(collector.context, &mut collector.nodes).await;
    }
}
