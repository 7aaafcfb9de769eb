//! Signals for the steps of the migration: settings that Kafka would refuse, and whose turn it is.

use crate::facts::mode::ZK_MIGRATION_READY;
use crate::facts::{controller_id, response_evidence};
use crate::framework::step::{Progress, Queue};
use crate::kafka::releases::metadata_version::level;
use crate::probe::snapshot::ApiVersions;
use crate::probe::snapshot::content::Kind;
use crate::rules::brokers::protocol::protocol_version;
use crate::rules::content::has_items;
use crate::rules::prelude::*;
use crate::rules::quorum::lag::is_caught_up;
use crate::rules::restarts::turn::{HasTaken, broker_progress, queue, registered_brokers, turn, zookeeper_brokers};
use crate::rules::settings::reported::configs;

/// Whether the node runs Kafka 3.4 or later.
pub const RELEASE_CAN_MIGRATE: Signal<bool> = signal("release that can migrate", |view, subject| {
    let node = view.node(subject)?;
    let release = node.versions().and_then(ApiVersions::release_before_migration);
    let evidence = response_evidence(node, &node.api_versions, "ApiVersions", "ApiKeys");
    Ok(Measurement::new(release.is_none(), evidence).with_examples(release.map(|release| format!("Kafka {release}"))))
});

/// Before Kafka 3.7, the migration loses or damages some metadata. No node reports whether it has the fix of 3.6.2.
pub const RELEASE_KEEPS_METADATA: Signal<bool> = signal("release that migrates all metadata", |view, subject| {
    let node = view.node(subject)?;
    let can_migrate = |api_versions: &&ApiVersions| api_versions.release_before_migration().is_none();
    let releases = node.versions().filter(can_migrate).and_then(ApiVersions::releases);
    let minor = releases
        .and_then(|(oldest, _)| oldest.minor_of_3())
        .filter(|minor| *minor < 7);
    let evidence = response_evidence(node, &node.api_versions, "ApiVersions", "ApiKeys");
    let of_quotas = |state| format!("{state}, and Kafka before 3.6.2 migrates them under wrong names, KAFKA-16222");
    let defect = match (minor, has_items(view, &[Kind::ClientQuotas, Kind::UserQuotas])) {
        (Some(4), _) => Some("Kafka 3.4 doesn't migrate ACLs".to_owned()),
        (None, _) | (_, Truth::False) => None,
        (_, Truth::True) => Some(of_quotas("the cluster has quotas")),
        (_, Truth::Unknown) => {
            return unknown(
                ErrorKind::NotTried,
                of_quotas("the quotas in ZooKeeper weren't read"),
                evidence,
            );
        }
    };
    Ok(Measurement::new(defect.is_none(), evidence).with_examples(defect))
});

/// Whether `inter.broker.protocol.version` is 3.4 or later. Kafka 3.8.1 and 3.9 need 3.6 (KAFKA-17457).
pub const PROTOCOL_ALLOWS_MIGRATION: Signal<bool> = signal(
    "inter.broker.protocol.version that allows the migration",
    |view, subject| {
        let (version, evidence) = protocol_version(view, subject)?;
        let releases = view.node(subject)?.versions();
        let newest = releases
            .and_then(ApiVersions::releases)
            .and_then(|(_, newest)| newest.minor_of_3());
        let required_level = if newest.is_some_and(|minor| minor >= 8) {
            LEVEL_3_6
        } else {
            LEVEL_3_4
        };
        let is_new_enough = level(version).is_some_and(|level| level >= required_level);
        Ok(Measurement::new(is_new_enough, evidence).with_examples([version.to_owned()]))
    },
);

/// Kafka 3.6 and older can't migrate a broker with several log directories.
pub const LOG_DIRS_ALLOW_MIGRATION: Signal<bool> =
    signal("log.dirs that the migration supports", log_dirs_allow_migration);

/// Levels of `metadata.version`: 3.4-IV0, 3.6-IV1, and 3.7-IV2 with directory ids (KIP-858).
const LEVEL_3_4: i16 = 8;

const LEVEL_3_6: i16 = 13;

