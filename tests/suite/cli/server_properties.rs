//! `--server-properties` and `-o properties` as files: what is read, what is written, and what never leaves them.

use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::sync::Arc;

use kraft_check::kafka::client_properties::java_properties::{latin1, parse};
use kraft_check::kafka::server_properties::ServerProperties;
use kraft_check::kafka::server_properties::edit::Edit;
use kraft_check::simulator::SharedCluster;
use proptest::prelude::*;
use tokio_rustls::TlsAcceptor;

use crate::harness::authority::{Authority, Leaf, server};
use crate::harness::binary::run_command;
use crate::harness::host::Host;
use crate::harness::sasl_server::{Guard, serve};
use crate::simulator::partitions::migrated_metadata;
use crate::simulator::rehearsed::HeldRehearsal;

/// With CR LF, a comment in ISO-8859-1, a continuation line, a repeated name, and secrets in the wrong places.
const FILE: &[u8] = b"# Z\xfcrich\r\nbroker.id = 1\r\nlisteners=\\\r\n  PLAINTEXT://192.0.2.1:9092\r\n\
    zookeeper.connect=old\r\nssl.key.password=hushhush\r\nhushhush\r\nbroker.rack=assl.key.password=hushhush\r\n\
    ! end\r\nzookeeper.connect=192.0.2.1:2181\r\nlog.dirs=/nowhere";

/// The simulated brokers report a log directory that no file of a test names.
const GATE_WITH_OWN_DATA: &str = "gate brokers-in-migration 1 --accept directories-moved";

fn held(phase: &str) -> HeldRehearsal {
    let held = HeldRehearsal::at(phase, "--brokers 2");
    let file = held.host.path("work/server.properties");
    fs::write(&file, FILE).expect("a file");
    fs::set_permissions(file, fs::Permissions::from_mode(0o640)).expect("a mode");
    held
}

#[test]
fn next_file_keeps_all_other_bytes_and_the_mode() {
    let held = held("quorum-up");
    let ran = held.host.run(
        &[],
        &format!("{GATE_WITH_OWN_DATA} --server-properties server.properties -o properties=new --snapshot s.json"),
    );
    assert_eq!(ran.code, 0, "{ran:?}");
    let new = held.host.path("work/new");
    let old = held.host.path("work/server.properties");
    assert_eq!(fs::read(old).expect("a file"), FILE);
    assert_eq!(fs::metadata(&new).expect("a file").permissions().mode() & 0o777, 0o640);
    let added = latin1(
        fs::read(new)
            .expect("a file")
            .strip_prefix(FILE)
            .expect("the old bytes"),
    );
    assert!(
        added.starts_with("\r\ncontroller.listener.names=CONTROLLER\r\n") && added.ends_with("enable=true\r\n"),
        "{added}"
    );
    assert!(
        ran.stdout.contains("  + zookeeper.metadata.migration.enable=true\n"),
        "{}",
        ran.stdout
    );
    assert!(
        ran.stdout
            .contains("Not checked: the disks, keystores and connections of broker 1"),
        "{}",
        ran.stdout
    );

    let snapshot = fs::read_to_string(held.host.path("work/s.json")).expect("a snapshot");
    assert!(!snapshot.contains("hushhush") && !ran.stdout.contains("hushhush"));
    let replayed = held
        .host
        .run(&[], &format!("{GATE_WITH_OWN_DATA} --from s.json -o json"))
        .json();
    assert_eq!(replayed["server_properties"]["fits"], true, "{replayed:#}");
}

/// The simulated nodes don't report their files.
#[test]
fn relative_directory_must_be_the_one_that_the_broker_reports() {
    let held = HeldRehearsal::at("metadata-copied", "--brokers 2 --files nodes");
    let file = fs::read_to_string(held.host.path("work/nodes/1.properties")).expect("a file");
    for (directory, code) in [("elsewhere", 2), ("/elsewhere", 2), ("kafka", 0), ("./lib/kafka", 0)] {
        held.host.write("work/next", format!("{file}\nlog.dirs={directory}\n"));
        let ran = held.host.run(
            &[],
            "gate brokers-migrated 1 --server-properties next -o properties=new",
        );
        assert_eq!(ran.code, code, "{directory}: {ran:?}");
    }
}

