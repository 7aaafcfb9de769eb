//! Types and builders for stages and checks.

pub mod causes;
pub mod conditions;
pub mod config_changes;
pub mod controller_settings;
pub mod documentation;
pub mod guards;
pub mod health;
pub mod known_defects;
pub mod manual_steps;
pub mod notices;
pub mod remedies;
pub mod rescue;
pub mod shared;
pub mod start_obstacles;
pub mod step;
pub mod stop;
pub mod zookeeper;

use std::collections::BTreeMap;
use std::fmt;

use serde::Serialize;
use strum::IntoStaticStr;

use crate::signals::brokers::{BrokerMode, ReportedController};
use crate::signals::cluster::ClusterMatch;
use crate::signals::migration_state::ZkMigrationState;
use crate::signals::quorum::QuorumRole;
use crate::signals::subject::Subject;
use crate::signals::view::ClusterView;
use crate::signals::{Millis, Signal, SignalResult, Test};

#[derive(Debug)]
pub struct Check {
    pub id: &'static str,
    pub of: Subjects,
    pub demand: Assertion,
    /// If false, an unknown value doesn't prevent completion, unless a response was lost.
    pub required: bool,
    pub when: Option<AppliesWhen>,
    /// Predicate for summaries, such as `run KRaft` in `2 of 3 brokers run KRaft`.
    pub claim: &'static str,
    pub texts: Texts,
    /// `None` if a failure only means that the next step of the migration is due.
    pub severity: Option<Severity>,
    /// Whether a person must fix a failure before anything else, because waiting doesn't help.
    pub blocks: bool,
    /// Whether a node that is down explains a failure.
    pub follows_outage: bool,
    pub reason: Reason,
    pub causes: &'static [Cause],
}

/// One sentence for each result, without the final period. `{node}` is replaced by a name such as `broker 2`,
/// `{value}` by the observed value, and `{examples}` by the first few items behind it. The reason follows `unknown`
/// after a colon.
#[derive(Debug, Clone, Copy)]
pub struct Texts {
    pub passed: &'static str,
    pub failed: &'static str,
    pub unknown: &'static str,
}

/// How urgent a problem is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Severity {
    /// Deserves attention, but affects no verdict. Reports list it as a warning.
    Notice,
    /// A node is down, or the cluster isn't healthy.
    Error,
    /// Clients or data are affected: offline partitions, a lost quorum, or a dangerous situation.
    Critical,
}

