//! Guards: states in which waiting doesn't help or continuing is unsafe, whatever the stage.

use crate::checks::manual_steps::{
    BROKER_APIS, BROKER_FLAG, CLUSTER_ID_OF_BROKERS, CLUSTER_ID_OF_CONTROLLERS, CLUSTER_ID_ON_DISK, CONTROLLER_FLAG,
    CONTROLLER_ZNODE, KAFKA_VERSION, MIGRATION_ZNODE, STATE, STATE_RECORDS, STATUS, TOPIC_ZNODES, ZOOKEEPER_BROKERS,
};
use crate::checks::question::Question;
use crate::checks::remedies::caution::{Caution, When};
use crate::checks::remedies::kraft_mode::skip_to_kraft;
use crate::checks::remedies::shared::{
    CHANGE_CONTROLLER_ID, CHECK_ADDRESSES, FLAG_OR_FORMAT, FORMAT_CONTROLLERS, GIVE_UP_CONTROLLERS,
    RESTART_IN_MIGRATION_MODE, RESTART_WITH_FLAG, ROLL_BACK,
};
use crate::checks::remedies::unmigrated::RECOVER_STRAYS;
use crate::checks::remedies::{Alternative, Pace, Remedy};
use crate::checks::scope::Scope;
use crate::checks::scope::Scope::{Cluster, Controllers, KnownBrokers, PossibleVoters, Quorum};
use crate::checks::shared::KEEP_CONTROLLER_DATA;
use crate::checks::shared::causes::BROKER_LOST_FLAG;
use crate::checks::span::{Moment, Span};
use crate::checks::{Check, Danger, guard};
use crate::facts::brokers::BROKER_ON_ZOOKEEPER;
use crate::facts::cluster::CLUSTER_MATCH;
use crate::facts::control::{BROKER_NEEDS_QUORUM, BROKER_TOOK_OVER, any_broker_uses_quorum, is_controlled_by};
use crate::facts::migration_state::{MIGRATION_STATE, POST_MIGRATION_OBSERVED, UNFINISHED_MIGRATION_OBSERVED};
use crate::facts::mode::{LAST_KNOWN_BROKER_MODE, any_in_mode, running_mode};
use crate::facts::roles::ID_OF_ZOOKEEPER_BROKER;
use crate::facts::values::{BrokerMode, ClusterMatch, Control, ZkMigrationState};
use crate::facts::view::ClusterView;
use crate::kafka::server_properties::settings::Mode;
use crate::probe::snapshot::NodeId;
use crate::signals::quorum::{KAFKA_4_CONTROLLER, REGISTERED_MIGRATION_FLAG, RUNS_KAFKA_4, TWO_LEADERS};
use crate::signals::split_quorum::STANDALONE_LEADERS;
use crate::signals::unmigrated::{UNMIGRATED_TOPICS, is_migration_skipped};

pub static GUARDS: &[Check] = &[
    FINALIZED_OVER_ZOOKEEPER,
    CONTROLLERS_OUTDATED,
    BROKER_LOST_MIGRATION_FLAG,
    VOTER_WITHOUT_FLAG,
    MIGRATION_SKIPPED,
    QUORUM_WITHOUT_MIGRATION,
    TWO_LEADERS_IN_EPOCH,
    OTHER_CLUSTER,
    SEPARATE_QUORUMS,
    ZOOKEEPER_BESIDE_KAFKA_4,
    KAFKA_4_BEFORE_THE_END,
    CONTROLLER_HAS_BROKER_ID,
];

/// Before the controllers run, `controller-id-free` checks the same.
pub(crate) const CONTROLLER_HAS_BROKER_ID: Check = guard(Danger {
    id: "controller-has-broker-id",
    scope: Controllers,
    conditions: &[ID_OF_ZOOKEEPER_BROKER.is(true)],
    message: "{node} runs with the id of a broker",
    because: "Brokers and controllers share one range of ids. The migration begins, but that broker stays fenced.",
    source: "observed on 3.9.2: the broker is missing among the observers of the quorum",
    manual_steps: &[ZOOKEEPER_BROKERS],
    remedy: CHANGE_CONTROLLER_ID,
})
.or_cheaper(
    |view| any_in_mode(view, BrokerMode::Migration).is_proven(),
    Remedy::new(
        ROLL_BACK.id,
        "Roll back to ZooKeeper with {question}. Then set up controllers with other ids, such as 3001.",
    )
    .refers_to(|_| Question::gate("rollback")),
);

