//! The last stage: the migration is finalized, which can't be undone.

use crate::facts::migration_state::{MIGRATION_STATE, has_finalization_begun};
use crate::facts::mode::ZK_MIGRATION_READY;
use crate::facts::start::{has_no_process, state_on_disk};
use crate::framework::remedy::Soak;
use crate::framework::step::WayOut;
use crate::probe::snapshot::log::{MIGRATION, POST_MIGRATION};
use crate::questions::migration::checks::{BROKER_FLAG_OFF, BROKER_RUNS_KRAFT, NO_BROKER_LEFT_OUT};
use crate::questions::migration::signals::{TURN_TO_FINALIZE, WITHOUT_MIGRATION_FLAG, queue_to_finalize};
use crate::questions::migration::stages::brokers_migrated::BROKERS_MIGRATED;
use crate::rules::brokers::listing::BROKER_LISTS_OTHERS;
use crate::rules::brokers::members::{BROKERS_KNOWN, NO_BROKER_FORGOTTEN, NO_UNEXPECTED_BROKER};
use crate::rules::brokers::registration::NO_REGISTRATION_LEFT;
use crate::rules::cluster_id::{BROKER_IN_EXPECTED_CLUSTER, SAME_CLUSTER};
use crate::rules::documentation;
use crate::rules::manual_steps::{CONTROLLER_FLAG, NEW_CONFIGURATION, STATE, STATE_RECORDS, STATUS};
use crate::rules::prelude::*;
use crate::rules::quorum::leader::QUORUM_HAS_LEADER;
use crate::rules::quorum::temporary::TEMPORARY_METADATA;
use crate::rules::quorum::voters::CONTROLLERS_KNOWN;
use crate::rules::restarts::next_start::AUTHORIZER_FITS;
use crate::rules::restarts::stop_checks::{CLUSTER_COPES, NODE_CAN_RESTART};
use crate::rules::restarts::turn::turn_check;
use crate::rules::settings::kraft_mode::leave_zookeeper;
use crate::rules::zookeeper::differences::ONLY_IN_ZOOKEEPER;
use crate::rules::zookeeper::dual_write::MIGRATION_ZNODE_NOT_CHECKED;

/// This text is a macro, because `concat!` accepts no constants.
macro_rules! finalize {
    () => {
        "finalize the migration, which can't be undone: restart {controllers} with {config}.{pace}"
    };
}

pub(crate) const MIGRATION_FINALIZED: Check = check(Definition {
    id: "migration-finalized",
    scope: Quorum,
    span: Span::SinceStage,
    assertion: MIGRATION_STATE.at_least(ZkMigrationState::PostMigration),
    failure: Failure::StepDue,
    predicate: "has finalized the migration",
    passed: "the migration is finalized",
    failed: "the migration isn't finalized",
    unknown: "can't tell whether the migration is finalized",
    because: "Until the migration is finalized, the controllers write every change to ZooKeeper too.",
    source: "KIP-866; ActivationRecordsGenerator.java: ZkMigrationStateRecord of the metadata log; \
        metric kafka.controller:ZkMigrationState, Kafka 3.5 to 3.9",
    manual_steps: &[STATE, STATE_RECORDS, NEW_CONFIGURATION],
    remedy: FINALIZE_AFTER_SOAK,
})
.never(
    "Don't restart a controller without the migration flag while a broker is down or uses \
     ZooKeeper. Kafka finalizes the migration without checking the brokers.",
);

const FINISH_FINALIZING: Remedy = Remedy::new(
    "finalize",
    "Restart {controllers} with {config}.{pace} Any election can finalize the migration now, and that can't be undone.",
)
.on(Targets::Controllers)
.config(leave_zookeeper)
.stops(Pace::LeaderLast)
.irreversible();

const FINALIZE_AFTER_SOAK: Remedy = Remedy {
    advice: concat!(
        "Once the cluster has soaked for a few days, ",
        finalize!(),
        " Until then, you can still roll back (kraft-check explain soak-period)."
    ),
    ..FINISH_FINALIZING
}
.after_soak(Soak {
    before_end: concat!(
        "Wait until {end}, because this cluster requires a soak period. Then ",
        finalize!()
    ),
    after_end: finalize!(),
})
// Once a controller has taken the step, it is too late to wait.
.unless(&[Alternative {
    only_where: has_finalization_begun,
    remedy: FINISH_FINALIZING,
}]);

pub(crate) const CONTROLLER_FLAG_OFF: Check = check(Definition {
    id: "controller-flag-off",
    scope: Controllers,
    span: Span::SinceStage,
    assertion: ZK_MIGRATION_READY.is(false),
    failure: Failure::StepDue,
    predicate: "run without the migration flag",
    passed: "{node} runs without the migration flag",
    failed: "{node} still has the migration flag",
    unknown: "can't tell whether {node} still has the migration flag",
    because: "A controller with the migration flag still needs ZooKeeper.",
    source: "ApiVersionsResponse tag 3 is the node's own configuration, Kafka 3.5 to 3.9",
    manual_steps: &[CONTROLLER_FLAG, NEW_CONFIGURATION],
    remedy: Remedy::new(
        "restart-without-flag",
        "Restart {nodes} without the migration flag, with {config}.{pace} This also finalizes the \
         migration if it isn't finalized yet, which can't be undone.",
    )
    .config(leave_zookeeper)
    .stops(Pace::LeaderLast)
    .irreversible(),
})
.start_excuses(Excuse::Doubt);

