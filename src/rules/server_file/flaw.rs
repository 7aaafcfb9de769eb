//! An objection to the next file of a node, and its repair.

use std::fmt;

use crate::kafka::server_properties::settings::{ADDED, place};
use crate::probe::snapshot::ShortCode;
use crate::rules::prelude::*;

/// A reason why the node wouldn't work, with the lines that correct it.
#[derive(Debug, Clone)]
pub(crate) struct Flaw {
    pub(super) line: Option<usize>,
    pub(super) clause: String,
    /// Set if the flaw shows that this node has run with another file.
    pub(super) other_file_than: Option<Subject>,
    /// The value that the rule objects to, unless it is a secret.
    pub(super) value: Option<String>,
    /// What the acceptance of a loss stands for. `None` if the harm can be undone.
    pub(super) loss: Option<Listed>,
    /// `None` if the running node can't rebut the flaw.
    pub(super) rebutted_by: Option<Standard>,
    /// The settings to write. A value is `None` if only the operator knows it.
    pub(crate) set: Vec<(String, Option<String>)>,
    /// The form of the unknown values in `set`.
    pub(crate) template: Option<&'static str>,
    pub(crate) remove: Vec<&'static str>,
    /// A repair that isn't a change of a line.
    pub(crate) cure: Option<Cure>,
    /// Whether the node only might fail, because something new can't be tried.
    pub(crate) is_doubt: bool,
    /// Whether the doubt also counts on another host, because the host of the node couldn't settle it either.
    pub(crate) is_for_any_host: bool,
    /// Whether the start could destroy data or can't be undone, so that a person can't accept the flaw.
    pub(super) is_final: bool,
}

/// How well it must be known that the node already works with a flaw. `control.rs` applies this standard.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Standard {
    /// The node works, and nothing relevant has changed since its start.
    Proof,
    /// No relevant change is known.
    Presumption,
    /// The same, but another node also stands in for a new controller.
    AnyNode,
}

impl Standard {
    pub(super) fn accepts(self, is_same: Truth) -> bool {
        match self {
            Self::Proof => is_same.is_proven(),
            Self::Presumption | Self::AnyNode => is_same.may_be(),
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Cure {
    GiveDirectory { user: String, path: String },
    GiveDirectoryAfterStop { user: String, path: String },
    AllowReading { user: String, path: String },
    FreeSpace,
    MoveDirectory,
    MoveFile,
    CopyRecordsFirst,
    CopyReplicaAgain,
    FindTopicId,
    KeepOneCopy,
    RestoreMetadataLog,
    FetchMetadataAgain,
    AcceptMove,
    StartOthersFirst,
    RemoveDirectoryId,
    FormatAgain,
    FormatForBrokers,
    ChangeOverride,
    PassOverrides,
    AskOnHost,
    NameAddress,
    CopyUsers,
    AdmitNodes,
    SecureControllers,
    UseOtherLogin,
    StartFromCopy,
    CorrectJaasFile,
    AddZookeeperLogin,
    NameJaasFile,
    ReplaceCertificate,
    UseOwnPrincipal,
    RepairZookeeperLogin,
    NameImage,
    NameReader,
    NameStores,
    WriteValue,
    RenameListener,
    RestoreFile,
    ShowFormerFile,
    CompareWithOwnFile,
}

impl Flaw {
    pub(super) fn new(clause: impl Into<String>) -> Self {
        Self {
            line: None,
            clause: clause.into(),
            other_file_than: None,
            value: None,
            loss: None,
            rebutted_by: Some(Standard::Proof),
            set: Vec::new(),
            template: None,
            remove: Vec::new(),
            cure: None,
            is_doubt: false,
            is_for_any_host: false,
            is_final: false,
        }
    }

    pub(super) fn is_same(&self, other: &Self) -> bool {
        (&self.clause, &self.value) == (&other.clause, &other.value)
    }

    /// Without a loss, the code stands for the text. It is the same if the line moves, as it does from one step to the
    /// next.
    pub(super) fn listed(&self) -> Listed {
        self.loss.clone().unwrap_or_else(|| {
            let parts = self.clause.split("line ");
            let text: String = parts
                .map(|it| it.trim_start_matches(|c: char| c.is_ascii_digit()))
                .collect();
            Listed {
                code: ShortCode::of(&format!("{text}\n{}", self.value.as_deref().unwrap_or_default())),
                names: Vec::new(),
            }
        })
    }

    pub(super) fn losing(self, loss: Listed) -> Self {
        Self {
            loss: Some(loss),
            ..self
        }
    }

    /// For a loss that the clause names completely. The keys never change, and are the same on all nodes.
    pub(super) fn keyed(self, keys: &[&str]) -> Self {
        self.losing(Listed::new([keys.join("\n")], &[""; 0]))
    }

    pub(super) fn changes_lines(&self) -> bool {
        !self.set.is_empty() || !self.remove.is_empty()
    }

    /// A line that only the repair adds has no number in the file.
    pub(super) fn after_repair(&self) -> Self {
        Self {
            line: self.line.filter(|line| *line != ADDED),
            ..self.clone()
        }
    }

    /// Says first that the file isn't that of this node.
    pub(super) fn of_other_file(self, node: Subject) -> Self {
        Self {
            other_file_than: Some(node),
            cure: self.cure.clone().or(Some(Cure::RestoreFile)),
            ..self
        }
    }

    pub(super) fn without_way_past(self) -> Self {
        Self { is_final: true, ..self }
    }

    /// For a rule that can be too strict. It only counts for a known change.
    pub(super) fn only_if_new(self) -> Self {
        Self {
            rebutted_by: Some(Standard::Presumption),
            ..self
        }
    }

    /// For an objection to a value, whichever node has it.
    pub(super) fn of_value(self) -> Self {
        match self.rebutted_by {
            Some(Standard::Presumption) => Self {
                rebutted_by: Some(Standard::AnyNode),
                ..self
            },
            _ => self,
        }
    }

    /// For a doubt that also counts if a change is only possible.
    pub(super) fn unless_proven(self) -> Self {
        Self {
            rebutted_by: Some(Standard::Proof),
            ..self
        }
    }

    /// For what can have arisen since the start of the node, although its lines and files are the same.
    pub(super) fn despite_running_node(self) -> Self {
        Self {
            rebutted_by: None,
            ..self
        }
    }

    pub(super) fn doubt(self) -> Self {
        Self {
            is_doubt: true,
            ..self.only_if_new()
        }
    }

    pub(super) fn doubt_on_any_host(self) -> Self {
        Self {
            is_for_any_host: true,
            ..self.doubt()
        }
    }

    pub(super) fn cure(self, cure: Cure) -> Self {
        Self {
            cure: Some(cure),
            ..self
        }
    }

    /// The repair is a line that a person fills in.
    pub(super) fn fill_in(self, name: &str, template: Option<&'static str>) -> Self {
        Self {
            template,
            ..self.set(name, None)
        }
    }

    pub(super) fn set(mut self, name: &str, value: Option<String>) -> Self {
        self.set.push((name.to_owned(), value));
        self
    }
}

impl fmt::Display for Flaw {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(node) = self.other_file_than {
            write!(f, "this isn't the file that {node} ran with: ")?;
        }
        self.line.map_or(Ok(()), |line| write!(f, "{}: ", place(line)))?;
        f.write_str(&self.clause)
    }
}
