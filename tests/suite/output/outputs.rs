//! Tests for `--output`, `--quiet`, `--verbose`, colour and internal errors.

use std::ffi::OsString;
use std::fs;
use std::io::{BufRead, BufReader};
use std::os::unix::fs::{FileTypeExt, MetadataExt, PermissionsExt};
use std::os::unix::process::ExitStatusExt;
use std::path::PathBuf;
use std::process::Command;

use kraft_check::cli::streams::{CapturedOutput, Terminal};
use kraft_check::commands::invoke::{CommandResult, invoke, invoke_with};
use kraft_check::render::Format;
use kraft_check::report::exit;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

use crate::harness::binary::run;
use crate::harness::schema;

const NOT_YET: &str = concat!(
    "stage brokers-migrated --from ",
    env!("CARGO_MANIFEST_DIR"),
    "/protocol-fixtures/3.9.2/forward/09-one-broker-on-kraft.json"
);

fn file(name: &str) -> PathBuf {
    let folder = std::env::temp_dir().join(format!("kraft-check-outputs-{}", std::process::id()));
    fs::create_dir_all(&folder).expect("a folder");
    folder.join(name)
}

fn argv(line: &str) -> Vec<OsString> {
    ["kraft-check"]
        .into_iter()
        .chain(line.split_whitespace())
        .map(OsString::from)
        .collect()
}

fn tried(line: &str) -> CommandResult {
    invoke(&argv(line), Terminal::default(), &mut CapturedOutput::default())
}

#[test]
fn reports_can_be_written_to_stdout_and_files() {
    let json = file("report.json");
    let nagios = file("report.txt");
    let files = format!("-o json={} --output=nagios={}", json.display(), nagios.display());
    for (typed, code, begins) in [
        ("", 1, "Not yet: "),
        ("-o nagios", 1, "KRAFT WARNING - Not yet: "),
        ("-ojson", 1, "{"),
    ] {
        // Outputs can be set before and after the command.
        for line in [
            format!("{NOT_YET} {files} {typed}"),
            format!("{files} {NOT_YET} {typed}"),
        ] {
            let ran = run(&line);
            assert_eq!((ran.code, ran.stderr.as_str()), (code, ""), "{line}");
            assert!(ran.stdout.starts_with(begins), "{line}: {}", ran.stdout);
            let document: Value = serde_json::from_slice(&fs::read(&json).expect("a file")).expect("JSON");
            schema::holds(&document);
            assert_eq!(document["exit_code"], 1);
            assert!(
                fs::read_to_string(&nagios)
                    .expect("a file")
                    .starts_with("KRAFT WARNING - ")
            );
            fs::remove_file(&json).expect("a file");
        }
    }
}

#[test]
fn errors_reach_all_outputs_and_use_nagios_exit_codes() {
    let json = file("error.json");
    for line in [
        "stage finalised",
        "stage finalized",
        "--no-such-flag",
        "stage finalized --from no-such-file",
    ] {
        let folded = run(&format!("{line} -o nagios -o json={}", json.display()));
        assert_eq!(folded.code, 3, "{line}");
        assert!(
            folded.stdout.starts_with("KRAFT UNKNOWN - ") && folded.stdout.lines().count() == 1,
            "{folded:?}"
        );
        let document: Value = serde_json::from_slice(&fs::read(&json).expect("a file")).expect("JSON");
        schema::holds(&document);
        assert_eq!(document["exit_code"], run(line).code, "{line}");
    }
}

#[test]
fn two_outputs_to_one_target_are_a_usage_error() {
    for flags in [
        "-o json -o nagios",
        "-o json=x -o nagios=x",
        "-ojson --output human",
        "-o json -o json",
    ] {
        assert_eq!(tried(&format!("{NOT_YET} {flags}")).exit, &exit::USAGE, "{flags}");
    }
    assert_eq!(tried(&format!("-o json {NOT_YET} -o human")).exit, &exit::USAGE);
}

#[test]
fn unwritable_output_file_exits_74_without_leftovers() {
    let nowhere = file("no-such-folder").join("report.json");
    let ran = run(&format!("{NOT_YET} -o json={}", nowhere.display()));
    assert_eq!(ran.code, 74);
    assert!(
        ran.stderr.contains("no-such-folder") && ran.stdout.starts_with("Not yet"),
        "{ran:?}"
    );
    assert_eq!(
        run(&format!("{NOT_YET} -o nagios -o json={}", nowhere.display())).code,
        3
    );
    // The target is a directory, so the write fails. No temporary file may remain.
    // Other tests write to files next to this folder at the same time.
    let taken = file("own-folder").join("taken");
    fs::create_dir_all(&taken).expect("a folder");
    assert_eq!(run(&format!("{NOT_YET} -o json={}", taken.display())).code, 74);
    let left = fs::read_dir(taken.parent().expect("a folder"))
        .expect("a folder")
        .flatten();
    assert!(
        left.into_iter()
            .all(|entry| !entry.path().to_string_lossy().ends_with(".part"))
    );
}

