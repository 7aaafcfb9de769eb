//! Notices about the voters of a healthy quorum.

use crate::facts::subject::dedup_nodes;
use crate::rules::documentation;
use crate::rules::manual_steps::{CONTROLLER_CONFIGURATION, STATUS};
use crate::rules::prelude::*;
use crate::rules::quorum::dynamic::{HAS_STATIC_LIST, QUORUM_IS_DYNAMIC, is_dynamic, is_growing};
use crate::rules::settings::reported::VOTERS;

/// The upgrade of `metadata.version` makes a quorum dynamic, but doesn't change the files.
pub(crate) const STATIC_LIST_LEFT: Notice = Notice {
    id: "static-list-left",
    bearing: Bearing::Effect,
    find: |view, _| {
        let mut nodes = if is_dynamic(view).is_proven() {
            Nodes.resolve(view)
        } else {
            Vec::new()
        };
        nodes.retain(|node| HAS_STATIC_LIST.truth(view, *node).is_proven());
        dedup_nodes(&mut nodes);
        let nodes = match nodes.as_slice() {
            [] => return Vec::new(),
            [node] => format!("{node} still has"),
            nodes => format!("{} nodes still have", nodes.len()),
        };
        warn(format!(
            "the quorum is dynamic, but {nodes} {VOTERS} (kraft-check stage quorum-dynamic)"
        ))
    },
    meaning: "The quorum is dynamic, so the nodes ignore controller.quorum.voters, which gets out of date.",
    manual_steps: &[CONTROLLER_CONFIGURATION],
    advice: "Replace it by controller.quorum.bootstrap.servers at the next restart of each node. \
        kraft-check stage quorum-dynamic prints the value.",
    documentation: documentation::KRAFT_TOOLS,
};

pub(crate) const EVEN_VOTERS: Notice = Notice {
    id: "even-voters",
    bearing: Bearing::Effect,
    find: |view, occasion| {
        let count = view.voters.len();
        if count == 0 || is_growing(view, occasion) || !count.is_multiple_of(2) || !is_dynamic(view).is_proven() {
            return Vec::new();
        }
        // A quorum with two voters can't lose one.
        let change = if count == 2 {
            "Add a third one"
        } else {
            "Add or remove one"
        };
        warn(format!(
            "the quorum has {count} voters, but tolerates only as many failures as with {}. \
             {change} (kraft-check gate add-controller)",
            count - 1
        ))
    },
    meaning: "With an even number of voters, the quorum tolerates no more failures than with one voter less.",
    manual_steps: &[STATUS],
    advice: "Add or remove a controller (kraft-check gate add-controller, kraft-check gate remove-controller).",
    documentation: documentation::KRAFT_TOOLS,
};

pub(crate) const QUORUM_STILL_STATIC: Notice = Notice {
    id: "quorum-still-static",
    bearing: Bearing::Effect,
    find: |view, _| {
        let mut features = view.log().into_iter().flat_map(|log| &log.records.features);
        let is_raised = features.any(|(name, level)| name == "kraft.version" && *level > 0);
        if !is_raised || QUORUM_IS_DYNAMIC.truth(view, Subject::Quorum).may_be() {
            return Vec::new();
        }
        warn("kraft.version is 1, but the quorum is still static, because Kafka before 4.1 can't change it")
    },
    meaning: "Kafka 3.9 and 4.0 accept kraft.version 1, but only Kafka 4.1 and later make the quorum dynamic.",
    manual_steps: &[STATUS],
    advice: "Upgrade all nodes to Kafka 4.1 or later. Then run kraft-check stage quorum-dynamic.",
    documentation: documentation::KRAFT_TOOLS,
};
