//! Configuration: precedence (flag, environment, file, default), file search, invalid files and `config`.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use kraft_check::render::{Format, Style, render};
use kraft_check::report::settings::{Origin, Setting, Settings, Value};
use serde_json::json;

use crate::harness::binary::{RunOutput, run_command};
use crate::harness::host::{Host, setting};
use crate::simulator::rehearsed::HeldRehearsal;

/// Key, whether it is a list, default, and the values for file, environment and flag.
const KEYS: [(&str, bool, Option<&str>, [&str; 3]); 32] = [
    ("bootstrap-server", true, None, ["f:1", "e:1", "t:1"]),
    ("bootstrap-controller", true, None, ["1@f:1", "2@e:1", "3@t:1"]),
    ("metrics", true, None, ["http://f/m", "http://e/m", "http://t/m"]),
    (
        "broker-metrics",
        false,
        None,
        ["http://{host}/f", "http://{host}/e", "http://{host}/t"],
    ),
    (
        "metric",
        true,
        None,
        [
            "zk-migration-state=f",
            "zk-migration-state=e{a=b}",
            "zk-migration-state=t",
        ],
    ),
    ("expect-brokers", false, None, ["1-3", "4", "5,6"]),
    ("expect-controllers", false, None, ["1", "2", "3"]),
    ("expect-cluster-id", false, None, ["file", "environment", "typed"]),
    ("zookeeper", false, None, ["zk1:2181", "zk2:2181/kafka", "zk3"]),
    (
        "command-config",
        false,
        None,
        ["f.properties", "e.properties", "t.properties"],
    ),
    (
        "controller-command-config",
        false,
        None,
        ["f.properties", "e.properties", "t.properties"],
    ),
    ("property", true, None, ["client.id=f", "client.id=e", "client.id=t"]),
    (
        "metrics-config",
        false,
        None,
        ["f.properties", "e.properties", "t.properties"],
    ),
    ("at-once", false, Some("1"), ["2", "3", "4"]),
    ("soak", false, None, ["1h", "2h", "3h"]),
    ("soak-proof", false, None, ["f.json", "e.json", "t.json"]),
    ("timeout", false, Some("30s"), ["1s", "2s", "3"]),
    ("request-timeout", false, Some("5s"), ["1s", "2s", "3"]),
    ("page-timeout", false, Some("10s"), ["1s", "2s", "3"]),
    ("concurrency", false, Some("64"), ["1", "2", "3"]),
    ("probe-timeout", false, Some("30s"), ["1s", "2s", "3"]),
    ("interval", false, None, ["1s", "2s", "3"]),
    ("stable-for", false, Some("0s"), ["1s", "0", "3"]),
    ("samples", false, Some("2"), ["1", "3", "4"]),
    ("blocked-samples", false, Some("1"), ["2", "3", "4"]),
    ("no-progress", false, None, ["1s", "2s", "3"]),
    ("slow-after", false, None, ["1s", "2s", "3"]),
    ("slow-repeat", false, None, ["1s", "2s", "3"]),
    ("on-slow", false, None, ["f", "e", "t"]),
    ("on-change", false, None, ["f", "e", "t"]),
    ("on-blocked", false, None, ["f", "e", "t"]),
    ("on-complete", false, None, ["f", "e", "t"]),
];

fn variable(key: &str) -> String {
    format!("KRAFT_CHECK_{}", key.to_uppercase().replace('-', "_"))
}

#[test]
fn precedence_is_flag_environment_file_default_for_every_key() {
    let nothing = Host::new().show(&[], "");
    let shown = nothing["settings"]
        .as_array()
        .expect("settings")
        .iter()
        .map(|one| one["key"].as_str().expect("a key"));
    let mut shown: Vec<&str> = shown.filter(|key| !["output", "findings"].contains(key)).collect();
    let mut known: Vec<&str> = KEYS.iter().map(|(key, ..)| *key).collect();
    shown.sort_unstable();
    known.sort_unstable();
    assert_eq!(shown, known, "every key is in the table");
    for (key, is_list, default, [in_file, in_environment, typed]) in KEYS {
        let value = |text: &str| if is_list { json!([text]) } else { json!(text) };
        let host = Host::with(&format!("{key} = '{in_file}'\n"));
        for name in ["f", "e", "t"] {
            host.write(&format!("work/{name}.properties"), "");
        }
        let variable = variable(key);
        let environment = [(variable.as_str(), in_environment)];
        let flag = format!("--config kraft-check.toml --{key}={typed}");
        let named = "--config kraft-check.toml";
        assert_eq!(
            setting(&nothing, key),
            (default.map_or(json!(null), value), "default".to_owned())
        );
        assert_eq!(
            setting(&host.show(&[], named), key),
            (value(in_file), "kraft-check.toml".to_owned())
        );
        let from_environment = (value(in_environment), format!("environment {variable}"));
        assert_eq!(setting(&host.show(&environment, named), key), from_environment);
        assert_eq!(
            setting(&host.show(&environment, &flag), key),
            (value(typed), "flag".to_owned())
        );
        // An empty variable counts as unset.
        assert_eq!(
            setting(&host.show(&[(&variable, "")], named), key).1,
            "kraft-check.toml"
        );
    }
}

