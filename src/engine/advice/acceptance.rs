//! The action with which a person takes the risks that close a gate.

use crate::engine::check_result::CheckResult;
use crate::engine::problems::add_new;
use crate::facts::EXAMPLES_MAX;
use crate::facts::listed::Listed;
use crate::facts::subject::join_first;
use crate::facts::view::ClusterView;
use crate::facts::zookeeper::znodes;
use crate::framework::caution::{Caution, Phrase};
use crate::framework::loss::Loss;
use crate::framework::question::Question;
use crate::probe::snapshot::{ErrorKind, Waiver};
use crate::report::FindingStatus;
use crate::report::action::{Action, Instruction};
use crate::report::text::time;
use crate::rules::migration::remedies::ACCEPT_RISK;

/// A broker can have thousands of partitions. The code still stands for all of them.
const NAMES_MAX: usize = 100;

const ACCEPT_WITH_QUESTION: &str = "If you can't repair that, a person can decide to continue with {question}.";
const ACCEPT_WITH_FILE: &str = "If you have checked that yourself, repeat this command with --accept {ids}.";

/// `None` if no result can be accepted, or if nothing that a person accepts would open the gate.
/// A way out can't wait forever, so it offers to skip what a whole wait couldn't read.
pub(crate) fn accept_risks(
    mut question: Question,
    results: &[CheckResult],
    is_way_out: bool,
    view: &ClusterView<'_>,
) -> Option<Action> {
    let is_hopeless =
        |it: &CheckResult| is_way_out && view.declared.waits && it.error_kind() == Some(ErrorKind::OutOfTime);
    if results.iter().any(|it| it.has_wrong_flag() && !is_hopeless(it)) {
        return None;
    }
    let mut action = Action::plain(&ACCEPT_RISK.worded(ACCEPT_WITH_QUESTION));
    let closing = Vec::from_iter(results.iter().filter(|it| it.closes_gate()));
    for result in &closing {
        let Some(Offer { parts, stake, loss }) = single_flaws(result, view).or_else(|| whole_result(result)) else {
            // No acceptance replaces an earlier step, or lifts a blocker without a risk, such as a finalized migration.
            if result.is_step_due() || result.finding.status == FindingStatus::Blocked {
                return None;
            }
            continue;
        };
        let is_headline = closing.len() == 1 && parts.len() == 1;
        for part in &parts {
            if question.accepted.insert(part.waiver) {
                action.cautions.extend(part.explain(is_headline));
            }
        }
        add_new(&mut action.solves, [result.finding.id]);
        add_new(
            &mut action.cautions,
            parts.first().map(|it| warn_of(it.waiver, stake, view)),
        );
        action.accept(loss);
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
    parts: Vec<Part>,
    stake: &'static str,
    loss: Loss,
}

/// One value of `--accept`, and what it covers.
struct Part {
    waiver: Waiver,
    clause: String,
    /// The whole list, of which `clause` can name only the first items.
    names: Vec<String>,
}

impl Part {
    /// Says what a code stands for, unless the first line of the answer has said all of it.
    fn explain(&self, is_headline: bool) -> Option<Caution> {
        let Waiver::Coded { check, .. } = self.waiver else {
            return None;
        };
        let caution = if self.names.len() > EXAMPLES_MAX {
            let caution = Caution::repair(check, "{code} covers this: {clause}. The whole list is {names}.");
            caution.with("names", join_first(&self.names, NAMES_MAX))
        } else if is_headline {
            return None;
        } else {
            Caution::repair(check, "{code} covers this: {clause}.")
        };
        Some(
            caution
                .with("code", self.waiver.to_string())
                .with("clause", &self.clause),
        )
    }
}

fn whole_result(result: &CheckResult) -> Option<Offer> {
    let risk = result.check.risk?;
    let part = Part {
        waiver: result.waiver()?,
        clause: result.finding.text.clone(),
        names: result.listed.as_ref().map_or_default(|it| it.names.clone()),
    };
    Some(Offer {
        parts: vec![part],
        stake: risk.stake?,
        loss: risk.loss,
    })
}

fn single_flaws(result: &CheckResult, view: &ClusterView<'_>) -> Option<Offer> {
    let risk = result.check.risk?;
    let (find_codes, stake) = risk.flaws?;
    let check = result.check.id;
    let to_part = |(Listed { code, names }, clause)| Part {
        waiver: Waiver::Coded { check, code },
        clause,
        names,
    };
    let flaws = find_codes(view, result.finding.subject, check);
    (!flaws.is_empty()).then(|| Offer {
        parts: flaws.into_iter().map(to_part).collect(),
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
