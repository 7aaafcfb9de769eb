//! The action with which a person takes the risks that close a gate.

use crate::engine::check_result::CheckResult;
use crate::engine::problems::add_new;
use crate::facts::view::ClusterView;
use crate::facts::zookeeper::znodes;
use crate::framework::caution::{Caution, Phrase};
use crate::framework::loss::Loss;
use crate::framework::question::Question;
use crate::probe::snapshot::Waiver;
use crate::report::FindingStatus;
use crate::report::action::{Action, Instruction};
use crate::report::text::time;
use crate::rules::migration::remedies::ACCEPT_RISK;

const ACCEPT_WITH_FILE: &str = "If you have checked that yourself, repeat this command with --accept {ids}.";

/// `None` if no result can be accepted, or if nothing that a person accepts would open the gate.
pub(crate) fn accept_risks(mut question: Question, results: &[CheckResult], view: &ClusterView<'_>) -> Option<Action> {
    if results.iter().any(CheckResult::has_wrong_address) {
        return None;
    }
    let mut action = Action::plain(&ACCEPT_RISK);
    for result in results.iter().filter(|it| it.closes_gate()) {
        let Some(Offer { waivers, stake, loss }) = single_flaws(result, view).or_else(|| whole_result(result)) else {
            // No acceptance replaces an earlier step, or lifts a blocker without a risk, such as a finalized migration.
            if result.is_step_due() || result.finding.status == FindingStatus::Blocked {
                return None;
            }
            continue;
        };
        add_new(&mut action.solves, [result.finding.id]);
        add_new(
            &mut action.cautions,
            waivers.first().map(|it| warn_of(*it, stake, view)),
        );
        action.accept(loss);
        question.accepted.extend(waivers);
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

/// What a person must accept for one result, and what is at stake.
struct Offer {
    waivers: Vec<Waiver>,
    stake: &'static str,
    loss: Loss,
}

fn whole_result(result: &CheckResult) -> Option<Offer> {
    let risk = result.check.risk?;
    Some(Offer {
        waivers: vec![result.waiver()?],
        stake: risk.stake?,
        loss: risk.loss,
    })
}

fn single_flaws(result: &CheckResult, view: &ClusterView<'_>) -> Option<Offer> {
    let risk = result.check.risk?;
    let (find_codes, stake) = risk.flaws?;
    let check = result.check.id;
    let codes = find_codes(view, result.finding.subject, check);
    (!codes.is_empty()).then(|| Offer {
        waivers: codes.into_iter().map(|code| Waiver::Coded { check, code }).collect(),
        stake: whole_result(result).map_or(stake, |offer| offer.stake),
        loss: risk.loss,
    })
}

fn warn_of(waiver: Waiver, stake: &'static str, view: &ClusterView<'_>) -> Caution {
    let last_write = znodes(view, "/migration")
        .ok()
        .and_then(|(znodes, _)| znodes.last_write);
    let since = last_write.map_or_else(|| "an unknown time".to_owned(), time);
    Caution::repair(waiver.id(), stake).with("since", since)
}
