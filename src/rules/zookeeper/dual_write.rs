//! The dual write: the active controller copies every change to ZooKeeper until the migration is finalized.
//!
//! These rules also tell a controller that is busy with ZooKeeper from one that has stopped writing to it.

use crate::facts::brokers::BROKER_ON_ZOOKEEPER;
use crate::facts::control::{any_broker_uses_quorum, is_controlled_by};
use crate::facts::migration_state::{MIGRATION_STATE, is_migrated};
use crate::facts::view::earlier;
use crate::facts::zookeeper::{
    CONTROLLERS_USE_ZOOKEEPER, ZOOKEEPER_REFUSES, is_readable, must_respond, needs_broker_settings, znodes,
};
use crate::probe::snapshot::Gauge;
use crate::rules::content::{WRITES_GO_ON, has_obstacle, have_writes_stopped, is_comparing};
use crate::rules::documentation;
use crate::rules::manual_steps::{CONTROLLER_ZNODE, GAUGES, MIGRATION_ZNODE, ZOOKEEPER_BROKERS};
use crate::rules::migration::remedies::{GIVE_UP_CONTROLLERS, WITH_USELESS_CONTROLLERS};
use crate::rules::prelude::*;
use crate::rules::zookeeper::availability::ZOOKEEPER_RUNS;
use crate::rules::zookeeper::commands::read_znode;
use crate::rules::zookeeper::obstacles::{
    WITH_MISSING_ZNODES, WITH_RESTORED_ZOOKEEPER, WITH_UNSTORABLE, ZOOKEEPER_KNOWS_MIGRATION,
};

/// The highest acceptable lag, in records. On an idle cluster, the dual write lags by fewer than ten records. Without
/// ZooKeeper, the lag grows by two records per second.
const WRITE_BEHIND_MAX: u64 = 50;

const CHECK_ZOOKEEPER: &str = "Make sure that ZooKeeper is running, and that the active controller can reach it.";

const ZOOKEEPER_IS_BEHIND: &str = "Changes that are missing in ZooKeeper are lost if you roll back \
    to ZooKeeper. Brokers that still use ZooKeeper don't get them either.";

const KEEP_KRAFT: &str = "Don't roll back to ZooKeeper before ZkWriteBehindLag is 0.";

const OPEN_PORT: &str = "Open the port of ZooKeeper for this host, or set another address with \
    --zookeeper. For TLS, copy the zookeeper.ssl.* properties of a broker to the file for \
    --command-config.";

/// A lag of up to this many records is noise. An idle quorum writes two records per second, and each write to ZooKeeper
/// follows a moment later.
const WRITE_BEHIND_NOISE: u64 = 10;

pub(crate) const ZOOKEEPER_KEEPS_UP: Check = check(Definition {
    id: "zookeeper-keeps-up",
    scope: Quorum,
    span: Span::Always,
    assertion: ZK_WRITE_BEHIND.at_most(WRITE_BEHIND_MAX),
    failure: Failure::Problem(Severity::Error),
    predicate: "keeps ZooKeeper up to date",
    passed: "ZooKeeper is up to date",
    failed: "ZooKeeper is {value} metadata records behind the controllers",
    unknown: "can't tell whether ZooKeeper is up to date",
    because: ZOOKEEPER_IS_BEHIND,
    source: "QuorumControllerMetrics.java: ZkWriteBehindLag, Kafka 3.6 to 3.9, of a leader with the flag",
    manual_steps: &[GAUGES],
    remedy: Remedy::new("check-zookeeper", CHECK_ZOOKEEPER),
})
.optional()
.never(KEEP_KRAFT);

/// The lag in records. Controllers of Kafka 3.6 to 3.9 report it, but only with the migration flag.
pub const ZK_WRITE_BEHIND: Signal<u64> =
    signal("ZkWriteBehindLag", |view, _| view.leader_gauge(Gauge::ZkWriteBehindLag));

