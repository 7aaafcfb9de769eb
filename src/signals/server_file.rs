//! What is wrong with the next `server.properties` of a node, and what couldn't be tried.

pub(crate) mod cluster;
pub(crate) mod differences;
pub(crate) mod host;
pub(crate) mod logins;
pub(crate) mod mode;
pub(crate) mod validity;

use std::fmt;

use crate::facts::evidence::{Evidence, Source};
use crate::facts::releases::{newest_level, running};
use crate::facts::subject::Subject;
use crate::facts::view::ClusterView;
use crate::facts::{Measurement, SignalResult, unknown};
use crate::kafka::releases::Minor;
use crate::kafka::server_properties::settings::Settings;
use crate::probe::snapshot::trial::Trial;
use crate::probe::snapshot::{ErrorKind, NodeId};

/// The file of one node, next to its cluster.
#[derive(Clone, Copy)]
pub(crate) struct NextFile<'v, 'a> {
    pub(crate) view: &'v ClusterView<'a>,
    pub(crate) node: Subject,
    pub(crate) trial: &'a Trial,
    pub(crate) settings: &'a Settings,
}

/// A reason why the node wouldn't work, with the lines that correct it.
#[derive(Debug, Clone, Default)]
pub(crate) struct Flaw {
    line: Option<usize>,
    clause: String,
    /// `None` if only the operator knows the value.
    pub(crate) set: Vec<(String, Option<String>)>,
    pub(crate) remove: Vec<&'static str>,
}

pub(crate) type FindFlaws = fn(NextFile<'_, '_>) -> Vec<Flaw>;

impl<'v, 'a> NextFile<'v, 'a> {
    /// `None` unless the snapshot has the file of this node.
    pub(crate) fn of(view: &'v ClusterView<'a>, node: Subject) -> Option<Self> {
        let trial = view.probe.trial.as_deref().filter(|trial| Some(trial.id) == node.id())?;
        Some(Self { view, node, trial, settings: &trial.settings })
    }

    /// `None` unless the gate tries the file.
    pub(crate) fn of_question(view: &'v ClusterView<'a>) -> Option<Self> {
        Self::of(view, view.proposal.file_of?)
    }

    pub(crate) fn id(self) -> NodeId {
        self.trial.id
    }

    /// Nothing can be derived from a file with a value that only the node can resolve.
    pub(crate) fn is_readable(self) -> bool {
        self.settings.unresolved().next().is_none()
    }

    /// The release with which the node will start.
    fn release(self) -> Minor {
        let of_cluster =
            || newest_level(self.view).map(|level| crate::probe::snapshot::Release::of_level(level).minor());
        let own = || Some(running(self.view, self.node)).filter(|_| self.trial.is_running);
        self.view
            .proposal
            .upgrade_to
            .map(crate::kafka::TargetRelease::minor)
            .or_else(own)
            .or_else(of_cluster)
            .unwrap_or((3, 9))
    }

    /// `rest` follows the name of the property.
    fn flaw(self, name: &str, rest: impl fmt::Display) -> Flaw {
        let line = self.settings.line(name).map(|line| line.number);
        Flaw { line, clause: format!("{name} {rest}"), ..Flaw::default() }
    }

    /// `reason` follows the value.
    fn must_be(self, name: &str, value: impl fmt::Display, reason: &str) -> Flaw {
        self.flaw(name, format!("must be {value}{reason}")).set(name, Some(value.to_string()))
    }

    fn must_go(self, name: &'static str, reason: &str) -> Flaw {
        Flaw { remove: vec![name], ..self.flaw(name, format!("must be removed{reason}")) }
    }
}

impl Flaw {
    fn new(clause: impl Into<String>) -> Self {
        Self { clause: clause.into(), ..Self::default() }
    }

    fn set(mut self, name: &str, value: Option<String>) -> Self {
        self.set.push((name.to_owned(), value));
        self
    }
}

impl fmt::Display for Flaw {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.line.map_or(Ok(()), |line| write!(f, "line {line}: "))?;
        f.write_str(&self.clause)
    }
}

pub(crate) fn flaws(view: &ClusterView<'_>, node: Subject, find: FindFlaws) -> Vec<Flaw> {
    NextFile::of(view, node).filter(|file| file.is_readable()).map(find).unwrap_or_default()
}

/// The first flaw is the example. The advice lists the others.
pub(crate) fn count_flaws(view: &ClusterView<'_>, node: Subject, find: FindFlaws) -> SignalResult<u64> {
    if NextFile::of(view, node).is_none() {
        return unknown(ErrorKind::NotAsked, "--server-properties isn't set", None);
    }
    let source = Source::Derived("--server-properties");
    let evidence = Evidence { source, endpoint: None, at: view.probe.ended, latency_us: 0 };
    let flaws = flaws(view, node, find);
    Ok(Measurement::count(&flaws, evidence).with_examples(flaws.first().map(ToString::to_string)))
}
