//! The process that holds the lock of a log directory, as Linux shows it in `/proc`.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use rustix::process::{FlockType, fcntl_getlk};

use super::user::User;
use crate::kafka::client_properties::kafka_opts::JvmOptions;
use crate::kafka::files::read_limited;
use crate::kafka::server_properties::ServerProperties;
use crate::probe::snapshot::Timestamp;
use crate::probe::snapshot::trial::NodeProcess;

/// `USER_HZ` of Linux.
const TICKS_PER_SECOND: i64 = 100;
/// `TCP_LISTEN` in `/proc/net/tcp`.
const LISTENING: &str = "0A";

pub(super) struct Process {
    folder: PathBuf,
    /// When the lock file was created, in seconds and nanoseconds since the epoch.
    locked: (i64, i64),
    arguments: Vec<String>,
}

impl Process {
    /// Finds the process that holds the lock. `None` if there is none, or if the process is in another container.
    pub(super) fn using(directory: &str) -> Option<Self> {
        // The device numbers in `/proc/locks` differ from those of the file on btrfs.
        let file = File::open(Path::new(directory).join(".lock")).ok()?;
        let holder = fcntl_getlk(&file, &FlockType::WriteLock.into()).ok()??;
        let lock = file.metadata().ok()?;
        let folder = Path::new("/proc").join(holder.pid?.as_raw_nonzero().to_string());
        let arguments = words(&folder.join("cmdline"))?;
        Some(Self {
            folder,
            locked: (lock.mtime(), lock.mtime_nsec()),
            arguments,
        })
    }

    /// `ports` are those that the node opens at the end of its start.
    pub(super) fn describe(&self, ports: &[u16]) -> NodeProcess {
        let started = self.started().and_then(|seconds| u64::try_from(seconds).ok());
        let mut last_first = self.arguments.iter().rev();
        let server_logs = last_first.find_map(|word| word.strip_prefix("-Dkafka.logs.dir="));
        NodeProcess {
            pid: self.folder.file_name().and_then(|name| name.to_str()?.parse().ok()),
            started: started.map(|seconds| Timestamp(seconds * 1000)),
            file: self.of_kafka().next().and_then(|name| self.path_on_host(name)),
            server_logs: server_logs.and_then(|name| self.path_on_host(name)),
            listens: self.listens_on_any(ports),
            java: self.java_in_counters().or_else(|| self.java_on_disk()),
        }
    }

    /// Reads the counters that the JVM shares with `jps`. Each has a name and a value, which both end with zeros.
    fn java_in_counters(&self) -> Option<String> {
        let maps = fs::read_to_string(self.folder.join("maps")).ok()?;
        let path = maps.split_whitespace().find(|word| word.contains("/hsperfdata_"))?;
        let counters = read_limited(&self.path_in_proc(path)).ok()?;
        let counters = String::from_utf8_lossy(&counters);
        let (_, rest) = counters.split_once("java.property.java.version\0")?;
        rest.split('\0').find(|it| !it.is_empty()).map(ToOwned::to_owned)
    }

    /// Reads the file `release`, which not every JDK has. The program is in its `bin`, or for Java 8 in `jre/bin`.
    fn java_on_disk(&self) -> Option<String> {
        let program = fs::read_link(self.folder.join("exe")).ok()?;
        let mut homes = program.ancestors().skip(2).take(2);
        let text = homes.find_map(|home| fs::read_to_string(self.path_in_proc(home.join("release").to_str()?)).ok())?;
        let version = text.lines().find_map(|line| line.strip_prefix("JAVA_VERSION="))?;
        Some(version.trim_matches('"').to_owned())
    }

    /// Reads the sockets in the network namespace of the process.
    fn listens_on_any(&self, ports: &[u16]) -> Option<bool> {
        if ports.is_empty() {
            return None;
        }
        let ipv4 = fs::read_to_string(self.folder.join("net/tcp")).ok()?;
        let ipv6 = fs::read_to_string(self.folder.join("net/tcp6")).unwrap_or_default();
        let mut open = ipv4.lines().chain(ipv6.lines()).filter_map(listening_port);
        Some(open.any(|port| ports.contains(&port)))
    }

    /// The path in `/proc` that leads to the file which the process knows by this name.
    fn path_in_proc(&self, name: &str) -> PathBuf {
        self.folder
            .join(if name.starts_with('/') { "root" } else { "cwd" })
            .join(name.trim_start_matches('/'))
    }

    /// The canonical path of a file of the process. `None` if that path is another file outside its mount namespace.
    fn path_on_host(&self, name: &str) -> Option<String> {
        let in_proc = self.path_in_proc(name);
        let on_host = fs::canonicalize(&in_proc).ok()?;
        let one = fs::metadata(&in_proc).ok()?;
        let other = fs::metadata(&on_host).ok()?;
        ((one.dev(), one.ino()) == (other.dev(), other.ino())).then(|| on_host.display().to_string())
    }

