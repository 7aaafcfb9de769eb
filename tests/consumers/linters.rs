//! Runs the linters for shell scripts, workflows and Python on the files that Git knows.

use std::path::PathBuf;
use std::process::{self, Command, Output};
use std::{env, fs};

use support::programs::{actionlint, on_path, python};
use support::project;

/// These files are older than the checks for Python. Don't add a file.
const EXEMPT_PYTHON: [&str; 7] = [
    "packaging/ansible/plugins/modules/kraft_check.py",
    "packaging/check_kraft.py",
    "packaging/ingredients.py",
    "tests/consumers/mcp_agent.py",
    "tests/consumers/mcp_client.py",
    "tests/consumers/rounds.py",
    "tests/real_kafka/upgrade/old_clients/client.py",
];

/// The packages contain files from these folders.
const SHIPPED: [&str; 2] = ["docs/", "packaging/"];

fn tracked_files(patterns: &[&str]) -> Vec<String> {
    let output = run(Command::new(on_path("git"))
        .args(["ls-files", "-z", "--"])
        .args(patterns));
    assert!(
        output.status.success() && !output.stdout.is_empty(),
        "no files match {patterns:?}: {output:?}"
    );
    String::from_utf8_lossy(&output.stdout)
        .split_terminator('\0')
        .map(ToOwned::to_owned)
        .collect()
}

fn run(command: &mut Command) -> Output {
    command.current_dir(project("")).output().expect("the program starts")
}

fn assert_passes(command: &mut Command) {
    let output = run(command);
    let text = [output.stdout, output.stderr].concat();
    assert!(
        output.status.success(),
        "{command:?}\n{}",
        String::from_utf8_lossy(&text)
    );
}

#[test]
fn shellcheck_reports_no_issues() {
    assert_passes(Command::new(on_path("shellcheck")).args(tracked_files(&["*.sh", ".ci/run"])));
}

#[test]
fn actionlint_reports_no_issues() {
    // It checks the scripts in the workflows only if it finds this program.
    on_path("shellcheck");
    assert_passes(Command::new(actionlint()).args(tracked_files(&[".github/workflows"])));
}

fn python_linter(name: &str) -> PathBuf {
    python("linters", "requirements-linters.txt").join(name)
}

/// Also checks two examples, so that the linter is tested even if there is no new file.
fn lint_python(name: &str, arguments: &[&str], is_checked: fn(&str) -> bool, bad_example: &str) {
    let linter = || {
        let mut linter = Command::new(python_linter(name));
        linter.args(arguments);
        linter
    };
    let example = env::temp_dir().join(format!(
        "kraft_check_{}_{}.py",
        arguments[0].replace('-', ""),
        process::id()
    ));
    fs::write(&example, bad_example).expect("a file");
    let output = run(linter().arg(&example));
    assert_eq!(output.status.code(), Some(1), "{bad_example}: {output:?}");

    fs::write(&example, "def double(number: int) -> int:\n    return 2 * number\n").expect("a file");
    let mut files = tracked_files(&["*.py"]);
    files.retain(|file| is_checked(file) && !EXEMPT_PYTHON.contains(&file.as_str()));
    assert_passes(linter().arg(&example).args(files));
    fs::remove_file(example).expect("the example");
}

#[test]
fn new_python_files_pass_ruff() {
    lint_python(
        "ruff",
        &["check", "--no-cache", "--config=ruff.toml"],
        |_| true,
        "import os\n",
    );
    lint_python(
        "ruff",
        &["format", "--diff", "--no-cache", "--config=ruff.toml"],
        |_| true,
        "number=1\n",
    );
}

#[test]
fn new_shipped_python_files_pass_mypy() {
    // Ansible has no type information.
    let arguments = [
        "--strict",
        "--ignore-missing-imports",
        "--follow-imports=silent",
        "--cache-dir=/dev/null",
    ];
    let is_shipped = |file: &str| SHIPPED.iter().any(|folder| file.starts_with(folder));
    lint_python(
        "mypy",
        &arguments,
        is_shipped,
        "def double(number):\n    return 2 * number\n",
    );
}

#[test]
fn exempt_python_files_exist() {
    assert_eq!(tracked_files(&EXEMPT_PYTHON), EXEMPT_PYTHON);
}
