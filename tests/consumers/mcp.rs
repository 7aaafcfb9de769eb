//! Drives `kraft-check mcp` with the official Python SDK and the official inspector, against simulated clusters.

use std::process::Command;

use serde_json::{Value, json};
use support::programs::{mcp_inspector, python};
use support::project;

use crate::recorded::{Ran, Recorded};
use crate::shell::HeldSimulation;

/// Environment and pinned versions of each SDK, and the revision that it speaks.
const SDKS: [(&str, &str, &str); 2] = [
    ("mcp", "requirements-mcp.txt", "2026-07-28"),
    ("mcp-1", "requirements-mcp-1.txt", "2025-11-25"),
];
/// In bytes.
const RESULT_MAX: usize = 4096;

/// `calls` are pairs of a tool and its arguments.
fn client(held: &HeldSimulation, (environment, pins, _): (&str, &str, &str), calls: &Value) -> Value {
    let mut client = Command::new(python(environment, pins).join("python"));
    client
        .arg(project("tests/consumers/mcp_client.py"))
        .arg(env!("CARGO_BIN_EXE_kraft-check"));
    client.arg(calls.to_string()).current_dir(&held.folder);
    let Ran { stdout, stderr, .. } = Recorded::absent().run(client);
    serde_json::from_str(&stdout).unwrap_or_else(|error| panic!("{error}: {stdout}\n{stderr}"))
}

#[test]
fn both_sdks_drive_all_tools() {
    let held = HeldSimulation::with_faults("broker-1-on-kraft", &["2=refuse"]);
    let calls = json!([
        ["kraft_status", {}],
        ["kraft_check", { "check": "gate:brokers-migrated", "wait_seconds": 3 }],
        ["kraft_check", { "check": "brokers-migrated", "node": "broker/1", "details": true, "complete_lists": true }],
        ["kraft_explain", { "id": "connection-refused" }],
        ["kraft_status", { "cluster": "unknown" }],
        ["kraft_check", { "check": "--help" }],
    ]);
    for sdk in SDKS {
        let document = client(&held, sdk, &calls);
        assert_eq!(document["version"], sdk.2);
        for tool in document["tools"].as_array().expect("tools") {
            let hints = &tool["annotations"];
            assert_eq!(
                (&hints["readOnlyHint"], &hints["openWorldHint"]),
                (&true.into(), &false.into())
            );
        }
        let results = document["results"].as_array().expect("results");
        let [status, waited, one, explained, no_cluster, no_check] = results.as_slice() else {
            panic!("{results:?}")
        };
        assert_eq!(status["structuredContent"]["verdict"], "problem");
        assert_eq!(
            waited["structuredContent"]["verdict"], "unknown",
            "an unreachable broker gives a verdict, not a tool error"
        );
        assert!(document["progress"].get(0).is_some(), "{document}");
        assert_eq!(one["structuredContent"]["verdict"], "complete");
        assert!(
            one["structuredContent"]["findings"]
                .to_string()
                .contains(r#""status":"pass""#),
            "{one}"
        );
        assert!(
            explained["structuredContent"]
                .to_string()
                .contains("connection-refused"),
            "{explained}"
        );
        for (result, text) in [(no_cluster, "unknown"), (no_check, "--help")] {
            assert!(
                result["isError"] == true && result["content"][0]["text"].to_string().contains(text),
                "{result}"
            );
        }
        for result in [status, waited, explained] {
            let text = result["content"][0]["text"].as_str().expect("text");
            assert_eq!(
                serde_json::from_str::<Value>(text).expect("JSON"),
                result["structuredContent"]
            );
            assert!(text.len() <= RESULT_MAX, "{} bytes: {text}", text.len());
        }
    }
}

#[test]
fn agent_migrates_restarts_upgrades_and_rolls_back() {
    let (environment, pins, _) = SDKS[0];
    let folder = Recorded::absent();
    let mut agent = Command::new(python(environment, pins).join("python"));
    agent
        .arg(project("tests/consumers/mcp_agent.py"))
        .arg(env!("CARGO_BIN_EXE_kraft-check"))
        .current_dir(folder.file(""));
    let Ran { stdout, stderr, .. } = folder.run(agent);
    let mut taken: Vec<String> = serde_json::from_str(&stdout).unwrap_or_else(|error| panic!("{error}: {stderr}"));
    taken.dedup();
    let migration = [
        "provision-controllers",
        "restart-in-migration-mode",
        "restart-in-kraft-mode",
        "finalize",
    ];
    let rollback = [
        "return-to-migration-mode",
        "stop-controllers",
        "delete-znodes",
        "leave-migration-mode",
    ];
    assert_eq!(
        taken,
        [&migration[..], &["upgrade-node", "raise-features"], &rollback].concat()
    );
}

/// Phase, faults, stage, first action, and whether a person must approve the action.
type Situation = (
    &'static str,
    &'static [&'static str],
    Option<&'static str>,
    &'static str,
    bool,
);

