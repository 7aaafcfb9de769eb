//! `--server-properties` and `-o properties`: adds the next file of a node to a snapshot, and writes it.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::cli::NEEDS_FILE;
use crate::cli::args::StepArgs;
use crate::cli::config::CliError;
use crate::cli::config::client::trust::refuse_readers_of_node;
use crate::cli::streams::write_like;
use crate::cli::usage::Usage;
use crate::cli::values::Override;
use crate::engine::gate::{Arguments, Gate, GateQuery};
use crate::engine::gate_answer::server_file::edits_of_file;
use crate::facts::cluster::required_cluster_id;
use crate::facts::node::Life;
use crate::facts::subject::Subject;
use crate::facts::view::ClusterView;
use crate::kafka::files::{watched, watched_between_waits};
use crate::kafka::server_log::masking::Secrets;
use crate::kafka::server_properties::ServerProperties;
use crate::kafka::server_properties::settings::{Mode, Settings, ZOOKEEPER};
use crate::probe::pool::ConnectionPool;
use crate::probe::snapshot::trial::Trial;
use crate::probe::snapshot::{MetadataLog, NodeId, Snapshot};
use crate::probe::trial::former_file::FormerFile;
use crate::probe::trial::{KnownFiles, Present, ServiceHints, Surroundings, node_id, restart};
use crate::probe::zookeeper::ConnectString;
use crate::probe::{ContentPlan, Plan};
use crate::report::{Report, exit};
use crate::rules::topics::reported::{leads_alone, reported_topics, supplied_topics};

pub(super) const FILES_OF_NODE: &str = "the files and directories of the node";

#[derive(Debug, Clone)]
pub(super) struct ServerFile {
    id: NodeId,
    /// The path in `--server-properties`. It is `None` for a new controller that has no file yet.
    path: Option<PathBuf>,
    content: ServerProperties,
    former: Option<FormerFile>,
    installed_as: Option<PathBuf>,
    /// Where `-o properties` writes the next file.
    next: Option<PathBuf>,
    /// The values of `--override`, or `None` if that flag isn't set.
    overrides: Option<Vec<(String, String)>>,
    restart_command: Option<String>,
}

impl ServerFile {
    /// Reads the file for a gate. Returns `None` if neither `--server-properties` nor `-o properties` is set. `id` is
    /// the only node in the question.
    pub(super) fn read(gate: &Gate, step: &StepArgs, id: Option<NodeId>) -> Result<Option<Self>, CliError> {
        let path = step.server_properties.clone();
        let next = step.next_file.clone();
        match (&path, &next) {
            (None, None) => return Ok(None),
            (None, Some(_)) if !gate.starts_controllers => return Err(Usage::invalid("output", NEEDS_FILE).into()),
            (None, Some(_)) if id.is_none() => {
                return Err(Usage::invalid(
                    "output",
                    "properties needs one controller, such as gate quorum-provisioned 3001",
                )
                .into());
            }
            _ => {}
        }
        if !gate.takes_file() {
            return Err(Usage::misplaced("server-properties", "is only for a gate that starts a node").into());
        }
        let id = id.ok_or_else(|| Usage::misplaced("server-properties", "needs one node, such as gate restart 2"))?;
        let read = |path: &PathBuf| ServerProperties::read(path).map_err(|reason| unusable(path, &reason));
        let is_of_container = next
            .as_ref()
            .and_then(|it| it.extension())
            .is_some_and(|it| it == "env");
        let empty = if is_of_container {
            ServerProperties::of_container
        } else {
            ServerProperties::default
        };
        let content = path.as_ref().map(read).transpose()?.unwrap_or_else(empty);
        let former = step.former_properties.clone();
        let former = former.map(|path| read(&path).map(|content| FormerFile { path, content }));
        Ok(Some(Self {
            id,
            path,
            content,
            former: former.transpose()?,
            installed_as: step.unattended.installed_as.clone(),
            next,
            overrides: overrides(&step.overrides),
            restart_command: step.unattended.restart_command.clone(),
        }))
    }

