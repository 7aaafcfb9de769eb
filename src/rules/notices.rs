//! Lists the notices that every answer can have, and defines those that belong to no subject. Most of them report what
//! kraft-check couldn't check or prove.

use std::collections::BTreeSet;

use crate::facts::cluster::{CLUSTER_MATCH, cluster_ids, cluster_ids_differ, nodes_in_other_cluster};
use crate::facts::evidence::Source;
use crate::facts::identity::unusable;
use crate::facts::leadership::LIVE_LEADER;
use crate::facts::migration_state::{MIGRATING_BROKERS, MIGRATION_STATE, differing_gauges};
use crate::facts::mode::BROKER_MODE;
use crate::facts::roles::roles;
use crate::kafka::releases;
use crate::probe::snapshot::Gauge;
use crate::rules::brokers::registration::NO_REGISTRATION_LEFT;
use crate::rules::brokers::retired::BROKER_RETIRED;
use crate::rules::documentation;
use crate::rules::manual_steps::{
    ADVERTISED, BROKERS, CLUSTER_ID_ON_DISK, KAFKA_VERSION, METRICS, STATE, STATUS, TOPICS,
};
use crate::rules::prelude::*;
use crate::rules::quorum::dynamic::is_growing;
use crate::rules::replicas::disks::DISK_ALMOST_FULL;
use crate::rules::replicas::throttles::THROTTLE_LEFT;
use crate::rules::security::certificates::CERTIFICATE_EXPIRES;
use crate::rules::zookeeper::availability::ZOOKEEPER_SERVER_FAILS;
use crate::rules::zookeeper::dual_write::{DUAL_WRITE_NOT_CHECKED, DUAL_WRITE_STOPPED};
use crate::rules::zookeeper::obstacles::UNSTORABLE_METADATA;

pub static NOTICES: &[Notice] = &[
    ADDRESS_WITHOUT_ID,
    ADDRESS_WITH_TWO_IDS,
    CONTROLLER_STATE_DIFFERS,
    COMBINED_NODE,
    BROKERS_NOT_ASKED,
    CONTROLLER_REPLACED,
    BROKER_RETIRED,
    METRICS_NOT_PROVED,
    REGISTRATIONS_DENIED,
    CLUSTER_IDS_DIFFER,
    CLUSTER_NOT_PROVED,
    DUAL_WRITE_NOT_CHECKED,
    DUAL_WRITE_STOPPED,
    ZOOKEEPER_SERVER_FAILS,
    UNSTORABLE_METADATA,
    RELEASE_UNKNOWN,
    TOPICS_IGNORED,
    DISK_ALMOST_FULL,
    THROTTLE_LEFT,
    CERTIFICATE_EXPIRES,
];

const TOPICS_IGNORED: Notice = Notice {
    id: "topics-ignored",
    bearing: Bearing::Effect,
    find: |view, _| {
        let topics: Vec<&str> = view.declared.ignored_topics.iter().map(String::as_str).collect();
        if topics.is_empty() {
            Vec::new()
        } else {
            warn(format!("not checked because of --ignore-topic: {}", topics.join(", ")))
        }
    },
    meaning: "The answer says nothing about these topics. The next step can take them offline, or lose their records.",
    manual_steps: &[TOPICS],
    advice: "Repair or delete these topics, and then remove --ignore-topic.",
    documentation: documentation::REPLICATION_FACTOR,
};

const ADDRESS_WITHOUT_ID: Notice = Notice {
    id: "address-without-id",
    bearing: Bearing::Effect,
    find: |view, occasion| {
        let explanation = "no broker advertises this address, so its id is unknown. Add the id: ID@HOST:PORT";
        let addresses = unidentified_brokers(view, occasion).filter(|(_, ids)| ids.is_empty());
        addresses
            .map(|(address, _)| WarningText::new(None, format!("{address}: {explanation}")))
            .collect()
    },
    meaning: "A broker responds at this address but doesn't advertise it, so kraft-check ignores the broker.",
    manual_steps: &[BROKERS, ADVERTISED],
    advice: "Use the address that the broker advertises. For a proxy or a tunnel, use ID@HOST:PORT.",
    documentation: documentation::LISTENERS,
};

const ADDRESS_WITH_TWO_IDS: Notice = Notice {
    id: "address-with-two-ids",
    bearing: Bearing::Effect,
    find: |view, occasion| {
        let describe = |(address, ids): (&Endpoint, &BTreeSet<NodeId>)| {
            let ids = ids.iter().map(ToString::to_string).collect::<Vec<_>>().join(" and ");
            WarningText::new(
                None,
                format!("{address} is the address of two brokers, {ids}, so it is ignored"),
            )
        };
        unidentified_brokers(view, occasion)
            .filter(|(_, ids)| ids.len() > 1)
            .map(describe)
            .collect()
    },
    meaning: "Two broker ids have the same address, so kraft-check ignores responses from this address.",
    manual_steps: &[BROKERS, ADVERTISED],
    advice: "Correct the ids in -b, or advertised.listeners of the wrong broker.",
    documentation: documentation::LISTENERS,
};

