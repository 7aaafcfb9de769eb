//! Levels of `metadata.version` and their names.

use crate::kafka::releases::LEVELS;

/// Accepts `3.8`, `3.8.1` and `3.9-IV0`. Without an `IV`, the last level of the release applies.
pub fn level(name: &str) -> Option<i16> {
    if name.contains("-IV") {
        return LEVELS.iter().find(|(_, known)| *known == name).map(|(level, _)| *level);
    }
    let mut parts = name.split('.');
    let release = (parts.next()?, parts.next()?);
    let is_same = |known: &str| known.split("-IV").next().and_then(|known| known.split_once('.')) == Some(release);
    LEVELS
        .iter()
        .rev()
        .find(|(_, known)| is_same(known))
        .map(|(level, _)| *level)
}

/// The release with this level, such as `3.9`. `None` for a level that none of these releases has.
pub fn release(level: i16) -> Option<&'static str> {
    name(level)?.split("-IV").next()
}

/// For example `3.9-IV0 (21)`. An unknown level is returned as a plain number.
pub fn level_name(level: i16) -> String {
    name(level).map_or_else(|| level.to_string(), |name| format!("{name} ({level})"))
}

pub(crate) fn name(level: i16) -> Option<&'static str> {
    LEVELS.iter().find(|(known, _)| *known == level).map(|(_, name)| *name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn levels_and_names_match_kafka() {
        let levels = [
            ("3.9-IV0", 21),
            ("3.7.1", 19),
            ("3.7-IV2", 17),
            ("3.4", 8),
            ("4.0", 25),
            ("4.4-IV0", 31),
        ];
        for (name, expected) in levels {
            assert_eq!(level(name), Some(expected), "{name}");
        }
        for name in ["", "2.8", "3.8-IV1", "3.0-IV0", "3.10", "3.x", "3", "5.0", "3.7-IV-1"] {
            assert_eq!(level(name), None, "{name}");
        }
        assert_eq!(
            [13, 1, 33, 99].map(level_name),
            ["3.6-IV1 (13)", "3.0-IV1 (1)", "4.4-IV2 (33)", "99"]
        );
        assert_eq!([21, 27, 34].map(release), [Some("3.9"), Some("4.1"), None]);
    }
}
