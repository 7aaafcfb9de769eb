//! Opens truststores and keystores made by `keytool`, and compares them with what `keytool` exports.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Arc, LazyLock};
use std::{env, fs, process};

use kraft_check::kafka::security::Secret;
use kraft_check::kafka::security::observed::Observations;
use kraft_check::kafka::security::tls::{Store, TlsConfigError, TlsSettings, client_config};
use proptest::prelude::*;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::server::ResolvesServerCertUsingSni;
use rustls::sign::CertifiedKey;
use rustls::{ClientConfig, ClientConnection, ServerConfig, ServerConnection, SignatureScheme};
use support::programs::on_path;
use support::project;
use support::random;

pub(crate) const PASSWORD: &str = "hushhush";
const KEY_PASSWORD: &str = "hushhush-of-the-key";
const HOST: &str = "b1.example";

/// Options of `keytool` for the current PKCS12 format and for the one of Java 8.
const PKCS12: [&str; 2] = ["", "-J-Dkeystore.pkcs12.legacy"];

pub(crate) struct Folder(pub(crate) PathBuf);

impl Folder {
    pub(crate) fn new(name: &str) -> Self {
        let folder = env::temp_dir().join(format!("kraft-check-stores-{name}-{}", process::id()));
        let _ = fs::remove_dir_all(&folder);
        fs::create_dir_all(&folder).expect("a folder");
        Self(folder)
    }

    /// Runs shell commands with the functions of `stores.sh`.
    pub(crate) fn sh(&self, commands: &str) {
        let mut sh = Command::new("sh");
        sh.arg("-c")
            .arg(format!(". \"$0\"; {commands}"))
            .arg(project("tests/consumers/stores.sh"));
        let ran = sh.current_dir(&self.0).output().expect("sh starts");
        assert!(ran.status.success(), "{commands}: {ran:?}");
    }

    /// Splits `args` at spaces and adds the store password.
    fn keytool(&self, args: &str) -> Vec<u8> {
        let mut keytool = Command::new(on_path("keytool"));
        keytool
            .current_dir(&self.0)
            .arg("-J-XX:TieredStopAtLevel=1")
            .args(args.split_whitespace());
        let ran = keytool
            .args(["-storepass", PASSWORD, "-noprompt"])
            .output()
            .expect("keytool");
        assert!(
            ran.status.success(),
            "keytool {args}: {}",
            String::from_utf8_lossy(&ran.stdout)
        );
        ran.stdout
    }

    /// Creates a root CA, an intermediate CA and a node certificate in JKS stores.
    /// `trust.store` contains only the root certificate. Returns the chain, leaf first.
    fn fill(&self) -> [CertificateDer<'static>; 3] {
        let usual = "-keyalg EC -groupname secp256r1 -validity 9 -storetype JKS";
        let own = format!("-keypass {KEY_PASSWORD}");
        self.keytool(&format!(
            "-genkeypair -alias root -dname CN=Root -ext bc=ca:true -keystore root.store {usual}"
        ));
        self.keytool(&format!(
            "-genkeypair -alias below -dname CN=Below -keystore below.store {usual}"
        ));
        self.keytool(&format!(
            "-genkeypair -alias node -dname CN=node -keystore node.store {usual} {own}"
        ));
        self.keytool("-exportcert -alias root -keystore root.store -file root.pem -rfc");
        self.sign("root", "below", "-ext bc=ca:true", "");
        self.sign("below", "node", &format!("-ext san=dns:{HOST}"), &own);
        self.keytool("-importcert -alias ca -file root.pem -keystore trust.store -storetype JKS");
        ["node", "below", "root"].map(|name| {
            CertificateDer::from(self.keytool(&format!("-exportcert -alias {name} -keystore {name}.store")))
        })
    }

    /// Signs the certificate of `whose` with the key of `by` and imports the chain.
    fn sign(&self, by: &str, whose: &str, ext: &str, own: &str) {
        self.keytool(&format!(
            "-certreq -alias {whose} -keystore {whose}.store -file {whose}.csr {own}"
        ));
        let files = format!("-infile {whose}.csr -outfile {whose}.pem -rfc");
        self.keytool(&format!("-gencert -alias {by} -keystore {by}.store {files} {ext}"));
        let above: &[&str] = if by == "root" { &["root"] } else { &["below", "root"] };
        let reply: String = [whose]
            .iter()
            .chain(above)
            .map(|name| self.text(&format!("{name}.pem")))
            .collect();
        fs::write(self.0.join("reply.pem"), reply).expect("a file");
        self.keytool(&format!(
            "-importcert -alias {whose} -keystore {whose}.store -file reply.pem {own}"
        ));
    }

