//! Decides which mode a node runs.

use crate::facts::node::KnownMode;
use crate::facts::roles::roles;
use crate::facts::subject::Subject;
use crate::facts::truth::Truth;
use crate::facts::values::BrokerMode;
use crate::facts::view::ClusterView;
use crate::facts::{
    Measurement, Signal, SignalResult, api_versions_evidence, broker_id, generation, measured, response_evidence,
    signal, unavailable, unknown,
};
use crate::kafka::releases::metadata_version::level;
use crate::kafka::server_properties::settings::{MIGRATION_FLAG, Mode};
use crate::probe::contact::Contact;
use crate::probe::snapshot::{Error, ErrorKind, Generation, Node, NodeId, Registration, Role};

impl ClusterView<'_> {
    pub fn mode(&self, broker: NodeId) -> KnownMode {
        self.once
            .modes
            .get_or_init(Subject::Broker(broker), || match self.broker(broker) {
                Ok((node, _)) => reported_mode(node),
                Err(_) => mode_in_log(self, broker),
            })
    }
}

/// The mode in the node's own response. It needs no node id, so it also works for an unidentified address.
pub(super) fn reported_mode(node: &Node) -> KnownMode {
    match node.role() {
        Some(Role::KraftBroker) => KnownMode::Reported(BrokerMode::Kraft),
        Some(Role::ZookeeperBroker) => match flag(node) {
            Ok(flag) if flag.value => KnownMode::Reported(BrokerMode::Migration),
            Ok(_) => KnownMode::Reported(BrokerMode::Zookeeper),
            Err(_) => KnownMode::WithUnknownFlag,
        },
        Some(Role::Controller) | None => KnownMode::Unknown,
    }
}

pub(crate) fn reports_kraft(broker: &Node) -> Truth {
    reported_mode(broker).is(BrokerMode::Kraft)
}

fn mode_in_log(view: &ClusterView<'_>, id: NodeId) -> KnownMode {
    let Ok(log) = view.log() else { return KnownMode::Unknown };
    let Some(registration) = log.broker(id) else {
        return KnownMode::Unknown;
    };
    let mode = mode_of(registration);
    if log.metadata_version() >= level("4.0-IV0") || mode == BrokerMode::Kraft && roles(view, id).is_combined() {
        KnownMode::OnlyKraft
    } else if registration.fenced {
        KnownMode::Former(mode)
    } else {
        KnownMode::Registered(mode)
    }
}

pub(crate) fn mode_of(registration: &Registration) -> BrokerMode {
    if registration.migrating {
        BrokerMode::Migration
    } else {
        BrokerMode::Kraft
    }
}

/// Whether the last registration of the broker has this mode. The running process can have another one.
pub(crate) fn is_registered_in(view: &ClusterView<'_>, id: NodeId, mode: BrokerMode) -> Truth {
    view.log_shows(|log| log.broker(id).map(mode_of) == Some(mode))
}

/// Whether the broker refuses connections, and last ran KRaft in a cluster that can't return to ZooKeeper.
pub(super) fn has_stopped_in_kraft(view: &ClusterView<'_>, id: NodeId) -> bool {
    let is_final = view.log_shows(|log| !log.records.is_dual_write() && !log.records.awaits_migration());
    view.contact(Subject::Broker(id)) == Contact::Refused
        && is_registered_in(view, id, BrokerMode::Kraft).is_proven()
        && is_final.is_proven()
}

/// The mode in the terms of `server.properties`. `None` if the node doesn't respond.
pub(crate) fn running_mode(view: &ClusterView<'_>, subject: Subject) -> Option<Mode> {
    let node = view.node(subject).ok()?;
    Some(match reported_mode(node) {
        KnownMode::Reported(BrokerMode::Migration) => Mode::Migration,
        KnownMode::Reported(BrokerMode::Zookeeper) | KnownMode::WithUnknownFlag => Mode::Zookeeper,
        _ if roles(view, subject.id()?).is_combined() => Mode::Combined,
        KnownMode::Reported(BrokerMode::Kraft) => Mode::KraftBroker,
        _ if node.versions()?.has_migration_flag() => Mode::MigratingController,
        _ => Mode::Controller,
    })
}

pub const BROKER_MODE: Signal<BrokerMode> = signal("broker mode", |view, subject| {
    let id = broker_id(subject)?;
    let (node, _) = view.broker(id)?;
    let of_apis = |mode| Measurement::new(mode, api_versions_evidence(node, "ApiKeys"));
    match view.mode(id) {
        KnownMode::Reported(BrokerMode::Kraft) => Ok(of_apis(BrokerMode::Kraft)),
        KnownMode::Reported(mode) => measured(mode, flag(node)?.evidence),
        _ if generation(node) == Some(Generation::BeforeMigrationFlag) => {
            let upper = Some((
                BrokerMode::Migration,
                Error::new(ErrorKind::NotListed, FLAG_NOT_REPORTED),
            ));
            Ok(Measurement {
                upper,
                ..of_apis(BrokerMode::Zookeeper)
            })
        }
        _ => unknown(
            ErrorKind::NotListed,
            FLAG_NOT_IN_VERSION,
            api_versions_evidence(node, "ZkMigrationReady"),
        ),
    }
});

