//! Stopped brokers with an outdated replica that Kafka would elect, because its topic allows unclean elections.
//!
//! The last in-sync replica then deletes its newer records when it returns. So its broker must start first.

use std::collections::{BTreeMap, BTreeSet};

use crate::facts::control::is_controlled_by;
use crate::facts::releases::running;
use crate::kafka::dynamic_settings::UNCLEAN_ELECTIONS;
use crate::kafka::releases::Minor;
use crate::rules::commands::{alter, bootstrap_server};
use crate::rules::documentation;
use crate::rules::manual_steps::TOPICS;
use crate::rules::prelude::*;
use crate::rules::replicas::last_copy::{LastCopy, last_copies};

/// Earlier controllers ignore the setting (KAFKA-12670).
const FIRST_WITH_UNCLEAN_ELECTIONS: Minor = (3, 9);

pub(crate) const NO_OUTDATED_LEADER: Check = check(Definition {
    id: "no-outdated-leader",
    scope: KnownBrokers,
    span: Span::Only(Moment::Start),
    assertion: OUTDATED_REPLICAS.at_most(0),
    failure: Failure::Problem(Severity::Error),
    predicate: "have no outdated replica that Kafka would elect",
    passed: "{node} has no outdated replica that Kafka would elect",
    failed: "{node} would lead with outdated replicas, and Kafka would delete the newer records{examples}",
    unknown: "can't tell whether Kafka would elect an outdated replica of {node}",
    because: "With unclean.leader.election.enable, the first replica that returns becomes the leader. The last in-sync \
        replica then deletes the records that this leader lacks.",
    source: "Metadata: IsrNodes; DescribeConfigs: unclean.leader.election.enable; observed on 3.9.2",
    manual_steps: &[TOPICS],
    remedy: Remedy::new(
        "start-last-replicas",
        "Start {nodes} first, with the last in-sync replicas. Then ask again.",
    )
    .on(Targets::Brokers(|view| Vec::from_iter(first_to_start(view))))
    .unless(&[Alternative {
        only_where: |view| first_to_start(view).is_empty(),
        remedy: FORBID_UNCLEAN_ELECTIONS,
    }])
    .does(Operation::Start),
})
.acceptable(Risk::of_failure(
    Loss::Data,
    "This gives up the newer records, which only a stopped broker has.",
));

/// The way out if each of the brokers is outdated for some partition.
pub(crate) const FORBID_UNCLEAN_ELECTIONS: Remedy = Remedy::new(
    "forbid-unclean-elections",
    "The stopped brokers have newer records for each other, so forbid unclean elections with {commands}. Then start \
     them in any order. You can allow these elections again when all replicas are in sync.",
)
.on(Targets::Nobody)
.commands(|view, _| {
    let copies = endangered_copies(view);
    let topics: BTreeSet<&str> = copies.iter().map(|copy| &*copy.partition.topic).collect();
    let forbid = |topic| {
        let command = alter(bootstrap_server(view), "topics").arg(format!("--entity-name={topic}"));
        command.arg("--add-config").arg(format!("{UNCLEAN_ELECTIONS}=false"))
    };
    topics.into_iter().map(forbid).collect()
});

const OUTDATED_REPLICAS: Signal<u64> = signal("number of outdated replicas that Kafka would elect", |view, node| {
    let copies = endangered_copies(view);
    let own = copies
        .iter()
        .filter(|copy| node.id().is_some_and(|id| is_outdated_in(view, copy, id)));
    let describe = |copy: &LastCopy<'_>| {
        let holders: Vec<Subject> = copy.holders.iter().copied().map(Subject::Broker).collect();
        format!("{} on {}", copy.partition, list(&holders))
    };
    let keys = own
        .clone()
        .map(|copy| format!("{} {}", node.id().unwrap_or_default(), copy.partition));
    let names: Vec<String> = own.map(describe).collect();
    Ok(Measurement::count(&names, None).listing(Listed::new(keys, &names)))
});

