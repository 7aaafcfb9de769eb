//! Searches output for secrets. Every secret in the tests contains `MARK`, which is also found in encoded form.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

const MARK: &str = "hushhush";

/// The mark as plain text, in base64 at three offsets, in hexadecimal, and as a list of bytes.
fn spellings() -> Vec<String> {
    let bytes = MARK.as_bytes();
    let hex = hex(bytes);
    let listed = format!("{bytes:?}");
    let mut spellings = vec![MARK.to_owned(), hex, listed.trim_matches(['[', ']']).to_owned()];
    for offset in 0..3 {
        // The first and last characters also depend on neighbouring bytes, so they are left out.
        let padded = [vec![0; offset], bytes.to_vec()].concat();
        let text = STANDARD.encode(&padded);
        let first = (offset * 8).div_ceil(6);
        let last = (padded.len() * 8) / 6;
        spellings.push(text[first..last].to_owned());
    }
    spellings
}

pub fn hex(bytes: &[u8]) -> String {
    bytes
        .iter()
        .map(|byte| format!("{byte:02x}"))
        .collect::<Vec<_>>()
        .concat()
}

/// Panics if the output contains a secret, without printing it.
pub fn search(what: &str, emitted: &[u8]) {
    assert!(!is_hidden(emitted), "{what} contains a secret");
}

pub fn is_hidden(emitted: &[u8]) -> bool {
    let text = String::from_utf8_lossy(emitted);
    let lower = text.to_lowercase();
    spellings()
        .iter()
        .any(|spelling| text.contains(spelling) || lower.contains(spelling))
}
