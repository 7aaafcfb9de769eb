//! Fills in the placeholders in the texts of checks.

use std::fmt::Write as _;

use crate::engine::compare::Outcome;
use crate::facts::subject::Subject;
use crate::text::template::{Details, fill};

pub(crate) fn fill_finding(template: &str, subject: Subject, outcome: &Outcome) -> String {
    fill(template, Details::Keep, |name, text| {
        // Writing to a string can't fail.
        let _ = match name {
            "node" => write!(text, "{subject}"),
            "no_node" => write!(text, "no {subject}"),
            "value" => text.write_str(&outcome.value),
            _ => text.write_str(&outcome.examples),
        };
    })
}
