//! Files as people save them: with typing errors, byte-order marks, other encodings and typographic quotes.

use std::sync::Arc;

use kraft_check::probe::pool::ConnectionPool;
use kraft_check::probe::snapshot::NodeKind;
use kraft_check::simulator::{SharedCluster, Version};
use support::simulated::{cluster, plan};

use crate::harness::binary::{RunOutput, run};
use crate::harness::host::{Host, setting};
use crate::harness::sasl_server::Guard;
use crate::wire::login::{Guarded, first_errors, probe_at};
use crate::wire::logins_set::{Asked, live};

const MARK: &str = "\u{feff}";
const PLAIN: &str = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n";
const JAAS: &str = "sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required ";
const LOGIN: &str = "username=\"ops\" password=\"hushhush\";\n";

/// The settings from a file for `--command-config`, or the error message.
fn read(host: &Host, file: impl AsRef<[u8]>) -> Result<Asked, String> {
    host.write("client.properties", file);
    live(&[
        "-b",
        "b:1",
        "--command-config",
        &host.path("client.properties").display().to_string(),
    ])
}

fn user(file: impl AsRef<[u8]>) -> Option<String> {
    let login = read(&Host::new(), file).expect("properties").access.brokers.login;
    login.and_then(|login| login.user().map(ToOwned::to_owned))
}

fn utf16(text: &str) -> Vec<u8> {
    format!("{MARK}{text}")
        .encode_utf16()
        .flat_map(u16::to_le_bytes)
        .collect()
}

#[test]
fn properties_files_are_accepted_like_in_java() {
    let ops = Some("ops".to_owned());
    assert_eq!(user(format!("{PLAIN}{JAAS}{LOGIN}")), ops);
    assert_eq!(user(format!("{MARK}{PLAIN}{JAAS}{LOGIN}")), ops);
    assert_eq!(user(format!("{MARK}{JAAS}{LOGIN}{PLAIN}")), ops);
    for timeout in [
        "request.timeout.ms=2147483647",
        "request.timeout.ms=0",
        "default.api.timeout.ms=2147483647",
    ] {
        assert_eq!(user(format!("{PLAIN}{JAAS}{LOGIN}{timeout}")), ops, "{timeout}");
    }
    let tls = read(&Host::new(), "security.protocol=SSL\nssl.protocol=SSL\n").expect("SSL is another name for TLS");
    assert!(tls.access.brokers.tls.is_some());
}

#[test]
fn invalid_properties_files_name_the_cause() {
    let quoted = format!("{}\"\n", LOGIN.trim_end().replace('"', "\\\""));
    let cases: &[(Vec<u8>, &[&str])] = &[
        (
            format!("{PLAIN}{JAAS}username=“ops” password=“hushhush”;").into(),
            &["typographic quotes"],
        ),
        (
            "security.protocol=SASL_PLAINTEXT\nsasl.mechanisms=PLAIN\nsasl.username=ops\nsasl.password=hushhush\n"
                .into(),
            &[
                "sasl.mechanisms is ignored (Kafka uses sasl.mechanism)",
                "sasl.username is ignored",
            ],
        ),
        (
            format!("{PLAIN}sasl.jass.config=x{LOGIN}").into(),
            &["sasl.jass.config", "did you mean 'sasl.jaas.config'"],
        ),
        (
            format!("{PLAIN}SASL.JAAS.Config=x{LOGIN}").into(),
            &["SASL.JAAS.Config", "did you mean 'sasl.jaas.config'"],
        ),
        (
            format!("{PLAIN}{}{LOGIN}", JAAS.replace("required ", "required\u{a0}")).into(),
            &["sasl.jaas.config: has a no-break space"],
        ),
        (utf16(&format!("{PLAIN}{JAAS}{LOGIN}")), &["the file is UTF-16"]),
        (
            format!("{PLAIN}{JAAS}\\\n  username=\"ops\"\n  password=\"hushhush\";\n").into(),
            &["must end with ;", "line 4 needs a backslash"],
        ),
        (
            format!("{PLAIN}{JAAS}\\ \n  username=\"ops\" \\\n  password=\"hushhush\";\n").into(),
            &["must end with ;", "line 3 has a blank after the backslash"],
        ),
        (
            format!("{PLAIN}{}{quoted}", JAAS.replace('=', "=\"")).into(),
            &["remove the quotes"],
        ),
        (
            b"security.protocol=SSL\nssl.truststore.location=C:\\users\\ops\\truststore.jks\n".to_vec(),
            &["ssl.truststore.location", "write \\\\ or /"],
        ),
        (
            "security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.certificates=/etc/kafka/ca.crt\n".into(),
            &["must be PEM", "For a file, use ssl.truststore.location"],
        ),
        (
            "security.protocol=SSL\nssl.keystore.key=key.pem\nssl.keystore.certificate.chain=cert.pem\n".into(),
            &["must be PEM", "For a file, use ssl.keystore.location"],
        ),
    ];
    for (file, words) in cases {
        let error = read(&Host::new(), file).map(|_| ()).expect_err("an invalid file");
        assert!(words.iter().all(|word| error.contains(word)), "{error}");
        assert!(
            error.contains("client.properties: ") && !error.contains("hushhush"),
            "{error}"
        );
    }
}

