//! Signals from the znodes of the migration.

use crate::facts::evidence::{Evidence, Source};
use crate::facts::leader::is_same;
use crate::facts::migration_state::MIGRATION_STATE;
use crate::facts::subject::Subject;
use crate::facts::values::{ZkMigrationState, ZookeeperIdentity};
use crate::facts::view::{ClusterView, earlier};
use crate::facts::{Known, Measurement, Signal, SignalResult, is_hidden, measured, signal, unavailable, unknown};
use crate::probe::snapshot::{Error, ErrorKind, NodeId, Response, Znodes};
use crate::probe::zookeeper::as_zookeeper_error;

/// `/migration` with an offset means that the controllers of an earlier attempt have migrated the metadata.
pub const MIGRATION_ZNODE_LEFT: Signal<bool> = signal("/migration of an earlier attempt", |view, _| {
    let (znodes, evidence) = znodes(view, "/migration")?;
    // An empty znode blocks the migration, too (KAFKA-19480).
    let is_left = znodes
        .migration
        .is_some_and(|znode| znode.offset.is_none_or(|offset| offset > -1));
    let is_empty = znodes.migration.is_some_and(|znode| znode.offset.is_none());
    let reason = if is_empty {
        "it is empty"
    } else {
        "it is left over from an earlier attempt"
    };
    Ok(Measurement::new(is_left, evidence).with_examples(is_left.then(|| reason.to_owned())))
});

/// Every controller with the migration flag creates `/migration` when it starts, unless it can't write to ZooKeeper.
pub const CONTROLLERS_USE_ZOOKEEPER: Signal<bool> = signal("/migration of the controllers", |view, _| {
    let (znodes, evidence) = znodes(view, "/migration")?;
    measured(znodes.migration.is_some(), evidence)
});

/// Unknown if ZooKeeper hangs or closes the connection, as servers without a majority do. Any other error can have its
/// cause between this host and ZooKeeper, and matters only if ZooKeeper must respond.
pub const ZOOKEEPER_REFUSES: Signal<bool> = signal("refused connection to ZooKeeper", |view, _| {
    match &view.probe.zookeeper.result {
        Err(error) if error.kind == ErrorKind::Refused => {
            Ok(Measurement::new(true, None).with_examples([error.message.to_string()]))
        }
        Err(error) if error.kind == ErrorKind::NoAddress => unavailable(without_address(view, error), None),
        Err(error) if matches!(error.kind, ErrorKind::TimedOut | ErrorKind::Closed) => {
            let message = format!("ZooKeeper doesn't respond ({})", error.message);
            unknown(ErrorKind::ZookeeperFailed, message, None)
        }
        // No node needs ZooKeeper.
        Err(error) if error.kind == ErrorKind::NotAsked || must_respond(view) => unavailable(error.clone(), None),
        _ if let ZookeeperIdentity::WrongAddress(reason) = view.zookeeper_identity() => wrong_address(reason, None),
        _ => measured(false, None),
    }
});

fn wrong_address<T>(reason: &str, evidence: Option<Evidence>) -> Known<T> {
    unknown(ErrorKind::WrongZookeeper, format!("--zookeeper {reason}"), evidence)
}

/// Whether the ZooKeeper of the nodes no longer has their cluster. The example says what ZooKeeper has instead.
pub(crate) const ZOOKEEPER_LOST_CLUSTER: Signal<bool> = signal("ZooKeeper without the cluster", |view, _| {
    match view.zookeeper_identity() {
        ZookeeperIdentity::Lost(reason) => Ok(Measurement::new(true, None).with_examples([reason.clone()])),
        ZookeeperIdentity::Own => measured(false, znodes(view, "/cluster/id")?.1),
        // `zookeeper-runs` reports why.
        _ => unknown(ErrorKind::NotAsked, "the ZooKeeper of this cluster wasn't read", None),
    }
});

/// How many records ZooKeeper may be behind. An idle quorum writes two per second, and ZooKeeper follows at once.
pub(crate) const LAG_MAX: u64 = 10;
/// Growth of the metadata log, in records, that ZooKeeper can't miss. An idle quorum needs 2.5 seconds.
const GROWTH_MIN: i64 = 5;

/// Whether the active controller writes its changes to ZooKeeper. Kafka's metrics don't show this: after a failure of
/// ZooKeeper during an election, `ZkWriteBehindLag` stays 0.
pub const DUAL_WRITE_ACTIVE: Signal<bool> = signal("changes that reach ZooKeeper", |view, _| {
    let (current, evidence) = znodes(view, "/migration")?;
    let leader = view.live_leader()?;
    if MIGRATION_STATE
        .satisfies(view, Subject::Quorum, |state| {
            state.upper_bound() < ZkMigrationState::Migration
        })
        .is_proven()
    {
        return unknown(ErrorKind::NotApplicable, "the metadata has not been migrated", evidence);
    }
    let last_offset = leader.quorum_info.high_watermark.saturating_sub(1);
    let offset = |znodes: &Znodes| znodes.migration.and_then(|znode| znode.offset).unwrap_or(-1);
    let controller = current.controller.map(|znode| znode.id);
    if controller == Some(leader.id()) && last_offset.abs_diff(offset(current)) <= LAG_MAX {
        return measured(true, evidence);
    }
    let earlier = earlier(view)?;
    let (previous, _) = znodes(earlier, "/migration")?;
    if offset(previous) != offset(current) {
        return measured(true, evidence);
    }
    let previous_leader = earlier.live_leader()?;
    let growth = leader
        .quorum_info
        .high_watermark
        .saturating_sub(previous_leader.quorum_info.high_watermark);
    if !is_same(previous_leader, leader) || growth <= GROWTH_MIN {
        let message = "the controllers have not written enough changes between the two probes";
        return unknown(ErrorKind::NotConfirmed, message, evidence);
    }
    if current.controller.is_some_and(|znode| znode.kraft_epoch < 0) {
        let example = format!(
            "broker {} is still the active controller",
            controller.unwrap_or_default()
        );
        return Ok(Measurement::new(false, evidence).with_examples([example]));
    }
    let example = format!("/migration stays at offset {}", offset(current));
    Ok(Measurement::new(false, evidence).with_examples([example]))
});

