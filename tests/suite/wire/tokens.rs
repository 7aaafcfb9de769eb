//! Tests for OAUTHBEARER token sources, with simulated clusters and a token endpoint on loopback.

use std::collections::BTreeSet;
use std::fs;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

use kraft_check::kafka::security::{Login, Secret, TokenSource};
use kraft_check::probe::pool::ConnectionPool;
use kraft_check::probe::snapshot::{Error, ErrorKind, NodeKind, Probe};
use kraft_check::simulator::SharedCluster;
use support::ports::async_listener;
use support::simulated::plan;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::harness::host::Host;
use crate::harness::sasl_server::Guard;
use crate::simulator::partitions::migrated_metadata;
use crate::wire::hostile_peers::refusing;
use crate::wire::kerberos::listening_broker;
use crate::wire::login::{Guarded, first_errors, probe_at};
use crate::wire::logins_set::access;

const TOKEN: &str = "hushhush.token-1";

fn bearer(source: TokenSource) -> Login {
    Login::oauth_bearer(source, vec![("logicalCluster".to_owned(), "lkc-1".to_owned())])
}

/// Five brokers and three controllers that accept `TOKEN`.
fn guarded(login: Login) -> Guarded {
    let guard = Guard::with(&["OAUTHBEARER"]);
    guard.tokens.lock().expect("the tokens").insert(TOKEN.to_owned());
    Guarded::all(SharedCluster::new(migrated_metadata(&[])), guard, Some(login))
}

async fn probe(guarded: Guarded) -> Probe {
    let plan = plan(&(1..=5).collect(), &BTreeSet::from([3001, 3002, 3003]), false);
    probe_at(&Arc::new(ConnectionPool::new(guarded)), &plan).await
}

/// The authentication error, which must be the same for all eight nodes.
async fn error(login: Login) -> Option<Error> {
    let probe = probe(guarded(login)).await;
    let error = [NodeKind::Broker, NodeKind::Controller]
        .map(|node_kind| first_errors(&probe, node_kind))
        .concat();
    assert!(error.is_empty() || error.len() == 8, "{error:?}");
    let shortest = (*error.iter().min_by_key(|it| it.message.len())?).clone();
    let is_same = |it: &&Error| it.kind == shortest.kind && it.message.ends_with(&*shortest.message);
    assert!(
        error.iter().all(is_same) && !shortest.message.contains("hush"),
        "{error:?}"
    );
    Some(shortest)
}

#[tokio::test(start_paused = true)]
async fn token_file_is_read_again_for_every_login() {
    let file = std::env::temp_dir().join(format!("kraft-check-token-{}", std::process::id()));
    let from_file = || bearer(TokenSource::File(file.clone()));
    for (text, why, words) in [
        (Some("hushhush.token-1\n"), None, ""),
        (Some("hushhush.token-0"), Some(ErrorKind::SaslFailed), "invalid_token"),
        (Some(" \n"), Some(ErrorKind::NoToken), "empty token"),
        (
            Some("<html>hushhush</html>"),
            Some(ErrorKind::NoToken),
            "invalid characters",
        ),
        (None, Some(ErrorKind::NoToken), "No such file"),
    ] {
        match text {
            Some(text) => fs::write(&file, text).expect("a file"),
            None => fs::remove_file(&file).expect("the file"),
        }
        let error = error(from_file()).await;
        assert_eq!(error.as_ref().map(|error| error.kind), why, "{text:?}: {error:?}");
        assert!(error.is_none_or(|error| error.message.contains(words)), "{text:?}");
    }
    // The same login reads the new token.
    fs::write(&file, "hushhush.token-0").expect("a file");
    let network = Arc::new(ConnectionPool::new(guarded(from_file())));
    let plan = plan(&(1..=5).collect(), &BTreeSet::new(), false);
    assert_eq!(
        first_errors(&probe_at(&network, &plan).await, NodeKind::Broker).len(),
        5
    );
    fs::write(&file, TOKEN).expect("a file");
    assert_eq!(
        first_errors(&probe_at(&network, &plan).await, NodeKind::Broker).len(),
        0
    );
    fs::remove_file(&file).expect("the file");
}

