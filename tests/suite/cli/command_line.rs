//! Invalid input gives one clear line, the right exit code and one JSON document, without network access.

use kraft_check::questions::GATES;
use kraft_check::report::exit;

use crate::harness::binary::{run, run_args, run_command};
use crate::harness::host::{Host, setting};

/// Arguments, exit code, and what the error message must contain.
const BAD: &[(&str, i32, &[&str])] = &[
    ("-b b1:9092", 64, &["the command is missing, such as status"]),
    ("status -b b1", 64, &["'b1' has no port"]),
    ("status --all", 78, &["no config file found"]),
    ("schema finalised", 64, &["unexpected argument 'finalised'"]),
    ("stagse", 64, &["unknown command 'stagse'. Did you mean 'stage'?"]),
    (
        "xyz",
        64,
        &["unknown command 'xyz'. kraft-check --help lists all commands"],
    ),
    (
        "explain finalised",
        64,
        &[
            "unknown topic 'finalised'. Did you mean 'finalized'?",
            "kraft-check explain -v",
        ],
    ),
    ("explain voter-without", 64, &["'voter-without'", "voter-without-flag"]),
    ("completions tcsh", 64, &["unknown value 'tcsh'. Did you mean 'zsh'?"]),
    ("explain two words", 64, &["unknown topic 'two words'."]),
    ("explain 5", 64, &["unknown topic '5'. kraft-check explain -v lists"]),
    ("stage", 64, &["the name of the stage is missing"]),
    (
        "stage finalised -b h:1",
        64,
        &["unknown value 'finalised'. Did you mean 'finalized'?"],
    ),
    (
        "stage xyz -b h:1",
        64,
        &["Use quorum-provisioned, brokers-in-migration, brokers-migrated, finalized or quorum-dynamic"],
    ),
    (
        "gate add-controller -b h:1",
        64,
        &["gate add-controller needs one controller, such as 3004 or 3004@HOST:PORT"],
    ),
    (
        "gate add-controller rack/a -b h:1",
        64,
        &["gate add-controller needs one controller"],
    ),
    (
        "gate -b h:1",
        64,
        &["the name of the gate is missing. kraft-check gate lists all gates"],
    ),
    (
        "gate restrat 2 --wait -b h:1",
        64,
        &["unknown value 'restrat'. Did you mean 'restart'?"],
    ),
    (
        "gate restart -b h:1",
        64,
        &["gate restart needs a node, such as gate restart 2"],
    ),
    (
        "gate restart two -b h:1",
        64,
        &["'two' is not a node, such as 7, broker/7"],
    ),
    ("gate restart 4.4 -b h:1", 64, &["only gate upgrade takes a release"]),
    ("gate restart 2@h:1 -b h:1", 64, &["Use the id alone"]),
    (
        "gate restart 2 --stable-for 5s -b h:1",
        64,
        &["--stable-for needs --wait"],
    ),
    (
        "gate restart 2 --accept no-offline-partition -b h:1",
        64,
        &["'no-offline-partition' can't be waived", "prints after --accept"],
    ),
    (
        "gate upgrade 4 -b h:1",
        64,
        &["gate upgrade needs one release, such as gate upgrade 4.4"],
    ),
    ("gate upgrade 5.0 -b h:1", 64, &["Use 3.9 or a release of Kafka 4"]),
    (
        "gate finalize-upgrade broker/2 -b h:1",
        64,
        &["gate finalize-upgrade is about the whole cluster"],
    ),
    (
        "gate remove-controller 3001 3002 -b h:1",
        64,
        &["gate remove-controller needs one controller"],
    ),
    (
        "stage finalized --expect-broker 1",
        64,
        &["unknown flag '--expect-broker'. Did you mean '--expect-brokers'?"],
    ),
    (
        "stage finalized --from x -b h:1",
        64,
        &["--from can't be combined with --bootstrap-server"],
    ),
    ("stage finalized -b h:1 -b", 64, &["--bootstrap-server: no value given"]),
    ("stage finalized -b h:1 1/2", 64, &["'1/2' is not a node"]),
    (
        "stage brokers-migrated -b h:1 controller/1",
        64,
        &["brokers-migrated has no checks for controllers"],
    ),
    ("wait", 64, &["what to wait for is missing"]),
    ("wait finalised", 64, &["finalised", "finalized"]),
    ("status --cluster stages --timeout soon", 64, &["--timeout: 'soon'"]),
    (
        "wait health -b h:1 1,2",
        64,
        &["name one node. Only gate restart takes several"],
    ),
    ("wait finalized", 64, &["no address given", "-b HOST:PORT", "--cluster"]),
    (
        "wait finalized --from x.json",
        64,
        &["--from: a snapshot never changes"],
    ),
    ("wait finalized -b h:1 --samples 0", 64, &["--samples", "0"]),
    ("wait finalized -b h:1 --interval 0", 64, &["--interval", "'0'"]),
    (
        "wait finalized -b h:1 --stable-for soon",
        64,
        &["--stable-for", "'soon'"],
    ),
    (
        "wait finalized -b h:1 -t 1m --stable-for 60s",
        78,
        &["--timeout: 1m is too short", "--stable-for"],
    ),
    (
        "wait finalized -b h:1 -t 9s --interval 5s --samples 3",
        78,
        &["--timeout: 9s", "--samples", "10s"],
    ),
    (
        "wait finalized -b h:1 --on-slow=",
        64,
        &["--on-slow", "no command given"],
    ),
    (
        "wait finalized -b h:1 --on-slow=\"\"",
        64,
        &["--on-slow", "no command given"],
    ),
    (
        "wait finalized -b h:1 --on-change=it's",
        64,
        &["--on-change", "quotation mark"],
    ),
    ("stage finalized -b h:1 -o jsonl", 64, &["-o jsonl needs --wait"]),
    ("schema -o jsonl=x", 64, &["-o jsonl needs --wait"]),
    (
        "stage finalized",
        64,
        &["no address given", "-b HOST:PORT", "--cluster"],
    ),
    (
        "stage finalized -b localhost",
        64,
        &["'localhost'", "no port", "HOST:PORT"],
    ),
    ("stage finalized -b localhost:0", 64, &["'localhost:0'", "port"]),
    ("stage finalized -b localhost:99999", 64, &["'localhost:99999'", "port"]),
    ("stage finalized -b ::1:9092", 64, &["brackets", "[::1]:9092"]),
    ("stage finalized -b x@localhost:9092", 64, &["'x'", "node id"]),
    ("stage finalized -b -1@localhost:9092", 64, &["-1"]),
    (
        "stage finalized -b me:hushhush@h:9092",
        64,
        &["--bootstrap-server: an address can't contain a user or password"],
    ),
    (
        "stage finalized -b me@hushhush@h:9092",
        64,
        &["can't contain a user or password"],
    ),
    (
        "stage finalized -b h:1 --zookeeper me:hushhush@h:2181",
        64,
        &["--zookeeper: '***' is not an address"],
    ),
    (
        "stage finalized -b h:1 --snapshot x -o json=x",
        64,
        &["two outputs have the same file, x"],
    ),
    ("stage finalized -b :9092", 64, &["no valid host name"]),
    ("stage finalized -b ,", 64, &["--bootstrap-server: '' has no port"]),
    (
        "stage finalized -b http://h:9092",
        64,
        &["a URL is not the address of a node"],
    ),
    (
        "stage finalized -b SASL_SSL://me:hushhush@h:9092",
        64,
        &["can't contain a user or password"],
    ),
    (
        "stage finalized -C 3001@h:9093:Wv1bQk2rQ3yT-4f5g6h7iA",
        64,
        &["ends with the directory id Wv1bQk2rQ3yT-4f5g6h7iA. Use 3001@h:9093"],
    ),
    (
        "gate add-controller 4@[::1]:9093:Wv1bQk2rQ3yT_4f5g6h7iA -b h:1",
        64,
        &["the directory id", "Use 4@[::1]:9093"],
    ),
    (
        "health -b h:1 --broker-metrics 1=http://h/m",
        64,
        &["--broker-metrics: '1=' is for one broker. Use --metrics 1=URL"],
    ),
    (
        "stage finalized -C localhost:9093 --metrics http://{host}/{id}",
        64,
        &["{id}", "ID@localhost:9093"],
    ),
    (
        "stage finalized -b h:1 --metric state",
        64,
        &["--metric", "zk-migration-state"],
    ),
    (
        "stage finalized -b h:1 --metric offline=x",
        64,
        &["'offline'", "zk-migration-state", "migrating-zk-broker-count"],
    ),
    (
        "stage finalized -b h:1 --metric zk-migration-state=",
        64,
        &["no metric name"],
    ),
    (
        "stage finalized -b h:1 --metric zk-migration-state=x{a",
        64,
        &["no closing }"],
    ),
    (
        "stage finalized -b h:1 --metric zk-migration-state=x{a}",
        64,
        &["LABEL=VALUE"],
    ),
    (
        "stage finalized -b h:1 --expect-cluster-id=",
        64,
        &["--expect-cluster-id", "meta.properties"],
    ),
    ("stage finalized -b h:1 --expect-brokers 1-", 64, &["'1-'", "1-50,60"]),
    ("stage finalized -b h:1 --expect-brokers 5-1", 64, &["'5-1'"]),
    (
        "stage finalized -b h:1 --expect-brokers 1-2000000000",
        64,
        &["10000 ids"],
    ),
    (
        "stage finalized -b h:1 --expect-brokers 2147483648",
        64,
        &["'2147483648'"],
    ),
    (
        "stage finalized -b h:1 --timeout 5parsecs",
        64,
        &["--timeout", "'5parsecs'", "15m"],
    ),
    ("stage finalized -b h:1 --timeout 0", 64, &["--timeout", "'0'"]),
    ("stage finalized -b h:1 --concurrency 0", 64, &["0", "1..=1024"]),
    ("stage finalized -b h:1 -o yaml", 64, &["yaml", "human", "json"]),
    (
        "stage finalized -C 1@h:1 --metrics nonsense",
        64,
        &["--metrics", "http://HOST:PORT/metrics"],
    ),
    ("stage finalized -C 1@h:1 --metrics ftp://{host}/m", 64, &["https"]),
    (
        "stage finalized -C 1@h:1 --metrics http://{hots}/m",
        64,
        &["{host}, {id} or {port}"],
    ),
    (
        "stage finalized -C 1@h:1 --metrics http://a/m --metrics http://b/m",
        64,
        &["only one URL"],
    ),
    ("stage finalized -b 1@h:1,2@h:1", 78, &["h:1", "1", "2"]),
    ("stage finalized -b 1@h:1,1@h:2", 78, &["1", "h:1", "h:2"]),
    ("stage finalized -b h:1,1@h:2,1@h:1", 78, &["1", "h:1", "h:2"]),
    ("stage finalized -C 3001@h:1,3002@H:1", 78, &["h:1", "3001", "3002"]),
    (
        "stage finalized -C 1@h:1,2@h:2 --metrics http://{host}:7071/m",
        78,
        &["1 and 2", "same URL"],
    ),
    (
        "stage finalized -C 1@h:1 --metrics 1=http://a/m,1=http://b/m",
        78,
        &["node 1 has two URLs"],
    ),
];

