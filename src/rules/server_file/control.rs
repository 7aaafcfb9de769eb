//! The running node is the control: a rule only predicts what a JVM will do, but the node shows it.
//!
//! A rule that objects to the next file is also applied to what the node uses now. If it raises the same objection
//! there, the objection is rebutted, and closes no gate.
//!
//! The control is a second [`Trial`]. It has the lines with which the node has started, and those results from its host
//! that concern an unchanged part: a listener or a connection whose lines and files are the same as at the start.
//!
//! Kafka hides some values, and a stopped node reports none. So it can be unknown whether a part has changed, and each
//! flaw names its [`Standard`] for that case. What can change without a trace, such as a password at a peer or the
//! date, has no standard, and is never rebutted.

use std::collections::BTreeSet;

use crate::facts::cluster::CLUSTER_MATCH;
use crate::facts::identity::node_error;
use crate::facts::migration_state::is_migrated;
use crate::facts::mode::running_mode;
use crate::facts::standing::is_fenced;
use crate::facts::values::ClusterMatch;
use crate::kafka::server_properties::Obstacle;
use crate::kafka::server_properties::image_choice::Basis;
use crate::kafka::server_properties::settings::{
    ADVERTISED_LISTENERS, ALLOW_EVERYONE, AUTHORIZER, CONTROLLER_MECHANISM, INTER_BROKER_LISTENER, Line,
    MIGRATION_FLAG, OVERRIDE, ROLES, SUPER_USERS, Settings, of_listener,
};
use crate::probe::snapshot::trial::{
    Directory, DirectoryContent, DiskUsage, Host, JAAS_FILE, PROVIDER_FILES, Peer, Trait, Trial, ZOOKEEPER_STORES,
};
use crate::rules::prelude::*;
use crate::rules::quorum::lag::is_caught_up;
use crate::rules::server_file::NextFile;
use crate::rules::server_file::flaw::{Flaw, Standard};
use crate::rules::topics::reported::{brokers_without_replicas, leads_alone};

/// Removes the flaws that `rule` also finds in the control.
pub(super) fn remove_rebutted(
    file: NextFile<'_, '_>,
    flaws: &mut Vec<Flaw>,
    rule: impl Fn(NextFile<'_, '_>) -> Vec<Flaw>,
) {
    for standard in [Standard::Proof, Standard::Presumption, Standard::AnyNode] {
        let is_concerned = |flaw: &Flaw| flaw.rebutted_by == Some(standard);
        if !flaws.iter().any(is_concerned) {
            continue;
        }
        let Some(control) = Control::of(file, standard) else {
            continue;
        };
        let trial = control.trial();
        let known = rule(NextFile {
            trial: &trial,
            settings: &trial.settings,
            has_control: false,
            ..file
        });
        flaws.retain(|flaw| !is_concerned(flaw) || !known.iter().any(|other| other.is_same(flaw)));
    }
}

/// The lines that the node is presumed to work with. `None` for a new controller.
pub(super) fn present_settings(file: NextFile<'_, '_>) -> Option<Settings> {
    Control::of(file, Standard::Presumption).map(|control| control.settings)
}

struct Control<'v, 'a> {
    file: NextFile<'v, 'a>,
    standard: Standard,
    settings: Settings,
}

impl<'v, 'a> Control<'v, 'a> {
    /// `None` if the node proves nothing by this standard.
    fn of(file: NextFile<'v, 'a>, standard: Standard) -> Option<Self> {
        let counts = match standard {
            Standard::Proof => is_proof(file),
            Standard::Presumption => !file.is_new_controller(),
            Standard::AnyNode => true,
        };
        counts.then(|| Self {
            file,
            standard,
            settings: in_mode(former_lines(file, standard), present_mode(file)),
        })
    }