#[tokio::test(start_paused = true)]
async fn unsecured_token_contains_the_configured_claims() {
    let of = |subject: &str| {
        bearer(TokenSource::Unsecured {
            claims: vec![("sub".to_owned(), subject.into())],
        })
    };
    assert_eq!(error(of("probe")).await, None);
    assert_eq!(
        error(of("stranger")).await.map(|error| error.kind),
        Some(ErrorKind::SaslFailed)
    );
}

#[tokio::test(start_paused = true)]
async fn invalid_sasl_extensions_are_rejected() {
    for (name, value) in [
        ("auth", "x"),
        ("two words", "x"),
        ("", "x"),
        ("name", "x\u{1}auth=Bearer y"),
        ("name", ""),
    ] {
        let login = Login::oauth_bearer(
            TokenSource::Unsecured { claims: Vec::new() },
            vec![(name.to_owned(), value.to_owned())],
        );
        let error = error(login).await.expect("refused");
        assert!(
            error.kind == ErrorKind::NoToken && error.message.contains("extension"),
            "{error:?}"
        );
    }
}

/// A token endpoint with a fixed response. Returns its URL, the number of requests and the last request.
fn endpoint(answer: String) -> (String, Arc<AtomicUsize>, Arc<Mutex<String>>) {
    let listener = async_listener();
    let port = listener.local_addr().expect("an address").port();
    let asked = Arc::new(AtomicUsize::new(0));
    let last = Arc::new(Mutex::new(String::new()));
    let count = Arc::clone(&asked);
    let heard = Arc::clone(&last);
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            let mut request = String::new();
            let mut buffer = [0; 1024];
            let is_complete = |request: &str| {
                request.contains("grant_type=") || request.starts_with("GET ") && request.ends_with("\r\n\r\n")
            };
            while !is_complete(&request) {
                let read = stream.read(&mut buffer).await.expect("a request");
                request.push_str(&String::from_utf8_lossy(&buffer[..read]));
            }
            count.fetch_add(1, Ordering::Relaxed);
            *heard.lock().expect("the request") = request;
            let _ = stream.write_all(answer.as_bytes()).await;
        }
    });
    // The process remembers the refusals of a URL, and another test can get the same port.
    (
        format!("http://127.0.0.1:{port}/token?{}", fastrand::u64(..)),
        asked,
        last,
    )
}

fn of_endpoint(url: &str) -> Login {
    bearer(TokenSource::Endpoint {
        url: url.to_owned(),
        client_id: "gate".to_owned(),
        client_secret: Secret::new("hushhush"),
        scope: Some("kafka read".to_owned()),
        tls: None,
    })
}

fn http(code: &str, body: &str) -> String {
    format!(
        "HTTP/1.1 {code}\r\nContent-Length: {}\r\nConnection: close\r\n\r\n{body}",
        body.len()
    )
}

#[tokio::test]
async fn endpoint_token_is_reused_until_it_expires() {
    let body = |expires_in: u32| format!("{{\"access_token\":\"{TOKEN}\",\"expires_in\":{expires_in}}}");
    for (expires_in, requests) in [(3_600, 1), (5, 8)] {
        let (url, asked, last) = endpoint(http("201 Created", &body(expires_in)));
        let login = of_endpoint(&url);
        assert_eq!((login.user(), login.mechanism()), (Some("gate"), "OAUTHBEARER"));
        assert_eq!(error(login).await, None);
        assert_eq!(
            asked.load(Ordering::Relaxed),
            requests,
            "token that expires in {expires_in} s"
        );
        let last = last.lock().expect("the request").clone();
        assert!(
            last.starts_with("POST /token?") && last.to_lowercase().contains("authorization: basic z2f0"),
            "{last}"
        );
        assert!(
            last.ends_with("grant_type=client_credentials&scope=kafka+read"),
            "{last}"
        );
    }
}

#[tokio::test]
async fn refused_secret_is_never_sent_again() {
    for (status, requests) in [("401 Unauthorized", 1), ("503 Service Unavailable", 3)] {
        let (url, asked, _) = endpoint(http(status, "{}"));
        for _ in 0..3 {
            assert!(
                error(of_endpoint(&url))
                    .await
                    .is_some_and(|error| error.message.ends_with(&status[..3]))
            );
        }
        assert_eq!(asked.load(Ordering::Relaxed), requests, "{status}");
    }
}

