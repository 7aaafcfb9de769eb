//! Random changes of a `server.properties`, and Kafka's parser as their referee.

use std::fs;
use std::path::Path;
use std::process::Command;

use fastrand::Rng;
use kraft_check::kafka::releases::VALUES;

use crate::programs::{cache_folder, java_17};

/// Each line of `good` is `NAME=VALUE`. Returns a description without the value, which can be a secret, and the file.
pub fn change(good: &str, chance: &mut Rng) -> (String, String) {
    let mut lines: Vec<String> = good.lines().map(ToOwned::to_owned).collect();
    let index = chance.usize(..lines.len());
    let (name, value) = lines[index].split_once('=').expect("a property");
    let without = |text: &str, at: usize| [&text[..at], &text[at + 1..]].concat();
    let at = chance.usize(..value.len());
    let (kind, line) = match chance.u8(..11) {
        0 => ("commented out", format!("#{name}={value}")),
        1 => ("emptied", format!("{name}=")),
        2 => (
            "misspelled",
            format!("{}={value}", without(name, chance.usize(..name.len()))),
        ),
        3 => ("lost a character", format!("{name}={}", without(value, at))),
        4 => (
            "got a digit",
            format!("{name}={}{}{}", &value[..at], chance.digit(10), &value[at..]),
        ),
        5 => ("in lower case", format!("{name}={}", value.to_lowercase())),
        6 => ("quoted", format!("{name}=\"{value}\"")),
        7 => ("got a final comma", format!("{name}={value},")),
        8 => ("doubled", format!("{name}={value},{value}")),
        9 => (
            "got blanks after commas",
            format!("{name}={}", value.replace(',', ", ")),
        ),
        _ => ("with blanks", format!("  {name} : {value} ")),
    };
    let description = format!("{name} {kind} at {at}");
    lines[index] = line;
    (description, lines.join("\n"))
}

/// Adds any setting that has a type or a range.
pub fn add_value(good: &str, chance: &mut Rng) -> (String, String) {
    let values = [
        "-2",
        "-1",
        "0",
        "1",
        "7",
        "0.5",
        "5000",
        "50000",
        "2000000",
        "9000000000",
        "false",
        "word",
    ];
    let line = format!(
        "{}={}",
        VALUES[chance.usize(..VALUES.len())].1,
        values[chance.usize(..values.len())]
    );
    (line.clone(), format!("{good}\n{line}"))
}

/// The error of Kafka's parser for each file. One process reads all files, which it finds in `folder`.
pub fn refusals<'a>(version: &str, folder: &Path, files: impl IntoIterator<Item = &'a str>) -> Vec<Option<String>> {
    fs::create_dir_all(folder).expect("a folder");
    let write =
        |(index, text): (usize, &str)| fs::write(folder.join(index.to_string()), text).map(|()| index.to_string());
    let names: Vec<String> = files
        .into_iter()
        .enumerate()
        .map(|it| write(it).expect("a file"))
        .collect();
    let output = Command::new(java_17("java"))
        .current_dir(folder)
        .args(["-Xmx512m", "-XX:TieredStopAtLevel=1"])
        .arg(Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tools/releases/Releases.java"))
        .arg("parse")
        .arg(cache_folder().parent().expect("the cache of all tests"))
        .arg(version)
        .args(&names)
        .output()
        .expect("java starts");
    let lines = String::from_utf8_lossy(&output.stdout);
    assert_eq!(
        lines.lines().count(),
        names.len(),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
    fs::remove_dir_all(folder).expect("the folder can be deleted");
    lines
        .lines()
        .map(|line| (line != "accepted").then(|| line.to_owned()))
        .collect()
}
