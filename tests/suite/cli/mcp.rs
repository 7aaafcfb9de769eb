//! `kraft-check mcp` as its clients see it: one JSON message per line.

use std::io::{BufRead, BufReader, Write};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

use kraft_check::questions::{GATES, every_stage};
use serde_json::{Value, json};

use crate::harness::host::Host;
use crate::simulator::rehearsed::HeldRehearsal;

/// The only cluster refuses connections.
const CONFIG: &str = "[clusters.production]\nbootstrap-server = [\"127.0.0.1:1\"]\n";

pub(super) struct Server {
    pub(super) host: Host,
    process: Child,
    stdin: Option<ChildStdin>,
    stdout: BufReader<ChildStdout>,
}

impl Server {
    fn start() -> Self {
        Self::with(Host::with(CONFIG), &["--cluster", "production"])
    }

    pub(super) fn with(host: Host, args: &[&str]) -> Self {
        let mut process = Command::new(env!("CARGO_BIN_EXE_kraft-check"))
            .arg("mcp")
            .args(args)
            .current_dir(host.path("work"))
            .env_clear()
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("the binary starts");
        let stdout = BufReader::new(process.stdout.take().expect("a pipe"));
        Self {
            host,
            stdin: process.stdin.take(),
            process,
            stdout,
        }
    }

    fn send(&mut self, line: impl AsRef<[u8]>) {
        let line = [line.as_ref(), b"\n"].concat();
        self.stdin
            .as_mut()
            .expect("open")
            .write_all(&line)
            .expect("the server reads");
    }

    fn receive(&mut self) -> Value {
        let mut line = String::new();
        self.stdout.read_line(&mut line).expect("the server answers");
        serde_json::from_str(&line).unwrap_or_else(|error| panic!("{error}: {line}"))
    }

    fn ask(&mut self, method: &str, params: &Value) -> Value {
        self.send(json!({ "jsonrpc": "2.0", "id": method, "method": method, "params": params }).to_string());
        let mut answer = self.receive();
        while answer["method"] == "notifications/progress" {
            answer = self.receive();
        }
        assert_eq!((&answer["jsonrpc"], &answer["id"]), (&"2.0".into(), &method.into()));
        answer
    }

    pub(super) fn call(&mut self, tool: &str, arguments: &Value) -> Value {
        self.ask("tools/call", &json!({ "name": tool, "arguments": arguments }))["result"].take()
    }

    pub(super) fn end(mut self) {
        self.stdin = None;
        assert!(self.process.wait().expect("the server ends").success());
    }
}

#[test]
fn every_message_is_answered() {
    let mut server = Server::start();
    for (line, code) in [
        ("{", -32700),
        ("[]", -32600),
        ("{\"id\": 1}", -32600),
        ("{\"id\": 1, \"method\": \"resources/list\"}", -32601),
        (
            "{\"id\": 1, \"method\": \"tools/call\", \"params\": {\"name\": \"restart\"}}",
            -32602,
        ),
    ] {
        server.send(line);
        assert_eq!(server.receive()["error"]["code"], code, "{line}");
    }
    server.send(b"{\"id\": \"\xff\"}");
    assert_eq!(server.receive()["error"]["code"], -32700, "not UTF-8");
    server.send("x".repeat(2 * 1024 * 1024));
    assert_eq!(
        server.receive()["error"]["message"],
        "a line can have at most 1048576 bytes"
    );
    let meta = json!({ "_meta": { "io.modelcontextprotocol/protocolVersion": "1900-01-01" } });
    let refused = server.ask("tools/list", &meta);
    assert_eq!(refused["error"]["code"], -32022);
    assert_eq!(refused["error"]["data"]["supported"][0], "2026-07-28");
    let mut meta = json!({ "_meta": { "io.modelcontextprotocol/protocolVersion": "2026-07-28" } });
    assert_eq!(server.ask("tools/list", &meta)["error"]["code"], -32602);
    meta["_meta"]["io.modelcontextprotocol/clientCapabilities"] = json!({});
    assert!(server.ask("tools/list", &meta)["result"]["tools"].is_array());
    assert_eq!(
        server.ask("server/discover", &json!({}))["result"]["supportedVersions"][0],
        "2026-07-28"
    );
    for (requested, agreed) in [
        ("2025-06-18", "2025-06-18"),
        ("2026-07-28", "2025-11-25"),
        ("1900-01-01", "2025-11-25"),
    ] {
        let answer = server.ask("initialize", &json!({ "protocolVersion": requested }));
        assert_eq!(answer["result"]["protocolVersion"], agreed);
    }
    server.end();
}

