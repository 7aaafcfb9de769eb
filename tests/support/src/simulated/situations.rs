//! Snapshots of a simulated cluster: in each phase, with faults, and with something hidden.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use kafka_protocol::messages::ApiKey;
use kraft_check::commands::Goal;
use kraft_check::engine::gate::Arguments;
use kraft_check::probe::pool::ConnectionPool;
use kraft_check::probe::snapshot::{Depth, Expected, Gauge, MetricName, NodeId, Snapshot};
use kraft_check::probe::{Plan, UrlTemplate};
use kraft_check::questions::rollback;
use kraft_check::simulator::{Cluster, Fault, NodeFault, Phase, SharedCluster, Version, phases};

use crate::simulated::limited::{Failure, Hidden, Limited, Permission};
use crate::simulated::{Fate, Simulated, cluster, plan, two_probes};

pub const BROKERS: [NodeId; 3] = [1, 2, 3];

pub const CONTROLLERS: [NodeId; 3] = [3001, 3002, 3003];

/// After this time, a controller that doesn't fetch counts as lost.
const LOST_MS: u64 = 20_000;

/// How kraft-check learns about the nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Addresses {
    /// All addresses and `--expect-brokers`.
    All,
    /// Two brokers. Their responses lead to the other nodes.
    Bootstrap,
}

fn plan_and_expected(addresses: Addresses, hidden: Option<Hidden>) -> (Plan, Expected) {
    let template = || Some(UrlTemplate("http://simulated.example/{id}".to_owned()));
    // ZooKeeper has an address in `--zookeeper`. Otherwise, it is an optional source.
    let zookeeper = hidden == Some(Hidden::Zookeeper);
    let (plan, expected) = match addresses {
        Addresses::All => (
            plan(&BROKERS.into(), &CONTROLLERS.into(), true),
            Expected {
                brokers: Some(BROKERS.into()),
                zookeeper,
                ..Expected::default()
            },
        ),
        Addresses::Bootstrap => (
            plan(&[1, 2].into(), &BTreeSet::new(), true),
            Expected {
                zookeeper,
                ..Expected::default()
            },
        ),
    };
    // All questions share the snapshot. `gate rollback` reads the most, apart from the metrics of an upgrade.
    let rollback = Goal::of_gate(&rollback::gate::GATE, Arguments::default());
    let plan = Plan {
        depth: Depth::Upgrade,
        content: rollback.content(),
        broker_metrics_url: template(),
        controller_metrics_url: template(),
        ..rollback.plan(&plan)
    };
    (plan, expected)
}

/// Returns `None` if kraft-check doesn't ask for what is hidden.
pub async fn snapshot(cluster: &Cluster, addresses: Addresses, hidden: Option<Hidden>) -> Option<Snapshot> {
    let mut cluster = cluster.clone();
    let is_prepared = hidden.is_none_or(|hidden| hidden.prepare(&mut cluster));
    let has_hidden = Arc::new(AtomicBool::new(is_prepared));
    let cluster = Simulated::new(SharedCluster::new(cluster), Box::new(|| Fate::Calm));
    let (plan, expected) = plan_and_expected(addresses, hidden);
    let network = Limited {
        cluster,
        hidden,
        has_hidden: Arc::clone(&has_hidden),
    };
    let snapshot = two_probes(&Arc::new(ConnectionPool::new(network)), &plan, &expected).await;
    has_hidden.load(Ordering::Relaxed).then(|| with_plain_metrics(snapshot))
}

/// Gives the gauges their own names. Otherwise, most of the time would be spent on finding them, for every question.
fn with_plain_metrics(mut snapshot: Snapshot) -> Snapshot {
    for scrape in snapshot
        .probes
        .iter_mut()
        .flat_map(|probe| &mut probe.scrapes)
        .flat_map(|scrape| &mut scrape.metrics.result)
    {
        for sample in &mut scrape.samples {
            if let Some(gauge) = Gauge::of(sample) {
                gauge.bean().clone_into(&mut sample.name);
            }
        }
    }
    let name = |gauge: Gauge| MetricName {
        gauge,
        name: gauge.bean().to_owned(),
        labels: Vec::new(),
    };
    snapshot.metric_names = Gauge::ALL.map(name).into();
    snapshot
}

