//! Finds out whether this is the host of the node, and tries its disks, listeners and connections. The node's file
//! can't switch that off.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use super::damage::{Findings, Inspection};
use super::process::Process;
use super::user::{READ, User, account_of_kafka};
use super::{
    Present, Surroundings, authorities, connections, disks, is_here, is_own, limits, listeners, own_file, partitions,
    require_static, users,
};
use crate::kafka::connection::Limits;
use crate::kafka::endpoint::is_local;
use crate::kafka::files::is_same_file;
use crate::kafka::model::topics::IdentifiedTopic;
use crate::kafka::server_properties::ServerProperties;
use crate::kafka::server_properties::settings::Mode;
use crate::kafka::server_properties::settings::{LOG_DIRS, Listener, Settings, ZOOKEEPER_TLS, items};
use crate::probe::Plan;
use crate::probe::history::NodeLogin;
use crate::probe::snapshot::trial::{
    Directory, DirectoryContent, Host, JAAS_FILE, NodeProcess, PROVIDER_FILES, Peer, Trait, Trial, ZOOKEEPER_STORES,
    cluster_id_of,
};
use crate::probe::snapshot::{Endpoint, Partition};
use crate::probe::topic_ids::{has_topic_ids, read_topics};
use crate::probe::trial::migration_state;

impl Present {
    /// Adds nothing on another host, whose disks, keys and firewall prove nothing. `path` is where `file` was read.
    pub async fn try_host(
        &self,
        plan: &Plan,
        file: &ServerProperties,
        path: Option<&Path>,
        trial: &mut Trial,
        around: &Surroundings<'_>,
    ) {
        let settings = &trial.settings;
        let limits = limits(plan);
        let mut directories = disks::identify(&settings.directories());
        let is_outside = file.is_of_container()
            && directories
                .iter()
                .chain(&self.directories)
                .all(|it| it.content == DirectoryContent::Missing);
        // A container has the address of its host, but other paths.
        let is_host = self
            .is_host(&directories, settings, around, limits)
            .await
            .filter(|is_host| !(*is_host && is_outside));
        trial.is_host_unknown = is_host.is_none();
        if is_host != Some(true) {
            return;
        }
        let all = self.directories.iter().chain(&directories);
        let own: Vec<&Directory> = all.filter(|it| is_own(it, around)).collect();
        self.lend_zookeeper_login(file, &own, around);
        let holder = own.iter().find_map(|it| Process::using(&it.path));
        let process = describe_process(holder.as_ref(), &own, file, settings);
        if trial.is_running && trial.changes.is_none() && is_installed(path, process.as_ref()) {
            trial.traits.insert(Trait::Installed);
        }
        let owner = || self.directories.iter().chain(&directories).find_map(disks::owner);
        let user = holder.as_ref().and_then(Process::user).or_else(owner);
        // After a start with `sudo`, the service starts the node as its usual user again.
        let runs_as_root = user.as_ref().is_some_and(|user| user.id == 0);
        let former_user = if runs_as_root {
            own.iter().find_map(|it| disks::former_user(it))
        } else {
            None
        };
        for directory in &mut directories {
            directory.usage = disks::usage(Path::new(&directory.path), former_user.as_ref().or(user.as_ref()));
            directory.usage.formatted_for = migration_state::formatted_for(Path::new(&directory.path));
        }
        let is_stopped = around.is_absent && directories.iter().all(|it| disks::is_locked(it) == Some(false));
        let files = self.needed_files(file, trial);
        let user_of_service = self.service.as_ref().and_then(|it| it.user.as_ref());
        let obstacle = |path: &PathBuf| user.as_ref().or(user_of_service)?.obstacle(path, READ);
        let has_changed = |paths: &Vec<PathBuf>| {
            let obstacles = paths.iter().filter_map(obstacle).map(PathBuf::from);
            let all = paths.iter().cloned().chain(obstacles);
            let process = holder.as_ref()?;
            all.map(|path| process.has_changed(&path))
                .try_fold(false, |any, one| Some(any | one?))
        };
        let all_files: BTreeSet<&PathBuf> = files.values().flatten().collect();
        let mut attempts =
            connections::try_all(plan, file, settings, around, cluster_id_of(&directories), limits).await;
        users::add_to_refusals(file, settings, around, &mut attempts);
        let (own_attempts, attempts): (Vec<_>, Vec<_>) =
            attempts.into_iter().partition(|it| it.peer == Peer::Broker(around.id));
        trial.controller_user = users::of_controller(file, settings, around);
        trial.unprivileged_user = (trial.controller_user.as_ref()).and_then(|user| file.unprivileged(settings, user));
        trial.unprivileged_peers = users::unprivileged_peers(file, settings, around.id, &attempts).unwrap_or_default();
        let logs = self.read_logs(settings, process.is_some(), around).await;
        trial.host = Some(Host {
            listeners: listeners::open(file, settings, around, is_stopped, limits).await,
            new_authorities: self
                .own_lines(trial.is_running)
                .map_or_default(|before| authorities::newly_trusted(&before, self.started.as_ref(), settings, file)),
            attempts,
            attempt_at_itself: own_attempts.into_iter().next(),
            unreadable: all_files.into_iter().filter_map(obstacle).collect(),
            files_changed: files
                .iter()
                .filter(|(part, _)| require_static(settings, part, around).is_ok())
                .filter_map(|(part, paths)| Some((part.clone(), has_changed(paths)?)))
                .collect(),
            unreadable_file: match &user {
                Some(user) if !file.is_of_container() => own_file::unreadable(user, process.as_ref(), path),
                _ => None,
            },
            likely_user: if user.is_none() && is_stopped {
                user_of_service.map(User::name).or_else(|| likely_user(trial, around))
            } else {
                former_user.as_ref().map(User::name)
            },
            user: user.as_ref().map(User::name),
            former_directories: self.directories.clone(),
            directories,
            process,
            restart: None,
            logs_of_service: self.service.as_ref().and_then(|it| it.server_logs.clone()),
            ..logs
        });
    }