    /// Reads the file and finds the node that it belongs to, because the question of `status` names no node.
    pub(super) fn with_node(path: &Path, flags: &[Override]) -> Result<(Self, Subject), CliError> {
        let content = ServerProperties::read(path).map_err(|reason| unusable(path, &reason))?;
        let overrides = overrides(flags);
        let settings = content
            .clone()
            .started_with(overrides.as_deref().unwrap_or_default(), BTreeMap::new())
            .settings(|_| false);
        let id = watched(FILES_OF_NODE, || node_id(&settings))
            .ok_or_else(|| unusable(path, "neither the file nor its log directories have the id of a node"))?;
        let node = if settings.mode().is_broker() {
            Subject::Broker(id)
        } else {
            Subject::Controller(id)
        };
        Ok((
            Self {
                id,
                path: Some(path.to_owned()),
                content,
                former: None,
                installed_as: None,
                next: None,
                overrides,
                restart_command: None,
            },
            node,
        ))
    }

    /// Returns the file that was tried.
    pub(super) async fn add_to(
        &self,
        snapshot: &mut Snapshot,
        node: Option<Subject>,
        step: Option<(&'static Gate, &Arguments)>,
        pool: &Arc<ConnectionPool>,
        plan: &Plan,
    ) -> Result<ServerProperties, CliError> {
        watched_between_waits(FILES_OF_NODE, self.try_and_store(snapshot, node, step, pool, plan)).await
    }

    async fn try_and_store(
        &self,
        snapshot: &mut Snapshot,
        node: Option<Subject>,
        step: Option<(&'static Gate, &Arguments)>,
        pool: &Arc<ConnectionPool>,
        plan: &Plan,
    ) -> Result<ServerProperties, CliError> {
        let node = node.unwrap_or(Subject::Controller(self.id));
        let hints = ServiceHints {
            restart_command: self.restart_command.as_deref(),
            files: [&self.next, &self.path, &self.installed_as].map(Option::as_deref),
        };
        let around = self.surroundings(snapshot, node);
        let mut present = Present::read(pool, plan, &around, &self.content, hints).await;
        let overrides = self.overrides.as_deref().unwrap_or_default();
        present.find_former_file(self.known_files(), &self.lines(), overrides, &around);
        let content = self
            .content
            .for_node(present.reported(), around.node.is_some())
            .map_err(|reason| unusable(&self.path.clone().unwrap_or_default(), &reason))?;
        let mut file = content.clone();
        if let Some((next, (gate, arguments))) = self.next.as_ref().zip(step) {
            let (trial, _) = present.try_lines(&file, self.overrides.as_deref(), &around);
            store(snapshot, Some(trial));
            let edits = edits_of_file(&GateQuery::new(gate, arguments, snapshot));
            file = file.edited(&edits).map_err(|reason| unusable(next, &reason))?;
        }
        let around = self.surroundings(snapshot, node);
        let (mut trial, whole) = present.try_lines(&file, self.overrides.as_deref(), &around);
        trial.changes = self.next.is_some().then(|| content.differences(&file));
        trial.container = file.container();
        trial.path.extend(
            self.next
                .as_ref()
                .or(self.path.as_ref())
                .map(|path| path.display().to_string()),
        );
        refuse_readers_of_node(plan, &trial.settings)?;
        present
            .try_host(plan, &whole, self.path.as_deref(), &mut trial, &around)
            .await;
        Box::pin(present.test_privileges(&whole, &mut trial, &around)).await;
        if let Some(command) = &self.restart_command {
            restart::add_effect(command, &mut trial).await;
        }
        let open_listener = Box::pin(present.test_open_listener(&trial, &around)).await;
        store(snapshot, Some(trial));
        if let Some(probe) = snapshot.probes.last_mut().filter(|_| open_listener.is_some()) {
            probe.open_listener = open_listener;
        }
        Ok(file)
    }

    /// With `-o properties`, the file in `--server-properties` is the present one.
    fn known_files(&self) -> KnownFiles<'_> {
        let path = self.path.as_deref();
        KnownFiles {
            backup: self.former.as_ref(),
            installed: self.installed_as.as_deref().or(path.filter(|_| self.next.is_some())),
            next: path.filter(|_| self.next.is_none()),
        }
    }

    fn surroundings<'a>(&self, snapshot: &'a Snapshot, node: Subject) -> Surroundings<'a> {
        let view = ClusterView::latest(snapshot);
        let brokers = view
            .known_brokers
            .iter()
            .filter_map(|id| Some((*id, view.broker(*id).ok()?.0)));
        let controllers = view
            .known_controllers
            .iter()
            .filter_map(|id| Some((*id, view.controller(*id).ok()?)));
        let probed = view
            .nodes()
            .filter(|(other, _)| other.and_then(Subject::id) == Some(self.id))
            .map(|it| &it.1.endpoint);
        let registered = view
            .log()
            .ok()
            .and_then(|log| log.records.brokers.iter().find(|it| it.id == self.id));
        let registered = registered
            .into_iter()
            .flat_map(|it| &it.listeners)
            .map(|it| &it.endpoint);
        let last_run = view.log().ok().and_then(|log| last_run(log.records, node));
        Surroundings {
            last_mode: last_run.map(|(mode, _)| mode),
            registered_at: last_run.and_then(|(_, at)| at),
            addresses: probed.chain(registered).collect(),
            is_absent: !matches!(view.observed_life(node), Life::Runs(_) | Life::SeemsToRun),
            leads_alone: leads_alone(&view, self.id),
            id: self.id,
            node: view.node(node).ok(),
            brokers: brokers.collect(),
            controllers: controllers.collect(),
            topics: view.probe.topic_ids.result.as_ref().map_or(&[], |ids| &ids.topics),
            degraded: reported_topics(&view)
                .0
                .first()
                .map_or(&[], |(_, topics)| topics.degraded.as_slice()),
            supplied_topics: supplied_topics(&view, self.id),
            cluster_id: required_cluster_id(&view),
        }
    }

    /// The lines of the file, before they have been tried on the host.
    fn lines(&self) -> Settings {
        let overrides = self.overrides.as_deref().unwrap_or_default();
        let file = self.content.clone().started_with(overrides, BTreeMap::new());
        file.settings(|_| false)
    }

    /// `None` unless the file is that of a broker that uses ZooKeeper.
    pub(super) fn zookeeper(&self) -> Option<ConnectString> {
        let lines = self.lines();
        ConnectString::parse(lines.value(ZOOKEEPER).filter(|_| !lines.mode().is_kraft())?)
    }

    /// Lets `find` see the lines of the file in a snapshot.
    pub(super) fn with_lines<T>(&self, snapshot: &mut Snapshot, find: impl FnOnce(&Snapshot) -> T) -> T {
        let trial = Trial {
            id: self.id,
            settings: self.lines(),
            ..Trial::default()
        };
        store(snapshot, Some(trial));
        let found = find(snapshot);
        store(snapshot, None);
        found
    }

    /// An authorizer that allows everyone only changes the rights of clients if the cluster has ACLs.
    pub(super) fn content_plan(&self) -> ContentPlan {
        if self.content.allows_everyone() {
            ContentPlan::WithoutAuthorizer
        } else {
            ContentPlan::Never
        }
    }

    pub(super) fn secrets(&self) -> Secrets {
        let overrides = self.overrides.iter().flatten().cloned();
        Secrets::of(self.content.properties().into_iter().chain(overrides))
    }

    /// Writes the next file only if the gate is open. A script that ignores the exit code must not find a file for a
    /// step that is forbidden.
    pub(super) fn write_if_open(&self, tried: &ServerProperties, report: &Report) -> Result<(), CliError> {
        let Some(next) = self.next.as_ref() else {
            return Ok(());
        };
        if !report.is_open_gate() {
            return Ok(());
        }
        write_like(self.path.as_deref(), next, tried.bytes())
            .map_err(|error| CliError::new(&exit::OUTPUT, format!("can't write the output: {error}")))
    }
}

