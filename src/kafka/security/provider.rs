//! The algorithms of every TLS connection.

use rustls::crypto::{CryptoProvider, ring};

#[expect(
    deprecated,
    reason = "the provider with post-quantum key exchange adds 2 MB, and Kafka doesn't require it"
)]
pub fn provider() -> CryptoProvider {
    ring::default_provider()
}