pub(crate) const ZOOKEEPER_LAG_STEADY: Check = check(Definition {
    id: "zookeeper-lag-steady",
    scope: Quorum,
    span: Span::Always,
    assertion: ZK_WRITE_BEHIND_GROWS.is(false),
    failure: Failure::Problem(Severity::Error),
    predicate: "isn't falling behind with writes to ZooKeeper",
    passed: "ZooKeeper isn't falling behind the controllers",
    failed: "ZooKeeper is falling further behind the controllers{examples}",
    unknown: "can't tell whether ZooKeeper is falling behind the controllers",
    because: ZOOKEEPER_IS_BEHIND,
    source: "QuorumControllerMetrics.java: ZkWriteBehindLag, Kafka 3.6 to 3.9, of a leader with the flag",
    manual_steps: &[GAUGES],
    remedy: Remedy::new("check-zookeeper", CHECK_ZOOKEEPER),
})
.optional()
.never(KEEP_KRAFT);

pub const ZK_WRITE_BEHIND_GROWS: Signal<bool> = signal("growing ZkWriteBehindLag", |view, _| {
    let current = view.leader_gauge(Gauge::ZkWriteBehindLag)?;
    if view.earlier.is_none() && current.value <= WRITE_BEHIND_NOISE {
        return measured(false, current.evidence);
    }
    let previous = earlier(view)?.leader_gauge(Gauge::ZkWriteBehindLag)?;
    let grows = previous.value > WRITE_BEHIND_NOISE && current.value > previous.value;
    let example = grows.then(|| format!("from {} to {}", previous.value, current.value));
    Ok(Measurement::new(grows, current.evidence).with_examples(example))
});

pub(crate) const DUAL_WRITE_WORKS: Check = check(Definition {
    id: "dual-write-active",
    scope: Quorum,
    span: Span::Always,
    assertion: WRITES_ADVANCE.is(true),
    failure: Failure::Blocker(Severity::Critical),
    predicate: "writes changes to ZooKeeper",
    passed: "the controllers write changes to ZooKeeper",
    failed: "the controllers no longer write changes to ZooKeeper{examples}",
    unknown: "can't tell whether the controllers write changes to ZooKeeper",
    because: "Brokers that use ZooKeeper get no new topics and no new partition leaders, although \
        every metric looks healthy.",
    source: "KRaftMigrationDriver.java; observed on 3.9.1 after an election while ZooKeeper was \
        unreachable for longer than its session timeout",
    manual_steps: &[CONTROLLER_ZNODE, MIGRATION_ZNODE],
    remedy: GIVE_UP_CONTROLLERS,
})
.start_excuses(Excuse::Doubt)
.when(&DUAL_WRITE_CHECKED)
.unless(are_in_charge, RESTART_LEADER)
.never("Don't roll back to ZooKeeper before that, because the missing changes would be lost.");

/// Like [`WRITES_GO_ON`], but unknown in the middle of a large change. A restart would begin that work again.
pub(crate) const WRITES_ADVANCE: Signal<bool> = signal("changes that reach ZooKeeper", |view, subject| {
    let advances = WRITES_GO_ON.read(view, subject)?;
    if !is_in_large_change(view) {
        return Ok(advances);
    }
    let message =
        "the active controller is still writing one change, so wait, and read its log if that takes many minutes";
    unknown(ErrorKind::NotConfirmed, message, advances.evidence)
});

pub(crate) fn is_in_large_change(view: &ClusterView<'_>) -> bool {
    have_writes_stopped(view).is_proven() && is_writing(view) && !has_obstacle(view)
}

/// Each write also updates `/migration`, but its offset only advances after the last write of a change.
fn is_writing(view: &ClusterView<'_>) -> bool {
    let last_write = |view: &ClusterView<'_>| {
        let (znodes, _) = znodes(view, "/migration").ok()?;
        if znodes.written_offset().is_some() && znodes.controlling_broker().is_none() {
            znodes.last_write
        } else {
            None
        }
    };
    view.earlier
        .as_deref()
        .and_then(last_write)
        .zip(last_write(view))
        .is_some_and(|(before, now)| before != now)
}

