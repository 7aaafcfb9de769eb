//! What changed from release to release of Kafka. `releases/generate.sh` reads it from the classes of each release.

pub mod changed_settings;
#[expect(clippy::unreadable_literal, reason = "generated")]
mod data;
pub mod metadata_version;
pub mod target;

pub use data::{ADDED, LEVELS, REFUSED, REMOVED, REMOVED_CLASSES};

/// Major and minor version.
pub type Minor = (u8, u8);

/// Values of a setting with which a node doesn't start.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Refused {
    /// Numbers outside of these intervals.
    Outside(&'static [(f64, f64)]),
    /// Lists with any other word.
    OtherThan(&'static [&'static str]),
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
            Self::Words(words) => entries().any(|entry| words.contains(&entry)),
            Self::Empty => value.is_empty(),
            Self::EmptyEntry => !value.is_empty() && value.split(',').any(|entry| entry.trim().is_empty()),
            Self::Repeated => entries().enumerate().any(|(index, entry)| entries().take(index).any(|it| it == entry)),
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
    let mut rows = REFUSED.iter().filter(|(since, known, _)| *known == name && *since <= release);
    rows.next_back().map_or(&[], |(.., refused)| refused)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refused_values_are_recognized() {
        let cases = [
            (Refused::Outside(&[(-1.0, -1.0), (1.0, f64::MAX)]), &["0", "-2"][..], &["-1", "1", "", "text"][..]),
            (Refused::OtherThan(&["a", "b"]), &["a,c", "c"], &["a", "b,a", "a,", ""]),
            (Refused::Words(&["a"]), &["a", "b, a"], &["b", "", "aa"]),
            (Refused::Empty, &[""], &["a", ","]),
            (Refused::EmptyEntry, &["a,", ",a", "a,,b", ","], &["", "a", "a,b"]),
            (Refused::Repeated, &["a,a", "a,b,a"], &["a", "a,b", "a,,", ""]),
        ];
        for (refused, yes, no) in cases {
            for (values, expected) in [(yes, true), (no, false)] {
                assert!(values.iter().all(|value| refused.contains(value) == expected), "{refused:?} {values:?}");
            }
        }
    }
}
