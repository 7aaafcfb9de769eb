//! Compares what `gate upgrade` says about random settings with the parser of the new release.

use std::collections::BTreeMap;
use std::process::Command;

use kraft_check::kafka::model::{Configs, STATIC_BROKER_CONFIG};
use kraft_check::kafka::releases::changed_settings::{Effect, changes};
use kraft_check::kafka::releases::{Minor, minor};
use support::programs::{cache_folder, java_17};
use support::project;
use support::random::{cases, seed};

/// The installed release, and the next one. `tests/install.sh` downloads them.
const UPGRADES: [(&str, &str); 7] = [
    ("2.8.2", "3.9.2"),
    ("3.9.2", "4.0.2"),
    ("3.9.2", "4.1.2"),
    ("3.9.2", "4.2.1"),
    ("3.9.2", "4.3.1"),
    ("3.9.2", "4.4.0"),
    ("4.0.2", "4.4.0"),
];
/// For each upgrade. Only a slice tries more.
const FILES: u32 = 1_000;

#[test]
fn settings_are_judged_as_by_the_new_release() {
    let count = cases(FILES).max(FILES);
    let lines = by_kafka(count);
    let lines: Vec<&str> = lines.lines().collect();
    let files = usize::try_from(count).expect("a small number");
    assert_eq!(lines.len(), files * UPGRADES.len(), "a line for each file");

    let mut differences = BTreeMap::new();
    for ((old, new), lines) in UPGRADES.iter().zip(lines.chunks(files)) {
        let release = |version| minor(version).expect("a release");
        let refused = lines.iter().filter(|line| line.starts_with("refused")).count();
        assert!(
            refused > files / 200,
            "{old} to {new}: only {refused} of {files} files are refused"
        );
        for line in lines {
            let (verdict, settings) = line.split_once('\t').expect("a verdict and settings");
            if !agrees(verdict == "refused", settings, release(old), release(new)) {
                differences
                    .entry(*line)
                    .or_insert_with(Vec::new)
                    .push(format!("{old} to {new}"));
            }
        }
    }
    assert!(
        differences.is_empty(),
        "KRAFT_CHECK_TEST_SEED={}: Kafka differs: {differences:#?}",
        seed()
    );
}

fn agrees(is_refused: bool, settings: &str, old: Minor, new: Minor) -> bool {
    let parse = |setting: &str| match setting.split_once('=') {
        Some((name, value)) => (name.to_owned(), Some(value.to_owned())),
        None => (setting.to_owned(), None),
    };
    let properties: Vec<_> = settings.split('\t').map(parse).collect();
    let sources = vec![STATIC_BROKER_CONFIG; properties.len()];
    let configs = Configs {
        id: 1,
        sources,
        properties,
        is_whole: true,
        ..Configs::default()
    };
    let effects: Vec<Effect> = changes(&configs, old, new)
        .into_iter()
        .map(|change| change.effect)
        .collect();
    // A hidden value is left to a person.
    effects.contains(&Effect::Refused) == is_refused || is_refused && effects.contains(&Effect::Unreadable)
}

/// One process for all releases, because the start takes longer than thousands of files.
fn by_kafka(count: u32) -> String {
    let jars = cache_folder().parent().expect("the cache of all tests").to_owned();
    let output = Command::new(java_17("java"))
        .args(["-Xmx512m", "-XX:TieredStopAtLevel=1"])
        .arg(project("tools/releases/Releases.java"))
        .arg("cases")
        .arg(jars)
        .args([seed().to_string(), count.to_string()])
        .args(UPGRADES.map(|(old, new)| format!("{old}-{new}")))
        .output()
        .expect("java starts");
    assert!(
        output.status.success(),
        "install the jars with: sh tests/install.sh full\n{output:?}"
    );
    String::from_utf8(output.stdout).expect("UTF-8")
}
