//! Turns the JSON document of a command into the result of a tool.

use serde::Deserialize;
use serde_json::{Map, Value, json};

use crate::cli::usage::{Usage, parameter_name};
use crate::commands::mcp::size::{drop_empty_fields, entries, make_brief, make_fit};
use crate::commands::mcp::tools::{Call, Tools};
use crate::render::advice::command_lines::placeholders_in;
use crate::render::sanitize;
use crate::rules::migration::remedies::PROVISION_CONTROLLERS;

/// The maximum size of a result, in bytes. A common client moves messages above 50,000 characters to a file.
const RESULT_MAX: usize = 49_000;

/// An unfinished migration isn't an error.
pub(super) fn tool_result(mut document: Map<String, Value>, call: &Call, tools: &Tools) -> Value {
    if let Some(message) = document.get("error").and_then(error_message) {
        return tool_error(&message);
    }
    // An explanation has no summary, and is always complete.
    if document.contains_key("summary") {
        let verdict = verdict(document.get("exit_code"));
        document.entry("verdict").or_insert(verdict.into());
        for key in ["schema_version", "tool", "command", "exit_code", "retryable"] {
            document.remove(key);
        }
        document.insert("shortened".to_owned(), false.into());
        for action in entries(&mut document, "next_actions") {
            prepare_calls(action, tools);
        }
        if !call.has_complete_lists {
            make_brief(&mut document);
        }
        drop_empty_fields(&mut document);
        make_fit(&mut document, |it| result(it).to_string().len() <= RESULT_MAX);
    }
    result(&document)
}

fn result(document: &Map<String, Value>) -> Value {
    let text = answer_first(&Value::Object(document.clone()));
    json!({ "content": [{ "type": "text", "text": text }], "structuredContent": document })
}

/// Turns the questions of an action into arguments of `kraft_check`, and says what no tool can do.
fn prepare_calls(action: &mut Map<String, Value>, tools: &Tools) {
    let mut words: Vec<String> = Vec::new();
    for (name, field) in [
        ("only_if", "only_if_question"),
        ("refers_to", "refers_to"),
        ("wait_for", "wait_for"),
    ] {
        let question = action.remove(field).unwrap_or_default();
        action.remove(name);
        if let Some(arguments) = check_arguments(&question, tools) {
            action.insert(format!("{name}_check"), arguments);
        } else if let Some(command) = question.get("command") {
            words.extend(Vec::deserialize(command).unwrap_or_default());
            action.insert(name.to_owned(), command.clone());
        }
    }
    let mut flags: Vec<&str> = words.iter().filter_map(|word| word.split('=').next()).collect();
    flags.retain(|word| is_flag(word) && tools.parameter(&parameter_name(word.trim_start_matches('-'))).is_none());
    flags.sort_unstable();
    flags.dedup();
    let hint = if action.get("id").is_some_and(|id| id == PROVISION_CONTROLLERS.id) {
        "Once the controllers run, ask a person to list them in bootstrap-controller of the config file.".to_owned()
    } else if flags.is_empty() {
        return;
    } else {
        format!(
            "No tool takes {}. Ask a person to run that in a shell.",
            flags.join(", ")
        )
    };
    action.insert("needs_shell".to_owned(), hint.into());
}

fn is_flag(word: &str) -> bool {
    word.starts_with("--") || ["-b", "-C", "-o"].contains(&word)
}

/// JSON in which every object begins with its verdict and its summary, because a model reads it in order.
pub(super) fn answer_first(value: &Value) -> String {
    let Value::Object(fields) = value else {
        return value.to_string();
    };
    let first = ["verdict", "summary"];
    let others = fields.iter().filter(|(key, _)| !first.contains(&key.as_str()));
    let ordered = first.iter().filter_map(|key| fields.get_key_value(*key)).chain(others);
    let members: Vec<String> = ordered
        .map(|(key, value)| format!("{}:{}", json!(key), answer_first(value)))
        .collect();
    format!("{{{}}}", members.join(","))
}

/// Derives a verdict from the exit code. The documents of `doctor` and of several clusters have none of their own.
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
fn error_message(error: &Value) -> Option<String> {
    match error.get("usage").and_then(|usage| Usage::deserialize(usage).ok()) {
        Some(usage) => Some(sanitize(&usage.for_mcp())),
        None => Some(error.get("message")?.as_str()?.to_owned()),
    }
}

/// The fields of a question have the names of the parameters. The server adds its own `--config` to every call. `None`
/// if only a person can ask the question.
fn check_arguments(question: &Value, tools: &Tools) -> Option<Value> {
    let mut words = question.get("command")?.as_array()?.iter().filter_map(Value::as_str);
    let connection = question.get("connection")?.as_array()?.iter();
    let flags = connection.filter_map(|flag| Some((parameter_name(flag.get("key")?.as_str()?), flag.get("value")?)));
    let fields = question.as_object()?.iter().map(|(name, value)| match name.as_str() {
        "only" => ("node".to_owned(), value),
        _ => (name.clone(), value),
    });
    let mut arguments: Map<String, Value> = fields.chain(flags).map(|(name, it)| (name, it.clone())).collect();
    arguments.retain(|_, value| !is_unset(value));
    if words.any(|word| !placeholders_in(word).is_empty()) || arguments.keys().any(|name| tools.withholds(name)) {
        return None;
    }
    arguments.retain(|name, _| tools.parameter(name).is_some());
    Some(arguments.into())
}

fn is_unset(value: &Value) -> bool {
    value.is_null() || value == false || value.as_array().is_some_and(Vec::is_empty)
}

pub(super) fn tool_error(message: &str) -> Value {
    json!({ "content": [{ "type": "text", "text": message }], "isError": true })
}
