//! Whether the next step of an upgrade to Kafka 4 may be taken now.

use crate::checks::Severity;
use crate::checks::step::Gate;
use crate::judge::evaluated::finding;
use crate::judge::gate::{Judged, done_by, done_by_all, remaining};
use crate::judge::plan::{self, gate_command};
use crate::judge::results::Results;
use crate::judge::sentences::clause;
use crate::judge::summary::{first_clause, labelled};
use crate::kafka::TargetRelease;
use crate::kafka::releases::changed_settings::defect;
use crate::probe::snapshot::Snapshot;
use crate::questions::migration::stages::checks_of_gate;
use crate::questions::upgrade::client_advice::{self, OLD_CLIENTS};
use crate::questions::upgrade::clients::{Answer, OBSERVED, find_old_clients};
use crate::questions::upgrade::signals::running;
use crate::questions::upgrade::to_kafka_3_9::INSTALL_3_9;
use crate::questions::upgrade::to_kafka_4::{INSTALL_RELEASE, UPGRADE_ID, UPGRADE_NODE};
use crate::report::{Action, FindingStatus, Fix, Note, Problem, Report, Verdict};
use crate::signals::subject::Subject;
use crate::signals::view::ClusterView;

/// `only` asks whether this node may get the new release now. Without `to`, the newest release of a node counts.
#[must_use]
pub fn upgrade(gate: &'static Gate, to: Option<TargetRelease>, only: Option<Subject>, snapshot: &Snapshot) -> Report {
    let view = &Results::of(snapshot).for_upgrade(to);
    let done = match only {
        Some(node) => done_by(gate, node, view),
        None => done_by_all(gate.done, view),
    };
    let judged = Judged::of(gate, only, &checks_of_gate(None, gate), done, view);
    let report = judged.report(&[], |verdict, judged| match verdict {
        Verdict::Done => Vec::new(),
        Verdict::Complete => {
            remaining(gate, only, view).into_iter().map(|action| with_precondition(action, only, view)).collect()
        }
        _ => plan::next(&judged.evaluated, &judged.outages, view),
    });
    let Some(to) = to.filter(|_| report.verdict != Verdict::Done) else { return report };
    // Kafka 3.9 accepts all clients, and Kafka 4 has already refused old ones.
    let has_kafka_3 = view.known_brokers.iter().any(|id| running(view, Subject::Broker(*id)) < (4, 0));
    if to.minor() >= (4, 0) && has_kafka_3 { with_old_clients(report, to, snapshot) } else { report }
}

/// One node only gets a warning, because the gate without `--only` decides about old clients.
fn with_old_clients(mut report: Report, to: TargetRelease, snapshot: &Snapshot) -> Report {
    let clients = find_old_clients(snapshot, None, to, OBSERVED);
    let warning = match clients.answer() {
        Answer::NoneFound => None,
        Answer::Found if report.only.is_none() && !snapshot.expected.accepts_defects => {
            let action = client_advice::action(&clients);
            return closed_by(Verdict::Blocked, client_advice::summary(&clients), action, report);
        }
        Answer::Found => Some(client_advice::summary(&clients)),
        Answer::Unknown
            if report.verdict == Verdict::Complete
                && report.only.is_none()
                && !snapshot.expected.accepts_defects
                && let Some((id, error)) = clients.lost_metrics() =>
        {
            let message = format!("Can't check broker {id} for old clients: {}.", error.message);
            return closed_by(Verdict::Unknown, message, client_advice::action(&clients), report);
        }
        Answer::Unknown => client_advice::not_checked(&clients).filter(|_| report.only.is_none()),
    };
    let warning = warning.filter(|_| report.verdict == Verdict::Complete);
    report.warnings.extend(warning.map(|message| Note { id: OLD_CLIENTS, subject: None, message }));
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
        report.summary = labelled(false, verdict, first_clause(&report.problems).unwrap_or_default());
        report.verdict = verdict;
        report.access_denied = false;
    }
    report
}

/// The answer for one node is this precondition.
fn with_precondition(action: Action, only: Option<Subject>, view: &ClusterView<'_>) -> Action {
    let Some(to) = view.upgrade_to.filter(|_| [UPGRADE_NODE, INSTALL_RELEASE, INSTALL_3_9].contains(&action.id)) else {
        return action;
    };
    let defect = defect(to).filter(|_| to.patch.is_none());
    let advice = defect.map(|defect| format!(" Install {} or later. Before, {}.", defect.fixed, defect.effect));
    let action = Action { text: action.text + &advice.unwrap_or_default(), ..action };
    if only.is_some() {
        return action;
    }
    let to = to.to_string();
    let accept = view.declared.accepts_defects.then_some("--accept-known-defects");
    let only_if = Some(gate_command([UPGRADE_ID, "--to", &to].into_iter().chain(accept)));
    Action { only_if, ..action }
}
