//! Judges what was tried on the host of the node: reading its files, opening its listeners, and connecting to its
//! peers.

use std::mem::discriminant;

use crate::kafka::security::mapping_rules::MAPPING_RULES;
use crate::kafka::security::user::{Identity, Name, User};
use crate::kafka::server_properties::Obstacle;
use crate::kafka::server_properties::settings::{
    AUTHORIZER, BROKER_MECHANISM, CONTROLLER_MECHANISM, KEYSTORE, TRUSTSTORE, VOTERS, ZOOKEEPER, ZOOKEEPER_ACLS,
};
use crate::probe::contact::Contact;
use crate::probe::snapshot::trial::{
    Attempt, Directory, DirectoryContent, FilePurpose, Outcome, OwnListener, Peer, Trait,
};
use crate::rules::prelude::*;
use crate::rules::security::rights::{Holder, allow_cluster_action};
use crate::rules::server_file::flaw::{Cure, Flaw};
use crate::rules::server_file::other_nodes::of_other_nodes;
use crate::rules::server_file::{NAMES, NextFile, SASL};

/// What became of a connection.
enum Result {
    Works,
    /// The peer wasn't reached, which waiting can change.
    Unreached(Flaw),
    Refused(Flaw),
    /// The connection, or a part of it, wasn't tried. The text follows `Not checked:`.
    NotTried(String),
}

pub(crate) fn listener_flaws(file: NextFile<'_, '_>) -> Vec<Flaw> {
    file.apply(&[(unreadable_files, &[]), (listeners, &[NAMES, SASL])])
}

/// Only the process proves which file the node reads, so the file of a stopped node is a doubt.
pub(crate) fn unreadable_properties(file: NextFile<'_, '_>) -> Vec<Flaw> {
    match closed_properties(file) {
        Some((flaw, FilePurpose::Installed)) => vec![flaw],
        Some((flaw, FilePurpose::Unknown)) => vec![flaw.doubt()],
        Some((_, FilePurpose::Draft)) | None => Vec::new(),
    }
}

/// Names a draft that the node couldn't read with its present owner and mode. The text follows `Not checked:`.
pub(crate) fn unreadable_draft(file: NextFile<'_, '_>) -> Option<String> {
    let (flaw, _) = closed_properties(file).filter(|(_, purpose)| *purpose == FilePurpose::Draft)?;
    Some(format!(
        "the owner and mode of the file once it is installed (now, {flaw})"
    ))
}

fn closed_properties(file: NextFile<'_, '_>) -> Option<(Flaw, FilePurpose)> {
    let host = file.trial.host.as_ref()?;
    let unreadable = host.unreadable_file.as_ref()?;
    Some((cant_read(host.user.as_ref()?, &unreadable.obstacle), unreadable.purpose))
}

fn cant_read(user: &str, path: &str) -> Flaw {
    Flaw::new(format!("the user {user} can't read {path}")).cure(Cure::AllowReading {
        user: user.to_owned(),
        path: path.to_owned(),
    })
}

fn unreadable_files(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let Some(host) = &file.trial.host else {
        return Vec::new();
    };
    let user = host.user.as_ref().or(host.likely_user.as_ref());
    let flaw = |path: &String| Some(cant_read(user?, path));
    host.unreadable.iter().filter_map(flaw).collect()
}

/// `node-has-logins` decides about a JAAS file that wasn't read.
fn needs_jaas_file(file: NextFile<'_, '_>, listener: &str) -> bool {
    let logins = file.settings.logins_without_line(file.settings.mode());
    logins.iter().any(|login| login.listener == listener) && !file.trial.in_jaas_file.contains(listener)
}

