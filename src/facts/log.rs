//! Reads the metadata log of the live leader.
//! Each probe reads the log after the metrics, so metrics can be older than the log but never newer.

use crate::facts::evidence::Evidence;
use crate::facts::leader::Leader;
use crate::facts::subject::Subject;
use crate::facts::{Known, Measurement, SignalResult, measured, response_evidence, unavailable, unknown};
use crate::probe::snapshot::log::{NONE, POST_MIGRATION};
use crate::probe::snapshot::{ControllerRegistration, Error, ErrorKind, MetadataLog, Node, NodeId, Registration};

/// A log without this feature has only just been created. Its record never comes after the first migration state.
const METADATA_VERSION: &str = "metadata.version";

pub(crate) struct LeaderLog<'a> {
    node: &'a Node,
    pub(crate) records: &'a MetadataLog,
}

impl<'a> LeaderLog<'a> {
    /// The log counts only if its leader, epoch and high watermark fit the leader's quorum information.
    pub(crate) fn new(leader: &Leader<'a>) -> Known<Self> {
        let node = leader.node;
        let quorum_info = leader.quorum_info;
        let log = match &node.log.result {
            Ok(records) => Self { node, records },
            Err(error) => return unavailable(error.clone(), response_evidence(node, &node.log, "Fetch", "Records")),
        };
        let MetadataLog {
            leader,
            epoch,
            high_watermark,
            ..
        } = *log.records;
        let message = if (leader, epoch) != (quorum_info.leader, quorum_info.epoch) {
            "the quorum leader changed while the metadata log was read".to_owned()
        } else if high_watermark < quorum_info.high_watermark {
            format!(
                "the metadata log was read only up to offset {high_watermark}, but the high watermark is {}",
                quorum_info.high_watermark
            )
        } else {
            return Ok(log);
        };
        unknown(ErrorKind::NotConfirmed, message, log.evidence("HighWatermark"))
    }

    pub(crate) fn evidence(&self, field: &'static str) -> Evidence {
        response_evidence(self.node, &self.node.log, "Fetch", field)
    }

    /// The last committed `ZkMigrationStateRecord`. A log without one is in state 0, NONE.
    pub(crate) fn state(&self) -> SignalResult<i8> {
        let evidence = self.evidence("ZkMigrationStateRecord");
        let error = match self.records.states.last().map(|record| record.state) {
            Some(state @ NONE..=POST_MIGRATION) => return measured(state, evidence),
            Some(_) => Error::new(ErrorKind::Malformed, "the metadata log has an unknown ZkMigrationState"),
            // Before Kafka 3.3, the log had no metadata.version, and a cluster can't migrate with that.
            None if self.metadata_version().is_some()
                || self.records.brokers.iter().any(|broker| !broker.migrating) =>
            {
                return measured(NONE, evidence);
            }
            None => Error::new(
                ErrorKind::NotLoaded,
                "the metadata log is new and has no metadata.version yet",
            ),
        };
        unavailable(error, evidence)
    }

    pub(crate) fn metadata_version(&self) -> Option<i16> {
        self.records
            .features
            .iter()
            .find(|(name, _)| name == METADATA_VERSION)
            .map(|(_, level)| *level)
    }

    /// Whether no broker has ever registered.
    pub(crate) fn is_new(&self) -> bool {
        self.records.snapshot_end.is_none() && self.records.brokers.is_empty()
    }

    /// Number of registered ZooKeeper brokers, including dead ones unless they have left.
    pub(crate) fn migrating_brokers(&self, has_left: impl Fn(NodeId) -> bool) -> Measurement<u64> {
        self.count_brokers(
            |broker| broker.migrating && !has_left(broker.id),
            "RegisterBrokerRecord",
        )
    }

    /// Number of fenced brokers, except those that have left the migration and no longer use their registration.
    pub(crate) fn fenced_brokers(&self, has_left: impl Fn(NodeId) -> bool) -> Measurement<u64> {
        self.count_brokers(
            |broker| broker.fenced && !has_left(broker.id),
            "BrokerRegistrationChangeRecord",
        )
    }

    fn count_brokers(&self, is_counted: impl Fn(&Registration) -> bool, field: &'static str) -> Measurement<u64> {
        let brokers = self.records.brokers.iter().filter(|broker| is_counted(broker));
        let subjects: Vec<Subject> = brokers.map(|broker| Subject::Broker(broker.id)).collect();
        Measurement::count(&subjects, self.evidence(field))
    }

    pub(crate) fn broker(&self, id: NodeId) -> Option<&'a Registration> {
        self.records.brokers.iter().find(|broker| broker.id == id)
    }

    pub(crate) fn controller(&self, id: NodeId) -> Option<&'a ControllerRegistration> {
        self.records.controllers.iter().find(|controller| controller.id == id)
    }
}
