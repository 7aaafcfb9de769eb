//! Locates the programs that `tests/install.sh` installs. A missing program fails the test.

use std::path::PathBuf;
use std::{env, fs};

use crate::project;

const INSTALL: &str = "install it with: sh tests/install.sh full";

pub fn ansible(program: &str) -> PathBuf {
    python("python", "requirements.txt").join(program)
}

/// Returns the folder with the programs of a Python environment.
pub fn python(environment: &str, pins: &str) -> PathBuf {
    let python = cache_folder().join(environment);
    let pinned = fs::read_to_string(project("tests/consumers").join(pins)).expect("the pinned versions");
    let installed = fs::read_to_string(python.join("requirements.txt")).unwrap_or_default();
    assert!(
        installed == pinned,
        "the packages in {pins} are missing, and the recipe tests need them; {INSTALL}"
    );
    python.join("bin")
}

/// The interpreter of an old host.
pub fn old_python(version: &str) -> PathBuf {
    let program = cache_folder().join(format!("python-{version}/bin/python"));
    assert!(program.is_file(), "Python {version} is missing; {INSTALL}");
    program
}

/// `java` or `javac` for Kafka's code. Kafka 3 doesn't support Java 25.
pub fn java_17(program: &str) -> PathBuf {
    let home = fs::canonicalize(cache_folder().join("java-17"));
    let home = home.expect("Java 17 is missing; install it with: sh tests/install.sh");
    home.join("bin").join(program)
}

/// The command line of the official MCP inspector.
pub fn mcp_inspector() -> PathBuf {
    let program = cache_folder().join("inspector/node_modules/.bin/mcp-inspector");
    assert!(
        program.is_file(),
        "the MCP inspector is missing; install it with: sh tests/install.sh release"
    );
    program
}

pub fn actionlint() -> PathBuf {
    let program = cache_folder().join("actionlint/actionlint");
    assert!(program.is_file(), "`actionlint` is missing; {INSTALL}");
    program
}

pub fn docker_compose() -> PathBuf {
    let program = cache_folder().join("compose/docker-compose");
    assert!(program.is_file(), "`docker-compose` is missing; {INSTALL}");
    program
}

pub fn nagios() -> PathBuf {
    let daemon = cache_folder().join("nagios4/usr/sbin/nagios4");
    assert!(
        daemon.is_file(),
        "`nagios4` is missing and the tests of the recipes need it; {INSTALL}"
    );
    daemon
}

/// `promtool` or `prometheus-node-exporter`.
pub fn prometheus(program: &str) -> PathBuf {
    let program = cache_folder().join("prometheus/usr/bin").join(program);
    assert!(
        program.is_file(),
        "{} is missing and the tests of the recipes need it; {INSTALL}",
        program.display()
    );
    program
}

pub fn on_path(program: &str) -> &str {
    let found =
        env::var_os("PATH").is_some_and(|path| env::split_paths(&path).any(|folder| folder.join(program).is_file()));
    assert!(
        found,
        "`{program}` is missing and the tests of the recipes need it; {INSTALL}"
    );
    program
}

/// The first code block of this language in a document, after `heading`.
pub fn example(document: &str, heading: &str, language: &str) -> String {
    let text = fs::read_to_string(project(document)).expect("a document");
    let (_, section) = text
        .split_once(heading)
        .unwrap_or_else(|| panic!("{document} has no {heading}"));
    let block = section
        .split_once(&format!("```{language}\n"))
        .and_then(|(_, rest)| rest.split_once("```"));
    block
        .unwrap_or_else(|| panic!("{document} has no {language} block after {heading}"))
        .0
        .to_owned()
}

/// Must match `tests/install.sh`.
pub fn cache_folder() -> PathBuf {
    let set = |name: &str| env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from);
    let user = || {
        let home = || {
            set("HOME")
                .expect("HOME or KRAFT_CHECK_TEST_CACHE is set")
                .join(".cache")
        };
        set("XDG_CACHE_HOME").unwrap_or_else(home).join("kraft-check")
    };
    project("")
        .join(set("KRAFT_CHECK_TEST_CACHE").unwrap_or_else(user))
        .join("consumers")
}