/// Unknown unless the znodes belong to this cluster. An empty ZooKeeper that the nodes use belongs to it, because the
/// controllers can fill it again.
pub(crate) fn znodes<'a>(view: &ClusterView<'a>, path: &'static str) -> Known<(&'a Znodes, Evidence)> {
    let Response {
        at, latency_us, result, ..
    } = &view.probe.zookeeper;
    let source = Source::Api {
        api: "ZooKeeper",
        version: 0,
        field: path,
    };
    let endpoint = result.as_ref().ok().map(|znodes| znodes.server.clone());
    let evidence = Evidence {
        source,
        endpoint,
        at: *at,
        latency_us: *latency_us,
    };
    let znodes = match result {
        Ok(znodes) => znodes,
        Err(error) if error.kind == ErrorKind::NoAddress => return unavailable(without_address(view, error), evidence),
        Err(error) => return unavailable(as_zookeeper_error(error), evidence),
    };
    match view.zookeeper_identity() {
        ZookeeperIdentity::WrongAddress(reason) => wrong_address(reason, Some(evidence)),
        ZookeeperIdentity::Unrelated(reason) => unknown(ErrorKind::ZookeeperUnreachable, reason.clone(), evidence),
        ZookeeperIdentity::Lost(reason) if znodes.cluster_id.is_some() => {
            unknown(ErrorKind::ZookeeperUnreachable, reason.clone(), evidence)
        }
        _ => Ok((znodes, evidence)),
    }
}

/// Why the address of ZooKeeper is unknown. The address is in the settings of the nodes, so an error that hides them is
/// the reason.
pub(crate) fn without_address(view: &ClusterView<'_>, error: &Error) -> Error {
    let mut errors = view
        .probe
        .nodes
        .iter()
        .filter_map(|node| node.configs.result.as_ref().err());
    let hidden = errors.find(|error| error.kind == ErrorKind::Denied || error.kind.is_lost());
    hidden.map_or_else(
        || error.clone(),
        |hidden| Error::new(hidden.kind, format!("{}: {}", error.message, hidden.message)),
    )
}

/// The error, if only somebody with the settings of a broker can read the znodes.
pub(crate) fn needs_broker_settings(view: &ClusterView<'_>) -> Option<ErrorKind> {
    let kind = CONTROLLERS_USE_ZOOKEEPER.read(view, Subject::Quorum).err()?.error.kind;
    matches!(kind, ErrorKind::ZookeeperLogin | ErrorKind::ZookeeperTls).then_some(kind)
}

/// Whether ZooKeeper must respond: it has an address in `--zookeeper`, or it responded earlier in the same wait.
/// kraft-check can log in there only with Kerberos.
pub(crate) fn must_respond(view: &ClusterView<'_>) -> bool {
    let is_denied = view
        .probe
        .zookeeper
        .result
        .as_ref()
        .is_err_and(|error| error.kind.is_access_denied());
    view.declared.zookeeper && !is_denied
}

/// Whether checks can expect an answer from ZooKeeper. Most clusters close its port to other hosts, or require the
/// login of a broker. Then a warning says what wasn't checked.
pub(crate) fn is_readable(view: &ClusterView<'_>) -> SignalResult<bool> {
    match znodes(view, "/migration") {
        Ok((_, evidence)) => measured(true, evidence),
        Err(_) if must_respond(view) => measured(true, None),
        Err(failure) if is_hidden(failure.error.kind) || failure.error.kind == ErrorKind::Denied => Err(failure),
        Err(_) => measured(false, None),
    }
}

/// The value of `--zookeeper`, if ZooKeeper has responded there.
pub(crate) fn given_address<'a>(view: &ClusterView<'a>) -> Option<&'a str> {
    znodes(view, "/controller").ok()?.0.given_address.as_deref()
}

/// The controller that has written to ZooKeeper between two probes, in which no node reported a leader to this host.
pub(super) fn hidden_writer(view: &ClusterView<'_>) -> Option<NodeId> {
    let last_write = |view: &ClusterView<'_>| {
        let (znodes, _) = znodes(view, "/migration").ok()?;
        if view.live_leader().is_ok() {
            return None;
        }
        let id = znodes.controller.filter(|znode| znode.kraft_epoch >= 0)?.id;
        let is_hidden = view
            .index
            .controllers
            .get(&id)
            .is_none_or(|node| node.quorum.result.is_err());
        is_hidden.then_some((id, znodes.written_offset()?))
    };
    let (former, before) = last_write(view.earlier.as_deref()?)?;
    let (id, now) = last_write(view)?;
    (former == id && now > before).then_some(id)
}
