//! The three tools, and the command line for a call. A parameter is the flag of the same name, unless it is handled
//! here.

use std::env;

use serde_json::{Map, Value, json};

use crate::cli::{self, help::DECISIONS};
use crate::commands::mcp::snapshots::Snapshots;
use crate::questions::{GATES, every_stage};
use crate::rules::health::HEALTH;

const TOOLS: &str = include_str!("tools.json");
const REPORT: &str = include_str!("report.json");
const EXPLAIN: &str = "kraft_explain";
/// The values of `check` that are commands.
const COMMANDS: [&str; 5] = ["status", HEALTH, "clients", "doctor", "plan"];
/// The shortest soak period that an assistant can choose if no person has configured one.
const SOAK_MIN: &str = "24h";
/// The longest wait, in seconds. Clients give up after a minute.
const WAIT_MAX: u64 = 55;

pub(super) struct Tools {
    definitions: Vec<Value>,
    /// `--config` and `--cluster` of this process.
    selection: Vec<String>,
    /// The parameters that need `--allow-risks`. Empty with that flag.
    withheld: Vec<String>,
}

pub(super) struct Call {
    /// Values come after `=` or `--`, so that none is taken for a flag.
    pub(super) args: Vec<String>,
    /// How long the call waits, or 0 if it doesn't wait.
    pub(super) wait_seconds: u64,
    pub(super) has_complete_lists: bool,
}

impl Tools {
    pub(super) fn new(selection: Vec<String>, allows_risks: bool) -> Self {
        let mut definitions: Vec<Value> = serde_json::from_str(TOOLS).unwrap_or_default();
        let withheld = if allows_risks { Vec::new() } else { decisions() };
        for tool in &mut definitions {
            if let Some(values) = tool.pointer_mut("/inputSchema/properties/check/enum") {
                *values = checks().collect();
            }
            if let Some(Value::Object(parameters)) = tool.pointer_mut("/inputSchema/properties") {
                parameters.retain(|name, _| !withheld.contains(name));
            }
            let Value::Object(tool) = tool else { continue };
            tool.insert(
                "annotations".to_owned(),
                json!({ "readOnlyHint": true, "openWorldHint": false }),
            );
            if tool.get("name").is_some_and(|name| name != EXPLAIN) {
                tool.insert(
                    "outputSchema".to_owned(),
                    serde_json::from_str(REPORT).unwrap_or_default(),
                );
            }
        }
        Self {
            definitions,
            selection,
            withheld,
        }
    }

    pub(super) fn list(&self) -> &[Value] {
        &self.definitions
    }

    /// The schema of this parameter of any tool.
    pub(super) fn parameter(&self, name: &str) -> Option<&Value> {
        self.definitions
            .iter()
            .find_map(|tool| tool.pointer("/inputSchema/properties")?.get(name))
    }

    pub(super) fn withholds(&self, name: &str) -> bool {
        self.withheld.iter().any(|it| it == name)
    }

    /// Builds the command line for a call. Returns `None` for an unknown tool. The error is a message for the client.
    pub(super) fn call(
        &self,
        tool: &str,
        mut arguments: Map<String, Value>,
        snapshots: &Snapshots,
    ) -> Option<Result<Call, String>> {
        self.definitions
            .iter()
            .find(|definition| definition.get("name").is_some_and(|name| name == tool))?;
        arguments.retain(|_, value| !value.is_null());
        if let Some(id @ Value::Number(_)) = arguments.get_mut("node") {
            *id = id.to_string().into();
        }
        let checked = arguments
            .iter()
            .try_for_each(|(name, value)| self.check_type(name, value));
        Some(checked.and_then(|()| self.command_line(tool, arguments, snapshots)))
    }

    fn check_type(&self, name: &str, value: &Value) -> Result<(), String> {
        if self.withholds(name) {
            return Err(format!(
                "{name} is a person's decision. Ask them to run the command in a shell, or to start this server with --allow-risks"
            ));
        }
        let schema = self
            .parameter(name)
            .ok_or_else(|| format!("unknown parameter '{name}'"))?;
        let (is_valid, expected) = match schema.get("type").and_then(Value::as_str) {
            Some("boolean") => (value.is_boolean(), "true or false"),
            Some("integer") => (value.is_u64(), "a whole number"),
            Some("array") => (
                value.as_array().is_some_and(|items| items.iter().all(Value::is_string)),
                "a list of strings",
            ),
            _ => (value.is_string(), "a string"),
        };
        is_valid
            .then_some(())
            .ok_or_else(|| format!("{name} must be {expected}"))
    }

