//! Opens the private keys and stores of OpenSSL, also those that Java can't read, and with wrong passwords.

use std::sync::LazyLock;

use kraft_check::kafka::security::tls::{Store, TlsConfigError, client_config};
use proptest::prelude::*;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use support::random::config;

use crate::stores::{Folder, PASSWORD, own, settings};

fn folder(name: &str) -> Folder {
    let folder = Folder::new(name);
    folder.sh("authorities");
    folder
}

fn store(folder: &Folder, password: Option<&str>, key_password: Option<&str>) -> Store {
    Store {
        declared: None,
        ..folder.store("store", password, key_password)
    }
}

fn chain(folder: &Folder, keystore: Store) -> Result<Vec<CertificateDer<'static>>, TlsConfigError> {
    let (config, _) = client_config(&settings(folder.store("root.crt", None, None), Some(keystore)))?;
    Ok(own(&config).cert.clone())
}

fn certificates(folder: &Folder, name: &str) -> Vec<CertificateDer<'static>> {
    CertificateDer::pem_file_iter(folder.0.join(name))
        .expect("a file")
        .map(|it| it.expect("a certificate"))
        .collect()
}

fn assert_error(result: Result<impl Sized, TlsConfigError>, property: &str, words: &str) {
    let error = result.err().expect("an error");
    assert!(
        error.property == property && error.why.contains(words),
        "{property}, {words}: {error:?}"
    );
    assert!(!error.why.contains(PASSWORD) && !error.why.contains('\n'), "{error:?}");
}

#[test]
fn pem_keystore_accepts_all_common_key_formats() {
    let folder = folder("pem");
    let expected = Ok(certificates(&folder, "ops.chain"));
    for cipher in [
        "-v2 aes-256-cbc",
        "-v2 aes-128-cbc -v2prf hmacWithSHA1",
        "-v2 des3",
        "-scrypt",
        "-v1 PBE-SHA1-3DES",
    ]
    .into_iter()
    .chain(["-v2 aes-192-cbc -v2prf hmacWithSHA512-256", "-v1 PBE-SHA1-2DES"])
    {
        folder.sh(&format!("encrypt_key {cipher}"));
        let opened = |password, key_password| chain(&folder, store(&folder, password, key_password));
        assert_eq!(opened(None, Some(PASSWORD)), expected, "{cipher}");
        assert_eq!(opened(Some(PASSWORD), None), expected, "{cipher}");
        assert_error(
            opened(None, Some("wrong")),
            "ssl.key.password",
            "wrong password for the private key",
        );
        assert_error(opened(None, None), "ssl.key.password", "required");
    }
    folder.sh("issue rsa root CA:FALSE rsa:2048");
    for (command, certificate) in [
        (
            "openssl ec -in ops.key | cat - ops.chain >store; grep 'BEGIN EC PRIVATE' store",
            "ops.chain",
        ),
        (
            "openssl rsa -traditional -in rsa.key | cat - rsa.crt >store; grep 'BEGIN RSA PRIVATE' store",
            "rsa.crt",
        ),
        // Without extensions, OpenSSL 3.0 creates X.509 version 1.
        (
            "openssl x509 -new -subj /CN=ops -key rsa.key -out v1.crt; cat rsa.key v1.crt >store",
            "v1.crt",
        ),
    ] {
        folder.sh(command);
        assert_eq!(
            chain(&folder, store(&folder, None, None)),
            Ok(certificates(&folder, certificate)),
            "{command}"
        );
    }
    folder.sh("openssl rsa -traditional -aes128 -in rsa.key -passout pass:hushhush | cat - rsa.crt >store");
    assert_error(
        chain(&folder, store(&folder, None, Some(PASSWORD))),
        "ssl.keystore.location",
        "openssl pkcs8 -topk8",
    );
}

#[test]
fn pkcs12_names_the_wrong_or_missing_password() {
    let folder = folder("passwords");
    for options in [
        "",
        "-legacy",
        "-nomac -certpbe aes-256-cbc",
        "-certpbe NONE",
        "-nomac -certpbe NONE",
    ] {
        folder.sh(&format!("export_p12 ops {options}"));
        let opened = |password, key_password| chain(&folder, store(&folder, password, key_password));
        assert_eq!(
            opened(Some(PASSWORD), None),
            Ok(certificates(&folder, "ops.chain")),
            "{options}"
        );
        assert_error(
            opened(Some(PASSWORD), Some("wrong")),
            "ssl.key.password",
            "wrong password",
        );
        assert_error(opened(Some("wrong"), None), "ssl.keystore.password", "wrong password");
        assert_error(opened(None, None), "ssl.keystore.password", "required");
    }
}

#[test]
fn pkcs12_without_trust_attributes_is_accepted_with_a_warning() {
    let folder = folder("trust");
    let warnings = |store: Store| client_config(&settings(store, None)).map(|(_, warnings)| warnings);
    folder.sh("export_p12 root -nokeys");
    let locked = store(&folder, Some(PASSWORD), None);
    assert!(matches!(warnings(locked.clone()).as_deref(), Ok([one]) if one.contains("Java would trust none")));
    for (kind, count) in [("JKS", 1), ("pkcs12", 1), ("PEM", 2)] {
        let declared = Store {
            declared: Some(kind.to_owned()),
            ..locked.clone()
        };
        assert_eq!(warnings(declared).map(|warnings| warnings.len()), Ok(count), "{kind}");
    }
    assert_error(
        warnings(store(&folder, Some("wrong"), None)),
        "ssl.truststore.password",
        "wrong password",
    );
    assert_error(
        warnings(store(&folder, None, None)),
        "ssl.truststore.password",
        "required",
    );
    // As in Java, unencrypted content needs no password, even if the store has a MAC.
    folder.sh("export_p12 root -nokeys -certpbe NONE");
    assert_eq!(
        warnings(store(&folder, None, None)).map(|warnings| warnings.len()),
        Ok(1)
    );
}

/// The folder, and a store of each kind. One round keeps the test fast.
static GOOD: LazyLock<(Folder, [Store; 2])> = LazyLock::new(|| {
    let folder = folder("damaged");
    let stores = ["encrypt_key -iter 1", "export_p12 ops -iter 1"].map(|command| {
        folder.sh(command);
        store(&folder, Some(PASSWORD), None)
    });
    (folder, stores)
});

proptest! {
    #![proptest_config(config(300))]
    #[test]
    fn damaged_store_is_rejected_or_gives_the_same_chain(
        is_pkcs12 in any::<bool>(), at in any::<prop::sample::Index>(), byte in any::<u8>(), cut in any::<bool>(),
    ) {
        let (folder, stores) = &*GOOD;
        let mut damaged = stores[usize::from(is_pkcs12)].clone();
        let at = at.index(damaged.bytes.len());
        if cut { damaged.bytes.truncate(at) } else { damaged.bytes[at] = byte }
        let _ = client_config(&settings(damaged.clone(), None));
        // Certificates in PEM have no integrity check.
        if let Ok(chain) = chain(folder, damaged) {
            prop_assert!(!is_pkcs12 || chain == certificates(folder, "ops.chain"));
        }
    }
}
