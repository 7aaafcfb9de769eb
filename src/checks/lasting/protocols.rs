//! Brokers and controllers understand the `inter.broker.protocol.version` of each broker.

use crate::checks::conditions::{Condition, MIGRATED_AND_ON_ZOOKEEPER, NO_BROKER_IN_MIGRATION, applies};
use crate::checks::manual_steps::BROKER_CONFIGURATION;
use crate::checks::remedies::shared::{FORMAT_FOR_RELEASE, UPGRADE_BROKERS};
use crate::checks::remedies::{Alternative, ConfigChange, Pace, Remedy};
use crate::checks::scope::Scope::{ExpectedBrokers, KnownBrokers};
use crate::checks::span::Span;
use crate::checks::{Check, Definition, Failure, Severity, check};
use crate::facts::cluster::is_one_cluster;
use crate::facts::measured;
use crate::facts::mode::BROKER_MODE;
use crate::facts::period::Period;
use crate::facts::releases::{has_confluent_level, metadata_version};
use crate::facts::subject::Subject;
use crate::facts::truth::all;
use crate::facts::values::BrokerMode;
use crate::facts::view::ClusterView;
use crate::kafka::releases::metadata_version::name;
use crate::kafka::server_properties::settings::PROTOCOL_VERSION;
use crate::probe::snapshot::{NodeId, Release};
use crate::signals::inter_broker_protocol::{
    PROTOCOL_MATCHES_CONTROLLERS, PROTOCOL_UNDERSTOOD, common_protocol, is_above_a_release,
};

/// Also a problem for `status`.
pub(crate) const PROTOCOL_FITS: Check = check(Definition {
    id: "protocol-understood",
    scope: KnownBrokers,
    span: Span::Between(Period::Zookeeper, Period::DualWrite),
    assertion: PROTOCOL_UNDERSTOOD.is(true),
    failure: Failure::Blocker(Severity::Critical),
    predicate: "use a protocol that all brokers understand",
    passed: "all brokers understand the protocol of {node}",
    failed: "other brokers don't understand the protocol of {node}{examples}",
    unknown: "can't tell whether all brokers understand the protocol of {node}",
    because: "Without inter.broker.protocol.version, a new release uses its own protocol, and old ones disconnect.",
    source: "observed with 3.9.2 next to 2.0.1, 2.8.2, 3.6.2 and 3.8.1",
    manual_steps: &[BROKER_CONFIGURATION],
    remedy: Remedy::new(
        "lower-protocol",
        "Set inter.broker.protocol.version of {nodes} as in {config}, and {restart}.",
    )
    .config(|view, _| common_protocol(view).map(set_protocol).unwrap_or_default())
    .stops(Pace::InTurn),
});

pub(crate) fn set_protocol(version: String) -> ConfigChange {
    ConfigChange { set: [(PROTOCOL_VERSION, Some(version))].into_iter().collect(), ..ConfigChange::default() }
}

pub(crate) const PROTOCOL_FITS_CONTROLLERS: Check = check(Definition {
    id: "protocol-matches-controllers",
    scope: ExpectedBrokers,
    span: Span::Between(Period::Preparation, Period::DualWrite),
    assertion: PROTOCOL_MATCHES_CONTROLLERS.is(true),
    failure: Failure::Blocker(Severity::Error),
    predicate: "have the protocol version of the controllers",
    passed: "{node} has the protocol version of the controllers",
    failed: "{node} has another protocol version than the controllers{examples}",
    unknown: "can't compare the protocol version of {node} with the controllers",
    because: "The controllers register only brokers that support their metadata.version. Before the first \
        broker is in migration mode, it is easier to format the controllers again, with the release of the \
        brokers.",
    source: "ClusterControlManager.java; observed on 3.9.1",
    manual_steps: &[BROKER_CONFIGURATION],
    remedy: Remedy::new(
        "match-protocol-version",
        "Set inter.broker.protocol.version of {nodes} to the release of metadata.version, and {restart}. \
         Otherwise, the controllers reject the broker: Unable to register because the broker does not support \
         finalized version of metadata.version.",
    )
    .config(|view, _| metadata_version(view).and_then(name).map(|it| set_protocol(it.to_string())).unwrap_or_default())
    .stops(Pace::InTurn)
    .unless(&[Alternative { only_where: is_level_too_new, remedy: UPGRADE_BROKERS }]),
})
.when(&PROTOCOL_COMPARABLE)
.or_cheaper(differ_from_most_brokers, FORMAT_FOR_RELEASE);

/// After the metadata migration, a broker that the controllers reject is fenced.
pub(crate) const PROTOCOL_ACCEPTED: Check = PROTOCOL_FITS_CONTROLLERS.outside_gate().when(&NEEDS_REGISTRATION);

static NEEDS_REGISTRATION: Condition = applies(MIGRATED_AND_ON_ZOOKEEPER.text, |view, subject| {
    all([(PROTOCOL_COMPARABLE.holds)(view, subject), (MIGRATED_AND_ON_ZOOKEEPER.holds)(view, subject)])
});

/// `protocol-not-compared` warns about Confluent Server.
static PROTOCOL_COMPARABLE: Condition =
    applies("to brokers that use ZooKeeper, except with Confluent Server", |view, subject| {
        all([
            measured(!has_confluent_level(view).is_proven(), None),
            BROKER_MODE.at_most(BrokerMode::Migration).holds(view, subject),
        ])
    });

/// Whether it is easier to format the controllers again than to restart most brokers.
fn differ_from_most_brokers(view: &ClusterView<'_>) -> bool {
    let differs = |id: &&NodeId| PROTOCOL_MATCHES_CONTROLLERS.truth(view, Subject::Broker(**id)).is_ruled_out();
    let differing = view.known_brokers.iter().filter(differs).count();
    differing * 2 > view.known_brokers.len()
        && is_one_cluster(view).is_proven()
        && (NO_BROKER_IN_MIGRATION.holds)(view, Subject::Quorum).is_ok_and(|holds| holds.value)
}

/// A broker exits if its protocol version is above its release.
fn is_level_too_new(view: &ClusterView<'_>) -> bool {
    metadata_version(view).is_some_and(|level| is_above_a_release(view, Release::of_level(level).minor()).is_proven())
}