#[test]
fn usage_errors_respect_every_spelling_of_the_output_flag() {
    for typed in [
        "-o json",
        "-ojson",
        "-o=json",
        "--output json",
        "--output=json",
        "-vojson",
        "-vo json",
        "-vvo=json",
    ] {
        for line in [
            format!("stage finalised {typed}"),
            format!("{typed} stage finalised"),
            format!("--nope {typed}"),
        ] {
            let outcome = tried(&line);
            assert_eq!((outcome.format, outcome.exit), (Format::Json, &exit::USAGE), "{line}");
        }
    }
    for typed in [
        "-o json=x",
        "-- -o json",
        "--output",
        "-o",
        "-o --output",
        "-o yaml",
        "-bojson",
        "--outputs=json",
    ] {
        assert_eq!(
            tried(&format!("stage finalised {typed}")).format,
            Format::Human,
            "{typed}"
        );
    }
    assert_eq!(
        tried("stage finalised -o nagios -o json").format,
        Format::Nagios,
        "the first"
    );
}

#[test]
fn quiet_prints_only_one_line_errors() {
    for quiet in ["-q", "--quiet", "-q -o json", "-qonagios"] {
        let ran = run(&format!("{NOT_YET} {quiet}"));
        assert_eq!(
            (ran.code, ran.stdout.as_str(), ran.stderr.as_str()),
            (1, "", ""),
            "{quiet}"
        );
        let ran = run(&format!("stage finalised {quiet}"));
        assert_eq!(
            (ran.code, ran.stdout.as_str()),
            (if quiet.contains("nagios") { 3 } else { 64 }, ""),
            "{quiet}"
        );
        assert!(
            ran.stderr.starts_with("kraft-check: ") && ran.stderr.lines().count() == 1,
            "{ran:?}"
        );
    }
    assert_eq!(tried(&format!("{NOT_YET} -q -v")).exit, &exit::USAGE);
    let beside = file("quiet.json");
    run(&format!("{NOT_YET} -q -o json={}", beside.display()));
    schema::holds(&serde_json::from_slice(&fs::read(&beside).expect("a file")).expect("JSON"));
}

#[test]
fn verbose_lists_passed_checks_and_response_times() {
    let brief = run(NOT_YET).stdout;
    let verbose = run(&format!("{NOT_YET} -vv")).stdout;
    assert!(!brief.contains("  ok       ") && !brief.contains(" ms: "), "{brief}");
    let all = run(&format!("{NOT_YET} --findings")).stdout;
    let (_, checks) = all.split_once("\nChecks:\n").expect("the checks");
    assert!(verbose.contains(checks) && checks.contains("  ok       "), "{verbose}");
    let (_, times) = verbose.split_once("\nResponse times:\n").expect("the times");
    let took: Vec<&str> = times.lines().filter(|line| line.contains(" ms: ")).collect();
    assert_eq!(
        took.len(),
        9,
        "three brokers, three controllers, three metrics endpoints: {verbose}"
    );
    assert!(took.iter().any(|line| line.contains(" ms: broker 1 at ")), "{verbose}");
}

/// `script` from util-linux provides a pseudo-terminal.
fn on_a_terminal(variables: &str) -> String {
    let line = format!("{variables} {} {NOT_YET}", env!("CARGO_BIN_EXE_kraft-check"));
    let output = Command::new("script")
        .args(["-qec", &line, "/dev/null"])
        .env_remove("NO_COLOR")
        .env("TERM", "xterm")
        .stdin(std::process::Stdio::null())
        .output()
        .expect("script runs (util-linux, on Debian bsdutils)");
    assert_eq!(output.status.code(), Some(1));
    String::from_utf8(output.stdout).expect("text").replace("\r\n", "\n")
}

