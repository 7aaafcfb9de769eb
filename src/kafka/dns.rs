//! Resolves host names, and asks DNS for the hosts of a service (RFC 2782), which the standard library can't.

use std::cmp::Reverse;
use std::fs;
use std::net::{IpAddr, SocketAddr};
use std::pin::pin;
use std::time::Duration;

use dns_lookup::{AddrInfoHints, LookupError, LookupErrorKind, SockType, getaddrinfo};
use hickory_resolver::Resolver;
use hickory_resolver::config::{NameServerConfig, ResolveHosts, ResolverConfig};
use hickory_resolver::lookup::Lookup;
use hickory_resolver::net::NetError;
use hickory_resolver::net::runtime::TokioRuntimeProvider;
use hickory_resolver::proto::rr::{RData, RecordType};
use tokio::task::spawn_blocking;
use tokio::time::timeout;

use crate::kafka::{Endpoint, Error, ErrorKind};

/// How long to wait for each name server.
const TIMEOUT: Duration = Duration::from_secs(1);
/// The time limit for [`ResolvConf::addresses`]. It is short, so that an unknown host doesn't look like a slow name
/// server.
const SECOND_OPINION_TIMEOUT: Duration = Duration::from_secs(2);
/// musl repeats a failing query for IPv6 for 5 seconds, although it has the IPv4 address.
const MUSL_HEAD_START: Duration = Duration::from_millis(500);
const PORT: u16 = 53;
/// The maximum number of name servers, as in the C library.
const SERVERS_MAX: usize = 3;

/// The settings in `/etc/resolv.conf`.
#[derive(Debug, Default)]
pub struct ResolvConf {
    pub servers: Vec<SocketAddr>,
    pub search_domains: Vec<String>,
}

impl ResolvConf {
    pub(crate) fn read() -> Self {
        Self::parse(&fs::read_to_string("/etc/resolv.conf").unwrap_or_default())
    }

    pub fn parse(text: &str) -> Self {
        let mut conf = Self::default();
        for line in text.lines() {
            let mut words = line.split_whitespace().take_while(|word| !word.starts_with(['#', ';']));
            match words.next() {
                Some("nameserver") => {
                    let address = words.next().and_then(|word| word.parse::<IpAddr>().ok());
                    conf.servers
                        .extend(address.map(|address| SocketAddr::new(address, PORT)));
                }
                Some("search" | "domain") => conf.search_domains = words.map(ToOwned::to_owned).collect(),
                _ => {}
            }
        }
        conf.servers.truncate(SERVERS_MAX);
        conf
    }

    /// Finds the names that Java resolves, but musl doesn't. musl adds no search domain to a name with a dot, and
    /// gives up if only the query for IPv6 fails.
    pub async fn addresses(&self, host: &str) -> Vec<IpAddr> {
        let mut names = Vec::new();
        if !host.ends_with('.') {
            names.extend(self.search_domains.iter().map(|domain| format!("{host}.{domain}")));
        }
        names.insert(if host.contains('.') { 0 } else { names.len() }, host.to_owned());
        for name in names {
            for kind in [RecordType::A, RecordType::AAAA] {
                let addresses: Vec<_> = records(&name, kind, &self.servers)
                    .await
                    .iter()
                    .filter_map(RData::ip_addr)
                    .collect();
                if !addresses.is_empty() {
                    return addresses;
                }
            }
        }
        Vec::new()
    }
}

