//! The way to a newer release of Kafka.

use crate::checks::scope::Scope;
use crate::checks::step::Step;
use crate::judge::actions::gate_command;
use crate::judge::evaluator::Evaluator;
use crate::judge::gate::{Judged, done_by, done_by_all, remaining};
use crate::judge::plan::next_actions;
use crate::kafka::TargetRelease;
use crate::kafka::releases::changed_settings::defect;
use crate::probe::snapshot::{Depth, Snapshot};
use crate::questions::migration::stages::checks_of_gate;
use crate::questions::upgrade::old_clients::with_old_clients;
use crate::questions::upgrade::to_kafka_3_9::{INSTALL_3_9, UPGRADE_TO_3_9};
use crate::questions::upgrade::to_kafka_4::{INSTALL_RELEASE, UPGRADE_ID, UPGRADE_NODE};
use crate::questions::{Answer, Gate};
use crate::report::{Action, Report, Verdict};
use crate::signals::releases::running;
use crate::signals::subject::Subject;
use crate::signals::view::ClusterView;

pub static UPGRADE: Gate = Gate {
    only: Some(Scope::Nodes),
    depth: Depth::Upgrade,
    ..Gate::new(
        &crate::questions::upgrade::to_kafka_4::UPGRADE,
        Answer::Release(|to, only, snapshot| {
            let gate =
                if to.minor() < (4, 0) { &UPGRADE_TO_3_9 } else { &crate::questions::upgrade::to_kafka_4::UPGRADE };
            upgrade(gate, Some(to), only, snapshot)
        }),
    )
};

/// The last step, which can't be undone.
pub static FINALIZE_UPGRADE: Gate = Gate {
    depth: Depth::Upgrade,
    ..Gate::new(
        &crate::questions::upgrade::to_kafka_4::FINALIZE_UPGRADE,
        Answer::Cluster(|only, snapshot| {
            upgrade(&crate::questions::upgrade::to_kafka_4::FINALIZE_UPGRADE, None, only, snapshot)
        }),
    )
};

/// `only` asks whether this node may get the new release now. Without `to`, the newest release of a node counts.
#[must_use]
pub fn upgrade(gate: &'static Step, to: Option<TargetRelease>, only: Option<Subject>, snapshot: &Snapshot) -> Report {
    let view = &Evaluator::of(snapshot).for_upgrade(to);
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
        _ => next_actions(&judged.results, &judged.outages, view),
    });
    let Some(to) = to.filter(|_| report.verdict != Verdict::Done) else { return report };
    // Kafka 3.9 accepts all clients, and Kafka 4 has already refused old ones.
    let has_kafka_3 = view.known_brokers.iter().any(|id| running(view, Subject::Broker(*id)) < (4, 0));
    if to.minor() >= (4, 0) && has_kafka_3 { with_old_clients(report, to, snapshot) } else { report }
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
