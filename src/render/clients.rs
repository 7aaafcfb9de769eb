//! The output of `clients`: the answer, the old requests and what to do.

use std::time::Duration;

use serde::Serialize;

use crate::facts::subject::{Subject, join, list};
use crate::probe::snapshot::{GroupMember, Software, Timestamp};
use crate::questions::upgrade::client_advice::summary;
use crate::questions::upgrade::clients::{ClientVerdict, OldClients, OldRequests, for_clients};
use crate::render::advice::Wording;
use crate::render::human::{Text, instructions};
use crate::render::json::{self, line, notes, object, time, times};
use crate::render::layout::short_time;
use crate::render::nagios::{plain, plugin_output};
use crate::render::prometheus::{Metrics, seconds};
use crate::render::{Document, Row, Style, about_settings, sanitize};
use crate::report::action::Action;
use crate::report::connection::Connection;
use crate::report::exit::Exit;
use crate::report::{Verdict, Warning};
use crate::text::names::quoted;

/// More group members are only counted, unless all findings are requested.
const MEMBERS_MAX: usize = 8;

#[derive(Debug)]
pub struct ClientsReport {
    pub clients: OldClients,
    pub action: Option<Action>,
    pub connection: Connection,
    /// The name of the cluster in the config file.
    pub cluster_name: Option<String>,
    /// The name with which the answer begins, if the config file has several clusters.
    pub label: Option<String>,
    pub warnings: Vec<Warning>,
    pub began: Timestamp,
    pub ended: Timestamp,
    pub is_recorded: bool,
}

impl Document for ClientsReport {
    fn exit(&self) -> &'static Exit {
        for_clients(&self.clients)
    }

    fn human(&self, style: Style) -> String {
        let mut text = Text {
            text: String::new(),
            width: style.width,
        };
        text.line("", &self.summary());
        for detail in self.details(style.findings) {
            text.line("  ", &detail);
        }
        if let Some(action) = &self.action {
            instructions(&mut text, "Next: ", action, self.wording());
        }
        for warning in &self.warnings {
            text.line("Warning: ", &warning.message);
        }
        text.text
    }

    fn json(&self, command: &[String], _: bool) -> String {
        line(command, Some(self.exit()), "clients", self.to_json())
    }

    fn row(&self) -> Row {
        let has_timed_out = self
            .clients
            .outage
            .as_ref()
            .is_some_and(|(_, error)| error.kind.is_timeout());
        let message = sanitize(&summary(&self.clients));
        let warnings = about_settings(&self.warnings);
        Row {
            message,
            has_timed_out,
            warnings,
            ..Row::default()
        }
    }

    fn has_verdict(&self) -> bool {
        true
    }

    fn nagios(&self, _: bool) -> String {
        let observed = self
            .clients
            .shortest()
            .map(|(_, time)| format!(" observed={}s;;;0", time.as_secs()));
        let perfdata = format!(
            "old_requests={};0;;0{}",
            self.clients.count(),
            observed.unwrap_or_default()
        );
        let details = self.details(false).into_iter().map(|detail| plain(&detail) + "\n");
        let next = self
            .action
            .iter()
            .map(|action| format!("Next: {}\n", plain(&self.wording().text(action))));
        plugin_output(self.exit(), &self.summary(), &perfdata, details.chain(next))
    }

    /// The names differ from those of other commands, whose files the same collector can read.
    fn prometheus(&self) -> String {
        let mut metrics = Metrics {
            text: String::new(),
            cluster: self.cluster_name.as_deref().unwrap_or_default(),
        };
        let target = || vec![("target", self.clients.target.to_string())];
        let exit_code = [(target(), self.exit().code.to_string())];
        metrics.add(
            "clients_exit_code",
            "Exit code of the last run: 0 none, 1 old clients, 3 unknown.",
            exit_code,
        );
        let ended = [(target(), seconds(self.ended.since(Timestamp(0))))];
        metrics.add("clients_last_run_timestamp_seconds", "Time of the last run.", ended);
        let observed = self.clients.shortest().map(|(_, time)| (target(), seconds(time)));
        metrics.add(
            "clients_observed_seconds",
            "How long every broker has counted requests.",
            observed,
        );
        let requests = self.clients.requests.iter().map(|old| {
            let request = [
                ("request", old.request.name.to_owned()),
                ("version", old.version.to_string()),
            ];
            (target().into_iter().chain(request).collect(), old.count.to_string())
        });
        metrics.add(
            "clients_old_requests",
            "Requests that the target release doesn't support.",
            requests,
        );
        metrics.text
    }
}

