//! Whether a node may stop now.
//!
//! [`MAY_STOP`] asks each rule in `BROKER_HARMS` and `CONTROLLER_HARMS` whether the restart would do harm. A
//! combined node must pass both lists. The results are combined in three-valued logic:
//!
//! - If a rule finds a harm, the node must not stop. The first such rule gives the reason, so the order matters.
//! - Otherwise, if a rule can't rule out its harm, the answer is unknown.
//! - The node may stop only if every rule has ruled out its harm.
//!
//! The rules judge the cluster as if the node had already stopped. The restart of a node that has failed often takes
//! nothing away, so two failed nodes don't wait for each other. A gate also requires `silent_nodes.rs`.

use crate::facts::brokers::BROKER_ON_ZOOKEEPER;
use crate::facts::cluster::CLUSTER_MATCH;
use crate::facts::control::is_controlled_by;
use crate::facts::course::{Leadership, Sign};
use crate::facts::identity::node_error;
use crate::facts::life::require_reached;
use crate::facts::migration_state::{IN_DUAL_WRITE, MIGRATION_STATE, POST_MIGRATION_OBSERVED};
use crate::facts::mode::{BROKER_MODE, LAST_KNOWN_BROKER_MODE, ZK_MIGRATION_READY, is_on_zookeeper};
use crate::facts::outages::lone_rejection_of_broker;
use crate::facts::roles::roles;
use crate::facts::standing::{is_fenced, is_shutting_down, is_useless, unsettled_brokers};
use crate::facts::start::{has_ended, has_no_process, state_on_disk};
use crate::facts::statements::is_given_up;
use crate::facts::values::ClusterMatch;
use crate::facts::zookeeper::ZOOKEEPER_REFUSES;
use crate::facts::{generation, is_hidden};
use crate::probe::snapshot::Generation;
use crate::probe::snapshot::log::{NONE, POST_MIGRATION};
use crate::rules::brokers::old_metadata::has_old_metadata;
use crate::rules::content::unstorable;
use crate::rules::migration::flag::REGISTERED_MIGRATION_FLAG;
use crate::rules::prelude::*;
use crate::rules::quorum::elections::LEADER_UNCHANGED;
use crate::rules::quorum::metadata_log::{LOST_RECORDS, METADATA_EXISTS, TOPICS_ONLY_ON_BROKERS};
use crate::rules::quorum::voters::KNOWS_VOTERS;
use crate::rules::replicas::placement::HAS_REPLICAS;
use crate::rules::restarts::majority::{has_no_majority_to_lose, is_entry_of, majority_is_lost};
use crate::rules::restarts::needed_replicas::replicas_are_needed;
use crate::rules::restarts::{do_both_hang, harmful};
use crate::rules::server_file::NextFile;
use crate::rules::settings::reported::{VOTERS, configs};
use crate::rules::topics::reported::reported_topics;

/// A harm that can't be ruled out leaves the answer unknown.
pub const MAY_STOP: Signal<bool> = signal("no harm by a restart", |view, subject| {
    let (id, is_broker, is_controller) = match subject {
        Subject::Broker(id) => (id, true, roles(view, id).is_controller),
        Subject::Controller(id) => (id, view.known_brokers.contains(&id), true),
        Subject::Quorum | Subject::Cluster => {
            return unknown(ErrorKind::NotApplicable, "only a node can restart", None);
        }
    };
    // A combined node stops in both roles. No harm of a broker applies if clients can't use that broker anyway.
    let mut harms: Vec<&Harm> = Vec::new();
    let is_past_migration = is_controller && has_stopped_past_migration(view, id);
    if is_broker && !is_useless(view, id).is_proven() && !is_first_broker(view, id, is_past_migration) {
        harms.extend(BROKER_HARMS.iter());
    }
    if is_controller && !is_past_migration {
        harms.extend(CONTROLLER_HARMS.iter());
    }
    not(any(harms.into_iter().map(|harm| harm(view, id))))
});