    fn convert(&self, from: &str, to: &str, args: &str) {
        let convert = format!("-importkeystore -srckeystore {from} -destkeystore {to} -deststoretype PKCS12 {args}");
        self.keytool(&format!("{convert} -srcstorepass {PASSWORD}"));
    }

    fn text(&self, name: &str) -> String {
        fs::read_to_string(self.0.join(name)).expect("a file")
    }

    pub(crate) fn store(&self, name: &str, password: Option<&str>, key_password: Option<&str>) -> Store {
        Store {
            bytes: fs::read(Path::new(&self.0).join(name)).expect("a store"),
            declared: Some("JKS".to_owned()),
            password: password.map(Secret::new),
            key_password: key_password.map(Secret::new),
        }
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

pub(crate) fn settings(truststore: Store, keystore: Option<Store>) -> TlsSettings {
    TlsSettings {
        truststore: Some(truststore),
        keystore,
        verifies_hostname: true,
        enabled_protocols: None,
        cipher_suites: None,
        observations: Observations::default(),
    }
}

fn configured(truststore: Store, keystore: Option<Store>) -> Result<ClientConfig, TlsConfigError> {
    let (config, warnings) = client_config(&settings(truststore, keystore))?;
    assert_eq!(warnings, Vec::<String>::new());
    Ok(config)
}

pub(crate) fn own(config: &ClientConfig) -> Arc<CertifiedKey> {
    let schemes = [SignatureScheme::ECDSA_NISTP256_SHA256];
    config
        .client_auth_cert_resolver
        .resolve(&[], &schemes)
        .expect("a certificate")
}

/// Runs an in-memory TLS handshake with a node that has this certificate.
fn shake_hands(config: ClientConfig, node: CertifiedKey) -> Result<(), rustls::Error> {
    let mut shown = ResolvesServerCertUsingSni::new();
    shown.add(HOST, node).expect("a certificate of this name");
    let server = ServerConfig::builder_with_provider(Arc::new(kraft_check::kafka::security::provider::provider()));
    let server = server
        .with_safe_default_protocol_versions()
        .expect("versions")
        .with_no_client_auth();
    let mut server = ServerConnection::new(Arc::new(server.with_cert_resolver(Arc::new(shown))))?;
    let mut client = ClientConnection::new(Arc::new(config), ServerName::try_from(HOST).expect("a name"))?;
    while client.is_handshaking() {
        let mut bytes = Vec::new();
        client.write_tls(&mut bytes).expect("memory");
        server.read_tls(&mut bytes.as_slice()).expect("memory");
        server.process_new_packets()?;
        let mut bytes = Vec::new();
        server.write_tls(&mut bytes).expect("memory");
        client.read_tls(&mut bytes.as_slice()).expect("memory");
        client.process_new_packets()?;
    }
    Ok(())
}

static JKS: LazyLock<(Folder, [CertificateDer<'static>; 3])> = LazyLock::new(|| {
    let folder = Folder::new("jks");
    let chain = folder.fill();
    (folder, chain)
});

#[test]
fn jks_opens_with_separate_store_and_key_passwords() {
    let (folder, chain) = &*JKS;
    let truststore = || folder.store("trust.store", Some(PASSWORD), None);
    let keystore = |key: Option<&str>| folder.store("node.store", Some(PASSWORD), key);
    let config = configured(truststore(), Some(keystore(Some(KEY_PASSWORD)))).expect("stores");
    assert_eq!(own(&config).cert, chain);
    assert_eq!(shake_hands(config.clone(), own(&config).as_ref().clone()), Ok(()));
    // Without a password Java skips the integrity check, and so do we.
    let unproved = configured(folder.store("trust.store", None, None), None).expect("a truststore");
    assert_eq!(shake_hands(unproved, own(&config).as_ref().clone()), Ok(()));
    let wrong = configured(folder.store("trust.store", Some("wrong"), None), None).expect_err("the wrong password");
    assert_eq!(wrong.property, "ssl.truststore.password");
    let without = configured(truststore(), Some(keystore(None))).expect_err("another password");
    assert!(without.why.contains("set ssl.key.password"), "{without:?}");
    let wrong = configured(truststore(), Some(keystore(Some("wrong")))).expect_err("the wrong password");
    assert_eq!(wrong.property, "ssl.key.password");
}

#[test]
fn keytool_pkcs12_opens_in_current_and_legacy_format() {
    let (jks, chain) = &*JKS;
    for (at, kind) in PKCS12.iter().enumerate() {
        let folder = Folder::new(&format!("pkcs12-{at}"));
        let from = |name: &str| jks.0.join(name).display().to_string();
        let keys = format!("-srcalias node -srckeypass {KEY_PASSWORD} -destkeypass {PASSWORD}");
        folder.convert(&from("node.store"), "node.store", &format!("{kind} {keys}"));
        folder.convert(&from("trust.store"), "trust.store", kind);
        let truststore = |password| folder.store("trust.store", password, None);
        let keystore = folder.store("node.store", Some(PASSWORD), None);
        let config = configured(truststore(Some(PASSWORD)), Some(keystore)).expect("stores");
        assert_eq!(own(&config).cert, chain, "{kind}");
        assert_eq!(
            shake_hands(config.clone(), own(&config).as_ref().clone()),
            Ok(()),
            "{kind}"
        );
        // Without a password Java ignores encrypted certificates.
        for password in [Some("wrong"), None] {
            let refused = configured(truststore(password), None).expect_err("an error for a wrong or missing password");
            assert_eq!(refused.property, "ssl.truststore.password", "{kind}: {refused:?}");
        }
    }
}

#[test]
fn unencrypted_pkcs12_truststore_needs_no_password() {
    let folder = Folder::new("open");
    let from = JKS.0.0.join("trust.store").display().to_string();
    folder.convert(&from, "trust.store", "-J-Dkeystore.pkcs12.certProtectionAlgorithm=NONE");
    for password in [None, Some(PASSWORD)] {
        assert!(configured(folder.store("trust.store", password, None), None).is_ok());
    }
}

/// The length of the SHA-1 digest at the end of a JKS file.
const DIGEST: usize = 20;

/// Opens the truststore and the keystore after a change of one of them. Returns the property that the error names.
fn refused_property(is_keystore: bool, change: impl FnOnce(&mut Store)) -> Option<String> {
    let mut truststore = JKS.0.store("trust.store", Some(PASSWORD), None);
    let mut keystore = JKS.0.store("node.store", Some(PASSWORD), Some(KEY_PASSWORD));
    change(if is_keystore { &mut keystore } else { &mut truststore });
    client_config(&settings(truststore, Some(keystore)))
        .err()
        .map(|error| error.property.to_string())
}

proptest! {
    #![proptest_config(random::config(30_000))]
    #[test]
    fn a_damaged_jks_is_refused(is_keystore: bool, at: prop::sample::Index, flip in 1_u8.., is_cut: bool) {
        prop_assert_eq!(refused_property(is_keystore, |_| ()), None);
        let refused = refused_property(is_keystore, |store| {
            let at = at.index(store.bytes.len());
            if is_cut { store.bytes.truncate(at) } else { store.bytes[at] ^= flip }
        });
        let prefix = if is_keystore { "ssl.keystore." } else { "ssl.truststore." };
        prop_assert!(refused.as_ref().is_some_and(|property| property.starts_with(prefix)), "{refused:?}");
    }

    /// Without a password there is no integrity check, so only a broken structure shows.
    #[test]
    fn a_truncated_jks_is_refused_without_a_password(at: prop::sample::Index) {
        prop_assert_eq!(refused_property(false, |store| store.password = None), None);
        let refused = refused_property(false, |store| {
            store.password = None;
            store.bytes.truncate(at.index(store.bytes.len() - DIGEST));
        });
        prop_assert!(refused.as_ref().is_some_and(|property| property.starts_with("ssl.truststore.")), "{refused:?}");
    }
}