pub static FINALIZED: Stage = Stage {
    id: "finalized",
    title: "Migration finalized",
    complete_when: "the migration is finalized, every broker runs KRaft, and no node has the migration flag",
    checks: &[
        MIGRATION_FINALIZED,
        QUORUM_HAS_LEADER,
        SAME_CLUSTER,
        CONTROLLER_FLAG_OFF,
        CONTROLLERS_KNOWN,
        BROKER_RUNS_KRAFT,
        NO_UNEXPECTED_BROKER,
        BROKER_LISTS_OTHERS,
        BROKERS_KNOWN,
        NO_BROKER_FORGOTTEN.optional(),
        NO_BROKER_LEFT_OUT,
        BROKER_IN_EXPECTED_CLUSTER,
        BROKER_FLAG_OFF,
        NO_REGISTRATION_LEFT,
    ],
    milestone: Some(Milestone {
        step: &FINALIZE,
        brokers: BrokerMode::Kraft,
        state: ZkMigrationState::PostMigration,
    }),
};

pub static FINALIZE: Step = Step {
    after: Some(&BROKERS_MIGRATED),
    done: &[
        CONTROLLER_FLAG_OFF,
        MIGRATION_FINALIZED,
        SAME_CLUSTER,
        NO_BROKER_FORGOTTEN,
    ],
    makes: &[Change::Finalizes],
    checks: &[AUTHORIZER_FITS],
    notices: &[
        TEMPORARY_METADATA,
        MIGRATION_ZNODE_NOT_CHECKED,
        ONLY_IN_ZOOKEEPER,
        TWO_VOTERS,
    ],
    omits: &[Omission {
        groups: &[Health::DualWrite],
        because: "finalizing is the way out if ZooKeeper is broken",
    }],
    stop_checks: &[CLUSTER_COPES, NODE_CAN_RESTART],
    turn: Some(Turn {
        done: WITHOUT_MIGRATION_FLAG,
        outcome: &CONTROLLER_FLAG_OFF,
        queue: queue_to_finalize,
        requires: &[],
        order: &turn_check(
            "turn-to-finalize",
            Voters,
            TURN_TO_FINALIZE.is(true),
            "{node} must not leave migration mode yet{examples}",
        ),
    }),
    mode: |_| Some(Mode::Controller),
    ..Step::new("finalize the migration, which can't be undone")
};

/// Without a leader, the controllers report nothing. The disk of this controller shows that the metadata has been
/// migrated, and the brokers show the rest.
pub(crate) static FINALIZE_BY_START: Step = Step {
    makes: &[Change::Finalizes],
    checks: &[
        BROKER_RUNS_KRAFT,
        NO_UNEXPECTED_BROKER,
        BROKER_LISTS_OTHERS,
        BROKERS_KNOWN,
        NO_BROKER_FORGOTTEN.optional(),
        BROKER_IN_EXPECTED_CLUSTER,
        BROKER_FLAG_OFF,
    ],
    omits: &[Omission {
        groups: &[
            Health::Reassignments,
            Health::Metadata,
            Health::Controllers,
            Health::Quorum,
            Health::Zookeeper,
            Health::DualWrite,
            Health::Authorizer,
        ],
        because: "the controllers have no leader before this start",
    }],
    way_out: Some(WayOut { cures: &[] }),
    mode: FINALIZE.mode,
    ..Step::new("start {node} and finalize the migration, which can't be undone")
};

pub(crate) fn is_finalized_by_start(view: &ClusterView<'_>, node: Subject) -> bool {
    view.leadership().seems_lost()
        && has_no_process(view, node)
        && matches!(state_on_disk(view, node), Some(MIGRATION | POST_MIGRATION))
}

pub(crate) const START_TO_FINALIZE: Remedy = Remedy::new(
    "finalize",
    "Start {nodes} with {config}. Its election finalizes the migration, and that can't be undone.",
)
.config(leave_zookeeper)
.irreversible()
.does(Operation::Start);

/// The gate stays open, because a static quorum can't get a third voter before the migration is finalized.
const TWO_VOTERS: Notice = Notice {
    id: "two-voters",
    bearing: Bearing::Effect,
    find: |view, _| match view.voters.len() {
        2 => warn("while a controller restarts, the quorum has no leader, because it has only two voters"),
        _ => Vec::new(),
    },
    meaning: "Without a leader of the quorum, no partition gets a new leader, and no topic can be changed.",
    manual_steps: &[STATUS],
    advice: "Keep each restart short, and don't restart a broker at the same time.",
    documentation: documentation::CONTROLLERS,
};