#[test]
fn mcp_tool_schema_lists_every_stage_and_gate() {
    let mut server = Server::start();
    let answer = server.ask("tools/list", &json!({}));
    let names = every_stage().map(|stage| stage.id);
    let all = names
        .chain(GATES.iter().map(|gate| gate.id))
        .chain(["status", "health", "clients", "doctor", "plan"]);
    let check = &answer["result"]["tools"][1]["inputSchema"]["properties"]["check"]["enum"];
    assert_eq!(check, &json!(all.collect::<Vec<_>>()));
    server.end();
}

#[test]
fn cancelled_mcp_call_gets_no_response() {
    let mut server = Server::start();
    let wait = json!({ "name": "kraft_check", "arguments": { "check": "health", "wait_seconds": 50 },
        "_meta": { "progressToken": 7 } });
    server.send(json!({ "id": "long", "method": "tools/call", "params": wait }).to_string());
    let progress = server.receive();
    assert_eq!(
        (&progress["method"], &progress["params"]["progressToken"]),
        (&"notifications/progress".into(), &7.into())
    );
    let values = [progress, server.receive(), server.receive()].map(|it| it["params"]["progress"].as_f64());
    assert!(values[0] < values[1] && values[1] < values[2], "{values:?}");
    server.send(json!({ "method": "notifications/cancelled", "params": { "requestId": "long" } }).to_string());
    assert!(server.ask("ping", &json!({}))["result"].is_object());
    let unreachable = server.ask("tools/call", &json!({ "name": "kraft_status" }));
    assert_eq!(
        unreachable["result"]["structuredContent"]["verdict"], "unknown",
        "{unreachable}"
    );
    let flag = json!({ "name": "kraft_status", "arguments": { "cluster": "--config=/etc/passwd" } });
    assert_eq!(server.ask("tools/call", &flag)["result"]["isError"], true);
    server.end();
}

#[test]
fn running_mcp_calls_are_answered_after_the_end_of_input() {
    let mut server = Server::start();
    let wait = json!({ "name": "kraft_check", "arguments": { "check": "health", "wait_seconds": 1 } });
    server.send(json!({ "id": "last", "method": "tools/call", "params": wait }).to_string());
    server.stdin = None;
    let answer = server.receive();
    assert_eq!(answer["result"]["structuredContent"]["verdict"], "unknown", "{answer}");
    server.end();
}

#[test]
fn mcp_wait_does_not_run_hooks() {
    let hook = "on-slow = 'touch ran'\nslow-after = '1ms'\ninterval = '100ms'\n";
    let host = Host::with(&format!("{hook}{CONFIG}"));
    let mut server = Server::with(host, &["--config", "kraft-check.toml"]);
    let wait = json!({ "name": "kraft_check", "arguments": { "check": "health", "wait_seconds": 2 } });
    let answer = server.ask("tools/call", &wait);
    assert_eq!(answer["result"]["structuredContent"]["verdict"], "unknown", "{answer}");
    assert!(!server.host.path("work/ran").exists());
    server.end();
}

#[test]
fn mcp_status_leads_with_cause_and_impact() {
    let held = HeldRehearsal::at("finalized", "--brokers 3 --fault 2=down --fault 3=down");
    let mut server = serve(&held);
    let result = server.call("kraft_status", &json!({}))["structuredContent"].take();
    let summary = result["summary"].as_str().expect("a summary");
    assert!(
        summary.contains("Brokers 2 and 3 are down, so 3 partitions refuse writes (payments)."),
        "{result}"
    );
    assert_eq!(result["impact"]["read_only"]["partitions"], 3, "{result}");
    server.end();
}

pub(super) fn serve(held: &HeldRehearsal) -> Server {
    serve_with(held, &[])
}

fn serve_with(held: &HeldRehearsal, flags: &[&str]) -> Server {
    let config = std::fs::read_to_string(held.host.path("work/kraft-check.toml")).expect("a config file");
    Server::with(Host::with(&config), flags)
}

