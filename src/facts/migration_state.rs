//! Determines Kafka's `ZkMigrationState` from the metadata log, controller gauges, or migration flags and brokers.
//! Gauges are read before the log, so a gauge can be behind the log. A gauge ahead of the log is a contradiction.

use crate::facts::leader::Leader;
use crate::facts::mode::{ZK_MIGRATION_READY, flag, has_stopped_in_kraft, is_registered_in};
use crate::facts::node::KnownMode;
use crate::facts::subject::Subject;
use crate::facts::truth::Truth;
use crate::facts::unlisted::rule_out_unlisted_brokers;
use crate::facts::values::{BrokerMode, ZkMigrationState};
use crate::facts::view::ClusterView;
use crate::facts::{
    Measurement, Signal, SignalResult, Unavailable, api_versions_evidence, brokers, cluster, derived_evidence,
    generation, measured, migration_state, signal, unavailable, unknown,
};
use crate::probe::snapshot::log::{MIGRATION, NONE, POST_MIGRATION, PRE_MIGRATION};
use crate::probe::snapshot::{ApiVersions, Error, ErrorKind, Gauge, Generation, Node, NodeId};

/// The quoted message is from `KRaftMigrationDriver.java`.
const ONLY_IN_LOG_FILE: &str = "Kafka before 3.5 reports this only in the leader's log file \
    (Completed migration of metadata from Zookeeper to KRaft)";

pub(crate) fn migration_state(view: &ClusterView<'_>) -> SignalResult<ZkMigrationState> {
    view.once
        .migration_state
        .get_or_init(|| read_migration_state(view))
        .clone()
}

fn read_migration_state(view: &ClusterView<'_>) -> SignalResult<ZkMigrationState> {
    let leader = view.live_leader()?;
    let log_state = match generation(leader.node) {
        Some(Generation::KraftOnly) => return kafka_4(view, leader.node),
        Some(Generation::BeforeMigrationFlag) => return before_3_5(view, leader),
        Some(Generation::Migrating) => logged_state(view),
        // The meaning of the logged states depends on the release.
        None => unknown(ErrorKind::NotAsked, "the Kafka version of the leader is unknown", None),
    };
    match (log_state, quorum_gauge(view, leader)) {
        // Neither the log nor inference can resolve contradicting gauges.
        (_, Err(failure)) if failure.error.kind == ErrorKind::Ambiguous => Err(failure),
        (Ok(log_state), Ok(gauge)) if !may_be_behind(gauge.value, log_state.value) => {
            let gauge = state_name(gauge.value);
            let log_state = state_name(log_state.value);
            let message =
                format!("the metadata log reports {log_state}, but a controller's metrics reported {gauge} earlier");
            unknown(ErrorKind::Ambiguous, message, None)
        }
        (Ok(state), _) | (Err(_), Ok(state)) => named(view, state),
        (Err(log), Err(gauge)) => {
            let failure = both_sources_failed(*gauge, &log.error);
            infer_state(view, leader.node, &failure.error).ok_or(failure)
        }
    }
}

/// Whether somebody could be migrating the cluster. While no controller leads, only the migration flag and brokers that
/// use ZooKeeper reveal it.
pub(crate) fn may_be_migrating(view: &ClusterView<'_>) -> bool {
    match migration_state(view) {
        Ok(state) => state.value < ZkMigrationState::PostMigration,
        Err(failure) if failure.error.kind.is_access_denied() => true,
        Err(_) if view.live_leader().is_ok() && !view.is_leader_hidden() => !is_registered_in_kraft(view),
        Err(_) => {
            let has_flag = |node: &Node| node.versions().is_some_and(ApiVersions::has_migration_flag);
            view.probe.nodes.iter().any(has_flag)
                || brokers::any_on_zookeeper(view).is_ok_and(|observed| observed.value)
                || any_gauge(view, &[PRE_MIGRATION, MIGRATION]).is_ok_and(|observed| observed.value)
        }
    }
}

