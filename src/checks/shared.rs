//! Checks that several stages share. A stage can override the condition of a check.

pub mod causes;
pub mod notices;
pub mod remedies;

use crate::checks::conditions::{
    BROKER_ANSWERS, BROKER_LIST_INCOMPLETE, BROKER_NEEDS_ZOOKEEPER, BROKERS_AND_LEADER, BROKERS_DECLARED,
    CLUSTER_DECLARED, CONTROLLERS_DECLARED, DUAL_WRITE_CHECKED, NO_BROKER_ON_ZOOKEEPER,
};
use crate::checks::manual_steps::{
    BROKERS, CLUSTER_ID_OF_BROKERS, CLUSTER_ID_OF_CONTROLLERS, CLUSTER_ID_ON_DISK, CONTROLLER_ZNODE, MIGRATION_ZNODE,
    REPLICATION, STATE, STATUS, TOPICS, ZOOKEEPER_BROKERS,
};
use crate::checks::remedy::Targets;
use crate::checks::scope::Subjects::{Cluster, ExpectedBrokers, ExpectedControllers, KnownBrokers, Quorum, Voters};
use crate::checks::shared::causes::{NO_VOTE, REGISTRATION_REMAINS, any_broker_uses_quorum};
use crate::checks::shared::remedies::{
    CHECK_ADDRESSES, CHECK_BROKER, CHECK_QUORUM, CHECK_VOTER, FORMAT_CONTROLLERS, RESTART_LEADER, START_NODE,
    START_ZOOKEEPER,
};
use crate::checks::{Check, Severity, check};
use crate::probe::snapshot::Znodes;
use crate::signals::assertion::Assertion;
use crate::signals::brokers::{BOOTSTRAP_BROKERS_IDENTIFIED, BROKER_LIST_READ};
use crate::signals::cluster::{CLUSTER_ID_MATCHES, CLUSTER_MATCH, DECLARED};
use crate::signals::leader::FETCH_MAX;
use crate::signals::migration_state::MIGRATING_BROKERS;
use crate::signals::quorum::{
    ANSWERS_AS_CONTROLLER, BOOTSTRAP_CONTROLLERS_IDENTIFIED, HAS_NEW_DISK, LIVE_LEADER, QUORUM_ROLE, VOTER_LAG,
};
use crate::signals::stop::harms::MAY_STOP;
use crate::signals::topics::EVERY_BROKER_FOUND;
use crate::signals::values::{ClusterMatch, QuorumRole};
use crate::signals::view::ClusterView;
use crate::signals::zookeeper::{DUAL_WRITE_ACTIVE, ZOOKEEPER_REFUSES};

pub(crate) const KEEP_CONTROLLER_DATA: &str = "Don't start the controllers with the migration flag on their old data, \
    because the elected controller then crashes. Don't delete their data if a KRaft broker uses this quorum.";
pub(crate) const ONE_VOTER_AT_A_TIME: &str = "Don't restart another controller until this one has caught up, because \
    the quorum could lose its majority.";

pub(crate) const CONTROLLER_VOTES: Check =
    check("controller-votes", ExpectedControllers, Assertion::QuorumRole(QUORUM_ROLE.is(QuorumRole::Voter)))
        .severity(Severity::Error)
        .predicate("are voters")
        .texts("{node} is a voter", "{node} isn't a voter", "can't tell whether {node} is a voter")
        .because(
            "Only voters keep the quorum alive when a controller fails. In a dynamic quorum, a new controller is an \
             observer until someone adds it.",
        )
        .source("KIP-595, KIP-853: DescribeQuorum CurrentVoters and Observers")
        .causes(NO_VOTE)
        .manual_steps(&[REPLICATION, STATUS])
        .remedy(
            "add-controller",
            "Add {nodes} to the quorum (kraft-check gate add-controller {id}). In a static quorum, correct \
             controller.quorum.voters.",
        )
        .never(
            "Don't format the controller with --standalone or --initial-controllers, because this creates a separate \
             quorum.",
        );

pub(crate) const CONTROLLER_ANSWERS: Check =
    check("controller-answers", ExpectedControllers, Assertion::Truth(ANSWERS_AS_CONTROLLER.is(true)))
        .severity(Severity::Error)
        .predicate("respond")
        .texts("{node} responds", "{node} is down{examples}", "can't connect to {node}")
        .because("The next step of the migration needs every controller.")
        .source("ApiVersions lists Vote (52) on controller listeners only: listeners of VoteRequest.json")
        .manual_steps(&[STATUS, REPLICATION])
        .cured_by(START_NODE);

