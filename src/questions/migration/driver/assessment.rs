//! Assesses each condition of Kafka's migration driver.

use crate::facts::migration_state::{MIGRATING_BROKERS, MIGRATION_STATE};
use crate::facts::mode::{BROKER_MODE, ZK_MIGRATION_READY, is_registered_in, uses_plain_zookeeper};
use crate::facts::releases;
use crate::facts::subject::Subject;
use crate::facts::values::{BrokerMode, QuorumRole, ZkMigrationState};
use crate::facts::view::ClusterView;
use crate::facts::zookeeper::CONTROLLERS_USE_ZOOKEEPER;
use crate::framework::cause::{CauseStatus, Proof};
use crate::kafka::releases::metadata_version::level_name;
use crate::probe::snapshot::NodeId;
use crate::questions::migration::driver::{DRIVER_STALLED, METADATA_MIGRATION_BLOCKERS, ZOOKEEPER_LOGIN, signals};
use crate::rules::brokers::registration::{all_modes_known, brokers, brokers_that};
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

/// The leader must know that every voter is ready. Before 3.7, it learns this from its own connections.
/// Since 3.7, it checks registrations, but only with `controller.quorum.voters` (observed on 3.9.1).
pub(crate) fn controllers_ready(view: &ClusterView<'_>, _: Subject) -> CauseStatus {
    let Ok(leader) = view.live_leader() else {
        return CauseStatus::Possible;
    };
    let flag = |id: NodeId| {
        ZK_MIGRATION_READY
            .read(view, Subject::Controller(id))
            .ok()
            .map(|flag| flag.value)
    };
    let confirm =
        |id: NodeId, problem: &str| confirmed(format!("controller {id} {problem}"), vec![Subject::Controller(id)]);
    if flag(leader.id()) == Some(false) {
        return confirm(leader.id(), "leads without the migration flag");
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
    if let Some(id) = voters.iter().find(|id| flag(**id) == Some(false)) {
        return confirm(*id, "doesn't have the migration flag");
    }
    let log = view.log().ok().filter(|_| checks_registrations);
    for id in voters {
        match log.as_ref().map(|log| log.controller(*id)) {
            Some(Some(registration)) if !registration.zk_migration_ready => {
                return confirm(*id, "is registered without the migration flag");
            }
            Some(None) if level.is_some() && has_configured_voters == Some(true) => {
                return confirm(*id, "isn't registered");
            }
            _ => {}
        }
        if matches!(minor, Some(5 | 6)) && !is_caught_up(view, *id).is_proven() {
            return confirm(*id, "doesn't fetch from the leader");
        }
    }
    if voters.iter().all(|id| flag(*id) == Some(true)) {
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
    match MIGRATING_BROKERS.read(view, Subject::Quorum) {
        Ok(count) if count.value > 0 => return CauseStatus::RuledOut("a broker is registered"),
        _ => {}
    }
    let maybe_migrating = brokers(view, |mode| mode != Some(BrokerMode::Zookeeper));
    let has_brokers = !view.known_brokers.is_empty();
    // Later conditions cover the brokers that are already in migration mode.
    if has_brokers && maybe_migrating.is_empty() && brokers_behind(view).len() == view.known_brokers.len() {
        return confirmed("no broker is in migration mode yet", Vec::new());
    }
    CauseStatus::Possible
}

fn brokers_behind(view: &ClusterView<'_>) -> Vec<NodeId> {
    view.known_brokers
        .iter()
        .copied()
        .filter(|id| uses_plain_zookeeper(view, *id).is_proven())
        .collect()
}

pub(crate) fn brokers_flagged(view: &ClusterView<'_>, _: Subject) -> CauseStatus {
    let without_flag = brokers_behind(view);
    let is_uncertain = |mode: Option<BrokerMode>| mode.is_none_or(|mode| mode == BrokerMode::Zookeeper);
    // A registered broker has the migration flag, even if it doesn't report it.
    let uncertain_count = brokers(view, is_uncertain)
        .into_iter()
        .filter(|id| !is_registered(view, *id))
        .count();
    match (without_flag.is_empty(), uncertain_count) {
        (false, _) => confirmed_for_brokers(
            &without_flag,
            "isn't in migration mode yet",
            "aren't in migration mode yet",
        ),
        (true, 0) => CauseStatus::RuledOut("every known broker is in migration mode"),
        (true, _) => CauseStatus::Possible,
    }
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
    match (all_fetch(view), all_modes_known(view)) {
        (true, true) if view.log().is_ok() => {
            CauseStatus::RuledOut("every broker is registered or fetches the metadata log")
        }
        (true, true) => CauseStatus::RuledOut("every broker fetches the metadata log"),
        _ => CauseStatus::Possible,
    }
}

pub(crate) fn protocol_versions(view: &ClusterView<'_>, _: Subject) -> CauseStatus {
    let unregistered_brokers = unregistered(view);
    let level = releases::metadata_version(view);
    let find_mismatch = |id: &NodeId| {
        let (version, broker_level) = signals::protocol_version(view, *id)?;
        let level = level.filter(|level| *level != broker_level)?;
        let name = level_name(level);
        Some(format!(
            "inter.broker.protocol.version of broker {id} is {version}, but metadata.version is {name}"
        ))
    };
    if let Some((proof, id)) = unregistered_brokers
        .iter()
        .find_map(|id| find_mismatch(id).zip(Some(*id)))
    {
        return confirmed(proof, vec![Subject::Broker(id)]);
    }
    if all_registered(view) {
        return CauseStatus::RuledOut("every broker is registered");
    }
    let is_comparable = |id: &NodeId| level.is_some() && signals::protocol_version(view, *id).is_some();
    if !unregistered_brokers.is_empty() && unregistered_brokers.iter().all(is_comparable) && all_modes_known(view) {
        return CauseStatus::RuledOut("inter.broker.protocol.version of every broker matches metadata.version");
    }
    // A quorum in state NONE refuses every broker. A broker that doesn't fetch hasn't tried to register.
    let state = MIGRATION_STATE.read(view, Subject::Quorum).map(|state| state.value);
    match registration_counts(view).filter(|_| view.log().is_err()) {
        Some((registered, flagged))
            if registered < flagged
                && all_fetch(view)
                && state.is_ok_and(|state| state >= ZkMigrationState::PreMigration) =>
        {
            let proof = format!("only {registered} of {flagged} brokers in migration mode could register");
            confirmed(proof, Vec::new())
        }
        _ => CauseStatus::Possible,
    }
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
            let (singular, plural) = (
                "is still registered as a KRaft broker",
                "are still registered as KRaft brokers",
            );
            return confirmed_for_brokers(&outdated, singular, plural);
        }
    }
    if all_registered(view) {
        CauseStatus::RuledOut("every broker is registered")
    } else {
        CauseStatus::Possible
    }
}

