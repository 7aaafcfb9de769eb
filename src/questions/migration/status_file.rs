//! What the file of a node adds to `status`: the reason why this node doesn't start or join.

use crate::engine::advice::acceptance::accept_risks;
use crate::engine::advice::actions::merge_remedies;
use crate::engine::advice::plan::rescues;
use crate::engine::check_result::{CheckResult, evaluate_subject, verdict};
use crate::engine::conclusion::{Case, Judgement};
use crate::engine::gate_answer::server_file::{check_file, reach_with_file, tried_file};
use crate::engine::problems::{add_new, dangers, find_problems};
use crate::facts::control::all_running_without_flag;
use crate::facts::zookeeper::ZOOKEEPER_REFUSES;
use crate::report::action::Action;
use crate::report::{FindingStatus, Reach, Report, ServerLog, Verdict};
use crate::rules::cluster_id::OTHER_CLUSTER;
use crate::rules::prelude::*;
use crate::rules::replicas::stray_records::NO_REPLACED_PARTITION;
use crate::rules::restarts::start::FORMER_SESSION_ENDED;
use crate::rules::restarts::transition::PROCESS_SETTLED;
use crate::rules::server_file::{NextFile, disks};
use crate::rules::settings::retention::RETENTION_APPLIED;
use crate::rules::topics::reported::brokers_without_replicas;

/// The results of the checks of a node's properties file. Empty without `--server-properties`.
pub(super) struct FileDiagnosis {
    pub(super) results: Vec<CheckResult>,
    /// Whether something else comes first, because a repair of the file wouldn't help or could do harm.
    is_secondary: bool,
    /// What a gate would object to, even if it doesn't affect the verdict of `status`.
    doubts: Vec<String>,
}

impl FileDiagnosis {
    pub(super) fn new(case: &Case<'_>, snapshot: &Snapshot) -> Self {
        let view = case.view();
        let mut results = check_file(view);
        let file = NextFile::of_question(view);
        let first_start = file.and_then(|file| check_first_start(file, snapshot));
        let doubts = describe_failures(first_start.as_ref().unwrap_or(&results));
        results.extend(file.map(|file| evaluate_subject(&NO_REPLACED_PARTITION, view, file.node)));
        results.extend(file.and_then(|file| unreported_transition(file.node, case)));
        if let Some(stopped) = file.filter(|file| !file.trial.is_running) {
            let of_start =
                [&RETENTION_APPLIED, &FORMER_SESSION_ENDED].map(|it| evaluate_subject(it, view, stopped.node));
            results.extend(of_start.into_iter().filter(CheckResult::has_failed));
        }
        if file.is_some_and(|file| file.trial.is_running) {
            // The node is running, so an unknown result only matters for its next start, which a gate checks.
            results
                .iter_mut()
                .filter(|it| it.finding.status == FindingStatus::Unknown)
                .for_each(CheckResult::skip);
        }
        // A wrong file can be the cause of `other-cluster`.
        let has_danger = dangers(&case.results).any(|danger| danger.check.id != OTHER_CLUSTER.id);
        let is_peer_down = case
            .outages
            .iter()
            .any(|it| it.node.is_some() && it.node != view.proposal.file_of)
            || ZOOKEEPER_REFUSES.truth(view, Subject::Cluster).is_proven();
        Self {
            is_secondary: has_danger || is_peer_down && verdict(&results) != Verdict::Blocked,
            results,
            doubts,
        }
    }

    pub(super) fn add_problems(
        &self,
        Judgement {
            verdict: of_cluster,
            mut problems,
        }: Judgement,
        view: &ClusterView<'_>,
    ) -> Judgement {
        let of_file = verdict(&self.results);
        let own = find_problems(of_file, &self.results, &[], view);
        if own.is_empty() {
            return Judgement {
                verdict: of_cluster,
                problems,
            };
        }
        problems.retain(|problem| own.iter().all(|it| it.id != problem.id));
        Judgement {
            verdict: if of_file == Verdict::Blocked || of_cluster.is_yes() {
                of_file
            } else {
                of_cluster
            },
            problems: if self.is_secondary {
                [problems, own]
            } else {
                [own, problems]
            }
            .concat(),
        }
    }