#[test]
fn invalid_input_prints_one_line_and_sets_the_exit_code() {
    for (args, code, words) in BAD {
        let ran = run(args);
        assert_eq!(ran.code, *code, "{args}: {ran:?}");
        // `-o jsonl` also applies to the error.
        let line = if args.ends_with("-o jsonl") {
            &ran.stdout
        } else {
            ran.error()
        };
        assert_eq!(
            ran.stdout.lines().chain(ran.stderr.lines()).count(),
            1,
            "{args}: one line"
        );
        for word in *words {
            assert!(line.contains(word), "{args}: {line:?} lacks {word:?}");
        }
    }
}

#[test]
fn invalid_input_with_json_output_is_one_document() {
    for (args, code, words) in BAD.iter().filter(|(args, ..)| !args.contains("-o")) {
        for json in ["-o json", "-ojson", "--output=json"] {
            let ran = run(&format!("{args} {json}"));
            assert_eq!(ran.code, *code, "{args} {json}");
            let document = ran.json();
            assert_eq!(document["kind"], "error", "{args}");
            assert_eq!(document["verdict"], serde_json::Value::Null, "{args}");
            let message = document["error"]["message"].as_str().expect("a message");
            assert!(words.iter().all(|word| message.contains(word)), "{args}: {message}");
        }
    }
}