pub(crate) const COMPARISON_DONE: Check = check(Definition {
    id: "comparison-done",
    scope: Quorum,
    span: Span::Always,
    assertion: IS_COMPARING.is(false),
    failure: Failure::Problem(Severity::Pending),
    predicate: "has compared ZooKeeper with its metadata",
    passed: "the active controller isn't comparing ZooKeeper with its metadata",
    failed: "the active controller is comparing ZooKeeper with its metadata",
    unknown: "can't tell whether the active controller is comparing ZooKeeper with its metadata",
    because: "Until then, ZooKeeper and the brokers that use it get no changes. The time grows with the topics, ACLs \
        and users. Afterward, ZooKeeper gets everything.",
    source: "KRaftMigrationDriver.java: SyncKRaftMetadataEvent; observed on 3.9.2",
    manual_steps: &[CONTROLLER_ZNODE, MIGRATION_ZNODE],
    remedy: WAIT_FOR_COMPARISON,
})
.when(&DUAL_WRITE_CHECKED)
.optional();

const WAIT_FOR_COMPARISON: Remedy = Remedy::new(
    "wait-for-comparison",
    "Wait, and leave {leader} running, because the next active controller would begin again. On a large cluster, that \
     takes minutes.",
)
.on(Targets::Nobody);

const WITH_COMPARISON: Alternative = Alternative {
    only_where: is_comparing,
    remedy: WAIT_FOR_COMPARISON,
};

const IS_COMPARING: Signal<bool> = signal("comparison with ZooKeeper", |view, _| {
    measured(is_comparing(view), znodes(view, "/migration")?.1)
});

pub(crate) static DUAL_WRITE_CHECKED: Condition = applies(
    "while a broker uses ZooKeeper and the metadata has been migrated, if ZooKeeper can be reached",
    |view, subject| {
        all([
            // `quorum-has-leader` reports a missing leader.
            measured(view.phase() != Phase::OnZookeeper && view.live_leader().is_ok(), None),
            BROKER_ON_ZOOKEEPER.read(view, subject),
            MIGRATION_STATE.is(ZkMigrationState::Migration).holds(view, subject),
            is_readable(view),
        ])
    },
);

/// If a broker is still the active controller, the controllers are left over from an earlier attempt.
pub(crate) fn are_in_charge(view: &ClusterView<'_>) -> bool {
    any_broker_uses_quorum(view).is_proven() || !is_controlled_by(view, Control::Broker).is_proven()
}

pub(crate) const RESTART_LEADER: Remedy = Remedy::new(
    "restart-leader",
    "Read the log of {leader}, with kraft-check status --server-properties FILE on its host. If that shows no cause, \
     such as a wrong login, restart {leader} without changing its configuration. The next active controller writes the \
     missing changes to ZooKeeper.",
)
.stops(Pace::InTurn)
.on(Targets::Leader)
.unless(&[
    WITH_USELESS_CONTROLLERS,
    WITH_RESTORED_ZOOKEEPER,
    WITH_UNSTORABLE,
    WITH_MISSING_ZNODES,
    WITH_LARGE_CHANGE,
    WITH_COMPARISON,
])
.cautions(|_, _| {
    vec![
        Caution::repair(
            "ask-status",
            "After that restart, {question} shows whether it has helped.",
        )
        .refers_to(Question::status()),
    ]
});

pub(super) const WITH_LARGE_CHANGE: Alternative = Alternative {
    only_where: is_in_large_change,
    remedy: WAIT_FOR_ZOOKEEPER.worded(
        "Wait, because {leader} is still writing one change, and a restart would begin again. If \
         that takes many minutes, read its log.",
    ),
};

pub(crate) const WAIT_FOR_ZOOKEEPER: Remedy = Remedy::new(
    "wait-for-zookeeper",
    "Wait until ZooKeeper has all changes. If the number grows, check ZooKeeper, and then restart \
     {leader} without changing its configuration.",
)
.on(Targets::Nobody)
.unless(&[WITH_COMPARISON]);

