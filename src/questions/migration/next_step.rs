//! The steps towards a stage.

use crate::checks::shared::remedies::PROVISION_CONTROLLERS;
use crate::checks::step::Stage;
use crate::judge::answer::Coverage;
use crate::judge::evaluator::Evaluator;
use crate::judge::outages::Outage;
use crate::judge::stage_order::{EARLIER_STAGE_FIRST, advise_in_order};
use crate::probe::snapshot::{Endpoint, NodeId, NodeKind};
use crate::questions::migration::changes::{dynamic_quorum_option, format_command, new_controller};
use crate::report::action::Action;
use crate::signals::subject::Subject;
use crate::signals::view::ClusterView;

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
    let ([Action { id: EARLIER_STAGE_FIRST, .. }], Some(previous)) = (actions.as_slice(), stage.previous()) else {
        return actions;
    };
    let earlier_actions = steps_towards(previous, besides, outages, evaluator);
    // If the earlier stage has no action, one of its values is unknown, and the first action says so.
    if earlier_actions.is_empty() { actions } else { earlier_actions }
}

/// Adds the stage, and the earlier ones, which must stay complete.
pub(crate) fn with_stages(stage: &'static Stage, besides: &Coverage) -> Coverage {
    besides.clone().after([stage].into_iter().chain(stage.earlier()).flat_map(|stage| stage.checks))
}

/// One action for each controller in `-C`, or one with placeholders.
pub(crate) fn provision(view: &ClusterView<'_>) -> Vec<Action> {
    let configured = view.probe.nodes_of(NodeKind::Controller);
    let mut controllers: Vec<(NodeId, &Endpoint)> =
        configured.filter_map(|node| Some((node.configured_id?, &node.endpoint))).collect();
    controllers.sort_by(Ord::cmp);
    let option = dynamic_quorum_option(view, &controllers).map(|option| format!(" {option}")).unwrap_or_default();
    let action = |own: Option<(NodeId, &Endpoint)>| {
        let controller = own.map_or_else(|| "each controller".to_owned(), |(id, _)| format!("controller {id}"));
        let config = new_controller(view, own, &controllers);
        let note = config.note.iter().fold(String::new(), |text, note| format!("{text} {note}"));
        let format = format_command(view);
        let text = format!(
            "Create this properties file for {controller}.{note} Then run {format}, and start the controller.{option}"
        );
        let nodes = own.map(|(id, _)| Subject::Controller(id)).into_iter().collect();
        Action { nodes, text, config: Some(config), ..Action::advise(&PROVISION_CONTROLLERS) }
    };
    if controllers.is_empty() {
        return vec![action(None)];
    }
    controllers.iter().map(|own| action(Some(*own))).collect()
}
