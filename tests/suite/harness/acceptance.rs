//! Tests a check together with its acceptance.

use kraft_check::framework::check::Check;
use kraft_check::probe::snapshot::{Snapshot, Waiver};
use kraft_check::questions::{every_check, every_waiver};
use kraft_check::report::{FindingStatus, Report, Verdict};
use support::answers::printed_acceptances;

/// The acceptances for what is known about a release, its settings and its clients.
pub(crate) const OF_RELEASES: [Waiver; 5] = [
    Waiver::Id("release-keeps-metadata"),
    Waiver::Id("release-sound"),
    Waiver::Id("old-clients"),
    Waiver::Id("settings-confirmed"),
    Waiver::Id("address-advertised"),
];

pub(crate) fn accepting(mut snapshot: Snapshot, waivers: impl IntoIterator<Item = Waiver>) -> Snapshot {
    snapshot.expected.accepted.extend(waivers);
    snapshot
}

/// For a recording that is older than a check of its step, and so lacks the data of that check.
pub(crate) fn without_later_data(snapshot: Snapshot) -> Snapshot {
    accepting(snapshot, [Waiver::Id("snapshot-has-data")])
}

/// The checks that have failed or are unknown.
pub(crate) fn closing_checks(report: &Report) -> Vec<&'static str> {
    let closing = report.findings.iter().filter(|it| it.status < FindingStatus::Skipped);
    closing.map(|finding| finding.id).collect()
}

/// The value that the answer prints for the id of `waiver`, if it has a code.
pub(crate) fn with_code(waiver: Waiver, report: &Report) -> Waiver {
    let is_coded = |it: &Waiver| matches!(it, Waiver::Coded { check, .. } if *check == waiver.id());
    printed_acceptances(report).into_iter().find(is_coded).unwrap_or(waiver)
}

/// The check with the id of `waiver` gives the answer this verdict. That acceptance makes it a yes, and no other does.
#[track_caller]
pub(crate) fn assert_needs_acceptance(
    ask: impl Fn(&Snapshot) -> Report,
    snapshot: &Snapshot,
    verdict: Verdict,
    waiver: Waiver,
) {
    let closed = ask(snapshot);
    assert!(
        closed.verdict == verdict && closing_checks(&closed).contains(&waiver.id()),
        "{waiver}: {} {:?}",
        closed.summary,
        closing_checks(&closed)
    );
    // The id of a check of the file also covers all its flaws that can be undone.
    let has_flaws = |check: &&Check| check.id == waiver.id() && check.risk.is_some_and(|it| it.flaws.is_some());
    let waiver = if every_check().iter().any(has_flaws) {
        waiver
    } else {
        with_code(waiver, &closed)
    };
    let open = ask(&accepting(snapshot.clone(), [waiver]));
    assert_eq!(open.verdict, Verdict::Complete, "{waiver}: {}", open.summary);
    assert_eq!(Vec::from_iter(open.accepted), [waiver]);
    let others = every_waiver().filter(|other| *other != waiver);
    let with_others = ask(&accepting(snapshot.clone(), others));
    assert!(!with_others.verdict.is_yes(), "{waiver}: {}", with_others.summary);
}
