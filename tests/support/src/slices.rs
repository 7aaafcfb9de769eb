//! Compares `tests/slices.txt` with the tests of the running test program.

use std::collections::BTreeSet;
use std::process::Command;
use std::{env, fs};

use crate::project;

/// The tests that the slices run. Panics if a line or one of its filters selects no test.
pub fn sliced_tests(program: &str) -> BTreeSet<String> {
    let table = fs::read_to_string(project("tests/slices.txt")).expect("the table of slices");
    let command = format!(" tests {program} ");
    let mut sliced = BTreeSet::new();
    for line in table.lines().filter(|line| !line.starts_with('#')) {
        let Some((_, arguments)) = line.split_once(&command) else {
            continue;
        };
        let arguments: Vec<&str> = arguments.split_whitespace().collect();
        let selected = listed_tests(&arguments);
        assert!(!selected.is_empty(), "no test is selected by: {line}");
        let candidates = if arguments.contains(&"--skip") {
            listed_tests(&[])
        } else {
            selected.clone()
        };
        for filter in arguments.iter().filter(|word| !word.starts_with('-')) {
            assert!(
                candidates.iter().any(|test| test.contains(filter)),
                "{filter} matches no test in: {line}"
            );
        }
        sliced.extend(selected);
    }
    sliced
}

/// The ignored tests that no slice runs.
pub fn unsliced_tests(program: &str) -> Vec<String> {
    listed_tests(&["--ignored"])
        .difference(&sliced_tests(program))
        .cloned()
        .collect()
}

/// The tests of the running program that these arguments select.
pub fn listed_tests(arguments: &[&str]) -> BTreeSet<String> {
    let mut program = Command::new(env::current_exe().expect("the path of the test program"));
    let output = program
        .arg("--list")
        .args(arguments)
        .output()
        .expect("the test program starts");
    assert!(output.status.success(), "{arguments:?}: {output:?}");
    let list = String::from_utf8_lossy(&output.stdout);
    list.lines()
        .filter_map(|line| line.strip_suffix(": test"))
        .map(ToOwned::to_owned)
        .collect()
}
