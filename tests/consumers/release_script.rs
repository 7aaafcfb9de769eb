//! `tests/release.sh` repeats only what a repair needs. It runs in a repository whose slices just write a line.

use std::path::Path;
use std::process::Command;
use std::{env, fs, process};

use support::project;

const SLICES: &str =
    "quick default random tests suite\nslow default tests real_kafka\nweekly default tests real_kafka\n";

/// Fails for the slices that the file `broken` names.
const RUN: &str = r#"
[ "$*" != 'slices release' ] || exec printf 'quick\nslow\n'
[ "$1" != slices ] || exec cut -d ' ' -f 1 tests/slices.txt
name=${2:-$1}
echo "$name" >>ran
! grep -qsx "$name" broken
"#;

fn git(repository: &Path, arguments: &[&str]) -> String {
    let output = Command::new("git")
        .args(["-c", "user.name=test", "-c", "user.email=test@example.com"])
        .args(arguments)
        .current_dir(repository)
        .output()
        .expect("git starts");
    assert!(output.status.success(), "{output:?}");
    String::from_utf8_lossy(&output.stdout).trim().to_owned()
}

fn commit(repository: &Path) -> String {
    git(repository, &["commit", "--allow-empty", "--message", "change"]);
    git(repository, &["rev-parse", "--short", "HEAD"])
}

/// Returns whether the release has passed, what has run, and the summary.
fn release(repository: &Path, slices: &[&str]) -> (bool, String, String) {
    fs::write(repository.join("ran"), "").expect("a writable directory");
    let output = Command::new("sh")
        .arg("tests/release.sh")
        .args(slices)
        .env("KRAFT_CHECK_TEST_BINARY", "Cargo.toml")
        .env_remove("CARGO_TARGET_DIR")
        .current_dir(repository)
        .output()
        .expect("sh starts");
    let ran = fs::read_to_string(repository.join("ran")).expect("the list");
    let stdout = String::from_utf8_lossy(&output.stdout);
    let summary = stdout.lines().skip_while(|line| !line.starts_with("== ")).skip(1);
    let words: Vec<&str> = summary.flat_map(str::split_whitespace).collect();
    (output.status.success(), ran.trim().replace('\n', " "), words.join(" "))
}

#[test]
fn repair_repeats_the_full_tier_and_the_named_slices() {
    let repository = &env::temp_dir().join(format!("kraft-check-release-{}", process::id()));
    let write = |name: &str, text: &str| fs::write(repository.join(name), text).expect("a writable directory");
    fs::create_dir_all(repository.join("tests")).expect("a directory");
    fs::copy(project("tests/release.sh"), repository.join("tests/release.sh")).expect("a copy");
    write("tests/run.sh", RUN);
    write("tests/install.sh", "");
    write("tests/slices.txt", SLICES);
    write("Cargo.toml", "version = \"1.0.0\"\n");
    git(repository, &["init"]);
    git(repository, &["add", "."]);

    let first = commit(repository);
    write("broken", "slow\n");
    let summary = format!("quick passed on {first} slow NOT PASSED full passed on {first}");
    assert_eq!(release(repository, &[]), (false, "quick slow full".to_owned(), summary));

    let second = commit(repository);
    write("broken", "");
    let summary = format!("quick passed on {first} slow passed on {second} full passed on {second}");
    assert_eq!(
        release(repository, &[]),
        (true, "slow full".to_owned(), summary.clone())
    );
    assert_eq!(release(repository, &[]), (true, String::new(), summary));

    // A result from before the repair doesn't hide a failure.
    write("broken", "quick\n");
    let summary = "quick NOT PASSED".to_owned();
    assert_eq!(release(repository, &["quick"]), (false, "quick".to_owned(), summary));

    write("broken", "weekly\n");
    assert!(!release(repository, &["weekly"]).0);
    let (has_passed, ran, _) = release(repository, &[]);
    assert_eq!((has_passed, ran.as_str()), (false, "quick weekly"));
    fs::remove_dir_all(repository).expect("a directory of this test");
}
