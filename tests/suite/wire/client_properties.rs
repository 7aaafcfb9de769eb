//! Client properties: their effect, precedence and warnings, and that secrets stay hidden.

use std::fs::{Permissions, set_permissions};
use std::os::unix::fs::PermissionsExt;

use serde_json::json;
use support::errors::errors;

use crate::harness::host::{Host, setting};
use crate::wire::logins_set::{access, live};

/// Port 1 refuses the connection immediately.
const PROBE_ARGS: &str = "stage finalized -b 127.0.0.1:1 --timeout 1s";

fn host(properties: &str) -> Host {
    let host = Host::new();
    private(&host, "client.properties", properties);
    host
}

fn private(host: &Host, name: &str, text: &str) {
    host.write(&format!("work/{name}"), text);
    set_permissions(host.path(&format!("work/{name}")), Permissions::from_mode(0o600)).expect("permissions");
}

/// Returns the id and message of each warning in the report.
fn warnings(host: &Host, more: &str) -> Vec<(String, String)> {
    let report = host
        .run(
            &[],
            &format!("{PROBE_ARGS} --command-config client.properties {more} -o json"),
        )
        .json();
    let warnings = report["warnings"].as_array().expect("warnings").iter();
    let text = |value: &serde_json::Value| value.as_str().expect("a text").to_owned();
    warnings
        .map(|warning| (text(&warning["id"]), text(&warning["message"])))
        .collect()
}

fn refused(host: &Host, variables: &[(&str, &str)], words: &[&str]) {
    for command in [PROBE_ARGS, "config"] {
        let ran = host.run(variables, &format!("{command} --command-config client.properties -vv"));
        assert_eq!(ran.code, 78, "{ran:?}");
        for word in words {
            assert!(ran.error().contains(word), "{} lacks {word:?}", ran.error());
        }
        assert!(!format!("{ran:?}").contains("hushhush"), "{ran:?}");
    }
}

fn pem() -> String {
    let key = rcgen::KeyPair::generate().expect("a key");
    rcgen::CertificateParams::new(vec!["ca.example".to_owned()])
        .and_then(|params| params.self_signed(&key))
        .expect("a certificate")
        .pem()
}

#[test]
fn security_protocol_determines_tls_and_sasl() {
    let host = Host::new();
    host.write("ca.pem", pem());
    let ca = host.path("ca.pem").display().to_string();
    for (protocol, is_tls) in [
        ("PLAINTEXT", false),
        ("plaintext", false),
        ("SSL", true),
        ("ssl", true),
        ("SASL_PLAINTEXT", false),
        ("SASL_SSL", true),
    ] {
        let jaas = "sasl.mechanism=PLAIN\nsasl.jaas.config=PlainLoginModule required username=u password=hushhush;";
        let text =
            format!("security.protocol={protocol}\nssl.truststore.location={ca}\nssl.truststore.type=PEM\n{jaas}\n");
        let access = access(&host, &text).expect("properties");
        assert_eq!(access.brokers.tls.is_some(), is_tls, "{protocol}");
        assert_eq!(
            access.brokers.login.is_some(),
            protocol.starts_with("SASL"),
            "{protocol}"
        );
        assert_eq!(
            access.controllers.tls.is_some(),
            is_tls,
            "controllers use the brokers' properties by default"
        );
        assert!(!format!("{access:?}").contains("hushhush"));
    }
    // A truststore that isn't needed isn't opened.
    let nowhere = "security.protocol=PLAINTEXT\nssl.truststore.location=/no/such/file\n";
    assert!(access(&host, nowhere).expect("properties").brokers.tls.is_none());
    let inline = pem().trim().replace('\n', "\\n");
    let text = format!("security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.certificates={inline}\n");
    assert!(access(&host, &text).expect("properties").brokers.tls.is_some());
}

