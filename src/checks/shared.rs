//! Checks that several stages share. A stage can override the condition of a check.

pub mod causes;
pub mod notices;
pub mod root_causes;

use crate::checks::conditions::{
    BROKER_ANSWERS, BROKER_LIST_INCOMPLETE, BROKER_NEEDS_ZOOKEEPER, BROKERS_AND_LEADER, BROKERS_DECLARED,
    CLUSTER_DECLARED, CONTROLLERS_DECLARED, DUAL_WRITE_CHECKED, NO_BROKER_ON_ZOOKEEPER,
};
use crate::checks::epochs::LEADER_OBEYS;
use crate::checks::manual_steps::{
    BROKERS, CLUSTER_ID_OF_BROKERS, CLUSTER_ID_OF_CONTROLLERS, CLUSTER_ID_ON_DISK, CONTROLLER_ZNODE, MIGRATION_ZNODE,
    REPLICATION, STATE, STATUS, TOPICS, ZOOKEEPER_BROKERS,
};
use crate::checks::question::Question;
use crate::checks::remedies::shared::{
    CHECK_ADDRESSES, CHECK_BROKER, CHECK_QUORUM, CHECK_VOTER, CONNECT_CONTROLLERS, GIVE_UP_CONTROLLERS, RESTART_LEADER,
    START_NODE, START_ZOOKEEPER, finish_removal,
};
use crate::checks::remedies::{Remedy, RemedyKind};
use crate::checks::scope::Scope::{Cluster, ExpectedBrokers, ExpectedControllers, KnownBrokers, Quorum, Voters};
use crate::checks::shared::causes::{NO_VOTE, REGISTRATION_REMAINS};
use crate::checks::shared::root_causes::{
    BROKER_FOLLOWS_QUORUM, BROKER_GETS_METADATA, BROKERS_NOT_COMMANDED, LEADER_STAYS,
};
use crate::checks::span::{Moment, Span};
use crate::checks::{Check, Definition, Failure, Severity, check};
use crate::facts::brokers::{BOOTSTRAP_BROKERS_IDENTIFIED, BROKER_LIST_READ};
use crate::facts::cluster::{BOOTSTRAP_CONTROLLERS_IDENTIFIED, CLUSTER_ID_MATCHES, CLUSTER_MATCH, DECLARED};
use crate::facts::control::{any_broker_uses_quorum, is_controlled_by};
use crate::facts::leader::FETCH_MAX;
use crate::facts::leadership::LIVE_LEADER;
use crate::facts::migration_state::MIGRATING_BROKERS;
use crate::facts::values::{ClusterMatch, Control, QuorumRole};
use crate::facts::view::ClusterView;
use crate::facts::zookeeper::ZOOKEEPER_REFUSES;
use crate::signals::dual_write::WRITES_ADVANCE;
use crate::signals::quorum::{ANSWERS_AS_CONTROLLER, HAS_NEW_DISK, QUORUM_ROLE, VOTER_LAG};
use crate::signals::split_quorum::all_controllers_respond;
use crate::signals::stop::harms::MAY_STOP;
use crate::signals::topics::EVERY_BROKER_FOUND;

pub(crate) const KEEP_CONTROLLER_DATA: &str = "Don't start the controllers with the migration flag on their old data, \
    because the elected controller then crashes. Don't delete their data if a KRaft broker uses this quorum.";
pub(crate) const ONE_VOTER_AT_A_TIME: &str = "Don't restart another controller until this one has caught up, because \
    the quorum could lose its majority.";

pub(crate) const CONTROLLER_VOTES: Check = check(Definition {
    id: "controller-votes",
    scope: ExpectedControllers,
    span: Span::Always,
    assertion: QUORUM_ROLE.is(QuorumRole::Voter),
    failure: Failure::Problem(Severity::Error),
    predicate: "are voters",
    passed: "{node} is a voter",
    failed: "{node} isn't a voter",
    unknown: "can't tell whether {node} is a voter",
    because: "Only voters keep the quorum alive when a controller fails. In a dynamic quorum, a new controller is an \
        observer until someone adds it.",
    source: "KIP-595, KIP-853: DescribeQuorum CurrentVoters and Observers",
    manual_steps: &[REPLICATION, STATUS],
    remedy: Remedy::new(
        "add-controller",
        "Add {nodes} to the quorum ({question}). In a static quorum, correct \
         controller.quorum.voters.",
    )
    .refers_to(|node| Question::gate("add-controller").about_id(node)),
})
.causes(NO_VOTE)
.never(
    "Don't format the controller with --standalone or --initial-controllers, because this creates a separate quorum.",
);

