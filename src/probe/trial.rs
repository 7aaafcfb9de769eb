//! Tries the next `server.properties` of a node on its host: the directories, the listeners and the connections.

mod authorities;
mod checkpoints;
mod connections;
mod damage;
mod disks;
pub mod former_file;
mod host;
mod jvm;
mod listeners;
mod migration_state;
mod own_file;
mod partitions;
mod privileges;
mod process;
pub mod restart;
mod segments;
mod service;
mod user;
mod users;
mod zookeeper_login;

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

use tokio::time::{Instant, timeout_at};

use crate::kafka::connection::Limits;
use crate::kafka::model::topics::IdentifiedTopic;
use crate::kafka::model::{DYNAMIC_BROKER_CONFIG, DYNAMIC_DEFAULT_BROKER_CONFIG, ReportedSetting};
use crate::kafka::security::Security;
use crate::kafka::security::secret::embeds_secret;
use crate::kafka::server_properties::settings::{
    FROM_IMAGE, LOG_DIR, LOG_DIRS, Line, METADATA_DIR, Mode, PROTOCOL_VERSION, Settings, items, of_listener,
    without_listener,
};
use crate::kafka::server_properties::{Obstacle, ServerProperties, is_name};
use crate::kafka::tcp::is_own_host;
use crate::probe::controller_settings::CONTROLLER_SETTINGS;
use crate::probe::pool::{ConnectionPool, ProbeContext};
use crate::probe::snapshot::trial::{Directory, OwnLogin, SinceStart, Trait, Trial};
use crate::probe::snapshot::{Endpoint, Node, NodeId, NodeKind, Partition, Response};
use crate::probe::trial::former_file::{FormerFile, LastStart, locked_at};
use crate::probe::trial::jvm::NextJvm;
use crate::probe::trial::process::Process;
pub use crate::probe::trial::service::ServiceHints;
use crate::probe::trial::service::ServiceStart;
use crate::probe::{Plan, Stopwatch};

/// What the probe has found out about the cluster.
pub struct Surroundings<'a> {
    pub id: NodeId,
    /// The node itself, if it responds.
    pub node: Option<&'a Node>,
    /// The brokers that respond.
    pub brokers: Vec<(NodeId, &'a Node)>,
    /// The controllers that respond.
    pub controllers: Vec<(NodeId, &'a Node)>,
    pub cluster_id: Option<&'a str>,
    /// The topics, sorted by name. Empty unless the probe has compared their ids.
    pub topics: &'a [IdentifiedTopic],
    pub degraded: &'a [Partition],
    /// The topics of which the broker has no in-sync replica, and could copy each of its replicas from a running broker.
    pub supplied_topics: BTreeSet<&'a str>,
    /// The addresses of the node, from the cluster or from the command line.
    pub addresses: Vec<&'a Endpoint>,
    /// Whether the cluster has lost the node. Its process can still hang.
    pub is_absent: bool,
    /// Whether the broker is the only in-sync replica of a partition whose followers run.
    pub leads_alone: bool,
    /// The mode in the last registration of the node.
    pub last_mode: Option<Mode>,
    /// The time of that registration, in milliseconds since the epoch. `None` if a snapshot of the log has replaced it.
    pub registered_at: Option<i64>,
}

/// The files that can show with which lines a node has last started.
#[derive(Clone, Copy)]
pub struct KnownFiles<'a> {
    pub backup: Option<&'a FormerFile>,
    /// The file that the node reads at a start, if the caller has named it.
    pub installed: Option<&'a Path>,
    /// `None` if kraft-check writes the next file.
    pub next: Option<&'a Path>,
}

impl Surroundings<'_> {
    /// A setting of the running node.
    fn value(&self, name: &str) -> Option<&str> {
        self.node?.configs.result.as_ref().ok()?.value(name)
    }
}

/// How the node runs now.
pub struct Present {
    context: ProbeContext,
    /// The settings that the node reports, or those of another broker if the node doesn't respond.
    reported: Response<Vec<ReportedSetting>>,
    directories: Vec<Directory>,
    process: Option<Process>,
    /// The lines with which the node has last started.
    started: Option<ServerProperties>,
    /// Why the file in `--former-properties` doesn't count.
    unused_backup: Option<String>,
    /// See [`Trait::OlderThanStart`].
    is_older_than_start: bool,
    /// `None` for a node that responds or has a process.
    service: Option<ServiceStart>,
    jvm: NextJvm,
    /// The login of kraft-check at the controllers.
    own_login: Security,
}