/// Everything that can be hidden, one at a time.
pub fn hidden_things() -> Vec<Hidden> {
    let apis = [
        ApiKey::Metadata,
        ApiKey::DescribeQuorum,
        ApiKey::DescribeLogDirs,
        ApiKey::DescribeConfigs,
        ApiKey::DescribeCluster,
        ApiKey::ListPartitionReassignments,
        ApiKey::Fetch,
    ];
    let failures = [Failure::Refused, Failure::TimedOut];
    let permissions = Permission::ALL.into_iter().map(Hidden::Permission);
    // The responses of the other brokers are alike.
    let nodes = || [None, Some(BROKERS[0])].into_iter().chain(CONTROLLERS.map(Some));
    let responses = apis.iter().flat_map(|api| nodes().map(|id| Hidden::Api(*api, id)));
    let of_nodes = BROKERS.into_iter().chain(CONTROLLERS);
    let of_nodes = of_nodes.flat_map(|id| [Failure::Refused, Failure::Silent].map(|it| Hidden::Node(id, it)));
    let all_at_once = failures
        .into_iter()
        .flat_map(|failure| [Hidden::Controllers(failure), Hidden::Metrics(failure)]);
    let others = [Hidden::RequestCounts, Hidden::RequestsOfClients, Hidden::Zookeeper];
    permissions
        .chain(responses)
        .chain(of_nodes)
        .chain(all_at_once)
        .chain(others)
        .collect()
}

/// A phase of the rehearsal, and what is wrong then.
pub type Situation = (&'static str, &'static [(NodeId, Fault)]);

/// In each, a complete answer forbids a step or reports a problem. The leader is random, so some faults are on every
/// controller.
pub const SITUATIONS: [Situation; 17] = [
    ("quorum-up", &[(3001, Fault::FlagOff)]),
    ("quorum-up", &[(2, Fault::UnderReplicated)]),
    ("metadata-copied", &[(3001, Fault::FlagOff)]),
    (
        "metadata-copied",
        &[
            (3001, Fault::WriteBehind),
            (3002, Fault::WriteBehind),
            (3003, Fault::WriteBehind),
        ],
    ),
    ("metadata-copied", &[(3001, Fault::ZookeeperDown)]),
    ("broker-1-on-kraft", &[(3001, Fault::FlagOff)]),
    (
        "broker-1-on-kraft",
        &[
            (3001, Fault::DualWriteStopped),
            (3002, Fault::DualWriteStopped),
            (3003, Fault::DualWriteStopped),
        ],
    ),
    ("broker-3-on-kraft", &[(2, Fault::UnderReplicated)]),
    ("broker-3-on-kraft", &[(3, Fault::Down)]),
    (
        "broker-3-on-kraft",
        &[
            (3001, Fault::MetadataErrors),
            (3002, Fault::MetadataErrors),
            (3003, Fault::MetadataErrors),
        ],
    ),
    ("finalized", &[(3, Fault::Refuse)]),
    ("finalized", &[(2, Fault::OldClients)]),
    ("kafka-4-installed", &[(3, Fault::Down)]),
    ("upgrade-finalized", &[(3, Fault::Down)]),
    ("upgrade-finalized", &[(2, Fault::UnderReplicated)]),
    ("upgrade-finalized", &[(2, Fault::Reassigning)]),
    (
        "broker-3-back-in-migration-mode",
        &[
            (3001, Fault::WriteBehind),
            (3002, Fault::WriteBehind),
            (3003, Fault::WriteBehind),
        ],
    ),
];

/// The cluster at the end of each phase of a rehearsal.
pub fn clusters() -> Vec<(String, Cluster)> {
    let mut cluster = cluster(Version::V3_9, 3, 3, 1);
    let enter = |phase: &Phase| {
        phase.enter(&mut cluster);
        (phase.id.clone(), cluster.clone())
    };
    phases(&BROKERS, &CONTROLLERS).iter().map(enter).collect()
}

pub fn happen(faults: &[(NodeId, Fault)], cluster: &Cluster) -> Cluster {
    let mut cluster = cluster.clone();
    for (node, fault) in faults {
        if *fault == Fault::Down {
            cluster.stop(*node);
        } else if *fault == Fault::FlagOff {
            // A controller registers its flag when it starts.
            cluster.restart_controller(*node, false);
        } else {
            cluster.faults.add(NodeFault {
                node: *node,
                fault: *fault,
            });
        }
    }
    cluster.advance(LOST_MS);
    cluster
}
