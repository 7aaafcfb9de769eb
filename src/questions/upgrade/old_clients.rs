//! Adds old clients to the answer of `gate upgrade`. They aren't a check of the gate, because a blocked check hides
//! what else is missing, and an upgrade of clients can take weeks.

use crate::engine::addendum::{Addendum, Objection, Weight};
use crate::engine::check_result::finding;
use crate::engine::gate::GateQuery;
use crate::facts::releases::{metadata_version, running};
use crate::facts::statements::are_clients_checked;
use crate::probe::snapshot::Release;
use crate::questions::upgrade::client_advice::{self, OLD_CLIENTS};
use crate::questions::upgrade::clients::{ClientVerdict, OBSERVED, OldClients, find_old_clients};
use crate::report::{Finding, FindingStatus, Verdict, Warning};
use crate::rules::prelude::*;

/// A question about one node only gets a warning, because the gate without a node decides about old clients.
pub(crate) fn old_clients(query: &GateQuery<'_>, verdict: Verdict) -> Addendum {
    let view = query.view();
    // Kafka 3.9 accepts all clients, and Kafka 4 has already refused old ones.
    let has_kafka_3 = view
        .known_brokers
        .iter()
        .any(|id| running(view, Subject::Broker(*id)) < (4, 0));
    let to = view
        .proposal
        .upgrade_to
        .filter(|to| to.minor() >= (4, 0) && has_kafka_3);
    let Some(to) = to else { return Addendum::default() };
    let clients = find_old_clients(query.snapshot, None, to, OBSERVED);
    let is_about_cluster = query.nodes.is_empty();
    let objection = is_about_cluster
        .then(|| objection(&clients))
        .flatten()
        .map(|objection| Objection {
            waiver: Some(Waiver::Id("old-clients")),
            ..objection
        });
    let warning = match clients.answer() {
        _ if verdict != Verdict::Complete => None,
        ClientVerdict::Found => Some(client_advice::summary(&clients)),
        ClientVerdict::Unknown if is_about_cluster => client_advice::not_checked(&clients),
        ClientVerdict::NoneFound | ClientVerdict::Unknown => None,
    };
    let warning = warning.map(|message| Warning {
        id: OLD_CLIENTS,
        subject: None,
        message,
    });
    Addendum {
        objections: Vec::from_iter(objection),
        warnings: Vec::from_iter(warning),
        ..Addendum::default()
    }
}

/// Kafka 4 doesn't count the requests that it refuses, so only a person can confirm that no client has failed. Until
/// `metadata.version` leaves Kafka 3, a downgrade brings such a client back.
pub(crate) fn last_chance_for_old_clients(query: &GateQuery<'_>, verdict: Verdict) -> Addendum {
    let view = query.view();
    let mut brokers = view.known_brokers.iter();
    let leaves_kafka_3 = brokers.any(|id| running(view, Subject::Broker(*id)) >= (4, 0))
        && metadata_version(view).is_none_or(|level| Release::of_level(level).minor() < (4, 0));
    if verdict != Verdict::Complete || !leaves_kafka_3 || are_clients_checked(view) {
        return Addendum::default();
    }
    let message = "Kafka 4 refuses old clients, and this step rules out a downgrade. Unless you have checked the \
        clients, first search the logs of the brokers for UnsupportedVersionException.";
    let warning = Warning {
        id: OLD_CLIENTS,
        subject: None,
        message: message.to_owned(),
    };
    Addendum {
        warnings: vec![warning],
        ..Addendum::default()
    }
}

fn objection(clients: &OldClients) -> Option<Objection> {
    let action = client_advice::action(clients)?;
    if clients.answer() == ClientVerdict::Found {
        let found = finding(
            OLD_CLIENTS,
            FindingStatus::Blocked,
            Subject::Cluster,
            client_advice::describe_found(clients),
        );
        return Some(Objection::new(found, Severity::Critical, action, Weight::Equal));
    }
    let (id, error) = clients.lost_metrics()?;
    let message = format!("can't check broker {id} for old clients: {}", error.message);
    let doubt = Finding {
        says_unknown: true,
        ..finding(OLD_CLIENTS, FindingStatus::Unknown, Subject::Cluster, message)
    };
    Some(Objection::new(doubt, Severity::Critical, action, Weight::Last))
}
