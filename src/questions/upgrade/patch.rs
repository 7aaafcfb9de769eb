//! Kafka doesn't report its patch release, so an upgrade to one is never done.

use std::rc::Rc;

use crate::engine::addendum::{Addendum, Objection, Weight};
use crate::engine::check_result::evaluate_subject;
use crate::engine::gate::GateQuery;
use crate::facts::releases::running;
use crate::kafka::TargetRelease;
use crate::report::Verdict;
use crate::report::action::Action;
use crate::rules::manual_steps::KAFKA_VERSION;
use crate::rules::prelude::*;
use crate::rules::restarts::turn::all_nodes;

const IS_PROVABLE: Signal<bool> = signal("release that Kafka reports", |view, _| {
    let to = view
        .proposal
        .upgrade_to
        .filter(|to| to.patch.is_some_and(|patch| patch > 0));
    measured(!to.is_some_and(|to| might_lack_patch(view, to)), None)
});

/// Only a node of a later minor release certainly has the patch.
fn might_lack_patch(view: &ClusterView<'_>, to: TargetRelease) -> bool {
    all_nodes(view)
        .into_iter()
        .any(|node| view.node(node).is_ok() && running(view, node) <= to.minor())
}

pub(crate) const PATCH_KNOWN: Check = check(Definition {
    id: "patch-release-known",
    scope: Scope::Cluster,
    span: Span::Only(Moment::Upgrade),
    assertion: IS_PROVABLE.is(true),
    failure: Failure::Blocker(Severity::Error),
    predicate: "reports the release of the upgrade",
    passed: "the minor release decides whether the upgrade is done",
    failed: "the minor release is installed, but Kafka doesn't report its patch release",
    unknown: "can't read the installed patch release",
    because: "A script that takes the step for done would skip a security update on every node.",
    source: "ApiVersions",
    manual_steps: &[KAFKA_VERSION],
    remedy: Remedy::new(
        "restart-for-patch",
        "To install the patch release, restart each node with it after {question}. If you have \
         just installed it, ask gate upgrade without the patch number.",
    )
    .refers_to(|_| Question::gate("restart").about_any("ID")),
});

pub(super) fn unread_patch(query: &GateQuery<'_>, verdict: Verdict) -> Addendum {
    let result = evaluate_subject(&PATCH_KNOWN, query.view(), Subject::Cluster);
    let objection = (verdict == Verdict::Done && result.closes_gate()).then(|| {
        let action = Action::plain(&PATCH_KNOWN.remedy).explained_by(PATCH_KNOWN.id);
        Objection::new(
            Rc::unwrap_or_clone(result.finding),
            Severity::Error,
            action,
            Weight::Overriding,
        )
    });
    Addendum {
        objections: Vec::from_iter(objection),
        ..Addendum::default()
    }
}