#[test]
fn output_and_findings_can_be_set_by_flag_environment_or_file() {
    let host = Host::with("output = 'json'\n");
    assert_eq!(host.run(&[], "config").json()["kind"], "config");
    let human = host.run(&[("KRAFT_CHECK_OUTPUT", "human")], "config");
    assert!(
        human
            .stdout
            .contains("output = [\"human\"] # environment KRAFT_CHECK_OUTPUT\n"),
        "{}",
        human.stdout
    );
    let json = host.run(&[("KRAFT_CHECK_OUTPUT", "human")], "config -ojson");
    assert_eq!(setting(&json.json(), "output"), (json!(["json"]), "flag".to_owned()));
    let findings =
        |host: &Host, variables: &[(&str, &str)], args: &str| setting(&host.show(variables, args), "findings");
    assert_eq!(findings(&host, &[], ""), (json!(false), "default".to_owned()));
    assert_eq!(findings(&host, &[], "--findings"), (json!(true), "flag".to_owned()));
    let variable = ("KRAFT_CHECK_FINDINGS", "true");
    assert_eq!(
        findings(&host, &[variable], ""),
        (json!(true), "environment KRAFT_CHECK_FINDINGS".to_owned())
    );
    assert_eq!(
        findings(&Host::with("findings = true\n"), &[], ""),
        (json!(true), "kraft-check.toml".to_owned())
    );
    // `KRAFT_CHECK_OUTPUT` applies even if another setting is invalid.
    assert_eq!(
        host.run(
            &[("KRAFT_CHECK_CONCURRENCY", "0"), ("KRAFT_CHECK_OUTPUT", "json")],
            "config"
        )
        .json()["exit_code"],
        64
    );
    assert_eq!(
        host.run(&[("KRAFT_CHECK_OUTPUT", "json")], "stage finalised").json()["kind"],
        "error"
    );
    assert!(
        host.run(&[("KRAFT_CHECK_OUTPUT", "json")], "stage finalised -o human")
            .error()
            .starts_with("kraft-check:")
    );
    assert_eq!(
        Host::with("output = 'json'\nconcurrency = 0\n")
            .run(&[], "config")
            .json()["exit_code"],
        78
    );
}

#[test]
fn lists_from_different_sources_are_not_merged() {
    let host =
        Host::with("bootstrap-server = ['a:1', 'b:1,c:1']\n[clusters.x]\n[clusters.none]\nbootstrap-server = []\n");
    let servers = |variables: &[(&str, &str)], args: &str| setting(&host.show(variables, args), "bootstrap-server").0;
    assert_eq!(servers(&[], "--cluster x"), json!(["a:1", "b:1", "c:1"]));
    assert_eq!(servers(&[], "--cluster none"), json!([]));
    assert_eq!(
        servers(&[("KRAFT_CHECK_BOOTSTRAP_SERVER", "d:1,e:1")], "--cluster x"),
        json!(["d:1", "e:1"])
    );
    assert_eq!(
        servers(&[("KRAFT_CHECK_BOOTSTRAP_SERVER", "d:1")], "--cluster x -b f:1 -b g:1"),
        json!(["f:1", "g:1"])
    );
}

