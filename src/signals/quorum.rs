//! Signals of the controllers and their quorum.

use crate::facts::leader::{FETCH_MAX, newest_claims, quorum_evidence};
use crate::facts::mode::{ZK_MIGRATION_READY, mode_of};
use crate::facts::subject::Subject;
use crate::facts::truth::Truth;
use crate::facts::values::{BrokerMode, Millis, QuorumRole};
use crate::facts::view::ClusterView;
use crate::facts::{
    Known, Measurement, Signal, SignalResult, api_versions_evidence, controller_id, generation, measured,
    not_applicable, signal, unknown,
};
use crate::probe::snapshot::{
    ApiVersions, ControllerRegistration, ErrorKind, Generation, Node, NodeId, NodeKind, Replica,
};
use crate::signals::topics::EVERY_BROKER_FOUND;

pub(crate) fn two_leaders(view: &ClusterView<'_>) -> SignalResult<bool> {
    match newest_claims(&view.index).as_slice() {
        [] => unknown(ErrorKind::NotAsked, "no controller claims to be the leader", None),
        [(_, node, _), others @ ..] => measured(!others.is_empty(), quorum_evidence(node, "LeaderId")),
    }
}

pub(crate) fn role(view: &ClusterView<'_>, id: NodeId) -> SignalResult<QuorumRole> {
    let leader = view.live_leader()?;
    let has_node = |replicas: &[Replica]| replicas.iter().any(|replica| replica.id == id);
    let (role, field) = if has_node(&leader.quorum_info.voters) {
        (QuorumRole::Voter, "CurrentVoters")
    } else if has_node(&leader.quorum_info.observers) {
        (QuorumRole::Observer, "Observers")
    } else {
        (QuorumRole::Absent, "CurrentVoters")
    };
    let evidence = leader.evidence(field);
    match view.replaced_controllers().find(|(replaced_id, ..)| *replaced_id == id) {
        Some((_, node, error)) => {
            let message = format!(
                "controller {id} doesn't vote and {} doesn't respond ({}), so it was probably replaced",
                node.endpoint, error.message
            );
            unknown(error.kind, message, evidence)
        }
        None => measured(role, evidence),
    }
}

/// A controller that neither responds nor fetches from the leader is down.
pub(crate) fn answers(view: &ClusterView<'_>, id: NodeId) -> SignalResult<bool> {
    match (view.controller(id), view.live_leader()) {
        (Ok(node), _) => measured(true, api_versions_evidence(node, "ApiKeys")),
        (Err(failure), Ok(leader)) if view.standing(Subject::Controller(id)).is_member.is_ruled_out() => {
            let evidence = leader.evidence("LastFetchTimestamp");
            Ok(Measurement::new(false, evidence).with_examples([failure.error.message.into_owned()]))
        }
        (Err(failure), _) => Err(failure),
    }
}

pub(crate) fn is_whole(view: &ClusterView<'_>) -> SignalResult<bool> {
    let leader = view.live_leader()?;
    let evidence = leader.evidence("CurrentVoters");
    if leader.quorum_info.is_dynamic() && view.voters.len() == 1 && view.declared.controllers.is_none() {
        let message = "the dynamic quorum has only its first voter, and --expect-controllers isn't set";
        return unknown(ErrorKind::NoExpectation, message, evidence);
    }
    measured(true, evidence)
}

/// The migration flag at the controller's last start (Kafka 3.7 and later).
pub(crate) fn registered_flag(view: &ClusterView<'_>, id: NodeId) -> Option<Measurement<bool>> {
    let log = view.log().ok()?;
    Some(Measurement::new(log.controller(id)?.zk_migration_ready, log.evidence("RegisterControllerRecord")))
}

pub(crate) fn runs_kafka_4(view: &ClusterView<'_>, id: NodeId) -> SignalResult<bool> {
    match (view.controller(id), registered_flag(view, id)) {
        (Ok(node), _) => {
            measured(generation(node) == Some(Generation::KraftOnly), api_versions_evidence(node, "ApiKeys"))
        }
        // Kafka 4 can't register with the migration flag, so such a registration proves an older release.
        (Err(_), Some(flag)) if flag.value => measured(false, flag.evidence),
        (Err(failure), _) => Err(failure),
    }
}

pub const KAFKA_4_CONTROLLER: Signal<bool> = signal("any controller on Kafka 4", |view, _| {
    let mut controllers = view.probe.nodes_of(NodeKind::Controller);
    if let Some(node) = controllers.find(|node| generation(node) == Some(Generation::KraftOnly)) {
        return measured(true, api_versions_evidence(node, "ApiKeys"));
    }
    let results = view.known_controllers.iter().map(|id| runs_kafka_4(view, *id));
    let no_controller = unknown(ErrorKind::NoAddress, "no controller is known", None);
    results.reduce(Result::and).unwrap_or(no_controller)
});

/// How far `metadata.version` can be upgraded, by the registrations of all nodes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UpgradeLimit {
    pub current: i16,
    pub highest: i16,
    /// The nodes that support less than others. Empty if all support the same.
    pub limited_by: Vec<Subject>,
}