impl Present {
    pub async fn read(
        pool: &Arc<ConnectionPool>,
        plan: &Plan,
        around: &Surroundings<'_>,
        file: &ServerProperties,
        hints: ServiceHints<'_>,
    ) -> Self {
        let context = ProbeContext {
            pool: Arc::clone(pool),
            plan: plan.clone(),
            limits: limits(plan),
        };
        let source = around
            .node
            .map(|node| (around.id, node))
            .or_else(|| around.brokers.first().copied());
        let mut reported = Response::default();
        if let Some((id, node)) = source {
            let response = context
                .with_connection(node, async |connection| connection.reported_settings(id).await)
                .await;
            reported = response.unwrap_or_else(|error| Stopwatch::start().error(error));
        }
        let directories = disks::identify(&former_directories(&reported, around));
        // A node can respond without reporting its settings, for example if it rejects the login.
        let is_unreported = around.node.is_some() && directories.is_empty();
        let in_file = is_unreported.then(|| disks::identify(&file.settings(|_| false).directories()));
        let process = directories
            .iter()
            .chain(in_file.iter().flatten())
            .filter(|it| is_own(it, around))
            .find_map(|it| Process::using(&it.path));
        let service = match (&process, around.node) {
            (None, None) => ServiceStart::find(hints).await,
            _ => None,
        };
        Self {
            context,
            reported,
            directories,
            own_login: pool.network.security(NodeKind::Controller).clone(),
            jvm: NextJvm::of(process.as_ref(), service.as_ref()),
            started: process.as_ref().and_then(Process::started_file),
            unused_backup: None,
            is_older_than_start: false,
            service,
            process,
        }
    }

    /// Looks for the lines of the last start, unless the process of the node still has its file. `lines` are those of
    /// the next file, and `overrides` those of a stopped node.
    pub fn find_former_file(
        &mut self,
        files: KnownFiles<'_>,
        lines: &Settings,
        overrides: &[(String, String)],
        around: &Surroundings<'_>,
    ) {
        if self.started.is_some() {
            return;
        }
        let Some(start) = self.last_start(lines, overrides, around) else {
            self.unused_backup = files
                .backup
                .map(|_| "this host doesn't show when the node has started".to_owned());
            return;
        };
        if around.node.is_none() {
            let installed = self
                .service
                .as_ref()
                .and_then(|it| it.file.as_deref())
                .or(files.installed);
            self.started = installed.and_then(|path| start.unchanged(path));
            let may_be_installed = files
                .next
                .filter(|path| installed.is_none() && !own_file::is_temporary(path));
            self.is_older_than_start = may_be_installed.is_some_and(|path| start.unchanged(path).is_some());
        }
        match files
            .backup
            .filter(|_| self.started.is_none())
            .map(|it| start.backup(it, files.next))
        {
            Some(Ok(started)) => self.started = Some(started),
            refusal => self.unused_backup = refusal.and_then(Result::err),
        }
    }

    /// A stopped node can have left three traces of a start. None of them is later than its last one.
    fn last_start(
        &self,
        lines: &Settings,
        overrides: &[(String, String)],
        around: &Surroundings<'_>,
    ) -> Option<LastStart> {
        if around.node.is_some() {
            let process = self.process.as_ref()?;
            return Some(LastStart {
                at: process.read_at()?,
                overrides: process.overrides(),
                reported: self.reported().to_vec(),
                mode: None,
            });
        }
        let directories = disks::identify(&lines.directories());
        let own = directories.iter().find(|it| is_own(it, around))?;
        let traces = [
            locked_at(&own.path),
            self.service.as_ref().and_then(|it| it.started),
            around.registered_at.map(|ms| (ms / 1_000, ms % 1_000 * 1_000_000)),
        ];
        Some(LastStart {
            at: traces.into_iter().flatten().max()?,
            overrides: overrides.to_vec(),
            reported: Vec::new(),
            mode: around.last_mode,
        })
    }

