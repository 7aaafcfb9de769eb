//! Certificates expire while the nodes are connected.

use std::fs;
use std::thread::sleep;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair, date_time_ymd};
use serde_json::Value;

use crate::KAFKA;
use crate::harness::answers::ids;
use crate::harness::distribution::Distribution;
use crate::harness::lab::{Lab, Quorum};

const BROKERS: [i32; 2] = [1, 2];
const CONTROLLER: i32 = 9;
const NODES: [i32; 3] = [CONTROLLER, 1, 2];
const YEAR: Duration = Duration::from_hours(365 * 24);
/// Enough to start the nodes and to ask some questions, also on a busy machine.
const LIFETIME: Duration = Duration::from_mins(3);

#[test]
#[ignore = "waits for certificates to expire, so only a slice runs it"]
fn expired_certificates_close_the_gate_on_kafka_3() {
    let_certificates_expire(KAFKA);
}

#[test]
#[ignore = "waits for certificates to expire, so only a slice runs it"]
fn expired_certificates_close_the_gate_on_kafka_4() {
    let_certificates_expire("4.4.0");
}

/// kraft-check uses a listener without TLS, and has no client certificate for the one between the brokers.
fn let_certificates_expire(release: &str) {
    let mut lab = Lab::on_kraft(&Distribution::fetch(release), &BROKERS, &[CONTROLLER], Quorum::Static);
    lab.create_topics(&[("orders".to_owned(), vec![vec![1, 2]], None)]);
    lab.stop(&BROKERS);
    lab.stop(&[CONTROLLER]);
    let authority = authority("ca");
    let login = switch_to_tls(&mut lab, &authority);
    let end = SystemTime::now() + LIFETIME;
    for id in NODES {
        issue(&lab, id, &authority, end);
        lab.start(id);
    }
    let [health, restart] = ["health", "gate restart 2"].map(|words| format!("{words} {login}"));
    for question in [&health, &restart, &format!("doctor {login}")] {
        let answer = lab.until(question, 0);
        assert!(ids(&answer["warnings"]).contains(&"certificate-expires"), "{answer:#}");
    }
    for id in BROKERS {
        let log = fs::read_to_string(lab.file(id).with_file_name("server.log")).expect("a log");
        assert!(!log.contains("Failed authentication"), "{log}");
    }

    sleep(end.duration_since(SystemTime::now()).unwrap_or_default() + Duration::from_secs(1));
    assert!(lab.write("orders"), "open connections outlive the certificates");
    for question in [&health, &restart] {
        assert_expired(&lab.until(question, 2), "brokers 1 and 2 and controller 9");
    }
    // Without any TLS settings.
    assert_expired(&lab.until("gate restart 9", 2), "(controller 9, at");

    for id in NODES {
        issue(&lab, id, &authority, SystemTime::now() + YEAR);
    }
    for id in NODES {
        lab.stop(&[id]);
        lab.start(id);
        if id == CONTROLLER {
            lab.eventually(|| {
                let answer = lab.ask(&restart);
                answer["summary"]
                    .to_string()
                    .contains("(brokers 1 and 2, for")
                    .then_some(())
                    .ok_or(answer.to_string())
            });
        }
    }
    for question in [&health, &restart] {
        let answer = lab.until(question, 0);
        assert!(!answer["warnings"].to_string().contains("certificate"), "{answer:#}");
    }
    assert!(lab.write("orders"));
}

fn assert_expired(answer: &Value, nodes: &str) {
    assert_eq!(ids(&answer["problems"])[0], "certificates-valid", "{answer:#}");
    assert_eq!(ids(&answer["next_actions"]), ["renew-certificates"], "{answer:#}");
    assert!(answer["summary"].to_string().contains(nodes), "{answer:#}");
    assert!(!answer.to_string().contains("firewall"), "{answer:#}");
}

/// Returns the flags with which kraft-check trusts the controller.
fn switch_to_tls(lab: &mut Lab, authority: &CertifiedIssuer<'_, KeyPair>) -> String {
    let truststore = lab.file(CONTROLLER).with_file_name("ca.pem");
    fs::write(&truststore, authority.pem()).expect("a written file");
    let trust = format!(
        "ssl.truststore.type=PEM\nssl.truststore.location={}\n",
        truststore.display()
    );
    for id in NODES {
        let lines = format!(
            "{trust}ssl.keystore.type=PEM\nssl.keystore.location=node.pem\n\
             listener.security.protocol.map=CONTROLLER:SSL,INNER:SSL,PLAINTEXT:PLAINTEXT"
        );
        lab.append(id, &lines);
    }
    for id in BROKERS {
        let inner = lab.ports.take_local();
        let listeners = format!("listeners=PLAINTEXT://{},INNER://{inner}", lab.broker(id));
        lab.append(
            id,
            &format!("{listeners}\ninter.broker.listener.name=INNER\nssl.client.auth=required"),
        );
    }
    let file = truststore.with_file_name("client.properties");
    fs::write(&file, format!("security.protocol=SSL\n{trust}")).expect("a written file");
    format!("--controller-command-config {}", file.display())
}

pub(crate) fn authority(name: &str) -> CertifiedIssuer<'static, KeyPair> {
    let mut params = CertificateParams::new([]).expect("no names");
    params.distinguished_name.push(DnType::CommonName, name);
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    CertifiedIssuer::self_signed(params, KeyPair::generate().expect("a key")).expect("a certificate")
}

/// Takes effect at the next start.
fn issue(lab: &Lab, id: i32, authority: &CertifiedIssuer<'_, KeyPair>, end: SystemTime) {
    let mut params = CertificateParams::new(["127.0.0.1".to_owned(), "localhost".to_owned()]).expect("names");
    params.not_after = date_time_ymd(1970, 1, 1) + end.duration_since(UNIX_EPOCH).expect("a clock after 1970");
    let key = KeyPair::generate().expect("a key");
    let certificate = params.signed_by(&key, authority).expect("a certificate");
    let store = key.serialize_pem() + &certificate.pem();
    fs::write(lab.file(id).with_file_name("node.pem"), store).expect("a written file");
}