#[test]
fn controllers_can_have_their_own_properties_file() {
    let host = Host::new();
    host.write(
        "brokers",
        "security.protocol=PLAINTEXT\nclient.id=of-brokers\nbootstrap.controllers=a:1\n",
    );
    host.write(
        "controllers",
        "client.id=of-controllers\nbootstrap.controllers=c:1\nbootstrap.servers=x:1\n",
    );
    let brokers = host.path("brokers").display().to_string();
    let controllers = host.path("controllers").display().to_string();
    let asked = live(&[
        "-b",
        "b:1",
        "--command-config",
        &brokers,
        "--controller-command-config",
        &controllers,
    ]);
    let asked = asked.expect("properties");
    assert_eq!(asked.access.brokers.client_id.as_deref(), Some("of-brokers"));
    assert_eq!(asked.access.controllers.client_id.as_deref(), Some("of-controllers"));
    assert_eq!(asked.plan.controllers[0].endpoint.to_string(), "c:1");
    assert_eq!(asked.plan.brokers[0].endpoint.to_string(), "b:1");
    let asked = live(&["--command-config", &brokers, "-X", "client.id=typed"]).expect("properties");
    assert_eq!(asked.access.brokers.client_id.as_deref(), Some("typed"));
    assert_eq!(asked.plan.controllers[0].endpoint.to_string(), "a:1");
    // The credentials of the config file stay with a typed address, but not its controllers.
    host.write("config.toml", format!("command-config = '{brokers}'\n"));
    let config = host.path("config.toml").display().to_string();
    let asked = live(&["--config", &config, "-b", "w:1"]).expect("properties");
    assert_eq!(asked.access.brokers.client_id.as_deref(), Some("of-brokers"));
    assert!(asked.plan.controllers.is_empty(), "{:?}", asked.plan.controllers);
}

#[test]
fn properties_provide_default_addresses_and_timeouts() {
    let host = Host::new();
    let text = "bootstrap.servers = PLAINTEXT://p:1, q:2\nrequest.timeout.ms=1500\ndefault.api.timeout.ms=45000\n\
                socket.connection.setup.timeout.ms=700\n";
    host.write("client.properties", text);
    let file = host.path("client.properties").display().to_string();
    let told = |more: &[&str]| {
        let asked = live(&[&["--command-config", &file], more].concat()).expect("properties");
        let brokers: Vec<String> = asked
            .plan
            .brokers
            .iter()
            .map(|broker| broker.endpoint.to_string())
            .collect();
        (
            brokers.join(","),
            asked.plan.request_timeout.as_millis(),
            asked.timeout.as_millis(),
        )
    };
    assert_eq!(told(&[]), ("p:1,q:2".to_owned(), 1500, 45_000));
    assert_eq!(
        told(&["-b", "t:1", "--request-timeout", "2s", "-t", "3s"]),
        ("t:1".to_owned(), 2000, 3000)
    );
    let typed = [
        "-X",
        "bootstrap.servers=x:1",
        "-X",
        "request.timeout.ms=9",
        "-X",
        "default.api.timeout.ms=8",
    ];
    assert_eq!(told(&typed), ("x:1".to_owned(), 9, 8));
    assert_eq!(
        told(&[&typed[..], &["-b", "t:1"]].concat()).0,
        "t:1",
        "a flag takes precedence over -X"
    );
    host.write(
        "client.properties",
        "bootstrap.servers=p:1\nsocket.connection.setup.timeout.ms=700\n",
    );
    assert_eq!(told(&[]), ("p:1".to_owned(), 700, 30_000));
    // The environment takes precedence over the file, and `-X` over both.
    let host = self::host("bootstrap.servers=127.0.0.1:1\n");
    let asked = |variables: &[(&str, &str)], more: &str| {
        let args = format!("stage finalized --timeout 1s --command-config client.properties {more} -o json");
        errors(&host.run(variables, &args).json())[0]["message"].to_string()
    };
    assert!(asked(&[], "").contains("127.0.0.1:1: "));
    let environment = [("KRAFT_CHECK_BOOTSTRAP_SERVER", "127.0.0.1:2")];
    assert!(asked(&environment, "").contains("127.0.0.1:2: "));
    assert!(asked(&environment, "-X bootstrap.servers=127.0.0.1:3").contains("127.0.0.1:3: "));
}

