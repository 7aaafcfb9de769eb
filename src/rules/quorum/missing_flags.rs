//! The answers about the quorum that stay unknown until the command gets another flag.

use crate::facts::subject::ranges;
use crate::framework::question::{Flag, QuestionKind};
use crate::rules::prelude::*;
use crate::rules::quorum::voters::{announces_more_voters, is_whole};

pub(crate) const ADD_FLAG: Remedy = Remedy::new(
    "add-flag",
    "Ask again with the address of a controller, because waiting doesn't reveal it: {question}.",
);

const DECLARE_VOTERS: Remedy = ADD_FLAG.worded(
    "If this controller is meant to be the only voter, run {question}. Otherwise, list the ids of \
     all controllers in that flag.",
);

pub(crate) fn missing_flag(question: QuestionKind, view: &ClusterView<'_>) -> Option<(Flag, Remedy)> {
    if lacks_controller_address(question, view) {
        let flag = Flag {
            key: "bootstrap-controller",
            value: "ID@HOST:PORT".to_owned(),
        };
        return Some((flag, ADD_FLAG));
    }
    let leader = view.live_leader().ok()?;
    // While another controller is on its way, waiting helps.
    if is_whole(view).is_ok() || announces_more_voters(view, leader) {
        return None;
    }
    let flag = Flag {
        key: "expect-controllers",
        value: ranges(&view.voters).join(","),
    };
    Some((flag, DECLARE_VOTERS))
}

/// A broker only knows the controllers after the step that these two questions precede. Any later question can wait for
/// that step.
fn lacks_controller_address(question: QuestionKind, view: &ClusterView<'_>) -> bool {
    let precedes_first_broker = matches!(
        question,
        QuestionKind::Stage("quorum-provisioned") | QuestionKind::Gate("brokers-in-migration")
    );
    let mut brokers = view.known_brokers.iter().copied().map(Subject::Broker);
    precedes_first_broker
        && view.phase() == Phase::OnZookeeper
        && !view.has_controllers()
        && brokers.all(|broker| view.node(broker).is_ok())
}