/// Like [`BROKER_MODE`], but also known for a KRaft broker that doesn't respond, unless it might have returned to
/// ZooKeeper.
pub const LAST_KNOWN_BROKER_MODE: Signal<BrokerMode> = signal("last known broker mode", |view, subject| {
    match view.mode(broker_id(subject)?) {
        KnownMode::OnlyKraft | KnownMode::Registered(BrokerMode::Kraft) => {
            measured(BrokerMode::Kraft, view.log()?.evidence("RegisterBrokerRecord"))
        }
        _ => BROKER_MODE.read(view, subject),
    }
});

const FLAG_NOT_IN_VERSION: &str = "ApiVersions doesn't contain the migration flag before version 3";
const FLAG_NOT_REPORTED: &str = "Kafka before 3.5 doesn't report its migration flag, so check server.properties";

/// The node's `zookeeper.metadata.migration.enable`. It is always false on Kafka 4, which has no migration flag.
pub(crate) fn flag(node: &Node) -> SignalResult<bool> {
    let evidence = api_versions_evidence(node, "ZkMigrationReady");
    let message = match &node.api_versions.result {
        Err(error) => return unavailable(error.clone(), evidence),
        // This release has no such flag.
        Ok(api_versions) if api_versions.release_before_migration().is_some() => return measured(false, evidence),
        Ok(api_versions) if api_versions.generation() == Generation::BeforeMigrationFlag => {
            let configs = node.configs.result.as_ref().ok();
            // An old recording can lack the property.
            match configs.and_then(|configs| configs.value(MIGRATION_FLAG)) {
                Some(flag) => {
                    let evidence = response_evidence(node, &node.configs, "DescribeConfigs", MIGRATION_FLAG);
                    return measured(flag == "true", evidence);
                }
                None => FLAG_NOT_REPORTED,
            }
        }
        Ok(api_versions) => match api_versions.zk_migration_ready {
            Some(flag) => return measured(flag, evidence),
            None => FLAG_NOT_IN_VERSION,
        },
    };
    unknown(ErrorKind::NotListed, message, evidence)
}

/// The node's own `zookeeper.metadata.migration.enable`, from `ApiVersions` (tagged field 3, Kafka 3.5 to 3.9). Kafka 4
/// never sets it.
pub const ZK_MIGRATION_READY: Signal<bool> = signal("zkMigrationReady", |view, subject| flag(view.node(subject)?));

pub(crate) fn any_in_mode(view: &ClusterView<'_>, wanted: BrokerMode) -> Truth {
    any_broker(view, |id| view.mode(id).is(wanted))
}

pub(crate) fn all_in_mode(view: &ClusterView<'_>, wanted: BrokerMode) -> Truth {
    every_broker(view, |id| view.mode(id).is(wanted))
}

/// Whether the broker uses ZooKeeper, with or without the migration flag.
pub(crate) fn is_on_zookeeper(view: &ClusterView<'_>, id: NodeId) -> Truth {
    !view.mode(id).is(BrokerMode::Kraft)
}

/// Whether the broker uses ZooKeeper without the migration flag. Kafka 3.4 doesn't report it.
pub(crate) fn uses_plain_zookeeper(view: &ClusterView<'_>, id: NodeId) -> Truth {
    view.mode(id).is(BrokerMode::Zookeeper)
}

/// Whether every known broker uses ZooKeeper without the migration flag.
pub(crate) fn all_without_flag(view: &ClusterView<'_>) -> Truth {
    every_broker(view, |id| uses_plain_zookeeper(view, id))
}

/// Unknown if no broker is known.
pub(crate) fn any_broker(view: &ClusterView<'_>, fact: impl Fn(NodeId) -> Truth) -> Truth {
    if view.known_brokers.is_empty() {
        Truth::Unknown
    } else {
        Truth::any(view.known_brokers.iter().copied().map(fact))
    }
}

/// Unknown if no broker is known.
pub(crate) fn every_broker(view: &ClusterView<'_>, fact: impl Fn(NodeId) -> Truth) -> Truth {
    !any_broker(view, |id| !fact(id))
}

/// The brokers that have registered in KRaft mode, unless they are back on ZooKeeper.
pub(crate) fn moved_brokers(view: &ClusterView<'_>) -> Vec<NodeId> {
    let registered = view.log().into_iter().flat_map(|log| &log.records.brokers);
    registered
        .filter(|it| !it.migrating && !is_on_zookeeper(view, it.id).is_proven())
        .map(|it| it.id)
        .collect()
}
