//! Tests that hostile peers can't exhaust memory or obtain credentials, and that limited hosts cause no false errors.

use std::fs;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use kraft_check::kafka::security::Secret;
use kraft_check::probe::Plan;
use kraft_check::probe::pool::ConnectionPool;
use kraft_check::probe::security::{ClientSecurity, Hosts, MetricsSecurity};
use kraft_check::probe::snapshot::{Configs, Endpoint, ErrorKind};
use kraft_check::report::settings::{Origin, Setting, Settings, Value};
use kraft_check::simulator::{SharedCluster, Version};
use support::errors::errors;
use support::simulated::{cluster, plan};

use crate::harness::binary::{run, run_within};
use crate::harness::host::{Host, setting};
use crate::harness::loopback;
use crate::harness::loopback::{Server, scrape};
use crate::harness::sasl_server::Guard;
use crate::simulator::rehearsed::HeldRehearsal;
use crate::wire::login::{Guarded, probe_at, scram};
use crate::wire::logins_set::live;

#[test]
fn large_metrics_endpoints_take_little_memory() {
    /// Limits the data memory of the process. The six responses have more than 140 MB in total.
    const KILOBYTES: u32 = 60_000;
    const PAGE: usize = 24 * 1024 * 1024;
    let line = "kafka_log_log_size{topic=\"orders\",partition=\"17\",} 1.0\n";
    let text = format!(
        "{}kafka_controller_kafkacontroller_zkmigrationstate 1.0\n",
        format!("# HELP x {}\n{line}", "x".repeat(60_000)).repeat(PAGE / 60_000)
    );
    let server = Server::new(move |_| (200, text.clone()));
    let mut args = vec![
        "stage".to_owned(),
        "finalized".to_owned(),
        "-C127.0.0.1:1".to_owned(),
        "-ojson".to_owned(),
    ];
    args.extend((1..=6).map(|id| format!("--metrics={id}={}", server.url(&format!("/{id}")))));
    let document = run_within(KILOBYTES, &args.iter().map(String::as_str).collect::<Vec<_>>()).json();
    assert_eq!(server.questions().len(), 6);
    let errors = format!("{:?}", errors(&document));
    assert!(
        !errors.contains(&server.port.to_string()),
        "a metrics endpoint was not read: {errors}"
    );
}

#[test]
fn unlimited_metrics_response_is_rejected() {
    let endless = "kafka_controller_zkmigrationstate{x=\"1\"} 1.0\n".repeat(10_000);
    for text in [endless, "x".repeat(100_000)] {
        let server = Server::new(move |_| (200, text.clone()));
        let probe = loopback::probe_at(&server.url("/metrics"), ClientSecurity::default());
        assert_eq!(scrape(&probe).expect_err("too much").kind, ErrorKind::TooLarge);
    }
}

#[test]
fn metrics_credentials_are_sent_only_to_configured_hosts() {
    let server = Server::new(|asked| match &asked.authorization {
        Some(_) => (
            200,
            "kafka_controller_kafkacontroller_zkmigrationstate 1.0\n".to_owned(),
        ),
        None => (401, String::new()),
    });
    let probe = |hosts: &[&str]| {
        let hosts = Hosts(hosts.iter().map(ToString::to_string).collect());
        let scrapes = MetricsSecurity {
            tls: None,
            authorization: Some(Secret::new("Basic hushhush")),
            hosts,
        };
        loopback::probe_at(
            &server.url("/metrics"),
            ClientSecurity {
                scrapes,
                ..ClientSecurity::default()
            },
        )
    };
    assert!(scrape(&probe(&["127.0.0.1"])).is_ok());
    let stranger = probe(&["kafka-1.example", "*.example"]);
    let error = scrape(&stranger).expect_err("no credentials");
    assert!(
        error.kind == ErrorKind::Denied && error.message.contains("isn't in auth.hosts"),
        "{error:?}"
    );

    let host = Host::new();
    host.write(
        "metrics.properties",
        "basic.auth.user.info=me:hushhush\nauth.hosts=*.prod.example, exporter\n",
    );
    let file = host.path("metrics.properties").display().to_string();
    let hosts = |more: &[&str]| {
        let args = [
            "-b",
            "b1.x:1",
            "-C",
            "1@c1.x:1",
            "--metrics",
            "7=http://m7.x/",
            "--metrics-config",
            &file,
        ];
        live(&[&args, more].concat()).expect("settings").access.scrapes.hosts
    };
    let named = hosts(&["--broker-metrics", "http://{host}:7071/metrics"]);
    for host in ["b1.x", "c1.x", "m7.x", "a.prod.example", "EXPORTER"] {
        assert!(named.include(host), "{host}");
    }
    for host in ["b2.x", "evil.example", "prod.example.evil", "exporter.evil", ""] {
        assert!(!named.include(host), "{host}");
    }
    assert!(hosts(&["--broker-metrics", "http://{host}.svc.local:7071/"]).include("b2.svc.local"));
    assert!(hosts(&["--broker-metrics", "http://jmx-{id}/"]).include("jmx-2"));
    assert!(!hosts(&["--broker-metrics", "http://jmx-{host}/"]).include("jmx-x.evil"));
}

