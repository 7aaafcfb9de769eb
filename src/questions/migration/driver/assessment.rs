//! Assesses each condition of Kafka's migration driver.
//!
//! Kafka migrates the metadata once all conditions of `KRaftMigrationDriver` are met, but no API reports which one it
//! waits for. `METADATA_MIGRATION_BLOCKERS` lists the possible causes in the driver's order, and the functions here
//! assess one cause each. A function is named after the condition, but its result is about the cause:
//!
//! - `Confirmed`: the condition isn't met, so the driver waits for it.
//! - `RuledOut`: the condition is met, or doesn't apply.
//! - `Possible`: the snapshot proves neither.
//!
//! The metadata log is the best evidence for registrations. Without it, the number of registered brokers is compared
//! with the number of brokers in migration mode. A driver that backs off or is stuck can't be observed directly, so
//! these causes are only confirmed if every earlier cause is ruled out.

use crate::facts::migration_state::{MIGRATING_BROKERS, MIGRATION_STATE};
use crate::facts::mode::{BROKER_MODE, ZK_MIGRATION_READY, is_registered_in, uses_plain_zookeeper};
use crate::facts::releases;
use crate::facts::values::QuorumRole;
use crate::facts::zookeeper::CONTROLLERS_USE_ZOOKEEPER;
use crate::framework::cause::{CauseStatus, Proof};
use crate::kafka::releases::metadata_version::level_name;
use crate::questions::migration::driver::{DRIVER_STALLED, METADATA_MIGRATION_BLOCKERS, ZOOKEEPER_LOGIN, signals};
use crate::rules::brokers::registration::{all_modes_known, brokers, brokers_that};
use crate::rules::prelude::*;
use crate::rules::quorum::lag::is_caught_up;
use crate::rules::quorum::voters::quorum_role;
use crate::rules::topics::reported as topics;
use crate::rules::zookeeper::commands::requires_login;

/// The driver polls again after 100 ms, then doubles the delay up to a minute
/// (`KRaftMigrationDriver.java`: `PollTimeSupplier`).
const BACK_OFF_MAX_MS: i64 = 60_000;
/// `metadata.version` level of 3.4-IV0, the first that supports the migration state.
const STATE_IN_LOG: i16 = 8;
/// Level of 3.6-IV1, the first that migrates the metadata in a transaction.
const TRANSACTIONS: i16 = 13;
/// Level of 3.7-IV0, the first at which controllers register. Kafka 3.7 and newer check these registrations.
const CONTROLLERS_REGISTER: i16 = 15;

pub(crate) fn confirmed(proof: impl Into<String>, subjects: Vec<Subject>) -> CauseStatus {
    CauseStatus::Confirmed(Proof::Clause(proof.into()), subjects)
}

fn confirmed_for_brokers(ids: &[NodeId], singular: &str, plural: &str) -> CauseStatus {
    confirmed(
        brokers_that(ids, singular, plural),
        ids.iter().copied().map(Subject::Broker).collect(),
    )
}

fn confirmed_for_controller(id: NodeId, problem: &str) -> CauseStatus {
    confirmed(format!("controller {id} {problem}"), vec![Subject::Controller(id)])
}

/// Whether the controller has the migration flag. `None` if unknown.
fn migration_flag(view: &ClusterView<'_>, id: NodeId) -> Option<bool> {
    let flag = ZK_MIGRATION_READY.read(view, Subject::Controller(id)).ok()?;
    Some(flag.value)
}

