//! Starts the binary under test, and searches its output for secrets.

use std::ffi::OsStr;
use std::path::{self, PathBuf};
use std::process::{Command, Output};
use std::sync::atomic::{AtomicU32, Ordering};
use std::{env, fs};

use serde_json::Value;

use support::secrets;

use crate::harness::{jvm, network};

/// `KRAFT_CHECK_TEST_BINARY` selects another build, to prove that a new test fails on an earlier release.
pub(crate) fn path() -> PathBuf {
    let binary = env::var_os("KRAFT_CHECK_TEST_BINARY").unwrap_or_else(|| env!("CARGO_BIN_EXE_kraft-check").into());
    path::absolute(binary).expect("the path of the binary")
}

/// For the `PATH` of a script that calls `kraft-check`.
pub(crate) fn folder() -> PathBuf {
    let binary = path();
    assert!(
        binary.ends_with("kraft-check"),
        "scripts can't find {} by the name kraft-check",
        binary.display()
    );
    binary.parent().expect("a folder").to_owned()
}

/// Test clusters finalize without a soak period. A flag takes precedence over this variable.
pub(crate) const SOAK: &str = "KRAFT_CHECK_SOAK";

/// The environment only has [`SOAK`], because kraft-check warns about the variables of the tests.
pub(crate) fn command() -> Command {
    let mut command = jvm::mortal(path());
    network::run_on(network::ASKER, command.env_clear().env(SOAK, "0"));
    command
}

/// Runs [`command`], or a script that calls the binary.
pub(crate) fn output(command: &mut Command) -> Output {
    let output = command.output().expect("the program starts");
    secrets::search("standard output", &output.stdout);
    secrets::search("standard error", &output.stderr);
    output
}

pub(crate) fn kraft_check(words: &[impl AsRef<OsStr>]) -> Output {
    output(command().args(words))
}

/// The command for the case that the node in the first action has a new disk.
pub(crate) fn format_command(answer: &Value) -> Option<String> {
    let mut cautions = answer["next_actions"][0]["cautions"].as_array()?.iter();
    let format = cautions.find(|caution| caution["id"] == "format-disk" && caution["when"] == "disk-lost")?;
    Some(format["commands"][0].as_str()?.to_owned())
}

/// Only a live report knows with which flags to query the cluster again.
pub(crate) fn without_connection(mut document: Value) -> Value {
    fn strip(value: &mut Value) {
        match value {
            Value::Object(fields) => {
                fields.retain(|key, _| !["only_if", "connection", "command"].contains(&key.as_str()));
                fields.values_mut().for_each(strip);
            }
            Value::Array(items) => items.iter_mut().for_each(strip),
            _ => {}
        }
    }
    strip(&mut document["next_actions"]);
    document
}

/// A temporary file for `--snapshot`, deleted on drop.
pub(crate) struct Snapshot(pub(crate) PathBuf);

impl Snapshot {
    pub(crate) fn new() -> Self {
        static NUMBER: AtomicU32 = AtomicU32::new(0);
        let number = NUMBER.fetch_add(1, Ordering::Relaxed);
        Self(std::env::temp_dir().join(format!("kraft-check-{}-{number}.json", std::process::id())))
    }

    pub(crate) fn flag(&self) -> String {
        format!("--snapshot={}", self.0.display())
    }
}

impl Drop for Snapshot {
    fn drop(&mut self) {
        let _ = fs::remove_file(&self.0);
    }
}
