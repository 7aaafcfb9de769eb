//! The steps towards a stage.

use crate::engine::advice::stage_order::advise_in_order;
use crate::engine::coverage::Coverage;
use crate::engine::evaluator::Evaluator;
use crate::facts::outages::Outage;
use crate::questions::migration::changes::{
    complete_controller, dynamic_quorum_option, format_command, new_controller,
};
use crate::questions::migration::stages::quorum_provisioned::QUORUM_PROVISIONED;
use crate::report::action::Action;
use crate::rules::commands::after_format;
use crate::rules::migration::remedies::PROVISION_CONTROLLERS;
use crate::rules::prelude::*;
use crate::rules::server_file::NextFile;
use crate::rules::server_file::disks::awaits_format;

/// The actions for this stage, or for an earlier one that is incomplete again, such as after a node was replaced.
/// `besides` is what must be right in addition to the stages.
pub(crate) fn steps_towards(
    stage: &'static Stage,
    besides: &Coverage,
    outages: &[Outage],
    evaluator: &Evaluator<'_>,
) -> Vec<Action> {
    let results = evaluator.evaluate(with_stages(stage, besides).checks);
    let actions = advise_in_order(Some(stage), besides.has_health, &results, outages, evaluator);
    let (
        [
            Action {
                kind: RemedyKind::Referral,
                ..
            },
        ],
        Some(previous),
    ) = (actions.as_slice(), stage.previous())
    else {
        return actions;
    };
    let earlier_actions = steps_towards(previous, besides, outages, evaluator);
    // If the earlier stage has no action, one of its values is unknown, and the first action says so.
    if earlier_actions.is_empty() {
        actions
    } else {
        earlier_actions
    }
}

/// Adds the stage, and the earlier ones, which must stay complete.
pub(crate) fn with_stages(stage: &'static Stage, besides: &Coverage) -> Coverage {
    besides.clone().after(
        [stage]
            .into_iter()
            .chain(stage.earlier())
            .flat_map(|stage| stage.checks),
    )
}

const CREATE_CONTROLLER: Remedy = Remedy::new(
    PROVISION_CONTROLLERS.id,
    "Create this properties file for {nodes}, run {command}, and start the controller.",
)
.commands(|view, _| vec![format_command(view)])
.cautions(after_format)
.kind(RemedyKind::StartQuorum)
.does(Operation::Start);

const CREATE_CONTROLLERS: Remedy = Remedy {
    advice: "Create this properties file for each controller, run {command}, and start it.",
    ..CREATE_CONTROLLER
};

const START_CONTROLLER: Remedy = Remedy::new(PROVISION_CONTROLLERS.id, "Start {nodes} with {config}.")
    .kind(RemedyKind::StartQuorum)
    .does(Operation::Start);

const FORMAT_AND_START: Remedy = Remedy {
    advice: "Run {command}, unless the log directory of {nodes} is already formatted. Then start \
        the controller with {config}.",
    ..CREATE_CONTROLLER
};

/// Observed on 3.9.2: a broker reports 0 after the metadata migration, and nothing in KRaft mode.
pub(crate) const MOVE_ALERTS: &str = "Collect the metrics of the controllers, too. Alerts on \
    kafka.controller, such as ActiveControllerCount and OfflinePartitionsCount, move to them with \
    the metadata migration.";

/// One action for each controller in `-C`, or one action with placeholders. With a properties file, only the controller
/// of that file gets an action.
pub(crate) fn provision(view: &ClusterView<'_>) -> Vec<Action> {
    let mut actions = start_controllers(view);
    // A file is only that of one controller.
    if let Some(last) = actions.last_mut().filter(|_| view.proposal.file_of.is_none()) {
        last.wait_for = Some(Question::stage(QUORUM_PROVISIONED.id));
    }
    actions
}

fn start_controllers(view: &ClusterView<'_>) -> Vec<Action> {
    let move_alerts = || [Caution::background("move-alerts", MOVE_ALERTS)];
    let configured = view.probe.nodes_of(NodeKind::Controller);
    let mut controllers: Vec<(NodeId, &Endpoint)> = configured
        .filter_map(|node| Some((node.configured_id?, &node.endpoint)))
        .collect();
    controllers.sort_by(Ord::cmp);
    if let Some(file) = NextFile::of_question(view) {
        let remedy = if file.is_of_container() || file.trial.host.is_some() && !awaits_format(file) {
            &START_CONTROLLER
        } else {
            &FORMAT_AND_START
        };
        let action = Action::new(remedy, &[file.node], view).with_cautions(move_alerts());
        return vec![Action {
            config: Some(complete_controller(file, &controllers)),
            ..action
        }];
    }
    let action = |own: Option<(NodeId, &Endpoint)>| {
        let remedy = if own.is_some() {
            &CREATE_CONTROLLER
        } else {
            &CREATE_CONTROLLERS
        };
        let nodes = Vec::from_iter(own.map(|(id, _)| Subject::Controller(id)));
        let action = Action::new(remedy, &nodes, view).with_cautions(dynamic_quorum_option(view, &controllers));
        Action {
            config: Some(new_controller(view, own, &controllers)),
            ..action.with_cautions(move_alerts())
        }
    };
    if controllers.is_empty() {
        return vec![action(None)];
    }
    controllers.iter().map(|own| action(Some(*own))).collect()
}
