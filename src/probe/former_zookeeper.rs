//! Looks for topics in ZooKeeper, if the brokers use KRaft controllers that have never migrated any.

use std::sync::Arc;

use crate::probe::pool::ProbeContext;
use crate::probe::snapshot::content::{Item, Items, Value};
use crate::probe::snapshot::log::NONE;
use crate::probe::snapshot::{Error, FormerZookeeper, MetadataLog, Response};
use crate::probe::zookeeper::{self, Target};
use crate::probe::{ContentPlan, Nodes, Stopwatch, metadata_log};

/// The response is stored separately from [`crate::probe::snapshot::Probe::zookeeper`], because no node needs this
/// ZooKeeper.
pub(super) async fn read(context: &Arc<ProbeContext>, nodes: &Nodes) -> Response<FormerZookeeper> {
    let stopwatch = Stopwatch::start();
    let is_unmigrated = nodes
        .values()
        .flat_map(|node| &node.log.result)
        .any(|log| has_brokers_without_migration(log));
    match zookeeper::former_target(nodes, &context.plan) {
        Some(target) if is_unmigrated => stopwatch.finish(0, Box::pin(compare(context, nodes, target)).await),
        _ => Response::default(),
    }
}

/// Kafka 4 forgets the states of a migration, so only `/migration` can prove that there was none.
fn has_brokers_without_migration(log: &MetadataLog) -> bool {
    log.states.iter().all(|record| record.state == NONE) && log.brokers.iter().any(|broker| !broker.migrating)
}

async fn compare(context: &Arc<ProbeContext>, nodes: &Nodes, target: Target) -> Result<FormerZookeeper, Error> {
    let znodes = zookeeper::read(context, Some(&Ok(target.clone()))).await.result?;
    let mut shared_topics = 0;
    let mut own_topics = Vec::new();
    let of_brokers = metadata_log::cluster_id(nodes);
    let is_same_cluster = znodes
        .cluster_id
        .as_ref()
        .is_some_and(|id| of_brokers.is_none_or(|own| own.as_str() == id));
    if is_same_cluster && znodes.written_offset().is_none() {
        let stored = zookeeper::content(context, &znodes.server, &target, ContentPlan::BeforeMigration)
            .await?
            .items;
        let kraft = metadata_log::read_content(context, nodes, i64::MAX).await.result?.items;
        for (item, _) in stored.0.iter() {
            let Item::Topic(name) = item else { continue };
            if topic_id(&kraft, item).is_some_and(|id| Some(id) == topic_id(&stored, item)) {
                shared_topics += 1;
            } else {
                own_topics.push(Arc::clone(name));
            }
        }
    }
    Ok(FormerZookeeper {
        address: target.address.to_string(),
        znodes,
        shared_topics,
        own_topics,
    })
}

/// A client can have created a topic again, with the same name and another id.
fn topic_id<'a>(items: &'a Items, topic: &Item) -> Option<&'a str> {
    if let Some(Value::Topic { id, .. }) = items.get(topic) {
        id.as_deref()
    } else {
        None
    }
}
