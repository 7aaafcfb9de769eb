//! An objection to the next file of a node, and its repair.

use std::fmt;

use crate::kafka::server_properties::settings::place;

/// A reason why the node wouldn't work, with the lines that correct it.
#[derive(Debug, Clone, Default)]
pub(crate) struct Flaw {
    pub(super) line: Option<usize>,
    pub(super) clause: String,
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
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Cure {
    GiveDirectory { user: String, path: String },
    GiveDirectoryAfterStop { user: String, path: String },
    AllowReading { user: String, path: String },
    FreeSpace,
    MoveDirectory,
    AcceptMove,
    RemoveDirectoryId,
    FormatAgain,
    ChangeOverride,
    PassOverrides,
    AskOnHost,
    NameAddress,
    CopyUsers,
    AddZookeeperLogin,
    NameJaasFile,
    ReplaceCertificate,
    NameImage,
    NameReader,
    NameStores,
    WriteValue,
    RenameListener,
}

impl Flaw {
    pub(super) fn new(clause: impl Into<String>) -> Self {
        Self {
            clause: clause.into(),
            ..Self::default()
        }
    }

    pub(super) fn doubt(self) -> Self {
        Self { is_doubt: true, ..self }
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
        self.line.map_or(Ok(()), |line| write!(f, "{}: ", place(line)))?;
        f.write_str(&self.clause)
    }
}