/// The brokers got every topic from these controllers, so KRaft mode loses none.
const JOIN_FINALIZED_CONTROLLERS: Remedy = Remedy::new(
    "join-finalized-controllers",
    "Stop all automation: the migration can't be reversed. Then restart {nodes} in KRaft mode with {config}, all at the \
     same time. Clients are interrupted meanwhile. A rolling restart would interrupt them longer, because the other \
     brokers don't learn about new leaders.",
)
.config(skip_to_kraft).unless(&[Alternative { only_where: is_one_broker_left, remedy: JOIN_ALONE }])
.pace(Pace::Together)
.when(When::Approved);

/// A broker without the migration flag has no separate topics, as long as no broker is the controller in ZooKeeper.
fn follow_finalized_controllers(view: &ClusterView<'_>) -> bool {
    let has_no_controller = |id: &NodeId| view.broker(*id).is_ok_and(|(node, _)| node.lists_no_broker());
    let mut without_flag = view.known_brokers.iter().filter(|id| view.mode(**id).is(BrokerMode::Zookeeper).is_proven());
    is_controlled_by(view, Control::Controllers).is_proven() && without_flag.all(has_no_controller)
}

const JOIN_ALONE: Remedy = Remedy::new(
    "join-finalized-controllers",
    "Stop all automation: the migration can't be reversed. Then restart {nodes} in KRaft mode with {config}.",
)
.config(skip_to_kraft)
.pace(Pace::Together)
.when(When::Approved);

fn is_one_broker_left(view: &ClusterView<'_>) -> bool {
    view.known_brokers.iter().filter(|id| view.mode(**id).last() != Some(BrokerMode::Kraft)).count() == 1
}

/// Outweighs every other finding, because these mix the facts of two clusters.
pub(crate) const OTHER_CLUSTER: Check = guard(Danger {
    id: "other-cluster",
    scope: Quorum,
    conditions: &[CLUSTER_MATCH.is(ClusterMatch::Other)],
    message: "not all nodes belong to the expected cluster{examples}",
    because: "The state of one cluster must not decide about another cluster.",
    source: "Metadata: ClusterId; KIP-919: DescribeCluster of controllers; KIP-595: one leader in an epoch",
    manual_steps: &[CLUSTER_ID_OF_BROKERS, CLUSTER_ID_OF_CONTROLLERS, CLUSTER_ID_ON_DISK],
    remedy: CHECK_ADDRESSES.cautions(|view, _| Vec::from_iter(if_addresses_are_right(view))),
})
.never("Don't use any result for these addresses.");

/// During a migration, a wrong file looks like a wrong address.
fn if_addresses_are_right(view: &ClusterView<'_>) -> Option<Caution> {
    let mut nodes = Scope::Nodes.resolve(view);
    nodes.retain(|node| running_mode(view, *node).is_some_and(Mode::has_flag));
    let template = "If they do, a node has a wrong file or was formatted for another cluster. To find it, run {question} on \
                    the host of {nodes}.";
    (!nodes.is_empty())
        .then(|| Caution::repair("check-file", template).about(nodes).refers_to(Question::status_of_file()))
}

pub(crate) const SEPARATE_QUORUMS: Check = guard(Danger {
    id: "separate-quorums",
    scope: Quorum,
    conditions: &[STANDALONE_LEADERS.is(true)],
    message: "several controllers lead their own quorum{examples}, because more than one was formatted with --standalone",
    because: "Each of them has its own topics, although the cluster id is the same. They never merge.",
    source: "KIP-853; KAFKA-19489; observed on 4.4.0",
    manual_steps: &[STATUS],
    remedy: Remedy::new(
        "keep-one-quorum",
        "Stop the clients, and choose the controller whose topics you keep. Then set up the others again, as \
         kraft-check explain controllers describes. Topics that only they have are lost.",
    ),
})
.never("Don't format more than the first controller with --standalone.");

/// Without the migration flag on any broker, the rollback has ended, or `broker-lost-migration-flag` reports the same.
pub(crate) const CONTROLLERS_OUTDATED: Check = guard(Danger {
    id: "controllers-outdated",
    scope: Cluster,
    conditions: &[BROKER_TOOK_OVER.is(true), BROKER_NEEDS_QUORUM.is(true)],
    message: "a broker has become the controller after the metadata migration, so the KRaft controllers have outdated metadata",
    because: "The KRaft controllers never read ZooKeeper again. When one of them is elected, it takes over the cluster, \
        and deletes every topic that it doesn't know.",
    source: "KRaftMigrationDriver.java: SyncKRaftMetadataEvent; observed on 3.9.2: a topic was lost with its records",
    manual_steps: &[CONTROLLER_ZNODE, MIGRATION_ZNODE],
    remedy: GIVE_UP_CONTROLLERS,
})
.never("Don't start or restart a KRaft controller with its data.");