/// Whether the controllers are known to have the metadata.
pub(crate) fn is_migrated(view: &ClusterView<'_>) -> Truth {
    MIGRATION_STATE
        .at_least(ZkMigrationState::Migration)
        .truth(view, Subject::Quorum)
}

/// Whether the controllers have finalized the migration, or never had one. The second case says nothing about a broker
/// that is down, which may return with ZooKeeper.
pub(crate) fn quorum_has_left_zookeeper(view: &ClusterView<'_>) -> SignalResult<bool> {
    let is_final = MIGRATION_STATE.at_least(ZkMigrationState::PostMigration);
    match is_final.holds(view, Subject::Quorum) {
        Err(failure) if failure.error.kind == ErrorKind::NotAsked && is_registered_in_kraft(view) => {
            measured(true, failure.evidence)
        }
        result => result,
    }
}

pub fn state_is_exact(view: &ClusterView<'_>) -> bool {
    migration_state(view).is_ok_and(|state| state.upper.is_none())
}

fn logged_state(view: &ClusterView<'_>) -> SignalResult<i8> {
    view.log()?.state()
}

/// A log never goes back, so the most advanced caught-up voter shows the committed state.
fn quorum_gauge(view: &ClusterView<'_>, leader: &Leader<'_>) -> SignalResult<i8> {
    let failure = match view.gauges.state(leader.id()) {
        Err(failure) => failure,
        gauge => return gauge,
    };
    let voters = leader
        .quorum_info
        .voters
        .iter()
        .filter(|voter| leader.is_caught_up(voter.id));
    let gauges: Vec<Measurement<i8>> = voters.filter_map(|voter| view.gauges.state(voter.id).ok()).collect();
    let none_count = gauges.iter().filter(|gauge| gauge.value == NONE).count();
    if none_count > 0 && none_count < gauges.len() {
        let message = "the controllers report contradictory migration states in their metrics";
        return unknown(ErrorKind::Ambiguous, message, None);
    }
    gauges.into_iter().max_by_key(|gauge| place(gauge.value)).ok_or(failure)
}

/// Position in the order of the migration. NONE isn't part of it.
fn place(state: i8) -> Option<usize> {
    [PRE_MIGRATION, MIGRATION, POST_MIGRATION]
        .iter()
        .position(|other| *other == state)
}

fn may_be_behind(gauge: i8, log: i8) -> bool {
    match (place(gauge), place(log)) {
        (Some(gauge), Some(log)) => gauge <= log,
        (gauge, log) => gauge == log,
    }
}

/// Kafka 3.4 has no gauge and writes its only state record when the metadata migration starts.
fn before_3_5(view: &ClusterView<'_>, leader: &Leader<'_>) -> SignalResult<ZkMigrationState> {
    if let Ok(log_state) = logged_state(view)
        && log_state.value == MIGRATION
    {
        let upper = Some((
            ZkMigrationState::PostMigration,
            Error::new(ErrorKind::NotListed, ONLY_IN_LOG_FILE),
        ));
        return Ok(Measurement {
            upper,
            ..Measurement::new(ZkMigrationState::PreMigration, log_state.evidence)
        });
    }
    let (kind, evidence) = match view.gauges.state(leader.id()) {
        Err(failure) => (failure.error.kind, failure.evidence),
        Ok(_) => (ErrorKind::NotListed, None),
    };
    let error = Error::new(kind, ONLY_IN_LOG_FILE);
    infer_state(view, leader.node, &error).map_or_else(|| unavailable(error, evidence), Ok)
}

