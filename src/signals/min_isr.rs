//! The `min.insync.replicas` that applies to a partition: the topic's own value, or else that of the partition's leader
//! (`Partition.effectiveMinIsr`).

use crate::facts::values::MinIsrs;
use crate::facts::view::ClusterView;
use crate::facts::{Known, unavailable, unknown};
use crate::probe::snapshot::{Error, ErrorKind, MinIsr, NodeId, ReplicaSet};
use crate::probe::upgrade::MIN_ISR;

impl<'a> MinIsrs<'a> {
    pub(crate) fn of<'v>(view: &'v ClusterView<'a>) -> &'v Self {
        view.once.min_isrs.get_or_init(|| Self::new(view))
    }

    fn new(view: &ClusterView<'a>) -> Self {
        let responses = || view.brokers().map(|node| &node.min_isr).filter(|response| !response.was_skipped());
        let of_brokers = view.known_brokers.iter().filter_map(|id| {
            let configs = view.broker(*id).ok()?.0.configs.result.as_ref();
            Some((*id, configs.map(|configs| configs.value(MIN_ISR)?.parse().ok())))
        });
        Self {
            of_topics: responses().flat_map(|it| it.result.iter().flatten()).map(|it| (&*it.topic, it)).collect(),
            failure: responses().find_map(|response| response.result.as_ref().err()),
            of_brokers: of_brokers.collect(),
        }
    }

    pub(crate) fn failure(&self) -> Option<&'a Error> {
        self.failure
    }

    pub(crate) fn topics(&self) -> usize {
        self.of_topics.len()
    }

    /// The values of the brokers, which apply to topics without a value of their own.
    pub(crate) fn of_brokers(&self) -> impl Iterator<Item = (NodeId, u32)> {
        self.of_brokers.iter().filter_map(|(id, value)| Some((*id, value.ok()??)))
    }

    /// The replicas that must be in sync for a write with `acks=all`, if any of these brokers leads.
    pub(crate) fn required(&self, set: ReplicaSet<'_>, leaders: impl Iterator<Item = NodeId>) -> Known<usize> {
        self.required_by(self.of_topic(set.topic), set, leaders)
    }

    pub(crate) fn of_topic(&self, topic: &str) -> Option<&'a MinIsr> {
        self.of_topics.get(topic).copied()
    }

    /// Like [`Self::required`], for a caller that looks up the setting once for several sets of leaders.
    pub(crate) fn required_by(
        &self,
        setting: Option<&MinIsr>,
        set: ReplicaSet<'_>,
        leaders: impl Iterator<Item = NodeId>,
    ) -> Known<usize> {
        let topic = set.topic;
        let (value, is_inherited) = match (setting, self.failure) {
            (Some(MinIsr { min_isr: Some(value), is_inherited, .. }), _) => (*value, *is_inherited),
            (Some(_), _) => {
                return unknown(ErrorKind::Denied, format!("this user lacks DescribeConfigs on topic {topic}"), None);
            }
            (None, Some(error)) => return unavailable(error.clone(), None),
            (None, None) => {
                return unknown(ErrorKind::NotShown, format!("{MIN_ISR} of topic {topic} wasn't read"), None);
            }
        };
        let mut highest = None;
        for of_leader in leaders.filter(|_| is_inherited).filter_map(|id| self.of_brokers.get(&id)) {
            match of_leader {
                Ok(of_leader) => highest = highest.max(Some(of_leader.unwrap_or(value))),
                Err(error) => return unavailable((*error).clone(), None),
            }
        }
        // Kafka caps the value at the number of replicas.
        Ok(usize::try_from(highest.unwrap_or(value)).unwrap_or(usize::MAX).min(set.replicas.len()))
    }
}
