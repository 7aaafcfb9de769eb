//! A snapshot of every released format keeps its exit codes: those of 0.7.0, or of the later release that wrote it.
//! A gate whose data the snapshot lacks only has its former code with `--accept snapshot-has-data`.

use std::collections::BTreeMap;
use std::fs;

use serde_json::Value;
use support::project;

use crate::harness::binary::run;

const FORMATS: [u64; 10] = [4, 6, 7, 8, 9, 10, 11, 12, 13, 14];

#[test]
fn snapshots_of_all_released_formats_keep_their_answers() {
    let expected: BTreeMap<String, BTreeMap<String, i32>> =
        serde_json::from_str(include_str!("released/exit-codes.json")).expect("exit codes");
    let mut formats = Vec::new();
    let mut differences = Vec::new();
    for (name, codes) in expected {
        let path = project("tests/suite/cli/released").join(&name);
        let json: Value = serde_json::from_slice(&fs::read(&path).expect("a file")).expect("JSON");
        formats.extend(json["format_version"].as_u64());
        for (question, code) in codes {
            let ran = run(&format!("{question} --from {}", path.display()));
            if ran.code != code {
                differences.push(format!(
                    "{name}: {question}: {code} became {}: {}{}",
                    ran.code, ran.stdout, ran.stderr
                ));
            }
        }
    }
    assert_eq!(formats, FORMATS);
    assert!(differences.is_empty(), "{differences:#?}");
}
