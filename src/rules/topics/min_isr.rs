//! The `min.insync.replicas` that applies to a partition: the topic's own value, or else that of the partition's leader
//! (`Partition.effectiveMinIsr`).

use std::cell::Cell;

use crate::facts::values::MinIsrs;
use crate::probe::snapshot::{MinIsr, ReplicaSet};
use crate::probe::upgrade::MIN_ISR;
use crate::rules::commands::{alter, bootstrap_server};
use crate::rules::manual_steps::CLUSTER_DEFAULTS;
use crate::rules::prelude::*;
use crate::rules::settings::reported::{configs, upgrade_responses};
use crate::rules::settings::retention::for_all_brokers;

pub(crate) const MIN_ISR_OF_FILES: Check = check(Definition {
    id: "min-isr-of-files",
    scope: Cluster,
    span: Span::Always,
    assertion: MIN_ISR_OF_FILE_APPLIES.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "applies min.insync.replicas of server.properties",
    passed: "min.insync.replicas isn't lower than in server.properties",
    failed: "min.insync.replicas is lower than in server.properties{examples}",
    unknown: "can't tell whether min.insync.replicas is that of server.properties",
    because: "Writes with acks=all succeed with fewer replicas than the files require, and can be lost.",
    source: "KIP-966; observed on 4.4.0 after the upgrade of metadata.version",
    manual_steps: &[CLUSTER_DEFAULTS],
    remedy: KEEP_MIN_ISR,
})
.start_excuses(Excuse::Doubt)
.optional();

/// Whether no dynamic value lowers the value in a broker's file. Unknown if no broker has the setting in its file.
pub const MIN_ISR_OF_FILE_APPLIES: Signal<bool> = signal("min.insync.replicas of the brokers' files", |view, _| {
    let mut configs = view.brokers().filter_map(|node| node.configs.result.as_ref().ok());
    if !configs.any(|configs| configs.min_isr_in_file.is_some()) {
        return unknown(
            ErrorKind::NotApplicable,
            "no broker has min.insync.replicas in its file",
            None,
        );
    }
    let replaced = replaced_min_isr(view);
    let describe = |(in_file, id, applied)| format!("{applied} instead of {in_file} on broker {id}");
    Ok(Measurement::new(replaced.is_none(), None).with_examples(replaced.map(describe)))
});

/// The highest value in the file of a broker that a lower dynamic value replaces, with the broker and the lower value.
pub(crate) fn replaced_min_isr(view: &ClusterView<'_>) -> Option<(u32, NodeId, u32)> {
    let replaced = |id: &NodeId| {
        let configs = view.broker(*id).ok()?.0.configs.result.as_ref().ok()?;
        let in_file = configs.min_isr_in_file?;
        let applied = configs.value(MIN_ISR)?.parse().ok()?;
        (applied < in_file).then_some((in_file, *id, applied))
    };
    view.known_brokers.iter().filter_map(replaced).max()
}

pub(crate) const KEEP_MIN_ISR: Remedy = Remedy::new(
    "keep-min-isr",
    "Set min.insync.replicas for all brokers with {command}. It applies at once.",
)
.commands(keep_min_isr);

pub(crate) fn keep_min_isr(view: &ClusterView<'_>, _: Subject) -> Vec<ToolCommand> {
    let replaced = replaced_min_isr(view).map(|(in_file, ..)| in_file);
    let Some(value) = replaced.or_else(|| Some(min_isr_change(view).ok()?.0)) else {
        return Vec::new();
    };
    let command = alter(bootstrap_server(view), "brokers").args(["--entity-default", "--add-config"]);
    vec![command.arg(for_all_brokers(view, MIN_ISR, value))]
}