#[test]
fn invalid_hosts_from_peers_are_ignored() {
    for host in [
        "a b",
        "a/b",
        "$(reboot)",
        "a'b",
        "a;b",
        "a@b",
        "",
        "a\u{202e}b",
        "-".repeat(300).as_str(),
    ] {
        assert_eq!(Endpoint::of_peer(host, 9092), None, "{host}");
    }
    assert_eq!(Endpoint::of_peer("kafka-1.example", 0), None);
    assert!(Endpoint::of_peer("fe80::1%eth0", 9092).is_some() && Endpoint::of_peer("b_1.Example", 9092).is_some());
    let voters = "1@$(reboot):9093,2@c2.example:9093";
    let configs = Configs {
        id: 1,
        properties: vec![("controller.quorum.voters".to_owned(), Some(voters.to_owned()))],
        ..Configs::default()
    };
    assert_eq!(configs.voters().map(|(id, _)| id).collect::<Vec<_>>(), [2]);
}

#[test]
fn tokens_in_urls_and_arguments_of_hooks_are_not_shown() {
    let host = Host::new();
    let url = "2=http://127.0.0.1:1/metrics?token=hushhush&hushhush";
    let args = [
        "config",
        "-ojson",
        "--metrics",
        url,
        "--on-slow",
        "/bin/page --key hushhush",
    ];
    let shown = crate::harness::binary::run_args(&args).json();
    assert_eq!(
        setting(&shown, "metrics").0[0],
        "2=http://127.0.0.1:1/metrics?token=***&***"
    );
    assert_eq!(setting(&shown, "on-slow").0, "/bin/page ***");
    let urls = "1=http://h/m?token=hushhush,2=http://i/m?token=hushhush,3=https://u:hushhush@j/m";
    let settings = Settings {
        all: vec![Setting {
            key: "metrics".to_owned(),
            value: Some(Value::Text(urls.to_owned())),
            origin: Origin::Flag,
        }],
        ..Settings::default()
    };
    assert_eq!(
        settings.all[0].redacted(),
        Some(Value::Text(
            "1=http://h/m?token=***,2=http://i/m?token=***,3=https://***@j/m".to_owned()
        ))
    );
    let recording = host.path("recording").display().to_string();
    let ran = run(&format!(
        "status -C 1@127.0.0.1:1 --metrics {url} --snapshot {recording} -ojson"
    ));
    assert!(
        ran.stdout.contains("token=***") && !ran.stdout.contains("hushhush"),
        "{}",
        ran.stdout
    );
    let recorded = fs::read_to_string(recording).expect("a recording");
    assert!(
        recorded.contains("token=***") && !recorded.contains("hushhush"),
        "{recorded}"
    );
}

#[test]
fn hooks_do_not_inherit_variables_with_secrets() {
    let held = HeldRehearsal::at("metadata-copied", "--brokers 2");
    held.host.write(
        "work/p.properties",
        "sasl.jaas.config=PlainLoginModule required password=${env:WORD};\nclient.id=${env:NAME}\n",
    );
    let told = held.host.path("told").display().to_string();
    let hook = format!("sh -c 'echo \"$WORD,$NAME\" > {told}'");
    let path = std::env::var("PATH").expect("a path");
    let ran = Command::new(env!("CARGO_BIN_EXE_kraft-check"))
        .current_dir(held.host.path("work"))
        .env_clear()
        .envs([("PATH", path.as_str()), ("WORD", "hushhush"), ("NAME", "name")])
        .args([
            "wait",
            "brokers-in-migration",
            "--interval",
            "200ms",
            "--command-config",
            "p.properties",
        ])
        .args(["--on-complete", &hook])
        .output()
        .expect("the binary starts");
    assert_eq!(ran.status.code(), Some(0), "{ran:?}");
    assert_eq!(fs::read_to_string(told).expect("the hook ran"), ",name\n");
}

