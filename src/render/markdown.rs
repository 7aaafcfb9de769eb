//! A report for a change ticket, which is also readable as text.

mod actions;
pub(crate) mod report;
mod ticket;

use serde_json::Value;

use crate::render::{Document, escape};
use crate::text::shell;

/// `command` contains all flags.
pub(crate) fn document(document: &dyn Document, command: &[String]) -> String {
    let json = document.json(command, false);
    // `rehearse` has no document if it runs another command.
    if json.is_empty() {
        return json;
    }
    let json: Value = serde_json::from_str(&json).unwrap_or_default();
    let field = |name| json.get(name).and_then(Value::as_str);
    let time = field("probed_at").map_or_else(String::new, |time| format!("- Time: {time}\n"));
    let command = code_span(&format!("kraft-check {}", shell::command(command)));
    let exit = document.exit();
    let version = env!("CARGO_PKG_VERSION");
    let meaning = match field("verdict") {
        Some(verdict) if exit.code == 0 => verdict,
        _ => exit.name,
    };
    let mut page = Page(format!(
        "- Command: {command}\n{time}- Exit code: {} ({meaning})\n- Version: kraft-check {version}\n",
        exit.code
    ));
    document.markdown(&mut page);
    page.0
}

/// A Markdown page. All methods escape their text, because it can come from a cluster or a file.
#[derive(Debug)]
pub struct Page(String);

impl Page {
    /// Inserts the title before everything that the page has so far.
    pub(crate) fn title(&mut self, text: &str) {
        self.0.insert_str(0, &format!("# {}\n\n", plain(text)));
    }

    pub(crate) fn heading(&mut self, level: usize, text: &str) {
        self.0.extend(["\n", &"#".repeat(level), " ", &plain(text), "\n"]);
    }

    /// The text must begin with a word of kraft-check, because a number or a hyphen would start a list.
    pub(crate) fn paragraph(&mut self, text: &str) {
        self.0.extend(["\n", &plain(text), "\n"]);
    }

    /// `lines` contain no control character but the line feed.
    pub(crate) fn code(&mut self, lines: &str) {
        self.block("text", lines);
    }

    /// Writes a code block, or nothing if there are no lines.
    fn listing(&mut self, language: &str, lines: impl IntoIterator<Item = String>) {
        let lines: String = lines
            .into_iter()
            .flat_map(|line| [escape(&line), "\n".to_owned()])
            .collect();
        if !lines.is_empty() {
            self.block(language, &lines);
        }
    }

    fn block(&mut self, language: &str, lines: &str) {
        let fence = "`".repeat(longest_backticks(lines).max(2) + 1);
        self.0.extend(["\n", &fence, language, "\n", lines, &fence, "\n"]);
    }

    /// Each task has a text, and can have a command.
    fn tasks(&mut self, tasks: impl IntoIterator<Item = (String, Option<String>)>) {
        self.list("- [ ] ", tasks.into_iter().collect());
    }

    fn list(&mut self, marker: &str, items: Vec<(String, Option<String>)>) {
        self.0.extend(items.first().map(|_| '\n'));
        for (text, command) in items {
            let command = command.map_or_else(String::new, |command| format!(" {}", code_span(&command)));
            self.0.extend([marker, &plain(&text), &command, "\n"]);
        }
    }

    pub(crate) fn table<const N: usize>(&mut self, header: [&str; N], rows: impl IntoIterator<Item = [String; N]>) {
        self.0
            .extend(["\n| ", &header.join(" | "), " |\n", &"|---".repeat(N), "|\n"]);
        for row in rows {
            self.0.extend(["| ", &row.map(|cell| plain(&cell)).join(" | "), " |\n"]);
        }
    }
}

/// Prevents emphasis, links, images, HTML, mentions, formulas and further cells.
fn plain(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for c in escape(text).chars() {
        if "\\`*_[]<>|#&~@$".contains(c) {
            escaped.push('\\');
        }
        escaped.push(c);
    }
    escaped.replace("://", "\\://").replace("www.", "www\\.")
}

fn code_span(text: &str) -> String {
    let backticks = longest_backticks(text);
    let text = escape(text);
    let fence = "`".repeat(backticks + 1);
    let space = if backticks > 0 { " " } else { "" };
    format!("{fence}{space}{text}{space}{fence}")
}

fn longest_backticks(text: &str) -> usize {
    text.split(|c| c != '`').map(str::len).max().unwrap_or(0)
}
