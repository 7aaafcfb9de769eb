//! Security settings for brokers, controllers, ZooKeeper and metrics endpoints.

use std::sync::Arc;

use rustls::ClientConfig;

use crate::kafka::security::{Secret, Security};
use crate::probe::snapshot::NodeKind;

#[derive(Debug, Clone, Default)]
pub struct MetricsSecurity {
    /// The TLS settings for `https://`. `None` uses the default settings.
    pub tls: Option<Arc<ClientConfig>>,
    pub authorization: Option<Secret>,
    /// Only these hosts receive `authorization`.
    pub hosts: Hosts,
}

/// Host names in lower case, each with at most one `*` as a wildcard.
#[derive(Debug, Clone, Default)]
pub struct Hosts(pub Vec<String>);

impl Hosts {
    pub fn include(&self, host: &str) -> bool {
        let host = host.to_ascii_lowercase();
        self.0.iter().any(|pattern| match pattern.split_once('*') {
            None => *pattern == host,
            Some((start, end)) => {
                host.len() >= start.len() + end.len() && host.starts_with(start) && host.ends_with(end)
            }
        })
    }
}

#[derive(Debug, Clone, Default)]
pub struct ZookeeperSecurity {
    /// `zookeeper.ssl.client.enable`. `None` follows the brokers.
    pub is_enabled: Option<bool>,
    /// `None` if nothing configures TLS.
    pub tls: Option<Arc<ClientConfig>>,
}

#[derive(Debug, Clone, Default)]
pub struct ClientSecurity {
    pub brokers: Security,
    pub controllers: Security,
    /// Whether `controllers` is only a copy of `brokers`.
    pub is_shared: bool,
    pub zookeeper: ZookeeperSecurity,
    pub scrapes: MetricsSecurity,
}

impl ClientSecurity {
    pub fn of(&self, node_kind: NodeKind) -> &Security {
        match node_kind {
            NodeKind::Broker => &self.brokers,
            NodeKind::Controller => &self.controllers,
        }
    }
}