impl ClientsReport {
    /// The advice needs no Kafka versions, because its only tool has the same option for its login in every release.
    fn wording(&self) -> Wording<'_> {
        Wording::new(&self.connection, &[])
    }

    fn summary(&self) -> String {
        let recorded = if self.is_recorded {
            format!(" Recorded {} UTC.", short_time(self.ended))
        } else {
            String::new()
        };
        let name = self.label.as_ref().map_or_else(String::new, |name| format!("{name}: "));
        name + &summary(&self.clients) + &recorded
    }

    fn details(&self, with_all: bool) -> Vec<String> {
        let OldClients {
            requests,
            observed,
            members,
            connections,
            ..
        } = &self.clients;
        let mut details: Vec<String> = requests.iter().map(old_requests).collect();
        if !connections.is_empty() {
            let names = connections
                .iter()
                .map(|(software, count)| format!("{} ({count})", software_name(software)));
            details.push(format!(
                "Open connections of other libraries than Java's: {}.",
                join(&names.collect::<Vec<_>>())
            ));
        }
        match members {
            Ok(members) if members.is_empty() => {}
            Ok(members) => {
                details.push("Group members with an old protocol, which might have sent these requests:".to_owned());
                let limit = if with_all { usize::MAX } else { MEMBERS_MAX };
                details.extend(members.iter().take(limit).map(member));
                if members.len() > limit {
                    details.push(format!("- {} more (-v lists them)", members.len() - limit));
                }
            }
            Err(error) => details.push(format!(
                "The members of consumer groups are unknown: {}.",
                error.message
            )),
        }
        if self.clients.answer() != ClientVerdict::NoneFound {
            details.extend(observed.iter().filter_map(|(id, time)| {
                let error = time.as_ref().err()?;
                Some(format!("Broker {id}: {}.", error.message))
            }));
        }
        details
    }

    fn to_json(&self) -> impl Serialize {
        let OldClients {
            target,
            required,
            requests,
            observed,
            members,
            connections,
            ..
        } = &self.clients;
        let exit = self.exit();
        let rest = self.clients.shortest().map(|(_, time)| required.saturating_sub(time));
        let brokers = observed.iter().map(|(id, time)| {
            object! {
                node: Subject::Broker(*id),
                observed_seconds: time.as_ref().ok().map(Duration::as_secs),
                error: time.as_ref().err().map(|error| sanitize(&error.message)),
            }
        });
        let connections = connections
            .iter()
            .map(|(software, count)| object! { client: software_name(software), count });
        let members = members
            .as_ref()
            .ok()
            .map(|members| members.iter().map(json_member).collect::<Vec<_>>());
        object! {
            verdict: match self.clients.answer() {
                ClientVerdict::NoneFound => Verdict::Complete,
                ClientVerdict::Found => Verdict::NotYet,
                ClientVerdict::Unknown => Verdict::Unknown,
            }
            .word(),
            summary: sanitize(&self.summary()),
            cluster: object! { name: &self.cluster_name },
            target: target.to_string(),
            required_seconds: required.as_secs(),
            observed_seconds: self.clients.shortest().map(|(_, time)| time.as_secs()),
            requests: requests.iter().map(json_requests).collect::<Vec<_>>(),
            possible_senders: members,
            connections: connections.collect::<Vec<_>>(),
            brokers: brokers.collect::<Vec<_>>(),
            next_actions: self.action.iter().map(|it| json::action::action(it, self.wording())).collect::<Vec<_>>(),
            warnings: notes(&self.warnings),
            #[serde(flatten)]
            times: times(self.began, self.ended),
            // Old counters only change with a restart, so there is no reason for a short interval.
            retry_after_seconds: exit.retryable.then(|| rest.unwrap_or_default().as_secs().max(60)),
        }
    }
}

fn old_requests(old: &OldRequests) -> String {
    let OldRequests {
        request,
        version,
        count,
        brokers,
        software,
        none_since,
    } = old;
    let plural = if *count == 1 { "" } else { "s" };
    let from = match software.iter().map(software_name).collect::<Vec<_>>().as_slice() {
        [] => String::new(),
        names => format!(" from {}", join(names)),
    };
    let none_since = none_since.map_or_else(String::new, |since| format!(", none since {} UTC", short_time(since)));
    let brokers = list(&brokers.iter().copied().map(Subject::Broker).collect::<Vec<_>>());
    let name = request.name;
    let effect = request.effect;
    format!("{name} {version}: {count} request{plural}{from} to {brokers}{none_since}. {effect}")
}

fn software_name(Software { name, version }: &Software) -> String {
    if name == version {
        name.clone()
    } else {
        format!("{name} {version}")
    }
}

fn member(
    GroupMember {
        group,
        client_id,
        address,
    }: &GroupMember,
) -> String {
    format!("- {} at {address} in group {}", quoted(client_id), quoted(group))
}

fn json_member(
    GroupMember {
        group,
        client_id,
        address,
    }: &GroupMember,
) -> impl Serialize {
    object! { group: sanitize(group), client_id: sanitize(client_id), address: sanitize(address) }
}

fn json_requests(old: &OldRequests) -> impl Serialize {
    let brokers: Vec<Subject> = old.brokers.iter().copied().map(Subject::Broker).collect();
    object! {
        request: old.request.name,
        version: old.version,
        count: old.count,
        brokers,
        clients: old.software.iter().map(|software| sanitize(&software_name(software))).collect::<Vec<_>>(),
        none_since: old.none_since.map(time),
        effect: old.request.effect,
    }
}