pub(crate) const VOTER_HAS_DISK: Check = check("voter-has-disk", Voters, Assertion::Truth(HAS_NEW_DISK.is(false)))
    .severity(Severity::Error)
    .predicate("vote with their current disk")
    .texts(
        "{node} votes with its current disk",
        "{node} has a new disk, but the quorum still waits for the old one",
        "can't tell whether {node} votes with its current disk",
    )
    .because(
        "A dynamic quorum knows each voter by its directory. Until the old one is removed, the new one can't vote.",
    )
    .source("KIP-853: ReplicaDirectoryId")
    .manual_steps(&[REPLICATION])
    .remedy("replace-voter", "Continue with kraft-check gate replace-controller {id}, which shows the commands.")
    .never("Don't restart another controller before that.");

pub(crate) const VOTER_CAUGHT_UP: Check =
    check("voter-caught-up", Voters, Assertion::Lag(VOTER_LAG.at_most(FETCH_MAX)))
        .severity(Severity::Error)
        .follows_outage()
        .predicate("keep up with the leader")
        .texts(
            "{node} keeps up with the leader",
            "{node} is {value} behind the leader",
            "can't tell whether {node} keeps up with the leader",
        )
        .because("A voter that lags behind can't replace a failed controller, so the next failure can stop the quorum.")
        .source("KIP-836: LastFetchTimestamp and LastCaughtUpTimestamp, by the leader's clock")
        .manual_steps(&[REPLICATION])
        .cured_by(CHECK_VOTER)
        .never(ONE_VOTER_AT_A_TIME);

pub(crate) const NO_UNEXPECTED_VOTER: Check = check("no-unexpected-voter", Voters, Assertion::Truth(DECLARED.is(true)))
    .when(CONTROLLERS_DECLARED)
    .severity(Severity::Error)
    .predicate("are in --expect-controllers")
    .texts(
        "{node} is in --expect-controllers",
        "{node} is a voter but not in --expect-controllers",
        "can't tell whether {node} is in --expect-controllers",
    )
    .because("An unexpected voter can belong to another cluster, or be a controller that you don't monitor.")
    .source("KIP-595: DescribeQuorum CurrentVoters")
    .manual_steps(&[STATUS])
    .remedy("declare-or-remove", "Add {nodes} to --expect-controllers, or remove {nodes} from the quorum.")
    .never("Don't remove a voter before you know which cluster needs it.");

pub(crate) const SAME_CLUSTER: Check = check(
    "same-cluster",
    Quorum,
    Assertion::ClusterMatch(CLUSTER_MATCH.is(ClusterMatch::Same)),
)
.when(BROKERS_AND_LEADER)
.severity(Severity::Error)
.predicate("belongs to the same cluster as the brokers")
.texts(
    "the brokers and controllers belong to the same cluster",
    "the brokers and controllers belong to different clusters{examples}",
    "can't tell whether the brokers and controllers belong to the same cluster",
)
.because("Results about the brokers of one cluster and the controllers of another are worthless.")
.source(
    "KafkaRaftClient.handleFetchRequest compares the cluster id; KIP-595: brokers ask their leader DescribeQuorum; \
     KIP-919: DescribeCluster of controllers, 3.7+",
)
.manual_steps(&[CLUSTER_ID_OF_BROKERS, CLUSTER_ID_OF_CONTROLLERS])
.cured_by(CHECK_ADDRESSES);

pub(crate) const CONTROLLERS_KNOWN: Check =
    check("controller-addresses-known", Quorum, Assertion::Truth(BOOTSTRAP_CONTROLLERS_IDENTIFIED.is(true)))
        .severity(Severity::Error)
        .predicate("has no unidentified address in -C")
        .texts(
            "every address in -C belongs to a known controller",
            "an address in -C belongs to an unknown controller{examples}",
            "can't identify every controller in -C",
        )
        .because("A response only counts if the id of the controller is known.")
        .source("KIP-853: DescribeQuorum Nodes, 3.9+; KIP-919: DescribeCluster of controllers, 3.7+")
        .manual_steps(&[STATUS])
        .remedy("give-id", "Add the id of the controller to its address: -C ID@HOST:PORT.");