#[test]
fn controller_needs_the_user_of_the_nodes_as_a_super_user() {
    let held = HeldRehearsal::at("broker-2-on-kraft", "--brokers 2 --files nodes");
    let file = fs::read_to_string(held.host.path("work/nodes/3001.properties")).expect("a file");
    let authorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    for (rights, is_flawed) in [
        ("super.users=User:admin", true),
        ("", true),
        ("super.users=User:admin; User:ANONYMOUS", false),
        ("allow.everyone.if.no.acl.found=true", true),
    ] {
        held.host
            .write("work/next", format!("{file}\n{authorizer}\n{rights}\n"));
        let ran = held.host.run(&[], "gate restart 3001 --server-properties next");
        let expected = if is_flawed { (2, true) } else { (0, false) };
        assert_eq!(
            (ran.code, ran.stdout.contains("super.users lacks User:ANONYMOUS")),
            expected,
            "{rights}: {ran:?}"
        );
    }
}

#[test]
fn syntax_error_in_the_jaas_file_closes_the_gate_of_a_zookeeper_broker() {
    let held = HeldRehearsal::at("nothing-begun", "--brokers 3 --files nodes");
    let option = format!(
        "-Djava.security.auth.login.config={}",
        held.host.path("work/jaas.conf").display()
    );
    let module = "a.DigestLoginModule required password=\"hushhush\";";
    for (text, error) in [
        (format!("Client {{ {module} }};"), None),
        (
            format!("Client {{ {module} }};\nOther {{ {module} }}"),
            Some("line 2: expected ; after"),
        ),
        (
            format!("Client {{\n# the login\n{module} }};"),
            Some("line 2: a comment must begin with //"),
        ),
        (format!("\u{feff}\nClient {{ {module} }};"), Some("byte order mark")),
    ] {
        held.host.write("work/jaas.conf", &text);
        let gate = "gate restart 1 --server-properties nodes/1.properties";
        let ran = held.host.run(&[("KAFKA_OPTS", &option)], gate);
        assert_eq!(ran.code, if error.is_some() { 2 } else { 0 }, "{text}: {ran:?}");
        let is_named = |error| ran.stdout.contains(error) && ran.stdout.contains("jaas.conf");
        assert!(
            error.is_none_or(is_named) && !ran.stdout.contains("hushhush"),
            "{ran:?}"
        );
    }
}

#[test]
fn closed_gate_shows_the_changes_but_writes_nothing() {
    let held = held("quorum-up");
    let ran = held.host.run(
        &[],
        "gate brokers-migrated 1 --server-properties server.properties -o properties=new",
    );
    assert_ne!(ran.code, 0, "{ran:?}");
    assert!(!held.host.path("work/new").exists());
    let unchanged = held
        .host
        .run(&[], "gate brokers-in-migration 1 --server-properties server.properties");
    assert_eq!(unchanged.code, 2, "{unchanged:?}");
    assert!(
        unchanged.stdout.contains("the file starts a ZooKeeper broker"),
        "{}",
        unchanged.stdout
    );
}

#[test]
fn file_isnt_blamed_while_the_controllers_are_missing() {
    let held = held("nothing-begun");
    let answer = held.ask("gate brokers-in-migration 1 --server-properties server.properties -o properties=new");
    assert!(
        answer["retryable"] == true && answer["server_properties"]["fits"].is_null(),
        "{answer:#}"
    );
    assert_eq!(
        answer["not_tried"][0],
        "the whole file, because an earlier stage isn't complete"
    );
}

