//! The process of a node, as Linux shows it in `/proc`.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::{Path, PathBuf};

use procfs_core::net::{TcpNetEntries, TcpState};
use procfs_core::process::{Stat, Status};
use procfs_core::{ExplicitSystemInfo, FromRead, FromReadSI, KernelStats};
use rustix::process::{FlockType, fcntl_getlk};

use super::former_file::{FileTime, has_changed_since, locked_at};
use super::user::User;
use crate::kafka::client_properties::kafka_opts::JvmOptions;
use crate::kafka::files::{is_same_file, read_limited};
use crate::kafka::server_properties::ServerProperties;
use crate::probe::snapshot::Timestamp;
use crate::probe::snapshot::trial::{Directory, NodeProcess};

/// What the parsers need to know about the kernel. Only `USER_HZ` and the byte order are used.
const KERNEL: ExplicitSystemInfo = ExplicitSystemInfo {
    boot_time_secs: 0,
    ticks_per_second: 100,
    page_size: 4096,
    is_little_endian: cfg!(target_endian = "little"),
};

pub(super) struct Process {
    folder: PathBuf,
    /// When the lock file was created.
    locked: FileTime,
    arguments: Vec<String>,
}

impl Process {
    /// Finds the process that holds the lock. `None` if there is none, or if the process is in another container.
    pub(super) fn using(directory: &str) -> Option<Self> {
        // The device numbers in `/proc/locks` differ from those of the file on btrfs.
        let file = File::open(Path::new(directory).join(".lock")).ok()?;
        let holder = fcntl_getlk(&file, &FlockType::WriteLock.into()).ok()??;
        Some(Self {
            locked: locked_at(directory)?,
            ..Self::with_pid(holder.pid?.as_raw_nonzero().get().cast_unsigned())?
        })
    }

    pub(super) fn with_pid(pid: u32) -> Option<Self> {
        let folder = Path::new("/proc").join(pid.to_string());
        let arguments = words(&folder.join("cmdline"))?;
        Some(Self {
            folder,
            locked: (0, 0),
            arguments,
        })
    }

    /// Whether the process is a node with one of these directories.
    pub(super) fn uses_any(&self, directories: &[Directory]) -> bool {
        let is_listed = |own: PathBuf| directories.iter().any(|it| is_same_file(&own, Path::new(&it.path)));
        let own = self.directories().unwrap_or_default();
        own.iter().map(|it| self.path_in_proc(it)).any(is_listed)
    }

    /// The directories that the process has locked. Early in its start and late in its stop, only its file names them.
    fn directories(&self) -> Option<Vec<String>> {
        let descriptors = fs::read_dir(self.folder.join("fd")).ok()?.flatten();
        let files = descriptors.filter_map(|it| fs::read_link(it.path()).ok());
        let locked: Vec<String> = files
            .filter_map(|file| Some(file.to_str()?.strip_suffix("/.lock")?.to_owned()))
            .collect();
        if !locked.is_empty() {
            return Some(locked);
        }
        let file = ServerProperties::read(&self.path_in_proc(self.of_kafka().next()?)).ok()?;
        let settings = file
            .started_with(&self.overrides(), self.variables())
            .settings(|_| false);
        Some(settings.directories().into_iter().map(ToOwned::to_owned).collect())
    }

    /// `ports` are those that the node opens at the end of its start.
    pub(super) fn describe(&self, next_file: &ServerProperties, ports: &[u16]) -> NodeProcess {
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
            has_next_file: self.has_started_with(next_file),
        }
    }

    /// A restart keeps the overrides.
    fn has_started_with(&self, file: &ServerProperties) -> bool {
        let next = || file.clone().started_with(&self.overrides(), BTreeMap::new());
        self.started_file()
            .is_some_and(|started| started.changed_names(&next()).is_empty())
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
        let read = |name| TcpNetEntries::from_file(self.folder.join(name), &KERNEL).ok();
        let tables = [Some(read("net/tcp")?), read("net/tcp6")];
        let mut sockets = tables.iter().flatten().flat_map(|table| &table.0);
        Some(sockets.any(|it| it.state == TcpState::Listen && ports.contains(&it.local_address.port())))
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
        is_same_file(&in_proc, &on_host).then(|| on_host.display().to_string())
    }

    pub(super) fn user(&self) -> Option<User> {
        let status = Status::from_file(self.folder.join("status")).ok()?;
        let own_groups = [status.rgid, status.egid, status.sgid, status.fgid];
        Some(User {
            id: status.fuid,
            groups: Some(own_groups.into_iter().chain(status.groups).collect()),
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
        has_changed_since(&self.path_in_proc(file.to_str()?), self.read_at()?)
    }

    /// A start script can write the file before it becomes the JVM. A killed node leaves its lock file.
    pub(super) fn read_at(&self) -> Option<FileTime> {
        Some(self.locked.max((self.started()?, 0)))
    }

    fn started(&self) -> Option<i64> {
        after_boot(Stat::from_file(self.folder.join("stat")).ok()?.starttime / KERNEL.ticks_per_second)
    }
}

/// Converts whole seconds since the boot to seconds since the epoch. Both are cut off, so the result is rounded up.
pub(super) fn after_boot(seconds: u64) -> Option<i64> {
    let boot = KernelStats::from_file("/proc/stat", &KERNEL).ok()?.btime;
    (boot + seconds + 2).try_into().ok()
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

#[cfg(test)]
mod tests {
    use std::io::Read as _;
    use std::process::{Command, Stdio};

    use super::*;

    #[test]
    fn process_has_the_next_file_only_if_a_restart_would_change_no_line() {
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join("server.properties"), "broker.id=1\nlog.dirs=a\n").unwrap();
        let mut node = Command::new("sh")
            .args(["-c", "echo started; read line", "kafka.Kafka", "server.properties"])
            .args(["--override", "log.dirs=b"])
            .current_dir(folder.path())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        node.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();
        let process = Process::with_pid(node.id()).unwrap();
        for (text, is_same) in [
            ("broker.id=1\nlog.dirs=a\n", true),
            ("# The override replaces the other line.\nbroker.id = 1\n", true),
            ("broker.id=1\nlog.dirs=a\nprocess.roles=broker\n", false),
            ("log.dirs=a\n", false),
        ] {
            let file = ServerProperties::parse(text.into()).unwrap();
            assert_eq!(process.describe(&file, &[]).has_next_file, is_same, "{text}");
        }
        node.wait().unwrap();
    }
}
