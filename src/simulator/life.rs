//! The changes in a healthy cluster: topics come and go, get partitions and change their settings.

use std::sync::Arc;

use crate::probe::snapshot::NodeId;
use crate::simulator::cluster::Cluster;
use crate::simulator::content;
use crate::simulator::topics::{Partition, Topic};
use crate::simulator::types::MigrationState;

const NAMES: [&str; 6] = ["ci-0", "ci-1", "ci-2", "ci-3", "ci-4", "ci-5"];
/// How long the brokers keep the directories of a deleted topic.
const DELETION_MS: u64 = 300;
const REPLICAS: usize = 3;

impl Cluster {
    /// May change one topic. Like Kafka, this needs a controller, and three brokers for a new partition.
    pub(crate) fn live(&mut self) {
        if self.life.percent == 0 || self.active_controller().is_none() {
            return;
        }
        let mut chance = fastrand::Rng::with_seed(self.life.seed);
        self.life.seed = chance.u64(..);
        if chance.u8(..100) >= self.life.percent {
            return;
        }
        let Some(name) = chance.choice(NAMES) else { return };
        let before = self.topics.iter().find(|topic| topic.name == name).cloned();
        let after = match (before.clone(), self.new_partition(), chance.u8(..4)) {
            (None, Some(partition), _) if self.life.former_topics(self.now).all(|it| it.name != name) => Some(Topic {
                name,
                min_in_sync: 1,
                partitions: vec![partition],
            }),
            (None, ..) => return,
            (Some(mut topic), Some(partition), 0) => {
                topic.partitions.push(partition);
                Some(topic)
            }
            (Some(topic), _, 1) => Some(Topic {
                min_in_sync: 2,
                ..topic
            }),
            (Some(_), ..) => None,
        };
        self.replace_topic(before, after);
    }

    fn new_partition(&self) -> Option<Partition> {
        let synced = self.brokers.keys().copied().filter(|id| self.has_synced_replicas(*id));
        let replicas: Vec<NodeId> = synced.take(REPLICAS).collect();
        (replicas.len() == REPLICAS).then(|| Partition {
            leader: replicas.first().copied(),
            in_sync: replicas.clone(),
            replicas,
            ..Partition::default()
        })
    }

    fn replace_topic(&mut self, before: Option<Topic>, after: Option<Topic>) {
        self.life.changes += 1;
        if self.quorum.is_migrated_at(i64::MAX) {
            let removal = before.iter().map(content::removal);
            self.quorum
                .commit(removal.chain(after.iter().flat_map(content::records)).collect());
        }
        let topics = Arc::make_mut(&mut self.topics);
        topics.retain(|topic| before.as_ref().is_none_or(|before| before.name != topic.name));
        match after {
            Some(topic) => topics.push(topic),
            None => self.life.former.extend(before.map(|it| (it, self.now + DELETION_MS))),
        }
        if self.quorum.state() != Some(MigrationState::PostMigration) {
            self.znodes = Arc::new(content::znodes(&self.topics));
        }
        self.update_metadata_caches();
    }
}
