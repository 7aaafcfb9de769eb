//! Runs kraft-check, and reads its JSON as a script does.

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::Value;

use crate::harness::answers::printed_acceptance;
use crate::harness::operator::{Action, list, strings};
use crate::harness::{binary, network};

pub(super) const OPEN: i32 = 0;
pub(super) const NOT_YET: i32 = 1;
pub(super) const BLOCKED: i32 = 2;
pub(super) const UNKNOWN: i32 = 3;
pub(super) const DONE: i32 = 4;
pub(super) const DENIED: i32 = 77;
pub(super) const TIMEOUT: i32 = 124;

pub(super) struct Answer {
    pub(super) code: i32,
    pub(super) summary: String,
    document: Value,
}

impl Answer {
    pub(super) fn to(words: &[String], snapshot: Option<&Path>) -> Self {
        Self::on_host(network::ASKER, words, snapshot)
    }

    pub(super) fn on_host(host: i32, words: &[String], snapshot: Option<&Path>) -> Self {
        let snapshot = snapshot.map(|file| format!("--snapshot={}", file.display()));
        let mut command = binary::command();
        network::run_on(host, &mut command);
        let output = binary::output(command.args(words).arg("--output=json").args(snapshot));
        let document: Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
        let summary = document["summary"].as_str().or(document["error"]["message"].as_str());
        let summary = summary.map_or_else(
            || format!("{document} {}", String::from_utf8_lossy(&output.stderr)),
            String::from,
        );
        Self {
            code: output.status.code().unwrap_or(-1),
            summary,
            document,
        }
    }

    /// Whether it is about the cluster, and not an error of the program or its arguments.
    pub(super) fn is_verdict(&self) -> bool {
        self.document.is_object() && matches!(self.code, OPEN..=DONE | DENIED | TIMEOUT)
    }

    pub(super) fn impact(&self) -> &Value {
        &self.document["impact"]
    }

    pub(super) fn not_tried(&self) -> Vec<String> {
        strings(&self.document["not_tried"])
    }

    pub(super) fn refuses_file(&self) -> bool {
        self.document["server_properties"]["fits"] == false
    }

    pub(super) fn actions(&self) -> Vec<Action> {
        Action::all(&self.document)
    }

    pub(super) fn printed_acceptance(&self) -> Option<String> {
        printed_acceptance(&self.document)
    }

    pub(super) fn topics(&self, problem: &str) -> Vec<String> {
        let problems = list(&self.document["problems"]).iter().filter(|it| it["id"] == problem);
        problems.flat_map(|it| strings(&it["topics"])).collect()
    }

    pub(super) fn names_all_interruptions(&self) -> bool {
        self.document["interrupted_topics"]["complete"] == true
    }

    pub(super) fn mentions(&self, text: &str) -> bool {
        self.document["problems"].to_string().contains(text)
    }

    /// The topics that clients can't use during the step.
    ///
    /// Releases without the field `interrupted_topics` name them only in a warning.
    pub(super) fn interrupted_topics(&self) -> BTreeSet<String> {
        let field = &self.document["interrupted_topics"];
        if field.is_object() {
            let lists = ["offline", "read_only"].map(|key| strings(&field[key]));
            return lists.into_iter().flatten().collect();
        }
        let warnings = list(&self.document["warnings"])
            .iter()
            .filter(|it| it["id"] == "topics-unavailable");
        let words = warnings
            .filter_map(|it| it["message"].as_str())
            .flat_map(|message| message.split([' ', ',']));
        words.map(String::from).collect()
    }
}