fn listeners(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let mut flaws = Vec::new();
    for listener in file.trial.host.iter().flat_map(|host| &host.listeners) {
        let flaw = |reason: &str| Flaw::new(format!("listener {}: {reason}", listener.name));
        match &listener.obstacle {
            Some(Obstacle::Fault(reason)) => flaws.push(flaw(reason)),
            Some(Obstacle::NotTried(reason)) if !needs_jaas_file(file, &listener.name) => {
                flaws.push(flaw(reason).doubt());
            }
            _ => {}
        }
        let principal_error = listener.principal_error.as_ref();
        flaws.extend(principal_error.and_then(|error| match error.kind {
            ErrorKind::TicketRejected | ErrorKind::NoTicket => Some(flaw(&error.message).cure(Cure::UseOwnPrincipal)),
            _ => None,
        }));
        if listener
            .expiry
            .is_some_and(|expiry| expiry.within(0, file.view.probe.ended).is_some())
        {
            let name = file.settings.name_for(&listener.name, "ssl.keystore.location");
            flaws.push(
                file.flaw(
                    &name,
                    format!("has an expired certificate for the listener {}", listener.name),
                )
                .despite_running_node(),
            );
        } else {
            flaws.extend(rejected_certificate(file, listener));
        }
    }
    flaws
}

/// The file of this node stands for those of its peers. That is only a doubt if the node has no peer of its kind, and
/// for the issuer of a controller: Kafka only requires of a broker that it trusts itself (`SslFactory.java`).
fn rejected_certificate(file: NextFile<'_, '_>, listener: &OwnListener) -> Option<Flaw> {
    let error = listener.certificate_error.as_ref()?;
    let is_of_controller = file.settings.controller_listeners().contains(&listener.name);
    let is_certain = match error.kind {
        ErrorKind::NotTried => return None,
        ErrorKind::TlsUnknownIssuer => !is_of_controller,
        ErrorKind::TlsWrongHostname if is_of_controller => file.settings.list(file.settings.quorum_name()).len() > 1,
        ErrorKind::TlsWrongHostname => file.view.known_brokers.iter().any(|id| *id != file.id()),
        _ => true,
    };
    let clause = format!(
        "has a certificate that other nodes reject on the listener {}: {}",
        listener.name, error.message
    );
    let flaw = file.flaw(&file.settings.name_for(&listener.name, KEYSTORE), clause);
    let flaw = flaw.cure(Cure::ReplaceCertificate);
    Some(match error.kind {
        ErrorKind::TlsExpired => flaw.despite_running_node(),
        _ if is_certain => flaw,
        _ => flaw.doubt().unless_proven(),
    })
}

pub(crate) fn unreached(file: NextFile<'_, '_>) -> Vec<Flaw> {
    results(file)
        .filter_map(|result| {
            if let Result::Unreached(flaw) = result {
                Some(flaw)
            } else {
                None
            }
        })
        .collect()
}

pub(crate) fn refused(file: NextFile<'_, '_>) -> Vec<Flaw> {
    file.apply(&[(refusals, &[NAMES, SASL])])
}

fn refusals(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let all = results(file).filter_map(|result| {
        if let Result::Refused(flaw) = result {
            Some(flaw)
        } else {
            None
        }
    });
    let mut flaws: Vec<Flaw> = all.collect();
    flaws.dedup_by(|one, other| one.clause == other.clause);
    flaws
}

/// The repair for each kind of peer that has accepted the login, but denied `ClusterAction`.
pub(crate) fn missing_rights(file: NextFile<'_, '_>) -> Vec<Caution> {
    let holder = if file.settings.mode().is_controller() {
        Holder::Controller
    } else {
        Holder::Broker
    };
    let repair = |attempt: &Attempt| {
        let place = match attempt.peer {
            Peer::Broker(_) => NodeKind::Broker,
            Peer::Controller(_) => NodeKind::Controller,
            Peer::Zookeeper => return None,
        };
        lacks_right(file, attempt).then(|| allow_cluster_action(file.view, &user_of(attempt), holder, place))
    };
    let attempts = file.trial.host.iter().flat_map(|host| &host.attempts);
    let mut cautions: Vec<Caution> = attempts.filter_map(repair).collect();
    cautions.dedup();
    cautions
}

