//! The findings that a person can waive with `--accept`.

use std::fmt;

use ring::digest::{SHA256, digest};

use crate::kafka::NodeId;

/// A value of `--accept`. `questions::every_waiver` lists them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Waiver {
    /// The broker counts as stopped. Without an id, this waiver covers every broker that doesn't respond, except
    /// those in `--own-restarts`.
    BrokerAnswers(Option<NodeId>),
    /// This waiver only counts with an id.
    ControllerAnswers(Option<NodeId>),
    /// The id that a report shows, which is usually that of a check.
    Id(&'static str),
    /// One flaw in the next file of a node, or the loss of one list of items.
    Coded { check: &'static str, code: ShortCode },
}

/// The start of a digest, which a person can type.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct ShortCode(u32);

impl ShortCode {
    const DIGITS: usize = 6;

    pub(crate) fn of(text: &str) -> Self {
        let digest = digest(&SHA256, text.as_bytes());
        let bytes = digest.as_ref().iter().take(Self::DIGITS / 2);
        Self(bytes.fold(0, |code, byte| code << 8 | u32::from(*byte)))
    }

    pub(crate) fn parse(text: &str) -> Option<Self> {
        let is_code = text.len() == Self::DIGITS && text.bytes().all(|it| it.is_ascii_hexdigit());
        u32::from_str_radix(text, 16).ok().filter(|_| is_code).map(Self)
    }
}

impl fmt::Display for ShortCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:0digits$x}", self.0, digits = Self::DIGITS)
    }
}

impl Waiver {
    pub fn id(self) -> &'static str {
        match self {
            Self::BrokerAnswers(_) => "broker-answers",
            Self::ControllerAnswers(_) => "controller-answers",
            Self::Id(id) | Self::Coded { check: id, .. } => id,
        }
    }

    /// Limits the waiver to this node, if it can name one.
    #[must_use]
    pub fn of_node(self, node: Option<NodeId>) -> Self {
        match self {
            Self::BrokerAnswers(_) => Self::BrokerAnswers(node),
            Self::ControllerAnswers(_) => Self::ControllerAnswers(node),
            other => other,
        }
    }
}

/// The value of `--accept`.
impl fmt::Display for Waiver {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::BrokerAnswers(Some(node)) | Self::ControllerAnswers(Some(node)) => write!(f, "{}:{node}", self.id()),
            Self::Coded { check, code } => write!(f, "{check}:{code}"),
            _ => f.write_str(self.id()),
        }
    }
}
