//! Rules about the next `server.properties` of a node: what is wrong with it, and what couldn't be tried.

pub mod access;
mod admission;
pub mod checks;
pub mod cluster;
pub(crate) mod comparison;
mod consequences;
mod control;
pub(crate) mod damage;
pub mod delivery;
pub mod differences;
pub mod disks;
pub mod flaw;
mod gains;
pub mod host;
pub mod image_format;
pub mod images;
pub(crate) mod installed;
pub mod keystores;
pub mod listener_names;
pub mod logins;
pub(crate) mod lost_id;
pub(crate) mod missing_records;
pub mod mode;
mod new_controller;
pub mod other_nodes;
pub mod plug_ins;
mod records;
pub mod repairs;
pub mod restart_command;
mod same_effect;
pub(crate) mod super_users;
pub(crate) mod table;
pub mod validity;
pub mod values;
pub mod variables;

use std::fmt;

use crate::facts::evidence::Source;
use crate::facts::releases::{newest_level, running};
use crate::facts::retired::is_new_broker;
use crate::facts::statements::is_flaw_accepted;
use crate::kafka::releases::Minor;
use crate::kafka::server_properties::settings::{
    ADVERTISED_LISTENERS, BOOTSTRAP_SERVERS, BROKER_ID, BROKER_MECHANISM, CONTROL_PLANE_LISTENER, CONTROLLER_LISTENERS,
    CONTROLLER_MECHANISM, ID_GENERATION, INTER_BROKER_LISTENER, INTER_BROKER_SECURITY, LISTENERS, LOG_DIR, LOG_DIRS,
    MECHANISMS, METADATA_DIR, MIGRATION_FLAG, NODE_ID, OVERRIDE, PROTOCOL_MAP, RESERVED_ID_MAX, ROLES, Settings,
    VOTERS, items, without_listener,
};
use crate::kafka::server_properties::variables::Container;
use crate::probe::snapshot::trial::{Trait, Trial};
use crate::rules::prelude::*;
use crate::rules::server_file::flaw::{Cure, Flaw, Standard};

/// The file of one node, next to its cluster.
#[derive(Clone, Copy)]
pub(crate) struct NextFile<'v, 'a> {
    pub(crate) view: &'v ClusterView<'a>,
    pub(crate) node: Subject,
    pub(crate) trial: &'v Trial,
    pub(crate) settings: &'v Settings,
    /// Whether the running node can rebut a flaw.
    has_control: bool,
    /// The check that judges the file, whose acceptances alone count. `None` for advice, which decides no verdict.
    check: Option<&'static str>,
}

