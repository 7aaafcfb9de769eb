use proptest::prelude::*;

use super::*;

const START: &str = "[2026-01-02 03:04:05,000] INFO Registered kafka:type=kafka.Log4jController MBean (kafka.Log)\n";
const READY: &str = "[2026-01-02 03:04:06,000] INFO [KafkaServer id=2] started (kafka.server.KafkaServer)\n";
const FAILURE: &str = "[2026-01-02 03:04:07,000] ERROR [KafkaServer id=2] Fatal error (kafka.server.KafkaServer)\n\
    java.util.concurrent.ExecutionException: a.Outer: no store\n\tat a.B.c(B.java:1)\n\
    Caused by: a.Outer: no store\n\t... 3 more\n\
    Caused by: java.io.IOException: first line\n\tsecond line\n\tat a.B.c(B.java:2)\n\
    \tSuppressed: a.Other: noise\n\tCaused by: a.Other: more noise\n\
    [2026-01-02 03:04:08,000] ERROR Fatal error during shutdown (kafka.server.KafkaServer)\n";

fn read(parts: &[&str]) -> LatestStart {
    latest_start(&parts.concat(), &[2], &Secrets::default()).expect("a log")
}

fn entry(text: &str) -> String {
    format!("[2026-01-02 03:04:06,500] {text} (a.Logger)\n")
}

fn context(start: &LatestStart) -> Vec<&str> {
    start.context.iter().map(|it| it.message.as_str()).collect()
}

#[test]
fn first_fatal_error_has_its_time_and_causes_behind_every_prefix() {
    let expected = Quote {
        time: Some("2026-01-02 03:04:07,000".to_owned()),
        level: Some("ERROR"),
        message: "[KafkaServer id=2] Fatal error".to_owned(),
        causes: vec![
            "a.Outer: no store".to_owned(),
            "java.io.IOException: first line second line".to_owned(),
        ],
    };
    for prefix in [
        "",
        "Jan 02 03:04:05 b2 kafka-server-start.sh[77]: ",
        "2026-01-02T03:04:05+00:00 b2 java[77]: ",
        "kafka-1  | ",
        "2026-01-02T03:04:05.123456789Z ",
        "[pod/kafka-2/kafka] 2026-01-02T03:04:05.1Z ",
    ] {
        let lines = START.lines().chain(FAILURE.lines());
        let parts: Vec<&str> = lines.flat_map(|line| [prefix, line, "\r\n"]).collect();
        assert_eq!(read(&parts).error.as_ref(), Some(&expected), "{prefix}");
    }
}

#[test]
fn quote_keeps_the_verdict_about_a_failed_agent() {
    let start = read(&[
        "Exception in thread \"main\" java.lang.reflect.InvocationTargetException\n\tat a.B.c(B.java:1)\n",
        "Caused by: java.net.BindException: Address already in use\n\t... 6 more\n",
        "FATAL ERROR in native method: processing of -javaagent failed, processJavaStart failed\n",
    ]);
    let error = start.error.expect("an error");
    assert!(error.message.contains("processing of -javaagent failed"), "{error:?}");
    assert_eq!(error.causes, ["java.net.BindException: Address already in use"]);
}

#[test]
fn layouts_without_brackets_are_read() {
    for line in [
        "2026-01-02 03:04:05,000 ERROR broken",
        "03:04:05.000 [main] ERROR broken",
    ] {
        assert_eq!(read(&[line]).error.expect("an error").message, "broken");
    }
}

#[test]
fn error_of_an_earlier_start_is_never_current() {
    let of_systemd = "Jan 02 03:04:09 b2 systemd[1]: Started kafka.service.\n";
    for next in [START, of_systemd, &[of_systemd, START].concat()] {
        let in_loop = read(&[START, FAILURE, next]);
        assert_eq!(
            (in_loop.error, in_loop.previous_error),
            (None, read(&[START, FAILURE]).error)
        );
    }
    let repaired = read(&[START, FAILURE, START, READY]);
    assert_eq!((repaired.error, repaired.previous_error), (None, None));
}