#[test]
fn unencrypted_credentials_give_a_warning() {
    let host = Host::new();
    let warnings = |properties: &str, args: &[&str]| {
        host.write("p.properties", properties);
        let file = host.path("p.properties").display().to_string();
        let args: Vec<&str> = args
            .iter()
            .map(|arg| if *arg == "FILE" { file.as_str() } else { arg })
            .collect();
        let notices = live(&args).expect("settings").notices;
        notices
            .warnings
            .into_iter()
            .filter(|note| note.id == "credentials-unencrypted")
            .count()
    };
    let sasl = |mechanism: &str, module: &str| {
        format!(
            "security.protocol=SASL_PLAINTEXT\nsasl.mechanism={mechanism}\nsasl.jaas.config={module} required username=u \
             password=hushhush;\n"
        )
    };
    let plain = sasl("PLAIN", "PlainLoginModule");
    assert_eq!(warnings(&plain, &["-b", "b1.x:1", "--command-config", "FILE"]), 1);
    assert_eq!(warnings(&plain, &["-b", "localhost:1", "--command-config", "FILE"]), 0);
    let scram = sasl("SCRAM-SHA-512", "ScramLoginModule");
    assert_eq!(warnings(&scram, &["-b", "b1.x:1", "--command-config", "FILE"]), 0);
    let kerberos = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=GSSAPI\nsasl.kerberos.service.name=kafka\n\
        sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required useTicketCache=true;\n";
    assert_eq!(warnings(kerberos, &["-b", "b1.x:1", "--command-config", "FILE"]), 0);
    let basic = "basic.auth.user.info=me:hushhush\n";
    for (url, count) in [("http://m.x/", 1), ("https://m.x/", 0), ("http://127.0.0.1/", 0)] {
        let url = format!("1={url}");
        assert_eq!(
            warnings(basic, &["-b", "b:1", "--metrics", &url, "--metrics-config", "FILE"]),
            count,
            "{url}"
        );
    }
}

#[test]
fn slow_dns_makes_no_node_unreachable() {
    // Every lookup takes a second and resolves to this host.
    const SLOW: &str = "#define _GNU_SOURCE\n#include <dlfcn.h>\n#include <netdb.h>\n#include <unistd.h>\n\
        int getaddrinfo(const char *n, const char *s, const struct addrinfo *h, struct addrinfo **r) {\n\
        int (*next)(const char *, const char *, const struct addrinfo *, struct addrinfo **) = \
        dlsym(RTLD_NEXT, \"getaddrinfo\");\nsleep(1);\nreturn next(\"127.0.0.1\", s, h, r);\n}\n";
    let held = HeldRehearsal::at("metadata-copied", "--brokers 1");
    held.host.write("slow.c", SLOW);
    let source = held.host.path("slow.c");
    let library = held.host.path("slow.so").display().to_string();
    let compiled = Command::new("cc")
        .args(["-shared", "-fPIC", "-o", &library])
        .arg(source)
        .arg("-ldl")
        .status();
    assert!(compiled.expect("cc, which Rust links with").success());
    let config = fs::read_to_string(held.host.path("work/kraft-check.toml")).expect("a file");
    let brokers = config
        .lines()
        .find(|line| line.starts_with("bootstrap-server"))
        .expect("brokers");
    let port: String = brokers
        .split(':')
        .nth(1)
        .expect("a port")
        .chars()
        .take_while(char::is_ascii_digit)
        .collect();
    let names: Vec<String> = (1..=50).map(|name| format!("-b b{name}.example:{port}")).collect();
    let args = format!(
        "stage brokers-in-migration {} --request-timeout 5s -ojson",
        names.join(" ")
    );
    let ran = held.host.run(&[("LD_PRELOAD", &library)], &args);
    assert!(errors(&ran.json()).is_empty(), "{}", ran.stdout);
}

#[test]
fn few_open_files_make_no_node_unreachable() {
    let held = HeldRehearsal::at("metadata-copied", "--brokers 100");
    let command = "ulimit -n 64 && exec \"$0\" stage brokers-in-migration -ojson";
    let mut tool = Command::new("sh");
    tool.current_dir(held.host.path("work"))
        .env_clear()
        .args(["-c", command, env!("CARGO_BIN_EXE_kraft-check")]);
    let ran = tool.output().expect("the binary starts");
    assert_eq!(ran.status.code(), Some(0), "{}", String::from_utf8_lossy(&ran.stdout));
}

#[tokio::test]
async fn expensive_scram_login_does_not_delay_other_nodes() {
    let mut cluster = cluster(Version::V3_9, 3, 3, 0);
    cluster.start_controllers();
    cluster.advance(5_000);
    let cluster = SharedCluster::new(cluster);
    let mut guarded = Guarded::all(cluster, Guard::with(&["SCRAM-SHA-512"]), Some(scram("hushhush")));
    guarded.controllers = Arc::new(Guard {
        iterations: 100_000,
        own_salts: true,
        ..Guard::with(&["SCRAM-SHA-512"])
    });
    // A debug build takes a second to derive these keys. The listener derives them in advance.
    guarded.controllers.prepare("SCRAM-SHA-512", "probe", 3001);
    let plan = plan(&[1, 2, 3].into(), &[3001].into(), true);
    let plan = Plan {
        request_timeout: Duration::from_mins(1),
        ..plan
    };
    let probe = probe_at(&Arc::new(ConnectionPool::new(guarded)), &plan).await;
    let answered = |id: i32| {
        probe
            .nodes
            .iter()
            .find(|node| i32::from(node.endpoint.port) == id)
            .expect("a node")
    };
    let slow = answered(3001).quorum.at;
    assert!(answered(3001).quorum.result.is_ok(), "{:?}", answered(3001).quorum);
    for id in 1..=3 {
        let answer = &answered(id).metadata;
        assert!(
            answer.result.is_ok() && answer.at < slow,
            "broker {id} was delayed: {answer:?}"
        );
    }
}
