//! Signals from the configuration of the nodes, for steps that Kafka would refuse.

use crate::kafka::releases::metadata_version::{level, level_name};
use crate::probe::snapshot::{ApiVersions, Configs, Error, ErrorKind, Node, NodeId, NodeKind, Role};
use crate::probe::upgrade::MIN_ISR;
use crate::questions::migration::driver::signals;
use crate::signals::brokers::uses_plain_zookeeper;
use crate::signals::evidence::Evidence;
use crate::signals::subject::Subject;
use crate::signals::view::ClusterView;
use crate::signals::zookeeper::znodes;
use crate::signals::{
    BROKER_MODE, Known, Measurement, Signal, SignalResult, evidence, measured, read_response, signal, unavailable,
    unknown,
};

/// Kafka 3.4 or later.
pub const RELEASE_CAN_MIGRATE: Signal<bool> = signal("release that can migrate", |view, subject| {
    let node = view.node(subject)?;
    let release = node.versions().and_then(ApiVersions::release_before_migration);
    let evidence = evidence(node, &node.api_versions, "ApiVersions", "ApiKeys");
    Ok(Measurement::new(release.is_none(), evidence).with_examples(release.map(|release| format!("Kafka {release}"))))
});

/// Also true if someone has accepted the defects.
pub const RELEASE_KEEPS_METADATA: Signal<bool> = signal("release that migrates all metadata", |view, subject| {
    let node = view.node(subject)?;
    let can_migrate = |api_versions: &&ApiVersions| api_versions.release_before_migration().is_none();
    let releases = node.versions().filter(can_migrate).and_then(ApiVersions::releases);
    let minor = releases.and_then(|(oldest, _)| oldest.minor_of_3()).filter(|minor| *minor < 7);
    let defect = minor.map(|minor| match minor {
        4 => "Kafka 3.4 doesn't migrate ACLs".to_owned(),
        _ => format!("Kafka 3.{minor} migrates quotas under wrong names, KAFKA-16222"),
    });
    let evidence = evidence(node, &node.api_versions, "ApiVersions", "ApiKeys");
    let is_safe = defect.is_none() || view.declared.accepts_defects;
    Ok(Measurement::new(is_safe, evidence).with_examples(defect))
});

/// `inter.broker.protocol.version` is 3.4 or later. Kafka 3.8.1 and 3.9 need 3.6 (KAFKA-17457).
pub const PROTOCOL_ALLOWS_MIGRATION: Signal<bool> =
    signal("inter.broker.protocol.version that allows the migration", |view, subject| {
        let (version, evidence) = protocol_version(view, subject)?;
        let releases = view.node(subject)?.versions();
        let newest = releases.and_then(ApiVersions::releases).and_then(|(_, newest)| newest.minor_of_3());
        let required_level = if newest.is_some_and(|minor| minor >= 8) { LEVEL_3_6 } else { LEVEL_3_4 };
        let is_new_enough = level(version).is_some_and(|level| level >= required_level);
        Ok(Measurement::new(is_new_enough, evidence).with_examples([version.to_owned()]))
    });

/// Kafka 3.6 and older can't migrate a broker with several log directories.
pub const LOG_DIRS_ALLOW_MIGRATION: Signal<bool> =
    signal("log.dirs that the migration supports", log_dirs_allow_migration);

pub const PROTOCOL_MATCHES_CONTROLLERS: Signal<bool> =
    signal("inter.broker.protocol.version that matches metadata.version", |view, subject| {
        let (version, evidence) = protocol_version(view, subject)?;
        let Some(finalized) = signals::metadata_version(view) else {
            return unknown(ErrorKind::NotLoaded, "the metadata.version of the controllers is unknown", evidence);
        };
        let is_equal = level(version) == Some(finalized);
        let example = format!("{version}, but metadata.version is {}", level_name(finalized));
        Ok(Measurement::new(is_equal, evidence).with_examples([example]))
    });

/// The controllers accept a broker only if it has a listener with this name.
pub const INTER_BROKER_LISTENER_MATCHES: Signal<bool> =
    signal("inter.broker.listener.name of the brokers", |view, subject| {
        let (configs, evidence) = configs(view, subject)?;
        let of_brokers = inter_broker_listener(broker_configs(view)?);
        let own = inter_broker_listener(configs);
        let example = format!("{own}, but {of_brokers} on the brokers");
        Ok(Measurement::new(own.eq_ignore_ascii_case(of_brokers), evidence).with_examples([example]))
    });

/// Without an authorizer, the controllers reject every change of an ACL.
pub const HAS_AUTHORIZER_OF_BROKERS: Signal<bool> =
    signal("authorizer.class.name, if the brokers have one", |view, subject| {
        let (configs, evidence) = configs(view, subject)?;
        let has_authorizer = |configs: &Configs| configs.value(AUTHORIZER).is_some();
        measured(has_authorizer(configs) || !has_authorizer(broker_configs(view)?), evidence)
    });