    fn trial(&self) -> Trial {
        let trial = self.file.trial;
        let mut unresolved = trial.unresolved.clone();
        unresolved.retain(|name, _| self.keeps(self.has_same_parts(PROVIDER_FILES, |it| it == name)));
        // Kafka hides the rights, and a presumption would let every edit in place pass.
        let is_about_rights = |name: &str| [SUPER_USERS, ALLOW_EVERYONE, AUTHORIZER].contains(&name);
        let has_same_rights = trial.is_running && self.has_same_lines(is_about_rights).is_proven();
        let mut traits = trial.traits.clone();
        traits.retain(|it| *it != Trait::SuperUserWithoutType || has_same_rights);
        Trial {
            id: trial.id,
            settings: self.settings.clone(),
            container: trial
                .container
                .clone()
                .filter(|it| it.basis != Basis::CommentAgainstNode),
            reported: trial.reported.clone(),
            is_running: trial.is_running,
            in_jaas_file: self.in_jaas_file(),
            host: trial.host.as_ref().map(|host| self.host(host)),
            unprivileged_user: trial.unprivileged_user.clone().filter(|_| has_same_rights),
            jaas_error: trial
                .jaas_error
                .clone()
                .filter(|_| self.has_same_files(JAAS_FILE).is_proven()),
            unresolved,
            traits,
            ..Trial::default()
        }
    }

    /// A JAAS file that has been replaced may have had every login at the start.
    fn in_jaas_file(&self) -> BTreeSet<String> {
        let trial = self.file.trial;
        if !trial.traits.contains(&Trait::JaasFileOfNode) || self.has_same_files(JAAS_FILE).is_proven() {
            return trial.in_jaas_file.clone();
        }
        let logins = self.settings.logins_without_line(self.settings.mode());
        logins.into_iter().map(|login| login.listener).collect()
    }

    fn host(&self, host: &Host) -> Host {
        let mut listeners = host.listeners.clone();
        listeners.retain(|listener| self.keeps(self.has_same_listener(&listener.name)));
        let mut attempts = host.attempts.clone();
        attempts.retain(|attempt| self.keeps(self.has_same_connection(attempt.peer)));
        let is_same_host = listeners.len() == host.listeners.len()
            && attempts.len() == host.attempts.len()
            && host.files_changed.values().all(|has_changed| !has_changed);
        let is_in_use = |it: &&Directory| host.former_directories.iter().any(|former| former.path == it.path);
        let is_unread = |it: &&Directory| matches!(it.content, DirectoryContent::Obstacle(Obstacle::NotTried(_)));
        let unread = host.directories.iter().filter(is_in_use).filter(is_unread);
        Host {
            directories: unread
                .map(|directory| Directory {
                    usage: DiskUsage::default(),
                    ..directory.clone()
                })
                .collect(),
            unreadable: if is_same_host {
                host.unreadable.clone()
            } else {
                Vec::new()
            },
            user: host.user.clone(),
            listeners,
            attempts,
            ..Host::default()
        }
    }

    fn keeps(&self, is_same: Truth) -> bool {
        self.standard.accepts(is_same)
    }

    fn has_same_listener(&self, name: &str) -> Truth {
        let (before, after) = (&self.settings, self.file.settings);
        if !self.file.trial.is_running {
            return Truth::Unknown;
        }
        let find = |settings: &Settings| settings.listeners().into_iter().find(|it| it.name == name);
        if find(before).is_none() {
            return Truth::False;
        }
        // The address decides about the port, and about the name that the certificate needs.
        let is_about_address =
            |it: &str| it == ADVERTISED_LISTENERS || after.mode().is_controller() && it == after.quorum_name();
        let has_same_address = find(before) == find(after) && self.has_same_lines(is_about_address).is_proven();
        self.has_same_login(name).and(|| Truth::proven_if(has_same_address))
    }

    fn has_same_connection(&self, peer: Peer) -> Truth {
        let mode = self.settings.mode();
        if !self.file.trial.is_running {
            return Truth::Unknown;
        }
        // A controller only connects to the brokers and to ZooKeeper at times.
        let is_in_use = match peer {
            Peer::Controller(_) => mode.uses_quorum().into(),
            Peer::Broker(_) => Truth::proven_if(mode.is_broker()),
            Peer::Zookeeper => Truth::proven_if(!mode.is_kraft()),
        };
        is_in_use.and(|| match peer.listener(self.file.settings) {
            Some(listener) => self.has_same_login(&listener),
            None => self.has_same_parts(ZOOKEEPER_STORES, |name| name.starts_with("zookeeper.ssl.")),
        })
    }

    /// Whether the protocol, the stores and the logins of this listener are the same.
    fn has_same_login(&self, listener: &str) -> Truth {
        let after = self.file.settings;
        let prefix = of_listener(listener, "");
        let is_of_controllers = after.controller_listeners().iter().any(|it| it == listener);
        let is_relevant = |name: &str| match name {
            CONTROLLER_MECHANISM => is_of_controllers,
            INTER_BROKER_LISTENER => {
                listener == after.inter_broker_listener() && self.settings.inter_broker_listener() != listener
            }
            _ => [&prefix, "ssl.", "sasl."].iter().any(|start| name.starts_with(start)),
        };
        let has_same_protocol = self.settings.protocol(listener) == after.protocol(listener);
        Truth::from(has_same_protocol).and(|| self.has_same_parts(listener, is_relevant))
    }

