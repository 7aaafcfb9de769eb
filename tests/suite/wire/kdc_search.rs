//! Finds a KDC that responds, although name servers and KDCs are slow or busy, or have responses too large for UDP.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream, UdpSocket};
use std::thread;
use std::time::Duration;

use hickory_resolver::proto::op::{Message, ResponseCode};
use hickory_resolver::proto::rr::rdata::SRV;
use hickory_resolver::proto::rr::{Name, RData, Record};
use kraft_check::kafka::dns::services;
use kraft_check::kafka::security::kerberos::Source;
use kraft_check::probe::snapshot::{Error, ErrorKind, NodeKind};

use crate::harness::kdc::{Kdc, krb_error, receive};
use crate::harness::sasl_server::Guard;
use crate::wire::kerberos::{Files, error_of, probe_brokers};
use crate::wire::login::first_errors;

/// Serves UDP and TCP on the same port. It is below the ports of outgoing connections and of the tests on real Kafka.
pub(crate) fn server(
    by_udp: impl Fn(&[u8]) -> Vec<u8> + Send + 'static,
    by_tcp: impl Fn(TcpStream) + Send + 'static,
) -> SocketAddr {
    let bind = |port| {
        Some((
            TcpListener::bind(("127.0.0.1", port)).ok()?,
            UdpSocket::bind(("127.0.0.1", port)).ok()?,
        ))
    };
    let (tcp, udp) = (14_000..15_000).find_map(bind).expect("a free port");
    let address = tcp.local_addr().expect("an address");
    thread::spawn(move || tcp.incoming().flatten().for_each(by_tcp));
    thread::spawn(move || {
        let mut request = [0; 4096];
        while let Ok((length, client)) = udp.recv_from(&mut request) {
            let _ = udp.send_to(&by_udp(&request[..length]), client);
        }
    });
    address
}

async fn assert_logs_in(kdcs: &[u16]) {
    let files = Files::new(kdcs);
    let (probe, _) = probe_brokers(2, files.login(Source::Keytab), Guard::with(&["GSSAPI"])).await;
    assert_eq!(first_errors(&probe, NodeKind::Broker), Vec::<&Error>::new());
}

#[tokio::test]
async fn slow_kdc_is_awaited_if_its_response_is_too_large_for_udp() {
    // The second delay is longer than the time for a connection.
    for (delayed_request, delay) in [("AS", 700), ("TGS", 2_300)] {
        let kdc = Kdc::start(move |request| {
            thread::sleep(Duration::from_millis(if request.starts_with(delayed_request) {
                delay
            } else {
                0
            }));
            None
        });
        let relay = move |mut client: TcpStream| {
            let request = receive(&mut client).expect("a request");
            let mut kdc = TcpStream::connect(("127.0.0.1", kdc.port)).expect("a KDC");
            let length = u32::try_from(request.len()).expect("a small request").to_be_bytes();
            kdc.write_all(&[&length[..], &request].concat()).expect("the KDC reads");
            let _ = std::io::copy(&mut kdc, &mut client);
        };
        assert_logs_in(&[server(|_| krb_error(52), relay).port()]).await;
    }
    let without_tcp = Files::new(&[server(|_| krb_error(52), drop).port()]);
    let error = error_of(without_tcp.login(Source::Keytab)).await;
    assert!(
        error.message.contains("too large for UDP") && error.message.contains("allow TCP"),
        "{error:?}"
    );
}

#[tokio::test]
async fn unavailable_kdc_is_skipped_and_can_be_retried() {
    let unavailable = |bytes: usize| {
        let by_tcp = move |mut client: TcpStream| {
            let _ = receive(&mut client);
            let error = krb_error(29);
            let length = u32::try_from(error.len()).expect("a small response").to_be_bytes();
            let _ = client.write_all(&[&length[..], &error[..bytes.min(error.len())]].concat());
        };
        server(|_| krb_error(29), by_tcp).port()
    };
    let starting = unavailable(usize::MAX);
    let stopping = unavailable(9);
    assert_logs_in(&[starting, stopping, Kdc::start(|_| None).port]).await;
    let files = Files::new(&[starting]);
    let error = error_of(files.login(Source::Keytab)).await;
    assert!(
        error.kind == ErrorKind::KdcUnreachable && error.message.contains("is unavailable"),
        "{error:?}"
    );
}

/// A name server with 60 KDCs. By UDP, it only reports that the response is truncated.
fn name_server(code: ResponseCode) -> SocketAddr {
    let respond = move |request: &[u8], is_udp: bool| {
        let mut message = Message::from_vec(request).expect("a question").into_response();
        let name = message.queries[0].name().clone();
        assert_eq!(name.to_ascii().to_lowercase(), "_kerberos._tcp.corp.test.");
        message.metadata.response_code = code;
        message.metadata.truncation = is_udp && code == ResponseCode::NoError;
        for number in (0..60).rev().filter(|_| !is_udp) {
            let host = Name::from_ascii(format!("dc{number}.corp.test.")).expect("a name");
            let service = SRV::new(number / 10, 100 - number, 88, host);
            message.add_answer(Record::from_rdata(name.clone(), 60, RData::SRV(service)));
        }
        message.to_vec().expect("a response")
    };
    server(
        move |request| respond(request, true),
        move |mut client| {
            let mut length = [0; 2];
            client.read_exact(&mut length).expect("a length");
            let mut request = vec![0; u16::from_be_bytes(length).into()];
            client.read_exact(&mut request).expect("a question");
            let response = respond(&request, false);
            let length = u16::try_from(response.len()).expect("a small response").to_be_bytes();
            client
                .write_all(&[&length[..], &response].concat())
                .expect("the client reads");
        },
    )
}

#[tokio::test]
async fn dns_is_asked_by_tcp_and_at_the_next_server() {
    let [working, failing, refusing, unaware] = [
        ResponseCode::NoError,
        ResponseCode::ServFail,
        ResponseCode::Refused,
        ResponseCode::NXDomain,
    ]
    .map(name_server);
    let kdcs = async |servers: &[SocketAddr]| {
        services("_kerberos._tcp.CORP.TEST", servers)
            .await
            .iter()
            .map(ToString::to_string)
            .collect::<Vec<_>>()
    };
    let all: Vec<String> = (0..60).map(|number| format!("dc{number}.corp.test:88")).collect();
    assert_eq!(kdcs(&[failing, refusing, working]).await, all);
    assert_eq!(kdcs(&[unaware, working]).await, [""; 0]);
}