/// `None` if unknown. Controllers register from `metadata.version` 3.7 on.
pub(crate) fn upgrade_limit(view: &ClusterView<'_>) -> Option<UpgradeLimit> {
    let log = view.log().ok()?;
    if log.records.controllers.is_empty() {
        return None;
    }
    let controllers = log.records.controllers.iter();
    let controllers = controllers.map(|it| Some((Subject::Controller(it.id), it.metadata_version?.1)));
    // A broker in migration mode registers the version that it was configured with.
    let brokers = log.records.brokers.iter().filter(|broker| mode_of(broker) == BrokerMode::Kraft);
    let brokers = brokers.map(|it| Some((Subject::Broker(it.id), it.metadata_version?.1)));
    let supported: Vec<(Subject, i16)> = controllers.chain(brokers).collect::<Option<_>>()?;
    let (highest, newest) = (supported.iter().map(|it| it.1).min()?, supported.iter().map(|it| it.1).max()?);
    let limits = supported.iter().filter(|it| it.1 == highest && highest < newest);
    Some(UpgradeLimit { current: log.metadata_version()?, highest, limited_by: limits.map(|it| it.0).collect() })
}

/// Controllers that were replaced but are still registered. Needs metadata.version 3.7 or later, as registrations do.
pub const REPLACED_CONTROLLERS: Signal<u64> =
    signal("number of replaced controllers that are still registered", |view, _| {
        let replaced: Vec<Subject> = replaced(view)?.into_iter().map(|it| Subject::Controller(it.id)).collect();
        Ok(Measurement::count(&replaced, view.log()?.evidence("RegisterControllerRecord")))
    });

/// Controllers that are registered but neither vote nor fetch. A new controller of a dynamic quorum is a live observer
/// before it votes.
pub fn replaced<'a>(view: &ClusterView<'a>) -> Known<Vec<&'a ControllerRegistration>> {
    let (leader, log) = (view.live_leader()?, view.log()?);
    let is_replaced = |id: NodeId| !view.voters.contains(&id) && !leader.is_live_observer(id);
    Ok(log.records.controllers.iter().filter(|controller| is_replaced(controller.id)).collect())
}

/// Falls back to the controller's registration in the metadata log.
pub const REGISTERED_MIGRATION_FLAG: Signal<bool> =
    signal("zkMigrationReady", |view, subject| match (ZK_MIGRATION_READY.read(view, subject), subject) {
        (Err(failure), Subject::Controller(id)) => registered_flag(view, id).ok_or(failure),
        (result, _) => result,
    });

pub const RUNS_KAFKA_4: Signal<bool> =
    signal("controller on Kafka 4", |view, subject| runs_kafka_4(view, controller_id(subject)?));

pub const ANSWERS_AS_CONTROLLER: Signal<bool> =
    signal("response as a controller", |view, subject| answers(view, controller_id(subject)?));

/// A dynamic quorum starts with one voter, and the other controllers are added later.
pub const QUORUM_IS_WHOLE: Signal<bool> = signal("complete list of voters", |view, _| is_whole(view));

/// Raft allows only one leader per epoch, so two leaders belong to two quorums.
pub const TWO_LEADERS: Signal<bool> = signal("two leaders in one epoch", |view, _| two_leaders(view));

/// Brokers that fetch the metadata log are observers.
pub const QUORUM_ROLE: Signal<QuorumRole> = signal("quorum role", |view, subject| match subject {
    Subject::Broker(id) | Subject::Controller(id) => role(view, id),
    Subject::Quorum | Subject::Cluster => not_applicable(subject),
});

/// Time since the voter last fetched or was last caught up, whichever is longer, by the leader's clock.
pub const VOTER_LAG: Signal<Millis> =
    signal("lag behind the leader", |view, subject| view.live_leader()?.lag(controller_id(subject)?));

pub(crate) fn is_caught_up(view: &ClusterView<'_>, voter: NodeId) -> Truth {
    VOTER_LAG.at_most(FETCH_MAX).truth(view, Subject::Controller(voter))
}

pub(crate) const VOTERS: &str = "controller.quorum.voters";
pub(crate) const BOOTSTRAP_SERVERS: &str = "controller.quorum.bootstrap.servers";

/// Only voters of a dynamic quorum have directory ids. The finalized `kraft.version` proves nothing, because Kafka 3.9
/// accepts 1 without an effect.
pub const QUORUM_IS_DYNAMIC: Signal<bool> = signal("directory ids of all voters", |view, _| {
    let leader = view.live_leader()?;
    measured(leader.quorum_info.is_dynamic(), leader.evidence("CurrentVoters"))
});

pub(crate) fn is_dynamic(view: &ClusterView<'_>) -> Truth {
    QUORUM_IS_DYNAMIC.truth(view, Subject::Quorum)
}

/// Kafka 4.1 and newer can turn a static quorum into a dynamic one.
pub(crate) fn can_become_dynamic(view: &ClusterView<'_>) -> bool {
    let is_new_enough = |node: &Node| {
        let releases = node.versions().and_then(ApiVersions::releases);
        releases.is_some_and(|(oldest, _)| oldest.minor() >= (4, 1))
    };
    let all_known = EVERY_BROKER_FOUND.truth(view, Subject::Quorum).is_proven();
    view.live_leader().is_ok() && all_known && view.nodes().all(|(_, node)| is_new_enough(node))
}

/// Such a controller is an observer, and the quorum waits for its former directory.
pub const HAS_NEW_DISK: Signal<bool> = signal("new disk of a voter", |view, subject| {
    let (id, leader) = (controller_id(subject)?, view.live_leader()?);
    measured(leader.has_new_disk(id), leader.evidence("Observers"))
});