#[test]
fn only_an_operator_lets_mcp_accept_a_loss() {
    let held = HeldRehearsal::at(
        "again-all-on-kraft",
        "--brokers 12 --fault 3001=dual-write-stopped --controllers 1",
    );
    let rollback = json!({ "check": "gate:rollback" });
    let acceptance = |server: &mut Server| {
        let result = server.call("kraft_check", &rollback)["structuredContent"].take();
        let mut actions = result["next_actions"].as_array().expect("actions").iter();
        let action = actions.find(|it| it["id"] == "accept-risk").expect("an offer").clone();
        assert!(
            action["irreversible"] == true && action["deletes_data"] == true,
            "{action}"
        );
        action
    };
    let mut trusted = serve_with(&held, &["--allow-risks"]);
    let call = acceptance(&mut trusted)["refers_to_check"].take();
    let open = trusted.call("kraft_check", &call)["structuredContent"].take();
    assert_eq!(open["verdict"], "open", "{open}");
    trusted.end();

    let mut server = serve(&held);
    let action = acceptance(&mut server);
    assert!(
        action["refers_to_check"].is_null() && action["needs_shell"].to_string().contains("--accept"),
        "{action}"
    );
    for arguments in [
        call,
        json!({ "check": "gate:rollback", "ignore_topic": ["orders"] }),
        json!({ "check": "gate:rollback", "controllers_stopped": true }),
    ] {
        let refusal = server.call("kraft_check", &arguments);
        assert!(
            refusal["isError"] == true && refusal.to_string().contains("--allow-risks"),
            "{refusal}"
        );
    }
    assert!(
        !server
            .ask("tools/list", &json!({}))
            .to_string()
            .contains("\"ignore_topic\"")
    );
    server.end();
}

#[test]
fn mcp_answer_from_a_snapshot_says_so() {
    let held = HeldRehearsal::at("finalized", "--brokers 3");
    let mut server = serve(&held);
    let mut summary = |parameter: &str| {
        let arguments = json!({ "check": "gate:restart", "node": 2, parameter: "before" });
        server.call("kraft_check", &arguments)["structuredContent"]["summary"].to_string()
    };
    assert!(!summary("snapshot").contains("Recorded"));
    assert!(summary("from").contains(" Recorded "));
    server.end();
}

/// Returns the action that an agent without any understanding of text takes next.
fn next_action(server: &mut Server, question: &Value) -> Value {
    let action = server.call("kraft_check", question)["structuredContent"]["next_actions"][0].clone();
    if action["refers_to_check"].is_object() {
        return next_action(server, &action["refers_to_check"]);
    }
    if action["only_if_check"].is_object() {
        let mut gate = action["only_if_check"].clone();
        if action["irreversible"] == true {
            let refusal = server.call("kraft_check", &gate);
            assert_eq!(refusal["structuredContent"]["problems"][0]["id"], "soak-period-set");
            gate["soak"] = "0".into();
        }
        let permission = server.call("kraft_check", &gate);
        assert_eq!(permission["structuredContent"]["verdict"], "open", "{action}");
    }
    action
}

#[test]
fn agent_finishes_a_migration_with_only_the_fields_of_mcp_results() {
    let mut held = HeldRehearsal::at("nothing-begun", "--brokers 2 --controllers 1");
    let mut server = serve_with(&held, &["--allow-risks"]);
    let flag = "zookeeper.metadata.migration.enable";
    let mut action = next_action(&mut server, &json!({ "check": "status" }));
    while action["config"].is_object() {
        // The simulation takes the step that the fields describe, and fails if it has another one next.
        let node = action["nodes"][0].as_str().expect("a node");
        let config = &action["config"];
        let node = node.replace('/', "-");
        let phase = match (config["set"]["process.roles"].as_str(), config["set"][flag].as_str()) {
            (Some("controller"), _) => "quorum-up".to_owned(),
            (Some(_), _) => format!("{node}-on-kraft"),
            (None, Some(_)) => format!("{node}-in-migration-mode"),
            (None, None) => "finalized".to_owned(),
        };
        assert_eq!(
            action["irreversible"],
            config["remove"][0] == flag && node.starts_with("controller")
        );
        held.go_on_to(&phase);
        if phase == "broker-2-in-migration-mode" {
            held.go_on_to("metadata-copied");
        }
        server.call("kraft_check", &json!({ "check": "health", "wait_seconds": 55 }));
        action = next_action(&mut server, &json!({ "check": "status" }));
    }
    let stage = server.call("kraft_check", &json!({ "check": "finalized", "health": true }));
    assert_eq!(stage["structuredContent"]["verdict"], "complete", "{action}");
    server.end();
}

#[test]
fn assistant_chooses_no_soak_period_below_a_day() {
    let held = HeldRehearsal::at("broker-2-on-kraft", "--brokers 2 --controllers 1");
    let mut server = serve(&held);
    server.call("kraft_check", &json!({ "check": "health", "wait_seconds": 55 }));
    server.call("kraft_status", &json!({ "snapshot": "proof" }));
    for (soak, since, verdict) in [("0", None, "blocked"), ("1ms", Some("proof"), "not_yet")] {
        let answer = server.call(
            "kraft_check",
            &json!({ "check": "gate:finalized", "soak": soak, "since": since }),
        );
        assert_eq!(answer["structuredContent"]["verdict"], verdict, "{answer}");
        assert!(answer.to_string().contains("shorter than the required 1d"), "{answer}");
    }
    server.end();
}

