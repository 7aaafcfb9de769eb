//! A report for a change ticket, which is also readable as text.

use serde_json::Value;

use crate::render::{Document, Style};
use crate::text::shell;

/// `command` contains all flags.
pub(crate) fn report(document: &dyn Document, command: &[String]) -> String {
    let json: Value = serde_json::from_str(&document.json(command, false)).unwrap_or_default();
    let time = json.get("probed_at").and_then(Value::as_str);
    let time = time.map_or_else(String::new, |time| format!("- Time: {time}\n"));
    let command = shell::command(command);
    let (exit, version) = (document.exit(), env!("CARGO_PKG_VERSION"));
    let text = document.human(Style { findings: true, times: true, ..Style::default() });
    // Text from a peer must not end the block.
    let text = text.replace("```", "` ` `");
    format!(
        "- Command: `kraft-check {command}`\n{time}- Exit code: {} ({})\n- Version: kraft-check {version}\n\n```text\n{text}```\n",
        exit.code, exit.name,
    )
}
