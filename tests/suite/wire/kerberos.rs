//! Kerberos logins with a keytab and a ticket cache, against a KDC on 127.0.0.1.

use std::collections::BTreeSet;
use std::io::Read;
use std::net::UdpSocket;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::{Duration, Instant, SystemTime};

use kraft_check::kafka::security::Login;
use kraft_check::kafka::security::kerberos::crypto::EncryptionType;
use kraft_check::kafka::security::kerberos::krb5_conf::ConfSource;
use kraft_check::kafka::security::kerberos::messages::{AS_REP, KdcResponse};
use kraft_check::kafka::security::kerberos::{Credentials, Source, keytab, ticket_cache};
use kraft_check::probe::Plan;
use kraft_check::probe::pool::ConnectionPool;
use kraft_check::probe::snapshot::{Error, ErrorKind, NodeId, NodeKind, Probe};
use kraft_check::simulator::{SharedCluster, Version};
use support::ports::blocking_listener;
use support::secrets;
use support::simulated::{cluster, plan};

use crate::harness::host::Host;
use crate::harness::kdc;
use crate::harness::kdc::{Kdc, accept_ticket, key_bytes, keytab_with_type, krb5_conf};
use crate::harness::sasl_server::Guard;
use crate::wire::hostile_peers::{peer, refusing};
use crate::wire::login::{Guarded, first_errors, probe_at};
use crate::wire::logins_set::access;

/// The files of a client.
pub(crate) struct Files(Host);

impl Files {
    pub(crate) fn new(kdcs: &[u16]) -> Self {
        let host = Host::new();
        host.write("krb5.conf", krb5_conf(kdcs));
        host.write(
            "keytab",
            kdc::keytab("probe", EncryptionType::Aes256Sha1, &key_bytes("probe")),
        );
        host.write(
            "cache",
            kdc::ticket_cache("probe", SystemTime::now() + Duration::from_hours(1)),
        );
        Self(host)
    }

    pub(crate) fn login(&self, source: Source) -> Login {
        let file = self.0.path(if source == Source::Keytab { "keytab" } else { "cache" });
        let credentials = Credentials {
            source,
            file,
            principal: None,
        };
        let conf = ConfSource {
            files: vec![self.0.path("krb5.conf")],
            realm_and_kdcs: None,
        };
        Login::kerberos(vec![credentials], "kafka".to_owned(), conf)
    }
}

fn plan_of(brokers: NodeId) -> Plan {
    let plan = plan(&(1..=brokers).collect(), &BTreeSet::new(), false);
    Plan {
        request_timeout: Duration::from_secs(10),
        ..plan
    }
}

/// Probes brokers that require Kerberos. Also returns their listeners' statistics.
pub(crate) async fn probe_brokers(brokers: NodeId, login: Login, guard: Guard) -> (Probe, Arc<Guard>) {
    let mut cluster = cluster(Version::V3_9, brokers, 1, 0);
    cluster.advance(5_000);
    let guard = Guard {
        gssapi: Some(accept_ticket),
        ..guard
    };
    let network = Guarded::all(SharedCluster::new(cluster), guard, Some(login));
    let guard = Arc::clone(&network.brokers);
    let probe = probe_at(&Arc::new(ConnectionPool::new(network)), &plan_of(brokers)).await;
    secrets::search("a probe", format!("{probe:?}").as_bytes());
    secrets::search("a recording", &serde_json::to_vec(&probe).expect("JSON"));
    (probe, guard)
}

/// The error of the only broker.
pub(crate) async fn error_of(login: Login) -> Error {
    let (probe, _) = probe_brokers(1, login, Guard::with(&["GSSAPI"])).await;
    let error = first_errors(&probe, NodeKind::Broker)
        .into_iter()
        .next()
        .expect("an error")
        .clone();
    assert!(
        error.message.len() < 250 && !error.message.contains(char::is_control),
        "{error:?}"
    );
    error
}

