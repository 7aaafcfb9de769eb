//! The protocol between ZooKeeper brokers, which `inter.broker.protocol.version` sets for each of them.

use crate::facts::evidence::Evidence;
use crate::facts::mode::{any_broker, is_on_zookeeper};
use crate::facts::releases::metadata_version;
use crate::facts::subject::{Subject, list};
use crate::facts::truth::{Truth, all};
use crate::facts::view::ClusterView;
use crate::facts::{Known, Measurement, Signal, SignalResult, measured, read_response, signal, unknown};
use crate::kafka::releases::metadata_version::{level, level_name};
use crate::kafka::releases::{self, Minor};
use crate::kafka::server_properties::settings::PROTOCOL_VERSION;
use crate::probe::snapshot::{ApiVersions, ErrorKind, NodeId, Release};
use crate::signals::configuration::configs;

/// The newest release with ZooKeeper.
const LAST: Minor = (3, 9);

/// A broker closes the connection if it doesn't understand the requests. So replicas on brokers with an older release leave
/// the set of in-sync replicas, and never return.
pub const PROTOCOL_UNDERSTOOD: Signal<bool> = signal("protocol that all brokers understand", |view, subject| {
    if !uses_zookeeper(view, subject).is_proven() {
        return measured(true, None);
    }
    let own = protocol(view, subject)?;
    if oldest_release(view).is_some_and(|oldest| own <= oldest) {
        return Ok(Measurement::new(true, None));
    }
    let (mut older, mut failure) = (Vec::new(), None);
    for other in view.known_brokers.iter().map(|id| Subject::Broker(*id)).filter(|other| *other != subject) {
        match release(view, other) {
            Ok(release) if release.minor() < own => older.push(other),
            Ok(_) => {}
            Err(error) => failure = Some(error),
        }
    }
    match failure {
        Some(failure) if older.is_empty() => Err(failure),
        _ => {
            let example = format!("{}.{}, unlike {}", own.0, own.1, list(&older));
            Ok(Measurement::new(older.is_empty(), None).with_examples([example]))
        }
    }
});

pub const HAS_HIGHEST_PROTOCOL: Signal<bool> = signal("highest protocol among the brokers", |view, subject| {
    let own = protocol(view, subject)?;
    let higher = highest_protocol(view).filter(|highest| own < *highest);
    let example = higher.map(|(major, minor)| format!("{}.{} instead of {major}.{minor}", own.0, own.1));
    Ok(Measurement::new(higher.is_none(), None).with_examples(example))
});

/// Among the ZooKeeper brokers. `None` unless every broker is known to understand it.
pub(crate) fn highest_protocol(view: &ClusterView<'_>) -> Option<Minor> {
    *view.once.highest_protocol.get_or_init(|| {
        let brokers =
            view.known_brokers.iter().map(|id| Subject::Broker(*id)).filter(|it| uses_zookeeper(view, *it).is_proven());
        let highest = brokers.filter_map(|broker| protocol(view, broker).ok()).max()?;
        (highest <= oldest_release(view)?).then_some(highest)
    })
}

/// `None` unless all brokers report their release.
fn oldest_release(view: &ClusterView<'_>) -> Option<Minor> {
    let release = |id: &NodeId| release(view, Subject::Broker(*id)).ok().map(Release::minor);
    *view.once.oldest_release.get_or_init(|| view.known_brokers.iter().map(release).min()?)
}

/// Whether a broker runs a release that doesn't have this protocol.
pub(crate) fn is_above_a_release(view: &ClusterView<'_>, protocol: Minor) -> Truth {
    oldest_release(view).map(|oldest| oldest < protocol).into()
}

pub(crate) fn has_misunderstood_protocol(view: &ClusterView<'_>) -> Truth {
    any_broker(view, |id| !PROTOCOL_UNDERSTOOD.truth(view, Subject::Broker(id)))
}

/// Whether a ZooKeeper broker uses the protocol of 3.9. KRaft brokers have none.
pub const SPEAKS_3_9: Signal<bool> = signal("protocol of Kafka 3.9", |view, subject| {
    if !uses_zookeeper(view, subject).is_proven() {
        return measured(true, None);
    }
    measured(protocol(view, subject)? >= LAST, None)
});

/// Whether all ZooKeeper brokers run 3.9, so that only the protocol is left to raise.
pub(crate) fn all_run_3_9(view: &ClusterView<'_>) -> SignalResult<bool> {
    all(view.known_brokers.iter().map(|id| measured(release(view, Subject::Broker(*id))?.minor() >= LAST, None)))
}

/// The protocol that all brokers understand, which is that of the oldest release.
pub(crate) fn common_protocol(view: &ClusterView<'_>) -> Option<String> {
    let (major, minor) = oldest_release(view)?;
    Some(format!("{major}.{minor}"))
}

/// The oldest release of the brokers, if it can't migrate to KRaft.
pub(crate) fn release_to_replace(view: &ClusterView<'_>) -> Option<Release> {
    view.brokers().filter_map(|node| node.versions()?.release_before_migration()).min()
}

pub(crate) fn uses_zookeeper(view: &ClusterView<'_>, subject: Subject) -> Truth {
    match subject {
        Subject::Broker(id) => is_on_zookeeper(view, id),
        _ => Truth::False,
    }
}

fn release(view: &ClusterView<'_>, broker: Subject) -> Known<Release> {
    let node = view.node(broker)?;
    let (api_versions, evidence) = read_response(node, &node.api_versions, "ApiVersions", "ApiKeys")?;
    match ApiVersions::releases(api_versions) {
        Some((oldest, _)) => Ok(oldest),
        None => unknown(ErrorKind::NotShown, "the broker doesn't report its release", evidence),
    }
}

fn protocol(view: &ClusterView<'_>, broker: Subject) -> Known<Minor> {
    let (configs, evidence) = configs(view, broker)?;
    match configs.value(PROTOCOL_VERSION).and_then(releases::minor) {
        Some(protocol) => Ok(protocol),
        None => unknown(ErrorKind::NotShown, "the broker doesn't report inter.broker.protocol.version", evidence),
    }
}

pub const PROTOCOL_MATCHES_CONTROLLERS: Signal<bool> =
    signal("inter.broker.protocol.version that matches metadata.version", |view, subject| {
        let (version, evidence) = protocol_version(view, subject)?;
        let Some(finalized) = metadata_version(view) else {
            return unknown(ErrorKind::NotLoaded, "the metadata.version of the controllers is unknown", evidence);
        };
        let is_equal = level(version) == Some(finalized);
        let example = format!("{version}, but metadata.version is {}", level_name(finalized));
        Ok(Measurement::new(is_equal, evidence).with_examples([example]))
    });

pub(crate) fn protocol_version<'a>(view: &ClusterView<'a>, subject: Subject) -> Known<(&'a str, Evidence)> {
    let (configs, evidence) = configs(view, subject)?;
    if let Some(version) = configs.value("inter.broker.protocol.version") {
        return Ok((version, evidence));
    }
    unknown(ErrorKind::NotShown, "the node doesn't report inter.broker.protocol.version", evidence)
}