#[test]
fn next_file_names_zookeeper_if_no_node_does() {
    let mut held = HeldRehearsal::at("nothing-begun", "--brokers 2 --kafka 3.6");
    let first_gate = held.ask("gate quorum-provisioned --accept release-keeps-metadata");
    let address = first_gate["next_actions"][0]["config"]["set"]["zookeeper.connect"].as_str();
    let file = format!("broker.id=1\nzookeeper.connect={}\n", address.expect("an address"));
    held.host.write("work/next", &file);
    for phase in [
        "quorum-up",
        "broker-1-in-migration-mode",
        "broker-2-in-migration-mode",
        "metadata-copied",
        "broker-1-on-kraft",
        "broker-2-on-kraft",
    ] {
        held.go_on_to(phase);
    }
    let is_compared = |flag| held.ask(&format!("gate rollback 1 {flag}"))["comparisons"][0]["compared"].is_object();
    assert_eq!(["", "--server-properties next"].map(is_compared), [false, true]);
}

#[test]
fn file_of_a_controller_is_tried_while_the_first_ones_run() {
    try_file_of_last_controller("--fault 3003=refuse");
}

#[test]
fn file_of_a_controller_is_tried_before_the_quorum_has_a_majority() {
    try_file_of_last_controller("--fault 3002=down --fault 3003=down");
}

fn try_file_of_last_controller(faults: &str) {
    let held = HeldRehearsal::at("quorum-up", faults);
    // The simulator keeps the port of a stopped node.
    held.host
        .write("work/lines", "listeners=CONTROLLER://:0\nlog.dirs=/nowhere");
    let written = held.ask("gate quorum-provisioned 3003 --server-properties lines -o properties=next");
    assert_eq!(written["verdict"], "open", "{:#}", written["problems"]);
    let unformatted = held.ask("gate quorum-provisioned 3003 --server-properties next");
    assert_eq!(
        unformatted["problems"][0]["id"], "disk-fits",
        "{:#}",
        unformatted["problems"]
    );
}

#[test]
fn host_with_the_data_of_the_node_tries_its_disk_and_connections() {
    let held = HeldRehearsal::at("quorum-up", "--brokers 2");
    let cluster_id = held.ask("status")["cluster"]["id"].as_str().expect("an id").to_owned();
    let change = held.ask("gate brokers-in-migration 1")["next_actions"][0]["config"]["set"].clone();
    let data = held.host.path("work");
    let ask = |meta: &str, last_line: &str| {
        let lines = change.as_object().expect("lines").iter();
        let lines: Vec<String> = lines
            .map(|(name, it)| format!("{name}={}\n", it.as_str().expect("text")))
            .collect();
        let file = format!(
            "broker.id=1\nlog.dirs={}\nzookeeper.connect=127.0.0.1:1\n",
            data.display()
        );
        fs::write(data.join("next"), file + &lines.concat() + last_line).expect("a file");
        fs::write(data.join("meta.properties"), format!("cluster.id={cluster_id}\n{meta}")).expect("a file");
        held.ask(&format!("{GATE_WITH_OWN_DATA} --server-properties next"))
    };
    let refused = ask("version=0\nbroker.id=1", "");
    assert_eq!(refused["problems"][0]["id"], "node-reaches-peers", "{refused:#}");
    let message = refused["problems"][0]["message"].as_str().expect("text");
    assert!(
        message.contains("line 3: ZooKeeper at 127.0.0.1:1: connection refused"),
        "{message}"
    );

    let further = format!("log.dirs={0},{0}/other", data.display());
    fs::create_dir(data.join("other")).expect("a directory");
    fs::write(data.join("other/meta.properties"), "version=0\nbroker.id=2").expect("a file");
    let foreign = ask("version=0\nbroker.id=1", &further);
    assert_eq!(foreign["problems"][0]["id"], "disk-fits", "{foreign:#}");
    assert!(
        foreign["summary"].as_str().expect("text").contains("belongs to node 2"),
        "{foreign:#}"
    );
}

