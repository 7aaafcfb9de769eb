//! No loop repeats a login that counts towards the lockout of an account.

use std::collections::BTreeSet;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::time::Duration;

use kraft_check::kafka::security::kerberos::crypto::EncryptionType;
use kraft_check::kafka::security::{Login, TokenSource};
use kraft_check::probe::pool::ConnectionPool;
use kraft_check::probe::snapshot::NodeKind;
use kraft_check::simulator::SharedCluster;
use support::simulated::plan;

use crate::harness::host::Host;
use crate::harness::kdc::{Kdc, key_bytes, keytab, krb5_conf};
use crate::harness::loopback::Server;
use crate::harness::sasl_server::Guard;
use crate::simulator::partitions::migrated_metadata;
use crate::wire::kerberos::listening_broker;
use crate::wire::login::{Guarded, first_errors, plain, probe_at, scram};

/// A network, and the listeners of its five brokers.
fn guarded(login: Login) -> (Arc<ConnectionPool>, Arc<Guard>) {
    let guard = Guard::with(&["SCRAM-SHA-512", "PLAIN", "OAUTHBEARER"]);
    let network = Guarded::all(SharedCluster::new(migrated_metadata(&[])), guard, Some(login));
    let guard = Arc::clone(&network.brokers);
    (Arc::new(ConnectionPool::new(network)), guard)
}

/// Returns the number of brokers without a login, after a pause as in a loop.
async fn round(network: &Arc<ConnectionPool>, brokers: &[i32]) -> usize {
    tokio::time::sleep(Duration::from_secs(5)).await;
    let plan = plan(&brokers.iter().copied().collect(), &BTreeSet::new(), false);
    first_errors(&probe_at(network, &plan).await, NodeKind::Broker).len()
}

fn token_file(host: &Host) -> Login {
    host.write("token", "hushhush.token");
    Login::oauth_bearer(TokenSource::File(host.path("token")), Vec::new())
}

#[tokio::test(start_paused = true)]
async fn wrong_password_costs_two_logins_in_any_number_of_rounds() {
    let host = Host::new();
    for login in [scram("hushhush2"), plain("hushhush2"), token_file(&host)] {
        let (network, guard) = guarded(login);
        for _ in 0..10 {
            assert_eq!(round(&network, &[1, 2, 3, 4, 5]).await, 5);
        }
        assert_eq!(guard.with_stats(|heard| heard.rejected), 2);
    }
}

#[tokio::test(start_paused = true)]
async fn node_that_rejected_is_asked_again_after_another_one_accepted() {
    let host = Host::new();
    let (network, guard) = guarded(token_file(&host));
    assert_eq!(round(&network, &[1]).await, 1);
    guard
        .tokens
        .lock()
        .expect("the tokens")
        .insert("hushhush.token".to_owned());
    assert_eq!(round(&network, &[1]).await, 1);
    round(&network, &[1, 2]).await;
    assert_eq!(round(&network, &[1, 2]).await, 0);
    assert_eq!(guard.with_stats(|heard| heard.rejected), 1);
}

#[test]
fn watch_uses_rejected_credentials_again_only_after_their_file_has_changed() {
    let host = Host::new();
    let kdc = Kdc::start(|_| None);
    let metrics = Server::new(|_| (401, String::new()));
    let write_secrets = |secret: &str| {
        host.write(
            "work/keytab",
            keytab("probe", EncryptionType::Aes256Sha1, &key_bytes(secret)),
        );
        host.write(
            "work/metrics.properties",
            format!("basic.auth.user.info=probe:{secret}\nauth.hosts=127.0.0.1\n"),
        );
    };
    write_secrets("hushhush");
    host.write("work/krb5.conf", krb5_conf(&[kdc.port]));
    host.write(
        "work/client.properties",
        "security.protocol=SASL_PLAINTEXT\nsasl.kerberos.service.name=kafka\nsasl.jaas.config=\
         com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true keyTab=keytab principal=probe;\n",
    );
    let args = format!(
        "status --watch -b localhost:{} --metrics 3001={} --command-config client.properties --metrics-config \
         metrics.properties -o json=report.json",
        listening_broker(),
        metrics.url("/metrics")
    );
    let mut watch = Command::new(env!("CARGO_BIN_EXE_kraft-check"));
    watch
        .current_dir(host.path("work"))
        .env_clear()
        .env("KRB5_CONFIG", "krb5.conf")
        .stdout(Stdio::null());
    let mut watch = watch.args(args.split(' ')).spawn().expect("the binary starts");
    let mut round = || {
        while std::fs::remove_file(host.path("work/report.json")).is_err() {
            assert!(watch.try_wait().expect("a child").is_none());
            std::thread::sleep(Duration::from_millis(50));
        }
        (kdc.requests().len(), metrics.questions().len())
    };
    let first = round();
    let second = round();
    write_secrets("hushhush2");
    let third = round();
    watch.kill().and_then(|()| watch.wait()).expect("an end");
    // The KDC first asks for the proof of the key.
    assert_eq!([first, second, third], [(2, 1), (2, 1), (4, 2)]);
}