/// Invalid properties, and what the error message must contain.
const REFUSED: &[(&str, &[&str])] = &[
    ("security.protocol=TLS", &["security.protocol", "'TLS'", "SASL_SSL"]),
    (
        "ssl.engine.factory.class=com.example.Engine",
        &["ssl.engine.factory.class", "Java classes"],
    ),
    ("ssl.provider=BCFIPS", &["ssl.provider", "remove this property"]),
    ("security.providers=com.example.P", &["security.providers"]),
    (
        "sasl.client.callback.handler.class=software.amazon.msk.auth.iam.IAMClientCallbackHandler",
        &["sasl.client.callback"],
    ),
    ("sasl.login.class=com.example.Login", &["sasl.login.class"]),
    (
        "config.providers=vault\nconfig.providers.vault.class=com.example.Vault",
        &["config.providers.vault.class", "FileConfig"],
    ),
    ("config.providers=vault", &["requires config.providers.vault.class"]),
    ("request.timeout.ms=-1", &["request.timeout.ms", "'-1'", "milliseconds"]),
    ("default.api.timeout.ms=1m", &["default.api.timeout.ms", "'1m'"]),
    ("client.dns.lookup=first", &["client.dns.lookup", "'first'"]),
    ("client.id=a\\u0007b", &["client.id"]),
    ("a=\\u12", &["four hexadecimal digits"]),
    (
        "security.protocol=SSL\nssl.truststore.location=/no/hay",
        &["ssl.truststore.location", "/no/hay", "No such file"],
    ),
    (
        "security.protocol=SSL\nssl.keystore.location=/",
        &["ssl.keystore.location", "Is a directory"],
    ),
    (
        "security.protocol=SSL\nssl.keystore.key=hushhush",
        &["ssl.keystore.certificate.chain", "required"],
    ),
    (
        "security.protocol=SSL\nssl.truststore.certificates=hushhush",
        &["ssl.truststore.certificates", "-----BEGIN"],
    ),
    (
        "security.protocol=SSL\nssl.protocol=TLSv1",
        &["ssl.protocol", "'TLSv1'", "TLSv1.3"],
    ),
    (
        "security.protocol=SSL\nssl.protocol=TLSv1.2\nssl.enabled.protocols=TLSv1.3",
        &["ssl.enabled.protocols", "must include TLSv1.2"],
    ),
    (
        "security.protocol=SSL\nssl.endpoint.identification.algorithm=none",
        &["identification.algorithm", "'none'", "https"],
    ),
    (
        "ssl.key.password=${file:/no/hay:key}",
        &["ssl.key.password", "/no/hay", "No such file"],
    ),
    ("ssl.key.password=${env:NO_HAY}", &["ssl.key.password", "NO_HAY"]),
    (
        "ssl.key.password=${hushhush:x}",
        &["ssl.key.password", "unknown config provider"],
    ),
    (
        "ssl.key.password=${directory:/etc:../passwd}",
        &["ssl.key.password", "invalid file name"],
    ),
    (
        "zookeeper.ssl.client.enable=yes",
        &["zookeeper.ssl.client.enable", "must be true or false"],
    ),
    (
        "zookeeper.ssl.truststore.location=/none",
        &["zookeeper.ssl.truststore.location", "No such file"],
    ),
];

#[test]
fn invalid_properties_are_one_line_errors_with_exit_code_78() {
    for (text, words) in REFUSED {
        refused(&host(text), &[], &[*words, &["client.properties"]].concat());
    }
    let host = self::host("bootstrap.servers=broker");
    let ran = host.run(&[], "config --command-config client.properties");
    assert!(
        ran.code == 78
            && ran
                .error()
                .contains("client.properties: bootstrap.servers: 'broker' has no port"),
        "{ran:?}"
    );
    let host = Host::new();
    refused(
        &host,
        &[],
        &["client.properties", "can't read the file", "No such file"],
    );
    host.write("work/client.properties", "#".repeat(2 * 1024 * 1024));
    refused(&host, &[], &["client.properties", "1048576"]);
    host.write(
        "work/client.properties",
        "security.protocol=SSL\nssl.truststore.location=store",
    );
    host.write("work/store", "garbage, and the password is hushhush");
    refused(&host, &[], &["ssl.truststore.location", "store"]);
}