#[test]
fn output_that_overtakes_the_announcement_belongs_to_its_start() {
    let killed = "Jan 02 03:04:05 b2 systemd[1]: kafka.service: Failed with result 'signal'.\n";
    let started = "Jan 02 03:04:09 b2 systemd[1]: Started kafka.service.\n";
    let exited = "Jan 02 03:04:09 b2 systemd[1]: kafka.service: Main process exited, code=exited, status=127/n/a\n";
    for output in [
        "Jan 02 03:04:09 b2 sh[223]: sh: 1: exec: /opt/jdk/bin/java: not found\n",
        "Jan 02 03:04:09 b2 (start.sh)[223]: kafka.service: Failed at step EXEC spawning start.sh: No such file\n",
    ] {
        let in_order = read(&[killed, started, output, exited]);
        assert_eq!(read(&[killed, output, started, exited]), in_order);
        let of_former_process = output.replace(":09", ":05");
        assert_ne!(read(&[killed, &of_former_process, started, exited]), in_order);
    }
}

#[test]
fn refused_start_replaces_the_former_error_under_systemd_219() {
    let of_systemd = |time: &str, messages: &[&str]| {
        let line = |message: &&str| format!("Jan 02 {time} b2 systemd[1]: {message}\n");
        messages.iter().map(line).collect::<Vec<_>>().concat()
    };
    let failed = [
        "kafka.service: main process exited, code=exited, status=1/FAILURE",
        "Unit kafka.service entered failed state.",
        "kafka.service failed.",
    ];
    let refused = [
        "Failed to load environment files: No such file or directory",
        "kafka.service failed to run 'start' task: No such file or directory",
        "Failed to start kafka.service.",
        "kafka.service failed.",
    ];
    let started = of_systemd("03:04:04", &["Started kafka.service."]);
    let (failed, refused) = (of_systemd("03:04:09", &failed), of_systemd("03:09:00", &refused));
    let error = |parts: &[&str]| read(parts).error.expect("an error").message;
    assert!(error(&[&started, START, FAILURE, &failed]).contains("Fatal error"));
    assert!(error(&[&started, START, FAILURE, &failed, &refused]).contains("environment files"));
}

#[test]
fn node_that_was_told_to_stop_has_no_error() {
    let signal = "Terminating process due to signal SIGTERM";
    let start = read(&[
        START,
        READY,
        &entry("ERROR harmless"),
        &entry(&format!("INFO {signal}")),
    ]);
    assert_eq!((&start.error, context(&start)), (&None, vec![signal]));
}

#[test]
fn timeout_comes_with_what_has_led_to_it() {
    let retries: String = (8..11)
        .map(|it| entry(&format!("INFO Unable to join, try {it}")))
        .collect();
    let start = read(&[START, &entry("ERROR first"), &retries, &entry("WARN once"), FAILURE]);
    assert_eq!(context(&start), ["first", "Unable to join, try 10"]);
}

#[test]
fn failure_of_the_jvm_is_a_start_of_its_own() {
    let failure = |option| format!("Unrecognized VM option '{option}'\nError: No JVM.\nError: Program will exit.\n");
    let error = read(&[START, FAILURE, &failure("Old"), &failure("New")]).error;
    assert_eq!(
        error.expect("an error").message,
        failure("New").trim().replace('\n', " ")
    );
}

#[test]
fn unknown_layout_yields_its_last_lines_and_another_node_nothing() {
    let read = |text| latest_start(text, &[1], &Secrets::default());
    let json = "Jan 02 03:04:09 b2 systemd[1]: Started kafka.service.\n{\"level\":\"ERROR\"}\n";
    let Err(Unusable::UnknownLayout(lines)) = read(json) else {
        panic!("a known layout");
    };
    assert_eq!(lines[1].message, "{\"level\":\"ERROR\"}");
    assert_eq!(read(FAILURE), Err(Unusable::OfOtherNode(2)));
}

#[test]
fn restart_of_another_node_in_the_same_log_hides_no_error() {
    let signal = entry("INFO Terminating process due to signal SIGTERM");
    let of_controller = entry("INFO [KafkaRaftServer nodeId=3001] Kafka Server started");
    let error = entry("ERROR Shutdown broker because all log dirs have failed");
    let start = read(&[START, READY, &signal, START, &of_controller, &error]);
    assert!(start.error.expect("an error").message.contains("all log dirs"));
    assert_eq!(start.other_node, Some(3001));
}

#[test]
fn name_of_a_topic_makes_no_error_fatal() {
    let start = read(&[
        START,
        READY,
        &entry("ERROR Error processing append operation on partition fatal-alerts-0"),
        &entry("ERROR No space left on device"),
    ]);
    assert_eq!(start.error.expect("an error").message, "No space left on device");
}

