//! Compares the id of each topic in three places: the metadata of the brokers, ZooKeeper, and the replicas.
//!
//! The metadata comes first, because a controller writes an id to ZooKeeper before the brokers learn it. If anything
//! differs, the metadata is read again, so that a topic that was created again in between doesn't count.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use tokio::task::JoinSet;
use tokio::time::Instant;

use crate::kafka::model::topics::{AssignedReplica, IdentifiedTopic};
use crate::kafka::protocol::metadata::FIRST_WITH_TOPIC_ID;
use crate::kafka::protocol::replica_ids::PartitionId;
use crate::kafka::protocol::uuid;
use crate::probe::history::REUSE_FACTOR;
use crate::probe::pool::ProbeContext;
use crate::probe::snapshot::topic_ids::{SuspectTopic, TopicIds, TopicZnode};
use crate::probe::snapshot::{Error, ErrorKind, Node, NodeId, Response, Role, Znodes};
use crate::probe::topics::broker_metadata;
use crate::probe::zookeeper::{self, Target};
use crate::probe::{ContentPlan, Nodes, Plan, Stopwatch};

/// A request of this size keeps a request thread of the broker busy for only some milliseconds.
const REPLICAS_PER_REQUEST: usize = 5_000;

/// For each broker that was asked, the partitions whose replica has another id.
type Refusals = BTreeMap<NodeId, Result<BTreeSet<PartitionId>, Error>>;

/// `target` is `None` if no node needs ZooKeeper. `znodes` were read earlier in this probe.
pub(super) async fn read(
    context: &Arc<ProbeContext>,
    nodes: &Nodes,
    target: Option<&Result<Target, Error>>,
    znodes: &Response<Znodes>,
) -> Response<TopicIds> {
    let (Some(source), Some(target), true) = (source(nodes), target, is_wanted(&context.plan, nodes, znodes)) else {
        return Response::default();
    };
    let history = &context.pool.history;
    let began = Instant::now();
    if let Some((_, response)) = history.topic_ids().clone().filter(|(until, _)| began < *until) {
        return response;
    }
    let stopwatch = Stopwatch::start();
    let response = stopwatch.finish(
        source.topics.version,
        compare(context, nodes, source, target, znodes).await,
    );
    if response.result.as_ref().is_ok_and(is_reusable) {
        *history.topic_ids() = Some((Instant::now() + began.elapsed() * REUSE_FACTOR, response.clone()));
    }
    response
}

/// The ids are a part of what the metadata migration can destroy, so they are read together with the content.
fn is_wanted(plan: &Plan, nodes: &Nodes, znodes: &Response<Znodes>) -> bool {
    let has_content = matches!(plan.content, ContentPlan::BeforeMigration | ContentPlan::Kept);
    let is_written = znodes.result.as_ref().is_ok_and(|it| it.written_offset().is_some());
    let mut logs = nodes.values().flat_map(|node| &node.log.result);
    plan.topic_ids || has_content && !is_written && logs.all(|log| log.awaits_migration())
}

/// A ZooKeeper broker comes first, because the replicas of such brokers are compared with its ids.
fn source(nodes: &Nodes) -> Option<&Node> {
    nodes
        .values()
        .filter(|node| has_topic_ids(node))
        .min_by_key(|node| node.role() != Some(Role::ZookeeperBroker))
}

pub(crate) fn has_topic_ids(node: &Node) -> bool {
    node.topics.result.is_ok() && node.topics.version >= FIRST_WITH_TOPIC_ID
}

fn is_reusable(ids: &TopicIds) -> bool {
    let mut errors = ids
        .brokers
        .values()
        .filter_map(|result| result.as_ref().err())
        .chain(&ids.zookeeper_error);
    ids.suspects.is_empty() && errors.all(|error| !error.kind.is_lost())
}