    /// Lets later probes read what ZooKeeper only shows to the nodes. The disk must show that the node belongs to the
    /// cluster, and a config file that another user can have written names no receiver of a login.
    fn lend_zookeeper_login(&self, file: &ServerProperties, own: &[&Directory], around: &Surroundings<'_>) {
        let on_disk = own.iter().find_map(|it| it.meta()?.cluster_id.as_deref());
        let cluster_id = on_disk.filter(|id| around.cluster_id == Some(id) && !self.context.plan.has_untrusted_hosts);
        if let Some((cluster_id, login)) = cluster_id.map(ToOwned::to_owned).zip(file.zookeeper_login()) {
            let history = &self.context.pool.history;
            history.zookeeper_login.get_or_init(|| NodeLogin { cluster_id, login });
        }
    }

    /// The fields about the partitions and the metadata log.
    async fn read_logs(&self, settings: &Settings, has_process: bool, around: &Surroundings<'_>) -> Host {
        let log_dirs = settings.log_directories();
        let inspection = Inspection {
            settings,
            is_stopped: around.node.is_none() && !has_process,
            supplied_topics: &around.supplied_topics,
        };
        let Findings { lost, mut damaged } = inspection.run();
        let is_needed_replica = |it: &Partition| it.leader < 0 && it.replicas.contains(&around.id);
        let needs_ids = !damaged.is_empty() || around.degraded.iter().any(is_needed_replica);
        let mut topics = Cow::Borrowed(around.topics);
        if topics.is_empty() && needs_ids && settings.mode().is_broker() {
            topics = self.read_topics(around).await.unwrap_or_default().into();
        }
        partitions::identify(&mut damaged, around.id, &topics);
        Host {
            foreign_replicas: partitions::foreign_replicas(&log_dirs, around.id, &topics),
            degraded_partitions: partitions::with_directory(&log_dirs, around.degraded),
            lost_partitions: lost,
            damaged,
            migration_state: settings
                .metadata_directory()
                .filter(|_| needs_migration_state(settings.mode(), around))
                .and_then(|directory| migration_state::read(Path::new(directory))),
            strays: partitions::strays(&log_dirs),
            ..Host::default()
        }
    }

    /// A probe only reads the ids of the topics while a node uses ZooKeeper.
    async fn read_topics(&self, around: &Surroundings<'_>) -> Option<Vec<IdentifiedTopic>> {
        let (_, broker) = around.brokers.iter().find(|(_, broker)| has_topic_ids(broker))?;
        read_topics(&self.context, broker).await.ok()
    }

    /// Whether this is the host of the node. The listeners in the file can prove that it is, but never that it isn't.
    /// `None` if neither data nor an address locates the node.
    async fn is_host(
        &self,
        directories: &[Directory],
        settings: &Settings,
        around: &Surroundings<'_>,
        limits: Limits,
    ) -> Option<bool> {
        if directories.iter().chain(&self.directories).any(|it| is_own(it, around)) {
            return Some(true);
        }
        // A container or a tunnel can share the address of the running node, but not its disks.
        if !self.directories.is_empty()
            && self
                .directories
                .iter()
                .all(|it| it.content == DirectoryContent::Missing)
        {
            return Some(false);
        }
        let as_voter = connections::controllers(settings)
            .into_iter()
            .filter(|(id, _)| *id == Some(around.id));
        // The other nodes will look for a new controller at its address among the voters.
        let known: Vec<Endpoint> = around
            .addresses
            .iter()
            .copied()
            .cloned()
            .chain(as_voter.map(|it| it.1))
            .collect();
        let by_cluster = is_any_here(&known, limits).await;
        let listeners = [settings.listeners(), settings.advertised_listeners()].concat();
        let mut in_file: Vec<Endpoint> = listeners.iter().filter_map(Listener::endpoint).collect();
        // Every host has a loopback address, so it proves nothing against an address in the cluster.
        in_file.retain(|it| by_cluster.is_none() || !is_local(&it.host));
        let has_id = directories
            .iter()
            .filter_map(Directory::meta)
            .any(|meta| meta.node_id == Some(around.id));
        if has_id && by_cluster.is_none() || is_any_here(&in_file, limits).await == Some(true) {
            Some(true)
        } else {
            by_cluster
        }
    }

