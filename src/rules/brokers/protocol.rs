//! Brokers and controllers understand the `inter.broker.protocol.version` of each ZooKeeper broker.

use crate::facts::change::protocol_rise;
use crate::facts::cluster::is_one_cluster;
use crate::facts::mode::{BROKER_MODE, any_broker, is_on_zookeeper};
use crate::facts::releases::{has_confluent_level, metadata_version};
use crate::kafka::releases::changed_settings::is_set;
use crate::kafka::releases::metadata_version::{level, level_name, name};
use crate::kafka::releases::{self, Minor};
use crate::kafka::server_properties::settings::PROTOCOL_VERSION;
use crate::probe::snapshot::{ApiVersions, Release};
use crate::rules::commands::{after_format, format_storage};
use crate::rules::conditions::MIGRATED_AND_ON_ZOOKEEPER;
use crate::rules::manual_steps::BROKER_CONFIGURATION;
use crate::rules::migration::remedies::UPGRADE_BROKERS;
use crate::rules::prelude::*;
use crate::rules::server_file::NextFile;
use crate::rules::settings::reported::configs;

/// `lasting.rs` lists this check, so its failure is also a problem for `status`.
pub(crate) const PROTOCOL_FITS: Check = check(Definition {
    id: "protocol-understood",
    scope: KnownBrokers,
    span: Span::Between(Period::Zookeeper, Period::DualWrite),
    assertion: PROTOCOL_UNDERSTOOD.is(true),
    failure: Failure::Blocker(Severity::Critical),
    predicate: "use a protocol that all brokers understand",
    passed: "all brokers understand the protocol of {node}",
    failed: "other brokers don't understand the protocol of {node}{examples}",
    unknown: "can't tell whether all brokers understand the protocol of {node}",
    because: "Without inter.broker.protocol.version, a new release uses its own protocol, and old ones disconnect.",
    source: "observed with 3.9.2 next to 2.0.1, 2.8.2, 3.6.2 and 3.8.1",
    manual_steps: &[BROKER_CONFIGURATION],
    remedy: Remedy::new(
        "lower-protocol",
        "Set inter.broker.protocol.version of {nodes} as in {config}, and {restart}.",
    )
    .config(|view, _| common_protocol(view).map_or_default(set_protocol))
    .stops(Pace::InTurn),
})
.start_excuses(Excuse::Doubt)
.protects(&[Change::RaisesProtocol]);

pub(crate) const PROTOCOL_KEPT: Check = check(Definition {
    id: "protocol-kept",
    scope: KnownBrokers,
    span: Span::Only(Moment::Start),
    assertion: RISES_WITHOUT_LINE.is(false),
    failure: Failure::Blocker(Severity::Error),
    predicate: "keep their protocol",
    passed: "the protocol of {node} doesn't rise by accident",
    failed: "the file of {node} lacks inter.broker.protocol.version, so its protocol would rise{examples}",
    unknown: "can't tell whether the protocol of {node} rises",
    because: "Without this line, a broker uses the protocol of its release. The former release can't read what it then writes.",
    source: "KafkaConfig.scala: interBrokerProtocolVersion; the upgrade notes of Kafka",
    manual_steps: &[BROKER_CONFIGURATION],
    remedy: Remedy::new(
        "keep-protocol",
        "Put the line back into the file of {nodes}, as in {config}. To raise the protocol on purpose, write the new \
         version there instead.",
    )
    .config(|view, broker| {
        let rise = broker.id().and_then(|id| protocol_rise(id, view));
        rise.map_or_default(|((major, minor), _)| set_protocol(format!("{major}.{minor}")))
    }),
})
.acceptable(Risk::of_failure(
    Loss::Irreversible,
    "After this start, you can't roll back to the former release.",
))
.protects(&[Change::RaisesProtocol]);

/// If no broker has the line, a new release raises the protocol, and `file-fits-step` requires the line for that.
const RISES_WITHOUT_LINE: Signal<bool> = signal("higher protocol without its line", |view, broker| {
    let lacks_line = NextFile::of(view, broker).is_some_and(|file| !file.settings.has(PROTOCOL_VERSION));
    let mut of_brokers = view.brokers().flat_map(|node| &node.configs.result);
    let is_gone = lacks_line && of_brokers.any(|configs| is_set(configs, PROTOCOL_VERSION));
    let rise = protocol_rise(broker_id(broker)?, view).filter(|_| is_gone);
    let example = rise.map(|(old, new)| format!("from {}.{} to {}.{}", old.0, old.1, new.0, new.1));
    Ok(Measurement::new(rise.is_some(), None).with_examples(example))
});

