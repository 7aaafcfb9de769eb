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

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect::<Vec<_>>().concat()
}

/// Panics if the output contains a secret, without printing it.
pub fn search(what: &str, emitted: &[u8]) {
    assert!(!is_hidden(emitted), "{what} contains a secret");
}

fn is_hidden(emitted: &[u8]) -> bool {
    let text = String::from_utf8_lossy(emitted);
    let lower = text.to_lowercase();
    spellings().iter().any(|spelling| text.contains(spelling) || lower.contains(spelling))
}

#[test]
fn search_finds_encoded_secrets() {
    let hidden = |text: String| is_hidden(text.as_bytes());
    assert!(!hidden("nothing to be found".to_owned()));
    assert!(hidden("HushHush".to_owned()));
    for secret in ["hushhush", "my-hushhush-1", "xhushhush", "xyhushhushz"] {
        assert!(hidden(format!("password={secret}")));
        assert!(hidden(hex(secret.as_bytes()).to_uppercase()));
        assert!(hidden(format!("{:?}", secret.as_bytes())));
        assert!(hidden(STANDARD.encode(secret)), "{}", STANDARD.encode(secret));
    }
}

#[test]
fn recordings_and_docs_contain_no_secrets() {
    let mut folders = vec!["protocol-fixtures".to_owned(), "docs".to_owned()];
    while let Some(folder) = folders.pop() {
        let path = crate::project(folder);
        for entry in std::fs::read_dir(path).expect("a folder").map(|entry| entry.expect("an entry")) {
            let name = format!("{folder}/{}", entry.file_name().to_string_lossy());
            if entry.file_type().expect("a type").is_dir() {
                folders.push(name);
            } else {
                search(&name, &std::fs::read(entry.path()).expect("a file"));
            }
        }
    }
}