/// Without a metrics endpoint, a denied permission to read the log is the main cause.
fn both_sources_failed(gauge: Unavailable, log: &Error) -> Box<Unavailable> {
    let Unavailable { error, evidence } = gauge;
    let error = match log.kind {
        // The log wasn't requested or isn't supported, so only the gauge's error matters.
        ErrorKind::NotAsked | ErrorKind::NotListed => error,
        kind if kind.is_lost() && !error.kind.is_lost() => Error::new(
            kind,
            format!(
                "the metadata log can't be read ({}), and {}",
                log.message, error.message
            ),
        ),
        ErrorKind::Denied if error.kind == ErrorKind::NoAddress => {
            Error::new(log.kind, format!("{}, and {}", log.message, error.message))
        }
        _ => {
            let message = format!(
                "{}, and the metadata log can't be read ({})",
                error.message, log.message
            );
            Error::new(error.kind, message)
        }
    };
    Box::new(Unavailable { error, evidence })
}

/// A ZooKeeper broker next to a Kafka 4 leader belongs to a split cluster, so the state stays unknown.
fn kafka_4(view: &ClusterView<'_>, leader: &Node) -> SignalResult<ZkMigrationState> {
    let evidence = api_versions_evidence(leader, "ApiKeys");
    if holds_for_all_brokers(view, |id| runs_kraft(view, id) || has_stopped_in_kraft(view, id)) {
        return measured(ZkMigrationState::Kafka4, evidence);
    }
    unknown(
        ErrorKind::NotAsked,
        "the leader runs Kafka 4, but not every broker is known to run KRaft",
        evidence,
    )
}

/// Infers bounds of the state without a gauge. The lower bound is never later than MIGRATION.
///
/// - A live leader with the migration flag isn't in NONE, because it would have failed when elected.
/// - A registered KRaft broker rules out PRE_MIGRATION, which rejects KRaft brokers.
/// - NONE is harmless if all brokers run KRaft.
fn infer_state(view: &ClusterView<'_>, leader: &Node, error: &Error) -> Option<Measurement<ZkMigrationState>> {
    let flag = flag(leader).ok().map(|flag| flag.value);
    let is_registered = flag.is_some() && cluster::has_registered_broker(view).is_proven();
    let (upper, facts) = match (flag, is_registered) {
        (Some(true), true) => (
            ZkMigrationState::PostMigration,
            "a registered KRaft broker and the leader's migration flag",
        ),
        (Some(true), false) => (ZkMigrationState::PostMigration, "the leader's migration flag"),
        _ if !all_on_kraft(view) => return None,
        (_, true) => (
            ZkMigrationState::BornInKraft,
            "a registered KRaft broker and no broker on ZooKeeper",
        ),
        (_, false) => (
            ZkMigrationState::BornInKraft,
            "brokers on KRaft and no broker on ZooKeeper",
        ),
    };
    let lower = if is_registered {
        ZkMigrationState::Migration
    } else {
        ZkMigrationState::PreMigration
    };
    Some(Measurement {
        upper: Some((upper, error.clone())),
        ..Measurement::new(lower, derived_evidence(leader, facts))
    })
}

/// Whether all brokers run KRaft. False if any known broker or unidentified address could use ZooKeeper.
fn all_on_kraft(view: &ClusterView<'_>) -> bool {
    holds_for_all_brokers(view, |id| runs_kraft(view, id))
}

fn runs_kraft(view: &ClusterView<'_>, id: NodeId) -> bool {
    matches!(
        view.mode(id),
        KnownMode::Reported(BrokerMode::Kraft) | KnownMode::OnlyKraft
    )
}

fn holds_for_all_brokers(view: &ClusterView<'_>, fact: impl Fn(NodeId) -> bool) -> bool {
    !view.expected_brokers.is_empty()
        && view.known_brokers.iter().copied().all(fact)
        && view.unidentified_silent_brokers().next().is_none()
}

pub(crate) fn migrating_brokers(view: &ClusterView<'_>) -> SignalResult<u64> {
    let leader = view.live_leader()?;
    let is_kafka_4 = generation(leader.node) == Some(Generation::KraftOnly);
    match (view.log(), view.leader_gauge(Gauge::MigratingZkBrokerCount)) {
        // A later release can write records that this version can't read.
        (Err(log), _)
            if is_kafka_4 && (log.error.kind == ErrorKind::NotAsked || log.error.kind == ErrorKind::Malformed) =>
        {
            measured(0, derived_evidence(leader.node, "the leader's version, Kafka 4"))
        }
        (Ok(log), _) => Ok(log.migrating_brokers(|id| view.retired_brokers.contains(&id))),
        (Err(_), Ok(count)) => Ok(count),
        (Err(log), Err(gauge)) => Err(both_sources_failed(*gauge, &log.error)),
    }
}