/// Addresses that respond but have no unique id. They might belong to a load balancer, which only matters while a
/// broker is missing.
fn unidentified_brokers<'a>(
    view: &'a ClusterView<'_>,
    occasion: Occasion<'a>,
) -> impl Iterator<Item = (&'a Endpoint, &'a BTreeSet<NodeId>)> {
    let is_missing = |subject| BROKER_MODE.read(view, subject).is_err();
    let expected = Scope::ExpectedBrokers.resolve(view);
    let lacks_broker = expected.is_empty() || expected.into_iter().any(is_missing);
    view.index.unidentified.iter().filter_map(move |(node, ids)| {
        let is_problem = unusable(node, ids).is_some_and(|error| occasion.problems.contains(&error.kind.id()));
        let responds = node.node_kind == NodeKind::Broker && node.responds();
        let may_be_unlisted = view.declared.brokers.is_none() && (!ids.is_empty() || node.lists_no_broker());
        let matters = (lacks_broker || may_be_unlisted) && node.reported_id.result.is_err();
        (matters && responds && !is_problem).then_some((&node.endpoint, ids))
    })
}

const CONTROLLER_STATE_DIFFERS: Notice = Notice {
    id: "controller-state-differs",
    bearing: Bearing::Effect,
    find: |view, _| {
        let describe = |(id, difference)| {
            WarningText::new(Some(Subject::Controller(id)), format!("controller {id}'s {difference}"))
        };
        differing_gauges(view).into_iter().map(describe).collect()
    },
    meaning: "A controller reports another migration state than the leader.",
    manual_steps: &[STATE, STATUS],
    advice: "Retry in a minute. If the states still differ, check whether the controller follows \
        the leader, and whether the metrics URL belongs to this controller.",
    documentation: documentation::KRAFT_TOOLS,
};

const COMBINED_NODE: Notice = Notice {
    id: "combined-node",
    bearing: Bearing::Effect,
    find: |view, _| {
        // Before the controllers are running, a common id is a mistake in -C.
        let is_migrating = matches!(view.phase(), Phase::Migrating | Phase::GoingBack | Phase::Unknown);
        let combined = view
            .known_brokers
            .iter()
            .filter(|id| is_migrating && roles(view, **id).is_combined());
        let text = "is also a controller, so its migration flag isn't checked";
        combined
            .map(|id| WarningText::new(Some(Subject::Broker(*id)), format!("broker {id} {text}")))
            .collect()
    },
    meaning: "The node is both broker and controller, a combination that the migration doesn't support.",
    manual_steps: &[ADVERTISED],
    advice: "Migrate with separate controllers. After the migration, there is nothing to fix.",
    documentation: documentation::MIGRATION,
};

const BROKERS_NOT_ASKED: Notice = Notice {
    id: "brokers-not-asked",
    bearing: Bearing::Effect,
    find: |view, occasion| {
        let is_required = occasion
            .checks
            .iter()
            .any(|check| check.scope == Scope::ExpectedBrokers);
        let has_address = view.probe.nodes_of(NodeKind::Broker).next().is_some();
        if is_required || has_address || !view.known_brokers.is_empty() {
            return Vec::new();
        }
        warn("no broker was checked: add one with -b HOST:PORT")
    },
    meaning: "kraft-check knows no broker, so it checked only the controllers.",
    manual_steps: &[],
    advice: "Add the address of a broker with -b.",
    documentation: None,
};

const CONTROLLER_REPLACED: Notice = Notice {
    id: "controller-replaced",
    bearing: Bearing::Effect,
    find: |view, occasion| {
        if is_growing(view, occasion) {
            return Vec::new();
        }
        let remarks = view.replaced_controllers().map(|(id, node, error)| {
            let clause = format!(
                "controller {id} ({}) isn't a voter and can't be reached: {}. Remove its address if it was replaced",
                node.endpoint, error.message
            );
            WarningText::new(Some(Subject::Controller(id)), clause)
        });
        remarks.collect()
    },
    meaning: "A controller address in -C doesn't respond, and the quorum has no such voter.",
    manual_steps: &[STATUS],
    advice: "If the controller was replaced, remove its address. Otherwise start the controller.",
    documentation: documentation::KRAFT_TOOLS,
};

const METRICS_NOT_PROVED: Notice = Notice {
    id: "metrics-not-proved",
    bearing: Bearing::Effect,
    find: |view, _| {
        let evidence = MIGRATION_STATE
            .read(view, Subject::Quorum)
            .ok()
            .and_then(|state| state.evidence);
        let Some(Evidence {
            source: Source::Metrics { url, .. },
            ..
        }) = evidence
        else {
            return Vec::new();
        };
        let scrape = view.probe.scrapes.iter().find(|scrape| scrape.url == url);
        if scrape.is_none_or(|scrape| view.gauges.error(scrape, Gauge::LastAppliedRecordOffset).is_none()) {
            return Vec::new();
        }
        warn(format!(
            "only {url} reports ZkMigrationState, and nothing proves that it belongs to this cluster"
        ))
    },
    meaning: "kraft-check can't verify that the metrics endpoint belongs to this cluster.",
    manual_steps: &[METRICS],
    advice: "Make sure that the URL belongs to this controller. Or grant ClusterAction on the \
        cluster, so that kraft-check can read the migration state from the metadata log.",
    documentation: documentation::AUTHORIZATION,
};

