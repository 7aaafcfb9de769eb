//! All brokers and controllers belong to the same cluster, and that is the expected one.

use crate::facts::cluster::{CLUSTER_ID_MATCHES, CLUSTER_MATCH};
use crate::facts::leadership::LIVE_LEADER;
use crate::facts::mode::running_mode;
use crate::facts::values::ClusterMatch;
use crate::rules::manual_steps::{CLUSTER_ID_OF_BROKERS, CLUSTER_ID_OF_CONTROLLERS, CLUSTER_ID_ON_DISK};
use crate::rules::prelude::*;

/// This guard outweighs every other finding, because those findings mix the facts of two clusters.
pub(crate) const OTHER_CLUSTER: Check = guard(Danger {
    id: "other-cluster",
    scope: Quorum,
    conditions: &[CLUSTER_MATCH.is(ClusterMatch::Other)],
    message: "not all nodes belong to the expected cluster{examples}",
    because: "The state of one cluster must not decide about another cluster.",
    source: "Metadata: ClusterId; KIP-919: DescribeCluster of controllers; KIP-595: one leader in an epoch",
    manual_steps: &[CLUSTER_ID_OF_BROKERS, CLUSTER_ID_OF_CONTROLLERS, CLUSTER_ID_ON_DISK],
    remedy: CHECK_ADDRESSES.cautions(|view, _| Vec::from_iter(if_addresses_are_right(view))),
})
.never("Don't use any result for these addresses.");

pub(crate) const CHECK_ADDRESSES: Remedy = Remedy::new(
    "check-addresses",
    "Make sure that -b, -C and --expect-cluster-id belong to the same cluster.",
);

/// During a migration, a wrong file looks like a wrong address.
fn if_addresses_are_right(view: &ClusterView<'_>) -> Option<Caution> {
    let mut nodes = Scope::Nodes.resolve(view);
    nodes.retain(|node| running_mode(view, *node).is_some_and(Mode::has_flag));
    let template = "If they do, a node has a wrong file or was formatted for another cluster. To \
        find it, run {question} on the host of {nodes}.";
    (!nodes.is_empty()).then(|| {
        Caution::repair("check-file", template)
            .about(nodes)
            .refers_to(Question::status_of_file())
    })
}

pub(crate) const SAME_CLUSTER: Check = check(Definition {
    id: "same-cluster",
    scope: Quorum,
    span: Span::Always,
    assertion: CLUSTER_MATCH.is(ClusterMatch::Same),
    failure: Failure::Problem(Severity::Error),
    predicate: "belongs to the same cluster as the brokers",
    passed: "the brokers and controllers belong to the same cluster",
    failed: "the brokers and controllers belong to different clusters{examples}",
    unknown: "can't tell whether the brokers and controllers belong to the same cluster",
    because: "Results about the brokers of one cluster and the controllers of another are worthless.",
    source: "KafkaRaftClient.handleFetchRequest compares the cluster id; KIP-595: brokers ask \
        their leader DescribeQuorum; KIP-919: DescribeCluster of controllers, 3.7+",
    manual_steps: &[CLUSTER_ID_OF_BROKERS, CLUSTER_ID_OF_CONTROLLERS],
    remedy: CHECK_ADDRESSES,
})
.when(&BROKERS_AND_LEADER);

pub(crate) static BROKERS_AND_LEADER: Condition = Condition {
    // `quorum-has-leader` reports why the condition is unknown.
    is_reported_elsewhere: true,
    ..applies(
        "if a broker is known and the controller quorum has a leader",
        |view, subject| {
            all([
                measured(!view.known_brokers.is_empty(), None),
                LIVE_LEADER.read(view, subject),
            ])
        },
    )
};

pub(crate) const BROKER_IN_EXPECTED_CLUSTER: Check = check(Definition {
    id: "broker-of-cluster",
    scope: ExpectedBrokers,
    span: Span::Always,
    assertion: CLUSTER_ID_MATCHES.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "belong to the cluster in --expect-cluster-id",
    passed: "{node} belongs to the cluster in --expect-cluster-id",
    failed: "{node} doesn't belong to the cluster in --expect-cluster-id",
    unknown: "can't tell whether {node} belongs to the cluster in --expect-cluster-id",
    because: "A broker of another cluster says nothing about the state of this cluster.",
    source: "Metadata: ClusterId",
    manual_steps: &[CLUSTER_ID_OF_BROKERS, CLUSTER_ID_ON_DISK],
    remedy: CHECK_ADDRESSES,
})
.start_excuses(Excuse::Doubt)
.when(&CLUSTER_DECLARED);

pub(crate) static CLUSTER_DECLARED: Condition = applies("with --expect-cluster-id", |view, _| {
    measured(view.declared.cluster_id.is_some(), None)
});
