//! Logs in with stores from keytool, OpenSSL, NSS and Bouncy Castle, and compares the user with that of Kafka's client.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, ChildStdout, Command, Stdio};

use support::programs::{cache_folder, java_17, on_path};
use support::project;

use crate::stores::Folder;

const BOUNCY_CASTLE: &str = "/usr/share/java/bcprov.jar";
const USER: &str = "CN=ops";

/// Later properties replace earlier ones.
const USUAL: &str = "security.protocol=SSL ssl.truststore.type=PEM ssl.truststore.location=root.crt";
const OWN_KEY: &str = "ssl.keystore.type=PEM ssl.keystore.location=ops.pem";
const KEYSTORE: &str = "ssl.keystore.type=PKCS12 ssl.keystore.location=store ssl.keystore.password=hushhush";
const PEM_KEYSTORE: &str = "ssl.keystore.type=PEM ssl.keystore.location=store";
const TRUSTSTORE: &str = "ssl.truststore.type=PKCS12 ssl.truststore.location=store ssl.truststore.password=hushhush";
const PEM_TRUSTSTORE: &str = "ssl.truststore.location=store";

/// A folder with certificates, and `TlsLogins.java`.
struct Lab {
    folder: Folder,
    java: Child,
    answers: BufReader<ChildStdout>,
}

impl Lab {
    fn new(name: &str) -> Self {
        let is_installed = Path::new(BOUNCY_CASTLE).is_file();
        assert!(
            is_installed,
            "Bouncy Castle is missing; install it with: sh tests/install.sh full"
        );
        on_path("pk12util");
        let folder = Folder::new(name);
        folder.sh("authorities");
        let kafka = cache_folder().with_file_name("jars-3.9.2");
        let mut java = Command::new(java_17("java"))
            .args(["-Xmx128m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp"])
            .arg(format!("{}/*:{BOUNCY_CASTLE}", kafka.display()))
            .arg(project("tests/consumers/TlsLogins.java"))
            .current_dir(&folder.0)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("java starts");
        let answers = BufReader::new(java.stdout.take().expect("a standard output"));
        Self { folder, java, answers }
    }

    fn ask(&mut self, line: &str) -> String {
        writeln!(self.java.stdin.as_ref().expect("a standard input"), "{line}").expect("java reads");
        let mut answer = String::new();
        self.answers.read_line(&mut answer).expect("java answers");
        answer.trim_end().to_owned()
    }

    /// Runs `write` of Java, or else shell commands with the functions of `stores.sh`.
    fn make(&mut self, command: &str) {
        self.folder.sh("rm -f store store.p12");
        if command.starts_with("write ") {
            assert_eq!(self.ask(command), "ok", "{command}");
        } else {
            self.folder.sh(command);
        }
    }

    fn configure(&self, properties: &str) {
        let lines = format!("{USUAL} {properties}").replace(' ', "\n");
        fs::write(self.folder.0.join("tls.properties"), lines).expect("a file");
    }

    /// Returns the port.
    fn listen(&mut self, node: &str, properties: &str) -> u16 {
        self.configure(&format!(
            "ssl.keystore.type=PEM ssl.keystore.location={node}.pem {properties}"
        ));
        let port = self.ask("listen tls.properties");
        port.parse().expect(&port)
    }

    fn user_of_java(&mut self, properties: &str, port: u16) -> String {
        self.configure(properties);
        self.ask(&format!("login tls.properties {port}"))
    }

    /// Also returns what kraft-check prints.
    fn user_of_kraft_check(&mut self, properties: &str, port: u16) -> (String, String) {
        self.configure(properties);
        let output = Command::new(env!("CARGO_BIN_EXE_kraft-check"))
            .args([
                "doctor",
                "--command-config",
                "tls.properties",
                "-b",
                &format!("127.0.0.1:{port}"),
            ])
            .current_dir(&self.folder.0)
            .env_clear()
            .output()
            .expect("the binary starts");
        (
            self.ask("user"),
            String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned(),
        )
    }

    fn assert_same_user(&mut self, case: &str, properties: &str, port: u16, user: &str) {
        assert_eq!(self.user_of_java(properties, port), user, "Java: {case}");
        let (found, printed) = self.user_of_kraft_check(properties, port);
        assert_eq!(found, user, "{case}: {printed}");
    }