#[test]
fn precondition_of_the_finalization_has_the_soak_period_of_its_question() {
    let held = HeldRehearsal::at("broker-2-on-kraft", "--brokers 2 --controllers 1");
    let mut server = serve_with(&held, &["--allow-risks"]);
    server.call("kraft_check", &json!({ "check": "health", "wait_seconds": 55 }));
    server.call("kraft_status", &json!({ "snapshot": "proof" }));
    for question in [
        json!({ "check": "gate:finalized", "soak": "0" }),
        json!({ "check": "gate:finalized", "soak": "1ms", "since": "proof" }),
    ] {
        let answer = server.call("kraft_check", &question);
        let precondition = &answer["structuredContent"]["next_actions"][0]["only_if_check"];
        assert_eq!(precondition["soak"], question["soak"], "{answer}");
        let permission = server.call("kraft_check", precondition);
        assert_eq!(permission["structuredContent"]["verdict"], "open", "{permission}");
    }
    server.end();
}

#[test]
fn mcp_errors_name_the_parameters_of_the_tool() {
    let mut server = Server::start();
    for (arguments, message) in [
        (
            json!({ "check": "gate:restart" }),
            "gate restart needs a node in the parameter node, such as 2",
        ),
        (
            json!({ "check": "gate:upgrade", "node": "2" }),
            "gate upgrade needs one release in the parameter to, such as 4.4",
        ),
        (
            json!({ "check": "gate:remove-broker" }),
            "gate remove-broker needs one broker, such as 4, in the parameter node",
        ),
        (
            json!({ "check": "health", "to": "4.4" }),
            "to doesn't apply to this check",
        ),
        (
            json!({ "check": "doctor", "wait_seconds": 5 }),
            "wait_seconds doesn't apply to this check",
        ),
        (
            json!({ "check": "health", "stable_for": "5s" }),
            "stable_for needs wait_seconds, with stage, gate or health",
        ),
        (json!({ "check": "health", "node": true }), "node must be a string"),
        (
            json!({ "check": "health", "server_log": "server.log" }),
            "unknown parameter 'server_log'",
        ),
        (
            json!({ "check": "health", "on_change": "true" }),
            "unknown parameter 'on_change'",
        ),
        (
            json!({ "check": "health", "snapshot": "../x" }),
            "snapshot: use a name without a directory, such as before",
        ),
        (
            json!({ "check": "health", "from": "/etc/passwd" }),
            "from: there is no snapshot '/etc/passwd'. Save it first with the parameter snapshot",
        ),
    ] {
        assert_eq!(server.call("kraft_check", &arguments)["content"][0]["text"], message);
    }
    server.end();
    let mut server = Server::with(Host::new(), &[]);
    assert!(
        server.call("kraft_status", &json!({}))["content"][0]["text"]
            .to_string()
            .contains("no cluster is selected")
    );
    server.end();
}

#[test]
fn every_kind_of_mcp_result_fits_the_schema() {
    let held = HeldRehearsal::at("finalized", "--brokers 3");
    let config = std::fs::read_to_string(held.host.path("work/kraft-check.toml")).expect("a config file");
    let host = Host::with(&format!(
        "default-cluster = 'a'\n[clusters.a]\n{config}\n[clusters.b]\n{config}"
    ));
    let mut server = Server::with(host, &[]);
    let schema = &server.ask("tools/list", &json!({}))["result"]["tools"][1]["outputSchema"];
    let schema = jsonschema::validator_for(schema).expect("a schema");
    for arguments in [
        json!({ "check": "health", "cluster": "*" }),
        json!({ "check": "health", "node": "2" }),
        json!({ "check": "doctor" }),
        json!({ "check": "clients" }),
        json!({ "check": "plan" }),
    ] {
        let result = server.call("kraft_check", &arguments);
        assert!(schema.is_valid(&result["structuredContent"]), "{result:#}");
    }
    let stages = server.call("kraft_explain", &json!({ "id": "stages" }));
    assert_eq!(stages["structuredContent"]["stages"].as_array().map(Vec::len), Some(4));
    server.end();
}

#[test]
fn mcp_takes_a_node_in_every_spelling_and_begins_with_the_answer() {
    let held = HeldRehearsal::at("finalized", "--brokers 3");
    let mut server = serve(&held);
    for (name, node) in [("node", json!("2")), ("node", json!(2)), ("node", json!("broker/2"))] {
        let result = server.call("kraft_check", &json!({ "check": "health", name: node }));
        let text = result["content"][0]["text"].as_str().expect("a text");
        assert!(
            text.starts_with(r#"{"verdict":"complete","summary":"#)
                && result["structuredContent"]["only"] == "broker/2",
            "{text}"
        );
    }
    server.end();
}