pub(crate) fn assigned_registered(view: &ClusterView<'_>, _: Subject) -> CauseStatus {
    let unknown_brokers = brokers(view, |mode| mode.is_none());
    let is_responding = |id: &NodeId| BROKER_MODE.read(view, Subject::Broker(*id)).is_ok();
    // Without permission, or in KRaft mode before the metadata migration, a broker shows no topics.
    let assigned = topics::assigned(view).filter(|assigned| !assigned.is_empty());
    let Some(assignments) = assigned else {
        let missing: Vec<NodeId> = unknown_brokers
            .into_iter()
            .filter(|id| !is_registered(view, *id))
            .collect();
        return match (missing.is_empty(), &view.declared.brokers) {
            (false, _) => confirmed_not_responding(&missing),
            (true, Some(_)) => CauseStatus::RuledOut("every expected broker responds or is registered"),
            (true, None) => CauseStatus::Possible,
        };
    };
    // Other conditions cover brokers that respond.
    let missing: Vec<NodeId> = assignments
        .keys()
        .copied()
        .filter(|id| !is_responding(id) && !is_registered(view, *id))
        .collect();
    if missing.is_empty() {
        return CauseStatus::RuledOut("every broker with replicas responds or is registered");
    }
    // A topic shows why Kafka waits for a broker that is no longer in the cluster.
    let is_unlisted = |id: &&NodeId| !view.known_brokers.contains(id);
    let unlisted = missing
        .iter()
        .find(is_unlisted)
        .and_then(|id| Some((id, assignments.get(id)?.first()?)));
    match (confirmed_not_responding(&missing), unlisted) {
        (CauseStatus::Confirmed(proof, subjects), Some((id, topic))) => {
            confirmed(format!("{proof}, and broker {id} has replicas of {topic}"), subjects)
        }
        (status, _) => status,
    }
}

fn confirmed_not_responding(ids: &[NodeId]) -> CauseStatus {
    confirmed_for_brokers(ids, "is not responding", "are not responding")
}

/// `None` if an earlier condition isn't met, `Some(false)` if one is unknown.
fn all_met_before(id: &str, view: &ClusterView<'_>, subject: Subject) -> Option<bool> {
    let earlier_causes = METADATA_MIGRATION_BLOCKERS
        .iter()
        .take_while(|cause| cause.driver_condition.is_none_or(|clause| clause.remedy.id != id));
    let mut all_met = true;
    for cause in earlier_causes {
        match (cause.assess)(view, subject) {
            CauseStatus::Confirmed(..) => return None,
            CauseStatus::Possible => all_met = false,
            CauseStatus::RuledOut(_) => {}
        }
    }
    Some(all_met)
}

/// Without the metadata log, the number of registrations is the only evidence.
fn only_if_registered(view: &ClusterView<'_>) -> CauseStatus {
    match registration_counts(view) {
        Some((registered, flagged)) if registered < flagged => CauseStatus::RuledOut("a broker isn't registered"),
        _ => CauseStatus::Possible,
    }
}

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

pub(crate) fn driver_polls(view: &ClusterView<'_>, subject: Subject) -> CauseStatus {
    let Some(elapsed_ms) = signals::since_last_registration(view) else {
        return only_if_registered(view);
    };
    if elapsed_ms > BACK_OFF_MAX_MS {
        return CauseStatus::RuledOut("the metadata log has not changed for a minute");
    }
    match all_met_before("driver-polls", view, subject) {
        Some(true) => {
            let elapsed = elapsed_ms.max(0) / 1000;
            confirmed(
                format!("Kafka checks the brokers only once a minute (last change: {elapsed} s ago)"),
                Vec::new(),
            )
        }
        Some(false) => CauseStatus::Possible,
        None => CauseStatus::RuledOut("another condition isn't met"),
    }
}

pub(crate) fn driver_stalled(view: &ClusterView<'_>, subject: Subject) -> CauseStatus {
    stalled(DRIVER_STALLED, view, subject)
}

/// Whether the driver does nothing, although every condition before this one is met.
fn stalled(id: &str, view: &ClusterView<'_>, subject: Subject) -> CauseStatus {
    match (
        all_met_before(id, view, subject),
        signals::since_last_registration(view),
    ) {
        (None, Some(_)) => CauseStatus::RuledOut("another condition isn't met"),
        (Some(true), Some(elapsed_ms)) if elapsed_ms > BACK_OFF_MAX_MS => confirmed(
            format!("Kafka's migration driver has been stuck for {} s", elapsed_ms / 1000),
            Vec::new(),
        ),
        (_, None) => only_if_registered(view),
        _ => CauseStatus::Possible,
    }
}
