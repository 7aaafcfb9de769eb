//! The gates of an upgrade to a newer release of Kafka.

use crate::engine::addendum::Addendum;
use crate::engine::advice::gate::{actions_while_closed, remaining_actions};
use crate::engine::coverage::find_warnings;
use crate::engine::gate::{Gate, GateQuery, Parameter, Refusal, Steps};
use crate::kafka::releases::defects::{Defects, Reach, defects};
use crate::kafka::server_properties::settings::TIERED_STORAGE;
use crate::probe::snapshot::Depth;
use crate::questions::health::releases::FEATURES_BELOW_DEFAULT;
use crate::questions::upgrade::old_clients::{last_chance_for_old_clients, old_clients};
use crate::questions::upgrade::patch::unread_patch;
use crate::questions::upgrade::signals::LEFT_ZOOKEEPER;
use crate::questions::upgrade::to_kafka_3_9::{RAISE_PROTOCOL, UPGRADE_TO_3_9};
use crate::questions::upgrade::to_kafka_4::{RAISE_FEATURES, UPGRADE_TO_4};
use crate::report::Verdict;
use crate::report::action::Action;
use crate::rules::brokers::protocol::raises_protocol;
use crate::rules::documentation;
use crate::rules::prelude::*;
use crate::rules::settings::changes::configurations;

pub static UPGRADE: Gate = Gate {
    parameter: Parameter::Release,
    depth: Depth::Upgrade,
    addendum: |query, verdict| old_clients(query, verdict).and(unread_patch(query, verdict)),
    documentation: documentation::UPGRADE,
    other_actions: Some(other_actions),
    ..Gate::new(
        "gate:upgrade",
        Steps::Variants {
            all: &[&UPGRADE_TO_4, &UPGRADE_TO_3_9, &RAISE_PROTOCOL],
            choose: |view, _| match view.proposal.upgrade_to {
                Some(to) if to.minor() < (4, 0) && raises_protocol(view) => &RAISE_PROTOCOL,
                Some(to) if to.minor() < (4, 0) => &UPGRADE_TO_3_9,
                _ => &UPGRADE_TO_4,
            },
        },
        |query| {
            remaining_actions(query)
                .into_iter()
                .map(|action| complete_installation(action, query))
                .collect()
        },
    )
};

/// The last step, which can't be undone. It is about the newest release that any node runs.
pub static FINALIZE_UPGRADE: Gate = Gate {
    depth: Depth::Upgrade,
    addendum: |query, verdict| last_chance_for_old_clients(query, verdict).and(remaining_features(query, verdict)),
    documentation: documentation::UPGRADE,
    ..Gate::new("gate:finalize-upgrade", Steps::One(&RAISE_FEATURES), remaining_actions)
};

/// The step is done with `metadata.version`, although other features can be left.
fn remaining_features(query: &GateQuery<'_>, verdict: Verdict) -> Addendum {
    let notices = (verdict == Verdict::Done).then_some(&FEATURES_BELOW_DEFAULT);
    Addendum {
        warnings: find_warnings(notices, Occasion::default(), query.view()),
        ..Addendum::default()
    }
}

/// The repairs for Kafka 4 are for KRaft nodes, and can stop a ZooKeeper broker. So they wait until it is known that the
/// cluster has left ZooKeeper.
fn other_actions(query: &GateQuery<'_>, refusal: Refusal<'_>) -> Vec<Action> {
    let is_to_4 = std::ptr::eq(query.step, &raw const UPGRADE_TO_4);
    let are_premature = is_to_4 && LEFT_ZOOKEEPER.read(query.view(), Subject::Quorum).is_err();
    actions_while_closed(query, refusal, |check| {
        !(are_premature && matches!(check.span, Span::Only(Moment::Upgrade)))
    })
}

/// Adds the patch release and the precondition to an action that installs the new release.
fn complete_installation(mut action: Action, query: &GateQuery<'_>) -> Action {
    let Some(to) = query.view().proposal.upgrade_to else {
        return action;
    };
    if action.kind != RemedyKind::Install {
        return action;
    }
    let is_tiered = configurations(query.view()).any(|configs| configs.value(TIERED_STORAGE) == Some("true"));
    let counts = |reach| match reach {
        // With a patch number, `release-sound` has already objected.
        Reach::Upgraded => to.patch.is_none(),
        Reach::All => true,
        Reach::WithTieredStorage => is_tiered,
    };
    if let Some(Defects { effects, fixed }) = defects(to.minor(), to.patch.unwrap_or_default(), counts) {
        let template = "Install {fixed} or later. Before, {effect}.";
        let caution = Caution::requirement("install-patch-release", "release-sound", template);
        action
            .cautions
            .push(caution.with("fixed", fixed).with("effect", effects));
    }
    // With a node, this gate is the precondition, so it isn't added again.
    if query.nodes.is_empty() {
        action.only_if = Some(Question {
            release: Some(to),
            ..Question::gate(UPGRADE.name())
        });
    }
    action
}