/// A rule, with the settings whose values it needs. Every rule needs [`MODE`].
type Rule = (FindFlaws, &'static [&'static [&'static str]]);

const MODE: &[&str] = &[ROLES, MIGRATION_FLAG];

const IDS: &[&str] = &[NODE_ID, BROKER_ID, ID_GENERATION, RESERVED_ID_MAX];

const QUORUM: &[&str] = &[VOTERS, BOOTSTRAP_SERVERS];

const NAMES: &[&str] = &[
    PROTOCOL_MAP,
    CONTROLLER_LISTENERS,
    CONTROL_PLANE_LISTENER,
    INTER_BROKER_LISTENER,
    INTER_BROKER_SECURITY,
];

const ADDRESSES: &[&str] = &[LISTENERS, ADVERTISED_LISTENERS];

const SASL: &[&str] = &[MECHANISMS, BROKER_MECHANISM, CONTROLLER_MECHANISM];

const DIRECTORIES: &[&str] = &[LOG_DIRS, LOG_DIR, METADATA_DIR];

pub(crate) type FindFlaws = fn(NextFile<'_, '_>) -> Vec<Flaw>;

impl<'v, 'a> NextFile<'v, 'a> {
    /// `None` unless the gate tries the file of this node.
    pub(crate) fn of(view: &'v ClusterView<'a>, node: Subject) -> Option<Self> {
        let trial = view
            .probe
            .trial
            .as_deref()
            .filter(|trial| Some(trial.id) == node.id() && view.proposal.file_of.is_some())?;
        Some(Self {
            view,
            node,
            trial,
            settings: &trial.settings,
            has_control: true,
            check: None,
        })
    }

    /// `None` unless the gate tries the file.
    pub(crate) fn of_question(view: &'v ClusterView<'a>) -> Option<Self> {
        Self::of(view, view.proposal.file_of?)
    }

    pub(crate) fn id(self) -> NodeId {
        self.trial.id
    }

    fn for_check(self, check: &'static str) -> Self {
        Self {
            check: Some(check),
            ..self
        }
    }

    /// The certain flaws, or else the doubts. Another host omits the doubts that only the host of the node can settle.
    fn flaws(self, find: FindFlaws) -> Vec<Flaw> {
        let (mut doubts, certain): (Vec<Flaw>, Vec<Flaw>) =
            self.unaccepted(find(self)).into_iter().partition(|flaw| flaw.is_doubt);
        doubts.retain(|doubt| doubt.is_for_any_host || !self.is_elsewhere());
        if certain.is_empty() { doubts } else { certain }
    }

    /// Runs the rules, and leaves out the flaws that the running node rebuts.
    fn apply(self, rules: &[Rule]) -> Vec<Flaw> {
        self.with_control(|file| file.apply_to_file(rules))
    }

    fn with_control(self, find: impl Fn(NextFile<'_, '_>) -> Vec<Flaw>) -> Vec<Flaw> {
        let mut flaws = self.unaccepted(find(self));
        if self.has_control {
            control::remove_rebutted(self, &mut flaws, find);
        }
        flaws
    }

    /// Runs the rules, except those that need a value which only the node can resolve. `validity` reports such a value.
    fn apply_to_file(self, rules: &[Rule]) -> Vec<Flaw> {
        let is_unresolved = |name: &&str| {
            self.settings
                .unresolved()
                .any(|line| without_listener(&line.name).unwrap_or(&line.name) == *name)
        };
        let applicable = rules
            .iter()
            .filter(|(_, needs)| !needs.iter().copied().flatten().chain(MODE).any(is_unresolved));
        self.unaccepted(applicable.flat_map(|(rule, _)| rule(self)).collect())
    }

    fn unaccepted(self, mut flaws: Vec<Flaw>) -> Vec<Flaw> {
        flaws.retain(|flaw| flaw.is_final || !is_flaw_accepted(self.view, self.check, flaw.listed().code));
        flaws
    }

    /// The objections that only the running node has removed, apart from doubts. Each text follows `Not checked:`.
    pub(crate) fn rebutted(self, find: FindFlaws) -> Vec<String> {
        let remaining = find(self);
        let all = find(Self {
            has_control: false,
            ..self
        });
        let is_rebutted = |flaw: &Flaw| {
            !flaw.is_doubt && flaw.rebutted_by == Some(Standard::Proof) && !remaining.iter().any(|it| it.is_same(flaw))
        };
        let describe = |flaw| format!("an objection, because {} already works with it ({flaw})", self.node);
        all.into_iter().filter(is_rebutted).map(describe).collect()
    }

    /// Whether kraft-check is known to run on another host than the node.
    pub(crate) fn is_elsewhere(self) -> bool {
        self.trial.host.is_none() && !self.trial.is_host_unknown
    }

    pub(crate) fn is_of_container(self) -> bool {
        self.trial.traits.contains(&Trait::Container)
    }

    pub(crate) fn container(self) -> Option<&'v Container> {
        self.trial.container.as_ref()
    }

    /// The name of the setting, or of its variable in the file of a container.
    fn name_in_file(self, name: &str) -> String {
        self.container()
            .and_then(|it| it.variable(name))
            .unwrap_or_else(|| name.to_owned())
    }

    pub(crate) fn is_new_controller(self) -> bool {
        let is_no_voter = self.view.live_leader().is_ok() && !self.view.voters.contains(&self.id());
        !self.trial.is_running && !self.settings.mode().is_broker() && (self.is_provisioning() || is_no_voter)
    }

    pub(crate) fn is_new_broker(self) -> bool {
        matches!(self.node, Subject::Broker(id) if is_new_broker(self.view, id))
    }

    /// Whether the question replaces a controller that is stopped. Its gate protects the last copies of records.
    pub(crate) fn is_replacement(self) -> bool {
        let was_member = self.view.voters.contains(&self.id())
            || self
                .view
                .log_shows(|log| log.controller(self.id()).is_some())
                .is_proven();
        !self.trial.is_running && self.view.proposal.stop.removes(self.id()) && was_member
    }

    fn is_provisioning(self) -> bool {
        self.view.proposal.is_provisioning()
    }

    /// The file with which the node has started.
    fn running_settings(self) -> Option<Settings> {
        Some(self.reported_settings()).filter(|settings| self.trial.is_running && !settings.lines.is_empty())
    }

    /// The same, but also for a stopped node whose host has that file.
    fn own_former_settings(self) -> Option<Settings> {
        let of_file = || self.trial.former.clone().filter(|_| self.trial.since_start.is_some());
        self.running_settings().or_else(of_file)
    }

    /// Kafka reports the name of a line with a password, but not its value.
    fn reported_settings(self) -> Settings {
        let in_file = self.trial.reported.result.iter().flatten().filter(|it| it.is_in_file);
        Settings::of_values(in_file.map(|it| (it.name.as_str(), it.in_file.as_deref())))
    }

    /// Whether the setting is added, changed or gone. Another broker stands in for a stopped node.
    fn is_new(self, name: &str) -> Truth {
        if let Some(since_start) = &self.trial.since_start {
            return since_start.changed.contains(name).into();
        }
        if self.is_new_controller() {
            return self.settings.has(name).into();
        }
        if !self.trial.reported.result.iter().flatten().any(|it| it.is_in_file) {
            return Truth::Unknown;
        }
        match (
            self.trial.reported(name).filter(|it| it.is_in_file),
            self.settings.line(name),
        ) {
            (Some(before), Some(line)) => {
                let values = before.in_file.as_deref().zip(line.value.as_deref());
                values.map_or(Truth::Unknown, |(before, after)| (items(before) != items(after)).into())
            }
            (before, line) => (before.is_some() || line.is_some()).into(),
        }
    }

    /// The release with which the node will start.
    fn release(self) -> Minor {
        let of_cluster =
            || newest_level(self.view).map(|level| crate::probe::snapshot::Release::of_level(level).minor());
        let own = || self.trial.is_running.then(|| running(self.view, self.node));
        self.view
            .proposal
            .upgrade_to
            .map(crate::kafka::TargetRelease::minor)
            .or_else(own)
            .or_else(of_cluster)
            .unwrap_or((3, 9))
    }

    /// A flaw at the line of this setting. In the message, `rest` follows the name of the setting.
    fn flaw(self, name: &str, rest: impl fmt::Display) -> Flaw {
        let line = self.settings.line(name).map(|line| line.number);
        let cure = (line == Some(OVERRIDE)).then_some(Cure::ChangeOverride);
        Flaw {
            line,
            value: self.settings.value(name).map(|value| items(value).join(",")),
            cure,
            ..Flaw::new(format!("{} {rest}", self.name_in_file(name)))
        }
    }

    /// What a person gives up with the disk of this node. `kind` and `items` are keys, which never change.
    fn loss_on_disk(self, kind: &str, items: &[String]) -> Listed {
        Listed::new([format!("{kind} {}", self.id())].iter().chain(items), items)
    }

    /// A flaw whose repair is this value. In the message, `reason` follows the value.
    fn must_be(self, name: &str, value: impl fmt::Display, reason: &str) -> Flaw {
        self.flaw(name, format!("must be {value}{reason}"))
            .set(name, Some(value.to_string()))
    }

    fn must_go(self, name: &'static str, reason: &str) -> Flaw {
        Flaw {
            remove: vec![name],
            ..self.flaw(name, format!("must be removed{reason}"))
        }
    }
}

/// The flaws that the advice repairs.
pub(crate) fn flaws(view: &ClusterView<'_>, node: Subject, find: FindFlaws) -> Vec<Flaw> {
    NextFile::of(view, node).map_or_else(Vec::new, |file| file.flaws(find))
}

/// What a person must accept to get past the flaws of this check. Empty if that is impossible.
fn codes(view: &ClusterView<'_>, node: Subject, check: &'static str, find: FindFlaws) -> Vec<(Listed, String)> {
    let flaws = NextFile::of(view, node).map_or_else(Vec::new, |file| file.for_check(check).flaws(find));
    if flaws.iter().any(|flaw| flaw.is_final) {
        return Vec::new();
    }
    flaws.iter().map(|flaw| (flaw.listed(), flaw.to_string())).collect()
}

/// Counts the flaws, with the first one as the example. The advice lists the others. A doubt makes the count unknown.
pub(crate) fn count_flaws(
    view: &ClusterView<'_>,
    node: Subject,
    check: &'static str,
    find: FindFlaws,
) -> SignalResult<u64> {
    let Some(file) = NextFile::of(view, node) else {
        return unknown(ErrorKind::NotAsked, "--server-properties isn't set", None);
    };
    let source = Source::Derived("--server-properties");
    let evidence = Evidence {
        source,
        endpoint: None,
        at: view.probe.ended,
        latency_us: 0,
    };
    let flaws = file.for_check(check).flaws(find);
    if let Some(doubt) = flaws.first().filter(|flaw| flaw.is_doubt) {
        return unknown(ErrorKind::NotTried, doubt.to_string(), evidence);
    }
    Ok(Measurement::count(&flaws, evidence).with_examples(flaws.first().map(ToString::to_string)))
}