#[test]
#[ignore = "needs the program script: sh tests/run.sh runs it"]
fn colour_is_used_only_on_capable_terminals() {
    // Lines are wrapped only on a terminal.
    let words = |text: &str| text.split_whitespace().collect::<Vec<_>>().join(" ");
    let piped = run(NOT_YET).stdout;
    assert!(!piped.contains('\u{1b}'), "no colour without a terminal");
    assert!(piped.lines().count() < on_a_terminal("stty cols 40;").lines().count());
    let plain = words(&piped);
    assert_eq!(
        words(&on_a_terminal("")),
        plain.replacen("Not yet", "\u{1b}[33mNot yet\u{1b}[0m", 1)
    );
    assert_eq!(words(&on_a_terminal("NO_COLOR=1")), plain);
    assert_eq!(words(&on_a_terminal("TERM=dumb")), plain);
    for (recording, stage, word) in [
        (
            "3.9.2/smallest/05-finalized.json",
            "finalized",
            "\u{1b}[32mComplete\u{1b}[0m: ",
        ),
        (
            "3.9.2/lost-flags/06-finalized-by-accident.json",
            "finalized",
            "\u{1b}[31mBlocked\u{1b}[0m: ",
        ),
    ] {
        let line = format!("stage {stage} --from protocol-fixtures/{recording} -o json=x -o nagios=y");
        let outcome = invoke(
            &argv(&line),
            Terminal {
                coloured: true,
                width: None,
            },
            &mut CapturedOutput::default(),
        );
        assert!(outcome.stdout.starts_with(word), "{}", outcome.stdout);
        assert!(
            outcome.files.iter().all(|(_, text)| !text.contains('\u{1b}')),
            "no colour in files"
        );
    }
}

#[test]
fn panic_exits_70_with_an_error_document() {
    let broken = |flags: &str| {
        invoke_with(
            &argv(&format!("{NOT_YET} {flags}")),
            Terminal::default(),
            &mut CapturedOutput::default(),
            |_, _, _| panic!("on purpose"),
        )
    };
    let json = broken("-o json");
    let document: Value = serde_json::from_str(&json.stdout).expect("JSON");
    schema::holds(&document);
    assert_eq!(
        (json.exit, &document["error"]["id"]),
        (&exit::INTERNAL, &Value::from("internal"))
    );
    let nagios = broken("-o nagios");
    assert_eq!(nagios.code(nagios.exit), 3);
    assert!(
        nagios
            .stdout
            .starts_with("KRAFT UNKNOWN - internal: a bug in kraft-check"),
        "{}",
        nagios.stdout
    );
    assert!(broken("").stderr.starts_with("kraft-check: a bug"));
    assert!(broken("-q").stderr.starts_with("kraft-check: a bug"));
}

/// As root, replacing `/dev/null` with a regular file would break the system.
#[test]
fn output_to_a_named_pipe_is_written_in_place() {
    let pipe = file("pipe");
    let made = Command::new("mkfifo").arg(&pipe).status().expect("mkfifo runs");
    assert!(made.success());
    let reader = Command::new("cat")
        .arg(&pipe)
        .stdout(std::process::Stdio::piped())
        .spawn()
        .expect("cat runs");
    assert_eq!(run(&format!("{NOT_YET} -o json={}", pipe.display())).code, 1);
    let read = reader.wait_with_output().expect("the output of cat");
    schema::holds(&serde_json::from_slice(&read.stdout).expect("one document"));
    assert!(fs::metadata(&pipe).expect("the pipe").file_type().is_fifo());
    fs::remove_file(&pipe).expect("the pipe");
}

#[test]
fn named_pipe_without_a_reader_exits_74() {
    let pipe = file("unread-pipe");
    assert!(
        Command::new("mkfifo")
            .arg(&pipe)
            .status()
            .expect("mkfifo runs")
            .success()
    );
    // `timeout` ends a run that hangs.
    let tool = env!("CARGO_BIN_EXE_kraft-check");
    let path = pipe.display();
    let (code, stderr) = in_shell(&format!("timeout 60 {tool} {NOT_YET} -q -o json={path}"));
    assert_eq!(code, Some(74), "{stderr}");
    assert!(stderr.contains("unread-pipe: no program reads this pipe"), "{stderr}");
    fs::remove_file(&pipe).expect("the pipe");
}

fn in_shell(line: &str) -> (Option<i32>, String) {
    let output = Command::new("bash").args(["-c", line]).output().expect("bash runs");
    (output.status.code(), String::from_utf8(output.stderr).expect("text"))
}