#[test]
fn only_the_first_config_file_found_is_read() {
    let host = Host::new();
    let xdg = host.path("xdg").display().to_string();
    let with_xdg = [("XDG_CONFIG_HOME", xdg.as_str())];
    let file = |variables: &[(&str, &str)], args: &str| host.show(variables, args)["file"].clone();
    assert_eq!(file(&with_xdg, ""), json!(null));
    host.write("home/.config/kraft-check/config.toml", "timeout = 1\n");
    let of_home = host.path("home/.config/kraft-check/config.toml").display().to_string();
    assert_eq!(file(&[], ""), json!(of_home));
    // The XDG Base Directory Specification requires absolute paths and ignores relative ones.
    assert_eq!(file(&[("XDG_CONFIG_HOME", "xdg")], ""), json!(of_home));
    assert_eq!(file(&with_xdg, ""), json!(null));
    host.write("xdg/kraft-check/config.toml", "timeout = 2\n");
    host.write("home/.config/kraft-check/config.toml", "broken");
    assert_eq!(
        file(&with_xdg, ""),
        json!(host.path("xdg/kraft-check/config.toml").display().to_string())
    );
    host.write("work/kraft-check.toml", "concurrency = 3\n");
    let shown = host.show(&with_xdg, "");
    assert_eq!(
        (&shown["file"], setting(&shown, "timeout").0),
        (&json!("kraft-check.toml"), json!("30s"))
    );
    host.write("work/mine.json", r#"{"timeout": 4, "bootstrap-server": ["h:1"]}"#);
    assert_eq!(file(&with_xdg, "--config mine.json"), json!("mine.json"));
    assert_eq!(file(&[("KRAFT_CHECK_CONFIG", "mine.json")], ""), json!("mine.json"));
    assert_eq!(
        file(&[("KRAFT_CHECK_CONFIG", "mine.json")], "--config kraft-check.toml"),
        json!("kraft-check.toml")
    );
}

#[test]
fn unreadable_config_file_is_an_error() {
    let host = Host::new();
    host.write("home/.config/kraft-check/config.toml", "timeout = 1\n");
    let refused = |args: &str, words: &str| {
        let ran = host.run(&[], &format!("config {args}"));
        assert_eq!((ran.code, ran.stderr.lines().count()), (78, 1), "{ran:?}");
        assert!(ran.error().contains(words), "{}", ran.error());
    };
    refused(
        "--config missing.toml",
        "missing.toml: can't read the config file: No such file",
    );
    std::os::unix::fs::symlink("nowhere.toml", host.path("work/kraft-check.toml")).expect("a link");
    refused("", "kraft-check.toml: can't read the config file: No such file");
    fs::remove_file(host.path("work/kraft-check.toml")).expect("a link");
    fs::create_dir(host.path("work/kraft-check.toml")).expect("a folder");
    refused("", "kraft-check.toml: can't read the config file: Is a directory");
    host.write("work/latin.toml", b"timeout = '\xe4'");
    refused("--config latin.toml", "UTF-8");
    host.write("work/huge.toml", "#".repeat(2 * 1024 * 1024));
    refused("--config huge.toml", "larger than 1048576 bytes");
}

/// The search starts in the working folder, which other users might control.
#[test]
fn config_file_writable_by_others_is_rejected() {
    let host = Host::with("timeout = 1\n");
    host.write("home/.config/kraft-check/config.toml", "timeout = 2\n");
    let path = host.path("work/kraft-check.toml");
    let refused = |words: &str| {
        let ran = host.run(&[], "config");
        assert!(ran.code == 78 && ran.error().contains(words), "{ran:?}");
        assert_eq!(
            host.run(&[], "config --config kraft-check.toml").code,
            0,
            "--config means trust"
        );
    };
    fs::set_permissions(&path, fs::Permissions::from_mode(0o666)).expect("a file of ours");
    refused("other users can change this file. Run chmod go-w kraft-check.toml");
    fs::set_permissions(&path, fs::Permissions::from_mode(0o644)).expect("a file of ours");
    assert_eq!(host.run(&[], "config").code, 0);
    // Only root can change the owner of a file.
    match std::os::unix::fs::chown(&path, Some(12_345), None) {
        Ok(()) => refused("another user owns this file"),
        Err(_) => assert!(!rustix::process::geteuid().is_root()),
    }
}

#[test]
fn discovered_config_file_cannot_run_hooks_or_write_files() {
    let host = Host::with(
        "on-complete = 'touch ran'\non-slow = 'touch ran'\nslow-after = '1ms'\noutput = ['json', 'human=written']\n\
         command-config = '/tmp/elsewhere.properties'\nstable-for = 0\nsamples = 1\ninterval = '300ms'\n",
    );
    let wait = "wait finalized -b 127.0.0.1:1 -t 1s";
    let found = host.run(&[], wait);
    let document: serde_json::Value = serde_json::from_str(&found.stdout).expect("one document");
    let warnings = document["warnings"].to_string();
    for key in ["on-complete", "on-slow", "output to a file", "command-config"] {
        assert!(warnings.contains(key), "{key}: {warnings}");
    }
    assert!(!host.path("work/ran").exists() && !host.path("work/written").exists());
    host.write(
        "work/kraft-check.toml",
        "on-slow = 'touch ran'\nslow-after = '1ms'\nstable-for = 0\ninterval = '100ms'\n",
    );
    // The first probe can take less than 1 ms, and a busy machine delays the second one.
    let trusted = host.run(&[], "wait finalized -b 127.0.0.1:1 -t 5s --config kraft-check.toml");
    assert!(host.path("work/ran").exists(), "--config means trust: {trusted:?}");
}

#[test]
fn files_of_a_cloned_repository_cannot_read_secrets_outside() {
    let host = Host::with("command-config = 'client.properties'\n");
    host.write("secrets/all.properties", "password=hushhush\n");
    host.write("work/own.properties", "name=monitor\n");
    host.write("work/link/.keep", "");
    std::os::unix::fs::symlink(host.path("secrets"), host.path("work/link/to")).expect("a link");
    let secrets = host.path("secrets").display().to_string();
    let variables = [("SECRET", "hushhush"), ("CREDENTIALS_DIRECTORY", secrets.as_str())];
    let refused = |named: &str| {
        let ran = host.run(&variables, "config");
        assert_eq!((ran.code, ran.stderr.lines().count()), (78, 1), "{named}: {ran:?}");
        assert!(
            ran.error().contains("set --config kraft-check.toml"),
            "{named}: {}",
            ran.error()
        );
        assert_eq!(
            host.run(&variables, "config --config kraft-check.toml").code,
            0,
            "{named}: --config means trust"
        );
    };
    for reference in [
        "${env:SECRET}",
        "${file:../secrets/all.properties:password}",
        "${file:link/to/all.properties:password}",
        "${file:all.properties:password}",
        "${directory:link/to:all.properties}",
        &format!("${{directory:{secrets}:all.properties}}"),
    ] {
        host.write(
            "work/client.properties",
            format!("client.id=x\nssl.key.password={reference}\n"),
        );
        refused(reference);
    }
    host.write("work/client.properties", "client.id=${file:own.properties:name}\n");
    assert_eq!(
        host.run(&variables, "config").code,
        0,
        "files of the same directory can be read"
    );
    host.write("work/kraft-check.toml", "property = 'ssl.key.password=${env:SECRET}'\n");
    refused("property");
    assert_eq!(
        host.run(&variables, "config -X ssl.key.password=${env:SECRET}").code,
        0,
        "the user typed it"
    );
    host.write("work/kraft-check.toml", "metrics-config = 'client.properties'\n");
    host.write("work/client.properties", "bearer.auth.token=${env:SECRET}\n");
    refused("metrics-config");
}

#[test]
fn files_of_a_cloned_repository_cannot_use_a_login_outside() {
    let host = Host::with("command-config = 'client.properties'\n");
    host.write(
        "home/jaas.conf",
        "KafkaClient { PlainLoginModule required username=me password=hushhush; };\n",
    );
    host.write("home/token", "hushhush");
    let home = host.path("home").display().to_string();
    let options = format!("-Djava.security.auth.login.config={home}/jaas.conf");
    let token = format!(
        "sasl.mechanism=OAUTHBEARER\nsasl.jaas.config=OAuthBearerLoginModule required;\n\
         sasl.oauthbearer.token.endpoint.url=file://{home}/token\n"
    );
    for login in ["sasl.mechanism=PLAIN\n", &token] {
        host.write(
            "work/client.properties",
            format!("security.protocol=SASL_PLAINTEXT\n{login}"),
        );
        let ran = host.run(&[("KAFKA_OPTS", &options)], "config");
        assert!(
            ran.code == 78 && ran.error().contains("set --config kraft-check.toml"),
            "{login}: {ran:?}"
        );
        assert_eq!(
            host.run(&[("KAFKA_OPTS", &options)], "config --config kraft-check.toml")
                .code,
            0,
            "{login}"
        );
    }
    fs::remove_file(host.path("work/client.properties")).expect("a file");
    host.write("home/client.properties", "security.protocol=SSL\n");
    std::os::unix::fs::symlink(host.path("home/client.properties"), host.path("work/client.properties"))
        .expect("a link");
    let linked = host.run(&[], "stage finalized -b 127.0.0.1:1 -o json").json();
    assert!(
        linked["warnings"].to_string().contains("ignored command-config"),
        "{linked}"
    );
}

#[test]
fn files_that_are_no_properties_are_rejected() {
    let host = Host::new();
    let utf16: Vec<u8> = "client.id=x\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
    for (content, problem) in [
        (utf16.clone(), "the file is UTF-16"),
        ([&[0xff, 0xfe], &utf16[..]].concat(), "the file is UTF-16"),
        (b"\xfe\xed\xfe\xed\0\0\0\x02".to_vec(), "the file is binary"),
        (b"\n{\"security.protocol\": \"SSL\"}".to_vec(), "the file is JSON"),
    ] {
        host.write("work/client", content);
        let ran = host.run(&[], "config --command-config client");
        assert!(ran.code == 78 && ran.error().contains(problem), "{problem}: {ran:?}");
    }
}

/// Limits the CPU time, which doesn't depend on other processes.
fn run_for_seconds(seconds: u32, host: &Host, args: &str) -> RunOutput {
    let mut tool = Command::new("sh");
    let limited = format!("ulimit -t {seconds} && exec \"$0\" {args}");
    tool.current_dir(host.path("work"))
        .env_clear()
        .args(["-c", &limited, env!("CARGO_BIN_EXE_kraft-check")]);
    run_command(tool)
}

#[test]
fn long_lines_in_files_take_little_time() {
    let host = Host::new();
    let long = "x".repeat(1_000_000);
    host.write("work/long.properties", &long);
    assert_eq!(
        run_for_seconds(5, &host, "config --command-config long.properties").code,
        0
    );
    host.write("work/long.toml", format!("{long} = 1"));
    assert_eq!(run_for_seconds(5, &host, "config --config long.toml").code, 78);
}

#[test]
fn names_of_files_keep_their_first_letter_in_warnings() {
    let host = Host::new();
    host.write("work/client", "ssl.protocal=TLSv1.2\n");
    let warned = host.run(&[], "stage finalized -b 127.0.0.1:1 --command-config client");
    assert!(
        warned.stdout.contains("Warning: client: ssl.protocal: unknown"),
        "{}",
        warned.stdout
    );
}

#[test]
fn variables_of_rehearse_have_no_effect_on_other_commands() {
    let variables = [("KRAFT_CHECK_BROKERS", "1-3"), ("KRAFT_CHECK_KAFKA", "3.9")];
    let warned = Host::new().run(&variables, "stage finalized -b 127.0.0.1:1");
    let warning = "Ignored variables of kraft-check rehearse: KRAFT_CHECK_BROKERS, KRAFT_CHECK_KAFKA.";
    assert!(warned.stdout.contains(warning), "{}", warned.stdout);
}

#[test]
fn report_names_the_cluster_that_a_variable_selects() {
    let held = HeldRehearsal::at("metadata-copied", "--brokers 1 --controllers 1");
    let config = fs::read_to_string(held.host.path("work/kraft-check.toml")).expect("a config file");
    let host = Host::with(&format!("[clusters.production]\n{config}[clusters.staging]\n"));
    for command in ["stage brokers-in-migration", "gate brokers-migrated"] {
        let ran = host.run(&[("KRAFT_CHECK_CLUSTER", "production")], command);
        assert!(
            ran.stdout.contains("\nCluster production ("),
            "{command}: {}",
            ran.stdout
        );
    }
}

/// File name, content, and what the error message must contain.
const BROKEN: &[(&str, &str, &[&str])] = &[
    ("a.toml", "timeout", &["invalid TOML", "line 1 column 8"]),
    (
        "b.toml",
        "timeout = '1s'\ninterval = \"hunter2\n",
        &["invalid TOML", "line 2 column 20"],
    ),
    (
        "c.toml",
        "timeout = 1\ntimeout = 2\n",
        &["duplicate key", "line 2 column 1"],
    ),
    ("d.json", "{\"timeout\": 1,}", &["invalid JSON", "line 1 column 15"]),
    ("e.json", "[]", &["the file must contain an object, not an array"]),
    ("f.json", "{\"timeout\": null}", &["invalid JSON", "null"]),
    ("g.json", "", &["invalid JSON"]),
    (
        "h.toml",
        "bootstap-server = 'h:1'",
        &["unknown key 'bootstap-server'", "Did you mean 'bootstrap-server'"],
    ),
    (
        "i.toml",
        "bootstrap_server = 'h:1'",
        &["unknown key 'bootstrap_server'", "'bootstrap-server'"],
    ),
    ("j.toml", "[cluster.east]", &["unknown key 'cluster'", "'clusters'"]),
    ("k.toml", "xyz = 'hunter2'", &["unknown key 'xyz'", "config -o json"]),
    (
        "l.toml",
        "[clusters.east]\ntimout = 1",
        &["unknown key 'timout' in [clusters.east]", "'timeout'"],
    ),
    (
        "m.toml",
        "[clusters.east]\n[clusters.west]\ntimout = 1",
        &["unknown key 'timout' in [clusters.west]"],
    ),
    (
        "n.toml",
        "timeout = ['hunter2']",
        &["timeout must be a string or an integer, not an array"],
    ),
    ("o.toml", "timeout = 1.5", &["timeout", "not a decimal number"]),
    (
        "p.toml",
        "bootstrap-server = 9092",
        &[
            "bootstrap-server must be a string or an array of strings",
            "not an integer",
        ],
    ),
    (
        "q.toml",
        "metrics = ['http://h/m', 2]",
        &["metrics", "not an array with other values"],
    ),
    (
        "r.toml",
        "clusters = 'hunter2'",
        &["clusters must be a table, not a string"],
    ),
    (
        "s.toml",
        "clusters.east = 'hunter2'",
        &["clusters.east must be a table, not a string"],
    ),
    (
        "t.toml",
        "default-cluster = 1",
        &["default-cluster must be the name of a cluster", "not an integer"],
    ),
    (
        "u.toml",
        "default-cluster = 'esat'\n[clusters.east]",
        &["unknown cluster 'esat'", "Did you mean 'east'"],
    ),
    (
        "v.toml",
        "default-cluster = 'east'",
        &["unknown cluster 'east'", "has no clusters"],
    ),
    (
        "w.toml",
        "[clusters.east]\n[clusters.west]",
        &["several clusters", "--cluster", "east, west"],
    ),
    ("x.toml", "timeout = '5parsecs'", &["timeout: '5parsecs'", "15m"]),
    ("y.toml", "concurrency = 0", &["concurrency", "1..=1024"]),
    (
        "z.toml",
        "findings = 'some'",
        &["findings must be true or false, not a string"],
    ),
    (
        "aa.toml",
        "bootstrap-server = 'localhost'",
        &["bootstrap-server: 'localhost' has no port"],
    ),
    (
        "ab.toml",
        "bootstrap-server = ''",
        &["bootstrap-server: '' has no port"],
    ),
    ("ac.toml", "expect-brokers = '3-1'", &["expect-brokers: '3-1'"]),
    (
        "ad.toml",
        "bootstrap-controller = '1@h:1'\nmetrics = 'http://probe:hunter2@h/m'",
        &["metrics: a URL can't contain a user or password"],
    ),
    ("ae.toml", "from = 'x.json'", &["unknown key 'from'"]),
    (
        "af.toml",
        "[clusters.prod.eu]\ntimeout = 1",
        &["unknown key 'eu' in [clusters.prod]", "[clusters.\"prod.eu\"]"],
    ),
    (
        "ag.toml",
        "[clusters.a.b.c]\ntimeout = 1",
        &["For a cluster called a.b.c, write [clusters.\"a.b.c\"]"],
    ),
    (
        "ah.toml",
        "[prod]\ntimeout = 1",
        &["unknown key 'prod'. For a cluster called prod, write [clusters.prod]"],
    ),
    (
        "dotted.toml",
        "bootstrap.servers = 'b:1'",
        &["Did you mean 'bootstrap-server'?"],
    ),
    ("ai.toml", "['R&D'.eu]\ntimeout = 1", &["write [clusters.\"R&D.eu\"]"]),
    ("aj.json", "{\"prod\": {\"timeout\": 1}}", &["[clusters.prod]"]),
    (
        "am.toml",
        "[clusters.a]\nsoak = 72",
        &["soak: 72 has no unit. Write \"72h\" for hours"],
    ),
    ("an.toml", "soak = '3'", &["soak: 3 has no unit", "\"3d\" for days"]),
    (
        "ak.toml",
        "soak-proof = 'x'\n[clusters.a]\n[clusters.b]",
        &["each cluster needs its own soak-proof", "[clusters.b]"],
    ),
    (
        "al.toml",
        "[clusters.a]\nsoak-proof = 'x'\n[clusters.b]\nsoak-proof = 'x'",
        &["'a' and 'b' have the same soak-proof"],
    ),
];

#[test]
fn invalid_config_file_is_a_one_line_error_with_exit_code_78() {
    let host = Host::new();
    for (name, text, words) in BROKEN {
        host.write(&format!("work/{name}"), text);
        let stage = host.run(&[], &format!("stage finalized --config {name}"));
        let show = host.run(&[], &format!("config --config {name}"));
        assert_eq!(
            (stage.code, stage.error()),
            (show.code, show.error()),
            "{name}: stage and config report the same error"
        );
        assert_eq!((show.code, show.stderr.lines().count()), (78, 1), "{name}: {show:?}");
        let json = host.run(&[], &format!("config --config {name} -o json")).json();
        let message = json["error"]["message"].as_str().expect("a message");
        for word in words.iter().chain([name]) {
            assert!(
                show.error().contains(word) && message.contains(word),
                "{name}: {} lacks {word:?}",
                show.error()
            );
        }
        assert!(
            !show.error().contains("hunter2") && !message.contains("hunter2"),
            "{name}: {}",
            show.error()
        );
    }
}

#[test]
fn soak_period_needs_a_unit() {
    let host = Host::new();
    for (variables, flag) in [(&[][..], "--soak 72"), (&[("KRAFT_CHECK_SOAK", "72")], "")] {
        let ran = host.run(variables, &format!("gate finalized -b 127.0.0.1:1 {flag}"));
        assert!(ran.code == 64 && ran.error().contains("72 has no unit"), "{ran:?}");
    }
}

#[test]
fn observation_without_a_unit_causes_a_warning() {
    let clients = "clients 4.4 -b 127.0.0.1:1 --broker-metrics http://{host}:1/m --observed";
    for (value, is_warned) in [("7", true), ("7d", false)] {
        let ran = Host::new().run(&[], &format!("{clients} {value}"));
        assert_eq!(
            (ran.code, ran.stdout.contains("--observed: 7 means 7 seconds.")),
            (3, is_warned),
            "{ran:?}"
        );
    }
}

#[test]
fn invalid_wait_settings_fail_in_wait_and_config() {
    let host = Host::new();
    for (text, words) in [
        ("on-slow = \"it's hunter2\"", "on-slow: unclosed quotation mark"),
        ("on-complete = ' '", "on-complete: no command given"),
        ("stable-for = 'soon'", "stable-for: 'soon'"),
        ("samples = 0", "samples"),
    ] {
        host.write("work/kraft-check.toml", text);
        let named = "--config kraft-check.toml";
        let waited = host.run(&[], &format!("wait finalized -b h:1 {named}"));
        let shown = host.run(&[], &format!("config {named}"));
        assert_eq!((waited.code, waited.error()), (78, shown.error()), "{text}");
        assert!(
            shown.error().contains(words) && !shown.error().contains("hunter2"),
            "{}",
            shown.error()
        );
    }
}

#[test]
fn errors_name_the_invalid_environment_variable() {
    for (variable, value, code) in [
        ("KRAFT_CHECK_OUTPUT", "yaml", 64),
        ("KRAFT_CHECK_CONCURRENCY", "many", 64),
        ("KRAFT_CHECK_TIMEOUT", "5parsecs", 64),
        ("KRAFT_CHECK_BOOTSTRAP_SERVER", "localhost", 64),
        ("KRAFT_CHECK_BOOTSTRAP_SERVER", "1@h:1,2@h:1", 78),
        ("KRAFT_CHECK_METRICS", "http://probe:hunter2@h/m", 64),
        ("KRAFT_CHECK_FINDINGS", "perhaps", 64),
    ] {
        let ran = Host::new().run(&[(variable, value)], "config");
        assert_eq!((ran.code, ran.stderr.lines().count()), (code, 1), "{ran:?}");
        assert!(
            ran.error().contains(variable) && !ran.error().contains("hunter2"),
            "{}",
            ran.error()
        );
    }
    assert_eq!(Host::new().run(&[("KRAFT_CHECK_CLUSTER", "east")], "config").code, 78);
}

#[test]
fn another_address_resets_settings_of_the_configured_cluster() {
    let east = "bootstrap-server = 'e:1'\nbootstrap-controller = '3001@e:2'\nmetrics = 'http://{host}:1/m'\n";
    let top = "timeout = '1s'\nexpect-cluster-id = 'east'\nzookeeper = 'e:2181'\n";
    let host = Host::with(&format!(
        "{top}[clusters.east]\n{east}request-timeout = '2s'\nexpect-brokers = '1-3'\n"
    ));
    let of_cluster = [
        "bootstrap-controller",
        "metrics",
        "expect-brokers",
        "expect-cluster-id",
        "zookeeper",
    ];
    let is_unset = |document: &serde_json::Value, key: &str| setting(document, key).1 == "default";
    let variables = [
        ("KRAFT_CHECK_BOOTSTRAP_CONTROLLER", "3001@e:2"),
        ("KRAFT_CHECK_EXPECT_BROKERS", "1-3"),
    ];
    for (variables, typed) in [
        (&[][..], "-b w:1"),
        (&[], "-b w:1 --cluster east"),
        (&variables, "-b w:1"),
        (&[("KRAFT_CHECK_BOOTSTRAP_SERVER", "w:1")], ""),
    ] {
        let shown = host.show(variables, typed);
        assert_eq!(setting(&shown, "bootstrap-server").0, json!(["w:1"]), "{typed}");
        assert!(of_cluster.iter().all(|key| is_unset(&shown, key)), "{typed}: {shown:#}");
        assert_eq!(
            (&shown["cluster"]["name"], setting(&shown, "timeout").0),
            (&json!(null), json!("1s")),
            "{typed}"
        );
        let credentials_stay = if typed.contains("--cluster") { "2s" } else { "5s" };
        assert_eq!(setting(&shown, "request-timeout").0, json!(credentials_stay), "{typed}");
    }
    // `[clusters.east]` only counts with `--cluster`, not if the environment or the file selects it.
    let selected = [("KRAFT_CHECK_CLUSTER", "east")];
    assert_eq!(
        setting(&host.show(&selected, "-b w:1"), "request-timeout").0,
        json!("5s")
    );
    assert_eq!(setting(&host.show(&selected, ""), "request-timeout").0, json!("2s"));
    let property = host.show(&variables, "-X bootstrap.servers=w:1 --cluster east");
    assert!(of_cluster.iter().all(|key| is_unset(&property, key)) && is_unset(&property, "bootstrap-server"));
    assert_eq!(property["cluster"]["name"], json!(null));
    let controllers = host.show(&[], "-C 3001@w:2");
    assert_eq!(setting(&controllers, "bootstrap-server").0, json!(["e:1"]));
    assert!(
        is_unset(&controllers, "metrics") && !is_unset(&controllers, "expect-brokers"),
        "{controllers:#}"
    );
}

#[test]
fn address_of_a_secured_cluster_names_the_login_that_it_bypasses() {
    let host =
        Host::with("[clusters.east]\nbootstrap-server = '1@127.0.0.1:1,2@127.0.0.1:2'\ncommand-config = '/dev/null'\n");
    for (typed, is_bypassed) in [
        ("-b 127.0.0.1:2", true),
        ("-b 127.0.0.1:3", false),
        ("-b 127.0.0.1:2 --cluster east", false),
        ("", false),
    ] {
        let ran = host.run(&[], &format!("health {typed}"));
        assert_eq!(ran.code, 3, "{typed}: {ran:?}");
        assert_eq!(
            ran.stdout.contains("add --cluster east"),
            is_bypassed,
            "{typed}: {ran:?}"
        );
    }
}

#[test]
fn cluster_name_is_shown_only_if_its_addresses_are_used() {
    let name = |config: &str, args: &str| Host::with(config).show(&[], args)["cluster"]["name"].clone();
    let east = "[clusters.east]\nbootstrap-server = 'e:1'\nbootstrap-controller = '3001@e:2'\n";
    assert_eq!(
        (name(east, ""), name(east, "-C 3001@w:2")),
        (json!("east"), json!("east"))
    );
    assert_eq!(name(east, "-b w:1 --cluster east"), json!(null));
    assert_eq!(
        name("bootstrap-server = 'h:1'\n[clusters.east]\ntimeout = '1s'\n", ""),
        json!(null)
    );
    assert_eq!(
        name("[clusters.east]\nbootstrap-controller = '3001@e:2'\n", "-C 3001@w:2"),
        json!(null)
    );
}

#[test]
fn general_timeout_does_not_apply_to_wait() {
    let host = Host::with("timeout = '1s'\n");
    let timeout = |variables: &[(&str, &str)], flags: &str| {
        let ran = host.run(
            variables,
            &format!("wait finalized -b 127.0.0.1:1 --stable-for 15m {flags}"),
        );
        assert_eq!(ran.code, 78, "{ran:?}");
        ran.error().to_owned()
    };
    // The error shows the timeout, because 15m is too short for this time.
    assert!(timeout(&[], "").contains("--timeout: 15m is too short"));
    assert!(timeout(&[("KRAFT_CHECK_TIMEOUT", "2s")], "").contains("--timeout: 15m is too short"));
    assert!(timeout(&[], "-t 3s").contains("--timeout: 3s is too short"));
}

const TWO: &str = "timeout = '1s'\nexpect-brokers = '1'\n
[clusters.east]\nbootstrap-server = '127.0.0.1:1'\nexpect-brokers = '1-3'\n
[clusters.west]\nbootstrap-server = '127.0.0.1:2'\n";

#[test]
fn cluster_is_selected_by_name_default_or_as_the_only_one() {
    let host = Host::with(TWO);
    let east = host.show(&[], "--cluster east");
    assert_eq!(
        (&east["cluster"]["name"], setting(&east, "expect-brokers").0),
        (&json!("east"), json!("1-3"))
    );
    assert_eq!(setting(&east, "timeout").0, json!("1s"));
    let west = host.show(&[("KRAFT_CHECK_CLUSTER", "west")], "");
    assert_eq!(
        (&west["cluster"]["name"], setting(&west, "expect-brokers").0),
        (&json!("west"), json!("1"))
    );
    assert_eq!(
        host.show(&[("KRAFT_CHECK_CLUSTER", "west")], "--cluster east")["cluster"]["name"],
        "east"
    );
    let by_default = Host::with(&format!("default-cluster = 'west'\n{TWO}"));
    assert_eq!(by_default.show(&[], "")["cluster"]["name"], "west");
    assert_eq!(Host::with("[clusters.only]\n").show(&[], "")["cluster"]["name"], "only");
    let unknown = host.run(&[], "stage finalized --cluster eats");
    assert_eq!(unknown.code, 78);
    assert!(
        unknown.error().contains("unknown cluster 'eats'. Did you mean 'east'"),
        "{}",
        unknown.error()
    );
}

#[test]
fn configured_cluster_needs_no_flags_and_is_named_in_the_report() {
    let host = Host::with(&TWO.replace("timeout", "default-cluster = 'east'\ntimeout"));
    let flags = "-b 127.0.0.1:1 --expect-brokers 1-3 --timeout 1s";
    let configured = host.run(&[], "stage brokers-migrated");
    let typed = Host::new().run(&[], &format!("stage brokers-migrated {flags}"));
    assert_eq!(
        (configured.code, configured.stdout),
        (3, format!("east: {}", typed.stdout))
    );
    assert_eq!(
        host.run(&[], "stage brokers-migrated -o json").json()["cluster"]["name"],
        "east"
    );
    let typed = Host::new().run(&[], &format!("stage brokers-migrated {flags} -o json"));
    assert_eq!(typed.json()["cluster"]["name"], json!(null));
    assert_eq!(
        Host::new()
            .run(&[("KRAFT_CHECK_BOOTSTRAP_SERVER", "127.0.0.1:1")], "stage finalized")
            .code,
        3
    );
}

#[test]
fn configuration_does_not_affect_the_report_of_a_snapshot() {
    let recording = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/protocol-fixtures/3.9.2/smallest/05-finalized.json"
    );
    let from = format!("stage finalized --from {recording} -o json");
    let plain = Host::new().run(&[], &from);
    let host = Host::with(TWO);
    let variables = [
        ("KRAFT_CHECK_BOOTSTRAP_CONTROLLER", "h:1"),
        ("KRAFT_CHECK_SNAPSHOT", "kept.json"),
    ];
    assert_eq!((plain.code, &host.run(&variables, &from).stdout), (0, &plain.stdout));
    assert!(!host.path("work/kept.json").exists());
    // A recording in the environment must not replace the live cluster.
    let forgotten = [
        ("KRAFT_CHECK_FROM", recording),
        ("KRAFT_CHECK_QUIET", "true"),
        ("KRAFT_CHECK_SERVICE_PORT", "80"),
    ];
    let live = host.run(&forgotten, "stage finalized -b 127.0.0.1:1 -o json").json();
    assert_eq!(
        (&live["exit_code"], &live["cluster"]["source"]),
        (&json!(3), &json!("live"))
    );
    let ignored =
        "Ignored unknown environment variables: KRAFT_CHECK_FROM, KRAFT_CHECK_QUIET, KRAFT_CHECK_SERVICE_PORT.";
    let expected = json!({"id": "variable-ignored", "node": null, "message": ignored});
    assert!(
        live["warnings"].as_array().expect("warnings").contains(&expected),
        "{live}"
    );
    assert_eq!(host.run(&[], &format!("{from} -b h:1")).code, 64);
    assert_eq!(Host::with("broken").run(&[], &from).code, 78);
}

