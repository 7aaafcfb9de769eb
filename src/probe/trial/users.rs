//! Who the node is to its peers, and which users the file of a controller must have in `super.users`.
//!
//! Until a controller has loaded its log, it only admits super users (`StandardAuthorizerData.authorize`), and it
//! can't load the log without a leader. So several controllers need each other in `super.users`, whatever ACLs and
//! `allow.everyone.if.no.acl.found` say. Brokers need the entry until the controllers have the ACLs, and so does a
//! single controller, which registers through its own listener.

use std::collections::{BTreeMap, BTreeSet};

use super::Surroundings;
use super::connections::controllers;
use crate::kafka::security::user::{Identity, User};
use crate::kafka::server_properties::ServerProperties;
use crate::kafka::server_properties::settings::{CONTROLLER_MECHANISM, Settings};
use crate::probe::snapshot::trial::{Attempt, Outcome, Peer};
use crate::probe::snapshot::{Configs, Endpoint, NodeId};

/// Notes who the node is to each peer that has failed it.
pub(super) fn add_to_refusals(
    file: &ServerProperties,
    settings: &Settings,
    around: &Surroundings<'_>,
    attempts: &mut [Attempt],
) {
    // Opening a keystore takes long.
    let mut identities = BTreeMap::new();
    for attempt in attempts
        .iter_mut()
        .filter(|it| matches!(it.outcome, Outcome::Failed(_)))
    {
        let Some(listener) = attempt.peer.listener(settings) else {
            continue;
        };
        let identity = identities
            .entry(listener.clone())
            .or_insert_with(|| file.identity(settings, &listener, attempt.peer.mechanism(settings)))
            .clone();
        let is_among_controllers = settings.mode().is_controller() && matches!(attempt.peer, Peer::Controller(_));
        attempt.user = Some(match configs_of(attempt.peer, around) {
            Some(configs) => configs.user(identity, Some(&listener)),
            None if is_among_controllers => file.user(identity, &listener),
            None => identity.user(|_| None),
        });
    }
}

fn configs_of<'a>(peer: Peer, around: &Surroundings<'a>) -> Option<&'a Configs> {
    let (_, node) = match peer {
        Peer::Broker(id) => around.brokers.iter().find(|it| it.0 == id),
        Peer::Controller(id) => around.controllers.iter().find(|it| id.is_none_or(|id| it.0 == id)),
        Peer::Zookeeper => None,
    }?;
    node.configs.result.as_ref().ok()
}

/// Who a controller with this file is to the others, if it must be a super user.
pub(super) fn of_controller(file: &ServerProperties, settings: &Settings, around: &Surroundings<'_>) -> Option<User> {
    let listener = listener_with_authorizer(settings)?;
    let identity = file.identity(settings, &listener, settings.mechanism(CONTROLLER_MECHANISM));
    let user = file.user(identity, &listener);
    let has_peers = controllers(settings).len() > 1 || around.controllers.iter().any(|(id, _)| *id != around.id);
    (has_peers || !file.allows_everyone()).then_some(user)
}

/// The listener at which a controller with Kafka's authorizer expects the other nodes.
fn listener_with_authorizer(settings: &Settings) -> Option<String> {
    let listener = settings.controller_listeners().into_iter().next();
    listener.filter(|_| ServerProperties::has_standard_authorizer(settings))
}

/// The users that the other nodes probably have at this controller, and that `super.users` lacks. A node usually logs
/// in with the certificate that its own listener presents, and hosts of one kind get their names by one pattern.
pub(super) fn unprivileged_peers(
    file: &ServerProperties,
    settings: &Settings,
    id: NodeId,
    attempts: &[Attempt],
) -> Option<BTreeSet<String>> {
    let listener = listener_with_authorizer(settings)?;
    let own = file.identity(settings, &listener, settings.mechanism(CONTROLLER_MECHANISM));
    let voters = controllers(settings);
    let own_address = voters.iter().find(|(voter, _)| *voter == Some(id)).map(|it| &it.1);
    let presented = |attempt: &Attempt| {
        let subject = attempt
            .subject
            .clone()
            .filter(|_| matches!(own, Identity::Certificate(_)));
        subject.map(Identity::Certificate)
    };
    let of_peer = |attempt: &Attempt| match attempt.peer {
        Peer::Controller(_) => presented(attempt).or_else(|| on_other_host(&own, own_address?, &attempt.endpoint)),
        Peer::Broker(_) => presented(attempt).filter(|_| !file.allows_everyone()),
        Peer::Zookeeper => None,
    };
    let users = attempts.iter().filter_map(of_peer).map(|it| file.user(it, &listener));
    Some(users.filter_map(|user| file.unprivileged(settings, &user)).collect())
}

/// `None` unless the identity names its host.
fn on_other_host(identity: &Identity, own: &Endpoint, other: &Endpoint) -> Option<Identity> {
    let first_label = |host: &str| host.split('.').next().unwrap_or_default().to_owned();
    let moved = |text: &str, prefix: &str| {
        let hosts = [
            (own.host.clone(), other.host.clone()),
            (first_label(&own.host), first_label(&other.host)),
        ];
        let mut pairs = hosts
            .iter()
            .map(|(from, to)| (format!("{prefix}{from}"), format!("{prefix}{to}")));
        let (from, to) = pairs.find(|(from, _)| text.contains(from))?;
        Some(text.replacen(&from, &to, 1))
    };
    match identity {
        Identity::Certificate(subject) => moved(subject, "CN=").map(Identity::Certificate),
        Identity::Kerberos(principal) => moved(principal, "/").map(Identity::Kerberos),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn identity_with_the_own_host_shows_that_of_another_host() {
        let at = |host: &str| Endpoint::of_peer(host, 9093).expect("an address");
        let moved = |identity: &Identity| on_other_host(identity, &at("c1.example.com"), &at("c2.example.com"));
        for (own, other) in [
            ("CN=c1.example.com,O=c1", Some("CN=c2.example.com,O=c1")),
            ("CN=c1", Some("CN=c2")),
            ("CN=controller", None),
        ] {
            let other = other.map(|it| Identity::Certificate(it.to_owned()));
            assert_eq!(moved(&Identity::Certificate(own.to_owned())), other);
        }
        let principal = |host: &str| Identity::Kerberos(format!("kafka/{host}.example.com@EXAMPLE.COM"));
        assert_eq!(moved(&principal("c1")), Some(principal("c2")));
        assert_eq!(moved(&Identity::Name("c1".to_owned())), None);
    }
}