/// Only a dynamic quorum can do without `controller.quorum.voters`.
pub const KNOWS_VOTERS: Signal<bool> = signal("controller.quorum.voters in a static quorum", |view, subject| {
    let (configs, evidence) = configs(view, subject)?;
    let is_dynamic = view.live_leader()?.quorum_info.is_dynamic();
    measured(is_dynamic || configs.value("controller.quorum.voters").is_some(), evidence)
});

const AUTHORIZER: &str = "authorizer.class.name";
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

fn protocol_version<'a>(view: &ClusterView<'a>, subject: Subject) -> Known<(&'a str, Evidence)> {
    let (configs, evidence) = configs(view, subject)?;
    if let Some(version) = configs.value("inter.broker.protocol.version") {
        return Ok((version, evidence));
    }
    unknown(ErrorKind::NotShown, "the node doesn't report inter.broker.protocol.version", evidence)
}

/// The name of the listener, or else its security protocol.
pub(crate) fn inter_broker_listener(configs: &Configs) -> &str {
    let name = configs.value("inter.broker.listener.name").or_else(|| configs.value("security.inter.broker.protocol"));
    name.unwrap_or("PLAINTEXT")
}

/// The configuration of any broker that uses ZooKeeper.
pub(crate) fn broker_configs<'a>(view: &ClusterView<'a>) -> Known<&'a Configs> {
    let on_zookeeper = |node: &&Node| node.role() == Some(Role::ZookeeperBroker);
    let mut errors = Vec::new();
    for node in view.brokers().filter(on_zookeeper) {
        match &node.configs.result {
            Ok(configs) => return Ok(configs),
            Err(error) => errors.push(error.clone()),
        }
    }
    let unknown = || Error::new(ErrorKind::NotAsked, "no broker has reported its configuration");
    unavailable(errors.into_iter().next().unwrap_or_else(unknown), None)
}

pub(crate) fn configs<'a>(view: &ClusterView<'a>, subject: Subject) -> Known<(&'a Configs, Evidence)> {
    let node = view.node(subject)?;
    read_response(node, &node.configs, "DescribeConfigs", "Configs")
}

/// Whether every broker uses ZooKeeper without the migration flag, no controller responds, and none has been running.
/// A broker that is down counts only if its mode could be another one.
pub(crate) fn has_not_started(view: &ClusterView<'_>) -> bool {
    // Decides first, because checks ask for each of thousands of nodes.
    if view.probe.nodes_of(NodeKind::Controller).any(|node| node.versions().is_some()) {
        return false;
    }
    let has_controllers = view.probe.nodes_of(NodeKind::Controller).next().is_some();
    let (responding, others): (Vec<&NodeId>, Vec<&NodeId>) =
        view.known_brokers.iter().partition(|id| BROKER_MODE.read(view, Subject::Broker(**id)).is_ok());
    // Controllers create this znode when they start, and brokers can't run KRaft without them.
    let migration_znode = znodes(view, "/migration").map(|(znodes, _)| znodes.migration);
    let is_excluded = !has_controllers || matches!(migration_znode, Ok(None));
    // An offset means that an earlier attempt has migrated the metadata.
    let have_started = has_controllers && matches!(migration_znode, Ok(Some(znode)) if znode.offset == Some(-1));
    !responding.is_empty()
        && responding.into_iter().all(|id| uses_plain_zookeeper(view, *id))
        && (others.is_empty() || is_excluded)
        && !have_started
}

/// The highest value in the file of a broker that a lower dynamic value replaces, with the broker and the lower value.
pub(crate) fn replaced_min_isr(view: &ClusterView<'_>) -> Option<(u32, NodeId, u32)> {
    let replaced = |id: &NodeId| {
        let configs = view.broker(*id).ok()?.0.configs.result.as_ref().ok()?;
        let (in_file, applied) = (configs.min_isr_in_file?, configs.value(MIN_ISR)?.parse().ok()?);
        (applied < in_file).then_some((in_file, *id, applied))
    };
    view.known_brokers.iter().filter_map(replaced).max()
}

/// Unknown if no broker has the setting in its file.
pub const MIN_ISR_OF_FILE_APPLIES: Signal<bool> = signal("min.insync.replicas of the brokers' files", |view, _| {
    let mut configs = view.brokers().filter_map(|node| node.configs.result.as_ref().ok());
    if !configs.any(|configs| configs.min_isr_in_file.is_some()) {
        return unknown(ErrorKind::NotAsked, "no broker has min.insync.replicas in its file", None);
    }
    let replaced = replaced_min_isr(view);
    let describe = |(in_file, id, applied)| format!("{applied} instead of {in_file} on broker {id}");
    Ok(Measurement::new(replaced.is_none(), None).with_examples(replaced.map(describe)))
});
