//! Reads the table and the commands of `docs/verify.md`.

use std::fs;

pub struct VerifyPage {
    text: String,
    pub fields: Vec<String>,
    rows: Vec<Row>,
}

struct Row {
    stage: String,
    /// The accepted values of each field. An empty list accepts every value.
    accepted: Vec<Vec<String>>,
}

impl VerifyPage {
    pub fn read() -> Self {
        let file = crate::project("docs/verify.md");
        let text = fs::read_to_string(file).expect("a readable page");
        let mut rows = text.lines().filter(|line| line.starts_with('|')).map(|line| {
            let cells = line.trim_matches('|').split('|').map(str::trim);
            cells.collect::<Vec<_>>()
        });
        let fields = rows.next().expect("a table")[1..]
            .iter()
            .map(|cell| quoted(cell, '`'))
            .collect();
        let accepted = |cell: &&str| match *cell {
            "any" => Vec::new(),
            values => values.split(" or ").map(ToOwned::to_owned).collect(),
        };
        let row = |cells: Vec<&str>| Row {
            stage: quoted(cells[0], '"'),
            accepted: cells[1..].iter().map(accepted).collect(),
        };
        let rows = rows.skip(1).map(row).collect();
        Self { text, fields, rows }
    }

    /// Whether each stage is complete if the nodes have these values, in the order of `fields`.
    pub fn evaluate(&self, values: &[Vec<String>]) -> Vec<(&str, bool)> {
        let matches = |row: &Row| {
            let mut fields = row.accepted.iter().zip(values);
            fields.all(|(accepted, values)| accepted.is_empty() || values.iter().all(|value| accepted.contains(value)))
        };
        let matches: Vec<bool> = self.rows.iter().map(matches).collect();
        let stages = self.rows.iter().map(|row| row.stage.as_str());
        stages
            .enumerate()
            .map(|(row, stage)| (stage, matches[row..].contains(&true)))
            .collect()
    }

    /// The command in the section of a field.
    pub fn command(&self, field: &str) -> &str {
        let section = self
            .text
            .split(&format!("\n## {field}\n"))
            .nth(1)
            .expect("a section for each field");
        section
            .split("```sh\n")
            .nth(1)
            .and_then(|rest| rest.split("```").next())
            .expect("a command")
    }
}

fn quoted(text: &str, quote: char) -> String {
    text.split(quote)
        .nth(1)
        .unwrap_or_else(|| panic!("no {quote} in {text}"))
        .to_owned()
}
