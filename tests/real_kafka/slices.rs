//! The full tier runs the tests that aren't ignored, and the slices run the others.

use std::fs;

use support::project;
use support::slices::{listed_tests, unsliced_tests};

#[test]
fn every_ignored_test_is_in_a_slice() {
    let mut unsliced = unsliced_tests("real_kafka");
    // The slice `figures` starts this cluster from its own program.
    let programs = concat!(
        include_str!("../figures/src/kafka.rs"),
        include_str!("../figures/src/large.rs")
    );
    unsliced.retain(|test| !programs.contains(&format!("\"{test}\"")));
    assert!(
        unsliced.is_empty(),
        "add these tests to tests/slices.txt: {unsliced:#?}"
    );
}

/// A filter without a match would silently skip its tests.
#[test]
fn every_filter_of_the_tiers_and_the_guide_matches_a_test() {
    let tests = listed_tests(&[]);
    for document in ["tests/run.sh", "CONTRIBUTING.md"] {
        let text = fs::read_to_string(project(document)).expect("a file");
        let text = text.replace("\\\n", " ");
        let commands = text
            .lines()
            .filter_map(|line| line.split_once("--test real_kafka")?.1.split('`').next());
        for filter in commands
            .flat_map(str::split_whitespace)
            .filter(|word| !word.starts_with('-'))
        {
            assert!(tests.iter().any(|test| test.contains(filter)), "{document}: {filter}");
        }
    }
}