fn is_outdated_in(view: &ClusterView<'_>, copy: &LastCopy<'_>, id: NodeId) -> bool {
    copy.partition.replicas.contains(&id) && !copy.holders.contains(&id) && view.broker(id).is_err()
}

/// The stopped brokers that must wait for another one.
pub(crate) fn outdated_brokers(view: &ClusterView<'_>) -> BTreeSet<NodeId> {
    let mut brokers = BTreeSet::new();
    for copy in endangered_copies(view) {
        brokers.extend(
            copy.partition
                .replicas
                .iter()
                .filter(|id| is_outdated_in(view, &copy, **id)),
        );
    }
    brokers
}

pub(crate) fn start_later(outdated: Vec<Subject>) -> Caution {
    let template = "Don't start {nodes} before that, because an unclean election would delete the newer records.";
    Caution::requirement("start-outdated-later", "no-outdated-leader", template).about(outdated)
}

/// The brokers that can start now, and that others are waiting for.
pub(crate) fn first_to_start(view: &ClusterView<'_>) -> BTreeSet<NodeId> {
    let holders = endangered_copies(view).into_iter().flat_map(|copy| copy.holders);
    &holders.collect() - &outdated_brokers(view)
}

fn endangered_copies<'a>(view: &ClusterView<'a>) -> Vec<LastCopy<'a>> {
    let mut copies = last_copies(view);
    if copies.is_empty() {
        return copies;
    }
    let Some(default) = default_of_topics(view) else {
        return Vec::new();
    };
    let settings = view
        .brokers()
        .flat_map(|broker| &broker.unclean_elections.result)
        .flatten();
    let own: BTreeMap<&str, bool> = settings.map(|it| (&*it.topic, is_true(&it.value))).collect();
    let is_endangered = |copy: &LastCopy<'_>| {
        let has_outdated = copy.partition.replicas.iter().any(|id| is_outdated_in(view, copy, *id));
        has_outdated && own.get(&*copy.partition.topic).copied().unwrap_or(default)
    };
    copies.retain(is_endangered);
    copies
}

/// The value of the nodes that elect the leaders. `None` if they make no unclean election at all.
fn default_of_topics(view: &ClusterView<'_>) -> Option<bool> {
    let allows = |node: &Node| {
        node.configs
            .result
            .iter()
            .any(|it| it.value(UNCLEAN_ELECTIONS).is_some_and(is_true))
    };
    match view.live_leader() {
        Ok(leader) if !is_controlled_by(view, Control::Broker).is_proven() => {
            let release = running(view, Subject::Controller(leader.id()));
            (release >= FIRST_WITH_UNCLEAN_ELECTIONS).then(|| allows(leader.node))
        }
        _ => Some(view.brokers().any(allows)),
    }
}

fn is_true(value: &str) -> bool {
    value.trim().eq_ignore_ascii_case("true")
}

pub(crate) static ORDER_OF_STARTS_UNKNOWN: Notice = Notice {
    id: "order-of-starts-unknown",
    bearing: Bearing::Requirement("no-outdated-leader"),
    find: |view, occasion| {
        let is_stopped_broker = |node: &Subject| matches!(node, Subject::Broker(_)) && view.node(*node).is_err();
        let stopped = view.known_brokers.iter().filter(|id| view.broker(**id).is_err());
        let mut errors = view.brokers().filter(|it| !it.unclean_elections.was_skipped());
        let is_unread = !view.has_broker_list() || errors.any(|it| it.unclean_elections.result.is_err());
        if !is_unread || stopped.count() < 2 || !occasion.nodes.iter().any(is_stopped_broker) {
            return Vec::new();
        }
        warn(
            "the broker with the newest records is unknown. If a topic allows unclean elections, first start the broker that stopped last",
        )
    },
    meaning: "No running broker reports the in-sync replicas, or the settings of the topics. With \
        unclean.leader.election.enable, the first broker that starts becomes the leader, and the others delete their \
        newer records.",
    manual_steps: &[TOPICS],
    advice: "If a topic allows unclean elections, start the brokers in the reverse order of their stops.",
    documentation: documentation::RESTARTS,
};
