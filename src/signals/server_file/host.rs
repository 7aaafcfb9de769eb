//! What the host of the node shows: its log directories, its listeners and its connections.

use crate::facts::cluster::cluster_ids;
use crate::facts::subject::Subject;
use crate::kafka::server_properties::Meta;
use crate::kafka::server_properties::logins::Obstacle;
use crate::kafka::server_properties::settings::{
    BROKER_MECHANISM, CONTROLLER_MECHANISM, Mode, ZOOKEEPER, ZOOKEEPER_ACLS,
};
use crate::probe::contact::Contact;
use crate::probe::snapshot::trial::{Attempt, Directory, DirectoryContent, Host, Outcome, Peer};
use crate::probe::snapshot::{Error, ErrorKind};
use crate::signals::server_file::{Flaw, NextFile};

/// What became of a connection.
enum Result {
    Works,
    /// Waiting can change it.
    Unreached(Flaw),
    Refused(Flaw),
    NotTried(String),
}

fn host<'a>(file: NextFile<'_, 'a>) -> impl Iterator<Item = &'a Host> {
    file.trial.host.iter()
}

fn meta(directory: &Directory) -> Option<&Meta> {
    if let DirectoryContent::Meta(meta) = &directory.content { Some(meta) } else { None }
}

pub(crate) fn disk_flaws(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let Some(host) = &file.trial.host else { return Vec::new() };
    let name = file.settings.directories_name();
    let describe = |directory: &Directory| {
        let problem = problem(file, host, directory)?;
        Some(file.flaw(name, format!("names {}, {problem}", directory.path)))
    };
    let flaws: Vec<Flaw> = host.directories.iter().filter_map(describe).collect();
    let may_have_data =
        |it: &&Directory| !matches!(it.content, DirectoryContent::Missing | DirectoryContent::WithoutMeta);
    let former: Vec<&str> =
        host.former_directories.iter().filter(|it| meta(it).is_some()).map(|it| &*it.path).collect();
    if host.directories.iter().filter(may_have_data).count() < former.len() {
        return vec![file.must_be(name, former.join(","), ", where the node has its data")];
    }
    flaws
}

fn problem(file: NextFile<'_, '_>, host: &Host, directory: &Directory) -> Option<String> {
    let mode = file.settings.mode();
    match &directory.content {
        DirectoryContent::Meta(meta) => problem_of_meta(file, meta),
        DirectoryContent::Obstacle(Obstacle::Fault(reason)) => {
            Some(format!("whose meta.properties is damaged: {reason}"))
        }
        DirectoryContent::Obstacle(Obstacle::NotTried(_)) => None,
        _ if !mode.is_broker() && !file.trial.is_running => Some("which isn't formatted".to_owned()),
        // A ZooKeeper broker writes `meta.properties` into an additional directory when it starts.
        _ if !mode.is_kraft() && host.directories.iter().any(|other| meta(other).is_some()) => None,
        _ => Some("which has no meta.properties, so it isn't the data of this node".to_owned()),
    }
}

fn problem_of_meta(file: NextFile<'_, '_>, meta: &Meta) -> Option<String> {
    let clusters = cluster_ids(file.view);
    if let Some(id) = meta.cluster_id.as_deref().filter(|id| !clusters.is_empty() && !clusters.contains_key(id)) {
        return Some(format!("which belongs to the cluster {id}"));
    }
    if let Some(id) = meta.node_id.filter(|id| *id != file.id()) {
        return Some(format!("which belongs to node {id}"));
    }
    is_refused_without_flag(file, meta).then(|| "which was formatted for KRaft".to_owned())
}

fn is_refused_without_flag(file: NextFile<'_, '_>, meta: &Meta) -> bool {
    meta.version > 0 && file.settings.mode() == Mode::Zookeeper
}

/// Whether the broker only starts after a change of `meta.properties`.
pub(crate) fn needs_old_format(file: NextFile<'_, '_>) -> bool {
    host(file).flat_map(|host| &host.directories).filter_map(meta).any(|meta| is_refused_without_flag(file, meta))
}

/// The directories that would stop the last restart of a rollback.
pub(crate) fn formatted_directories<'a>(file: NextFile<'_, 'a>) -> Vec<&'a str> {
    let can_return = matches!(file.settings.mode(), Mode::Migration | Mode::KraftBroker)
        && !file.view.phase().is_without_zookeeper();
    let directories = host(file).flat_map(|host| &host.directories).filter(|_| can_return);
    directories.filter(|it| meta(it).is_some_and(|meta| meta.version > 0)).map(|it| it.path.as_str()).collect()
}

pub(crate) fn listener_flaws(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let mut flaws = Vec::new();
    for listener in host(file).flat_map(|host| &host.listeners) {
        if let Some(Obstacle::Fault(reason)) = &listener.obstacle {
            flaws.push(Flaw::new(format!("listener {}: {reason}", listener.name)));
        }
        if listener.expiry.is_some_and(|expiry| expiry.within(0, file.view.probe.ended).is_some()) {
            let name = file.settings.name_for(&listener.name, "ssl.keystore.location");
            flaws.push(file.flaw(&name, format!("has an expired certificate for the listener {}", listener.name)));
        }
    }
    flaws
}

pub(crate) fn unreached(file: NextFile<'_, '_>) -> Vec<Flaw> {
    results(file).filter_map(|result| if let Result::Unreached(flaw) = result { Some(flaw) } else { None }).collect()
}