#[test]
fn output_to_a_descriptor_keeps_the_file_behind_it() {
    let log = file("log");
    let alias = file("link-to-stdout");
    std::os::unix::fs::symlink("/dev/stdout", &alias).expect("a link");
    let alias = alias.display().to_string();
    let tool = env!("CARGO_BIN_EXE_kraft-check");
    let path = log.display();
    for (flag, redirect) in [
        ("-o json=/dev/stdout", ">>"),
        ("-o json=/dev/stdout", ">"),
        ("-o json=/dev/fd/1", ">"),
        ("-o json=/proc/self/fd/1", ">>"),
        (&format!("-o json={alias}"), ">"),
        ("-o json=/dev/stderr", "2>>"),
        ("-o json=/dev/stderr", "2>"),
        ("-o json=/dev/fd/3", "3>>"),
    ] {
        fs::write(&log, "").expect("a file");
        let descriptor = redirect.trim_end_matches('>');
        let print = |word| format!("echo {word} >&{}", if descriptor.is_empty() { "1" } else { descriptor });
        let line = format!(
            "{{ {}; {tool} {NOT_YET} -q {flag}; {}; }} {redirect} {path}",
            print("before"),
            print("after")
        );
        assert_eq!(in_shell(&line).0, Some(0), "{line}");
        let text = fs::read_to_string(&log).expect("the log");
        let document = text
            .strip_prefix("before\n")
            .and_then(|rest| rest.strip_suffix("\nafter\n"));
        let document: Value = serde_json::from_str(document.unwrap_or_else(|| panic!("{line}: {text}"))).expect("JSON");
        schema::holds(&document);
    }
}

#[test]
fn signal_decides_the_exit_code_if_the_report_cannot_be_written() {
    let full = fs::File::options().write(true).open("/dev/full").expect("a device");
    let mut wait = Command::new(env!("CARGO_BIN_EXE_kraft-check"))
        .args(["wait", "finalized", "-b", "127.0.0.1:1", "-o", "json"])
        .env_clear()
        .stdout(full)
        .stderr(std::process::Stdio::piped())
        .spawn()
        .expect("the binary starts");
    // The first line is printed after the handlers of signals have been registered.
    let mut stderr = BufReader::new(wait.stderr.take().expect("a pipe"));
    stderr.read_line(&mut String::new()).expect("a line");
    let pid = i32::try_from(wait.id())
        .ok()
        .and_then(Pid::from_raw)
        .expect("a process");
    kill_process(pid, Signal::HUP).expect("the process runs");
    assert_eq!(wait.wait().expect("it ends").signal(), Some(Signal::HUP.as_raw()));
}

#[test]
fn overwritten_file_keeps_its_owner() {
    let owned = file("owned.json");
    fs::write(&owned, "old").expect("a file");
    let uid = match std::os::unix::fs::chown(&owned, Some(12_345), None) {
        Ok(()) => 12_345,
        // Only root can change the owner of a file.
        Err(_) => rustix::process::geteuid().as_raw(),
    };
    assert_eq!(run(&format!("{NOT_YET} -o json={}", owned.display())).code, 1);
    assert_eq!(fs::metadata(&owned).expect("the file").uid(), uid);
    schema::holds(&serde_json::from_slice(&fs::read(&owned).expect("the file")).expect("one document"));
}

#[test]
fn overwritten_file_keeps_permissions_and_symlink() {
    let private = file("private.json");
    let link = file("link.json");
    fs::write(&private, "old").expect("a file");
    fs::set_permissions(&private, fs::Permissions::from_mode(0o640)).expect("a file of ours");
    std::os::unix::fs::symlink(&private, &link).expect("a link");
    assert_eq!(run(&format!("{NOT_YET} -o json={}", link.display())).code, 1);
    assert!(fs::symlink_metadata(&link).expect("the link").is_symlink());
    assert_eq!(
        fs::metadata(&private).expect("the file").permissions().mode() & 0o777,
        0o640
    );
    schema::holds(&serde_json::from_slice(&fs::read(&private).expect("the file")).expect("one document"));
    let new = file("new.json");
    assert_eq!(run(&format!("{NOT_YET} -o json={}", new.display())).code, 1);
    let plain = file("plain");
    fs::write(&plain, "").expect("a file");
    let mode = |path| fs::metadata(path).expect("a file").permissions().mode();
    assert_eq!(mode(&new), mode(&plain), "default permissions");
    for made in [private, link, new, plain] {
        fs::remove_file(made).expect("a file");
    }
}

#[test]
fn invisible_characters_are_escaped() {
    let shown = |c: char| tried(&format!("stage x{c}y")).stderr + &tried(&format!("stage x{c}y")).stdout;
    for c in [
        '\u{ad}',
        '\u{61c}',
        '\u{200b}',
        '\u{202e}',
        '\u{2066}',
        '\u{3164}',
        '\u{ffa0}',
        '\u{feff}',
        '\u{e0041}',
    ] {
        assert!(
            !shown(c).contains(c) && shown(c).contains("\\u{"),
            "{:x}: {}",
            u32::from(c),
            shown(c)
        );
    }
    assert!(shown('ä').contains('ä'));
}
