//! Broken and malicious peers over real sockets. The binary reports unknown with a reason, and never crashes.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use serde_json::Value;
use support::errors::errors;
use support::ports::blocking_listener;
use tokio::net::TcpSocket;

use crate::harness::binary::{RunOutput, run};

/// Serves each connection on a thread and returns the port.
pub(crate) fn peer(serve: impl Fn(TcpStream) + Send + Sync + 'static) -> u16 {
    let listener = blocking_listener();
    let port = listener.local_addr().expect("an address").port();
    let serve = Arc::new(serve);
    thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let serve = Arc::clone(&serve);
            thread::spawn(move || serve(stream));
        }
    });
    port
}

/// `frame` creates the response from the correlation id.
fn answering(frame: impl Fn(i32) -> Vec<u8> + Send + Sync + 'static) -> u16 {
    peer(move |mut stream| {
        while let Some((_, correlation_id)) = request(&mut stream) {
            if stream.write_all(&frame(correlation_id)).is_err() {
                return;
            }
        }
    })
}

/// Returns the API key and the correlation id.
pub(crate) fn request(stream: &mut TcpStream) -> Option<(i16, i32)> {
    let mut length = [0; 4];
    stream.read_exact(&mut length).ok()?;
    let mut body = vec![0; u32::from_be_bytes(length) as usize];
    stream.read_exact(&mut body).ok()?;
    Some((
        i16::from_be_bytes([body[0], body[1]]),
        i32::from_be_bytes([body[4], body[5], body[6], body[7]]),
    ))
}

pub(crate) fn framed(correlation_id: i32, body: &[u8]) -> Vec<u8> {
    let length = u32::try_from(4 + body.len()).expect("a small frame");
    [&length.to_be_bytes()[..], &correlation_id.to_be_bytes(), body].concat()
}

/// Probes the peer as a broker and as a controller, in both formats.
fn assert_unknown(port: u16, words: &str) {
    for flags in [
        format!("-b 1@127.0.0.1:{port} --expect-brokers 1"),
        format!("-C 3001@127.0.0.1:{port}"),
    ] {
        let ran = run(&format!("stage brokers-migrated {flags} --request-timeout 1 -o json"));
        let document = assert_unknown_verdict(&ran);
        let errors = errors(&document);
        let said = errors
            .iter()
            .any(|error| error["message"].as_str().is_some_and(|message| message.contains(words)));
        assert!(said, "{flags}: no error in {errors:?} contains {words:?}");
        let human = run(&format!("stage brokers-migrated {flags} --request-timeout 1"));
        assert_eq!(human.code, 3);
        assert!(human.stdout.starts_with("Can't reach any "), "{}", human.stdout);
        assert!(
            human.stdout.lines().next().is_some_and(|line| line.contains(words)),
            "{}",
            human.stdout
        );
    }
}

pub(crate) fn assert_unknown_verdict(ran: &RunOutput) -> Value {
    let document = ran.json();
    assert_eq!(ran.code, 3, "{document}");
    assert_eq!(document["verdict"], "unknown");
    document
}

#[test]
fn refused_connection_is_reported() {
    let (_socket, port) = refusing();
    assert_unknown(port, "connection refused");
}

/// A port that refuses connections while the socket exists, because it is bound but not listening.
pub(crate) fn refusing() -> (TcpSocket, u16) {
    let socket = TcpSocket::new_v4().expect("a socket");
    socket.bind(([127, 0, 0, 1], 0).into()).expect("a port");
    let port = socket.local_addr().expect("an address").port();
    (socket, port)
}

#[test]
fn unknown_host_name_is_reported() {
    let ran = run("stage finalized -b 1@no-such-host.invalid:9092 --expect-brokers 1 -o json");
    let document = assert_unknown_verdict(&ran);
    assert_eq!(errors(&document)[0]["id"], "unknown-host", "{document}");
}

#[test]
fn http_port_is_detected() {
    let port = peer(|mut stream| {
        let mut buffer = [0; 64];
        let _ = stream.read(&mut buffer);
        let _ = stream.write_all(b"HTTP/1.1 400 Bad Request\r\nContent-Length: 0\r\n\r\n");
    });
    assert_unknown(port, "the port speaks HTTP");
}

#[test]
fn tls_port_is_detected() {
    let key = rcgen::generate_simple_self_signed(["localhost".to_owned()]).expect("a certificate");
    let chain = vec![key.cert.der().clone()];
    let secret = rustls::pki_types::PrivateKeyDer::try_from(key.signing_key.serialize_der()).expect("a key");
    let provider = Arc::new(kraft_check::kafka::security::provider::provider());
    let config = rustls::ServerConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .expect("versions")
        .with_no_client_auth()
        .with_single_cert(chain, secret)
        .expect("a configuration");
    let config = Arc::new(config);
    let port = peer(move |mut stream| {
        let mut tls = rustls::ServerConnection::new(Arc::clone(&config)).expect("a connection");
        // rustls responds to a Kafka frame with an alert, as Java's TLS does.
        let _ = tls.complete_io(&mut stream);
        while tls.wants_write() && tls.write_tls(&mut stream).is_ok() {}
    });
    assert_unknown(port, "the port speaks TLS");
}

#[test]
fn closed_connection_is_reported() {
    assert_unknown(peer(drop), "closed");
}

#[test]
fn silent_peer_is_given_up_after_the_request_timeout() {
    let port = peer(|_stream| thread::sleep(Duration::from_secs(30)));
    let began = Instant::now();
    assert_unknown(port, "no answer within");
    assert!(
        began.elapsed() < Duration::from_secs(20),
        "four runs of one second each"
    );
}

