//! The permissions that each request needs. `ApiVersions` and the node lists in `Metadata` need none.
//!
//! Sources: `KafkaApis.scala` and `ControllerApis.scala` (3.4 to 3.9), `AuthHelper.scala`. Verified on a secured 3.9.

use crate::probe::snapshot::{Depth, Error, ErrorKind, Node};

pub(crate) const METADATA: &str = "Metadata";

/// The request that reads the metadata log. It is optional if metrics endpoints report the migration state.
pub(crate) const LOG: &str = "Fetch";

#[derive(Debug)]
pub struct Permission {
    /// Kafka's `AclOperation`.
    pub operation: &'static str,
    pub resource: Resource,
    pub apis: &'static [&'static str],
    /// The lowest probe depth that needs this permission.
    pub depth: Depth,
    pub when: &'static str,
    pub shows: &'static str,
    pub without: &'static str,
    /// The results of the node's requests, in the order of `apis`.
    pub(crate) attempts: fn(&Node) -> Vec<Attempt<'_>>,
}

impl Permission {
    pub(crate) fn name(&self) -> String {
        format!("{} on {}", self.operation, self.resource.words())
    }

    /// Without Alter, an answer only has a warning.
    pub(crate) fn is_for_migration(&self) -> bool {
        self.operation != "Alter"
    }
}

/// Kafka's `ResourceType`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Resource {
    Cluster,
    Topics,
}

impl Resource {
    pub fn words(self) -> &'static str {
        match self {
            Self::Cluster => "the cluster",
            Self::Topics => "all topics",
        }
    }

    /// The argument for `kafka-acls.sh`.
    pub fn flag(self) -> &'static str {
        match self {
            Self::Cluster => "--cluster",
            Self::Topics => "--topic '*'",
        }
    }
}

#[derive(Debug, Clone, Copy)]
pub(crate) enum Attempt<'a> {
    Asked(Result<(), &'a Error>),
    /// Not sent, because there was nothing to query. Holds the reason.
    Nothing(&'static str),
    /// The request doesn't apply to this node.
    Never,
}

fn attempt<T>(result: &Result<T, Error>) -> Attempt<'_> {
    match result {
        Err(error) if matches!(error.kind, ErrorKind::NotAsked | ErrorKind::NotListed) => Attempt::Never,
        result => Attempt::Asked(result.as_ref().map(|_| ())),
    }
}

/// The permissions, with the most important one first.
pub static PERMISSIONS: [Permission; 6] = [
    Permission {
        operation: "Describe",
        resource: Resource::Cluster,
        apis: &["DescribeQuorum", "ListPartitionReassignments", "DescribeLogDirs"],
        depth: Depth::Stage,
        when: "always",
        shows: "the quorum leader, the voters and their lag, running reassignments, failed disks, \
            and whether this user sees every topic",
        without: "no stage can be complete, and the exit code is 77 after the metadata migration",
        attempts: |node| {
            vec![
                attempt(&node.quorum.result),
                attempt(&node.reassignments.result),
                attempt(&node.log_dirs.result),
            ]
        },
    },
    Permission {
        operation: "Describe",
        resource: Resource::Topics,
        apis: &[METADATA],
        depth: Depth::Health,
        when: "always",
        shows: "partitions without a leader or with out-of-sync replicas, and which brokers have replicas",
        without: "Kafka silently omits these topics, so the exit code is 77 if any topic is missing",
        attempts: |node| vec![attempt(&node.topics.result)],
    },
    Permission {
        operation: "DescribeConfigs",
        resource: Resource::Topics,
        apis: &["DescribeConfigs"],
        depth: Depth::Health,
        when: "if a replica is out of sync, for a gate with a node, and for `gate upgrade`",
        shows: "`min.insync.replicas` of the topic, and the settings that an upgrade changes",
        without: "the exit code is 77 if a replica is out of sync, and with \
            `--without-interruption`. Otherwise, an open gate warns that it can't name all \
            interrupted topics",
        attempts: |node| {
            let is_needless = node.topics.result.is_ok() && node.min_isr.was_skipped();
            let nothing = Attempt::Nothing("not needed from this broker");
            vec![if is_needless {
                nothing
            } else {
                attempt(&node.min_isr.result)
            }]
        },
    },
    Permission {
        operation: "ClusterAction",
        resource: Resource::Cluster,
        apis: &[LOG, "FetchSnapshot"],
        depth: Depth::Stage,
        when: "for a gate with a node, the gates that migrate brokers, `gate rollback` and \
            `--since`. Otherwise, a metrics endpoint of the active controller is enough",
        shows: "the metadata log, with the migration state, the registered brokers, and what \
            ZooKeeper must have. Also whether the replicas have the id of their topic",
        without: "set `--metrics`. Without both, the migration state is only known as a range, and \
            the exit code is 77 after the metadata migration",
        attempts: |node| vec![attempt(&node.log.result)],
    },
    Permission {
        operation: "DescribeConfigs",
        resource: Resource::Cluster,
        apis: &["DescribeConfigs"],
        depth: Depth::Stage,
        when: "for `status`, `gate` and `health`. For `stage`, only if a controller is configured \
            without its node id, while every broker uses ZooKeeper",
        shows: "the settings of the nodes, such as the address of ZooKeeper and the list of voters",
        without: "the exit code of `status`, `gate` and `health` is 77. For `stage`, set `-C ID@HOST:PORT`",
        attempts: |node| vec![attempt(&node.configs.result)],
    },
    Permission {
        operation: "Alter",
        resource: Resource::Cluster,
        apis: &["DescribeCluster"],
        depth: Depth::Stage,
        when: "with `--expect-cluster-id`, or if no other response proves that brokers and controllers belong together",
        shows: "the cluster id and addresses of the controllers",
        without: "only brokers report the cluster id, which causes a warning",
        attempts: |node| vec![attempt(&node.cluster.result)],
    },
];
