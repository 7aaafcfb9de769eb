//! `--server-properties` and `-o properties`: adds the next file of a node to a snapshot, and writes it.

use std::path::PathBuf;
use std::sync::Arc;

use crate::cli::args::StepArgs;
use crate::cli::config::CliError;
use crate::cli::streams::write_like;
use crate::cli::usage::Usage;
use crate::engine::gate::{Arguments, Gate, GateQuery};
use crate::engine::gate_answer::server_file::change_of_step;
use crate::facts::cluster::cluster_ids;
use crate::facts::subject::Subject;
use crate::facts::view::ClusterView;
use crate::kafka::server_properties::ServerProperties;
use crate::probe::Plan;
use crate::probe::network::Network;
use crate::probe::pool::ConnectionPool;
use crate::probe::snapshot::trial::Trial;
use crate::probe::snapshot::{NodeId, Snapshot};
use crate::probe::trial::{self, Surroundings};
use crate::report::{Report, exit};

#[derive(Debug, Clone)]
pub(super) struct ServerFile {
    id: NodeId,
    path: PathBuf,
    content: ServerProperties,
    /// From `-o properties`.
    next: Option<PathBuf>,
}

impl ServerFile {
    /// `None` without the flag. `id` is the only node in the question.
    pub(super) fn read(gate: &Gate, step: &StepArgs, id: Option<NodeId>) -> Result<Option<Self>, CliError> {
        let Some(path) = step.server_properties.clone() else { return Ok(None) };
        if !gate.takes_file() {
            return Err(Usage::misplaced("server-properties", "is only for a gate that starts a node").into());
        }
        let id = id.ok_or_else(|| Usage::misplaced("server-properties", "needs one node, such as gate restart 2"))?;
        let content = ServerProperties::read(&path).map_err(|reason| unusable(&path, &reason))?;
        Ok(Some(Self { id, path, content, next: step.next_file.clone() }))
    }

    /// Returns the file that was tried.
    pub(super) async fn add_to<N: Network>(
        &self,
        snapshot: &mut Snapshot,
        (gate, arguments): (&'static Gate, &Arguments),
        pool: &Arc<ConnectionPool<N>>,
        plan: &Plan,
    ) -> Result<ServerProperties, CliError> {
        let (mut file, node) = (self.content.clone(), arguments.nodes.first().copied());
        let node = node.unwrap_or(Subject::Controller(self.id));
        let mut trial = trial::read(pool, plan, &file, &self.surroundings(snapshot, node)).await;
        if self.next.is_some() {
            store(snapshot, trial.clone());
            let change = change_of_step(&GateQuery::new(gate, arguments, snapshot));
            file = file.edited(change.edits(&trial.settings)).map_err(|reason| unusable(&self.path, &reason))?;
            trial = trial::read(pool, plan, &file, &self.surroundings(snapshot, node)).await;
            trial.changes = Some(self.content.differences(&file));
        }
        trial.path = self.next.as_ref().unwrap_or(&self.path).display().to_string();
        trial.host = trial::try_host(plan, &file, &trial, &self.surroundings(snapshot, node)).await;
        store(snapshot, trial);
        Ok(file)
    }

    fn surroundings<'a>(&self, snapshot: &'a Snapshot, node: Subject) -> Surroundings<'a> {
        let view = ClusterView::latest(snapshot);
        let brokers = view.known_brokers.iter().filter_map(|id| Some((*id, view.broker(*id).ok()?.0)));
        Surroundings {
            id: self.id,
            node: view.node(node).ok(),
            brokers: brokers.collect(),
            cluster_id: cluster_ids(&view).keys().next().copied(),
        }
    }

    /// A script that ignores the exit code must not find a file for a step that is forbidden.
    pub(super) fn write_if_open(&self, tried: &ServerProperties, report: &Report) -> Result<(), CliError> {
        let Some(next) = self.next.as_ref().filter(|_| report.is_open_gate()) else { return Ok(()) };
        write_like(&self.path, next, tried.bytes())
            .map_err(|error| CliError::new(&exit::OUTPUT, format!("can't write the output: {error}")))
    }
}

fn store(snapshot: &mut Snapshot, trial: Trial) {
    if let Some(probe) = snapshot.probes.last_mut() {
        probe.trial = Some(Box::new(trial));
    }
}

fn unusable(path: &std::path::Path, reason: &str) -> CliError {
    CliError::new(&exit::CONFIG, format!("{}: {reason}", path.display()))
}