/// A broker closes the connection if it doesn't understand the requests. So replicas on brokers with an older release
/// leave the set of in-sync replicas, and never return.
pub const PROTOCOL_UNDERSTOOD: Signal<bool> = signal("protocol that all brokers understand", |view, subject| {
    let own = match subject.id().and_then(|id| protocol_rise(id, view)) {
        Some((_, next)) => next,
        None if uses_zookeeper(view, subject).is_proven() => protocol(view, subject)?,
        None => return measured(true, None),
    };
    if oldest_release(view).is_some_and(|oldest| own <= oldest) {
        return Ok(Measurement::new(true, None));
    }
    let mut older = Vec::new();
    let mut failure = None;
    for other in view
        .known_brokers
        .iter()
        .map(|id| Subject::Broker(*id))
        .filter(|other| *other != subject)
    {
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

pub(crate) fn uses_zookeeper(view: &ClusterView<'_>, subject: Subject) -> Truth {
    match subject {
        Subject::Broker(id) => is_on_zookeeper(view, id),
        _ => Truth::False,
    }
}

fn protocol(view: &ClusterView<'_>, broker: Subject) -> Known<Minor> {
    let (configs, evidence) = configs(view, broker)?;
    match configs.value(PROTOCOL_VERSION).and_then(releases::minor) {
        Some(protocol) => Ok(protocol),
        None => unknown(
            ErrorKind::NotShown,
            "the broker doesn't report inter.broker.protocol.version",
            evidence,
        ),
    }
}

/// `None` unless all brokers report their release.
fn oldest_release(view: &ClusterView<'_>) -> Option<Minor> {
    let release = |id: &NodeId| release(view, Subject::Broker(*id)).ok().map(Release::minor);
    *view
        .once
        .oldest_release
        .get_or_init(|| view.known_brokers.iter().map(release).min()?)
}

fn release(view: &ClusterView<'_>, broker: Subject) -> Known<Release> {
    let node = view.node(broker)?;
    let (api_versions, evidence) = read_response(node, &node.api_versions, "ApiVersions", "ApiKeys")?;
    match ApiVersions::releases(api_versions) {
        Some((oldest, _)) => Ok(oldest),
        None => unknown(ErrorKind::NotShown, "the broker doesn't report its release", evidence),
    }
}

/// The protocol that all brokers understand, which is that of the oldest release.
pub(crate) fn common_protocol(view: &ClusterView<'_>) -> Option<String> {
    let (major, minor) = oldest_release(view)?;
    Some(format!("{major}.{minor}"))
}

/// The lowest protocol that a responding broker uses.
pub(crate) fn protocol_in_use(view: &ClusterView<'_>) -> Option<String> {
    let brokers = view.known_brokers.iter().copied().map(Subject::Broker);
    let (major, minor) = brokers.filter_map(|broker| protocol(view, broker).ok()).min()?;
    Some(format!("{major}.{minor}"))
}

pub(crate) fn set_protocol(version: String) -> ConfigChange {
    ConfigChange {
        set: [(PROTOCOL_VERSION, Some(version))].into_iter().collect(),
        ..ConfigChange::default()
    }
}

pub(crate) const PROTOCOL_FITS_CONTROLLERS: Check = check(Definition {
    id: "protocol-matches-controllers",
    scope: ExpectedBrokers,
    span: Span::Between(Period::Preparation, Period::DualWrite),
    assertion: PROTOCOL_MATCHES_CONTROLLERS.is(true),
    failure: Failure::Blocker(Severity::Error),
    predicate: "have the protocol version of the controllers",
    passed: "{node} has the protocol version of the controllers",
    failed: "{node} has another protocol version than the controllers{examples}",
    unknown: "can't compare the protocol version of {node} with the controllers",
    because: "The controllers register only brokers that support their metadata.version. Before \
        the first broker is in migration mode, it is easier to format the controllers again, with \
        the release of the brokers.",
    source: "ClusterControlManager.java; observed on 3.9.1",
    manual_steps: &[BROKER_CONFIGURATION],
    remedy: Remedy::new(
        "match-protocol-version",
        "Set inter.broker.protocol.version of {nodes} to the release of metadata.version, and \
         {restart}. Otherwise, the controllers reject the broker: Unable to register because the \
         broker does not support finalized version of metadata.version.",
    )
    .config(|view, _| {
        metadata_version(view)
            .and_then(name)
            .map_or_default(|it| set_protocol(it.to_string()))
    })
    .stops(Pace::InTurn)
    .unless(&[Alternative {
        only_where: is_level_too_new,
        remedy: UPGRADE_BROKERS,
    }]),
})
.start_excuses(Excuse::Doubt)
.when(&PROTOCOL_COMPARABLE)
.unless(differ_from_most_brokers, FORMAT_FOR_RELEASE);

pub const PROTOCOL_MATCHES_CONTROLLERS: Signal<bool> = signal(
    "inter.broker.protocol.version that matches metadata.version",
    |view, subject| {
        let (version, evidence) = protocol_version(view, subject)?;
        let Some(finalized) = metadata_version(view) else {
            return unknown(
                ErrorKind::NotLoaded,
                "the metadata.version of the controllers is unknown",
                evidence,
            );
        };
        let is_equal = level(version) == Some(finalized);
        let example = format!("{version}, but metadata.version is {}", level_name(finalized));
        Ok(Measurement::new(is_equal, evidence).with_examples([example]))
    },
);

pub(crate) fn protocol_version<'a>(view: &ClusterView<'a>, subject: Subject) -> Known<(&'a str, Evidence)> {
    let (configs, evidence) = configs(view, subject)?;
    if let Some(version) = configs.value("inter.broker.protocol.version") {
        return Ok((version, evidence));
    }
    unknown(
        ErrorKind::NotShown,
        "the node doesn't report inter.broker.protocol.version",
        evidence,
    )
}

/// A broker exits if its protocol version is above its release.
fn is_level_too_new(view: &ClusterView<'_>) -> bool {
    metadata_version(view).is_some_and(|level| is_above_a_release(view, Release::of_level(level).minor()).is_proven())
}

/// Whether a broker runs a release that doesn't have this protocol.
pub(crate) fn is_above_a_release(view: &ClusterView<'_>, protocol: Minor) -> Truth {
    oldest_release(view).map(|oldest| oldest < protocol).into()
}

/// Confluent Server is left out, and the notice `protocol-not-compared` warns about that.
static PROTOCOL_COMPARABLE: Condition = applies(
    "to brokers that use ZooKeeper, except with Confluent Server",
    |view, subject| {
        all([
            measured(!has_confluent_level(view).is_proven(), None),
            BROKER_MODE.at_most(BrokerMode::Migration).holds(view, subject),
        ])
    },
);

/// Whether it is easier to format the controllers again than to restart most brokers.
fn differ_from_most_brokers(view: &ClusterView<'_>) -> bool {
    let differs = |id: &&NodeId| {
        PROTOCOL_MATCHES_CONTROLLERS
            .truth(view, Subject::Broker(**id))
            .is_ruled_out()
    };
    let differing = view.known_brokers.iter().filter(differs).count();
    differing * 2 > view.known_brokers.len()
        && is_one_cluster(view).is_proven()
        && (NO_BROKER_IN_MIGRATION.holds)(view, Subject::Quorum).is_ok_and(|holds| holds.value)
}

/// Once a broker is in migration mode, the controllers can't be set up again without a rollback.
pub(crate) static NO_BROKER_IN_MIGRATION: Condition =
    applies("before the first broker is in migration mode", |view, _| {
        let has_joined = |id: &NodeId| {
            BROKER_MODE
                .at_least(BrokerMode::Migration)
                .holds(view, Subject::Broker(*id))
        };
        not(any(view.known_brokers.iter().map(has_joined)))
    });

/// Formatting the controllers is cheaper than a restart of every broker, as long as no broker has joined them.
pub(crate) const FORMAT_FOR_RELEASE: Remedy = Remedy::new(
    "format-for-release",
    "Upgrade all brokers to the same release, and set inter.broker.protocol.version to this \
     release. Then stop {controllers}, delete the controllers' data, and format them with \
     {command}. No broker uses them yet.",
)
.on(Targets::Controllers)
.deletes_data()
.commands(|view, _| vec![format_storage(view, "FILE").args(["--release-version", "RELEASE"])])
.cautions(after_format)
.does(Operation::Erase);

/// After the metadata migration, a broker that the controllers reject is fenced.
pub(crate) const PROTOCOL_ACCEPTED: Check = PROTOCOL_FITS_CONTROLLERS.outside_gate().when(&NEEDS_REGISTRATION);

static NEEDS_REGISTRATION: Condition = applies(MIGRATED_AND_ON_ZOOKEEPER.text, |view, subject| {
    all([
        (PROTOCOL_COMPARABLE.holds)(view, subject),
        (MIGRATED_AND_ON_ZOOKEEPER.holds)(view, subject),
    ])
});

pub const HAS_HIGHEST_PROTOCOL: Signal<bool> = signal("highest protocol among the brokers", |view, subject| {
    let own = protocol(view, subject)?;
    let higher = highest_protocol(view).filter(|highest| own < *highest);
    let example = higher.map(|(major, minor)| format!("{}.{} instead of {major}.{minor}", own.0, own.1));
    Ok(Measurement::new(higher.is_none(), None).with_examples(example))
});

/// The highest protocol among the ZooKeeper brokers. `None` unless every broker is known to understand it.
pub(crate) fn highest_protocol(view: &ClusterView<'_>) -> Option<Minor> {
    *view.once.highest_protocol.get_or_init(|| {
        let brokers = view
            .known_brokers
            .iter()
            .map(|id| Subject::Broker(*id))
            .filter(|it| uses_zookeeper(view, *it).is_proven());
        let highest = brokers.filter_map(|broker| protocol(view, broker).ok()).max()?;
        (highest <= oldest_release(view)?).then_some(highest)
    })
}

pub(crate) fn has_misunderstood_protocol(view: &ClusterView<'_>) -> Truth {
    any_broker(view, |id| !PROTOCOL_UNDERSTOOD.truth(view, Subject::Broker(id)))
}

/// Whether a ZooKeeper broker uses the protocol of 3.9. KRaft brokers have none.
pub const SPEAKS_3_9: Signal<bool> = signal("protocol of Kafka 3.9", |view, subject| {
    view.node(subject)?;
    if !uses_zookeeper(view, subject).is_proven() {
        return measured(true, None);
    }
    measured(protocol(view, subject)? >= LAST, None)
});

/// Whether only the second rolling restart of the upgrade to 3.9 remains. With controllers, the protocol is fixed.
pub(crate) fn keeps_old_protocol(view: &ClusterView<'_>) -> bool {
    let is_old = |id| SPEAKS_3_9.truth(view, Subject::Broker(id)).is_ruled_out();
    view.phase() == Phase::OnZookeeper
        && all_run_3_9(view).is_ok_and(|it| it.value)
        && view.known_brokers.iter().copied().any(is_old)
}

/// Whether the question is about that restart. It can't be undone, so a loop only continues what a person has begun, and
/// a file must ask for it.
pub(crate) fn raises_protocol(view: &ClusterView<'_>) -> bool {
    let brokers = || view.known_brokers.iter().copied().map(Subject::Broker);
    let has_old_release = brokers().any(|it| release(view, it).is_ok_and(|it| it.minor() < LAST));
    if has_old_release || view.phase() != Phase::OnZookeeper {
        return false;
    }
    let protocols = Vec::from_iter(brokers().filter_map(|it| protocol(view, it).ok()));
    let has_begun = protocols.iter().any(|it| *it < LAST) && protocols.iter().any(|it| *it >= LAST);
    has_begun
        || match NextFile::of_question(view) {
            Some(file) if file.settings.has(PROTOCOL_VERSION) => {
                file.settings.value(PROTOCOL_VERSION).and_then(releases::minor) >= Some(LAST)
                    && protocols.iter().any(|it| *it < LAST)
            }
            Some(_) => keeps_old_protocol(view),
            None => keeps_old_protocol(view) && !view.declared.needs_next,
        }
}

/// The newest release with ZooKeeper.
const LAST: Minor = (3, 9);

/// Whether all ZooKeeper brokers run 3.9, so that only the protocol is left to raise.
pub(crate) fn all_run_3_9(view: &ClusterView<'_>) -> SignalResult<bool> {
    all(view
        .known_brokers
        .iter()
        .map(|id| measured(release(view, Subject::Broker(*id))?.minor() >= LAST, None)))
}

/// The oldest release of the brokers, if it can't migrate to KRaft.
pub(crate) fn release_to_replace(view: &ClusterView<'_>) -> Option<Release> {
    view.brokers()
        .filter_map(|node| node.versions()?.release_before_migration())
        .min()
}
