//! Tests `tests/advisories.sh` with a local database. It never passes without a check, unless that is waived.

use std::path::Path;
use std::process::Command;
use std::{env, fs, process};

use support::programs::on_path;
use support::project;

const DATABASE: &str = "https://github.com/RustSec/advisory-db";

/// The address of the database leads to a missing directory.
fn check(folder: &Path, choice: &str) -> (Option<i32>, String) {
    let mut script = Command::new("sh");
    script
        .arg(project("tests/advisories.sh"))
        .env("CARGO_TARGET_DIR", folder)
        .env("KRAFT_CHECK_TEST_ADVISORIES", choice);
    script.env("GIT_CONFIG_COUNT", "1").env(
        "GIT_CONFIG_KEY_0",
        format!("url.file://{}/missing.insteadOf", folder.display()),
    );
    let ran = script.env("GIT_CONFIG_VALUE_0", DATABASE).output().expect("a shell");
    let output = [ran.stdout, ran.stderr].concat();
    (ran.status.code(), String::from_utf8_lossy(&output).into_owned())
}

fn commit_advisory(database: &Path, patched: &str) {
    let advisory = format!(
        "```toml\n[advisory]\nid = \"RUSTSEC-2026-0001\"\npackage = \"tokio\"\ndate = \"2026-01-01\"\n\n\
         [versions]\npatched = [{patched}]\n```\n\n# A vulnerability of this test\n\nNothing is wrong with tokio.\n"
    );
    fs::write(database.join("crates/tokio/RUSTSEC-2026-0001.md"), advisory).expect("a file");
    for args in [
        "init -q -b main",
        "add .",
        "-c user.name=test -c user.email=test@example.com commit -qm Test",
    ] {
        let git = Command::new("git")
            .current_dir(database)
            .args(args.split_whitespace())
            .status();
        assert!(git.expect("git, which cargo-deny needs").success(), "git {args}");
    }
}

#[test]
fn missing_database_and_known_vulnerability_fail() {
    on_path("cargo-deny");
    let folder = env::temp_dir().join(format!("kraft-check-advisories-{}", process::id()));
    let database = folder.join("database");
    fs::create_dir_all(database.join("crates/tokio")).expect("a folder");
    let expect = |choice: &str, expected: i32, text: &str| {
        let (code, output) = check(&folder, choice);
        assert!(code == Some(expected) && output.contains(text), "{output}");
    };
    expect("", 1, "can't read the current database");
    expect("waived", 0, "NOT CHECKED");

    let stored = database.display().to_string();
    commit_advisory(&database, "");
    expect(&stored, 1, "A vulnerability of this test");
    commit_advisory(&database, "\">= 0.1.0\"");
    expect(&stored, 0, "no known vulnerability in the stored database of 2");
    fs::remove_dir_all(folder).expect("an empty place");
}
