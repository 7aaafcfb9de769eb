//! The order of the steps of a probe. Later steps depend on the responses of earlier ones.
//!
//! 1. Probe the configured addresses and the brokers that they list. With `Plan::alone`, a few requests to the
//!    controllers then end the probe.
//! 2. Find the remaining controllers and the active controller ([`complete_quorum`]).
//! 3. Read the metadata log and the znodes, and the topics in parallel ([`read_side_by_side`]).
//! 4. Probe the brokers that only the metadata log or ZooKeeper knows ([`probe_registered_brokers`]).
//! 5. Read the details that the plan requires, one kind after the other. The state of the partitions comes before
//!    their settings and ids, which rarely change.
//!
//! The znodes of the migration are read after the metadata log, so that ZooKeeper only seems to be behind if it really
//! is. No step fails: it stores the error in place of the response, and the probe continues.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::SetOnce;

use crate::kafka::security::user::Identity;
use crate::probe::cluster_identity::BrokerProof;
use crate::probe::collector::{Collector, Target};
use crate::probe::metadata_log::Names;
use crate::probe::pool::ProbeContext;
use crate::probe::snapshot::{Depth, DiscoveredVia, Error, Node, NodeKind, Probe, Response, Timestamp, Znodes};
use crate::probe::topic_configs::TopicConfigs;
use crate::probe::{
    Nodes, certificates, cluster_identity, content, controller_epochs, discovery, followers, former_zookeeper, groups,
    has_leader, leader_epochs, leaderless, leaving, mechanisms, metadata_log, own_rights, reassignments, strangers,
    topic_ids, topics, upgrade, zookeeper,
};

/// A response to `DescribeQuorum` that is older is requested again. A silent node delays the rest of the probe.
/// ZooKeeper then seems to have more records than the leader, because an idle quorum writes two per second.
const LEADER_AGE_MAX: Duration = Duration::from_secs(1);
/// A discovered controller can report further controllers that the broker doesn't know.
const DISCOVERY_ROUNDS_MAX: usize = 3;

