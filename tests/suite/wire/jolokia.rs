//! Supported and refused responses of Jolokia and Strimzi's agent, under different access policies.
//! The responses are shortened from real ones of agents 1.7.2 and 2.1.1.

use std::thread::sleep;
use std::time::Duration;

use kraft_check::facts::evidence::Source;
use kraft_check::facts::migration_state::MIGRATING_BROKERS;
use kraft_check::facts::subject::Subject;
use kraft_check::facts::values::ZkMigrationState;
use kraft_check::facts::view::ClusterView;
use kraft_check::probe::security::ClientSecurity;
use kraft_check::probe::snapshot::{ErrorKind, Gauge, Probe, recording};
use kraft_check::questions::migration::complete::evaluate;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::report::exit;
use serde_json::{Value, json};
use support::answers;
use support::answers::leader;

use crate::harness::loopback::{LEADER, ReceivedRequest, Server, error_of, probe_at, scrape, snapshot, state};

/// Jolokia returns a bean's name with sorted keys.
fn echo(bean: &str) -> String {
    format!("kafka.controller:name={bean},type=KafkaController")
}

fn read(bean: &str, value: &Value) -> Value {
    let request = json!({"mbean": echo(bean), "attribute": "Value", "type": "read"});
    json!({"request": request, "value": value, "timestamp": 1_795_244_443, "status": 200})
}

fn error(bean: &str, status: u16, words: &str) -> Value {
    let request = json!({"mbean": echo(bean), "attribute": "Value", "type": "read"});
    json!({"request": request, "stacktrace": format!("{words}\n\tat org.jolokia"), "error_type": "java.lang.Exception",
        "error": format!("java.lang.Exception : {words}"), "status": status})
}

fn denied(bean: &str) -> Value {
    error(
        bean,
        403,
        &format!("Reading attribute Value is forbidden for MBean {}", echo(bean)),
    )
}

fn version() -> Value {
    json!({"request": {"type": "version"}, "value": {"agent": "2.1.1", "protocol": "8.0"}, "status": 200})
}

fn bean(name: &str) -> &str {
    name.split("name=")
        .nth(1)
        .and_then(|rest| rest.split(['/', ',']).next())
        .expect("a bean")
}

/// An agent that responds to GET and POST. `says` creates the response for a bean.
fn agent(says: impl Fn(&str) -> Value + Send + Sync + 'static) -> Server {
    Server::new(move |asked| answer(asked, &says))
}

fn answer(asked: &ReceivedRequest, says: &impl Fn(&str) -> Value) -> (u16, String) {
    if !asked.path.starts_with("/jolokia/") {
        return (404, "<h1>404 Not Found</h1>No context found for request".to_owned());
    }
    let said = if asked.method == "POST" {
        let beans: Vec<Value> = serde_json::from_str(&asked.body).expect("an array");
        beans
            .iter()
            .map(|question| says(bean(question["mbean"].as_str().expect("a bean"))))
            .collect()
    } else if asked.path.contains("/read/") {
        says(bean(&asked.path))
    } else {
        version()
    };
    (200, said.to_string())
}

fn in_migration(bean: &str) -> Value {
    match bean {
        "ZkMigrationState" => read(bean, &json!(1)),
        "MigratingZkBrokerCount" => read(bean, &json!(3)),
        _ => error(
            bean,
            404,
            &format!("javax.management.InstanceNotFoundException: {}", echo(bean)),
        ),
    }
}

/// The default policy of cp-ansible allows one bean and no commands.
fn only_state_is_allowed(bean: &str) -> Value {
    if bean == "ZkMigrationState" {
        read(bean, &json!(2))
    } else {
        denied(bean)
    }
}

#[test]
fn jolokia_read_url_supports_all_value_and_path_formats() {
    for value in [
        json!(1),
        json!("1"),
        json!(1.0),
        json!({"Value": 1}),
        json!({"Value": "1"}),
    ] {
        let told = value.to_string();
        let agent = agent(move |bean| read(bean, &value));
        for path in [
            "type=KafkaController,name=ZkMigrationState",
            "name=ZkMigrationState,type=KafkaController/Value",
        ] {
            let url = agent.url(&format!("/jolokia/read/kafka.controller:{path}"));
            assert_eq!(state(&url), Ok(ZkMigrationState::Migration), "{told} of {path}");
        }
        assert_eq!(agent.questions().len(), 2, "one request per URL");
    }
}

