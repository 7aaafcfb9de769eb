//! Reads what matters for an upgrade to Kafka 4: settings of topics, and timestamps in the future.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::kafka::connection::Connection;
use crate::kafka::model::topics::{HighestTimestamp, LedPartitions};
use crate::probe::collector::store_updates;
use crate::probe::pool::ProbeContext;
use crate::probe::snapshot::{Error, Node, NodeKind, UpgradeResponses};
use crate::probe::topic_configs::TopicConfigs;
use crate::probe::{Nodes, Stopwatch, zookeeper};

// The names of these settings are from `TopicConfig.java`.
pub const SEGMENT_BYTES: &str = "segment.bytes";
pub const TIMESTAMP_AFTER_MAX: &str = "message.timestamp.after.max.ms";
pub const TIMESTAMP_TYPE: &str = "message.timestamp.type";
pub const MIN_ISR: &str = "min.insync.replicas";
pub const TIMESTAMP_BEFORE_MAX: &str = "message.timestamp.before.max.ms";
pub const TIMESTAMP_DIFFERENCE_MAX: &str = "message.timestamp.difference.max.ms";
const FORMAT_VERSION: &str = "message.format.version";
const DOWNCONVERSION: &str = "message.downconversion.enable";
/// What `LogConfig.configNames` has in Kafka 3.9, but not in 4.0 to 4.4.
pub const REMOVED_IN_4: [&str; 3] = [FORMAT_VERSION, DOWNCONVERSION, TIMESTAMP_DIFFERENCE_MAX];

const TOPIC_SETTINGS: &[&str] = &[
    SEGMENT_BYTES,
    TIMESTAMP_TYPE,
    TIMESTAMP_AFTER_MAX,
    TIMESTAMP_BEFORE_MAX,
    TIMESTAMP_DIFFERENCE_MAX,
    FORMAT_VERSION,
    DOWNCONVERSION,
];

/// The leader reads one batch of each partition from disk, while it holds a request thread.
const PARTITIONS_PER_REQUEST: usize = 250;

pub(crate) async fn read(context: &Arc<ProbeContext>, configs: &TopicConfigs<'_>, nodes: &mut Nodes) {
    let Some((key, node)) = nodes.iter().find(|(_, node)| node.topics.result.is_ok()) else {
        return;
    };
    let key = key.clone();
    let (responses, led) = read_settings(configs, nodes, node).await;
    if let Some(node) = nodes.get_mut(&key) {
        node.upgrade = Some(Box::new(responses));
    }
    let brokers = nodes
        .values()
        .filter(|node| node.node_kind == NodeKind::Broker && node.versions().is_some());
    let leaders = brokers.filter_map(|broker| Some((broker.clone(), led.get(&broker.own_id()?)?.clone())));
    let tasks = leaders
        .map(|(broker, led)| read_timestamps(Arc::clone(context), broker, led))
        .collect();
    store_updates(context, nodes, tasks).await;
}

/// Reads the settings, and also returns the partitions of each leader.
async fn read_settings(configs: &TopicConfigs<'_>, nodes: &Nodes, node: &Node) -> (UpgradeResponses, LedPartitions) {
    let mut responses = UpgradeResponses::default();
    if let (Some(target), Ok(znodes)) = (configs.zookeeper, &configs.znodes.result) {
        let stopwatch = Stopwatch::start();
        let has_config = zookeeper::has_config(configs.context, &znodes.server, target).await;
        responses.zookeeper_has_config = stopwatch.finish(0, has_config);
    }
    let stopwatch = Stopwatch::start();
    let Ok(mut pooled) = configs.context.connection(node).await else {
        return (responses, LedPartitions::new());
    };
    responses.cluster_defaults = pooled.connection.cluster_defaults(&[MIN_ISR]).await;
    let led = pooled.connection.led_partitions().await.result;
    configs.context.release(node, pooled);
    let settings = match &led {
        Ok(led) => {
            let topics: BTreeSet<Arc<str>> = led.values().flatten().map(|(topic, _)| Arc::clone(topic)).collect();
            configs.settings(nodes, &Vec::from_iter(topics), TOPIC_SETTINGS).await
        }
        Err(error) => Err(error.clone()),
    };
    responses.topic_settings = stopwatch.finish(0, settings);
    (responses, led.unwrap_or_default())
}

async fn highest_timestamps(
    connection: &mut Connection,
    led: &[(Arc<str>, i32)],
) -> Result<(i16, Vec<HighestTimestamp>), Error> {
    let mut version = 0;
    let mut timestamps = Vec::new();
    for partitions in led.chunks(PARTITIONS_PER_REQUEST) {
        let response = connection.highest_timestamps(partitions).await;
        version = response.version;
        timestamps.extend(response.result?);
    }
    Ok((version, timestamps))
}

async fn read_timestamps(context: Arc<ProbeContext>, mut node: Node, led: Vec<(Arc<str>, i32)>) -> Node {
    let stopwatch = Stopwatch::start();
    let result = context
        .with_connection(&node, async |connection| highest_timestamps(connection, &led).await)
        .await;
    let response = match result.flatten() {
        Ok((version, timestamps)) => stopwatch.finish(version, Ok(timestamps)),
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
