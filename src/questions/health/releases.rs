//! Notices about the releases that the nodes run, and about the next one.

use crate::facts::cluster::kafka_versions;
use crate::facts::releases::{SUPPORTS_NEWEST_LEVEL, metadata_version, newest_level};
use crate::kafka::releases::features;
use crate::kafka::releases::metadata_version::level_name;
use crate::probe::snapshot::Release;
use crate::rules::documentation;
use crate::rules::manual_steps::{FEATURES, KAFKA_VERSION, REPLICATION, STATUS};
use crate::rules::migration::known_defects::release_advice;
use crate::rules::prelude::*;
use crate::rules::quorum::voters::replaced;

/// No step of a migration should start during a rolling upgrade.
pub(crate) const MIXED_VERSIONS: Notice = Notice {
    id: "mixed-versions",
    bearing: Bearing::Effect,
    find: |view, _| {
        let versions = kafka_versions(view);
        if versions.len() < 2 {
            return Vec::new();
        }
        let descriptions = versions
            .iter()
            .map(|(version, subjects)| format!("{version} on {}", list(subjects)));
        warn(format!(
            "the nodes run different versions of Kafka: {}",
            descriptions.collect::<Vec<_>>().join(", ")
        ))
    },
    meaning: "The nodes run different Kafka versions.",
    manual_steps: &[KAFKA_VERSION],
    advice: "Finish the upgrade before the next step of the migration.",
    documentation: documentation::UPGRADE,
};

pub(crate) const RELEASE_WITH_DEFECTS: Notice = Notice {
    id: "release-with-defects",
    bearing: Bearing::Requirement("release-keeps-metadata"),
    find: |view, _| {
        let releases = view.nodes().filter_map(|(_, node)| node.versions()?.releases());
        let oldest = releases.filter_map(|(oldest, _)| oldest.minor_of_3()).min();
        match oldest.zip(oldest.and_then(release_advice)) {
            Some((oldest, advice)) if !view.phase().is_without_zookeeper() => {
                warn(format!("Kafka 3.{oldest}: {advice}"))
            }
            _ => Vec::new(),
        }
    },
    meaning: "This Kafka version has known bugs that affect the migration. Before 3.7.2 and in 3.8.0, a dynamic \
        setting can cut the retention to 7 days (KAFKA-17584). Before 3.9.1, a follower can delete committed records \
        after an election (KAFKA-18991).",
    manual_steps: &[KAFKA_VERSION],
    advice: "Upgrade to the latest 3.9 release before you start the migration.",
    documentation: documentation::UPGRADE,
};

pub(crate) const UPGRADES_LIMITED: Notice = Notice {
    id: "upgrades-limited",
    bearing: Bearing::Effect,
    find: |view, _| {
        let limits = replaced(view)
            .into_iter()
            .flatten()
            .filter_map(|it| Some((it.metadata_version?.1, it.id)));
        let Some((highest, id)) = limits.min() else {
            return Vec::new();
        };
        let clause = format!(
            "controller {id} was replaced but is still registered, so metadata.version can't be upgraded beyond {}",
            level_name(highest)
        );
        vec![WarningText::new(Some(Subject::Controller(id)), clause)]
    },
    meaning: "A replaced controller is still registered. Kafka refuses any metadata.version that \
        this controller doesn't support.",
    manual_steps: &[REPLICATION, STATUS],
    advice: "Before the upgrade, start a controller with this id and the new release once. Its \
        controller.quorum.voters must contain all voters and itself. Stop it after the upgrade.",
    documentation: documentation::UPGRADE,
};

/// Kafka has no reminder that `metadata.version` must be raised.
pub(crate) const UPGRADE_UNFINISHED: Notice = Notice {
    id: "upgrade-unfinished",
    bearing: Bearing::Effect,
    find: |view, _| {
        let (Phase::Upgrading { .. }, Some(finalized), Some(newest)) =
            (view.phase(), metadata_version(view), newest_level(view))
        else {
            return Vec::new();
        };
        let mut nodes = [Scope::KnownBrokers, Scope::Controllers]
            .into_iter()
            .flat_map(|it| it.resolve(view));
        if !nodes.all(|node| SUPPORTS_NEWEST_LEVEL.truth(view, node).is_proven()) {
            return Vec::new();
        }
        warn(format!(
            "all nodes run Kafka {}, but metadata.version is still {}. Finish the upgrade with \
             kraft-check gate finalize-upgrade",
            Release::of_level(newest),
            level_name(finalized)
        ))
    },
    meaning: "All nodes run a new release, but the cluster still uses the features of the old one.",
    manual_steps: &[FEATURES],
    advice: "Run kraft-check gate finalize-upgrade. It shows whether you can finalize the upgrade, and how.",
    documentation: documentation::UPGRADE,
};

pub(crate) const FEATURES_BELOW_DEFAULT: Notice = Notice {
    id: "features-below-default",
    bearing: Bearing::Effect,
    find: |view, _| {
        let mut reported = view.brokers().filter_map(Node::versions);
        let Some(versions) = reported.find(|it| !it.finalized_features.is_empty()) else {
            return Vec::new();
        };
        let is_reached = |name: &str, default: i16| {
            let mut finalized = versions.finalized_features.iter();
            finalized.any(|(known, level)| known == name && *level >= default)
        };
        let mut lower = features::defaults(versions.features.finalized.unwrap_or_default());
        lower.retain(|name, default| !is_reached(name, *default));
        if lower.is_empty() {
            return Vec::new();
        }
        let options = lower
            .iter()
            .map(|(name, default)| format!("--feature {name}={default}"));
        let options = options.collect::<Vec<_>>().join(" ");
        let names = join(&lower.keys().map(ToString::to_string).collect::<Vec<_>>());
        warn(format!(
            "features below the default of this release, which clients can't use: {names}. Unless you want that, \
             run kafka-features.sh upgrade {options}"
        ))
    },
    meaning: "The feature metadata.version has been raised without the other features, as kafka-features.sh upgrade --metadata \
        does. For example, consumers with group.protocol=consumer fail without group.version.",
    manual_steps: &[FEATURES],
    advice: "Raise the features with the printed command. Before you raise eligible.leader.replicas.version, set \
        min.insync.replicas for all brokers with kafka-configs.sh, because that feature replaces the value of their files.",
    documentation: documentation::UPGRADE,
};
