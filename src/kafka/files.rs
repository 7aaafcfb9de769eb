//! Reads files whose size isn't trusted.

use std::fs::File;
use std::io::Read;
use std::path::Path;

/// The maximum size of a file, in bytes.
const LIMIT: u64 = 1024 * 1024;

pub(crate) fn read_limited(path: &Path) -> Result<Vec<u8>, String> {
    let mut bytes = Vec::new();
    let file = File::open(path).map_err(|error| error.to_string())?;
    file.take(LIMIT + 1)
        .read_to_end(&mut bytes)
        .map_err(|error| error.to_string())?;
    if bytes.len() as u64 > LIMIT {
        return Err(format!("larger than {LIMIT} bytes"));
    }
    Ok(bytes)
}
