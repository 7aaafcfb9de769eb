//! What to do next.

use crate::checks::remedy::{ConfigChange, Remedy};
use crate::signals::subject::Subject;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Action {
    pub id: &'static str,
    /// In the order in which the nodes must be restarted.
    pub nodes: Vec<Subject>,
    pub text: String,
    /// Set if `text` begins with a soak period. Replaces `text` once that period is over.
    pub after_pause: Option<String>,
    /// The topic for `kraft-check explain`.
    pub explain: &'static str,
    pub one_at_a_time: bool,
    pub irreversible: bool,
    pub deletes_data: bool,
    pub config: Option<ConfigChange>,
    /// In the order in which they must run.
    pub commands: Vec<String>,
    /// The command that must return 0 before each node.
    pub only_if: Option<Vec<String>>,
}

impl Action {
    /// An action that touches no node.
    pub(crate) fn new(id: &'static str, explain: &'static str, text: impl Into<String>) -> Self {
        Self {
            id,
            nodes: Vec::new(),
            text: text.into(),
            after_pause: None,
            explain,
            one_at_a_time: false,
            irreversible: false,
            deletes_data: false,
            config: None,
            commands: Vec::new(),
            only_if: None,
        }
    }

    /// For a remedy that belongs to no check, and whose advice has no placeholders.
    pub(crate) fn advise(remedy: &Remedy) -> Self {
        let Remedy { id, advice, irreversible, deletes_data, .. } = *remedy;
        Self { irreversible, deletes_data, ..Self::new(id, id, advice) }
    }
}