/// The mode and the time of the last registration. A broker without one has never left ZooKeeper.
fn last_run(log: &MetadataLog, node: Subject) -> Option<(Mode, Option<i64>)> {
    if let Subject::Controller(id) = node {
        let own = log.controllers.iter().find(|it| it.id == id)?;
        let mode = if own.zk_migration_ready {
            Mode::MigratingController
        } else {
            Mode::Controller
        };
        return Some((mode, log.snapshot_end.is_none().then_some(own.at)));
    }
    let Some(own) = log.brokers.iter().find(|it| Some(it.id) == node.id()) else {
        return Some((Mode::Zookeeper, None));
    };
    let mode = if own.migrating {
        Mode::Migration
    } else {
        Mode::KraftBroker
    };
    Some((
        mode,
        log.snapshot_end.is_none_or(|end| own.epoch >= end).then_some(own.at),
    ))
}

fn overrides(flags: &[Override]) -> Option<Vec<(String, String)>> {
    (!flags.is_empty()).then(|| flags.iter().filter_map(|it| it.0.clone()).collect())
}

fn store(snapshot: &mut Snapshot, trial: Option<Trial>) {
    if let Some(probe) = snapshot.probes.last_mut() {
        probe.trial = trial.map(Box::new);
    }
}

fn unusable(path: &Path, reason: &str) -> CliError {
    CliError::new(&exit::CONFIG, format!("{}: {reason}", path.display()))
}