/// The leader must know that every voter is ready. Before 3.7, it learns this from its own connections.
/// Since 3.7, it checks registrations, but only with `controller.quorum.voters` (observed on 3.9.1).
pub(crate) fn controllers_ready(view: &ClusterView<'_>, _: Subject) -> CauseStatus {
    let Ok(leader) = view.live_leader() else {
        return CauseStatus::Possible;
    };
    if migration_flag(view, leader.id()) == Some(false) {
        return confirmed_for_controller(leader.id(), "leads without the migration flag");
    }
    let minor = signals::leaders_minor(view);
    if minor == Some(4) {
        return CauseStatus::RuledOut("Kafka 3.4 doesn't check the controllers");
    }
    let checks_registrations = minor.is_some_and(|minor| minor >= 7);
    let level = releases::metadata_version(view);
    let has_configured_voters = signals::voters_are_configured(view);
    if checks_registrations
        && (has_configured_voters == Some(false) || level.is_some_and(|level| level < CONTROLLERS_REGISTER))
    {
        return CauseStatus::RuledOut("Kafka only checks the active controller");
    }
    let voters = &view.voters;
    if let Some(id) = voters.iter().find(|id| migration_flag(view, **id) == Some(false)) {
        return confirmed_for_controller(*id, "doesn't have the migration flag");
    }
    let log = view.log();
    let must_be_registered = level.is_some() && has_configured_voters == Some(true);
    let must_fetch = matches!(minor, Some(5 | 6));
    for id in voters {
        if checks_registrations && let Ok(log) = &log {
            match log.controller(*id) {
                Some(registration) if !registration.zk_migration_ready => {
                    return confirmed_for_controller(*id, "is registered without the migration flag");
                }
                None if must_be_registered => return confirmed_for_controller(*id, "isn't registered"),
                _ => {}
            }
        }
        if must_fetch && !is_caught_up(view, *id).is_proven() {
            return confirmed_for_controller(*id, "doesn't fetch from the leader");
        }
    }
    if voters.iter().all(|id| migration_flag(view, *id) == Some(true)) {
        CauseStatus::RuledOut("every voter has the migration flag")
    } else {
        CauseStatus::Possible
    }
}

/// Kafka 3.8.1 and later need 3.6-IV1 only for an empty log (KAFKA-17457), which has no leader.
pub(crate) fn metadata_version(view: &ClusterView<'_>, _: Subject) -> CauseStatus {
    match releases::metadata_version(view) {
        None => CauseStatus::Possible,
        Some(level) if level < STATE_IN_LOG => {
            let proof = format!(
                "metadata.version is {}, but Kafka needs at least {}",
                level_name(level),
                level_name(STATE_IN_LOG)
            );
            confirmed(proof, Vec::new())
        }
        Some(_) => CauseStatus::RuledOut("metadata.version is high enough"),
    }
}

pub(crate) fn a_broker_registered(view: &ClusterView<'_>, _: Subject) -> CauseStatus {
    if MIGRATING_BROKERS
        .satisfies(view, Subject::Quorum, |count| count.value > 0)
        .is_proven()
    {
        return CauseStatus::RuledOut("a broker is registered");
    }
    let maybe_migrating = brokers(view, |mode| mode != Some(BrokerMode::Zookeeper));
    let has_brokers = !view.known_brokers.is_empty();
    // Later conditions cover the brokers that are already in migration mode.
    if has_brokers && maybe_migrating.is_empty() && brokers_behind(view).len() == view.known_brokers.len() {
        return confirmed("no broker is in migration mode yet", Vec::new());
    }
    CauseStatus::Possible
}

/// The brokers that certainly use ZooKeeper without the migration flag.
fn brokers_behind(view: &ClusterView<'_>) -> Vec<NodeId> {
    view.known_brokers
        .iter()
        .copied()
        .filter(|id| uses_plain_zookeeper(view, *id).is_proven())
        .collect()
}

pub(crate) fn brokers_flagged(view: &ClusterView<'_>, _: Subject) -> CauseStatus {
    let without_flag = brokers_behind(view);
    // A registered broker has the migration flag, even if it doesn't report it.
    let uncertain_count = brokers(view, may_lack_flag)
        .into_iter()
        .filter(|id| !is_registered(view, *id))
        .count();
    if !without_flag.is_empty() {
        confirmed_for_brokers(
            &without_flag,
            "isn't in migration mode yet",
            "aren't in migration mode yet",
        )
    } else if uncertain_count == 0 {
        CauseStatus::RuledOut("every known broker is in migration mode")
    } else {
        CauseStatus::Possible
    }
}

fn may_lack_flag(mode: Option<BrokerMode>) -> bool {
    mode.is_none_or(|mode| mode == BrokerMode::Zookeeper)
}

fn is_registered(view: &ClusterView<'_>, id: NodeId) -> bool {
    is_registered_in(view, id, BrokerMode::Migration).is_proven()
}

fn in_migration(view: &ClusterView<'_>) -> Vec<NodeId> {
    brokers(view, |mode| mode == Some(BrokerMode::Migration))
}

