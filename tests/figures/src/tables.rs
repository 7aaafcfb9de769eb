//! Replaces the generated tables in `docs/performance.md` and keeps the text around them.

use std::fs;
use std::process::Command;

const DOCUMENT: &str = "docs/performance.md";

/// Replaces the text between `<!-- NAME -->` and `<!-- /NAME -->` with the table of that name.
pub(crate) fn write(tables: &[(&str, String)]) {
    let mut text = fs::read_to_string(DOCUMENT).expect("the document");
    for (name, table) in tables {
        println!("{table}");
        let (begin, end) = (format!("<!-- {name} -->\n"), format!("<!-- /{name} -->"));
        let (before, rest) = text.split_once(&begin).unwrap_or_else(|| panic!("no {begin}"));
        let (_, after) = rest.split_once(&end).unwrap_or_else(|| panic!("no {end}"));
        text = format!("{before}{begin}\n{table}\n{end}{after}");
    }
    fs::write(DOCUMENT, text).expect("the document can be written");
}

pub(crate) fn machine() -> String {
    let result = |program: &str, word: &str| {
        let output = Command::new(program).arg(word).output().expect("a standard program");
        String::from_utf8_lossy(&output.stdout).trim().to_owned()
    };
    let debian = fs::read_to_string("/etc/debian_version").unwrap_or_default();
    let cores = std::thread::available_parallelism().map_or(0, Into::into);
    format!(
        "Measured on {}: {cores} cores, {}, Debian {}, Linux {}, {}.\n",
        result("date", "+%F"),
        result("uname", "-m"),
        debian.trim(),
        result("uname", "-r").split(['-', '+']).next().unwrap_or_default(),
        result("rustc", "--version").split(" (").next().unwrap_or_default(),
    )
}