#[derive(Debug)]
pub struct Cause {
    /// A clause without names of nodes. The proof of a confirmed cause names them.
    pub words: &'static str,
    /// How to distinguish this cause from the others.
    pub identified_by: &'static str,
    pub assess: fn(&ClusterView<'_>, Subject) -> CauseStatus,
    /// Set if the cause is an unmet condition of Kafka's `KRaftMigrationDriver`.
    pub clause: Option<Clause>,
}

/// A condition that Kafka's `KRaftMigrationDriver` checks before it migrates the metadata.
#[derive(Debug, Clone, Copy)]
pub struct Clause {
    pub id: &'static str,
    /// `{nodes}` is replaced by the nodes that the confirmed cause names.
    pub advice: &'static str,
    /// `None` if the condition is met by waiting, or by the next step of the migration.
    pub severity: Option<Severity>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CauseStatus {
    /// A clause that can follow "because", and the affected nodes if they differ from the finding's subject.
    Confirmed(String, Vec<Subject>),
    Possible,
    RuledOut(&'static str),
}

impl CauseStatus {
    #[must_use]
    pub fn word(&self) -> &'static str {
        match self {
            Self::Confirmed(..) => "shown",
            Self::Possible => "possible",
            Self::RuledOut(_) => "excluded",
        }
    }

    #[must_use]
    pub fn proof(&self) -> Option<&str> {
        match self {
            Self::Confirmed(proof, _) => Some(proof),
            Self::Possible => None,
            Self::RuledOut(proof) => Some(proof),
        }
    }

    #[must_use]
    pub fn subjects(&self) -> &[Subject] {
        if let Self::Confirmed(_, subjects) = self { subjects } else { &[] }
    }
}

/// A command that verifies a value manually.
#[derive(Debug, Serialize)]
pub struct ManualStep {
    /// Uses variables such as `$BROKER` for addresses and ids.
    #[serde(rename = "run")]
    pub command: &'static str,
    /// How to interpret the output.
    #[serde(rename = "tells")]
    pub shows: &'static str,
}

#[derive(Debug, Clone, Copy)]
pub struct Reason {
    pub because: &'static str,
    /// KIP, JIRA number, Kafka source file or protocol field.
    pub source: &'static str,
    /// The URL of a page in Kafka's documentation.
    pub documentation: Option<&'static str>,
    pub manual_steps: &'static [&'static ManualStep],
    /// Cheaper than `remedy`, and applied instead where its facts are proven.
    pub cheaper: Option<Alternative>,
    pub remedy: Remedy,
    pub never: Option<&'static str>,
}

/// A remedy that is right only in some clusters. Facts are never made true on purpose.
#[derive(Debug, Clone, Copy)]
pub struct Alternative {
    pub only_where: fn(&ClusterView<'_>) -> bool,
    pub remedy: Remedy,
}

/// What to do about a failed check or a danger. One id has one meaning, whatever needs the remedy.
#[derive(Debug, Clone, Copy)]
pub struct Remedy {
    pub id: &'static str,
    /// `{nodes}` is replaced by the affected nodes, `{leader}` by the leading controller, and `{controllers}` by all
    /// controllers, in the order of a restart.
    pub advice: &'static str,
    /// Set if `advice` begins with a pause. Replaces it after the pause.
    pub after_pause: Option<&'static str>,
    pub on: Targets,
    /// Only advised if brokers and controllers are proved to be one cluster.
    pub deletes_data: bool,
    /// Whether the action stops the nodes, so that they must follow each other.
    pub one_at_a_time: bool,
    pub irreversible: bool,
    /// What the action changes in the properties file of this node.
    pub config: Option<fn(&ClusterView<'_>, Subject) -> ConfigChange>,
    /// To be run in this order.
    pub commands: Option<fn(&ClusterView<'_>, Subject) -> Vec<String>>,
}

/// The nodes that a remedy touches.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Targets {
    /// The node of the finding. None if the finding is about the quorum or the cluster.
    Failing,
    Leader,
    /// With a new configuration, only the controllers that still have the migration flag.
    Controllers,
    /// The advice names nodes, but doesn't touch them yet.
    Nobody,
}

/// Changes to the properties file of a node.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct ConfigChange {
    /// `None` if the value can't be read from a node.
    pub set: BTreeMap<&'static str, Option<String>>,
    /// From the old name to the new name. The value stays.
    pub rename: BTreeMap<&'static str, &'static str>,
    pub remove: Vec<&'static str>,
    /// Whether `set` is a complete new file instead of changes to an existing one.
    #[serde(skip)]
    pub is_new_file: bool,
    /// A sentence about what no value can express, such as a third-party authorizer.
    #[serde(skip)]
    pub note: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Subjects {
    /// Includes the migration, which the quorum drives.
    Quorum,
    Cluster,
    /// Declared brokers. Without a declaration, all brokers that any broker lists.
    ExpectedBrokers,
    /// Brokers that are expected, given by address, or listed by another broker.
    KnownBrokers,
    /// Declared controllers. Without a declaration, all voters and all controllers given by address.
    ExpectedControllers,
    /// Controllers that are expected, given by address, or voters.
    Controllers,
    /// Voters that the live leader reports.
    Voters,
    /// While the voters are unknown, every known controller.
    PossibleVoters,
    /// Known controllers, then expected brokers.
    Nodes,
}

impl Subjects {
    #[must_use]
    pub fn resolve(self, view: &ClusterView<'_>) -> Vec<Subject> {
        let brokers = |ids: &mut dyn Iterator<Item = i32>| ids.map(Subject::Broker).collect();
        let controllers = |ids: &mut dyn Iterator<Item = i32>| ids.map(Subject::Controller).collect();
        match self {
            Self::Quorum => vec![Subject::Quorum],
            Self::Cluster => vec![Subject::Cluster],
            Self::ExpectedBrokers => brokers(&mut view.expected_brokers.iter().copied()),
            Self::KnownBrokers => brokers(&mut view.known_brokers.iter().copied()),
            Self::ExpectedControllers => controllers(&mut view.expected_controllers.iter().copied()),
            Self::Controllers => controllers(&mut view.known_controllers.iter().copied()),
            Self::PossibleVoters if view.voters.is_empty() => Self::Controllers.resolve(view),
            Self::Voters | Self::PossibleVoters => controllers(&mut view.voters.iter().copied()),
            Self::Nodes => [Self::Controllers, Self::ExpectedBrokers].map(|nodes| nodes.resolve(view)).concat(),
        }
    }

