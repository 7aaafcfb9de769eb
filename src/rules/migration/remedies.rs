//! The remedies that begin, continue or give up a migration. Rules of several subjects advise them.

use crate::facts::control::must_give_up_controllers;
use crate::rules::prelude::*;
use crate::rules::settings::changes::enter_migration_mode;

const KEEP_TOPICS_UNCHANGED: &str = "Create or change topics before or after this rolling restart, not during it.";

pub(crate) const KEEP_CONTROLLER_DATA: &str = "Don't start the controllers with the migration flag \
    on their old data, because the elected controller then crashes. Don't delete their data if a \
    KRaft broker uses this quorum.";

pub(crate) const FORMAT_CONTROLLERS: Remedy = Remedy::new(
    "format-controllers",
    "Stop {controllers}, and delete the controllers' data. Metadata that exists only there is \
     lost. Then format the controllers, and start them with the migration flag.",
)
.on(Targets::Controllers)
.deletes_data()
.does(Operation::Erase);

pub(crate) const WITH_USELESS_CONTROLLERS: Alternative = Alternative {
    only_where: must_give_up_controllers,
    remedy: GIVE_UP_CONTROLLERS,
};

/// The only way forward once a broker has been the controller after the metadata migration.
pub(crate) const GIVE_UP_CONTROLLERS: Remedy = Remedy::new(
    "give-up-controllers",
    "Finish the rollback with {question}. Don't start or restart the controllers with their data, \
     because they would undo later changes. To migrate after all, delete their data after the \
     rollback, and begin again.",
)
.refers_to(|_| Question::gate("rollback"));

/// Brokers that have got the migration flag first look like the last step of a rollback.
pub(crate) fn set_up_instead() -> Caution {
    let template =
        "If no controller has ever run, set them up instead: ask {question} on their hosts, with --server-properties.";
    Caution::repair("set-up-controllers", template).refers_to(Question::gate("quorum-provisioned"))
}

pub(crate) const ROLL_BACK: Remedy = Remedy::new(
    "roll-back",
    "If you find no repair, you can still roll back to ZooKeeper ({question}).",
)
.refers_to(|_| Question::gate("rollback"))
.when(When::NoCauseFound);

pub(crate) const UPGRADE_BROKERS: Remedy = Remedy::new(
    "upgrade-brokers",
    "Upgrade the brokers to Kafka 3.9 first ({question}).",
)
.refers_to(|_| Question::upgrade_to("3.9"));

pub(crate) const RESTART_IN_MIGRATION_MODE: Remedy = Remedy::new(
    "restart-in-migration-mode",
    "Restart {nodes} in migration mode with {config}. {pace_in_sync}.",
)
.config(enter_migration_mode)
.stops(Pace::InTurn)
.cautions(|_, _| vec![Caution::background("keep-topics-unchanged", KEEP_TOPICS_UNCHANGED)]);

pub(crate) const PROVISION_CONTROLLERS: Remedy =
    Remedy::new("provision-controllers", "Set up the KRaft controllers ({question}).")
        .refers_to(|_| Question::gate("quorum-provisioned"));

/// An answer words this with its own question.
pub(crate) const ACCEPT_RISK: Remedy = Remedy::new(
    "accept-risk",
    "If you can't repair what closes a gate, a person can decide to ask it again with the printed --accept.",
)
.when(When::Approved);

/// One acceptance covers the file of a KRaft broker and the running broker, so that the migration can end with it.
pub(crate) const KEPT_FLAG: Risk = Risk::of_failure(Loss::Reversible,
    "With the flag, a KRaft broker stops if one of its disks fails. Every later gate and stage needs this acceptance, too.",
).under(Waiver::Id("broker-flag-off"));
