//! Kafka's own classes are the referee for generated JAAS texts, mapping rules, subjects, stores and passwords.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::process::{Child, ChildStdout, Command, Stdio};

use base64::prelude::{BASE64_STANDARD, Engine};
use fastrand::Rng;
use kraft_check::kafka::client_properties::jaas::{self, Module};
use kraft_check::kafka::security::mapping_rules::{MappingRules, Unmapped};
use kraft_check::kafka::security::subject::subject;
use kraft_check::kafka::server_properties::{Obstacle, ServerProperties};
use support::programs::{cache_folder, java_17};
use support::project;
use support::random::{cases, seed};

use crate::stores::Folder;

/// `Logins.java` in a folder of its own.
struct Referee {
    folder: Folder,
    java: Child,
    answers: BufReader<ChildStdout>,
}

impl Referee {
    fn new(name: &str) -> Self {
        println!("KRAFT_CHECK_TEST_SEED={}", seed());
        let folder = Folder::new(name);
        let mut java = Command::new(java_17("java"))
            .args(["-Xmx128m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp"])
            .arg(cache_folder().with_file_name("jars-3.9.2").join("*"))
            .arg(project("tests/consumers/Logins.java"))
            .current_dir(&folder.0)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("java starts");
        let answers = BufReader::new(java.stdout.take().expect("a standard output"));
        Self { folder, java, answers }
    }

    /// `None` if Kafka refuses the texts.
    fn ask(&mut self, question: &str, texts: &[&str]) -> Option<String> {
        let words: Vec<String> = texts.iter().map(|text| BASE64_STANDARD.encode(text)).collect();
        let mut input = self.java.stdin.as_ref().expect("a standard input");
        writeln!(input, "{question} {}", words.join(" ")).expect("java reads");
        let mut answer = String::new();
        assert_ne!(self.answers.read_line(&mut answer).expect("java answers"), 0);
        let bytes = BASE64_STANDARD.decode(answer.trim_end()).ok()?;
        Some(String::from_utf8(bytes).expect("text"))
    }
}

impl Drop for Referee {
    fn drop(&mut self) {
        let _ = self.java.kill();
        let _ = self.java.wait();
    }
}

fn any<T: Copy>(chance: &mut Rng, all: &[T]) -> T {
    all[chance.usize(..all.len())]
}

/// Inserts, replaces or deletes up to two pieces.
fn mutate(chance: &mut Rng, pieces: &[&'static str], others: &[&'static str]) -> String {
    let mut pieces = pieces.to_vec();
    for _ in 0..chance.usize(..3) {
        let at = chance.usize(..pieces.len());
        match chance.u8(..3) {
            0 => pieces.insert(at, any(chance, others)),
            1 => pieces[at] = any(chance, others),
            _ => pieces[at] = "",
        }
    }
    pieces.concat()
}

fn assert_both_outcomes(accepted: u32, all: u32) {
    assert!(
        (all / 5..all * 9 / 10).contains(&accepted),
        "Kafka accepts {accepted} of {all}"
    );
}

#[rustfmt::skip]
const MODULE: [&str; 16] = [
    "a.b.PlainLoginModule", " ", "required", " ", "username", "=", "\"", "b1", "\"", " ", "password", "=", "secret", " ", "\n", ";",
];
#[rustfmt::skip]
const JAAS_PIECES: [&str; 44] = [
    "\"", "'", "'a b'", "\"a;b\"", ";", "=", "{", "}", "};", " ", "\t", "\n", "\r\n", "//", "/", "/*", "*/", "/* a */", "# a\n",
    "*", "@", "!", "-", "_", "$", ".", ":", "1", "12345", "1.5.", "-x", "\\", "\\\"", "\\101", "\\n", "\u{a0}", "\u{feff}", "\u{201c}",
    "\u{e4}", "\u{85}", "OPTIONAL", "KafkaServer", "Client", "KafkaServer { a.B required; };",
];

fn options(modules: &[Module]) -> String {
    let all = modules.iter().flat_map(|module| module.options(""));
    let mut lines: Vec<String> = all.map(|(name, value)| format!("{name}={value}")).collect();
    lines.sort();
    lines.join("\n")
}