    /// Compares only the type of the node, not its id.
    #[must_use]
    pub fn includes(self, node: Subject) -> bool {
        match self {
            Self::Quorum => node == Subject::Quorum,
            Self::Cluster => node == Subject::Cluster,
            Self::ExpectedBrokers | Self::KnownBrokers => matches!(node, Subject::Broker(_)),
            Self::ExpectedControllers | Self::Controllers | Self::Voters | Self::PossibleVoters => {
                matches!(node, Subject::Controller(_))
            }
            Self::Nodes => matches!(node, Subject::Broker(_) | Subject::Controller(_)),
        }
    }

    #[must_use]
    pub fn noun(self) -> &'static str {
        match self {
            Self::Quorum => "controller quorum",
            Self::Cluster => "cluster",
            Self::ExpectedBrokers | Self::KnownBrokers => "brokers",
            Self::ExpectedControllers | Self::Controllers => "controllers",
            Self::Voters | Self::PossibleVoters => "voters",
            Self::Nodes => "nodes",
        }
    }

    #[must_use]
    pub fn words(self) -> &'static str {
        match self {
            Self::Quorum => "the controller quorum",
            Self::Cluster => "the cluster",
            Self::ExpectedBrokers => "expected brokers",
            Self::KnownBrokers => "known brokers",
            Self::ExpectedControllers => "expected controllers",
            Self::Controllers => "known controllers",
            Self::Voters | Self::PossibleVoters => "voters",
            Self::Nodes => "nodes",
        }
    }

    #[must_use]
    pub fn one(self) -> &'static str {
        match self {
            Self::Quorum => "the controller quorum",
            Self::Cluster => "the cluster",
            Self::ExpectedBrokers | Self::KnownBrokers => "a broker",
            Self::ExpectedControllers | Self::Controllers => "a controller",
            Self::Voters | Self::PossibleVoters => "a voter",
            Self::Nodes => "a node",
        }
    }

    #[must_use]
    pub fn is_singleton(self) -> bool {
        matches!(self, Self::Quorum | Self::Cluster)
    }

    #[must_use]
    pub fn is_about_controllers(self) -> bool {
        matches!(
            self,
            Self::Quorum | Self::Voters | Self::PossibleVoters | Self::Controllers | Self::ExpectedControllers
        )
    }

    /// The reason why there is nothing to check.
    #[must_use]
    pub fn no_subjects_message(self) -> &'static str {
        match self {
            Self::Quorum | Self::Cluster | Self::Voters | Self::PossibleVoters => {
                "no controller has reported the voters"
            }
            Self::ExpectedBrokers | Self::KnownBrokers | Self::Nodes => "no broker is known: add one with -b HOST:PORT",
            Self::ExpectedControllers | Self::Controllers => {
                "no controller is known: add a running one with -C HOST:PORT, or one that isn't running yet with -C \
                 ID@HOST:PORT"
            }
        }
    }
}

/// A signal and the test that it must pass, with one variant per signal type.
#[derive(Debug, Clone, Copy)]
pub enum Assertion {
    /// For guards: a danger exists if all of these hold for one subject.
    NotAll(&'static [Assertion]),
    /// For notices whose text depends on the cluster: the function finds nothing to remark.
    Nothing(fn(&ClusterView<'_>, Occasion<'_>) -> Vec<Remark>),
    Truth((Signal<bool>, Test<bool>)),
    Broker((Signal<BrokerMode>, Test<BrokerMode>)),
    State((Signal<ZkMigrationState>, Test<ZkMigrationState>)),
    QuorumRole((Signal<QuorumRole>, Test<QuorumRole>)),
    ClusterMatch((Signal<ClusterMatch>, Test<ClusterMatch>)),
    Controller((Signal<ReportedController>, Test<ReportedController>)),
    Count((Signal<u64>, Test<u64>)),
    Lag((Signal<Millis>, Test<Millis>)),
}

impl Assertion {
    /// The parts of the assertion, or the assertion itself.
    pub fn conditions(&self) -> &[Self] {
        if let Self::NotAll(conditions) = self { conditions } else { std::slice::from_ref(self) }
    }
}

impl fmt::Display for Assertion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotAll(conditions) => {
                let conditions: Vec<String> = conditions.iter().map(ToString::to_string).collect();
                write!(f, "not {}", conditions.join(" and "))
            }
            Self::Nothing(_) => f.write_str("nothing to remark"),
            Self::Truth((signal, Test::Is(true))) => f.write_str(signal.label),
            Self::Truth((signal, test)) => write!(f, "{} is {test}", signal.label),
            Self::Broker((signal, test)) => write!(f, "{} is {test}", signal.label),
            Self::State((signal, test)) => write!(f, "{} is {test}", signal.label),
            Self::QuorumRole((signal, test)) => write!(f, "{} is {test}", signal.label),
            Self::ClusterMatch((signal, test)) => write!(f, "{} is {test}", signal.label),
            Self::Controller((signal, test)) => write!(f, "{} is {test}", signal.label),
            Self::Count((signal, test)) => write!(f, "{} is {test}", signal.label),
            Self::Lag((signal, test)) => write!(f, "{} is {test}", signal.label),
        }
    }
}

