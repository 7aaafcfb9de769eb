//! Remedies that several checks and guards share. One id has one text.

use crate::checks::question::Question;
use crate::checks::remedies::caution::{Caution, When};
use crate::checks::remedies::commands::{format_storage, keep_min_isr};
use crate::checks::remedies::config_changes::{enter_migration_mode, restore_migration_flag};
use crate::checks::remedies::zookeeper::{
    WITH_LARGE_CHANGE, WITH_MISSING_ZNODES, WITH_RESTORED_ZOOKEEPER, WITH_UNSTORABLE,
};
use crate::checks::remedies::{Alternative, Pace, Remedy, RemedyKind, Targets};
use crate::facts::control::must_give_up_controllers;

pub(crate) const CHECK_ADDRESSES: Remedy =
    Remedy::new("check-addresses", "Make sure that -b, -C and --expect-cluster-id belong to the same cluster.");

pub(crate) const START_ZOOKEEPER: Remedy = Remedy::new(
    "start-zookeeper",
    "Start ZooKeeper before you restart a node. If ZooKeeper is running, set its address with --zookeeper.",
)
.kind(RemedyKind::StartZookeeper);

pub(crate) const START_NODE: Remedy =
    Remedy::new("start-node", "Bring {nodes} back before you restart another node.").kind(RemedyKind::Start);

pub(crate) const KEEP_DISK: Remedy =
    Remedy::new("keep-disk", "Start {nodes} with its disk, and wait until the other replicas are in sync.")
        .kind(RemedyKind::StartWithDisk)
        .when(When::DiskIntact)
        .cautions(|_, _| vec![Caution::repair("read-lost-disk", ELECT_OTHERS_FIRST).when(When::DiskLost)]);

pub(crate) const WAIT_FOR_REASSIGNMENT: Remedy = Remedy::new(
    "wait-for-reassignment",
    "Wait until the reassignment has finished. To speed it up, raise its throttle. To stop it, use the \
     option --cancel of kafka-reassign-partitions.sh.",
);

pub(crate) const CHECK_BROKER: Remedy = Remedy::new(
    "check-broker",
    "Check the log of {nodes} for errors. On its host, {question} checks its file and its connection to the \
     controllers. If you find no reason, {restart} without changing its configuration.",
)
.refers_to(|_| Question::status_of_file())
.stops(Pace::InTurn)
.when(When::NoCauseFound);

pub(crate) const CHECK_VOTER: Remedy = Remedy::new(
    "check-voter",
    "Check the log of {nodes} for errors, and the connection to the leader. If you find no reason, {restart} without \
     changing its configuration.",
)
.stops(Pace::InTurn)
.when(When::NoCauseFound);

pub(crate) const CHECK_QUORUM: Remedy = Remedy::new(
    "check-quorum",
    "Start the controllers that are down, and make sure that all controllers can reach each other.",
);

pub(crate) const CONNECT_CONTROLLERS: Remedy = Remedy::new(
    "reconnect-controllers",
    "Make sure that the controllers can reach each other, because all of them are running. If their addresses have \
     changed, make the former ones work again, and then move one controller at a time. A dynamic quorum keeps the \
     addresses in its log, whatever the files say.",
);

pub(crate) const RESTORE_METADATA: Remedy = Remedy::new(
    "restore-metadata",
    "Stop all automation, and don't restart any broker. Restore the controllers from the most recent metadata log \
     (kraft-check explain controllers).",
)
.cautions(|_, _| {
    vec![Caution::effect("keep-stray-directories", "Don't delete directories that end in -stray or -delete.")]
});

pub(crate) const RESTART_LEADER: Remedy = Remedy::new(
    "restart-leader",
    "Restart {leader} without changing its configuration. The next active controller writes the missing changes to \
     ZooKeeper.",
)
.stops(Pace::InTurn)
.on(Targets::Leader)
.unless(&[WITH_USELESS_CONTROLLERS, WITH_RESTORED_ZOOKEEPER, WITH_UNSTORABLE, WITH_MISSING_ZNODES, WITH_LARGE_CHANGE])
.cautions(|_, _| {
    vec![
        Caution::repair("ask-status", "After that restart, {question} shows whether it has helped.")
            .refers_to(Question::status()),
    ]
});