#[tokio::test]
async fn one_login_at_the_kdc_serves_all_nodes() {
    for (source, first) in [(Source::Keytab, vec!["AS probe"; 2]), (Source::TicketCache, vec![])] {
        let kdc = Kdc::start(|_| None);
        let login = Files::new(&[kdc.port]);
        let (probe, guard) = probe_brokers(100, login.login(source), Guard::with(&["GSSAPI"])).await;
        assert_eq!(first_errors(&probe, NodeKind::Broker), Vec::<&Error>::new());
        assert_eq!(
            guard.with_stats(|heard| (heard.accepted, heard.rejected)),
            (100, 0),
            "no login is a replay"
        );
        assert_eq!(kdc.requests(), [first, vec!["TGS kafka/simulated.example"]].concat());
    }
}

#[tokio::test]
async fn silent_kdc_is_asked_once() {
    let asked = Arc::new(AtomicUsize::new(0));
    let counter = Arc::clone(&asked);
    let silent = peer(move |mut stream| {
        counter.fetch_add(1, Ordering::Relaxed);
        // Reads until the client closes the connection.
        let _ = stream.read_to_end(&mut Vec::new());
    });
    let kdc = Kdc::start(|_| None);
    let files = Files::new(&[silent, kdc.port]);
    let start = Instant::now();
    let (probe, _) = probe_brokers(20, files.login(Source::Keytab), Guard::with(&["GSSAPI"])).await;
    assert_eq!(first_errors(&probe, NodeKind::Broker), Vec::<&Error>::new());
    assert_eq!(asked.load(Ordering::Relaxed), 1);
    assert!(start.elapsed() < Duration::from_secs(2), "{:?}", start.elapsed());
}

/// The error code of the KDC, the request that it is for, and what the message must contain.
const REFUSALS: &[(i32, &str, &[&str])] = &[
    (1, "AS", &["the account probe@LAB.TEST has expired", "administrator"]),
    (6, "AS", &["doesn't know the user probe@LAB.TEST", "principal"]),
    (
        7,
        "TGS",
        &[
            "doesn't know kafka/simulated.example@LAB.TEST",
            "host name",
            "sasl.kerberos.service.name",
        ],
    ),
    (
        14,
        "TGS",
        &["no AES key for kafka/simulated.example@LAB.TEST", "enable AES"],
    ),
    (
        18,
        "AS",
        &["the account probe@LAB.TEST is disabled or locked", "unlock"],
    ),
    (23, "AS", &["the password of probe@LAB.TEST has expired", "change it"]),
    (24, "AS", &["in the keytab is wrong or older", "renew the keytab"]),
    (32, "TGS", &["the ticket has expired", "run kinit"]),
    (
        37,
        "AS",
        &["the clock of this machine is 60", " s ahead of that of the KDC", "NTP"],
    ),
    (
        60,
        "TGS",
        &["refuses a ticket for kafka/simulated.example@LAB.TEST (error 60: LOOKING_UP)"],
    ),
];

#[tokio::test]
async fn every_refusal_of_the_kdc_says_what_to_do() {
    for (code, request, words) in REFUSALS {
        let kdc = Kdc::start(move |name| name.starts_with(request).then_some(*code));
        let error = error_of(Files::new(&[kdc.port]).login(Source::Keytab)).await;
        assert_eq!(error.kind, ErrorKind::NoTicket, "{error:?}");
        for word in *words {
            assert!(error.message.contains(word), "{code}: {} lacks {word:?}", error.message);
        }
    }
}