pub(crate) const CONTROLLER_ANSWERS: Check = check(Definition {
    id: "controller-answers",
    scope: ExpectedControllers,
    span: Span::Always,
    assertion: ANSWERS_AS_CONTROLLER.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "respond",
    passed: "{node} responds",
    failed: "{node} neither responds nor fetches the metadata log{examples}",
    unknown: "can't connect to {node}",
    because: "The next step of the migration needs every controller.",
    source: "ApiVersions lists Vote (52) on controller listeners only: listeners of VoteRequest.json",
    manual_steps: &[STATUS, REPLICATION],
    remedy: START_NODE,
});

pub(crate) const VOTER_HAS_DISK: Check = check(Definition {
    id: "voter-has-disk",
    scope: Voters,
    span: Span::Always,
    assertion: HAS_NEW_DISK.is(false),
    failure: Failure::Problem(Severity::Error),
    predicate: "vote with their current disk",
    passed: "{node} votes with its current disk",
    failed: "{node} has a new disk, but the quorum still waits for the old one",
    unknown: "can't tell whether {node} votes with its current disk",
    because: "A dynamic quorum knows each voter by its directory. Until the old one is removed, the new one can't \
        vote.",
    source: "KIP-853: ReplicaDirectoryId",
    manual_steps: &[REPLICATION],
    remedy: Remedy::new("replace-voter", "Continue with {question}, which shows the commands.")
        .refers_to(|node| Question::gate("replace-controller").about_id(node)),
})
.never("Don't restart another controller before that.");

pub(crate) const VOTER_CAUGHT_UP: Check = check(Definition {
    id: "voter-caught-up",
    scope: Voters,
    span: Span::Always,
    assertion: VOTER_LAG.at_most(FETCH_MAX),
    failure: Failure::Symptom(Severity::Error),
    predicate: "keep up with the leader",
    passed: "{node} keeps up with the leader",
    failed: "{node} is {value} behind the leader",
    unknown: "can't tell whether {node} keeps up with the leader",
    because: "A voter that lags behind can't replace a failed controller, so the next failure can stop the quorum.",
    source: "KIP-836: LastFetchTimestamp and LastCaughtUpTimestamp, by the leader's clock",
    manual_steps: &[REPLICATION],
    remedy: CHECK_VOTER,
})
.never(ONE_VOTER_AT_A_TIME);

pub(crate) const NO_UNEXPECTED_VOTER: Check = check(Definition {
    id: "no-unexpected-voter",
    scope: Voters,
    span: Span::Always,
    assertion: DECLARED.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "are in --expect-controllers",
    passed: "{node} is in --expect-controllers",
    failed: "{node} is a voter but not in --expect-controllers",
    unknown: "can't tell whether {node} is in --expect-controllers",
    because: "An unexpected voter can belong to another cluster, or be a controller that you don't monitor.",
    source: "KIP-595: DescribeQuorum CurrentVoters",
    manual_steps: &[STATUS],
    remedy: Remedy::new("declare-or-remove", "Add {nodes} to --expect-controllers, or remove {nodes} from the quorum."),
})
.when(&CONTROLLERS_DECLARED)
.never("Don't remove a voter before you know which cluster needs it.");

pub(crate) const SAME_CLUSTER: Check = check(Definition {
    id: "same-cluster",
    scope: Quorum,
    span: Span::Always,
    assertion: CLUSTER_MATCH.is(ClusterMatch::Same),
    failure: Failure::Problem(Severity::Error),
    predicate: "belongs to the same cluster as the brokers",
    passed: "the brokers and controllers belong to the same cluster",
    failed: "the brokers and controllers belong to different clusters{examples}",
    unknown: "can't tell whether the brokers and controllers belong to the same cluster",
    because: "Results about the brokers of one cluster and the controllers of another are worthless.",
    source: "KafkaRaftClient.handleFetchRequest compares the cluster id; KIP-595: brokers ask their leader \
        DescribeQuorum; KIP-919: DescribeCluster of controllers, 3.7+",
    manual_steps: &[CLUSTER_ID_OF_BROKERS, CLUSTER_ID_OF_CONTROLLERS],
    remedy: CHECK_ADDRESSES,
})
.when(&BROKERS_AND_LEADER);

pub(crate) const CONTROLLERS_KNOWN: Check = check(Definition {
    id: "controller-addresses-known",
    scope: Quorum,
    span: Span::Always,
    assertion: BOOTSTRAP_CONTROLLERS_IDENTIFIED.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "has no unidentified address in -C",
    passed: "every address in -C belongs to a known controller",
    failed: "an address in -C belongs to an unknown controller{examples}",
    unknown: "can't identify every controller in -C",
    because: "A response only counts if the id of the controller is known.",
    source: "KIP-853: DescribeQuorum Nodes, 3.9+; KIP-919: DescribeCluster of controllers, 3.7+",
    manual_steps: &[STATUS],
    remedy: Remedy::new("give-id", "Add the id of the controller to its address: -C ID@HOST:PORT."),
});

