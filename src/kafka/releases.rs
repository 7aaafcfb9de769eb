//! What changed from release to release of Kafka. `tools/releases/generate.sh` reads these changes from the classes of
//! each release.

pub mod changed_settings;
pub(crate) mod conflicts;
pub mod defects;

use std::collections::BTreeMap;

#[expect(clippy::unreadable_literal, reason = "generated")]
mod data;
pub mod features;
#[expect(clippy::unreadable_literal, reason = "generated")]
mod limits;
pub mod metadata_version;
pub mod target;

pub use data::{ADDED, LEVELS, REFUSED, REMOVED, REMOVED_CLASSES};
pub use limits::{CLASSES, ORDERS, VALUES};

/// Major and minor version.
pub type Minor = (u8, u8);

/// Values of a setting with which a node doesn't start.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Refused {
    /// Numbers outside of these intervals.
    Outside(&'static [(f64, f64)]),
    /// Lists with any other word.
    OtherThan(&'static [&'static str]),
    OtherThanAnyCase(&'static [&'static str]),
    /// Lists with one of these words.
    Words(&'static [&'static str]),
    Empty,
    /// Lists with an empty entry, such as `/data,`.
    EmptyEntry,
    /// Lists with an entry that occurs twice.
    Repeated,
}

impl Refused {
    pub fn contains(self, value: &str) -> bool {
        let entries = || value.split(',').map(str::trim).filter(|entry| !entry.is_empty());
        match self {
            Self::Outside(intervals) => {
                let number = value.parse::<f64>();
                number.is_ok_and(|number| !intervals.iter().any(|(low, high)| (*low..=*high).contains(&number)))
            }
            Self::OtherThan(words) => entries().any(|entry| !words.contains(&entry)),
            Self::OtherThanAnyCase(words) => {
                entries().any(|entry| !words.iter().any(|it| it.eq_ignore_ascii_case(entry)))
            }
            Self::Words(words) => entries().any(|entry| words.contains(&entry)),
            Self::Empty => value.is_empty(),
            Self::EmptyEntry => !value.is_empty() && value.split(',').any(|entry| entry.trim().is_empty()),
            Self::Repeated => entries()
                .enumerate()
                .any(|(index, entry)| entries().take(index).any(|it| it == entry)),
        }
    }
}

/// The newest release that the tables contain.
pub fn newest() -> Minor {
    LEVELS.last().and_then(|(_, name)| minor(name)).unwrap_or_default()
}

/// Parses the beginning of `3.9-IV0` or `3.9.2`.
pub fn minor(name: &str) -> Option<Minor> {
    let (major, rest) = name.split_once('.')?;
    let minor = rest.split(['.', '-']).next()?;
    Some((major.parse().ok()?, minor.parse().ok()?))
}

/// What the release refuses of a setting, although an earlier release accepts it.
pub fn refused(name: &str, release: Minor) -> &'static [Refused] {
    let mut rows = REFUSED
        .iter()
        .filter(|(since, known, _)| *known == name && *since <= release);
    rows.next_back().map_or(&[], |(.., refused)| refused)
}

/// Two settings with their defaults. The first value must not be above the second one.
#[derive(Debug, Clone, Copy)]
pub struct Order {
    pub low: (&'static str, i64),
    pub high: (&'static str, i64),
    /// 1 if equal values are refused.
    pub gap: i64,
    /// Up to this value, the second setting is switched off.
    pub off: i64,
}

/// The oldest release in [`VALUES`], which stands for all older ones.
const FIRST_WITH_LIMITS: Minor = (3, 9);

pub fn is_removed(name: &str, release: Minor) -> bool {
    REMOVED
        .iter()
        .any(|(since, removed)| *removed == name && *since <= release)
}

/// The `ConfigType` of a setting, and the values that the release refuses. `None` if it accepts any text.
pub fn limits(name: &str, release: Minor) -> Option<(i8, &'static [Refused])> {
    let row = VALUES
        .iter()
        .rfind(|(since, known, ..)| *known == name && *since <= release.max(FIRST_WITH_LIMITS));
    row.map(|(.., kind, refused)| (*kind, *refused))
}

pub fn orders(release: Minor) -> impl Iterator<Item = &'static Order> {
    let rows = ORDERS
        .iter()
        .filter(|(since, _)| *since <= release.max(FIRST_WITH_LIMITS));
    let latest: BTreeMap<_, _> = rows.map(|(_, order)| ((order.low.0, order.high.0), order)).collect();
    latest
        .into_values()
        .filter(move |it| !is_removed(it.low.0, release) && !is_removed(it.high.0, release))
}

/// What the value must be, if Kafka can't parse it as this `ConfigType` (`ConfigDef.parseType`).
pub fn needed_type(kind: i8, value: &str) -> Option<&'static str> {
    let (is_valid, needed) = match kind {
        1 => (
            ["true", "false"].iter().any(|it| it.eq_ignore_ascii_case(value)),
            "true or false",
        ),
        3 => (value.parse::<i32>().is_ok(), "a whole number up to 2147483647"),
        4 => (value.parse::<i16>().is_ok(), "a whole number up to 32767"),
        5 => (value.parse::<i64>().is_ok(), "a whole number"),
        6 => (
            value.trim_end_matches(['d', 'D', 'f', 'F']).parse::<f64>().is_ok(),
            "a number",
        ),
        _ => return None,
    };
    (!is_valid).then_some(needed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refused_values_are_recognized() {
        let cases = [
            (
                Refused::Outside(&[(-1.0, -1.0), (1.0, f64::MAX)]),
                &["0", "-2"][..],
                &["-1", "1", "", "text"][..],
            ),
            (Refused::OtherThan(&["a", "b"]), &["a,c", "c"], &["a", "b,a", "a,", ""]),
            (Refused::Words(&["a"]), &["a", "b, a"], &["b", "", "aa"]),
            (Refused::Empty, &[""], &["a", ","]),
            (Refused::EmptyEntry, &["a,", ",a", "a,,b", ","], &["", "a", "a,b"]),
            (Refused::Repeated, &["a,a", "a,b,a"], &["a", "a,b", "a,,", ""]),
        ];
        for (refused, yes, no) in cases {
            for (values, expected) in [(yes, true), (no, false)] {
                assert!(
                    values.iter().all(|value| refused.contains(value) == expected),
                    "{refused:?} {values:?}"
                );
            }
        }
    }
}
