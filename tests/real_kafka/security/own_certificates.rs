//! Kafka is the referee for the check of a node's own certificate: after the gate has answered, the broker restarts anyway.

use std::fs;

use rcgen::{CertificateParams, CertifiedIssuer, ExtendedKeyUsagePurpose, KeyPair};
use serde_json::Value;

use crate::KAFKA;
use crate::harness::answers::ids;
use crate::harness::distribution::Distribution;
use crate::harness::lab::{Lab, Quorum};
use crate::harness::operator;
use crate::security::expired_certificates::authority;

const BROKERS: [i32; 2] = [1, 2];
const TOPIC: &str = "orders";

type Authority = CertifiedIssuer<'static, KeyPair>;

#[test]
#[ignore = "needs a cluster of its own, so only a slice runs it"]
fn gate_and_kafka_agree_about_certificates() {
    let of_servers = authority("servers");
    let of_clients = authority("clients");
    let mut lab = start(&of_servers, &of_clients);
    // The truststore of the listener for clients lacks the issuer of its own certificate.
    assert_eq!(ask_gate(&lab, "")["exit_code"], 0);

    let for_clients = Some(ExtendedKeyUsagePurpose::ClientAuth);
    for (issuer, purpose) in [(&of_clients, None), (&of_servers, for_clients)] {
        issue(&lab, 1, issuer, "127.0.0.1", purpose);
        assert_eq!(ids(&ask_gate(&lab, "")["problems"]), ["listeners-open"]);
        assert!(!operator::restart(&mut lab, &[1]), "Kafka accepts the certificate");
    }

    issue(&lab, 1, &of_servers, "elsewhere.example", None);
    assert_eq!(ids(&ask_gate(&lab, "")["problems"]), ["listeners-open"]);
    lead_after_restart(&mut lab);
    lab.await_isr(TOPIC, &[1]);
    let cause_remains = ask_gate(&lab, " --accept followers-connect");
    assert_eq!(cause_remains["exit_code"], 2);
    assert_eq!(ids(&cause_remains["problems"]), ["listeners-open"]);

    issue(&lab, 1, &of_servers, "127.0.0.1", None);
    assert_eq!(ids(&ask_gate(&lab, "")["problems"]), ["followers-connect"]);
    assert_eq!(ask_gate(&lab, " --accept followers-connect")["exit_code"], 0);
    assert!(operator::restart(&mut lab, &[1]));
    lab.await_isr(TOPIC, &BROKERS);

    for id in BROKERS {
        lab.append(id, "ssl.endpoint.identification.algorithm=");
    }
    assert!(operator::restart(&mut lab, &[2]));
    lab.until("health", 0);
    issue(&lab, 1, &of_servers, "elsewhere.example", None);
    assert_eq!(ask_gate(&lab, "")["exit_code"], 0);
    lead_after_restart(&mut lab);
    assert!(lab.write(TOPIC));
    lab.await_isr(TOPIC, &BROKERS);
}

fn ask_gate(lab: &Lab, flags: &str) -> Value {
    lab.ask(&format!(
        "gate restart 1 --server-properties {}{flags}",
        lab.file(1).display()
    ))
}

/// Only a leader needs its certificate for followers.
fn lead_after_restart(lab: &mut Lab) {
    assert!(operator::restart(lab, &[1]));
    lab.await_isr(TOPIC, &BROKERS);
    assert!(operator::restart(lab, &[2]));
}

/// kraft-check and the producer use a listener without TLS.
fn start(of_servers: &Authority, of_clients: &Authority) -> Lab {
    let mut lab = Lab::on_kraft(&Distribution::fetch(KAFKA), &BROKERS, &[9], Quorum::Static);
    lab.create_topics(&[(TOPIC.to_owned(), vec![BROKERS.into()], None)]);
    lab.stop(&BROKERS);
    let folder = lab.folder().display().to_string();
    for (name, authority) in [("servers", of_servers), ("clients", of_clients)] {
        fs::write(format!("{folder}/{name}.pem"), authority.pem()).expect("a written file");
    }
    for id in BROKERS {
        let inner = lab.ports.take_local();
        let outer = lab.ports.take_local();
        let lines = format!(
            "listeners=PLAINTEXT://{},INNER://{inner},OUTER://{outer}\ninter.broker.listener.name=INNER\n\
             listener.security.protocol.map=CONTROLLER:PLAINTEXT,INNER:SSL,OUTER:SSL,PLAINTEXT:PLAINTEXT\n\
             ssl.keystore.type=PEM\nssl.keystore.location={folder}/{id}.pem\nssl.truststore.type=PEM\n\
             ssl.truststore.location={folder}/servers.pem\nlistener.name.outer.ssl.client.auth=required\n\
             listener.name.outer.ssl.truststore.location={folder}/clients.pem",
            lab.broker(id)
        );
        lab.append(id, &lines);
        issue(&lab, id, of_servers, "127.0.0.1", None);
        lab.start(id);
    }
    lab.until("health", 0);
    lab
}

fn issue(lab: &Lab, id: i32, issuer: &Authority, name: &str, purpose: Option<ExtendedKeyUsagePurpose>) {
    let mut params = CertificateParams::new([name.to_owned()]).expect("a name");
    params.extended_key_usages.extend(purpose);
    let key = KeyPair::generate().expect("a key");
    let certificate = params.signed_by(&key, issuer).expect("a certificate");
    let store = key.serialize_pem() + &certificate.pem();
    fs::write(lab.folder().join(format!("{id}.pem")), store).expect("a written file");
}
