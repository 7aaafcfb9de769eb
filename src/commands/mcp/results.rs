//! Turns the JSON document of a command into the result of a tool.

use serde_json::{Map, Value, json};

use crate::cli::config::NO_ADDRESS;
use crate::commands::mcp::tools::{Call, Tools};

/// In bytes, unless complete lists are requested.
const RESULT_MAX: usize = 4096;
/// The field of an action with the arguments of `kraft_check` that mean the same as its `only_if`.
const PRECONDITION: &str = "only_if_check";

/// An unfinished migration isn't an error.
pub(super) fn tool_result(mut document: Map<String, Value>, call: &Call, tools: &Tools) -> Value {
    if let Some(message) = document.get("error").and_then(|error| error.get("message")?.as_str()) {
        return tool_error(&with_parameters(message, tools));
    }
    if document.contains_key("summary") {
        let verdict = verdict(document.get("exit_code"));
        document.entry("verdict").or_insert(verdict.into());
        for key in ["schema_version", "tool", "command", "exit_code", "retryable"] {
            document.remove(key);
        }
        document.insert("shortened".to_owned(), false.into());
    }
    for action in document.get_mut("next_actions").and_then(Value::as_array_mut).into_iter().flatten() {
        let Value::Object(action) = action else { continue };
        let arguments = action.get("only_if").and_then(Value::as_array).map(|command| check_arguments(command, tools));
        action.extend(arguments.map(|arguments| (PRECONDITION.to_owned(), arguments)));
    }
    let document = if call.may_be_shortened { shortened(with_brief_clusters(document)) } else { document };
    let text = Value::Object(document.clone()).to_string();
    json!({ "content": [{ "type": "text", "text": text }], "structuredContent": document })
}

/// For the documents without a verdict: that of `doctor`, and that of several clusters.
fn verdict(exit_code: Option<&Value>) -> &'static str {
    match exit_code.and_then(Value::as_u64) {
        Some(0) => "ok",
        Some(1) => "problem",
        Some(2) => "blocked",
        Some(4) => "done",
        _ => "unknown",
    }
}

/// The messages of the command line name flags, which a client doesn't have.
fn with_parameters(message: &str, tools: &Tools) -> String {
    if message == NO_ADDRESS {
        return "no cluster is selected. Set cluster, or ask a person for a config file with bootstrap-server"
            .to_owned();
    }
    let unknown = message.strip_prefix("unknown flag '").and_then(|rest| rest.split('\'').next());
    let message = unknown.map_or_else(|| message.to_owned(), |flag| format!("{flag} doesn't apply to this check"));
    let message = match message.split_once(", such as gate ") {
        Some((need, _)) if need.ends_with("release") => format!("{need} in the parameter to, such as 4.4"),
        Some((need, _)) => format!("{need} in the parameter only, such as 2"),
        None if message.contains(" needs one ") => format!("{message}, in the parameter only"),
        None => message.replace("--no-hooks needs --wait, with", "--wait is only for"),
    };
    let parameter = |word: &str| {
        let flag = word.strip_prefix("--")?;
        let (name, rest) = flag.split_at(flag.find([':', ',', '.']).unwrap_or(flag.len()));
        let name = if name == "wait" { "wait_seconds".to_owned() } else { name.replace('-', "_") };
        tools.parameter(&name).map(|_| name + rest)
    };
    message.split(' ').map(|word| parameter(word).unwrap_or_else(|| word.to_owned())).collect::<Vec<_>>().join(" ")
}

/// `command` is such as `kraft-check gate restart broker/2 --cluster production`.
fn check_arguments(command: &[Value], tools: &Tools) -> Value {
    let mut words = command.iter().filter_map(Value::as_str).skip(1).peekable();
    let check = match words.next() {
        Some("gate") => format!("gate:{}", words.next().unwrap_or_default()),
        other => other.unwrap_or_default().to_owned(),
    };
    let mut arguments = Map::new();
    if let Some(argument) = words.next_if(|word| !word.starts_with('-')) {
        arguments.insert(if check == "gate:upgrade" { "to" } else { "only" }.to_owned(), argument.into());
    }
    arguments.insert("check".to_owned(), check.into());
    while let Some(word) = words.next() {
        let (flag, value) = word.split_once('=').unwrap_or_else(|| (word, words.next().unwrap_or_default()));
        let name = flag.trim_start_matches('-').replace('-', "_");
        let value = match tools.parameter(&name).and_then(|schema| schema.get("type")?.as_str()) {
            Some("integer") => value.parse::<u64>().ok().into(),
            Some("array") => {
                let earlier = arguments.get(&name).and_then(Value::as_array).cloned().unwrap_or_default();
                earlier.into_iter().chain(value.split(',').map(Value::from)).collect()
            }
            Some(_) => value.into(),
            // The server adds its own `--config` to every call.
            None => continue,
        };
        arguments.insert(name, value);
    }
    arguments.into()
}

/// Of several clusters, each keeps only its answer.
fn with_brief_clusters(mut document: Map<String, Value>) -> Map<String, Value> {
    let Some(Value::Array(clusters)) = document.get_mut("clusters") else { return document };
    for answer in clusters.iter_mut().filter_map(|cluster| cluster.get_mut("document")?.as_object_mut()) {
        answer.retain(|key, _| ["verdict", "summary", "error"].contains(&key.as_str()));
    }
    document.insert("shortened".to_owned(), true.into());
    document
}

pub(super) fn tool_error(message: &str) -> Value {
    json!({ "content": [{ "type": "text", "text": message }], "isError": true })
}

/// Shortens lists until the result is small enough, and then omits the last actions.
fn shortened(mut document: Map<String, Value>) -> Map<String, Value> {
    let is_long = |document: &Map<String, Value>| Value::Object(document.clone()).to_string().len() > RESULT_MAX;
    for length in [20, 10, 5, 3, 2, 1] {
        if is_long(&document) {
            for (key, value) in &mut document {
                truncate(key, value, length);
            }
            document.insert("shortened".to_owned(), true.into());
        }
    }
    while is_long(&document)
        && let Some(Value::Array(actions)) = document.get_mut("next_actions")
        && actions.len() > 1
    {
        actions.pop();
    }
    document
}

fn truncate(key: &str, value: &mut Value, length: usize) {
    match value {
        // A part of a configuration or of a command could do harm.
        _ if ["config", "commands", "only_if", PRECONDITION].contains(&key) => {}
        Value::Array(items) => {
            if key != "next_actions" {
                items.truncate(length);
            }
            for item in items {
                truncate("", item, length);
            }
        }
        Value::Object(fields) => fields.iter_mut().for_each(|(key, field)| truncate(key, field, length)),
        _ => {}
    }
}
