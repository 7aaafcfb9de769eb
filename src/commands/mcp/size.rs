//! Shortens the document of a command by meaning.
//!
//! Problems, warnings, acceptances and actions always stay, with all their nodes. Only evidence is cut.

use std::collections::HashSet;

use serde_json::{Map, Value};

type Document = Map<String, Value>;

/// The entries of a list of evidence in a brief result.
const BRIEF_ENTRIES: usize = 20;
/// A part of these could do harm, or hide a reason.
const NEVER_CUT: [&str; 10] = [
    "warnings",
    "accepted",
    "assumptions",
    "not_tried",
    "next_actions",
    "next",
    "plan",
    "grants",
    "clusters",
    "server_properties",
];

/// Leaves out what is in order, and what another field or a later answer says.
pub(super) fn make_brief(document: &mut Document) {
    drop_what_is_in_order(document);
    for key in ["kind", "stages", "probed_at", "duration_ms"] {
        document.remove(key);
    }
    let texts: HashSet<Value> = entries(document, "next_actions")
        .filter_map(|action| action.get("text").cloned())
        .collect();
    for problem in entries(document, "problems") {
        problem.retain(|key, value| key != "fix" || !texts.contains(value));
    }
    entries(document, "next_actions").for_each(drop_repetitions);
    shorten(document, summarize_parts);
    shorten(document, |document| cut_evidence(document, BRIEF_ENTRIES));
}

/// Gives up the least important parts until the document fits.
pub(super) fn make_fit(document: &mut Document, fits: impl Fn(&Document) -> bool) {
    let steps: [fn(&mut Document); 11] = [
        drop_what_is_in_order,
        |document| entries(document, "next_actions").for_each(drop_repetitions),
        summarize_parts,
        |document| cut_evidence(document, BRIEF_ENTRIES),
        |document| entries(document, "problems").for_each(join_nodes),
        |document| entries(document, "assumptions").for_each(join_nodes),
        |document| cut_evidence(document, 1),
        fold_actions,
        |document| entries(document, "next_actions").for_each(join_nodes),
        drop_hosts,
        |document| document.retain(|key, _| ["verdict", "summary"].contains(&key.as_str())),
    ];
    for step in steps {
        if !fits(document) {
            shorten(document, step);
        }
    }
}

fn shorten(document: &mut Document, step: fn(&mut Document)) {
    let before = document.clone();
    step(document);
    if *document != before {
        document.insert("shortened".to_owned(), true.into());
    }
}

/// Removes null and empty lists. In `config`, null stands for a value that a person must fill in.
pub(super) fn drop_empty_fields(fields: &mut Document) {
    fields.retain(|_, value| !value.is_null() && !value.as_array().is_some_and(Vec::is_empty));
    for (_, value) in fields.iter_mut().filter(|(key, _)| *key != "config") {
        objects(value).for_each(drop_empty_fields);
    }
}

/// The objects in the list with this name.
pub(super) fn entries<'a>(document: &'a mut Document, key: &str) -> impl Iterator<Item = &'a mut Document> + use<'a> {
    document.get_mut(key).into_iter().flat_map(objects)
}

fn objects(value: &mut Value) -> impl Iterator<Item = &mut Document> {
    let values = match value {
        Value::Array(items) => items.as_mut_slice(),
        value => std::slice::from_mut(value),
    };
    values.iter_mut().filter_map(Value::as_object_mut)
}

/// Removes healthy nodes, and the checks that have passed or don't apply.
fn drop_what_is_in_order(document: &mut Document) {
    let faults = entries(document, "problems").filter(|problem| !has(problem, "severity", &["pending"]));
    let names = faults.filter_map(|problem| problem.get("nodes")?.as_array().cloned());
    let troubled: HashSet<Value> = names.flatten().collect();
    retain(document, "nodes", |node| {
        !is_healthy(node) || node.get("node").is_some_and(|name| troubled.contains(name))
    });
    retain(document, "findings", |finding| {
        !has(finding, "status", &["pass", "skipped"])
    });
}

/// The nodes of `doctor` have hops instead of a presence.
fn is_healthy(node: &Document) -> bool {
    let has_passed = |hop: &Value| hop.as_object().is_some_and(|hop| has(hop, "outcome", &["passed"]));
    let hops = node.get("hops").and_then(Value::as_array);
    hops.map_or_else(
        || has(node, "presence", &["responds"]),
        |hops| hops.iter().all(has_passed),
    )
}

fn has(fields: &Document, key: &str, words: &[&str]) -> bool {
    fields
        .get(key)
        .and_then(Value::as_str)
        .is_some_and(|it| words.contains(&it))
}

