//! Diagnoses every connection hop by hop: DNS, TCP, TLS, SASL, `ApiVersions`, permissions and metrics.
//!
//! The snapshot comes from a health probe, so a pass here covers every command with the same flags.

mod grants;
pub mod permissions;

use std::net::IpAddr;
use std::str::FromStr;

use crate::engine::coverage::find_warnings;
use crate::facts::identity::node_error;
use crate::facts::migration_state::state_is_exact;
use crate::facts::outages::{is_planned, outages};
use crate::facts::users::describe_own_user;
use crate::facts::values::ZookeeperIdentity;
use crate::kafka::security::Security;
use crate::kafka::security::user::Identity;
use crate::probe::contact::Contact;
use crate::probe::security::ClientSecurity;
use crate::probe::snapshot::{Gauge, Generation, Role, Scrape};
use crate::questions::doctor::grants::Grantee;
use crate::questions::doctor::permissions::{Attempt, LOG, METADATA, PERMISSIONS, Permission, Resource};
use crate::report::diagnosis::{Diagnosis, Hop, HopStatus, NodeDiagnosis};
use crate::rules::brokers::other_listeners::LISTENERS_NOT_CHECKED;
use crate::rules::prelude::*;
use crate::rules::security::authorizer::any_broker_has_authorizer;
use crate::rules::security::certificates::CERTIFICATE_EXPIRES;
use crate::rules::security::rights::Grant;
use crate::rules::topics::visibility::{TOPICS_SHOWN, missing_topics};
use crate::rules::zookeeper::availability::ZOOKEEPER_SERVER_FAILS;
use crate::rules::zookeeper::identity::ZOOKEEPER_HAS_CLUSTER;

/// The name of the hop to a metrics endpoint.
pub const METRICS: &str = "metrics";
/// The only hop of a node that the cluster has lost.
pub const MEMBERSHIP: &str = "membership";
/// The only hop of a controller that doesn't exist yet.
pub const PLANNED: &str = "planned";

/// The only hop of a ZooKeeper that doesn't have the cluster.
pub const ZOOKEEPER: &str = "zookeeper";

/// The steps of a connection, in the order in which they happen.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum ConnectStep {
    Dns,
    Tcp,
    Tls,
    Sasl,
    ApiVersions,
}

/// Examines the last probe of the snapshot. `access` must be what that probe connected with.
pub fn examine(snapshot: &Snapshot, access: &ClientSecurity) -> Diagnosis {
    let mut diagnosis = Diagnosis {
        cluster_name: None,
        label: None,
        nodes: Vec::new(),
        users: Vec::new(),
        migration_grants: Vec::new(),
        warnings: Vec::new(),
        began: snapshot.probes.first().map_or_default(|probe| probe.began),
        ended: snapshot.probes.last().map_or_default(|probe| probe.ended),
    };
    let Some(probe) = snapshot.probes.last() else {
        return diagnosis;
    };
    let view = ClusterView::new(snapshot, probe);
    diagnosis.warnings = find_warnings(
        [&CERTIFICATE_EXPIRES, &ZOOKEEPER_SERVER_FAILS, &LISTENERS_NOT_CHECKED],
        Occasion::default(),
        &view,
    );
    let missing = Missing {
        topics: hidden_topics(&view),
        state: !state_is_exact(&view),
    };
    let kinds = [NodeKind::Broker, NodeKind::Controller];
    let [at_brokers, at_controllers] = kinds.map(|kind| Grantee::at(kind, &view));
    let grantee_at = |kind| {
        if kind == NodeKind::Broker {
            &at_brokers
        } else {
            &at_controllers
        }
    };
    let has_login = |kind: &NodeKind| access.of(*kind).identity() != Identity::Anonymous;
    let users = kinds.into_iter().filter(has_login);
    diagnosis.users = users.filter_map(|kind| describe_own_user(&view, kind)).collect();
    for (subject, node) in view.nodes() {
        if is_planned(node, &view) {
            diagnosis.nodes.push(planned_controller(subject, node));
            continue;
        }
        let security = access.of(node.node_kind);
        let mut hops = connection_hops(node, security);
        hops.extend(rights(node, grantee_at(node.node_kind), &missing));
        let scrapes = probe
            .scrapes
            .iter()
            .filter(|scrape| subject.is_some() && view.scrape_owner(scrape) == subject);
        hops.extend(scrapes.map(|scrape| metrics(&view, scrape, must_export_state(node))));
        diagnosis.nodes.push(NodeDiagnosis {
            subject,
            place: node.endpoint.to_string(),
            hops,
        });
    }
    for outage in outages(&view)
        .iter()
        .filter(|outage| outage.contact() == Contact::NoAddress)
    {
        let hop = Hop {
            id: Some(outage.id()),
            ..failure(MEMBERSHIP.to_owned(), &outage.error)
        };
        diagnosis.nodes.push(NodeDiagnosis {
            subject: outage.node,
            place: "down".to_owned(),
            hops: vec![hop],
        });
    }
    // Metrics endpoints of nodes that were not probed get a separate entry.
    let probed_subjects: Vec<Option<Subject>> = diagnosis.nodes.iter().map(|node| node.subject).collect();
    for scrape in &probe.scrapes {
        let owner = view.scrape_owner(scrape);
        if owner.is_none() || !probed_subjects.contains(&owner) {
            diagnosis.nodes.push(NodeDiagnosis {
                subject: owner,
                place: scrape.url.clone(),
                hops: vec![metrics(&view, scrape, false)],
            });
        }
    }
    diagnosis.nodes.extend(zookeeper_without_cluster(&view));
    let mut hops = diagnosis.nodes.iter_mut().flat_map(|node| &mut node.hops);
    if let Some(first) = hops.find(|hop| hop.grant.is_some()) {
        first.words.extend(at_brokers.reservation());
    }
    diagnosis.migration_grants = unconfirmed_permissions(&view, &diagnosis)
        .into_iter()
        .map(|permission| at_brokers.grant(permission))
        .filter(|grant| !diagnosis.grants().contains(&grant.as_str()))
        .collect();
    diagnosis
}