#[test]
fn jaas_texts_are_read_as_by_kafka() {
    let mut referee = Referee::new("jaas");
    let chance = &mut Rng::with_seed(seed());
    let of_server = [&["KafkaServer", " ", "{", "\n"][..], &MODULE, &["\n", "}", ";", "\n"]].concat();
    let file = [&of_server[..], &["Client", "{"], &MODULE, &["}", ";"]].concat();
    let count = cases(300_000);
    let mut accepted = [0, 0];
    for _ in 0..count {
        let text = mutate(chance, &MODULE, &JAAS_PIECES);
        let ours = jaas::line(&text).ok().map(|module| options(&[module]));
        assert_eq!(ours, referee.ask("line", &[&text]), "{text:?}");
        accepted[0] += u32::from(ours.is_some());

        let text = mutate(chance, &file, &JAAS_PIECES);
        let ours = jaas::file(&text).ok();
        let ours = ours.map(|sections| sections.get("KafkaServer").map_or_default(|it| options(it)));
        assert_eq!(ours, referee.ask("file", &[&text]), "{text:?}");
        accepted[1] += u32::from(ours.is_some());
    }
    for accepted in accepted {
        assert_both_outcomes(accepted, count);
    }
}

#[rustfmt::skip]
const RULES: [&[&str]; 4] = [
    &["RULE:", "^", "CN=", "(", ".*?", ")", ",OU=", "(", "[a-zA-Z]", "+", ")", ".*", "$", "/", "$1", "@", "$2", "/", "L", ",", "DEFAULT"],
    &["RULE:", "^", ".*", "[Cc][Nn]=", "(", "[a-z0-9._-]", "*", ")", ".*", "$", "/", "$1", "/", "U", " ", ",", " ", "RULE:", "(.*)", "/", "x", "/"],
    &["RULE:", "CN=", "(", "b", "|", "c", ")", "\\d", "(?:,.*)?", "/", "node-", "$1", "/", ",", "DEFAULT"],
    &["RULE:", "(?i)", "cn=", "(", "[^,]", "+", ")", "(.*)", "/", "$1", "1", "/"],
];
#[rustfmt::skip]
const RULE_PIECES: [&str; 36] = [
    "(", ")", "[", "]", "[]", "[^]", "{", "}", "{2}", "{2,1}", "{,2}", "*", "+", "?", "|", "^", "$", "\\", "\\/", "\\.", "\\w", "\\b", "\\p{L}",
    "[z-a]", "[a-\\d]", "[a&&b]", "(?=C)", "/", ",", " ", "$0", "$3", "\\$", "L", "DEFAULT", "RULE:",
];
const SUBJECTS: [&str; 5] = [
    "CN=b1",
    "CN=c2,OU=Kafka,O=Example",
    "CN=B1.Example.com,OU=ops",
    "OU=ops,CN=check",
    "CN=a\\,b,OU=x",
];

#[test]
fn mapping_rules_name_the_same_user_as_kafka() {
    let mut referee = Referee::new("rules");
    let chance = &mut Rng::with_seed(seed());
    let count = cases(500_000);
    let mut named = 0;
    for _ in 0..count {
        let usual = any(chance, &RULES);
        let text = mutate(chance, usual, &RULE_PIECES);
        let subject = any(chance, &SUBJECTS);
        let ours = MappingRules::parse(text.trim()).and_then(|rules| rules.name(subject));
        if ours == Err(Unmapped::Unknown) {
            assert_ne!(text, usual.concat(), "usual rules need no Java");
            continue;
        }
        named += u32::from(ours.is_ok());
        assert_eq!(ours.ok(), referee.ask("rules", &[&text, subject]), "{text:?} {subject}");
    }
    assert_both_outcomes(named, count);
}

#[test]
fn subjects_are_written_as_by_java() {
    let mut referee = Referee::new("subjects");
    for name in [
        "/CN=b1",
        "/C=DE/ST=Berlin/L=Berlin/street=Ring 1/O=Example, Inc./OU=a/OU=b/CN=b1.example.com",
        "/DC=com/DC=example/UID=check",
        "/CN=b1/emailAddress=ops@example.com/serialNumber=7/title=Dr",
        "/CN=b1+OU=ops/O=M\u{fc}ller",
        "/CN=a=b;c<d>#e\"f\\\\g\\+h/OU= both ends /O=#1",
    ] {
        referee.folder.sh(&format!(
            "openssl req -x509 -config /dev/null -newkey $P256 -nodes -keyout key -outform der -out der -utf8 -subj '{name}'"
        ));
        let ours = subject(&fs::read(referee.folder.0.join("der")).expect("a certificate"));
        assert!(
            ours.is_some() && ours == referee.ask("subject", &["der"]),
            "{name}: {ours:?}"
        );
    }
}