#[test]
fn truncated_frame_is_reported() {
    let port = peer(|mut stream| {
        if let Some((_, correlation_id)) = request(&mut stream) {
            let _ = stream.write_all(&framed(correlation_id, &[0; 40])[..20]);
        }
    });
    assert_unknown(port, "after 16 of 44 bytes");
}

#[test]
fn two_gigabyte_frame_is_rejected_without_reading_it() {
    let port = peer(|mut stream| {
        if request(&mut stream).is_some() {
            let _ = stream.write_all(&[0x7f, 0xff, 0xff, 0xff, 0, 0]);
            thread::sleep(Duration::from_secs(5));
        }
    });
    assert_unknown(port, "the response to ApiVersions is too long");
}

#[test]
fn array_with_two_billion_elements_is_rejected() {
    // ApiVersions v3: no error, then a compact count of 2^31 - 1 elements.
    let body = [0, 0, 0x80, 0x80, 0x80, 0x80, 0x08];
    assert_unknown(answering(move |id| framed(id, &body)), "2147483647 elements, but only");
}

#[test]
fn an_answer_to_another_request_is_refused() {
    assert_unknown(
        answering(|id| framed(id + 1, &[0, 0, 1, 0, 0, 0, 0, 0])),
        "correlation id",
    );
}

#[test]
fn malformed_response_is_rejected() {
    assert_unknown(answering(|id| framed(id, &[0, 0, 0x55, 0x55, 0x55, 0x55])), "malformed");
}

#[test]
fn repeated_unsupported_version_error_is_reported() {
    // Error 35 in the version 0 format, which lists only ApiVersions. A retry with version 0 gets it again.
    let body = [0, 35, 0, 0, 0, 1, 0, 18, 0, 0, 0, 3];
    assert_unknown(answering(move |id| framed(id, &body)), "error 35");
}

#[test]
fn node_without_api_keys_is_neither_broker_nor_controller() {
    let port = answering(|id| framed(id, &[0, 0, 1, 0, 0, 0, 0, 0]));
    for flags in [
        format!("-b 1@127.0.0.1:{port} --expect-brokers 1"),
        format!("-C 3001@127.0.0.1:{port}"),
    ] {
        let document = assert_unknown_verdict(&run(&format!("stage finalized {flags} -o json --findings")));
        assert!(
            document
                .to_string()
                .contains("doesn't list the APIs of a Kafka broker or controller"),
            "{document}"
        );
    }
}

fn page(answer: &'static str) -> u16 {
    peer(move |mut stream| {
        let mut buffer = [0; 1024];
        let _ = stream.read(&mut buffer);
        let _ = stream.write_all(answer.as_bytes());
    })
}

fn page_error(port: u16, timeout: &str) -> (String, String) {
    // If a controller is down, the errors of its metrics endpoint aren't reported.
    let flags =
        format!("-C 3001@127.0.0.1:1 --metrics 3002=http://127.0.0.1:{port}/metrics --page-timeout {timeout} -o json");
    let document = assert_unknown_verdict(&run(&format!("stage finalized {flags}")));
    let errors = errors(&document);
    let error = errors
        .iter()
        .find(|error| error["message"].as_str().is_some_and(|text| text.contains("/metrics")));
    let error = error.unwrap_or_else(|| panic!("no error for the metrics endpoint in {errors:?}"));
    (
        error["id"].as_str().expect("an id").to_owned(),
        error["message"].as_str().expect("a message").to_owned(),
    )
}

#[test]
fn each_metrics_failure_has_its_own_error() {
    let (_socket, free) = refusing();
    let silent = peer(|_stream| thread::sleep(Duration::from_secs(30)));
    let moved = page("HTTP/1.1 302 Found\r\nLocation: http://127.0.0.1:1/\r\nContent-Length: 0\r\n\r\n");
    for (port, id, words) in [
        (free, "connection-refused", "refused"),
        (silent, "timed-out", "no answer within"),
        (moved, "not-a-metrics-page", "redirects to another URL"),
        (
            page("HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n"),
            "not-a-metrics-page",
            "HTTP 404",
        ),
        (
            page("HTTP/1.1 200 OK\r\nContent-Length: 14\r\n\r\n<html></html>\n"),
            "not-a-metrics-page",
            "line 1",
        ),
        (
            page("HTTP/1.1 200 OK\r\nContent-Length: 99\r\n\r\nx 1.0\n"),
            "connection-closed",
            "closed before",
        ),
        (
            page("HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\n\u{e9}\n"),
            "not-a-metrics-page",
            "line 1",
        ),
        (page("SSH-2.0-OpenSSH_9.2\r\n"), "connection-closed", ""),
    ] {
        let (found, message) = page_error(port, if port == silent { "1s" } else { "30s" });
        assert_eq!(found, id, "{message}");
        assert!(message.contains(words), "{message}");
    }
}

#[test]
fn endless_metrics_response_is_rejected() {
    let port = peer(|mut stream| {
        let mut buffer = [0; 1024];
        let _ = stream.read(&mut buffer);
        let _ = stream.write_all(b"HTTP/1.1 200 OK\r\n\r\n");
        // Long lines are cheap to read, also without optimization.
        let lines = format!("# {}\n", "x".repeat(1_000)).repeat(1_000);
        while stream.write_all(lines.as_bytes()).is_ok() {}
    });
    let flags = format!("-C 3001@127.0.0.1:1 --metrics 3002=http://127.0.0.1:{port}/metrics --page-timeout 60 -o json");
    let document = assert_unknown_verdict(&run(&format!("stage finalized {flags}")));
    assert!(
        errors(&document).iter().any(|error| error["id"] == "answer-too-large"),
        "{document}"
    );
}