/// A controller that has just started also has no leader, but soon finds one if the quorum has one.
fn lacks_right(file: NextFile<'_, '_>, attempt: &Attempt) -> bool {
    let Outcome::Failed(error) = &attempt.outcome else {
        return false;
    };
    let prevents_election = file.settings.mode().is_controller() && file.view.live_leader().is_err();
    error.kind == ErrorKind::Denied || error.kind == ErrorKind::AuthorizerNotReady && prevents_election
}

fn user_of(attempt: &Attempt) -> User {
    attempt.user.clone().unwrap_or_else(|| Identity::Hidden.user(|_| None))
}

fn results(file: NextFile<'_, '_>) -> impl Iterator<Item = Result> {
    file.trial
        .host
        .iter()
        .flat_map(|host| &host.attempts)
        .filter(move |attempt| is_needed(file, attempt))
        .map(move |attempt| result(file, attempt))
}

/// A list without ids can have only the address of the controller itself. A voter still joins, because the leader
/// connects to it.
fn is_needed(file: NextFile<'_, '_>, attempt: &Attempt) -> bool {
    match attempt.peer {
        Peer::Zookeeper => file.release() < (4, 0),
        Peer::Controller(None) => {
            let own = file.view.index.controllers.get(&file.id());
            let is_own = own.is_some_and(|node| node.endpoint == attempt.endpoint);
            !(is_own && !file.trial.is_running && file.view.voters.contains(&file.id()))
        }
        Peer::Controller(Some(_)) | Peer::Broker(_) => true,
    }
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
        Outcome::Works | Outcome::LoggedIn => return Result::Works,
        // The connection works. `file-fits-cluster` or `zookeeper-has-cluster` reports what ZooKeeper lacks.
        Outcome::Failed(error) if error.kind == ErrorKind::WrongZookeeper => return Result::Works,
        Outcome::Obstacle(Obstacle::Fault(reason)) => return Result::Refused(Flaw::new(reason.clone())),
        Outcome::Obstacle(Obstacle::NotTried(reason)) => {
            return untried(file, attempt, format!("the login at {peers}: {reason}"));
        }
        Outcome::Failed(error) => error,
    };
    let line = match attempt.peer {
        Peer::Controller(_) => file.settings.line(file.settings.quorum_name()),
        Peer::Zookeeper => file.settings.line(ZOOKEEPER),
        Peer::Broker(_) => None,
    };
    // An open connection outlasts a new password, a new certificate and a new rule in a firewall.
    let flaw = Flaw::new(format!("{peer}: {message}")).despite_running_node();
    let at_line = Flaw {
        line: line.map(|line| line.number),
        ..flaw.clone()
    };
    let for_all_peers = || Flaw::new(format!("at {peers}, {message}")).despite_running_node();
    match kind {
        ErrorKind::Closed if user_of(attempt).name == Name::Refused => {
            let clause = format!("at {peers}, {MAPPING_RULES} has no rule for {}", user_of(attempt));
            Result::Refused(Flaw::new(clause).despite_running_node())
        }
        _ if Contact::after(*kind).is_network_failure() && !must_respond(file, attempt) => {
            Result::NotTried(format!("{peer}, which doesn't respond"))
        }
        _ if Contact::after(*kind).is_network_failure() => {
            Result::Unreached(with_working_voters(at_line, file, attempt))
        }
        ErrorKind::KdcUnreachable | ErrorKind::NoToken => Result::Unreached(flaw),
        ErrorKind::WrongTarget => Result::Refused(at_line),
        ErrorKind::SaslMechanism => {
            let name = if matches!(attempt.peer, Peer::Broker(_)) {
                BROKER_MECHANISM
            } else {
                CONTROLLER_MECHANISM
            };
            Result::Refused(
                file.flaw(name, format!("must be a mechanism of {peers}: {message}"))
                    .set(name, None)
                    .despite_running_node(),
            )
        }
        ErrorKind::Denied if attempt.peer == Peer::Zookeeper => Result::NotTried(ZOOKEEPER_LOGIN.to_owned()),
        // All peers of a kind share these causes, so one flaw stands for them.
        ErrorKind::ZookeeperLogin => Result::Refused(for_all_peers().cure(Cure::RepairZookeeperLogin)),
        _ if lacks_right(file, attempt) => {
            let place = if works_at_other_peer(file, attempt) {
                &peer
            } else {
                peers
            };
            let right = if *kind == ErrorKind::Denied {
                "lacks ClusterAction"
            } else {
                "isn't a super user"
            };
            Result::Refused(Flaw::new(format!("at {place}, {} {right}", user_of(attempt))).despite_running_node())
        }
        ErrorKind::NoTicket => Result::Refused(Flaw::new(message.clone()).despite_running_node()),
        ErrorKind::NotShown | ErrorKind::NotListed | ErrorKind::ErrorCode | ErrorKind::AuthorizerNotReady
            if of_other_nodes(file, AUTHORIZER).is_some() =>
        {
            untried(file, attempt, format!("the permission at {peers}: {message}"))
        }
        ErrorKind::NotShown | ErrorKind::NotListed | ErrorKind::ErrorCode | ErrorKind::AuthorizerNotReady => {
            Result::NotTried(format!("the permission at {peers}: {message}"))
        }
        ErrorKind::TlsUnknownIssuer if !has_truststore(file, attempt.peer) => {
            let part = format!("the login at {peers}: the file has no truststore, and {message}");
            untried(file, attempt, part)
        }
        _ if REFUSALS.contains(kind) => Result::Refused(flaw),
        _ => untried(file, attempt, format!("the login at {peers}: {message}")),
    }
}