/// Discovery misses dead and unreachable brokers. Only the registration count proves that none of them is on ZooKeeper.
pub const ALL_BROKERS_KNOWN: Signal<bool> = signal("complete list of brokers", |view, _| {
    if view.declared.brokers.is_some() {
        return measured(true, None);
    }
    match migrating_brokers(view) {
        Ok(count) if count.value == 0 && view.log().is_err() => {
            rule_out_unlisted_brokers(view)?;
            measured(true, count.evidence)
        }
        Ok(count) => measured(count.value == 0, count.evidence),
        Err(mut failure) => {
            failure.error.message = format!(
                "--expect-brokers isn't set, and stopped brokers can't be discovered ({})",
                failure.error.message
            )
            .into();
            Err(failure)
        }
    }
});

/// PRE_MIGRATION or MIGRATION on any 3.x controller, or in the metadata log of a 3.x leader.
pub const UNFINISHED_MIGRATION_OBSERVED: Signal<bool> =
    signal("unfinished migration on a 3.x controller", |view, _| {
        let observed = observed_anywhere(view, &[PRE_MIGRATION, MIGRATION]);
        // The election of a controller with Kafka 4 ends every migration.
        let is_over = view
            .live_leader()
            .is_ok_and(|leader| generation(leader.node) == Some(Generation::KraftOnly));
        if observed.is_err() && is_over {
            measured(false, None)
        } else {
            observed
        }
    });

/// Whether a gauge or the metadata log reports MIGRATION. This doesn't depend on the modes of the brokers.
pub const IN_DUAL_WRITE: Signal<bool> = signal("MIGRATION on a 3.x controller", |view, _| {
    observed_anywhere(view, &[MIGRATION])
});

/// Whether a gauge or the metadata log reports POST_MIGRATION. The gauge of a controller that doesn't lead is enough.
pub const POST_MIGRATION_OBSERVED: Signal<bool> = signal("POST_MIGRATION on a controller", |view, _| {
    observed_anywhere(view, &[POST_MIGRATION])
});

fn observed_anywhere(view: &ClusterView<'_>, states: &[i8]) -> SignalResult<bool> {
    let is_migrating_release = view
        .live_leader()
        .is_ok_and(|leader| generation(leader.node) == Some(Generation::Migrating));
    match (any_gauge(view, states), logged_state(view)) {
        (Ok(gauge), _) if gauge.value => Ok(gauge),
        (_, Ok(log_state)) if is_migrating_release => measured(states.contains(&log_state.value), log_state.evidence),
        (gauge, _) => gauge,
    }
}

fn any_gauge(view: &ClusterView<'_>, states: &[i8]) -> SignalResult<bool> {
    let mut result = unknown(
        ErrorKind::NoAddress,
        "no metrics endpoint of a controller is known (--metrics)",
        None,
    );
    for id in view.known_controllers.iter().filter(|id| view.gauges.has_scrape(**id)) {
        match view.gauges.state(*id) {
            Ok(gauge) if states.contains(&gauge.value) => return measured(true, gauge.evidence),
            Ok(gauge) => result = measured(false, gauge.evidence),
            Err(failure) if result.is_err() => result = Err(failure),
            Err(_) => {}
        }
    }
    result
}