/// Returns the port of a controller with `SASL_SSL`.
fn listening_controller(leaf: &Leaf, guard: Arc<Guard>) -> u16 {
    let listener = support::ports::blocking_listener();
    let acceptor = TlsAcceptor::from(Arc::new(server(leaf)));
    let port = listener.local_addr().expect("an address").port();
    listener.set_nonblocking(true).expect("a socket for Tokio");
    std::thread::spawn(move || {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()
            .expect("a runtime");
        runtime.block_on(async {
            let cluster = SharedCluster::new(migrated_metadata(&[]));
            let listener = tokio::net::TcpListener::from_std(listener).expect("a listener");
            while let Ok((tcp, _)) = listener.accept().await {
                let tls = acceptor.accept(tcp);
                let guard = Arc::clone(&guard);
                let cluster = cluster.clone();
                tokio::spawn(async move { serve(tls.await?, guard, cluster, 3001).await });
            }
        });
    });
    port
}

#[test]
fn mechanism_and_login_of_a_jaas_file_are_tried_over_tls() {
    const PLAIN: &str = "sasl.mechanism.controller.protocol=PLAIN";
    let held = HeldRehearsal::at("quorum-up", "--brokers 2");
    let authority = Authority::new("authority");
    let guard = Arc::new(Guard::with(&["PLAIN"]));
    let port = listening_controller(&authority.issue(&["127.0.0.1"]), Arc::clone(&guard));
    let cluster_id = held.ask("status")["cluster"]["id"].as_str().expect("an id").to_owned();
    held.host.write(
        "work/meta.properties",
        format!("cluster.id={cluster_id}\nversion=0\nbroker.id=1"),
    );
    held.host.write("work/ca.pem", authority.pem());
    let file = format!(
        "broker.id=1\nlog.dirs={}\nzookeeper.connect=127.0.0.1:1\nzookeeper.metadata.migration.enable=true\n\
         controller.quorum.voters=3001@127.0.0.1:{port},3002@127.0.0.1:{port},3003@127.0.0.1:{port}\n\
         controller.listener.names=SECURE\nlistener.security.protocol.map=PLAINTEXT:PLAINTEXT,SECURE:SASL_SSL\n\
         ssl.truststore.type=PEM\nssl.truststore.location=ca.pem\n",
        held.host.path("work").display()
    );
    let ask = |line: &str, jaas: &str| {
        held.host.write("work/next", format!("{file}{line}"));
        let jaas = jaas.replace("Plain", "org.apache.kafka.common.security.plain.Plain");
        held.host.write(
            "work/jaas",
            jaas.replace("Scram", "org.apache.kafka.common.security.scram.Scram"),
        );
        let options = [("KAFKA_OPTS", "-Djava.security.auth.login.config=jaas")];
        let ran = held.host.run(
            &options,
            &format!("{GATE_WITH_OWN_DATA} --server-properties next -o json"),
        );
        assert!(
            !ran.stdout.contains("hushhush") && !ran.stdout.contains("kafka-acls.sh"),
            "{}",
            ran.stdout
        );
        ran.json()["summary"].as_str().expect("text").to_owned()
    };
    let without_mechanism = ask("", "");
    assert!(
        without_mechanism.contains("sasl.mechanism.controller.protocol must be"),
        "{without_mechanism}"
    );
    assert!(
        without_mechanism.contains("enables PLAIN, but not GSSAPI"),
        "{without_mechanism}"
    );
    let without_user = ask(PLAIN, "KafkaServer { PlainLoginModule required user_probe=hushhush; };");
    assert!(
        without_user.contains("listener.name.secure.plain.sasl.jaas.config is missing"),
        "{without_user}"
    );

    // The section of the listener comes first, and PLAIN takes the user of any module.
    let sections = "KafkaServer { PlainLoginModule required username=probe password=hushhush; };\n\
        secure.KafkaServer { ScramLoginModule required username=other password=hushhush; };";
    let rejected = ask(PLAIN, sections);
    assert!(rejected.contains("PLAIN login as other was rejected"), "{rejected}");
    assert_eq!(guard.with_stats(|stats| (stats.accepted, stats.rejected)), (0, 1));
    ask(PLAIN, &sections.replace("secure.", "unused."));
    assert_eq!(guard.with_stats(|stats| (stats.accepted, stats.rejected)), (3, 1));

    // The disk of a stopped broker decides whether this cluster gets its login.
    let stopped = HeldRehearsal::at("quorum-up", "--brokers 2 --fault 1=down");
    let jaas = format!(
        "-Djava.security.auth.login.config={}",
        held.host.path("work/jaas").display()
    );
    let authority = held.host.path("work/ca.pem");
    stopped.host.write(
        "work/next",
        format!("{file}{PLAIN}").replace("ca.pem", &authority.display().to_string()),
    );
    let status = stopped.ask("status");
    for (id, logins) in [("other", 3), (status["cluster"]["id"].as_str().expect("an id"), 6)] {
        held.host.write(
            "work/meta.properties",
            format!("cluster.id={id}\nversion=0\nbroker.id=1"),
        );
        let ran = stopped
            .host
            .run(&[("KAFKA_OPTS", &jaas)], "gate restart 1 --server-properties next");
        assert_eq!(ran.stdout.contains("belongs to the cluster"), id == "other", "{ran:?}");
        assert_eq!(guard.with_stats(|stats| stats.accepted), logins, "{ran:?}");
    }
}