pub(crate) const BROKER_LISTS_OTHERS: Check = check(Definition {
    id: "broker-lists-others",
    scope: ExpectedBrokers,
    span: Span::Always,
    assertion: BROKER_LIST_READ.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "return the list of brokers",
    passed: "{node} returns the list of brokers",
    failed: "{node} doesn't return the list of brokers",
    unknown: "can't get the list of brokers from {node}",
    because: "An unexpected broker might only be in the list of a single broker, so every list is needed.",
    source: "Metadata: Brokers",
    manual_steps: &[BROKERS],
    remedy: CHECK_BROKER,
})
.symptom_of(BROKERS_NOT_COMMANDED)
.when(&BROKER_ANSWERS);

pub(crate) const BROKERS_KNOWN: Check = check(Definition {
    id: "broker-addresses-known",
    scope: Quorum,
    span: Span::Always,
    assertion: BOOTSTRAP_BROKERS_IDENTIFIED.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "has no unidentified address in -b",
    passed: "every address in -b belongs to a known broker",
    failed: "an address in -b belongs to an unknown broker{examples}",
    unknown: "can't identify every broker in -b",
    because: "An unidentified address can belong to a broker that still uses ZooKeeper.",
    source: "Metadata: Brokers. KRaft brokers don't list a broker that left the migration",
    manual_steps: &[BROKERS, ZOOKEEPER_BROKERS],
    remedy: Remedy::new(
        "declare-or-leave-out",
        "List all brokers in --expect-brokers, and remove addresses of former brokers from -b.",
    ),
})
.when(&BROKER_LIST_INCOMPLETE);

/// For steps that count as taken.
pub(crate) const NO_BROKER_FORGOTTEN: Check = check(Definition {
    id: "every-broker-found",
    scope: Quorum,
    span: Span::SinceStage,
    assertion: EVERY_BROKER_FOUND.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "knows every registered broker",
    passed: "every registered broker is known",
    failed: "a registered broker is down, and no broker lists it",
    unknown: "can't rule out offline brokers",
    because: "No broker lists a broker that is down, so the step could miss it.",
    source: "RegisterBrokerRecord of the metadata log; ControllerMetadataMetrics.java: FencedBrokerCount",
    manual_steps: &[BROKERS, STATUS],
    remedy: Remedy::new(
        "declare-brokers",
        "List all brokers in --expect-brokers. Then start the missing broker, or unregister it if you have removed it.",
    ),
});

pub(crate) const BROKER_IN_EXPECTED_CLUSTER: Check = check(Definition {
    id: "broker-of-cluster",
    scope: ExpectedBrokers,
    span: Span::Always,
    assertion: CLUSTER_ID_MATCHES.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "belong to the cluster in --expect-cluster-id",
    passed: "{node} belongs to the cluster in --expect-cluster-id",
    failed: "{node} doesn't belong to the cluster in --expect-cluster-id",
    unknown: "can't tell whether {node} belongs to the cluster in --expect-cluster-id",
    because: "A broker of another cluster says nothing about the state of this cluster.",
    source: "Metadata: ClusterId",
    manual_steps: &[CLUSTER_ID_OF_BROKERS, CLUSTER_ID_ON_DISK],
    remedy: CHECK_ADDRESSES,
})
.when(&CLUSTER_DECLARED);

pub(crate) const QUORUM_HAS_LEADER: Check = check(Definition {
    id: "quorum-has-leader",
    scope: Quorum,
    span: Span::Always,
    assertion: LIVE_LEADER.is(true),
    failure: Failure::Symptom(Severity::Critical),
    predicate: "has a leader",
    passed: "the controller quorum has a leader",
    failed: "the controller quorum has no leader",
    unknown: "can't tell whether the controller quorum has a leader",
    because: "Without a leader, Kafka can't change any metadata: no new topics, and no new partition leaders.",
    source: "KIP-595; KIP-836; KafkaRaftClient.java: a standby answers error 6 and zeros",
    manual_steps: &[STATUS, REPLICATION],
    remedy: CHECK_QUORUM,
})
.symptom_of(&[LEADER_STAYS])
.or_cheaper(all_controllers_respond, CONNECT_CONTROLLERS)
.never("Don't format a controller to repair the quorum, because the metadata can be lost.");

/// If a broker is still the active controller, the controllers are left over from an earlier attempt.
pub(crate) fn are_in_charge(view: &ClusterView<'_>) -> bool {
    any_broker_uses_quorum(view).is_proven() || !is_controlled_by(view, Control::Broker).is_proven()
}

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
    because: "Brokers that use ZooKeeper get no new topics and no new partition leaders, although every metric looks \
        healthy.",
    source: "KRaftMigrationDriver.java; observed on 3.9.1 after an election while ZooKeeper was unreachable for longer \
        than its session timeout",
    manual_steps: &[CONTROLLER_ZNODE, MIGRATION_ZNODE],
    remedy: GIVE_UP_CONTROLLERS,
})
.when(&DUAL_WRITE_CHECKED)
.or_cheaper(are_in_charge, RESTART_LEADER)
.never("Don't roll back to ZooKeeper before that, because the missing changes would be lost.");

