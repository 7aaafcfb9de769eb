//! The checks that must hold for a span of the migration, also after their gate.
//!
//! A failure is a problem for `status` and `plan`. Health and the gates warn, unless they list the check themselves.

use crate::framework::check::Check;
use crate::rules::brokers::protocol::{PROTOCOL_FITS, PROTOCOL_FITS_CONTROLLERS};
use crate::rules::migration::connections::{
    CONTROLLER_KNOWS_LISTENER, CONTROLLERS_REACH_ZOOKEEPER, MIGRATION_ZNODE_USABLE,
};
use crate::rules::migration::joining::{BROKER_HAS_CONTROLLER_PROTOCOL, BROKER_HAS_VOTERS};
use crate::rules::migration::reversibility::{
    CONTROLLER_KEEPS_FLAG, CONTROLLERS_HAVE_ZOOKEEPER, WAY_BACK_CHECKED, WAY_BACK_OPEN,
};
use crate::rules::migration::stored_values::{NO_PADDED_VALUE, ZNODES_CAN_MIGRATE};
use crate::rules::restarts::next_start::LISTENER_NAMES_FIT;
use crate::rules::security::authorizer::{BROKERS_HAVE_AUTHORIZER, CONTROLLER_HAS_AUTHORIZER};
use crate::rules::security::passwords::CONTROLLER_HAS_SECRET;
use crate::rules::settings::controllers::CONTROLLER_HAS_CRITICAL_SETTINGS;
use crate::rules::topics::ids::{REPLICAS_HAVE_TOPIC_ID, ZOOKEEPER_HAS_TOPIC_IDS};
use crate::rules::zookeeper::dual_write::ZOOKEEPER_GETS_CHANGES;
use crate::rules::zookeeper::obstacles::{ZOOKEEPER_CAN_STORE, ZOOKEEPER_HAS_PARTITIONS};

static WITHOUT_NOTICE: &[Check] = &[
    CONTROLLER_KEEPS_FLAG.when(&WAY_BACK_OPEN),
    CONTROLLER_HAS_AUTHORIZER.outside_gate(),
    BROKERS_HAVE_AUTHORIZER,
    CONTROLLER_HAS_SECRET.outside_gate(),
    ZOOKEEPER_HAS_PARTITIONS,
    PROTOCOL_FITS.optional(),
    LISTENER_NAMES_FIT.outside_gate(),
    NO_PADDED_VALUE.outside_gate(),
    CONTROLLERS_REACH_ZOOKEEPER,
    CONTROLLERS_HAVE_ZOOKEEPER,
    ZOOKEEPER_HAS_TOPIC_IDS.outside_gate(),
    REPLICAS_HAVE_TOPIC_ID.outside_gate(),
];

/// These checks need no warning, because a notice with its own id already reports their failure.
static WITH_NOTICE: &[Check] = &[
    ZOOKEEPER_CAN_STORE,
    ZOOKEEPER_GETS_CHANGES.when(&WAY_BACK_CHECKED),
    CONTROLLER_HAS_CRITICAL_SETTINGS,
];

/// Why Kafka doesn't migrate the metadata. Kafka waits for all brokers, so these include the obstacles of a
/// registration.
pub(crate) const OBSTACLES: &[Check] = &[
    PROTOCOL_FITS_CONTROLLERS.outside_gate(),
    CONTROLLER_KNOWS_LISTENER.outside_gate(),
    BROKER_HAS_VOTERS,
    BROKER_HAS_CONTROLLER_PROTOCOL,
    MIGRATION_ZNODE_USABLE.outside_gate(),
    ZNODES_CAN_MIGRATE.outside_gate(),
];

pub fn lasting_checks() -> impl Iterator<Item = &'static Check> {
    warning_checks().chain(WITH_NOTICE)
}

/// The lasting checks whose failure needs a warning, because no notice reports it.
pub(crate) fn warning_checks() -> impl Iterator<Item = &'static Check> {
    WITHOUT_NOTICE.iter().chain(OBSTACLES)
}
