//! Turns clauses into sentences, and formats times.

use std::time::Duration;

use crate::probe::snapshot::Timestamp;
use crate::text::time::instant;

/// Capitalizes the first letter, and adds a period.
pub(crate) fn sentence(clause: impl Into<String>) -> String {
    let mut text = capitalize(clause);
    if !matches!(text.chars().last(), Some('.' | '!' | '?')) {
        text.push('.');
    }
    text
}

/// Capitalizes the first letter, unless the first word is an address or the name of a setting.
pub(crate) fn capitalize(clause: impl Into<String>) -> String {
    let mut text: String = clause.into();
    let word = text.split(' ').next().unwrap_or_default();
    let is_address = word.trim_end_matches([':', ',', '.']).contains([':', '.']);
    if !is_address && let Some(first) = text.get_mut(..1) {
        first.make_ascii_uppercase();
    }
    text
}

/// Rounds down to a unit of which there are at least two, such as `36 hours`.
pub(crate) fn format_age(age: Duration) -> String {
    let seconds = age.as_secs();
    let units = [(86_400, "days"), (3_600, "hours"), (60, "minutes")];
    let (size, unit) = units
        .into_iter()
        .find(|(size, _)| seconds >= 2 * size)
        .unwrap_or((1, "s"));
    format!("{} {unit}", seconds / size)
}

/// Formats a time as in RFC 3339, in UTC.
pub(crate) fn time(timestamp: Timestamp) -> String {
    format!("{:.3}", instant(Duration::from_millis(timestamp.0)))
}

/// Formats a time to the minute, such as `2026-12-24 at 22:25 UTC`.
pub(crate) fn minute(timestamp: Timestamp) -> String {
    let text = time(timestamp);
    format!(
        "{} at {} UTC",
        text.get(..10).unwrap_or_default(),
        text.get(11..16).unwrap_or_default()
    )
}