/// The answer that a notice is added to.
#[derive(Debug, Clone, Copy, Default)]
pub struct Occasion<'a> {
    /// The nodes that the question is about. Empty for the whole cluster.
    pub nodes: &'a [Subject],
    /// Those of the stages that the answer is about.
    pub checks: &'a [&'static Check],
    /// The ids of the problems, which a warning doesn't repeat.
    pub problems: &'a [&'static str],
}

/// What a notice has found.
#[derive(Debug)]
pub struct Remark {
    pub node: Option<Subject>,
    pub clause: String,
}

impl Remark {
    pub(crate) fn new(node: Option<Subject>, clause: impl Into<String>) -> Self {
        Self { node, clause: clause.into() }
    }
}

pub(crate) fn remark(clause: impl Into<String>) -> Vec<Remark> {
    vec![Remark::new(None, clause)]
}

#[derive(Debug, Clone, Copy)]
pub struct AppliesWhen {
    pub words: &'static str,
    pub holds: fn(&ClusterView<'_>, Subject) -> SignalResult<bool>,
    /// If the condition is false, a check without subjects is skipped instead of unknown.
    pub allows_no_subjects: bool,
    /// Checks that are unknown, or fail, whenever this condition is unknown. Then one report is enough.
    pub reported_by: &'static [&'static str],
}

const EMPTY_REMEDY: Remedy = Remedy {
    id: "",
    advice: "",
    after_pause: None,
    on: Targets::Failing,
    deletes_data: false,
    one_at_a_time: false,
    irreversible: false,
    config: None,
    commands: None,
};

const EMPTY_REASON: Reason = Reason {
    because: "",
    source: "",
    documentation: None,
    manual_steps: &[],
    cheaper: None,
    remedy: EMPTY_REMEDY,
    never: None,
};

const EMPTY_TEXTS: Texts = Texts { passed: "", failed: "", unknown: "" };

pub(crate) const fn check(id: &'static str, of: Subjects, demand: Assertion) -> Check {
    Check {
        id,
        of,
        demand,
        required: true,
        when: None,
        claim: "",
        texts: EMPTY_TEXTS,
        severity: None,
        blocks: false,
        follows_outage: false,
        reason: EMPTY_REASON,
        causes: &[],
    }
}

/// A dangerous state in which waiting doesn't help. Blocks every stage.
pub(crate) const fn guard(
    id: &'static str,
    of: Subjects,
    conditions: &'static [Assertion],
    danger: &'static str,
) -> Check {
    check(id, of, Assertion::NotAll(conditions)).severity(Severity::Critical).blocks().texts(
        "no node is affected",
        danger,
        "can't complete the safety check for {node}",
    )
}

/// A check whose failure is only a warning. If a fixed text is enough, [`Check::warns`] makes any check a notice.
pub(crate) const fn notice(id: &'static str, find: fn(&ClusterView<'_>, Occasion<'_>) -> Vec<Remark>) -> Check {
    check(id, Subjects::Cluster, Assertion::Nothing(find)).severity(Severity::Notice)
}

impl Check {
    pub(crate) const fn warns(self, failed: &'static str) -> Self {
        self.severity(Severity::Notice).texts("", failed, "")
    }

    /// For a notice, which leads to no action.
    pub(crate) const fn advice(self, advice: &'static str) -> Self {
        self.remedy("", advice)
    }

