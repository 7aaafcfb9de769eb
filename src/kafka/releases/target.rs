//! The release that a cluster will be upgraded to.

use std::fmt;
use std::str::FromStr;

use crate::kafka::releases::{self, Minor};

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct TargetRelease {
    minor: Minor,
    /// `None` if only the minor release is known.
    pub patch: Option<u8>,
}

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("'{0}' is not a supported release. Use 3.9 or a release of Kafka 4, such as 4.4")]
pub struct UnknownRelease(String);

impl TargetRelease {
    /// The newest release that the tables contain.
    pub fn newest() -> Self {
        Self {
            minor: releases::newest(),
            patch: None,
        }
    }

    pub fn minor(self) -> Minor {
        self.minor
    }

    /// Whether the tables don't contain this release yet.
    pub fn is_unknown(self) -> bool {
        self.minor > releases::newest()
    }
}

impl FromStr for TargetRelease {
    type Err = UnknownRelease;

    /// Parses `4.1` and `4.1.2`. A later release of Kafka 4 than the known ones needs what they need, and maybe more.
    fn from_str(text: &str) -> Result<Self, UnknownRelease> {
        let parts: Option<Vec<u8>> = text.split('.').map(|part| part.parse().ok()).collect();
        let (minor, patch) = match parts.as_deref() {
            Some([major, minor]) => ((*major, *minor), None),
            Some([major, minor, patch]) => ((*major, *minor), Some(*patch)),
            _ => return Err(UnknownRelease(text.to_owned())),
        };
        let is_supported = minor == (3, 9) || minor.0 == 4;
        is_supported
            .then_some(Self { minor, patch })
            .ok_or_else(|| UnknownRelease(text.to_owned()))
    }
}

impl fmt::Display for TargetRelease {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (major, minor) = self.minor;
        write!(f, "{major}.{minor}")?;
        self.patch.map_or(Ok(()), |patch| write!(f, ".{patch}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn releases_from_3_9_on_are_accepted() {
        for text in ["3.9", "3.9.2", "4.0", "4.4", "4.0.0", "4.1.2", "4.99"] {
            assert_eq!(text.parse::<TargetRelease>().expect(text).to_string(), text);
        }
        for text in ["", "4", "3.8", "5.0", "4.x", "4.1.2.3", "v4.1", " 4.1", "4.300"] {
            assert_eq!(text.parse::<TargetRelease>(), Err(UnknownRelease(text.to_owned())));
        }
        assert!(!"4.4.9".parse::<TargetRelease>().expect("a release").is_unknown());
        assert!("4.99".parse::<TargetRelease>().expect("a release").is_unknown());
    }
}
