//! The URLs of the pages in Kafka's documentation that notices link to.

pub(crate) const MIGRATION: Option<&str> = Some("https://kafka.apache.org/39/documentation/#kraft_zk_migration");

pub(crate) const KRAFT_TOOLS: Option<&str> = Some("https://kafka.apache.org/39/documentation/#kraft_debug");

pub(crate) const CONTROLLERS: Option<&str> = Some("https://kafka.apache.org/39/documentation/#kraft_voter");

pub(crate) const CONTROLLER_CHANGES: Option<&str> = Some("https://kafka.apache.org/39/documentation/#kraft_reconfig");

pub(crate) const OPERATIONS: Option<&str> = Some("https://kafka.apache.org/39/documentation/#basic_ops");

pub(crate) const RESTARTS: Option<&str> = Some("https://kafka.apache.org/39/documentation/#basic_ops_restarting");

pub(crate) const LEADERS: Option<&str> = Some("https://kafka.apache.org/39/documentation/#basic_ops_leader_balancing");

pub(crate) const BROKER_REMOVAL: Option<&str> =
    Some("https://kafka.apache.org/39/documentation/#basic_ops_decommissioning_brokers");

pub(crate) const REPLICATION_FACTOR: Option<&str> =
    Some("https://kafka.apache.org/39/documentation/#basic_ops_increase_replication_factor");

pub(crate) const MONITORING: Option<&str> = Some("https://kafka.apache.org/39/documentation/#monitoring");

pub(crate) const THROTTLES: Option<&str> = Some("https://kafka.apache.org/39/documentation/#rep-throttle");

pub(crate) const RACKS: Option<&str> = Some("https://kafka.apache.org/39/documentation/#basic_ops_racks");

pub(crate) const UPGRADE: Option<&str> = Some("https://kafka.apache.org/39/documentation/#upgrade");

pub(crate) const BROKER_SETTINGS: Option<&str> = Some("https://kafka.apache.org/39/documentation/#brokerconfigs");

pub(crate) const DYNAMIC_SETTINGS: Option<&str> =
    Some("https://kafka.apache.org/39/documentation/#dynamicbrokerconfigs");

pub(crate) const LISTENERS: Option<&str> = Some("https://kafka.apache.org/39/documentation/#listener_configuration");

pub(crate) const TLS: Option<&str> = Some("https://kafka.apache.org/39/documentation/#security_ssl");

pub(crate) const SASL: Option<&str> = Some("https://kafka.apache.org/39/documentation/#security_sasl");

pub(crate) const AUTHORIZATION: Option<&str> = Some("https://kafka.apache.org/39/documentation/#security_authz");

pub(crate) const ERROR_CODES: Option<&str> = Some("https://kafka.apache.org/39/generated/protocol_errors.html");
