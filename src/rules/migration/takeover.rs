//! Guards against conflicts between ZooKeeper brokers and the KRaft controllers: a shared id, a broker that has become
//! the controller again, or a migration that was finalized too early.

use crate::facts::control::{BROKER_NEEDS_QUORUM, BROKER_TOOK_OVER, is_controlled_by};
use crate::facts::migration_state::POST_MIGRATION_OBSERVED;
use crate::facts::mode::{LAST_KNOWN_BROKER_MODE, any_in_mode};
use crate::facts::roles::ID_OF_ZOOKEEPER_BROKER;
use crate::rules::manual_steps::{BROKER_APIS, CONTROLLER_ZNODE, MIGRATION_ZNODE, STATE, ZOOKEEPER_BROKERS};
use crate::rules::migration::remedies::{GIVE_UP_CONTROLLERS, ROLL_BACK};
use crate::rules::prelude::*;
use crate::rules::settings::kraft_mode::skip_to_kraft;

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
.start_excuses(Excuse::Doubt)
.unless(
    |view| any_in_mode(view, BrokerMode::Migration).is_proven(),
    Remedy::new(
        ROLL_BACK.id,
        "Roll back to ZooKeeper with {question}. Then set up controllers with other ids, such as 3001.",
    )
    .refers_to(|_| Question::gate("rollback")),
);

pub(crate) const CHANGE_CONTROLLER_ID: Remedy = Remedy::new(
    "change-controller-id",
    "Choose another id for {nodes}, such as 3001. Controllers must be separate processes during \
     the migration, not brokers with a second role.",
);

/// Without the migration flag on any broker, the rollback has ended, or `broker-lost-migration-flag` reports the same.
pub(crate) const CONTROLLERS_OUTDATED: Check = guard(Danger {
    id: "controllers-outdated",
    scope: Cluster,
    conditions: &[BROKER_TOOK_OVER.is(true), BROKER_NEEDS_QUORUM.is(true)],
    message: "a broker has become the controller after the metadata migration, so the KRaft \
        controllers have outdated metadata",
    because: "The KRaft controllers never read ZooKeeper again. When one of them is elected, it \
        takes over the cluster, and deletes every topic that it doesn't know.",
    source: "KRaftMigrationDriver.java: SyncKRaftMetadataEvent; observed on 3.9.2: a topic was lost with its records",
    manual_steps: &[CONTROLLER_ZNODE, MIGRATION_ZNODE],
    remedy: GIVE_UP_CONTROLLERS,
})
.start_excuses(Excuse::Doubt)
.never("Don't start or restart a KRaft controller with its data.");

pub(crate) const FINALIZED_OVER_ZOOKEEPER: Check = guard(Danger {
    id: "finalized-over-zookeeper",
    scope: KnownBrokers,
    conditions: &[
        LAST_KNOWN_BROKER_MODE.at_most(BrokerMode::Migration),
        POST_MIGRATION_OBSERVED.is(true),
    ],
    message: "{node} still uses ZooKeeper, but the migration is finalized, so it gets no more metadata",
    because: "Kafka finalizes the migration without checking the brokers. The cluster is now split in two.",
    source: "ActivationRecordsGenerator.java; observed on 3.9.1: no broker serves topics that are \
        created afterwards",
    manual_steps: &[STATE, BROKER_APIS],
    remedy: Remedy::new(
        "stop-automation",
        "Stop all automation, and don't change the cluster: the migration can't be reversed. \
         Compare the topics on {nodes} with the metadata of the controllers before you restart a \
         broker.",
    )
    .cautions(|_, _| {
        let join = "Copy the records of the topics that the controllers lack, because KRaft drops \
            them. Then restart all these brokers at the same time, each with a file like that of a \
            KRaft broker.";
        vec![Caution::repair("join-after-comparison", join).when(When::Approved)]
    }),
})
.start_excuses(Excuse::Doubt)
.unless(follow_finalized_controllers, JOIN_FINALIZED_CONTROLLERS)
.never(
    "Don't restart a broker in migration mode, create topics or set the migration flag again. None \
     of this reconnects the two parts of the cluster.",
);

/// A broker without the migration flag has no separate topics, as long as no broker is the controller in ZooKeeper.
fn follow_finalized_controllers(view: &ClusterView<'_>) -> bool {
    let has_no_controller = |id: &NodeId| view.broker(*id).is_ok_and(|(node, _)| node.lists_no_broker());
    let mut without_flag = view
        .known_brokers
        .iter()
        .filter(|id| view.mode(**id).is(BrokerMode::Zookeeper).is_proven());
    is_controlled_by(view, Control::Controllers).is_proven() && without_flag.all(has_no_controller)
}

/// The brokers got every topic from these controllers, so KRaft mode loses none.
const JOIN_FINALIZED_CONTROLLERS: Remedy = Remedy::new(
    "join-finalized-controllers",
    "Stop all automation: the migration can't be reversed. Then restart {nodes} in KRaft mode with \
     {config}, all at the same time. Clients are interrupted meanwhile. A rolling restart would \
     interrupt them longer, because the other brokers don't learn about new leaders.",
)
.config(skip_to_kraft)
.unless(&[Alternative {
    only_where: is_one_broker_left,
    remedy: JOIN_ALONE,
}])
.pace(Pace::Together)
.when(When::Approved);

fn is_one_broker_left(view: &ClusterView<'_>) -> bool {
    view.known_brokers
        .iter()
        .filter(|id| view.mode(**id).last() != Some(BrokerMode::Kraft))
        .count()
        == 1
}

const JOIN_ALONE: Remedy = Remedy::new(
    "join-finalized-controllers",
    "Stop all automation: the migration can't be reversed. Then restart {nodes} in KRaft mode with {config}.",
)
.config(skip_to_kraft)
.pace(Pace::Together)
.when(When::Approved);