#[test]
fn readable_login_of_a_node_never_goes_to_the_hosts_of_an_untrusted_file() {
    let host = Host::with("bootstrap-server = \"127.0.0.1:1\"");
    let ask = |protocol: &str, lines: &str, flags: &str| {
        let file = format!("broker.id=1\nlisteners={protocol}://b1:9092\nsecurity.inter.broker.protocol={protocol}\n");
        host.write(
            "work/next",
            format!("{file}sasl.mechanism.inter.broker.protocol={lines}"),
        );
        host.run(&[], &format!("gate restart 1 --server-properties next {flags}"))
    };
    for protocol in ["SASL_PLAINTEXT", "SASL_SSL"] {
        let refused = ask(protocol, "PLAIN", "");
        assert!(refused.code == 78 && refused.stderr.contains("--config"), "{refused:?}");
    }
    for ran in [
        ask("SASL_PLAINTEXT", "PLAIN", "--config kraft-check.toml"),
        ask("SASL_PLAINTEXT", "SCRAM-SHA-512", ""),
        ask("SASL_SSL", "PLAIN\nssl.truststore.location=ca.p12", ""),
    ] {
        assert_ne!(ran.code, 78, "{ran:?}");
    }
}

#[test]
fn broker_that_is_down_must_not_start_with_a_file_that_has_closed_its_gate() {
    let held = HeldRehearsal::at("broker-3-on-kraft", "--brokers 3 --fault 2=down");
    let cluster_id = held.ask("status")["cluster"]["id"].as_str().expect("an id").to_owned();
    held.host.write(
        "work/meta.properties",
        format!("cluster.id={cluster_id}\nversion=0\nbroker.id=2"),
    );
    let file = "process.roles=broker\nnode.id=2\nlisteners=PLAINTEXT://127.0.0.1:9092\n\
        controller.listener.names=CONTROLLER\nlistener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT\n\
        controller.quorum.voters=3001@127.0.0.1:1,3002@127.0.0.1:1,3003@127.0.0.1:1\nlog.dirs=";
    held.host
        .write("work/next", format!("{file}{}", held.host.path("work").display()));
    for gate in ["rollback", "restart"] {
        let answer = held.ask(&format!("gate {gate} 2 --server-properties next -o properties=new"));
        let actions: Vec<_> = answer["next_actions"]
            .as_array()
            .expect("actions")
            .iter()
            .map(|it| &it["id"])
            .collect();
        assert_eq!(actions, ["open-connection", "accept-risk"], "{answer:#}");
        assert!(
            answer["next_actions"][0]["config"]["set"]["controller.quorum.voters"].is_string(),
            "{answer:#}"
        );
    }
}