#[test]
fn ignored_properties_are_listed_only_with_vv() {
    let host =
        host("acks=all\ngroup.id=g\ncom.example.thing=hushhush\nssl.trustmanager.algorithm=PKIX\nsasl.kerberos.x=y\n");
    let run = |more: &str| host.run(&[], &format!("{PROBE_ARGS} --command-config client.properties {more}"));
    assert_eq!(
        (run("").code, run("").stderr.as_str(), run("-v").stderr.as_str()),
        (3, "", "")
    );
    let twice = run("-vv");
    let line = "kraft-check: client.properties: ignored properties: acks, com.example.thing, group.id, sasl.kerberos.x, \
                ssl.trustmanager.algorithm\n";
    assert_eq!(twice.stderr, line);
    // Only the duration of the probes may differ.
    let untimed = |text: &str| {
        text.lines()
            .filter(|line| !line.contains(" ms: "))
            .map(str::to_owned)
            .collect()
    };
    let [once, twice]: [Vec<_>; 2] = [untimed(&run("-v --findings").stdout), untimed(&twice.stdout)];
    assert!(once.len() > 2 && once == twice, "{once:?} {twice:?}");
    assert_eq!(warnings(&host, ""), []);
}

#[test]
fn misspelled_and_librdkafka_properties_are_warnings() {
    for (text, key, meant) in [
        ("securty.protocol=SSL", "securty.protocol", "'security.protocol'"),
        (
            "ssl.truststore.locaton=x",
            "ssl.truststore.locaton",
            "'ssl.truststore.location'",
        ),
        (
            "ssl_keystore_location=x",
            "ssl_keystore_location",
            "'ssl.keystore.location'",
        ),
        ("sasl.mechanisms=PLAIN", "sasl.mechanisms", "sasl.mechanism"),
        ("ssl.ca.location=x", "ssl.ca.location", "ssl.truststore.location"),
        ("sasl.password=${env:X}", "sasl.password", "sasl.jaas.config"),
    ] {
        let all = warnings(&host(&format!("security.protocol=PLAINTEXT\n{text}\n")), "");
        let [(id, message)] = all.as_slice() else {
            panic!("{text}: {all:?}")
        };
        assert_eq!(id, "property-near-miss", "{text}");
        assert!(
            message.contains(key) && message.contains(meant) && message.contains("client.properties"),
            "{message}"
        );
    }
}

#[test]
fn unsafe_or_ineffective_properties_are_warnings() {
    let ids = |text: &str| {
        warnings(&host(text), "")
            .into_iter()
            .map(|(id, _)| id)
            .collect::<Vec<_>>()
    };
    // Not every host has root certificates, so this test brings a truststore.
    let inline = pem().trim().replace('\n', "\\n");
    let unverified = format!(
        "security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.certificates={inline}\n\
                              ssl.endpoint.identification.algorithm=\n"
    );
    let unverified = unverified.as_str();
    assert_eq!(ids(unverified), ["hostname-not-verified"]);
    // Without TLS, there is no hostname verification to warn about.
    assert_eq!(
        ids("security.protocol=PLAINTEXT\nssl.endpoint.identification.algorithm=\n"),
        [""; 0]
    );
    assert_eq!(
        ids("ssl.truststore.location=x\n"),
        ["property-not-heeded"],
        "security.protocol is missing"
    );
    assert_eq!(
        ids("client.dns.lookup=resolve_canonical_bootstrap_servers_only"),
        ["property-not-heeded"]
    );
    let host = host(unverified);
    for command in [
        "status -b 127.0.0.1:1 --timeout 1s",
        "wait finalized -b 127.0.0.1:1 --timeout 2s --interval 1s -q",
    ] {
        let ran = host.run(
            &[],
            &format!("{command} --command-config client.properties -o json=out.json"),
        );
        let written = std::fs::read_to_string(host.path("work/out.json")).expect("a document");
        assert!(written.contains("hostname-not-verified"), "{ran:?} {written}");
    }
}

