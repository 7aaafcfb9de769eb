//! The container images of Kafka, and their names for the settings. The sources are `KafkaDockerWrapper.scala`,
//! `kafka.properties.template` of confluentinc/kafka-images, and `libkafka.sh` of bitnami/containers.

use serde::{Deserialize, Serialize};

use super::settings::{CLUSTER_ID, LOG_DIRS};
use crate::kafka::releases::{self, Minor};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, strum::Display)]
#[serde(rename_all = "snake_case")]
pub enum Image {
    #[strum(to_string = "Apache's image")]
    Apache,
    #[strum(to_string = "Confluent's image")]
    Confluent,
    /// Both have the same names, so neither a file nor a running node shows which one it is.
    #[strum(to_string = "Apache's or Confluent's image")]
    ApacheOrConfluent,
    #[strum(to_string = "Bitnami's image")]
    Bitnami,
}

pub(super) const BITNAMI_PREFIX: &str = "KAFKA_CFG_";

/// The settings whose variables Bitnami's image also takes without `CFG_`.
const ALIASED: [&str; 32] = [
    "advertised.listeners",
    "auto.create.topics.enable",
    "broker.id",
    "controller.quorum.voters",
    "default.replication.factor",
    "delete.topic.enable",
    "inter.broker.listener.name",
    "listener.security.protocol.map",
    "listeners",
    "log.dirs",
    "log.flush.interval.messages",
    "log.flush.interval.ms",
    "log.message.format.version",
    "log.retention.bytes",
    "log.retention.hours",
    "log.segment.bytes",
    "message.max.bytes",
    "node.id",
    "num.io.threads",
    "num.network.threads",
    "num.partitions",
    "num.recovery.threads.per.data.dir",
    "offsets.topic.replication.factor",
    "process.roles",
    "socket.receive.buffer.bytes",
    "socket.request.max.bytes",
    "socket.send.buffer.bytes",
    "ssl.endpoint.identification.algorithm",
    "transaction.state.log.min.isr",
    "transaction.state.log.replication.factor",
    "zookeeper.connect",
    "zookeeper.connection.timeout.ms",
];

/// Earlier names that Bitnami's image still takes.
const FORMER_NAMES: [(&str, &str); 4] = [
    ("KAFKA_LOGS_DIRS", LOG_DIRS),
    ("KAFKA_MAX_MESSAGE_BYTES", "message.max.bytes"),
    ("KAFKA_SEGMENT_BYTES", "log.segment.bytes"),
    ("KAFKA_ZOOKEEPER_CONNECT_TIMEOUT_MS", "zookeeper.connection.timeout.ms"),
];

/// The only setting with capital letters.
pub(super) const SOCKET: &str = "zookeeper.clientCnxnSocket";

/// Whether this name comes from a variable for the JVM or its logging. Confluent's image copies some of these into
/// `server.properties`, where Kafka ignores them.
pub(crate) fn is_of_jvm(name: &str) -> bool {
    const NAMES: [&str; 5] = [
        "version",
        "log4j.root.loglevel",
        "log4j.loggers",
        "tools.log4j.loglevel",
        "jmx.hostname",
    ];
    NAMES.contains(&name) || name.rsplit('.').next() == Some("opts")
}

impl Image {
    /// Recognizes a vendor in a reference such as `docker.io/bitnami/kafka:3.9`.
    pub(super) fn named(reference: &str) -> Option<Self> {
        let vendors = [
            ("bitnami", Self::Bitnami),
            ("confluent", Self::Confluent),
            ("apache", Self::Apache),
        ];
        let reference = reference.to_ascii_lowercase();
        vendors
            .into_iter()
            .find_map(|(vendor, image)| reference.contains(vendor).then_some(image))
    }

    /// The release of Kafka in a reference such as `confluentinc/cp-kafka:7.7.2`. Confluent's 7.7 has Kafka 3.7.
    pub(super) fn release_in(reference: &str) -> Option<Minor> {
        let (_, tag) = reference.split('@').next()?.rsplit_once(':')?;
        let (major, minor) = releases::minor(tag.split('-').next()?)?;
        let offset = if Self::named(reference)? == Self::Confluent {
            4
        } else {
            0
        };
        Some((major.checked_sub(offset)?, minor))
    }

    /// Apache's image doesn't set `log.dirs`, so this returns the volume that the image declares.
    pub(crate) fn data_directory(self) -> &'static str {
        if self == Self::Bitnami {
            "/bitnami/kafka/data"
        } else {
            "/var/lib/kafka/data"
        }
    }

    fn special_names(self) -> &'static [(&'static str, &'static str)] {
        match self {
            Self::Apache => &[("CLUSTER_ID", CLUSTER_ID)],
            Self::Confluent | Self::ApacheOrConfluent => &[
                ("CLUSTER_ID", CLUSTER_ID),
                ("KAFKA_ZOOKEEPER_CLIENT_CNXN_SOCKET", SOCKET),
            ],
            Self::Bitnami => &[
                ("KAFKA_KRAFT_CLUSTER_ID", CLUSTER_ID),
                ("KAFKA_CFG_ZOOKEEPER_CLIENTCNXNSOCKET", SOCKET),
            ],
        }
    }

    /// `None` if the variable doesn't become a setting.
    pub(super) fn setting(self, variable: &str) -> Option<String> {
        if let Some(name) = look_up(self.special_names(), variable) {
            return Some(name);
        }
        let dotted = variable.strip_prefix("KAFKA_")?.to_ascii_lowercase().replace('_', ".");
        let name = if self != Self::Bitnami {
            Some(dotted.replace("...", "-").replace("..", "_")).filter(|name| !is_of_jvm(name))
        } else if let Some(name) = dotted.strip_prefix("cfg.") {
            Some(
                name.replace("sasl.ssl", "sasl_ssl")
                    .replace("sasl.plaintext", "sasl_plaintext"),
            )
        } else if ALIASED.contains(&dotted.as_str()) {
            Some(dotted)
        } else {
            look_up(&FORMER_NAMES, variable)
        };
        // `KAFKA_CLUSTER_ID` formats no disk.
        name.filter(|name| name != CLUSTER_ID)
    }

    /// `None` if no variable becomes this setting.
    pub(crate) fn variable(self, name: &str) -> Option<String> {
        let special = self.special_names().iter().find(|(_, known)| *known == name);
        let variable = match (special, self) {
            (Some((variable, _)), _) => (*variable).to_owned(),
            (None, Self::Bitnami) => format!("{BITNAMI_PREFIX}{name}"),
            (None, _) => format!("KAFKA_{}", name.replace('_', "__").replace('-', "___")),
        };
        let variable = variable.replace('.', "_").to_ascii_uppercase();
        let is_word = variable.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
        (is_word && self.setting(&variable)? == name).then_some(variable)
    }

    /// Of several variables for one setting, the one with the highest precedence counts, wherever its line is.
    pub(super) fn precedence(self, variable: &str) -> u8 {
        if self != Self::Bitnami || variable.starts_with(BITNAMI_PREFIX) {
            0
        } else if look_up(&FORMER_NAMES, variable).is_some() {
            1
        } else {
            2
        }
    }
}

fn look_up(table: &[(&str, &str)], variable: &str) -> Option<String> {
    let (_, name) = table.iter().find(|(known, _)| *known == variable)?;
    Some((*name).to_owned())
}
