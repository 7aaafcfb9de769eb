//! Reads and writes recordings, which are snapshots in JSON with a format version.

mod old_formats;

use std::borrow::Cow;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::kafka::model::{BrokerLists, omit_repeated, restore_omitted};
use crate::probe::snapshot::Snapshot;

/// Must change with every change of a recorded type.
const FORMAT_VERSION: u32 = 15;
/// The oldest format that can be read. It has no sources of properties, and no epochs of controllers in ZooKeeper.
const OLDEST_READ: u32 = 4;

/// No command records more probes.
const PROBES_MAX: usize = 2;

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Recording<T, S> {
    kind: T,
    format_version: u32,
    tool_version: T,
    snapshot: S,
}

/// Parsed first, to reject unsupported formats.
#[derive(Deserialize)]
#[serde(expecting = "an object")]
struct Heading {
    kind: Option<String>,
    format_version: Option<u32>,
}

pub fn write(snapshot: &Snapshot) -> String {
    let mut snapshot = snapshot.clone();
    snapshot
        .probes
        .iter_mut()
        .for_each(|probe| omit_repeated(probe.broker_lists_mut()));
    let recording = Recording {
        kind: "snapshot",
        format_version: FORMAT_VERSION,
        tool_version: env!("CARGO_PKG_VERSION"),
        snapshot: &snapshot,
    };
    // Serializing these types can't fail. If it did, `read` would reject the empty recording.
    let mut text = serde_json::to_string(&recording).unwrap_or_default();
    text.push('\n');
    text
}

pub fn read(text: &str) -> Result<Snapshot, String> {
    let heading: Heading =
        serde_json::from_str(text).map_err(|error| format!("not a kraft-check snapshot ({error})"))?;
    let damaged = |error| format!("the snapshot is damaged ({error})");
    let text: Cow<'_, str> = match (heading.kind.as_deref(), heading.format_version) {
        (Some("snapshot"), Some(OLDEST_READ..=old_formats::LAST_CONVERTED)) => {
            old_formats::converted(text).map_err(damaged)?.into()
        }
        (Some("snapshot"), Some(OLDEST_READ..=FORMAT_VERSION)) => text.into(),
        (Some("snapshot"), Some(version)) => {
            return Err(format!(
                "snapshot format {version} isn't supported (only {OLDEST_READ} to {FORMAT_VERSION})"
            ));
        }
        _ => {
            return Err("not a kraft-check snapshot (kind \"snapshot\" or format_version is missing)".to_owned());
        }
    };
    let recording: Recording<String, Snapshot> = serde_json::from_str(&text).map_err(damaged)?;
    let mut snapshot = recording.snapshot;
    let mut degraded = Arc::default();
    for probe in &mut snapshot.probes {
        restore_omitted(probe.broker_lists_mut());
        let mut lists = BrokerLists::default();
        probe.broker_lists_mut().for_each(|list| _ = lists.share(list));
        for topics in probe.nodes.iter_mut().flat_map(|node| &mut node.topics.result) {
            // As after a probe, equal lists share their memory.
            if topics.degraded != degraded {
                degraded = Arc::clone(&topics.degraded);
            }
            topics.degraded = Arc::clone(&degraded);
        }
    }
    match snapshot.probes.len() {
        1..=PROBES_MAX => Ok(snapshot),
        probes => Err(format!(
            "the snapshot is damaged (it has {probes} probes instead of one or two)"
        )),
    }
}