    pub(crate) const fn documentation(self, documentation: Option<&'static str>) -> Self {
        Self { reason: Reason { documentation, ..self.reason }, ..self }
    }

    pub(crate) const fn optional(self) -> Self {
        Self { required: false, ..self }
    }

    pub(crate) const fn when(self, when: AppliesWhen) -> Self {
        Self { when: Some(when), ..self }
    }

    pub(crate) const fn predicate(self, claim: &'static str) -> Self {
        Self { claim, ..self }
    }

    pub(crate) const fn texts(self, passed: &'static str, failed: &'static str, unknown: &'static str) -> Self {
        Self { texts: Texts { passed, failed, unknown }, ..self }
    }

    pub(crate) const fn severity(self, severity: Severity) -> Self {
        Self { severity: Some(severity), ..self }
    }

    pub(crate) const fn blocks(self) -> Self {
        Self { blocks: true, ..self }
    }

    pub(crate) const fn follows_outage(self) -> Self {
        Self { follows_outage: true, ..self }
    }

    /// Whether a failure is a danger that a second probe must confirm.
    pub fn is_guard(&self) -> bool {
        matches!(self.demand, Assertion::NotAll(_))
    }

    pub(crate) const fn because(self, because: &'static str) -> Self {
        Self { reason: Reason { because, ..self.reason }, ..self }
    }

    pub(crate) const fn source(self, source: &'static str) -> Self {
        Self { reason: Reason { source, ..self.reason }, ..self }
    }

    pub(crate) const fn manual_steps(self, manual_steps: &'static [&'static ManualStep]) -> Self {
        Self { reason: Reason { manual_steps, ..self.reason }, ..self }
    }

    pub(crate) const fn causes(self, causes: &'static [Cause]) -> Self {
        Self { causes, ..self }
    }

    /// The methods below describe this remedy further.
    pub(crate) const fn remedy(self, id: &'static str, advice: &'static str) -> Self {
        self.cured_by(Remedy::new(id, advice))
    }

    pub(crate) const fn cured_by(self, remedy: Remedy) -> Self {
        Self { reason: Reason { remedy, ..self.reason }, ..self }
    }

    /// Applied instead of the remedy where the fact is proven.
    pub(crate) const fn or_cheaper(self, only_where: fn(&ClusterView<'_>) -> bool, remedy: Remedy) -> Self {
        let cheaper = Some(Alternative { only_where, remedy });
        Self { reason: Reason { cheaper, ..self.reason }, ..self }
    }

    pub(crate) const fn never(self, never: &'static str) -> Self {
        Self { reason: Reason { never: Some(never), ..self.reason }, ..self }
    }

    pub(crate) const fn one_at_a_time(self) -> Self {
        let remedy = self.reason.remedy.one_at_a_time();
        self.cured_by(remedy)
    }
}

/// Describe the remedy further.
impl Check {
    pub(crate) const fn on(self, on: Targets) -> Self {
        let remedy = Remedy { on, ..self.reason.remedy };
        self.cured_by(remedy)
    }

    pub(crate) const fn after_pause(self, advice: &'static str) -> Self {
        let remedy = Remedy { after_pause: Some(advice), ..self.reason.remedy };
        self.cured_by(remedy)
    }

    pub(crate) const fn config(self, config: fn(&ClusterView<'_>, Subject) -> ConfigChange) -> Self {
        let remedy = Remedy { config: Some(config), ..self.reason.remedy };
        self.cured_by(remedy)
    }

    pub(crate) const fn commands(self, commands: fn(&ClusterView<'_>, Subject) -> Vec<String>) -> Self {
        let remedy = Remedy { commands: Some(commands), ..self.reason.remedy };
        self.cured_by(remedy)
    }

    pub(crate) const fn irreversible(self) -> Self {
        let remedy = Remedy { irreversible: true, ..self.reason.remedy };
        self.cured_by(remedy)
    }
}

impl Remedy {
    pub(crate) const fn new(id: &'static str, advice: &'static str) -> Self {
        Self { id, advice, ..EMPTY_REMEDY }
    }

    pub(crate) const fn one_at_a_time(self) -> Self {
        Self { one_at_a_time: true, ..self }
    }

    pub(crate) const fn irreversible(self) -> Self {
        Self { irreversible: true, ..self }
    }

    pub(crate) const fn commands(self, commands: fn(&ClusterView<'_>, Subject) -> Vec<String>) -> Self {
        Self { commands: Some(commands), ..self }
    }
}
