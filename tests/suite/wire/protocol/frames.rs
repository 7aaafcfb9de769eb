//! Reads frames that were recorded from real nodes.

use std::collections::BTreeSet;

use bytes::{Bytes, BytesMut};
use support::apis::{Api, all};
use support::recordings::{files, frames_of};

use crate::wire::protocol::second_opinion::assert_same_values;

/// Returns the distinct frames, because most nodes respond identically in most phases. Skips versions that kraft-check
/// never requests.
fn frames() -> Vec<(String, Api, Bytes)> {
    let mut known = BTreeSet::new();
    let mut frames = Vec::new();
    for (file, path) in files("frames") {
        for ((name, version), bytes) in frames_of(&path) {
            let api = all()
                .into_iter()
                .find(|api| (api.name, api.version) == (&name, version));
            if let Some(api) = api
                && known.insert((name.clone(), version, bytes.clone()))
            {
                frames.push((format!("{file}: {name} v{version}"), api, bytes));
            }
        }
    }
    frames
}

#[test]
fn recorded_frames_match_the_codec() {
    let frames = frames();
    for (_, api, frame) in &frames {
        assert_same_values(api, frame);
    }
    for name in [
        "ApiVersions",
        "Metadata",
        "DescribeQuorum",
        "DescribeCluster",
        "DescribeConfigs",
        "Fetch",
        "FetchSnapshot",
    ] {
        assert!(
            frames.iter().any(|(_, api, _)| api.name == name),
            "no {name} was recorded"
        );
    }
}

/// One frame of each API, version and length, because the tests below change each byte.
fn frames_by_length() -> Vec<(String, Api, Bytes)> {
    let mut known = BTreeSet::new();
    let mut frames = frames();
    frames.retain(|(_, api, frame)| known.insert((api.key, api.version, frame.len())));
    frames
}

/// Returns the offsets to cut at or change. The middle of a long Fetch response is skipped: it is log content.
fn offsets(api: &Api, frame: &Bytes) -> impl Iterator<Item = usize> + use<> {
    let length = frame.len();
    let is_log = api.name.starts_with("Fetch");
    (4..length).filter(move |at| !is_log || *at < 300 || at + 300 > length)
}

#[test]
fn truncated_frames_are_rejected() {
    for (place, api, frame) in frames_by_length() {
        for end in offsets(&api, &frame) {
            assert!(api.read(&frame.slice(..end)).is_err(), "{place} cut at {end}");
        }
    }
}

#[test]
fn corrupted_frames_never_panic() {
    for (_, api, frame) in frames_by_length() {
        for at in offsets(&api, &frame) {
            for byte in [0x00, 0x7f, 0xff] {
                let mut bytes = BytesMut::from(&frame[..]);
                bytes[at] = byte;
                let _ = api.read(&bytes.freeze());
            }
        }
    }
}
