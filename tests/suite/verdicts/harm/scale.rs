//! A warning closes no gate, so a person reviews which check covers its harm, or why none is needed.

use kraft_check::framework::bearing::Bearing;
use kraft_check::questions::every_notice;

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