/// Brokers in migration mode without a known registration.
fn unregistered(view: &ClusterView<'_>) -> Vec<NodeId> {
    in_migration(view)
        .into_iter()
        .filter(|id| !is_registered(view, *id))
        .collect()
}

fn broker_role(view: &ClusterView<'_>, id: NodeId) -> Option<QuorumRole> {
    quorum_role(view, Subject::Broker(id))
}

/// Whether the leader lists every unregistered broker as an observer.
fn all_fetch(view: &ClusterView<'_>) -> bool {
    unregistered(view)
        .into_iter()
        .all(|id| broker_role(view, id).is_some_and(|role| role > QuorumRole::Absent))
}

/// Number of registered ZooKeeper brokers, and number of brokers in migration mode.
fn registration_counts(view: &ClusterView<'_>) -> Option<(u64, u64)> {
    let registered = MIGRATING_BROKERS.read(view, Subject::Quorum).ok()?.value;
    Some((registered, u64::try_from(in_migration(view).len()).ok()?))
}

/// Without the metadata log, only the numbers of registered and flagged brokers are compared.
fn all_registered(view: &ClusterView<'_>) -> bool {
    if view.log().is_ok() {
        return unregistered(view).is_empty() && all_modes_known(view);
    }
    registration_counts(view).is_some_and(|(registered, flagged)| registered >= flagged)
}

pub(crate) fn brokers_fetch(view: &ClusterView<'_>, _: Subject) -> CauseStatus {
    let absent: Vec<NodeId> = unregistered(view)
        .into_iter()
        .filter(|id| broker_role(view, *id) == Some(QuorumRole::Absent))
        .collect();
    if !absent.is_empty() {
        return confirmed_for_brokers(
            &absent,
            "isn't connected to the controllers",
            "aren't connected to the controllers",
        );
    }
    if !all_fetch(view) || !all_modes_known(view) {
        CauseStatus::Possible
    } else if view.log().is_ok() {
        CauseStatus::RuledOut("every broker is registered or fetches the metadata log")
    } else {
        CauseStatus::RuledOut("every broker fetches the metadata log")
    }
}

/// The controllers refuse a broker whose `inter.broker.protocol.version` differs from their `metadata.version`.
pub(crate) fn protocol_versions(view: &ClusterView<'_>, _: Subject) -> CauseStatus {
    let unregistered_brokers = unregistered(view);
    let level = releases::metadata_version(view);
    for id in &unregistered_brokers {
        if let Some(proof) = protocol_mismatch(view, *id, level) {
            return confirmed(proof, vec![Subject::Broker(*id)]);
        }
    }
    if all_registered(view) {
        return CauseStatus::RuledOut("every broker is registered");
    }
    let were_all_compared = !unregistered_brokers.is_empty()
        && level.is_some()
        && unregistered_brokers
            .iter()
            .all(|id| signals::protocol_version(view, *id).is_some());
    if were_all_compared && all_modes_known(view) {
        return CauseStatus::RuledOut("inter.broker.protocol.version of every broker matches metadata.version");
    }
    refused_registrations(view)
}

/// The proof that the broker's protocol differs from this level of `metadata.version`. `None` if they are equal, or if
/// either is unknown.
fn protocol_mismatch(view: &ClusterView<'_>, id: NodeId, level: Option<i16>) -> Option<String> {
    let (version, broker_level) = signals::protocol_version(view, id)?;
    let level = level?;
    if level == broker_level {
        return None;
    }
    let name = level_name(level);
    Some(format!(
        "inter.broker.protocol.version of broker {id} is {version}, but metadata.version is {name}"
    ))
}

/// Without the metadata log, too few registrations show that the controllers refuse a broker.
fn refused_registrations(view: &ClusterView<'_>) -> CauseStatus {
    let state = MIGRATION_STATE.read(view, Subject::Quorum).map(|state| state.value);
    // A quorum in state NONE refuses every broker. A broker that doesn't fetch hasn't tried to register.
    if let Some((registered, flagged)) = registration_counts(view)
        && view.log().is_err()
        && registered < flagged
        && all_fetch(view)
        && state.is_ok_and(|state| state >= ZkMigrationState::PreMigration)
    {
        let proof = format!("only {registered} of {flagged} brokers in migration mode could register");
        return confirmed(proof, Vec::new());
    }
    CauseStatus::Possible
}

