//! Reads the dates of certificates that kraft-check neither trusts nor has a client certificate for.

use kraft_check::probe::network::{Network, TcpNetwork};
use kraft_check::probe::security::ClientSecurity;
use kraft_check::probe::snapshot::{Endpoint, Error, Expiry, Timestamp};
use rcgen::date_time_ymd;
use rustls::version::{TLS12, TLS13};
use support::ports::async_listener;
use tokio::io::AsyncWriteExt;

use crate::harness::authority::{Authority, Leaf, listen, mutual};
use crate::harness::loopback::limits;

const HOST: &str = "127.0.0.1";
const YEAR_2021: Expiry = Expiry::At(Timestamp(1_609_459_200_000));

async fn read(port: u16) -> Result<Expiry, Error> {
    TcpNetwork::new(ClientSecurity::default())
        .certificate(
            &Endpoint {
                host: HOST.to_owned(),
                port,
            },
            limits(),
        )
        .await
}

fn expired(authority: &Authority) -> Leaf {
    authority.issue_with(&[HOST], |params| params.not_after = date_time_ymd(2021, 1, 1))
}

#[tokio::test]
async fn dates_are_read_in_every_tls_version() {
    let authority = Authority::new("Test CA");
    for version in [&TLS12, &TLS13] {
        let port = listen(mutual(&[version], &expired(&authority), &authority)).await;
        assert_eq!(read(port).await, Ok(YEAR_2021), "{version:?}");
    }
}

#[tokio::test]
async fn listener_without_tls_is_an_error() {
    for response in [&b""[..], b"HTTP/1.1 400 Bad Request\r\n\r\n"] {
        let listener = async_listener();
        let port = listener.local_addr().expect("an address").port();
        tokio::spawn(async move { listener.accept().await.expect("a client").0.write_all(response).await });
        assert!(read(port).await.is_err());
    }
}

#[test]
fn earliest_certificate_counts_unless_it_is_self_signed() {
    let root = Authority::new("Test CA");
    let valid = root.issue(&[HOST]).certificate;
    let expired = expired(&root).certificate;
    assert_eq!(Expiry::of([&valid, &expired, &root.certificate()]), Some(YEAR_2021));
    assert_eq!(Expiry::of([&root.as_version_1(&expired)]), Some(YEAR_2021));
    assert_eq!(Expiry::of([&root.certificate()]), Some(Expiry::Never));
}
