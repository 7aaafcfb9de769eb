//! Signals: named facts, each read from one probe.
//! The type of a signal limits what it can be compared with, so a meaningless check doesn't compile.
//! A value that can't be read is [`Unavailable`] with the reason, never a guess.

pub mod brokers;
pub mod cluster;
pub mod configuration;
pub mod controller_settings;
pub mod deltas;
pub mod evidence;
pub mod gauge;
pub mod identity;
pub mod inter_broker_protocol;
pub mod leader;
pub mod log;
pub mod migration_state;
pub mod min_isr;
pub mod phase;
pub mod process;
pub mod quorum;
pub mod rollback_step;
pub mod stop;
pub mod subject;
#[cfg(test)]
mod tests;
pub mod topics;
pub(crate) mod truth;
pub mod turn;
pub mod view;
pub mod zookeeper;

use crate::kafka::error::Seconds;
use crate::probe::snapshot::{ApiVersions, Error, ErrorKind, Generation, Node, NodeId, Response};
use crate::signals::brokers::{BrokerMode, ReportedController};
use crate::signals::cluster::ClusterMatch;
use crate::signals::evidence::{Evidence, Source};
use crate::signals::migration_state::ZkMigrationState;
use crate::signals::quorum::QuorumRole;
use crate::signals::subject::Subject;
use crate::signals::view::ClusterView;

use std::borrow::Cow;
use std::fmt;
use std::time::Duration;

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
}

impl<T> Measurement<T> {
    pub(crate) fn new(value: T, evidence: impl Into<Option<Evidence>>) -> Self {
        Self { value, upper: None, evidence: evidence.into(), examples: Vec::new() }
    }

    pub(crate) fn with_examples(self, names: impl IntoIterator<Item = String>) -> Self {
        Self { examples: names.into_iter().take(EXAMPLES_MAX).collect(), ..self }
    }
}

const EXAMPLES_MAX: usize = 3;

