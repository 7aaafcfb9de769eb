//! HTTP client for metrics endpoints and token endpoints.

use std::sync::Arc;

use reqwest::Client;
use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use reqwest::redirect::Policy;
use rustls::{ClientConfig, RootCertStore};

use crate::kafka::dns;
use crate::kafka::security::provider::provider;

/// Ignores proxies and redirects, so that no other server receives credentials.
/// Without `tls`, the client trusts no certificate and doesn't load any.
/// The error contains no secret.
pub fn client(tls: Option<&ClientConfig>) -> Result<Client, String> {
    // Without a TLS configuration, reqwest would look for a crypto provider.
    let tls = tls.map_or_else(empty_trust_config, |tls| Ok(tls.clone()))?;
    let builder = Client::builder()
        .tls_backend_preconfigured(tls)
        .dns_resolver(Arc::new(Names))
        .no_proxy()
        .redirect(Policy::none())
        .user_agent(concat!("kraft-check/", env!("CARGO_PKG_VERSION")));
    builder
        .build()
        .map_err(|error| format!("can't create the HTTP client ({})", innermost(&error)))
}

/// Resolves the same names as the connections to Kafka.
struct Names;

impl Resolve for Names {
    fn resolve(&self, name: Name) -> Resolving {
        Box::pin(async move {
            let addresses = dns::resolve(name.as_str(), 0).await.map_err(|error| error.message)?;
            Ok(Box::new(addresses.into_iter()) as Addrs)
        })
    }
}

fn empty_trust_config() -> Result<ClientConfig, String> {
    let builder = ClientConfig::builder_with_provider(Arc::new(provider()));
    let builder = builder
        .with_safe_default_protocol_versions()
        .map_err(|error| format!("can't configure TLS ({error})"))?;
    Ok(builder
        .with_root_certificates(RootCertStore::empty())
        .with_no_client_auth())
}

/// Returns only the innermost cause: outer errors repeat the URL, which can contain a password.
pub fn innermost(error: &reqwest::Error) -> String {
    let mut cause: &dyn std::error::Error = error;
    while let Some(inner) = cause.source() {
        cause = inner;
    }
    if cause.downcast_ref::<reqwest::Error>().is_some() {
        "the response isn't HTTP".to_owned()
    } else {
        cause.to_string()
    }
}
