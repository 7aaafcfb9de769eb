//! What `status` checks at any time, besides the stages and the cluster's health.
//!
//! Health doesn't include it, because a rolling restart must be able to continue.

pub mod connections;
pub mod protocols;
pub mod security;
pub mod stored_values;
pub mod way_back;

use crate::checks::Check;
use crate::checks::controller_settings::CONTROLLER_HAS_CRITICAL_SETTINGS;
use crate::checks::lasting::protocols::PROTOCOL_FITS;
use crate::checks::lasting::way_back::{
    CONTROLLER_KEEPS_FLAG, CONTROLLERS_HAVE_ZOOKEEPER, WAY_BACK_CHECKED, WAY_BACK_OPEN,
};
use crate::checks::zookeeper::ZOOKEEPER_GETS_CHANGES;
use crate::checks::zookeeper::obstacles::{ZOOKEEPER_CAN_STORE, ZOOKEEPER_HAS_PARTITIONS};

pub static STATUS_CHECKS: &[Check] = &[
    CONTROLLER_KEEPS_FLAG.when(&WAY_BACK_OPEN),
    ZOOKEEPER_CAN_STORE,
    ZOOKEEPER_HAS_PARTITIONS,
    ZOOKEEPER_GETS_CHANGES.when(&WAY_BACK_CHECKED),
    CONTROLLER_HAS_CRITICAL_SETTINGS,
    PROTOCOL_FITS.optional(),
    CONTROLLERS_HAVE_ZOOKEEPER,
];
