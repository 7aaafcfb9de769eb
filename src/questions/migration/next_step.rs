//! The steps towards a stage.

use crate::checks::health::HEALTH;
use crate::checks::step::Stage;
use crate::judge::actions::simple;
use crate::judge::check_result::CheckResult;
use crate::judge::evaluator::{Evaluator, evaluate_checks};
use crate::judge::outages::Outage;
use crate::judge::stage_order;
use crate::probe::snapshot::{Endpoint, NodeId, NodeKind};
use crate::questions::migration::changes::{format_command, new_controller};
use crate::questions::migration::stages::{checks_of, earlier};
use crate::report::{Action, EARLIER_STAGE_FIRST, PROVISION_CONTROLLERS};
use crate::signals::subject::Subject;
use crate::signals::view::ClusterView;

/// The actions for this stage, or for an earlier one that is incomplete again, such as after a node was replaced.
pub(crate) fn next_actions(
    stage: &'static Stage,
    besides: &[&'static Stage],
    outages: &[Outage],
    view: &Evaluator<'_>,
) -> Vec<Action> {
    let results = evaluate_stage(stage, besides, view);
    let actions = stage_order::actions(Some(stage), has_health(besides), &results, outages, view);
    match (actions.as_slice(), earlier(stage).last()) {
        ([Action { id: EARLIER_STAGE_FIRST, .. }], Some(previous)) => {
            let earlier_actions = next_actions(previous, besides, outages, view);
            // Without an action, a required value is unknown, and this action says so.
            if earlier_actions.is_empty() { actions } else { earlier_actions }
        }
        _ => actions,
    }
}

/// The stage, and the earlier ones, which must stay complete.
pub(crate) fn tables(stage: &'static Stage, besides: &[&'static Stage]) -> Vec<&'static Stage> {
    [stage].into_iter().chain(earlier(stage).iter().rev()).chain(besides.iter().copied()).collect()
}

pub(crate) fn evaluate_stage(
    stage: &'static Stage,
    besides: &[&'static Stage],
    view: &Evaluator<'_>,
) -> Vec<CheckResult> {
    evaluate_checks(&checks_of(tables(stage, besides)), has_health(besides), view, None)
}

fn has_health(besides: &[&'static Stage]) -> bool {
    besides.iter().any(|table| table.id == HEALTH.id)
}

/// One action for each controller in `-C`, or one with placeholders.
pub(crate) fn provision(view: &ClusterView<'_>) -> Vec<Action> {
    let configured = view.probe.nodes_of(NodeKind::Controller);
    let mut controllers: Vec<(NodeId, &Endpoint)> =
        configured.filter_map(|node| Some((node.configured_id?, &node.endpoint))).collect();
    controllers.sort_by(Ord::cmp);
    let action = |own: Option<(NodeId, &Endpoint)>| {
        let controller = own.map_or_else(|| "each controller".to_owned(), |(id, _)| format!("controller {id}"));
        let config = new_controller(view, own, &controllers);
        let note = config.note.iter().fold(String::new(), |text, note| format!("{text} {note}"));
        let format = format_command(view);
        let text =
            format!("Create this properties file for {controller}.{note} Then run {format}, and start the controller.");
        let nodes = own.map(|(id, _)| Subject::Controller(id)).into_iter().collect();
        Action { nodes, config: Some(config), ..simple(PROVISION_CONTROLLERS.0, PROVISION_CONTROLLERS.0, text) }
    };
    if controllers.is_empty() {
        return vec![action(None)];
    }
    controllers.iter().map(|own| action(Some(*own))).collect()
}
