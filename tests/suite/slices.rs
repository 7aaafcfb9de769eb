//! The tiers and slices of `tests/run.sh` leave nothing out. `tests/real_kafka` and `tests/consumers` check their own
//! slices.

use std::collections::BTreeSet;
use std::fs;
use std::process::{Command, Output};

use support::project;
use support::slices::{listed_tests, sliced_tests};

fn read(file: &str) -> String {
    fs::read_to_string(project(file)).unwrap_or_else(|error| panic!("{file}: {error}"))
}

fn run_script(arguments: &[&str]) -> Output {
    Command::new("sh")
        .arg(project("tests/run.sh"))
        .args(arguments)
        .output()
        .expect("sh starts")
}

#[test]
fn random_slices_run_the_whole_suite() {
    assert_eq!(sliced_tests("suite"), listed_tests(&[]));
}

#[test]
fn every_change_runs_the_ignored_tests_of_the_library_and_the_suite() {
    let script = read("tests/run.sh");
    let function = |name: &str| {
        let (_, rest) = script.split_once(&format!("\n{name}() {{")).expect(name);
        rest.split_once("\n}\n").expect("the end of the function").0
    };
    assert!(function("run_suite").contains(" --include-ignored"));
    assert!(function("full_suite").contains("export KRAFT_CHECK_TEST_EXHAUSTIVE=1"));
    for tier in ["run_default", "full_suite"] {
        assert!(
            function(tier)
                .lines()
                .any(|line| line == "    run_suite --lib --test suite --"),
            "{tier}"
        );
    }
}

#[test]
fn every_fuzz_target_is_in_a_slice() {
    let manifest: toml::Table = read("tests/fuzz/Cargo.toml").parse().expect("a manifest");
    let targets = manifest["bin"]
        .as_array()
        .expect("a list")
        .iter()
        .filter_map(|target| target["name"].as_str());
    let table = read("tests/slices.txt");
    let sliced = table
        .lines()
        .filter(|line| line.contains("tests/fuzz/run.sh"))
        .filter_map(|it| it.rsplit(' ').next());
    assert_eq!(sliced.collect::<BTreeSet<_>>(), targets.collect());
}

/// The workflow builds its matrix from this list.
#[test]
fn script_lists_every_slice_once() {
    let table = read("tests/slices.txt");
    let lines = table.lines().filter(|line| !line.starts_with('#'));
    let mut names: Vec<&str> = lines.filter_map(|line| line.split_whitespace().next()).collect();
    names.dedup();
    assert_eq!(
        String::from_utf8_lossy(&run_script(&["slices"]).stdout)
            .lines()
            .collect::<Vec<_>>(),
        names
    );
    let of_release = run_script(&["slices", "release"]).stdout;
    let of_release = String::from_utf8_lossy(&of_release);
    assert!(of_release.starts_with("migration\n") && of_release.ends_with("packages-aarch64\n"));
    assert!(read(".github/workflows/slices.yml").contains("sh tests/run.sh slices"));
}

#[test]
fn unknown_slice_is_a_usage_error() {
    let output = run_script(&["release", "migrat"]);
    assert_eq!(output.status.code(), Some(64), "{output:?}");
    assert!(
        String::from_utf8_lossy(&output.stderr).starts_with("unknown slice 'migrat'"),
        "{output:?}"
    );
}

#[test]
fn mutants_get_the_tests_of_cargo_quick() {
    let table = |file: &str| read(file).parse::<toml::Table>().expect(file);
    let quick = table(".cargo/config.toml")["alias"]["quick"].clone();
    let mutants = table(".cargo/mutants.toml")["additional_cargo_test_args"].clone();
    let words = |list: toml::Value| list.as_array().expect("a list").clone();
    assert!(words(quick).ends_with(&words(mutants)));
}