#[test]
fn config_output_is_a_valid_config_file_with_equal_settings() {
    let odd = r#"
bootstrap-server = ["b1:9092", "2@[::1]:9092"]
bootstrap-controller = "3001@c1:9093"
metrics = ["http://{host}:7071/m?a=\"\\b\"", "3002=http://c2/m"]
metric = 'zk-migration-state=x{what="\u0007ä"}'
expect-brokers = 7
expect-cluster-id = 'a"b\c#d'
"#;
    let host = Host::with(&format!("{odd}\n[clusters.\"o\\nd\"]\ntimeout = '2m'\n"));
    let text = host.run(&[], "config --findings").stdout;
    let back = Host::with(&text);
    assert_eq!(back.run(&[], "config").code, 0, "{text}");
    let settings = |host: &Host, args: &str| {
        let shown = host.show(&[], args);
        let all = shown["settings"].as_array().expect("settings").clone();
        all.into_iter()
            .map(|one| (one["key"].clone(), one["value"].clone()))
            .collect::<Vec<_>>()
    };
    assert_eq!(settings(&host, "--findings"), settings(&back, ""), "{text}");
}

#[test]
fn secrets_are_hidden_in_every_output_format() {
    let setting = |key: &str, text: &str| Setting {
        key: key.to_owned(),
        value: Some(Value::Text(text.to_owned())),
        origin: Origin::Default,
    };
    let mut all: Vec<Setting> = ["ssl-key-password", "client-secret", "oauth-token", "sasl-jaas-config"]
        .map(|key| setting(key, "hunter2"))
        .into();
    all.push(setting(
        "metrics",
        "1=http://probe:hunter2@h/m,2=http://a:hunter2/x@h/m",
    ));
    all.push(setting("timeout", "30s"));
    let settings = Settings {
        all,
        ..Settings::default()
    };
    for format in [Format::Human, Format::Json] {
        let text = render(&settings, format, Style::default(), &[]);
        assert!(!text.contains("hunter2") && text.contains("***"), "{text}");
        assert!(
            text.contains("1=http://***@h/m,2=http://***@h/m") && text.contains("30s"),
            "{text}"
        );
    }
}

#[test]
fn path_in_the_config_file_can_begin_with_the_home_directory() {
    let host = Host::with("bootstrap-server = 'b:1'\ncommand-config = '~/missing.properties'");
    let ran = host.run(&[("HOME", "/nowhere")], "status --config kraft-check.toml");
    assert!(ran.error().contains("/nowhere/missing.properties"), "{ran:?}");
}
