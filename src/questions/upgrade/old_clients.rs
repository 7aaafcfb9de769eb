//! Adds old clients to the answer of `gate upgrade`.

use crate::checks::Severity;
use crate::judge::check_result::finding;
use crate::judge::question::GateQuery;
use crate::judge::summary::{first_clause, summarize};
use crate::probe::snapshot::Waiver;
use crate::questions::upgrade::client_advice::{self, OLD_CLIENTS};
use crate::questions::upgrade::clients::{ClientVerdict, OBSERVED, find_old_clients};
use crate::report::action::Action;
use crate::report::text::clause;
use crate::report::{FindingStatus, Fix, Problem, Report, Verdict, Warning};
use crate::signals::releases::running;
use crate::signals::subject::Subject;

/// One node only gets a warning, because the gate without `--only` decides about old clients.
pub(crate) fn with_old_clients(mut report: Report, query: &GateQuery<'_>) -> Report {
    let (view, snapshot) = (query.view(), query.snapshot);
    // Kafka 3.9 accepts all clients, and Kafka 4 has already refused old ones.
    let has_kafka_3 = view.known_brokers.iter().any(|id| running(view, Subject::Broker(*id)) < (4, 0));
    let to = view.upgrade_to.filter(|to| to.minor() >= (4, 0) && has_kafka_3 && report.verdict != Verdict::Done);
    let Some(to) = to else { return report };
    let clients = find_old_clients(snapshot, None, to, OBSERVED);
    let is_accepted = view.declared.accepted.contains(&Waiver::OldClients);
    let warning = match clients.answer() {
        ClientVerdict::NoneFound => None,
        ClientVerdict::Found if report.only.is_none() && !is_accepted => {
            let action = client_advice::action(&clients);
            return closed_by(Verdict::Blocked, client_advice::summary(&clients), action, report);
        }
        ClientVerdict::Found => Some(client_advice::summary(&clients)),
        ClientVerdict::Unknown
            if report.verdict == Verdict::Complete
                && report.only.is_none()
                && !is_accepted
                && let Some((id, error)) = clients.lost_metrics() =>
        {
            let message = format!("Can't check broker {id} for old clients: {}.", error.message);
            return closed_by(Verdict::Unknown, message, client_advice::action(&clients), report);
        }
        ClientVerdict::Unknown => client_advice::not_checked(&clients).filter(|_| report.only.is_none()),
    };
    let warning = warning.filter(|_| report.verdict == Verdict::Complete);
    report.warnings.extend(warning.map(|message| Warning { id: OLD_CLIENTS, subject: None, message }));
    report
}

/// Adds old clients to the other reasons. They aren't a check of the gate, because a blocked check hides what else is
/// missing, and an upgrade of clients can take weeks.
fn closed_by(verdict: Verdict, message: String, action: Option<Action>, mut report: Report) -> Report {
    let status = if verdict == Verdict::Blocked { FindingStatus::Blocked } else { FindingStatus::Unknown };
    let finding = finding(OLD_CLIENTS, status, Subject::Cluster, &message);
    let position = report.findings.partition_point(|other| other.status <= finding.status);
    report.findings.insert(position, finding);
    let problem = Problem {
        id: OLD_CLIENTS,
        check: None,
        error: None,
        severity: Severity::Critical,
        nodes: action.iter().flat_map(|action| action.nodes.clone()).collect(),
        clause: clause(&message),
        message,
        fix: Fix::Text(action.iter().map(|action| action.text.clone()).collect()),
    };
    if report.verdict == Verdict::Complete {
        // The steps of the open gate.
        report.actions.clear();
    }
    // Other actions come first, such as the start of a node that is down.
    report.actions.extend(action);
    if report.verdict == Verdict::Blocked {
        report.problems.push(problem);
    } else {
        report.problems.insert(0, problem);
        report.summary = summarize(verdict, first_clause(&report.problems).unwrap_or_default());
        report.verdict = verdict;
        report.access_denied = false;
    }
    report
}
