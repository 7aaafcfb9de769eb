//! What several reports share: counted nouns, lists, durations and aligned columns.

use std::time::Duration;

use crate::probe::snapshot::Timestamp;
use crate::report::text::time;
use crate::text::time::exact_duration;

pub(crate) fn counted(count: usize, noun: &str) -> String {
    counted_with(count, (noun, &format!("{noun}s")))
}

/// For a noun with another plural.
pub(crate) fn counted_with(count: usize, (one, several): (&str, &str)) -> String {
    format!("{count} {}", if count == 1 { one } else { several })
}

/// Pads each cell to the width of its column.
pub(crate) fn aligned<const N: usize>(rows: &[[String; N]]) -> Vec<[String; N]> {
    let width = |column: usize| {
        rows.iter()
            .filter_map(|row| row.get(column))
            .map(|cell| cell.chars().count())
            .max()
    };
    let widths: [usize; N] = std::array::from_fn(|column| width(column).unwrap_or(0));
    let pad = |row: &[String; N]| {
        let mut row = row.clone();
        row.iter_mut()
            .zip(widths)
            .for_each(|(cell, width)| *cell = format!("{cell:width$}"));
        row
    };
    rows.iter().map(pad).collect()
}

/// Rounds down to 1 s, below 10 s to 100 ms, and below 1 s to 1 ms.
pub(crate) fn format_duration(time: Duration) -> String {
    let ms = u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
    let unit = match ms {
        0..1_000 => 1,
        1_000..10_000 => 100,
        _ => 1_000,
    };
    exact_duration(Duration::from_millis(ms / unit * unit))
}

/// Lists the first names, and counts the rest of `total`.
pub(crate) fn list(names: &[String], limit: usize, total: usize) -> String {
    let listed = names
        .iter()
        .take(limit)
        .map(String::as_str)
        .collect::<Vec<_>>()
        .join(", ");
    match total.saturating_sub(limit) {
        0 => listed,
        rest => format!("{listed} and {rest} more"),
    }
}

/// Names that keep their first letter within a sentence.
const PROPER: [&str; 6] = [
    "Kafka",
    "KRaft",
    "ZooKeeper",
    "Metadata",
    "DescribeQuorum",
    "ApiVersions",
];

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

/// Formats a time for text output, such as `2026-11-28 18:23`.
pub(crate) fn short_time(timestamp: Timestamp) -> String {
    time(timestamp).chars().take(16).collect::<String>().replace('T', " ")
}
