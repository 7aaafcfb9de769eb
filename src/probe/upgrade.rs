//! Reads what matters for an upgrade to Kafka 4: settings of topics, and timestamps in the future.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::kafka::connection::{ByteStream, Connection};
use crate::kafka::topics::{LedPartitions, TopicSetting};
use crate::probe::network::Network;
use crate::probe::pool::ProbeContext;
use crate::probe::snapshot::{Error, Node, NodeKind, UpgradeResponses};
use crate::probe::{Nodes, Stopwatch, store_updates};

// From `TopicConfig.java`.
pub const SEGMENT_BYTES: &str = "segment.bytes";
pub const TIMESTAMP_AFTER_MAX: &str = "message.timestamp.after.max.ms";
pub const TIMESTAMP_TYPE: &str = "message.timestamp.type";
pub const MIN_ISR: &str = "min.insync.replicas";

/// Topics in one request, which keeps its response below the limit.
const TOPICS_MAX: usize = 500;

pub(crate) async fn read<N: Network>(context: &Arc<ProbeContext<N>>, nodes: &mut Nodes) {
    let Some(node) = nodes.values_mut().find(|node| node.topics.result.is_ok()) else { return };
    let (responses, led) = read_settings(context, node).await;
    node.upgrade = Some(Box::new(responses));
    let brokers = nodes.values().filter(|node| node.node_kind == NodeKind::Broker && node.versions().is_some());
    let leaders = brokers.filter_map(|broker| Some((broker.clone(), led.get(&broker.own_id()?)?.clone())));
    let tasks = leaders.map(|(broker, led)| read_timestamps(Arc::clone(context), broker, led)).collect();
    store_updates(context, nodes, tasks).await;
}

/// Also returns the partitions of each leader.
async fn read_settings<N: Network>(context: &ProbeContext<N>, node: &Node) -> (UpgradeResponses, LedPartitions) {
    let mut responses = UpgradeResponses::default();
    let stopwatch = Stopwatch::start();
    let Ok(mut pooled) = context.connection(node).await else { return (responses, LedPartitions::new()) };
    responses.cluster_defaults = pooled.connection.cluster_defaults(&[MIN_ISR]).await;
    let led = pooled.connection.led_partitions().await.result;
    let settings = match &led {
        Ok(led) => topic_settings(&mut pooled.connection, led).await,
        Err(error) => Err(error.clone()),
    };
    responses.topic_settings = stopwatch.finish(0, settings);
    context.release(node, pooled);
    (responses, led.unwrap_or_default())
}

async fn topic_settings<S: ByteStream>(
    connection: &mut Connection<S>,
    led: &LedPartitions,
) -> Result<Vec<TopicSetting>, Error> {
    let topics: BTreeSet<&Arc<str>> = led.values().flat_map(|topics| topics.keys()).collect();
    let topics: Vec<Arc<str>> = topics.into_iter().cloned().collect();
    let mut settings = Vec::new();
    for topics in topics.chunks(TOPICS_MAX) {
        let names = [SEGMENT_BYTES, TIMESTAMP_AFTER_MAX, TIMESTAMP_TYPE];
        settings.extend(connection.topic_settings(topics, &names).await.result?);
    }
    Ok(settings)
}

async fn read_timestamps<N: Network>(
    context: Arc<ProbeContext<N>>,
    mut node: Node,
    led: BTreeMap<Arc<str>, Vec<i32>>,
) -> Node {
    let stopwatch = Stopwatch::start();
    let response = match context.connection(&node).await {
        Ok(mut pooled) => {
            let response = pooled.connection.highest_timestamps(&led).await;
            context.release(&node, pooled);
            response
        }
        Err(error) => stopwatch.error(error),
    };
    let at = i64::try_from(response.at.0).unwrap_or(i64::MAX);
    let responses = node.upgrade.get_or_insert_default();
    responses.future_timestamps = response;
    if let Ok(timestamps) = &mut responses.future_timestamps.result {
        timestamps.retain(|it| it.timestamp > at);
    }
    node
}