    fn command_line(
        &self,
        tool: &str,
        mut arguments: Map<String, Value>,
        snapshots: &Snapshots,
    ) -> Result<Call, String> {
        let mut take = |name: &str| arguments.remove(name).unwrap_or_default();
        let [check, id, node, release] =
            ["check", "id", "node", "to"].map(|name| take(name).as_str().map(ToOwned::to_owned));
        let details = take("details") == true;
        let has_complete_lists = take("complete_lists") == true;
        let wait_seconds = match take("wait_seconds").as_u64() {
            Some(seconds) if check.is_some() => seconds,
            _ => 0,
        };
        let (command, name) = match tool {
            "kraft_status" => ("status", None),
            EXPLAIN => ("explain", Some(id.as_deref().ok_or("id is missing")?)),
            _ => command_of(check.as_deref().unwrap_or_default())?,
        };
        let mut args = vec![
            command.to_owned(),
            format!("--output={}", if wait_seconds > 0 { "jsonl" } else { "json" }),
        ];
        let is_replaced =
            |flag: &&[String]| arguments.contains_key("cluster") && flag.first().is_some_and(|it| it == "--cluster");
        args.extend(
            self.selection
                .chunks(2)
                .filter(|flag| !is_replaced(flag))
                .flatten()
                .cloned(),
        );
        if wait_seconds > 0 {
            // The tools only read, so they run no hooks. The two probes of a wait take more than a second.
            let timeout = format!("--timeout={}s", wait_seconds.clamp(2, WAIT_MAX));
            args.extend(["--wait".to_owned(), timeout, "--no-hooks".to_owned()]);
        }
        args.extend(details.then(|| "--findings".to_owned()));
        if arguments.contains_key("soak") && self.withholds("accept") {
            let floor = env::var("KRAFT_CHECK_SOAK").ok().filter(|it| !it.is_empty());
            args.push(format!("--soak-floor={}", floor.as_deref().unwrap_or(SOAK_MIN)));
        }
        for (name, value) in &arguments {
            args.extend(flags(name, value, snapshots).map_err(|reason| format!("{name}: {reason}"))?);
        }
        if node.is_some() && !["gate", "stage", HEALTH].contains(&command) {
            return Err("node doesn't apply to this check".to_owned());
        }
        if release.is_some() && !["gate", "clients"].contains(&command) {
            return Err("to doesn't apply to this check".to_owned());
        }
        args.push("--".to_owned());
        args.extend(name.map(ToOwned::to_owned).into_iter().chain(release).chain(node));
        Ok(Call {
            args,
            wait_seconds,
            has_complete_lists,
        })
    }
}

/// The parameters whose flag opens a gate on the word of a person.
fn decisions() -> Vec<String> {
    let mut grammar = cli::grammar();
    grammar.build();
    let flags = grammar.get_subcommands().flat_map(clap::Command::get_arguments);
    let decisions = flags.filter(|flag| flag.get_help_heading() == Some(DECISIONS));
    decisions
        .filter_map(|flag| Some(flag.get_long()?.replace('-', "_")))
        .collect()
}

fn checks() -> impl Iterator<Item = &'static str> {
    every_stage()
        .map(|stage| stage.id)
        .chain(GATES.iter().map(|gate| gate.id))
        .chain(COMMANDS)
}

/// The command for a value of `check`, and the name of its stage or gate.
fn command_of(check: &str) -> Result<(&str, Option<&str>), String> {
    if !checks().any(|known| known == check) {
        return Err(format!(
            "check: unknown value '{check}'. Use one of {}",
            checks().collect::<Vec<_>>().join(", ")
        ));
    }
    Ok(match check.strip_prefix("gate:") {
        Some(gate) => ("gate", Some(gate)),
        None if COMMANDS.contains(&check) => (check, None),
        None => ("stage", Some(check)),
    })
}

fn flags(name: &str, value: &Value, snapshots: &Snapshots) -> Result<Vec<String>, String> {
    let flag = format!("--{}", name.replace('_', "-"));
    let text = match (name, value) {
        (_, Value::Bool(is_set)) => return Ok(Vec::from_iter(is_set.then_some(flag))),
        (_, Value::Array(items)) => {
            return Ok(items
                .iter()
                .filter_map(Value::as_str)
                .map(|it| format!("{flag}={it}"))
                .collect());
        }
        ("snapshot", Value::String(name)) => snapshots.destination(name)?.display().to_string(),
        ("since" | "restarted_since" | "from", Value::String(name)) => snapshots.source(name)?.display().to_string(),
        (_, Value::String(text)) => text.clone(),
        (_, other) => other.to_string(),
    };
    Ok(vec![format!("{flag}={text}")])
}
