//! Makes the certificate and the stores of a setup with openssl and keytool, as operators do. All nodes share them.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use super::files::PASSWORD;
use super::setup::{Certificate, Setup, Store, Zookeeper};

const KEY_PASSWORD: &str = "key-hushhush";

pub(super) fn of_nodes(folder: &Path) -> PathBuf {
    folder.join("stores")
}

pub(super) fn of_zookeeper(folder: &Path) -> PathBuf {
    folder.join("zookeeper-stores")
}

pub(super) fn make(setup: &Setup, folder: &Path) {
    if setup.has_tls() {
        make_in(&of_nodes(folder), setup.certificate, setup.store);
    }
    if setup.zookeeper == Zookeeper::Tls {
        make_in(&of_zookeeper(folder), Certificate::Ec, Store::Pkcs12);
    }
}

/// Leaves `ca.pem`, `node.pem` with the key and its chain, and the files that [`lines`] names.
fn make_in(folder: &Path, certificate: Certificate, store: Store) {
    fs::create_dir_all(folder).expect("a folder");
    let script = format!(
        "{}\ncat node.key chain.pem >node.pem\n{}",
        issue(certificate),
        pack(store)
    );
    let output = Command::new("sh").args(["-ec", &script]).current_dir(folder).output();
    assert!(
        output.as_ref().is_ok_and(|it| it.status.success()),
        "{script}: {output:?}"
    );
}

fn issue(certificate: Certificate) -> String {
    const NAMES: &str = "subjectAltName=IP:127.0.0.1,DNS:localhost";
    let key = match certificate {
        Certificate::Ec => "ec -pkeyopt ec_paramgen_curve:P-256",
        Certificate::P521 => "ec -pkeyopt ec_paramgen_curve:P-521",
        Certificate::Rsa1024 => "rsa:1024",
        _ => "rsa:2048",
    };
    let request = format!("openssl req -newkey {key} -nodes -subj /CN=localhost -keyout node.key");
    if certificate == Certificate::SelfSigned {
        return format!("{request} -x509 -addext {NAMES} -out ca.pem; cp ca.pem chain.pem");
    }
    let mut steps =
        vec!["openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=ca -keyout ca.key -out ca.pem".to_owned()];
    let mut issuer = "ca";
    if matches!(
        certificate,
        Certificate::BelowIntermediate | Certificate::Version1BelowIntermediate
    ) {
        issuer = "middle";
        steps.push(
            "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=middle -CA ca.pem -CAkey ca.key \
             -keyout middle.key -out middle.pem"
                .to_owned(),
        );
    }
    let options = match certificate {
        Certificate::Version1 | Certificate::Version1BelowIntermediate => "",
        Certificate::Version1WithSha1 => "-sha1",
        _ => "-extfile extensions",
    };
    let is_authority = certificate == Certificate::OfAuthority;
    steps.push(format!(
        "printf '%s\\n' {NAMES} basicConstraints=CA:{is_authority} >extensions"
    ));
    steps.push(format!(
        "{request} -out node.csr; openssl x509 -req -in node.csr -CA {issuer}.pem -CAkey {issuer}.key {options} -out node.crt"
    ));
    steps.push(format!("cat node.crt {issuer}.pem >chain.pem"));
    steps.join("\n")
}

fn pack(store: Store) -> String {
    let export = "openssl pkcs12 -export -in chain.pem -inkey node.key -name node -out keystore";
    let trust = |kind: &str| {
        format!(
            "keytool -importcert -noprompt -alias ca -file ca.pem -keystore truststore -storetype {kind} -storepass {PASSWORD}"
        )
    };
    let convert = |kind: &str, key_password: &str| {
        format!(
            "{export} -passout pass:{PASSWORD}; mv keystore node.p12
             keytool -importkeystore -noprompt -srckeystore node.p12 -srcstorepass {PASSWORD} -srcalias node \
             -destkeystore keystore -deststoretype {kind} -deststorepass {PASSWORD} -destkeypass {key_password}
             {}",
            trust(kind)
        )
    };
    match store {
        Store::Pkcs12 => format!("{export} -passout pass:{PASSWORD}; {}", trust("PKCS12")),
        Store::OldPkcs12 => format!(
            "{export} -passout pass:{PASSWORD} -certpbe PBE-SHA1-3DES -keypbe PBE-SHA1-3DES -macalg sha1; {}",
            trust("PKCS12")
        ),
        Store::EmptyPassword => format!("{export} -passout pass:"),
        Store::Jks => convert("JKS", PASSWORD),
        Store::JksWithKeyPassword => convert("JKS", KEY_PASSWORD),
        Store::Jceks => convert("JCEKS", PASSWORD),
        Store::PemFile | Store::PemInLine => String::new(),
    }
}

/// The settings for the stores, without the prefix `ssl.`. `password` is the value of a line with [`PASSWORD`].
pub(super) fn lines(store: Store, folder: &Path, password: &str) -> Vec<(&'static str, String)> {
    let path = |name: &str| folder.join(name).display().to_string();
    let text = |name: &str| fs::read_to_string(path(name)).expect("PEM").trim().replace('\n', "\\n");
    let files = [
        ("keystore.location", path("keystore")),
        ("truststore.location", path("truststore")),
    ];
    let passwords = ["keystore.password", "truststore.password"].map(|name| (name, password.to_owned()));
    let types = |kind: &str| ["keystore.type", "truststore.type"].map(|name| (name, kind.to_owned()));
    match store {
        Store::Pkcs12 => [files, passwords, types("PKCS12")].concat(),
        Store::Jceks => [files, passwords, types("JCEKS")].concat(),
        Store::OldPkcs12 | Store::Jks => [files, passwords].concat(),
        Store::JksWithKeyPassword => {
            let passwords = [
                ("keystore.password", password.to_owned()),
                ("key.password", KEY_PASSWORD.to_owned()),
            ];
            [files, passwords].concat()
        }
        Store::EmptyPassword => vec![
            ("keystore.location", path("keystore")),
            ("keystore.password", String::new()),
            ("keystore.type", "PKCS12".to_owned()),
            ("truststore.location", path("ca.pem")),
            ("truststore.type", "PEM".to_owned()),
        ],
        Store::PemFile => {
            let files = [
                ("keystore.location", path("node.pem")),
                ("truststore.location", path("ca.pem")),
            ];
            [files, types("PEM")].concat()
        }
        Store::PemInLine => {
            let keys = [
                ("keystore.key", text("node.key")),
                ("keystore.certificate.chain", text("chain.pem")),
            ];
            [&keys[..], &types("PEM"), &[("truststore.certificates", text("ca.pem"))]].concat()
        }
    }
}