impl Measurement<u64> {
    /// The number of items, with the first few as examples.
    pub(crate) fn count(items: &[impl ToString], evidence: impl Into<Option<Evidence>>) -> Self {
        let count = u64::try_from(items.len()).unwrap_or(u64::MAX);
        Self::new(count, evidence).with_examples(items.iter().map(ToString::to_string))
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
        let (lower, upper) = (self.value, self.upper_bound());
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

/// Whether an unknown value exists, but can't be read now. What is missing for good is an address, a metric, or
/// support by this release of Kafka. Most clusters close the port of ZooKeeper to other hosts.
pub(crate) fn is_hidden(kind: ErrorKind) -> bool {
    !matches!(
        kind,
        ErrorKind::NoAddress
            | ErrorKind::NotAsked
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

    pub const fn is(self, value: T) -> (Self, Test<T>) {
        (self, Test::Is(value))
    }

    pub const fn at_least(self, value: T) -> (Self, Test<T>) {
        (self, Test::AtLeast(value))
    }

    pub const fn at_most(self, value: T) -> (Self, Test<T>) {
        (self, Test::AtMost(value))
    }

    /// Compares only the lower bound. Guards use this, so they also fire if the upper bound is unknown.
    pub const fn lower_bound_is(self, value: T) -> (Self, Test<T>) {
        (self, Test::LowerBoundIs(value))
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

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Millis(pub u64);

impl fmt::Display for Millis {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", Seconds(Duration::from_millis(self.0)))
    }
}

/// Whether `--expect-brokers` or `--expect-controllers` lists the node. False means that the list is incomplete.
pub const DECLARED: Signal<bool> = signal("entry in --expect-brokers or --expect-controllers", |view, subject| {
    let (declared, id, unset) = match subject {
        Subject::Broker(id) if view.is_combined(id) => return measured(true, None),
        Subject::Broker(id) => (&view.declared.brokers, id, "--expect-brokers isn't set"),
        Subject::Controller(id) => (&view.declared.controllers, id, "--expect-controllers isn't set"),
        Subject::Quorum | Subject::Cluster => return not_applicable(subject),
    };
    match declared {
        Some(declared) => measured(declared.contains(&id), None),
        None => unknown(ErrorKind::NoExpectation, unset, None),
    }
});

pub const BROKER_MODE: Signal<BrokerMode> =
    signal("broker mode", |view, subject| brokers::mode(view, broker_id(subject)?));

pub const ANSWERS_AS_BROKER: Signal<bool> = signal("response as a broker", |view, subject| {
    measured(true, api_versions_evidence(view.node(subject)?, "ApiKeys"))
});

pub const BROKER_LIST_READ: Signal<bool> =
    signal("broker list", |view, subject| brokers::lists_brokers(view.node(subject)?));

pub const REPORTED_CONTROLLER: Signal<ReportedController> =
    signal("reported controller", |view, subject| brokers::named_controller(view.node(subject)?));

pub const CLUSTER_ID_MATCHES: Signal<bool> =
    signal("cluster id from --expect-cluster-id", |view, subject| cluster::is_declared(view, view.node(subject)?));

pub const CLUSTER_MATCH: Signal<ClusterMatch> =
    signal("cluster of brokers and controllers", |view, _| cluster::cluster_match(view));

/// The node's own `zookeeper.metadata.migration.enable`, from `ApiVersions` (tagged field 3, Kafka 3.5 to 3.9). Kafka 4
/// never sets it.
pub const ZK_MIGRATION_READY: Signal<bool> =
    signal("zkMigrationReady", |view, subject| brokers::flag(view.node(subject)?));

/// Falls back to the controller's registration in the metadata log.
pub const REGISTERED_MIGRATION_FLAG: Signal<bool> =
    signal("zkMigrationReady", |view, subject| match (ZK_MIGRATION_READY.read(view, subject), subject) {
        (Err(failure), Subject::Controller(id)) => quorum::registered_flag(view, id).ok_or(failure),
        (result, _) => result,
    });

pub const RUNS_KAFKA_4: Signal<bool> =
    signal("controller on Kafka 4", |view, subject| quorum::runs_kafka_4(view, controller_id(subject)?));

pub const ANSWERS_AS_CONTROLLER: Signal<bool> =
    signal("response as a controller", |view, subject| quorum::answers(view, controller_id(subject)?));

/// A dynamic quorum starts with one voter, and the other controllers are added later.
pub const QUORUM_IS_WHOLE: Signal<bool> = signal("complete list of voters", |view, _| quorum::is_whole(view));

/// Raft allows only one leader per epoch, so two leaders belong to two quorums.
pub const TWO_LEADERS: Signal<bool> = signal("two leaders in one epoch", |view, _| quorum::two_leaders(view));

/// The live leader has the highest epoch and knows its high watermark. A majority of voters fetched from it within
/// [`FETCH_MAX`]. False only if a majority of the controllers responds and none of them leads.
pub const LIVE_LEADER: Signal<bool> = signal("live leader", |view, _| match &view.leader {
    Ok(None) => measured(false, None),
    // What the leader knows decides whether a stage is complete.
    _ if view.is_leader_hidden() => {
        unknown(ErrorKind::Unreachable, "this host can't reach the leading controller", None)
    }
    _ => measured(true, view.live_leader()?.evidence("LeaderId")),
});

/// Maximum time since a live voter last fetched and was last caught up, by the leader's clock. Offsets aren't compared:
/// an idle quorum writes a record every 500 ms, so a healthy follower always lags slightly.
pub const FETCH_MAX: Millis = Millis(10_000);

/// Brokers that fetch the metadata log are observers.
pub const QUORUM_ROLE: Signal<QuorumRole> = signal("quorum role", |view, subject| match subject {
    Subject::Broker(id) | Subject::Controller(id) => quorum::role(view, id),
    Subject::Quorum | Subject::Cluster => not_applicable(subject),
});

/// Time since the voter last fetched or was last caught up, whichever is longer, by the leader's clock.
pub const VOTER_LAG: Signal<Millis> =
    signal("lag behind the leader", |view, subject| view.live_leader()?.lag(controller_id(subject)?));

pub(crate) fn is_caught_up(view: &ClusterView<'_>, voter: NodeId) -> bool {
    VOTER_LAG.read(view, Subject::Controller(voter)).is_ok_and(|lag| lag.value <= FETCH_MAX)
}

/// Read from the metadata log, or else from the gauge of the live leader or a caught-up voter. Without either, the
/// state is inferred from migration flags and brokers.
pub const MIGRATION_STATE: Signal<ZkMigrationState> =
    signal("ZkMigrationState", |view, _| migration_state::migration_state(view));

pub const BROKER_ON_ZOOKEEPER: Signal<bool> = signal("broker on ZooKeeper", |view, _| brokers::any_on_zookeeper(view));

/// Registered ZooKeeper brokers, including dead ones. The `MigratingZkBrokerCount` gauge exists since Kafka 3.6.
pub const MIGRATING_BROKERS: Signal<u64> =
    signal("MigratingZkBrokerCount", |view, _| migration_state::migrating_brokers(view));

/// Broker and controller ids share one namespace.
pub const ID_IS_FREE: Signal<bool> = signal("id that no broker has", |view, subject| {
    measured(!view.known_brokers.contains(&controller_id(subject)?), None)
});

/// KRaft brokers list only unfenced brokers.
pub const LISTED_BY_ALL_BROKERS: Signal<bool> =
    signal("entry in the broker list of every responding broker", |view, subject| {
        brokers::listed(view, broker_id(subject)?)
    });

pub(crate) fn broker_id(subject: Subject) -> Known<NodeId> {
    if let Subject::Broker(id) = subject { Ok(id) } else { not_applicable(subject) }
}

pub(crate) fn controller_id(subject: Subject) -> Known<NodeId> {
    if let Subject::Controller(id) = subject { Ok(id) } else { not_applicable(subject) }
}

pub(crate) fn api_versions_evidence(node: &Node, field: &'static str) -> Evidence {
    evidence(node, &node.api_versions, "ApiVersions", field)
}

/// For what applies to both roles of a node.
pub(crate) fn node_id(subject: Subject) -> Known<NodeId> {
    subject.id().map_or_else(|| unknown(ErrorKind::NotAsked, "only a node has an id", None), Ok)
}

pub(crate) fn evidence<T>(node: &Node, response: &Response<T>, api: &'static str, field: &'static str) -> Evidence {
    Evidence {
        source: Source::Api { api, version: response.version, field },
        endpoint: Some(node.endpoint.clone()),
        at: response.at,
        latency_us: response.latency_us,
    }
}

/// Evidence for an inferred value. `from` describes the facts that imply it.
fn derived_evidence(node: &Node, from: &'static str) -> Evidence {
    Evidence { source: Source::Derived(from), ..api_versions_evidence(node, "ApiKeys") }
}

fn generation(node: &Node) -> Option<Generation> {
    node.versions().map(ApiVersions::generation)
}

/// Unreachable from the stage tables, which pair each signal with the right subjects.
fn not_applicable<T>(subject: Subject) -> Known<T> {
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
    let evidence = evidence(node, response, api, field);
    match &response.result {
        Ok(content) => Ok((content, evidence)),
        Err(error) => unavailable(error.clone(), evidence),
    }
}

pub(crate) fn unavailable<T>(error: Error, evidence: impl Into<Option<Evidence>>) -> Known<T> {
    Err(Box::new(Unavailable { error, evidence: evidence.into() }))
}