    fn has_same_parts(&self, files: &str, is_relevant: impl Fn(&str) -> bool) -> Truth {
        self.has_same_lines(is_relevant).and(|| self.has_same_files(files))
    }

    fn has_same_lines(&self, is_relevant: impl Fn(&str) -> bool) -> Truth {
        let lines = self.file.settings.lines.iter().chain(self.settings.lines.iter());
        let relevant = lines.filter(|line| is_relevant(&line.name));
        Truth::all(relevant.map(|line| !self.file.is_new(&line.name)))
    }

    fn has_same_files(&self, files: &str) -> Truth {
        let host = self.file.trial.host.as_ref();
        !Truth::from(host.and_then(|host| host.files_changed.get(files).copied()))
    }
}

/// Whether the node works, keeps its release, and shows the file with which it has started.
fn is_proof(file: NextFile<'_, '_>) -> bool {
    let is_same_file = file.trial.since_start.as_ref().is_some_and(|it| it.changed.is_empty());
    let shows_file = file.running_settings().is_some() || file.trial.is_running && is_same_file;
    shows_file && file.view.proposal.upgrade_to.is_none() && works(file)
}

/// A node can also run with a flaw that keeps it from its peers.
fn works(file: NextFile<'_, '_>) -> bool {
    let view = file.view;
    let has_error = view.node(file.node).is_ok_and(|node| node_error(node).is_some());
    // No response shows which node causes this, so the file of each must show it.
    let are_nodes_split = CLUSTER_MATCH.is(ClusterMatch::Other).truth(view, Subject::Quorum);
    if has_error || are_nodes_split.is_proven() {
        return false;
    }
    let Subject::Broker(id) = file.node else {
        return is_caught_up(view, file.id()).is_proven();
    };
    let is_registered = view
        .log_shows(|log| log.broker(id).is_some())
        .and(|| !is_fenced(view, id));
    let has_joined = !present_mode(file).uses_quorum() || is_registered.may_be();
    has_joined && !leads_alone(view, id) && brokers_without_replicas(view).all(|other| other != id)
}

/// The lines that the node reports. Where Kafka hides a value, the line of the next file counts if it is the same.
/// Another broker stands in for a stopped node.
fn former_lines(file: NextFile<'_, '_>, standard: Standard) -> Vec<Line> {
    let reported = file.reported_settings();
    let is_hidden = |name: &str| reported.line(name).is_none_or(|line| line.value.is_none());
    let is_kept = |name: &str| file.settings.has(name) && is_hidden(name) && standard.accepts(!file.is_new(name));
    let others = reported.lines.iter().filter(|line| !is_kept(&line.name));
    let kept = file.settings.lines.iter().filter(|line| is_kept(&line.name));
    kept.chain(others).cloned().collect()
}

/// Before the metadata migration, a controller runs without its logins at the brokers and at ZooKeeper.
fn present_mode(file: NextFile<'_, '_>) -> Mode {
    let awaits_migration = || file.view.live_leader().is_ok() && !is_migrated(file.view).is_proven();
    match running_mode(file.view, file.node).unwrap_or_else(|| file.settings.mode()) {
        Mode::MigratingController if file.is_provisioning() || awaits_migration() => Mode::Controller,
        mode => mode,
    }
}

fn in_mode(mut lines: Vec<Line>, mode: Mode) -> Settings {
    let settings = Settings {
        lines: lines.iter().cloned().collect(),
    };
    if settings.mode() == mode {
        return settings;
    }
    lines.retain(|line| ![ROLES, MIGRATION_FLAG].contains(&line.name.as_str()));
    for (name, value) in [
        (ROLES, mode.roles()),
        (MIGRATION_FLAG, mode.has_flag().then_some("true")),
    ] {
        lines.extend(value.map(|value| Line {
            number: OVERRIDE,
            name: name.to_owned(),
            value: Some(value.to_owned()),
            is_padded: false,
        }));
    }
    Settings {
        lines: lines.into_iter().collect(),
    }
}
