//! Finds the errors in a JSON report.

use kraft_check::probe::snapshot::ErrorKind;
use serde_json::Value;

/// Problems and warnings with the id of an error, such as a refused connection.
pub fn errors(document: &Value) -> Vec<&Value> {
    let entries = ["problems", "warnings"]
        .iter()
        .flat_map(|key| document[key].as_array().expect("a list"));
    entries
        .filter(|entry| ErrorKind::all().any(|kind| entry["id"] == kind.id()))
        .collect()
}
