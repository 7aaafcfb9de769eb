//! Turns the warnings about harm that can't be undone into objections, because a script doesn't read warnings.

use crate::engine::addendum::{Objection, Weight};
use crate::engine::check_result::finding;
use crate::facts::subject::Subject;
use crate::framework::caution::Phrase;
use crate::framework::harm::{Harm, Veto};
use crate::framework::severity::Severity;
use crate::report::action::{Action, Instruction};
use crate::report::{Finding, FindingStatus, Warning};
use crate::rules::migration::remedies::ACCEPT_RISK;

pub(super) fn vetoes<'a>(warnings: impl Iterator<Item = &'a Warning>) -> Vec<Objection> {
    let veto = |warning: &Warning| match warning.harm {
        Harm::Irreversible(veto) => Some(objection(warning, veto)),
        _ => None,
    };
    warnings.filter_map(veto).collect()
}

fn objection(warning: &Warning, veto: Veto) -> Objection {
    let status = if veto.is_doubt {
        FindingStatus::Unknown
    } else {
        FindingStatus::Blocked
    };
    let subject = warning.subject.unwrap_or(Subject::Cluster);
    let finding = Finding {
        says_unknown: veto.is_doubt,
        ..finding(warning.id, status, subject, clause(&warning.message))
    };
    // A `Question` can't name the snapshots and files of the command, so the action prints no command.
    let mut action = Action {
        instruction: Instruction::Phrase(Phrase::new(veto.advice)),
        refers_to: None,
        ..Action::plain(&ACCEPT_RISK)
    }
    .with("ids", veto.waiver.to_string());
    action.accept(veto.waiver);
    Objection {
        waiver: Some(veto.waiver),
        ..Objection::new(finding, Severity::Error, action, Weight::Last)
    }
}

/// Reverses `sentence`.
fn clause(sentence: &str) -> String {
    let mut letters = sentence.trim_end_matches('.').chars();
    let first = letters.next().into_iter().flat_map(char::to_lowercase);
    first.chain(letters).collect()
}