pub(crate) const BROKER_LISTS_OTHERS: Check =
    check("broker-lists-others", ExpectedBrokers, Assertion::Truth(BROKER_LIST_READ.is(true)))
        .when(BROKER_ANSWERS)
        .severity(Severity::Error)
        .predicate("return the list of brokers")
        .texts(
            "{node} returns the list of brokers",
            "{node} doesn't return the list of brokers",
            "can't get the list of brokers from {node}",
        )
        .because("An unexpected broker might only be in the list of a single broker, so every list is needed.")
        .source("Metadata: Brokers")
        .manual_steps(&[BROKERS])
        .cured_by(CHECK_BROKER);

pub(crate) const BROKERS_KNOWN: Check =
    check("broker-addresses-known", Quorum, Assertion::Truth(BOOTSTRAP_BROKERS_IDENTIFIED.is(true)))
        .when(BROKER_LIST_INCOMPLETE)
        .severity(Severity::Error)
        .predicate("has no unidentified address in -b")
        .texts(
            "every address in -b belongs to a known broker",
            "an address in -b belongs to an unknown broker{examples}",
            "can't identify every broker in -b",
        )
        .because("An unidentified address can belong to a broker that still uses ZooKeeper.")
        .source("Metadata: Brokers. KRaft brokers don't list a broker that left the migration")
        .manual_steps(&[BROKERS, ZOOKEEPER_BROKERS])
        .remedy(
            "declare-or-leave-out",
            "List all brokers in --expect-brokers, and remove addresses of former brokers from -b.",
        );

/// For steps that count as taken.
pub(crate) const NO_BROKER_FORGOTTEN: Check =
    check("every-broker-found", Quorum, Assertion::Truth(EVERY_BROKER_FOUND.is(true)))
        .severity(Severity::Error)
        .predicate("knows every registered broker")
        .texts(
            "every registered broker is known",
            "a registered broker is down, and no broker lists it",
            "can't tell whether a broker is down that no broker lists",
        )
        .because("No broker lists a broker that is down, so the step could miss it.")
        .source("RegisterBrokerRecord of the metadata log; ControllerMetadataMetrics.java: FencedBrokerCount")
        .manual_steps(&[BROKERS, STATUS])
        .remedy(
            "declare-brokers",
            "List all brokers in --expect-brokers. Then start the missing broker, or unregister it \
                 if you have removed it.",
        );

pub(crate) const BROKER_IN_EXPECTED_CLUSTER: Check =
    check("broker-of-cluster", ExpectedBrokers, Assertion::Truth(CLUSTER_ID_MATCHES.is(true)))
        .when(CLUSTER_DECLARED)
        .severity(Severity::Error)
        .predicate("belong to the cluster in --expect-cluster-id")
        .texts(
            "{node} belongs to the cluster in --expect-cluster-id",
            "{node} doesn't belong to the cluster in --expect-cluster-id",
            "can't tell whether {node} belongs to the cluster in --expect-cluster-id",
        )
        .because("A broker of another cluster says nothing about the state of this cluster.")
        .source("Metadata: ClusterId")
        .manual_steps(&[CLUSTER_ID_OF_BROKERS, CLUSTER_ID_ON_DISK])
        .cured_by(CHECK_ADDRESSES);

pub(crate) const QUORUM_HAS_LEADER: Check = check("quorum-has-leader", Quorum, Assertion::Truth(LIVE_LEADER.is(true)))
    .severity(Severity::Critical)
    .follows_outage()
    .predicate("has a leader")
    .texts(
        "the controller quorum has a leader",
        "the controller quorum has no leader",
        "can't tell whether the controller quorum has a leader",
    )
    .because("Without a leader, Kafka can't change any metadata: no new topics, and no new partition leaders.")
    .source("KIP-595; KIP-836; KafkaRaftClient.java: a standby answers error 6 and zeros")
    .manual_steps(&[STATUS, REPLICATION])
    .cured_by(CHECK_QUORUM)
    .never("Don't format a controller to repair the quorum, because the metadata can be lost.");

/// If a broker is still the active controller, the controllers are left over from an earlier attempt.
fn are_in_charge(view: &ClusterView<'_>) -> bool {
    let is_broker = |znodes: &Znodes| znodes.controller.is_some_and(|controller| controller.kraft_epoch < 0);
    any_broker_uses_quorum(view) || !view.probe.zookeeper.result.as_ref().is_ok_and(is_broker)
}

