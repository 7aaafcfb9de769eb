//! The topics, settings, quotas and ACLs of a cluster.

use std::collections::BTreeSet;
use std::io;

use fastrand::Rng;

use super::deployment::Deployment;
use super::layouts::{Layout, USER};
use crate::KAFKA;
use crate::harness::ask::admin::{self, Owner};
use crate::harness::ask::{self, groups};
use crate::harness::polling::require;

pub(super) const OFFSETS_TOPIC: &str = "__consumer_offsets";
pub(super) const LIMITED_CLIENT: &str = "batch job/7%";
const NAMES: [&str; 8] = [
    "orders",
    "ledger",
    "logs",
    "-leading-dash",
    "__not_internal",
    "Dots.and.CAPS",
    "007",
    "...",
];
const FILLER_TOPICS: usize = 2_000;

#[derive(Debug)]
pub(super) struct Content {
    /// The referees write to these topics.
    pub(super) topics: Vec<ask::Layout>,
    /// Further topics, which have two replicas and no records.
    pub(super) filler_topics: usize,
    offsets_replicas: usize,
    /// Only this broker has `min.insync.replicas=2` in its file. Kafka 4 would ignore that.
    strict_broker: Option<i32>,
    /// Dynamic settings, in the order in which they are made.
    pub(super) settings: Vec<(Owner, &'static str, &'static str)>,
    pub(super) has_quota: bool,
}

impl Content {
    pub(super) fn choose(random: &mut Rng, layout: &Layout) -> Self {
        // With fewer replicas than brokers, a broker can be removed.
        let widest = if random.u8(..3) == 0 { 2 } else { 3 };
        let mut names: Vec<String> = NAMES.map(str::to_owned).into();
        names.push(longest_name());
        random.shuffle(&mut names);
        names.truncate(random.usize(3..=6));
        let topics: Vec<ask::Layout> = names
            .into_iter()
            .map(|name| topic(random, name, widest, layout))
            .collect();
        let any_broker = |random: &mut Rng| layout.brokers[random.usize(..layout.brokers.len())];
        let mut settings = vec![
            (Owner::AllBrokers, "log.retention.ms", "259200000"),
            (Owner::Broker(any_broker(random)), "message.max.bytes", "2000000"),
            (Owner::Topic(topics[0].0.clone()), "retention.ms", "-1"),
        ];
        settings.retain(|_| random.bool());
        if random.u8(..8) == 0 {
            // Kafka only lets a pool double in one change.
            settings.extend(["16", "20"].map(|threads| (Owner::AllBrokers, "num.io.threads", threads)));
        }
        Self {
            topics,
            filler_topics: if random.u8(..10) == 0 && !layout.is_rough {
                FILLER_TOPICS
            } else {
                0
            },
            offsets_replicas: if random.u8(..6) == 0 { 1 } else { widest },
            strict_broker: {
                let broker = any_broker(random);
                (random.u8(..3) == 0 && layout.release() == KAFKA).then_some(broker)
            },
            settings,
            has_quota: random.bool(),
        }
    }

    /// For the properties file of a node.
    pub(super) fn lines(&self, id: i32) -> String {
        let min_isr = if self.strict_broker == Some(id) {
            "min.insync.replicas=2\n"
        } else {
            ""
        };
        format!("offsets.topic.replication.factor={}\n{min_isr}", self.offsets_replicas)
    }

    pub(super) fn most_replicas(&self) -> usize {
        self.topics
            .iter()
            .map(|(_, partitions, _)| partitions[0].len())
            .fold(self.offsets_replicas.max(2), usize::max)
    }

