//! Reads the fields of the advice in an answer.

use std::collections::BTreeSet;
use std::fmt;

use serde_json::Value;

/// An entry of `next_actions`.
#[derive(Clone)]
pub(crate) struct Action(Value);

impl fmt::Debug for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {:?}", self.id(), self.nodes())
    }
}

impl From<&Value> for Action {
    fn from(entry: &Value) -> Self {
        Self(entry.clone())
    }
}

impl Action {
    pub(crate) fn all(answer: &Value) -> Vec<Self> {
        list(&answer["next_actions"]).iter().map(Self::from).collect()
    }

    #[track_caller]
    pub(crate) fn first(answer: &Value) -> Self {
        assert!(answer["next_actions"][0].is_object(), "no action: {answer:#}");
        Self::from(&answer["next_actions"][0])
    }

    pub(crate) fn id(&self) -> &str {
        self.0["id"].as_str().expect("an id")
    }

    pub(crate) fn when(&self) -> Option<&str> {
        self.0["when"].as_str()
    }

    /// A caution has the same fields for its nodes, its commands and its condition.
    pub(crate) fn cautions(&self) -> impl Iterator<Item = Self> {
        list(&self.0["cautions"]).iter().cloned().map(Self)
    }

    pub(crate) fn caution(&self, id: &str) -> Option<Self> {
        self.cautions().find(|caution| caution.id() == id)
    }

    /// The command that continues the advice, without the name of the program and without flags.
    pub(crate) fn referral(&self) -> Option<String> {
        let words = strings(&self.0["refers_to"]["command"]);
        let words: Vec<&str> = words
            .iter()
            .skip(1)
            .map(String::as_str)
            .take_while(|it| !it.starts_with('-'))
            .collect();
        (!words.is_empty()).then(|| words.join(" "))
    }

    /// All arguments of the command that continues the advice.
    pub(crate) fn next_question(&self) -> Option<Vec<String>> {
        arguments(&self.0["refers_to"]["command"])
    }

    /// The findings that [`Action::next_question`] accepts.
    pub(crate) fn accepts(&self) -> Vec<String> {
        strings(&self.0["refers_to"]["accept"])
    }

    /// The nodes whose turn it is. The next answer decides about the others.
    pub(crate) fn due_nodes(&self) -> Vec<i32> {
        let mut nodes = self.nodes();
        if self.0["pace"] != "together" {
            nodes.truncate(1);
        }
        nodes
    }

    pub(crate) fn addresses(&self) -> Vec<String> {
        strings(&self.0["addresses"])
    }

    pub(crate) fn nodes(&self) -> Vec<i32> {
        let mut ids: Vec<i32> = list(&self.0["nodes"]).iter().filter_map(node_id).collect();
        let mut seen = BTreeSet::new();
        ids.retain(|id| seen.insert(*id));
        ids
    }

    pub(crate) fn config(&self) -> Option<&Value> {
        Some(&self.0["config"]).filter(|config| !config.is_null())
    }

    pub(crate) fn commands(&self) -> Vec<String> {
        strings(&self.0["commands"])
    }

    /// The arguments of the command in `only_if`.
    pub(crate) fn precondition(&self) -> Option<Vec<String>> {
        arguments(&self.0["only_if"])
    }
}

pub(crate) fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

pub(crate) fn strings(value: &Value) -> Vec<String> {
    list(value)
        .iter()
        .filter_map(|item| item.as_str().map(String::from))
        .collect()
}

fn arguments(command: &Value) -> Option<Vec<String>> {
    strings(command).split_first().map(|(_program, words)| words.to_vec())
}

/// From a name such as `broker/1`.
pub(super) fn node_id(node: &Value) -> Option<i32> {
    node.as_str()?.split_once('/')?.1.parse().ok()
}
