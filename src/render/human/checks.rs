//! The list of checks. With `-v`, each check that applies has one line. With `-vv`, each of its findings has one.

use crate::questions::every_check;
use crate::render::Style;
use crate::render::findings::{names, worst_of_each_check};
use crate::render::human::Text;
use crate::render::layout::counted;
use crate::report::text::sentence;
use crate::report::{Finding, FindingStatus};
use crate::rules::guards::GUARDS;

pub(super) fn write(text: &mut Text, findings: &[Finding], style: Style) {
    text.text += "\nChecks:\n";
    if style.every_finding {
        each_finding(text, findings);
    } else {
        each_check(text, findings);
    }
}

fn each_finding(text: &mut Text, findings: &[Finding]) {
    for alike in findings.chunk_by(can_share_line) {
        let Some(first) = alike.first() else { continue };
        let ids = alike.iter().map(|finding| finding.id).collect::<Vec<_>>().join(", ");
        line(text, first, &format!("{} [{ids}]", first.message()));
    }
}

/// Whether `finding` only repeats the previous one. Only the first finding of a line has its causes listed.
fn can_share_line(previous: &Finding, finding: &Finding) -> bool {
    previous.status == finding.status && previous.text == finding.text && finding.causes.is_empty()
}

/// The safety checks that pass share the last line.
fn each_check(text: &mut Text, findings: &[Finding]) {
    let checks = every_check();
    let mut passed_guards = 0;
    for (worst, nodes) in worst_of_each_check(findings) {
        let check = checks.iter().find(|check| check.id == worst.id);
        let message = match (worst.status, nodes.as_slice()) {
            (FindingStatus::Skipped, _) => continue,
            (FindingStatus::Pass, _) if GUARDS.iter().any(|guard| guard.id == worst.id) => {
                passed_guards += 1;
                continue;
            }
            (_, [] | [_]) => worst.message(),
            (FindingStatus::Pass, _) if let Some(check) = check => {
                sentence(format!("{} {}", names(&nodes), check.predicate))
            }
            (_, [_, others @ ..]) => format!("{} Also: {}.", worst.message(), names(others)),
        };
        line(text, worst, &format!("{message} [{}]", worst.id));
    }
    if passed_guards > 0 {
        let message = format!(
            "No danger was found by {} (-vv lists all checks).",
            counted(passed_guards, "safety check")
        );
        text.line("  ok       ", &message);
    }
}

fn line(text: &mut Text, finding: &Finding, message: &str) {
    let word = if finding.status == FindingStatus::Pass {
        "ok"
    } else {
        finding.status.word()
    };
    text.line(&format!("  {:<8} ", word.replace('_', " ")), message);
    for cause in &finding.causes {
        let proof = cause
            .status
            .proof()
            .map_or_else(String::new, |proof| format!(" ({proof})"));
        text.line(
            "           ",
            &format!("{}: {}{proof}", cause.status.word(), cause.cause.text),
        );
    }
}