#[test]
fn lack_of_memory_ends_the_run_and_begins_none() {
    let line = "Terminating due to java.lang.OutOfMemoryError: Java heap space";
    let start = read(&[START, READY, line]);
    assert_eq!(start.error.expect("an error").message, line);
    assert!(start.later_output.is_none() && start.started_at.is_some());
}

#[test]
fn tab_of_syslog_begins_a_frame() {
    assert_eq!(read(&[START, &FAILURE.replace('\t', "#011")]), read(&[START, FAILURE]));
}

#[test]
fn error_repeats_at_each_start_or_within_a_run() {
    let error = entry("ERROR Error processing data for partition a-0");
    assert!(!read(&[START, FAILURE]).error_repeats);
    assert!(read(&[START, FAILURE, START, FAILURE]).error_repeats);
    assert!(!read(&[START, READY, &error]).error_repeats);
    assert!(read(&[START, READY, &error.repeat(3)]).error_repeats);
}

#[test]
fn error_of_a_working_node_must_last_until_now() {
    let lasts = |seconds: &[u32], silence| {
        let line = |it: &u32| format!("[2026-01-02 04:{:02}:{:02},000] ERROR no snappy\n", it / 60, it % 60);
        let log = [START, READY].concat() + &seconds.iter().map(line).collect::<String>();
        lasting_error(&log, &[2], &Secrets::default(), Duration::from_secs(silence)).is_some()
    };
    assert!(lasts(&[0, 10, 20], 5));
    assert!(!lasts(&[0, 10, 20], 120), "it has ended");
    assert!(!lasts(&[0, 0, 0, 1, 2, 3], 0), "one moment");
    assert!(!lasts(&[0, 100, 200, 300], 0), "one for each restart of another node");
}

/// With quadratic time, this test wouldn't end.
#[test]
fn huge_line_is_compared_once() {
    let errors = entry("ERROR x\na.B: c").repeat(55_000);
    let huge = format!("{}{}\n", entry("ERROR Fatal"), "a".repeat(2 << 20));
    assert!(read(&[&errors, &huge]).error.is_some());
}

#[test]
fn secrets_are_masked_and_the_rest_stays() {
    let settings = [
        ("ssl.key.password", "kafka"),
        ("sasl.jaas.config", "a.B required user_x='two words';"),
    ];
    let secrets = Secrets::of(settings.map(|(name, value)| (name.to_owned(), value.to_owned())));
    for template in [
        "Value not specified for key '***' in JAAS config",
        "Invalid login module control flag '***' in JAAS config",
        "Line 3: expected [option key], found [***]",
        "Invalid value *** for configuration ssl.key.password: no",
        "Invalid value 1ssl.key.password=***",
        "response {\"access_token\":***",
        "login with password: ***",
        "agent.jar --keystore-password ***",
        "Authorization: Basic ***",
        "GET https://***@host/path?secret=***",
    ] {
        assert_eq!(secrets.mask(&template.replace("***", "hush'hush")), template);
    }
    assert_eq!(
        secrets.mask("kafka.Kafka in /opt/kafka: two words, kafka."),
        "kafka.Kafka in /opt/kafka: ***, ***."
    );
    for harmless in [
        "Could not find a 'KafkaServer' entry in the JAAS configuration: keystore password was incorrect",
        "a.InvalidTokenException: expired",
    ] {
        assert_eq!(secrets.mask(harmless), harmless);
    }
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: prop::test_runner::RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn nothing_before_the_latest_start_changes_its_error(
        noise in "(\\[1:2] ERROR |Caused by: |Error: |1:2 h p\\[1]: |\n|\\PC){0,60}"
    ) {
        _ = latest_start(&noise, &[2], &Secrets::of([("password".to_owned(), noise.clone())]));
        prop_assert_eq!(read(&[&noise, "\n", START, FAILURE]), read(&[START, FAILURE]));
    }
}

#[test]
fn error_about_a_request_of_kraft_check_is_no_fault_of_the_node() {
    let lasts = |client: &str| {
        let entry = |minute| {
            format!(
                "[2027-01-09 10:0{minute}:00,000] ERROR Unexpected error handling request RequestHeader(clientId={client}) (k)\n"
            )
        };
        let log: String = (0..6).map(entry).collect();
        lasting_error(&log, &[1], &Secrets::of([]), Duration::ZERO).is_some()
    };
    assert_eq!(["shop", "kraft-check"].map(lasts), [true, false]);
}
