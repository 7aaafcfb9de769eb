//! What the years leave in a cluster.

use std::fs;

use fastrand::Rng;
use serde_json::json;

use super::content::{self, Content};
use super::deployment::{Deployment, PATIENCE};
use crate::KAFKA;
use crate::harness::ask::admin::Owner;
use crate::harness::distribution::Distribution;

pub(super) const KAFKA_2: &str = "2.8.2";
/// ZooKeeper generates the ids above `reserved.broker.max.id`.
pub(super) const FIRST_GENERATED_ID: i32 = 1001;

pub(super) const STRAY_DIRECTORY: &str = "deleted-0";

/// ZooKeeper brokers accept each of them.
const SPELLINGS: [(&str, &[&str]); 6] = [
    ("min.insync.replicas", &["1 ", "\t1", "+1", "01"]),
    ("unclean.leader.election.enable", &["FALSE", " False "]),
    ("segment.ms", &[" 0604800000 ", "+604800000"]),
    ("cleanup.policy", &[" delete , delete", "delete "]),
    ("min.cleanable.dirty.ratio", &[".50d", "5E-1"]),
    ("compression.type", &["producer "]),
];

#[derive(Clone, Debug, Default)]
pub(super) struct Past {
    /// Its first topic has no id.
    began_with_kafka_2: bool,
    has_chroot: bool,
    /// A throttle, and the directory of a deleted topic.
    has_leftovers: bool,
    spellings: Vec<(&'static str, &'static str)>,
}

impl Past {
    pub(super) fn choose(random: &mut Rng) -> Self {
        let mut spellings = Vec::from(SPELLINGS.map(|(name, values)| (name, values[random.usize(..values.len())])));
        spellings.retain(|_| random.bool());
        Self {
            began_with_kafka_2: random.u8(..3) == 0,
            has_chroot: random.bool(),
            has_leftovers: random.bool(),
            spellings,
        }
    }

    /// Leaves the nodes stopped, with the present release.
    pub(super) fn before_start(&self, deployment: &mut Deployment) {
        for id in deployment.brokers() {
            if self.has_chroot {
                let connect = deployment.property(id, "zookeeper.connect").expect("ZooKeeper");
                deployment
                    .lab
                    .append(id, &format!("zookeeper.connect={connect}/kafka/prod"));
            }
            if id >= FIRST_GENERATED_ID {
                deployment
                    .lab
                    .configure(id, &json!({"set": {}, "rename": {}, "remove": ["broker.id"]}));
                let meta = format!("version=0\nbroker.id={id}\n");
                fs::write(deployment.lab.data(id).join("meta.properties"), meta).expect("a written file");
            }
            if self.has_leftovers && deployment.brokers().last() == Some(&id) {
                fs::create_dir(deployment.lab.data(id).join(STRAY_DIRECTORY)).expect("a directory");
            }
        }
        if self.began_with_kafka_2 {
            let brokers = deployment.brokers();
            install(deployment, KAFKA_2, "2.7");
            deployment.lab.boot();
            deployment
                .await_ready(&brokers, PATIENCE)
                .expect("a cluster with Kafka 2");
            deployment.lab.await_brokers();
            deployment
                .lab
                .create_topics(&[("legacy".to_owned(), vec![brokers.clone()], None)]);
            deployment.stop(&brokers);
            deployment.stop(&deployment.zookeeper_servers());
            install(deployment, KAFKA, "3.9");
        }
    }

    pub(super) fn add_values(&self, deployment: &Deployment, content: &Content) {
        for (name, value) in &self.spellings {
            content::configure(
                deployment,
                &Owner::Topic(content.topics[1].0.clone()),
                name,
                Some(value),
            );
        }
        if self.has_leftovers {
            content::configure(
                deployment,
                &Owner::AllBrokers,
                "leader.replication.throttled.rate",
                Some("100000000"),
            );
        }
    }
}

fn install(deployment: &mut Deployment, release: &str, protocol: &str) {
    for id in deployment.brokers() {
        deployment.lab.install(id, &Distribution::fetch(release));
        deployment
            .lab
            .append(id, &format!("inter.broker.protocol.version={protocol}"));
    }
}
