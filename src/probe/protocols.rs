//! The security protocols that the brokers report for the listener of the controllers.
//!
//! Without their own settings, the controllers get those of the brokers, which often don't fit. A plain listener reads
//! the greeting of TLS as a request of 352 MiB, and can run out of memory. So a connection leaves out what its listener
//! doesn't use. It never adds anything, and never sends a login without the TLS that the user has chosen.
//!
//! Only a KRaft broker proves that it has the right protocol. What a ZooKeeper broker reports can be the very mistake
//! that the user is looking for, so the listener itself can refute it.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::sync::SetOnce;
use tokio::time::timeout;

use crate::kafka::security::Security;
use crate::kafka::server_properties::settings::{CONTROLLER_LISTENERS, items};
use crate::probe::listeners;
use crate::probe::snapshot::{Configs, Endpoint, Error, ErrorKind, Node, NodeKind, Role};

/// How long a configured controller waits for the settings of a broker.
const BROKER_DELAY_MAX: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(crate) struct Protocols {
    known: Mutex<Known>,
    brokers_asked: SetOnce<()>,
}

#[derive(Default)]
struct Known {
    of_controllers: Option<Report>,
    /// `None` for a listener that has refuted the report.
    by_endpoint: BTreeMap<Endpoint, Option<Protocol>>,
}

struct Report {
    protocol: Protocol,
    is_proven: bool,
    addresses: Vec<Endpoint>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Protocol {
    pub(crate) has_tls: bool,
    pub(crate) has_login: bool,
}

/// The settings for one listener.
pub(crate) struct Fit {
    pub(crate) security: Security,
    /// Whether `security` lacks the TLS that is configured.
    pub(crate) drops_tls: bool,
    /// Why no request may be sent, or none that needs a login.
    pub(crate) lacks_tls: Option<Error>,
    pub(crate) lacks_login: Option<Error>,
}

impl Protocol {
    /// A listener without an entry in the map has the name of its protocol, or is a plain one of the controllers.
    pub(crate) fn of(configs: &Configs, listener: &str) -> Self {
        let name = listeners::protocol(configs, listener);
        Self {
            has_tls: ["SSL", "SASL_SSL"].contains(&name.as_str()),
            has_login: ["SASL_PLAINTEXT", "SASL_SSL"].contains(&name.as_str()),
        }
    }

    fn fit(self, configured: &Security) -> Fit {
        let drops_tls = configured.tls.is_some() && !self.has_tls;
        let login = configured.login.clone().filter(|_| self.has_login && !drops_tls);
        let lacks_tls = "the listener uses TLS, but kraft-check has no settings for it";
        let lacks_login = if configured.login.is_some() {
            "the listener requires a login without TLS, but kraft-check only has one for TLS"
        } else {
            "the listener requires a login, but kraft-check has none"
        };
        Fit {
            drops_tls,
            lacks_tls: (self.has_tls && configured.tls.is_none())
                .then(|| Error::new(ErrorKind::TlsExpected, lacks_tls)),
            lacks_login: (self.has_login && login.is_none()).then(|| Error::new(ErrorKind::SaslExpected, lacks_login)),
            security: Security {
                tls: configured.tls.clone().filter(|_| self.has_tls),
                login,
                client_id: configured.client_id.clone(),
            },
        }
    }
}

impl Protocols {
    fn known(&self) -> MutexGuard<'_, Known> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// A proof isn't replaced by a mere report.
    pub(crate) fn learn(&self, node: &Node) {
        let (Ok(configs), NodeKind::Broker) = (&node.configs.result, node.node_kind) else {
            return;
        };
        let is_proven = node.role() == Some(Role::KraftBroker);
        let mut known = self.known();
        if let Some(listener) = items(configs.value(CONTROLLER_LISTENERS).unwrap_or_default()).first()
            && (is_proven || known.of_controllers.as_ref().is_none_or(|it| !it.is_proven))
        {
            known.of_controllers = Some(Report {
                protocol: Protocol::of(configs, listener),
                is_proven,
                addresses: configs.controllers().map(|(_, endpoint)| endpoint).collect(),
            });
        }
        self.end_wait();
    }