/// What the migration will need, unless a broker has shown that the user has it. A missing permission hides whether
/// others are missing, too. Empty without ACLs, and once no broker uses ZooKeeper.
fn unconfirmed_permissions(view: &ClusterView<'_>, diagnosis: &Diagnosis) -> Vec<&'static Permission> {
    let has_acls = any_broker_has_authorizer(view).unwrap_or(false) || !diagnosis.grants().is_empty();
    let is_due = has_acls && view.brokers().any(|node| node.role() == Some(Role::ZookeeperBroker));
    let brokers = diagnosis
        .nodes
        .iter()
        .filter(|node| matches!(node.subject, Some(Subject::Broker(_))));
    let hops: Vec<&Hop> = brokers.flat_map(|node| &node.hops).collect();
    let is_confirmed = |permission: &Permission| {
        if permission.apis.contains(&LOG) {
            let ids = view.probe.topic_ids.result.as_ref();
            return ids.is_ok_and(|ids| ids.brokers.values().any(Result::is_ok));
        }
        let sees_topics = permission.resource == Resource::Cluster || hidden_topics(view).is_none();
        let name = permission.name();
        sees_topics
            && hops
                .iter()
                .any(|hop| hop.name == name && hop.outcome == HopStatus::Passed)
    };
    let mut permissions: Vec<&Permission> = PERMISSIONS.iter().collect();
    permissions.retain(|permission| is_due && permission.is_for_migration() && !is_confirmed(permission));
    permissions
}

fn planned_controller(subject: Option<Subject>, node: &Node) -> NodeDiagnosis {
    NodeDiagnosis {
        subject,
        place: node.endpoint.to_string(),
        hops: vec![hop(
            PLANNED.to_owned(),
            HopStatus::NotNeeded,
            "not started yet".to_owned(),
        )],
    }
}

/// Most clusters close the port of ZooKeeper to other hosts, so only a response without the cluster is a failure.
fn zookeeper_without_cluster(view: &ClusterView<'_>) -> Option<NodeDiagnosis> {
    let hop = match view.zookeeper_identity() {
        ZookeeperIdentity::WrongAddress(reason) => failure(
            ZOOKEEPER.to_owned(),
            &Error::new(ErrorKind::WrongZookeeper, format!("--zookeeper {reason}")),
        ),
        ZookeeperIdentity::Lost(reason) => {
            let message = format!("ZooKeeper has lost this cluster: {reason}");
            Hop {
                id: Some(ZOOKEEPER_HAS_CLUSTER.id),
                ..hop(ZOOKEEPER.to_owned(), HopStatus::Failed, message)
            }
        }
        ZookeeperIdentity::Unread | ZookeeperIdentity::Own | ZookeeperIdentity::Unrelated(_) => return None,
    };
    let place = view.probe.zookeeper.result.as_ref().ok()?.server.to_string();
    Some(NodeDiagnosis {
        subject: None,
        place,
        hops: vec![hop],
    })
}

fn connection_hops(node: &Node, security: &Security) -> Vec<Hop> {
    // The probe doesn't log in to a node with another role.
    let wrong_role = node_error(node).filter(|error| error.kind == ErrorKind::WrongTarget);
    let error = wrong_role.as_ref().or_else(|| failing(node));
    let lacks_handshake = security.tls.is_some() && node.certificate.is_none();
    let failed_at = error.map(|error| match error.kind {
        ErrorKind::TimedOut if lacks_handshake => ConnectStep::Tls,
        kind => failed_step(kind),
    });
    let is_address = IpAddr::from_str(&node.endpoint.host).is_ok();
    let steps = [
        (ConnectStep::Dns, "dns", !is_address, "host name resolved".to_owned()),
        (ConnectStep::Tcp, "tcp", true, "connected".to_owned()),
        (
            ConnectStep::Tls,
            "tls",
            security.tls.is_some(),
            "certificate verified".to_owned(),
        ),
        (ConnectStep::Sasl, "sasl", security.login.is_some(), logged_in(security)),
        (ConnectStep::ApiVersions, "api-versions", true, answered(node)),
    ];
    let mut hops = Vec::new();
    for (step, name, is_used, message) in steps {
        let step_error = if failed_at == Some(step) { error } else { None };
        if !is_used && step_error.is_none() {
            continue;
        }
        // Kafka handles `ApiVersions` before authentication, so this step can pass although the login fails.
        let is_unreached = failed_at.is_some_and(|failed_at| step > failed_at)
            && !(step == ConnectStep::ApiVersions && failed_at == Some(ConnectStep::Sasl));
        let name = name.to_owned();
        hops.push(match step_error {
            Some(error) => failure(name, error),
            None if step == ConnectStep::Sasl && wrong_role.is_some() => hop(
                name,
                HopStatus::NotTried,
                "the node doesn't have the expected role".to_owned(),
            ),
            None if is_unreached => hop(name, HopStatus::NotTried, "an earlier step failed".to_owned()),
            None => hop(name, HopStatus::Passed, message),
        });
    }
    hops
}

/// The error of `ApiVersions`, or else a SASL error of a later request.
fn failing(node: &Node) -> Option<&Error> {
    let is_login_error = |error: &&Error| failed_step(error.kind) == ConnectStep::Sasl;
    let later_errors = [node.metadata.result.as_ref().err(), node.quorum.result.as_ref().err()];
    node.api_versions
        .result
        .as_ref()
        .err()
        .or_else(|| later_errors.into_iter().flatten().find(is_login_error))
}

fn failed_step(kind: ErrorKind) -> ConnectStep {
    match kind {
        ErrorKind::UnknownHost | ErrorKind::DnsFailed => ConnectStep::Dns,
        ErrorKind::Refused | ErrorKind::Unreachable | ErrorKind::HostExhausted | ErrorKind::ConnectTimedOut => {
            ConnectStep::Tcp
        }
        ErrorKind::TlsExpected
        | ErrorKind::TlsNotSpoken
        | ErrorKind::TlsUnknownIssuer
        | ErrorKind::TlsWrongHostname
        | ErrorKind::TlsExpired
        | ErrorKind::TlsCaAsServer
        | ErrorKind::TlsUnsupportedKey
        | ErrorKind::TlsClientRefused
        | ErrorKind::TlsAlert
        | ErrorKind::TlsFailed => ConnectStep::Tls,
        ErrorKind::SaslExpected
        | ErrorKind::SaslNotSpoken
        | ErrorKind::SaslMechanism
        | ErrorKind::SaslFailed
        | ErrorKind::NoToken
        | ErrorKind::NoTicket
        | ErrorKind::KdcUnreachable
        | ErrorKind::TicketRejected => ConnectStep::Sasl,
        _ => ConnectStep::ApiVersions,
    }
}

fn logged_in(security: &Security) -> String {
    let Some(login) = &security.login else {
        return String::new();
    };
    let user = login.user().map_or_else(String::new, |user| format!(" as {user}"));
    format!("logged in{user} ({})", login.mechanism())
}

fn answered(node: &Node) -> String {
    let Ok(api_versions) = &node.api_versions.result else {
        return String::new();
    };
    let role = api_versions
        .role()
        .map_or_else(|| "an unknown role".to_owned(), |role| role.to_string());
    format!("responded as {role}")
}

struct Missing {
    /// Set if responses omit topics.
    topics: Option<Error>,
    /// Whether the migration state is unknown or known only as a range.
    state: bool,
}

fn rights(node: &Node, grantee: &Grantee, missing: &Missing) -> Vec<Hop> {
    // Any user can list the nodes, so this error isn't a missing permission.
    let metadata_error = node
        .metadata
        .result
        .as_ref()
        .err()
        .filter(|error| error.kind != ErrorKind::NotAsked && failed_step(error.kind) != ConnectStep::Sasl);
    let mut hops: Vec<Hop> = metadata_error
        .map(|error| failure("metadata".to_owned(), error))
        .into_iter()
        .collect();
    for permission in &PERMISSIONS {
        for (&api, attempt) in permission.apis.iter().zip((permission.attempts)(node)) {
            let name = permission.name();
            let attempt = match (attempt, &missing.topics) {
                // Kafka silently omits topics that the user isn't allowed to describe.
                (Attempt::Asked(Ok(())), Some(error)) if api == METADATA => Attempt::Asked(Err(error)),
                (attempt, _) => attempt,
            };
            match attempt {
                Attempt::Asked(Ok(())) => hops.push(hop(name, HopStatus::Passed, format!("{api} succeeded"))),
                Attempt::Asked(Err(error)) if failed_step(error.kind) == ConnectStep::Sasl => {}
                Attempt::Asked(Err(error)) if api == LOG && error.kind == ErrorKind::Denied && !missing.state => {
                    let message = "the migration state is known without the metadata log";
                    hops.push(hop(name, HopStatus::NotNeeded, message.to_owned()));
                }
                Attempt::Asked(Err(error)) if is_only_for_gates(permission, error, node) => {
                    let message = "only plan and the gates need it while all replicas are in sync";
                    hops.push(hop(name, HopStatus::NotNeeded, message.to_owned()));
                }
                Attempt::Asked(Err(error)) if error.kind == ErrorKind::Denied && grantee.needs == Grant::SuperUser => {
                    let message = format!(
                        "until the metadata has been migrated, {} must be in super.users of the controllers",
                        grantee.principal()
                    );
                    hops.push(failure(name, &Error::new(ErrorKind::SuperUserRequired, message)));
                }
                Attempt::Asked(Err(error)) => {
                    // A super user may see all topics. If Kafka shows none to such a user, no permission is missing.
                    let is_permission_missing = error.kind == ErrorKind::Denied
                        || error.kind == ErrorKind::NotShown && !is_super_user(node, grantee);
                    hops.push(Hop {
                        grant: is_permission_missing.then(|| grantee.grant(permission)),
                        ..failure(name, error)
                    });
                }
                Attempt::Nothing(reason) => {
                    hops.push(hop(
                        name,
                        HopStatus::NotTried,
                        format!("{api} isn't needed, because {reason}"),
                    ));
                }
                Attempt::Never => {}
            }
        }
    }
    hops
}

fn is_only_for_gates(permission: &Permission, error: &Error, node: &Node) -> bool {
    let is_in_sync = node
        .topics
        .result
        .as_ref()
        .is_ok_and(|topics| topics.degraded.is_empty());
    let is_for_settings = permission.resource == Resource::Topics && !permission.apis.contains(&METADATA);
    is_for_settings && is_in_sync && error.kind == ErrorKind::Denied
}

fn is_super_user(node: &Node, grantee: &Grantee) -> bool {
    let users = node.configs.result.as_ref().ok().and_then(|it| it.value("super.users"));
    users.is_some_and(|users| users.split(';').any(|it| it.trim() == grantee.principal()))
}

fn hidden_topics(view: &ClusterView<'_>) -> Option<Error> {
    let shown = TOPICS_SHOWN
        .read(view, Subject::Cluster)
        .err()
        .map(|unavailable| unavailable.error);
    let missing = || missing_topics(view).map(|message| Error::new(ErrorKind::NotShown, message));
    shown.filter(|error| error.kind == ErrorKind::NotShown).or_else(missing)
}

/// Only controllers of Kafka 3.5 to 3.9 must export `ZkMigrationState`.
fn must_export_state(node: &Node) -> bool {
    let api_versions = node.api_versions.result.as_ref();
    node.node_kind == NodeKind::Controller
        && api_versions.is_ok_and(|api_versions| api_versions.generation() == Generation::Migrating)
}

fn metrics(view: &ClusterView<'_>, scrape: &Scrape, requires_state: bool) -> Hop {
    let error = match &scrape.metrics.result {
        Ok(_) if requires_state => view.gauges.error(scrape, Gauge::ZkMigrationState),
        Ok(_) => None,
        Err(error) => Some(error),
    };
    let name = METRICS.to_owned();
    match error {
        None => hop(name, HopStatus::Passed, scrape.url.clone()),
        Some(error) => Hop {
            words: format!("{}: {}", scrape.url, error.message),
            ..failure(name, error)
        },
    }
}

fn hop(name: String, outcome: HopStatus, message: String) -> Hop {
    Hop {
        name,
        outcome,
        words: message,
        error_kind: None,
        id: None,
        grant: None,
    }
}

fn failure(name: String, error: &Error) -> Hop {
    Hop {
        error_kind: Some(error.kind),
        id: Some(error.kind.id()),
        ..hop(name, HopStatus::Failed, error.message.to_string())
    }
}
