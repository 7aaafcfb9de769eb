//! Tests `tests/advisories.sh` with a local database. It fails on a known vulnerability and passes without a database.

use std::path::Path;
use std::process::Command;
use std::{env, fs, process};

use support::programs::on_path;
use support::project;

const DATABASE: &str = "https://github.com/RustSec/advisory-db";

fn check(folder: &Path, database: &str) -> (Option<i32>, String) {
    let mut script = Command::new("sh");
    script
        .arg(project("tests/advisories.sh"))
        .env("CARGO_TARGET_DIR", folder);
    script
        .env("GIT_CONFIG_COUNT", "1")
        .env("GIT_CONFIG_KEY_0", format!("url.{database}.insteadOf"));
    let ran = script.env("GIT_CONFIG_VALUE_0", DATABASE).output().expect("a shell");
    let output = [ran.stdout, ran.stderr].concat();
    (ran.status.code(), String::from_utf8_lossy(&output).into_owned())
}

#[test]
fn known_vulnerability_fails_but_missing_database_passes() {
    on_path("cargo-deny");
    let folder = env::temp_dir().join(format!("kraft-check-advisories-{}", process::id()));
    let database = folder.join("database");
    fs::create_dir_all(database.join("crates/tokio")).expect("a folder");
    let address = format!("file://{}", database.display());
    let (code, output) = check(&folder, &address);
    assert!(code == Some(0) && output.contains("were not checked"), "{output}");

    let advisory = "```toml\n[advisory]\nid = \"RUSTSEC-2026-0001\"\npackage = \"tokio\"\ndate = \"2026-01-01\"\n\n\
                    [versions]\npatched = []\n```\n\n# A vulnerability of this test\n\nNothing is wrong with tokio.\n";
    fs::write(database.join("crates/tokio/RUSTSEC-2026-0001.md"), advisory).expect("a file");
    for args in [
        "init -q -b main",
        "add .",
        "-c user.name=test -c user.email=test@example.com commit -qm Test",
    ] {
        let git = Command::new("git")
            .current_dir(&database)
            .args(args.split_whitespace())
            .status();
        assert!(git.expect("git, which cargo-deny needs").success(), "git {args}");
    }
    let (code, output) = check(&folder, &address);
    assert!(
        code == Some(1) && output.contains("A vulnerability of this test"),
        "{output}"
    );
    fs::remove_dir_all(folder).expect("an empty place");
}
