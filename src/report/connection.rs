//! How the commands in a report reach the same cluster as the report.

use crate::framework::question::{Question, QuestionKind};

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Connection {
    /// The flags for further commands of kraft-check.
    pub flags: Vec<ConnectionFlag>,
    /// What the gate before the finalization needs in addition, because it stays closed without a soak period.
    pub soak_flags: Vec<ConnectionFlag>,
    pub ignored_topics: Vec<String>,
    /// The login for the commands of Kafka's own tools.
    pub login: Login,
}

impl Connection {
    pub(crate) fn flags_for(&self, question: &Question) -> impl Iterator<Item = &ConnectionFlag> {
        let needs_soak = question.kind == QuestionKind::Gate("finalized");
        let of_soak = self.soak_flags.iter().filter(move |_| needs_soak);
        of_soak.chain(&self.flags)
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConnectionFlag {
    /// The long name without `--`.
    pub key: &'static str,
    /// The flag as people type it, such as `-b`.
    pub name: &'static str,
    pub value: String,
}

/// The client properties of kraft-check.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Login {
    #[default]
    None,
    Files {
        brokers: Option<String>,
        controllers: String,
    },
    /// `-X` has a part of the login, and Kafka's tools only read it from a file.
    NotInFile,
}