#[test]
fn addresses_are_accepted_as_in_the_properties_of_kafka() {
    for (flag, key, servers, expected) in [
        ("-b", "bootstrap-server", "b1:9092,", &["b1:9092"][..]),
        ("-b", "bootstrap-server", ",b1:9092,,b2:9092", &["b1:9092", "b2:9092"]),
        ("-C", "bootstrap-controller", "3001@c1:9093,", &["3001@c1:9093"]),
        (
            "-b",
            "bootstrap-server",
            "PLAINTEXT://b1:9092",
            &["PLAINTEXT://b1:9092"],
        ),
        (
            "-b",
            "bootstrap-server",
            "SASL_SSL://b1:9092,OUTSIDE://[::1]:9092",
            &["SASL_SSL://b1:9092", "OUTSIDE://[::1]:9092"],
        ),
    ] {
        let shown = Host::new().show(&[], &format!("{flag} {servers}"));
        assert_eq!(setting(&shown, key).0, serde_json::json!(expected), "{servers}");
        let variable = format!("KRAFT_CHECK_{}", key.to_uppercase().replace('-', "_"));
        assert_eq!(Host::new().run(&[(&variable, servers)], "config").code, 0, "{servers}");
    }
    let ran = run("health -b PLAINTEXT://127.0.0.1:1,");
    assert!(
        ran.code == 3 && ran.stdout.contains("127.0.0.1:1: connection refused"),
        "{ran:?}"
    );
}

