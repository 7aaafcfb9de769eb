//! Fuzzes what a Kerberos login reads: keytabs, ticket caches, krb5.conf, and the responses of KDCs and nodes.

#![no_main]

mod memory;

use std::path::Path;
use std::time::SystemTime;

use kraft_check::kafka::security::kerberos::crypto::{EncryptionType, Key};
use kraft_check::kafka::security::kerberos::gss::Context;
use kraft_check::kafka::security::kerberos::krb5_conf::Krb5Conf;
use kraft_check::kafka::security::kerberos::messages::{AS_REP, KdcResponse, TGS_REP, Ticket};
use kraft_check::kafka::security::kerberos::principal::Principal;
use kraft_check::kafka::security::kerberos::refusal::describe;
use kraft_check::kafka::security::kerberos::{keytab, ticket_cache};
use libfuzzer_sys::fuzz_target;

/// Maximum length of an error, in bytes.
const LINE_MAX: usize = 1_000;

fuzz_target!(|bytes: &[u8]| {
    let (user, server) = (
        Principal::new(&["probe"], "LAB.TEST"),
        Principal::new(&["kafka", "b1"], "LAB.TEST"),
    );
    let mut principals = vec![user.clone()];
    principals.extend(
        keytab::read(bytes)
            .unwrap_or_default()
            .into_iter()
            .map(|entry| entry.principal),
    );
    principals.extend(
        ticket_cache::read(bytes)
            .unwrap_or_default()
            .into_iter()
            .map(|ticket| ticket.client),
    );
    let key = Key::new(EncryptionType::Aes256Sha1.number(), &[7; 32]).expect("32 bytes");
    for kind in [AS_REP, TGS_REP] {
        match KdcResponse::read(bytes, kind) {
            Some(KdcResponse::Ticket(ticket)) => assert!(ticket.open(&key, 3, 0).is_none(), "an invented ticket"),
            Some(KdcResponse::Error(error)) => {
                for principal in &principals {
                    let line = describe(&error, principal, &server);
                    assert!(line.len() < LINE_MAX && !line.contains(char::is_control), "{line:?}");
                }
            }
            None => {}
        }
    }
    let ticket = Ticket {
        client: user,
        server,
        key,
        ends: SystemTime::now(),
        encoded: bytes.to_vec(),
    };
    let (context, _) = Context::start(&ticket).expect("a first message");
    assert!(context.answer(bytes).is_err(), "an invented answer");
    let mut conf = Krb5Conf::default();
    if conf
        .add(Path::new("krb5.conf"), &String::from_utf8_lossy(bytes), &mut |_, _| {
            Ok(())
        })
        .is_ok()
    {
        let _ = (conf.kdcs("LAB.TEST"), conf.realm_of("b1.lab.test"));
        assert!(
            !conf.realms_between("LAB.TEST", "FAR.TEST").contains(&"LAB.TEST"),
            "a path in a circle"
        );
    }
});
