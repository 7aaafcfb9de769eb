//! The search for secrets works, and finds none in the files of the project.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use support::secrets::{hex, is_hidden, search};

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
        let path = support::project(&folder);
        for entry in std::fs::read_dir(path)
            .expect("a folder")
            .map(|entry| entry.expect("an entry"))
        {
            let name = format!("{folder}/{}", entry.file_name().to_string_lossy());
            if entry.file_type().expect("a type").is_dir() {
                folders.push(name);
            } else {
                search(&name, &std::fs::read(entry.path()).expect("a file"));
            }
        }
    }
}