    pub(super) fn user(&self) -> Option<User> {
        let status = fs::read_to_string(self.folder.join("status")).ok()?;
        let numbers = |name: &str| -> Vec<u32> {
            status
                .lines()
                .filter_map(|line| line.strip_prefix(name))
                .flat_map(str::split_whitespace)
                .flat_map(str::parse)
                .collect()
        };
        Some(User {
            id: *numbers("Uid:").last()?,
            groups: Some([numbers("Gid:"), numbers("Groups:")].concat()),
        })
    }

    /// The environment variables of the process. Empty unless this user is root or the user of the process.
    pub(super) fn variables(&self) -> BTreeMap<String, String> {
        words(&self.folder.join("environ"))
            .iter()
            .flatten()
            .filter_map(|word| assignment(word))
            .collect()
    }

    pub(super) fn overrides(&self) -> Vec<(String, String)> {
        let after_file = self.of_kafka().skip(1);
        after_file
            .filter_map(|word| assignment(word.strip_prefix("--override=").unwrap_or(word)))
            .collect()
    }

    /// The JAAS file gets its path on this host. It is left out if only a container has that file.
    pub(super) fn jvm_options(&self) -> JvmOptions {
        let variables = self.variables();
        let of = |name: &str| variables.get(name).and_then(|it| shlex::split(it)).unwrap_or_default();
        // The JVM reads its options in this order, and the last one counts.
        let all = [
            of("JAVA_TOOL_OPTIONS"),
            of("JDK_JAVA_OPTIONS"),
            self.arguments.clone(),
            of("_JAVA_OPTIONS"),
        ];
        let options = JvmOptions::among(&all.concat());
        let Some(name) = options.jaas_file().map(|file| file.display().to_string()) else {
            return options;
        };
        // A file that is gone must be found as missing.
        let is_taken_as_is = name.starts_with('/') && !self.path_in_proc(&name).exists();
        let path = if is_taken_as_is {
            Some(name)
        } else {
            self.path_on_host(&name)
        };
        options.with_jaas_file(path.as_deref())
    }

    fn of_kafka(&self) -> impl Iterator<Item = &String> {
        arguments_of_kafka(&self.arguments)
    }

    /// The file with which the process has started. `None` if the file has been written or replaced since the start.
    pub(super) fn started_file(&self) -> Option<ServerProperties> {
        let path = self.path_in_proc(self.of_kafka().next()?);
        if self.has_changed(Path::new(self.of_kafka().next()?)) != Some(false) {
            return None;
        }
        let file = ServerProperties::read(&path).ok()?;
        Some(file.started_with(&self.overrides(), BTreeMap::new()))
    }

    /// Whether the file has been written, replaced, removed or given other rights since the start.
    pub(super) fn has_changed(&self, file: &Path) -> Option<bool> {
        let path = self.path_in_proc(file.to_str()?);
        // A start script can write the file before it becomes the JVM. A killed node leaves its lock file.
        let read_at = self.locked.max((self.started()?, 0));
        let is_newer = |file: io::Result<fs::Metadata>| match file {
            Ok(file) => Some((file.ctime(), file.ctime_nsec()) > read_at),
            Err(error) => (error.kind() == io::ErrorKind::NotFound).then_some(true),
        };
        Some(is_newer(fs::metadata(&path))? || is_newer(fs::symlink_metadata(&path))?)
    }

    /// The start time, in seconds since the epoch. It is rounded up, and the time of the boot is only known to the
    /// second.
    fn started(&self) -> Option<i64> {
        let own = fs::read_to_string(self.folder.join("stat")).ok()?;
        let of_host = fs::read_to_string("/proc/stat").ok()?;
        let ticks: i64 = own.rsplit_once(')')?.1.split_whitespace().nth(19)?.parse().ok()?;
        let boot: i64 = of_host
            .lines()
            .find_map(|line| line.strip_prefix("btime "))?
            .parse()
            .ok()?;
        Some(boot + ticks / TICKS_PER_SECOND + 2)
    }
}

/// A row of `/proc/net/tcp` begins with its number, the local address, the remote address and the state.
fn listening_port(row: &str) -> Option<u16> {
    let mut fields = row.split_whitespace();
    let local = fields.nth(1)?;
    let state = fields.nth(1)?;
    let port = u16::from_str_radix(local.rsplit_once(':')?.1, 16).ok()?;
    (state == LISTENING).then_some(port)
}

/// The arguments after the main class.
pub(super) fn arguments_of_kafka(arguments: &[String]) -> impl Iterator<Item = &String> {
    arguments
        .iter()
        .skip_while(|word| *word != "kafka.Kafka" && !word.ends_with(".SupportedKafka"))
        .skip(1)
}

pub(super) fn words(path: &Path) -> Option<Vec<String>> {
    Some(
        String::from_utf8_lossy(&fs::read(path).ok()?)
            .split('\0')
            .map(ToOwned::to_owned)
            .collect(),
    )
}

fn assignment(word: &str) -> Option<(String, String)> {
    word.split_once('=')
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
}
