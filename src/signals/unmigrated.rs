//! Brokers that were moved to KRaft controllers without a migration.

use crate::facts::cluster::cluster_ids;
use crate::facts::evidence::{Evidence, Source};
use crate::facts::mode::moved_brokers;
use crate::facts::subject::Subject;
use crate::facts::truth::Truth;
use crate::facts::view::ClusterView;
use crate::facts::{Measurement, Signal, measured, signal, unavailable};
use crate::probe::zookeeper::as_zookeeper_error;

/// One shared topic proves a migration. The other topics have been deleted since.
pub(crate) const UNMIGRATED_TOPICS: Signal<u64> =
    signal("number of topics that the controllers never got", |view, _| {
        let response = &view.probe.former_zookeeper;
        let source = Source::Api { api: "ZooKeeper", version: 0, field: "/brokers/topics" };
        let evidence = Evidence { source, endpoint: None, at: response.at, latency_us: response.latency_us };
        let former = match &response.result {
            Ok(former) => former,
            Err(error) if view.declared.zookeeper && !response.was_skipped() => {
                return unavailable(as_zookeeper_error(error), evidence);
            }
            // A line that is left in the file of a broker doesn't promise that this ZooKeeper still exists.
            Err(_) => return measured(0, None),
        };
        let is_own = former.znodes.cluster_id.as_deref().is_some_and(|id| cluster_ids(view).keys().eq([&id]));
        let is_skipped = is_own && former.shared_topics == 0 && !moved_brokers(view).is_empty();
        let evidence = Evidence { endpoint: Some(former.znodes.server.clone()), ..evidence };
        let topics = if is_skipped { &former.own_topics } else { &[][..] };
        Ok(Measurement::count(topics, evidence).with_topics(topics.iter().cloned()))
    });

pub(crate) fn is_migration_skipped(view: &ClusterView<'_>) -> Truth {
    UNMIGRATED_TOPICS.at_least(1).truth(view, Subject::Cluster)
}
