//! The verdict of a stage.

use serde_json::Value;

/// A verdict, short enough for a table.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Verdict {
    Complete,
    NotYet,
    Blocked,
    Unknown,
    /// Unknown because of a missing permission or a rejected login.
    Refused,
}

impl Verdict {
    pub(crate) fn of(document: &Value) -> Self {
        match document["verdict"].as_str() {
            Some("complete") => Self::Complete,
            Some("not_yet") => Self::NotYet,
            Some("blocked") => Self::Blocked,
            Some("unknown") if document["exit_code"] == 77 => Self::Refused,
            Some("unknown") => Self::Unknown,
            other => panic!("unexpected verdict {other:?}: {document}"),
        }
    }

    pub(crate) fn code(self) -> i32 {
        match self {
            Self::Complete => 0,
            Self::NotYet => 1,
            Self::Blocked => 2,
            Self::Unknown => 3,
            Self::Refused => 77,
        }
    }

    pub(crate) fn word(self) -> &'static str {
        match self {
            Self::Complete => "complete",
            Self::NotYet => "not yet",
            Self::Blocked => "blocked",
            Self::Unknown => "unknown",
            Self::Refused => "refused",
        }
    }
}
