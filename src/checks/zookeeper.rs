//! Notices about ZooKeeper, and about the changes that the controllers write to it.

pub mod content;
pub mod identity;
pub mod obstacles;
pub mod sessions;

use crate::checks::bearing::Bearing;
use crate::checks::manual_steps::{CONTROLLER_ZNODE, MIGRATION_ZNODE, ZOOKEEPER_BROKERS};
use crate::checks::notice::{Notice, Occasion, WarningText, warn};
use crate::checks::remedies::shared::RESTART_LEADER;
use crate::checks::remedies::zookeeper::read_znode;
use crate::checks::scope::Scope::Quorum;
use crate::checks::shared::ZOOKEEPER_RUNS;
use crate::checks::span::Span;
use crate::checks::zookeeper::obstacles::ZOOKEEPER_KNOWS_MIGRATION;
use crate::checks::{Check, Definition, Failure, Severity, check, documentation};
use crate::facts::SignalResult;
use crate::facts::brokers::BROKER_ON_ZOOKEEPER;
use crate::facts::migration_state::{MIGRATION_STATE, is_migrated};
use crate::facts::period::Period;
use crate::facts::subject::Subject;
use crate::facts::values::ZkMigrationState;
use crate::facts::view::ClusterView;
use crate::facts::zookeeper::{CONTROLLERS_USE_ZOOKEEPER, ZOOKEEPER_REFUSES, must_respond, needs_broker_settings};
use crate::probe::snapshot::{Error, ErrorKind};
use crate::signals::dual_write::WRITES_ADVANCE;

/// For a gate before the metadata migration.
pub(crate) const MIGRATION_ZNODE_NOT_CHECKED: Notice =
    not_checked(|view, _| match CONTROLLERS_USE_ZOOKEEPER.read(view, Subject::Quorum) {
        Err(it) if !is_migrated(view).is_proven() && it.error.kind != ErrorKind::NotAsked => {
            unread("can't check /migration, the ids of topics and the values of settings in ZooKeeper", &it.error, view)
        }
        _ => Vec::new(),
    });

/// A firewall and a server that has stopped accepting connections look the same from here.
pub(crate) const ZOOKEEPER_NOT_REACHED: Notice = Notice {
    id: "zookeeper-not-reached",
    bearing: Bearing::Requirement("node-reaches-peers"),
    find: |view, _| {
        let is_needed = BROKER_ON_ZOOKEEPER.truth(view, Subject::Quorum).is_proven();
        let seems_fine = ZOOKEEPER_REFUSES.truth(view, Subject::Cluster).is_ruled_out();
        match &view.probe.zookeeper.result {
            // A server that requires a login has a majority.
            Err(error)
                if is_needed
                    && seems_fine
                    && error.kind != ErrorKind::Denied
                    && optional_dual_write(view).is_none() =>
            {
                warn(format!("can't check whether ZooKeeper is running: {}", error.message))
            }
            _ => Vec::new(),
        }
    },
    meaning: "Brokers keep serving their clients without ZooKeeper, but a broker that stops can't start again.",
    manual_steps: &[ZOOKEEPER_BROKERS],
    advice: OPEN_PORT,
    documentation: documentation::MIGRATION,
};

const OPEN_PORT: &str = "Open the port of ZooKeeper for this host, or set another address with --zookeeper. For TLS, copy \
    the zookeeper.ssl.* properties of a broker to the file for --command-config.";

pub(crate) const DUAL_WRITE_NOT_CHECKED: Notice = not_checked(|view, occasion| {
    let Some(Err(it)) = optional_dual_write(view) else { return Vec::new() };
    let is_problem = [it.error.kind.id(), ZOOKEEPER_RUNS.id].iter().any(|id| occasion.problems.contains(id));
    if is_problem || matches!(it.error.kind, ErrorKind::NotAsked | ErrorKind::NotConfirmed) {
        return Vec::new();
    }
    unread("can't check whether ZooKeeper gets all changes", &it.error, view)
});

const fn not_checked(find: fn(&ClusterView<'_>, Occasion<'_>) -> Vec<WarningText>) -> Notice {
    Notice {
        id: "zookeeper-not-checked",
        bearing: Bearing::Requirement("no-migration-znode"),
        find,
        meaning: "kraft-check can't read /controller and /migration in ZooKeeper, so it doesn't know whether the \
            controllers still write changes to ZooKeeper.",
        manual_steps: &[CONTROLLER_ZNODE, MIGRATION_ZNODE],
        advice: OPEN_PORT,
        documentation: documentation::MIGRATION,
    }
}

fn unread(effect: &str, error: &Error, view: &ClusterView<'_>) -> Vec<WarningText> {
    let by_hand = needs_broker_settings(view).map(|_| read_znode(view, "/migration"));
    let by_hand = by_hand.map(|command| format!(". To check by hand, run {command} with the settings of a broker"));
    warn(format!("{effect}: {}{}", error.message, by_hand.unwrap_or_default()))
}

/// Only a rollback would need these changes.
pub(crate) const DUAL_WRITE_STOPPED: Notice = Notice {
    id: "dual-write-stopped",
    bearing: Bearing::Effect,
    find: |view, occasion| {
        let has_stopped = matches!(optional_dual_write(view), Some(Ok(active)) if !active.value);
        let is_needed = || BROKER_ON_ZOOKEEPER.truth(view, Subject::Quorum).is_proven();
        if !has_stopped || is_needed() || occasion.problems.contains(&ZOOKEEPER_GETS_CHANGES.id) {
            return Vec::new();
        }
        warn("the controllers no longer write changes to ZooKeeper, so you would lose them in a rollback")
    },
    meaning: "The controllers no longer write changes to ZooKeeper. The brokers don't need them, but rolling \
        back to ZooKeeper would lose the missing changes.",
    manual_steps: &[CONTROLLER_ZNODE, MIGRATION_ZNODE],
    advice: "If you might roll back to ZooKeeper, run kraft-check status, which names the cause and the repair.",
    documentation: documentation::MIGRATION,
};

/// `None` outside of dual write, and if ZooKeeper must respond, because checks report it then.
fn optional_dual_write(view: &ClusterView<'_>) -> Option<SignalResult<bool>> {
    let is_dual_write = MIGRATION_STATE
        .satisfies(view, Subject::Quorum, |state| state.value == ZkMigrationState::Migration)
        .is_proven();
    (is_dual_write && !must_respond(view)).then(|| WRITES_ADVANCE.read(view, Subject::Quorum))
}

pub(crate) const ZOOKEEPER_GETS_CHANGES: Check = check(Definition {
    id: "zookeeper-gets-changes",
    scope: Quorum,
    span: Span::Between(Period::DualWrite, Period::DualWrite),
    assertion: WRITES_ADVANCE.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "still writes changes to ZooKeeper",
    passed: "the controllers still write changes to ZooKeeper",
    failed: "the controllers no longer write changes to ZooKeeper, so these would be lost in a rollback",
    unknown: "can't tell whether the controllers still write changes to ZooKeeper",
    because: "You can roll back to ZooKeeper until you finalize the migration, but only with what ZooKeeper has.",
    source: "KRaftMigrationDriver.java; observed on 3.9.1 after an election while ZooKeeper was unreachable for longer \
        than its session timeout",
    manual_steps: &[CONTROLLER_ZNODE, MIGRATION_ZNODE],
    remedy: RESTART_LEADER,
})
.symptom_of(&[ZOOKEEPER_KNOWS_MIGRATION])
.never("Don't roll back to ZooKeeper before that, because new topics would be lost.");
