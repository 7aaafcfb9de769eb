//! Reads the recordings of real clusters in `protocol-fixtures/`.

use std::collections::{BTreeMap, HashMap};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use bytes::Bytes;
use kafka_protocol::messages::ResponseHeader;
use kafka_protocol::protocol::{Decodable, HeaderVersion, Request};
use kraft_check::probe::snapshot::{Endpoint, NodeId, Snapshot, recording};

/// Sorted by name, such as `3.9.2/forward/05-all-in-migration-mode`.
pub fn snapshots() -> &'static [(String, Snapshot)] {
    static READ: OnceLock<Vec<(String, Snapshot)>> = OnceLock::new();
    let read = |(name, path): (String, PathBuf)| {
        let text = fs::read_to_string(&path).expect("a readable recording");
        (
            name,
            recording::read(&text).unwrap_or_else(|why| panic!("{}: {why}", path.display())),
        )
    };
    READ.get_or_init(|| files("json").into_iter().map(read).collect())
}

/// Series of snapshots taken while a failure developed, in chronological order.
pub fn accidents() -> &'static [(String, Vec<Snapshot>)] {
    static READ: OnceLock<Vec<(String, Vec<Snapshot>)>> = OnceLock::new();
    let read = |(name, path): (String, PathBuf)| {
        let text = fs::read_to_string(&path).expect("readable recordings");
        let probe = |line| recording::read(line).unwrap_or_else(|why| panic!("{}: {why}", path.display()));
        (name, text.lines().map(probe).collect())
    };
    READ.get_or_init(|| files("looks").into_iter().map(read).collect())
}

pub fn without_pages(snapshot: &Snapshot) -> Snapshot {
    let mut less = snapshot.clone();
    for probe in &mut less.probes {
        probe.scrapes.clear();
    }
    less
}

/// Response frames by API and version, without the length prefix.
pub type Frames = HashMap<(String, i16), Bytes>;

/// The recorded frames of each node in a phase, by the endpoint that was probed.
pub fn recorded_frames(phase: &str) -> BTreeMap<Endpoint, (NodeId, Frames)> {
    let (_, snapshot) = snapshots()
        .iter()
        .find(|(name, _)| name == phase)
        .expect("a recorded phase");
    let probe = snapshot.probes.last().expect("a probe");
    let listed = probe.broker_lists().flat_map(|list| &**list);
    let given = probe
        .nodes
        .iter()
        .filter_map(|node| Some((node.configured_id?, node.endpoint.clone())));
    let places: BTreeMap<NodeId, Endpoint> = listed.cloned().chain(given).collect();
    let of_phase = files("frames").into_iter().filter_map(|(name, path)| {
        let id: NodeId = name.strip_prefix(phase)?.strip_prefix('/')?.parse().ok()?;
        Some((places[&id].clone(), (id, frames_of(&path).collect())))
    });
    of_phase.collect()
}

/// If a version was recorded twice, the last frame is the response to the tool's own request.
pub fn frames_of(path: &Path) -> impl Iterator<Item = ((String, i16), Bytes)> {
    let text = fs::read_to_string(path).expect("a readable file");
    let lines: Vec<String> = text.lines().map(ToOwned::to_owned).collect();
    lines.into_iter().map(|line| {
        let mut words = line.split(' ');
        let mut word = || words.next().expect("API, version, bytes");
        let api = word().to_owned();
        let version = word().parse().expect("a version");
        let hex = word();
        let byte = |at: usize| u8::from_str_radix(&hex[at..at + 2], 16).expect("hex");
        ((api, version), (0..hex.len()).step_by(2).map(byte).collect())
    })
}

/// Decodes a valid frame with kafka-protocol. On others, kafka-protocol can allocate any amount of memory.
pub fn decode<A: Request>(frame: &Bytes, version: i16) -> A::Response {
    let mut left = frame.clone();
    ResponseHeader::decode(&mut left, A::Response::header_version(version)).expect("a header");
    let response = A::Response::decode(&mut left, version).expect("a response of this version");
    assert!(left.is_empty(), "{} bytes after the end", left.len());
    response
}

pub fn files(extension: &str) -> Vec<(String, PathBuf)> {
    let root = crate::project("protocol-fixtures");
    let mut files = Vec::new();
    let mut folders = vec![root.clone()];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(&folder).expect("protocol-fixtures") {
            let path = entry.expect("an entry").path();
            if path.is_dir() {
                folders.push(path);
            } else if path.extension().is_some_and(|found| found == extension) {
                let name = path.with_extension("");
                let name = name
                    .strip_prefix(&root)
                    .expect("below the root")
                    .to_str()
                    .expect("text")
                    .to_owned();
                files.push((name, path));
            }
        }
    }
    assert!(!files.is_empty(), "no {extension} in protocol-fixtures");
    files.sort();
    files
}
