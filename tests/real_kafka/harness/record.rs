//! Records snapshots, Kafka responses and metrics for `protocol-fixtures/`, and replays every snapshot.
//! The files are kept only if `KRAFT_CHECK_RECORD` is set, see `protocol-fixtures/README.md`.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};

use kraft_check::cli::streams::{CapturedOutput, Terminal};
use kraft_check::commands::invoke::invoke;
use serde_json::Value;
use support::decoded::Kinds;
use support::errors::errors;
use support::{decoded, secrets};

use crate::harness::binary::Snapshot;
use crate::harness::cluster::Cluster;
use crate::harness::distribution::Distribution;
use crate::harness::phases::{assert_gives_reasons, failing_findings};
use crate::harness::sampling::Probe;
use crate::harness::{ask, tools};

const LOOKS_KEPT: usize = 20;

pub(crate) fn min_incident_probes() -> usize {
    if std::env::var_os("KRAFT_CHECK_RECORD").is_some() {
        LOOKS_KEPT
    } else {
        6
    }
}

impl Snapshot {
    pub(crate) fn replay(&self, stage: &str) -> Value {
        self.replay_as(&["stage", stage])
    }

    pub(crate) fn replay_health(&self) -> Value {
        self.replay_as(&["health"])
    }

    /// Runs in this process, because the live probes already test the binary.
    fn replay_as(&self, command: &[&str]) -> Value {
        let words = [&["kraft-check"], command, &["-o", "json", "--findings", "--from"]].concat();
        let args: Vec<OsString> = words
            .into_iter()
            .map(OsString::from)
            .chain([self.0.clone().into()])
            .collect();
        let outcome = invoke(&args, Terminal::default(), &mut CapturedOutput::default());
        let mut document: Value = serde_json::from_str(&outcome.stdout).expect("one document");
        // Everything else must match the report of the live probe.
        assert_eq!(document["cluster"]["source"].take(), "recording");
        document["cluster"]["source"] = "live".into();
        let summary = document["summary"].as_str().and_then(|it| it.rsplit_once(" Recorded "));
        document["summary"] = summary.expect("the time of the snapshot").0.to_owned().into();
        assert_gives_reasons(command, &document);
        document
    }

    pub(crate) fn probes(&self) -> usize {
        self.json()["snapshot"]["looks"].as_array().expect("looks").len()
    }

    /// The metadata log in the last probe, or the reason why it wasn't read.
    pub(crate) fn log(&self) -> Result<Value, String> {
        let json = self.json();
        let probe = json["snapshot"]["looks"]
            .as_array()
            .and_then(|probes| probes.last())
            .expect("a probe");
        let answers: Vec<&Value> = probe["nodes"]
            .as_array()
            .expect("nodes")
            .iter()
            .map(|node| &node["log"]["outcome"])
            .collect();
        let read = answers.iter().find_map(|said| said.get("said"));
        read.cloned().ok_or_else(|| format!("{answers:?}"))
    }

    pub(crate) fn replay_status(&self) -> Value {
        self.replay_as(&["status"])
    }

    /// The snapshot of a probe without `--metrics`.
    pub(crate) fn without_pages(&self) -> Self {
        self.less(|probe| probe["pages"] = Value::Array(Vec::new()))
    }

    /// The snapshot of a probe without permission to read the log.
    pub(crate) fn without_log(&self) -> Self {
        self.less(|probe| {
            for node in probe["nodes"].as_array_mut().expect("nodes") {
                node.as_object_mut().expect("a node").remove("log");
            }
        })
    }

    fn less(&self, forget: impl Fn(&mut Value)) -> Self {
        let mut json = self.json();
        json["snapshot"]["looks"]
            .as_array_mut()
            .expect("looks")
            .iter_mut()
            .for_each(forget);
        let less = Self::new();
        fs::write(&less.0, json.to_string()).expect("a written file");
        less
    }

    fn json(&self) -> Value {
        serde_json::from_str(&self.text()).expect("JSON")
    }

    fn text(&self) -> String {
        fs::read_to_string(&self.0).expect("the recording")
    }
}

/// A folder in `protocol-fixtures/`.
#[derive(Clone, Copy)]
pub(crate) struct Recordings {
    pub(crate) version: &'static str,
    pub(crate) series: &'static str,
}

