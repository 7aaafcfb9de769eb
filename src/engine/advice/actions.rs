//! Turns the remedies of failed checks into actions, and names the gates to ask first.

use crate::engine::check_result::CheckResult;
use crate::engine::problems::add_new;
use crate::engine::safe_remedy::{ChosenRemedy, leader, safe_remedy, targets};
use crate::facts::statements::to_pass_on;
use crate::facts::subject::Subject;
use crate::facts::view::ClusterView;
use crate::framework::config_change::ConfigChange;
use crate::framework::question::Question;
use crate::framework::remedy::{Operation, Remedy, RemedyKind};
use crate::probe::snapshot::Waiver;
use crate::report::action::Action;

/// The question for a gate. It names the node if there is a single one.
pub(crate) fn gate_for(name: &'static str, nodes: &[Subject]) -> Question {
    let gate = Question::gate(name);
    if nodes.len() == 1 { gate.about(nodes) } else { gate }
}

/// The findings that need the same remedy with the same configuration.
struct Group {
    chosen: ChosenRemedy,
    config: Option<ConfigChange>,
    nodes: Vec<Subject>,
    solves: Vec<&'static str>,
}

impl Group {
    fn into_action(self, view: &ClusterView<'_>) -> Action {
        let action = Action::new(self.chosen.remedy, &restart_order(self.nodes, view), view);
        Action {
            explain: self.chosen.explain,
            solves: self.solves,
            config: self.config,
            ..action
        }
    }
}

/// One action for each group of findings.
pub(crate) fn merge_remedies<'a>(
    results: impl Iterator<Item = &'a CheckResult>,
    view: &ClusterView<'_>,
) -> Vec<Action> {
    merge_chosen(results, &|usual| usual, view)
}

/// Gets the usual remedy of a check, and returns the one for this question.
pub(crate) type ChooseRemedy<'a> = &'a dyn Fn(&'static Remedy) -> &'static Remedy;

pub(crate) fn merge_chosen<'a>(
    results: impl Iterator<Item = &'a CheckResult>,
    choose: ChooseRemedy<'_>,
    view: &ClusterView<'_>,
) -> Vec<Action> {
    let results = results.filter(|it| !it.has_wrong_flag());
    let (exclusive, others): (Vec<_>, Vec<_>) = results.partition(|it| it.check.remedy.kind == RemedyKind::Exclusive);
    let mut groups: Vec<Group> = Vec::new();
    for result in if exclusive.is_empty() { others } else { exclusive } {
        let usual = safe_remedy(result, view);
        let chosen = ChosenRemedy {
            remedy: choose(usual.remedy),
            ..usual
        };
        let remedy = chosen.remedy;
        let nodes = targets(chosen.subject, remedy, view);
        let config = remedy
            .config
            .zip(nodes.first())
            .map(|(config, node)| config(view, *node));
        match groups
            .iter_mut()
            .find(|group| group.chosen.remedy.id == remedy.id && group.config == config)
        {
            Some(group) => {
                add_new(&mut group.nodes, nodes);
                add_new(&mut group.solves, [result.finding.id]);
            }
            None => groups.push(Group {
                chosen,
                config,
                nodes,
                solves: vec![result.finding.id],
            }),
        }
    }
    groups.into_iter().map(|group| group.into_action(view)).collect()
}

/// Controllers come first. Restarting the active one last needs one election instead of several.
fn restart_order(mut nodes: Vec<Subject>, view: &ClusterView<'_>) -> Vec<Subject> {
    let leader = leader(view);
    nodes.sort_by_key(|node| (matches!(node, Subject::Broker(_)), Some(*node) == leader, *node));
    nodes
}

/// A cluster needn't become healthy in a way out, so its `gate` says when to continue.
pub(crate) fn add_wait(action: &mut Action, gate_of_way_out: Option<&Question>) {
    if action.kind == RemedyKind::StartQuorum || action.operation == Operation::None {
        return;
    }
    action.wait_for = match (gate_of_way_out, action.operation) {
        (Some(gate), _) => Some(Question::new(gate.kind)),
        (None, Operation::Stop | Operation::Erase) => None,
        (None, _) => Some(Question::health()),
    };
}

/// Passes accepted risks on to the questions in the action. A precondition must not stay closed because of a risk that
/// a person has accepted, or that its own action cures. The same applies to the question that was `asked`, if the
/// advice refers to it again.
pub(crate) fn pass_on_waivers(action: &mut Action, asked: &Question, view: &ClusterView<'_>) {
    let of_cautions = action
        .cautions
        .iter_mut()
        .filter_map(|caution| caution.refers_to.as_mut());
    let referrals = action
        .refers_to
        .iter_mut()
        .chain(&mut action.wait_for)
        .chain(of_cautions)
        .filter(|question| question.kind == asked.kind);
    let mut lasting = to_pass_on(view);
    lasting.retain(|waiver| is_lasting(*waiver, view));
    for question in referrals.chain(&mut action.only_if) {
        question.accepted.extend(&lasting);
        question.controllers_stopped |= asked.controllers_stopped && question.kind == asked.kind;
    }
    if let Some(question) = &mut action.only_if {
        question.accepted.extend(action.cures);
    }
}

fn is_lasting(waiver: Waiver, view: &ClusterView<'_>) -> bool {
    match waiver {
        // The risk of a restart is accepted for one broker at a time.
        Waiver::Id(
            "restart-anyway" | "process-settled" | "process-ended" | "followers-connect" | "stuck-leader-hands-over",
        ) => false,
        // Once the missing brokers are back, this waiver would only hide the next broker that restarts.
        Waiver::BrokerAnswers(None) => view.known_brokers.iter().any(|id| view.broker(*id).is_err()),
        Waiver::BrokerAnswers(Some(id)) => view.broker(id).is_err(),
        Waiver::ControllerAnswers(id) => id.is_some_and(|id| view.controller(id).is_err()),
        _ => true,
    }
}