pub(crate) const DUAL_WRITE_WORKS: Check =
    check("dual-write-active", Quorum, Assertion::Truth(DUAL_WRITE_ACTIVE.is(true)))
        .when(DUAL_WRITE_CHECKED)
        .severity(Severity::Critical)
        .blocks()
        .predicate("writes changes to ZooKeeper")
        .texts(
            "the controllers write changes to ZooKeeper",
            "the controllers no longer write changes to ZooKeeper{examples}",
            "can't tell whether the controllers write changes to ZooKeeper",
        )
        .because(
            "Brokers that use ZooKeeper get no new topics and no new partition leaders, although every metric looks \
             healthy.",
        )
        .source(
            "KRaftMigrationDriver.java; observed on 3.9.1 after an election while ZooKeeper was unreachable for longer \
             than its session timeout",
        )
        .manual_steps(&[CONTROLLER_ZNODE, MIGRATION_ZNODE])
        .cured_by(FORMAT_CONTROLLERS)
        .or_cheaper(are_in_charge, RESTART_LEADER)
        .never("Don't go back to ZooKeeper before that, because the missing changes would be lost.");

pub(crate) const ZOOKEEPER_RUNS: Check =
    check("zookeeper-runs", Cluster, Assertion::Truth(ZOOKEEPER_REFUSES.is(false)))
        .optional()
        .when(BROKER_NEEDS_ZOOKEEPER)
        .severity(Severity::Error)
        .predicate("has a running ZooKeeper")
        .texts(
            "ZooKeeper doesn't refuse connections",
            "ZooKeeper is down{examples}",
            "can't tell whether ZooKeeper is down",
        )
        .because(
            "A broker that uses ZooKeeper can't stop or start without it. It also gets no new partition leaders from \
             the controllers.",
        )
        .source("KRaftMigrationDriver.java; observed on 3.9.1: the broker hangs for a minute, and then can't start")
        .manual_steps(&[ZOOKEEPER_BROKERS])
        .cured_by(START_ZOOKEEPER);

pub(crate) const NO_UNEXPECTED_BROKER: Check =
    check("no-unexpected-broker", KnownBrokers, Assertion::Truth(DECLARED.is(true)))
        .when(BROKERS_DECLARED)
        .severity(Severity::Error)
        .predicate("are in --expect-brokers")
        .texts(
            "{node} is in --expect-brokers",
            "{node} is in the cluster but not in --expect-brokers",
            "can't tell whether {node} is in --expect-brokers",
        )
        .because("The checks of a stage leave out unexpected brokers, so such a broker can be left on ZooKeeper.")
        .source("Metadata: Brokers")
        .manual_steps(&[BROKERS])
        .remedy(
            "declare-or-stop",
            "Add {nodes} to --expect-brokers. To remove a broker instead, move its replicas away before you stop it.",
        );

pub(crate) const NO_REGISTRATION_LEFT: Check = check(
    "no-registration-left",
    Quorum,
    Assertion::Count(MIGRATING_BROKERS.at_most(0)),
)
.optional()
.when(NO_BROKER_ON_ZOOKEEPER)
.causes(REGISTRATION_REMAINS)
.severity(Severity::Error)
.predicate("has no registered ZooKeeper broker")
.texts(
    "no ZooKeeper broker is registered",
    "a ZooKeeper broker is still registered{examples}",
    "can't tell whether a ZooKeeper broker is still registered",
)
.because("The registration belongs to a broker that never ran KRaft. It might be down.")
.source(
    "RegisterBrokerRecord of the metadata log: IsMigratingZkBroker; ControllerMetadataMetrics.java: \
     MigratingZkBrokerCount, Kafka 3.6 to 3.9",
)
.manual_steps(&[STATE, ZOOKEEPER_BROKERS])
.remedy(
    "move-or-unregister",
    "Start the registered broker in KRaft mode. If you have removed this broker, run kafka-cluster.sh unregister.",
)
.never(
    "Don't unregister a broker that is running or has replicas. Don't finalize the migration while a ZooKeeper broker \
     is registered.",
);

/// Also checked for controllers.
pub(crate) const MAY_RESTART: Check = check("may-restart", KnownBrokers, Assertion::Truth(MAY_STOP.is(true)))
    .severity(Severity::Error)
    .predicate("can stop without harm")
    .texts("{node} can stop without harm", "{node} must not stop yet{examples}", "can't tell whether {node} can stop")
    .because(
        "While a node is down, no partition may have too few in-sync replicas, the controllers need a majority, and no \
         election may finalize the migration.",
    )
    .source("Metadata: IsrNodes; min.insync.replicas; DescribeQuorum")
    .manual_steps(&[TOPICS, REPLICATION])
    .remedy("wait-to-restart", "Don't restart {nodes} yet. kraft-check status shows what must be done first.")
    .on(Targets::Failing);