    /// Returns what kraft-check prints.
    fn assert_refused(&mut self, case: &str, properties: &str, port: u16, words: &str) -> String {
        let (user, printed) = self.user_of_kraft_check(properties, port);
        assert!(user == "none" && printed.contains(words), "{case}: {user}: {printed}");
        printed
    }
}

impl Drop for Lab {
    fn drop(&mut self) {
        let _ = self.java.kill();
        let _ = self.java.wait();
    }
}

/// How the store is made, and the properties after [`KEYSTORE`].
const KEYSTORES: &[(&str, &str)] = &[
    ("add_key ops PKCS12", ""),
    ("add_key ops PKCS12 -J-Dkeystore.pkcs12.legacy", ""),
    (
        "add_key ops JKS -srcalias ops -destkeypass hushhush-key",
        "ssl.key.password=hushhush-key",
    ),
    ("export_p12 ops", ""),
    ("export_p12 ops -legacy", ""),
    (
        "export_p12 ops -legacy -certpbe PBE-SHA1-RC2-128 -keypbe PBE-SHA1-RC2-128",
        "",
    ),
    ("export_p12 ops -nomac -certpbe NONE -keypbe PBE-SHA1-3DES", ""),
    ("export_p12 ops -macalg sha512 -keypbe aes-128-cbc -iter 1", ""),
    ("export_p12 ops -passout pass:", "ssl.keystore.password="),
    ("export_p12 ops -legacy -passout pass:", "ssl.keystore.password="),
    ("issue ops2 root CA:FALSE rsa:2048; export_p12 ops2", ""),
    // The earlier certificate of the issuer comes first.
    (
        "cat ops.key ops.crt below1.crt below2.crt root.crt >renewed.pem; export_p12 renewed",
        "",
    ),
    ("export_with_nss", ""),
    ("write bouncy-castle", ""),
    ("write cert-manager", ""),
    ("write key-password", "ssl.key.password=hushhush-key"),
    ("write long-salt", ""),
    ("write empty-password", "ssl.keystore.password="),
    ("write no-password", "ssl.keystore.password="),
];

#[test]
fn keystores_log_in_the_same_user_as_in_java() {
    let mut lab = Lab::new("keystores");
    let port = lab.listen("node", "");
    for (command, properties) in KEYSTORES {
        lab.make(command);
        lab.assert_same_user(command, &format!("{KEYSTORE} {properties}"), port, USER);
    }
    lab.make("encrypt_key -v1 PBE-SHA1-3DES");
    lab.assert_same_user(
        "encrypted PEM",
        &format!("{PEM_KEYSTORE} ssl.key.password=hushhush"),
        port,
        USER,
    );
    let foreign = lab.listen("node", "ssl.truststore.location=foreign.crt");
    for command in [
        "add_key guest JKS; add_key ops JKS",
        "add_key ops PKCS12; add_key guest PKCS12",
    ] {
        lab.make(command);
        lab.assert_same_user(command, KEYSTORE, port, USER);
        lab.assert_same_user(command, KEYSTORE, foreign, "CN=guest");
    }
}

#[test]
fn truststores_trust_the_same_nodes_as_in_java() {
    let mut lab = Lab::new("truststores");
    lab.folder.sh("issue lonely lonely CA:TRUE");
    let port = lab.listen("node", "");
    let self_signed = lab.listen("lonely", "");
    for (command, properties, port) in [
        ("add_trusted root PKCS12", TRUSTSTORE, port),
        ("write bouncy-castle", TRUSTSTORE, port),
        ("write cert-manager", TRUSTSTORE, port),
        ("write key-password", TRUSTSTORE, port),
        ("add_trusted foreign JKS; add_key lonely JKS", TRUSTSTORE, self_signed),
        (
            "add_trusted foreign PKCS12; add_key lonely PKCS12",
            TRUSTSTORE,
            self_signed,
        ),
        ("openssl storeutl root.crt >store", PEM_TRUSTSTORE, port),
        (
            "openssl x509 -in root.crt -trustout -addtrust serverAuth -out store",
            PEM_TRUSTSTORE,
            port,
        ),
    ] {
        lab.make(command);
        lab.assert_same_user(command, &format!("{OWN_KEY} {properties}"), port, USER);
    }
    // Only the certificate of the key itself is trusted, not its issuer.
    lab.make("add_trusted foreign PKCS12; add_key ops PKCS12");
    let properties = format!("{OWN_KEY} {TRUSTSTORE}");
    assert!(lab.user_of_java(&properties, port).starts_with("error: "));
    lab.assert_refused("the issuer of a key", &properties, port, "isn't trusted");
}