#[test]
fn prefix_of_spring_has_a_warning_with_the_cause() {
    let file = "spring.kafka.properties.security.protocol=SASL_SSL\nspring.kafka.properties.sasl.mechanism=PLAIN\n";
    let warnings = read(&Host::new(), file)
        .expect("valid properties")
        .notices
        .all_warnings();
    let near_misses = warnings.iter().filter(|warning| warning.id == "property-near-miss");
    let messages: Vec<&str> = near_misses.map(|warning| warning.message.as_str()).collect();
    let words = "Kafka doesn't know the prefix spring.kafka.properties., so remove it";
    assert!(messages.len() == 1 && messages[0].contains(words), "{messages:?}");
}

#[test]
fn addresses_without_a_comma_name_the_cause() {
    let host = Host::new();
    for addresses in [
        "127.0.0.1:9092;127.0.0.1:9093",
        "127.0.0.1:9092 127.0.0.1:9093",
        "1@a:9092; 2@b:9092",
    ] {
        host.write("work/client.properties", format!("bootstrap.servers={addresses}\n"));
        let variable = [("KRAFT_CHECK_BOOTSTRAP_SERVER", addresses)];
        for (variables, args, code) in [
            (&[][..], "--command-config client.properties", 78),
            (&variable[..], "", 64),
        ] {
            let ran = host.run(variables, &format!("config {args}"));
            assert!(
                ran.code == code && ran.error().contains("separated by a comma"),
                "{ran:?}"
            );
        }
    }
}

/// Kafka's brokers and tools read a UTF-8 file as ISO-8859-1, so both know another password than a UTF-8 shell.
#[tokio::test(start_paused = true)]
async fn password_that_is_not_ascii_is_read_as_in_kafka_and_then_as_utf8() {
    let file = format!("{PLAIN}{JAAS}username=\"monitor\" password=\"Grün\";\n");
    for (password, is_accepted, warnings) in [("GrÃ¼n", true, 0), ("Grün", true, 1), ("grau", false, 0)] {
        let Asked { access, notices, .. } = read(&Host::new(), &file).expect("properties");
        let mut guard = Guard::with(&["PLAIN"]);
        guard.users.insert("monitor", password.to_owned());
        let guard = Arc::new(guard);
        let cluster = SharedCluster::new(cluster(Version::V3_9, 3, 3, 0));
        let guarded = Guarded::with_access(cluster, [Arc::clone(&guard), Arc::clone(&guard)], access);
        let plan = plan(&(1..=3).collect(), &[3001, 3002, 3003].into(), true);
        let probe = probe_at(&Arc::new(ConnectionPool::new(guarded)), &plan).await;
        let errors = first_errors(&probe, NodeKind::Broker);
        assert_eq!(errors.is_empty(), is_accepted, "{password}: {errors:?}");
        let late = notices.all_warnings();
        assert_eq!(
            late.iter().filter(|warning| warning.id == "file-not-ascii").count(),
            warnings,
            "{late:?}"
        );
    }
}

#[test]
fn paths_that_are_not_ascii_work_as_utf8_with_a_warning() {
    let host = Host::new();
    host.write("schlüssel.pem", "no certificate");
    host.write("größe.properties", "id=me");
    let folder = host.path("").display().to_string();
    let error = read(
        &host,
        format!("security.protocol=SSL\nssl.truststore.location={folder}/schlüssel.pem\n"),
    );
    assert!(
        error.map(|_| ()).expect_err("no store").contains("No such file"),
        "Kafka's tools don't find it either"
    );
    let found = read(&host, format!("client.id=${{file:{folder}/größe.properties:id}}\n")).expect("properties");
    assert_eq!(found.access.brokers.client_id.as_deref(), Some("me"));
    assert!(
        found
            .notices
            .all_warnings()
            .iter()
            .any(|warning| warning.id == "file-not-ascii")
    );
}

