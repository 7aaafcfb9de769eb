//! The gates before the four stages of the migration.

use crate::engine::advice::gate::remaining_actions;
use crate::engine::check_result::CheckResult;
use crate::engine::coverage::Coverage;
use crate::engine::gate::{Gate, GateQuery, Parameter, Steps};
use crate::engine::gate_answer::evaluation::{awaits_itself, evaluate_turn};
use crate::facts::cluster::{cluster_ids, required_cluster_id};
use crate::facts::control::sets_up_controller;
use crate::facts::course::Sign;
use crate::facts::mode::ZK_MIGRATION_READY;
use crate::questions::migration::comparison::comparison_with_zookeeper;
use crate::questions::migration::direction::mention_rollback;
use crate::questions::migration::next_step::{provision, steps_towards};
use crate::questions::migration::stages::brokers_in_migration::{self, ENTER_MIGRATION};
use crate::questions::migration::stages::brokers_migrated::{self, RUN_KRAFT};
use crate::questions::migration::stages::finalized::{
    self, FINALIZE, FINALIZE_BY_START, START_TO_FINALIZE, is_finalized_by_start,
};
use crate::questions::migration::stages::quorum_provisioned::{self, PROVISION_QUORUM};
use crate::report::action::Action;
use crate::rules::documentation;
use crate::rules::prelude::*;

pub static QUORUM_PROVISIONED: Gate = Gate {
    stage: Some(&quorum_provisioned::QUORUM_PROVISIONED),
    starts_controllers: true,
    documentation: documentation::MIGRATION,
    ..Gate::new(
        "gate:quorum-provisioned",
        Steps::Variants {
            all: &[&PROVISION_QUORUM, &COMPLETE_QUORUM],
            choose: |view, _| {
                let is_due = view.phase() == Phase::OnZookeeper || sets_up_controller(view);
                if is_due { &PROVISION_QUORUM } else { &COMPLETE_QUORUM }
            },
        },
        |query| provision(query.view()),
    )
};

/// Controllers that respond have been set up, so only the stage itself is left to check.
static COMPLETE_QUORUM: Step = Step {
    after: Some(&quorum_provisioned::QUORUM_PROVISIONED),
    done: quorum_provisioned::QUORUM_PROVISIONED.checks,
    done_by_node: runs_in_cluster,
    notices: PROVISION_QUORUM.notices,
    mode: PROVISION_QUORUM.mode,
    omits: &[Omission {
        groups: Health::ALL,
        because: "the controllers are already running",
    }],
    ..Step::new(PROVISION_QUORUM.text)
};

/// A play must get past the controllers that run, to reach the one that has failed to start.
fn runs_in_cluster(view: &ClusterView<'_>, controller: Subject) -> Option<String> {
    let id = required_cluster_id(view)?;
    let is_reported = cluster_ids(view)
        .get(id)
        .is_some_and(|it| it.contains(&Some(controller)));
    let is_on_disk = view.probe.trial.as_ref().and_then(|it| it.cluster_id_on_disk()) == Some(id);
    let has_flag = ZK_MIGRATION_READY.truth(view, controller).is_proven();
    (has_flag && (is_reported || is_on_disk)).then(|| format!("{controller} runs with the migration flag"))
}

pub static BROKERS_IN_MIGRATION: Gate = Gate {
    parameter: Parameter::Turn(Scope::ExpectedBrokers),
    stage: Some(&brokers_in_migration::BROKERS_IN_MIGRATION),
    documentation: documentation::MIGRATION,
    ..Gate::new("gate:brokers-in-migration", Steps::One(&ENTER_MIGRATION), restarts)
};

pub static BROKERS_MIGRATED: Gate = Gate {
    parameter: Parameter::Turn(Scope::ExpectedBrokers),
    stage: Some(&brokers_migrated::BROKERS_MIGRATED),
    addendum: comparison_with_zookeeper,
    documentation: documentation::MIGRATION,
    ..Gate::new("gate:brokers-migrated", Steps::One(&RUN_KRAFT), restarts)
};

pub static FINALIZED: Gate = Gate {
    parameter: Parameter::Turn(Scope::Voters),
    stage: Some(&finalized::FINALIZED),
    shows: Some(Data::BothSides),
    addendum: comparison_with_zookeeper,
    documentation: documentation::MIGRATION,
    ..Gate::new(
        "gate:finalized",
        Steps::Variants {
            all: &[&FINALIZE, &FINALIZE_BY_START],
            choose: |view, node| match node {
                Some(node) if is_finalized_by_start(view, node) => &FINALIZE_BY_START,
                _ => &FINALIZE,
            },
        },
        |query| match query.step.turn {
            Some(_) => restarts(query),
            None => vec![Action::new(&START_TO_FINALIZE, &query.nodes, query.view())],
        },
    )
};

fn restarts(query: &GateQuery<'_>) -> Vec<Action> {
    let actions = match query.gate.stage {
        Some(stage) if query.nodes.is_empty() => steps_towards(stage, &Coverage::default(), &[], &query.evaluator),
        _ => remaining_actions(query),
    };
    // While a rollback might have begun, both directions are safe, so the gate stays open.
    if query.view().direction().shows(Sign::BrokersReturned) {
        actions.into_iter().map(mention_rollback).collect()
    } else {
        actions
    }
}

/// Whether a probe at health depth must follow. Only the answers for the next node and for a restarting one
/// depend on the cluster's health.
pub fn needs_health(stage: &'static Stage, only: Subject, snapshot: &Snapshot) -> bool {
    let view = &ClusterView::latest(snapshot);
    // The turn can depend on the partitions, which a probe below health depth doesn't read. They decide the rounds of
    // `--at-once`, and show a stopped broker without `--expect-brokers`.
    let may_need_partitions = view.declared.at_once.is_some() || view.declared.brokers.is_none();
    let needs_partitions = |turn: &CheckResult| may_need_partitions && turn.error_kind().is_some();
    let is_next = |turn: CheckResult| turn.has_passed() || needs_partitions(&turn);
    let needs_checks = |step| evaluate_turn(step, only, view).is_none_or(is_next) || awaits_itself(step, only, view);
    stage.milestone.as_ref().is_some_and(|it| needs_checks(it.step))
}