    /// For a further listener of a broker.
    pub(crate) fn note(&self, endpoint: &Endpoint, protocol: Protocol) {
        self.known().by_endpoint.insert(endpoint.clone(), Some(protocol));
    }

    /// Returns whether the node has asked for something that was left out, so that another attempt is due.
    pub(crate) fn refute(&self, node: &Node) -> bool {
        let error = node
            .api_versions
            .result
            .as_ref()
            .err()
            .or_else(|| node.identity_error());
        let mut known = self.known();
        let is_refuted = match (error.map(|it| it.kind), &known.of_controllers) {
            (Some(ErrorKind::TlsExpected), Some(report)) => !report.protocol.has_tls,
            (Some(ErrorKind::SaslExpected), Some(report)) => !report.protocol.has_login,
            _ => false,
        };
        is_refuted && known.by_endpoint.insert(node.endpoint.clone(), None).is_none()
    }

    pub(crate) fn end_wait(&self) {
        _ = self.brokers_asked.set(());
    }

    /// Only the first probe of a command waits.
    pub(crate) async fn await_brokers(&self) {
        _ = timeout(BROKER_DELAY_MAX, self.brokers_asked.wait()).await;
        self.end_wait();
    }

    /// `is_inherited` is whether the controllers have no settings of their own.
    pub(crate) fn fit(&self, node: &Node, configured: &Security, is_inherited: bool) -> Fit {
        let known = self.known();
        let fit = match (known.by_endpoint.get(&node.endpoint), &known.of_controllers) {
            (Some(own), _) => own.map(|protocol| protocol.fit(configured)),
            (None, Some(report)) if node.node_kind == NodeKind::Controller => {
                report.fit(node, configured, is_inherited)
            }
            (None, _) => None,
        };
        fit.unwrap_or_else(|| Fit {
            security: configured.clone(),
            drops_tls: false,
            lacks_tls: None,
            lacks_login: None,
        })
    }
}

impl Report {
    /// `None` if the configured settings apply unchanged. An address in `-C` can belong to another listener.
    fn fit(&self, node: &Node, configured: &Security, is_inherited: bool) -> Option<Fit> {
        let is_discovered = node.found.is_some();
        let applies = if is_inherited {
            is_discovered || self.addresses.iter().any(|it| it.port == node.endpoint.port)
        } else {
            is_discovered && self.is_proven && self.addresses.contains(&node.endpoint)
        };
        let mut fit = applies.then(|| self.protocol.fit(configured))?;
        if !(self.is_proven && is_discovered) {
            fit.lacks_tls = None;
            fit.lacks_login.take_if(|_| configured.login.is_none());
        }
        Some(fit)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::kafka::security::provider::provider;
    use crate::kafka::security::{Login, Secret};

    #[test]
    fn connection_only_leaves_out_what_the_listener_lacks_and_never_weakens_a_login() {
        let builder = rustls::ClientConfig::builder_with_provider(Arc::new(provider()));
        let builder = builder.with_safe_default_protocol_versions().unwrap();
        let tls = Arc::new(
            builder
                .with_root_certificates(rustls::RootCertStore::empty())
                .with_no_client_auth(),
        );
        let login = Arc::new(Login::plain("user".to_owned(), Secret::new("password")));
        let all = || [(false, false), (false, true), (true, false), (true, true)];
        for ((own_tls, own_login), (has_tls, has_login)) in all().into_iter().flat_map(|own| all().map(|it| (own, it)))
        {
            let configured = Security {
                tls: own_tls.then(|| Arc::clone(&tls)),
                login: own_login.then(|| Arc::clone(&login)),
                client_id: None,
            };
            let fit = Protocol { has_tls, has_login }.fit(&configured);
            let (uses_tls, logs_in) = (fit.security.tls.is_some(), fit.security.login.is_some());
            assert_eq!(uses_tls, own_tls && has_tls);
            assert_eq!(logs_in, own_login && has_login && uses_tls == own_tls);
            assert_eq!(fit.lacks_tls.is_some(), has_tls && !uses_tls);
            assert_eq!(fit.lacks_login.is_some(), has_login && !logs_in);
        }
    }
}