fn works_at_other_peer(file: NextFile<'_, '_>, attempt: &Attempt) -> bool {
    let mut attempts = file.trial.host.iter().flat_map(|host| &host.attempts);
    attempts.any(|it| discriminant(&it.peer) == discriminant(&attempt.peer) && it.outcome == Outcome::Works)
}

/// Whether every refusal is that of a peer which rejects a Kerberos ticket, while its own peers accept theirs.
pub(crate) fn is_fault_of_peer(file: NextFile<'_, '_>) -> bool {
    let attempts = file.trial.host.iter().flat_map(|host| &host.attempts);
    let mut refused = attempts
        .filter(|it| matches!(result(file, it), Result::Refused(_)))
        .peekable();
    let rejects_ticket =
        |it: &Attempt| matches!(&it.outcome, Outcome::Failed(error) if error.kind == ErrorKind::TicketRejected);
    refused.peek().is_some() && refused.all(|it| rejects_ticket(it) && works_at_other_peer(file, it))
}

/// The errors that the node would get too: the peer or the KDC has refused its login, or Java applies the same rule to
/// the peer's certificate. Any other error can be a limit of kraft-check.
const REFUSALS: [ErrorKind; 10] = [
    ErrorKind::TlsExpected,
    ErrorKind::TlsUnknownIssuer,
    ErrorKind::TlsWrongHostname,
    ErrorKind::TlsExpired,
    ErrorKind::TlsClientRefused,
    ErrorKind::SaslExpected,
    ErrorKind::SaslNotSpoken,
    ErrorKind::SaslFailed,
    ErrorKind::NoTicket,
    ErrorKind::TicketRejected,
];

/// Without a truststore, the JVM has its own authorities, which aren't those of the operating system.
fn has_truststore(file: NextFile<'_, '_>, peer: Peer) -> bool {
    let has = |listener: &str, name: &str| file.settings.is_set(&file.settings.name_for(listener, name));
    let listener = peer.listener(file.settings);
    listener.is_none_or(|it| has(&it, TRUSTSTORE) || has(&it, "ssl.truststore.certificates"))
}