#[tokio::test]
async fn wrong_files_and_missing_kdcs_say_what_to_do() {
    let kdc = Kdc::start(|_| None);
    let files = Files::new(&[kdc.port]);
    let error = async |source: Source, name: &str, content: &[u8]| {
        files.0.write(name, content);
        error_of(files.login(source)).await
    };
    let old = kdc::keytab("probe", EncryptionType::Aes256Sha1, &key_bytes("earlier"));
    let expired = kdc::ticket_cache("probe", SystemTime::now() - Duration::from_hours(1));
    for (source, name, content, words) in [
        (
            Source::Keytab,
            "keytab",
            old,
            "in the keytab is wrong or older than the password",
        ),
        (
            Source::Keytab,
            "keytab",
            keytab_with_type("probe", 23, b"hushhushhushhush"),
            "has no AES key for probe",
        ),
        (Source::Keytab, "keytab", vec![5, 2], "is empty"),
        (Source::Keytab, "keytab", b"hushhush".to_vec(), "not a keytab"),
        (Source::TicketCache, "cache", expired, "has expired, so run kinit -c "),
        (Source::TicketCache, "cache", b"hushhush".to_vec(), "not a ticket cache"),
    ] {
        let error = error(source, name, &content).await;
        assert!(
            error.kind == ErrorKind::NoTicket && error.message.contains(words),
            "{words}: {error:?}"
        );
    }
    let (_socket, closed) = refusing();
    // The client also tries UDP.
    let _silent = UdpSocket::bind(("127.0.0.1", closed)).expect("a socket");
    for (ports, words) in [
        (
            vec![closed],
            format!("no KDC of the realm LAB.TEST responds (127.0.0.1:{closed}: connection refused)"),
        ),
        (
            vec![],
            "neither krb5.conf nor DNS has a KDC of the realm LAB.TEST".to_owned(),
        ),
    ] {
        let error = error_of(Files::new(&ports).login(Source::Keytab)).await;
        assert!(
            error.kind == ErrorKind::KdcUnreachable && error.message.contains(&words),
            "{words}: {error:?}"
        );
    }
}

#[tokio::test]
async fn wrong_key_names_the_salt_of_the_kdc_unless_it_is_the_default() {
    let kdc = Kdc::start(|_| None);
    let files = Files::new(&[kdc.port]);
    for (user, advice) in [
        ("probe", "so renew the keytab"),
        ("Probe", "(in ktutil, addent -s LAB.TESTprobe)"),
    ] {
        files.0.write(
            "keytab",
            kdc::keytab(user, EncryptionType::Aes256Sha1, &key_bytes("earlier")),
        );
        let error = error_of(files.login(Source::Keytab)).await;
        assert!(error.message.ends_with(advice), "{error:?}");
    }
}

#[tokio::test]
async fn node_without_a_rule_for_the_user_is_recognized() {
    let kdc = Kdc::start(|_| None);
    let guard = Guard {
        closes_after_login: true,
        ..Guard::with(&["GSSAPI"])
    };
    let (probe, _) = probe_brokers(1, Files::new(&[kdc.port]).login(Source::Keytab), guard).await;
    let error = first_errors(&probe, NodeKind::Broker)[0];
    assert_eq!(error.kind, ErrorKind::TicketRejected);
    for word in [
        "accepts the login of probe@LAB.TEST",
        "rule for LAB.TEST",
        "principal.to.local.rules",
    ] {
        assert!(error.message.contains(word), "{error:?}");
    }
}

#[tokio::test]
async fn node_that_rejects_a_valid_ticket_is_named_as_the_cause() {
    let kdc = Kdc::start(|_| None);
    let files = Files::new(&[kdc.port]);
    let mut cluster = cluster(Version::V3_9, 1, 1, 0);
    cluster.advance(5_000);
    let guard = Guard {
        gssapi: Some(|_, _| None),
        ..Guard::with(&["GSSAPI"])
    };
    let network = Guarded::all(SharedCluster::new(cluster), guard, Some(files.login(Source::Keytab)));
    let probe = probe_at(&Arc::new(ConnectionPool::new(network)), &plan_of(1)).await;
    let error = first_errors(&probe, NodeKind::Broker)[0];
    let words = "GSSAPI login as probe@LAB.TEST was rejected (the ticket is valid, so the node has the principal of";
    assert!(
        error.kind == ErrorKind::TicketRejected && error.message.starts_with(words),
        "{error:?}"
    );
}

#[test]
fn damaged_files_and_responses_never_panic() {
    let keytab = kdc::keytab("probe", EncryptionType::Aes256Sha1, &key_bytes("probe"));
    let cache = kdc::ticket_cache("probe", SystemTime::now());
    let response = kdc::first_ticket("probe");
    assert!(matches!(
        KdcResponse::read(&response, AS_REP),
        Some(KdcResponse::Ticket(_))
    ));
    let mut random = fastrand::Rng::with_seed(support::random::seed());
    let mut rejected = 0;
    for original in [keytab, cache, response] {
        for _ in 0..500 {
            let mut bytes = original.clone();
            let position = random.usize(..bytes.len());
            let byte = random.u8(..);
            if random.bool() {
                bytes.truncate(position);
            } else {
                bytes[position] = byte;
            }
            rejected += usize::from(keytab::read(&bytes).is_err() && ticket_cache::read(&bytes).is_err());
            rejected += usize::from(KdcResponse::read(&bytes, AS_REP).is_none());
        }
    }
    assert!(rejected > 1_000, "{rejected}");
}

