//! A command with which a person can verify a value without kraft-check.

use serde::Serialize;

/// A command that verifies a value manually.
#[derive(Debug, Serialize)]
pub struct ManualStep {
    /// Uses variables such as `$BROKER` for addresses and ids.
    #[serde(rename = "run")]
    pub command: &'static str,
    /// How to interpret the output.
    #[serde(rename = "tells")]
    pub shows: &'static str,
}