pub(super) async fn run(context: &Arc<ProbeContext>) -> Probe {
    let plan = &context.plan;
    let began = Timestamp::now();
    let mut collector = Collector::new(context);
    probe_configured_addresses(&mut collector).await;
    if plan.alone {
        complete_single_node(&mut collector).await;
        return Probe {
            began,
            nodes: collector.nodes.into_vec(),
            ended: Timestamp::now(),
            ..Probe::default()
        };
    }

    let proof = complete_quorum(&mut collector).await;
    let target = zookeeper::target(&collector.nodes, plan);
    let zookeeper = Box::pin(read_side_by_side(context, &mut collector.nodes, proof, target.as_ref())).await;
    probe_registered_brokers(&mut collector, &zookeeper).await;
    collector.read_unlisted_metrics().await;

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
    let mut epochs = Response::default();
    let mut ids = Response::default();
    if plan.depth >= Depth::Health {
        let partitions = controller_epochs::partitions(&nodes);
        let read_controller_epochs = Box::pin(controller_epochs::read(
            context,
            partitions,
            configs.zookeeper,
            &zookeeper,
        ));
        (epochs, ()) = tokio::join!(read_controller_epochs, leader_epochs::read(context, &mut nodes));
        leaderless::read(context, &mut nodes).await;
        followers::read(context, &mut nodes).await;
        context.pool.history.note_state_read();
        configs.read_min_isr(&mut nodes).await;
        configs.read_throttled_replicas(&mut nodes).await;
        configs.read_unclean_elections(&mut nodes).await;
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
    let mut lacks_alter = false;
    if plan.depth >= Depth::Health {
        let of_rights = own_rights::lacks_alter(context, own_rights::broker_to_ask(context, &nodes));
        (lacks_alter, ()) = tokio::join!(Box::pin(of_rights), certificates::read(context, &mut nodes));
    }
    let open_listener = strangers::read(context, &nodes).await;
    scrapes.sort_by(|a, b| a.owner.cmp(&b.owner));
    let identities = identities(context, &nodes);
    Probe {
        began,
        ended: Timestamp::now(),
        nodes: nodes.into_vec(),
        scrapes,
        zookeeper,
        former_zookeeper,
        controller_epochs: epochs,
        content: both_sides,
        topic_ids: ids,
        identities,
        lacks_alter,
        open_listener,
        trial: None,
    }
}

/// A Kerberos login only knows its principal after it has got a ticket.
fn identities(context: &ProbeContext, nodes: &Nodes) -> BTreeMap<NodeKind, Identity> {
    let identity = |kind| match nodes.values().find(|node| node.node_kind == kind) {
        Some(node) => (kind, context.security(node).identity()),
        None => (kind, context.pool.network.security(kind).identity()),
    };
    [NodeKind::Broker, NodeKind::Controller].map(identity).into()
}

/// Also probes the brokers that the responses list, and reads the configured metrics endpoints.
async fn probe_configured_addresses(collector: &mut Collector<'_>) {
    let context = collector.context;
    for address in &context.plan.brokers {
        collector.add(Target::Node(NodeKind::Broker, address.clone(), None));
    }
    for address in &context.plan.controllers {
        collector.add(Target::Node(NodeKind::Controller, address.clone(), None));
    }
    for (owner, url) in &context.plan.scrapes {
        collector.add_scrape(owner.clone(), url.clone());
    }
    collector.collect().await;
}

/// The remaining requests of a probe with `Plan::alone`.
async fn complete_single_node(collector: &mut Collector<'_>) {
    let context = collector.context;
    metadata_log::check_controllers(context, &mut collector.nodes, None).await;
    cluster_identity::read_controller_configs(context, &mut collector.nodes).await;
    probe_named_leader(collector).await;
}

/// Finds the remaining controllers and their current leader. Returns the [`BrokerProof`] if its requests can wait.
async fn complete_quorum(collector: &mut Collector<'_>) -> Option<BrokerProof> {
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

/// Reads from the brokers in parallel with the controllers and ZooKeeper, because neither side depends on the other.
async fn read_side_by_side(
    context: &Arc<ProbeContext>,
    nodes: &mut Nodes,
    proof: Option<BrokerProof>,
    target: Option<&Result<zookeeper::Target, Error>>,
) -> Response<Znodes> {
    let names = Names::of(nodes);
    let controlling_broker = reassignments::broker(nodes, &context.plan).cloned();
    // `nodes` keeps only the brokers until both sides have finished.
    let mut controllers = nodes.take_controllers();
    let broker_requests = async {
        let lacks_proof = match proof {
            Some(proof) => !proof.read(context, nodes).await,
            None => false,
        };
        read_partitions(context, nodes, controlling_broker).await;
        lacks_proof
    };
    let (znodes, lacks_proof) = tokio::join!(
        read_controllers(context, &mut controllers, &names, target),
        broker_requests
    );
    nodes.extend(controllers);
    if lacks_proof {
        cluster_identity::read_from_controllers(context, nodes, |node| node.found.is_none()).await;
    }
    cluster_identity::read_controller_configs(context, nodes).await;
    znodes
}

async fn read_partitions(context: &Arc<ProbeContext>, nodes: &mut Nodes, controller: Option<Node>) {
    if context.plan.depth >= Depth::Health {
        topics::read_for_health(context, nodes).await;
        let running = reassignments::read(context, Vec::from_iter(controller)).await;
        reassignments::store(nodes, running);
    }
}

/// Reads the metadata log and then the znodes, which must have what the log has. The ZooKeeper session opens while the
/// log is being read.
async fn read_controllers(
    context: &Arc<ProbeContext>,
    controllers: &mut Nodes,
    names: &Names,
    target: Option<&Result<zookeeper::Target, Error>>,
) -> Response<Znodes> {
    let log_is_read = Arc::new(SetOnce::new());
    let controller_requests = async {
        let needs_checks = metadata_log::read(context, controllers, names).await;
        _ = log_is_read.set(());
        let leaders = if context.plan.depth >= Depth::Health {
            reassignments::leaders(controllers).cloned().collect()
        } else {
            Vec::new()
        };
        let checks = async {
            if needs_checks {
                metadata_log::check_controllers(context, controllers, names.cluster_id.as_ref()).await;
            }
        };
        let (running, ()) = tokio::join!(reassignments::read(context, leaders), checks);
        reassignments::store(controllers, running);
    };
    let (znodes, ()) = tokio::join!(
        zookeeper::read_after(&log_is_read, context, target),
        controller_requests
    );
    znodes
}

/// Probes the brokers that `Metadata` doesn't list, at their addresses in the metadata log or in ZooKeeper. If a broker
/// from the log responds, the topics are read again, because that broker can know other topics.
async fn probe_registered_brokers(collector: &mut Collector<'_>, zookeeper: &Response<Znodes>) {
    let security = collector.context.pool.network.security(NodeKind::Broker);
    for (id, endpoint) in discovery::brokers(&collector.nodes, &collector.lists, security) {
        collector.add_broker(id, endpoint, DiscoveredVia::Log);
    }
    for (id, endpoint) in discovery::brokers_in_zookeeper(&collector.nodes, &collector.lists, zookeeper) {
        collector.add_broker(id, endpoint, DiscoveredVia::Zookeeper);
    }
    collector.collect().await;
    let nodes = &mut collector.nodes;
    let has_new_metadata = nodes
        .values()
        .any(|node| node.found == Some(DiscoveredVia::Log) && node.metadata.result.is_ok());
    if !has_new_metadata {
        return;
    }
    let has_requested_reassignments = nodes
        .values()
        .any(|node| node.node_kind == NodeKind::Broker && !node.reassignments.was_skipped());
    let controller = if has_requested_reassignments {
        None
    } else {
        reassignments::broker(nodes, &collector.context.plan).cloned()
    };
    read_partitions(collector.context, nodes, controller).await;
}

/// Probes the leader that a follower names. The name alone proves nothing: a controller of Kafka 4 keeps naming its
/// last leader until another one is elected (KIP-996).
async fn probe_named_leader(collector: &mut Collector<'_>) {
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

/// Probes the controllers that the responses report, in rounds, until a round finds no new node.
async fn discover_controllers(collector: &mut Collector<'_>) {
    cluster_identity::identify_discovered(collector.context, &mut collector.nodes).await;
    for _ in 0..DISCOVERY_ROUNDS_MAX {
        let count_before = collector.nodes.len();
        collector.add_reported_controllers();
        collector.collect().await;
        if collector.nodes.len() == count_before {
            return;
        }
        cluster_identity::identify_discovered(collector.context, &mut collector.nodes).await;
    }
}

/// Whether the first response of a controller is older than [`LEADER_AGE_MAX`].
fn is_quorum_old(collector: &Collector<'_>) -> bool {
    collector
        .first_controller
        .is_some_and(|responded| responded.elapsed() > LEADER_AGE_MAX)
}
