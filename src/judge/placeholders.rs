//! Fills in the placeholders in the texts of checks and remedies.

use std::fmt::Write as _;

use crate::checks::scope::Scope;
use crate::judge::compare::Comparison;
use crate::report::text::sentence;
use crate::signals::subject::{Subject, list};
use crate::signals::view::ClusterView;

/// Replaces the placeholders of a check's sentence. Large clusters have thousands of texts.
pub(crate) fn fill_finding(text: &str, subject: Subject, comparison: &Comparison) -> String {
    let mut filled = String::with_capacity(text.len() + 16);
    let mut rest = text;
    while let Some((before, placeholder)) = rest.split_once('{') {
        let (name, after) = placeholder.split_once('}').unwrap_or((placeholder, ""));
        filled.push_str(before);
        // Writing to a string can't fail.
        let _ = match name {
            "node" => write!(filled, "{subject}"),
            "value" => filled.write_str(&comparison.value),
            _ => filled.write_str(&comparison.examples),
        };
        rest = after;
    }
    filled + rest
}

/// Advice for several controllers, and the same for a single one.
const ONE_AT_A_TIME: [(&str, &str); 4] = [
    (", one controller at a time, the active controller last", ""),
    ("configuration below. Restart one controller at a time, the active controller last.", "configuration below."),
    ("Restart one controller at a time, the active controller last.", "Then restart the controller."),
    ("leave them stopped", "leave it stopped"),
];

/// Advice for several nodes, and the same for a single one.
const ONE_NODE: [(&str, &str); 4] = [
    ("Restart one broker at a time, and wait until", "Then wait until"),
    ("Upgrade one node at a time, and wait until", "Then wait until"),
    (" Restart one node at a time, controllers first.", ""),
    (", one node at a time, controllers first", ""),
];

/// Replaces the placeholders of an advice.
pub(crate) fn fill_advice(text: &str, nodes: &[Subject], view: &ClusterView<'_>) -> String {
    let controllers = if nodes.iter().all(|node| matches!(node, Subject::Controller(_))) && !nodes.is_empty() {
        nodes.to_vec()
    } else {
        Scope::Controllers.resolve(view)
    };
    let leader = view.live_leader().map(|leader| Subject::Controller(leader.id()).to_string());
    let leader = leader.unwrap_or_else(|_| "the active controller".to_owned());
    let mut text = text.replace("{nodes}", &list(nodes)).replace("{leader}", &leader);
    if controllers.len() == 1 {
        text = ONE_AT_A_TIME.iter().fold(text, |text, (several, one)| text.replace(several, one));
    }
    if nodes.len() == 1 {
        text = ONE_NODE.iter().fold(text, |text, (several, one)| text.replace(several, one));
    }
    let id = match nodes {
        [Subject::Broker(id) | Subject::Controller(id)] => id.to_string(),
        _ => "ID".to_owned(),
    };
    sentence(text.replace("{controllers}", &list(&controllers)).replace("{id}", &id))
}
