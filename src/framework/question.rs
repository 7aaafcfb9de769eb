//! A question for kraft-check: the one that a report answers, or one to which the advice refers.

use std::collections::BTreeSet;

use crate::facts::subject::{Member, Subject};
use crate::kafka::TargetRelease;
use crate::probe::snapshot::Waiver;

#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "the flags are independent")]
pub struct Question {
    pub kind: QuestionKind,
    /// The target of an upgrade.
    pub release: Option<TargetRelease>,
    pub nodes: Vec<Operand>,
    /// Whether a stage also requires a healthy cluster.
    pub with_health: bool,
    /// Whether the operator must add the file of a node, on its host.
    pub needs_file: bool,
    pub controllers_stopped: bool,
    pub any_order: bool,
    pub at_once: Option<usize>,
    pub accepted: BTreeSet<Waiver>,
    /// What the question needs in addition to the flags with which the report reached the cluster.
    pub further_flag: Option<Flag>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Flag {
    /// The long name without `--`.
    pub key: &'static str,
    pub value: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum QuestionKind {
    /// Which stage is the cluster in, and what is wrong?
    Status,
    Health,
    /// What remains of the migration, and what is in its way?
    Plan,
    /// Is the stage with this id complete?
    Stage(&'static str),
    /// May the step of the gate with this name be taken now?
    Gate(&'static str),
}

/// A node in a question.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Operand {
    Node(Subject),
    Member(Member),
    /// What the operator must replace, such as `ID`.
    Placeholder(&'static str),
}

impl Question {
    pub(crate) fn new(kind: QuestionKind) -> Self {
        Self {
            kind,
            release: None,
            nodes: Vec::new(),
            with_health: false,
            needs_file: false,
            controllers_stopped: false,
            any_order: false,
            at_once: None,
            accepted: BTreeSet::new(),
            further_flag: None,
        }
    }

    pub(crate) fn status() -> Self {
        Self::new(QuestionKind::Status)
    }

    pub(crate) fn status_of_file() -> Self {
        Self {
            needs_file: true,
            ..Self::status()
        }
    }

    pub(crate) fn health() -> Self {
        Self::new(QuestionKind::Health)
    }

    pub(crate) fn stage(id: &'static str) -> Self {
        Self::new(QuestionKind::Stage(id))
    }

    pub(crate) fn gate(name: &'static str) -> Self {
        Self::new(QuestionKind::Gate(name))
    }

    pub(crate) fn upgrade_to(release: &str) -> Self {
        Self {
            release: release.parse().ok(),
            ..Self::gate("upgrade")
        }
    }

    pub(crate) fn about(mut self, nodes: &[Subject]) -> Self {
        self.nodes.extend(nodes.iter().copied().map(Operand::Node));
        self
    }

    /// Names the node only by its id, because the gate determines the role.
    pub(crate) fn about_id(self, node: Option<Subject>) -> Self {
        match node.and_then(Subject::id) {
            Some(id) => self.about_member(Member { id, endpoint: None }),
            None => self.about_any("ID"),
        }
    }

    pub(crate) fn about_member(mut self, member: Member) -> Self {
        self.nodes.push(Operand::Member(member));
        self
    }

    pub(crate) fn about_any(mut self, placeholder: &'static str) -> Self {
        self.nodes.push(Operand::Placeholder(placeholder));
        self
    }
}
