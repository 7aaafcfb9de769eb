//! Finds the `server.log` of a node, and reads its end for `status`.
//!
//! This runs after the report has been concluded and the snapshot has been written, so a log changes no verdict
//! and no snapshot.

use std::collections::VecDeque;
use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom};
use std::path::{self, Path, PathBuf};
use std::sync::mpsc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use std::{env, thread};

use crate::commands::server_file::FILES_OF_NODE;
use crate::facts::subject::Subject;
use crate::facts::transition::process;
use crate::facts::view::ClusterView;
use crate::kafka::files::watched;
use crate::kafka::server_log::masking::Secrets;
use crate::kafka::server_log::{LatestStart, Unusable, lasting_error, latest_start};
use crate::probe::snapshot::trial::{NodeProcess, Trial};
use crate::probe::snapshot::{NodeId, Snapshot};
use crate::questions::migration::status_file::is_down_or_stuck;
use crate::report::{Report, ServerLog, UnreadLog};

/// How much of a log is kept, in bytes.
const TAIL_BYTES: u32 = 4 * 1024 * 1024;
const STANDARD_INPUT: &str = "-";
/// `kafka-server-start.sh -daemon` writes the first file, which also has the errors of the JVM.
const NAMES: [&str; 2] = ["kafkaServer.out", "server.log"];
const NAME_ANOTHER: &str = "name the log with --server-log FILE (- reads standard input)";
/// Covers the rounding of the start time of a process.
const CLOCK_TOLERANCE: Duration = Duration::from_secs(3);

pub(super) struct LogRequest<'a> {
    pub(super) node: Subject,
    /// The path in `--server-log`.
    pub(super) path: Option<&'a Path>,
    pub(super) secrets: Secrets,
    /// How long a pipe can take to end.
    pub(super) timeout: Duration,
}

impl LogRequest<'_> {
    /// Without `--server-log`, this returns `None` on another host, and for a node that works and repeats no error.
    pub(super) fn read(&self, report: &Report, snapshot: &Snapshot) -> Option<ServerLog> {
        let view = ClusterView::latest(snapshot);
        let trial = view.probe.trial.as_deref()?;
        let process = process(&view, self.node);
        let paths = match self.path {
            Some(path) => vec![path.to_owned()],
            None if trial.host.is_none() && !trial.is_host_unknown => return None,
            None => watched(FILES_OF_NODE, || usual_logs(trial, process)),
        };
        if self.path.is_none() && !is_down_or_stuck(self.node, report, &view) {
            return paths.iter().find_map(|path| self.read_lasting_error(path, trial));
        }
        let may_lack_a_start = self.path.is_none() && process.is_none() && !trial.is_running;
        let mut first_failure = None;
        for path in paths {
            let log = ServerLog {
                may_lack_a_start,
                start: self.read_start(&path, trial, process),
                path: Some(path.display().to_string()),
            };
            if log.start.is_ok() {
                return Some(log);
            }
            first_failure.get_or_insert(log);
        }
        Some(first_failure.unwrap_or_else(|| ServerLog {
            path: None,
            may_lack_a_start,
            start: Err(format!("no server.log was found, so {NAME_ANOTHER}").into()),
        }))
    }

    fn read_lasting_error(&self, path: &Path, trial: &Trial) -> Option<ServerLog> {
        let silence = modified(path)?.elapsed().unwrap_or_default();
        let bytes = tail_within(path, self.timeout).ok()?;
        let start = lasting_error(&String::from_utf8_lossy(&bytes), &ids(trial), &self.secrets, silence)?;
        Some(ServerLog {
            path: Some(path.display().to_string()),
            may_lack_a_start: false,
            start: Ok(start),
        })
    }

    fn read_start(&self, path: &Path, trial: &Trial, process: Option<&NodeProcess>) -> Result<LatestStart, UnreadLog> {
        let shown = path.display().to_string();
        let name = ServerLog::name(&shown);
        if process.is_some_and(|process| is_older(path, process)) {
            return Err(format!("{name} has nothing from the running process, so {NAME_ANOTHER}").into());
        }
        let bytes = tail_within(path, self.timeout).map_err(|error| format!("can't read {name}: {error}"))?;
        latest_start(&String::from_utf8_lossy(&bytes), &ids(trial), &self.secrets).map_err(|reason| match reason {
            Unusable::UnknownLayout(last_lines) => UnreadLog {
                reason: format!("{name} has no entry in the default layout of Kafka"),
                last_lines,
            },
            Unusable::OfOtherNode(id) => format!("{name} is the log of node {id}, so {NAME_ANOTHER}").into(),
        })
    }
}

