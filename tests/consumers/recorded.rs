//! Puts a `kraft-check` first on PATH that judges recordings of real clusters.
//! Each run uses the next recording, and further runs repeat the last one.

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::sync::atomic::{AtomicU32, Ordering};
use std::{env, fs};

use support::project;

pub(crate) const NOT_YET: &str = "3.9.2/forward/09-one-broker-on-kraft";
pub(crate) const UNKNOWN: &str = "3.9.2/forward/11-a-kraft-broker-stopped";
pub(crate) const COMPLETE: &str = "3.9.2/forward/10-all-brokers-on-kraft";
pub(crate) const BLOCKED: &str = "3.9.2/lost-flags/04-a-broker-without-its-flag";
/// Recorded by the test itself, from a port that refuses connections.
pub(crate) const NO_RESPONSE: &str = "no-response";

/// Counts its runs in the file `looks` to choose the recording.
const KRAFT_CHECK: &str = r#"#!/bin/sh
here=$(dirname "$0")
echo "$*" >> "$here/looks"
number=$(wc -l < "$here/looks")
exec "$here/binary" "$@" --from "$(head -n "$number" "$here/recordings" | tail -n 1)"
"#;

pub(crate) struct Recorded(PathBuf);

impl Recorded {
    pub(crate) fn probes(recordings: &[&str]) -> Self {
        let recorded = Self::absent();
        let paths: Vec<String> = recordings
            .iter()
            .map(|name| recorded.snapshot(name).display().to_string())
            .collect();
        fs::write(recorded.file("recordings"), paths.join("\n") + "\n").expect("a written file");
        std::os::unix::fs::symlink(env!("CARGO_BIN_EXE_kraft-check"), recorded.file("binary")).expect("a link");
        let program = recorded.file("kraft-check");
        fs::write(&program, KRAFT_CHECK).expect("a written file");
        fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).expect("an executable");
        recorded
    }

    fn snapshot(&self, name: &str) -> PathBuf {
        if name != NO_RESPONSE {
            return recording(name);
        }
        let mut health = Command::new(env!("CARGO_BIN_EXE_kraft-check"));
        health
            .args(["health", "-b", "127.0.0.1:1", "--snapshot"])
            .arg(self.file(name));
        assert_eq!(health.output().expect("kraft-check starts").status.code(), Some(3));
        self.file(name)
    }

    /// A folder without kraft-check.
    pub(crate) fn absent() -> Self {
        static NUMBER: AtomicU32 = AtomicU32::new(0);
        let number = NUMBER.fetch_add(1, Ordering::Relaxed);
        let folder = env::temp_dir().join(format!("kraft-check-consumers-{}-{number}", std::process::id()));
        // Remove leftovers of a killed process with the same pid.
        let _ = fs::remove_dir_all(&folder);
        fs::create_dir_all(&folder).expect("a folder");
        Self(folder)
    }

    pub(crate) fn file(&self, name: &str) -> PathBuf {
        self.0.join(name)
    }

    pub(crate) fn run(&self, mut consumer: Command) -> Ran {
        let rest = env::var_os("PATH").expect("PATH is set");
        let path = env::join_paths([self.0.clone()].into_iter().chain(env::split_paths(&rest))).expect("a PATH");
        Ran::of(
            &consumer.env("PATH", path).output().expect("the consumer starts"),
            &self.file("looks"),
        )
    }
}

impl Drop for Recorded {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

pub(crate) fn recording(name: &str) -> PathBuf {
    project(&format!("protocol-fixtures/{name}.json"))
}

#[derive(Debug)]
pub(crate) struct Ran {
    pub(crate) code: i32,
    pub(crate) probes: usize,
    pub(crate) stdout: String,
    pub(crate) stderr: String,
}

impl Ran {
    fn of(output: &Output, probes: &Path) -> Self {
        Self {
            code: output.status.code().expect("an exit code"),
            // The file is missing if kraft-check never ran.
            probes: fs::read_to_string(probes).unwrap_or_default().lines().count(),
            stdout: String::from_utf8_lossy(&output.stdout).into_owned(),
            stderr: String::from_utf8_lossy(&output.stderr).into_owned(),
        }
    }
}
