//! Tests for the JSON Schema and the `schema` command.

use std::collections::BTreeSet;

use kraft_check::framework::caution::When;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::render::SCHEMA;
use kraft_check::report::exit::{EXITS, HUNG_UP, INTERRUPTED, TERMINATED};
use serde_json::{Value, json};
use strum::IntoEnumIterator;

use crate::harness::binary::run;
use crate::harness::schema::VALIDATOR;

#[test]
fn schema_command_prints_a_valid_json_schema() {
    let schema: Value = serde_json::from_str(SCHEMA).expect("JSON");
    assert!(jsonschema::meta::is_valid(&schema));
    for format in ["", " -o json", " -o human"] {
        let ran = run(&format!("schema{format}"));
        assert_eq!((ran.code, ran.stdout.as_str(), ran.stderr.as_str()), (0, SCHEMA, ""));
    }
}

#[test]
fn schema_lists_all_conditions() {
    let schema: Value = serde_json::from_str(SCHEMA).expect("JSON");
    let conditions: Vec<Option<When>> = When::iter().map(Some).chain([None]).collect();
    assert_eq!(schema.pointer("/$defs/when/enum"), Some(&json!(conditions)));
}

#[test]
fn schema_lists_all_stages_and_exit_codes() {
    let schema: Value = serde_json::from_str(SCHEMA).expect("JSON");
    let stages: Vec<&str> = STAGES.iter().map(|stage| stage.id).collect();
    assert_eq!(schema.pointer("/$defs/stage/enum"), Some(&json!(stages)));
    let of_table = EXITS
        .iter()
        .copied()
        .chain([&HUNG_UP, &INTERRUPTED, &TERMINATED])
        .map(|exit| exit.code);
    let codes: BTreeSet<u8> = of_table.collect();
    // Events have no exit code.
    let codes: Vec<Value> = codes.into_iter().map(Value::from).chain([Value::Null]).collect();
    assert_eq!(
        schema.pointer("/$defs/document/properties/exit_code/enum"),
        Some(&json!(codes))
    );
}

/// Whether every property of every object has a description. Subschemas that only restrict a value have no `required`.
#[test]
fn every_property_is_described() {
    fn check(schema: &Value, path: &str) {
        let Some(object) = schema.as_object() else { return };
        let properties = if object.contains_key("required") {
            schema["properties"].as_object()
        } else {
            None
        };
        for (name, property) in properties.into_iter().flatten() {
            // Each kind of document repeats these, to restrict their values.
            let is_described = property["description"].as_str().is_some_and(|text| text.ends_with('.'));
            assert!(
                is_described || ["kind", "exit_code"].contains(&name.as_str()),
                "{path}/{name}"
            );
        }
        object
            .iter()
            .for_each(|(name, value)| check(value, &format!("{path}/{name}")));
        for key in ["anyOf", "oneOf"] {
            schema[key]
                .as_array()
                .into_iter()
                .flatten()
                .for_each(|value| check(value, path));
        }
    }
    check(&serde_json::from_str(SCHEMA).expect("JSON"), "");
}

#[test]
fn schema_rejects_contradictory_documents() {
    let fixture = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/protocol-fixtures/3.9.2/forward/09-one-broker-on-kraft.json"
    );
    let not_yet = run(&format!("stage brokers-migrated -o json --findings --from {fixture}")).json();
    let complete = run(&format!(
        "stage brokers-in-migration -o json --findings --from {fixture}"
    ))
    .json();
    let status = run(&format!("status -o json --from {fixture}")).json();
    let error = run("stage finalised -o json").json();
    assert_eq!(
        (&complete["verdict"], &error["kind"]),
        (&json!("complete"), &json!("error"))
    );
    assert_eq!((&status["verdict"], &status["kind"]), (&json!("ok"), &json!("report")));
    let problem = json!([{ "id": "timed-out", "severity": "error", "nodes": [], "message": "Slow.", "fix": "Wait." }]);
    for (document, pointer, value) in [
        (&not_yet, "/retryable", json!(false)),
        (&not_yet, "/exit_code", json!(0)),
        (&not_yet, "/exit_code", json!(2)),
        (&not_yet, "/exit_code", json!(4)),
        (&not_yet, "/exit_code", json!(null)),
        (&not_yet, "/exit_code", json!(124)),
        (&not_yet, "/verdict", json!("complete")),
        (&not_yet, "/verdict", json!("done")),
        (&not_yet, "/verdict", json!(null)),
        (&not_yet, "/kind", json!("error")),
        (&not_yet, "/kind", json!("other")),
        (&not_yet, "/verdict", json!("problem")),
        (&not_yet, "/verdict", json!("unknown")),
        (&not_yet, "/retry_after_seconds", json!(null)),
        (&not_yet, "/probed_at", json!("yesterday")),
        (&not_yet, "/problems", json!([])),
        (&not_yet, "/next_actions", json!([])),
        (&not_yet, "/stage/verdict", json!("problem")),
        (&not_yet, "/stage/of", json!(5)),
        (&not_yet, "/nodes/0/node", json!("quorum")),
        (&not_yet, "/next_actions/0/config", json!("process.roles=broker")),
        (&not_yet, "/findings/0/status", json!("failed")),
        (&complete, "/findings", not_yet["findings"].clone()),
        (&complete, "/retryable", json!(true)),
        (&complete, "/retry_after_seconds", json!(15)),
        (&status, "/verdict", json!("complete")),
        (&status, "/verdict", json!("problem")),
        (&status, "/problems", problem),
        (&error, "/verdict", json!("unknown")),
        (&error, "/exit_code", json!(0)),
        (&error, "/retryable", json!(true)),
    ] {
        let mut wrong = document.clone();
        *wrong.pointer_mut(pointer).expect("a place") = value.clone();
        assert!(!VALIDATOR.is_valid(&wrong), "{pointer} = {value}");
    }
    for document in [&not_yet, &complete, &status, &error] {
        for key in document.as_object().expect("an object").keys() {
            let mut less = document.clone();
            less.as_object_mut().expect("an object").remove(key);
            assert!(!VALIDATOR.is_valid(&less), "without {key}");
        }
    }
}
