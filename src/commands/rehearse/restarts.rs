//! Lets another process restart a node of a held simulation. The request is one line on a Unix socket, and the
//! response is empty or an error.

use std::fs;
use std::io::{self, Read, Write};
use std::path::Path;
use std::time::Duration;

use tempfile::TempDir;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{UnixListener, UnixStream};
use tokio::time::timeout;

use super::{CONFIG_FILE, SESSION_MS};
use crate::cli::config::CliError;
use crate::cli::streams::private_directory;
use crate::cli::usage::Usage;
use crate::cli::values::Selector;
use crate::kafka::server_properties::ServerProperties;
use crate::kafka::server_properties::settings::Mode as FileMode;
use crate::probe::snapshot::NodeId;
use crate::report::exit;
use crate::simulator::{Cluster, Mode, Rehearsal, settings};

/// The line of the config file with the path of the socket.
const SOCKET_LINE: &str = "# Restarts: ";
const PATIENCE: Duration = Duration::from_secs(30);

pub(super) struct Restarts {
    /// The directory of the socket. Only this user can open it.
    folder: TempDir,
    listener: UnixListener,
}

impl Restarts {
    pub(super) fn open() -> io::Result<Self> {
        let folder = private_directory()?;
        Ok(Self {
            listener: UnixListener::bind(folder.path().join("socket"))?,
            folder,
        })
    }

    pub(super) fn config_line(&self) -> String {
        format!("{SOCKET_LINE}{}\n", self.folder.path().join("socket").display())
    }

    pub(super) async fn accept(&self) -> io::Result<UnixStream> {
        Ok(self.listener.accept().await?.0)
    }
}

pub(super) async fn serve(mut stream: UnixStream, rehearsal: &mut Rehearsal) -> io::Result<()> {
    let mut request = String::new();
    timeout(
        PATIENCE,
        BufReader::new((&mut stream).take(100)).read_line(&mut request),
    )
    .await??;
    let (id, mode) = serde_json::from_str(&request)?;
    let mut result = Ok(());
    rehearsal.act(|cluster| result = restart(cluster, id, mode)).await?;
    stream.write_all(result.err().unwrap_or_default().as_bytes()).await
}

fn restart(cluster: &mut Cluster, id: NodeId, mode: Option<FileMode>) -> Result<(), String> {
    let as_broker = cluster.brokers.get(&id).map(|broker| broker.mode);
    if as_broker.is_none() && !cluster.quorum.controllers.contains_key(&id) {
        return Err(format!("the simulated cluster has no node {id}"));
    }
    match (as_broker, mode) {
        (Some(mode), None) => cluster.restart_broker(id, mode),
        (Some(_), Some(FileMode::Zookeeper)) => cluster.restart_broker(id, Mode::Zookeeper),
        (Some(_), Some(FileMode::Migration)) => cluster.restart_broker(id, Mode::Migration),
        (Some(_), Some(FileMode::KraftBroker)) => cluster.restart_broker(id, Mode::Kraft),
        (None, None) => cluster.restart_controller(id, cluster.migration_flag(id)),
        (None, Some(mode)) if !mode.is_broker() => cluster.restart_controller(id, mode.has_flag()),
        (_, Some(mode)) => return Err(format!("node {id} can't start as {mode}")),
    }
    cluster.migration_delayed = false;
    cluster.advance(SESSION_MS);
    Ok(())
}

/// Runs `rehearse --restart`.
pub(super) fn request(node: &Selector, file: Option<&Path>) -> Result<(), CliError> {
    let id = match node {
        Selector::Id(id) => Some(*id),
        Selector::Node(node) => node.id(),
        Selector::Rack(_) => None,
    };
    let id = id.ok_or_else(|| Usage::invalid("restart", "name one node, such as 2"))?;
    let unusable = |path: &Path, reason| CliError::new(&exit::CONFIG, format!("{}: {reason}", path.display()));
    let mode = file
        .map(|path| mode_in(path, id).map_err(|reason| unusable(path, reason)))
        .transpose()?;
    let response = exchange(&serde_json::json!([id, mode]).to_string()).map_err(|_| {
        Usage::invalid(
            "restart",
            "no simulated cluster is held in this directory. Start one with rehearse --hold",
        )
    })?;
    if response.is_empty() {
        Ok(())
    } else {
        Err(Usage::invalid("restart", response).into())
    }
}

fn mode_in(file: &Path, id: NodeId) -> Result<FileMode, String> {
    let settings = ServerProperties::read(file)?.settings(|_| false);
    let other = settings.id().filter(|other| *other != id);
    other.map_or(Ok(settings.mode()), |other| {
        Err(format!("this is the file of node {other}"))
    })
}

fn exchange(request: &str) -> io::Result<String> {
    let config = fs::read_to_string(std::env::var_os("KRAFT_CHECK_CONFIG").unwrap_or_else(|| CONFIG_FILE.into()))?;
    let socket = config
        .lines()
        .find_map(|line| line.strip_prefix(SOCKET_LINE))
        .ok_or(io::ErrorKind::NotFound)?;
    let mut stream = std::os::unix::net::UnixStream::connect(socket)?;
    let mut response = String::new();
    stream.set_read_timeout(Some(PATIENCE))?;
    writeln!(stream, "{request}")?;
    stream.read_to_string(&mut response)?;
    Ok(response)
}

/// The directory must be new, so that no file of a real node is replaced.
pub(super) fn write_files(folder: &Path, cluster: &Cluster) -> io::Result<()> {
    fs::create_dir(folder).map_err(|error| io::Error::new(error.kind(), format!("{}: {error}", folder.display())))?;
    let mut ids = cluster.brokers.keys().chain(cluster.quorum.controllers.keys());
    ids.try_for_each(|id| {
        fs::write(
            folder.join(format!("{id}.properties")),
            settings::file(cluster, *id).unwrap_or_default(),
        )
    })
}
