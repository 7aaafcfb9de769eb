//! Every warning and every "Not checked" line declares its worst outcome, and the gates follow that.

use kraft_check::framework::harm::Harm;
use kraft_check::questions::{every_check, every_notice};
use kraft_check::report::Report;

use crate::reviewed::hold;

/// `advice.rs` calls this for every question about every recording and simulation.
pub(crate) fn assert_no_open_harm(report: &Report, context: &str) {
    let of_warnings = report.warnings.iter().map(|it| (it.harm, &it.message));
    let lines = report.reach.not_tried.iter().chain(&report.reach.background);
    for (harm, text) in of_warnings.chain(lines.map(|it| (it.harm, &it.text))) {
        if let Harm::Irreversible(veto) = harm {
            let is_accepted = report.question.accepted.contains(&veto.waiver);
            assert!(
                is_accepted || !report.is_open_gate(),
                "{context} is open next to: {text}"
            );
        }
    }
}

#[test]
fn every_notice_has_a_reviewed_harm() {
    let checks = every_check();
    let describe = |harm| match harm {
        Harm::Checked(id) => {
            assert!(checks.iter().any(|check| check.id == id), "{id} is no check");
            format!("checked by {id}")
        }
        Harm::Irreversible(veto) => format!("closes every gate without --accept {}", veto.waiver),
        other => format!("{other:?}").to_lowercase(),
    };
    let mut lines: Vec<String> = (every_notice().iter())
        .map(|notice| format!("{:34}{}\n", notice.id, describe(notice.harm)))
        .collect();
    lines.sort();
    hold("harm-of-warnings.txt", &lines.concat());
}