#[test]
fn jolokia_read_url_errors_have_specific_kinds() {
    let url = "/jolokia/read/kafka.controller:type=KafkaController,name=";
    let why = |agent: &Server, bean: &str| state(&agent.url(&format!("{url}{bean}"))).map_err(|error| error.kind);
    assert_eq!(
        why(&agent(in_migration), "FencedBrokerCount"),
        Err(ErrorKind::WithoutMetric)
    );
    assert_eq!(
        why(&agent(only_state_is_allowed), "FencedBrokerCount"),
        Err(ErrorKind::Denied)
    );
    assert_eq!(
        why(&agent(|bean| read(bean, &json!(1))), "NoGaugeOfOurs"),
        Err(ErrorKind::NotMetrics)
    );
    for value in [json!(null), json!([1]), json!(true), json!({"Count": 1}), json!("one")] {
        let told = value.to_string();
        let why = why(&agent(move |bean| read(bean, &value)), "ZkMigrationState");
        assert_eq!(why, Err(ErrorKind::NotMetrics), "{told}");
    }
    for value in [json!(99), json!(1.5), json!("1e300"), json!("NaN")] {
        let told = value.to_string();
        let why = why(&agent(move |bean| read(bean, &value)), "ZkMigrationState");
        assert_eq!(why, Err(ErrorKind::Malformed), "{told}");
    }
}

#[test]
fn jolokia_base_url_reads_all_gauges_in_one_request() {
    for path in ["/jolokia", "/jolokia/", "/jolokia/?ignoreErrors=true"] {
        let agent = agent(in_migration);
        let probe = probe_at(&agent.url(path), ClientSecurity::default());
        let samples = &scrape(&probe).expect("a page").samples;
        let names: Vec<&str> = samples.iter().map(|sample| sample.name.as_str()).collect();
        let whole = |gauge: Gauge| gauge.object_name();
        assert_eq!(
            names,
            [whole(Gauge::ZkMigrationState), whole(Gauge::MigratingZkBrokerCount)],
            "{path}"
        );
        // Without the trailing slash, both agent versions return 404.
        assert_eq!(agent.questions(), ["POST /jolokia/"], "{path}");
        let snapshot = snapshot(probe);
        let view = ClusterView::new(&snapshot, &snapshot.probes[0]);
        let seen = MIGRATING_BROKERS.read(&view, Subject::Quorum).expect("a count");
        assert_eq!(seen.value, 3);
        let Some(Source::Metrics { url, metric, .. }) = seen.evidence.map(|evidence| evidence.source) else {
            panic!("the evidence is not a metrics endpoint");
        };
        let shown = agent.url(path).replace("=true", "=***");
        assert_eq!((url, metric), (shown, Gauge::MigratingZkBrokerCount.object_name()));
    }
}

#[test]
fn jolokia_is_detected_at_custom_paths() {
    let error = json!({"request": {"type": "version"}, "error_type": "java.lang.Exception", "status": 403,
        "error": "java.lang.Exception : Command type VERSION not allowed due to policy used"});
    for (code, hello) in [(200, version()), (200, error.clone()), (403, error)] {
        for path in ["/jmx", "/jmx/", "/jmx/version"] {
            let hello = hello.to_string();
            let agent = Server::new(move |asked| match asked.method.as_str() {
                "GET" => (code, hello.clone()),
                _ => (200, json!([in_migration("ZkMigrationState")]).to_string()),
            });
            assert_eq!(state(&agent.url(path)), Ok(ZkMigrationState::Migration), "{path}");
            assert_eq!(agent.questions(), [format!("GET {path}"), "POST /jmx/".to_owned()]);
        }
    }
}

#[test]
fn jolokia_responses_are_matched_by_mbean_name() {
    let told = |replies: Value| {
        let agent = Server::new(move |_| (200, replies.to_string()));
        state(&agent.url("/jolokia")).map_err(|error| error.kind)
    };
    let state_of = read("ZkMigrationState", &json!(1));
    let count = read("MigratingZkBrokerCount", &json!(3));
    let mut unsorted = state_of.clone();
    unsorted["request"]["mbean"] = json!(Gauge::ZkMigrationState.object_name());
    let mut foreign = read("ZkMigrationState", &json!(3));
    foreign["request"]["mbean"] = json!("kafka.server:name=ZkMigrationState,type=KafkaController");
    let ok = Ok(ZkMigrationState::Migration);
    assert_eq!(told(json!([count, state_of])), ok, "in another order");
    assert_eq!(told(json!([unsorted, count])), ok, "with its keys in another order");
    assert_eq!(
        told(json!([foreign, state_of])),
        ok,
        "next to an MBean with the same name in another domain"
    );
    assert_eq!(
        told(json!([1, null, [state_of], {}, state_of])),
        ok,
        "among invalid entries"
    );
    assert_eq!(told(json!([state_of, state_of])), ok, "the same value twice");
    assert_eq!(told(json!([foreign, count])), Err(ErrorKind::WithoutMetric), "missing");
    assert_eq!(told(json!([])), Err(ErrorKind::WithoutMetric), "nothing");
    assert_eq!(
        told(json!([state_of, read("ZkMigrationState", &json!(2))])),
        Err(ErrorKind::Ambiguous),
        "two values"
    );
}