/// The two files of Kafka's documentation, and the JAAS file of Hortonworks and Cloudera.
#[test]
fn jaas_options_select_the_credentials() {
    let host = Host::new();
    host.write("keytab", "");
    let module = "com.sun.security.auth.module.Krb5LoginModule required";
    for (options, user) in [
        (
            "useKeyTab=true storeKey=true keyTab=\"/k\" principal=\"probe@LAB.TEST\"",
            Some("probe@LAB.TEST"),
        ),
        ("useKeyTab=true keyTab=\"/k\"", None),
        ("useTicketCache=true", None),
        (
            "useTicketCache=true renewTGT=true ticketCache=\"FILE:/tmp/cache\" principal=\"*\"",
            None,
        ),
    ] {
        for mechanism in ["sasl.mechanism=GSSAPI\n", ""] {
            let text = format!(
                "security.protocol=SASL_PLAINTEXT\n{mechanism}sasl.kerberos.service.name=kafka\n\
                 sasl.jaas.config={module} {options};\n"
            );
            let login = access(&host, &text)
                .expect("valid properties")
                .brokers
                .login
                .expect("a login");
            assert_eq!((login.mechanism(), login.user()), ("GSSAPI", user), "{options}");
        }
    }
}

#[test]
fn binary_logs_in_with_a_jaas_file_from_kafka_opts() {
    let kdc = Kdc::start(|name| name.starts_with("TGS").then_some(7));
    let files = Files::new(&[kdc.port]);
    let folder = files.0.path("").display().to_string();
    files.0.write(
        "work/client.properties",
        "security.protocol=SASL_PLAINTEXT\nsasl.kerberos.service.name=kafka\n",
    );
    let module = "com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true";
    files.0.write(
        "jaas.conf",
        format!("KafkaClient {{ {module} keyTab=\"{folder}/keytab\" principal=\"probe\"; }};"),
    );
    let port = listening_broker();
    let options =
        format!("-Djava.security.auth.login.config={folder}/jaas.conf -Djava.security.krb5.conf={folder}/krb5.conf");
    let args = format!("doctor -b localhost:{port} --command-config client.properties --timeout 5s");
    let ran = files.0.run(&[("KAFKA_OPTS", &options)], &args);
    let words = "the KDC doesn't know kafka/localhost@LAB.TEST, so use the full host name";
    assert!(ran.code == 77 && ran.stdout.contains(words), "{ran:?}");
    assert_eq!(kdc.requests()[..2], ["AS probe", "AS probe"]);
    let ran = files
        .0
        .run(&[("KAFKA_OPTS", &options)], &args.replace("localhost", "127.0.0.1"));
    assert!(
        ran.stdout
            .contains("Kerberos needs a host name, so replace the address 127.0.0.1"),
        "{ran:?}"
    );
}

/// A simulated broker on a real socket.
pub(crate) fn listening_broker() -> u16 {
    let listener = blocking_listener();
    let port = listener.local_addr().expect("an address").port();
    listener.set_nonblocking(true).expect("a socket for Tokio");
    thread::spawn(move || {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()
            .expect("a runtime");
        runtime.block_on(async {
            let mut cluster = cluster(Version::V3_9, 1, 1, 0);
            cluster.advance(5_000);
            let guard = Guard {
                gssapi: Some(accept_ticket),
                ..Guard::with(&["GSSAPI"])
            };
            let cluster = SharedCluster::new(cluster);
            let guard = Arc::new(guard);
            let listener = tokio::net::TcpListener::from_std(listener).expect("a listener");
            while let Ok((tcp, _)) = listener.accept().await {
                tokio::spawn(crate::harness::sasl_server::serve(
                    tcp,
                    Arc::clone(&guard),
                    cluster.clone(),
                    1,
                ));
            }
        });
    });
    port
}