#[test]
fn secrets_in_a_file_readable_by_others_are_a_warning() {
    let secret = "security.protocol=PLAINTEXT\nssl.key.password=hushhush\n";
    let open = |host: &Host| {
        let file = host.path("work/client.properties");
        set_permissions(file, Permissions::from_mode(0o640)).expect("permissions");
    };
    let host = self::host(secret);
    assert_eq!(warnings(&host, ""), []);
    open(&host);
    let [(id, message)] = &warnings(&host, "")[..] else {
        panic!("one warning")
    };
    assert_eq!(id, "secret-file-readable");
    assert!(message.contains("ssl.key.password") && message.contains("chmod 600") && !message.contains("hushhush"));
    private(&host, "pw", "key=hushhush");
    private(
        &host,
        "client.properties",
        "security.protocol=PLAINTEXT\nssl.key.password=${file:pw:key}\n",
    );
    open(&host);
    assert_eq!(warnings(&host, ""), []);
}

#[test]
fn config_providers_resolve_files_variables_and_directories() {
    let host = Host::new();
    private(&host, "secrets.properties", "id=from-file\n");
    private(&host, "run/id", "from-folder\n");
    let id = |text: &str, variables: &[(&str, &str)], words: &str| {
        // `config` prints a resolved reference only when it is an invalid address.
        private(&host, "client.properties", &text.replace("KEY", "bootstrap.servers"));
        let ran = host.run(variables, "config --command-config client.properties");
        assert!(ran.code == 78 && ran.error().contains(words), "{text}: {ran:?}");
    };
    id("KEY=${file:secrets.properties:id}", &[], "'from-file' has no port");
    id("KEY=a${file:secrets.properties:id}b", &[], "'afrom-fileb' has no port");
    id("KEY=${directory:run:id}", &[], "'from-folder' has no port");
    id(
        "KEY=${env:ID}",
        &[("ID", "from-variable")],
        "'from-variable' has no port",
    );
    id("KEY=${env:ID}", &[("ID", "${env:ID}")], "'${env:ID}' has no port");
    id("KEY=${nothing}", &[], "'${nothing}' has no port");
    id(
        "KEY=${file:secrets.properties:no}",
        &[],
        "secrets.properties has no property 'no'",
    );
    let own =
        "config.providers=x\nconfig.providers.x.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n";
    id(
        &format!("{own}KEY=${{x:ID}}"),
        &[("ID", "by-alias")],
        "'by-alias' has no port",
    );
    // systemd credentials take precedence, but only for relative paths.
    host.write("credentials/secrets.properties", "id=from-systemd");
    let credentials = host.path("credentials").display().to_string();
    id(
        "KEY=${file:secrets.properties:id}",
        &[("CREDENTIALS_DIRECTORY", &credentials)],
        "'from-systemd'",
    );
    let absolute = host.path("work/secrets.properties").display().to_string();
    id(
        &format!("KEY=${{file:{absolute}:id}}"),
        &[("CREDENTIALS_DIRECTORY", &credentials)],
        "'from-file'",
    );
}