/// The value of `min.insync.replicas` now and after the upgrade, for topics without one of their own.
///
/// `kafka-features.sh` with `--release-version 4.1` or later writes the value of the active controller for all brokers,
/// unless there is one, and removes those of single brokers (`ReplicationControlManager.java`, KIP-966). Every
/// controller can lead by then, so the lowest value counts.
pub(crate) fn min_isr_change(view: &ClusterView<'_>) -> Known<(u32, u32)> {
    let (node, responses) = upgrade_responses(view)?;
    let (defaults, _) = read_response(node, &responses.cluster_defaults, "DescribeConfigs", "Configs")?;
    let parse = |value: Option<&str>| value.and_then(|value| value.parse::<u32>().ok()).unwrap_or(1);
    let mut now = 1;
    for id in &view.known_brokers {
        now = now.max(parse(configs(view, Subject::Broker(*id))?.0.value(MIN_ISR)));
    }
    if let Some((_, value)) = defaults.iter().find(|(name, _)| name == MIN_ISR) {
        return Ok((now, parse(Some(value))));
    }
    if now == 1 {
        return Ok((now, now));
    }
    let mut after = now;
    for id in &view.known_controllers {
        after = after.min(parse(configs(view, Subject::Controller(*id))?.0.value(MIN_ISR)));
    }
    Ok((now, after))
}

impl<'a> MinIsrs<'a> {
    pub(crate) fn of<'v>(view: &'v ClusterView<'a>) -> &'v Self {
        view.once.min_isrs.get_or_init(|| Self::new(view))
    }

    fn new(view: &ClusterView<'a>) -> Self {
        let responses = || {
            view.brokers()
                .map(|node| &node.min_isr)
                .filter(|response| !response.was_skipped())
        };
        let of_brokers = view.known_brokers.iter().filter_map(|id| {
            let configs = view.broker(*id).ok()?.0.configs.result.as_ref();
            Some((*id, configs.map(|configs| configs.value(MIN_ISR)?.parse().ok())))
        });
        Self {
            of_topics: responses()
                .flat_map(|it| it.result.iter().flatten())
                .map(|it| (&*it.topic, it))
                .collect(),
            last: Cell::default(),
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
        self.of_brokers
            .iter()
            .filter_map(|(id, value)| Some((*id, value.ok()??)))
    }

    pub(crate) fn of_broker(&self, id: NodeId) -> Option<u32> {
        self.of_brokers.get(&id)?.ok()?
    }

    /// The replicas that must be in sync for a write with `acks=all`, if any of these brokers leads.
    pub(crate) fn required(&self, set: ReplicaSet<'_>, leaders: impl Iterator<Item = NodeId>) -> Known<usize> {
        self.required_by(self.of_topic(set.topic), set, leaders)
    }

    pub(crate) fn of_topic(&self, topic: &str) -> Option<&'a MinIsr> {
        if self.last.get().is_none_or(|last| *last.topic != *topic) {
            self.last.set(self.of_topics.get(topic).copied());
        }
        self.last.get()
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
            (
                Some(MinIsr {
                    min_isr: Some(value),
                    is_inherited,
                    ..
                }),
                _,
            ) => (*value, *is_inherited),
            (Some(_), _) => {
                return unknown(
                    ErrorKind::Denied,
                    format!("this user lacks DescribeConfigs on topic {topic}"),
                    None,
                );
            }
            (None, Some(error)) => return unavailable(error.clone(), None),
            (None, None) => {
                return unknown(
                    ErrorKind::NotShown,
                    format!("{MIN_ISR} of topic {topic} wasn't read"),
                    None,
                );
            }
        };
        let mut highest = None;
        for of_leader in leaders
            .filter(|_| is_inherited)
            .filter_map(|id| self.of_brokers.get(&id))
        {
            match of_leader {
                Ok(of_leader) => highest = highest.max(Some(of_leader.unwrap_or(value))),
                Err(error) => return unavailable((*error).clone(), None),
            }
        }
        // Kafka caps the value at the number of replicas.
        Ok(usize::try_from(highest.unwrap_or(value))
            .unwrap_or(usize::MAX)
            .min(set.replicas.len()))
    }
}
