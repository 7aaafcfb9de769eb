//! What the cluster loses with a broker, although every replica finds a new place.

use std::collections::BTreeSet;

use crate::probe::controller_settings::REPLICATION_FACTOR;
use crate::probe::internal_topics::INTERNAL_TOPICS;
use crate::questions::membership::remove_broker::plan::{Outcome, plan, remaining_brokers};
use crate::rules::documentation;
use crate::rules::manual_steps::{NODE_SETTINGS, TOPIC_REPLICAS};
use crate::rules::prelude::*;
use crate::text::names::quoted;

pub(super) static NOTICES: &[Notice] = &[FEWER_RACKS, TOO_FEW_BROKERS_REMAIN];

const FEWER_RACKS: Notice = Notice {
    id: "fewer-racks",
    bearing: Bearing::Effect,
    find: |view, occasion| {
        let Some(id) = occasion.nodes.first().and_then(|node| node.id()) else {
            return Vec::new();
        };
        let Ok(Outcome::Fits(plan)) = plan(view, id) else {
            return Vec::new();
        };
        let shared = plan
            .moves
            .iter()
            .filter_map(|it| Some((&*it.partition.topic, it.shared_rack?)));
        let (topics, racks): (BTreeSet<&str>, BTreeSet<&str>) = shared.unzip();
        if topics.is_empty() {
            return Vec::new();
        }
        let topics = join(&topics.into_iter().map(ToOwned::to_owned).collect::<Vec<_>>());
        let racks = join(
            &racks
                .into_iter()
                .map(|rack| format!("rack {}", quoted(rack)))
                .collect::<Vec<_>>(),
        );
        warn(format!(
            "without broker {id}, several replicas of a partition share a rack: {topics} in \
             {racks}. To avoid that, first add a broker in the rack of broker {id}"
        ))
    },
    meaning: "No other broker is in a rack that these partitions don't use yet. After the move, \
        the failure of one rack takes several of their replicas offline.",
    manual_steps: &[TOPIC_REPLICAS],
    advice: "Add a broker in the rack of the broker that leaves, and ask again before you move the replicas.",
    documentation: documentation::RACKS,
};

const TOO_FEW_BROKERS_REMAIN: Notice = Notice {
    id: "too-few-brokers-remain",
    bearing: Bearing::Effect,
    find: too_few_brokers_remain,
    meaning: "Kafka can't create a topic with more replicas than there are brokers. It creates the \
        topics for consumer groups and transactions at their first use.",
    manual_steps: &[NODE_SETTINGS],
    advice: "Add a broker first. Or lower these settings in the files of all nodes, and restart one node at a time.",
    documentation: documentation::BROKER_REMOVAL,
};

fn too_few_brokers_remain(view: &ClusterView<'_>, occasion: Occasion<'_>) -> Vec<WarningText> {
    let (Some(id), Ok((_, topics))) = (occasion.nodes.first().and_then(|node| node.id()), view.topics()) else {
        return Vec::new();
    };
    let remaining = remaining_brokers(view, id).len();
    let is_too_high = |(name, topic, users): (&str, Option<&str>, &str)| {
        // Only new topics get the value of the controllers, whose files often lack the other settings.
        let nodes = view
            .probe
            .nodes
            .iter()
            .filter(|node| topic.is_none() || node.metadata.result.is_ok());
        let configs = nodes
            .flat_map(|node| &node.configs.result)
            .filter(|configs| configs.id != id);
        let factor: usize = configs.filter_map(|configs| configs.value(name)?.parse().ok()).max()?;
        let exists = topic.is_some_and(|topic| topics.replica_sets().any(|set| &**set.topic == topic));
        (factor > remaining && !exists).then(|| format!("{users} ({name}={factor})"))
    };
    let internal = INTERNAL_TOPICS
        .iter()
        .map(|topic| (topic.factor, Some(topic.name), topic.users));
    let factors = [(REPLICATION_FACTOR, None, "new topics")].into_iter().chain(internal);
    let failing: Vec<String> = factors.filter_map(is_too_high).collect();
    if failing.is_empty() {
        return Vec::new();
    }
    let remain = if remaining == 1 {
        "1 broker remains".to_owned()
    } else {
        format!("{remaining} brokers remain")
    };
    warn(format!(
        "without broker {id}, only {remain}, so {} fail. Add a broker, or lower the values",
        join(&failing)
    ))
}