const REGISTRATIONS_DENIED: Notice = Notice {
    id: "registrations-denied",
    bearing: Bearing::Effect,
    find: |view, occasion| {
        if view.declared.brokers.is_none() || occasion.checks.iter().all(|check| check.id != NO_REGISTRATION_LEFT.id) {
            return Vec::new();
        }
        match MIGRATING_BROKERS.read(view, Subject::Quorum) {
            Err(it) if it.error.kind == ErrorKind::Denied => warn(format!(
                "can't find ZooKeeper brokers that are missing in --expect-brokers: {}",
                it.error.message
            )),
            _ => Vec::new(),
        }
    },
    meaning: "This user isn't allowed to list registered brokers, so kraft-check checks only --expect-brokers.",
    manual_steps: &[BROKERS],
    advice: "Grant ClusterAction on the cluster, or make sure that --expect-brokers contains every broker.",
    documentation: documentation::AUTHORIZATION,
};

const CLUSTER_IDS_DIFFER: Notice = Notice {
    id: "cluster-ids-differ",
    bearing: Bearing::Effect,
    find: |view, _| different_clusters(view),
    meaning: "The addresses belong to different clusters.",
    manual_steps: &[CLUSTER_ID_ON_DISK],
    advice: "Correct -b, -C or --expect-cluster-id.",
    documentation: documentation::KRAFT_TOOLS,
};

fn different_clusters(view: &ClusterView<'_>) -> Vec<WarningText> {
    if cluster_ids_differ(view) {
        let describe =
            |subjects: &BTreeSet<Option<Subject>>| match subjects.iter().flatten().copied().collect::<Vec<_>>() {
                nodes if nodes.is_empty() => "an unidentified node".to_owned(),
                nodes => list(&nodes),
            };
        let mut descriptions: Vec<String> = cluster_ids(view)
            .iter()
            .map(|(id, subjects)| format!("{id} ({})", describe(subjects)))
            .collect();
        descriptions.extend(
            view.declared
                .cluster_id
                .iter()
                .map(|declared| format!("{declared} (--expect-cluster-id)")),
        );
        return warn(format!(
            "the nodes belong to different clusters: {}",
            descriptions.join(", ")
        ));
    }
    let foreign_nodes: Vec<String> = nodes_in_other_cluster(view)
        .map(|(subject, node)| {
            subject.map_or(node.endpoint.to_string(), |subject| {
                format!("{subject} ({})", node.endpoint)
            })
        })
        .collect();
    if foreign_nodes.is_empty() {
        return Vec::new();
    }
    warn(format!(
        "a controller belongs to a different cluster than the brokers: {}",
        foreign_nodes.join(", ")
    ))
}

const CLUSTER_NOT_PROVED: Notice = Notice {
    id: "cluster-not-proved",
    bearing: Bearing::Requirement("same-cluster"),
    find: |view, _| {
        // Without brokers there is nothing to compare. Without a leader, the findings explain the problem.
        let is_comparable = view.brokers().any(Node::responds) && LIVE_LEADER.truth(view, Subject::Quorum).is_proven();
        match CLUSTER_MATCH.read(view, Subject::Quorum) {
            Err(it) if is_comparable && different_clusters(view).is_empty() => warn(format!(
                "can't verify that brokers and controllers belong to the same cluster: {}",
                it.error.message
            )),
            _ => Vec::new(),
        }
    },
    meaning: "kraft-check can't verify that brokers and controllers belong to the same cluster.",
    manual_steps: &[CLUSTER_ID_ON_DISK],
    advice: "Compare cluster.id on a broker and on a controller. To automate this, grant Alter on the cluster.",
    documentation: documentation::AUTHORIZATION,
};

pub(crate) const RELEASE_UNKNOWN: Notice = Notice {
    id: "release-unknown",
    bearing: Bearing::Effect,
    find: |view, _| {
        let Some(to) = view.proposal.upgrade_to.filter(|to| to.is_unknown()) else {
            return Vec::new();
        };
        let (major, minor) = releases::newest();
        warn(format!(
            "this version of kraft-check knows Kafka up to {major}.{minor}, so what {to} changes \
             wasn't checked. Upgrade kraft-check, or read the upgrade notes of {to}"
        ))
    },
    meaning: "The new release is newer than this version of kraft-check, so only older requirements were checked.",
    manual_steps: &[KAFKA_VERSION],
    advice: "Upgrade kraft-check, or read \"Notable changes\" in Kafka's upgrade notes.",
    documentation: documentation::UPGRADE,
};