/// Controllers whose gauges contradict the metadata log or the leader, with a description.
pub fn differing_gauges(view: &ClusterView<'_>) -> Vec<(NodeId, String)> {
    let Ok(leader) = view.live_leader() else {
        return Vec::new();
    };
    let log = if generation(leader.node) == Some(Generation::Migrating) {
        view.log().ok()
    } else {
        None
    };
    let log_state = log.as_ref().and_then(|log| log.state().ok());
    let (expected, source) = match (log_state, view.gauges.state(leader.id())) {
        (Some(log_state), _) => (log_state.value, "in the metadata log"),
        (None, Ok(gauge)) => (gauge.value, "on the leader"),
        (None, Err(_)) => return Vec::new(),
    };
    let mut differences = Vec::new();
    for id in &view.known_controllers {
        if let Ok(gauge) = view.gauges.state(*id)
            && gauge.value != expected
        {
            let state = state_name(gauge.value);
            let expected = state_name(expected);
            let message = format!("ZkMigrationState is {state}, but {expected} {source}");
            differences.push((*id, message));
        }
    }
    if let (Some(log), Ok(gauge)) = (log, view.leader_gauge(Gauge::MigratingZkBrokerCount)) {
        let count = gauge.value;
        let log_count = log.migrating_brokers(|_| false).value;
        if count != log_count {
            let message = format!("MigratingZkBrokerCount is {count}, but {log_count} in the metadata log");
            differences.push((leader.id(), message));
        }
    }
    differences
}

fn state_name(state: i8) -> &'static str {
    match state {
        MIGRATION => "MIGRATION",
        PRE_MIGRATION => "PRE_MIGRATION",
        POST_MIGRATION => "POST_MIGRATION",
        _ => "NONE",
    }
}

fn named(view: &ClusterView<'_>, state: Measurement<i8>) -> SignalResult<ZkMigrationState> {
    let name = match state.value {
        MIGRATION => ZkMigrationState::Migration,
        PRE_MIGRATION => ZkMigrationState::PreMigration,
        POST_MIGRATION => ZkMigrationState::PostMigration,
        _ if brokers::any_on_zookeeper(view).is_ok_and(|observed| observed.value) => ZkMigrationState::None,
        _ if all_on_kraft(view) => ZkMigrationState::BornInKraft,
        _ => {
            let message = "the controllers report NONE, and the mode of the brokers is unknown";
            return unknown(ErrorKind::NotAsked, message, state.evidence);
        }
    };
    measured(name, state.evidence)
}

/// A quorum that never had the migration flag accepts only KRaft brokers, so brokers that are down probably run KRaft,
/// too. It proves nothing, because a broker keeps its registration if it goes back to ZooKeeper.
fn is_registered_in_kraft(view: &ClusterView<'_>) -> bool {
    let is_registered = |id: &NodeId| is_registered_in(view, *id, BrokerMode::Kraft).is_proven();
    logged_state(view).is_ok_and(|state| state.value == NONE)
        && !view.known_brokers.is_empty()
        && view.known_brokers.iter().all(is_registered)
        && view.unidentified_silent_brokers().next().is_none()
}

/// Read from the metadata log, or else from the gauge of the live leader or a caught-up voter. Without either, the
/// state is inferred from migration flags and brokers.
pub const MIGRATION_STATE: Signal<ZkMigrationState> =
    signal("ZkMigrationState", |view, _| migration_state::migration_state(view));

/// Registered ZooKeeper brokers, including dead ones. The `MigratingZkBrokerCount` gauge exists since Kafka 3.6.
pub const MIGRATING_BROKERS: Signal<u64> = signal("MigratingZkBrokerCount", |view, _| {
    migration_state::migrating_brokers(view)
});

/// Whether it is too late to wait, because any election can finalize the migration. It can also be finalized although all
/// controllers have got their flag back.
pub(crate) fn has_finalization_begun(view: &ClusterView<'_>) -> bool {
    let lacks_flag = |id: &NodeId| ZK_MIGRATION_READY.truth(view, Subject::Controller(*id)).is_ruled_out();
    let is_finalized = MIGRATION_STATE.at_least(ZkMigrationState::PostMigration);
    view.known_controllers.iter().any(lacks_flag) || is_finalized.truth(view, Subject::Quorum).is_proven()
}
