//! Turns the clauses of the tables into sentences, and back.

use std::fmt::Write as _;
use std::time::{Duration, UNIX_EPOCH};

use crate::checks::Subjects;
use crate::judge::compare::Comparison;
use crate::probe::snapshot::Timestamp;
use crate::signals::subject::{Subject, list};
use crate::signals::view::ClusterView;

/// Names that keep their first letter within a sentence.
const PROPER: [&str; 6] = ["Kafka", "KRaft", "ZooKeeper", "Metadata", "DescribeQuorum", "ApiVersions"];

/// Replaces the placeholders of [`crate::checks::Texts`]. Large clusters have thousands of texts.
pub(crate) fn fill(text: &str, subject: Subject, comparison: &Comparison) -> String {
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

/// Capitalizes the first letter unless the text starts with an address, and adds a period.
pub(crate) fn sentence(clause: impl Into<String>) -> String {
    let mut text: String = clause.into();
    let word = text.split(' ').next().unwrap_or_default();
    let is_address = word.trim_end_matches([':', ',', '.']).contains([':', '.']);
    if let Some(first) = text.get_mut(..1).filter(|_| !is_address) {
        first.make_ascii_uppercase();
    }
    if !text.ends_with(['.', '!', '?']) {
        text.push('.');
    }
    text
}

/// The sentence as it reads after a colon, without its period.
pub(crate) fn clause(sentence: &str) -> String {
    lowercase_first(sentence.strip_suffix('.').unwrap_or(sentence))
}

/// Names such as `Kafka` keep their first letter.
pub(crate) fn lowercase_first(text: &str) -> String {
    let word = text.split([' ', ':', ',']).next().unwrap_or_default();
    let is_name = PROPER.contains(&word) || word.chars().skip(1).any(char::is_uppercase);
    let mut chars = text.chars();
    match chars.next() {
        Some(first) if !is_name => first.to_lowercase().chain(chars).collect(),
        _ => text.to_owned(),
    }
}

/// Rounds down to a unit of which there are at least two, such as `36 hours`.
pub(crate) fn format_age(age: Duration) -> String {
    let seconds = age.as_secs();
    let units = [(86_400, "days"), (3_600, "hours"), (60, "minutes")];
    let (size, unit) = units.into_iter().find(|(size, _)| seconds >= 2 * size).unwrap_or((1, "s"));
    format!("{} {unit}", seconds / size)
}

/// RFC 3339, in UTC.
pub(crate) fn time(timestamp: Timestamp) -> String {
    // The format ends with the year 9999. Only a manipulated recording exceeds it.
    let milliseconds = timestamp.0.min(253_402_300_799_999);
    humantime::format_rfc3339_millis(UNIX_EPOCH + Duration::from_millis(milliseconds)).to_string()
}

/// For example `2026-12-24 at 22:25 UTC`.
pub(crate) fn minute(timestamp: Timestamp) -> String {
    let text = time(timestamp);
    format!("{} at {} UTC", text.get(..10).unwrap_or_default(), text.get(11..16).unwrap_or_default())
}

/// Advice for several controllers, and the same for a single one.
const ONE_AT_A_TIME: [(&str, &str); 4] = [
    (", one controller at a time, the leader last", ""),
    (", one at a time, the leader last", ""),
    ("Restart one controller at a time, the leader last.", "Then restart the controller."),
    ("leave them stopped", "leave it stopped"),
];

/// Replaces the placeholders of an advice.
pub(crate) fn advice(text: &str, nodes: &[Subject], view: &ClusterView<'_>) -> String {
    let controllers = if nodes.iter().all(|node| matches!(node, Subject::Controller(_))) && !nodes.is_empty() {
        nodes.to_vec()
    } else {
        Subjects::Controllers.resolve(view)
    };
    let leader = view.live_leader().map(|leader| Subject::Controller(leader.id()).to_string());
    let leader = leader.unwrap_or_else(|_| "the leading controller".to_owned());
    let mut text = text.replace("{nodes}", &list(nodes)).replace("{leader}", &leader);
    if controllers.len() == 1 {
        text = ONE_AT_A_TIME.iter().fold(text, |text, (several, one)| text.replace(several, one));
    }
    let id = match nodes {
        [Subject::Broker(id) | Subject::Controller(id)] => id.to_string(),
        _ => "ID".to_owned(),
    };
    sentence(text.replace("{controllers}", &list(&controllers)).replace("{id}", &id))
}
