//! The full tier runs the tests that aren't ignored, and the slices run the others.

use support::slices::unsliced_tests;

#[test]
fn every_ignored_test_is_in_a_slice() {
    let unsliced = unsliced_tests("consumers");
    assert!(
        unsliced.is_empty(),
        "add these tests to tests/slices.txt: {unsliced:#?}"
    );
}