#[test]
fn jolokia_policy_for_one_mbean_denies_only_other_gauges() {
    let agent = agent(only_state_is_allowed);
    assert_eq!(state(&agent.url("/jolokia")), Ok(ZkMigrationState::PreMigration));
    let snapshot = snapshot(probe_at(&agent.url("/jolokia"), ClientSecurity::default()));
    assert_eq!(
        scrape(&snapshot.probes[0]).expect("a page").denied.len(),
        Gauge::ALL.len() - 1
    );
    let again = recording::read(&recording::write(&snapshot)).expect("a recording");
    let view = ClusterView::new(&again, &again.probes[0]);
    let unseen = MIGRATING_BROKERS.read(&view, Subject::Quorum).expect_err("denied");
    assert_eq!(unseen.error.kind, ErrorKind::Denied);
    assert!(
        unseen.error.message.contains("policy denies MigratingZkBrokerCount"),
        "{}",
        unseen.error.message
    );
    assert_eq!(
        error_of("127.0.0.1", &evaluate(STAGES[0], &again)),
        None,
        "the response was read, so no error is reported"
    );
}

#[test]
fn jolokia_reads_each_mbean_with_get_if_post_is_denied() {
    let no_post = "HTTP method post is not allowed according to the installed security policy";
    // Agents deny each bean, with HTTP 200. A proxy in front of an agent might deny the entire request.
    let each: Value = Gauge::ALL
        .map(|gauge| error(gauge.bean(), 403, no_post))
        .into_iter()
        .collect();
    let alone = json!({"error_type": "java.lang.Exception", "error": no_post, "status": 403});
    let refusals = [
        (200, each),
        (200, alone.clone()),
        (403, alone),
        (403, json!(null)),
        (404, json!("no")),
        (405, json!("")),
    ];
    for (code, cli_error) in refusals {
        let told = cli_error.to_string();
        let agent = Server::new(move |asked| match asked.method.as_str() {
            "POST" => (code, cli_error.to_string()),
            _ => answer(asked, &in_migration),
        });
        assert_eq!(
            state(&agent.url("/jolokia")),
            Ok(ZkMigrationState::Migration),
            "{code} {told}"
        );
        assert_eq!(agent.questions().len(), 1 + Gauge::ALL.len());
    }
    // HTTP 403 for one bean applies only to that bean.
    let agent = Server::new(|asked| {
        let may = asked.path.contains("ZkMigrationState");
        if may {
            answer(asked, &in_migration)
        } else {
            (403, "forbidden".to_owned())
        }
    });
    assert_eq!(state(&agent.url("/jolokia")), Ok(ZkMigrationState::Migration));
}

#[test]
fn denied_metrics_exit_77_only_if_the_verdict_needs_them() {
    let forbids = Server::new(|_| (403, "forbidden".to_owned()));
    let wants = Server::new(|_| (401, String::new()));
    for url in [
        agent(denied).url("/jolokia"),
        forbids.url("/jolokia"),
        wants.url("/jolokia"),
        forbids.url("/metrics"),
        wants.url("/metrics"),
    ] {
        let probe = probe_at(&url, ClientSecurity::default());
        assert_eq!(scrape(&probe).expect_err("denied").kind, ErrorKind::Denied, "{url}");
        // The verdict depends on the migration state, which only the metrics endpoint reports.
        let report = evaluate(STAGES[1], &snapshot(probe.clone()));
        assert_eq!(error_of(&url, &report).expect("an error").0, "not-authorized");
        let decides = report.findings.iter().any(|finding| {
            finding
                .message()
                .contains("Can't tell whether Kafka has migrated the metadata")
        });
        assert_eq!(
            (exit::for_report(&report).code, decides),
            (77, true),
            "{url}: {:?}",
            report.findings
        );
        // The stage doesn't need metrics here, so the silent node determines the exit code.
        let nodes = vec![leader(LEADER, &[(3002, Some(400))])];
        let silent = answers::snapshot(&[], &[LEADER, 3002], [Probe { nodes, ..probe }]);
        assert_eq!(exit::for_report(&evaluate(STAGES[0], &silent)).code, 3, "{url}");
    }
    assert_eq!(
        wants.questions(),
        ["POST /jolokia/", "GET /metrics"],
        "after HTTP 401, no request is repeated"
    );
}

