//! The answer about old clients in one sentence, and what to do.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::framework::tool_command::Target;
use crate::questions::upgrade::clients::{ClientVerdict, OldClients, OldRequests, Sender};
use crate::report::action::Action;
use crate::report::text::{format_age, sentence};
use crate::rules::commands::alter;
use crate::rules::prelude::*;

/// The topic for `kraft-check explain`, and the id of the action.
pub const OLD_CLIENTS: &str = "old-clients";

/// Sarama before 1.41 commits offsets in version 1, whatever its configuration says.
const SARAMA: &str = "Go programs must replace github.com/Shopify/sarama by github.com/IBM/sarama 1.41 or later.";

pub(super) fn describe_found(clients: &OldClients) -> String {
    let OldClients { target, requests, .. } = clients;
    let count = clients.count();
    let plural = if count == 1 { "" } else { "s" };
    let will = if requests.iter().all(|old| old.none_since.is_some()) {
        "might"
    } else {
        "will"
    };
    let senders = senders(requests);
    let brokers = names(clients.brokers());
    format!("some {senders} {will} stop working on Kafka {target}: {brokers} received {count} old request{plural}")
}

pub fn summary(clients: &OldClients) -> String {
    let target = clients.target;
    match clients.answer() {
        ClientVerdict::Found => sentence(describe_found(clients)),
        ClientVerdict::NoneFound => {
            let time = clients.shortest().map_or_default(|(_, time)| format_age(time));
            format!("Kafka {target} supports all client requests of the last {time}.")
        }
        ClientVerdict::Unknown if let Some((endpoint, error)) = &clients.outage => {
            format!("Unknown: {endpoint}: {}.", error.message)
        }
        ClientVerdict::Unknown => match clients.shortest() {
            Some((id, time)) => {
                let time = format_age(time);
                let required = format_age(clients.required);
                format!("Unknown: broker {id} has counted requests for {time}, but --observed requires {required}.")
            }
            None if clients.observed.is_empty() => "Unknown: no broker responded.".to_owned(),
            None => format!(
                "Unknown: {} can't be checked for old clients.",
                names(unobserved(clients))
            ),
        },
    }
}

/// Why an upgrade might still affect old clients although none was found. `None` once a broker runs Kafka 4, because no
/// check is possible any more.
pub fn not_checked(clients: &OldClients) -> Option<String> {
    let command = format!("kraft-check clients {}", clients.target);
    if let Some((id, time)) = clients.shortest() {
        let time = format_age(time);
        let required = format_age(clients.required);
        return Some(format!(
            "Old clients were only checked for {time}, since the start of broker {id}. Run \
             {command} when all brokers have been running for {required}."
        ));
    }
    let errors = || clients.observed.values().filter_map(|time| time.as_ref().err());
    if errors().any(|error| error.kind == ErrorKind::WrongTarget) {
        return None;
    }
    let error = errors().next()?;
    let brokers = names(unobserved(clients));
    Some(format!(
        "Old clients weren't checked on {brokers}: {}. Run {command} before the upgrade.",
        error.message
    ))
}

fn unobserved(clients: &OldClients) -> impl Iterator<Item = NodeId> {
    clients
        .observed
        .iter()
        .filter(|(_, time)| time.is_err())
        .map(|(id, _)| *id)
}

fn names(brokers: impl IntoIterator<Item = NodeId>) -> String {
    list(&brokers.into_iter().map(Subject::Broker).collect::<Vec<_>>())
}

fn senders(requests: &[OldRequests]) -> String {
    let senders: BTreeSet<Sender> = requests.iter().map(|requests| requests.request.sender).collect();
    let name = |sender| match sender {
        Sender::Producer => "producers",
        Sender::Consumer => "consumers",
        Sender::AdminTool => "admin tools",
    };
    join(
        &senders
            .into_iter()
            .map(|sender| name(sender).to_owned())
            .collect::<Vec<_>>(),
    )
}

/// What to do about old clients. `None` if there is nothing to do.
pub fn action(clients: &OldClients) -> Option<Action> {
    let action = match clients.answer() {
        ClientVerdict::NoneFound => return None,
        ClientVerdict::Found => upgrade_clients(clients),
        ClientVerdict::Unknown => complete_observation(clients)?,
    };
    let nodes = clients.brokers().into_iter().map(Subject::Broker).collect();
    Some(Action { nodes, ..action })
}

fn advise(advice: &'static str) -> Action {
    Action::plain(&Remedy::new(OLD_CLIENTS, advice)).solving(OLD_CLIENTS)
}

fn complete_observation(clients: &OldClients) -> Option<Action> {
    if let Some((_, time)) = clients.shortest() {
        // The time is rounded up, because `format_age` rounds down.
        let seconds = clients.required.saturating_sub(time).as_secs() + 1;
        let unit = [86_400, 3_600, 60]
            .into_iter()
            .find(|unit| seconds >= 2 * unit)
            .unwrap_or(1);
        let rest = Duration::from_secs(seconds.next_multiple_of(unit));
        return Some(advise("Run this command again in {rest}.").with("rest", format_age(rest)));
    }
    let mut errors = clients.observed.values().filter_map(|time| time.as_ref().err());
    Some(advise(match errors.next()?.kind {
        ErrorKind::WrongTarget => "Search the logs of these brokers for UnsupportedVersionException.",
        ErrorKind::NotAsked => "Set the metrics endpoints of all brokers with --broker-metrics.",
        ErrorKind::WithoutMetric | ErrorKind::NotShown => {
            "Export RequestsPerSec on all brokers (kraft-check explain old-clients)."
        }
        _ => "Make sure that the metrics endpoints of all brokers respond (kraft-check doctor).",
    }))
}

/// Old clients have no name in the metrics, but Kafka 3.9.1 and later can log their requests (KAFKA-18272).
fn upgrade_clients(clients: &OldClients) -> Action {
    let mut action = advise("Upgrade the old clients before the brokers.");
    let accept =
        "If they are already upgraded or no longer needed, add --accept old-clients to kraft-check gate upgrade.";
    action
        .cautions
        .push(Caution::repair("accept-old-clients", accept).when(When::Approved));
    if clients.requests.iter().any(|old| old.request.name == "OffsetCommit") {
        action.cautions.push(Caution::repair("replace-sarama", SARAMA));
    }
    let Some(server) = &clients.log_via else {
        let template = "To find the clients, upgrade the brokers to Kafka 3.9.2, which can log their addresses.";
        return action.with_cautions([Caution::repair("find-clients", template)]);
    };
    let sleep = ToolCommand::local(Tool::Sleep).arg("3600");
    action.commands = vec![
        set_log_level(clients, server, "INFO"),
        sleep,
        set_log_level(clients, server, "WARN"),
    ];
    let template = "To find the clients, log their addresses in kafka-request.log for an hour (Kafka 3.9.1 or later):";
    action.with_cautions([Caution::repair("find-clients", template)])
}

fn set_log_level(clients: &OldClients, server: &Endpoint, level: &str) -> ToolCommand {
    let command = alter(Target::Broker(Some(server.clone())), "broker-loggers");
    let command = command.args([
        "--add-config",
        &format!("kafka.request.logger={level}"),
        "--entity-name",
    ]);
    ToolCommand {
        for_each: clients.brokers().into_iter().collect(),
        ..command
    }
}