    /// The keys are those of [`Host::files_changed`].
    fn needed_files(&self, file: &ServerProperties, trial: &Trial) -> BTreeMap<String, Vec<PathBuf>> {
        let settings = &trial.settings;
        let mode = trial.settings.mode();
        let mut jaas_files = Vec::from_iter(self.jvm.file_of_node().map(Path::to_owned));
        // For a running node, `KAFKA_OPTS` can name a copy of its file.
        if !trial.is_running && !trial.in_jaas_file.is_empty() {
            jaas_files.extend(self.jvm.options.jaas_file());
        }
        let of_providers: Vec<PathBuf> = file.referenced_files().collect();
        let names = settings
            .listeners()
            .into_iter()
            .map(|it| it.name)
            .chain(settings.controller_listeners().into_iter().take(1));
        let mut files = BTreeMap::new();
        for name in names.chain(mode.has_flag().then(|| settings.inter_broker_listener())) {
            let mut own = file.files_of_listener(settings, &name);
            own.extend_from_slice(&of_providers);
            if trial.in_jaas_file.contains(&name) {
                own.extend_from_slice(&jaas_files);
            }
            files.insert(name, own);
        }
        if mode.uses_zookeeper() {
            let mut own = file.zookeeper_keytabs();
            if settings.is_true(ZOOKEEPER_TLS) {
                own.extend(file.zookeeper_stores().into_iter().chain(of_providers.clone()));
            }
            files.insert(ZOOKEEPER_STORES.to_owned(), own);
        }
        files.insert(PROVIDER_FILES.to_owned(), of_providers);
        files.insert(JAAS_FILE.to_owned(), jaas_files);
        files
    }
}

/// Whether only the disk can show that the file of a stopped node is on the wrong side of the finalization.
fn needs_migration_state(mode: Mode, around: &Surroundings<'_>) -> bool {
    let is_in_doubt = match mode {
        Mode::Controller | Mode::Combined => true,
        Mode::Zookeeper | Mode::Migration => around.controllers.is_empty(),
        Mode::MigratingController | Mode::KraftBroker => false,
    };
    is_in_doubt && around.node.is_none()
}

/// `holder` is the process that locks one of the node's own directories, if `/proc` shows it.
fn describe_process(
    holder: Option<&Process>,
    own: &[&Directory],
    file: &ServerProperties,
    settings: &Settings,
) -> Option<NodeProcess> {
    let Some(holder) = holder else {
        let is_locked = own.iter().any(|it| disks::is_locked(it) == Some(true));
        return is_locked.then(NodeProcess::default);
    };
    let mut listeners = settings.listeners();
    if settings.mode().is_broker() {
        // A combined node opens the port of its controller before it recovers its logs.
        let of_controller = settings.controller_listeners();
        listeners.retain(|listener| !of_controller.contains(&listener.name));
    }
    let ports: Vec<u16> = listeners.iter().map(|listener| listener.port).collect();
    Some(holder.describe(file, &ports))
}

fn is_installed(tried: Option<&Path>, process: Option<&NodeProcess>) -> bool {
    let installed = process.filter(|it| !it.has_next_file).and_then(|it| it.file.as_deref());
    tried
        .zip(installed)
        .is_some_and(|(tried, installed)| is_same_file(tried, Path::new(installed)))
}

async fn is_any_here(endpoints: &[Endpoint], limits: Limits) -> Option<bool> {
    let mut is_known = !endpoints.is_empty();
    for endpoint in endpoints {
        match is_here(endpoint, limits).await {
            Some(true) => return Some(true),
            answer => is_known &= answer.is_some(),
        }
    }
    is_known.then_some(false)
}

/// A broker on this host shows best which user runs Kafka.
fn likely_user(trial: &Trial, around: &Surroundings<'_>) -> Option<String> {
    let of_brokers = around
        .brokers
        .iter()
        .filter_map(|(_, node)| node.configs.result.as_ref().ok()?.value(LOG_DIRS));
    let of_broker = of_brokers
        .flat_map(items)
        .collect::<BTreeSet<_>>()
        .into_iter()
        .filter_map(|it| Process::using(it)?.user());
    let parents = trial
        .settings
        .directories()
        .into_iter()
        .filter_map(|it| Path::new(it).parent());
    let owners = parents.chain([Path::new(&trial.path)]).filter_map(User::owning);
    let user = of_broker.chain(owners).find(|user| user.id != 0);
    user.map(|user| user.name()).or_else(account_of_kafka)
}