#[test]
fn acceptance_with_a_code_covers_one_flaw() {
    let held = HeldRehearsal::at("quorum-up", "--brokers 2 --files nodes");
    let file = fs::read_to_string(held.host.path("work/nodes/1.properties")).expect("a file");
    let ask = |lines: &str, flags: &str| {
        held.host.write("work/next", format!("{file}\n{lines}\n"));
        held.host
            .run(&[], &format!("gate restart 1 --server-properties next {flags}"))
    };
    let closed = ask("num.io.threads=0", "");
    let (_, rest) = closed.stdout.rsplit_once("--accept ").expect("an acceptance");
    let flag = format!("--accept {}", rest.split('.').next().expect("a code"));
    assert_eq!(ask("# another line\nnum.io.threads=0", &flag).code, 0);
    assert_eq!(ask("num.io.threads=-3", &flag).code, 2);
    let of_other_check = flag.replace("file-is-valid", "plug-ins-load");
    assert_eq!(ask("num.io.threads=0", &of_other_check).code, 2);
    assert_eq!(ask("num.io.threads=0\nnum.network.threads=0", &flag).code, 2);
    assert_eq!(ask("num.io.threads=0", "--accept file-is-valid").code, 2);
    assert_eq!(ask("", "--accept file-is-valid:zzz").code, 64);
    for harmful in ["broker.id=2", "process.roles=broker"] {
        let ran = ask(harmful, "");
        assert!(
            ran.code == 2 && !ran.stdout.contains("--accept file-fits-step:"),
            "{ran:?}"
        );
    }
}

#[test]
fn controllers_that_have_not_started_dont_hide_a_flaw() {
    let held = HeldRehearsal::at(
        "quorum-up",
        "--brokers 2 --files nodes --fault 3002=down --fault 3003=down",
    );
    let file = fs::read_to_string(held.host.path("work/nodes/3002.properties")).expect("a file");
    held.host.write("work/next", format!("{file}\nnum.io.threads=0\n"));
    let summary = held.ask("gate quorum-provisioned 3002 --server-properties next")["summary"].to_string();
    assert!(summary.contains("num.io.threads"), "{summary}");
}

#[test]
fn stopped_broker_can_have_another_name_in_the_addresses() {
    let held = HeldRehearsal::at("metadata-copied", "--brokers 3 --fault 1=down");
    let status = held.ask("status");
    let address = |index: usize| status["nodes"][index]["endpoint"].as_str().expect("an address");
    let alias = address(0).replace("127.0.0.1", "localhost");
    let ask = |others: &str| {
        let addresses = format!("-b {alias},{}{others}", address(1));
        let question = format!("gate brokers-migrated 1 {addresses} --accept process-ended");
        held.host.run(&[], &question)
    };
    assert_eq!(ask("").code, 0, "{:?}", ask(""));
    assert_eq!(ask(",127.0.0.1:1").code, 3, "a further broker can be down");
}

