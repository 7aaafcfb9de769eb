//! A warning closes no gate, so a person reviews which check covers its harm, or why none is needed.

use kraft_check::framework::bearing::Bearing;
use kraft_check::framework::loss::Loss;
use kraft_check::questions::{every_check, every_notice};

use crate::reviewed::hold;

#[test]
fn every_notice_has_a_reviewed_bearing() {
    let describe = |bearing| match bearing {
        Bearing::Requirement(id) => format!("checked by {id}"),
        other => format!("{other:?}").to_lowercase(),
    };
    let mut lines: Vec<String> = (every_notice().iter())
        .map(|notice| format!("{:34}{}\n", notice.id, describe(notice.bearing)))
        .collect();
    lines.sort();
    hold("harm-of-warnings.txt", &lines.concat());
}

/// A program relies on the marks of an action, so they must not be milder than its text.
#[test]
fn acceptance_that_names_a_loss_of_records_is_marked() {
    let losses = [
        "loses records",
        "lose records",
        "records are lost",
        "deletes the older records",
        "changes are lost",
    ];
    let mut marked = 0;
    for check in every_check() {
        let Some(risk) = check.risk else { continue };
        if risk
            .stake
            .is_some_and(|stake| losses.iter().any(|words| stake.contains(words)))
        {
            assert_eq!(risk.loss, Loss::Data, "{}", check.id);
            marked += 1;
        }
    }
    assert!(marked >= 3, "{marked}");
}