    /// Tries only the lines of the file, not the host, and also returns the whole configuration. Without `overrides`,
    /// the node keeps those of its running process.
    pub fn try_lines(
        &self,
        file: &ServerProperties,
        overrides: Option<&[(String, String)]>,
        around: &Surroundings<'_>,
    ) -> (Trial, ServerProperties) {
        let process = self.process.as_ref();
        let overrides = overrides.map(<[_]>::to_vec).or_else(|| process.map(Process::overrides));
        let variables = process.map_or_default(Process::variables);
        let file = file
            .clone()
            .started_with(overrides.as_deref().unwrap_or_default(), variables)
            .in_jvm(self.jvm.options.clone());
        let mut settings = file.settings(|name| self.is_public(name));
        let is_running = around.node.is_some();
        let mut reported = self.reported.clone();
        if let Ok(reported) = &mut reported.result {
            *reported = reported
                .drain(..)
                .filter_map(|it| relevant_part(it, &settings, is_running))
                .collect();
            reported.iter_mut().for_each(ReportedSetting::hide_secret);
            settings.lines.extend(lines_of_image(&file, &settings, reported));
        }
        let listeners = settings
            .logins_without_line(settings.mode())
            .into_iter()
            .map(|login| login.listener);
        let started = self.started.clone().filter(|_| !file.is_of_container());
        let started = started.map(|it| it.in_jvm(self.jvm.options.clone()));
        let started = started.as_ref();
        let compare = |started: &ServerProperties| SinceStart {
            changed: started.changed_names(&file),
            loses_rights: started.loses_rights_in(&file),
            gains: started.gains_in(&file),
        };
        let traits = [
            file.has_user_without_type().then_some(Trait::SuperUserWithoutType),
            (overrides.is_some() || file.is_of_container()).then_some(Trait::OverridesKnown),
            file.is_of_container().then_some(Trait::Container),
            file.loses_first_line().then_some(Trait::ByteOrderMark),
            file.allows_everyone().then_some(Trait::AllowsEveryone),
            self.is_older_than_start.then_some(Trait::OlderThanStart),
        ];
        // Another host has other certificates and keytabs.
        let user = users::of_controller(&file, &settings, around).filter(|user| !user.identity.is_of_host());
        let trial = Trial {
            id: around.id,
            in_jaas_file: listeners.filter(|listener| file.is_in_jaas_file(listener)).collect(),
            unprivileged_user: user.and_then(|user| file.unprivileged(&settings, &user)),
            jaas_error: file.jaas_error(&settings),
            own_login: self.describe_own_login(&file, &settings),
            settings,
            reported,
            is_running,
            former: match (&self.reported.result, started) {
                (Ok(_), _) if is_running => None,
                (_, Some(started)) => Some(started.settings(|name| self.is_public(name))),
                (Ok(of_broker), None) => Some(public_values(of_broker, |it| it.is_in_file.then_some(&it.in_file))),
                (Err(_), None) => None,
            },
            dynamic: public_values(self.reported(), |it| {
                let of_node = is_running.then_some(&it.for_node);
                of_node
                    .into_iter()
                    .chain([&it.for_cluster])
                    .find(|value| value.is_some())
            }),
            super_users: file.named_super_users(),
            since_start: started.map(compare),
            unused_former_file: self.unused_backup.clone(),
            unresolved: file.unresolved(),
            traits: traits.into_iter().flatten().chain(self.jvm.traits()).collect(),
            ..Trial::default()
        };
        (trial, file)
    }

    /// The lines of the node's last start. A stopped node has none without its former file.
    fn own_lines(&self, is_running: bool) -> Option<Settings> {
        let reported = || public_values(self.reported(), |it| it.is_in_file.then_some(&it.in_file));
        let started = self.started.as_ref().map(|it| it.settings(|_| false));
        started.or_else(|| is_running.then(reported))
    }

    /// The settings of the node, or of another broker if the node doesn't respond. Empty if they couldn't be read.
    pub fn reported(&self) -> &[ReportedSetting] {
        self.reported.result.as_deref().unwrap_or_default()
    }

    fn describe_own_login(&self, file: &ServerProperties, settings: &Settings) -> Option<OwnLogin> {
        let listener = settings.controller_listeners().into_iter().next()?;
        let user = file.user(self.own_login.identity(), &listener);
        let login = self.own_login.login.as_ref();
        Some(OwnLogin {
            mechanism: login.map_or_default(|login| login.mechanism().to_owned()),
            unprivileged_user: file.unprivileged(settings, &user).filter(|_| !file.allows_everyone()),
        })
    }

    fn is_public(&self, name: &str) -> bool {
        let mut settings = self
            .reported
            .result
            .iter()
            .flatten()
            .filter(|setting| setting.is_public());
        settings.any(|setting| setting.name == name || Some(setting.name.as_str()) == without_listener(name))
    }
}

/// The settings for which `value` returns one of their values, without those that can be or contain a secret.
fn public_values(
    reported: &[ReportedSetting],
    value: impl Fn(&ReportedSetting) -> Option<&Option<String>>,
) -> Settings {
    let named = reported.iter().filter(|it| is_name(&it.name));
    Settings::of_values(named.filter_map(|it| {
        let public = value(it)?.as_deref().filter(|value| !embeds_secret(value));
        Some((it.name.as_str(), public))
    }))
}