/// Whether this broker has no process, and no other one responds. Its start takes nothing from clients, but a KRaft broker
/// needs a controller, whose metadata decides about its replicas.
fn is_first_broker(view: &ClusterView<'_>, id: NodeId, is_own_controller: bool) -> bool {
    let broker = Subject::Broker(id);
    let uses_zookeeper = NextFile::of(view, broker).is_some_and(|file| !file.settings.mode().is_kraft());
    let has_metadata = uses_zookeeper || is_own_controller || view.any_responds(NodeKind::Controller);
    has_ended(view, broker) && !view.any_responds(NodeKind::Broker) && has_metadata
}

/// Whether this controller has no process, and its disk shows that no migration is under way. Its start can then neither
/// finalize one nor undo a rollback.
fn has_stopped_past_migration(view: &ClusterView<'_>, id: NodeId) -> bool {
    let controller = Subject::Controller(id);
    view.live_leader().is_err()
        && has_no_process(view, controller)
        && matches!(state_on_disk(view, controller), Some(NONE | POST_MIGRATION))
}

/// True with the reason as an example, if the restart of this node would do harm.
type Harm = fn(&ClusterView<'_>, NodeId) -> SignalResult<bool>;

const BROKER_HARMS: &[Harm] = &[
    other_broker_is_down,
    successor_rejects_logins,
    broker_needs_zookeeper,
    broker_cant_register,
    metadata_is_lost,
    nobody_elects_leaders,
    replicas_are_needed,
    successor_has_old_metadata,
];

const CONTROLLER_HARMS: &[Harm] = &[
    start_undoes_rollback,
    controller_needs_zookeeper,
    voters_are_missing,
    election_finalizes,
    election_stops_writes,
    majority_is_lost,
];

/// If the fact is true, the restart does harm for this reason.
fn harmful_if(fact: SignalResult<bool>, reason: &str) -> SignalResult<bool> {
    if fact?.value {
        harmful(reason)
    } else {
        measured(false, None)
    }
}

/// The controllers remove a fenced broker from all in-sync replicas, so its restart can only help. Brokers that hang
/// can't wait for each other, so `silent_nodes.rs` leaves that case to a person.
fn other_broker_is_down(view: &ClusterView<'_>, id: NodeId) -> SignalResult<bool> {
    if is_fenced(view, id).is_proven() {
        return measured(false, None);
    }
    let others = unsettled_brokers(view)
        .iter()
        .copied()
        .filter(|other| *other != id && !do_both_hang(view, id, *other));
    any(others.map(|other| must_wait_for(view, id, other)))
}

/// Whether the broker `id` must keep running because of the state of the broker `other`.
fn must_wait_for(view: &ClusterView<'_>, id: NodeId, other: NodeId) -> SignalResult<bool> {
    match view.broker(other) {
        Ok(_) if is_shutting_down(view, other).is_proven() && !is_shutting_down(view, id).is_proven() => {
            harmful(format!("broker {other} is shutting down"))
        }
        Ok(_) => measured(false, None),
        Err(failure) if failure.error.kind.is_access_denied() => Err(failure),
        Err(_) if is_given_up(view, other) => measured(false, None),
        // A broker without replicas has been emptied for its removal.
        Err(_) if HAS_REPLICAS.truth(view, Subject::Broker(other)).is_ruled_out() => measured(false, None),
        Err(_) if view.life(Subject::Broker(other)) == Life::Hangs => {
            harmful(format!("broker {other} isn't responding"))
        }
        Err(_) if view.life(Subject::Broker(other)) == Life::StartsOrStops => {
            harmful(format!("broker {other} is starting or stopping"))
        }
        Err(_) => {
            require_reached(view, Subject::Broker(other)).and_then(|()| harmful(format!("broker {other} is down")))
        }
    }
}

/// Such a broker stays in sync as a follower, but might refuse every client as a leader.
/// Two failed brokers don't wait for each other.
fn successor_rejects_logins(view: &ClusterView<'_>, id: NodeId) -> SignalResult<bool> {
    if lone_rejection_of_broker(view, id).is_some() || view.broker(id).is_err() {
        return measured(false, None);
    }
    let others = view.known_brokers.iter().copied();
    // A rejected password only concerns the user of kraft-check.
    let mut errors = others.filter_map(|other| lone_rejection_of_broker(view, other));
    let error = errors.find(|it| it.kind == ErrorKind::TicketRejected);
    error.map_or_else(|| measured(false, None), |error| unavailable(error, None))
}

/// A broker with old metadata must not take over partitions. If this broker has old metadata itself, its restart can be
/// the cure. A fenced broker hands over nothing and takes over nothing.
fn successor_has_old_metadata(view: &ClusterView<'_>, id: NodeId) -> SignalResult<bool> {
    if is_fenced(view, id).is_proven() || has_old_metadata(view, id).is_ok_and(|is_old| is_old) {
        return measured(false, None);
    }
    let may_take_over =
        |other: &NodeId| *other != id && view.broker(*other).is_ok() && !is_fenced(view, *other).is_proven();
    let suspects = view.once.may_have_old_metadata.get_or_init(|| {
        let brokers = view.known_brokers.iter().copied();
        brokers
            .filter(|other| !matches!(has_old_metadata(view, *other), Ok(false)))
            .collect()
    });
    any(suspects.iter().copied().filter(may_take_over).map(|other| {
        if has_old_metadata(view, other)? && shares_partition(view, id, other) {
            harmful(format!("broker {other} would take over, but has old metadata"))
        } else {
            measured(false, None)
        }
    }))
}

fn shares_partition(view: &ClusterView<'_>, one: NodeId, other: NodeId) -> bool {
    let mut sets = reported_topics(view)
        .0
        .into_iter()
        .flat_map(|(_, topics)| topics.replica_sets());
    sets.any(|set| set.in_sync.contains(&one) && set.in_sync.contains(&other))
}

const WITHOUT_ZOOKEEPER: &str = "it couldn't start again, because ZooKeeper refuses connections";

/// ZooKeeper gets no request if no node needs it, or if only the leader knows its address.
fn zookeeper_refuses(view: &ClusterView<'_>) -> SignalResult<bool> {
    match ZOOKEEPER_REFUSES.read(view, Subject::Cluster) {
        Err(failure) if failure.error.kind == ErrorKind::NotAsked && !view.is_leader_hidden() => measured(false, None),
        refuses => refuses,
    }
}

fn broker_needs_zookeeper(view: &ClusterView<'_>, id: NodeId) -> SignalResult<bool> {
    let uses_zookeeper = BROKER_MODE
        .at_most(BrokerMode::Migration)
        .holds(view, Subject::Broker(id));
    harmful_if(all([zookeeper_refuses(view), uses_zookeeper]), WITHOUT_ZOOKEEPER)
}

fn controller_needs_zookeeper(view: &ClusterView<'_>, id: NodeId) -> SignalResult<bool> {
    let has_flag = REGISTERED_MIGRATION_FLAG.read(view, Subject::Controller(id));
    harmful_if(all([zookeeper_refuses(view), has_flag]), WITHOUT_ZOOKEEPER)
}

/// A broker registers with the leader, which it finds through its list of voters. Only a dynamic quorum needs no list.
fn broker_cant_register(view: &ClusterView<'_>, id: NodeId) -> SignalResult<bool> {
    let broker = Subject::Broker(id);
    let uses_quorum = BROKER_MODE
        .satisfies(view, broker, |mode| mode.upper_bound() >= BrokerMode::Migration)
        .is_proven();
    let Ok(leader) = view.live_leader() else {
        return measured(false, None);
    };
    if !uses_quorum {
        return measured(false, None);
    }
    if CLUSTER_MATCH
        .is(ClusterMatch::Other)
        .truth(view, Subject::Quorum)
        .is_proven()
    {
        return harmful("it couldn't register again, because the controllers have another cluster id");
    }
    if leader.quorum_info.is_dynamic() {
        return measured(false, None);
    }
    let (configs, evidence) = match configs(view, broker) {
        Err(failure) if !is_hidden(failure.error.kind) => return measured(false, None),
        configs => configs?,
    };
    if configs
        .value(VOTERS)
        .is_none_or(|voters| voters.split(',').any(|voter| is_entry_of(leader.id(), voter)))
    {
        return measured(false, evidence);
    }
    harmful(format!(
        "its {VOTERS} lacks controller {}, which leads, so it couldn't register again",
        leader.id()
    ))
}

/// A broker that starts drops the replicas of all topics that the controllers don't have.
pub(crate) fn metadata_is_lost(view: &ClusterView<'_>, id: NodeId) -> SignalResult<bool> {
    if is_on_zookeeper(view, id).is_proven() || !view.live_leader().is_ok_and(|leader| !leader.is_followed_by(id)) {
        return measured(false, None);
    }
    let reason = format!(
        "the controllers have lost metadata, so it would {}",
        fate_of_stray_replicas(view, id)
    );
    if LOST_RECORDS
        .satisfies(view, Subject::Broker(id), |lost| lost.value > 0)
        .is_proven()
    {
        return harmful(reason);
    }
    let has_other_topics = TOPICS_ONLY_ON_BROKERS.at_least(1).holds(view, Subject::Quorum);
    harmful_if(
        any([has_other_topics, not(METADATA_EXISTS.read(view, Subject::Quorum))]),
        &reason,
    )
}

/// Up to Kafka 3.6, a broker deletes stray replicas after a minute. Later releases only rename them (KAFKA-14616).
fn fate_of_stray_replicas(view: &ClusterView<'_>, id: NodeId) -> &'static str {
    match view.broker(id).ok().and_then(|(node, _)| node.versions()?.releases()) {
        Some((oldest, _)) if oldest.minor() >= (3, 7) => "rename its partition directories to *-stray",
        Some((_, newest)) if newest.minor() < (3, 7) => "delete its replicas",
        _ => "delete its replicas, or rename them to *-stray from Kafka 3.7 on",
    }
}

/// Controllers that a rollback has stopped would take over the cluster again, with old metadata. Only a person knows
/// whether a rollback or a failure has stopped them.
fn start_undoes_rollback(view: &ClusterView<'_>, id: NodeId) -> SignalResult<bool> {
    let (Err(without_quorum), Err(_)) = (view.live_leader(), view.controller(id)) else {
        return measured(false, None);
    };
    if matches!(view.leadership(), Leadership::Vacant(_)) {
        return measured(false, None);
    }
    // Until the next step of the rollback, `/controller` still names the stopped controllers.
    let are_all_stopped =
        view.direction().shows(Sign::ControllersGone) && view.life(Subject::Controller(id)) != Life::Hangs;
    if are_all_stopped || !is_controlled_by(view, Control::Controllers).is_proven() {
        return Err(without_quorum);
    }
    measured(false, None)
}

/// The first controller that restarted without its list of voters shows what the others have in their files.
fn voters_are_missing(view: &ClusterView<'_>, id: NodeId) -> SignalResult<bool> {
    if !view.live_leader().is_ok_and(|leader| !leader.quorum_info.is_dynamic()) {
        return measured(false, None);
    }
    let others = view
        .known_controllers
        .iter()
        .copied()
        .filter(|other| *other != id && view.controller(*other).is_ok());
    any(others.map(|other| has_lost_voters(view, other)))
}

fn has_lost_voters(view: &ClusterView<'_>, other: NodeId) -> SignalResult<bool> {
    match KNOWS_VOTERS.read(view, Subject::Controller(other)) {
        Ok(knows) if !knows.value => harmful(format!(
            "controller {other} has lost {VOTERS}, so correct the files of all controllers first"
        )),
        Err(failure) if is_hidden(failure.error.kind) => Err(failure),
        // After a lost response, a node gets no further request.
        Err(_) if let Some(error) = view.controller(other).ok().and_then(node_error) => unavailable(error, None),
        _ => measured(false, None),
    }
}

const WITHOUT_LEADER: &str = "the controllers have no leader";

/// The partitions of a broker that stops need new leaders. If the KRaft controllers elect these, the controllers need a
/// stable leader themselves.
fn nobody_elects_leaders(view: &ClusterView<'_>, id: NodeId) -> SignalResult<bool> {
    let (is_leaderless, reason) = match view.live_leader() {
        Ok(_) if LEADER_UNCHANGED.truth(view, Subject::Quorum).is_ruled_out() => {
            (measured(true, None), "the controllers have just elected another leader")
        }
        Ok(_) => return measured(false, None),
        Err(_) if view.leadership().seems_lost() => (measured(true, None), WITHOUT_LEADER),
        Err(failure) => (Err(failure), WITHOUT_LEADER),
    };
    harmful_if(all([waits_for_quorum(view, id), is_leaderless]), reason)
}

/// Whether this broker must not stop before the KRaft controllers have a leader.
fn waits_for_quorum(view: &ClusterView<'_>, id: NodeId) -> SignalResult<bool> {
    match LAST_KNOWN_BROKER_MODE.read(view, Subject::Broker(id)) {
        Ok(mode) if mode.upper_bound() == BrokerMode::Zookeeper => measured(false, None),
        // The restart of a combined node can be what brings the leader back.
        Ok(mode) if mode.value == BrokerMode::Kraft => measured(!roles(view, id).is_combined(), None),
        // In migration mode, a broker is the active controller until Kafka migrates the metadata.
        _ if is_controlled_by(view, Control::Broker).is_proven() => measured(false, None),
        Ok(_) => measured(true, None),
        Err(unknown_mode) => Err(unknown_mode),
    }
}

/// The first elected controller without the migration flag finalizes the migration. So no stop may cause an election
/// while another controller lacks the migration flag, or might lack it.
fn election_finalizes(view: &ClusterView<'_>, id: NodeId) -> SignalResult<bool> {
    let without_flag = controllers_without_flag(view);
    // The restart of such a controller is how it gets the migration flag back.
    if without_flag.contains(&id) || !can_cause_election(view, id) {
        return measured(false, None);
    }
    if let Some(other) = without_flag.first()
        && may_be_in_dual_write(view)
    {
        return harmful(format!(
            "the election of controller {other} would finalize the migration"
        ));
    }
    let others = view
        .known_controllers
        .iter()
        .filter(|other| **other != id && may_be_elected(view, **other));
    let any_lacks_flag =
        any(others.map(|other| not(REGISTERED_MIGRATION_FLAG.read(view, Subject::Controller(*other)))));
    harmful_if(
        all([IN_DUAL_WRITE.read(view, Subject::Quorum), any_lacks_flag]),
        "an election would finalize the migration",
    )
}

/// A controller that is down, in a quorum without a leader, only takes part in an election after its own start.
fn may_be_elected(view: &ClusterView<'_>, id: NodeId) -> bool {
    let is_down = view.life(Subject::Controller(id)).seems_offline();
    !(is_down && has_no_majority_to_lose(view, id))
}

/// Brokers that use ZooKeeper get no new partition leaders from a controller that can't write to ZooKeeper.
fn election_stops_writes(view: &ClusterView<'_>, id: NodeId) -> SignalResult<bool> {
    let Some([item, ..]) = unstorable(view) else {
        return measured(false, None);
    };
    if !can_cause_election(view, id) {
        return measured(false, None);
    }
    let reason = format!("the next active controller would write nothing to ZooKeeper, which can't store {item}");
    harmful_if(BROKER_ON_ZOOKEEPER.read(view, Subject::Quorum), &reason)
}

/// Only the stop of the leader causes an election, but without a known leader any restart can decide one. A leader with
/// Kafka 4 has finished the migration, so the election doesn't matter.
fn can_cause_election(view: &ClusterView<'_>, id: NodeId) -> bool {
    view.live_leader().map_or(true, |leader| {
        leader.id() == id && generation(leader.node) != Some(Generation::KraftOnly)
    })
}

fn may_be_in_dual_write(view: &ClusterView<'_>) -> bool {
    let state = MIGRATION_STATE.read(view, Subject::Quorum);
    state.map_or(true, |state| {
        (state.value..=state.upper_bound()).contains(&ZkMigrationState::Migration)
    })
}

/// The controllers that lack the migration flag, although others have it or a broker uses ZooKeeper. The election of
/// such a controller would finalize the migration. Empty once the migration is finalized.
pub(crate) fn controllers_without_flag(view: &ClusterView<'_>) -> Vec<NodeId> {
    let is_finalized = POST_MIGRATION_OBSERVED.truth(view, Subject::Quorum).is_proven();
    let flag = |id: &NodeId| {
        ZK_MIGRATION_READY
            .read(view, Subject::Controller(*id))
            .ok()
            .map(|flag| flag.value)
    };
    let needs_flag = !is_finalized
        && (BROKER_ON_ZOOKEEPER.truth(view, Subject::Quorum).is_proven()
            || view.known_controllers.iter().any(|id| flag(id) == Some(true)));
    if !needs_flag {
        return Vec::new();
    }
    view.known_controllers
        .iter()
        .copied()
        .filter(|id| flag(id) == Some(false))
        .collect()
}