    /// The actions that repair the file. `None` if the advice for the cluster applies instead.
    pub(super) fn repairs(&self, case: &Case<'_>) -> Option<Vec<Action>> {
        let mut actions = merge_remedies(
            self.results.iter().filter(|it| it.closes_gate() && !self.is_secondary),
            case.view(),
        );
        let first = actions.first_mut()?;
        // The problem of a doubt has the id of its error.
        add_new(
            &mut first.solves,
            self.results.iter().filter_map(|it| Some(it.error_kind()?.id())),
        );
        if verdict(&self.results) == Verdict::Blocked {
            actions.extend(rescues(&self.results, case.view()));
        }
        // Only a gate can accept a process that hangs.
        let mut of_file = self.results.clone();
        of_file.retain(|it| it.check.id != PROCESS_SETTLED.id);
        actions.extend(accept_risks(case.question.clone(), &of_file, false, case.view()));
        Some(actions)
    }

    /// A gate can omit what the running node already does. Here, any part that wasn't tried can be the cause.
    pub(super) fn reach(&self, view: &ClusterView<'_>) -> Reach {
        let mut reach = tried_file(view, &self.results, false).map_or_default(|file| reach_with_file(view, file));
        let Some(file) = reach.file.as_mut().filter(|file| file.fits == Some(true)) else {
            return reach;
        };
        if !self.doubts.is_empty() {
            file.fits = None;
        }
        let of_root = NextFile::of_question(view).and_then(disks::directory_of_root);
        let rights = of_root.map(|it| format!("the rights of the user of Kafka, because {} belongs to root", it.path));
        let of_next_start = self.doubts.iter().cloned().chain(rights);
        reach.not_tried.splice(0..0, of_next_start);
        reach.not_tried.append(&mut reach.background);
        reach
    }
}

/// The failure of a node that is starting or stopping, if no other node misses it. Otherwise, its outage reports that.
fn unreported_transition(node: Subject, case: &Case<'_>) -> Option<CheckResult> {
    let is_reported = case.outages.iter().any(|outage| outage.node == Some(node));
    Some(evaluate_subject(&PROCESS_SETTLED, case.view(), node)).filter(|it| it.has_failed() && !is_reported)
}

/// The results of the gate for a new controller, which knows that every line of the file is unproven. `None` for any
/// other node.
fn check_first_start(file: NextFile<'_, '_>, snapshot: &Snapshot) -> Option<Vec<CheckResult>> {
    let mode = file.settings.mode();
    if mode != Mode::MigratingController || file.trial.is_running || !all_running_without_flag(file.view).is_proven() {
        return None;
    }
    let mut view = ClusterView::latest(snapshot);
    view.proposal.file_of = Some(file.node);
    view.proposal.mode = Some(mode);
    Some(check_file(&view))
}

/// Each text follows `Not checked:`.
fn describe_failures(results: &[CheckResult]) -> Vec<String> {
    let describe = |it: &CheckResult| format!("the next start, for which a gate reports: {}", it.finding.text);
    results.iter().filter(|it| it.closes_gate()).map(describe).collect()
}

/// Whether the log of the node might explain the report. A problem without nodes can have its cause on any of them.
pub(crate) fn is_down_or_stuck(node: Subject, report: &Report, view: &ClusterView<'_>) -> bool {
    let concerns_node = |nodes: &[Subject]| nodes.is_empty() || nodes.iter().any(|it| it.id() == node.id());
    view.node(node).is_err()
        || report.faults().any(|problem| concerns_node(&problem.nodes))
        || brokers_without_replicas(view).any(|id| node == Subject::Broker(id))
}

pub(crate) const CORRECT_LOGGED_ERROR: Remedy = Remedy::new(
    "correct-logged-error",
    "Find the cause of the quoted error before you take another step. If the error is harmless, status without \
     --server-properties names that step.",
);

/// A log changes no verdict. But in a report without faults, its error replaces the advice to go on.
pub(crate) fn add_log(report: &mut Report, log: Option<ServerLog>) {
    if log.as_ref().is_some_and(ServerLog::has_error) && report.faults().next().is_none() {
        report.actions = vec![Action::plain(&CORRECT_LOGGED_ERROR)];
    }
    report.server_log = log;
}
