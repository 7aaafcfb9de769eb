//! Finds the KDCs of a realm, and remembers which one responds.

use std::collections::BTreeMap;
use std::fmt;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{UdpSocket, lookup_host};
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout, timeout_at};

use crate::kafka::io_errors::from_io_error;
use crate::kafka::security::kerberos::dns::services;
use crate::kafka::security::kerberos::krb5_conf::Krb5Conf;
use crate::kafka::tcp::connect_tcp;
use crate::kafka::{Endpoint, Error, ErrorKind};

const PORT: u16 = 88;
const TIMEOUT: Duration = Duration::from_secs(2);
/// If a KDC hasn't responded after this time, the next one gets the request as well.
const HEAD_START: Duration = Duration::from_millis(400);
/// Time until the next request after all KDCs have failed, so that all logins of a probe share the error.
const ERROR_LIFETIME: Duration = Duration::from_secs(3);
/// In bytes. Tickets of Active Directory can have 48,000.
const RESPONSE_MAX: u32 = 256 * 1024;
const UDP_RESPONSE_MAX: usize = 64 * 1024;

#[derive(Default)]
pub(crate) struct Kdcs(Mutex<BTreeMap<String, Realm>>);

#[derive(Clone)]
enum Realm {
    /// The last KDC that responded comes first.
    Responds(Vec<Kdc>),
    Fails(Instant, Error),
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct Kdc {
    endpoint: Endpoint,
    uses_tcp: bool,
}

impl fmt::Display for Kdc {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.endpoint, if self.uses_tcp { "" } else { " by UDP" })
    }
}

impl Kdcs {
    /// Returns the first response.
    pub(crate) async fn exchange(
        &self,
        conf: &Krb5Conf,
        realm: &str,
        request: &[u8],
        deadline: Instant,
    ) -> Result<Vec<u8>, Error> {
        let known = self.realms().get(realm).cloned();
        let mut kdcs = match known {
            Some(Realm::Responds(kdcs)) => kdcs,
            Some(Realm::Fails(since, error)) if since.elapsed() < ERROR_LIFETIME => return Err(error),
            _ => find(conf, realm).await?,
        };
        match first_response(&kdcs, request, deadline).await {
            Ok((kdc, response)) => {
                kdcs.sort_by_key(|other| *other != kdc);
                self.realms().insert(realm.to_owned(), Realm::Responds(kdcs));
                Ok(response)
            }
            Err(reason) => {
                let message = format!("no KDC of the realm {realm} responds ({reason}), so check the network");
                let error = Error::new(ErrorKind::KdcUnreachable, message);
                // With more time, a KDC might have responded.
                if Instant::now() < deadline {
                    self.realms().insert(realm.to_owned(), Realm::Fails(Instant::now(), error.clone()));
                }
                Err(error)
            }
        }
    }

    fn realms(&self) -> MutexGuard<'_, BTreeMap<String, Realm>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// First all by TCP, because tickets of Active Directory are often too large for UDP.
async fn find(conf: &Krb5Conf, realm: &str) -> Result<Vec<Kdc>, Error> {
    let mut endpoints: Vec<Endpoint> = conf.kdcs(realm).iter().map(|kdc| endpoint(kdc)).collect();
    for protocol in ["tcp", "udp"] {
        if endpoints.is_empty() && !conf.is_off("dns_lookup_kdc") {
            let hosts = services(&format!("_kerberos._{protocol}.{realm}")).await;
            endpoints = hosts.into_iter().map(|(host, port)| Endpoint { host, port }).collect();
        }
    }
    if endpoints.is_empty() {
        let message = format!("neither krb5.conf nor DNS has a KDC of the realm {realm}, so add one to krb5.conf");
        return Err(Error::new(ErrorKind::KdcUnreachable, message));
    }
    let with = |uses_tcp| endpoints.iter().map(move |endpoint| Kdc { endpoint: endpoint.clone(), uses_tcp });
    Ok(with(true).chain(with(false)).collect())
}

/// Parses `HOST` or `HOST:PORT`, also after `tcp/` or `udp/`.
fn endpoint(kdc: &str) -> Endpoint {
    let kdc = kdc.trim_start_matches("tcp/").trim_start_matches("udp/");
    let (host, port) = match kdc.rsplit_once(':') {
        Some((host, port)) if !host.contains(':') || host.ends_with(']') => (host, port.parse().unwrap_or(PORT)),
        _ => (kdc, PORT),
    };
    Endpoint { host: host.trim_matches(['[', ']']).to_owned(), port }
}

/// Returns the first error if no KDC responds.
async fn first_response(kdcs: &[Kdc], request: &[u8], deadline: Instant) -> Result<(Kdc, Vec<u8>), String> {
    let request: Arc<[u8]> = request.into();
    let mut waiting = kdcs.iter();
    let mut asked = JoinSet::new();
    let mut first_error = None;
    loop {
        let next = waiting.next();
        if let Some(kdc) = next {
            asked.spawn(ask(kdc.clone(), Arc::clone(&request)));
        }
        let patience = if next.is_some() { HEAD_START } else { TIMEOUT };
        match timeout_at(deadline.min(Instant::now() + patience), asked.join_next()).await {
            Ok(Some(Ok(Ok(response)))) => return Ok(response),
            Ok(Some(Ok(Err(error)))) => _ = first_error.get_or_insert(error),
            Ok(None) if next.is_none() => return Err(first_error.unwrap_or_default()),
            Err(_) if Instant::now() >= deadline => {
                let no_answer = || kdcs.first().map_or_else(String::new, |kdc| format!("{kdc}: no answer in time"));
                return Err(first_error.unwrap_or_else(no_answer));
            }
            _ => {}
        }
    }
}

async fn ask(kdc: Kdc, request: Arc<[u8]>) -> Result<(Kdc, Vec<u8>), String> {
    let response = async {
        if kdc.uses_tcp { by_tcp(&kdc.endpoint, &request).await } else { by_udp(&kdc.endpoint, &request).await }
    };
    let no_answer = |_| Err(Error::new(ErrorKind::TimedOut, format!("no answer within {} s", TIMEOUT.as_secs())));
    match timeout(TIMEOUT, response).await.unwrap_or_else(no_answer) {
        Ok(response) => Ok((kdc, response)),
        Err(error) => Err(format!("{kdc}: {}", error.message)),
    }
}

async fn by_tcp(kdc: &Endpoint, request: &[u8]) -> Result<Vec<u8>, Error> {
    let mut stream = connect_tcp(kdc).await?;
    let exchange = async {
        stream.write_all(&[&u32::try_from(request.len()).unwrap_or_default().to_be_bytes(), request].concat()).await?;
        let length = stream.read_u32().await?.min(RESPONSE_MAX);
        let mut response = Vec::new();
        stream.take(length.into()).read_to_end(&mut response).await?;
        Ok(response)
    };
    exchange.await.map_err(|error| from_io_error(&error))
}

async fn by_udp(kdc: &Endpoint, request: &[u8]) -> Result<Vec<u8>, Error> {
    let exchange = async {
        let address = lookup_host((kdc.host.as_str(), kdc.port)).await?.next().ok_or(io::ErrorKind::NotFound)?;
        let socket = UdpSocket::bind(if address.is_ipv4() { "0.0.0.0:0" } else { "[::]:0" }).await?;
        socket.connect(address).await?;
        socket.send(request).await?;
        let mut response = vec![0; UDP_RESPONSE_MAX];
        let length = socket.recv(&mut response).await?;
        response.truncate(length);
        Ok(response)
    };
    exchange.await.map_err(|error| from_io_error(&error))
}