#[test]
fn jaas_file_is_read_like_in_java() {
    let section = |modules: &str| format!("KafkaClient {{\n{modules}}};\n");
    let module = |class: &str| format!("  org.apache.kafka.common.security.{class} required\n  {LOGIN}");
    let two = section(&(module("scram.ScramLoginModule") + &module("plain.PlainLoginModule")));
    let latin1 = [
        b"// Konto f\xfcr Pr\xfcfungen\n".to_vec(),
        section(&module("plain.PlainLoginModule")).into(),
    ]
    .concat();
    let marked = format!("{MARK}{}", section(&module("plain.PlainLoginModule")));
    for file in [two.into_bytes(), latin1, marked.into_bytes()] {
        let host = Host::new();
        host.write("work/client.properties", PLAIN);
        host.write("work/jaas.conf", file);
        let options = [("KAFKA_OPTS", "-Djava.security.auth.login.config=jaas.conf")];
        let ran = host.run(&options, "config --command-config client.properties");
        assert_eq!(ran.code, 0, "{ran:?}");
    }
    let host = Host::new();
    host.write("work/client.properties", PLAIN);
    let login = b"KafkaClient { PlainLoginModule required username=ops password=\"Gr\xfcn\"; };";
    host.write("work/jaas.conf", login);
    let options = [("KAFKA_OPTS", "-Djava.security.auth.login.config=jaas.conf")];
    let ran = host.run(
        &options,
        "stage finalized -b 127.0.0.1:1 -t 1s --command-config client.properties -o json",
    );
    assert!(ran.stdout.contains("file-not-ascii"), "{ran:?}");
}

#[test]
fn config_files_are_accepted_in_every_usual_form() {
    let host = Host::new();
    let address = "{\"bootstrap-server\": \"127.0.0.1:9092\"}";
    for (name, text) in [
        ("bom.json", format!("{MARK}{address}")),
        ("upper.JSON", address.to_owned()),
        ("bom.toml", format!("{MARK}bootstrap-server = \"127.0.0.1:9092\"\r\n")),
    ] {
        host.write(&format!("work/{name}"), text);
        let shown = host.show(&[], &format!("--config {name}"));
        assert_eq!(
            setting(&shown, "bootstrap-server").0,
            serde_json::json!(["127.0.0.1:9092"]),
            "{name}"
        );
    }
    for (ids, text) in [("[1, 2, 3]", "1,2,3"), ("['1-3', 5]", "1-3,5"), ("7", "7")] {
        host.write("work/ids.toml", format!("expect-brokers = {ids}\n"));
        assert_eq!(setting(&host.show(&[], "--config ids.toml"), "expect-brokers").0, text);
    }
}

#[test]
fn invalid_config_files_name_the_cause() {
    let directory = |host: &Host| {
        host.path("work")
            .canonicalize()
            .expect("a directory")
            .display()
            .to_string()
    };
    let host = Host::new();
    let in_directory = format!(
        "command-config: can't read the file client.properties in {}",
        directory(&host)
    );
    for (name, text, words) in [
        (
            "a.toml",
            "[clusters.blue]\ndefault-cluster = 'blue'".into(),
            "Move the key above the first table",
        ),
        (
            "b.toml",
            "metrics = '{host}:7071/metrics'".into(),
            "the URL has no http://",
        ),
        (
            "c.toml",
            "broker-metrics = '{host}:7071/metrics'".into(),
            "the URL has no http://",
        ),
        (
            "d.toml",
            "metrics = '3001=127.0.0.1:7071/metrics'".into(),
            "the URL has no http://",
        ),
        (
            "e.toml",
            "command-config = 'client.properties'".into(),
            in_directory.as_str(),
        ),
        (
            "f.json",
            "{\"timeout\": null}".into(),
            "invalid type: null, expected a string",
        ),
        ("g.toml", utf16("timeout = 1"), "the file is UTF-16"),
        ("h.toml", b"timeout = 1\n# f\xfcr\n".to_vec(), "line 2 isn't UTF-8"),
    ] {
        host.write(&format!("work/{name}"), text);
        let ran = host.run(&[], &format!("config --config {name}"));
        assert!(ran.code == 78 && ran.error().contains(words), "{words}: {ran:?}");
    }
}