async fn compare(
    context: &Arc<ProbeContext>,
    nodes: &Nodes,
    source: &Node,
    target: &Result<Target, Error>,
    znodes: &Response<Znodes>,
) -> Result<TopicIds, Error> {
    let topics: Arc<[IdentifiedTopic]> = read_topics(context, source).await?.into();
    if topics.is_empty() {
        return Ok(TopicIds::default());
    }
    let refusals = ask_brokers(context, nodes, &topics).await;
    let refused: BTreeSet<[u8; 16]> = refusals.values().flatten().flatten().map(|(id, _)| *id).collect();
    let is_suspect =
        |topic: &IdentifiedTopic, stored: Option<&str>| stored != Some(&uuid(topic.id)) || refused.contains(&topic.id);
    let stored = match (target, &znodes.result) {
        (Ok(target), Ok(znodes)) if znodes.has_cluster_of(&source.metadata) => {
            zookeeper::topic_znodes(context, &znodes.server, target, &topics, is_suspect).await
        }
        _ => Err(Error::new(
            ErrorKind::NotAsked,
            "the ZooKeeper of this cluster wasn't read",
        )),
    };
    let zookeeper_error = stored.as_ref().err().cloned();
    let mut stored = stored.unwrap_or_default();
    let mut suspects = Vec::new();
    if !stored.is_empty() || !refused.is_empty() {
        let lasting: BTreeSet<[u8; 16]> = read_topics(context, source)
            .await?
            .iter()
            .map(|topic| topic.id)
            .collect();
        for topic in topics.iter().filter(|topic| lasting.contains(&topic.id)) {
            let znode = stored.remove(&topic.name);
            if znode.is_some() || refused.contains(&topic.id) {
                suspects.push(suspect(topic, znode, &refusals));
            }
        }
    }
    let brokers = refusals
        .into_iter()
        .map(|(broker, result)| (broker, result.map(drop)))
        .collect();
    Ok(TopicIds {
        suspects,
        zookeeper_error,
        brokers,
        topics,
    })
}

pub(super) async fn read_topics(context: &ProbeContext, broker: &Node) -> Result<Vec<IdentifiedTopic>, Error> {
    context
        .with_connection(broker, async |connection| connection.identified_topics().await)
        .await?
        .result
}

/// A KRaft broker isn't asked, because it renames a replica with another id when it starts.
async fn ask_brokers(context: &Arc<ProbeContext>, nodes: &Nodes, topics: &[IdentifiedTopic]) -> Refusals {
    let mut assigned: BTreeMap<NodeId, Vec<PartitionId>> = BTreeMap::new();
    let is_asked = |node: &&Node| node.role() == Some(Role::ZookeeperBroker) && broker_metadata(node).is_some();
    let brokers: BTreeMap<NodeId, &Node> = nodes
        .values()
        .filter(is_asked)
        .filter_map(|node| Some((node.own_id()?, node)))
        .collect();
    for topic in topics {
        for replica in topic
            .replicas
            .iter()
            .filter(|replica| brokers.contains_key(&replica.broker))
        {
            assigned
                .entry(replica.broker)
                .or_default()
                .push((topic.id, replica.index));
        }
    }
    let mut running = JoinSet::new();
    let mut refusals = Refusals::new();
    for (id, broker) in brokers {
        if running.len() >= context.running_max() {
            refusals.extend(running.join_next().await.and_then(Result::ok));
        }
        let context = Arc::clone(context);
        let broker = broker.clone();
        let partitions = assigned.remove(&id);
        running.spawn(async move { (id, ask_broker(&context, &broker, &partitions.unwrap_or_default()).await) });
    }
    refusals.extend(running.join_all().await);
    refusals
}

async fn ask_broker(
    context: &ProbeContext,
    broker: &Node,
    partitions: &[PartitionId],
) -> Result<BTreeSet<PartitionId>, Error> {
    let mut refused = BTreeSet::new();
    for partitions in partitions.chunks(REPLICAS_PER_REQUEST) {
        let response = context.with_connection(broker, async |connection| connection.refused_ids(partitions).await);
        refused.extend(response.await?.result?);
    }
    Ok(refused)
}

fn suspect(topic: &IdentifiedTopic, znode: Option<TopicZnode>, refusals: &Refusals) -> SuspectTopic {
    let (mut asked, mut refusing): (usize, Vec<AssignedReplica>) = Default::default();
    for replica in &topic.replicas {
        if let Some(Ok(refused)) = refusals.get(&replica.broker) {
            asked += 1;
            refusing.extend(refused.contains(&(topic.id, replica.index)).then_some(*replica));
        }
    }
    SuspectTopic {
        name: Arc::clone(&topic.name),
        id: uuid(topic.id),
        znode,
        asked,
        refusing,
    }
}
