//! Validates documents against the JSON Schema.

use std::sync::LazyLock;

use jsonschema::Validator;
use kraft_check::render::SCHEMA;
use serde_json::Value;

pub(crate) static VALIDATOR: LazyLock<Validator> = LazyLock::new(|| {
    let schema: Value = serde_json::from_str(SCHEMA).expect("JSON");
    jsonschema::draft202012::new(&schema).expect("a schema")
});

/// Panics if the document doesn't match the schema.
pub(crate) fn holds(document: &Value) {
    if let Err(error) = VALIDATOR.validate(document) {
        panic!("{error} at {} of {document}", error.instance_path());
    }
}