/// The variant of `zookeeper-not-checked` for a gate before the metadata migration.
pub(crate) const MIGRATION_ZNODE_NOT_CHECKED: Notice = Notice {
    ..not_checked(|view, occasion| {
        let Err(it) = CONTROLLERS_USE_ZOOKEEPER.read(view, Subject::Quorum) else {
            return Vec::new();
        };
        let is_problem = occasion.problems.contains(&it.error.kind.id());
        if is_problem || is_migrated(view).is_proven() || it.error.kind == ErrorKind::NotAsked {
            return Vec::new();
        }
        let effect = "can't check /migration, the ids of topics and the values of settings in ZooKeeper";
        unread(effect, &it.error, view)
    })
};

const fn not_checked(find: fn(&ClusterView<'_>, Occasion<'_>) -> Vec<WarningText>) -> Notice {
    Notice {
        id: "zookeeper-not-checked",
        bearing: Bearing::Requirement("no-migration-znode"),
        find,
        meaning: "kraft-check can't read /controller and /migration in ZooKeeper, so it doesn't \
            know whether the controllers still write changes to ZooKeeper.",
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

/// Whether the writes to ZooKeeper advance. `None` outside of the dual write, and if ZooKeeper must respond, because
/// checks report a failure then.
fn optional_dual_write(view: &ClusterView<'_>) -> Option<SignalResult<bool>> {
    let is_dual_write = MIGRATION_STATE
        .satisfies(view, Subject::Quorum, |state| {
            state.value == ZkMigrationState::Migration
        })
        .is_proven();
    (is_dual_write && !must_respond(view)).then(|| WRITES_ADVANCE.read(view, Subject::Quorum))
}

pub(crate) const DUAL_WRITE_NOT_CHECKED: Notice = not_checked(|view, occasion| {
    let Some(Err(it)) = optional_dual_write(view) else {
        return Vec::new();
    };
    let is_problem = [it.error.kind.id(), ZOOKEEPER_RUNS.id]
        .iter()
        .any(|id| occasion.problems.contains(id));
    if is_problem
        || matches!(
            it.error.kind,
            ErrorKind::NotAsked | ErrorKind::NotApplicable | ErrorKind::NotConfirmed
        )
    {
        return Vec::new();
    }
    unread("can't check whether ZooKeeper gets all changes", &it.error, view)
});

/// Once no broker uses ZooKeeper, only a rollback would need the missing changes.
pub(crate) const DUAL_WRITE_STOPPED: Notice = Notice {
    id: "dual-write-stopped",
    bearing: Bearing::Requirement("zookeeper-gets-changes"),
    find: |view, occasion| {
        let has_stopped = matches!(optional_dual_write(view), Some(Ok(active)) if !active.value);
        let is_needed = || BROKER_ON_ZOOKEEPER.truth(view, Subject::Quorum).is_proven();
        if !has_stopped || is_needed() || occasion.problems.contains(&ZOOKEEPER_GETS_CHANGES.id) {
            return Vec::new();
        }
        warn("the controllers no longer write changes to ZooKeeper, so you would lose them in a rollback")
    },
    meaning: "The controllers no longer write changes to ZooKeeper. The brokers don't need them, \
        but rolling back to ZooKeeper would lose the missing changes.",
    manual_steps: &[CONTROLLER_ZNODE, MIGRATION_ZNODE],
    advice: "If you might roll back to ZooKeeper, run kraft-check status, which names the cause and the repair.",
    documentation: documentation::MIGRATION,
};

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
    source: "KRaftMigrationDriver.java; observed on 3.9.1 after an election while ZooKeeper was \
        unreachable for longer than its session timeout",
    manual_steps: &[CONTROLLER_ZNODE, MIGRATION_ZNODE],
    remedy: RESTART_LEADER,
})
.symptom_of(&[ZOOKEEPER_KNOWS_MIGRATION])
.never("Don't roll back to ZooKeeper before that, because new topics would be lost.");