fn ids(trial: &Trial) -> Vec<NodeId> {
    trial.settings.id().into_iter().chain([trial.id]).collect()
}

/// The logs in the usual directories, with the newest first. An earlier installation can have left the others.
fn usual_logs(trial: &Trial, process: Option<&NodeProcess>) -> Vec<PathBuf> {
    let of_service = || trial.host.as_ref()?.logs_of_service.as_ref();
    let known = process.and_then(|it| it.server_logs.as_ref()).or_else(of_service);
    let directories = known.map_or_else(|| usual_directories(Path::new(&trial.path)), |it| vec![it.into()]);
    let paths = directories.iter().flat_map(|it| NAMES.map(|name| it.join(name)));
    let mut logs: Vec<(SystemTime, PathBuf)> = paths.filter_map(|path| Some((modified(&path)?, path))).collect();
    logs.sort();
    logs.into_iter().rev().map(|(_, path)| path).collect()
}

/// `kafka-run-class.sh` uses `LOG_DIR`, or else `logs` next to `config`. Packages use `/var/log/kafka`.
fn usual_directories(properties: &Path) -> Vec<PathBuf> {
    let properties = path::absolute(properties).unwrap_or_default();
    let config = properties
        .ancestors()
        .find(|it| it.ends_with("config") || it.ends_with("etc"));
    let homes = [
        config.and_then(Path::parent).map(Path::to_owned),
        env::var_os("KAFKA_HOME").map(PathBuf::from),
        Some("/opt/kafka".into()),
    ];
    let others = [
        env::var_os("LOG_DIR").map(PathBuf::from),
        properties.parent().map(Path::to_owned),
        Some("/var/log/kafka".into()),
    ];
    let in_homes = homes.into_iter().flatten().map(|home| home.join("logs"));
    in_homes.chain(others.into_iter().flatten()).collect()
}

/// `None` unless the path is a regular file.
fn modified(path: &Path) -> Option<SystemTime> {
    fs::metadata(path).ok().filter(fs::Metadata::is_file)?.modified().ok()
}

/// Whether the log has ended before the process began. Its last start is then not the latest one.
fn is_older(log: &Path, process: &NodeProcess) -> bool {
    let started = process.started.map(|it| UNIX_EPOCH + Duration::from_millis(it.0));
    let gap = started
        .zip(modified(log))
        .and_then(|(started, written)| started.duration_since(written).ok());
    gap.is_some_and(|gap| gap > CLOCK_TOLERANCE)
}

/// A pipe might never end, as with `journalctl -f`. The thread that reads it then ends with the process.
fn tail_within(path: &Path, timeout: Duration) -> io::Result<Vec<u8>> {
    let path = path.to_owned();
    let (sender, receiver) = mpsc::channel();
    thread::Builder::new().spawn(move || sender.send(tail(&path)))?;
    receiver
        .recv_timeout(timeout)
        .map_err(|_| io::Error::other("it didn't end within --timeout"))?
}

fn tail(path: &Path) -> io::Result<Vec<u8>> {
    if path == Path::new(STANDARD_INPUT) {
        return last_bytes(io::stdin());
    }
    let mut file = File::open(path)?;
    let metadata = file.metadata()?;
    if metadata.is_file() {
        file.seek(SeekFrom::Start(metadata.len().saturating_sub(TAIL_BYTES.into())))?;
    }
    last_bytes(file)
}

fn last_bytes(mut source: impl Read) -> io::Result<Vec<u8>> {
    let mut bytes = VecDeque::new();
    while io::copy(&mut source.by_ref().take(TAIL_BYTES.into()), &mut bytes)? > 0 {
        bytes.drain(..bytes.len().saturating_sub(TAIL_BYTES as usize));
    }
    Ok(bytes.into())
}