#[test]
fn empty_argument_is_named_in_words() {
    assert_eq!(
        run_args(&["stage", ""]).error(),
        "kraft-check: the name of the stage: no value given"
    );
}

#[test]
fn arguments_with_invalid_utf8_are_a_usage_error() {
    use std::os::unix::ffi::OsStrExt;
    let strange = std::ffi::OsStr::from_bytes(b"\xff\xfe");
    let output = std::process::Command::new(env!("CARGO_BIN_EXE_kraft-check"))
        .args(["stage", "finalized", "-b"])
        .arg(strange)
        .output()
        .expect("the binary starts");
    assert_eq!(output.status.code(), Some(64));
}

#[test]
fn passwords_in_urls_are_rejected_and_not_printed() {
    let url = "http://probe:hunter2@127.0.0.1:7071/metrics";
    for format in ["human", "json"] {
        for flag in ["--metrics", "-b", "-C"] {
            let ran = run_args(&["stage", "finalized", "-C", "1@h:1", flag, url, "-o", format]);
            assert_eq!(ran.code, 64);
            assert!(
                !ran.stdout.contains("hunter2") && !ran.stderr.contains("hunter2"),
                "{ran:?}"
            );
        }
    }
}

#[test]
fn completions_complete_commands_flags_and_stages() {
    const ASK: &str = r#"
        source <("$0" completions bash)
        for line in "kraft-check sta" "kraft-check stage brokers-m" "kraft-check gate --wa"; do
            read -ra COMP_WORDS <<<"$line"
            COMP_CWORD=$((${#COMP_WORDS[@]} - 1))
            _kraft__check kraft-check "${COMP_WORDS[-1]}" "${COMP_WORDS[-2]}"
            echo "${COMPREPLY[@]}"
        done"#;
    let mut bash = std::process::Command::new("bash");
    bash.args(["-c", ASK, env!("CARGO_BIN_EXE_kraft-check")]);
    assert_eq!(run_command(bash).stdout, "status stage\nbrokers-migrated\n--wait\n");
    for (shell, start) in [("zsh", "#compdef kraft-check\n"), ("fish", "# Print an optspec")] {
        let ran = run(&format!("completions {shell}"));
        assert!(
            ran.code == 0 && ran.stdout.starts_with(start),
            "{shell}: {}",
            ran.stdout
        );
    }
}

#[test]
fn help_ends_with_the_exit_codes() {
    for args in ["--help", "-h"] {
        let ran = run(args);
        assert_eq!((ran.code, ran.stderr.as_str()), (0, ""));
        let has_rule = ran.stdout.contains(&format!("\nExit codes\n{}\n", exit::RULE));
        assert!(
            has_rule && ran.stdout.ends_with("\nkraft-check explain exit-codes lists all.\n"),
            "{}",
            ran.stdout
        );
    }
    assert_eq!(
        run("--version").stdout,
        concat!("kraft-check ", env!("CARGO_PKG_VERSION"), "\n")
    );
}

#[test]
fn no_arguments_print_the_help_and_fail() {
    let ran = run("");
    assert_eq!((ran.code, ran.stdout.as_str()), (64, ""));
    assert!(
        ran.stderr.starts_with("May I take the next step") && ran.stderr.contains("\n  status "),
        "{ran:?}"
    );
}

#[test]
fn short_help_names_the_way_to_all_flags() {
    let help = run("status -h").stdout;
    assert!(
        help.ends_with("\nkraft-check status --help lists all flags.\n"),
        "{help}"
    );
    assert!(
        !help.contains("--concurrency") && run("status --help").stdout.contains("--concurrency"),
        "{help}"
    );
}

#[test]
fn long_help_of_a_gate_names_the_way_to_the_rare_flags() {
    let help = run("gate --help").stdout;
    assert!(help.contains("kraft-check stage --help"), "{help}");
    let of_stage = run("stage --help").stdout;
    let of_wait = run("wait --help").stdout;
    for flag in ["--on-slow", "--metrics", "--request-timeout", "--all"] {
        assert!(
            !flags(&help).contains(&flag) && flags(&of_stage).contains(&flag),
            "{flag}"
        );
    }
    assert!(flags(&help).contains(&"--restarted-since") && flags(&of_wait).contains(&"--blocked-samples"));
}

#[test]
fn help_shows_only_flags_that_apply() {
    for (command, flag) in [
        ("health", "--soak"),
        ("doctor", "--at-once"),
        ("mcp", "--all"),
        ("completions", "--cluster"),
    ] {
        assert!(
            !flags(&run(&format!("{command} --help")).stdout).contains(&flag),
            "{command} {flag}"
        );
    }
}

/// A script with an empty variable must not take the list for an open gate.
#[test]
fn gate_alone_lists_the_gates_and_fails() {
    let ran = run("gate");
    assert_eq!(ran.code, 64);
    assert!(
        GATES
            .iter()
            .all(|gate| ran.stderr.contains(&format!("\n  {} ", gate.name()))),
        "{ran:?}"
    );
    assert!(ran.stderr.lines().all(|line| line.len() <= 80), "{ran:?}");
}

#[test]
fn every_spelling_of_a_question_gets_the_same_answer() {
    let recording = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/protocol-fixtures/3.9.2/health/all-brokers-on-kraft.json"
    );
    for spellings in [
        ["gate restart 1", "gate restart broker/1"],
        ["gate restart 1,2", "gate restart 1 broker/2"],
        ["gate finalized 3001", "gate finalized controller/3001"],
        ["gate remove-broker 2", "gate remove-broker broker/2"],
        ["stage brokers-migrated 2", "stage brokers-migrated broker/2"],
        ["health 2", "health broker/2"],
        ["health --json", "health -o json"],
        ["--json health", "health -o json"],
    ] {
        let answers = spellings.map(|words| run(&format!("{words} --from {recording}")));
        assert!(
            answers.iter().all(|it| it.code < 64 && it.stdout == answers[0].stdout),
            "{answers:#?}"
        );
    }
    assert!(
        run(&format!("health --color always --from {recording}"))
            .stdout
            .starts_with("\u{1b}[32mHealthy")
    );
}

/// Flags in the help of a command.
fn flags(help: &str) -> Vec<&str> {
    let lines = help.lines().map(str::trim_start).filter(|line| line.starts_with('-'));
    lines
        .filter_map(|line| line.split_whitespace().find(|word| word.starts_with("--")))
        .collect()
}

#[test]
fn short_help_has_at_most_ten_flags_and_two_examples() {
    for command in ["status", "stage", "health", "wait"] {
        let help = run(&format!("{command} -h")).stdout;
        let flags = flags(&help);
        assert!(
            flags.contains(&"--bootstrap-server") && flags.len() <= 10,
            "at most ten flags: {flags:?}"
        );
        let examples: Vec<&str> = help
            .lines()
            .filter_map(|line| line.strip_prefix("  kraft-check "))
            .collect();
        assert_eq!(examples.len(), 2, "{help}");
        for example in examples {
            // Examples are valid up to the missing config file.
            let ran = run(&format!("{example} --config no-such-file.toml"));
            assert!(
                format!("{ran:?}").contains("no-such-file.toml: can't read"),
                "{example}: {ran:?}"
            );
        }
    }
}

#[test]
fn long_help_has_every_flag_under_a_heading() {
    let help = run("wait --help").stdout;
    for heading in [
        "Cluster:",
        "Security:",
        "Metrics:",
        "Timing:",
        "Hooks:",
        "Output:",
        "Decisions of a person:",
        "Advanced:",
    ] {
        assert!(help.lines().any(|line| line == heading), "{heading} {help}");
    }
    let options = help
        .split("\nOptions:\n")
        .nth(1)
        .and_then(|rest| rest.split("\n\n\n").next())
        .expect("options");
    let rest = options.split("\nCluster:\n").next().expect("a heading follows");
    let own = [
        "--since",
        "--server-properties",
        "--override",
        "--skip",
        "--leaders-back",
        "--without-interruption",
        "--health",
        "--help",
        "--any-order",
        "--restarted-since",
    ];
    let mut listed = flags(rest);
    let mut own = own.to_vec();
    listed.sort_unstable();
    own.sort_unstable();
    assert_eq!(listed, own, "{help}");
    let shown = Host::new().show(&[], "");
    let help = run("config --help").stdout;
    for setting in shown["settings"].as_array().expect("settings") {
        let flag = format!("--{}", setting["key"].as_str().expect("a key"));
        assert!(flags(&help).iter().any(|known| *known == flag), "{flag}: {help}");
    }
}

#[test]
fn closed_pipe_keeps_the_exit_code_and_full_disk_exits_with_74() {
    let script = |redirect: &str| {
        let tool = env!("CARGO_BIN_EXE_kraft-check");
        let line = format!("{tool} stage finalized -o json {redirect}");
        let output = std::process::Command::new("bash")
            .args(["-c", &line])
            .output()
            .expect("bash runs");
        (
            output.status.code(),
            String::from_utf8_lossy(&output.stderr).into_owned(),
        )
    };
    assert_eq!(script("| true; exit ${PIPESTATUS[0]}"), (Some(64), String::new()));
    let (code, words) = script("> /dev/full");
    assert_eq!(code, Some(74));
    assert!(words.contains("can't write the output"), "{words}");
}

#[test]
fn documents_name_the_controller_of_the_command() {
    for (args, controller) in [
        ("gate remove-broker 3001", "3001"),
        ("wait gate add-controller 3001@c1:9093", "3001@c1:9093"),
    ] {
        let document = run(&format!("{args} -o json")).json();
        assert_eq!(
            document["command"].as_array().and_then(|words| words.last()),
            Some(&controller.into()),
            "{args}"
        );
    }
}
