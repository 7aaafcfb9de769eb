//! Printed commands can be pasted into a shell, and names stay the same in every format.

use std::process::Command;

use crate::harness::binary::{RunOutput, run_in};
use crate::harness::host::Host;
use crate::simulator::rehearsed::HeldRehearsal;

/// Names that a shell, a format or a terminal could change.
const NAMES: [&str; 16] = [
    "Payments EU",
    "R&D",
    "$(echo hi)",
    "`echo hi`",
    "it's",
    "\"quoted\"",
    "back\\slash",
    "new\nline",
    "a|b",
    "a;b #c",
    "$HOME",
    "!!",
    "~",
    "*",
    "\u{1b}[31mred\u{202e}",
    "Zürich 東京",
];

/// The same address for each name.
fn config() -> String {
    let quoted = |name: &&str| serde_json::to_string(name).expect("text").replace("\\u001b", "\\u001B");
    let table = |name| format!("[clusters.{}]\nbootstrap-server = '127.0.0.1:1'\n", quoted(name));
    NAMES.iter().map(table).collect()
}

fn recording() -> String {
    concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/protocol-fixtures/3.9.2/health/all-brokers-on-kraft.json"
    )
    .to_owned()
}

/// The arguments that bash passes to kraft-check, without running kraft-check.
fn pasted(line: &str) -> Vec<String> {
    let script = format!("kraft-check() {{ printf '%s\\0' \"$@\"; }}\n{line}");
    let output = Command::new("bash")
        .args(["-c", &script])
        .env("HOME", "/root")
        .output()
        .expect("bash runs");
    assert!(
        output.status.success() && output.stderr.is_empty(),
        "{line}: {output:?}"
    );
    let text = String::from_utf8(output.stdout).expect("text");
    text.split_terminator('\0').map(ToOwned::to_owned).collect()
}

/// The command after this text, up to the end of the line.
fn command_after<'a>(ran: &'a RunOutput, text: &str) -> &'a str {
    let (_, rest) = ran
        .stdout
        .split_once(text)
        .unwrap_or_else(|| panic!("no {text:?}: {ran:?}"));
    rest.lines().next().unwrap_or_default()
}

#[test]
fn printed_commands_select_the_same_cluster_and_files() {
    let host = Host::new();
    host.write("work/My Clusters/$(echo hi).toml", config());
    let folder = host.path("work");
    let recording = recording();
    let file = "My Clusters/$(echo hi).toml";
    for name in NAMES {
        let selection = ["--cluster", name, "--config", file];
        let run = |args: &[&str], format: &str| {
            run_in(
                &folder,
                &[],
                &[args, &["--from", &recording, "-o", format], &selection].concat(),
            )
        };
        for format in ["human", "markdown"] {
            let gate = run(&["status"], format);
            let only_if = pasted(&format!(
                "kraft-check {}",
                command_after(&gate, "must return 0: kraft-check ")
            ));
            assert_eq!(only_if[only_if.len() - 4..], selection, "{gate:?}");
        }
        let markdown = run(&["status"], "markdown");
        let command = command_after(&markdown, "- Command: `")
            .strip_suffix('`')
            .expect("the end of the command");
        let typed = pasted(command);
        assert!(
            typed.contains(&name.to_owned()) && typed.contains(&file.to_owned()),
            "{typed:?}"
        );
        // Without a recording, nothing proves when the pause began.
        let pause = [
            "gate",
            "finalized",
            "--soak",
            "72h",
            "--soak-proof",
            "not yet & here.json",
            "--accept=metadata-is-durable",
        ];
        let expected = [
            "status",
            "--snapshot",
            "not yet & here.json",
            "--cluster",
            name,
            "--config",
            file,
        ];
        for format in ["human", "markdown", "nagios"] {
            let line = format!("kraft-check {}", command_after(&run(&pause, format), "  kraft-check "));
            assert_eq!(pasted(&line), expected, "{format}");
        }
        let json = run(&pause, "json").json();
        assert_eq!(
            pasted(json["next_actions"][0]["commands"][0].as_str().expect("a command")),
            expected
        );
    }
}

#[test]
fn scripts_find_every_cluster_by_its_name() {
    let host = Host::with(&config());
    let folder = host.path("work");
    for name in NAMES {
        for command in [
            "status",
            "doctor",
            "clients 4.4 --broker-metrics http://{host}:1/metrics",
            "config",
        ] {
            let args: Vec<&str> = command.split(' ').chain(["--cluster", name, "-o", "json"]).collect();
            let ran = run_in(&folder, &[], &args);
            assert_eq!(ran.json()["cluster"]["name"], name, "{command}");
            assert!(!ran.stdout.contains(['\u{1b}', '\u{202e}']), "{command}: {ran:?}");
        }
    }
    let report = host.run(&[], "status --all -o json").json();
    let mut found: Vec<&str> = report["clusters"]
        .as_array()
        .expect("clusters")
        .iter()
        .filter_map(|it| it["name"].as_str())
        .collect();
    let mut names = NAMES;
    found.sort_unstable();
    names.sort_unstable();
    assert_eq!(found, names);
    let metrics = host.run(&[], "status --all -o prometheus").stdout;
    for label in [
        r#"{cluster="new\nline"} 3"#,
        r#"{cluster="back\\slash"} 3"#,
        r#"{cluster="\"quoted\""} 3"#,
    ] {
        assert!(
            metrics.contains(&format!("kraft_check_fleet_exit_code{label}")),
            "{label}: {metrics}"
        );
    }
}

#[test]
fn commands_for_kafka_have_the_login() {
    let held = HeldRehearsal::at("kafka-4-installed", "");
    held.host
        .write("work/client.properties", "security.protocol=PLAINTEXT\n");
    let before_upgrade = HeldRehearsal::at("finalized", "--fault 2=old-clients");
    let clients = before_upgrade.ask("clients -X security.protocol=PLAINTEXT");
    assert!(
        clients["next_actions"][0]["commands"][0]
            .to_string()
            .contains(" --command-config admin.properties "),
        "{clients:#}"
    );
    for (login, file) in [
        ("--command-config client.properties", "client.properties"),
        ("-X security.protocol=PLAINTEXT", "admin.properties"),
    ] {
        let report = held
            .host
            .run(&[], &format!("stage quorum-dynamic -o json {login}"))
            .json();
        let command = report["next_actions"][0]["commands"][0]
            .as_str()
            .unwrap_or_else(|| panic!("{report:#}"));
        assert!(
            command.contains(&format!(" --command-config {file} upgrade ")),
            "{command}"
        );
    }
}