#[test]
fn jolokia_without_mbeans_is_reported_as_starting() {
    let starting = agent(|bean| error(bean, 404, "javax.management.InstanceNotFoundException"));
    let probe_error = state(&starting.url("/jolokia")).expect_err("nothing there");
    assert_eq!(probe_error.kind, ErrorKind::WithoutMetric);
    assert!(probe_error.message.contains("starting"), "{}", probe_error.message);
}

#[test]
fn invalid_jolokia_responses_are_rejected() {
    let why = |code: u16, text: &str, path: &str| {
        let text = text.to_owned();
        let server = Server::new(move |_| (code, text.clone()));
        state(&server.url(path)).map_err(|error| error.kind)
    };
    let deep = "[".repeat(100_000);
    let wide = format!("[{}1]", "1,".repeat(200_000));
    for (text, reason) in [
        ("<html></html>", ErrorKind::NotMetrics),
        ("{\"status\":200}", ErrorKind::NotMetrics),
        ("[{]", ErrorKind::NotMetrics),
        (&deep[..1000], ErrorKind::NotMetrics),
        (&deep, ErrorKind::NotMetrics),
        (&wide, ErrorKind::TooLarge),
    ] {
        let begins = &text[..text.len().min(20)];
        assert_eq!(why(200, text, "/jolokia"), Err(reason), "{begins}");
        assert_eq!(why(200, text, "/metrics"), Err(reason), "{begins}");
    }
    assert_eq!(
        why(404, "<h1>404 Not Found</h1>", "/jolokia"),
        Err(ErrorKind::NotMetrics)
    );
    assert_eq!(why(500, "", "/jolokia"), Err(ErrorKind::NotMetrics));
    assert_eq!(why(302, "", "/jolokia"), Err(ErrorKind::NotMetrics));
}

#[test]
fn jolokia_hang_between_two_mbeans_times_out() {
    let agent = Server::new(|asked| {
        if asked.method == "POST" {
            return (405, String::new());
        }
        if asked.path.contains("GlobalTopicCount") {
            sleep(Duration::from_secs(30));
        }
        answer(asked, &in_migration)
    });
    assert_eq!(
        state(&agent.url("/jolokia")).expect_err("too late").kind,
        ErrorKind::TimedOut
    );
}

#[test]
fn strimzi_agent_reports_the_migration_state() {
    let tell = |code: u16, text: &str| {
        let text = text.to_owned();
        let agent = Server::new(move |_| (code, text.clone()));
        state(&agent.url("/v1/kraft-migration/")).map_err(|error| error.kind)
    };
    assert_eq!(tell(200, "{\"state\":2}"), Ok(ZkMigrationState::PreMigration));
    assert_eq!(tell(200, "{\"state\":1}"), Ok(ZkMigrationState::Migration));
    assert_eq!(tell(200, " {\"state\":\"3\"}\r\n"), Ok(ZkMigrationState::PostMigration));
    assert_eq!(tell(200, "{\"state\":-1}"), Err(ErrorKind::NotLoaded));
    for state in ["99", "1.5", "1e300", "-2"] {
        assert_eq!(
            tell(200, &format!("{{\"state\":{state}}}")),
            Err(ErrorKind::Malformed),
            "{state}"
        );
    }
    for text in [
        "{\"state\":null}",
        "{\"state\":[1]}",
        "{\"state\":1,\"other\":2}",
        "{}",
        "[{\"state\":1}]",
        "{\"state\":1e999}",
    ] {
        assert_eq!(tell(200, text), Err(ErrorKind::NotMetrics), "{text}");
    }
    assert_eq!(
        tell(404, "ZooKeeper migration state metric not found"),
        Err(ErrorKind::WithoutMetric)
    );
    assert_eq!(tell(404, "{\"brokerState\":3}"), Err(ErrorKind::NotMetrics));
}