#[tokio::test]
async fn failed_token_request_is_sent_once_for_all_nodes() {
    let large = http("200 OK", &format!("{{\"access_token\":\"{}\"}}", "x".repeat(200_000)));
    let elsewhere = "HTTP/1.1 302 Found\r\nLocation: http://127.0.0.1:1/\r\nContent-Length: 0\r\n\r\n".to_owned();
    let cases = [
        (
            http("401 Unauthorized", "{\"error\":\"invalid_client\"}"),
            "HTTP 401 (invalid_client)",
        ),
        (
            http("400 Bad Request", "{\"error\":\"not hushhush\"}"),
            "HTTP 400 (message hidden",
        ),
        (http("200 OK", "{}"), "no access_token"),
        (http("200 OK", "<html>"), "no access_token"),
        (http("200 OK", "{\"access_token\":\"two words\"}"), "invalid characters"),
        (large, "more than"),
        (elsewhere, "HTTP 302"),
        ("no HTTP at all".to_owned(), "doesn't respond"),
    ];
    for (answer, words) in cases {
        let (url, asked, _) = endpoint(answer);
        let error = error(of_endpoint(&url)).await.expect("no token");
        assert!(
            error.kind == ErrorKind::NoToken && error.message.contains(words),
            "{words}: {error:?}"
        );
        assert_eq!(asked.load(Ordering::Relaxed), 1, "{words}");
    }
    let error = error(of_endpoint("http://127.0.0.1:1/token")).await.expect("no token");
    assert!(
        error.kind == ErrorKind::NoToken && error.message.contains("refused"),
        "{error:?}"
    );
}

/// Confluent's documentation describes the response.
#[tokio::test]
async fn metadata_service_returns_a_token_for_a_user() {
    let body = format!("{{\"auth_token\":\"{TOKEN}\",\"token_type\":\"Bearer\",\"expires_in\":3600}}");
    let (url, asked, last) = endpoint(http("200 OK", &body));
    let (_socket, closed) = refusing();
    let text = format!(
        "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\nsasl.login.callback.handler.class=\
         io.confluent.kafka.clients.plugins.auth.token.TokenUserLoginCallbackHandler\nsasl.jaas.config=\
         org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required username=\"gate\" \
         password=\"hushhush\" metadataServerUrls=\"http://127.0.0.1:{closed},{}\";\n",
        url.split("token").next().expect("the server")
    );
    let login = access(&Host::new(), &text)
        .expect("valid properties")
        .brokers
        .login
        .expect("a login");
    let login = Arc::into_inner(login).expect("the only reference");
    assert_eq!(login.user(), Some("gate"));
    assert_eq!(error(login).await, None);
    assert_eq!(asked.load(Ordering::Relaxed), 1);
    let last = last.lock().expect("the request").to_lowercase();
    assert!(
        last.starts_with("get /security/1.0/authenticate ") && last.contains("authorization: basic z2f0"),
        "{last}"
    );
}

#[test]
fn status_names_the_token_endpoint_that_is_down() {
    let (_socket, closed) = refusing();
    let host = Host::new();
    let module = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule";
    host.write(
        "work/client.properties",
        format!(
            "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\n\
             sasl.oauthbearer.token.endpoint.url=http://127.0.0.1:{closed}/token\n\
             sasl.jaas.config={module} required clientId=\"probe\" clientSecret=\"hushhush\";\n"
        ),
    );
    let command = format!(
        "status -b localhost:{} --command-config client.properties --timeout 5s",
        listening_broker()
    );
    let ran = host.run(&[], &command);
    let mut lines = ran.stdout.lines();
    assert!(
        lines
            .next()
            .is_some_and(|line| line.contains("token endpoint doesn't respond")),
        "{ran:?}"
    );
    assert!(
        lines
            .next()
            .is_some_and(|line| line.contains("sasl.oauthbearer.token.endpoint.url")),
        "{ran:?}"
    );
}
