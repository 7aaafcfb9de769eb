//! Runs the built binary, by default in an empty folder and without environment variables.

use std::path::Path;
use std::process::Command;
use std::sync::OnceLock;

use serde_json::Value;
use support::secrets;

use crate::harness::schema;

#[derive(Debug)]
pub(crate) struct RunOutput {
    pub(crate) code: i32,
    pub(crate) stdout: String,
    pub(crate) stderr: String,
}

/// `args` are separated by spaces.
pub(crate) fn run(args: &str) -> RunOutput {
    run_args(&args.split_whitespace().collect::<Vec<_>>())
}

pub(crate) fn run_args(args: &[&str]) -> RunOutput {
    run_in(nowhere(), &[], args)
}

pub(crate) fn run_in(folder: &Path, variables: &[(&str, &str)], args: &[&str]) -> RunOutput {
    let mut tool = Command::new(env!("CARGO_BIN_EXE_kraft-check"));
    tool.current_dir(folder)
        .env_clear()
        .envs(variables.iter().copied())
        .args(args);
    run_command(tool)
}

/// Limits the data segment. Reserved memory counts even if it isn't used.
pub(crate) fn run_within(kilobytes: u32, args: &[&str]) -> RunOutput {
    let mut tool = Command::new("sh");
    let limited = format!("ulimit -d {kilobytes} && exec \"$0\" \"$@\"");
    tool.current_dir(nowhere())
        .env_clear()
        .args(["-c", &limited, env!("CARGO_BIN_EXE_kraft-check")])
        .args(args);
    run_command(tool)
}

pub(crate) fn run_command(mut tool: Command) -> RunOutput {
    let output = tool.output().expect("the binary starts");
    secrets::search("standard output", &output.stdout);
    secrets::search("standard error", &output.stderr);
    RunOutput {
        // An abort ends with a signal and has no exit code.
        code: output.status.code().expect("the binary exits without a signal"),
        stdout: String::from_utf8(output.stdout).expect("text on stdout"),
        stderr: String::from_utf8(output.stderr).expect("text on stderr"),
    }
}

fn nowhere() -> &'static Path {
    static NOWHERE: OnceLock<std::path::PathBuf> = OnceLock::new();
    NOWHERE.get_or_init(|| {
        let folder = std::env::temp_dir().join(format!("kraft-check-nowhere-{}", std::process::id()));
        std::fs::create_dir_all(&folder).expect("a folder");
        folder
    })
}

impl RunOutput {
    /// The error in human format, which is the last line on standard error.
    pub(crate) fn error(&self) -> &str {
        assert_eq!(self.stdout, "", "{self:?}");
        self.stderr.lines().last().unwrap_or_default()
    }

    /// Parses standard output as exactly one JSON document that agrees with the exit code.
    pub(crate) fn json(&self) -> Value {
        let document: Value = serde_json::from_str(&self.stdout).expect("one JSON document on stdout");
        assert_eq!(
            document["exit_code"], self.code,
            "the document contains the exit code of the process"
        );
        assert_eq!(
            document["retryable"],
            [1, 3, 124].contains(&self.code),
            "only exit codes 1, 3 and 124 are retryable"
        );
        assert_eq!(self.stderr, "", "nothing on stderr");
        schema::holds(&document);
        document
    }
}
