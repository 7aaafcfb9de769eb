//! Lists the checks about harm that can't be undone. Each names the changes that it protects, and every question that
//! permits such a change gets it from here.

use crate::framework::check::unique;
use crate::rules::brokers::protocol::{PROTOCOL_FITS, PROTOCOL_KEPT};
use crate::rules::manual_steps::TOPIC_ZNODES;
use crate::rules::migration::stored_values::{NO_PADDED_VALUE, ZNODES_CAN_MIGRATE};
use crate::rules::migration::zookeeper_read::ZOOKEEPER_WAS_READ;
use crate::rules::prelude::*;
use crate::rules::quorum::temporary::METADATA_IS_DURABLE;
use crate::rules::replicas::stray_directories::NO_STRAY_DIRECTORY;
use crate::rules::security::authorizer::{CONTROLLER_HAS_AUTHORIZER, NO_AUTHORIZER_LOST};
use crate::rules::security::rights::CONTROLLERS_REFUSE_STRANGERS;
use crate::rules::settings::controllers::CONTROLLER_HAS_SETTINGS;
use crate::rules::settings::duties::BROKER_IS_AS_STRICT;
use crate::rules::settings::strictness::{CONTROLLER_IS_AS_STRICT, CONTROLLERS_COMPARED};
use crate::rules::topics::ids::{REPLICA_IDS_VISIBLE, REPLICAS_HAVE_TOPIC_ID, ZOOKEEPER_HAS_TOPIC_IDS};
use crate::rules::zookeeper::losses::{
    CAN_STORE, HAS_CONTENT, NO_ACCESS_RETURNS, NO_RETENTION_RETURNS, ZOOKEEPER_COMPARED,
};
use crate::rules::zookeeper::switch::{
    ACCESS_COMPARED, ACCESS_COMPARED_IN_ROLLBACK, RETENTION_COMPARED, SAME_ACCESS, SAME_RETENTION,
};

pub(crate) static PROTECTIVE: &[Check] = &[
    ZOOKEEPER_WAS_READ,
    NO_PADDED_VALUE,
    ZNODES_CAN_MIGRATE,
    NO_STRAY_DIRECTORY,
    ZOOKEEPER_HAS_TOPIC_IDS,
    REPLICAS_HAVE_TOPIC_ID,
    REPLICA_IDS_VISIBLE,
    CONTROLLER_HAS_AUTHORIZER,
    CONTROLLER_HAS_SETTINGS,
    CONTROLLER_IS_AS_STRICT,
    CONTROLLERS_COMPARED,
    CONTROLLERS_REFUSE_STRANGERS,
    NO_AUTHORIZER_LOST,
    SAME_ACCESS,
    SAME_RETENTION,
    ACCESS_COMPARED,
    RETENTION_COMPARED,
    ZOOKEEPER_COMPARED,
    CAN_STORE,
    HAS_CONTENT,
    NO_ACCESS_RETURNS,
    NO_RETENTION_RETURNS,
    ACCESS_COMPARED_IN_ROLLBACK,
    BROKER_IS_AS_STRICT,
    METADATA_IS_DURABLE,
    PROTOCOL_FITS,
    PROTOCOL_KEPT,
];

/// The engine only evaluates this check if a protective check lacks its data, which a live probe always reads.
pub(super) static SNAPSHOT_HAS_DATA: Check = check(Definition {
    id: "snapshot-has-data",
    scope: Cluster,
    span: Span::Only(Moment::Argument),
    assertion: DATA_READ.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "has a snapshot with all that the step needs",
    passed: "the snapshot has all that this step needs",
    failed: "the snapshot lacks what this step needs",
    unknown: "can't rule out that this step deletes records or changes who has access",
    because: "A question only reads what decides its own answer, so its snapshot can lack what another one needs.",
    source: "the snapshot in --from",
    manual_steps: &[TOPIC_ZNODES],
    remedy: Remedy::new(
        "ask-live-cluster",
        "Ask the live cluster, or save the snapshot with this question. To see the answer of the other checks, add \
         --accept snapshot-has-data.",
    )
    .on(Targets::Nobody),
})
.advises_on_doubt()
.acceptable(Risk::in_remedy(Loss::Data, Covers::Doubt));

const DATA_READ: Signal<bool> = signal("data for this step", |_, _| {
    let reason = "this snapshot lacks data that the step compares";
    unknown(ErrorKind::NotAsked, reason, None)
});

pub(crate) fn protecting(change: Change) -> impl Iterator<Item = &'static Check> {
    PROTECTIVE.iter().filter(move |check| check.protects.contains(&change))
}

impl Step {
    /// The checks that the step lists, and those that protect its changes. A step can also list one of the latter, to
    /// report it before its consequences.
    pub fn own_checks(&self) -> Vec<&'static Check> {
        unique(
            self.checks
                .iter()
                .chain(self.makes.iter().copied().flat_map(protecting)),
        )
    }

    /// The other requirements of the step come from health and from the earlier stage.
    pub(crate) fn lists(&self, check: &Check) -> bool {
        self.checks.iter().any(|own| own.id == check.id) || self.is_protected_by(check)
    }

    pub(crate) fn is_protected_by(&self, check: &Check) -> bool {
        check.protects.iter().any(|change| self.makes.contains(change))
    }

    /// The checks whose data a snapshot must have. A step that changes nothing for good doesn't insist on any.
    pub(crate) fn needing_data(&self) -> Vec<&'static Check> {
        if self.makes.is_empty() {
            Vec::new()
        } else {
            self.own_checks()
        }
    }
}
