//! The jars of one Kafka version and the monitoring agents.
//! `tests/jars.sh` downloads them into a cache folder outside the checkout.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::{env, io};

use crate::harness::{class_archive, jvm};

#[derive(Clone)]
pub(crate) struct Distribution {
    version: String,
    cache: PathBuf,
}

impl Distribution {
    /// Downloads missing jars. A failed download fails the test, so that no test is skipped silently.
    pub(crate) fn fetch(version: &str) -> Self {
        need(&["mvn", "setpriv"], "sh tests/install.sh");
        let distribution = Self {
            version: version.to_owned(),
            cache: cache_folder(),
        };
        if !distribution.jars().is_dir() || !distribution.agents().is_dir() {
            download(version);
        }
        // The archive is recorded from a KRaft node, which exists since 2.8.
        if distribution.minor() >= "2.8" {
            keep(&distribution.archive_folder(), |folder| {
                class_archive::create(&distribution, folder)
            });
        }
        distribution
    }

    /// A JVM that can't use the class archive ignores it.
    pub(crate) fn java(&self, heap_mib: u32) -> Command {
        let mut java = jvm::java(heap_mib);
        java.arg(format!(
            "-XX:SharedArchiveFile={}",
            self.archive_folder().join(class_archive::FILE).display()
        ));
        java
    }

    /// Java expands the `*`.
    pub(crate) fn class_path(&self) -> PathBuf {
        self.jars().join("*")
    }

    pub(crate) fn decoder(&self) -> &'static str {
        if self.minor() == "4.4" {
            "org.apache.kafka.tools.DumpLogSegments"
        } else {
            "kafka.tools.DumpLogSegments"
        }
    }

    pub(crate) fn agent(&self, jar: &str) -> PathBuf {
        self.agents().join(jar)
    }

    /// For `inter.broker.protocol.version`: `3.9` for 3.9.2.
    pub(crate) fn minor(&self) -> &str {
        self.version
            .rsplit_once('.')
            .map_or(self.version.as_str(), |(minor, _patch)| minor)
    }

    /// Kafka 3.4 has no `ZkMigrationState`, and its nodes don't report whether they are ready.
    /// Kafka 4 doesn't support the migration.
    pub(crate) fn tells_migration_state(&self) -> bool {
        self.minor() != "3.4" && !self.is_four()
    }

    /// Kafka 4 has no ZooKeeper code and logs with log4j2.
    pub(crate) fn is_four(&self) -> bool {
        is_four(&self.version)
    }

    fn jars(&self) -> PathBuf {
        self.cache.join(format!("jars-{}", self.version))
    }

    fn archive_folder(&self) -> PathBuf {
        self.cache.join(format!("class-archive-{}", self.version))
    }

    fn agents(&self) -> PathBuf {
        self.cache.join("agents")
    }
}

/// The class path of Kafka's Java client alone, in any version.
pub(crate) fn client_class_path(version: &str) -> PathBuf {
    let name = format!("client-{version}");
    let jars = cache_folder().join(format!("jars-{name}"));
    if !jars.is_dir() {
        download(&name);
    }
    jars.join("*")
}

pub(crate) fn need(tools: &[&str], install: &str) {
    for tool in tools {
        assert!(
            on_path(tool),
            "`{tool}` is missing and the tests against real Kafka need it; install it with: {install}"
        );
    }
}

/// Fills a cache folder once.
///
/// Works in a temporary folder and renames it when complete. A lock keeps parallel test processes from filling it
/// twice.
fn keep(folder: &Path, fill: impl FnOnce(&Path) -> Result<(), io::Error>) {
    if folder.is_dir() {
        return;
    }
    let filled = || -> io::Result<()> {
        let cache = folder.parent().expect("the cache folder");
        fs::create_dir_all(cache)?;
        let lock = File::create(cache.join("lock"))?;
        lock.lock()?;
        if folder.is_dir() {
            return Ok(());
        }
        let partial = cache.join("partial");
        if partial.exists() {
            fs::remove_dir_all(&partial)?;
        }
        fs::create_dir(&partial)?;
        fill(&partial)?;
        fs::rename(&partial, folder)
    };
    if let Err(error) = filled() {
        panic!("can't fill the cache folder {}: {error}", folder.display());
    }
}

fn download(version: &str) {
    let mut command = jvm::mortal("sh");
    command
        .arg(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/jars.sh"))
        .arg(version);
    command.stdout(Stdio::piped()).stderr(Stdio::piped());
    let output = jvm::launch(command)
        .and_then(Child::wait_with_output)
        .expect("sh starts");
    let text = [output.stdout, output.stderr].concat();
    assert!(
        output.status.success(),
        "no jars of {version}:\n{}",
        last_lines(&String::from_utf8_lossy(&text), 12)
    );
}

/// Programs usually print the reason for a failure last.
pub(crate) fn last_lines(text: &str, count: usize) -> String {
    let lines: Vec<&str> = text.lines().collect();
    lines[lines.len().saturating_sub(count)..].join("\n")
}

fn is_four(version: &str) -> bool {
    version.starts_with("4.")
}

pub(crate) fn cache_folder() -> PathBuf {
    let set = |name: &str| env::var_os(name).filter(|value| !value.is_empty());
    if let Some(folder) = set("KRAFT_CHECK_TEST_CACHE") {
        return PathBuf::from(folder);
    }
    let user = set("XDG_CACHE_HOME").map_or_else(
        || {
            let home = set("HOME").expect("HOME is not set; set KRAFT_CHECK_TEST_CACHE to a folder for the jars");
            Path::new(&home).join(".cache")
        },
        PathBuf::from,
    );
    user.join("kraft-check")
}

fn on_path(tool: &str) -> bool {
    env::var_os("PATH").is_some_and(|path| env::split_paths(&path).any(|folder| folder.join(tool).is_file()))
}