impl Recordings {
    pub(crate) fn keep(self, snapshot: &Snapshot, name: &str) {
        secrets::search("the recording", snapshot.text().as_bytes());
        if let Some(folder) = self.folder("") {
            fs::copy(&snapshot.0, folder.join(format!("{}.json", file_name(name)))).expect("a copy of the snapshot");
        }
    }

    /// Keeps 20 evenly spaced probes, one per line.
    pub(crate) fn keep_probes(self, name: &str, probes: &[Probe]) {
        if let Some(folder) = self.folder("") {
            let spread = (0..LOOKS_KEPT).map(|number| probes[number * probes.len() / LOOKS_KEPT].snapshot.text());
            let file = folder.join(format!("{}.looks", file_name(name)));
            fs::write(file, spread.collect::<String>()).expect("a written file");
        }
    }

    /// Keeps the Kafka responses of every running node, and the metrics of the controllers.
    pub(crate) fn keep_frames(self, name: &str, cluster: &Cluster) {
        let Some(folder) = self.folder(&file_name(name)) else {
            return;
        };
        for id in cluster.broker_ids().chain(cluster.controller_ids()) {
            let frames: Vec<String> = ask::frames(cluster.endpoint(id), id)
                .into_iter()
                .map(|(api, version, frame)| format!("{api} {version} {}\n", hex(&frame)))
                .collect();
            if !frames.is_empty() {
                fs::write(folder.join(format!("{id}.frames")), frames.concat()).expect("a written file");
            }
        }
        for id in cluster.controller_ids() {
            if let Some(scrape) = cluster.page_text(id) {
                fs::write(folder.join(format!("{id}.page")), scrape).expect("a written file");
            }
        }
    }

    /// Compares our decoder with Kafka's own on the log of the leader, and keeps the log and Kafka's output.
    pub(crate) fn hold_log(self, cluster: &mut Cluster, kafka: &Distribution) {
        let leader = cluster.leader();
        let (segment, snapshot) = cluster.metadata_log(leader);
        let mut met = Kinds::new();
        for file in [Some(segment), snapshot].into_iter().flatten() {
            // Copy the file first, because the leader continues to write.
            let copy = cluster.folder().join(file.file_name().expect("a name"));
            fs::copy(&file, &copy).expect("a copy of the log");
            let said = tools::dump(kafka, &copy);
            let bytes = fs::read(&copy).expect("the copy");
            met.extend(decoded::agrees(&file.display().to_string(), &bytes, &said));
            if let Some(folder) = self.folder("metadata-log") {
                let kept = folder.join(file.file_name().expect("a name"));
                fs::copy(&copy, &kept).expect("a copy of the log");
                fs::write(kept.with_added_extension("dump"), said).expect("a written file");
            }
        }
        println!("  the log decodes as Kafka decodes it: {met:?}");
    }

    fn folder(self, inside: &str) -> Option<PathBuf> {
        std::env::var_os("KRAFT_CHECK_RECORD")?;
        let fixtures = Path::new(env!("CARGO_MANIFEST_DIR")).join("protocol-fixtures");
        let folder = fixtures.join(self.version).join(self.series).join(inside);
        fs::create_dir_all(&folder).expect("a folder for the recordings");
        Some(folder)
    }
}

fn file_name(name: &str) -> String {
    let words = name.to_lowercase().replace(|c: char| !c.is_ascii_alphanumeric(), " ");
    words.split_whitespace().collect::<Vec<_>>().join("-")
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().fold(String::new(), |mut text, byte| {
        // Writing to a string can't fail.
        let _ = write!(text, "{byte:02x}");
        text
    })
}

/// Identifies a probe by its failing findings and its errors, without times and offsets.
pub(crate) fn fingerprint(documents: &[Value; 4]) -> BTreeSet<String> {
    // Numbers in messages are times and counts, which differ in every probe.
    let words = |it: &Value| it["message"].to_string().replace(|c: char| c.is_ascii_digit(), "");
    let failing = documents.iter().flat_map(failing_findings);
    let failing = failing.map(|it| format!("{} {} {}", it["id"], it["subject"], words(it)));
    let errors = documents
        .iter()
        .flat_map(errors)
        .map(|it| format!("{} {} {}", it["id"], it["nodes"], it["node"]));
    failing.chain(errors).collect()
}