#[test]
fn wrong_use_gets_one_sentence() {
    let held = held("quorum-up");
    symlink("server.properties", held.host.path("work/link")).expect("a link");
    for (name, bytes) in [
        ("utf16", &b"\xff\xfeb\0r\0"[..]),
        ("client", b"acks=all"),
        ("long", "KAFKA_A=1\n".repeat(60_000).as_bytes()),
        ("wide", format!("log.dirs={}", "/a,".repeat(60_000)).as_bytes()),
        ("escape", b"log.dirs=C:\\users"),
    ] {
        fs::write(held.host.path(&format!("work/{name}")), bytes).expect("a file");
    }
    for (line, code, words) in [
        (
            "gate restart 1 --server-properties server.properties -o properties=link",
            64,
            "never changes this file",
        ),
        (
            "gate restart 1 --server-properties server.properties --snapshot link",
            64,
            "never changes this file",
        ),
        (
            "gate restart 1 --server-properties server.properties -o properties",
            64,
            "name a file",
        ),
        (
            "gate restart 1,2 --server-properties server.properties",
            64,
            "needs one node",
        ),
        (
            "gate remove-broker 1 --server-properties server.properties",
            64,
            "starts a node",
        ),
        ("status -o properties=new", 64, "needs a gate with --server-properties"),
        ("gate restart 1 --server-properties long", 78, "more than 10000 lines"),
        (
            "gate restart 1 --server-properties wide",
            78,
            "line 1 has more than 500 items",
        ),
        ("gate restart 1 --server-properties missing", 78, "can't read the file"),
        (
            "gate restart 1 --server-properties utf16",
            78,
            "isn't a properties file",
        ),
        (
            "gate restart 1 --server-properties client",
            78,
            "no setting of a Kafka server",
        ),
        (
            "gate restart 1 --server-properties escape",
            78,
            "line 1: log.dirs: invalid",
        ),
    ] {
        let ran = held.host.run(&[], line);
        assert!(
            ran.code == code && ran.stderr.contains(words) && ran.stderr.lines().count() == 1,
            "{line}: {ran:?}"
        );
    }
    assert_eq!(
        fs::read(held.host.path("work/server.properties")).expect("a file"),
        FILE
    );
}

proptest! {
    /// `tests/consumers/java.rs` compares `parse` with Java.
    #[test]
    fn edit_changes_one_value_as_java_reads_it(
        text in r"([ab]{1,2}|[=: #!]|\\|\\\\|\n|\r\n|\r|\x{fc}){0,24}",
        value in r"[a-z\\=#\x{fc}\x{1f600}]{0,4}",
    ) {
        let bytes: Vec<u8> = text.chars().map(|c| u8::try_from(c).expect("ISO-8859-1")).collect();
        let read = |bytes: &[u8]| {
            let mut properties = parse(&latin1(bytes)).expect("no escapes");
            for value in properties.values_mut() {
                *value = value.trim_matches(|c| c <= ' ').to_owned();
            }
            // Java reads a lone backslash at the end of a file as an empty name.
            properties.remove("");
            properties
        };
        let (file, mut expected) = (ServerProperties::parse(bytes.clone()).expect("a file"), read(&bytes));
        let mut own = file.properties();
        own.remove("");
        prop_assert_eq!(&own, &expected);
        let edited = file.edited(&[Edit::Set { name: "a".to_owned(), value: value.clone() }, Edit::Remove("b")]).expect("a file");
        expected.insert("a".to_owned(), value);
        expected.remove("b");
        prop_assert_eq!(read(edited.bytes()), expected);
    }
}

#[test]
fn file_of_a_new_controller_is_readable_under_any_umask() {
    let held = held("nothing-begun");
    let mut shell = std::process::Command::new("sh");
    let free = support::ports::blocking_listener().local_addr().expect("an address");
    let gate = format!("gate quorum-provisioned 3001 -C 3001@{free} --expect-controllers 3001 -o properties=new");
    let line = &format!("umask 077 && exec \"$0\" {gate}");
    shell.current_dir(held.host.path("work")).env_clear();
    shell.args(["-c", line, env!("CARGO_BIN_EXE_kraft-check")]);
    let ran = run_command(shell);
    assert_eq!(ran.code, 0, "{ran:?}");
    let written = fs::metadata(held.host.path("work/new")).expect("a file");
    assert_eq!(written.permissions().mode() & 0o777, 0o644);
}