pub(crate) fn refused(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let all = results(file).filter_map(|result| if let Result::Refused(flaw) = result { Some(flaw) } else { None });
    let mut flaws: Vec<Flaw> = all.collect();
    flaws.dedup_by(|one, other| one.clause == other.clause);
    flaws
}

/// Whether a node has accepted the login, but denied `ClusterAction`.
pub(crate) fn lacks_permission(file: NextFile<'_, '_>) -> bool {
    let mut attempts = host(file).flat_map(|host| &host.attempts).filter(|it| it.peer != Peer::Zookeeper);
    attempts.any(|it| matches!(&it.outcome, Outcome::Failed(error) if error.kind == ErrorKind::Denied))
}

fn results(file: NextFile<'_, '_>) -> impl Iterator<Item = Result> {
    let is_needed = move |it: &&Attempt| it.peer != Peer::Zookeeper || file.release() < (4, 0);
    host(file).flat_map(|host| &host.attempts).filter(is_needed).map(move |attempt| result(file, attempt))
}

fn result(file: NextFile<'_, '_>, attempt: &Attempt) -> Result {
    let (peers, one) = match attempt.peer {
        Peer::Broker(id) => ("the brokers", Subject::Broker(id).to_string()),
        Peer::Controller(Some(id)) => ("the controllers", Subject::Controller(id).to_string()),
        Peer::Controller(None) => ("the controllers", "a controller".to_owned()),
        Peer::Zookeeper => ("ZooKeeper", "ZooKeeper".to_owned()),
    };
    let peer = format!("{one} at {}", attempt.endpoint);
    let Error { kind, message } = match &attempt.outcome {
        Outcome::Works => return Result::Works,
        Outcome::Obstacle(Obstacle::Fault(reason)) => return Result::Refused(Flaw::new(reason.clone())),
        Outcome::Obstacle(Obstacle::NotTried(reason)) => {
            return Result::NotTried(format!("the login at {peers}: {reason}"));
        }
        Outcome::Failed(error) => error,
    };
    let line = match attempt.peer {
        Peer::Controller(_) => file.settings.line(file.settings.quorum_name()),
        Peer::Zookeeper => file.settings.line(ZOOKEEPER),
        Peer::Broker(_) => None,
    };
    let flaw = Flaw::new(format!("{peer}: {message}"));
    let at_line = Flaw { line: line.map(|line| line.number), ..flaw.clone() };
    match kind {
        _ if Contact::after(*kind).is_network_failure() && !must_respond(file, attempt) => {
            Result::NotTried(format!("{peer}, which doesn't respond"))
        }
        _ if Contact::after(*kind).is_network_failure() => Result::Unreached(at_line),
        ErrorKind::KdcUnreachable | ErrorKind::NoToken => Result::Unreached(flaw),
        ErrorKind::WrongTarget => Result::Refused(at_line),
        ErrorKind::SaslMechanism => {
            let name = if matches!(attempt.peer, Peer::Broker(_)) { BROKER_MECHANISM } else { CONTROLLER_MECHANISM };
            Result::Refused(file.flaw(name, format!("must be a mechanism of {peers}: {message}")).set(name, None))
        }
        ErrorKind::Denied if attempt.peer == Peer::Zookeeper => Result::NotTried(ZOOKEEPER_LOGIN.to_owned()),
        ErrorKind::NotShown | ErrorKind::NotListed | ErrorKind::ErrorCode | ErrorKind::TlsUnsupportedKey => {
            Result::NotTried(format!("the permission at {peers}: {message}"))
        }
        _ => Result::Refused(flaw),
    }
}

const ZOOKEEPER_LOGIN: &str = "the login at ZooKeeper, which is in a JAAS file of the JVM";

/// A node that is down says nothing about the file. Of a list without ids, one address is enough.
fn must_respond(file: NextFile<'_, '_>, attempt: &Attempt) -> bool {
    let is_alternative = |it: &Attempt| {
        it.peer == attempt.peer
            && !matches!(&it.outcome, Outcome::Failed(error) if Contact::after(error.kind).is_network_failure())
    };
    let has_alternative = host(file).flat_map(|host| &host.attempts).any(is_alternative);
    match attempt.peer {
        Peer::Broker(_) => true,
        Peer::Controller(Some(id)) => {
            file.view.controller(id).is_ok() || file.view.live_leader().is_ok_and(|leader| leader.id() == id)
        }
        Peer::Controller(None) => !has_alternative && file.view.live_leader().is_ok(),
        Peer::Zookeeper => !has_alternative,
    }
}

/// Each text follows `Not tried:`.
pub(crate) fn not_tried(file: NextFile<'_, '_>) -> Vec<String> {
    let Some(host) = &file.trial.host else {
        return vec![format!("the disks, keystores and connections of {}, because this isn't its host", file.node)];
    };
    let mut parts = Vec::new();
    for Directory { path, content } in &host.directories {
        if let DirectoryContent::Obstacle(Obstacle::NotTried(reason)) = content {
            parts.push(format!("the directory {path}, because {reason}"));
        }
    }
    for listener in &host.listeners {
        if let Some(Obstacle::NotTried(reason)) = &listener.obstacle {
            parts.push(format!("the listener {}: {reason}", listener.name));
        }
    }
    parts.extend(results(file).filter_map(|result| if let Result::NotTried(it) = result { Some(it) } else { None }));
    if file.settings.mode().uses_zookeeper() && file.settings.is_true(ZOOKEEPER_ACLS) {
        parts.push(ZOOKEEPER_LOGIN.to_owned());
    }
    parts.dedup();
    parts
}
