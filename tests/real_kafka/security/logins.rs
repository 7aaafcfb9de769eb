//! Tests every way to log in to a secured cluster, and the error of every login that fails.

use std::net::SocketAddr;
use std::path::Path;

use serde_json::Value;
use support::errors::errors;

use crate::KAFKA;
use crate::harness::cluster::{Cluster, SMALLEST, Shape};
use crate::harness::distribution::Distribution;
use crate::harness::phases::{controllers, run};
use crate::harness::security::certificates::Form;
use crate::harness::security::clients::Client;
use crate::harness::tools;

#[test]
fn every_login_method_works_and_failures_are_explained() {
    let kafka = Distribution::fetch(KAFKA);
    let mut cluster = Cluster::start(
        &kafka,
        Shape {
            secured: true,
            ..SMALLEST
        },
    );
    let mut wrong = Vec::new();
    let main = cluster.own_address(1);
    let sasl = || Client::of("SASL_SSL").trusting(cluster.certificates(), Form::Pem);
    let owner = sasl()
        .by_password("SCRAM-SHA-256", "probe")
        .write_file(cluster.folder(), "owner-of-a-token");
    let token = tools::delegation_token(&kafka, &cluster, main, &owner);
    let by_token = ("delegation-token", main, sasl().by_delegation_token(&token));
    for (name, address, client) in ways_in(&cluster).into_iter().chain([by_token]) {
        let file = client.write_file(cluster.folder(), name);
        // Kafka's own client must accept the same file.
        let theirs = tools::list_api_versions(&kafka, &cluster, address, &file);
        theirs
            .finish(tools::LIMIT)
            .unwrap_or_else(|error| panic!("{name}: {error}\n{}", tools::log(&cluster)));
        for server in [address.to_string(), format!("1@{address}")] {
            let document = ask_broker(&server, &file);
            println!("{name} at {server}: {} {:?}", document["verdict"], errors(&document));
            if document["verdict"] != "not_yet" || !errors(&document).is_empty() {
                wrong.push(format!("{name} at {server}\n{document:#}"));
            }
        }
    }
    for cli_error in rejected_logins(&cluster).into_iter().chain(broken_handshakes(&cluster)) {
        let file = cli_error.client.write_file(cluster.folder(), cli_error.name);
        wrong.extend(cli_error.broker_mismatches(&file));
    }
    cluster.provision_controllers();
    for cli_error in rejected_controller_logins(&cluster) {
        let file = cli_error.client.write_file(cluster.folder(), cli_error.name);
        wrong.extend(cli_error.controller_mismatch(&cluster, &file));
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// Client properties that work, each with the address of a listener.
fn ways_in(cluster: &Cluster) -> [(&'static str, SocketAddr, Client); 11] {
    let main = cluster.own_address(1);
    let mtls = cluster.second_endpoint(1);
    let doors = cluster.doors(1);
    let certificates = cluster.certificates();
    let sasl = |form| Client::of("SASL_SSL").trusting(certificates, form);
    let owner = |form| {
        Client::of("SSL")
            .trusting(certificates, form)
            .showing(certificates, "probe", form)
    };
    [
        (
            "scram-256-jks",
            main,
            sasl(Form::Jks).by_password("SCRAM-SHA-256", "probe"),
        ),
        (
            "scram-512-pkcs12",
            main,
            sasl(Form::Pkcs12).by_password("SCRAM-SHA-512", "probe"),
        ),
        ("plain-pem", main, sasl(Form::Pem).by_password("PLAIN", "probe")),
        ("oauthbearer", main, sasl(Form::Pem).by_unsecured_token("probe")),
        (
            "plain-without-tls",
            doors.login,
            Client::of("SASL_PLAINTEXT").by_password("PLAIN", "probe"),
        ),
        ("certificate-jks", mtls, owner(Form::Jks)),
        ("certificate-pkcs12", mtls, owner(Form::Pkcs12)),
        ("certificate-pem", mtls, owner(Form::Pem)),
        (
            "of-any-host",
            doors.elsewhere,
            Client::of("SSL")
                .trusting(certificates, Form::Pem)
                .without_hostname_verification(),
        ),
        (
            "certificate-in-truststore",
            doors.expired,
            Client::of("SSL").trusting_only(certificates, "expired"),
        ),
        ("plaintext", doors.harness, Client::of("PLAINTEXT")),
    ]
}

/// A login that must fail, and the expected error.
struct Refusal {
    name: &'static str,
    address: SocketAddr,
    client: Client,
    id: &'static str,
    /// Expected part of the message, in the listener's words if it gives a reason.
    words: &'static str,
    /// Expected exit codes, without and with the node id in the address.
    codes: (i32, i32),
}

impl Refusal {
    fn broker_mismatches(&self, file: &Path) -> Vec<String> {
        let (by_address, by_id) = self.codes;
        let asked = [
            (self.address.to_string(), by_address),
            (format!("1@{}", self.address), by_id),
        ];
        asked
            .into_iter()
            .filter_map(|(server, code)| self.wrong(&server, code, &ask_broker(&server, file)))
            .collect()
    }

    fn controller_mismatch(&self, cluster: &Cluster, file: &Path) -> Option<String> {
        let mut flags = controllers(cluster);
        flags.extend(["--controller-command-config".to_owned(), file.display().to_string()]);
        self.wrong(
            "controllers",
            self.codes.1,
            &run(&["stage", "quorum-provisioned"], &flags),
        )
    }

    fn wrong(&self, server: &str, code: i32, document: &Value) -> Option<String> {
        let told: Vec<_> = errors(document)
            .iter()
            .map(|it| (it["id"].as_str(), it["message"].as_str().unwrap_or("?")))
            .collect();
        let as_wanted = told
            .iter()
            .any(|(id, message)| *id == Some(self.id) && message.contains(self.words));
        println!("{} at {server}: {} {told:?}", self.name, document["exit_code"]);
        let right = as_wanted && document["exit_code"] == code;
        (!right).then(|| {
            format!(
                "{} at {server}: not {code} {} {:?}\n{document:#}",
                self.name, self.id, self.words
            )
        })
    }
}

/// With a node id, `ApiVersions` already shows before the login that the broker is on ZooKeeper.
const LOGIN: (i32, i32) = (77, 1);
/// The listener doesn't use SASL, so it can't reject the login.
const NO_LOGIN: (i32, i32) = (3, 1);
/// The listener refuses the client certificate before any request.
const TURNED_AWAY: (i32, i32) = (77, 77);
/// A failed TLS handshake isn't a permission problem and can be temporary.
const TLS: (i32, i32) = (3, 3);

const WRONG_BY_PLAIN: &str = "Invalid username or password";
const WRONG_BY_SCRAM: &str = "invalid credentials with SASL mechanism SCRAM-SHA-512";

fn rejected_logins(cluster: &Cluster) -> Vec<Refusal> {
    let main = cluster.own_address(1);
    let mtls = cluster.second_endpoint(1);
    let doors = cluster.doors(1);
    let certificates = cluster.certificates();
    let tls = || Client::of("SSL").trusting(certificates, Form::Pem);
    let sasl = || Client::of("SASL_SSL").trusting(certificates, Form::Jks);
    let bare = || Client::of("SASL_PLAINTEXT");
    let with = |user, mechanism| sasl().login(mechanism, user, "not-hushhush");
    let shown = Client::of("SASL_SSL")
        .trusting(certificates, Form::Pem)
        .showing(certificates, "probe", Form::Jks);
    let of = |codes| {
        move |name, address, client, id, words| Refusal {
            name,
            address,
            client,
            id,
            words,
            codes,
        }
    };
    let rejected = of(LOGIN);
    let unknown = of(NO_LOGIN);
    vec![
        rejected(
            "wrong-plain",
            main,
            with("probe", "PLAIN"),
            "sasl-failed",
            WRONG_BY_PLAIN,
        ),
        rejected(
            "wrong-scram",
            main,
            with("probe", "SCRAM-SHA-512"),
            "sasl-failed",
            WRONG_BY_SCRAM,
        ),
        rejected(
            "unknown-user",
            main,
            with("ghost", "SCRAM-SHA-512"),
            "sasl-failed",
            WRONG_BY_SCRAM,
        ),
        rejected(
            "not-enabled",
            doors.login,
            bare().by_password("SCRAM-SHA-512", "probe"),
            "sasl-mechanism",
            "PLAIN",
        ),
        rejected("no-login", main, tls(), "sasl-expected", "SCRAM-SHA-512"),
        rejected(
            "no-login-without-tls",
            doors.login,
            Client::of("PLAINTEXT"),
            "sasl-expected",
            "PLAIN",
        ),
        unknown(
            "login-at-plaintext",
            doors.harness,
            bare().by_password("PLAIN", "probe"),
            "sasl-not-spoken",
            "",
        ),
        unknown(
            "login-at-ssl",
            mtls,
            shown.by_password("PLAIN", "probe"),
            "sasl-not-spoken",
            "",
        ),
    ]
}

fn broken_handshakes(cluster: &Cluster) -> Vec<Refusal> {
    let main = cluster.own_address(1);
    let mtls = cluster.second_endpoint(1);
    let doors = cluster.doors(1);
    let certificates = cluster.certificates();
    let tls = || Client::of("SSL").trusting(certificates, Form::Pem);
    let shown = |owner, form| tls().showing(certificates, owner, form);
    let foreign = Client::of("SASL_SSL")
        .trusting_foreign_ca(certificates)
        .by_password("PLAIN", "probe");
    let bare = Client::of("SASL_PLAINTEXT").by_password("PLAIN", "probe");
    let of = |codes| {
        move |name, address, client, id, words| Refusal {
            name,
            address,
            client,
            id,
            words,
            codes,
        }
    };
    let ours = of(TLS);
    let theirs = of(TURNED_AWAY);
    vec![
        ours("expired", doors.expired, tls(), "tls-expired", "2021-01-01"),
        ours(
            "other-host",
            doors.elsewhere,
            tls(),
            "tls-wrong-hostname",
            "elsewhere.example",
        ),
        ours("foreign-authority", main, foreign, "tls-unknown-issuer", "CN=ca"),
        ours("plaintext-at-tls", main, Client::of("PLAINTEXT"), "tls-expected", ""),
        ours("login-without-tls", main, bare, "tls-expected", ""),
        ours("tls-at-plaintext", doors.harness, tls(), "tls-not-spoken", ""),
        theirs("no-certificate", mtls, tls(), "tls-client-refused", "bad_certificate"),
        theirs(
            "foreign-certificate",
            mtls,
            shown("stranger", Form::Pem),
            "tls-client-refused",
            "certificate_unknown",
        ),
        theirs(
            "expired-certificate",
            mtls,
            shown("expired", Form::Pkcs12),
            "tls-client-refused",
            "certificate_unknown",
        ),
    ]
}

/// For controllers the exit code doesn't depend on what `ApiVersions` shows before the login.
fn rejected_controller_logins(cluster: &Cluster) -> Vec<Refusal> {
    let sasl = || Client::of("SASL_SSL").trusting(cluster.certificates(), Form::Pkcs12);
    let tls = Client::of("SSL").trusting(cluster.certificates(), Form::Pem);
    let address = cluster.own_address(3001);
    let of = |codes| {
        move |name, client, id, words| Refusal {
            name,
            address,
            client,
            id,
            words,
            codes,
        }
    };
    let rejected = of(TURNED_AWAY);
    let ours = of(TLS);
    let wrong = sasl().login("PLAIN", "admin", "not-hushhush");
    vec![
        rejected("controllers-wrong-plain", wrong, "sasl-failed", WRONG_BY_PLAIN),
        // Before the metadata migration, controllers don't know the SCRAM users in ZooKeeper.
        rejected(
            "not-copied-yet",
            sasl().by_password("SCRAM-SHA-512", "probe"),
            "sasl-failed",
            WRONG_BY_SCRAM,
        ),
        rejected(
            "controllers-not-enabled",
            sasl().by_password("SCRAM-SHA-256", "admin"),
            "sasl-mechanism",
            "PLAIN",
        ),
        rejected("controllers-no-login", tls, "sasl-expected", "SCRAM-SHA-512"),
        ours("controllers-plaintext", Client::of("PLAINTEXT"), "tls-expected", ""),
    ]
}

fn ask_broker(server: &str, file: &Path) -> Value {
    let flags = [
        "-b",
        server,
        "--expect-brokers",
        "1",
        "--command-config",
        &file.display().to_string(),
    ];
    run(&["stage", "brokers-in-migration"], &flags.map(str::to_owned))
}