/// What a trial keeps of a reported setting. Some defaults also count if the file has no line for them.
fn relevant_part(setting: ReportedSetting, file: &Settings, is_running: bool) -> Option<ReportedSetting> {
    if file.has(&setting.name) || is_running && setting.is_in_file || setting.name == PROTOCOL_VERSION {
        return Some(setting);
    }
    let is_taken_over = file.mode().is_controller() && CONTROLLER_SETTINGS.iter().any(|it| it.name == setting.name);
    is_taken_over.then_some(ReportedSetting {
        is_in_file: false,
        in_file: None,
        ..setting
    })
}

/// The lines that the scripts of a container image have added for the running node. The scripts will add them again.
fn lines_of_image(file: &ServerProperties, settings: &Settings, reported: &[ReportedSetting]) -> Vec<Line> {
    let added = reported
        .iter()
        .filter(|it| it.is_in_file && !settings.has(&it.name) && file.may_come_from_image(&it.name));
    added
        .map(|it| Line {
            number: FROM_IMAGE,
            name: it.name.clone(),
            value: it.in_file.clone(),
            is_padded: false,
        })
        .collect()
}

fn former_directories<'a>(reported: &'a Response<Vec<ReportedSetting>>, around: &'a Surroundings<'_>) -> Vec<&'a str> {
    let value = |name| {
        let setting = reported
            .result
            .iter()
            .flatten()
            .find(|it| it.name == name && around.node.is_some());
        setting
            .and_then(|it| it.in_file.as_deref().or(it.default.as_deref()))
            .or_else(|| around.value(name))
    };
    let mut directories = items(value(LOG_DIRS).or_else(|| value(LOG_DIR)).unwrap_or_default());
    directories.extend(value(METADATA_DIR).filter(|it| !directories.contains(it)));
    directories
}

fn is_own(directory: &Directory, around: &Surroundings<'_>) -> bool {
    let is_of_cluster = |id: &str| around.cluster_id.is_none_or(|own| own == id);
    directory
        .meta()
        .is_some_and(|meta| meta.node_id == Some(around.id) && meta.cluster_id.as_deref().is_none_or(is_of_cluster))
}

/// Returns new limits, because the probe can have used up `--timeout`, and an attempt without time would look like a
/// firewall.
fn limits(plan: &Plan) -> Limits {
    Limits {
        deadline: Instant::now() + plan.request_timeout * 3,
        request_timeout: plan.request_timeout,
    }
}

/// Whether the endpoint is on this host. `None` if the resolver doesn't respond.
async fn is_here(endpoint: &Endpoint, limits: Limits) -> Option<bool> {
    timeout_at(limits.request_deadline(), is_own_host(&endpoint.host))
        .await
        .ok()?
}

/// A ZooKeeper broker loads its dynamic settings before it opens a listener, and Kafka hides their passwords.
fn require_static(settings: &Settings, listener: &str, around: &Surroundings<'_>) -> Result<(), Obstacle> {
    let secret_of_image = settings
        .lines
        .iter()
        .find(|line| line.number == FROM_IMAGE && line.value.is_none());
    if let Some(line) = secret_of_image
        && settings.protocol(listener) != Some("PLAINTEXT")
    {
        return Err(Obstacle::NotTried(format!("only the image knows {}", line.name)));
    }
    let Some(configs) = around.node.and_then(|node| node.configs.result.as_ref().ok()) else {
        return Ok(());
    };
    let prefix = of_listener(listener, "");
    let is_about_login = |name: &str| {
        name.strip_prefix(&prefix)
            .is_some_and(|it| it.contains("ssl.") || it.contains("sasl."))
    };
    let is_dynamic = |name: &str| {
        matches!(
            configs.source(name),
            Some(DYNAMIC_BROKER_CONFIG | DYNAMIC_DEFAULT_BROKER_CONFIG)
        )
    };
    match configs
        .properties
        .iter()
        .find(|(name, _)| is_about_login(name) && is_dynamic(name))
    {
        Some((name, _)) if !settings.mode().is_kraft() => {
            Err(Obstacle::NotTried(format!("{name} is a dynamic setting")))
        }
        _ => Ok(()),
    }
}

/// The id on the disk has precedence, because the id in the file can be the mistake.
pub fn node_id(settings: &Settings) -> Option<NodeId> {
    disks::identify(&settings.log_directories())
        .iter()
        .find_map(|directory| directory.meta()?.node_id)
        .or(settings.id())
}
