//! The flags of an everyday rolling restart.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

use crate::cli::args::{ProbeArgs, StepArgs};
use crate::cli::config::{self, CliError};
use crate::cli::usage::Usage;
use crate::engine::gate::{Gate, Parameter};
use crate::probe::snapshot::{Depth, NodeId, Snapshot};
use crate::questions::rolling_restart::running_processes;
use crate::questions::since::other_cluster;

#[derive(Debug, Clone)]
pub(super) struct RollingRestart {
    /// The snapshot from the start of the rolling restart. It is `None` if the restart begins with this question.
    start: Option<Arc<Snapshot>>,
    skipped: BTreeSet<NodeId>,
    leaders_back: bool,
}

impl RollingRestart {
    /// `None` unless the question is about a rolling restart.
    pub(super) fn read(
        gate: &Gate,
        start: Option<&Path>,
        step: &StepArgs,
        probe: &ProbeArgs,
    ) -> Result<Option<Self>, CliError> {
        let is_restart = gate.parameter == Parameter::Nodes;
        let begins = is_restart && step.needs_next && probe.snapshot.is_some() && step.arguments.is_empty();
        let start = match start {
            Some(file) if is_restart => Some(Arc::new(config::recording("--restarted-since", file, Depth::Stage)?)),
            Some(_) => return Err(super::without_restart()),
            None if begins => None,
            None => return refuse_flags(step).map(|()| None),
        };
        if step.arguments.len() > 1 {
            return Err(
                Usage::misplaced("restarted-since", "takes one node or none. For rounds, use --at-once").into(),
            );
        }
        Ok(Some(Self {
            start,
            skipped: step.skip.clone().unwrap_or_default(),
            leaders_back: step.leaders_back,
        }))
    }

    /// Returns the snapshot with the processes that must end.
    pub(super) fn apply(&self, current: &Snapshot) -> Result<Snapshot, CliError> {
        let start = self.start.as_deref().unwrap_or(current);
        // With a snapshot of another cluster, every node would seem to have restarted.
        if let Some(id) = other_cluster(start, current) {
            return Err(Usage::invalid(
                "restarted-since",
                format!("this is a snapshot of another cluster, {id}"),
            )
            .into());
        }
        let mut snapshot = current.clone();
        snapshot.expected.former_processes = running_processes(start);
        snapshot.expected.skipped.clone_from(&self.skipped);
        snapshot.expected.leaders_back = self.leaders_back;
        Ok(snapshot)
    }
}

pub(super) fn refuse_flags(step: &StepArgs) -> Result<(), CliError> {
    let flag = step
        .skip
        .as_ref()
        .map(|_| "skip")
        .or(step.leaders_back.then_some("leaders-back"));
    flag.map_or(Ok(()), |flag| {
        Err(Usage::misplaced(flag, "needs gate restart with --restarted-since").into())
    })
}