pub(crate) const BROKER_LOST_MIGRATION_FLAG: Check = guard(Danger {
    id: "broker-lost-migration-flag",
    scope: KnownBrokers,
    conditions: &[
        LAST_KNOWN_BROKER_MODE.is(BrokerMode::Zookeeper),
        MIGRATION_STATE.lower_bound_is(ZkMigrationState::Migration),
    ],
    message: "{node} doesn't have the migration flag, although Kafka has migrated the metadata",
    because: "The broker lost the migration flag, or the controllers are left over from an earlier attempt and \
        have outdated metadata.",
    source: "KIP-866; observed on 3.9.1: such controllers never migrate the metadata again, and newer topics are \
        lost",
    manual_steps: &[BROKER_FLAG, CONTROLLER_ZNODE, MIGRATION_ZNODE],
    remedy: FLAG_OR_FORMAT,
})
.causes(BROKER_LOST_FLAG)
.or_cheaper(|view| any_broker_uses_quorum(view).is_proven(), RESTART_IN_MIGRATION_MODE)
.never(
    "Don't set the migration flag before you know the cause. With controllers of an earlier attempt, every check \
     would pass on outdated metadata. Don't delete data of controllers that a KRaft broker uses.",
);

pub(crate) const MIGRATION_SKIPPED: Check = guard(Danger {
    id: "migration-skipped",
    scope: Cluster,
    conditions: &[UNMIGRATED_TOPICS.at_least(1)],
    message: "ZooKeeper has topics of this cluster that the controllers never got{examples}, because brokers were \
        moved to KRaft without a migration",
    because: "A KRaft broker renames the directories of all partitions that the controllers don't know to *-stray. Only \
        ZooKeeper still knows these topics.",
    source: "LogManager.scala: isStrayKraftReplica; observed on 3.9.2",
    manual_steps: &[TOPIC_ZNODES, STATE_RECORDS],
    remedy: RECOVER_STRAYS,
})
.never("Don't stop ZooKeeper, and don't delete directories that end in -stray.");

/// For gates that have no guards, or that would otherwise advise to stay on KRaft.
pub(crate) const TOPICS_MIGRATED: Check = Check {
    id: "topics-migrated",
    span: Span::Only(Moment::Stop),
    assertion: UNMIGRATED_TOPICS.at_most(0),
    predicate: "has no topics that only ZooKeeper knows",
    passed: "no ZooKeeper is known to have topics that the controllers never got",
    failed: "the brokers were moved to KRaft without a migration, so only ZooKeeper has their topics{examples}",
    unknown: "can't tell whether ZooKeeper has topics that the controllers never got",
    ..MIGRATION_SKIPPED.optional()
};

pub(crate) const QUORUM_WITHOUT_MIGRATION: Check = guard(Danger {
    id: "quorum-without-migration",
    scope: KnownBrokers,
    conditions: &[
        LAST_KNOWN_BROKER_MODE.at_most(BrokerMode::Migration),
        MIGRATION_STATE.lower_bound_is(ZkMigrationState::None),
    ],
    message: "{node} uses ZooKeeper, but the controller quorum was first started without the migration flag",
    because: "These controllers reject ZooKeeper brokers, and can never migrate the metadata.",
    source: "ActivationRecordsGenerator.java; observed on 3.9.1: BROKER_ID_NOT_REGISTERED, then a fatal fault",
    manual_steps: &[STATE, STATE_RECORDS],
    remedy: FORMAT_CONTROLLERS,
})
.or_cheaper(|view| is_migration_skipped(view).is_proven(), RECOVER_STRAYS)
.never(KEEP_CONTROLLER_DATA);

