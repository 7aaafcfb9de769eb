//! What the responses say about the cluster. A signal is a named value that a check can compare.
//! The type of a signal limits what it can be compared with, so a meaningless check doesn't compile.
//! A value that can't be read is [`Unavailable`] with the reason, never a guess.

pub(crate) mod accepted;
pub mod assertion;
pub mod brokers;
pub mod change;
pub mod cluster;
pub(crate) mod comparing;
pub mod control;
pub mod controller;
pub mod course;
pub mod data;
pub mod direction;
pub mod evidence;
pub mod gauge;
pub mod identity;
pub mod leader;
pub mod leadership;
pub mod life;
pub mod listed;
pub mod log;
pub mod memo;
pub mod migration_state;
pub mod mode;
pub mod node;
pub mod outages;
pub mod period;
pub mod phase;
pub(crate) mod proposal;
pub mod releases;
pub(crate) mod retired;
pub(crate) mod roles;
pub mod rollback_step;
pub mod standing;
pub(crate) mod start;
pub(crate) mod statements;
pub mod subject;
pub(crate) mod transition;
pub mod truth;
pub(crate) mod unlisted;
pub(crate) mod users;
pub mod values;
pub mod view;
pub mod zookeeper;
pub(crate) mod zookeeper_identity;

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use crate::facts::evidence::{Evidence, Source};
use crate::facts::listed::Listed;
use crate::facts::subject::Subject;
use crate::facts::truth::Truth;
use crate::facts::view::ClusterView;
use crate::probe::snapshot::{ApiVersions, Error, ErrorKind, Generation, Node, NodeId, Response};

/// A value, or why it is unknown.
pub type Known<T> = Result<T, Box<Unavailable>>;
pub type SignalResult<T> = Known<Measurement<T>>;

#[derive(Debug, Clone)]
pub struct Measurement<T> {
    /// Lower bound of the value.
    pub value: T,
    /// Upper bound, and why the exact value is unknown. `None` means that `value` is exact.
    pub upper: Option<(T, Error)>,
    /// `None` if the value doesn't come from a response.
    pub evidence: Option<Evidence>,
    /// The first few items behind the value, such as partitions or brokers.
    pub examples: Vec<String>,
    /// All topics behind the value.
    pub topics: BTreeSet<Arc<str>>,
    /// Set if an acceptance of this value needs a code.
    pub listed: Option<Arc<Listed>>,
}

impl<T> Measurement<T> {
    pub(crate) fn new(value: T, evidence: impl Into<Option<Evidence>>) -> Self {
        Self {
            value,
            upper: None,
            evidence: evidence.into(),
            examples: Vec::new(),
            topics: BTreeSet::new(),
            listed: None,
        }
    }

    pub(crate) fn listing(self, listed: Listed) -> Self {
        Self {
            listed: Some(Arc::new(listed)),
            ..self
        }
    }

    pub(crate) fn with_topics(self, topics: impl IntoIterator<Item = impl Into<Arc<str>>>) -> Self {
        Self {
            topics: topics.into_iter().map(Into::into).collect(),
            ..self
        }
    }

    pub(crate) fn with_examples(self, names: impl IntoIterator<Item = String>) -> Self {
        Self {
            examples: names.into_iter().take(EXAMPLES_MAX).collect(),
            ..self
        }
    }
}

pub(crate) const EXAMPLES_MAX: usize = 3;

impl Measurement<u64> {
    /// The number of items, with the first few as examples.
    pub(crate) fn count(items: &[impl ToString], evidence: impl Into<Option<Evidence>>) -> Self {
        let count = u64::try_from(items.len()).unwrap_or(u64::MAX);
        Self::new(count, evidence).with_examples(items.iter().map(ToString::to_string))
    }

    /// Like [`Self::count`], for items that a person can give up. The acceptance only covers the items with these keys.
    pub(crate) fn losses<I: ToString, K: ToString>(
        items: &[I],
        key: impl Fn(&I) -> K,
        evidence: impl Into<Option<Evidence>>,
    ) -> Self {
        Self::count(items, evidence).listing(Listed::new(items.iter().map(key), items))
    }
}

impl<T: Copy> Measurement<T> {
    pub fn upper_bound(&self) -> T {
        self.upper.as_ref().map_or(self.value, |(upper, _)| *upper)
    }
}

impl<T: Copy + PartialOrd> Measurement<T> {
    /// `None` if only a part of the possible values passes.
    pub(crate) fn passes(&self, test: Test<T>) -> Option<bool> {
        let lower = self.value;
        let upper = self.upper_bound();
        let decide = |always: bool, never: bool| if always || never { Some(always) } else { None };
        match test {
            Test::Is(value) => decide(lower == value && upper == value, value < lower || value > upper),
            Test::AtLeast(value) => decide(lower >= value, upper < value),
            Test::AtMost(value) => decide(upper <= value, lower > value),
            // The exact value might be the required one.
            Test::LowerBoundIs(value) if lower < value && value <= upper => {
                let is_hidden = self.upper.as_ref().is_some_and(|(_, error)| is_hidden(error.kind));
                (!is_hidden).then_some(false)
            }
            Test::LowerBoundIs(value) => Some(lower == value),
        }
    }
}

