//! Asks each gate with its arguments.

use kraft_check::engine::gate::{Arguments, Gate};
use kraft_check::facts::subject::{Member, Subject};
use kraft_check::framework::step::Stage;
use kraft_check::kafka::TargetRelease;
use kraft_check::probe::snapshot::Snapshot;
use kraft_check::questions::{GATES, ask};
use kraft_check::report::Report;

/// The gate before this stage.
pub(crate) fn gate(stage: &Stage, only: Option<Subject>, snapshot: &Snapshot) -> Report {
    ask_for(stage.id, only.as_slice(), None, snapshot)
}

pub(crate) fn rollback(only: Option<Subject>, snapshot: &Snapshot) -> Report {
    ask_for("rollback", only.as_slice(), None, snapshot)
}

pub(crate) fn restart(nodes: &[Subject], snapshot: &Snapshot) -> Report {
    ask_for("restart", nodes, None, snapshot)
}

/// `gate upgrade RELEASE`, or without a release `gate finalize-upgrade`.
pub(crate) fn upgrade(to: Option<TargetRelease>, only: Option<Subject>, snapshot: &Snapshot) -> Report {
    ask_for(
        if to.is_some() { "upgrade" } else { "finalize-upgrade" },
        only.as_slice(),
        to,
        snapshot,
    )
}

/// For the gates that add, replace or remove a node.
pub(crate) fn membership(gate: &'static Gate, member: &Member, snapshot: &Snapshot) -> Report {
    ask(
        gate,
        &Arguments {
            member: Some(member.clone()),
            ..Arguments::default()
        },
        snapshot,
    )
}

pub(crate) fn ask_for(name: &str, nodes: &[Subject], to: Option<TargetRelease>, snapshot: &Snapshot) -> Report {
    let gate = GATES.iter().find(|gate| gate.name() == name).expect("a gate");
    ask(
        gate,
        &Arguments {
            nodes: nodes.to_vec(),
            to,
            ..Arguments::default()
        },
        snapshot,
    )
}