/// Returns the addresses in the order of the resolver.
pub(crate) async fn resolve(host: &str, port: u16) -> Result<Vec<SocketAddr>, Error> {
    if let Ok(address) = host.parse() {
        return Ok(vec![SocketAddr::new(address, port)]);
    }
    let name = host.to_owned();
    let mut lookup = pin!(async {
        let result = spawn_blocking(move || ask_c_library(&name, port)).await;
        result.unwrap_or_else(|error| Err(failure(&error.to_string())))
    });
    if !cfg!(target_env = "musl") {
        return lookup.await;
    }
    match timeout(MUSL_HEAD_START, &mut lookup).await {
        Ok(Ok(addresses)) => Ok(addresses),
        Ok(Err(error)) => second_opinion(host, port).await.ok_or(error),
        Err(_) => {
            let mut second = pin!(second_opinion(host, port));
            tokio::select! {
                result = &mut lookup => match result {
                    Err(error) => second.await.ok_or(error),
                    found => found,
                },
                addresses = &mut second => match addresses {
                    Some(addresses) => Ok(addresses),
                    None => lookup.await,
                },
            }
        }
    }
}

async fn second_opinion(host: &str, port: u16) -> Option<Vec<SocketAddr>> {
    let conf = ResolvConf::read();
    let addresses = timeout(SECOND_OPINION_TIMEOUT, Box::pin(conf.addresses(host)))
        .await
        .ok()?;
    (!addresses.is_empty()).then(|| addresses.into_iter().map(|ip| (ip, port).into()).collect())
}

/// The standard library would only return the text of the error, which differs between the systems.
fn ask_c_library(host: &str, port: u16) -> Result<Vec<SocketAddr>, Error> {
    let hints = AddrInfoHints {
        socktype: SockType::Stream.into(),
        ..AddrInfoHints::default()
    };
    let found = getaddrinfo(Some(host), None, Some(hints)).map_err(|error| lookup_error(&error))?;
    let mut addresses: Vec<SocketAddr> = found.flatten().map(|it| it.sockaddr).collect();
    for address in &mut addresses {
        address.set_port(port);
    }
    Ok(addresses)
}

/// The host is only unknown if the resolver says so. Any other error can be temporary.
fn lookup_error(error: &LookupError) -> Error {
    match error.kind() {
        LookupErrorKind::NoName | LookupErrorKind::NoData => Error::new(ErrorKind::UnknownHost, "unknown host"),
        _ => failure(error.to_string().rsplit(": ").next().unwrap_or_default()),
    }
}

fn failure(reason: &str) -> Error {
    Error::new(ErrorKind::DnsFailed, format!("can't resolve the host name ({reason})"))
}

/// Returns the hosts of a service, sorted by priority and weight. The list is empty if DNS has none.
pub async fn services(name: &str, servers: &[SocketAddr]) -> Vec<Endpoint> {
    let records = records(name, RecordType::SRV, servers).await.into_iter();
    let mut services: Vec<_> = records
        .filter_map(|record| {
            if let RData::SRV(service) = record {
                Some(service)
            } else {
                None
            }
        })
        .collect();
    services.sort_by_key(|service| (service.priority, Reverse(service.weight)));
    let endpoints = services.iter().map(|service| (service.target.to_ascii(), service.port));
    endpoints
        .filter_map(|(host, port)| Endpoint::of_peer(host.trim_end_matches('.'), port))
        .collect()
}

async fn records(name: &str, kind: RecordType, servers: &[SocketAddr]) -> Vec<RData> {
    // One resolver for all servers would give up after the first one that refuses the question.
    for server in servers {
        match ask(*server, name, kind).await {
            Ok(response) => return response.answers().iter().map(|record| record.data.clone()).collect(),
            Err(error) if error.is_no_records_found() => break,
            Err(_) => {}
        }
    }
    Vec::new()
}

async fn ask(address: SocketAddr, name: &str, kind: RecordType) -> Result<Lookup, NetError> {
    let mut server = NameServerConfig::udp_and_tcp(address.ip());
    for connection in &mut server.connections {
        connection.port = address.port();
    }
    let config = ResolverConfig::from_name_servers(vec![server]);
    let mut resolver = Resolver::builder_with_config(config, TokioRuntimeProvider::default());
    let options = resolver.options_mut();
    (options.timeout, options.attempts, options.use_hosts_file) = (TIMEOUT, 0, ResolveHosts::Never);
    resolver
        .build()?
        .lookup(format!("{}.", name.trim_end_matches('.')), kind)
        .await
}
