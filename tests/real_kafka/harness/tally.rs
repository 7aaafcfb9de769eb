//! Counts what the tests repair or excuse, because the output of a test that passes is hidden. `tests/run.sh` prints
//! the sums.

use std::env;
use std::fs::OpenOptions;
use std::io::Write;

/// A repair that an answer of kraft-check has named.
pub(crate) fn repair(kind: &str) {
    count("repair", kind);
}

/// Something that a user would have to do, or to put up with, although no answer says so.
pub(crate) fn excuse(kind: &str) {
    count("excuse", kind);
}

fn count(class: &str, kind: &str) {
    let line = format!("{class}: {kind}\n");
    print!("{line}");
    if let Some(path) = env::var_os("TALLY_OF_TESTS") {
        let mut file = OpenOptions::new().append(true).open(path).expect("the tally");
        file.write_all(line.as_bytes()).expect("a line in the tally");
    }
}
