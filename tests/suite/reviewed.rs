//! Verdicts, texts and documents in files that people review. `cargo update-reviewed` updates them.

mod explained;
mod matrix;
mod recorded;
mod summaries;
mod terminal;
pub(crate) mod transcripts;

use std::fs;
use std::path::Path;

/// Compares `found` with `tests/reviewed/{name}`. If `KRAFT_CHECK_UPDATE` is set, overwrites the file first.
pub(crate) fn hold(name: &str, found: &str) {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/reviewed").join(name);
    if std::env::var_os("KRAFT_CHECK_UPDATE").is_some() {
        fs::write(&file, found).expect("a written file");
    }
    let reviewed = fs::read_to_string(&file).unwrap_or_default();
    for (line, (found, reviewed)) in found.lines().zip(reviewed.lines()).enumerate() {
        assert_eq!(
            found,
            reviewed,
            "line {} of {name}: found on the left, reviewed on the right. `cargo update-reviewed` updates it",
            line + 1
        );
    }
    assert_eq!(found.lines().count(), reviewed.lines().count(), "lines of {name}");
}
