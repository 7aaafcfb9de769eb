//! Tests for truststores and keystores in every supported format. Stores created by other programs are
//! tested in `tests/consumers`.

use kraft_check::kafka::security::Secret;
use kraft_check::kafka::security::kerberos::asn1::{bytes, field, integer, sequence};
use kraft_check::kafka::security::tls::{STORE_LIMIT, Store, TlsConfigError, TlsSettings, client_config};
use proptest::prelude::*;
use rcgen::DnType;
use rustls::SignatureScheme;
use rustls::pki_types::CertificateDer;
use support::random::config;

use crate::harness::authority::{Authority, Leaf, store};

const PASSWORD: &str = "hushhush";

fn locked(bytes: impl Into<Vec<u8>>, password: &str) -> Store {
    Store {
        password: Some(Secret::new(password)),
        ..store(bytes)
    }
}

fn key_locked(bytes: impl Into<Vec<u8>>, password: &str) -> Store {
    Store {
        key_password: Some(Secret::new(password)),
        ..store(bytes)
    }
}

/// The certificate chain that a client presents from this keystore, and the warnings.
fn client_certificate_chain(keystore: Store) -> Result<(Vec<CertificateDer<'static>>, Vec<String>), TlsConfigError> {
    let settings = TlsSettings {
        keystore: Some(keystore),
        ..Authority::new("unused").trusted()
    };
    let (config, warnings) = client_config(&settings)?;
    let schemes = [
        SignatureScheme::ECDSA_NISTP256_SHA256,
        SignatureScheme::RSA_PSS_SHA256,
        SignatureScheme::RSA_PKCS1_SHA256,
    ];
    let own = config
        .client_auth_cert_resolver
        .resolve(&[], &schemes)
        .expect("a certificate");
    Ok((own.cert.clone(), warnings))
}

