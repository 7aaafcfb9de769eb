//! Replaces the generated tables in the documents, and keeps the text around them.

use std::fs;
use std::process::Command;

const DOCUMENTS: [&str; 2] = ["docs/performance.md", "docs/developers/benchmarks.md"];

/// Replaces the text between `<!-- NAME -->` and `<!-- /NAME -->` with the table of that name.
pub(crate) fn write(tables: &[(&str, String)]) {
    for (name, table) in tables {
        println!("{table}");
        let begin = format!("<!-- {name} -->\n");
        let end = format!("<!-- /{name} -->");
        let replace = |path| {
            let text = fs::read_to_string(path).expect("the document");
            let (before, rest) = text.split_once(&begin)?;
            Some((
                path,
                format!("{before}{begin}\n{table}\n{end}{}", rest.split_once(&end)?.1),
            ))
        };
        let (path, text) = DOCUMENTS
            .into_iter()
            .find_map(replace)
            .unwrap_or_else(|| panic!("no table {name}"));
        fs::write(path, text).expect("the document can be written");
    }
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
