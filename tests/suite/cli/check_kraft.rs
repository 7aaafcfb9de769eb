//! kraft-check as a monitoring plugin, started by a link with the name `check_kraft`.

use std::os::unix::fs::symlink;
use std::path::PathBuf;
use std::process::Command;

use kraft_check::cli::check_kraft::translate;

use crate::harness::binary::{RunOutput, run_command};

fn check_kraft(args: &[&str]) -> RunOutput {
    let folder = std::env::temp_dir().join(format!("kraft-check-plugin-{}", std::process::id()));
    let link = folder.join("check_kraft");
    std::fs::create_dir_all(&folder).expect("a folder");
    // Another test might have created the link.
    let _ = symlink(env!("CARGO_BIN_EXE_kraft-check"), &link);
    let mut plugin = Command::new(link);
    plugin.current_dir(folder).env_clear().args(args);
    run_command(plugin)
}

fn recording(name: &str) -> String {
    PathBuf::from(env!("CARGO_MANIFEST_DIR"))
        .join("protocol-fixtures/3.9.2/forward")
        .join(name)
        .display()
        .to_string()
}

#[test]
fn plugin_reports_the_state_of_the_migration() {
    let healthy = check_kraft(&["--from", &recording("10-all-brokers-on-kraft.json")]);
    assert!(
        healthy.code == 0 && healthy.stdout.starts_with("KRAFT OK - Stage 3 of 4"),
        "{healthy:?}"
    );
    let broker_down = check_kraft(&["-v", "--from", &recording("08-a-broker-stopped.json")]);
    assert!(
        broker_down.code == 1 && broker_down.stdout.starts_with("KRAFT WARNING"),
        "{broker_down:?}"
    );
    assert!(
        broker_down.stdout.contains("\nmigration mode: brokers 1, 3\n"),
        "-v lists the nodes: {broker_down:?}"
    );
    let stage = check_kraft(&[
        "stage",
        "finalized",
        "--from",
        &recording("10-all-brokers-on-kraft.json"),
    ]);
    assert!(stage.code == 1 && stage.stdout.contains("finalized=0"), "{stage:?}");
}

#[test]
fn plugin_is_critical_if_no_broker_is_running() {
    let refused = check_kraft(&["-H", "127.0.0.1", "-p", "1", "-t", "5"]);
    assert!(
        refused.code == 2 && refused.stdout.contains("127.0.0.1:1: connection refused"),
        "{refused:?}"
    );
}

#[test]
fn plugin_takes_a_list_of_hosts() {
    let args = ["check_kraft", "-H", "b1,b2:9093,fd00::3", "-p", "9094"];
    let translated = translate(args.map(Into::into).into()).expect("a command");
    assert_eq!(translated[2], "--bootstrap-server=b1:9094,b2:9093,[fd00::3]:9094");
}

#[test]
fn plugin_is_unknown_if_nothing_was_checked() {
    for (args, text) in [
        (&["-h"][..], "Usage: check_kraft -H HOST"),
        (&["--version"], concat!("check_kraft ", env!("CARGO_PKG_VERSION"))),
        (&["-H"], "--bootstrap-server"),
        (&["-H", "b1", "--tmeout", "5"], "--tmeout"),
    ] {
        let output = check_kraft(args);
        assert!(
            output.code == 3 && output.stdout.contains(text) && output.stderr.is_empty(),
            "{args:?}: {output:?}"
        );
    }
}

#[test]
fn plugin_accepts_the_usual_forms_of_flags() {
    let translated = |args: &[&str]| {
        let args = ["/usr/lib/nagios/plugins/check_kraft"]
            .iter()
            .chain(args)
            .map(Into::into)
            .collect();
        let args = translate(args).expect("arguments").into_iter().skip(1);
        args.map(|arg| arg.into_string().expect("text"))
            .collect::<Vec<_>>()
            .join(" ")
    };
    for args in [
        &["-H", "b1", "-p", "9093"][..],
        &["-Hb1", "-p9093"],
        &["--port=9093", "--hostname=b1"],
    ] {
        assert_eq!(translated(args), "status --bootstrap-server=b1:9093 --output=nagios");
    }
    assert_eq!(
        translated(&["-H", "::1", "-C", "c1:9093"]),
        "status -C c1:9093 --bootstrap-server=[::1]:9092 --output=nagios"
    );
    let unchanged: Vec<_> = ["kraft-check", "status", "-H"].map(Into::into).into();
    assert_eq!(translate(unchanged.clone()), Ok(unchanged));
}