pub(crate) fn brokers_registered(view: &ClusterView<'_>, _: Subject) -> CauseStatus {
    let observers = unregistered(view)
        .into_iter()
        .filter(|id| broker_role(view, *id) > Some(QuorumRole::Absent));
    if let Ok(log) = view.log() {
        // A broker that went back from KRaft keeps its registration as a KRaft broker until it registers again.
        let (outdated, missing): (Vec<NodeId>, Vec<NodeId>) = observers.partition(|id| log.broker(*id).is_some());
        if !missing.is_empty() {
            return confirmed_for_brokers(&missing, "isn't registered", "aren't registered");
        }
        if !outdated.is_empty() {
            return confirmed_for_brokers(
                &outdated,
                "is still registered as a KRaft broker",
                "are still registered as KRaft brokers",
            );
        }
    }
    if all_registered(view) {
        CauseStatus::RuledOut("every broker is registered")
    } else {
        CauseStatus::Possible
    }
}

/// The driver waits for every broker that has replicas, even if that broker has left the cluster.
pub(crate) fn assigned_registered(view: &ClusterView<'_>, _: Subject) -> CauseStatus {
    let unknown_brokers = brokers(view, |mode| mode.is_none());
    // Without permission, or in KRaft mode before the metadata migration, a broker shows no topics.
    let assigned = topics::assigned(view).filter(|assigned| !assigned.is_empty());
    let Some(assignments) = assigned else {
        return expected_registered(view, unknown_brokers);
    };
    // Other conditions cover brokers that respond.
    let missing: Vec<NodeId> = assignments
        .keys()
        .copied()
        .filter(|id| !is_responding(view, *id) && !is_registered(view, *id))
        .collect();
    if missing.is_empty() {
        return CauseStatus::RuledOut("every broker with replicas responds or is registered");
    }
    // A topic shows why Kafka waits for a broker that is no longer in the cluster.
    let example = missing
        .iter()
        .find(|id| !view.known_brokers.contains(id))
        .and_then(|id| Some((id, assignments.get(id)?.first()?)));
    match (confirmed_not_responding(&missing), example) {
        (CauseStatus::Confirmed(proof, subjects), Some((id, topic))) => {
            confirmed(format!("{proof}, and broker {id} has replicas of {topic}"), subjects)
        }
        (status, _) => status,
    }
}

/// Replaces [`assigned_registered`] if the replicas are unknown. Only `--expect-brokers` can then rule out that a
/// broker is missing. `unknown_brokers` are the brokers whose mode is unknown.
fn expected_registered(view: &ClusterView<'_>, unknown_brokers: Vec<NodeId>) -> CauseStatus {
    let missing: Vec<NodeId> = unknown_brokers
        .into_iter()
        .filter(|id| !is_registered(view, *id))
        .collect();
    if !missing.is_empty() {
        confirmed_not_responding(&missing)
    } else if view.declared.brokers.is_some() {
        CauseStatus::RuledOut("every expected broker responds or is registered")
    } else {
        CauseStatus::Possible
    }
}

fn is_responding(view: &ClusterView<'_>, id: NodeId) -> bool {
    BROKER_MODE.read(view, Subject::Broker(id)).is_ok()
}

fn confirmed_not_responding(ids: &[NodeId]) -> CauseStatus {
    confirmed_for_brokers(ids, "is not responding", "are not responding")
}

/// The combined state of the conditions that the driver checks before a given one.
#[derive(Clone, Copy, PartialEq, Eq)]
enum EarlierConditions {
    AllMet,
    /// No condition is known to be unmet, but at least one is unknown.
    Unknown,
    Unmet,
}

fn conditions_before(id: &str, view: &ClusterView<'_>, subject: Subject) -> EarlierConditions {
    let earlier_causes = METADATA_MIGRATION_BLOCKERS
        .iter()
        .take_while(|cause| cause.driver_condition.is_none_or(|clause| clause.remedy.id != id));
    let mut conditions = EarlierConditions::AllMet;
    for cause in earlier_causes {
        match (cause.assess)(view, subject) {
            CauseStatus::Confirmed(..) => return EarlierConditions::Unmet,
            CauseStatus::Possible => conditions = EarlierConditions::Unknown,
            CauseStatus::RuledOut(_) => {}
        }
    }
    conditions
}

