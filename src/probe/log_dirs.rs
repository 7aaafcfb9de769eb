//! Reads the log directories of the brokers, which show failed disks, stray directories, and the topics that `Metadata`
//! hides. The same round trip asks the coordinators of each broker.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use foldhash::HashSet;
use tokio::time::{Instant, sleep};

use crate::kafka::connection::{Connection, LogDirContent};
use crate::kafka::model::topics::PartitionDirectory;
use crate::probe::collector::store_updates;
use crate::probe::pool::ProbeContext;
use crate::probe::snapshot::{Error, Node, NodeId, NodeKind, Role};
use crate::probe::{ContentPlan, Nodes, Stopwatch};

/// How many stray directories of one broker are named. After their removal, the next probe finds the rest.
const STRAYS_MAX: usize = 1_000;
/// How long a broker may keep the directories of a topic that it no longer lists. It usually needs milliseconds.
const DELETION_TIME_MAX: Duration = Duration::from_secs(3);
/// With the longest names, the response stays below its limit.
const TOPICS_PER_REQUEST: usize = 1_000;
const RECHECK_INTERVAL: Duration = Duration::from_millis(250);

pub(crate) type TopicNames = Arc<HashSet<Arc<str>>>;

/// Returns the topics that exist. `None` if the brokers have no authorizer, because they hide nothing then.
pub(crate) async fn read(context: &Arc<ProbeContext>, nodes: &mut Nodes) -> Option<TopicNames> {
    let is_asked = |node: &&Node| node.node_kind == NodeKind::Broker && node.metadata.result.is_ok();
    let brokers = || nodes.values().filter(is_asked);
    let has_authorizer = !brokers().all(Node::has_no_authorizer);
    let tasks = brokers().cloned();
    let tasks = tasks
        .map(|node| read_node(Arc::clone(context), node, has_authorizer))
        .collect();
    store_updates(context, nodes, tasks).await;
    let log_dirs = nodes.values_mut().flat_map(|node| &mut node.log_dirs.result);
    let topics = log_dirs.flat_map(|log_dirs| std::mem::take(&mut log_dirs.topics));
    has_authorizer.then_some(Arc::new(topics.collect()))
}

async fn read_node(context: Arc<ProbeContext>, mut node: Node, keeps_topics: bool) -> Node {
    let stopwatch = Stopwatch::start();
    let owner_of_strays = if needs_strays(&node, context.plan.content) {
        node.own_id()
    } else {
        None
    };
    let wanted = match owner_of_strays {
        _ if keeps_topics => LogDirContent::Everything,
        Some(_) => LogDirContent::UnusedDirectories,
        None => LogDirContent::Nothing,
    };
    let responses = context.with_connection(&node, async |connection| {
        let (mut response, coordinators) = connection.log_dirs_and_coordinators(wanted).await;
        if let Ok(log_dirs) = &mut response.result {
            let unused = std::mem::take(&mut log_dirs.unused);
            if let Some(id) = owner_of_strays {
                match lasting_strays(&context, connection, id, unused).await {
                    Ok(strays) => log_dirs.strays = strays,
                    Err(error) => response.result = Err(error),
                }
            }
        }
        (response, coordinators)
    });
    match responses.await {
        Ok((log_dirs, coordinators)) => {
            node.log_dirs = log_dirs;
            node.coordinators = Some(Box::new(coordinators));
        }
        Err(error) => node.log_dirs = stopwatch.error(error),
    }
    node
}

/// Stray directories only matter for the migration. On a broker without metadata, every directory would look stray.
fn needs_strays(node: &Node, content: ContentPlan) -> bool {
    let has_flag = node
        .versions()
        .is_some_and(|versions| versions.zk_migration_ready == Some(true));
    let has_metadata = node
        .metadata
        .result
        .as_ref()
        .is_ok_and(|metadata| !metadata.brokers.is_empty());
    let is_migrating = has_flag || !matches!(content, ContentPlan::Never | ContentPlan::WithoutAuthorizer);
    is_migrating && node.role() == Some(Role::ZookeeperBroker) && has_metadata
}

/// A broker forgets a deleted topic before it removes its directories. So each directory must stay for a while, once in
/// the run of a command.
async fn lasting_strays(
    context: &ProbeContext,
    connection: &mut Connection,
    broker: NodeId,
    unused: Vec<PartitionDirectory>,
) -> Result<Vec<PartitionDirectory>, Error> {
    let history = &context.pool.history;
    let mut strays = unassigned(connection, broker, unused).await?;
    let known = history.strays().remove(&broker).unwrap_or_default();
    let end = context
        .limits
        .deadline
        .min(Instant::now() + DELETION_TIME_MAX + RECHECK_INTERVAL);
    while strays.iter().any(|it| known.binary_search(it).is_err()) && Instant::now() + RECHECK_INTERVAL < end {
        sleep(RECHECK_INTERVAL).await;
        let unused = connection
            .log_dirs(LogDirContent::UnusedDirectories)
            .await
            .result?
            .unused;
        let unused = BTreeSet::from_iter(unused);
        strays.retain(|directory| unused.contains(directory));
    }
    history.strays().insert(broker, strays.clone());
    strays.truncate(STRAYS_MAX);
    Ok(strays)
}

/// A broker that has just started doesn't use any directory yet, so the assignment decides. The result is sorted.
async fn unassigned(
    connection: &mut Connection,
    broker: NodeId,
    mut unused: Vec<PartitionDirectory>,
) -> Result<Vec<PartitionDirectory>, Error> {
    if unused.is_empty() {
        return Ok(unused);
    }
    let partitions = connection.partitions_of(broker).await.result?;
    let assigned: BTreeSet<(&str, i32)> = partitions.iter().map(|it| (&*it.topic, it.index)).collect();
    unused.retain(|directory| !assigned.contains(&(&*directory.topic, directory.index)));
    unused.sort();
    let topics: BTreeSet<Arc<str>> = unused.iter().map(|directory| Arc::clone(&directory.topic)).collect();
    let mut hidden = BTreeSet::new();
    for topics in Vec::from_iter(topics).chunks(TOPICS_PER_REQUEST) {
        hidden.extend(connection.denied_topics(topics).await.result?);
    }
    unused.retain(|directory| !hidden.contains(&directory.topic));
    Ok(unused)
}
