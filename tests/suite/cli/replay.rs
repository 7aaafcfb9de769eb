//! Tests for `--snapshot` and `--from`: atomic writes, the same verdict as live, and errors for invalid files.

use std::fs;
use std::path::PathBuf;

use crate::harness::binary::run;
use crate::harness::host::Host;

fn file(name: &str) -> PathBuf {
    let folder = std::env::temp_dir().join(format!("kraft-check-replay-{}", std::process::id()));
    fs::create_dir_all(&folder).expect("a folder");
    folder.join(name)
}

/// Nothing listens on port 1, so every probe has the same result.
const LOOK: &str = "-b 127.0.0.1:1 --expect-brokers 1 -C 3001@127.0.0.1:1 --metrics http://127.0.0.1:1/metrics";

#[test]
fn replay_gives_the_same_report_as_the_live_probe() {
    let host = Host::new();
    let kept = host.path("work/alike.json");
    for stage in ["quorum-provisioned", "finalized"] {
        let live = run(&format!("stage {stage} {LOOK} -o json --snapshot {}", kept.display()));
        let replayed = run(&format!("stage {stage} --from {} -o json", kept.display()));
        let source = |text: &str| text.replace("\"source\":\"live\"", "\"source\":\"recording\"");
        let summary = replayed.json()["summary"].as_str().expect("a summary").to_owned();
        let remark = &summary[summary.find(" Recorded 20").expect("a remark")..];
        assert_eq!(
            (live.code, source(&live.stdout)),
            (replayed.code, replayed.stdout.replace(remark, ""))
        );
        let human = run(&format!("stage {stage} --from {}", kept.display()));
        assert_eq!(human.code, live.code);
        let first = human.stdout.lines().next().unwrap_or_default();
        assert!(
            first.starts_with("Can't reach any broker: ") && first.contains(" Recorded 20"),
            "{first}"
        );
    }
    let beside = fs::read_dir(kept.parent().expect("a folder"))
        .expect("a folder")
        .flatten();
    assert!(
        beside
            .into_iter()
            .all(|entry| !entry.path().to_string_lossy().ends_with(".part")),
        "no temporary file is left"
    );
}

#[test]
fn invalid_recordings_are_rejected_with_a_reason() {
    let recorded = fs::read_to_string(concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/protocol-fixtures/3.9.2/smallest/05-finalized.json"
    ));
    let recorded = recorded.expect("a recording");
    for (name, text, words) in [
        ("empty.json", String::new(), "not a kraft-check snapshot"),
        (
            "page.json",
            "kafka_controller_x 1.0\n".to_owned(),
            "not a kraft-check snapshot",
        ),
        (
            "other.json",
            "{\"kind\":\"report\",\"schema_version\":\"0.1\"}".to_owned(),
            "format_version is missing",
        ),
        (
            "later.json",
            recorded.replace("\"format_version\":4", "\"format_version\":99"),
            "format 99",
        ),
        (
            "cut.json",
            recorded[..recorded.len() / 2].to_owned(),
            "not a kraft-check snapshot",
        ),
        (
            "more.json",
            recorded.replacen("\"looks\"", "\"extra\":1,\"looks\"", 1),
            "unknown field `extra`",
        ),
        (
            "blind.json",
            recorded.replace("\"depth\":\"stage\"", "\"depth\":\"abyss\""),
            "abyss",
        ),
    ] {
        let path = file(name);
        fs::write(&path, text).expect("a written file");
        let ran = run(&format!("stage finalized --from {} -o json", path.display()));
        let document = ran.json();
        assert_eq!((ran.code, document["kind"].as_str()), (78, Some("error")), "{name}");
        let message = document["error"]["message"].as_str().expect("a message");
        assert!(message.contains(words) && message.contains(name), "{name}: {message}");
    }
    let missing = run("stage finalized --from no-such-file.json");
    assert_eq!(missing.code, 78);
    assert!(
        missing.error().contains("no-such-file.json") && missing.stderr.lines().count() == 1,
        "{missing:?}"
    );
}

#[test]
fn nodes_are_not_compared_with_those_of_another_cluster() {
    let recording = |name| format!("{}/protocol-fixtures/3.9.2/{name}.json", env!("CARGO_MANIFEST_DIR"));
    let own = recording("forward/10-all-brokers-on-kraft");
    let other = recording("back/01-all-brokers-on-kraft");
    let ran = run(&format!("status --from {own} --since {other}"));
    let message = "--since: this is a snapshot of another cluster, N5LlOIKGSayCPya8PyO7Iw";
    assert!(ran.code == 64 && ran.error().contains(message), "{ran:?}");
    assert_eq!(run(&format!("status --from {own} --since {own}")).code, 0);
}

#[test]
fn from_flag_conflicts_with_live_probe_flags() {
    for flags in [
        "-b h:1",
        "-C 1@h:1",
        "--expect-brokers 1",
        "--expect-controllers 1",
        "--metrics http://h/m",
        "--snapshot x",
    ] {
        assert_eq!(
            run(&format!("stage finalized --from x.json {flags}")).code,
            64,
            "{flags}"
        );
    }
}

#[test]
fn unwritable_snapshot_exits_74_with_an_error_document() {
    let nowhere = file("no-such-folder").join("kept.json");
    let ran = run(&format!(
        "stage finalized {LOOK} -o json --snapshot {}",
        nowhere.display()
    ));
    assert_eq!(ran.code, 74);
    assert!(ran.stderr.contains("can't write the output"), "{}", ran.stderr);
    let document: serde_json::Value = serde_json::from_str(&ran.stdout).expect("one document");
    assert_eq!(document["exit_code"], 74);
}

#[test]
fn stage_snapshot_is_rejected_for_health_checks() {
    let shallow = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/protocol-fixtures/3.9.2/smallest/05-finalized.json"
    );
    for command in [
        "health",
        "stage finalized --health",
        "stage finalized broker/1 --health",
    ] {
        let ran = run(&format!("{command} --from {shallow}"));
        assert_eq!(ran.code, 78, "{command}");
        assert_eq!(ran.stderr.lines().count(), 1, "{command}: {ran:?}");
        assert!(
            ran.error().contains("this snapshot has no data for health checks"),
            "{command}: {ran:?}"
        );
    }
    assert_eq!(run(&format!("stage finalized --from {shallow}")).code, 0);
    // A snapshot recorded for `health` also works for a stage.
    let deep = file("deep.json");
    let live = run(&format!(
        "health {LOOK} --request-timeout 1 --snapshot {}",
        deep.display()
    ));
    assert_eq!(live.code, 3);
    for command in ["health", "stage finalized", "stage finalized --health"] {
        assert_eq!(
            run(&format!("{command} --from {}", deep.display())).code,
            3,
            "{command}"
        );
    }
}