/// Assesses a cause that only applies once all brokers are registered. Without the metadata log, the number of
/// registrations is the only evidence.
fn only_if_registered(view: &ClusterView<'_>) -> CauseStatus {
    match registration_counts(view) {
        Some((registered, flagged)) if registered < flagged => CauseStatus::RuledOut("a broker isn't registered"),
        _ => CauseStatus::Possible,
    }
}

/// Assesses whether the metadata migration is still running. From 3.6-IV1 on, an open transaction shows that.
pub(crate) fn copy_ends(view: &ClusterView<'_>, _: Subject) -> CauseStatus {
    let Ok(log) = view.log() else {
        return only_if_registered(view);
    };
    if let Some(begin) = log.records.transaction {
        let count = log.records.high_watermark.saturating_sub(begin);
        return confirmed(
            format!("the metadata migration is still running ({count} records so far)"),
            Vec::new(),
        );
    }
    if releases::metadata_version(view).is_some_and(|level| level >= TRANSACTIONS) {
        return CauseStatus::RuledOut("no transaction is open in the metadata log");
    }
    if signals::unchanged_for(view).is_some_and(|elapsed_ms| elapsed_ms > BACK_OFF_MAX_MS) {
        return CauseStatus::RuledOut("the metadata log has not changed for a minute");
    }
    only_if_registered(view)
}

/// Without access to ZooKeeper, a driver that is stuck proves that the login is missing.
pub(crate) fn zookeeper_login(view: &ClusterView<'_>, subject: Subject) -> CauseStatus {
    match CONTROLLERS_USE_ZOOKEEPER.read(view, Subject::Quorum) {
        Ok(in_use) if in_use.value => CauseStatus::RuledOut("the controllers have created /migration in ZooKeeper"),
        Ok(_) => confirmed("the controllers can't write to ZooKeeper", Vec::new()),
        Err(_) if !requires_login(view) => CauseStatus::RuledOut("no broker reports zookeeper.set.acl=true"),
        Err(_) => match stalled(ZOOKEEPER_LOGIN, view, subject) {
            CauseStatus::Confirmed(..) => confirmed(
                "the controllers need the brokers' login for ZooKeeper (zookeeper.set.acl=true)",
                Vec::new(),
            ),
            status => status,
        },
    }
}

/// Assesses whether the driver only waits for its next poll, which can take [`BACK_OFF_MAX_MS`].
pub(crate) fn driver_polls(view: &ClusterView<'_>, subject: Subject) -> CauseStatus {
    let Some(elapsed_ms) = signals::since_last_registration(view) else {
        return only_if_registered(view);
    };
    if elapsed_ms > BACK_OFF_MAX_MS {
        return CauseStatus::RuledOut("the metadata log has not changed for a minute");
    }
    match conditions_before("driver-polls", view, subject) {
        EarlierConditions::AllMet => {
            let elapsed = elapsed_ms.max(0) / 1000;
            confirmed(
                format!("Kafka checks the brokers only once a minute (last change: {elapsed} s ago)"),
                Vec::new(),
            )
        }
        EarlierConditions::Unknown => CauseStatus::Possible,
        EarlierConditions::Unmet => CauseStatus::RuledOut("another condition isn't met"),
    }
}

pub(crate) fn driver_stalled(view: &ClusterView<'_>, subject: Subject) -> CauseStatus {
    stalled(DRIVER_STALLED, view, subject)
}

/// Whether the driver does nothing, although every condition before this one is met.
fn stalled(id: &str, view: &ClusterView<'_>, subject: Subject) -> CauseStatus {
    let earlier = conditions_before(id, view, subject);
    let Some(elapsed_ms) = signals::since_last_registration(view) else {
        return only_if_registered(view);
    };
    match earlier {
        EarlierConditions::Unmet => CauseStatus::RuledOut("another condition isn't met"),
        EarlierConditions::AllMet if elapsed_ms > BACK_OFF_MAX_MS => confirmed(
            format!("Kafka's migration driver has been stuck for {} s", elapsed_ms / 1000),
            Vec::new(),
        ),
        EarlierConditions::AllMet | EarlierConditions::Unknown => CauseStatus::Possible,
    }
}