pub(crate) const ZOOKEEPER_RUNS: Check = check(Definition {
    id: "zookeeper-runs",
    scope: Cluster,
    span: Span::Always,
    assertion: ZOOKEEPER_REFUSES.is(false),
    failure: Failure::Problem(Severity::Error),
    predicate: "has a running ZooKeeper",
    passed: "ZooKeeper doesn't refuse connections",
    failed: "ZooKeeper is down{examples}",
    unknown: "can't tell whether ZooKeeper is down",
    because: "A broker that uses ZooKeeper can't stop or start without it. It also gets no new partition leaders from \
        the controllers.",
    source: "KRaftMigrationDriver.java; observed on 3.9.1: the broker hangs for a minute, and then can't start",
    manual_steps: &[ZOOKEEPER_BROKERS],
    remedy: START_ZOOKEEPER,
})
.optional()
.when(&BROKER_NEEDS_ZOOKEEPER);

/// Also while no running broker uses ZooKeeper, as in a rollback or after a power failure.
pub(crate) const ZOOKEEPER_NEEDED: Check = Check { when: None, ..ZOOKEEPER_RUNS };

pub(crate) const NO_UNEXPECTED_BROKER: Check = check(Definition {
    id: "no-unexpected-broker",
    scope: KnownBrokers,
    span: Span::Always,
    assertion: DECLARED.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "are in --expect-brokers",
    passed: "{node} is in --expect-brokers",
    failed: "{node} is in the cluster but not in --expect-brokers",
    unknown: "can't tell whether {node} is in --expect-brokers",
    because: "The checks of a stage leave out unexpected brokers, so such a broker can be left on ZooKeeper.",
    source: "Metadata: Brokers",
    manual_steps: &[BROKERS],
    remedy: Remedy::new(
        "declare-or-stop",
        "Add {nodes} to --expect-brokers. To remove a broker instead, move its replicas away before you stop it.",
    ),
})
.when(&BROKERS_DECLARED);

pub(crate) const NO_REGISTRATION_LEFT: Check = check(Definition {
    id: "no-registration-left",
    scope: Quorum,
    span: Span::SinceStage,
    assertion: MIGRATING_BROKERS.at_most(0),
    failure: Failure::Problem(Severity::Error),
    predicate: "has no registered ZooKeeper broker",
    passed: "no ZooKeeper broker is registered",
    failed: "a ZooKeeper broker is still registered{examples}",
    unknown: "can't tell whether a ZooKeeper broker is still registered",
    because: "The registration belongs to a broker that never ran KRaft. It might be down.",
    source: "RegisterBrokerRecord of the metadata log: IsMigratingZkBroker; ControllerMetadataMetrics.java: \
        MigratingZkBrokerCount, Kafka 3.6 to 3.9",
    manual_steps: &[STATE, ZOOKEEPER_BROKERS],
    remedy: Remedy::new("move-or-unregister", "Start the registered broker in KRaft mode.")
        .cautions(|_, _| vec![finish_removal("If you have removed this broker, follow {question}.")]),
})
.optional()
.when(&NO_BROKER_ON_ZOOKEEPER)
.causes(REGISTRATION_REMAINS)
.never(
    "Don't unregister a broker that is running or has replicas. Don't finalize the migration while a ZooKeeper broker \
     is registered.",
);

/// Also checked for controllers.
pub(crate) const MAY_RESTART: Check = check(Definition {
    id: "may-restart",
    scope: KnownBrokers,
    span: Span::Only(Moment::Stop),
    assertion: MAY_STOP.is(true),
    failure: Failure::Problem(Severity::Error),
    predicate: "can stop without harm",
    passed: "{node} can stop without harm",
    failed: "{node} must not stop yet{examples}",
    unknown: "can't tell whether {node} can stop",
    because: "While a node is down, no partition may have too few in-sync replicas, the controllers need a majority, \
        and no election may finalize the migration.",
    source: "Metadata: IsrNodes; min.insync.replicas; DescribeQuorum",
    manual_steps: &[TOPICS, REPLICATION],
    remedy: Remedy::new("wait-to-restart", "Don't restart {nodes} yet. {question} shows what must be done first.")
        .kind(RemedyKind::Wait)
        .refers_to(|_| Question::status()),
})
.symptom_of(&[BROKER_FOLLOWS_QUORUM, BROKER_GETS_METADATA, LEADER_OBEYS]);
