//! The answer in one sentence.

use std::fmt;

use crate::report::text::sentence;

/// What is right or wrong, as it reads after a colon.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Clause {
    pub text: String,
    /// The id of the problem or check that this text is about. `None` if it says something else.
    pub about: Option<&'static str>,
    /// Whether the text itself says that something is unknown.
    pub says_unknown: bool,
}

impl Clause {
    pub(crate) fn new(text: impl Into<String>) -> Self {
        Self {
            text: text.into(),
            about: None,
            says_unknown: false,
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Label {
    /// Only the verdict, such as `Not yet`.
    Verdict(&'static str),
    /// More than the verdict, such as `Stage 3 of 4, brokers-migrated`.
    Position(String),
}

/// The first line of an answer, such as `Not yet: broker 2 is down.`
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Summary {
    /// The name of the cluster, if the answer could be about another one.
    pub cluster: Option<String>,
    /// `None` if the clause says everything.
    pub label: Option<Label>,
    pub clause: Clause,
}

impl Summary {
    pub(crate) fn new(label: Option<Label>, clause: Clause) -> Self {
        Self {
            cluster: None,
            label,
            clause,
        }
    }

    /// The prefix of a line about this cluster. Empty if the summary names no cluster.
    pub(crate) fn name(&self) -> String {
        self.cluster
            .as_ref()
            .map_or_else(String::new, |name| format!("{name}: "))
    }

    /// The summary without the name of the cluster.
    pub(crate) fn answer(&self) -> String {
        let label = self
            .label
            .as_ref()
            .map_or_else(String::new, |label| format!("{label}: "));
        sentence(label + &self.clause.text)
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.name(), self.answer())
    }
}

impl fmt::Display for Label {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Verdict(word) => f.write_str(word),
            Self::Position(text) => f.write_str(text),
        }
    }
}
