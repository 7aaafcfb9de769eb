//! Older recordings lack fields. What a recording can't know never opens a gate.

use std::collections::BTreeSet;

use kraft_check::probe::snapshot::{Snapshot, recording};
use serde_json::Value;
use support::random::{all_or_some, sample};
use support::simulated::situations::{Addresses, SITUATIONS, clusters, happen, snapshot};

use crate::unknown::hidden::{Answer, difference, questions};

/// A field, and the field in which its object stands.
type Field = (String, String);

/// Optional, because not every probe has them. All formats contain them.
const OLDEST: [(&str, &str); 4] = [
    ("looks", "zookeeper"),
    ("migration", "offset"),
    ("nodes", "log"),
    ("leader", "directories"),
];

fn collect(value: &Value, parent: &str, fields: &mut BTreeSet<Field>) {
    match value {
        Value::Array(values) => values.iter().for_each(|value| collect(value, parent, fields)),
        Value::Object(values) => {
            for (name, value) in values {
                // Ids are keys of a map, not fields.
                if name.parse::<i32>().is_err() {
                    fields.insert((parent.to_owned(), name.clone()));
                }
                collect(value, name, fields);
            }
        }
        _ => {}
    }
}

fn remove(value: &mut Value, parent: &str, field: &Field) {
    match value {
        Value::Array(values) => values.iter_mut().for_each(|value| remove(value, parent, field)),
        Value::Object(values) => {
            if parent == field.0 {
                values.remove(&field.1);
            }
            values.iter_mut().for_each(|(name, value)| remove(value, name, field));
        }
        _ => {}
    }
}

#[tokio::test(start_paused = true)]
async fn a_field_that_a_recording_lacks_never_opens_a_gate() {
    let phases = clusters();
    let questions = questions();
    let mut removed = BTreeSet::new();
    let mut findings = BTreeSet::new();
    for (phase, faults) in all_or_some(sample(&SITUATIONS)) {
        let (_, cluster) = phases.iter().find(|(id, _)| id == phase).expect("a phase");
        let complete = snapshot(&happen(faults, cluster), Addresses::All, None)
            .await
            .expect("a complete snapshot");
        let answers = questions
            .iter()
            .map(|question| (question, Answer::of(&(question.ask)(&complete))));
        let closed: Vec<_> = answers.filter(|(_, answer)| !answer.is_green()).collect();
        let whole: Value = serde_json::from_str(&recording::write(&complete)).expect("JSON");
        let mut fields = BTreeSet::new();
        collect(&whole, "", &mut fields);
        fields.retain(|(parent, name)| !OLDEST.contains(&(parent, name)));
        // All formats contain the other fields.
        let without = |field: Field| {
            let mut less = whole.clone();
            remove(&mut less, "", &field);
            Some((field, recording::read(&less.to_string()).ok()?))
        };
        let recordings: Vec<(Field, Snapshot)> = fields.into_iter().filter_map(without).collect();
        for ((parent, name), less) in sample(&recordings) {
            for (question, before) in &closed {
                if let Some(difference) = difference(before, &Answer::of(&(question.ask)(less))) {
                    findings.insert(format!("{parent}.{name}: {}: {phase}: {difference}", question.command));
                }
            }
        }
        removed.extend(recordings.into_iter().map(|(field, _)| field));
    }
    assert!(removed.len() > 20, "{removed:?}");
    let text = findings.iter().cloned().collect::<Vec<_>>().join("\n");
    assert!(findings.is_empty(), "{} answers allow more:\n{text}", findings.len());
}
