//! Fuzzes config files. Each one is accepted or rejected with an error.
//! The output of `config` must give the same settings when it is read again.

#![no_main]

mod memory;

use std::env;
use std::ffi::OsString;
use std::fs;
use std::path::PathBuf;
use std::process;
use std::sync::LazyLock;

use kraft_check::cli::streams::{CapturedOutput, Terminal};
use kraft_check::commands::invoke::{CommandResult, invoke};
use kraft_check::render::{Format, NO_VERDICT, ONE_DOCUMENT};
use kraft_check::report::exit::{COMPLETE, CONFIG, USAGE};
use libfuzzer_sys::fuzz_target;

static FOLDER: LazyLock<PathBuf> = LazyLock::new(|| {
    let folder = env::temp_dir().join(format!("kraft-check-fuzz-{}", process::id()));
    fs::create_dir_all(&folder).expect("a folder");
    folder
});

fn show(name: &str, bytes: &[u8]) -> CommandResult {
    let file = FOLDER.join(name);
    fs::write(&file, bytes).expect("a written file");
    let mut args: Vec<OsString> = ["kraft-check", "config", "--config"].map(OsString::from).into();
    args.push(file.into());
    invoke(&args, Terminal::default(), &mut CapturedOutput::default())
}

fuzz_target!(|bytes: &[u8]| {
    // TOML never starts with `{`.
    let name = if bytes.starts_with(b"{") {
        "config.json"
    } else {
        "config.toml"
    };
    let shown = show(name, bytes);
    // A file can select an output format that `config` doesn't support.
    let result = format!("{shown:?}");
    let judges_nothing =
        shown.exit.code == USAGE.code && [NO_VERDICT, ONE_DOCUMENT].iter().any(|it| result.contains(it));
    assert!(
        [COMPLETE.code, CONFIG.code].contains(&shown.exit.code) || judges_nothing,
        "{shown:?}"
    );
    // What precedes an @ in a URL is masked, because it can be a password. The mask then reads as a user, which is
    // refused.
    let has_masked_url = shown.stdout.contains("://***@");
    if shown.exit.code == COMPLETE.code && shown.format == Format::Human && !has_masked_url {
        let again = show("shown.toml", shown.stdout.as_bytes());
        // The first line and the origin after each value contain the file name.
        let settings = |shown: &CommandResult| {
            let lines = shown.stdout.lines().skip(1);
            lines
                .filter_map(|line| line.rsplit_once(" # "))
                .map(|(setting, _)| setting.to_owned())
                .collect::<Vec<_>>()
        };
        assert!(settings(&shown) == settings(&again), "{shown:?}, then {again:?}");
    }
});