/// How each keystore is made, and the lines with which it works.
const KEYSTORES: [(&str, &str); 7] = [
    ("export_p12 ops", "keystore.type=PKCS12 keystore.password=hushhush"),
    ("export_p12 ops -passout pass:", "keystore.password="),
    ("export_p12 ops -keypbe NONE", "keystore.password=hushhush"),
    ("add_key ops JKS", "keystore.password=hushhush"),
    (
        "add_key ops JKS -srcalias ops -destkeypass hushhush-key",
        "keystore.password=hushhush key.password=hushhush-key",
    ),
    ("cp ops.pem store", "keystore.type=PEM"),
    (
        "encrypt_key -v1 PBE-SHA1-3DES",
        "keystore.type=PEM key.password=hushhush",
    ),
];
const TRUSTSTORES: [(&str, &str); 3] = [
    ("add_trusted root PKCS12", "truststore.password=hushhush"),
    ("add_trusted root JKS", ""),
    ("cp root.crt store", "truststore.type=PEM"),
];
const PASSWORDS: [&str; 3] = ["keystore.password", "key.password", "truststore.password"];
const TYPES: [&str; 2] = ["keystore.type", "truststore.type"];
#[rustfmt::skip]
const OTHERS: [&str; 11] = [
    "keystore.location", "keystore.key", "keystore.certificate.chain", "truststore.location", "truststore.certificates", "provider",
    "protocol", "keymanager.algorithm", "trustmanager.algorithm", "secure.random.implementation", "endpoint.identification.algorithm",
];

#[test]
fn stores_of_a_node_open_as_in_kafka() {
    let mut referee = Referee::new("node-stores");
    let chance = &mut Rng::with_seed(seed());
    referee.folder.sh("authorities");
    let make = |kind: &str, stores: &[(&str, &str)]| -> Vec<String> {
        let lines = stores.iter().enumerate().map(|(index, (command, lines))| {
            referee.folder.sh(&format!("{command}; mv store {kind}{index}"));
            format!("{kind}.location={}/{kind}{index} {lines}", referee.folder.0.display())
        });
        lines.collect()
    };
    let (keystores, truststores) = (make("keystore", &KEYSTORES), make("truststore", &TRUSTSTORES));
    let count = cases(40_000);
    let mut accepted = 0;
    for _ in 0..count {
        let stores = [&keystores, &truststores].map(|all| all[chance.usize(..all.len())].as_str());
        let mut lines: Vec<String> = stores.join(" ").split_whitespace().map(ToOwned::to_owned).collect();
        for _ in 0..chance.usize(..3) {
            change(chance, &mut lines);
        }
        let text = format!("listeners=SSL://:9093\nssl.{}\n", lines.join("\nssl."));
        let file = ServerProperties::parse(text.clone().into()).expect("a file");
        let ours = file.open_listener(&file.settings(|_| true), "SSL");
        if referee.ask("stores", &[&text]).is_some() {
            accepted += 1;
            assert!(!matches!(ours, Err(Obstacle::Fault(_))), "Kafka opens {text}{ours:?}");
        } else {
            assert!(ours.is_err(), "Kafka refuses {text}");
        }
    }
    assert_both_outcomes(accepted, count);
}

/// A later line replaces an earlier one.
fn change(chance: &mut Rng, lines: &mut Vec<String>) {
    match chance.u8(..4) {
        0 => {
            let value = any(chance, &["", "hushhush", "hushhush-key", "hushhush-old"]);
            lines.push(format!("{}={value}", any(chance, &PASSWORDS)));
        }
        1 => {
            let value = any(chance, &["", "JKS", "PKCS12", "pkcs12", "PEM", "pem"]);
            lines.push(format!("{}={value}", any(chance, &TYPES)));
        }
        2 => lines.push(format!("{}=", any(chance, &OTHERS))),
        _ => drop(lines.remove(chance.usize(1..lines.len()))),
    }
}