/// The list of the controllers is only the repair if this host has just reached the peer at its address there.
fn with_working_voters(flaw: Flaw, file: NextFile<'_, '_>, attempt: &Attempt) -> Flaw {
    let Peer::Controller(Some(id)) = attempt.peer else {
        return flaw;
    };
    let voters = file
        .view
        .controller(id)
        .ok()
        .filter(|node| node.endpoint != attempt.endpoint)
        .and_then(|node| {
            let configs = node.configs.result.as_ref().ok()?;
            if configs.voters().any(|voter| voter == (id, node.endpoint.clone())) {
                configs.value(VOTERS)
            } else {
                None
            }
        });
    match voters {
        Some(voters) if file.settings.quorum_name() == VOTERS => flaw.set(VOTERS, Some(voters.to_owned())),
        _ => flaw,
    }
}

fn untried(file: NextFile<'_, '_>, attempt: &Attempt, part: String) -> Result {
    match attempt.peer.listener(file.settings) {
        Some(listener) if needs_jaas_file(file, &listener) => Result::NotTried(part),
        _ => Result::Refused(Flaw::new(part).doubt()),
    }
}

const ZOOKEEPER_LOGIN: &str = "whether ZooKeeper accepts the password or keytab in the JAAS file";

/// Whether a peer that doesn't respond is a flaw of the file. A node that is down says nothing about the file. In a
/// list without ids, one address that responds is enough.
fn must_respond(file: NextFile<'_, '_>, attempt: &Attempt) -> bool {
    let is_alternative = |it: &Attempt| {
        it.peer == attempt.peer
            && !matches!(&it.outcome, Outcome::Failed(error) if Contact::after(error.kind).is_network_failure())
    };
    let has_alternative = file
        .trial
        .host
        .iter()
        .flat_map(|host| &host.attempts)
        .any(is_alternative);
    match attempt.peer {
        Peer::Broker(_) => true,
        Peer::Controller(Some(id)) => {
            file.view.controller(id).is_ok() || file.view.live_leader().is_ok_and(|leader| leader.id() == id)
        }
        Peer::Controller(None) => !has_alternative && file.view.live_leader().is_ok(),
        Peer::Zookeeper => !has_alternative,
    }
}

/// Lists the directories, listeners and connections that couldn't be tried. Each text follows `Not checked:`.
pub(crate) fn not_tried(file: NextFile<'_, '_>) -> Vec<String> {
    let Some(host) = &file.trial.host else {
        return Vec::new();
    };
    let mut parts = Vec::new();
    for Directory { path, content, .. } in &host.directories {
        if let DirectoryContent::Obstacle(Obstacle::NotTried(reason)) = content {
            parts.push(format!("the directory {path}, because {reason}"));
        }
    }
    for listener in &host.listeners {
        if let Some(Obstacle::NotTried(reason)) = &listener.obstacle {
            parts.push(format!("the listener {}: {reason}", listener.name));
        } else if let Some(error) = &listener.certificate_error {
            parts.push(format!(
                "the certificate of the listener {}: {}",
                listener.name, error.message
            ));
        }
        if let Some(error) = &listener.principal_error {
            parts.push(format!(
                "the principal of the listener {}: {}",
                listener.name, error.message
            ));
        }
    }
    parts.extend(results(file).filter_map(|result| match result {
        Result::NotTried(part) => Some(part),
        Result::Refused(flaw) if flaw.is_doubt => Some(flaw.clause),
        _ => None,
    }));
    parts.dedup();
    parts.retain(|part| Some(part) != untried_zookeeper_login(file).as_ref());
    parts
}

/// A wrong login only shows when the node needs ZooKeeper, so the default output names it. The text follows
/// `Not checked:`.
pub(crate) fn untried_zookeeper_login(file: NextFile<'_, '_>) -> Option<String> {
    let has_login = file.settings.is_true(ZOOKEEPER_ACLS) || file.trial.traits.contains(&Trait::ZookeeperLogin);
    let mut attempts = file.trial.host.iter().flat_map(|host| &host.attempts);
    let is_tried = attempts.any(|it| it.outcome == Outcome::LoggedIn);
    (file.settings.mode().uses_zookeeper() && has_login && !is_tried).then(|| ZOOKEEPER_LOGIN.to_owned())
}
