//! Whether only a person can settle an unknown answer, so that a retry is useless.

use crate::engine::check_result::CheckResult;
use crate::facts::start::has_no_process;
use crate::facts::subject::Subject;
use crate::facts::view::ClusterView;
use crate::probe::snapshot::trial::Outcome;
use crate::probe::snapshot::{Error, ErrorKind, Probe};

/// A doubt can end once a silent node responds, or a lost request succeeds.
pub(super) fn needs_person(results: &[CheckResult], view: &ClusterView<'_>) -> bool {
    let mut doubts = results.iter().filter(|it| it.closes_gate()).peekable();
    doubts.peek().is_some() && doubts.all(is_lasting) && !has_silent_node(view) && !has_lost_response(view.probe)
}

/// Kafka doesn't report the value, or only Java can try it.
fn is_lasting(doubt: &CheckResult) -> bool {
    matches!(
        doubt.error_kind(),
        Some(ErrorKind::NotTried | ErrorKind::NotListed | ErrorKind::JaasFileUnread | ErrorKind::ZookeeperLogin)
    )
}

/// A new controller has never run.
fn has_silent_node(view: &ClusterView<'_>) -> bool {
    let of_file = view.proposal.file_of.filter(|_| !view.proposal.is_provisioning());
    let mut nodes = view.known_brokers.iter().copied().map(Subject::Broker).chain(of_file);
    nodes.any(|node| view.node(node).is_err() && !has_no_process(view, node))
}

fn has_lost_response(probe: &Probe) -> bool {
    let mut errors = Vec::from_iter(probe.zookeeper.result.as_ref().err());
    if let Some(content) = &probe.content {
        errors.extend(content.zookeeper.result.as_ref().err());
        errors.extend(content.kraft.result.as_ref().err());
    }
    if let Some(trial) = &probe.trial {
        errors.extend(trial.reported.result.as_ref().err());
        errors.extend(&trial.privileges.error);
        let attempts = trial.host.iter().flat_map(|host| &host.attempts);
        errors.extend(attempts.filter_map(|attempt| match &attempt.outcome {
            Outcome::Failed(error) => Some(error),
            _ => None,
        }));
    }
    errors.into_iter().any(|error: &Error| error.kind.is_lost())
}