const FINALIZED_OVER_ZOOKEEPER: Check = guard(Danger {
    id: "finalized-over-zookeeper",
    scope: KnownBrokers,
    conditions: &[LAST_KNOWN_BROKER_MODE.at_most(BrokerMode::Migration), POST_MIGRATION_OBSERVED.is(true)],
    message: "{node} still uses ZooKeeper, but the migration is finalized, so it gets no more metadata",
    because: "Kafka finalizes the migration without checking the brokers. The cluster is now split in two.",
    source: "ActivationRecordsGenerator.java; observed on 3.9.1: no broker serves topics that are created \
        afterwards",
    manual_steps: &[STATE, BROKER_APIS],
    remedy: Remedy::new(
        "stop-automation",
        "Stop all automation, and don't change the cluster: the migration can't be reversed. Compare the topics on \
         {nodes} with the metadata of the controllers before you restart a broker.",
    ).cautions(|_, _| {
let join = "Copy the records of the topics that the controllers lack, because KRaft drops them. Then restart all \
                    these brokers at the same time, each with a file like that of a KRaft broker.";
vec![Caution::repair("join-after-comparison", join).when(When::Approved)] }),
})
.or_cheaper(follow_finalized_controllers, JOIN_FINALIZED_CONTROLLERS)
.never(
    "Don't restart a broker in migration mode, create topics or set the migration flag again. None of this \
     reconnects the two parts of the cluster.",
);

const VOTER_WITHOUT_FLAG: Check = guard(Danger {
    id: "voter-without-flag",
    scope: PossibleVoters,
    conditions: &[
        REGISTERED_MIGRATION_FLAG.is(false),
        MIGRATION_STATE.lower_bound_is(ZkMigrationState::Migration),
        BROKER_ON_ZOOKEEPER.is(true),
    ],
    message: "{node} doesn't have the migration flag, so its election would finalize the migration while a broker \
        uses ZooKeeper",
    because: "The first elected controller without the migration flag finalizes the migration. Brokers aren't \
        checked.",
    source: "ActivationRecordsGenerator.java; observed on 3.9.1 within a second of the election",
    manual_steps: &[CONTROLLER_FLAG, STATUS],
    remedy: RESTART_WITH_FLAG,
})
.never("Don't stop or restart the active controller before that, because this causes an election.");

const TWO_LEADERS_IN_EPOCH: Check = guard(Danger {
    id: "two-leaders",
    scope: Quorum,
    conditions: &[TWO_LEADERS.is(true)],
    message: "two controllers lead in the same epoch, so they belong to different quorums",
    because: "A quorum has only one leader in an epoch, because a majority elects it.",
    source: "KIP-595",
    manual_steps: &[STATUS, CLUSTER_ID_OF_CONTROLLERS],
    remedy: CHECK_ADDRESSES,
});

const ZOOKEEPER_BESIDE_KAFKA_4: Check = guard(Danger {
    id: "zookeeper-beside-kafka-4",
    scope: KnownBrokers,
    conditions: &[LAST_KNOWN_BROKER_MODE.at_most(BrokerMode::Migration), KAFKA_4_CONTROLLER.is(true)],
    message: "{node} still uses ZooKeeper and gets no more metadata, because a controller runs Kafka 4",
    because: "Kafka 4 doesn't support ZooKeeper brokers. Its controllers start without a warning, and ignore them.",
    source: "KIP-896, Kafka 4.0 upgrade notes; observed on 4.0.2: no broker serves topics that are created \
        afterwards",
    manual_steps: &[KAFKA_VERSION, BROKER_APIS],
    remedy: Remedy::new(
        "reinstall-kafka-3",
        "Stop all automation, and don't change any topic. Then install Kafka 3.9 on the controllers again, so that \
         {nodes} can get metadata.",
    ),
})
.never("Don't create, change or delete topics before that, because only a part of the cluster would know.");

const KAFKA_4_BEFORE_THE_END: Check = guard(Danger {
    id: "kafka-4-before-the-end",
    scope: Controllers,
    conditions: &[RUNS_KAFKA_4.is(true), UNFINISHED_MIGRATION_OBSERVED.is(true)],
    message: "{node} runs Kafka 4, but the migration isn't finalized",
    because: "If a controller with Kafka 4 is elected, the migration ends at once, even if brokers still use \
        ZooKeeper.",
    source: "ActivationRecordsGenerator.java of 4.0; observed on 4.0.2",
    manual_steps: &[KAFKA_VERSION, STATE],
    remedy: Remedy::new(
        "downgrade-controllers",
        "Install the previous release of Kafka 3 on {nodes} again{in_turn}. Finalize the \
         migration before you upgrade to Kafka 4.",
    )
    .stops(Pace::InTurn),
})
.never("Don't upgrade another controller or restart the active controller before that.");