const LEVEL_WITH_DIRECTORIES: i16 = 17;

fn log_dirs_allow_migration(view: &ClusterView<'_>, subject: Subject) -> SignalResult<bool> {
    let (configs, evidence) = configs(view, subject)?;
    let count = configs.value("log.dirs").map_or(1, |dirs| dirs.split(',').count());
    if count < 2 {
        return measured(true, evidence);
    }
    let (version, _) = protocol_version(view, subject)?;
    let releases = view.node(subject)?.versions().and_then(ApiVersions::releases);
    let is_too_old = releases.is_some_and(|(_, newest)| newest.minor() < (3, 7));
    let is_allowed = !is_too_old && level(version).is_some_and(|level| level >= LEVEL_WITH_DIRECTORIES);
    Ok(Measurement::new(is_allowed, evidence).with_examples([format!("{count} directories")]))
}

pub const IN_MIGRATION_MODE: Signal<bool> = signal("registration in migration mode", |view, subject| {
    has_taken(broker_progress(view, broker_id(subject)?, HAS_LEFT_ZOOKEEPER)?)
});

pub const IN_KRAFT_MODE: Signal<bool> = signal("registration in KRaft mode", |view, subject| {
    has_taken(broker_progress(view, broker_id(subject)?, RUNS_KRAFT)?)
});

pub const WITHOUT_MIGRATION_FLAG: Signal<bool> = signal("no migration flag, and caught up", |view, subject| {
    has_taken(controller_progress(view, controller_id(subject)?)?)
});

pub const TURN_TO_ENTER_MIGRATION: Signal<bool> = signal("turn to restart in migration mode", |view, subject| {
    turn(view, subject, &queue_to_enter_migration(view)?)
});

pub const TURN_TO_RUN_KRAFT: Signal<bool> = signal("turn to restart in KRaft mode", |view, subject| {
    turn(view, subject, &queue_to_run_kraft(view)?)
});

pub const TURN_TO_FINALIZE: Signal<bool> = signal("turn to restart without the migration flag", |view, subject| {
    turn(view, subject, &queue_to_finalize(view)?)
});

pub(crate) fn queue_to_enter_migration(view: &ClusterView<'_>) -> Known<Queue> {
    queue(view, zookeeper_brokers(view)?, |node| {
        broker_progress(view, broker_id(node)?, HAS_LEFT_ZOOKEEPER)
    })
}

pub(crate) fn queue_to_run_kraft(view: &ClusterView<'_>) -> Known<Queue> {
    queue(view, registered_brokers(view)?, |node| {
        broker_progress(view, broker_id(node)?, RUNS_KRAFT)
    })
}

/// The leader comes last: its restart causes an election, which finalizes the migration.
pub(crate) fn queue_to_finalize(view: &ClusterView<'_>) -> Known<Queue> {
    let leader = view.live_leader()?.id();
    let mut controllers: Vec<NodeId> = view.voters.union(&view.expected_controllers).copied().collect();
    controllers.sort_by_key(|id| (*id == leader, *id));
    queue(view, controllers.into_iter().map(Subject::Controller), |node| {
        controller_progress(view, controller_id(node)?)
    })
}

const HAS_LEFT_ZOOKEEPER: HasTaken = |mode| mode >= BrokerMode::Migration;

const RUNS_KRAFT: HasTaken = |mode| mode == BrokerMode::Kraft;

fn has_taken(progress: Progress) -> SignalResult<bool> {
    measured(progress == Progress::Taken, None)
}

fn controller_progress(view: &ClusterView<'_>, id: NodeId) -> Known<Progress> {
    let subject = Subject::Controller(id);
    view.live_leader()?;
    Ok(match ZK_MIGRATION_READY.read(view, subject) {
        Ok(flag) if is_caught_up(view, id).is_proven() => {
            if flag.value {
                Progress::NotTaken
            } else {
                Progress::Taken
            }
        }
        _ => Progress::Restarting,
    })
}

/// Broker and controller ids share one namespace.
pub const ID_IS_FREE: Signal<bool> = signal("id that no broker has", |view, subject| {
    measured(!view.known_brokers.contains(&controller_id(subject)?), None)
});
