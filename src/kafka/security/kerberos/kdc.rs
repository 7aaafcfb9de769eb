//! Finds the KDCs of a realm, and remembers which one responds.

use std::collections::BTreeMap;
use std::fmt;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::UdpSocket;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout, timeout_at};

use crate::kafka::dial::connect_any;
use crate::kafka::dns::{ResolvConf, resolve, services};
use crate::kafka::io_errors::from_io_error;
use crate::kafka::security::kerberos::krb5_conf::Krb5Conf;
use crate::kafka::security::kerberos::messages::{KRB_ERROR, KdcResponse};
use crate::kafka::security::kerberos::refusal::{RESPONSE_TOO_BIG, UNAVAILABLE};
use crate::kafka::{Endpoint, Error, ErrorKind};

/// The time limit for a connection, and for a response by UDP. A KDC that has accepted a connection has time until the
/// deadline.
const TIMEOUT: Duration = Duration::from_secs(2);
/// If a KDC hasn't responded after this time, the next one gets the request as well.
const HEAD_START: Duration = Duration::from_millis(400);
/// Time until the next request after all KDCs have failed, so that all logins of a probe share the error.
const ERROR_LIFETIME: Duration = Duration::from_secs(3);
/// The maximum size of a response, in bytes. Tickets of Active Directory can have 48,000.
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

/// Why no KDC has responded.
#[derive(Default)]
struct Failures {
    first: Option<String>,
    is_too_big_for_udp: bool,
}

enum Failure {
    TooBigForUdp,
    Other(String),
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
            Err(Failures {
                first,
                is_too_big_for_udp,
            }) => {
                let silent = || {
                    kdcs.iter()
                        .find(|kdc| kdc.uses_tcp)
                        .map(|kdc| format!("{kdc}: no answer in time"))
                };
                let reason = first.or_else(silent).unwrap_or_default();
                let message = if is_too_big_for_udp {
                    format!("the ticket is too large for UDP ({reason}), so allow TCP connections to the KDC")
                } else {
                    let problem = format!("no KDC of the realm {realm} responds ({reason})");
                    conf.explain(&problem, "check the KDCs and the network")
                };
                let error = Error::new(ErrorKind::KdcUnreachable, message);
                // With more time, a KDC might have responded.
                if Instant::now() < deadline {
                    self.realms()
                        .insert(realm.to_owned(), Realm::Fails(Instant::now(), error.clone()));
                }
                Err(error)
            }
        }
    }

    fn realms(&self) -> MutexGuard<'_, BTreeMap<String, Realm>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Lists all KDCs with TCP first, because tickets of Active Directory are often too large for UDP.
async fn find(conf: &Krb5Conf, realm: &str) -> Result<Vec<Kdc>, Error> {
    let mut endpoints = conf.kdcs(realm);
    for protocol in ["tcp", "udp"] {
        if endpoints.is_empty() && !conf.is_off("dns_lookup_kdc") {
            endpoints = Box::pin(services(
                &format!("_kerberos._{protocol}.{realm}"),
                &ResolvConf::read().servers,
            ))
            .await;
        }
    }
    if endpoints.is_empty() {
        let problem = format!("neither krb5.conf nor DNS has a KDC of the realm {realm}");
        let message = conf.explain(&problem, &format!("add one to {}", conf.name()));
        return Err(Error::new(ErrorKind::KdcUnreachable, message));
    }
    let with = |uses_tcp| {
        endpoints.iter().map(move |endpoint| Kdc {
            endpoint: endpoint.clone(),
            uses_tcp,
        })
    };
    Ok(with(true).chain(with(false)).collect())
}

async fn first_response(kdcs: &[Kdc], request: &[u8], deadline: Instant) -> Result<(Kdc, Vec<u8>), Failures> {
    let request: Arc<[u8]> = request.into();
    let mut waiting = kdcs.iter();
    let mut asked = JoinSet::new();
    let mut failures = Failures::default();
    loop {
        let mut until = deadline;
        if let Some(kdc) = waiting.next() {
            asked.spawn(ask(kdc.clone(), Arc::clone(&request)));
            until = until.min(Instant::now() + HEAD_START);
        }
        match timeout_at(until, asked.join_next()).await {
            Ok(Some(Ok(Ok(response)))) => return Ok(response),
            Ok(Some(Ok(Err(Failure::TooBigForUdp)))) => failures.is_too_big_for_udp = true,
            Ok(Some(Ok(Err(Failure::Other(reason))))) => {
                failures.first.get_or_insert(reason);
            }
            Ok(None) => return Err(failures),
            Err(_) if until == deadline => return Err(failures),
            _ => {}
        }
    }
}

/// After two of the errors of a KDC, another KDC or TCP can still respond (RFC 4120, section 7.2.1).
async fn ask(kdc: Kdc, request: Arc<[u8]>) -> Result<(Kdc, Vec<u8>), Failure> {
    let response = if kdc.uses_tcp {
        by_tcp(&kdc.endpoint, &request).await
    } else {
        in_time(by_udp(&kdc.endpoint, &request)).await
    };
    let response = response.map_err(|error| Failure::Other(format!("{kdc}: {}", error.message)))?;
    match KdcResponse::read(&response, KRB_ERROR) {
        Some(KdcResponse::Error(error)) if error.code == RESPONSE_TOO_BIG && !kdc.uses_tcp => {
            Err(Failure::TooBigForUdp)
        }
        Some(KdcResponse::Error(error)) if error.code == UNAVAILABLE => {
            Err(Failure::Other(format!("{kdc}: the service is unavailable")))
        }
        _ => Ok((kdc, response)),
    }
}

async fn in_time<T>(work: impl Future<Output = Result<T, Error>>) -> Result<T, Error> {
    let no_answer = |_| {
        Err(Error::new(
            ErrorKind::TimedOut,
            format!("no answer within {} s", TIMEOUT.as_secs()),
        ))
    };
    timeout(TIMEOUT, work).await.unwrap_or_else(no_answer)
}

async fn by_tcp(kdc: &Endpoint, request: &[u8]) -> Result<Vec<u8>, Error> {
    let mut stream = in_time(async { connect_any(resolve(&kdc.host, kdc.port).await?).await }).await?;
    let exchange = async {
        stream
            .write_all(&[&u32::try_from(request.len()).unwrap_or_default().to_be_bytes(), request].concat())
            .await?;
        let length = stream.read_u32().await?;
        // Another service gives an absurd length. The empty response is reported as invalid.
        let mut response = vec![0; if length > RESPONSE_MAX { 0 } else { length as usize }];
        stream.read_exact(&mut response).await?;
        Ok(response)
    };
    exchange.await.map_err(|error| from_io_error(&error))
}

async fn by_udp(kdc: &Endpoint, request: &[u8]) -> Result<Vec<u8>, Error> {
    let addresses = resolve(&kdc.host, kdc.port).await?;
    let exchange = async {
        let address = addresses.first().ok_or(io::ErrorKind::NotFound)?;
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
