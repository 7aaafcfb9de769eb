//! The result of `doctor`: the outcome of every hop to every node.

use strum::IntoStaticStr;

use crate::facts::subject::Subject;
use crate::probe::snapshot::{ErrorKind, Timestamp};
use crate::report::Warning;

#[derive(Debug, Clone)]
pub struct Diagnosis {
    /// The name of the cluster in the config file.
    pub cluster_name: Option<String>,
    /// The name with which the answer begins, if the config file has several clusters.
    pub label: Option<String>,
    /// Brokers come first.
    pub nodes: Vec<NodeDiagnosis>,
    /// One sentence for each login: who it is to Kafka.
    pub users: Vec<String>,
    /// The commands that grant what only the migration needs, unless the user is known to have it.
    pub migration_grants: Vec<String>,
    pub warnings: Vec<Warning>,
    pub began: Timestamp,
    pub ended: Timestamp,
}

#[derive(Debug, Clone)]
pub struct NodeDiagnosis {
    /// `None` if the node id is unknown.
    pub subject: Option<Subject>,
    /// `HOST:PORT`, the URL of a metrics endpoint, or `down` for a node without an address.
    pub place: String,
    pub hops: Vec<Hop>,
}

#[derive(Debug, Clone)]
pub struct Hop {
    /// `dns`, `tcp`, `tls`, `sasl`, `api-versions`, `metrics`, `membership`, `planned`, `zookeeper`, or a permission.
    pub name: String,
    pub outcome: HopStatus,
    pub words: String,
    pub error_kind: Option<ErrorKind>,
    /// The topic of `explain`, if the hop has failed.
    pub id: Option<&'static str>,
    /// The `kafka-acls.sh` command that grants the missing permission.
    pub grant: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum HopStatus {
    Passed,
    Failed,
    /// An earlier hop failed, or there was nothing to query.
    NotTried,
    /// The hop failed, but nothing depends on it.
    NotNeeded,
}

impl HopStatus {
    pub fn word(self) -> &'static str {
        self.into()
    }
}

impl NodeDiagnosis {
    pub fn fails(&self) -> bool {
        self.hops.iter().any(|hop| hop.outcome == HopStatus::Failed)
    }
}

impl Diagnosis {
    pub fn hops(&self) -> impl Iterator<Item = &Hop> {
        self.nodes.iter().flat_map(|node| &node.hops)
    }

    pub fn failed(&self) -> impl Iterator<Item = &Hop> {
        self.hops().filter(|hop| hop.outcome == HopStatus::Failed)
    }

    /// The commands that grant the missing permissions, without duplicates.
    pub fn grants(&self) -> Vec<&str> {
        let mut grants: Vec<&str> = Vec::new();
        for grant in self.failed().filter_map(|hop| hop.grant.as_deref()) {
            if !grants.contains(&grant) {
                grants.push(grant);
            }
        }
        grants
    }
}