#[test]
fn secrets_outside_properties_files_are_rejected() {
    for key in [
        "ssl.key.password",
        "sasl.jaas.config",
        "ssl.keystore.key",
        "bearer.auth.token",
        "client.secret",
        "SSL.KEY.PASSWORD",
    ] {
        let host = Host::new();
        let pair = format!("{key}=hushhush");
        for (variables, args, code) in [
            (vec![], format!("{PROBE_ARGS} -X {pair}"), 64),
            (vec![], format!("config --property={pair}"), 64),
            (vec![("KRAFT_CHECK_PROPERTY", pair.as_str())], PROBE_ARGS.to_owned(), 64),
        ] {
            let ran = host.run(&variables, &args);
            assert_eq!((ran.code, ran.stderr.lines().count()), (code, 1), "{ran:?}");
            assert!(
                ran.error().contains(key) && ran.error().contains("${file:PATH:KEY}"),
                "{ran:?}"
            );
            assert!(!ran.error().contains("hushhush"), "{ran:?}");
        }
        let host = Host::with(&format!("property = '{pair}'\n"));
        let ran = host.run(&[], PROBE_ARGS);
        assert!(ran.code == 78 && !ran.error().contains("hushhush"), "{ran:?}");
    }
    let host = Host::new();
    private(&host, "pw", "key=hushhush");
    assert_eq!(
        host.run(&[], &format!("{PROBE_ARGS} -X ssl.key.password=${{file:pw:key}}"))
            .code,
        3,
        "a reference isn't a secret"
    );
    for broken in ["x", "=x", " =x"] {
        assert_eq!(
            host.run(&[("KRAFT_CHECK_PROPERTY", broken)], PROBE_ARGS).code,
            64,
            "{broken}"
        );
    }
}

#[test]
fn config_shows_property_files_but_not_their_content() {
    let host = host("security.protocol=PLAINTEXT\nssl.key.password=hushhush\nbearer.auth.token=hushhush\n");
    let flags = "--command-config client.properties --metrics-config client.properties -X client.id=me -X acks=all";
    let shown = host.show(&[], flags);
    assert_eq!(
        setting(&shown, "command-config"),
        (json!("client.properties"), "flag".to_owned())
    );
    assert_eq!(
        setting(&shown, "property"),
        (json!(["client.id=me", "acks=all"]), "flag".to_owned())
    );
    assert!(!shown.to_string().contains("hushhush"));
    let human = host.run(&[], &format!("config {flags} -vv"));
    assert!(
        human
            .stdout
            .contains("property = [\"client.id=me\", \"acks=all\"] # flag"),
        "{human:?}"
    );
    assert!(!format!("{human:?}").contains("hushhush"), "{human:?}");
    for flag in [
        "--command-config=x",
        "--controller-command-config=x",
        "--metrics-config=x",
        "-Xa=b",
    ] {
        let ran = host.run(&[], &format!("stage finalized --from x {flag}"));
        assert!(
            ran.code == 64 && ran.error().contains("--from can't be combined with --"),
            "{ran:?}"
        );
    }
}

#[test]
fn metrics_endpoints_have_their_own_tls_and_credentials() {
    let host = Host::new();
    let scrapes = |text: &str| {
        host.write("pages", text);
        let asked = live(&[
            "-b",
            "b:1",
            "--metrics-config",
            &host.path("pages").display().to_string(),
        ]);
        asked.map(|asked| asked.access.scrapes)
    };
    let authorization = |text: &str| {
        let scrapes = scrapes(text).expect("properties");
        assert!(!format!("{scrapes:?}").contains("hushhush"));
        scrapes.authorization.map(|header| header.expose().to_owned())
    };
    assert_eq!(
        authorization("basic.auth.user.info=u:hushhush").as_deref(),
        Some("Basic dTpodXNoaHVzaA==")
    );
    assert_eq!(
        authorization("bearer.auth.token=hushhush.x").as_deref(),
        Some("Bearer hushhush.x")
    );
    assert_eq!(authorization("acks=all"), None);
    assert!(scrapes("acks=all").expect("properties").tls.is_none());
    host.write("ca.pem", pem());
    let store = format!(
        "ssl.truststore.type=PEM\nssl.truststore.location={}",
        host.path("ca.pem").display()
    );
    assert!(scrapes(&store).expect("properties").tls.is_some());
    for (text, words) in [
        ("basic.auth.user.info=hushhush", "USER:PASSWORD"),
        ("bearer.auth.token=hush hush", "without spaces"),
        (
            "bearer.auth.token=hushhush\nbasic.auth.user.info=u:hushhush",
            "can't be combined with bearer.auth.token",
        ),
        ("ssl.keystore.location=/no/hay", "/no/hay"),
    ] {
        let why = scrapes(text).expect_err("refused");
        assert!(
            why.contains(words) && why.contains("pages: ") && !why.contains("hushhush"),
            "{why}"
        );
    }
}
