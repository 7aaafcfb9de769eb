//! What several test programs share.

pub mod answers;
pub mod apis;
pub mod decoded;
pub mod distance;
pub mod errors;
pub mod fetches;
pub mod mutations;
pub mod nagios;
pub mod ports;
pub mod programs;
pub mod random;
pub mod recordings;
pub mod secrets;
pub mod simulated;
pub mod slices;
pub mod verify_page;

use std::path::{Path, PathBuf};

/// A file or folder of the repository.
pub fn project(file: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .ancestors()
        .nth(2)
        .expect("the repository")
        .join(file)
}