/// Whether an unknown value exists, but can't be read now. A value isn't hidden if this setup lacks an address, a
/// metric, or support by the release of Kafka. The same goes for ZooKeeper, whose port most clusters close to other
/// hosts.
pub(crate) fn is_hidden(kind: ErrorKind) -> bool {
    !matches!(
        kind,
        ErrorKind::NoAddress
            | ErrorKind::NotAsked
            | ErrorKind::NotApplicable
            | ErrorKind::NoExpectation
            | ErrorKind::NotShown
            | ErrorKind::WithoutMetric
            | ErrorKind::NotListed
            | ErrorKind::ZookeeperUnreachable
            | ErrorKind::ZookeeperTls
            | ErrorKind::ZookeeperLogin
    )
}

#[derive(Debug, Clone)]
pub struct Unavailable {
    pub error: Error,
    pub evidence: Option<Evidence>,
}

#[derive(Debug)]
pub struct Signal<T: 'static> {
    pub label: &'static str,
    read: fn(&ClusterView<'_>, Subject) -> SignalResult<T>,
}

pub(crate) const fn signal<T: 'static>(
    label: &'static str,
    read: fn(&ClusterView<'_>, Subject) -> SignalResult<T>,
) -> Signal<T> {
    Signal { label, read }
}

impl<T> Clone for Signal<T> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<T> Copy for Signal<T> {}

impl<T> Signal<T> {
    pub fn read(&self, view: &ClusterView<'_>, subject: Subject) -> SignalResult<T> {
        (self.read)(view, subject)
    }

    pub(crate) fn satisfies(
        &self,
        view: &ClusterView<'_>,
        subject: Subject,
        test: impl FnOnce(Measurement<T>) -> bool,
    ) -> Truth {
        Truth::of(self.read(view, subject), test)
    }
}

impl Signal<bool> {
    pub(crate) fn truth(&self, view: &ClusterView<'_>, subject: Subject) -> Truth {
        self.satisfies(view, subject, |fact| fact.value)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Test<T> {
    Is(T),
    AtLeast(T),
    AtMost(T),
    LowerBoundIs(T),
}

impl<T: fmt::Display> fmt::Display for Test<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Is(value) | Self::LowerBoundIs(value) => value.fmt(f),
            Self::AtLeast(value) => write!(f, "{value} or later"),
            Self::AtMost(value) => write!(f, "at most {value}"),
        }
    }
}

pub(crate) fn broker_id(subject: Subject) -> Known<NodeId> {
    if let Subject::Broker(id) = subject {
        Ok(id)
    } else {
        not_applicable(subject)
    }
}

pub(crate) fn controller_id(subject: Subject) -> Known<NodeId> {
    if let Subject::Controller(id) = subject {
        Ok(id)
    } else {
        not_applicable(subject)
    }
}

pub(crate) fn api_versions_evidence(node: &Node, field: &'static str) -> Evidence {
    response_evidence(node, &node.api_versions, "ApiVersions", field)
}

/// The id of a broker or a controller, for signals that apply to both roles.
pub(crate) fn node_id(subject: Subject) -> Known<NodeId> {
    subject
        .id()
        .map_or_else(|| unknown(ErrorKind::NotApplicable, "only a node has an id", None), Ok)
}

pub(crate) fn response_evidence<T>(
    node: &Node,
    response: &Response<T>,
    api: &'static str,
    field: &'static str,
) -> Evidence {
    Evidence {
        source: Source::Api {
            api,
            version: response.version,
            field,
        },
        endpoint: Some(node.endpoint.clone()),
        at: response.at,
        latency_us: response.latency_us,
    }
}

/// Evidence for an inferred value. `from` describes the facts that imply it.
fn derived_evidence(node: &Node, from: &'static str) -> Evidence {
    Evidence {
        source: Source::Derived(from),
        ..api_versions_evidence(node, "ApiKeys")
    }
}

pub(crate) fn generation(node: &Node) -> Option<Generation> {
    node.versions().map(ApiVersions::generation)
}

/// The error of a signal that is read for the wrong kind of subject. The checks pair each signal with the right
/// subjects, so this is an internal error.
pub(crate) fn not_applicable<T>(subject: Subject) -> Known<T> {
    unknown(ErrorKind::Internal, format!("{subject} doesn't have this value"), None)
}

#[expect(clippy::unnecessary_wraps, reason = "the counterpart of `unavailable`")]
pub(crate) fn measured<T>(value: T, evidence: impl Into<Option<Evidence>>) -> SignalResult<T> {
    Ok(Measurement::new(value, evidence))
}

pub(crate) fn unknown<T>(
    kind: ErrorKind,
    message: impl Into<Cow<'static, str>>,
    evidence: impl Into<Option<Evidence>>,
) -> Known<T> {
    unavailable(Error::new(kind, message), evidence)
}

/// The content of a response, or why there is none.
pub(crate) fn read_response<'a, T>(
    node: &Node,
    response: &'a Response<T>,
    api: &'static str,
    field: &'static str,
) -> Known<(&'a T, Evidence)> {
    let evidence = response_evidence(node, response, api, field);
    match &response.result {
        Ok(content) => Ok((content, evidence)),
        Err(error) => unavailable(error.clone(), evidence),
    }
}

pub(crate) fn unavailable<T>(error: Error, evidence: impl Into<Option<Evidence>>) -> Known<T> {
    Err(Box::new(Unavailable {
        error,
        evidence: evidence.into(),
    }))
}
