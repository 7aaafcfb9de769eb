//! The action with which a person takes the risks that close a gate.

use crate::engine::check_result::CheckResult;
use crate::engine::problems::add_new;
use crate::facts::view::ClusterView;
use crate::facts::zookeeper::znodes;
use crate::framework::caution::{Caution, Phrase};
use crate::framework::question::Question;
use crate::probe::snapshot::{ErrorKind, Waiver};
use crate::report::FindingStatus;
use crate::report::action::{Action, Instruction};
use crate::report::text::time;
use crate::rules::migration::remedies::ACCEPT_RISK;

const ACCEPT_WITH_FILE: &str = "If you have checked that yourself, repeat this command with --accept {ids}.";

/// `None` if no result can be accepted, or if nothing that a person accepts would open the gate.
pub(crate) fn accept_risks(mut question: Question, results: &[CheckResult], view: &ClusterView<'_>) -> Option<Action> {
    if results.iter().any(is_final) {
        return None;
    }
    let mut action = Action::plain(&ACCEPT_RISK);
    for (result, (waiver, stake)) in results.iter().filter_map(|it| Some((it, offer(it)?))) {
        question.accepted.insert(waiver);
        add_new(&mut action.solves, [result.finding.id]);
        add_new(&mut action.cautions, [warn_of(waiver, stake, view)]);
    }
    if view.proposal.file_of.is_some() {
        // A `Question` can't name the file, so the command that it prints would skip the checks of the file.
        let ids: Vec<String> = question.accepted.iter().map(ToString::to_string).collect();
        action.instruction = Instruction::Phrase(Phrase::new(ACCEPT_WITH_FILE));
        action = action.with("ids", ids.join(","));
    }
    action.refers_to = view.proposal.file_of.is_none().then_some(question);
    (!action.solves.is_empty()).then_some(action)
}

/// The acceptance that the action offers for this result, and what is at stake.
fn offer(result: &CheckResult) -> Option<(Waiver, &'static str)> {
    Some((result.waiver()?, result.check.risk?.stake?))
}

/// Whether the result forbids `--accept`: a blocker without a risk, such as a finalized migration, or a wrong address
/// of ZooKeeper, which doesn't justify a risk.
fn is_final(result: &CheckResult) -> bool {
    result.finding.status == FindingStatus::Blocked && offer(result).is_none()
        || result.error_kind() == Some(ErrorKind::WrongZookeeper)
}

fn warn_of(waiver: Waiver, stake: &'static str, view: &ClusterView<'_>) -> Caution {
    let last_write = znodes(view, "/migration")
        .ok()
        .and_then(|(znodes, _)| znodes.last_write);
    let since = last_write.map_or_else(|| "an unknown time".to_owned(), time);
    Caution::repair(waiver.id(), stake).with("since", since)
}