fn retain(document: &mut Document, key: &str, is_kept: impl Fn(&Document) -> bool) {
    if let Some(Value::Array(items)) = document.get_mut(key) {
        items.retain(|item| item.as_object().is_none_or(&is_kept));
    }
}

/// The text of an action includes its cautions, and `commands` its `tool_commands`.
fn drop_repetitions(action: &mut Document) {
    action.remove("tool_commands");
    action.remove("one_at_a_time");
    action.retain(|key, value| key != "operation" || value != "none");
    retain(action, "cautions", |caution| {
        caution
            .get("commands")
            .and_then(Value::as_array)
            .is_some_and(|it| !it.is_empty())
    });
    for caution in entries(action, "cautions") {
        caution.retain(|key, _| ["id", "when", "commands", "commands_on"].contains(&key.as_str()));
    }
}

/// Each of several clusters, and the gate of each step of a plan, can be asked for the rest.
fn summarize_parts(document: &mut Document) {
    for answer in entries(document, "clusters").flat_map(|cluster| entries(cluster, "document")) {
        answer.retain(|key, _| ["verdict", "summary", "error"].contains(&key.as_str()));
    }
    for step in entries(document, "plan").flat_map(|plan| entries(plan, "steps")) {
        step.retain(|key, _| ["id", "title", "restarts", "rounds", "rollback_restarts"].contains(&key.as_str()));
    }
}

/// Lists of evidence begin with their worst entry. A round keeps all its nodes.
fn cut_evidence(document: &mut Document, length: usize) {
    let keys = Vec::from_iter(
        document
            .keys()
            .filter(|key| !NEVER_CUT.contains(&key.as_str()))
            .cloned(),
    );
    for key in keys {
        if key == "problems" {
            entries(document, &key).for_each(|problem| cut_list(problem, "topics", length));
        } else {
            cut_list(document, &key, length);
            entries(document, &key).for_each(|fields| cut_evidence(fields, length));
        }
    }
}

/// A field next to the list counts what is missing.
fn cut_list(fields: &mut Document, key: &str, length: usize) {
    let Some(items) = fields
        .get_mut(key)
        .and_then(Value::as_array_mut)
        .filter(|it| it.len() > length)
    else {
        return;
    };
    let omitted = items.split_off(length).len() as u64;
    let count = fields.entry(format!("{key}_omitted")).or_insert(0.into());
    *count = (count.as_u64().unwrap_or(0) + omitted).into();
    fields.entry("complete").and_modify(|it| *it = false.into());
}

/// Keeps the first of similar actions whole, and gives the nodes of the others one entry. The next answer has their
/// details.
fn fold_actions(document: &mut Document) {
    const KIND: [&str; 5] = ["id", "when", "pace", "irreversible", "deletes_data"];
    let Some(Value::Array(actions)) = document.get_mut("next_actions") else {
        return;
    };
    let is_similar = |one: &Value, other: &Value| KIND.iter().all(|key| one.get(key) == other.get(key));
    let fold = |others: &[Value]| {
        let mut folded = others.first()?.as_object()?.clone();
        folded.retain(|key, _| KIND.contains(&key.as_str()));
        let nodes = others.iter().filter_map(|it| it.get("nodes")?.as_array()).flatten();
        folded.insert("nodes".to_owned(), nodes.cloned().collect());
        folded.insert(
            "text".to_owned(),
            "The same is due for these nodes. Ask again for the details.".into(),
        );
        Some(folded.into())
    };
    let groups = actions.chunk_by(is_similar).filter_map(<[Value]>::split_first);
    *actions = groups
        .flat_map(|(first, others)| [Some(first.clone()), fold(others)])
        .flatten()
        .collect();
}

/// Writes neighbours of one kind as `broker/1-40,44`, in their order.
fn join_nodes(entry: &mut Document) {
    let Some(Value::Array(nodes)) = entry.get_mut("nodes") else {
        return;
    };
    let parse = |node: &Value| {
        let (kind, id) = node.as_str()?.split_once('/')?;
        Some((kind.to_owned(), id.parse::<i64>().ok()?))
    };
    let Some(parsed) = nodes.iter().map(parse).collect::<Option<Vec<_>>>() else {
        return;
    };
    let join = |group: &[(String, i64)]| {
        let ranges = group.chunk_by(|a, b| a.1 + 1 == b.1).map(|run| match run {
            [first, .., last] => format!("{}-{}", first.1, last.1),
            _ => run.iter().map(|(_, id)| id.to_string()).collect(),
        });
        Some(format!("{}/{}", group.first()?.0, ranges.collect::<Vec<_>>().join(",")).into())
    };
    *nodes = parsed.chunk_by(|a, b| a.0 == b.0).filter_map(join).collect();
}

fn drop_hosts(document: &mut Document) {
    for node in entries(document, "next") {
        node.remove("host");
    }
}