#[test]
fn recordings_are_accepted_with_a_byte_order_mark() {
    let recording = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/protocol-fixtures/3.9.2/smallest/05-finalized.json"
    );
    let recording = std::fs::read_to_string(recording).expect("a recording");
    let host = Host::new();
    host.write("work/marked.json", format!("{MARK}{recording}"));
    assert_eq!(host.run(&[], "stage finalized --from marked.json").code, 0);
    for (bytes, words) in [
        (utf16(&recording), "the file is UTF-16"),
        (vec![0x1f, 0x8b, 8, 0], "compressed"),
    ] {
        host.write("work/other.json", bytes);
        let ran = host.run(&[], "stage finalized --from other.json");
        assert!(ran.code == 78 && ran.error().contains(words), "{ran:?}");
    }
}

/// The same text as Notepad, PowerShell and other editors save it.
fn saved_again(text: &str) -> [(&'static str, String); 5] {
    [
        ("with a byte-order mark", format!("{MARK}{text}")),
        ("with line ends of Windows", text.replace('\n', "\r\n")),
        ("with blanks at line ends", text.replace('\n', " \n")),
        ("with empty lines", format!("\n\n{text}\n\n")),
        ("without the last line end", text.trim_end().to_owned()),
    ]
}

#[test]
fn files_mean_the_same_however_they_are_saved() {
    type Run = fn(&Host) -> RunOutput;
    let recording = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/protocol-fixtures/3.9.2/smallest/05-finalized.json"
    );
    let jaas = format!("// Monitoring\nKafkaClient {{\n  PlainLoginModule required\n  {LOGIN}}};\n");
    let show: Run = |host| host.run(&[], "config --config file");
    let samples: [(String, Run); 5] = [
        // The error message contains the last value.
        (
            format!("# Monitoring\n{PLAIN}{JAAS}{LOGIN}bootstrap.servers=x\n"),
            |host| host.run(&[], "config --command-config file"),
        ),
        (jaas, |host| {
            host.write("work/client.properties", PLAIN);
            let options = [("KAFKA_OPTS", "-Djava.security.auth.login.config=file")];
            host.run(&options, "config --command-config client.properties -v")
        }),
        (
            "# Blue\ntimeout = 7\n[clusters.blue]\nexpect-brokers = '1-3'\n".to_owned(),
            show,
        ),
        ("{\n\"timeout\": 7,\n\"expect-brokers\": [1, 2]\n}\n".to_owned(), show),
        (std::fs::read_to_string(recording).expect("a recording"), |host| {
            host.run(&[], "stage finalized --from file")
        }),
    ];
    for (text, run) in samples {
        let result = |bytes: Vec<u8>| {
            let host = Host::new();
            host.write("work/file", bytes);
            format!("{:?}", run(&host))
        };
        let expected = result(text.clone().into());
        for (how, variant) in saved_again(&text) {
            assert_eq!(result(variant.into()), expected, "{how}: {text:.80}");
        }
        assert!(result(utf16(&text)).contains("the file is UTF-16"), "{text:.80}");
    }
}

#[test]
fn characters_from_word_processors_and_web_pages_are_named() {
    let host = Host::new();
    for (text, words) in [
        ("timeout = “45s”\n", "Replace the typographic quotes"),
        ("{“timeout”: 45}\n", "Replace the typographic quotes"),
        ("timeout =\u{a0}'45s'\n", "Replace the no-break space"),
    ] {
        host.write("work/pasted", text);
        let ran = host.run(&[], "config --config pasted");
        assert!(ran.code == 78 && ran.error().contains(words), "{ran:?}");
    }
}

#[test]
fn a_metrics_file_without_credentials_is_reported() {
    let host = Host::new();
    host.write("pages.properties", "username=ops\npassword=hushhush\n");
    let file = host.path("pages.properties").display().to_string();
    let asked = live(&[
        "-b",
        "b:1",
        "--metrics",
        "1=http://127.0.0.1/",
        "--metrics-config",
        &file,
    ])
    .expect("settings");
    let warnings = asked.notices.all_warnings();
    assert!(
        warnings
            .iter()
            .any(|it| it.message.contains("sets neither basic.auth.user.info nor")),
        "{warnings:?}"
    );
}

/// A new mechanism for all nodes would break the login to the brokers.
#[test]
fn controllers_with_another_mechanism_get_their_own_file() {
    let explanation = run("explain sasl-mechanism").stdout;
    assert!(explanation.contains("--controller-command-config"), "{explanation}");
}