const SITUATIONS: [Situation; 10] = [
    ("nothing-begun", &[], None, "provision-controllers", false),
    (
        "quorum-up",
        &[],
        Some("quorum-provisioned"),
        "restart-in-migration-mode",
        false,
    ),
    (
        "broker-1-in-migration-mode",
        &[],
        Some("brokers-in-migration"),
        "restart-in-migration-mode",
        false,
    ),
    (
        "metadata-copied",
        &[],
        Some("brokers-in-migration"),
        "restart-in-kraft-mode",
        false,
    ),
    (
        "metadata-copied",
        &["3001=down", "3002=down"],
        Some("brokers-in-migration"),
        "start-node",
        false,
    ),
    (
        "broker-1-on-kraft",
        &[],
        Some("brokers-migrated"),
        "restart-in-kraft-mode",
        false,
    ),
    (
        "broker-1-on-kraft",
        &["2=refuse"],
        Some("brokers-migrated"),
        "start-node",
        false,
    ),
    ("broker-2-on-kraft", &[], Some("brokers-migrated"), "finalize", true),
    (
        "controller-3001-without-the-flag",
        &[],
        Some("brokers-migrated"),
        "continue-finalizing",
        false,
    ),
    ("finalized", &[], Some("finalized"), "stop-zookeeper", false),
];

/// Simulates an assistant that has only these tools.
#[test]
fn the_next_action_is_right_in_ten_situations() {
    for (phase, faults, stage, action, needs_person) in SITUATIONS {
        let held = HeldSimulation::with_faults(phase, faults);
        let document = client(&held, SDKS[0], &json!([["kraft_status", {}]]));
        let status = &document["results"][0]["structuredContent"];
        assert_eq!(status["stage"]["id"].as_str(), stage, "{phase} {faults:?}: {status:#}");
        let next = &status["next_actions"][0];
        assert_eq!(
            (&next["id"], &next["irreversible"]),
            (&action.into(), &needs_person.into()),
            "{phase} {faults:?}"
        );
        assert!(
            !needs_person || next["text"].to_string().contains("can't be undone"),
            "{next}"
        );
    }
}

#[test]
#[ignore = "needs Node, so only a slice runs it"]
fn the_inspector_drives_all_tools() {
    let held = HeldSimulation::at("broker-2-on-kraft");
    let inspect = |args: &[&str]| {
        let mut inspector = Command::new(mcp_inspector());
        inspector
            .args(["--cli", env!("CARGO_BIN_EXE_kraft-check"), "mcp", "--method"])
            .args(args);
        let ran = Recorded::absent().run({
            inspector.current_dir(&held.folder);
            inspector
        });
        serde_json::from_str::<Value>(&ran.stdout).unwrap_or_else(|error| panic!("{error}: {ran:?}"))
    };
    assert_eq!(inspect(&["tools/list"])["tools"].as_array().expect("tools").len(), 3);
    for (tool, argument, text) in [
        ("kraft_status", "details=false", "brokers-migrated"),
        ("kraft_check", "check=brokers-migrated", "complete"),
        ("kraft_explain", "id=rollback", "ZooKeeper"),
    ] {
        let result = inspect(&["tools/call", "--tool-name", tool, "--tool-arg", argument]);
        assert!(
            result["isError"].is_null() && result.to_string().contains(text),
            "{result}"
        );
    }
}