#[test]
fn unsupported_stores_are_named_and_the_suggested_command_converts_them() {
    let mut lab = Lab::new("conversions");
    let port = lab.listen("node", "");
    let converted = format!("{KEYSTORE} ssl.keystore.location=store.p12");
    let pem_key = format!("{PEM_KEYSTORE} ssl.key.password=hushhush");
    let pem_trust = format!("{OWN_KEY} {PEM_TRUSTSTORE}");
    for (command, properties, words, afterwards) in [
        ("add_key ops JCEKS", KEYSTORE, "is a JCEKS store", &converted),
        (
            "export_p12 ops -legacy -certpbe PBE-SHA1-RC4-128",
            KEYSTORE,
            "encryption (RC4)",
            &converted,
        ),
        (
            "export_p12 ops -legacy -keypbe PBE-MD5-DES",
            KEYSTORE,
            "encryption (DES)",
            &converted,
        ),
        ("write bcfks", KEYSTORE, "is a BCFKS store", &converted),
        (
            "encrypt_key -v1 PBE-SHA1-RC4-40 -provider legacy -provider default",
            &pem_key,
            "encryption (RC4)",
            &pem_key,
        ),
        (
            "openssl x509 -in root.crt -outform der -out store",
            &pem_trust,
            "is a DER certificate",
            &pem_trust,
        ),
    ] {
        lab.make(command);
        let printed = lab.assert_refused(command, properties, port, words);
        let (_, advice) = printed.split_once("convert it with ").expect("a command");
        let advice = advice.lines().next().unwrap_or_default().trim_end_matches('.');
        let advice = advice
            .replace("STORE", "store")
            .replace("FILE", "store")
            .replace("BC_FIPS_JAR", BOUNCY_CASTLE);
        // The provider without FIPS has the same code for this format.
        let advice = advice.replace("jcajce.provider.BouncyCastleFips", "jce.provider.BouncyCastle");
        lab.folder.sh(&match advice.split(' ').nth(1) {
            Some("-importkeystore") => format!("yes hushhush | {advice}"),
            Some("pkcs8") => {
                let advice = advice.replace("KEY", "store").replace("NEW", "new");
                format!("{advice} -passin pass:hushhush -passout pass:hushhush; cat new ops.chain >store")
            }
            _ => format!("{advice}; mv store.pem store"),
        });
        let (user, printed) = lab.user_of_kraft_check(afterwards, port);
        assert_eq!(user, USER, "{advice}: {printed}");
    }
}

#[test]
fn unsupported_keys_and_ciphers_are_named() {
    const P521: &str = "'ec -pkeyopt ec_paramgen_curve:P-521'";
    let mut lab = Lab::new("keys");
    let cbc = "ssl.cipher.suites=TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256";
    for (authority, node, properties, words) in [
        (
            "rsa:1024",
            "''",
            "",
            "the certificate's issuer has an RSA key with 1024 bits",
        ),
        ("''", "rsa:1536", "", "the certificate has an RSA key with 1536 bits"),
        (P521, "''", "", "signed with a P-521 key"),
        (P521, "'' -sha512", "", "P-521"),
        ("''", "'' -sha1", "", "signed with SHA-1"),
        ("''", P521, "", "P-521"),
        ("''", "''", cbc, "CBC"),
    ] {
        let command = format!("issue old old CA:TRUE {authority}; issue node2 old CA:FALSE {node}");
        lab.make(&command);
        let port = lab.listen("node2", properties);
        let client = format!("{OWN_KEY} ssl.truststore.location=old.crt");
        assert_eq!(lab.user_of_java(&client, port), USER, "{command}");
        lab.assert_refused(&command, &client, port, words);
    }
    let port = lab.listen("node", "");
    for key in [P521, "rsa:1024"] {
        lab.make(&format!("issue ops2 root CA:FALSE {key}; export_p12 ops2"));
        assert_eq!(lab.user_of_java(KEYSTORE, port), USER, "{key}");
        lab.assert_refused(
            key,
            KEYSTORE,
            port,
            "no supported private key (RSA with 2048, 3072 or 4096 bits, P-256",
        );
    }
}