fn assert_presents_chain(keystore: Store, chain: &[&CertificateDer<'static>]) {
    let (shown, warnings) = client_certificate_chain(keystore).expect("a keystore");
    assert_eq!(
        (shown.iter().collect::<Vec<_>>().as_slice(), warnings.as_slice()),
        (chain, [].as_slice())
    );
}

fn assert_tls_config_error(error: Result<impl Sized, TlsConfigError>, property: &str, words: &str) {
    let error = error.err().expect("an error");
    assert_eq!(error.property, property, "{error:?}");
    assert!(error.why.contains(words), "{error:?}");
    assert!(!error.why.contains(PASSWORD) && !error.why.contains('\n'), "{error:?}");
}

fn trusting(truststore: Store) -> Result<Vec<String>, TlsConfigError> {
    let settings = TlsSettings {
        truststore: Some(truststore),
        ..Authority::new("unused").trusted()
    };
    client_config(&settings).map(|(_, warnings)| warnings)
}

/// A leaf below an intermediate authority, its chain as PEM, and the certificates of the chain.
fn chained() -> (Leaf, String, [CertificateDer<'static>; 2]) {
    let below = Authority::new("Root").below("Below");
    let leaf = below.issue(&["probe"]);
    let certificates = [leaf.certificate.clone(), below.certificate()];
    let pem = format!("{}{}", leaf.certificate_pem, below.pem());
    (leaf, pem, certificates)
}

#[test]
fn pem_truststore_allows_many_certificates_and_comments() {
    let one = Authority::new("One").pem();
    let two = Authority::new("Two").pem();
    let text = format!("# One\n{one}\nsubject=CN = Two\n{two}{two}");
    assert_eq!(trusting(store(text)), Ok(Vec::new()));
    // In `client.properties`, PEM has no line feeds.
    assert_eq!(trusting(store(one.replace('\n', " "))), Ok(Vec::new()));
}

#[test]
fn invalid_truststore_certificates_are_ignored_if_one_is_valid() {
    let good = Authority::new("One").pem();
    let nonsense = "-----BEGIN CERTIFICATE-----\nMAMCAQE=\n-----END CERTIFICATE-----\n";
    let warnings = trusting(store(format!("{nonsense}{good}"))).expect("one valid certificate");
    assert_eq!(warnings, ["ssl.truststore.location: ignored invalid certificates (1)"]);
    assert_tls_config_error(
        trusting(store(nonsense)),
        "ssl.truststore.location",
        "no valid certificate",
    );
    let key = Authority::new("One").issue(&["probe"]).key.serialize_pem();
    assert_tls_config_error(
        trusting(store(key)),
        "ssl.truststore.location",
        "contains no certificate",
    );
}

#[test]
fn pem_keystore_accepts_any_order_and_one_line() {
    let (leaf, chain, certificates) = chained();
    let certificates = certificates.each_ref();
    let key = leaf.key.serialize_pem();
    assert_presents_chain(store(format!("{chain}{key}")), &certificates);
    assert_presents_chain(store(format!("{key}{chain}").replace('\n', " ")), &certificates);
}

#[test]
fn unusable_private_keys_are_rejected_with_a_reason() {
    let (leaf, chain, _) = chained();
    let others = Authority::new("Other").issue(&["probe"]).key.serialize_pem();
    for (text, words) in [
        (format!("{chain}{others}"), "no matching certificate"),
        (chain, "no private key"),
        (leaf.key.serialize_pem(), "no matching certificate"),
    ] {
        assert_tls_config_error(client_certificate_chain(store(text)), "ssl.keystore.location", words);
    }
}

#[test]
fn node_gets_the_key_from_an_authority_that_it_lists() {
    let authorities = ["One", "Two"].map(Authority::new);
    for (users, warning_count) in [(["ops", "ops"], 0), (["ops", "guest"], 1)] {
        let issue = |index: usize| {
            authorities[index].issue_with(&[], |params| {
                params.distinguished_name.push(DnType::CommonName, users[index]);
            })
        };
        let leaves = [issue(0), issue(1)];
        let keystore = store(leaves.each_ref().map(|leaf| leaf.keystore().bytes).concat());
        let settings = TlsSettings {
            keystore: Some(keystore),
            ..authorities[0].trusted()
        };
        let (config, warnings) = client_config(&settings).expect("a keystore");
        assert_eq!(warnings.len(), warning_count, "{warnings:?}");
        for (listed, expected) in [
            (&authorities[0], 0),
            (&authorities[1], 1),
            (&Authority::new("Three"), 0),
        ] {
            let name = listed.roots().subjects().remove(0);
            let key = config
                .client_auth_cert_resolver
                .resolve(&[name.as_ref()], &[SignatureScheme::ECDSA_NISTP256_SHA256]);
            assert_eq!(key.expect("a key").cert, [leaves[expected].certificate.clone()]);
        }
    }
}

#[test]
fn wrong_store_type_setting_gives_a_warning() {
    let pem = Authority::new("One").pem();
    let declared = |kind: &str| Store {
        declared: Some(kind.to_owned()),
        ..store(pem.clone())
    };
    assert_eq!(trusting(declared("pem")), Ok(Vec::new()));
    assert_eq!(
        trusting(declared("JKS\u{1b}[2J")),
        Ok(vec![
            "ssl.truststore.location: is read as PEM, although its type is set to JKS[2J".to_owned()
        ])
    );
}

#[test]
fn invalid_stores_are_rejected() {
    for (bytes, words) in [
        (Vec::new(), "isn't a JKS, PKCS12 or PEM file"),
        (b"hello".to_vec(), "isn't a JKS, PKCS12 or PEM file"),
        (vec![0x30, 0x82, 0xff, 0xff], "isn't a valid PKCS12 store"),
        (vec![0x30, 0x80, 0x02, 0x01, 0x03], "keytool -importkeystore"),
        (vec![0xfe, 0xed, 0xfe, 0xed, 0, 0, 0, 2], "damaged"),
        (
            [
                &[0xfe, 0xed, 0xfe, 0xed, 0, 0, 0, 2, 0xff, 0xff, 0xff, 0xff][..],
                &[0; 20],
            ]
            .concat(),
            "entries",
        ),
        (vec![0xce, 0xce, 0xce, 0xce, 0, 0, 0, 2], "keytool -importkeystore"),
        (b"-----BEGIN CERTIFICATE-----\nMII".to_vec(), "isn't valid PEM"),
        (
            vec![b'-'; usize::try_from(STORE_LIMIT).expect("a size") + 1],
            "more than the limit",
        ),
    ] {
        assert_tls_config_error(trusting(store(bytes)), "ssl.truststore.location", words);
    }
}

/// A PKCS12 store without entries. `algorithm` is the encoded identifier of its integrity check.
fn empty_pkcs12(algorithm: &[u8], rounds: i32) -> Store {
    let data = b"\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x07\x01".to_vec();
    let content = sequence(&[data, field(0, &bytes(&sequence(&[])))]);
    let digest = sequence(&[sequence(&[algorithm.to_vec()]), bytes(&[0; 20])]);
    locked(
        sequence(&[
            integer(3),
            content,
            sequence(&[digest, bytes(b"salt"), integer(rounds)]),
        ]),
        PASSWORD,
    )
}

#[test]
fn integrity_check_that_cannot_be_done_is_named() {
    let sha1 = b"\x06\x05\x2b\x0e\x03\x02\x1a";
    let pbmac1 = b"\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x05\x0e";
    let location = "ssl.truststore.location";
    assert_tls_config_error(
        trusting(empty_pkcs12(sha1, i32::MAX)),
        location,
        "more than 15000000 key derivation rounds",
    );
    assert_tls_config_error(
        trusting(empty_pkcs12(pbmac1, 2)),
        location,
        "unsupported integrity check (PBMAC1)",
    );
    assert_tls_config_error(
        trusting(empty_pkcs12(sha1, 2)),
        "ssl.truststore.password",
        "wrong password",
    );
}

#[test]
fn only_supported_tls_versions_and_ciphers_are_enabled() {
    let named = |names: &str| Some(names.split(' ').map(ToOwned::to_owned).collect::<Vec<_>>());
    let made = |protocols: Option<Vec<String>>, ciphers: Option<Vec<String>>| {
        let trusted = Authority::new("One").trusted();
        let settings = TlsSettings {
            enabled_protocols: protocols,
            cipher_suites: ciphers,
            ..trusted
        };
        client_config(&settings).map(|(config, warnings)| (config.crypto_provider().cipher_suites.len(), warnings))
    };
    let warnings = made(named("TLSv1 TLSv1.1 TLSv1.2"), None)
        .expect("TLSv1.2 is supported")
        .1;
    assert_eq!(
        warnings,
        ["ssl.enabled.protocols: ignored unsupported values (TLSv1, TLSv1.1)"]
    );
    assert_tls_config_error(
        made(named("TLSv1.1"), None),
        "ssl.enabled.protocols",
        "must include TLSv1.3 or TLSv1.2",
    );
    assert_eq!(made(Some(Vec::new()), Some(Vec::new())).expect("all").0, 9);
    let two = named("TLS_AES_256_GCM_SHA384 TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256 TLS_RSA_WITH_AES_128_CBC_SHA");
    let (suites, warnings) = made(None, two).expect("two supported cipher suites");
    assert_eq!(suites, 2);
    assert_eq!(
        warnings,
        ["ssl.cipher.suites: ignored unsupported values (TLS_RSA_WITH_AES_128_CBC_SHA)"]
    );
    assert_tls_config_error(
        made(None, named("TLS_NONSENSE")),
        "ssl.cipher.suites",
        "not only TLS_NONSENSE",
    );
    let new = named("TLS_AES_256_GCM_SHA384");
    assert_tls_config_error(
        made(named("TLSv1.2"), new),
        "ssl.cipher.suites",
        "ssl.enabled.protocols",
    );
}

#[test]
fn store_debug_output_contains_no_secrets() {
    let (leaf, chain, _) = chained();
    let shown = format!(
        "{:?}",
        key_locked(format!("{chain}{}", leaf.key.serialize_pem()), PASSWORD)
    );
    assert!(!shown.contains(PASSWORD) && !shown.contains("45, 45"), "{shown}");
}

proptest! {
    #![proptest_config(config(300))]
    #[test]
    fn store_with_only_a_valid_header_is_rejected(
        magic in prop::sample::select(vec![&b"\xfe\xed\xfe\xed\0\0\0\x02\0\0\0\x01"[..], b"\x30\x82", b"-----BEGIN "]),
        rest in prop::collection::vec(any::<u8>(), 0..300),
    ) {
        let bytes = [magic, &rest].concat();
        prop_assert!(trusting(store(bytes.clone())).is_err());
        prop_assert!(client_certificate_chain(locked(bytes, PASSWORD)).is_err());
    }
}
