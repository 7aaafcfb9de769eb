//! Turns the JSON document of a command into the result of a tool.

use std::collections::HashSet;

use serde::Deserialize;
use serde_json::{Map, Value, json};

use crate::cli::usage::{Usage, parameter_name};
use crate::commands::mcp::tools::{Call, Length, Tools};
use crate::render::sanitize;

/// The maximum size of a result, in bytes. It doesn't apply if complete lists are requested.
const RESULT_MAX: usize = 4096;
/// The same with `details`.
const DETAILS_MAX: usize = 64 * 1024;
/// The field of an action with the arguments of `kraft_check` that mean the same as its `only_if`.
const PRECONDITION: &str = "only_if_check";
/// The same for the question that continues the advice.
const REFERRAL: &str = "refers_to_check";

/// An unfinished migration isn't an error.
pub(super) fn tool_result(mut document: Map<String, Value>, call: &Call, tools: &Tools) -> Value {
    if let Some(message) = document.get("error").and_then(error_message) {
        return tool_error(&message);
    }
    if document.contains_key("summary") {
        let verdict = verdict(document.get("exit_code"));
        document.entry("verdict").or_insert(verdict.into());
        for key in ["schema_version", "tool", "command", "exit_code", "retryable"] {
            document.remove(key);
        }
        document.insert("shortened".to_owned(), false.into());
    }
    for action in document
        .get_mut("next_actions")
        .and_then(Value::as_array_mut)
        .into_iter()
        .flatten()
    {
        let Value::Object(action) = action else { continue };
        let question = action.remove("only_if_question").filter(Value::is_object);
        action.extend(question.map(|question| (PRECONDITION.to_owned(), check_arguments(&question, tools))));
        let referral = action.get("refers_to").filter(|question| can_be_asked(question));
        action.extend(referral.map(|question| (REFERRAL.to_owned(), check_arguments(question, tools))));
        if call.length == Length::Brief {
            without_repetitions(action);
        }
    }
    let document = match call.length {
        Length::Brief => shortened(with_brief_steps(with_brief_clusters(document)), RESULT_MAX),
        Length::Detailed => shortened(document, DETAILS_MAX),
        Length::Complete => document,
    };
    let text = answer_first(&Value::Object(document.clone()));
    json!({ "content": [{ "type": "text", "text": text }], "structuredContent": document })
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

/// The fields of a question have the names of the parameters. The server adds its own `--config` to every call.
fn check_arguments(question: &Value, tools: &Tools) -> Value {
    let connection = question
        .get("connection")
        .and_then(Value::as_array)
        .into_iter()
        .flatten();
    let flags = connection.filter_map(|flag| Some((parameter_name(flag.get("key")?.as_str()?), flag.get("value")?)));
    let fields = question
        .as_object()
        .into_iter()
        .flatten()
        .map(|(name, value)| (name.clone(), value));
    let arguments = fields
        .chain(flags)
        .filter(|(name, value)| tools.parameter(name).is_some() && !is_unset(value));
    arguments.map(|(name, value)| (name, value.clone())).collect()
}

/// No tool takes the file of a node, and only a person can replace a placeholder such as `ID`.
fn can_be_asked(question: &Value) -> bool {
    let is_placeholder = |word: &str| {
        word.split(['@', ':', '='])
            .any(|it| ["ID", "FILE", "HOST"].contains(&it))
    };
    let command = question.get("command").and_then(Value::as_array);
    command.is_some_and(|words| !words.iter().filter_map(Value::as_str).any(is_placeholder))
}

fn is_unset(value: &Value) -> bool {
    value.is_null() || value == false || value.as_array().is_some_and(Vec::is_empty)
}

/// The result is short, so an action leaves out what its other fields already say.
fn without_repetitions(action: &mut Map<String, Value>) {
    action.remove("tool_commands");
    action.remove("refers_to");
    if let Some(Value::Array(cautions)) = action.get_mut("cautions") {
        cautions.retain(|caution| caution.get("commands").is_some_and(|commands| !is_unset(commands)));
        for caution in cautions.iter_mut().filter_map(Value::as_object_mut) {
            caution.retain(|key, _| ["id", "when", "commands"].contains(&key.as_str()));
        }
    }
}

/// Reduces each cluster in a report of several clusters to its answer.
fn with_brief_clusters(mut document: Map<String, Value>) -> Map<String, Value> {
    let Some(Value::Array(clusters)) = document.get_mut("clusters") else {
        return document;
    };
    for answer in clusters
        .iter_mut()
        .filter_map(|cluster| cluster.get_mut("document")?.as_object_mut())
    {
        answer.retain(|key, _| ["verdict", "summary", "error"].contains(&key.as_str()));
    }
    document.insert("shortened".to_owned(), true.into());
    document
}

/// Shortens the steps of a plan, because the gate of each step prints its changes again.
fn with_brief_steps(mut document: Map<String, Value>) -> Map<String, Value> {
    let Some(Value::Array(steps)) = document.get_mut("plan").and_then(|plan| plan.get_mut("steps")) else {
        return document;
    };
    for step in steps.iter_mut().filter_map(Value::as_object_mut) {
        step.retain(|key, _| ["id", "title", "restarts", "rounds", "rollback_restarts"].contains(&key.as_str()));
    }
    document.insert("shortened".to_owned(), true.into());
    document
}

pub(super) fn tool_error(message: &str) -> Value {
    json!({ "content": [{ "type": "text", "text": message }], "isError": true })
}

/// Shortens lists until the result has at most `bytes`, and then omits the last actions.
fn shortened(mut document: Map<String, Value>, bytes: usize) -> Map<String, Value> {
    let is_long = |document: &Map<String, Value>| Value::Object(document.clone()).to_string().len() > bytes;
    if is_long(&document) {
        put_troubled_nodes_first(&mut document);
    }
    for length in [200, 100, 50, 20, 10, 5, 3, 2, 1] {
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

/// Problems and findings already begin with the worst.
fn put_troubled_nodes_first(document: &mut Map<String, Value>) {
    let problems = document.get("problems").and_then(Value::as_array).into_iter().flatten();
    let faults = problems.filter(|problem| problem.get("severity").is_some_and(|it| it != "pending"));
    let names = faults.filter_map(|problem| problem.get("nodes")?.as_array()).flatten();
    let troubled: HashSet<Value> = names.cloned().collect();
    if let Some(Value::Array(nodes)) = document.get_mut("nodes") {
        nodes.sort_by_key(|node| {
            let has_problem = node.get("node").is_some_and(|name| troubled.contains(name));
            !has_problem && node.get("reachable").is_some_and(|it| it == true)
        });
    }
}

fn truncate(key: &str, value: &mut Value, length: usize) {
    match value {
        // A part of a configuration, of a command or of a plan could do harm.
        _ if [
            "config",
            "commands",
            "cautions",
            "only_if",
            PRECONDITION,
            REFERRAL,
            "plan",
            "next",
        ]
        .contains(&key) => {}
        Value::Array(items) => {
            if !["next_actions", "assumptions"].contains(&key) {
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