    /// The topics that the restart of a single broker can interrupt, even in a healthy cluster.
    pub(super) fn fragile_topics(&self) -> BTreeSet<String> {
        let default = if self.strict_broker.is_some() { 2 } else { 1 };
        let topics = self
            .topics
            .iter()
            .map(|(name, partitions, min_isr)| (&**name, partitions[0].len(), *min_isr));
        let needs_all = |(_, replicas, min_isr): &(&str, usize, Option<i32>)| {
            usize::try_from(min_isr.unwrap_or(default)).is_ok_and(|min_isr| min_isr >= *replicas)
        };
        let topics = topics.chain([(OFFSETS_TOPIC, self.offsets_replicas, None)]);
        topics.filter(needs_all).map(|(name, ..)| name.to_owned()).collect()
    }

    pub(super) fn create(&self, deployment: &Deployment) {
        let brokers = deployment.brokers();
        let filler = (0..self.filler_topics).map(|index| {
            let replicas = [index, index + 1].map(|index| brokers[index % brokers.len()]);
            (format!("filler-{index}"), vec![replicas.to_vec()], Some(1))
        });
        for topics in filler
            .chain(self.topics.iter().cloned())
            .collect::<Vec<_>>()
            .chunks(100)
        {
            create_topics(deployment, topics);
        }
        deployment.administer(|broker| groups::coordinator(broker, "any"));
        for (owner, name, value) in &self.settings {
            configure(deployment, owner, name, Some(value));
            // A busy ZooKeeper broker would only see the last of two changes.
            for id in brokers.iter().filter(|_| matches!(owner, Owner::AllBrokers)) {
                deployment.lab.eventually(|| {
                    let found = admin::setting(deployment.lab.broker(*id), &Owner::Broker(*id), name)
                        .ok()
                        .flatten();
                    require(found.as_deref() == Some(*value), || {
                        format!("broker {id} has {name}={found:?}")
                    })
                });
            }
        }
        deployment.layout.past.add_values(deployment, self);
        if self.has_quota {
            deployment.administer(|broker| admin::limit_producer(broker, LIMITED_CLIENT, 1e6));
        }
        if deployment.layout.acls {
            for (resource, name) in [(ask::CLUSTER, "kafka-cluster"), (ask::TOPIC, "*")] {
                deployment.administer(|broker| ask::allow(broker, &format!("User:{USER}"), resource, name, ask::ALL));
            }
        }
    }
}

/// With the index of a partition, its directory has almost the longest name that a file system allows.
pub(super) fn longest_name() -> String {
    "x".repeat(249)
}

fn topic(random: &mut Rng, name: String, widest: usize, layout: &Layout) -> ask::Layout {
    let replicas = [1, 2, 2, 2, widest, widest, widest][random.usize(..7)];
    let min_isr = [None, None, Some(1), Some(2), i32::try_from(replicas).ok()][random.usize(..5)];
    let partitions = (0..random.usize(1..=3)).map(|_| {
        let mut brokers = layout.brokers.clone();
        random.shuffle(&mut brokers);
        brokers[..replicas].to_vec()
    });
    (name, partitions.collect(), min_isr)
}

/// A request that has timed out can still have created some of the topics.
pub(super) fn create_topics(deployment: &Deployment, topics: &[ask::Layout]) {
    deployment.administer(|broker| {
        let existing = ask::metadata_of(broker, topics.iter().map(|(name, ..)| name.as_str()))?.topics;
        let exists = |name: &str| {
            existing
                .iter()
                .any(|it| it.name.as_ref().is_some_and(|it| it.as_str() == name))
        };
        let missing: Vec<ask::Layout> = topics.iter().filter(|(name, ..)| !exists(name)).cloned().collect();
        if missing.is_empty() {
            return Ok(());
        }
        ask::create_placed_topics(broker, &missing)?;
        Err(io::Error::other("the new topics aren't listed"))
    });
}

pub(super) fn configure(deployment: &Deployment, owner: &Owner, name: &str, value: Option<&str>) {
    deployment.administer(|any| {
        let broker = if let Owner::Broker(id) = owner {
            deployment.lab.broker(*id)
        } else {
            any
        };
        admin::configure(broker, owner, name, value)
    });
}