pub(crate) const RESTART_WITH_FLAG: Remedy = Remedy::new(
    "restart-with-flag",
    "Restart {nodes} with the migration flag and {config}{in_turn}. Do this now, because an election can end the \
     migration.",
)
.kind(RemedyKind::UrgentRestart)
.stops(Pace::LeaderLast)
.config(restore_migration_flag);

pub(crate) const FORMAT_CONTROLLERS: Remedy = Remedy::new(
    "format-controllers",
    "Stop {controllers}, and delete the controllers' data. Metadata that exists only there is lost. Then format the \
     controllers, and start them with the migration flag.",
)
.on(Targets::Controllers)
.deletes_data();

/// Cheaper than a restart of every broker, as long as no broker has joined the controllers.
pub(crate) const FORMAT_FOR_RELEASE: Remedy = Remedy::new(
    "format-for-release",
    "Upgrade all brokers to the same release, and set inter.broker.protocol.version to this release. Then stop \
     {controllers}, delete the controllers' data, and format them with {command}. No broker uses them yet.",
)
.on(Targets::Controllers)
.deletes_data()
.commands(|view, _| vec![format_storage(view, "FILE").args(["--release-version", "RELEASE"])]);

/// For a broker that lost its flag, unless the controllers are left over from an earlier attempt.
pub(crate) const FLAG_OR_FORMAT: Remedy = Remedy::new(
    "flag-or-format",
    "If you are rolling back, or the controllers are left over from an earlier attempt, continue with {question}. \
     Only otherwise, restart {nodes} with the migration flag.",
)
.refers_to(|_| Question::gate("rollback"))
.when(When::ControllersLeftOver)
.unless(&[WITH_USELESS_CONTROLLERS]);

/// The only way forward once a broker has been the controller after the metadata migration.
pub(crate) const GIVE_UP_CONTROLLERS: Remedy = Remedy::new(
    "give-up-controllers",
    "Finish the rollback with {question}. Don't start or restart the controllers with their data, because they would \
     undo later changes. To migrate after all, delete their data after the rollback, and begin again.",
)
.refers_to(|_| Question::gate("rollback"));

const WITH_USELESS_CONTROLLERS: Alternative =
    Alternative { only_where: must_give_up_controllers, remedy: GIVE_UP_CONTROLLERS };

pub(crate) const ROLL_BACK: Remedy =
    Remedy::new("roll-back", "If you find no repair, you can still roll back to ZooKeeper ({question}).")
        .refers_to(|_| Question::gate("rollback"))
        .when(When::NoCauseFound);

pub(crate) const CHANGE_CONTROLLER_ID: Remedy = Remedy::new(
    "change-controller-id",
    "Choose another id for {nodes}, such as 3001. Controllers must be separate processes during the migration, not \
     brokers with a second role.",
);

pub(crate) const KEEP_MIN_ISR: Remedy =
    Remedy::new("keep-min-isr", "Set min.insync.replicas for all brokers with {command}. It applies at once.")
        .commands(keep_min_isr);

pub(crate) const UPGRADE_BROKERS: Remedy =
    Remedy::new("upgrade-brokers", "Upgrade the brokers to Kafka 3.9 first ({question}).")
        .refers_to(|_| Question::upgrade_to("3.9"));

pub(crate) const RESTART_IN_MIGRATION_MODE: Remedy =
    Remedy::new("restart-in-migration-mode", "Restart {nodes} in migration mode with {config}. {pace_in_sync}.")
        .config(enter_migration_mode)
        .stops(Pace::InTurn)
        .cautions(|_, _| vec![Caution::background("keep-topics-unchanged", KEEP_TOPICS_UNCHANGED)]);

pub(crate) const PROVISION_CONTROLLERS: Remedy =
    Remedy::new("provision-controllers", "Set up the KRaft controllers ({question}).")
        .refers_to(|_| Question::gate("quorum-provisioned"));

const ELECT_OTHERS_FIRST: &str =
    "If the disk is lost, first make other brokers the leaders (kraft-check explain lost-disk).";

const KEEP_TOPICS_UNCHANGED: &str = "Create or change topics before or after this rolling restart, not during it.";

/// For a broker that is still registered.
pub(crate) fn finish_removal(template: &'static str) -> Caution {
    let question = Question::gate("remove-broker").about_id(None);
    Caution::repair("finish-removal", template).when(When::Removed).refers_to(question)
}
